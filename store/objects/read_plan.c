#include "store/objects/read_plan.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/meta.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/objects/meta_runs.h"

struct pin_run read_plan_run(const uint8_t *manifest, size_t len)
{
    struct meta_away a;

    if (command_is_away(manifest, len) &&
        command_away_decode(manifest, len, &a) && a.copy.len > 0) {
        manifest = a.copy.p;
        len = a.copy.len;
    }
    if (manifest == NULL || len < COMMAND_RUN_SIZE) {
        return (struct pin_run){0};
    }
    /* Every version of a manifest has its id here (object/manifest.h). */
    return (struct pin_run){load_u64(manifest + 8), load_u64(manifest + 16)};
}

static void add_part(void *arg, const struct meta_extent *part)
{
    struct read_plan *plan = arg;

    plan->runs = array_grow(plan->runs, plan->count, sizeof *plan->runs);
    plan->runs[plan->count++] = read_plan_run(
        part->is_inline ? NULL : part->content, part->content_len);
    put_u64(&plan->rows, part->offset);
    put_u64(&plan->rows, part->size_bytes);
    put_u8(&plan->rows, part->is_inline);
    put_blob(&plan->rows, part->content, part->content_len);
    put_text(&plan->rows, part->check);
}

int read_plan_load(struct read_plan *plan, struct meta *m, uint64_t body,
                   uint32_t after, uint64_t end, struct err *err)
{
    int rc;

    CHECK(plan->count == 0);
    rc = meta_extents_each(m, body, after, end, add_part, plan, err);
    if (rc != 0) {
        read_plan_close(plan);
        return rc;
    }
    if (plan->count == 0) {
        return err_set(err, ERR_NOT_FOUND, "the object has just been deleted");
    }
    return 0;
}

/* Gives the first part that is not passed, and returns the size of its row. */
static size_t decode_part(const struct read_plan *plan, struct meta_part *out)
{
    size_t left = plan->rows.len - plan->rows_at, len;
    const uint8_t *content;
    struct wire_reader r;
    bool is_inline;

    wire_init(&r, plan->rows.data + plan->rows_at, left);
    *out = (struct meta_part){.offset = get_u64(&r)};
    out->size_bytes = get_u64(&r);
    is_inline = get_u8(&r);
    content = get_blob(&r, left, &len);
    out->check = get_text(&r, left);
    CHECK(wire_ok(&r));
    if (is_inline) {
        out->inline_bytes = mem_dup(content, len);
    } else {
        out->manifest = mem_dup(content, len);
        out->manifest_len = len;
    }
    return left - r.left;
}

bool read_plan_seek(struct read_plan *plan, uint64_t offset,
                    struct meta_part *out)
{
    for (; plan->passed < plan->count; plan->passed++) {
        struct meta_part part;
        size_t row_bytes = decode_part(plan, &part);
        if (offset < part.offset) {
            meta_part_free(&part);
            return false;
        }
        if (offset - part.offset < part.size_bytes) {
            *out = part;
            return true;
        }
        meta_part_free(&part);
        plan->rows_at += row_bytes;
    }
    return false;
}

void read_plan_close(struct read_plan *plan)
{
    free(plan->runs);
    buf_free(&plan->rows);
    *plan = (struct read_plan){0};
}
