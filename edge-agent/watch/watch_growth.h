/* watch_growth.h: decides from a file's growth whether it is being recorded.
 *
 * That a file is open says little. A recorder keeps its file open after its
 * camera has died, and may write a new clip into an old file.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_EDGE_WATCH_GROWTH_H
#define GODWIT_EDGE_WATCH_GROWTH_H

#include <stdbool.h>
#include <stdint.h>

#define WATCH_LOOK_MS 500
/* After so long without growth, a recording has paused ... */
#define WATCH_PAUSE_MS 10000
/* ... and after so long it has stopped. ffmpeg may buffer 256 KiB. */
#define WATCH_STOP_MS 45000
/* An empty file has nothing to copy, and may be that of a very slow stream. */
#define WATCH_EMPTY_STOP_MS (10 * 60 * 1000)

struct watch_growth {
    uint64_t size, changed_ns; /* at the last look */
    /* Looks are counted, because a loop that was held up has seen nothing. */
    unsigned idle_looks;
    bool has_paused; /* ever since its beginning */
    bool has_shrunk;
};

/* Notes a look at the file. Returns true if it grows after a truncation, so
 * that a new recording has begun. */
bool watch_growth_look(struct watch_growth *g, uint64_t size,
                       uint64_t changed_ns);

/* What a request does about an open file of its period.
 *
 *     without growth for     the file has bytes     the file is empty
 *     a shorter time         wait                   wait
 *     WATCH_STOP_MS          copy                   wait
 *     WATCH_EMPTY_STOP_MS    copy                   pass over
 */
enum watch_open_plan { WATCH_WAIT, WATCH_COPY, WATCH_PASS_OVER };
enum watch_open_plan watch_growth_plan(uint64_t size, uint64_t idle_ms);

#endif
