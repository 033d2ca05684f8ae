/* lost_erasures.h: what abandoned catalogues know of erasures, for the one that
 * replaces them.
 *
 * It is collected when a catalogue is set aside, and waits in a file for the
 * server's next start (store/erase/erase_again.h). So it survives if the
 * operator removes the old catalogue first.
 *
 * The file "erase-again" has "GEA2", the abandoned catalogues, and the CRC32C
 * of all bytes before it. Texts and blobs are as in a command.
 *
 *   catalogue u64 era, u8 evidence, u64 count, count x (request, u64 versions,
 *             blob receipt), u64 count, count x fact, u64 count, count x id of
 *             a version that it kept
 *   request   u64 number, u64 time, u8 state, u8 selector, u64 version, the
 *             texts bucket, key, field, value, reason and by, u32 count,
 *             count x version
 *   version   text key, u64 version, u64 size, text etag, u8 how
 *   receipt   for each command that writes it again: u16 partition, blob
 *   fact      16 bytes id, u64 request, u16 partition, u8 reveals
 *
 * Releases 0.3.0 and 0.4.0 write "GEA1", and a u64 era before each request. A
 * start merges the catalogues of other eras than its own, and then wipes the
 * file.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_LOST_ERASURES_H
#define GODWIT_META_LOST_ERASURES_H

#include <stddef.h>
#include <stdint.h>

#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/erasures/meta_ledger.h"

struct meta_db;

struct lost_erasure {
    /* Its number, state, time, count of versions, and the fields of struct
     * command_erase. */
    struct meta_erase request;
    /* What it lists. Before format 11, these versions got no facts. */
    struct meta_erased *erased;
    size_t erased_count;
    /* The commands that write its receipt again, in their order: for each a u16
     * partition and a blob. */
    struct buf receipt;
};

struct lost_fact {
    struct ledger_id id;
    uint64_t request;
    uint16_t partition;
    bool reveals;
};

/* What it proves that an abandoned catalogue lacks a version. */
enum lost_evidence {
    LOST_IN_PART,  /* nothing: it was not read in full, or by an old release */
    LOST_IN_FULL,  /* that its erasures have not spared the version */
    LOST_DESCENDS, /* also that the version was deleted, so no lock was left */
};

struct lost_catalogue {
    uint64_t era;
    enum lost_evidence evidence;
    struct lost_erasure *requests;
    size_t request_count;
    struct lost_fact *facts;
    size_t fact_count;
    /* The ids of its versions that one of @requests might take for its own. */
    struct ledger_id *kept;
    size_t kept_count;
};

/* A list that starts zeroed. */
struct lost_erasures {
    struct lost_catalogue *items;
    size_t count;
};
void lost_erasures_free(struct lost_erasures *l);

/* These append a zeroed item, which stays valid until the next one. */
struct lost_catalogue *lost_add_catalogue(struct lost_erasures *l);
struct lost_erasure *lost_add_request(struct lost_catalogue *c);
struct meta_erased *lost_add_erased(struct lost_erasure *e);
struct lost_fact *lost_add_fact(struct lost_catalogue *c);
struct ledger_id *lost_add_kept(struct lost_catalogue *c);

/* Returns true if any catalogue has a request or a fact. */
bool lost_erasures_any(const struct lost_erasures *l);
/* Returns true if the selector of @e may cover versions that were deleted
 * before it. A version's id or a policy covers none. */
bool lost_erasure_selects(const struct lost_erasure *e);

/* These four need a catalogue from lost_erasures_load. */

/* Returns the fact that @v or its data is erased, or NULL. */
const struct lost_fact *lost_fact_of(const struct lost_catalogue *c,
                                     const struct meta_identity *v);
/* Returns true if @v was returned in @c (ledger_id.h). */
bool lost_has_returned(const struct lost_catalogue *c,
                       const struct meta_identity *v);
/* Returns true if @c has erased @v without seeing its lock (ledger_id.h). */
bool lost_has_unseen(const struct lost_catalogue *c,
                     const struct meta_identity *v);
/* Returns true if @c still had @v, perhaps with corrected metadata. */
bool lost_keeps(const struct lost_catalogue *c, const struct meta_identity *v);

/* Adds what a @partition of @survivor has, and that of @replacement lacks,
 * which may be NULL. Begin with the first partition (lost_erasures_find.c). */
int lost_erasures_find(struct lost_catalogue *c, unsigned partition,
                       struct meta_db *survivor, struct meta_db *replacement,
                       struct err *err);

/* Adds what waits in the folder @data. A missing file has nothing. */
int lost_erasures_load(const char *data, struct lost_erasures *l,
                       struct err *err);
/* Replaces what waits in @data. With nothing, the file is wiped. */
int lost_erasures_save(const char *data, const struct lost_erasures *l,
                       struct err *err);

#endif
