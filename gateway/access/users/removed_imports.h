/* removed_imports.h: remembers which imported users, policies and keys were
 * removed here, so that a later import (gateway/import/import.h) does not bring
 * them back.
 *
 * The ledger of revocations (meta/tables/users/revocation.h) has the removal of
 * a key. But an import removes keys too, and the fact about a user cannot be
 * found without the user's id. So two more facts are kept there, which revoke
 * nothing: that an import has removed a key, and the hash of the name of a
 * removed user that an import had created.
 *
 * Threads: as request.h; on a worker.
 */
#ifndef GODWIT_GATEWAY_REMOVED_IMPORTS_H
#define GODWIT_GATEWAY_REMOVED_IMPORTS_H

#include <stdbool.h>

struct err;
struct request;

/* A named policy that an import owns has this setting, with the source and the
 * digest. IAM_IMPORTED would make it look like an imported user. */
#define IMPORTED_POLICY "imported-policy"

/* Call it before the imported user or policy @row is removed. */
int removed_imports_note_user(struct request *r, const char *row,
                              struct err *err);
/* Call it after an import has removed the key @key of the user @row. */
int removed_imports_excuse_key(struct request *r, const char *row,
                               const char *key, struct err *err);
/* These two set *@was if the user or key, which does not exist, was removed by
 * somebody other than an import. */
int removed_imports_has_user(struct request *r, const char *row, bool *was,
                             struct err *err);
int removed_imports_has_key(struct request *r, const char *row, const char *key,
                            bool *was, struct err *err);

#endif
