/* intake_meta.c: checks, redacts and encodes the metadata of an object. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/s3/media_type.h"
#include "base/settings/config.h"
#include "base/text.h"
#include "base/wire.h"
#include "edge-agent/intake/gather.h"
#include "edge-agent/intake/intake_internal.h"
#include "fleet/reading_line.h"
#include "policy/metadata.h"

/* Give the name in small letters; NULL: the cluster would not take it. */
static char *meta_name(const char *name)
{
    char *out = mem_strdup(name);

    text_lower(out);
    if (!metadata_name_ok(out)) {
        free(out);
        return NULL;
    }
    return out;
}

static int put_pair(struct buf *b, const char *name, const char *value,
                    struct err *err)
{
    char *small = meta_name(name);

    if (small == NULL || !metadata_value_ok(value)) {
        free(small);
        return err_set(err, ERR_BAD_INPUT,
                       "metadata: a name may only have a-z, 0-9, '-', '_' and "
                       "'.', and must not begin with " METADATA_OWN
                       "; a value must be UTF-8 without control characters");
    }
    put_text(b, small);
    put_text(b, value);
    free(small);
    return 0;
}

bool intake_is_listed(const struct config_list *names, const char *name)
{
    for (size_t i = 0; names != NULL && i < names->count; i++) {
        if (text_ieq(names->items[i], name)) {
            return true;
        }
    }
    return false;
}

/* A field must not leak because it was named as a header, or in a list such as
 * "serial, owner". No field has a comma or a blank in its name. */
static bool redacts(const struct config_list *names, const char *name)
{
    size_t len = strlen(name), head = strlen(METADATA_HEADER);

    for (size_t i = 0; names != NULL && i < names->count; i++) {
        for (const char *p = names->items[i]; *p != '\0';
             p += strspn(p, ", ")) {
            size_t n = strcspn(p, ", ");
            if ((n == len || (n == head + len &&
                              strncasecmp(p, METADATA_HEADER, head) == 0)) &&
                strncasecmp(p + n - len, name, len) == 0) {
                return true;
            }
            p += n;
        }
    }
    return false;
}

bool intake_is_dropped(const struct intake_rules *r, const char *name)
{
    return redacts(r->drop_metadata, name) || redacts(r->never_metadata, name);
}

static int put_header(struct buf *b, const char *name, const char *value,
                      struct err *err)
{
    char *marked;

    if (!metadata_value_ok(value) || strlen(value) > INTAKE_HEADER_BYTES_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s must be UTF-8 of at most %d bytes", name,
                       INTAKE_HEADER_BYTES_MAX);
    }
    marked = mem_printf("%c%s", INTAKE_HEADER_MARK, name);
    put_text(b, marked);
    put_text(b, value);
    free(marked);
    return 0;
}

/* Only this mark tells the owner such a file from a reading. */
static bool needs_watched_mark(const struct intake_what *what,
                               const struct intake_rules *rules)
{
    return what->origin != NULL && what->size <= GATHER_JSON_MAX &&
           gather_rule(rules, what->key, what->key_len, what->key_len) !=
               NULL &&
           !intake_is_dropped(rules, GATHER_WATCHED);
}

int intake_meta_write(struct buf *b, const struct intake_what *what,
                      const struct intake_rules *rules, struct err *err)
{
    bool marked = needs_watched_mark(what, rules);
    size_t bytes = 0, count = marked ? 1 : 0;
    int code = 0;

    if (what->meta_count > INTAKE_META_MAX) {
        return err_set(err, ERR_LIMIT,
                       "the object has more than %d metadata fields",
                       INTAKE_META_MAX);
    }
    if (what->content_type != NULL && !metadata_value_ok(what->content_type)) {
        return err_set(err, ERR_BAD_INPUT,
                       "the content type is not valid UTF-8");
    }
    put_text(b, what->content_type);
    for (size_t i = 0; i < what->meta_count; i++) {
        count += intake_is_dropped(rules, what->meta[2 * i]) ? 0 : 1;
    }
    for (size_t i = 0; i < what->header_count; i++) {
        count += intake_is_dropped(rules, what->headers[2 * i]) ? 0 : 1;
    }
    put_u16(b, (uint16_t)count);
    for (size_t i = 0; code == 0 && i < what->header_count; i++) {
        if (!intake_is_dropped(rules, what->headers[2 * i])) {
            code = put_header(b, what->headers[2 * i], what->headers[2 * i + 1],
                              err);
        }
    }
    for (size_t i = 0; code == 0 && i < what->meta_count; i++) {
        const char *name = what->meta[2 * i];
        const char *value = what->meta[2 * i + 1];
        if (intake_is_dropped(rules, name)) {
            continue;
        }
        bytes += strlen(name) + strlen(value);
        code = put_pair(b, name, value, err);
    }
    if (marked) {
        put_text(b, GATHER_WATCHED);
        put_text(b, "true");
    }
    if (what->origin != NULL) {
        put_u8(b, 0); /* the end of the marks, where older agents stop */
        put_u64(b, what->origin->identity);
        put_u64(b, what->origin->size);
        put_u64(b, what->origin->changed_ns);
        put_u64(b, what->nonce);
    }
    if (code == 0 && (bytes > METADATA_BYTES_MAX || b->len > SPOOL_META_MAX)) {
        code = err_set(err, ERR_LIMIT,
                       "the metadata is too long: the limit is %d bytes, or %d "
                       "with other headers",
                       METADATA_BYTES_MAX, SPOOL_META_MAX);
    }
    return code;
}

const char *intake_meta_type(const struct intake_what *what)
{
    char *key = mem_strndup(what->key, what->key_len);
    const char *type =
        what->typed_by_key ? media_type_of(key) : what->content_type;

    free(key);
    return type;
}
