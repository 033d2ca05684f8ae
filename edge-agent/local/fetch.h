/* fetch.h: objects of the cluster, for who asks this device for them.
 *
 * What is not held here any more, or never was, is asked of the cluster, kept
 * in the cache (edge-agent/local/cache.h), and given from there. What is in the
 * cache is given when the cluster says that it is still the newest; or as it
 * is, when the cluster was not there a moment ago or does not answer soon. One
 * is asked for after the other, in ranges that fit into an answer.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_FETCH_H
#define GODWIT_EDGE_FETCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct cache;
struct cache_info;
struct cache_read;
struct fetch;
struct json_writer;
struct loop;
struct sync;

#define FETCH_PATIENCE_MS 2000 /* then what is cached is given unasked */
#define FETCH_DOWN_MS 10000    /* after a failure nobody is asked for so long */
#define FETCH_WAITING_MAX 64

struct fetch *fetch_new(struct loop *loop, struct cache *c, struct sync *s);
void fetch_free(struct fetch *f); /* NULL is nothing */

/* @code 0: @info is borrowed; @bytes is given (cache_read_close), and NULL when
 * the head alone was asked for. @current: the cluster said so just now.
 * ERR_NO_KEY, ERR_DENIED, ERR_FULL, ERR_BUSY, ERR_UNAVAILABLE with @why. */
typedef void (*fetch_done)(void *arg, int code, const char *why,
                           const struct cache_info *info,
                           struct cache_read *bytes, bool current);
/* @name: "BUCKET/KEY". @done may come at once. */
void fetch_get(struct fetch *f, const char *name, size_t len, bool head,
               fetch_done done, void *arg);
void fetch_forget(struct fetch *f, const void *arg); /* @done will not come */
/* It was put or deleted here: what is cached is old. */
void fetch_changed(struct fetch *f, const char *name, size_t len);
/* Writes members of the status. */
void fetch_status(const struct fetch *f, struct json_writer *w);

#endif
