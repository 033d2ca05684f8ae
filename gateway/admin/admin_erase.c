/* Erasures below /-/: GET, POST and DELETE of /-/erasures, and GET of
 * /-/erasures/receipt.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/jws.h"
#include "crypto/prim.h"
#include "crypto/sign.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/command/command_erase.h"
#include "meta/meta.h"
#include "meta/read/meta_cluster.h"
#include "meta/read/meta_erase.h"
#include "policy/metadata.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/version_id.h"
#include "store/identity/access.h"
#include "store/jobs/cleanness.h"
#include "store/jobs/erase_walk.h"
#include "store/jobs/eraser.h"
#include "store/jobs/policy_walk.h"
#include "store/keys/master_keys.h"
#include "store/links/link_receipt.h"
#include "store/moves/move.h"
#include "store/store.h"

#define PAGE 1000
#define RECEIPT_INFO "godwit receipt key 1"

/* ---- showing ---- */

static const char *const selectors[META_ERASE_SELECTORS] = {
    [META_ERASE_VERSION] = "version", [META_ERASE_KEY] = "key",
    [META_ERASE_PREFIX] = "prefix",   [META_ERASE_SUBJECT] = "subject",
    [META_ERASE_DEVICE] = "device",   [META_ERASE_POLICY] = "policy",
};
static const char *const states[] = {
    [META_ERASE_RUNNING] = "running",
    [META_ERASE_BLOCKED] = "blocked",
    [META_ERASE_DONE] = "done",
    [META_ERASE_CANCELLED] = "cancelled",
};
static const char *const hows[META_ERASED_HOWS] = {
    [META_ERASED_KEY] = "key destroyed",
    [META_ERASED_BYTES] = "bytes released",
    [META_ERASED_MARKER] = "delete marker",
    [META_ERASED_SHARED] = "shared with a copy",
};

static const char *const drives[] = {
    [CLEANNESS_NOT_WIPED] = "not wiped",
    [CLEANNESS_PENDING] = "pending",
    [CLEANNESS_WIPED] = "wiped",
};

static enum cleanness_drives drives_of(const struct meta_erase *e,
                                       const struct cleanness *c)
{
    return e->state == META_ERASE_DONE        ? cleanness_drives(c, e->entry)
           : e->state == META_ERASE_CANCELLED ? CLEANNESS_NOT_WIPED
                                              : CLEANNESS_PENDING;
}

/* What was asked, and what came of it: members, the last without a comma. */
static void asked_json(struct buf *b, const struct meta_erase *e)
{
    char version[VERSION_ID_TEXT], digest[2 * META_ERASE_DIGEST + 1];

    put_json_u64(b, "id", e->id, false);
    put_json_member(b, "bucket", e->bucket, false);
    put_json_member(b, "selector", selectors[e->selector], false);
    put_json_member(b, "key", e->key, false);
    put_json_member(b, "version",
                    e->selector == META_ERASE_VERSION
                        ? version_id_text(e->version, version)
                        : "",
                    false);
    put_json_member(b, "field", e->field, false);
    put_json_member(b, "value", e->value, false);
    put_json_member(b, "reason", e->reason, false);
    put_json_member(b, "by", e->by, false);
    put_json_u64(b, "created_ms", e->created_ms, false);
    put_json_u64(b, "done_ms", e->done_ms, false);
    put_json_u64(b, "versions", e->versions, false);
    put_json_u64(b, "keys_destroyed", e->keys, false);
    put_json_u64(b, "bytes", e->bytes, false);
    put_json_member(b, "sha256", text_hex(e->digest, META_ERASE_DIGEST, digest),
                    true);
}

/* @shared: how many versions were shared with a copy; NULL: it is not told. */
static void erase_json(struct buf *b, const struct meta_erase *e,
                       const struct cleanness *c, const uint64_t *shared)
{
    bool done = e->state == META_ERASE_DONE;
    struct buf waiting = {0};
    bool waits = done && cleanness_waits(c, e->entry, &waiting);

    buf_char(b, '{');
    asked_json(b, e);
    buf_char(b, ',');
    put_json_member(b, "state", states[e->state], false);
    put_json_u64(b, "held", e->held, false);
    put_json_u64(b, "retained", e->retained, false);
    put_json_u64(b, "until_ms", e->until_ms, false);
    if (shared != NULL) {
        put_json_u64(b, "shared", *shared, false);
    }
    put_json_bool(b, "in_backups", c->root_entry <= e->entry, false);
    put_json_member(b, "drives", drives[drives_of(e, c)], false);
    put_json_member(b, "waiting", waits ? (char *)waiting.data : "", false);
    cleanness_json(b, c, e->entry, e->shares, done && !waits);
    buf_char(b, '}');
    buf_free(&waiting);
}

/* ---- GET ---- */

static void reply_meta(struct request *r, int rc, const struct err *err)
{
    if (rc == ERR_NOT_FOUND) {
        reply_error(r, S3_NotFound, "%s", err->text);
    } else if (rc == ERR_PRECONDITION) {
        reply_error(r, S3_PreconditionFailed,
                    "id: the erasure has already finished or was cancelled");
    } else {
        reply_err(r, rc, err);
    }
}

/* Of those that are listed. */
static int count_shared(struct meta *m, uint64_t id, uint64_t *out,
                        struct err *err)
{
    struct meta_erased *list = NULL;
    size_t count = 0;
    int rc = meta_erased_list(m, id, &list, &count, err);

    for (size_t i = 0; i < count; i++) {
        *out += list[i].how == META_ERASED_SHARED;
    }
    meta_erased_free(list, count);
    return rc;
}

/* ?id alone, or up to ?max after ?after. */
void admin_erasures(struct request *r)
{
    struct meta_erase *list = NULL;
    struct cleanness c = {.said = NULL};
    struct err err = {{0}};
    uint64_t id, after, max, shared = 0;
    size_t count = 0;
    int rc;

    if (!admin_is_ready(r) ||
        !request_param_u64(r, "id", 0, 0, INT64_MAX, &id) ||
        !request_param_u64(r, "after", 0, 0, INT64_MAX, &after) ||
        !request_param_u64(r, "max", PAGE, 1, PAGE, &max)) {
        return;
    }
    rc = cleanness_read(r->store, &c, &err);
    if (rc == 0 && id > 0) {
        list = mem_alloc(sizeof *list);
        rc = count_shared(r->store->meta, id, &shared, &err);
        if (rc == 0) {
            rc = meta_erase_get(r->store->meta, id, list, &err);
        }
        count = rc == 0;
    } else if (rc == 0) {
        rc = meta_erase_list(r->store->meta, after, max, &list, &count, &err);
    }
    if (rc != 0) {
        reply_meta(r, rc, &err);
    } else {
        reply_json(r);
        buf_str(&r->reply_body, "{\"erasures\":[");
    }
    for (size_t i = 0; i < count; i++) {
        buf_str(&r->reply_body, i > 0 ? "," : "");
        erase_json(&r->reply_body, &list[i], &c, id > 0 ? &shared : NULL);
        meta_erase_free(&list[i]);
    }
    if (rc == 0) {
        buf_str(&r->reply_body, "]}\n");
    }
    free(list);
    cleanness_free(&c);
}

/* ---- POST ---- */

static const char *param(struct request *r, const char *name)
{
    const char *value = request_param(r, name);

    return value != NULL ? value : "";
}

static bool refuse(struct request *r, const char *why)
{
    reply_error(r, S3_InvalidArgument, "%s", why);
    return false;
}

/* The fields of struct command_erase, as C strings. */
struct erase_query {
    const char *bucket, *key, *field, *value, *reason, *by;
    enum meta_erase_selector selector;
    uint64_t version;
};

/* Borrowed from @r. False: a reply was made. */
static bool parse(struct request *r, struct erase_query *e)
{
    const char *version = request_param(r, "version"), *why;
    unsigned ways = 0;

    *e = (struct erase_query){.bucket = param(r, "bucket"),
                              .key = param(r, "key"),
                              .field = param(r, "field"),
                              .value = param(r, "value"),
                              .reason = param(r, "reason"),
                              .by = r->user != NULL ? r->user->name : ""};
    if (e->bucket[0] == '\0' || strlen(e->bucket) > META_BUCKET_MAX) {
        return refuse(r, "bucket: is missing");
    }
    if (strlen(e->key) > META_KEY_MAX ||
        strlen(e->field) > META_ERASE_FIELD_MAX ||
        strlen(e->value) > META_ERASE_VALUE_MAX ||
        strlen(e->reason) > META_ERASE_REASON_MAX) {
        return refuse(r, "key, field, value or reason is too long");
    }
    if (e->key[0] != '\0') {
        e->selector = META_ERASE_KEY;
        ways++;
    }
    if (request_param(r, "prefix") != NULL) {
        e->key = param(r, "prefix");
        e->selector = META_ERASE_PREFIX;
        ways++;
    }
    if (e->field[0] != '\0') {
        e->selector = META_ERASE_SUBJECT;
        ways++;
        if (!metadata_name_ok(e->field)) {
            return refuse(r, "field: expected a metadata name in lower case");
        }
    }
    if (request_param(r, "subject") != NULL) {
        e->value = param(r, "subject");
        e->selector = META_ERASE_SUBJECT;
        ways++;
    }
    if (request_param(r, "device") != NULL) {
        e->value = param(r, "device");
        e->selector = META_ERASE_DEVICE;
        ways++;
    }
    if (ways != 1) {
        return refuse(r,
                      "exactly one of key, prefix, field, subject and device "
                      "is required");
    }
    if (version != NULL) {
        if (e->selector != META_ERASE_KEY) {
            return refuse(r, "version: requires key");
        }
        e->selector = META_ERASE_VERSION;
        if (!version_id_parse(version, &e->version, &why)) {
            return refuse(r, why);
        }
    }
    return true;
}

/* ?subject: of whom, by the metadata that the bucket's policy names; it is
 * copied to @field. False: a reply was made. */
static bool parse_subject(struct request *r, struct erase_query *e,
                          char field[META_ERASE_FIELD_MAX + 1])
{
    struct meta_bucket bucket = {.owner = NULL};
    struct store_policy *policy;
    struct err err = {{0}};
    int rc;

    if (request_param(r, "subject") == NULL) {
        return true;
    }
    rc = meta_bucket_get(r->store->meta, e->bucket, &bucket, &err);
    if (rc != 0) {
        reply_err(r, rc, &err);
        return false;
    }
    policy = policy_of_bucket(&bucket);
    meta_bucket_free(&bucket);
    if (policy != NULL && policy->subject != NULL) {
        snprintf(field, META_ERASE_FIELD_MAX + 1, "%s", policy->subject);
        e->field = field;
    }
    store_policy_free(policy);
    return e->field == field ||
           refuse(
               r,
               "subject: the bucket's policy does not say which metadata field "
               "identifies the data subject; give the subject as FIELD=VALUE");
}

/* What a dry run finds. */
struct tally {
    struct store *store;
    const char *bucket;
    struct store_policy *policy;
    uint64_t clock_ms, versions, keys, bytes, held, retained, uploads;
};

static bool goes_on(void *arg)
{
    (void)arg;
    return false;
}

static int count_version(void *arg, const struct meta_list_entry *e,
                         enum meta_erased_how how, struct err *err)
{
    struct tally *t = arg;
    struct store_version v = {.key = e->name,
                              .modified_ms = e->modified_ms,
                              .is_marker = e->is_marker,
                              .is_latest = true};
    struct store_verdict verdict;
    int rc =
        e->is_marker ? 0 : policy_read_lock(t->store, t->bucket, e, &v, err);

    store_policy_judge(t->policy, &v, t->clock_ms, &verdict);
    t->held += verdict.kept == STORE_KEPT_HOLD;
    t->retained += verdict.kept == STORE_KEPT_RETENTION;
    if (verdict.kept == STORE_KEPT_NOT) {
        t->versions++;
        t->keys += how == META_ERASED_KEY;
        t->bytes += e->size_bytes;
    }
    return rc;
}

static int count_upload(const struct erase_walk *w,
                        const struct meta_list_entry *e, struct err *err)
{
    struct tally *t = w->arg;

    (void)e;
    (void)err;
    t->uploads++;
    return 0;
}

/* Borrowed: what it would be about now, whatever the time is that things say
 * they are of. */
static struct meta_erase as_of_now(const struct erase_query *asked)
{
    return (struct meta_erase){.bucket = (char *)asked->bucket,
                               .selector = asked->selector,
                               .key = (char *)asked->key,
                               .version = asked->version,
                               .field = (char *)asked->field,
                               .value = (char *)asked->value,
                               .created_ms = UINT64_MAX};
}

static void dry_run(struct request *r, const struct erase_query *asked)
{
    struct meta_erase e = as_of_now(asked);
    struct tally t = {.store = r->store, .bucket = asked->bucket};
    struct meta_bucket bucket = {.owner = NULL};
    struct meta_stats stats;
    struct move_state move;
    struct err err = {{0}};
    struct buf *b = &r->reply_body;
    int rc = meta_bucket_get(r->store->meta, asked->bucket, &bucket, &err);

    if (rc != 0) {
        reply_err(r, rc, &err);
        return;
    }
    t.policy = policy_of_bucket(&bucket);
    meta_bucket_free(&bucket);
    meta_stats(r->store->meta, &stats);
    t.clock_ms = stats.clock_ms;
    rc = erase_walk(&(struct erase_walk){.store = r->store,
                                         .erase = &e,
                                         .stopping = goes_on,
                                         .version = count_version,
                                         .upload = count_upload,
                                         .arg = &t},
                    &err);
    store_policy_free(t.policy);
    if (rc != 0) {
        reply_err(r, rc, &err);
        return;
    }
    reply_json(r);
    buf_char(b, '{');
    put_json_u64(b, "versions", t.versions, false);
    put_json_u64(b, "keys_destroyed", t.keys, false);
    put_json_u64(b, "bytes", t.bytes, false);
    put_json_u64(b, "held", t.held, false);
    put_json_u64(b, "retained", t.retained, false);
    if (move_get(r->store, asked->bucket, &move, &err) == 0) {
        put_json_u64(b, "moves", 1, false);
    }
    put_json_u64(b, "uploads", t.uploads, true);
    buf_str(b, "}\n");
}

/* End what is unfinished, then say what is there. */
static int take_place(struct request *r, struct erase_query *e, struct err *err)
{
    struct meta_erase now = as_of_now(e);
    int rc;

    if (e->selector == META_ERASE_VERSION) {
        return 0;
    }
    rc = erase_walk(&(struct erase_walk){.store = r->store,
                                         .erase = &now,
                                         .stopping = goes_on,
                                         .upload = erase_upload},
                    err);
    return rc != 0 ? rc : meta_position(r->store->meta, &e->version, err);
}

/* ?bucket and one of ?key (with ?version), ?prefix, ?field with ?value,
 * ?subject, and ?device; ?reason; ?dry-run only says what would be erased. */
void admin_erase(struct request *r)
{
    char field[META_ERASE_FIELD_MAX + 1];
    struct erase_query e;
    struct err err = {{0}};
    int rc;

    if (!admin_is_ready(r) || !parse(r, &e) || !parse_subject(r, &e, field)) {
        return;
    }
    if (request_param(r, "dry-run") != NULL) {
        dry_run(r, &e);
        return;
    }
    rc = take_place(r, &e, &err);
    if (rc == 0) {
        COMMAND(&r->command, ERASE_BEGIN,
                .erase = {bytes_of(e.bucket), e.selector, bytes_of(e.key),
                          e.version, bytes_of(e.field), bytes_of(e.value),
                          bytes_of(e.reason), bytes_of(e.by)},
                .time_ms = store_date_ms(r->store));
        rc = request_propose_wait(r, &r->proposal, &err);
    }
    if (rc == ERR_LIMIT) {
        reply_error(r, S3_PreconditionFailed,
                    "%d erasures are still unfinished; wait, or cancel some",
                    META_ERASE_OPEN_MAX);
        return;
    }
    if (rc != 0) {
        reply_err(r, rc, &err);
        return;
    }
    eraser_wake(r->store->eraser);
    reply_json(r);
    buf_char(&r->reply_body, '{');
    put_json_u64(&r->reply_body, "id", r->proposal.body, true);
    buf_str(&r->reply_body, "}\n");
}

/* ---- DELETE ---- */

void admin_erase_cancel(struct request *r)
{
    struct err err = {{0}};
    uint64_t id;
    int rc;

    if (!admin_is_ready(r) ||
        !request_param_u64(r, "id", 0, 1, INT64_MAX, &id)) {
        return;
    }
    COMMAND(&r->command, ERASE_CANCEL, .request = id);
    rc = request_propose_wait(r, NULL, &err);
    if (rc == ERR_NOT_FOUND) {
        err_set(&err, rc, "there is no erasure %llu", (unsigned long long)id);
    }
    if (rc != 0) {
        reply_meta(r, rc, &err);
        return;
    }
    reply_json(r);
    buf_str(&r->reply_body, "{}\n");
}

/* ---- the receipt ---- */

static void put_time(struct buf *b, const char *name, uint64_t ms, bool last)
{
    char text[TEXT_TIME_MAX];

    put_json_member(b, name, text_iso8601(ms, text), last);
}

static void receipt_json(struct buf *b, const struct meta_erase *e,
                         const struct cleanness *c,
                         const struct link_receipt *links,
                         const char *old_store, const struct meta_erased *list,
                         size_t count)
{
    buf_str(b, "{\"godwit\":\"erasure receipt\",\"format\":1,");
    put_time(b, "issued", clock_real_ms(), false);
    put_time(b, "requested", e->created_ms, false);
    put_time(b, "done", e->done_ms, false);
    asked_json(b, e);
    buf_char(b, ',');
    put_json_bool(b, "in_backups", c->root_entry <= e->entry, false);
    put_json_member(b, "drives", drives[drives_of(e, c)], false);
    put_json_member(b, "replicas", links->replicas, false);
    buf_str(b, "\"replicas_may_remain\":[");
    for (size_t i = 0; i < links->may_remain.count; i++) {
        buf_str(b, i > 0 ? "," : "");
        put_json_text(b, links->may_remain.items[i].name);
    }
    buf_str(b, "],\"catalogue_copies_may_remain\":");
    cleanness_put_copies(c, e->entry, b);
    buf_char(b, ',');
    put_json_member(b, "old_store", old_store, false);
    buf_str(b, "\"servers\":[");
    for (size_t i = 0; i < c->server_count; i++) {
        buf_printf(b, "%s%u", i > 0 ? "," : "", c->servers[i]);
    }
    buf_str(b, "],\"erased\":[");
    for (size_t i = 0; i < count; i++) {
        char version[VERSION_ID_TEXT];
        buf_str(b, i > 0 ? ",{" : "{");
        put_json_member(b, "key", list[i].key, false);
        put_json_member(b, "version", version_id_text(list[i].version, version),
                        false);
        put_json_u64(b, "size", list[i].size_bytes, false);
        put_json_member(b, "etag", list[i].etag, false);
        put_json_member(b, "how", hows[list[i].how], true);
        buf_char(b, '}');
    }
    buf_str(b, "]}");
}

/* False: a reply was made. */
static bool receipt_seed(struct request *r, uint8_t seed[JWS_KEY])
{
    uint8_t root[ROOT_KEY];

    if (!master_keys_root(r->store, root)) {
        reply_error(r, S3_PreconditionFailed,
                    "this server has no root key (see --master-key), so it "
                    "cannot sign erasure receipts; ask another server");
        return false;
    }
    prim_hkdf_extract(NULL, 0, root, ROOT_KEY, seed);
    mem_wipe(root, sizeof root);
    prim_hkdf_expand(seed, RECEIPT_INFO, strlen(RECEIPT_INFO), seed, JWS_KEY);
    return true;
}

static void reply_receipt(struct request *r, const struct meta_erase *e,
                          const struct cleanness *c)
{
    struct meta_erased *list = NULL;
    struct buf payload = {0};
    struct err err = {{0}};
    uint8_t seed[JWS_KEY];
    struct link_receipt links;
    const char *old_store;
    size_t count = 0;
    int rc;

    if (e->state != META_ERASE_DONE || cleanness_waits(c, e->entry, NULL) ||
        !cleanness_all(c, e->entry, e->shares)) {
        reply_error(r, S3_PreconditionFailed,
                    "id: erasure %llu has not yet finished on all servers; "
                    "`godwit erase show` says why",
                    (unsigned long long)e->id);
        return;
    }
    rc = link_receipt_of(r->store, e, &links, &err);
    if (rc == 0) {
        rc = move_old_copies(r->store, e, &old_store, &err);
    }
    if (rc == 0) {
        rc = meta_erased_list(r->store->meta, e->id, &list, &count, &err);
    }
    if (rc != 0) {
        reply_err(r, rc, &err);
    } else if (receipt_seed(r, seed)) {
        receipt_json(&payload, e, c, &links, old_store, list, count);
        reply(r, 200);
        reply_header(r, "Content-Type", "application/jose");
        jws_sign(seed, payload.data, payload.len, &r->reply_body);
        buf_char(&r->reply_body, '\n');
        mem_wipe(seed, sizeof seed);
    }
    link_destinations_free(&links.may_remain);
    buf_free(&payload);
    meta_erased_free(list, count);
}

/* ?id; without one the public key alone. */
void admin_erase_receipt(struct request *r)
{
    struct cleanness c = {.said = NULL};
    struct meta_erase e = {.id = 0};
    struct err err = {{0}};
    uint8_t seed[JWS_KEY], key[JWS_KEY];
    char text[JWS_KEY_TEXT];
    uint64_t id;
    int rc;

    if (!admin_is_ready(r) ||
        !request_param_u64(r, "id", 0, 0, INT64_MAX, &id)) {
        return;
    }
    if (id == 0) {
        if (receipt_seed(r, seed)) {
            sign_public(seed, key);
            jws_key_text(key, text);
            mem_wipe(seed, sizeof seed);
            reply_json(r);
            buf_printf(&r->reply_body, "{\"key\":\"%s\"}\n", text);
        }
        return;
    }
    rc = cleanness_read(r->store, &c, &err);
    if (rc == 0) {
        rc = meta_erase_get(r->store->meta, id, &e, &err);
    }
    if (rc == 0) {
        reply_receipt(r, &e, &c);
        meta_erase_free(&e);
    } else {
        reply_meta(r, rc, &err);
    }
    cleanness_free(&c);
}
