/* Users and access keys. */
#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/command/command_user.h"
#include "meta/command/values.h"

static int run(struct step *s, enum meta_statement name,
               const struct command_bytes *text)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);

    bind_text(q, 1, text->p, text->len);
    return step_run(s, name, q);
}

/* Is the policy still what was read? */
static int same_policy(struct step *s, enum meta_statement get, bool *same)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, get);
    bool found;
    int rc;

    bind_text(q, 1, s->c->name.p, s->c->name.len);
    rc = step_find(s, q, &found);
    *same = rc == 0 && found && column_is(q, 2, &s->c->attrs);
    meta_db_done(s->db, get);
    return rc;
}

/* Is @name there, or, if it is to stand alone, another that differs from it by
 * case? */
static int is_taken(struct step *s, enum meta_statement get,
                    const struct command_bytes *name, bool *taken)
{
    enum meta_statement alike =
        get == STMT_USER_GET ? STMT_USER_ALIKE : STMT_GROUP_ALIKE;
    int rc = step_has(s, get, name, taken);
    sqlite3_stmt *q;

    if (rc != 0 || *taken || !s->c->alone) {
        return rc;
    }
    q = meta_db_stmt(s->db, alike);
    bind_text(q, 1, name->p, name->len);
    bind_text(q, 2, s->c->name.p, s->c->name.len); /* may change its own */
    rc = step_find(s, q, taken);
    meta_db_done(s->db, alike);
    return rc;
}

int apply_policy_put(struct step *s, enum meta_statement get,
                     enum meta_statement put)
{
    sqlite3_stmt *q;
    bool found, same = true;
    int rc = is_taken(s, get, &s->c->name, &found);

    if (rc != 0) {
        return rc;
    }
    if (found == s->c->force) { /* to be made, and there; or not, and not */
        s->status = found ? ERR_EXISTS : ERR_NOT_FOUND;
        return 0;
    }
    if (s->c->attrs.p != NULL) {
        rc = same_policy(s, get, &same);
    }
    if (rc != 0 || !same) {
        s->status = rc == 0 ? ERR_PRECONDITION : 0;
        return rc;
    }
    s->a->access_changes++;
    q = meta_db_stmt(s->db, put);
    bind_text(q, 1, s->c->name.p, s->c->name.len);
    bind_u64(q, 2, s->c->time_ms);
    bind_bytes(q, 3, s->c->content.p, s->c->content.len);
    return step_run(s, put, q);
}

int apply_user_put(struct step *s)
{
    return apply_policy_put(s, STMT_USER_GET, STMT_USER_PUT);
}

static int rename_by(struct step *s, enum meta_statement name)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);

    bind_text(q, 1, s->c->name.p, s->c->name.len);
    bind_text(q, 2, s->c->owner.p, s->c->owner.len);
    return step_run(s, name, q);
}

int apply_rename(struct step *s, enum meta_statement get,
                 const enum meta_statement *in, size_t count)
{
    bool found, taken = false;
    int rc = step_has(s, get, &s->c->name, &found);

    if (rc == 0) {
        rc = is_taken(s, get, &s->c->owner, &taken);
    }
    if (rc != 0) {
        return rc;
    }
    if (!found || taken) {
        s->status = found ? ERR_EXISTS : ERR_NOT_FOUND;
        return 0;
    }
    s->a->access_changes++;
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = rename_by(s, in[i]);
    }
    return rc;
}

int apply_user_rename(struct step *s)
{
    static const enum meta_statement in[] = {STMT_USER_RENAME, STMT_KEYS_RENAME,
                                             STMT_GROUPS_RENAME};

    return apply_rename(s, STMT_USER_GET, in, sizeof in / sizeof in[0]);
}

int apply_user_remove(struct step *s)
{
    bool found, owns = false;
    int rc = step_has(s, STMT_USER_GET, &s->c->name, &found);

    if (rc == 0 && found) {
        rc = step_has(s, STMT_BUCKET_OWNED, &s->c->name, &owns);
    }
    if (rc == 0 && found && !owns) {
        rc = step_has(s, STMT_USER_BELOW, &s->c->name, &owns);
    }
    if (rc != 0) {
        return rc;
    }
    if (!found || owns) {
        s->status = owns ? ERR_PRECONDITION : ERR_NOT_FOUND;
        return 0;
    }
    s->a->access_changes++;
    rc = run(s, STMT_KEYS_TERMS_REMOVE, &s->c->name);
    if (rc == 0) {
        rc = run(s, STMT_KEYS_REMOVE, &s->c->name);
    }
    if (rc == 0) {
        rc = run(s, STMT_GROUPS_LEAVE, &s->c->name);
    }
    if (rc == 0) { /* nobody is in them */
        rc = run(s, STMT_GROUPS_BELOW_REMOVE, &s->c->name);
    }
    if (rc == 0) {
        rc = run(s, STMT_LIMIT_OF_USER_REMOVE, &s->c->name);
    }
    return rc == 0 ? run(s, STMT_USER_REMOVE, &s->c->name) : rc;
}

int apply_user_remove_if(struct step *s)
{
    bool found, same = true;
    int rc = step_has(s, STMT_USER_GET, &s->c->name, &found);

    if (rc == 0 && found) {
        rc = same_policy(s, STMT_USER_GET, &same);
    }
    if (rc != 0 || !same) {
        s->status = rc == 0 ? ERR_PRECONDITION : 0;
        return rc;
    }
    return apply_user_remove(s);
}

static int put_key(struct step *s, bool of_root)
{
    sqlite3_stmt *q;
    bool found = true, taken = false;
    int rc = of_root ? 0 : step_has(s, STMT_USER_GET, &s->c->name, &found);

    if (rc == 0) {
        rc = step_has(s, STMT_KEY_GET, &s->c->access_key, &taken);
    }
    if (rc != 0) {
        return rc;
    }
    if (!found || taken) {
        s->status = taken ? ERR_EXISTS : ERR_NOT_FOUND;
        return 0;
    }
    s->a->access_changes++;
    q = meta_db_stmt(s->db, STMT_KEY_PUT);
    bind_text(q, 1, s->c->access_key.p, s->c->access_key.len);
    bind_text(q, 2, s->c->name.p, s->c->name.len);
    bind_text(q, 3, s->c->secret.p, s->c->secret.len);
    bind_u64(q, 4, s->c->time_ms);
    return step_run(s, STMT_KEY_PUT, q);
}

int apply_key_put(struct step *s)
{
    return put_key(s, false);
}

/* Sets the column of the command's key that @name updates. */
static int set_of_key(struct step *s, enum meta_statement name,
                      const struct command_bytes *value,
                      void (*bind)(sqlite3_stmt *, int, const void *, size_t))
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);

    bind_text(q, 1, s->c->access_key.p, s->c->access_key.len);
    bind(q, 2, value->p, value->len);
    return step_run(s, name, q);
}

static int change_key(struct step *s)
{
    const struct command *c = s->c;
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_KEY_GET);
    bool found;
    int rc;

    bind_text(q, 1, c->access_key.p, c->access_key.len);
    rc = step_find(s, q, &found);
    if (rc == 0) {
        s->status = !found || !column_is(q, 1, &c->name) ? ERR_NOT_FOUND
                    : !column_is(q, 4, &c->attrs)        ? ERR_PRECONDITION
                                                         : 0;
    }
    meta_db_done(s->db, STMT_KEY_GET);
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->a->access_changes++;
    return c->secret.len > 0
               ? set_of_key(s, STMT_KEY_SECRET_SET, &c->secret, bind_text)
               : 0;
}

int apply_key_set(struct step *s)
{
    const struct command *c = s->c;
    bool of_root = c->name.len == strlen(META_ROOT_USER) &&
                   memcmp(c->name.p, META_ROOT_USER, c->name.len) == 0;
    int rc = c->force ? put_key(s, of_root) : change_key(s);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    /* An older program would let the key do all that its user may. */
    rc = meta_db_require_format(s->db, META_FORMAT_KEY_TERMS, s->err);
    return rc == 0 ? set_of_key(s, STMT_KEY_TERMS_SET, &c->content, bind_bytes)
                   : rc;
}

int apply_key_used(struct step *s)
{
    sqlite3_stmt *q;
    bool found;
    int rc = step_has(s, STMT_KEY_GET, &s->c->access_key, &found);

    if (rc != 0 || !found) {
        s->status = rc == 0 ? ERR_NOT_FOUND : 0;
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_KEY_USED_SET);
    bind_text(q, 1, s->c->access_key.p, s->c->access_key.len);
    bind_u64(q, 2, s->c->time_ms);
    bind_text(q, 3, s->c->field.p, s->c->field.len);
    return step_run(s, STMT_KEY_USED_SET, q);
}

int apply_key_remove(struct step *s)
{
    bool found;
    int rc = step_has(s, STMT_KEY_GET, &s->c->access_key, &found);

    if (rc != 0 || !found) {
        s->status = found || rc != 0 ? 0 : ERR_NOT_FOUND;
        return rc;
    }
    s->a->access_changes++;
    rc = run(s, STMT_KEY_TERMS_REMOVE, &s->c->access_key);
    return rc == 0 ? run(s, STMT_KEY_REMOVE, &s->c->access_key) : rc;
}

int apply_root_account(struct step *s)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_ACCOUNT_GET);
    bool found;
    int rc;

    bind_u64(q, 1, META_ACCOUNT_ROOT);
    rc = step_find(s, q, &found);
    meta_db_done(s->db, STMT_ACCOUNT_GET);
    if (rc != 0 || found) {
        s->status = found && rc == 0 ? ERR_EXISTS : 0;
        return rc;
    }
    s->a->access_changes++;
    q = meta_db_stmt(s->db, STMT_ACCOUNT_PUT);
    bind_u64(q, 1, META_ACCOUNT_ROOT);
    bind_text(q, 2, s->c->name.p, s->c->name.len);
    bind_u64(q, 3, s->c->time_ms);
    return step_run(s, STMT_ACCOUNT_PUT, q);
}
