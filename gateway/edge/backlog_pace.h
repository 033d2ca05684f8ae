/* backlog_pace.h: keeps devices' backlogs from crowding out other clients.
 *
 * All requests share the catalogue's one log, where a thread's priority does
 * not count. So the commands of backlogs that are in it at once are limited.
 * While the server has other clients, backlogs also go in rounds, each followed
 * by a rest in which the log is free. Small batches are no backlogs, and never
 * wait.
 *
 * Threads: any.
 */
#ifndef GODWIT_GATEWAY_BACKLOG_PACE_H
#define GODWIT_GATEWAY_BACKLOG_PACE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BACKLOG_COMMANDS_MIN 16 /* fewer cost about as much as one commit */
/* Enough to keep the log busy, and far from filling its queue. */
#define BACKLOG_WINDOW 2048
#define BACKLOG_ROUND 256 /* commands after which a round takes no more */
/* A rest is so many times as long as its round. */
#define BACKLOG_REST_TIMES 5
/* A round that waits for slow disks or links leaves the processors free. */
#define BACKLOG_REST_MAX_US 500000
/* For so long after its request, a client counts as present. */
#define BACKLOG_CLIENTS_US 1000000
/* An agent gives up after a minute, and sends its batch again. */
#define BACKLOG_WAIT_MAX_US 40000000

/* ---- the decisions; begin with zeros ---- */

struct backlog_rounds {
    size_t in_flight; /* commands */
    size_t taken;     /* commands since in_flight was last 0 */
    uint64_t begun_us, rest_until_us;
};

/* Returns 0 if @count commands may begin, the time left to rest, or UINT64_MAX
 * if others must end first. @shared: there are other clients. */
uint64_t backlog_wait_us(const struct backlog_rounds *b, size_t count,
                         bool shared, uint64_t now_us);
void backlog_begin(struct backlog_rounds *b, size_t count, uint64_t now_us);
void backlog_end(struct backlog_rounds *b, size_t count, uint64_t now_us);
/* Returns why a batch that has waited for a worker is not begun, or NULL. */
const char *backlog_refusal(uint64_t waited_us, bool stopping);

/* ---- the process's own rounds ---- */

/* Notes a request of a client that is not a device. */
void backlog_note_client(uint64_t now_us);
/* Blocks until the @count commands of a batch may be proposed. There are no
 * rests once *@stopping is set. Call backlog_leave when all have been answered.
 */
void backlog_enter(size_t count, const atomic_bool *stopping);
void backlog_leave(size_t count);

#endif
