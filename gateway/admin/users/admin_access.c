/* GET /-/access/who and /-/access/can: shows what the policies allow. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/sts/iam_role.h"
#include "gateway/access/users/identities.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/users/meta_account.h"
#include "policy/device_actions.h"
#include "policy/s3_actions.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_tags.h"
#include "store/identity/access_review.h"
#include "store/store.h"

#define S3_ARN "arn:aws:s3:::"
#define UNDECIDED_SHOWN 20 /* names that fit a few lines of `status` */

/* A question, and what it refers to. */
struct asking {
    struct access_question q;
    struct access_keys keys; /* see iam_add_key */
    char action[64], bucket_name[META_BUCKET_MAX + 1];
    struct access_bucket *bucket;
    struct acl acl;
    struct s3_tags tags;
    struct iam_role role;
};

static struct asking *asking_new(const struct request *r)
{
    struct asking *a = mem_alloc(sizeof *a);

    a->q = (struct access_question){.keys = &a->keys, .time_ms = r->time_ms};
    return a;
}

static void asking_free(struct asking *a)
{
    iam_free_keys(&a->keys);
    s3_tags_free(&a->tags);
    acl_free(&a->acl);
    access_bucket_free(a->bucket);
    iam_role_free(&a->role);
    free(a);
}

static void take_tags(struct asking *a, const struct meta_object *o)
{
    s3_tags_stored(o->tags, o->tags_len, &a->tags, NULL);
    for (size_t i = 0; i < a->tags.count; i++) {
        iam_add_key(&a->keys, "s3:ExistingObjectTag/", a->tags.list[i].key,
                    a->tags.list[i].value);
    }
}

/* Takes the ACL and the tags of the object, if there is one. */
static int take_object(struct request *r, struct asking *a, struct err *err)
{
    struct meta_object o = {.attrs = NULL};
    int rc = meta_version_get(r->store->meta, a->bucket_name, a->q.key,
                              META_VERSION_CURRENT, false, &o, err);

    if (rc == 0 && s3_attrs_has_acl(o.attrs, o.attrs_len)) {
        s3_attrs_acl(o.attrs, o.attrs_len, &a->acl);
        a->q.object_acl = &a->acl;
    }
    if (rc == 0) {
        take_tags(a, &o);
    }
    meta_object_free(&o);
    return rc == ERR_NO_KEY ? 0 : rc;
}

/* @path is BUCKET or BUCKET/KEY. */
static int take_path(struct asking *a, const char *path, struct err *err)
{
    size_t len = strcspn(path, "/");

    if (len == 0 || len > META_BUCKET_MAX ||
        strlen(path + len) > META_KEY_MAX + 1) {
        return err_set(err, ERR_BAD_INPUT,
                       "resource: needs a bucket's name of up to %d bytes, and "
                       "a key of up to %d",
                       META_BUCKET_MAX, META_KEY_MAX);
    }
    memcpy(a->bucket_name, path, len);
    a->q.bucket_name = a->bucket_name;
    a->q.key =
        path[len] != '\0' && path[len + 1] != '\0' ? path + len + 1 : NULL;
    return 0;
}

static int take_bucket(struct request *r, struct asking *a, struct err *err)
{
    int rc = access_bucket(r->store, a->bucket_name, &a->bucket, err);

    a->q.kind = DECISION_S3;
    a->q.bucket = a->bucket;
    return rc;
}

/* Returns NULL if @resource is neither s3://PATH nor the ARN of a PATH. */
static const char *path_of(const char *resource)
{
    return text_starts(resource, "s3://")  ? resource + strlen("s3://")
           : text_starts(resource, S3_ARN) ? resource + strlen(S3_ARN)
                                           : NULL;
}

static void put_decision(struct json_writer *w, const struct decision *d)
{
    json_write_text(w, "rule", decision_rule_name(d->rule));
    json_write_text(w, "statement", d->statement != NULL ? d->statement : "");
}

/* ---- who ---- */

static void put_line(void *writer, const struct review_line *line)
{
    static const char *const deeds[REVIEW_DEEDS] = {"read", "write", "delete",
                                                    "list"};
    struct json_writer *w = writer;

    json_write_object(w, NULL);
    for (size_t i = 0; i < REVIEW_DEEDS; i++) {
        const struct review_right *right = &line->rights[i];
        if (right->action != NULL) {
            json_write_object(w, deeds[i]);
            json_write_text(w, "action", right->action);
            json_write_bool(w, "some_keys", right->some_keys);
            json_write_bool(w, "conditional", right->conditional);
            put_decision(w, &right->decision);
            json_write_end(w);
        }
    }
    json_write_text(w, "name", line->principal);
    json_write_text(w, "kind", line->kind);
    json_write_end(w);
}

static int take_place(struct request *r, struct asking *a, struct err *err)
{
    const char *path = path_of(admin_param_text(r, "resource"));
    int rc = path != NULL ? take_path(a, path, err)
                          : err_set(err, ERR_BAD_INPUT,
                                    "resource: must be s3://BUCKET[/KEY]");

    rc = rc == 0 ? meta_barrier(r->store->meta, err) : rc;
    rc = rc == 0 ? take_bucket(r, a, err) : rc;
    a->q.any_key = a->q.key == NULL || a->q.key[strlen(a->q.key) - 1] == '/';
    a->q.key = a->q.key != NULL ? a->q.key : "";
    return rc == 0 && !a->q.any_key ? take_object(r, a, err) : rc;
}

int admin_access_who(struct request *r, struct err *err)
{
    struct asking *a = asking_new(r);
    int rc = take_place(r, a, err);

    if (rc == 0) {
        json_write_bool(
            r->json, "object_acls",
            a->q.any_key && a->bucket->ownership != ACCESS_OWNER_ENFORCED);
        json_write_array(r->json, "principals");
        rc = access_review(r->store, &a->q, put_line, r->json, err);
    }
    asking_free(a);
    return admin_identity_error(r, rc, err);
}

/* ---- can ---- */

static int find_device(struct request *r, const char *name,
                       struct access_user **out, struct err *err)
{
    struct meta_device row = {.policy = NULL};
    int rc = meta_device_get(r->store->meta, name, &row, err);

    rc = rc == 0 ? access_device(r->store, row.number, out, err) : rc;
    meta_device_free(&row);
    return rc;
}

/* *@out stays NULL for "anonymous". ERR_DENIED: the user can make no request.
 */
static int find_user(struct request *r, const char *name,
                     struct access_user **out, struct err *err)
{
    char row[META_USER_MAX + 1];
    int rc = identities_find_user(r, name, row, err);

    if (rc == 0 && strcmp(row, META_ROOT_USER) == 0) {
        *out = access_root(r->store);
    } else if (rc == 0) {
        rc = access_named(r->store, row, out, err);
        rc = rc == ERR_NOT_FOUND ? ERR_DENIED : rc;
    } else if (rc == ERR_NOT_FOUND && strcmp(name, "anonymous") != 0) {
        rc = text_starts(name, ACCESS_DEVICE_PREFIX)
                 ? find_device(r, name + strlen(ACCESS_DEVICE_PREFIX), out, err)
                 : access_user(r->store, name, out, err);
    } else if (rc == ERR_NOT_FOUND) {
        rc = 0;
    }
    return rc == ERR_NOT_FOUND
               ? err_set(err, rc,
                         "user: \"%.128s\" is no user, role, enrolled device "
                         "or active access key",
                         name)
               : rc;
}

/* Only these operations tell a policy about the tags of their object. */
static bool sees_tags(const char *action)
{
    return text_starts(action, "s3:GetObject") ||
           strstr(action, "Tagging") != NULL || strstr(action, "Acl") != NULL;
}

static int take_s3(struct request *r, struct asking *a, const char *name,
                   const char *resource, struct err *err)
{
    const char *path = strcmp(resource, "*") == 0 ? "*" : path_of(resource);
    int rc = path != NULL
                 ? take_path(a, path, err)
                 : err_set(err, ERR_BAD_INPUT,
                           "resource: must be s3://BUCKET[/KEY], or its ARN");

    snprintf(a->action, sizeof a->action, "s3:%s", name);
    if (rc != 0 || strcmp(name, "CreateBucket") == 0 ||
        strcmp(name, "ListAllMyBuckets") == 0) {
        a->q.kind = DECISION_ACCOUNT;
        return rc;
    }
    if (a->q.key != NULL ? s3_action_is_of_buckets(name)
                         : s3_action_is_of_objects(name)) {
        return err_set(err, ERR_BAD_INPUT, "resource: %s applies to %s",
                       a->action,
                       a->q.key != NULL ? "a bucket, not to a key"
                                        : "an object, so name its key");
    }
    a->q.action.opens =
        strcmp(name, "GetObject") == 0 || strcmp(name, "GetObjectVersion") == 0;
    rc = take_bucket(r, a, err);
    return rc == 0 && a->q.key != NULL && sees_tags(a->action)
               ? take_object(r, a, err)
               : rc;
}

static int take_action(struct request *r, struct asking *a, struct err *err)
{
    const char *action = admin_param_text(r, "action"),
               *resource = admin_param_text(r, "resource");
    const char *s3 = s3_action_spelling(
        strncasecmp(action, "s3:", 3) == 0 ? action + 3 : action);
    int rc = 0;

    a->q.action.name = a->action;
    if (s3 != NULL) {
        return take_s3(r, a, s3, resource, err);
    }
    snprintf(a->action, sizeof a->action, "%s", action);
    text_lower(a->action);
    a->q.arn = resource;
    if (strcmp(a->action, "sts:assumerole") == 0) {
        rc = iam_role_find(r->store, resource, &a->role, err);
        a->q.kind = DECISION_ROLE;
        a->q.trust = a->role.trust;
        a->q.role_owner = a->role.owner;
        iam_add_record_keys(&a->keys, &a->role.about);
        iam_add_key(&a->keys, "aws:ResourceAccount", "", a->role.account);
    } else if (text_starts(a->action, "iam:") &&
               text_starts(resource, "arn:")) {
        a->q.kind = DECISION_ACCOUNT;
    } else if ((text_starts(a->action, "godwit:") ||
                text_starts(a->action, "admin:")) &&
               (strcmp(resource, "*") == 0 ||
                (device_action_is_of_groups(a->action) &&
                 text_starts(resource, DEVICE_GROUP_ARN)))) {
        a->q.kind = DECISION_CLUSTER;
    } else {
        rc =
            err_set(err, ERR_BAD_INPUT,
                    "action: \"%.64s\" must be an action of S3, an iam: action "
                    "or sts:AssumeRole on an ARN, or a godwit: action on *",
                    action);
    }
    return rc;
}

/* The answer is for a request from where the question came. */
static void put_answer(struct request *r, struct asking *a,
                       struct json_writer *w)
{
    bool conditional = access_review_is_conditional(r->store, &a->q);
    struct decision d;

    iam_add_key(&a->keys, "aws:sourceip", "", s3_source_ip(r));
    iam_add_key(&a->keys, "aws:securetransport", "",
                r->is_https ? "true" : "false");
    d = access_judge(r->store, &a->q);
    json_write_bool(w, "allowed", d.allow);
    json_write_bool(w, "conditional", conditional);
    put_decision(w, &d);
}

int admin_access_can(struct request *r, struct err *err)
{
    struct access_user *user = NULL;
    struct asking *a = asking_new(r);
    int rc = meta_barrier(r->store->meta, err);

    rc = rc == 0 ? take_action(r, a, err) : rc;
    rc = rc == 0 ? find_user(r, admin_param_text(r, "user"), &user, err) : rc;
    a->q.user = user;
    if (rc == 0) {
        put_answer(r, a, r->json);
    } else if (rc == ERR_DENIED) {
        json_write_bool(r->json, "allowed", false);
        json_write_bool(r->json, "conditional", false);
        json_write_text(r->json, "rule", "inactive user");
        json_write_text(r->json, "statement", err->text);
        rc = 0;
    }
    access_user_free(user);
    asking_free(a);
    return admin_identity_error(r, rc, err);
}

/* ---- status ---- */

void admin_access_json(struct store *store, struct json_writer *w)
{
    struct buf names = {0};
    size_t count = 0;

    if (atomic_load(&store->ready)) {
        meta_accounts_undecided(store->meta, UNDECIDED_SHOWN, &names, &count,
                                NULL);
    }
    buf_char(&names, '\0');
    json_write_object(w, "undecided_accounts");
    json_write_u64(w, "count", count);
    json_write_text(w, "names", (const char *)names.data);
    json_write_end(w);
    buf_free(&names);
}
