#include "edge-agent/source/gunzip.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"

#define MAGIC 0x8b1f
#define METHOD_DEFLATE 8
#define CRC_POLYNOMIAL 0xedb88320U
#define CODE_BITS_MAX 15
#define LITERALS 288
#define DISTANCES 32
#define END_OF_BLOCK 256

enum { FHCRC = 2, FEXTRA = 4, FNAME = 8, FCOMMENT = 16 };
enum state { AT_MEMBER, AT_BLOCK, IN_STORED, IN_CODED, AT_END };

/* A canonical Huffman code. */
struct code {
    uint16_t count[CODE_BITS_MAX + 1]; /* of the codes of each length */
    uint16_t symbols[LITERALS];        /* in the order of their codes */
};

struct gunzip {
    int fd;
    int error; /* the errno of a failed read */
    enum state state;
    bool damaged, last_block;
    uint8_t input[4096];
    size_t input_at, input_len;
    off_t file_offset;
    uint32_t bits, bit_count;
    struct code literals, distances;
    uint32_t run, distance; /* what is left of a stored block or a match */
    uint32_t crc, crc_table[256];
    uint64_t decoded, member_start;
    uint8_t window[GUNZIP_WINDOW_BYTES];
};

static void restart(struct gunzip *z, int fd)
{
    memset(z, 0, sizeof *z);
    z->fd = fd;
    for (uint32_t i = 0; i < 256; i++) {
        uint32_t crc = i;
        for (int bit = 0; bit < 8; bit++) {
            crc = (crc >> 1) ^ ((crc & 1) * CRC_POLYNOMIAL);
        }
        z->crc_table[i] = crc;
    }
}

static bool has_input(struct gunzip *z)
{
    ssize_t n;

    if (z->input_at < z->input_len) {
        return true;
    }
    n = pread(z->fd, z->input, sizeof z->input, z->file_offset);
    if (n < 0) {
        z->error = errno;
        return false;
    }
    z->input_at = 0;
    z->input_len = (size_t)n;
    z->file_offset += n;
    return n > 0;
}

/* Returns 0, and marks the file as damaged, if it has too few bits. */
static uint32_t take_bits(struct gunzip *z, uint32_t count)
{
    uint32_t value;

    CHECK(count <= 16);
    while (z->bit_count < count) {
        if (z->damaged || !has_input(z)) {
            z->damaged = true;
            return 0;
        }
        z->bits |= (uint32_t)z->input[z->input_at++] << z->bit_count;
        z->bit_count += 8;
    }
    value = z->bits & ((1U << count) - 1);
    z->bits >>= count;
    z->bit_count -= count;
    return value;
}

/* Takes a number that begins at the next whole byte. */
static uint32_t take_u32(struct gunzip *z)
{
    uint32_t low;

    z->bits = z->bit_count = 0;
    low = take_bits(z, 16);
    return low | take_bits(z, 16) << 16;
}

static void skip_bytes(struct gunzip *z, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        (void)take_bits(z, 8);
    }
}

static void emit(struct gunzip *z, uint8_t byte)
{
    if (!z->damaged) {
        z->window[z->decoded++ % GUNZIP_WINDOW_BYTES] = byte;
        z->crc = z->crc_table[(z->crc ^ byte) & 0xff] ^ (z->crc >> 8);
    }
}

/* ---- Huffman codes ---- */

static void build_code(struct code *c, const uint8_t *lengths, size_t count)
{
    size_t used = 0;

    CHECK(count <= LITERALS);
    for (unsigned len = 1; len <= CODE_BITS_MAX; len++) {
        c->count[len] = 0;
        for (size_t symbol = 0; symbol < count; symbol++) {
            if (lengths[symbol] == len) {
                c->symbols[used++] = (uint16_t)symbol;
                c->count[len]++;
            }
        }
    }
}

static uint32_t take_symbol(struct gunzip *z, const struct code *c)
{
    uint32_t rank = 0, shorter = 0;

    for (unsigned len = 1; len <= CODE_BITS_MAX; len++) {
        rank = 2 * rank + take_bits(z, 1);
        if (rank < c->count[len]) {
            return c->symbols[shorter + rank];
        }
        rank -= c->count[len];
        shorter += c->count[len];
    }
    z->damaged = true;
    return 0;
}

/* RFC 1951, section 3.2.6. */
static void use_fixed_codes(struct gunzip *z)
{
    uint8_t lengths[LITERALS];

    memset(lengths, 8, sizeof lengths);
    memset(lengths + 144, 9, 256 - 144);
    memset(lengths + 256, 7, 280 - 256);
    build_code(&z->literals, lengths, LITERALS);
    memset(lengths, 5, DISTANCES);
    build_code(&z->distances, lengths, DISTANCES);
}

/* RFC 1951, section 3.2.7. */
static void read_dynamic_codes(struct gunzip *z)
{
    static const uint8_t order[] = {16, 17, 18, 0, 8,  7, 9,  6, 10, 5,
                                    11, 4,  12, 3, 13, 2, 14, 1, 15};
    static const uint8_t repeat_min[] = {3, 3, 11}, repeat_bits[] = {2, 3, 7};
    uint8_t lengths[LITERALS + DISTANCES] = {0};
    uint32_t literals = 257 + take_bits(z, 5);
    uint32_t total = literals + 1 + take_bits(z, 5);
    uint32_t listed = 4 + take_bits(z, 4);
    struct code code;

    for (uint32_t i = 0; i < listed; i++) {
        lengths[order[i]] = (uint8_t)take_bits(z, 3);
    }
    build_code(&code, lengths, sizeof order);
    for (uint32_t at = 0; at < total;) {
        uint32_t symbol = take_symbol(z, &code), repeat;
        if (symbol < 16) {
            lengths[at++] = (uint8_t)symbol;
            continue;
        }
        repeat =
            repeat_min[symbol - 16] + take_bits(z, repeat_bits[symbol - 16]);
        if (repeat > total - at || (symbol == 16 && at == 0)) {
            z->damaged = true;
            return;
        }
        memset(lengths + at, symbol == 16 ? lengths[at - 1] : 0, repeat);
        at += repeat;
    }
    build_code(&z->literals, lengths, literals);
    build_code(&z->distances, lengths + literals, total - literals);
}

/* In the tables of section 3.2.5, the first two groups of symbols stand for
 * themselves, and each further @group of them has one more extra bit. */
static uint32_t take_value(struct gunzip *z, uint32_t symbol, uint32_t group)
{
    uint32_t extra;

    if (symbol < 2 * group) {
        return symbol;
    }
    extra = symbol / group - 1;
    return ((group + symbol % group) << extra) + take_bits(z, extra);
}

static void read_symbol(struct gunzip *z)
{
    uint32_t symbol = take_symbol(z, &z->literals), distance;

    if (symbol < END_OF_BLOCK) {
        emit(z, (uint8_t)symbol);
        return;
    }
    if (symbol == END_OF_BLOCK) {
        z->state = AT_BLOCK;
        return;
    }
    z->run = symbol == 285 ? 258 : 3 + take_value(z, symbol - 257, 4);
    distance = take_symbol(z, &z->distances);
    z->distance = 1 + take_value(z, distance, 2);
    z->damaged |= symbol > 285 || distance > 29 ||
                  z->distance > z->decoded - z->member_start;
}

/* ---- members and blocks ---- */

static void begin_member(struct gunzip *z)
{
    uint32_t flags;

    if (take_bits(z, 16) != MAGIC || take_bits(z, 8) != METHOD_DEFLATE) {
        z->damaged = true;
        return;
    }
    flags = take_bits(z, 8);
    skip_bytes(z, 6); /* MTIME, XFL and OS */
    if ((flags & FEXTRA) != 0) {
        skip_bytes(z, take_bits(z, 16));
    }
    while ((flags & FNAME) != 0 && take_bits(z, 8) != 0) {
    }
    while ((flags & FCOMMENT) != 0 && take_bits(z, 8) != 0) {
    }
    if ((flags & FHCRC) != 0) {
        skip_bytes(z, 2);
    }
    z->crc = UINT32_MAX;
    z->member_start = z->decoded;
    z->last_block = false;
    z->state = AT_BLOCK;
}

static void end_member(struct gunzip *z)
{
    uint32_t crc = take_u32(z);
    uint32_t size = take_u32(z);

    z->damaged |=
        crc != ~z->crc || size != (uint32_t)(z->decoded - z->member_start);
    z->state = has_input(z) ? AT_MEMBER : AT_END;
}

static void begin_block(struct gunzip *z)
{
    uint32_t type;

    z->last_block = take_bits(z, 1) != 0;
    type = take_bits(z, 2);
    z->state = type == 0 ? IN_STORED : IN_CODED;
    if (type == 0) {
        uint32_t lengths = take_u32(z);
        z->run = lengths & 0xffff;
        z->damaged |= z->run != ~lengths >> 16;
    } else if (type == 1) {
        use_fixed_codes(z);
    } else if (type == 2) {
        read_dynamic_codes(z);
    } else {
        z->damaged = true;
    }
}

/* Decodes at most one byte. */
static void step(struct gunzip *z)
{
    if (z->run > 0) {
        z->run--;
        emit(z,
             z->state == IN_STORED
                 ? (uint8_t)take_bits(z, 8)
                 : z->window[(z->decoded - z->distance) % GUNZIP_WINDOW_BYTES]);
    } else if (z->state == IN_CODED) {
        read_symbol(z);
    } else if (z->state == AT_MEMBER) {
        begin_member(z);
    } else if (z->last_block) {
        end_member(z);
    } else {
        begin_block(z);
    }
}

struct gunzip *gunzip_new(int fd)
{
    struct gunzip *z = mem_alloc(sizeof *z);

    restart(z, fd);
    return z;
}

void gunzip_free(struct gunzip *z)
{
    if (z != NULL) {
        mem_wipe(z, sizeof *z);
        free(z);
    }
}

ssize_t gunzip_read(struct gunzip *z, void *out, size_t len, uint64_t offset)
{
    uint8_t *bytes = out;
    size_t n = 0;

    CHECK(len <= GUNZIP_WINDOW_BYTES);
    if (z->error != 0 || offset + GUNZIP_WINDOW_BYTES < z->decoded) {
        restart(z, z->fd);
    }
    while (z->decoded < offset + len && z->state != AT_END && !z->damaged) {
        step(z);
    }
    if (z->error != 0) {
        errno = z->error;
        return -1;
    }
    for (; n < len && offset + n < z->decoded; n++) {
        bytes[n] = z->window[(offset + n) % GUNZIP_WINDOW_BYTES];
    }
    return (ssize_t)n;
}

bool gunzip_is_damaged(const struct gunzip *z)
{
    return z->damaged;
}
