/* Judges who has answered each request to a remote (remote_identity.h). */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_abilities.h"
#include "client/s3_client.h"
#include "crypto/digest.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/replica_name.h"
#include "store/objects/tiering/away_remote.h"
#include "store/remotes/guard/remote_identity.h"
#include "store/remotes/guard/remote_marks.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

#define FRESH_US 2000000 /* no store is wiped and set up again so fast */
#define SLOTS 4          /* a client serves one bucket, or a few of classes */
/* A guard remembers the dates of this many buckets, in 16 bytes each. */
#define DATES_MAX 1024
#define MINIO_INFO "/minio/admin/v3/info"
#define ACCEPT "; if it was replaced, run godwit remote accept %s"
#define IS_OWN REMOTE_WRONG ": it is this store itself; correct the address"
#define IS_OTHER REMOTE_WRONG ", or its bucket is new" ACCEPT
#define DECLARE ", or run godwit catalogue resume --live there"
#define IS_DRILL REMOTE_WRONG ": it is a drill; correct the address" DECLARE
#define LEAVE "remove it with godwit site leave --force"
#define IS_OTHER_SITE REMOTE_WRONG "; if the site was replaced, " LEAVE
#define IS_EMPTY REMOTE_WRONG ", for it lacks what it had" ACCEPT
#define NOT_ITS_ANSWER "the answer 404 is not the store's"
#define UNVERSIONED "the remote's bucket is no longer versioned"

/* A part of the last answer to ListBuckets, which is the only way to learn a
 * bucket's date. Jobs visit buckets in the order of that list, so it holds
 * those around the one that was needed. */
struct bucket_dates {
    uint64_t asked_us;
    size_t count;
    struct bucket_date {
        uint64_t name_hash, time_ms;
    } items[DATES_MAX];
    /* When the client last opened a connection, which may lead elsewhere. */
    _Atomic uint64_t connected_us;
};

/* One look at who answers. */
struct contact {
    struct store *store;
    struct s3_client *client;
    const char *remote, *url;      /* the client's address may be outdated */
    char bucket[META_KEY_MAX + 1]; /* "": only the store is of interest */
    bool is_site; /* the sites create and delete their buckets together */
    bool quick;   /* it spares MinIO's admin API */
    struct remote_marks known, seen;
    bool recorded, used;   /* the bucket has marks; it has a use */
    bool linked, followed; /* it has such a use */
    bool plain;            /* its store has been tried, and speaks only S3 */
    bool tried;            /* the store has not offered its protocol */
    bool unproved;         /* the store has refused the key, or a listing */
    bool numbered;         /* the store's answers have request ids */
    bool overtaken;        /* the remote or its marks have changed meanwhile */
    uint64_t revision, began_us, ended_us;
    struct bucket_dates *dates; /* of its guard, or NULL */
    uint64_t since_us;          /* older dates are of no use to it */
    int rc;
    struct err err;
};

struct guard {
    struct contact blank;
    char remote[META_REMOTE_NAME_MAX + 1], url[META_REMOTE_URL_MAX + 1];
    pthread_mutex_t mutex; /* guards all below, also during a contact */
    struct contact last[SLOTS];
    struct bucket_dates dates;
};

/* The contact whose own requests this thread is making, or NULL. */
static _Thread_local struct contact *current;

static struct remote_marks marks_of(const struct http_response *r)
{
    const char *id = http_response_header(r, REPLICA_STORE_HEADER);
    const char *site = http_response_header(r, REPLICA_SITE_HEADER);
    struct remote_marks m = {{[MARK_PROTOCOL] = MARK_OF(s3_trial_offer(r))}};

    text_u64(id != NULL ? id : "", &m.of[MARK_GODWIT]);
    text_u64(site != NULL ? site : "", &m.of[MARK_SITE]);
    return m;
}

static void ask_deployment(struct contact *c)
{
    struct buf json = {0};
    struct json_tree *tree;
    const char *id;

    s3_client_ask(c->client, "GET", MINIO_INFO, NULL, &json,
                  &(struct err){{0}});
    tree = json_tree_of((const char *)json.data);
    id = json_text_or(json_tree_root(tree), "deploymentID", "");
    c->seen.of[MARK_DEPLOYMENT] = crc64nvme(0, id, strlen(id));
    json_tree_free(tree);
    buf_free(&json);
}

/* A store that does not know the key may be anybody's. One that only denies a
 * right does know it. */
static bool refuses_key(const struct err *why)
{
    return text_starts(why->text, "InvalidAccessKeyId") ||
           text_starts(why->text, "SignatureDoesNotMatch");
}

static int ask_versioning(struct contact *c, struct err *err)
{
    struct err why = {};
    char *s = NULL;
    int rc =
        s3_client_get_document(c->client, c->bucket, "versioning", &s, &why);
    enum s3_versioning_state state = s3_abilities_versioning(s);

    c->unproved |= rc == ERR_DENIED && refuses_key(&why);
    if (state != S3_VERSIONS_UNKNOWN) {
        c->seen.of[MARK_VERSIONING] = MARK_OF(state == S3_VERSIONS_ENABLED);
    } else if (rc == 0 && !c->numbered && strstr(s, "<ListBucket") == NULL) {
        rc = err_set(&why, ERR_IO, "the answer is not that of an S3 store");
    }
    free(s);
    if (rc == 0 || s3_trial_is_refusal(rc)) {
        return 0;
    }
    return err_set(err, rc, "%s", why.text);
}

static uint64_t hash_of(const char *bucket)
{
    return crc64nvme(0, bucket, strlen(bucket));
}

/* Returns true if a recent list has the date, and it is no surprise. The
 * contact then counts as no younger than that list. */
static bool recall_date(struct contact *c)
{
    const struct bucket_dates *d = c->dates;
    uint64_t hash = hash_of(c->bucket), known = c->known.of[MARK_CREATED];

    if (d == NULL || d->asked_us < c->since_us ||
        d->asked_us + FRESH_US < c->began_us ||
        d->asked_us < atomic_load(&d->connected_us)) {
        return false;
    }
    for (size_t i = 0; i < d->count; i++) {
        if (d->items[i].name_hash == hash &&
            (known == 0 || known == d->items[i].time_ms)) {
            c->seen.of[MARK_CREATED] = d->items[i].time_ms;
            c->began_us = d->asked_us;
            c->quick |= c->known.of[MARK_PROTOCOL] != 0;
            return true;
        }
    }
    return false;
}

static void remember_dates(struct bucket_dates *d, const struct s3_buckets *all,
                           size_t around, uint64_t asked_us)
{
    size_t i = around > DATES_MAX / 2 ? around - DATES_MAX / 2 : 0;

    d->asked_us = asked_us;
    for (d->count = 0; i < all->count && d->count < DATES_MAX; i++) {
        d->items[d->count++] = (struct bucket_date){hash_of(all->items[i].name),
                                                    all->items[i].time_ms};
    }
}

static int ask_date(struct contact *c, struct err *err)
{
    struct s3_buckets all = {.count = 0};
    uint64_t asked_us = clock_mono_us();
    size_t found = 0;
    int rc;

    if (recall_date(c)) {
        return 0;
    }
    rc = s3_client_list_buckets(c->client, &all, err);
    for (size_t i = 0; i < all.count; i++) {
        if (strcmp(all.items[i].name, c->bucket) == 0) {
            c->seen.of[MARK_CREATED] = all.items[i].time_ms;
            found = i;
        }
    }
    if (c->dates != NULL) {
        remember_dates(c->dates, &all, found, asked_us);
    }
    s3_buckets_free(&all);
    return s3_trial_is_refusal(rc) ? 0 : rc;
}

/* Plain S3 works anywhere. MinIO's protocol is tried again unless the bucket is
 * evidently the same. */
static int try_protocol(struct contact *c, struct err *err)
{
    uint64_t *known = c->known.of, *seen = c->seen.of;
    bool speaks = known[MARK_PROTOCOL] == MARK_OF(REMOTE_MINIO) &&
                  known[MARK_CREATED] != 0 &&
                  known[MARK_CREATED] == seen[MARK_CREATED];
    int rc = 0;

    if (!speaks && !c->plain) {
        rc = s3_trial_minio(c->client, c->bucket[0] != '\0' ? c->bucket : NULL,
                            &speaks, err);
    }
    seen[MARK_PROTOCOL] = MARK_OF(speaks ? REMOTE_MINIO : REMOTE_PLAIN);
    c->tried = true;
    return rc;
}

/* Fills c->seen, of which the first answer gives the ids and the offer. */
static int ask(struct contact *c, struct err *err)
{
    const uint64_t *known = c->known.of, *seen = c->seen.of;
    int rc = c->bucket[0] != '\0' ? ask_versioning(c, err) : 0;
    bool needs_date = seen[MARK_SITE] == 0 && known[MARK_VERSIONING] == 0;

    if (rc == 0 && (known[MARK_CREATED] != 0 || needs_date)) {
        rc = ask_date(c, err);
    }
    if (rc == 0 && seen[MARK_PROTOCOL] == MARK_OF(REMOTE_PLAIN)) {
        rc = try_protocol(c, err);
    }
    if (rc == 0 && !c->quick && seen[MARK_PROTOCOL] == MARK_OF(REMOTE_MINIO) &&
        (known[MARK_PROTOCOL] == 0 || known[MARK_DEPLOYMENT] != 0)) {
        ask_deployment(c);
    }
    return rc;
}

/* Returns ERR_MISMATCH if @seen are the marks of another store or bucket. */
static int judge(const struct contact *c, const struct remote_marks *seen,
                 bool may_loop, struct err *err)
{
    const uint64_t *a = c->known.of, *b = seen->of;
    bool own = b[MARK_GODWIT] == replica_store(c->store->cluster_id);
    bool differs = remote_marks_compare(&c->known, seen) == REMOTE_OTHER;

    if (own && (!may_loop || (differs && a[MARK_GODWIT] != b[MARK_GODWIT]))) {
        return err_set(err, may_loop ? ERR_MISMATCH : ERR_BUCKET_STATE, IS_OWN);
    }
    if (differs && c->is_site) {
        return err_set(err, ERR_MISMATCH, IS_OTHER_SITE);
    }
    return differs ? err_set(err, ERR_MISMATCH, IS_OTHER, c->remote) : 0;
}

static bool is_redated(const struct contact *c)
{
    return remote_marks_compare(&c->known, &c->seen) == REMOTE_REDATED;
}

/* Returns ERR_MISMATCH unless the bucket with a new date is still that of @u.
 */
static int judge_contents(struct contact *c, struct remote_use u,
                          struct err *err)
{
    int rc = remote_use_survives(c->store, c->client, u,
                                 c->seen.of[MARK_CREATED], &c->known, err);

    if (rc == ERR_MISMATCH || s3_trial_is_refusal(rc)) {
        return err_set(err, ERR_MISMATCH, IS_OTHER, c->remote);
    }
    return rc;
}

/* Only a link may lead back to this store, and only to another bucket. */
static int judge_use(void *contact, struct remote_use u, struct err *err)
{
    struct contact *c = contact;
    bool link = u.kind == USE_LINK;
    int rc;

    CHECK(strcmp(u.bucket, c->bucket) == 0);
    c->used = true;
    c->linked |= link;
    c->followed |= u.kind == USE_FOLLOW;
    rc = judge(c, &c->seen, link && strcmp(u.name, u.bucket) != 0, err);
    if (rc == 0 && link && c->seen.of[MARK_VERSIONING] == MARK_OF(false)) {
        rc = err_set(err, ERR_BUCKET_STATE, UNVERSIONED);
    }
    if (rc == 0 && is_redated(c)) {
        return judge_contents(c, u, err);
    }
    if (rc != 0 || c->recorded) {
        return rc;
    }
    rc = remote_use_agrees(c->store, c->client, u, err);
    if (s3_trial_is_refusal(rc)) {
        c->unproved = true;
        return 0;
    }
    return rc == ERR_MISMATCH ? err_set(err, rc, IS_EMPTY, c->remote) : rc;
}

/* @row is what was recorded of this very bucket. */
static uint64_t naming_of(const struct contact *c,
                          const struct remote_marks *row)
{
    const struct remote_naming n = {
        .protocol = remote_kind_of(c->seen.of[MARK_PROTOCOL]),
        .offered = !c->tried,
        .product = row->of[MARK_PRODUCT],
        .old_sender = c->linked && !c->recorded};

    if (row->of[MARK_NAMING] != 0) {
        return row->of[MARK_NAMING];
    }
    return MARK_OF(remote_marks_naming(n));
}

static void take_marks(struct remote_marks *to, const struct remote_marks *from)
{
    for (int i = 0; i < REMOTE_MARKS; i++) {
        to->of[i] = from->of[i] != 0 ? from->of[i] : to->of[i];
    }
}

/* If another write came first, the contact counts as one that ended just before
 * it. It leaves no record, and the next request needs a new one. */
static int record(struct contact *c, struct remote_basis *basis,
                  struct err *err)
{
    struct remote_marks store = basis->store;
    int rc = 0;

    if (c->used) {
        take_marks(&store, &c->seen);
        rc = remote_record(c->store, basis, "", store, err);
    }
    if (rc == 0) {
        rc = remote_record(c->store, basis, c->bucket, c->known, err);
    }
    c->overtaken = rc == ERR_PRECONDITION;
    return c->overtaken ? 0 : rc;
}

/* Judges marks that are not all recorded, and records them. A bucket of the
 * right store is taken as it is if it has no use, because one is beginning. */
static int meet(struct contact *c, struct remote_basis *basis, struct err *err)
{
    struct remote_marks row = {{0}};
    int rc = remote_uses_of_bucket(c->store, c->remote, c->bucket, judge_use, c,
                                   err);
    bool only_date;

    if (c->recorded &&
        remote_marks_compare(&c->known, &c->seen) != REMOTE_OTHER) {
        row = c->known;
    }
    if (!c->used) {
        c->known = basis->store;
    }
    if (rc != 0 || (rc = judge(c, &c->seen, true, err)) != 0) {
        return rc;
    }
    c->known.of[MARK_NAMING] = naming_of(c, &row);
    c->known.of[MARK_PROTOCOL] = c->seen.of[MARK_PROTOCOL];
    if (c->unproved) {
        return 0;
    }
    only_date = is_redated(c) && row.of[MARK_REDATED] != 0;
    c->known.of[MARK_REDATED] |= is_redated(c);
    take_marks(&c->known, &c->seen);
    if (only_date && c->followed) {
        return 0; /* the record would be copied, and change the date again */
    }
    return record(c, basis, err);
}

static int make_contact(struct contact *c, struct err *err)
{
    struct remote_basis basis = {.remote = c->remote, .url = c->url};
    int rc = remote_recorded(c->store, c->remote, "", &basis.store, err);
    bool news = false;

    if (rc != 0 || c->bucket[0] == '\0') {
        c->known = basis.store;
        return rc;
    }
    rc = remote_recorded(c->store, c->remote, c->bucket, &basis.bucket, err);
    c->recorded = remote_marks_exist(&basis.bucket);
    c->plain = basis.store.of[MARK_PROTOCOL] == MARK_OF(REMOTE_PLAIN);
    c->known = c->recorded ? basis.bucket : basis.store;
    current = c;
    rc = rc == 0 ? ask(c, err) : rc;
    for (int i = 0; i < REMOTE_MARKS; i++) {
        news = news || (c->seen.of[i] != 0 && c->seen.of[i] != c->known.of[i]);
    }
    if (rc == 0 && (news || c->known.of[MARK_NAMING] == 0 ||
                    judge(c, &c->seen, false, err))) {
        rc = meet(c, &basis, err);
    }
    current = NULL;
    return rc;
}

int remote_verify(struct store *store, const struct meta_remote *r,
                  const char *bucket, struct remote_marks *seen,
                  struct err *err)
{
    struct contact c = {store, .remote = r->name, .url = r->url};
    int rc = away_client_get(store, r->name, &c.client, err);

    snprintf(c.bucket, sizeof c.bucket, "%s", bucket);
    current = &c;
    rc = rc == 0 ? (bucket[0] != '\0' ? make_contact : ask)(&c, err) : rc;
    current = NULL;
    away_client_put(store, c.client);
    *seen = c.seen;
    return rc;
}

/* Gets a contact that began at @since_us or later. Threads that have waited for
 * one share its failure. A request without a key may create the bucket. */
static int check(struct guard *g, const struct s3_exchange *x,
                 uint64_t since_us, struct contact *out, struct err *err)
{
    const char *bucket = g->blank.is_site || x->bucket == NULL ? "" : x->bucket;
    struct contact *c = &g->last[hash_of(bucket) % SLOTS];
    uint64_t came_us = clock_mono_us();
    uint64_t revision = meta_access_revision(g->blank.store->meta);
    bool same, good;

    pthread_mutex_lock(&g->mutex);
    same = c->ended_us != 0 && strcmp(c->bucket, bucket) == 0;
    good = same && c->rc == 0;
    if (good ? c->overtaken || c->began_us < since_us || c->revision < revision
             : !same || c->ended_us < came_us) {
        *c = g->blank;
        c->quick = good;
        c->revision = revision;
        c->dates = &g->dates;
        c->since_us = since_us;
        c->began_us = clock_mono_us();
        snprintf(c->bucket, sizeof c->bucket, "%s", bucket);
        c->rc = make_contact(c, &c->err);
        c->ended_us = clock_mono_us();
        if (c->rc != 0) {
            g->dates.count = 0; /* they may be the wrong store's */
        }
    }
    *out = *c;
    pthread_mutex_unlock(&g->mutex);
    good = out->rc == 0 || (out->rc == ERR_NO_BUCKET && x->key == NULL);
    return good ? 0 : err_set(err, out->rc, "%s", out->err.text);
}

/* An upload to a versioned bucket gets a version id. */
static bool raises_doubt(const struct contact *c, const struct s3_exchange *x)
{
    const char *id = http_response_header(x->response, "x-amz-version-id");

    if (x->reads || x->bare) {
        return x->response->status / 100 == 4;
    }
    return x->response->new_connection || (c->numbered && x->anonymous) ||
           (x->uploads && c->known.of[MARK_VERSIONING] == MARK_OF(true) &&
            (id == NULL || strcmp(id, "null") == 0));
}

/* Only a Godwit says in each answer who it is. */
static int judge_sender(const struct contact *c, struct remote_marks seen,
                        bool may_loop, struct err *err)
{
    if (seen.of[MARK_PROTOCOL] != MARK_OF(REMOTE_GODWIT) &&
        c->known.of[MARK_GODWIT] == 0) {
        return 0;
    }
    return judge(c, &seen, may_loop, err);
}

static int judge_answer(struct guard *g, const struct s3_exchange *x,
                        struct err *err)
{
    const struct remote_marks seen = marks_of(x->response);
    struct contact c;
    int rc = check(g, x, 0, &c, err);

    /* A drill has its original's marks, but is thrown away with what it got. */
    if (http_response_header(x->response, REPLICA_DRILL_HEADER) != NULL &&
        !(x->reads && x->response->status / 100 == 2)) {
        return err_set(err, ERR_MISMATCH, IS_DRILL);
    }
    if (rc == 0 && g->blank.is_site && x->anonymous) {
        return err_set(err, ERR_IO, "the answer is not that of a Godwit");
    }
    if (rc == 0 &&
        (judge_sender(&c, seen, c.known.of[MARK_GODWIT] != 0, err) != 0 ||
         (seen.of[MARK_GODWIT] == 0 && raises_doubt(&c, x)))) {
        rc = check(g, x, x->sent_us, &c, err);
    }
    /* The new contact has shown whether the store answers in this way. */
    if (rc == 0 && x->bare && (c.numbered || c.rc != 0)) {
        return err_set(err, ERR_IO, NOT_ITS_ANSWER);
    }
    return rc == 0 ? judge_sender(&c, seen, !g->blank.is_site, err) : rc;
}

/* The work waits for the right store, as it does during an outage. */
static int as_outage(int rc)
{
    return rc == ERR_MISMATCH || rc == ERR_BUCKET_STATE ? ERR_UNAVAILABLE : rc;
}

/* The bytes of a read carry their own proof, and a 5xx counts for nothing. */
static int guard_exchange(void *guard, const struct s3_exchange *x,
                          struct err *err)
{
    struct guard *g = guard;
    uint64_t since_us =
        x->reads || x->sent_us < FRESH_US ? 0 : x->sent_us - FRESH_US;
    int rc = 0;

    if (x->response != NULL && x->response->new_connection) {
        atomic_store(&g->dates.connected_us, clock_mono_us());
    }
    if (current == NULL && x->response == NULL) {
        rc = check(guard, x, since_us, &(struct contact){0}, err);
    } else if (current == NULL && x->response->status < 500) {
        rc = judge_answer(guard, x, err);
    } else if (current != NULL && x->bare) {
        rc = err_set(err, ERR_IO, NOT_ITS_ANSWER);
    } else if (current != NULL && x->response != NULL &&
               current->seen.of[MARK_PROTOCOL] == 0) {
        current->seen = marks_of(x->response);
        current->numbered = !x->anonymous;
    }
    return as_outage(rc);
}

int remote_guard_marks(struct s3_client *client, const char *bucket,
                       struct remote_marks *out, struct err *err)
{
    return remote_guard_marks_since(client, bucket, 0, out, err);
}

int remote_guard_marks_since(struct s3_client *client, const char *bucket,
                             uint64_t since_us, struct remote_marks *out,
                             struct err *err)
{
    struct guard *g = s3_client_guard_arg(client);
    struct contact c;
    int rc;

    CHECK(g != NULL);
    CHECK(current == NULL);
    rc = check(g, &(struct s3_exchange){.bucket = bucket}, since_us, &c, err);
    *out = c.known;
    return as_outage(rc);
}

void remote_guard(struct store *store, const struct meta_remote *r,
                  struct s3_client *client)
{
    struct guard *g = mem_alloc(sizeof *g);

    *g = (struct guard){{store, client, .remote = g->remote, .url = g->url,
                         .is_site = site_owns_remote(r)},
                        .mutex = PTHREAD_MUTEX_INITIALIZER};
    snprintf(g->remote, sizeof g->remote, "%s", r->name);
    snprintf(g->url, sizeof g->url, "%s", r->url);
    s3_client_guard(client, guard_exchange, g);
}
