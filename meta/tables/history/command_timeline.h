/* command_timeline.h: names each point in the history of a catalogue.
 *
 * A log index cannot name such a point, because a catalogue that is restored or
 * rolled back uses the same index again for other commands. So every start of a
 * server begins a new *timeline* with a random id, in each partition. A *point*
 * is a timeline and the index of the last change. The catalogue keeps the last
 * point of each earlier timeline. So it has passed through a point exactly if
 * it has that timeline, with at least that index.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_TIMELINE_H
#define GODWIT_META_COMMAND_TIMELINE_H

#include "meta/command/command.h"

/* A partition forgets older timelines, so that a server that keeps restarting
 * cannot fill it. A drive that was away for so many starts is in doubt. */
#define META_TIMELINES_MAX 10000

/* Begins the timeline @id, which is 1 to 2^63 - 1, in the partition to which
 * the command is proposed. Does nothing if that timeline exists. */
struct command_timeline_begin {
    uint64_t id, time_ms;
};
FIELD_LIST(timeline_begin, FIELD_U64(id, 1, INT64_MAX), FIELD_TIME(time_ms))

#endif
