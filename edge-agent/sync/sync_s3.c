/* sync_s3.c: to a store that knows S3 and nothing of ours.
 *
 * One PUT or DELETE at a time on each connection; where the store unpacks tars
 * (x-amz-meta-snowball-auto-extract), small objects without metadata of their
 * own go many in one. A store that does not unpack them answers 200 too, so a
 * tar has only one object until the agent has found that one at the store, and
 * not the tar.
 * Large ones are uploads in parts (sync_large.c). What got no answer is sent
 * again, so an object may be put twice: the same bytes under the same key.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/base64.h"
#include "crypto/prim.h"
#include "edge-agent/link/s3_sign.h"
#include "edge-agent/sync/sync_upload.h"
#include "fleet/tar.h"
#include "policy/metadata.h"

/* Stored bytes; larger ones go by themselves. */
#define SMALL_MAX (256U * 1024)

/* An IPv6 address keeps its port, because @u has it without brackets. */
static bool has_default_port(const struct uplink_url *u)
{
    return u->port == (u->tls ? 443 : 80) && strchr(u->host, ':') == NULL;
}

void sync_s3_sign(struct flight *f, struct uplink_request *r)
{
    struct sync *s = f->sync;
    const char *host = s->without_port && has_default_port(&s->url)
                           ? s->url.host
                           : s->url.authority;
    bool known;
    const struct s3_sign_request sr = {.method = r->method,
                                       .path = r->path,
                                       .host = host,
                                       .fields = r->fields,
                                       .body = r->body,
                                       .body_len = r->body_len,
                                       .time_ms = sync_now(s, &known)};

    buf_clear(&f->fields);
    s3_sign(s->store, &sr, &f->fields);
    r->fields = (const char *)f->fields.data;
    r->host = host;
    f->without_port = s->without_port;
}

/* ---- answers ---- */

static const char *header_of(const void *head, const char *name)
{
    return http_field(head, name);
}

struct s3_outcome sync_s3_classify(const struct uplink_answer *a,
                                   const struct s3_expected *e)
{
    const struct s3_answer answer = {a->status, a->body, a->body_len, header_of,
                                     a->head};

    return s3_answer_classify(&answer, e);
}

bool sync_s3_change_host(const struct flight *f, const struct uplink_answer *a)
{
    struct sync *s = f->sync;
    const struct s3_outcome o = sync_s3_classify(a, &(struct s3_expected){0});

    if (strcmp(o.code, "SignatureDoesNotMatch") != 0 ||
        !has_default_port(&s->gateways[f->gateway])) {
        return false;
    }
    s->without_port = !f->without_port;
    return s->without_port;
}

/* Only the cluster's message is added, because another store's may be anything.
 */
static const char *describe(const struct sync *s, const struct uplink_answer *a,
                            const struct s3_outcome *o,
                            char out[SYNC_ERROR_MAX])
{
    const char *detail = o->flaw != NULL ? o->flaw : o->code;
    const char *body = (const char *)a->body;
    size_t len = 0;
    const char *message =
        s->store == NULL && a->body_len > 0
            ? s3_answer_element(body, body + a->body_len, "Message", &len)
            : NULL;

    snprintf(out, SYNC_ERROR_MAX, "the store answered %d%s%s%s%.*s", a->status,
             *detail != '\0' ? " " : "", detail, message != NULL ? ": " : "",
             message != NULL ? (int)len : 0, message != NULL ? message : "");
    return out;
}

void sync_s3_failed(struct sync *s, const struct uplink_answer *a,
                    const struct s3_outcome *o)
{
    char why[SYNC_ERROR_MAX];

    sync_failed(s, "%s", describe(s, a, o, why));
}

void sync_s3_set_aside(struct sync *s, uint64_t id, enum blame blame,
                       const struct uplink_answer *a,
                       const struct s3_outcome *o)
{
    char why[SYNC_ERROR_MAX];

    sync_succeeded(s); /* the link works, so others need not wait */
    if (blame == BLAME_OBJECT) {
        sync_rejected(s, id, describe(s, a, o, why));
    } else {
        sync_refused(s, id, describe(s, a, o, why));
    }
}

static void all_delivered(struct flight *f)
{
    f->sync->batches++;
    sync_succeeded(f->sync);
    for (size_t i = 0; i < f->count; i++) {
        sync_delivered(f->sync, f->ids[i]);
    }
    f->count = 0;
}

static void look_for_member(struct flight *f);

/* The fault may be that of one member, so they all go by themselves next. */
static void judge_tar(struct flight *f, int status, const struct s3_outcome *o)
{
    struct sync *s = f->sync;

    if (o->verdict == S3_VERDICT_RETRY && o->flaw == NULL) {
        return;
    }
    for (size_t i = 0; i < f->count; i++) {
        s->untarred = f->ids[i] > s->untarred ? f->ids[i] : s->untarred;
    }
    if (s->snowball &&
        (status == 400 || status == 501 || o->verdict == S3_VERDICT_INVALID)) {
        log_line(LOG_WARN,
                 "the store refuses tar archives; sending each object by "
                 "itself from now on",
                 "err", s->error, NULL);
        s->snowball = false;
    }
}

static void judge(struct flight *f, const struct uplink_answer *a)
{
    struct sync *s = f->sync;
    const struct s3_expected expected = {.stored = f->request != S3_DELETE,
                                         .md5 = f->md5,
                                         .deleted = f->request == S3_DELETE};
    struct s3_outcome o = sync_s3_classify(a, &expected);
    enum blame blame;

    if (o.verdict == S3_VERDICT_DONE && f->request == S3_TAR && f->is_trial) {
        look_for_member(f);
        return;
    }
    /* Some stores call it an error if there is nothing to delete. */
    if (o.verdict == S3_VERDICT_DONE ||
        (expected.deleted && strcmp(o.code, "NoSuchKey") == 0)) {
        all_delivered(f);
        return;
    }
    if (f->request == S3_PUT && f->has_condition &&
        sync_own_key_heed(s, f->ids[0], a, &o)) {
        sync_all_again(f);
        return;
    }
    blame = f->request == S3_TAR ? BLAME_STORE
                                 : sync_blame(s, f->ids[0], o.verdict, o.code);
    if (blame == BLAME_OBJECT || blame == BLAME_SUSPECT) {
        sync_s3_set_aside(s, f->ids[0], blame, a, &o);
        f->count = 0;
        return;
    }
    sync_s3_failed(s, a, &o);
    if (f->request == S3_TAR) {
        judge_tar(f, a->status, &o);
    }
    sync_all_again(f);
}

static void on_done(void *arg, int code, const struct uplink_answer *a,
                    const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;

    buf_free(&f->body);
    if (!sync_landed(f, code, a, why)) {
        sync_all_again(f);
    } else {
        judge(f, a);
        sync_remember(s, false);
    }
    sync_pump(s);
}

/* ---- one at a time ---- */

static char *path_of(const struct sync *s, const struct spool_object *o)
{
    struct buf b = {0}, name = {0};
    size_t len;

    buf_char(&b, '/');
    (void)sync_object_name(s, o, &name, NULL); /* only sealing a name fails */
    text_uri_encode(&b, (char *)name.data, name.len, true);
    buf_free(&name);
    return (char *)buf_take(&b, &len);
}

static void send_one(struct flight *f, const struct spool_object *o)
{
    struct buf fields = {0};
    char *path = path_of(f->sync, o);
    struct uplink_request r = {.method = "DELETE", .path = path};

    f->request = o->kind == SPOOL_OBJECT ? S3_PUT : S3_DELETE;
    if (o->kind == SPOOL_OBJECT) {
        char text[BASE64_MAX(PRIM_MD5)];
        prim_md5(f->body.data, f->body.len, f->md5);
        sync_put_meta(f->sync, o, &fields);
        f->has_condition = sync_own_key_is_conditional(f->sync, o);
        sync_own_key_put_fields(f->sync, o, OWN_KEY_PUT, &fields);
        buf_printf(&fields, "Content-MD5: %s\r\n",
                   base64_write(f->md5, sizeof f->md5, text));
        r.method = "PUT";
        r.fields = (char *)fields.data;
        r.body = f->body.data;
        r.body_len = f->body.len;
    }
    sync_send(f, FLIGHT_BATCH, &r, on_done);
    buf_free(&fields);
    free(path);
}

/* ---- looking before a watched file is sent ---- */

static void on_looked(void *arg, int code, const struct uplink_answer *a,
                      const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;

    if (sync_landed(f, code, a, why) &&
        sync_own_key_looked(s, f->ids[0], f->nonce, a) == OWN_KEY_DELIVERED) {
        s->repeated++;
        s->slots_to_check = UPLOAD_SLOTS; /* Its upload may be on record. */
        sync_succeeded(s);
        sync_delivered(s, f->ids[0]);
        f->count = 0;
        sync_remember(s, false);
    }
    sync_all_again(f);
    sync_pump(s);
}

/* Returns ERR_EXISTS if @id needs no look, or the error of reading it. */
static int start_look(struct flight *f, uint64_t id, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};
    struct spool_object o;
    int code = spool_get_checked(f->sync->spool, id, &o, &text, err);
    char *path;

    if (code != 0) {
        return code;
    }
    if (!sync_own_key_needs_look(f->sync, &o)) {
        return ERR_EXISTS;
    }
    path = path_of(f->sync, &o);
    f->ids[f->count++] = id;
    f->nonce = intake_nonce(&o);
    sync_send(f, FLIGHT_BATCH,
              &(struct uplink_request){.method = "HEAD", .path = path},
              on_looked);
    free(path);
    return 0;
}

/* ---- many in a tar ---- */

/* A tar keeps neither content type nor metadata, no condition, and no odd key.
 */
static bool fits_tar(const struct spool_object *o, const char *bucket,
                     const char *key)
{
    const char *as = "";
    struct intake_meta meta;
    bool plain;

    if (o->kind != SPOOL_OBJECT || intake_nonce(o) != 0 ||
        intake_meta_read(o, &meta, NULL) != 0) {
        return false;
    }
    plain =
        meta.count == 0 && meta.header_count == 0 && meta.content_type == NULL;
    intake_meta_free(&meta);
    return plain && bucket != NULL && tar_path_key(key, &as) == NULL &&
           as == key && key[strlen(key) - 1] != '/';
}

/* Add to the tar in f->body. False: it does not go there. */
static bool add_member(struct flight *f, uint64_t id, char **bucket)
{
    struct sync *s = f->sync;
    struct buf text = {0}, envelope = {0}, name = {0};
    struct spool_object o;
    char *key = NULL, *slash = NULL;
    bool fits = id > s->untarred &&
                spool_get_checked(s->spool, id, &o, &text, NULL) == 0 &&
                sync_object_name(s, &o, &name, NULL) == 0;

    if (fits) {
        key = (char *)name.data;
        slash = strchr(key, '/');
        fits = slash != NULL;
    }
    if (fits) {
        *slash = '\0';
        fits = fits_tar(&o, key, slash + 1) &&
               (*bucket == NULL || strcmp(*bucket, key) == 0) &&
               sync_read_envelope(s, id, &envelope, NULL) == 0;
    }
    if (fits) {
        tar_header(&f->body, slash + 1, envelope.len, o.time_ms / 1000);
        buf_append(&f->body, envelope.data, envelope.len);
        tar_pad(&f->body, envelope.len);
        f->ids[f->count++] = id;
        if (f->is_trial) {
            prim_md5(envelope.data, envelope.len, f->member_md5);
        }
        if (*bucket == NULL) {
            *bucket = mem_strdup(key);
        }
    }
    buf_free(&name);
    buf_free(&text);
    buf_free(&envelope);
    return fits;
}

/* The access key may be limited to the device's prefix. A store that does not
 * unpack the tar keeps it, so its name must differ from that of any other, also
 * of another device. Returns a text to free(). */
static char *tar_path(const struct flight *f, const char *bucket)
{
    const char *prefix = strchr(f->sync->place, '/');
    struct buf path = {0};

    buf_printf(&path, "/%s", bucket);
    text_uri_encode(&path, prefix, strlen(prefix), true);
    buf_printf(&path, "godwit-edge-%llu%020llu.tar",
               (unsigned long long)f->ids[0],
               (unsigned long long)load_u64(f->md5));
    return (char *)path.data;
}

static void send_tar(struct flight *f, const char *bucket)
{
    static const char fields[] =
        "Content-Type: application/x-tar\r\n"
        "x-amz-meta-snowball-auto-extract: true\r\n";
    char *path;
    struct uplink_request r = {.method = "PUT", .fields = fields};

    tar_end(&f->body);
    prim_md5(f->body.data, f->body.len, f->md5);
    f->request = S3_TAR;
    r.path = path = tar_path(f, bucket);
    r.body = f->body.data;
    r.body_len = f->body.len;
    sync_send(f, FLIGHT_BATCH, &r, on_done);
    free(path);
}

/* More objects beside the first in the tar. */
static void fill(struct flight *f, uint8_t priority_min, char **bucket)
{
    struct sync *s = f->sync;

    while (!f->is_trial && f->count < SYNC_BATCH_OBJECTS &&
           f->body.len < sync_request_max(s, s->request_max)) {
        const struct index_entry *e = sync_plan_next(
            &s->plan, spool_held(s->spool), priority_min, SMALL_MAX);
        uint64_t id = e != NULL ? e->id : 0;
        if (e == NULL) {
            break;
        }
        if (sync_traffic_invades(s, id, f->body.len + e->stored_size) ||
            !add_member(f, id, bucket)) {
            sync_plan_put_back(&s->plan, id);
            break;
        }
    }
}

/* ---- whether the store unpacks ---- */

/* Returns the path of the object in the tar on trial, or NULL; free(). */
static char *member_path(const struct flight *f)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};
    struct spool_object o;
    struct err err;

    CHECK(f->is_trial && f->count == 1); /* fill adds none to such a tar. */
    if (spool_get_checked(f->sync->spool, f->ids[0], &o, &text, &err) != 0) {
        return nullptr; /* The next attempt to send it finds out why. */
    }
    return path_of(f->sync, &o);
}

static void on_tar_removed(void *arg, int code, const struct uplink_answer *a,
                           const char *why)
{
    struct flight *f = arg;

    (void)sync_landed(f, code, a, why);
    sync_pump(f->sync);
}

/* Returns the path of the tar on trial, or NULL; free(). */
static char *trial_path(const struct flight *f)
{
    char *member = member_path(f), *path = nullptr;

    if (member != nullptr) {
        member[1 + strcspn(member + 1, "/")] = '\0';
        path = tar_path(f, member + 1);
    }
    free(member);
    return path;
}

/* Takes @path. If that is NULL, the object goes again. */
static void send_about_trial(struct flight *f, const char *method, char *path,
                             uplink_done done)
{
    if (path == nullptr) {
        sync_all_again(f);
        return;
    }
    sync_send(f, FLIGHT_BATCH,
              &(struct uplink_request){.method = method, .path = path}, done);
    free(path);
}

/* The object goes again by itself, also if the store refuses the deletion of a
 * tar that it @has_kept. */
static void fail_trial(struct flight *f, const struct uplink_answer *a,
                       bool has_kept)
{
    struct sync *s = f->sync;
    const struct s3_outcome o = sync_s3_classify(a, &(struct s3_expected){});

    if (a->status != 200 && o.verdict == S3_VERDICT_RETRY) {
        sync_s3_failed(s, a, &o);
        sync_all_again(f);
        return;
    }
    if (s->snowball) {
        log_line(LOG_WARN,
                 "the store does not show that it unpacks tar archives; "
                 "sending each object by itself from now on",
                 nullptr);
    }
    s->snowball = false;
    char *path = has_kept ? trial_path(f) : nullptr;

    sync_all_again(f);
    send_about_trial(f, "DELETE", path, on_tar_removed);
}

/* The member may be there from a PUT whose answer was lost, or that came just
 * before a restart. A store that unpacks a tar does not keep it. */
static void on_tar_sought(void *arg, int code, const struct uplink_answer *a,
                          const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;

    if (!sync_landed(f, code, a, why)) {
        sync_all_again(f);
    } else if (a->status == 404) {
        s->unpacks = true;
        all_delivered(f);
        sync_remember(s, false);
    } else {
        fail_trial(f, a, a->status == 200);
    }
    sync_pump(s);
}

/* An older version may have the key, so only the MD5 is evidence. */
static bool shows_member(const struct flight *f, const struct uplink_answer *a)
{
    const char *etag = http_field(a->head, "ETag");
    char hex[2 * PRIM_MD5 + 1];

    return a->status == 200 && etag != nullptr &&
           strcasestr(etag, text_hex(f->member_md5, PRIM_MD5, hex)) != nullptr;
}

static void on_member(void *arg, int code, const struct uplink_answer *a,
                      const char *why)
{
    struct flight *f = arg;

    if (!sync_landed(f, code, a, why)) {
        sync_all_again(f);
    } else if (shows_member(f, a)) {
        send_about_trial(f, "HEAD", trial_path(f), on_tar_sought);
    } else {
        fail_trial(f, a, a->status == 404);
    }
    sync_pump(f->sync);
}

static void look_for_member(struct flight *f)
{
    send_about_trial(f, "HEAD", member_path(f), on_member);
}

/* ---- the next ---- */

/* It alone; false: it is not sent. */
static bool start_one(struct flight *f, uint64_t id)
{
    struct sync *s = f->sync;
    struct buf text = {0};
    struct spool_object o;
    struct err err = {{0}};
    int code = spool_get_checked(s->spool, id, &o, &text, &err);

    buf_clear(&f->body);
    if (code == 0 && o.kind == SPOOL_OBJECT) {
        code = sync_read_envelope(s, id, &f->body, &err);
    }
    if (code == 0) {
        f->ids[f->count++] = id;
        send_one(f, &o);
    } else {
        sync_unreadable(s, id, &err);
    }
    buf_free(&text);
    return code == 0;
}

bool sync_s3_start(struct flight *f, uint8_t priority_min, uint64_t *large)
{
    struct sync *s = f->sync;
    const struct index_entry *e;
    struct err err = {{0}};
    char *bucket = NULL;
    uint64_t id;
    int code;

    f->count = 0;
    sync_plan_batch(&s->plan);
    e = sync_plan_next(&s->plan, spool_held(s->spool), priority_min,
                       s->large != NULL ? SYNC_STORE_PART : UINT32_MAX);
    if (e == NULL) {
        return false;
    }
    id = e->id;
    if (spool_save_shed(s->spool, &err) != 0) {
        sync_plan_end(&s->plan, id, true);
        sync_failed(s, "the spool: %s", err.text);
        return false;
    }
    code = start_look(f, id, &err);
    if (code != ERR_EXISTS) {
        if (code != 0) {
            sync_unreadable(s, id, &err);
        }
        return code == 0;
    }
    if (e->stored_size > SYNC_STORE_PART || sync_must_announce(s, e)) {
        if (s->large == NULL) {
            *large = id;
        } else {
            sync_plan_put_back(&s->plan, id);
        }
        return false;
    }
    if (sync_traffic_invades(s, id, e->stored_size) &&
        sync_traffic_defer(s, e->stored_size)) {
        sync_plan_put_back(&s->plan, id);
        return false;
    }
    buf_clear(&f->body);
    f->is_trial = !s->unpacks;
    if (!s->snowball || e->stored_size > SMALL_MAX ||
        !add_member(f, id, &bucket)) {
        return start_one(f, id);
    }
    fill(f, priority_min, &bucket);
    send_tar(f, bucket);
    free(bucket);
    return true;
}

/* ---- metadata ---- */

static void escape_name(char **name)
{
    char *header = mem_printf(METADATA_HEADER "%s", *name);
    char *escaped = metadata_escape(header);

    free(*name);
    *name = mem_strdup(escaped + strlen(METADATA_HEADER));
    free(escaped);
    free(header);
}

void sync_put_meta(struct sync *s, const struct spool_object *o,
                   struct buf *out)
{
    struct intake_meta meta;
    char time[TEXT_TIME_MAX];

    if (intake_meta_read(o, &meta, NULL) == 0) {
        if (meta.content_type != NULL) {
            buf_printf(out, "Content-Type: %s\r\n", meta.content_type);
        }
        for (size_t i = 0; s->store != NULL && i < meta.count; i++) {
            escape_name(&meta.pairs[2 * i]);
        }
        intake_meta_fields(&meta, out);
        intake_meta_free(&meta);
    }
    if (s->store == NULL) {
        buf_printf(out, METADATA_HEADER METADATA_OWN "device: %s\r\n",
                   s->id.device);
    }
    buf_printf(out, METADATA_HEADER METADATA_OWN "device-time: %s\r\n",
               text_iso8601(o->time_ms, time));
}
