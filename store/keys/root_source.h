/* root_source.h: where a server has its root keys from (crypto/root_key.h).
 *
 *     nothing said              DATA/master.key, which the store makes
 *     --master-key FILE         lines of hex digits
 *     --master-key-passphrase FILE   lines of passphrases
 *     --master-key-command CMD  what it prints: lines of hex digits
 *     --master-key none         there are none; all that is encrypted is shut
 *
 * Threads: any; the command is waited for.
 */
#ifndef GODWIT_STORE_ROOT_SOURCE_H
#define GODWIT_STORE_ROOT_SOURCE_H

#include <stdbool.h>

struct err;
struct store;
struct root_keys;
struct server_options;

/* Returns ERR_BAD_INPUT if more than one source is configured. */
int root_source_check(const struct server_options *o, struct err *err);

/* Returns the path of DATA/master.key if that is the source, and NULL
 * otherwise. The caller frees it. */
char *root_source_own(const struct store *store);
bool root_source_is_none(const struct store *store);
/* Describes the source for error messages. The caller frees the text. */
char *root_source_text(const struct store *store);

/* Reads the root keys. Returns ERR_NOT_FOUND for a missing file, or an error of
 * root_keys_load. */
int root_source_read(const struct store *store, struct root_keys *out,
                     struct err *err);

#endif
