/* sync_mark.h: marks a downloaded file as the copy of an object.
 *
 * The stamp (sync_rule.h) spares reading the file, but a chmod voids it. A file
 * that cannot then be compared with its object, such as an opened one, also
 * gets a fingerprint: a hash of the object's ETag and the file's bytes.
 *
 * If a file cannot be marked, the next run only has more work.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_SYNC_MARK_H
#define GODWIT_CLI_SYNC_MARK_H

#include <stdbool.h>
#include <stdint.h>

void sync_mark_stamp(const char *path, uint64_t time_ms, const char *etag,
                     bool opened);
/* Records the fingerprint in an extended attribute, and stamps the file. If the
 * file takes no attribute and was @opened, the fingerprint replaces the stamp.
 */
void sync_mark_fingerprint(const char *path, uint64_t time_ms, const char *etag,
                           bool opened);

enum sync_mark { SYNC_MARK_UNFIT, SYNC_MARK_IN_ATTRIBUTE, SYNC_MARK_IN_TIME };
/* Says where the file has a fingerprint that fits its bytes and @etag. */
enum sync_mark sync_mark_check(const char *path, uint64_t time_ms,
                               const char *etag, bool opened);

#endif
