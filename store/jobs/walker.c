#include "store/jobs/walker.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/tables/objects/meta_cursor.h"
#include "store/jobs/job.h"
#include "store/store.h"

struct walk {
    const struct walk_kind *kind;
    char bucket[META_BUCKET_MAX + 1];
    uint64_t tag;
    struct walk_place *places; /* of each partition; NULL until it has begun */
    uint64_t term;             /* of the catalogue, when those were opened */
    void *state;
    unsigned turn; /* the partition that takes the next step */
    /* How many ends of this walk are to come, and how many of them the round
     * waits for. The walk is dropped when none is to come. */
    unsigned passes, awaited;
    /* Steps that have failed in a row, and passes that have left items. */
    unsigned fails, incomplete;
    uint64_t retry_ms; /* it rests until then, by job_clock_ms */
};

struct walker {
    struct walker_options o;
    unsigned partitions;
    struct walk **walks; /* ordered by bucket and name */
    size_t count;
    size_t rule_turn; /* where the search for a new rule's walk begins */
};

/* ---- the list of walks ---- */

static void close_walk(const struct walker *w, struct walk *k)
{
    for (unsigned i = 0; k->places != NULL && i < w->partitions; i++) {
        walk_place_free(&k->places[i]);
    }
    free(k->places);
    free(k->state);
    k->places = NULL;
    k->state = NULL;
    k->turn = 0;
}

static void drop_ended(struct walker *w)
{
    size_t kept = 0, turn = 0;

    for (size_t i = 0; i < w->count; i++) {
        if (w->walks[i]->passes == 0) {
            close_walk(w, w->walks[i]);
            free(w->walks[i]);
        } else {
            turn += i < w->rule_turn;
            w->walks[kept++] = w->walks[i];
        }
    }
    w->count = kept;
    w->rule_turn = turn;
}

static void drop_all(struct walker *w)
{
    for (size_t i = 0; i < w->count; i++) {
        w->walks[i]->passes = 0;
    }
    drop_ended(w);
}

static int compare(const struct walk *k, const char *bucket,
                   enum walk_name name)
{
    int order = strcmp(k->bucket, bucket);

    return order != 0 ? order : (int)k->kind->name - (int)name;
}

static struct walk *find_or_add(struct walker *w, const struct walk_kind *kind,
                                const char *bucket)
{
    size_t low = 0, high = w->count;
    struct walk *k;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = compare(w->walks[middle], bucket, kind->name);
        if (order == 0) {
            return w->walks[middle];
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    k = mem_alloc(sizeof *k);
    k->kind = kind;
    snprintf(k->bucket, sizeof k->bucket, "%s", bucket);
    w->walks = mem_realloc(w->walks, (w->count + 1) * sizeof(struct walk *));
    memmove(&w->walks[low + 1], &w->walks[low],
            (w->count++ - low) * sizeof(struct walk *));
    w->walks[low] = k;
    w->rule_turn += low < w->rule_turn;
    return k;
}

/* A bucket that has taken the name of another gets another tag. */
static int plan(const struct walker *w, const struct walk_kind *kind,
                const struct meta_bucket *b, uint64_t *tag, struct err *err)
{
    int rc = kind->plan(w->o.arg, b, tag, err);
    uint8_t created[sizeof(uint64_t)];

    if (rc == 0 && *tag != 0) {
        store_u64(created, b->created_ms);
        *tag = crc64nvme(*tag, created, sizeof created) | 1;
    }
    return rc;
}

/* What was done by other rules does not count, and neither do its failures. */
static void adopt_tag(const struct walker *w, struct walk *k, uint64_t tag)
{
    if (tag != k->tag) {
        close_walk(w, k);
        k->tag = tag;
        k->passes = (unsigned)smaller_u64(k->passes, 1);
        k->fails = k->incomplete = 0;
        k->retry_ms = 0;
    }
}

void walker_add(struct walker *w, const struct walk_kind *kind,
                const struct meta_bucket *bucket)
{
    uint64_t tag = 0;
    int rc = plan(w, kind, bucket, &tag, &(struct err){{0}});
    struct walk *k;

    if (rc == 0 && tag == 0) {
        return;
    }
    /* After a failure, the walk's turn plans again and reports it. */
    k = find_or_add(w, kind, bucket->name);
    if (rc == 0) {
        adopt_tag(w, k, tag);
    }
    k->passes = k->places != NULL && !kind->is_for_new_rule ? 2 : 1;
}

struct search {
    struct walker *walker;
    void (*add)(struct walker *w, const struct meta_bucket *bucket);
    int rc;
};

static int offer_bucket(void *search, const char *name, struct err *err)
{
    struct search *s = search;
    struct meta_bucket b = {0};
    struct err why = {{0}};
    int rc = meta_bucket_get(s->walker->o.store->meta, name, &b, &why);

    if (rc == 0) {
        s->add(s->walker, &b);
    } else if (rc != ERR_NO_BUCKET) {
        s->rc = err_set(err, rc, "%s: %s", name, why.text);
    }
    meta_bucket_free(&b);
    return job_goes_on(s->walker->o.job) ? 0 : ERR_CLOSED;
}

int walker_each_bucket(struct walker *w,
                       void (*add)(struct walker *w,
                                   const struct meta_bucket *bucket),
                       struct err *err)
{
    struct search s = {.walker = w, .add = add};
    int rc = meta_each_bucket(w->o.store->meta, offer_bucket, &s, err);

    return rc != 0 ? rc : s.rc;
}

bool walker_has_walks(const struct walker *w)
{
    return w->count > 0;
}

void walker_retry_now(struct walker *w)
{
    for (size_t i = 0; i < w->count; i++) {
        w->walks[i]->retry_ms = 0;
    }
}

/* ---- one turn ---- */

static bool goes_on(const struct walker *w)
{
    return job_goes_on(w->o.job) && w->o.may_walk(w->o.arg);
}

static void rest(const struct walker *w, struct walk *k, unsigned earlier)
{
    k->retry_ms = job_clock_ms() +
                  backoff_ms(earlier, w->o.retry_first_ms, w->o.retry_most_ms);
    k->awaited = 0;
}

static struct walk_site site_of(const struct walker *w, const struct walk *k,
                                unsigned partition)
{
    return (struct walk_site){meta_partition(w->o.store->meta, partition),
                              k->bucket, k->kind->name};
}

static struct walk_step step_of(const struct walker *w, const struct walk *k,
                                const struct meta_bucket *b)
{
    struct walk_step s = {
        .arg = w->o.arg, .job = w->o.job, .bucket = b, .state = k->state};

    for (unsigned i = 0; k->places != NULL && i < w->partitions; i++) {
        const struct walk_counts *c = &k->places[i].counts;
        s.counts.items += c->items;
        s.counts.bytes += c->bytes;
        s.counts.found += c->found;
        s.counts.failed += c->failed;
        s.counts.spent_ms += c->spent_ms;
    }
    return s;
}

static uint64_t request_of(const struct walker *w, const struct walk *k,
                           const struct meta_bucket *b)
{
    return k->kind->request != NULL ? k->kind->request(w->o.arg, b) : 0;
}

static uint64_t term_of(const struct walker *w)
{
    struct meta_stats stats;

    meta_stats(meta_partition(w->o.store->meta, 0), &stats);
    return stats.term;
}

static int open_walk(const struct walker *w, struct walk *k,
                     const struct meta_bucket *b, struct err *err)
{
    struct walk_step s;
    bool is_resumed = false;
    int rc;

    CHECK(k->places == NULL);
    k->term = term_of(w);
    k->state = mem_alloc(k->kind->state_size + 1);
    s = step_of(w, k, b);
    rc = k->kind->begin != NULL ? k->kind->begin(&s, err) : 0;
    k->places = mem_calloc(w->partitions, sizeof *k->places);
    for (unsigned i = 0; i < w->partitions && rc == 0; i++) {
        const struct walk_site site = site_of(w, k, i);
        rc = walk_place_open(&site, k->tag, &k->places[i], err);
        if (k->places[i].is_stored) {
            is_resumed = true;
        } else {
            k->places[i].request = request_of(w, k, b);
        }
    }
    if (rc != 0) {
        close_walk(w, k);
    } else if (is_resumed && !k->kind->is_for_new_rule) {
        /* It does not cover what has become due since it began. */
        k->passes = 2;
        k->awaited = k->awaited > 0 ? 2 : 0;
    }
    return rc;
}

/* Moves the turn to a partition that has not ended, if there is one. */
static bool find_partition(const struct walker *w, struct walk *k)
{
    for (unsigned n = 0; n < w->partitions; n++) {
        if (!k->places[k->turn].has_ended) {
            return true;
        }
        k->turn = (k->turn + 1) % w->partitions;
    }
    return false;
}

/* A bucket that a later partition has not got yet is empty there. */
static bool lacks_bucket(const struct walker *w, const struct walk_site *site)
{
    struct meta_bucket b = {0};
    bool lacks =
        site->part != meta_partition(w->o.store->meta, 0) &&
        meta_bucket_get(site->part, site->bucket, &b, NULL) == ERR_NO_BUCKET;

    meta_bucket_free(&b);
    return lacks;
}

static int save_place(const struct walker *w, const struct walk_site *site,
                      struct walk_place *place, struct err *err)
{
    int rc = walk_place_save(site, place, err);

    if (rc == ERR_NO_BUCKET && lacks_bucket(w, site)) {
        place->is_stored = false;
        return 0;
    }
    return rc;
}

/* A restart must not move the bound of a partition that has had no turn. */
static int save_others(const struct walker *w, struct walk *k, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < w->partitions && rc == 0; i++) {
        const struct walk_site site = site_of(w, k, i);
        if (!k->places[i].is_stored) {
            rc = save_place(w, &site, &k->places[i], err);
        }
    }
    return rc;
}

static int take_step(const struct walker *w, struct walk *k,
                     const struct meta_bucket *b, struct err *err)
{
    const struct walk_site site = site_of(w, k, k->turn);
    struct walk_place *place = &k->places[k->turn];
    struct walk_step s = step_of(w, k, b);
    uint64_t began_ms = clock_mono_ms();
    int rc;

    CHECK(!place->has_ended);
    k->turn = (k->turn + 1) % w->partitions;
    s.part = site.part;
    s.place = walk_place_copy(place);
    rc = k->kind->step(&s, err);
    if (rc == ERR_NO_BUCKET && lacks_bucket(w, &site)) {
        s.place.has_ended = true;
        rc = 0;
    }
    if (rc != 0) {
        walk_place_free(&s.place);
        return rc;
    }
    walk_place_free(place);
    *place = s.place;
    place->counts.spent_ms += clock_mono_ms() - began_ms;
    if (s.rests && !place->has_ended) {
        rest(w, k, k->fails++);
    } else {
        k->fails = 0;
    }
    /* A walk that needs only one step in each partition writes nothing. */
    if (place->has_ended && (!place->is_stored || !find_partition(w, k))) {
        return 0;
    }
    rc = save_place(w, &site, place, err);
    return rc == 0 && k->kind->is_for_new_rule ? save_others(w, k, err) : rc;
}

/* The places go first. If they outlived the walk, a later one by the same rules
 * would take them for its own. */
static int end_walk(const struct walker *w, struct walk *k,
                    const struct meta_bucket *b, struct err *err)
{
    struct walk_step s = step_of(w, k, b);
    int rc = 0;

    for (unsigned i = 0; i < w->partitions && rc == 0; i++) {
        const struct walk_site site = site_of(w, k, i);
        s.is_outdated |= k->places[i].request != request_of(w, k, b);
        rc = walk_place_remove(&site, &k->places[i], err);
    }
    if (rc == 0 && k->kind->end != NULL) {
        rc = k->kind->end(&s, err);
    }
    if (rc != 0) {
        return rc;
    }
    close_walk(w, k);
    if (s.counts.failed > 0) {
        k->passes = 1;
        rest(w, k, k->incomplete++);
    } else {
        k->incomplete = 0;
        k->passes -= !s.is_outdated;
        k->awaited -= k->awaited > 0;
    }
    return 0;
}

/* Reads the bucket into @b, and sets *@tag to 0 if it needs no walk. */
static int plan_again(const struct walker *w, const struct walk *k,
                      struct meta_bucket *b, uint64_t *tag, struct err *err)
{
    int rc = meta_bucket_get(w->o.store->meta, k->bucket, b, err);

    *tag = 0;
    return rc == 0 ? plan(w, k->kind, b, tag, err) : rc;
}

static int advance(const struct walker *w, struct walk *k,
                   const struct meta_bucket *b, struct err *err)
{
    int rc;

    /* Another leader may have ended the walk, and the same rules come again. */
    if (k->places != NULL && k->term != term_of(w)) {
        close_walk(w, k);
    }
    rc = k->places == NULL ? open_walk(w, k, b, err) : 0;
    if (rc == 0 && find_partition(w, k)) {
        rc = take_step(w, k, b, err);
    }
    return rc == 0 && !find_partition(w, k) ? end_walk(w, k, b, err) : rc;
}

/* A step gives up when its bucket's rules change, which is no failure. */
static bool has_other_rules(const struct walker *w, const struct walk *k)
{
    struct meta_bucket b = {0};
    uint64_t tag;
    int rc = plan_again(w, k, &b, &tag, &(struct err){{0}});

    meta_bucket_free(&b);
    return rc == ERR_NO_BUCKET || (rc == 0 && tag != k->tag);
}

/* A place that cannot be removed now is removed by the bucket's next walk. */
static void give_up(const struct walker *w, struct walk *k)
{
    for (unsigned i = 0; k->places != NULL && i < w->partitions; i++) {
        const struct walk_site site = site_of(w, k, i);
        walk_place_remove(&site, &k->places[i], &(struct err){{0}});
    }
    k->passes = k->awaited = 0;
}

static void take_turn(const struct walker *w, struct walk *k)
{
    struct meta_bucket b = {0};
    struct err err = {{0}};
    uint64_t tag;
    uint64_t pauses = job_pauses(w->o.job);
    int rc = plan_again(w, k, &b, &tag, &err);
    /* Only this look ends a walk. From a step, ERR_NO_BUCKET is a failure. */
    bool is_needless = rc == ERR_NO_BUCKET || (rc == 0 && tag == 0);

    if (rc == 0 && tag != 0) {
        adopt_tag(w, k, tag);
        rc = advance(w, k, &b, &err);
    }
    meta_bucket_free(&b);
    if (is_needless) {
        give_up(w, k);
    } else if (rc != 0 && goes_on(w) && !has_other_rules(w, k) &&
               job_pauses(w->o.job) == pauses) { /* a pause may end a step */
        log_errf(LOG_WARN, job_kind(w->o.job)->name, "%s: %s", k->bucket,
                 err.text[0] != '\0' ? err.text : err_text(rc));
        rest(w, k, k->fails++);
    }
}

void walk_set_aside(struct walk_step *s, const struct err *why)
{
    s->place.counts.failed++;
    if (!s->has_logged) {
        log_errf(LOG_WARN, job_kind(s->job)->name, "%s: %s", s->bucket->name,
                 why->text);
    }
    s->has_logged = true;
}

/* ---- laps and rounds ---- */

static bool is_ready(const struct walk *k)
{
    return k->passes > 0 && k->retry_ms <= job_clock_ms();
}

static void take_lap(struct walker *w)
{
    for (size_t i = 0; i < w->count; i++) {
        struct walk *k = w->walks[i];
        if (!k->kind->is_for_new_rule && is_ready(k) && goes_on(w)) {
            take_turn(w, k);
        }
    }
    for (size_t n = 0; n < w->count; n++) {
        size_t i = (w->rule_turn + n) % w->count;
        struct walk *k = w->walks[i];
        if (k->kind->is_for_new_rule && is_ready(k) && goes_on(w)) {
            w->rule_turn = i + 1;
            take_turn(w, k);
            break;
        }
    }
    drop_ended(w);
}

/* Returns the time until a walk is ready, or UINT64_MAX if there is none. */
static uint64_t time_to_next_step(const struct walker *w)
{
    uint64_t now_ms = job_clock_ms(), least_ms = UINT64_MAX;

    for (size_t i = 0; i < w->count; i++) {
        uint64_t at_ms = w->walks[i]->retry_ms;
        least_ms = smaller_u64(least_ms, at_ms > now_ms ? at_ms - now_ms : 0);
    }
    return least_ms;
}

static bool awaits_any(const struct walker *w)
{
    for (size_t i = 0; i < w->count; i++) {
        if (w->walks[i]->awaited > 0) {
            return true;
        }
    }
    return false;
}

/* Returns false if some bucket may have been overlooked. */
static bool find_walks(struct walker *w)
{
    struct err err = {{0}};
    int rc = w->o.find(w->o.arg, w, &err);

    if (rc != 0 && goes_on(w)) {
        log_errf(LOG_WARN, job_kind(w->o.job)->name,
                 "could not look at every bucket: %s", err.text);
    }
    return rc == 0;
}

uint64_t walker_round(struct walker *w, uint64_t interval_ms)
{
    uint64_t find_ms = job_clock_ms() + interval_ms;
    bool is_requested = job_is_requested(w->o.job);
    bool has_found = !goes_on(w) || find_walks(w);

    if (is_requested) {
        walker_retry_now(w);
    }
    for (size_t i = 0; i < w->count; i++) {
        struct walk *k = w->walks[i];
        k->awaited = is_ready(k) ? k->passes : 0;
    }
    while (awaits_any(w) && goes_on(w)) {
        take_lap(w);
        if (is_requested && job_clock_ms() >= find_ms && awaits_any(w)) {
            find_ms = job_clock_ms() + interval_ms;
            has_found = find_walks(w);
        } else if (!is_requested &&
                   (job_clock_ms() >= find_ms || job_is_woken(w->o.job))) {
            break;
        }
    }
    if (!goes_on(w)) {
        drop_all(w); /* Another server may go on from the saved places. */
    }
    if (!has_found) {
        interval_ms = smaller_u64(interval_ms, w->o.retry_first_ms);
    }
    return smaller_u64(interval_ms, time_to_next_step(w));
}

struct walker *walker_new(const struct walker_options *options)
{
    struct walker *w = mem_alloc(sizeof *w);

    CHECK(options->retry_first_ms > 0);
    CHECK(options->retry_first_ms <= options->retry_most_ms);
    w->o = *options;
    w->partitions = meta_partitions(options->store->meta);
    return w;
}

void walker_free(struct walker *w)
{
    if (w != NULL) {
        drop_all(w);
        free(w->walks);
        free(w);
    }
}
