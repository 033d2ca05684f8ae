/* link_fate.h: tells the check of another Godwit (link_check.h) what has become
 * of a version that this bucket does not list. docs/internals/WIRE.md has the
 * requests.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_FATE_H
#define GODWIT_STORE_LINK_FATE_H

#include <stdbool.h>
#include <stddef.h>

#include "meta/tables/replication/meta_mend.h"
#include "store/erase/erase_coverage.h"

struct s3_replication;
struct store;
struct store_policy;
struct store_version;

struct link_question {
    const char *bucket, *key;
    const struct s3_replication *rules; /* of the bucket's link, or NULL */
    const struct command_replica *replica;
    uint64_t made_ms; /* by this store's clock, if the asker has told its age */
    const void *attrs; /* the version's metadata; they may be malformed */
    size_t attrs_len;
    /* The bucket's policy, or NULL, and the version as that would see it. */
    const struct store_policy *policy;
    const struct store_version *version;
    bool wants_proof; /* the asker knows META_FATE_SURELY_ERASED */
};
int link_fate(struct store *store, const struct link_question *q,
              enum meta_fate *out, struct err *err);

/* Returns what @fate tells an erasure about a version that is not here. */
enum erase_evidence_kind link_fate_evidence(enum meta_fate fate);

/* Returns the answer that stands for @fate. */
const char *link_fate_text(enum meta_fate fate);
/* Returns false if the answer stands for no fate. */
bool link_fate_parse(const void *p, size_t len, enum meta_fate *out);

#endif
