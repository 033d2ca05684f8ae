/* secrets.h: the job "secrets", which encrypts the secrets that an earlier
 * release has stored in plaintext (store/keys/secret.h).
 *
 * Encryption begins once every server with the role gateway or meta has the
 * root key. A server that has been checking signatures without that key is
 * therefore not cut off by an upgrade. The job also raises an alarm on a server
 * whose lack of a key does harm.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_SECRETS_H
#define GODWIT_STORE_SECRETS_H

#include "base/buf.h"
#include "meta/tables/keys/command_secret.h"

struct err;
struct json_writer;
struct store;

struct secrets_census {
    /* These count all kinds. A row that several partitions have in plaintext
     * counts once for each. */
    uint64_t plaintext, unreadable;
    uint64_t unreadable_of[META_SECRET_KINDS];
    char example[200]; /* names a row that cannot be read */
};
/* Counts the secrets in this server's copy of the catalogue. */
int secrets_count(struct store *store, struct secrets_census *out,
                  struct err *err);

/* Writes the member "secrets" of GET /-/master-keys. */
int secrets_json(struct store *store, struct json_writer *w, struct err *err);

#endif
