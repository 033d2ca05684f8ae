/* user_policies.h: attaches, detaches and lists a user's policies by the names
 * that the admin API uses. The names in a list are separated by commas.
 *
 * Threads: as request.h; on a worker.
 */
#ifndef GODWIT_GATEWAY_USER_POLICIES_H
#define GODWIT_GATEWAY_USER_POLICIES_H

struct buf;
struct err;
struct iam_record;
struct request;

/* The IAM API's name for the inline policy that --policy sets. */
#define USER_POLICIES_OWN "default"

/* Replaces the own policy in @record, or removes it if @text is "". It suits
 * identities_change, and can return ERR_LIMIT. */
int user_policies_set_own(struct iam_record *record, void *text,
                          struct err *err);
/* Adds managed or ready-made policies of @account to @record. Can return
 * ERR_NOT_FOUND and ERR_LIMIT. */
int user_policies_attach(struct request *r, const char *account,
                         const char *list, struct iam_record *record,
                         struct err *err);
/* Removes policies from @record, by name or ARN. Returns ERR_NOT_FOUND if one
 * is not attached, and ERR_BAD_INPUT if a name fits several. */
int user_policies_detach(const char *list, struct iam_record *record,
                         struct err *err);
/* Names in @list, for people to read, the policies that the user or account
 * @row has besides its own. */
void user_policies_put_others(struct request *r, const char *row,
                              struct buf *list);
/* The same for the group @row, which is within an account. */
void user_policies_put_others_of_group(struct request *r, const char *row,
                                       struct buf *list);

#endif
