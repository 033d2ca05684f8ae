#include "gateway/s3/replicas/s3_link.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/names.h"
#include "base/text.h"
#include "client/http_client.h"
#include "client/peer_release.h"
#include "gateway/access/s3_task.h"
#include "gateway/http/request.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/meta_link.h"
#include "policy/store_policy.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_replication.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/objects/link_status.h"
#include "store/remotes/guard/remote_identity.h"
#include "store/remotes/links/link_back.h"
#include "store/remotes/links/link_backlog.h"
#include "store/remotes/links/link_check.h"
#include "store/remotes/links/link_destinations.h"
#include "store/remotes/links/link_locks.h"
#include "store/remotes/links/link_receipt.h"
#include "store/remotes/links/link_remote.h"
#include "store/remotes/links/link_rights.h"
#include "store/remotes/links/link_sharing.h"
#include "store/remotes/moves/move.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"
#include "store/tasks/author.h"
#include "store/tasks/grantees.h"

#define STATUS "x-amz-replication-status"
#define DRAIN_MS 5000 /* that a request waits for the backlog */
#define DRAIN_LOOK_MS 50
#define GROUP_KEEPS_IT                                                       \
    "this cluster is in a site group, which manages the replication of its " \
    "buckets"

/* ---- linking ---- */

/* A request to link a bucket. Functions that take it return false if an error
 * reply was sent. */
struct linking {
    struct request *request;
    struct buf *value;
    struct author author;
    struct meta_bucket bucket;
    struct s3_replication rules;  /* of @value */
    struct s3_replication before; /* zeroed if it is not linked */
    struct meta_remote remote;
    uint64_t site;
    uint64_t back; /* the site that asks for the way back to itself, or 0 */
    bool loops;    /* the destination is a bucket of this store */
};

static bool refuse(struct linking *l, const char *why)
{
    return reply_refuse(l->request, S3_InvalidRequest, "%s", why);
}

/* The remote must be open to the author, and to the bucket's owner if the
 * author is of another account. It is always open to root. */
static bool may_use(const struct linking *l, const struct meta_remote *remote)
{
    struct store *store = l->request->store;
    const struct access_user *u = l->author.user;
    const char *owner = l->bucket.owner;

    return task_may_use_remote(store, &l->author, remote) &&
           (access_is_root(store, owner) ||
            (u != NULL && owner_same_account(u->owner, owner)) ||
            grantees_cover_account(remote->users, owner));
}

static bool has_residency(const struct linking *l)
{
    const struct access_bucket *b = l->request->target;

    return b != NULL && b->demands != NULL && b->demands->data.count > 0;
}

/* Checks here what apply checks again, before the other store is changed. */
static bool judge_bucket(struct linking *l)
{
    const struct meta_config *c = &l->bucket.config[META_CONFIG_VERSIONING];
    struct move_state move;

    if (l->before.options.group || l->rules.options.group) {
        return refuse(l, GROUP_KEEPS_IT);
    }
    if (strcmp(l->rules.bucket, l->request->bucket) == 0 &&
        move_get(l->request->store, l->rules.bucket, &move,
                 &(struct err){{0}}) == 0 &&
        move_same_remote(l->request->store, move.remote, l->rules.remote)) {
        return refuse(l,
                      "the bucket is being moved in from that destination; "
                      "link it after godwit move end");
    }
    /* The way back would let any user of the remote read its buckets. */
    if (l->rules.options.both && l->back == 0 &&
        (l->request->user == NULL || !l->request->user->root)) {
        return reply_refuse(l->request, S3_AccessDenied,
                            "only root may link buckets in both directions");
    }
    if (l->rules.options.both && has_residency(l)) {
        return refuse(l,
                      "the bucket cannot be linked, because its policy "
                      "restricts data residency");
    }
    return (c->len > 0 && c->value[0] == META_VERSIONING_ENABLED) ||
           refuse(l,
                  "Versioning must be 'Enabled' on the bucket to apply a "
                  "replication configuration");
}

static bool is_same_target(const struct linking *l)
{
    return strcmp(l->before.remote, l->rules.remote) == 0 &&
           strcmp(l->before.bucket, l->rules.bucket) == 0;
}

static void redirect(struct linking *l, const char *remote)
{
    struct buf document = {0};
    struct err err = {{0}};

    s3_replication_redirect(l->value, remote, l->rules.bucket, &document);
    buf_clear(l->value);
    CHECK(s3_replication_judge(document.data, document.len, l->value, &err) ==
          S3_OK);
    snprintf(l->rules.remote, sizeof l->rules.remote, "%s", remote);
    buf_free(&document);
}

/* The other Godwit does not know what it is called here, so its rules name its
 * site. This finds the remote that leads there. If several do, the one counts
 * that the bucket already uses. */
static bool find_way_back(struct linking *l)
{
    struct store *store = l->request->store;
    struct meta_remote *list = NULL;
    struct err unusable = {{0}};
    size_t count = 0;
    bool found = false;

    meta_remotes(store->meta, &list, &count, NULL);
    for (size_t i = 0; i < count; i++) {
        struct remote_bucket there;
        struct err err = {{0}};
        if ((!found || strcmp(list[i].name, l->before.remote) == 0) &&
            may_use(l, &list[i]) &&
            remote_try_bucket(store, &list[i], l->rules.bucket, &there, &err) ==
                0 &&
            there.site == l->back) {
            found = true;
            redirect(l, list[i].name);
        } else if (strstr(err.text, HTTP_BAD_CERTIFICATE) != NULL ||
                   strstr(err.text, PEER_RELEASE_TOO_OLD) != NULL) {
            err_set(&unusable, ERR_UNAVAILABLE,
                    "on the destination store, no remote leads back: %s",
                    err.text);
        }
    }
    meta_remotes_free(list, count);
    if (!found && unusable.text[0] != '\0') {
        return refuse(l, unusable.text);
    }
    if (!found) {
        return refuse(
            l,
            "the destination store has no remote that points to this bucket's "
            "store and that the access key may use; run `godwit remote add` on "
            "the destination store, or `godwit remote accept` if this store "
            "has replaced another");
    }
    return l->before.count == 0 || is_same_target(l) ||
           refuse(l, LINK_BACK_ELSEWHERE);
}

/* A remote can lead back to this store, where the author's own rights count. */
static bool judge_loop(struct linking *l, uint64_t site)
{
    struct request *r = l->request;
    struct err err = {{0}};
    int rc =
        task_may_loop(r->store, &l->author, &l->rules, site, &l->loops, &err);

    if (rc == ERR_DENIED) {
        return reply_refuse(r, S3_AccessDenied, "%s", err.text);
    }
    return request_ok(r, rc, &err);
}

/* Whoever puts the rules means the bucket that has this name now. */
static int try_destination(struct linking *l, struct remote_bucket *out,
                           struct err *err)
{
    struct store *store = l->request->store;
    int rc = remote_try_bucket(store, &l->remote, l->rules.bucket, out, err);

    if (rc == ERR_UNAVAILABLE && strstr(err->text, REMOTE_WRONG) != NULL &&
        remote_accept_destination(store, l->remote.name, l->rules.bucket)) {
        l->before.flags |= LINK_REPLACED;
        rc = remote_try_bucket(store, &l->remote, l->rules.bucket, out, err);
    }
    if (rc != 0 || is_same_target(l) ||
        l->bucket.config[META_CONFIG_OBJECT_LOCK].len == 0) {
        return rc;
    }
    return link_locks_validate(store, &l->rules, err);
}

/* Rules that send nothing need no destination, so a link can be paused during
 * an outage. A two-way link must also be changed at its other end. */
static bool only_pauses(const struct linking *l)
{
    return l->rules.disabled && is_same_target(l) && !l->rules.options.both &&
           !l->before.options.both;
}

static bool judge_remote(struct linking *l)
{
    struct request *r = l->request;
    const struct s3_replication *rules = &l->rules;
    struct remote_bucket there = {.site = 0};
    struct err err = {{0}};
    int rc = meta_remote_get(r->store->meta, rules->remote, &l->remote, &err);

    if (rc == ERR_NOT_FOUND) {
        reply_error(r, S3_InvalidArgument, "%s", err.text);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    } else if (!may_use(l, &l->remote)) {
        reply_error(r, S3_AccessDenied,
                    "you or this bucket's owner are not allowed to replicate "
                    "to the remote %s (godwit remote add --users)",
                    rules->remote);
        rc = ERR_DENIED;
    } else if (!s3_task_allowed(r, TASK_LINK, l->value)) {
        rc = ERR_DENIED;
    } else if (only_pauses(l)) {
        return true;
    } else {
        rc = try_destination(l, &there, &err);
        if (rc == 0 && (there.site == l->site ||
                        (rules->options.both && there.kind != REMOTE_GODWIT))) {
            rc = err_set(&err, ERR_BAD_INPUT,
                         "the target must be a different bucket, and that of a "
                         "two-way link must be in a Godwit store");
        }
        if (rc != 0) {
            reply_error(r, S3_InvalidRequest, "%s/%s: %s", rules->remote,
                        rules->bucket, err.text);
        }
    }
    return rc == 0 && judge_loop(l, there.site);
}

/* The way back has no operator who could accept it. Only root is sure to be
 * allowed to know the other bucket's name. */
static bool validate_sharing(struct linking *l)
{
    struct request *r = l->request;
    const char *accepts = request_header(r, LINK_SHARING_HEADER);
    char other[META_BUCKET_MAX + 1];
    struct err err = {};

    if (accepts != nullptr && !names_have(STRINGS("true", "false"), accepts)) {
        return refuse(l, LINK_SHARING_HEADER ": must be true or false");
    }
    if (l->back != 0 || (accepts != nullptr && strcmp(accepts, "true") == 0)) {
        return true;
    }
    int rc = link_sharing_find(r->store, r->bucket, &l->rules, &l->before,
                               other, &err);

    if (!request_ok(r, rc, &err)) {
        return false;
    }
    return other[0] == '\0' ||
           reply_refuse(
               r, S3_InvalidRequest,
               "%s/%s is already the replica of %s; " LINK_SHARING_EFFECT
               ". Choose another destination, or accept that with godwit link "
               "add --shared",
               l->rules.remote, l->rules.bucket,
               r->user != nullptr && r->user->root ? other : "another bucket");
}

/* A half that is left of a removed link has gone on queueing changes, deletions
 * included. The new link must not carry them, whichever side has that half. */
static int drop_lone_half(struct linking *l, const struct link_back *back,
                          struct err *err)
{
    struct request *r = l->request;
    uint64_t owed = 0, failed;
    bool exists = true;
    int rc;

    if (!l->before.options.both) {
        return link_back_remove(back, err);
    }
    rc = is_same_target(l) ? link_back_exists(back, &exists, err) : 0;
    if (rc == 0 && !exists) {
        rc = site_bucket_owes(r->store, r->bucket, &owed, &failed, err);
    }
    return rc == 0 && owed > 0
               ? err_set(err, ERR_PRECONDITION,
                         "the other store has removed this link; run godwit "
                         "link rm here too, to discard its backlog")
               : rc;
}

/* Gives the remote bucket the same rules, with this bucket as destination. */
static bool link_back(struct linking *l)
{
    struct request *r = l->request;
    const struct link_back back = {r->store, &l->remote, l->rules.bucket,
                                   r->bucket, l->site};
    struct err err = {{0}};
    int rc = drop_lone_half(l, &back, &err);

    rc = rc == 0 ? link_back_put(&back, l->value, &err) : rc;
    if (rc != 0) {
        reply_error(r, S3_InvalidRequest,
                    "%s cannot create the link in the reverse direction: %s",
                    l->rules.remote, err.text);
    }
    return rc == 0;
}

/* Waits briefly until the bucket owes nothing. With @hopeful, it also waits for
 * changes that have failed. */
static int drain(struct request *r, bool hopeful, uint64_t *owed,
                 struct err *err)
{
    uint64_t failed, end_ms = clock_mono_ms() + DRAIN_MS;
    int rc;

    while ((rc = site_bucket_owes(r->store, r->bucket, owed, &failed, err)) ==
               0 &&
           *owed > 0 && (hopeful || failed == 0) && clock_mono_ms() < end_ms) {
        clock_sleep_ms(DRAIN_LOOK_MS);
    }
    return rc;
}

/* The sender discards the backlog of a removed link. A new link must not send
 * what is left of it, such as the deletion that the link was removed to stop.
 */
static bool is_backlog_gone(struct linking *l)
{
    struct err err = {{0}};
    uint64_t owed = 0;
    int rc = l->before.count == 0 ? drain(l->request, true, &owed, &err) : 0;

    return request_ok(l->request, rc, &err) &&
           (owed == 0 ||
            reply_refuse(
                l->request, S3_SlowDown,
                "the job links is still discarding the backlog of this "
                "bucket's last link; try again later"));
}

/* Rules count as changed if earlier ones may have sent other keys to the same
 * bucket, so that all erasures are sent there. */
static int set_edition(struct linking *l, struct err *err)
{
    struct store *store = l->request->store;
    const struct meta_config *c = &l->bucket.config[META_CONFIG_REPLICATION];
    char *name = link_destination_name(l->remote.url, l->rules.bucket);
    struct link_destinations earlier;
    int rc = link_destinations_get(store, l->request->bucket, &earlier, err);

    if (is_same_target(l) || link_destinations_have(&earlier, name)) {
        command_link_succeed(l->value->data,
                             is_same_target(l) ? c->value : l->value->data);
    }
    link_destinations_free(&earlier);
    free(name);
    return rc;
}

static void note_scan(void *linking, const struct link_backlog *b)
{
    const struct linking *l = linking;

    if (b->rules->since_ms == l->before.since_ms &&
        (b->rules->scanned || (b->rules->existing && !b->walking))) {
        command_link_set_scanned(l->value->data);
    }
}

/* New rules begin another scan, and a disabled one finds nothing. So they must
 * say themselves whether the destination has been offered the old objects. */
static int pass_on_scan(struct linking *l, struct err *err)
{
    struct request *r = l->request;

    if (!is_same_target(l) || command_link_edition(l->value->data) == 0) {
        return 0;
    }
    return link_backlog_each(r->store, r->bucket, note_scan, l, err);
}

/* Returns the flags of a link whose author has not named any. Whoever links two
 * ways may not know that the other side's policy would delete the originals. */
static unsigned default_flags(const struct linking *l)
{
    const struct access_bucket *b = l->request->target;

    if (is_same_target(l)) {
        return l->before.flags;
    }
    if (l->back != 0 && (b == NULL || store_policy_ends(b->demands))) {
        return 0;
    }
    return LINK_DELETES_EXPIRED;
}

/* Comes before the other store is changed. */
static bool validate_expiry(struct linking *l)
{
    const char *expiry = request_header(l->request, REPLICA_EXPIRY_HEADER);

    if (expiry == NULL) {
        return true;
    }
    if (!names_have(STRINGS("true", "false"), expiry)) {
        return refuse(l, REPLICA_EXPIRY_HEADER ": must be true or false");
    }
    return meta_format(l->request->store->meta) >= LINK_FLAGS_FORMAT ||
           refuse(l, "--expiry: upgrade all servers of the cluster first");
}

static void set_flags(struct linking *l)
{
    const char *expiry = request_header(l->request, REPLICA_EXPIRY_HEADER);
    unsigned flags = default_flags(l);

    if (expiry != NULL) {
        flags &= ~LINK_EXPIRY;
        flags |= strcmp(expiry, "true") == 0 ? LINK_DELETES_EXPIRED
                                             : LINK_KEEPS_EXPIRED;
        reply_header_text(l->request, REPLICA_EXPIRY_HEADER, expiry);
    }
    if (meta_format(l->request->store->meta) >= LINK_FLAGS_FORMAT) {
        command_link_set_flags(l->value->data, flags);
    }
}

static bool prepare_link(struct linking *l)
{
    struct request *r = l->request;
    struct err err = {{0}};
    int rc;

    if (l->rules.options.both && text_starts(l->rules.remote, LINK_BACK_TO)) {
        text_u64(l->rules.remote + strlen(LINK_BACK_TO), &l->back);
    }
    if (!validate_expiry(l) || !judge_bucket(l) || !is_backlog_gone(l) ||
        (l->back != 0 && !find_way_back(l)) || !judge_remote(l) ||
        !validate_sharing(l) ||
        (l->rules.options.both && l->back == 0 && !link_back(l))) {
        return false;
    }
    command_link_set_since(l->value->data, is_same_target(l)
                                               ? l->before.since_ms
                                               : store_date_ms(r->store));
    rc = meta_share_names(r->store->meta, r->bucket, l->site, &err);
    rc = rc == 0 ? set_edition(l, &err) : rc;
    rc = rc == 0 ? pass_on_scan(l, &err) : rc;
    set_flags(l);
    return request_ok(r, rc, &err);
}

/* Godwit's own client knows all elements, so it means what it leaves out. */
static bool keep_extensions(struct linking *l)
{
    const struct meta_config *c = &l->bucket.config[META_CONFIG_REPLICATION];
    const char *agent = request_header(l->request, "user-agent");

    if (!is_same_target(l) ||
        (agent != NULL && text_starts(agent, "godwit/"))) {
        return true;
    }
    s3_replication_keep_extensions(l->value, c->value, c->len);
    s3_replication_free(&l->rules);
    return (l->value->len <= META_CONFIG_MAX &&
            s3_replication_read(l->value->data, l->value->len, &l->rules)) ||
           reply_refuse(l->request, S3_InvalidRequest,
                        "the document is too long: at most %d bytes",
                        META_CONFIG_MAX);
}

/* Other clients would not show the result, so they are spared the trials. */
static void tell_denied_rights(const struct linking *l)
{
    struct request *r = l->request;
    struct buf warning = {0};

    if (request_header(r, LINK_RIGHTS_TRY_HEADER) != NULL) {
        link_rights_try(r->store, &l->remote, &l->rules, &warning);
    }
    if (warning.len > 0) {
        reply_header_text(r, LINK_RIGHTS_DENIED_HEADER,
                          (const char *)warning.data);
    }
    buf_free(&warning);
}

static bool selects_the_same(const struct s3_replication_rule *a,
                             const struct s3_replication_rule *b)
{
    return a->existing == b->existing && strcmp(a->prefix, b->prefix) == 0 &&
           a->tags.count == b->tags.count &&
           s3_tags_include(&a->tags, &b->tags);
}

/* Returns true if the rules @now may cover versions that both stores have, and
 * that the rules @was have not kept equal. */
static bool needs_comparison(const struct s3_replication *was,
                             const struct s3_replication *now)
{
    bool same = was->since_ms == now->since_ms && was->count == now->count &&
                was->existing && was->options.both == now->options.both;

    for (size_t i = 0; i < now->count && same; i++) {
        same = selects_the_same(&was->rules[i], &now->rules[i]);
    }
    return now->existing && !same;
}

/* Returns true if the way back that this side has made has versions to send. */
static bool receives_versions(const struct linking *l)
{
    const struct request *r = l->request;
    const struct link_back back = {r->store, &l->remote, l->rules.bucket,
                                   r->bucket, l->site};

    return l->rules.options.both && l->back == 0 && !link_back_is_empty(&back);
}

/* This comes before the rules are stored, so that no crash separates them. */
static int order_checks(struct linking *l, struct err *err)
{
    struct request *r = l->request;
    int rc = 0;

    l->rules.since_ms = command_link_since(l->value->data);
    if (needs_comparison(&l->before, &l->rules)) {
        rc = link_check_require(r->store, r->bucket, l->rules.since_ms,
                                receives_versions(l), err);
    }
    if (rc != 0 || is_same_target(l)) {
        return rc;
    }
    return link_check_new_link(r->store, r->bucket, l->rules.since_ms,
                               l->back != 0, err);
}

bool s3_link_fits(struct request *r, struct buf *value)
{
    struct linking l = {.request = r, .value = value};
    const struct meta_config *c = &l.bucket.config[META_CONFIG_REPLICATION];
    struct err err = {{0}};
    bool good;
    int rc = meta_bucket_get(r->store->meta, r->bucket, &l.bucket, &err);

    if (rc == 0) {
        rc = s3_task_caller(r, &l.author, &err);
    }
    if (rc == 0) {
        l.site = replica_site(r->store->cluster_id, &l.bucket);
        s3_replication_read(c->value, c->len, &l.before);
        CHECK(s3_replication_read(value->data, value->len, &l.rules));
    }
    good = rc == 0 && keep_extensions(&l) && prepare_link(&l);
    if (good) {
        rc = order_checks(&l, &err);
    }
    good = request_ok(r, rc, &err) && good;
    if (good) {
        tell_denied_rights(&l);
    }
    author_free(&l.author);
    s3_replication_free(&l.before);
    s3_replication_free(&l.rules);
    meta_remote_free(&l.remote);
    meta_bucket_free(&l.bucket);
    return good && s3_task_sign(r, value, l.loops);
}

/* ---- unlinking ---- */

static int site_of(struct store *store, const struct s3_replication *rules,
                   uint64_t *site, struct err *err)
{
    struct meta_remote remote = {0};
    struct remote_bucket there = {.site = 0};
    int rc = meta_remote_get(store->meta, rules->remote, &remote, err);

    if (rc == 0) {
        rc = remote_try_bucket(store, &remote, rules->bucket, &there, err);
    }
    *site = there.site;
    meta_remote_free(&remote);
    return rc;
}

/* Two remotes can lead to the same store. */
static int is_still_both(struct store *store, const struct s3_replication *was,
                         const struct s3_replication *now, bool *is,
                         struct err *err)
{
    uint64_t old_site = 0, new_site = 0;
    int rc = 0;

    *is = now->options.both && strcmp(was->bucket, now->bucket) == 0;
    if (*is && strcmp(was->remote, now->remote) != 0) {
        rc = site_of(store, was, &old_site, err);
        rc = rc == 0 ? site_of(store, now, &new_site, err) : rc;
        *is = old_site == new_site;
    }
    return rc;
}

static void report_way_back(struct request *r, const struct s3_replication *was,
                            struct err *err)
{
    name_make_printable(err->text);
    reply_header(r, REPLICA_WAY_BACK_HEADER, "%s/%s: %.200s", was->remote,
                 was->bucket, err->text);
    log_errf(LOG_WARN, "the other half of a two-way link was not removed",
             "%s/%s: %s", was->remote, was->bucket, err->text);
}

/* The check that order_checks has required may have run by the earlier rules.
 */
static void require_check_again(struct request *r,
                                const struct s3_replication *was,
                                const struct s3_replication *now)
{
    struct err err = {{0}};

    if (was->count > 0 && link_check_require(r->store, r->bucket, now->since_ms,
                                             false, &err) != 0) {
        log_errf(LOG_WARN, "could not order the check of a changed link",
                 "%s: %s", r->bucket, err.text);
    }
    job_wake(jobs_find(r->store->jobs, "link_checks"));
}

void s3_link_changed(struct request *r, const struct meta_bucket *before,
                     const struct buf *value)
{
    const struct meta_config *c = &before->config[META_CONFIG_REPLICATION];
    struct s3_replication was, now;
    struct meta_remote remote = {0};
    const struct link_back back = {r->store, &remote, was.bucket, r->bucket,
                                   replica_site(r->store->cluster_id, before)};
    struct err err = {{0}};
    bool stays = true;
    int rc = 0;

    s3_replication_read(c->value, c->len, &was);
    s3_replication_read(value->data, value->len, &now);
    if (needs_comparison(&was, &now)) {
        require_check_again(r, &was, &now);
    }
    if (was.options.both) {
        rc = is_still_both(r->store, &was, &now, &stays, &err);
    }
    if (rc == 0 && !stays) {
        rc = meta_remote_get(r->store->meta, was.remote, &remote, &err);
        rc = rc == 0 ? link_back_remove(&back, &err) : rc;
    }
    if (rc != 0) {
        report_way_back(r, &was, &err);
    }
    meta_remote_free(&remote);
    s3_replication_free(&was);
    s3_replication_free(&now);
}

/* ---- in a site group ---- */

static bool is_of_group(const struct request *r)
{
    return r->target != NULL && r->target->links != NULL &&
           r->target->links->options.group;
}

bool s3_link_may_end(struct request *r)
{
    [[gnu::cleanup(buf_free)]] struct buf abandoned = {};
    struct err err = {};

    if (is_of_group(r)) {
        return reply_refuse(r, S3_InvalidRequest, GROUP_KEEPS_IT);
    }
    /* Removing a link also stops a leak, so nothing here may prevent it. */
    if (link_outlook_abandoned(r->store, r->bucket, &abandoned, &err) != 0) {
        buf_str(&abandoned,
                "it is unknown whether the link has sent its erasures");
    }
    if (abandoned.len > 0) {
        reply_header_text(r, LINK_ABANDONED_HEADER,
                          (const char *)abandoned.data);
    }
    return true;
}

static bool is_empty(struct request *r)
{
    bool empty;

    return meta_bucket_is_empty(r->store->meta, r->bucket, &empty, NULL) == 0 &&
           empty;
}

bool s3_link_may_delete(struct request *r)
{
    uint64_t owed = 0;
    struct err err = {{0}};
    int rc;

    if (!is_of_group(r) || !is_empty(r)) {
        return true;
    }
    rc = drain(r, false, &owed, &err);
    return request_ok(r, rc, &err) &&
           (owed == 0 ||
            reply_refuse(r, S3_BucketNotEmpty,
                         "recent deletions in the bucket have not been "
                         "replicated to the other sites yet; try again later"));
}

/* ---- telling ---- */

void s3_link_reply(struct request *r, const struct meta_object *o)
{
    const char *status =
        link_status(r->store, r->target != NULL ? r->target->links : NULL,
                    r->bucket, r->key, o);

    if (status[0] != '\0') {
        reply_header(r, STATUS, "%s", status);
    }
}
