/* iam_statement.h: finds the statements in the JSON of an access policy.
 *
 * This is for code that describes, compares or edits a policy as it is written.
 * It validates nothing, and takes NULL for a missing document. Only iam.h
 * decides requests. MinIO's documents, whose names may have any case, are read
 * by store/identity/minio_policy.h.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_IAM_STATEMENT_H
#define GODWIT_POLICY_IAM_STATEMENT_H

#include <stdbool.h>

#include "base/json/json_tree.h"

/* Returns the statements of @policy, or NULL. They are an array or one object,
 * so walk them with json_tree_first and json_tree_next. */
const struct json_node *iam_statement_list(const struct json_node *policy);

/* Declares @item and walks it over the statements of @policy. */
#define IAM_EACH_STATEMENT(item, policy)                                   \
    for (const struct json_node *item##_list = iam_statement_list(policy), \
                                *item = json_tree_first(item##_list);      \
         item != NULL; item = json_tree_next(item##_list, item))

bool iam_statement_denies(const struct json_node *statement);
/* Returns true if the Principal of @statement includes everyone. */
bool iam_statement_names_everyone(const struct json_node *statement);

#endif
