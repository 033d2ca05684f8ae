#include "store/remotes/links/link_erasure.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/number.h"
#include "meta/meta.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/s3_replication.h"
#include "store/erase/erase_coverage.h"
#include "store/remotes/links/link_check.h"
#include "store/remotes/links/link_destinations.h"
#include "store/store.h"

/* Reads the rules of @name, which stay zeroed if it is not linked. */
static int read_rules(struct store *store, const char *name,
                      struct s3_replication *out, struct err *err)
{
    struct meta_bucket bucket = {0};
    const struct meta_config *c = &bucket.config[META_CONFIG_REPLICATION];
    int rc = meta_bucket_get(store->meta, name, &bucket, err);

    s3_replication_read(c->value, c->len, out);
    meta_bucket_free(&bucket);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

bool link_erasure_is_carried(const struct s3_replication *rules,
                             const struct meta_erase *e)
{
    return rules->ordered && rules->since_ms <= e->created_ms;
}

bool link_erasure_may_reach(const struct s3_replication *rules,
                            const struct meta_erase *e)
{
    bool by_name = e->selector == META_ERASE_KEY || meta_erase_is_of_scope(e);
    bool may = !by_name || s3_replication_removes(rules, e->key, true);

    for (size_t i = 0; i < rules->count && meta_erase_is_of_scope(e); i++) {
        may = may || key_scope_overlaps(key_prefix(rules->rules[i].prefix),
                                        meta_erase_scope(e));
    }
    return may;
}

/* ---- a replica that arrives ---- */

/* Raises *@since_ms to the time of the first link to @remote. */
static int first_linked(struct store *store, const struct s3_replication *rules,
                        const struct link_destinations *all, const char *remote,
                        uint64_t *since_ms, struct err *err)
{
    struct meta_remote r = {.name = NULL};
    uint64_t first_ms = rules->since_ms;
    char *name;
    int rc = meta_remote_get(store->meta, remote, &r, err);

    if (rc != 0) {
        return rc;
    }
    name = link_destination_name(r.url, rules->bucket);
    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->items[i].name, name) == 0) {
            first_ms = all->items[i].since_ms;
        }
    }
    *since_ms = first_ms > *since_ms ? first_ms : *since_ms;
    free(name);
    meta_remote_free(&r);
    return 0;
}

/* A group links its buckets again when a site leaves or returns. Erasures bind
 * a site that returns, but not the data that a new one brings. */
int link_erasure_bounds(struct store *store, const char *bucket,
                        const struct s3_replication *rules,
                        struct link_bounds *out, struct err *err)
{
    struct link_destinations all;
    uint64_t since_ms = 0;
    int rc = link_destinations_get(store, bucket, &all, err);

    if (rc == 0) {
        rc = first_linked(store, rules, &all, rules->remote, &since_ms, err);
    }
    if (rc == 0 && rules->options.previous[0] != '\0') {
        rc = first_linked(store, rules, &all, rules->options.previous,
                          &since_ms, err);
    }
    if (rc == 0) {
        out->replicas_ms = smaller_u64(since_ms, rules->since_ms);
        out->all_ms = rules->options.group ? out->replicas_ms : rules->since_ms;
    }
    link_destinations_free(&all);
    return rc;
}

int link_erasure_covers(struct store *store, const char *bucket,
                        const struct meta_list_entry *entry, bool *covered,
                        struct err *err)
{
    struct s3_replication rules = {.count = 0};
    struct erase_evidence evidence = {.kind = EVIDENCE_OFFERED,
                                      .key = entry->name,
                                      .version = entry->version,
                                      .time_ms = entry->modified_ms,
                                      .attrs = entry->attrs,
                                      .attrs_len = entry->attrs_len};
    struct link_bounds bounds = {};
    uint64_t *ids;
    size_t count;
    int rc = meta_erasures_since(store->meta, bucket, entry->name,
                                 entry->modified_ms, &ids, &count, err);

    *covered = false;
    if (rc == 0 && count > 0) {
        rc = read_rules(store, bucket, &rules, err);
    }
    if (rc == 0 && rules.ordered) {
        rc = link_erasure_bounds(store, bucket, &rules, &bounds, err);
    }
    evidence.bound_since_ms = bounds.all_ms;
    for (size_t i = 0; i < count && rc == 0 && rules.ordered && !*covered;
         i++) {
        struct meta_erase e;
        rc = meta_erase_get(store->meta, ids[i], &e, err);
        if (rc == 0) {
            *covered = erase_coverage(&e, &evidence) == ERASE_COVERS;
            meta_erase_free(&e);
        }
    }
    s3_replication_free(&rules);
    free(ids);
    return rc;
}

/* ---- what only the remote has ---- */

int link_erasure_needs_check(struct store *store, const char *bucket,
                             const struct s3_replication *rules,
                             const struct link_check *c,
                             enum link_erasure_check *out, struct err *err)
{
    /* A site that has returned may have kept what was deleted in its absence.
     */
    bool may_have_more =
        c->ended_ms == 0 ? rules->options.group : c->found[LINK_ONLY_THERE] > 0;
    uint64_t since_ms = c->stage == LINK_IDLE ? c->began_ms : c->resolved_ms;
    struct meta_erase *list = NULL;
    size_t count = 0;
    int rc;

    *out = ERASURE_NEEDS_NO_CHECK;
    if (!may_have_more) {
        return 0;
    }
    rc =
        meta_erase_of_bucket(store->meta, bucket, since_ms, &list, &count, err);
    for (size_t i = 0; i < count && *out != ERASURE_NEEDS_CHECK; i++) {
        *out = list[i].state == META_ERASE_RUNNING ? ERASURE_NEEDS_CHECK_SOON
                                                   : ERASURE_NEEDS_CHECK;
    }
    meta_erase_free_all(list, count);
    return rc;
}

/* ---- the other site's backlog ---- */

int link_erasure_backlog(struct store *store, const char *bucket,
                         uint64_t age_ms, bool *owes, struct err *err)
{
    uint64_t now_ms = store_date_ms(store);
    struct s3_replication rules;
    int rc = read_rules(store, bucket, &rules, err);

    if (rc == 0 && rules.count == 0) {
        rc = err_set(err, ERR_PRECONDITION,
                     "the bucket %s is not linked to a remote", bucket);
    }
    if (rc == 0) {
        rc = meta_owes_versions(store->meta, bucket,
                                now_ms > age_ms ? now_ms - age_ms : 0,
                                rules.walk, owes, err);
    }
    s3_replication_free(&rules);
    return rc;
}
