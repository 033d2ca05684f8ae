#include "gateway/access/s3_grants.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/err.h"
#include "base/names.h"
#include "base/s3/blank_header.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_acl.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/s3_effect.h"
#include "gateway/access/s3_version.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/users/meta_user.h"
#include "meta/tables/users/user_row.h"
#include "store/documents/owner_id.h"
#include "store/documents/s3_attrs.h"
#include "store/identity/access.h"
#include "store/identity/accounts.h"
#include "store/options.h"
#include "store/store.h"

#define FULL_CONTROL_OF_OWNER "bucket-owner-full-control"
#define PUBLIC_GROUPS "http://acs.amazonaws.com/groups/global/"

/* ---- who has a canonical id ---- */

struct finder {
    struct request *request;
    const struct acl *old;   /* the list that is being replaced, or NULL */
    struct meta_user *users; /* all, once somebody was asked for */
    size_t count;
    bool read;
};

static bool has_id(const char *owner, const char *id)
{
    char known[65];

    owner_id(owner, known);
    return strcmp(known, id) == 0;
}

/* Clients send back the list that they have read, and it may name an account
 * that has been removed. */
static const char *find_in_list(const struct acl *acl, const char *id)
{
    for (size_t i = 0; i < acl->count; i++) {
        const struct acl_grant *g = &acl->grants[i];
        if (g->grantee == ACL_USER && has_id(g->name, id)) {
            return g->name;
        }
    }
    return acl->owner[0] != '\0' && has_id(acl->owner, id) ? acl->owner : NULL;
}

static int find_user(void *arg, const char *id, char name[ACL_NAME_MAX + 1],
                     struct err *err)
{
    struct finder *f = arg;
    struct store *store = f->request->store;
    const char *known = f->old != NULL ? find_in_list(f->old, id) : NULL;
    int rc = 0;

    if (known == NULL && has_id(access_root_name(store), id)) {
        known = access_root_name(store);
    }
    if (known != NULL) {
        snprintf(name, ACL_NAME_MAX + 1, "%s", known);
        return 0;
    }
    if (!f->read) {
        rc = meta_users(store->meta, &f->users, &f->count, err);
        f->read = rc == 0;
    }
    for (size_t i = 0; i < f->count && rc == 0; i++) {
        const char *user = f->users[i].name;
        char owner[OWNER_NAME_SIZE];
        snprintf(owner, sizeof owner, "%s", user);
        if (user_row_is_account(user)) {
            rc = accounts_owner(store, user, owner, err);
        }
        if (rc == 0 && (has_id(owner, id) ||
                        (strchr(id, '@') != NULL && strcmp(user, id) == 0))) {
            strcpy(name, owner);
            return 0;
        }
    }
    return rc != 0 ? rc : err_set(err, ERR_NOT_FOUND, "no user has this id");
}

/* ---- what a request grants ---- */

/* Where a list is for, and what it may be there. */
struct place {
    const char *owner;        /* of what it is for */
    const char *bucket_owner; /* of an object; NULL: it is for a bucket */
    bool enforced, block;
};

static struct place place_of(const struct access_bucket *b, const char *owner,
                             const char *bucket_owner)
{
    return (struct place){.owner = owner,
                          .bucket_owner = bucket_owner,
                          .enforced = b->ownership == ACCESS_OWNER_ENFORCED,
                          .block = (b->block & ACCESS_BLOCK_ACLS) != 0};
}

static bool is_grant(const struct sigv4_header *h)
{
    return strncasecmp(h->name, "x-amz-grant-", 12) == 0 &&
           !blank_header(h->name, h->value);
}

static bool has_grants(const struct request *r)
{
    for (size_t i = 0; i < r->header_count; i++) {
        if (is_grant(&r->headers[i])) {
            return true;
        }
    }
    return false;
}

bool s3_grants_asked(const struct request *r)
{
    return request_header(r, "x-amz-acl") != NULL || has_grants(r);
}

bool s3_grants_public(const struct request *r)
{
    const char *canned = request_header(r, "x-amz-acl");

    if (canned != NULL) {
        return !has_grants(r) &&
               names_have(STRINGS("public-read", "public-read-write",
                                  "authenticated-read"),
                          canned);
    }
    for (size_t i = 0; i < r->header_count; i++) {
        if (is_grant(&r->headers[i]) &&
            strstr(r->headers[i].value, PUBLIC_GROUPS) != NULL) {
            return true;
        }
    }
    return false;
}

static bool is_dropped(struct request *r)
{
    const struct s3_effect e = {NULL, r->bucket, r->key, &r->values};

    return s3_drops_acl(r, r->target, &e);
}

bool s3_grants_block(const struct request *r)
{
    return has_grants(r) || (r->target == NULL && s3_grants_asked(r));
}

/* Adds all x-amz-grant-* to @acl. */
[[nodiscard]] static enum s3_error read_grants(const struct request *r,
                                               const struct s3_acl_names *names,
                                               struct acl *acl, struct err *err)
{
    enum s3_error e = S3_OK;

    for (size_t i = 0; i < r->header_count && e == S3_OK; i++) {
        const struct sigv4_header *h = &r->headers[i];
        unsigned permission;
        if (!is_grant(h)) {
            continue;
        }
        permission = s3_acl_header(h->name);
        if (permission == 0) {
            err_set(err, ERR_BAD_INPUT, "%.64s: no such grant header", h->name);
            return S3_InvalidArgument;
        }
        e = s3_acl_grant(acl, permission, h->value, names, err);
    }
    return e;
}

static int keep_id(void *, const char *id, char name[ACL_NAME_MAX + 1],
                   struct err *)
{
    snprintf(name, ACL_NAME_MAX + 1, "%s", id);
    return 0;
}

bool s3_grants_by_id(const struct request *r, struct acl *out)
{
    struct err err = {{0}};

    CHECK(out->count == 0);
    return read_grants(r, &(struct s3_acl_names){keep_id, nullptr}, out,
                       &err) == S3_OK;
}

bool s3_grants_share(const struct request *r, const char *bucket_owner)
{
    const char *canned = request_header(r, "x-amz-acl");
    [[gnu::cleanup(acl_free)]] struct acl acl = {};

    if (canned != nullptr) {
        return strcmp(canned, "private") != 0 &&
               !text_starts(canned, "bucket-owner-");
    }
    if (!has_grants(r) || !s3_grants_by_id(r, &acl)) {
        return true;
    }
    for (size_t i = 0; i < acl.count; i++) {
        const struct acl_grant *g = &acl.grants[i];
        if (g->grantee != ACL_USER || (!has_id(bucket_owner, g->name) &&
                                       !has_id(s3_owner_name(r), g->name))) {
            return true;
        }
    }
    return false;
}

/* False: a reply was made. */
static bool take_grants(struct request *r, struct acl *acl)
{
    struct finder f = {.request = r};
    struct err err = {{0}};
    enum s3_error e =
        read_grants(r, &(struct s3_acl_names){find_user, &f}, acl, &err);

    iam_call_free_rows(f.users, f.count);
    return e == S3_OK || reply_refuse(r, e, "%s", err.text);
}

/* May it be so there? False: a reply was made. @canned NULL: it is none. */
static bool judge_list(struct request *r, const struct place *p,
                       const char *canned, const struct acl *acl)
{
    const char *bucket_owner =
        p->bucket_owner != NULL ? p->bucket_owner : p->owner;
    bool good = !p->enforced;

    if (!good && canned != NULL) {
        /* Whoever is allowed by their own policy has the owner's rights. */
        good =
            strcmp(canned, FULL_CONTROL_OF_OWNER) == 0 ||
            (strcmp(canned, "private") == 0 &&
             (s3_is_owner(r, bucket_owner) || r->rule == AUDIT_BY_USER_POLICY));
    } else if (!good) {
        good = !acl_grants_others(acl, bucket_owner);
    }
    if (!good) {
        reply_error(r, S3_AccessControlListNotSupported, NULL);
    } else if (p->block && acl_is_public(acl)) {
        reply_error(r, S3_AccessDenied,
                    "public ACLs are blocked by the BlockPublicAcls block "
                    "public access setting");
        good = false;
    }
    return good;
}

/* The list of the headers, in @out, which is empty; none: it stays so. False: a
 * reply was made. */
static bool take_headers(struct request *r, const struct place *p,
                         struct acl *out)
{
    const char *canned = request_header(r, "x-amz-acl");
    struct err err = {{0}};

    if (!s3_grants_asked(r)) {
        return true;
    }
    if (canned != NULL && has_grants(r)) {
        return reply_refuse(
            r, S3_InvalidRequest,
            "Specifying both Canned ACLs and Header Grants is not "
            "allowed");
    }
    if (canned != NULL) {
        if (acl_canned(canned, p->owner, p->bucket_owner, out, &err) != 0) {
            return reply_refuse(r, S3_InvalidArgument, "%s", err.text);
        }
    } else {
        acl_begin(out, p->owner);
        if (!take_grants(r, out)) {
            return false;
        }
    }
    return judge_list(r, p, canned, out);
}

bool s3_grants_bucket(struct request *r, const char *owner, bool enforced,
                      struct acl *out)
{
    struct place p = {.owner = owner, .enforced = enforced};
    const char *canned = request_header(r, "x-amz-acl");
    bool private = canned != NULL && strcmp(canned, "private") == 0;

    if (!s3_grants_asked(r)) {
        return true;
    }
    if (enforced) {
        return reply_refuse(r, S3_InvalidBucketAclWithObjectOwnership, NULL);
    }
    if (is_dropped(r)) {
        return true;
    }
    return (private || s3_require_acl(r)) && take_headers(r, &p, out);
}

/* ---- of an object that is put ---- */

/* What no list says: the owner may do all, and nobody else anything. */
static void make_private(struct acl *acl, const char *owner)
{
    acl_free(acl);
    acl_begin(acl, owner);
    acl_add(acl, ACL_FULL_CONTROL, ACL_USER, owner, NULL);
}

/* Who will own it. Devices and replication fill the bucket for its owner. */
static const char *owner_of_put(const struct request *r,
                                const struct access_bucket *b)
{
    bool own = r->user != NULL && r->user->device == 0 && !s3_is_replica(r);
    const char *canned = request_header(r, "x-amz-acl");
    bool given_up = b->ownership == ACCESS_OWNER_PREFERRED && canned != NULL &&
                    strcmp(canned, FULL_CONTROL_OF_OWNER) == 0;

    return !own || given_up || b->ownership == ACCESS_OWNER_ENFORCED
               ? b->owner
               : r->user->owner;
}

bool s3_grants_put(struct request *r, struct buf *attrs)
{
    const struct access_bucket *b;
    struct acl acl = {.count = 0};
    struct place p;
    bool asked = s3_grants_asked(r), good;

    if (s3_is_replica(r) &&
        !s3_require(r, "s3:ReplicateObject", r->bucket, r->key)) {
        return false;
    }
    if (asked && !s3_target_wait(r)) {
        return false;
    }
    asked = asked && !is_dropped(r);
    if (asked && !s3_require_acl(r)) {
        return false;
    }
    b = r->target;
    if (b == NULL) { /* of root, made by another server a moment ago */
        return true;
    }
    p = place_of(b, owner_of_put(r, b), b->owner);
    good = !asked || take_headers(r, &p, &acl);
    if (good && acl.owner[0] == '\0') {
        make_private(&acl, p.owner);
    }
    if (good && !p.enforced &&
        (strcmp(p.owner, b->owner) != 0 ||
         !acl_is_private(&acl))) { /* not what no list says, too */
        s3_attrs_add_acl(attrs, &acl);
    }
    acl_free(&acl);
    return good;
}

bool s3_grants_complete(struct request *r, const void *attrs, size_t len)
{
    const struct place p = {.block = true};
    struct acl acl = {.count = 0};
    bool good =
        r->target == NULL || (r->target->block & ACCESS_BLOCK_ACLS) == 0 ||
        !s3_attrs_acl(attrs, len, &acl) || judge_list(r, &p, NULL, &acl);

    acl_free(&acl);
    return good;
}

void s3_grants_owner(const struct request *r, const void *attrs, size_t len,
                     char name[ACL_NAME_MAX + 1])
{
    struct acl acl = {.count = 0};
    const char *owner = s3_target_owner(r);

    if (s3_attrs_has_acl(attrs, len) &&
        (r->target == NULL || r->target->ownership != ACCESS_OWNER_ENFORCED) &&
        s3_attrs_acl(attrs, len, &acl)) {
        owner = acl.owner;
    }
    snprintf(name, ACL_NAME_MAX + 1, "%s", owner);
    acl_free(&acl);
}

/* ---- GetBucketAcl, GetObjectAcl ---- */

void s3_get_bucket_acl(struct request *r)
{
    struct meta_bucket bucket = {0};
    const struct meta_config *c = &bucket.config[META_CONFIG_ACL];
    const struct meta_config *owns = &bucket.config[META_CONFIG_OWNERSHIP];
    struct acl acl = {.count = 0};
    struct err err = {{0}};
    int rc = meta_bucket_get(r->store->meta, r->bucket, &bucket, &err);

    if (rc == 0 && c->value != NULL &&
        access_ownership_of(owns->value, owns->len) != ACCESS_OWNER_ENFORCED) {
        rc = acl_decode(c->value, c->len, &acl, &err);
    } else if (rc == 0) {
        char owner[OWNER_NAME_SIZE];
        rc = accounts_owner(r->store, bucket.owner, owner, &err);
        make_private(&acl, owner);
    }
    if (request_ok(r, rc, &err)) {
        s3_acl_write(&acl, s3_hidden_root(r), reply_document(r, 200));
    }
    acl_free(&acl);
    meta_bucket_free(&bucket);
    request_done(r);
}

/* The list of the object that was read, in @out, which is empty. */
static void list_of(const struct request *r, const struct meta_object *o,
                    struct acl *out)
{
    bool enforced =
        r->target != NULL && r->target->ownership == ACCESS_OWNER_ENFORCED;

    if (enforced || !s3_attrs_acl(o->attrs, o->attrs_len, out)) {
        make_private(out, s3_target_owner(r));
    }
}

void s3_get_object_acl(struct request *r)
{
    struct acl acl = {.count = 0};
    struct meta_object o;
    uint64_t which;

    if (s3_version_param(r, &which) && s3_version_get(r, which, false, &o)) {
        list_of(r, &o, &acl);
        s3_acl_write(&acl, s3_hidden_root(r), reply_document(r, 200));
        s3_version_reply_read(r, &o);
        acl_free(&acl);
        meta_object_free(&o);
    }
    request_done(r);
}

/* ---- PutBucketAcl, PutObjectAcl ---- */

/* The list of the document, whose owner must be the one of @p. False: a reply
 * was made. */
static bool take_document(struct request *r, const struct place *p,
                          const struct acl *old, struct acl *out)
{
    struct finder f = {.request = r, .old = old};
    struct s3_acl_names names = {find_user, &f};
    struct err err = {{0}};
    enum s3_error e =
        s3_acl_read(r->document.data, r->document.len, &names, out, &err);

    iam_call_free_rows(f.users, f.count);
    if (e != S3_OK) {
        return reply_refuse(r, e, "%s", err.text);
    }
    if (strcmp(out->owner, p->owner) != 0) {
        return reply_refuse(r, S3_AccessDenied, "the owner cannot be changed");
    }
    s3_values_acl(s3_effect_of(r), out);
    return s3_require_effect(r) && judge_list(r, p, NULL, out);
}

/* Of headers or a document, one of them. False: a reply was made. */
static bool take_list(struct request *r, const struct place *p,
                      const struct acl *old, struct acl *out)
{
    bool headers = s3_grants_asked(r);

    if (headers && r->document.len > 0) {
        return reply_refuse(r, S3_UnexpectedContent, NULL);
    }
    if (!headers && r->document.len == 0) {
        return reply_refuse(r, S3_MissingSecurityHeader, NULL);
    }
    if (!(headers ? take_headers(r, p, out) : take_document(r, p, old, out))) {
        return false;
    }
    return !dialect_is_minio(r) || !acl_is_public(out) ||
           reply_refuse(r, S3_NotImplemented,
                        "as in MinIO, an ACL makes nothing public; set a "
                        "bucket policy, for example with `mc anonymous set`");
}

/* @acl without an owner is private. */
static int set_bucket_acl(struct request *r, const struct acl *acl,
                          struct err *err)
{
    struct buf text = {0};
    int rc;

    if (acl->owner[0] != '\0' && !acl_is_private(acl)) {
        acl_encode(acl, &text);
    }
    rc = request_configure(r, r->bucket, META_CONFIG_ACL, bytes_of_buf(&text),
                           err);
    buf_free(&text);
    return rc;
}

void s3_put_bucket_acl(struct request *r)
{
    struct acl acl = {.count = 0};
    struct err err = {{0}};
    struct place p;
    int rc = 0;

    if (!s3_target_wait(r)) {
        return;
    }
    p = place_of(r->target, r->target->owner, NULL);
    if (take_list(r, &p, &r->target->acl, &acl)) {
        if (!p.enforced) {
            rc = set_bucket_acl(r, &acl, &err);
        }
        if (request_ok(r, rc, &err)) {
            reply(r, 200);
        }
    }
    acl_free(&acl);
}

bool s3_grants_again(struct request *r)
{
    struct acl acl = {.count = 0};
    struct err err = {{0}};
    struct place p;
    bool good;

    if (!s3_target_wait(r)) {
        return false;
    }
    if (is_dropped(r)) {
        return true;
    }
    if (!s3_grants_asked(r) &&
        (!acl_grants_others(&r->target->acl, r->target->owner) ||
         !s3_may(r, "s3:PutBucketAcl", r->bucket, NULL))) {
        return true;
    }
    p = place_of(r->target, r->target->owner, NULL);
    good = s3_require(r, "s3:PutBucketAcl", r->bucket, NULL) &&
           take_headers(r, &p, &acl);
    if (good && !p.enforced) {
        good = request_ok(r, set_bucket_acl(r, &acl, &err), &err);
    }
    acl_free(&acl);
    return good;
}

/* The attrs of @o with another list. */
static void with_list(const struct meta_object *o, const char *bucket_owner,
                      const struct acl *acl, struct buf *out)
{
    s3_attrs_begin(out);
    if (!acl_is_private(acl) || strcmp(acl->owner, bucket_owner) != 0) {
        s3_attrs_add_acl(out, acl);
    }
    s3_attrs_copy(o->attrs, o->attrs_len, true, out);
}

/* Where ACLs are disabled, a stored list counts again once they are enabled, so
 * it must not outlast a request that makes the object private. As on AWS,
 * bucket-owner-full-control changes nothing there. */
static bool replaces_list(const struct request *r, const struct place *p,
                          const struct meta_object *o)
{
    const char *canned = request_header(r, "x-amz-acl");

    if (!p->enforced) {
        return true;
    }
    return s3_attrs_has_acl(o->attrs, o->attrs_len) &&
           (canned == NULL || strcmp(canned, FULL_CONTROL_OF_OWNER) != 0);
}

/* One try. ERR_PRECONDITION: the object has changed since it was read; else a
 * reply was made. */
static int try_object_acl(struct request *r, uint64_t which)
{
    const struct access_bucket *b = r->target;
    struct acl old = {.count = 0}, acl = {.count = 0};
    struct buf attrs = {0};
    struct err err = {{0}};
    struct meta_object o;
    struct place p;
    int rc = 0;

    if (!s3_version_get(r, which, false, &o)) {
        return 0;
    }
    list_of(r, &o, &old);
    p = place_of(b, old.owner, b->owner);
    if (!take_list(r, &p, &old, &acl) || !s3_target_allowed(r, &o)) {
        goto out;
    }
    /* To own an object in another's bucket is no right to publish it. */
    if (acl_is_public(&acl) && strcmp(p.owner, b->owner) != 0 &&
        s3_is_owner(r, p.owner) && !s3_require_acl(r)) {
        goto out;
    }
    with_list(&o, b->owner, &acl, &attrs);
    if (attrs.len > META_ATTRS_MAX) {
        reply_error(r, S3_MetadataTooLarge, NULL);
        goto out;
    }
    if (replaces_list(r, &p, &o)) {
        buf_clear(&r->command);
        COMMAND(&r->command, OBJECT_ATTRS, .bucket = bytes_of(r->bucket),
                .key = bytes_of(r->key), .read = bytes_at(o.attrs, o.attrs_len),
                .attrs = bytes_of_buf(&attrs), .time_ms = r->time_ms);
        command_add_more(&r->command, 0,
                         &(struct command_more){.version = which});
        rc = request_propose_wait(r, NULL, &err);
    }
    if (rc == 0) {
        reply(r, 200);
        s3_version_reply_read(r, &o);
    } else if (rc != ERR_PRECONDITION) {
        reply_err(r, rc, &err);
    }

out:
    buf_free(&attrs);
    acl_free(&acl);
    acl_free(&old);
    meta_object_free(&o);
    return rc;
}

void s3_put_object_acl(struct request *r)
{
    int rc = ERR_PRECONDITION;
    uint64_t which;

    if (!s3_version_param(r, &which) || !s3_target_wait(r)) {
        return;
    }
    for (unsigned i = 0; i < REVISION_TRIES_MAX && rc == ERR_PRECONDITION;
         i++) {
        rc = try_object_acl(r, which);
    }
    if (rc == ERR_PRECONDITION) {
        reply_error(r, S3_SlowDown,
                    "the object was changed concurrently; try again");
    }
}
