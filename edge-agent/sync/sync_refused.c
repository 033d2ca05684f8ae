/* sync_refused.c: sets refused objects aside, and tries them again.
 *
 * A refusal may last for months, so only a few of the objects are sent now and
 * then, as a probe. If the store takes one, all are tried again.
 *
 * If the store takes nothing at all, the device reports why. After a long time
 * its whole backlog counts as refused, so that the owner can export or drop it.
 * That changes nothing about the attempts to deliver it. */
#include <stdio.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/names.h"
#include "base/text.h"
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/sync/backlog.h"
#include "edge-agent/sync/backlog_keys.h"
#include "edge-agent/sync/sync_reference.h"
#include "edge-agent/sync/sync_update.h"
#include "edge-agent/sync/sync_upload.h"

#define PROBE_FIRST_MS 4000
#define PROBE_MAX_MS (60 * 60 * 1000)
#define PROBE_OBJECTS 16
#define PROBE_BYTES (32U * 1024) /* its last object may exceed this */
#define STUCK_FAILURES 2         /* a busy server may ask for one pause */
/* A smaller object costs little more than a request of its own. */
#define ANNOUNCE_BYTES 2048

#define MUST_WAIT                               \
    "the spool may have an older version, and " \
    "the device cannot record that it sends a newer one"

static void plan_probe(struct sync_aside *a)
{
    a->pause_ms = backoff_next_ms(a->pause_ms, PROBE_FIRST_MS, PROBE_MAX_MS);
    a->due_ms = clock_mono_ms() + a->pause_ms;
}

static void give_up(struct sync *s, uint64_t id)
{
    s->memory.refused++;
    spool_drop(s->spool, id, SPOOL_SHED);
}

/* A reason may come from the network, and goes into reports and to terminals.
 */
static void copy_reason(char out[SYNC_ERROR_MAX], const char *why)
{
    snprintf(out, SYNC_ERROR_MAX, "%s", why);
    name_make_printable(out);
}

static bool is_stray(const struct device_id *id, const struct spool_object *o)
{
    const char *origin = id->handover.origin;

    if (backlog_is_relative(id->drop_outside, o->key, o->key_len)) {
        return origin != nullptr && !text_starts(origin, id->drop_outside);
    }
    return backlog_is_outside(id->drop_outside, o->key, o->key_len);
}

bool sync_drop_stray(struct sync *s, uint64_t id)
{
    struct spool_object o;
    struct buf text = {0};
    bool stray = s->id.drop_outside != NULL &&
                 spool_get_checked(s->spool, id, &o, &text, NULL) == 0 &&
                 is_stray(&s->id, &o);

    buf_free(&text);
    if (stray) {
        sync_plan_end(&s->plan, id, false);
        give_up(s, id);
        s->aside.strays++;
    }
    return stray;
}

/* Wakes the objects that wait behind a refused one, and with @all the refused
 * ones, too. The plan lets the former rest again if they must still wait. */
static void wake(struct sync *s, bool all)
{
    struct index_entry *e;
    uint32_t step = 0;

    while ((e = spool_index_walk(spool_held(s->spool), &step)) != NULL) {
        e->resting = e->stranded || (e->resting && e->refusal != 0 && !all);
    }
    sync_plan_anew(&s->plan);
}

static void set_aside(struct sync *s, uint64_t id, const char *why,
                      struct tally *log, const char *detail)
{
    const struct index_entry *e = spool_index_get(spool_held(s->spool), id);
    struct spool_object o = {.key = ""};
    struct buf text = {0};

    sync_plan_end(&s->plan, id, false);
    if (e == NULL) {
        return; /* it was shed on its way */
    }
    copy_reason(s->aside.why, why);
    if (e->refusal == 0) {
        (void)spool_get(s->spool, id, &o, &text, NULL);
        tally_add(log, o.key, o.key_len, detail);
        s->aside.events++;
        buf_free(&text);
    }
    spool_refuse(s->spool, id, s->aside.why);
    s->plan.some_rest = true;
    s->aside.accepted = false;
    if (s->aside.due_ms == 0) {
        plan_probe(&s->aside);
    }
}

void sync_refused(struct sync *s, uint64_t id, const char *why)
{
    set_aside(s, id, why, &s->refusals, s->aside.why);
}

void sync_rejected(struct sync *s, uint64_t id, const char *why)
{
    sync_refused(s, id, why);
    struct index_entry *e = spool_index_get(spool_held(s->spool), id);

    if (e != nullptr) {
        e->rejected = true;
    }
}

enum blame sync_blame(struct sync *s, uint64_t id, enum s3_verdict verdict,
                      const char *code)
{
    struct spool_index *held = spool_held(s->spool);
    const struct index_entry *e = spool_index_get(held, id);
    const struct sync_suspect known = sync_plan_suspect(&s->plan, id);
    const struct large *l =
        s->large != nullptr && s->large->id == id ? s->large : nullptr;
    /* A file that is being sent is a part of its source's backlog. */
    const bool is_counted = e == nullptr || e->refusal == 0;
    const enum blame blame = blame_decide((struct refusal){
        .verdict = verdict,
        .code = code,
        .others_passed = known.others_passed,
        .was_lost = l != nullptr && l->was_lost,
        .strikes = l != nullptr ? l->strikes : 0,
        .others_wait = spool_index_count(held) + s->unspooled(s->arg).objects >
                       spool_refused_count(s->spool) + is_counted});

    if (e != nullptr && (blame == BLAME_UNKNOWN || blame_is_loss(code))) {
        sync_plan_step_back(
            &s->plan,
            (struct sync_suspect){
                .id = id,
                .hash = e->hash,
                .priority =
                    l != nullptr ? s->plan.order.priority[l->class_id] : 0,
                .was_lost = blame_is_loss(code)});
    }
    return blame;
}

void sync_unreadable(struct sync *s, uint64_t id, const struct err *why)
{
    char detail[ERR_TEXT_SIZE];

    snprintf(detail, sizeof detail, "id %llu: %.280s", (unsigned long long)id,
             why->text);
    if (spool_index_get(spool_held(s->spool), id) != NULL &&
        spool_misread(s->spool, id)) {
        tally_add(&s->damages, "", 0, detail);
        spool_drop(s->spool, id, SPOOL_DAMAGED);
        sync_plan_end(&s->plan, id, false);
        wake(s, false); /* the objects that wait behind it */
    } else {
        set_aside(s, id, SYNC_UNREADABLE, &s->misreads, detail);
    }
    sync_wake(s);
}

static int note_objects(struct sync *s, const uint64_t *ids, size_t count,
                        struct err *err)
{
    if (spool_note_sending(s->spool, ids, count, !sync_update_is_on_trial(s))) {
        return 0;
    }
    for (size_t i = 0; i < count; i++) {
        if (spool_must_wait(s->spool, ids[i])) {
            sync_refused(s, ids[i], MUST_WAIT);
        }
    }
    return err_set(err, ERR_IO, MUST_WAIT);
}

int sync_note_sending(void *flight, struct err *err)
{
    const struct flight *f = flight;
    struct sync *s = f->sync;
    struct large *l = f->kind == FLIGHT_LARGE ? s->large : nullptr;

    if (f->kind == FLIGHT_BATCH) {
        return note_objects(s, f->ids, f->count, err);
    }
    if (l != nullptr && l->id != FILE_ID && l->step == COMPLETE) {
        int code = note_objects(s, &l->id, 1, err);

        l->must_wait = code != 0;
        return code;
    }
    if (l != nullptr && l->id == FILE_ID && l->step == CREATE &&
        !spool_note_file(s->spool, &l->file, !sync_update_is_on_trial(s))) {
        return err_set(err, ERR_IO, MUST_WAIT);
    }
    return 0;
}

void sync_strand(struct sync *s, const struct config_list *recipients)
{
    static const char why[] = KEY_ID_MISSING;
    uint64_t unsure = spool_refused_count(s->spool);
    uint64_t count = backlog_keys_strand(&s->id, recipients, s->spool, why);

    if (unsure > 0) {
        copy_reason(s->aside.why, SPOOL_UNSURE);
        s->aside.events += unsure;
        log_line(LOG_ERROR, "keeping objects that may be out of date",
                 "objects", DECIMAL(unsure), nullptr);
    }
    if (count > 0) {
        copy_reason(s->aside.why, why);
        s->aside.events += count;
        log_line(LOG_WARN, "keeping objects that this store cannot open",
                 "objects", DECIMAL(count), NULL);
    }
}

void sync_retry_refused(struct sync *s)
{
    if (s->plan.some_rest) {
        wake(s, true);
        s->plan.some_rest = s->aside.probing = false;
        s->aside.due_ms = s->aside.pause_ms = 0;
    }
}

bool sync_must_announce(const struct sync *s, const struct index_entry *e)
{
    const struct large *l = s->large;

    /* There is one upload at a time. Waiting for a long one would hold up all
     * objects behind @e. */
    return e->refusal != 0 && !e->overdue && e->misreads == 0 &&
           e->stored_size > ANNOUNCE_BYTES && !s->aside.accepted &&
           (l == NULL || (l->flying && l->step == CREATE));
}

static struct index_entry *next_to_probe(struct sync *s, uint64_t after)
{
    struct index_entry *e = spool_refused_after(s->spool, after);

    while (e != NULL && e->stranded) {
        e = spool_refused_after(s->spool, e->id);
    }
    return e;
}

void sync_probe_refused(struct sync *s)
{
    struct sync_aside *a = &s->aside;
    struct index_entry *e;
    size_t count = 0, bytes = 0;

    if (spool_doubt_tick(s->spool, clock_elapsed_ms())) {
        wake(s, false);
    }
    if (a->due_ms == 0 || clock_mono_ms() < a->due_ms) {
        return;
    }
    if (next_to_probe(s, 0) == NULL) {
        sync_retry_refused(s);
        return;
    }
    if (next_to_probe(s, a->probed) == NULL) {
        a->probed = 0;
    }
    while (count++ < PROBE_OBJECTS && bytes < PROBE_BYTES &&
           (e = next_to_probe(s, a->probed)) != NULL) {
        e->resting = false;
        bytes += e->stored_size < PROBE_BYTES ? e->stored_size : PROBE_BYTES;
        a->probed = e->id;
    }
    a->probing = true;
    wake(s, false);
    plan_probe(a);
}

int sync_drop_refused(struct sync *s, uint64_t id, uint64_t *count,
                      struct err *err)
{
    const struct index_entry *e;
    bool many = id == REFUSED_ALL || id == REFUSED_BACKLOG;
    uint64_t after = many ? 0 : id - 1;
    int code;

    *count = 0;
    while ((e = spool_refused_after(s->spool, after)) != NULL &&
           (many || e->id == id)) {
        after = e->id;
        if (id != REFUSED_ALL || e->rejected || e->stranded) {
            give_up(s, after);
            ++*count;
        }
    }
    if (!many && *count == 0) {
        return err_set(err, ERR_NOT_FOUND, "no refused object has the id %llu",
                       (unsigned long long)id);
    }
    wake(s, false);
    sync_remember(s, false);
    loop_timer_set(s->loop, &s->wake, 0);
    code = spool_save(s->spool, err);
    if (code != 0) {
        return code;
    }
    /* Until this is saved, a dropped recording would come back at a start. */
    return sync_reference_commit(s, err);
}

/* ---- a store that takes nothing ---- */

static void count_as_refused(struct sync *s, struct index_entry *e)
{
    if (e != NULL && e->refusal == 0 && !e->resting && !e->withheld) {
        copy_reason(s->aside.why, s->error);
        spool_refuse(s->spool, e->id, s->aside.why);
        e->resting = false;
        e->overdue = true;
        s->aside.events++;
    }
}

/* One object stands for all, so that no time is kept for each. */
void sync_put_off(struct sync *s, uint64_t id)
{
    struct spool_index *held = spool_held(s->spool);
    struct sync_aside *a = &s->aside;

    if (a->put_off == 0 || spool_index_get(held, a->put_off) == NULL) {
        a->put_off = id;
        a->put_off_ms = clock_elapsed_ms();
    } else if (clock_elapsed_ms() - a->put_off_ms >= s->stuck.after_ms) {
        count_as_refused(s, spool_index_get(held, id));
    }
}

static void refuse_backlog(struct sync *s)
{
    struct spool_index *held = spool_held(s->spool);
    struct index_entry *e;
    uint32_t step = 0;

    while ((e = spool_index_walk(held, &step)) != NULL) {
        count_as_refused(s, e);
    }
}

bool sync_is_stuck(const struct sync *s)
{
    return s->stuck.final || s->stuck.failures >= STUCK_FAILURES;
}

void sync_note_stuck(struct sync *s)
{
    struct sync_stuck *k = &s->stuck;
    uint64_t now = clock_elapsed_ms();
    bool was = sync_is_stuck(s);

    if (k->final) {
        return;
    }
    s->aside.put_off = s->answered ? s->aside.put_off : 0;
    k->since_ms = !s->answered ? 0 : k->since_ms != 0 ? k->since_ms : now;
    if (!s->answered && s->landed_kind != FLIGHT_NONE && !k->reported) {
        return; /* the device is just offline */
    }
    k->failures++;
    k->final = s->copied;
    k->reported = false;
    copy_reason(k->why, s->error);
    if (k->final || (!was && sync_is_stuck(s))) {
        s->reports.sent = false;
    }
    if (s->answered && now - k->since_ms >= k->after_ms) {
        refuse_backlog(s);
    }
}

void sync_clear_stuck(struct sync *s)
{
    if (!s->stuck.final) {
        s->reports.sent = s->reports.sent && !sync_is_stuck(s);
        s->stuck = (struct sync_stuck){.after_ms = s->stuck.after_ms};
    }
}

void sync_refused_put(const struct sync *s, struct json_writer *w)
{
    if (sync_is_stuck(s)) {
        json_write_u64(w, "delivery_failures", s->stuck.failures);
        json_write_text(w, "delivery_error", s->stuck.why);
    }
    if (spool_unreadable_count(s->spool) > 0) {
        json_write_u64(w, "unreadable_objects",
                       spool_unreadable_count(s->spool));
    }
    if (spool_refused_count(s->spool) > 0) {
        json_write_text(w, "set_aside_reason", s->aside.why);
    } else if (spool_missing_count(s->spool) > 0) {
        json_write_text(w, "set_aside_reason", SYNC_UNREADABLE);
    }
}
