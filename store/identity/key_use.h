/* key_use.h: records in the catalogue when an access key was last used.
 *
 * Threads: any, including I/O loops; nothing waits.
 */
#ifndef GODWIT_STORE_KEY_USE_H
#define GODWIT_STORE_KEY_USE_H

#include <stdint.h>

struct access_user;
struct store;

/* The use of a key is recorded at most this often, so that read requests seldom
 * cause a write to the catalogue. */
#define KEY_USE_EVERY_MS (10 * 60 * 1000)

/* Records that @access_key has signed a request to @service. @u is the user
 * that was looked up by that key. Nothing is recorded for root's keys from the
 * server's configuration, because the catalogue does not store them. If the
 * write to the catalogue fails, it is not retried. */
void key_use_note(const struct store *store, struct access_user *u,
                  const char *access_key, const char *service, uint64_t now_ms);

#endif
