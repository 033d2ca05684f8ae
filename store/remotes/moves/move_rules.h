/* move_rules.h: the rules that a move has copied from an old Godwit.
 *
 * The command line copies them (cli/remotes/move_godwit.h). The state of the
 * move has the digest of the last rules that both stores had, so they can be
 * told from an operator's own, and from later ones of the old store.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_MOVE_RULES_H
#define GODWIT_STORE_MOVE_RULES_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct json_node;
struct meta_bucket;
struct move_facts;
struct move_source;
struct move_state;
struct s3_client;
struct s3_version;
struct store_policy;

/* Returns the digest of the rules of @bucket, or MOVE_SETTING_ABSENT. */
uint64_t move_rules_digest(const struct meta_bucket *bucket);
/* Returns the rules in an @answer to GET /-/policy, or NULL if it has none. */
const struct json_node *move_rules_in(const struct json_node *answer);
/* Returns the digest of those rules, or MOVE_SETTING_ABSENT. */
uint64_t move_rules_digest_in(const struct json_node *answer);
/* Returns true if the rules of @bucket have come from the old store. */
bool move_rules_are_copied(const struct move_state *s,
                           const struct meta_bucket *bucket);

/* Reads the present rules of @bucket in the old store. Unless @policy is NULL,
 * it gives them too, or NULL if there are none that this release can read. */
int move_rules_ask(struct s3_client *client, const char *bucket,
                   uint64_t *digest, struct store_policy **policy,
                   struct err *err);

/* S3 shows a rule's locks as the version's. This takes those of @s->rules out
 * of the @facts of @v. A lock stays if the old store cannot tell who set it. */
int move_rules_hide_locks(const struct move_source *s,
                          const struct s3_version *v, struct move_facts *facts,
                          struct err *err);

#endif
