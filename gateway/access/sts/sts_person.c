#include "gateway/access/sts/sts_person.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/prim.h"
#include "gateway/access/sts/sts_form.h"
#include "gateway/access/sts/sts_web.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/signin/directory.h"
#include "gateway/signin/signin.h"
#include "store/identity/issuer.h"
#include "store/identity/person.h"
#include "store/identity/person_keys.h"
#include "store/identity/sign_out.h"
#include "store/identity/web_token.h"

/* Replies unless @rc is 0, and returns true if it is. */
static bool answer(struct request *r, int rc, const struct err *err)
{
    if (rc == ERR_DENIED || rc == ERR_NOT_FOUND) {
        reply_error(r, S3_AccessDenied, "%s", err->text);
    } else if (rc == ERR_BUSY) {
        reply_error(r, S3_SlowDown, "%s", err->text);
    } else if (rc != 0) {
        reply_err(r, rc, err);
    }
    return rc == 0;
}

/* If no right depends on the record, a failure stops no sign-in, because
 * somebody may have to sign in to repair the store. */
static void log_unrecorded(const struct record_row *p, const struct err *err)
{
    log_errf(LOG_WARN, "identity provider",
             "%s: a sign-in cannot be recorded, so a sign-out may find the "
             "person only by the claim sub: %s",
             provider_label(p), err->text);
}

/* @c is NULL if no rule fits. Returns false if an error reply was sent. */
static bool record_sign_in(struct request *r, const struct record_row *p,
                           const struct person_sign_in *in,
                           const struct session_claims *c)
{
    struct err err = {{0}};
    int rc = person_keys_confirm(r->store, p, in, c, &err);

    if (rc != 0 && c != nullptr && !person_keys_rule_sessions(p)) {
        log_unrecorded(p, &err);
        return true;
    }
    return answer(r, rc, &err);
}

/* A sign-in also tells the person's record which rules now fit, even if none
 * does. */
static bool take_person(struct request *r, const struct record_row *p,
                        const struct person_sign_in *in, const char *name,
                        const struct buf *grant, struct session_claims *c)
{
    struct err err = {{0}};
    int rc = person_claims(p, in->subject, name, (char *)grant->data, c, &err);

    return record_sign_in(r, p, in, rc == 0 ? c : NULL) &&
           answer(r, rc, &err) &&
           answer(r, person_by_record(r->store, p, c, &r->user, &err), &err);
}

/* ---- by a token ---- */

static int refuse_unverified(struct err *err)
{
    return err_set(err, ERR_DENIED,
                   "a sign-in rule names the address in this token, but the "
                   "provider does not vouch for it with email_verified, "
                   "xms_edov or phone_number_verified");
}

/* An unverified address matches no rule. That must not free its holder from a
 * Deny, and whoever gets nothing because of it is told why. */
static int validate_address(const struct store *store,
                            const struct record_row *p,
                            const struct web_token *t, const struct buf *grant,
                            struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf rules = {}, policies = {};

    provider_doubtful_rules(p, t, &rules);
    if (rules.len == 0) {
        return 0;
    }
    if (grant->len == 0) {
        return refuse_unverified(err);
    }
    provider_policies(p, (const char *)rules.data, &policies);
    bool denies = false;
    int rc =
        person_policies_deny(store, (const char *)policies.data, &denies, err);
    return denies ? refuse_unverified(err) : rc;
}

/* As in MinIO, the policy claim may also name policies of other stores. */
int sts_person_grant(const struct store *store, const struct record_row *p,
                     const struct web_token *t, struct buf *grant,
                     struct err *err)
{
    struct buf named = {0};
    int rc = provider_fit_token(p, t, grant, &named, err);
    const char *names = (const char *)named.data;
    char *name;

    while (rc == 0 && (name = provider_list_next(&names)) != NULL) {
        char *document = NULL;
        rc = person_policy(store, name, &document, err);
        if (rc == 0) {
            provider_list_add(grant, name);
        }
        rc = rc == ERR_NOT_FOUND ? 0 : rc;
        free(document);
        free(name);
    }
    buf_free(&named);
    return rc != 0 ? rc : validate_address(store, p, t, grant, err);
}

bool sts_person_by_token(struct request *r, const struct record_row *p,
                         const struct web_token *t, struct session_claims *c)
{
    struct buf grant = {0}, context = {0};
    struct err err = {{0}};
    const struct person_sign_in in = {t->subject, "", web_token_issued_ms(t),
                                      r->time_ms};
    int rc = sts_person_grant(r->store, p, t, &grant, &err);

    web_token_person_context(t, &context);
    /* After ERR_DENIED it is unknown which rules fit, so none does. */
    const bool good = (rc != ERR_DENIED || record_sign_in(r, p, &in, NULL)) &&
                      answer(r, rc, &err) && sts_web_keep(r, &context, c) &&
                      take_person(r, p, &in, t->subject, &grant, c);
    buf_free(&context);
    buf_free(&grant);
    return good;
}

void sts_person_note_names(struct request *r, const struct record_row *p,
                           const struct web_token *t)
{
    struct err err = {{0}};

    if (person_keys_note_names(r->store, p, t, r->time_ms, &err) != 0) {
        log_unrecorded(p, &err);
    }
}

/* ---- by an authorization code ---- */

static bool redeem(struct request *r, const struct sts_form *f,
                   const struct record_row *p, struct buf *text)
{
    char secret[PROVIDER_SECRET_MAX + 1];
    const struct issuer_code code = {record_row_text(p, PROVIDER_CONSOLE),
                                     secret, f->token, f->secret,
                                     f->redirect_uri};
    struct err err = {{0}};
    int rc = signin_enter(r->gateway->signin, p, &err);

    if (rc != 0) {
        return answer(r, rc, &err);
    }
    rc = provider_open_secret(r->store, p, secret, &err);
    if (rc == 0) {
        rc = issuer_redeem(r->store->issuers, p, &code, text, &err);
    }
    signin_leave(r->gateway->signin, p);
    mem_wipe(secret, sizeof secret);
    if (rc != 0) {
        sts_web_refuse(r, rc, &err);
    }
    return rc == 0;
}

/* The nonce ties the token to the verifier, even if the provider ignores PKCE.
 */
static bool has_nonce(const struct web_token *t, const char *verifier)
{
    char *text = mem_printf("nonce:%s", verifier);
    char nonce[2 * PRIM_SHA256 + 1];
    uint8_t sha256[PRIM_SHA256];

    prim_sha256(text, strlen(text), sha256);
    free(text);
    return strcmp(web_token_text(t, "nonce"),
                  text_hex(sha256, sizeof sha256, nonce)) == 0;
}

static bool is_answer(struct request *r, const struct sts_form *f,
                      const struct web_token *t, const struct record_row *asked)
{
    const char *wrong = strcmp(t->issuer, provider_url(asked)) != 0 ? "iss"
                        : !has_nonce(t, f->secret)                  ? "nonce"
                                                                    : NULL;

    return wrong == NULL ||
           reply_refuse(
               r, S3_InvalidIdentityToken,
               "%s: the token was issued for a different sign-in attempt",
               wrong);
}

bool sts_person_redeem(struct request *r, const struct sts_form *f,
                       struct buf *text, struct web_token *t,
                       struct record_row *p)
{
    struct record_row asked;
    struct err err = {{0}};
    int rc = signin_provider(r->gateway->signin, f->provider, &asked, &err);
    bool good;

    *t = (struct web_token){.key_id = ""};
    record_row_init(p, "");
    if (rc == 0 && provider_is_directory(&asked)) {
        rc = err_set(&err, ERR_DENIED,
                     "%s is an LDAP directory, not an OpenID Connect provider",
                     f->provider);
    }
    good = answer(r, rc, &err) && redeem(r, f, &asked, text) &&
           sts_web_take(r, (const char *)text->data, t, p) &&
           is_answer(r, f, t, &asked);
    record_row_free(&asked);
    return good;
}

/* ---- by a password ---- */

/* A password is never tried at several directories, so that none learns those
 * of another. Call record_row_free even after a failure. */
static int choose_directory(struct request *r, const char *name,
                            struct record_row *out, struct err *err)
{
    struct buf directories = {0}, buttons = {0};
    int rc = signin_offers(r->gateway->signin, &directories, &buttons, err);
    const char *all = directories.len > 0 ? (char *)directories.data : "";

    record_row_init(out, "");
    name = name[0] != '\0' ? name : all;
    if (rc == 0 && all[0] == '\0') {
        rc = err_set(err, ERR_DENIED, "this store has no LDAP directory");
    } else if (rc == 0 && !provider_list_has(all, name)) {
        rc = err_set(err, ERR_DENIED,
                     "ConfigName: must be one of these LDAP directories: %s",
                     all);
    } else if (rc == 0) {
        rc = signin_provider(r->gateway->signin, name, out, err);
    }
    buf_free(&directories);
    buf_free(&buttons);
    return rc;
}

/* The caller does not learn whether the name exists. The error is that of a
 * wrong signature, so that guessing is slowed down (strikes.h). */
static bool check_password(struct request *r, const struct sts_form *f,
                           const struct record_row *p,
                           struct directory_person *who)
{
    struct err err = {{0}};
    int rc = signin_ask_directory(r->gateway->signin, p, f->login, f->secret,
                                  who, &err);

    if (rc == ERR_DENIED || rc == ERR_NOT_FOUND) {
        return reply_refuse(r, S3_SignatureDoesNotMatch,
                            "The user name or password is wrong.");
    }
    if (rc == ERR_UNAVAILABLE) {
        log_errf(LOG_WARN, "identity provider", "%s", err.text);
        sts_web_refuse(r, rc, &err);
        return false;
    }
    return answer(r, rc, &err);
}

static bool admit(struct request *r, const struct sts_form *f,
                  const struct record_row *p,
                  const struct directory_person *who, struct session_claims *c)
{
    struct buf grant = {0}, context = {0};
    struct err err = {{0}};
    const struct person_sign_in in = {who->dn, f->login, 0, r->time_ms};
    bool good;

    directory_context(who, &context);
    good =
        answer(r, directory_fit(p, who, &grant, &err), &err) &&
        sts_web_keep(r, &context, c) &&
        answer(r,
               sign_out_clearance(r->store, p, who->name, &c->clearance, &err),
               &err) &&
        take_person(r, p, &in, who->name, &grant, c) &&
        answer(r, person_record(r->store, p, who->dn, f->login, c, &err), &err);
    buf_free(&context);
    buf_free(&grant);
    return good;
}

bool sts_person_by_password(struct request *r, const struct sts_form *f,
                            struct session_claims *c)
{
    struct directory_person who = {.dn = NULL};
    struct record_row p;
    struct err err = {{0}};
    bool good = answer(r, choose_directory(r, f->provider, &p, &err), &err) &&
                check_password(r, f, &p, &who) && admit(r, f, &p, &who, c);

    directory_person_free(&who);
    record_row_free(&p);
    return good;
}
