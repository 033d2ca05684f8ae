/* iam_merge.h: merges two copies of an IAM record, field by field.
 *
 * A *field* is the path, or one entry of a list, such as a tag or an attached
 * policy. A record's list "changed" has the time at which each field was last
 * set or removed. So sites that have changed different fields keep both
 * changes, however long they were apart. Releases before 0.5.0 ignore that
 * list, and drop it when they change the record.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_IAM_MERGE_H
#define GODWIT_STORE_IAM_MERGE_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct iam_record;
struct json_writer;

/* Writes @record to the empty @out, as a change at @now_ms of the stored text
 * @before. The times are left out if they would make the record too large. */
void iam_merge_write(struct iam_record *record, const char *before,
                     uint64_t now_ms, struct buf *out);

/* Writes the record @theirs to the empty @out, with the fields that have
 * changed later in @ours. Returns false if @theirs is to be taken as it is:
 * because there is no such field, the two describe different entities, @theirs
 * has no times, or the result would be too large. */
bool iam_merge(const char *ours, const char *theirs, struct buf *out);

/* Writes the member "policy": the text @stored, which may be NULL or no record,
 * without its times. They name what was removed, as if it were still there. */
void iam_merge_show(const char *stored, struct json_writer *w);

#endif
