/* rotated.h: finds the rotated files of a log, and remembers the old ones.
 *
 * Modification times alone cannot tell which rotated files are still unread,
 * because a device's clock may go back. So DATA/tail/NAME.old holds a
 * fingerprint of each file that precedes the one being read: its size, its
 * modification time and a hash of its first bytes, which survive a rename.
 * A file that gzip has compressed is treated as the file that it holds.
 *
 * The list has 20 bytes for each file, in sorted order: its size (u64), its
 * modification time (u64), and the hash of tail_place.h of its first 256 bytes
 * (u32). If the list is missing, the rotated files that changed until the
 * place's changed_ns count as read. Unless the list has an entry of zeros, all
 * gzip files count as read.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_ROTATED_H
#define GODWIT_EDGE_ROTATED_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/buf.h"

struct tail_place;

/* An open regular file. */
struct log_file {
    int fd; /* -1 if there is none */
    uint64_t device, inode, size, changed_ns;
    struct gunzip *gzip; /* or NULL; with it, @size counts modulo 4 GiB */
};

/* Updates the size and the time. Returns false if @f is not a regular file. */
bool log_file_stat(struct log_file *f);
/* Follows a link. Sets errno if there is no regular file. */
struct log_file log_file_open(const char *path);
void log_file_close(struct log_file *f);
/* Works like pread. */
ssize_t log_file_read(const struct log_file *f, void *out, size_t len,
                      uint64_t offset);
/* Returns true if both have the same size and the same first bytes. */
bool log_file_is_copy(const struct log_file *a, const struct log_file *b);

/* Returns true if @a was last written or renamed before @b was. */
bool log_file_was_named_before(const struct log_file *a,
                               const struct log_file *b);
/* Returns true if @a is not empty, and @b begins with @a's first bytes. */
bool log_file_shares_head(const struct log_file *a, const struct log_file *b);

/* Returns true if @f is deleted, has not grown since log_file_stat, and is
 * known to have no writer. */
bool log_file_is_abandoned(const struct log_file *f);
/* Returns a hash of the path to which the links in @path lead. */
uint32_t log_target_hash(const char *path);

/* The numbers follow the whole name, as in app.log.1 and app.log-20261225. */
#define ROTATED_SUFFIX 1

/* Calls @fn for each file that has a rotated name or the number @inode (0:
 * none), beside the absolute @path and beside its target if it is a link.
 * The file is closed afterwards, unless @fn sets its fd to -1. A file
 * may come more than once. */
void rotated_each(const char *path, uint64_t inode,
                  void (*fn)(void *arg, struct log_file *f, char style),
                  void *arg);

/* The time between two files of a log. A file that begins and ends in it may be
 * of the log too, whatever its name. */
struct rotated_gap {
    const struct log_file *left, *next; /* either may be closed */
    const struct tail_place *place;     /* in @left */
    uint64_t seen_ns; /* when @left was last seen as the log, or 0 */
    char style;
};

/* Calls @fn, as rotated_each does, for the files in the gap whose names differ
 * from that of g->left only in the numbers that the rotation has given it. */
void rotated_each_in_gap(const char *log, const struct rotated_gap *g,
                         void (*fn)(void *arg, struct log_file *f, char style),
                         void *arg);
/* Logs a file that is left in the gap, and returns true, unless there is none
 * or the rotation has given a rotated name. It may be another program's file,
 * so it is not uploaded. */
bool rotated_warn_of_gap(const char *log, const struct rotated_gap *g);

struct old_files {
    const char *data;
    char *path;        /* of NAME.old */
    struct buf prints; /* sorted */
};

/* Keeps @data. Returns false if nothing was saved for the source @name of the
 * file @log. */
bool old_files_load(struct old_files *old, const char *data, const char *name,
                    const char *log);
/* Makes the old files those of @log that changed until @changed_ns. A failure
 * to save them is logged. */
void old_files_renew(struct old_files *old, const char *log,
                     uint64_t changed_ns);
/* Adds the open file @f, and saves the old files in the same way. */
void old_files_add(struct old_files *old, const struct log_file *f);
bool old_files_have(const struct old_files *old, const struct log_file *f);
/* The same by its size and its first bytes alone, whatever its time. */
bool old_files_have_like(const struct old_files *old, const struct log_file *f);
/* Adds the rotated files that the agent cannot decompress, and whose last line
 * was written between the two times. Returns how many of them are new. */
size_t old_files_skip_opaque(struct old_files *old, const char *log, char style,
                             uint64_t after_ns, uint64_t before_ns);
void old_files_free(struct old_files *old);

/* A search for rotated files with unread lines that the agent cannot open. */
struct denied_search {
    struct old_files *old;
    char style;
    uint64_t inode, offset;      /* of the place that was reached */
    bool is_open;                /* the place's file is, and so can be read */
    uint64_t after_ns, until_ns; /* the last line was written between these */
    bool skips;                  /* the files are added to the old ones */
    bool expects_copy;           /* of the place's file, which was truncated */
    size_t count;
};

/* Sets s->count. Returns false if a folder of @log may not be listed. */
bool rotated_count_denied(const char *log, struct denied_search *s);

#endif
