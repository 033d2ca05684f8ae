/* armor.h: decodes the ASCII armor of an age file (c2sp.org/age), as a stream.
 *
 * The armor proves nothing, because the file in it is authenticated. So lines
 * may have any length, and white space is ignored.
 *
 * Threads: any; the struct starts zeroed, and belongs to its caller.
 */
#ifndef GODWIT_CLI_ARMOR_H
#define GODWIT_CLI_ARMOR_H

#include <stddef.h>

struct buf;
struct err;

struct armor {
    size_t begun, ended; /* how much of the first and the last line has come */
    char group[4];       /* of base64 */
    size_t group_len;
};

/* Appends to @out what the next @len bytes encode. Returns ERR_BAD_INPUT if
 * they are not armor. */
int armor_update(struct armor *a, const void *p, size_t len, struct buf *out,
                 struct err *err);
/* Returns ERR_BAD_INPUT unless the armor has ended. */
int armor_final(const struct armor *a, struct err *err);

#endif
