/* Actions of the IAM API on users, roles and groups. */
#include <stdio.h>
#include <string.h>

#include "base/decimal.h"
#include "base/err.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/policy_door.h"
#include "gateway/access/users/account_life.h"
#include "gateway/access/users/identities.h"
#include "gateway/access/users/user_keys.h"
#include "gateway/http/request.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/meta_group.h"
#include "policy/iam_check.h"
#include "store/documents/s3_xml.h"
#include "store/identity/user_names.h"
#include "store/store.h"

/* Rows read beyond a page: to see that more follow, and to pass those of other
 * kinds in few queries. */
#define PAGE_SPARE 16

static bool is_path(const char *s)
{
    size_t len = strlen(s);

    for (const char *p = s; *p != '\0'; p++) {
        if (*p <= ' ' || *p > '~') {
            return false;
        }
    }
    return len > 0 && len <= IAM_PATH_MAX && s[0] == '/' && s[len - 1] == '/';
}

/* ---- users, roles and groups ---- */

/* Who may be the role. False: a reply was made. */
static bool take_trust(struct iam_call *c, const char *trust)
{
    struct err err = {{0}};

    if (iam_check(IAM_TRUST, trust, strlen(trust), &err) != 0 ||
        policy_door_validate_text(c->r, trust, &err) != 0) {
        return iam_call_refuse(c, S3_MalformedPolicyDocument, "%s", err.text);
    }
    return iam_call_put_about(c, TRUST, IAM_TRUST_POLICY, trust);
}

bool iam_update_trust(struct iam_call *c)
{
    return take_trust(c, iam_call_arg(c, "PolicyDocument"));
}

bool iam_take_about(struct iam_call *c)
{
    const char *description = query_form_value(&c->form, DESCRIPTION);
    const char *seconds = iam_call_arg(c, SECONDS);
    uint64_t v;

    if (seconds[0] != '\0' &&
        (!text_u64(seconds, &v) || v < 3600 || v > 43200)) {
        return iam_call_refuse_value(c, SECONDS,
                                     "Member must be from 3600 to 43200");
    }
    if (seconds[0] != '\0' &&
        !iam_call_put_about(c, SECONDS, SECONDS, seconds)) {
        return false;
    }
    return description == NULL ||
           iam_call_put_about(c, DESCRIPTION, DESCRIPTION, description);
}

/* Takes the outcome of giving @name to a row. Returns false if an error reply
 * was sent. */
static bool is_named(struct iam_call *c, const char *name, int rc,
                     const struct err *err)
{
    if (rc == ERR_EXISTS) {
        reply_error(c->r, S3_EntityAlreadyExists,
                    "%s with name %s already exists.", c->kind->name, name);
    } else if (rc == ERR_LIMIT) {
        reply_error(c->r, S3_LimitExceeded, "%s: %s", name, err->text);
    } else if (rc != 0) {
        reply_err(c->r, rc, err);
    }
    return rc == 0;
}

static void warn_of_namesake(const struct iam_call *c, const char *row)
{
    if (c->kind == &iam_users) {
        identities_warn_of_namesake(c->r, row);
    } else if (c->kind == &iam_groups) {
        identities_warn_of_group(c->r, row);
    }
}

bool iam_create(struct iam_call *c)
{
    const char *path =
        iam_call_arg(c, "Path")[0] != '\0' ? iam_call_arg(c, "Path") : "/";
    struct err err = {{0}};
    int rc;

    if (!is_path(path)) {
        return iam_call_refuse_value(
            c, "path",
            "Member must begin and end with / and have at "
            "most 512 characters");
    }
    if ((c->kind == &iam_roles &&
         (!take_trust(c, iam_call_arg(c, TRUST)) || !iam_take_about(c))) ||
        (c->kind == &iam_policies && !iam_first_version(c)) ||
        (c->kind == &iam_providers && !iam_take_clients(c)) ||
        !iam_take_tags(c)) {
        return false;
    }
    strcpy(c->record.path, path);
    c->found.created_ms = c->r->time_ms;
    rc = identities_create(c->r, c->kind, c->row, &c->record, &err);
    if (rc == 0) {
        warn_of_namesake(c, c->row);
    }
    return is_named(c, c->name, rc, &err);
}

/* In MinIO's API, the key that is named after its user is the password. The
 * record must remember that key before the name stops telling. Returns false if
 * an error reply was sent. */
static bool remember_password(struct iam_call *c)
{
    struct meta_key key = {.terms = NULL};
    char entry[sizeof USER_KEYS_FORMER + META_ACCESS_KEY_MAX];
    struct err err = {{0}};
    int rc = meta_key_get(c->r->store->meta, name_last(c->row), &key, &err);
    bool is_password = rc == 0 && strcmp(key.user, c->row) == 0;

    snprintf(entry, sizeof entry, USER_KEYS_FORMER "%s", key.access_key);
    meta_key_free(&key);
    if (is_password && !iam_list_put(&c->record.about, entry, "")) {
        return reply_refuse(
            c->r, S3_LimitExceeded,
            "the user has too many tags and former names: the limit is %d",
            IAM_LIST_MAX);
    }
    return rc == ERR_NOT_FOUND || request_ok(c->r, rc, &err);
}

static bool rename_to(struct iam_call *c, const char *name)
{
    char row[META_USER_MAX + 1];
    struct err err = {{0}};

    if (!iam_call_row(c, c->kind, c->kind->new_name_field, name, row)) {
        return false;
    }
    if (c->kind == &iam_users && !remember_password(c)) {
        return false;
    }
    if (c->kind == &iam_users &&
        !iam_list_put(&c->record.about, USER_NAMES_RENAMED,
                      DECIMAL(c->r->time_ms))) {
        return reply_refuse(c->r, S3_LimitExceeded,
                            "the user has too many tags: the limit is %d",
                            IAM_LIST_MAX);
    }
    command_encode(
        &c->r->command, c->kind->rename,
        &(struct command_user_rename){bytes_of(c->row), bytes_of(row)});
    if (!is_named(c, name, identities_propose_name(c->r, &err), &err)) {
        return false;
    }
    warn_of_namesake(c, row);
    strcpy(c->row, row); /* its path is written there */
    c->name = name;
    return true;
}

bool iam_update(struct iam_call *c)
{
    const char *path = iam_call_arg(c, "NewPath");
    const char *name = iam_call_arg(c, c->kind->new_name_field);

    if (path[0] != '\0' && !is_path(path)) {
        return iam_call_refuse_value(c, "NewPath",
                                     "Member must begin and end with /");
    }
    if (path[0] != '\0') {
        strcpy(c->record.path, path);
    }
    return name[0] == '\0' || strcmp(name, c->name) == 0 || rename_to(c, name);
}

/* Who is in the group, or in which the user is. */
static int read_members(struct iam_call *c, struct meta_user **rows,
                        size_t *count, struct err *err)
{
    struct meta *m = c->r->store->meta;

    return c->kind == &iam_groups
               ? meta_group_members(m, c->row, rows, count, err)
               : meta_groups_of(m, c->row, false, rows, count, err);
}

bool iam_delete(struct iam_call *c)
{
    struct meta_user *rows = NULL;
    struct err err = {{0}};
    size_t keys = 0, members = 0;
    int rc = c->kind == &iam_users ? iam_count_keys(c, &keys, &err) : 0;

    if (rc == 0) {
        rc = read_members(c, &rows, &members, &err);
        iam_call_free_rows(rows, members);
    }
    if (rc == 0 &&
        keys + members + c->record.policies.count + c->record.attached.count >
            0) {
        return iam_call_refuse(
            c, S3_DeleteConflict, "Cannot delete entity, must %s first.",
            keys > 0                       ? "delete access keys"
            : members > 0                  ? "remove users from group"
            : c->record.policies.count > 0 ? "delete policies"
                                           : "detach all policies");
    }
    if (rc == 0 && c->kind != &iam_groups) {
        rc = account_life_remove(c->r, c->row, &err);
    } else if (rc == 0) {
        command_encode(&c->r->command, c->kind->remove,
                       &(struct command_user_remove){bytes_of(c->row)});
        rc = request_propose_wait(c->r, NULL, &err);
    }
    return request_ok(c->r, rc, &err);
}

/* ---- pages ---- */

/* Shows those of the @rows that belong on the page. */
static void show_rows(struct iam_call *c, const struct iam_sort *kind,
                      const struct meta_user *rows, size_t count)
{
    struct buf *b = &c->result;
    char prefix[META_USER_MAX + 2];

    iam_call_prefix(c->r, prefix);
    for (size_t i = 0; i < count && !c->page.more; i++) {
        const char *name = iam_call_name_of(kind, prefix, &rows[i]);
        struct iam_record record = {.path = ""};
        if (name != NULL &&
            iam_record_read(rows[i].policy, rows[i].policy_len, &record,
                            NULL) == 0 &&
            text_starts(record.path, iam_call_arg(c, "PathPrefix")) &&
            iam_call_is_on_page(&c->page, name)) {
            xml_open(b, "member");
            iam_call_show_one(c, b, kind, name, &record, rows[i].created_ms);
            xml_close(b, "member");
        }
        iam_record_free(&record);
    }
}

/* Reads on from the marker only until the page is full. With a @group, the
 * page is of its members. */
static int show_page(struct iam_call *c, const struct iam_sort *kind,
                     const char *group, struct err *err)
{
    char prefix[META_USER_MAX + 2], first[2 * META_USER_MAX],
        after[4 * META_USER_MAX];
    const struct meta_span span = {first, after, c->page.max + PAGE_SPARE};
    struct meta *m = c->r->store->meta;
    size_t count;
    int rc;

    iam_call_prefix(c->r, prefix);
    snprintf(first, sizeof first, "%s%s", prefix, kind->row);
    snprintf(after, sizeof after, "%s%.*s", first, META_USER_MAX,
             c->page.marker);
    do {
        struct meta_user *rows = NULL;
        count = 0;
        rc = group != NULL
                 ? meta_group_members_in(m, group, span, &rows, &count, err)
                 : kind->list(m, span, &rows, &count, err);
        show_rows(c, kind, rows, count);
        if (count > 0) {
            strcpy(after, rows[count - 1].name);
        }
        iam_call_free_rows(rows, count);
    } while (count == span.limit && !c->page.more);
    return rc;
}

static bool end_page(struct iam_call *c, const struct iam_sort *kind, int rc,
                     const struct err *err)
{
    xml_close(&c->result, kind->plural);
    iam_call_end_page(&c->page, &c->result);
    return request_ok(c->r, rc, err);
}

bool iam_list_all(struct iam_call *c)
{
    struct err err = {{0}};

    xml_open(&c->result, c->kind->plural);
    return end_page(c, c->kind, show_page(c, c->kind, NULL, &err), &err);
}

/* ---- members of groups ---- */

/* A group with its users, or the groups of a user. */
bool iam_list_members(struct iam_call *c)
{
    struct meta_user *rows = NULL;
    size_t count = 0;
    struct err err = {{0}};
    int rc;

    if (c->kind == &iam_groups) {
        iam_show_found(c, &c->result);
        xml_open(&c->result, iam_users.plural);
        return end_page(c, &iam_users, show_page(c, &iam_users, c->row, &err),
                        &err);
    }
    rc = read_members(c, &rows, &count, &err);
    xml_open(&c->result, iam_groups.plural);
    show_rows(c, &iam_groups, rows, count);
    iam_call_free_rows(rows, count);
    return end_page(c, &iam_groups, rc, &err);
}

static bool set_member(struct iam_call *c, bool in)
{
    const char *name = iam_call_arg(c, "UserName");
    char row[META_USER_MAX + 1];
    struct err err = {{0}};
    int rc;

    if (!iam_call_row(c, &iam_users, "UserName", name, row)) {
        return false;
    }
    COMMAND(&c->r->command, GROUP_MEMBER, .group = bytes_of(c->row),
            .user = bytes_of(row), .in = in);
    rc = request_propose_wait(c->r, NULL, &err);
    if (rc == ERR_NOT_FOUND) {
        return iam_call_refuse(
            c, S3_NoSuchEntity,
            in ? "The user with name %s cannot be found."
               : "The user with name %s is not in the group.",
            name);
    }
    if (rc == ERR_LIMIT) {
        return reply_refuse(c->r, S3_LimitExceeded,
                            "Cannot exceed quota for GroupsPerUser: %d",
                            META_GROUPS_OF_USER_MAX);
    }
    return request_ok(c->r, rc, &err);
}

bool iam_add_member(struct iam_call *c)
{
    return set_member(c, true);
}

bool iam_remove_member(struct iam_call *c)
{
    return set_member(c, false);
}
