/* minio_policy.h: translates MinIO's policies, so that they have the same
 * meaning in Godwit.
 *
 * MinIO uses the policy language of AWS IAM, but checks other actions
 * (minio_actions.h) on other resources, and with other condition keys
 * (minio_conditions.h). A translation is an ordinary policy. Where it cannot be
 * exact, it allows less. docs/reference/MINIO.md states the rules.
 *
 * The result does not depend on the order of statements or of lists. Each
 * function appends it to @out, or returns ERR_BAD_INPUT with the reason why the
 * policy cannot be translated.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MINIO_POLICY_H
#define GODWIT_STORE_MINIO_POLICY_H

#include <stdbool.h>

struct buf;
struct err;
struct json_node;

/* The statement of a translation that allows nothing. A policy needs one, and a
 * user without a policy may create buckets. No bucket can have this name. */
#define MINIO_POLICY_NOTHING                                              \
    "{\"Sid\":\"AllowsNothing\",\"Effect\":\"Deny\",\"Action\":\"s3:*\"," \
    "\"Resource\":\"arn:aws:s3:::-\"}"

/* Translates the policies named in the comma-separated list @names into one
 * document. @policies maps names to policies. An empty list gives a document
 * that allows nothing. Actions of administration are only denied; if an allowed
 * one is left out, *@dropped is set. */
int minio_policy_join(const struct json_node *policies, const char *names,
                      struct buf *out, bool *dropped, struct err *err);
/* Translates one @policy by the rules of minio_policy_join. */
int minio_policy_as_imported(const struct json_node *policy, struct buf *out,
                             struct err *err);
/* Translates the @policy of a user, group or key. It keeps "admin:" actions,
 * which control access to Godwit's implementation of MinIO's admin API. */
int minio_policy_rewrite(const struct json_node *policy, struct buf *out,
                         struct err *err);
/* That translation ignores a Principal, as MinIO does. This returns
 * ERR_BAD_INPUT if @policy has one, since its author may take it for a
 * restriction. */
int minio_policy_refuse_principal(const struct json_node *policy,
                                  struct err *err);
/* A translation ignores an action or condition key that does not exist, and
 * MinIO refuses it. This returns ERR_BAD_INPUT with the first one. */
int minio_policy_refuse_misspelt(const struct json_node *policy,
                                 struct err *err);
/* Translates the @policy of @bucket, which MinIO applies only to anonymous
 * requests. Appends nothing if it has no effect on these. */
int minio_policy_of_bucket(const struct json_node *policy, const char *bucket,
                           struct buf *out, struct err *err);

#endif
