/* Groups of users, and who is in them. */
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/users/revocation.h"

int apply_group_put(struct step *s, const struct command_user_put *c)
{
    return principal_put(s, c, PRINCIPAL_GROUP);
}

int apply_group_rename(struct step *s, const struct command_user_rename *c)
{
    const struct sql_value from = TEXT(c->name), to = TEXT(c->to);

    return principal_rename(
        s, c, PRINCIPAL_GROUP,
        SQL_LIST(
            SQL("UPDATE user_group SET name = ?2 WHERE name = ?1", from, to),
            SQL("UPDATE group_member SET user_group = ?2 WHERE user_group = ?1",
                from, to)));
}

int apply_group_remove(struct step *s, const struct command_user_remove *c)
{
    bool found;
    int rc = principal_exists(s, PRINCIPAL_GROUP, &c->name, &found);

    if (rc != 0 || !found) {
        s->status = rc == 0 ? ERR_NOT_FOUND : 0;
        return rc;
    }
    s->a->access_changes++;
    rc = revocation_note_group(s, REVOCATION_REMOVED, c->name);
    if (rc != 0) {
        return rc;
    }
    return step_run_all(
        s, SQL("DELETE FROM group_member WHERE user_group = ?1", TEXT(c->name)),
        SQL("DELETE FROM user_group WHERE name = ?1", TEXT(c->name)));
}

int apply_group_member(struct step *s, const struct command_group_member *c)
{
    const struct command_bytes *group = &c->group, *user = &c->user;
    bool there, known = false, in = false;
    uint64_t groups = 0;
    int rc = principal_exists(s, PRINCIPAL_GROUP, group, &there);

    audit_detail(s, "%s=%.*s", c->in ? "takes" : "loses", (int)c->user.len,
                 (const char *)c->user.p);
    if (rc == 0) {
        rc = principal_exists(s, PRINCIPAL_USER, user, &known);
    }
    if (rc == 0) {
        rc = step_has(s, &in,
                      SQL("SELECT 1 FROM group_member"
                          " WHERE user_group = ?1 AND user = ?2",
                          TEXT(*group), TEXT(*user)));
    }
    if (rc == 0) {
        rc =
            step_number(s, &groups,
                        SQL("SELECT count(*) FROM group_member WHERE user = ?1",
                            TEXT(*user)));
    }
    if (rc != 0 || (in && c->in)) {
        return rc; /* is in already: that is what was asked for */
    }
    if (!there || !known || (!in && !c->in)) {
        s->status = ERR_NOT_FOUND;
    } else if (c->in && groups >= META_GROUPS_OF_USER_MAX) {
        s->status = ERR_LIMIT;
    }
    if (s->status != 0) {
        return 0;
    }
    s->a->access_changes++;
    rc = revocation_note_member(
        s, c->in ? REVOCATION_CREATED : REVOCATION_REMOVED, *group, *user);
    if (rc != 0) {
        return rc;
    }
    return step_run(s, c->in ? SQL("INSERT INTO group_member VALUES (?2, ?1)",
                                   TEXT(*group), TEXT(*user))
                             : SQL("DELETE FROM group_member"
                                   " WHERE user_group = ?1 AND user = ?2",
                                   TEXT(*group), TEXT(*user)));
}
