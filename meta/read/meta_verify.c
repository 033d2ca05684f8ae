/* Walks over the whole catalogue: every manifest, and every reference. */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/command/command_decode.h"
#include "meta/db/meta_sql.h"
#include "meta/db/stage.h"
#include "meta/read/balance.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/classes/command_away.h"

#define STEP 256 /* names read in one transaction */
#define LOW_BITS 0xffffffu

typedef bool (*manifest_fn)(void *arg, const char *bucket, const char *key,
                            uint32_t part, const void *manifest, size_t len);

/* ---- every manifest ---- */

struct name {
    char *bucket;
    char *key;
    uint64_t body;
    unsigned kind; /* of the body; not of an upload */
    uint64_t bucket_id;
    uint64_t seq; /* of a version that is not current */
    uint8_t upload[META_UPLOAD_ID];
};

struct each {
    struct meta *m;
    manifest_fn fn;
    void *arg;
    struct err *err;
    bool stop;
};

static void names_free(struct name *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(names[i].bucket);
        free(names[i].key);
    }
}

/* Parts of a body, one transaction for each: @fn may take its time. */
static int each_part(struct each *e, const struct name *n)
{
    uint32_t after = 0;
    int rc = 0;

    while (rc == 0 && !e->stop) {
        struct meta_db *db;
        struct query q;
        uint8_t *content = NULL;
        size_t len = 0;
        bool there;

        rc = meta_read_begin(e->m, &db, e->err);
        if (rc != 0) {
            break;
        }
        q = lookup_parts(db, e->err, n->body, after, 1);
        there = query_next(&q);
        if (there) {
            after = (uint32_t)sqlite3_column_int(q.row, 2);
            if (sqlite3_column_int(q.row, 0) == COMMAND_MANIFEST) {
                content = meta_column_bytes(q.row, 1, &len);
            }
        }
        rc = query_close(&q);
        meta_read_end(e->m, db);
        if (content != NULL) {
            e->stop = !e->fn(e->arg, n->bucket, n->key, after, content, len);
            free(content);
        }
        if (!there) {
            break;
        }
    }
    return rc;
}

/* A body that is gone by now was deleted meanwhile: no defect. Bytes that stand
 * in the row have no manifest, and may be nearly all that there is. */
static int each_body(struct each *e, const struct name *n)
{
    struct meta_db *db;
    struct query q;
    uint8_t *content = NULL;
    size_t len = 0;
    bool parts = false;
    int rc = 0;

    if (n->kind == COMMAND_EMPTY || n->kind == COMMAND_INLINE) {
        return 0;
    }
    rc = meta_read_begin(e->m, &db, e->err);
    if (rc != 0) {
        return rc;
    }
    q = lookup_body(db, e->err, n->body);
    if (query_next(&q)) {
        if (sqlite3_column_int(q.row, 0) == COMMAND_MANIFEST) {
            content = meta_column_bytes(q.row, 2, &len);
        }
        parts = sqlite3_column_int(q.row, 1) > 0;
    }
    rc = query_close(&q);
    meta_read_end(e->m, db);
    if (content != NULL) {
        e->stop = !e->fn(e->arg, n->bucket, n->key, 0, content, len);
        free(content);
    }
    return parts && rc == 0 ? each_part(e, n) : rc;
}

static int version_names(struct query q, struct name *out, size_t *count)
{
    for (*count = 0; query_next(&q); (*count)++) {
        struct name *n = &out[*count];

        READ_ROW(q.row, TO(n->bucket_id), TO(n->bucket), TO(n->key),
                 TO(n->body), TO(n->kind), TO(n->seq));
    }
    return query_close(&q);
}

/* The next names after @from: of objects, in listing order. */
static int object_names(struct each *e, const struct name *from,
                        struct name *out, size_t *count)
{
    struct query q = meta_query(
        e->m, e->err,
        SQL("SELECT v.bucket, b.name, v.key, v.body, o.kind, 0"
            " FROM version v JOIN bucket b ON b.id = v.bucket"
            " JOIN body o ON o.id = v.body"
            " WHERE (v.bucket, v.key) > (?1, ?2)"
            " ORDER BY v.bucket, v.key LIMIT ?3",
            U64(from->bucket_id),
            STRING_BLOB(from->key != NULL ? from->key : ""), U64(STEP)));

    return version_names(q, out, count);
}

/* ... of versions that are not current. Markers have no body. */
static int history_names(struct each *e, const struct name *from,
                         struct name *out, size_t *count)
{
    struct query q =
        meta_query(e->m, e->err,
                   SQL("SELECT h.bucket, b.name, h.key, h.body, o.kind, h.seq"
                       " FROM history h JOIN bucket b ON b.id = h.bucket"
                       " LEFT JOIN body o ON o.id = h.body"
                       " WHERE (h.bucket, h.key) >= (?1, ?2)"
                       " AND ((h.bucket, h.key) > (?1, ?2) OR h.seq < ?3)"
                       " ORDER BY h.bucket, h.key, h.seq DESC LIMIT ?4",
                       U64(from->bucket_id),
                       STRING_BLOB(from->key != NULL ? from->key : ""),
                       U64(from->seq), U64(STEP)));

    return version_names(q, out, count);
}

/* ... of uploads in progress, in order of id. */
static int upload_names(struct each *e, const struct name *from,
                        struct name *out, size_t *count)
{
    size_t id_len = from->bucket != NULL ? META_UPLOAD_ID : 0;
    struct query q =
        meta_query(e->m, e->err,
                   SQL("SELECT u.id, b.name, u.key, u.body FROM upload u"
                       " JOIN bucket b ON b.id = u.bucket WHERE u.id > ?1"
                       " ORDER BY u.id LIMIT ?2",
                       BLOB_OF(from->upload, id_len), U64(STEP)));

    for (*count = 0; query_next(&q); (*count)++) {
        struct name *n = &out[*count];
        READ_ROW(q.row, TO(n->upload), TO(n->bucket), TO(n->key), TO(n->body));
    }
    return query_close(&q);
}

static int each_name(struct each *e,
                     int (*read)(struct each *e, const struct name *from,
                                 struct name *out, size_t *count),
                     int (*visit)(struct each *e, const struct name *n))
{
    struct name *names = mem_calloc(STEP + 1, sizeof *names);
    size_t count = STEP;
    int rc = 0;

    /* names[0] is where the step before ended. */
    while (rc == 0 && !e->stop && count == STEP) {
        rc = read(e, &names[0], &names[1], &count);
        for (size_t i = 1; i <= count && rc == 0 && !e->stop; i++) {
            rc = visit(e, &names[i]);
        }
        if (count == STEP) {
            names_free(names, STEP);
            names[0] = names[STEP];
            memset(&names[1], 0, STEP * sizeof *names);
        }
    }
    names_free(names, STEP + 1);
    free(names);
    return rc;
}

static int each_of(struct each *e)
{
    int rc = each_name(e, object_names, each_body);

    /* One that moves between the two walks may be met twice, or, promoted
     * meanwhile, not at all: as if it had been put after the walk. */
    if (rc == 0) {
        rc = each_name(e, history_names, each_body);
    }
    return rc == 0 ? each_name(e, upload_names, each_part) : rc;
}

int meta_each_manifest(struct meta *m, manifest_fn fn, void *arg,
                       struct err *err)
{
    struct each e = {.fn = fn, .arg = arg, .err = err};
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && !e.stop && rc == 0; i++) {
        e.m = meta_partition(m, i);
        rc = each_of(&e);
    }
    return rc;
}

/* ---- references ---- */

struct verify {
    struct meta_db *db;
    void (*report)(void *arg, const char *what);
    void *arg;
    uint64_t defects;
};

static void defect(struct verify *v, const char *what)
{
    v->defects++;
    v->report(v->arg, what);
}

/* Each row of @sql is a defect; its columns stand behind @what. */
static void none_of(struct verify *v, const char *what, const char *sql)
{
    sqlite3_stmt *s;
    int step = SQLITE_ERROR;

    if (sqlite3_prepare_v2(v->db->sqlite, sql, -1, &s, NULL) == SQLITE_OK) {
        while ((step = sqlite3_step(s)) == SQLITE_ROW) {
            struct buf text = {0};
            buf_str(&text, what);
            for (int i = 0; i < sqlite3_column_count(s); i++) {
                const unsigned char *t = sqlite3_column_text(s, i);
                buf_printf(&text, " %s=%s", sqlite3_column_name(s, i),
                           t != NULL ? (const char *)t : "NULL");
            }
            defect(v, (const char *)text.data);
            buf_free(&text);
        }
        sqlite3_finalize(s);
    }
    if (step != SQLITE_DONE) {
        defect(v, sqlite3_errmsg(v->db->sqlite));
    }
}

static void check_integrity(struct verify *v)
{
    sqlite3_stmt *s;
    int step;

    if (sqlite3_prepare_v2(v->db->sqlite, "PRAGMA integrity_check", -1, &s,
                           NULL) != SQLITE_OK) {
        defect(v, sqlite3_errmsg(v->db->sqlite));
        return;
    }
    while ((step = sqlite3_step(s)) == SQLITE_ROW) {
        const char *t = (const char *)sqlite3_column_text(s, 0);
        if (t == NULL || strcmp(t, "ok") != 0) {
            defect(v, t != NULL ? t : "integrity check: no text");
        }
    }
    if (step != SQLITE_DONE) {
        defect(v, sqlite3_errmsg(v->db->sqlite));
    }
    sqlite3_finalize(s);
}

/* run_hi(manifest) and run_lo(manifest), NULL when it is too short. For bytes
 * that are away they name the restored copy, or else are NULL. */
static void run_word(sqlite3_context *c, sqlite3_value *v, size_t at,
                     uint64_t mask)
{
    const uint8_t *p = sqlite3_value_blob(v);
    size_t len = (size_t)sqlite3_value_bytes(v);
    struct meta_away a;

    if (command_away_decode(p, len, &a)) {
        p = a.copy.p;
        len = a.copy.len;
    }
    if (p == NULL || len < COMMAND_RUN_SIZE) {
        sqlite3_result_null(c);
    } else {
        sqlite3_result_int64(c, (sqlite3_int64)(load_u64(p + at) & mask));
    }
}

static void run_hi(sqlite3_context *c, int argc, sqlite3_value **argv)
{
    (void)argc;
    run_word(c, argv[0], 8, UINT64_MAX);
}

static void run_lo(sqlite3_context *c, int argc, sqlite3_value **argv)
{
    (void)argc;
    run_word(c, argv[0], 16, ~(uint64_t)LOW_BITS);
}

#define MANIFESTS                              \
    "(SELECT content FROM body WHERE kind = 2" \
    " UNION ALL SELECT content FROM part WHERE kind = 2)"

/* A row for each reference to a run, and to data at a remote. */
#define RUN_REFERENCES                                                     \
    "(SELECT run_hi(content) AS hi, run_lo(content) AS lo FROM " MANIFESTS \
    " WHERE hi IS NOT NULL OR NOT " META_SQL_IS_AWAY ")"
#define AWAY_REFERENCES                                    \
    "(SELECT substr(content, 9, 16) AS id FROM " MANIFESTS \
    " WHERE " META_SQL_IS_AWAY " AND substr(content, 2, 1) = x'01')"

#define NAMED                                                        \
    "WITH named(hi, lo, n) AS MATERIALIZED (SELECT hi, lo, count(*)" \
    " FROM " RUN_REFERENCES " WHERE suspect(hi, lo) GROUP BY hi, lo)"

/* Versions with bytes, current or not. */
#define NAMES                                                              \
    "WITH names AS (SELECT bucket, key, size, body FROM version UNION ALL" \
    " SELECT bucket, key, size, body FROM history WHERE (flags & 2) = 0) "

/* Fills the balance (balance.h), and has no rows. */
static const char *const booking = NAMES
    "SELECT 1 FROM names WHERE book(1, body)"
    " UNION ALL SELECT 1 FROM body WHERE book(-refs, id)"
    " UNION ALL SELECT 1 FROM " RUN_REFERENCES
    " WHERE book(1, hi, lo)"
    " UNION ALL SELECT 1 FROM run WHERE book(-refs, hi, lo)"
    " UNION ALL SELECT 1 FROM " AWAY_REFERENCES
    " WHERE book(1, id)"
    " UNION ALL SELECT 1 FROM away WHERE book(-refs, id)";

#define COUNTED "(bucket, key) <= (SELECT bucket, key FROM usage_reached)"

/* SQLite sorts in memory, so none of these may sort or gather a large table. */
static const struct {
    const char *what;
    const char *sql;
} checks[] = {
    {"object without a bucket:",
     "SELECT bucket, hex(key) AS key FROM version"
     " WHERE bucket NOT IN (SELECT id FROM bucket) UNION ALL"
     " SELECT bucket, hex(key) FROM history"
     " WHERE bucket NOT IN (SELECT id FROM bucket)"},
    {"older version in a bucket that never had versioning:",
     "SELECT bucket, hex(key) AS key FROM history WHERE bucket IN"
     " (SELECT id FROM bucket WHERE (flags & 3) = 0)"},
    {"the version recorded as current is a delete marker, or is not the key's "
     "newest version:",
     "SELECT v.bucket, hex(v.key) AS key FROM version v"
     " WHERE (v.flags & 2) <> 0 OR EXISTS (SELECT 1 FROM history h"
     "  WHERE h.bucket = v.bucket AND h.key = v.key AND h.seq >= v.seq)"},
    {"key with no current version and no delete marker:",
     "SELECT h.bucket, hex(h.key) AS key FROM history h"
     " WHERE (h.flags & 2) = 0 AND NOT EXISTS (SELECT 1 FROM version v"
     "  WHERE v.bucket = h.bucket AND v.key = h.key)"
     " AND NOT EXISTS (SELECT 1 FROM history n WHERE n.bucket = h.bucket"
     "  AND n.key = h.key AND n.seq > h.seq)"},
    {"two null versions of a key:",
     "SELECT v.bucket, hex(v.key) AS key FROM version v JOIN history h"
     " ON h.bucket = v.bucket AND h.key = v.key"
     " WHERE (v.flags & 1) <> 0 AND (h.flags & 1) <> 0"},
    {"two versions of a key with the same version id:",
     "SELECT bucket, hex(key) AS key FROM history h INDEXED BY history_named"
     " WHERE name <> 0 GROUP BY bucket, h.key, name HAVING count(*) > 1"
     " OR EXISTS (SELECT 1 FROM version v WHERE v.bucket = h.bucket"
     "  AND v.key = h.key AND v.name = h.name)"},
    {"bucket with Object Lock but without versioning:",
     "SELECT id AS bucket, flags FROM bucket WHERE (flags & 7) NOT IN (0, 1, "
     "2, 5)"},
    {"upload without a bucket:",
     "SELECT bucket, hex(id) AS upload FROM upload"
     " WHERE bucket NOT IN (SELECT id FROM bucket)"},
    {"a key is scheduled for expiry, but it has no versions or its bucket has "
     "no expiry rules:",
     "SELECT bucket, hex(key) AS key FROM due d WHERE bucket > 0 AND ("
     " ifnull((SELECT due FROM bucket WHERE id = d.bucket), 0) = 0"
     " OR NOT EXISTS (SELECT 1 FROM version v"
     "  WHERE v.bucket = d.bucket AND v.key = d.key)"
     " AND NOT EXISTS (SELECT 1 FROM history h"
     "  WHERE h.bucket = d.bucket AND h.key = d.key))"},
    {"a key is queued for an expiry check, but its bucket has no expiry rules:",
     "SELECT bucket, number FROM changed c WHERE"
     " ifnull((SELECT due FROM bucket WHERE id = c.bucket), 0) = 0"
     " AND NOT EXISTS (SELECT 1 FROM due d"
     "  WHERE d.bucket = -c.bucket AND c.number <= d.at)"},
    {"object without a data record (body):",
     NAMES "SELECT bucket, hex(key) AS key, body FROM names"
           " WHERE body NOT IN (SELECT id FROM body)"},
    {"data record (body) with a wrong reference count:",
     NAMES "SELECT b.id AS body, b.refs AS counted, ifnull(v.n, 0) AS named"
           " FROM body b LEFT JOIN"
           " (SELECT body, count(*) AS n FROM names WHERE suspect(body)"
           "  GROUP BY body) v ON v.body = b.id"
           " WHERE suspect(b.id) AND b.refs IS NOT ifnull(v.n, 0)"},
    {"part without an object or upload:",
     "SELECT DISTINCT body FROM part WHERE"
     " NOT EXISTS (SELECT 1 FROM body WHERE id = part.body AND kind = 3)"
     " AND body NOT IN (SELECT body FROM upload)"},
    {"multipart object whose parts are miscounted or misnumbered:",
     "SELECT b.id AS body, b.parts, count(p.number) AS found,"
     " ifnull(sum(p.size), 0) AS bytes FROM body b"
     " LEFT JOIN part p ON p.body = b.id WHERE b.kind = 3 GROUP BY b.id"
     " HAVING b.parts <> count(p.number) OR max(p.number) <> b.parts"},
    {"object whose size differs from the sum of its parts:",
     NAMES "SELECT v.bucket, hex(v.key) AS key, v.size,"
           " (SELECT sum(size) FROM part WHERE body = v.body) AS parts"
           " FROM names v WHERE v.size <> (SELECT sum(size) FROM part"
           "  WHERE body = v.body)"},
    {"part at a wrong offset:",
     "SELECT p.body, p.number, p.offset FROM part p"
     " JOIN body b ON b.id = p.body AND b.kind = 3"
     " WHERE p.offset <> ifnull((SELECT q.offset + q.size FROM part q"
     "  WHERE q.body = p.body AND q.number = p.number - 1), 0)"},
    {"run of chunks with a wrong reference count:",
     NAMED " SELECT n.hi, n.lo, n.n AS named, r.refs AS counted FROM named n"
           " LEFT JOIN run r ON r.hi = n.hi AND r.lo = n.lo"
           " WHERE r.refs IS NOT n.n"},
    {"run of chunks with a reference count but no references:",
     NAMED " SELECT r.hi, r.lo, r.refs AS counted FROM run r"
           " LEFT JOIN named n ON n.hi = r.hi AND n.lo = r.lo"
           " WHERE r.refs <> 0 AND suspect(r.hi, r.lo) AND n.n IS NULL"},
    {"wrong reference count or state for data in a remote store:",
     "SELECT hex(id) AS id FROM (SELECT id, 1 AS n FROM " AWAY_REFERENCES
     " UNION ALL SELECT id, -refs FROM away) r WHERE suspect(r.id)"
     " GROUP BY r.id HAVING sum(n) <> 0 UNION ALL"
     " SELECT hex(id) FROM away WHERE (state = 2) <> (refs > 0)"},
    {"wrong totals for the data in remote stores:",
     "SELECT total(runs) AS runs, total(unused) AS unused FROM away_count"
     " HAVING total(unused) <> (SELECT count(*) FROM away WHERE refs = 0)"
     " OR total(missing) <> (SELECT total(missing <> 0) FROM away)"
     " OR total(runs) <> (SELECT count(*) FROM " MANIFESTS
     " WHERE " META_SQL_IS_AWAY ")"},
    {"wrong count of changes that await replication:",
     "SELECT bucket, owed, bytes FROM link l WHERE owed <>"
     " (SELECT count(*) FROM owed o WHERE o.bucket = l.bucket) OR bytes <>"
     " (SELECT ifnull(sum(size), 0) FROM owed o WHERE o.bucket = l.bucket)"
     " UNION SELECT bucket, 0, 0 FROM owed WHERE bucket NOT IN"
     " (SELECT bucket FROM link)"},
    {"wrong replication schedule for a key (only its oldest waiting change "
     "and removals should be scheduled):",
     "SELECT bucket, key FROM owed GROUP BY bucket, key"
     " HAVING count(*) FILTER (WHERE next < 9223372036854775807"
     " AND version < 1 << 62) > 1 OR min(version) IS NOT"
     " min(version) FILTER (WHERE next < 9223372036854775807)"},
    {"a small object's manifest disagrees with the list of objects in its "
     "shared chunk:",
     "SELECT id AS body FROM body WHERE kind = 2"
     " AND hex(substr(content, 1, 1)) = '03' AND NOT EXISTS"
     " (SELECT 1 FROM bundled WHERE hi = run_hi(content)"
     "  AND lo = run_lo(content) AND body = id) UNION ALL"
     " SELECT s.body FROM bundled s LEFT JOIN body b ON b.id = s.body"
     " WHERE b.kind IS NOT 2 OR run_hi(b.content) <> s.hi"
     " OR run_lo(b.content) <> s.lo"},
    {"a count of deleted bytes is recorded for a shared chunk that does not "
     "exist:",
     "SELECT hi, lo FROM hollow h WHERE NOT EXISTS"
     " (SELECT 1 FROM bundled b WHERE b.hi = h.hi AND b.lo = h.lo)"},
    {"an object is recorded as moved out of a shared chunk, but the chunk or "
     "the object's data record does not exist:",
     "SELECT hi, lo, body FROM bundle_left l WHERE NOT EXISTS"
     " (SELECT 1 FROM run r WHERE r.hi = l.hi AND r.lo = l.lo)"
     " OR body <> 0 AND body NOT IN (SELECT id FROM body)"},
    {"a garbage entry refers to chunks that are unknown, are still in use, or "
     "belong to another entry:",
     "SELECT g.id AS garbage FROM garbage g LEFT JOIN run r"
     " ON r.hi = run_hi(g.manifest) AND r.lo = run_lo(g.manifest)"
     " WHERE r.garbage IS NOT g.id OR r.refs <> 0"},
    {"unreferenced run of chunks that is not marked as garbage:",
     "SELECT hi, lo, garbage FROM run WHERE refs = 0"
     " AND garbage NOT IN (SELECT id FROM garbage)"},
    {"server without a zone:",
     "SELECT id AS server, zone FROM server"
     " WHERE zone NOT IN (SELECT id FROM zone)"},
    {"drive without a server:",
     "SELECT id AS drive, server FROM drive"
     " WHERE server NOT IN (SELECT id FROM server)"},
    {"a drive belongs to a server that was removed or does not have the "
     "\"node\" role:",
     "SELECT d.id AS drive, d.server, s.state, s.roles FROM drive d"
     " JOIN server s ON s.id = d.server"
     " WHERE d.state <> 2 AND (s.state = 2 OR (s.roles & 2) = 0)"},
    {"server, drive or zone with an invalid field:",
     "SELECT 'server' AS what, id FROM server WHERE state NOT IN (0, 1, 2)"
     " OR roles NOT BETWEEN 1 AND 7 OR length(fingerprint) <> 32"
     " OR length(token) NOT IN (0, 32) OR id NOT BETWEEN 1 AND 65535"
     " UNION ALL SELECT 'drive', id FROM drive WHERE state NOT IN (0, 1, 2)"
     " OR weight NOT BETWEEN 1 AND 4294967295 OR length(uuid) <> 16"
     " OR id NOT BETWEEN 0 AND 65534"
     " UNION ALL SELECT 'zone', id FROM zone"
     " WHERE id NOT BETWEEN 1 AND 65535"},
    {"token with an invalid field:",
     "SELECT hex(hash) AS token, uses FROM token WHERE length(hash) <> 32"
     " OR uses < 0 OR expires <= created"},
    {"the next id for a server, drive or zone is not higher than all existing "
     "ids:",
     "SELECT next_server, next_drive, next_zone FROM cluster WHERE"
     " next_server <= ifnull((SELECT max(id) FROM server), 0)"
     " OR next_drive <= ifnull((SELECT max(id) FROM drive), -1)"
     " OR next_zone <= ifnull((SELECT max(id) FROM zone), 0)"},
    {"servers or tokens are recorded, but the cluster's own record is missing:",
     "SELECT (SELECT count(*) FROM server) AS servers,"
     " (SELECT count(*) FROM token) AS tokens"
     " WHERE NOT EXISTS (SELECT 1 FROM cluster)"
     " AND (EXISTS (SELECT 1 FROM server) OR EXISTS (SELECT 1 FROM token))"},
    {"the cluster has no server with the meta role:",
     "SELECT hex(id) AS cluster FROM cluster WHERE NOT EXISTS"
     " (SELECT 1 FROM server WHERE state <> 2 AND (roles & 4) <> 0)"},
    {"wrong count of queued events:",
     "SELECT name FROM event_target t WHERE waiting <>"
     " (SELECT count(*) FROM event WHERE target = t.name)"},
    {"wrong count of held events:",
     "SELECT target, bucket FROM (SELECT target, bucket, -waiting AS n"
     " FROM event_hold UNION ALL SELECT target, bucket, 1 FROM event_held)"
     " GROUP BY 1, 2 HAVING sum(n) <> 0"},
    {"event without a target:",
     "SELECT target FROM (SELECT target FROM event UNION ALL"
     " SELECT target FROM event_refused) WHERE target NOT IN"
     " (SELECT name FROM event_target)"},
    {"bucket whose flags do not match its notification rules:",
     "SELECT name FROM bucket b WHERE ((flags & 16) <> 0) <>"
     " EXISTS (SELECT 1 FROM bucket_config WHERE bucket = b.id AND kind = 12)"},
    /* Each column is the recount less the count. total() cannot overflow, and
     * is exact below 2^53. */
    {"wrong usage count of a bucket:",
     "WITH r(bucket, b, o, v, m, u, p) AS ("
     " SELECT bucket, total(size), count(*), count(*), 0, 0, 0 FROM version"
     "  WHERE " COUNTED " GROUP BY bucket UNION ALL"
     " SELECT bucket, total(size), 0, total((flags & 2) = 0),"
     "  total((flags & 2) <> 0), 0, 0 FROM history"
     "  WHERE " COUNTED " GROUP BY bucket UNION ALL"
     " SELECT bucket, 0, 1, 0, 0, 1, 0 FROM upload WHERE " COUNTED " UNION ALL"
     " SELECT bucket, total(size), 0, 0, 0, 0, total(size)"
     "  FROM upload CROSS JOIN part USING (body)"
     "  WHERE " COUNTED " GROUP BY bucket)"
     " SELECT bucket, total(b) AS bytes, total(o) AS objects,"
     " total(v) AS versions, total(m) AS markers, total(u) AS uploads,"
     " total(p) AS upload_bytes FROM ("
     " SELECT * FROM r"
     " UNION ALL SELECT bucket, -bytes, -objects, -versions, -markers,"
     "  -uploads, -upload_bytes FROM usage)"
     " GROUP BY bucket HAVING max(b) - min(b) < 1 << 53 AND"
     " (bytes OR objects OR versions OR markers OR uploads OR upload_bytes)"},
    {"usage record or limit of a bucket that does not exist:",
     "SELECT bucket FROM usage WHERE bucket NOT IN (SELECT id FROM bucket)"
     " UNION ALL SELECT subject FROM"
     " (SELECT subject FROM limits UNION SELECT subject FROM allowance)"
     " WHERE instr(subject, '/') = 0"
     " AND subject NOT IN (SELECT name FROM bucket)"},
    {"wrong row count:",
     "SELECT * FROM state WHERE"
     " buckets <> (SELECT count(*) FROM bucket)"
     " OR objects <> (SELECT count(*) FROM version)"
     " OR uploads <> (SELECT count(*) FROM upload)"
     " OR garbage <> (SELECT count(*) FROM garbage)"},
};

static int add_function(struct meta_db *db, const char *name,
                        void (*fn)(sqlite3_context *c, int argc,
                                   sqlite3_value **argv))
{
    return sqlite3_create_function(db->sqlite, name, 1,
                                   SQLITE_UTF8 | SQLITE_DETERMINISTIC, NULL, fn,
                                   NULL, NULL);
}

uint64_t meta_verify_on(struct meta_db *db,
                        void (*report)(void *arg, const char *what), void *arg)
{
    const size_t count = sizeof checks / sizeof checks[0];
    struct verify v = {.db = db, .report = report, .arg = arg};
    struct err err = {{0}};

    stage_begin("checking the database's structure");
    check_integrity(&v);
    if (add_function(db, "run_hi", run_hi) != 0 ||
        add_function(db, "run_lo", run_lo) != 0 ||
        balance_begin(db->sqlite) != 0) {
        defect(&v, sqlite3_errmsg(db->sqlite));
        return v.defects;
    }
    stage_begin("counting references");
    none_of(&v, "", booking);
    for (size_t i = 0; i < count; i++) {
        stage_begin("checking rows, %zu of %zu", i + 1, count);
        none_of(&v, checks[i].what, checks[i].sql);
    }
    stage_begin("checking the audit log");
    if (meta_audit_check_on(db, &err) != 0) {
        defect(&v, err.text);
    }
    return v.defects;
}

static uint64_t verify_one(struct meta *m,
                           void (*report)(void *arg, const char *what),
                           void *arg)
{
    struct meta_db *db;
    struct err err;
    uint64_t defects;

    if (meta_read_begin(m, &db, &err) != 0) {
        report(arg, err.text);
        return 1;
    }
    defects = meta_verify_on(db, report, arg);
    meta_read_end(m, db);
    return defects;
}

uint64_t meta_verify(struct meta *m,
                     void (*report)(void *arg, const char *what), void *arg)
{
    uint64_t defects = 0;

    for (unsigned i = 0; i < meta_partitions(m); i++) {
        defects += verify_one(meta_partition(m, i), report, arg);
    }
    return defects;
}
