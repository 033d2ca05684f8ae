/* What uses a remote, and what a replaced store means for each use. */
#include <stdlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/http_endpoint.h"
#include "client/s3_client.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/history/command_follow.h"
#include "meta/tables/history/meta_follow.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/move_state.h"
#include "store/documents/s3_replication.h"
#include "store/objects/tiering/storage_class.h"
#include "store/remotes/guard/remote_identity.h"
#include "store/remotes/guard/remote_marks.h"
#include "store/remotes/links/link_check.h"
#include "store/remotes/links/link_destinations.h"
#include "store/remotes/moves/move.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

#define ANSWER_MS 20000

static int each_of_kind(struct store *store, const char *remote, int kind,
                        remote_use_fn *fn, void *arg, struct err *err)
{
    struct meta_record *list = NULL;
    size_t count = 0;
    int rc = meta_records(store->meta, kind, &list, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        const struct meta_record *r = &list[i];
        struct remote_use u = {USE_MOVE, r->bucket, "", r->bucket, NULL};
        struct s3_replication l = {.count = 0};
        struct move_state s = {.remote = ""};
        if (kind == META_RECORD_MOVE) {
            move_state_read(r->value, r->len, &s);
        } else if (s3_replication_read(r->value, r->len, &l)) {
            u = (struct remote_use){USE_LINK, l.bucket, l.rules[0].prefix,
                                    r->bucket, &l};
        }
        if (strcmp(u.rules != NULL ? l.remote : s.remote, remote) == 0) {
            rc = fn(arg, u, err);
        }
        s3_replication_free(&l);
    }
    meta_records_free(list, count);
    return rc;
}

static int call_for_follow(const char *path, remote_use_fn *fn, void *arg,
                           struct err *err)
{
    char *bucket = mem_printf("%s%s", path, text_ends(path, "/") ? "" : "/");
    char *slash = strchr(bucket, '/');
    int rc;

    *slash = '\0';
    rc = fn(arg, (struct remote_use){USE_FOLLOW, bucket, slash + 1, "", NULL},
            err);
    free(bucket);
    return rc;
}

static int each_but_moves(struct store *store, const char *remote,
                          remote_use_fn *fn, void *arg, struct err *err)
{
    struct meta_follows f = {.count = 0};
    struct classes all = {.count = 0};
    int rc = each_of_kind(store, remote, META_CONFIG_REPLICATION, fn, arg, err);

    rc = rc == 0 ? classes_read(store, false, &all, err) : rc;
    for (size_t i = 0; i < all.count && rc == 0; i++) {
        const struct storage_class *c = &all.items[i];
        if (strcmp(c->remote, remote) == 0) {
            rc = fn(arg,
                    (struct remote_use){USE_CLASS, c->bucket, c->prefix,
                                        c->name, NULL},
                    err);
        }
    }
    rc = rc == 0 ? meta_follows_get(store->meta, &f, err) : rc;
    if (rc == 0 && f.active != NULL && strcmp(f.active->remote, remote) == 0) {
        rc = call_for_follow(f.active->path, fn, arg, err);
    }
    meta_follows_free(&f);
    classes_free(&all);
    return rc;
}

int remote_uses_each(struct store *store, const char *remote, remote_use_fn *fn,
                     void *arg, struct err *err)
{
    int rc = each_but_moves(store, remote, fn, arg, err);

    if (rc != 0) {
        return rc;
    }
    return each_of_kind(store, remote, META_RECORD_MOVE, fn, arg, err);
}

struct use_filter {
    const char *bucket;
    remote_use_fn *fn;
    void *arg;
};

static int call_if_of_bucket(void *filter, struct remote_use u, struct err *err)
{
    const struct use_filter *f = filter;

    return strcmp(u.bucket, f->bucket) == 0 ? f->fn(f->arg, u, err) : 0;
}

/* A moved bucket keeps its name, so only one move has to be read. */
int remote_uses_of_bucket(struct store *store, const char *remote,
                          const char *bucket, remote_use_fn *fn, void *arg,
                          struct err *err)
{
    struct use_filter filter = {bucket, fn, arg};
    struct move_state move = {.remote = ""};
    int rc = each_but_moves(store, remote, call_if_of_bucket, &filter, err);

    if (rc != 0) {
        return rc;
    }
    rc = move_get(store, bucket, &move, err);
    if (rc == 0 && strcmp(move.remote, remote) == 0) {
        return fn(arg, (struct remote_use){USE_MOVE, bucket, "", bucket, NULL},
                  err);
    }
    return rc == ERR_NOT_FOUND || rc == ERR_NO_BUCKET ? 0 : rc;
}

/* ---- another key ---- */

enum right { RIGHT_LIST, RIGHT_VERSIONING, RIGHT_GET, RIGHT_PUT, RIGHTS };

static const char *const right_names[RIGHTS] = {
    "s3:ListBucket", "s3:GetBucketVersioning", "s3:GetObject", "s3:PutObject"};

/* It asks for an object that exists, because whoever may list a bucket may be
 * told that another one is missing. A HEAD needs the same right as a GET, and
 * fetches nothing from a store that charges for retrieval. */
static bool is_denied_reading(struct s3_client *client, const struct s3_list *l)
{
    struct s3_page page = {0};
    bool denied = false;

    if (s3_client_list_objects(client, l, &page, NULL) == 0 &&
        page.object_count > 0) {
        denied = s3_client_head_object(client, l->bucket, page.objects[0].key,
                                       NULL, NULL) == ERR_DENIED;
    }
    s3_page_free(&page);
    return denied;
}

/* Returns true if @u needs @right, and the store knows the key but denies it.
 */
static bool lacks(struct s3_client *client, struct remote_use u,
                  enum right right)
{
    const struct s3_list l = {u.bucket, u.prefix, .max_keys = 1};
    struct s3_page page = {0};
    struct err why = {{0}};
    char *document = NULL;

    if (right == RIGHT_GET) {
        return u.kind != USE_LINK && is_denied_reading(client, &l);
    }
    if (right == RIGHT_LIST) {
        s3_client_list_objects(client, &l, &page, &why);
    } else if (right == RIGHT_VERSIONING && u.kind == USE_LINK) {
        s3_client_get_document(client, u.bucket, "versioning", &document, &why);
    } else if (right == RIGHT_PUT && u.kind != USE_MOVE) {
        s3_trial_write(client, u.bucket, u.prefix, &why);
    }
    s3_page_free(&page);
    free(document);
    return text_starts(why.text, "AccessDenied");
}

struct key_change {
    struct s3_client *old, *next;
};

/* A policy may deny a trial to both keys, and allow the real requests. */
static int compare_rights(void *change, struct remote_use u, struct err *err)
{
    const struct key_change *k = change;

    for (enum right right = 0; right < RIGHTS; right++) {
        if (lacks(k->next, u, right) &&
            (k->old == NULL || !lacks(k->old, u, right))) {
            return err_set(err, ERR_DENIED,
                           "the key lacks %s on the bucket %s, which is in use",
                           right_names[right], u.bucket);
        }
    }
    return 0;
}

int remote_try_rights(struct store *store, const struct meta_remote *old,
                      const struct meta_remote *next, struct err *err)
{
    struct key_change k = {NULL, NULL};
    int rc = remote_client_to_try(store, next, REMOTE_CA_OPTION, ANSWER_MS,
                                  &k.next, err);

    if (rc == 0) { /* the old secret may have been lost with a root key */
        remote_client_to_try(store, old, REMOTE_CA_OPTION, ANSWER_MS, &k.old,
                             &(struct err){{0}});
        rc = remote_uses_each(store, old->name, compare_rights, &k, err);
    }
    s3_client_free(k.old);
    s3_client_free(k.next);
    return rc;
}

static bool is_denied_deleting(struct s3_client *client, struct remote_use u,
                               bool by_version)
{
    char *key = mem_printf("%s" S3_TRIAL_NAME, u.prefix);
    struct err why = {{0}};

    if (by_version) {
        s3_client_delete_version(client, u.bucket, key, "null", &why);
    } else {
        s3_client_delete_object(client, u.bucket, key, &why);
    }
    free(key);
    return text_starts(why.text, "AccessDenied");
}

/* A version is tried first, because that never leaves a delete marker. */
void remote_try_deletion(struct store *store, const struct meta_remote *r,
                         struct remote_use u, struct buf *warning)
{
    struct remote_marks marks = {{0}};
    struct s3_client *client = NULL;
    struct err err = {{0}}; /* the class itself reports an outage */
    bool versioned;

    if (remote_recorded(store, r->name, u.bucket, &marks, &err) != 0 ||
        remote_client_to_try(store, r, REMOTE_CA_OPTION, ANSWER_MS, &client,
                             &err) != 0) {
        return;
    }
    versioned = marks.of[MARK_VERSIONING] == MARK_OF(true);
    if (is_denied_deleting(client, u, true) &&
        (versioned || is_denied_deleting(client, u, false))) {
        buf_printf(warning,
                   "in a trial, %s/%s denied s3:DeleteObject%s; unused data of "
                   "the class %s stays there until the remote's key is allowed "
                   "that",
                   r->name, u.bucket, versioned ? "Version" : "", u.name);
    }
    s3_client_free(client);
}

/* ---- another store ---- */

struct accepting {
    struct store *store;
    const struct meta_remote *remote;
    enum remote_change change;
    enum { TRY, PREPARE, RELEASE, DONE } stage;
    struct remote_marks seen;
    bool released; /* a bucket in use is no longer the recorded one */
};

/* What the new store lacks stays here, and no walk spans two stores. */
static int restart_move(void *arg, const struct buf *old, struct buf *out,
                        struct err *err)
{
    struct move_state s;

    (void)arg;
    (void)err;
    if (move_state_read(old->data, old->len, &s)) {
        strcpy(s.start_url, "-");
        s.proof_url[0] = s.proof.done_ms == 0 ? '\0' : s.proof_url[0];
        move_walk_restart(&s.pass);
        move_state_write(&s, out);
    }
    return 0;
}

/* The earlier store keeps its replicas, so receipts must name it. */
static int note_replaced(const struct accepting *a, struct remote_use u,
                         struct err *err)
{
    char *url = mem_printf("the store that was replaced at %s", a->remote->url);
    int rc = link_destinations_note(a->store, u.name, u.rules, url, err);

    free(url);
    return rc;
}

/* The confirmations count on only if the marks @seen show the same bucket. The
 * check is ordered before the flag is set, or the job would clear that. */
static int mend_link(const struct accepting *a, struct remote_use u,
                     bool replaced, const struct remote_marks *seen,
                     struct err *err)
{
    const struct link_check_order order = {u.name, u.rules->since_ms,
                                           .force = replaced};
    bool is_same =
        !replaced && (seen->of[MARK_SITE] != 0 || seen->of[MARK_CREATED] != 0);
    int rc = replaced ? note_replaced(a, u, err) : 0;

    if (rc == 0 && !is_same) {
        rc = link_check_require(a->store, u.name, order.since_ms, false, err);
    }
    if (rc == 0 && !u.rules->disabled) {
        rc = link_check_start(a->store, &order, NULL, err);
    }
    if (rc != 0 || is_same) {
        return rc;
    }
    return link_check_set_replaced(a->store, u.name, order.since_ms, true, err);
}

/* The time 0 would also ask for unknown data to be deleted. */
static bool make_due(struct storage_class *c, const void *arg)
{
    (void)arg;
    c->checked_ms = c->checked_ms != 0;
    return true;
}

/* The earlier store has the only copies, and would keep what is deleted. */
static int find_class_data(const struct accepting *a, struct remote_use u,
                           struct err *err)
{
    struct s3_client *client = NULL;
    int rc = remote_client_to_try(a->store, a->remote, REMOTE_CA_OPTION,
                                  ANSWER_MS, &client, err);

    rc = rc == 0 ? remote_use_agrees(a->store, client, u, err) : rc;
    s3_client_free(client);
    return rc != ERR_MISMATCH
               ? rc
               : err_set(err, rc,
                         "that store has no data of the class %s; copy %s/%s "
                         "there first, or delete the class's objects",
                         u.name, u.bucket, u.prefix);
}

/* Uses can share a bucket, so all pass each stage together. A released bucket
 * has only the store's marks, and the next contact adds its own.
 *
 * A store may show no marks, and then passes for the recorded one. So contents
 * are looked at even if the bucket does not seem to be replaced:
 *
 *     use    any bucket                           a replaced one also
 *     class  must have its data at a new address;
 *            is compared
 *     link   is checked                           begins again, with force
 *     move   (compares the address by itself)     begins its pass again
 */
static int accept_use(void *accepting, struct remote_use u, struct err *err)
{
    const struct meta_record_change move = {u.name, META_RECORD_MOVE,
                                            .change = restart_move};
    struct accepting *a = accepting;
    struct remote_marks m;
    int rc = a->change == REMOTE_SAME_URL
                 ? ERR_EXISTS
                 : remote_verify(a->store, a->remote, u.bucket, &m, err);
    bool replaced = rc == ERR_MISMATCH || rc == ERR_NO_BUCKET;

    if (rc == ERR_NO_BUCKET && u.kind == USE_CLASS) {
        return err_wrap(err, rc, "bucket %s of the class %s", u.bucket, u.name);
    }
    if (rc != 0 && !replaced) {
        return rc;
    }
    if (a->stage == TRY && u.kind == USE_CLASS && a->change == REMOTE_NEW_URL) {
        return find_class_data(a, u, err);
    }
    if (a->stage == PREPARE && u.kind == USE_LINK) {
        return mend_link(a, u, replaced, &m, err);
    }
    if (a->stage == PREPARE && u.kind == USE_MOVE && replaced) {
        return meta_record_change(a->store->meta, &move, err);
    }
    if (a->stage == PREPARE && u.kind == USE_CLASS) {
        return class_update(a->store, u.name, make_due, NULL, err);
    }
    if (a->stage == RELEASE && replaced) {
        a->released = true;
        return remote_change_marks(a->store, a->remote, u.bucket,
                                   remote_replace_marks, &a->seen, NULL, err);
    }
    return 0;
}

/* A place is known by its address, and receipts go on naming the earlier one.
 */
static int lead_follow(struct store *store, const struct meta_remote *r,
                       struct err *err)
{
    struct meta_follows all = {.count = 0};
    int rc = meta_follows_get(store->meta, &all, err);
    const struct meta_follow *at = all.active;

    if (rc == 0 && at != NULL && strcmp(at->remote, r->name) == 0 &&
        !http_endpoint_same(at->url, r->url)) {
        struct buf command = {};
        COMMAND(&command, FOLLOW_SET, .remote = bytes_of(r->name),
                .url = bytes_of(r->url), .path = bytes_of(at->path),
                .author = bytes_of_buf(&at->author),
                .time_ms = store_date_ms(store));
        revision_add(&command, meta_format(store->meta),
                     REVISION_OF(bytes_of(at->url), bytes_of(at->path),
                                 bytes_of_buf(&at->author)));
        rc = propose_and_free(store->meta, &command, err);
    }
    meta_follows_free(&all);
    return rc;
}

static void replace_but_assumed(const void *seen, struct remote_marks *m)
{
    uint64_t assumed = m->of[MARK_ASSUMED];

    remote_replace_marks(seen, m);
    m->of[MARK_ASSUMED] = assumed;
}

int remote_accept(struct store *store, const struct meta_remote *r,
                  enum remote_change change, const struct command_actor *actor,
                  struct err *err)
{
    struct accepting a = {store, r, .change = change};
    struct remote_marks known = {{0}};
    int rc = remote_recorded(store, r->name, "", &known, err);
    bool same;

    if (rc == 0) {
        rc = remote_verify(store, r, "", &a.seen, err);
    }
    for (; a.stage < DONE && rc == 0; a.stage++) {
        rc = remote_uses_each(store, r->name, accept_use, &a, err);
    }
    if (rc != 0) {
        return change == REMOTE_SAME_URL && rc == ERR_EXISTS ? 0 : rc;
    }
    /* What the operator has stated of one store says nothing of another. */
    same = !a.released && remote_marks_compare(&known, &a.seen) == REMOTE_SAME;
    rc = remote_change_marks(store, r, "",
                             same ? replace_but_assumed : remote_replace_marks,
                             &a.seen, actor, err);
    return rc != 0 ? rc : REVISION_RETRY(err, lead_follow(store, r, err));
}

/* ---- one destination of links ---- */

struct destination {
    struct accepting accepting;
    const char *bucket;
};

/* A link can fill a bucket again. Any other use may have lost data with it. */
static int accept_link(void *destination, struct remote_use u, struct err *err)
{
    struct destination *d = destination;

    if (strcmp(u.bucket, d->bucket) != 0) {
        return 0;
    }
    return u.kind == USE_LINK ? accept_use(&d->accepting, u, err)
                              : ERR_PRECONDITION;
}

static bool is_recorded_store(struct store *store, const struct meta_remote *r,
                              struct remote_marks *seen, struct err *err)
{
    struct remote_marks known = {{0}};

    if (remote_recorded(store, r->name, "", &known, err) != 0 ||
        remote_verify(store, r, "", seen, err) != 0) {
        return false;
    }
    for (enum remote_mark i = MARK_GODWIT; i < MARK_SITE; i++) {
        if (known.of[i] != 0 && known.of[i] != seen->of[i]) {
            return false;
        }
    }
    return remote_marks_compare(&known, seen) == REMOTE_SAME;
}

bool remote_accept_destination(struct store *store, const char *remote,
                               const char *bucket)
{
    struct meta_remote r = {0};
    struct destination d = {{store, &r, .change = REMOTE_REPLACED}, bucket};
    struct accepting *a = &d.accepting;
    struct err err = {
        {0}}; /* the caller's next request reports what is wrong */
    bool good =
        meta_remote_get(store->meta, remote, &r, &err) == 0 &&
        !site_owns_remote(&r) &&
        remote_verify(store, &r, bucket, &a->seen, &err) == ERR_MISMATCH &&
        is_recorded_store(store, &r, &a->seen, &err);

    for (; a->stage < DONE && good; a->stage++) {
        good = remote_uses_each(store, remote, accept_link, &d, &err) == 0;
    }
    meta_remote_free(&r);
    return good;
}
