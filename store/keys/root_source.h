/* root_source.h: reads the root keys (crypto/root_key.h) from the source that
 * the server's options name.
 *
 *   no option                     DATA/master.key, which the store creates
 *   --master-key FILE             a file with a key in hex on each line
 *   --master-key-passphrase FILE  a file with a passphrase on each line
 *   --master-key-command CMD      a command that prints keys in hex
 *   --master-key none             no keys; encrypted objects cannot be read
 *
 * Threads: any; reading blocks until the command has finished.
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
/* Returns the path of DATA/master.key, whatever the source. The caller frees
 * it. */
char *root_source_file(const struct store *store);
/* Returns true if the operator provides the keys, so they must not be stored.
 */
bool root_source_is_provided(const struct store *store);
bool root_source_is_none(const struct store *store);
/* Returns true if the source is a pipe or a terminal, which gives its content
 * only once and may block a second reader for ever. */
bool root_source_is_stream(const struct store *store);
/* Returns a description of where the root keys come from, for use in error
 * messages. The caller frees it. */
char *root_source_text(const struct store *store);

/* Reads the root keys for a start, or for work on a stopped server. A command
 * may ask a person, so it has no time limit, and runs only once: further calls
 * in this process get the same result, as they do for a pipe. Returns
 * ERR_NOT_FOUND for a missing file, or an error of root_keys_load or
 * key_command_run. */
int root_source_read(const struct store *store, struct root_keys *out,
                     struct err *err);
/* Wipes the result that root_source_read has kept. */
void root_source_forget(void);
/* Reads what the source holds now, for a running server. A command is ended
 * after a minute, or when the server stops. */
int root_source_read_again(const struct store *store, struct root_keys *out,
                           struct err *err);

#endif
