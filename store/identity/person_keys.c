#include "store/identity/person_keys.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/names.h"
#include "base/text.h"
#include "base/units.h"
#include "meta/command/revision.h"
#include "store/identity/access.h"
#include "store/identity/person.h"
#include "store/identity/session.h"
#include "store/identity/sign_out.h"
#include "store/identity/web_token.h"
#include "store/store.h"

#define PROVIDER "provider"
#define PERSON "person"
#define CONTEXT "context"
#define CONFIRMED "confirmed_ms"
#define ISSUED "issued_ms"
#define CLEARANCE "clearance"
#define HAS_TASKS "has_tasks"

/* How long a confirmation lasts. A directory can be asked at any time, but an
 * OpenID Connect provider says something only at a sign-in. */
#define DIRECTORY_LASTS_MS DAY_MS
#define TOKEN_LASTS_MS (30 * DAY_MS)
#define ABANDONED_MS (365 * DAY_MS) /* longer than most leaves of absence */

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
                    const struct record_row *p, const char *person, bool local,
                    struct record_row *out, struct err *err)
{
    char id[RECORD_ROW_HASH + 1], name[META_USER_MAX + 1];

    record_row_hash(p->record.id, person, id);
    snprintf(name, sizeof name, "%s%s", prefix, id);
    return record_row_read(store, name, local, out, err);
}

/* Like read_row for the record. One that is missing is begun in memory. */
static int read_record(const struct store *store, const struct record_row *p,
                       const char *person, bool local, struct record_row *out,
                       struct err *err)
{
    int rc = read_row(store, PERSON_KEY_ROWS, p, person, local, out, err);

    if (rc != ERR_NOT_FOUND) {
        return rc;
    }
    record_row_set(out, PROVIDER, p->stored.name);
    record_row_set(out, PERSON_DIRECTORY, p->record.id);
    record_row_set(out, PERSON, person);
    return 0;
}

static bool has_rights(const struct record_row *row)
{
    return record_row_has(row, CONFIRMED);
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
    if (c->clearance > record_row_u64(row, CLEARANCE)) {
        changed |= update(row, CLEARANCE, DECIMAL(c->clearance));
    }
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
static bool revise_by_token(const struct record_row *p, struct record_row *row,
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
    /* Programs sign in often, and their new date alone is not worth a write. */
    return person_keys_revise(row, c, now_ms) || person_keys_rule_sessions(p);
}

/* Returns true if the record would have ended before @until_ms. */
static bool keep_until(struct record_row *row, uint64_t until_ms)
{
    return record_row_u64(row, PERSON_UNTIL) < until_ms &&
           record_row_set_u64(row, PERSON_UNTIL, until_ms);
}

/* A sign-out needs the record to find the tokens that a person may still hold.
 * The time is a midnight, so that most sign-ins write nothing. */
static uint64_t end_after_token(uint64_t now_ms)
{
    return (now_ms / DAY_MS + 1) * DAY_MS + TOKEN_LASTS_MS;
}

static int confirm_once(struct store *store, const struct record_row *p,
                        const struct person_sign_in *in,
                        const struct session_claims *c, struct err *err)
{
    [[gnu::cleanup(record_row_free)]] struct record_row row = {};
    char person[RECORD_ROW_HASH + 1];

    record_row_hash(p->stored.name, in->subject, person);
    int rc = read_record(store, p, person, false, &row, err);
    if (rc != 0) {
        return rc;
    }
    const bool is_new = row.stored.policy == nullptr;
    if (is_new && c == nullptr) { /* anybody can get some providers' tokens */
        return 0;
    }
    if (is_new && provider_is_directory(p)) {
        record_row_set(&row, PERSON_DN, in->subject);
        record_row_set(&row, PERSON_LOGIN, in->login);
    }
    bool changed = revise_by_token(p, &row, c, in->issued_ms, in->now_ms);
    if (c != nullptr) {
        changed |=
            keep_until(&row, provider_is_directory(p)
                                 ? (c->expires_ms / HOUR_MS + 1) * HOUR_MS
                                 : end_after_token(in->now_ms));
    }
    return changed ? record_row_store(store, &row, in->now_ms, err) : 0;
}

int person_keys_confirm(struct store *store, const struct record_row *p,
                        const struct person_sign_in *in,
                        const struct session_claims *c, struct err *err)
{
    /* A token always has a date (sign_out_check_token). */
    CHECK(provider_is_directory(p) == (in->issued_ms == 0));
    int rc = 0;

    for (unsigned i = 0;
         revision_retry_if(i, record_row_is_conflict(rc), &rc, err); i++) {
        rc = confirm_once(store, p, in, c, err);
    }
    return rc;
}

static void put_names(struct record_row *row, const struct web_token *t)
{
    char text[2 * SESSION_CONTEXT_MAX + 1];
    struct buf context = {0};

    web_token_person_context(t, &context);
    if (context.len <= SESSION_CONTEXT_MAX) {
        record_row_set(row, CONTEXT, text_hex(context.data, context.len, text));
    }
    buf_free(&context);
}

int person_keys_note_names(struct store *store, const struct record_row *p,
                           const struct web_token *t, uint64_t now_ms,
                           struct err *err)
{
    [[gnu::cleanup(record_row_free)]] struct record_row row = {};
    char person[RECORD_ROW_HASH + 1];

    record_row_hash(p->stored.name, t->subject, person);
    int rc = read_record(store, p, person, true, &row, err);
    if (rc != 0 || !keep_until(&row, end_after_token(now_ms))) {
        return rc;
    }
    if (!has_rights(&row)) { /* otherwise policies depend on the context */
        put_names(&row, t);
    }
    rc = record_row_store(store, &row, now_ms, err);
    return record_row_is_conflict(rc) ? 0 : rc; /* another sign-in was faster */
}

bool person_keys_is_idle(const struct record_row *row, uint64_t now_ms)
{
    return record_row_has(row, PERSON_UNTIL) &&
           !record_row_has(row, HAS_TASKS) &&
           record_row_u64(row, PERSON_UNTIL) < now_ms;
}

bool person_keys_are_abandoned(const struct record_row *row, uint64_t now_ms)
{
    return has_rights(row) && !record_row_has(row, HAS_TASKS) &&
           record_row_u64(row, CONFIRMED) + ABANDONED_MS < now_ms &&
           record_row_u64(row, PERSON_UNTIL) < now_ms;
}

/* ---- sessions ---- */

bool person_keys_rule_sessions(const struct record_row *p)
{
    return provider_is_directory(p) || record_row_has(p, PROVIDER_KEYS);
}

int person_keys_take_grant(const struct store *store,
                           const struct record_row *p, struct session_claims *c,
                           struct err *err)
{
    [[gnu::cleanup(record_row_free)]] struct record_row row = {};

    if (!person_keys_rule_sessions(p)) {
        return 0;
    }
    int rc = read_record(store, p, c->grant.person, true, &row, err);
    if (rc != 0 || !has_rights(&row)) {
        return rc;
    }
    snprintf(c->grant.items, sizeof c->grant.items, "%s",
             record_row_text(&row, PERSON_GRANT));
    return 0;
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
    int rc =
        read_row(store, PERSON_ROWS, p, c->grant.person, false, &sessions, err);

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
    [[gnu::cleanup(record_row_free)]] struct record_row row = {};
    int rc = read_record(store, p, c->grant.person, false, &row, err);

    if (rc != 0 || has_rights(&row)) {
        return rc;
    }
    person_keys_revise(&row, c, c->made_ms);
    rc = provider_is_directory(p) ? take_entry(store, p, c, &row, err) : 0;
    if (rc != 0) {
        return rc;
    }
    rc = record_row_store(store, &row, c->made_ms, err);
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

/* ---- tasks ---- */

static int keep_once(struct store *store, const struct session_claims *c,
                     struct err *err)
{
    [[gnu::cleanup(record_row_free)]] struct record_row p = {}, row = {};
    int rc = record_row_read(store, c->grant.provider, false, &p, err);

    if (rc != 0 || (rc = begin_at(store, &p, c, err)) != 0) {
        return rc;
    }
    rc =
        read_row(store, PERSON_KEY_ROWS, &p, c->grant.person, false, &row, err);
    if (rc != 0 || !update(&row, HAS_TASKS, "1")) {
        return rc;
    }
    return record_row_store(store, &row, clock_real_ms(), err);
}

int person_keys_keep_for_tasks(struct store *store,
                               const struct session_claims *c, struct err *err)
{
    CHECK(c->kind == SESSION_PERSON); /* no other session has a grant */
    int rc = 0;

    for (unsigned i = 0;
         revision_retry_if(i, record_row_is_conflict(rc), &rc, err); i++) {
        rc = keep_once(store, c, err);
    }
    return rc;
}

int person_keys_validate_kept(const struct store *store,
                              const struct record_row *p,
                              const struct session_claims *c, struct err *err)
{
    [[gnu::cleanup(record_row_free)]] struct record_row row = {};
    int rc = read_record(store, p, c->grant.person, true, &row, err);

    if (rc != 0 || record_row_has(&row, HAS_TASKS)) {
        return rc;
    }
    return err_set(err, ERR_NOT_FOUND, "the person has left the provider");
}

/* ---- using a key ---- */

/* Returns false if the row is damaged. */
static bool read_claims(const struct record_row *row, struct session_claims *c)
{
    const char *context = record_row_text(row, CONTEXT);

    *c = (struct session_claims){.kind = SESSION_PERSON,
                                 .context_len = strlen(context) / 2,
                                 .clearance = record_row_u64(row, CLEARANCE)};
    snprintf(c->grant.provider, sizeof c->grant.provider, "%s",
             record_row_text(row, PROVIDER));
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
    char hash[RECORD_ROW_HASH + 1];
    struct session_claims c;
    struct access_user *u = NULL;
    int rc;

    if (!record_row_has(p, PROVIDER_KEYS) ||
        strcmp(p->record.id, record_row_text(row, PERSON_DIRECTORY)) != 0 ||
        !read_claims(row, &c)) {
        return err_set(err, ERR_NOT_FOUND, "the access key is not active");
    }
    rc = person_user(store, p, &c, &u, err);
    if (rc != 0) {
        return rc;
    }
    if (session_read_context(&c, &u->tags, err) != 0) {
        access_user_free(u);
        return ERR_NOT_FOUND;
    }
    sign_out_hash(&c, &u->tags, hash);
    rc = sign_out_check_keys(store, hash, c.clearance, err);
    if (rc != 0) {
        access_user_free(u);
        return rc;
    }
    u->key_expires_ms =
        record_row_u64(row, CONFIRMED) +
        (provider_is_directory(p) ? DIRECTORY_LASTS_MS : TOKEN_LASTS_MS);
    *out = u;
    return 0;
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

/* ---- finding a person by a name ---- */

static bool has_name(const struct record_row *row,
                     const struct session_claims *c,
                     const struct iam_list *context, const char *name)
{
    char hash[RECORD_ROW_HASH + 1];

    record_row_hash(c->grant.provider, name, hash);
    if (strcmp(hash, c->grant.person) == 0 || strcmp(name, c->user) == 0 ||
        text_ieq(name, record_row_text(row, PERSON_LOGIN))) {
        return true;
    }
    for (const char *const *key =
             STRINGS("jwt:preferred_username", "jwt:upn", "jwt:email",
                     "jwt:oid", "ldap:username");
         *key != nullptr; key++) {
        const char *value = iam_list_find(context, *key);
        if (value != nullptr && text_ieq(name, value)) {
            return true;
        }
    }
    return false;
}

static void add_if_named(const struct record_row *row, const char *const *names,
                         struct buf *hashes)
{
    [[gnu::cleanup(iam_list_free)]] struct iam_list context = {};
    char hash[RECORD_ROW_HASH + 1];
    struct session_claims c;

    /* A damaged record gives no rights, and so there is nothing to end. */
    if (!read_claims(row, &c) ||
        session_read_context(&c, &context, &(struct err){}) != 0) {
        return;
    }
    sign_out_hash(&c, &context, hash);
    for (; *names != nullptr; names++) {
        if (has_name(row, &c, &context, *names)) {
            provider_list_add(hashes, hash);
        }
    }
}

int person_keys_find(const struct store *store, const struct record_row *p,
                     const char *const *names, struct buf *hashes,
                     struct err *err)
{
    struct record_row *rows = nullptr;
    size_t count = 0;
    int rc = record_rows_read(store, PERSON_KEY_ROWS, &rows, &count, err);

    for (size_t i = 0; i < count; i++) {
        if (strcmp(record_row_text(&rows[i], PERSON_DIRECTORY), p->record.id) ==
            0) {
            add_if_named(&rows[i], names, hashes);
        }
    }
    record_rows_free(rows, count);
    return rc;
}
