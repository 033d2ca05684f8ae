/* name_file.h: a device's name from a file, such as its serial number.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_NAME_FILE_H
#define GODWIT_EDGE_NAME_FILE_H

#include <stddef.h>

struct err;

constexpr size_t NAME_FILE_NAME_MAX = 64; /* what a store takes */

/* Makes a name of a file's @len bytes. Whitespace and padding around it do not
 * count, and the colons of a MAC address become hyphens. Returns ERR_BAD_INPUT
 * if the rest is no name, or is what boards without a serial number show. */
[[nodiscard]] int name_file_parse(const char *bytes, size_t len,
                                  char out[NAME_FILE_NAME_MAX + 1],
                                  struct err *err);
/* The same for the file at @path. It can also return an error of fs_read. */
[[nodiscard]] int name_file_read(const char *path,
                                 char out[NAME_FILE_NAME_MAX + 1],
                                 struct err *err);

#endif
