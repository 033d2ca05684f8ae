/* tar.h: writes tar archives, and says which key a member gets.
 *
 * An archive consists of 512-byte blocks. Each member has a header block,
 * followed by its contents, which are padded with zeros to a whole block. The
 * archive ends with two blocks of zeros.
 *
 * A header has these fields, with their sizes in bytes: name (100), mode (8),
 * uid (8), gid (8), size (12), mtime (12), checksum (8), type (1), link (100),
 * "ustar" (6), version (2), user (32), group (32), device (16), prefix (155).
 * The rest of the block is unused.
 *
 * The type '0' is a file, and 'x' holds pax records ("LEN key=value LF") for
 * the next member.
 *
 * Source: POSIX.1-2017, pax, ustar Interchange Format.
 * Threads: any.
 */
#ifndef GODWIT_FLEET_TAR_H
#define GODWIT_FLEET_TAR_H

#include <stdint.h>

struct buf;

#define TAR_BLOCK 512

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
