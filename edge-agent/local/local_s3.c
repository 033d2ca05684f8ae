#include "edge-agent/local/local_s3.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/s3/s3_range.h"
#include "base/text.h"
#include "edge-agent/intake/accounts.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/keep/keep.h"
#include "edge-agent/keep/trigger.h"
#include "edge-agent/local/cache.h"
#include "edge-agent/local/fetch.h"
#include "edge-agent/local/http.h"
#include "edge-agent/local/local_list.h"
#include "edge-agent/local/local_request.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/sync/backlog.h"
#include "edge-agent/sync/sync.h"

#define BUCKET_MIN 3 /* AWS "Bucket naming rules" */
#define BUCKET_MAX 63

/* ---- answers ---- */

void local_error(struct request *r, int status, const char *code,
                 const char *message)
{
    struct buf b = {0};

    if (r->offers) {
        intake_rejected(r->s3->intake, (const char *)r->name.data, r->name.len,
                        message);
    }
    buf_printf(&b,
               "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
               "<Error><Code>%s</Code><Message>",
               code);
    local_xml_text(&b, message, strlen(message));
    buf_str(&b, "</Message><Resource>");
    local_xml_text(&b, r->x->head.path, strlen(r->x->head.path));
    buf_str(&b, "</Resource></Error>\n");
    http_answer(r->x, status, "Content-Type: application/xml\r\n", b.data,
                b.len);
    buf_free(&b);
}

void local_fail(struct request *r, int code, const char *why)
{
    static const struct {
        int code, status;
        const char *s3;
    } rows[] = {
        {ERR_FULL, 507, "InsufficientStorage"},
        {ERR_READ_ONLY, 507, "InsufficientStorage"},
        {ERR_BUSY, 503, "SlowDown"},
        {ERR_LIMIT, 400, "EntityTooLarge"},
        {ERR_NO_KEY, 404, "NoSuchKey"},
        {ERR_NOT_FOUND, 404, "NoSuchKey"},
        {ERR_NO_UPLOAD, 404, "NoSuchUpload"},
        {ERR_BAD_PART, 400, "InvalidPart"},
        {ERR_PART_ORDER, 400, "InvalidPartOrder"},
        {ERR_DENIED, 403, "AccessDenied"},
        {ERR_BAD_INPUT, 400, "InvalidArgument"},
        {ERR_UNSUPPORTED, 501, "NotImplemented"},
        {ERR_UNAVAILABLE, 503, "ServiceUnavailable"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].code == code) {
            local_error(r, rows[i].status, rows[i].s3, why);
            return;
        }
    }
    local_error(r, 500, "InternalError", why);
}

/* ---- GET, HEAD, DELETE ---- */

/* Sealed bytes open only from their start, so those before a range are read
 * and dropped. @out is empty at each call. */
static int pull(struct http_exchange *x, struct buf *out, bool *more)
{
    struct request *r = x->user;
    int code = r->cached != NULL ? cache_read_next(r->cached, out, more, NULL)
                                 : intake_read_next(r->read, out, more, NULL);
    size_t skip = r->skip < out->len ? (size_t)r->skip : out->len;

    out->len = r->left < out->len - skip ? (size_t)r->left : out->len - skip;
    if (skip > 0) {
        memmove(out->data, out->data + skip, out->len);
    }
    r->skip -= skip;
    r->left -= out->len;
    *more = *more && r->left > 0;
    return code;
}

/* RFC 9110, section 13.2.2: the date counts only if there is no If-Match. */
static bool is_modified(const struct request *r, uint64_t modified_ms)
{
    const char *match = http_field(&r->x->head, "If-Match");
    const char *since = http_field(&r->x->head, "If-Unmodified-Since");
    uint64_t since_ms;

    return (match == nullptr || *match == '\0') && since != nullptr &&
           text_parse_http_date(since, &since_ms) &&
           modified_ms / 1000 > since_ms / 1000;
}

/* Answers with the object, or with the range that is asked for. Clients that
 * fetch in ranges send If-Match, so that all are of one version. */
static void send_object(struct request *r, struct buf *fields, const char *etag,
                        uint64_t size, uint64_t modified_ms)
{
    const char *range = http_field(&r->x->head, "Range");
    const char *match = http_field(&r->x->head, "If-Match");
    enum s3_range_result part = S3_RANGE_IGNORED;

    r->left = size;
    if (range != NULL && http_field(&r->x->head, "If-Range") == NULL) {
        part = s3_range_parse(range, size, &r->skip, &r->left);
    }
    if (part == S3_RANGE_OK) {
        buf_printf(fields, "Content-Range: bytes %llu-%llu/%llu\r\n",
                   (unsigned long long)r->skip,
                   (unsigned long long)(r->skip + r->left - 1),
                   (unsigned long long)size);
    }
    if (match != NULL && *match != '\0' && strcmp(match, "*") != 0 &&
        (*etag == '\0' || strstr(match, etag) == NULL)) {
        local_error(r, 412, "PreconditionFailed",
                    "the object has another ETag");
    } else if (is_modified(r, modified_ms)) {
        local_error(r, 412, "PreconditionFailed",
                    "the object was modified after that time");
    } else if (part == S3_RANGE_UNSATISFIABLE) {
        local_error(r, 416, "InvalidRange", "the range is outside the object");
    } else {
        http_answer_stream(r->x, part == S3_RANGE_OK ? 206 : 200,
                           (char *)fields->data, r->left, pull);
    }
}

static void send_spooled(struct request *r, const struct spool_object *o)
{
    struct buf fields = {0};
    struct intake_meta meta;
    uint8_t md5[PRIM_MD5];
    char time[TEXT_TIME_MAX], hex[2 * PRIM_MD5 + 1] = "";

    buf_printf(&fields, "Last-Modified: %s\r\n",
               text_http_date(o->time_ms, time));
    if (intake_md5(r->s3->intake, o, md5)) {
        buf_printf(&fields, "ETag: \"%s\"\r\n", text_hex(md5, sizeof md5, hex));
    }
    if (intake_meta_read(o, &meta, NULL) == 0) {
        buf_printf(&fields, "Content-Type: %s\r\n",
                   meta.content_type != NULL ? meta.content_type
                                             : "binary/octet-stream");
        intake_meta_fields(&meta, &fields);
        intake_meta_free(&meta);
    }
    send_object(r, &fields, hex, o->plain_size, o->time_ms);
    buf_free(&fields);
}

/* Returns 0 if the store has not told the time. */
static uint64_t modified_ms_of(const struct cache_info *info)
{
    static const char name[] = "Last-Modified: ";
    char date[TEXT_TIME_MAX];
    uint64_t ms;

    for (const char *line = info->fields; *line != '\0';
         line += strspn(line, "\r\n")) {
        int len = (int)strcspn(line, "\r\n");

        if (strncasecmp(line, name, strlen(name)) == 0) {
            snprintf(date, sizeof date, "%.*s", len - (int)strlen(name),
                     line + strlen(name));
            return text_parse_http_date(date, &ms) ? ms : 0;
        }
        line += len;
    }
    return 0;
}

static void on_fetched(void *arg, int code, const char *why,
                       const struct cache_info *info, struct cache_read *bytes,
                       bool current)
{
    struct request *r = arg;
    struct buf fields = {0};
    char *etag;

    if (code != 0) {
        local_fail(r, code, why);
        return;
    }
    r->cached = bytes;
    etag = mem_strdup(info->etag + (*info->etag == '"'));
    etag[strcspn(etag, "\"")] = '\0';
    buf_printf(&fields, "%sx-godwit-cache: %s\r\n", info->fields,
               current ? "current" : "unchecked");
    send_object(r, &fields, etag, info->size, modified_ms_of(info));
    buf_free(&fields);
    free(etag);
}

static void get_object(struct request *r, bool head)
{
    struct fetch *fetch = r->s3->options.fetch;
    struct intake *in = r->s3->intake;
    struct buf text = {0};
    struct spool_object o;
    struct err err;
    uint64_t id = 0;
    int code = intake_find(in, (char *)r->name.data, r->name.len, &id, &err);

    if (code == 0) {
        code = intake_get(in, id, &o, &text, &err);
    }
    if (code == 0 && !head) {
        code = intake_read_open(in, id, &r->read, &err);
    }
    if (code == ERR_NO_KEY && id == 0 && fetch != NULL) {
        fetch_get(fetch, (char *)r->name.data, r->name.len, head, on_fetched,
                  r);
    } else if (code != 0) {
        local_fail(r, code, err.text);
    } else {
        send_spooled(r, &o);
    }
    buf_free(&text);
}

/* Ends a deletion or a flush. */
static void on_settled(void *arg, int code, const char *why)
{
    struct request *r = arg;
    struct buf fields = {0};

    if (code == 0 && r->flushing) {
        accounts_end_flush(intake_accounts(r->s3->intake), &fields);
    }
    if (code == 0 && r->flushing && *why != '\0') {
        struct err text = {{0}};

        err_set(&text, 0, "%s", why);
        name_make_printable(text.text);
        buf_printf(
            &fields,
            FLUSH_NOTICE
            ": All objects are delivered, but the store may not have got the "
            "device's report, nor the device its latest policy: %s.\r\n",
            text.text);
    }
    r->waiting = r->flushing = false;
    if (code != 0) {
        local_fail(r, code, why);
    } else {
        http_answer(r->x, 204, fields.len > 0 ? (char *)fields.data : "", NULL,
                    0);
    }
    buf_free(&fields);
}

static int begin_deletion(struct request *r, struct err *err)
{
    const struct local_s3_options *o = &r->s3->options;

    if (http_field(&r->x->head, "If-Match") != NULL) {
        return err_set(err, ERR_UNSUPPORTED,
                       "the agent does not support If-Match");
    }
    /* The store's refusal would hold up every later version of the key. */
    if (o->is_write_only(o->arg)) {
        return err_set(err, ERR_DENIED, "this device is write-only");
    }
    return intake_delete(r->s3->intake, (char *)r->name.data, r->name.len,
                         on_settled, r, err);
}

static void delete_object(struct request *r)
{
    struct err err;
    int code = begin_deletion(r, &err);

    r->waiting = code == 0;
    if (code != 0) {
        local_fail(r, code, err.text);
    }
}

/* ---- lists ---- */

char *local_parameter(const char *query, const char *name, bool *bad)
{
    size_t name_len = strlen(name);
    struct buf b = {0};
    size_t all;

    for (const char *p = query; *p != '\0';) {
        size_t len = strcspn(p, "&");
        if (len > name_len && strncmp(p, name, name_len) == 0 &&
            p[name_len] == '=') {
            *bad =
                *bad ||
                !text_query_decode(&b, p + name_len + 1, len - name_len - 1) ||
                (b.len > 0 && memchr(b.data, '\0', b.len) != NULL);
            break;
        }
        p += len + (p[len] == '&');
    }
    buf_char(&b, '\0');
    return (char *)buf_take(&b, &all);
}

static void list_objects(struct request *r)
{
    const char *query = r->x->head.query;
    bool bad = false;
    char *bucket = mem_strndup((char *)r->name.data, r->bucket_len);
    char *type = local_parameter(query, "list-type", &bad);
    char *prefix = local_parameter(query, "prefix", &bad);
    char *delimiter = local_parameter(query, "delimiter", &bad);
    char *start = local_parameter(query, "start-after", &bad);
    char *token = local_parameter(query, "continuation-token", &bad);
    char *keys = local_parameter(query, "max-keys", &bad);
    char *encoding = local_parameter(query, "encoding-type", &bad);
    char *all[] = {bucket, type,  prefix, delimiter,
                   start,  token, keys,   encoding};
    uint64_t max = LOCAL_S3_LIST_MAX;
    struct buf out = {0};
    struct err err;
    int code = 0;

    if (bad || (*keys != '\0' && !text_u64(keys, &max))) {
        local_error(r, 400, "InvalidArgument",
                    "a parameter of the listing is invalid");
    } else if (strcmp(type, "2") != 0) {
        local_error(r, 501, "NotImplemented", "only list-type=2 is supported");
    } else {
        struct local_list q = {
            .bucket = bucket,
            .place = r->place,
            .prefix = prefix,
            .delimiter = delimiter,
            .start_after = start,
            .token = token,
            .as_url = strcmp(encoding, "url") == 0,
            .max_keys =
                max < LOCAL_S3_LIST_MAX ? (unsigned)max : LOCAL_S3_LIST_MAX,
        };
        code = local_list(r->s3->intake, &q, &out, &err);
        if (code != 0) {
            local_fail(r, code, err.text);
        } else {
            http_answer(r->x, 200, "Content-Type: application/xml\r\n",
                        out.data, out.len);
        }
    }
    buf_free(&out);
    names_free_each(all, sizeof all / sizeof all[0]);
}

/* ---- the agent's own paths ---- */

/* Writes the spool's figures as members of @w, or else to @out as metrics. */
static void put_figures(struct local_s3 *s, struct buf *out,
                        struct json_writer *w)
{
    struct spool_status st;
    const struct spool_cursor *c = &st.counters;
    uint64_t now = clock_real_ms();
    struct unspooled backlog = s->options.unspooled(s->options.arg);

    spool_status(intake_spool(s->intake), &st);
    unspooled_add(&backlog,
                  (struct unspooled){st.objects, st.bytes, st.oldest_time_ms});
    const struct {
        const char *name;
        uint64_t value;
    } rows[] = {
        {"backlog_objects", backlog.objects},
        {"backlog_bytes", backlog.bytes},
        {"objects", st.objects},
        {"bytes", st.bytes},
        {"oldest_id", st.oldest_id},
        {"newest_id", st.newest_id},
        {"oldest_age_ms", backlog.oldest_ms > 0 && now > backlog.oldest_ms
                              ? now - backlog.oldest_ms
                              : 0},
        {"segments", st.segments},
        {"segments_free", st.segments_free},
        {"segments_max", st.segments_max},
        {"syncs", st.syncs},
        {"accepted_objects", c->accepted_objects},
        {"accepted_bytes", c->accepted_bytes},
        {"delivered_objects", c->delivered_objects},
        {"shed_objects", c->shed_objects},
        {"shed_bytes", c->shed_bytes},
        {"expired_objects", st.expired},
        {"rejected_objects", c->rejected_objects},
        {"unredacted_objects", c->unredacted_objects},
        {"set_aside_objects", spool_refused_count(intake_spool(s->intake))},
        {"damaged_objects", c->damaged_objects},
        {"flash_bytes", intake_flash_bytes(s->intake)},
        {"delivered_through", c->done},
        {"time_ms", now},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (w != NULL) {
            json_write_u64(w, rows[i].name, rows[i].value);
        } else {
            buf_printf(out, "godwit_edge_%s %llu\n", rows[i].name,
                       (unsigned long long)rows[i].value);
        }
    }
    keep_figures(s->options.keep, out, w);
}

/* The spool's state as a JSON object. */
static void local_s3_status(struct local_s3 *s, struct buf *out)
{
    struct json_writer w = json_write_start(out);

    json_write_text(&w, "version", GODWIT_VERSION);
    put_figures(s, out, &w);
    if (s->options.sync == NULL) {
        json_write_text(&w, "waiting_reason", "the device is not enrolled");
    }
    s->options.status(s->options.arg, &w);
    json_write_finish(&w);
    buf_char(out, '\n');
}

static void flush(struct request *r)
{
    const struct local_s3_options *o = &r->s3->options;

    if (o->sync == NULL) {
        local_fail(r, ERR_UNAVAILABLE,
                   "this device cannot deliver: it is not enrolled");
        return;
    }
    r->flushing = true;
    o->flush(o->arg);
    sync_flush(o->sync, on_settled, r);
}

static void trigger(struct request *r, struct buf *out)
{
    struct trigger t = TRIGGER_DEFAULT;
    char text[KEEP_ID_TEXT];
    struct err err = {{0}};
    struct trigger_answer answer = {0};
    struct json_writer w;
    int code = trigger_read_query(&t, r->x->head.query, &err);

    if (code == 0) {
        code = trigger_read_json(&t, r->body.data, r->body.len, &err);
    }
    if (code == 0) {
        code = keep_trigger(r->s3->options.keep, &t, &answer, &err);
    }
    if (code != 0) {
        local_fail(r, code, err.text);
        return;
    }
    w = json_write_start(out);
    json_write_text(&w, "id", keep_id_format(answer.id, text));
    if (answer.warning != NULL) {
        json_write_text(&w, "warning", answer.warning);
    }
    json_write_finish(&w);
    buf_char(out, '\n');
    http_answer(r->x, 200, "Content-Type: application/json\r\n", out->data,
                out->len);
}

static void own_path(struct request *r)
{
    const struct http_head *h = &r->x->head;
    bool get = strcmp(h->method, "GET") == 0;
    struct buf b = {0};

    if (get && strcmp(h->path, "/-/status") == 0) {
        local_s3_status(r->s3, &b);
        http_answer(r->x, 200, "Content-Type: application/json\r\n", b.data,
                    b.len);
    } else if (get && strcmp(h->path, "/-/metrics") == 0) {
        put_figures(r->s3, &b, NULL);
        http_answer(r->x, 200, "Content-Type: text/plain; version=0.0.4\r\n",
                    b.data, b.len);
    } else if (get && strcmp(h->path, "/-/ready") == 0) {
        http_answer(r->x, 200, "", NULL, 0);
    } else if (strcmp(h->method, "POST") == 0 &&
               strcmp(h->path, "/-/flush") == 0) {
        flush(r);
    } else if (strcmp(h->method, "POST") == 0 &&
               strcmp(h->path, "/-/trigger") == 0) {
        trigger(r, &b);
    } else if (text_starts(h->path, "/-/refused")) {
        local_refused(r, h->path + strlen("/-/refused"));
    } else {
        local_error(r, 404, "NoSuchKey", "the agent's API has no such path");
    }
    buf_free(&b);
}

/* ---- the handler ---- */

static bool begins_with_bucket(const char *path, const char *place)
{
    size_t len = strcspn(path, "/");

    return place != NULL && strncmp(path, place, len) == 0 && place[len] == '/';
}

/* Any other host name may be just a name of the agent. So may this one, if the
 * path names the device's bucket too. */
static bool host_names_bucket(const struct request *r, const char *path)
{
    const char *host = http_field(&r->x->head, "Host");

    return host != NULL && text_starts(host, "this-device.") &&
           !begins_with_bucket(path, BACKLOG_OWN_PLACE) &&
           !begins_with_bucket(path, r->s3->options.below);
}

/* "/BUCKET" or "/BUCKET/KEY", unless the bucket is in the host name. */
static int parse_path(struct request *r, struct err *err)
{
    const char *path = r->x->head.path + 1;
    const char *slash;

    if (host_names_bucket(r, path)) {
        buf_str(&r->name, BACKLOG_OWN_PLACE);
    }
    if (!text_uri_decode(&r->name, path, strlen(path)) || r->name.len == 0 ||
        memchr(r->name.data, '\0', r->name.len) != NULL ||
        !text_utf8(r->name.data, r->name.len)) {
        return err_set(err, ERR_BAD_INPUT, "the path is not /BUCKET/KEY");
    }
    slash = memchr(r->name.data, '/', r->name.len);
    r->bucket_len =
        slash != NULL ? (size_t)(slash - (char *)r->name.data) : r->name.len;
    if (slash != NULL && r->bucket_len + 1 == r->name.len) {
        r->name.len--; /* "/BUCKET/" */
    }
    if (r->bucket_len < BUCKET_MIN || r->bucket_len > BUCKET_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "a bucket's name must have %d to %d characters",
                       BUCKET_MIN, BUCKET_MAX);
    }
    for (size_t i = 0; i < r->bucket_len; i++) {
        char c = (char)r->name.data[i];
        bool fine = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
                    ((c == '-' || c == '.') && i > 0);
        if (!fine) {
            return err_set(
                err, ERR_BAD_INPUT,
                "a bucket's name may only have a-z, 0-9, '-' and '.'");
        }
    }
    return 0;
}

/* A program that names a former owner's place goes on, for the new owner. */
static void follow_handover(struct request *r)
{
    const struct local_s3_options *o = &r->s3->options;
    const char *name = (const char *)r->name.data;
    const char *former = o->sync != nullptr
                             ? sync_former_place(o->sync, name, r->name.len)
                             : nullptr;
    struct buf real = {};

    if (former != nullptr &&
        backlog_rename(former, o->below, name, r->name.len, &real)) {
        buf_free(&r->name);
        r->name = real;
        r->bucket_len = strcspn(o->below, "/");
    }
}

/* Replaces a relative name by the real one, once the device has a place. */
static void resolve_name(struct request *r)
{
    const struct sync *sync = r->s3->options.sync;
    char *bucket =
        mem_printf("%.*s/", (int)r->bucket_len, (char *)r->name.data);
    struct buf real = {0};

    if (sync != NULL &&
        backlog_is_relative(sync_place(sync), bucket, strlen(bucket))) {
        r->place = sync_place(sync);
        if (backlog_rename("", r->place, (char *)r->name.data, r->name.len,
                           &real)) {
            buf_free(&r->name);
            r->name = real;
            r->bucket_len = strcspn(r->place, "/");
        }
    }
    free(bucket);
}

static void route_bucket(struct request *r)
{
    static const char location[] =
        "<LocationConstraint "
        "xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"/>\n";
    const struct http_head *h = &r->x->head;
    bool get = strcmp(h->method, "GET") == 0;

    /* Clients ask for a bucket and its region before they upload to it. */
    if (strcmp(h->method, "HEAD") == 0) {
        http_answer(r->x, 200, "", NULL, 0);
    } else if (get && names_have(STRINGS("location", "location="), h->query)) {
        http_answer(r->x, 200, "Content-Type: application/xml\r\n", location,
                    strlen(location));
    } else if (get) {
        list_objects(r);
    } else {
        local_error(r, 501, "NotImplemented",
                    "the agent can only list a bucket; delete objects one by "
                    "one, and manage buckets on the cluster");
    }
}

/* What the cluster would refuse is refused before it is taken. */
static bool may_change(struct request *r)
{
    const char *below = r->s3->options.below;
    size_t len = below != NULL ? strlen(below) : 0;

    if (below == NULL ||
        (r->name.len > len && memcmp(r->name.data, below, len) == 0)) {
        return true;
    }
    local_error(r, 403, "AccessDenied",
                "this device may only write and delete below its own prefix "
                "(godwit-edge status shows the prefix in the field `below`)");
    return false;
}

static void route_object(struct request *r)
{
    const struct http_head *h = &r->x->head;

    if (local_parts_route(r)) {
        if (may_change(r)) {
            local_parts_begin(r);
        }
    } else if (*h->query != '\0' && (strncmp(h->query, "x-id=", 5) != 0 ||
                                     strchr(h->query, '&') != NULL)) {
        /* SDKs name the operation; all else would ask for another one. */
        local_error(r, 501, "NotImplemented",
                    "the agent does not support these query parameters");
    } else if (strcmp(h->method, "PUT") == 0) {
        r->offers = true;
        if (may_change(r)) {
            local_put_begin(r);
        }
    } else if (strcmp(h->method, "DELETE") != 0 &&
               strcmp(h->method, "GET") != 0 &&
               strcmp(h->method, "HEAD") != 0) {
        local_error(r, 405, "MethodNotAllowed",
                    "the agent supports only PUT, GET, HEAD and DELETE");
    } /* the rest once the request is whole */
}

static void on_begin(void *arg, struct http_exchange *x)
{
    struct request *r = mem_alloc(sizeof *r);
    struct err err;

    r->s3 = arg;
    r->x = x;
    x->user = r;
    if (!local_admit(r) || strncmp(x->head.path, "/-/", 3) == 0) {
        return;
    }
    if (parse_path(r, &err) != 0 || local_chunked_begin(r, &err) != 0) {
        local_fail(r, ERR_BAD_INPUT, err.text);
        return;
    }
    resolve_name(r);
    follow_handover(r);
    if (r->bucket_len < r->name.len) {
        route_object(r);
    }
}

void local_body(struct request *r, const uint8_t *p, size_t len)
{
    checksum_update(r->checksum, p, len);
    if (r->parts != NULL) {
        local_parts_body(r, p, len);
    } else if (r->put != NULL) {
        local_put_body(r, p, len);
    } else if (r->body.len <= TRIGGER_JSON_MAX) {
        buf_append(&r->body, p, len);
    }
}

static void on_body(void *arg, struct http_exchange *x, const uint8_t *p,
                    size_t len)
{
    struct request *r = x->user;

    (void)arg;
    if (r->chunks != NULL) {
        local_chunked_body(r, p, len);
    } else {
        local_body(r, p, len);
    }
}

static void on_end(void *arg, struct http_exchange *x)
{
    struct request *r = x->user;

    (void)arg;
    if (!local_chunked_end(r) || !local_checked(r, r->checksum)) {
        return;
    }
    if (r->parts != NULL) {
        local_parts_end(r);
    } else if (r->put != NULL) {
        local_put_end(r);
    } else if (strncmp(x->head.path, "/-/", 3) == 0) {
        own_path(r);
    } else if (r->bucket_len == r->name.len) {
        route_bucket(r);
    } else if (strcmp(x->head.method, "DELETE") == 0) {
        if (may_change(r)) {
            delete_object(r);
        }
    } else {
        get_object(r, strcmp(x->head.method, "HEAD") == 0);
    }
}

static void on_done(void *arg, struct http_exchange *x)
{
    struct request *r = x->user;

    (void)arg;
    if (r == NULL) {
        return;
    }
    if (r->waiting) {
        intake_forget(r->s3->intake, r);
    }
    if (r->flushing) {
        sync_forget(r->s3->options.sync, r);
    }
    if (r->s3->options.fetch != NULL) {
        fetch_forget(r->s3->options.fetch, r);
    }
    local_parts_done(r);
    checksum_free(r->checksum);
    free(r->chunks);
    intake_put_abort(r->put);
    intake_read_close(r->read);
    intake_envelope_close(r->envelope);
    cache_read_close(r->cached);
    buf_free(&r->body);
    buf_free(&r->name);
    free(r);
    x->user = NULL;
}

struct local_s3 *local_s3_new(struct intake *in,
                              const struct local_s3_options *options,
                              struct http_handler *handler)
{
    struct local_s3 *s = mem_alloc(sizeof *s);

    s->intake = in;
    s->options = *options;
    local_parts_init(s);
    *handler = (struct http_handler){.arg = s,
                                     .begin = on_begin,
                                     .body = on_body,
                                     .end = on_end,
                                     .done = on_done};
    return s;
}

void local_s3_free(struct local_s3 *s)
{
    if (s != NULL) {
        local_parts_free(s);
    }
    free(s);
}
