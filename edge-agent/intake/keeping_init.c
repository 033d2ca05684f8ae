/* keeping_init.c: repeats a recorder's initialization segment when its clips
 * begin to go elsewhere, as they do when the device changes hands.
 *
 * A recorder writes that segment once, and the device cannot open what it has
 * sealed. So the text stays in memory. It has no frames, and its metadata is
 * not repeated, so the new owner gets nothing that the former one has recorded.
 */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "edge-agent/intake/intake_internal.h"
#include "fleet/init_segment.h"

/* Several cameras with a few tracks each. Beyond that, the oldest gives way. */
constexpr size_t INITS_MAX = 32;

struct init {
    char *place, *name; /* of its latest object; NULL in a free entry */
    bool is_kept;
    struct buf text; /* secret */
};

/* They outlast the agent's new start (sync/sync_handover.h). */
static struct init inits[INITS_MAX];
static size_t inits_added;

static bool is_same_stream(const char *known, const char *name, size_t len)
{
    const size_t folder = init_segment_folder_len(name, len);

    return known != nullptr && strncmp(known, name, folder) == 0 &&
           init_segment_stream(known, strlen(known)) ==
               init_segment_stream(name, len);
}

static struct init *entry_for(const char *name, size_t len)
{
    for (size_t i = 0; i < INITS_MAX; i++) {
        if (is_same_stream(inits[i].name, name, len)) {
            return &inits[i];
        }
    }
    return &inits[inits_added++ % INITS_MAX];
}

void keeping_note_init(const struct keeping *k, const char *key, size_t len,
                       const struct buf *text, bool is_kept)
{
    if (k->ring == nullptr || !init_segment_is_named(key, len) ||
        !init_segment_is_content(text->data, text->len)) {
        return;
    }
    const size_t at = keeping_name_at(k, key, len);

    if (at == 0) {
        return;
    }
    struct init *e = entry_for(key + at, len - at);

    CHECK(text != &e->text);
    free(e->place);
    free(e->name);
    buf_wipe(&e->text);
    *e = (struct init){.place = mem_strndup(key, at),
                       .name = mem_strndup(key + at, len - at),
                       .is_kept = is_kept};
    buf_append(&e->text, text->data, text->len);
}

/* After a failure the next clip tries again, and a fetch tells of the lack. */
static void repeat(struct intake *in, const struct init *e,
                   const struct spool_object *clip, uint64_t duration_ms)
{
    char *key = mem_printf("%s%s", in->keeping.below, e->name);
    const bool is_kept = intake_keep_rule(in, key, strlen(key)) >= 0;
    const struct intake_origin no_file = {};
    const struct intake_what what = {
        .key = key,
        .key_len = strlen(key),
        .class_id = clip->class_id,
        .size = e->text.len,
        /* It must not replace the segment of an earlier run. */
        .origin = is_kept ? nullptr : &no_file,
        .nonce = is_kept ? 0 : rng_u64() | 1,
        .time_ms = clip->time_ms - smaller_u64(duration_ms, clip->time_ms),
        .typed_by_key = true};
    struct err err = {};

    if (strcmp(e->place, in->keeping.below) != 0 || (is_kept && !e->is_kept)) {
        (void)intake_put_whole(in, &what, e->text.data, nullptr, nullptr, &err);
    }
    free(key);
}

void keeping_repeat_inits(struct intake *in, const struct spool_object *clip,
                          uint64_t duration_ms)
{
    const struct keeping *k = &in->keeping;

    if (k->ring == nullptr || k->below[0] == '\0') {
        return;
    }
    const size_t at = keeping_name_at(k, clip->key, clip->key_len);

    for (size_t i = 0; at > 0 && i < INITS_MAX && inits[i].name != nullptr;
         i++) {
        const char *name = inits[i].name;
        const size_t folder = init_segment_folder_len(name, strlen(name));

        if (at + folder < clip->key_len &&
            memcmp(clip->key + at, name, folder) == 0) {
            repeat(in, &inits[i], clip, duration_ms);
        }
    }
}
