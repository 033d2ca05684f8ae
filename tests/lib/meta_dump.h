/* meta_dump.h: a whole catalogue as text, by which tests compare two.
 *
 * In a header, because only tests that link meta/ may have it.
 *
 * Threads: as the connection's.
 */
#ifndef GODWIT_TESTS_META_DUMP_H
#define GODWIT_TESTS_META_DUMP_H

#include "base/buf.h"
#include "base/check.h"
#include "meta/db/query.h"

static const char *const dump_queries[] = {
    "SELECT 'state', id, applied, buckets, objects, uploads, garbage FROM "
    "state",
    "SELECT 'timeline', *, (SELECT changed FROM state WHERE timeline = t.id)"
    " FROM timeline t ORDER BY number",
    "SELECT 'doubt', * FROM doubt ORDER BY drive",
    "SELECT 'restored', * FROM restored",
    "SELECT 'skipped', * FROM skipped ORDER BY low",
    "SELECT 'undone', * FROM undone ORDER BY high, low, place",
    "SELECT 'bucket', * FROM bucket ORDER BY id",
    "SELECT 'bucket_config', * FROM bucket_config ORDER BY bucket, kind",
    "SELECT 'version', * FROM version ORDER BY bucket, key, version",
    "SELECT 'history', * FROM history ORDER BY bucket, key, seq DESC",
    "SELECT 'changed', * FROM changed ORDER BY bucket, number",
    "SELECT 'due', * FROM due ORDER BY bucket, key",
    "SELECT 'body', * FROM body ORDER BY id",
    "SELECT 'part', * FROM part ORDER BY body, number",
    "SELECT 'upload', * FROM upload ORDER BY id",
    "SELECT 'run', * FROM run ORDER BY hi, lo",
    "SELECT 'bundled', * FROM bundled ORDER BY hi, lo, body",
    "SELECT 'hollow', * FROM hollow ORDER BY hi, lo",
    "SELECT 'bundle_left', * FROM bundle_left ORDER BY hi, lo, body",
    "SELECT 'bundle_forgotten', * FROM bundle_forgotten",
    "SELECT 'backup', * FROM backup",
    "SELECT 'recovered', * FROM recovered",
    "SELECT 'proof', * FROM proof ORDER BY kind",
    "SELECT 'erased_copy', * FROM erased_copy ORDER BY request, family, n",
    "SELECT 'walk', * FROM walk ORDER BY bucket, kind",
    "SELECT 'migration', * FROM migration ORDER BY remote",
    "SELECT 'left_folder', * FROM left_folder ORDER BY bucket, name",
    "SELECT 'key_shares', * FROM key_shares",
    "SELECT 'spoiled', * FROM spoiled ORDER BY cause",
    "SELECT 'garbage', * FROM garbage ORDER BY id",
    "SELECT 'class', * FROM class ORDER BY name",
    "SELECT 'away', * FROM away ORDER BY place, id",
    "SELECT 'away_count', * FROM away_count ORDER BY place",
    "SELECT 'twin', * FROM twin ORDER BY body",
    "SELECT 'layout', * FROM layout ORDER BY epoch",
    "SELECT 'cluster', * FROM cluster",
    "SELECT 'zone', * FROM zone ORDER BY id",
    "SELECT 'server', * FROM server ORDER BY id",
    "SELECT 'drive', * FROM drive ORDER BY id",
    "SELECT 'user', * FROM user ORDER BY name",
    "SELECT 'user_group', * FROM user_group ORDER BY name",
    "SELECT 'group_member', * FROM group_member ORDER BY user, user_group",
    "SELECT 'access_key', * FROM access_key ORDER BY id",
    "SELECT 'key_terms', * FROM key_terms ORDER BY id",
    "SELECT 'revocation', * FROM revocation ORDER BY name",
    "SELECT 'master_key', * FROM master_key ORDER BY name, number",
    "SELECT 'root_key', * FROM root_key",
    "SELECT 'secrets', * FROM secrets",
    "SELECT 'device', * FROM device ORDER BY name",
    "SELECT 'device_floor', * FROM device_floor ORDER BY number",
    "SELECT 'device_report', * FROM device_report ORDER BY number",
    "SELECT 'delivered', * FROM delivered ORDER BY device, sequence",
    "SELECT 'delivered_mark', * FROM delivered_mark ORDER BY device, sequence",
    "SELECT 'device_group', * FROM device_group ORDER BY name",
    "SELECT 'device_claim', * FROM device_claim ORDER BY name, fingerprint",
    "SELECT 'device_kept', * FROM device_kept ORDER BY number",
    "SELECT 'fetch', * FROM fetch ORDER BY seq",
    "SELECT 'fetch_member', * FROM fetch_member ORDER BY fetch, name",
    "SELECT 'clock', * FROM clock",
    "SELECT 'clock_latest', * FROM clock_latest",
    "SELECT 'token', * FROM token ORDER BY hash",
    "SELECT 'sequence', * FROM sqlite_sequence ORDER BY name",
    "SELECT 'audit', * FROM audit ORDER BY number",
    "SELECT 'audit_checkpoint', * FROM audit_checkpoint ORDER BY number",
    "SELECT 'audit_state', * FROM audit_state",
    "SELECT 'account', * FROM account ORDER BY number",
    "SELECT 'account_terms', * FROM account_terms ORDER BY name",
    "SELECT 'erasure', * FROM erasure ORDER BY id",
    "SELECT 'erased', * FROM erased ORDER BY request, n",
    "SELECT 'ledger', * FROM ledger ORDER BY id",
    "SELECT 'erase_waiting', * FROM erase_waiting ORDER BY request, key, seq",
    "SELECT 'erase_clean', * FROM erase_clean ORDER BY server",
    "SELECT 'purge', * FROM purge",
    "SELECT 'purge_server', * FROM purge_server ORDER BY server",
    "SELECT 'gone', * FROM gone ORDER BY bucket, key, version",
    "SELECT 'site_item', * FROM site_item ORDER BY name",
    "SELECT 'event_target', * FROM event_target ORDER BY name",
    "SELECT 'event', * FROM event ORDER BY target, number",
    "SELECT 'event_refused', * FROM event_refused ORDER BY target, number",
    "SELECT 'event_users', * FROM event_users ORDER BY target",
    "SELECT 'event_hold', * FROM event_hold ORDER BY target, bucket",
    "SELECT 'event_held', * FROM event_held ORDER BY target, bucket, number",
    "SELECT 'server_key', * FROM server_key ORDER BY server",
    "SELECT 'remote', * FROM remote ORDER BY name",
    "SELECT 'follow', * FROM follow ORDER BY url, path",
    "SELECT 'remote_ca', * FROM remote_ca ORDER BY remote",
    "SELECT 'lock_setter', * FROM lock_setter ORDER BY 2, 3, 4, 5",
    "SELECT 'rule_lock', * FROM rule_lock ORDER BY bucket, key, version",
    "SELECT 'rule_scan', * FROM rule_scan ORDER BY bucket",
    "SELECT 'remote_marks', * FROM remote_marks ORDER BY remote, bucket",
    "SELECT 'link', * FROM link ORDER BY bucket",
    "SELECT 'owed', * FROM owed ORDER BY bucket, key, version",
    "SELECT 'replica', * FROM replica ORDER BY 2, 3, 4, 5, 6",
    "SELECT 'retention_stamp', * FROM retention_stamp ORDER BY 2, 3, 4",
    "SELECT 'usage', * FROM usage ORDER BY bucket",
    "SELECT 'usage_reached', * FROM usage_reached",
    "SELECT 'limits', * FROM limits ORDER BY subject",
    "SELECT 'allowance', * FROM allowance ORDER BY id",
};

/* Returns false if @db has a table that no statement above reads. */
static inline bool dumps_everything(struct meta_db *db)
{
    uint64_t tables;

    query_number(sql_open_once(
                     db, NULL,
                     "SELECT count(*) FROM sqlite_schema WHERE type = 'table'"),
                 &tables);
    return tables == sizeof dump_queries / sizeof dump_queries[0];
}

static inline void dump_column(sqlite3_stmt *s, int at, struct buf *out)
{
    const uint8_t *p;

    switch (sqlite3_column_type(s, at)) {
        case SQLITE_NULL:
            buf_str(out, "NULL");
            break;
        case SQLITE_INTEGER:
            buf_printf(out, "%lld", (long long)sqlite3_column_int64(s, at));
            break;
        case SQLITE_TEXT:
            buf_append(out, sqlite3_column_text(s, at),
                       (size_t)sqlite3_column_bytes(s, at));
            break;
        default:
            p = sqlite3_column_blob(s, at);
            for (int i = 0; i < sqlite3_column_bytes(s, at); i++) {
                buf_printf(out, "%02x", p[i]);
            }
    }
}

/* Appends every row of every table as text, in the order of the primary keys:
 * two databases with the same log give the same bytes. */
static inline int meta_dump_on(struct meta_db *db, struct buf *out,
                               struct err *err)
{
    int rc = 0;

    CHECK(dumps_everything(db));
    for (size_t i = 0;
         i < sizeof dump_queries / sizeof dump_queries[0] && rc == 0; i++) {
        struct query q = sql_open_once(db, err, dump_queries[i]);
        while (query_next(&q)) {
            for (int c = 0; c < sqlite3_column_count(q.row); c++) {
                buf_str(out, c > 0 ? "|" : "");
                dump_column(q.row, c, out);
            }
            buf_char(out, '\n');
        }
        rc = query_close(&q);
    }
    return rc;
}

#endif
