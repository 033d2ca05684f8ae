/* identities.h: reads and changes users, groups and managed policies.
 *
 * The IAM API, the admin API and MinIO's admin API share these functions. They
 * send no reply, and the caller must have authorized the request. A "row" is a
 * name in the catalogue (policy/iam_record.h).
 *
 * Threads: as request.h; on a worker.
 */
#ifndef GODWIT_GATEWAY_IDENTITIES_H
#define GODWIT_GATEWAY_IDENTITIES_H

#include "gateway/access/iam_call.h"
#include "store/identity/access.h"

/* Proposes r->command and clears it. */
int identities_propose(struct request *r, struct err *err);
/* The same for a command that gives a name to a user or group. Returns
 * ERR_EXISTS if the name is taken, even in another case. */
int identities_propose_name(struct request *r, struct err *err);

/* Creates @row with @record, which is given an id, and the path "/" if it has
 * none. Can return ERR_EXISTS and ERR_LIMIT. */
int identities_create(struct request *r, const struct iam_sort *kind,
                      const char *row, struct iam_record *record,
                      struct err *err);
/* Reads the record of @row, or returns ERR_NOT_FOUND. Free both outputs even
 * after a failure. */
int identities_read(struct request *r, const struct iam_sort *kind,
                    const char *row, struct meta_user *found,
                    struct iam_record *record, struct err *err);
/* Reads the record of @row, lets @change edit it, and writes it back unless
 * that fails. It starts again if somebody else changed the record meanwhile. */
int identities_change(struct request *r, const struct iam_sort *kind,
                      const char *row,
                      int (*change)(struct iam_record *record, void *arg,
                                    struct err *err),
                      void *arg, struct err *err);

/* Formats the row of the @kind called @name in @account, which is "" for
 * root's. Returns ERR_BAD_INPUT if the name is not valid. */
int identities_row(const struct iam_sort *kind, const char *account,
                   const char *name, char row[META_USER_MAX + 1],
                   struct err *err);
#define IDENTITIES_NAME_WARNING "name_warning"
/* Resolves a @name in a request of the admin API (user_names.h). If it is
 * ambiguous, r->json gets the member "name_warning". Can return ERR_NOT_FOUND.
 */
int identities_find_user(struct request *r, const char *name,
                         char row[META_USER_MAX + 1], struct err *err);
/* If the user or account that has just got the name @row has a namesake, says
 * so in the log, and in "name_warning" or else in x-godwit-warning. */
void identities_warn_of_namesake(struct request *r, const char *row);
/* The same for a group. */
void identities_warn_of_group(struct request *r, const char *row);
/* Finds the ARN of the managed policy @name of @account. A ready-made policy is
 * created in the account when it is first needed. Can return ERR_NOT_FOUND. */
int identities_policy_arn(struct request *r, const char *account,
                          const char *name, char arn[ACCESS_ARN_MAX],
                          struct err *err);
/* Call it before @row is removed. Returns ERR_PRECONDITION for a managed policy
 * that a provider's rule grants, if a different built-in policy would take its
 * place there. */
int identities_check_policy_removal(struct request *r, const char *row,
                                    struct err *err);
/* Adds @document to the record of a managed policy as its next version. Returns
 * the version's name, which belongs to @record. */
const char *identities_add_version(struct iam_record *record,
                                   const char *document, bool is_default,
                                   uint64_t time_ms);
#define IDENTITIES_ORIGINAL_SIZE 48 /* IAM_ORIGINAL and a version's name */
/* MinIO knows no versions, so this makes its policy @text, with the
 * @translation, the only one in @record. Can return ERR_LIMIT. */
int identities_set_only_version(struct iam_record *record, const char *text,
                                const char *translation, uint64_t time_ms,
                                struct err *err);

/* Sends the error reply for a failure of these functions or of user_keys.h. */
void identities_reply_err(struct request *r, int rc, const struct err *err);

#endif
