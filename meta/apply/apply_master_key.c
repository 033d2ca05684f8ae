/* The keys that wrap the keys of objects, and what wraps them in turn. */
#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_backup.h"
#include "meta/apply/apply_registry.h"
#include "meta/apply/apply_step.h"

/* The newest number of the command's name; 0: there is none. */
static int newest(struct step *s, uint64_t *number, bool *disabled)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_MASTER_KEY_NEWEST);
    bool found;
    int rc;

    bind_text(q, 1, s->c->name.p, s->c->name.len);
    rc = step_find(s, q, &found);
    *number = rc == 0 && found ? column_u64(q, 0) : 0;
    *disabled = rc == 0 && found && column_u64(q, 1) != 0;
    meta_db_done(s->db, STMT_MASTER_KEY_NEWEST);
    return rc;
}

static int count(struct step *s, uint64_t *n)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_MASTER_KEY_COUNT);
    bool found;
    int rc = step_find(s, q, &found);

    *n = rc == 0 && found ? column_u64(q, 0) : 0;
    meta_db_done(s->db, STMT_MASTER_KEY_COUNT);
    return rc;
}

/* Is @mark that of the root key? Before the first change none is known, and any
 * will do. */
static int is_root(struct step *s, const uint8_t *mark, size_t len, bool *is)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_ROOT_KEY_GET);
    bool found;
    int rc = step_find(s, q, &found);

    *is = rc == 0 && (!found || (len >= META_ROOT_MARK &&
                                 sqlite3_column_bytes(q, 0) == META_ROOT_MARK &&
                                 memcmp(sqlite3_column_blob(q, 0), mark,
                                        META_ROOT_MARK) == 0));
    meta_db_done(s->db, STMT_ROOT_KEY_GET);
    return rc;
}

int apply_master_key_put(struct step *s)
{
    sqlite3_stmt *q;
    uint64_t last, keys = 0;
    bool disabled, good = false;
    int rc = newest(s, &last, &disabled);

    if (rc == 0) {
        rc = count(s, &keys);
    }
    if (rc == 0) {
        rc = is_root(s, s->c->content.p, s->c->content.len, &good);
    }
    if (rc != 0) {
        return rc;
    }
    if (!good) {
        s->status = ERR_MISMATCH;
        return 0;
    }
    if (s->c->number != last + 1) {
        s->status = s->c->number <= last ? ERR_EXISTS : ERR_NOT_FOUND;
        return 0;
    }
    if (disabled || keys >= META_MASTER_KEYS_MAX) {
        s->status = disabled ? ERR_PRECONDITION : ERR_LIMIT;
        return 0;
    }
    s->a->access_changes++;
    q = meta_db_stmt(s->db, STMT_MASTER_KEY_PUT);
    bind_text(q, 1, s->c->name.p, s->c->name.len);
    bind_u64(q, 2, s->c->number);
    bind_u64(q, 3, s->c->time_ms);
    bind_bytes(q, 4, s->c->content.p, s->c->content.len);
    return step_run(s, STMT_MASTER_KEY_PUT, q);
}

int apply_master_key_state(struct step *s)
{
    sqlite3_stmt *q;
    uint64_t last;
    bool disabled;
    int rc = newest(s, &last, &disabled);

    if (rc != 0 || last == 0) {
        s->status = rc == 0 ? ERR_NOT_FOUND : 0;
        return rc;
    }
    s->a->access_changes++;
    q = meta_db_stmt(s->db, STMT_MASTER_KEY_STATE);
    bind_text(q, 1, s->c->name.p, s->c->name.len);
    bind_u64(q, 2, s->c->force);
    return step_run(s, STMT_MASTER_KEY_STATE, q);
}

/* ---- what wraps them ---- */

/* Does the command have just the keys that there are? */
static int judge_all(struct step *s)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_MASTER_KEY_LIST);
    struct command_item item;
    bool found, same = true;
    size_t at = 0;
    int rc = 0;

    for (uint32_t i = 0; i < s->c->count && same && rc == 0; i++) {
        command_item(s->c, &at, &item);
        rc = step_find(s, q, &found);
        same = rc == 0 && found && column_u64(q, 1) == item.number &&
               (size_t)sqlite3_column_bytes(q, 0) == item.key.len &&
               memcmp(sqlite3_column_text(q, 0), item.key.p, item.key.len) == 0;
    }
    if (same && rc == 0) {
        rc = step_find(s, q, &found);
        same = !found;
    }
    meta_db_done(s->db, STMT_MASTER_KEY_LIST);
    s->status = same ? s->status : ERR_PRECONDITION;
    return rc;
}

static int judge_root_key(struct step *s)
{
    struct registry r;
    bool is = false;
    int rc = is_root(s, s->c->from, META_ROOT_MARK, &is);

    if (rc == 0) {
        rc = registry_read(s, &r);
    }
    if (rc == 0 && !is) {
        s->status = ERR_PRECONDITION;
    } else if (rc == 0 && r.there && r.revision != s->c->revision) {
        registry_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_REGISTRY_CHANGED);
    }
    return rc == 0 && s->status == 0 ? judge_all(s) : rc;
}

int apply_root_key(struct step *s)
{
    uint64_t entry = s->id / META_IDS_PER_ENTRY;
    struct command_item item;
    sqlite3_stmt *q;
    size_t at = 0;
    int rc = judge_root_key(s);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    for (uint32_t i = 0; i < s->c->count && rc == 0; i++) {
        command_item(s->c, &at, &item);
        q = meta_db_stmt(s->db, STMT_MASTER_KEY_REWRAP);
        bind_text(q, 1, item.key.p, item.key.len);
        bind_u64(q, 2, item.number);
        bind_bytes(q, 3, item.etag.p, item.etag.len);
        rc = step_run(s, STMT_MASTER_KEY_REWRAP, q);
    }
    rc = rc == 0 ? backup_spoil(s, META_SPOILED_ROOT_KEY) : rc;
    if (rc != 0) {
        return rc;
    }
    s->a->access_changes++;
    s->a->erased = entry; /* what the old one wrapped leaves no trace */
    q = meta_db_stmt(s->db, STMT_ROOT_KEY_SET);
    bind_bytes(q, 1, s->c->to, META_ROOT_MARK);
    bind_u64(q, 2, s->c->time_ms);
    bind_u64(q, 3, entry);
    return step_run(s, STMT_ROOT_KEY_SET, q);
}
