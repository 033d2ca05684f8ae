#include "store/identity/sign_out.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/units.h"
#include "meta/tables/keys/meta_retired.h"
#include "store/identity/issuer.h"
#include "store/identity/person.h"
#include "store/identity/session.h"
#include "store/identity/web_token.h"
#include "store/store.h"

#define KEPT_HOURS 2 /* the hour itself, and one for clocks that differ */
#define SIGNED_OUT "signed_out_ms"
/* A session lasts 12 hours at most, but some providers' tokens last weeks. */
#define PERSON_KEPT_MS (90 * DAY_MS)
/* Most providers' tokens have expired by then. */
#define UNDATED_MS DAY_MS
#define PROVIDER_ARN ":oidc-provider/"
#define LEAD "lead_ms"
#define REFUSAL "an administrator has signed this person out; sign in again"
#define DATE_STEP_MS 1000 /* tokens are dated in whole seconds */
#define TRIES 8           /* when sign-ins race for the row of a lead */

/* ---- all sessions of a person ---- */

/* @hash is that of the provider's row and the login. */
static int read_person(const struct store *store, const char *hash, bool local,
                       struct record_row *out, struct err *err)
{
    char name[META_USER_MAX + 1];
    int rc;

    snprintf(name, sizeof name, SIGN_OUT_PERSON_ROWS "%s", hash);
    rc = record_row_read(store, name, local, out, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

struct sign_out {
    uint64_t time_ms; /* 0 if there was none */
    uint64_t lead_ms;
};

/* Releases up to 0.7.0 have recorded no lead. */
static struct sign_out sign_out_in(const struct record_row *row)
{
    return (struct sign_out){record_row_u64(row, SIGNED_OUT),
                             record_row_has(row, LEAD)
                                 ? record_row_u64(row, LEAD)
                                 : WEB_TOKEN_SKEW_MS};
}

int sign_out_person_command(const struct store *store,
                            const struct record_row *p, const char *login,
                            struct sign_out_made *made, struct buf *out,
                            struct err *err)
{
    const uint64_t now_ms = clock_real_ms();
    const uint64_t lead_ms = provider_is_directory(p) ? 0 : WEB_TOKEN_SKEW_MS;
    struct sign_out_made now = {.time_ms = 0};
    struct record_row row;
    int rc;

    record_row_hash(p->stored.name, login, now.hash);
    rc = read_person(store, now.hash, false, &row, err);
    if (rc == 0) {
        const struct sign_out last = sign_out_in(&row);
        now.time_ms = larger_u64(now_ms, last.time_ms + 1);
        /* A second sign-out revives no token that the first has ended. */
        now.least_lead_ms =
            larger_u64(now.time_ms, last.time_ms + last.lead_ms) - now.time_ms;
        record_row_set_u64(&row, SIGNED_OUT, now.time_ms);
        record_row_set_u64(&row, LEAD, larger_u64(lead_ms, now.least_lead_ms));
        record_row_set_u64(&row, PERSON_UNTIL, now_ms + PERSON_KEPT_MS);
        rc = record_row_command(&row, now_ms, out, err);
    }
    if (rc == 0) {
        *made = now;
    }
    record_row_free(&row);
    return rc;
}

/* Gives the last sign-out of the person @hash. */
static int read_sign_out(const struct store *store, const char *hash,
                         struct sign_out *out, struct err *err)
{
    struct record_row row;
    int rc = read_person(store, hash, true, &row, err);

    if (rc == 0) {
        *out = sign_out_in(&row);
    }
    record_row_free(&row);
    return rc;
}

static uint64_t clearance_after(const struct sign_out *last)
{
    return last->time_ms + 1;
}

int sign_out_clearance(const struct store *store, const struct record_row *p,
                       const char *login, uint64_t *out, struct err *err)
{
    char hash[RECORD_ROW_HASH + 1];
    struct sign_out last = {.time_ms = 0};
    int rc;

    record_row_hash(p->stored.name, login, hash);
    rc = read_sign_out(store, hash, &last, err);
    if (rc == 0) {
        *out = clearance_after(&last);
    }
    return rc;
}

static int check_person(const struct store *store, const char *hash,
                        const struct session_claims *c, struct err *err)
{
    const uint64_t clearance = c->clearance != 0 ? c->clearance : c->made_ms;
    struct sign_out last = {.time_ms = 0};
    int rc = read_sign_out(store, hash, &last, err);

    if (last.time_ms == 0 || clearance > last.time_ms) {
        return rc;
    }
    return err_set(err, ERR_NOT_FOUND, REFUSAL);
}

/* ---- the tokens of a person ---- */

static int ask_lead(const struct record_row *p, uint64_t *lead_ms,
                    struct err *err)
{
    uint64_t latest_ms = 0, now_ms;
    int rc = issuer_ask_time(p, &latest_ms, err);

    if (rc != 0) {
        return rc;
    }
    now_ms = clock_real_ms();
    if (latest_ms > now_ms + WEB_TOKEN_SKEW_MS ||
        latest_ms + WEB_TOKEN_SKEW_MS < now_ms) {
        return err_set(err, ERR_UNAVAILABLE,
                       "the date of its answer is far from this server's");
    }
    *lead_ms = latest_ms > now_ms ? latest_ms - now_ms : 0;
    return 0;
}

int sign_out_shorten(struct store *store, const struct record_row *p,
                     const struct sign_out_made *made, struct err *err)
{
    struct record_row row;
    uint64_t lead_ms = 0;
    int rc = ask_lead(p, &lead_ms, err);

    if (rc != 0) {
        return rc;
    }
    rc = read_person(store, made->hash, false, &row, err);
    if (rc == 0 && sign_out_in(&row).time_ms == made->time_ms) {
        record_row_set_u64(&row, LEAD,
                           larger_u64(lead_ms, made->least_lead_ms));
        rc = record_row_store(store, &row, clock_real_ms(), err);
    }
    record_row_free(&row);
    return rc;
}

/* @shown_ms includes the step that raise_lead adds. */
uint64_t sign_out_lead_ms(uint64_t answered_ms, uint64_t shown_ms)
{
    bool is_refuted = shown_ms > answered_ms + DATE_STEP_MS;

    return larger_u64(shown_ms, is_refuted ? WEB_TOKEN_SKEW_MS : answered_ms);
}

/* @day counts from 1970. No provider's row has the name that is hashed here, so
 * the result is not a person's. */
static int read_lead(const struct store *store, const struct record_row *p,
                     uint64_t day, bool local, struct record_row *out,
                     struct err *err)
{
    char name[32], hash[RECORD_ROW_HASH + 1];

    snprintf(name, sizeof name, "lead %llu", (unsigned long long)day);
    record_row_hash(name, p->stored.name, hash);
    return read_person(store, hash, local, out, err);
}

/* Raises *@lead_ms to the lead that is recorded for @day. */
static int find_lead(const struct store *store, const struct record_row *p,
                     uint64_t day, uint64_t *lead_ms, struct err *err)
{
    struct record_row row;
    int rc = read_lead(store, p, day, true, &row, err);

    if (rc == 0 && record_row_u64(&row, LEAD) > *lead_ms) {
        *lead_ms = record_row_u64(&row, LEAD);
    }
    record_row_free(&row);
    return rc;
}

/* The true lead may be a step more than @seen_ms. Recording that much also
 * limits the writes to one for each second of lead. */
static int raise_lead(struct store *store, const struct record_row *p,
                      uint64_t seen_ms, uint64_t now_ms, struct err *err)
{
    struct record_row row;
    int rc = read_lead(store, p, now_ms / DAY_MS, false, &row, err);

    if (rc == 0 && record_row_u64(&row, LEAD) < seen_ms) {
        record_row_set_u64(&row, LEAD, seen_ms + DATE_STEP_MS);
        /* It outlasts the sign-outs of the next day. */
        record_row_set_u64(&row, PERSON_UNTIL,
                           now_ms + PERSON_KEPT_MS + 2 * DAY_MS);
        rc = record_row_store(store, &row, now_ms, err);
    }
    record_row_free(&row);
    return rc;
}

/* Records the lead that a token shows. A failure stops no sign-in, because
 * somebody may have to sign in to repair the store. */
static void note_lead(struct store *store, const struct record_row *p,
                      uint64_t issued_ms)
{
    const uint64_t now_ms = clock_real_ms();
    const uint64_t seen_ms = issued_ms > now_ms ? issued_ms - now_ms : 0;
    uint64_t known_ms = 0;
    struct err err = {{0}};
    int rc;

    if (seen_ms == 0) {
        return;
    }
    rc = find_lead(store, p, now_ms / DAY_MS, &known_ms, &err);
    for (int i = 0; i < TRIES && known_ms < seen_ms; i++) {
        rc = raise_lead(store, p, seen_ms, now_ms, &err);
        if (!record_row_is_conflict(rc)) {
            break;
        }
    }
    if (rc != 0) {
        log_errf(LOG_WARN, "identity provider",
                 "%s: its clock is ahead, and that cannot be recorded, so a "
                 "sign-out may miss its newest tokens: %s",
                 provider_url(p), err.text);
    }
}

/* The refusal also hits every later token without a date, so it must end. */
static int check_undated(const struct sign_out *last, struct err *err)
{
    if (clock_real_ms() >= last->time_ms + UNDATED_MS) {
        return 0;
    }
    return err_set(err, ERR_NOT_FOUND,
                   "an administrator has signed this person out, so a token "
                   "without the claim iat is refused for a day");
}

int sign_out_check_token(struct store *store, const struct record_row *p,
                         struct web_token *t, struct err *err)
{
    const uint64_t issued_ms = web_token_issued_ms(t);
    char hash[RECORD_ROW_HASH + 1];
    struct sign_out last = {.time_ms = 0};
    uint64_t shown_ms = 0, day;
    int rc;

    note_lead(store, p, issued_ms);
    record_row_hash(p->stored.name, t->subject, hash);
    rc = read_sign_out(store, hash, &last, err);
    t->clearance = clearance_after(&last);
    if (rc != 0 || last.time_ms == 0) {
        return rc;
    }
    if (issued_ms == 0) {
        return check_undated(&last, err);
    }
    day = last.time_ms / DAY_MS;
    for (uint64_t d = day - 1; d <= day + 1 && rc == 0; d++) {
        rc = find_lead(store, p, d, &shown_ms, err);
    }
    if (rc != 0 ||
        issued_ms > last.time_ms + sign_out_lead_ms(last.lead_ms, shown_ms)) {
        return rc;
    }
    return err_set(err, ERR_NOT_FOUND,
                   REFUSAL ", which may take up to two minutes");
}

/* ---- the person of a session ---- */

/* A session in a role has its person only in the keys of web_token_context. */
static bool hash_web_identity(const struct session *s,
                              char hash[RECORD_ROW_HASH + 1])
{
    const char *arn = iam_list_find(&s->context, "aws:federatedprovider");
    const char *address = arn != NULL ? strstr(arn, PROVIDER_ARN) : NULL;
    char provider[META_USER_MAX + 1], *key;
    const char *subject;

    if (address == NULL) {
        return false;
    }
    address += strlen(PROVIDER_ARN);
    key = mem_printf("%s:sub", address);
    text_lower(key);
    subject = iam_list_find(&s->context, key);
    free(key);
    if (subject == NULL) {
        return false;
    }
    web_provider_row(address, provider);
    record_row_hash(provider, subject, hash);
    return true;
}

/* Returns false unless @s comes from an identity provider. */
static bool hash_person(const struct session *s, char hash[RECORD_ROW_HASH + 1])
{
    const char *login = iam_list_find(&s->context, "ldap:username");

    if (s->claims.kind != SESSION_PERSON) {
        return s->claims.kind == SESSION_WEB && hash_web_identity(s, hash);
    }
    if (login != NULL) {
        record_row_hash(s->claims.grant.provider, login, hash);
    } else {
        strcpy(hash, s->claims.grant.person);
    }
    return true;
}

/* ---- single sessions ---- */

/* All subjects of a web identity's role have the same user, but their contexts
 * differ. */
static int read_list(const struct store *store, const struct session *s,
                     bool local, struct record_row *out, struct err *err)
{
    const struct session_claims *c = &s->claims;
    char context[2 * SESSION_CONTEXT_MAX + 1] = "";
    char name[META_USER_MAX + 1], hash[RECORD_ROW_HASH + 1];
    int rc;

    if (c->kind == SESSION_WEB) {
        text_hex(c->context, c->context_len, context);
    }
    record_row_hash(c->user, context, hash);
    snprintf(name, sizeof name, SIGN_OUT_ROWS "%llu:%s",
             (unsigned long long)(c->expires_ms / HOUR_MS), hash);
    rc = record_row_read(store, name, local, out, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int sign_out_command(const struct store *store, const struct session *s,
                     uint64_t now_ms, struct buf *out, struct err *err)
{
    struct record_row list;
    int rc = read_list(store, s, false, &list, err);

    if (rc == 0 && !record_row_set_u64(&list, s->keys.access_key, now_ms)) {
        rc = err_set(err, ERR_BUSY,
                     "too many sign-outs: this user has already ended %d "
                     "sessions that expire in the same hour",
                     IAM_LIST_MAX);
    }
    if (rc == 0) {
        rc = record_row_command(&list, now_ms, out, err);
    }
    record_row_free(&list);
    return rc;
}

/* A rotation ends all sessions, even if a restore brings the old key back. */
static int check_rotation(const struct store *store, const struct session *s,
                          struct err *err)
{
    uint64_t retired_ms;
    int rc = meta_retired_ms(store->meta, &retired_ms, err);

    if (rc != 0 || s->claims.made_ms >= retired_ms) {
        return rc;
    }
    return err_set(err, ERR_NOT_FOUND, "the session was ended");
}

int sign_out_check(const struct store *store, const struct session *s,
                   struct err *err)
{
    char hash[RECORD_ROW_HASH + 1] = "";
    struct record_row list;
    int rc = read_list(store, s, true, &list, err);

    if (rc == 0 && record_row_has(&list, s->keys.access_key)) {
        rc = err_set(err, ERR_NOT_FOUND, "the session was ended");
    }
    if (rc == 0 && hash_person(s, hash)) {
        rc = check_person(store, hash, &s->claims, err);
    }
    record_row_free(&list);
    if (rc != 0) {
        return rc;
    }
    return check_rotation(store, s, err);
}

bool sign_out_is_over(const char *row_name, uint64_t now_ms)
{
    const char *digits = row_name + strlen(SIGN_OUT_ROWS);
    uint64_t hour = 0;

    return text_starts(row_name, SIGN_OUT_ROWS) &&
           text_u64_n(digits, strcspn(digits, ":"), &hour) &&
           now_ms / HOUR_MS >= hour + KEPT_HOURS;
}
