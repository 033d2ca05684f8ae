/* audit.h: writes this server's access decisions to the audit log.
 *
 * One thread proposes buffered entries together (AUDIT_APPEND), every 200 ms or
 * at 64 KiB. Responses do not wait for that, so a crash loses the last 200 ms
 * and the proposal in progress. Entries that do not fit are counted, and the
 * count is logged. Denials without a valid key beyond 10 per second are only
 * counted, so that strangers cannot fill the disk; even 10 per second take 350
 * MB a day. Configuration changes are logged by apply_audit.c instead.
 *
 * The leader signs a checkpoint every minute or thousand entries. It does so
 * here because the code that applies commands has no access to secrets. The key
 * is derived from the root key (crypto/root_key.h), so all servers have it:
 *
 *     HKDF-SHA256(root key, "godwit audit key 1"), an Ed25519 private key
 *
 * Threads: any; the job's own thread proposes the entries.
 */
#ifndef GODWIT_STORE_AUDIT_H
#define GODWIT_STORE_AUDIT_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/command/audit_entry.h"

struct audit;
struct buf;
struct err;
struct store;

#define AUDIT_ROOM_BYTES ((size_t)1 << 20) /* buffer for waiting entries */

struct audit *audit_new(struct store *store);
void audit_free(struct audit *a); /* accepts NULL */

/* Adds an access decision. @stranger means that the caller had no valid key. */
void audit_add(struct audit *a, const struct audit_entry *e, bool stranger);
/* Returns the number that identifies this server in entries. */
uint32_t audit_server(const struct store *store);

/* Return the store's audit settings. */
enum audit_level audit_level(const struct audit *a);
bool audit_hashes_keys(const struct audit *a);
/* Applies settings that were just changed through this server. */
void audit_obey(struct audit *a, const struct audit_settings *set);

/* Commits the buffered entries, signs the last one, and waits for both. Returns
 * ERR_UNAVAILABLE if this server has no root key, and ERR_NOT_FOUND if the log
 * is empty. */
int audit_sign(struct store *store, uint64_t *number, struct err *err);
/* Appends @payload as a JSON Web Signature (crypto/jws.h), signed with the
 * log's key. Returns ERR_UNAVAILABLE if this server has no root key. */
int audit_sign_document(struct store *store, const void *payload, size_t len,
                        struct buf *out, struct err *err);
/* Gets the public signing key. Returns false if this server has no root key. */
bool audit_public(struct store *store, uint8_t key[AUDIT_KEY]);
/* Returns the number of decisions that this server has dropped since it
 * started. */
uint64_t audit_lost(struct store *store);

#endif
