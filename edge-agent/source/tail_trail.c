#include "edge-agent/source/tail_trail.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "crypto/prim.h"
#include "edge-agent/link/reserve.h"
#include "edge-agent/source/rotated.h"

#define MARK_BYTES 12
#define OFFSET_BITS 48
#define HEAD_BYTES 256
#define BLOCK_BYTES 4096
#define RUN_MARKS (BLOCK_BYTES / MARK_BYTES)

struct key {
    bool is_whole; /* it is of HEAD_BYTES, and serves for all later lines */
    uint8_t digest[PRIM_SHA256];
};

struct tail_trail {
    const char *data;
    char *path;
    int fd; /* -1 until it is needed */
    bool unsynced;
    struct key key;
    uint64_t first; /* the number of the first mark in @run */
    size_t count;
    uint8_t run[RUN_MARKS * MARK_BYTES];
};

struct mark {
    uint64_t offset;
    size_t len;
    uint32_t digest;
};

/* Only what precedes a line is its key, because the rest may be lost. */
static uint32_t digest_line(struct key *key, uint64_t number,
                            const struct log_file *f, uint64_t offset,
                            const char *bytes, size_t len)
{
    uint8_t out[PRIM_SHA256];
    struct prim_hash hash;

    if (!key->is_whole || offset < HEAD_BYTES) {
        char head[HEAD_BYTES];
        ssize_t n =
            log_file_read(f, head, (size_t)smaller_u64(offset, HEAD_BYTES), 0);
        prim_sha256(head, n > 0 ? (size_t)n : 0, key->digest);
        key->is_whole = n == HEAD_BYTES;
        mem_wipe(head, sizeof head);
    }
    prim_hash_init(&hash, PRIM_HASH_SHA256);
    prim_hash_update(&hash, key->digest, sizeof key->digest);
    prim_hash_update(&hash, &number, sizeof number);
    prim_hash_update(&hash, bytes, len);
    prim_hash_final(&hash, out);
    prim_hash_free(&hash);
    return load_u32(out);
}

static off_t place_of(uint64_t number)
{
    return (off_t)(number % TAIL_TRAIL_MARKS_MAX * MARK_BYTES);
}

/* ---- writing ---- */

static bool open_file(struct tail_trail *t)
{
    char *folder;

    if (t->fd >= 0) {
        return true;
    }
    folder = mem_printf("%s/tail", t->data);
    if (reserve_mkdirs(t->data, folder, NULL) == 0) {
        t->fd = open(t->path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    }
    free(folder);
    return t->fd >= 0;
}

/* The file grows by whole blocks, because a sync of a new size costs the flash
 * a commit of the file system's journal. */
static void write_run(struct tail_trail *t)
{
    size_t len = t->count * MARK_BYTES;
    off_t end = place_of(t->first) + (off_t)len;

    t->count = 0;
    if (len == 0 || !open_file(t)) {
        return;
    }
    if (lseek(t->fd, 0, SEEK_END) < end &&
        ftruncate(t->fd, (end + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES) !=
            0) {
        return;
    }
    t->unsynced |= pwrite(t->fd, t->run, len, place_of(t->first)) > 0;
}

void tail_trail_add(struct tail_trail *t, uint64_t number,
                    const struct log_file *f, uint64_t offset,
                    const char *bytes, size_t len)
{
    uint8_t *mark;

    CHECK(len > 0 && len <= UINT16_MAX);
    if (t->count == RUN_MARKS || number != t->first + t->count ||
        place_of(number) == 0) {
        write_run(t);
        t->first = number;
    }
    mark = t->run + t->count++ * MARK_BYTES;
    store_u64(mark, offset | (uint64_t)len << OFFSET_BITS);
    store_u32(mark + 8, digest_line(&t->key, number, f, offset, bytes, len));
}

void tail_trail_change_file(struct tail_trail *t)
{
    mem_wipe(&t->key, sizeof t->key);
}

void tail_trail_sync(struct tail_trail *t)
{
    write_run(t);
    if (t->unsynced) {
        t->unsynced = fdatasync(t->fd) != 0;
    }
}

/* ---- comparing ---- */

struct comparison {
    const struct log_file *file;
    struct key key;
    struct trail_match match;
    uint32_t last_crc;
    char line[UINT16_MAX];
};

static bool follows_hole(const struct log_file *f, uint64_t offset)
{
    char byte = 1;

    return log_file_read(f, &byte, 1, offset - 1) == 1 && byte == '\0';
}

/* The lines before the oldest mark were read too, if that mark fits. */
static void compare(struct comparison *c, uint64_t number, struct mark m,
                    bool is_oldest)
{
    bool skips = m.offset > c->match.offset;
    uint32_t crc;

    c->match.is_short |=
        number == c->match.marks && m.offset > 0 && m.offset == c->match.offset;
    if (m.len == 0 || m.offset < c->match.offset ||
        (skips && !is_oldest && !follows_hole(c->file, m.offset)) ||
        log_file_read(c->file, c->line, m.len, m.offset) != (ssize_t)m.len ||
        digest_line(&c->key, number, c->file, m.offset, c->line, m.len) !=
            m.digest) {
        return;
    }
    crc = crc32c(0, c->line, m.len);
    c->match.different += crc != c->last_crc;
    if (is_oldest && m.offset >= HEAD_BYTES) {
        c->match.different = UINT32_MAX; /* That is no mere heading. */
    }
    c->match.offset = m.offset + m.len;
    c->match.marks = number + 1;
    c->match.is_short = false;
    c->last_crc = crc;
}

struct trail_match tail_trail_match(struct tail_trail *t, uint64_t marks,
                                    const struct log_file *f)
{
    /* Marks that were never stored may have overwritten the very oldest. */
    uint64_t kept = TAIL_TRAIL_MARKS_MAX - TAIL_TRAIL_MARKS_MAX / 16;
    uint64_t oldest = marks - smaller_u64(marks, kept);
    struct comparison *c;
    struct trail_match match;

    if (marks == 0 || !open_file(t)) {
        return (struct trail_match){0};
    }
    c = mem_alloc(sizeof *c);
    c->file = f;
    for (uint64_t number = oldest; number < marks; number++) {
        uint8_t bytes[MARK_BYTES];
        uint64_t word;

        if (pread(t->fd, bytes, MARK_BYTES, place_of(number)) != MARK_BYTES) {
            continue;
        }
        word = load_u64(bytes);
        compare(
            c, number,
            (struct mark){word & (((uint64_t)1 << OFFSET_BITS) - 1),
                          (size_t)(word >> OFFSET_BITS), load_u32(bytes + 8)},
            number == oldest);
    }
    match = c->match;
    mem_wipe(c, sizeof *c);
    free(c);
    return match;
}

/* ---- life ---- */

struct tail_trail *tail_trail_new(const char *data, const char *name)
{
    struct tail_trail *t = mem_alloc(sizeof *t);

    t->data = data;
    t->path = mem_printf("%s/tail/%s.trail", data, name);
    t->fd = -1;
    return t;
}

void tail_trail_free(struct tail_trail *t)
{
    if (t->fd >= 0) {
        close(t->fd);
    }
    free(t->path);
    mem_wipe(t, sizeof *t);
    free(t);
}
