/* bench_fleet.c: simulated devices, each with its own key and connection.
 *
 * usage: bench_fleet IDENTITIES RECIPIENT LEDGER PORT...
 *
 * IDENTITIES has, for each device, a line with its prefix, then its certificate
 * and its key as PEM. The servers listen on the loopback. Each line of input is
 * an order for all devices at once, and is answered with a line of JSON:
 *
 *     spool N   seal N readings, and add each one's key and ETag to LEDGER
 *     deliver   send them as a batch; report after a backlog or without any
 *     leave     close the connections
 *     listen    tell the holdings, and begin to poll for orders
 *     idle N    go on polling for N seconds
 *     obey      go on until each has had a request, and reported it finished
 *     report N  report once within N seconds, and take a policy that is new
 *     refuse N  the same, but refuse that policy
 *     hour H N  the first N deliver the readings that they gathered H hours ago
 *     stream N  for N seconds, take a reading every ten, and send it live
 *
 * A device does what the agent does on the wire: the same TLS version, cipher
 * suites and deadlines, the next server after a failure, and growing pauses
 * when all have failed. To save time it does not check the server's chain.
 *
 * Threads: one.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "crypto/seal/seal.h"
#include "edge-agent/link/uplink.h"
#include "edge-agent/sync/report_plan.h"
#include "edge-agent/sync/sync_plan.h"
#include "fleet/batch.h"
#include "fleet/edge_policy.h"
#include "fleet/hello.h"
#include "fleet/listen.h"
#include "fleet/live.h"
#include "fleet/readings_name.h"

#define READING_BYTES 200
#define JOINING_MAX 96 /* "listen" is no rush: so many connect at a time */
#define HOURLY_POLLS (3600 / LISTEN_WAIT_S)
#define SWEEP_MS 100  /* how exact deadlines are */
#define EVENTS_MAX 64 /* of one wait */
constexpr uint64_t READING_MS = 10'000;
constexpr unsigned HOUR_LINES = 3'600'000 / READING_MS;
constexpr unsigned MINUTE_LINES = 60'000 / READING_MS; /* the default wait */

enum phase { IDLE, PAUSED, HANDSHAKE, WRITING, READING };

struct device {
    char prefix[128];
    X509 *cert;
    EVP_PKEY *key;
    SSL *ssl; /* NULL: not connected */
    enum phase phase;
    uint64_t due_ms; /* the end of a pause, or a deadline */
    unsigned server, servers_down, failures;
    uint64_t sequence; /* the last one used */
    struct buf batch;  /* empty: all is delivered */
    bool report_due;
    struct buf out, in;

    uint64_t policy,
        refused; /* the versions that it follows, and has refused */
    bool settings_due;

    bool listens, state_due;
    bool awaited;              /* it counts in fleet.busy */
    char tag[65], request[17]; /* of its orders; the id that it has to report */
    unsigned wait_s, polls;

    struct buf piece; /* a batch for followers that is yet to be sent */
    struct buf group; /* the lines of its open group */
    unsigned lines;
    bool has_streamed; /* a whole group */
    uint64_t tag_of_group, first_ms, reading_ms;
    struct seal_segment *segment; /* of that group */
};

static struct {
    SSL_CTX *tls;
    int epoll;
    char **ports;
    unsigned port_count;
    struct seal_recipient recipient;
    FILE *ledger;
    struct device *devices;
    size_t count, busy;
    bool streams;
    enum { IGNORES, TAKES, REFUSES } policies;
    size_t joined; /* the first so many have been told to listen */
    struct {
        unsigned long handshakes, stored, repeated, refusals, failures, polls,
            pieces;
        uint64_t delivered_us; /* when the last batch was answered */
    } seen;
} fleet;

/* ---- readings ---- */

static void add_reading(struct device *d, struct seal_segment *segment,
                        struct batch_writer *w)
{
    uint8_t sealed[SEAL_OPENING_MAX + 2 * READING_BYTES], md5[DIGEST_MAX];
    char text[READING_BYTES + 1], name[200], etag[2 * DIGEST_MAX + 1];
    struct batch_object o = {.sequence = ++d->sequence,
                             .time_ms = clock_real_ms(),
                             .flags = BATCH_SEALED,
                             .key = name,
                             .content_type = "application/json",
                             .data = sealed};
    size_t header_len;
    const uint8_t *header = seal_segment_header(segment, &header_len);
    struct seal_key key;

    snprintf(name, sizeof name, "%sreadings/%08llu.json", d->prefix,
             (unsigned long long)o.sequence);
    snprintf(text, sizeof text, "%-*s", READING_BYTES, "{\"t\":21.5}");
    CHECK(seal_segment_next(segment, &key, NULL) == 0);
    o.len = seal_head_write(0, key.link, header, header_len, sealed);
    seal_body(&key, 0, text, READING_BYTES, sealed + o.len);
    o.len += (size_t)seal_body_size(READING_BYTES);
    CHECK(batch_add(w, &o, NULL) == 0);
    text_hex(md5, digest_of(DIGEST_MD5, sealed, o.len, md5), etag);
    fprintf(fleet.ledger, "%s %s\n", name, etag);
}

static void spool(struct device *d, unsigned readings)
{
    struct batch_writer *w = batch_writer_new();
    struct seal_segment *segment;
    uint64_t floor = d->sequence + 1;

    CHECK(d->batch.len == 0);
    CHECK(seal_segment_new(&fleet.recipient, 1, PRIM_CHACHA20_POLY1305,
                           &segment, NULL) == 0);
    for (unsigned i = 0; i < readings; i++) {
        add_reading(d, segment, w);
    }
    batch_finish(w, floor, clock_real_ms(), &d->batch);
    d->report_due = 2 * readings > REPORT_TRICKLE_EVENTS; /* in, and out */
    seal_segment_free(segment);
    batch_writer_free(w);
}

/* ---- gathered readings ---- */

/* Its member "sent" has the time of the call. */
static void add_line(struct device *d, uint64_t time_ms)
{
    char time[TEXT_TIME_MAX];
    struct timespec now;

    if (d->lines++ == 0) {
        d->tag_of_group = rng_u64() | 1;
        d->first_ms = time_ms;
        CHECK(seal_segment_new(&fleet.recipient, 1, PRIM_CHACHA20_POLY1305,
                               &d->segment, nullptr) == 0);
    }
    clock_gettime(CLOCK_REALTIME, &now);
    buf_printf(&d->group,
               "{\"time\":\"%s\",\"key\":\"t/now\",\"value\":{\"celsius\":%.1f,"
               "\"bar\":%.2f,\"sent\":%lld.%06ld}}\n",
               text_iso8601(time_ms, time), (double)(rng_u64() % 400) / 10,
               (double)(rng_u64() % 900) / 100, (long long)now.tv_sec,
               now.tv_nsec / 1000);
}

/* Makes a batch of the group's lines from the byte @at on. That is the whole
 * group, or else its last line as a live piece. */
static void seal_lines(struct device *d, size_t at, bool is_whole,
                       uint64_t time_ms, struct buf *out)
{
    size_t len = d->group.len - at, header_len;
    const uint8_t *header = seal_segment_header(d->segment, &header_len);
    uint8_t *sealed = mem_alloc(SEAL_OPENING_MAX + seal_body_size(len));
    char *stem = mem_printf("%st/", d->prefix);
    char *name = readings_name_make(stem, d->first_ms, time_ms, d->sequence + 1,
                                    d->tag_of_group - is_whole);
    struct batch_object o = {
        .sequence = d->sequence + 1,
        .time_ms = time_ms,
        .flags = BATCH_SEALED,
        .pair_count = 2,
        .key = name,
        .content_type = LIVE_CONTENT_TYPE,
        .pairs = {{EDGE_READINGS, DECIMAL(is_whole ? d->lines : 1)},
                  {EDGE_FIRST_LINE, DECIMAL(is_whole ? 0 : d->lines - 1)}},
        .data = sealed};
    struct batch_writer *w = batch_writer_new();
    struct seal_key key;

    CHECK(out->len == 0 && seal_segment_next(d->segment, &key, nullptr) == 0);
    o.len = seal_head_write(0, key.link, header, header_len, sealed);
    seal_body(&key, 0, d->group.data + at, len, sealed + o.len);
    o.len += (size_t)seal_body_size(len);
    CHECK(batch_add(w, &o, nullptr) == 0);
    batch_finish(w, o.sequence, clock_real_ms(), out);
    batch_writer_free(w);
    free(name);
    free(stem);
    free(sealed);
}

static void close_group(struct device *d, uint64_t time_ms)
{
    seal_lines(d, 0, true, time_ms, &d->batch);
    d->sequence++;
    d->lines = 0;
    buf_free(&d->group);
    seal_segment_free(d->segment);
}

static void take_reading(struct device *d)
{
    size_t at = d->group.len;
    uint64_t now = clock_real_ms();

    add_line(d, now);
    seal_lines(d, at, false, now, &d->piece);
    /* The groups of a real fleet end at all times, and not in one wave. */
    if (d->lines == MINUTE_LINES ||
        (!d->has_streamed && rng_u64() % MINUTE_LINES == 0)) {
        close_group(d, now);
        d->has_streamed = true;
    }
}

/* ---- a device's connection ---- */

static void enter(struct device *d, enum phase phase, uint64_t for_ms)
{
    d->phase = phase;
    d->due_ms = clock_mono_ms() + for_ms;
}

static void hang_up(struct device *d)
{
    if (d->ssl != NULL) {
        close(SSL_get_fd(d->ssl));
        SSL_free(d->ssl);
        d->ssl = NULL;
    }
}

static void dial(struct device *d)
{
    struct sockaddr_in to = {
        .sin_family = AF_INET,
        .sin_port = htons((uint16_t)atoi(fleet.ports[d->server])),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct epoll_event e = {.events = EPOLLIN | EPOLLOUT | EPOLLET,
                            .data.ptr = d};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), on = 1;

    CHECK(fd >= 0);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    (void)connect(fd, (struct sockaddr *)&to, sizeof to); /* TLS will tell */
    CHECK(epoll_ctl(fleet.epoll, EPOLL_CTL_ADD, fd, &e) == 0);
    d->ssl = SSL_new(fleet.tls);
    CHECK(d->ssl != NULL && SSL_set_fd(d->ssl, fd) == 1 &&
          SSL_use_cert_and_key(d->ssl, d->cert, d->key, NULL, 1) == 1);
    enter(d, HANDSHAKE, UPLINK_CONNECT_MS);
}

static void pause_after_failure(struct device *d)
{
    enter(
        d, PAUSED,
        rng_pause_ms(d->failures++, SYNC_BACKOFF_MIN_MS, SYNC_BACKOFF_MAX_MS));
}

/* As edge-agent/sync/sync_gateway.c. */
static void try_next_server(struct device *d)
{
    hang_up(d);
    d->server = (d->server + 1) % fleet.port_count;
    d->servers_down = (d->servers_down + 1) % fleet.port_count;
    if (d->servers_down > 0) {
        enter(d, PAUSED, 0);
    } else {
        pause_after_failure(d);
    }
}

/* ---- requests ---- */

static void put_request(struct buf *out, const char *what,
                        const struct buf *body)
{
    buf_printf(out,
               "POST /-/edge/v1/%s HTTP/1.1\r\nHost: 127.0.0.1\r\n"
               "User-Agent: godwit-edge/" GODWIT_VERSION
               "\r\nContent-Length: %zu\r\n\r\n",
               what, body->len);
    buf_append(out, body->data, body->len);
}

static void put_report(struct device *d)
{
    struct buf body = {0};

    buf_printf(&body,
               "{\"version\":\"" GODWIT_VERSION
               "\",\"backlog_objects\":0,\"backlog_bytes\":0,\"oldest_ms\":0,"
               "\"delivered\":%llu,\"repeated\":0,\"refused\":0,\"shed\":0,"
               "\"damaged\":0,\"flash_bytes\":1048576,\"rejected\":0,"
               "\"unredacted\":0,\"skew_ms\":12,\"time_ms\":%llu,"
               "\"set_aside_objects\":0,\"data_month\":1048576",
               (unsigned long long)d->sequence,
               (unsigned long long)clock_real_ms());
    if (d->policy != 0) {
        buf_printf(&body, ",\"policy_version\":%s", DECIMAL(d->policy));
    }
    if (d->refused > d->policy) {
        buf_printf(&body, ",\"policy_error\":\"policy %s refused: no\"",
                   DECIMAL(d->refused));
    }
    buf_char(&body, '}');
    put_request(&d->out, "report", &body);
    buf_free(&body);
}

static void put_state(struct device *d)
{
    unsigned long long now = clock_real_ms();
    struct buf body = {0};

    if (d->request[0] != '\0') {
        buf_printf(&body, "{\"requests\":[{\"id\":\"%s\",\"finished\":true}]}",
                   d->request);
    } else {
        buf_printf(&body,
                   "{\"clock\":\"confirmed\",\"rules\":[{\"prefix\":\"cam/\","
                   "\"size\":1073741824,\"objects\":60,\"bytes\":62914560,"
                   "\"recording\":true,\"periods\":[[%llu,%llu,62914560]]}]}",
                   now - 3600000, now);
    }
    put_request(&d->out, "kept", &body);
    buf_free(&body);
}

static void put_poll(struct device *d)
{
    buf_printf(&d->out,
               "GET /-/edge/v1/listen?seen=%s&wait=%u HTTP/1.1\r\n"
               "Host: 127.0.0.1\r\n\r\n",
               d->tag, d->wait_s);
}

/* Begins whatever the device has to do next. */
static void begin(struct device *d)
{
    buf_free(&d->out);
    buf_free(&d->in);
    if (d->batch.len + d->piece.len == 0 && !d->report_due && !d->listens) {
        d->phase = IDLE;
        fleet.busy--;
        return;
    }
    if (d->piece.len > 0) {
        put_request(&d->out, "live", &d->piece);
    } else if (d->batch.len > 0) {
        put_request(&d->out, "batch", &d->batch);
    } else if (d->state_due) {
        put_state(d);
    } else if (d->listens) {
        put_poll(d);
    } else if (d->settings_due) {
        buf_str(&d->out,
                "GET /-/edge/v1/settings HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
    } else {
        put_report(d);
    }
    if (d->ssl == NULL) {
        dial(d);
    } else {
        enter(d, WRITING, UPLINK_STALL_MS);
    }
}

/* Returns false if some readings must be sent again. */
static bool settle(struct device *d, const void *body, size_t len)
{
    struct batch_answer answer;
    bool all = true;

    CHECK(batch_answer_open(&answer, body, len, NULL) == 0);
    for (size_t i = 0; i < answer.count; i++) {
        enum batch_status status;
        uint64_t sequence;
        batch_answer_row(&answer, i, &sequence, &status);
        CHECK(status != BATCH_DENIED && status != BATCH_BAD);
        fleet.seen.stored += status == BATCH_STORED;
        fleet.seen.repeated += status == BATCH_REPEATED;
        all = all && status != BATCH_RETRY;
    }
    if (all) {
        buf_free(&d->batch);
        fleet.seen.delivered_us = clock_mono_us();
    }
    return all;
}

static void let_next_join(void)
{
    if (fleet.joined < fleet.count) {
        struct device *d = &fleet.devices[fleet.joined++];
        d->listens = d->state_due = true;
        enter(d, PAUSED, 0);
    }
}

static void arrive(struct device *d)
{
    let_next_join();
    fleet.busy -= d->awaited;
    d->awaited = false;
    fleet.seen.delivered_us = clock_mono_us();
}

static void take_orders(struct device *d, const char *body)
{
    struct json_tree *answer = json_tree_of(body);
    struct json_tree *orders =
        json_tree_of(json_text_or(json_tree_root(answer), "document", ""));

    if (d->tag[0] == '\0') {
        /* The polls of a real fleet end at all times, and not in one wave. */
        d->wait_s = 1 + (unsigned)(rng_u64() % LISTEN_WAIT_S);
        d->polls = (unsigned)(rng_u64() % HOURLY_POLLS);
        arrive(d);
    }
    snprintf(d->tag, sizeof d->tag, "%s",
             json_text_or(json_tree_root(answer), "tag", ""));
    JSON_EACH (request, json_tree_root(orders), "requests") {
        snprintf(d->request, sizeof d->request, "%s",
                 json_text_or(request, "id", ""));
        d->state_due = true;
    }
    json_tree_free(orders);
    json_tree_free(answer);
}

static void take_as_listener(struct device *d, int status, const char *body)
{
    CHECK(status == 200 || status == 204);
    if (status == 200) {
        take_orders(d, body);
    } else if (d->state_due) {
        if (d->request[0] != '\0') {
            arrive(d);
        }
        d->request[0] = '\0';
        d->state_due = false;
    } else {
        fleet.seen.polls++;
        d->wait_s = LISTEN_WAIT_S;
        d->state_due = ++d->polls % HOURLY_POLLS == 0;
    }
    d->failures = 0;
    begin(d);
}

/* The answer to a report names a policy, and that to a request has it. */
static void take_policy(struct device *d, int status, const char *head,
                        const char *body)
{
    CHECK(status == (d->settings_due ? 200 : 204));
    if (d->settings_due) {
        struct json_tree *settings = json_tree_of(body);

        *(fleet.policies == TAKES ? &d->policy : &d->refused) =
            json_u64_or(json_tree_root(settings), "policy.version", 0);
        json_tree_free(settings);
        d->settings_due = false;
    } else {
        const char *field = strcasestr(head, "\r\nx-godwit-policy:");
        uint64_t version = field != nullptr
                               ? strtoull(strchr(field, ':') + 1, nullptr, 10)
                               : 0;

        d->report_due = d->settings_due =
            version > d->policy && version > d->refused;
    }
    d->failures = 0;
    fleet.seen.delivered_us = clock_mono_us();
    begin(d);
}

/* Acts on the answer, if all of it has come. */
static void take_answer(struct device *d)
{
    char *head = (char *)d->in.data, *end = strstr(head, "\r\n\r\n");
    const char *length = strcasestr(head, "\r\nContent-Length:");
    size_t len =
        length != NULL ? strtoul(strchr(length, ':') + 1, NULL, 10) : 0;
    int status;

    if (end == NULL || (size_t)(end + 4 - head) + len > d->in.len) {
        return;
    }
    *end = '\0';
    status = atoi(head + strlen("HTTP/1.1"));
    if (strcasestr(head, "\r\nConnection: close") != NULL) {
        hang_up(d);
    }
    if (status >= 500) {
        fleet.seen.refusals++;
        try_next_server(d);
        return;
    }
    d->servers_down = 0;
    if (d->listens) {
        take_as_listener(d, status, end + 4);
        return;
    }
    if (fleet.policies != IGNORES) {
        take_policy(d, status, head, end + 4);
        return;
    }
    if (d->piece.len > 0) {
        CHECK(status == 200);
        fleet.seen.pieces++;
        buf_free(&d->piece);
        begin(d);
        return;
    }
    CHECK(status == (d->batch.len > 0 ? 200 : 204));
    if (status == 200 && !settle(d, end + 4, len)) {
        fleet.seen.refusals++;
        pause_after_failure(d);
        return;
    }
    d->failures = 0;
    d->report_due = d->report_due && status != 204;
    begin(d);
}

/* Makes one call of TLS, and returns its result. */
static int step(struct device *d)
{
    char bytes[4096];
    int rc;

    if (d->phase == HANDSHAKE) {
        if ((rc = SSL_connect(d->ssl)) > 0) {
            fleet.seen.handshakes++;
            enter(d, WRITING, UPLINK_STALL_MS);
        }
    } else if (d->phase == WRITING) {
        if ((rc = SSL_write(d->ssl, d->out.data, (int)d->out.len)) > 0) {
            enter(d, READING, UPLINK_ANSWER_MS + d->wait_s * 1000);
        }
    } else if ((rc = SSL_read(d->ssl, bytes, sizeof bytes)) > 0) {
        CHECK(d->phase == READING);
        buf_append(&d->in, bytes, (size_t)rc);
        buf_char(&d->in, '\0');
        d->in.len--;
        take_answer(d);
    }
    return rc;
}

static void fail(struct device *d)
{
    if (d->phase == IDLE || d->phase == PAUSED) {
        hang_up(d);
    } else {
        fleet.seen.failures++;
        try_next_server(d);
    }
}

/* Goes on until the connection would block. */
static void advance(struct device *d)
{
    while (d->ssl != NULL) {
        int rc = step(d);
        if (rc <= 0) {
            rc = SSL_get_error(d->ssl, rc);
            ERR_clear_error();
            if (rc != SSL_ERROR_WANT_READ && rc != SSL_ERROR_WANT_WRITE) {
                fail(d);
            }
            return;
        }
    }
}

/* ---- all devices ---- */

static void take_events(int timeout_ms)
{
    struct epoll_event events[EVENTS_MAX];
    int count;

    do {
        count = epoll_wait(fleet.epoll, events, EVENTS_MAX, timeout_ms);
        for (int i = 0; i < count; i++) {
            advance(events[i].data.ptr);
        }
        timeout_ms = 0;
    } while (count == EVENTS_MAX);
}

/* Ends pauses, and exchanges that are over their deadlines. */
static void sweep(void)
{
    uint64_t now = clock_mono_ms();

    for (size_t i = 0; i < fleet.count; i++) {
        struct device *d = &fleet.devices[i];
        if (fleet.streams && d->phase == IDLE && d->reading_ms <= now) {
            d->reading_ms += READING_MS;
            take_reading(d);
            fleet.busy++;
            enter(d, PAUSED, 0);
            d->due_ms = now;
        }
        if (d->phase == PAUSED && d->due_ms <= now) {
            begin(d);
            advance(d);
        } else if (d->phase != IDLE && d->due_ms <= now) {
            fail(d);
        }
    }
}

/* Goes on for at least @for_ms, and until no device is busy. */
static void run(uint64_t for_ms)
{
    uint64_t begun_us, sweep_ms = 0, until_ms = clock_mono_ms() + for_ms;
    int step_ms = fleet.streams ? SWEEP_MS / 10 : SWEEP_MS;

    memset(&fleet.seen, 0, sizeof fleet.seen);
    begun_us = fleet.seen.delivered_us = clock_mono_us();
    for (; fleet.busy > 0 || clock_mono_ms() < until_ms; take_events(step_ms)) {
        fleet.streams = fleet.streams && clock_mono_ms() < until_ms;
        if (clock_mono_ms() >= sweep_ms) {
            sweep();
            sweep_ms = clock_mono_ms() + (uint64_t)step_ms;
        }
    }
    printf(
        "{\"seconds\":%.3f,\"handshakes\":%lu,\"stored\":%lu,\"repeated\":%lu,"
        "\"refusals\":%lu,\"failures\":%lu,\"polls\":%lu,\"pieces\":%lu}\n",
        (double)(fleet.seen.delivered_us - begun_us) / 1e6,
        fleet.seen.handshakes, fleet.seen.stored, fleet.seen.repeated,
        fleet.seen.refusals, fleet.seen.failures, fleet.seen.polls,
        fleet.seen.pieces);
}

static void deliver(uint64_t spread_ms)
{
    take_events(0); /* of connections that a server has closed */
    for (size_t i = 0; i < fleet.count; i++) {
        struct device *d = &fleet.devices[i];
        d->report_due = d->report_due || d->batch.len == 0;
        enter(d, PAUSED, spread_ms * i / fleet.count);
    }
    fleet.busy = fleet.count;
    run(0);
}

static void await_orders(void)
{
    for (size_t i = 0; i < fleet.count; i++) {
        fleet.devices[i].awaited = true;
    }
    for (int i = 0; i < JOINING_MAX; i++) {
        let_next_join();
    }
    fleet.busy = fleet.count;
    run(0);
}

static void deliver_hour(const char *numbers)
{
    char *rest;
    uint64_t from_ms =
        clock_real_ms() - 3'600'000 * strtoull(numbers, &rest, 10);

    fleet.busy = strtoull(rest, nullptr, 10);
    CHECK(fleet.busy <= fleet.count);
    for (size_t i = 0; i < fleet.busy; i++) {
        struct device *d = &fleet.devices[i];

        for (unsigned line = 0; line < HOUR_LINES; line++) {
            add_line(d, from_ms + line * READING_MS);
        }
        close_group(d, from_ms + (HOUR_LINES - 1) * READING_MS);
        enter(d, PAUSED, 0);
    }
    run(0);
}

static void stream(uint64_t for_ms)
{
    for (size_t i = 0; i < fleet.count; i++) {
        fleet.devices[i].reading_ms = clock_mono_ms() + rng_u64() % READING_MS;
    }
    fleet.streams = true;
    run(for_ms);
    fleet.streams = false;
}

static void obey(const char *order)
{
    if (text_starts(order, "hour ")) {
        deliver_hour(order + strlen("hour "));
        return;
    }
    if (text_starts(order, "stream ")) {
        stream(1000 * strtoull(order + strlen("stream "), nullptr, 10));
        return;
    }
    if (text_starts(order, "deliver")) {
        deliver(0);
        return;
    }
    if (text_starts(order, "report ") || text_starts(order, "refuse ")) {
        fleet.policies = text_starts(order, "report ") ? TAKES : REFUSES;
        deliver(1000 * strtoull(strchr(order, ' '), nullptr, 10));
        fleet.policies = IGNORES;
        return;
    }
    if (text_starts(order, "listen") || text_starts(order, "obey")) {
        await_orders();
        return;
    }
    if (text_starts(order, "idle ")) {
        run(1000 * strtoull(order + strlen("idle "), NULL, 10));
        return;
    }
    CHECK(text_starts(order, "spool ") || text_starts(order, "leave"));
    for (size_t i = 0; i < fleet.count; i++) {
        if (text_starts(order, "leave")) {
            hang_up(&fleet.devices[i]);
        } else {
            spool(&fleet.devices[i], (unsigned)atoi(order + strlen("spool ")));
        }
    }
    CHECK(fflush(fleet.ledger) == 0);
    printf("{}\n");
}

/* ---- the start ---- */

/* Reading the PEM by hand spares OpenSSL's slow search for a decoder. */
static EVP_PKEY *read_key(FILE *file)
{
    char *name, *header;
    unsigned char *der;
    const unsigned char *at;
    long len;
    EVP_PKEY *key;

    CHECK(PEM_read(file, &name, &header, &der, &len) == 1);
    at = der;
    key = d2i_PrivateKey(EVP_PKEY_EC, NULL, &at, len);
    OPENSSL_free(name);
    OPENSSL_free(header);
    OPENSSL_free(der);
    return key;
}

static void read_devices(const char *path)
{
    FILE *file = fopen(path, "r");
    struct device d = {.phase = IDLE};
    struct buf all = {0};

    CHECK(file != NULL);
    while (fscanf(file, "%127s\n", d.prefix) == 1) {
        d.cert = PEM_read_X509(file, NULL, NULL, NULL);
        d.key = read_key(file);
        CHECK(d.cert != NULL && d.key != NULL);
        d.server = (unsigned)(fleet.count++ % fleet.port_count);
        buf_append(&all, &d, sizeof d);
    }
    fclose(file);
    fleet.devices = (void *)all.data;
}

static SSL_CTX *agent_tls(void)
{
    static const uint16_t suites[] = {HELLO_AGENT_SUITES};
    SSL_CTX *tls = SSL_CTX_new(TLS_client_method());
    SSL *any = SSL_new(tls);
    struct buf names = {0};

    CHECK(any != NULL);
    for (size_t i = 0; i < sizeof suites / sizeof suites[0]; i++) {
        uint16_t id = htons(suites[i]);
        buf_printf(&names, "%s:",
                   SSL_CIPHER_get_name(SSL_CIPHER_find(any, (uint8_t *)&id)));
    }
    CHECK(SSL_CTX_set_cipher_list(tls, (char *)names.data) == 1);
    SSL_CTX_set_max_proto_version(tls, TLS1_2_VERSION);
    SSL_CTX_set_options(tls, SSL_OP_NO_TICKET);
    SSL_CTX_set_mode(tls, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_read_ahead(tls, 1);
    SSL_free(any);
    buf_free(&names);
    return tls;
}

int main(int argc, char **argv)
{
    char order[64];

    if (argc < 5 ||
        seal_recipient_parse(argv[2], &fleet.recipient, NULL) != 0 ||
        (fleet.ledger = fopen(argv[3], "w")) == NULL) {
        fprintf(stderr,
                "usage: bench_fleet IDENTITIES RECIPIENT LEDGER PORT...\n");
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    fleet.ports = argv + 4;
    fleet.port_count = (unsigned)argc - 4;
    fleet.tls = agent_tls();
    fleet.epoll = epoll_create1(0);
    read_devices(argv[1]);
    while (fgets(order, sizeof order, stdin) != NULL) {
        obey(order);
        fflush(stdout);
    }
    return 0;
}
