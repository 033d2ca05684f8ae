/* spool_disk.h: the seam between the spool and the disk.
 *
 * A folder of numbered files: segments from 0, cursor and notes. The spool does
 * all its I/O here, so that a test can play every power cut: what write gave is
 * safe only after sync of that file, and a new file's name only after sync_dir.
 *
 * spool_disk_open gives the real one. All functions fail with ERR_IO, ERR_FULL,
 * ERR_READ_ONLY or ERR_NOT_FOUND and a sentence. Opening a file for reading
 * fails with ERR_DENIED if the process lacks the permission.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SPOOL_DISK_H
#define GODWIT_EDGE_SPOOL_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;

#define SPOOL_CURSOR_FILE UINT32_MAX
#define SPOOL_NOTES_FILE (UINT32_MAX - 1)
#define SPOOL_WITNESS_FILE (UINT32_MAX - 2)
#define SPOOL_SLOTS_MAX 65535 /* a slot's number has 16 bits in the index */

struct spool_disk {
    void *data;
    /* Open file @number for reading. With @create it is opened for writing,
     * too, and made if it is missing. */
    int (*open)(void *data, uint32_t number, bool create, int *file,
                struct err *err);
    void (*close)(void *data, int file);
    int (*size)(void *data, int file, uint64_t *out, struct err *err);
    /* All of @len bytes: ERR_CORRUPT when the file is shorter. */
    int (*read)(void *data, int file, uint64_t at, void *p, size_t len,
                struct err *err);
    int (*write)(void *data, int file, uint64_t at, const void *p, size_t len,
                 struct err *err);
    int (*sync)(void *data, int file, struct err *err); /* data, and size */
    int (*sync_dir)(void *data, struct err *err);
    int (*remove)(void *data, uint32_t number, struct err *err);
    /* One more than the highest segment that there is. */
    int (*segments)(void *data, uint32_t *count, struct err *err);
    /* UINT64_MAX if the disk does not tell. May be NULL, which means that. */
    uint64_t (*free_bytes)(void *data);
    /* Makes the next reads of the file reach the disk. May be NULL. */
    void (*uncache)(void *data, int file);
};

/* Reads @len bytes from the start of a block, with zeros for the blocks that
 * cannot be read. Returns the number of those. */
unsigned spool_disk_salvage(const struct spool_disk *d, int file, uint64_t at,
                            uint8_t *p, size_t len);

/* Has only the functions that take an open file, which need no data. */
extern const struct spool_disk spool_disk_files;

/* The files of folder @path, made when missing: "segment-00000", "cursor",
 * "notes", "witness". Gives *@out; spool_disk_close releases it. */
int spool_disk_open(const char *path, struct spool_disk *out, struct err *err);
void spool_disk_close(struct spool_disk *d);
/* Makes or removes the fence in the folder @path: a last segment whose version
 * agents that cannot keep recordings refuse. The spool does not see it. */
int spool_disk_fence(const char *path, bool wanted, struct err *err);
/* Returns the space that this process may still use on the disk of any open
 * file, or UINT64_MAX if the disk does not tell. */
uint64_t spool_disk_free_bytes(int fd);

#endif
