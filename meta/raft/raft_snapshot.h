/* raft_snapshot.h: the file of a Raft snapshot: up to which index the database
 * holds the log, and who the members were. docs/internals/DISK.md gives the
 * bytes.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_RAFT_SNAPSHOT_H
#define GODWIT_META_RAFT_SNAPSHOT_H

#include "meta/raft/raft_message.h"

void raft_snapshot_encode(const struct raft_base *b, struct buf *out);
/* Read the file at @path; @out's index is 0 when there never was one. The
 * caller closes @out. ERR_CORRUPT, ERR_VERSION, ERR_IO: there is nothing to
 * close. */
int raft_snapshot_read(const char *path, struct raft_base *out,
                       struct err *err);

#endif
