/* Commands of shadows of buckets, and commands for some partitions only. */
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "meta/command/command_internal.h"
#include "meta/command/partition.h"

void command_bucket_shadow(struct buf *out, const struct command_shadow *s)
{
    size_t start = out->len;

    command_put_head(out, COMMAND_BUCKET_SHADOW);
    put_text(out, s->bucket);
    put_u64(out, s->revision);
    put_u8(out, (uint8_t)s->state);
    put_u8(out, s->flags);
    put_blob(out, s->lock, s->lock != NULL ? META_LOCK_CONFIG : 0);
    if (s->rules_len > 0) {
        out->data[start + 1] = COMMAND_VERSION_MORE;
        put_u8(out, OPTION_RULES);
        put_blob(out, s->rules, s->rules_len);
    }
    if (s->policy_len > 0) {
        out->data[start + 1] = COMMAND_VERSION_MORE;
        put_u8(out, OPTION_POLICY);
        put_blob(out, s->policy, s->policy_len);
    }
    if (s->owner != NULL) {
        out->data[start + 1] = COMMAND_VERSION_MORE;
        put_u8(out, OPTION_OWNER);
        put_blob(out, s->owner, strlen(s->owner));
    }
}

void command_bucket_close(struct buf *out, const char *bucket, uint64_t ticket)
{
    command_put_head(out, COMMAND_BUCKET_CLOSE);
    put_text(out, bucket);
    put_u64(out, ticket);
}

static void take_shadow(struct decoder *d, struct command *c)
{
    decode_note(d, "revision");
    c->revision = get_u64(&d->r);
    decode_note(d, "state");
    c->state = get_u8(&d->r);
    if (c->state >= META_SHADOW_STATES) {
        wire_fail(&d->r);
    }
    decode_note(d, "flags");
    c->flags = get_u8(&d->r);
    c->content = decode_blob(d, "lock", META_LOCK_CONFIG);
    if (c->content.len != 0 && c->content.len != META_LOCK_CONFIG) {
        wire_fail(&d->r);
    }
}

void decode_partition(struct decoder *d, struct command *c)
{
    c->bucket = decode_text(d, "bucket", 1, META_BUCKET_MAX, false);
    if (c->type == COMMAND_BUCKET_SHADOW) {
        take_shadow(d, c);
    } else {
        decode_note(d, "ticket");
        c->ticket = get_u64(&d->r);
    }
}

void command_of_partition(struct buf *out, size_t start, unsigned partition,
                          uint64_t after, uint64_t upto)
{
    out->data[start + 1] = COMMAND_VERSION_MORE;
    put_u8(out, OPTION_ORIGIN);
    put_u32(out, 3 * sizeof(uint64_t));
    put_u64(out, partition);
    put_u64(out, after);
    put_u64(out, upto);
}

void decode_origin(struct decoder *d, struct command *c,
                   const struct command_bytes *value)
{
    uint64_t partition;

    if (c->type != COMMAND_AUDIT_APPEND || value->p == NULL ||
        value->len != 3 * sizeof(uint64_t)) {
        wire_fail(&d->r);
        return;
    }
    partition = load_u64(value->p);
    c->after = load_u64(value->p + 8);
    c->upto = load_u64(value->p + 16);
    if (partition == 0 || partition >= META_PARTITIONS_MAX ||
        c->upto < c->after) {
        wire_fail(&d->r);
    }
    c->partition = (unsigned)partition;
}

void command_with_ticket(struct buf *out, const void *p, size_t len,
                         uint64_t ticket)
{
    size_t start = out->len, fields;
    struct command c;

    CHECK(command_decode(p, len, &c, NULL) == 0);
    CHECK(c.type == COMMAND_BUCKET_DELETE && c.ticket == 0);
    fields = (size_t)(c.bucket.p + c.bucket.len - (const uint8_t *)p);
    put_bytes(out, p, fields);
    out->data[start + 1] = COMMAND_VERSION_MORE;
    put_u8(out, OPTION_TICKET);
    put_u32(out, sizeof ticket);
    put_u64(out, ticket);
    put_bytes(out, (const uint8_t *)p + fields, len - fields); /* the actor */
}

/* The versions that the command names, of those items. */
static void put_versions(struct buf *out, const struct command *c,
                         const uint16_t *of, unsigned which, uint32_t count)
{
    put_u8(out, OPTION_VERSIONS);
    put_u32(out, count * (uint32_t)sizeof(uint64_t));
    for (uint32_t i = 0; i < c->count; i++) {
        if (of[i] == which) {
            put_bytes(out, c->versions.p + i * sizeof(uint64_t),
                      sizeof(uint64_t));
        }
    }
}

void command_put_selected(struct buf *out, const struct command *c,
                          const uint16_t *of, unsigned which)
{
    size_t start = out->len, next = 0;
    uint32_t count = 0;

    put_u32(out, 0);
    for (uint32_t i = 0; i < c->count; i++) {
        struct command_item item;
        size_t from = next;
        command_item(c, &next, &item);
        if (of[i] == which) {
            put_bytes(out, c->items.p + from, next - from);
            count++;
        }
    }
    store_u32(out->data + start, count);
}

void command_select(struct buf *out, const void *p, size_t len,
                    const uint16_t *of, unsigned which)
{
    const uint8_t *end = (const uint8_t *)p + len, *at;
    struct command c;
    uint32_t count = 0;

    CHECK(command_decode(p, len, &c, NULL) == 0);
    CHECK(c.type == COMMAND_OBJECTS_DELETE || c.type == COMMAND_EXPIRE ||
          c.type == COMMAND_GARBAGE_DONE);
    for (uint32_t i = 0; i < c.count; i++) {
        count += of[i] == which;
    }
    /* What stands before the items ends with their count. */
    put_bytes(out, p, (size_t)(c.items.p - (const uint8_t *)p) - sizeof count);
    command_put_selected(out, &c, of, which);
    for (at = c.items.p + c.items.len; at < end;) { /* options */
        size_t bytes = 1 + sizeof(uint32_t) + load_u32(at + 1);
        if (at[0] == OPTION_VERSIONS) {
            put_versions(out, &c, of, which, count);
        } else {
            put_bytes(out, at, bytes);
        }
        at += bytes;
    }
}
