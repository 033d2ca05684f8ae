#include "cli/readings/readings_place.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/wire.h"
#include "crypto/digest.h"

static const uint8_t magic[5] = {'G', 'W', 'F', 'P', 1};
constexpr size_t FILE_BYTES_MAX = 256 << 20;
constexpr size_t TEXT_MAX = 8192;

int readings_place_save(const char *path, const char *source,
                        const struct readings_place *p, struct err *err)
{
    struct buf b = {};
    int rc;

    CHECK(p->started_ms != 0);
    put_bytes(&b, magic, sizeof magic);
    put_text(&b, source);
    put_u64(&b, p->started_ms);
    put_text(&b, p->listing.since);
    put_u64(&b, p->listing.since_ms);
    put_text(&b, p->listing.until);
    put_text(&b, p->listing.after);
    put_u64(&b, p->listing.partition);
    put_u32(&b, (uint32_t)p->pending.count);
    for (size_t i = 0; i < p->pending.count; i++) {
        put_text(&b, p->pending.items[i].key);
        put_u64(&b, p->pending.items[i].size);
        put_u64(&b, p->pending.items[i].received_ms);
    }
    readings_seen_write(&p->seen, &b);
    put_u32(&b, crc32c(0, b.data, b.len));
    rc = fs_write(path, b.data, b.len, 0600, err);
    buf_free(&b);
    return rc;
}

static void get_place(struct wire_reader *in, struct readings_place *p)
{
    p->started_ms = get_u64(in);
    p->listing.since = get_text(in, TEXT_MAX);
    p->listing.since_ms = get_u64(in);
    p->listing.until = get_text(in, TEXT_MAX);
    p->listing.after = get_text(in, TEXT_MAX);
    p->listing.partition = get_u64(in);
    for (uint32_t left = get_u32(in); left > 0 && wire_ok(in); left--) {
        struct readings_arrival a = {.key = get_text(in, TEXT_MAX)};

        a.size = get_u64(in);
        a.received_ms = get_u64(in);
        if (a.key == nullptr) {
            wire_fail(in);
        }
        readings_arrivals_add(&p->pending, a);
    }
    readings_seen_read(&p->seen, in);
}

static int parse(const struct buf *b, const char *source,
                 struct readings_place *out, struct err *err)
{
    static const char damaged[] =
        "it is damaged, or is no follower's place; move it away, and give "
        "--since to begin again from an earlier time";
    size_t len = b->len - sizeof(uint32_t);
    struct wire_reader in;
    char *own;
    int rc = 0;

    if (b->len < sizeof magic + sizeof(uint32_t) ||
        memcmp(b->data, magic, sizeof magic) != 0 ||
        crc32c(0, b->data, len) != load_u32(b->data + len)) {
        return err_set(err, ERR_BAD_INPUT, "%s", damaged);
    }
    wire_init(&in, b->data + sizeof magic, len - sizeof magic);
    own = get_text(&in, TEXT_MAX);
    get_place(&in, out);
    if (!wire_done(&in) || own == nullptr) {
        rc = err_set(err, ERR_BAD_INPUT, "%s", damaged);
    } else if (strcmp(own, source) != 0) {
        rc = err_set(err, ERR_BAD_INPUT, "it is the place of a follower of %s",
                     own);
    }
    free(own);
    return rc;
}

int readings_place_load(const char *path, const char *source,
                        struct readings_place *out, struct err *err)
{
    struct buf b = {};
    int rc;

    CHECK(out->started_ms == 0);
    if (fs_lacks(path)) {
        return 0;
    }
    rc = fs_read(path, FILE_BYTES_MAX, &b, err);
    if (rc == 0 && (rc = parse(&b, source, out, err)) != 0) {
        readings_place_free(out);
        err_wrap(err, rc, "%s", path);
    }
    buf_free(&b);
    return rc;
}

void readings_place_free(struct readings_place *p)
{
    readings_listing_free(&p->listing);
    readings_arrivals_free(&p->pending);
    readings_seen_free(&p->seen);
    p->started_ms = 0;
}
