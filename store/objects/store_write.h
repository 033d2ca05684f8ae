/* store_write.h: stores an object that the server itself has made in memory.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_STORE_WRITE_H
#define GODWIT_STORE_STORE_WRITE_H

struct buf;
struct err;
struct sse_how;
struct store;

struct store_write {
    const char *bucket, *key;
    const char *content_type;
    const struct sse_how *sse; /* NULL: the bucket's default encryption */
    const struct buf *bytes;
};

/* Stores the object, which then belongs to the bucket's owner. It checks no
 * permissions. Returns ERR_UNAVAILABLE if the master key is disabled, and
 * ERR_UNKNOWN if the object may or may not have been stored. */
int store_write(struct store *store, const struct store_write *w,
                struct err *err);

#endif
