/* meta_erase.h: reads erasure requests and their results.
 *
 * An erasure request makes selected object versions permanently unrecoverable.
 * It scans its bucket in passes (command_erase_some), a thousand versions at a
 * time, so that no command blocks the catalogue for long. A version under legal
 * hold or retention blocks the request, which then waits for that version
 * (meta_ledger.h). After a pass, each server removes all traces of the erased
 * versions from its Raft log (including the spare segment files) and from its
 * database. The server then records, in the table erase_clean, the log index up
 * to which it has removed the traces.
 *
 * In a partitioned catalogue each partition erases its own keys. These
 * functions return the combined result.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_ERASE_H
#define GODWIT_META_META_ERASE_H

#include <stddef.h>
#include <stdint.h>

#include "base/s3/key_scope.h"
#include "meta/command/command.h"
#include "meta/command/values.h"
#include "meta/tables/erasures/command_erase.h"

struct err;
struct meta;

struct meta_erase {
    uint64_t id; /* 1, 2, ... */
    /* Unless 0, this is an interim receipt of that request. The members that
     * say what was asked for are then the request's. */
    uint64_t interim_of;
    char *bucket;
    enum meta_erase_selector selector;
    /* @key is the key, prefix or pattern to erase, or "". For
     * META_ERASE_VERSION,
     * @version is the version to erase. For the other selectors, @version is
     * the log position (meta_position) at the time of the request. */
    char *key;
    uint64_t version;
    char *field, *value, *reason, *by;
    uint64_t created_ms;
    enum meta_erase_state state;
    /* The numbers of versions erased and of encryption keys destroyed. */
    uint64_t versions, keys;
    uint64_t bytes;
    /* The numbers of versions that the last pass could not erase. @held counts
     * those under a legal hold, and @retained counts those in a retention
     * period. */
    uint64_t held, retained;
    /* If retention periods block this request, this is the time at which the
     * first of those periods ends. Otherwise the value is 0. */
    uint64_t until_ms;
    /* The last digest of a hash chain over the erased versions, in order. For
     * each version, the next digest is the SHA-256 of these fields, with
     * integers in little-endian:
     * - the previous digest (all zeros for the first version);
     * - the object key (u16 length, then the bytes);
     * - the version (u64) and its size (u64);
     * - the ETag (u16 length, then the bytes);
     * - the enum meta_erased_how (u8).
     *
     * There is one exception. If the catalogue has several partitions and more
     * than META_ERASE_LISTED_MAX versions were erased, the field holds a digest
     * of the partitions' own digests. */
    uint8_t digest[META_ERASE_DIGEST];
    uint64_t done_ms; /* when the request finished, in cluster time, or 0 */
    /* The index of the last Raft log entry that contains erased data, or 0. */
    uint64_t entry;
    /* An array with one element for each partition except the first. Each
     * element is the index of that partition's last Raft log entry that
     * contains erased data. The first partition's index is in @entry. The array
     * is NULL if there is only one partition. */
    uint64_t *shares;
    /* An array with one element for each partition except the first. Each
     * element is the log position at which that partition recorded the request.
     * The first partition's position is in @version. */
    uint64_t *places;
    /* True if some partition has not yet recorded its log position for this
     * erasure request. Each partition needs that position, because the request
     * applies only to versions that were written before the request was made.
     * Propose command_erase_place to make a partition record its position. */
    bool unplaced;
};
void meta_erase_free(struct meta_erase *e);
/* Returns true if @e selects by a prefix or a pattern. */
bool meta_erase_is_of_scope(const struct meta_erase *e);
/* Returns a scope that has every key which @e may select. It borrows from @e.
 */
struct key_scope meta_erase_scope(const struct meta_erase *e);

/* Returns the log position that the partition of @key had reached when the
 * erasure @e was requested. The erasure applies only to versions that were
 * written before that position. To test a version, compare its @order (struct
 * meta_list_entry) with the position. If the function returns 0, the position
 * is unknown, and the caller must compare the version's time with the time of
 * the request instead. */
uint64_t meta_erase_place(struct meta *m, const struct meta_erase *e,
                          const char *key);

/* Gets the request or interim receipt @id, or returns ERR_NOT_FOUND. */
int meta_erase_get(struct meta *m, uint64_t id, struct meta_erase *out,
                   struct err *err);
/* Lists up to @max requests with ids above @after, in order. Call
 * meta_erase_free on each, then free() on the array. */
int meta_erase_list(struct meta *m, uint64_t after, size_t max,
                    struct meta_erase **out, size_t *count, struct err *err);

/* Like meta_erase_list, but lists only running or blocked requests. If the
 * catalogue has several partitions, the field @digest is not valid. */
int meta_erase_pending(struct meta *m, uint64_t after, size_t max,
                       struct meta_erase **out, size_t *count, struct err *err);

/* The same, without the blocked ones. */
int meta_erase_running(struct meta *m, uint64_t after, size_t max,
                       struct meta_erase **out, size_t *count, struct err *err);
/* Lists the requests that people have made in @bucket, unless they were
 * cancelled, had finished before @since_ms, or were for a former bucket of that
 * name. @digest is not valid. */
int meta_erase_of_bucket(struct meta *m, const char *bucket, uint64_t since_ms,
                         struct meta_erase **out, size_t *count,
                         struct err *err);
void meta_erase_free_all(struct meta_erase *list, size_t count);

struct meta_erase_date {
    uint64_t earliest_ms; /* the version was not erased before this time */
    bool is_former;       /* its bucket has since been created again */
};
/* Dates the erasure of a version by @request, as the ledger names it. Without
 * such a request here, only the version's own time is known. */
[[nodiscard]] int meta_erase_date(struct meta *m, uint64_t request,
                                  uint64_t modified_ms,
                                  struct meta_erase_date *out, struct err *err);

/* Gets the number of the newest interim receipt of @request, and how many
 * versions that counts. Both are 0 if there is none. */
int meta_erase_interim(struct meta *m, uint64_t request, uint64_t *id,
                       uint64_t *versions, struct err *err);
struct meta_erased {
    char *key;
    uint64_t version, size_bytes;
    char etag[META_ETAG_MAX + 1];
    enum meta_erased_how how;
};
/* Lists the first META_ERASE_LISTED_MAX versions that a request erased, in
 * order. Free them with meta_erased_free. */
int meta_erased_list(struct meta *m, uint64_t id, struct meta_erased **out,
                     size_t *count, struct err *err);
void meta_erased_free(struct meta_erased *list, size_t count);
/* Fills in @e if an erasure in @bucket lists its key and version, and gets the
 * number of that @request. Otherwise it returns ERR_NOT_FOUND. It reads this
 * server's copy. */
int meta_erased_find(struct meta *m, const char *bucket, struct meta_erased *e,
                     uint64_t *request, struct err *err);
/* Sets *@has to whether the list of @e has a version of @key, or is cut. */
[[nodiscard]] int meta_erased_may_have(struct meta *m,
                                       const struct meta_erase *e,
                                       const char *key, bool *has,
                                       struct err *err);
/* Sets *@has to whether an erasure was ever requested in @bucket. */
int meta_has_erasures(struct meta *m, const char *bucket, bool *has,
                      struct err *err);
struct meta_shared {
    uint64_t count;
    /* Those whose last copy the same request is recorded to have erased. There
     * is no such record from before format 14, or of what a restore has lost.
     */
    uint64_t then_erased;
};
/* Counts the versions that a request has recorded as META_ERASED_SHARED. */
int meta_erased_shared(struct meta *m, uint64_t id, struct meta_shared *out,
                       struct err *err);

struct meta_copy_name {
    char *bucket, *key;
};
/* Lists up to @max keys with a version that still has data which a request has
 * left to a copy. *@is_known is false if the catalogue has no record of that
 * data. An index by data would cost every PUT. So a partition that still has
 * the data is scanned, up to the last version that uses it. */
[[nodiscard]] int meta_erased_copies(struct meta *m, uint64_t id, size_t max,
                                     bool *is_known,
                                     struct meta_copy_name **out, size_t *count,
                                     struct err *err);
void meta_copy_names_free(struct meta_copy_name *list, size_t count);

struct meta_erase_clean {
    uint32_t server;
    unsigned partition;
    /* The server has removed all traces of erased data up to this log index. */
    uint64_t upto;
};
/* Lists how far each server has removed the traces of erased data from its
 * files. A server that has never reported its progress is not listed. Free the
 * array with free(). */
int meta_erase_cleaned(struct meta *m, struct meta_erase_clean **out,
                       size_t *count, struct err *err);

/* Reports this server's progress in removing the traces of erased data from its
 * files. *@clean is the log index up to which the server has removed them, or 0
 * before the first erasure. *@wanted is the index up to which it must remove
 * them. */
void meta_erase_own(struct meta *m, uint64_t *clean, uint64_t *wanted);

#endif
