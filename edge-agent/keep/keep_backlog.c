/* keep_backlog.c: what is asked for, as the status and a flush see it. */
#include "base/buf.h"
#include "base/clock.h"
#include "base/json/json_write.h"
#include "base/number.h"
#include "edge-agent/keep/keep_internal.h"

#define PAUSE_MS 20000 /* A flush waits so long for the end of a pause. */

void keep_backlog(const struct keep *k, struct unspooled *sum)
{
    struct unspooled asked = {0}, unprotected = {0};
    struct ring_usage u = {0};

    if (k == NULL || !ring_in_use(k->ring)) {
        return;
    }
    for (unsigned i = 0; i < RING_RULES_MAX; i++) {
        if (ring_usage(k->ring, i, &u)) {
            asked.objects += u.asked_objects;
            asked.bytes += u.asked_bytes;
        }
    }
    if (asked.objects > k->references.count) {
        asked.objects -= k->references.count;
        for (size_t i = 0; i < k->references.count; i++) {
            asked.bytes -=
                smaller_u64(asked.bytes, k->references.items[i].stored_size);
        }
        unspooled_add(sum, asked);
    }
    /* Requests may overlap, so their counts cannot be added up. */
    for (size_t i = 0; i < k->count; i++) {
        const struct keep_tally *t = &k->requests[i]->tally;

        unprotected.objects =
            larger_u64(unprotected.objects, t->unprotected_objects);
        unprotected.bytes = larger_u64(unprotected.bytes, t->unprotected_bytes);
    }
    unspooled_add(sum, unprotected);
}

void keep_flush(struct keep *k)
{
    if (k != NULL) {
        k->flush_counted = false;
    }
}

/* Fixes what the flush waits for, so that an endless trigger cannot hold it up.
 * Returns false while that is not known. */
static bool count_for_flush(struct keep *k, uint64_t waiting)
{
    if (k->flush_counted) {
        return true;
    }
    for (size_t i = 0; i < k->count; i++) {
        if (!keep_is_surveyed(k->requests[i]) || k->era.reverting) {
            return false;
        }
        waiting += k->requests[i]->tally.unprotected_objects;
    }
    k->flush_counted = true;
    k->flush_begin = timebase_now(ring_timebase(k->ring));
    k->flush_objects = waiting;
    return true;
}

void keep_collect(struct keep *k, struct unspooled_debt *debt)
{
    struct unspooled waiting = {0};
    bool unqueued;

    if (k == NULL || !ring_in_use(k->ring) || debt->coming) {
        return;
    }
    keep_backlog(k, &waiting);
    /* It also waits for an erasure, as the device may be switched off next. */
    if (!count_for_flush(k, waiting.objects) ||
        (k->references.paused &&
         (int64_t)clock_elapsed_ms() < k->flush_begin.end_ms + PAUSE_MS)) {
        debt->coming = true;
        return;
    }
    for (size_t i = 0; i < k->references.count; i++) {
        if (k->references.items[i].withdrawn && k->save_failed) {
            debt->stuck =
                "a cancelled recording stays queued, because the disk has "
                "failed";
        }
    }
    unqueued = waiting.objects > 0 && k->flush_objects > 0;
    if (!unqueued && !(k->references.paused && k->references.count > 0)) {
        return;
    }
    if (k->references.paused || keep_now(k).certainty != TIME_CONFIRMED) {
        debt->stuck =
            "requested recordings stay on the device until it has heard from "
            "the cluster";
    } else if (k->feed_failed && k->save_failed) {
        debt->stuck =
            "requested recordings stay on the device, because its disk has "
            "failed";
    } else if (!k->feed_failed &&
               (keep_queue_can_fill(k) || k->references.count == 0)) {
        debt->coming = true;
        keep_schedule(k, 0);
    } else {
        debt->blocked = true;
    }
}

static void put_figure(struct buf *out, struct json_writer *w, const char *name,
                       uint64_t value)
{
    if (w != NULL) {
        json_write_u64(w, name, value);
    } else {
        buf_printf(out, "godwit_edge_%s %llu\n", name,
                   (unsigned long long)value);
    }
}

void keep_figures(const struct keep *k, struct buf *out, struct json_writer *w)
{
    struct unspooled waiting = {0};
    uint64_t open[2] = {0};

    if (k == NULL || !ring_in_use(k->ring)) {
        return;
    }
    keep_backlog(k, &waiting);
    for (size_t i = 0; i < k->count; i++) {
        open[k->requests[i]->trigger] += !keep_is_finished(k->requests[i]);
    }
    put_figure(out, w, "asked_objects", waiting.objects + k->references.count);
    put_figure(out, w, "requests_open", open[false]);
    put_figure(out, w, "requests_saves", k->saves);
    put_figure(out, w, "triggers_open", open[true]);
    put_figure(out, w, "triggers_fired", k->triggers);
    put_figure(out, w, "triggers_refused", k->triggers_refused);
    if (k->fetch_limit > 0) {
        put_figure(out, w, "fetch_left_bytes", k->references.allowance_bytes);
    }
}
