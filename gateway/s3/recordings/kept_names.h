/* kept_names.h: keeps a fetched recording from replacing another object.
 *
 * Recorders often begin their numbers anew at each boot. Only the device can
 * choose another name, because names may be sealed.
 *
 * Only the cluster knows all names. A time in every name would break playlists.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_KEPT_NAMES_H
#define GODWIT_GATEWAY_KEPT_NAMES_H

#include <stdbool.h>
#include <stddef.h>

struct err;
struct meta;
struct request;

/* Returns ERR_EXISTS if @attrs are those of a kept object, and @key holds
 * any object but that one. */
int kept_names_check(struct meta *m, const char *bucket, const char *key,
                     const void *attrs, size_t attrs_len, struct err *err);
/* The same for a device's upload. It returns false after a reply. */
bool kept_names_admit(struct request *r, const void *attrs, size_t attrs_len);

#endif
