#include "gateway/access/sts/sts.h"

#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/policy_door.h"
#include "gateway/access/s3_auth.h"
#include "gateway/access/sts/iam_role.h"
#include "gateway/access/sts/sts_form.h"
#include "gateway/access/sts/sts_person.h"
#include "gateway/access/sts/sts_web.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/http/sts_reply.h"
#include "meta/command/revision.h"
#include "policy/iam_check.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/identity/key_terms.h"
#include "store/identity/minio_policy.h"
#include "store/identity/person.h"
#include "store/identity/session.h"
#include "store/identity/sign_out.h"
#include "store/identity/web_token.h"
#include "store/store.h"

#define WEB_ASKER "-" /* in the place of an access key */

static bool has_form(const struct request *r)
{
    static const char form[] = "application/x-www-form-urlencoded";
    const char *type = request_header(r, "content-type");

    return type != NULL && strncasecmp(type, form, sizeof form - 1) == 0;
}

static bool is_in_query(const struct request *r)
{
    const char *action = request_param(r, "Action");

    return action != NULL && text_starts(action, "AssumeRoleWith");
}

bool sts_is(const struct request *r)
{
    return strcmp(r->method, "POST") == 0 && strcmp(r->path, "/") == 0 &&
           r->bucket[0] == '\0' && (has_form(r) || is_in_query(r));
}

bool iam_is(const struct request *r)
{
    const char *authorization = request_header(r, "authorization");

    return authorization != NULL &&
           strstr(authorization, "/iam/aws4_request") != NULL;
}

static void put_credentials(struct buf *b, const struct session_keys *keys,
                            const char *token, uint64_t expires_ms)
{
    xml_open(b, "Credentials");
    xml_text(b, "AccessKeyId", keys->access_key);
    xml_text(b, "SecretAccessKey", keys->secret_key);
    xml_text(b, "SessionToken", token);
    xml_time(b, "Expiration", expires_ms);
    xml_close(b, "Credentials");
}

/* Its id, as @id_name, and its ARN. */
static void put_assumed(struct buf *b, const char *id_name,
                        const struct access_user *u,
                        const struct session_claims *c)
{
    struct session_names names = {.id = ""};

    session_names(u, c, &names);
    xml_text(b, id_name, names.id);
    xml_text(b, "Arn", names.arn);
}

static void put_role(struct buf *b, const struct access_user *u,
                     const struct session_claims *c)
{
    xml_open(b, "AssumedRoleUser");
    put_assumed(b, "AssumedRoleId", u, c);
    xml_close(b, "AssumedRoleUser");
    if (c->policy_len > 0) {
        xml_u64(b, "PackedPolicySize",
                c->policy_len * 100 / SESSION_POLICY_MAX);
    }
}

/* ---- the actions ---- */

/* Under the name minio, session_find will translate the policy. */
static int check_for_minio(struct request *r, const struct sts_form *f,
                           struct err *err)
{
    struct json_tree *tree = NULL;
    struct buf translation = {0};
    int rc = json_tree_read(f->policy, f->policy_len, &tree, err);

    if (rc != 0) {
        return rc;
    }
    rc = minio_policy_rewrite(json_tree_root(tree), &translation, err);
    if (rc == 0) {
        rc = policy_door_validate_minio(r, json_tree_root(tree), err);
    }
    buf_free(&translation);
    json_tree_free(tree);
    return rc;
}

static bool check_policy(struct request *r, const struct sts_form *f)
{
    struct err err = {{0}};
    int rc;

    if (f->policy_len == 0) {
        return true;
    }
    rc = dialect_is_minio(r)
             ? check_for_minio(r, f, &err)
             : iam_check(IAM_IDENTITY, f->policy, f->policy_len, &err);
    if (rc == 0 && !dialect_is_minio(r)) {
        rc = policy_door_validate(
            r, &(struct new_policy){.p = f->policy, .len = f->policy_len},
            &err);
    }
    return rc == 0 ||
           reply_refuse(r, S3_MalformedPolicyDocument, "Policy: %s", err.text);
}

/* @u: whose it is, its user or the role of a web identity. */
static void log_session(const struct request *r, const struct access_user *u,
                        const struct session_claims *c,
                        const struct session_keys *keys)
{
    char expires[TEXT_TIME_MAX];

    log_line(LOG_INFO, "session", "req", r->id, "user", u->name, "by",
             c->access_key, "name", c->name[0] != '\0' ? c->name : "-",
             "access_key", keys->access_key, "expires",
             text_iso8601(c->expires_ms, expires), "policy",
             c->policy_len > 0 ? "own" : "-", "provider",
             r->web != NULL ? r->web->issuer : "-", "subject",
             r->web != NULL ? r->web->subject : "-", NULL);
}

/* Appends what the answer says about a person. */
static void put_person(struct buf *b, const struct request *r)
{
    xml_open(b, "AssumedRoleUser");
    xml_text(b, "AssumedRoleId", r->user->id);
    xml_text(b, "Arn", r->user->arn);
    xml_close(b, "AssumedRoleUser");
    if (r->web != NULL) {
        xml_text(b, "DisplayName",
                 web_token_text(r->web, "preferred_username"));
    }
}

/* Answers with a new session of @u, which acts in @role, or as itself (NULL).
 */
static void make_session(struct request *r, const struct access_user *u,
                         const struct access_user *role,
                         struct session_claims *c)
{
    const char *action = s3_operation(r->op)->name;
    const char *by = c->kind == SESSION_WEB || c->kind == SESSION_PERSON
                         ? WEB_ASKER
                         : r->auth.access_key;
    struct session_keys keys = {{0}, {0}};
    struct err err = {{0}};
    struct buf token = {0};
    struct buf *b;
    int rc;

    /* No session is older than its key or role, whichever clock dated those. */
    c->made_ms = c->made_ms > u->created_ms ? c->made_ms : u->created_ms;
    if (role != NULL && role->created_ms > c->made_ms) {
        c->made_ms = role->created_ms;
    }
    /* It ends with its key. The end of a person's key keeps being put off. */
    if (!person_is(u) && key_has_expired(u->key_expires_ms, c->expires_ms)) {
        c->expires_ms = u->key_expires_ms;
    }
    rc = session_make(r->store, u, by, c, &keys, &token, &err);
    if (!request_ok(r, rc, &err)) {
        return;
    }
    b = sts_begin(r, action);
    put_credentials(b, &keys, (char *)token.data, c->expires_ms);
    if (c->kind == SESSION_PERSON) {
        put_person(b, r);
    } else if (c->kind != SESSION_PLAIN) {
        put_role(b, role != NULL ? role : u, c);
    }
    if (r->web != NULL) {
        sts_web_show(r->web, b);
    }
    sts_end(r, action);
    log_session(r, u, c, &keys);
    mem_wipe(&keys, sizeof keys);
    buf_wipe(&token);
}

static void begin_claims(const struct request *r, const struct sts_form *f,
                         enum session_kind kind, struct session_claims *c)
{
    *c = (struct session_claims){
        .made_ms = r->time_ms,
        .expires_ms = r->time_ms + f->duration_s * 1000,
        .kind = kind,
        .policy_len = f->policy_len,
        .clearance = r->web != NULL ? r->web->clearance : 0,
    };
    strcpy(c->name, f->name);
    strcpy(c->policy, f->policy);
}

static bool keep_token(struct request *r, struct session_claims *c)
{
    struct buf context = {0};
    bool fits;

    web_token_context(r->web, &context);
    fits = sts_web_keep(r, &context, c);
    buf_free(&context);
    return fits;
}

/* As MinIO's admin API sees keys, only the one that is named like its user is
 * the user's own. Other accounts are unknown to that API. */
static bool is_service_account(const struct request *r)
{
    const struct access_user *u = r->user;

    if (u->root) {
        return !access_is_configured(r->store, r->auth.access_key);
    }
    return u->name[0] == '/' && strcmp(u->short_name, r->auth.access_key) != 0;
}

static void give_session(struct request *r, const struct sts_form *f,
                         enum session_kind kind)
{
    struct access_user *role = NULL;
    struct session_claims c;
    struct err err = {{0}};
    int rc;

    begin_claims(r, f, kind, &c);
    if (!iam_role_take(r, f, c.role) ||
        (r->web != NULL && !keep_token(r, &c))) {
        return;
    }
    if (c.role[0] != '\0' && r->web == NULL && person_is(r->user)) {
        reply_error(r, S3_AccessDenied,
                    "a user from an identity provider cannot assume a role "
                    "with an access key");
        return;
    }
    if (kind == SESSION_ASSUMED && c.role[0] == '\0' && dialect_is_minio(r) &&
        is_service_account(r)) {
        reply_error(r, S3_AccessDenied,
                    "as in MinIO, a service account gets no session from "
                    "AssumeRole; sign with the user's own key, or call "
                    "GetSessionToken");
        return;
    }
    rc = c.role[0] != '\0' ? access_role(r->store, c.role, &role, &err) : 0;
    if (!request_ok(r, rc, &err)) {
        return;
    }
    make_session(r, r->web != NULL ? role : r->user, role, &c);
    access_user_free(role);
}

/* r->web is a verified token of @provider. */
static void give_by_rules(struct request *r, const struct sts_form *f,
                          const struct record_row *provider)
{
    struct session_claims c;

    begin_claims(r, f, SESSION_PERSON, &c);
    if (text_starts(f->role, "arn:aws:") &&
        strcmp(f->role, r->web->provider) != 0) {
        reply_error(r, S3_AccessDenied,
                    "RoleArn: does not match the token's provider, %.250s",
                    r->web->provider);
    } else if (sts_person_by_token(r, provider, r->web, &c)) {
        make_session(r, r->user, NULL, &c);
    }
}

/* Nobody has signed: a token, or a code for one, says who asks. */
static void give_by_token(struct request *r, const struct sts_form *f)
{
    struct record_row provider;
    struct web_token token;
    struct buf text = {0};

    if (f->action == STS_AUTHORIZATION_CODE
            ? sts_person_redeem(r, f, &text, &token, &provider)
            : sts_web_take(r, f->token, &token, &provider)) {
        r->web = &token;
        if (sts_form_asks_rules(f->role)) {
            give_by_rules(r, f, &provider);
        } else {
            give_session(r, f, SESSION_WEB);
            if (r->status == 200) {
                sts_person_note_names(r, &provider, &token);
            }
        }
        r->web = NULL;
    }
    web_token_free(&token);
    record_row_free(&provider);
    buf_wipe(&text);
}

static void give_by_password(struct request *r, const struct sts_form *f)
{
    struct session_claims c;

    begin_claims(r, f, SESSION_PERSON, &c);
    if (sts_person_by_password(r, f, &c)) {
        make_session(r, r->user, NULL, &c);
    }
}

static int propose_end(struct request *r, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0;
         revision_retry_if(i, record_row_is_conflict(rc), &rc, err); i++) {
        buf_clear(&r->command);
        rc = sign_out_command(r->store, r->session, r->time_ms, &r->command,
                              err);
        if (rc == 0) {
            rc = request_propose_wait(r, NULL, err);
        }
    }
    return rc;
}

/* A session needs no permission to end itself. */
static void end_session(struct request *r)
{
    struct err err = {{0}};
    int rc;

    if (r->session == NULL) {
        reply_error(r, S3_ValidationError,
                    "EndSession must be signed with temporary credentials");
        return;
    }
    rc = propose_end(r, &err);
    if (rc == ERR_BUSY) {
        reply_error(r, S3_SlowDown, "%s", err.text);
    } else if (request_ok(r, rc, &err)) {
        sts_begin(r, "EndSession");
        sts_end(r, "EndSession");
    }
}

static void give_identity(struct request *r)
{
    struct buf *b = sts_begin(r, "GetCallerIdentity");

    if (r->session != NULL && r->session->claims.role[0] != '\0') {
        put_assumed(b, "UserId", r->user, &r->session->claims);
    } else {
        xml_text(b, "UserId", r->user->id);
        xml_text(b, "Arn", r->user->arn);
    }
    xml_text(b, "Account", r->user->account);
    sts_end(r, "GetCallerIdentity");
}

static enum s3_error read_form(const struct request *r, struct sts_form *f,
                               struct err *err)
{
    struct buf text = {0};
    enum s3_error e;

    buf_str(&text, is_in_query(r) ? r->query : "");
    if (has_form(r)) {
        buf_char(&text, '&');
        buf_append(&text, r->document.data, r->document.len);
    }
    e = sts_form_read(text.data, text.len, f, err);
    buf_wipe(&text);
    return e;
}

static void act(struct request *r, const struct sts_form *f)
{
    switch (f->action) {
        case STS_GET_CALLER_IDENTITY: /* needs no permission */
            give_identity(r);
            break;
        case STS_END_SESSION:
            end_session(r);
            break;
        case STS_WEB_IDENTITY:
        case STS_AUTHORIZATION_CODE:
            if (check_policy(r, f)) {
                give_by_token(r, f);
            }
            break;
        case STS_LDAP_IDENTITY:
            if (check_policy(r, f)) {
                give_by_password(r, f);
            }
            break;
        default:
            if (r->session != NULL) {
                r->rule = AUDIT_BY_OTHER;
                reply_error(r, S3_AccessDenied,
                            "Cannot call %s with session credentials",
                            s3_operation(r->op)->name);
            } else if (check_policy(r, f)) {
                give_session(r, f,
                             f->action == STS_ASSUME_ROLE ? SESSION_ASSUMED
                                                          : SESSION_PLAIN);
            }
    }
}

/* POST /: which action it is, is known with its body. */
void sts_post(struct request *r)
{
    static const enum s3_op ops[] = {
        [STS_ASSUME_ROLE] = S3_OP_AssumeRole,
        [STS_GET_SESSION_TOKEN] = S3_OP_GetSessionToken,
        [STS_GET_CALLER_IDENTITY] = S3_OP_GetCallerIdentity,
        [STS_END_SESSION] = S3_OP_EndSession,
        [STS_WEB_IDENTITY] = S3_OP_AssumeRoleWithWebIdentity,
        [STS_LDAP_IDENTITY] = S3_OP_AssumeRoleWithLDAPIdentity,
        [STS_AUTHORIZATION_CODE] = S3_OP_AssumeRoleWithAuthorizationCode,
    };
    struct sts_form f;
    struct err err = {{0}};
    enum s3_error e = read_form(r, &f, &err);

    if (f.action >= STS_WEB_IDENTITY ? s3_admit_others(r)
                                     : s3_authenticate_sts(r, "sts")) {
        if (e != S3_OK) {
            reply_error(r, e, "%s", err.text);
        } else {
            r->op = ops[f.action];
            act(r, &f);
        }
    }
    mem_wipe(f.secret, sizeof f.secret);
}
