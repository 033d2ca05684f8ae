/* Groups of users below /-/: GET, POST and DELETE of /-/groups, POST and DELETE
 * of /-/groups/members. The body of the first POST is the group's policy.
 *
 * A group called ACCOUNT/NAME is one of IAM, and holds users of that account.
 * Any other group holds accounts. Imported groups and users count as both
 * kinds, and go by their bare names too (user_names.h).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/policy_door.h"
#include "gateway/access/users/identities.h"
#include "gateway/access/users/user_policies.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/usage_report.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/meta_group.h"
#include "meta/tables/users/user_row.h"
#include "policy/iam_check.h"
#include "policy/iam_record.h"
#include "policy/iam_statement.h"
#include "store/identity/accounts.h"
#include "store/identity/iam_merge.h"
#include "store/identity/user_names.h"
#include "store/store.h"

static bool is_disabled(const struct meta_user *group)
{
    struct iam_record record = {.path = ""};
    bool is =
        !user_row_is_account(group->name) &&
        iam_record_read(group->policy, group->policy_len, &record, NULL) == 0 &&
        iam_record_is_disabled(&record);

    iam_record_free(&record);
    return is;
}

static int group_json(struct request *r, const struct meta_user *group,
                      struct err *err)
{
    struct json_writer *w = r->json;
    struct meta_user *members = NULL;
    size_t count = 0;
    int rc =
        meta_group_members(r->store->meta, group->name, &members, &count, err);

    json_write_object(w, NULL);
    json_write_text(w, "name", group->name);
    json_write_bool(w, "imported", user_names_is_imported(group));
    json_write_text(w, "state", is_disabled(group) ? "disabled" : "active");
    json_write_u64(w, "created_ms", group->created_ms);
    iam_merge_show(group->policy, w);
    json_write_array(w, "members");
    for (size_t i = 0; i < count; i++) {
        json_write_text(w, NULL, members[i].name);
    }
    json_write_end(w);
    json_write_end(w);
    iam_call_free_rows(members, count);
    return rc;
}

static int check_name(const char *name, struct err *err)
{
    return admin_is_user_name(name)
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "name: a group's name must have 1 to 64 letters, "
                         "digits and any of "
                         "+=,.@_-$");
}

static bool is_imported(struct request *r, const char *row)
{
    struct meta_user group = {.policy = NULL};
    bool is = meta_group_get(r->store->meta, row, &group, NULL) == 0 &&
              user_names_is_imported(&group);

    meta_user_free(&group);
    return is;
}

/* Returns ?name, or the group for which that stands if none has this name:
 * /NAME for root/NAME, or in @row an imported one. */
static const char *name_asked(struct request *r, char row[META_USER_MAX + 1])
{
    const char *name = admin_param_text(r, "name");
    struct meta_user group = {.policy = NULL};
    bool of_root = text_starts(name, USAGE_ROOT "/");
    bool is_free =
        (of_root || admin_is_user_name(name)) &&
        meta_group_get(r->store->meta, name, &group, NULL) == ERR_NOT_FOUND;

    meta_user_free(&group);
    if (is_free && of_root) {
        return name + strlen(USAGE_ROOT);
    }
    snprintf(row, META_USER_MAX + 1, "/%s", name);
    return is_free && is_imported(r, row) ? row : name;
}

static bool exists(struct request *r, const char *row)
{
    struct meta_user group = {.policy = NULL};
    bool found = meta_group_get(r->store->meta, row, &group, NULL) == 0;

    meta_user_free(&group);
    return found;
}

/* A bare @name means a group of accounts, but mc, IAM and the console show the
 * group /NAME under that name too. So this warns or refuses if that exists. */
static int check_meant(struct request *r, const char *name)
{
    char of_users[META_USER_MAX + 1];

    snprintf(of_users, sizeof of_users, "/%s", name);
    if (!admin_is_user_name(name) || !exists(r, of_users)) {
        return 0;
    }
    if (!exists(r, name)) {
        return admin_refuse(
            r, S3_NotFound,
            "%s: there is no such group; the group of users is called %s", name,
            of_users);
    }
    json_write_textf(
        r->json, IDENTITIES_NAME_WARNING,
        "%s is ambiguous: here it means the group %s, and not the group %s",
        name, name, of_users);
    return 0;
}

static void warn_of_other_policies(struct request *r, const char *row)
{
    struct buf others = {0};

    user_policies_put_others_of_group(r, row, &others);
    if (others.len > 0) {
        notices_add(r, "the group %s also has %.*s", row, (int)others.len,
                    (char *)others.data);
    }
    buf_free(&others);
}

static int put_in_account(struct request *r, const char *name, bool create,
                          struct err *err)
{
    size_t len = strcspn(name, "/");
    char *shown = mem_strndup(name, len);
    char *policy =
        mem_printf("%.*s", (int)r->document.len,
                   r->document.len > 0 ? (char *)r->document.data : "");
    struct iam_record record = {.path = ""};
    char row[META_USER_MAX + 1];
    const char *account = "";
    int rc = len > 0 ? admin_find_account(r, shown, &account, err) : 0;

    if (rc == 0) {
        rc = identities_row(&iam_groups, account, name + len + 1, row, err);
    }
    if (rc == 0 && create) {
        user_policies_set_own(&record, policy, NULL); /* the first one fits */
        rc = identities_create(r, &iam_groups, row, &record, err);
    } else if (rc == 0) {
        rc = identities_change(r, &iam_groups, row, user_policies_set_own,
                               policy, err);
    }
    if (rc == 0 && create) {
        identities_warn_of_group(r, row);
    } else if (rc == 0) {
        warn_of_other_policies(r, row);
    }
    iam_record_free(&record);
    free(policy);
    free(shown);
    return admin_identity_error(r, rc, err);
}

/* Does nothing if the account has got a policy in the meantime, or is gone. */
static int give_empty_policy(struct request *r, const char *account,
                             struct err *err)
{
    int rc;

    COMMAND(&r->command, USER_PUT, .name = bytes_of(account),
            .mode = COMMAND_PUT_REPLACE, .read = bytes_of(""),
            .policy = bytes_of(ACCOUNTS_NO_RIGHTS), .time_ms = r->time_ms);
    rc = request_propose_wait(r, NULL, err);
    buf_clear(&r->command);
    return rc == ERR_PRECONDITION || rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Returns true if the account @member has rights only from the group @name. */
static bool depends_on_group(struct request *r, const struct meta_user *member,
                             const char *name)
{
    struct meta_user *groups = NULL;
    size_t count = 0;
    bool depends = (member->policy == NULL ||
                    strcmp(member->policy, ACCOUNTS_NO_RIGHTS) == 0) &&
                   meta_groups_of(r->store->meta, member->name, false, &groups,
                                  &count, NULL) == 0;

    for (size_t i = 0; i < count && depends; i++) {
        depends = groups[i].policy == NULL || strcmp(groups[i].name, name) == 0;
    }
    iam_call_free_rows(groups, count);
    return depends;
}

static void warn_of_lost_rights(struct request *r, const char *first,
                                size_t count)
{
    struct buf text = {0};

    buf_printf(&text, "this leaves the account %s", first);
    if (count > 1) {
        buf_printf(&text, " and %zu more", count - 1);
    }
    buf_printf(&text,
               " without rights, even in their own buckets; to give an owner's "
               "rights back, run godwit user policy %s --clear",
               count > 1 ? "NAME" : first);
    admin_warn(r, (const char *)text.data);
    buf_free(&text);
}

static bool document_denies(const char *text)
{
    struct json_tree *tree = json_tree_of(text);
    bool denies = false;

    IAM_EACH_STATEMENT (s, json_tree_root(tree)) {
        denies = denies || iam_statement_denies(s);
    }
    json_tree_free(tree);
    return denies;
}

/* As on AWS, a Deny binds only the members of its group. */
static void warn_of_denies(struct request *r, const struct meta_user *group)
{
    struct iam_record record = {.path = ""};
    bool denies = document_denies(group->policy);

    if (iam_record_read(group->policy, group->policy_len, &record, NULL) == 0) {
        for (size_t i = 0; i < record.policies.count; i++) {
            denies = denies || document_denies(record.policies.entries[i].text);
        }
    }
    iam_record_free(&record);
    if (denies) {
        notices_add(r,
                    "whoever loses the group %s also loses its Deny, and "
                    "may do all that their other policies allow",
                    group->name);
    }
}

/* An account without any policy has an owner's rights. So before the member
 * @user, or every member if that is NULL, loses the policy of the group @name,
 * it gets one of its own that adds no right. A @dry_run only warns. */
static int keep_restricted(struct request *r, const char *name,
                           const char *user, bool dry_run, struct err *err)
{
    struct meta_user group = {.policy = NULL}, *members = NULL;
    bool holds_accounts = user_row_is_account(name);
    const char *first_dependent = NULL;
    size_t count = 0, dependents = 0;
    int rc = meta_group_get(r->store->meta, name, &group, err);

    if (rc == 0 && group.policy != NULL && r->op != S3_OP_AdminGroupPut) {
        warn_of_denies(r, &group);
    }
    if (rc == 0 && holds_accounts && group.policy != NULL) {
        rc = meta_group_members(r->store->meta, name, &members, &count, err);
    }
    for (size_t i = 0; i < count && rc == 0; i++) {
        if (user != NULL && strcmp(user, members[i].name) != 0) {
            continue;
        }
        if (depends_on_group(r, &members[i], name) && dependents++ == 0) {
            first_dependent = members[i].name;
        }
        if (members[i].policy == NULL && !dry_run) {
            rc = give_empty_policy(r, members[i].name, err);
        }
    }
    if (rc == 0 && first_dependent != NULL) {
        warn_of_lost_rights(r, first_dependent, dependents);
    }
    iam_call_free_rows(members, count);
    meta_user_free(&group);
    return rc == ERR_NOT_FOUND ? 0 : rc; /* the change itself reports that */
}

/* All groups, or with ?name the one that a person means by it. With ?removal,
 * it has the notices that the removal of that group would give. */
int admin_groups(struct request *r, struct err *err)
{
    char row[META_USER_MAX + 1];
    const char *name = name_asked(r, row);
    struct meta_user *groups = NULL;
    size_t count = 0;
    int rc = check_meant(r, name);

    if (rc == 0 && admin_boolean(r, "removal")) {
        rc = keep_restricted(r, name, NULL, true, err);
    }
    if (rc != 0) {
        return rc;
    }
    rc = meta_groups(r->store->meta, &groups, &count, err);
    json_write_array(r->json, "groups");
    for (size_t i = 0; i < count && rc == 0; i++) {
        if (name[0] == '\0' || strcmp(name, groups[i].name) == 0) {
            rc = group_json(r, &groups[i], err);
        }
    }
    iam_call_free_rows(groups, count);
    return rc;
}

/* A new group; or, with ?update, another policy. */
int admin_group_put(struct request *r, struct err *err)
{
    char row[META_USER_MAX + 1];
    const char *name = name_asked(r, row);
    const struct buf *policy = &r->document;
    bool create = !admin_boolean(r, "update");
    int rc;
    bool in_account = !user_row_is_account(name);

    if (!in_account && check_name(name, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (policy->len > META_USER_POLICY_MAX) {
        return admin_refuse(r, S3_MalformedPolicy, "policy: over %d bytes",
                            META_USER_POLICY_MAX);
    }
    if (policy->len > 0 &&
        (iam_check_arns(policy->data, policy->len, err) != 0 ||
         policy_door_validate(
             r, &(struct new_policy){.p = policy->data, .len = policy->len},
             err) != 0)) {
        return admin_refuse(r, S3_MalformedPolicy, "policy: %s", err->text);
    }
    rc = create ? 0 : check_meant(r, name);
    if (rc == 0 && !create && policy->len == 0) {
        rc = keep_restricted(r, name, NULL, false, err);
    }
    if (rc != 0) {
        return rc;
    }
    policy_door_warn(r, policy->data, policy->len);
    if (in_account) {
        return put_in_account(r, name, create, err);
    }
    COMMAND(&r->command, GROUP_PUT, .name = bytes_of(name),
            .mode = command_put_mode(create), .policy = bytes_of_buf(policy),
            .time_ms = r->time_ms);
    rc = admin_propose(r, name);
    if (rc == 0 && create) {
        identities_warn_of_group(r, name);
    }
    return rc;
}

/* Also of a group of an account (iam_record.h): ACCOUNT/NAME. */
int admin_group_remove(struct request *r, struct err *err)
{
    char row[META_USER_MAX + 1];
    const char *name = name_asked(r, row);
    int rc;

    if (name[0] == '\0' || strlen(name) > META_USER_MAX) {
        return err_set(
            err, ERR_BAD_INPUT,
            "name: the group's name is missing or longer than %d characters",
            META_USER_MAX);
    }
    rc = check_meant(r, name);
    if (rc == 0) {
        rc = keep_restricted(r, name, NULL, false, err);
    }
    if (rc != 0) {
        return rc;
    }
    COMMAND(&r->command, GROUP_REMOVE, .name = bytes_of(name));
    return admin_propose(r, name);
}

/* The length of "ACCOUNT/" in @row; 0 if it is within no account. */
static size_t account_length(const char *row)
{
    return (size_t)(name_last(row) - row);
}

/* Of namesakes, @user means the one that @group can hold. */
static int find_member(struct request *r, const char *group, const char *user,
                       struct user_name *out, struct err *err)
{
    size_t len = account_length(group);
    bool has_alias = false;
    int rc;

    if (!admin_is_user_name(name_last(user))) {
        return err_set(
            err, ERR_BAD_INPUT,
            "user: a user's name must have 1 to 64 letters, digits and any of "
            "+=,.@_-$");
    }
    rc = user_names_resolve(
        r->store, user,
        len > 0 ? USER_NAMES_USER_FIRST : USER_NAMES_ACCOUNT_FIRST, out, err);
    if (rc == ERR_NOT_FOUND) {
        return err_wrap(err, rc, "the group or the user");
    }
    if (rc == 0 && len == 0) {
        rc = user_names_has_alias(r->store, out->row, &has_alias, err);
    }
    if (rc != 0 || has_alias ||
        (account_length(out->row) == 0 && is_imported(r, group))) {
        return rc;
    }
    if (account_length(out->row) == len && strncmp(out->row, group, len) == 0) {
        return 0;
    }
    return err_set(err, ERR_BAD_INPUT,
                   "user: the group %s holds only %s; %s needs a group with a "
                   "name such as %.*s%s",
                   group,
                   len > 0 ? "users of its account"
                           : "accounts, unlike those of the IAM API",
                   user, (int)account_length(out->row), out->row,
                   name_last(group));
}

/* ?name and ?user. */
static int set_member(struct request *r, bool in, struct err *err)
{
    char row[META_USER_MAX + 1];
    const char *name = name_asked(r, row);
    struct user_name user;
    int rc;

    if ((account_length(name) == 0 || strlen(name) > META_USER_MAX) &&
        check_name(name, err) != 0) {
        return ERR_BAD_INPUT;
    }
    rc = check_meant(r, name);
    if (rc != 0) {
        return rc;
    }
    rc = find_member(r, name, admin_param_text(r, "user"), &user, err);
    if (rc != 0) {
        return admin_identity_error(r, rc, err);
    }
    if (!in) {
        rc = keep_restricted(r, name, user.row, false, err);
    } else if (account_length(name) > 0 && account_length(user.row) == 0) {
        /* IAM or an import can take this group's policy away at any time. */
        rc = give_empty_policy(r, user.row, err);
    }
    if (rc != 0) {
        return rc;
    }
    COMMAND(&r->command, GROUP_MEMBER, .group = bytes_of(name),
            .user = bytes_of(user.row), .in = in);
    return admin_propose(r, in ? "the group or the user" : "the group member");
}

int admin_group_join(struct request *r, struct err *err)
{
    return set_member(r, true, err);
}

int admin_group_leave(struct request *r, struct err *err)
{
    return set_member(r, false, err);
}
