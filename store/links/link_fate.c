#include "store/links/link_fate.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "crypto/sigv4.h"
#include "meta/meta.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "policy/store_policy.h"
#include "store/erase/erase_walk.h"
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

/* Judges a version that the ledger lacks: it was deleted before the request,
 * has not arrived, or was erased by an earlier release. One that may have been
 * here may also have had a time from a clock that is ahead. */
static enum meta_fate fate_under(const struct meta_erase *e,
                                 const struct link_question *q,
                                 enum meta_fate fate)
{
    const struct meta_list_entry entry = {.name = (char *)q->key,
                                          .version = q->replica->name,
                                          .attrs = (uint8_t *)q->attrs,
                                          .attrs_len = q->attrs_len};
    bool was_here = fate == META_FATE_REMOVED || fate == META_FATE_REMOVING;

    if (!erase_selects(e, &entry)) {
        return fate;
    }
    if (q->made_ms <= e->created_ms) {
        return was_here ? META_FATE_SURELY_ERASED : META_FATE_ERASED;
    }
    if (fate != META_FATE_MISSING &&
        q->replica->modified_ms <= e->created_ms + SIGV4_SKEW_MAX_MS) {
        return META_FATE_ERASED;
    }
    return fate;
}

static int heed_erasures(struct store *store, const struct link_question *q,
                         enum meta_fate *fate, struct err *err)
{
    const struct meta_identity v = {.bucket = q->bucket,
                                    .key = q->key,
                                    .version = q->replica->name,
                                    .modified_ms = q->replica->modified_ms};
    const enum meta_fate without = *fate;
    struct meta_erase *list = NULL;
    uint64_t request;
    size_t count = 0;
    int rc = meta_ledger_find(store->meta, &v, &request, err);

    if (rc != ERR_NOT_FOUND) {
        *fate = META_FATE_SURELY_ERASED;
        return rc;
    }
    /* The other partitions have only what was done. */
    rc = meta_erase_of_bucket(meta_partition(store->meta, 0), q->bucket, 0,
                              &list, &count, err);
    for (size_t i = 0; i < count; i++) {
        enum meta_fate under = fate_under(&list[i], q, without);
        *fate = under > *fate ? under : *fate;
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

    if (rc == 0 && fate != META_FATE_PRESENT && fate < META_FATE_ERASED) {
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
