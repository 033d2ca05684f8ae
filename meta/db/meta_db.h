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
#define META_STATEMENTS(X)    \
    X(BEGIN)                  \
    X(COMMIT)                 \
    X(ROLLBACK)               \
    X(READ)                   \
    X(STATE_GET)              \
    X(STATE_SET)              \
    X(BUCKET_ID)              \
    X(BUCKET_DUE)             \
    X(BUCKET_SEEN)            \
    X(CHANGED_PUT)            \
    X(CHANGED_REMOVE)         \
    X(CHANGED_FROM)           \
    X(CHANGED_NEXT)           \
    X(DUE_SET)                \
    X(DUE_REMOVE)             \
    X(DUE_CLEAR)              \
    X(DUE_ANY)                \
    X(DUE_FROM)               \
    X(CHANGED_SWEEP)          \
    X(DUE_FORGET)             \
    X(DUE_FORGOTTEN)          \
    X(BUCKET_GET)             \
    X(BUCKET_LIST)            \
    X(BUCKET_INSERT)          \
    X(BUCKET_REMOVE)          \
    X(BUCKET_HAS_VERSION)     \
    X(BUCKET_HAS_UPLOAD)      \
    X(CONFIG_LIST)            \
    X(CONFIG_PUT)             \
    X(CONFIG_REMOVE)          \
    X(CONFIG_CLEAR)           \
    X(CONFIG_ALL)             \
    X(RECORD_LIST)            \
    X(GONE_WATCH)             \
    X(GONE_PUT)               \
    X(GONE_GET)               \
    X(GONE_CLEAR)             \
    X(BUCKET_FLAGS)           \
    X(BUCKET_HAS_HISTORY)     \
    X(CONFIG_GET)             \
    X(HISTORY_GET)            \
    X(HISTORY_GET_NULL)       \
    X(HISTORY_NEWEST)         \
    X(HISTORY_PUT)            \
    X(HISTORY_INSERT)         \
    X(HISTORY_TAKE)           \
    X(HISTORY_GIVE)           \
    X(HISTORY_REMOVE)         \
    X(HISTORY_SET)            \
    X(HISTORY_ATTRS)          \
    X(HISTORY_NAMES)          \
    X(HISTORY_FROM)           \
    X(HISTORY_OF)             \
    X(VERSION_SET)            \
    X(VERSION_ATTRS)          \
    X(VERSION_GET)            \
    X(VERSION_PUT)            \
    X(VERSION_REMOVE)         \
    X(VERSION_FROM)           \
    X(VERSION_NAMES)          \
    X(BODY_GET)               \
    X(BODY_HEAD)              \
    X(BODY_INSERT)            \
    X(BODY_REFS)              \
    X(BODY_REMOVE)            \
    X(PART_HEAD)              \
    X(PART_GET)               \
    X(PART_PUT)               \
    X(PART_PLACE)             \
    X(PART_RUNS)              \
    X(BODY_CONTENT)           \
    X(PART_CONTENT)           \
    X(BUCKETS_TOLD)           \
    X(PART_REMOVE)            \
    X(PARTS_REMOVE)           \
    X(PART_LIST)              \
    X(PART_LIST_HEADS)        \
    X(UPLOAD_HEAD)            \
    X(UPLOAD_GET)             \
    X(UPLOAD_INSERT)          \
    X(UPLOAD_REMOVE)          \
    X(UPLOAD_FROM)            \
    X(UPLOAD_AFTER)           \
    X(UPLOAD_OLDER)           \
    X(UPLOAD_BODIES)          \
    X(RUN_GET)                \
    X(RUN_INSERT)             \
    X(RUN_REFS)               \
    X(RUN_REMOVE)             \
    X(BUNDLED_PUT)            \
    X(BUNDLED_REMOVE)         \
    X(BUNDLED_LIST)           \
    X(HOLLOW_ADD)             \
    X(HOLLOW_REMOVE)          \
    X(HOLLOW_LIST)            \
    X(HOLLOW_BETWEEN)         \
    X(HOLLOW_RAISE)           \
    X(LEFT_PUT)               \
    X(LEFT_OF_BODY)           \
    X(LEFT_REMOVE)            \
    X(LEFT_FORGET)            \
    X(LEFT_DOUBTFUL)          \
    X(KEPT_SET)               \
    X(KEPT_LIST)              \
    X(FORGOTTEN_GET)          \
    X(FORGOTTEN_SET)          \
    X(AWAY_GET)               \
    X(AWAY_INSERT)            \
    X(AWAY_SET)               \
    X(AWAY_REMOVE)            \
    X(AWAY_FROM)              \
    X(AWAY_UNUSED)            \
    X(AWAY_COUNT_ADD)         \
    X(AWAY_COUNT_GET)         \
    X(BODY_AWAY)              \
    X(BODY_CLONE)             \
    X(TWIN_INSERT)            \
    X(TWIN_OTHER)             \
    X(TWIN_REMOVE)            \
    X(PARTS_CLONE)            \
    X(VERSION_PLACE)          \
    X(HISTORY_PLACE)          \
    X(CLASS_LIST)             \
    X(CLASS_PUT)              \
    X(CLASS_REMOVE)           \
    X(CLASS_OF_REMOTE)        \
    X(GARBAGE_INSERT)         \
    X(GARBAGE_GET)            \
    X(GARBAGE_REMOVE)         \
    X(GARBAGE_LIST)           \
    X(LAYOUT_GET)             \
    X(LAYOUT_CLEAR)           \
    X(LAYOUT_INSERT)          \
    X(CLUSTER_GET)            \
    X(CLUSTER_INSERT)         \
    X(CLUSTER_SET)            \
    X(ZONE_ID)                \
    X(ZONE_INSERT)            \
    X(SERVER_GET)             \
    X(SERVER_LIST)            \
    X(SERVER_HEAD)            \
    X(SERVER_BY_KEY)          \
    X(SERVER_BY_NAME)         \
    X(SERVER_BY_ADDRESS)      \
    X(SERVER_COUNT)           \
    X(SERVER_FORMAT)          \
    X(SERVER_ZONES)           \
    X(SERVER_META_COUNT)      \
    X(USER_GET)               \
    X(USER_LIST)              \
    X(USER_PUT)               \
    X(USER_BELOW)             \
    X(USER_RENAME)            \
    X(KEYS_RENAME)            \
    X(GROUPS_RENAME)          \
    X(USER_REMOVE)            \
    X(USER_THERE)             \
    X(USER_ALIKE)             \
    X(GROUP_ALIKE)            \
    X(GROUP_GET)              \
    X(GROUP_RENAME)           \
    X(MEMBERS_RENAME)         \
    X(GROUPS_BELOW_REMOVE)    \
    X(GROUP_THERE)            \
    X(GROUP_LIST)             \
    X(GROUP_PUT)              \
    X(GROUP_REMOVE)           \
    X(GROUP_EMPTY)            \
    X(GROUP_MEMBERS)          \
    X(GROUP_HAS)              \
    X(GROUP_JOIN)             \
    X(GROUP_LEAVE)            \
    X(GROUPS_OF)              \
    X(GROUPS_COUNT)           \
    X(GROUPS_LEAVE)           \
    X(BUCKET_OWNED)           \
    X(KEY_GET)                \
    X(KEY_LIST)               \
    X(KEY_PUT)                \
    X(ACCOUNT_GET)            \
    X(ACCOUNT_PUT)            \
    X(KEY_REMOVE)             \
    X(KEYS_REMOVE)            \
    X(KEY_SECRET_SET)         \
    X(KEY_TERMS_SET)          \
    X(KEY_USED_SET)           \
    X(KEY_TERMS_REMOVE)       \
    X(KEYS_TERMS_REMOVE)      \
    X(MASTER_KEY_LIST)        \
    X(MASTER_KEY_NEWEST)      \
    X(MASTER_KEY_COUNT)       \
    X(MASTER_KEY_PUT)         \
    X(MASTER_KEY_STATE)       \
    X(MASTER_KEY_REWRAP)      \
    X(ROOT_KEY_GET)           \
    X(ROOT_KEY_SET)           \
    X(ERASURE_GET)            \
    X(ERASURE_LIST)           \
    X(ERASURE_OPEN)           \
    X(ERASURE_PENDING)        \
    X(ERASURE_INSERT)         \
    X(ERASURE_SHARE)          \
    X(ERASURE_SET)            \
    X(ERASURE_LAST)           \
    X(ERASED_INSERT)          \
    X(ERASED_LIST)            \
    X(ERASE_CLEAN_SET)        \
    X(ERASE_CLEAN_LIST)       \
    X(DEVICE_GET)             \
    X(DEVICE_BY_NUMBER)       \
    X(DEVICE_LIST)            \
    X(DEVICE_BY_CODE)         \
    X(DEVICE_BY_KEY)          \
    X(DEVICE_INSERT)          \
    X(DEVICE_SET)             \
    X(DEVICE_CODE)            \
    X(DEVICE_ENROLL)          \
    X(DEVICE_KEY)             \
    X(DEVICE_REVOKE)          \
    X(DEVICE_REMOVE)          \
    X(DEVICE_STATE)           \
    X(MARK_GET)               \
    X(MARK_INSERT)            \
    X(MARK_BELOW)             \
    X(DEVICE_GROUP_GET)       \
    X(DEVICE_GROUP_LIST)      \
    X(DEVICE_GROUP_BY_CODE)   \
    X(DEVICE_GROUP_PUT)       \
    X(DEVICE_GROUP_CODE)      \
    X(DEVICE_GROUP_USE)       \
    X(DEVICE_GROUP_REMOVE)    \
    X(FLOOR_GET)              \
    X(FLOOR_SET)              \
    X(FLOOR_REMOVE)           \
    X(REPORT_SET)             \
    X(REPORT_REMOVE)          \
    X(DELIVERED_GET)          \
    X(DELIVERED_INSERT)       \
    X(DELIVERED_BELOW)        \
    X(CLOCK_GET)              \
    X(CLOCK_SET)              \
    X(CLOCK_LATEST_GET)       \
    X(CLOCK_LATEST_SET)       \
    X(CLOCK_LATEST_REMOVE)    \
    X(GARBAGE_SET_BACK)       \
    X(UPLOAD_SET_BACK)        \
    X(TOKEN_SET_BACK)         \
    X(SERVER_OTHER_META)      \
    X(SERVER_INSERT)          \
    X(SERVER_UPDATE)          \
    X(SERVER_STATE)           \
    X(DRIVE_LIST)             \
    X(DRIVE_HEAD)             \
    X(DRIVE_BY_UUID)          \
    X(DRIVE_COUNT)            \
    X(DRIVE_COUNT_OF)         \
    X(DRIVE_INSERT)           \
    X(DRIVE_STATE)            \
    X(DRIVE_WEIGHT)           \
    X(DRIVES_REMOVE)          \
    X(TOKEN_GET)              \
    X(TOKEN_LIST)             \
    X(TOKEN_COUNT)            \
    X(TOKEN_INSERT)           \
    X(TOKEN_USE)              \
    X(TOKEN_REMOVE)           \
    X(TOKEN_SWEEP)            \
    X(AUDIT_STATE_GET)        \
    X(AUDIT_STATE_SET)        \
    X(AUDIT_SETTINGS)         \
    X(AUDIT_INSERT)           \
    X(AUDIT_HASH_OF)          \
    X(AUDIT_LIST)             \
    X(AUDIT_CUT)              \
    X(AUDIT_POINT_PUT)        \
    X(AUDIT_POINT_LIST)       \
    X(AUDIT_POINT_DUE)        \
    X(AUDIT_POINT_CUT)        \
    X(AUDIT_POINT_LAST)       \
    X(AUDIT_SINCE)            \
    X(FLEET)                  \
    X(EVENT_TARGET_LIST)      \
    X(EVENT_TARGET_GET)       \
    X(EVENT_HOLD_ROOM)        \
    X(EVENT_TARGET_COUNT)     \
    X(EVENT_TARGET_PUT)       \
    X(EVENT_TARGET_SET)       \
    X(EVENT_TARGET_REMOVE)    \
    X(EVENT_CONFIGS)          \
    X(EVENT_ROOM)             \
    X(EVENT_LOST)             \
    X(EVENT_INSERT)           \
    X(EVENT_REMOVE)           \
    X(EVENT_LIST)             \
    X(REMOTE_LIST)            \
    X(REMOTE_GET)             \
    X(REMOTE_COUNT)           \
    X(REMOTE_PUT)             \
    X(REMOTE_REMOVE)          \
    X(OWED_GET)               \
    X(OWED_FIRST)             \
    X(OWED_PUT)               \
    X(OWED_SET)               \
    X(OWED_REMOVE)            \
    X(OWED_CLEAR)             \
    X(OWED_NEXT)              \
    X(OWED_OLDEST)            \
    X(OWED_FAILED)            \
    X(OWED_ERASED)            \
    X(REPLICA_GET)            \
    X(REPLICA_OF)             \
    X(REPLICA_BELOW)          \
    X(REPLICA_PUT)            \
    X(REPLICA_REMOVE)         \
    X(REPLICA_SWEEP)          \
    X(REPLICA_CLEAR)          \
    X(REPLICA_NAMED)          \
    X(HISTORY_NAMED)          \
    X(BUCKET_SHARE)           \
    X(SITE_PUT)               \
    X(SITE_SEEN)              \
    X(SITE_CLEAR)             \
    X(SITE_LIST)              \
    X(SITE_PRESENT)           \
    X(LINK_MAKE)              \
    X(LINK_COUNT)             \
    X(LINK_WALK)              \
    X(LINK_REMOVE)            \
    X(LINK_LIST)              \
    X(LINK_WALKED)            \
    X(BUCKET_OWNER)           \
    X(USAGE_GET)              \
    X(USAGE_PUT)              \
    X(USAGE_REMOVE)           \
    X(USAGE_OF)               \
    X(USAGE_LIST)             \
    X(USAGE_ROWS)             \
    X(USAGE_REACHED_GET)      \
    X(USAGE_REACHED_SET)      \
    X(PARTS_BYTES)            \
    X(LIMIT_GET)              \
    X(LIMIT_LIST)             \
    X(LIMIT_PUT)              \
    X(LIMIT_REMOVE)           \
    X(LIMIT_OF_BUCKET_REMOVE) \
    X(LIMIT_OF_USER_REMOVE)   \
    X(ALLOWANCE_GET)          \
    X(ALLOWANCE_PUT)          \
    X(ALLOWANCE_ANY)          \
    X(ALLOWANCE_OF_BUCKET)    \
    X(ALLOWANCE_REMOVE)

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

/* The columns that VERSION_GET and HISTORY_GET* return. */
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
    struct meta_db_bucket bucket;
    unsigned lane;              /* in a pool: the lane that owns it */
    bool reading;               /* in a pool: a read transaction is open */
    uint64_t generation;        /* in a pool: when that transaction began */
    struct meta_policy *policy; /* used by apply_policy.c */
};

enum meta_db_role { META_DB_WRITER, META_DB_READER };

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
uint64_t column_u64(sqlite3_stmt *s, int at);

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
