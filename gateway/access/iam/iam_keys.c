/* Actions of the IAM API on access keys. */
#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/users/identities.h"
#include "gateway/access/users/user_keys.h"
#include "gateway/http/request.h"
#include "meta/tables/users/user_row.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/store.h"

/* The user that the call is about, as the rows of keys name it. */
static const char *user_of(const struct iam_call *c)
{
    return strcmp(c->row, access_root_name(c->r->store)) == 0 ? META_ROOT_USER
                                                              : c->row;
}

/* Returns false, after an error reply, unless @rc is 0. */
static bool went_well(struct iam_call *c, int rc, const struct err *err)
{
    if (rc == ERR_NOT_FOUND) {
        iam_call_refuse(c, S3_NoSuchEntity, "%s", err->text);
    } else if (rc != 0) {
        identities_reply_err(c->r, rc, err);
    }
    return rc == 0;
}

int iam_count_keys(struct iam_call *c, size_t *count, struct err *err)
{
    struct meta_key *keys = NULL;
    int rc = meta_keys(c->r->store->meta, user_of(c), &keys, count, err);

    if (rc == 0) {
        meta_keys_free(keys, *count);
    }
    return rc;
}

bool iam_create_key(struct iam_call *c)
{
    struct user_key key = {.inactive = false};
    struct err err = {{0}};
    size_t keys = 0;
    struct buf *b = &c->result;
    int rc = iam_count_keys(c, &keys, &err);

    if (strcmp(user_of(c), META_ROOT_USER) == 0) {
        return iam_call_refuse(c, S3_AccessDenied,
                               "%s: the root user's access keys are configured "
                               "on the server, or made with `godwit key add "
                               "root`",
                               c->action->name);
    }
    if (rc == 0 && keys >= IAM_LIST_MAX) {
        return reply_refuse(c->r, S3_LimitExceeded,
                            "Cannot exceed quota for AccessKeysPerUser: %d",
                            IAM_LIST_MAX);
    }
    if (rc == 0) {
        rc = user_keys_add(c->r, c->row, "", "", &key, &err);
    }
    if (!went_well(c, rc, &err)) {
        user_key_free(&key);
        return false;
    }
    xml_open(b, "AccessKey");
    xml_text(b, "UserName", c->name);
    xml_text(b, "AccessKeyId", key.row.access_key);
    xml_text(b, "Status", "Active");
    xml_text(b, "SecretAccessKey", key.secret_key);
    xml_time(b, "CreateDate", c->r->time_ms);
    xml_close(b, "AccessKey");
    user_key_free(&key);
    return true;
}

static int no_such_key(struct iam_call *c, struct err *err)
{
    return err_set(err, ERR_NOT_FOUND,
                   "The Access Key with id %.128s cannot be found.",
                   iam_call_arg(c, "AccessKeyId"));
}

/* Reads the key AccessKeyId, which must be the user's. */
static int read_key(struct iam_call *c, struct user_key *key, struct err *err)
{
    int rc = user_keys_get(c->r, iam_call_arg(c, "AccessKeyId"), key, err);

    return rc == ERR_NOT_FOUND ||
                   (rc == 0 && strcmp(key->row.user, user_of(c)) != 0)
               ? no_such_key(c, err)
               : rc;
}

bool iam_delete_key(struct iam_call *c)
{
    struct user_key key;
    struct err err = {{0}};
    int rc = read_key(c, &key, &err);

    if (rc == 0) {
        rc = user_keys_remove(c->r, &key, &err);
    }
    user_key_free(&key);
    return went_well(c, rc, &err);
}

bool iam_update_key(struct iam_call *c)
{
    const char *id = iam_call_arg(c, "AccessKeyId"),
               *status = iam_call_arg(c, "Status");
    bool active = strcmp(status, "Active") == 0;
    struct user_key key;
    struct err err = {{0}};
    int rc;

    if (!active && strcmp(status, "Inactive") != 0) {
        return iam_call_refuse_value(c, "status",
                                     "Member must be Active or Inactive");
    }
    rc = read_key(c, &key, &err);
    if (rc == 0 && user_row_is_account(c->row)) {
        rc = err_set(&err, ERR_DENIED,
                     "%s: this action applies only to the access keys of an "
                     "account's users, not to those of the account itself",
                     c->action->name);
    }
    if (rc == 0 && active &&
        key_has_expired(key.terms.expires_ms, c->r->time_ms)) {
        rc = err_set(&err, ERR_BAD_INPUT,
                     "%.128s: the access key has expired, and cannot be made "
                     "active; create a new one",
                     id);
    }
    if (rc == 0 && active && key.terms.disabled) {
        key.terms.disabled = false;
        rc = user_keys_change(c->r, &key, "", &err);
    }
    user_key_free(&key);
    if (!went_well(c, rc, &err)) {
        return false;
    }
    if (active) {
        iam_list_remove(&c->record.inactive, id);
        return true;
    }
    return iam_list_put(&c->record.inactive, id, "") ||
           reply_refuse(c->r, S3_LimitExceeded,
                        "a user can have at most %d inactive keys",
                        IAM_LIST_MAX);
}

bool iam_list_keys(struct iam_call *c)
{
    struct user_key *keys = NULL;
    size_t count = 0;
    struct err err = {{0}};
    struct buf *b = &c->result;

    if (!went_well(c, user_keys_list(c->r, user_of(c), &keys, &count, &err),
                   &err)) {
        return false;
    }
    xml_open(b, "AccessKeyMetadata");
    for (size_t i = 0; i < count; i++) {
        const struct user_key *k = &keys[i];
        bool active = !k->inactive && !k->user_disabled &&
                      !key_has_expired(k->terms.expires_ms, c->r->time_ms);
        if (!iam_call_is_on_page(&c->page, k->row.access_key)) {
            continue;
        }
        xml_open(b, "member");
        xml_text(b, "UserName", c->name);
        xml_text(b, "AccessKeyId", k->row.access_key);
        xml_text(b, "Status", active ? "Active" : "Inactive");
        xml_time(b, "CreateDate", k->row.created_ms);
        xml_close(b, "member");
    }
    xml_close(b, "AccessKeyMetadata");
    iam_call_end_page(&c->page, b);
    user_keys_free(keys, count);
    return true;
}

/* Another account's key gets the same answer as one that does not exist. */
bool iam_take_key_user(struct iam_call *c)
{
    const struct access_user *u = c->r->user;
    char prefix[META_USER_MAX + 2];
    struct user_key key;
    struct err err = {{0}};
    int rc = user_keys_get(c->r, iam_call_arg(c, "AccessKeyId"), &key, &err);

    iam_call_prefix(c->r, prefix);
    if (rc == 0 && user_keys_is_caller(c->r, key.row.user)) {
        strcpy(c->row, u->name);
        c->name = u->short_name;
    } else if (rc == 0 && text_starts(key.row.user, prefix) &&
               key.row.user[strlen(prefix)] != '\0') {
        strcpy(c->row, key.row.user);
        c->name = c->row + strlen(prefix);
    } else if (rc == 0 || (rc == ERR_NOT_FOUND && !u->root)) {
        rc = no_such_key(c, &err);
    }
    user_key_free(&key);
    return went_well(c, rc, &err);
}

bool iam_show_last_use(struct iam_call *c)
{
    struct user_key key;
    struct err err = {{0}};
    bool good = went_well(c, read_key(c, &key, &err), &err);

    if (good) {
        struct buf *b = &c->result;
        bool used = key.row.used_ms != 0;
        xml_text(b, "UserName", c->name);
        xml_open(b, "AccessKeyLastUsed");
        if (used) {
            xml_time(b, "LastUsedDate", key.row.used_ms);
        }
        xml_text(b, "ServiceName", used ? key.row.service : "N/A");
        xml_text(b, "Region", used ? c->r->store->region : "N/A");
        xml_close(b, "AccessKeyLastUsed");
    }
    user_key_free(&key);
    return good;
}
