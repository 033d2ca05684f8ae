/* tail_place.h: remembers how far a growing file is in the spool.
 *
 * The place and the object that takes the lines up to it cannot be written
 * together. So DATA/tail/NAME is written first, with the old place, the new
 * place, and the id that the object is about to get:
 *
 *     {"before":PLACE,"id":N,"after":PLACE}
 *     PLACE: {"inode":N,"offset":N,"check":N,"changed_ns":N,"born_ns":N,
 *             "marks":N}
 *
 * After a restart "after" counts if the spool has used that id, and "before"
 * otherwise. That is decided before any other object can take the id. So no
 * kill or power cut loses or repeats a line.
 *
 * "check" is the hash (as of a key in a spool's footer) of the up to 256 bytes
 * before the offset, and "changed_ns" is the file's modification time. The
 * object with the saved id is the last record of its round. An id from 2^50 on
 * is one of the ring, and "after" then counts if that slot was filled.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_TAIL_PLACE_H
#define GODWIT_EDGE_TAIL_PLACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct intake;
struct log_file;

/* A file is recognized by so many bytes before the offset. Inode numbers are
 * reused, and a truncated file may have grown again. */
#define TAIL_CHECK_BYTES 256
/* So many NULs in place of a line are a hole. No encoding of text has them. */
#define TAIL_HOLE_MIN 16

/* All zeros: nothing was read yet. */
struct tail_place {
    uint64_t inode, offset;
    uint64_t check;      /* hash of the bytes just before the offset */
    uint64_t changed_ns; /* the file's modification time when it was read */
    uint64_t born_ns; /* tells it from a file of another card; 0 if not known */
    uint64_t marks;   /* of lines so far (tail_trail.h) */
    bool is_torn;    /* it ends the rest of a lost line; saved as "torn":true */
    uint64_t nesting; /* see struct line; saved as "nesting":N unless 0 */
};

/* Returns how many bytes before @offset are checked. */
size_t tail_place_check_len(uint64_t offset);
/* Returns false if @f does not have those bytes. */
bool tail_place_read_check(const struct log_file *f, uint64_t offset,
                           uint64_t *check);
/* Returns true if @f has the bytes that were read before @place. */
bool tail_place_is_in(const struct tail_place *place, const struct log_file *f);

/* Call at every start, before an object is accepted: withdraws the places whose
 * objects never became durable. */
void tail_places_settle(const char *data, struct intake *in);

/* Call after tail_places_settle. Returns true if the file names an object that
 * never became durable. */
bool tail_place_load(const char *data, const char *name, struct intake *in,
                     struct tail_place *out);
/* With an @id of 0, only @before counts. A failure is logged. */
void tail_place_save(const char *data, const char *name,
                     const struct tail_place *before, uint64_t id,
                     const struct tail_place *after);

#endif
