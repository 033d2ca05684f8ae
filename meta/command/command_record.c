#include "meta/command/command_record.h"

#include "base/buf.h"
#include "crypto/digest.h"
#include "meta/command/command_internal.h"

void command_bucket_record(struct buf *out, const char *bucket,
                           enum meta_record_kind kind, const struct buf *read,
                           const struct buf *value, const char *note,
                           uint64_t time_ms)
{
    uint8_t digest[DIGEST_MAX];

    digest_of(DIGEST_SHA256, read->len > 0 ? (const void *)read->data : "",
              read->len, digest);
    command_put_head(out, COMMAND_BUCKET_RECORD);
    put_text(out, bucket);
    put_u8(out, (uint8_t)kind);
    put_bytes(out, digest, META_RECORD_DIGEST);
    put_blob(out, value->data, value->len);
    put_text(out, note);
    put_u64(out, time_ms);
}

/* The kind goes into @number, and the digest into @code. */
void decode_record(struct decoder *d, struct command *c)
{
    c->bucket = decode_text(d, "bucket", 1, META_BUCKET_MAX, false);
    decode_note(d, "kind");
    c->number = get_u8(&d->r);
    if (c->number != META_RECORD_POLICY &&
        (c->number < META_RECORD_INVENTORY || c->number >= META_RECORD_END)) {
        wire_fail(&d->r);
    }
    decode_note(d, "digest");
    c->code = get_bytes(&d->r, META_RECORD_DIGEST);
    c->content = decode_blob(d, "value", META_CONFIG_MAX);
    c->note = decode_text(d, "note", 0, META_NOTE_MAX, false);
    decode_time(d, c);
}
