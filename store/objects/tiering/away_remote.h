/* away_remote.h: a server's clients, threads and buffers for the remote stores
 * that hold object data.
 *
 * Each remote has one client, whose connections are reused. Each remote also
 * has its own threads for reads, so that a slow remote delays only the reads
 * from that remote. The client and the threads are created on first use.
 *
 * Threads: any. Only away_client_get blocks.
 */
#ifndef GODWIT_STORE_AWAY_REMOTE_H
#define GODWIT_STORE_AWAY_REMOTE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct away;
struct err;
struct meta_away;
struct object_bytes;
struct s3_client;
struct store;
struct workers;

struct away *away_new(void);
/* Aborts all requests to remotes, and stops the threads that read from remotes.
 * Call it after this server has finished its last S3 request, and before the
 * jobs are stopped. */
void away_leave(struct away *away);
void away_free(struct away *away);

/* Gets an S3 client that uses the current address and credentials of @remote.
 * Release it with away_client_put, which accepts NULL. Errors are those of
 * meta_remote_get and remote_client. After away_leave, the client's requests
 * fail with ERR_CLOSED. */
int away_client_get(struct store *store, const char *remote,
                    struct s3_client **out, struct err *err);
void away_client_put(struct store *store, struct s3_client *client);

/* Asks for one byte of an object, and discards it. @version may be NULL.
 * The errors are those of s3_client_get_object. */
int away_read_byte(struct s3_client *client, const char *bucket,
                   const char *key, const char *version, uint64_t offset,
                   struct err *err);

/* Returns 0 if the remote says that it has no such key or @version, which may
 * be NULL. The 404 of a HEAD does not show that, because it has no error code:
 * a missing bucket and a proxy without a route give the same answer. */
int away_confirm_absent(struct s3_client *client, const char *bucket,
                        const char *key, const char *version, struct err *err);

/* Returns the threads for reads from @remote. */
struct workers *away_workers(struct store *store, const char *remote);
/* Returns the threads for requests that copy bytes from remotes. A copy keeps
 * its thread to its end, so it must take neither the store's nor a reader's. */
struct workers *away_copiers(struct store *store);

/* Allocates a buffer for a read from a remote. The buffer has @wanted bytes if
 * the memory pool can spare that many, and otherwise @least bytes. Returns
 * false if there is no memory. */
bool away_buffer_new(struct store *store, size_t least, size_t wanted,
                     struct object_bytes *out);
void away_buffer_free(struct store *store, struct object_bytes *b);

/* Counts bytes towards the daily read limit of a remote storage class. The
 * function adds @bytes to the amount that this server has read from @place
 * today (UTC), and returns the new total. @place is usually the name of the
 * class. */
uint64_t away_spend(struct store *store, const char *place, uint64_t bytes);
/* Returns when, by clock_mono_ms, away_check_rules last trusted the remote of
 * the class with @prefix, or 0. The number lives as long as the store. */
_Atomic uint64_t *away_rules_trust(struct store *store, const char *prefix);
/* Calls the callback that was registered with away_on_read (away.h), if there
 * is one, to report that the data @a was read from its remote store. */
void away_note_read(struct store *store, const struct meta_away *a);

#endif
