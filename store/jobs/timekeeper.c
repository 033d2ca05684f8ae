#include "store/jobs/timekeeper.h"

#include <stdio.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/text.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/registry/command_clock.h"
#include "meta/tables/registry/meta_clock.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

#define TELL_EVERY_MS ((uint64_t)15000)
#define TOLD_AGAIN_MS 1000
#define COMPLAIN_EVERY_MS ((uint64_t)86400000)
#define LEADER_TELLS_MS 20000 /* and a look each LOOK_MS */
#define LOOK_MS 250

/* ---- do the clocks agree? ---- */

enum time_trouble time_judge(const struct time_facts *f)
{
    if (f->agreed_ms == 0) {
        return TIME_GOOD;
    }
    if (f->latest_ms > f->agreed_ms + TIMEKEEPER_APART_MS) {
        return TIME_WAS_AHEAD;
    }
    if (f->own_ms > f->agreed_ms + TIMEKEEPER_APART_MS) {
        return TIME_OWN_AHEAD;
    }
    return f->own_ms + TIMEKEEPER_APART_MS < f->agreed_ms ? TIME_OWN_BEHIND
                                                          : TIME_GOOD;
}

const char *time_advice(const struct time_facts *f, char says[TIME_SAYS_MAX])
{
    char own[TEXT_TIME_MAX], agreed[TEXT_TIME_MAX], latest[TEXT_TIME_MAX];

    text_iso8601(f->own_ms, own);
    text_iso8601(f->agreed_ms, agreed);
    text_iso8601(f->latest_ms, latest);
    switch (time_judge(f)) {
        case TIME_WAS_AHEAD:
            snprintf(says, TIME_SAYS_MAX,
                     "the store's time has jumped backwards: it is now %s, but "
                     "it had already reached %s",
                     agreed, latest);
            return "new objects are still stamped with the later time. If the "
                   "clocks are correct now, run godwit clock set-back; "
                   "otherwise correct the clocks";
        case TIME_OWN_AHEAD:
            snprintf(says, TIME_SAYS_MAX,
                     "this machine's clock says %s, but the store's time is %s",
                     own, agreed);
            return f->alone
                       ? "the clock was changed while the server was running: "
                         "if the new time is correct, restart the server"
                       : "correct this machine's clock; if it is already "
                         "right, correct the other servers' clocks and restart "
                         "those servers";
        case TIME_OWN_BEHIND:
            snprintf(says, TIME_SAYS_MAX,
                     "this machine's clock says %s, but the store's time is %s",
                     own, agreed);
            return "correct this machine's clock; if it is already right, "
                   "correct the other servers' clocks";
        default:
            snprintf(says, TIME_SAYS_MAX, "the clocks agree");
            return "";
    }
}

void timekeeper_facts(struct store *store, struct time_facts *out)
{
    struct meta_stats stats;

    meta_stats(store->meta, &stats);
    *out = (struct time_facts){.own_ms = clock_real_ms(),
                               .agreed_ms = stats.clock_ms,
                               .latest_ms = stats.latest_ms,
                               .alone = store->cluster == NULL};
    if (!stats.leader && stats.leader_server == 0) {
        out->agreed_ms = 0; /* nobody tells it now */
    }
}

void timekeeper_json(struct store *store, struct json_writer *w)
{
    char says[TIME_SAYS_MAX];
    struct time_facts f;
    const char *todo;

    timekeeper_facts(store, &f);
    todo = time_advice(&f, says);
    json_write_u64(w, "own_ms", f.own_ms);
    json_write_u64(w, "agreed_ms", f.agreed_ms);
    json_write_u64(w, "latest_ms", f.latest_ms);
    json_write_text(w, "says", says);
    json_write_text(w, "todo", todo);
}

/* ---- what is told ---- */

static void put_own(struct store *store, struct buf *out)
{
    struct command_clock own = {.time_ms = clock_vouch_ms()};

    meta_clock_follow(store->meta, &own, 1, out);
}

static void tell(struct store *store)
{
    struct buf command = {0};
    struct err err = {{0}};

    put_own(store, &command);
    if (propose_and_free(store->meta, &command, &err) != 0) {
        log_errf(LOG_WARN, "could not record this server's clock reading", "%s",
                 err.text);
    }
}

static bool is_stopping(struct store *store)
{
    bool stop;

    pthread_mutex_lock(&store->opener_mutex);
    stop = store->stopping;
    pthread_mutex_unlock(&store->opener_mutex);
    return stop;
}

void timekeeper_begin(struct store *store)
{
    uint64_t end = clock_mono_ms() + LEADER_TELLS_MS;

    if (store->cluster == NULL) {
        tell(store);
        return;
    }
    while (meta_clock_ms(store->meta) > clock_real_ms() + TIMEKEEPER_APART_MS &&
           clock_mono_ms() < end && !is_stopping(store)) {
        clock_sleep_ms(LOOK_MS);
    }
}

void timekeeper_tell_soon(struct store *store)
{
    uint64_t now = clock_mono_ms();
    unsigned long long last = atomic_load(&store->told_ms);

    if (store->cluster != NULL || now - last < TOLD_AGAIN_MS ||
        !atomic_compare_exchange_strong(&store->told_ms, &last, now)) {
        return;
    }
    for (unsigned i = 0; i < meta_partitions(store->meta); i++) {
        struct buf command = {0};

        put_own(store, &command);
        propose_later(meta_partition(store->meta, i), &command);
    }
}

uint64_t timekeeper_now_ms(struct store *store)
{
    uint64_t own = clock_real_ms();
    uint64_t most = meta_clock_ms(store->meta) + 2 * TELL_EVERY_MS;

    return own < most ? own : most;
}

/* ---- the job ---- */

struct timekeeper {
    struct store *store;
    struct job *job;
    uint64_t complain_at_ms;
    enum time_trouble told;
};

static uint64_t timekeeper_round(void *state)
{
    struct timekeeper *t = state;
    uint64_t now = clock_mono_ms();
    char says[TIME_SAYS_MAX];
    struct time_facts facts;
    enum time_trouble trouble;
    const char *todo;

    if (t->store->cluster == NULL) {
        tell(t->store);
    }
    timekeeper_facts(t->store, &facts);
    trouble = time_judge(&facts);
    if (trouble != t->told ||
        (trouble != TIME_GOOD && now >= t->complain_at_ms)) {
        todo = time_advice(&facts, says);
        log_errf(trouble == TIME_GOOD ? LOG_INFO : LOG_WARN, "clock", "%s%s%s",
                 says, *todo != '\0' ? ": " : "", todo);
        t->told = trouble;
        t->complain_at_ms = now + COMPLAIN_EVERY_MS;
    }
    return TELL_EVERY_MS;
}

const struct job_kind timekeeper_job = {
    JOB_NAME("timekeeper"),
    .purpose = "records this server's clock reading in the catalogue",
    .place = JOB_EVERY_SERVER,
    .always = true,
    JOB_STATE(struct timekeeper),
    .round = timekeeper_round,
};
