/* meta_share.h: what one partition holds of a subject, and may hold.
 *
 * Apply and the readers both go by it (meta/tables/usage/command_usage.h).
 *
 * Threads: the one that has the connection.
 */
#ifndef GODWIT_META_META_SHARE_H
#define GODWIT_META_META_SHARE_H

#include <stdint.h>

#include "meta/tables/usage/command_usage.h"

struct err;
struct meta_db;

/* Amounts are at most META_UNLIMITED. */
struct meta_share {
    uint64_t used[META_QUOTAS];
    uint64_t allowed[META_QUOTAS];
    uint64_t turn; /* the last that changed the allowance; 0: none did */
};

/* A subject that the partition does not know is empty and unlimited. */
int meta_share_on(struct meta_db *db, const struct command_bytes *subject,
                  struct meta_share *out, struct err *err);

/* Adds two amounts; the sum is at most META_UNLIMITED. */
uint64_t meta_amount_add(uint64_t a, uint64_t b);

/* The columns of the table usage, in the order of META_COUNT_*. */
#define USAGE_COLUMNS "bytes, objects, versions, markers, uploads, upload_bytes"
/* SQL that is true if the row a of the table allowance limits anything. */
#define IS_LIMITED "min(a.bytes, a.objects) < 9223372036854775807"

#endif
