#include "policy/iam_statement.h"

#include <stddef.h>

const struct json_node *iam_statement_list(const struct json_node *policy)
{
    return json_tree_member(policy, "Statement");
}

bool iam_statement_denies(const struct json_node *statement)
{
    return json_is_text(statement, "Effect", "Deny");
}

bool iam_statement_names_everyone(const struct json_node *statement)
{
    const struct json_node *list = json_at(statement, "Principal.AWS");

    for (const struct json_node *n = json_tree_first(list); n != NULL;
         n = json_tree_next(list, n)) {
        if (json_is_text(n, "", "*")) {
            return true;
        }
    }
    return json_is_text(statement, "Principal", "*");
}
