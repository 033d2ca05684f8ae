/* meta_secret.h: reads the rows that hold secrets
 * (meta/tables/keys/command_secret.h). @one is a partition (meta_partition), or
 * the whole catalogue for its first. Each partition has the event targets, and
 * the first has the rest.
 *
 * Threads: any. Functions that read the local copy wait for no other server.
 */
#ifndef GODWIT_META_META_SECRET_H
#define GODWIT_META_META_SECRET_H

#include "meta/tables/keys/command_secret.h"
#include "meta/tables/replication/command_site.h"

struct err;
struct meta;

struct meta_secrets {
    bool begun; /* new secrets are to be encrypted */
    /* The last entry of the log that replaced a secret, or 0. */
    uint64_t entry;
};
int meta_secrets_get(struct meta *one, bool local, struct meta_secrets *out,
                     struct err *err);

/* Appends up to @max rows of the local copy to @out, in the order of their
 * names and from the name @from on. Rows of every kind are given as items, so
 * the value of a key or a target is its secret. */
int meta_secrets_list(struct meta *one, enum meta_secret_kind kind,
                      const char *from, size_t max, struct site_items *out,
                      struct err *err);

#endif
