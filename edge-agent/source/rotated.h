/* rotated.h: lists the files beside a log, and remembers the old ones.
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
#include "edge-agent/source/log_name.h"

/* An open regular file. */
struct log_file {
    int fd; /* -1 if there is none */
    uint64_t device, inode, size, changed_ns;
    uint64_t named_ns;   /* when it was last written or renamed */
    uint64_t born_ns;    /* 0 if that is not known */
    struct gunzip *gzip; /* or NULL; with it, @size counts modulo 4 GiB */
};

/* Updates the size and the times. Returns false if @f is not a regular file. */
bool log_file_stat(struct log_file *f);
/* Follows a link. Sets errno if there is no regular file. */
struct log_file log_file_open(const char *path);
void log_file_close(struct log_file *f);
/* Works like pread. */
ssize_t log_file_read(const struct log_file *f, void *out, size_t len,
                      uint64_t offset);
/* Returns true if both have the same size and the same first bytes. */
bool log_file_is_copy(const struct log_file *a, const struct log_file *b);
/* Returns true if @a is not empty, and @b begins with @a's first bytes. */
bool log_file_shares_head(const struct log_file *a, const struct log_file *b);

/* Returns true if @f is deleted, has not grown since log_file_stat, and is
 * known to have no writer. */
bool log_file_is_abandoned(const struct log_file *f);
/* Returns a hash of the path to which the links in @path lead. */
uint32_t log_target_hash(const char *path);

/* A regular file beside a log. */
struct candidate {
    struct log_file file;
    const char *name; /* without the suffix of its compression */
    enum log_name kind;
    bool is_alike;     /* see log_name_may_count_on */
    bool is_dated_alike, may_follow; /* see log_name.h */
    bool is_denied;    /* it may not be read */
    bool is_opaque;    /* it is compressed, and not with gzip */
    bool has_own_time; /* it cannot be read, and has its compression's time */
};

struct rotated_visitor {
    /* The file is closed afterwards, unless @fn sets its fd to -1. */
    void (*fn)(void *arg, struct candidate *c);
    void *arg;
    const char *model; /* see log_name_classify */
    uint64_t inode;    /* of a file that is wanted under any name, or 0 */
    bool wants_all;    /* and not only the names that may be the log's */
};

/* Visits the files beside the absolute @path, and beside its target if it is a
 * link. A file may come more than once. Returns false if a folder may not be
 * listed. */
bool rotated_each(const char *path, const struct rotated_visitor *v);

/* The content is the size and the first bytes. Compression keeps only that. */
enum old_match { OLD_EXACTLY, OLD_BY_CONTENT, OLD_BY_TIME };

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
bool old_files_have(const struct old_files *old, const struct log_file *f,
                    enum old_match by);
void old_files_free(struct old_files *old);

#endif
