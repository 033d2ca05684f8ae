/* small_file.h: loads and saves the agent's small files, binary or JSON.
 *
 * A binary file has this frame:
 *
 *     [CRC32C of the rest] [magic, version 1] BODY [CRC32C of all before]
 *
 * A format says which of the parts in brackets it has; each is a u32. A file is
 * replaced as a whole. Its damage is logged here. A JSON file has no frame.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_SMALL_FILE_H
#define GODWIT_EDGE_SMALL_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/wire.h"

struct buf;
struct err;
struct json_tree;
struct json_writer;

/* ---- binary files ---- */

enum small_file_sum {
    SMALL_FILE_NO_SUM,
    SMALL_FILE_SUM_FIRST,
    SMALL_FILE_SUM_LAST
};

struct small_format {
    const char *damage; /* the message for a damaged file */
    size_t bytes_max;
    uint32_t magic; /* 0: none, and no version */
    enum small_file_sum sum;
    size_t head_bytes;  /* the least that a body has */
    size_t entry_bytes; /* if not 0, such entries follow the head */
    /* Up to this size, the file may use a full disk's reserve (reserve.h). */
    size_t reserve_bytes_max;
    bool has_copy; /* see state_file.h */
};

/* Fills the empty @body, and ends it with a NUL beyond its length. Returns
 * ERR_NOT_FOUND, ERR_CORRUPT, ERR_VERSION or the disk's error. A list without a
 * checksum that ends within an entry keeps its whole entries. */
int small_file_load(const struct small_format *f, const char *path,
                    struct buf *body, struct err *err);
/* Logs that the body has proved invalid, and returns ERR_CORRUPT. */
int small_file_damaged(const struct small_format *f, const char *path);
/* Replaces @path, which is below the folder @data, durably. */
int small_file_save(const struct small_format *f, const char *data,
                    const char *path, const struct buf *body, struct err *err);
/* Overwrites a file of the same size, which must fit into a sector. Unless
 * @durably, that outlasts only a kill. Returns false if it has failed. */
bool small_file_overwrite(const struct small_format *f, const char *path,
                          const struct buf *body, bool durably);

/* With this, one description of a body's fields serves for both directions. */
struct small_codec {
    struct buf *out; /* NULL while it reads */
    struct wire_reader in;
};
/* Returns @value, or the number that was read in its place. One above @max
 * makes @c->in fail. */
uint64_t small_file_number(struct small_codec *c, uint64_t value, uint64_t max);

/* ---- JSON files ---- */

enum small_json_kind {
    /* It is only ever replaced, so a full disk leaves it as it was. */
    SMALL_JSON_REPLACED = 0,
    /* It is padded to one sector, and overwritten on a full disk. That needs no
     * new space, and a disk writes all of a sector or nothing. The document
     * must be shorter than the sector. The file has no checksum, so this is for
     * counters, where a card that breaks that rule does little harm. */
    SMALL_JSON_SECTOR = 1,
    SMALL_JSON_COPIED = 2, /* is added to either; see state_file.h */
};

/* Returns NULL if the file cannot be read, has more than @bytes_max or is
 * not JSON. The member `raw` of the tree's nodes must not be used. */
struct json_tree *small_file_load_json(const char *path, size_t bytes_max);
/* Finishes the document of @w, saves it as @path, and frees its buffer. */
int small_file_save_json(const char *path, unsigned kind, struct json_writer *w,
                         struct err *err);

#endif
