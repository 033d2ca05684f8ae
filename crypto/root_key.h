/* root_key.h: loads and saves root keys, the top level of the key hierarchy.
 *
 * Master keys protect the encrypted objects. The master keys are in turn
 * encrypted with a root key, and are stored in the catalogue in that form.
 *
 * Up to ROOT_KEYS_MAX root keys are read from text that has one key per line;
 * empty lines are skipped. A line is 64 hex digits, or a passphrase from which
 * scrypt derives the key (RFC 7914; N = 2^17, r = 8, p = 1; the salt is the
 * cluster's id). The newest key comes first; older ones are needed only during
 * a rotation.
 *
 * Root keys and the catalogue together reveal the master keys, so root keys are
 * never stored in the catalogue or its backups.
 *
 * Threads: any.
 */
#ifndef GODWIT_CRYPTO_ROOT_KEY_H
#define GODWIT_CRYPTO_ROOT_KEY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;

#define ROOT_KEY 32
#define ROOT_KEYS_MAX 8
#define ROOT_SALT 16
#define ROOT_MARK 8
/* The minimum length of a passphrase in bytes; a shorter one could be
 * guessed. */
#define ROOT_PASSPHRASE_MIN 12

/* A list of root keys, the newest first. The caller wipes it. */
struct root_keys {
    size_t count;
    uint8_t key[ROOT_KEYS_MAX][ROOT_KEY];
};

/* Parses root keys, one per line. The lines are hex digits if @salt is NULL,
 * and passphrases otherwise. @from names the source of the text, and starts
 * every error message. Returns ERR_CORRUPT for an invalid line, no key, or too
 * many keys. */
int root_keys_parse(const char *from, const void *text, size_t len,
                    const uint8_t *salt, struct root_keys *out,
                    struct err *err);
/* Reads keys from a file. Returns ERR_NOT_FOUND if the file is missing. */
int root_keys_load(const char *path, const uint8_t *salt, struct root_keys *out,
                   struct err *err);

bool root_keys_has(const struct root_keys *keys, const uint8_t key[ROOT_KEY]);
/* Appends @key, unless it is already present or the list is full. */
void root_keys_add(struct root_keys *keys, const uint8_t key[ROOT_KEY]);

/* Writes the keys as lines of hex digits, with mode 0600. Once the new file is
 * durable, the contents of the replaced file are overwritten to erase the old
 * keys, unless a hard link still leads to that file. Whatever an interrupted
 * call has left is overwritten too. */
int root_keys_save(const char *path, const struct root_keys *keys,
                   struct err *err);

/* Computes a fingerprint that identifies a key without revealing it. */
void root_key_mark(const uint8_t key[ROOT_KEY], uint8_t out[ROOT_MARK]);
/* Returns the key that has @mark, or NULL. */
const uint8_t *root_keys_find(const struct root_keys *keys,
                              const uint8_t mark[ROOT_MARK]);

#endif
