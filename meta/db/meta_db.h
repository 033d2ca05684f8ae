/* meta_db.h: one SQLite connection with its prepared statements.
 *
 * One table in meta_db.c lists every statement of the catalogue, and each is
 * prepared when a connection opens. One process has one writer, on the apply
 * thread, and a few readers. They use WAL mode with synchronous=NORMAL: a power
 * cut may lose the last commits, which are then replayed from the Raft log.
 * docs/DISK.md gives the schema.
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
#define META_FORMAT 13
/* The oldest format whose programs can use a database of META_FORMAT. Later
 * formats only add tables, indexes, and columns that stay 0 until a command
 * arrives that no older program has to apply (format.h). This matters because
 * servers of any version copy databases to each other during an upgrade. If it
 * differs from the format, user_version holds it in the 16 bits above the
 * format's 16 bits. */
#define META_FORMAT_SINCE 4
/* The first format that maintains the counters in table usage. */
#define META_FORMAT_USAGE 9
/* The first format whose programs obey table key_terms. */
#define META_FORMAT_KEY_TERMS 11
/* The first format whose programs know bytes that are stored at a remote. */
#define META_FORMAT_AWAY_TABLES 12
/* The first format whose programs keep the names of versions. */
#define META_FORMAT_NAMES 12
/* The first format whose programs keep every table of the shared chunks. */
#define META_FORMAT_BUNDLES 12
/* The first format whose programs keep timelines, and obey the table doubt. */
#define META_FORMAT_TIMELINES 13
/* The first format whose programs keep the checksums of pages (page_sum.h). */
#define META_FORMAT_SUMS 13

/* Names of the statements in meta_db.c. */
#define META_STATEMENTS(X)  \
    X(COMMIT)               \
    X(ROLLBACK)             \
    X(READ)                 \
    X(STATE_GET)            \
    X(BUCKET_ID)            \
    X(CHANGED_FROM)         \
    X(CHANGED_NEXT)         \
    X(DUE_FROM)             \
    X(BUCKET_GET)           \
    X(BUCKET_LIST)          \
    X(CONFIG_LIST)          \
    X(CONFIG_REMOVE)        \
    X(RECORD_LIST)          \
    X(GONE_GET)             \
    X(CONFIG_GET)           \
    X(HISTORY_GET)          \
    X(HISTORY_GET_NULL)     \
    X(HISTORY_NEWEST)       \
    X(HISTORY_NAMES)        \
    X(HISTORY_FROM)         \
    X(HISTORY_OF)           \
    X(VERSION_GET)          \
    X(VERSION_PUT)          \
    X(VERSION_FROM)         \
    X(VERSION_NAMES)        \
    X(BODY_GET)             \
    X(BODY_HEAD)            \
    X(PART_HEAD)            \
    X(PART_GET)             \
    X(PART_RUNS)            \
    X(BUCKETS_TOLD)         \
    X(PART_LIST)            \
    X(PART_LIST_HEADS)      \
    X(UPLOAD_HEAD)          \
    X(UPLOAD_GET)           \
    X(UPLOAD_INSERT)        \
    X(UPLOAD_FROM)          \
    X(UPLOAD_AFTER)         \
    X(UPLOAD_OLDER)         \
    X(UPLOAD_BODIES)        \
    X(RUN_GET)              \
    X(BUNDLED_LIST)         \
    X(HOLLOW_LIST)          \
    X(HOLLOW_BETWEEN)       \
    X(KEPT_LIST)            \
    X(AWAY_FROM)            \
    X(AWAY_UNUSED)          \
    X(AWAY_COUNT_GET)       \
    X(BODY_AWAY)            \
    X(CLASS_LIST)           \
    X(GARBAGE_LIST)         \
    X(LAYOUT_GET)           \
    X(CLUSTER_GET)          \
    X(SERVER_GET)           \
    X(SERVER_LIST)          \
    X(USER_GET)             \
    X(USER_LIST)            \
    X(GROUP_GET)            \
    X(GROUP_LIST)           \
    X(GROUP_MEMBERS)        \
    X(GROUPS_OF)            \
    X(KEY_GET)              \
    X(KEY_LIST)             \
    X(ACCOUNT_GET)          \
    X(MASTER_KEY_LIST)      \
    X(ROOT_KEY_GET)         \
    X(ERASURE_GET)          \
    X(ERASURE_LIST)         \
    X(ERASURE_PENDING)      \
    X(ERASURE_LAST)         \
    X(ERASED_LIST)          \
    X(ERASE_CLEAN_LIST)     \
    X(DEVICE_GET)           \
    X(DEVICE_BY_NUMBER)     \
    X(DEVICE_LIST)          \
    X(DEVICE_BY_CODE)       \
    X(DEVICE_BY_KEY)        \
    X(MARK_GET)             \
    X(DEVICE_GROUP_GET)     \
    X(DEVICE_GROUP_LIST)    \
    X(DEVICE_GROUP_BY_CODE) \
    X(FLOOR_GET)            \
    X(DELIVERED_GET)        \
    X(CLOCK_GET)            \
    X(CLOCK_LATEST_GET)     \
    X(GARBAGE_SET_BACK)     \
    X(DRIVE_LIST)           \
    X(TOKEN_LIST)           \
    X(AUDIT_STATE_GET)      \
    X(AUDIT_LIST)           \
    X(AUDIT_POINT_LIST)     \
    X(AUDIT_POINT_LAST)     \
    X(AUDIT_SINCE)          \
    X(FLEET)                \
    X(EVENT_TARGET_LIST)    \
    X(EVENT_LIST)           \
    X(REMOTE_LIST)          \
    X(OWED_GET)             \
    X(OWED_NEXT)            \
    X(OWED_OLDEST)          \
    X(OWED_FAILED)          \
    X(OWED_ERASED)          \
    X(REPLICA_GET)          \
    X(REPLICA_OF)           \
    X(REPLICA_NAMED)        \
    X(HISTORY_NAMED)        \
    X(SITE_LIST)            \
    X(SITE_PRESENT)         \
    X(LINK_LIST)            \
    X(LINK_WALKED)          \
    X(USAGE_OF)             \
    X(USAGE_LIST)           \
    X(USAGE_REACHED_GET)    \
    X(LIMIT_GET)            \
    X(LIMIT_LIST)           \
    X(ALLOWANCE_GET)        \
    X(ALLOWANCE_ANY)

enum meta_statement {
#define X(name) STMT_##name,
    META_STATEMENTS(X)
#undef X
        STMT_COUNT
};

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
    VERSION_IS_WEAKENED = 1024, /* that row records a bypass */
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
    BUCKET_TELLS = 16,  /* it has event rules: meta/command/event.h */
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
    sqlite3_stmt *statements[STMT_COUNT];
    uint64_t used[STMT_COUNT / 64 + 1]; /* a bit for each used statement */
    struct prepared *prepared, *in_use; /* query.c */
    const char *doing; /* begins the message of a failure; NULL: "read" */
    struct meta_db_bucket bucket;
    unsigned lane;              /* in a pool: the lane that owns it */
    bool reading;               /* in a pool: a read transaction is open */
    uint64_t generation;        /* in a pool: when that transaction began */
    struct meta_policy *policy; /* used by apply_policy.c */
};

enum meta_db_role {
    META_DB_WRITER,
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

/* Marks the database, in the current transaction, so that only programs that
 * know @format will open it. */
int meta_db_require_format(struct meta_db *db, int format, struct err *err);

/* Returns the statement, reset and with all parameters NULL, ready to bind. */
sqlite3_stmt *meta_db_stmt(struct meta_db *db, enum meta_statement s);
/* Releases the resources that a SELECT holds. */
void meta_db_done(struct meta_db *db, enum meta_statement s);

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

/* These bind parameters and read columns by position. */
void bind_u64(sqlite3_stmt *s, int at, uint64_t v);
void bind_bytes(sqlite3_stmt *s, int at, const void *p, size_t len);
void bind_text(sqlite3_stmt *s, int at, const void *p, size_t len);

/* Returns the name of a version from its columns flags, seq and name. */
static inline uint64_t version_name_in_row(uint64_t flags, uint64_t seq,
                                           uint64_t name)
{
    return (flags & VERSION_IS_NULL) != 0 ? META_VERSION_NULL
           : name != 0                    ? name
                                          : seq;
}

/* Returns a row if the database has passed through the point with the timeline
 * ?1 and the index ?2 (meta/command/command_timeline.h). With ?1 = 0 it returns
 * the timelines that have reached that index, the oldest first. */
#define META_SQL_PASSED                                                 \
    "SELECT t.id FROM timeline t, state s WHERE ?1 IN (0, t.id)"        \
    " AND ?2 <= iif(t.id = s.timeline, s.changed, t.changed) ORDER BY " \
    "t.number"

/* The single rows of tables state, clock and clock_latest. */
struct meta_state {
    uint64_t applied; /* Raft index of the last entry applied */
    uint64_t buckets, objects, uploads, garbage; /* rows */
    uint64_t timeline, changed; /* meta/command/command_timeline.h */
    uint64_t clock_ms;  /* the cluster time, from table clock; 0 if never set */
    uint64_t latest_ms; /* the highest value that clock_ms has had */
};
int meta_state_get(struct meta_db *db, struct meta_state *out, struct err *err);

#endif
