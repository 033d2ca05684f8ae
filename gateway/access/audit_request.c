#include "gateway/access/audit_request.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/number.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "gateway/http/request.h"
#include "meta/tables/audit/command_audit.h"
#include "meta/tables/users/meta_user.h"
#include "policy/store_policy.h"
#include "store/documents/version_id.h"
#include "store/identity/access.h"
#include "store/identity/person_keys.h"
#include "store/identity/session.h"
#include "store/logs/audit.h"
#include "store/logs/server_log.h"
#include "store/store.h"

#define BEGIN_SIZE sizeof "AKIA..."

static bool is_write(const struct request *r)
{
    return strcmp(r->method, "GET") != 0 && strcmp(r->method, "HEAD") != 0 &&
           strcmp(r->method, "OPTIONS") != 0;
}

/* A lock refuses some changes with another status than 403, and MinIO an
 * unsigned header. */
static bool is_denied(const struct request *r)
{
    return r->status == 403 || r->error == S3_MinioUnsignedHeader ||
           (r->status >= 400 && r->rule == AUDIT_BY_LOCK);
}

_Static_assert((int)STORE_TELLING_DENIED == (int)AUDIT_LEVEL_DENIED &&
                   (int)STORE_TELLING_WRITES == (int)AUDIT_LEVEL_WRITES &&
                   (int)STORE_TELLING_ALL == (int)AUDIT_LEVEL_ALL,
               "the same levels");

static enum audit_level level_of(const struct request *r, const char *bucket,
                                 const char *key)
{
    int level = (int)audit_level(r->store->audit), wanted = level;
    struct access_bucket *b;

    if (level == AUDIT_LEVEL_ALL || bucket[0] == '\0') {
        return (enum audit_level)level;
    }
    if (r->target != NULL && strcmp(bucket, r->bucket) == 0) {
        wanted = (int)store_policy_telling(r->target->demands, key);
    } else if (atomic_load(&r->store->ready) &&
               access_bucket(r->store, bucket, &b, NULL) == 0) {
        wanted = (int)store_policy_telling(b->demands, key);
        access_bucket_free(b);
    }
    return (enum audit_level)(wanted > level ? wanted : level);
}

static bool is_wanted(const struct request *r, const char *bucket,
                      const char *key, bool writes, bool denied)
{
    enum audit_level level = level_of(r, bucket, key);

    return level == AUDIT_LEVEL_ALL ||
           (level >= AUDIT_LEVEL_DENIED && denied) ||
           (level == AUDIT_LEVEL_WRITES && writes);
}

/* What no decision is made on: health, metrics, and the pages of the log
 * itself behind the first, of which each would make the next. A trace makes its
 * own entry when it begins. The live path stores nothing, and each piece that a
 * follower reads gets an entry of its own. */
static bool is_silent(const struct request *r)
{
    return r->op == S3_OP_NONE || r->op == S3_OP_Preflight ||
           s3_op_has(r->op, ROUTE_PUBLIC) || r->op == S3_OP_AdminTrace ||
           (r->op == S3_OP_EdgeListen && r->status == 204) ||
           r->op == S3_OP_EdgeFollowed || r->op == S3_OP_EdgeLive ||
           r->op == S3_OP_GetLivePieces ||
           (r->op == S3_OP_AdminAudit && (request_param(r, "after") != NULL ||
                                          request_param(r, "resume") != NULL));
}

static void set_key(const struct request *r, struct audit_entry *e,
                    const char *bucket, const char *key, char hashed[72])
{
    audit_set_text(e, AUDIT_TEXT_BUCKET, bucket);
    if (key == NULL) {
        return;
    }
    if (audit_hashes_keys(r->store->audit)) {
        audit_hash_key(bucket, strlen(bucket), key, strlen(key), hashed);
        key = hashed;
    }
    audit_set_text(e, AUDIT_TEXT_KEY, key);
}

/* Of a key that is nobody's only the beginning: it may be a secret, which was
 * taken for the key. */
static const char *key_to_tell(const struct request *r, char begin[BEGIN_SIZE])
{
    const char *key = r->auth.access_key;

    if (key[0] == '\0' || (r->user != NULL && r->error != S3_InvalidToken)) {
        return key;
    }
    snprintf(begin, BEGIN_SIZE, "%.4s...", key);
    return begin;
}

/* Who a signature that is not good names is not who asks. */
static void set_who(const struct request *r, struct audit_entry *e,
                    char begin[BEGIN_SIZE])
{
    if (r->user != NULL && r->rule != AUDIT_BY_SIGNATURE) {
        audit_set_text(e, AUDIT_TEXT_USER, r->user->name);
        e->device = r->user->device;
    }
    audit_set_text(e, AUDIT_TEXT_ACCESS_KEY, key_to_tell(r, begin));
    audit_set_text(e, AUDIT_TEXT_ADDRESS, r->peer);
    audit_set_text(e, AUDIT_TEXT_REQUEST, r->id);
    e->server = audit_server(r->store);
    e->time_ms = r->time_ms;
}

bool audit_is_stranger(const struct request *r)
{
    return r->user == NULL || r->rule == AUDIT_BY_SIGNATURE;
}

/* Adds @e with its detail: who has assumed the role, and then @reason. */
static void add(const struct request *r, struct audit_entry e,
                const char *reason)
{
    bool stranger = audit_is_stranger(r);
    const char *who =
        r->session != NULL && !stranger ? r->session->assumed_by : "";
    char detail[META_SESSION_MAX + 1 + ERR_TEXT_SIZE];

    snprintf(detail, sizeof detail, "%s%s%s", who,
             who[0] != '\0' && reason[0] != '\0' ? " " : "", reason);
    audit_set_text(&e, AUDIT_TEXT_DETAIL, detail);
    audit_add(r->store->audit, &e, e.denied && stranger);
}

static bool is_of_signature(enum s3_error e)
{
    return e == S3_InvalidAccessKeyId || e == S3_SignatureDoesNotMatch ||
           e == S3_RequestTimeTooSkewed || e == S3_InvalidToken ||
           e == S3_ExpiredToken;
}

static uint64_t version_of(const struct request *r)
{
    const char *text = request_param(r, "versionId"), *why;
    uint64_t which;

    return text != NULL && version_id_parse(text, &which, &why) ? which : 0;
}

/* The admin API names a bucket by a parameter. A policy names its own. */
static const char *bucket_of(const struct request *r)
{
    return text_starts(s3_operation(r->op)->name, "Admin") &&
                   r->op != S3_OP_AdminPolicyPut
               ? request_param(r, "bucket")
               : r->bucket;
}

/* Appends the name of the user who has the stored key that @r names. Returns
 * false if there is no such key. */
static bool put_holder(const struct request *r, struct buf *out)
{
    struct meta_key key = {.terms = NULL};
    struct meta_user row = {.policy = NULL};
    struct iam_record record = {.path = ""};
    const char *name = NULL;
    bool found = atomic_load(&r->store->ready) &&
                 meta_key_local(r->store->meta, r->auth.access_key, &key, &row,
                                NULL) == 0;

    if (found && strcmp(key.user, META_ROOT_USER) == 0) {
        name = access_root_name(r->store);
    } else if (found && person_keys_is_row(key.user) &&
               iam_record_read(row.policy, row.policy_len, &record, NULL) ==
                   0) {
        name = iam_list_find(&record.about, PERSON_KEYS_USER);
    }
    if (found) {
        session_log_word(out, name != NULL ? name : key.user);
    }
    iam_record_free(&record);
    meta_user_free(&row);
    meta_key_free(&key);
    return found;
}

/* If @r was refused for credentials that this store has issued, it writes a
 * detail that says whose they are, and returns true. Nobody has checked the
 * signature, so the holder does not become the entry's user. */
static bool tell_holder(const struct request *r, struct buf *detail)
{
    const struct session *s = r->session;

    if ((r->error != S3_InvalidAccessKeyId && r->error != S3_ExpiredToken) ||
        r->auth.access_key[0] == '\0') {
        return false;
    }
    buf_str(detail, "key_of=");
    if (s == NULL) {
        if (!put_holder(r, detail)) {
            return false;
        }
    } else if (s->assumed_by[0] != '\0') {
        buf_str(detail, s->assumed_by + strlen("assumed_by="));
    } else {
        session_log_word(detail, s->claims.user);
    }
    buf_printf(detail, " %s%c",
               s != NULL ? "The session has ended."
                         : "The access key exists, but is not in force.",
               '\0');
    return true;
}

void audit_reply(struct request *r)
{
    struct audit *a = r->store->audit;
    struct audit_entry e = {.kind = AUDIT_DECISION,
                            .status = (uint16_t)r->status,
                            .denied = is_denied(r)};
    char hashed[72], begin[BEGIN_SIZE];
    struct buf held = {0};
    bool hides_key;

    if (a == NULL) {
        return;
    }
    if (is_of_signature(r->error)) {
        r->rule = AUDIT_BY_SIGNATURE;
    }
    if ((!e.denied && is_silent(r)) ||
        !is_wanted(r, r->bucket, r->key, is_write(r), e.denied)) {
        return;
    }
    if (e.denied && r->rule == AUDIT_BY_NONE) {
        r->rule = AUDIT_BY_OTHER;
    }
    e.rule = r->rule;
    e.version = version_of(r);
    audit_set_text(&e, AUDIT_TEXT_OPERATION, s3_operation(r->op)->name);
    set_who(r, &e, begin);
    set_key(r, &e, r->key != NULL ? r->bucket : bucket_of(r), r->key, hashed);
    hides_key = r->key != NULL && audit_hashes_keys(a);
    if (tell_holder(r, &held)) {
        audit_set_text(&e, AUDIT_TEXT_ACCESS_KEY, r->auth.access_key);
        add(r, e, (const char *)held.data);
    } else {
        add(r, e, r->status == 403 && !hides_key ? r->err.text : "");
    }
    buf_free(&held);
}

/* These have entries for other objects than the one in their path. */
static bool logs_other_objects(const struct request *r)
{
    return r->op == S3_OP_DeleteObjects || r->op == S3_OP_EdgeBatch ||
           r->op == S3_OP_GetLivePieces ||
           request_header(r, "x-amz-copy-source") != NULL;
}

uint64_t audit_reply_delay_ms(const struct request *r)
{
    const struct store *store = r->store;
    uint64_t ms = store->audit != NULL ? audit_delay_ms(store->audit) : 0;
    bool in_access_log = r->op == S3_OP_EdgeBatch ||
                         (r->target != NULL && r->target->logging != NULL);

    if (ms > 0 && !logs_other_objects(r) &&
        (is_silent(r) ||
         !is_wanted(r, r->bucket, r->key, is_write(r), is_denied(r)))) {
        ms = 0;
    }
    if (in_access_log && store->server_logs != NULL) {
        ms =
            larger_u64(ms, server_logs_delay_ms(store->server_logs, r->bucket));
    }
    return ms;
}

void audit_key(struct request *r, const char *operation, const char *bucket,
               const char *key, uint64_t version, bool denied)
{
    struct audit_entry e = {.kind = AUDIT_DECISION,
                            .denied = denied,
                            .rule = r->rule,
                            .version = version};
    char hashed[72], begin[BEGIN_SIZE];

    if (r->store->audit == NULL ||
        !is_wanted(r, bucket, key, strcmp(operation, "GetObject") != 0,
                   denied)) {
        return;
    }
    audit_set_text(&e, AUDIT_TEXT_OPERATION, operation);
    set_who(r, &e, begin);
    set_key(r, &e, bucket, key, hashed);
    add(r, e, "");
}

void audit_change(struct request *r, const char *operation, const char *detail)
{
    struct audit_entry e = {.kind = AUDIT_CHANGE};
    char begin[BEGIN_SIZE];

    audit_set_text(&e, AUDIT_TEXT_OPERATION, operation);
    set_who(r, &e, begin);
    add(r, e, detail);
    /* The change is made, so its request must not fail any more. */
    audit_flush(r->store->audit, NULL);
}

int audit_set(struct request *r, const struct audit_settings *read,
              const struct audit_settings *set, struct err *err)
{
    uint8_t digest[DIGEST_MAX];
    int rc;

    buf_clear(&r->command);
    COMMAND(&r->command, AUDIT_APPEND, .set = true, .settings = *set);
    command_audit_digest(read, digest);
    command_add_more(&r->command, 0,
                     &(struct command_more){.replaces = digest});
    rc = request_propose_wait(r, NULL, err);
    if (rc == 0) {
        audit_obey(r->store->audit, set);
    }
    return rc;
}
