/* sync_flush.c: a flush waits for the sources, for the spool, and for its
 * report. */
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/sync/sync_internal.h"
#include "edge-agent/sync/sync_listen.h"
#include "edge-agent/sync/sync_reference.h"

static void settle(struct flush_waiter *w, int code, const char *why)
{
    if (!w->settled) {
        w->settled = true;
        w->code = code;
        snprintf(w->why, sizeof w->why, "%s", code != 0 ? why : "");
    }
}

bool sync_flush_fail(struct sync *s, int code, const char *why)
{
    bool later = false;

    LIST_EACH (node, &s->waiters) {
        struct flush_waiter *w = LIST_OF(node, struct flush_waiter, node);
        if (s->landed > w->after) {
            settle(w, code, why);
        } else {
            later = true;
        }
    }
    return later;
}

/* Notes why something stays on the device. The first reason counts. */
static void leave(struct flush_waiter *w, const char *why)
{
    if (w->left == NULL) {
        w->left = why;
    }
}

/* Not even a flush sends a reference beyond the device's own limit. */
static bool is_barred(const struct sync *s, const struct flush_waiter *w,
                      uint64_t id)
{
    const struct spool_reference *r = spool_reference_find(s->spool, id);

    if (r == NULL || s->plan.busy_count > 0 ||
        sync_plan_admits(&s->plan, r->class_id, r, 0)) {
        return false;
    }
    /* A pause is brief, so only a flush that has failed does not wait for it.
     */
    return w->left != NULL ||
           sync_reference_allowance(s, id) < SYNC_REQUEST_MIN;
}

/* Returns true if all objects of @w are delivered, resting or barred. */
static bool is_drained(struct sync *s, struct flush_waiter *w)
{
    const struct index_entry *e;

    while ((e = spool_index_after(spool_held(s->spool), w->rested)) != NULL &&
           e->id <= w->through) {
        if (is_barred(s, w, e->id)) {
            leave(w,
                  "requested recordings stay on the device, because its "
                  "--fetch-limit is reached");
        } else if (!e->resting) {
            return false;
        }
        w->rested = e->id;
    }
    return true;
}

/* Extends @w to what the sources have stored for it. */
static void collect(struct sync *s, struct flush_waiter *w)
{
    const struct unspooled_debt debt = s->collect(s->arg);

    if (debt.coming) {
        return;
    }
    intake_flush(s->intake); /* withheld pieces would hold up the flush */
    /* The index shows an object only once it is durable. If the write fails,
     * those who wait for it are told. */
    (void)spool_commit(s->spool, NULL);
    w->through = spool_coming_id(s->spool) - 1;
    if (!debt.blocked) {
        w->collected = true;
        leave(w, debt.stuck);
    } else if (sync_is_idle(s) && s->large == NULL && s->suspended == NULL &&
               !spool_dirty(s->spool) && is_drained(s, w)) {
        w->collected = true; /* no delivery is left that could make room */
        leave(w,
              "files, lines or messages stay with their source, because the "
              "spool cannot accept them");
    }
}

static void judge_waiter(struct sync *s, struct flush_waiter *w)
{
    char why[SYNC_ERROR_MAX];
    const struct index_entry *oldest;

    if (s->barrier != NULL) {
        if (!s->settings_due && !s->telling) {
            settle(w, ERR_UNAVAILABLE, s->barrier);
        }
        return;
    }
    if (!w->collected && !sync_listen_awaits_orders(s->listen)) {
        collect(s, w);
    }
    if (!w->collected || !is_drained(s, w) ||
        sync_listen_owes_state(s->listen)) {
        return;
    }
    if (spool_unreadable_count(s->spool) > 0) {
        leave(w, SYNC_UNREADABLE);
    }
    if (w->left != NULL) {
        settle(w, ERR_UNAVAILABLE, w->left);
    }
    oldest = spool_index_after(spool_held(s->spool), 0);
    if (oldest != NULL && oldest->id <= w->through) {
        snprintf(why, sizeof why,
                 "%.120s; the refused objects stay on the device (godwit-edge "
                 "refused ls), and all other keys are delivered",
                 s->aside.why);
        settle(w, ERR_DENIED, why);
    }
    settle(w, s->memory.refused - s->aside.strays > w->refused ? ERR_DENIED : 0,
           "the cluster refused some objects (see the log); all others are "
           "delivered");
}

/* The device may be switched off next, so the cluster must learn now that the
 * backlog is gone. Returns true if the settled flush @w is to wait for that, or
 * for the policy that the answer names. Otherwise w->why says what is missing.
 */
static bool awaits_report(struct sync *s, struct flush_waiter *w)
{
    uint64_t now = clock_mono_ms();

    if (w->code != 0 || s->store != NULL) {
        s->reports.sent = false;
        return false;
    }
    if (w->report_until_ms == 0) {
        w->report_until_ms = now + SYNC_FLUSH_REPORT_MS;
        w->settled_after = s->exchanges;
        s->reports.sent = false;
        s->pause_until_ms = 0;
        if (sync_is_idle(s) && s->next == NULL) {
            (void)sync_care_start(&s->flights[0], false);
        }
        return true;
    }
    if (s->care_failed_by > w->settled_after) {
        snprintf(w->why, sizeof w->why, "%s",
                 *s->error != '\0' ? s->error : "the store has refused it");
        return false;
    }
    if (s->reported_by > w->settled_after && s->reports.sent &&
        !s->settings_due && !s->telling) {
        return false;
    }
    if (now >= w->report_until_ms) {
        snprintf(w->why, sizeof w->why,
                 "the store has not answered within %d seconds",
                 SYNC_FLUSH_REPORT_MS / 1000);
    }
    return now < w->report_until_ms;
}

void sync_flush_tell(struct sync *s)
{
    struct list_node told;

    if (sync_care_renews(s)) {
        return; /* the device may be switched off after a flush */
    }
    list_init(&told);
    LIST_EACH_SAFE (node, &s->waiters) {
        struct flush_waiter *w = LIST_OF(node, struct flush_waiter, node);
        if (w->report_until_ms == 0) {
            judge_waiter(s, w);
        }
        if (w->settled && !awaits_report(s, w)) {
            list_remove(node);
            list_push(&told, node);
        }
    }
    for (struct list_node *n; (n = list_pop(&told)) != NULL;) {
        struct flush_waiter *w = LIST_OF(n, struct flush_waiter, node);
        w->done(w->arg, w->code, w->why);
        free(w);
    }
}

void sync_flush(struct sync *s, sync_done done, void *arg)
{
    struct flush_waiter *w = mem_alloc(sizeof *w);

    w->after = s->exchanges;
    w->refused = s->memory.refused - s->aside.strays;
    w->done = done;
    w->arg = arg;
    list_push(&s->waiters, &w->node);
    s->settings_due |= s->barrier != NULL;
    if (spool_read_again(s->spool)) {
        sync_plan_anew(&s->plan);
    }
    sync_retry_refused(s);
    sync_listen_flush(s->listen);
    s->pause_until_ms = 0;
    loop_timer_set(s->loop, &s->wake, 0);
}

bool sync_is_flushing(const struct sync *s)
{
    return !list_empty(&s->waiters);
}

void sync_forget(struct sync *s, const void *arg)
{
    LIST_EACH_SAFE (node, &s->waiters) {
        struct flush_waiter *w = LIST_OF(node, struct flush_waiter, node);
        if (w->arg == arg) {
            list_remove(node);
            free(w);
        }
    }
}
