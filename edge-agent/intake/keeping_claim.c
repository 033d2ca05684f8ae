/* keeping_claim.c: finds what a header or a keep rule declares of a clip's
 * time. */
#include <stdlib.h>
#include <string.h>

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
        "a clip's name or header gives no time in the past year, so the agent "
        "dates it itself; check the keep rule's start and zone, and the clocks",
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

    if (*start_ms == 0 && rule->start[0] != '\0') {
        char *name = mem_strndup(o->key + o->name_at, o->key_len - o->name_at);

        *start_ms = name_time_read(
            rule->start, rule->zone, name,
            rule->has_other_clock ? (uint64_t)own.end_ms : clock_ms);
        mem_wipe(name, strlen(name));
        free(name);
    }
    if (*start_ms != 0 && !rule->has_other_clock) {
        c.start = CLIP_START_SURE;
        c.start_ms =
            locate_by_own_clock(times, &o->entry.stamp, clock_ms, *start_ms);
    } else if (*start_ms != 0 && own.certainty != TIME_UNKNOWN) {
        c.start = own.certainty == TIME_CONFIRMED ? CLIP_START_SURE
                                                  : CLIP_START_UNSURE;
        c.start_ms = o->entry.stamp.end_ms - (own.end_ms - (int64_t)*start_ms);
    }
    return c;
}

struct clip_claim keeping_claim(struct keeping *k,
                                const struct keeping_put *put,
                                const struct ring_object *o)
{
    const struct edge_keep *rule = rule_of(k, o->entry.rule);
    uint64_t clock_ms =
        put->object.time_ms != 0 ? put->object.time_ms : clock_real_ms();
    uint64_t start_ms = put->duration.start_ms;
    struct clip_claim c = find_start(k, o, clock_ms, &start_ms);

    c.length_ms =
        (int64_t)(put->duration.kind == DURATION_DECLARED ? put->duration.ms
                                                          : rule->length_ms);
    if ((start_ms != 0 || rule->start[0] != '\0') && !is_playlist(o) &&
        !clip_start_is_usable(
            (struct clip_time){.end_ms = o->entry.stamp.end_ms}, c)) {
        warn_of_start(k, rule);
    }
    return c;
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
