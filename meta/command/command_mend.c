#include "meta/command/command_mend.h"

#include "meta/command/command_internal.h"
#include "meta/command/command_link.h"

void command_owed_again(struct buf *out, const char *bucket,
                        const struct command_again *a, uint64_t time_ms)
{
    command_put_head(out, COMMAND_OWED_AGAIN);
    put_text(out, bucket);
    put_text(out, a->key);
    put_u64(out, a->version);
    put_u64(out, a->newest);
    put_u8(out, (uint8_t)a->what);
    put_u64(out, time_ms);
}

void command_replica_mark(struct buf *out, const char *bucket, const char *key,
                          const struct command_replica *r,
                          enum command_mark mark)
{
    command_put_head(out, COMMAND_REPLICA_MARK);
    put_text(out, bucket);
    put_text(out, key);
    put_u64(out, r->site);
    put_u64(out, r->origin);
    put_u64(out, r->modified_ms);
    put_u8(out, (uint8_t)mark);
}

static uint64_t decode_within(struct decoder *d, const char *field,
                              uint64_t min, uint64_t max)
{
    uint64_t value;

    decode_note(d, field);
    value = get_u64(&d->r);
    if (value < min || value > max) {
        wire_fail(&d->r);
    }
    return value;
}

/* OWED_AGAIN has its newest version in @revision. REPLICA_MARK has its site in
 * @revision, its origin in @version and its time in @after. */
void decode_mend(struct decoder *d, struct command *c)
{
    const unsigned all = META_OWED_NEW | META_OWED_TAGS | META_OWED_LOCK;

    c->bucket = decode_text(d, "bucket", 1, META_BUCKET_MAX, false);
    c->key = decode_text(d, "key", 1, META_KEY_MAX, false);
    if (c->type == COMMAND_REPLICA_MARK) {
        c->revision = decode_within(d, "site", 1, INT64_MAX);
        c->version = decode_within(d, "origin", 1, META_OWED_REMOVAL - 1);
        c->after = decode_within(d, "modified", 0, REPLICA_TIME_MAX);
        decode_note(d, "mark");
        c->flags = get_u8(&d->r);
        if (c->flags >= MARKS) {
            wire_fail(&d->r);
        }
        return;
    }
    c->version = decode_within(d, "version", 1, INT64_MAX);
    c->revision = decode_within(d, "newest", 0, INT64_MAX);
    decode_note(d, "what");
    c->flags = get_u8(&d->r);
    if (c->flags == 0 || c->flags > all) {
        wire_fail(&d->r);
    }
    decode_time(d, c);
}
