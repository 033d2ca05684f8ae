/* master_keys.h: the keys that wrap the data keys of objects.
 *
 * A master key has a name and versions 1, 2, and so on. The newest version
 * encrypts, and every version can decrypt. Master keys are stored in the
 * catalogue, wrapped (encrypted) by the root key, which is stored elsewhere
 * (store/keys/root_source.h). The master key "s3" is used for SSE-S3 (AES256),
 * and for SSE-KMS requests that name no key.
 *
 * Both master keys and data keys are wrapped with AES-256-GCM. The associated
 * data (AD) is the master key's name, a NUL, and its version as a big-endian
 * u32.
 *
 * A wrapped master key consists of an 8-byte mark that identifies the root key
 * (older rows have none), a 12-byte nonce, 32 bytes of ciphertext and a 16-byte
 * tag. It is encrypted with the root key, and its AD has the additional prefix
 * "godwit master key 1".
 *
 * A wrapped data key consists of a 16-byte object id, 32 bytes of ciphertext
 * and a 16-byte tag. It is encrypted with nonce 0 and the derived key
 * HKDF-SHA256(master key, object id, "godwit object key 1").
 *
 * The object id is random, and new whenever a key is wrapped. So each derived
 * key is used only once, and a master key can wrap any number of data keys.
 *
 * The current root key is the one that wraps the newest version of "s3". If a
 * lost root key was replaced (root_change.h), older versions are still wrapped
 * by the lost key. They are kept, and can be used again if that key is found.
 *
 * Master keys are read from the local copy of the catalogue, and cached in
 * decrypted form until meta_access_revision changes.
 * Threads: any; functions that block say so.
 */
#ifndef GODWIT_STORE_MASTER_KEYS_H
#define GODWIT_STORE_MASTER_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/root_key.h"
#include "meta/command/command.h"

struct buf;
struct err;
struct store;
struct master_keys;
struct meta_master_key;

#define MASTER_KEY 32
#define MASTER_ID 16
#define MASTER_WRAPPED (MASTER_ID + MASTER_KEY + 16)
#define MASTER_S3 "s3" /* the master key for SSE-S3 */

struct master_keys *master_keys_new(void);
void master_keys_free(struct master_keys *k); /* wipes; accepts NULL */

/* Loads the root keys. If their source is the default file DATA/master.key and
 * that file is missing, the call succeeds. It then creates the file with a new
 * key if @make is true and the server has no catalogue yet. */
int master_keys_load(struct store *store, bool make, struct err *err);
/* Creates the master key "s3" if needed, and checks that the root keys can
 * decrypt the stored master keys. Call it once the catalogue is readable. A
 * member of a cluster asks the other servers for the keys if it has no key
 * file, or has rejoined a catalogue with another key. The call blocks. Returns
 * ERR_NOT_FOUND if root keys are needed but missing, and ERR_MISMATCH if the
 * root keys are wrong. */
int master_keys_begin(struct store *store, struct err *err);

/* Copies the current root key to @out, which the caller must wipe. Returns
 * false if this server does not have it. The keys that sign receipts, audit
 * checkpoints and sessions are derived from this key. */
bool master_keys_root(const struct store *store, uint8_t out[ROOT_KEY]);
bool master_keys_has_root(const struct store *store);

struct master_roots {
    struct root_keys keys; /* the newest first */
    bool is_needed;        /* there are master keys */
    bool has_current;
    size_t current;  /* the index of the current key, if @has_current */
    unsigned in_use; /* a bit for each key that is current or wraps anything */
};
/* Copies all root keys to @out, which the caller must wipe. */
void master_keys_roots(const struct store *store, struct master_roots *out);
void master_keys_use(struct store *store, const struct root_keys *roots);
/* Builds the catalogue command that makes @root the root key. It wraps every
 * master key that this server can decrypt again, and leaves the others as they
 * are. The call blocks. */
int master_keys_rewrap(struct store *store, const uint8_t root[ROOT_KEY],
                       uint64_t revision, struct buf *command, struct err *err);

/* Adds a version, wrapped by @root, to "s3" and to every other enabled master
 * key whose newest version cannot be decrypted. That makes @root the current
 * root key. The call blocks. */
int master_keys_renew(struct store *store, const uint8_t root[ROOT_KEY],
                      const struct command_actor *by, struct err *err);
/* Returns true if this server can decrypt that version of a master key. */
bool master_keys_is_readable(struct store *store, const char *name,
                             uint32_t number);

/* Returns true if @name has 1 to META_MASTER_NAME_MAX letters, digits or
 * characters of "-_./". */
bool master_key_name_valid(const char *name);

/* These two functions wrap and unwrap a data key with the master key @name.
 * They return ERR_NOT_FOUND for an unknown name or version, ERR_DENIED for a
 * disabled master key, ERR_UNAVAILABLE if the root key is missing or wrong, and
 * ERR_MISMATCH for damaged input. If @wait is true, a master key that is not in
 * the local copy of the catalogue is requested from the other servers, and the
 * master key "s3" is created if it does not exist. */
int master_keys_wrap(struct store *store, const char *name, bool wait,
                     const uint8_t key[MASTER_KEY], uint32_t *number,
                     uint8_t out[MASTER_WRAPPED], struct err *err);
int master_keys_open(struct store *store, const char *name, uint32_t number,
                     bool wait, const uint8_t wrapped[MASTER_WRAPPED],
                     uint8_t key[MASTER_KEY], struct err *err);
/* Derives a key for the purpose @info from version *@number of the master key
 * @name. If *@number is 0, it uses the newest version and sets *@number. Errors
 * are those of master_keys_wrap. */
int master_keys_derive(struct store *store, const char *name, uint32_t *number,
                       bool wait, const char *info, uint8_t out[MASTER_KEY],
                       struct err *err);
/* Like master_keys_derive for "s3", but for what the server itself needs in
 * order to serve. It also works while that key is disabled. */
int master_keys_derive_own(struct store *store, uint32_t *number, bool wait,
                           const char *info, uint8_t out[MASTER_KEY],
                           struct err *err);
/* Derives the same key from a stored @row, without a store. Returns false if
 * none of @roots wraps it. */
bool master_key_derive_row(const struct root_keys *roots,
                           const struct meta_master_key *row, const char *info,
                           uint8_t out[MASTER_KEY]);
/* Checks that the key exists and is enabled. Errors are those of
 * master_keys_wrap. */
int master_keys_check(struct store *store, const char *name, bool wait,
                      struct err *err);

/* ---- administration; these wait, and the audit log names @by ---- */

/* Creates a master key or, with @rotate, a new version of one. Returns
 * ERR_EXISTS if the key to create exists, ERR_NOT_FOUND if the key to rotate
 * does not, ERR_DENIED if the key is disabled, ERR_LIMIT if there are too many
 * keys, and ERR_UNAVAILABLE if the root key or the catalogue is unavailable. */
int master_keys_add(struct store *store, const char *name, bool rotate,
                    uint32_t *number, const struct command_actor *by,
                    struct err *err);
int master_keys_disable(struct store *store, const char *name, bool disabled,
                        const struct command_actor *by, struct err *err);

#endif
