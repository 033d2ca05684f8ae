/* raft_snapshot.h: the file of a Raft snapshot: up to which index the database
 * holds the log, and who the members were.
 *
 * The file is replaced atomically, after the database is durable up to the
 * index, and before the log is cut:
 *
 *   size  field
 *      8  magic "GWRSNAP1"
 *      4  version, 1
 *      4  zero
 *      8  index
 *      8  term
 *      8  index of the configuration
 *      4  n, bytes of the manifest: 16
 *      n  u64 format of the database, u64 index that it holds
 *      4  count of members, at most 64; then for each
 *      8  id
 *      1  role: 0 standby, 1 voter, 2 spare
 *      4  n, bytes of the address; then the address
 *      4  CRC32C of all before
 *
 * It is valid when its magic, version and checksum are right, the index is not
 * 0, and nothing is left over. A start also requires that the database has
 * applied at least that index, and no more than the log holds.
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
