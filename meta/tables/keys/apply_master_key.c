/* The keys that wrap the keys of objects, and what wraps them in turn. */
#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/history/apply_backup.h"
#include "meta/tables/registry/apply_registry.h"

/* The newest number of the command's name; 0: there is none. */
static int newest(struct step *s, const struct command_bytes *name,
                  uint64_t *number, bool *disabled)
{
    struct query q = step_query(
        s, SQL("SELECT number, disabled FROM master_key WHERE name = ?1"
               " ORDER BY number DESC LIMIT 1",
               TEXT(*name)));

    *number = 0;
    *disabled = false;
    return QUERY_ROW(q, NULL, TO(*number), TO(*disabled));
}

/* Is @mark that of the root key? Before the first change none is known, and any
 * will do. */
static int is_root(struct step *s, const uint8_t *mark, size_t len, bool *is)
{
    const struct command_bytes own = {mark, META_ROOT_MARK};
    struct query q = step_query(s, SQL("SELECT mark FROM root_key"));

    *is = query_next(&q) ? len >= META_ROOT_MARK && column_is(q.row, 0, &own)
                         : q.status == 0;
    return query_close(&q);
}

int apply_master_key_put(struct step *s, const struct command_master_key_put *c)
{
    uint64_t last, keys = 0;
    bool disabled, good = false;
    int rc = newest(s, &c->name, &last, &disabled);

    audit_detail(s, "number=%u", c->number);
    if (rc == 0) {
        rc = step_number(s, &keys, SQL("SELECT count(*) FROM master_key"));
    }
    if (rc == 0) {
        rc = is_root(s, c->wrapped.p, c->wrapped.len, &good);
    }
    if (rc != 0) {
        return rc;
    }
    if (!good) {
        s->status = ERR_MISMATCH;
        return 0;
    }
    if (c->number != last + 1) {
        s->status = c->number <= last ? ERR_EXISTS : ERR_NOT_FOUND;
        return 0;
    }
    if (disabled || keys >= META_MASTER_KEYS_MAX) {
        s->status = disabled ? ERR_PRECONDITION : ERR_LIMIT;
        return 0;
    }
    s->a->access_changes++;
    return step_run(s, SQL("INSERT INTO master_key VALUES (?1, ?2, ?3, 0, ?4)",
                           TEXT(c->name), U64(c->number), U64(c->time_ms),
                           BLOB(c->wrapped)));
}

int apply_master_key_state(struct step *s,
                           const struct command_master_key_state *c)
{
    uint64_t last;
    bool disabled;
    int rc = newest(s, &c->name, &last, &disabled);

    audit_detail(s, c->disabled ? "disabled" : "enabled");
    if (rc != 0 || last == 0) {
        s->status = rc == 0 ? ERR_NOT_FOUND : 0;
        return rc;
    }
    s->a->access_changes++;
    return step_run(s,
                    SQL("UPDATE master_key SET disabled = ?2 WHERE name = ?1",
                        TEXT(c->name), U64(c->disabled)));
}

/* ---- what wraps them ---- */

/* Does the command have just the keys that there are? */
static int judge_all(struct step *s, const struct command_root_key *c)
{
    struct query q = step_query(
        s, SQL("SELECT name, number FROM master_key ORDER BY name, number"));
    bool same = true;
    struct command_list rest = c->keys;
    struct command_rewrapped item;

    while (same && COMMAND_NEXT(&rest, &item)) {
        same = query_next(&q) && column_is(q.row, 0, &item.name) &&
               column_u64(q.row, 1) == item.number;
    }
    if (!same || query_next(&q)) {
        s->status = ERR_PRECONDITION;
    }
    return query_close(&q);
}

static int judge_root_key(struct step *s, const struct command_root_key *c)
{
    struct registry r;
    bool is = false;
    int rc = is_root(s, c->from, META_ROOT_MARK, &is);

    if (rc == 0) {
        rc = registry_read(s, &r);
    }
    if (rc == 0 && !is) {
        s->status = ERR_PRECONDITION;
    } else if (rc == 0 && r.there && r.revision != c->revision) {
        step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_REGISTRY_CHANGED);
    }
    return rc == 0 && s->status == 0 ? judge_all(s, c) : rc;
}

int apply_root_key(struct step *s, const struct command_root_key *c)
{
    uint64_t entry = s->id / META_IDS_PER_ENTRY;
    struct command_rewrapped item;
    struct command_list rest = c->keys;
    int rc = judge_root_key(s, c);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    for (uint32_t i = 0; i < c->keys.count && rc == 0; i++) {
        COMMAND_NEXT(&rest, &item);
        rc = step_run(
            s, SQL("UPDATE master_key SET wrapped = ?3 WHERE name = ?1"
                   " AND number = ?2",
                   TEXT(item.name), U64(item.number), BLOB(item.wrapped)));
    }
    rc = rc == 0 ? backup_spoil(s, META_SPOILED_ROOT_KEY) : rc;
    if (rc != 0) {
        return rc;
    }
    s->a->access_changes++;
    s->a->erased = entry; /* what the old one wrapped leaves no trace */
    return step_run(
        s, SQL("INSERT OR REPLACE INTO root_key VALUES (1, ?1, ?2, ?3)",
               BLOB_OF(c->to, META_ROOT_MARK), U64(c->time_ms), U64(entry)));
}
