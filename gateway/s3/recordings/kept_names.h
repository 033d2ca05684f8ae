/* kept_names.h: keeps a fetched recording from replacing an object.
 *
 * Recorders often begin their numbers anew at each boot. Only the device can
 * choose another name, because names may be sealed.
 *
 * Only the cluster knows all names. A time in every name would break playlists.
 *
 * A device may also send a recording that the bucket still has. That object may
 * have been resealed, tagged or edited since, so it stays, and the delivery
 * succeeds without a change.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_KEPT_NAMES_H
#define GODWIT_GATEWAY_KEPT_NAMES_H

#include <stdbool.h>
#include <stddef.h>

struct err;
struct request;
struct store;

enum kept_name {
    KEPT_NAME_FREE,  /* also if it holds the same recording, but that is lost */
    KEPT_NAME_TAKEN, /* by another object */
    KEPT_NAME_STORED, /* it holds the same recording */
};

/* Finds what @key holds. It is free unless @attrs are those of a kept object.
 */
int kept_names_check(struct store *store, const char *bucket, const char *key,
                     const void *attrs, size_t attrs_len, enum kept_name *out,
                     struct err *err);
/* The same for a device's upload. It returns false after a reply, as it does if
 * the name is taken. @is_stored may be NULL. */
bool kept_names_admit(struct request *r, const void *attrs, size_t attrs_len,
                      bool *is_stored);

#endif
