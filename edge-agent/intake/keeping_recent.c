/* keeping_recent.c: finds the latest kept objects by their keys. */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/number.h"
#include "edge-agent/intake/intake_internal.h"

/* A start reads so many objects of each rule, which may each be a file. */
#define RECALLED_MAX 128

struct keeping_memory *keeping_memory(struct keeping *k)
{
    if (k->memory == NULL) {
        k->memory = mem_alloc(sizeof *k->memory);
    }
    return k->memory;
}

void keeping_remember(struct keeping *k, const struct ring_object *o,
                      const uint8_t *md5)
{
    struct keeping_memory *m = keeping_memory(k);
    struct recent_object *recent =
        &m->recent[m->recent_count++ % KEEPING_RECENT_MAX];

    *recent = (struct recent_object){.id = o->entry.id,
                                     .key_hash = spool_hash(o->key, o->key_len),
                                     .is_own = md5 != NULL};
    if (md5 != NULL) {
        memcpy(recent->md5, md5, PRIM_MD5);
    }
}

/* Returns the object that has @age newer ones, or NULL. */
static const struct recent_object *recent_at(const struct keeping *k,
                                             size_t age)
{
    const struct keeping_memory *m = k->memory;

    if (m == NULL || age >= smaller_u64(m->recent_count, KEEPING_RECENT_MAX)) {
        return NULL;
    }
    return &m->recent[(m->recent_count - 1 - age) % KEEPING_RECENT_MAX];
}

uint64_t intake_recent_id(const struct intake *in, size_t age)
{
    const struct recent_object *recent = recent_at(&in->keeping, age);

    return recent != NULL ? recent->id : 0;
}

const uint8_t *keeping_md5(const struct keeping *k, uint64_t id)
{
    const struct recent_object *recent;

    for (size_t age = 0; (recent = recent_at(k, age)) != NULL; age++) {
        if (recent->id == id && recent->is_own) {
            return recent->md5;
        }
    }
    return NULL;
}

int intake_get(struct intake *in, uint64_t id, struct spool_object *out,
               struct buf *text, struct err *err)
{
    struct ring *ring = in->keeping.ring;
    struct ring_object o = {0};
    struct dated date;
    int code;

    if (id < RING_ID_MIN) {
        return spool_get(in->spool, id, out, text, err);
    }
    code = ring_get(ring, id, &o, text, err);
    if (code != 0) {
        return code;
    }
    date = timebase_date(ring_timebase(ring), &o.entry.stamp);
    *out = (struct spool_object){
        .id = id,
        .time_ms = date.certainty != TIME_UNKNOWN ? (uint64_t)date.end_ms : 0,
        .plain_size = o.entry.plain_size,
        .stored_size = o.entry.stored_size,
        .kind = SPOOL_OBJECT,
        .class_id = o.entry.class_id,
        .flags = SPOOL_FLAG_ENVELOPE,
        .key = o.key,
        .key_len = o.key_len,
        .meta = o.meta,
        .meta_len = o.meta_len};
    return 0;
}

static bool has_key(struct intake *in, uint64_t id, const char *key, size_t len)
{
    struct spool_object o = {0};
    struct buf text = {0};
    bool same = intake_get(in, id, &o, &text, NULL) == 0 && o.key_len == len &&
                memcmp(o.key, key, len) == 0;

    buf_free(&text);
    return same;
}

int intake_find(struct intake *in, const char *key, size_t len, uint64_t *id,
                struct err *err)
{
    bool is_kept = intake_keep_rule(in, key, len) >= 0;
    uint32_t hash = spool_hash(key, len);
    const struct recent_object *recent;

    for (size_t age = 0;
         is_kept && (recent = recent_at(&in->keeping, age)) != NULL; age++) {
        if (recent->key_hash == hash && has_key(in, recent->id, key, len)) {
            *id = recent->id;
            return 0;
        }
    }
    return spool_find(in->spool, key, len, id, err);
}

/* ---- after a start ---- */

static int by_time(const void *a, const void *b)
{
    const struct ring_entry *x = a, *y = b;

    if (x->stamp.epoch != y->stamp.epoch) {
        return x->stamp.epoch < y->stamp.epoch ? -1 : 1;
    }
    if (x->stamp.end_ms != y->stamp.end_ms) {
        return x->stamp.end_ms < y->stamp.end_ms ? -1 : 1;
    }
    return order_u64(&x->id, &y->id);
}

/* Gives the latest @count objects of each rule, the oldest first. */
static struct ring_entry *latest(struct ring *ring, size_t count, size_t *found)
{
    struct buf all = {0};
    struct ring_entry e = {0};

    for (unsigned rule = 0; ring != NULL && rule < RING_RULES_MAX; rule++) {
        uint64_t before = UINT64_MAX;
        for (size_t i = 0;
             i < count && ring_previous(ring, rule, &before, &e) == RING_FOUND;
             i++) {
            buf_append(&all, &e, sizeof e);
        }
    }
    *found = all.len / sizeof e;
    if (*found > 0) {
        qsort(all.data, *found, sizeof e, by_time);
    }
    return (void *)all.data;
}

void keeping_recall(struct intake *in)
{
    struct keeping *k = &in->keeping;
    struct timebase *times = ring_timebase(k->ring);
    uint32_t epoch = timebase_now(times).epoch;
    struct buf text = {0};
    size_t count = 0;
    struct ring_entry *entries = latest(k->ring, RECALLED_MAX, &count);

    for (size_t i = 0; i < count; i++) {
        const struct stamp *s = &entries[i].stamp;
        struct ring_object o = {0};
        if (ring_get(k->ring, entries[i].id, &o, &text, NULL) != 0) {
            continue;
        }
        keeping_remember(k, &o, NULL);
        if (timebase_same_boot(times, epoch, s->epoch)) {
            const struct series_clue clue = {
                o.key + o.name_at,
                (size_t)(o.key_len - o.name_at),
                s->end_ms,
                s->end_ms - s->begin_ms,
                DURATION_DECLARED,
                s->end_ms - ring_recorded(&entries[i]).end_ms};
            series_note(&k->memory->series, &clue, s->end_ms);
        }
    }
    buf_free(&text);
    free(entries);
}

void intake_visit_latest(struct intake *in, size_t count,
                         void (*fn)(void *arg, const struct spool_object *o),
                         void *arg)
{
    uint64_t end = spool_coming_id(in->spool);
    uint64_t id = end > count ? end - count - 1 : 0;
    size_t kept = 0, next = 0;
    struct ring_entry *entries = latest(in->keeping.ring, count, &kept);
    struct buf spooled_text = {0}, kept_text = {0};

    do {
        struct spool_object spooled = {.time_ms = UINT64_MAX}, o = {0};
        id = spool_next(in->spool, id);
        if (id != 0 &&
            spool_get(in->spool, id, &spooled, &spooled_text, NULL) != 0) {
            continue;
        }
        for (; next < kept; next++) {
            struct dated date = timebase_date(ring_timebase(in->keeping.ring),
                                              &entries[next].stamp);
            if ((uint64_t)date.end_ms > spooled.time_ms) {
                break;
            }
            if (intake_get(in, entries[next].id, &o, &kept_text, NULL) == 0) {
                fn(arg, &o);
            }
        }
        if (id != 0) {
            fn(arg, &spooled);
        }
    } while (id != 0);
    buf_free(&spooled_text);
    buf_free(&kept_text);
    free(entries);
}
