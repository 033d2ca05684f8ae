/* tally.h: logs an event that may happen very often, without filling the disk.
 *
 * The first TALLY_BURST events get a line each. After that there is one line
 * every TALLY_MS, which describes the latest event and counts the others. A
 * quiet TALLY_MS starts this afresh. At the level debug every event gets a
 * line.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_TALLY_H
#define GODWIT_EDGE_TALLY_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/log.h"

#define TALLY_BURST 10
#define TALLY_MS (60 * 1000)
#define TALLY_KEY_MAX 256 /* longer keys are cut */

/* Set @level and @message, and zero the rest. */
struct tally {
    enum log_level level;
    const char *message;
    unsigned told;    /* lines of this burst */
    uint64_t untold;  /* events since the last line */
    uint64_t last_ms; /* of the last event */
    uint64_t due_ms;  /* of the next summary */
    char key[TALLY_KEY_MAX], detail[ERR_TEXT_SIZE];
};

/* Notes an event about the object @key. */
void tally_add(struct tally *t, const char *key, size_t key_len,
               const char *detail);
/* Writes the summary if it is due. Returns the milliseconds until the next one,
 * or UINT64_MAX if no event waits for one. */
uint64_t tally_tick(struct tally *t);
/* Writes the summary now, if any event waits for one. */
void tally_flush(struct tally *t);

#endif
