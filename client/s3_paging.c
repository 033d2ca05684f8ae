#include "client/s3_paging.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "client/s3_internal.h"

#define MINIO_CACHE "[minio_cache:" /* follows the key in MinIO's markers */

/* ---- the order of a page ---- */

/* A marker need not be a key: MinIO appends the name of its cache to it. */
bool s3_versions_go_on(const struct s3_versions *v, const char *key)
{
    return v->next_key != NULL &&
           (strcmp(v->next_key, key) == 0 ||
            (v->count > 0 && v->prefix_count == 0 &&
             strcmp(v->items[v->count - 1].key, key) == 0));
}

/* Returns true if @a certainly belongs before @b in a listing. */
static bool precedes(const struct s3_version *a, const struct s3_version *b)
{
    int order = strcmp(a->key, b->key);

    if (order != 0) {
        return order < 0;
    }
    return a->is_latest != b->is_latest ? a->is_latest
                                        : a->time_ms > b->time_ms;
}

static size_t next_of_kind(const struct s3_versions *v, size_t at, bool marker)
{
    while (at < v->count && v->items[at].is_marker != marker) {
        at++;
    }
    return at;
}

void s3_versions_interleave(struct s3_versions *v)
{
    size_t version = next_of_kind(v, 0, false);
    size_t marker = next_of_kind(v, 0, true);
    struct s3_version *merged;

    if (marker == v->count || next_of_kind(v, marker, false) < v->count) {
        return; /* there are no markers, or the store has placed them */
    }
    merged = mem_calloc(v->count, sizeof *merged);
    for (size_t i = 0; i < v->count; i++) {
        if (version == v->count ||
            (marker < v->count &&
             precedes(&v->items[marker], &v->items[version]))) {
            merged[i] = v->items[marker++];
        } else {
            merged[i] = v->items[version];
            version = next_of_kind(v, version + 1, false);
        }
    }
    free(v->items);
    v->items = merged;
}

/* ---- markers ---- */

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

/* Returns the highest key or prefix of @page, or "". */
static const char *highest_name(const struct s3_versions *page)
{
    const char *name = "";

    for (size_t i = 0; i < page->count; i++) {
        if (strcmp(page->items[i].key, name) > 0) {
            name = page->items[i].key;
        }
    }
    for (size_t i = 0; i < page->prefix_count; i++) {
        if (strcmp(page->prefixes[i], name) > 0) {
            name = page->prefixes[i];
        }
    }
    return name;
}

static size_t key_len_of(const char *marker)
{
    const char *cache = strstr(marker, MINIO_CACHE);

    return cache != NULL ? (size_t)(cache - marker) : strlen(marker);
}

static bool names(const char *marker, const char *key)
{
    return text_starts(marker, key) && key_len_of(marker) == strlen(key);
}

void s3_paging_decode_marker(struct s3_versions *page)
{
    const char *last = highest_name(page);
    char *sent = page->next_key;
    char *decoded = sent != NULL ? s3_url_text(sent) : NULL;

    if (decoded == NULL || names(sent, last)) {
        free(decoded);
        return;
    }
    /* The marker is of an entry that the store has passed over, and nothing
     * shows which reading is meant. The last entry is a safe place to go on. */
    if (strcmp(sent, decoded) != 0 && !names(decoded, last) &&
        strstr(decoded, MINIO_CACHE) == NULL && page->count > 0 &&
        strcmp(page->items[page->count - 1].key, last) == 0) {
        free(decoded);
        decoded = mem_strdup(last);
        free(page->next_version);
        page->next_version = mem_strdup(page->items[page->count - 1].version);
    }
    page->next_key = decoded;
    free(sent);
}

bool s3_paging_advances(const struct s3_list_versions *asked,
                        const struct s3_versions *page)
{
    char *from, *to;
    int order;

    if (asked->after_key == NULL || page->next_key == NULL) {
        return true;
    }
    from = mem_strndup(asked->after_key, key_len_of(asked->after_key));
    to = mem_strndup(page->next_key, key_len_of(page->next_key));
    order = strcmp(to, from);
    free(from);
    free(to);
    if (order != 0) {
        return order > 0;
    }
    return strcmp(or_empty(asked->after_version),
                  or_empty(page->next_version)) != 0;
}

/* ---- repeats ---- */

static void drop_prefix(const char *name, char **prefixes, size_t *count)
{
    if (*count > 0 && strcmp(prefixes[0], name) == 0) {
        free(prefixes[0]);
        memmove(prefixes, prefixes + 1, --*count * sizeof *prefixes);
    }
}

/* Returns how many entries lie up to and including the one that the markers of
 * @asked name. A key alone names the last of its versions. */
static size_t count_to_marker(const struct s3_list_versions *asked,
                              const struct s3_versions *page)
{
    const char *id = or_empty(asked->after_version);

    for (size_t n = page->count; n > 0; n--) {
        const struct s3_version *v = &page->items[n - 1];
        if (strcmp(v->key, asked->after_key) == 0 &&
            (id[0] == '\0' || strcmp(v->version, id) == 0)) {
            return n;
        }
    }
    return 0;
}

/* Only the marker's own key is looked at. A lower key proves no repeat, because
 * SeaweedFS does not fill its pages in the order of the keys. */
void s3_paging_drop_repeats(const struct s3_list_versions *asked,
                            struct s3_versions *page)
{
    struct s3_versions repeats = {.count = 0};
    size_t end, kept = 0;

    if (asked->after_key == NULL) {
        return;
    }
    drop_prefix(asked->after_key, page->prefixes, &page->prefix_count);
    if (count_to_marker(asked, page) == 0) {
        return;
    }
    s3_versions_interleave(page);
    end = count_to_marker(asked, page);
    repeats.items = mem_calloc(end, sizeof *repeats.items);
    for (size_t i = 0; i < page->count; i++) {
        if (i < end && strcmp(page->items[i].key, asked->after_key) == 0) {
            repeats.items[repeats.count++] = page->items[i];
        } else {
            page->items[kept++] = page->items[i];
        }
    }
    page->count = kept;
    s3_versions_free(&repeats);
}

void s3_paging_drop_name(const char *name, struct s3_page *page)
{
    struct s3_object *first = page->objects;

    drop_prefix(name, page->prefixes, &page->prefix_count);
    if (page->object_count > 0 && strcmp(first->key, name) == 0) {
        free(first->key);
        free(first->etag);
        buf_free(&first->headers);
        memmove(first, first + 1, --page->object_count * sizeof *first);
    }
}
