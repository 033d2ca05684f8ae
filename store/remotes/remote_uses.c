/* What uses a remote, and what a replaced store means for each use. */
#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/classes/meta_away.h"
#include "meta/tables/history/meta_follow.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/move_state.h"
#include "store/documents/s3_replication.h"
#include "store/links/link_check.h"
#include "store/links/link_destinations.h"
#include "store/objects/link_status.h"
#include "store/objects/storage_class.h"
#include "store/remotes/remote_identity.h"
#include "store/sites/site_state.h"
#include "store/store.h"

#define SAMPLE_PAGE 1000 /* objects here that a first contact looks at */
#define ANSWER_MS 20000
#define SAMPLES 32 /* of them are asked for at the remote */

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

int remote_uses_each(struct store *store, const char *remote, remote_use_fn *fn,
                     void *arg, struct err *err)
{
    struct meta_follows f = {.count = 0};
    struct classes all = {.count = 0};
    int rc = each_of_kind(store, remote, META_CONFIG_REPLICATION, fn, arg, err);

    rc = rc == 0 ? each_of_kind(store, remote, META_RECORD_MOVE, fn, arg, err)
                 : rc;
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
        f.active->path[strcspn(f.active->path, "/")] = '\0';
        rc = fn(arg,
                (struct remote_use){USE_FOLLOW, f.active->path, "", "", NULL},
                err);
    }
    meta_follows_free(&f);
    classes_free(&all);
    return rc;
}

/* Returns true if the remote has confirmed @key, or is its origin. */
static bool was_there(struct store *s, struct remote_use u, const char *key)
{
    struct meta_object o = {0};
    bool was = meta_object_get(s->meta, u.name, key, false, &o, NULL) == 0;

    was = was &&
          (u.kind == USE_MOVE ? o.is_moved
                              : strcmp(link_status(s, u.rules, u.name, key, &o),
                                       "COMPLETED") == 0);
    meta_object_free(&o);
    return was;
}

/* One object is enough, because the remote may have let others expire.
 * Encryption may change its ETag or prevent a HEAD, so it is listed. */
static int objects_agree(struct store *store, struct s3_client *client,
                         struct remote_use u, struct err *err)
{
    const struct meta_list_query q = {u.name, u.prefix, .delimiter = "",
                                      .after = "", .max = SAMPLE_PAGE};
    struct meta_list page = {0};
    int rc = meta_list_objects(store->meta, &q, &page, err);

    for (size_t i = page.count, asked = 0; i-- > 0 && asked < SAMPLES;) {
        const struct meta_list_entry *e = &page.entries[i];
        const struct s3_list l = {u.bucket, e->name, .max_keys = 1};
        struct s3_page p = {0};
        if (was_there(store, u, e->name)) {
            rc = s3_client_list_objects(client, &l, &p, err);
            if (rc == 0 && (p.object_count == 0 ||
                            strcmp(p.objects[0].key, e->name) != 0 ||
                            p.objects[0].size != e->size_bytes)) {
                rc = ERR_MISMATCH;
            }
            asked = rc == ERR_MISMATCH ? asked + 1 : SAMPLES;
        }
        s3_page_free(&p);
    }
    meta_list_free(&page);
    return rc;
}

/* A class has a random prefix. A followed copy that is lost is written anew. */
int remote_use_agrees(struct store *store, struct s3_client *client,
                      struct remote_use u, struct err *err)
{
    const struct s3_list l = {u.bucket, u.prefix, .max_keys = 1};
    struct meta_away_count count = {0};
    struct s3_page page = {0};
    int rc = u.kind == USE_FOLLOW ? 0
             : u.kind == USE_CLASS
                 ? meta_away_count(store->meta, u.name, false, &count, err)
                 : objects_agree(store, client, u, err);

    if (rc == 0 && count.runs > count.missing) {
        rc = s3_client_list_objects(client, &l, &page, err);
        rc = rc == 0 && page.object_count == 0 ? ERR_MISMATCH : rc;
    }
    s3_page_free(&page);
    return rc;
}

struct accepting {
    struct store *store;
    const struct meta_remote *remote;
    enum remote_change change;
    enum { TRY, PREPARE, RELEASE, DONE } stage;
    struct remote_marks seen;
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
static int mend_link(struct accepting *a, struct remote_use u, bool replaced,
                     struct err *err)
{
    const struct link_check_order order = {u.name, u.rules->since_ms,
                                           .force = replaced};
    char *url = mem_printf("the store that was replaced at %s", a->remote->url);
    int rc = replaced
                 ? link_destinations_note(a->store, u.name, u.rules, url, err)
                 : 0;

    free(url);
    return rc == 0 && !u.rules->disabled
               ? link_check_start(a->store, &order, NULL, err)
               : rc;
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
 * has only the store's marks, and the next contact adds its own. */
static int accept_use(void *accepting, struct remote_use u, struct err *err)
{
    const struct meta_record_change move = {u.name, META_RECORD_MOVE,
                                            .change = restart_move};
    struct accepting *a = accepting;
    struct remote_marks m;
    int rc = a->change == REMOTE_SAME_URL
                 ? ERR_EXISTS
                 : remote_verify(a->store, a->remote->name, u.bucket, &m, err);
    bool replaced = rc == ERR_MISMATCH || rc == ERR_NO_BUCKET;

    if (rc == ERR_NO_BUCKET && u.kind == USE_CLASS) {
        return err_wrap(err, rc, "bucket %s of the class %s", u.bucket, u.name);
    }
    if (a->stage == TRY && u.kind == USE_CLASS && replaced &&
        a->change == REMOTE_NEW_URL) {
        return find_class_data(a, u, err);
    }
    if (a->stage == PREPARE && u.kind == USE_LINK && (rc == 0 || replaced)) {
        return mend_link(a, u, replaced, err);
    }
    if (a->stage == PREPARE && u.kind == USE_MOVE && replaced) {
        return meta_record_change(a->store->meta, &move, err);
    }
    if (a->stage == PREPARE && u.kind == USE_CLASS && replaced) {
        return class_update(a->store, u.name, make_due, NULL, err);
    }
    if (a->stage == RELEASE && replaced) {
        return remote_record(a->store, a->remote->name, u.bucket, a->seen, NULL,
                             err);
    }
    return replaced ? 0 : rc;
}

int remote_accept(struct store *store, const struct meta_remote *r,
                  enum remote_change change, const struct command_actor *actor,
                  struct err *err)
{
    struct accepting a = {store, r, .change = change};
    int rc = remote_verify(store, r->name, "", &a.seen, err);

    for (; a.stage < DONE && rc == 0; a.stage++) {
        rc = remote_uses_each(store, r->name, accept_use, &a, err);
    }
    rc = rc == 0 ? remote_record(store, r->name, "", a.seen, actor, err) : rc;
    return change == REMOTE_SAME_URL && rc == ERR_EXISTS ? 0 : rc;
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

static bool is_recorded_store(struct store *store, const char *remote,
                              struct remote_marks *seen, struct err *err)
{
    struct remote_marks known = {{0}};

    if (meta_remote_marks(store->meta, remote, "", known.of, REMOTE_MARKS,
                          err) != 0 ||
        remote_verify(store, remote, "", seen, err) != 0) {
        return false;
    }
    for (enum remote_mark i = MARK_PRODUCT; i < MARK_SITE; i++) {
        if (known.of[i] != 0 && known.of[i] != seen->of[i]) {
            return false;
        }
    }
    return true;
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
        remote_verify(store, remote, bucket, &a->seen, &err) == ERR_MISMATCH &&
        is_recorded_store(store, remote, &a->seen, &err);

    for (; a->stage < DONE && good; a->stage++) {
        good = remote_uses_each(store, remote, accept_link, &d, &err) == 0;
    }
    meta_remote_free(&r);
    return good;
}
