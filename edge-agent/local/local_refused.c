/* local_refused.c: lists, exports and drops the objects that are set aside. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "edge-agent/local/local_request.h"
#include "edge-agent/spool/spool_index.h"
#include "edge-agent/spool/spool_refused.h"

#define PAGE_BYTES (64U * 1024) /* a listing ends after so many */

static const char json_type[] = "Content-Type: application/json\r\n";

static void put_metadata(const struct spool_object *o, struct buf *out)
{
    struct intake_meta m;

    buf_str(out, "\"metadata\":{");
    if (intake_meta_read(o, &m, NULL) == 0) {
        for (size_t i = 0; i < m.count; i++) {
            put_json_member(out, m.pairs[2 * i], m.pairs[2 * i + 1],
                            i + 1 == m.count);
        }
        buf_str(out, "},\"headers\":{");
        for (size_t i = 0; i < m.header_count; i++) {
            put_json_member(out, m.headers[2 * i], m.headers[2 * i + 1], false);
        }
        put_json_member(
            out, "Content-Type",
            m.content_type != NULL ? m.content_type : "binary/octet-stream",
            true);
        intake_meta_free(&m);
    }
    buf_str(out, "},");
}

/* An object that cannot be read is listed without its key. */
static void put_object(struct spool *s, const struct index_entry *e,
                       uint64_t behind, struct buf *out)
{
    struct spool_object o;
    struct buf text = {0};

    buf_char(out, '{');
    put_json_u64(out, "id", e->id, false);
    if (spool_get(s, e->id, &o, &text, NULL) == 0) {
        char *key = mem_strndup(o.key, o.key_len);
        put_json_member(out, "key", key, false);
        put_json_u64(out, "time_ms", o.time_ms, false);
        put_json_u64(out, "size", o.plain_size, false);
        put_metadata(&o, out);
        free(key);
    }
    put_json_bool(out, "delete", e->kind == SPOOL_DELETE, false);
    if (e->refusal != 0) {
        put_json_member(out, "reason", spool_refusal(s, e), true);
    } else {
        put_json_u64(out, "waits_for", behind, true);
    }
    buf_char(out, '}');
    buf_free(&text);
}

struct page {
    struct spool *spool;
    struct buf objects;
};

static bool add_to_page(void *arg, const struct index_entry *e, uint64_t behind)
{
    struct page *p = arg;

    buf_str(&p->objects, p->objects.len > 0 ? "," : "");
    put_object(p->spool, e, behind, &p->objects);
    return p->objects.len < PAGE_BYTES;
}

static void list(struct request *r)
{
    struct page page = {.spool = intake_spool(r->s3->intake)};
    bool bad = false;
    char *text = local_parameter(r->x->head.query, "after", &bad);
    struct buf b = {0};
    uint64_t after = 0;

    if (bad || (*text != '\0' && !text_u64(text, &after))) {
        local_fail(r, ERR_BAD_INPUT, "after: must be the id of an object");
    } else {
        buf_str(&b, "{\"objects\":[");
        spool_refused_walk(page.spool, after, add_to_page, &page);
        buf_append(&b, page.objects.data, page.objects.len);
        buf_str(&b, "]}\n");
        http_answer(r->x, 200, json_type, b.data, b.len);
    }
    buf_free(&page.objects);
    buf_free(&b);
    free(text);
}

static int pull(struct http_exchange *x, struct buf *out, bool *more)
{
    struct request *r = x->user;

    return intake_envelope_next(r->envelope, out, more, NULL);
}

static void get(struct request *r, uint64_t id)
{
    const struct index_entry *e =
        spool_index_get(spool_held(intake_spool(r->s3->intake)), id);
    struct err err;
    uint64_t size = 0;
    int code =
        e != NULL && e->refusal != 0
            ? intake_envelope_open(r->s3->intake, id, &r->envelope, &size, &err)
            : err_set(&err, ERR_NOT_FOUND, "no refused object has this id");

    if (code != 0) {
        local_fail(r, code, err.text);
    } else {
        http_answer_stream(r->x, 200, "", size, pull);
    }
}

static void drop(struct request *r, uint64_t id)
{
    const struct local_s3_options *o = &r->s3->options;
    struct err err;
    uint64_t count = 0;
    int code =
        o->drop_refused != NULL
            ? o->drop_refused(o->arg, id, &count, &err)
            : err_set(&err, ERR_NOT_FOUND, "this device is not enrolled");

    if (code != 0) {
        local_fail(r, code, err.text);
    } else {
        char *text =
            mem_printf("{\"dropped\":%llu}\n", (unsigned long long)count);
        http_answer(r->x, 200, json_type, text, strlen(text));
        free(text);
    }
}

void local_refused(struct request *r, const char *rest)
{
    const char *method = r->x->head.method;
    bool all = strcmp(rest, "/all") == 0;
    uint64_t id = 0;

    if (*rest == '\0' && strcmp(method, "GET") == 0) {
        list(r);
    } else if (!all && (*rest != '/' || !text_u64(rest + 1, &id) || id == 0)) {
        local_fail(r, ERR_BAD_INPUT, "expected the id of an object, or all");
    } else if (strcmp(method, "GET") == 0) {
        get(r, id);
    } else if (strcmp(method, "DELETE") == 0) {
        drop(r, id);
    } else {
        local_error(r, 405, "MethodNotAllowed",
                    "refused objects support only GET and DELETE");
    }
}
