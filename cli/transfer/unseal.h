/* unseal.h: sealed bytes in, text out, whatever way they were sealed.
 *
 * Envelopes (crypto/seal/seal.h) and age files (crypto/seal/age.h) are told
 * apart by their first bytes. Bytes that are neither are refused: who asks for
 * opening must not be given what a store put in the place of a sealed object.
 *
 * An identity file has an identity a line; blank lines and lines that begin
 * with '#' are passed over, as age-keygen writes it.
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_CLI_UNSEAL_H
#define GODWIT_CLI_UNSEAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/seal/seal_key.h"
#include "crypto/seal/seal_name.h"

struct config_list;
struct err;
struct seal_identity;
struct seal_names;
struct unseal;

#define UNSEAL_IDENTITIES_MAX 64

struct unseal_identities {
    struct seal_identity *items;
    size_t count;
};

/* ERR_BAD_INPUT names file and line. */
int unseal_read_identities(const char *path, struct unseal_identities *out,
                           struct err *err);
/* Reads the identities of the files in @paths, the values of --identity. */
int unseal_read_identity_files(const struct config_list *paths,
                               struct unseal_identities *out, struct err *err);
void unseal_identities_free(struct unseal_identities *i); /* wipes */

/* Parses the values of --recipient. Returns ERR_BAD_INPUT if there are none or
 * too many, or if one is invalid. Like the functions that read a key for names,
 * it runs the self-test, so that nothing is sealed without that. */
int unseal_read_recipients(const struct config_list *list,
                           struct seal_recipient out[SEAL_RECIPIENTS_MAX],
                           struct err *err);
/* Fails if a value of --recipient is a private key. For a command that leaves
 * the other checks to a server, which must never see such a key. */
int unseal_refuse_identities(const struct config_list *list, struct err *err);
/* What a command says when it is given only one recipient. */
#define UNSEAL_SPARE_ADVICE                                               \
    "Only one key will open these objects. If it is lost, they are lost " \
    "too. Make a spare with godwit identity add, keep it elsewhere, and " \
    "repeat this command with a second --recipient.\n"

/* The same, not yet made ready: what a device is given. */
int unseal_read_names_key(const char *path, uint8_t key[SEAL_NAMES_KEY],
                          struct err *err);
/* The names key of the first identity in a file (crypto/seal/seal_name.h); the
 * caller wipes it. */
int unseal_read_names(const char *path, struct seal_names *out,
                      struct err *err);
/* A sealed name; free(). ERR_LIMIT. */
int unseal_name(const struct seal_names *n, const char *name, char **out,
                struct err *err);

#define UNSEAL_SNIFF 21 /* bytes that tell an age file */
/* Returns true if an object that begins with these bytes looks sealed. */
bool unseal_is_sealed(const void *p, size_t len);

/* @sink hears the text in order; what it returns ends the opening. */
struct unseal *unseal_new(const struct unseal_identities *identities,
                          int (*sink)(void *arg, const void *p, size_t len,
                                      struct err *err),
                          void *arg);
void unseal_free(struct unseal *u); /* wipes; NULL is nothing */
/* ERR_BAD_INPUT: not sealed; ERR_DENIED: not to these identities; ERR_MISMATCH:
 * changed or cut; others of crypto/seal/seal.h and crypto/seal/age.h. */
int unseal_update(struct unseal *u, const void *p, size_t len, struct err *err);
/* Only now is it known that the text is whole. */
int unseal_final(struct unseal *u, struct err *err);

/* ---- single chunks (crypto/seal/chunks.h) ---- */

struct unseal_layout {
    size_t offset;   /* of the first chunk */
    bool compressed; /* chunks open only in order, from the first */
};
/* Returns false until unseal_update has taken the whole header. */
bool unseal_layout(const struct unseal *u, struct unseal_layout *out);
/* From then on, this may replace unseal_update and unseal_final. It gives the
 * sink the text of one chunk. */
int unseal_chunk(struct unseal *u, uint32_t number, bool last, const void *p,
                 size_t len, struct err *err);

/* Returns ERR_DENIED if writing @path would replace the file @identity, which
 * may be NULL. */
int unseal_check_target(const char *identity, const char *path,
                        struct err *err);
/* The same for each of the files @identities, which may be NULL too. */
int unseal_check_target_of_all(const struct config_list *identities,
                               const char *path, struct err *err);

#endif
