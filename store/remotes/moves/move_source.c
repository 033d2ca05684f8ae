#include "store/remotes/moves/move_source.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_abilities.h"
#include "client/s3_about.h"
#include "client/s3_head.h"
#include "store/objects/tiering/away_remote.h"
#include "store/remotes/moves/move_rules.h"

/* All versions of a key are held in memory, at about 200 bytes each. */
#define KEY_VERSIONS_MAX 1000000
#define REPLACEMENT_CHARACTER "\xef\xbf\xbd" /* U+FFFD */

const char *move_source_id(const struct s3_version *v)
{
    return v->version[0] != '\0' ? v->version : NULL;
}

bool move_source_has_id(const struct s3_version *v)
{
    return v->version[0] != '\0' && strcmp(v->version, "null") != 0;
}

bool move_source_refuses(int rc)
{
    return rc == ERR_DENIED || rc == ERR_UNSUPPORTED || rc == ERR_BAD_INPUT ||
           rc == ERR_NOT_FOUND || rc == ERR_NO_KEY || rc == ERR_NO_BUCKET;
}

/* ---- listing ---- */

static char *unquoted(const char *etag)
{
    size_t len = etag != NULL ? strlen(etag) : 0;

    return len >= 2 && etag[0] == '"' ? mem_strndup(etag + 1, len - 2)
                                      : mem_strdup(len > 0 ? etag : "");
}

static bool has_versions(enum s3_versioning_state state)
{
    return state == S3_VERSIONS_ENABLED || state == S3_VERSIONS_SUSPENDED;
}

static int read_versioning(const struct move_source *s,
                           enum s3_versioning_state *out, struct err *err)
{
    char *document = NULL;
    int rc = s3_client_get_document(s->client, s->bucket, "versioning",
                                    &document, err);

    *out = S3_VERSIONS_UNKNOWN;
    if (rc != 0) {
        return rc == ERR_NOT_FOUND || rc == ERR_UNSUPPORTED ? 0 : rc;
    }
    *out = s3_abilities_versioning(document);
    free(document);
    return 0;
}

/* A listing of objects would hide the older versions of a versioned bucket. */
static int refuse_versioned(const struct move_source *s, struct err *err)
{
    enum s3_versioning_state versioning;
    int rc = read_versioning(s, &versioning, err);

    if (has_versions(versioning)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "the bucket has versioning, but the old store "
                       "cannot list its versions");
    }
    return rc;
}

/* Some stores, such as Google's, give ids without versioning, but a bucket
 * without it can take only null versions. This asks after the listing, because
 * versioning may be enabled at any time. */
static int drop_needless_ids(const struct move_source *s, struct s3_versions *v,
                             struct err *err)
{
    enum s3_versioning_state versioning;
    bool has_ids = false;
    int rc;

    for (size_t i = 0; i < v->count; i++) {
        if (!v->items[i].is_latest || v->items[i].is_marker) {
            return 0;
        }
        has_ids = has_ids || move_source_has_id(&v->items[i]);
    }
    if (!has_ids || s->kind != REMOTE_PLAIN) {
        return 0;
    }
    rc = read_versioning(s, &versioning, err);
    for (size_t i = 0; i < v->count && versioning == S3_VERSIONS_NEVER; i++) {
        v->items[i].version[0] = '\0';
    }
    return move_source_refuses(rc) ? 0 : rc;
}

static void append_objects(const struct s3_page *page, struct s3_versions *all)
{
    all->items = mem_realloc(
        all->items, (all->count + page->object_count + 1) * sizeof *all->items);
    for (size_t i = 0; i < page->object_count; i++) {
        const struct s3_object *o = &page->objects[i];
        all->items[all->count++] =
            (struct s3_version){.key = mem_strdup(o->key),
                                .version = mem_strdup(""),
                                .etag = unquoted(o->etag),
                                .size = o->size,
                                .time_ms = o->time_ms,
                                .is_latest = true};
    }
}

/* For stores without ListObjectVersions. */
static int list_objects(const struct move_source *s, const struct s3_list *l,
                        struct s3_versions *out, bool *more, struct err *err)
{
    struct s3_page page;
    int rc = s3_client_list_objects(s->client, l, &page, err);

    if (rc != 0) {
        return rc;
    }
    append_objects(&page, out);
    *more = page.next != NULL;
    s3_page_free(&page);
    return 0;
}

/* Appends the next answer to @all, whose markers say where it begins. The
 * prefixes are those of the last answer. */
static int list_more(const struct move_source *s, const char *prefix,
                     const char *delimiter, struct s3_versions *all,
                     struct err *err)
{
    struct s3_list_versions l = {.bucket = s->bucket,
                                 .prefix = prefix,
                                 .after_key = all->next_key,
                                 .after_version = all->next_version,
                                 .with_metadata = true,
                                 .delimiter = delimiter};
    struct s3_versions page;
    int rc = s3_client_list_versions(s->client, &l, &page, err);

    /* MinIO makes XML elements of metadata, even if the names are not valid. */
    if (rc == ERR_CORRUPT || rc == ERR_BAD_INPUT || rc == ERR_UNSUPPORTED ||
        rc == ERR_LIMIT) {
        l.with_metadata = false;
        rc = s3_client_list_versions(s->client, &l, &page, err);
    }
    if (rc != 0) {
        return rc;
    }
    s3_versions_interleave(&page);
    all->items = mem_realloc(
        all->items, (all->count + page.count + 1) * sizeof *all->items);
    for (size_t i = 0; i < page.count; i++) {
        struct s3_version *v = &all->items[all->count++];
        *v = page.items[i];
        v->etag = unquoted(v->etag);
        free(page.items[i].etag);
    }
    free(page.items);
    page.items = all->items;
    page.count = all->count;
    all->items = NULL;
    all->count = 0;
    s3_versions_free(all);
    *all = page;
    return 0;
}

/* Returns how many entries precede those of the last key. */
static size_t before_last_key(const struct s3_versions *v)
{
    size_t count = v->count;

    while (count > 0 &&
           strcmp(v->items[count - 1].key, v->items[v->count - 1].key) == 0) {
        count--;
    }
    return count;
}

/* The last key of a truncated listing may have more versions, so it is left for
 * the next page. That page begins after a key, which is still possible when any
 * version has been deleted meanwhile. */
static void drop_last_key(struct s3_versions *v)
{
    size_t kept = before_last_key(v);
    struct s3_versions rest = {.count = v->count - kept};

    rest.items = mem_dup(v->items + kept, rest.count * sizeof *rest.items);
    s3_versions_free(&rest);
    v->count = kept;
}

static int count_answer(unsigned *answers, struct err *err)
{
    return ++*answers > KEY_VERSIONS_MAX / 1000
               ? err_set(err, ERR_LIMIT, "a key has over %d versions",
                         KEY_VERSIONS_MAX)
               : 0;
}

static int list_versions(const struct move_source *s, const char *prefix,
                         const char *after, struct s3_versions *out, bool *more,
                         struct err *err)
{
    unsigned answers = 0;
    int rc;

    out->next_key = after != NULL ? mem_strdup(after) : NULL;
    do {
        rc = list_more(s, prefix, NULL, out, err);
        rc = rc == 0 ? count_answer(&answers, err) : rc;
    } while (rc == 0 && out->next_key != NULL && before_last_key(out) == 0);
    *more = out->next_key != NULL;
    if (rc == 0 && *more) {
        drop_last_key(out);
    }
    return rc;
}

/* Frees the entries of other keys, and the markers. */
static void keep_key(struct s3_versions *v, const char *key)
{
    struct s3_versions kept = {.items =
                                   mem_calloc(v->count + 1, sizeof *v->items)};
    size_t others = 0;

    for (size_t i = 0; i < v->count; i++) {
        if (strcmp(v->items[i].key, key) == 0) {
            kept.items[kept.count++] = v->items[i];
        } else {
            v->items[others++] = v->items[i];
        }
    }
    v->count = others;
    s3_versions_free(v);
    *v = kept;
}

/* Lists all versions of the key @stem, and the first names that begin with it,
 * without looking into folders. */
static int list_near(const struct move_source *s, const char *stem,
                     struct s3_versions *out, struct err *err)
{
    unsigned answers = 0;
    int rc;

    do {
        rc = list_more(s, stem, "/", out, err);
        rc = rc == 0 ? count_answer(&answers, err) : rc;
    } while (rc == 0 && s3_versions_go_on(out, stem));
    return rc;
}

/* ---- pages with gaps ----
 *
 * SeaweedFS 4.18 fills a page in the order of its files, sorts it, and goes on
 * after the last key. It keeps the versions of "a" in the file "a.versions",
 * and visits the folder "a" before "a-b" and "a.b". So a page that ends in
 * "a/x" lacks "a", "a-b/y" and "a.b", and one that ends in "a-b" lacks some or
 * all versions of "a". What a page can lack follows from its last key. */

/* Returns how many entries of @v precede the key @name. */
static size_t count_before(const struct s3_versions *v, const char *name)
{
    size_t count = 0;

    while (count < v->count && strcmp(v->items[count].key, name) < 0) {
        count++;
    }
    return count;
}

/* Swaps the @count entries of @v from @at on with all those of @other. */
static void swap_entries(struct s3_versions *v, size_t at, size_t count,
                         struct s3_versions *other)
{
    struct s3_version *old = mem_calloc(count + 1, sizeof *old);
    size_t rest = v->count - at - count;

    v->items = mem_realloc(v->items, (v->count + other->count) * sizeof *old);
    memcpy(old, v->items + at, count * sizeof *old);
    memmove(v->items + at + other->count, v->items + at + count,
            rest * sizeof *old);
    memcpy(v->items + at, other->items, other->count * sizeof *old);
    v->count = at + other->count + rest;
    free(other->items);
    other->items = old;
    other->count = count;
}

/* Gives @page the versions of @key from @near, if that has more of them. */
static void complete_key(struct s3_versions *page, const char *key,
                         struct s3_versions *near)
{
    size_t at = count_before(page, key), count = 0;

    while (at + count < page->count &&
           strcmp(page->items[at + count].key, key) == 0) {
        count++;
    }
    keep_key(near, key);
    if (near->count > count) {
        swap_entries(page, at, count, near);
    }
}

/* Returns true if a name that begins with @prefix is in @near, or may follow.
 */
static bool may_have(const struct s3_versions *near, const char *prefix)
{
    bool has = near->next_key != NULL && prefix[strlen(prefix) - 1] >= ' ';

    for (size_t i = 0; !has && i < near->count; i++) {
        has = text_starts(near->items[i].key, prefix);
    }
    for (size_t i = 0; !has && i < near->prefix_count; i++) {
        has = text_starts(near->prefixes[i], prefix);
    }
    return has;
}

static int list_gapless(const struct move_source *s, const char *prefix,
                        const char *after, struct s3_versions *out, bool *more,
                        struct err *err);

/* @page ends in the folder @stem. If keys after @after sort between @stem and
 * that folder, this ends @page with the first of them, and sets *@ended. */
static int end_before_folder(const struct move_source *s, const char *stem,
                             const char *after, const struct s3_versions *near,
                             struct s3_versions *page, bool *ended,
                             struct err *err)
{
    int rc = 0;

    for (char c = 1; rc == 0 && !*ended && c < '/'; c++) {
        char *prefix = mem_printf("%s%c", stem, c);
        struct s3_versions gap = {0};
        bool more;
        if (strncmp(prefix, after, strlen(prefix)) >= 0 &&
            may_have(near, prefix)) {
            rc = list_gapless(s, prefix, after, &gap, &more, err);
        }
        *ended = rc == 0 && gap.count > 0;
        if (*ended) {
            size_t at = count_before(page, prefix);
            swap_entries(page, at, page->count - at, &gap);
        }
        s3_versions_free(&gap);
        free(prefix);
    }
    return rc;
}

/* Adds what @page may lack of the keys that begin with the first @len bytes of
 * its key @last. */
static int fill_gap(const struct move_source *s, const char *last, size_t len,
                    const char *after, struct s3_versions *page, bool *ended,
                    struct err *err)
{
    char *stem = mem_strndup(last, len);
    bool enters = last[len] == '/' && strncmp(after, last, len + 1) < 0;
    bool passes = strcmp(after, stem) < 0;
    struct s3_versions near = {0};
    int rc = enters || passes ? list_near(s, stem, &near, err) : 0;

    if (rc == 0 && enters) {
        rc = end_before_folder(s, stem, after, &near, page, ended, err);
    }
    if (rc == 0 && passes) {
        complete_key(page, stem, &near);
    }
    s3_versions_free(&near);
    free(stem);
    return rc;
}

/* Like list_versions. @prefix and @after may be "". */
static int list_gapless(const struct move_source *s, const char *prefix,
                        const char *after, struct s3_versions *out, bool *more,
                        struct err *err)
{
    int rc = list_versions(s, prefix, after[0] != '\0' ? after : NULL, out,
                           more, err);
    bool ended = rc != 0 || !*more || !s->may_skip || out->count == 0;
    char *last = mem_strdup(ended ? "" : out->items[out->count - 1].key);

    /* A store that ignores the prefix must not cause endless recursion. */
    ended = ended || !text_starts(last, prefix);
    for (size_t len = prefix[0] != '\0' ? strlen(prefix) : 1;
         rc == 0 && !ended && len <= strlen(last); len++) {
        if ((unsigned char)last[len] <= '/') {
            rc = fill_gap(s, last, len, after, out, &ended, err);
        }
    }
    free(last);
    return rc;
}

/* ---- what callers list ---- */

static bool is_ascending(const struct s3_versions *page, const char *after)
{
    for (size_t i = 0; i < page->count; i++) {
        if (strcmp(page->items[i].key, after) <= 0) {
            return false;
        }
        after = page->items[i].key;
    }
    return true;
}

int move_source_page(const struct move_source *s, const char *after,
                     struct s3_versions *out, bool *more, struct err *err)
{
    const char *marker = after[0] != '\0' ? after : NULL;
    struct s3_versions page = {0};
    int rc = list_gapless(s, "", after, &page, more, err);

    if (rc == ERR_UNSUPPORTED) {
        const struct s3_list l = {.bucket = s->bucket, .after = marker};
        s3_versions_free(&page);
        rc = refuse_versioned(s, err);
        rc = rc == 0 ? list_objects(s, &l, &page, more, err) : rc;
        if (rc == 0 && (*more || marker != NULL) &&
            !is_ascending(&page, after)) {
            rc = err_set(err, MOVE_ERR_UNORDERED,
                         "the old store does not list its keys in order");
        }
    }
    if (rc == 0 && *more &&
        (page.count == 0 ||
         strlen(page.items[page.count - 1].key) > META_KEY_MAX ||
         strcmp(page.items[page.count - 1].key, after) <= 0)) {
        rc = err_set(err, ERR_CORRUPT,
                     "the old store's listing makes no progress");
    }
    if (rc == 0) {
        rc = drop_needless_ids(s, &page, err);
    }
    if (rc != 0) {
        s3_versions_free(&page);
        return rc;
    }
    *out = page;
    return 0;
}

int move_source_objects(const struct move_source *s, char **token,
                        struct s3_versions *all, struct err *err)
{
    const struct s3_list l = {.bucket = s->bucket, .token = *token};
    struct s3_page page = {0};
    int rc = *token == NULL ? refuse_versioned(s, err) : 0;

    if (rc == 0) {
        rc = s3_client_list_objects(s->client, &l, &page, err);
    }
    append_objects(&page, all);
    free(*token);
    *token = rc == 0 && page.next != NULL ? mem_strdup(page.next) : NULL;
    s3_page_free(&page);
    return rc;
}

int move_source_key(const struct move_source *s, const char *key,
                    struct s3_versions *out, struct err *err)
{
    const struct s3_list l = {.bucket = s->bucket, .prefix = key};
    struct s3_versions found = {0};
    enum s3_versioning_state versioning = S3_VERSIONS_UNKNOWN;
    bool more;
    int rc = list_near(s, key, &found, err);

    keep_key(&found, key);
    if (rc == ERR_UNSUPPORTED || (rc == 0 && found.count == 0)) {
        s3_versions_free(&found);
        found = (struct s3_versions){0};
        rc = list_objects(s, &l, &found, &more, err);
        keep_key(&found, key);
        /* SeaweedFS keeps no versions of a folder, and may list none. */
        if (rc == 0 && found.count > 0 &&
            (found.items[0].size > 0 || key[strlen(key) - 1] != '/')) {
            rc = read_versioning(s, &versioning, err);
        }
    } else if (rc == 0) {
        rc = drop_needless_ids(s, &found, err);
    }
    if (has_versions(versioning)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "the old store lists this object, but none of its "
                     "versions");
    }
    if (rc != 0) {
        s3_versions_free(&found);
        return rc;
    }
    *out = found;
    return 0;
}

/* ---- what the remote's key may read ---- */

/* Asks for the subresource @sub of @v, only to learn whether that is allowed.
 */
static int try_to_read(const struct move_source *s, const struct s3_version *v,
                       const char *sub, struct err *err)
{
    const struct s3_put at = {
        .bucket = s->bucket, .key = v->key, .version = move_source_id(v)};
    const char *const pairs[] = {sub, NULL, NULL};
    struct http_response r = {0};
    int rc = s3_client_call(s->client, "GET", &at, pairs, &r, err);

    http_response_free(&r);
    if (rc == ERR_DENIED) {
        err_wrap(
            err, rc,
            "the remote's access key is not allowed to read the object's %s",
            sub);
    }
    /* These say that the version has no such thing. */
    return rc == ERR_BAD_INPUT || rc == ERR_NOT_FOUND || rc == ERR_UNSUPPORTED
               ? 0
               : rc;
}

static int try_locks(const struct move_source *s, const struct s3_version *v,
                     struct err *err)
{
    int rc = s->locked ? try_to_read(s, v, "retention", err) : 0;

    return rc == 0 && s->locked ? try_to_read(s, v, "legal-hold", err) : rc;
}

void move_source_try_rights(struct move_source *s, struct s3_versions *page)
{
    const struct s3_version *v = page->items;
    struct err err = {{0}};
    size_t i = 0;

    while (i < page->count && v[i].is_marker) {
        i++;
    }
    s->doubts_rights =
        i < page->count &&
        (try_locks(s, &v[i], &err) != 0 ||
         (v[i].headers.len > 0 && try_to_read(s, &v[i], "tagging", &err) != 0));
    for (; s->doubts_rights && i < page->count; i++) {
        buf_free(&page->items[i].headers);
    }
}

/* ---- one version ---- */

static int take_etag(const char *etag, struct move_version *out,
                     struct err *err)
{
    char *text = unquoted(etag);
    size_t len = strlen(text);
    bool good = len <= META_ETAG_MAX && !text_has_control(text, len) &&
                strchr(text, '"') == NULL;

    snprintf(out->etag, sizeof out->etag, "%.*s", META_ETAG_MAX, text);
    free(text);
    return good ? 0 : err_set(err, ERR_BAD_INPUT, "its ETag is not valid");
}

/* Returns the name of the listed header after @name, of the first one if that
 * is NULL, or NULL at the end. Its value follows it. */
static const char *next_listed(const struct s3_version *v, const char *name)
{
    const char *first = (const char *)v->headers.data;

    if (name == NULL) {
        return v->headers.len > 0 ? first : NULL;
    }
    name += strlen(name) + 1;
    name += strlen(name) + 1;
    return name < first + v->headers.len ? name : NULL;
}

/* MinIO lists a Content-Type for each version whose metadata the key may read.
 * It replaces bytes that XML cannot carry, and it lists versions with SSE-C,
 * which cannot be fetched. */
bool move_source_is_listed(const struct s3_version *v)
{
    bool has_type = false;

    for (const char *name = NULL; (name = next_listed(v, name)) != NULL;) {
        if (strstr(name + strlen(name) + 1, REPLACEMENT_CHARACTER) != NULL ||
            text_ieq(name, "x-amz-server-side-encryption-customer-algorithm")) {
            return false;
        }
        has_type = has_type || text_ieq(name, "content-type");
    }
    return has_type;
}

static void take_listed(const struct s3_version *v, struct move_facts *out)
{
    for (const char *name = NULL; (name = next_listed(v, name)) != NULL;) {
        move_facts_add(out, name, name + strlen(name) + 1);
    }
}

/* Only some stores count an object's tags in the answer to a HEAD. */
static bool may_have_tags(const struct move_source *s,
                          const struct http_response *r)
{
    const char *count = http_response_header(r, "x-amz-tagging-count");

    if (count != NULL) {
        return strcmp(count, "0") != 0;
    }
    /* rclone would answer with the whole object. */
    return s->kind == REMOTE_PLAIN && !s3_head_echoes_upload(r) &&
           !atomic_load(s->lacks_tags);
}

static int take_tags(const struct move_source *s, const struct s3_version *v,
                     struct move_facts *out, struct err *err)
{
    struct s3_about about = {.count = 0};
    int rc = s3_client_take_tags(s->client, s->bucket, v->key,
                                 move_source_id(v), &about, err);

    if (about.count > 0) {
        move_facts_add(out, about.headers[0].name, about.headers[0].value);
    }
    s3_about_free(&about);
    if (rc == ERR_UNSUPPORTED) {
        atomic_store(s->lacks_tags, true);
    }
    return rc == 0 || rc == ERR_UNSUPPORTED
               ? 0
               : err_wrap(err, rc, "%s",
                          rc == ERR_DENIED ? "the remote's access key is not "
                                             "allowed to read the object's tags"
                                           : "tags");
}

/* Returns true if the header @name does not mean what it would at AWS. */
static bool is_misleading(const struct http_response *r, const char *name)
{
    static const char checksum[] = "x-amz-checksum-";
    static const char lock[] = "x-amz-object-lock-";

    if (strncasecmp(name, lock, strlen(lock)) == 0) {
        return s3_head_echoes_upload(r);
    }
    return strncasecmp(name, checksum, strlen(checksum)) == 0 &&
           s3_head_checksum(r, name) == NULL;
}

static int ask_for(const struct move_source *s, const struct s3_version *v,
                   struct move_version *out, struct err *err)
{
    struct s3_info info;
    const struct http_response *r = &info.response;
    int rc = s3_client_head_version(s->client, s->bucket, v->key,
                                    move_source_id(v), &info, err);

    if (rc == ERR_BAD_INPUT) {
        return err_wrap(
            err, rc,
            "the object cannot be read; it may be encrypted with SSE-C");
    }
    if (rc != 0) {
        return rc;
    }
    /* MinIO does not decrypt the ETag of an encrypted folder object here. */
    rc = take_etag(info.size == 0 && v->size == 0 && info.etag != NULL &&
                           strlen(info.etag) > META_ETAG_MAX + 2
                       ? v->etag
                       : info.etag,
                   out, err);
    out->size_bytes = info.size;
    /* A listing has the more exact time, if it is of the same object. */
    if (strcmp(out->etag, v->etag) != 0 && info.time_ms > v->time_ms) {
        out->modified_ms = info.time_ms;
    }
    for (size_t i = 0; i < r->header_count; i++) {
        if (!is_misleading(r, r->headers[i].name)) {
            move_facts_add(&out->facts, r->headers[i].name,
                           r->headers[i].value);
        }
    }
    out->facts.archived = s3_head_is_archived(r);
    if (rc == 0 && may_have_tags(s, r)) {
        rc = take_tags(s, v, &out->facts, err);
    }
    s3_info_free(&info);
    return rc == 0 && s->doubts_rights ? try_locks(s, v, err) : rc;
}

/* A version that cannot be read must not pass for deleted while it is listed.
 */
static int confirm_deleted(const struct move_source *s,
                           const struct s3_version *v, struct err *err)
{
    const struct s3_list_versions l = {.bucket = s->bucket, .prefix = v->key};
    struct s3_versions page;
    bool listed = false;
    bool more;
    int rc = s3_client_list_versions(s->client, &l, &page, err);

    if (rc == ERR_UNSUPPORTED && move_source_id(v) == NULL) {
        const struct s3_list objects = {.bucket = s->bucket, .prefix = v->key};
        page = (struct s3_versions){0};
        rc = list_objects(s, &objects, &page, &more, err);
    }
    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < page.count; i++) {
        const struct s3_version *other = &page.items[i];
        listed = listed || (strcmp(other->key, v->key) == 0 &&
                            strcmp(other->version, v->version) == 0);
    }
    s3_versions_free(&page);
    return listed ? ERR_EXISTS : ERR_NO_KEY;
}

int move_source_describe(const struct move_source *s,
                         const struct s3_version *v, bool listed,
                         struct move_version *out, struct err *err)
{
    int rc;

    CHECK(!v->is_marker);
    out->size_bytes = v->size;
    out->modified_ms = v->time_ms;
    if (listed) {
        take_listed(v, &out->facts);
        rc = take_etag(v->etag, out, err);
    } else {
        rc = ask_for(s, v, out, err);
    }
    if (rc == ERR_NO_KEY && confirm_deleted(s, v, err) != ERR_NO_KEY) {
        return err_set(err, ERR_BAD_INPUT,
                       "the old store lists this version, but reports it as "
                       "missing when it is read");
    }
    if (rc == 0 && s->rules != NULL) {
        rc = move_rules_hide_locks(s, v, &out->facts, err);
    }
    return rc == 0 ? move_facts_finish(&out->facts, err) : rc;
}

/* It asks for every part, because the first, the last and the total do not show
 * whether those between are of one size. */
static int ask_sizes(const struct move_source *s, const struct s3_version *v,
                     uint64_t total, uint64_t *sizes, unsigned count,
                     struct err *err)
{
    uint64_t sum = 0;
    int rc = 0;

    for (unsigned i = 0; rc == 0 && i < count; i++) {
        rc =
            s3_client_part_size(s->client, s->bucket, v->key, move_source_id(v),
                                i + 1, count, &sizes[i], err);
        sum += sizes[i] <= total ? sizes[i] : total + 1;
    }
    return rc == 0 && sum != total ? ERR_UNSUPPORTED : rc;
}

int move_source_parts(const struct move_source *s, const struct s3_version *v,
                      const struct move_version *now, uint64_t **sizes,
                      unsigned *count, struct err *err)
{
    const char *dash = strrchr(now->etag, '-');
    uint64_t parts;
    int rc;

    *sizes = NULL;
    *count = 0;
    if (dash == NULL || !text_u64(dash + 1, &parts) || parts == 0 ||
        parts > META_PARTS_MAX || now->size_bytes == 0) {
        return 0;
    }
    *sizes = mem_calloc(parts, sizeof **sizes);
    rc = ask_sizes(s, v, now->size_bytes, *sizes, (unsigned)parts, err);
    *count = rc == 0 ? (unsigned)parts : 0;
    return rc == ERR_UNSUPPORTED || rc == ERR_BAD_INPUT || rc == ERR_RANGE ? 0
                                                                           : rc;
}

static int ask_lacks(const struct move_source *s, const char *key,
                     const char *id, bool *lacks, struct err *err)
{
    struct s3_info info;
    int rc = s3_client_head_version(s->client, s->bucket, key, id, &info, err);

    *lacks = false;
    if (rc == 0) {
        s3_info_free(&info);
    } else if (rc == ERR_NO_KEY) {
        rc = away_confirm_absent(s->client, s->bucket, key, id, err);
        *lacks = rc == 0;
    }
    return rc;
}

int move_source_lacks(const struct move_source *s, const char *key,
                      const char *id, bool *lacks, struct err *err)
{
    enum s3_versioning_state versioning = S3_VERSIONS_UNKNOWN;
    int rc = ask_lacks(s, key, id, lacks, err);

    /* Not every store knows this id, and without versioning none is needed. */
    if (rc == ERR_BAD_INPUT && id != NULL && strcmp(id, "null") == 0) {
        rc = read_versioning(s, &versioning, err);
    }
    if (versioning == S3_VERSIONS_NEVER) {
        rc = ask_lacks(s, key, NULL, lacks, err);
    }
    /* A delete marker that exists is answered with 405. */
    return rc == ERR_BAD_INPUT ? 0 : rc;
}
