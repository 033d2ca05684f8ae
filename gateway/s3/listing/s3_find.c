/* GET /BUCKET?query=EXPRESSION: objects by what the catalogue knows of them.
 *
 * The bucket is walked in the order of its keys, from the prefix on that the
 * request or the expression gives, and each row is judged (find_expr.h). A page
 * ends with its last object, or when it has looked at ROWS_MAX rows: so it may
 * be empty and yet have a next one.
 *
 * s3:ListBucket shows what listings do. Type and metadata of an object need the
 * right to read it, its tags that to read them: without, it has none here.
 * A match that rests on such a lack is marked as "uncertain".
 */
#include <stdlib.h>
#include <string.h>

#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/http/request.h"
#include "gateway/s3/listing/find_expr.h"
#include "gateway/s3/s3_token.h"
#include "meta/tables/objects/meta_cursor.h"
#include "policy/acl.h"
#include "policy/metadata.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_tags.h"
#include "store/store.h"

#define PAGE_MAX 1000
#define ROWS_MAX 10000         /* looked at for one page */
#define BYTES_MAX (256u << 10) /* of an answer, but for its last object */

/* One object while it is judged and shown. */
struct row {
    struct request *request;
    const struct meta_list_entry *entry;
    struct meta_object object; /* borrows from entry */
    bool asked, readable;      /* type and metadata */
    bool tags_asked;
    struct s3_tags tags;
    char *value; /* given last */
};

static bool is_readable(struct row *row)
{
    if (!row->asked) {
        row->asked = true;
        row->readable = s3_listed_allowed(row->request, "s3:GetObject",
                                          row->entry->name, &row->object);
    }
    return row->readable;
}

static const struct s3_tags *tags_of(struct row *row)
{
    const struct meta_list_entry *e = row->entry;

    if (!row->tags_asked) {
        row->tags_asked = true;
        if (e->tags_len > 0 &&
            s3_listed_allowed(row->request, "s3:GetObjectTagging", e->name,
                              &row->object)) {
            s3_tags_stored(e->tags, e->tags_len, &row->tags, NULL);
        }
    }
    return &row->tags;
}

static char *attr_of(const struct row *row, const char *name)
{
    return s3_attrs_get(row->entry->attrs, row->entry->attrs_len, name);
}

static char *type_of(const struct row *row)
{
    char *type = attr_of(row, "content-type");

    return type != NULL ? type : mem_strdup("binary/octet-stream");
}

static const char *text_of(void *arg, enum find_field field, const char *name)
{
    struct row *row = arg;
    char *header;

    if (field == FIND_TAG) {
        return s3_tags_value(tags_of(row), name);
    }
    free(row->value);
    row->value = NULL;
    if (is_readable(row) && field == FIND_TYPE) {
        row->value = type_of(row);
    } else if (row->readable) {
        header = mem_printf(METADATA_HEADER "%s", name);
        row->value = attr_of(row, header);
        free(header);
    }
    return row->value;
}

/* Whether the object has tags must not matter, or the answer would tell it. */
static bool is_hidden(void *arg, enum find_field field)
{
    struct row *row = arg;

    if (field != FIND_TAG) {
        return !is_readable(row);
    }
    return tags_of(row)->count == 0 &&
           !s3_listed_allowed(row->request, "s3:GetObjectTagging",
                              row->entry->name, &row->object);
}

/* ---- what is shown ---- */

static bool put_meta(void *arg, const char *name, const char *value)
{
    if (text_starts(name, METADATA_HEADER)) {
        json_write_text(arg, name + strlen(METADATA_HEADER), value);
    }
    return true;
}

static void show(struct row *row, bool certain, struct json_writer *w)
{
    const struct meta_list_entry *e = row->entry;
    const struct s3_tags *tags = tags_of(row);
    char when[TEXT_TIME_MAX];
    char *type;

    json_write_text(w, "key", e->name);
    json_write_u64(w, "size", e->size_bytes);
    json_write_text(w, "modified", text_iso8601(e->modified_ms, when));
    json_write_text(w, "etag", e->etag);
    if (!certain) {
        json_write_bool(w, "uncertain", true);
    }
    if (is_readable(row)) {
        type = type_of(row);
        json_write_text(w, "type", type);
        free(type);
    }
    json_write_object(w, "meta");
    if (row->readable) {
        s3_attrs_each(e->attrs, e->attrs_len, put_meta, w);
    }
    json_write_end(w);
    json_write_object(w, "tags");
    for (size_t i = 0; i < tags->count; i++) {
        json_write_text(w, tags->list[i].key, tags->list[i].value);
    }
    json_write_end(w);
    json_write_end(w);
}

/* ---- the walk ---- */

struct search {
    struct request *request;
    struct find_expr *expr;
    const char *prefix;
    char *after;     /* the last key looked at */
    uint64_t max;    /* objects of this page */
    uint64_t looked; /* rows */
    uint64_t found;
    struct json_writer json;
    bool uncertain;  /* some match is */
    bool incomplete; /* a match may be missing for the same reason */
    bool done;       /* the bucket has no more */
};

static void judge(struct search *s, const struct meta_list_entry *e)
{
    struct row row = {.request = s->request,
                      .entry = e,
                      .object = {.attrs = e->attrs,
                                 .attrs_len = e->attrs_len,
                                 .tags = e->tags,
                                 .tags_len = e->tags_len}};
    struct find_object o = {e->name,        e->etag, e->size_bytes,
                            e->modified_ms, text_of, &row};

    s->looked++;
    if (find_expr_holds(s->expr, &o)) {
        struct json_writer line = json_write_line(&s->json);
        bool certain = find_expr_surely_holds(s->expr, &o, is_hidden);
        show(&row, certain, &line);
        s->uncertain |= !certain;
        s->found++;
    } else if (!s->incomplete) {
        s->incomplete = !find_expr_surely_fails(s->expr, &o, is_hidden);
    }
    s3_tags_free(&row.tags);
    free(row.value);
}

static bool is_full(const struct search *s)
{
    return s->found >= s->max || s->looked >= ROWS_MAX ||
           s->request->reply_body.len >= BYTES_MAX;
}

static int search(struct search *s, struct err *err)
{
    struct meta_cursor c = meta_cursor_objects(s->request->store->meta,
                                               s->request->bucket, s->prefix);
    const struct meta_list_entry *e = NULL;

    c.query.after = s->after;
    c.query.with_tags = true;
    while (!is_full(s) && (e = meta_cursor_next(&c)) != NULL) {
        judge(s, e);
    }
    s->done = meta_cursor_at_end(&c);
    if (e != NULL) { /* the next request goes on after it */
        free(s->after);
        s->after = mem_strdup(e->name);
        meta_cursor_skip_rest(&c);
    }
    return meta_cursor_close(&c, 0, err);
}

/* False: a reply was made. */
static bool read_params(struct search *s)
{
    struct request *r = s->request;
    const char *prefix = request_param_text(r, "prefix");
    const char *own;
    struct err err = {{0}};

    if (!request_param_u64(r, "max-keys", PAGE_MAX, 1, PAGE_MAX, &s->max)) {
        return false;
    }
    if (find_expr_read(request_param(r, "query"), r->time_ms, &s->expr, &err) !=
        0) {
        return reply_refuse(r, S3_InvalidArgument, "query: %s", err.text);
    }
    own = find_expr_prefix(s->expr);
    s->prefix = text_starts(own, prefix) ? own : prefix;
    return s3_token_param(r, &s->after);
}

void s3_find_objects(struct request *r)
{
    struct search s = {.request = r};
    struct err err = {{0}};
    char *token;
    int rc;

    if (!read_params(&s)) {
        goto out;
    }
    s.json = json_write_start(&r->reply_body);
    json_write_array(&s.json, "objects");
    rc = search(&s, &err);
    if (!request_ok(r, rc, &err)) {
        goto out;
    }
    json_write_end(&s.json);
    if (!s.done) {
        token = s3_token(s.after);
        json_write_text(&s.json, "next", token);
        free(token);
    }
    if (s.uncertain || s.incomplete) {
        json_write_array(&s.json, "notices");
        json_write_text(
            &s.json, NULL,
            s.uncertain ? "some objects match only because tags, types or "
                          "metadata that you may not read count as absent"
                        : "some objects may be missing, because tags, types or "
                          "metadata that you may not read count as absent");
        json_write_end(&s.json);
    }
    json_write_u64(&s.json, "looked", s.looked);
    reply_json_finish(r, 200, &s.json);

out:
    find_expr_free(s.expr);
    free(s.after);
}
