#include "edge-agent/watch/watch_parked.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "crypto/prim.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_queue.h"

static uint64_t digest_of(const struct watched *f)
{
    char *identity = watch_file_identity(f->root, f->name, &f->seen);
    uint8_t md5[PRIM_MD5];
    uint64_t digest;

    prim_md5(identity, strlen(identity), md5);
    memcpy(&digest, md5, sizeof digest);
    free(identity);
    return digest ^ (uint64_t)f->seen.st_ino;
}

/* Returns the index of the first record that is not below @digest. */
static size_t place_of(const struct watch_parked *p, uint64_t digest)
{
    _Static_assert(offsetof(struct parked_file, digest) == 0,
                   "the key comes first");
    return array_lower_bound(p->files, p->count, sizeof *p->files, digest);
}

struct parked_file *watch_parked_find(const struct watch_parked *p,
                                      const struct watched *f)
{
    uint64_t digest;
    size_t i;

    if (p->count == 0) {
        return NULL;
    }
    digest = digest_of(f);
    i = place_of(p, digest);
    return i < p->count && p->files[i].digest == digest ? &p->files[i] : NULL;
}

struct parked_file *watch_parked_add(struct watch_parked *p,
                                     const struct watched *f)
{
    uint64_t digest = digest_of(f);
    size_t i = place_of(p, digest);

    if (i < p->count && p->files[i].digest == digest) {
        return &p->files[i];
    }
    if (p->count == WATCH_PARKED_MAX) {
        return NULL;
    }
    p->files = array_grow(p->files, p->count, sizeof *p->files);
    memmove(p->files + i + 1, p->files + i, (p->count - i) * sizeof *p->files);
    p->count++;
    p->files[i] = (struct parked_file){
        .digest = digest, .root = (uint8_t)f->root, .listed = true};
    return &p->files[i];
}

void watch_parked_begin_scan(struct watch_parked *p)
{
    for (size_t i = 0; i < p->count; i++) {
        p->files[i].listed = false;
    }
}

void watch_parked_end_scan(struct watch_parked *p)
{
    size_t kept = 0;

    for (size_t i = 0; i < p->count; i++) {
        if (p->files[i].listed) {
            p->files[kept++] = p->files[i];
        }
    }
    p->count = kept;
}

void watch_parked_retry(struct watch_parked *p)
{
    for (size_t i = 0; i < p->count; i++) {
        if (!p->files[i].stored) {
            p->files[i].due_ms = 0;
        }
    }
}
