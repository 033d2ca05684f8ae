/* cluster_recipient.h: the keys to which devices seal with `--seal cluster`.
 *
 * Each version of the master key "s3" gives one X25519 key:
 *
 *     private key = HKDF-SHA256(master key, "godwit cluster recipient 1")
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_KEYS_CLUSTER_RECIPIENT_H
#define GODWIT_STORE_KEYS_CLUSTER_RECIPIENT_H

#include <stdint.h>

struct err;
struct seal_identity;
struct store;

/* How the settings of a device say that it seals to the cluster. */
#define EDGE_FORMAT_CLUSTER "cluster"

/* Gets the identity of the version *@number, which the caller wipes. If that is
 * 0, it takes the newest version, and sets *@number. It may wait, and has the
 * errors of master_keys_derive. */
int cluster_recipient_identity(struct store *store, uint32_t *number,
                               struct seal_identity *out, struct err *err);

enum edge_key_state {
    EDGE_KEY_HELD,
    EDGE_KEY_FOREIGN, /* the catalogue has no such key */
    /* It is none of the readable keys, but some were lost with a root key. */
    EDGE_KEY_MAYBE_LOST,
    EDGE_KEY_UNAVAILABLE, /* this server cannot read its keys now */
};
/* Looks for a version whose recipient is in the list @ids (fleet/key_id.h),
 * even if the key is disabled, and sets *@number to it. It does not wait. */
enum edge_key_state cluster_recipient_find(struct store *store, const char *ids,
                                           uint32_t *number);

#endif
