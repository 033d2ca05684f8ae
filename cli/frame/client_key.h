/* client_key.h: the key that clients need for a command that serves plaintext.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_CLIENT_KEY_H
#define GODWIT_CLI_CLIENT_KEY_H

struct credentials;
struct err;

/* Reads the file of --credentials, or creates it with a new key. Returns
 * ERR_BAD_INPUT for a short secret, and for that of the @store. The caller
 * frees @out, also after a failure. */
[[nodiscard]] int client_key_read(const char *path,
                                  const struct credentials *store,
                                  struct credentials *out, struct err *err);

#endif
