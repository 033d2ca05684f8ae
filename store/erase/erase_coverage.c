#include "store/erase/erase_coverage.h"

#include <string.h>

#include "base/check.h"
#include "crypto/requests/sigv4.h"
#include "meta/meta.h"
#include "meta/tables/erasures/meta_erase.h"
#include "store/erase/erase_walk.h"

/* Stores whose clocks differ by more refuse each other's requests. */
#define SKEW_MS SIGV4_SKEW_MAX_MS

static enum erase_coverage coverage_if(bool surely, bool perhaps)
{
    if (surely) {
        return ERASE_COVERS;
    }
    return perhaps ? ERASE_MAY_COVER : ERASE_SPARES;
}

static bool had_ended(const struct meta_erase *e, uint64_t time_ms,
                      uint64_t margin_ms)
{
    return e->done_ms != 0 && time_ms > e->done_ms + margin_ms;
}

/* Says whether the version existed before the request. */
static enum erase_coverage by_time(const struct meta_erase *e,
                                   const struct erase_evidence *v)
{
    bool earlier = v->time_ms < e->created_ms;
    bool not_later = v->time_ms <= e->created_ms;
    bool within_skew = v->dated_ms <= e->created_ms + SKEW_MS;
    bool binds = v->bound_since_ms <= e->created_ms;
    bool by_id = e->selector == META_ERASE_VERSION;

    switch (v->kind) {
        case EVIDENCE_STORED:
            return coverage_if(not_later && e->state != META_ERASE_DONE, false);
        case EVIDENCE_OLD_STORE:
            /* Only the null version can be written again under its id. */
            return coverage_if(
                not_later || (by_id && v->version != META_VERSION_NULL), false);
        case EVIDENCE_OFFERED:
            return coverage_if(earlier && binds, false);
        case EVIDENCE_NEVER_HERE:
        case EVIDENCE_UNREADABLE:
            return coverage_if(false, not_later);
        case EVIDENCE_PERHAPS_HERE:
            return coverage_if(false, not_later || within_skew);
        case EVIDENCE_ONCE_HERE:
            return coverage_if(not_later && binds, not_later || within_skew);
        case EVIDENCE_LISTED:
            return coverage_if(false, !had_ended(e, v->time_ms, SKEW_MS));
        case EVIDENCE_OWN_REPLICA:
            return coverage_if(earlier, not_later);
        case EVIDENCE_ANY_REPLICA:
            /* A request for one version has no position in the log. */
            return coverage_if(not_later && v->precedes_in_log && !by_id,
                               not_later);
        default:
            CHECK(v->kind == EVIDENCE_EVENT);
            return coverage_if(!had_ended(e, v->time_ms, 0), false);
    }
}

static bool reaches_key(const struct meta_erase *e, const char *key)
{
    if (e->selector == META_ERASE_KEY || e->selector == META_ERASE_VERSION) {
        return strcmp(key, e->key) == 0;
    }
    return key_scope_has(meta_erase_scope(e), key);
}

/* A cancelled request, or that of a policy, selects nothing more. But a bare
 * key may be that of a version which it has erased. */
static enum erase_coverage by_selector(const struct meta_erase *e,
                                       const struct erase_evidence *v)
{
    const struct meta_list_entry entry = {.name = (char *)v->key,
                                          .version = v->version,
                                          .attrs = (uint8_t *)v->attrs,
                                          .attrs_len = v->attrs_len};
    bool selects =
        e->state != META_ERASE_CANCELLED && e->selector != META_ERASE_POLICY;
    bool by_name = e->selector == META_ERASE_KEY || meta_erase_is_of_scope(e);
    bool by_metadata =
        e->selector == META_ERASE_SUBJECT || e->selector == META_ERASE_DEVICE;

    if (!reaches_key(e, v->key)) {
        return ERASE_SPARES;
    }
    if (v->kind == EVIDENCE_LISTED || v->kind == EVIDENCE_UNREADABLE ||
        v->kind == EVIDENCE_EVENT) {
        return coverage_if(selects && by_name, true);
    }
    if (!selects) {
        return ERASE_SPARES;
    }
    return coverage_if(erase_selects(e, &entry),
                       by_metadata && v->attrs_unknown);
}

enum erase_coverage erase_coverage(const struct meta_erase *e,
                                   const struct erase_evidence *v)
{
    enum erase_coverage existed, selected;

    CHECK(v->key != NULL);
    CHECK(!v->attrs_unknown || v->attrs_len == 0);
    existed = by_time(e, v);
    if (existed == ERASE_SPARES) {
        return ERASE_SPARES;
    }
    selected = by_selector(e, v);
    return selected < existed ? selected : existed;
}

enum erase_coverage erase_coverage_of_all(const struct meta_erase *list,
                                          size_t count,
                                          const struct erase_evidence *v)
{
    enum erase_coverage strongest = ERASE_SPARES;

    for (size_t i = 0; i < count && strongest != ERASE_COVERS; i++) {
        enum erase_coverage one = erase_coverage(&list[i], v);
        strongest = one > strongest ? one : strongest;
    }
    return strongest;
}
