/* file_times.h: when a file was created, last written, and mounted.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_FILE_TIMES_H
#define GODWIT_EDGE_FILE_TIMES_H

#include <stdint.h>
#include <sys/stat.h>

/* By then, the kernel has written what a program gave it. */
#define FILE_WRITEBACK_MS (60 * 1000)

/* Returns at least 1. */
uint64_t file_modified_ms(const struct stat *st);
uint64_t file_modified_ns(const struct stat *st);
/* Returns when the file @last in @dir was created, or 0 if that is not known.
 * With "", @dir is the file itself. */
uint64_t file_birth_ms(int dir, const char *last);
uint64_t file_birth_ns(int dir, const char *last);
/* Returns the number of the mount that has @path, or 0. Since Linux 6.8, no
 * other mount gets that number before the next boot. */
uint64_t file_mount_id(const char *path);
uint64_t file_mount_id_of(int fd);
/* The same, but returns 0 if a later mount may get the number. */
[[nodiscard]] uint64_t file_unique_mount_id_of(int fd);
/* Returns true unless Linux says that @fd is not the top of its mount, which it
 * can since 5.8. */
[[nodiscard]] bool file_may_be_mount_root(int fd);

#endif
