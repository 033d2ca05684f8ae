/* sync_bytes.h: compares the bytes of an object with a file or an object.
 *
 * An object has the checksum that its client chose, of its bytes or of its
 * parts' checksums. Each kind is used. What cannot be compared differs.
 *
 * Threads: any; each function blocks its caller.
 */
#ifndef GODWIT_CLI_SYNC_BYTES_H
#define GODWIT_CLI_SYNC_BYTES_H

#include "cli/files/sync_rule.h"

/* The file has the object's size. */
bool sync_bytes_file_equals(const char *path, const struct copy_place *place,
                            const struct sync_entry *object);

enum sync_bytes {
    SYNC_BYTES_DIFFER,
    SYNC_BYTES_EQUAL,
    SYNC_BYTES_PRESUMED /* nothing that was looked at differs */
};

/* Compares two objects of one size. If their checksums do not tell, it reads
 * one of them, or only the ends of both if it @trusts_time. */
enum sync_bytes sync_bytes_compare(const struct copy *c,
                                   const struct sync_entry *from,
                                   const struct sync_entry *to,
                                   bool trusts_time);

#endif
