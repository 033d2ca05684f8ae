/* sync_care.c: what an agent asks and tells beside its objects: reports, which
 * also tell it the time; the settings, when a report's answer names another
 * policy or once a day; a new certificate (cert_time_is_due); and
 * the pieces of an update or a parcel (sync_update.h, sync_parcel.h). */
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "edge-agent/link/cert_time.h"
#include "edge-agent/link/edge_tls.h"
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/sync/sync_handover.h"
#include "edge-agent/sync/sync_internal.h"
#include "edge-agent/sync/sync_listen.h"
#include "edge-agent/sync/sync_parcel.h"
#include "edge-agent/sync/sync_update.h"
#include "fleet/keep_orders.h"

#define RENEW_AGAIN_MS (10 * 60 * 1000)
#define SETTINGS_MS (24 * 60 * 60 * 1000)
#define TICK_MS (60 * 1000) /* timers stand still while the device sleeps */

static const char json_type[] = "Content-Type: application/json\r\n";

/* ---- reports ---- */

static struct sync_events count_events(struct sync *s)
{
    struct spool_status st;
    const struct spool_cursor *c = &st.counters;

    spool_status(s->spool, &st);
    return (struct sync_events){
        .unspooled = s->unspooled(s->arg).objects,
        .objects = c->accepted_objects + c->delivered_objects,
        .troubles = c->shed_objects + c->damaged_objects + c->rejected_objects +
                    s->aside.events + spool_missing_count(s->spool)};
}

static void look_for_news(struct sync *s, uint64_t now)
{
    const struct sync_events e = count_events(s);
    uint64_t moved = larger_u64(e.unspooled, s->reported.unspooled) -
                     smaller_u64(e.unspooled, s->reported.unspooled);

    report_plan_objects(&s->reports, e.objects - s->reported.objects + moved,
                        now);
    if (e.troubles != s->reported.troubles ||
        (sync_is_stuck(s) && e.objects != s->reported.objects) ||
        s->has_news(s->arg)) {
        report_plan_news(&s->reports, now);
    }
}

static void put_report(struct sync *s, struct buf *b)
{
    struct spool_status st;
    const struct spool_cursor *c = &st.counters;
    struct json_writer w = json_write_start(b);
    struct unspooled backlog = s->unspooled(s->arg);

    spool_status(s->spool, &st);
    unspooled_add(&backlog,
                  (struct unspooled){st.objects, st.bytes, st.oldest_time_ms});
    json_write_text(&w, "version", sync_update_version(s));
    json_write_u64(&w, "backlog_objects", backlog.objects);
    json_write_u64(&w, "backlog_bytes", backlog.bytes);
    json_write_u64(&w, "oldest_ms", backlog.oldest_ms);
    json_write_u64(&w, "delivered", c->delivered_objects);
    json_write_u64(&w, "repeated", s->repeated);
    json_write_u64(&w, "refused", s->memory.refused);
    json_write_u64(&w, "shed", c->shed_objects);
    json_write_u64(&w, "damaged", c->damaged_objects);
    json_write_u64(&w, "flash_bytes", c->flash_bytes);
    json_write_u64(&w, "rejected", c->rejected_objects);
    json_write_u64(&w, "unredacted", c->unredacted_objects);
    json_write_i64(&w, "skew_ms", s->memory.skew_ms);
    json_write_u64(&w, "time_ms", clock_real_ms());
    json_write_u64(
        &w, "set_aside_objects",
        spool_refused_count(s->spool) + spool_missing_count(s->spool));
    sync_refused_put(s, &w);
    sync_traffic_put(s, &w);
    sync_update_put(s, &w);
    json_write_u64(&w, KEEP_ABLE, sync_update_may_keep(s));
    json_write_u64(&w, KEEP_TIMES_ABLE, !sync_update_is_on_trial(s));
    sync_parcel_put(s, &w);
    sync_handover_put(s->handover, &w);
    s->on_report(s->arg, &w);
    json_write_finish(&w);
}

uint64_t sync_care_policy_version(const struct sync *s)
{
    struct json_tree *settings = device_id_parse((char *)s->id.settings.data);
    uint64_t version =
        json_u64_or(json_tree_root(settings), "policy.version", 0);

    json_tree_free(settings);
    return version;
}

/* Another policy than the one that came last: ask for it now. */
static void look_for_policy(struct sync *s, const struct http_head *head)
{
    const char *text = http_field(head, "x-godwit-policy");
    uint64_t version;

    if (text != NULL && text_u64(text, &version) &&
        version != sync_care_policy_version(s)) {
        s->settings_due = true;
    }
    if (s->barrier != NULL ||
        clock_elapsed_ms() - s->settings_ms >= SETTINGS_MS) {
        s->settings_due = true; /* while the connection is open */
    }
}

static void note_failure(const struct flight *f)
{
    if (!f->sync->other_gateway) {
        f->sync->care_failed_by = f->number;
    }
}

static void on_report(void *arg, int code, const struct uplink_answer *a,
                      const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;

    s->telling = false;
    if (sync_landed_as(f, code, a, why, 204)) {
        s->reported_by = f->number;
        sync_succeeded(s);
        sync_remember(s, false);
        look_for_policy(s, a->head);
        s->download.failures = 0;
        sync_update_reported(s, a->head);
        sync_parcel_reported(s, a->head);
    } else {
        report_plan_failed(&s->reports);
        note_failure(f);
    }
    sync_pump(s);
}

static void report(struct flight *f)
{
    struct uplink_request r = {
        .method = "POST", .path = "/-/edge/v1/report", .fields = json_type};

    report_plan_sent(&f->sync->reports, clock_elapsed_ms());
    f->sync->reported = count_events(f->sync);
    buf_clear(&f->body);
    spool_save_counts(f->sync->spool);
    put_report(f->sync, &f->body);
    r.body = f->body.data;
    r.body_len = f->body.len;
    f->sync->telling = true;
    sync_send(f, FLIGHT_CARE, &r, on_report);
}

/* ---- settings ---- */

/* Returns false if the answer has none. */
static bool take_settings(struct sync *s, const struct uplink_answer *a)
{
    struct device_id_settings parsed;
    struct err err = {{0}};
    struct buf json = {0};
    int code;

    buf_append(&json, a->body, a->body_len);
    code = device_id_settings_read(&json, &parsed, &err);
    if (code != 0) {
        sync_failed(s, "the gateway sent no settings: %s", err.text);
        buf_free(&json);
        return false;
    }
    device_id_settings_free(&parsed);
    sync_succeeded(s);
    if ((sync_update_may_keep(s) || !keep_is_wanted((char *)json.data)) &&
        !sync_handover_take(s->handover, &json)) {
        s->on_settings(s->arg, &json);
    }
    if (json.len == s->id.settings.len &&
        memcmp(json.data, s->id.settings.data, json.len) == 0) {
        buf_free(&json);
        return true;
    }
    /* This copy only shows what is new. It is never saved, because the server
     * must not choose the recipients of the next start. */
    buf_free(&s->id.settings);
    s->id.settings = json;
    s->reports.sent = false; /* the owner is to see which policy counts */
    return true;
}

static void on_settings(void *arg, int code, const struct uplink_answer *a,
                        const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;

    s->telling = false;
    if (!sync_landed_as(f, code, a, why, 200) || !take_settings(s, a)) {
        note_failure(f);
    }
    sync_pump(s);
}

static void ask_settings(struct flight *f)
{
    const struct uplink_request r = {.method = "GET",
                                     .path = "/-/edge/v1/settings"};

    f->sync->settings_due = false;
    f->sync->settings_ms = clock_elapsed_ms();
    f->sync->telling = true;
    sync_send(f, FLIGHT_CARE, &r, on_settings);
}

/* ---- certificates ---- */

static int take_cert(struct sync *s, const struct uplink_answer *a,
                     struct err *err)
{
    struct edge_tls_trust *trust = NULL;
    struct json_tree *answer = device_id_parse((const char *)a->body);
    struct buf cert = {0};
    int code;

    buf_str(&cert, json_text_or(json_tree_root(answer), "certificate", ""));
    json_tree_free(answer);
    code = edge_tls_cert_check(&cert, &s->id.key, &s->id.ca, err);
    if (code == 0) {
        code = edge_tls_trust_new(&s->id.ca, &cert, &s->id.key, &trust, err);
    }
    if (code == 0) {
        code = device_id_save_cert(s->data, &cert, err);
    }
    if (code != 0) {
        edge_tls_trust_free(trust);
        buf_free(&cert);
        return code;
    }
    edge_tls_trust_free(s->next);
    s->next = trust;
    buf_free(&s->id.cert);
    s->id.cert = cert;
    return 0;
}

static void on_renewed(void *arg, int code, const struct uplink_answer *a,
                       const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;
    struct err err = {{0}};

    if (sync_landed_as(f, code, a, why, 200)) {
        if (take_cert(s, a, &err) != 0) {
            sync_failed(s, "the gateway sent no new certificate: %s", err.text);
        } else {
            sync_succeeded(s);
            log_line(LOG_INFO, "the certificate was renewed", NULL);
        }
    }
    s->renewing = false;
    s->renew_again = code != 0;
    s->renew_ms = clock_elapsed_ms() + RENEW_AGAIN_MS;
    sync_pump(s);
}

void sync_count_time(struct sync *s)
{
    uint64_t now = clock_elapsed_ms();
    struct edge_tls_cert c;

    if (s->store != NULL) {
        return;
    }
    if (s->memory.counted_ms == 0 &&
        edge_tls_cert_read(&s->id.cert, &c, NULL) == 0) {
        s->memory.counted_ms = c.not_before_ms;
    }
    s->memory.counted_ms += s->counted_at_ms != 0 ? now - s->counted_at_ms : 0;
    s->counted_at_ms = now;
}

/* Another store's authority is not pinned, and its expired certificates may be
 * anybody's. So the best guess of its time counts unless a set clock is
 * earlier. */
void sync_set_trust_time(struct sync *s)
{
    bool known;
    uint64_t now = sync_now(s, &known);

    sync_count_time(s);
    if (s->store != NULL) {
        now = cert_time_sure(clock_real_ms(), now);
    } else {
        now = cert_time_agreed(clock_real_ms(), s->memory.counted_ms,
                               s->heard ? now : s->memory.seen_ms);
    }
    if (s->trust != NULL) {
        edge_tls_trust_time(s->trust, now);
    }
}

/* By a clock that is known. The first answer makes it so (sync_learn). */
static bool is_old(const struct sync *s)
{
    struct edge_tls_cert c;
    bool known;
    uint64_t now = sync_now(s, &known);

    return s->trust != NULL && known &&
           edge_tls_cert_read(&s->id.cert, &c, NULL) == 0 &&
           cert_time_is_due(c.not_before_ms, c.not_after_ms, now);
}

static bool renew(struct flight *f)
{
    struct sync *s = f->sync;
    struct uplink_request r = {
        .method = "POST", .path = "/-/edge/v1/renew", .fields = json_type};
    struct buf pem = {0};
    struct err err = {{0}};

    s->renew_ms = clock_elapsed_ms() + RENEW_AGAIN_MS;
    if (!is_old(s)) {
        return false;
    }
    if (edge_tls_request_new(&s->id.key, &pem, &err) != 0) {
        log_line(LOG_ERROR, "could not make a certificate request", "err",
                 err.text, NULL);
        return false;
    }
    buf_clear(&f->body);
    buf_str(&f->body, "{\"request\":");
    json_write_quoted(&f->body, (char *)pem.data);
    buf_str(&f->body, "}");
    buf_free(&pem);
    r.body = f->body.data;
    r.body_len = f->body.len;
    s->renewing = true;
    sync_send(f, FLIGHT_CARE, &r, on_renewed);
    return true;
}

/* ---- what is due ---- */

static bool is_under_way(const struct sync *s)
{
    for (size_t i = 0; i < SYNC_FLIGHTS; i++) {
        if (s->flights[i].kind == FLIGHT_CARE) {
            return true;
        }
    }
    return false;
}

bool sync_care_renews(const struct sync *s)
{
    return s->heard && is_under_way(s) &&
           (s->renewing || (s->renew_ms == 0 && is_old(s)));
}

uint64_t sync_care_wait(const struct sync *s, bool busy)
{
    uint64_t now = clock_elapsed_ms();
    uint64_t due = s->settings_due ? 0 : report_plan_due(&s->reports, busy);
    uint64_t tick =
        s->reports.every_ms < TICK_MS ? s->reports.every_ms : TICK_MS;
    uint64_t update = sync_update_due(s), parcel = sync_parcel_due(s);
    uint64_t mono = clock_mono_ms(), piece = update < parcel ? update : parcel;

    if (s->store != NULL) {
        return TICK_MS; /* a store is told nothing */
    }
    if (piece < mono + tick) {
        tick = piece > mono ? piece - mono : 0;
    }
    return due <= now ? 0 : due - now < tick ? due - now : tick;
}

bool sync_care_start(struct flight *f, bool busy)
{
    struct sync *s = f->sync;
    uint64_t now = clock_elapsed_ms();

    if (s->store != NULL) {
        return false;
    }
    sync_update_prove(s);
    if (is_under_way(s)) {
        return false; /* one after the other */
    }
    if (s->renew_ms <= now && renew(f)) {
        return true;
    }
    if (!s->reports.news) {
        look_for_news(s, now);
    }
    if (report_plan_due(&s->reports, busy) <= now) {
        report(f);
        return true;
    }
    if (s->settings_due) {
        ask_settings(f);
        return true;
    }
    return sync_listen_start_state(f) || sync_update_start(f, busy) ||
           sync_parcel_start(f, busy);
}
