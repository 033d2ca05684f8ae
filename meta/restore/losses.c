#include "meta/restore/losses.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/apply/apply_step.h"
#include "meta/command/values.h"
#include "meta/db/stage.h"
#include "meta/db/stored_lock.h"
#include "meta/read/meta_internal.h"
#include "meta/restore/provider_rows.h"
#include "meta/restore/survivor.h"
#include "meta/tables/erasures/ledger_id.h"
#include "meta/tables/keys/command_secret.h"
#include "policy/store_policy.h"

#define NAMES_MAX 20
#define NAME_BYTES_MAX 200

/* Runs @select in one catalogue, and counts the rows for which @probe finds a
 * row in the other (survivor_join). The first column is the name to show, or
 * NULL. */
struct loss_kind {
    const char *what;
    enum { OF_BACKUP, OF_NEWER } rows;
    bool everywhere; /* not only in the first partition */
    const char *select, *probe;
};

#define NONE(select) "SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM " select ")"
#define VERSIONS(columns, where)                   \
    "SELECT " columns " FROM version WHERE " where \
    " UNION ALL SELECT " columns " FROM history WHERE " where
/* A version may have been carried into an earlier bucket of the same name. */
#define BUCKET_NAME "(SELECT name FROM bucket b WHERE b.id = bucket)"
#define VERSION_KEYS BUCKET_NAME ", key, seq"
#define SAME_VERSION                                                           \
    "bucket = (SELECT b.id FROM bucket b WHERE b.name = ?1) AND key = ?2 AND " \
    "seq = ?3"
#define NO_VERSION(where) \
    NONE("(" VERSIONS("1", SAME_VERSION " AND " where) ")")
#define VERSION_NAME BUCKET_NAME " || '/' || CAST(key AS TEXT)"
/* Where the data of a version lies. Kind 2 is COMMAND_MANIFEST. */
#define MANIFESTS                                                             \
    "coalesce((SELECT content FROM body b WHERE b.id = body AND kind = 2),"   \
    " (SELECT group_concat(hex(content)) FROM (SELECT body AS owner, content" \
    " FROM part WHERE kind = 2) WHERE owner = body))"
#define CODES                                             \
    "(SELECT name, code, 1 AS uses FROM device UNION ALL" \
    " SELECT name, code, uses FROM device_group)"
#define REMOTES "remote LEFT JOIN remote_ca ON remote = name"
#define TARGETS "event_target LEFT JOIN event_users ON target = name"
#define KEY_WITH_TERMS "access_key k LEFT JOIN key_terms t ON t.id = k.id"
/* A key without terms gets an empty row at its first use. */
#define TERMS "hex(terms)"
/* The kinds from 100 on, and 16, record the progress of jobs. */
#define IS_SETTING "kind BETWEEN 1 AND 99 AND kind <> 16"
#define SETTINGS                                                         \
    "(SELECT group_concat(kind || ':' || hex(value)) FROM bucket_config" \
    " WHERE bucket = b.id AND " IS_SETTING ")"
#define SETTING_ROW(name, value) " UNION ALL SELECT " #value ", '" #name "'"
#define SETTING_NAMES \
    "(SELECT 0 AS kind, '' AS word" META_CONFIG_TABLE(SETTING_ROW) ")"
#define SETTING_VALUE(kind)                   \
    "(SELECT hex(value) FROM bucket_config c" \
    " WHERE bucket = b.id AND c.kind = " kind ")"

/* The rows of @table whose @key the other catalogue lacks. */
#define ONLY(rows, what, table, name, key)                         \
    {                                                              \
        what, rows, false, "SELECT " name ", " key " FROM " table, \
            NONE(table " WHERE " key " = ?1")                      \
    }
/* The rows of @table that both catalogues have, but with other @columns. */
#define CHANGED(what, table, key, columns)                                  \
    {                                                                       \
        what, OF_NEWER, false,                                              \
            "SELECT " key ", " key ", json_array(" columns ") FROM " table, \
            "SELECT 1 FROM " table " WHERE " key                            \
            " = ?1 AND json_array(" columns ") <> ?2"                       \
    }
#define NO_BUCKET NONE("bucket WHERE name = ?1 AND id = ?2")

/* test_losses.c changes every table and column of the schema, and fails unless
 * one of these reports it, or the test gives a reason why none has to. */
static const struct loss_kind kinds[] = {
    {"removed users that come back", OF_BACKUP, false,
     "SELECT name, name FROM user", NONE("user WHERE name = ?1")},
    {"removed or changed access keys that work as before", OF_BACKUP, false,
     "SELECT k.id, k.id, secret, " TERMS " FROM " KEY_WITH_TERMS,
     NONE(KEY_WITH_TERMS " WHERE k.id = ?1 AND secret = ?2 AND " TERMS
                         " = ?3")},
    {"buckets whose policy loses a hold or a minimum, until you apply it again",
     OF_NEWER, false, "SELECT name, name, id FROM bucket",
     "SELECT ?2 FROM bucket WHERE name = ?1"},
    {"buckets whose may_open admits more users, until you apply the policy "
     "again",
     OF_NEWER, false, "SELECT name, name, id FROM bucket",
     "SELECT ?2 FROM bucket WHERE name = ?1"},
    {"users that get their old policy back", OF_BACKUP, false,
     "SELECT name, name, policy FROM user WHERE NOT " IS_PROVIDER,
     "SELECT 1 FROM user WHERE name = ?1 AND policy <> ?2"},
    {"identity providers that lose later settings or rules", OF_BACKUP, false,
     "SELECT " PROVIDER_LABEL ", name, policy FROM user WHERE " IS_PROVIDER,
     "SELECT 1 FROM user WHERE name = ?1 AND policy <> ?2"},
    {"groups that get their old policy or members back", OF_BACKUP, false,
     "SELECT name, name, policy, (SELECT group_concat(user) FROM group_member"
     " WHERE user_group = name) FROM user_group",
     NONE("user_group WHERE name = ?1 AND policy = ?2 AND ?3 IS (SELECT"
          " group_concat(user) FROM group_member WHERE user_group = name)")},
    {"revoked or removed devices that may deliver again", OF_BACKUP, false,
     "SELECT name, name, number FROM device WHERE state = 1",
     NONE("device WHERE name = ?1 AND number = ?2 AND state = 1")},
    {"accounts that get their old kind back", OF_NEWER, false,
     "SELECT name, name, kind FROM account_terms",
     "SELECT 1 FROM user WHERE name = ?1 AND ?2 IS NOT"
     " coalesce((SELECT kind FROM account_terms WHERE name = ?1), 0)"},
    {"devices that get their old rights back", OF_BACKUP, false,
     "SELECT name, name, policy FROM device",
     "SELECT 1 FROM device WHERE name = ?1 AND policy <> ?2"},
    {"devices that get their old policy or settings back", OF_BACKUP, false,
     "SELECT name, name, settings FROM device",
     "SELECT 1 FROM device WHERE name = ?1 AND settings <> ?2"},
    {"groups of devices that are lost or as before", OF_NEWER, false,
     "SELECT name, name, defaults, policy FROM device_group",
     NONE("device_group WHERE (name, defaults, policy) = (?1, ?2, ?3)")},
    {"devices and groups whose unfinished requests for recordings are lost",
     OF_NEWER, false,
     "SELECT target, id FROM fetch WHERE ended IS NULL AND NOT triggered",
     NONE("fetch WHERE id = ?1")},
    {"devices and groups whose cancelled requests for recordings return",
     OF_NEWER, false, "SELECT target, id FROM fetch WHERE cancelled > 0",
     "SELECT 1 FROM fetch WHERE id = ?1 AND ended IS NULL"},
    {"devices and groups whose ended requests for recordings return", OF_BACKUP,
     false, "SELECT target, id FROM fetch WHERE ended IS NULL",
     NONE("fetch WHERE id = ?1")},
    {"used or cancelled enrolment codes that work again", OF_BACKUP, false,
     "SELECT name, code, uses FROM " CODES " WHERE code NOT NULL AND uses > 0",
     NONE(CODES " WHERE code = ?1 AND uses >= ?2")},
    {"used or revoked join tokens that work again", OF_BACKUP, false,
     "SELECT NULL, hash, uses FROM token WHERE uses > 0",
     NONE("token WHERE hash = ?1 AND uses >= ?2")},
    {"removed or changed remotes that are as before", OF_BACKUP, false,
     "SELECT name, name, url, access_key, users, ca FROM " REMOTES,
     NONE(REMOTES " WHERE name = ?1 AND url = ?2 AND access_key = ?3"
                  " AND users = ?4 AND ca IS ?5")},
    {"removed or changed event targets that are as before", OF_BACKUP, false,
     "SELECT name, name, url, users FROM " TARGETS,
     NONE(TARGETS " WHERE name = ?1 AND url = ?2 AND users IS ?3")},
    {"copies of the catalogue that are forgotten, or followed as before",
     OF_NEWER, false, "SELECT path, url, path, remote FROM follow",
     NONE("follow WHERE url = ?1 AND path = ?2 AND remote = ?3")},
    {"limits that are lost or as before", OF_NEWER, false,
     "SELECT subject, * FROM limits",
     NONE("limits WHERE (subject, bytes, objects, warn, requests, upload,"
          " download) = (?1, ?2, ?3, ?4, ?5, ?6, ?7)")},
    {"audit settings that are as before", OF_NEWER, false,
     "SELECT NULL, level, hash_keys, keep FROM audit_state",
     "SELECT 1 FROM audit_state WHERE (level, hash_keys, keep) <> (?1, ?2, "
     "?3)"},
    {"disabled master keys that work again", OF_NEWER, false,
     "SELECT DISTINCT name, name FROM master_key WHERE disabled",
     "SELECT 1 FROM master_key WHERE name = ?1 AND NOT disabled"},
    {"buckets that get their old policy, lock or other settings back", OF_NEWER,
     false, "SELECT name, name, " SETTINGS " FROM bucket b",
     "SELECT 1 FROM bucket b WHERE name = ?1 AND ?2 IS NOT " SETTINGS},
    {"settings of these buckets that differ", OF_NEWER, false,
     "SELECT name || ' ' || lower(replace(word, '_', '-')), name, "
     "kind, " SETTING_VALUE("k.kind") " FROM bucket b, " SETTING_NAMES
                                      " k WHERE " IS_SETTING
                                      " ORDER BY name, kind",
     "SELECT 1 FROM bucket b WHERE name = ?1 AND ?3 IS NOT " SETTING_VALUE(
         "?2")},
    {"new servers that are no members any more", OF_NEWER, false,
     "SELECT name, id FROM server WHERE state <> 2",
     NONE("server WHERE id = ?1")},
    {"new drives that are forgotten", OF_NEWER, false,
     "SELECT id, id FROM drive WHERE state <> 2", NONE("drive WHERE id = ?1")},
    {"new buckets that are lost", OF_NEWER, false,
     "SELECT name, name FROM bucket", NONE("bucket WHERE name = ?1")},
    /* A person's record returns with the next sign-in. */
    {"new users that are lost", OF_NEWER, false,
     "SELECT name, name FROM user WHERE name NOT GLOB '/provider:keys:*'",
     NONE("user WHERE name = ?1")},
    {"newly enrolled devices that must be enrolled again", OF_NEWER, false,
     "SELECT name, name, number FROM device WHERE state = 1",
     NONE("device WHERE name = ?1 AND number = ?2 AND state = 1")},
    ONLY(OF_NEWER, "new access keys that are lost", "access_key", "id", "id"),
    ONLY(OF_NEWER, "new groups that are lost", "user_group", "name", "name"),
    {"new devices that are lost", OF_NEWER, false,
     "SELECT name, name FROM device WHERE state <> 1",
     NONE("device WHERE name = ?1")},
    ONLY(OF_BACKUP, "removed devices that are listed again", "device", "name",
         "name"),
    {"devices whose renewed key is lost", OF_NEWER, false,
     "SELECT name, number, fingerprint FROM device WHERE state = 1",
     "SELECT 1 FROM device WHERE number = ?1 AND number <> 0 AND fingerprint "
     "<> ?2"},
    ONLY(OF_BACKUP, "removed groups of devices that return", "device_group",
         "name", "name"),
    {"new enrolment codes that are lost", OF_NEWER, false,
     "SELECT name, code FROM " CODES " WHERE code NOT NULL AND uses > 0",
     NONE(CODES " WHERE code = ?1 AND uses > 0")},
    {"new join tokens that are lost", OF_NEWER, false,
     "SELECT NULL, hash FROM token WHERE uses > 0",
     NONE("token WHERE hash = ?1 AND uses > 0")},
    ONLY(OF_NEWER, "new remotes that are lost", "remote", "name", "name"),
    CHANGED("remotes that get their old region or stored secret back", "remote",
            "name", "region, hex(secret)"),
    ONLY(OF_NEWER, "new event targets that are lost", "event_target", "name",
         "name"),
    CHANGED("event targets that get their old queue size or stored secret back",
            "event_target", "name", "room, hex(secret)"),
    ONLY(OF_NEWER, "new storage classes that are lost", "class", "name",
         "name"),
    ONLY(OF_BACKUP, "removed storage classes that return", "class", "name",
         "name"),
    CHANGED("storage classes that are as before", "class", "name",
            "remote, document"),
    {"removed copies of the catalogue that are followed again", OF_BACKUP,
     false, "SELECT path, url, path FROM follow WHERE remote <> ''",
     NONE("follow WHERE url = ?1 AND path = ?2")},
    ONLY(OF_BACKUP, "removed limits that apply again", "limits", "subject",
         "subject"),
    {"enabled master keys that are disabled again", OF_BACKUP, false,
     "SELECT DISTINCT name, name FROM master_key WHERE disabled",
     "SELECT 1 FROM master_key WHERE name = ?1 AND NOT disabled"},
    {"master keys whose new versions are lost", OF_NEWER, false,
     "SELECT name, name, max(number) FROM master_key GROUP BY name",
     NONE("master_key WHERE name = ?1 AND number = ?2")},
    {"servers that get their old name, zone, roles or state back", OF_NEWER,
     false, "SELECT name, id, name, zone, roles, state FROM server",
     "SELECT 1 FROM server WHERE id = ?1 AND (name, zone, roles, state) <> "
     "(?2, ?3, ?4, ?5)"},
    CHANGED("drives that get their old weight or state back", "drive", "id",
            "server, weight, state"),
    CHANGED("buckets that get their old owner back", "bucket", "name", "owner"),
    {"deleted buckets that return", OF_BACKUP, false,
     "SELECT name, name, id FROM bucket", NO_BUCKET},
    {"those of them whose old access policy or ACL may make them public",
     OF_BACKUP, false,
     "SELECT name, name, id FROM bucket WHERE id IN (SELECT bucket FROM "
     "bucket_config JOIN " SETTING_NAMES
     " USING (kind) WHERE word IN ('POLICY', 'ACL') AND length(value) > 0)",
     NO_BUCKET},
    {"new unfinished uploads that are lost", OF_NEWER, true,
     "SELECT NULL, id FROM upload", NONE("upload WHERE id = ?1")},
    {"ended uploads that are listed again", OF_BACKUP, true,
     "SELECT NULL, id FROM upload", NONE("upload WHERE id = ?1")},
    {"versions whose lock, retention or legal hold is lost", OF_NEWER, true,
     VERSIONS(VERSION_NAME ", " VERSION_KEYS ", lock, retain, flags",
              "lock <> 0 OR flags & 4 OR flags >> 16"),
     NO_VERSION("lock >= ?4 AND retain >= ?5 AND flags & 4 >= ?6 & 4"
                " AND flags >> 16 >= ?6 >> 16")},
    {"versions whose lifted retention or legal hold returns", OF_BACKUP, true,
     VERSIONS(VERSION_NAME ", " VERSION_KEYS ", lock, retain, flags",
              "lock <> 0 OR flags & 4"),
     VERSIONS("1", SAME_VERSION
              " AND (lock < ?4 OR retain < ?5 OR flags & 4 < ?6 & 4)")},
    {"versions that get their old storage class, ACL or tags back", OF_NEWER,
     true,
     VERSIONS(VERSION_NAME ", " VERSION_KEYS ", modified, attrs, tags", "true"),
     VERSIONS("1", SAME_VERSION " AND modified = ?4"
                                " AND (attrs <> ?5 OR tags <> ?6)")},
    {"versions whose data has moved, and may be unreadable", OF_NEWER, true,
     VERSIONS(VERSION_NAME ", " VERSION_KEYS ", modified, " MANIFESTS, "true"),
     VERSIONS("1", SAME_VERSION " AND modified = ?4 AND " MANIFESTS " <> ?5")},
    {"new versions that are lost", OF_NEWER, true,
     VERSIONS("NULL, " VERSION_KEYS ", modified", "true"),
     NO_VERSION("modified = ?4")},
    {"deleted or overwritten versions that are listed again", OF_BACKUP, true,
     VERSIONS("NULL, " VERSION_KEYS ", modified, flags, name, " BUCKET_NAME
              ", body, " VERSION_NAME,
              "true"),
     NO_VERSION("modified = ?4")},
};

_Static_assert(sizeof kinds / sizeof kinds[0] == LOSS_KINDS, "a sum for each");

/* Their rows above. */
enum {
    KEYS_KIND = 1,
    RULES_KIND,
    OPENERS_KIND,
    LISTED_AGAIN_KIND = LOSS_KINDS - 1
};

#define UNCHANGED "unchanged versions that become unreadable, because "
static const char *const unreadable_kinds[UNREADABLE_CAUSES] = {
    [UNREADABLE_SHARDS_MOVED] = UNCHANGED "their shards are on other drives",
    [UNREADABLE_DATA_REPLACED] = UNCHANGED
    "they were recoded, resealed, repacked or moved to a storage class",
    [UNREADABLE_ROOT_KEY] = UNCHANGED "the earlier root key was not given",
};

struct sum {
    uint64_t *count;
    struct buf *names;
    const struct meta_rebuild_keys *keys;
    struct meta_db *newer, *backup;
    size_t kind;
    struct losses *all;
    int status;
    struct err *err;
};

static void add_name(const struct sum *s, const char *name)
{
    if (name != NULL && *s->count < NAMES_MAX) {
        size_t at = s->names->len;
        buf_printf(s->names, "%s%.*s", at > 0 ? ", " : "", NAME_BYTES_MAX,
                   name);
        for (; at < s->names->len; at++) { /* a name must not begin a line */
            s->names->data[at] =
                s->names->data[at] < ' ' ? '?' : s->names->data[at];
        }
    } else if (name != NULL && *s->count == NAMES_MAX) {
        buf_str(s->names, " and more");
    }
    ++*s->count;
}

static bool add_row(void *arg, sqlite3_stmt *row)
{
    add_name(arg, (const char *)sqlite3_column_text(row, 0));
    return true;
}

/* The root keys may open the master key in only one of the catalogues. */
static bool read_secret(const struct sum *s, const char *access_key,
                        const char *stored,
                        char out[META_STORED_SECRET_MAX + 1])
{
    bool read = !command_secret_is_encrypted(stored, strlen(stored));

    snprintf(out, META_STORED_SECRET_MAX + 1, "%s", stored);
    for (int i = 0; i < 2 && !read && s->keys->roots != NULL; i++) {
        struct query q =
            sql_open(i == 0 ? s->backup : s->newer, NULL,
                     SQL("SELECT * FROM master_key WHERE name = 's3'"));
        struct meta_master_key master;
        while (!read && query_next(&q)) {
            meta_master_key_row(q.row, &master);
            read =
                s->keys->read(s->keys->roots, &master, access_key, stored, out);
        }
        query_close(&q);
    }
    return read;
}

/* Counts a key unless only the stored form of its secret differs. */
static bool add_key(void *arg, sqlite3_stmt *row)
{
    const struct sum *s = arg;
    const char *id = (const char *)sqlite3_column_text(row, 0);
    const struct command_bytes terms = column_bytes(row, 3);
    char then[META_STORED_SECRET_MAX + 1], now[META_STORED_SECRET_MAX + 1];
    struct query q = sql_open(s->newer, NULL,
                              SQL("SELECT secret FROM " KEY_WITH_TERMS
                                  " WHERE k.id = ?1 AND " TERMS " = ?2",
                                  STRING(id), TEXT(terms)));
    bool same;

    same =
        query_next(&q) &&
        read_secret(s, id, (const char *)sqlite3_column_text(row, 2), then) &&
        read_secret(s, id, (const char *)sqlite3_column_text(q.row, 0), now) &&
        strcmp(then, now) == 0;
    query_close(&q);
    mem_wipe(then, sizeof then);
    mem_wipe(now, sizeof now);
    return same || add_row(arg, row);
}

/* Counts a bucket unless its old policy is known to protect as much. */
static bool add_rules(void *arg, sqlite3_stmt *row)
{
    const struct sum *s = arg;
    const struct store_policy *then, *now;
    uint64_t bucket = column_u64(row, 2);
    bool loses = stored_lock_policy(s->newer, bucket, &now, NULL) != 0 ||
                 stored_lock_policy(s->backup, bucket, &then, NULL) != 0;

    for (size_t i = 0; !loses && now != NULL && i < now->count; i++) {
        loses = s->kind == OPENERS_KIND
                    ? store_policy_opens_more(&now->rules[i], now, then)
                    : store_policy_ends_lock(&now->rules[i], then);
    }
    return !loses || add_row(arg, row);
}

static void add_without_data(void *arg, enum unreadable_cause cause,
                             const char *name)
{
    struct losses *l = arg;
    const struct sum freed = {.count = &l->freed_count,
                              .names = &l->freed_names};
    const struct sum moved = {.count = &l->moved_count,
                              .names = &l->moved_names};

    add_name(cause == UNREADABLE_SHARDS_MOVED ? &moved : &freed, name);
}

/* Counts a version unless it is erased again before anybody can list it. */
static bool add_unless_erased(void *arg, sqlite3_stmt *row)
{
    enum { KEY = 2, SEQ, MODIFIED, FLAGS, NAME, BUCKET, BODY, PATH };
    struct sum *s = arg;
    const struct ledger_id id = ledger_id_of_version(
        column_bytes(row, BUCKET), column_bytes(row, KEY),
        version_name_in_row(column_u64(row, FLAGS), column_u64(row, SEQ),
                            column_u64(row, NAME)),
        column_u64(row, MODIFIED));
    struct query q = sql_open(s->newer, NULL,
                              SQL("SELECT 1 FROM ledger WHERE id = ?1",
                                  BLOB_OF(id.bytes, sizeof id.bytes)));
    bool erased = query_next(&q);

    query_close(&q);
    if (!erased && s->status == 0) {
        s->status = unreadable_check_deleted(
            &s->all->unreadable, s->newer, s->backup, column_u64(row, BODY),
            (const char *)sqlite3_column_text(row, PATH), add_without_data,
            s->all, s->err);
    }
    return erased || add_row(arg, row);
}

static bool add_loss(void *arg, sqlite3_stmt *row)
{
    const struct sum *s = arg;

    switch (s->kind) {
        case KEYS_KIND:
            return add_key(arg, row);
        case RULES_KIND:
        case OPENERS_KIND:
            return add_rules(arg, row);
        case LISTED_AGAIN_KIND:
            return add_unless_erased(arg, row);
        default:
            return add_row(arg, row);
    }
}

int losses_add(struct losses *l, unsigned partition, struct meta_db *newer,
               struct meta_db *backup, struct err *err)
{
    int first = 0;

    for (size_t i = 0; i < LOSS_KINDS; i++) {
        const struct loss_kind *k = &kinds[i];
        struct sum sum = {.count = &l->count[i],
                          .names = &l->names[i],
                          .keys = &l->keys,
                          .newer = newer,
                          .backup = backup,
                          .kind = i,
                          .all = l,
                          .err = first == 0 ? err : NULL};
        int rc = 0;
        if (partition == 0 || k->everywhere) {
            stage_begin("finding what would be undone, %zu of %d", i + 1,
                        LOSS_KINDS);
            rc = survivor_join(k->rows == OF_NEWER ? newer : backup, k->select,
                               k->rows == OF_NEWER ? backup : newer, k->probe,
                               add_loss, &sum, sum.err);
            rc = rc != 0 ? rc : sum.status;
        }
        first = first != 0 ? first : rc;
    }
    return first;
}

static void add_unreadable(void *arg, enum unreadable_cause cause,
                           const char *name)
{
    struct losses *l = arg;

    add_name(&(struct sum){.count = &l->unreadable_count[cause],
                           .names = &l->unreadable_names[cause]},
             name);
}

int losses_add_unreadable(struct losses *l, unsigned partition,
                          struct meta_db *newer, struct meta_db *backup,
                          struct err *err)
{
    stage_begin("finding what could not be read afterwards");
    if (partition == 0) {
        int rc =
            unreadable_begin(&l->unreadable, newer, backup, l->keys.roots, err);
        if (rc != 0) {
            return rc;
        }
    }
    return unreadable_find(&l->unreadable, newer, backup, add_unreadable, l,
                           err);
}

static void print_sum(const char *what, uint64_t count, const struct buf *names,
                      struct buf *out)
{
    if (count == 0) {
        return;
    }
    buf_printf(out, "  %s: %llu", what, (unsigned long long)count);
    if (names->len > 0) {
        buf_printf(out, " (%s)", (const char *)names->data);
    }
    buf_char(out, '\n');
}

bool losses_print(const struct losses *l, struct buf *out)
{
    size_t before = out->len;

    for (size_t i = 0; i < UNREADABLE_CAUSES; i++) {
        print_sum(unreadable_kinds[i], l->unreadable_count[i],
                  &l->unreadable_names[i], out);
    }
    for (size_t i = 0; i < LOSS_KINDS; i++) {
        print_sum(kinds[i].what, l->count[i], &l->names[i], out);
    }
    print_sum("those of them whose data has already been freed", l->freed_count,
              &l->freed_names, out);
    print_sum(
        "those of them that may be unreadable, because their shards have "
        "moved to other drives",
        l->moved_count, &l->moved_names, out);
    if (l->unreadable.lacks_root_key) {
        buf_str(out,
                "  The root key was replaced. Pass the earlier one with "
                "--master-key.\n");
    }
    if (l->unreadable.has_moved) {
        buf_str(out,
                "  The layout has changed. Empty no server or drive, because "
                "it may have the only copy of a shard.\n");
    }
    return out->len > before;
}

void losses_free(struct losses *l)
{
    for (size_t i = 0; i < LOSS_KINDS; i++) {
        buf_free(&l->names[i]);
    }
    for (size_t i = 0; i < UNREADABLE_CAUSES; i++) {
        buf_free(&l->unreadable_names[i]);
    }
    buf_free(&l->freed_names);
    buf_free(&l->moved_names);
    unreadable_free(&l->unreadable);
}
