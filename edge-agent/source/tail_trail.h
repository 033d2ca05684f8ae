/* tail_trail.h: finds how much of a log was read, if the log has lost its end.
 *
 * A power cut, or log2ram's older copy, leaves some beginning of a log, to
 * which new lines are appended. So DATA/tail/NAME.trail has a mark for each of
 * the latest lines, also across a rotation.
 *
 * A mark's digest is keyed by the beginning of its file, which is stored
 * nowhere. Once the file is gone, the marks help nobody to guess a line.
 *
 * The file is synced before the place. Mark N has 12 bytes, and stands at 12 *
 * (N mod 2^17); the place's "marks" says how many count. A mark has the line's
 * offset (48 bits), its length with the newline (16 bits), and the first 4
 * bytes of a SHA-256. That covers the SHA-256 of the file's first 256 bytes, or
 * of as many as precede the line, then N (u64), and the line.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_TAIL_TRAIL_H
#define GODWIT_EDGE_TAIL_TRAIL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct log_file;
struct tail_trail;

/* That is 1.5 MiB, and a day and a half at a line a second. */
#define TAIL_TRAIL_MARKS_MAX ((uint64_t)1 << 17)

/* The beginning of a file that consists of marked lines. */
struct trail_match {
    uint64_t offset;    /* of its end; 0 if there is none */
    uint64_t marks;     /* the number of the mark after its last line's */
    uint64_t different; /* lines that differ from the one before them */
    bool is_short;      /* the next mark is of a line that once followed */
};

struct tail_trail *tail_trail_new(const char *data, const char *name);
void tail_trail_free(struct tail_trail *t);
/* Sets mark @number to the @len bytes at @offset of @f. */
void tail_trail_add(struct tail_trail *t, uint64_t number,
                    const struct log_file *f, uint64_t offset,
                    const char *bytes, size_t len);
/* Call before marks of another file are added. */
void tail_trail_change_file(struct tail_trail *t);
/* Makes the marks durable. After a failure, lines may be repeated. */
void tail_trail_sync(struct tail_trail *t);
/* Compares @f with the marks below the number @marks. */
struct trail_match tail_trail_match(struct tail_trail *t, uint64_t marks,
                                    const struct log_file *f);

#endif
