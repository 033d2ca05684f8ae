#include "edge-agent/link/s3_sign.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/stored_text.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/prim.h"
#include "edge-agent/link/http_parse.h"

#define KEY_FILE_MAX 1024
#define SIGNED_MAX 64 /* fields; the agent gives 40 at most */
#define QUERY_MAX 16

/* ---- keys ---- */

static char *next_line(const char **p)
{
    size_t len = strcspn(*p, "\r\n"), shown = len;
    const char *line = text_file_trim(*p, &shown);

    *p += len;
    *p += strspn(*p, "\r\n");
    return mem_strndup(line, shown);
}

int s3_keys_read(const char *path, const char *region, struct s3_keys *out,
                 struct err *err)
{
    struct s3_keys k = {0};
    struct buf text = {0};
    int code = stored_text_read(path, KEY_FILE_MAX, &text, err);

    if (code != 0) {
        return code;
    }
    if (text.len > 0) {
        const char *p = (const char *)text.data;
        k.access = next_line(&p);
        k.secret = next_line(&p);
        k.region = mem_strdup(region);
    }
    buf_wipe(&text);
    if (k.access == NULL || *k.access == '\0' || *k.secret == '\0') {
        s3_keys_free(&k);
        return err_set(err, ERR_BAD_INPUT,
                       "%s: must have the access key on its first line and the "
                       "secret key on the second",
                       path);
    }
    *out = k;
    return 0;
}

void s3_keys_free(struct s3_keys *k)
{
    if (k->secret != NULL) {
        mem_wipe(k->secret, strlen(k->secret));
    }
    free(k->access);
    free(k->secret);
    free(k->region);
    *k = (struct s3_keys){0};
}

/* ---- the canonical request ---- */

/* Appends a field's value with one space for each run of blanks, and none at
 * its ends. */
static void put_value(const char *value, size_t len, struct buf *out)
{
    const size_t start = out->len;
    bool blank = false;

    for (size_t i = 0; i < len; i++) {
        if (value[i] == ' ' || value[i] == '\t') {
            blank = true;
            continue;
        }
        if (blank && out->len > start) {
            buf_char(out, ' ');
        }
        blank = false;
        buf_char(out, value[i]);
    }
}

/* A field in canonical form, "name:value", free(); NULL: not to be signed. */
static char *canonical_field(const char *line, size_t len)
{
    const char *colon = memchr(line, ':', len);
    struct buf b = {0};
    size_t name, out_len;

    if (colon == NULL || len < 6 || strncasecmp(line, "x-amz-", 6) != 0) {
        return NULL;
    }
    name = (size_t)(colon - line);
    for (size_t i = 0; i < name; i++) {
        buf_char(&b, (char)tolower((unsigned char)line[i]));
    }
    buf_char(&b, ':');
    put_value(colon + 1, len - name - 1, &b);
    return (char *)buf_take(&b, &out_len);
}

/* ':' sorts behind '-', so names are compared, not lines. */
static int by_name(const void *a, const void *b)
{
    const char *x = *(char *const *)a, *y = *(char *const *)b;
    size_t xl = strcspn(x, ":"), yl = strcspn(y, ":");
    int order = strncmp(x, y, xl < yl ? xl : yl);

    return order != 0 ? order : (xl > yl) - (xl < yl);
}

/* Takes @field, and returns the new count. The values of a name that repeats
 * are joined in their order. */
static size_t add_field(char **fields, size_t count, char *field)
{
    for (size_t i = 0; i < count; i++) {
        char *first = fields[i];

        if (by_name(&first, &field) == 0) {
            fields[i] = mem_printf("%s,%s", first, strchr(field, ':') + 1);
            free(first);
            free(field);
            return count;
        }
    }
    fields[count] = field;
    return count + 1;
}

static size_t collect_fields(const struct buf *lines, const char *host,
                             char **out)
{
    const char *p = (const char *)lines->data;
    size_t n = 0;

    out[n++] = mem_printf("host:%s", host);
    while (p != NULL && *p != '\0') {
        size_t len = strcspn(p, "\r\n");
        char *field = n < SIGNED_MAX ? canonical_field(p, len) : NULL;
        if (field != NULL) {
            n = add_field(out, n, field);
        }
        p += len;
        p += strspn(p, "\r\n");
    }
    qsort(out, n, sizeof out[0], by_name);
    return n;
}

/* Appends a part of a query, escaped as AWS would escape it. */
static bool put_escaped(const char *text, size_t len, struct buf *out)
{
    struct buf plain = {};
    bool is_valid = text_query_decode(&plain, text, len);

    text_uri_encode(out, plain.data, plain.len, false);
    buf_free(&plain);
    return is_valid;
}

/* Returns false if @query is malformed, or has too many parameters. */
static bool put_query(const char *query, struct buf *out)
{
    char *parts[QUERY_MAX] = {};
    size_t n = 0;
    bool is_valid = true;

    while (*query != '\0' && n < QUERY_MAX) {
        size_t len = strcspn(query, "&"), name = strcspn(query, "&=");
        size_t value = name + (name < len);
        struct buf part = {};

        is_valid &= put_escaped(query, name, &part);
        buf_char(&part, ' '); /* Unlike '=', it sorts before a longer name. */
        is_valid &= put_escaped(query + value, len - value, &part);
        parts[n++] = (char *)part.data;
        query += len + (query[len] == '&');
    }
    qsort(parts, n, sizeof parts[0], text_order);
    for (size_t i = 0; i < n; i++) {
        parts[i][strcspn(parts[i], " ")] = '=';
        buf_printf(out, "%s%s", i > 0 ? "&" : "", parts[i]);
        free(parts[i]);
    }
    return is_valid && *query == '\0';
}

/* Method to payload; @names gets the names that are signed. */
static void put_canonical(const struct s3_sign_request *r,
                          const struct buf *lines, const char *payload,
                          struct buf *out, struct buf *names)
{
    size_t path = strcspn(r->path, "?");
    char *fields[SIGNED_MAX] = {NULL};
    size_t n = collect_fields(lines, r->host, fields);

    buf_printf(out, "%s\n%.*s\n", r->method, (int)path, r->path);
    (void)put_query(r->path[path] == '?' ? r->path + path + 1 : "", out);
    buf_char(out, '\n');
    for (size_t i = 0; i < n; i++) {
        buf_printf(out, "%s\n", fields[i]);
        buf_printf(names, "%s%.*s", i > 0 ? ";" : "",
                   (int)strcspn(fields[i], ":"), fields[i]);
        free(fields[i]);
    }
    buf_printf(out, "\n%s\n%s", (char *)names->data, payload);
}

/* ---- the signature ---- */

static constexpr size_t DAY_LEN = 8; /* of the time, which begins with it */

/* Writes the signature of the @canonical request, in hex. */
static void sign(const char *secret, const char *region, const char *time,
                 const struct buf *canonical, char out[2 * PRIM_SHA256 + 1])
{
    char *first = mem_printf("AWS4%s", secret), *text;
    uint8_t sum[PRIM_SHA256], key[PRIM_SHA256];

    prim_hmac(first, strlen(first), time, DAY_LEN, key);
    prim_hmac(key, sizeof key, region, strlen(region), key);
    prim_hmac(key, sizeof key, "s3", 2, key);
    prim_hmac(key, sizeof key, "aws4_request", 12, key);
    prim_sha256(canonical->data, canonical->len, sum);
    text = mem_printf(S3_SIGN_ALGORITHM "\n%s\n%.8s/%s/s3/aws4_request\n%s",
                      time, time, region, text_hex(sum, sizeof sum, out));
    prim_hmac(key, sizeof key, text, strlen(text), sum);
    text_hex(sum, sizeof sum, out);
    mem_wipe(key, sizeof key);
    mem_wipe(first, strlen(first));
    free(first);
    free(text);
}

void s3_sign(const struct s3_keys *k, const struct s3_sign_request *r,
             struct buf *out)
{
    struct buf lines = {0}, canonical = {0}, names = {0};
    char time[TEXT_TIME_MAX], payload[2 * PRIM_SHA256 + 1];
    char hex[2 * PRIM_SHA256 + 1];
    uint8_t sum[PRIM_SHA256];

    text_basic8601(r->time_ms, time);
    prim_sha256(r->body_len > 0 ? r->body : "", r->body_len, sum);
    text_hex(sum, sizeof sum, payload);
    buf_str(&lines, r->fields != NULL ? r->fields : "");
    buf_printf(&lines, "x-amz-content-sha256: %s\r\nx-amz-date: %s\r\n",
               payload, time);
    put_canonical(r, &lines, payload, &canonical, &names);
    sign(k->secret, k->region, time, &canonical, hex);
    buf_append(out, lines.data, lines.len);
    buf_printf(out,
               "Authorization: " S3_SIGN_ALGORITHM
               " Credential=%s/%.8s/%s/s3/"
               "aws4_request,SignedHeaders=%s,Signature=%s\r\n",
               k->access, time, k->region, (char *)names.data, hex);
    buf_free(&lines);
    buf_free(&canonical);
    buf_free(&names);
}

/* ---- checking a client's signature ---- */

/* What the field Authorization says. A part that it lacks is empty. */
struct claim {
    char *region, *names, *signature;
};

/* Returns a copy of what follows @label in @field, up to the next part. */
static char *copy_part(const char *field, const char *label)
{
    const char *at = strstr(field, label);

    at = at != nullptr ? at + strlen(label) : "";
    return mem_strndup(at, strcspn(at, ", "));
}

/* The credential ends in "/REGION/s3/aws4_request". */
static char *copy_region(const char *field)
{
    const char *end = strstr(field, "/s3/aws4_request");
    const char *slash =
        end != nullptr ? memrchr(field, '/', (size_t)(end - field)) : nullptr;

    return slash != nullptr ? mem_strndup(slash + 1, (size_t)(end - slash - 1))
                            : mem_strdup("");
}

/* Appends a line for each of the @names, which have ';' between them. Returns
 * false if there are more than a request can have. */
static bool put_named_fields(const struct http_head *h, const char *names,
                             struct buf *out)
{
    for (size_t n = 0; *names != '\0' && n < HTTP_FIELDS_MAX; n++) {
        size_t len = strcspn(names, ";");
        const char *comma = "";

        buf_printf(out, "%.*s:", (int)len, names);
        for (size_t i = 0; i < h->field_count; i++) {
            const struct http_field *f = &h->fields[i];

            if (strlen(f->name) == len &&
                strncasecmp(f->name, names, len) == 0) {
                buf_str(out, comma);
                put_value(f->value, strlen(f->value), out);
                comma = ",";
            }
        }
        buf_char(out, '\n');
        names += len + (names[len] == ';');
    }
    return *names == '\0';
}

/* Returns true if @c is the signature of @h with this spelling of its @path. */
static bool matches_with(const struct http_head *h, const char *path,
                         const struct claim *c, const char *secret)
{
    const char *time = http_field(h, "x-amz-date");
    const char *payload = http_field(h, "x-amz-content-sha256");
    char hex[2 * PRIM_SHA256 + 1];
    struct buf canonical = {};
    bool is_valid;

    if (time == nullptr || strlen(time) < DAY_LEN || payload == nullptr ||
        strlen(c->signature) != sizeof hex - 1) {
        return false;
    }
    buf_printf(&canonical, "%s\n%s\n", h->method, path);
    is_valid = put_query(h->query, &canonical);
    buf_char(&canonical, '\n');
    is_valid &= put_named_fields(h, c->names, &canonical);
    buf_printf(&canonical, "\n%s\n%s", c->names, payload);
    sign(secret, c->region, time, &canonical, hex);
    buf_free(&canonical);
    return is_valid && mem_diff(hex, c->signature, sizeof hex) == 0;
}

/* Some clients sign the path as they send it, and others as AWS escapes it. */
static bool matches(const struct http_head *h, const struct claim *c,
                    const char *secret)
{
    struct buf plain = {}, escaped = {};
    bool is_match = matches_with(h, h->path, c, secret);

    if (!is_match && text_uri_decode(&plain, h->path, strlen(h->path))) {
        text_uri_encode(&escaped, plain.data, plain.len, true);
        is_match = matches_with(h, (char *)escaped.data, c, secret);
    }
    buf_free(&plain);
    buf_free(&escaped);
    return is_match;
}

bool s3_sign_matches(const struct http_head *h, const char *secret)
{
    const char *field = http_field(h, "Authorization");
    struct claim c;
    bool is_match;

    if (field == nullptr || !text_starts(field, S3_SIGN_ALGORITHM " ")) {
        return false;
    }
    c = (struct claim){.region = copy_region(field),
                       .names = copy_part(field, "SignedHeaders="),
                       .signature = copy_part(field, "Signature=")};
    is_match = matches(h, &c, secret);
    free(c.region);
    free(c.names);
    free(c.signature);
    return is_match;
}
