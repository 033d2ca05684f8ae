#include "cli/files/sync_bytes.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "cli/frame/stores.h"
#include "cli/transfer/upload.h"
#include "client/s3_head.h"
#include "crypto/base64.h"
#include "crypto/digest.h"
#include "store/documents/s3_attrs.h"

#define PIECE_BYTES ((size_t)256 << 10)

constexpr size_t MD5_DIGITS = 32;

/* A listed object, and what its HEAD has shown. */
struct known {
    struct s3_client *client;
    const char *bucket;
    const struct sync_entry *entry;
    uint64_t parts;   /* by its ETag; 0 for one piece */
    bool is_replaced; /* since it was listed */
    bool etag_is_md5; /* of its bytes, or of its parts' MD5s */
    char sum[BASE64_MAX(DIGEST_MAX)]; /* "" if it has no checksum */
    enum digest_kind kind;
    bool is_whole; /* @sum is of its bytes, and not of its parts' checksums */
};

static void take_checksum(struct known *k, const struct http_response *r)
{
    for (int kind = 0; kind < DIGEST_KINDS; kind++) {
        const char *header = s3_checksum_header((enum digest_kind)kind);
        const char *value = http_response_text(r, header);
        size_t len = strcspn(value, "-");

        if (len > 0 && len < sizeof k->sum) {
            memcpy(k->sum, value, len);
            k->sum[len] = '\0';
            k->kind = (enum digest_kind)kind;
            k->is_whole = s3_head_checksum(r, header) != NULL;
        }
    }
}

static struct known examine(const struct copy_place *place,
                            const struct sync_entry *e)
{
    struct known k = {
        .client = place->store->client, .bucket = place->bucket, .entry = e};
    const char *dash = strchr(e->etag, '-');
    struct s3_info info;

    k.parts = dash != NULL ? strtoull(dash + 1, NULL, 10) : 0;
    if (s3_client_head_object(k.client, k.bucket, e->key, &info, NULL) != 0) {
        return k;
    }
    if (strcmp(info.etag, e->etag) == 0) {
        k.etag_is_md5 =
            strspn(e->etag + (e->etag[0] == '"'), "0123456789abcdef") ==
                MD5_DIGITS &&
            !text_starts(http_response_text(&info.response,
                                            "x-amz-server-side-encryption"),
                         "aws:kms");
        take_checksum(&k, &info.response);
    } else {
        k.is_replaced = info.etag[0] != '\0' && e->etag[0] != '\0';
    }
    s3_info_free(&info);
    return k;
}

/* Ends @d, and returns true if it gives the checksum of @k. */
static bool gives_sum(struct digest *d, const struct known *k)
{
    uint8_t sum[DIGEST_MAX];
    char text[sizeof k->sum];
    size_t len = digest_final(d, sum);

    return strcmp(base64_write(sum, len, text), k->sum) == 0;
}

static int on_bytes(void *arg, const void *p, size_t len, struct err *err)
{
    (void)err;
    digest_update(arg, p, len);
    return 0;
}

/* Reads the object @k into @d, and returns false if that fails. */
static bool digest_object(struct digest *d, const struct known *k)
{
    const struct sync_entry *e = k->entry;
    const struct s3_get g = {.bucket = k->bucket,
                             .key = e->key,
                             .if_match = e->etag[0] != '\0' ? e->etag : NULL,
                             .sink = on_bytes,
                             .arg = d};
    struct err ignored = {};

    return s3_client_get_object(k->client, &g, &ignored) == 0;
}

/* Reads the object @k, and gives it the checksum of its bytes. */
static bool learn_sum(struct known *k)
{
    [[gnu::cleanup(digest_free)]] struct digest d = {};
    uint8_t sum[DIGEST_MAX];

    digest_init(&d, DIGEST_SHA256);
    if (!digest_object(&d, k)) {
        return false;
    }
    base64_write(sum, digest_final(&d, sum), k->sum);
    k->kind = DIGEST_SHA256;
    k->is_whole = true;
    return true;
}

/* ---- with a file ---- */

/* Ends @d, and returns true if it gives the MD5 in the ETag of @k. */
static bool gives_etag(struct digest *d, const struct known *k)
{
    uint8_t sum[DIGEST_MAX];
    char hex[2 * DIGEST_MAX + 1];
    size_t len = digest_final(d, sum);

    return text_starts(k->entry->etag + 1, text_hex(sum, len, hex));
}

/* Adds the next @left bytes of the file to @d. */
static bool digest_file(struct digest *d, int fd, uint64_t left)
{
    uint8_t *piece = mem_realloc(NULL, PIECE_BYTES);
    ssize_t len;

    while (left > 0 &&
           (len = read(fd, piece, smaller_u64(left, PIECE_BYTES))) > 0) {
        digest_update(d, piece, (size_t)len);
        left -= (uint64_t)len;
    }
    free(piece);
    return left == 0;
}

/* Adds the digest of each part to @all. Clients cut parts of one size. */
static bool digest_parts(struct digest *all, int fd, const struct known *k)
{
    uint64_t left = k->entry->file.size, part_bytes = left;
    bool good =
        k->parts == 1 ||
        s3_client_part_size(k->client, k->bucket, k->entry->key, NULL, 1,
                            (unsigned)k->parts, &part_bytes, NULL) == 0;

    for (uint64_t n = 1; good && n <= k->parts; n++) {
        uint64_t bytes = n < k->parts ? smaller_u64(part_bytes, left) : left;
        uint8_t sum[DIGEST_MAX];
        struct digest part = {0};

        digest_init(&part, all->kind);
        good = digest_file(&part, fd, bytes);
        digest_update(all, sum, digest_final(&part, sum));
        left -= bytes;
    }
    return good;
}

static bool file_fits(int fd, const struct known *k)
{
    bool has_sum = k->sum[0] != '\0', same;
    struct digest d = {0};

    if (!k->is_whole && (k->parts == 0 || k->parts > S3_CLIENT_PARTS_MAX ||
                         !(has_sum || k->etag_is_md5))) {
        return false;
    }
    digest_init(&d, has_sum ? k->kind : DIGEST_MD5);
    same = k->is_whole ? digest_file(&d, fd, k->entry->file.size)
                       : digest_parts(&d, fd, k);
    same = same && (has_sum ? gives_sum(&d, k) : gives_etag(&d, k));
    digest_free(&d);
    return same;
}

bool sync_bytes_file_equals(const char *path, const struct copy_place *place,
                            const struct sync_entry *object, bool may_download)
{
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    bool same;
    char more;

    if (fd < 0) {
        return false;
    }
    same = strchr(object->etag, '-') == NULL &&
           upload_same_md5(fd, 0, object->file.size, object->etag);
    if (!same) {
        struct known k = examine(place, object);
        bool is_opaque = k.sum[0] == '\0' && !k.etag_is_md5;

        same =
            (!is_opaque || (may_download && !k.is_replaced && learn_sum(&k))) &&
            file_fits(fd, &k) && read(fd, &more, 1) == 0;
    }
    close(fd);
    return same;
}

/* ---- with an object ---- */

/* Reads the object @k, and returns true if it has the checksum of @other. */
static bool object_fits(const struct known *k, const struct known *other)
{
    [[gnu::cleanup(digest_free)]] struct digest d = {};

    CHECK(other->is_whole); /* a checksum of parts depends on their sizes */
    digest_init(&d, other->kind);
    return digest_object(&d, k) && gives_sum(&d, other);
}

bool sync_bytes_objects_equal(const struct copy *c,
                              const struct sync_entry *from,
                              const struct sync_entry *to)
{
    struct known a = examine(&c->from, from), b = examine(&c->to, to);

    if (a.is_replaced || b.is_replaced) {
        return false;
    }
    /* Checksums of parts that differ only in size cost one needless copy. */
    if (a.sum[0] != '\0' && b.sum[0] != '\0' && a.kind == b.kind &&
        a.is_whole == b.is_whole && (a.is_whole || a.parts == b.parts)) {
        return strcmp(a.sum, b.sum) == 0;
    }
    /* The ETags differ, or nobody would ask. */
    if (a.etag_is_md5 && b.etag_is_md5 && a.parts == 0 && b.parts == 0) {
        return false;
    }
    if (a.is_whole && !b.is_whole) {
        return object_fits(&b, &a);
    }
    return (b.is_whole || learn_sum(&b)) && object_fits(&a, &b);
}
