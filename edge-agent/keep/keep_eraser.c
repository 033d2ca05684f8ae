#include "edge-agent/keep/keep_eraser.h"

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
#include "base/units.h"
#include "edge-agent/keep/erase_file.h"
#include "edge-agent/keep/erase_list.h"
#include "edge-agent/keep/keep_internal.h"
#include "edge-agent/ring/ring_write.h"
#include "edge-agent/sync/sync.h"
#include "edge-agent/sync/sync_reference.h"

#define FILES_PER_STEP 16  /* Removing a large object takes a sync. */
#define AHEAD_NOISE_MS 250 /* A busy loop takes an answer so late. */
#define RETRY_MS MINUTE_MS
#define PAUSE_MIN_MS 1000
#define PAUSE_MAX_MS HOUR_MS /* as in the store */

/* One walk through the ring. Its times are those of clock_elapsed_ms. */
struct sweep {
    struct ring_walk walk;
    uint64_t begun_ms;
    /* It skips what had reached a rule's age before this time. 0: nothing. */
    uint64_t since_ms;
    bool running, has_pending;
    struct err error;
};

struct keep_eraser {
    struct keep *keep;
    struct timebase *times;
    struct loop_timer timer;
    struct erase_list list;
    struct sweep sweep;
    bool review;      /* another sweep must follow at once, and skip nothing */
    int64_t ahead_ms; /* of the device's dates, beyond doubt */
    uint64_t erased;  /* objects that are not logged yet */
    unsigned removed, removed_files; /* in this step */
    uint64_t withdrawn_ms; /* when a queued object last went; monotonic */

    bool has_orders, expects_more, in_report;
    uint64_t upto;     /* the orders let it confirm this id */
    uint64_t required; /* the cluster takes kept objects once it has this one */
    struct keep_mark confirmed, sent;
};

static void update_pause(struct keep_eraser *e)
{
    /* What is queued may have expired while the device was switched off. */
    bool needs_time = e->list.rule_count > 0 && e->keep->references.count > 0 &&
                      keep_now(e->keep).certainty != TIME_CONFIRMED;

    keep_pause(e->keep, needs_time || e->expects_more ||
                            e->confirmed.upto < e->required ||
                            erase_list_has(&e->list, ERASE_INHERITED) ||
                            erase_list_has(&e->list, ERASE_PENDING));
}

/* A failure loses nothing that the cluster would not send again. */
static void save(struct keep_eraser *e)
{
    struct err err = {{0}};

    if (!e->list.dirty) {
        return;
    }
    e->list.dirty = ring_sync(e->keep->ring, &err) != 0 ||
                    erase_file_save(e->keep->data, &e->list, &err) != 0;
    if (e->list.dirty) {
        log_line(LOG_ERROR, "could not save the erasures", "err", err.text,
                 NULL);
    }
}

/* ---- one object ---- */

static int describe(struct keep_eraser *e, const struct ring_object *o,
                    struct keep_candidate *out, struct err *err)
{
    const struct spool_object view = {.key = o->key,
                                      .key_len = o->key_len,
                                      .meta = o->meta,
                                      .meta_len = o->meta_len};
    struct intake_meta meta = {0};
    int code = sync_reference_name(e->keep->sync, &view, &out->name, err);

    if (code == 0) {
        code = intake_meta_read(&view, &meta, err);
    }
    if (code != 0) {
        return code;
    }
    const char *name = (const char *)out->name.data;

    for (size_t i = 0; i < meta.count; i++) {
        char *in_bucket =
            mem_printf(KEEP_FIELD_IN_BUCKET, (int)strcspn(name, "/"), name,
                       meta.pairs[2 * i]);

        keep_candidate_add_field(out, meta.pairs[2 * i], meta.pairs[2 * i + 1]);
        keep_candidate_add_field(out, in_bucket, meta.pairs[2 * i + 1]);
        free(in_bucket);
    }
    intake_meta_free(&meta);
    out->delivered = o->entry.state == RING_DELIVERED ||
                     o->entry.id <= e->keep->era.reverted_max;
    return 0;
}

static int remove_if_due(struct keep_eraser *e, const struct ring_object *o,
                         struct err *err)
{
    enum erase_action action = ERASE_NOTHING;
    struct stamp period = o->entry.stamp;
    struct keep_candidate c = {0}, unmoved = {0};
    int code = describe(e, o, &c, err);

    if (sync_reference_unmoved_name(e->keep->sync, o->key, o->key_len,
                                    &unmoved.name)) {
        unmoved.delivered = c.delivered;
        c.unmoved = &unmoved;
    }
    /* Reaching back to a predecessor does not show that it is older. */
    if (o->begin_inferred) {
        period.begin_ms = period.end_ms;
    }
    if (code == 0) {
        action = erase_list_decide(&e->list, e->times, &period, &c);
    }
    keep_candidate_free(&c);
    keep_candidate_free(&unmoved);
    if (action == ERASE_NOTHING) {
        return code;
    }
    if (keep_queue_find(e->keep, o->entry.id) != NULL) {
        e->withdrawn_ms = clock_mono_ms();
    }
    if (o->entry.state == RING_DELIVERED) {
        const struct stamp recorded = ring_recorded(&o->entry);

        keep_survey_forget(
            e->keep, keep_survey_period(timebase_date(e->times, &recorded)),
            true);
        e->keep->must_save = true;
    }
    e->erased += action == ERASE_AS_ORDERED;
    e->removed++;
    e->removed_files += o->entry.stored_size > RING_RUN;
    return ring_remove(e->keep->ring, o->entry.id, err);
}

/* An erasure may name the key that the object got in place of its own. */
static int remove_if_due_by_other_key(struct keep_eraser *e,
                                      struct ring_object o, struct err *err)
{
    struct buf key = {0};
    int code;

    if (o.entry.state == RING_KEPT && o.entry.id > e->keep->era.reverted_max) {
        return 0;
    }
    keep_plan_other_key(&o, &key);
    o.key = (const char *)key.data;
    o.key_len = (uint16_t)key.len;
    code = remove_if_due(e, &o, err);
    buf_free(&key);
    /* A key that is too long to be sealed was never delivered. */
    return code == ERR_LIMIT ? 0 : code;
}

static int examine(struct keep_eraser *e, uint64_t id, struct err *err)
{
    struct ring_object o = {0};
    struct buf text = {0};
    int code = ring_get(e->keep->ring, id, &o, &text, err);

    if (code == 0) {
        unsigned before = e->removed;

        code = remove_if_due(e, &o, err);
        if (code == 0 && e->removed == before) {
            code = remove_if_due_by_other_key(e, o, err);
        }
    } else if (ring_entry(e->keep->ring, id, &o.entry, NULL) == ERR_NOT_FOUND) {
        code = 0; /* Only the ring decides that it will never be readable. */
    }
    buf_free(&text);
    return code;
}

/* Returns true if an object in @period may have expired since @since_ms. */
static bool may_expire(const struct keep_eraser *e, const struct stamp *period,
                       uint64_t since_ms)
{
    const struct stamp begin = {period->epoch, period->begin_ms,
                                period->begin_ms};
    uint64_t most_ms = timebase_age_ms(e->times, &begin);
    uint64_t least_ms = timebase_age_ms(e->times, period);
    uint64_t passed_ms =
        since_ms == 0 ? UINT64_MAX : clock_elapsed_ms() - since_ms + MINUTE_MS;
    uint64_t then_ms = least_ms - smaller_u64(least_ms, passed_ms);
    bool is_old = false, is_news = false;

    for (size_t i = 0; i < e->list.rule_count; i++) {
        const struct keep_retention *r = &e->list.rules[i];

        is_old |= r->maximum_ms != 0 && r->maximum_ms <= most_ms;
        is_news |= (then_ms < r->maximum_ms && r->maximum_ms <= most_ms) ||
                   (then_ms < r->minimum_ms && r->minimum_ms <= most_ms);
    }
    return is_old && is_news;
}

static bool may_be_erased(const struct keep_eraser *e,
                          const struct stamp *period, bool only_in_sweep)
{
    for (size_t i = e->list.count; i-- > 0;) {
        const struct erase_item *item = &e->list.items[i];

        if ((item->in_sweep || !only_in_sweep) &&
            erase_item_reaches(item, e->times, period)) {
            return true;
        }
    }
    return false;
}

bool keep_eraser_intercept(struct keep_eraser *e,
                           const struct ring_entry *entry)
{
    unsigned before = e->removed;

    if (!may_expire(e, &entry->stamp, 0) &&
        !may_be_erased(e, &entry->stamp, false)) {
        return false;
    }
    /* What cannot be read now is examined again before it is queued. */
    (void)examine(e, entry->id, NULL);
    if (e->removed != before || e->list.dirty) {
        loop_timer_set(e->keep->loop, &e->timer, 0);
    }
    return e->removed != before;
}

struct period keep_eraser_expired(const struct keep_eraser *e)
{
    uint64_t now_ms = keep_survey_period(keep_now(e->keep)).from_ms;
    struct period p = {0};

    for (size_t i = 0; i < e->list.rule_count; i++) {
        uint64_t maximum_ms = e->list.rules[i].maximum_ms;

        if (maximum_ms != 0 && maximum_ms < now_ms) {
            p.to_ms = larger_u64(p.to_ms, now_ms - maximum_ms);
        }
    }
    return p;
}

/* ---- sweeps ---- */

static bool sweep_wants(void *arg, const struct stamp *period)
{
    const struct keep_eraser *e = arg;

    return may_expire(e, period, e->sweep.since_ms) ||
           may_be_erased(e, period, true);
}

static void note_result(struct sweep *s, int code, const struct err *why)
{
    if (code != 0) {
        (void)err_set(&s->error, code, "%s",
                      why->text[0] != '\0' ? why->text : err_text(code));
    }
}

static void begin_sweep(struct keep_eraser *e)
{
    bool skips = !e->review && e->sweep.error.text[0] == '\0';

    e->sweep =
        (struct sweep){.walk = {.wants = sweep_wants, .arg = e},
                       .begun_ms = clock_elapsed_ms(),
                       .since_ms = skips ? e->sweep.begun_ms : 0,
                       .running = true,
                       .has_pending = erase_list_has(&e->list, ERASE_PENDING)};
    e->review = false;
    for (size_t i = 0; i < e->list.count; i++) {
        struct erase_item *item = &e->list.items[i];

        item->in_sweep =
            item->state == ERASE_PENDING || item->state == ERASE_LOCKED;
        item->met_lock = false;
    }
    /* Readings are hidden while they are being gathered. */
    if (e->sweep.has_pending) {
        intake_flush(e->keep->intake);
        ring_commit(e->keep->ring);
    }
}

static void step_sweep(struct keep_eraser *e)
{
    uint64_t deadline_ms = clock_elapsed_ms() + KEEP_SLICE_MS;
    struct sweep *s = &e->sweep;
    struct err err = {{0}};

    do {
        struct ring_entry entry = {0};
        enum ring_step step = ring_next(e->keep->ring, &s->walk, &entry);

        s->running = step != RING_END;
        if (step == RING_FOUND) {
            note_result(s, examine(e, entry.id, &err), &err);
        } else if (step == RING_FAILED) {
            (void)err_set(&s->error, ERR_IO,
                          "a part of the ring is unreadable");
        }
    } while (s->running && e->removed_files < FILES_PER_STEP &&
             clock_elapsed_ms() < deadline_ms);
    if (e->removed > 0 || !s->running) {
        note_result(s, ring_sync(e->keep->ring, &err), &err);
    }
    if (e->removed > 0) {
        keep_withdraw_erased(e->keep);
    }
    e->removed = e->removed_files = 0;
}

/* An object outlives its maximum by a tenth at most, unless sweeps would then
 * take more than a tenth of the time. */
static uint64_t pause_ms(const struct keep_eraser *e)
{
    uint64_t ms = e->sweep.error.text[0] != '\0' ? RETRY_MS : PAUSE_MAX_MS;

    for (size_t i = 0; i < e->list.rule_count; i++) {
        const struct keep_retention *r = &e->list.rules[i];

        ms = r->maximum_ms != 0 ? smaller_u64(ms, r->maximum_ms / 10) : ms;
        ms = r->minimum_ms != 0 ? smaller_u64(ms, r->minimum_ms / 10) : ms;
    }
    ms = larger_u64(ms, 10 * (clock_elapsed_ms() - e->sweep.begun_ms));
    return smaller_u64(larger_u64(ms, PAUSE_MIN_MS), PAUSE_MAX_MS);
}

static void end_sweep(struct keep_eraser *e)
{
    CHECK(!e->sweep.running);
    if (e->sweep.error.text[0] != '\0') {
        log_line(LOG_ERROR, "could not remove erased or expired recordings",
                 "err", e->sweep.error.text, NULL);
        return;
    }
    for (size_t i = 0; i < e->list.count; i++) {
        struct erase_item *item = &e->list.items[i];
        enum erase_state state = item->met_lock ? ERASE_LOCKED : ERASE_DONE;

        if (item->in_sweep && item->state != state) {
            item->state = state;
            e->list.dirty = true;
        }
    }
    if (e->erased > 0) {
        log_line(LOG_INFO, "erased kept recordings at the cluster's request",
                 "objects", DECIMAL(e->erased), NULL);
        e->erased = 0;
    }
    erase_list_prune(&e->list, e->times);
    save(e);
    update_pause(e);
    sync_listen_wake(e->keep->sync);
}

static void on_timer(struct loop_timer *timer)
{
    struct keep_eraser *e = LIST_OF(timer, struct keep_eraser, timer);

    /* A stream of erasures must not keep the first from being finished. */
    if (!e->sweep.running || (e->review && !e->sweep.has_pending)) {
        begin_sweep(e);
    }
    step_sweep(e);
    if (!e->sweep.running) {
        end_sweep(e);
    }
    if (e->sweep.running || e->review) {
        loop_timer_set(e->keep->loop, timer, 1);
    } else if (e->list.count + e->list.rule_count > 0) {
        loop_timer_set(e->keep->loop, timer, pause_ms(e));
    }
}

/* What is queued would be sent before the sweep has come to it. */
static void expire_queued(struct keep_eraser *e)
{
    const struct spool_references *queued = &e->keep->references;
    unsigned before = e->removed;

    for (size_t i = 0; i < queued->count && e->list.rule_count > 0; i++) {
        struct ring_entry entry = {0};

        if (ring_entry(e->keep->ring, queued->items[i].object, &entry, NULL) ==
                0 &&
            may_expire(e, &entry.stamp, 0)) {
            (void)examine(e, entry.id, NULL); /* The sweep tries again. */
        }
    }
    if (e->removed != before) {
        keep_withdraw_erased(e->keep);
    }
}

void keep_eraser_review(struct keep_eraser *e)
{
    if (e->list.count + e->list.rule_count == 0) {
        return;
    }
    e->review = true;
    loop_timer_set(e->keep->loop, &e->timer, 0);
    expire_queued(e);
    update_pause(e);
}

/* ---- the cluster ---- */

/* The time base trusts a clock that is a second or two off. That would spare
 * the last recording before an erasure, or take the first one after it. */
void keep_eraser_set_time(struct keep_eraser *e, uint64_t cluster_ms,
                          uint64_t error_ms)
{
    const struct dated now = keep_now(e->keep);
    int64_t ahead_ms = now.end_ms - (int64_t)cluster_ms;

    if (now.certainty == TIME_CONFIRMED &&
        llabs(ahead_ms - e->ahead_ms) > (int64_t)error_ms + AHEAD_NOISE_MS) {
        e->ahead_ms = ahead_ms;
    }
}

static bool knows(const struct keep_eraser *e, const struct keep_erasures *o,
                  uint64_t id)
{
    bool found = id == 0;

    for (size_t i = 0; i < e->list.count; i++) {
        found |= e->list.items[i].order.id == id;
    }
    for (size_t i = 0; i < o->cancelled_count; i++) {
        found |= o->cancelled[i] == id;
    }
    return found;
}

static int take(struct keep_eraser *e, const struct keep_erasures *o,
                struct err *err)
{
    const struct stamp now = timebase_now(e->times);
    bool sweep = !e->has_orders;
    int code;

    if ((o->count > 0 || erase_list_has(&e->list, ERASE_INHERITED)) &&
        keep_now(e->keep).certainty != TIME_CONFIRMED) {
        return err_set(err, ERR_BUSY,
                       "an erasure waits until the device knows the time");
    }
    timebase_note_used(e->times, &now);
    code = erase_list_take(&e->list, o, now, e->ahead_ms, &sweep, err);
    /* Nothing tells whether it covers what the ring has dropped. */
    if (erase_list_has(&e->list, ERASE_PENDING) && e->keep->history_count > 0) {
        keep_survey_forget(e->keep, KEEP_ALL_TIME, false);
        e->keep->must_save = true;
    }
    e->has_orders = true;
    e->confirmed = o->confirmed;
    e->upto = code == 0 ? o->upto : o->confirmed.upto;
    e->required = o->count > 0 ? o->upto : 0;
    e->expects_more = o->count == KEEP_ERASURES_MAX;
    /* If it has lost erasures that wait for locks, it asks for them again. */
    if (!knows(e, o, o->confirmed.locked_from) ||
        !knows(e, o, o->confirmed.locked_to)) {
        e->upto = smaller_u64(e->upto, o->confirmed.locked_from - 1);
    }
    save(e);
    if (sweep) {
        keep_eraser_review(e);
    }
    update_pause(e);
    return code;
}

int keep_eraser_obey(struct keep_eraser *e, const struct json_node *document,
                     struct err *err)
{
    struct keep_erasures *orders = mem_alloc(sizeof *orders);
    int code = keep_erasures_read(document, orders, err);

    if (code == 0) {
        code = take(e, orders, err);
    }
    free(orders);
    return code;
}

void keep_eraser_expect(struct keep_eraser *e)
{
    e->expects_more = true;
    update_pause(e);
}

/* The confirmation must not overtake a request with an erased object, which the
 * cluster would then accept. */
bool keep_eraser_has_news(const struct keep_eraser *e)
{
    const struct keep_mark mark = erase_list_mark(&e->list, e->upto);

    if (!e->has_orders ||
        sync_reference_sends_since(e->keep->sync, e->withdrawn_ms)) {
        return false;
    }
    return mark.upto != e->confirmed.upto ||
           mark.locked_from != e->confirmed.locked_from ||
           mark.locked_to != e->confirmed.locked_to;
}

void keep_eraser_report(struct keep_eraser *e, struct json_writer *w)
{
    char text[KEEP_MARK_TEXT];

    e->in_report = keep_eraser_has_news(e);
    if (e->in_report) {
        e->sent = erase_list_mark(&e->list, e->upto);
        json_write_text(w, "erasures_mark", keep_mark_format(e->sent, text));
    }
}

void keep_eraser_acknowledged(struct keep_eraser *e)
{
    if (!e->in_report) {
        return;
    }
    e->in_report = false;
    e->confirmed = e->sent;
    update_pause(e);
    /* Whoever waits for this device also needs to know of its spool. */
    if (!e->expects_more) {
        sync_reference_report_soon(e->keep->sync);
    }
}

/* ---- life ---- */

bool keep_eraser_has_objects(const struct ring *ring)
{
    for (unsigned i = 0; i < RING_RULES_MAX; i++) {
        struct ring_usage usage = {0};

        if (ring_usage(ring, i, &usage) && usage.objects > 0) {
            return true;
        }
    }
    return false;
}

int keep_eraser_inherit(const char *data, const struct keep_erasures *former,
                        struct err *err)
{
    struct erase_list list = {0};
    int code = erase_file_load(data, true, &list, err);

    if (code == 0) {
        code = erase_list_inherit(&list, former, err);
    }
    if (code == 0) {
        code = erase_file_save(data, &list, err);
    }
    erase_list_free(&list);
    return code;
}

int keep_eraser_new(struct keep *k, struct keep_eraser **out, struct err *err)
{
    struct keep_eraser *e = mem_alloc(sizeof *e);
    int code;

    e->keep = k;
    e->times = ring_timebase(k->ring);
    loop_timer_init(&e->timer, on_timer);
    code = erase_file_load(k->data, keep_eraser_has_objects(k->ring), &e->list,
                           err);
    if (code != 0) {
        keep_eraser_free(e);
        return code;
    }
    for (size_t i = 0; i < e->list.count; i++) {
        timebase_note_used(e->times, &e->list.items[i].received);
    }
    e->list.began_empty = !keep_eraser_has_objects(k->ring);
    *out = e;
    return 0;
}

void keep_eraser_free(struct keep_eraser *e)
{
    if (e == NULL) {
        return;
    }
    loop_timer_clear(&e->timer);
    erase_list_free(&e->list);
    free(e);
}
