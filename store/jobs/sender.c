#include "store/jobs/sender.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/rng.h"
#include "meta/meta.h"
#include "store/jobs/job_clock.h"
#include "store/store.h"

#define CLOSE_POLL_MS 5

void sender_init(struct sender *s, const struct sender_kind *kind,
                 struct store *store, struct job *job)
{
    *s = (struct sender){.kind = kind, .store = store, .job = job};
    CHECK(pthread_mutex_init(&s->mutex, NULL) == 0);
}

bool sender_is_stopping(void *sender)
{
    struct sender *s = sender;
    bool is;

    pthread_mutex_lock(&s->mutex);
    is = s->stopping;
    pthread_mutex_unlock(&s->mutex);
    return is;
}

bool sender_leads(const struct sender *s, struct meta *part, uint64_t *term)
{
    struct meta_stats stats;

    meta_stats(part, &stats);
    if (term != NULL) {
        *term = stats.term;
    }
    return s->store->cluster == NULL || stats.leader;
}

void sender_add_lane(struct sender *s, struct sender_lane *l, struct meta *part)
{
    *l = (struct sender_lane){.next = s->lanes, .sender = s, .part = part};
    pthread_mutex_lock(&s->mutex);
    s->lanes = l;
    pthread_mutex_unlock(&s->mutex);
}

bool sender_lane_is_running(struct sender_lane *l)
{
    bool is;

    pthread_mutex_lock(&l->sender->mutex);
    is = l->running > 0;
    pthread_mutex_unlock(&l->sender->mutex);
    return is;
}

void sender_lane_back_off(struct sender_lane *l, uint64_t first_ms,
                          uint64_t most_ms)
{
    l->next_ms = job_clock_ms() + rng_pause_ms(l->fails++, first_ms, most_ms);
}

void sender_lane_recover(struct sender_lane *l)
{
    l->fails = 0;
    l->next_ms = 0;
}

static void remove_lane(struct sender *s, struct sender_lane **at)
{
    struct sender_lane *l = *at;

    pthread_mutex_lock(&s->mutex);
    *at = l->next;
    pthread_mutex_unlock(&s->mutex);
    s->kind->free(l);
}

void sender_poll(struct sender *s, void *arg)
{
    for (unsigned i = 0; i < meta_partitions(s->store->meta); i++) {
        struct meta *part = meta_partition(s->store->meta, i);
        uint64_t term;
        if (sender_leads(s, part, &term)) {
            s->kind->poll(s, part, term, arg);
        }
    }
    for (struct sender_lane **at = &s->lanes; *at != NULL;) {
        if (s->kind->keep(*at) || sender_lane_is_running(*at)) {
            (*at)->seen = false;
            at = &(*at)->next;
        } else {
            remove_lane(s, at);
        }
    }
}

void sender_leave(void *sender)
{
    struct sender *s = sender;

    pthread_mutex_lock(&s->mutex);
    s->stopping = true;
    for (struct sender_lane *l = s->lanes; l != NULL; l = l->next) {
        s->kind->interrupt(l);
    }
    pthread_mutex_unlock(&s->mutex);
}

void sender_close(struct sender *s)
{
    while (s->lanes != NULL) {
        if (sender_lane_is_running(s->lanes)) {
            clock_sleep_ms(CLOSE_POLL_MS); /* sender_leave has interrupted it */
        } else {
            remove_lane(s, &s->lanes);
        }
    }
    pthread_mutex_destroy(&s->mutex);
}
