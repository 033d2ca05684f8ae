/* stored_text.h: reads text files that count as stored data.
 *
 * Nobody can edit a device's settings, keys and tokens in the field, so an
 * updated agent must start with whatever an earlier one accepted. A root key
 * may come from the very bytes of a passphrase's file, so converting that file
 * could lose the key. Only these two are read here, and all other files by
 * text_file.h.
 *
 * Source: RFC 2781 (UTF-16).
 * Threads: any.
 */
#ifndef GODWIT_BASE_FILES_STORED_TEXT_H
#define GODWIT_BASE_FILES_STORED_TEXT_H

#include <stddef.h>

struct buf;
struct err;

/* Converts valid UTF-16 to UTF-8, removes a byte-order mark, and wipes the old
 * bytes. Everything else stays as it is. */
void stored_text_decode(struct buf *text);

/* Reads a file into the empty buffer @out, and decodes it. Lines that end in CR
 * alone get LF instead. Invalid UTF-8 is kept, with a warning in the log.
 * Returns an error of fs_read, or ERR_BAD_INPUT if the text has a NUL. */
[[nodiscard]] int stored_text_read(const char *path, size_t size_max,
                                   struct buf *out, struct err *err);

#endif
