#include "store/keys/cluster_recipient.h"

#include "base/mem.h"
#include "crypto/seal/seal_key.h"
#include "fleet/key_id.h"
#include "store/keys/master_keys.h"

#define INFO "godwit cluster recipient 1"

int cluster_recipient_identity(struct store *store, uint32_t *number,
                               struct seal_identity *out, struct err *err)
{
    uint8_t key[MASTER_KEY];
    int rc = master_keys_derive(store, MASTER_S3, number, true, INFO, key, err);

    if (rc == 0) {
        seal_identity_from(key, out);
        mem_wipe(key, sizeof key);
    }
    return rc;
}

enum edge_key_state cluster_recipient_find(struct store *store, const char *ids,
                                           uint32_t *number)
{
    enum edge_key_state state = EDGE_KEY_FOREIGN;

    *number = 0; /* The first turn replaces this by the newest number. */
    do {
        struct seal_identity own;
        struct seal_recipient r;
        uint8_t key[MASTER_KEY];

        if (master_keys_derive_own(store, number, false, INFO, key, NULL) !=
            0) {
            if (*number == 0) {
                return EDGE_KEY_UNAVAILABLE;
            }
            state = EDGE_KEY_MAYBE_LOST;
            continue;
        }
        seal_identity_from(key, &own);
        seal_identity_recipient(&own, &r);
        mem_wipe(key, sizeof key);
        mem_wipe(&own, sizeof own);
        if (key_id_is_in(key_id_of(&r), ids)) {
            return EDGE_KEY_HELD;
        }
    } while (--*number > 0);
    return state;
}
