/* meta_db.h: one SQLite connection. query.h runs statements on it.
 *
 * One process has one writer, on the apply thread, and a few readers. They use
 * WAL mode with synchronous=NORMAL: a power cut may lose the last commits,
 * which are then replayed from the Raft log. docs/internals/CATALOGUE.md gives
 * the schema, and docs/internals/DISK.md what it means.
 *
 * Threads: a connection belongs to one thread at a time.
 */
#ifndef GODWIT_META_META_DB_H
#define GODWIT_META_META_DB_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"

struct err;

#define META_DB_FILE "catalogue.db"
#define META_DB_BUSY_MS 10000 /* how long a connection waits for another */
/* The page size of a new database; an older one keeps 8192 until it is copied.
 * A body of 4 KiB fills one overflow page and a little of another. */
#define META_DB_PAGE 4096
#define DB_FORMAT 18
/* The oldest format whose programs can use a database of DB_FORMAT, and
 * user_version holds it in the 16 bits above the format's 16 bits. It must not
 * exceed the previous release's format, because servers copy databases to each
 * other during an upgrade. So a new format only adds tables, indexes, and
 * columns that stay 0 until a command of that format arrives (format.h). */
#define DB_FORMAT_SINCE 17

/* Bits of the column flags in the tables version and history. */
enum {
    VERSION_IS_NULL = 1, /* also hard-coded in the SQL of a partial index */
    VERSION_IS_MARKER = 2,
    VERSION_HELD = 4,
    VERSION_HOLD_SAID = 8,   /* the legal hold was set explicitly, on or off */
    VERSION_IS_REPLICA = 16, /* another site made it: apply_replica.c */
    VERSION_IS_STAMPED = 32, /* made here, with a row in the table replica */
    VERSION_IS_EXPIRY = 64, /* a lifecycle rule's marker, with BUCKET_ORDERED */
    VERSION_IS_MOVED = 128, /* with VERSION_IS_REPLICA: it was moved in */
    VERSION_IS_UNSENT = 256, /* its link has skipped it: apply_link.c */
    /* It has a row in the table retention_stamp: apply_retention.c. */
    VERSION_RETENTION_STAMPED = 512,
    VERSION_IS_WEAKENED = 1024,  /* that row records a bypass */
    VERSION_IS_RESEALED = 2048,  /* its size may have changed: apply_reseal.c */
    VERSION_IS_LACKING = 4096,   /* at its link's destination: apply_mend.c */
    VERSION_HAS_SETTERS = 16384, /* its locks record who has set them */
    VERSION_HAS_RULE_LOCK = 32768, /* it has a row in the table rule_lock */
};
/* The higher bits hold the time in ms until which governance mode retains the
 * version, in addition to its lock. */
#define VERSION_GOVERNED_SHIFT 16
#define VERSION_GOVERNED_MAX (INT64_MAX >> VERSION_GOVERNED_SHIFT)
#define VERSION_FLAGS ((UINT64_C(1) << VERSION_GOVERNED_SHIFT) - 1)

/* Bits of the column flags in the table bucket. If neither of the first two is
 * set, the bucket was never versioned. */
enum {
    BUCKET_VERSIONED = 1,
    BUCKET_SUSPENDED = 2,
    BUCKET_LOCKED = 4,
    BUCKET_CLOSED = 8,  /* a shadow of a bucket that is being deleted */
    BUCKET_TELLS = 16,  /* it has event rules: meta/tables/events/event.h */
    BUCKET_RULED = 32,  /* it has a STORE_POLICY */
    BUCKET_LINKED = 64, /* its changes are replicated: apply_link.c */
    /* With BUCKET_LINKED: the times of a key's versions increase, changes get
     * stamps, and removals are owed. Links of formats 5 and 6 lack it. */
    BUCKET_ORDERED = 128,
};

/* The columns that lookup_version returns. */
enum {
    VERSION_COLUMN_SIZE,
    VERSION_COLUMN_ETAG,
    VERSION_COLUMN_MODIFIED,
    VERSION_COLUMN_BODY,
    VERSION_COLUMN_ATTRS,
    VERSION_COLUMN_SEQ,
    VERSION_COLUMN_FLAGS,
    VERSION_COLUMN_LOCK,
    VERSION_COLUMN_RETAIN,
    VERSION_COLUMN_TAGS,
    VERSION_COLUMN_NAME, /* 0: its number, or the null version */
    VERSION_COLUMN_ID,
};

struct meta_policy;
void meta_policy_free(struct meta_policy *p); /* accepts NULL */

/* Caches the bucket that a pooled connection last read in its snapshot. */
struct meta_db_bucket {
    char name[META_BUCKET_MAX + 1]; /* "": none */
    uint64_t id, flags;
};

struct meta_db {
    sqlite3 *sqlite;
    struct prepared *prepared, *in_use; /* query.c */
    const char *doing; /* begins the message of a failure; NULL: "read" */
    struct meta_db_bucket bucket;
    unsigned lane;              /* in a pool: the lane that owns it */
    bool reading;               /* in a pool: a read transaction is open */
    uint64_t generation;        /* in a pool: when that transaction began */
    struct meta_policy *policy; /* used by stored_lock.c */
};

enum meta_db_role {
    META_DB_WRITER,
    /* A writer that applies no command. It adds the tables that an older
     * database lacks, but shuts out no program that could use that before. */
    META_DB_INSPECTOR,
    META_DB_READER,
    /* A reader beside a writer, which has checked the schema already. It saves
     * memory by preparing only the statements that it uses. */
    META_DB_BESIDE,
};

/* Creates an empty database with checksums at @path, unless one is there. */
int meta_db_create(const char *path, struct err *err);
/* Gives checksums to the next database that @db creates or makes by VACUUM
 * INTO. @db must have been opened with meta_vfs_with_sums. */
void meta_db_reserve_sums(sqlite3 *db);

/* Opens the database at @path. The writer creates it if it is missing, checks
 * its format, and upgrades an older format atomically. Errors: ERR_VERSION,
 * ERR_CORRUPT, ERR_IO. */
int meta_db_open(struct meta_db *db, const char *path, enum meta_db_role role,
                 struct err *err);
void meta_db_close(struct meta_db *db); /* safe if it was never opened */
/* Like meta_db_close, for a caller that needs the file to be complete. Returns
 * ERR_FULL if committed data did not fit on the disk and is lost
 * (meta_wal.h). */
int meta_db_finish(struct meta_db *db, struct err *err);

/* Sets @err to "<what>: <SQLite's message>" and returns ERR_CORRUPT, ERR_FULL,
 * ERR_NOMEM or ERR_IO. A damaged page gives ERR_IO, because callers take
 * ERR_CORRUPT for a judgement of the row that they asked for. */
int meta_db_error(struct meta_db *db, const char *what, struct err *err);
/* The same for any connection, and SQLite's extended result @code. */
int meta_db_failure(sqlite3 *db, int code, const char *what, struct err *err);

/* Checks the structure of a database without checksums, which is all that can
 * be checked there, before it is copied or trusted. Errors: ERR_CORRUPT, and
 * those of meta_db_error. */
int meta_db_check(sqlite3 *db, struct err *err);

/* Ends all statements, and the transaction unless an error has ended it. */
int meta_db_rollback(struct meta_db *db, struct err *err);

/* Runs @sql, which may hold any number of statements. */
int meta_db_exec(struct meta_db *db, const char *sql, struct err *err);

/* Returns the name of a version from its columns flags, seq and name. */
static inline uint64_t version_name_in_row(uint64_t flags, uint64_t seq,
                                           uint64_t name)
{
    return (flags & VERSION_IS_NULL) != 0 ? META_VERSION_NULL
           : name != 0                    ? name
                                          : seq;
}

/* The single rows of tables state, clock and clock_latest. */
struct meta_state {
    uint64_t applied; /* Raft index of the last entry applied */
    uint64_t buckets, objects, uploads, garbage; /* rows */
    uint64_t timeline, changed; /* meta/tables/history/command_timeline.h */
    uint64_t clock_ms;  /* the cluster time, from table clock; 0 if never set */
    uint64_t latest_ms; /* the highest value that clock_ms has had */
};
int meta_state_get(struct meta_db *db, struct meta_state *out, struct err *err);

#endif
