#include "meta/restore/access_take.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "crypto/root_key.h"
#include "meta/apply/apply_step.h"
#include "meta/restore/access_buckets.h"
#include "meta/restore/access_outlets.h"
#include "meta/restore/access_source.h"
#include "meta/restore/losses.h"
#include "meta/restore/meta_rebuild.h"
#include "meta/restore/restore_rules.h"
#include "meta/restore/survivor.h"
#include "meta/restore/tally.h"
#include "meta/tables/buckets/command_record.h"
#include "meta/tables/keys/meta_retired.h"
#include "meta/tables/registry/command_cluster.h"
#include "meta/tables/replication/meta_site.h"
#include "meta/tables/users/revocation.h"

static const char *const tables[] = {
    "account",      "account_terms", "user",          "user_group",
    "group_member", "access_key",    "key_terms",     "revocation",
    "device",       "device_group",  "device_report", "device_claim",
    "token"};
constexpr size_t TABLES = sizeof tables / sizeof tables[0];

/* The first partitions of the source and of the new catalogue. */
struct pair {
    struct access_task *task;
    struct survivor source, made;
    struct err *err;
};

static bool is_table_readable(struct survivor *s, const char *table)
{
    char *select = mem_printf("SELECT * FROM %s", table);
    struct query q = sql_open_once(&s->db, nullptr, select);

    while (query_next(&q)) {
    }
    free(select);
    return query_close(&q) == 0;
}

bool access_is_readable(struct survivor *s)
{
    static const char *const others[] = {
        "bucket",    "bucket_config", "master_key",  "site_item",   "remote",
        "remote_ca", "event_target",  "event_users", "audit_state", "follow",
        "server",    "server_key",    "device_kept"};
    bool readable = true;

    for (size_t i = 0; i < TABLES; i++) {
        readable = readable && is_table_readable(s, tables[i]);
    }
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        readable = readable && is_table_readable(s, others[i]);
    }
    return readable;
}

static int pair_open(struct pair *p)
{
    const char *dir = p->task->source->dir;
    int rc = dir != nullptr ? survivor_open_in(&p->source, dir, 0, p->err) : 0;

    return rc == 0 ? survivor_edit(&p->made, p->task->made, 0, p->err) : rc;
}

static int pair_close(struct pair *p, int rc)
{
    if (rc == 0) {
        rc = survivor_finish(&p->made, p->err);
    }
    survivor_close(&p->made);
    survivor_close(&p->source);
    return rc;
}

static int join(struct pair *p, const char *select, const char *write)
{
    return survivor_join(&p->source.db, select, &p->made.db, write, nullptr,
                         nullptr, p->err);
}

/* ---- master keys ---- */

struct rotation {
    uint8_t mark[ROOT_MARK];
    uint64_t entry, time_ms; /* 0 if the root key was never replaced */
    uint64_t retired_ms;     /* as in meta_retired.h */
};

static int read_rotation(struct meta_db *db, struct rotation *out,
                         struct err *err)
{
    struct query q =
        sql_open(db, err, SQL("SELECT mark, entry, changed FROM root_key"));
    int rc =
        QUERY_ROW(q, nullptr, TO(out->mark), TO(out->entry), TO(out->time_ms));

    return rc == 0 ? meta_retired_read(db, &out->retired_ms, err) : rc;
}

/* The sessions from before @retired_ms stay ended. */
static int keep_retired(struct pair *p, uint64_t retired_ms)
{
    if (retired_ms == 0) {
        return 0;
    }
    buf_str(p->task->report,
            "This brings back a root key that was replaced, because the later "
            "one is not here. Secrets that only the later key opens will not "
            "work. Put both keys into the file for --master-key, or run godwit "
            "kms root rotate after you resume.\n");
    /* A time in the future would end new sessions too. */
    return meta_retired_write(&p->made.db,
                              smaller_u64(retired_ms, clock_real_ms()), p->err);
}

static int take_root_key(struct pair *p)
{
    int rc = join(p, "SELECT 0, * FROM master_key",
                  "INSERT INTO master_key VALUES (?1, ?2, ?3, ifnull((SELECT"
                  " disabled FROM master_key WHERE name = ?1), ?4), ?5)"
                  " ON CONFLICT DO UPDATE SET wrapped = ?5");

    return rc == 0
               ? survivor_copy(&p->source, &p->made, "root_key", "true", p->err)
               : rc;
}

/* Log indexes grow across restores, so a higher one is a later rotation. */
static int take_master_keys(struct pair *p, bool *has_later_root)
{
    const struct root_keys *roots = p->task->rebuild->roots;
    struct rotation then = {}, now = {};
    uint64_t clashes = 0;
    int rc = read_rotation(&p->made.db, &then, p->err);

    if (rc != 0 || (rc = read_rotation(&p->source.db, &now, p->err)) != 0) {
        return rc;
    }
    /* Two histories may each have made a key with the same name and number. */
    rc = survivor_join(&p->source.db,
                       "SELECT 0, name, number, created FROM master_key",
                       &p->made.db,
                       "SELECT 1 FROM master_key WHERE name = ?1"
                       " AND number = ?2 AND created <> ?3",
                       survivor_count, &clashes, p->err);
    if (rc != 0 || now.entry < then.entry) {
        return rc;
    }
    const bool is_rotated = now.entry > then.entry;
    const bool has_key =
        roots != nullptr && root_keys_find(roots, now.mark) != nullptr;
    if (is_rotated && (clashes > 0 || !has_key)) {
        return keep_retired(p, now.time_ms);
    }
    if (clashes == 0 && (rc = take_root_key(p)) != 0) {
        return rc;
    }
    *has_later_root = is_rotated;
    return keep_retired(p, now.retired_ms);
}

static bool keeps_access(const struct access_task *task)
{
    return restore_keeps(
        task->rebuild->revives_users ? RESTORE_REVIVING : RESTORE_PLAIN,
        CHANGE_ACCESS);
}

static int report_differences(struct pair *p)
{
    struct buf lines = {};
    int rc = losses_compare_access(&p->source.db, &p->made.db, &lines, p->err);

    if (rc == 0 && lines.len > 0) {
        buf_printf(p->task->report,
                   keeps_access(p->task)
                       ? "Access stays as it is in %s, which differs from the "
                         "backup:\n%sTo take the backup's access instead, add "
                         "--revive-users.\n"
                       : "Access goes back to the backup, from which %s "
                         "differs:\n%s",
                   p->task->source->name, (const char *)lines.data);
    }
    buf_free(&lines);
    return rc;
}

int access_take_keys(struct access_task *task, bool *has_later_root,
                     struct err *err)
{
    struct pair p = {.task = task, .err = err};

    if (task->source->dir == nullptr) {
        return 0;
    }
    int rc = pair_open(&p);
    if (rc == 0) {
        rc = report_differences(&p);
    }
    if (rc == 0) {
        rc = take_master_keys(&p, has_later_root);
    }
    return pair_close(&p, rc);
}

/* ---- site groups ---- */

/* Gets the name of this cluster's own item, or "" outside a site group. */
static int read_membership(const struct pair *p, struct meta_db *db,
                           char out[SITE_NAME_MAX + 1])
{
    const struct meta_rebuild *r = p->task->rebuild;
    char own[2 * sizeof r->cluster + 1], name[SITE_NAME_MAX + 1] = "";

    text_hex(r->cluster, sizeof r->cluster, own);
    struct query q =
        sql_open(db, p->err,
                 SQL("SELECT name FROM site_item WHERE name GLOB 'site\n*'"
                     " AND instr(CAST(value AS TEXT), '+' || ?1) = 1",
                     STRING(own)));
    const int rc = QUERY_ROW(q, nullptr, TO(name));
    strcpy(out, name);
    return rc;
}

/* A group takes whatever differs from its item for a new change, which would
 * beat the later changes of other sites. So the items go with what they
 * describe. The kinds 3 to 6 are the settings of access_buckets.h. */
#define IS_ITEM_OF_ACCESS                                           \
    "substr(name, 1, instr(name, char(10)) - 1) NOT IN ('bucket', " \
    "'setting', 'rules', 'sharing', 'replaced') OR name GLOB "      \
    "'setting\n*\n[3-6]'"

/* The source's items do not describe the settings of a bucket that only one of
 * the two catalogues has. The group would take the difference for a new change,
 * but without an item its own value wins. The high half of "seen" is 0 if a
 * site lacks the bucket. */
static int forget_foreign_settings(struct pair *p)
{
#define DELETE_SETTINGS \
    "DELETE FROM site_item AS s WHERE name GLOB 'setting\n*\n[3-6]' AND "
    const int rc = sql_run(
        &p->made.db, p->err,
        SQL(DELETE_SETTINGS
            "NOT EXISTS (SELECT 1 FROM site_item b WHERE b.seen >> 32 <> 0 AND"
            " b.name = 'bucket' || substr(s.name, 8, length(s.name) - 9))"));

    if (rc != 0) {
        return rc;
    }
    return join(p,
                "SELECT 0, 'setting' || substr(name, 7) FROM site_item"
                " WHERE name GLOB 'bucket\n*' AND seen >> 32 = 0",
                DELETE_SETTINGS "name > ?1 || '\n' AND name < ?1 || char(11)");
}

/* Sets *@is_site if both catalogues are the same site of one group. Otherwise
 * the new one belongs to no group, and admits no site. */
static int take_membership(struct pair *p, bool *is_site)
{
    char then[SITE_NAME_MAX + 1], now[SITE_NAME_MAX + 1];
    int rc = read_membership(p, &p->made.db, then);

    if (rc != 0 || (rc = read_membership(p, &p->source.db, now)) != 0) {
        return rc;
    }
    *is_site = then[0] != '\0' && strcmp(then, now) == 0;
    if (*is_site) {
        rc = survivor_copy(&p->source, &p->made, "site_item", IS_ITEM_OF_ACCESS,
                           p->err);
        return rc == 0 ? forget_foreign_settings(p) : rc;
    }
    rc = sql_run(&p->made.db, p->err,
                 SQL("UPDATE site_item SET value = x'', seen = 0,"
                     " stamp = stamp + 1 WHERE name = ?1",
                     STRING(then)));
    if (rc != 0 || now[0] == '\0') {
        return rc;
    }
    rc = sql_run(&p->made.db, p->err,
                 SQL("DELETE FROM key_terms WHERE id GLOB ?1",
                     STRING(SITE_KEY_PREFIX "*")));
    return rc == 0 ? sql_run(&p->made.db, p->err,
                             SQL("DELETE FROM access_key WHERE id GLOB ?1",
                                 STRING(SITE_KEY_PREFIX "*")))
                   : rc;
}

/* ---- users and devices ---- */

/* Ends the requests and records of the enrolments that have ended since. */
static int end_enrolments(struct pair *p)
{
    static const struct command none;
    struct step s = {
        .a = &p->made.apply, .db = &p->made.db, .c = &none, .err = p->err};
    /* The sort reads all rows before the first is changed. */
    struct query q =
        step_query(&s, SQL("SELECT name, number FROM device WHERE state = ?1"
                           " ORDER BY +name",
                           U64(META_DEVICE_ENROLLED)));

    while (query_next(&q)) {
        const struct command_bytes name = column_bytes(q.row, 0);
        struct query later = sql_open(
            &p->source.db, p->err,
            SQL("SELECT state FROM device WHERE name = ?1 AND number = ?2",
                TEXT(name), U64(column_u64(q.row, 1))));
        uint64_t state = 0;
        bool found = false;
        q.status = QUERY_ROW(later, &found, TO(state));
        if (q.status == 0 && !found) {
            q.status =
                apply_device_remove(&s, &(struct command_device_remove){name});
        } else if (q.status == 0 && state != META_DEVICE_ENROLLED) {
            q.status = apply_device_revoke(
                &s, &(struct command_device_revoke){.name = name});
        }
    }
    return query_close(&q);
}

/* These columns are access too. A remote or a target that only the backup has
 * is for root alone, if it returns. */
static int take_columns(struct pair *p)
{
    static const char *const steps[][2] = {
        {"SELECT 0", "UPDATE remote SET users = ''"},
        {"SELECT 0, name, users FROM remote",
         "UPDATE remote SET users = ?2 WHERE name = ?1"},
        {"SELECT 0",
         "INSERT OR REPLACE INTO event_users SELECT name, '' FROM "
         "event_target"},
        {"SELECT 0, name FROM event_target",
         "DELETE FROM event_users WHERE target = ?1"},
        {"SELECT 0, target, users FROM event_users",
         "INSERT OR REPLACE INTO event_users SELECT name, ?2 FROM event_target"
         " WHERE name = ?1"},
        {"SELECT 0, name, disabled FROM master_key",
         "UPDATE master_key SET disabled = ?2 WHERE name = ?1"},
        {"SELECT 0, level, hash_keys, keep FROM audit_state",
         "UPDATE audit_state SET level = ?1, hash_keys = ?2, keep = ?3"}};
    int rc = 0;

    for (size_t i = 0; i < sizeof steps / sizeof steps[0] && rc == 0; i++) {
        rc = join(p, steps[i][0], steps[i][1]);
    }
    return rc;
}

/* A key that a server has replaced stays void. A server that was removed is a
 * member again, because the backup may need its drives, but its key is void. */
static int take_server_keys(struct pair *p)
{
    char *keys = mem_printf(
        "SELECT 0, id, generation, fingerprint FROM server JOIN server_key"
        " ON server = id UNION ALL SELECT 0, id, %llu,"
        " randomblob(length(fingerprint)) FROM server"
        " WHERE state = %d AND id <> %u",
        (unsigned long long)clock_real_ms(), META_SERVER_REMOVED,
        p->task->rebuild->server);
    int rc = join(p, keys, "UPDATE server SET fingerprint = ?3 WHERE id = ?1");

    if (rc == 0) {
        rc = join(p, keys,
                  "INSERT INTO server_key SELECT id, ?2 FROM server"
                  " WHERE id = ?1 ON CONFLICT DO UPDATE"
                  " SET generation = max(generation, ?2)");
    }
    free(keys);
    return rc;
}

/* Receipts name the devices that hold recordings. The erasures that a device
 * has confirmed stay those of the backup, because the others are repeated. */
static int take_holdings(struct pair *p)
{
#define HOLDINGS \
    "reported, objects, refused, refused_at, damaged, damaged_at, holdings"
    return join(p, "SELECT 0, number, changed, " HOLDINGS " FROM device_kept",
                "INSERT INTO device_kept (number, changed, " HOLDINGS
                ") VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)"
                " ON CONFLICT DO UPDATE SET (" HOLDINGS
                ") = (?3, ?4, ?5, ?6, ?7, ?8, ?9)");
}

static int take_tables(struct pair *p)
{
    int rc = end_enrolments(p);

    for (size_t i = 0; i < TABLES && rc == 0; i++) {
        rc = survivor_copy(&p->source, &p->made, tables[i], "true", p->err);
    }
    if (rc != 0 || (rc = take_holdings(p)) != 0) {
        return rc;
    }
    rc = take_server_keys(p);
    return rc == 0 ? take_columns(p) : rc;
}

/* ---- the ledger of revocations ---- */

/* A site group that is joined repeats the revocations that it knows. So each
 * thing that exists gets a later fact. With @values, so does its value. */
static int grant_all(struct pair *p, bool values)
{
    static const enum revocation_topic topics[] = {
        REVOCATION_OF_THING, REVOCATION_OF_ID, REVOCATION_OF_VALUE};
    struct site_items stored = {}, all = {}, facts = {};
    int rc = meta_site_read(&p->made.db, &stored, &all, p->err);

    for (size_t i = 0; i < all.count; i++) {
        for (size_t t = 0; t < sizeof topics / sizeof topics[0]; t++) {
            const struct revocation_name name =
                revocation_name_in(topics[t], &all.list[i], &all);
            const struct site_item *fact = site_find(&all, name.text);
            if (fact != nullptr && (values || revocation_revokes(fact))) {
                revocation_make(name.text, fact->stamp + 1, false, &facts);
            }
        }
    }
    if (rc == 0) {
        rc = revocation_merge(&p->made.db, &facts, p->err);
    }
    site_items_free(&facts);
    site_items_free(&all);
    site_items_free(&stored);
    return rc;
}

/* ---- all of it ---- */

/* The new catalogue has no record of the later deletions in these buckets, so
 * their migrations copy those objects again. */
static int note_migrations(struct pair *p)
{
    struct tally buckets = {.names_max = TALLY_NAMES_OF_ACCESS};
    struct query q =
        sql_open(&p->made.db, p->err,
                 SQL("SELECT name FROM bucket JOIN bucket_config ON bucket = id"
                     " WHERE kind = ?1 ORDER BY name",
                     U64(META_RECORD_MOVE)));

    while (query_next(&q)) {
        tally_add(&buckets, (const char *)sqlite3_column_text(q.row, 0));
    }
    tally_print(&buckets,
                "Buckets whose migration goes on, and copies again what was "
                "deleted here since the backup",
                p->task->report);
    p->task->has_returning |= buckets.count > 0;
    tally_free(&buckets);
    return query_close(&q);
}

static int revive(struct pair *p)
{
    char site[SITE_NAME_MAX + 1];
    int rc = read_membership(p, &p->made.db, site);

    if (rc != 0) {
        return rc;
    }
    if (site[0] != '\0') {
        return err_set(
            p->err, ERR_PRECONDITION,
            "--revive-users: a site takes its users from its site group");
    }
    rc =
        join(p, "SELECT 0, * FROM revocation",
             "INSERT INTO revocation VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE"
             " SET stamp = ?2, revoked = ?3 WHERE (?2, ?3) > (stamp, revoked)");
    /* The next account with the name of a lost one must inherit nothing. */
    if (rc == 0) {
        rc = join(p, "SELECT 0, name, kind, epoch FROM account_terms",
                  "INSERT OR IGNORE INTO account_terms (name, kind, epoch)"
                  " SELECT ?1, ?2, ?3"
                  " WHERE NOT EXISTS (SELECT 1 FROM user WHERE name = ?1)");
    }
    if (rc == 0) {
        rc = access_buckets_revive(&p->source, &p->made, p->task->report,
                                   p->err);
    }
    return rc == 0 ? grant_all(p, true) : rc;
}

static int take_first(struct pair *p)
{
    struct access_buckets buckets = {.source = &p->source,
                                     .heir = p->task->source->heir,
                                     .made = &p->made,
                                     .report = p->task->report};
    int rc = access_buckets_note_owners(&buckets, p->err);

    if (rc == 0) {
        rc = take_tables(p);
    }
    if (rc == 0) {
        rc = take_membership(p, &buckets.is_site);
    }
    if (rc == 0) {
        rc = access_buckets_take(&buckets, p->err);
    }
    /* A site removes such an account when its group's deletions arrive. */
    if (rc == 0 && buckets.has_former_owners && !buckets.is_site) {
        rc = grant_all(p, false);
    }
    access_buckets_free(&buckets);
    return rc == 0 ? note_migrations(p) : rc;
}

int access_take(struct access_task *task, struct err *err)
{
    struct pair p = {.task = task, .err = err};

    if (task->source->origin == ACCESS_IS_UNPROVEN) {
        buf_str(task->report,
                "Nothing here proves that this access is the latest, so only "
                "root is admitted until you resume. Before that, check it, "
                "and repeat the removals and restrictions that it lacks.\n");
    }
    if (task->source->dir == nullptr) {
        return 0;
    }
    CHECK(strcmp(task->source->dir, task->made) != 0);
    const unsigned partitions = task->rebuild->partitions;
    int rc = pair_open(&p);
    if (rc == 0) {
        rc = keeps_access(task) ? take_first(&p) : revive(&p);
    }
    rc = pair_close(&p, rc);
    if (rc == 0 && keeps_access(task)) {
        rc = access_outlets_take(task->source, task->made, partitions,
                                 task->report, err);
    }
    if (rc == 0 && keeps_access(task)) {
        rc = access_versions_take(task->source, task->made, partitions,
                                  &task->has_returning, task->report, err);
    }
    if (task->has_returning || task->source->origin == ACCESS_IS_HELD) {
        buf_str(task->report,
                "Deleted or overwritten versions return, so only root is "
                "admitted until you resume. Before that, move or delete those "
                "that must stay private.\n");
    }
    return rc;
}
