#include "edge-agent/sync/sync_handover.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/files/fs.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/units.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/edge_tls.h"
#include "edge-agent/sync/sync_internal.h"
#include "edge-agent/update/parcel_state.h"
#include "edge-agent/update/update_state.h"
#include "fleet/handover.h"

constexpr uint64_t POLL_MS = 50; /* between two looks at what the sources owe */
constexpr uint64_t BLOCKED_POLL_MS = 1000;

struct sync_handover {
    struct sync *sync;
    const struct agent_config *config;
    struct unspooled_debt (*drain)(void *arg, bool begins);
    struct device_id_settings enrolled;

    /* These are set while there is a valid order. */
    struct buf settings;
    struct json_tree *order;
    struct parcel keys;

    struct loop_timer timer;
    bool is_draining, was_blocked, is_due;
};

/* It outlasts the agent's new start, which must not repeat a failure at once.
 */
static struct {
    uint64_t serial;   /* of the order; 0 if none has failed */
    uint64_t retry_ms; /* clock_elapsed_ms */
    struct err why;
} failure;

static void fail(uint64_t serial, const struct err *why)
{
    failure.serial = serial;
    failure.why = *why;
    name_make_printable(failure.why.text); /* a report must be UTF-8 */
    log_line(LOG_ERROR, "the device cannot change hands", "err", why->text,
             nullptr);
}

/* ---- taking an order ---- */

static void forget(struct sync_handover *h)
{
    buf_free(&h->settings);
    json_tree_free(h->order);
    h->order = nullptr;
    h->keys = (struct parcel){};
    h->is_draining = h->was_blocked = h->is_due = false;
    loop_timer_clear(&h->timer);
}

static bool has_own_recipient(const struct sync_handover *h)
{
    const struct config_list *used = &h->config->recipient;
    const struct config_list *enrolled = &h->enrolled.recipients;

    return used->count != 1 ||
           !names_include(enrolled->items, enrolled->count, used->items[0]);
}

static int validate(struct sync_handover *h, const struct json_node *offer,
                    struct err *err)
{
    const struct device_id *id = &h->sync->id;
    const char *text = json_text_or(offer, "order", "");
    const char *hex = json_text_or(offer, "signature", "");
    const size_t len = strlen(hex) / 2;
    uint8_t signature[PKI_SIGNATURE_MAX];
    struct edge_tls_cert cert;
    const struct handover_device d = {id->device, cert.key, id->handover.serial,
                                      device_id_seals_to_cluster(&h->enrolled),
                                      h->enrolled.names};

    if (len > sizeof signature || !text_unhex(hex, 2 * len, signature, len) ||
        !update_is_signed(&h->config->update_key, text, strlen(text), signature,
                          len)) {
        return err_set(
            err, ERR_DENIED,
            "the order is not signed by any key given with --update-key");
    }
    if (d.seals_to_cluster && has_own_recipient(h)) {
        return err_set(err, ERR_DENIED,
                       "the device's own --recipient would stay in use");
    }
    int code = edge_tls_cert_read(&id->cert, &cert, err);

    if (code != 0) {
        return code;
    }
    h->order = device_id_parse(text);
    return handover_validate(json_tree_root(h->order), &d, &h->keys, err);
}

/* What reaches the sources during a long wait is the former owner's too, so the
 * round is repeated until one has not had to wait. A flush ends first. */
static void on_timer(struct loop_timer *t)
{
    struct sync_handover *h = LIST_OF(t, struct sync_handover, timer);
    struct sync *s = h->sync;

    if (!h->is_draining && sync_is_flushing(s)) {
        loop_timer_set(s->loop, t, POLL_MS);
        return;
    }
    const struct unspooled_debt debt = h->drain(s->arg, !h->is_draining);

    if (!h->is_draining) {
        h->was_blocked = false;
    }
    h->was_blocked |= debt.blocked;
    h->is_draining = debt.coming || debt.blocked;
    if (h->is_draining || h->was_blocked || sync_is_flushing(s)) {
        loop_timer_set(s->loop, t, debt.blocked ? BLOCKED_POLL_MS : POLL_MS);
        return;
    }
    h->is_due = true;
    raise(AGENT_ENROLLED);
}

bool sync_handover_take(struct sync_handover *h, const struct buf *settings)
{
    struct sync *s = h->sync;
    struct json_tree *tree = device_id_parse((const char *)settings->data);
    const struct json_node *offer =
        handover_of(json_tree_root(tree), s->id.number);
    const uint64_t serial = json_u64_or(offer, "serial", 0);
    const bool is_new = serial > s->id.handover.serial;
    struct err err = {};

    forget(h);
    if (serial != failure.serial || !is_new ||
        clock_elapsed_ms() >= failure.retry_ms) {
        failure.serial = failure.retry_ms = 0;
    }
    if (is_new && failure.serial == 0) {
        if (validate(h, offer, &err) != 0) {
            forget(h);
            fail(serial, &err);
        } else {
            buf_append(&h->settings, settings->data, settings->len);
            loop_timer_set(s->loop, &h->timer, 0);
        }
    }
    s->reports.sent &= !is_new;
    json_tree_free(tree);
    return is_new;
}

/* ---- carrying it out ---- */

static void copy_members(struct json_writer *w, const struct json_node *from,
                         const char *const *names)
{
    for (; *names != nullptr; names++) {
        const struct json_node *n = json_at(from, *names);

        if (n != nullptr) {
            buf_append(json_write_value(w, *names), n->raw, n->raw_len);
        }
    }
}

/* Of what the server has sent, only the policy counts, which its CA signs. */
static void replace_settings(const struct sync_handover *h,
                             struct device_id *id)
{
    struct json_tree *old = device_id_parse((const char *)id->settings.data);
    struct json_tree *sent = device_id_parse((const char *)h->settings.data);
    const struct json_node *order = json_tree_root(h->order);
    struct buf next = {};
    struct json_writer w = json_write_start(&next);

    json_write_text(&w, "bucket", json_text_or(order, "bucket", ""));
    json_write_text(&w, "prefix", json_text_or(order, "prefix", ""));
    if (h->keys.recipient_count == 0) {
        copy_members(&w, json_tree_root(old), STRINGS("recipients"));
    } else {
        json_write_array(&w, "recipients");
        for (size_t i = 0; i < h->keys.recipient_count; i++) {
            json_write_text(&w, nullptr, h->keys.recipients[i]);
        }
        json_write_end(&w);
    }
    copy_members(&w, json_tree_root(old),
                 STRINGS("format", "cipher", "when_full"));
    copy_members(&w, json_tree_root(sent), STRINGS("policy", "write_only"));
    json_write_finish(&w);
    json_tree_free(old);
    json_tree_free(sent);
    buf_free(&id->settings);
    id->settings = next;
}

/* Returns an id that is above those of all kept objects. */
static uint64_t ring_end(struct ring *ring)
{
    uint64_t end = 0;

    for (unsigned rule = 0; rule < RING_RULES_MAX; rule++) {
        uint64_t before = UINT64_MAX;
        struct ring_entry e;
        const enum ring_step step = ring_previous(ring, rule, &before, &e);

        if (step == RING_FAILED) {
            return INT64_MAX;
        }
        end = step == RING_FOUND ? larger_u64(end, e.id + 1) : end;
    }
    return end;
}

/* Requests for recordings are divided at this time, so it is dated as they are.
 */
static uint64_t date_now(struct ring *ring)
{
    struct timebase *times = ring_timebase(ring);
    const struct stamp now = timebase_now(times);
    const struct dated date = timebase_date(times, &now);

    return date.certainty != TIME_UNKNOWN ? (uint64_t)date.end_ms
                                          : clock_real_ms();
}

static void note_handover(const struct sync_handover *h,
                          struct device_handover *out)
{
    const struct device_id_settings *old = &h->enrolled;
    struct sync *s = h->sync;
    struct config_list *places = &out->places;
    const struct json_node *order = json_tree_root(h->order);
    const char *prefix = old->prefix != nullptr ? old->prefix : "";
    char *place = mem_printf("%s/%s", old->bucket, prefix);

    out->ring_end = ring_end(intake_ring(s->intake));
    if (out->origin == nullptr) {
        out->origin = mem_strdup(s->place);
        out->first_ring_end = out->ring_end;
    }
    /* An order that is repeated or taken back leaves the owner their time. */
    if (!json_is_text(order, "bucket", old->bucket) ||
        !json_is_text(order, "prefix", prefix)) {
        out->time_ms = date_now(intake_ring(s->intake));
    }
    if (places->count == DEVICE_ID_PLACES_MAX) {
        free(places->items[--places->count]);
    }
    if (names_include(places->items, places->count, place)) {
        free(place);
    } else {
        config_list_add(places, place);
    }
    out->serial = json_u64_or(order, "serial", 0);
    out->spool_end = spool_coming_id(s->spool);
}

/* The device's key opens what is cached of the former owner's objects. */
static int empty_cache(const char *data, struct err *err)
{
    char *path = agent_path(data, "cache");
    DIR *dir = opendir(path);
    int code =
        dir != nullptr || errno == ENOENT ? 0 : err_errno(err, "%s", path);

    for (struct dirent *e; dir != nullptr && (e = readdir(dir)) != nullptr;) {
        const int fd = dirfd(dir);

        CHECK(fd >= 0);
        if (e->d_name[0] != '.' && unlinkat(fd, e->d_name, 0) != 0) {
            code = err_errno(err, "empty %s", path);
        }
    }
    if (dir != nullptr) {
        closedir(dir);
        code = code == 0 ? fs_sync_dir(path, err) : code;
    }
    free(path);
    return code;
}

/* After each step but the last, the device is the former owner's as before. */
static int carry_out(const struct sync_handover *h, struct err *err)
{
    const char *data = h->sync->data;
    [[gnu::cleanup(device_id_free)]] struct device_id id = {};
    int code = device_id_load(data, &id, err);

    if (code == 0) {
        code = parcel_state_retire(data, &id, err);
    }
    if (code == 0) {
        code = empty_cache(data, err);
    }
    if (code != 0) {
        return code;
    }
    parcel_state_impose(&h->keys, &id);
    replace_settings(h, &id);
    note_handover(h, &id.handover);
    free(id.drop_outside); /* It would drop the new owner's objects. */
    id.drop_outside = nullptr;
    return device_id_save(data, &id, err);
}

/* ---- reporting ---- */

static bool has_former_recordings(struct sync *s)
{
    struct ring_walk walk = {};
    struct ring_entry oldest;
    enum ring_step step = s->id.handover.ring_end != 0 ? RING_PAUSE : RING_END;

    while (step == RING_PAUSE) {
        step = ring_next(intake_ring(s->intake), &walk, &oldest);
    }
    return step == RING_FAILED ||
           (step == RING_FOUND && oldest.id < s->id.handover.ring_end);
}

void sync_handover_put(const struct sync_handover *h, struct json_writer *w)
{
    struct sync *s = h->sync;
    const struct device_handover *last = &s->id.handover;

    if (s->update != nullptr || last->serial != 0) {
        json_write_u64(w, HANDOVER_SERIAL, last->serial);
    }
    if (last->serial != 0) {
        json_write_u64(w, "handover_ms", last->time_ms);
        json_write_u64(w, "former_backlog",
                       spool_floor(s->spool) < last->spool_end);
        json_write_u64(w, "former_recordings", has_former_recordings(s));
    }
    if (failure.serial != 0) {
        json_write_u64(w, "handover_refused", failure.serial);
        json_write_text(w, "handover_reason", failure.why.text);
    } else if (h->was_blocked) {
        json_write_text(w, "handover_reason",
                        "the former owner's data waits for room in the spool");
    }
}

/* ---- life ---- */

struct sync_handover *sync_handover_new(struct sync *s,
                                        const struct sync_options *o)
{
    struct sync_handover *h = mem_alloc(sizeof *h);

    h->sync = s;
    h->config = o->config;
    h->drain = o->drain;
    (void)device_id_settings_read(&s->id.settings, &h->enrolled, nullptr);
    loop_timer_init(&h->timer, on_timer);
    return h;
}

void sync_handover_end(struct sync_handover *h)
{
    struct err err = {};

    CHECK(!h->is_due || h->order != nullptr);
    if (h->is_due && carry_out(h, &err) != 0) {
        fail(json_u64_or(json_tree_root(h->order), "serial", 0), &err);
        failure.retry_ms = clock_elapsed_ms() + HOUR_MS;
    } else if (h->is_due) {
        log_line(LOG_INFO, "the device has changed hands", nullptr);
    }
    forget(h);
    device_id_settings_free(&h->enrolled);
    free(h);
}
