#include "store/remotes/links/link_fate.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "meta/meta.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "policy/store_policy.h"
#include "store/documents/s3_replication.h"
#include "store/erase/erase_coverage.h"
#include "store/remotes/links/link_erasure.h"
#include "store/store.h"

static const char *const texts[META_FATES] = {
    [META_FATE_PRESENT] = "present\n",
    [META_FATE_MISSING] = "missing\n",
    [META_FATE_FORGOTTEN] = "forgotten\n",
    [META_FATE_REMOVED] = "removed\n",
    [META_FATE_REMOVING] = "removing\n",
    [META_FATE_ERASED] = "erased\n",
    [META_FATE_SURELY_ERASED] = "surely erased\n",
    [META_FATE_EXPIRED] = "expired\n"};

const char *link_fate_text(enum meta_fate fate)
{
    return texts[fate];
}

bool link_fate_parse(const void *p, size_t len, enum meta_fate *out)
{
    for (int i = 0; i < META_FATES; i++) {
        if (len == strlen(texts[i]) && memcmp(p, texts[i], len) == 0) {
            *out = (enum meta_fate)i;
            return true;
        }
    }
    return false;
}

enum erase_evidence_kind link_fate_evidence(enum meta_fate fate)
{
    if (fate == META_FATE_REMOVED || fate == META_FATE_REMOVING) {
        return EVIDENCE_ONCE_HERE;
    }
    return fate == META_FATE_MISSING ? EVIDENCE_NEVER_HERE
                                     : EVIDENCE_PERHAPS_HERE;
}

/* Gets the time from which erasures here bind the asker. All do if the version
 * was made here, because the asker then has a replica. */
static int find_bounds(struct store *store, const struct link_question *q,
                       struct link_bounds *out, struct err *err)
{
    out->all_ms = q->replica->site == q->replica->here ? 0 : UINT64_MAX;
    if (out->all_ms == 0 || q->rules == nullptr || !q->rules->options.both) {
        return 0;
    }
    return link_erasure_bounds(store, q->bucket, q->rules, out, err);
}

/* The ledger lacks a version that was deleted before the request, has not
 * arrived, or was erased by an earlier release. */
static int heed_erasures(struct store *store, const struct link_question *q,
                         enum meta_fate *fate, struct err *err)
{
    const struct meta_identity v = {.bucket = q->bucket,
                                    .key = q->key,
                                    .version = q->replica->name,
                                    .modified_ms = q->replica->modified_ms};
    struct erase_evidence evidence = {.kind = link_fate_evidence(*fate),
                                      .key = q->key,
                                      .version = v.version,
                                      .time_ms = q->made_ms,
                                      .attrs = q->attrs,
                                      .attrs_len = q->attrs_len,
                                      .dated_ms = v.modified_ms};
    enum erase_coverage coverage;
    struct meta_erase *list = NULL;
    bool in_group = q->rules != nullptr && q->rules->options.group;
    struct meta_erase_date date = {.earliest_ms = v.modified_ms};
    size_t count = 0;
    struct link_bounds bounds;
    int rc = find_bounds(store, q, &bounds, err);

    if (rc == 0 && *fate != META_FATE_SURELY_ERASED) {
        rc = meta_ledger_date(store->meta, &v, &date, err);
    }
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    if (rc == 0 && (in_group || !date.is_former)) {
        bool binds = date.earliest_ms >= bounds.all_ms;
        *fate = binds ? META_FATE_SURELY_ERASED : META_FATE_ERASED;
        return 0;
    }
    evidence.bound_since_ms = bounds.all_ms;
    /* The other partitions have only what was done. */
    rc = meta_erase_of_bucket(meta_partition(store->meta, 0), q->bucket, 0,
                              &list, &count, err);
    coverage = erase_coverage_of_all(list, count, &evidence);
    if (coverage != ERASE_SPARES) {
        *fate = coverage == ERASE_COVERS ? META_FATE_SURELY_ERASED
                                         : META_FATE_ERASED;
    }
    meta_erase_free_all(list, count);
    return rc;
}

static bool has_expired(struct store *store, const struct link_question *q)
{
    uint64_t now_ms = store_date_ms(store);
    struct store_verdict verdict;

    if (q->policy == NULL) {
        return false;
    }
    store_policy_judge(q->policy, q->version, now_ms, &verdict);
    return verdict.ends_ms > 0 &&
           (verdict.ends_ms <= now_ms ||
            (q->version->is_marker && q->version->is_latest));
}

int link_fate(struct store *store, const struct link_question *q,
              enum meta_fate *out, struct err *err)
{
    enum meta_fate fate;
    int rc =
        meta_fate_of(store->meta, q->bucket, q->key, q->replica, &fate, err);

    if (rc == 0 && fate != META_FATE_PRESENT) {
        rc = heed_erasures(store, q, &fate, err);
        if (fate < META_FATE_ERASED && has_expired(store, q)) {
            fate = META_FATE_EXPIRED;
        }
    }
    if (rc != 0) {
        return rc;
    }
    *out = fate == META_FATE_SURELY_ERASED && !q->wants_proof ? META_FATE_ERASED
                                                              : fate;
    return 0;
}
