#include "store/follow/place.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/tables/history/command_follow.h"

#define FOLDER "godwit-catalogue/"
#define PLAIN_CHARACTERS                                   \
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" \
    "0123456789-_./"
/* One may leave delete markers, the next removes these, the last finds none. */
#define REMOVE_PASSES 3

int place_init(struct place *p, const char *path, struct err *err)
{
    size_t len = strlen(path), bucket = strcspn(path, "/");
    char *closed = mem_printf("/%s/", path);
    bool good = len <= META_FOLLOW_PATH_MAX &&
                strspn(path, PLAIN_CHARACTERS) == len &&
                strstr(closed, "//") == NULL && strstr(closed, "/.") == NULL;

    if (good) {
        *p = (struct place){
            .bucket = mem_strndup(path, bucket),
            .prefix = mem_printf("%s" FOLDER, closed + bucket + 2)};
    }
    free(closed);
    return good ? 0
                : err_set(err, ERR_BAD_INPUT,
                          "expected BUCKET or BUCKET/PREFIX, with at most %d "
                          "letters, digits and characters of \"-_./\", and no "
                          "part that is empty or begins with a dot",
                          META_FOLLOW_PATH_MAX);
}

void place_free(struct place *p)
{
    free(p->bucket);
    free(p->prefix);
    *p = (struct place){.client = NULL};
}

char *place_key(const struct place *p, const char *name)
{
    return mem_printf("%s%s", p->prefix, name);
}

/* Frees @key. */
static int finish(int rc, const char *verb, char *key, struct err *err)
{
    if (rc != 0) {
        err_wrap(err, rc, "%s %s", verb, key);
    }
    free(key);
    return rc;
}

int place_put(struct place *p, const char *name, const struct buf *piece,
              struct err *err)
{
    char *key = place_key(p, name);
    const struct s3_put put = {
        .bucket = p->bucket,
        .key = key,
        .body = {.data = piece->data, .size = piece->len}};

    return finish(s3_client_put_object(p->client, &put, NULL, err), "put", key,
                  err);
}

static int collect(void *out, const void *p, size_t len, struct err *err)
{
    buf_append(out, p, len);
    return ((struct buf *)out)->len <= PIECE_BYTES_MAX
               ? 0
               : err_set(err, ERR_CORRUPT, "is too large for a piece");
}

int place_get(struct place *p, const char *name, const char *version,
              struct buf *out, struct err *err)
{
    char *key = place_key(p, name);
    const struct s3_get get = {.bucket = p->bucket,
                               .key = key,
                               .version = version,
                               .sink = collect,
                               .arg = out};

    buf_clear(out);
    return finish(s3_client_get_object(p->client, &get, err), "get", key, err);
}

/* ---- listing ---- */

static int between(struct place *p, struct err *err)
{
    return p->between != NULL ? p->between(p->arg, err) : 0;
}

/* Gets the next page of current objects, in the form of versions without ids.
 */
static int list_current(struct place *p, const char *prefix, const char *token,
                        struct s3_versions *out, struct err *err)
{
    const struct s3_list l = {
        .bucket = p->bucket, .prefix = prefix, .token = token};
    struct s3_page page;
    int rc = s3_client_list_objects(p->client, &l, &page, err);

    if (rc != 0) {
        return rc;
    }
    *out = (struct s3_versions){
        .items = mem_calloc(page.object_count + 1, sizeof *out->items),
        .count = page.object_count,
        .next_key = page.next != NULL ? mem_strdup(page.next) : NULL};
    for (size_t i = 0; i < out->count; i++) {
        out->items[i].key = mem_strdup(page.objects[i].key);
        out->items[i].is_latest = true;
    }
    s3_page_free(&page);
    return 0;
}

typedef int page_fn(struct place *p, const struct s3_versions *page, void *arg,
                    struct err *err);

/* Calls @fn for each page of the objects whose names begin with @start. */
static int walk(struct place *p, const char *start, bool versions, page_fn *fn,
                void *arg, struct err *err)
{
    char *prefix = place_key(p, start);
    struct s3_versions page = {.count = 0};
    int rc;

    do {
        const struct s3_list_versions l = {.bucket = p->bucket,
                                           .prefix = prefix,
                                           .after_key = page.next_key,
                                           .after_version = page.next_version};
        struct s3_versions next = {.count = 0};
        rc = between(p, err);
        if (rc == 0 && versions) {
            rc = s3_client_list_versions(p->client, &l, &next, err);
            versions = page.next_key != NULL ||
                       (rc != ERR_UNSUPPORTED && rc != ERR_DENIED);
            p->hides_versions = !versions;
            rc = versions ? rc : 0;
        }
        if (rc == 0 && !versions) {
            rc = list_current(p, prefix, page.next_key, &next, err);
        }
        s3_versions_free(&page);
        if (rc == 0) {
            page = next;
            rc = fn(p, &page, arg, err);
        }
    } while (rc == 0 && page.next_key != NULL);
    s3_versions_free(&page);
    return finish(rc, "in", prefix, err);
}

/* ---- chains ---- */

/* What the listing shows of a chain. */
struct seen {
    struct chain chain;
    uint64_t bases, logs;
    char last[PIECE_NAME_MAX];
    char *version; /* of @last; NULL: the current one */
};
struct listing {
    struct seen *items;
    size_t count;
};

static struct seen *seen_of(struct listing *l, const char *name)
{
    for (size_t i = l->count; i-- > 0;) {
        if (text_starts(name, l->items[i].chain.id)) {
            return &l->items[i];
        }
    }
    l->items = mem_realloc(l->items, (l->count + 1) * sizeof *l->items);
    l->items[l->count] = (struct seen){.bases = 0};
    memcpy(l->items[l->count].chain.id, name, CHAIN_ID_LEN);
    return &l->items[l->count++];
}

/* Objects that are no pieces are somebody else's. */
static enum piece_kind kind_of(const struct place *p, const char *key,
                               uint64_t *number)
{
    return text_starts(key, p->prefix)
               ? piece_kind(key + strlen(p->prefix), number)
               : PIECE_NONE;
}

static int see_page(struct place *p, const struct s3_versions *page,
                    void *listing, struct err *err)
{
    (void)err;
    for (size_t i = 0; i < page->count; i++) {
        const struct s3_version *v = &page->items[i];
        uint64_t number = 0;
        enum piece_kind kind = kind_of(p, v->key, &number);
        const char *name;
        struct seen *s;
        if (kind == PIECE_NONE || v->is_marker) {
            continue;
        }
        name = v->key + strlen(p->prefix);
        s = seen_of(listing, name);
        if (strcmp(name, s->last) > 0) {
            snprintf(s->last, sizeof s->last, "%s", name);
            free(s->version);
            s->version = v->is_latest ? NULL : mem_strdup(v->version);
        }
        if (v->is_latest) {
            s->bases += kind == PIECE_BASE;
            s->logs += kind == PIECE_LOG;
            s->chain.has_head = s->chain.has_head || kind == PIECE_HEAD;
        }
        if (v->is_latest && kind == PIECE_LOG && number >= s->chain.logs) {
            s->chain.logs = number + 1;
        }
    }
    return 0;
}

static int get_label(struct place *p, const char *name, const char *version,
                     struct piece_label *out, struct err *err)
{
    struct buf piece = {0};
    int rc = between(p, err);

    rc = rc == 0 ? place_get(p, name, version, &piece, err) : rc;
    rc = rc == 0 ? piece_read_label(&piece, out, err) : rc;
    buf_free(&piece);
    return rc;
}

static int read_chain(struct place *p, struct seen *s, struct err *err)
{
    struct chain *c = &s->chain;
    char head[PIECE_NAME_MAX];
    int rc = 0;

    piece_head_name(c->id, head);
    if (c->has_head && (rc = get_label(p, head, NULL, &c->last, err)) == 0) {
        c->made_ms = c->last.written_ms;
        c->complete = s->bases == c->last.bases;
        for (unsigned i = 0; i < c->last.partitions; i++) {
            c->first_changes[i] = c->last.points[i].index;
        }
    }
    if (rc == 0 && !(c->has_head && strcmp(head, s->last) == 0)) {
        rc = get_label(p, s->last, s->version, &c->last, err);
    }
    c->has_gap = s->logs != c->logs;
    c->readable = rc == 0;
    return rc == ERR_CORRUPT || rc == ERR_VERSION ? 0 : rc;
}

/* Clocks count last, because they may have been wrong. */
static int by_age(const void *one, const void *other)
{
    const struct chain *a = one, *b = other;
    const uint64_t x[] = {a->last.era, a->last.entry, a->made_ms};
    const uint64_t y[] = {b->last.era, b->last.entry, b->made_ms};

    for (size_t i = 0; i < sizeof x / sizeof x[0]; i++) {
        if (x[i] != y[i]) {
            return x[i] < y[i] ? -1 : 1;
        }
    }
    return strcmp(a->id, b->id);
}

int place_chains(struct place *p, bool versions, struct chains *out,
                 struct err *err)
{
    struct listing l = {.count = 0};
    int rc = walk(p, "", versions, see_page, &l, err);

    out->items = mem_calloc(l.count + 1, sizeof *out->items);
    out->count = l.count;
    for (size_t i = 0; i < l.count; i++) {
        rc = rc == 0 ? read_chain(p, &l.items[i], err) : rc;
        out->items[i] = l.items[i].chain;
        free(l.items[i].version);
    }
    qsort(out->items, out->count, sizeof *out->items, by_age);
    free(l.items);
    return rc;
}

struct census {
    uint64_t logs, found;
};

static int count_page(struct place *p, const struct s3_versions *page,
                      void *census, struct err *err)
{
    struct census *c = census;

    (void)err;
    for (size_t i = 0; i < page->count; i++) {
        uint64_t number = 0;
        enum piece_kind kind = kind_of(p, page->items[i].key, &number);
        bool is_later = kind == PIECE_LOG && number >= c->logs;
        c->found += kind != PIECE_NONE && !is_later;
    }
    return 0;
}

int place_check_chain(struct place *p, const char *chain, uint64_t bases,
                      uint64_t logs, struct err *err)
{
    const uint64_t heads = 1;
    struct census c = {.logs = logs};
    int rc = walk(p, chain, false, count_page, &c, err);

    if (rc == 0 && c.found < bases + heads + logs) {
        return err_set(err, ERR_CORRUPT, "%s%s: lacks objects", p->prefix,
                       chain);
    }
    return rc == ERR_NO_BUCKET ? ERR_CORRUPT : rc;
}

/* ---- removing ---- */

struct removal {
    bool first; /* pass */
    size_t found;
};

/* A bucket without versions takes a page in one request. What that fails to
 * delete is tried again singly in the next pass, which has the reason. */
static int remove_page(struct place *p, const struct s3_versions *page,
                       void *arg, struct err *err)
{
    const char **keys = mem_calloc(page->count + 1, sizeof *keys);
    struct removal *r = arg;
    size_t count = 0, failures;
    uint64_t number;
    int rc = 0;

    for (size_t i = 0; i < page->count && rc == 0; i++) {
        const struct s3_version *v = &page->items[i];
        if (kind_of(p, v->key, &number) == PIECE_NONE) {
            continue;
        }
        r->found++;
        if (r->first && count < S3_CLIENT_DELETE_MAX &&
            (v->version == NULL || strcmp(v->version, "null") == 0)) {
            keys[count++] = v->key;
        } else if ((rc = between(p, err)) == 0) {
            rc = s3_client_delete_version(p->client, p->bucket, v->key,
                                          v->version, err);
        }
    }
    if (rc == 0 && count > 0) {
        s3_client_delete_objects(p->client, p->bucket, keys, count, NULL, NULL,
                                 &failures, err);
    }
    free(keys);
    return rc;
}

int place_remove(struct place *p, const char *chain, struct err *err)
{
    CHECK(chain[0] != '\0'); /* which would be every chain */
    for (int pass = 0; pass < REMOVE_PASSES; pass++) {
        struct removal r = {.first = pass == 0};
        int rc = walk(p, chain, true, remove_page, &r, err);
        if (rc != 0 || r.found == 0) {
            return rc == 0 ? 0 : err_wrap(err, rc, "delete");
        }
    }
    return err_set(err, ERR_IO, "%s%s: is still listed after its deletion",
                   p->prefix, chain);
}
