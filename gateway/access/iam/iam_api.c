/* The IAM API: users, groups and roles of an account, access keys, policies.
 *
 * POST / by SigV4 with the service "iam"; the account is of who signs. An
 * action is a row of the table below: what it does to the record of a user
 * (iam_record.h), or what it shows of it.
 *
 * Source: AWS IAM API Reference, version 2010-05-08. Threads: as request.h.
 */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/s3_auth.h"
#include "gateway/access/sts/sts.h"
#include "gateway/access/users/mentions.h"
#include "gateway/http/request.h"
#include "gateway/http/sts_reply.h"
#include "meta/command/revision.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/user_row.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/identity/iam_merge.h"
#include "store/store.h"

#define API_VERSION "2010-05-08"
#define FIELD_MAX 32 /* characters of a name in the table */

/* ---- what nobody has ---- */

static void show_none(struct iam_call *c, struct buf *b)
{
    static const struct {
        const char *action, *list;
    } rows[] = {
        {"ListMFADevices", "MFADevices"},
        {"ListVirtualMFADevices", "VirtualMFADevices"},
        {"ListSSHPublicKeys", "SSHPublicKeys"},
        {"ListSigningCertificates", "Certificates"},
        {"ListServiceSpecificCredentials", "ServiceSpecificCredentials"},
        {"ListInstanceProfilesForRole", "InstanceProfiles"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (strcmp(rows[i].action, c->action->name) == 0) {
            xml_open(b, rows[i].list);
            xml_close(b, rows[i].list);
        }
    }
    xml_bool(b, "IsTruncated", false);
}

static bool refuse_login(struct iam_call *c)
{
    return iam_call_refuse(c, S3_NoSuchEntity,
                           "Login Profile for User %s cannot be found.",
                           c->name);
}

/* ---- the actions ---- */

#define PAGED "Marker MaxItems"
#define PATHS "PathPrefix " PAGED
#define ARN "PolicyArn"
#define PROVIDER "OpenIDConnectProviderArn"

static const struct iam_action actions[] = {
    {"CreateUser", ON_NEW, "UserName", "Path " IAM_TAGS, iam_create,
     iam_show_found},
    {"GetUser", ON_USER, "", "UserName", NULL, iam_show_found},
    {"UpdateUser", CHANGE, "UserName", "NewPath NewUserName", iam_update, NULL},
    {"DeleteUser", ON_USER, "UserName", "", iam_delete, NULL},
    {"ListUsers", ON_ACCOUNT, "", PATHS, iam_list_all, NULL},

    {"CreateAccessKey", ON_USER, "", "UserName", iam_create_key, NULL},
    {"UpdateAccessKey", CHANGE, "AccessKeyId Status", "UserName",
     iam_update_key, NULL},
    {"DeleteAccessKey", ON_USER, "AccessKeyId", "UserName", iam_delete_key,
     NULL},
    {"ListAccessKeys", ON_USER, "", "UserName " PAGED, iam_list_keys, NULL},
    {"GetAccessKeyLastUsed", ON_USER, "AccessKeyId", "", iam_show_last_use,
     NULL},

    {"PutUserPolicy", CHANGE, "UserName PolicyName PolicyDocument", "",
     iam_put_policy, NULL},
    {"GetUserPolicy", ON_USER, "UserName PolicyName", "", iam_find_policy,
     iam_show_policy},
    {"DeleteUserPolicy", CHANGE, "UserName PolicyName", "", iam_delete_policy,
     NULL},
    {"ListUserPolicies", ON_USER, "UserName", PAGED, NULL, iam_show_policies},
    {"AttachUserPolicy", CHANGE, "UserName PolicyArn", "", iam_attach_policy,
     NULL},
    {"DetachUserPolicy", CHANGE, "UserName PolicyArn", "", iam_detach_policy,
     NULL},
    {"ListAttachedUserPolicies", ON_USER, "UserName", PATHS, NULL,
     iam_show_attached},

    {"CreateRole", ON_NEW, "RoleName " TRUST,
     "Path " DESCRIPTION " " SECONDS " " IAM_TAGS, iam_create, iam_show_found},
    {"GetRole", ON_USER, "RoleName", "", NULL, iam_show_found},
    {"DeleteRole", ON_USER, "RoleName", "", iam_delete, NULL},
    {"ListRoles", ON_ACCOUNT, "", PATHS, iam_list_all, NULL},
    {"UpdateRole", CHANGE, "RoleName", DESCRIPTION " " SECONDS, iam_take_about,
     NULL},
    {"UpdateRoleDescription", CHANGE, "RoleName " DESCRIPTION, "",
     iam_take_about, iam_show_found},
    {"UpdateAssumeRolePolicy", CHANGE, "RoleName PolicyDocument", "",
     iam_update_trust, NULL},
    {"PutRolePolicy", CHANGE, "RoleName PolicyName PolicyDocument", "",
     iam_put_policy, NULL},
    {"GetRolePolicy", ON_USER, "RoleName PolicyName", "", iam_find_policy,
     iam_show_policy},
    {"DeleteRolePolicy", CHANGE, "RoleName PolicyName", "", iam_delete_policy,
     NULL},
    {"ListRolePolicies", ON_USER, "RoleName", PAGED, NULL, iam_show_policies},
    {"AttachRolePolicy", CHANGE, "RoleName PolicyArn", "", iam_attach_policy,
     NULL},
    {"DetachRolePolicy", CHANGE, "RoleName PolicyArn", "", iam_detach_policy,
     NULL},
    {"ListAttachedRolePolicies", ON_USER, "RoleName", PATHS, NULL,
     iam_show_attached},

    {"CreateGroup", ON_NEW, "GroupName", "Path", iam_create, iam_show_found},
    {"GetGroup", ON_USER, "GroupName", PAGED, iam_list_members, NULL},
    {"UpdateGroup", CHANGE, "GroupName", "NewPath NewGroupName", iam_update,
     NULL},
    {"DeleteGroup", ON_USER, "GroupName", "", iam_delete, NULL},
    {"ListGroups", ON_ACCOUNT, "", PATHS, iam_list_all, NULL},
    {"AddUserToGroup", ON_USER, "GroupName UserName", "", iam_add_member, NULL},
    {"RemoveUserFromGroup", ON_USER, "GroupName UserName", "",
     iam_remove_member, NULL},
    {"ListGroupsForUser", ON_USER, "UserName", PAGED, iam_list_members, NULL},
    {"PutGroupPolicy", CHANGE, "GroupName PolicyName PolicyDocument", "",
     iam_put_policy, NULL},
    {"GetGroupPolicy", ON_USER, "GroupName PolicyName", "", iam_find_policy,
     iam_show_policy},
    {"DeleteGroupPolicy", CHANGE, "GroupName PolicyName", "", iam_delete_policy,
     NULL},
    {"ListGroupPolicies", ON_USER, "GroupName", PAGED, NULL, iam_show_policies},
    {"AttachGroupPolicy", CHANGE, "GroupName PolicyArn", "", iam_attach_policy,
     NULL},
    {"DetachGroupPolicy", CHANGE, "GroupName PolicyArn", "", iam_detach_policy,
     NULL},
    {"ListAttachedGroupPolicies", ON_USER, "GroupName", PATHS, NULL,
     iam_show_attached},

    {"CreatePolicy", ON_NEW, "PolicyName PolicyDocument",
     "Path " DESCRIPTION " " IAM_TAGS, iam_create, iam_show_managed},
    {"GetPolicy", ON_USER, ARN, "", iam_count_attached, iam_show_managed},
    {"DeletePolicy", ON_USER, ARN, "", iam_delete_managed, NULL},
    {"ListPolicies", ON_ACCOUNT, "", "Scope OnlyAttached " PATHS,
     iam_list_managed, NULL},
    {"ListEntitiesForPolicy", ON_USER, ARN, "EntityFilter " PATHS,
     iam_list_entities, NULL},
    {"CreatePolicyVersion", CHANGE, ARN " PolicyDocument", "SetAsDefault",
     iam_create_version, iam_show_version},
    {"GetPolicyVersion", ON_USER, ARN " VersionId", "", iam_find_version,
     iam_show_version},
    {"SetDefaultPolicyVersion", CHANGE, ARN " VersionId", "",
     iam_default_version, NULL},
    {"DeletePolicyVersion", CHANGE, ARN " VersionId", "", iam_delete_version,
     NULL},
    {"ListPolicyVersions", ON_USER, ARN, PAGED, NULL, iam_show_versions},

    {"CreateOpenIDConnectProvider", ON_NEW, "Url",
     "ClientIDList ThumbprintList " IAM_TAGS, iam_create,
     iam_show_new_provider},
    {"GetOpenIDConnectProvider", ON_USER, PROVIDER, "", NULL,
     iam_show_provider},
    {"ListOpenIDConnectProviders", ON_ACCOUNT, "", "", iam_list_providers,
     NULL},
    {"DeleteOpenIDConnectProvider", ON_NEW, PROVIDER, "", iam_delete_provider,
     NULL},
    {"AddClientIDToOpenIDConnectProvider", CHANGE, PROVIDER " ClientID", "",
     iam_add_client, NULL},
    {"RemoveClientIDFromOpenIDConnectProvider", CHANGE, PROVIDER " ClientID",
     "", iam_remove_client, NULL},
    {"UpdateOpenIDConnectProviderThumbprint", CHANGE, PROVIDER,
     "ThumbprintList", iam_update_thumbprints, NULL},
    {"TagOpenIDConnectProvider", CHANGE, PROVIDER, IAM_TAGS, iam_take_tags,
     NULL},
    {"UntagOpenIDConnectProvider", CHANGE, PROVIDER, IAM_TAG_KEYS, iam_untag,
     NULL},
    {"ListOpenIDConnectProviderTags", ON_USER, PROVIDER, PAGED, NULL,
     iam_list_tags},

    {"GetAccountSummary", ON_ACCOUNT, "", "", iam_summarize, NULL},

    {"TagUser", CHANGE, "UserName", IAM_TAGS, iam_take_tags, NULL},
    {"UntagUser", CHANGE, "UserName", IAM_TAG_KEYS, iam_untag, NULL},
    {"ListUserTags", ON_USER, "UserName", PAGED, NULL, iam_list_tags},
    {"TagRole", CHANGE, "RoleName", IAM_TAGS, iam_take_tags, NULL},
    {"UntagRole", CHANGE, "RoleName", IAM_TAG_KEYS, iam_untag, NULL},
    {"ListRoleTags", ON_USER, "RoleName", PAGED, NULL, iam_list_tags},
    {"TagPolicy", CHANGE, ARN, IAM_TAGS, iam_take_tags, NULL},
    {"UntagPolicy", CHANGE, ARN, IAM_TAG_KEYS, iam_untag, NULL},
    {"ListPolicyTags", ON_USER, ARN, PAGED, NULL, iam_list_tags},

    /* What nobody has: tools look for it before they remove a user or role. */
    {"ListMFADevices", ON_USER, "", "UserName " PAGED, NULL, show_none},
    {"ListVirtualMFADevices", ON_ACCOUNT, "", "AssignmentStatus " PAGED, NULL,
     show_none},
    {"ListSSHPublicKeys", ON_USER, "", "UserName " PAGED, NULL, show_none},
    {"ListSigningCertificates", ON_USER, "", "UserName " PAGED, NULL,
     show_none},
    {"ListServiceSpecificCredentials", ON_USER, "", "UserName ServiceName",
     NULL, show_none},
    {"GetLoginProfile", ON_USER, "", "UserName", refuse_login, NULL},
    {"DeleteLoginProfile", ON_USER, "", "UserName", refuse_login, NULL},
    {"ListInstanceProfilesForRole", ON_USER, "RoleName", PAGED, NULL,
     show_none},
};

const char *iam_action_at(size_t i)
{
    return i < sizeof actions / sizeof actions[0] ? actions[i].name : NULL;
}

/* ---- one request ---- */

static const struct iam_action *find_action(struct iam_call *c)
{
    const char *name = iam_call_arg(c, "Action");

    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
        if (strcmp(actions[i].name, name) == 0 &&
            strcmp(iam_call_arg(c, "Version"), API_VERSION) == 0) {
            c->kind = iam_call_sort(name);
            return &actions[i];
        }
    }
    if (name[0] == '\0') {
        reply_error(c->r, S3_MissingAction, NULL);
    } else {
        iam_call_refuse(c, S3_InvalidAction, "Could not find operation %.64s",
                        name);
    }
    return NULL;
}

/* The field that @name is a member of (Tags.member.1.Key), or @name. */
static const char *list_of(const char *name, char out[FIELD_MAX + 1])
{
    const char *end = strstr(name, ".member.");
    size_t len = end != NULL ? (size_t)(end - name) : FIELD_MAX + 1;

    if (len > FIELD_MAX) {
        return name;
    }
    memcpy(out, name, len);
    out[len] = '\0';
    return out;
}

/* The first word of @list, which moves behind it; "" for none. */
static const char *next_word(const char **list, char out[FIELD_MAX + 1])
{
    size_t len = strcspn(*list, " ");

    CHECK(len <= FIELD_MAX);
    memcpy(out, *list, len);
    out[len] = '\0';
    *list += len + ((*list)[len] == ' ');
    return out;
}

static bool is_among(const char *list, const char *name)
{
    char word[FIELD_MAX + 1];

    while (*list != '\0') {
        if (strcmp(next_word(&list, word), name) == 0) {
            return true;
        }
    }
    return false;
}

/* All that is needed is there, and nothing that would be ignored, as a boundary
 * of rights. False: a reply was made. */
static bool check_fields(struct iam_call *c)
{
    const struct iam_action *a = c->action;
    const char *list = a->needs;
    char word[FIELD_MAX + 1];

    while (*list != '\0') {
        if (query_form_value(&c->form, next_word(&list, word)) == NULL) {
            return iam_call_refuse_value(c, word, "Member must not be null");
        }
    }
    for (size_t i = 0; i < c->form.count; i++) {
        const char *name = list_of(c->form.fields[i].name, word);
        if (strcmp(name, "Action") != 0 && strcmp(name, "Version") != 0 &&
            !is_among(a->needs, name) && !is_among(a->takes, name)) {
            return iam_call_refuse_value(c, c->form.fields[i].name,
                                         "Member is not supported here");
        }
    }
    return iam_call_take_page(c);
}

/* Which row it is about. False: a reply was made. */
static bool find_target(struct iam_call *c)
{
    const char *field = c->kind->name_field;
    const struct access_user *u = c->r->user;

    c->name = c->action->on != ON_ACCOUNT ? iam_call_arg(c, field) : "";
    if (c->action->on == ON_ACCOUNT) {
        return true;
    }
    if (c->action->run == iam_show_last_use) {
        return iam_take_key_user(c);
    }
    if (c->kind == &iam_providers) {
        return iam_take_provider(c);
    }
    if (c->kind == &iam_policies && c->action->on != ON_NEW) {
        return iam_take_arn(c);
    }
    if (query_form_value(&c->form, field) == NULL) { /* not of new ones */
        c->name = u->short_name;
        strcpy(c->row, u->name);
        return true;
    }
    return iam_call_row(c, c->kind, field, c->name, c->row);
}

/* An account itself has no record; of root there is no row. */
static bool is_account(const struct iam_call *c)
{
    return user_row_is_account(c->row);
}

/* False: a reply was made. */
static bool read_user(struct iam_call *c)
{
    const struct access_user *u = c->r->user;
    struct err err = {{0}};
    int rc = 0;

    if (c->action->on == ON_ACCOUNT || c->action->run == iam_create) {
        return true;
    }
    if (c->kind == &iam_policies) {
        return iam_read_managed(c);
    }
    if (!u->root || !is_account(c)) {
        rc = c->kind->get(c->r->store->meta, c->row, &c->found, &err);
    }
    if (rc == 0 && is_account(c)) {
        strcpy(c->record.path, "/");
        snprintf(c->record.id, sizeof c->record.id, "%s", u->id);
    } else if (rc == 0) {
        rc = iam_record_read(c->found.policy, c->found.policy_len, &c->record,
                             &err);
    }
    if (rc == ERR_NOT_FOUND && c->action->on == ON_NEW) {
        return true;
    }
    if (rc == ERR_NOT_FOUND) {
        err_set(&err, rc, "The %s with name %s cannot be found.", c->kind->type,
                c->name);
        return iam_call_refuse(c, S3_NoSuchEntity, "%s", err.text);
    }
    return request_ok(c->r, rc, &err);
}

/* ERR_PRECONDITION: the user has changed since it was read; else, but for 0, a
 * reply was made. */
static int write_user(struct iam_call *c)
{
    struct buf text = {0};
    struct err err = {{0}};
    int rc;

    iam_merge_write(&c->record, c->found.policy, c->r->time_ms, &text);
    if (text.len > META_USER_POLICY_MAX) {
        reply_error(
            c->r, S3_LimitExceeded,
            "Maximum policy size exceeded for %s %s: the limit is %d bytes",
            c->kind->type, c->name, META_USER_POLICY_MAX);
        buf_free(&text);
        return ERR_LIMIT;
    }
    command_encode(&c->r->command, c->kind->put,
                   &(struct command_user_put){
                       .name = bytes_of(c->row),
                       .mode = COMMAND_PUT_REPLACE,
                       .read = bytes_at(c->found.policy, c->found.policy_len),
                       .policy = bytes_of_buf(&text),
                       .time_ms = c->r->time_ms});
    rc = request_propose_wait(c->r, NULL, &err);
    buf_clear(&c->r->command);
    buf_free(&text);
    if (rc != 0 && rc != ERR_PRECONDITION) {
        reply_err(c->r, rc, &err);
    }
    return rc;
}

/* Runs the action, and stores its change. Policies follow a user whose ARN has
 * changed, even if only the name was stored. */
static int run_call(struct iam_call *c)
{
    char row[sizeof c->row], path[sizeof c->record.path];
    struct err err = {{0}};
    int rc = 0, followed = 0;

    strcpy(row, c->row);
    strcpy(path, c->record.path);
    if (c->action->run != NULL && !c->action->run(c)) {
        return ERR_DENIED;
    }
    if (c->action->on != CHANGE || is_account(c)) {
        return 0;
    }
    rc = write_user(c);
    if (c->kind == &iam_users &&
        (strcmp(row, c->row) != 0 ||
         (rc == 0 && strcmp(path, c->record.path) != 0))) {
        followed = mentions_follow(
            c->r, &(struct mentioned){row, path},
            &(struct mentioned){c->row, rc == 0 ? c->record.path : path}, &err);
    }
    if (followed != 0 && (rc == 0 || rc == ERR_PRECONDITION)) {
        err_wrap(
            &err, followed,
            "the user was renamed, but some policies still have the old name");
        reply_err(c->r, followed, &err);
        return ERR_DENIED;
    }
    return rc;
}

/* One try; as write_user. */
static int try_call(struct iam_call *c)
{
    int rc =
        read_user(c) && iam_call_authorize(c, NULL) ? run_call(c) : ERR_DENIED;

    if (rc == 0) {
        struct buf *b = sts_begin(c->r, c->action->name);
        buf_append(b, c->result.data, c->result.len);
        if (c->action->show != NULL) {
            c->action->show(c, b);
        }
        sts_end(c->r, c->action->name);
    }
    return rc;
}

void iam_post(struct request *r)
{
    struct iam_call c = {.r = r};
    struct err err = {{0}};
    int rc = ERR_PRECONDITION;
    enum s3_error e;

    if (!s3_authenticate_sts(r, "iam")) {
        return;
    }
    e = query_form_read(r->document.data, r->document.len, &c.form, &err);
    if (e != S3_OK) {
        reply_error(r, e, "%s", err.text);
    } else if ((c.action = find_action(&c)) != NULL && check_fields(&c) &&
               iam_call_respell(&c) && find_target(&c)) {
        for (unsigned i = 0; i < REVISION_TRIES_MAX && rc == ERR_PRECONDITION;
             i++) {
            rc = try_call(&c);
            iam_record_free(&c.record);
            meta_user_free(&c.found);
            c.record = (struct iam_record){.path = ""};
            c.found = (struct meta_user){.policy = NULL};
        }
        if (rc == ERR_PRECONDITION) {
            reply_error(r, S3_SlowDown,
                        "the user was changed concurrently; try again");
        }
    }
    buf_wipe(&c.result); /* it may hold a secret key */
    query_form_free(&c.form);
}
