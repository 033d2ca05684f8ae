#include "policy/iam_scope.h"

#include <string.h>

#include "base/json/json_tree.h"
#include "base/text.h"
#include "policy/device_actions.h"
#include "policy/pattern.h"
#include "policy/s3_actions.h"

#define S3_ARN "arn:aws:s3:::"

bool iam_scope_can_name(const char *resource, const char *action)
{
    const char *arn = text_starts(action, "s3:")    ? S3_ARN
                      : text_starts(action, "iam:") ? "arn:aws:iam::"
                      : text_starts(action, "sts:") ? "arn:aws:"
                                                    : "*";
    size_t head = strcspn(resource, "*?$"), len = strlen(arn);
    bool slash = resource[strcspn(resource, "/$")] == '/';

    if (head > 0 && device_action_is_of_groups(action)) {
        arn = DEVICE_GROUP_ARN;
        len = strlen(arn);
    }
    if (strncmp(resource, arn, head < len ? head : len) != 0) {
        return false;
    }
    return !text_starts(action, "s3:") ||
           (slash ? !s3_action_is_of_buckets(action + 3)
                  : resource[head] != '\0' ||
                        !s3_action_is_of_objects(action + 3));
}

bool iam_scope_has_action(const struct json_node *n, const char *action)
{
    const struct json_node *listed = json_tree_member(n, "Action");
    const struct json_node *list =
        listed != NULL ? listed : json_tree_member(n, "NotAction");
    bool hit = false;

    for (n = json_tree_first(list); n != NULL && !hit;
         n = json_tree_next(list, n)) {
        struct pattern p = {.literal = NULL};
        hit =
            pattern_make(&p, n->text, PATTERN_WILD | PATTERN_FOLD, NULL) == 0 &&
            pattern_match(&p, action, strlen(action), NULL, NULL, NULL);
        pattern_free(&p);
    }
    return hit == (listed != NULL);
}
