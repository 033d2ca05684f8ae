/* import.h: brings one policy, group, user or access key from MinIO's export
 * into root's account, for POST /-/users?import (docs/openapi.yaml).
 *
 * An import owns what it has made, and marks that with a digest of the rights
 * that it gave. A later import replaces those rights whole, or the secret, only
 * if MinIO has changed them. It enables only what an import has disabled, and
 * creates no user, key or policy that was removed here. So a repeated import
 * undoes no restriction.
 *
 * Only root imports the service accounts of MinIO's root, as keys of its own.
 *
 * What has no mark keeps its rights, and is only compared. Another secret is an
 * error, and so is any difference in a key, and an account of a user's name.
 * For a user, group or policy, the caller gets the
 * documents and compares them, because only it knows all that MinIO allows.
 *
 * Threads: as request.h; on a worker.
 */
#ifndef GODWIT_GATEWAY_IMPORT_H
#define GODWIT_GATEWAY_IMPORT_H

#include <stdbool.h>

struct err;
struct request;
struct user_key;

/* Imports the item in r->body, and writes the member "change" to r->json. It
 * returns the errors of identities.h. */
int import_request(struct request *r, struct err *err);
/* Returns true if an import has created the user @name of root's account. */
bool import_owns_user(struct request *r, const char *name);
/* Returns true if @key is a service account that an import has created. */
bool import_owns_key(const struct user_key *key);

#endif
