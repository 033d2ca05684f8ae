#include "store/mirror/stream_reader.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/threads/patience.h"
#include "crypto/prim.h"
#include "erasure/geometry.h"

#define WINDOW_BYTES ((size_t)256 << 10)

struct fragment {
    int fd; /* -1: missing */
    size_t folder;
    char *dir;
    uint64_t size;
    struct buf window;
    uint64_t window_at;
};

struct stream_reader {
    struct stream_head head;
    uint8_t secret[SHARE_BYTES];
    struct prim_aead *cipher;
    struct fragment fragments[GEOMETRY_SLOTS_MAX];
    uint64_t at, number; /* of the next frame */
    struct buf frame;
    bool checks_all, flawed;
};

static bool is_in(const struct listed *s, size_t folder)
{
    return ((s->finished | s->unfinished) >> folder & 1) != 0;
}

int stream_peek(const struct mirror_folders *f, const struct listed *s,
                struct stream_head *out, struct err *err)
{
    int rc = ERR_NOT_FOUND;

    for (size_t i = 0; i < f->count && rc != 0; i++) {
        struct share share;
        int fd;
        if (is_in(s, i) && (rc = fragment_open(f->dirs[i], &s->name, &fd, out,
                                               &share, err)) == 0) {
            close(fd);
        }
        mem_wipe(&share, sizeof share);
    }
    return rc;
}

/* Returns the number of fragments, and their @shares. */
static unsigned open_fragments(struct stream_reader *r,
                               const struct mirror_folders *f,
                               const struct listed *s, struct share *shares)
{
    unsigned count = 0;

    for (size_t i = 0; i < f->count && count < r->head.n; i++) {
        struct stream_head head;
        struct stat file;
        int fd;
        if (!is_in(s, i)) {
            continue;
        }
        if (fragment_open(f->dirs[i], &s->name, &fd, &head, &shares[count],
                          NULL) != 0) {
            r->flawed = true;
        } else if (head.k != r->head.k || head.n != r->head.n ||
                   r->fragments[shares[count].number - 1].fd >= 0 ||
                   fstat(fd, &file) != 0) {
            r->flawed = true;
            close(fd);
        } else {
            r->fragments[shares[count++].number - 1] =
                (struct fragment){.fd = fd,
                                  .folder = i,
                                  .dir = mem_strdup(f->dirs[i]),
                                  .size = (uint64_t)file.st_size};
        }
    }
    return count;
}

int stream_open(const struct mirror_folders *f, const struct listed *s,
                struct stream_reader **out, struct err *err)
{
    struct stream_reader *r = mem_alloc(sizeof *r);
    const uint8_t *root = root_keys_find(f->roots, s->name.mark);
    struct share shares[GEOMETRY_SLOTS_MAX];
    unsigned found;
    int rc = stream_peek(f, s, &r->head, err);

    for (size_t i = 0; i < GEOMETRY_SLOTS_MAX; i++) {
        r->fragments[i].fd = -1;
    }
    r->at = FRAGMENT_HEAD;
    if (rc == 0 && (found = open_fragments(r, f, s, shares)) < r->head.k) {
        rc = err_set(err, ERR_UNAVAILABLE,
                     "%u of its %u drives are needed, but only %u can be read",
                     r->head.k, r->head.n, found);
    } else if (rc == 0 && root == NULL) {
        rc = err_set(err, ERR_DENIED, "its root key is missing");
    } else if (rc == 0) {
        shares_combine(shares, r->head.k, r->secret);
        r->cipher = stream_cipher(&r->head, root, r->secret);
        *out = r;
    }
    if (rc != 0) {
        stream_reader_free(r);
    }
    mem_wipe(shares, sizeof shares);
    return rc;
}

void stream_reader_free(struct stream_reader *r)
{
    if (r == NULL) {
        return;
    }
    for (size_t i = 0; i < GEOMETRY_SLOTS_MAX; i++) {
        if (r->fragments[i].fd >= 0) {
            close(r->fragments[i].fd);
        }
        buf_free(&r->fragments[i].window);
        free(r->fragments[i].dir);
    }
    prim_aead_free(r->cipher);
    mem_wipe(r->secret, sizeof r->secret);
    buf_wipe(&r->frame);
    free(r);
}

const struct stream_head *stream_head_of(const struct stream_reader *r)
{
    return &r->head;
}

const uint8_t *stream_secret_of(const struct stream_reader *r)
{
    return r->secret;
}

uint32_t stream_slots_in(const struct stream_reader *r, uint64_t folders)
{
    uint32_t slots = 0;

    for (unsigned i = 0; i < r->head.n; i++) {
        const struct fragment *p = &r->fragments[i];
        if (p->fd >= 0 && (folders >> p->folder & 1)) {
            slots |= 1u << i;
        }
    }
    return slots;
}

static bool fill(struct fragment *p, uint64_t at, size_t len)
{
    buf_clear(&p->window);
    p->window_at = at;
    patience_pread(p->dir, p->fd, at, len, &p->window, NULL);
    return p->window.len > 0;
}

/* Returns NULL if the bytes cannot be read. */
static const uint8_t *view(struct fragment *p, uint64_t at, size_t len)
{
    if (at > p->size || len > p->size - at) {
        return NULL;
    }
    /* A bad block further on must not hide what is before it. */
    if (at + len > p->window_at + p->window.len &&
        !fill(p, at, len > WINDOW_BYTES ? len : WINDOW_BYTES)) {
        fill(p, at, len);
    }
    return at + len <= p->window_at + p->window.len
               ? p->window.data + (at - p->window_at)
               : NULL;
}

static const uint8_t *intact_part(struct stream_reader *r, unsigned slot)
{
    struct fragment *p = &r->fragments[slot];
    const uint8_t *part = view(p, r->at, PART_HEAD);

    if (part != NULL) {
        part = view(p, r->at, part_bytes(&r->head, part_frame_len(part)));
    }
    return part != NULL && part_is_intact(&r->head, slot, r->number, part)
               ? part
               : NULL;
}

bool stream_next(struct stream_reader *r, const uint8_t **frame, size_t *len)
{
    const uint8_t *parts[GEOMETRY_SLOTS_MAX] = {0};
    unsigned found = 0, open = 0, ended = 0;
    size_t length = 0;

    for (unsigned i = 0; i < r->head.n && (found < r->head.k || r->checks_all);
         i++) {
        const uint8_t *part =
            r->fragments[i].fd >= 0 ? intact_part(r, i) : NULL;
        open += r->fragments[i].fd >= 0;
        ended += r->fragments[i].fd >= 0 && r->fragments[i].size == r->at;
        if (part != NULL && (found == 0 || part_frame_len(part) == length)) {
            length = part_frame_len(part);
            parts[i] = part;
            found++;
        }
    }
    r->flawed |= found != open && ended != open;
    if (found < r->head.k) {
        return false;
    }
    buf_reserve(&r->frame, r->head.k * part_bytes(&r->head, length));
    if (frame_join(&r->head, r->cipher, r->number, parts, length, r->frame.data,
                   NULL) != 0) {
        r->flawed = true;
        return false;
    }
    r->at += part_bytes(&r->head, length);
    r->number++;
    *frame = r->frame.data;
    *len = length;
    return true;
}

void stream_check_all(struct stream_reader *r)
{
    r->checks_all = true;
    for (unsigned i = 0; i < r->head.n; i++) { /* the disks, not their cache */
        posix_fadvise(r->fragments[i].fd, 0, 0, POSIX_FADV_DONTNEED);
    }
}

bool stream_was_whole(const struct stream_reader *r)
{
    return !r->flawed;
}
