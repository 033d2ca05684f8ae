/* key_use.h: records in the catalogue when an access key was last used.
 *
 * Threads: any, including I/O loops; nothing waits.
 */
#ifndef GODWIT_STORE_KEY_USE_H
#define GODWIT_STORE_KEY_USE_H

#include <stdint.h>

struct access_user;
struct store;

/* A key's use is recorded at most this often, so that reads seldom write. */
#define KEY_USE_EVERY_MS (10 * 60 * 1000)

/* Notes that @access_key, by which @u was looked up, has signed a request to
 * @service. It does nothing for root's configured keys, which have no row. A
 * record that the catalogue refuses is dropped. */
void key_use_note(const struct store *store, struct access_user *u,
                  const char *access_key, const char *service, uint64_t now_ms);

#endif
