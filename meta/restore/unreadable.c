#include "meta/restore/unreadable.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/root_key.h"
#include "erasure/lrc.h"
#include "erasure/map_list.h"
#include "meta/apply/apply_step.h"
#include "meta/db/query.h"
#include "meta/restore/survivor.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/history/command_backup.h"
#include "meta/tables/objects/command_bundle.h"
#include "policy/object_facts.h"

_Static_assert(META_SPOILED_CAUSES == 6,
               "each cause of the alarm backup-needed must be counted here");

/* These are offsets in a manifest (docs/internals/DISK.md). */
enum { GROUP_AT = 4, RUN_HI_AT = 8, RUN_LO_AT = 16, RUN_END = 24 };

/* Gets the set of 1 << enum meta_spoiled that have occurred after the backup.
 * Log indexes grow across restores, so this holds for another branch too. */
static int changes_since(struct meta_db *newer, struct meta_db *backup,
                         uint64_t *causes, struct err *err)
{
    uint64_t applied;
    int rc =
        sql_number(backup, err, &applied, SQL("SELECT applied FROM state"));

    if (rc != 0) {
        return rc;
    }
    return sql_number(
        newer, err, causes,
        SQL("SELECT sum(1 << cause) FROM spoiled WHERE entry > ?1",
            U64(applied)));
}

/* ---- the whole store ---- */

struct groups {
    struct placement_group *items;
    uint32_t count;
};

static int read_groups(struct meta_db *db, struct groups *out, struct err *err)
{
    struct query q = sql_open(
        db, err, SQL("SELECT content FROM layout ORDER BY epoch DESC LIMIT 1"));
    struct map_list layout = {0};

    if (query_next(&q)) {
        const struct command_bytes stored = column_bytes(q.row, 0);
        q.status = map_list_decode(stored.p, stored.len, &layout, err);
    }
    if (layout.count > 0) {
        *out =
            (struct groups){map_list_flat(&layout), map_list_groups(&layout)};
    }
    map_list_free(&layout);
    return query_close(&q);
}

static void compare_groups(struct unreadable *u, struct groups then,
                           struct groups now)
{
    u->group_count = then.count;
    u->group_lost = mem_calloc(then.count + 1, sizeof *u->group_lost);
    for (uint32_t i = 0; i < then.count && i < now.count; i++) {
        const struct ec_policy code = then.items[i].policy;
        uint32_t in_place = 0;
        for (unsigned slot = 0; slot < (unsigned)code.k + code.m; slot++) {
            bool stayed = then.items[i].slots[slot] == now.items[i].slots[slot];
            in_place |= (uint32_t)stayed << slot;
            u->has_moved |= !stayed;
        }
        u->group_lost[i] =
            !lrc_decodes(code.k, code.l, (unsigned)code.m - code.l, in_place);
    }
}

static int compare_layouts(struct unreadable *u, struct meta_db *newer,
                           struct meta_db *backup, struct err *err)
{
    struct groups then = {0}, now = {0};
    int rc = read_groups(backup, &then, err);

    if (rc == 0) {
        rc = read_groups(newer, &now, err);
    }
    if (rc == 0) {
        compare_groups(u, then, now);
    }
    free(then.items);
    free(now.items);
    return rc;
}

/* An encrypted backup does not open without its key, but a plain one does. A
 * wrapped master key begins with the fingerprint of its root key. */
static int check_root_key(struct unreadable *u, struct meta_db *backup,
                          const struct root_keys *roots, struct err *err)
{
    struct query q =
        sql_open(backup, err,
                 SQL("SELECT wrapped FROM master_key WHERE name = 's3'"
                     " ORDER BY number DESC LIMIT 1"));

    if (query_next(&q)) {
        const struct command_bytes wrapped = column_bytes(q.row, 0);
        u->lacks_root_key = wrapped.len >= ROOT_MARK &&
                            root_keys_find(roots, wrapped.p) == NULL;
    }
    return query_close(&q);
}

int unreadable_begin(struct unreadable *u, struct meta_db *newer,
                     struct meta_db *backup, const struct root_keys *roots,
                     struct err *err)
{
    uint64_t causes = 0;
    int rc;

    CHECK(u->group_lost == NULL);
    rc = changes_since(newer, backup, &causes, err);
    if (rc == 0 && (causes >> META_SPOILED_LAYOUT & 1)) {
        rc = compare_layouts(u, newer, backup, err);
    }
    if (rc == 0 && (causes >> META_SPOILED_ROOT_KEY & 1) && roots != NULL) {
        rc = check_root_key(u, backup, roots, err);
    }
    return rc;
}

void unreadable_free(struct unreadable *u)
{
    free(u->group_lost);
}

/* ---- each version ---- */

struct search {
    const struct unreadable *store;
    struct meta_db *newer, *backup;
    uint64_t changes; /* as from changes_since */
    unreadable_fn *found;
    void *arg;
    bool holds[UNREADABLE_CAUSES]; /* for the present version */
    int status;
    struct err *err;
};

static void check_group(struct search *s, const uint8_t *manifest)
{
    const struct unreadable *u = s->store;
    uint32_t group = load_u32(manifest + GROUP_AT);

    s->holds[UNREADABLE_SHARDS_MOVED] |=
        u->group_lost != NULL &&
        (group >= u->group_count || u->group_lost[group]);
}

/* Only the bytes that this store has uploaded are ever deleted at a remote. */
static int check_tiered(struct search *s, struct command_bytes manifest)
{
    struct meta_away a;
    bool kept = false;
    int rc;

    if (!command_away_decode(manifest.p, manifest.len, &a) || !a.sealed) {
        return 0;
    }
    rc = sql_has(
        s->newer, s->err, &kept,
        SQL("SELECT 1 FROM away WHERE place = ?1 AND id = ?2 AND state <> ?3",
            STRING(a.place), BLOB_OF(a.id, sizeof a.id),
            U64(META_AWAY_DOOMED)));
    s->holds[UNREADABLE_DATA_REPLACED] |= !kept;
    s->holds[UNREADABLE_ROOT_KEY] |= s->store->lacks_root_key;
    return rc;
}

/* A restored server finds a small object by the index of its new shared chunk.
 * The catalogue records only that some chunk had no index, and not which. */
static int check_repacked(struct search *s, uint64_t body)
{
    struct query q =
        sql_open(s->newer, s->err,
                 SQL("SELECT content FROM body WHERE id = ?1 AND kind = ?2",
                     U64(body), U64(COMMAND_MANIFEST)));
    struct command_bytes now = {0};

    if (query_next(&q)) {
        now = column_bytes(q.row, 0);
    }
    if (now.len >= RUN_END && command_is_slice(&now) &&
        !(s->changes >> META_SPOILED_CHUNK & 1)) {
        check_group(s, now.p);
    } else {
        s->holds[UNREADABLE_DATA_REPLACED] = true;
    }
    return query_close(&q);
}

static int check_manifest(struct search *s, uint64_t body,
                          struct command_bytes manifest)
{
    bool kept;
    int rc;

    if (command_is_away(manifest.p, manifest.len)) {
        return check_tiered(s, manifest);
    }
    if (manifest.len < RUN_END) {
        return err_set(s->err, ERR_CORRUPT, "a manifest is cut off");
    }
    /* A run has a row until its shards are deleted. */
    rc = sql_has(s->newer, s->err, &kept,
                 SQL("SELECT 1 FROM run WHERE hi = ?1 AND lo = ?2",
                     U64(load_u64(manifest.p + RUN_HI_AT)),
                     U64(load_u64(manifest.p + RUN_LO_AT) &
                         ~(uint64_t)APPLY_RUN_LOW_BITS)));
    if (rc != 0) {
        return rc;
    }
    if (kept) {
        check_group(s, manifest.p);
        return 0;
    }
    if (command_is_slice(&manifest)) {
        return check_repacked(s, body);
    }
    s->holds[UNREADABLE_DATA_REPLACED] = true;
    return 0;
}

static int check_body(struct search *s, uint64_t body)
{
    struct query q = sql_open(
        s->backup, s->err,
        SQL("SELECT content FROM body WHERE id = ?1 AND kind = ?2 UNION ALL"
            " SELECT content FROM part WHERE body = ?1 AND kind = ?2",
            U64(body), U64(COMMAND_MANIFEST)));

    while (query_next(&q)) {
        q.status = check_manifest(s, body, column_bytes(q.row, 0));
    }
    return query_close(&q);
}

int unreadable_check_deleted(const struct unreadable *u, struct meta_db *newer,
                             struct meta_db *backup, uint64_t body,
                             const char *name, unreadable_fn *found, void *arg,
                             struct err *err)
{
    struct search s = {
        .store = u, .newer = newer, .backup = backup, .err = err};
    int rc = check_body(&s, body);

    if (rc != 0) {
        return rc;
    }
    if (s.holds[UNREADABLE_DATA_REPLACED]) {
        found(arg, UNREADABLE_DATA_REPLACED, name);
    } else if (s.holds[UNREADABLE_SHARDS_MOVED]) {
        found(arg, UNREADABLE_SHARDS_MOVED, name);
    }
    return 0;
}

#define VERSIONS_IN(table)                                                   \
    "SELECT b.name || '/' || CAST(key AS TEXT), bucket, key, seq, modified," \
    " body, attrs FROM " table " JOIN bucket b ON b.id = bucket"
#define SAME_IN(table)     \
    "SELECT 1 FROM " table \
    " WHERE bucket = ?1 AND key = ?2 AND seq = ?3 AND modified = ?4"

static bool check_version(void *arg, sqlite3_stmt *row)
{
    enum { NAME, BODY = 5, ATTRS };
    const struct command_bytes attrs = column_bytes(row, ATTRS);
    struct search *s = arg;
    struct object_facts facts;

    memset(s->holds, 0, sizeof s->holds);
    object_facts_read(attrs.p, attrs.len, &facts);
    s->holds[UNREADABLE_ROOT_KEY] =
        facts.by_cluster && s->store->lacks_root_key;
    s->status = check_body(s, column_u64(row, BODY));
    if (s->status != 0) {
        return false;
    }
    for (enum unreadable_cause cause = 0; cause < UNREADABLE_CAUSES; cause++) {
        if (s->holds[cause]) {
            s->found(s->arg, cause,
                     (const char *)sqlite3_column_text(row, NAME));
            break;
        }
    }
    return true;
}

int unreadable_find(const struct unreadable *u, struct meta_db *newer,
                    struct meta_db *backup, unreadable_fn *found, void *arg,
                    struct err *err)
{
    struct search s = {.store = u,
                       .newer = newer,
                       .backup = backup,
                       .found = found,
                       .arg = arg,
                       .err = err};
    int rc = changes_since(newer, backup, &s.changes, err);

    if (rc != 0 ||
        (s.changes == 0 && u->group_lost == NULL && !u->lacks_root_key)) {
        return rc;
    }
    rc = survivor_join(
        backup, VERSIONS_IN("version") " UNION ALL " VERSIONS_IN("history"),
        newer, SAME_IN("version") " UNION ALL " SAME_IN("history"),
        check_version, &s, err);
    return rc != 0 ? rc : s.status;
}
