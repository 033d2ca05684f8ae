#include "edge-agent/sync/sync.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/text.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/cert_time.h"
#include "edge-agent/link/edge_tls.h"
#include "edge-agent/spool/spool_lane.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/spool/spool_trim.h"
#include "edge-agent/sync/answer_error.h"
#include "edge-agent/sync/backlog.h"
#include "edge-agent/sync/backlog_keys.h"
#include "edge-agent/sync/sync_handover.h"
#include "edge-agent/sync/sync_internal.h"
#include "edge-agent/sync/sync_listen.h"
#include "edge-agent/sync/sync_live.h"
#include "edge-agent/sync/sync_parcel.h"
#include "edge-agent/sync/sync_reference.h"
#include "edge-agent/sync/sync_update.h"
#include "edge-agent/sync/sync_upload.h"

/* The cursor: what it lags behind is sent once more. The first save comes soon,
 * so that an agent that never lives for long gets on, too. */
#define SAVE_MS 10000
#define SAVE_SOON_MS 200
#define SAVE_BYTES (1024U * 1024) /* after so many it comes soon, too */
#define DUE_AGAIN_MS 1000
#define FLUSH_POLL_MS 50 /* between two looks at what the sources owe */
#define URGENT_CLASS (SPOOL_CLASSES - 1)

/* ---- how it goes ---- */

static void note_failure(struct sync *s, const char *text)
{
    uint64_t ms;
    bool news;

    /* An error that repeats is logged the 1st, 2nd, 4th, 8th... time. */
    s->repeats = strcmp(s->error, text) == 0 ? s->repeats + 1 : 1;
    news = (s->repeats & (s->repeats - 1)) == 0;
    snprintf(s->error, sizeof s->error, "%s", text);
    s->failed_kind = s->landed_kind;
    if (s->other_gateway) {
        log_line(LOG_INFO, "trying the next gateway", "err", s->error, NULL);
        s->reports.sent = s->reports.sent && s->landed_kind != FLIGHT_CARE;
        return;
    }
    if (s->landed_kind == FLIGHT_CARE) {
        log_line(news ? LOG_WARN : LOG_DEBUG,
                 s->landed == s->download.last_exchange
                     ? "could not download a piece of an update or a parcel"
                     : "could not send a report or renew the certificate",
                 "err", s->error, "times", DECIMAL(s->repeats), NULL);
        return;
    }
    sync_note_stuck(s);
    ms = rng_pause_ms(s->failures++, SYNC_BACKOFF_MIN_MS, SYNC_BACKOFF_MAX_MS);
    if (sync_flush_fail(s, ERR_UNAVAILABLE, s->error)) {
        ms = 0;
    }
    s->pause_until_ms = clock_mono_ms() + ms;
    log_line(news ? LOG_WARN : LOG_DEBUG, "delivery failed", "err", s->error,
             "retry_ms", DECIMAL(ms), "times", DECIMAL(s->repeats), NULL);
}

void sync_failed(struct sync *s, const char *fmt, ...)
{
    char text[SYNC_ERROR_MAX];
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    note_failure(s, text);
}

void sync_failed_answer(struct sync *s, const struct uplink_answer *a)
{
    struct err text;

    note_failure(s, answer_error_text(a->status, a->body, a->body_len, &text));
}

void sync_succeeded(struct sync *s)
{
    s->reports.failures = 0;
    if (s->landed_kind != FLIGHT_CARE) {
        sync_clear_stuck(s);
    }
    s->stuck.reported = s->landed_kind == FLIGHT_CARE && s->failures > 0;
    if (s->landed_kind == FLIGHT_CARE && s->failed_kind != FLIGHT_CARE) {
        return; /* what failed was a delivery */
    }
    if (s->failures > 0) {
        log_line(LOG_INFO, "delivery resumed", NULL);
    }
    s->failures = 0;
    s->error[0] = '\0';
}

/* ---- fates ---- */

void sync_delivered(struct sync *s, uint64_t id)
{
    const struct index_entry *e = spool_index_get(spool_held(s->spool), id);
    bool under_way = sync_plan_end(&s->plan, id, false);

    /* What the cluster was not asked to store is never dropped as stored. */
    CHECK(under_way);
    sync_plan_note_passed(&s->plan, id);
    if (e != NULL && e->refusal != 0) {
        s->aside.accepted = true;
        if (s->aside.probing) {
            sync_retry_refused(s);
        }
    }
    s->unsaved_bytes += e != NULL ? e->stored_size : 0;
    spool_drop(s->spool, id, SPOOL_DELIVERED);
}

void sync_copied(struct sync *s, uint64_t id)
{
    s->copied = true;
    s->other_gateway = false;
    sync_failed(s,
                "the cluster already has another object with this device's "
                "sequence number %llu, which means that the data folder was "
                "copied or restored; enrol the device again",
                (unsigned long long)id);
    s->memory.sequence = INT64_MAX; /* check_spool refuses it */
    sync_remember(s, true);
}

uint64_t sync_conflict(const struct uplink_answer *a)
{
    const char *text = http_field(a->head, "x-godwit-conflict");
    uint64_t id;

    return text != NULL && text_u64(text, &id) ? id : 0;
}

/* ---- flights ---- */

void sync_send(struct flight *f, enum flight_kind kind,
               const struct uplink_request *r, uplink_done done)
{
    struct sync *s = f->sync;
    struct uplink_request signed_one = *r;

    /* If the disk takes no writes, getting recordings off it matters most. */
    (void)sync_reference_commit(s, NULL);
    f->gateway = sync_gateway_aim(s, f->uplink);
    if (s->store != NULL) {
        sync_s3_sign(f, &signed_one);
    }
    sync_set_trust_time(s);
    signed_one.leaving = sync_note_sending;
    f->kind = kind;
    f->number = ++s->exchanges;
    f->begun_ms = clock_mono_ms();
    f->bytes = r->body_len;
    f->sent_before = uplink_sent_bytes(f->uplink);
    uplink_send(f->uplink, &signed_one, done, f);
}

void sync_all_again(struct flight *f)
{
    for (size_t i = 0; i < f->count; i++) {
        sync_plan_end(&f->sync->plan, f->ids[i], true);
    }
    f->count = 0;
}

bool sync_is_slow(const struct sync *s)
{
    return s->request_max < SYNC_BATCH_BYTES;
}

static void resize(struct sync *s, size_t request_max)
{
    if (request_max != s->request_max) {
        s->request_max = request_max;
        s->resized = s->sent > s->completed ? s->sent : s->completed;
    }
}

/* What the exchange tells of the link. */
static void judge_link(const struct flight *f, int code)
{
    struct sync *s = f->sync;

    if (f->kind != FLIGHT_CARE && f->bytes > 0 &&
        (code == 0 || code == ERR_TIMEOUT || code == ERR_CLOSED)) {
        resize(s, sync_request_adapt(&s->breaks, s->request_max,
                                     SYNC_BATCH_BYTES, f->bytes,
                                     clock_mono_ms() - f->begun_ms, code == 0));
    }
    /* Two handshakes at once may be too much. A slow link gets one flight. */
    if (code != 0 && !sync_is_slow(s) &&
        clock_mono_ms() - f->begun_ms >= UPLINK_CONNECT_MS) {
        resize(s, SYNC_BATCH_BYTES / 2);
    }
}

/* A --rate is a link's, too. */
static void set_rate(struct sync *s, uint64_t per_second)
{
    s->rate.per_second = per_second;
    resize(s, per_second == 0
                  ? SYNC_BATCH_BYTES
                  : sync_request_size(
                        SYNC_BATCH_BYTES, SYNC_BATCH_BYTES, SYNC_BATCH_BYTES,
                        SYNC_BATCH_BYTES * 1000ull / per_second, true));
}

/* A floor is on this disk before it is told, so a higher one came from a copy.
 */
static void judge_floor(struct sync *s, const struct http_head *head)
{
    const char *text = http_field(head, "x-godwit-floor");
    uint64_t floor;

    if (s->store == NULL && text != NULL && text_u64(text, &floor) &&
        floor > sync_upload_floor_max(s)) {
        s->overtaken = true;
    }
}

bool sync_landed(struct flight *f, int code, const struct uplink_answer *a,
                 const char *why)
{
    f->sync->landed = f->number;
    f->sync->landed_kind = f->kind;
    f->sync->answered = code == 0 || code == ERR_DENIED;
    judge_link(f, code);
    f->kind = FLIGHT_NONE;
    f->sync->other_gateway =
        sync_gateway_judge(f->sync, f->gateway, code != 0 || a->status >= 500);
    if (code != 0) {
        sync_failed(f->sync, "%s: %s", f->sync->gateways[f->gateway].authority,
                    why);
        return false;
    }
    /* Only who proved to be the cluster tells the time; a store, for it refuses
     * what is signed at another. */
    if (f->sync->trust != NULL || f->sync->store != NULL) {
        sync_learn(f->sync, a->head, clock_mono_ms() - f->begun_ms);
    }
    if (f->sync->store != NULL && sync_s3_change_host(f, a)) {
        return false;
    }
    judge_floor(f->sync, a->head);
    return a->status != 412 ||
           !sync_listen_heed_erasure(f->sync->listen, a->head);
}

bool sync_landed_as(struct flight *f, int code, const struct uplink_answer *a,
                    const char *why, int status)
{
    bool answered = sync_landed(f, code, a, why);

    if (answered && a->status != status) {
        sync_failed_answer(f->sync, a);
    }
    return answered && a->status == status;
}

const char *sync_place(const struct sync *s)
{
    return s->place;
}

const char *sync_former_place(const struct sync *s, const char *key, size_t len)
{
    return backlog_former_place(&s->id, key, len);
}

int sync_cloud_name(const struct sync *s, const char *name, size_t len,
                    struct buf *out, struct err *err)
{
    const char *slash = memchr(name, '/', len);
    size_t bucket = slash != NULL ? (size_t)(slash - name) + 1 : len;

    if (!s->sealed_names) {
        buf_append(out, name, len);
        return 0;
    }
    buf_append(out, name, bucket);
    /* The intake takes none that would be too long. */
    return seal_name(&s->names, name + bucket, len - bucket, out, err) == 0
               ? 0
               : ERR_CORRUPT;
}

int sync_first_name(const struct sync *s, const struct spool_object *o,
                    struct buf *out, struct err *err)
{
    const char *origin = s->id.handover.origin;
    const char *from = s->id.moved_from, *to = s->id.moved_to;
    struct buf moved = {0};
    int code;

    /* A handover moves nothing, and no earlier move takes later objects. */
    if (backlog_is_relative(s->place, o->key, o->key_len)) {
        from = "";
        to = origin != nullptr ? origin : s->place;
    } else if (origin != nullptr &&
               (!backlog_is_outside(s->below, o->key, o->key_len) ||
                sync_former_place(s, o->key, o->key_len) != nullptr)) {
        to = nullptr;
    }
    if (!backlog_rename(from, to, o->key, o->key_len, &moved)) {
        return sync_cloud_name(s, o->key, o->key_len, out, err);
    }
    code = sync_cloud_name(s, (char *)moved.data, moved.len, out, err);
    buf_free(&moved);
    return code;
}

const char *sync_key_headers(struct sync *s)
{
    const struct index_entry *e =
        sync_plan_oldest(&s->plan, spool_held(s->spool));

    /* A kept object gets its id late, so any may precede the enrolment. */
    bool keeps = ring_in_use(intake_ring(s->intake));

    return e != NULL && (keeps || e->id <= s->id.held.last_id)
               ? s->backlog_headers
               : s->usual_headers;
}

bool sync_is_pending(struct sync *s, const char *key, size_t len)
{
    uint64_t id = 0;

    if (spool_index_find_sendable(spool_held(s->spool), spool_hash(key, len),
                                  UINT64_MAX) == NULL) {
        return false;
    }
    return spool_find(s->spool, key, len, &id, NULL) != ERR_NO_KEY || id != 0;
}

void sync_ask(struct sync *s, const struct uplink_request *r, uplink_done done,
              void *arg)
{
    CHECK(s->store == NULL);
    sync_set_trust_time(s);
    (void)sync_gateway_aim(s, s->reader);
    uplink_send(s->reader, r, done, arg);
}

bool sync_is_idle(const struct sync *s)
{
    if (uplink_busy(s->reader)) {
        return false;
    }
    for (size_t i = 0; i < SYNC_FLIGHTS; i++) {
        if (s->flights[i].kind != FLIGHT_NONE) {
            return false;
        }
    }
    return true;
}

/* A new certificate, once nothing goes by the old one. */
static void change_trust(struct sync *s)
{
    if (s->next == NULL || !sync_is_idle(s)) {
        return;
    }
    for (size_t i = 0; i < SYNC_FLIGHTS; i++) {
        uplink_reset(s->flights[i].uplink, s->next);
    }
    uplink_reset(s->reader, s->next);
    sync_listen_reset(s->listen, s->next);
    sync_live_reset(s->live, s->next);
    edge_tls_trust_free(s->trust);
    s->trust = s->next;
    s->next = NULL;
}

static bool large_may_go(const struct sync *s)
{
    return sync_large_idle(s) && sync_reference_large_may_go(s);
}

static bool start_small(struct flight *f, uint8_t priority_min, uint64_t *large)
{
    return f->sync->store != NULL ? sync_s3_start(f, priority_min, large)
                                  : sync_batch_start(f, priority_min, large);
}

static bool files_may_go(const struct sync *s)
{
    return sync_plan_admits(&s->plan, INTAKE_CLASS, nullptr, s->priority_min);
}

bool sync_is_delivering(const struct sync *s)
{
    return s->failures == 0 && files_may_go(s);
}

/* A file goes if the spool has nothing to send, or in place of a younger @large
 * object that is no more urgent. */
static bool start_file(struct flight *f, uint64_t large)
{
    struct sync *s = f->sync;
    const uint8_t *priority = s->plan.order.priority;
    struct buf text = {0};
    struct spool_object o;
    bool started;

    if (s->large != NULL || !files_may_go(s)) {
        return false;
    }
    if (large == 0) {
        return s->plan.busy_count == 0 &&
               sync_large_start_file(f, SYNC_NO_RIVAL);
    }
    started = spool_get(s->spool, large, &o, &text, NULL) == 0 &&
              priority[o.class_id] <= priority[INTAKE_CLASS] &&
              sync_large_start_file(f, o.time_ms);
    buf_free(&text);
    if (started) {
        sync_plan_put_back(&s->plan, large);
    }
    return started;
}

static void start_flight(struct flight *f, uint8_t priority_min)
{
    struct sync *s = f->sync;
    bool turn = sync_is_slow(s) && s->large_went; /* one flight for both */
    uint64_t large = 0;

    if (sync_care_start(f, s->barrier == NULL) || s->barrier != NULL) {
        return;
    }
    s->large_went = false;
    if ((turn || !large_may_go(s)) && start_small(f, priority_min, &large)) {
        return;
    }
    if (sync_reference_yield(s) && start_small(f, priority_min, &large)) {
        return;
    }
    if (start_file(f, large)) {
        return;
    }
    if (large_may_go(s)) {
        s->large_went = true;
        sync_large_step(f);
    } else if (large != 0) {
        sync_large_start(f, large);
    } else if (sync_is_idle(s)) {
        (void)sync_care_start(f, false);
    }
}

static void save_cursor(struct sync *s, uint64_t now)
{
    /* A long list is saved less often, so that it wears the disk no more. */
    uint64_t pages = larger_u64(spool_list_pages(s->spool), 1);
    uint64_t every_ms = pages * SAVE_MS;
    struct err err = {{0}};
    int code;

    if (!spool_moved(s->spool)) {
        s->save_ms = 0;
        return;
    }
    if (s->save_ms == 0) {
        s->save_ms = now - s->saved_ms < every_ms ? s->saved_ms + every_ms
                                                  : now + SAVE_SOON_MS;
    }
    if (s->unsaved_bytes >= pages * SAVE_BYTES &&
        s->save_ms > now + SAVE_SOON_MS) {
        s->save_ms = now + SAVE_SOON_MS;
    }
    if (now < s->save_ms && list_empty(&s->waiters)) {
        return;
    }
    s->saved_ms = now;
    s->save_ms = 0;
    s->unsaved_bytes = 0;
    code = spool_save(s->spool, &err);
    if (code != 0 && !s->save_failed) {
        log_line(LOG_ERROR, "the spool's disk failed", "err", err.text, NULL);
    }
    s->save_failed = code != 0;
}

static void trim_spool(struct sync *s)
{
    struct err err = {{0}};

    if (spool_trim(s->spool, clock_elapsed_ms(), &err) != 0) {
        log_line(LOG_WARN, "could not shrink the spool", "err", err.text, NULL);
    }
}

static void set_wake(struct sync *s, uint64_t now)
{
    uint64_t due = now + sync_care_wait(s, !sync_is_idle(s));

    if (s->is_comparing) { /* No answer is due that would wake the sync. */
        s->is_comparing = false;
        sync_wake(s);
        return;
    }
    if (s->pause_until_ms > now &&
        (!sync_is_stuck(s) || s->pause_until_ms < due)) {
        due = s->pause_until_ms;
    }
    if (s->metered.path != NULL && now + METERED_MS < due) {
        due = now + METERED_MS;
    }
    if (s->aside.due_ms != 0 && s->aside.due_ms < due) {
        due = s->aside.due_ms;
    }
    if (s->save_ms != 0 && s->save_ms < due) {
        due = s->save_ms;
    }
    if (sync_is_flushing(s) && (due <= now || now + FLUSH_POLL_MS < due)) {
        due = now + FLUSH_POLL_MS;
    }
    /* What is due and did not begin waits for a flight to land. */
    loop_timer_set(s->loop, &s->wake, due > now ? due - now : DUE_AGAIN_MS);
}

/* What may go now: of this priority or more. A flush asks for all. */
static uint8_t priority_min(struct sync *s, uint64_t now)
{
    bool known;
    uint8_t min = 0;

    s->metered_min = 0;
    if (!list_empty(&s->waiters)) {
        return 0;
    }
    if (!sync_hours_open(&s->hours, sync_now(s, &known))) {
        min = URGENT_CLASS;
    }
    if (metered_now(&s->metered, now)) {
        s->metered_min = s->metered_priority;
    }
    if (s->allowance.priority_min > s->metered_min) {
        s->metered_min = s->allowance.priority_min;
    }
    return s->metered_min > min ? s->metered_min : min;
}

void sync_pump(struct sync *s)
{
    uint64_t now = clock_mono_ms();
    size_t flights = SYNC_FLIGHTS;

    sync_traffic_note(s);
    s->priority_min = priority_min(s, now);
    /* Near the end of the budget, two requests would both use its rest. */
    if (sync_is_slow(s) || s->allowance.bytes < SYNC_FLIGHTS * SYNC_PART) {
        flights = 1;
    }
    s->landed = UINT64_MAX; /* what fails now is not by an answer */
    s->landed_kind = FLIGHT_NONE;
    s->other_gateway = s->answered = false;
    if (spool_index_count(spool_held(s->spool)) == 0 &&
        s->unspooled(s->arg).objects == 0) {
        sync_clear_stuck(s);
    }
    change_trust(s);
    sync_listen_pump(s->listen);
    sync_probe_refused(s);
    sync_reference_preempt(s);
    if (s->copied) {
        sync_flush_fail(s, ERR_DENIED, s->stuck.why);
    }
    for (size_t i = 0; i < flights && s->next == NULL; i++) {
        if (s->flights[i].kind != FLIGHT_NONE) {
            continue;
        }
        if (now >= s->pause_until_ms && !s->copied) {
            start_flight(&s->flights[i], s->priority_min);
        } else if (sync_is_stuck(s)) {
            (void)sync_care_start(&s->flights[i], false);
        }
    }
    sync_live_pump(s->live);
    save_cursor(s, now);
    trim_spool(s);
    (void)tally_tick(&s->refusals); /* the sync wakes at least once a minute */
    (void)tally_tick(&s->misreads);
    (void)tally_tick(&s->damages);
    sync_flush_tell(s);
    set_wake(s, now);
}

static void on_wake(struct loop_timer *t)
{
    sync_pump(LIST_OF(t, struct sync, wake));
}

void sync_wake(struct sync *s)
{
    loop_timer_set(s->loop, &s->wake, 0);
}

void sync_set_files(struct sync *s, const struct sync_files *files)
{
    s->files = *files;
}

void sync_kick(struct sync *s)
{
    if (spool_lane_released(s->spool)) {
        sync_plan_anew(&s->plan);
    }
    sync_plan_more(&s->plan);
    sync_pump(s);
}

/* ---- life ---- */

/* What a new spool takes in would be told from what was delivered by nothing.
 */
static int check_spool(const struct sync *s, struct err *err)
{
    uint64_t coming = spool_coming_id(s->spool);

    /* A store does not tell by numbers. */
    if (s->store != NULL || s->memory.number != s->id.number ||
        s->memory.sequence < coming) {
        return 0;
    }
    return err_set(
        err, ERR_CORRUPT,
        "the spool of device %s was replaced or restored (its next sequence "
        "number is %llu, but %llu was already used): enrol the device again",
        s->id.device, (unsigned long long)coming,
        (unsigned long long)s->memory.sequence);
}

/* With --s3-endpoint, no enrolment has looked at the backlog. */
static void keep_moved_apart(struct sync *s)
{
    if (s->store != NULL && s->id.moved_to != NULL &&
        backlog_would_collide(s->spool, s->id.moved_from, s->id.moved_to)) {
        free(s->id.moved_from);
        s->id.moved_from = mem_strdup(BACKLOG_WHOLE_NAMES);
    }
}

static void make_flights(struct sync *s, const struct sync_options *o)
{
    struct uplink_options uo = {.url = &s->url,
                                .proxy = o->proxy,
                                .trust = s->trust,
                                .rate = &s->rate,
                                .answer_ms = o->config->answer_timeout};

    for (size_t i = 0; i < SYNC_FLIGHTS; i++) {
        s->flights[i].sync = s;
        s->flights[i].uplink = uplink_new(s->loop, &uo);
        s->flights[i].ids = mem_calloc(SYNC_BATCH_OBJECTS, sizeof(uint64_t));
    }
    s->reader = uplink_new(s->loop, &uo);
    s->listen = sync_listen_new(s, &uo);
    s->live = sync_live_new(s, &uo);
    s->handover = sync_handover_new(s, o);
    s->backlog_headers =
        backlog_keys_headers(&s->id, &o->config->recipient, true);
    s->usual_headers =
        backlog_keys_headers(&s->id, &o->config->recipient, false);
    if (s->store == NULL && o->config->update_key.count > 0) {
        s->update = sync_update_new(s, o->config);
        s->parcel = sync_parcel_new(s, o);
    }
}

int sync_new(struct loop *loop, struct intake *in, struct device_id *id,
             const struct sync_options *o, struct sync **out, struct err *err)
{
    struct sync *s = mem_alloc(sizeof *s);
    const struct agent_config *c = o->config;
    const char *given = c->s3_endpoint != NULL ? c->s3_endpoint : c->gateway;
    int code =
        uplink_urls_parse(given != NULL ? given : id->gateway, c->insecure,
                          s->gateways, &s->gateway_count, err);

    s->url = s->gateways[0];
    s->loop = loop;
    s->intake = in;
    s->spool = intake_spool(in);
    s->first_id = spool_coming_id(s->spool);
    s->stuck.after_ms = c->refused_after;
    s->settings_due = true;
    set_rate(s, c->rate);
    s->on_settings = o->settings;
    s->on_report = o->report;
    s->has_news = o->has_news;
    s->unspooled = o->unspooled;
    s->collect = o->collect;
    s->arg = o->arg;
    if (o->names != NULL) {
        s->sealed_names = true;
        s->names = *o->names;
    }
    s->data = c->data;
    sync_memory_load(s->data, &s->memory);
    s->stored = s->memory;
    s->store = c->s3_endpoint != NULL ? o->keys : NULL;
    s->snowball = c->snowball;
    s->id = *id; /* given back on failure */
    if (code == 0) {
        code = check_spool(s, err);
    }
    if (code == 0 && s->url.tls) {
        code = s->store != NULL ? edge_tls_trust_file(c->s3_ca, &s->trust, err)
                                : edge_tls_trust_new(&id->ca, &id->cert,
                                                     &id->key, &s->trust, err);
    }
    if (code != 0) {
        free(s);
        return code;
    }
    *id = (struct device_id){0};
    s->place = mem_printf("%s/%s", c->bucket, c->prefix);
    s->below = o->below;
    if (s->memory.number != s->id.number) {
        s->memory = (struct sync_memory){.skew_ms = s->memory.skew_ms,
                                         .seen_ms = s->memory.seen_ms,
                                         .data = s->memory.data};
    }
    sync_plan_init(&s->plan, c->newest_first);
    s->refusals = (struct tally){.level = LOG_ERROR,
                                 .message = "the cluster refused an object"};
    s->misreads =
        (struct tally){.level = LOG_ERROR,
                       .message = "set aside an object that cannot be read"};
    s->damages = (struct tally){
        .level = LOG_ERROR,
        .message = "dropped a damaged object that can no longer be read"};
    list_init(&s->waiters);
    loop_timer_init(&s->wake, on_wake);
    keep_moved_apart(s);
    make_flights(s, o);
    sync_strand(s, &c->recipient);
    sync_large_resume(s);
    sync_remember(s, true);
    loop_timer_set(loop, &s->wake, 0);
    *out = s;
    return 0;
}

void sync_set_rules(struct sync *s, const struct sync_rules *r)
{
    sync_plan_order(&s->plan, &r->order);
    if (r->rate != s->rate.per_second) {
        set_rate(s, r->rate);
    }
    s->barrier = r->barrier;
    s->hours = r->hours;
    s->budget = r->budget;
    s->wanted_bytes = 0;
    s->report_ms = s->reports.every_ms = r->report_ms;
    s->reports.idle_ms = r->idle_report_ms;
    metered_set(&s->metered, r->metered_file);
    s->metered_priority = r->metered_priority;
    loop_timer_set(s->loop, &s->wake, 0);
}

void sync_free(struct sync *s)
{
    if (s == NULL) {
        return;
    }
    sync_handover_end(s->handover);
    sync_traffic_note(s);
    loop_timer_clear(&s->wake);
    for (size_t i = 0; i < SYNC_FLIGHTS; i++) {
        uplink_free(s->flights[i].uplink);
        buf_free(&s->flights[i].body);
        buf_free(&s->flights[i].fields);
        free(s->flights[i].ids);
    }
    uplink_free(s->reader);
    sync_listen_free(s->listen);
    sync_live_free(s->live);
    free(s->backlog_headers);
    free(s->usual_headers);
    free(s->update);
    free(s->place);
    sync_parcel_free(s->parcel);
    tally_flush(&s->refusals);
    tally_flush(&s->misreads);
    tally_flush(&s->damages);
    own_keys_free(&s->own_keys);
    sync_large_free(s);
    sync_upload_free(s->suspended);
    for (struct list_node *n; (n = list_pop(&s->waiters)) != NULL;) {
        free(LIST_OF(n, struct flush_waiter, node));
    }
    sync_remember(s, true);
    edge_tls_trust_free(s->trust);
    edge_tls_trust_free(s->next);
    device_id_free(&s->id);
    metered_free(&s->metered);
    mem_wipe(&s->names, sizeof s->names);
    free(s);
}

void sync_status(struct sync *s, struct json_writer *w)
{
    enum uplink_state best = UPLINK_DOWN;
    uint64_t sent = 0;
    uint64_t now = clock_mono_ms();

    for (size_t i = 0; i < SYNC_FLIGHTS; i++) {
        enum uplink_state state = uplink_state(s->flights[i].uplink);
        best = state > best ? state : best;
        sent += uplink_sent_bytes(s->flights[i].uplink);
    }
    json_write_text(w, "gateway", s->url.authority);
    json_write_text(w, "device", s->id.device != NULL ? s->id.device : "");
    json_write_text(w, "link", uplink_state_name(best));
    json_write_text(w, "waiting_reason", sync_waiting_reason(s));
    json_write_text(w, "last_error", s->error);
    json_write_u64(w, "retry_in_ms",
                   s->pause_until_ms > now ? s->pause_until_ms - now : 0);
    json_write_u64(w, "in_flight", s->plan.busy_count);
    json_write_u64(w, "refused_objects", s->memory.refused);
    json_write_u64(w, "repeated_objects", s->repeated);
    json_write_u64(w, "batches", s->batches);
    json_write_u64(w, "sent_bytes", sent);
    json_write_i64(w, "skew_ms", s->memory.skew_ms);
    sync_refused_put(s, w);
    sync_traffic_put(s, w);
    sync_listen_put(s->listen, w);
    sync_live_put(s->live, w);
    sync_update_put(s, w);
    sync_parcel_put(s, w);
    sync_handover_put(s->handover, w);
}
