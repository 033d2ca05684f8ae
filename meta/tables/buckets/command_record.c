#include "meta/tables/buckets/command_record.h"

#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/tables/buckets/command_bucket.h"

void command_bucket_record(struct buf *out, const char *bucket,
                           enum meta_record_kind kind, const struct buf *read,
                           const struct buf *value, const char *note,
                           uint64_t time_ms)
{
    COMMAND(out, BUCKET_RECORD, .bucket = bytes_of(bucket), .kind = kind,
            .read = REVISION_OF(bytes_of_buf(read)).bytes,
            .value = bytes_of_buf(value), .note = bytes_of(note),
            .time_ms = time_ms);
}

void command_config_rewrite(struct buf *out, const struct meta_bucket *read,
                            enum meta_config_kind kind,
                            struct command_bytes value)
{
    const struct meta_config *old = &read->config[kind];

    COMMAND(out, BUCKET_CONFIG, .bucket = bytes_of(read->name), .kind = kind,
            .value = value);
    command_config_replaces(out, bytes_at(old->value, old->len));
}

void command_config_replaces(struct buf *out, struct command_bytes read)
{
    command_add_more(
        out, 0, &(struct command_more){.replaces = REVISION_OF(read).bytes});
}
