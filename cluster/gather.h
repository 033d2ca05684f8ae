/* gather.h: servers that share a secret form a cluster without join tokens.
 *
 * All servers get the same list of peers. A new server asks each peer whether
 * it is a member of a cluster, and joins through one that is. Only the first
 * peer of the list may create a cluster, and only if every other peer has
 * answered that it is new, too. Silence is no evidence: a first peer that has
 * lost its folder waits for the others, and never creates a second store.
 *
 * A server that still has drives returns with them (returning.h), and never
 * answers that it is new. One with empty drives that has the name and address
 * of a member takes its place, if `godwit node rm --force` would remove
 * that member.
 *
 * The secret's file is read at each use, so it can be replaced at any time.
 * docs/internals/WIRE.md, "Joining", gives the messages.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLUSTER_GATHER_H
#define GODWIT_CLUSTER_GATHER_H

#include <stdbool.h>
#include <stddef.h>

struct err;

struct gather_options {
    const char *secret_path;
    char *const *peers; /* cluster addresses, which may include this server's */
    size_t peer_count;
    const char *listen;  /* of this server's cluster port */
    const char *address; /* at which its peers reach that port */
    bool has_store;      /* its folder holds a standalone store */
    bool has_drives;     /* of a store, but no data folder to go with them */
    /* Opens the cluster: joins through @join with @token or, if both are NULL,
     * creates it. It is called again after an error that may pass. */
    int (*enter)(void *arg, const char *join, const char *token,
                 struct err *err);
    void *arg;
};

/* Makes a new server a member, and blocks for as long as that takes. It logs
 * what it waits for. Returns ERR_BAD_INPUT for invalid options, or an error of
 * @o->enter or of opening the port. */
int gather(const struct gather_options *o, struct err *err);

#endif
