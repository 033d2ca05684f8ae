#include "gateway/http/minio_api.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/requests/sealed_body.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_auth.h"
#include "gateway/access/users/own_keys.h"
#include "gateway/admin/admin.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/minio/minio_call.h"
#include "store/documents/s3_tree.h"
#include "store/identity/session.h"
#include "store/options.h"
#include "store/store.h"

#define PATH "/minio/admin/"
#define VERSION_3 PATH "v3/"
#define UPGRADE_REQUIRED 426 /* upon which clients try an older version */
#define ACTION_SIZE 64

enum {
    JSON_IN = 1,
    SEALED_IN = 2,
    SEALED_OUT = 4,
    NO_CONTENT = 8,
    RIGHTS = 16, /* it changes credentials or permissions */
    OWN = 32,    /* every user may call it for its own keys */
    SEALED = SEALED_IN | SEALED_OUT,
};

static const struct route {
    const char *method, *path;
    const char *action; /* MinIO's, behind "admin:" */
    enum s3_op op;      /* of the admin API, whose action counts as well */
    unsigned flags;
    int (*answer)(struct minio_call *c, struct err *err);
} routes[] = {
    {"GET", "info", "ServerInfo", S3_OP_Status, 0, minio_info},
    {"GET", "storageinfo", "StorageInfo", S3_OP_Status, 0, minio_storage_info},
    {"POST", "background-heal/status", "Heal", S3_OP_Status, 0,
     minio_heal_status},
    {"GET", "datausageinfo", "DataUsageInfo", S3_OP_AdminUsage, 0,
     minio_usage_info},
    {"GET", "get-bucket-quota", "GetBucketQuota", S3_OP_AdminUsage, 0,
     minio_get_quota},
    {"PUT", "set-bucket-quota", "SetBucketQuota", S3_OP_AdminLimitSet, JSON_IN,
     minio_set_quota},

    {"PUT", "add-user", "CreateUser", S3_OP_AdminUserPut, SEALED_IN | RIGHTS,
     minio_add_user},
    {"DELETE", "remove-user", "DeleteUser", S3_OP_AdminUserRemove, RIGHTS,
     minio_remove_user},
    {"GET", "list-users", "ListUsers", S3_OP_AdminUsers, SEALED_OUT,
     minio_list_users},
    {"GET", "user-info", "GetUser", S3_OP_AdminUsers, 0, minio_user_info},
    {"PUT", "set-user-status", "EnableUser", S3_OP_AdminUserPut, RIGHTS,
     minio_set_user_status},

    {"PUT", "update-group-members", "AddUserToGroup", S3_OP_AdminGroupPut,
     JSON_IN | RIGHTS, minio_update_group},
    {"GET", "groups", "ListGroups", S3_OP_AdminGroups, 0, minio_list_groups},
    {"GET", "group", "GetGroup", S3_OP_AdminGroups, 0, minio_group_info},
    {"PUT", "set-group-status", "EnableGroup", S3_OP_AdminGroupPut, RIGHTS,
     minio_set_group_status},

    {"PUT", "add-canned-policy", "CreatePolicy", S3_OP_AdminUserPut,
     JSON_IN | RIGHTS, minio_add_policy},
    {"DELETE", "remove-canned-policy", "DeletePolicy", S3_OP_AdminUserRemove,
     RIGHTS, minio_remove_policy},
    {"GET", "list-canned-policies", "ListUserPolicies", S3_OP_AdminUsers, 0,
     minio_list_policies},
    {"GET", "info-canned-policy", "GetPolicy", S3_OP_AdminUsers, 0,
     minio_policy_info},
    {"POST", "idp/builtin/policy/attach", "UpdatePolicyAssociation",
     S3_OP_AdminUserPut, SEALED | RIGHTS, minio_attach},
    {"POST", "idp/builtin/policy/detach", "UpdatePolicyAssociation",
     S3_OP_AdminUserPut, SEALED | RIGHTS, minio_detach},
    {"PUT", "set-user-or-group-policy", "AttachUserOrGroupPolicy",
     S3_OP_AdminUserPut, RIGHTS, minio_set_policies},
    {"GET", "idp/builtin/policy-entities", "ListUserPolicies", S3_OP_AdminUsers,
     SEALED_OUT, minio_policy_entities},

    {"PUT", "add-service-account", "CreateServiceAccount", S3_OP_AdminKeyPut,
     SEALED | RIGHTS | OWN, minio_add_key},
    {"PUT", "idp/ldap/add-service-account", "CreateServiceAccount",
     S3_OP_AdminKeyPut, SEALED | RIGHTS | OWN, minio_add_key},
    {"POST", "update-service-account", "UpdateServiceAccount",
     S3_OP_AdminKeyPut, SEALED_IN | NO_CONTENT | RIGHTS | OWN,
     minio_update_key},
    {"DELETE", "delete-service-account", "RemoveServiceAccount",
     S3_OP_AdminKeyRemove, NO_CONTENT | RIGHTS | OWN, minio_delete_key},
    {"GET", "info-service-account", "ListServiceAccounts", S3_OP_AdminKeys,
     SEALED_OUT | OWN, minio_key_info},
    {"GET", "info-access-key", "ListServiceAccounts", S3_OP_AdminKeys,
     SEALED_OUT | OWN, minio_key_info},
    {"GET", "list-service-accounts", "ListServiceAccounts", S3_OP_AdminKeys,
     SEALED_OUT | OWN, minio_list_keys},
    {"GET", "list-access-keys-bulk", "ListServiceAccounts", S3_OP_AdminKeys,
     SEALED_OUT | OWN, minio_list_keys_bulk},
};

/* What to use for the calls that are not served, by a part of their path. */
static const struct {
    const char *part, *instead;
} refused[] = {
    {"idp", "`godwit provider`"},
    {"config", "the options of `godwit server`"},
    {"service", "the system's service manager, such as systemctl"},
    {"update", "the system's package manager"},
    {"replication", "`godwit link`"},
    {"remote", "`godwit remote`"},
    {"tier", "`godwit class` with lifecycle rules, or `godwit link`"},
    {"job", "`godwit move` or `godwit job`"},
    {"heal", "`godwit status` to watch repairs, which run automatically"},
    {"kms", "`godwit kms`"},
    {"pools", "`godwit node` and `godwit drive`"},
    {"rebalance", "`godwit cluster`"},
    {"trace", "`godwit audit`"},
    {"iam", "`godwit move --users`"},
    {"", "`godwit status`, or see `godwit help`"},
};

/* ---- errors ---- */

/* Turns the error reply that was made into MinIO's JSON. @code and @status
 * replace those of the reply, unless they are NULL and 0. */
static void reword_error(struct request *r, const char *code, int status)
{
    const struct s3_node *message = NULL;
    struct s3_node *xml = NULL;
    const struct buf *b = &r->reply_body;
    struct json_writer w;
    enum s3_error e = r->error;
    struct err logged = r->err;

    if (s3_tree_read(b->data, b->len, "Error", &xml, NULL) == 0) {
        message = s3_node_child(xml, "Message");
    }
    status = status != 0 ? status : r->status;
    reply_forget(r);
    r->error = e;
    r->err = logged;
    w = json_write_start(&r->reply_body);
    json_write_text(&w, "Code", code != NULL ? code : s3_error_code(e));
    json_write_text(&w, "Message",
                    message != NULL ? message->text : s3_error_message(e));
    json_write_text(&w, "RequestId", r->id);
    reply_json_finish(r, status, &w);
    s3_tree_free(xml);
}

static void refuse_call(struct request *r)
{
    const char *path = r->path + strlen(VERSION_3);
    size_t i = 0;

    while (strstr(path, refused[i].part) == NULL) {
        i++;
    }
    reply_error(r, S3_NotImplemented,
                "Godwit does not support MinIO's call %s %.64s. Use %s",
                r->method, path, refused[i].instead);
}

/* ---- who may call what ---- */

const char *minio_action_at(size_t i)
{
    return i < sizeof routes / sizeof routes[0] ? routes[i].action : NULL;
}

static const struct route *find_route(const struct request *r)
{
    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        if (strcmp(r->path + strlen(VERSION_3), routes[i].path) == 0 &&
            strcmp(r->method, routes[i].method) == 0) {
            return &routes[i];
        }
    }
    return NULL;
}

/* Did a MinIO user sign with its own secret? Its service accounts and sessions
 * must not be able to outlive themselves. */
static bool is_user_itself(const struct request *r)
{
    const struct access_user *u = r->user;

    return r->session == NULL && u->key_policy == NULL && u->name[0] == '/' &&
           strcmp(u->short_name, r->auth.access_key) == 0;
}

/* Does the key that has signed ask for its own entry? */
static bool reads_itself(const struct request *r, const struct route *route)
{
    return dialect_is_minio(r) && route->answer == minio_key_info &&
           r->session == NULL &&
           strcmp(request_param_text(r, "accessKey"), r->auth.access_key) == 0;
}

static bool names_own_user(const struct request *r, const struct route *route)
{
    return dialect_is_minio(r) && route->answer == minio_add_user &&
           strcmp(request_param_text(r, "accessKey"), r->user->short_name) == 0;
}

static bool sets_own_password(const struct request *r,
                              const struct route *route)
{
    return is_user_itself(r) && names_own_user(r, route);
}

/* Returns false if an error reply was sent. */
static bool authorize(struct request *r, const struct route *route,
                      bool *only_own)
{
    char theirs[ACTION_SIZE], ours[ACTION_SIZE];
    bool good;

    snprintf(theirs, sizeof theirs, "admin:%s", route->action);
    snprintf(ours, sizeof ours, "godwit:%s", s3_operation(route->op)->name);
    *only_own = !s3_may_administer(r, theirs) && !s3_may_administer(r, ours);
    good = !*only_own || sets_own_password(r, route) ||
           ((route->flags & OWN) != 0 &&
            (is_user_itself(r) || reads_itself(r, route) ||
             own_keys_check(r, NULL) == 0));
    if (good && *only_own) {
        r->rule = AUDIT_BY_OWNER;
    }
    if (good && (s3_is_forbidden(r, theirs) || s3_is_forbidden(r, ours))) {
        r->rule = AUDIT_BY_USER_POLICY;
        good = false;
    }
    if (!good) {
        reply_error(r, S3_AccessDenied,
                    "User %.128s is not authorized to perform %s or %s",
                    r->user->arn, theirs, ours);
    }
    return good && ((route->flags & RIGHTS) == 0 || s3_require_full_key(r));
}

static bool has_bucket(const struct request *r)
{
    struct access_bucket *b = NULL;
    bool has = atomic_load(&r->store->ready) &&
               access_bucket(r->store, S3_MINIO_BUCKET, &b, NULL) == 0;

    access_bucket_free(b);
    return has;
}

bool minio_is(const struct request *r)
{
    const char *agent;

    if (!text_starts(r->path, PATH)) {
        return false;
    }
    agent = request_header(r, "user-agent");
    return (agent != NULL && strstr(agent, "madmin") != NULL) ||
           (r->store->options->minio_admin && !r->by_host && !has_bucket(r));
}

/* Returns why the API is not served to this request, or NULL. */
static const char *why_not(const struct request *r, bool here)
{
    return !r->store->options->minio_admin
               ? "This server is Godwit, not MinIO. Use the godwit command or "
                 "the console at /-/console instead of `mc admin`, or start "
                 "the server with --minio-admin, which serves a part of "
                 "MinIO's admin API"
           : !here || r->by_host
               ? "MinIO's admin API is not served at this address"
           : has_bucket(r)
               ? "MinIO's admin API is not served while there is a bucket "
                 "called " S3_MINIO_BUCKET
                 ", because that bucket's object paths would clash with the "
                 "API's paths"
               : NULL;
}

bool minio_judge(struct request *r, bool here)
{
    const char *why = why_not(r, here), *code = nullptr;
    const struct route *route;
    bool only_own;

    if (why != NULL) {
        return reply_refuse(r, S3_NotImplemented, "%s", why);
    }
    r->op = S3_OP_MinioAdmin;
    if (!text_starts(r->path, VERSION_3)) {
        reply_error(r, S3_InvalidRequest,
                    "only version 3 of MinIO's admin API is served");
        reword_error(r, "XMinioAdminVersionMismatch", UPGRADE_REQUIRED);
        return false;
    }
    route = find_route(r);
    if (admin_is_ready(r) && s3_authenticate(r)) {
        if (route == NULL) {
            refuse_call(r);
        } else if (r->chunked && (route->flags & (JSON_IN | SEALED_IN)) != 0) {
            reply_error(r, S3_MissingContentLength, NULL);
        } else if (authorize(r, route, &only_own)) {
            return true;
        } else if (!is_user_itself(r) && names_own_user(r, route)) {
            code = "XMinioInvalidIAMCredentials";
        }
    }
    reword_error(r, code, 0);
    return false;
}

/* ---- one call ---- */

static const char *secret_of(const struct request *r)
{
    return r->session != NULL ? r->session->keys.secret_key
                              : r->user->secret_key;
}

/* What encrypts the reply. */
struct sealing {
    uint8_t head[SEALED_BODY_HEAD], key[PRIM_KEY];
};

/* Deriving the reply's key can fail, so it comes before any change. Otherwise a
 * call could create an access key whose secret nobody learns. */
static int answer(struct minio_call *c, const struct route *route,
                  struct sealing *sealing, struct err *err)
{
    const struct buf *text = &c->r->document;
    struct json_tree *tree = NULL;
    struct buf plain = {0};
    int rc = 0;

    if ((route->flags & SEALED_IN) != 0) {
        rc = sealed_body_open(secret_of(c->r), text->data, text->len, &plain,
                              err);
        text = &plain;
    }
    if (rc == 0 && (route->flags & (JSON_IN | SEALED_IN)) != 0) {
        if (json_tree_read(text->data, text->len, &tree, err) != 0) {
            rc = err_wrap(err, ERR_BAD_INPUT, "body");
        } else if (json_tree_root(tree)->kind != JSON_OBJECT) {
            rc = err_set(err, ERR_BAD_INPUT, "body: is not a JSON object");
        } else {
            c->body = json_tree_root(tree);
            c->text = (const char *)text->data;
            rc = minio_check_types(c, err);
        }
    }
    if (rc == 0 && (route->flags & SEALED_OUT) != 0) {
        rc = sealed_body_begin(secret_of(c->r), sealing->head, sealing->key,
                               err);
    }
    if (rc == 0) {
        rc = route->answer(c, err);
    }
    json_tree_free(tree);
    buf_wipe(&plain);
    return rc;
}

void minio_admin(struct request *r)
{
    const struct route *route = find_route(r);
    bool sealed = (route->flags & SEALED_OUT) != 0;
    struct buf out = {0};
    struct minio_call c = {.r = r, .json.out = &out};
    struct sealing sealing = {{0}, {0}};
    struct err err = {{0}};
    int rc;

    if (!authorize(r, route, &c.only_own)) {
        reword_error(r, NULL, 0);
        return;
    }
    rc = answer(&c, route, &sealing, &err);
    json_write_finish(&c.json);
    if (rc == 0 && sealed) {
        sealed_body_seal_by(sealing.key, sealing.head, out.data, out.len,
                            &r->reply_body);
    } else if (rc == 0) {
        buf_append(&r->reply_body, out.data, out.len);
    }
    if (rc != 0) {
        if (c.message != NULL && dialect_is_minio(r)) {
            err_set(&err, rc, "%s", c.message);
        }
        identities_reply_err(r, rc, &err);
        reword_error(r, c.code, c.status);
    } else {
        reply(r, (route->flags & NO_CONTENT) != 0 ? 204 : 200);
        reply_header(r, "Content-Type", "application/%s",
                     sealed ? "octet-stream" : "json");
    }
    mem_wipe(&sealing, sizeof sealing);
    buf_wipe(&out);
}
