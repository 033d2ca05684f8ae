/* GET /-/trace: the requests of all servers, as they end. A watcher asks any
 * server again and again. That server collects the watcher's queue
 * (gateway/http/watches.h) from every server, and keeps nothing itself.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json/json_write.h"
#include "base/monitor/metrics.h"
#include "base/text.h"
#include "base/wire.h"
#include "cluster/cluster.h"
#include "cluster/topics.h"
#include "gateway/access/audit_request.h"
#include "gateway/admin/admin.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "gateway/http/watches.h"

/* The queues of one watcher on all servers together, which is what one answer
 * can hold. */
#define ANSWER_BYTES_MAX ((size_t)16 << 20)
#define ASK_MS 2000

/* ---- between servers (cluster/topics.h) ---- */

static void put_question(struct buf *out, uint64_t watcher, size_t room,
                         const struct watch_filter *f)
{
    put_u64(out, watcher);
    put_u32(out, (uint32_t)room);
    put_text(out, f->bucket);
    put_text(out, f->user);
    put_text(out, f->status);
    put_u64(out, f->least_us);
    put_u8(out, f->public_routes);
}

static void get_filter_text(struct wire_reader *in, char *out)
{
    char *text = get_text(in, WATCH_TEXT_MAX);

    snprintf(out, WATCH_TEXT_MAX + 1, "%s", text != NULL ? text : "");
    free(text);
}

static int answer(void *arg, const uint8_t *question, size_t len,
                  struct buf *out, struct err *err)
{
    struct watch_filter f;
    struct watch_batch batch;
    struct wire_reader in;
    uint64_t watcher;
    size_t room;
    bool began;
    int rc;

    wire_init(&in, question, len);
    watcher = get_u64(&in);
    room = get_u32(&in);
    get_filter_text(&in, f.bucket);
    get_filter_text(&in, f.user);
    get_filter_text(&in, f.status);
    f.least_us = get_u64(&in);
    f.public_routes = get_u8(&in) != 0;
    if (!wire_ok(&in) ||
        (f.status[0] != '\0' && !watch_status_is_valid(f.status))) {
        return err_set(err, ERR_BAD_INPUT, "it cannot read the filter");
    }
    rc = watches_collect(arg, watcher, &f, room, clock_mono_ms(), &batch,
                         &began, err);
    if (rc == 0) {
        put_u64(out, batch.queue);
        put_u64(out, batch.matched);
        put_u8(out, began);
        put_blob(out, batch.lines.data, batch.lines.len);
        buf_free(&batch.lines);
    }
    return rc;
}

static const struct topic topic = {TOPIC_TRACE, ASK_MS, answer};

/* ---- the route ---- */

static int read_filter(struct request *r, struct watch_filter *f,
                       struct err *err)
{
    snprintf(f->bucket, sizeof f->bucket, "%s", admin_param_text(r, "bucket"));
    snprintf(f->user, sizeof f->user, "%s", admin_param_text(r, "user"));
    snprintf(f->status, sizeof f->status, "%s", admin_param_text(r, "status"));
    if (f->status[0] != '\0' && !watch_status_is_valid(f->status)) {
        return err_set(err, ERR_BAD_INPUT,
                       "status: must be a list of HTTP statuses or their "
                       "classes, such as 403,5xx");
    }
    f->least_us = admin_number(r, "least_ms") * 1000;
    f->public_routes = admin_boolean(r, "all");
    return 0;
}

/* Returns true if the watch has just begun on that server. */
static bool put_batch(struct json_writer *w, const struct buf *bytes)
{
    struct wire_reader in;
    const uint8_t *lines;
    uint64_t queue, matched;
    size_t len;
    bool began;

    wire_init(&in, bytes->data, bytes->len);
    queue = get_u64(&in);
    matched = get_u64(&in);
    began = get_u8(&in) != 0;
    lines = get_blob(&in, WATCH_BYTES_MAX, &len);
    if (!wire_ok(&in)) {
        json_write_text(w, "error", "its answer cannot be read");
        return false;
    }
    json_write_textf(w, "queue", "%016llx", (unsigned long long)queue);
    json_write_u64(w, "matched", matched);
    json_write_raw(w, "requests", "[%.*s]", (int)len, (const char *)lines);
    return began;
}

static size_t room_of(const struct store *store)
{
    size_t others = 0, silent;

    if (store->cluster != NULL) {
        cluster_count(store->cluster, &others, &silent);
    }
    return ANSWER_BYTES_MAX / (others + 1);
}

int admin_trace(struct request *r, struct err *err)
{
    const char *id = admin_param_text(r, "watcher");
    struct topic_answers all;
    struct watch_filter filter;
    struct buf question = {0};
    uint64_t watcher;
    bool began = false;
    int rc = text_unhex(id, strlen(id), &watcher, sizeof watcher)
                 ? read_filter(r, &filter, err)
                 : err_set(err, ERR_BAD_INPUT,
                           "watcher: must be 16 random hex digits");

    if (rc != 0) {
        return rc;
    }
    put_question(&question, watcher, room_of(r->store), &filter);
    topic_ask(r->store->cluster, &topic, r->gateway->watches, &question, &all);
    json_write_array(r->json, "servers");
    for (size_t i = 0; i < all.count; i++) {
        if (admin_begin_server(r->json, &all.items[i])) {
            began |= put_batch(r->json, &all.items[i].bytes);
        }
        json_write_end(r->json);
    }
    if (began) { /* the audit log leaves out the rounds that follow */
        audit_key(r, s3_operation(r->op)->name, filter.bucket, NULL, 0, false);
    }
    topic_answers_free(&all);
    buf_free(&question);
    return 0;
}

/* ---- start and stop ---- */

static double count_watches(void *arg)
{
    return watches_count(arg, clock_mono_ms());
}

static void show_watches(double (*fn)(void *arg), void *arg)
{
    metric_gauge_fn("godwit_trace_watchers", NULL,
                    "Traces that this server collects requests for.", fn, arg);
}

void admin_trace_open(struct gateway *g)
{
    g->watches = watches_new();
    topic_serve(g->store->cluster, &topic, g->watches);
    show_watches(count_watches, g->watches);
}

void admin_trace_close(struct gateway *g)
{
    show_watches(NULL, NULL);
    watches_free(g->watches);
}
