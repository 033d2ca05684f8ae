/* The links by which the objects of a site group's buckets go round its ring.
 */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/command_record.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/command_mend.h"
#include "meta/tables/replication/meta_link.h"
#include "policy/store_policy.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/remotes/links/link_check.h"
#include "store/remotes/links/link_erasure.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

/* A bucket and its rules, which are zeroed if it is not linked. */
struct linked {
    struct meta_bucket bucket;
    struct s3_replication rules;
    bool is_outdated; /* another writer has changed the link */
};

static int read_linked(struct store *store, const char *name, struct linked *l,
                       struct err *err)
{
    int rc;

    *l = (struct linked){.rules.count = 0};
    rc = meta_bucket_get(store->meta, name, &l->bucket, err);
    if (rc == 0) {
        const struct meta_config *c =
            &l->bucket.config[META_CONFIG_REPLICATION];
        s3_replication_read(c->value, c->len, &l->rules);
    }
    return rc;
}

static void linked_free(struct linked *l)
{
    s3_replication_free(&l->rules);
    meta_bucket_free(&l->bucket);
}

/* Returns the name of the remote that leads to @site, or "" if that is NULL. */
static const char *remote_of(const struct site *site,
                             char out[META_REMOTE_NAME_MAX + 1])
{
    out[0] = '\0';
    if (site != NULL) {
        snprintf(out, META_REMOTE_NAME_MAX + 1, SITE_REMOTE_PREFIX "%s",
                 site->id);
    }
    return out;
}

static bool leads_to(const struct linked *l, const struct site_state *group)
{
    char name[META_REMOTE_NAME_MAX + 1];

    return l->rules.options.group &&
           strcmp(l->rules.remote, remote_of(group->next, name)) == 0 &&
           strcmp(l->rules.options.previous,
                  remote_of(group->previous, name)) == 0;
}

static int judge(const struct linked *l, struct err *err)
{
    const struct meta_config *c = &l->bucket.config[META_CONFIG_STORE_POLICY];
    struct store_policy *policy = NULL;
    bool resident = c->len > 0 &&
                    store_policy_read(c->value, c->len, &policy, NULL) == 0 &&
                    policy->data.count > 0;

    store_policy_free(policy);
    if (resident) {
        return err_set(err, ERR_PRECONDITION,
                       "bucket %s: cannot be replicated to other sites, "
                       "because its policy restricts data residency",
                       l->bucket.name);
    }
    if (l->rules.count > 0 && !l->rules.options.group) {
        return err_set(err, ERR_PRECONDITION,
                       "bucket %s: already has a replication link to %s; "
                       "remove that link with godwit link rm",
                       l->bucket.name, l->rules.remote);
    }
    return 0;
}

int site_judge_bucket(struct store *store, const char *bucket, struct err *err)
{
    struct linked l;
    int rc = read_linked(store, bucket, &l, err);

    if (rc == 0) {
        rc = judge(&l, err);
    }
    linked_free(&l);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

static int replace_link(struct store *store, struct linked *l,
                        struct command_bytes value, struct err *err)
{
    struct buf command = {};

    meta_config_rewrite(&command, &l->bucket, META_CONFIG_REPLICATION, value);
    int rc = propose_and_free(store->meta, &command, err);

    l->is_outdated = rc == ERR_PRECONDITION;
    return rc;
}

bool site_versions_new_buckets(const struct site_state *s)
{
    return s->next != NULL;
}

int site_keep_versions(struct store *store, const struct meta_bucket *bucket,
                       struct err *err)
{
    static const uint8_t enabled = META_VERSIONING_ENABLED;
    const struct meta_config *c = &bucket->config[META_CONFIG_VERSIONING];

    return c->len > 0 && c->value[0] == enabled
               ? 0
               : PROPOSE(store->meta, err, BUCKET_CONFIG,
                         .bucket = bytes_of(bucket->name),
                         .kind = META_CONFIG_VERSIONING,
                         .value = bytes_at(&enabled, sizeof enabled));
}

/* A site may come back with versions that were erased while it was out. The
 * check deletes them at the next site, and has the previous one report them. */
static int order_checks(struct store *store, const char *bucket,
                        uint64_t since_ms, struct err *err)
{
    const struct link_check_order order = {bucket, since_ms, .and_back = true,
                                           .by_job = true};
    bool erased = false;
    /* A group's status includes what the other sites have yet to send. */
    int rc = link_check_require(store, bucket, since_ms, false, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_has_erasures(store->meta, bucket, &erased, err);
    return erased ? link_check_start(store, &order, NULL, err) : rc;
}

static int make_link(struct store *store, struct linked *l,
                     const struct site_state *group, struct err *err)
{
    const struct meta_bucket *bucket = &l->bucket;
    char next[META_REMOTE_NAME_MAX + 1];
    struct s3_link_plan plan = {.remote = remote_of(group->next, next),
                                .bucket = bucket->name,
                                .prefix = "",
                                .removals = true,
                                .options = {.both = true, .group = true}};
    struct buf document = {0}, value = {0};
    int rc = meta_share_names(store->meta, bucket->name,
                              replica_site(store->cluster_id, bucket), err);

    if (rc == 0) {
        rc = site_keep_versions(store, bucket, err);
    }
    remote_of(group->previous, plan.options.previous);
    s3_replication_write(&plan, &document);
    if (rc == 0 && s3_replication_judge(document.data, document.len, &value,
                                        err) != S3_OK) {
        rc = ERR_BAD_INPUT;
    }
    if (rc == 0) {
        command_link_set_since(value.data, store_date_ms(store));
        rc = order_checks(store, bucket->name, command_link_since(value.data),
                          err);
    }
    if (rc == 0) {
        rc = replace_link(store, l, bytes_of_buf(&value), err);
    }
    /* The first order outlasts a crash. But until the link had changed, another
     * site could replace it by asking for a check of the earlier link. */
    if (rc == 0) {
        rc = order_checks(store, bucket->name, command_link_since(value.data),
                          err);
    }
    buf_free(&document);
    buf_free(&value);
    return rc;
}

int site_link(struct store *store, const char *bucket,
              const struct site_state *group, struct err *err)
{
    struct linked l = {};
    int rc = 0;

    for (unsigned i = 0; revision_retry_if(i, l.is_outdated, &rc, err); i++) {
        rc = read_linked(store, bucket, &l, err);
        if (rc == 0 && group == NULL && l.rules.options.group) {
            rc = replace_link(store, &l, bytes_of(""), err);
        } else if (rc == 0 && group != NULL && !leads_to(&l, group)) {
            rc = judge(&l, err);
            rc = rc == 0 ? make_link(store, &l, group, err) : rc;
        }
        linked_free(&l);
    }
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

/* ---- what is owed ---- */

int site_bucket_owes(struct store *store, const char *bucket, uint64_t *owed,
                     uint64_t *failed, struct err *err)
{
    int rc = 0;

    *owed = *failed = 0;
    for (unsigned i = 0; i < meta_partitions(store->meta) && rc == 0; i++) {
        struct meta_link *list = NULL;
        size_t count = 0;
        rc = meta_links(meta_partition(store->meta, i), &list, &count, err);
        for (size_t j = 0; j < count; j++) {
            if (strcmp(list[j].bucket, bucket) == 0) {
                for (unsigned n = 0; n < META_QUEUES; n++) {
                    *owed += list[j].queues[n].owed;
                    *failed += list[j].queues[n].failed;
                }
            }
        }
        meta_links_free(list, count);
    }
    return rc;
}

static int add_link(struct store *store, const struct meta_link *link,
                    struct site_backlog *out, struct err *err)
{
    struct linked l;
    int rc = read_linked(store, link->bucket, &l, err);

    /* The locks that a rule has set or ended may not be queued yet. */
    out->owed += l.rules.options.group && link->scans_locks;
    for (unsigned i = 0; i < META_QUEUES && l.rules.options.group; i++) {
        const struct meta_queue *q = &link->queues[i];
        uint64_t walk = s3_replication_walk(&l.rules, i);
        out->owed += q->owed + (walk != 0 && (q->walk != walk || !q->walked));
        if (q->failed > 0) {
            snprintf(out->trouble, sizeof out->trouble, "bucket %s: %.240s",
                     link->bucket, q->trouble);
        }
    }
    linked_free(&l);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

/* The checks for a new link and for an erasure count, but not the daily one. */
static int add_pending_check(struct store *store, const struct linked *l,
                             struct site_backlog *out, struct err *err)
{
    enum link_erasure_check need = ERASURE_NEEDS_NO_CHECK;
    struct link_check check;
    struct buf value = {0};
    int rc = meta_record_get(store->meta, l->bucket.name, META_RECORD_CHECK,
                             &value, err);

    link_check_decode(value.data, value.len, l->rules.since_ms, &check);
    buf_free(&value);
    if (rc == 0) {
        rc = link_erasure_needs_check(store, l->bucket.name, &l->rules, &check,
                                      &need, err);
    }
    if (need != ERASURE_NEEDS_NO_CHECK || check.required != 0 ||
        (check.stage != LINK_IDLE && check.ended_ms == 0 &&
         (check.and_back || check.token != 0))) {
        out->owed++;
        out->unchecked++;
    }
    return rc;
}

static int add_bucket(struct store *store, const char *item,
                      const struct site_state *group, struct site_backlog *out,
                      struct err *err)
{
    struct site_fields name;
    struct err why = {{0}};
    struct linked l;
    int rc;

    site_split_name(item, &name);
    rc = read_linked(store, name.at[0], &l, err);
    if (rc == 0 && !leads_to(&l, group)) {
        out->owed++;
        if (judge(&l, &why) != 0) {
            snprintf(out->trouble, sizeof out->trouble, "%.300s", why.text);
        } else {
            out->unchecked++;
        }
    } else if (rc == 0) {
        rc = add_pending_check(store, &l, out, err);
    }
    linked_free(&l);
    site_fields_free(&name);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

int site_backlog(struct store *store, const struct site_state *s,
                 struct site_backlog *out, struct err *err)
{
    int rc = 0;

    *out = (struct site_backlog){.owed = 0};
    for (size_t i = 0; i < s->present.count && s->next != NULL && rc == 0;
         i++) {
        const char *name = s->present.list[i].name;
        if (site_kind_of(name) == SITE_BUCKET) {
            rc = add_bucket(store, name, s, out, err);
        }
    }
    for (unsigned i = 0; i < meta_partitions(store->meta) && rc == 0; i++) {
        struct meta_link *list = NULL;
        size_t count = 0;
        rc = meta_links(meta_partition(store->meta, i), &list, &count, err);
        for (size_t j = 0; j < count && rc == 0; j++) {
            rc = add_link(store, &list[j], out, err);
        }
        meta_links_free(list, count);
    }
    return rc;
}
