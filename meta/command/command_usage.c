#include "meta/command/command_usage.h"

#include "base/buf.h"
#include "meta/command/command_internal.h"

const char *const meta_limit_names[META_LIMIT_KINDS] = {
    "bytes", "objects", "warn_at", "requests", "upload", "download"};

void command_usage_count(struct buf *out, uint32_t rows)
{
    command_put_head(out, COMMAND_USAGE_COUNT);
    put_u32(out, rows);
}

static void put_amounts(struct buf *out, const uint64_t *amount, unsigned count)
{
    put_u32(out, count * (uint32_t)sizeof *amount);
    for (unsigned i = 0; i < count; i++) {
        put_u64(out, amount[i]);
    }
}

void command_limit_set(struct buf *out, const char *subject,
                       const uint64_t value[META_LIMIT_KINDS], uint64_t time_ms)
{
    command_put_head(out, COMMAND_LIMIT_SET);
    put_text(out, subject);
    put_amounts(out, value, META_LIMIT_KINDS);
    put_u64(out, time_ms);
}

static void put_allowance(struct buf *out, enum command_type type,
                          const char *subject, uint64_t turn,
                          const uint64_t amount[META_QUOTAS])
{
    command_put_head(out, type);
    put_text(out, subject);
    put_amounts(out, amount, META_QUOTAS);
    put_u64(out, turn);
}

void command_allowance_lower(struct buf *out, const char *subject,
                             uint64_t turn, const uint64_t amount[META_QUOTAS])
{
    put_allowance(out, COMMAND_ALLOWANCE_LOWER, subject, turn, amount);
}

void command_allowance_set(struct buf *out, const char *subject, uint64_t turn,
                           const uint64_t amount[META_QUOTAS])
{
    put_allowance(out, COMMAND_ALLOWANCE_SET, subject, turn, amount);
}

void command_add_upload(struct buf *out, size_t start,
                        const uint8_t upload[META_UPLOAD_ID])
{
    out->data[start + 1] = COMMAND_VERSION_MORE;
    put_u8(out, OPTION_UPLOAD);
    put_blob(out, upload, META_UPLOAD_ID);
}

uint64_t command_amount(const struct command *c, unsigned i)
{
    return load_u64(c->amounts + i * sizeof(uint64_t));
}

uint64_t command_need_pack(const uint64_t need[META_QUOTAS])
{
    return need[META_LIMIT_BYTES] << 1 | (need[META_LIMIT_OBJECTS] > 0);
}

void command_need_unpack(uint64_t version, uint64_t need[META_QUOTAS])
{
    need[META_LIMIT_BYTES] = version >> 1;
    need[META_LIMIT_OBJECTS] = version & 1;
}

/* Reads @count numbers that fit the database's signed columns. */
static void decode_amounts(struct decoder *d, struct command *c, unsigned count)
{
    struct command_bytes all =
        decode_blob(d, "amounts", count * sizeof(uint64_t));

    if (all.p == NULL || all.len != count * sizeof(uint64_t)) {
        wire_fail(&d->r);
        return;
    }
    c->amounts = all.p;
    for (unsigned i = 0; i < count; i++) {
        uint64_t amount = command_amount(c, i);
        bool kept = c->type == COMMAND_LIMIT_SET && amount == META_LIMIT_KEEP;
        if (!kept && amount > (i == META_LIMIT_WARN ? 100 : META_UNLIMITED)) {
            wire_fail(&d->r);
        }
    }
}

void decode_usage(struct decoder *d, struct command *c)
{
    if (c->type == COMMAND_USAGE_COUNT) {
        decode_note(d, "rows");
        c->number = get_u32(&d->r);
        if (c->number == 0 || c->number > META_COUNT_ROWS_MAX) {
            wire_fail(&d->r);
        }
        return;
    }
    c->name = decode_text(d, "subject", 1, META_SUBJECT_MAX, false);
    if (c->type == COMMAND_LIMIT_SET) {
        decode_amounts(d, c, META_LIMIT_KINDS);
        decode_time(d, c);
        return;
    }
    decode_amounts(d, c, META_QUOTAS);
    decode_note(d, "turn");
    c->revision = get_u64(&d->r);
    if (c->revision > INT64_MAX) {
        wire_fail(&d->r);
    }
}

void decode_usage_option(struct decoder *d, struct command *c, unsigned option,
                         const struct command_bytes *value)
{
    if (option == OPTION_OWNER && c->type == COMMAND_BUCKET_SHADOW &&
        value->p != NULL && value->len <= META_USER_MAX) {
        c->owner = *value;
    } else if (option == OPTION_UPLOAD && c->type == COMMAND_OBJECT_PUT &&
               value->p != NULL && value->len == META_UPLOAD_ID) {
        c->upload = value->p;
    } else {
        wire_fail(&d->r);
    }
}
