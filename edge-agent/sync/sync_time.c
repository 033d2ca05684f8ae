/* sync_time.c: learns the cluster's time, and saves it in sync.json. */
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/text.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/cert_time.h"
#include "edge-agent/sync/sync_internal.h"

#define MEMORY_MS (60 * 60 * 1000) /* sync.json, when little changed */
#define SKEW_NEWS_MS 2000
#define SEQUENCE_NEWS 10000

uint64_t sync_now(const struct sync *s, bool *known)
{
    if (s->heard) { /* no step of the system's clock moves it */
        *known = true;
        return s->heard_ms + (clock_elapsed_ms() - s->heard_at_ms);
    }
    return cert_time_now(clock_real_ms(), s->memory.skew_ms, s->memory.seen_ms,
                         known);
}

void sync_learn(struct sync *s, const struct http_head *head, uint64_t took_ms)
{
    const char *date = http_field(head, "Date");
    uint64_t ms;

    if (date == NULL || !text_parse_http_date(date, &ms) ||
        ms < CERT_TIME_FLOOR_MS) {
        return;
    }
    ms += 500; /* Date has whole seconds: the middle is the best guess */
    if (!s->heard || s->renew_again) {
        s->renew_ms = 0; /* the device may be awake for only seconds */
        s->renew_again = false;
    }
    timebase_confirm(ring_timebase(intake_ring(s->intake)), ms, took_ms);
    s->heard = true;
    s->heard_ms = ms;
    s->heard_at_ms = clock_elapsed_ms();
    s->memory.seen_ms = ms;
    s->memory.skew_ms = (int64_t)(ms - clock_real_ms());
}

void sync_remember(struct sync *s, bool now)
{
    const struct sync_memory *old = &s->stored;
    struct err err = {{0}};
    int64_t moved;

    s->memory.number = s->id.number;
    sync_count_time(s);
    moved = s->memory.skew_ms - old->skew_ms;
    if (!now && moved < SKEW_NEWS_MS && moved > -SKEW_NEWS_MS &&
        s->memory.sequence - old->sequence < SEQUENCE_NEWS &&
        s->memory.refused == old->refused &&
        clock_mono_ms() - s->memory_saved_ms < MEMORY_MS) {
        return;
    }
    if (sync_memory_save(s->data, &s->memory, &err) != 0) {
        log_line(LOG_WARN, "could not write sync.json", "err", err.text, NULL);
    }
    s->stored = s->memory;
    s->memory_saved_ms = clock_mono_ms();
}

void sync_used(struct sync *s, uint64_t id)
{
    if (id > s->memory.sequence) {
        s->memory.sequence = id;
        if (s->stored.sequence == 0) {
            sync_remember(s, true);
        }
    }
}
