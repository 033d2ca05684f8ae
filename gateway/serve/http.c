/* Requests as libmicrohttpd gives them, from the first header to the last byte
 * of the answer.
 *
 * The loop is ours and never blocks. MHD is lenient where S3 must be strict,
 * so what it lets pass is refused here: see http_judge.c. A response can be
 * queued at the first call or after the whole body, not in between: a request
 * that fails in mid-body is drained when little is left of it (DRAIN_MAX), and
 * answered then; else we write the answer past MHD, and the connection ends.
 */
#include <ctype.h>
#include <microhttpd.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/rng.h"
#include "base/text.h"
#include "client/peer_release.h"
#include "cluster/spread.h"
#include "gateway/access/audit_request.h"
#include "gateway/access/edge_auth.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_auth.h"
#include "gateway/edge/backlog_pace.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/pace.h"
#include "gateway/http/request.h"
#include "gateway/http/strikes.h"
#include "gateway/http/watches.h"
#include "gateway/s3/access_line.h"
#include "gateway/s3/buckets/s3_cors.h"
#include "gateway/s3/upload/s3_upload.h"
#include "gateway/serve/http_internal.h"
#include "gateway/serve/http_message.h"
#include "gateway/serve/trace_line.h"
#include "meta/format.h"
#include "meta/meta_current.h"
#include "store/documents/replica_name.h"
#include "store/identity/access.h"
#include "store/logs/traffic.h"
#include "store/witness/standing.h"

/* A client gives up after a minute, and must not see an effect long after. */
#define AGAIN_WITHIN_US ((uint64_t)50000000)
#define DRAIN_MAX ((uint64_t)64 << 10) /* of a body that was refused */

/* ---- metrics ---- */

static struct metric *requests_ok[S3_OPS_COUNT];
static struct metric *requests_client[S3_OPS_COUNT];
static struct metric *requests_server[S3_OPS_COUNT];
static struct metric_histogram *seconds[S3_OPS_COUNT];
static struct metric *bytes_in, *bytes_out;
static atomic_ullong s3_bytes_in, s3_bytes_out; /* of them */

void http_register_metrics(void)
{
    for (int op = 0; op < S3_OPS_COUNT; op++) {
        const char *name = s3_operation((enum s3_op)op)->name;
        const char *help = "Requests answered, by operation and outcome.";
        requests_ok[op] =
            metric_counter("godwit_requests_total",
                           mem_printf("op=\"%s\",outcome=\"ok\"", name), help);
        requests_client[op] = metric_counter(
            "godwit_requests_total",
            mem_printf("op=\"%s\",outcome=\"client_error\"", name), help);
        requests_server[op] = metric_counter(
            "godwit_requests_total",
            mem_printf("op=\"%s\",outcome=\"server_error\"", name), help);
        seconds[op] = metric_histogram("godwit_request_seconds",
                                       mem_printf("op=\"%s\"", name),
                                       "Time from a request's first header to "
                                       "the last byte of its response.");
    }
    bytes_in = metric_counter("godwit_received_bytes_total", NULL,
                              "Bytes of bodies received.");
    bytes_out = metric_counter("godwit_sent_bytes_total", NULL,
                               "Bytes of bodies sent.");
    http_devices_register_metrics();
}

static bool is_of_s3(int op)
{
    return op <= S3_OP_Website;
}

void http_traffic(struct traffic *out)
{
    *out =
        (struct traffic){{[TRAFFIC_RECEIVED_BYTES] = atomic_load(&s3_bytes_in),
                          [TRAFFIC_SENT_BYTES] = atomic_load(&s3_bytes_out)}};
    for (int op = S3_OP_NONE + 1; is_of_s3(op); op++) {
        out->count[TRAFFIC_OK] += metric_value(requests_ok[op]);
        out->count[TRAFFIC_CLIENT_ERRORS] += metric_value(requests_client[op]);
        out->count[TRAFFIC_SERVER_ERRORS] += metric_value(requests_server[op]);
        metric_histogram_add(seconds[op], &out->count[TRAFFIC_TIMES]);
    }
}

/* ---- requests ---- */

/* Unique, and no secret: a random start and a count for each loop. */
static uint64_t next_id(struct http_loop *l)
{
    if (l->next_id == 0) {
        l->next_id = rng_u64() | 1;
    }
    return l->next_id += 0x9e3779b97f4a7c16u; /* even: never 0 */
}

static struct request *request_new(struct http_loop *l, const char *uri)
{
    struct request *r = http_message_new(uri, next_id(l));

    r->gateway = l->http->gateway;
    r->store = r->gateway->store;
    r->http = l;
    r->date_ms = store_date_ms(r->store);
    r->rate_mark_us = r->start_us;
    r->holds = 1;
    list_push(&l->requests, &r->node);
    return r;
}

static void request_free(struct request *r)
{
    list_remove(&r->node);
    http_message_free(r);
}

void request_hold(struct request *r)
{
    CHECK_ON_LOOP(r->http->loop);
    r->holds++;
}

void request_release(struct request *r)
{
    CHECK_ON_LOOP(r->http->loop);
    CHECK(r->holds > 0);
    if (--r->holds == 0) {
        request_free(r);
    }
}

/* ---- answering ---- */

bool http_serves_admin(const struct request *r)
{
    return r->store->options->admin_listen == NULL || r->http->is_admin;
}

/* Returns true if each character of the lower-case @word is somewhere in @text,
 * in either case. */
static bool has_letters(const char *text, const char *word)
{
    for (; *word != '\0'; word++) {
        if (strchr(text, *word) == NULL &&
            strchr(text, toupper((unsigned char)*word)) == NULL) {
            return false;
        }
    }
    return true;
}

/* Returns true if a browser may run scripts in content of this @type. It
 * guesses the type if that is unknown or malformed. */
static bool may_run_scripts(const char *type)
{
    static const char *const signs[] = {"html",       "xml",     "xsl",
                                        "multipart/", "unknown", "*"};

    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++) {
        /* Every GET asks, and strcasestr is slow even to find nothing. */
        if (has_letters(type, signs[i]) && strcasestr(type, signs[i]) != NULL) {
            return true;
        }
    }
    return strchr(type, '/') == NULL;
}

/* Where the console is served, a stored page must not act as whoever is signed
 * in. No header of the request counts, because a cache may show as a page what
 * was fetched as a picture. */
static bool needs_sandbox(const struct request *r, const char *type)
{
    return r->op == S3_OP_GetObject && http_serves_admin(r) &&
           may_run_scripts(type);
}

/* libmicrohttpd 1.0 sends no "100 Continue" if the body is empty. boto3 would
 * then take this answer's status for that of the connection's next upload. */
static bool expects_nothing(const struct request *r)
{
    return r->content_length == 0 && request_header(r, "expect") != NULL &&
           request_header(r, "transfer-encoding") == NULL;
}

typedef void (*add_header)(void *arg, const char *name, const char *value);

/* Tells another Godwit who has answered. */
static void add_identity(struct request *r, add_header add, void *arg)
{
    unsigned long long id = replica_store(r->store->cluster_id);
    char text[REPLICA_NAME_MAX];

    snprintf(text, sizeof text, "%llu", id);
    add(arg, REPLICA_STORE_HEADER, text);
    add(arg, PEER_RELEASE_HEADER, format_program());
    if (server_is_minio(r->store->options)) {
        add(arg, PEER_RELEASE_AS_MINIO_HEADER, "1");
    }
    if (standing_is_drill()) {
        add(arg, REPLICA_DRILL_HEADER, "1");
    }
    if (r->target != NULL && r->key != NULL && r->status != 403) {
        snprintf(text, sizeof text, "%llu",
                 (unsigned long long)r->target->site);
        add(arg, REPLICA_SITE_HEADER, text);
    }
}

static bool is_routine_for_device(const struct request *r)
{
    return r->status < 300 &&
           (r->op == S3_OP_EdgeBatch || r->op == S3_OP_EdgeListen ||
            r->op == S3_OP_EdgeKept || r->op == S3_OP_EdgeFollowed ||
            r->op == S3_OP_EdgeLive);
}

static void add_headers(struct request *r, add_header add, void *arg)
{
    const char *agent = request_header(r, "user-agent");
    const char *p = (const char *)r->reply_headers.data;
    size_t left = r->reply_headers.len;

    while (left > 0) {
        const char *name = p;
        const char *value = name + strlen(name) + 1;
        size_t used = (size_t)(value - p) + strlen(value) + 1;
        add(arg, name, value);
        if (strcasecmp(name, "content-type") == 0 && needs_sandbox(r, value)) {
            add(arg, "Content-Security-Policy",
                "sandbox allow-downloads allow-forms allow-modals "
                "allow-popups allow-scripts");
        }
        p += used;
        left -= used;
    }
    /* nginx would read ahead by up to 1 GiB, and then pause for so long that
     * the download counts as stalled. */
    if (r->status / 100 == 2 && strcmp(r->method, "GET") == 0 &&
        request_header(r, "x-forwarded-for") != nullptr) {
        add(arg, "X-Accel-Buffering", "no");
    }
    /* A device may pay for each byte, and has no use for these. */
    if (!is_routine_for_device(r)) {
        add(arg, "x-amz-request-id", r->id);
        add(arg, "Server", "Godwit");
    }
    if (agent != NULL && text_starts(agent, PEER_RELEASE_AGENT)) {
        add_identity(r, add, arg);
    }
    if (r->at == REQUEST_ENDING || atomic_load(&r->store->leaving) ||
        expects_nothing(r)) {
        add(arg, "Connection", "close");
    }
}

static void to_response(void *response, const char *name, const char *value)
{
    MHD_add_response_header(response, name, value);
}

static void to_text(void *text, const char *name, const char *value)
{
    buf_printf(text, "%s: %s\r\n", name, value);
}

/* The reply goes out. */
static void note_answer(struct request *r)
{
    CHECK(r->status != 0);
    audit_reply(r);
    r->answer_us = clock_mono_us();
}

/* Give the reply to libmicrohttpd. */
static enum MHD_Result send_reply(struct request *r)
{
    struct MHD_Response *response;
    enum MHD_Result rc;

    note_answer(r);
    response = http_message_response(r);
    /* Only a body that is all in memory has been counted by now. */
    r->conn->promised =
        r->status != 204 && !http_message_is_bodyless(r) ? r->bytes_out : 0;
    r->conn->head_is_next = true;
    request_move(r, REQUEST_SENDING);
    add_headers(r, to_response, response);
    rc = MHD_queue_response(r->connection, (unsigned)r->status, response);
    MHD_destroy_response(response);
    return rc;
}

/* Returns how much longer the answer to a guess at a key is held back. */
static uint64_t penalty_of(struct request *r)
{
    uint64_t now_ms;

    if (r->error != S3_SignatureDoesNotMatch &&
        r->error != S3_InvalidAccessKeyId) {
        return 0;
    }
    now_ms = clock_mono_ms();
    if (r->penalty_ends_ms == 0) {
        r->penalty_ends_ms =
            now_ms + strikes_add(&r->http->http->strikes, r->peer, now_ms);
    }
    return r->penalty_ends_ms > now_ms ? r->penalty_ends_ms - now_ms : 0;
}

static void put_early(struct request *r, struct buf *text)
{
    char date[TEXT_TIME_MAX];

    buf_printf(text, "HTTP/1.1 %d %s\r\n", r->status,
               MHD_get_reason_phrase_for((unsigned)r->status));
    to_text(text, "Date", text_http_date(clock_real_ms(), date));
    add_headers(r, to_text, text);
    buf_printf(text, "Content-Length: %zu\r\n\r\n", r->reply_body.len);
    if (!http_message_is_bodyless(r)) {
        buf_append(text, r->reply_body.data, r->reply_body.len);
        r->bytes_out += r->reply_body.len;
    }
}

/* Answer although the body has not come: MHD takes no response between the
 * first call and the end of the body. Gives what has MHD close the connection.
 * A proxy would take a connection that ends unanswered for a failed server. So
 * a guess at a secret serves its penalty while its body is discarded, and an
 * upload with a removed key is answered at once. */
static enum MHD_Result send_early(struct request *r)
{
    struct buf text = {0};

    CHECK(r->response == NULL);
    if (penalty_of(r) > 0 && r->error == S3_SignatureDoesNotMatch) {
        CHECK(r->at == REQUEST_DISCARDING); /* take_body asks again */
        return MHD_YES;
    }
    note_answer(r);
    request_move(r, REQUEST_ENDING);
    put_early(r, &text);
    http_say_last(r->conn, text.data, text.len);
    buf_free(&text);
    return MHD_NO;
}

/* Is so little to come of a refused body that it is read, and the connection
 * kept? */
static bool is_drained(const struct request *r)
{
    return r->has_length &&
           r->content_length - r->bytes_in - r->drained <= DRAIN_MAX;
}

static void on_penalty_served(struct loop_timer *t)
{
    struct request *r = LIST_OF(t, struct request, penalty);

    CHECK_OBJ(r, REQUEST_MAGIC);
    request_move(r, REQUEST_ANSWERED);
}

/* Returns true if the reply is an object that does not go out as a stream. */
static bool is_small_download(const struct request *r)
{
    return (r->op == S3_OP_GetObject || r->op == S3_OP_Website) &&
           r->error == S3_OK && r->response == NULL &&
           !http_message_is_bodyless(r);
}

/* There is a reply, and nothing more to come: it may go out, or who guesses at
 * keys waits for it. So does a request whose log is behind. */
static void answer(struct request *r)
{
    uint64_t ms = penalty_of(r);

    if (is_small_download(r) &&
        !pace_bytes(r, RATE_DOWNLOAD, r->reply_body.len)) {
        return;
    }
    if (ms == 0) {
        ms = audit_reply_delay_ms(r);
    }
    if (ms == 0) {
        request_move(r, REQUEST_ANSWERED);
        return;
    }
    request_move(r, REQUEST_HELD_BACK);
    loop_timer_init(&r->penalty, on_penalty_served);
    loop_timer_set(r->http->loop, &r->penalty, ms);
}

static void on_done(struct loop_call *call)
{
    struct request *r = LIST_OF(call, struct request, call);

    CHECK_OBJ(r, REQUEST_MAGIC);
    if (r->at == REQUEST_AWAY) {
        answer(r);
        return;
    }
    request_move(r, REQUEST_DISCARDING);
    if (!is_drained(r)) {
        send_early(r);
    }
}

static void post_on_done(void *arg)
{
    struct request *r = arg;

    r->call.fn = on_done;
    loop_post(r->http->loop, &r->call);
}

/* However many changes a request has made, it waits once, and on no thread. */
static void post_done(struct request *r)
{
    if (r->spreading == SPREADING_NOW && r->store->cluster != NULL) {
        spread_changes(r->store->cluster, post_on_done, r);
    } else {
        post_on_done(r);
    }
}

static void cors_in_worker(struct work *w)
{
    struct request *r = LIST_OF(w, struct request, work);

    CHECK_OBJ(r, REQUEST_MAGIC);
    s3_cors_answer(r);
    post_done(r);
}

/* Answers to pages of other origins say more, as the bucket's rules tell. In a
 * cluster to ask for them is work for a worker; true: one has the request. An
 * answer that the loop itself made there follows this server's copy. */
static bool cors_takes(struct request *r, bool on_the_spot)
{
    if (r->store->cluster == NULL || on_the_spot) {
        s3_cors_answer(r);
        return false;
    }
    if (r->op == S3_OP_Preflight || request_header(r, "origin") == NULL) {
        return false;
    }
    r->work.fn = cors_in_worker;
    return workers_run(r->store->workers, &r->work);
}

void request_done(struct request *r)
{
    bool on_the_spot = loop_is_owner(r->http->loop) && !request_is_still(r);

    CHECK(r->status != 0);
    if (meta_take_access_change() && r->spreading == SPREADING_IF_CHANGED) {
        r->spreading = SPREADING_NOW;
    }
    if (cors_takes(r, on_the_spot)) {
        return;
    }
    if (!on_the_spot) {
        post_done(r);
    } else if (r->at == REQUEST_HANDLING) {
        answer(r);
    } else {
        request_move(r, REQUEST_DISCARDING);
    }
}

static void handle_again(struct request *r)
{
    if (clock_mono_us() - r->start_us < AGAIN_WITHIN_US) {
        s3_operation(r->op)->handler(r);
    } else {
        reply_error(r, S3_SlowDown,
                    "the request has waited too long for its turn; try again");
    }
    request_done(r);
}

static void handle_in_worker(struct request *r)
{
    enum s3_body body = s3_operation(r->op)->body;
    struct err err = {{0}};
    int rc;

    if (r->recheck) {
        rc = meta_barrier(r->store->meta, &err);
        if (rc != 0) {
            reply_err(r, rc, &err);
        }
        if (rc != 0 || !s3_authorize(r)) {
            request_done(r);
            return;
        }
    }
    if (body == S3_BODY_XML && !s3_check_document(r)) {
        request_done(r);
        return;
    }
    s3_operation(r->op)->handler(r);
    if (body == S3_BODY_FAST) { /* It is done, and gone. */
        return;
    }
    if (r->status != 0) {
        request_done(r);
    } else if (r->again_on != NULL) {
        request_in_workers(r, r->again_on, handle_again);
    }
}

void http_handle_in_worker(struct request *r)
{
    meta_doubt_access(r->doubt != NULL ? r->store->meta : NULL, r->revision);
    handle_in_worker(r);
    meta_doubt_access(NULL, 0);
}

static void handle_after_barrier(struct loop_call *call)
{
    struct request *r = LIST_OF(call, struct request, call);

    CHECK_OBJ(r, REQUEST_MAGIC);
    if (r->status != 0 || !http_judge_after_barrier(r)) {
        request_done(r);
        return;
    }
    if (r->recheck) { /* its bucket has just gone */
        request_in_worker(r, http_handle_in_worker);
        return;
    }
    meta_skip_barriers(true);
    s3_operation(r->op)->handler(r);
    meta_skip_barriers(false);
}

/* Runs on a thread of the catalogue. */
static void on_barrier(void *arg, const char *failure)
{
    struct request *r = arg;

    if (failure != NULL) {
        struct err err;
        reply_err(r, err_set(&err, ERR_UNAVAILABLE, "%s", failure), &err);
    }
    r->call.fn = handle_after_barrier;
    loop_post(r->http->loop, &r->call);
}

/* In a cluster, a read of the catalogue first waits for the leader. Reads of
 * objects are so frequent that no worker is spent on that wait: afterwards they
 * run on the loop, as on a single server. With several partitions they stay on
 * a worker, which asks only the partitions that the request turns out to need.
 */
static bool runs_after_barrier(const struct request *r)
{
    return (r->op == S3_OP_GetObject || r->op == S3_OP_HeadObject) &&
           !r->recheck && meta_partitions(r->store->meta) == 1;
}

static void start_fast(struct request *r)
{
    if (r->store->cluster == NULL || s3_op_has(r->op, ROUTE_FAST)) {
        s3_operation(r->op)->handler(r);
    } else if (runs_after_barrier(r) && r->has_caught_up) {
        on_barrier(r, NULL);
    } else if (runs_after_barrier(r)) {
        meta_barrier_then(r->store->meta, on_barrier, r);
    } else {
        request_in_worker(r, http_handle_in_worker);
    }
}

/* All has come: run the operation, on the spot or on a worker. */
static void start_operation(struct request *r)
{
    request_move(r, REQUEST_HANDLING);
    if (s3_operation(r->op)->body == S3_BODY_OBJECT) {
        s3_upload_end(r);
    } else if (s3_op_has(r->op, ROUTE_DEVICE)) {
        http_start_for_device(r);
    } else if (!http_judge_again(r)) {
        request_done(r);
    } else if (s3_operation(r->op)->body == S3_BODY_FAST) {
        start_fast(r);
    } else {
        request_in_worker(r, http_handle_in_worker);
    }
    if (r->at == REQUEST_HANDLING) {
        request_move(r, REQUEST_AWAY);
    }
}

/* Bytes of an object or part. When nothing will come of them, the client is
 * told at once; a worker may have to let go of them first. */
static void take_object(struct request *r, const char *data, size_t *len)
{
    s3_upload_data(r, data, len);
    if (r->at == REQUEST_RECEIVING && s3_upload_has_failed(r)) {
        s3_upload_end(r);
        if (r->at == REQUEST_RECEIVING) {
            request_move(r, REQUEST_STALLED);
        }
    }
}

/* A chunked body does not announce its length, so the limit holds here. Devices
 * have limits of their own, and what other sites send with root's key has none.
 */
static void take_document(struct request *r, const char *data, size_t len)
{
    if (s3_op_has(r->op, ROUTE_DEVICE | ROUTE_ROOT_KEY) ||
        r->document.len + len <= REQUEST_DOCUMENT_MAX) {
        buf_append(&r->document, data, len);
        return;
    }
    reply_error(r, S3_MaxMessageLengthExceeded, "%s The limit is %d bytes.",
                s3_error_message(S3_MaxMessageLengthExceeded),
                REQUEST_DOCUMENT_MAX);
    request_move(r, REQUEST_DISCARDING);
}

static enum MHD_Result take_body(struct request *r, const char *data,
                                 size_t *len)
{
    size_t given = *len;

    if (r->at == REQUEST_STALLED) {
        return MHD_YES; /* MHD gives the next chunk nevertheless; later */
    }
    if (r->at == REQUEST_DISCARDING) {
        r->drained += given;
        *len = 0;
        return r->penalty_ends_ms != 0 ? send_early(r) : MHD_YES;
    }
    switch (s3_operation(r->op)->body) {
        case S3_BODY_OBJECT:
            if (pace_bytes(r, RATE_UPLOAD, r->bytes_in + given)) {
                take_object(r, data, len);
            }
            break;
        case S3_BODY_XML:
            take_document(r, data, given);
            *len = 0;
            break;
        default: /* only the admin API looks at a body that it does not take */
            if (s3_operation(r->op)->admin != nullptr) {
                take_document(r, data, given);
            }
            *len = 0;
    }
    r->bytes_in += given - *len;
    r->rate_bytes += given - *len;
    return r->at == REQUEST_DISCARDING && !is_drained(r) ? send_early(r)
                                                         : MHD_YES;
}

/* A request that has waited for the catalogue comes here a second time. */
static enum MHD_Result first_call(struct request *r)
{
    bool has_waited = r->has_caught_up || r->doubt != NULL;
    bool admitted = has_waited || http_read_headers(r);
    const char *expect;

    if (admitted && !has_waited && http_await_rights(r)) {
        return MHD_YES;
    }
    admitted = admitted && http_judge_headers(r) && http_admit_batch(r);
    http_health_note_start(r);
    if (admitted) {
        request_move(r, REQUEST_RECEIVING);
        return MHD_YES;
    }
    request_move(r, REQUEST_DISCARDING);
    if (atomic_load(&r->store->ready)) {
        s3_cors_answer(r);
    }
    expect = request_header(r, "expect");
    if (r->content_length == 0 && r->error != S3_BadRequest &&
        request_header(r, "transfer-encoding") == NULL) {
        return MHD_YES; /* answered at the second call, connection kept */
    }
    if (expect == NULL && is_drained(r)) {
        return MHD_YES; /* drain, then answer */
    }
    return send_early(r);
}

enum MHD_Result http_on_request(void *cls, struct MHD_Connection *connection,
                                const char *url, const char *method,
                                const char *version, const char *data,
                                size_t *len, void **con_cls)
{
    struct request *r = *con_cls;

    (void)cls;
    (void)url;
    (void)version;
    CHECK_OBJ(r, REQUEST_MAGIC);
    if (r->at == REQUEST_LINE) {
        r->connection = connection;
        r->method = method;
        return first_call(r);
    }
    if (r->at == REQUEST_ENDING) {
        return MHD_NO;
    }
    if (*len > 0) {
        return take_body(r, data, len);
    }
    if (r->at == REQUEST_RECEIVING) {
        start_operation(r);
    } else if (r->at == REQUEST_DISCARDING) {
        answer(r);
    }
    return r->at == REQUEST_ANSWERED ? send_reply(r) : MHD_YES;
}

/* libmicrohttpd has forgotten @r. */
static void end_request(struct request *r)
{
    r->conn->request = NULL;
    r->conn = NULL;
    r->connection = NULL;
    request_move(r, REQUEST_GONE);
    request_release(r);
}

void http_forget_request(struct http_connection *conn)
{
    struct request *r = conn->request;

    if (r != NULL) {
        CHECK_OBJ(r, REQUEST_MAGIC);
        end_request(r);
    }
}

/* libmicrohttpd parses the query after http_on_uri, and takes 64 bytes of the
 * connection's memory for each parameter. Nobody asks it for them (http_judge.c
 * reads the request's own copy): it finds none. */
static void drop_query(const char *uri)
{
    char *mark = strchr(uri, '?');

    if (mark != NULL && mark[1] != '\0') {
        mark[1] = '\0';
    }
}

void *http_on_uri(void *cls, const char *uri, struct MHD_Connection *c)
{
    struct http_loop *l = cls;
    struct http_connection *conn =
        MHD_get_connection_info(c, MHD_CONNECTION_INFO_SOCKET_CONTEXT)
            ->socket_context;
    struct request *r = request_new(l, uri);

    http_forget_request(conn);
    conn->request = r;
    conn->loop->unasked -= !conn->asked;
    conn->asked = true;
    r->conn = conn;
    r->is_private = conn->is_private;
    r->is_https = gateway_is_https(r->gateway);
    r->tls_version = r->is_https ? http_tls_version(conn) : NULL;
    memcpy(r->peer, conn->address, sizeof r->peer);
    drop_query(uri);
    return r;
}

static void log_request(const struct request *r)
{
    enum log_level level = r->status >= 500 && r->status != 501 &&
                                   !r->pace.refused && r->op != S3_OP_Ready &&
                                   r->op != S3_OP_Health
                               ? LOG_WARN
                               : LOG_DEBUG;
    char status[16];

    if (!log_enabled(level)) {
        return;
    }
    snprintf(status, sizeof status, "%d", r->status);
    log_line(level, "request", "req", r->id, "op", s3_operation(r->op)->name,
             "method", r->method != NULL ? r->method : "-", "path", r->path,
             "status", status, "us", DECIMAL(clock_mono_us() - r->start_us),
             "code", r->error != S3_OK ? s3_error_code(r->error) : "-", "err",
             r->err.text[0] != '\0' ? r->err.text : "-", NULL);
}

void http_on_completed(void *cls, struct MHD_Connection *c, void **con_cls,
                       enum MHD_RequestTerminationCode code)
{
    struct request *r = *con_cls;

    (void)cls;
    (void)c;
    if (r == NULL) {
        return;
    }
    CHECK_OBJ(r, REQUEST_MAGIC);
    *con_cls = NULL;
    r->conn->promised = 0;
    r->conn->since_us = clock_mono_us();
    r->conn->unread = request_is_read(r);
    if (r->status != 0) {
        struct metric **row = r->status >= 500 && !r->pace.refused
                                  ? requests_server
                              : r->status >= 400 ? requests_client
                                                 : requests_ok;
        metric_add(row[r->op], 1);
        metric_observe_us(seconds[r->op], clock_mono_us() - r->start_us);
        metric_add(bytes_in, r->bytes_in);
        metric_add(bytes_out, r->bytes_out);
        if (is_of_s3((int)r->op)) {
            atomic_fetch_add(&s3_bytes_in, r->bytes_in);
            atomic_fetch_add(&s3_bytes_out, r->bytes_out);
        }
        if (is_of_s3((int)r->op) && r->status < 400 && !r->http->is_devices) {
            backlog_note_client(r->conn->since_us);
        }
        http_health_note_end(r, r->conn->since_us);
        log_request(r);
        access_line_request(r);
        if (r->answer_us == 0) { /* done, though nobody waited for it */
            audit_reply(r);
        }
    }
    if (watches_any(r->gateway->watches)) {
        trace_line_request(r, code == MHD_REQUEST_TERMINATED_COMPLETED_OK);
    }
    end_request(r);
}
