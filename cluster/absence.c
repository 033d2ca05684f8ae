#include "cluster/absence.h"

#include <string.h>

#include "base/number.h"
#include "base/wire.h"
#include "cluster/plan_drives.h"
#include "meta/tables/objects/command_proof.h"
#include "meta/tables/objects/meta_proof.h"

#define VERSION 1
#define ENTRY_BYTES (2 + 8)
#define STEPS 10 /* in the grace time, at least */
#define STEP_MAX_MS 10000

/* A drive that is gone needs no further writes. */
static uint64_t rounded_ms(uint64_t absent_ms, uint64_t grace_ms)
{
    uint64_t step_ms = smaller_u64(grace_ms / STEPS + 1, STEP_MAX_MS);

    return absent_ms >= grace_ms ? grace_ms : absent_ms - absent_ms % step_ms;
}

static void encode(const struct plan_drives *p, uint64_t grace_ms,
                   uint64_t now_ms, struct buf *out)
{
    put_u8(out, VERSION);
    for (size_t i = 0; i < p->count; i++) {
        uint16_t id = p->list[i].id;
        uint64_t ms =
            rounded_ms(plan_drives_absent_ms(p, id, now_ms), grace_ms);

        if (ms > 0 && out->len + ENTRY_BYTES <= META_PROOF_STATE_MAX) {
            put_u16(out, id);
            put_u64(out, ms);
        }
    }
}

static void load(struct absence *a, struct meta *m, struct plan_drives *p)
{
    struct wire_reader r;

    buf_clear(&a->stored);
    if (meta_proof_get(m, META_STATE_ABSENCE, true, &a->stored, NULL) != 0) {
        return;
    }
    a->loaded = true;
    if (a->stored.len == 0) {
        put_u8(&a->stored, VERSION); /* no drive is absent */
    }
    wire_init(&r, a->stored.data, a->stored.len);
    if (get_u8(&r) != VERSION) {
        return;
    }
    while (r.left >= ENTRY_BYTES) {
        uint16_t id = get_u16(&r);

        plan_drives_was_absent(p, id, get_u64(&r));
    }
}

void absence_keep(struct absence *a, struct meta *m, struct plan_drives *p,
                  uint64_t grace_ms, uint64_t now_ms)
{
    struct buf now = {0};

    if (!a->loaded) {
        load(a, m, p);
    }
    if (!a->loaded) {
        return;
    }
    encode(p, grace_ms, now_ms, &now);
    if (now.len != a->stored.len ||
        memcmp(now.data, a->stored.data, now.len) != 0) {
        /* After a failure the record is unknown, and must be written again. */
        buf_clear(&a->stored);
        if (meta_proof_set(m, META_STATE_ABSENCE, &now, NULL) == 0) {
            buf_append(&a->stored, now.data, now.len);
        }
    }
    buf_free(&now);
}

void absence_forget(struct absence *a)
{
    buf_free(&a->stored);
    *a = (struct absence){.loaded = false};
}
