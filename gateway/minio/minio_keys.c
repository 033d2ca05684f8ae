/* Service accounts in MinIO's admin API, which mc also calls access keys. They
 * are all keys of a user except the one that is the user's name. */
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/policy_door.h"
#include "gateway/access/users/user_keys.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/minio/minio_call.h"
#include "policy/iam_statement.h"
#include "store/identity/minio_policy.h"
#include "store/identity/person.h"
#include "store/identity/user_names.h"
#include "store/store.h"

/* ---- whose key ---- */

/* MinIO calls root by its access key. */
static const char *name_of(const struct minio_call *c, const char *user)
{
    return strcmp(user, META_ROOT_USER) == 0 ? access_root_name(c->r->store)
                                             : user + (user[0] == '/');
}

static int deny(struct err *err)
{
    return err_set(err, ERR_DENIED,
                   "Access Denied. You may manage only your own access keys.");
}

/* Finds the user @name, which is the caller if @name is "". */
static int find_user(struct minio_call *c, const char *name,
                     char row[META_USER_MAX + 1], struct err *err)
{
    struct user_name found;
    int rc;

    if (name[0] == '\0' || strcmp(name, c->r->auth.access_key) == 0) {
        user_keys_caller(c->r, row);
        return 0;
    }
    if (c->only_own) {
        return deny(err);
    }
    if (access_is_root(c->r->store, name)) {
        strcpy(row, META_ROOT_USER);
        return 0;
    }
    rc = user_names_resolve(c->r->store, name, USER_NAMES_USER_FIRST, &found,
                            err);
    if (rc == 0) {
        strcpy(row, found.row);
    }
    return minio_found(c, &iam_users, rc);
}

static bool is_service_account(const struct user_key *key)
{
    const char *user = key->row.user;

    return !key->terms.configured &&
           strcmp(user + (user[0] == '/'), key->row.access_key) != 0;
}

/* Reads the key that the query names. Call user_key_free in any case. */
static int find_key(struct minio_call *c, struct user_key *key, struct err *err)
{
    const char *access_key = request_param_text(c->r, "accessKey");
    int rc = user_keys_get(c->r, access_key, key, err);

    if (rc == 0 &&
        (!is_service_account(key) ||
         (c->only_own && !user_keys_is_caller(c->r, key->row.user)))) {
        rc = ERR_NOT_FOUND;
    }
    if (rc == ERR_NOT_FOUND) {
        c->code = "XMinioInvalidIAMCredentials";
        c->message =
            "The specified service account is not found (Specified service "
            "account does not exist)";
        err_set(err, rc,
                "The specified service account is not found (%.128s does not "
                "exist)",
                access_key);
    }
    return rc;
}

/* ---- terms ---- */

static int take_expiration(const struct minio_call *c, const char *field,
                           struct key_terms *t, struct err *err)
{
    const char *text = minio_text(c, field);

    if (minio_member(c, field) == NULL) {
        return 0;
    }
    if (text_starts(text, "1970-01-01") || text_starts(text, "0001-01-01")) {
        t->expires_ms = 0; /* both stand for "never" */
        return 0;
    }
    return text_parse_rfc3339(text, &t->expires_ms) &&
                   t->expires_ms > c->r->time_ms
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "%s: must be a time in the future, such as "
                         "2030-06-01T00:00:00Z",
                         field);
}

static bool is_empty(const struct json_node *policy)
{
    const struct json_node *all = iam_statement_list(policy);
    const struct json_node *version = json_tree_member(policy, "Version");

    if (version != NULL && version->text[0] != '\0') {
        return false;
    }
    for (const struct json_node *m = policy->first; m != NULL; m = m->next) {
        if (m->first != NULL) { /* statements under any name */
            return false;
        }
    }
    return all == NULL ? policy->count == 0
                       : all->kind == JSON_NULL || all->kind == JSON_ARRAY;
}

/* As in MinIO, only a policy with neither a version nor statements removes the
 * key's own. */
static int take_policy(const struct minio_call *c, const char *field,
                       struct key_terms *t, struct err *err)
{
    const struct json_node *policy = minio_member(c, field);
    struct buf rewritten = {0};
    int rc = 0;

    if (policy == NULL) {
        return 0;
    }
    if (policy->kind != JSON_OBJECT) {
        return err_set(err, ERR_BAD_INPUT, "%s: must be a JSON object", field);
    }
    if (!dialect_is_minio(c->r) &&
        minio_policy_refuse_principal(policy, err) != 0) {
        return ERR_BAD_INPUT;
    }
    key_terms_set(&t->original, NULL);
    if (!is_empty(policy)) {
        rc = minio_policy_rewrite(policy, &rewritten, err);
        t->original = mem_strndup(policy->raw, policy->raw_len);
    }
    key_terms_set(&t->policy, (char *)rewritten.data);
    buf_free(&rewritten);
    if (rc != 0) {
        return rc;
    }
    return policy_door_validate_minio(c->r, policy, err);
}

static int take_label(const struct minio_call *c, const char *field,
                      char **label, struct err *err)
{
    const char *text = minio_text(c, field);

    if (strlen(text) > KEY_LABEL_MAX) {
        return err_set(err, ERR_BAD_INPUT, "%s: is longer than %d bytes", field,
                       KEY_LABEL_MAX);
    }
    if (text[0] != '\0') {
        key_terms_set(label, text);
    }
    return 0;
}

static int take_status(const struct minio_call *c, const char *field,
                       struct key_terms *t, struct err *err)
{
    const char *text = minio_text(c, field);

    if (text[0] == '\0') {
        return 0;
    }
    t->disabled = strcmp(text, "off") == 0 || strcmp(text, "disabled") == 0;
    return t->disabled || strcmp(text, "on") == 0 ||
                   strcmp(text, "enabled") == 0
               ? 0
               : err_set(err, ERR_BAD_INPUT, "%s: must be on or off", field);
}

/* What the members of the body are called in one of the two calls. */
struct fields {
    const char *policy, *expiration, *status, *name, *description;
};

/* Changes those terms that the body names. */
static int take_terms(const struct minio_call *c, const struct fields *f,
                      struct key_terms *t, struct err *err)
{
    int rc = take_policy(c, f->policy, t, err);

    rc = rc == 0 ? take_expiration(c, f->expiration, t, err) : rc;
    rc = rc == 0 ? take_status(c, f->status, t, err) : rc;
    rc = rc == 0 ? take_label(c, f->name, &t->name, err) : rc;
    return rc == 0 ? take_label(c, f->description, &t->description, err) : rc;
}

/* ---- changing ---- */

int minio_add_key(struct minio_call *c, struct err *err)
{
    static const struct fields fields = {"policy", "expiration", "status",
                                         "name", "description"};
    struct user_key key = {.inactive = false};
    char row[META_USER_MAX + 1];
    int rc = find_user(c, minio_text(c, "targetUser"), row, err);

    rc = rc == 0 ? take_terms(c, &fields, &key.terms, err) : rc;
    if (rc == 0 && c->only_own) {
        rc = user_keys_check_room(c->r, row, err);
    }
    if (rc == 0) {
        rc = user_keys_add(c->r, row, minio_text(c, "accessKey"),
                           minio_text(c, "secretKey"), &key, err);
    }
    if (rc == ERR_EXISTS && dialect_is_minio(c->r)) {
        c->code = "XMinioIAMServiceAccountNotAllowed";
        c->status = 400;
    }
    if (rc == 0) {
        json_write_object(&c->json, NULL);
        json_write_object(&c->json, "credentials");
        json_write_text(&c->json, "accessKey", key.row.access_key);
        json_write_text(&c->json, "secretKey", key.secret_key);
        minio_put_time(&c->json, "expiration", key.terms.expires_ms);
        json_write_end(&c->json);
        json_write_end(&c->json);
    }
    user_key_free(&key);
    return rc;
}

int minio_update_key(struct minio_call *c, struct err *err)
{
    static const struct fields fields = {
        "newPolicy", "newExpiration", "newStatus", "newName", "newDescription"};
    struct user_key key;
    int rc = find_key(c, &key, err);

    rc = rc == 0 ? take_terms(c, &fields, &key.terms, err) : rc;
    if (rc == 0) {
        rc = user_keys_change(c->r, &key, minio_text(c, "newSecretKey"), err);
    }
    if (rc == 0 && !key.terms.disabled &&
        minio_text(c, fields.status)[0] != '\0') {
        rc = user_keys_activate(c->r, &key, err);
    }
    user_key_free(&key);
    return rc;
}

int minio_delete_key(struct minio_call *c, struct err *err)
{
    struct user_key key;
    int rc = find_key(c, &key, err);

    rc = rc == 0 ? user_keys_remove(c->r, &key, err) : rc;
    user_key_free(&key);
    return rc;
}

/* ---- showing ---- */

/* Writes the object for a key, but leaves it open. */
static void open_key(struct minio_call *c, const struct user_key *key,
                     bool listed)
{
    const struct key_terms *t = &key->terms;
    struct json_writer *w = &c->json;

    json_write_object(w, NULL);
    json_write_text(w, "accessKey", key->row.access_key);
    json_write_text(w, "parentUser", name_of(c, key->shown));
    json_write_text(w, "accountStatus", key->inactive ? "off" : "on");
    json_write_text(w, "name", t->name != NULL ? t->name : "");
    json_write_text(w, "description",
                    t->description != NULL ? t->description : "");
    if (listed || t->expires_ms != 0) { /* in a list, 1970 means "never" */
        minio_put_time(w, "expiration", t->expires_ms);
    }
    json_write_bool(w, "impliedPolicy", t->policy == NULL);
}

int minio_key_info(struct minio_call *c, struct err *err)
{
    struct user_key key;
    int rc = find_key(c, &key, err);

    if (rc == 0) {
        const struct key_terms *t = &key.terms;
        open_key(c, &key, false);
        json_write_text(&c->json, "policy",
                        t->original != NULL ? t->original
                        : t->policy != NULL ? t->policy
                                            : "");
        json_write_text(&c->json, "userType", "Service Account");
        json_write_text(&c->json, "userProvider", "builtin");
        json_write_end(&c->json);
    }
    user_key_free(&key);
    return rc;
}

/* Writes the object @name, whose member @list has the service accounts of
 * @user. */
static int put_keys(struct minio_call *c, const char *name, const char *list,
                    const char *user, struct err *err)
{
    struct user_key *keys = NULL;
    size_t count = 0;
    /* The store keeps no sessions that it could list. */
    int rc = request_param_has(c->r, "listType", "sts-only")
                 ? 0
                 : user_keys_list(c->r, user, &keys, &count, err);

    json_write_object(&c->json, name);
    json_write_array(&c->json, list);
    for (size_t i = 0; i < count; i++) {
        if (is_service_account(&keys[i])) {
            open_key(c, &keys[i], true);
            json_write_end(&c->json);
        }
    }
    json_write_end(&c->json);
    json_write_end(&c->json);
    user_keys_free(keys, count);
    return rc;
}

int minio_list_keys(struct minio_call *c, struct err *err)
{
    char row[META_USER_MAX + 1];
    int rc = find_user(c, request_param_text(c->r, "user"), row, err);

    return rc == 0 ? put_keys(c, NULL, "accounts", row, err) : rc;
}

static int put_user(struct minio_call *c, const char *user, struct err *err)
{
    bool is_person = person_is(c->r->user) && user_keys_is_caller(c->r, user);

    return put_keys(c, name_of(c, is_person ? c->r->user->name : user),
                    "serviceAccounts", user, err);
}

static int put_all_users(struct minio_call *c, struct err *err)
{
    struct minio_entities users;
    int rc = minio_entities_read(c, &iam_users, &users, err);

    rc = rc == 0 ? put_user(c, META_ROOT_USER, err) : rc;
    for (size_t i = 0; i < users.count && rc == 0; i++) {
        rc = put_user(c, users.items[i].row.name, err);
    }
    minio_entities_free(&users);
    return rc;
}

/* Lists the keys of all users, of those that are named, or of the caller. */
int minio_list_keys_bulk(struct minio_call *c, struct err *err)
{
    char row[META_USER_MAX + 1];
    int rc = 0;

    json_write_object(&c->json, NULL);
    if (request_param_has(c->r, "all", "true")) {
        rc = c->only_own ? deny(err) : put_all_users(c, err);
    } else if (request_param(c->r, "users") == NULL) {
        rc = put_user(c, user_keys_caller(c->r, row), err);
    } else {
        for (size_t i = 0; i < c->r->param_count && rc == 0; i++) {
            if (strcmp(c->r->params[i].name, "users") == 0) {
                rc = find_user(c, c->r->params[i].value, row, err);
                rc = rc == 0 ? put_user(c, row, err) : rc;
            }
        }
    }
    json_write_end(&c->json);
    return rc;
}
