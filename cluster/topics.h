/* topics.h: asks every server the same question, on behalf of a higher layer.
 *
 * A layer serves its topic with a function, and gives the bytes of questions
 * and answers their meaning. Asking needs no leader and no majority. A
 * standalone server (@c is NULL) is the only one that is asked.
 *
 * These are the questions and answers of each topic:
 *
 *   0 trace     u64 watcher, u32 bytes that its queue may hold, the texts
 *               bucket, user and status, u64 least duration in microseconds, u8
 *               1 for public routes too; answer: u64 queue, u64 requests
 *               matched, u8 1 if the watch has just begun, u32 length and JSON
 *               objects between commas
 *   1 support   nothing; answer: the server's report, JSON
 *   2 traffic   u8 span (0 hour, 1 day, 2 week), u64 the asker's time; answer:
 *               for each of its 120, 96 or 168 steps, the oldest first, the 24
 *               u64 of enum traffic_count (store/logs/traffic_history.h)
 *   3 index     nothing; answer: u64 bytes of the index of shards, u64 shards,
 *               then u64 shards that the leader has counted and u64 needlessly
 *               small ones among them, both 0 from other servers; more may
 *               follow
 *   4 survival  nothing; answer: u8 shares that yield the root key, u64 their
 *               round XOR the key's mark, u8 number of drives, and for each u16
 *               id, u64 disk and u8 flags (1 works, 2 hangs, 4 read-only, 8
 *               inside the data folder, 16 has a share); then u64 disk of the
 *               data folder, u8 fewest lost drives that can break the mirror,
 *               u8 flags (1 has the root key, 2 a copy is confirmed, 4 the
 *               operator provides it); more may follow
 *   5 record    nothing; answer: u8 phase, u8 source of the root key, a u8 for
 *               each of the FLAGS and a u64 for each of the NUMBERS in
 *               store/health/record.c, text why the data folder refuses writes;
 *               u8 fitness and a u64 for each of the LATER_NUMBERS, text why
 *               the files of --tls-cert are refused, text why a directory is
 *               unreachable, u64 mark of root's access keys, text with the
 *               paused jobs, text with the late jobs; more may follow
 *   6 pins      u32 milliseconds for which pinned garbage may take up space, or
 *               0; u32 number of runs, at most 1000, and u64 hi and u64 lo of
 *               each; answer: for each run, u8 1 if a read has pinned it; more
 *               may follow both
 *   7 job       u32 the asking server, u64 id of the request, u8 1 to start a
 *               round or 0 only to ask, text the job's name; answer: u8 state
 *               of the request (0 pending, 1 done or not for this server, 2
 *               paused, 3 may not run), then u8 1 if it leads the first
 *               partition, and the same for the others if each partition has
 *               the job
 *   8 group use u16 id of each drive to be removed; answer: u8 1 if puts may
 *               reach one of them, then u32 placement group of each open put
 *   9 slice     u32 partition, u64 era, u64 index of the log, blob cursor
 *               (meta/damage/row_slice.h); answer: u64 index at which the slice
 *               was read, u32 its shape, 32 bytes its digest, u64 its bytes,
 *               blob the next cursor; more may follow both
 *  10 turn      u16 the asking server, u8 0 to get or renew its turn to replace
 *               its catalogue, or 1 to end it; answer: u8 0 if another server
 *               has the turn, 1 if it is granted, 2 if the answering server's
 *               catalogue is damaged; more may follow both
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

/* The numbers are sent to other servers. */
enum topic_id {
    TOPIC_TRACE,
    TOPIC_SUPPORT,
    TOPIC_TRAFFIC,
    TOPIC_INDEX,
    TOPIC_SURVIVAL,
    TOPIC_RECORD,
    TOPIC_PINS,
    TOPIC_JOB,
    TOPIC_GROUP_USE,
    TOPIC_SLICE,
    TOPIC_REPLACE_TURN,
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
/* Like topic_ask, but asks only the next @others_max servers after this one
 * that can be reached. The rest are listed with ERR_UNAVAILABLE. */
void topic_ask_some(struct cluster *c, const struct topic *t, void *arg,
                    const struct buf *question, size_t others_max,
                    struct topic_answers *out);
void topic_answers_free(struct topic_answers *a);

#endif
