#include "gateway/s3/upload/s3_snowball.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/threads/latch.h"
#include "crypto/seal/seal.h"
#include "fleet/tar.h"
#include "gateway/access/audit_request.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/s3_effect.h"
#include "gateway/access/s3_grants.h"
#include "gateway/http/request.h"
#include "gateway/http/same_bucket.h"
#include "gateway/s3/access_line.h"
#include "gateway/s3/kept_headers.h"
#include "gateway/s3/s3_more.h"
#include "gateway/s3/s3_sse.h"
#include "gateway/s3/sealed/envelope.h"
#include "gateway/s3/upload/s3_upload.h"
#include "gateway/s3/upload/tar_reader.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/version_order.h"
#include "meta/tables/usage/meta_limit.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_names.h"
#include "store/identity/access.h"
#include "store/objects/s3_move.h"
#include "store/store.h"

#define WINDOW ((size_t)1 << 20)
static_assert(TAR_HEADERS_MAX <= WINDOW, "it holds the headers of a member");
#define ROUND_MEMBERS 200 /* named at a time */
#define ROUND_WAIT_MS 60000

/* A member whose bytes are durable, or stand in its command. */
struct item {
    struct s3_move move;
    struct buf command;
    struct meta_proposal proposal;
    char *key;
};

struct snowball {
    struct request *r;
    struct meta_object tar; /* borrows the upload's content */
    const uint8_t *key;     /* of the tar; NULL: not sealed */
    const char *prefix;     /* "" for none */
    bool ignore_dirs, ignore_errors;
    struct buf asked;  /* attrs of the request's headers */
    struct buf member; /* attrs of the present member, but for its bytes */
    struct tar_reader *reader;
    struct s3_more more;
    uint8_t *window; /* bytes of the tar, from window_at on */
    uint64_t window_at;
    size_t window_len;
    struct item *items;
    size_t count;
    uint64_t extracted, skipped, members;
    struct latch latch;
    size_t proposed;
};

/* ---- what is asked ---- */

static const char *either(const struct request *r, const char *own,
                          const char *other)
{
    const char *text = request_header(r, own);

    return text != NULL ? text : request_header(r, other);
}

#define OPTION(r, name) \
    either((r), "x-amz-meta-snowball-" name, "x-amz-meta-minio-snowball-" name)

static bool is_on(const char *option)
{
    return option != NULL && text_ieq(option, "true");
}

bool s3_snowball_asked(const struct request *r)
{
    return r->op == S3_OP_PutObject && is_on(OPTION(r, "auto-extract")) &&
           !s3_is_replica(r) && request_header(r, "x-godwit-sequence") == NULL;
}

/* ---- the tar's bytes ---- */

static struct store_get reader_at(const struct snowball *s, uint64_t offset,
                                  uint64_t len)
{
    return (struct store_get){.store = s->r->store,
                              .object = &s->tar,
                              .offset = offset,
                              .left = len,
                              .key = s->key};
}

static int fill_window(struct snowball *s, uint64_t offset, struct err *err)
{
    uint64_t left = s->tar.size_bytes - offset;
    struct store_get reader =
        reader_at(s, offset, left < WINDOW ? left : WINDOW);
    int rc = 0;

    s->window_at = offset;
    s->window_len = 0;
    while (rc == 0 && reader.left > 0) {
        struct object_bytes b;
        rc = store_get_take(&reader, WINDOW - s->window_len, &b, err);
        if (rc == 0) {
            memcpy(s->window + s->window_len, b.p, b.len);
            s->window_len += b.len;
            object_bytes_free(s->r->store->objects, &b);
        }
    }
    store_get_close(&reader);
    return rc == ERR_NOT_FOUND || rc == ERR_CORRUPT
               ? err_wrap(err, ERR_UNAVAILABLE, "the tar")
               : rc;
}

static bool in_window(const struct snowball *s, uint64_t offset, uint64_t len)
{
    return offset >= s->window_at && len <= s->window_len &&
           offset - s->window_at <= s->window_len - len;
}

static int fetch(void *arg, uint64_t offset, size_t len, const uint8_t **p,
                 struct err *err)
{
    struct snowball *s = arg;
    int rc = in_window(s, offset, len) ? 0 : fill_window(s, offset, err);

    if (rc == 0) {
        *p = s->window + (offset - s->window_at);
    }
    return rc;
}

/* ---- naming ---- */

static void on_proposed(struct meta_proposal *p)
{
    struct snowball *s = p->owner;

    latch_signal(&s->latch);
}

static void item_free(struct item *item, bool stored)
{
    s3_move_close(&item->move, stored);
    sse_free(item->move.sse);
    buf_free(&item->command);
    free(item->key);
    *item = (struct item){.key = NULL};
}

static void log_member(const struct request *r, const char *key, int status)
{
    access_line_object(
        r, &(struct access_line_object){"BATCH.PUT.OBJECT", r->bucket, key,
                                        NULL, 200, s3_error_of(status)});
}

static void drop_round(struct snowball *s)
{
    for (size_t i = 0; i < s->count; i++) {
        item_free(&s->items[i], false);
    }
    s->count = 0;
}

/* Does the request go on after a member has failed with @rc? Only a refusal of
 * that member may be ignored, and no failure of the store or of the request. */
static bool is_ignored(const struct snowball *s, int rc)
{
    return s->ignore_errors &&
           (rc == ERR_BAD_INPUT || rc == ERR_DENIED || rc == ERR_POLICY ||
            rc == ERR_RETAINED || rc == ERR_QUOTA);
}

/* Name all that waits. The first failure that is not ignored is told in @err.
 */
static int end_round(struct snowball *s, struct err *err)
{
    int rc = same_target_wait(s->r, err);

    if (rc != 0) {
        drop_round(s);
        return rc;
    }
    for (size_t i = 0; i < s->count; i++) {
        struct item *item = &s->items[i];
        item->proposal = (struct meta_proposal){
            .command = item->command.data,
            .command_len = item->command.len,
            .done = on_proposed,
            .owner = s,
        };
        s->proposed++;
        meta_propose(s->r->store->meta, &item->proposal);
    }
    while (!latch_wait(&s->latch, s->proposed, ROUND_WAIT_MS)) {
        log_line(LOG_WARN,
                 "the files of a tar upload are still waiting to be committed "
                 "to the catalogue",
                 NULL);
    }
    for (size_t i = 0; i < s->count; i++) {
        struct item *item = &s->items[i];
        int status;
        meta_limit_retry(s->r->store->meta, s->r->bucket, item->key,
                         &item->command, &item->proposal);
        status = item->proposal.status;
        log_member(s->r, item->key, status);
        if (status == 0) {
            s->extracted++;
        } else if (rc == 0 && !is_ignored(s, status)) {
            *err = item->proposal.err;
            s->r->proposal.body = item->proposal.body; /* for reply_err */
            rc = err_wrap(err, status, "%.200s", item->key);
        }
        s->skipped += status != 0 ? 1 : 0;
        item_free(item, status == 0 || status == ERR_UNKNOWN);
    }
    s->count = 0;
    return rc;
}

/* ---- members ---- */

/* MinIO's clients give a file its headers in pax records. */
static int take_record(void *attrs, const char *name, const char *value,
                       struct err *err)
{
    static constexpr char header[] = "minio.metadata.";

    if (strcmp(name, "minio.versionId") == 0 && value[0] != '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "minio.versionId: a file cannot choose its version id");
    }
    return text_starts(name, header)
               ? kept_headers_add(attrs, name + strlen(header), value, err)
               : 0;
}

static int describe_member(struct snowball *s, const struct tar_member *m,
                           struct err *err)
{
    buf_clear(&s->member);
    s3_attrs_begin(&s->member);
    s3_attrs_copy_acl(s->asked.data, s->asked.len, &s->member);
    s3_attrs_copy_own(s->asked.data, s->asked.len, &s->member);
    return err_wrap(err,
                    tar_reader_records(s->reader, take_record, &s->member, err),
                    "%.200s", m->path);
}

/* Bytes that are in the window are not read again. */
static int move(struct snowball *s, const struct tar_member *m,
                struct item *item, struct err *err)
{
    struct meta_object near = {.size_bytes = m->size};
    int rc;

    item->move.store = s->r->store;
    item->move.bucket = s->r->bucket;
    item->move.kind = DIGEST_CRC64NVME;
    item->move.reader = reader_at(s, m->offset, m->size);
    if (m->size <= WINDOW / 2 && m->size > 0) {
        const uint8_t *p;
        rc = fetch(s, m->offset, (size_t)m->size, &p, err);
        if (rc != 0) {
            return rc;
        }
        near.inline_bytes = s->window + (m->offset - s->window_at);
        item->move.reader.object = &near;
        item->move.reader.offset = 0;
        item->move.reader.key = NULL;
    }
    rc = s3_move_bytes(&item->move, err);
    store_get_close(&item->move.reader); /* @near goes */
    item->move.reader.object = NULL;
    return rc;
}

/* Appends what the member's first bytes say of its sealing. Returns ERR_POLICY
 * if a rule refuses that for @key, before any of the bytes are stored. */
static int put_envelope(struct snowball *s, const struct tar_member *m,
                        const char *key, struct buf *attrs, struct err *err)
{
    size_t len =
        m->size < SEAL_OPENING_MAX ? (size_t)m->size : SEAL_OPENING_MAX;
    const uint8_t *p = NULL;
    struct buf envelope = {0};
    int rc = len > 0 ? fetch(s, m->offset, len, &p, err) : 0;

    _Static_assert(SEAL_OPENING_MAX <= WINDOW, "the window holds an opening");
    if (rc == 0 && len > 0) {
        envelope_attr(p, len, &envelope);
    }
    if (rc == 0 && envelope_is_refused(s->r->target, key, &envelope)) {
        rc = err_set(err, ERR_POLICY, "the file is not sealed");
        log_member(s->r, key, rc);
    }
    buf_append(attrs, envelope.data, envelope.len);
    buf_free(&envelope);
    return rc;
}

/* Make the member's bytes durable and the command that names them. *@replied:
 * how it is to be sealed cannot be, and a reply says why. */
static int prepare(struct snowball *s, const struct tar_member *m,
                   struct item *item, bool *replied, struct err *err)
{
    struct request *r = s->r;
    struct buf attrs = {0};
    char *tar_key = r->key;
    int rc;

    r->key = item->key; /* a rule for its prefix may name the master key */
    *replied = !s3_sse_new(r, &item->move.sse);
    r->key = tar_key;
    if (*replied) {
        return ERR_PRECONDITION;
    }
    buf_append(&attrs, s->member.data, s->member.len);
    if (item->move.sse != nullptr) {
        sse_attrs(item->move.sse, &attrs);
    }
    rc = put_envelope(s, m, item->key, &attrs, err);
    if (rc == 0) {
        rc = move(s, m, item, err);
    }
    if (rc != 0) {
        buf_free(&attrs);
        return rc;
    }
    s3_attrs_add(&attrs, s3_checksum_header(item->move.kind), item->move.value);
    s3_attrs_add(&attrs, "x-amz-checksum-type", "FULL_OBJECT");
    buf_clear(&r->command);
    COMMAND(&r->command, OBJECT_PUT, .bucket = bytes_of(r->bucket),
            .key = bytes_of(item->key),
            .content = command_content(&item->move.content),
            .etag = bytes_of(item->move.etag), .attrs = bytes_of_buf(&attrs),
            .time_ms = store_date_ms(r->store));
    s3_more_add(r, &s->more);
    version_order_add_option(&r->command);
    item->command = r->command;
    r->command = (struct buf){0};
    buf_free(&attrs);
    return 0;
}

static bool may_put(struct request *r, const char *key, const struct buf *attrs)
{
    struct buf values = {0};
    const struct s3_effect e = {"s3:PutObject", r->bucket, key, &values};
    bool good;

    s3_values_member(&values, r, attrs);
    /* A member has no condition, so it could replace an object. */
    good = s3_may_put(r, &e, s3_grants_asked(r)) &&
           !access_only_adds(r->user, r->bucket, key);
    buf_free(&values);
    return good;
}

/* Its key (free()), or why it can have none. */
static int judge(struct snowball *s, const struct tar_member *m, char **out,
                 struct err *err)
{
    const char *key = "", *why = tar_path_key(m->path, &key);
    size_t len = strlen(s->prefix);
    bool slash = len > 0 && s->prefix[len - 1] != '/', good;
    char *name;

    if (why != NULL) {
        return err_set(err, ERR_BAD_INPUT, "%.200s: %s", m->path, why);
    }
    if (m->type == TAR_OTHER) {
        return err_set(err, ERR_BAD_INPUT,
                       "%.200s: neither a file nor a folder", m->path);
    }
    len = strlen(key);
    name = mem_printf("%s%s%s%s", s->prefix, slash ? "/" : "", key,
                      m->type == TAR_FOLDER && key[len - 1] != '/' ? "/" : "");
    if (!s3_key_valid(name, strlen(name), &why)) {
        free(name);
        return err_set(err, ERR_BAD_INPUT, "%.200s: %s", m->path, why);
    }
    good = may_put(s->r, name, &s->member);
    audit_key(s->r, "PutObject", s->r->bucket, name, 0, !good);
    if (!good) {
        log_member(s->r, name, ERR_DENIED);
        free(name);
        return err_set(err, ERR_DENIED, "%.200s: access denied", m->path);
    }
    *out = name;
    return 0;
}

/* "tar -C DIR ." lists DIR itself, for which there is no key. */
static bool is_top(const char *path)
{
    return path[strspn(path, "./")] == '\0' && strstr(path, "..") == NULL;
}

static int take_member(struct snowball *s, const struct tar_member *m,
                       bool *replied, struct err *err)
{
    struct item *item = &s->items[s->count];
    int rc;

    if (m->type == TAR_FOLDER && (s->ignore_dirs || is_top(m->path))) {
        return 0;
    }
    rc = describe_member(s, m, err);
    if (rc == 0) {
        rc = judge(s, m, &item->key, err);
    }
    if (rc == 0) {
        rc = prepare(s, m, item, replied, err);
        if (rc != 0 && !*replied) {
            err_wrap(err, rc, "%.200s", m->path);
        }
    }
    if (rc == 0) {
        s->count++;
        return s->count == ROUND_MEMBERS ? end_round(s, err) : 0;
    }
    item_free(item, false);
    if (*replied) {
        return rc;
    }
    s->skipped++;
    return is_ignored(s, rc) ? 0 : rc;
}

static int take_all(struct snowball *s, bool *replied, struct err *err)
{
    struct tar_member *m = mem_alloc(sizeof *m);
    struct err last = {{0}};
    bool more = true;
    int rc = 0, end;

    s->reader = tar_reader_new(fetch, s, s->tar.size_bytes);
    while (rc == 0 && more) {
        rc = tar_reader_next(s->reader, m, &more, err);
        if (rc == 0 && more && s->members++ == S3_SNOWBALL_MEMBERS_MAX) {
            rc = err_set(err, ERR_LIMIT, "the tar has more than %d members",
                         S3_SNOWBALL_MEMBERS_MAX);
        } else if (rc == 0 && more) {
            rc = take_member(s, m, replied, err);
        }
    }
    tar_reader_free(s->reader);
    free(m);
    end = end_round(s, &last); /* those before the bad one stay */
    if (rc == 0 && end != 0) {
        *err = last;
        rc = end;
    }
    return rc;
}

/* ---- the request ---- */

/* False: a reply was made. */
static bool read_asked(struct snowball *s)
{
    struct request *r = s->r;
    const char *prefix = OPTION(r, "prefix");

    s->prefix = prefix != NULL ? prefix : "";
    s->prefix += *s->prefix == '/' ? 1 : 0;
    s->ignore_dirs = is_on(OPTION(r, "ignore-dirs"));
    s->ignore_errors = is_on(OPTION(r, "ignore-errors"));
    return kept_headers_from(r, &s->asked) && s3_more_from(r, &s->more);
}

static void reply_failed(struct request *r, int rc, const struct err *err)
{
    if (rc == ERR_BAD_INPUT || rc == ERR_LIMIT) {
        reply_error(r, S3_InvalidArgument, "%s", err->text);
    } else {
        reply_err(r, rc, err);
    }
}

static void extract(struct snowball *s)
{
    struct request *r = s->r;
    struct err err = {{0}};
    bool replied = false;
    int rc;

    s->window = mem_alloc(WINDOW);
    s->items = mem_calloc(ROUND_MEMBERS, sizeof s->items[0]);
    latch_init(&s->latch);
    rc = take_all(s, &replied, &err);
    latch_close(&s->latch);
    free(s->items);
    free(s->window);
    if (rc == 0) {
        reply(r, 200);
        reply_header(r, "ETag", "\"%s\"", s3_upload_etag(r->upload));
        reply_header(r, "x-godwit-extracted", "%llu",
                     (unsigned long long)s->extracted);
        reply_header(r, "x-godwit-skipped", "%llu",
                     (unsigned long long)s->skipped);
    } else if (!replied) {
        reply_failed(r, rc, &err);
    }
}

void s3_snowball_extract(struct request *r)
{
    const struct meta_content *c = s3_upload_content(r->upload);
    const struct sse *sse = s3_upload_sse(r->upload);
    struct snowball s = {
        .r = r,
        .tar = {.size_bytes = c->size_bytes,
                .inline_bytes = (uint8_t *)c->inline_bytes,
                .manifest = (uint8_t *)c->manifest,
                .manifest_len = c->manifest_len},
        .key = sse != NULL ? sse_key(sse) : NULL,
    };

    if (read_asked(&s)) {
        extract(&s);
        s3_more_free(&s.more);
    }
    buf_free(&s.asked);
    buf_free(&s.member);
    s3_upload_close(r->upload, false); /* the tar itself is not kept */
    request_done(r);
}
