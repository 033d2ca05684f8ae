#include "edge-agent/local/local_list.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "edge-agent/intake/intake_keep.h"

/* A key, or a common prefix. */
struct item {
    char *name;
    uint64_t id; /* 0: a common prefix */
};

struct page {
    struct item *items; /* in order */
    size_t count;
    size_t max; /* one more than a page, so that its end is seen */
};

void local_xml_text(struct buf *out, const char *s, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)s[i];
        if (c == '&') {
            buf_str(out, "&amp;");
        } else if (c == '<') {
            buf_str(out, "&lt;");
        } else if (c == '>') {
            buf_str(out, "&gt;");
        } else if (c == '"') {
            buf_str(out, "&quot;");
        } else if (c < 0x20) {
            buf_printf(out, "&#%u;", c);
        } else {
            buf_char(out, (char)c);
        }
    }
}

/* Where @name stands or would stand. */
static size_t place_of(const struct page *p, const char *name)
{
    size_t low = 0, high = p->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (strcmp(p->items[middle].name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Keep the smallest of all that is seen. */
static void keep(struct page *p, const char *name, uint64_t id)
{
    size_t at = place_of(p, name);

    if (at < p->count && strcmp(p->items[at].name, name) == 0) {
        return; /* a common prefix again, or an older version */
    }
    if (p->count == p->max) {
        if (at == p->count) {
            return;
        }
        free(p->items[--p->count].name);
    }
    memmove(p->items + at + 1, p->items + at,
            (p->count - at) * sizeof p->items[0]);
    p->items[at] = (struct item){mem_strdup(name), id};
    p->count++;
}

static void see(struct page *p, const struct local_list *q, const char *after,
                char *key, uint64_t id)
{
    size_t prefix_len = strlen(q->prefix);
    char *cut = NULL;

    if (strncmp(key, q->prefix, prefix_len) != 0) {
        return;
    }
    if (*q->delimiter != '\0') {
        cut = strstr(key + prefix_len, q->delimiter);
    }
    if (cut != NULL) {
        cut[strlen(q->delimiter)] = '\0'; /* the key is a copy */
        id = 0;
    }
    if (strcmp(key, after) > 0) {
        keep(p, key, id);
    }
}

/* Returns how many bytes precede the listed key, or 0 if @o is elsewhere. */
static size_t key_offset(const struct local_list *q,
                         const struct spool_object *o)
{
    size_t len = strlen(q->bucket);

    if (o->key_len > len && memcmp(o->key, q->bucket, len) == 0 &&
        o->key[len] == '/') {
        return len + 1;
    }
    if (q->place == NULL) {
        return 0;
    }
    len = strlen(q->place);
    return o->key_len > len && memcmp(o->key, q->place, len) == 0 ? len : 0;
}

/* The newest come first, and before the spool's, so that they count. */
static void collect_kept(struct intake *in, const struct local_list *q,
                         const char *after, struct page *p)
{
    struct buf text = {0};
    uint64_t id;

    for (size_t age = 0; (id = intake_recent_id(in, age)) != 0; age++) {
        struct spool_object o = {0};
        size_t skip =
            intake_get(in, id, &o, &text, NULL) == 0 ? key_offset(q, &o) : 0;
        if (skip > 0 && intake_keep_rule(in, o.key, o.key_len) >= 0) {
            char *key = mem_strndup(o.key + skip, o.key_len - skip);
            see(p, q, after, key, id);
            free(key);
        }
    }
    buf_free(&text);
}

static int collect(struct intake *in, const struct local_list *q,
                   const char *after, struct page *p, struct err *err)
{
    struct spool *s = intake_spool(in);
    struct buf text = {0};
    int code = 0;

    collect_kept(in, q, after, p);
    for (uint64_t id = 0; (id = spool_next(s, id)) != 0;) {
        struct spool_object o;
        char *key;
        size_t skip;
        code = spool_get(s, id, &o, &text, err);
        if (code == ERR_CORRUPT) {
            code = 0; /* verify tells of it */
            continue;
        }
        if (code != 0) {
            break;
        }
        skip = key_offset(q, &o);
        if (o.kind == SPOOL_DELETE || skip == 0 || !spool_is_newest(s, id)) {
            continue;
        }
        key = mem_strndup(o.key + skip, o.key_len - skip);
        see(p, q, after, key, id);
        free(key);
    }
    buf_free(&text);
    return code;
}

static void element(struct buf *out, const char *name, const char *value,
                    bool as_url)
{
    buf_printf(out, "<%s>", name);
    if (as_url) {
        text_uri_encode(out, value, strlen(value), true);
    } else {
        local_xml_text(out, value, strlen(value));
    }
    buf_printf(out, "</%s>", name);
}

static void print_key(struct intake *in, const struct item *item, bool as_url,
                      struct buf *out)
{
    struct buf text = {0};
    struct spool_object o;
    uint8_t md5[PRIM_MD5];
    char time[TEXT_TIME_MAX], hex[2 * PRIM_MD5 + 1];

    if (intake_get(in, item->id, &o, &text, NULL) == 0) {
        buf_str(out, "<Contents>");
        element(out, "Key", item->name, as_url);
        element(out, "LastModified", text_iso8601(o.time_ms, time), false);
        if (intake_md5(in, &o, md5)) {
            buf_printf(out, "<ETag>&quot;%s&quot;</ETag>",
                       text_hex(md5, sizeof md5, hex));
        }
        buf_printf(out, "<Size>%llu</Size>", (unsigned long long)o.plain_size);
        buf_str(out, "<StorageClass>STANDARD</StorageClass></Contents>");
    }
    buf_free(&text);
}

static void print_page(struct intake *in, const struct local_list *q,
                       const struct page *p, size_t shown, struct buf *out)
{
    bool truncated = q->max_keys > 0 && p->count > shown;

    buf_str(out,
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
            "<ListBucketResult "
            "xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    buf_str(out, q->as_url ? "<EncodingType>url</EncodingType>" : "");
    element(out, "Name", q->bucket, false);
    element(out, "Prefix", q->prefix, q->as_url);
    if (*q->delimiter != '\0') {
        element(out, "Delimiter", q->delimiter, q->as_url);
    }
    if (*q->start_after != '\0') {
        element(out, "StartAfter", q->start_after, q->as_url);
    }
    if (*q->token != '\0') {
        element(out, "ContinuationToken", q->token, false);
    }
    buf_printf(out, "<KeyCount>%zu</KeyCount><MaxKeys>%zu</MaxKeys>", shown,
               q->max_keys);
    element(out, "IsTruncated", truncated ? "true" : "false", false);
    if (truncated && shown > 0) {
        const char *last = p->items[shown - 1].name;
        char *token = mem_alloc(BASE64_MAX(strlen(last)));
        element(out, "NextContinuationToken",
                base64_write(last, strlen(last), token), false);
        free(token);
    }
    for (size_t i = 0; i < shown; i++) {
        if (p->items[i].id != 0) {
            print_key(in, &p->items[i], q->as_url, out);
        }
    }
    for (size_t i = 0; i < shown; i++) {
        if (p->items[i].id == 0) {
            buf_str(out, "<CommonPrefixes>");
            element(out, "Prefix", p->items[i].name, q->as_url);
            buf_str(out, "</CommonPrefixes>");
        }
    }
    buf_str(out, "</ListBucketResult>\n");
}

int local_list(struct intake *in, const struct local_list *q, struct buf *out,
               struct err *err)
{
    struct page p = {.max = q->max_keys + 1};
    size_t token_len = strlen(q->token);
    char *after = mem_alloc(token_len + 1);
    size_t len = 0;
    int code = 0;

    if (*q->token != '\0' && !base64_read(q->token, token_len, after, &len)) {
        code = err_set(err, ERR_BAD_INPUT, "the continuation token is invalid");
    }
    after[len] = '\0';
    if (code == 0) {
        p.items = mem_calloc(p.max, sizeof p.items[0]);
        code = collect(in, q, len > 0 ? after : q->start_after, &p, err);
    }
    if (code == 0) {
        print_page(in, q, &p, p.count < p.max ? p.count : p.max - 1, out);
    }
    for (size_t i = 0; i < p.count; i++) {
        free(p.items[i].name);
    }
    free(p.items);
    free(after);
    return code;
}
