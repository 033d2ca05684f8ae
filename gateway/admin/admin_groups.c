/* Groups of users below /-/: GET, POST and DELETE of /-/groups, POST and DELETE
 * of /-/groups/members. The body of the first POST is the group's policy.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/command/command_user.h"
#include "meta/read/meta_group.h"
#include "policy/iam.h"
#include "store/store.h"

static int group_json(struct request *r, const struct meta_user *group,
                      struct err *err)
{
    struct buf *b = &r->reply_body;
    struct meta_user *members = NULL;
    size_t count = 0;
    int rc =
        meta_group_members(r->store->meta, group->name, &members, &count, err);

    buf_char(b, '{');
    put_json_member(b, "name", group->name, false);
    put_json_u64(b, "created_ms", group->created_ms, false);
    put_json_member(b, "policy", group->policy != NULL ? group->policy : "",
                    false);
    buf_str(b, "\"members\":[");
    for (size_t i = 0; i < count; i++) {
        buf_str(b, i > 0 ? "," : "");
        put_json_text(b, members[i].name);
        meta_user_free(&members[i]);
    }
    buf_str(b, "]}");
    free(members);
    return rc;
}

void admin_groups(struct request *r)
{
    struct meta_user *groups = NULL;
    struct err err = {{0}};
    size_t count = 0;
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    rc = meta_groups(r->store->meta, &groups, &count, &err);
    buf_str(&r->reply_body, "{\"groups\":[");
    for (size_t i = 0; i < count; i++) {
        if (rc == 0) {
            buf_str(&r->reply_body, i > 0 ? "," : "");
            rc = group_json(r, &groups[i], &err);
        }
        meta_user_free(&groups[i]);
    }
    free(groups);
    if (rc != 0) {
        buf_clear(&r->reply_body);
        reply_err(r, rc, &err);
        return;
    }
    buf_str(&r->reply_body, "]}\n");
    reply_json(r);
}

/* Propose r->command, which is about @what. */
static void change(struct request *r, const char *what)
{
    if (admin_propose(r, what)) {
        reply_json(r);
        buf_str(&r->reply_body, "{}\n");
    }
}

/* ?name; false: a reply was made. */
static bool named(struct request *r, const char **name)
{
    *name = request_param(r, "name");
    if (!admin_is_ready(r)) {
        return false;
    }
    if (*name == NULL || !admin_is_user_name(*name)) {
        reply_error(
            r, S3_InvalidArgument,
            "name: a group's name must have 1 to 64 letters, digits and any of "
            "+=,.@_-$");
        return false;
    }
    return true;
}

/* A new group; or, with ?update, another policy. */
void admin_group_put(struct request *r)
{
    const struct buf *policy = &r->document;
    bool create = request_param(r, "update") == NULL;
    struct iam_policy *read = NULL;
    struct err err = {{0}};
    const char *name;

    if (!named(r, &name)) {
        return;
    }
    if (policy->len > META_USER_POLICY_MAX) {
        reply_error(r, S3_MalformedPolicy, "policy: over %d bytes",
                    META_USER_POLICY_MAX);
        return;
    }
    if (policy->len > 0 && iam_read(IAM_IDENTITY, NULL, policy->data,
                                    policy->len, &read, &err) != 0) {
        reply_error(r, S3_MalformedPolicy, "policy: %s", err.text);
        return;
    }
    iam_free(read);
    COMMAND(&r->command, GROUP_PUT, .name = bytes_of(name),
            .mode = command_put_mode(create), .policy = bytes_of_buf(policy),
            .time_ms = r->time_ms);
    change(r, name);
}

/* Also of a group of an account (iam_record.h): ACCOUNT/NAME. */
void admin_group_remove(struct request *r)
{
    const char *name = request_param(r, "name");

    if (name == NULL || name[0] == '\0' || strlen(name) > META_USER_MAX) {
        reply_error(r, S3_InvalidArgument,
                    "name: the group's name is missing or too long");
        return;
    }
    COMMAND(&r->command, GROUP_REMOVE, .name = bytes_of(name));
    change(r, name);
}

/* ?name and ?user. */
static void set_member(struct request *r, bool in)
{
    const char *user = request_param(r, "user"), *name;

    if (!named(r, &name)) {
        return;
    }
    if (user != NULL && strchr(user, '/') != NULL) {
        reply_error(r, S3_InvalidArgument,
                    "user: these groups hold only accounts; add a user within "
                    "an account to a group of the IAM API (AddUserToGroup), or "
                    "run godwit user policy NAME --attach");
        return;
    }
    if (user == NULL || !admin_is_user_name(user)) {
        reply_error(
            r, S3_InvalidArgument,
            "user: a user's name must have 1 to 64 letters, digits and any of "
            "+=,.@_-$");
        return;
    }
    COMMAND(&r->command, GROUP_MEMBER, .group = bytes_of(name),
            .user = bytes_of(user), .in = in);
    change(r, in ? "the group or the user" : "the group member");
}

void admin_group_join(struct request *r)
{
    set_member(r, true);
}

void admin_group_leave(struct request *r)
{
    set_member(r, false);
}
