/* reading_line.h: which readings a gathered line holds, and which also keep
 * their own key. The agent writes by these limits, and `godwit readings` tells
 * by them whether an object can have a line.
 */
#ifndef GODWIT_FLEET_READING_LINE_H
#define GODWIT_FLEET_READING_LINE_H

/* A larger reading may be a file, so it keeps its key too. */
#define GATHER_SMALL 4096U
/* Sealing adds at most this to a reading. */
#define GATHER_SEAL_BYTES 2048U
/* Of a reading in JSON; each large upload may hold so much in memory. Another
 * reading fits into a line up to GATHER_OTHER_MAX. */
#define GATHER_JSON_MAX (256U * 1024)
#define GATHER_OTHER_MAX (64U * 1024)
/* A reading's metadata, as JSON, must leave room for the object's own. */
#define GATHER_META_BYTES_MAX 1024
#define GATHER_META_MAX 24
/* The metadata field of a watched file that could be taken for a reading. A
 * name of the cluster's own would make older servers refuse the file. */
#define GATHER_WATCHED "watched-file"

#endif
