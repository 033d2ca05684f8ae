#include "store/jobs/walk_place.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/meta.h"
#include "meta/tables/objects/meta_place.h"
#include "store/jobs/job_clock.h"

#define VERSION 1
#define SAVE_EVERY_MS 1000

#define NUMBERS(X)   \
    X(tag)           \
    X(request)       \
    X(position)      \
    X(began_ms)      \
    X(stage)         \
    X(at)            \
    X(counts.items)  \
    X(counts.bytes)  \
    X(counts.found)  \
    X(counts.failed) \
    X(counts.spent_ms)

static void encode(const struct walk_place *p, struct buf *out)
{
    put_u8(out, VERSION);
    put_u8(out, p->has_ended);
#define X(field) put_u64(out, p->field);
    NUMBERS(X)
#undef X
}

static bool decode(const struct buf *bytes, struct walk_place *p)
{
    struct wire_reader in;
    uint8_t version;

    wire_init(&in, bytes->data, bytes->len);
    version = get_u8(&in);
    p->has_ended = get_u8(&in) == 1;
#define X(field) p->field = get_u64(&in);
    NUMBERS(X)
#undef X
    return version == VERSION && wire_done(&in);
}

void walk_place_move(struct walk_place *p, const char *key)
{
    char *copy = mem_strdup(key);

    free(p->key);
    p->key = copy;
}

struct walk_place walk_place_copy(const struct walk_place *p)
{
    struct walk_place copy = *p;

    copy.key = mem_strdup(p->key);
    return copy;
}

void walk_place_free(struct walk_place *p)
{
    free(p->key);
    p->key = NULL;
}

int walk_place_begin(struct meta *part, struct walk_place *p, struct err *err)
{
    *p = (struct walk_place){.tag = p->tag,
                             .request = p->request,
                             .began_ms = meta_clock_ms(part),
                             .key = p->key,
                             .is_stored = p->is_stored};
    walk_place_move(p, "");
    return meta_position(part, &p->position, err);
}

int walk_place_get(const struct walk_site *site, struct walk_place *out,
                   struct err *err)
{
    struct buf key = {0}, state = {0};
    int rc = meta_place_get(site->part, site->bucket, (uint8_t)site->name, &key,
                            &state, err);

    buf_char(&key, '\0');
    *out = (struct walk_place){.key = mem_strdup((const char *)key.data),
                               .is_stored = state.len > 0};
    if (out->is_stored && !decode(&state, out)) {
        out->tag = 0;
    }
    buf_free(&key);
    buf_free(&state);
    return rc;
}

int walk_place_open(const struct walk_site *site, uint64_t tag,
                    struct walk_place *out, struct err *err)
{
    int rc = walk_place_get(site, out, err);

    if (rc != 0 || (out->tag != 0 && out->tag == tag)) {
        return rc;
    }
    out->tag = tag;
    rc = walk_place_remove(site, out, err);
    return rc == 0 ? walk_place_begin(site->part, out, err) : rc;
}

int walk_place_save(const struct walk_site *site, struct walk_place *p,
                    struct err *err)
{
    uint64_t now_ms = job_clock_ms();
    struct buf state = {0};
    int rc;

    if (!p->has_ended && p->stored_ms != 0 &&
        now_ms < p->stored_ms + SAVE_EVERY_MS) {
        return 0;
    }
    encode(p, &state);
    p->is_stored = true; /* A command that seems to fail may still arrive. */
    rc = meta_place_set(site->part, site->bucket, (uint8_t)site->name, p->key,
                        &state, err);
    p->stored_ms = rc == 0 ? now_ms : 0;
    buf_free(&state);
    return rc;
}

int walk_place_remove(const struct walk_site *site, struct walk_place *p,
                      struct err *err)
{
    const struct buf nothing = {0};
    int rc;

    if (!p->is_stored) {
        return 0;
    }
    rc = meta_place_set(site->part, site->bucket, (uint8_t)site->name, "",
                        &nothing, err);
    p->is_stored = rc != 0;
    p->stored_ms = 0;
    return rc;
}
