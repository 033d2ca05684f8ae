#include "meta/tables/buckets/command_record.h"

#include "meta/command/revision.h"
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

void command_config_replaces(struct buf *out, struct command_bytes read)
{
    command_add_more(
        out, 0, &(struct command_more){.replaces = REVISION_OF(read).bytes});
}
