/* audit_check.h: checks that an exported audit log is complete and unaltered.
 *
 * A log passes if:
 *   1. every line has a form that audit_entry.h writes, and the first is the
 *      head;
 *   2. the entry numbers are consecutive, and start at 1 or after a checkpoint
 *      that directly follows the head;
 *   3. such a checkpoint has the number that the last CUT entry names;
 *   4. each entry's hash continues the chain, and cluster time never decreases;
 *   5. every checkpoint has the number and hash of the preceding entry, and is
 *      signed by a trusted key; if no key is given, one key must sign them all;
 *   6. the last line is a checkpoint, so that nothing is missing at the end.
 *
 * Threads: a check belongs to its caller.
 */
#ifndef GODWIT_META_AUDIT_CHECK_H
#define GODWIT_META_AUDIT_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/audit_entry.h"

struct err;

#define AUDIT_CHECK_KEYS_MAX 16

struct audit_check {
    uint8_t keys[AUDIT_CHECK_KEYS_MAX][AUDIT_KEY]; /* the trusted keys */
    size_t key_count; /* if 0, the first signer's key is added and trusted */
    /* Results: */
    uint64_t lines, entries, checkpoints;
    uint64_t first, last; /* the numbers of the first and the last entry */
    uint64_t lost; /* access decisions that servers counted but could not log */
    /* Private state: */
    bool named; /* the caller supplied the keys */
    uint8_t cluster[16];
    uint8_t hash[AUDIT_HASH];
    uint64_t base, cut, clock_ms;
    bool at_checkpoint;
};

/* Starts a check. @c must be zeroed, except for the keys. */
void audit_check_begin(struct audit_check *c);
/* Checks the next line, without its newline. Returns ERR_CORRUPT, naming the
 * line and the problem, if the line is wrong; the check cannot continue after
 * that. */
int audit_check_line(struct audit_check *c, const char *line, size_t len,
                     struct err *err);
int audit_check_end(struct audit_check *c, struct err *err);

#endif
