#include "meta/db/meta_sql.h"

#define ERASURE_SELECT                                                 \
    "SELECT id, bucket, selector, key, version, field, value, reason," \
    " who, created, state, versions, keys, bytes, held, retained,"     \
    " until, digest, done, entry FROM erasure"

#define DEVICE_GROUP_SELECT \
    "SELECT name, defaults, policy, expires, uses FROM device_group"
#define DEVICE_SELECT                                                    \
    "SELECT d.name, d.number, d.state, d.created, d.enrolled, d.policy," \
    " d.settings, d.expires, d.fingerprint, f.floor, r.seen, r.report"   \
    " FROM device d LEFT JOIN device_floor f USING (number)"             \
    " LEFT JOIN device_report r USING (number)"

/* Of a version, in both tables: what moves between them. */
#define VERSION_COLUMNS                             \
    "bucket, key, seq, size, etag, modified, body," \
    " attrs, flags, lock, retain, tags, name, id"
#define VERSION_GET                                         \
    "SELECT size, etag, modified, body, attrs, seq, flags," \
    " lock, retain, tags, name, id FROM "

/* Another than ?2 of the same account, which is all up to the '/'. */
#define IS_ALIKE                                     \
    " WHERE name = ?1 COLLATE NOCASE AND name <> ?2" \
    " AND substr(name, 1, instr(name, '/')) ="       \
    " substr(?1, 1, instr(?1, '/'))"

#define SELECT_KEYS                                          \
    "SELECT id, user, secret, created, terms, used, service" \
    " FROM access_key LEFT JOIN key_terms USING (id)"

#define SERVER_COLUMNS                                                    \
    "SELECT s.id, s.name, address, endpoint, z.name, zone, roles, state," \
    " joined, fingerprint, format, generation FROM server s JOIN zone z"  \
    " ON z.id = s.zone LEFT JOIN server_key k ON k.server = s.id"

#define REPLICA_KEY "bucket, key, modified, site, origin"
#define REPLICA_AT \
    " FROM replica WHERE bucket = ?1 AND key = ?2 AND modified = ?3"
#define REPLICA_GET \
    "SELECT site, origin, version, tags, hold, removed" REPLICA_AT

#define USAGE_COLUMNS "bytes, objects, versions, markers, uploads, upload_bytes"
#define PARTS_BYTES "SELECT CAST(total(size) AS INTEGER) FROM part"
#define AFTER_KEY " WHERE (bucket, key) > (?1, ?2)"
#define IS_LIMITED "min(a.bytes, a.objects) < 9223372036854775807"
#define NAME_OF_BUCKET "(SELECT name FROM bucket WHERE id = ?1)"

/* Column version of table version is 0: of the time before history. */
const char *const meta_sql[STMT_COUNT] = {
    [STMT_BEGIN] = "BEGIN IMMEDIATE",
    [STMT_COMMIT] = "COMMIT",
    [STMT_ROLLBACK] = "ROLLBACK",
    [STMT_READ] = "BEGIN",
    [STMT_STATE_GET] =
        "SELECT applied, buckets, objects, uploads, garbage, timeline, changed"
        " FROM state",
    [STMT_STATE_SET] =
        "UPDATE state SET applied = ?1, buckets = ?2, objects = ?3,"
        " uploads = ?4, garbage = ?5, timeline = ?6, changed = ?7",
    [STMT_BUCKET_ID] =
        "SELECT id, flags, due, shared FROM bucket WHERE name = ?1",
    [STMT_BUCKET_DUE] = "UPDATE bucket SET due = ?2 WHERE id = ?1",
    [STMT_BUCKET_SEEN] =
        "UPDATE bucket SET seen = max(seen, ?2, ?3)"
        " WHERE id = ?1 AND seen <= ?3 RETURNING 1",
    [STMT_CHANGED_PUT] = "INSERT INTO changed VALUES (?1, ?2, ?3)",
    [STMT_CHANGED_REMOVE] =
        "DELETE FROM changed WHERE bucket = ?1 AND number <= ?2",
    [STMT_CHANGED_FROM] =
        "SELECT max(number), key FROM changed WHERE bucket = ?1"
        " AND number <= ?2 GROUP BY key HAVING max(number) > ?3 ORDER BY 1",
    [STMT_CHANGED_NEXT] =
        "SELECT ifnull(max(number), 0) FROM (SELECT number FROM changed"
        " WHERE bucket = ?1 ORDER BY number LIMIT ?2)",
    [STMT_DUE_SET] =
        "INSERT INTO due SELECT ?1, ?2, ?3 WHERE"
        " EXISTS (SELECT 1 FROM version WHERE bucket = ?1 AND key = ?2)"
        " OR EXISTS (SELECT 1 FROM history WHERE bucket = ?1 AND key = ?2)"
        " ON CONFLICT (bucket, key) DO UPDATE SET at = excluded.at",
    [STMT_DUE_REMOVE] = "DELETE FROM due WHERE bucket = ?1 AND key = ?2",
    [STMT_DUE_CLEAR] =
        "DELETE FROM due WHERE bucket = ?1 AND key IN"
        " (SELECT key FROM due WHERE bucket = ?1 ORDER BY key LIMIT ?2)",
    [STMT_DUE_ANY] = "SELECT 1 FROM due WHERE bucket = ?1 LIMIT 1",
    [STMT_DUE_FROM] =
        "SELECT at, key FROM due WHERE bucket = ?1 AND at <= ?2"
        " AND (at, key) > (?3, ?4) ORDER BY at, key",
    [STMT_CHANGED_SWEEP] =
        "DELETE FROM changed WHERE bucket = ?1 AND number IN"
        " (SELECT number FROM changed WHERE bucket = ?1 AND number <= ?2"
        " ORDER BY number LIMIT ?3)",
    [STMT_DUE_FORGET] =
        "INSERT INTO due VALUES (-?1, x'', ?2)"
        " ON CONFLICT (bucket, key) DO UPDATE SET at = excluded.at",
    [STMT_DUE_FORGOTTEN] =
        "SELECT -bucket, at FROM due WHERE bucket < 0 ORDER BY bucket LIMIT 1",
    [STMT_BUCKET_FLAGS] = "UPDATE bucket SET flags = ?2 WHERE id = ?1",
    [STMT_BUCKET_HAS_HISTORY] =
        "SELECT 1 FROM history WHERE bucket = ?1"
        " LIMIT 1",
    [STMT_BUCKET_GET] =
        "SELECT name, owner, created, id, due FROM bucket"
        " WHERE name = ?1",
    [STMT_BUCKET_LIST] =
        "SELECT name, owner, created FROM bucket"
        " WHERE name > ?1 ORDER BY name LIMIT ?2",
    [STMT_BUCKET_INSERT] =
        "INSERT INTO bucket (id, name, owner, created, flags)"
        " VALUES (?1, ?2, ?3, ?4, ?5)",
    [STMT_BUCKET_REMOVE] = "DELETE FROM bucket WHERE id = ?1",
    [STMT_BUCKET_HAS_VERSION] =
        "SELECT 1 FROM version WHERE bucket = ?1"
        " LIMIT 1",
    [STMT_BUCKET_HAS_UPLOAD] =
        "SELECT 1 FROM upload WHERE bucket = ?1"
        " LIMIT 1",
    [STMT_CONFIG_LIST] =
        "SELECT kind, value FROM bucket_config"
        " WHERE bucket = ?1 AND kind >= ?2 AND kind <= ?3",
    [STMT_CONFIG_GET] =
        "SELECT value FROM bucket_config WHERE bucket = ?1 AND kind = ?2",
    [STMT_CONFIG_PUT] =
        "INSERT OR REPLACE INTO bucket_config VALUES (?1, ?2, ?3)",
    [STMT_CONFIG_REMOVE] =
        "DELETE FROM bucket_config WHERE bucket = ?1 AND kind = ?2",
    [STMT_CONFIG_CLEAR] = "DELETE FROM bucket_config WHERE bucket = ?1",
    [STMT_HISTORY_GET] =
        VERSION_GET "history WHERE bucket = ?1 AND key = ?2 AND seq = ?3",
    [STMT_HISTORY_GET_NULL] = VERSION_GET
    "history WHERE bucket = ?1 AND key = ?2"
    " AND (flags & 1) <> 0",
    [STMT_HISTORY_NEWEST] = VERSION_GET
    "history WHERE bucket = ?1 AND key = ?2"
    " ORDER BY seq DESC LIMIT 1",
    [STMT_HISTORY_PUT] = "INSERT INTO history (" VERSION_COLUMNS
                         ") VALUES (?1, ?2, ?3, 0, '', ?4, 0, x'', ?5, 0, 0,"
                         " x'', ?6, ?7)",
    [STMT_HISTORY_INSERT] =
        "INSERT INTO history (" VERSION_COLUMNS
        ") VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13,"
        " ?14)",
    /* From version to history, and back. */
    [STMT_HISTORY_TAKE] =
        "INSERT INTO history (" VERSION_COLUMNS ") SELECT " VERSION_COLUMNS
        " FROM version WHERE bucket = ?1 AND key = ?2 AND version = 0",
    [STMT_HISTORY_GIVE] =
        "INSERT INTO version (version, " VERSION_COLUMNS
        ") SELECT 0, " VERSION_COLUMNS
        " FROM history WHERE bucket = ?1 AND key = ?2 AND seq = ?3",
    [STMT_HISTORY_REMOVE] =
        "DELETE FROM history"
        " WHERE bucket = ?1 AND key = ?2 AND seq = ?3",
    [STMT_HISTORY_SET] =
        "UPDATE history SET flags = ?4, lock = ?5, retain = ?6,"
        " tags = ifnull(?7, tags)"
        " WHERE bucket = ?1 AND key = ?2 AND seq = ?3",
    [STMT_HISTORY_ATTRS] =
        "UPDATE history SET attrs = ?5"
        " WHERE bucket = ?1 AND key = ?2 AND seq = ?3 AND attrs = ?4"
        " RETURNING 1",
    [STMT_HISTORY_NAMES] =
        "SELECT h.bucket, b.name, h.key, h.body, o.kind, h.seq"
        " FROM history h JOIN bucket b ON b.id = h.bucket"
        " LEFT JOIN body o ON o.id = h.body"
        " WHERE (h.bucket, h.key) >= (?1, ?2)"
        " AND ((h.bucket, h.key) > (?1, ?2) OR h.seq < ?3)"
        " ORDER BY h.bucket, h.key, h.seq DESC LIMIT ?4",
    [STMT_HISTORY_FROM] =
        "SELECT key, size, modified, etag, attrs, seq, flags, NULL, name, id"
        " FROM history WHERE bucket = ?1 AND key >= ?2"
        " ORDER BY key, seq DESC",
    [STMT_HISTORY_OF] =
        "SELECT key, size, modified, etag, attrs, seq, flags, NULL, name, id"
        " FROM history WHERE bucket = ?1 AND key = ?2 AND seq < ?3"
        " ORDER BY seq DESC",
    [STMT_VERSION_SET] =
        "UPDATE version SET flags = ?4, lock = ?5, retain = ?6,"
        " tags = ifnull(?7, tags)"
        " WHERE bucket = ?1 AND key = ?2 AND version = 0 AND seq = ?3",
    [STMT_VERSION_ATTRS] =
        "UPDATE version SET attrs = ?5"
        " WHERE bucket = ?1 AND key = ?2 AND version = 0 AND seq = ?3"
        " AND attrs = ?4 RETURNING 1",
    [STMT_VERSION_GET] = VERSION_GET
    "version"
    " WHERE bucket = ?1 AND key = ?2 AND version = 0",
    [STMT_VERSION_PUT] =
        "INSERT OR REPLACE INTO version (version, " VERSION_COLUMNS
        ") VALUES (0, ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13,"
        " ?14)",
    [STMT_VERSION_REMOVE] =
        "DELETE FROM version"
        " WHERE bucket = ?1 AND key = ?2 AND version = 0",
    [STMT_VERSION_FROM] =
        "SELECT key, size, modified, etag, attrs, seq, flags, tags, name, id"
        " FROM version WHERE bucket = ?1 AND key >= ?2"
        " ORDER BY key, version",
    [STMT_VERSION_NAMES] =
        "SELECT v.bucket, b.name, v.key, v.body, o.kind"
        " FROM version v JOIN bucket b ON b.id = v.bucket"
        " JOIN body o ON o.id = v.body"
        " WHERE (v.bucket, v.key) > (?1, ?2)"
        " ORDER BY v.bucket, v.key LIMIT ?3",
    [STMT_BODY_GET] = "SELECT kind, parts, content FROM body WHERE id = ?1",
    [STMT_BODY_HEAD] = "SELECT kind, parts, refs FROM body WHERE id = ?1",
    [STMT_BODY_INSERT] = "INSERT INTO body VALUES (?1, 1, ?2, ?3, ?4)",
    [STMT_BODY_REFS] = "UPDATE body SET refs = refs + ?2 WHERE id = ?1",
    [STMT_BODY_REMOVE] = "DELETE FROM body WHERE id = ?1",
    [STMT_PART_HEAD] =
        "SELECT offset, size, etag FROM part"
        " WHERE body = ?1 AND number = ?2",
    [STMT_PART_GET] =
        "SELECT number, offset, size, modified, etag, checksum,"
        " kind, content FROM part"
        " WHERE body = ?1 AND number = ?2",
    [STMT_PART_PUT] =
        "INSERT INTO part"
        " VALUES (?1, ?2, 0, ?3, ?4, ?5, ?6, ?7, ?8)",
    [STMT_PART_PLACE] =
        "UPDATE part SET number = ?3, offset = ?4"
        " WHERE body = ?1 AND number = ?2",
    [STMT_PART_RUNS] =
        "SELECT kind, content, number FROM part"
        " WHERE body = ?1 AND number > ?2 ORDER BY number"
        " LIMIT ?3",
    [STMT_BODY_CONTENT] =
        "UPDATE body SET kind = 2, content = ?2"
        " WHERE id = ?1",
    [STMT_PART_CONTENT] =
        "UPDATE part SET kind = 2, content = ?3,"
        " checksum = ifnull(?4, checksum) WHERE body = ?1 AND number = ?2",
    [STMT_CONFIG_ALL] =
        "SELECT value FROM bucket_config WHERE kind = ?1"
        " AND bucket <> 0", /* there kinds are partitions */
    [STMT_RECORD_LIST] =
        "SELECT name, value FROM bucket JOIN bucket_config"
        " ON bucket_config.bucket = id AND kind = ?1 ORDER BY name",
    [STMT_GONE_WATCH] = "INSERT OR IGNORE INTO gone VALUES (?1, 0, 0, 0)",
    [STMT_GONE_PUT] =
        "INSERT INTO gone VALUES (?1, ?2, ?3, ?4)"
        " ON CONFLICT DO UPDATE SET time = max(time, ?4)",
    [STMT_GONE_GET] =
        "SELECT 1 FROM gone WHERE bucket = ?1 AND key = ?2 AND version = ?3"
        " AND (version <> 1 OR time >= ?4)", /* 1 is the null version */
    [STMT_GONE_CLEAR] =
        "DELETE FROM gone WHERE (bucket, key, version) IN"
        " (SELECT bucket, key, version FROM gone WHERE bucket = ?1 LIMIT ?2)",
    [STMT_BUCKETS_TOLD] =
        "SELECT name, owner, created FROM bucket"
        " WHERE name > ?1 AND id IN (SELECT bucket FROM bucket_config"
        " WHERE kind IN (13, 14, 16, 19)) ORDER BY name LIMIT ?2",
    [STMT_PART_REMOVE] = "DELETE FROM part WHERE body = ?1 AND number = ?2",
    [STMT_PARTS_REMOVE] = "DELETE FROM part WHERE body = ?1",
    [STMT_PART_LIST] =
        "SELECT number, offset, size, modified, etag, checksum,"
        " kind, content FROM part"
        " WHERE body = ?1 AND number > ?2 ORDER BY number"
        " LIMIT ?3",
    [STMT_PART_LIST_HEADS] =
        "SELECT number, offset, size, modified, etag,"
        " checksum FROM part"
        " WHERE body = ?1 AND number > ?2 ORDER BY number"
        " LIMIT ?3",
    [STMT_UPLOAD_HEAD] =
        "SELECT bucket, key, body, created, flags, lock, retain, tags"
        " FROM upload"
        " WHERE id = ?1",
    [STMT_UPLOAD_GET] =
        "SELECT u.id, b.name, u.key, u.created, u.attrs"
        " FROM upload u JOIN bucket b ON b.id = u.bucket"
        " WHERE u.id = ?1",
    [STMT_UPLOAD_INSERT] =
        "INSERT INTO upload (id, bucket, key, created, body, attrs,"
        " flags, lock, retain, tags)"
        " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10)",
    [STMT_UPLOAD_REMOVE] = "DELETE FROM upload WHERE id = ?1",
    [STMT_UPLOAD_FROM] =
        "SELECT key, created, id, attrs FROM upload"
        " WHERE bucket = ?1 AND key >= ?2"
        " ORDER BY key, created, id",
    [STMT_UPLOAD_AFTER] =
        "SELECT key, created, id, attrs FROM upload"
        " WHERE bucket = ?1"
        " AND (key, created, id) > (?2, ?3, ?4)"
        " ORDER BY key, created, id",
    [STMT_UPLOAD_OLDER] =
        "SELECT u.id, b.name, u.key, u.created, u.attrs"
        " FROM upload u JOIN bucket b ON b.id = u.bucket"
        " WHERE u.created < ?1"
        " ORDER BY u.created, u.id LIMIT ?2",
    [STMT_UPLOAD_BODIES] =
        "SELECT u.id, b.name, u.key, u.body"
        " FROM upload u JOIN bucket b ON b.id = u.bucket"
        " WHERE u.id > ?1 ORDER BY u.id LIMIT ?2",
    [STMT_RUN_GET] = "SELECT refs, garbage FROM run WHERE hi = ?1 AND lo = ?2",
    [STMT_RUN_INSERT] = "INSERT INTO run VALUES (?1, ?2, 1, 0)",
    [STMT_RUN_REFS] =
        "UPDATE run SET refs = ?3, garbage = ?4"
        " WHERE hi = ?1 AND lo = ?2",
    [STMT_RUN_REMOVE] = "DELETE FROM run WHERE hi = ?1 AND lo = ?2",
    [STMT_BUNDLED_PUT] = "INSERT INTO bundled VALUES (?1, ?2, ?3)",
    [STMT_BUNDLED_REMOVE] =
        "DELETE FROM bundled WHERE hi = ?1 AND lo = ?2 AND body = ?3",
    [STMT_BUNDLED_LIST] =
        "SELECT b.id, b.content FROM bundled JOIN body b ON b.id = body"
        " WHERE hi = ?1 AND lo = ?2",
    [STMT_HOLLOW_ADD] =
        "INSERT INTO hollow VALUES (?1, ?2, ?3, ?3 * 100 / ?4)"
        " ON CONFLICT DO UPDATE SET dead = dead + ?3,"
        " share = max(share, (dead + ?3) * 100 / ?4)",
    [STMT_HOLLOW_REMOVE] = "DELETE FROM hollow WHERE hi = ?1 AND lo = ?2",
    [STMT_HOLLOW_LIST] =
        "SELECT hi, lo, share FROM hollow WHERE share >= ?1"
        " ORDER BY share DESC LIMIT ?2",
    [STMT_HOLLOW_BETWEEN] =
        "SELECT hi, lo, share FROM hollow WHERE hi > ?1 AND hi < ?2"
        " ORDER BY hi LIMIT ?3",
    [STMT_HOLLOW_RAISE] =
        "UPDATE hollow SET share = max(share, ?3) WHERE hi = ?1 AND lo = ?2",
    [STMT_LEFT_PUT] =
        "INSERT OR REPLACE INTO bundle_left VALUES (?1, ?2, ?3, ?4)",
    [STMT_LEFT_OF_BODY] =
        "SELECT hi, lo FROM bundle_left WHERE body = ?1 AND needed >= ?2",
    [STMT_LEFT_REMOVE] =
        "DELETE FROM bundle_left WHERE hi = ?1 AND lo = ?2 AND body = ?3",
    [STMT_LEFT_FORGET] = "DELETE FROM bundle_left WHERE hi = ?1 AND lo = ?2",
    [STMT_LEFT_DOUBTFUL] =
        "SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM run WHERE hi = ?1 AND lo = "
        "?2)"
        " OR EXISTS (SELECT 1 FROM bundle_left"
        " WHERE hi = ?1 AND lo = ?2 AND body IN (0, ?3))",
    [STMT_KEPT_SET] =
        "UPDATE garbage SET since = since % " META_SQL_KEPT " + " META_SQL_KEPT
        " * (EXISTS (SELECT 1 FROM bundle_left"
        "  WHERE hi = ?1 AND lo = ?2 AND needed)"
        " AND NOT EXISTS (SELECT 1 FROM bundle_left"
        "  WHERE hi = ?1 AND lo = ?2 AND body = 0))"
        " WHERE id = (SELECT garbage FROM run WHERE hi = ?1 AND lo = ?2)",
    [STMT_KEPT_LIST] =
        "SELECT id, manifest FROM garbage WHERE since >= " META_SQL_KEPT
        " AND since < " META_SQL_KEPT " + ?1 ORDER BY since, id LIMIT ?2",
    [STMT_FORGOTTEN_GET] = "SELECT hi FROM bundle_forgotten",
    [STMT_FORGOTTEN_SET] =
        "INSERT INTO bundle_forgotten VALUES (1, ?1)"
        " ON CONFLICT DO UPDATE SET hi = max(hi, ?1)",
    [STMT_AWAY_GET] =
        "SELECT state, refs, missing FROM away WHERE place = ?1 AND id = ?2",
    [STMT_AWAY_INSERT] = "INSERT INTO away VALUES (?1, ?2, ?3, 0, 0, ?4, ?5)",
    [STMT_AWAY_SET] =
        "UPDATE away SET state = ?3, refs = ?4, missing = ?5,"
        " since = ifnull(?6, since) WHERE place = ?1 AND id = ?2",
    [STMT_AWAY_REMOVE] = "DELETE FROM away WHERE place = ?1 AND id = ?2",
    [STMT_AWAY_FROM] =
        "SELECT id, state, missing, manifest FROM away"
        " WHERE place = ?1 AND id >= ?2 ORDER BY id LIMIT ?3",
    [STMT_AWAY_UNUSED] =
        "SELECT id, state, missing, manifest FROM away INDEXED BY away_unused"
        " WHERE place = ?1 AND refs = 0 AND state = ?2 AND since < ?3"
        " ORDER BY since LIMIT ?4",
    [STMT_AWAY_COUNT_ADD] =
        "INSERT INTO away_count VALUES (?1, ?2, ?3, ?4, ?5)"
        " ON CONFLICT (place) DO UPDATE SET runs = runs + ?2,"
        " bytes = bytes + ?3, unused = unused + ?4, missing = missing + ?5",
    [STMT_AWAY_COUNT_GET] =
        "SELECT runs, bytes, unused, missing FROM away_count"
        " WHERE ?1 IS NULL OR place = ?1",
    [STMT_BODY_AWAY] =
        "SELECT 1 FROM (SELECT kind, content FROM body WHERE id = ?1"
        " UNION ALL SELECT kind, content FROM part WHERE body = ?1)"
        " WHERE kind = 2 AND " META_SQL_IS_AWAY " LIMIT 1",
    [STMT_BODY_CLONE] =
        "INSERT INTO body SELECT ?2, 1, kind, parts, content FROM body"
        " WHERE id = ?1",
    [STMT_TWIN_INSERT] =
        "INSERT OR IGNORE INTO twin VALUES"
        " (?2, coalesce((SELECT family FROM twin WHERE body = ?1), ?1)),"
        " (?1, ?1)",
    [STMT_TWIN_OTHER] =
        "SELECT 1 FROM twin WHERE body <> ?1"
        " AND family = (SELECT family FROM twin WHERE body = ?1) LIMIT 1",
    [STMT_TWIN_REMOVE] = "DELETE FROM twin WHERE body = ?1",
    [STMT_PARTS_CLONE] =
        "INSERT INTO part SELECT ?2, number, offset, size, etag, modified,"
        " checksum, kind, content FROM part WHERE body = ?1",
    [STMT_VERSION_PLACE] =
        "UPDATE version SET body = ?4, attrs = ?5"
        " WHERE bucket = ?1 AND key = ?2 AND version = 0 AND seq = ?3",
    [STMT_HISTORY_PLACE] =
        "UPDATE history SET body = ?4, attrs = ?5"
        " WHERE bucket = ?1 AND key = ?2 AND seq = ?3",
    [STMT_CLASS_LIST] = "SELECT name, document FROM class ORDER BY name",
    [STMT_CLASS_PUT] = "INSERT OR REPLACE INTO class VALUES (?1, ?2, ?3)",
    [STMT_CLASS_REMOVE] = "DELETE FROM class WHERE name = ?1",
    [STMT_CLASS_OF_REMOTE] = "SELECT 1 FROM class WHERE remote = ?1",
    [STMT_GARBAGE_INSERT] =
        "INSERT INTO garbage (since, manifest)"
        " VALUES (?1, ?2)",
    [STMT_GARBAGE_SET_BACK] =
        "UPDATE garbage SET since = ?1 + (since & " META_SQL_KEPT
        ")"
        " WHERE since > ?1 AND since % " META_SQL_KEPT " > ?1",
    [STMT_UPLOAD_SET_BACK] =
        "UPDATE upload SET created = ?1 WHERE created > ?1",
    [STMT_TOKEN_SET_BACK] =
        "UPDATE token SET expires = ?1 + expires - created, created = ?1"
        " WHERE created > ?1",
    [STMT_GARBAGE_GET] = "SELECT manifest FROM garbage WHERE id = ?1",
    [STMT_GARBAGE_REMOVE] = "DELETE FROM garbage WHERE id = ?1",
    [STMT_GARBAGE_LIST] =
        "SELECT id, manifest FROM garbage"
        " WHERE since < ?1 ORDER BY since, id LIMIT ?2",
    [STMT_LAYOUT_GET] =
        "SELECT epoch, content FROM layout"
        " ORDER BY epoch DESC LIMIT 1",
    [STMT_LAYOUT_CLEAR] = "DELETE FROM layout",
    [STMT_LAYOUT_INSERT] = "INSERT INTO layout VALUES (?1, ?2)",
    [STMT_CLUSTER_GET] =
        "SELECT id, created, revision, next_server, next_drive,"
        " next_zone FROM cluster",
    [STMT_CLUSTER_INSERT] =
        "INSERT INTO cluster VALUES (1, ?1, ?2, 0, 1, 0, 1)",
    [STMT_CLUSTER_SET] =
        "UPDATE cluster SET revision = ?1, next_server = ?2,"
        " next_drive = ?3, next_zone = ?4",
    [STMT_ZONE_ID] = "SELECT id FROM zone WHERE name = ?1",
    [STMT_ZONE_INSERT] = "INSERT INTO zone VALUES (?1, ?2)",
    [STMT_SERVER_GET] = SERVER_COLUMNS " WHERE s.id = ?1",
    [STMT_SERVER_LIST] = SERVER_COLUMNS " ORDER BY s.id",
    [STMT_SERVER_HEAD] = "SELECT state, roles FROM server WHERE id = ?1",
    [STMT_SERVER_BY_KEY] =
        "SELECT id, state, token FROM server WHERE fingerprint = ?1",
    [STMT_SERVER_BY_NAME] =
        "SELECT id FROM server WHERE name = ?1 AND state <> 2",
    [STMT_SERVER_BY_ADDRESS] =
        "SELECT id FROM server WHERE address = ?1 AND state <> 2",
    [STMT_SERVER_COUNT] = "SELECT count(*) FROM server WHERE state <> 2",
    [STMT_SERVER_ZONES] =
        "SELECT DISTINCT z.name FROM server s JOIN zone z ON z.id = s.zone"
        " WHERE s.state <> 2",
    [STMT_SERVER_FORMAT] = "SELECT min(format) FROM server WHERE state <> 2",
    [STMT_SERVER_META_COUNT] =
        "SELECT count(*) FROM server WHERE state <> 2 AND (roles & 4) <> 0",
    [STMT_USER_GET] = "SELECT name, created, policy FROM user WHERE name = ?1",
    [STMT_USER_LIST] = "SELECT name, created, policy FROM user ORDER BY name",
    [STMT_USER_PUT] =
        "INSERT INTO user VALUES (?1, ?2, ?3)"
        " ON CONFLICT (name) DO UPDATE SET policy = ?3",
    [STMT_USER_REMOVE] = "DELETE FROM user WHERE name = ?1",
    [STMT_USER_RENAME] = "UPDATE user SET name = ?2 WHERE name = ?1",
    [STMT_KEYS_RENAME] = "UPDATE access_key SET user = ?2 WHERE user = ?1",
    [STMT_GROUPS_RENAME] = "UPDATE group_member SET user = ?2 WHERE user = ?1",
    [STMT_USER_THERE] = "SELECT 1 FROM user WHERE name = ?1",
    [STMT_USER_ALIKE] = "SELECT 1 FROM user" IS_ALIKE,
    [STMT_GROUP_ALIKE] = "SELECT 1 FROM user_group" IS_ALIKE,
    [STMT_GROUP_GET] =
        "SELECT name, created, policy FROM user_group WHERE name = ?1",
    [STMT_GROUP_RENAME] = "UPDATE user_group SET name = ?2 WHERE name = ?1",
    [STMT_MEMBERS_RENAME] =
        "UPDATE group_member SET user_group = ?2 WHERE user_group = ?1",
    [STMT_GROUPS_BELOW_REMOVE] = /* '0' follows '/' */
    "DELETE FROM user_group WHERE name > ?1 || '/' AND name < ?1 || '0'",
    [STMT_GROUP_THERE] = "SELECT 1 FROM user_group WHERE name = ?1",
    [STMT_GROUP_LIST] =
        "SELECT name, created, policy FROM user_group ORDER BY name",
    [STMT_GROUP_PUT] =
        "INSERT INTO user_group VALUES (?1, ?2, ?3)"
        " ON CONFLICT (name) DO UPDATE SET policy = ?3",
    [STMT_GROUP_REMOVE] = "DELETE FROM user_group WHERE name = ?1",
    [STMT_GROUP_EMPTY] = "DELETE FROM group_member WHERE user_group = ?1",
    [STMT_GROUP_MEMBERS] =
        "SELECT u.name, u.created, u.policy FROM group_member m"
        " JOIN user u ON u.name = m.user"
        " WHERE m.user_group = ?1 ORDER BY u.name",
    [STMT_GROUP_HAS] =
        "SELECT 1 FROM group_member WHERE user_group = ?1 AND user = ?2",
    [STMT_GROUP_JOIN] = "INSERT INTO group_member VALUES (?2, ?1)",
    [STMT_GROUP_LEAVE] =
        "DELETE FROM group_member WHERE user_group = ?1 AND user = ?2",
    [STMT_GROUPS_OF] =
        "SELECT g.name, g.created, g.policy FROM group_member m"
        " JOIN user_group g ON g.name = m.user_group"
        " WHERE m.user = ?1 ORDER BY g.name",
    [STMT_GROUPS_COUNT] = "SELECT count(*) FROM group_member WHERE user = ?1",
    [STMT_GROUPS_LEAVE] = "DELETE FROM group_member WHERE user = ?1",
    [STMT_USER_BELOW] = /* '0' follows '/' */
    "SELECT 1 FROM user WHERE name > ?1 || '/' AND name < ?1 || '0'"
    " LIMIT 1",
    [STMT_BUCKET_OWNED] = "SELECT 1 FROM bucket WHERE owner = ?1 LIMIT 1",
    [STMT_KEY_GET] = SELECT_KEYS " WHERE id = ?1",
    [STMT_KEY_LIST] = SELECT_KEYS " WHERE user = ?1 ORDER BY id",
    [STMT_ACCOUNT_GET] = "SELECT name FROM account WHERE number = ?1",
    [STMT_ACCOUNT_PUT] = "INSERT INTO account VALUES (?1, ?2, ?3)",
    [STMT_KEY_PUT] = "INSERT INTO access_key VALUES (?1, ?2, ?3, ?4)",
    [STMT_KEY_REMOVE] = "DELETE FROM access_key WHERE id = ?1",
    [STMT_KEYS_REMOVE] = "DELETE FROM access_key WHERE user = ?1",
    [STMT_KEY_SECRET_SET] = "UPDATE access_key SET secret = ?2 WHERE id = ?1",
    [STMT_KEY_TERMS_SET] =
        "INSERT INTO key_terms VALUES (?1, ?2, 0, '')"
        " ON CONFLICT (id) DO UPDATE SET terms = ?2",
    [STMT_KEY_USED_SET] =
        "INSERT INTO key_terms VALUES (?1, x'', ?2, ?3) ON CONFLICT (id)"
        " DO UPDATE SET used = ?2, service = ?3 WHERE used < ?2",
    [STMT_KEY_TERMS_REMOVE] = "DELETE FROM key_terms WHERE id = ?1",
    [STMT_KEYS_TERMS_REMOVE] =
        "DELETE FROM key_terms"
        " WHERE id IN (SELECT id FROM access_key WHERE user = ?1)",
    [STMT_MASTER_KEY_LIST] =
        "SELECT name, number, created, disabled, wrapped FROM master_key"
        " ORDER BY name, number",
    [STMT_MASTER_KEY_NEWEST] =
        "SELECT number, disabled FROM master_key WHERE name = ?1"
        " ORDER BY number DESC LIMIT 1",
    [STMT_MASTER_KEY_COUNT] = "SELECT count(*) FROM master_key",
    [STMT_MASTER_KEY_PUT] = "INSERT INTO master_key VALUES (?1, ?2, ?3, 0, ?4)",
    [STMT_MASTER_KEY_STATE] =
        "UPDATE master_key SET disabled = ?2 WHERE name = ?1",
    [STMT_MASTER_KEY_REWRAP] =
        "UPDATE master_key SET wrapped = ?3 WHERE name = ?1 AND number = ?2",
    [STMT_ROOT_KEY_GET] = "SELECT mark, changed, entry FROM root_key",
    [STMT_ROOT_KEY_SET] =
        "INSERT OR REPLACE INTO root_key VALUES (1, ?1, ?2, ?3)",

    [STMT_ERASURE_GET] = ERASURE_SELECT " WHERE id = ?1",
    [STMT_ERASURE_LIST] = ERASURE_SELECT " WHERE id > ?1 ORDER BY id LIMIT ?2",
    [STMT_ERASURE_OPEN] = "SELECT count(*) FROM erasure WHERE state IN (1, 2)",
    [STMT_ERASURE_PENDING] = ERASURE_SELECT
    " WHERE state IN (1, 2) AND id > ?1 ORDER BY id LIMIT ?2",
    [STMT_ERASURE_INSERT] =
        "INSERT INTO erasure (id, bucket, selector, key, version, field,"
        " value, reason, who, created, state, versions, keys, bytes, held,"
        " retained, until, digest, done, entry) VALUES ("
        " (SELECT max(ifnull(max(id), 0), (SELECT ifnull(max(erasures), 0)"
        " FROM restored)) + 1 FROM erasure), ?1, ?2, ?3, ?4, ?5,"
        " ?6, ?7, ?8, ?9, 1, 0, 0, 0, 0, 0, 0, ?10, 0, 0) RETURNING id",
    [STMT_ERASURE_SHARE] =
        "INSERT OR IGNORE INTO erasure (id, bucket, selector, key, version,"
        " field, value, reason, who, created, state, versions, keys, bytes,"
        " held, retained, until, digest, done, entry) VALUES (?1, ?2, 0, x'',"
        " ?3, '', '', '', '', 0, 1, 0, 0, 0, 0, 0, 0, zeroblob(32), 0, 0)",
    [STMT_ERASURE_SET] =
        "UPDATE erasure SET state = ?2, versions = ?3, keys = ?4, bytes = ?5,"
        " held = ?6, retained = ?7, until = ?8, digest = ?9, done = ?10,"
        " entry = ?11 WHERE id = ?1",
    [STMT_ERASURE_LAST] =
        "SELECT ifnull(max(entry), 0) FROM"
        " (SELECT entry FROM erasure UNION ALL SELECT entry FROM root_key"
        " UNION ALL SELECT entry FROM secrets)",
    [STMT_ERASED_INSERT] =
        "INSERT INTO erased VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
    [STMT_ERASED_LIST] =
        "SELECT key, version, size, etag, how FROM erased"
        " WHERE request = ?1 ORDER BY n",
    [STMT_ERASE_CLEAN_SET] =
        "INSERT INTO erase_clean VALUES (?1, ?2) ON CONFLICT (server)"
        " DO UPDATE SET upto = max(upto, excluded.upto)",
    [STMT_ERASE_CLEAN_LIST] = "SELECT server, upto FROM erase_clean",

    [STMT_DEVICE_GET] = DEVICE_SELECT " WHERE d.name = ?1",
    [STMT_DEVICE_BY_NUMBER] = DEVICE_SELECT
    " WHERE d.number = ?1"
    " AND d.number <> 0",
    [STMT_DEVICE_LIST] = DEVICE_SELECT
    " WHERE d.name > ?1"
    " ORDER BY d.name LIMIT ?2",
    [STMT_DEVICE_BY_CODE] =
        "SELECT name, number, expires FROM device"
        " WHERE code = ?1 AND code IS NOT NULL",
    [STMT_DEVICE_BY_KEY] =
        "SELECT name FROM device"
        " WHERE fingerprint = ?1 AND fingerprint IS NOT NULL",
    [STMT_DEVICE_INSERT] =
        "INSERT INTO device VALUES (?1, 0, 0, ?2, 0, ?3, ?4, ?5, ?6, NULL)",
    [STMT_DEVICE_SET] =
        "UPDATE device SET policy = ?2, settings = ?3 WHERE name = ?1",
    [STMT_DEVICE_CODE] =
        "UPDATE device SET code = ?2, expires = ?3 WHERE name = ?1",
    [STMT_DEVICE_ENROLL] =
        "UPDATE device SET number = ?2, state = ?3, enrolled = ?4,"
        " fingerprint = ?5, code = NULL, expires = 0 WHERE name = ?1",
    [STMT_DEVICE_KEY] =
        "UPDATE device SET fingerprint = ?2 WHERE number = ?1"
        " AND number <> 0",
    [STMT_DEVICE_REVOKE] =
        "UPDATE device SET state = ?2, code = NULL,"
        " expires = 0 WHERE name = ?1",
    [STMT_DEVICE_REMOVE] = "DELETE FROM device WHERE name = ?1",
    [STMT_DEVICE_STATE] =
        "SELECT d.state, f.floor FROM device d"
        " LEFT JOIN device_floor f USING (number)"
        " WHERE d.number = ?1 AND d.number <> 0",
    [STMT_MARK_GET] =
        "SELECT mark FROM delivered_mark WHERE device = ?1 AND sequence = ?2",
    [STMT_MARK_INSERT] = "INSERT INTO delivered_mark VALUES (?1, ?2, ?3)",
    [STMT_MARK_BELOW] =
        "DELETE FROM delivered_mark WHERE device = ?1 AND sequence < ?2",
    [STMT_DEVICE_GROUP_GET] = DEVICE_GROUP_SELECT " WHERE name = ?1",
    [STMT_DEVICE_GROUP_LIST] = DEVICE_GROUP_SELECT " ORDER BY name",
    [STMT_DEVICE_GROUP_BY_CODE] = DEVICE_GROUP_SELECT " WHERE code = ?1",
    [STMT_DEVICE_GROUP_PUT] =
        "INSERT INTO device_group VALUES (?1, ?2, ?3, NULL, 0, 0)"
        " ON CONFLICT (name) DO UPDATE SET"
        " defaults = iif(length(?2) > 0, ?2, defaults),"
        " policy = iif(length(?3) > 0, ?3, policy)",
    [STMT_DEVICE_GROUP_CODE] =
        "UPDATE device_group SET code = ?2, expires = ?3, uses = ?4"
        " WHERE name = ?1",
    [STMT_DEVICE_GROUP_USE] =
        "UPDATE device_group SET uses = uses - 1 WHERE code = ?1",
    [STMT_DEVICE_GROUP_REMOVE] = "DELETE FROM device_group WHERE name = ?1",
    [STMT_FLOOR_GET] = "SELECT floor FROM device_floor WHERE number = ?1",
    [STMT_FLOOR_SET] =
        "INSERT INTO device_floor VALUES (?1, ?2)"
        " ON CONFLICT (number) DO UPDATE SET floor = ?2",
    [STMT_FLOOR_REMOVE] = "DELETE FROM device_floor WHERE number = ?1",
    [STMT_REPORT_SET] =
        "INSERT INTO device_report VALUES (?1, ?2, ?3)"
        " ON CONFLICT (number) DO UPDATE SET seen = ?2, report = ?3",
    [STMT_REPORT_REMOVE] = "DELETE FROM device_report WHERE number = ?1",
    [STMT_DELIVERED_GET] =
        "SELECT 1 FROM delivered WHERE device = ?1 AND sequence = ?2",
    [STMT_DELIVERED_INSERT] = "INSERT INTO delivered VALUES (?1, ?2)",
    [STMT_DELIVERED_BELOW] =
        "DELETE FROM delivered WHERE device = ?1 AND sequence < ?2",
    [STMT_CLOCK_GET] = "SELECT ms FROM clock",
    [STMT_CLOCK_SET] = "INSERT OR REPLACE INTO clock VALUES (1, ?1)",
    [STMT_CLOCK_LATEST_GET] = "SELECT ms FROM clock_latest",
    [STMT_CLOCK_LATEST_SET] =
        "INSERT OR REPLACE INTO clock_latest VALUES (1, ?1)",
    [STMT_CLOCK_LATEST_REMOVE] = "DELETE FROM clock_latest",
    [STMT_SERVER_OTHER_META] =
        "SELECT id FROM server WHERE id <> ?1 AND state <> 2"
        " AND (roles & 4) <> 0 LIMIT 1",
    [STMT_SERVER_INSERT] =
        "INSERT INTO server"
        " VALUES (?1, ?2, ?3, ?4, ?5, ?6, 0, ?7, ?8, ?9, ?10)",
    [STMT_SERVER_UPDATE] =
        "UPDATE server SET address = ifnull(?2, address),"
        " endpoint = ifnull(?3, endpoint), zone = ifnull(?4, zone),"
        " roles = ifnull(?5, roles), format = ifnull(?6, format)"
        " WHERE id = ?1",
    [STMT_SERVER_STATE] = "UPDATE server SET state = ?2 WHERE id = ?1",
    [STMT_DRIVE_LIST] =
        "SELECT d.id, d.server, d.weight, d.state, d.uuid, d.added,"
        " s.state, s.zone FROM drive d JOIN server s ON s.id = d.server"
        " ORDER BY d.id",
    [STMT_DRIVE_HEAD] = "SELECT state, weight FROM drive WHERE id = ?1",
    [STMT_DRIVE_BY_UUID] =
        "SELECT id, server, state FROM drive WHERE uuid = ?1",
    [STMT_DRIVE_COUNT] = "SELECT count(*) FROM drive WHERE state <> 2",
    [STMT_DRIVE_COUNT_OF] =
        "SELECT count(*) FROM drive WHERE server = ?1 AND state <> 2",
    [STMT_DRIVE_INSERT] = "INSERT INTO drive VALUES (?1, ?2, ?3, 0, ?4, ?5)",
    [STMT_DRIVE_STATE] = "UPDATE drive SET state = ?2 WHERE id = ?1",
    [STMT_DRIVE_WEIGHT] = "UPDATE drive SET weight = ?2 WHERE id = ?1",
    [STMT_DRIVES_REMOVE] =
        "UPDATE drive SET state = 2 WHERE server = ?1 AND state <> 2",
    [STMT_TOKEN_GET] = "SELECT expires, uses FROM token WHERE hash = ?1",
    [STMT_TOKEN_LIST] =
        "SELECT hash, created, expires, uses, note FROM token"
        " ORDER BY created, hash",
    [STMT_TOKEN_COUNT] = "SELECT count(*) FROM token",
    [STMT_TOKEN_INSERT] = "INSERT INTO token VALUES (?1, ?2, ?3, ?4, ?5)",
    [STMT_TOKEN_USE] = "UPDATE token SET uses = uses - 1 WHERE hash = ?1",
    [STMT_TOKEN_REMOVE] = "DELETE FROM token WHERE hash = ?1",
    [STMT_TOKEN_SWEEP] = "DELETE FROM token WHERE expires < ?1 OR uses = 0",

    [STMT_AUDIT_STATE_GET] =
        "SELECT number, hash, base, level, hash_keys, keep FROM audit_state",
    [STMT_AUDIT_STATE_SET] =
        "UPDATE audit_state SET number = ?1, hash = ?2, base = ?3",
    [STMT_AUDIT_SETTINGS] =
        "UPDATE audit_state SET level = ?1, hash_keys = ?2, keep = ?3",
    [STMT_AUDIT_INSERT] = "INSERT INTO audit VALUES (?1, ?2, ?3)",
    [STMT_AUDIT_HASH_OF] = "SELECT hash FROM audit WHERE number = ?1",
    [STMT_AUDIT_LIST] =
        "SELECT hash, content FROM audit WHERE number > ?1"
        " ORDER BY number LIMIT ?2",
    [STMT_AUDIT_CUT] = "DELETE FROM audit WHERE number <= ?1",
    [STMT_AUDIT_POINT_PUT] =
        "INSERT OR REPLACE INTO audit_checkpoint"
        " VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
    [STMT_AUDIT_POINT_LIST] =
        "SELECT number, clock, server, hash, key, signature"
        " FROM audit_checkpoint WHERE number >= ?1 ORDER BY number LIMIT ?2",
    [STMT_AUDIT_POINT_DUE] =
        "SELECT number FROM audit_checkpoint"
        " WHERE number > ?1 AND clock <= ?2 ORDER BY number LIMIT ?3",
    [STMT_AUDIT_POINT_CUT] = "DELETE FROM audit_checkpoint WHERE number < ?1",
    [STMT_AUDIT_POINT_LAST] =
        "SELECT number, clock, server, hash, key, signature"
        " FROM audit_checkpoint ORDER BY number DESC LIMIT 1",
    [STMT_AUDIT_SINCE] =
        "SELECT number FROM audit_checkpoint WHERE clock < ?1"
        " ORDER BY number DESC LIMIT 1",

    [STMT_FLEET] =
        "WITH enrolled AS (SELECT seen, CAST(report AS TEXT) AS said"
        " FROM device LEFT JOIN device_report USING (number) WHERE state = 1)"
        " SELECT count(*), ifnull(sum(ifnull(seen, 0) < ?1), 0),"
        " ifnull(sum(iif(json_valid(said),"
        "  CAST(json_extract(said, '$.backlog_objects') AS INTEGER), 0)), 0),"
        " ifnull(sum(iif(json_valid(said),"
        "  CAST(json_extract(said, '$.backlog_bytes') AS INTEGER), 0)), 0),"
        " total(iif(json_valid(said), json_extract(said, '$.shed'), 0)),"
        " total(iif(json_valid(said), json_extract(said, '$.rejected'), 0)),"
        " total(iif(json_valid(said), json_extract(said, '$.damaged'), 0))"
        " FROM enrolled",

    [STMT_EVENT_TARGET_LIST] =
        "SELECT name, url, secret, created, room, waiting, sent, lost,"
        " sent_at, trouble, trouble_since,"
        " (SELECT users FROM event_users WHERE target = name),"
        " (SELECT sum(waiting) FROM event_hold WHERE target = name),"
        " (SELECT count(*) FROM event_refused WHERE target = name AND"
        " retry = 0), (SELECT count(*) FROM event_refused WHERE target = name"
        " AND retry = 1) FROM event_target ORDER BY name",
    [STMT_EVENT_HOLD_ROOM] =
        "SELECT event_hold.waiting < room FROM event_hold, event_target"
        " WHERE target = ?1 AND bucket = ?2 AND name = ?1",
    [STMT_EVENT_TARGET_GET] = "SELECT 1 FROM event_target WHERE name = ?1",
    [STMT_EVENT_TARGET_COUNT] = "SELECT count(*) FROM event_target",
    [STMT_EVENT_TARGET_PUT] =
        "INSERT INTO event_target"
        " VALUES (?1, ?2, ifnull(?3, ''), ?5, ?4, 0, 0, 0, 0, '', 0)"
        " ON CONFLICT (name) DO UPDATE SET url = ?2,"
        " secret = ifnull(?3, secret), room = ?4, lost = 0",
    [STMT_EVENT_TARGET_SET] =
        "UPDATE event_target SET waiting = waiting - ?2, sent = sent + ?2,"
        " sent_at = iif(?2 > 0, ?4, sent_at),"
        " trouble_since = iif(?3 = '', 0, iif(trouble = '', ?4,"
        " trouble_since)), trouble = ?3 WHERE name = ?1",
    [STMT_EVENT_TARGET_REMOVE] = "DELETE FROM event_target WHERE name = ?1",
    [STMT_EVENT_CONFIGS] = "SELECT value FROM bucket_config WHERE kind = ?1",
    [STMT_EVENT_ROOM] =
        "UPDATE event_target SET waiting = waiting + 1"
        " WHERE name = ?1 AND waiting < room RETURNING 1",
    [STMT_EVENT_LOST] =
        "UPDATE event_target SET lost = lost + 1 WHERE name = ?1",
    [STMT_EVENT_INSERT] = "INSERT INTO event VALUES (?1, ?2, ?3)",
    [STMT_EVENT_REMOVE] =
        "DELETE FROM event WHERE target = ?1 AND number <= ?2",
    [STMT_EVENT_LIST] =
        "SELECT number, content FROM event WHERE target = ?1"
        " ORDER BY number LIMIT ?2",
    [STMT_REMOTE_LIST] =
        "SELECT name, url, region, access_key, secret, users, created, ca"
        " FROM remote LEFT JOIN remote_ca ON remote = name"
        " WHERE ?1 IS NULL OR name = ?1 ORDER BY name",
    [STMT_REMOTE_GET] = "SELECT 1 FROM remote WHERE name = ?1",
    [STMT_REMOTE_COUNT] = "SELECT count(*) FROM remote",
    [STMT_REMOTE_PUT] =
        "INSERT INTO remote VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)"
        " ON CONFLICT (name) DO UPDATE SET url = ?2, region = ?3,"
        " access_key = ?4, secret = ?5, users = ?6",
    [STMT_REMOTE_REMOVE] = "DELETE FROM remote WHERE name = ?1",
    [STMT_OWED_GET] =
        "SELECT number, what, size, next, trouble FROM owed"
        " WHERE bucket = ?1 AND key = ?2 AND version = ?3",
    [STMT_OWED_FIRST] =
        "SELECT version, next FROM owed WHERE bucket = ?1 AND key = ?2"
        " AND version > ?3 ORDER BY version LIMIT 1",
    [STMT_OWED_PUT] =
        "INSERT INTO owed VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, 0, '')",
    [STMT_OWED_SET] =
        "UPDATE owed SET number = ifnull(?4, number), what = ifnull(?5, what),"
        " next = ?6, fails = ifnull(?7, fails), trouble = ifnull(?8, trouble)"
        " WHERE bucket = ?1 AND key = ?2 AND version = ?3",
    [STMT_OWED_REMOVE] =
        "DELETE FROM owed WHERE bucket = ?1 AND key = ?2 AND version = ?3",
    [STMT_OWED_CLEAR] = "DELETE FROM owed WHERE bucket = ?1",
    [STMT_OWED_NEXT] =
        "SELECT key, version, number, what, size, since, fails, next FROM owed"
        " WHERE bucket = ?1 AND next <= ?2 ORDER BY next, number LIMIT ?3",
    [STMT_OWED_OLDEST] =
        "SELECT since FROM owed WHERE bucket = ?1"
        " ORDER BY next, number LIMIT 1",
    [STMT_OWED_FAILED] =
        "SELECT count(*), min(since), max(trouble), min(next) FROM owed"
        " INDEXED BY owed_failed WHERE bucket = ?1 AND trouble <> ''",
    [STMT_OWED_ERASED] =
        "SELECT 1 FROM owed WHERE bucket = ?1 AND what & 16 LIMIT 1",
    [STMT_REPLICA_GET] = REPLICA_GET " AND site = ?4 AND origin = ?5",
    [STMT_REPLICA_OF] = REPLICA_GET " AND version = ?4",
    [STMT_REPLICA_BELOW] =
        "SELECT max(version) FROM replica"
        " WHERE bucket = ?1 AND key = ?2 AND version < ?3 AND site <> 0",
    [STMT_REPLICA_PUT] =
        "INSERT OR REPLACE INTO replica"
        " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)",
    [STMT_REPLICA_REMOVE] = "DELETE" REPLICA_AT " AND site = 0 AND origin = ?4",
    [STMT_REPLICA_SWEEP] =
        "DELETE FROM replica WHERE (" REPLICA_KEY ") IN (SELECT " REPLICA_KEY
        " FROM replica INDEXED BY replica_removed"
        " WHERE bucket = ?1 AND removed > 0 AND removed < ?2"
        " AND NOT EXISTS (SELECT 1 FROM owed INDEXED BY owed_failed"
        " WHERE bucket IN (?1, ?1 + (1 << 62)) AND trouble <> '')"
        " AND NOT EXISTS (SELECT 1 FROM owed WHERE bucket = ?1"
        " AND next BETWEEN 1 << 62 AND 9223372036854775806)" /* parked */
        " ORDER BY removed, key, modified, site, origin LIMIT 2)",
    [STMT_REPLICA_CLEAR] = "DELETE FROM replica WHERE bucket = ?1",
    /* The second condition is version_name_shared. */
    [STMT_REPLICA_NAMED] =
        "SELECT version FROM replica WHERE bucket = ?1 AND key = ?2"
        " AND site <> 0 AND version > 1 AND ?3 IN (origin, (1 << 61) +"
        " ((origin + (site & 0x0ffffffffffffc00)) & 0x0fffffffffffffff))",
    [STMT_HISTORY_NAMED] = VERSION_GET
    "history INDEXED BY history_named"
    " WHERE bucket = ?1 AND key = ?2 AND name = ?3 AND name <> 0",
    [STMT_BUCKET_SHARE] = "UPDATE bucket SET shared = ?2 WHERE id = ?1",
    [STMT_SITE_PUT] =
        "INSERT INTO site_item VALUES (?1, ?2, ?3, ?4, 0, '') ON CONFLICT"
        " DO UPDATE SET stamp = ?2, value = ?3, number = ?4, trouble = ''"
        " WHERE (?2, ?3) > (stamp, value)",
    [STMT_SITE_SEEN] =
        "UPDATE site_item SET seen = ?2, trouble = ?3 WHERE name = ?1",
    [STMT_SITE_CLEAR] = "DELETE FROM site_item",
    [STMT_SITE_LIST] =
        "SELECT name, value, stamp, number, seen, trouble FROM site_item"
        " ORDER BY name",
    [STMT_SITE_PRESENT] =
        "SELECT 'account\n' || name, kind || '\n' || epoch FROM account_terms"
        " UNION ALL SELECT 'bucket\n' || name, owner FROM bucket"
        " UNION ALL SELECT 'group\n' || name, policy FROM user_group"
        " UNION ALL SELECT 'key\n' || id, user || '\n' || secret || '\n' ||"
        " ifnull(terms, '') FROM access_key LEFT JOIN key_terms USING (id)"
        " UNION ALL SELECT 'member\n' || user_group || '\n' || user, ''"
        " FROM group_member"
        " UNION ALL SELECT 'setting\n' || name || '\n' || owner || '\n' || "
        "kind,"
        " value FROM bucket_config JOIN bucket b ON b.id = bucket"
        " UNION ALL SELECT 'user\n' || name, policy FROM user ORDER BY 1",
    [STMT_LINK_MAKE] =
        "INSERT INTO link VALUES (?1, 0, 0, 0, x'', 0)"
        " ON CONFLICT DO NOTHING",
    [STMT_LINK_COUNT] =
        "UPDATE link SET owed = owed + ?2, bytes = bytes + ?3"
        " WHERE bucket = ?1",
    [STMT_LINK_WALK] =
        "UPDATE link SET walk = ?2, reached = ?3, walked = ?4"
        " WHERE bucket = ?1",
    [STMT_LINK_REMOVE] = "DELETE FROM link WHERE bucket = ?1",
    [STMT_LINK_WALKED] =
        "SELECT walk, walked, owed, bytes, reached FROM link WHERE bucket = ?1",
    [STMT_LINK_LIST] =
        "SELECT l.bucket, b.name, b.flags & 64 <> 0 FROM link l"
        " CROSS JOIN bucket b ON b.id = l.bucket ORDER BY b.name",

    [STMT_BUCKET_OWNER] = "UPDATE bucket SET owner = ?2 WHERE id = ?1",
    [STMT_USAGE_GET] = "SELECT " USAGE_COLUMNS " FROM usage WHERE bucket = ?1",
    [STMT_USAGE_PUT] =
        "INSERT OR REPLACE INTO usage VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
    [STMT_USAGE_REMOVE] = "DELETE FROM usage WHERE bucket = ?1",
    [STMT_USAGE_OF] =
        "SELECT bytes, objects FROM bucket b JOIN usage ON bucket = b.id"
        " WHERE name = ?1 UNION ALL"
        " SELECT bytes, objects FROM bucket b JOIN usage ON bucket = b.id"
        " WHERE owner = substr(?1, 9) AND substr(?1, 1, 8) = 'account/'",
    [STMT_USAGE_LIST] =
        "SELECT name, owner,"
        " b.id < ifnull((SELECT bucket FROM usage_reached), 0), " USAGE_COLUMNS
        " FROM bucket b LEFT JOIN usage ON bucket = b.id ORDER BY name",
    /* The third column is an enum usage_row. SQLite merges the three indexes,
     * so a step costs only the rows that it reads. */
    [STMT_USAGE_ROWS] =
        "SELECT bucket, key, 0, size FROM version" AFTER_KEY
        " UNION ALL"
        " SELECT bucket, key, iif(flags & 2, 2, 1), size FROM history" AFTER_KEY
        " UNION ALL SELECT bucket, key, 3, (" PARTS_BYTES
        " WHERE body = u.body) FROM upload u" AFTER_KEY " ORDER BY 1, 2",
    [STMT_USAGE_REACHED_GET] = "SELECT bucket, key FROM usage_reached",
    [STMT_USAGE_REACHED_SET] =
        "INSERT OR REPLACE INTO usage_reached VALUES (1, ?1, ?2)",
    [STMT_PARTS_BYTES] =
        PARTS_BYTES " WHERE body = ?1 AND number BETWEEN ?2 AND ?3",
    [STMT_LIMIT_GET] = "SELECT * FROM limits WHERE subject = ?1",
    [STMT_LIMIT_LIST] = "SELECT * FROM limits ORDER BY subject",
    [STMT_LIMIT_PUT] =
        "INSERT OR REPLACE INTO limits VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
    [STMT_LIMIT_REMOVE] = "DELETE FROM limits WHERE subject = ?1",
    [STMT_LIMIT_OF_BUCKET_REMOVE] =
        "DELETE FROM limits WHERE subject = " NAME_OF_BUCKET,
    [STMT_LIMIT_OF_USER_REMOVE] =
        "DELETE FROM limits WHERE subject = 'account/' || ?1",
    [STMT_ALLOWANCE_GET] =
        "SELECT bytes, objects, turn FROM allowance WHERE subject = ?1",
    [STMT_ALLOWANCE_PUT] =
        "INSERT INTO allowance VALUES (NULL, ?1, ?2, ?3, ?4)"
        " ON CONFLICT (subject) DO UPDATE"
        " SET turn = ?2, bytes = ?3, objects = ?4",
    [STMT_ALLOWANCE_ANY] = "SELECT subject FROM allowance a WHERE " IS_LIMITED,
    [STMT_ALLOWANCE_OF_BUCKET] =
        "SELECT a.id, subject, subject <> name FROM bucket b JOIN allowance a"
        " ON subject IN (name, 'account/' || owner)"
        " WHERE b.id = ?1 AND " IS_LIMITED,
    [STMT_ALLOWANCE_REMOVE] =
        "DELETE FROM allowance WHERE subject = " NAME_OF_BUCKET,
};
