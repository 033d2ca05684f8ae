/* topics.h: asks every server the same question, on behalf of a higher layer.
 *
 * A layer serves its topic with a function, and gives the bytes of questions
 * and answers their meaning. Asking needs no leader and no majority. A
 * standalone server (@c is NULL) is the only one that is asked.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLUSTER_TOPICS_H
#define GODWIT_CLUSTER_TOPICS_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

struct cluster;

/* The numbers are sent to other servers (docs/internals/WIRE.md). */
enum topic_id {
    TOPIC_TRACE,
    TOPIC_SUPPORT,
    TOPIC_TRAFFIC,
    TOPIC_INDEX,
    TOPIC_SURVIVAL,
    TOPIC_RECORD,
    TOPIC_PINS,
    TOPIC_JOB,
    TOPICS
};

struct topic {
    enum topic_id id;
    uint64_t timeout_ms; /* for the answers of the other servers */
    /* Appends at most NET_BODY_MAX bytes to @answer. It may block briefly. */
    int (*answer)(void *arg, const uint8_t *question, size_t len,
                  struct buf *answer, struct err *err);
};

/* Answers the other servers' questions about @t, which is kept. Call it before
 * cluster_start. */
void topic_serve(struct cluster *c, const struct topic *t, void *arg);
/* Stops answering about all topics, and waits for the answers under way. */
void topics_close(struct cluster *c);

struct topic_answer {
    uint32_t server; /* 0 for a standalone server */
    char *name;      /* "" if the server has none, or it is not known */
    /* 0, ERR_UNSUPPORTED if the server's release lacks the topic,
     * ERR_UNAVAILABLE if it is down, or any other error. */
    int status;
    struct err why; /* without the server's name */
    struct buf bytes;
};

struct topic_answers {
    struct topic_answer *items;
    size_t count; /* at least 1, because this server is always asked */
};

/* Asks all servers at once, and blocks until each has answered or timed out. It
 * does not wait for those whose heartbeat has stopped. This server's answer
 * comes from @t and @arg directly. */
void topic_ask(struct cluster *c, const struct topic *t, void *arg,
               const struct buf *question, struct topic_answers *out);
void topic_answers_free(struct topic_answers *a);

#endif
