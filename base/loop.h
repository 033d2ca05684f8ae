/* loop.h: an epoll loop that one thread owns.
 *
 * The loop runs handlers of file descriptors, calls posted by other threads,
 * and timers. It blocks only in epoll_wait. Its owner is the thread inside
 * loop_run; functions for the owner may also be called before the loop starts.
 * CHECK_ON_LOOP asserts this.
 *
 * Threads: any may call loop_post, loop_post_once and loop_stop; only the owner
 * may call the rest.
 */
#ifndef GODWIT_BASE_LOOP_H
#define GODWIT_BASE_LOOP_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/check.h"
#include "base/list.h"

struct loop;

/* A call to run on the loop's thread. The caller owns the struct, which must
 * stay valid until @fn runs; it is usually embedded in a larger one. */
struct loop_call {
    void (*fn)(struct loop_call *call);
    struct loop_call *next;
    atomic_bool waiting; /* private to loop_post_once */
};

struct loop_fd {
    int fd;
    void (*fn)(struct loop_fd *f, uint32_t events); /* EPOLLIN, ... */
};

struct loop_timer {
    void (*fn)(struct loop_timer *t);
    uint64_t due_ms; /* by clock_mono_ms; set by loop_timer_set */
    struct list_node node;
};

struct loop *loop_new(void);
void loop_free(struct loop *l); /* no thread may be in loop_run */

/* Runs the loop until loop_stop. @before_wait, which may be NULL, is called
 * before each wait. It may lower *@timeout_ms (-1 means no timeout) to be
 * called again sooner. */
void loop_run(struct loop *l, void (*before_wait)(void *arg, int *timeout_ms),
              void *arg);
void loop_stop(struct loop *l);
bool loop_is_owner(const struct loop *l);

/* Run @call->fn on the loop's thread, in the order posted. */
void loop_post(struct loop *l, struct loop_call *call);
/* Like loop_post, but does nothing if @call is already queued and has not
 * started. @fn sees everything done before this call. @call must start zeroed.
 */
void loop_post_once(struct loop *l, struct loop_call *call);

/* Between these two calls, posts from this thread wake no loop; loop_uncork
 * wakes each affected loop once. Use them around a batch of completions. They
 * do not nest. Any thread may call them. */
void loop_cork(void);
void loop_uncork(void);

void loop_add_fd(struct loop *l, struct loop_fd *f, uint32_t events);
void loop_set_fd(struct loop *l, struct loop_fd *f, uint32_t events);
void loop_remove_fd(struct loop *l, struct loop_fd *f);

void loop_timer_init(struct loop_timer *t, void (*fn)(struct loop_timer *t));
void loop_timer_set(struct loop *l, struct loop_timer *t, uint64_t after_ms);
void loop_timer_clear(struct loop_timer *t);

#define CHECK_ON_LOOP(l) CHECK(loop_is_owner(l))

#endif
