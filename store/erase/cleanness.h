/* cleanness.h: reports which servers are "clean".
 *
 * A server is clean if it has wiped all traces of destroyed encryption keys
 * from its copy of the catalogue (meta/space/meta_wipe.c). There are two kinds
 * of trace: the encryption keys of erased objects, and the copies of master
 * keys that were wrapped by an older root key. An erasure also needs its bytes
 * to be purged from the drives (purge.c).
 *
 * Threads: any that is allowed to block, as calls wait for the catalogue.
 */
#ifndef GODWIT_STORE_CLEANNESS_H
#define GODWIT_STORE_CLEANNESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/erasures/meta_purge.h"
#include "meta/tables/history/meta_follow.h"

struct buf;
struct err;
struct json_writer;
struct store;
struct meta_erase_clean;

struct cleanness {
    struct meta_erase_clean *said;
    size_t count;
    uint32_t *servers; /* the servers that store the catalogue */
    size_t server_count;
    uint32_t own; /* this server */
    /* The path of an old copy of the catalogue that was set aside on this
     * server and still contains erased data. The field is NULL if there is no
     * such folder. */
    char *aside;
    /* The caller sets this if it knows of traces on this server, whatever the
     * server has told the catalogue. */
    bool has_own_traces;
    uint32_t awaited; /* these two as in struct meta_stats */
    uint64_t awaited_ms;
    unsigned partitions;
    /* The Raft log index at which the root key was last changed. Backups from
     * before that index are unreadable. */
    uint64_t root_entry;
    struct meta_purge purge;
    struct meta_follows follows;
};

/* Reads the state of all servers. Call cleanness_free even after a failure. */
int cleanness_read(struct store *store, struct cleanness *c, struct err *err);
void cleanness_free(struct cleanness *c);

/* Returns true if all servers have wiped the destroyed encryption keys from
 * their files. The function considers only keys that were destroyed up to a
 * given Raft log index. Each catalogue partition has its own log, so @entry is
 * that index for the first partition, and the array @shares holds it for each
 * of the others. If @shares is NULL, only the first partition is checked. */
bool cleanness_all(const struct cleanness *c, uint64_t entry,
                   const uint64_t *shares);
/* Appends three JSON members that say whether the servers have wiped the
 * destroyed encryption keys. No comma follows the last member.
 *
 * - "clean" is true if @done is set and cleanness_all returns true.
 * - "unclean" lists the servers that still have traces of the keys.
 * - "aside" is the path of an old catalogue folder that must be removed before
 *   this server counts as clean. It is "" if there is no such folder. */
void cleanness_json(struct json_writer *w, const struct cleanness *c,
                    uint64_t entry, const uint64_t *shares, bool done);

enum cleanness_drives {
    /* The erasure finished before all servers could purge, and no purge has run
     * since. It does not wait for one. */
    CLEANNESS_NOT_WIPED,
    CLEANNESS_PENDING,
    CLEANNESS_WIPED
};
/* Says whether the bytes of an erasure that finished at the log index @entry
 * have been purged from the drives. */
enum cleanness_drives cleanness_drives(const struct cleanness *c,
                                       uint64_t entry);
/* Returns true if that erasure waits for the purge, or for the copy of the
 * catalogue that is being followed. Appends the reason to @why, unless that is
 * NULL. */
bool cleanness_waits(const struct cleanness *c, uint64_t entry,
                     struct buf *why);
/* Appends to @why for which server the catalogue's log is kept, if it is. */
void cleanness_put_awaited(const struct cleanness *c, struct buf *why);
/* Writes into the open array the places whose copy of the catalogue may still
 * have what that erasure has erased. */
void cleanness_put_copies(const struct cleanness *c, uint64_t entry,
                          struct json_writer *w);

#endif
