/* access_outlets.h: keeps a restored catalogue from sending data to where its
 * source (access_source.h) has stopped sending.
 *
 * An *outlet* is a remote or an event target, with the links, notifications
 * and the continuous backup that lead to it. One that was removed stays
 * removed, also with its bucket, and one that has another address or other
 * rules keeps those. Only a remote that a storage class or a migration needs
 * returns, because it may have the only copy of an object.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_RESTORE_ACCESS_OUTLETS_H
#define GODWIT_META_RESTORE_ACCESS_OUTLETS_H

struct access_source;
struct buf;
struct err;

/* Changes the new catalogue in the folder @made, and appends to @report. */
[[nodiscard]] int access_outlets_take(const struct access_source *source,
                                      const char *made, unsigned partitions,
                                      struct buf *report, struct err *err);

#endif
