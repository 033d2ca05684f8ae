/* sync_refused.c: sets refused objects aside, and tries them again.
 *
 * A refusal may last for months, so only a few of the objects are sent now and
 * then, as a probe. If the store takes one, all are tried again. */
#include <stdio.h>
#include <string.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json_write.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/sync/backlog.h"
#include "edge-agent/sync/sync_internal.h"

#define PROBE_FIRST_MS 4000
#define PROBE_MAX_MS (60 * 60 * 1000)
#define PROBE_OBJECTS 16
#define PROBE_BYTES (32U * 1024) /* its last object may exceed this */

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

void sync_refused(struct sync *s, uint64_t id, const char *why)
{
    const struct index_entry *e = spool_index_get(spool_held(s->spool), id);
    struct spool_object o = {.key = ""};
    struct buf text = {0};
    bool stray = false;

    sync_plan_end(&s->plan, id, false);
    if (e == NULL) {
        return; /* it was shed on its way */
    }
    if (e->refusal == 0) {
        stray = spool_get(s->spool, id, &o, &text, NULL) == 0 &&
                backlog_is_outside(s->id.drop_outside, o.key, o.key_len);
        tally_add(&s->refusals, o.key, o.key_len, why);
        s->aside.events++;
        buf_free(&text);
    }
    if (stray) {
        give_up(s, id);
        return;
    }
    spool_refuse(s->spool, id, why);
    snprintf(s->aside.why, sizeof s->aside.why, "%s", why);
    s->plan.some_rest = true;
    if (s->aside.due_ms == 0) {
        plan_probe(&s->aside);
    }
}

/* Wakes the objects that wait behind a refused one, and with @all the refused
 * ones, too. The plan lets the former rest again if they must still wait. */
static void wake(struct sync *s, bool all)
{
    struct index_entry *e;
    uint32_t step = 0;

    while ((e = spool_index_walk(spool_held(s->spool), &step)) != NULL) {
        e->resting = e->resting && e->refusal != 0 && !all;
    }
    sync_plan_anew(&s->plan);
}

void sync_retry_refused(struct sync *s)
{
    if (s->plan.some_rest) {
        wake(s, true);
        s->plan.some_rest = s->aside.probing = false;
        s->aside.due_ms = s->aside.pause_ms = 0;
    }
}

void sync_probe_refused(struct sync *s)
{
    struct sync_aside *a = &s->aside;
    struct index_entry *e;
    size_t count = 0, bytes = 0;

    if (a->due_ms == 0 || clock_mono_ms() < a->due_ms) {
        return;
    }
    if (spool_refused_count(s->spool) == 0) {
        sync_retry_refused(s);
        return;
    }
    if (spool_refused_after(s->spool, a->probed) == NULL) {
        a->probed = 0;
    }
    while (count++ < PROBE_OBJECTS && bytes < PROBE_BYTES &&
           (e = spool_refused_after(s->spool, a->probed)) != NULL) {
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
    uint64_t after = id > 0 ? id - 1 : 0;

    *count = 0;
    while ((e = spool_refused_after(s->spool, after)) != NULL &&
           (id == 0 || e->id == id)) {
        give_up(s, after = e->id);
        ++*count;
    }
    if (id != 0 && *count == 0) {
        return err_set(err, ERR_NOT_FOUND, "no refused object has the id %llu",
                       (unsigned long long)id);
    }
    wake(s, false);
    sync_remember(s, false);
    loop_timer_set(s->loop, &s->wake, 0);
    return spool_save(s->spool, err);
}

void sync_refused_put(const struct sync *s, struct json_writer *w)
{
    if (spool_refused_count(s->spool) > 0) {
        json_write_text(w, "set_aside_reason", s->aside.why);
    }
}
