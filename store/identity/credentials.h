/* credentials.h: loads and stores the root user's access key and secret.
 *
 * Threads: the one that starts the server; any for credentials_check.
 */
#ifndef GODWIT_STORE_CREDENTIALS_H
#define GODWIT_STORE_CREDENTIALS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct credentials;
struct err;
struct store;

/* Loads root's credentials into @store->access: from the environment, or else
 * from DATA/credentials, which is created if missing. */
int credentials_load(struct store *store, struct err *err);
/* Returns the error that credentials_load would, and creates nothing. */
int credentials_check(const char *data, struct err *err);
/* Reloads DATA/credentials. If the file is invalid, it logs that and keeps the
 * old keys. Returns true if the keys have changed. */
bool credentials_reload(struct store *store);
/* Returns true unless root has just the access key with which the store began.
 * The store must be ready. */
bool credentials_are_replaced(struct store *store);
/* Returns a number other than 0 by which servers compare root's key pairs,
 * whatever their order. It is too short to confirm a guessed secret, but keep
 * it among the servers. Any thread may call this. */
uint64_t credentials_mark(struct store *store);
/* Writes one or two key pairs, the newest first, to DATA/credentials.
 * Returns ERR_BAD_INPUT if a secret would be read back as another. */
int credentials_save(const char *data, const struct credentials *keys,
                     size_t count, struct err *err);
/* The same to any file. */
int credentials_write(const char *path, const struct credentials *keys,
                      size_t count, struct err *err);

/* Generates a random access key of 20 characters and a secret of 40. */
void credentials_draw(char access_key[21], char secret_key[41]);
/* The same into an empty @c; free it with credentials_free. */
void credentials_generate(struct credentials *c);

#endif
