#include "store/identity/sign_out.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/units.h"
#include "meta/tables/keys/meta_retired.h"
#include "store/identity/person.h"
#include "store/identity/session.h"
#include "store/identity/web_token.h"
#include "store/store.h"

#define KEPT_HOURS 2 /* the hour itself, and one for clocks that differ */
#define SIGNED_OUT "signed_out_ms"
/* A session lasts 12 hours at most, but some providers' tokens last weeks. */
#define PERSON_KEPT_MS (90 * DAY_MS)
#define PROVIDER_ARN ":oidc-provider/"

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

int sign_out_person_command(const struct store *store,
                            const struct record_row *p, const char *login,
                            uint64_t now_ms, struct buf *out, struct err *err)
{
    char hash[RECORD_ROW_HASH + 1];
    struct record_row row;
    int rc;

    record_row_hash(p->stored.name, login, hash);
    rc = read_person(store, hash, false, &row, err);
    if (rc == 0) {
        record_row_set_u64(&row, SIGNED_OUT, now_ms);
        record_row_set_u64(&row, PERSON_UNTIL, now_ms + PERSON_KEPT_MS);
        rc = record_row_command(&row, now_ms, out, err);
    }
    record_row_free(&row);
    return rc;
}

static int check_person(const struct store *store, const char *hash,
                        uint64_t issued_ms, struct err *err)
{
    struct record_row row;
    int rc = read_person(store, hash, true, &row, err);

    if (rc == 0 && record_row_has(&row, SIGNED_OUT) &&
        issued_ms <= record_row_u64(&row, SIGNED_OUT)) {
        rc = err_set(
            err, ERR_NOT_FOUND,
            "an administrator has signed this person out; sign in again");
    }
    record_row_free(&row);
    return rc;
}

int sign_out_check_token(const struct store *store, const struct record_row *p,
                         const struct web_token *t, struct err *err)
{
    char hash[RECORD_ROW_HASH + 1];
    uint64_t issued_ms = web_token_issued_ms(t);

    if (issued_ms == 0) {
        return 0; /* a refusal would also hit every later token */
    }
    record_row_hash(p->stored.name, t->subject, hash);
    return check_person(store, hash, issued_ms, err);
}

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
        rc = check_person(store, hash, s->claims.made_ms, err);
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
