#include "meta/tables/replication/command_link.h"

#include "base/check.h"
#include "crypto/digest.h"

void command_remote_put(struct buf *out, const struct command_remote *r,
                        const char *ca, uint64_t time_ms)
{
    if (ca == NULL || ca[0] == '\0') {
        COMMAND(out, REMOTE_PUT, .remote = *r, .time_ms = time_ms);
    } else {
        COMMAND(out, REMOTE_PUT_CA, .remote = *r, .time_ms = time_ms,
                .ca = bytes_of(ca));
    }
}

static void digest_parts(const struct command_bytes *parts, size_t count,
                         uint8_t out[META_BASIS])
{
    struct buf all = {0};

    for (size_t i = 0; i < count; i++) {
        put_blob(&all, parts[i].p, parts[i].len);
    }
    digest_of(DIGEST_SHA256, all.data, all.len, out);
    buf_free(&all);
}

void command_remote_basis(const struct command_remote *r,
                          struct command_bytes ca, uint8_t out[META_BASIS])
{
    const struct command_bytes parts[] = {r->url,    r->region, r->access_key,
                                          r->secret, r->users,  ca};

    digest_parts(parts, sizeof parts / sizeof parts[0], out);
}

void command_marks_basis(struct command_bytes url, struct command_bytes store,
                         struct command_bytes row, size_t len,
                         uint8_t out[META_BASIS])
{
    uint8_t a[META_REMOTE_MARKS_MAX], b[META_REMOTE_MARKS_MAX];
    const struct command_bytes parts[] = {url, {a, len}, {b, len}};

    CHECK(len <= META_REMOTE_MARKS_MAX);
    for (size_t i = 0; i < len; i++) {
        a[i] = i < store.len ? store.p[i] : 0;
        b[i] = i < row.len ? row.p[i] : 0;
    }
    digest_parts(parts, sizeof parts / sizeof parts[0], out);
}

uint64_t command_replica_key(const void *key, size_t len)
{
    return crc64nvme(0, key, len) & INT64_MAX;
}

/* ---- a bucket's value ---- */

#define NAME_AT 9                   /* behind the time and its own length */
#define ORDERED ((uint64_t)1 << 63) /* in the time */
#define EDITION_SHIFT 48            /* in the time, too */
#define EDITION_MAX 0x3fffu
/* Older programs count it as part of the edition, and so pass it on. */
#define SCANNED ((uint64_t)1 << 62)
#define FLAGS_SHIFT 45
#define FLAGS_MAX 7u
#define SINCE (((uint64_t)1 << FLAGS_SHIFT) - 1)

void command_link_begin(struct buf *out, const char *remote)
{
    size_t len = strlen(remote);

    CHECK(len > 0 && len <= META_REMOTE_NAME_MAX);
    put_u64(out, ORDERED);
    put_u8(out, (uint8_t)len);
    put_bytes(out, remote, len);
}

bool command_link_is_ordered(const void *value, size_t len)
{
    return len > NAME_AT && (load_u64(value) & ORDERED) != 0;
}

size_t command_link_remote(const void *value, size_t len,
                           struct command_bytes *remote)
{
    const uint8_t *p = value;
    size_t name = len > NAME_AT ? p[NAME_AT - 1] : 0;

    if (name == 0 || name > META_REMOTE_NAME_MAX || len <= NAME_AT + name) {
        return 0;
    }
    *remote = (struct command_bytes){p + NAME_AT, name};
    return NAME_AT + name;
}

uint64_t command_link_since(const void *value)
{
    return load_u64(value) & SINCE;
}

void command_link_set_since(void *value, uint64_t since_ms)
{
    store_u64(value, since_ms | (load_u64(value) & ~SINCE));
}

unsigned command_link_edition(const void *value)
{
    return (unsigned)(load_u64(value) >> EDITION_SHIFT) & EDITION_MAX;
}

void command_link_succeed(void *value, const void *before)
{
    uint64_t edition = command_link_edition(before) % EDITION_MAX + 1;

    store_u64(value,
              (load_u64(value) & (ORDERED | SINCE)) | edition << EDITION_SHIFT);
}

bool command_link_is_scanned(const void *value)
{
    return (load_u64(value) & SCANNED) != 0;
}

void command_link_set_scanned(void *value)
{
    CHECK(command_link_edition(value) != 0);
    store_u64(value, load_u64(value) | SCANNED);
}

unsigned command_link_flags(const void *value)
{
    return (unsigned)(load_u64(value) >> FLAGS_SHIFT) & FLAGS_MAX;
}

void command_link_set_flags(void *value, unsigned flags)
{
    uint64_t changed = command_link_flags(value) ^ flags;

    CHECK(flags <= FLAGS_MAX);
    CHECK((flags & LINK_EXPIRY) != LINK_EXPIRY);
    store_u64(value, load_u64(value) ^ changed << FLAGS_SHIFT);
}
