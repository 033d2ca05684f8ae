/* audit_check.h: checks that an exported audit log is unaltered.
 *
 * A log passes if:
 *   1. the first line is the header, and every line is in a form that
 *      audit_entry.h writes;
 *   2. the entry numbers are consecutive;
 *   3. no entry is missing at the start. Normally the first entry is number 1.
 *      If entries 1 to N have expired, a checkpoint for entry N must
 *      directly follow the header. Each expiry is also logged, as an entry of
 *      the kind CUT, and the last such entry must give the same N;
 *   4. each entry's hash continues the chain, and cluster time never decreases;
 *   5. every checkpoint has the number and hash of the preceding entry;
 *   6. every checkpoint is signed by a trusted key or, if the caller gives no
 *      keys, all checkpoints are signed by the same key. One with a key of
 *      zeros, where a store without a root key has expired entries, vouches for
 *      nothing, and is covered by the next signature like an entry;
 *   7. the last line is a signed checkpoint, so that every entry is signed.
 *
 * A log that was cut back to an earlier checkpoint passes too. So whoever
 * checks a file must say how far it reaches (@signed_ms).
 *
 * Threads: only one thread at a time may use a struct audit_check.
 */
#ifndef GODWIT_META_AUDIT_CHECK_H
#define GODWIT_META_AUDIT_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/audit/audit_entry.h"

struct buf;
struct err;

#define AUDIT_CHECK_KEYS_MAX 16

struct audit_check {
    uint8_t keys[AUDIT_CHECK_KEYS_MAX][AUDIT_KEY]; /* the trusted keys */
    /* The number of trusted keys. If the number is 0, the check trusts the key
     * that signed the first checkpoint, and adds that key to @keys. */
    size_t key_count;
    /* If no keys were given, accept several, as a rotation of the root key
     * brings them. The caller must then have somebody confirm @keys, because a
     * forger's key is accepted too. It is not saved. */
    bool rotated;
    /* Checks only that nothing is missing or changed, whoever has signed. */
    bool skips_signatures;
    /* The next fields are the results of the check. */
    uint64_t lines, entries, checkpoints;
    uint64_t first, last; /* the numbers of the first and the last entry */
    /* The number of access decisions that servers could not write to the
     * log. */
    uint64_t lost;
    /* The time of the last checkpoint. It is not saved, because a log that
     * passes has a checkpoint in its last part. */
    uint64_t signed_ms;
    /* The remaining fields are private to the check. */
    bool named; /* true if the caller supplied the trusted keys */
    uint8_t cluster[16];
    uint8_t hash[AUDIT_HASH];
    uint64_t base, cut, clock_ms;
    bool at_checkpoint;
};

/* Starts a check. @c must be zeroed, except for the keys. */
void audit_check_begin(struct audit_check *c);
/* Checks the next line of the log. Pass the line without its newline. If the
 * line is wrong, the function returns ERR_CORRUPT with a message that names the
 * line and the problem. The check cannot continue after such an error. */
int audit_check_line(struct audit_check *c, const char *line, size_t len,
                     struct err *err);
int audit_check_end(struct audit_check *c, struct err *err);
/* Appends the verdict on a log that has passed, in lines. */
void audit_check_verdict(const struct audit_check *c, struct buf *lines);

/* A check without named keys can go on in another request. The loader returns
 * false for bytes that no check has saved. */
void audit_check_save(const struct audit_check *c, struct buf *out);
bool audit_check_load(const void *p, size_t len, struct audit_check *out);

#endif
