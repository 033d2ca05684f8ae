#include "store/logs/traffic.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/tables/registry/meta_cluster.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

#define ANSWER_MS 2000 /* the console asks again every three seconds */
/* A record may be shorter than its step by this much, because clocks differ and
 * a new server needs a moment to start. */
#define SLACK_MS 10000

static struct {
    pthread_mutex_t mutex; /* guards the rest */
    void (*read)(struct traffic *out);
    struct traffic recorded; /* the counters at the last sample */
    struct traffic_history history;
} own = {.mutex = PTHREAD_MUTEX_INITIALIZER};

/* ---- recording ---- */

static void read_counters(struct traffic *out)
{
    own.read(out);
    out->count[TRAFFIC_WATCHED_MS] = clock_mono_ms();
}

/* Returns the time of the sample. The mutex is held. */
static uint64_t sample(void)
{
    uint64_t now_ms = clock_real_ms();
    struct traffic counters, fresh;

    if (own.read != NULL) {
        read_counters(&counters);
        for (size_t i = 0; i < TRAFFIC_COUNTS; i++) {
            fresh.count[i] = counters.count[i] - own.recorded.count[i];
        }
        own.recorded = counters;
        traffic_history_add(&own.history, now_ms, &fresh);
    }
    return now_ms;
}

static uint64_t traffic_round(void *state)
{
    uint64_t step_ms = traffic_scales[TRAFFIC_HOUR].step_ms, now_ms;

    (void)state;
    pthread_mutex_lock(&own.mutex);
    now_ms = sample();
    pthread_mutex_unlock(&own.mutex);
    return step_ms - now_ms % step_ms;
}

const struct job_kind traffic_job = {
    JOB_NAME("traffic"),
    .purpose = "records the traffic for the console's charts",
    .place = JOB_EVERY_SERVER,
    .always = true,
    .round = traffic_round,
};

/* ---- answering ---- */

static int answer(void *arg, const uint8_t *question, size_t len,
                  struct buf *out, struct err *err)
{
    struct wire_reader in;
    struct traffic *steps;
    uint64_t asker_ms;
    uint8_t span;

    (void)arg;
    wire_init(&in, question, len);
    span = get_u8(&in);
    asker_ms = get_u64(&in);
    if (!wire_ok(&in) || span >= TRAFFIC_SPANS) {
        return err_set(err, ERR_BAD_INPUT, "it does not know this span");
    }
    steps = mem_calloc(TRAFFIC_STEPS_MAX, sizeof *steps);
    pthread_mutex_lock(&own.mutex);
    traffic_history_read(&own.history, span, sample(), asker_ms, steps);
    pthread_mutex_unlock(&own.mutex);
    for (size_t i = 0; i < traffic_scales[span].steps; i++) {
        for (size_t k = 0; k < TRAFFIC_COUNTS; k++) {
            put_u64(out, steps[i].count[k]);
        }
    }
    free(steps);
    return 0;
}

static const struct topic topic = {TOPIC_TRAFFIC, ANSWER_MS, answer};

void traffic_begin(struct store *store, void (*read)(struct traffic *out))
{
    pthread_mutex_lock(&own.mutex);
    own.read = read;
    own.recorded.count[TRAFFIC_WATCHED_MS] = clock_mono_ms();
    pthread_mutex_unlock(&own.mutex);
    topic_serve(store->cluster, &topic, NULL);
}

/* ---- asking ---- */

/* Returns since when @server may have served requests: UINT64_MAX if it serves
 * none, or is alone, so that a step without its record is simply empty. */
static uint64_t serves_since_ms(const struct meta_registry *r, uint32_t server)
{
    const struct meta_server *s = meta_registry_server(r, server);

    return s != NULL && (s->roles & META_SERVER_GATEWAY) != 0 ? s->joined_ms
                                                              : UINT64_MAX;
}

static void add_server(const struct traffic_scale *s,
                       const struct topic_answer *a, uint64_t since_ms,
                       struct traffic_report *out)
{
    struct wire_reader in;

    wire_init(&in, a->bytes.data, a->bytes.len);
    for (size_t i = 0; i < s->steps; i++) {
        uint64_t from_ms = out->begin_ms + i * s->step_ms;
        uint64_t to_ms = i + 1 < s->steps ? from_ms + s->step_ms : out->now_ms;
        struct traffic t;
        for (size_t k = 0; k < TRAFFIC_COUNTS; k++) {
            t.count[k] = get_u64(&in); /* 0 if there is no answer */
        }
        traffic_merge(&out->steps[i], &t);
        from_ms = since_ms > from_ms ? since_ms : from_ms;
        out->missing[i] +=
            from_ms <= to_ms &&
            (!wire_ok(&in) ||
             t.count[TRAFFIC_WATCHED_MS] + SLACK_MS < to_ms - from_ms);
    }
}

void traffic_report(struct store *store, enum traffic_span span,
                    struct traffic_report *out)
{
    const struct traffic_scale *s = &traffic_scales[span];
    struct meta_registry registry = {0};
    struct buf question = {0};
    uint64_t now_ms = clock_real_ms(), end = now_ms / s->step_ms + 1;

    *out = (struct traffic_report){
        .now_ms = now_ms,
        .begin_ms = (end > s->steps ? end - s->steps : 0) * s->step_ms};
    put_u8(&question, (uint8_t)span);
    put_u64(&question, now_ms);
    topic_ask(store->cluster, &topic, NULL, &question, &out->answers);
    if (store->cluster != NULL) {
        meta_registry_local(store->meta, &registry, NULL);
    }
    for (size_t i = 0; i < out->answers.count; i++) {
        const struct topic_answer *a = &out->answers.items[i];
        add_server(s, a, serves_since_ms(&registry, a->server), out);
    }
    meta_registry_free(&registry);
    buf_free(&question);
}
