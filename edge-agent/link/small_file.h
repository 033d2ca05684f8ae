/* small_file.h: loads and saves the agent's small binary files.
 *
 *     [CRC32C of the rest] [magic, version 1] BODY [CRC32C of all before]
 *
 * A format says which of the parts in brackets it has; each is a u32. A file is
 * replaced as a whole. Damage is logged here.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_SMALL_FILE_H
#define GODWIT_EDGE_SMALL_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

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

#endif
