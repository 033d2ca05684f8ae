#include "store/remotes/links/link_compare.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "crypto/digest.h"
#include "meta/tables/objects/meta_cursor.h"
#include "store/documents/s3_replication.h"
#include "store/jobs/job.h"
#include "store/remotes/links/link_heal.h"
#include "store/store.h"

#define PAUSE_MS 5      /* between pages: clients go first */
#define KEY_FAILS_MAX 3 /* steps that one key may end */
#define STEP_MS 10000   /* then other links get their turn */

/* A page of each side, whose entries are moved out one by one. */
struct listings {
    struct link_comparison *comparison;
    const char *prefix;
    struct meta_cursor here;
    struct s3_versions there;
    size_t there_at;
    bool there_ends;
    bool sets_aside;  /* the last key was set aside */
    bool is_at_newer; /* the last key was left to the next check */
};

static int go_on(void *listings, struct err *err)
{
    const struct listings *l = listings;

    return job_rest(l->comparison->job, PAUSE_MS) &&
                   job_goes_on(l->comparison->job)
               ? 0
               : err_set(err, ERR_CLOSED, "the server is stopping");
}

/* Sets *@key to the key of the next entry, or to NULL at the end. */
static int peek_here(struct listings *l, const char **key, struct err *err)
{
    const struct meta_list_entry *e = meta_cursor_peek(&l->here);

    *key = e != NULL ? e->name : NULL;
    return meta_cursor_error(&l->here, err);
}

static int peek_there(struct listings *l, const char **key, struct err *err)
{
    const struct link_transfer *t = &l->comparison->transfer;
    int rc = 0;

    while (rc == 0 && l->there_at == l->there.count && !l->there_ends) {
        const struct s3_list_versions q = {
            .bucket = t->rules->bucket,
            .prefix = l->prefix,
            .after_key = l->there.next_key,
            .after_version = l->there.next_version};
        struct s3_versions page = {.count = 0};
        rc = go_on(l, err);
        rc = rc == 0 ? s3_client_list_versions(t->client, &q, &page, err) : rc;
        s3_versions_interleave(&page);
        s3_versions_free(&l->there);
        l->there = page;
        l->there_at = 0;
        l->there_ends = page.next_key == NULL;
    }
    *key =
        l->there_at < l->there.count ? l->there.items[l->there_at].key : NULL;
    return rc;
}

/* These two move the versions of @key into @p, and count those that do not fit
 * in *@more. */
static int take_here(struct listings *l, const char *key, struct link_pairs *p,
                     uint64_t *more, struct err *err)
{
    const char *next;
    int rc;

    while ((rc = peek_here(l, &next, err)) == 0 && next != NULL &&
           strcmp(next, key) == 0) {
        if (p->here.count < LINK_PAIRS_MAX) {
            meta_cursor_move_to(&l->here, &p->here);
        } else {
            meta_cursor_next(&l->here);
            (*more)++;
        }
    }
    return rc;
}

static int take_there(struct listings *l, const char *key, struct link_pairs *p,
                      uint64_t *more, struct err *err)
{
    const char *next;
    int rc;

    while ((rc = peek_there(l, &next, err)) == 0 && next != NULL &&
           strcmp(next, key) == 0) {
        struct s3_version *v = &l->there.items[l->there_at++];
        if (p->there.count == LINK_PAIRS_MAX) {
            (*more)++;
            continue;
        }
        p->there.items = array_grow(p->there.items, p->there.count, sizeof *v);
        p->there.items[p->there.count++] = *v;
        *v = (struct s3_version){.key = NULL};
    }
    return rc;
}

static void heal(struct link_comparison *c, const struct meta_list_entry *e)
{
    struct link_heal h = {
        c->transfer.store, c->transfer.bucket, e, c->force, c->job, false};
    struct err err = {{0}};
    int rc = e->size_bytes > 0 && job_goes_on(c->job) ? link_heal(&h, &err) : 0;

    c->counts[rc != 0 ? LINK_LOST : LINK_HEALED] += rc != 0 || h.healed;
    if (rc != 0) {
        log_errf(LOG_WARN, "the check of a link could not heal a version",
                 "%s/%s: %s", h.bucket, e->name, err.text);
    }
}

static bool is_newer(const struct link_comparison *c,
                     const struct link_pairs *p)
{
    bool is = true;

    for (size_t i = 0; i < p->here.count && is; i++) {
        is = p->here.entries[i].modified_ms > c->newer_ms;
    }
    for (size_t j = 0; j < p->there.count && is; j++) {
        is = p->there.items[j].time_ms > c->newer_ms;
    }
    return is;
}

/* @more_here and @more_there versions did not fit into @p. */
static int compare_pairs(struct link_comparison *c, const char *key,
                         struct link_pairs *p, uint64_t more_here,
                         uint64_t more_there, struct err *err)
{
    int rc = 0;

    if (s3_replication_covered(c->transfer.rules, key, false) ==
        S3_COVER_NONE) {
        /* No rule has its prefix. */
    } else if (p->here.count == 0) {
        c->counts[LINK_ONLY_THERE] += p->there.count + more_there;
    } else if (more_here + more_there > 0) {
        c->counts[LINK_UNCOMPARED] += p->here.count + more_here;
        log_errf(LOG_WARN, "the check of a link could not compare a key",
                 "%s/%s: it has more than %d versions", c->transfer.bucket, key,
                 LINK_PAIRS_MAX);
    } else {
        for (size_t i = 0; i < p->here.count && c->heals; i++) {
            heal(c, &p->here.entries[i]);
        }
        rc = link_examine(c, p, err);
    }
    link_pairs_part_erased(p);
    return rc == 0 ? link_erase_left(c, p, err) : rc;
}

/* Both sides have just listed the key, so its failure @rc is its own if it
 * lasts. As a difference, it keeps the check from vouching for the remote. */
static int judge_failure(struct listings *l, const char *key, int rc,
                         const struct err *err)
{
    struct link_comparison *c = l->comparison;
    struct link_failure *f = c->failure;
    uint64_t hash = crc64nvme(0, key, strlen(key));

    f->steps = f->key == hash ? f->steps + 1 : 1;
    f->key = hash;
    l->sets_aside = l->sets_aside || f->steps > KEY_FAILS_MAX;
    if (!l->sets_aside || !job_goes_on(c->job)) {
        return rc;
    }
    log_errf(LOG_WARN, "the check of a link could not compare a key",
             "%s/%s: %s", c->transfer.bucket, key, err->text);
    c->counts[LINK_DIFFERENT]++;
    return 0;
}

static int compare_key(struct listings *l, const char *key, struct err *err)
{
    struct link_comparison *c = l->comparison;
    struct link_pairs p = {.taken = NULL};
    uint64_t more_here = 0, more_there = 0;
    int rc = take_here(l, key, &p, &more_here, err);

    rc = rc == 0 ? take_there(l, key, &p, &more_there, err) : rc;
    l->is_at_newer = more_here + more_there == 0 && is_newer(c, &p);
    if (rc == 0 && !l->is_at_newer) {
        rc = compare_pairs(c, key, &p, more_here, more_there, err);
        l->sets_aside = l->sets_aside && rc != 0;
        rc = rc != 0 ? judge_failure(l, key, rc, err) : 0;
    }
    link_pairs_free(&p);
    return rc;
}

/* Sets *@key to the lowest key that is left, which the caller frees. */
static int next_key(struct listings *l, char **key, struct err *err)
{
    const char *here = NULL, *there = NULL;
    int rc = peek_here(l, &here, err);

    rc = rc == 0 ? peek_there(l, &there, err) : rc;
    if (here == NULL || (there != NULL && strcmp(there, here) < 0)) {
        here = there;
    }
    *key = rc == 0 && here != NULL ? mem_strdup(here) : NULL;
    return rc;
}

int link_compare(struct link_comparison *c, char **after, bool *end,
                 struct err *err)
{
    const struct s3_replication *rules = c->transfer.rules;
    uint64_t until_ms = clock_mono_ms() + STEP_MS;
    const char *prefix = rules->count == 1 ? rules->rules[0].prefix : "";
    struct listings l = {
        .comparison = c,
        .prefix = prefix,
        .here = meta_cursor_versions(c->transfer.store->meta,
                                     c->transfer.bucket, prefix),
        .there.next_key = *after != NULL ? mem_strdup(*after) : NULL};
    bool moved = false;
    char *key;
    int rc;

    /* The first page is read before *@after is replaced. */
    l.here.query.after = *after != NULL ? *after : "";
    l.here.before_page = go_on;
    l.here.arg = &l;
    while ((rc = next_key(&l, &key, err)) == 0 && key != NULL) {
        /* A store that lists out of order must not turn the check back. */
        bool ahead = *after == NULL || strcmp(key, *after) > 0;
        bool pauses = moved && !l.is_at_newer && clock_mono_ms() >= until_ms;
        rc = pauses ? 0 : compare_key(&l, key, err);
        if (rc != 0 || pauses) {
            break;
        }
        free(ahead ? *after : key);
        *after = ahead ? key : *after;
        moved = moved || ahead;
    }
    if (key != NULL) {
        meta_cursor_skip_rest(&l.here); /* it is for the next step */
    }
    rc = meta_cursor_close(&l.here, rc, err);
    *end = rc == 0 && key == NULL;
    free(key);
    s3_versions_free(&l.there);
    return rc;
}
