#include "edge-agent/local/checksum.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "crypto/mbed/mbed.h"
#include "edge-agent/link/http_parse.h"

#define PREFIX "x-amz-checksum-"
#define CONTENT_SHA256 "x-amz-content-sha256"
#define SIZE_MAX_BYTES 64
#define CLAIMS_MAX 4 /* clients send up to three */

static const struct algorithm {
    const char *header;
    size_t size;
    mbedtls_md_type_t hash;
    uint64_t polynomial; /* of a CRC, reflected; 0 for a hash */
} algorithms[] = {
    {"Content-MD5", 16, MBEDTLS_MD_MD5, 0},
    {CONTENT_SHA256, 32, MBEDTLS_MD_SHA256, 0},
    {PREFIX "md5", 16, MBEDTLS_MD_MD5, 0},
    {PREFIX "sha1", 20, MBEDTLS_MD_SHA1, 0},
    {PREFIX "sha256", 32, MBEDTLS_MD_SHA256, 0},
    {PREFIX "sha512", 64, MBEDTLS_MD_SHA512, 0},
    {PREFIX "crc32", 4, MBEDTLS_MD_NONE, 0xedb88320},
    {PREFIX "crc32c", 4, MBEDTLS_MD_NONE, 0x82f63b78},
    {PREFIX "crc64nvme", 8, MBEDTLS_MD_NONE, 0x9a6c9329ac4bc9b5},
};
#define ALGORITHMS (sizeof algorithms / sizeof algorithms[0])

struct claim {
    const struct algorithm *algorithm;
    const char *text;
    uint8_t want[SIZE_MAX_BYTES + 3];
    mbedtls_md_context_t hash;
    uint64_t crc;
};

struct checksum {
    struct claim claims[CLAIMS_MAX];
    size_t count;
};

/* Made when first needed, so that an agent without such clients has none. */
static const uint64_t *crc_table(const struct algorithm *a)
{
    static uint64_t tables[ALGORITHMS][256];
    uint64_t *table = tables[a - algorithms];

    for (unsigned i = table[255] != 0 ? 256 : 0; i < 256; i++) {
        uint64_t c = i;
        for (int bit = 0; bit < 8; bit++) {
            c = (c & 1) != 0 ? c >> 1 ^ a->polynomial : c >> 1;
        }
        table[i] = c;
    }
    return table;
}

static bool is_of_object(const char *header)
{
    return strncasecmp(header, PREFIX, strlen(PREFIX)) == 0;
}

/* Headers that look like claims and are none. */
static bool claims_nothing(const struct http_field *f)
{
    return text_ieq(f->name, PREFIX "type") ||
           text_ieq(f->name, PREFIX "mode") ||
           text_ieq(f->name, PREFIX "algorithm") ||
           (text_ieq(f->name, CONTENT_SHA256) &&
            strcmp(f->value, "UNSIGNED-PAYLOAD") == 0);
}

static bool read_value(struct claim *c)
{
    size_t len = strlen(c->text), size = c->algorithm->size, got = 0;

    if (strcmp(c->algorithm->header, CONTENT_SHA256) == 0) {
        return text_unhex(c->text, len, c->want, size);
    }
    return len == (size + 2) / 3 * 4 &&
           base64_read(c->text, len, c->want, &got) && got == size;
}

static int add_claim(struct checksum *c, const struct http_field *f,
                     struct err *err)
{
    struct claim claim = {.text = f->value};
    const mbedtls_md_info_t *info;

    for (size_t i = 0; i < ALGORITHMS; i++) {
        if (text_ieq(f->name, algorithms[i].header)) {
            claim.algorithm = &algorithms[i];
        }
    }
    if (claim.algorithm == NULL) {
        return is_of_object(f->name)
                   ? err_set(err, ERR_UNSUPPORTED,
                             "%.64s: the agent does not support this algorithm",
                             f->name)
                   : 0;
    }
    if (text_starts(f->value, "STREAMING-")) {
        return err_set(
            err, ERR_UNSUPPORTED,
            "the agent does not support this kind of aws-chunked body: send "
            "the body as it is");
    }
    if (!read_value(&claim)) {
        return err_set(err, ERR_BAD_INPUT, "%s is not a checksum of %zu bytes",
                       claim.algorithm->header, claim.algorithm->size);
    }
    if (c->count == CLAIMS_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "the request has more than %d checksums", CLAIMS_MAX);
    }
    claim.crc = claim.algorithm->size == 4 ? UINT32_MAX : UINT64_MAX;
    mbed_start();
    mbedtls_md_init(&claim.hash);
    if (claim.algorithm->polynomial == 0) {
        info = mbedtls_md_info_from_type(claim.algorithm->hash);
        CHECK(mbedtls_md_setup(&claim.hash, info, 0) == 0 &&
              mbedtls_md_starts(&claim.hash) == 0);
    }
    c->claims[c->count++] = claim;
    return 0;
}

int checksum_new(const struct http_head *h, unsigned of, struct checksum **out,
                 struct err *err)
{
    struct checksum *c = mem_alloc(sizeof *c);
    int code = 0;

    for (size_t i = 0; code == 0 && i < h->field_count; i++) {
        const struct http_field *f = &h->fields[i];
        unsigned kind =
            is_of_object(f->name) ? CHECKSUM_OF_OBJECT : CHECKSUM_OF_BODY;
        if ((of & kind) != 0 && !claims_nothing(f)) {
            code = add_claim(c, f, err);
        }
    }
    if (code != 0 || c->count == 0) {
        checksum_free(c);
        c = NULL;
    }
    if (code == 0) {
        *out = c;
    }
    return code;
}

void checksum_free(struct checksum *c)
{
    for (size_t i = 0; c != NULL && i < c->count; i++) {
        mbedtls_md_free(&c->claims[i].hash);
    }
    free(c);
}

static void update(struct claim *c, const uint8_t *p, size_t len)
{
    const uint64_t *table;
    uint64_t crc = c->crc;

    if (c->algorithm->polynomial == 0) {
        CHECK(mbedtls_md_update(&c->hash, p, len) == 0);
        return;
    }
    table = crc_table(c->algorithm);
    for (size_t i = 0; i < len; i++) {
        crc = crc >> 8 ^ table[(crc ^ p[i]) & 0xff];
    }
    c->crc = crc;
}

void checksum_update(struct checksum *c, const void *p, size_t len)
{
    for (size_t i = 0; c != NULL && i < c->count; i++) {
        update(&c->claims[i], p, len);
    }
}

static bool holds(struct claim *c)
{
    uint8_t got[SIZE_MAX_BYTES] = {0};
    size_t size = c->algorithm->size;

    if (c->algorithm->polynomial == 0) {
        CHECK(mbedtls_md_finish(&c->hash, got) == 0);
    } else {
        for (size_t i = 0; i < size; i++) {
            got[i] = (uint8_t)(~c->crc >> 8 * (size - 1 - i));
        }
    }
    return memcmp(got, c->want, size) == 0;
}

const char *checksum_judge(struct checksum *c, struct err *err)
{
    for (size_t i = 0; c != NULL && i < c->count; i++) {
        const char *header = c->claims[i].algorithm->header;
        if (!holds(&c->claims[i])) {
            err_set(err, ERR_MISMATCH, "%s does not match the received bytes",
                    header);
            return strcmp(header, CONTENT_SHA256) == 0
                       ? "XAmzContentSHA256Mismatch"
                       : "BadDigest";
        }
    }
    return NULL;
}

void checksum_fields(const struct checksum *c, struct buf *out)
{
    for (size_t i = 0; c != NULL && i < c->count; i++) {
        const struct claim *claim = &c->claims[i];
        if (is_of_object(claim->algorithm->header)) {
            buf_printf(out, "%s: %s\r\n", claim->algorithm->header,
                       claim->text);
        }
    }
}
