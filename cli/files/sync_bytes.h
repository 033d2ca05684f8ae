/* sync_bytes.h: compares the bytes of an object with a file or an object.
 *
 * An object has the checksum that its client chose, of its bytes or of its
 * parts' checksums. Each kind is used. What cannot be read differs.
 *
 * Threads: any; each function blocks its caller.
 */
#ifndef GODWIT_CLI_SYNC_BYTES_H
#define GODWIT_CLI_SYNC_BYTES_H

#include "cli/files/sync_rule.h"

/* The file has the object's size. If no checksum tells, this reads the object,
 * or returns false unless it @may_download. */
bool sync_bytes_file_equals(const char *path, const struct copy_place *place,
                            const struct sync_entry *object, bool may_download);

/* Compares two objects of one size. If their checksums do not tell, it reads
 * one of them, or both. */
bool sync_bytes_objects_equal(const struct copy *c,
                              const struct sync_entry *from,
                              const struct sync_entry *to);

#endif
