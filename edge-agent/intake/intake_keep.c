#include "edge-agent/intake/intake_keep.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "edge-agent/intake/intake_internal.h"
#include "edge-agent/link/state_file.h"
#include "edge-agent/ring/ring_disk.h"
#include "fleet/edge_policy.h"
#include "fleet/init_segment.h"

#define STRAYS_PER_STEP 32 /* each takes a sync */
#define HEADROOM_MS 5000
/* A camera has sent a finished clip within this time. */
#define UPLOAD_MS 60000
#define HANDOVER_MS 5000 /* and a recorder on the device within this */

/* ---- life ---- */

static void on_settled(void *arg, uint64_t id, int code, const char *why)
{
    struct intake *in = arg;

    if (id == in->last_id) {
        in->keeping.last_code =
            err_set(&in->keeping.last_error, code, "%s", why);
    }
    intake_settle_kept(in, id, code, why);
}

/* An older agent would deliver everything, so it must not start while the ring
 * is in use. */
static int update_fence(struct keeping *k, struct err *err)
{
    bool wanted = ring_in_use(k->ring);
    int code;

    if (wanted == k->fenced) {
        return 0;
    }
    code = spool_disk_fence(k->spool_path, wanted, err);
    k->fenced = wanted && code == 0;
    return code;
}

static int open_ring(struct intake *in, struct err *err)
{
    struct ring_options options = {
        .boot = timebase_boot(),
        .patience_ms = (STATE_READINGS - 1) * STATE_AGAIN_MS,
        .settled = on_settled,
        .arg = in};
    struct keeping *k = &in->keeping;
    const struct ring_disk disk = ring_disk_at(k->ring_path);
    char *state = mem_printf("%s/state", k->ring_path);
    int code = ring_open(&disk, &options, &k->ring, err);

    if (code == 0) {
        state_file_forget_failures(state);
    } else if (code == ERR_IO && state_file_failed(state)) {
        log_line(LOG_ERROR, "giving up the state of the ring", "path", state,
                 NULL);
        options.gives_up_state = true;
        code = ring_open(&disk, &options, &k->ring, err);
    }
    free(state);
    return code;
}

int intake_open_ring(struct intake *in, const char *data, const char *below,
                     struct err *err)
{
    struct keeping *k = &in->keeping;
    int code;

    CHECK(k->ring == NULL);
    k->ring_path = mem_printf("%s/ring", data);
    k->spool_path = mem_printf("%s/spool", data);
    k->below = mem_strdup(below != NULL ? below : "");
    code = open_ring(in, err);
    if (code != 0) {
        return code;
    }
    /* A fence may be left over from a ring that is no longer in use. */
    k->fenced = !ring_in_use(k->ring) && ring_counters(k->ring).flash_bytes > 0;
    (void)update_fence(k, NULL); /* Each put tries again. */
    keeping_recall(in);
    return 0;
}

void keeping_free(struct intake *in)
{
    struct keeping *k = &in->keeping;

    ring_close(k->ring);
    if (k->memory != NULL) {
        mem_wipe(k->memory, sizeof *k->memory);
    }
    free(k->memory);
    free(k->rules);
    free(k->ring_path);
    free(k->spool_path);
    free(k->below);
}

struct ring *intake_ring(struct intake *in)
{
    return in->keeping.ring;
}

/* ---- rules ---- */

void intake_set_keep(struct intake *in, const struct edge_policy *policy,
                     struct ring_policy origin)
{
    struct ring_rule rules[EDGE_KEEP_MAX];

    if (origin.version == 0) {
        return;
    }
    for (size_t i = 0; i < policy->keep_count; i++) {
        const struct edge_keep *rule = &policy->keep[i];
        rules[i] = (struct ring_rule){rule->prefix, rule->size, rule->age_ms};
    }
    free(in->keeping.rules);
    in->keeping.rule_count = policy->keep_count;
    in->keeping.rules =
        mem_dup(policy->keep, policy->keep_count * sizeof policy->keep[0]);
    origin.rules = rules;
    origin.count = policy->keep_count;
    ring_set_rules(in->keeping.ring, &origin);
    (void)update_fence(&in->keeping, NULL); /* Each put tries again. */
}

/* A device that has left its cluster has no prefix, only the key's bucket. */
size_t keeping_name_at(const struct keeping *k, const char *key, size_t len)
{
    size_t own = strlen(k->below);
    const char *slash = memchr(key, '/', len);

    if (own == 0) {
        return slash != NULL ? (size_t)(slash - key) + 1 : 0;
    }
    return len >= own && memcmp(key, k->below, own) == 0 ? own : 0;
}

int intake_keep_rule(const struct intake *in, const char *key, size_t len)
{
    const struct keeping *k = &in->keeping;
    size_t at = k->ring != NULL ? keeping_name_at(k, key, len) : 0;

    return at > 0 ? ring_match(k->ring, key + at, len - at) : -1;
}

/* ---- putting ---- */

int keeping_check_size(struct intake *in, int rule, uint64_t size, bool known,
                       struct err *err)
{
    struct ring_usage usage = {0};

    if (size <= INTAKE_SMALL ||
        !ring_usage(in->keeping.ring, (unsigned)rule, &usage)) {
        return 0;
    }
    if (size > usage.rule.size) {
        return err_set(err, ERR_LIMIT,
                       "the object is larger than its keep rule's size");
    }
    if (!known && size > usage.capacity / 2) {
        return err_set(err, ERR_LIMIT,
                       "an upload in parts or of unknown length may fill only "
                       "half of its keep rule's space");
    }
    /* The capacity is at least half of what the disk could give. */
    if (size / 2 > usage.capacity) {
        return err_set(err, ERR_FULL, "the disk is too small for the object");
    }
    return 0;
}

/* Returns what turns the stamp's times into those of this boot. For another
 * boot that is only good for comparing its own stamps. */
static int64_t shift_of(struct timebase *times, const struct stamp *s)
{
    struct stamp now = timebase_now(times);

    if (timebase_same_boot(times, now.epoch, s->epoch)) {
        return 0;
    }
    return -2 * TIMEBASE_MS_MAX;
}

static bool is_init_segment(const struct keeping_put *put)
{
    return put->upload == NULL && put->route.lane == 0 &&
           init_segment_is_named(put->object.key, put->object.key_len) &&
           init_segment_is_content(put->text->data, put->text->len);
}

static struct ring_put ring_put_of(const struct keeping_put *put)
{
    const struct spool_object *o = &put->object;
    uint8_t lane = put->route.lane;

    return (struct ring_put){
        .object = {.entry = {.plain_size = o->plain_size,
                             .rule = (uint8_t)put->route.keep_rule,
                             .class_id = o->class_id,
                             .is_init = is_init_segment(put),
                             .needs_init = put->needs_init},
                   .key = o->key,
                   .key_len = o->key_len,
                   .meta = o->meta,
                   .meta_len = o->meta_len},
        .group = lane != 0 ? put->route.group : 0,
        .piece = lane != 0 && (lane & SPOOL_WHOLE) == 0,
        .upload = put->upload,
        .payload = put->sealed->data,
        .payload_len = put->sealed->len};
}

static struct stamp end_of(struct timebase *times,
                           const struct keeping_put *put)
{
    const struct stamp *observed = &put->duration.observed;

    if (observed->epoch != 0) {
        return (struct stamp){observed->epoch, observed->end_ms,
                              observed->end_ms};
    }
    return put->object.time_ms != 0
               ? timebase_locate(times, put->object.time_ms)
               : timebase_now(times);
}

static void decide_time(struct keeping *k, const struct keeping_put *put,
                        struct ring_object *o)
{
    const struct intake_duration *d = &put->duration;
    struct ring_entry *e = &o->entry;
    struct clip_time t = {e->stamp.begin_ms, e->stamp.end_ms,
                          d->observed.epoch != 0 ||
                              d->kind == DURATION_DECLARED ||
                              d->kind == DURATION_OF_LINES};

    if (d->kind != DURATION_OF_LINES && !e->is_init) {
        t = keeping_time(k, put, o, t);
    }
    /* A power cut may have kept the file's time, and lost its last bytes. */
    e->is_exact =
        t.is_exact && (d->observed.epoch == 0 ||
                       shift_of(ring_timebase(k->ring), &d->observed) == 0);
    e->is_declared =
        t.begin_ms != e->stamp.begin_ms || t.end_ms != e->stamp.end_ms;
    e->declared_begin_ms = t.begin_ms;
    e->declared_end_ms = t.end_ms;
}

int keeping_put(struct intake *in, const struct keeping_put *put,
                struct err *err)
{
    struct keeping *k = &in->keeping;
    struct series_table *series = &keeping_memory(k)->series;
    struct timebase *times = ring_timebase(k->ring);
    struct ring_put entering = ring_put_of(put);
    struct ring_object *o = &entering.object;
    struct stamp stamp = end_of(times, put);
    size_t at = keeping_name_at(k, o->key, o->key_len);
    struct series_clue clue = {
        .name = o->key + at,
        .name_len = o->key_len - at,
        .end_ms = stamp.end_ms + shift_of(times, &stamp),
        .duration_ms =
            (int64_t)smaller_u64(put->duration.ms, INTAKE_DURATION_MAX_MS),
        .kind = o->entry.is_init ? DURATION_DECLARED : put->duration.kind};
    int code = update_fence(k, err);

    if (code != 0) {
        return code;
    }
    stamp.begin_ms -= clue.end_ms - series_begin(series, &clue);
    o->entry.stamp = stamp;
    o->begin_inferred = stamp.end_ms - stamp.begin_ms != clue.duration_ms;
    o->name_at = (uint16_t)at;
    decide_time(k, put, o);
    clue.lateness_ms = stamp.end_ms - ring_recorded(&o->entry).end_ms;
    code = ring_put(k->ring, &entering, &o->entry.id, err);
    if (code != 0) {
        return code;
    }
    in->last_id = o->entry.id;
    k->taken++;
    k->round_objects++;
    k->round_bytes += o->entry.plain_size;
    /* The first segment reaches back to this one's creation. */
    if (o->entry.is_init) {
        clue.end_ms -= clue.duration_ms;
        clue.duration_ms = 0;
    }
    if (put->duration.kind != DURATION_OF_LINES) {
        series_note(series, &clue, (int64_t)clock_elapsed_ms());
    }
    if (!entering.piece) {
        keeping_remember(k, o, put->md5);
    }
    return 0;
}

void keeping_commit(struct intake *in)
{
    struct keeping *k = &in->keeping;

    k->round_objects = 0;
    k->round_bytes = 0;
    if (k->ring != NULL) {
        ring_commit(k->ring);
    }
}

uint64_t intake_last_id(const struct intake *in)
{
    return in->last_id;
}

int intake_commit_last(struct intake *in, struct err *err)
{
    const struct keeping *k = &in->keeping;

    if (in->last_id < RING_ID_MIN) {
        return spool_commit(in->spool, err);
    }
    keeping_commit(in);
    return k->last_code == 0
               ? 0
               : err_set(err, k->last_code, "%s", k->last_error.text);
}

uint64_t intake_next_number(const struct intake *in)
{
    return spool_coming_id(in->spool) + in->keeping.taken;
}

bool intake_was_stored(struct intake *in, uint64_t id)
{
    return id >= RING_ID_MIN ? ring_was_stored(in->keeping.ring, id)
                             : id < spool_coming_id(in->spool);
}

uint64_t intake_round_bytes(const struct intake *in)
{
    return spool_round_bytes(in->spool) + in->keeping.round_bytes;
}

uint64_t intake_flash_bytes(const struct intake *in)
{
    const struct ring *ring = in->keeping.ring;

    return spool_flash_bytes(in->spool) +
           (ring != NULL ? ring_counters(ring).flash_bytes : 0);
}

/* ---- upkeep ---- */

void intake_drop_strays(struct intake *in)
{
    in->keeping.drops_strays = true;
}

/* The objects of the former place are older than all others. Returns false
 * when none is left. */
static bool drop_some_strays(struct keeping *k)
{
    enum ring_step step = RING_FOUND;
    struct buf text = {0};

    for (int i = 0; i < STRAYS_PER_STEP && step == RING_FOUND; i++) {
        struct ring_object o = {0};
        step = ring_next(k->ring, &k->strays, &o.entry);
        if (step != RING_FOUND ||
            ring_get(k->ring, o.entry.id, &o, &text, NULL) != 0) {
            continue;
        }
        if (keeping_name_at(k, o.key, o.key_len) > 0 ||
            ring_remove(k->ring, o.entry.id, NULL) != 0) {
            step = RING_END;
        }
    }
    buf_free(&text);
    return ring_sync(k->ring, NULL) == 0 && step != RING_END;
}

/* The ring leaves as much of the disk free as the spool may still need. */
static void update_headroom(struct intake *in)
{
    uint64_t max_bytes = in->rules.spool.max_bytes;
    struct spool_status st;

    if (clock_mono_ms() < in->keeping.headroom_ms) {
        return;
    }
    in->keeping.headroom_ms = clock_mono_ms() + HEADROOM_MS;
    spool_status(in->spool, &st);
    ring_set_headroom(
        in->keeping.ring,
        max_bytes -
            smaller_u64(max_bytes, max_bytes / st.segments_max * st.segments));
}

uint64_t keeping_tick(struct intake *in)
{
    struct keeping *k = &in->keeping;
    uint64_t pause_ms;

    if (k->ring == NULL || !(k->fenced || ring_in_use(k->ring))) {
        return UINT64_MAX;
    }
    update_headroom(in);
    pause_ms = ring_tick(k->ring);
    if (k->fenced) {
        (void)update_fence(k, NULL);
    }
    k->drops_strays = k->drops_strays && drop_some_strays(k);
    return k->drops_strays ? 0 : pause_ms;
}

void intake_keep_status(struct intake *in, struct json_writer *w)
{
    const struct ring *ring = in->keeping.ring;
    uint64_t objects = 0, bytes = 0;
    bool is_small = false;

    if (!ring_in_use(ring)) {
        return;
    }
    for (unsigned i = 0; i < RING_RULES_MAX; i++) {
        struct ring_usage usage;
        if (ring_usage(ring, i, &usage)) {
            objects += usage.objects;
            bytes += usage.bytes;
            is_small |= !usage.ended && usage.capacity < usage.rule.size;
        }
    }
    json_write_u64(w, "kept_objects", objects);
    json_write_u64(w, "kept_bytes", bytes);
    json_write_u64(w, "kept_damaged_objects",
                   ring_counters(ring).damaged_objects);
    if (is_small) {
        json_write_text(w, "kept_disk_reason",
                        "the disk has less space than the keep rules name, so "
                        "the oldest objects give way earlier");
    }
}

/* ---- what is under way ---- */

void intake_arrival_begin(struct intake *in, struct intake_arrival *a,
                          const char *key, size_t key_len, bool exact)
{
    CHECK(a->key == NULL);
    *a = (struct intake_arrival){.key = key,
                                 .key_len = key_len,
                                 .since_ms = (int64_t)clock_elapsed_ms(),
                                 .exact = exact};
    list_push(&in->keeping.arrivals, &a->node);
}

uint64_t intake_arrival_ms(const struct intake_arrival *a)
{
    return a->key != NULL ? clock_elapsed_ms() - (uint64_t)a->since_ms : 0;
}

void intake_arrival_end(struct intake_arrival *a)
{
    if (a->key != NULL) {
        list_remove(&a->node);
        a->key = NULL;
    }
}

void intake_set_watcher(struct intake *in, intake_watcher may_bring,
                        intake_securer secure, void *arg)
{
    in->keeping.may_bring = may_bring;
    in->keeping.secure = secure;
    in->keeping.watcher = arg;
}

static bool may_bring_any(void *arg, const struct intake_query *q)
{
    (void)arg;
    (void)q;
    return true;
}

void intake_await_watcher(struct intake *in)
{
    intake_set_watcher(in, may_bring_any, NULL, NULL);
}

bool intake_secure_clips(struct intake *in)
{
    return in->keeping.secure == NULL ||
           in->keeping.secure(in->keeping.watcher);
}

/* @name may be only the beginning of the object's name. */
static bool is_asked_about(const struct intake_query *q, const char *name,
                           size_t len)
{
    int rule = ring_match(q->intake->keeping.ring, name, len);

    return rule >= 0 && (q->rule < 0 || q->rule == rule) &&
           memcmp(name, q->prefix,
                  (size_t)smaller_u64(len, strlen(q->prefix))) == 0;
}

bool intake_query_covers(const struct intake_query *q,
                         const struct intake_arrival *a)
{
    struct keeping *k = &q->intake->keeping;
    size_t at = keeping_name_at(k, a->key, a->key_len);
    const struct series_clue clue = {
        .name = a->key + at,
        .name_len = a->key_len - at,
        .end_ms = a->since_ms,
        .kind = a->exact ? DURATION_OF_LINES : DURATION_AT_LEAST};

    return at > 0 && is_asked_about(q, clue.name, clue.name_len) &&
           (series_begin(&keeping_memory(k)->series, &clue) <= q->until_ms ||
            (!a->exact &&
             keeping_is_named_by(k, clue.name, clue.name_len, q->until_ms)));
}

static bool is_expected(const struct intake_query *q)
{
    const struct keeping *k = &q->intake->keeping;
    int64_t now_ms = (int64_t)clock_elapsed_ms();

    /* It is asked first, because it copies the clips that have stopped. */
    if (k->may_bring != NULL && k->may_bring(k->watcher, q)) {
        return true;
    }
    for (size_t i = 0; k->memory != NULL && i < k->memory->series.count; i++) {
        const struct series *s = &k->memory->series.all[i];
        if (s->recorded_ms <= q->until_ms && now_ms < s->overdue_ms &&
            is_asked_about(q, s->name, strlen(s->name))) {
            return true;
        }
    }
    LIST_EACH (node, &k->arrivals) {
        if (intake_query_covers(q,
                                LIST_OF(node, struct intake_arrival, node))) {
            return true;
        }
    }
    return false;
}

bool intake_may_arrive(struct intake *in, const char *prefix, int64_t until_ms)
{
    return ring_awaits(in->keeping.ring, until_ms) ||
           is_expected(&(struct intake_query){in, prefix, -1, until_ms});
}

uint64_t intake_upload_delay_ms(const struct intake *in, const char *prefix,
                                bool covered)
{
    uint64_t delay_ms = 0;

    for (size_t i = 0; i < in->keeping.rule_count; i++) {
        const struct edge_keep *rule = &in->keeping.rules[i];

        if (!text_starts(prefix, rule->prefix) &&
            !text_starts(rule->prefix, prefix)) {
            continue;
        }
        if (rule->has_other_clock) {
            delay_ms = larger_u64(delay_ms, rule->length_ms + UPLOAD_MS);
        } else if (!covered && rule->length_ms > 0) {
            delay_ms = larger_u64(delay_ms, rule->length_ms + HANDOVER_MS);
        }
    }
    return delay_ms;
}

bool intake_is_recording(struct intake *in, unsigned rule)
{
    return is_expected(&(struct intake_query){in, "", (int)rule, INT64_MAX});
}
