/* meta_erase.h: reads erasure requests and their results.
 *
 * A request scans its bucket in passes (command_erase_some), a thousand
 * versions at a time, so that no command blocks the catalogue for long. A
 * version under legal hold or retention blocks the request, and the next pass
 * checks it again. After a pass, each server removes all traces of the erased
 * versions from its log, its database and their spare files. It then reports
 * the log index up to which it is clean (table erase_clean).
 *
 * In a partitioned catalogue each partition does its share of a request. These
 * functions return the combined result.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_ERASE_H
#define GODWIT_META_META_ERASE_H

#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "meta/command/values.h"

struct err;
struct meta;

struct meta_erase {
    uint64_t id; /* 1, 2, ... */
    char *bucket;
    enum meta_erase_selector selector;
    char *key; /* this and @version are as in struct command_erase */
    uint64_t version;
    char *field, *value, *reason, *by;
    uint64_t created_ms;
    enum meta_erase_state state;
    uint64_t versions, keys; /* versions erased, encryption keys destroyed */
    uint64_t bytes;
    uint64_t held, retained; /* versions that the last pass had to keep */
    uint64_t until_ms;       /* earliest end of those retentions, or 0 */
    /* A hash chain with one link for each erased version, in order. A link is
     * the SHA-256 of the previous digest (zeros at first), u16 length and bytes
     * of the key, u64 version, u64 size, u16 length and bytes of the ETag, and
     * u8 how, all little-endian. If several partitions erased more versions
     * than are listed, this is a digest of the partitions' digests. */
    uint8_t digest[META_ERASE_DIGEST];
    uint64_t done_ms; /* in cluster time, or 0 */
    uint64_t entry;   /* last log index that contains erased data, or 0 */
    /* Like @entry, for each partition after the first; NULL if there is only
     * one partition. */
    uint64_t *shares;
    uint64_t *places; /* like @version, for each partition after the first */
    /* A partition has not yet recorded which versions existed at the time of
     * the request. command_erase_place makes it do so. */
    bool unplaced;
};
void meta_erase_free(struct meta_erase *e);

/* Returns the log position at which @e was requested, in the partition of @key.
 * The erasure covers versions with a lower order. If the position is 0, compare
 * times instead. */
uint64_t meta_erase_place(struct meta *m, const struct meta_erase *e,
                          const char *key);

/* Returns ERR_NOT_FOUND if there is no such request. */
int meta_erase_get(struct meta *m, uint64_t id, struct meta_erase *out,
                   struct err *err);
/* Lists up to @max requests with ids above @after, in order. Call
 * meta_erase_free on each, then free() on the array. */
int meta_erase_list(struct meta *m, uint64_t after, size_t max,
                    struct meta_erase **out, size_t *count, struct err *err);

/* The same, but only for running or blocked requests. In a partitioned
 * catalogue their digests are not filled in. */
int meta_erase_pending(struct meta *m, uint64_t after, size_t max,
                       struct meta_erase **out, size_t *count, struct err *err);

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

struct meta_erase_clean {
    uint32_t server;
    unsigned partition;
    uint64_t upto; /* the server has wiped all traces up to this log index */
};
/* Lists the servers' reports; free() the array. A server that is not listed has
 * never reported. */
int meta_erase_cleaned(struct meta *m, struct meta_erase_clean **out,
                       size_t *count, struct err *err);

/* Sets *@clean to the log index up to which this member has removed all traces
 * (0 before the first erasure), and *@wanted to the index that it must
 * reach. */
void meta_erase_own(struct meta *m, uint64_t *clean, uint64_t *wanted);

#endif
