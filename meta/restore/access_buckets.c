#include "meta/restore/access_buckets.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/apply/apply_step.h"
#include "meta/read/meta_internal.h"
#include "meta/restore/owners.h"
#include "meta/restore/survivor.h"
#include "meta/restore/tally.h"
#include "meta/tables/users/command_user.h"
#include "policy/restored_policy.h"

struct former_owner {
    char *name, *policy;
    uint64_t created_ms, epoch;
};

struct work {
    struct survivor *source, *made;
    struct survivor *heir; /* or null */
    uint64_t source_as_of_ms;
    bool is_site, revives;
    struct tally closed, disowned, ruled;
    struct err *err;
};

/* A bucket of the new catalogue, and its namesake in another one. */
struct bucket {
    struct step step; /* its command has the name */
    uint64_t id, flags;
    struct command_bytes owner;
    struct meta_db *other;
    uint64_t other_id, other_flags; /* 0 if there is none */
    bool has_same_owner;
};

static const char *name_of(const struct bucket *b)
{
    return (const char *)b->step.c->bucket.p;
}

static int find_namesake(struct bucket *b, struct survivor *in)
{
    struct query q =
        sql_open(&in->db, b->step.err,
                 SQL("SELECT id, flags, owner = ?2 FROM bucket WHERE name = ?1",
                     TEXT(b->step.c->bucket), TEXT(b->owner)));

    b->other = &in->db;
    b->other_id = b->other_flags = 0;
    b->has_same_owner = false;
    return QUERY_ROW(q, nullptr, TO(b->other_id), TO(b->other_flags),
                     TO(b->has_same_owner));
}

/* ---- settings ---- */

/* Both values end in a NUL, and a missing one is empty. */
struct values {
    struct buf then, now, result;
};

static void values_free(struct values *v)
{
    buf_free(&v->then);
    buf_free(&v->now);
    buf_free(&v->result);
}

static int values_read(struct bucket *b, enum meta_config_kind kind,
                       struct values *out)
{
    int rc =
        meta_config_append(b->step.db, b->id, kind, &out->then, b->step.err);

    if (rc == 0 && b->other_id != 0) {
        rc = meta_config_append(b->other, b->other_id, kind, &out->now,
                                b->step.err);
    }
    buf_str(&out->then, "");
    buf_str(&out->now, "");
    return rc;
}

static const char *text_of(const struct buf *value)
{
    return (const char *)value->data;
}

static int put(struct bucket *b, enum meta_config_kind kind,
               const struct buf *value)
{
    return version_config_put(&b->step, b->id, kind, value->data, value->len);
}

_Static_assert(META_CONFIG_POLICY == 3 && META_CONFIG_ACL == 4 &&
                   META_CONFIG_OWNERSHIP == 5 && META_CONFIG_PUBLIC_ACCESS == 6,
               "the settings that are access are a range");

static int take_settings(struct bucket *b)
{
    for (enum meta_config_kind kind = META_CONFIG_POLICY;
         kind <= META_CONFIG_PUBLIC_ACCESS; kind++) {
        [[gnu::cleanup(values_free)]] struct values v = {};
        int rc = values_read(b, kind, &v);
        if (rc != 0 || (rc = put(b, kind, &v.now)) != 0) {
            return rc;
        }
    }
    return 0;
}

/* The step gets a status if the catalogue refuses the rules. */
static int set_rules(struct bucket *b, const struct buf *rules)
{
    const struct command_bucket_config c = {.bucket = b->step.c->bucket,
                                            .kind = META_CONFIG_STORE_POLICY,
                                            .value = bytes_of_buf(rules)};

    b->step.status = 0;
    b->step.ruled = 0;
    const int rc = apply_bucket_config(&b->step, &c);
    buf_free(&b->step.audit.detail);
    return rc;
}

static int take_privacy(struct work *w, struct bucket *b, bool adds)
{
    [[gnu::cleanup(values_free)]] struct values v = {};
    int rc = values_read(b, META_CONFIG_STORE_POLICY, &v);

    if (rc != 0 ||
        restored_policy_same_privacy(text_of(&v.then), text_of(&v.now))) {
        return rc;
    }
    tally_add(&w->ruled, name_of(b));
    restored_policy_compose(text_of(&v.then), text_of(&v.now), adds, &v.result);
    rc = set_rules(b, &v.result);
    /* The two parts together may be too long. */
    if (rc == 0 && b->step.status != 0) {
        rc = set_rules(b, &v.now);
    }
    if (rc == 0 && b->step.status != 0) {
        return err_set(w->err, ERR_PRECONDITION,
                       "the rules of the bucket %s cannot keep their privacy "
                       "settings: %s",
                       name_of(b), err_text(b->step.status));
    }
    return rc;
}

static int take_access(struct work *w, struct bucket *b)
{
    const int rc = take_settings(b);

    return rc == 0 ? take_privacy(w, b, false) : rc;
}

/* Removes all grants. The Denies stay, with those of the namesake if it has
 * one. With @disowns, the bucket also goes to root. */
static int make_private(struct work *w, struct bucket *b, bool disowns)
{
    [[gnu::cleanup(values_free)]] struct values v = {};
    int rc = values_read(b, META_CONFIG_POLICY, &v);

    if (rc == 0 && disowns) {
        tally_add(&w->disowned, name_of(b));
        rc = owners_give_to_root(&b->step, b->id);
    }
    if (rc != 0) {
        return rc;
    }
    tally_add(&w->closed, name_of(b));
    restored_policy_denies(text_of(&v.then), text_of(&v.now), &v.result);
    rc = put(b, META_CONFIG_POLICY, &v.result);
    return rc == 0 ? put(b, META_CONFIG_ACL, &(struct buf){}) : rc;
}

/* ---- one bucket ---- */

static bool is_roots(const struct bucket *b)
{
    return bytes_same(b->owner, bytes_of(META_ROOT_USER));
}

/* The bucket has got the locked versions of its later namesake (carry.h). */
static bool is_merged(const struct bucket *b)
{
    return b->other_id != b->id &&
           (b->flags & b->other_flags & BUCKET_LOCKED) != 0;
}

static int protect_merged(struct work *w, struct bucket *b)
{
    const int rc = make_private(w, b, !b->has_same_owner && !is_roots(b));

    return rc == 0 ? take_privacy(w, b, true) : rc;
}

static int settle(struct work *w, struct bucket *b, uint64_t created_ms)
{
    int rc = find_namesake(b, w->source);

    if (rc != 0) {
        return rc;
    }
    /* To a site group, a bucket is its name and its owner. */
    if (!w->revives && b->other_id != 0 &&
        (w->is_site ? b->has_same_owner : b->other_id == b->id)) {
        return take_access(w, b);
    }
    if (is_merged(b)) {
        return protect_merged(w, b);
    }
    if (w->revives) {
        return 0;
    }
    if (w->heir != nullptr && created_ms > w->source_as_of_ms) {
        rc = find_namesake(b, w->heir);
        if (rc != 0 || b->other_id == b->id) {
            return rc == 0 ? take_access(w, b) : rc;
        }
    }
    b->other_id = 0;
    return make_private(w, b, false);
}

/* The sort of @rows reads them all before the first is changed. */
static int for_each(struct work *w, struct sql rows,
                    int (*fn)(struct work *w, struct bucket *b,
                              uint64_t created_ms))
{
    struct query q = sql_open(&w->made->db, w->err, rows);

    while (query_next(&q)) {
        const struct command c = {
            .type = COMMAND_BUCKET_CONFIG,
            .bucket = bytes_of((const char *)sqlite3_column_text(q.row, 0))};
        struct bucket b = {.step = {.a = &w->made->apply,
                                    .db = &w->made->db,
                                    .c = &c,
                                    .err = w->err},
                           .id = column_u64(q.row, 1),
                           .flags = column_u64(q.row, 2),
                           .owner = column_bytes(q.row, 3)};
        q.status = fn(w, &b, column_u64(q.row, 4));
    }
    return query_close(&q);
}

#define BUCKETS "SELECT name, id, flags, owner, created FROM bucket"

static int disown(struct work *w, struct bucket *b, uint64_t)
{
    tally_add(&w->disowned, name_of(b));
    [[gnu::cleanup(values_free)]] struct values v = {};
    int rc = values_read(b, META_CONFIG_POLICY, &v);

    if (rc != 0 || (rc = owners_give_to_root(&b->step, b->id)) != 0) {
        return rc;
    }
    restored_policy_denies(text_of(&v.then), "", &v.result);
    return put(b, META_CONFIG_POLICY, &v.result);
}

static int finish(struct work *w, int rc, struct buf *report)
{
    tally_print(&w->ruled, "Buckets whose rules keep later privacy settings",
                report);
    tally_print(&w->closed, "Buckets that come back private", report);
    tally_print(&w->disowned,
                "Buckets that go to root, because their owner has changed",
                report);
    tally_free(&w->ruled);
    tally_free(&w->closed);
    tally_free(&w->disowned);
    return rc;
}

/* ---- owners ---- */

int access_buckets_note_owners(struct access_buckets *b, struct err *err)
{
    struct query q =
        sql_open(&b->made->db, err,
                 SQL("SELECT name, policy, created, ifnull(epoch, 0) FROM user"
                     " LEFT JOIN account_terms USING (name)"
                     " WHERE name IN (SELECT owner FROM bucket)"));

    CHECK(b->owner_count == 0);
    while (query_next(&q)) {
        b->owners = array_grow(b->owners, b->owner_count, sizeof *b->owners);
        b->owners[b->owner_count++] = (struct former_owner){
            meta_column_text(q.row, 0), meta_column_text(q.row, 1),
            column_u64(q.row, 2), column_u64(q.row, 3)};
    }
    return query_close(&q);
}

/* The record of an account's name outlives the account, and has the epoch of
 * the last one (command_account.h). */
static int settle_owner(struct work *w, const struct former_owner *o,
                        struct tally *returned)
{
    struct meta_db *db = &w->made->db;
    uint64_t epoch = 0;
    bool has_terms = false;
    struct query q =
        sql_open(db, w->err,
                 SQL("SELECT epoch FROM account_terms WHERE name = ?1",
                     STRING(o->name)));
    int rc = QUERY_ROW(q, &has_terms, TO(epoch));

    if (rc != 0) {
        return rc;
    }
    if (has_terms && epoch != o->epoch) {
        /* The later account's own buckets were carried over for their locks. */
        return for_each(
            w,
            SQL(BUCKETS " WHERE owner = ?1 AND created < ifnull((SELECT created"
                        " FROM user WHERE name = ?1), created + 1)"
                        " ORDER BY +name",
                STRING(o->name)),
            disown);
    }
    rc = sql_run(
        db, w->err,
        SQL("INSERT OR IGNORE INTO user (name, created, policy)"
            " SELECT ?1, ?2, ?3"
            " WHERE EXISTS (SELECT 1 FROM bucket WHERE owner = ?1)",
            STRING(o->name), U64(o->created_ms), STRING_BLOB(o->policy)));
    if (rc != 0 || sqlite3_changes(db->sqlite) == 0) {
        return rc;
    }
    tally_add(returned, o->name);
    return sql_run(
        db, w->err,
        SQL("INSERT OR IGNORE INTO account_terms (name, kind, epoch)"
            " VALUES (?1, ?2, ?3)",
            STRING(o->name), U64(META_ACCOUNT_TENANT), U64(o->epoch)));
}

/* ---- all of it ---- */

int access_buckets_take(struct access_buckets *b, struct err *err)
{
    struct work w = {.source = b->source,
                     .made = b->made,
                     .is_site = b->is_site,
                     .err = err};
    struct tally returned = {};
    struct survivor heir = {};
    int rc = sql_number(&b->source->db, err, &w.source_as_of_ms,
                        SQL("SELECT as_of FROM restored"));

    if (b->heir != nullptr &&
        survivor_open_in(&heir, b->heir, 0, nullptr) == 0) {
        w.heir = &heir;
    }
    if (rc == 0) {
        rc = for_each(&w, SQL(BUCKETS " ORDER BY +name"), settle);
    }
    survivor_close(&heir);
    for (size_t i = 0; i < b->owner_count && rc == 0; i++) {
        rc = settle_owner(&w, &b->owners[i], &returned);
    }
    b->has_former_owners = returned.count > 0;
    tally_print(&returned,
                "Removed accounts that return without keys, to own their "
                "buckets",
                b->report);
    tally_free(&returned);
    return finish(&w, rc, b->report);
}

void access_buckets_free(struct access_buckets *b)
{
    for (size_t i = 0; i < b->owner_count; i++) {
        free(b->owners[i].name);
        free(b->owners[i].policy);
    }
    free(b->owners);
}

/* The next account with the name of a lost one would own its buckets. */
static int disown_if_lost(struct work *w, struct bucket *b, uint64_t created_ms)
{
    bool is_lost = false;
    const int rc =
        sql_has(&w->source->db, w->err, &is_lost,
                SQL("SELECT 1 FROM user WHERE name = ?1", TEXT(b->owner)));

    return rc == 0 && is_lost ? disown(w, b, created_ms) : rc;
}

int access_buckets_revive(struct survivor *source, struct survivor *made,
                          struct buf *report, struct err *err)
{
    struct work w = {
        .source = source, .made = made, .revives = true, .err = err};
    int rc = for_each(&w, SQL(BUCKETS " ORDER BY +name"), settle);

    if (rc == 0) {
        rc = for_each(&w,
                      SQL(BUCKETS " WHERE owner NOT IN (SELECT name FROM user)"
                                  " ORDER BY +name"),
                      disown_if_lost);
    }
    return finish(&w, rc, report);
}
