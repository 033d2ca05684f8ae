#include "gateway/access/device_rights.h"

#include <stdio.h>

#include "base/check.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_context.h"
#include "gateway/http/request.h"
#include "policy/device_actions.h"
#include "store/identity/access_judge.h"

/* @q has the resource. */
static bool allows(struct request *r, const char *action,
                   struct access_question q)
{
    const enum audit_rule rule = r->rule;
    char own[64];

    if (action == nullptr) {
        snprintf(own, sizeof own, "godwit:%s", s3_operation(r->op)->name);
    }
    q.action.name = action != nullptr ? action : own;
    q.kind = DECISION_CLUSTER;
    const bool is_allowed = s3_judge(r, &q).allow;

    r->rule = rule;
    return is_allowed;
}

bool device_rights_admit(struct request *r, const char *action)
{
    struct access_question some = {.action = {.name = action},
                                   .kind = DECISION_CLUSTER,
                                   .arn = DEVICE_GROUP_ARN,
                                   .any_key = true};

    CHECK(action != nullptr);
    return s3_may_administer(r, action) ||
           (device_action_is_of_groups(action) && s3_judge(r, &some).allow);
}

bool device_rights_cover(struct request *r, const char *action,
                         const char *group)
{
    char arn[sizeof DEVICE_GROUP_ARN + META_DEVICE_MAX] = "*";

    if (*group != '\0' &&
        (size_t)snprintf(arn, sizeof arn, DEVICE_GROUP_ARN "%s", group) >=
            sizeof arn) {
        return false; /* no group has such a name */
    }
    return allows(r, action, (struct access_question){.arn = arn});
}

bool device_rights_cover_all(struct request *r, const char *action)
{
    return device_rights_cover(r, action, "") &&
           allows(r, action,
                  (struct access_question){.arn = DEVICE_GROUP_ARN,
                                           .all_keys = true});
}

bool device_rights_are_limited(struct request *r)
{
    return !device_rights_cover_all(r, DEVICE_RIGHT_TO_SEE) &&
           allows(r, DEVICE_RIGHT_TO_SEE,
                  (struct access_question){.arn = DEVICE_GROUP_ARN,
                                           .any_key = true});
}
