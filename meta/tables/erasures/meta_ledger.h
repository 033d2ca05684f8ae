/* meta_ledger.h: reads which versions are erased (command_ledger.h), and for
 * which ones a request waits.
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_META_META_LEDGER_H
#define GODWIT_META_META_LEDGER_H

#include "meta/tables/erasures/command_ledger.h"

struct err;
struct meta;
struct meta_erase;
struct meta_erase_date;

/* A version, as far as its ids depend on it. The texts are borrowed. */
struct meta_identity {
    const char *bucket, *key;
    uint64_t version, modified_ms;
    uint64_t number, body; /* only of a version that is here */
};
struct ledger_id meta_identity_id(const struct meta_identity *v);

/* Gets the number of the @request that has erased @v, or LEDGER_ELSEWHERE.
 * Returns ERR_NOT_FOUND, without a message, if it is not erased. */
int meta_ledger_find(struct meta *m, const struct meta_identity *v,
                     uint64_t *request, struct err *err);
/* Like meta_ledger_find, but it dates that request. */
[[nodiscard]] int meta_ledger_date(struct meta *m,
                                   const struct meta_identity *v,
                                   struct meta_erase_date *out,
                                   struct err *err);
/* Sets @more->readmitted if only a former bucket of that name has erased the
 * replica in @more, and all servers know that option. */
[[nodiscard]] int meta_ledger_readmit(struct meta *m, const char *bucket,
                                      const char *key,
                                      struct command_more *more,
                                      struct err *err);
/* Erases @v unless it is locked, as LEDGER_ERASE does. */
int meta_ledger_erase(struct meta *m, const struct meta_identity *v,
                      uint64_t request, bool reveals, struct err *err);

/* Records that @v is returned (ledger_id.h), although @request has erased it.
 * Its struct meta_object has @is_erased from then on. Unless @is_final, that
 * ends once every request that has recorded it is cancelled. */
int meta_ledger_note_returned(struct meta *m, const struct meta_identity *v,
                              uint64_t request, bool is_final, struct err *err);

/* Like meta_ledger_find, for a final record that @v is returned. */
int meta_ledger_find_returned(struct meta *m, const struct meta_identity *v,
                              uint64_t *request, struct err *err);

/* Like meta_ledger_erase, for a version that only a remote has. It first
 * records that @v is unseen (ledger_id.h), because another history may have
 * locked it. */
int meta_ledger_erase_unseen(struct meta *m, const struct meta_identity *v,
                             uint64_t request, struct err *err);

/* A bucket's record of its links goes with the bucket. So the ledger gets a
 * fact if the bucket of the finished erasure @e has never had a link. */
int meta_ledger_note_unlinked(struct meta *m, const struct meta_erase *e,
                              struct err *err);
bool meta_ledger_is_unlinked(struct meta *m, const struct meta_erase *e);

/* Counts the versions that use @body. */
int meta_body_refs(struct meta *m, uint64_t body, uint64_t *out,
                   struct err *err);
/* Records that @request has erased the bytes of @bodies, which no version uses.
 */
int meta_ledger_add_bodies(struct meta *m, const uint64_t *bodies, size_t count,
                           uint64_t request, struct err *err);

/* Calls @fn for every version of every bucket. It must not use @m. */
int meta_identities_each(struct meta *m,
                         void (*fn)(void *arg, const struct meta_identity *v),
                         void *arg, struct err *err);

/* Versions for which a request waits, by key and then oldest first. */
struct meta_waiting {
    struct command_waiting *items; /* their keys end with a NUL */
    size_t count;
};
void meta_waiting_free(struct meta_waiting *w);

/* Gets the first META_ERASE_NAMED_MAX of a request or an interim receipt. */
int meta_waiting_list(struct meta *m, uint64_t id, struct meta_waiting *out,
                      struct err *err);
/* Replaces @page, which starts zeroed, by the next META_DELETE_MAX of the
 * partition @one. Sets @changed[i] unless that version is still there, and
 * locked as the row says. */
int meta_waiting_next(struct meta *one, uint64_t id, const char *bucket,
                      struct meta_waiting *page, bool changed[META_DELETE_MAX],
                      struct err *err);
/* Sets *@any to whether the request waits for a version. */
int meta_waiting_any(struct meta *m, uint64_t id, bool *any, struct err *err);

/* ---- for readers of other databases ---- */

struct meta_db;
struct sqlite3_stmt;

#define SQL_IDENTITIES(table)                                       \
    "SELECT b.name, key, v.flags, seq, v.name, modified, body FROM" \
    " bucket b CROSS JOIN " table " v ON v.bucket = b.id"
/* Reads a row of SQL_IDENTITIES, to which the texts belong. */
struct meta_identity meta_identity_of(struct sqlite3_stmt *row);

/* Gets all for which the request or interim receipt @id waits in @db. */
int meta_waiting_read(struct meta_db *db, uint64_t id, struct meta_waiting *out,
                      struct err *err);

#endif
