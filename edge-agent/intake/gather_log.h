/* gather_log.h: applies the gather rules to the lines of a source.
 *
 * A source stores its lines in *batches*, each as one object. Under a gather
 * rule, that object is a piece of the source's own group (gather.h). So a batch
 * is durable under one id either way, which is what a followed log saves with
 * its place. The object that replaces the pieces differs from a batch only in
 * having more lines.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_GATHER_LOG_H
#define GODWIT_EDGE_GATHER_LOG_H

#include <stdint.h>

struct err;
struct intake;
struct intake_what;

struct log_batch {
    const char *folder; /* "BUCKET/PREFIXNAME/" */
    const void *text;
    uint64_t count;                  /* of lines */
    uint64_t earliest_ms, latest_ms; /* of their members "time" */
};

/* Puts @batch, which @what describes as an object of its own. Its id is then
 * intake_last_id. Errors are those of intake_put_whole. */
[[nodiscard]] int gather_log_put(struct intake *in,
                                 const struct intake_what *what,
                                 const struct log_batch *batch,
                                 struct err *err);
/* Call it if the last batch of @folder could not be committed, so that no later
 * object has its lines. */
void gather_log_withdraw(struct intake *in, const char *folder);

#endif
