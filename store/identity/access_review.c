#include "store/identity/access_review.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/s3_attrs.h"
#include "store/identity/access.h"
#include "store/identity/person.h"
#include "store/identity/ready_policies.h"
#include "store/store.h"

#define OLDER_BYTES_MAX (64 << 10) /* hundreds of different ACLs */

#define OF_REQUESTS                                              \
    "s3:", "aws:sourceip", "aws:securetransport", "aws:referer", \
        "aws:useragent", "aws:tokenissuetime"
#define OF_USERS                                                 \
    OF_REQUESTS, "aws:multifactorauthpresent", "aws:sourcearn",  \
        "aws:sourceaccount", "iam:", "sts:", "aws:resourcetag/", \
        "aws:requesttag/", "aws:tagkeys"
#define OF_SIGN_INS OF_USERS, "aws:userid", "aws:federatedprovider"

const char *const access_review_request_keys[] = {OF_REQUESTS, NULL};
static const char *const user_keys[] = {OF_USERS, NULL};
static const char *const role_keys[] = {OF_SIGN_INS, "aws:principaltag/",
                                        ":sub", ":aud", NULL};
static const char *const people_keys[] = {
    OF_SIGN_INS, "aws:username", "aws:principalarn", "jwt:", "ldap:", NULL};

/* Each list ends with NULL. The last way to read is that of older versions. */
static const char *const actions[REVIEW_DEEDS][4] = {
    {"s3:GetObject", "s3:GetObjectVersion"},
    {"s3:PutObject", "s3:ReplicateObject"},
    {"s3:DeleteObject", "s3:DeleteObjectVersion", "s3:ReplicateDelete"},
    {"s3:ListBucket", "s3:ListBucketVersions"}};

struct review {
    struct store *store;
    const struct access_question *place;
    review_fn *fn;
    void *arg;
    struct buf older; /* blobs: attributes with the ACLs of older versions */
    struct access_keys *without_prefix; /* of a listing of the whole bucket */
};

/* A role stands for all its sessions, and a person for all who sign in. */
static struct decision judge_open(const struct store *store,
                                  struct access_question q, bool hopeful)
{
    const struct access_user *u = q.user;
    bool people = u != NULL && person_is(u) && !u->key_is_stored;
    char arn[ACCESS_ARN_MAX];

    q.open_keys = people                 ? people_keys
                  : u != NULL && u->role ? role_keys
                                         : user_keys;
    q.hopeful = hopeful;
    q.action.opens &= !(people && hopeful); /* may_open can name a person */
    if (q.open_keys != user_keys) {
        snprintf(arn, sizeof arn,
                 people ? "arn:aws:sts::%s:federated-user/"
                        : "arn:aws:sts::%s:assumed-role/%.80s/",
                 u->account, u->short_name);
        q.open_principal = arn;
    }
    return access_judge(store, &q);
}

bool access_review_is_conditional(const struct store *store,
                                  const struct access_question *q)
{
    return judge_open(store, *q, true).allow !=
           judge_open(store, *q, false).allow;
}

static struct review_right judge_right(const struct review *r,
                                       struct access_question q)
{
    struct review_right right = {.decision = judge_open(r->store, q, true)};

    if (right.decision.allow) {
        right.action = q.action.name;
        right.conditional = !judge_open(r->store, q, false).allow;
        q.all_keys = q.any_key;
        q.any_key = false;
        right.some_keys = !judge_open(r->store, q, true).allow;
    }
    return right;
}

/* Listing is an action on the bucket. A condition limits it to some keys. */
static struct review_right right_to_list(const struct review *r,
                                         const struct access_user *u)
{
    struct access_question q = *r->place;
    struct review_right right = {};

    if (!q.any_key || q.key[0] != '\0') {
        return right;
    }
    q.user = u;
    q.key = nullptr;
    q.any_key = false;
    q.keys = nullptr;
    for (const char *const *a = actions[REVIEW_LIST];
         *a != nullptr && right.action == nullptr; a++) {
        q.action = (struct decision_action){.name = *a};
        right = judge_right(r, q);
    }
    if (right.conditional) {
        q.keys = r->without_prefix;
        right.some_keys = !judge_open(r->store, q, true).allow;
    }
    return right;
}

static struct review_right right_of(const struct review *r,
                                    const struct access_user *u,
                                    enum review_deed deed)
{
    struct access_question q = *r->place;
    struct review_right right = {.action = NULL};
    struct wire_reader older;

    q.user = u;
    q.keys = deed == REVIEW_READ ? q.keys : NULL;
    for (const char *const *a = actions[deed];
         *a != NULL && right.action == NULL; a++) {
        q.action =
            (struct decision_action){.name = *a, .opens = deed == REVIEW_READ};
        right = judge_right(r, q);
    }
    q.keys = NULL; /* an older version may have any tags */
    wire_init(&older, r->older.data, deed == REVIEW_READ ? r->older.len : 0);
    while (right.action == NULL && older.left > 0) {
        struct acl acl = {.count = 0};
        size_t len;
        const uint8_t *attrs = get_blob(&older, META_ATTRS_MAX, &len);
        q.object_acl = s3_attrs_acl(attrs, len, &acl) ? &acl : NULL;
        right = judge_right(r, q);
        right.conditional = true;
        acl_free(&acl);
    }
    return right;
}

static void report(const struct review *r, const struct access_user *u,
                   const char *name, const char *kind)
{
    struct review_line line = {.principal = name, .kind = kind};
    bool any = false;

    for (int deed = 0; deed < REVIEW_DEEDS; deed++) {
        line.rights[deed] = deed == REVIEW_LIST
                                ? right_to_list(r, u)
                                : right_of(r, u, (enum review_deed)deed);
        any = any || line.rights[deed].action != NULL;
    }
    if (any) {
        r->fn(r->arg, &line);
    }
}

/* Whoever cannot be loaded (ERR_NOT_FOUND) cannot make a request either. */
static int report_loaded(const struct review *r, int rc, struct access_user *u,
                         const char *name, const char *kind)
{
    if (rc == 0) {
        report(r, u, name,
               kind != NULL  ? kind
               : u->role     ? "role"
               : u->member   ? "user"
               : u->confined ? "tenant"
                             : "colleague");
        access_user_free(u);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int review_users(const struct review *r, struct err *err)
{
    struct meta_user *rows = NULL;
    size_t count = 0;
    int rc = meta_users(r->store->meta, &rows, &count, err);

    for (size_t i = 0; i < count; i++) {
        struct access_user *u = NULL;
        rc = rc == 0 ? access_named(r->store, rows[i].name, &u, err) : rc;
        rc = report_loaded(r, rc, u, rows[i].name, NULL);
        meta_user_free(&rows[i]);
    }
    free(rows);
    return rc;
}

static int review_devices(const struct review *r, struct err *err)
{
    struct device_walk walk = device_walk(r->store->meta, err);
    const struct meta_device *d;
    int rc = 0;

    while (rc == 0 && (d = device_walk_next(&walk)) != NULL) {
        struct access_user *u = NULL;
        rc = access_device(r->store, d->number, &u, err);
        rc = report_loaded(r, rc, u, u != NULL ? u->name : "", "device");
    }
    return device_walk_close(&walk) != 0 ? walk.rc : rc;
}

/* Reports the people of the provider @p who have nothing but @grant. A token's
 * policy claim can name any policy, so NULL stands for one that allows all. It
 * is not looked up by name, because an operator can redefine every name. */
static int review_grant(const struct review *r, const struct record_row *p,
                        const char *grant, const char *match, struct err *err)
{
    char *name = mem_printf("%s:%s", provider_label(p), match);
    struct session_claims *c = mem_alloc(sizeof *c);
    struct access_user *u = NULL;
    int rc =
        person_claims(p, "", "anybody", grant != NULL ? grant : "*", c, err);

    if (rc == 0 && grant == NULL) {
        const char *all = ready_policies_find("consoleAdmin");
        const struct iam_text text = {all, strlen(all), "any policy"};
        struct iam_policy *policy = NULL;
        rc = iam_read_all(IAM_IDENTITY, NULL, &text, 1, &policy, err);
        u = rc == 0 ? person_with_policy(r->store, p, c, policy) : NULL;
    } else {
        rc = rc == 0 ? person_user(r->store, p, c, &u, err) : ERR_NOT_FOUND;
    }
    rc = report_loaded(r, rc, u, name, "people");
    free(c);
    free(name);
    return rc;
}

static int review_people(const struct review *r, struct err *err)
{
    struct record_row *rows = NULL;
    size_t count = 0;
    int rc = record_rows_read(r->store, PROVIDER_ROWS, &rows, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct provider_rule rule;
        size_t at = 0;
        while (rc == 0 && provider_next_rule(&rows[i].record, &at, &rule)) {
            rc = review_grant(r, &rows[i], rule.id, rule.match, err);
        }
        if (rc == 0 && record_row_has(&rows[i], PROVIDER_POLICY_CLAIM)) {
            char *match = mem_printf(
                "%s=*", record_row_text(&rows[i], PROVIDER_POLICY_CLAIM));
            rc = review_grant(r, &rows[i], NULL, match, err);
            free(match);
        }
    }
    record_rows_free(rows, count);
    return rc;
}

static int read_older(struct review *r, struct err *err)
{
    struct meta_cursor c = meta_cursor_versions(
        r->store->meta, r->place->bucket_name, r->place->key);
    const struct meta_list_entry *e;
    struct buf blob = {0};
    int rc = 0;

    c.query.exact = true;
    while (rc == 0 && (e = meta_cursor_next(&c)) != NULL) {
        struct buf acl = {0};
        s3_attrs_begin(&acl);
        s3_attrs_copy_acl(e->attrs, e->attrs_len, &acl);
        buf_clear(&blob);
        put_blob(&blob, acl.data, acl.len);
        if (!e->is_latest && !e->is_marker &&
            (r->older.len == 0 ||
             !memmem(r->older.data, r->older.len, blob.data, blob.len))) {
            buf_append(&r->older, blob.data, blob.len);
        }
        if (r->older.len > OLDER_BYTES_MAX) {
            rc = err_set(err, ERR_LIMIT,
                         "resource: has too many different ACLs: the limit is "
                         "%d bytes of them",
                         OLDER_BYTES_MAX);
        }
        buf_free(&acl);
    }
    buf_free(&blob);
    return meta_cursor_close(&c, rc, err);
}

int access_review(struct store *store, const struct access_question *place,
                  review_fn *fn, void *arg, struct err *err)
{
    struct review r = {.store = store, .place = place, .fn = fn, .arg = arg};
    int rc = place->any_key ? 0 : read_older(&r, err);

    r.without_prefix = mem_alloc(sizeof *r.without_prefix);
    access_keys_add(r.without_prefix, "s3:prefix", "");
    if (rc == 0) {
        report(&r, NULL, "anonymous", "anonymous");
        report_loaded(&r, 0, access_root(store), "root", "root");
        rc = review_users(&r, err);
    }
    rc = rc == 0 ? review_people(&r, err) : rc;
    rc = rc == 0 ? review_devices(&r, err) : rc;
    free(r.without_prefix);
    buf_free(&r.older);
    return rc;
}
