#include "meta/tables/buckets/command_record.h"

#include "crypto/digest.h"
#include "meta/tables/replication/command_mend.h"
#include "meta/tables/users/command_account.h"

void command_bucket_record(struct buf *out, const char *bucket,
                           enum meta_record_kind kind, const struct buf *read,
                           const struct buf *value, const char *note,
                           uint64_t time_ms)
{
    uint8_t digest[DIGEST_MAX];

    digest_of(DIGEST_SHA256, read->len > 0 ? (const void *)read->data : "",
              read->len, digest);
    COMMAND(out, BUCKET_RECORD, .bucket = bytes_of(bucket), .kind = kind,
            .read = digest, .value = bytes_of_buf(value),
            .note = bytes_of(note), .time_ms = time_ms);
}

void command_config_replaces(struct buf *out, struct command_bytes read)
{
    uint8_t digest[DIGEST_MAX];

    digest_of(DIGEST_SHA256, read.len > 0 ? (const void *)read.p : "", read.len,
              digest);
    command_add_more(out, 0, &(struct command_more){.replaces = digest});
}
