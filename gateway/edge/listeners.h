/* listeners.h: holds the polls of devices until they have new orders, or until
 * somebody follows their readings.
 *
 * A held request is suspended, and has no worker. One thread, which begins with
 * the first poll, watches this server's copy of the catalogue for all of them,
 * so it does not matter which server took the order. A poll is listed before
 * its orders are read, so no change can fall in between.
 *
 * A poll also ends when its wait is over, its device hangs up or polls again,
 * or the server stops or loses touch with its cluster.
 *
 * Threads: any.
 */
#ifndef GODWIT_GATEWAY_LISTENERS_H
#define GODWIT_GATEWAY_LISTENERS_H

#include <stddef.h>
#include <stdint.h>

struct gateway;
struct listeners;
struct request;
struct workers;

/* It holds up to @max polls, and answers further ones without waiting. Polls
 * for followers leave half of those places to polls for orders. @check runs on
 * one of @workers, and replies 204 if the poll is to go on. */
struct listeners *listeners_new(struct gateway *g, struct workers *workers,
                                size_t max, void (*check)(struct request *r));
/* No request is left, and the workers have ended. NULL is nothing. */
void listeners_free(struct listeners *all);

/* Takes @r, and calls request_done within about @wait_ms. */
void listeners_hold(struct listeners *all, struct request *r, uint64_t wait_ms);

/* edge_listen.c: returns how long @r may be held, or 0 if that is invalid. */
uint64_t edge_listen_wait_ms(const struct request *r);

#endif
