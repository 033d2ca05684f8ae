/* tail_backlog.h: remembers what a tail has seen but not read, so that it can
 * tell if that vanishes.
 *
 * The later files of the log are known by their first bytes, which outlast
 * renaming, copying and compression. They are not kept open, because rotation
 * must be able to free the disk. DATA/tail/NAME.backlog is written when a file
 * joins or leaves the backlog, and not when one grows.
 *
 * It exists while the agent is behind. It has the size of the file with the
 * saved place, and the size and the hash of the first bytes of each later file:
 *
 *   {"inode":N,"size":N,"later":[{"size":N,"head_len":N,"head_hash":N}]}
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_TAIL_BACKLOG_H
#define GODWIT_EDGE_TAIL_BACKLOG_H

#include <stddef.h>
#include <stdint.h>

struct log_file;

/* Further files are not noted. Rotation deletes the oldest ones first. */
#define TAIL_BACKLOG_FILES_MAX 64

struct tail_backlog {
    const char *data;
    char *path;
    uint64_t inode, size; /* of the file being read; 0 unless it waits */
    size_t count;
    struct later_file {
        uint64_t size;
        uint32_t head_len, head_hash;
    } later[TAIL_BACKLOG_FILES_MAX];
};

/* Keeps @data. */
void tail_backlog_init(struct tail_backlog *b, const char *data,
                       const char *name);
/* Saves the latest sizes. */
void tail_backlog_close(struct tail_backlog *b);
/* Notes the file being read, or with zeros that it no longer waits. */
void tail_backlog_set_current(struct tail_backlog *b, uint64_t inode,
                              uint64_t size);
/* Notes a later file. Returns its hash for tail_backlog_forget, or 0. */
uint32_t tail_backlog_add(struct tail_backlog *b, const struct log_file *f);
void tail_backlog_forget(struct tail_backlog *b, uint32_t head_hash);
void tail_backlog_remove(struct tail_backlog *b, const struct log_file *f);
/* Forgets all later files. */
void tail_backlog_clear(struct tail_backlog *b);

#endif
