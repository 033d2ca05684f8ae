/* audit.h: writes this server's access decisions to the audit log.
 *
 * Entries are buffered. One thread proposes them to the catalogue as a batch
 * (AUDIT_APPEND) every 200 ms, or as soon as 64 KiB are buffered. Responses do
 * not wait until their entries are stored, so a crash loses the last 200 ms of
 * entries and the batch that was being proposed. If the log falls behind,
 * responses are delayed (log_pressure.h). If it cannot be written and the
 * buffer is full, new entries are dropped, and the audit log later records how
 * many.
 *
 * Of the denied requests that had no valid key, at most 10 per second are
 * logged, and the rest are only counted. This keeps strangers from filling the
 * disk; even 10 entries per second take 350 MB a day. Configuration changes are
 * logged by apply_audit.c instead, if they have an audited command.
 *
 * The leader signs a checkpoint of the log every minute, or after a thousand
 * entries, and lets the entries expire when their checkpoint is old enough.
 * Without a root key, they expire by their own times.
 * Signing is done here because the code that applies commands has no
 * access to secrets. The signing key is derived from the root key
 * (crypto/root_key.h), so all servers have the same signing key:
 *
 *     HKDF-SHA256(root key, "godwit audit key 1"), an Ed25519 private key
 *
 * Threads: any; the job's own thread proposes the entries.
 */
#ifndef GODWIT_STORE_AUDIT_H
#define GODWIT_STORE_AUDIT_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/tables/audit/audit_entry.h"

struct audit;
struct buf;
struct err;
struct store;

struct audit *audit_new(struct store *store);
void audit_free(struct audit *a); /* accepts NULL */

/* Adds the entry @e, which records an access decision, to the audit log. Pass
 * true for @stranger if the request had no valid access key. */
void audit_add(struct audit *a, const struct audit_entry *e, bool stranger);
/* Adds an entry that names the access keys which this server accepts for root.
 */
void audit_add_root_keys(struct store *store);
/* Proposes the buffered entries now, and waits. After an error they stay in the
 * buffer, and the job writes them later. */
int audit_flush(struct audit *a, struct err *err);
/* Returns how long to delay the reply to a request that is logged. */
uint64_t audit_delay_ms(const struct audit *a);
/* Returns the number that identifies this server in audit log entries. */
uint32_t audit_server(const struct store *store);

/* These two functions return the store's audit settings. The first reads them
 * again if this server's copy of the catalogue has changed. */
enum audit_level audit_level(struct audit *a);
bool audit_hashes_keys(const struct audit *a);
/* Makes this server's audit job use the settings @set at once, without waiting
 * for the job to read them from the catalogue. */
void audit_obey(struct audit *a, const struct audit_settings *set);

/* Commits the buffered entries, signs a checkpoint at the log's last entry, and
 * waits until both are stored. Sets *@number to the number of that entry.
 * Returns ERR_UNAVAILABLE if this server has no root key, and ERR_NOT_FOUND if
 * the log is empty. */
int audit_sign(struct store *store, uint64_t *number, struct err *err);
/* Appends @payload as a JSON Web Signature (crypto/jws.h), signed with the
 * log's key. Returns ERR_UNAVAILABLE if this server has no root key. */
int audit_sign_document(struct store *store, const void *payload, size_t len,
                        struct buf *out, struct err *err);
/* Gets the public signing key. Returns false if this server has no root key. */
bool audit_public(struct store *store, uint8_t key[AUDIT_KEY]);
/* Returns the number of audit entries that this server has dropped since it
 * started. */
uint64_t audit_lost(struct store *store);

#endif
