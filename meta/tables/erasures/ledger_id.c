#include "meta/tables/erasures/ledger_id.h"

#include "crypto/digest.h"
#include "meta/tables/objects/version_name.h"

static struct ledger_id id_of(struct command_bytes bucket,
                              struct command_bytes key, uint64_t number,
                              uint64_t time_ms)
{
    uint8_t digest[DIGEST_MAX];
    struct ledger_id id;
    struct buf b = {0};

    put_blob(&b, bucket.p, bucket.len);
    put_blob(&b, key.p, key.len);
    put_u64(&b, number);
    put_u64(&b, time_ms);
    digest_of(DIGEST_SHA256, b.data, b.len, digest);
    memcpy(id.bytes, digest, sizeof id.bytes);
    buf_free(&b);
    return id;
}

/* A remote's listing must be enough to find a version's id. But only the exact
 * time tells a null version from its successor. */
struct ledger_id ledger_id_of_version(struct command_bytes bucket,
                                      struct command_bytes key, uint64_t name,
                                      uint64_t modified_ms)
{
    if (name != META_VERSION_NULL) {
        modified_ms -= modified_ms % LISTED_STEP_MS;
    }
    return id_of(bucket, key, name, modified_ms);
}

/* No version has an empty bucket name. */
struct ledger_id ledger_id_of_body(struct command_bytes key, uint64_t body)
{
    return id_of(bytes_of(""), key, body, 0);
}

/* No body has the id 0. */
struct ledger_id ledger_id_of_returned(struct ledger_id version)
{
    return id_of(bytes_of(""), bytes_at(version.bytes, sizeof version.bytes), 0,
                 0);
}

struct ledger_id ledger_id_unless_cancelled(struct ledger_id returned,
                                            uint64_t request)
{
    struct ledger_id id =
        id_of(bytes_of(""), bytes_at(returned.bytes, sizeof returned.bytes),
              request, 0);

    memcpy(id.bytes, returned.bytes, LEDGER_ID_BYTES - LEDGER_ID_TAIL);
    return id;
}

struct ledger_id ledger_id_with_tail(struct ledger_id id, uint8_t byte)
{
    memset(id.bytes + LEDGER_ID_BYTES - LEDGER_ID_TAIL, byte, LEDGER_ID_TAIL);
    return id;
}

struct ledger_id ledger_id_of_unseen(struct ledger_id version)
{
    return id_of(bytes_of(""), bytes_at(version.bytes, sizeof version.bytes), 0,
                 1);
}

int ledger_id_compare(const void *a, const void *b)
{
    return memcmp(a, b, LEDGER_ID_BYTES);
}
