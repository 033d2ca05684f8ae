#include "store/tasks/author.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/wire.h"
#include "meta/meta.h"
#include "meta/tables/users/meta_user.h"
#include "meta/tables/users/user_row.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_tags.h"
#include "store/identity/access.h"
#include "store/identity/access_judge.h"
#include "store/identity/access_review.h"
#include "store/identity/person.h"
#include "store/identity/person_keys.h"
#include "store/identity/session.h"
#include "store/identity/sign_out.h"
#include "store/store.h"

#define TEXT_MAX 256 /* above every name, id and address */
#define EXISTING_TAG "s3:existingobjecttag/"

/* How the author is found again. The numbers are stored. */
enum kind {
    ANONYMOUS = 1,
    ROOT,
    NAMED,  /* an account, user or role */
    KEY,    /* an access key with a policy of its own, or of a person */
    PERSON, /* by the claims of the session */
    DEVICE
};

/* ---- storing ---- */

static enum kind kind_of(const struct access_user *u, const struct session *s)
{
    return u == NULL                                       ? ANONYMOUS
           : u->device != 0                                ? DEVICE
           : s != NULL && s->claims.kind == SESSION_PERSON ? PERSON
           : u->key_policy != NULL || person_is(u)         ? KEY
           : u->root                                       ? ROOT
                                                           : NAMED;
}

static void put_session(struct buf *out, const struct session *s)
{
    struct buf bytes = {0};

    if (s != NULL) {
        struct session_claims *c = mem_alloc(sizeof *c);
        *c = s->claims;
        memset(c->mark, 0, sizeof c->mark); /* it derives from a secret key */
        session_claims_put(&bytes, c);
        free(c);
    }
    put_blob(out, bytes.data, bytes.len);
    buf_free(&bytes);
}

void author_put(struct buf *out, const struct access_user *user,
                const struct session *session, const char *access_key,
                const char *const *keys, unsigned flags)
{
    enum kind kind = kind_of(user, session);

    CHECK(user != nullptr || (kind != KEY && kind != DEVICE));
    put_u8(out, (uint8_t)kind);
    put_text(out, user == NULL ? "" : user->root ? "root" : user->name);
    put_text(out, user == NULL || user->root ? "" : user->id);
    put_text(out, kind == DEVICE    ? DECIMAL(user->device)
                  : kind != KEY     ? ""
                  : session != NULL ? session->claims.access_key
                                    : access_key);
    put_u64(out, kind == KEY ? user->created_ms : (flags & AUTHOR_KEPT) != 0);
    put_u8(out, (flags & AUTHOR_LOOPS) != 0);
    put_session(out, session);
    for (; keys[0] != NULL; keys += 2) {
        if (keys[1] != NULL) {
            put_text(out, keys[0]);
            put_text(out, keys[1]);
        }
    }
}

/* ---- loading ---- */

struct stored {
    enum kind kind;
    char *name, *id, *key;
    uint64_t key_created_ms; /* tells the key from a later one of its name */
    bool is_kept;            /* AUTHOR_KEPT */
};

static bool read_session(const struct store *store, struct wire_reader *r,
                         struct session **out)
{
    size_t len;
    const uint8_t *p = get_blob(r, SESSION_TOKEN_MAX, &len);
    struct err unused = {{0}};
    struct session *s;

    if (!wire_ok(r) || len == 0) {
        return wire_ok(r);
    }
    s = *out = mem_alloc(sizeof *s);
    atomic_store(&s->counted.refs, 1);
    return session_claims_read(p, len, &s->claims, &unused) == 0 &&
           session_read_context(&s->claims, &s->context, &unused) == 0 &&
           (s->claims.policy_len == 0 ||
            session_read_policy(store, s, &unused) == 0);
}

static bool read_stored(const struct store *store, struct command_bytes bytes,
                        struct stored *s, struct author *a)
{
    struct wire_reader r;
    bool good;

    wire_init(&r, bytes.p, bytes.len);
    s->kind = (enum kind)get_u8(&r);
    s->name = get_text(&r, TEXT_MAX);
    s->id = get_text(&r, TEXT_MAX);
    s->key = get_text(&r, TEXT_MAX);
    s->key_created_ms = get_u64(&r);
    s->is_kept = s->kind == PERSON && s->key_created_ms != 0;
    a->loops = get_u8(&r) != 0;
    good = read_session(store, &r, &a->session);
    while (good && r.left > 0) {
        char *name = get_text(&r, TEXT_MAX), *value = get_text(&r, TEXT_MAX);
        good = wire_ok(&r) && iam_list_put(&a->keys, name, value);
        free(name);
        free(value);
    }
    return good && (s->kind != PERSON || a->session != NULL);
}

static bool is_author(const struct access_user *u, const struct stored *s)
{
    return strcmp(u->root ? "" : u->id, s->id) == 0 &&
           (s->kind != KEY || u->created_ms == s->key_created_ms);
}

/* A user keeps its id when it is renamed. */
static int find_by_id(struct store *store, const char *id,
                      struct access_user **out, struct err *err)
{
    struct meta_user *rows = NULL;
    size_t count = 0;
    int rc = meta_users(store->meta, &rows, &count, err);

    rc = rc == 0 ? ERR_NOT_FOUND : rc;
    for (size_t i = 0; i < count; i++) {
        struct iam_record record = {.path = ""};
        if (rc == ERR_NOT_FOUND && !user_row_is_account(rows[i].name) &&
            iam_record_read(rows[i].policy, rows[i].policy_len, &record,
                            NULL) == 0 &&
            strcmp(record.id, id) == 0) {
            rc = access_named(store, rows[i].name, out, err);
        }
        iam_record_free(&record);
        meta_user_free(&rows[i]);
    }
    free(rows);
    return rc;
}

static int find_named(struct store *store, const struct stored *s,
                      struct access_user **out, struct err *err)
{
    int rc = access_named(store, s->name, out, err);

    if (user_row_is_account(s->name) ||
        (rc == 0 ? is_author(*out, s) : rc != ERR_NOT_FOUND)) {
        return rc;
    }
    access_user_free(*out);
    *out = NULL;
    return find_by_id(store, s->id, out, err);
}

/* A task outlasts its session, but is suspended by a sign-out, as keys are. */
static int find_person(struct store *store, const struct stored *s,
                       struct author *a, struct err *err)
{
    [[gnu::cleanup(record_row_free)]] struct record_row provider = {};
    const struct session_claims *c = &a->session->claims;
    char hash[RECORD_ROW_HASH + 1];
    int rc = record_row_read(store, c->grant.provider, true, &provider, err);

    if (rc != 0) {
        return rc;
    }
    rc = s->is_kept ? person_keys_validate_kept(store, &provider, c, err) : 0;
    if (rc != 0) {
        return rc;
    }
    sign_out_hash(c, &a->session->context, hash);
    rc = sign_out_check_keys(store, hash, c->clearance, err);
    return rc != 0 ? rc : person_by_record(store, &provider, c, &a->user, err);
}

static int find_user(struct store *store, const struct stored *s,
                     struct author *a, struct err *err)
{
    switch (s->kind) {
        case ANONYMOUS:
            return 0;
        case ROOT:
            a->user = access_root(store);
            return 0;
        case NAMED:
            return find_named(store, s, &a->user, err);
        case KEY:
            return access_user(store, s->key, &a->user, err);
        case PERSON:
            return find_person(store, s, a, err);
        case DEVICE:
            return access_device(store, strtoull(s->key, NULL, 10), &a->user,
                                 err);
    }
    return ERR_NOT_FOUND;
}

int author_load(struct store *store, struct command_bytes stored,
                struct author *out, struct err *err)
{
    struct stored s;
    int rc;

    *out = (struct author){.user = NULL};
    rc = read_stored(store, stored, &s, out)
             ? find_user(store, &s, out, err)
             : err_set(err, ERR_DENIED, "its author cannot be read");
    if (rc == ERR_NOT_FOUND ||
        (rc == 0 && out->user != NULL && !is_author(out->user, &s))) {
        rc = err_set(
            err, ERR_DENIED,
            s.kind == KEY
                ? "the access key of %s has expired, or was removed or disabled"
            : s.kind == PERSON ? "%s was signed out, or has no rights any more"
                               : "%s was removed or disabled",
            s.name);
    }
    if (rc == 0 && s.kind == KEY) {
        CHECK(out->user != nullptr); /* Only the anonymous author has none. */
        out->expires_ms = out->user->key_expires_ms;
    }
    free(s.name);
    free(s.id);
    free(s.key);
    return rc;
}

void author_free(struct author *a)
{
    access_user_free(a->user);
    session_free(a->session);
    iam_list_free(&a->keys);
}

const char *author_name(const struct author *a)
{
    return a->user == NULL ? "an anonymous caller"
           : a->user->root ? "root"
                           : a->user->name;
}

/* ---- asking ---- */

/* @q->keys has room for the author's keys. */
static struct decision judge(struct store *store, const struct author *a,
                             struct access_question *q)
{
    static const char *const of_object[] = {EXISTING_TAG, NULL};

    for (size_t i = 0; i < a->keys.count; i++) {
        access_keys_add(q->keys, a->keys.entries[i].name,
                        a->keys.entries[i].text);
    }
    q->user = a->user;
    q->session = a->session;
    q->time_ms = clock_real_ms();
    q->open_keys = a->supposed   ? access_review_request_keys
                   : q->all_keys ? of_object
                                 : NULL;
    q->hopeful = true;
    return access_judge(store, q);
}

/* An ACL or tags that cannot be read allow nothing. */
static struct decision judge_object(struct store *store, const struct author *a,
                                    struct access_question *q,
                                    const struct meta_object *o)
{
    char *names[S3_TAGS_OBJECT_MAX] = {NULL};
    struct s3_tags tags = {0};
    struct acl acl = {.count = 0};
    struct decision d;
    bool good = s3_tags_stored(o->tags, o->tags_len, &tags, NULL) == S3_OK;

    for (size_t i = 0; good && i < tags.count; i++) {
        names[i] = mem_printf(EXISTING_TAG "%s", tags.list[i].key);
        text_lower(names[i]);
        access_keys_add(q->keys, names[i], tags.list[i].value);
    }
    if (s3_attrs_has_acl(o->attrs, o->attrs_len)) {
        q->object_acl = &acl;
        s3_attrs_acl(o->attrs, o->attrs_len, &acl);
    }
    d = judge(store, a, q);
    d.allow = d.allow && (good || !access_needs_tags(q));
    q->object_acl = NULL;
    names_free_each(names, S3_TAGS_OBJECT_MAX);
    acl_free(&acl);
    s3_tags_free(&tags);
    return d;
}

int author_may(struct store *store, const struct author *a,
               const struct author_deed *deed, struct err *err)
{
    struct access_bucket *b = NULL;
    int rc = access_bucket(store, deed->bucket, &b, err);
    struct access_keys keys;
    struct decision d;
    struct access_question q = {
        .action = {.name = deed->action,
                   .opens = strcmp(deed->action, "s3:GetObjectVersion") == 0},
        .kind = DECISION_S3,
        .bucket = b,
        .bucket_name = deed->bucket,
        .key = deed->key,
        .keys = &keys,
        .all_keys = deed->all_keys};

    if (rc != 0) {
        return rc == ERR_NO_BUCKET
                   ? err_set(err, rc, "there is no bucket %s", deed->bucket)
                   : rc;
    }
    keys.count = 0;
    for (const char *const *k = deed->keys; k != NULL && *k != NULL; k += 2) {
        access_keys_add(&keys, k[0], k[1]);
    }
    d = deed->object != NULL ? judge_object(store, a, &q, deed->object)
                             : judge(store, a, &q);
    if (!d.allow) {
        rc = err_set(
            err, ERR_DENIED, "%s is not allowed %s%s on %s%s%s%s",
            author_name(a),
            d.rule == DECISION_BY_MAY_OPEN ? "by a may_open list to do " : "",
            deed->action, deed->bucket, deed->key != NULL ? "/" : "",
            deed->key != NULL ? deed->key : "", deed->all_keys ? "*" : "");
    }
    access_bucket_free(b);
    return rc;
}

bool author_may_administer(struct store *store, const struct author *a,
                           const char *action)
{
    struct access_keys keys;
    struct access_question q = {.action = {.name = action},
                                .kind = DECISION_CLUSTER,
                                .arn = "*",
                                .keys = &keys};

    keys.count = 0;
    return judge(store, a, &q).allow;
}
