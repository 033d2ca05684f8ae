#include "store/identity/person_keys.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "base/units.h"
#include "store/identity/access.h"
#include "store/identity/person.h"
#include "store/identity/session.h"
#include "store/store.h"

#define PROVIDER "provider"
#define PERSON "person"
#define CONTEXT "context"
#define CONFIRMED "confirmed_ms"
#define ISSUED "issued_ms"

/* How long a confirmation lasts. A directory can be asked at any time, but an
 * OpenID Connect provider says something only at a sign-in. */
#define DIRECTORY_LASTS_MS DAY_MS
#define TOKEN_LASTS_MS (30 * DAY_MS)
#define ABANDONED_MS (365 * DAY_MS) /* longer than most leaves of absence */
#define TRIES 8 /* when sign-ins of one person race for the row */

bool person_keys_is_row(const char *row_name)
{
    return text_starts(row_name, PERSON_KEY_ROWS);
}

void person_keys_row_of(const struct access_user *u,
                        char out[META_USER_MAX + 1])
{
    snprintf(out, META_USER_MAX + 1, PERSON_KEY_ROWS "%s", u->id);
}

/* @person is the hash in a session's grant. Call record_row_free even after a
 * failure. */
static int read_row(const struct store *store, const char *prefix,
                    const struct record_row *p, const char *person,
                    struct record_row *out, struct err *err)
{
    char id[RECORD_ROW_HASH + 1], name[META_USER_MAX + 1];

    record_row_hash(p->record.id, person, id);
    snprintf(name, sizeof name, "%s%s", prefix, id);
    return record_row_read(store, name, false, out, err);
}

/* ---- confirming ---- */

/* Returns true if that changed the entry. */
static bool update(struct record_row *row, const char *key, const char *text)
{
    return strcmp(record_row_text(row, key), text) != 0 &&
           record_row_set(row, key, text);
}

bool person_keys_revise(struct record_row *row, const struct session_claims *c,
                        uint64_t now_ms)
{
    char context[2 * SESSION_CONTEXT_MAX + 1];
    uint64_t confirmed_ms = record_row_u64(row, CONFIRMED);
    bool changed = update(row, PERSON_GRANT, c != NULL ? c->grant.items : "");

    if (c == NULL) {
        return changed;
    }
    changed |= update(row, PERSON_KEYS_USER, c->user);
    changed |=
        update(row, CONTEXT, text_hex(c->context, c->context_len, context));
    /* Most confirmations write nothing. A time in the future comes from a wrong
     * clock, and would let the keys last too long. */
    if (changed || now_ms >= confirmed_ms + HOUR_MS ||
        confirmed_ms >= now_ms + HOUR_MS) {
        record_row_set_u64(row, CONFIRMED, now_ms);
        changed = true;
    }
    return changed;
}

/* Like person_keys_revise, but it ignores a token that is older than the last.
 */
static bool revise_by_token(struct record_row *row,
                            const struct session_claims *c, uint64_t issued_ms,
                            uint64_t now_ms)
{
    uint64_t last_ms = record_row_u64(row, ISSUED);

    /* A time far in the future comes from a wrong clock. */
    if (issued_ms != 0 && issued_ms < last_ms && last_ms < now_ms + HOUR_MS) {
        return false;
    }
    if (issued_ms == 0 || issued_ms == last_ms) {
        return person_keys_revise(row, c, now_ms);
    }
    record_row_set_u64(row, ISSUED, issued_ms);
    person_keys_revise(row, c, now_ms);
    return true;
}

int person_keys_confirm(struct store *store, const struct record_row *p,
                        const char *subject, const struct session_claims *c,
                        uint64_t issued_ms, uint64_t now_ms, struct err *err)
{
    char person[RECORD_ROW_HASH + 1];

    record_row_hash(p->stored.name, subject, person);
    for (int i = 0; i < TRIES; i++) {
        struct record_row row;
        int rc = read_row(store, PERSON_KEY_ROWS, p, person, &row, err);
        if (rc == 0 && revise_by_token(&row, c, issued_ms, now_ms)) {
            rc = record_row_store(store, &row, now_ms, err);
        }
        record_row_free(&row);
        if (rc != ERR_PRECONDITION) {
            return rc == ERR_NOT_FOUND ? 0 : rc;
        }
    }
    return err_set(err, ERR_BUSY,
                   "too many sign-ins of this person at once; try again");
}

bool person_keys_are_abandoned(const struct record_row *row, uint64_t now_ms)
{
    return record_row_u64(row, CONFIRMED) + ABANDONED_MS < now_ms;
}

/* ---- the first key ---- */

int person_keys_check(const struct store *store, const struct session_claims *c,
                      struct err *err)
{
    struct record_row p;
    int rc = record_row_read(store, c->grant.provider, true, &p, err);

    if (rc == ERR_NOT_FOUND ||
        (rc == 0 && !record_row_has(&p, PROVIDER_KEYS))) {
        rc = err_set(err, ERR_DENIED,
                     "users of this identity provider cannot have access keys; "
                     "an administrator can allow keys with `godwit provider "
                     "set NAME --keys`");
    }
    record_row_free(&p);
    return rc;
}

/* Copies what the directory knows the person by from the row of its sessions.
 */
static int take_entry(const struct store *store, const struct record_row *p,
                      const struct session_claims *c, struct record_row *row,
                      struct err *err)
{
    struct record_row sessions;
    int rc = read_row(store, PERSON_ROWS, p, c->grant.person, &sessions, err);

    if (rc == ERR_NOT_FOUND ||
        (rc == 0 &&
         record_row_u64(&sessions, PERSON_GENERATION) != c->grant.generation)) {
        rc = err_set(err, ERR_DENIED, "the session has ended");
    }
    record_row_set(row, PERSON_DN, record_row_text(&sessions, PERSON_DN));
    record_row_set(row, PERSON_LOGIN, record_row_text(&sessions, PERSON_LOGIN));
    record_row_free(&sessions);
    return rc;
}

static int begin_at(struct store *store, const struct record_row *p,
                    const struct session_claims *c, struct err *err)
{
    struct record_row row;
    int rc = read_row(store, PERSON_KEY_ROWS, p, c->grant.person, &row, err);

    if (rc == ERR_NOT_FOUND) {
        record_row_set(&row, PROVIDER, p->stored.name);
        record_row_set(&row, PERSON_DIRECTORY, p->record.id);
        record_row_set(&row, PERSON, c->grant.person);
        person_keys_revise(&row, c, c->made_ms);
        rc = provider_is_directory(p) ? take_entry(store, p, c, &row, err) : 0;
        rc = rc == 0 ? record_row_store(store, &row, c->made_ms, err) : rc;
    }
    record_row_free(&row);
    return rc == ERR_EXISTS ? 0 : rc; /* another request was faster */
}

int person_keys_begin(struct store *store, const struct session_claims *c,
                      struct err *err)
{
    struct record_row p;
    int rc = record_row_read(store, c->grant.provider, false, &p, err);

    if (rc == 0) {
        rc = begin_at(store, &p, c, err);
    }
    record_row_free(&p);
    return rc;
}

/* ---- using a key ---- */

/* Returns false if the row is damaged. */
static bool read_claims(const struct record_row *row, struct session_claims *c)
{
    const char *context = record_row_text(row, CONTEXT);

    *c = (struct session_claims){.kind = SESSION_PERSON,
                                 .context_len = strlen(context) / 2};
    snprintf(c->user, sizeof c->user, "%s",
             record_row_text(row, PERSON_KEYS_USER));
    snprintf(c->grant.person, sizeof c->grant.person, "%s",
             record_row_text(row, PERSON));
    snprintf(c->grant.items, sizeof c->grant.items, "%s",
             record_row_text(row, PERSON_GRANT));
    return c->context_len <= sizeof c->context &&
           text_unhex(context, strlen(context), c->context, c->context_len);
}

static int user_at(const struct store *store, const struct record_row *p,
                   const struct record_row *row, struct access_user **out,
                   struct err *err)
{
    struct session_claims c;
    struct access_user *u = NULL;
    int rc;

    if (!record_row_has(p, PROVIDER_KEYS) ||
        strcmp(p->record.id, record_row_text(row, PERSON_DIRECTORY)) != 0 ||
        !read_claims(row, &c)) {
        return err_set(err, ERR_NOT_FOUND, "the access key is not active");
    }
    rc = person_user(store, p, &c, &u, err);
    if (rc == 0 && session_read_context(&c, &u->tags, err) != 0) {
        access_user_free(u);
        return ERR_NOT_FOUND;
    }
    if (rc == 0) {
        u->key_expires_ms =
            record_row_u64(row, CONFIRMED) +
            (provider_is_directory(p) ? DIRECTORY_LASTS_MS : TOKEN_LASTS_MS);
        *out = u;
    }
    return rc;
}

int person_keys_user(const struct store *store, const char *row_name,
                     struct access_user **out, struct err *err)
{
    struct record_row row, p;
    int rc = record_row_read(store, row_name, true, &row, err);

    record_row_init(&p, "");
    if (rc == 0) {
        rc = record_row_read(store, record_row_text(&row, PROVIDER), true, &p,
                             err);
    }
    if (rc == 0) {
        rc = user_at(store, &p, &row, out, err);
    }
    record_row_free(&p);
    record_row_free(&row);
    return rc;
}
