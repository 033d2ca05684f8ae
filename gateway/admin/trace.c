#include "gateway/admin/trace.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json_write.h"
#include "base/metrics.h"
#include "base/text.h"
#include "base/wire.h"
#include "cluster/cluster.h"
#include "cluster/topics.h"
#include "gateway/access/audit_request.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/watches.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "policy/store_policy.h"
#include "store/identity/access.h"
#include "store/jobs/audit.h"

/* The queues of one watcher on all servers together, which is what one answer
 * can hold. */
#define ANSWER_BYTES_MAX ((size_t)16 << 20)
#define ASK_MS 2000
#define LEAST_MS_MAX 86400000
/* As in nginx, for a client that left before there was an answer. */
#define STATUS_CLIENT_GONE 499

/* ---- lines ---- */

/* Is the key one that the bucket's rules want to be sealed, and is not? */
static bool is_unsealed(const struct request *r)
{
    struct access_bucket *b = NULL;
    const struct access_bucket *known = r->target;
    bool unsealed;

    if (known == NULL) {
        int rc = access_bucket(r->store, r->bucket, &b, NULL);
        if (rc != 0) {
            return rc != ERR_NO_BUCKET;
        }
        known = b;
    }
    unsealed =
        store_policy_readable(known->demands, r->key, strlen(r->key)) != NULL;
    access_bucket_free(b);
    return unsealed;
}

/* A server that is not ready does not know the settings yet. */
static bool hides_key(const struct request *r)
{
    return !atomic_load(&r->store->ready) ||
           audit_hashes_keys(r->store->audit) || is_unsealed(r);
}

/* A presigned URL that was encoded once too often has its query in its key.
 * Returns the length of what precedes that. */
static size_t length_to_show(const char *key)
{
    size_t len = strcspn(key, "?&");

    if (strcasestr(key + len, "signature=") == NULL &&
        strcasestr(key + len, "x-amz-") == NULL) {
        len = strlen(key);
    }
    return len < META_KEY_MAX ? len : META_KEY_MAX;
}

static void put_key(struct json_writer *w, const struct request *r)
{
    const char *key = r->key != NULL ? r->key : "";
    size_t len = length_to_show(key);
    struct buf shown = {0};
    char hashed[72];

    if (r->key != NULL && hides_key(r)) {
        audit_hash_key(r->bucket, strlen(r->bucket), key, strlen(key), hashed);
        json_write_text(w, "key", hashed);
        return;
    }
    if (text_utf8(key, len)) {
        buf_append(&shown, key, len);
    } else {
        text_uri_encode(&shown, key, len, true);
    }
    buf_str(&shown, key[len] != '\0' ? "..." : "");
    json_write_text(w, "key", (const char *)shown.data);
    buf_free(&shown);
}

static const char *method_of(const struct request *r)
{
    static const char *const known[] = {"GET",  "PUT",    "HEAD",
                                        "POST", "DELETE", "OPTIONS"};

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (strcmp(r->method, known[i]) == 0) {
            return known[i];
        }
    }
    return "OTHER";
}

static const char *error_of(const struct request *r, bool whole)
{
    return r->status == 0      ? "ClientGone"
           : r->error != S3_OK ? s3_error_code(r->error)
           : whole             ? ""
                               : "BrokenOff";
}

static void put_line(struct buf *line, const struct request *r,
                     const struct watch_facts *f, bool whole)
{
    struct json_writer w = json_write_start(line);

    json_write_u64(&w, "time_ms", r->time_ms + f->duration_us / 1000);
    json_write_u64(&w, "server", audit_server(r->store));
    json_write_text(&w, "request", r->id);
    json_write_text(&w, "method", method_of(r));
    json_write_text(&w, "operation",
                    r->op != S3_OP_NONE ? s3_operation(r->op)->name : "");
    json_write_text(&w, "bucket", f->bucket);
    put_key(&w, r);
    json_write_text(&w, "user", f->user);
    json_write_text(&w, "address", r->peer);
    json_write_u64(&w, "status", (uint64_t)f->status);
    json_write_text(&w, "error", error_of(r, whole));
    json_write_u64(&w, "duration_us", f->duration_us);
    json_write_u64(&w, "received_bytes", r->bytes_in);
    json_write_u64(&w, "sent_bytes", r->bytes_out);
    json_write_finish(&w);
}

void trace_request(const struct request *r, bool whole)
{
    struct watches *w = r->gateway->watches;
    uint64_t now_us = clock_mono_us();
    const struct watch_facts facts = {
        .bucket = r->bucket,
        .user = audit_is_stranger(r) ? "" : r->user->name,
        .status = r->status != 0 ? r->status : STATUS_CLIENT_GONE,
        .duration_us = now_us - r->start_us,
        .is_public_route = s3_op_has(r->op, ROUTE_PUBLIC)};
    struct buf line = {0};

    if (watches_want(w, &facts, now_us / 1000) && r->method != NULL &&
        (r->op != S3_OP_AdminTrace || r->status != 200)) {
        put_line(&line, r, &facts, whole);
        watches_add(w, &facts, &line);
        buf_free(&line);
    }
}

/* ---- between servers (docs/WIRE.md) ---- */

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

static int read_text(struct request *r, const char *name, char *out,
                     struct err *err)
{
    const char *text = request_param_text(r, name);

    if (strlen(text) > WATCH_TEXT_MAX) {
        return err_set(err, ERR_BAD_INPUT, "%s: may have at most %d bytes",
                       name, WATCH_TEXT_MAX);
    }
    strcpy(out, text);
    return 0;
}

static int read_filter(struct request *r, struct watch_filter *f,
                       struct err *err)
{
    uint64_t least_ms;

    if (read_text(r, "bucket", f->bucket, err) != 0 ||
        read_text(r, "user", f->user, err) != 0 ||
        read_text(r, "status", f->status, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (f->status[0] != '\0' && !watch_status_is_valid(f->status)) {
        return err_set(err, ERR_BAD_INPUT,
                       "status: must be a list of HTTP statuses or their "
                       "classes, such as 403,5xx");
    }
    if (!request_param_u64(r, "least_ms", 0, 0, LEAST_MS_MAX, &least_ms)) {
        return ADMIN_REPLIED;
    }
    f->least_us = least_ms * 1000;
    f->public_routes = admin_param_is_true(r, "all");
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
    const char *id = request_param_text(r, "watcher");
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

void trace_open(struct gateway *g)
{
    g->watches = watches_new();
    topic_serve(g->store->cluster, &topic, g->watches);
    show_watches(count_watches, g->watches);
}

void trace_close(struct gateway *g)
{
    show_watches(NULL, NULL);
    watches_free(g->watches);
}
