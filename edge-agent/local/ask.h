/* ask.h: what the commands of godwit-edge ask a running agent.
 *
 * One request over its socket file, blocking.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_ASK_H
#define GODWIT_EDGE_ASK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

struct err;

#define ASK_HEAD_MAX (32U * 1024)

struct ask_sink {
    /* It is called at least once, with @len 0 if the body is empty. */
    int (*write)(void *arg, const void *p, size_t len, struct err *err);
    void *arg;
};

struct ask {
    const char *socket;
    const char *token; /* or NULL */
    const char *method;
    const char *path;   /* escaped */
    const char *fields; /* further lines of the head, or NULL */
    struct buf start;   /* of the body */
    int body_fd;        /* gives the body's further body_len bytes */
    uint64_t body_len;
    /* Takes the body of an answer with a status of 2xx, if not NULL. */
    const struct ask_sink *to;
    struct buf *head; /* receives the answer's head as text, if not NULL */
};

/* Send and read the answer: a body that no sink takes is appended to
 * @body. ERR_UNAVAILABLE: no agent listens. */
int ask(const struct ask *a, int *status, struct buf *body, struct err *err);

#endif
