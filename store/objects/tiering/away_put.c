#include "store/objects/tiering/away_put.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/wire.h"
#include "client/s3_client.h"
#include "client/s3_trial.h"
#include "client/xml_walk.h"
#include "meta/propose.h"
#include "meta/tables/classes/command_away.h"
#include "policy/store_policy.h"
#include "store/keys/master_keys.h"
#include "store/keys/remote.h"
#include "store/objects/run_copy.h"
#include "store/objects/sse.h"
#include "store/objects/tiering/away.h"
#include "store/objects/tiering/away_get.h"
#include "store/objects/tiering/away_remote.h"
#include "store/objects/tiering/storage_class.h"
#include "store/store.h"

#define TAKE_BYTES ((size_t)1 << 20)
#define VERSIONS_MAX 100 /* of one key; a piece is uploaded only once */
/* Long enough for the transition job to come back to it, even after a stop. */
#define THAW "<RestoreRequest><Days>3</Days></RestoreRequest>"
/* Intelligent-Tiering moves the object itself back, and refuses Days. Source:
 * AWS S3 User Guide, "Restoring an archived object". */
#define THAW_TIER "<RestoreRequest></RestoreRequest>"

char *away_prefix(const struct storage_class *c, unsigned partition)
{
    return mem_printf("%s%02x/", c->prefix, partition);
}

int away_change(struct meta *one, const char *place,
                enum meta_away_change change, const uint8_t *ids, size_t count,
                struct err *err)
{
    return PROPOSE(one, err, AWAY_CHANGE, .place = bytes_of(place),
                   .change = change,
                   .ids = bytes_at(ids, count * META_AWAY_ID));
}

/* ---- the bytes of a piece ---- */

struct upload {
    struct store *store;
    const struct meta_part *runs;
    uint64_t *sizes; /* their stored bytes */
    size_t run_count, run_at;
    const struct away_pace *pace;
    struct meta_away a;
    uint8_t wrapped[sizeof(uint32_t) + MASTER_WRAPPED];
    struct aead_stream *stream;
    uint64_t piece;
    struct run_reader reader;
    struct object_bytes ahead; /* read, and from @ahead_at on not yet sealed */
    size_t ahead_at;
    uint64_t segment_number; /* of the next segment, within the run */
    uint8_t segment[SSE_SEALED];
    size_t segment_at, segment_len;
};

static int go_on(const struct upload *u, uint64_t bytes, struct err *err)
{
    return u->pace == NULL || u->pace->moved(u->pace->arg, bytes)
               ? 0
               : err_set(err, ERR_CLOSED, "the transfer was stopped");
}

static void stop_reading(struct upload *u)
{
    store_get_close(&u->reader.get);
    object_bytes_free(u->store->objects, &u->ahead);
    u->ahead_at = u->segment_at = u->segment_len = 0;
}

static int read_ahead(struct upload *u, struct err *err)
{
    object_bytes_free(u->store->objects, &u->ahead);
    u->ahead_at = 0;
    if (u->reader.get.left == 0) {
        int rc;
        CHECK(u->run_at + 1 < u->run_count);
        store_get_close(&u->reader.get);
        rc = run_reader_open(u->store, &u->runs[++u->run_at], 0, &u->reader,
                             err);
        if (rc != 0) {
            return rc;
        }
    }
    return store_get_take(&u->reader.get, TAKE_BYTES, &u->ahead, err);
}

static int seal_segment(struct upload *u, struct err *err)
{
    uint64_t rest = u->a.bytes - u->segment_number * AEAD_SEGMENT;
    size_t len = rest < AEAD_SEGMENT ? (size_t)rest : AEAD_SEGMENT, have = 0;
    int rc = go_on(u, 0, err);

    while (rc == 0 && have < len) {
        size_t n = u->ahead.len - u->ahead_at;
        if (n == 0) {
            rc = read_ahead(u, err);
            continue;
        }
        n = n < len - have ? n : len - have;
        memcpy(u->segment + have, u->ahead.p + u->ahead_at, n);
        u->ahead_at += n;
        have += n;
    }
    if (rc != 0) {
        return rc;
    }
    aead_stream_seal(u->stream, (uint32_t)u->segment_number++, rest == len,
                     u->segment, len, u->segment);
    u->segment_at = 0;
    u->segment_len = len + AEAD_TAG;
    return 0;
}

/* The client reads a piece from its start twice: for its checksum, and to send
 * it. Both times the same bytes are encrypted with the same nonces. */
static int read_piece(void *arg, uint64_t at, void *p, size_t max, size_t *len,
                      struct err *err)
{
    struct upload *u = arg;
    uint64_t begin = u->piece << u->a.piece_shift;
    int rc = 0;

    if (at == 0) {
        stop_reading(u);
        u->segment_number = begin / AEAD_SEGMENT;
        u->run_at = 0;
        rc = run_reader_open(u->store, u->runs, begin, &u->reader, err);
        u->reader.get.left =
            smaller_u64(u->reader.get.left, away_piece_bytes(&u->a, u->piece));
    }
    if (rc == 0 && u->segment_at == u->segment_len) {
        rc = seal_segment(u, err);
    }
    if (rc != 0) {
        return rc;
    }
    *len = u->segment_len - u->segment_at < max ? u->segment_len - u->segment_at
                                                : max;
    memcpy(p, u->segment + u->segment_at, *len);
    u->segment_at += *len;
    return 0;
}

/* ---- uploading ---- */

static int make_key(struct upload *u, struct err *err)
{
    static const uint8_t prefix[AEAD_PREFIX];
    uint8_t key[MASTER_KEY];
    uint32_t number = 0;
    int rc;

    rng_bytes(key, sizeof key);
    rc = master_keys_wrap(u->store, MASTER_S3, true, key, &number,
                          u->wrapped + sizeof number, err);
    store_u32(u->wrapped, number);
    u->a.wrapped = (struct command_bytes){u->wrapped, sizeof u->wrapped};
    u->stream = aead_stream_new(key, prefix);
    mem_wipe(key, sizeof key);
    return rc;
}

/* Every segment has a tag, so a piece that decrypts is what was sent. */
static int read_back(const struct upload *u, struct err *err)
{
    int rc = away_get_check(u->store, &u->a, u->piece << u->a.piece_shift,
                            away_piece_bytes(&u->a, u->piece), u->pace, err);

    /* ERR_LOCKED would mean that the source has to be thawed. */
    return rc == 0 || rc == ERR_CLOSED
               ? rc
               : err_wrap(err, ERR_IO, "the upload could not be read back");
}

/* Returns ERR_EXISTS if @put, which was sent to a remote under a random name,
 * has arrived in this store. No host name or proxy can hide that. */
static int refuse_own_store(struct store *store, const struct s3_put *put,
                            struct err *err)
{
    struct meta_object o = {0};
    int rc =
        meta_object_get(store->meta, put->bucket, put->key, false, &o, err);

    if (rc == 0 && !o.is_replica) {
        rc = err_set(err, ERR_EXISTS,
                     "the address leads to this store itself, and a storage "
                     "class needs another store");
    }
    meta_object_free(&o);
    return rc == ERR_NO_BUCKET || rc == ERR_NO_KEY ? 0 : rc;
}

static int put_pieces(struct upload *u, struct err *err)
{
    struct s3_client *client = NULL;
    int rc = away_client_get(u->store, u->a.remote, &client, err);

    for (; rc == 0 && u->piece < away_pieces(&u->a); u->piece++) {
        char *key = away_piece_key(&u->a, u->piece);
        const struct s3_put put = {
            .bucket = u->a.bucket,
            .key = key,
            .body = {
                .fd = -1,
                .size = sse_sealed_bytes(away_piece_bytes(&u->a, u->piece)),
                .read = read_piece,
                .read_arg = u}};
        rc = s3_client_put_object(client, &put, NULL, err);
        stop_reading(u);
        if (rc == 0 &&
            u->piece == 0) { /* the address may lead elsewhere by now */
            rc = refuse_own_store(u->store, &put, err);
        }
        free(key);
        if (rc == 0) {
            rc = read_back(u, err);
        } else {
            rc = err_wrap(err, rc == ERR_LOCKED ? rc : ERR_UNAVAILABLE,
                          "upload to %s", u->a.remote);
        }
    }
    away_client_put(u->store, client);
    return rc;
}

/* The class is read again after the row exists: either this sees that the class
 * is closed, or whoever removes the class sees the row. */
static int begin(struct upload *u, const struct storage_class *c,
                 unsigned partition, struct err *err)
{
    char *prefix = away_prefix(c, partition);
    struct meta_away *a = &u->a;
    struct buf command = {0};
    int rc;

    a->sealed = true;
    CHECK(u->run_count == 1 || a->bytes <= c->piece_bytes);
    a->piece_shift = (uint8_t)__builtin_ctzll(c->piece_bytes);
    snprintf(a->place, sizeof a->place, "%s", c->name);
    snprintf(a->remote, sizeof a->remote, "%s", c->remote);
    snprintf(a->bucket, sizeof a->bucket, "%s", c->bucket);
    snprintf(a->key, sizeof a->key, "%s", prefix);
    free(prefix);
    away_choose_id(a);
    command_away_begin(&command, a, clock_real_ms());
    rc = propose_and_free(meta_partition(u->store->meta, partition), &command,
                          err);
    return rc != 0 || class_is_open(u->store, c->name, false)
               ? rc
               : err_set(err, ERR_PRECONDITION,
                         "the storage class %s is being emptied", c->name);
}

static int measure_runs(struct upload *u, struct err *err)
{
    u->sizes = mem_calloc(u->run_count, sizeof *u->sizes);
    for (size_t i = 0; i < u->run_count; i++) {
        int rc = run_stored_bytes(&u->runs[i], &u->sizes[i], err);
        if (rc != 0) {
            return rc;
        }
        u->a.bytes += u->sizes[i];
    }
    return 0;
}

static void write_manifests(const struct upload *u, struct buf *manifests)
{
    struct meta_away slice = u->a;

    slice.object_bytes = u->run_count > 1 ? u->a.bytes : 0;
    for (size_t i = 0; i < u->run_count; i++) {
        slice.bytes = u->sizes[i];
        command_away_encode(&slice, &manifests[i]);
        slice.offset += slice.bytes;
    }
    CHECK(slice.offset == u->a.bytes);
}

int away_put(struct store *store, const struct storage_class *c,
             unsigned partition, const struct meta_part *runs, size_t count,
             const struct away_pace *pace, struct buf *manifests,
             struct err *err)
{
    struct upload *u = mem_alloc(sizeof *u);
    int rc;

    CHECK(count > 0);
    u->store = store;
    u->runs = runs;
    u->run_count = count;
    u->pace = pace;
    rc = measure_runs(u, err);
    if (rc == 0) {
        rc = begin(u, c, partition, err);
    }
    if (rc == 0) {
        rc = make_key(u, err);
    }
    if (rc == 0) {
        rc = put_pieces(u, err);
    }
    if (rc == 0) {
        write_manifests(u, manifests);
    }
    free(u->sizes);
    aead_stream_free(u->stream);
    mem_wipe(u, sizeof *u);
    free(u);
    return rc;
}

/* ---- other requests ---- */

static int thaw_piece(struct s3_client *client, const char *bucket,
                      const char *key, struct err *err)
{
    static const char *const pairs[] = {"restore", "", NULL};
    struct s3_put put = {
        .bucket = bucket, .key = key, .content_type = "application/xml"};
    const char *class, *request = THAW;
    struct buf answer = {0};
    struct s3_info info;
    int rc = s3_client_head_object(client, bucket, key, &info, err);

    if (rc != 0) {
        return rc;
    }
    class = http_response_header(&info.response, "x-amz-storage-class");
    if (class != NULL && strcmp(class, "INTELLIGENT_TIERING") == 0) {
        request = THAW_TIER;
    }
    s3_info_free(&info);
    put.body = (struct s3_body){.data = request, .size = strlen(request)};
    rc = s3_client_post(client, &put, pairs, &answer, err);
    buf_free(&answer);
    /* The last two mean that this piece is not archived. */
    return rc != 0 && (text_starts(err->text, "RestoreAlreadyInProgress") ||
                       text_starts(err->text, "InvalidObjectState") ||
                       text_starts(err->text, "ObjectAlreadyInActiveTier"))
               ? 0
               : rc;
}

int away_thaw(struct store *store, const struct meta_away *a, struct err *err)
{
    struct s3_client *client = NULL;
    int rc = away_client_get(store, a->remote, &client, err);

    for (uint64_t i = 0; rc == 0 && i < away_pieces(a); i++) {
        char *key = away_piece_key(a, i);
        rc = thaw_piece(client, a->bucket, key, err);
        free(key);
    }
    away_client_put(store, client);
    return rc == 0 ? 0
                   : err_wrap(err, ERR_UNAVAILABLE, "restore at %s", a->remote);
}

/* Some stores give the ids of versions only in their listings. A key that is
 * written once has far less than a page of them. */
static int delete_without_id(struct s3_client *client, const char *bucket,
                             const char *key, bool *more, struct err *err)
{
    const struct s3_list_versions l = {bucket, .prefix = key};
    struct s3_versions page = {.count = 0};
    struct remote_marks marks;
    int rc = remote_guard_marks(client, bucket, &marks, err);

    if (rc != 0) {
        return rc;
    }
    *more = marks.of[MARK_VERSIONING] == MARK_OF(true);
    if (!*more) {
        return s3_client_delete_object(client, bucket, key, err);
    }
    rc = s3_client_list_versions(client, &l, &page, err);
    for (size_t i = 0; i < page.count && rc == 0; i++) {
        if (strcmp(page.items[i].key, key) == 0) {
            rc = s3_client_delete_version(client, bucket, key,
                                          page.items[i].version, err);
        }
    }
    s3_versions_free(&page);
    /* An object from before the versioning has no id either. */
    return rc == ERR_DENIED
               ? s3_client_delete_version(client, bucket, key, "null", err)
               : rc;
}

int away_delete_key(struct s3_client *client, const char *bucket,
                    const char *key, struct err *err)
{
    bool more = true;
    int rc = 0;

    /* In a versioned bucket, a plain DELETE would only hide the bytes. */
    for (int i = 0; rc == 0 && more && i < VERSIONS_MAX; i++) {
        struct s3_info info;
        const char *version;
        rc = s3_client_head_object(client, bucket, key, &info, err);
        if (rc != 0) {
            return rc == ERR_NO_KEY
                       ? away_confirm_absent(client, bucket, key, NULL, err)
                       : rc;
        }
        version = http_response_header(&info.response, "x-amz-version-id");
        rc = version != NULL
                 ? s3_client_delete_version(client, bucket, key, version, err)
                 : delete_without_id(client, bucket, key, &more, err);
        s3_info_free(&info);
    }
    return rc == 0 && more ? err_set(err, ERR_IO,
                                     "the remote store still has the object "
                                     "after repeated delete requests")
                           : rc;
}

/* All reads of a class's data ask for a range. */
static int try_reading(struct s3_client *client, const struct s3_put *put,
                       struct err *err)
{
    const struct s3_list list = {.bucket = put->bucket, .prefix = put->key};
    const uint8_t *written = put->body.data;
    struct buf got = {0};
    const struct s3_get get = {.bucket = put->bucket,
                               .key = put->key,
                               .offset = 1,
                               .length = put->body.size - 1,
                               .into = &got};
    struct s3_page page;
    int rc = s3_client_get_object(client, &get, err);

    if (rc == 0 && (got.len != get.length ||
                    memcmp(got.data, written + get.offset, got.len) != 0)) {
        rc = err_set(err, ERR_MISMATCH,
                     "the data read back differs from what was written");
    }
    buf_free(&got);
    if (rc != 0) {
        return err_wrap(err, rc, "cannot read");
    }
    rc = s3_client_list_objects(client, &list, &page, err);
    if (rc != 0) {
        return err_wrap(err, rc, "cannot list");
    }
    s3_page_free(&page);
    return 0;
}

/* Returns true if a rule for @prefix applies to some key below @own. */
static bool overlaps(const char *prefix, const char *own)
{
    return text_starts(own, prefix) || text_starts(prefix, own);
}

struct remote_rule {
    const char *prefix; /* of the class */
    bool expires, spares;
    bool has_prefix, meets; /* a rule may have several prefixes */
};

/* A class's objects are current versions without tags. */
static bool spares_current_data(const char *path, const char *text)
{
    return (text_ends(path, "/Tag/Key") && text[0] != '\0') ||
           (text_ends(path, "/Status") && strcmp(text, "Disabled") == 0) ||
           (text_ends(path, "/IsLive") && text_ieq(text, "false")) ||
           (text_ends(path, "/NumberOfNewerVersions") &&
            strcmp(text, "0") != 0) ||
           text_ends(path, "/DaysSinceNoncurrentTime") ||
           text_ends(path, "/NoncurrentTimeBefore");
}

/* Other stores have elements that this store's own parser would refuse.
 * Google's rules have an Action and a Condition. */
static int judge_rule(void *rule, const char *path, const char *text,
                      struct err *err)
{
    struct remote_rule *r = rule;

    if (text == NULL) {
        return 0;
    }
    if (text_ends(path, "/Rule")) {
        if (r->expires && !r->spares && (r->meets || !r->has_prefix)) {
            return err_set(err, ERR_PRECONDITION,
                           "a lifecycle rule of the remote's bucket deletes "
                           "what the class stores below %s",
                           r->prefix);
        }
        *r = (struct remote_rule){.prefix = r->prefix};
    }
    r->expires |= text_ends(path, "/Expiration/Days") ||
                  text_ends(path, "/Expiration/Date") ||
                  text_ends(path, "/Action/Delete");
    r->spares |= spares_current_data(path, text);
    if (text_ends(path, "/Prefix")) {
        r->has_prefix = true;
        r->meets |= overlaps(text, r->prefix);
    }
    return 0;
}

static int try_lifecycle(struct s3_client *client,
                         const struct storage_class *c, bool *unread,
                         struct err *err)
{
    struct remote_rule rule = {.prefix = c->prefix};
    char *xml = NULL;
    int rc = s3_client_get_document(client, c->bucket, "lifecycle", &xml, err);

    rc = rc == 0 ? xml_walk(xml, strlen(xml), judge_rule, &rule, err) : rc;
    free(xml);
    *unread = rc == ERR_DENIED || rc == ERR_BAD_INPUT;
    return *unread || rc == ERR_NOT_FOUND || rc == ERR_UNSUPPORTED ? 0 : rc;
}

/* @document is the member "policy" of a Godwit's answer, or NULL. A limit on
 * noncurrent versions does no harm, because each key is written once. */
static int judge_policy(const struct json_node *document, const char *own,
                        bool *unread, struct err *err)
{
    struct store_policy *policy = NULL;
    int rc = 0;

    *unread =
        document == NULL || (document->kind == JSON_OBJECT &&
                             store_policy_read(document->raw, document->raw_len,
                                               &policy, NULL) != 0);
    for (size_t i = 0; policy != NULL && i < policy->count && rc == 0; i++) {
        const struct store_rule *rule = &policy->rules[i];
        if (rule->maximum_ms > 0 &&
            key_scope_overlaps(rule->keys, key_prefix(own))) {
            rc = err_set(err, ERR_PRECONDITION,
                         "the rule %s of the policy of the remote's bucket "
                         "deletes what the class stores below %s",
                         rule->name, own);
        }
    }
    store_policy_free(policy);
    return rc;
}

/* Only a Godwit has a policy. It shows that in its admin API, which may be
 * closed to this key, or at another address. */
static int try_policy(struct s3_client *client, const struct storage_class *c,
                      bool *unread, struct err *err)
{
    const char *const pairs[] = {"bucket", c->bucket, NULL};
    struct remote_marks marks;
    struct json_tree *answer;
    struct buf json = {0};
    int rc = remote_guard_marks(client, c->bucket, &marks, err);

    *unread = false;
    if (rc != 0 || remote_kind_of(marks.of[MARK_PROTOCOL]) != REMOTE_GODWIT) {
        return rc;
    }
    rc = s3_client_ask(client, "GET", "/-/policy", pairs, &json, err);
    answer = json_tree_of((const char *)json.data);
    if (rc == 0 || s3_trial_is_refusal(rc) || rc == ERR_NO_BUCKET) {
        rc = judge_policy(json_at(json_tree_root(answer), "policy"), c->prefix,
                          unread, err);
    }
    json_tree_free(answer);
    buf_free(&json);
    return rc;
}

static int try_expiry(struct store *store, const struct storage_class *c,
                      struct away_hidden *hidden, struct err *err)
{
    struct s3_client *client = NULL;
    int rc = away_client_get(store, c->remote, &client, err);

    *hidden = (struct away_hidden){.lifecycle = false};
    if (rc == 0) {
        rc = try_lifecycle(client, c, &hidden->lifecycle, err);
    }
    if (rc == 0) {
        rc = try_policy(client, c, &hidden->policy, err);
    }
    away_client_put(store, client);
    return rc;
}

int away_try(struct store *store, struct storage_class *c,
             struct away_hidden *hidden, struct err *err)
{
    char *key =
        mem_printf("%sprobe-%016llx", c->prefix, (unsigned long long)rng_u64());
    uint8_t bytes[64];
    const struct s3_put put = {.bucket = c->bucket,
                               .key = key,
                               .body = {.data = bytes, .size = sizeof bytes}};
    struct err later = {{0}};
    struct s3_client *client = NULL;
    int rc = away_client_get(store, c->remote, &client, err);

    rng_bytes(bytes, sizeof bytes);
    if (rc == 0 && (rc = s3_client_put_object(client, &put, NULL, err)) != 0) {
        err_wrap(err, rc, "cannot write");
    } else if (rc == 0) {
        rc = refuse_own_store(store, &put, err);
        rc = rc == 0 ? try_reading(client, &put, err) : rc;
        if (away_delete_key(client, c->bucket, key, &later) != 0 && rc == 0) {
            rc = err_set(err, ERR_DENIED, "cannot delete: %s", later.text);
        }
    }
    away_client_put(store, client);
    free(key);
    if (rc != 0) {
        return rc;
    }
    rc = try_expiry(store, c, hidden, err);
    c->rules_unread = hidden->lifecycle || hidden->policy;
    return rc;
}

static bool set_unread(struct storage_class *c, const void *unread)
{
    bool was = c->rules_unread;

    c->rules_unread = *(const bool *)unread;
    return c->rules_unread != was;
}

int away_check_rules(struct store *store, const struct storage_class *c,
                     uint64_t trust_ms, struct err *err)
{
    _Atomic uint64_t *trusted_ms = away_rules_trust(store, c->prefix);
    uint64_t last_ms = *trusted_ms, now_ms = clock_mono_ms();
    struct away_hidden hidden;
    bool unread, noted;
    int rc;

    if (last_ms != 0 && now_ms - last_ms < trust_ms) {
        return 0;
    }
    rc = try_expiry(store, c, &hidden, err);
    unread = hidden.lifecycle || hidden.policy;
    noted = rc == 0 &&
            (unread == c->rules_unread ||
             class_update(store, c->name, set_unread, &unread, NULL) == 0);
    *trusted_ms = noted ? now_ms : 0;
    return rc;
}
