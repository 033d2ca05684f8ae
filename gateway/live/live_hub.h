/* live_hub.h: passes live pieces from devices to followers at any server.
 *
 * A server tells all others what its followers follow, again and again. A
 * server that gets a piece from a device keeps it (live_memory.h), and sends it
 * to the servers that have asked for it. Nothing is sent twice or stored, and
 * whatever finds no room is lost (fleet/live.h).
 *
 * Both messages belong to the service NET_LIVE. One has interests in its body,
 * each as u32 milliseconds that it lasts, and the texts bucket and prefix. The
 * other has pieces there.
 *
 * Threads: any. The job "live" does what no request causes.
 */
#ifndef GODWIT_GATEWAY_LIVE_HUB_H
#define GODWIT_GATEWAY_LIVE_HUB_H

#include "gateway/live/live_memory.h"

struct err;
struct live_hub;
struct request;
struct store;

/* Call it before the cluster starts. */
struct live_hub *live_hub_new(struct store *store);
void live_hub_start(struct live_hub *h);
/* Ends all waits, and the job. */
void live_hub_leave(struct live_hub *h);
/* Call it once the cluster has stopped. It accepts nullptr. */
void live_hub_free(struct live_hub *h);

/* ---- for devices ---- */

/* Returns true if somebody at any server follows keys below @prefix. */
[[nodiscard]] bool live_hub_is_followed(struct live_hub *h, const char *bucket,
                                        const char *prefix);
/* Returns a number that changes when somebody follows something new. */
[[nodiscard]] uint64_t live_hub_revision(struct live_hub *h);
/* Passes on a device's piece, and sets its members about erasures. */
void live_hub_publish(struct live_hub *h, struct live_piece *p);

/* ---- for followers ---- */

/* Lets the followers of @key know soon that it was deleted. It never blocks. */
void live_hub_tell_deletion(struct live_hub *h, const char *bucket,
                            const char *key);
/* Returns what tells this process's sequence numbers from those of others. */
[[nodiscard]] uint64_t live_hub_id(const struct live_hub *h);
/* Begins or renews an interest. Returns ERR_BUSY if there are too many. */
[[nodiscard]] int live_hub_follow(struct live_hub *h, const char *bucket,
                                  const char *prefix, bool *is_new,
                                  struct err *err);
/* Appends the pieces that @q asks for and that no later erasure selects, and
 * moves q->after on. */
[[nodiscard]] int live_hub_read(struct live_hub *h, struct live_query *q,
                                struct buf *out, struct err *err);
/* Takes @r, and calls @then for it on a worker once there may be a piece for
 * @q, or at @until_ms of clock_mono_ms. @q must live as long. */
void live_hub_await(struct live_hub *h, const struct live_query *q,
                    uint64_t until_ms, struct request *r,
                    void (*then)(struct request *r));

#endif
