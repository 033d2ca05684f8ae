/* Linked buckets below /-/: GET /-/links, and POST /-/links/check. */
#include "base/clock.h"
#include "base/err.h"
#include "base/json.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "store/documents/s3_replication.h"
#include "store/links/link_backlog.h"
#include "store/links/link_check.h"
#include "store/links/link_remote.h"
#include "store/store.h"
#include "store/tasks/task.h"

static void show_check(struct buf *b, const struct link_check *c)
{
    static const char *const stages[LINK_STAGES] = {
        [LINK_IDLE] = "idle",
        [LINK_COMPARING] = "comparing",
        [LINK_SENDING] = "sending",
        [LINK_WAITING] = "waiting",
        [LINK_CONFIRMING] = "confirming"};

    buf_str(b, "\"check\":{");
    put_json_u64(b, "number", c->number, false);
    put_json_member(b, "state", stages[c->stage], false);
    put_json_u64(b, "progress", c->counts[LINK_COMPARED], false);
    put_json_member(b, "trouble", c->trouble, false);
    put_json_member(
        b, "store",
        c->ended_ms != 0 ? remote_kind_name((enum remote_kind)c->kind) : "",
        false);
#define X(constant, name, words) \
    put_json_u64(b, name, c->found[LINK_##constant], false);
    LINK_COUNTS(X)
#undef X
    put_json_u64(b, "ended_ms", c->ended_ms, true);
    buf_str(b, "},");
}

static void show_link(void *request, const struct link_backlog *l)
{
    const struct s3_replication *rules = l->rules;
    struct request *r = request;
    struct buf *b = &r->reply_body;
    struct err forbidden = {{0}};

    if (task_check_link(r->store, l->bucket, &forbidden) != ERR_DENIED) {
        forbidden.text[0] = '\0';
    }
    buf_str(b, b->data[b->len - 1] == '[' ? "{" : ",{");
    put_json_member(b, "bucket", l->bucket, false);
    put_json_member(b, "remote", rules->remote, false);
    put_json_member(b, "target", rules->bucket, false);
    put_json_u64(b, "owed", l->owed, false);
    put_json_u64(b, "owed_bytes", l->bytes, false);
    put_json_u64(b, "oldest_ms", l->oldest_ms, false);
    put_json_u64(b, "failed", l->failed, false);
    put_json_member(b, "trouble", l->trouble, false);
    put_json_member(b, "forbidden", forbidden.text, false);
    put_json_bool(b, "both", rules->options.both, false);
    put_json_u64(b, "rate", rules->options.rate, false);
    put_json_bool(b, "paused",
                  !s3_link_is_open(&rules->options, clock_real_ms()), false);
    put_json_bool(b, "disabled", rules->disabled, false);
    show_check(b, l->check);
    put_json_member(b, "existing",
                    rules->walk == 0 ? ""
                    : l->walking     ? "walking"
                                     : "done",
                    true);
    buf_char(b, '}');
}

void admin_links(struct request *r)
{
    struct err err = {{0}};
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    reply_json(r);
    buf_str(&r->reply_body, "{\"links\":[");
    rc = link_backlog_each(r->store, NULL, show_link, r, &err);
    buf_str(&r->reply_body, "]}\n");
    if (rc != 0) {
        buf_clear(&r->reply_body);
        reply_err(r, rc, &err);
    }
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

void admin_link_check(struct request *r)
{
    struct wanted w = {.order = {.bucket = request_param(r, "bucket"),
                                 .force = admin_param_is_true(r, "force"),
                                 .and_back = true}};
    struct link_check check;
    struct err err = {{0}};
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    if (w.order.bucket == NULL) {
        reply_error(r, S3_InvalidArgument, "bucket: is required");
        return;
    }
    rc = link_backlog_each(r->store, w.order.bucket, note_link, &w, &err);
    if (rc == 0 && !w.linked) {
        reply_error(r, S3_NotFound, "bucket: there is no linked bucket %.64s",
                    w.order.bucket);
        return;
    }
    if (rc == 0 && w.disabled) {
        reply_error(r, S3_PreconditionFailed, "bucket: " LINK_CHECK_DISABLED);
        return;
    }
    rc = rc == 0 ? link_check_start(r->store, &w.order, &check, &err) : rc;
    if (rc != 0) {
        reply_err(r, rc, &err);
        return;
    }
    reply_json(r);
    buf_printf(&r->reply_body, "{\"number\":%llu}\n",
               (unsigned long long)check.number);
}
