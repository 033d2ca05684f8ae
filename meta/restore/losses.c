#include "meta/restore/losses.h"

#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/db/stage.h"
#include "meta/db/stored_lock.h"
#include "meta/read/meta_internal.h"
#include "meta/restore/survivor.h"
#include "meta/tables/erasures/ledger_id.h"
#include "policy/store_policy.h"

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
#define REMOTES "remote LEFT JOIN remote_ca ON remote = name"
#define TARGETS "event_target LEFT JOIN event_users ON target = name"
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
#define ONLY(rows, what, table, name, key)                      \
    {what, rows, false, "SELECT " name ", " key " FROM " table, \
     NONE(table " WHERE " key " = ?1")}
/* The rows of @table that both catalogues have, but with other @columns. */
#define CHANGED(what, table, key, columns)                                \
    {what, OF_NEWER, false,                                               \
     "SELECT " key ", " key ", json_array(" columns ") FROM " table,      \
     "SELECT 1 FROM " table " WHERE " key " = ?1 AND json_array(" columns \
     ") <> ?2"}
#define AUDIT_SETTINGS                                                      \
    "SELECT NULL, level, hash_keys, keep FROM audit_state",                 \
        "SELECT 1 FROM audit_state WHERE (level, hash_keys, keep) <> (?1, " \
        "?2, ?3)"
#define NO_BUCKET NONE("bucket WHERE name = ?1 AND id = ?2")

/* test_losses.c changes every table and column of the schema, and fails unless
 * one of these reports it, or the test gives a reason why none has to. */
static const struct loss_kind kinds[] = {
    {"buckets whose policy loses a hold or a minimum, until you apply it again",
     OF_NEWER, false, "SELECT name, name, id FROM bucket",
     "SELECT ?2 FROM bucket WHERE name = ?1"},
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
    {"removed or changed remotes that are as before", OF_BACKUP, false,
     "SELECT name, name, url, access_key, ca FROM " REMOTES,
     NONE(REMOTES " WHERE name = ?1 AND url = ?2 AND access_key = ?3"
                  " AND ca IS ?4")},
    {"removed or changed event targets that are as before", OF_BACKUP, false,
     "SELECT name, name, url FROM event_target",
     NONE("event_target WHERE name = ?1 AND url = ?2")},
    {"continuous backups that end, or run as before", OF_NEWER, false,
     "SELECT path, url, path, remote FROM follow",
     NONE("follow WHERE url = ?1 AND path = ?2 AND remote = ?3")},
    {"limits that are lost or as before", OF_NEWER, false,
     "SELECT subject, * FROM limits",
     NONE("limits WHERE (subject, bytes, objects, warn, requests, upload,"
          " download) = (?1, ?2, ?3, ?4, ?5, ?6, ?7)")},
    {"audit settings that are as before", OF_NEWER, false, AUDIT_SETTINGS},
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

/* The three ways in which the rows of @table that fit @where can differ. */
#define DIFFERING(things, table, where, label, key, columns)              \
    {things " that only the newer state has", OF_NEWER, false,            \
     "SELECT " label ", " key " FROM " table " WHERE " where,             \
     NONE(table " WHERE " key " = ?1 AND " where)},                       \
        {things " that only the backup has", OF_BACKUP, false,            \
         "SELECT " label ", " key " FROM " table " WHERE " where,         \
         NONE(table " WHERE " key " = ?1 AND " where)},                   \
        {things " that have changed", OF_NEWER, false,                    \
         "SELECT " label ", " key ", json_array(" columns ") FROM " table \
         " WHERE " where,                                                 \
         "SELECT 1 FROM " table " WHERE " key " = ?1 AND " where          \
         " AND json_array(" columns ") <> ?2"}
#define IS_PROVIDER                                                           \
    "(name GLOB '/provider:directory:*' OR name GLOB '/provider:*' AND name " \
    "NOT GLOB '*:*:*')"
#define PROVIDER_LABEL                                                   \
    "iif(json_valid(CAST(policy AS TEXT)), json_extract(CAST(policy AS " \
    "TEXT), '$.about.name'), NULL)"
#define MEMBERS \
    "(SELECT *, user || ' in ' || user_group AS name FROM group_member)"
#define ACCESS_SETTINGS                                               \
    "SELECT name || ' ' || lower(replace(word, '_', '-')), name, "    \
    "kind, " SETTING_VALUE("k.kind") " FROM bucket b, " SETTING_NAMES \
                                     " k WHERE kind BETWEEN 3 AND 6"  \
                                     " ORDER BY name, kind"

static const struct loss_kind access_kinds[] = {
    DIFFERING("users, roles and policies",
              "user LEFT JOIN account_terms USING (name)",
              "name NOT GLOB '*/provider:*'", "name", "name",
              "hex(policy), ifnull(kind, 0), ifnull(epoch, 0)"),
    DIFFERING("groups", "user_group", "true", "name", "name", "hex(policy)"),
    ONLY(OF_NEWER, "memberships that only the newer state has", MEMBERS, "name",
         "name"),
    ONLY(OF_BACKUP, "memberships that only the backup has", MEMBERS, "name",
         "name"),
    DIFFERING("identity providers", "user", IS_PROVIDER, PROVIDER_LABEL, "name",
              "hex(policy)"),
    DIFFERING("devices", "device", "true", "name", "name",
              "number, state, hex(policy), hex(settings), hex(code),"
              " hex(fingerprint)"),
    DIFFERING("groups of devices", "device_group", "true", "name", "name",
              "hex(defaults), hex(policy), hex(code), uses"),
    DIFFERING("access keys", "access_key LEFT JOIN key_terms USING (id)",
              "true", "id", "id", "user, hex(terms)"),
    CHANGED("access keys whose secret was changed, or only encrypted anew",
            "access_key", "id", "secret"),
    DIFFERING("records of people and sign-outs", "user",
              "name GLOB '*/provider:*' AND NOT " IS_PROVIDER, "NULL", "name",
              "hex(policy)"),
    DIFFERING("join tokens", "token", "true", "NULL", "hash", "uses"),
    {"access settings of buckets that have changed", OF_NEWER, false,
     ACCESS_SETTINGS,
     "SELECT 1 FROM bucket b WHERE name = ?1 AND ?3 IS NOT " SETTING_VALUE(
         "?2")},
    CHANGED("remotes whose users have changed", "remote", "name", "users"),
    CHANGED("event targets whose users have changed", TARGETS, "name", "users"),
    CHANGED("master keys that were disabled or enabled",
            "(SELECT DISTINCT name, disabled FROM master_key)", "name",
            "disabled"),
    CHANGED("remotes that have another address or access key", "remote", "name",
            "url, access_key"),
    CHANGED("event targets that have another address", "event_target", "name",
            "url"),
    {"audit settings that have changed", OF_NEWER, false, AUDIT_SETTINGS},
};

_Static_assert(sizeof kinds / sizeof kinds[0] == LOSS_KINDS, "a sum for each");

/* Their rows above. */
enum { RULES_KIND, LISTED_AGAIN_KIND = LOSS_KINDS - 1 };

#define UNCHANGED "unchanged versions that become unreadable, because "
static const char *const unreadable_kinds[UNREADABLE_CAUSES] = {
    [UNREADABLE_SHARDS_MOVED] = UNCHANGED "their shards are on other drives",
    [UNREADABLE_DATA_REPLACED] = UNCHANGED
    "they were recoded, resealed, repacked or moved to a storage class",
    [UNREADABLE_ROOT_KEY] = UNCHANGED "the earlier root key was not given",
};

struct sum {
    struct tally *tally;
    struct meta_db *newer, *backup;
    size_t kind;
    struct losses *all;
    int status;
    struct err *err;
};

static bool add_row(void *arg, sqlite3_stmt *row)
{
    const struct sum *s = arg;

    tally_add(s->tally, (const char *)sqlite3_column_text(row, 0));
    return true;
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
        loses = store_policy_ends_lock(&now->rules[i], then);
    }
    return !loses || add_row(arg, row);
}

static void add_without_data(void *arg, enum unreadable_cause cause,
                             const char *name)
{
    struct losses *l = arg;

    tally_add(cause == UNREADABLE_SHARDS_MOVED ? &l->moved : &l->freed, name);
}

bool losses_was_erased(struct meta_db *newer, struct ledger_id id)
{
    struct query q = sql_open(newer, NULL,
                              SQL("SELECT 1 FROM ledger WHERE id = ?1",
                                  BLOB_OF(id.bytes, sizeof id.bytes)));
    const bool erased = query_next(&q);

    query_close(&q);
    return erased;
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
    const bool erased = losses_was_erased(s->newer, id);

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
        case RULES_KIND:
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
        struct sum sum = {.tally = &l->kinds[i],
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

    tally_add(&l->unreadables[cause], name);
}

int losses_add_unreadable(struct losses *l, unsigned partition,
                          struct meta_db *newer, struct meta_db *backup,
                          struct err *err)
{
    stage_begin("finding what could not be read afterwards");
    if (partition == 0) {
        int rc = unreadable_begin(&l->unreadable, newer, backup, l->roots, err);
        if (rc != 0) {
            return rc;
        }
    }
    return unreadable_find(&l->unreadable, newer, backup, add_unreadable, l,
                           err);
}

static void print_sum(const char *what, const struct tally *t, struct buf *out)
{
    buf_str(out, t->count > 0 ? "  " : "");
    tally_print(t, what, out);
}

int losses_compare_access(struct meta_db *newer, struct meta_db *backup,
                          struct buf *out, struct err *err)
{
    constexpr size_t count = sizeof access_kinds / sizeof access_kinds[0];
    int rc = 0;

    stage_begin("comparing the access");
    for (size_t i = 0; i < count && rc == 0; i++) {
        const struct loss_kind *k = &access_kinds[i];
        struct tally tally = {.names_max = TALLY_NAMES_OF_ACCESS};
        rc = survivor_join(k->rows == OF_NEWER ? newer : backup, k->select,
                           k->rows == OF_NEWER ? backup : newer, k->probe,
                           add_row, &(struct sum){.tally = &tally}, err);
        print_sum(k->what, &tally, out);
        tally_free(&tally);
    }
    return rc;
}

bool losses_print(const struct losses *l, struct buf *out)
{
    size_t before = out->len;

    for (size_t i = 0; i < UNREADABLE_CAUSES; i++) {
        print_sum(unreadable_kinds[i], &l->unreadables[i], out);
    }
    for (size_t i = 0; i < LOSS_KINDS; i++) {
        print_sum(kinds[i].what, &l->kinds[i], out);
    }
    print_sum("those of them whose data has already been freed", &l->freed,
              out);
    print_sum(
        "those of them that may be unreadable, because their shards have "
        "moved to other drives",
        &l->moved, out);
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
        tally_free(&l->kinds[i]);
    }
    for (size_t i = 0; i < UNREADABLE_CAUSES; i++) {
        tally_free(&l->unreadables[i]);
    }
    tally_free(&l->freed);
    tally_free(&l->moved);
    unreadable_free(&l->unreadable);
}
