#include "edge-agent/sync/sync_live.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "crypto/seal/seal.h"
#include "edge-agent/intake/intake_live.h"
#include "edge-agent/sync/listen_plan.h"
#include "edge-agent/sync/sync_internal.h"
#include "fleet/batch.h"
#include "fleet/listen.h"
#include "fleet/live.h"

/* Between two requests with pieces, so that a fast sensor's lines share one. */
constexpr uint64_t GAP_MS = 100;
/* A request takes no further piece once it has so many bytes. With that piece
 * it stays below the 64 KiB that the gateway takes. */
constexpr size_t REQUEST_ENOUGH_BYTES = 20 * 1024;

/* Its times are those of clock_elapsed_ms. */
struct sync_live {
    struct sync *sync;
    struct uplink *uplink;
    struct loop_timer timer;
    struct listen_plan plan;
    size_t gateway;
    bool is_active, is_followed;
    uint64_t pieces_due_ms, answered_ms;
    struct buf body;
};

/* Returns true if the device's hours, link and budget allow the live path. Like
 * an update, it gets only the part of a budget that deliveries can spare. */
static bool may_run(const struct sync *s)
{
    return s->store == nullptr && !s->copied && s->barrier == nullptr &&
           s->priority_min == 0 && intake_live_is_possible(s->intake) &&
           data_budget_spare(&s->budget, &s->memory.data) > 0;
}

/* On a narrow link, every byte of a piece would delay the backlog. */
static bool must_yield(const struct sync *s)
{
    return (s->rate.per_second > 0 || sync_is_slow(s)) && !sync_is_idle(s);
}

/* ---- answers ---- */

static enum listen_outcome outcome_of(const struct sync_live *l, int code,
                                      const struct uplink_answer *a)
{
    if (code == ERR_CLOSED || code == ERR_TIMEOUT) {
        return LISTEN_CUT;
    }
    if (code != 0) {
        return LISTEN_UNREACHABLE;
    }
    if (a->status == 200) {
        return LISTEN_NEWS;
    }
    /* A server that holds too many polls ends this one and its connection. */
    if (a->status == 204 && (l->plan.probe || l->is_followed ||
                             http_field(a->head, "Connection") == nullptr)) {
        return LISTEN_NOTHING;
    }
    return a->status >= 500 ? LISTEN_FAILED : LISTEN_REFUSED;
}

static void on_poll(void *arg, int code, const struct uplink_answer *a,
                    const char *why)
{
    struct sync_live *l = arg;
    enum listen_outcome outcome = outcome_of(l, code, a);
    bool was_probe = l->plan.probe;

    CHECK(!l->is_followed);
    listen_plan_note(&l->plan, outcome, uplink_waited_ms(l->uplink),
                     clock_elapsed_ms());
    if (outcome == LISTEN_NEWS) {
        l->is_followed = true;
        l->answered_ms = clock_elapsed_ms();
        intake_live_rewind(l->sync->intake);
    } else if (outcome != LISTEN_NOTHING &&
               (outcome != LISTEN_CUT || was_probe)) {
        log_line(LOG_DEBUG, "could not ask whether somebody follows", "err",
                 code != 0 ? why : "the gateway refused", nullptr);
        l->gateway = (l->gateway + 1) % l->sync->gateway_count;
    }
    sync_wake(l->sync);
}

static void on_pieces(void *arg, int code, const struct uplink_answer *a,
                      const char *)
{
    struct sync_live *l = arg;
    enum listen_outcome outcome = outcome_of(l, code, a);

    CHECK(l->is_followed);
    buf_free(&l->body);
    l->is_followed = outcome == LISTEN_NEWS;
    l->answered_ms = clock_elapsed_ms();
    if (outcome != LISTEN_NEWS && outcome != LISTEN_NOTHING) {
        listen_plan_note(&l->plan, outcome, 0, clock_elapsed_ms());
        l->gateway = (l->gateway + 1) % l->sync->gateway_count;
    }
    sync_wake(l->sync);
}

/* ---- requests ---- */

static void send_request(struct sync_live *l, const struct uplink_request *r,
                         uplink_done done)
{
    sync_set_trust_time(l->sync);
    uplink_aim(l->uplink, &l->sync->gateways[l->gateway]);
    uplink_send(l->uplink, r, done, l);
}

static void start_poll(struct sync_live *l)
{
    unsigned wait_s = listen_plan_wait_s(&l->plan);
    char *path = mem_printf(LIVE_PATH "?wait=%u", wait_s);

    send_request(l,
                 &(struct uplink_request){
                     .method = "GET", .path = path, .hold_ms = wait_s * 1000},
                 on_poll);
    free(path);
}

struct filling {
    struct sync *sync;
    struct batch_writer *writer;
    size_t count, bytes;
};

/* A piece that cannot be added is left to the spool's delivery. */
static bool add_piece(void *arg, const struct intake_what *what,
                      const struct buf *sealed)
{
    struct filling *f = arg;
    const struct spool_object named = {.key = what->key,
                                       .key_len = (uint16_t)what->key_len};
    struct batch_object o = {.sequence = f->count + 1,
                             .time_ms = what->time_ms,
                             .content_type = what->content_type,
                             .pair_count = (uint8_t)what->meta_count,
                             .data = sealed->data,
                             .len = sealed->len};
    struct buf name = {};

    CHECK(what->meta_count <= BATCH_META_MAX);
    o.flags = seal_is_envelope(sealed->data, sealed->len) ? BATCH_SEALED : 0;
    for (size_t i = 0; i < what->meta_count; i++) {
        o.pairs[i] =
            (struct batch_pair){what->meta[2 * i], what->meta[2 * i + 1]};
        f->bytes += strlen(o.pairs[i].name) + strlen(o.pairs[i].value);
    }
    if (sync_first_name(f->sync, &named, &name, nullptr) == 0) {
        char *slash = strchr((char *)name.data, '/');

        CHECK(slash != nullptr);
        *slash = '\0';
        o.bucket = (const char *)name.data;
        o.key = slash + 1;
        f->count += batch_add(f->writer, &o, nullptr) == 0;
        f->bytes += name.len + sealed->len;
    }
    buf_free(&name);
    return f->bytes < REQUEST_ENOUGH_BYTES;
}

/* Without a piece, it may ask whether anybody still follows. */
static void start_pieces(struct sync_live *l, uint64_t now_ms)
{
    struct filling f = {.sync = l->sync, .writer = batch_writer_new()};

    intake_live_take(l->sync->intake, add_piece, &f);
    if (f.count > 0) {
        batch_finish(f.writer, 1, clock_real_ms(), &l->body);
        l->pieces_due_ms = now_ms + GAP_MS;
        send_request(l,
                     &(struct uplink_request){.method = "POST",
                                              .path = LIVE_PATH,
                                              .body = l->body.data,
                                              .body_len = l->body.len},
                     on_pieces);
    } else if (now_ms >= l->answered_ms + LIVE_QUIET_MS) {
        send_request(l,
                     &(struct uplink_request){.method = "GET",
                                              .path = LIVE_PATH "?wait=0"},
                     on_pieces);
    } else {
        loop_timer_set(l->sync->loop, &l->timer,
                       l->answered_ms + LIVE_QUIET_MS - now_ms);
    }
    batch_writer_free(f.writer);
}

void sync_live_pump(struct sync_live *l)
{
    struct sync *s = l->sync;
    bool is_active = may_run(s);
    uint64_t now = clock_elapsed_ms(), due;

    if (is_active != l->is_active) {
        sync_live_reset(l, s->trust);
        l->is_active = is_active;
    }
    if (!is_active || uplink_busy(l->uplink) || must_yield(s)) {
        return;
    }
    due = l->is_followed ? l->pieces_due_ms : l->plan.due_ms;
    if (due > now) {
        loop_timer_set(s->loop, &l->timer, due - now);
    } else if (l->is_followed) {
        start_pieces(l, now);
    } else {
        start_poll(l);
    }
}

/* ---- life ---- */

static void on_timer(struct loop_timer *t)
{
    sync_wake(LIST_OF(t, struct sync_live, timer)->sync);
}

struct sync_live *sync_live_new(struct sync *s, const struct uplink_options *o)
{
    struct sync_live *l = mem_alloc(sizeof *l);

    l->sync = s;
    l->uplink = uplink_new(s->loop, o);
    listen_plan_init(&l->plan, (unsigned)s->gateway_count);
    /* Most devices are never followed, so the poll must cost little, even if
     * it is then deaf for a while. */
    l->plan.wait_max_s = LISTEN_WAIT_MAX_S;
    l->plan.thrifty = true;
    loop_timer_init(&l->timer, on_timer);
    return l;
}

void sync_live_free(struct sync_live *l)
{
    loop_timer_clear(&l->timer);
    uplink_free(l->uplink);
    buf_free(&l->body);
    free(l);
}

void sync_live_reset(struct sync_live *l, struct edge_tls_trust *trust)
{
    uplink_cancel(l->uplink);
    uplink_reset(l->uplink, trust);
    buf_free(&l->body);
    l->is_followed = false;
    listen_plan_probe(&l->plan);
}

uint64_t sync_live_traffic(const struct sync_live *l)
{
    return uplink_traffic(l->uplink);
}

void sync_live_put(const struct sync_live *l, struct json_writer *w)
{
    if (l->is_active) {
        json_write_bool(w, "followed", l->is_followed);
    }
}
