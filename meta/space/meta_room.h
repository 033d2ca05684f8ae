/* meta_room.h: decides which writes the catalogue refuses when its disk is full
 * or nearly full.
 *
 * The disk is in one of three states:
 *
 *     META_ROOM       There is enough free space. All commands are accepted.
 *     META_ROOM_LOW   The free space is below meta_options.reserve_bytes.
 *                     Commands that add data fail with ERR_FULL. The others,
 *                     such as deletes and buckets' settings, are accepted. If
 *                     the disk fills up completely, they use the space that the
 *                     reserve file holds for them (meta_reserve.h).
 *     META_ROOM_NONE  The reserve file is used up too, or the file system is
 *                     read-only. Nothing can be written, so all commands fail
 *                     with ERR_FULL. Reads still work.
 *
 * The catalogue accepts writes again automatically when the disk has space.
 *
 * In a cluster, only the leader refuses commands. A leader that is short of
 * space hands the lead to a fit voter (raft_fitness.h). While there is one,
 * commands wait for it instead, because clients do not repeat what gets 507.
 * A follower stores and acknowledges log entries as long as they fit on its
 * disk.
 */
#ifndef GODWIT_META_SPACE_META_ROOM_H
#define GODWIT_META_SPACE_META_ROOM_H

#include <stddef.h>

struct err;
struct meta;

/* Checks the free space on the catalogue's disk and updates the state. As
 * needed, it also refills the reserve file, frees log space by taking a
 * snapshot, or fails waiting proposals. Call it on each tick of the catalogue's
 * event loop, or before that loop starts. */
void meta_room_check(struct meta *m);

/* Returns 0 if a command of @type and @bytes may be proposed in the current
 * state of the disk. Otherwise it returns ERR_FULL, with a message that names
 * the folder and says what to do. Any thread may call it. */
int meta_room_admit(struct meta *m, int type, size_t bytes, struct err *err);

#endif
