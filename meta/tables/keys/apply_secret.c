/* Replaces secrets by their encrypted form (meta/tables/keys/command_secret.h).
 */
#include <string.h>

#include "base/wire.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/keys/command_secret.h"

/* Returns the columns value and seen of the row that @change names. */
static struct query open_row(struct step *s,
                             const struct command_secret *change)
{
    const struct sql_value name = TEXT(change->name);

    switch (change->kind) {
        case META_SECRET_OF_KEY:
            return step_query(
                s, SQL("SELECT secret, 0 FROM access_key WHERE id = ?1", name));
        case META_SECRET_OF_TARGET:
            return step_query(
                s, SQL("SELECT secret, 0 FROM event_target WHERE name = ?1",
                       name));
        default:
            return step_query(
                s,
                SQL("SELECT value, seen FROM site_item WHERE name = ?1", name));
    }
}

static int is_expected(struct step *s, const struct command_secret *change,
                       bool *is)
{
    struct query q = open_row(s, change);
    uint8_t digest[META_SECRET_DIGEST];

    *is = query_next(&q);
    if (*is) {
        const void *value = sqlite3_column_blob(q.row, 0);
        command_secret_digest(value, (size_t)sqlite3_column_bytes(q.row, 0),
                              column_u64(q.row, 1), digest);
        *is = memcmp(digest, change->expected, sizeof digest) == 0;
    }
    return query_close(&q);
}

static int replace(struct step *s, const struct command_secret *change)
{
    const struct sql_value name = TEXT(change->name);

    switch (change->kind) {
        case META_SECRET_OF_KEY:
            return step_run(
                s, SQL("UPDATE access_key SET secret = ?2 WHERE id = ?1", name,
                       TEXT(change->value)));
        case META_SECRET_OF_TARGET:
            return step_run(
                s, SQL("UPDATE event_target SET secret = ?2 WHERE name = ?1",
                       name, TEXT(change->value)));
        default:
            return step_run(
                s,
                SQL("UPDATE site_item SET value = ?2, seen = ?3, number = ?4"
                    " WHERE name = ?1",
                    name, BLOB(change->value), U64(change->seen), U64(s->id)));
    }
}

/* A row that was not as expected has left its plaintext in the log too. */
static int note_traces(struct step *s, const struct command_secrets_replace *c)
{
    uint64_t entry = c->list.len > 0 ? step_entry(s) : 0;

    s->a->erased = entry > 0 ? entry : s->a->erased;
    return step_run(
        s, SQL("INSERT INTO secrets VALUES (1, ?1) ON CONFLICT DO UPDATE"
               " SET entry = max(entry, ?1)",
               U64(entry)));
}

int apply_secrets_replace(struct step *s,
                          const struct command_secrets_replace *c)
{
    struct wire_reader list;
    int rc = 0;

    wire_init(&list, c->list.p, c->list.len);
    while (rc == 0 && list.left > 0) {
        struct command_secret change;
        bool expected;
        command_secret_get(&list, &change);
        rc = is_expected(s, &change, &expected);
        if (rc == 0 && expected) {
            rc = replace(s, &change);
        }
        s->body += !expected;
    }
    s->a->access_changes++;
    return rc == 0 ? note_traces(s, c) : rc;
}
