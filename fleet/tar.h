/* tar.h: reads and writes tar archives.
 *
 * The reader supports files and folders in the ustar, pax, GNU and pre-POSIX
 * formats, and reports every other member as TAR_OTHER. The reader does not
 * read a member's contents, but tells the caller the offset at which they
 * begin.
 *
 * An archive consists of 512-byte blocks. Each member has a header block,
 * followed by its contents, which are padded with zeros to a whole block. The
 * archive ends with two blocks of zeros, or at the end of the input.
 *
 * A header has these fields, with their sizes in bytes: name (100), mode (8),
 * uid (8), gid (8), size (12), mtime (12), checksum (8), type (1), link (100),
 * "ustar" (6), version (2), user (32), group (32), device (16), prefix (155).
 * The rest of the block is unused.
 *
 * The field "type" says what the member is:
 *
 *   - '0', '7' or NUL is a file, and '5' is a folder;
 *   - 'x' holds pax records ("LEN key=value LF") for the next member, and 'g'
 *     holds pax records for all members;
 *   - 'L' holds a GNU long name, and 'K' a GNU long link name.
 *
 * Source: POSIX.1-2017, pax, ustar Interchange Format; GNU tar manual, Basic
 * Tar Format.
 *
 * Threads: only one thread at a time may use a reader.
 */
#ifndef GODWIT_FLEET_TAR_H
#define GODWIT_FLEET_TAR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

#define TAR_BLOCK 512
#define TAR_PATH_MAX 4096 /* longer than any key */
/* The maximum size of a member's pax records, or of a GNU long name. */
#define TAR_RECORDS_MAX (64 << 10)

enum tar_type { TAR_FILE, TAR_FOLDER, TAR_OTHER };

struct tar_member {
    enum tar_type type;
    /* The member's path. The reader does not validate the path, so the caller
     * must. */
    char path[TAR_PATH_MAX + 1];
    /* The size of the member's contents, or 0 if the member is not a file. */
    uint64_t size;
    uint64_t offset; /* where the member's contents begin in the archive */
    /* The member's modification time, in seconds since 1970. It is 0 if the
     * archive gives no time, or a time before 1970. */
    uint64_t mtime_s;
};

/* The callback through which the reader gets bytes of the archive. It sets *@p
 * to the @len bytes at @offset; that range is always within the archive. The
 * bytes must stay valid until the next call. Returning an error stops the
 * reader. */
typedef int (*tar_fetch)(void *arg, uint64_t offset, size_t len,
                         const uint8_t **p, struct err *err);

struct tar_reader {
    tar_fetch fetch;
    void *arg;
    uint64_t size; /* of the archive */
    uint64_t at;   /* initialize to 0 */
};

/* Reads the next member, or sets *@more to false at the end. Returns
 * ERR_BAD_INPUT with the offset at which the archive is invalid, or ERR_LIMIT
 * if pax records or a name are too long. */
int tar_next(struct tar_reader *r, struct tar_member *out, bool *more,
             struct err *err);

/* Converts a member's path to an object key, by pointing *@key past any leading
 * "./" and '/'. Returns NULL on success. For an empty path, or one with a ".."
 * component, it returns an error message. */
const char *tar_path_key(const char *path, const char **key);

/* ---- writing ---- */

/* Appends the header of a file, with pax records if @path needs them. The
 * caller then appends the contents and calls tar_pad. */
void tar_header(struct buf *out, const char *path, uint64_t size,
                uint64_t mtime_s);
/* Appends the padding that follows a file of @size bytes. */
void tar_pad(struct buf *out, uint64_t size);
void tar_end(struct buf *out);

#endif
