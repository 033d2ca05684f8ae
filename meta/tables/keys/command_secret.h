/* command_secret.h: the command that replaces stored secrets by their encrypted
 * form (store/keys/secret.h).
 *
 * An encrypted secret is a text that begins with META_SECRET_PREFIX. It takes
 * the place of the plaintext, in the same column and in the same commands. The
 * rest of it is opaque to the catalogue.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_SECRET_H
#define GODWIT_META_COMMAND_SECRET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"

struct site_item;
struct wire_reader;

/* No secret key may begin with this. */
#define META_SECRET_PREFIX "encrypted "
/* Enough for the encrypted form of META_EVENT_SECRET_MAX bytes. */
#define META_STORED_SECRET_MAX 400
#define META_SECRET_DIGEST 32

/* The numbers are stored in the log. */
enum meta_secret_kind {
    META_SECRET_OF_KEY = 0,    /* an access key's secret key */
    META_SECRET_OF_TARGET = 1, /* what signs events for an HTTP target */
    META_SECRET_OF_ITEM = 2,   /* a site item (command_site.h) with a secret */
    META_SECRET_KINDS
};

bool command_secret_is_encrypted(const void *p, size_t len);
/* Returns false if @secret has more than @max bytes before its encryption. */
bool command_secret_fits(const struct command_bytes *secret, size_t max);
struct command_secret {
    enum meta_secret_kind kind;
    struct command_bytes name;
    const uint8_t *expected;    /* command_secret_digest of the present row */
    struct command_bytes value; /* the secret, or the item's whole value */
    uint64_t seen;              /* of an item; otherwise 0 */
};

/* Identifies the content of a row, so that no command repeats a plaintext. */
void command_secret_digest(const void *value, size_t len, uint64_t seen,
                           uint8_t out[META_SECRET_DIGEST]);
/* Appends a change to @list: the row @from gets the value and the digests of
 * @to. Rows of every kind are given as items. */
void command_secret_put(struct buf *list, enum meta_secret_kind kind,
                        const struct site_item *from,
                        const struct site_item *to);
/* Reads the next change. Invalid input makes @list fail. */
void command_secret_get(struct wire_reader *list, struct command_secret *out);

/* Makes those changes of @list whose row is as expected, and gives the number
 * of the others in the answer's @body. Every server then wipes the old values
 * from its files (meta/space/meta_wipe.c). The first such command, whose list
 * may be empty, also records that new secrets are to be encrypted. */
struct command_secrets_replace {
    struct command_bytes list;
};
bool command_secrets_are_valid(const void *list);
FIELD_LIST(secrets_replace, FIELD_BLOB(list, 0, META_COMMAND_MAX,
                                       .valid = command_secrets_are_valid))

#endif
