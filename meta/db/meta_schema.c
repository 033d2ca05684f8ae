/* The tables of the catalogue, format by format. */
#include "meta/db/meta_sql.h"

#include <stddef.h>

/* The tables of a new database are made format by format, as those of an old
 * one are brought up to date: the statements of steps[n] lead from format n to
 * n + 1. */
static const char *const tables =
    "CREATE TABLE state ("
    " id INTEGER PRIMARY KEY CHECK (id = 1),"
    " applied INTEGER NOT NULL,"
    " buckets INTEGER NOT NULL, objects INTEGER NOT NULL,"
    " uploads INTEGER NOT NULL, garbage INTEGER NOT NULL) STRICT;"
    "INSERT INTO state VALUES (1, 0, 0, 0, 0, 0);"

    "CREATE TABLE bucket ("
    " id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE,"
    " owner TEXT NOT NULL, created INTEGER NOT NULL) STRICT;"

    "CREATE TABLE version ("
    " bucket INTEGER NOT NULL, key BLOB NOT NULL,"
    " version INTEGER NOT NULL, size INTEGER NOT NULL,"
    " etag TEXT NOT NULL, modified INTEGER NOT NULL,"
    " body INTEGER NOT NULL, attrs BLOB NOT NULL,"
    " PRIMARY KEY (bucket, key, version)) STRICT, WITHOUT ROWID;"

    "CREATE TABLE body ("
    " id INTEGER PRIMARY KEY, refs INTEGER NOT NULL,"
    " kind INTEGER NOT NULL, parts INTEGER NOT NULL,"
    " content BLOB NOT NULL) STRICT;"

    "CREATE TABLE part ("
    " body INTEGER NOT NULL, number INTEGER NOT NULL,"
    " offset INTEGER NOT NULL, size INTEGER NOT NULL,"
    " etag TEXT NOT NULL, modified INTEGER NOT NULL,"
    " checksum TEXT, kind INTEGER NOT NULL, content BLOB NOT NULL,"
    " PRIMARY KEY (body, number)) STRICT, WITHOUT ROWID;"

    "CREATE TABLE upload ("
    " id BLOB PRIMARY KEY, bucket INTEGER NOT NULL, key BLOB NOT NULL,"
    " created INTEGER NOT NULL, body INTEGER NOT NULL,"
    " attrs BLOB NOT NULL) STRICT, WITHOUT ROWID;"
    "CREATE INDEX upload_by_key ON upload (bucket, key, created, id);"
    "CREATE INDEX upload_by_age ON upload (created, id);"

    "CREATE TABLE run ("
    " hi INTEGER NOT NULL, lo INTEGER NOT NULL,"
    " refs INTEGER NOT NULL, garbage INTEGER NOT NULL,"
    " PRIMARY KEY (hi, lo)) STRICT, WITHOUT ROWID;"

    "CREATE TABLE garbage ("
    " id INTEGER PRIMARY KEY AUTOINCREMENT, since INTEGER NOT NULL,"
    " manifest BLOB NOT NULL) STRICT;"
    "CREATE INDEX garbage_by_age ON garbage (since, id);"

    "CREATE TABLE layout ("
    " epoch INTEGER PRIMARY KEY, content BLOB NOT NULL) STRICT;";

/* Format 2. State 2 is removed: a name or address may then be used again. */
static const char *const registry =
    "CREATE TABLE cluster ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), id BLOB NOT NULL,"
    " created INTEGER NOT NULL, revision INTEGER NOT NULL,"
    " next_server INTEGER NOT NULL, next_drive INTEGER NOT NULL,"
    " next_zone INTEGER NOT NULL) STRICT;"

    "CREATE TABLE zone ("
    " id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE) STRICT;"

    "CREATE TABLE server ("
    " id INTEGER PRIMARY KEY, name TEXT NOT NULL,"
    " address TEXT NOT NULL, endpoint TEXT NOT NULL,"
    " zone INTEGER NOT NULL, roles INTEGER NOT NULL,"
    " state INTEGER NOT NULL, joined INTEGER NOT NULL,"
    " fingerprint BLOB NOT NULL UNIQUE, token BLOB NOT NULL,"
    " format INTEGER NOT NULL) STRICT;"
    "CREATE UNIQUE INDEX server_by_name ON server (name)"
    " WHERE state <> 2;"
    "CREATE UNIQUE INDEX server_by_address ON server (address)"
    " WHERE state <> 2;"

    "CREATE TABLE drive ("
    " id INTEGER PRIMARY KEY, server INTEGER NOT NULL,"
    " weight INTEGER NOT NULL, state INTEGER NOT NULL,"
    " uuid BLOB NOT NULL UNIQUE, added INTEGER NOT NULL) STRICT;"
    "CREATE INDEX drive_by_server ON drive (server, id);"

    "CREATE TABLE token ("
    " hash BLOB PRIMARY KEY, created INTEGER NOT NULL,"
    " expires INTEGER NOT NULL, uses INTEGER NOT NULL,"
    " note TEXT NOT NULL) STRICT, WITHOUT ROWID;";

/* Format 3. */
static const char *const bucket_config =
    "CREATE TABLE bucket_config ("
    " bucket INTEGER NOT NULL, kind INTEGER NOT NULL,"
    " value BLOB NOT NULL, PRIMARY KEY (bucket, kind))"
    " STRICT, WITHOUT ROWID;";

/* Table version has the current version of each key, unless that is a delete
 * marker; all others stand in history, newest first, so that what comes after
 * the newest is one seek. Flags: VERSION_* in meta_core.h. */
static const char *const versions =
    "ALTER TABLE bucket ADD COLUMN flags INTEGER NOT NULL DEFAULT 0;"

    "ALTER TABLE version ADD COLUMN seq INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE version ADD COLUMN flags INTEGER NOT NULL DEFAULT 1;"
    "ALTER TABLE version ADD COLUMN lock INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE version ADD COLUMN retain INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE version ADD COLUMN tags BLOB NOT NULL DEFAULT x'';"

    "CREATE TABLE history ("
    " bucket INTEGER NOT NULL, key BLOB NOT NULL,"
    " seq INTEGER NOT NULL, size INTEGER NOT NULL,"
    " etag TEXT NOT NULL, modified INTEGER NOT NULL,"
    " body INTEGER NOT NULL, attrs BLOB NOT NULL,"
    " flags INTEGER NOT NULL, lock INTEGER NOT NULL,"
    " retain INTEGER NOT NULL, tags BLOB NOT NULL,"
    " PRIMARY KEY (bucket, key, seq DESC)) STRICT, WITHOUT ROWID;"
    "CREATE UNIQUE INDEX history_null ON history (bucket, key)"
    " WHERE (flags & 1) <> 0;"

    "ALTER TABLE upload ADD COLUMN flags INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE upload ADD COLUMN lock INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE upload ADD COLUMN retain INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE upload ADD COLUMN tags BLOB NOT NULL DEFAULT x'';";

static const char *const clock_table =
    "CREATE TABLE clock ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), ms INTEGER NOT NULL) STRICT;";

static const char *const users =
    "CREATE TABLE user ("
    " name TEXT PRIMARY KEY, created INTEGER NOT NULL,"
    " policy BLOB NOT NULL) STRICT, WITHOUT ROWID;"
    "CREATE TABLE access_key ("
    " id TEXT PRIMARY KEY, user TEXT NOT NULL, secret TEXT NOT NULL,"
    " created INTEGER NOT NULL) STRICT, WITHOUT ROWID;"
    "CREATE INDEX access_key_by_user ON access_key (user, id);"
    "CREATE INDEX bucket_by_owner ON bucket (owner, name);";

/* Wrapped by a key that is not here. Disabled is of a name: all its rows say
 * the same. */
static const char *const master_keys =
    "CREATE TABLE master_key ("
    " name TEXT NOT NULL, number INTEGER NOT NULL, created INTEGER NOT NULL,"
    " disabled INTEGER NOT NULL, wrapped BLOB NOT NULL,"
    " PRIMARY KEY (name, number)) STRICT, WITHOUT ROWID;";

/* Format 4. Groups of users have the columns of users. */
static const char *const groups =
    "CREATE TABLE user_group ("
    " name TEXT PRIMARY KEY, created INTEGER NOT NULL,"
    " policy BLOB NOT NULL) STRICT, WITHOUT ROWID;"
    "CREATE TABLE group_member ("
    " user TEXT NOT NULL, user_group TEXT NOT NULL,"
    " PRIMARY KEY (user, user_group)) STRICT, WITHOUT ROWID;"
    "CREATE INDEX member_by_group ON group_member (user_group, user);";

/* Format 4. What wraps the master keys, once it took the place of another: its
 * mark, and the log's entry where it did. */
static const char *const root_keys =
    "CREATE TABLE root_key ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), mark BLOB NOT NULL,"
    " changed INTEGER NOT NULL, entry INTEGER NOT NULL) STRICT;";

/* What changes with each delivery stands apart from what seldom does. State:
 * enum meta_device_state; number 0: never enrolled. */
static const char *const devices =
    "CREATE TABLE device ("
    " name TEXT PRIMARY KEY, number INTEGER NOT NULL,"
    " state INTEGER NOT NULL, created INTEGER NOT NULL,"
    " enrolled INTEGER NOT NULL, policy BLOB NOT NULL,"
    " settings BLOB NOT NULL, code BLOB, expires INTEGER NOT NULL,"
    " fingerprint BLOB) STRICT, WITHOUT ROWID;"
    "CREATE UNIQUE INDEX device_by_number ON device (number)"
    " WHERE number <> 0;"
    "CREATE UNIQUE INDEX device_by_code ON device (code)"
    " WHERE code IS NOT NULL;"
    "CREATE UNIQUE INDEX device_by_key ON device (fingerprint)"
    " WHERE fingerprint IS NOT NULL;"
    "CREATE TABLE device_floor ("
    " number INTEGER PRIMARY KEY, floor INTEGER NOT NULL) STRICT;"
    "CREATE TABLE device_report ("
    " number INTEGER PRIMARY KEY, seen INTEGER NOT NULL,"
    " report BLOB NOT NULL) STRICT;"
    "CREATE TABLE delivered ("
    " device INTEGER NOT NULL, sequence INTEGER NOT NULL,"
    " PRIMARY KEY (device, sequence)) STRICT, WITHOUT ROWID;";

/* Requests, what each has erased (up to META_ERASE_LISTED_MAX versions), and up
 * to which index of the log each server has no trace left. State: enum
 * meta_erase_state; entry: up to where in the log it left traces. */
static const char *const erasures =
    "CREATE TABLE erasure ("
    " id INTEGER PRIMARY KEY, bucket TEXT NOT NULL,"
    " selector INTEGER NOT NULL, key BLOB NOT NULL,"
    " version INTEGER NOT NULL, field TEXT NOT NULL,"
    " value TEXT NOT NULL, reason TEXT NOT NULL, who TEXT NOT NULL,"
    " created INTEGER NOT NULL, state INTEGER NOT NULL,"
    " versions INTEGER NOT NULL, keys INTEGER NOT NULL,"
    " bytes INTEGER NOT NULL, held INTEGER NOT NULL,"
    " retained INTEGER NOT NULL, until INTEGER NOT NULL,"
    " digest BLOB NOT NULL, done INTEGER NOT NULL,"
    " entry INTEGER NOT NULL) STRICT;"
    "CREATE TABLE erased ("
    " request INTEGER NOT NULL, n INTEGER NOT NULL, key BLOB NOT NULL,"
    " version INTEGER NOT NULL, size INTEGER NOT NULL,"
    " etag TEXT NOT NULL, how INTEGER NOT NULL,"
    " PRIMARY KEY (request, n)) STRICT, WITHOUT ROWID;"
    "CREATE TABLE erase_clean ("
    " server INTEGER PRIMARY KEY, upto INTEGER NOT NULL) STRICT;";

/* Level: enum audit_level; base: up to which entry all were removed. */
static const char *const audit =
    "CREATE TABLE audit ("
    " number INTEGER PRIMARY KEY, hash BLOB NOT NULL,"
    " content BLOB NOT NULL) STRICT;"
    "CREATE TABLE audit_checkpoint ("
    " number INTEGER PRIMARY KEY, clock INTEGER NOT NULL,"
    " server INTEGER NOT NULL, hash BLOB NOT NULL, key BLOB NOT NULL,"
    " signature BLOB NOT NULL) STRICT;"
    "CREATE TABLE audit_state ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), number INTEGER NOT NULL,"
    " hash BLOB NOT NULL, base INTEGER NOT NULL, level INTEGER NOT NULL,"
    " hash_keys INTEGER NOT NULL, keep INTEGER NOT NULL) STRICT;"
    "INSERT INTO audit_state VALUES (1, 0, zeroblob(32), 0, 1, 0,"
    " 31536000000);";

/* Format 4. Room: how many events may wait; lost: how many found none. */
static const char *const events =
    "CREATE TABLE event_target ("
    " name TEXT PRIMARY KEY, url TEXT NOT NULL, secret TEXT NOT NULL,"
    " created INTEGER NOT NULL, room INTEGER NOT NULL,"
    " waiting INTEGER NOT NULL, sent INTEGER NOT NULL,"
    " lost INTEGER NOT NULL, sent_at INTEGER NOT NULL,"
    " trouble TEXT NOT NULL, trouble_since INTEGER NOT NULL)"
    " STRICT, WITHOUT ROWID;"
    "CREATE TABLE event ("
    " target TEXT NOT NULL, number INTEGER NOT NULL,"
    " content BLOB NOT NULL, PRIMARY KEY (target, number))"
    " STRICT, WITHOUT ROWID;";

/* Format 5. Buckets with rules that end something note which keys have changed
 * since their rules were gone by (bucket.seen: when that was), and when to
 * look at the others again. */
static const char *const due =
    "ALTER TABLE bucket ADD COLUMN due INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE bucket ADD COLUMN seen INTEGER NOT NULL DEFAULT 0;"
    "CREATE TABLE changed ("
    " bucket INTEGER NOT NULL, number INTEGER NOT NULL, key BLOB NOT NULL,"
    " PRIMARY KEY (bucket, number)) STRICT, WITHOUT ROWID;"
    "CREATE TABLE due ("
    " bucket INTEGER NOT NULL, key BLOB NOT NULL, at INTEGER NOT NULL,"
    " PRIMARY KEY (bucket, key)) STRICT, WITHOUT ROWID;"
    "CREATE INDEX due_by_time ON due (bucket, at, key);";

/* Format 6. A row while the cluster's time is earlier than it has been. */
static const char *const clock_latest =
    "CREATE TABLE clock_latest ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), ms INTEGER NOT NULL) STRICT;";

/* Format 6. What an account is called, whose keys may change. Number 1 is
 * root's. */
static const char *const accounts =
    "CREATE TABLE account ("
    " number INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE,"
    " created INTEGER NOT NULL) STRICT;";

/* Format 6, too. To find a name whatever its case. */
static const char *const names =
    "CREATE INDEX user_by_letters ON user (name COLLATE NOCASE);"
    "CREATE INDEX group_by_letters ON user_group (name COLLATE NOCASE);";

/* Format 7. Which bodies share a chunk, and how many of its bytes belong to
 * none any more. Share: those bytes in hundredths, or META_HOLLOW_ERASED.
 * Forgotten: the latest of the shared chunks that went with their garbage. */
static const char *const bundles =
    "CREATE TABLE bundled ("
    " hi INTEGER NOT NULL, lo INTEGER NOT NULL, body INTEGER NOT NULL,"
    " PRIMARY KEY (hi, lo, body)) STRICT, WITHOUT ROWID;"
    "CREATE TABLE hollow ("
    " hi INTEGER NOT NULL, lo INTEGER NOT NULL, dead INTEGER NOT NULL,"
    " share INTEGER NOT NULL, PRIMARY KEY (hi, lo)) STRICT, WITHOUT ROWID;"
    "CREATE INDEX hollow_by_share ON hollow (share);"
    "CREATE TABLE bundle_forgotten ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), hi INTEGER NOT NULL) STRICT;";

/* Format 8. Other stores, and the changes that each linked bucket must still
 * send to one. Only the first change of a key may be sent; the others wait with
 * the largest next (apply_link.c). */
static const char *const links =
    "CREATE TABLE remote ("
    " name TEXT PRIMARY KEY, url TEXT NOT NULL, region TEXT NOT NULL,"
    " access_key TEXT NOT NULL, secret BLOB NOT NULL, users TEXT NOT NULL,"
    " created INTEGER NOT NULL) STRICT, WITHOUT ROWID;"
    "CREATE TABLE link ("
    " bucket INTEGER PRIMARY KEY, owed INTEGER NOT NULL,"
    " bytes INTEGER NOT NULL, walk INTEGER NOT NULL, reached BLOB NOT NULL,"
    " walked INTEGER NOT NULL) STRICT;"
    "CREATE TABLE owed ("
    " bucket INTEGER NOT NULL, key BLOB NOT NULL, version INTEGER NOT NULL,"
    " number INTEGER NOT NULL, what INTEGER NOT NULL, size INTEGER NOT NULL,"
    " since INTEGER NOT NULL, next INTEGER NOT NULL, fails INTEGER NOT NULL,"
    " trouble TEXT NOT NULL, PRIMARY KEY (bucket, key, version))"
    " STRICT, WITHOUT ROWID;"
    "CREATE INDEX owed_by_next ON owed (bucket, next, number);"
    "CREATE INDEX owed_failed ON owed (bucket, since) WHERE trouble <> '';";

/* Format 9. What each bucket holds (enum meta_count), up to which key that is
 * counted, limits (enum meta_limit_kind) and this partition's part of them. */
static const char *const usage =
    "CREATE TABLE usage ("
    " bucket INTEGER PRIMARY KEY, bytes INTEGER NOT NULL,"
    " objects INTEGER NOT NULL, versions INTEGER NOT NULL,"
    " markers INTEGER NOT NULL, uploads INTEGER NOT NULL,"
    " upload_bytes INTEGER NOT NULL) STRICT;"
    "CREATE TABLE usage_reached ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), bucket INTEGER NOT NULL,"
    " key BLOB NOT NULL) STRICT;"
    "CREATE TABLE limits ("
    " subject TEXT PRIMARY KEY, bytes INTEGER NOT NULL,"
    " objects INTEGER NOT NULL, warn INTEGER NOT NULL,"
    " requests INTEGER NOT NULL, upload INTEGER NOT NULL,"
    " download INTEGER NOT NULL) STRICT, WITHOUT ROWID;"
    "CREATE TABLE allowance ("
    " id INTEGER PRIMARY KEY, subject TEXT NOT NULL UNIQUE,"
    " turn INTEGER NOT NULL, bytes INTEGER NOT NULL,"
    " objects INTEGER NOT NULL) STRICT;";

/* Format 10. What other sites call a version, and the stamps of its tags and
 * its hold (apply_replica.c). */
static const char *const replicas =
    "CREATE TABLE replica ("
    " bucket INTEGER NOT NULL, key INTEGER NOT NULL, modified INTEGER NOT NULL,"
    " site INTEGER NOT NULL, origin INTEGER NOT NULL, version INTEGER NOT NULL,"
    " tags INTEGER NOT NULL, hold INTEGER NOT NULL, removed INTEGER NOT NULL,"
    " PRIMARY KEY (bucket, key, modified, site, origin)) STRICT, WITHOUT ROWID;"
    "CREATE INDEX replica_removed ON replica (bucket, removed)"
    " WHERE removed > 0;";

#define STEP_MAX 16
/* Format 10. The marks of the rows in table delivered that came with one, and
 * groups of devices. Uses: how many more devices the code may enrol. */
static const char *const fleets =
    "CREATE TABLE delivered_mark ("
    " device INTEGER NOT NULL, sequence INTEGER NOT NULL,"
    " mark INTEGER NOT NULL,"
    " PRIMARY KEY (device, sequence)) STRICT, WITHOUT ROWID;"
    "CREATE TABLE device_group ("
    " name TEXT PRIMARY KEY, defaults BLOB NOT NULL, policy BLOB NOT NULL,"
    " code BLOB UNIQUE, expires INTEGER NOT NULL, uses INTEGER NOT NULL)"
    " STRICT, WITHOUT ROWID;";

/* Format 11. What restricts an access key, and when it was last used. */
static const char *const key_terms =
    "CREATE TABLE key_terms ("
    " id TEXT PRIMARY KEY, terms BLOB NOT NULL, used INTEGER NOT NULL,"
    " service TEXT NOT NULL) STRICT, WITHOUT ROWID;";

/* Format 12. Storage classes, the bytes that they hold at remotes (state: enum
 * meta_away_state), and the sums of all bytes that are away (apply_away.c). */
static const char *const classes =
    "CREATE TABLE class ("
    " name TEXT PRIMARY KEY, remote TEXT NOT NULL, document TEXT NOT NULL)"
    " STRICT, WITHOUT ROWID;"
    "CREATE TABLE away ("
    " place TEXT NOT NULL, id BLOB NOT NULL, state INTEGER NOT NULL,"
    " refs INTEGER NOT NULL, missing INTEGER NOT NULL, since INTEGER NOT NULL,"
    " manifest BLOB NOT NULL, PRIMARY KEY (place, id)) STRICT, WITHOUT ROWID;"
    "CREATE INDEX away_unused ON away (place, state, since) WHERE refs = 0;"
    "CREATE TABLE away_count ("
    " place TEXT PRIMARY KEY, runs INTEGER NOT NULL, bytes INTEGER NOT NULL,"
    " unused INTEGER NOT NULL, missing INTEGER NOT NULL)"
    " STRICT, WITHOUT ROWID;"
    "CREATE TABLE twin ("
    " body INTEGER PRIMARY KEY, family INTEGER NOT NULL) STRICT;"
    "CREATE INDEX twin_family ON twin (family);";

/* Format 12. The name of a version if that is not its number, and its id if the
 * name is a hash (meta/tables/objects/version_name.h). Shared: the site of a
 * bucket that gives such names, or 0. */
static const char *const version_names =
    "ALTER TABLE bucket ADD COLUMN shared INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE version ADD COLUMN name INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE version ADD COLUMN id TEXT NOT NULL DEFAULT '';"
    "ALTER TABLE history ADD COLUMN name INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE history ADD COLUMN id TEXT NOT NULL DEFAULT '';"
    "CREATE INDEX history_named ON history (bucket, key, name)"
    " WHERE name <> 0;";

/* Format 12. What the clusters of a site group keep alike (apply_site.c). */
static const char *const site_items =
    "CREATE TABLE site_item ("
    " name TEXT PRIMARY KEY, stamp INTEGER NOT NULL, value BLOB NOT NULL,"
    " number INTEGER NOT NULL, seen INTEGER NOT NULL, trouble TEXT NOT NULL)"
    " STRICT, WITHOUT ROWID;";

/* Format 12. What was deleted while a bucket is moved in (apply_move.c). */
static const char *const moves =
    "CREATE TABLE gone ("
    " bucket INTEGER NOT NULL, key INTEGER NOT NULL, version INTEGER NOT NULL,"
    " time INTEGER NOT NULL, PRIMARY KEY (bucket, key, version))"
    " STRICT, WITHOUT ROWID;";

/* Format 12. Shared chunks that still hold the bytes of a body which has gone
 * elsewhere (apply_bundle.c). */
static const char *const bundles_left =
    "CREATE TABLE bundle_left ("
    " hi INTEGER NOT NULL, lo INTEGER NOT NULL, body INTEGER NOT NULL,"
    " needed INTEGER NOT NULL,"
    " PRIMARY KEY (hi, lo, body)) STRICT, WITHOUT ROWID;"
    "CREATE INDEX bundle_left_by_body ON bundle_left (body);";

/* Format 13. The catalogue's history (apply_timeline.c), what does not fit it
 * (apply_doubt.c), its last restore or recovery (meta_rebuild.c), and the
 * version numbers that each of those has skipped. */
static const char *const timelines =
    "ALTER TABLE state ADD COLUMN timeline INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE state ADD COLUMN changed INTEGER NOT NULL DEFAULT 0;"
    "CREATE TABLE timeline ("
    " number INTEGER PRIMARY KEY, id INTEGER NOT NULL UNIQUE,"
    " changed INTEGER NOT NULL, begun INTEGER NOT NULL) STRICT;"
    "CREATE TABLE doubt ("
    " drive INTEGER PRIMARY KEY, kind INTEGER NOT NULL,"
    " evidence INTEGER NOT NULL, since INTEGER NOT NULL,"
    " resolved INTEGER NOT NULL) STRICT;"
    "CREATE TABLE restored ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), as_of INTEGER NOT NULL,"
    " place INTEGER NOT NULL, erasures INTEGER NOT NULL) STRICT;"
    "CREATE TABLE skipped ("
    " low INTEGER PRIMARY KEY, high INTEGER NOT NULL) STRICT;";

/* Format 13. The newest backup, and the last log entry that spoiled backups for
 * each cause (meta/tables/history/command_backup.h). */
static const char *const backups =
    "CREATE TABLE backup ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), entry INTEGER NOT NULL,"
    " made INTEGER NOT NULL) STRICT;"
    "CREATE TABLE spoiled ("
    " cause INTEGER PRIMARY KEY, entry INTEGER NOT NULL) STRICT;";

/* Format 13. The last era that began with the newest state of a copy. */
static const char *const recovered =
    "CREATE TABLE recovered ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), era INTEGER NOT NULL) STRICT;";

/* Format 13. meta/tables/keys/command_shares.h. */
static const char *const key_shares =
    "CREATE TABLE key_shares ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), renewals INTEGER NOT NULL) "
    "STRICT;";

/* Format 13. The present step of the purge, and each server's last answer
 * (meta/tables/erasures/command_purge.h). */
static const char *const purges =
    "CREATE TABLE purge ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), since INTEGER NOT NULL,"
    " upto INTEGER NOT NULL, step INTEGER NOT NULL, task INTEGER NOT NULL)"
    " STRICT;"
    "CREATE TABLE purge_server ("
    " server INTEGER PRIMARY KEY, step INTEGER NOT NULL,"
    " waiting TEXT NOT NULL) STRICT;";

/* Format 13. meta/tables/users/command_account.h. */
static const char *const account_terms =
    "CREATE TABLE account_terms ("
    " name TEXT PRIMARY KEY, kind INTEGER NOT NULL,"
    " epoch INTEGER NOT NULL) STRICT, WITHOUT ROWID;";

/* Format 13. meta/tables/events/command_task.h. */
static const char *const tasks =
    "CREATE TABLE event_users ("
    " target TEXT PRIMARY KEY, users TEXT NOT NULL) STRICT, WITHOUT ROWID;"
    "CREATE TABLE event_hold ("
    " target TEXT NOT NULL, bucket TEXT NOT NULL, waiting INTEGER NOT NULL,"
    " releasing INTEGER NOT NULL, PRIMARY KEY (target, bucket))"
    " STRICT, WITHOUT ROWID;"
    "CREATE TABLE event_held ("
    " target TEXT NOT NULL, bucket TEXT NOT NULL, number INTEGER NOT NULL,"
    " content BLOB NOT NULL, PRIMARY KEY (target, bucket, number))"
    " STRICT, WITHOUT ROWID;";

/* Format 13. meta/tables/events/command_refused.h. */
static const char *const refused =
    "CREATE TABLE event_refused ("
    " target TEXT NOT NULL, number INTEGER NOT NULL, retry INTEGER NOT NULL,"
    " time INTEGER NOT NULL, reason TEXT NOT NULL, content BLOB NOT NULL,"
    " PRIMARY KEY (target, number)) STRICT, WITHOUT ROWID;"
    "CREATE INDEX event_retry ON event_refused (target, retry);";

/* Format 13. A row once secrets are encrypted, with the last entry of the log
 * that replaced one (meta/tables/keys/command_secret.h). */
static const char *const secrets =
    "CREATE TABLE secrets ("
    " one INTEGER PRIMARY KEY CHECK (one = 1), entry INTEGER NOT NULL) STRICT;";

/* Format 13. The servers that have replaced a lost key (cluster/returning.h).
 */
static const char *const server_keys =
    "CREATE TABLE server_key ("
    " server INTEGER PRIMARY KEY, generation INTEGER NOT NULL) STRICT;";

/* Format 13. meta/tables/replication/apply_retention.c. */
static const char *const retention_stamps =
    "CREATE TABLE retention_stamp ("
    " bucket INTEGER NOT NULL, key INTEGER NOT NULL, version INTEGER NOT NULL,"
    " weakened INTEGER NOT NULL, changed INTEGER NOT NULL,"
    " PRIMARY KEY (bucket, key, version)) STRICT, WITHOUT ROWID;";

/* Format 13. The remotes that have their own CA (crypto/tls/ca_bundle.h). */
static const char *const remote_cas =
    "CREATE TABLE remote_ca (remote TEXT PRIMARY KEY, ca BLOB NOT NULL)"
    " STRICT, WITHOUT ROWID;";

/* Format 13. meta/tables/history/meta_follow.h. */
static const char *const follows =
    "CREATE TABLE follow ("
    " url TEXT NOT NULL, path TEXT NOT NULL, remote TEXT NOT NULL,"
    " author BLOB NOT NULL, since INTEGER NOT NULL, copied INTEGER NOT NULL,"
    " wiped INTEGER NOT NULL, whole INTEGER NOT NULL,"
    " PRIMARY KEY (url, path)) STRICT, WITHOUT ROWID;";

/* Format 14. Receipts stay for ever, and jobs look for new work all the time.
 */
static const char *const erasure_work =
    "CREATE INDEX erasure_open ON erasure (id) WHERE state IN (1, 2);"
    "CREATE INDEX erasure_done ON erasure (entry) WHERE state = 3;";

/* Format 14. meta_erased_find. */
static const char *const erased_keys =
    "CREATE INDEX erased_by_key ON erased (key, version);";

/* Format 14. store/keys/remote.h. */
static const char *const remote_marks =
    "CREATE TABLE remote_marks ("
    " remote TEXT NOT NULL, bucket TEXT NOT NULL, marks BLOB NOT NULL,"
    " PRIMARY KEY (remote, bucket)) STRICT, WITHOUT ROWID;";

/* Format 14. meta/restore/undone.h. */
static const char *const undone =
    "CREATE TABLE undone (high INTEGER NOT NULL, low INTEGER NOT NULL,"
    " place TEXT NOT NULL, PRIMARY KEY (high, low, place))"
    " STRICT, WITHOUT ROWID;";

/* Format 15. meta/tables/replication/apply_rule_lock.h. */
static const char *const rule_locks =
    "CREATE TABLE rule_lock ("
    " bucket INTEGER NOT NULL, key INTEGER NOT NULL, version INTEGER NOT NULL,"
    " hold INTEGER NOT NULL, compliance INTEGER NOT NULL,"
    " governance INTEGER NOT NULL,"
    " PRIMARY KEY (bucket, key, version)) STRICT, WITHOUT ROWID;"
    "CREATE TABLE rule_scan ("
    " bucket INTEGER PRIMARY KEY, policy BLOB NOT NULL, key BLOB NOT NULL,"
    " seq INTEGER NOT NULL, done INTEGER NOT NULL) STRICT;";

/* Format 15. meta/tables/users/revocation.h. */
static const char *const revocations =
    "CREATE TABLE revocation (name TEXT PRIMARY KEY, stamp INTEGER NOT NULL,"
    " revoked INTEGER NOT NULL) STRICT, WITHOUT ROWID;";

/* Format 15. What was erased (meta/tables/erasures/command_ledger.h), and the
 * versions for which each request waits. Until: the end of the retention. */
static const char *const ledger =
    "CREATE TABLE ledger ("
    " id BLOB PRIMARY KEY, request INTEGER NOT NULL, reveals INTEGER NOT NULL)"
    " STRICT, WITHOUT ROWID;"
    "CREATE TABLE erase_waiting ("
    " request INTEGER NOT NULL, key BLOB NOT NULL, seq INTEGER NOT NULL,"
    " version INTEGER NOT NULL, modified INTEGER NOT NULL,"
    " size INTEGER NOT NULL, until INTEGER NOT NULL, how INTEGER NOT NULL,"
    " held INTEGER NOT NULL, PRIMARY KEY (request, key, seq))"
    " STRICT, WITHOUT ROWID;"
    "CREATE INDEX waiting_by_name ON erase_waiting (request, key, version);"
    "CREATE INDEX erasure_running ON erasure (id) WHERE state = 1;"
    "CREATE INDEX erasure_interim ON erasure (version) WHERE selector = 7;";

/* Format 16. meta/tables/replication/apply_lock_setter.h. */
static const char *const lock_setters =
    "CREATE TABLE lock_setter ("
    " bucket INTEGER NOT NULL, key INTEGER NOT NULL, version INTEGER NOT NULL,"
    " hold INTEGER NOT NULL, client INTEGER NOT NULL, source INTEGER NOT NULL,"
    " echoed INTEGER NOT NULL,"
    " PRIMARY KEY (bucket, key, version, hold)) STRICT, WITHOUT ROWID;";

/* Format 16. meta/tables/devices/command_fetch.h. */
static const char *const fetches =
    "CREATE TABLE device_kept ("
    " number INTEGER PRIMARY KEY, changed INTEGER NOT NULL,"
    " reported INTEGER NOT NULL DEFAULT 0, objects INTEGER NOT NULL DEFAULT 0,"
    " refused INTEGER NOT NULL DEFAULT 0,"
    " refused_at INTEGER NOT NULL DEFAULT 0,"
    " damaged INTEGER NOT NULL DEFAULT 0,"
    " damaged_at INTEGER NOT NULL DEFAULT 0,"
    " mark TEXT NOT NULL DEFAULT '', holdings TEXT) STRICT;"
    "CREATE INDEX kept_by_change ON device_kept (changed);"
    "CREATE TABLE fetch ("
    " seq INTEGER PRIMARY KEY, id INTEGER NOT NULL UNIQUE,"
    " target TEXT NOT NULL, created INTEGER NOT NULL, ended INTEGER,"
    " of_group INTEGER NOT NULL DEFAULT 0,"
    " triggered INTEGER NOT NULL DEFAULT 0,"
    " since INTEGER NOT NULL DEFAULT 0, until INTEGER NOT NULL DEFAULT 0,"
    " urgent INTEGER NOT NULL DEFAULT 0, uncertain INTEGER NOT NULL DEFAULT 0,"
    " again INTEGER NOT NULL DEFAULT 0,"
    " prefix TEXT NOT NULL DEFAULT '', reason TEXT NOT NULL DEFAULT '',"
    " user TEXT NOT NULL DEFAULT '', user_arn TEXT NOT NULL DEFAULT '',"
    " waiting INTEGER NOT NULL DEFAULT 0,"
    " delivering INTEGER NOT NULL DEFAULT 0, done INTEGER NOT NULL DEFAULT 0,"
    " cancelled INTEGER NOT NULL DEFAULT 0, failed INTEGER NOT NULL DEFAULT 0,"
    " skipped INTEGER NOT NULL DEFAULT 0,"
    " incomplete INTEGER NOT NULL DEFAULT 0,"
    " objects INTEGER NOT NULL DEFAULT 0, bytes INTEGER NOT NULL DEFAULT 0,"
    " pending INTEGER NOT NULL DEFAULT 0,"
    " pending_bytes INTEGER NOT NULL DEFAULT 0,"
    " undated INTEGER NOT NULL DEFAULT 0) STRICT;"
    "CREATE INDEX fetch_by_target ON fetch (target, of_group);"
    "CREATE INDEX fetch_by_end ON fetch (ended) WHERE ended NOT NULL;"
    "CREATE TABLE fetch_member ("
    " fetch INTEGER NOT NULL, name TEXT NOT NULL,"
    " state INTEGER NOT NULL DEFAULT 0, listed INTEGER NOT NULL DEFAULT 0,"
    " reported INTEGER NOT NULL DEFAULT 0,"
    " incomplete INTEGER NOT NULL DEFAULT 0,"
    " objects INTEGER NOT NULL DEFAULT 0, bytes INTEGER NOT NULL DEFAULT 0,"
    " pending INTEGER NOT NULL DEFAULT 0,"
    " pending_bytes INTEGER NOT NULL DEFAULT 0,"
    " undated INTEGER NOT NULL DEFAULT 0, progress TEXT NOT NULL DEFAULT '',"
    " PRIMARY KEY (fetch, name)) STRICT, WITHOUT ROWID;"
    "CREATE INDEX fetch_by_member ON fetch_member (name, listed, state);";

/* Format 17. meta/tables/objects/command_proof.h. */
static const char *const proofs =
    "CREATE TABLE proof (kind INTEGER PRIMARY KEY, state BLOB NOT NULL) "
    "STRICT;";

/* Format 17. ERASE_RECORDS_COPIES in meta/tables/erasures/command_erase.h. */
static const char *const erased_copies =
    "CREATE TABLE erased_copy ("
    " request INTEGER NOT NULL, family INTEGER NOT NULL, n INTEGER NOT NULL,"
    " last INTEGER, PRIMARY KEY (request, family, n)) STRICT, WITHOUT ROWID;";

/* Format 17. meta/tables/objects/command_place.h. */
static const char *const walks =
    "CREATE TABLE walk ("
    " bucket INTEGER NOT NULL, kind INTEGER NOT NULL, key BLOB NOT NULL,"
    " state BLOB NOT NULL, PRIMARY KEY (bucket, kind)) STRICT, WITHOUT ROWID;";

/* Format 17. meta/tables/moves/command_migration.h. */
static const char *const migrations =
    "CREATE TABLE migration ("
    " remote TEXT PRIMARY KEY, url TEXT NOT NULL, stage INTEGER NOT NULL,"
    " time INTEGER NOT NULL) STRICT, WITHOUT ROWID;";

/* Format 17. meta/tables/replication/command_folder.h. */
static const char *const left_folders =
    "CREATE TABLE left_folder ("
    " bucket INTEGER NOT NULL, name INTEGER NOT NULL,"
    " PRIMARY KEY (bucket, name)) STRICT, WITHOUT ROWID;";

/* Format 18. meta/tables/devices/command_claim.h. Number, created and seen are
 * the device's when the claim began. */
static const char *const claims =
    "CREATE TABLE device_claim ("
    " name TEXT NOT NULL, fingerprint BLOB NOT NULL, code BLOB NOT NULL,"
    " number INTEGER NOT NULL, created INTEGER NOT NULL, seen INTEGER NOT NULL,"
    " since INTEGER NOT NULL, asked INTEGER NOT NULL, address TEXT NOT NULL,"
    " PRIMARY KEY (name, fingerprint)) STRICT, WITHOUT ROWID;";

/* Format 18. The bit is META_OWED_ERASED. */
static const char *const owed_erasures =
    "CREATE INDEX owed_erased ON owed (bucket, since) WHERE what & 16;";

static const char *const *const steps[DB_FORMAT][STEP_MAX] = {
    {&tables},
    {&registry},
    {&bucket_config, &versions, &clock_table, &users, &master_keys, &devices,
     &erasures, &audit},
    {&root_keys, &groups, &events},
    {&due},
    {&accounts, &clock_latest, &names},
    {&bundles},
    {&links},
    {&usage},
    {&fleets, &replicas},
    {&key_terms},
    {&classes, &version_names, &site_items, &moves, &bundles_left},
    {&timelines, &backups, &key_shares, &purges, &account_terms, &tasks,
     &refused, &secrets, &retention_stamps, &remote_cas, &server_keys, &follows,
     &recovered},
    {&erasure_work, &erased_keys, &remote_marks, &undone},
    {&revocations, &rule_locks, &ledger},
    {&lock_setters, &fetches},
    {&proofs, &walks, &erased_copies, &migrations, &left_folders},
    {&claims, &owed_erasures}};

const char *meta_sql_step(int format, int n)
{
    return n < STEP_MAX && steps[format][n] != NULL ? *steps[format][n] : NULL;
}
