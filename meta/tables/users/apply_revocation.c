/* Writes the ledger of revocations (meta/tables/users/revocation.h). */
#include "base/check.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/users/revocation.h"

/* Each has the last three arguments of revocation_name as its columns. */
#define USERS "SELECT 'user\n' || name, name, policy FROM user"
#define GROUPS "SELECT 'group\n' || name, name, policy FROM user_group"
#define KEYS                                                         \
    "SELECT 'key\n' || id, user, ifnull(policy, '') FROM access_key" \
    " LEFT JOIN user ON name = user"
#define MEMBERS                                                     \
    "SELECT 'member\n' || user_group || '\n' || user, user, policy" \
    " FROM group_member JOIN user ON name = user"

static bool changes_access(enum command_type type)
{
    switch (type) {
        case COMMAND_USER_PUT:
        case COMMAND_USER_RENAME:
        case COMMAND_USER_REMOVE:
        case COMMAND_USER_REMOVE_IF:
        case COMMAND_GROUP_PUT:
        case COMMAND_GROUP_RENAME:
        case COMMAND_GROUP_REMOVE:
        case COMMAND_GROUP_MEMBER:
        case COMMAND_KEY_PUT:
        case COMMAND_KEY_SET:
        case COMMAND_KEY_REMOVE:
            return true;
        default:
            return false;
    }
}

void revocation_add_option(struct buf *command, uint64_t time_ms)
{
    struct command c;

    /* The first byte is the type, so an upload is not decoded for this. */
    if (command->len > 0 && changes_access(command->data[0]) &&
        command_decode(command->data, command->len, &c, NULL) == 0 &&
        c.more.actor.p == NULL) {
        command_add_more(
            command, 0,
            &(struct command_more){.ledger_ms = time_ms, .ledger_ids = true});
    }
}

/* The new fact follows the last one, even if this clock is slow. */
static int put_fact(struct step *s, const struct revocation_name *name,
                    bool revokes)
{
    return step_run(
        s, SQL("INSERT INTO revocation VALUES (?1, ?2, ?3) ON CONFLICT DO"
               " UPDATE SET stamp = min(max(?2, stamp + 1), ?4), revoked = ?3",
               STRING(name->text), U64(s->c->more.ledger_ms), U64(revokes),
               U64(REPLICA_TIME_MAX)));
}

static struct revocation_name name_of(enum revocation_topic topic,
                                      sqlite3_stmt *row)
{
    return revocation_name(topic, (const char *)sqlite3_column_text(row, 0),
                           (const char *)sqlite3_column_text(row, 1),
                           (const char *)sqlite3_column_text(row, 2));
}

/* Only a store that knows of a revocation can end it. */
static int put_if_new(struct step *s, const struct revocation_name *name,
                      bool revokes, bool *is_new)
{
    bool revoked = false;
    int rc =
        step_has(s, &revoked,
                 SQL("SELECT 1 FROM revocation WHERE name = ?1 AND revoked",
                     STRING(name->text)));

    *is_new = revoked != revokes;
    if (rc != 0 || !*is_new) {
        return rc;
    }
    return put_fact(s, name, revokes);
}

static int note_id(struct step *s, bool revokes, sqlite3_stmt *row)
{
    const struct revocation_name id = name_of(REVOCATION_OF_ID, row);
    bool renames =
        s->c->type == COMMAND_USER_RENAME || s->c->type == COMMAND_GROUP_RENAME;
    bool is_new = false;

    if (!s->c->more.ledger_ids || id.text[0] == '\0' || (renames && revokes)) {
        return 0;
    }
    return put_if_new(s, &id, revokes, &is_new);
}

static int note_row(struct step *s, enum revocation_event event,
                    sqlite3_stmt *row)
{
    const struct revocation_name thing = name_of(REVOCATION_OF_THING, row);
    const struct revocation_name value = name_of(REVOCATION_OF_VALUE, row);
    bool is_new = false;
    int rc;

    if (thing.text[0] == '\0') {
        return 0;
    }
    if (event == REVOCATION_CHANGED) {
        return put_fact(s, &value, false);
    }
    rc = note_id(s, event == REVOCATION_REMOVED, row);
    if (rc == 0) {
        rc = put_if_new(s, &thing, event == REVOCATION_REMOVED, &is_new);
    }
    if (rc == 0 && is_new && event == REVOCATION_CREATED) {
        rc = put_fact(s, &value, false);
    }
    return rc;
}

static int note(struct step *s, enum revocation_event event, struct sql things)
{
    struct query q;

    if (s->c->more.ledger_ms == 0) {
        return 0;
    }
    q = step_query(s, things);
    while (query_next(&q)) {
        q.status = note_row(s, event, q.row);
    }
    return query_close(&q);
}

int revocation_note_user(struct step *s, enum revocation_event event,
                         struct command_bytes name)
{
    /* '0' follows '/', so the last part finds the groups of an account. */
    return note(s, event,
                SQL(USERS " WHERE name = ?1"
                          " UNION ALL " KEYS " WHERE ?2 AND user = ?1"
                          " UNION ALL " MEMBERS " WHERE ?2 AND user = ?1"
                          " UNION ALL " GROUPS
                          " WHERE ?2 AND name > ?1 || '/' AND name < ?1 || '0'",
                    TEXT(name), U64(event != REVOCATION_CHANGED)));
}

int revocation_note_group(struct step *s, enum revocation_event event,
                          struct command_bytes name)
{
    return note(s, event,
                SQL(GROUPS " WHERE name = ?1 UNION ALL " MEMBERS
                           " WHERE ?2 AND user_group = ?1",
                    TEXT(name), U64(event != REVOCATION_CHANGED)));
}

int revocation_note_member(struct step *s, enum revocation_event event,
                           struct command_bytes group,
                           struct command_bytes user)
{
    return note(s, event,
                SQL("SELECT 'member\n' || ?1 || '\n' || name, name, policy"
                    " FROM user WHERE name = ?2",
                    TEXT(group), TEXT(user)));
}

int revocation_note_key(struct step *s, enum revocation_event event,
                        struct command_bytes access_key)
{
    return note(s, event, SQL(KEYS " WHERE id = ?1", TEXT(access_key)));
}

int revocation_merge(struct meta_db *db, const struct site_items *items,
                     struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < items->count && rc == 0; i++) {
        const struct site_item *fact = &items->list[i];
        if (revocation_is_fact(fact)) {
            rc = sql_run(
                db, err,
                SQL("INSERT INTO revocation VALUES (?1, ?2, ?3) ON CONFLICT"
                    " DO UPDATE SET stamp = ?2, revoked = ?3"
                    " WHERE (?2, ?3) > (stamp, revoked)",
                    STRING(fact->name), U64(fact->stamp),
                    U64(revocation_revokes(fact))));
        }
    }
    return rc;
}

int apply_revocations_merge(struct step *s,
                            const struct command_revocations_merge *c)
{
    struct site_items facts = {.count = 0};
    int rc;

    CHECK(site_items_decode(c->encoded.p, c->encoded.len, &facts));
    s->a->access_changes++;
    rc = revocation_merge(s->db, &facts, s->err);
    site_items_free(&facts);
    return rc;
}
