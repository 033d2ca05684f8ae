#include "edge-agent/source/known_sources.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "crypto/prim.h"
#include "edge-agent/link/small_file.h"

#define ENTRY_BYTES 8
#define FILE_MAX 4096 /* one block; the oldest entry gives way */

static const struct small_format format = {
    .damage =
        "the list of sources that have worked is damaged; one that is down may "
        "stop the start",
    .bytes_max = FILE_MAX,
    .entry_bytes = ENTRY_BYTES};

static void add(const char *data, const char *path, struct buf *list,
                const uint8_t *entry)
{
    struct err err = {{0}};

    if (list->len == FILE_MAX) {
        list->len -= ENTRY_BYTES;
        memmove(list->data, list->data + ENTRY_BYTES, list->len);
    }
    buf_append(list, entry, ENTRY_BYTES);
    if (small_file_save(&format, data, path, list, &err) != 0) {
        log_line(LOG_WARN, "could not note that a source works", "err",
                 err.text, NULL);
    }
}

/* Fills the empty @list. Returns 0 if it has @digest, ERR_IO if it cannot be
 * read, and otherwise ERR_NOT_FOUND. */
static int look_up(const char *path, const uint8_t *digest, struct buf *list)
{
    struct err err;

    if (small_file_load(&format, path, list, &err) == ERR_IO) {
        return ERR_IO;
    }
    return list->len > 0 &&
                   memmem(list->data, list->len, digest, ENTRY_BYTES) != nullptr
               ? 0
               : ERR_NOT_FOUND;
}

bool known_sources_admit(const char *data, const char *source, bool opened)
{
    [[gnu::cleanup(buf_free)]] struct buf list = {};
    char *path = mem_printf("%s/known-sources", data);
    uint8_t digest[PRIM_SHA256];
    bool known;

    prim_sha256(source, strlen(source), digest);
    /* A list that cannot be read may name any source, and is not replaced. */
    known = look_up(path, digest, &list) != ERR_NOT_FOUND;
    if (opened && !known) {
        add(data, path, &list, digest);
    }
    free(path);
    return opened || known;
}

bool known_sources_has(const char *data, const char *source)
{
    [[gnu::cleanup(buf_free)]] struct buf list = {};
    char *path = mem_printf("%s/known-sources", data);
    uint8_t digest[PRIM_SHA256];
    int code;

    prim_sha256(source, strlen(source), digest);
    code = look_up(path, digest, &list);
    free(path);
    return code == 0;
}
