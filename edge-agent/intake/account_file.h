/* account_file.h: the file of an account (docs/internals/DISK.md).
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_ACCOUNT_FILE_H
#define GODWIT_EDGE_ACCOUNT_FILE_H

#include <stdbool.h>
#include <stdint.h>

struct account_state;
struct err;

/* Gives the path for the source @name of the kind @kind. */
char *account_file_path(const char *data, const char *kind, const char *name);
/* Returns the error of small_file_load, and then zeroes @out. */
int account_file_load(const char *path, struct account_state *out);
/* Unless @durably, the file outlasts only a kill. */
int account_file_save(const char *data, const char *path,
                      const struct account_state *s, bool durably,
                      struct err *err);
/* Returns a number that stays the same only while the file system of @data
 * stays mounted, so that it can have lost nothing that was written to it. */
uint64_t account_file_mount(const char *data);

#endif
