/* Users and access keys. */
#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/command/values.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/revocation.h"

/* A statement about the table of users or that of groups. */
#define SQL_OF(kind, before, after, ...)                               \
    ((kind) == PRINCIPAL_USER ? SQL(before " user" after, __VA_ARGS__) \
                              : SQL(before " user_group" after, __VA_ARGS__))

int principal_exists(struct step *s, enum principal kind,
                     const struct command_bytes *name, bool *found)
{
    return step_has(
        s, found,
        SQL_OF(kind, "SELECT 1 FROM", " WHERE name = ?1", TEXT(*name)));
}

/* Is @name there, or, if it is to stand alone, another that differs from it by
 * case? */
static int is_taken(struct step *s, const struct command_bytes *old_name,
                    enum principal kind, const struct command_bytes *name,
                    bool *taken)
{
    int rc = principal_exists(s, kind, name, taken);

    if (rc != 0 || *taken || !s->c->more.alone) {
        return rc;
    }
    /* It may change its own case. The account is all up to the '/'. */
    return step_has(s, taken,
                    SQL_OF(kind, "SELECT 1 FROM",
                           " WHERE name = ?1 COLLATE NOCASE AND name <> ?2"
                           " AND substr(name, 1, instr(name, '/')) ="
                           " substr(?1, 1, instr(?1, '/'))",
                           TEXT(*name), TEXT(*old_name)));
}

static int note(struct step *s, enum principal kind,
                enum revocation_event event, struct command_bytes name)
{
    return kind == PRINCIPAL_USER ? revocation_note_user(s, event, name)
                                  : revocation_note_group(s, event, name);
}

int principal_put(struct step *s, const struct command_user_put *c,
                  enum principal kind)
{
    bool found;
    int rc = is_taken(s, &c->name, kind, &c->name, &found);

    if (rc != 0) {
        return rc;
    }
    if (found ==
        (c->mode ==
         COMMAND_PUT_CREATE)) { /* to be made, and there; or not, and not */
        s->status = found ? ERR_EXISTS : ERR_NOT_FOUND;
        return 0;
    }
    s->a->access_changes++;
    rc = step_run(s, SQL_OF(kind, "INSERT INTO",
                            " VALUES (?1, ?2, ?3)"
                            " ON CONFLICT (name) DO UPDATE SET policy = ?3",
                            TEXT(c->name), U64(c->time_ms), BLOB(c->policy)));
    if (rc != 0) {
        return rc;
    }
    return note(s, kind, found ? REVOCATION_CHANGED : REVOCATION_CREATED,
                c->name);
}

int apply_user_put(struct step *s, const struct command_user_put *c)
{
    return principal_put(s, c, PRINCIPAL_USER);
}

int principal_rename(struct step *s, const struct command_user_rename *c,
                     enum principal kind, const struct sql *list)
{
    bool found, taken = false;
    int rc = principal_exists(s, kind, &c->name, &found);

    if (rc == 0) {
        rc = is_taken(s, &c->name, kind, &c->to, &taken);
    }
    if (rc != 0) {
        return rc;
    }
    if (!found || taken) {
        s->status = found ? ERR_EXISTS : ERR_NOT_FOUND;
        return 0;
    }
    s->a->access_changes++;
    rc = note(s, kind, REVOCATION_REMOVED, c->name);
    if (rc == 0) {
        rc = step_run_list(s, list);
    }
    return rc == 0 ? note(s, kind, REVOCATION_CREATED, c->to) : rc;
}

int apply_user_rename(struct step *s, const struct command_user_rename *c)
{
    const struct sql_value from = TEXT(c->name), to = TEXT(c->to);

    return principal_rename(
        s, c, PRINCIPAL_USER,
        SQL_LIST(
            SQL("UPDATE user SET name = ?2 WHERE name = ?1", from, to),
            SQL("UPDATE access_key SET user = ?2 WHERE user = ?1", from, to),
            SQL("UPDATE group_member SET user = ?2 WHERE user = ?1", from,
                to)));
}

/* The names in the account ?1: '0' follows '/'. */
#define IN_ACCOUNT " WHERE name > ?1 || '/' AND name < ?1 || '0'"

int apply_user_remove(struct step *s, const struct command_user_remove *c)
{
    const struct sql_value name = TEXT(c->name);
    bool found, owns = false;
    int rc = principal_exists(s, PRINCIPAL_USER, &c->name, &found);

    if (rc == 0 && found) {
        rc = step_has(
            s, &owns,
            SQL("SELECT 1 FROM bucket WHERE owner = ?1 LIMIT 1", name));
    }
    if (rc == 0 && found && !owns) {
        rc = step_has(s, &owns, SQL("SELECT 1 FROM user" IN_ACCOUNT, name));
    }
    if (rc != 0) {
        return rc;
    }
    if (!found || owns) {
        s->status = owns ? ERR_PRECONDITION : ERR_NOT_FOUND;
        return 0;
    }
    s->a->access_changes++;
    rc = revocation_note_user(s, REVOCATION_REMOVED, c->name);
    if (rc != 0) {
        return rc;
    }
    return step_run_all(
        s,
        SQL("DELETE FROM key_terms WHERE id IN (SELECT id FROM access_key"
            " WHERE user = ?1)",
            name),
        SQL("DELETE FROM access_key WHERE user = ?1", name),
        SQL("DELETE FROM group_member WHERE user = ?1", name),
        SQL("DELETE FROM user_group" IN_ACCOUNT, name), /* nobody is in them */
        SQL("DELETE FROM limits WHERE subject = 'account/' || ?1", name),
        SQL("DELETE FROM user WHERE name = ?1", name));
}

int apply_user_remove_if(struct step *s, const struct command_user_remove_if *c)
{
    s->audit.as = COMMAND_USER_REMOVE;
    return apply_user_remove(s, &(struct command_user_remove){c->name});
}

static int key_exists(struct step *s, const struct command_bytes *access_key,
                      bool *found)
{
    return step_has(
        s, found,
        SQL("SELECT 1 FROM access_key WHERE id = ?1", TEXT(*access_key)));
}

static int put_key(struct step *s, const struct command_bytes *access_key,
                   const struct command_bytes *user,
                   const struct command_bytes *secret, bool of_root)
{
    bool found = true, taken = false;
    int rc = of_root ? 0 : principal_exists(s, PRINCIPAL_USER, user, &found);

    if (rc == 0) {
        rc = key_exists(s, access_key, &taken);
    }
    if (rc != 0) {
        return rc;
    }
    if (!found || taken) {
        s->status = taken ? ERR_EXISTS : ERR_NOT_FOUND;
        return 0;
    }
    s->a->access_changes++;
    rc = step_run(s, SQL("INSERT INTO access_key VALUES (?1, ?2, ?3, ?4)",
                         TEXT(*access_key), TEXT(*user), TEXT(*secret),
                         U64(s->c->time_ms)));
    if (rc != 0) {
        return rc;
    }
    return revocation_note_key(s, REVOCATION_CREATED, *access_key);
}

int apply_key_put(struct step *s, const struct command_key_put *c)
{
    return put_key(s, &c->access_key, &c->user, &c->secret, false);
}

static int change_key(struct step *s, const struct command_key_set *c)
{
    s->a->access_changes++;
    int rc = revocation_note_key(s, REVOCATION_CHANGED, c->access_key);

    if (rc != 0 || c->secret.len == 0) {
        return rc;
    }
    return step_run(s, SQL("UPDATE access_key SET secret = ?2 WHERE id = ?1",
                           TEXT(c->access_key), TEXT(c->secret)));
}

int apply_key_set(struct step *s, const struct command_key_set *c)
{
    bool of_root = bytes_same(c->user, bytes_of(META_ROOT_USER));
    int rc = c->create
                 ? put_key(s, &c->access_key, &c->user, &c->secret, of_root)
                 : change_key(s, c);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    return step_run(
        s, SQL("INSERT INTO key_terms VALUES (?1, ?2, 0, '') ON CONFLICT (id)"
               " DO UPDATE SET terms = ?2",
               TEXT(c->access_key), BLOB(c->terms)));
}

int apply_key_used(struct step *s, const struct command_key_used *c)
{
    bool found;
    int rc = key_exists(s, &c->access_key, &found);

    if (rc != 0 || !found) {
        s->status = rc == 0 ? ERR_NOT_FOUND : 0;
        return rc;
    }
    return step_run(
        s, SQL("INSERT INTO key_terms VALUES (?1, x'', ?2, ?3)"
               " ON CONFLICT (id) DO UPDATE SET used = ?2, service = ?3"
               " WHERE used < ?2",
               TEXT(c->access_key), U64(c->time_ms), TEXT(c->service)));
}

int apply_key_remove(struct step *s, const struct command_key_remove *c)
{
    bool found;
    int rc = key_exists(s, &c->access_key, &found);

    if (rc != 0 || !found) {
        s->status = found || rc != 0 ? 0 : ERR_NOT_FOUND;
        return rc;
    }
    s->a->access_changes++;
    rc = revocation_note_key(s, REVOCATION_REMOVED, c->access_key);
    if (rc != 0) {
        return rc;
    }
    return step_run_all(
        s, SQL("DELETE FROM key_terms WHERE id = ?1", TEXT(c->access_key)),
        SQL("DELETE FROM access_key WHERE id = ?1", TEXT(c->access_key)));
}

int apply_root_account(struct step *s, const struct command_root_account *c)
{
    bool found;
    int rc = step_has(
        s, &found,
        SQL("SELECT 1 FROM account WHERE number = ?1", U64(META_ACCOUNT_ROOT)));

    if (rc != 0 || found) {
        s->status = found && rc == 0 ? ERR_EXISTS : 0;
        return rc;
    }
    s->a->access_changes++;
    return step_run(
        s, SQL("INSERT INTO account VALUES (?1, ?2, ?3)",
               U64(META_ACCOUNT_ROOT), TEXT(c->name), U64(c->time_ms)));
}
