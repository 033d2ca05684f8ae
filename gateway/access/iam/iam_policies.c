/* Actions of the IAM API on the policies of a user, role or group. */
#include <string.h>

#include "base/err.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/policy_door.h"
#include "gateway/http/request.h"
#include "policy/iam_check.h"
#include "store/documents/s3_xml.h"

bool iam_check_document(struct iam_call *c, const char *text)
{
    struct err err = {{0}};

    return (iam_check(IAM_IDENTITY, text, strlen(text), &err) == 0 &&
            policy_door_validate_text(c->r, text, &err) == 0) ||
           iam_call_refuse(c, S3_MalformedPolicyDocument, "%s", err.text);
}

/* Returns the name of the inline policy that the request means. An exact match
 * wins over one that differs in case. */
static const char *policy_name(const struct iam_call *c)
{
    const struct iam_list *l = &c->record.policies;
    const char *name = iam_call_arg(c, "PolicyName");

    for (size_t i = 0; i < l->count; i++) {
        if (text_ieq(l->entries[i].name, name)) {
            return iam_list_find(l, name) != NULL ? name : l->entries[i].name;
        }
    }
    return name;
}

bool iam_put_policy(struct iam_call *c)
{
    const char *name = policy_name(c);
    const char *text = iam_call_arg(c, "PolicyDocument");

    if (!iam_call_is_name(name, IAM_POLICY_NAME_MAX)) {
        return iam_call_refuse_value(
            c, "policyName",
            "Member must be 1 to 128 letters, digits and any "
            "of _+=,.@-");
    }
    return iam_check_document(c, text) &&
           (iam_list_put(&c->record.policies, name, text) ||
            reply_refuse(c->r, S3_LimitExceeded,
                         "%s can have at most %d inline policies", c->name,
                         IAM_LIST_MAX));
}

/* False: a reply was made. */
bool iam_find_policy(struct iam_call *c)
{
    const char *name = policy_name(c);

    if (iam_list_find(&c->record.policies, name) == NULL) {
        return reply_refuse(c->r, S3_NoSuchEntity,
                            "The %s policy with name %s cannot be found.",
                            c->kind->type, name);
    }
    return true;
}

bool iam_delete_policy(struct iam_call *c)
{
    return iam_find_policy(c) &&
           iam_list_remove(&c->record.policies, policy_name(c));
}

void iam_show_policy(struct iam_call *c, struct buf *b)
{
    const char *name = policy_name(c);

    xml_text(b, c->kind->name_field, c->name);
    xml_text(b, "PolicyName", name);
    iam_call_show_document(b, "PolicyDocument",
                           iam_list_find(&c->record.policies, name));
}

void iam_show_policies(struct iam_call *c, struct buf *b)
{
    const struct iam_list *l = &c->record.policies;

    xml_open(b, "PolicyNames");
    for (size_t i = 0; i < l->count; i++) {
        if (iam_call_is_on_page(&c->page, l->entries[i].name)) {
            xml_text(b, "member", l->entries[i].name);
        }
    }
    xml_close(b, "PolicyNames");
    iam_call_end_page(&c->page, b);
}

bool iam_attach_policy(struct iam_call *c)
{
    const char *arn = iam_call_arg(c, "PolicyArn");

    return iam_is_policy(c, arn) &&
           (iam_list_put(&c->record.attached, arn, "") ||
            reply_refuse(c->r, S3_LimitExceeded,
                         "%s can have at most %d attached policies", c->name,
                         IAM_LIST_MAX));
}

bool iam_detach_policy(struct iam_call *c)
{
    return iam_list_remove(&c->record.attached, iam_call_arg(c, "PolicyArn")) ||
           iam_call_refuse(c, S3_NoSuchEntity, "Policy %s was not found.",
                           iam_call_arg(c, "PolicyArn"));
}

/* Returns true if the path in @arn, without the name, begins with @prefix. */
static bool has_path(const char *arn, const char *prefix)
{
    const char *path = arn + strcspn(arn, "/");

    return text_starts(path, prefix) &&
           strlen(prefix) <= (size_t)(name_last(path) - path);
}

void iam_show_attached(struct iam_call *c, struct buf *b)
{
    const struct iam_list *l = &c->record.attached;

    xml_open(b, "AttachedPolicies");
    for (size_t i = 0; i < l->count; i++) {
        if (!has_path(l->entries[i].name, iam_call_arg(c, "PathPrefix")) ||
            !iam_call_is_on_page(&c->page, l->entries[i].name)) {
            continue;
        }
        xml_open(b, "member");
        xml_text(b, "PolicyName", strrchr(l->entries[i].name, '/') + 1);
        xml_text(b, "PolicyArn", l->entries[i].name);
        xml_close(b, "member");
    }
    xml_close(b, "AttachedPolicies");
    iam_call_end_page(&c->page, b);
}
