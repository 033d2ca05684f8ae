#include "store/remotes/moves/move_page.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/log.h"
#include "base/mem.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/meta_link.h"
#include "policy/store_policy.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/jobs/job.h"
#include "store/jobs/jobs.h"
#include "store/remotes/links/link_remote.h"
#include "store/remotes/moves/move.h"
#include "store/remotes/moves/move_count.h"
#include "store/remotes/moves/move_digest.h"
#include "store/remotes/moves/move_history.h"
#include "store/remotes/moves/move_rules.h"
#include "store/remotes/moves/move_small.h"
#include "store/remotes/moves/move_sorted.h"
#include "store/remotes/moves/move_witness.h"
#include "store/store.h"

#define PAGES_A_TURN 16 /* then the next bucket has its turn */
/* A page that erasures interrupt more often than this is left with failures. */
#define VISITS_MAX 8
#define RETRY_MS 5000
/* With fewer unanswered requests in a page, only their keys have failed. So one
 * object that hangs stops no other. */
#define SILENCE_MAX 16

/* A key to visit, with the versions that the old store has of it. */
struct item {
    const char *name;
    const struct s3_version *there;
    size_t count;
    bool ask;  /* the listing may have skipped it, so ask for its versions */
    bool done; /* its result is counted */
};

struct batch {
    struct move_page *page;
    struct item *items;
    size_t count;
};

/* A page of the old store. A thread lists it while the previous page is
 * visited, which takes about as long. */
struct listing {
    const struct move_page *page;
    struct move_sorted sorted; /* if the store lists in another order */
    char after[META_KEY_MAX + 1];
    bool running;
    pthread_t thread;
    struct s3_versions versions;
    bool more;
    int rc;
    struct err err;
};

/* What one page has come to. */
struct result {
    const struct move_page *page;
    uint64_t number, began_ms;   /* of its walk */
    char from[META_KEY_MAX + 1]; /* the key after which it began */
    char reached[META_KEY_MAX + 1];
    bool more;
    uint64_t away; /* bytes, after the last page */
    struct move_tally tally;
    int rc;
    struct err err;
};

/* Returns true if an operator waits to learn whether the stores are equal. */
static bool gives_verdict(const struct move_page *p)
{
    return p->is_proof || move_state_is_cutting_over(p->state);
}

/* The state of a move has room only for the first few keys. */
static void log_problem(const struct move_page *p, const char *key,
                        const struct move_tally *t)
{
    if (gives_verdict(p) && t->problems[0] != '\0') {
        log_line(LOG_INFO, "a key differs from the old store", "bucket",
                 p->bucket, "key", key, "reason", t->problems, NULL);
    }
}

/* Returns true if the listings suggest that an object of this store hides the
 * old store's. Every pass compares those, so that the status names them. */
static bool may_be_hidden(const struct move_key *k)
{
    return k->page->state->switched_ms == 0 && k->count > 0 &&
           k->here.count > 0 && !k->here.entries[0].is_replica &&
           !move_is_alike(k->pairs[k->count - 1].there, &k->here.entries[0]);
}

static int visit_history(const struct batch *b, const char *name,
                         const struct move_history *h, struct move_tally *t,
                         struct err *err)
{
    struct move_key key;
    int rc = move_key_pair(b->page, name, h->items, h->count, &key, err);

    t->count[MOVE_KEYS] += h->count > 0;
    t->count[MOVE_VERSIONS] += h->count;
    for (size_t j = 0; j < h->count; j++) {
        t->count[MOVE_BYTES] += h->items[j].size;
        if (h->items[j].time_ms > t->newest_ms) {
            t->newest_ms = h->items[j].time_ms;
        }
    }
    if (rc == 0) {
        rc = move_find_conflict(&key, t, err);
    }
    if (rc == 0) {
        rc = b->page->visit(&key, t, err);
    }
    if (rc == 0 && (gives_verdict(b->page) || may_be_hidden(&key))) {
        rc = move_check_current(&key, t, err);
    }
    /* The next pass must ask for what this one could not complete. */
    t->count[MOVE_LISTED] += rc != 0 && !b->page->is_proof &&
                             (key.here.count > 0 || key.unread) &&
                             move_state_lacks_headers(b->page->state);
    move_key_free(&key);
    job_did(b->page->job->job, h->count);
    return rc;
}

static int visit_key(const struct batch *b, const struct item *item,
                     struct move_tally *t, struct err *err)
{
    struct move_history h;
    int rc =
        move_history_read(&b->page->source, item->there, item->count, &h, err);

    if (rc == 0) {
        rc = visit_history(b, item->name, &h, t, err);
    }
    move_history_free(&h);
    return rc;
}

static int visit_item(void *arg, size_t i, struct move_tally *t,
                      struct err *err)
{
    const struct batch *b = arg;
    struct item *item = &b->items[i];
    struct move_tally own = {.count = {0}};
    struct s3_versions asked = {0};
    int rc = item->ask && !item->done
                 ? move_source_key(&b->page->source, item->name, &asked, err)
                 : 0;
    const struct item found = {
        .name = item->name, .there = asked.items, .count = asked.count};

    if (rc == 0 && !item->done) {
        rc = visit_key(b, item->ask ? &found : item, &own, err);
    }
    s3_versions_free(&asked);
    if (rc == ERR_BUSY && b->page->threads > 1) {
        return 0;
    }
    item->done = true;
    if (rc != 0) {
        move_tally_problem(&own, MOVE_FAILED, item->name, err->text);
    }
    log_problem(b->page, item->name, &own);
    move_tally_add(t, &own);
    return (rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT || rc == ERR_CLOSED ||
            rc == ERR_BUSY) &&
                   atomic_fetch_add(&b->page->silence, 1) >= SILENCE_MAX
               ? rc
               : 0;
}

static bool is_done(const struct batch *b)
{
    size_t i = 0;

    while (i < b->count && b->items[i].done) {
        i++;
    }
    return i == b->count;
}

/* A store that is too busy for some keys gets fewer requests at a time, for
 * those keys and for the rest of the bucket's turn. */
static int visit_all(struct batch *b, struct result *r)
{
    for (size_t i = 0; i < b->count; i++) {
        b->items[i].done = false;
    }
    for (;;) {
        int rc = move_job_each(b->page->job, b->count, b->page->threads,
                               visit_item, b, &r->tally, &r->err);
        if (rc != 0 || is_done(b)) {
            return rc;
        }
        b->page->threads = (b->page->threads + 3) / 4;
    }
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct item *)a)->name,
                  ((const struct item *)b)->name);
}

/* Makes an item of each key, in the order of their names. */
static void group(const struct s3_versions *v, struct batch *out)
{
    out->items = mem_calloc(v->count + 1, sizeof *out->items);
    for (size_t i = 0; i < v->count; i++) {
        if (i == 0 || strcmp(v->items[i].key, v->items[i - 1].key) != 0) {
            out->items[out->count++] =
                (struct item){.name = v->items[i].key, .there = &v->items[i]};
        }
        out->items[out->count - 1].count++;
    }
    qsort(out->items, out->count, sizeof *out->items, by_name);
}

/* Visits the keys of one local page that are not @listed. @last is the key that
 * was visited last, which may go on in this page. */
static int visit_unlisted(const struct batch *listed, const struct meta_list *l,
                          char last[META_KEY_MAX + 1], struct result *r)
{
    struct batch b = {.page = listed->page,
                      .items = mem_calloc(l->count + 1, sizeof *b.items)};
    int rc;

    for (size_t i = 0; i < l->count; i++) {
        const struct item item = {
            .name = l->entries[i].name,
            .ask = l->entries[i].is_replica && b.page->source.may_skip};
        if ((l->entries[i].is_replica || b.page->others == MOVE_ALL_OTHERS) &&
            (!r->more || strcmp(item.name, r->reached) <= 0) &&
            strcmp(item.name, last) != 0 &&
            bsearch(&item, listed->items, listed->count, sizeof item,
                    by_name) == NULL) {
            b.items[b.count++] = item;
            strcpy(last, item.name);
        }
    }
    rc = visit_all(&b, r);
    free(b.items);
    return rc;
}

/* Visits the keys in the range of the page that only this store has. */
static int visit_others(const struct batch *listed, struct result *r)
{
    struct meta_cursor c = meta_cursor_versions(listed->page->store->meta,
                                                listed->page->bucket, "");
    char last[META_KEY_MAX + 1] = "";
    struct meta_list l;
    int rc = 0;

    c.query.after = r->from;
    while (rc == 0 && meta_cursor_next_page(&c, &l)) {
        rc = visit_unlisted(listed, &l, last, r);
        if (r->more && strcmp(l.entries[l.count - 1].name, r->reached) > 0) {
            meta_cursor_skip_rest(&c);
        }
    }
    return meta_cursor_close(&c, rc, &r->err);
}

/* ---- the second listing ---- */

/* SeaweedFS lists a large object with an ETag of its chunks, as if they were
 * parts. */
static bool may_be_etag(const char *listed, const char *etag)
{
    return listed != NULL &&
           (strstr(listed, etag) != NULL ||
            (strchr(listed, '-') != NULL && strchr(etag, '-') == NULL));
}

static bool has_copy(const struct move_page *p, const struct s3_object *o)
{
    struct move_key k;
    bool has = false;
    int rc = move_key_pair(p, o->key, NULL, 0, &k, NULL);

    for (size_t i = 0; rc == 0 && i < k.here.count && !has; i++) {
        const struct meta_list_entry *e = &k.here.entries[i];
        has = e->is_replica && !e->is_marker && e->size_bytes == o->size &&
              e->modified_ms / 1000 >= o->time_ms / 1000 &&
              may_be_etag(o->etag, e->etag);
    }
    move_key_free(&k);
    return has;
}

static int visit_lacking(struct move_page *p, const struct s3_page *objects,
                         struct result *r)
{
    struct batch b = {
        .page = p,
        .items = mem_calloc(objects->object_count + 1, sizeof *b.items)};
    int rc;

    for (size_t i = 0; i < objects->object_count; i++) {
        const struct s3_object *o = &objects->objects[i];
        if (!has_copy(p, o)) {
            b.items[b.count++] = (struct item){.name = o->key, .ask = true};
        }
    }
    rc = visit_all(&b, r);
    free(b.items);
    return rc;
}

/* Visits each object that ListObjectsV2 shows and that has no copy here. It
 * follows the store's own tokens, and assumes no order of keys. */
static int visit_objects(struct move_page *p, struct result *r)
{
    char *token = NULL;
    int rc;

    do {
        const struct s3_list l = {.bucket = p->bucket, .token = token};
        struct s3_page objects = {0};
        rc = move_job_goes_on(p->job)
                 ? s3_client_list_objects(p->source.client, &l, &objects,
                                          &r->err)
                 : err_set(&r->err, ERR_CLOSED, "the job was stopped");
        if (rc == 0) {
            rc = visit_lacking(p, &objects, r);
        }
        free(token);
        token =
            rc == 0 && objects.next != NULL ? mem_strdup(objects.next) : NULL;
        s3_page_free(&objects);
    } while (token != NULL);
    return rc == 0 || rc == ERR_UNSUPPORTED
               ? 0
               : err_wrap(&r->err, rc, "%s: the listing of objects",
                          p->state->remote);
}

static bool has_problems(const struct move_tally *t)
{
    return t->count[MOVE_MISSING] + t->count[MOVE_DIFFERENT] +
               t->count[MOVE_FAILED] >
           0;
}

/* Looks for keys that the walk's listing has skipped. The walk has counted some
 * of the keys that this visits, so problems count only if it has found none. */
static int visit_skipped(struct move_page *p, const struct move_tally *walk,
                         struct result *r)
{
    struct result second = {.page = p};
    const uint64_t *found = second.tally.count;
    struct move_tally more = {.count = {0}};
    int rc = visit_objects(p, &second);

    if (rc != 0) {
        return err_set(&r->err, rc, "%s", second.err.text);
    }
    more.count[MOVE_TAKEN] = found[MOVE_TAKEN];
    more.count[MOVE_VERSIONS] = p->is_proof ? 0 : found[MOVE_TAKEN];
    strcpy(more.notes, second.tally.notes);
    if (!has_problems(walk)) {
        more.count[MOVE_MISSING] = found[MOVE_MISSING];
        more.count[MOVE_DIFFERENT] = found[MOVE_DIFFERENT];
        more.count[MOVE_FAILED] = found[MOVE_FAILED];
        strcpy(more.problems, second.tally.problems);
    }
    if (walk->count[MOVE_CONFLICTS] == 0) {
        more.count[MOVE_CONFLICTS] = found[MOVE_CONFLICTS];
    }
    move_tally_add(&r->tally, &more);
    return 0;
}

/* Checks the walk, whose last page is @r, against all else that the old store
 * tells about its objects. */
static int cross_check(struct move_page *p, struct result *r)
{
    struct move_state now;
    struct move_tally *walk = p->is_proof ? &now.proof.tally : &now.pass.tally;
    int rc = move_get(p->store, p->bucket, &now, &r->err);

    if (rc != 0) {
        return rc;
    }
    move_tally_add(walk, &r->tally);
    if (p->is_proof || p->source.may_skip) {
        rc = visit_skipped(p, walk, r);
    }
    if (rc == 0) {
        move_count_check(&p->source, &p->job->overview.usage, p->is_proof, walk,
                         &r->tally);
        move_tally_add(&r->tally, &p->changes);
    }
    return rc;
}

/* ---- pages ---- */

static void *list_page(void *arg)
{
    struct listing *l = arg;

    if (l->page->state->unordered) {
        l->rc = move_sorted_page(&l->sorted, &l->page->source, l->after,
                                 &l->versions, &l->more, &l->err);
    } else {
        l->rc = move_source_page(&l->page->source, l->after, &l->versions,
                                 &l->more, &l->err);
    }
    return NULL;
}

/* Gets the page after r->from. With @ahead it begins to list the next one. */
static int take_listing(struct listing *l, bool ahead, struct s3_versions *out,
                        struct result *r)
{
    if (l->running) {
        pthread_join(l->thread, NULL);
        l->running = false;
    } else {
        strcpy(l->after, r->from);
        list_page(l);
    }
    if (l->rc != 0) {
        return err_set(&r->err, l->rc, "%s: %s", r->page->state->remote,
                       l->err.text);
    }
    CHECK(!l->more || l->versions.count > 0);
    *out = l->versions;
    l->versions = (struct s3_versions){0};
    r->more = l->more;
    strcpy(r->reached, r->more ? out->items[out->count - 1].key : "");
    strcpy(l->after, r->reached);
    l->running =
        ahead && r->more && pthread_create(&l->thread, NULL, list_page, l) == 0;
    return 0;
}

/* Visits a page of the old store with the erasures that exist now. Sets *@again
 * if another one has been requested meanwhile and may have caused failures. */
static int visit_listed(struct batch *b, struct result *r, bool *again)
{
    struct move_page *p = b->page;
    struct move_erasures later = {.list = NULL};
    int rc;

    move_erasures_free(&p->erasures);
    rc = move_erasures_read(p->store->meta, p->bucket, p->state->first_erasure,
                            &p->erasures, &r->err);
    r->tally = (struct move_tally){.count = {0}};
    atomic_store(&p->silence, 0);
    atomic_store(p->probes, 0);
    if (rc == 0) {
        rc = visit_all(b, r);
    }
    if (rc == 0 && !p->is_proof && r->tally.count[MOVE_FAILED] > 0) {
        rc = move_erasures_read(p->store->meta, p->bucket, p->erasures.next,
                                &later, &r->err);
    }
    *again = later.next > p->erasures.next;
    move_erasures_free(&later);
    return rc;
}

/* Only a Godwit tells whether it was restored since the move began. Its answer
 * holds only for what it has listed before. */
static int ask_restored(struct move_page *p, struct err *err)
{
    const char *const pairs[] = {"versioning", "", NULL};
    uint64_t now_ms = clock_real_ms(), since_ms = p->state->started_ms;
    const struct http_header header = {
        REPLICA_AGE_HEADER, DECIMAL(now_ms > since_ms ? now_ms - since_ms : 0)};
    const struct s3_put q = {
        .bucket = p->bucket, .headers = &header, .header_count = 1};
    struct http_response r = {0};
    int rc = s3_client_call(p->source.client, "GET", &q, pairs, &r, err);

    p->source.restored =
        rc == 0 && http_response_header(&r, REPLICA_RESTORED_HEADER) != NULL;
    http_response_free(&r);
    return rc != 0 ? err_wrap(err, rc, "%s", p->state->remote) : 0;
}

static int visit_page(struct move_page *p, struct listing *l, bool ahead,
                      struct result *r)
{
    struct s3_versions versions = {0};
    struct meta_away_count away = {0};
    struct batch b = {.page = p};
    bool again = true;
    int rc = take_listing(l, ahead, &versions, r);

    if (rc != 0) {
        return rc;
    }
    rc = p->source.kind == REMOTE_GODWIT ? ask_restored(p, &r->err) : 0;
    if (rc == 0) {
        rc = move_witness_find(p, r->from, &versions, &r->err);
    }
    p->copies_small = move_small_suits(p, &versions);
    move_source_try_rights(&p->source, &versions);
    group(&versions, &b);
    for (unsigned i = 0; rc == 0 && again && i < VISITS_MAX; i++) {
        rc = visit_listed(&b, r, &again);
    }
    if (rc == 0 && p->others != MOVE_NO_OTHERS) {
        rc = visit_others(&b, r);
    }
    if (rc == 0 && !r->more) {
        rc = cross_check(p, r);
    }
    if (rc == 0 && !r->more) {
        rc = move_away(p->store, p->bucket, &away, &r->err);
        r->away = away.bytes;
    }
    if (rc == 0 && !r->more && !p->is_proof &&
        p->state->order == MOVE_CATCH_UP) {
        move_check_writable(p, r->away, &r->tally);
    }
    move_erasures_free(&p->erasures);
    free(b.items);
    s3_versions_free(&versions);
    return rc;
}

/* A link to the old store would send back what a pass brings. If that store
 * gives its own ids, the next pass would then bring it again, without end. */
static int judge_link(const struct move_page *p, const struct meta_bucket *b,
                      struct err *err)
{
    const struct meta_config *c = &b->config[META_CONFIG_REPLICATION];
    struct s3_replication rules = {.count = 0};
    bool circle = !p->is_proof &&
                  s3_replication_read(c->value, c->len, &rules) &&
                  strcmp(rules.bucket, p->bucket) == 0 &&
                  move_same_remote(p->store, rules.remote, p->state->remote);

    s3_replication_free(&rules);
    return circle
               ? err_set(err, ERR_BUCKET_STATE,
                         "this bucket replicates to the same bucket that it is "
                         "being moved in from; remove the replication link")
               : 0;
}

static int ask_kind(struct move_source *s, struct err *err)
{
    struct remote_bucket there = {.kind = REMOTE_PLAIN};
    int rc = remote_ask_bucket(s->client, s->bucket, &there, err);

    s->kind = there.kind;
    /* Godwit and MinIO make both listings from one walk over their keys. */
    s->may_skip = there.kind == REMOTE_PLAIN;
    return move_source_refuses(rc) ? 0 : rc;
}

/* A restored catalogue may have forgotten the switch. */
const char *move_why_keep(const struct move_page *p)
{
    const struct move_state *s = p->state;
    struct meta_remote remote = {0};
    bool same =
        s->start_url[0] == '\0' ||
        (meta_remote_get(p->store->meta, s->remote, &remote, NULL) == 0 &&
         strcmp(remote.url, s->start_url) == 0);

    meta_remote_free(&remote);
    if (meta_point_now(p->store->meta, 0).era > s->started_ms) {
        return "the catalogue was restored";
    }
    if (p->lacks_witness) {
        return "its disk may not be mounted";
    }
    if (p->source.restored) {
        return "the old store was restored";
    }
    if (!store_may_delete(p->store, NULL)) {
        return "deletion is paused";
    }
    return same ? NULL : "the remote has another address or store";
}

/* Rules that have changed in the old store do not lock anything here. */
static int read_rules(struct move_page *p, struct err *err)
{
    const struct move_state *s = p->state;
    uint64_t digest = MOVE_SETTING_UNKNOWN;
    int rc;

    if (!s->keeps_setters || s->rules == MOVE_SETTING_ABSENT ||
        !p->source.locked) {
        return 0;
    }
    rc = move_rules_ask(p->source.client, p->bucket, &digest, &p->source.rules,
                        err);
    if (digest != s->rules) {
        store_policy_free(p->source.rules);
        p->source.rules = NULL;
    }
    return move_source_refuses(rc) ? 0 : rc;
}

static int open_source(struct move_page *p, struct err *err)
{
    struct meta_bucket bucket = {0};
    int rc = meta_bucket_get(p->store->meta, p->bucket, &bucket, err);

    if (rc == 0) {
        rc = judge_link(p, &bucket, err);
    }
    if (rc == 0) {
        p->is_linked = bucket.config[META_CONFIG_REPLICATION].len > 0;
        p->has_copied_rules = move_rules_are_copied(p->state, &bucket);
        p->site = replica_site(p->store->cluster_id, &bucket);
        rc = move_job_connect(p->job, p->state->remote, err);
    }
    p->source = (struct move_source){
        .client = p->job->client,
        .bucket = p->bucket,
        .lacks_tags = &p->lacks_tags,
        .locked = bucket.config[META_CONFIG_OBJECT_LOCK].len > 0};
    if (rc == 0 && ((rc = ask_kind(&p->source, err)) != 0 ||
                    (rc = read_rules(p, err)) != 0 ||
                    ((p->is_proof || p->state->switched_ms == 0) &&
                     (rc = move_find_changes(p, &p->changes, err)) != 0))) {
        err_wrap(err, rc, "%s", p->state->remote);
    }
    meta_bucket_free(&bucket);
    return rc;
}

/* The pages so far have not covered their ranges of keys, so both walks begin
 * anew. A cut-over must still learn of what the pass has changed. */
static void restart_sorted(struct move_state *s)
{
    uint64_t taken = s->pass.tally.count[MOVE_TAKEN];
    uint64_t removed = s->pass.tally.count[MOVE_REMOVED];

    s->unordered = true;
    move_walk_restart(&s->pass);
    s->pass.tally.count[MOVE_TAKEN] = taken;
    s->pass.tally.count[MOVE_REMOVED] = removed;
    if (s->proof.number != 0 && s->proof.done_ms == 0) {
        move_walk_restart(&s->proof);
    }
}

static bool save(void *arg, struct move_state *s)
{
    const struct result *r = arg;
    struct move_walk *w = r->page->is_proof ? &s->proof : &s->pass;
    uint64_t now_ms = clock_real_ms();

    /* It may have begun anew, or an earlier leader may have saved this page. */
    if (w->number != r->number || strcmp(w->reached, r->from) != 0 ||
        w->done_ms != 0) {
        return false;
    }
    if (r->rc == MOVE_ERR_UNORDERED && !s->unordered) {
        restart_sorted(s);
        return true;
    }
    strcpy(w->trouble, r->rc != 0 ? r->err.text : "");
    if (r->rc != 0) {
        w->due_ms = now_ms + RETRY_MS;
        return true;
    }
    w->began_ms = r->began_ms;
    strcpy(w->reached, r->reached);
    move_tally_add(&w->tally, &r->tally);
    if (!r->page->is_proof) {
        move_lines_merge(s->left_out, r->tally.notes);
    }
    if (!r->more && r->page->is_proof) {
        w->done_ms = now_ms;
        /* A pass brings what is missing, or was overwritten there. */
        s->pass.due_ms = has_problems(&w->tally) ? 0 : s->pass.due_ms;
    } else if (!r->more) {
        move_state_passed(s, r->away, now_ms);
    }
    return true;
}

/* Returns 0, or ERR_NOT_FOUND if the walk has begun anew, or another error if
 * it must wait. */
static int save_page(struct move_page *p, struct result *r)
{
    int rc = move_job_goes_on(p->job)
                 ? move_job_save(p->job, p->bucket, p->state, save, r, NULL)
                 : ERR_CLOSED; /* its failures may only be due to that */

    if (!p->is_proof && r->tally.count[MOVE_TAKEN] > 0) {
        job_wake(jobs_find(p->store->jobs, move_bytes_job.name));
    }
    return rc == 0 && r->rc != 0 ? ERR_UNAVAILABLE : rc;
}

bool move_page_run(struct move_page *p)
{
    const struct move_walk *w =
        p->is_proof ? &p->state->proof : &p->state->pass;
    struct result r = {
        .page = p,
        .number = w->number,
        .began_ms = w->began_ms != 0 ? w->began_ms : clock_real_ms(),
        .more = true};
    struct listing listing = {.page = p};
    atomic_uint probes = 0;
    int rc = 0;

    CHECK(w->number != 0 && w->done_ms == 0);
    p->probes = &probes;
    job_begin(p->job->job, 0, "comparing %s", p->bucket);
    p->store = p->job->store;
    strcpy(r.reached, w->reached);
    r.rc = open_source(p, &r.err);
    /* A sorted listing is costly, so the turn lasts until it is used up. */
    for (unsigned i = 1;
         rc == 0 && r.more &&
         (i <= PAGES_A_TURN || move_sorted_has_keys(&listing.sorted));
         i++) {
        strcpy(r.from, r.reached);
        if (r.rc == 0) {
            r.rc = visit_page(p, &listing, i < PAGES_A_TURN, &r);
        }
        rc = save_page(p, &r);
    }
    if (listing.running) {
        s3_client_break(p->source.client);
        pthread_join(listing.thread, NULL);
        s3_versions_free(&listing.versions);
    }
    if (listing.running || r.rc != 0) {
        move_job_disconnect(p->job);
    }
    move_sorted_free(&listing.sorted);
    store_policy_free(p->source.rules);
    p->source.rules = NULL;
    p->probes = NULL;
    return rc == 0 || rc == ERR_NOT_FOUND;
}
