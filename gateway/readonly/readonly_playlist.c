#include "gateway/readonly/readonly_playlist.h"

#include <string.h>

#include "base/names.h"
#include "base/number.h"
#include "base/text.h"
#include "base/units.h"
#include "gateway/http/request.h"
#include "gateway/http/s3_router.h"
#include "gateway/readonly/readonly.h"
#include "gateway/readonly/readonly_body.h"

/* With its signatures. That is room for about 100,000 segments. */
#define PLAYLIST_MAX (32 * MIB)
#define ATTRIBUTE "URI=\""

struct signer {
    const struct readonly_options *options;
    const struct request *request;
    uint64_t start_ms; /* of the longest validity that ends with the link */
    struct buf *out;
};

/* Returns when the link ends, in seconds, or 0 if @r is not presigned. */
static uint64_t link_end_s(const struct request *r)
{
    uint64_t end_s = 0;

    if (r->auth.presigned) {
        return (r->auth.time_ms + r->auth.expires_ms) / 1000;
    }
    /* A link of signature version 2. */
    if (request_header(r, "authorization") == NULL &&
        text_u64(request_param_text(r, "Expires"), &end_s)) {
        return end_s;
    }
    return 0;
}

static bool is_playlist(const char *key)
{
    const char *dot = strrchr(key, '.');

    return dot != NULL && text_ieq(dot, ".m3u8");
}

bool readonly_playlist_is_asked(const struct request *r)
{
    return r->op == S3_OP_GetObject && is_playlist(r->key) &&
           link_end_s(r) > 0 && request_header(r, "host") != NULL;
}

/* Returns true if the query from @p to @end asks for something other than the
 * file's present contents. Any other query only defeats caches. */
static bool has_subresource(const char *p, const char *end)
{
    for (; p < end; p++) {
        size_t len = strcspn(p + 1, "=&\"\r\n");
        const char *known;

        if (*p != '?' && *p != '&') {
            continue;
        }
        for (size_t i = 0; (known = s3_subresource(i)) != NULL; i++) {
            if (strlen(known) == len && memcmp(p + 1, known, len) == 0) {
                return true;
            }
        }
        if (text_starts(p + 1, "versionId=")) {
            return true;
        }
    }
    return false;
}

/* Appends the name that @uri has below the playlist's folder, if it is there.
 */
static bool read_name(const char *uri, size_t len, struct buf *name)
{
    const char *query = memchr(uri, '?', len), *text;

    if (query != NULL && has_subresource(query, uri + len)) {
        return false;
    }
    len = query != NULL ? (size_t)(query - uri) : len;
    if (len > 2 && memcmp(uri, "./", 2) == 0) {
        uri += 2;
        len -= 2;
    }
    if (len == 0 || !text_uri_decode(name, uri, len)) {
        return false;
    }
    buf_str(name, "");
    text = (const char *)name->data;
    return strlen(text) == name->len && text[0] != '/' &&
           !text_starts(text, "data:") && strstr(text, "//") == NULL &&
           strstr(text, "./") == NULL;
}

static void put_signed(const struct signer *s, const struct buf *name)
{
    const struct request *r = s->request;
    const struct sigv4_header host = {"host", request_header(r, "host")};
    struct sigv4_request get = {
        .method = "GET", .query = "", .headers = &host, .header_count = 1};
    struct buf path = {0}, query = {0};

    buf_printf(&path, "/%s/", r->bucket);
    text_uri_encode(&path, r->key, (size_t)(name_last(r->key) - r->key), true);
    text_uri_encode(&path, name->data, name->len, true);
    get.path = (const char *)path.data;
    sigv4_presign(&get, s->options->access_key, s->options->secret_key,
                  "us-east-1", s->start_ms, SIGV4_EXPIRES_MAX_S, &query);
    buf_printf(s->out, "%s?%s", get.path, (const char *)query.data);
    buf_free(&query);
    buf_free(&path);
}

static void put_uri(const struct signer *s, const char *uri, size_t len)
{
    struct buf name = {0};

    if (read_name(uri, len, &name)) {
        put_signed(s, &name);
    } else {
        buf_append(s->out, uri, len);
    }
    buf_free(&name);
}

/* A line is a URI, or a tag that may have one as an attribute. */
static void put_line(const struct signer *s, const char *line, size_t len)
{
    const char *uri = memmem(line, len, ATTRIBUTE, strlen(ATTRIBUTE));
    size_t before, uri_len;

    if (line[0] != '#') {
        put_uri(s, line, len);
        return;
    }
    if (uri == NULL) {
        buf_append(s->out, line, len);
        return;
    }
    uri += strlen(ATTRIBUTE);
    before = (size_t)(uri - line);
    uri_len = strcspn(uri, "\"\r\n");
    buf_append(s->out, line, before);
    put_uri(s, uri, uri_len);
    buf_append(s->out, uri + uri_len, len - before - uri_len);
}

static int too_long(struct err *err)
{
    return err_set(err, ERR_BAD_INPUT,
                   "the playlist exceeds %u MiB with its signatures",
                   (unsigned)(PLAYLIST_MAX / MIB));
}

static int reply_signed(struct request *r, const struct readonly_options *o,
                        const char *text, struct err *err)
{
    /* The URIs do not depend on the present time, because those of a live
     * playlist must stay the same when it is loaded again. */
    uint64_t end_s =
        smaller_u64(link_end_s(r), r->time_ms / 1000 + SIGV4_EXPIRES_MAX_S);
    const struct signer s = {
        .options = o,
        .request = r,
        .start_ms = (end_s - SIGV4_EXPIRES_MAX_S) * 1000,
        .out = reply_typed(r, 200, "application/vnd.apple.mpegurl")};

    while (*text != '\0') {
        size_t len = strcspn(text, "\r\n");

        put_line(&s, text, len);
        buf_char(s.out, '\n');
        if (s.out->len > PLAYLIST_MAX) {
            return too_long(err);
        }
        text += len + strspn(text + len, "\r\n");
    }
    return 0;
}

int readonly_playlist(struct request *r, const struct readonly_options *o,
                      void *object, uint64_t size, struct err *err)
{
    const struct readonly_range all = {.length = size};
    struct buf text = {0};
    int rc = 0;

    if (size > PLAYLIST_MAX) {
        return too_long(err);
    }
    if (size > 0) {
        rc = o->source.read(object, &all, readonly_collect, &text, err);
    }
    if (rc == 0) {
        buf_char(&text, '\0');
        rc = reply_signed(r, o, (const char *)text.data, err);
    }
    buf_wipe(&text);
    return rc;
}
