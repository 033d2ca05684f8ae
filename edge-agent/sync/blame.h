/* blame.h: decides whose fault a refusal is, for an object in a batch, in a PUT
 * or in parts.
 *
 * Some refusals, such as a wrong signature or a full quota, may concern one
 * object or all. Such an object steps back, and the next ones show which it is.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_EDGE_SYNC_BLAME_H
#define GODWIT_EDGE_SYNC_BLAME_H

#include "base/s3/s3_answer.h"

/* So many refusals in a row take the only place for uploads from an object. */
constexpr unsigned BLAME_STRIKES_MAX = 3;

enum blame : uint8_t {
    BLAME_STORE,   /* All objects wait, and keep their order. */
    BLAME_UNKNOWN, /* All objects wait, and then others go first. */
    BLAME_UPLOAD,  /* The object begins again, after the others. */
    BLAME_OBJECT,  /* It is set aside, and its upload is aborted. */
    BLAME_SUSPECT, /* It is set aside, and keeps the parts that have arrived. */
};

struct refusal {
    enum s3_verdict verdict;
    const char *code;   /* of S3, or "" */
    bool others_passed; /* The store took others since it last refused this. */
    bool was_lost;    /* The store has lost an earlier upload of the object. */
    unsigned strikes; /* refusals in a row of a step of its upload */
    bool others_wait;
};

/* Returns true if @code says that the store lacks an upload or its parts. */
[[nodiscard]] bool blame_is_loss(const char *code);
[[nodiscard]] enum blame blame_decide(struct refusal r);

#endif
