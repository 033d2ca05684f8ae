/* revision.h: how a command says which state of a record it rewrites.
 *
 * A proposer that reads a record, changes it and writes it back names the
 * revision that it has read. If another writer has come first, the command
 * changes nothing and fails with ERR_PRECONDITION, and the proposer begins
 * again (REVISION_RETRY).
 *
 * A revision is a digest of the record's values, and no counter, so it needs no
 * column, and keeps its meaning across restores. A record that does not exist
 * has empty values. meta/apply/apply_revision.c says which values each command
 * names, and where.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_REVISION_H
#define GODWIT_META_REVISION_H

#include "meta/command/command.h"

struct err;

struct revision {
    uint8_t bytes[32]; /* SHA-256 */
};

/* Returns the revision of the values, which are hashed with a NUL between them.
 */
#define REVISION_OF(...)                                        \
    revision_of((const struct command_bytes[]){__VA_ARGS__},    \
                sizeof((struct command_bytes[]){__VA_ARGS__}) / \
                    sizeof(struct command_bytes))
struct revision revision_of(const struct command_bytes *values, size_t count);

/* Gives the option "revision" to the one command in @out, unless the cluster's
 * @format is too low for it. */
void revision_add(struct buf *out, uint32_t format, struct revision read);

/* An attempt fails only because another writer's has succeeded. */
constexpr unsigned REVISION_TRIES_MAX = 1000;

/* Returns true if an attempt is due after @tries of them, of which the last has
 * returned *@rc. When none is left, *@rc becomes ERR_BUSY. */
bool revision_retry(unsigned tries, int *rc, struct err *err);
/* The same for an attempt whose ERR_PRECONDITION may have other reasons. */
bool revision_retry_if(unsigned tries, bool is_outdated, int *rc,
                       struct err *err);

/* Evaluates @attempt as often as revision_retry says, and gives its result. */
#define REVISION_RETRY(err, attempt)                                 \
    __extension__({                                                  \
        int rc_ = 0;                                                 \
        for (unsigned i_ = 0; revision_retry(i_, &rc_, err); i_++) { \
            rc_ = (attempt);                                         \
        }                                                            \
        rc_;                                                         \
    })

#endif
