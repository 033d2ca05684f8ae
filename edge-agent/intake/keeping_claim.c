/* keeping_claim.c: finds what a header or a keep rule declares of a clip's
 * time. */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/units.h"
#include "edge-agent/intake/intake_internal.h"
#include "fleet/edge_policy.h"

static const struct edge_keep *rule_of(const struct keeping *k, unsigned number)
{
    static const struct edge_keep plain;
    struct ring_usage u = {0};

    for (size_t i = 0; i < k->rule_count && ring_usage(k->ring, number, &u);
         i++) {
        if (strcmp(k->rules[i].prefix, u.rule.prefix) == 0) {
            return &k->rules[i];
        }
    }
    return &plain;
}

/* The device's clock showed @end_clock_ms at @end, and may have been set since
 * it showed @clock_ms. */
static int64_t locate_by_own_clock(struct timebase *times,
                                   const struct stamp *end,
                                   uint64_t end_clock_ms, uint64_t clock_ms)
{
    const struct stamp s = timebase_locate(times, clock_ms);

    if (clock_ms <= end_clock_ms &&
        timebase_same_boot(times, s.epoch, end->epoch)) {
        return s.end_ms;
    }
    return end->end_ms - ((int64_t)end_clock_ms - (int64_t)clock_ms);
}

static void warn_of_start(struct keeping *k, const struct edge_keep *rule)
{
    if (clock_mono_ms() < k->warn_ms) {
        return;
    }
    k->warn_ms = clock_mono_ms() + HOUR_MS;
    log_line(
        LOG_WARN,
        "a clip's name or header gives no time in the past year, or another "
        "time than the agent saw, so the agent dates it itself; check the keep "
        "rule's start and zone, and the clocks",
        "prefix", rule->prefix, "start", rule->start, NULL);
}

static bool is_playlist(const struct ring_object *o)
{
    size_t len = strlen(".m3u8");

    return o->key_len >= len &&
           memcmp(o->key + o->key_len - len, ".m3u8", len) == 0;
}

/* Finds the start of the clip @o, at whose end the device's clock showed
 * @clock_ms. Its name tells it, unless a header has set *@start_ms. */
static struct clip_claim find_start(struct keeping *k,
                                    const struct ring_object *o,
                                    uint64_t clock_ms, uint64_t *start_ms)
{
    struct timebase *times = ring_timebase(k->ring);
    const struct edge_keep *rule = rule_of(k, o->entry.rule);
    const struct dated own = timebase_date(times, &o->entry.stamp);
    struct clip_claim c = {.start = CLIP_START_NONE};
    bool is_named = *start_ms == 0;

    if (is_named && rule->start[0] != '\0') {
        char *name = mem_strndup(o->key + o->name_at, o->key_len - o->name_at);

        *start_ms = name_time_read(
            rule->start, rule->zone, name,
            rule->has_other_clock ? (uint64_t)own.end_ms : clock_ms);
        mem_wipe(name, strlen(name));
        free(name);
    }
    if (*start_ms != 0 && !rule->has_other_clock) {
        c.start = is_named ? CLIP_START_NAMED : CLIP_START_SURE;
        c.start_ms =
            locate_by_own_clock(times, &o->entry.stamp, clock_ms, *start_ms);
    } else if (*start_ms != 0 && own.certainty != TIME_UNKNOWN) {
        c.start = own.certainty == TIME_CONFIRMED ? CLIP_START_SURE
                                                  : CLIP_START_UNSURE;
        c.start_ms = o->entry.stamp.end_ms - (own.end_ms - (int64_t)*start_ms);
    }
    return c;
}

struct clip_time keeping_time(struct keeping *k, const struct keeping_put *put,
                              const struct ring_object *o, struct clip_time own)
{
    const struct edge_keep *rule = rule_of(k, o->entry.rule);
    const struct intake_duration *d = &put->duration;
    uint64_t clock_ms =
        put->object.time_ms != 0 ? put->object.time_ms : clock_real_ms();
    uint64_t start_ms = d->start_ms;
    struct clip_facts f = {.own = own,
                           .claim = find_start(k, o, clock_ms, &start_ms)};

    f.claim.length_ms =
        (int64_t)(d->kind == DURATION_DECLARED ? d->ms : rule->length_ms);
    if (d->observed.epoch != 0) {
        f.writing = d->has_paused ? CLIP_PAUSED : CLIP_STEADY;
    }
    if ((start_ms != 0 || rule->start[0] != '\0') && !is_playlist(o) &&
        clip_case_of(&f) <= CLIP_CONTRADICTED) {
        warn_of_start(k, rule);
    }
    return clip_time_decide(&f);
}

bool keeping_is_named_by(struct keeping *k, const char *name, size_t len,
                         int64_t until_ms)
{
    const struct ring_object o = {
        .entry = {.rule = (uint8_t)ring_match(k->ring, name, len),
                  .stamp = timebase_now(ring_timebase(k->ring))},
        .key = name,
        .key_len = (uint16_t)len};
    uint64_t start_ms = 0;
    const struct clip_claim c = find_start(k, &o, clock_real_ms(), &start_ms);

    return c.start_ms <= until_ms &&
           clip_start_is_usable(
               (struct clip_time){.end_ms = o.entry.stamp.end_ms}, c);
}

/* Returns true if both entries have names of one camera. */
static bool is_same_source(struct ring *ring, uint64_t id, uint64_t other)
{
    const uint64_t ids[] = {id, other};
    uint32_t sources[] = {0, 1};
    struct buf text = {0};

    for (size_t i = 0; i < 2; i++) {
        struct ring_object o = {0};

        if (ring_get(ring, ids[i], &o, &text, NULL) == 0) {
            sources[i] =
                series_source(o.key + o.name_at, o.key_len - o.name_at);
        }
    }
    buf_free(&text);
    return sources[0] == sources[1];
}

/* A clip is stored before its successor, so this cannot be a part of its
 * record. */
struct stamp intake_reach(struct intake *in, const struct ring_entry *e)
{
    struct ring *ring = in->keeping.ring;
    struct stamp s = ring_recorded(e);
    const struct clip_time own = {s.begin_ms, s.end_ms, true};
    int64_t length_ms = (int64_t)rule_of(&in->keeping, e->rule)->length_ms;
    struct ring_walk walk = {.after = e->id};
    uint64_t before = e->id;
    struct ring_entry next;

    if (!e->is_exact || s.end_ms == e->stamp.end_ms ||
        s.end_ms - s.begin_ms != length_ms) {
        return s;
    }
    walk.only_rule = e->rule + 1u;
    /* The files of a backlog may also have been stored out of order. */
    for (unsigned i = 0; i < 2 * SERIES_MAX; i++) {
        enum ring_step step =
            i < SERIES_MAX ? ring_next(ring, &walk, &next)
                           : ring_previous(ring, e->rule, &before, &next);
        int64_t next_ms;

        if (step != RING_FOUND) {
            continue;
        }
        next_ms = ring_recorded(&next).begin_ms;
        if (llabs(next_ms - s.end_ms) <= length_ms / 2 &&
            timebase_same_boot(ring_timebase(ring), s.epoch,
                               next.stamp.epoch) &&
            is_same_source(ring, e->id, next.id)) {
            next_ms = clip_time_reach(own, next_ms);
            s.end_ms = next_ms < e->stamp.end_ms ? next_ms : e->stamp.end_ms;
            break;
        }
    }
    return s;
}
