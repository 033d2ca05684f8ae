/* text_file.h: reads the text files that people write for Godwit.
 *
 * They are UTF-8, with or without a byte-order mark, and their lines end in LF
 * or CR LF. The mark is removed, and nothing else is changed. For files that
 * nobody can convert, see stored_text.h.
 *
 * Source: RFC 3629.
 * Threads: any.
 */
#ifndef GODWIT_BASE_FILES_TEXT_FILE_H
#define GODWIT_BASE_FILES_TEXT_FILE_H

#include <stddef.h>

struct buf;
struct err;

/* The one message for every other encoding. */
#define TEXT_FILE_NOT_UTF8                                                \
    "the text is not UTF-8; convert it with iconv -f ENCODING -t UTF-8, " \
    "where ENCODING is usually UTF-16 or CP1252"

/* Returns true if @text begins with a mark of UTF-16, or with an ASCII
 * character in it. */
bool text_file_is_utf16(const void *text, size_t len);
/* Removes a UTF-8 byte-order mark, if there is one. */
void text_file_unmark(struct buf *text);

/* Reads a file into the empty buffer @out. Returns an error of fs_read, or
 * ERR_BAD_INPUT for another encoding or line end. */
[[nodiscard]] int text_file_read(const char *path, size_t size_max,
                                 struct buf *out, struct err *err);
/* The same for certificates and lists of file names, in which programs leave
 * bytes of any encoding. It refuses only UTF-16. */
[[nodiscard]] int text_file_read_bytes(const char *path, size_t size_max,
                                       struct buf *out, struct err *err);

/* Reads a file that holds one value, such as a token, and trims the whitespace
 * around the value. Returns ERR_BAD_INPUT if the value is empty. The caller
 * wipes @out. */
int text_file_value(const char *path, size_t size_max, struct buf *out,
                    struct err *err);

/* Trims whitespace and invisible characters, such as a no-break space, from
 * both ends of the *@len bytes at @s. Returns the new start, and updates
 * *@len. A pasted secret would silently be another one if they counted. */
const char *text_file_trim(const char *s, size_t *len);
/* Like text_file_trim, but modifies a NUL-terminated string in place. */
char *text_file_trim_line(char *s);

#endif
