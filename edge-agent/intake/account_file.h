/* account_file.h: the file of an account.
 *
 * It is DATA/accounts/KIND-HASH, where HASH is the first u64 of the SHA-256 of
 * the source's name. The file is overwritten in place, within one sector. It
 * holds "GWAC", the version 1 (u32), these u64, and the CRC32C of everything
 * before it:
 *
 *   counts      stored, superseded, shed, removed, discarded, vanished; lost
 *               logs, replaced files, repeated files, possible losses
 *   what waits  the items; how many exist only in memory; the id of the object
 *               that is to take them; the offset and check after a log's last
 *               line, or 0 and the nesting of another source's lines
 *   the run     a number for the boot and the mount; the time of this write;
 *               the two times of the last possible loss
 *   not told    what no flush has told: possible losses, repeated files, absent
 *               files
 *   the rest    running and exposed (0 or 1); the folder's volume; eight other
 *               volumes, each with its count of files
 *
 * Bit 32 of another volume says that it is mounted below the folder. Otherwise
 * it is absent, as release 0.7.0 takes each of them to be.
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
