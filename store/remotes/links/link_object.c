/* Sends the bytes and metadata of one version to the remote. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "client/s3_trial_tags.h"
#include "crypto/digest.h"
#include "meta/tables/replication/meta_link.h"
#include "policy/metadata.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_replication.h"
#include "store/keys/remote_abilities.h"
#include "store/objects/sse.h"
#include "store/objects/store_get.h"
#include "store/remotes/links/link_internal.h"
#include "store/remotes/links/link_parts.h"
#include "store/store.h"

#define HEADERS_MAX HTTP_HEADERS_MAX /* the remote may take fewer */
#define LOCK "x-amz-object-lock-"
#define NAP_US 100000     /* a wait for the rate limit can end this often */
#define PIECES_A_SECOND 4 /* at least, so that no connection seems idle */

const char *link_retention(const struct meta_object *o)
{
    if (o->lock == META_LOCK_NONE || o->retain_ms <= clock_real_ms()) {
        return NULL;
    }
    return o->lock == META_LOCK_COMPLIANCE ? "COMPLIANCE" : "GOVERNANCE";
}

/* ---- bytes ---- */

/* Some bytes of the object, which may be read more than once. */
struct source {
    struct link_shared *shared;
    const struct link_naming *naming;
    struct store_get reader;
    uint64_t begin, size;
    uint64_t crc64; /* of those bytes, if the body refers to it */
    /* For SSE-C the reader returns the encrypted bytes of one run, which is
     * described as an unencrypted object. */
    bool sealed;
    struct meta_object run;
    bool hashing; /* its ETag is no MD5 */
    struct digest md5;
    char etag[2 * DIGEST_MAX + 1];
};

static void open_at(struct source *s, uint64_t at)
{
    struct store_get *r = &s->reader;

    store_get_close(r);
    *r = (struct store_get){.store = r->store,
                            .object = r->object,
                            .key = r->key,
                            .is_copy = true,
                            .offset = s->begin + at,
                            .left = s->size - at};
    if (s->hashing && at == 0) {
        digest_free(&s->md5);
        digest_init(&s->md5, DIGEST_MD5);
    }
}

static void hash(struct source *s, const void *p, size_t len)
{
    uint8_t sum[DIGEST_MAX];

    digest_update(&s->md5, p, len);
    if (s->reader.left == 0) {
        text_hex(sum, digest_final(&s->md5, sum), s->etag);
    }
}

static int read_source(void *arg, uint64_t at, void *p, size_t max, size_t *len,
                       struct err *err)
{
    struct source *s = arg;
    struct object_bytes b;

    if (s->shared->rate != 0 && atomic_load(&s->shared->ended)) {
        return err_set(err, ERR_PRECONDITION,
                       "the bucket's link was changed during the transfer");
    }
    if (s->shared->rate != 0 && max > s->shared->rate / PIECES_A_SECOND) {
        max = (size_t)(s->shared->rate / PIECES_A_SECOND);
    }
    if (s->reader.offset != s->begin + at || at == 0) {
        open_at(s, at);
    }
    if (store_get_take(&s->reader, max, &b, err) != 0) {
        return ERR_IO; /* other codes would count as an outage of the remote */
    }
    memcpy(p, b.p, b.len);
    *len = b.len;
    if (s->hashing) {
        hash(s, p, b.len);
    }
    object_bytes_free(s->reader.store->objects, &b);
    return 0;
}

/* The client calls this before it sends @bytes. */
static void wait_for_rate(void *arg, int64_t bytes)
{
    struct link_shared *shared = arg;
    uint64_t now_us = clock_mono_us(), end_us;

    if (bytes <= 0 || shared->rate == 0) {
        return;
    }
    pthread_mutex_lock(&shared->mutex);
    end_us = now_us + pace_take(&shared->pace, (uint64_t)bytes, now_us);
    pthread_mutex_unlock(&shared->mutex);
    while (now_us < end_us && !atomic_load(&shared->ended)) {
        uint64_t left_us = end_us - now_us;
        clock_sleep_ms((left_us < NAP_US ? left_us : NAP_US) / 1000 + 1);
        now_us = clock_mono_us();
    }
}

/* Returns true if the catalogue has the checksum of the bytes of @s, and sets
 * s->crc64. That saves reading them from the drives a second time. */
static bool find_crc64(struct source *s)
{
    const struct meta_object *o = s->reader.object;
    struct meta_part part = {0};
    bool found;

    if (s->reader.key != NULL) { /* only its encrypted bytes have checksums */
        return false;
    }
    if (o->parts == 0) {
        return link_run_crc64(o->manifest, o->manifest_len, s->size, &s->crc64);
    }
    found =
        meta_part_at(s->reader.store->meta, o->body, s->begin, &part, NULL) ==
            0 &&
        part.offset == s->begin &&
        link_run_crc64(part.manifest, part.manifest_len, s->size, &s->crc64);
    meta_part_free(&part);
    return found;
}

static struct s3_body body_of(struct source *s, uint64_t begin, uint64_t size)
{
    s->begin = begin;
    s->size = size;
    s->reader.offset = UINT64_MAX; /* to be opened */
    return (struct s3_body){.fd = -1,
                            .size = size,
                            .read = read_source,
                            .read_arg = s,
                            .progress = wait_for_rate,
                            .progress_arg = s->shared,
                            .crc64 = find_crc64(s) ? &s->crc64 : NULL};
}

static struct s3_body sealed_body_of(struct source *s, uint8_t *manifest,
                                     size_t manifest_len, uint64_t plain_bytes)
{
    store_get_close(&s->reader);
    s->run = (struct meta_object){.size_bytes = sse_sealed_bytes(plain_bytes),
                                  .manifest = manifest,
                                  .manifest_len = manifest_len};
    s->reader.object = &s->run;
    return body_of(s, 0, s->run.size_bytes);
}

/* ---- what is said of it ---- */

struct said {
    struct http_header list[HEADERS_MAX];
    size_t count;
    bool names_source; /* in place of the object's own LINK_SOURCE */
    bool too_many;     /* some did not fit into the list */
    char until[TEXT_TIME_MAX];
    char *texts[2 * HEADERS_MAX]; /* that the list has; free() */
    size_t text_count;
};

static void say(struct said *s, const char *name, const char *value)
{
    if (s->count < HEADERS_MAX) {
        s->list[s->count++] = (struct http_header){name, value};
    } else {
        s->too_many = true;
    }
}

/* The remote would refuse a storage class that only this store has. */
static bool is_own_class(const char *name, const char *value)
{
    return strcmp(name, "x-amz-storage-class") == 0 &&
           !s3_attrs_is_class(value);
}

/* @value is freed with @s. */
static void say_text(struct said *s, const char *name, char *value)
{
    if (s->count == HEADERS_MAX) {
        s->too_many = true;
        free(value);
        return;
    }
    s->texts[s->text_count++] = metadata_escape(name);
    s->texts[s->text_count++] = value;
    say(s, s->texts[s->text_count - 2], value);
}

static bool say_attr(void *arg, const char *name, const char *value)
{
    struct said *s = arg;

    if (!text_starts(name, S3_ATTRS_HIDDEN) &&
        !(s->names_source && strcmp(name, LINK_SOURCE) == 0) &&
        !is_own_class(name, value) && !text_starts(name, "x-amz-checksum-") &&
        !text_starts(name, "x-amz-server-side-encryption")) {
        say_text(s, name, mem_strdup(value));
    }
    return true;
}

static void say_all(const struct link_transfer *t, const struct meta_object *o,
                    struct said *s)
{
    const char *mode = link_retention(o);

    s3_attrs_each(o->attrs, o->attrs_len, say_attr, s);
    if (o->tags_len > 0 && !link_omits_tags(t)) {
        say_text(s, "x-amz-tagging", mem_strndup((char *)o->tags, o->tags_len));
    }
    if (mode != NULL) {
        say(s, LOCK "mode", mode);
        say(s, LOCK "retain-until-date", text_iso8601(o->retain_ms, s->until));
    }
    if (o->hold) {
        say(s, LOCK "legal-hold", "ON");
    }
}

/* Only in a site group does the name of a master key mean the same on both
 * sides. Other remotes use their default key, unless the rule names one. */
static void say_encryption(const struct link_transfer *t,
                           const struct meta_object *o,
                           const struct sse_how *how, struct said *s)
{
    const struct s3_replication_rule *rule =
        s3_replication_rule_of(t->rules, t->owed->key, o->tags, o->tags_len);
    const char *key = rule != NULL ? rule->kms_key : NULL;

    if (how->kind == SSE_KMS && t->rules->options.group) {
        key = how->name;
    }
    say(s, "x-amz-server-side-encryption",
        key != NULL || how->kind == SSE_KMS ? "aws:kms" : "AES256");
    if (how->bucket_key) {
        say(s, "x-amz-server-side-encryption-bucket-key-enabled", "true");
    }
    if (key != NULL) {
        say(s, "x-amz-server-side-encryption-aws-kms-key-id", key);
    }
}

/* ---- sending an object ---- */

bool link_is_etag(const char *there, const char *here)
{
    size_t len = strlen(here);

    there += there[0] == '"';
    return strncmp(there, here, len) == 0 &&
           (there[len] == '\0' || there[len] == '"');
}

/* The store answered @there for what has @here. One that seals by a key of KMS
 * has ETags that tell nothing; it was sent a checksum, too. */
static int judge_etag(const struct link_transfer *t, const char *there,
                      const char *here, struct err *err)
{
    struct s3_info info;
    const char *sealed;
    bool tells_nothing;
    int rc;

    if (link_is_etag(there, here)) {
        return 0;
    }
    rc = s3_client_head_object(t->client, t->rules->bucket, t->owed->key, &info,
                               err);
    if (rc != 0) {
        return rc;
    }
    sealed =
        http_response_header(&info.response, "x-amz-server-side-encryption");
    tells_nothing = sealed != NULL && text_starts(sealed, "aws:kms");
    s3_info_free(&info);
    return tells_nothing ? 0
                         : err_set(err, ERR_MISMATCH,
                                   "the other store's copy differs from the "
                                   "data sent: its ETag is %.80s, not %s",
                                   there, here);
}

static int put_whole(const struct link_transfer *t, const struct meta_object *o,
                     struct s3_put *p, struct source *s, struct err *err)
{
    char *etag = NULL;
    int rc;

    s->hashing = !s->naming->replica &&
                 (sse_kind_of(o->attrs, o->attrs_len) == SSE_KMS ||
                  !link_etag_is_md5(o->etag));
    p->body = s->sealed ? sealed_body_of(s, o->manifest, o->manifest_len,
                                         o->size_bytes)
                        : body_of(s, 0, o->size_bytes);
    p->body.etag = o->etag;
    rc = s3_client_put_object(t->client, p, &etag, err);
    if (rc == 0 && !s->naming->replica) {
        rc = judge_etag(t, etag, s->hashing ? s->etag : o->etag, err);
    }
    free(etag);
    return rc;
}

/* ---- uploads that can be resumed ---- */

static uint64_t upload_digest(const struct meta_owed *row)
{
    return crc64nvme(row->version & ~META_OWED_REMOVAL, row->key,
                     strlen(row->key));
}

/* Takes the kept upload of the owed version. Its id is NULL if there is none.
 */
static struct link_upload take_upload(const struct link_transfer *t)
{
    struct link_upload taken = {.id = NULL};
    uint64_t version = upload_digest(t->owed);

    pthread_mutex_lock(&t->shared->mutex);
    for (unsigned i = 0; i < LINK_UPLOADS && taken.id == NULL; i++) {
        if (t->shared->uploads[i].version == version) {
            taken = t->shared->uploads[i];
            t->shared->uploads[i].id = NULL;
        }
    }
    pthread_mutex_unlock(&t->shared->mutex);
    return taken;
}

/* Takes over the id of @upload, or returns false if no slot is free. */
static bool keep_upload(const struct link_transfer *t,
                        const struct link_upload *upload)
{
    bool kept = false;

    pthread_mutex_lock(&t->shared->mutex);
    for (unsigned i = 0; i < LINK_UPLOADS && !kept; i++) {
        kept = t->shared->uploads[i].id == NULL;
        if (kept) {
            t->shared->uploads[i] = *upload;
        }
    }
    pthread_mutex_unlock(&t->shared->mutex);
    return kept;
}

/* Does nothing if @id is NULL. */
static void abort_upload(const struct link_transfer *t, const char *id)
{
    struct s3_client_upload u = {
        .bucket = t->rules->bucket, .key = t->owed->key, .id = id};

    if (id != NULL) {
        s3_client_abort_upload(t->client, &u, NULL);
    }
}

void link_abort_upload(const struct link_transfer *t)
{
    struct link_upload kept = take_upload(t);

    abort_upload(t, kept.id);
    free(kept.id);
}

static bool is_of_line(int rc)
{
    return rc == ERR_CLOSED || rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT ||
           rc == ERR_BUSY || rc == ERR_IO;
}

/* Starts @upload, or resumes the kept one if that has the same content. Its
 * confirmed parts go into @sent. The caller frees the id, even after a failure.
 */
static int begin_upload(const struct link_transfer *t, const struct s3_put *p,
                        struct link_upload *upload, struct s3_parts *sent,
                        struct err *err)
{
    struct link_upload kept = take_upload(t);
    struct s3_client_upload u = {
        .bucket = p->bucket, .key = p->key, .id = kept.id};
    struct s3_parts there = {.count = 0};
    int rc = kept.id != NULL && kept.content == upload->content
                 ? s3_client_list_parts(t->client, &u, &there, err)
                 : ERR_NO_UPLOAD;

    for (size_t i = 0; i < there.count; i++) {
        struct s3_part *part = &there.items[i];
        CHECK(kept.confirmed <= sent->count);
        if (part->number >= 1 && part->number <= kept.confirmed &&
            sent->items[part->number - 1].etag == NULL) {
            sent->items[part->number - 1] = *part;
            part->etag = NULL;
        }
    }
    s3_parts_free(&there);
    if (rc == 0 || is_of_line(rc)) {
        *upload = kept;
        return rc;
    }
    abort_upload(t, kept.id);
    free(kept.id);
    return s3_client_create_upload(t->client, p, &upload->id, NULL, err);
}

static int put_sealed_part(const struct link_transfer *t,
                           struct s3_client_upload u,
                           const struct meta_part *part, struct source *s,
                           struct s3_part *out, struct err *err)
{
    const struct s3_body body =
        sealed_body_of(s, part->manifest, part->manifest_len, part->size_bytes);
    const char *checksum = sse_unsalted(part->check);
    char *salt = sse_salt_text(part->check);
    const struct http_header headers[] = {{REPLICA_SEALED_HEADER, salt},
                                          {REPLICA_CHECKSUM_HEADER, checksum}};
    int rc;

    u.headers = headers;
    u.header_count = checksum != NULL && checksum[0] != '\0' ? 2 : 1;
    rc = s3_client_upload_part(t->client, &u, out->number, &body, out, err);
    store_get_close(&s->reader); /* it refers to the part */
    free(salt);
    return rc;
}

/* Sends the part at @offset whose number and size are in @out. */
static int put_part(const struct link_transfer *t, const struct meta_object *o,
                    const struct s3_client_upload *u, uint64_t offset,
                    struct source *s, struct s3_part *out, struct err *err)
{
    struct meta_part part = {0};
    int rc;

    if (!s->sealed) {
        const struct s3_body body = body_of(s, offset, out->size);
        return s3_client_upload_part(t->client, u, out->number, &body, out,
                                     err);
    }
    rc = meta_part_get(t->store->meta, o->body, out->number, &part, err);
    if (rc != 0) {
        return rc;
    }
    rc = put_sealed_part(t, *u, &part, s, out, err);
    meta_part_free(&part);
    return rc;
}

/* The client has each part confirmed by its checksum or its MD5. */
static int upload_parts(const struct link_transfer *t,
                        const struct meta_object *o, const struct s3_put *p,
                        const struct link_parts *parts, struct source *s,
                        struct err *err)
{
    struct link_upload upload = {
        .version = upload_digest(t->owed),
        .content = crc64nvme(o->body, parts->sizes,
                             parts->count * sizeof *parts->sizes)};
    struct s3_parts sent = {
        .items = mem_calloc(parts->count, sizeof(struct s3_part)),
        .count = parts->count};
    int rc = begin_upload(t, p, &upload, &sent, err);
    struct s3_client_upload u = {
        .bucket = p->bucket, .key = p->key, .id = upload.id};
    uint64_t offset = 0;

    for (uint32_t i = 0; i < parts->count && rc == 0; i++) {
        struct s3_part *part = &sent.items[i];
        if (part->etag == NULL || part->size != parts->sizes[i]) {
            free(part->etag);
            *part = (struct s3_part){.number = i + 1, .size = parts->sizes[i]};
            rc = put_part(t, o, &u, offset, s, part, err);
        }
        upload.confirmed = i + (rc == 0);
        offset += parts->sizes[i];
    }
    u.headers = s->naming->headers;
    u.header_count = s->naming->replica ? s->naming->count : 0;
    if (rc == 0) {
        rc = s3_client_complete_upload(t->client, &u, sent.items, sent.count,
                                       err);
    }
    s3_parts_free(&sent);
    if (upload.id != NULL && is_of_line(rc) && keep_upload(t, &upload)) {
        return rc;
    }
    if (rc != 0) {
        abort_upload(t, upload.id);
    }
    free(upload.id);
    return rc;
}

/* An object without parts counts as one. The caller frees the sizes, even after
 * a failure. */
static int read_own_parts(const struct link_transfer *t,
                          const struct meta_object *o, struct link_parts *out,
                          struct err *err)
{
    out->count = o->parts > 0 ? o->parts : 1;
    out->sizes = mem_calloc(out->count, sizeof *out->sizes);
    out->sizes[0] = o->size_bytes;
    for (uint32_t i = 0; i < o->parts; i++) {
        struct meta_part part = {0};
        int rc = meta_part_get(t->store->meta, o->body, i + 1, &part, err);
        if (rc != 0) {
            return rc;
        }
        out->sizes[i] = part.size_bytes;
        meta_part_free(&part);
    }
    return 0;
}

/* Uploads @o in its @own parts, or in standard ones if the remote refuses
 * those. S3 has no request that asks for a store's limits, so the link
 * remembers a refusal. */
static int upload_accepted_parts(const struct link_transfer *t,
                                 const struct meta_object *o,
                                 const struct s3_put *p,
                                 const struct link_parts *own, struct source *s,
                                 struct err *err)
{
    /* Each part of an SSE-C object has its own key, so none can be joined. */
    unsigned traits = s->sealed ? 0 : link_parts_traits(own);
    unsigned refused = LINK_PARTS_HUGE | s->naming->refused_parts |
                       atomic_load(&t->shared->refused_parts);
    struct link_parts standard;
    int rc;

    if ((traits & refused) == 0) {
        rc = upload_parts(t, o, p, own, s, err);
        refused = traits & link_parts_refused_by(rc);
        if (refused == 0) {
            return rc;
        }
        atomic_fetch_or(&t->shared->refused_parts, refused);
    }
    standard = link_parts_standard(o->size_bytes);
    rc = upload_parts(t, o, p, &standard, s, err);
    free(standard.sizes);
    return rc;
}

static int put_parts(const struct link_transfer *t, const struct meta_object *o,
                     struct s3_put *p, struct source *s, struct err *err)
{
    struct link_parts own;
    struct s3_info info;
    int rc = read_own_parts(t, o, &own, err);

    if (rc == 0) {
        rc = upload_accepted_parts(t, o, p, &own, s, err);
    }
    free(own.sizes);
    if (rc != 0 || s->naming->replica) {
        return rc;
    }
    rc = s3_client_head_object(t->client, p->bucket, p->key, &info, err);
    if (rc != 0) {
        return rc;
    }
    if (!link_plain_is_intact(&info, o)) {
        rc = err_set(err, ERR_MISMATCH,
                     "the other store's copy differs from the data sent: it "
                     "has another size or checksum");
    }
    s3_info_free(&info);
    return rc;
}

bool link_omits_tags(const struct link_transfer *t)
{
    return atomic_load(&t->shared->site) == LINK_SITE_PLAIN &&
           (remote_lacks(t->store, t->rules->remote, t->rules->bucket) &
            S3_LACKS_TAGS) != 0;
}

void link_omit_tags(const struct link_transfer *t)
{
    struct err ignored = {{0}}; /* the next refusal records it again */

    log_line(LOG_WARN,
             "a destination cannot keep tags, so its replicas have none",
             "bucket", t->bucket, "remote", t->rules->remote, NULL);
    remote_record_lacks(t->store, t->rules->remote, t->rules->bucket,
                        S3_LACKS_TAGS, S3_LACKS_TAGS, &ignored);
}

/* Returns false if @p, whose headers are those of @said, has no such header. */
static bool remove_header(struct s3_put *p, struct said *said, const char *name)
{
    CHECK(p->headers == said->list);
    for (size_t i = 0; i < p->header_count; i++) {
        if (strcmp(said->list[i].name, name) == 0) {
            said->list[i] = said->list[--p->header_count];
            return true;
        }
    }
    return false;
}

/* A replica in the remote's default class is better than none. */
static int put(const struct link_transfer *t, const struct meta_object *o,
               struct s3_put *p, struct said *said, struct source *s,
               struct err *err)
{
    /* A migration can store an object of any size without parts. */
    bool in_parts = o->parts > 0 || o->size_bytes > S3_CLIENT_PART_MAX;
    int rc = (in_parts ? put_parts : put_whole)(t, o, p, s, err);
    bool may_be_class =
        rc == ERR_UNSUPPORTED ||
        (rc == ERR_BAD_INPUT && strcasestr(err->text, "class") != NULL);

    if (may_be_class && remove_header(p, said, "x-amz-storage-class")) {
        return put(t, o, p, said, s, err);
    }
    if (s->naming->replica || !s3_trial_may_refuse_tags(rc, err) ||
        !remove_header(p, said, "x-amz-tagging")) {
        return rc;
    }
    rc = put(t, o, p, said, s, err);
    if (rc == 0) {
        link_omit_tags(t);
    }
    return rc;
}

int link_send_object(const struct link_transfer *t, const struct meta_object *o,
                     const struct link_naming *naming, struct err *err)
{
    struct said said = {.count = 0};
    struct s3_put p = {.bucket = t->rules->bucket,
                       .key = t->owed->key,
                       .headers = said.list,
                       .version = naming->version};
    struct source s = {.shared = t->shared,
                       .naming = naming,
                       .reader = {.store = t->store, .object = o}};
    uint8_t key[AEAD_KEY];
    struct sse_how how;
    int rc = 0;

    sse_how_of(o->attrs, o->attrs_len, &how);
    s.sealed = how.kind == SSE_C;
    if (s.sealed && !naming->takes_sealed) {
        return err_set(
            err, ERR_UNSUPPORTED,
            "the object is encrypted with a key that only its client has "
            "(SSE-C), so it can be replicated only to a Godwit store");
    }
    if (how.kind != SSE_NONE && !s.sealed) {
        rc = sse_unwrap(t->store, o->attrs, o->attrs_len, NULL, true, key, err);
        s.reader.key = key;
    }
    if (rc == 0) {
        for (size_t i = 0; i < naming->count; i++) {
            say(&said, naming->headers[i].name, naming->headers[i].value);
            said.names_source |=
                strcmp(naming->headers[i].name, LINK_SOURCE) == 0;
        }
        if (s.sealed) {
            say_text(&said, REPLICA_SEALED_HEADER,
                     sse_envelope_text(o->attrs, o->attrs_len));
        } else if (how.kind != SSE_NONE) { /* what is sealed here is there */
            say_encryption(t, o, &how, &said);
        }
        say_all(t, o, &said);
        p.header_count = said.count;
        rc = said.too_many
                 ? err_set(err, ERR_LIMIT,
                           "the object's metadata needs more than %d headers",
                           HEADERS_MAX)
                 : put(t, o, &p, &said, &s, err);
        names_free_each(said.texts, said.text_count);
    }
    store_get_close(&s.reader);
    digest_free(&s.md5);
    mem_wipe(key, sizeof key);
    return rc;
}
