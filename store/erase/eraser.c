#include "store/erase/eraser.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "store/erase/erase_walk.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

#define LOOK_MS 1000
/* A hold that ended, or a catalogue that did not answer, is noticed after. */
#define AGAIN_MS 10000
/* Going over a request can read a whole bucket. So the next time is later by
 * this factor of the processor time for blocked ones, up to a period. */
#define AGAIN_TIMES 500
#define PAGE 100 /* requests */

struct eraser {
    struct store *store;
    struct job *job;
    uint64_t again_ms;   /* when blocked ones are gone over */
    uint64_t blocked_us; /* of a processor, for those in this round */
    struct metric *erased;
};

/* A pass of one request. */
struct pass {
    struct eraser *eraser;
    const struct meta_erase *erase;
    struct command_erased items[META_DELETE_MAX];
    size_t count;
    bool begun;
    /* The newest delete marker of the key that the walk has reached. It stays
     * as long as it hides a version, which a lock may keep. */
    struct command_erased marker;
    bool hides;       /* @marker does */
    bool left_marker; /* this walk has left one */
};

static void drop_items(struct pass *p)
{
    for (size_t i = 0; i < p->count; i++) {
        free((char *)p->items[i].key.p);
    }
    p->count = 0;
}

static int propose(struct pass *p, bool end, struct err *err)
{
    int rc = PROPOSE(
        p->eraser->store->meta, err, ERASE_SOME, .request = p->erase->id,
        .flags = command_erase_flags(!p->begun, end),
        .items = COMMAND_LIST(p->items, p->count), .time_ms = clock_real_ms());

    p->begun = true;
    metric_add(p->eraser->erased, rc == 0 ? p->count : 0);
    drop_items(p);
    return rc;
}

static int add_item(struct pass *p, struct command_erased item, struct err *err)
{
    p->items[p->count++] = item;
    return p->count == META_DELETE_MAX ? propose(p, false, err) : 0;
}

static int end_key(struct pass *p, struct err *err)
{
    struct command_erased marker = p->marker;

    p->marker.key.p = NULL;
    if (marker.key.p != NULL && !p->hides) {
        return add_item(p, marker, err);
    }
    p->left_marker |= marker.key.p != NULL;
    free((char *)marker.key.p);
    return 0;
}

static int add_version(void *arg, const struct meta_list_entry *e,
                       enum meta_erased_how how, struct err *err)
{
    struct pass *p = arg;
    const char *key = (const char *)p->marker.key.p;
    int rc = key != NULL && strcmp(key, e->name) != 0 ? end_key(p, err) : 0;
    struct command_erased item;

    if (rc != 0) {
        return rc;
    }
    item = (struct command_erased){bytes_of(mem_strdup(e->name)), e->version,
                                   e->modified_ms, e->size_bytes, how};
    if (e->is_marker && p->marker.key.p == NULL) {
        p->marker = item;
        p->hides = false;
        return 0;
    }
    p->hides |= !e->is_marker;
    return add_item(p, item, err);
}

static bool pass_stops(void *arg)
{
    const struct pass *p = arg;

    return !job_goes_on(p->eraser->job);
}

/* Who took the request may have died before all partitions had said what was
 * there. Nobody was told that it was taken, so they may say it now. */
static int see_places(struct eraser *e, struct meta_erase *erase,
                      struct err *err)
{
    struct meta_erase now;
    int rc;

    if (!erase->unplaced) {
        return 0;
    }
    rc = PROPOSE(e->store->meta, err, ERASE_PLACE,
                 .bucket = bytes_of(erase->bucket), .request = erase->id);
    if (rc == 0) {
        rc = meta_erase_get(e->store->meta, erase->id, &now, err);
    }
    if (rc == 0) {
        meta_erase_free(erase);
        *erase = now;
    }
    return rc;
}

/* Each walk counts anew what is kept. One that leaves a marker proposes all
 * else, so that the next one finds what is still below it. */
static int walk(struct pass *p, struct err *err)
{
    int rc;

    p->begun = p->left_marker = false;
    rc = erase_walk(&(struct erase_walk){.store = p->eraser->store,
                                         .erase = p->erase,
                                         .stopping = pass_stops,
                                         .version = add_version,
                                         .upload = erase_upload,
                                         .arg = p},
                    err);
    rc = rc == 0 ? end_key(p, err) : rc;
    return rc == 0 && p->left_marker ? propose(p, false, err) : rc;
}

/* Is something kept? If not, a marker that was left goes in the next round. */
static bool is_blocked(struct meta *m, uint64_t id)
{
    struct meta_erase now = {.id = 0};
    bool is =
        meta_erase_get(m, id, &now, NULL) == 0 && now.held + now.retained > 0;

    meta_erase_free(&now);
    return is;
}

static void go_over(struct eraser *e, struct meta_erase *erase)
{
    struct pass *p = mem_alloc(sizeof *p);
    struct err err = {{0}};
    int rc = see_places(e, erase, &err);

    p->eraser = e;
    p->erase = erase;
    rc = rc == 0 ? walk(p, &err) : rc;
    rc = rc == 0 && p->left_marker ? walk(p, &err) : rc;
    if (rc == 0 && (!p->left_marker || is_blocked(e->store->meta, erase->id))) {
        rc = propose(p, true, &err);
    }
    if (rc != 0 && rc != ERR_BUSY && rc != ERR_PRECONDITION &&
        rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "erasure", "%llu: %s", (unsigned long long)erase->id,
                 err.text);
    }
    drop_items(p);
    free((char *)p->marker.key.p);
    free(p);
}

/* Is it time for it? After a restore, a lock that blocked it may be lost, or a
 * policy be an old one. So only new requests of people run until deletion is
 * resumed. */
static bool is_due(struct eraser *e, const struct meta_erase *erase,
                   uint64_t cluster_ms, bool again)
{
    bool running = erase->state == META_ERASE_RUNNING;

    if (running && erase->selector != META_ERASE_POLICY) {
        return true;
    }
    return (running ||
            (erase->until_ms != 0 && erase->until_ms <= cluster_ms) ||
            (again && erase->held > 0)) &&
           store_may_delete(e->store, NULL);
}

/* The open requests after *@after; gives how many. */
static size_t see_page(struct eraser *e, bool again, uint64_t *after)
{
    struct meta_erase *list = NULL;
    uint64_t now_ms;
    size_t count = 0;

    if (meta_erase_pending(e->store->meta, *after, PAGE, &list, &count, NULL) !=
        0) {
        return 0;
    }
    now_ms = meta_clock_ms(e->store->meta);
    for (size_t i = 0; i < count; i++) {
        if (job_goes_on(e->job) && is_due(e, &list[i], now_ms, again)) {
            bool blocked = list[i].state == META_ERASE_BLOCKED;
            uint64_t began_us = clock_worked_us();
            go_over(e, &list[i]);
            e->blocked_us += blocked ? clock_worked_us() - began_us : 0;
        }
        *after = list[i].id;
        meta_erase_free(&list[i]);
    }
    free(list);
    return count;
}

static uint64_t eraser_round(void *state)
{
    struct eraser *e = state;
    uint64_t now = clock_mono_ms(), after = 0;
    bool again = now >= e->again_ms;

    e->blocked_us = 0;
    while (see_page(e, again, &after) == PAGE && job_goes_on(e->job)) {
    }
    if (again) {
        uint64_t rest_ms = e->blocked_us * AGAIN_TIMES / 1000;
        uint64_t most_ms = e->store->options->erase_interval_ms;
        e->again_ms = now + AGAIN_MS + (rest_ms < most_ms ? rest_ms : most_ms);
    }
    return LOOK_MS;
}

static void eraser_begin(void *state)
{
    struct eraser *e = state;

    e->erased =
        metric_counter("godwit_erased_versions_total", NULL,
                       "Object versions selected for permanent erasure.");
    e->store->eraser = e;
}

static void eraser_close(void *state)
{
    struct eraser *e = state;

    e->store->eraser = NULL;
}

const struct job_kind eraser_job = {
    JOB_NAME("eraser"),
    .purpose = "carries out requests to erase objects permanently",
    .place = JOB_LEADER,
    JOB_STATE(struct eraser),
    .begin = eraser_begin,
    .round = eraser_round,
    .close = eraser_close,
};

void eraser_wake(struct eraser *e)
{
    if (e != NULL) {
        job_wake(e->job);
    }
}

/* ---- what a policy has ended ---- */

/* Is a request of the bucket's policy at work? It takes what is due by now. */
static int is_asked(struct store *store, const char *bucket, bool *asked,
                    struct err *err)
{
    struct meta_erase *list = NULL;
    size_t count = 0;
    int rc = meta_erase_pending(store->meta, 0, META_ERASE_OPEN_MAX, &list,
                                &count, err);

    *asked = false;
    for (size_t i = 0; i < count; i++) {
        *asked = *asked || (list[i].selector == META_ERASE_POLICY &&
                            strcmp(list[i].bucket, bucket) == 0);
        meta_erase_free(&list[i]);
    }
    free(list);
    return rc;
}

int eraser_ask_ended(struct store *store, const char *bucket, struct err *err)
{
    const struct command_erase e = {
        .bucket = bytes_of(bucket),
        .selector = META_ERASE_POLICY,
        .key = bytes_of(""),
        .field = bytes_of(""),
        .value = bytes_of(""),
        .reason = bytes_of("expired under the bucket's policy"),
        .by = bytes_of("")};
    bool asked;
    int rc = is_asked(store, bucket, &asked, err);

    if (rc != 0 || asked) {
        return rc;
    }
    rc = PROPOSE(store->meta, err, ERASE_BEGIN, .erase = e,
                 .time_ms = clock_real_ms());
    eraser_wake(store->eraser);
    return rc;
}
