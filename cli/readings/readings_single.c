#include "cli/readings/readings_single.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/array.h"
#include "base/json/json_content.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/text.h"
#include "base/wire.h"
#include "cli/readings/readings_plan.h"
#include "client/s3_client.h"
#include "crypto/base64.h"
#include "crypto/digest.h"
#include "fleet/edge_policy.h"
#include "fleet/reading_line.h"
#include "fleet/readings_name.h"
#include "policy/metadata.h"
#include "store/documents/s3_attrs.h"

#define NAME_STEP_MS \
    1000 /* the time in a gathered object's name is rounded down */
/* A reading's line is timed after the sync of its own object. */
#define LINE_LAG_MS 2000
/* A gathered object may overtake the older backlog of its device. */
#define OVERTAKE_MS READINGS_HOUR_MS
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

struct readings_stem {
    char *name;                     /* first, for text_order */
    uint64_t first_ms, received_ms; /* the earliest of its objects */
    uint64_t last_received_ms;
    bool old; /* an agent up to 0.3.0 wrote it: see struct readings_plan */
};

/* ---- by the listing ---- */

/* Takes @stem, for which @s has room. */
static void append(struct readings_stems *s, struct readings_stem stem)
{
    struct readings_stem *last = s->count > 0 ? &s->items[s->count - 1] : NULL;

    if (last == NULL || strcmp(last->name, stem.name) != 0) {
        s->items[s->count++] = stem;
        return;
    }
    last->first_ms = smaller_u64(last->first_ms, stem.first_ms);
    last->received_ms = smaller_u64(last->received_ms, stem.received_ms);
    last->last_received_ms =
        larger_u64(last->last_received_ms, stem.last_received_ms);
    last->old |= stem.old;
    free(stem.name);
}

void readings_stems_add(struct readings_stems *s, const char *name,
                        const struct readings_name *n, uint64_t received_ms)
{
    s->items = array_grow(s->items, s->count, sizeof *s->items);
    append(s, (struct readings_stem){mem_strndup(name, n->stem_len), n->time_ms,
                                     received_ms, received_ms, n->end_ms == 0});
}

void readings_stems_sort(struct readings_stems *s)
{
    size_t count = s->count;

    if (count > 0) {
        qsort(s->items, count, sizeof *s->items, text_order);
    }
    s->count = 0;
    for (size_t i = 0; i < count; i++) {
        append(s, s->items[i]);
    }
}

/* Returns the earliest of the stems that @name begins with, or NULL. */
static const struct readings_stem *stem_of(const struct readings_stems *s,
                                           const char *name)
{
    const struct readings_stem *best = NULL;
    char *head = mem_strdup(name);

    for (size_t len = strlen(name) + 1; s->count > 0 && len-- > 0;) {
        const struct readings_stem *found;
        head[len] = '\0';
        found = bsearch(&head, s->items, s->count, sizeof *found, text_order);
        if (found != NULL &&
            (best == NULL || found->first_ms < best->first_ms)) {
            best = found;
        }
    }
    free(head);
    return best;
}

bool readings_single_is_like_file(const struct readings_object *o)
{
    return o->kind == READINGS_PUT && strchr(name_last(o->name), '.') != NULL;
}

bool readings_single_is_small(uint64_t stored_bytes)
{
    return stored_bytes <= GATHER_SMALL + GATHER_SEAL_BYTES;
}

/* A small object has no line. After the rule began, it is either a watched
 * file, or from a time when the rule was off. */
static bool counts_at_any_time(const struct readings_object *o)
{
    return !readings_single_is_like_file(o) &&
           readings_single_is_small(o->size);
}

bool readings_stems_admit(const struct readings_stems *s,
                          struct readings_object *o)
{
    const struct readings_stem *stem = stem_of(s, o->name);

    if (stem == NULL || stem->old) {
        return false;
    }
    o->rule.first_ms = stem->first_ms;
    o->rule.stem_len = strlen(stem->name);
    if (counts_at_any_time(o)) {
        return true;
    }
    if (o->kind == READINGS_MESSAGE) {
        return o->time_ms < stem->first_ms;
    }
    return o->received_ms <= stem->received_ms + OVERTAKE_MS;
}

bool readings_stems_cover(const struct readings_stems *s, const char *name)
{
    return stem_of(s, name) != NULL;
}

/* A large object has a line, unless nothing has been gathered since. */
bool readings_stems_doubt(const struct readings_stems *s,
                          const struct readings_object *o)
{
    const struct readings_stem *stem = stem_of(s, o->name);

    return stem != NULL && !stem->old &&
           (readings_single_is_small(o->size) ||
            o->received_ms > stem->last_received_ms + OVERTAKE_MS);
}

void readings_stems_free(struct readings_stems *s)
{
    for (size_t i = 0; i < s->count; i++) {
        free(s->items[i].name);
    }
    free(s->items);
}

bool readings_single_may_have(uint64_t stored_bytes)
{
    return stored_bytes > 0 &&
           stored_bytes <= GATHER_JSON_MAX + GATHER_SEAL_BYTES;
}

/* ---- by the object ---- */

static bool begins(const char *name, const char *head)
{
    return strncasecmp(name, head, strlen(head)) == 0;
}

struct describing {
    struct readings_single *single;
    struct json_writer meta;
    size_t fields;
};

static struct describing begin_describing(struct readings_single *s)
{
    buf_clear(&s->meta);
    *s = (struct readings_single){.meta = s->meta};
    return (struct describing){s, json_write_start(&s->meta), 0};
}

static bool take_header(void *arg, const char *name, const char *value)
{
    struct describing *d = arg;
    struct readings_single *s = d->single;

    if (text_ieq(name, METADATA_HEADER METADATA_OWN "device-time") &&
        !text_parse_rfc3339(value, &s->time_ms)) {
        s->time_ms = 0;
    }
    s->is_watched |= text_ieq(name, METADATA_HEADER GATHER_WATCHED);
    s->keeps_key |= names_have_any_case(
        STRINGS("Cache-Control", "Expires", "Content-Disposition",
                "Content-Encoding", "Content-Language"),
        name);
    if (begins(name, METADATA_HEADER) &&
        !begins(name, METADATA_HEADER METADATA_OWN)) {
        json_write_text(&d->meta, name + strlen(METADATA_HEADER), value);
        d->fields++;
    }
    return true;
}

static void end_describing(struct describing *d)
{
    struct readings_single *s = d->single;
    bool fits;

    json_write_finish(&d->meta);
    fits = d->fields <= GATHER_META_MAX && s->meta.len <= GATHER_META_BYTES_MAX;
    s->keeps_key |= !fits;
    if (d->fields == 0 || !fits) {
        buf_clear(&s->meta);
    }
}

void readings_single_describe(const struct http_response *r,
                              struct readings_single *out)
{
    struct describing d = begin_describing(out);

    for (size_t i = 0; i < r->header_count; i++) {
        (void)take_header(&d, r->headers[i].name, r->headers[i].value);
    }
    end_describing(&d);
}

void readings_single_describe_attrs(const void *attrs, size_t len,
                                    uint64_t time_ms,
                                    struct readings_single *out)
{
    struct describing d = begin_describing(out);

    s3_attrs_each(attrs, len, take_header, &d);
    end_describing(&d);
    out->time_ms = time_ms;
}

/* Two readings may share a millisecond. A reseal changes the stored bytes. */
uint64_t readings_single_mark(const struct readings_single *s,
                              const struct buf *text)
{
    uint8_t sum[DIGEST_MAX];

    digest_of(DIGEST_XXHASH128, text->data, text->len, sum);
    return load_u64(sum) + s->time_ms;
}

bool readings_single_counts(const struct readings_single *s,
                            const struct readings_object *o)
{
    bool before_rule = s->time_ms < o->rule.first_ms + NAME_STEP_MS;

    return !s->is_watched &&
           (o->kind == READINGS_MESSAGE ||
            (s->time_ms != 0 &&
             (o->needs_no_rule || before_rule || counts_at_any_time(o))));
}

bool readings_single_is_doubtful(const struct readings_single *s,
                                 const struct readings_object *o)
{
    return s->time_ms != 0 && !s->is_watched && !s->keeps_key &&
           readings_single_is_small(o->size);
}

/* A line's key lacks the device's prefix, which the store does not tell. It
 * usually ends in the device's name; otherwise the rule is taken to name one
 * folder, and without a rule the whole name counts. The caller frees it. */
static char *key_of(const struct readings_object *o, const char *device)
{
    struct readings_name n = {.stem_len = strlen(o->name)};
    size_t end = o->needs_no_rule ? n.stem_len : o->rule.stem_len, from = 0;

    (void)readings_name_parse_message(o->name, &n);
    for (size_t at = 0, len; at < end; at += len + 1) {
        len = strcspn(o->name + at, "/");
        from = o->needs_no_rule ? 0 : at;
        if (device != NULL && len == strlen(device) &&
            text_starts(o->name + at, device)) {
            from = at + len + 1;
            break;
        }
    }
    from = smaller_u64(from, n.stem_len);
    return mem_strndup(o->name + from, n.stem_len - from);
}

/* Returns false, and appends nothing, unless @text is JSON. */
static bool put_value(const char *text, struct buf *out)
{
    struct json_tree *tree;

    text += text_starts(text, BYTE_ORDER_MARK) ? strlen(BYTE_ORDER_MARK) : 0;
    if (json_content_read(text, strlen(text), JSON_TREE_NODES_MAX, &tree,
                          NULL) != 0) {
        return false;
    }
    json_tree_free(tree);
    buf_str(out, ",\"value\":");
    for (; *text != '\0'; text++) {
        buf_char(out, *text == '\n' ? ' ' : *text);
    }
    return true;
}

/* Firmware in C often sends the NULs that end its JSON. @text is @content up to
 * the first NUL. Bytes that begin as a number may be a binary integer. */
static bool is_padded_json(const struct buf *content, const char *text)
{
    size_t len = strlen(text);

    for (size_t i = len; i < content->len; i++) {
        if (content->data[i] != 0) {
            return false;
        }
    }
    return strpbrk(text, "{[") != nullptr;
}

/* Returns false if the content is more likely a file than a reading. */
static bool put_content(const struct buf *content, bool needs_json,
                        struct buf *out)
{
    char *text = mem_strndup(
        content->len > 0 ? (const char *)content->data : "", content->len);
    bool is_text =
        strlen(text) == content->len && text_utf8(text, content->len);
    bool is_json = (is_text || is_padded_json(content, text)) &&
                   content->len <= GATHER_JSON_MAX && put_value(text, out);

    if (!is_json && content->len > GATHER_OTHER_MAX) {
        buf_printf(out, ",\"" EDGE_LEFT_OUT "\":%zu", content->len);
    } else if (!is_json && !is_text) {
        text = mem_realloc(text, BASE64_MAX(content->len));
        buf_printf(out, ",\"base64\":\"%s\"",
                   base64_write(content->data, content->len, text));
    } else if (!is_json) {
        buf_str(out, ",\"text\":");
        json_write_quoted(out, text);
    }
    free(text);
    return is_json || (!needs_json && content->len <= GATHER_SMALL);
}

void readings_single_line(const struct readings_single *s,
                          const struct readings_object *o, const char *device,
                          const struct buf *text, struct buf *out)
{
    uint64_t time_ms = o->kind == READINGS_MESSAGE ? o->time_ms : s->time_ms;
    bool may_have_line = s->keeps_key || text->len > GATHER_SMALL;
    bool needs_json =
        o->needs_no_rule && !readings_name_suggests_readings(o->name);
    char time[TEXT_TIME_MAX];
    struct buf content = {0};

    if (may_have_line && time_ms + LINE_LAG_MS >= o->rule.first_ms) {
        return;
    }
    if (put_content(text, needs_json, &content) ||
        o->kind == READINGS_MESSAGE) {
        char *key = key_of(o, device);
        buf_printf(out,
                   "{\"time\":\"%s\",\"key\":", text_iso8601(time_ms, time));
        json_write_quoted(out, key);
        buf_append(out, content.data, content.len);
        if (s->meta.len > 0) {
            buf_printf(out, ",\"meta\":%s", (const char *)s->meta.data);
        }
        buf_char(out, '}');
        free(key);
    }
    buf_wipe(&content);
}
