#include "meta/tables/objects/meta_cursor.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/mem.h"

#define PAGE 1000 /* the most that a listing gives */

struct meta_cursor meta_cursor_objects(struct meta *m, const char *bucket,
                                       const char *prefix)
{
    return (struct meta_cursor){.query = {.bucket = bucket,
                                          .prefix = prefix,
                                          .delimiter = "",
                                          .after = "",
                                          .max = PAGE},
                                .meta = m,
                                .list = meta_list_objects,
                                .more = true};
}

struct meta_cursor meta_cursor_versions(struct meta *m, const char *bucket,
                                        const char *prefix)
{
    struct meta_cursor c = meta_cursor_objects(m, bucket, prefix);

    c.list = meta_list_versions;
    return c;
}

struct meta_cursor meta_cursor_uploads(struct meta *m, const char *bucket,
                                       const char *prefix)
{
    struct meta_cursor c = meta_cursor_objects(m, bucket, prefix);

    c.list = meta_list_uploads;
    return c;
}

void meta_cursor_limit(struct meta_cursor *c, struct key_scope scope)
{
    c->query.prefix = scope.is_pattern ? "" : scope.text;
    c->query.pattern = scope.is_pattern ? scope.text : nullptr;
}

static void read_page(struct meta_cursor *c)
{
    struct meta_list_query q = c->query;

    if (c->last.name != NULL) {
        q.after = c->last.name;
        q.after_version = c->last.version;
        q.after_upload = c->last.upload;
        q.max = PAGE; /* only the first page may be smaller */
    }
    meta_list_free(&c->page);
    c->at = 0;
    c->rc = c->before_page != NULL ? c->before_page(c->arg, &c->err) : 0;
    if (c->rc == 0) {
        c->rc = c->list(c->meta, &q, &c->page, &c->err);
    }
    c->more = c->page.truncated;
    if (c->more) { /* a copy, because the entry may be moved out */
        const struct meta_list_entry *e = &c->page.entries[c->page.count - 1];
        free(c->last.name);
        c->last.name = mem_strdup(e->name);
        c->last.version = e->version;
        memcpy(c->last.upload, e->upload, sizeof e->upload);
    }
}

const struct meta_list_entry *meta_cursor_peek(struct meta_cursor *c)
{
    if (c->at == c->page.count && c->more) {
        read_page(c);
    }
    return c->at < c->page.count ? &c->page.entries[c->at] : NULL;
}

const struct meta_list_entry *meta_cursor_next(struct meta_cursor *c)
{
    const struct meta_list_entry *e = meta_cursor_peek(c);

    c->at += e != NULL;
    return e;
}

bool meta_cursor_next_page(struct meta_cursor *c, struct meta_list *page)
{
    if (meta_cursor_peek(c) == NULL) {
        return false;
    }
    *page = c->page;
    page->entries += c->at;
    page->count -= c->at;
    c->at = c->page.count;
    return true;
}

bool meta_cursor_move_to(struct meta_cursor *c, struct meta_list *list)
{
    const struct meta_list_entry *e = meta_cursor_next(c);

    if (e != NULL) {
        list->entries = array_grow(list->entries, list->count, sizeof *e);
        list->entries[list->count++] = *e;
        c->page.entries[c->at - 1] = (struct meta_list_entry){.name = NULL};
    }
    return e != NULL;
}

int meta_cursor_error(const struct meta_cursor *c, struct err *err)
{
    return c->rc != 0 ? err_set(err, c->rc, "%s", c->err.text) : 0;
}

bool meta_cursor_at_end(const struct meta_cursor *c)
{
    return c->rc == 0 && c->at == c->page.count && !c->more;
}

void meta_cursor_skip_rest(struct meta_cursor *c)
{
    c->at = c->page.count;
    c->more = false;
}

int meta_cursor_close(struct meta_cursor *c, int rc, struct err *err)
{
    rc = rc != 0 ? rc : meta_cursor_error(c, err);
    if (rc == 0 && !meta_cursor_at_end(c)) {
        rc = err_set(err, ERR_BUSY, "the walk of the bucket was stopped");
    }
    meta_list_free(&c->page);
    free(c->last.name);
    return rc;
}

int meta_scope_has_versions(struct meta *m, const char *bucket,
                            struct key_scope scope, bool *has, struct err *err)
{
    struct meta_cursor c = meta_cursor_versions(m, bucket, "");

    meta_cursor_limit(&c, scope);
    c.query.max = 1;
    bool found = meta_cursor_next(&c) != nullptr;

    meta_cursor_skip_rest(&c);
    int rc = meta_cursor_close(&c, 0, err);

    if (rc != 0 && rc != ERR_NO_BUCKET) {
        return rc;
    }
    *has = found;
    return 0;
}

int meta_bucket_is_empty(struct meta *m, const char *bucket, bool *empty,
                         struct err *err)
{
    struct meta_cursor c = meta_cursor_versions(m, bucket, "");

    c.query.max = 1;
    *empty = meta_cursor_peek(&c) == NULL && meta_cursor_at_end(&c);
    meta_cursor_skip_rest(&c);
    return meta_cursor_close(&c, 0, err);
}

int meta_each_bucket(struct meta *m,
                     int (*fn)(void *arg, const char *bucket, struct err *err),
                     void *arg, struct err *err)
{
    char after[META_BUCKET_MAX + 1] = "";
    size_t count = PAGE;
    int rc = 0;

    while (rc == 0 && count == PAGE) {
        struct meta_bucket *buckets = NULL;
        count = 0;
        rc = meta_buckets(m, after, PAGE, &buckets, &count, err);
        for (size_t i = 0; i < count; i++) {
            memcpy(after, buckets[i].name, sizeof after);
            rc = rc == 0 ? fn(arg, after, err) : rc;
            rc = rc == ERR_NO_BUCKET ? 0 : rc;
            meta_bucket_free(&buckets[i]);
        }
        free(buckets);
    }
    return rc;
}
