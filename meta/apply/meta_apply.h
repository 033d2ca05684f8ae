/* meta_apply.h: the state machine, which applies commands to the database.
 *
 * Apply depends only on the database and the command; it uses no clock and no
 * randomness. So the same log produces the same rows in every database, however
 * its entries are grouped into transactions. Conditions are evaluated here, so
 * that they hold even for concurrent requests.
 *
 * A refused command changes nothing, because each is fully checked before its
 * first write. An id is the Raft index * 1024 + the command's position in the
 * entry, and also encodes the partition (meta/command/partition.h).
 *
 * Threads: the apply thread.
 */
#ifndef GODWIT_META_META_APPLY_H
#define GODWIT_META_META_APPLY_H

#include <stddef.h>
#include <stdint.h>

#include "meta/command/command_decode.h"
#include "meta/db/meta_db.h"
#include "meta/tables/usage/apply_usage.h"

struct err;

/* Caches the bucket that consecutive puts of one transaction refer to. */
struct apply_bucket {
    uint8_t name[64];
    size_t len; /* 0: none */
    uint64_t id, flags, due, shared;
};

struct meta_apply {
    struct meta_db *db;
    unsigned partition; /* the partition that the database holds */
    struct meta_state state;
    uint64_t commands;       /* applied since start */
    uint64_t access_changes; /* the counter of meta_access_revision */
    uint64_t events;         /* events recorded, plus changes of targets */
    uint64_t layouts;        /* set since start */
    uint64_t owed;           /* rows that can be sent, since start */
    uint64_t moves;  /* changes of the point or of a doubt, since start */
    uint64_t erased; /* index of the last entry that ended a pass of erasure */
    uint64_t moved;  /* the index of META_ERASE_MOVED */
    struct apply_bucket bucket;
    struct apply_usage usage;
};

struct meta_result {
    int status; /* 0, or an error listed in meta/command/command.h */
    /* The body id from OBJECT_PUT, OBJECT_COPY or UPLOAD_COMPLETE, the id that
     * a registry command assigned, or the reason for a refusal. */
    uint64_t body;
    /* The version (see META_VERSION_*) that a put created, or that a delete
     * created (with META_VERSION_MARKER) or removed. For ERR_QUOTA, see
     * command_need_pack. */
    uint64_t version;
    uint8_t *codes; /* in: room for META_DELETE_MAX codes or NULL */
};

/* Reads the state from @db, which must stay valid. The partition is 0 unless
 * the caller sets it afterwards. */
int meta_apply_init(struct meta_apply *a, struct meta_db *db, struct err *err);

/* Everything between begin and commit is one transaction. An error from these
 * functions means that the database failed: the caller must roll back or
 * stop. */
int meta_apply_begin(struct meta_apply *a, struct err *err);
int meta_apply_commit(struct meta_apply *a, struct err *err);
/* Writes the row of table state and the counters of buckets, as
 * meta_apply_commit does before COMMIT. */
int meta_apply_write_state(struct meta_apply *a, struct err *err);
/* Rolls the transaction back and reads the state again. */
int meta_apply_rollback(struct meta_apply *a, struct err *err);

/* Applies one log entry, unless its index is at or below the applied index.
 * @results is NULL or has room for each command. Returns ERR_VERSION if a
 * command cannot be decoded, and ERR_CORRUPT if the entry is not a batch of
 * commands. */
int meta_apply_entry(struct meta_apply *a, uint64_t index, const void *entry,
                     size_t len, struct meta_result *results, struct err *err);
/* Applies an entry without commands: a barrier or a configuration change. */
void meta_apply_empty(struct meta_apply *a, uint64_t index);

#endif
