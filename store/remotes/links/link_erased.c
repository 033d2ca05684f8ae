/* Deletes at the remote what erasures and expiry have left there
 * (link_compare.h). */
#include "base/err.h"
#include "base/log.h"
#include "meta/tables/replication/meta_link.h"
#include "policy/store_policy.h"
#include "store/documents/s3_replication.h"
#include "store/jobs/job.h"
#include "store/objects/bucket_rules.h"
#include "store/remotes/links/link_compare.h"
#include "store/remotes/links/link_hide.h"
#include "store/remotes/links/link_leftover.h"
#include "store/store.h"
#include "store/tasks/task.h"

/* One key, whose versions are gone through from the oldest on. */
struct sweep {
    struct link_comparison *c;
    const struct link_pairs *p;
    bool erased_object;
    bool is_expiry; /* the last object that was to go had only expired */
    bool object_stays;
    bool
        object_is_next; /* of those that stay so far, an object is the newest */
};

static int delete_there(struct sweep *s, const struct s3_version *v,
                        bool *stays, struct err *err)
{
    const struct link_comparison *c = s->c;
    const struct link_transfer *t = &c->transfer;
    bool is_godwit = c->remote.kind == REMOTE_GODWIT;
    int rc;

    if (!c->mends) {
        return err_set(err, ERR_DENIED, "it is still there");
    }
    rc = task_check_site(t->store, t->rules, c->remote.site, err);
    if (rc == 0 && v->is_latest &&
        link_hide_is_needed(is_godwit, s->object_is_next, s->object_stays)) {
        rc = link_hide_below(t, is_godwit, v, v->time_ms + LISTED_STEP_MS - 1,
                             stays, err);
    }
    if (rc != 0 || *stays) {
        return rc;
    }
    /* The deletion follows in any case, and says whether the version stays. */
    rc = is_godwit && !s->is_expiry ? link_tell_erased(t, v, err) : 0;
    if (rc != 0 && rc != ERR_DENIED && rc != ERR_BAD_INPUT) {
        return rc;
    }
    return s3_client_delete_version(t->client, t->rules->bucket, v->key,
                                    v->version, err);
}

static int erase_there(struct sweep *s, const struct s3_version *v, bool *stays,
                       struct err *err)
{
    int rc;

    *stays = false;
    rc = delete_there(s, v, stays, err);
    if (rc == ERR_DENIED || rc == ERR_BAD_INPUT) {
        log_errf(LOG_WARN,
                 s->is_expiry
                     ? "the remote keeps a version beyond its maximum"
                     : "the remote keeps a version that was erased here",
                 "%s/%s, version %s: %s", s->c->transfer.bucket, v->key,
                 v->version, err->text);
        s->c->counts[LINK_DIFFERENT] += !s->is_expiry;
        *stays = true;
        return 0;
    }
    s->c->counts[LINK_SENT] += rc == 0 && !*stays;
    return rc;
}

/* The listed time is that of the version, or a later one. */
static bool is_past_maximum(const struct link_comparison *c,
                            const struct s3_version *v)
{
    static const enum meta_config_kind kinds[] = {META_CONFIG_STORE_POLICY,
                                                  META_CONFIG_REPLICATION};
    const struct store_version version = {
        .key = v->key,
        .modified_ms = v->time_ms + LISTED_STEP_MS - 1,
        .is_latest = true};
    struct store *store = c->transfer.store;
    struct store_verdict verdict;

    if (c->policy == nullptr || v->is_marker || v->time_ms == 0 ||
        s3_replication_covered(c->transfer.rules, v->key, false) !=
            S3_COVER_ENABLED) {
        return false;
    }
    const uint64_t now_ms = meta_clock_ms(store->meta);

    store_policy_judge(c->policy, &version, now_ms, &verdict);
    return verdict.kept == STORE_KEPT_NOT && verdict.ends_ms != 0 &&
           verdict.ends_ms <= now_ms &&
           bucket_still_has(store, c->ruled, kinds, 2);
}

/* Sets *@is if @v must go, and the queue will not see to it. */
static int is_left(struct sweep *s, const struct s3_version *v, bool *is,
                   struct err *err)
{
    const struct link_transfer *t = &s->c->transfer;
    const struct link_search search = {.store = t->store,
                                       .client = t->client,
                                       .bucket = t->bucket,
                                       .remote_bucket = t->rules->bucket,
                                       .own_site = t->shared->own_site,
                                       .bounds = s->c->bounds,
                                       .requests = s->c->erasures,
                                       .request_count = s->c->erasure_count};
    struct meta *m = t->store->meta;
    struct link_leftover left;
    bool owed = false;
    int rc = link_leftover_judge(&search, v, &left, err);

    if (rc == 0 && left.kind == LEFTOVER_ERASED) {
        rc = meta_owes_erasure_of(m, t->bucket, v->key, &owed, err);
    }
    /* From now on its identity counts, even if the remote is restored. */
    if (rc == 0 && left.kind == LEFTOVER_SELECTED) {
        rc = meta_ledger_erase_unseen(m, &left.identity, left.request, err);
    }
    s->c->doubts |=
        left.kind == LEFTOVER_UNKNOWN || left.kind == LEFTOVER_FOREIGN;
    *is = rc == 0 && !owed && left.kind >= LEFTOVER_SELECTED;
    if (rc == 0 && left.kind == LEFTOVER_NONE && is_past_maximum(s->c, v)) {
        rc = link_leftover_is_own(&search, v, is, err);
    }
    if (*is) {
        s->is_expiry = left.kind == LEFTOVER_NONE;
    }
    return rc;
}

static int sweep_version(struct sweep *s, size_t j, struct err *err)
{
    const struct link_pairs *p = s->p;
    const struct s3_version *v = &p->there.items[j];
    bool unpaired = p->here.count == 0 || (p->taken != NULL && !p->taken[j]);
    bool left = false, stays = true;
    int rc = 0;

    if (!unpaired || v->version == NULL || (v->is_marker && s->object_stays)) {
        /* A marker goes on hiding what the remote keeps. */
    } else if (v->is_marker && s->erased_object && p->here.count == 0) {
        left = true;
    } else {
        rc = is_left(s, v, &left, err);
    }
    if (left) {
        rc = erase_there(s, v, &stays, err);
    }
    if (stays) {
        s->object_is_next = !v->is_marker;
    }
    s->object_stays |= stays && !v->is_marker;
    s->erased_object |= !stays && !v->is_marker;
    return rc;
}

int link_erase_left(struct link_comparison *c, const struct link_pairs *p,
                    struct err *err)
{
    struct sweep s = {.c = c, .p = p};
    int rc = 0;

    for (size_t j = p->there.count; j-- > 0 && rc == 0;) {
        rc = job_goes_on(c->job)
                 ? sweep_version(&s, j, err)
                 : err_set(err, ERR_CLOSED, "the server is stopping");
    }
    return rc;
}
