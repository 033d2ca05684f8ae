/* move_policies.h: the named policies of MinIO's export. An import creates them
 * here, and compares them with the rights of users and groups that it has not
 * made.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_MOVE_POLICIES_H
#define GODWIT_CLI_MOVE_POLICIES_H

#include <stdbool.h>

struct buf;
struct err;
struct json_node;
struct move_users_options;
struct s3_client;

/* Imports the @policies of the MinIO @source into the store @to, and returns
 * false if that does not match afterwards. No imported user depends on them, so
 * one that cannot be translated gets only a warning. */
bool move_policies_import(const struct move_users_options *o,
                          const char *source, const struct json_node *policies,
                          struct s3_client *to);

/* Adds to @set (policy/narrow.h) what each policy in the comma-separated list
 * @names allows if mc creates it here. Pure. */
void move_policies_add(const struct json_node *policies, const char *names,
                       struct buf *set);

enum move_rights { MOVE_RIGHTS_SAME, MOVE_RIGHTS_FEWER, MOVE_RIGHTS_MORE };

/* Compares the policies that a user or group has @here with those in MinIO, and
 * appends one difference to @words. What cannot be shown to be within MinIO's
 * rights counts as more. Pure. */
enum move_rights move_policies_compare(const struct buf *here,
                                       const struct buf *minio, bool of_user,
                                       struct buf *words);

/* Returns ERR_EXISTS if the @rights of a user, group or policy that was made
 * here exceed those in @minio, unless @o allows that. It warns of the other
 * differences. */
[[nodiscard]] int move_policies_validate(const struct move_users_options *o,
                                         const char *kind, const char *name,
                                         const char *rights,
                                         const struct buf *minio,
                                         struct err *err);

#endif
