/* file_lease.h: finds out by a lease whether a file is being written.
 *
 * Linux refuses a read lease with EAGAIN while the file is open for writing
 * (check_conflicting_open in fs/locks.c). But it counts only the writers that
 * go through this kernel's inode, so the meaning depends on the file system:
 *
 *     file system               granted          EAGAIN
 *     local                     no writer        a writer
 *     NFS, SMB                  says nothing     says nothing
 *     any other, such as sshfs  says nothing     a writer
 *
 * NFS and SMB also answer EAGAIN if their server has not let them cache the
 * file (nfs4_add_lease, cifs_setlease). No other error says anything. For
 * example, only the file's owner and a process with CAP_LEASE may ask.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_FILE_LEASE_H
#define GODWIT_EDGE_FILE_LEASE_H

#include <stdbool.h>
#include <stdint.h>

struct stat;

enum file_writer { FILE_WRITER_NONE, FILE_WRITER_OPEN, FILE_WRITER_UNKNOWN };

struct file_lease {
    int error;        /* of F_SETLEASE, or 0 if the lease was granted */
    uint32_t fs_type; /* of statfs(2), or 0 if that failed */
    bool on_block_device;
};

/* Returns true if both show one file with the same size and time. */
bool file_is_same(const struct stat *a, const struct stat *b);
enum file_writer file_lease_classify(const struct file_lease *l);
/* Returns true if this kernel sees every writer of the file system of @fd. */
bool file_lease_is_local(int fd);
/* Probes the file @fd, which was just opened for reading. A file that differs
 * from @seen has a writer, whatever the lease says. */
enum file_writer file_lease_probe(int fd, const struct stat *seen);

#endif
