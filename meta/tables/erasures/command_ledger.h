/* command_ledger.h: commands that merge what another catalogue knows of
 * erasures into this one.
 *
 * The table ledger has a *fact* for each version that was ever erased. Facts
 * are only added, so the order of merges and their repetition do not matter.
 * Each partition has the facts of its own keys.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_LEDGER_H
#define GODWIT_META_COMMAND_LEDGER_H

#include "meta/command/values.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/ledger_id.h"

/* In place of a request's number: another store was asked to erase it. */
#define LEDGER_ELSEWHERE 0

struct command_fact {
    const uint8_t *id; /* struct ledger_id */
    uint64_t request;
    bool reveals; /* an older version was meant to become the current one */
};
FIELD_LIST(fact, FIELD_ID(id, LEDGER_ID_BYTES),
           FIELD_U64(request, FIELD_SIGNED), FIELD_BOOL(reveals))

/* Adds facts to the partition to which it is proposed. It removes nothing. */
struct command_ledger_add {
    struct command_list items; /* of struct command_fact */
};
FIELD_LIST(ledger_add, FIELD_ITEMS(items, fact, 0, META_DELETE_MAX))

struct command_doomed {
    struct command_bytes key;
    uint64_t version, modified_ms;
    uint64_t request; /* these two as in struct command_fact */
    bool reveals;
    /* A later state of this catalogue proves that its locks have ended. */
    bool unlocked;
};
FIELD_LIST(doomed, FIELD_TEXT(key, 1, META_KEY_MAX),
           FIELD_U64(version, 1, INT64_MAX),
           FIELD_U64(modified_ms, FIELD_SIGNED),
           FIELD_U64(request, FIELD_SIGNED), FIELD_BOOL(reveals),
           FIELD_BOOL(unlocked))

/* Erases versions without changing any receipt. One that is not here only gets
 * its fact, and one that is locked gets none. List a key's older versions
 * first. Fails with ERR_NO_BUCKET. */
struct command_ledger_erase {
    struct command_bytes bucket;
    uint64_t time_ms;
    struct command_list items; /* of struct command_doomed */
};
FIELD_LIST(ledger_erase, FIELD_BUCKET(bucket), FIELD_TIME(time_ms),
           FIELD_ITEMS(items, doomed, 0, META_DELETE_MAX))

/* ---- a receipt, row by row, for the partition that had those rows ---- */

struct command_listed {
    struct command_bytes key, etag;
    uint64_t position, version, size_bytes;
    enum meta_erased_how how;
};
FIELD_LIST(listed, FIELD_TEXT(key, 1, META_KEY_MAX),
           FIELD_TEXT(etag, 0, META_ETAG_MAX),
           FIELD_U64(position, 0, META_ERASE_LISTED_MAX - 1),
           FIELD_U64(version, FIELD_ANY), FIELD_U64(size_bytes, FIELD_ANY),
           FIELD_U8(how, META_ERASED_KEY, META_ERASED_SHARED))

/* Writes rows of the table erased. */
struct command_receipt_erased {
    uint64_t request;
    struct command_list items; /* of struct command_listed */
};
FIELD_LIST(receipt_erased, FIELD_U64(request, 1, INT64_MAX),
           FIELD_ITEMS(items, listed, 0, META_DELETE_MAX))

struct command_waiting {
    struct command_bytes key;
    uint64_t number, version, modified_ms, size_bytes, until_ms;
    enum meta_erased_how how;
    bool held;
};
FIELD_LIST(waiting, FIELD_TEXT(key, 1, META_KEY_MAX),
           FIELD_U64(number, FIELD_ANY), FIELD_U64(version, FIELD_ANY),
           FIELD_U64(modified_ms, FIELD_ANY), FIELD_U64(size_bytes, FIELD_ANY),
           FIELD_U64(until_ms, FIELD_ANY),
           FIELD_U8(how, META_ERASED_KEY, META_ERASED_MARKER), FIELD_BOOL(held))

static inline struct command_erased command_erased_of(
    const struct command_waiting *w)
{
    return (struct command_erased){w->key, w->version, w->modified_ms,
                                   w->size_bytes, w->how};
}

/* Writes rows of the table erase_waiting. */
struct command_receipt_waiting {
    uint64_t request;
    struct command_list items; /* of struct command_waiting */
};
FIELD_LIST(receipt_waiting, FIELD_U64(request, 1, INT64_MAX),
           FIELD_ITEMS(items, waiting, 0, META_DELETE_MAX))

/* Sets the result of a request, whose traces must then be removed again. The
 * members are as in struct meta_erase. With META_ERASE_RUNNING, it sets only
 * what was erased so far. */
struct command_receipt_result {
    uint64_t request;
    bool interim;
    enum meta_erase_state state;
    uint64_t version, created_ms, done_ms;
    uint64_t versions, keys, bytes, held, retained, until_ms;
    const uint8_t *digest;
};
FIELD_LIST(receipt_result, FIELD_U64(request, 1, INT64_MAX),
           FIELD_BOOL(interim),
           FIELD_U8(state, META_ERASE_RUNNING, META_ERASE_CANCELLED),
           FIELD_U64(version, FIELD_ANY), FIELD_U64(created_ms, FIELD_ANY),
           FIELD_U64(done_ms, FIELD_ANY), FIELD_U64(versions, FIELD_ANY),
           FIELD_U64(keys, FIELD_ANY), FIELD_U64(bytes, FIELD_ANY),
           FIELD_U64(held, FIELD_ANY), FIELD_U64(retained, FIELD_ANY),
           FIELD_U64(until_ms, FIELD_ANY), FIELD_ID(digest, META_ERASE_DIGEST))

#endif
