/* move_wait.h: waits for the server's jobs between the steps of a migration.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_MOVE_WAIT_H
#define GODWIT_CLI_MOVE_WAIT_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct s3_client;

/* Waits until all moves from @remote have fetched their data. @after_start says
 * that each was just started, or started again. The function then also waits
 * for the passes that this has begun, and returns ERR_IO if one fails. It
 * prints the buckets that fail. */
int move_wait_for_copy(struct s3_client *client, const char *remote,
                       bool after_start, struct err *err);

/* Waits until MinIO's own count lets the proofs succeed, or until more waiting
 * is pointless. In that case it also returns 0, and the proof gives the cause.
 */
int move_wait_for_count(struct s3_client *client, const char *remote,
                        struct err *err);

/* ---- the decisions, which are pure ---- */

/* A failure to fetch stays on record until the server has tried again. So it
 * counts only if nothing arrives for this long. */
#define MOVE_PATIENCE_MS 30000

struct move_copy_facts {
    bool after_start;
    bool has_order;  /* an earlier run has asked for a cut-over or an end */
    bool is_listing; /* a pass that a start has asked for is unfinished */
    bool pass_fails; /* the last pass, or the last attempt at one */
    bool has_bytes_away;
    bool fetch_fails;
    uint64_t idle_ms; /* since any move last made progress */
};
/* The state of several moves is the highest of theirs. */
enum move_copy { MOVE_COPIED, MOVE_COPYING, MOVE_COPY_FAILS };
enum move_copy move_copy_judge(struct move_copy_facts f);

/* MinIO's scanner may skip a folder for 16 of its rounds. */
#define MOVE_COUNTS_MAX 20
#define MOVE_COUNT_SILENCE_MS 3600000

struct move_count_facts {
    bool is_late;
    unsigned counts;    /* the new ones that MinIO has given meanwhile */
    uint64_t silent_ms; /* since the last of them */
};
enum move_counted {
    MOVE_COUNT_AGREES,
    MOVE_COUNT_AWAITED,
    MOVE_COUNT_DISAGREES, /* it is current, so objects may be hidden */
    MOVE_COUNT_STOPPED,
};
enum move_counted move_count_judge(struct move_count_facts f);

#endif
