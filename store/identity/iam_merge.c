#include "store/identity/iam_merge.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "meta/command/command.h"
#include "policy/iam_record.h"

#define PATH "path"

/* A field is called PATH, or one of these followed by the entry's name. */
static const char *const prefixes[] = {
    "policies:", "attached:", "inactive:", "about:"};
#define LISTS (sizeof prefixes / sizeof prefixes[0])

static struct iam_list *list_of(struct iam_record *r, size_t index)
{
    struct iam_list *const lists[LISTS] = {&r->policies, &r->attached,
                                           &r->inactive, &r->about};

    return lists[index];
}

static bool parse(const char *text, struct iam_record *out)
{
    return iam_record_read(text, strlen(text), out, NULL) == 0;
}

static bool is_same(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

/* ---- times ---- */

static uint64_t time_in(const char *text)
{
    uint64_t ms = 0;

    text_u64(text, &ms);
    return ms;
}

static const struct iam_entry *oldest_of(const struct iam_list *changed)
{
    const struct iam_entry *oldest = changed->entries;

    CHECK(changed->count > 0);
    for (size_t i = 1; i < changed->count; i++) {
        if (time_in(changed->entries[i].text) < time_in(oldest->text)) {
            oldest = &changed->entries[i];
        }
    }
    return oldest;
}

/* A full list may have forgotten any change up to its oldest one. */
static uint64_t time_of(const struct iam_record *r, const char *field)
{
    const char *text = iam_list_find(&r->changed, field);

    if (text == NULL && r->changed.count == IAM_LIST_MAX) {
        text = oldest_of(&r->changed)->text;
    }
    return text != NULL ? time_in(text) : 0;
}

static void set_time(struct iam_record *r, const char *field, uint64_t ms)
{
    char *text = mem_printf("%" PRIu64, ms);

    while (!iam_list_put(&r->changed, field, text)) {
        iam_list_remove(&r->changed, oldest_of(&r->changed)->name);
    }
    free(text);
}

static bool write_fitting(struct iam_record *r, struct buf *out)
{
    CHECK(out->len == 0);
    iam_record_write(r, out);
    if (out->len > META_USER_POLICY_MAX) {
        iam_list_free(&r->changed);
        buf_clear(out);
        iam_record_write(r, out);
    }
    return out->len <= META_USER_POLICY_MAX;
}

/* ---- changing ---- */

/* The change follows the field's last one, even if this clock is slow. */
static void stamp(struct iam_record *r, const char *prefix, const char *name,
                  uint64_t now_ms)
{
    char *field = mem_printf("%s%s", prefix, name);
    uint64_t last_ms = time_of(r, field);

    set_time(r, field, now_ms > last_ms ? now_ms : last_ms + 1);
    free(field);
}

static void stamp_list(struct iam_record *r, struct iam_record *old,
                       size_t index, uint64_t now_ms)
{
    const struct iam_list *now = list_of(r, index), *then = list_of(old, index);

    for (size_t i = 0; i < now->count; i++) {
        const struct iam_entry *e = &now->entries[i];
        if (!is_same(e->text, iam_list_find(then, e->name))) {
            stamp(r, prefixes[index], e->name, now_ms);
        }
    }
    for (size_t i = 0; i < then->count; i++) {
        if (iam_list_find(now, then->entries[i].name) == NULL) {
            stamp(r, prefixes[index], then->entries[i].name, now_ms);
        }
    }
}

void iam_merge_write(struct iam_record *record, const char *before,
                     uint64_t now_ms, struct buf *out)
{
    /* The versions of a managed policy depend on each other. */
    bool has_fields = iam_record_document(record) == NULL;
    struct iam_record old = {.path = ""};

    if (has_fields && before != NULL && parse(before, &old)) {
        if (strcmp(record->path, old.path) != 0) {
            stamp(record, PATH, "", now_ms);
        }
        for (size_t i = 0; i < LISTS; i++) {
            stamp_list(record, &old, i, now_ms);
        }
    }
    iam_record_free(&old);
    write_fitting(record, out);
}

/* ---- merging ---- */

/* Returns true if that has changed @to. */
static bool copy_entry(const struct iam_list *from, struct iam_list *to,
                       const char *name)
{
    const char *text = iam_list_find(from, name);

    if (text == NULL) {
        return iam_list_remove(to, name);
    }
    return !is_same(text, iam_list_find(to, name)) &&
           iam_list_put(to, name, text);
}

static bool copy_field(struct iam_record *from, struct iam_record *to,
                       const char *field)
{
    if (strcmp(field, PATH) == 0 && strcmp(from->path, to->path) != 0) {
        memcpy(to->path, from->path, sizeof to->path);
        return true;
    }
    for (size_t i = 0; i < LISTS; i++) {
        if (text_starts(field, prefixes[i])) {
            return copy_entry(list_of(from, i), list_of(to, i),
                              field + strlen(prefixes[i]));
        }
    }
    return false;
}

bool iam_merge(const char *ours, const char *theirs, struct buf *out)
{
    struct iam_record own = {.path = ""}, result = {.path = ""};
    bool comparable = parse(ours, &own) && parse(theirs, &result) &&
                      strcmp(own.id, result.id) == 0 &&
                      result.changed.count > 0;
    bool differs = false;

    for (size_t i = 0; comparable && i < own.changed.count; i++) {
        const struct iam_entry *change = &own.changed.entries[i];
        if (time_in(change->text) > time_of(&result, change->name)) {
            differs |= copy_field(&own, &result, change->name);
            set_time(&result, change->name, time_in(change->text));
        }
    }
    differs = differs && write_fitting(&result, out);
    iam_record_free(&own);
    iam_record_free(&result);
    return differs;
}

void iam_merge_show(const char *stored, struct json_writer *w)
{
    struct iam_record record = {.path = ""};
    const char *text = stored != NULL ? stored : "";
    struct buf bare = {0};

    if (iam_record_read(text, strlen(text), &record, NULL) == 0 &&
        record.changed.count > 0) {
        struct iam_record shown = record;
        shown.changed.count = 0;
        iam_record_write(&shown, &bare);
        text = (const char *)bare.data;
    }
    json_write_text(w, "policy", text);
    buf_free(&bare);
    iam_record_free(&record);
}
