/* Linked buckets below /-/: GET /-/links, and POST /-/links/check. */
#include <stdio.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "store/documents/s3_replication.h"
#include "store/remotes/guard/remote_identity.h"
#include "store/remotes/links/link_backlog.h"
#include "store/remotes/links/link_check.h"
#include "store/remotes/links/link_receipt.h"
#include "store/remotes/links/link_remote.h"
#include "store/remotes/links/link_sharing.h"
#include "store/store.h"
#include "store/tasks/task.h"

static void show_check(struct json_writer *w, const struct link_check *c)
{
    static const char *const stages[LINK_STAGES] = {
        [LINK_IDLE] = "idle",
        [LINK_COMPARING] = "comparing",
        [LINK_SENDING] = "sending",
        [LINK_WAITING] = "waiting",
        [LINK_CONFIRMING] = "confirming"};

    json_write_object(w, "check");
    json_write_u64(w, "number", c->number);
    json_write_text(w, "state", stages[c->stage]);
    json_write_u64(w, "progress", c->counts[LINK_COMPARED]);
    json_write_text(w, "trouble", c->trouble);
    json_write_text(
        w, "store",
        c->ended_ms != 0 ? remote_kind_name((enum remote_kind)c->kind) : "");
#define X(constant, name, words) \
    json_write_u64(w, name, c->found[LINK_##constant]);
    LINK_COUNTS(X)
#undef X
    json_write_u64(w, "ended_ms", c->ended_ms);
    json_write_end(w);
}

static void show_link(void *request, const struct link_backlog *l)
{
    const struct s3_replication *rules = l->rules;
    struct request *r = request;
    struct json_writer *w = r->json;
    struct err forbidden = {{0}};

    if (task_check_link(r->store, l->bucket, NULL, &forbidden) != ERR_DENIED) {
        forbidden.text[0] = '\0';
    }
    json_write_object(w, NULL);
    json_write_text(w, "bucket", l->bucket);
    json_write_text(w, "remote", rules->remote);
    json_write_text(w, "target", rules->bucket);
    json_write_u64(w, "owed", l->owed);
    json_write_u64(w, "owed_bytes", l->bytes);
    json_write_u64(w, "oldest_ms", l->oldest_ms);
    json_write_u64(w, "failed", l->failed);
    json_write_text(w, "trouble", l->trouble);
    json_write_text(w, "forbidden", forbidden.text);
    json_write_bool(w, "both", rules->options.both);
    json_write_bool(w, "expiry", (rules->flags & LINK_DELETES_EXPIRED) != 0);
    json_write_u64(w, "rate", rules->options.rate);
    json_write_bool(w, "paused",
                    !s3_link_is_open(&rules->options, clock_real_ms()));
    json_write_bool(w, "disabled", rules->disabled);
    show_check(w, l->check);
    if (link_backlog_is_catching_up(r->store, l)) {
        json_write_text(w, "existing", "walking");
    } else {
        json_write_text(w, "existing", rules->walk != 0 ? "done" : "");
    }
    json_write_end(w);
}

/* Warns if a new link of @bucket would share its destination. */
static int warn_of_sharing(struct request *r, const char *bucket,
                           struct err *err)
{
    struct s3_replication_rule rule = {
        .prefix = (char *)admin_param_text(r, "prefix")};
    struct s3_replication next = {.rules = &rule, .count = 1};
    char other[META_BUCKET_MAX + 1];

    snprintf(next.remote, sizeof next.remote, "%s",
             admin_param_text(r, "remote"));
    snprintf(next.bucket, sizeof next.bucket, "%s",
             admin_param_text(r, "target"));
    int rc = link_sharing_find(r->store, bucket, &next,
                               &(struct s3_replication){}, other, err);

    if (rc == 0 && other[0] != '\0') {
        notices_add(r,
                    "%s/%s is already the replica of %s; " LINK_SHARING_EFFECT,
                    next.remote, next.bucket, other);
    }
    return admin_show_error(r, rc, err);
}

/* With ?review=BUCKET, only the link of that bucket. */
int admin_links(struct request *r, struct err *err)
{
    const char *review = admin_param(r, "review");
    struct meta_bucket b = {.owner = NULL};
    int rc =
        review != NULL ? meta_bucket_get(r->store->meta, review, &b, err) : 0;

    if (rc != 0) {
        return rc;
    }
    meta_bucket_free(&b);
    if (admin_boolean(r, "removal")) {
        struct buf abandoned = {};

        rc = link_outlook_abandoned(r->store, review, &abandoned, err);
        notices_take_lines(r, &abandoned);
    }
    if (rc == 0 && admin_has(r, "target")) {
        rc = warn_of_sharing(r, review, err);
    }
    if (rc != 0) {
        return rc;
    }
    json_write_array(r->json, "links");
    return link_backlog_each(r->store, review, show_link, r, err);
}

struct wanted {
    struct link_check_order order;
    bool linked, disabled;
};

static void note_link(void *wanted, const struct link_backlog *l)
{
    struct wanted *w = wanted;

    w->order.since_ms = l->rules->since_ms;
    w->linked = true;
    w->disabled = l->rules->disabled;
}

static void accept_destination(void *store, const struct link_backlog *l)
{
    remote_accept_destination(store, l->rules->remote, l->rules->bucket);
}

int admin_link_check(struct request *r, struct err *err)
{
    struct wanted w = {.order = {.bucket = admin_param(r, "bucket"),
                                 .force = admin_boolean(r, "force"),
                                 .and_back = true}};
    struct link_check check;
    int rc;

    rc = link_backlog_each(r->store, w.order.bucket, note_link, &w, err);
    if (rc == 0 && !w.linked) {
        return admin_refuse(r, S3_NotFound,
                            "bucket: there is no linked bucket %.64s",
                            w.order.bucket);
    }
    if (rc == 0 && w.disabled) {
        return admin_refuse(r, S3_PreconditionFailed,
                            "bucket: " LINK_CHECK_DISABLED);
    }
    if (rc == 0 && !store_may_send(r->store, err)) {
        return admin_refuse(r, S3_PreconditionFailed, "%s", err->text);
    }
    if (rc == 0 && w.order.force) {
        rc = link_backlog_each(r->store, w.order.bucket, accept_destination,
                               r->store, err);
    }
    rc = rc == 0 ? link_check_start(r->store, &w.order, &check, err) : rc;
    if (rc == 0) {
        json_write_u64(r->json, "number", check.number);
    }
    return rc;
}
