#include "store/identity/sign_out.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/units.h"
#include "meta/tables/keys/meta_retired.h"
#include "store/identity/person.h"
#include "store/identity/session.h"
#include "store/identity/web_token.h"
#include "store/store.h"

#define KEPT_HOURS 2 /* the hour itself, and one for clocks that differ */
#define SIGNED_OUT "signed_out_ms"
/* The time of the last sign-out that has suspended access keys. Those of
 * release 0.8.0 and before do not. */
#define KEYS_SUSPENDED "keys_suspended_ms"
#define PROVIDER_ARN ":oidc-provider/"
#define REFUSAL "an administrator has signed this person out"

/* The leader removes a row after its PERSON_UNTIL. */
static constexpr uint64_t PERSON_KEPT_MS = 100 * 365 * DAY_MS;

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

int sign_out_person_command(const struct store *store, const char *hash,
                            struct buf *out, struct err *err)
{
    [[gnu::cleanup(record_row_free)]] struct record_row row = {};
    const uint64_t now_ms = clock_real_ms();
    int rc = read_person(store, hash, false, &row, err);

    if (rc != 0) {
        return rc;
    }
    const uint64_t time_ms =
        larger_u64(now_ms, record_row_u64(&row, SIGNED_OUT) + 1);
    record_row_set_u64(&row, SIGNED_OUT, time_ms);
    record_row_set_u64(&row, KEYS_SUSPENDED, time_ms);
    record_row_set_u64(&row, PERSON_UNTIL, now_ms + PERSON_KEPT_MS);
    /* With this entry, a server of release 0.8.0 would assume less than the
     * whole tolerance. */
    record_row_set(&row, "lead_ms", "");
    return record_row_command(&row, now_ms, out, err);
}

/* Gives the time @entry of the person @hash, which is 0 without a sign-out. */
static int read_time(const struct store *store, const char *hash,
                     const char *entry, uint64_t *out_ms, struct err *err)
{
    [[gnu::cleanup(record_row_free)]] struct record_row row = {};
    int rc = read_person(store, hash, true, &row, err);

    if (rc != 0) {
        return rc;
    }
    *out_ms = record_row_u64(&row, entry);
    return 0;
}

int sign_out_clearance(const struct store *store, const struct record_row *p,
                       const char *login, uint64_t *out, struct err *err)
{
    char hash[RECORD_ROW_HASH + 1];
    uint64_t last_ms = 0;

    record_row_hash(p->stored.name, login, hash);
    int rc = read_time(store, hash, SIGNED_OUT, &last_ms, err);
    if (rc != 0) {
        return rc;
    }
    *out = last_ms + 1;
    return 0;
}

static int check_clearance(const struct store *store, const char *hash,
                           const char *entry, uint64_t clearance,
                           struct err *err)
{
    uint64_t last_ms = 0;
    int rc = read_time(store, hash, entry, &last_ms, err);

    if (rc != 0 || last_ms == 0 || clearance > last_ms) {
        return rc;
    }
    return err_set(err, ERR_NOT_FOUND, REFUSAL "; sign in again");
}

int sign_out_check_keys(const struct store *store, const char *hash,
                        uint64_t clearance, struct err *err)
{
    return check_clearance(store, hash, KEYS_SUSPENDED, clearance, err);
}

static int check_person(const struct store *store, const char *hash,
                        const struct session_claims *c, struct err *err)
{
    return check_clearance(store, hash, SIGNED_OUT,
                           c->clearance != 0 ? c->clearance : c->made_ms, err);
}

/* ---- the tokens of a person ---- */

int sign_out_check_token(const struct store *store, const struct record_row *p,
                         struct web_token *t, struct err *err)
{
    const uint64_t issued_ms = web_token_issued_ms(t);

    if (issued_ms == 0) {
        return err_set(err, ERR_MISMATCH,
                       "iat: is missing; OpenID Connect requires this claim, "
                       "and no sign-out could end the token without it");
    }
    int rc = sign_out_clearance(store, p, t->subject, &t->clearance, err);
    if (rc != 0) {
        return rc;
    }
    CHECK(t->clearance > 0); /* it is one more than the time of a sign-out */
    const uint64_t last_ms = t->clearance - 1;
    if (last_ms == 0 || issued_ms > last_ms + WEB_TOKEN_SKEW_MS) {
        return 0;
    }
    /* The wait follows from the token's date, because some providers date their
     * tokens back. */
    return err_set(err, ERR_NOT_FOUND,
                   REFUSAL
                   "; sign in again with a token that is at least %" PRIu64
                   " s newer "
                   "than this one",
                   (last_ms + WEB_TOKEN_SKEW_MS - issued_ms) / 1000 + 1);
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

void sign_out_hash(const struct session_claims *c,
                   const struct iam_list *context,
                   char out[RECORD_ROW_HASH + 1])
{
    const char *login = iam_list_find(context, "ldap:username");

    if (login != NULL) {
        record_row_hash(c->grant.provider, login, out);
    } else {
        strcpy(out, c->grant.person);
    }
}

/* Returns false unless @s comes from an identity provider. */
static bool hash_person(const struct session *s, char hash[RECORD_ROW_HASH + 1])
{
    if (s->claims.kind != SESSION_PERSON) {
        return s->claims.kind == SESSION_WEB && hash_web_identity(s, hash);
    }
    sign_out_hash(&s->claims, &s->context, hash);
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
