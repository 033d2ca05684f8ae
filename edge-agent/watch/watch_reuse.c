#include "edge-agent/watch/watch_reuse.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "crypto/prim.h"
#include "edge-agent/agent.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_name.h"
#include "edge-agent/watch/watch_queue.h"

#define HASH_BYTES 8
#define HALF_BYTES (HASH_BYTES / 2)
/* That is over an hour at one file a second. */
#define LATEST_MAX 4000
#define BEGINNING_BYTES 4096
#define FIRST_BYTES_MAX 4096 /* one block */

static const struct small_format format = {
    .damage =
        "the list of earlier file names is damaged; a name that is used again "
        "may bring no advice",
    .bytes_max = FIRST_BYTES_MAX,
    .entry_bytes = HASH_BYTES};

struct watch_reuse {
    const struct agent_config *config;
    struct intake *intake;
    char *path;
    struct buf first, latest; /* hashes, the oldest first */
    uint64_t count;           /* of new names since the start */
};

/* A recorder rewrites its HLS or DASH playlist after each segment. */
static bool is_meant_to_replace(const struct watch_reuse *r, const char *name)
{
    return watch_name_matches(&r->config->watch_replace, name) ||
           watch_name_matches(&r->config->watch_latest, name) ||
           text_ends(name, ".m3u8") || text_ends(name, ".mpd");
}

static bool contains(const struct buf *list, const uint8_t *hash)
{
    return list->len > 0 &&
           memmem(list->data, list->len, hash, HASH_BYTES) != NULL;
}

static bool knows(const struct watch_reuse *r, const uint8_t *hash)
{
    return contains(&r->first, hash) || contains(&r->latest, hash);
}

static void push(struct buf *list, size_t bytes_max, const uint8_t *hashes,
                 size_t len)
{
    if (list->len + len > bytes_max) {
        list->len -= len;
        memmove(list->data, list->data + len, list->len);
    }
    buf_append(list, hashes, len);
}

/* A failure costs only advice. */
static void save(const struct watch_reuse *r)
{
    (void)small_file_save(&format, r->config->data, r->path, &r->first, NULL);
}

/* The 1st, 2nd, 4th, 8th ... name is saved. That takes few writes, and also
 * catches a recorder whose new files come after a backlog. */
static void remember(struct watch_reuse *r, const uint8_t *hashes, size_t len)
{
    push(&r->latest, LATEST_MAX * len, hashes, len);
    r->count++;
    if ((r->count & (r->count - 1)) == 0) {
        push(&r->first, FIRST_BYTES_MAX, hashes, len);
        save(r);
    }
}

struct watch_reuse *watch_reuse_new(const struct agent_config *c,
                                    struct intake *in)
{
    struct watch_reuse *r = mem_alloc(sizeof *r);

    r->config = c;
    r->intake = in;
    r->path = mem_printf("%s/watch-names", c->data);
    (void)small_file_load(&format, r->path, &r->first, NULL);
    return r;
}

void watch_reuse_free(struct watch_reuse *r)
{
    if (r == NULL) {
        return;
    }
    buf_free(&r->first);
    buf_free(&r->latest);
    free(r->path);
    free(r);
}

static void digest(const struct watch_reuse *r, const char *folder,
                   const char *separator, const char *path,
                   uint8_t out[PRIM_SHA256])
{
    char *text = mem_printf("%s/%s\n%s%s%s", r->config->bucket,
                            r->config->prefix, folder, separator, path);

    prim_sha256(text, strlen(text), out);
    free(text);
}

void watch_reuse_check_folder(struct watch_reuse *r,
                              const struct watch_name *name, const char *dir)
{
    uint8_t entry[HALF_BYTES + PRIM_SHA256], *known = NULL;

    digest(r, name->below, "", "", entry);
    digest(r, dir, "", "", entry + HALF_BYTES);
    for (size_t at = 0; at < r->first.len; at += HASH_BYTES) {
        if (memcmp(r->first.data + at, entry, HALF_BYTES) == 0) {
            known = r->first.data + at;
        }
    }
    if (known == NULL) {
        push(&r->first, FIRST_BYTES_MAX, entry, HASH_BYTES);
    } else if (memcmp(known, entry, HASH_BYTES) != 0) {
        log_line(LOG_WARN,
                 "a watched folder now has another's keys, and may replace its "
                 "objects; use --watch NAME=DIR",
                 "path", dir, NULL);
        memcpy(known, entry, HASH_BYTES);
    } else {
        return;
    }
    /* Otherwise it is saved with the first file's name. */
    if (r->config->watch_leave) {
        save(r);
    }
}

/* Returns true if the file begins as an earlier one with the name @hash did.
 * @mark stands for its own beginning, whose length is a power of two, or 0. */
static bool continues(const struct watch_reuse *r, int fd, const uint8_t *hash,
                      uint8_t *mark)
{
    uint8_t bytes[BEGINNING_BYTES];
    ssize_t n = pread(fd, bytes, sizeof bytes, 0);
    bool is_known = false;

    for (ssize_t len = 0; len == 0 || len <= n; len += len + (len == 0)) {
        store_u64(mark, ~load_u64(hash) + crc32c(0, bytes, (size_t)len));
        is_known |= knows(r, mark);
    }
    mem_wipe(bytes, sizeof bytes);
    return is_known;
}

void watch_reuse_note(struct watch_reuse *r, const struct watch_name *name,
                      const struct watched *f, struct account *account)
{
    char *path = watch_file_own_name(f->name, &f->seen);
    uint8_t hash[PRIM_SHA256], former[PRIM_SHA256];
    bool is_used;

    digest(r, name->below, "", path, hash);
    /* Release 0.6.0 saved the folder instead of its name. */
    digest(r, r->config->watch.items[f->root], "\n", path, former);
    is_used = knows(r, hash) || contains(&r->first, former);
    if (!is_meant_to_replace(r, name_last(path)) &&
        !(f->leaves && continues(r, f->fd, hash, hash + HASH_BYTES))) {
        if (is_used) {
            intake_replaced_file(r->intake, account, path);
        }
        if (!is_used || f->leaves) {
            remember(r, hash, f->leaves ? 2 * HASH_BYTES : HASH_BYTES);
        }
    }
    free(path);
}
