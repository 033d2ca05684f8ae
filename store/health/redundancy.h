/* redundancy.h: says whether every object has all its shards. It is a part of
 * findings_judge.
 *
 * Threads: any; a pure function.
 */
#ifndef GODWIT_STORE_REDUNDANCY_H
#define GODWIT_STORE_REDUNDANCY_H

#include "cluster/survey.h"

struct measured;

/* From the best to the worst. */
enum redundancy_state {
    REDUNDANCY_COMPLETE,
    REDUNDANCY_CHECKING,  /* nothing is known to be missing so far */
    REDUNDANCY_REPAIRING, /* shards are missing on drives that are up */
    REDUNDANCY_DEGRADED,  /* a server or a drive cannot be used */
    REDUNDANCY_LOST,      /* chunks cannot be read */
};

#define REDUNDANCY_SAYS_MAX 256

struct redundancy {
    enum redundancy_state state;
    const char *name; /* of the state */
    /* One sentence, which names no bucket, key or path. */
    char says[REDUNDANCY_SAYS_MAX];
    bool names_server;
    const char *todo; /* "" if the state is REDUNDANCY_COMPLETE */
};

/* @m gives the servers' names. */
void redundancy_judge(const struct survey *s, const struct measured *m,
                      struct redundancy *out);

#endif
