/* key_shares.h: tells the servers of a cluster which shares of the root key the
 * drives of the others have. Only shares of one round fit each other.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLUSTER_KEY_SHARES_H
#define GODWIT_CLUSTER_KEY_SHARES_H

#include <stdbool.h>
#include <stdint.h>

#include "crypto/root_key.h"

struct cluster;

/* The numbers are sent (cluster/root_keys.c). */
enum key_shares_state {
    KEY_SHARES_LACKING = 0, /* some drive may lack its share */
    KEY_SHARES_HELD = 1,
    KEY_SHARES_UNWANTED = 2, /* the server is not meant to have any */
};

struct key_shares {
    enum key_shares_state state;
    uint64_t round;
    uint8_t mark[ROOT_MARK];
};

/* Sets what this server answers from now on. */
void cluster_tell_shares(struct cluster *c, const struct key_shares *own);
/* Returns true if each other server with the role gateway or meta says that it
 * holds the shares of @own, or wants none. It blocks. */
bool cluster_all_have_shares(struct cluster *c, const struct key_shares *own);

#endif
