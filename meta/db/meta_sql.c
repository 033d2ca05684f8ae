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
    [STMT_COMMIT] = "COMMIT",
    [STMT_ROLLBACK] = "ROLLBACK",
    [STMT_READ] = "BEGIN",
    [STMT_STATE_GET] =
        "SELECT applied, buckets, objects, uploads, garbage, timeline, changed"
        " FROM state",
    [STMT_BUCKET_ID] =
        "SELECT id, flags, due, shared FROM bucket WHERE name = ?1",
    [STMT_CHANGED_FROM] =
        "SELECT max(number), key FROM changed WHERE bucket = ?1"
        " AND number <= ?2 GROUP BY key HAVING max(number) > ?3 ORDER BY 1",
    [STMT_CHANGED_NEXT] =
        "SELECT ifnull(max(number), 0) FROM (SELECT number FROM changed"
        " WHERE bucket = ?1 ORDER BY number LIMIT ?2)",
    [STMT_DUE_FROM] =
        "SELECT at, key FROM due WHERE bucket = ?1 AND at <= ?2"
        " AND (at, key) > (?3, ?4) ORDER BY at, key",
    [STMT_BUCKET_GET] =
        "SELECT name, owner, created, id, due FROM bucket"
        " WHERE name = ?1",
    [STMT_BUCKET_LIST] =
        "SELECT name, owner, created FROM bucket"
        " WHERE name > ?1 ORDER BY name LIMIT ?2",
    [STMT_CONFIG_LIST] =
        "SELECT kind, value FROM bucket_config"
        " WHERE bucket = ?1 AND kind >= ?2 AND kind <= ?3",
    [STMT_CONFIG_GET] =
        "SELECT value FROM bucket_config WHERE bucket = ?1 AND kind = ?2",
    [STMT_CONFIG_REMOVE] =
        "DELETE FROM bucket_config WHERE bucket = ?1 AND kind = ?2",
    [STMT_HISTORY_GET] =
        VERSION_GET "history WHERE bucket = ?1 AND key = ?2 AND seq = ?3",
    [STMT_HISTORY_GET_NULL] = VERSION_GET
    "history WHERE bucket = ?1 AND key = ?2"
    " AND (flags & 1) <> 0",
    [STMT_HISTORY_NEWEST] = VERSION_GET
    "history WHERE bucket = ?1 AND key = ?2"
    " ORDER BY seq DESC LIMIT 1",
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
    [STMT_VERSION_GET] = VERSION_GET
    "version"
    " WHERE bucket = ?1 AND key = ?2 AND version = 0",
    [STMT_VERSION_PUT] =
        "INSERT OR REPLACE INTO version (version, " VERSION_COLUMNS
        ") VALUES (0, ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13,"
        " ?14)",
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
    [STMT_PART_HEAD] =
        "SELECT offset, size, etag FROM part"
        " WHERE body = ?1 AND number = ?2",
    [STMT_PART_GET] =
        "SELECT number, offset, size, modified, etag, checksum,"
        " kind, content FROM part"
        " WHERE body = ?1 AND number = ?2",
    [STMT_PART_RUNS] =
        "SELECT kind, content, number FROM part"
        " WHERE body = ?1 AND number > ?2 ORDER BY number"
        " LIMIT ?3",
    [STMT_RECORD_LIST] =
        "SELECT name, value FROM bucket JOIN bucket_config"
        " ON bucket_config.bucket = id AND kind = ?1 ORDER BY name",
    [STMT_GONE_GET] =
        "SELECT 1 FROM gone WHERE bucket = ?1 AND key = ?2 AND version = ?3"
        " AND (version <> 1 OR time >= ?4)", /* 1 is the null version */
    [STMT_BUCKETS_TOLD] =
        "SELECT name, owner, created FROM bucket"
        " WHERE name > ?1 AND id IN (SELECT bucket FROM bucket_config"
        " WHERE kind IN (13, 14, 16, 19)) ORDER BY name LIMIT ?2",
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
    [STMT_BUNDLED_LIST] =
        "SELECT b.id, b.content FROM bundled JOIN body b ON b.id = body"
        " WHERE hi = ?1 AND lo = ?2",
    [STMT_HOLLOW_LIST] =
        "SELECT hi, lo, share FROM hollow WHERE share >= ?1"
        " ORDER BY share DESC LIMIT ?2",
    [STMT_HOLLOW_BETWEEN] =
        "SELECT hi, lo, share FROM hollow WHERE hi > ?1 AND hi < ?2"
        " ORDER BY hi LIMIT ?3",
    [STMT_KEPT_LIST] =
        "SELECT id, manifest FROM garbage WHERE since >= " META_SQL_KEPT
        " AND since < " META_SQL_KEPT " + ?1 ORDER BY since, id LIMIT ?2",
    [STMT_AWAY_FROM] =
        "SELECT id, state, missing, manifest FROM away"
        " WHERE place = ?1 AND id >= ?2 ORDER BY id LIMIT ?3",
    [STMT_AWAY_UNUSED] =
        "SELECT id, state, missing, manifest FROM away INDEXED BY away_unused"
        " WHERE place = ?1 AND refs = 0 AND state = ?2 AND since < ?3"
        " ORDER BY since LIMIT ?4",
    [STMT_AWAY_COUNT_GET] =
        "SELECT runs, bytes, unused, missing FROM away_count"
        " WHERE ?1 IS NULL OR place = ?1",
    [STMT_BODY_AWAY] =
        "SELECT 1 FROM (SELECT kind, content FROM body WHERE id = ?1"
        " UNION ALL SELECT kind, content FROM part WHERE body = ?1)"
        " WHERE kind = 2 AND " META_SQL_IS_AWAY " LIMIT 1",
    [STMT_CLASS_LIST] = "SELECT name, document FROM class ORDER BY name",
    [STMT_GARBAGE_SET_BACK] =
        "UPDATE garbage SET since = ?1 + (since & " META_SQL_KEPT
        ")"
        " WHERE since > ?1 AND since % " META_SQL_KEPT " > ?1",
    [STMT_GARBAGE_LIST] =
        "SELECT id, manifest FROM garbage"
        " WHERE since < ?1 ORDER BY since, id LIMIT ?2",
    [STMT_LAYOUT_GET] =
        "SELECT epoch, content FROM layout"
        " ORDER BY epoch DESC LIMIT 1",
    [STMT_CLUSTER_GET] =
        "SELECT id, created, revision, next_server, next_drive,"
        " next_zone FROM cluster",
    [STMT_SERVER_GET] = SERVER_COLUMNS " WHERE s.id = ?1",
    [STMT_SERVER_LIST] = SERVER_COLUMNS " ORDER BY s.id",
    [STMT_USER_GET] = "SELECT name, created, policy FROM user WHERE name = ?1",
    [STMT_USER_LIST] = "SELECT name, created, policy FROM user ORDER BY name",
    [STMT_GROUP_GET] =
        "SELECT name, created, policy FROM user_group WHERE name = ?1",
    [STMT_GROUP_LIST] =
        "SELECT name, created, policy FROM user_group ORDER BY name",
    [STMT_GROUP_MEMBERS] =
        "SELECT u.name, u.created, u.policy FROM group_member m"
        " JOIN user u ON u.name = m.user"
        " WHERE m.user_group = ?1 ORDER BY u.name",
    [STMT_GROUPS_OF] =
        "SELECT g.name, g.created, g.policy FROM group_member m"
        " JOIN user_group g ON g.name = m.user_group"
        " WHERE m.user = ?1 ORDER BY g.name",
    [STMT_KEY_GET] = SELECT_KEYS " WHERE id = ?1",
    [STMT_KEY_LIST] = SELECT_KEYS " WHERE user = ?1 ORDER BY id",
    [STMT_ACCOUNT_GET] = "SELECT name FROM account WHERE number = ?1",
    [STMT_MASTER_KEY_LIST] =
        "SELECT name, number, created, disabled, wrapped FROM master_key"
        " ORDER BY name, number",
    [STMT_ROOT_KEY_GET] = "SELECT mark, changed, entry FROM root_key",

    [STMT_ERASURE_GET] = ERASURE_SELECT " WHERE id = ?1",
    [STMT_ERASURE_LIST] = ERASURE_SELECT " WHERE id > ?1 ORDER BY id LIMIT ?2",
    [STMT_ERASURE_PENDING] = ERASURE_SELECT
    " WHERE state IN (1, 2) AND id > ?1 ORDER BY id LIMIT ?2",
    [STMT_ERASURE_LAST] =
        "SELECT ifnull(max(entry), 0) FROM"
        " (SELECT entry FROM erasure UNION ALL SELECT entry FROM root_key"
        " UNION ALL SELECT entry FROM secrets)",
    [STMT_ERASED_LIST] =
        "SELECT key, version, size, etag, how FROM erased"
        " WHERE request = ?1 ORDER BY n",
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
    [STMT_MARK_GET] =
        "SELECT mark FROM delivered_mark WHERE device = ?1 AND sequence = ?2",
    [STMT_DEVICE_GROUP_GET] = DEVICE_GROUP_SELECT " WHERE name = ?1",
    [STMT_DEVICE_GROUP_LIST] = DEVICE_GROUP_SELECT " ORDER BY name",
    [STMT_DEVICE_GROUP_BY_CODE] = DEVICE_GROUP_SELECT " WHERE code = ?1",
    [STMT_FLOOR_GET] = "SELECT floor FROM device_floor WHERE number = ?1",
    [STMT_DELIVERED_GET] =
        "SELECT 1 FROM delivered WHERE device = ?1 AND sequence = ?2",
    [STMT_CLOCK_GET] = "SELECT ms FROM clock",
    [STMT_CLOCK_LATEST_GET] = "SELECT ms FROM clock_latest",
    [STMT_DRIVE_LIST] =
        "SELECT d.id, d.server, d.weight, d.state, d.uuid, d.added,"
        " s.state, s.zone FROM drive d JOIN server s ON s.id = d.server"
        " ORDER BY d.id",
    [STMT_TOKEN_LIST] =
        "SELECT hash, created, expires, uses, note FROM token"
        " ORDER BY created, hash",

    [STMT_AUDIT_STATE_GET] =
        "SELECT number, hash, base, level, hash_keys, keep FROM audit_state",
    [STMT_AUDIT_LIST] =
        "SELECT hash, content FROM audit WHERE number > ?1"
        " ORDER BY number LIMIT ?2",
    [STMT_AUDIT_POINT_LIST] =
        "SELECT number, clock, server, hash, key, signature"
        " FROM audit_checkpoint WHERE number >= ?1 ORDER BY number LIMIT ?2",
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
    [STMT_EVENT_LIST] =
        "SELECT number, content FROM event WHERE target = ?1"
        " ORDER BY number LIMIT ?2",
    [STMT_REMOTE_LIST] =
        "SELECT name, url, region, access_key, secret, users, created, ca"
        " FROM remote LEFT JOIN remote_ca ON remote = name"
        " WHERE ?1 IS NULL OR name = ?1 ORDER BY name",
    [STMT_OWED_GET] =
        "SELECT number, what, size, next, trouble FROM owed"
        " WHERE bucket = ?1 AND key = ?2 AND version = ?3",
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
    /* The second condition is version_name_shared. */
    [STMT_REPLICA_NAMED] =
        "SELECT version FROM replica WHERE bucket = ?1 AND key = ?2"
        " AND site <> 0 AND version > 1 AND ?3 IN (origin, (1 << 61) +"
        " ((origin + (site & 0x0ffffffffffffc00)) & 0x0fffffffffffffff))",
    [STMT_HISTORY_NAMED] = VERSION_GET
    "history INDEXED BY history_named"
    " WHERE bucket = ?1 AND key = ?2 AND name = ?3 AND name <> 0",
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
    [STMT_LINK_WALKED] =
        "SELECT walk, walked, owed, bytes, reached FROM link WHERE bucket = ?1",
    [STMT_LINK_LIST] =
        "SELECT l.bucket, b.name, b.flags & 64 <> 0 FROM link l"
        " CROSS JOIN bucket b ON b.id = l.bucket ORDER BY b.name",

    [STMT_USAGE_OF] =
        "SELECT bytes, objects FROM bucket b JOIN usage ON bucket = b.id"
        " WHERE name = ?1 UNION ALL"
        " SELECT bytes, objects FROM bucket b JOIN usage ON bucket = b.id"
        " WHERE owner = substr(?1, 9) AND substr(?1, 1, 8) = 'account/'",
    [STMT_USAGE_LIST] =
        "SELECT name, owner,"
        " b.id < ifnull((SELECT bucket FROM usage_reached), 0), " USAGE_COLUMNS
        " FROM bucket b LEFT JOIN usage ON bucket = b.id ORDER BY name",
    [STMT_USAGE_REACHED_GET] = "SELECT bucket, key FROM usage_reached",
    [STMT_LIMIT_GET] = "SELECT * FROM limits WHERE subject = ?1",
    [STMT_LIMIT_LIST] = "SELECT * FROM limits ORDER BY subject",
    [STMT_ALLOWANCE_GET] =
        "SELECT bytes, objects, turn FROM allowance WHERE subject = ?1",
    [STMT_ALLOWANCE_ANY] = "SELECT subject FROM allowance a WHERE " IS_LIMITED,
};
