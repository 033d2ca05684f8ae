/* Users and groups in MinIO's admin API. */
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/access/users/account_life.h"
#include "gateway/access/users/user_keys.h"
#include "gateway/http/request.h"
#include "gateway/minio/minio_call.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/meta_group.h"
#include "store/store.h"

/* ---- what both have ---- */

static int read_status(const char *status, bool *disabled, struct err *err)
{
    *disabled = strcmp(status, "disabled") == 0;
    if (!*disabled && strcmp(status, "enabled") != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "status: must be enabled or disabled");
    }
    return 0;
}

static int mark(struct iam_record *record, void *disabled, struct err *err)
{
    iam_list_remove(&record->about, IAM_DISABLED);
    return !*(bool *)disabled || iam_list_put(&record->about, IAM_DISABLED, "")
               ? 0
               : err_set(err, ERR_LIMIT,
                         "status: the user or group cannot be disabled, "
                         "because it has so many tags that its record has no "
                         "room for the status");
}

static int set_status(struct minio_call *c, const struct iam_sort *kind,
                      const char *name, struct err *err)
{
    char row[META_USER_MAX + 1];
    bool disabled;
    int rc = read_status(request_param_text(c->r, "status"), &disabled, err);

    if (rc == 0) {
        rc = minio_row(c, kind, name, row, err);
    }
    if (rc == 0) {
        rc = identities_change(c->r, kind, row, mark, &disabled, err);
    }
    return minio_found(c, kind, rc);
}

/* Returns ERR_NOT_FOUND unless root's account has a @kind called @name. */
static int find(struct minio_call *c, const struct iam_sort *kind,
                const char *name, char row[META_USER_MAX + 1], struct err *err)
{
    struct meta_user found;
    struct iam_record record;
    int rc = minio_row(c, kind, name, row, err);

    if (rc == 0) {
        rc = identities_read(c->r, kind, row, &found, &record, err);
        meta_user_free(&found);
        iam_record_free(&record);
    }
    return rc;
}

/* Writes the members that describe a user with its groups, or a group with its
 * users. The catalogue keeps no time of the last change. */
static int describe(struct minio_call *c, const struct iam_sort *kind,
                    const struct meta_user *row,
                    const struct iam_record *record, struct err *err)
{
    struct meta *m = c->r->store->meta;
    bool is_user = kind == &iam_users;
    struct meta_user *related = NULL;
    struct minio_held held = minio_held_by(record);
    struct buf policies = {0};
    size_t count = 0;
    int rc = is_user ? meta_groups_of(m, row->name, true, &related, &count, err)
                     : meta_group_members(m, row->name, &related, &count, err);

    for (size_t i = 0; i < held.count; i++) {
        buf_printf(&policies, "%s%s", i > 0 ? "," : "", held.names[i]);
    }
    names_free(held.names, held.count);
    json_write_text(&c->json, is_user ? "policyName" : "policy",
                    policies.len > 0 ? (char *)policies.data : "");
    json_write_text(&c->json, "status",
                    iam_record_is_disabled(record) ? "disabled" : "enabled");
    minio_put_time(&c->json, "updatedAt", row->created_ms);
    json_write_array(&c->json, is_user ? "memberOf" : "members");
    for (size_t i = 0; i < count; i++) {
        json_write_text(&c->json, NULL,
                        related[i].name + (related[i].name[0] == '/'));
    }
    json_write_end(&c->json);
    iam_call_free_rows(related, count);
    buf_free(&policies);
    return rc;
}

static int show_one(struct minio_call *c, const struct iam_sort *kind,
                    const char *name, struct err *err)
{
    char row[META_USER_MAX + 1];
    struct meta_user found;
    struct iam_record record;
    int rc = minio_row(c, kind, name, row, err);

    if (rc != 0) {
        return rc;
    }
    rc = identities_read(c->r, kind, row, &found, &record, err);
    if (rc == 0) {
        json_write_object(&c->json, NULL);
        if (kind == &iam_groups) {
            json_write_text(&c->json, "name", name);
        }
        rc = describe(c, kind, &found, &record, err);
        json_write_end(&c->json);
    }
    meta_user_free(&found);
    iam_record_free(&record);
    return minio_found(c, kind, rc);
}

/* ---- users ---- */

/* Creates the user @row unless it exists, and sets its status. */
static int put_user(struct minio_call *c, const char *row, bool disabled,
                    struct err *err)
{
    struct iam_record record = {.path = ""};
    int rc = identities_change(c->r, &iam_users, row, mark, &disabled, err);

    if (rc == ERR_NOT_FOUND) {
        mark(&record, &disabled, NULL);
        rc = identities_create(c->r, &iam_users, row, &record, err);
        if (rc == 0) {
            identities_warn_of_namesake(c->r, row);
        }
    }
    iam_record_free(&record);
    return rc;
}

static int forget_entry(struct iam_record *record, void *name, struct err *err)
{
    (void)err;
    iam_list_remove(&record->about, name);
    return 0;
}

/* The key of @entry may be gone, be somebody else's, or be the password again.
 */
static int end_former_password(struct minio_call *c, const char *row,
                               char *entry, struct err *err)
{
    const char *id = entry + strlen(USER_KEYS_FORMER);
    struct user_key key;
    int rc = user_keys_get(c->r, id, &key, err);

    if (rc == 0 && strcmp(key.row.user, row) == 0 &&
        strcmp(id, name_last(row)) != 0) {
        rc = user_keys_remove(c->r, &key, err);
    }
    user_key_free(&key);
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    return identities_change(c->r, &iam_users, row, forget_entry, entry, err);
}

static int end_former_passwords(struct minio_call *c, const char *row,
                                struct err *err)
{
    struct meta_user found;
    struct iam_record record;
    int rc = identities_read(c->r, &iam_users, row, &found, &record, err);

    for (size_t i = 0; rc == 0 && i < record.about.count; i++) {
        char *entry = record.about.entries[i].name;
        if (text_starts(entry, USER_KEYS_FORMER)) {
            rc = end_former_password(c, row, entry, err);
        }
    }
    meta_user_free(&found);
    iam_record_free(&record);
    return rc;
}

/* Changes only the secret, so that the user cannot lift its key's expiry. */
static int set_own_password(struct minio_call *c, struct err *err)
{
    const char *secret = minio_text(c, "secretKey");
    const char *status = minio_text(c, "status");
    struct user_key key;
    int rc;

    if (status[0] != '\0' && strcmp(status, "enabled") != 0) {
        return err_set(err, ERR_DENIED,
                       "status: you may change only your password");
    }
    if (secret[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT, "secretKey: is missing");
    }
    rc = user_keys_get(c->r, c->r->auth.access_key, &key, err);
    if (rc == 0) {
        rc = user_keys_change(c->r, &key, secret, err);
    }
    if (rc == 0) {
        rc = end_former_passwords(c, key.row.user, err);
    }
    user_key_free(&key);
    return rc;
}

/* For a user that exists, this call sets the secret and the status. */
static int add_any_user(struct minio_call *c, struct err *err)
{
    const char *name = request_param_text(c->r, "accessKey");
    const char *secret = minio_text(c, "secretKey");
    const char *status = minio_text(c, "status");
    char row[META_USER_MAX + 1];
    struct user_key key = {.inactive = false};
    bool disabled = false, has_key;
    int rc = identities_row(&iam_users, "", name, row, err);

    if (rc == 0 && status[0] != '\0') {
        rc = read_status(status, &disabled, err);
    }
    if (rc == 0) {
        rc = user_keys_check(c->r, name, secret, err);
    }
    has_key = rc == ERR_EXISTS && user_keys_get(c->r, name, &key, NULL) == 0 &&
              strcmp(key.row.user, row) == 0;
    if (has_key) { /* it may have been rotated or disabled */
        key.terms.expires_ms = key.terms.lifetime_ms = 0;
        key.terms.disabled = false;
        rc = user_keys_change(c->r, &key, secret, err);
    }
    if (rc == 0 && has_key) {
        rc = user_keys_activate(c->r, &key, err);
    }
    if (rc == 0) {
        rc = put_user(c, row, disabled, err);
    }
    if (rc == 0 && !has_key) {
        rc = user_keys_add(c->r, row, name, secret, &key, err);
    }
    if (rc == 0) {
        rc = end_former_passwords(c, row, err);
    }
    user_key_free(&key);
    return rc;
}

int minio_add_user(struct minio_call *c, struct err *err)
{
    return c->only_own ? set_own_password(c, err) : add_any_user(c, err);
}

int minio_remove_user(struct minio_call *c, struct err *err)
{
    char row[META_USER_MAX + 1];
    int rc =
        find(c, &iam_users, request_param_text(c->r, "accessKey"), row, err);

    if (rc == 0) {
        rc = account_life_remove(c->r, row, err);
    }
    return minio_found(c, &iam_users, rc);
}

int minio_list_users(struct minio_call *c, struct err *err)
{
    struct minio_entities users;
    int rc = minio_entities_read(c, &iam_users, &users, err);

    json_write_object(&c->json, NULL);
    for (size_t i = 0; i < users.count && rc == 0; i++) {
        const struct minio_entity *u = &users.items[i];
        json_write_object(&c->json, u->name);
        rc = describe(c, &iam_users, &u->row, &u->record, err);
        json_write_end(&c->json);
    }
    json_write_end(&c->json);
    minio_entities_free(&users);
    return rc;
}

int minio_user_info(struct minio_call *c, struct err *err)
{
    return show_one(c, &iam_users, request_param_text(c->r, "accessKey"), err);
}

int minio_set_user_status(struct minio_call *c, struct err *err)
{
    return set_status(c, &iam_users, request_param_text(c->r, "accessKey"),
                      err);
}

/* ---- groups ---- */

static int remove_group(struct minio_call *c, const char *row, struct err *err)
{
    struct meta_user *members = NULL;
    size_t count = 0;
    int rc = meta_group_members(c->r->store->meta, row, &members, &count, err);

    iam_call_free_rows(members, count);
    if (rc == 0 && count > 0) {
        c->code = "XMinioAdminGroupNotEmpty";
        return err_set(err, ERR_BAD_INPUT, "%s: the group still has members",
                       row + 1);
    }
    if (rc == 0) {
        COMMAND(&c->r->command, GROUP_REMOVE, .name = bytes_of(row));
        rc = identities_propose(c->r, err);
    }
    return rc;
}

static int set_member(struct minio_call *c, const char *group, const char *name,
                      bool in, struct err *err)
{
    char row[META_USER_MAX + 1];
    int rc = identities_row(&iam_users, "", name, row, err);

    if (rc == 0) {
        COMMAND(&c->r->command, GROUP_MEMBER, .group = bytes_of(group),
                .user = bytes_of(row), .in = in);
        rc = identities_propose(c->r, err);
    }
    if (rc == ERR_LIMIT) {
        return err_set(err, rc, "%s: a user can be in at most %d groups", name,
                       META_GROUPS_OF_USER_MAX);
    }
    return rc == ERR_NOT_FOUND && !in ? 0 : rc;
}

/* Adding members creates the group; removing none removes the group. */
int minio_update_group(struct minio_call *c, struct err *err)
{
    const struct json_node *members = minio_member(c, "members");
    const struct json_node *first = members != NULL ? members->first : NULL;
    const struct json_node *is_remove = minio_member(c, "isRemove");
    bool in = is_remove == NULL || is_remove->kind == JSON_FALSE;
    struct iam_record record = {.path = ""};
    char row[META_USER_MAX + 1];
    int rc = 0;

    if (members != NULL && members->kind != JSON_ARRAY) {
        return err_set(err, ERR_BAD_INPUT, "members: must be a list");
    }
    for (const struct json_node *m = first; m != NULL && rc == 0; m = m->next) {
        rc = find(c, &iam_users, m->text, row, err);
    }
    if (rc != 0) {
        return minio_found(c, &iam_users, rc);
    }
    rc = find(c, &iam_groups, minio_text(c, "group"), row, err);
    if (rc == ERR_NOT_FOUND && in) {
        rc = identities_create(c->r, &iam_groups, row, &record, err);
        if (rc == 0) {
            identities_warn_of_group(c->r, row);
        }
        if (rc == ERR_EXISTS && /* another request may have been faster */
            find(c, &iam_groups, minio_text(c, "group"), row, NULL) == 0) {
            rc = 0;
        }
    } else if (rc == 0 && !in && first == NULL) {
        rc = remove_group(c, row, err);
    }
    for (const struct json_node *m = first; m != NULL && rc == 0; m = m->next) {
        rc = set_member(c, row, m->text, in, err);
    }
    return minio_found(c, &iam_groups, rc);
}

int minio_list_groups(struct minio_call *c, struct err *err)
{
    struct minio_entities groups;
    int rc = minio_entities_read(c, &iam_groups, &groups, err);

    json_write_array(&c->json, NULL);
    for (size_t i = 0; i < groups.count; i++) {
        json_write_text(&c->json, NULL, groups.items[i].name);
    }
    json_write_end(&c->json);
    minio_entities_free(&groups);
    return rc;
}

int minio_group_info(struct minio_call *c, struct err *err)
{
    return show_one(c, &iam_groups, request_param_text(c->r, "group"), err);
}

int minio_set_group_status(struct minio_call *c, struct err *err)
{
    return set_status(c, &iam_groups, request_param_text(c->r, "group"), err);
}
