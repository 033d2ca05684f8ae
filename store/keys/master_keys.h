/* master_keys.h: the keys that wrap the data keys of objects.
 *
 * A master key has a name and versions 1, 2, ...; the newest encrypts, and all
 * decrypt. They are stored in the catalogue, wrapped by the root key, which is
 * stored elsewhere (store/keys/root_source.h). The key "s3" serves AES256, and
 * aws:kms without a key id.
 *
 *     in the catalogue   8 bytes mark of the root key (older rows have none),
 *                        12 bytes nonce, 32 bytes sealed, 16 bytes tag;
 *                        AES-256-GCM by the root key, with "godwit master key
 *                        1", name, NUL and u32 big-endian number as AD
 *     a data key         16 bytes object id, 32 bytes sealed, 16 bytes tag;
 *                        AES-256-GCM by HKDF-SHA256(master key, object id,
 *                        "godwit object key 1"), nonce 0, with name, NUL and
 *                        u32 big-endian number as AD
 *
 * The object id is random, and new whenever a key is wrapped. So each derived
 * key is used only once, and a master key can wrap any number of data keys.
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

#define MASTER_KEY 32
#define MASTER_ID 16
#define MASTER_WRAPPED (MASTER_ID + MASTER_KEY + 16)
#define MASTER_S3 "s3" /* the key used for AES256 */

struct master_keys *master_keys_new(void);
void master_keys_free(struct master_keys *k); /* wipes; accepts NULL */

/* Loads the root keys. With @make, the store's own key file is created if
 * missing. Otherwise a missing file is not an error, but nothing can be
 * encrypted or decrypted. */
int master_keys_load(struct store *store, bool make, struct err *err);
/* Creates the key "s3" if needed, and checks that the root keys open the stored
 * master keys. Call it once the catalogue is readable; it blocks. Returns
 * ERR_NOT_FOUND if root keys are needed but missing, and ERR_MISMATCH if they
 * are wrong. */
int master_keys_begin(struct store *store, struct err *err);

/* Copies the current root key, from which the keys for receipts, audit
 * checkpoints and sessions are also derived. The caller wipes it. Returns false
 * if this server has none. */
bool master_keys_root(const struct store *store, uint8_t out[ROOT_KEY]);
bool master_keys_has_root(const struct store *store);
/* Copies all root keys, the newest first; the caller wipes them. *@wraps is the
 * index of the current one. */
void master_keys_roots(const struct store *store, struct root_keys *out,
                       size_t *wraps);
void master_keys_use(struct store *store, const struct root_keys *roots);
/* Builds the command that wraps all master keys with @root. Returns
 * ERR_UNAVAILABLE if they cannot be opened. Blocks. */
int master_keys_rewrap(struct store *store, const uint8_t root[ROOT_KEY],
                       uint64_t revision, struct buf *command, struct err *err);

/* Returns true if @name has 1 to META_MASTER_NAME_MAX letters, digits or
 * characters of "-_./". */
bool master_key_name_valid(const char *name);

/* Wrap and unwrap a data key. They return ERR_NOT_FOUND for an unknown name or
 * version, ERR_DENIED for a disabled key, ERR_UNAVAILABLE if the root key is
 * missing or wrong, and ERR_MISMATCH for damaged input. With @wait, a key that
 * the local catalogue lacks is requested from the other servers, and "s3" is
 * created if missing. */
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
/* Checks that the key exists and is enabled. Errors are those of
 * master_keys_wrap. */
int master_keys_check(struct store *store, const char *name, bool wait,
                      struct err *err);

/* ---- administration; these wait ---- */

/* Creates a master key or, with @rotate, a new version of one. Returns
 * ERR_EXISTS if the key to create exists, ERR_NOT_FOUND if the key to rotate
 * does not, ERR_DENIED if the key is disabled, ERR_LIMIT if there are too many
 * keys, and ERR_UNAVAILABLE if the root key or the catalogue is unavailable. */
int master_keys_add(struct store *store, const char *name, bool rotate,
                    uint32_t *number, struct err *err);
int master_keys_disable(struct store *store, const char *name, bool disabled,
                        struct err *err);

#endif
