/* free_key.h: the condition on which a device delivers a watched file.
 *
 * The file must not replace the only copy of another. So it needs a free key,
 * unless the bucket's versioning keeps what it replaces. Only the device can
 * choose another key, because names may be sealed.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_FREE_KEY_H
#define GODWIT_GATEWAY_FREE_KEY_H

struct err;
struct meta_condition;
struct request;
struct store;

/* Sets *@needed to whether such a file needs a free key in @bucket. */
[[nodiscard]] int free_key_is_needed(struct store *store, const char *bucket,
                                     bool *needed, struct err *err);

/* These two do nothing unless a device has sent BATCH_IF_FREE_HEADER. They
 * return false after a reply. */

/* Refuses an upload at its start if its completion would be refused. */
[[nodiscard]] bool free_key_admit(struct request *r);
/* Drops the completion's If-None-Match if the bucket needs no free key. */
[[nodiscard]] bool free_key_relax(struct request *r, struct meta_condition *c);

#endif
