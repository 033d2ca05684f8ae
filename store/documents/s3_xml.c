#include "store/documents/s3_xml.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "client/xml_walk.h"
#include "store/documents/owner_id.h"
#include "store/documents/s3_attrs.h"

/* ---- written ---- */

void xml_open(struct buf *b, const char *name)
{
    buf_char(b, '<');
    buf_str(b, name);
    buf_char(b, '>');
}

void xml_close(struct buf *b, const char *name)
{
    buf_str(b, "</");
    buf_str(b, name);
    buf_char(b, '>');
}

/* Bits of the bytes below 64 that xml_escape changes. */
#define ESCAPED                                              \
    (0xffffffffu | (uint64_t)1 << '"' | (uint64_t)1 << '&' | \
     (uint64_t)1 << '<' | (uint64_t)1 << '>')

static bool is_plain(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)text[i];
        if (c < 64 && (ESCAPED >> c & 1) != 0) {
            return false;
        }
    }
    return true;
}

static char *put(char *out, const char *text, size_t len)
{
    memcpy(out, text, len);
    return out + len;
}

/* A whole element with room made once: a listing has thousands. @text is plain;
 * @around stands on both sides of it. */
static void put_element(struct buf *b, const char *name, const char *around,
                        const char *text, size_t len)
{
    size_t name_len = strlen(name), around_len = strlen(around);
    char *p;

    buf_reserve(b, 2 * (name_len + around_len) + len + strlen("<></>"));
    p = (char *)b->data + b->len;
    *p++ = '<';
    p = put(p, name, name_len);
    *p++ = '>';
    p = put(p, around, around_len);
    p = put(p, text, len);
    p = put(p, around, around_len);
    *p++ = '<';
    *p++ = '/';
    p = put(p, name, name_len);
    *p++ = '>';
    *p = '\0';
    b->len = (size_t)(p - (char *)b->data);
}

static const char *entity(char c)
{
    switch (c) {
        case '&':
            return "&amp;";
        case '<':
            return "&lt;";
        case '>':
            return "&gt;";
        case '"':
            return "&quot;";
        default:
            return NULL;
    }
}

void xml_escape(struct buf *b, const char *text, size_t len)
{
    size_t start = 0;

    for (size_t i = 0; i < len; i++) {
        const char *name = entity(text[i]);
        if (name == NULL && (unsigned char)text[i] >= 0x20) {
            continue;
        }
        buf_append(b, text + start, i - start);
        start = i + 1;
        if (name != NULL) {
            buf_str(b, name);
        } else {
            buf_printf(b, "&#x%x;", (unsigned)text[i]);
        }
    }
    buf_append(b, text + start, len - start);
}

void xml_text(struct buf *b, const char *name, const char *text)
{
    size_t len = strlen(text);

    if (is_plain(text, len)) {
        put_element(b, name, "", text, len);
        return;
    }
    xml_open(b, name);
    xml_escape(b, text, len);
    xml_close(b, name);
}

void xml_u64(struct buf *b, const char *name, uint64_t v)
{
    char text[20], *p = text + sizeof text;

    do {
        *--p = (char)('0' + v % 10);
        v /= 10;
    } while (v > 0);
    put_element(b, name, "", p, (size_t)(text + sizeof text - p));
}

void xml_bool(struct buf *b, const char *name, bool v)
{
    xml_text(b, name, v ? "true" : "false");
}

void xml_time(struct buf *b, const char *name, uint64_t time_ms)
{
    char text[TEXT_TIME_MAX];

    xml_text(b, name, text_iso8601(time_ms - time_ms % 1000, text));
}

void xml_etag(struct buf *b, const char *name, const char *etag)
{
    put_element(b, name, "&quot;", etag, strlen(etag)); /* hex and a dash */
}

void xml_owner_fields(struct buf *b, const char *owner, const char *root)
{
    char id[65], name[OWNER_NAME_SIZE];

    owner_id(owner, id);
    snprintf(name, sizeof name, "%.*s", (int)owner_account_len(owner), owner);
    xml_text(b, "ID", id);
    xml_text(b, "DisplayName",
             root != NULL && strcmp(owner, root) == 0 ? "root" : name);
}

void xml_owner(struct buf *b, const char *name, const char *owner,
               const char *root)
{
    xml_open(b, name);
    xml_owner_fields(b, owner, root);
    xml_close(b, name);
}

void xml_checksum(struct buf *b, enum digest_kind kind, const char *value)
{
    char name[32];

    snprintf(name, sizeof name, "Checksum%s", digest_name(kind));
    xml_text(b, name, value);
}

/* ---- reading: elements as paths ----
 * Each document is read by two functions: @open gets the path of an element
 * ("Delete/Object") when it begins, @close its path and text when it ends.
 * They return 0 or fail. @knows says which paths below the root the document
 * may have, because an element that was skipped could be a condition. */

struct reader {
    const char *root;
    bool (*knows)(const char *path);
    int (*open)(struct reader *r, const char *path);
    int (*close)(struct reader *r, const char *path, const char *text);
    void *out;
    struct err *err;
};

static int bad(struct reader *r, const char *what)
{
    return err_set(r->err, ERR_BAD_INPUT, "%s", what);
}

static int take_tag(void *arg, const struct xml_tag *tag, struct err *err)
{
    struct reader *r = arg;

    if (tag->depth == 0 && strcmp(tag->name, r->root) != 0) {
        return err_set(err, ERR_BAD_INPUT, "the root element must be: %s",
                       r->root);
    }
    if (tag->depth > 0 && !r->knows(tag->path + strlen(r->root) + 1)) {
        return err_set(err, ERR_BAD_INPUT, "the element %.200s is not allowed",
                       tag->path);
    }
    return tag->is_end ? r->close(r, tag->path, tag->text)
                       : r->open(r, tag->path);
}

static int parse(struct reader *r, const void *p, size_t len)
{
    const struct xml_walker walker = {.tag = take_tag, .arg = r};

    return xml_walk_tags(p, len, &walker, r->err);
}

/* An element that must hold just text, and once. Takes it to *@out. */
static int take_text(struct reader *r, const char *text, char **out)
{
    if (*out != NULL) {
        return bad(r, "an element appears twice");
    }
    *out = mem_strdup(text);
    return 0;
}

/* As take_text, without blanks around it. */
static int take_word(struct reader *r, const char *text, char **out)
{
    size_t len;
    char *word;
    int rc;

    text += strspn(text, " \t\r\n");
    len = strlen(text);
    while (len > 0 && strchr(" \t\r\n", text[len - 1]) != NULL) {
        len--;
    }
    word = mem_strndup(text, len);
    rc = take_text(r, word, out);
    free(word);
    return rc;
}

/* An ETag with or without quotes, without them. */
static int take_etag(struct reader *r, const char *text, char **out)
{
    char *etag = NULL;
    size_t len;
    int rc = *out != NULL ? bad(r, "an ETag appears twice")
                          : take_word(r, text, &etag);

    if (rc != 0) {
        return rc;
    }
    len = strlen(etag);
    if (len >= 2 && etag[0] == '"' && etag[len - 1] == '"') {
        memmove(etag, etag + 1, len - 2);
        etag[len - 2] = '\0';
    }
    *out = etag;
    return 0;
}

/* ---- <Delete> ---- */

static bool delete_knows(const char *path)
{
    return names_have(
        STRINGS("Quiet", "Object", "Object/Key", "Object/ETag",
                "Object/VersionId", "Object/Size", "Object/LastModifiedTime"),
        path);
}

static int delete_open(struct reader *r, const char *path)
{
    struct xml_delete *d = r->out;

    if (strcmp(path, "Delete/Object") != 0) {
        return 0;
    }
    if (d->count == META_DELETE_MAX) {
        return bad(r, "more than 1000 objects");
    }
    d->keys = array_grow(d->keys, d->count, sizeof d->keys[0]);
    d->etags = array_grow(d->etags, d->count, sizeof d->etags[0]);
    d->versions = array_grow(d->versions, d->count, sizeof d->versions[0]);
    d->keys[d->count] = NULL;
    d->etags[d->count] = NULL;
    d->versions[d->count] = NULL;
    d->count++;
    return 0;
}

static int delete_quiet(struct reader *r, const char *text, bool *quiet)
{
    char *word = NULL;
    int rc = take_word(r, text, &word);

    if (rc == 0) {
        *quiet = names_have_any_case(STRINGS("true", "1"), word);
        if (!*quiet && !names_have_any_case(STRINGS("false", "0", ""), word)) {
            rc = bad(r, "Quiet must be true or false");
        }
    }
    free(word);
    return rc;
}

static int delete_close(struct reader *r, const char *path, const char *text)
{
    struct xml_delete *d = r->out;
    size_t i = d->count - 1;

    if (strcmp(path, "Delete/Quiet") == 0) {
        return delete_quiet(r, text, &d->quiet);
    }
    if (strcmp(path, "Delete/Object/Key") == 0) {
        return take_text(r, text, &d->keys[i]);
    }
    if (strcmp(path, "Delete/Object/ETag") == 0) {
        return take_etag(r, text, &d->etags[i]);
    }
    if (strcmp(path, "Delete/Object/VersionId") == 0) {
        return take_word(r, text, &d->versions[i]);
    }
    if (strcmp(path, "Delete/Object/Size") == 0 ||
        strcmp(path, "Delete/Object/LastModifiedTime") == 0) {
        /* Conditions: to skip them would delete what must stay. */
        return err_set(r->err, ERR_UNSUPPORTED, "is not supported: %s", path);
    }
    if (strcmp(path, "Delete/Object") == 0 &&
        (d->keys[i] == NULL || d->keys[i][0] == '\0')) {
        return bad(r, "an Object has no Key");
    }
    return 0;
}

int xml_read_delete(const void *p, size_t len, struct xml_delete *out,
                    struct err *err)
{
    struct xml_delete d = {0};
    struct reader r = {.err = err,
                       .root = "Delete",
                       .knows = delete_knows,
                       .open = delete_open,
                       .close = delete_close,
                       .out = &d};
    int rc = parse(&r, p, len);

    if (rc == 0 && d.count == 0) {
        rc = err_set(err, ERR_BAD_INPUT, "Delete contains no Object");
    }
    if (rc != 0) {
        xml_delete_free(&d);
        return rc;
    }
    *out = d;
    return 0;
}

void xml_delete_free(struct xml_delete *d)
{
    for (size_t i = 0; i < d->count; i++) {
        free(d->keys[i]);
        free(d->etags[i]);
        free(d->versions[i]);
    }
    free(d->keys);
    free(d->etags);
    free(d->versions);
    *d = (struct xml_delete){0};
}

/* ---- <CompleteMultipartUpload> ---- */

static bool is_checksum(const char *name, enum digest_kind *kind)
{
    return text_starts(name, "Checksum") &&
           digest_kind_parse(name + strlen("Checksum"), kind);
}

/* Some clients send back all that ListParts has told them of a part. */
static bool complete_knows(const char *path)
{
    enum digest_kind kind;

    return names_have(STRINGS("Part", "Part/PartNumber", "Part/ETag",
                              "Part/Size", "Part/LastModified"),
                      path) ||
           (text_starts(path, "Part/") &&
            is_checksum(path + strlen("Part/"), &kind));
}

static int complete_open(struct reader *r, const char *path)
{
    struct xml_complete *c = r->out;

    if (strcmp(path, "CompleteMultipartUpload/Part") != 0) {
        return 0;
    }
    if (c->count == META_PARTS_MAX) {
        return bad(r, "more than 10000 parts");
    }
    c->parts = array_grow(c->parts, c->count, sizeof c->parts[0]);
    c->checks = array_grow(c->checks, c->count, sizeof c->checks[0]);
    c->parts[c->count] = (struct s3_wanted_part){0, NULL};
    c->checks[c->count] = NULL;
    c->count++;
    return 0;
}

static int complete_number(struct reader *r, const char *text, uint32_t *number)
{
    char *word = NULL;
    uint64_t v;
    int rc = *number != 0 ? bad(r, "a PartNumber appears twice")
                          : take_word(r, text, &word);

    if (rc == 0) {
        if (text_u64(word, &v) && v >= 1 && v <= META_PARTS_MAX) {
            *number = (uint32_t)v;
        } else {
            rc = bad(r, "PartNumber must be from 1 to 10000");
        }
    }
    free(word);
    return rc;
}

/* Takes the element @name if it is ChecksumCRC32 or its like. */
static int complete_check(struct reader *r, const char *name, const char *text,
                          char **check)
{
    enum digest_kind kind;
    char *word = NULL;
    int rc;

    if (!is_checksum(name, &kind)) {
        return 0;
    }
    if (*check != nullptr) {
        return bad(r, "a Part has two checksums");
    }
    rc = take_word(r, text, &word);
    if (rc == 0 && word[0] != '\0') {
        *check = mem_printf("%s:%s", s3_checksum_header(kind), word);
    }
    free(word);
    return rc;
}

static int complete_close(struct reader *r, const char *path, const char *text)
{
    static const char part[] = "CompleteMultipartUpload/Part";
    struct xml_complete *c = r->out;
    struct s3_wanted_part *last;
    const char *name;
    char *etag;
    int rc;

    if (!text_starts(path, part)) {
        return 0;
    }
    name = path + sizeof part - 1;
    last = &c->parts[c->count - 1];
    if (name[0] == '\0') {
        return last->number != 0 && last->etag != NULL
                   ? 0
                   : bad(r, "a Part needs PartNumber and ETag");
    }
    name++;
    if (strcmp(name, "PartNumber") == 0) {
        return complete_number(r, text, &last->number);
    }
    if (strcmp(name, "ETag") == 0) {
        etag = (char *)last->etag;
        rc = take_etag(r, text, &etag);
        last->etag = etag;
        return rc;
    }
    return complete_check(r, name, text, &c->checks[c->count - 1]);
}

int xml_read_complete(const void *p, size_t len, struct xml_complete *out,
                      struct err *err)
{
    struct xml_complete c = {0};
    struct reader r = {.err = err,
                       .root = "CompleteMultipartUpload",
                       .knows = complete_knows,
                       .open = complete_open,
                       .close = complete_close,
                       .out = &c};
    int rc = parse(&r, p, len);

    if (rc == 0 && c.count == 0) {
        rc = err_set(err, ERR_BAD_PART,
                     "CompleteMultipartUpload contains no Part");
    }
    if (rc != 0) {
        xml_complete_free(&c);
        return rc;
    }
    *out = c;
    return 0;
}

void xml_complete_free(struct xml_complete *c)
{
    for (size_t i = 0; i < c->count; i++) {
        free((char *)c->parts[i].etag);
        free(c->checks[i]);
    }
    free(c->parts);
    free(c->checks);
    *c = (struct xml_complete){0};
}
