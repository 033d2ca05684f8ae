/* spool.h: the objects that a device holds until they are delivered.
 *
 * A log over segments of 1 MiB that are zeroed once and then reused. What
 * came in one round of the loop goes out by one write and one fdatasync; only
 * then are its objects durable and may be acknowledged. Format:
 * edge-agent/spool/spool_format.h. Invariants:
 *
 *   1. a block that holds the only durable copy of a record is never written
 *      again while one of its segment's objects is held;
 *   2. after a start the first record goes to another segment than any before;
 *   3. a segment is reused only when none of its objects is held and the cursor
 *      on the disk says so;
 *   4. ids ascend in the order of acknowledgement and are never used twice.
 *
 * A round normally begins in a block of its own. Once half of the segments are
 * in use, rounds share blocks: the last, partly filled block of a round, its
 * tail, goes to one of two spare blocks in turn. It is written to its own place
 * only when it is full, so a torn write always leaves the previous tail.
 *
 * When the last free segment begins, the objects that are to outlive their
 * neighbours in another one are copied into it, packed tightly. That other one
 * is then free at once, or when its less important objects have been shed. A
 * spool that filled up under other rules borrows a segment beyond its bound.
 *
 * So a power cut loses at most what was not acknowledged, and a start needs no
 * more than to read footers. The payload is opaque: who seals it, seals it
 * before spool_end.
 *
 * Classes: 0 to SPOOL_CLASSES - 1; the highest matters most.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SPOOL_H
#define GODWIT_EDGE_SPOOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "edge-agent/spool/spool_disk.h"
#include "edge-agent/spool/spool_format.h"

struct buf;
struct err;
struct spool;
struct spool_index;

#define SPOOL_PAYLOAD_MAX (96U * 1024) /* of one record; more goes as parts */
#define SPOOL_BYTES_MIN (4U * SPOOL_SEGMENT)
#define SPOOL_BYTES_MAX ((uint64_t)SPOOL_SLOTS_MAX * SPOOL_SEGMENT)

/* What happens to the oldest when there is no room for the newest. */
enum spool_full {
    SPOOL_REFUSE, /* ERR_FULL to the newest */
    SPOOL_OLDEST, /* shed the oldest */
    SPOOL_LOWEST, /* shed the oldest of the lowest class, none above its own */
};

struct spool_object {
    uint64_t id;
    uint64_t time_ms;
    uint64_t plain_size;
    uint64_t stored_size;
    enum spool_kind kind; /* SPOOL_OBJECT or SPOOL_DELETE */
    uint8_t class_id;
    uint8_t flags; /* SPOOL_FLAG_*; FLAG_PARTS is the spool's */
    uint8_t seal_flags;
    uint8_t lane; /* for writing: see spool_lane.h */
    uint32_t link;
    uint8_t etag[16];
    const char *key; /* not ended by NUL */
    uint16_t key_len;
    const uint8_t *meta;
    uint16_t meta_len;
};

/* What may change while it is open. */
struct spool_rules {
    uint64_t max_bytes, max_objects; /* as in the options */
    enum spool_full when_full;
    uint8_t priority[SPOOL_CLASSES]; /* for SPOOL_LOWEST */
    uint8_t reserved[SPOOL_CLASSES]; /* percent of max_bytes, for it alone */
    uint64_t deadline_ms[SPOOL_CLASSES]; /* then it is shed first; 0: never */
};

struct spool_options {
    uint64_t max_bytes; /* on the disk, in whole segments */
    uint64_t max_objects;
    enum spool_full when_full;
    bool look_only; /* the start writes nothing */
    /* Objects are shed a segment at a time. With this, a small spool that sheds
     * has segments of half the size, if it has no others yet. */
    bool may_halve;
    /* The store cannot recognize a repeated delivery, so no start may hold a
     * delivered object again without the newer ones (spool_refused.h). */
    bool stores_repeats;
    /* Returns true if the store gets @object only under a key that is free. May
     * be NULL. */
    bool (*replaces_nothing)(const struct spool_object *object);
    /* A new segment begins: write its seal header, at most SPOOL_HEADER_MAX
     * bytes. May be NULL. */
    int (*new_segment)(void *arg, uint64_t sequence, uint8_t *header,
                       size_t *len, struct err *err);
    /* All objects that ended before are durable (@code 0), or those that ended
     * since the last call are lost (@why says it). Called in spool_begin and
     * spool_commit; may not call back. May be NULL. */
    void (*committed)(void *arg, int code, const char *why);
    /* An object was given up, for room or because its deadline is past, as @why
     * says. Key borrowed. May be NULL. */
    void (*shed)(void *arg, const struct spool_object *object, const char *why);
    /* The cursor is about to be saved, after which a start does not find the
     * objects that are done. May not call back. May be NULL. */
    void (*saving)(void *arg);
    void *arg;
};

/* Read what is there: ERR_IO, ERR_VERSION, ERR_DENIED; what a power cut or a
 * flipped bit left is no error, nor is a read-only disk. Objects that should be
 * there and are not are logged and counted as damaged. Keeps a copy of @disk,
 * which stays its owner's. */
int spool_open(const struct spool_disk *disk,
               const struct spool_options *options, struct spool **out,
               struct err *err);
/* As spool_open's options have it until then: a class's priority is its number,
 * nothing is reserved and nothing has a deadline. With less room than is held
 * the next object must wait, or sheds. */
void spool_set_rules(struct spool *s, const struct spool_rules *rules);
/* Bytes written to the disk, ever. */
uint64_t spool_flash_bytes(const struct spool *s);
/* What was not committed is lost. */
void spool_close(struct spool *s);

/* ---- writing ---- */

/* Make room for a record of an object and give the place of its @payload_len
 * bytes, to be filled before spool_end, with no other call between. May begin a
 * segment. ERR_FULL: no room by policy; ERR_LIMIT: key, metadata or payload too
 * long; ERR_IO. */
int spool_begin(struct spool *s, size_t key_len, size_t meta_len,
                size_t payload_len, uint8_t class_id, uint8_t **payload,
                struct err *err);
/* The record is complete. Gives its id. */
void spool_end(struct spool *s, const struct spool_object *object,
               uint64_t *id);

/* No object of more bytes is ever held, whatever is shed for it. */
uint64_t spool_object_max(const struct spool *s);

enum spool_fit {
    SPOOL_FITS,
    SPOOL_FITS_LATER, /* once other objects have left */
    SPOOL_FITS_NEVER, /* not even into an empty spool on this disk */
};
/* Tells whether an object of @bytes has room, without a write. With @may_shed,
 * the objects that have expired or would give way to it count as room. */
enum spool_fit spool_fit(struct spool *s, uint64_t bytes, uint8_t class_id,
                         bool may_shed);
/* Returns true if the rule for a full spool gives up old objects. */
bool spool_sheds(const struct spool *s);
bool spool_has_deadline(const struct spool *s, uint8_t class_id);

/* The id that the next object will have. */
uint64_t spool_coming_id(const struct spool *s);
/* Durably uses up an id for an object that bypasses the spool. */
int spool_take_id(struct spool *s, uint64_t *id, struct err *err);

/* An object whose bytes come in parts. Zeroed at first. */
struct spool_part;
struct spool_upload {
    uint32_t tag;
    uint32_t count;
    uint32_t released; /* the first parts, see spool_rewrite.h */
    uint64_t stored_size;
    uint64_t failures; /* the spool's, when it began */
    struct spool_part *parts;
    size_t cap;
    /* Its size is not known, so it may fit in no case: nothing is shed for it
     * but what is past its deadline. The caller's to set. */
    bool unsized;
    uint64_t promised; /* bytes of its reservation that it has not used yet */
    bool grows;        /* the reservation counts on free space of the disk */
};
/* Reserves room for @bytes against other uploads, before the first part.
 * Objects are shed only as the parts need it. ERR_FULL: nothing was written or
 * shed. */
int spool_reserve(struct spool *s, struct spool_upload *u, uint64_t bytes,
                  uint8_t class_id, struct err *err);
/* As spool_begin, spool_end for the next part. */
int spool_part_begin(struct spool *s, struct spool_upload *u, size_t len,
                     uint8_t class_id, uint8_t **payload, struct err *err);
void spool_part_end(struct spool *s, struct spool_upload *u);
/* Make an object of the parts; releases @u but on failure. ERR_IO: a round with
 * a part of it failed. */
int spool_finish(struct spool *s, struct spool_upload *u,
                 const struct spool_object *object, uint64_t *id,
                 struct err *err);
/* Appends the payload of part @number of an open upload, after committing what
 * is not written yet. ERR_CORRUPT, ERR_IO. */
int spool_part_read(struct spool *s, const struct spool_upload *u,
                    uint32_t number, struct buf *out, struct err *err);
void spool_abort(struct spool *s, struct spool_upload *u); /* or nothing */

/* Make all that ended durable: one write, one fdatasync. */
int spool_commit(struct spool *s, struct err *err);
bool spool_dirty(const struct spool *s); /* there is something to commit */
size_t spool_round_bytes(const struct spool *s); /* that wait for a commit */
/* As spool_commit; and what comes next begins a segment. */
int spool_end_segment(struct spool *s, struct err *err);

/* ---- reading: durable objects only ---- */

/* The newest of this key. ERR_NO_KEY: none, and *@id is 0; or it is a delete.
 */
int spool_find(struct spool *s, const char *key, size_t len, uint64_t *id,
               struct err *err);
/* No newer object or delete of the same key is held. */
bool spool_is_newest(struct spool *s, uint64_t id);
/* The next id after @id; 0 when there is none. Ids start at 1. */
uint64_t spool_next(struct spool *s, uint64_t id);
/* What is held, for who decides what to deliver: look, and change nothing. */
struct spool_index *spool_held(struct spool *s);
/* All ids below this one are delivered or given up, and after any power cut
 * still will be. */
uint64_t spool_floor(const struct spool *s);
/* The highest floor that this spool can have told: more than spool_floor only
 * after its cursor was damaged. */
uint64_t spool_floor_max(const struct spool *s);
/* All but the payload. @text (cleared) holds key and metadata. ERR_NOT_FOUND:
 * not held any more. ERR_CORRUPT. */
int spool_get(struct spool *s, uint64_t id, struct spool_object *out,
              struct buf *text, struct err *err);
/* The same, but it reads the whole record and compares its checksum. Whatever
 * is delivered or given up must come from here: a later reading that passes the
 * check proves nothing about this one. */
int spool_get_checked(struct spool *s, uint64_t id, struct spool_object *out,
                      struct buf *text, struct err *err);
/* Payloads of any size, one part after the other. A stream outlasts its object
 * until the spool has no other room. Close it before the spool. */
struct spool_stream;
int spool_stream_open(struct spool *s, uint64_t id, struct spool_stream **out,
                      struct err *err);
/* Append the next run of at most SPOOL_PAYLOAD_MAX bytes; *@more is false at
 * the end. */
int spool_stream_next(struct spool_stream *r, struct buf *out, bool *more,
                      struct err *err);
void spool_stream_close(struct spool_stream *r);
/* Sequence and seal header (appended) of the segment in which @id was sealed.
 */
int spool_segment_of(struct spool *s, uint64_t id, uint64_t *sequence,
                     struct buf *header, struct err *err);
/* Read every byte held; gives the number of objects damaged, with those that
 * the start missed. */
int spool_verify(struct spool *s, uint64_t *objects, uint64_t *damaged,
                 struct err *err);

/* ---- letting go ---- */

enum spool_fate { SPOOL_DELIVERED, SPOOL_SHED, SPOOL_DAMAGED, SPOOL_REPLACED };
/* The object is held no longer; nothing when it is not. */
void spool_drop(struct spool *s, uint64_t id, enum spool_fate fate);
/* Counts the fate of an object, also of one that was never in the spool. */
void spool_count(struct spool *s, enum spool_fate fate, uint64_t bytes);
/* Write the cursor, if it moved. */
bool spool_moved(const struct spool *s);
int spool_save(struct spool *s, struct err *err);
/* Before a stop: also tells the next start how many objects it must find. If
 * this fails, that start repeats the latest deliveries. */
void spool_save_last(struct spool *s);
/* Count what the intake turned away, or sealed without redaction. The counters
 * go to the disk with the next spool_save, but do not make spool_moved true. */
void spool_count_rejected(struct spool *s);
void spool_count_unredacted(struct spool *s);
/* Saves those two if they have changed. Call this before they are reported, so
 * that no later report has lower ones. */
void spool_save_counts(struct spool *s);
/* Remembers a number of 48 bits by which a source recognizes a durable object
 * that is offered again. The latest SPOOL_MARKS are saved with the cursor, so
 * they reach the disk before a start can miss a delivered object. */
void spool_add_mark(struct spool *s, uint64_t mark);
/* Returns mark @number, the oldest first; 0 if there is none. */
uint64_t spool_mark(const struct spool *s, size_t number);
/* As spool_save, if something was given up since: before anything newer is
 * told to the cluster, for a start would hold the older one again. A read-only
 * or full disk is no error here, nor is any failure if the objects were
 * damaged. spool_note_sending then holds back only the keys concerned. */
int spool_save_shed(struct spool *s, struct err *err);

struct spool_status {
    uint64_t objects;
    uint64_t bytes; /* as stored */
    uint64_t oldest_id, newest_id;
    uint64_t oldest_time_ms; /* 0 when empty */
    uint32_t segments, segments_free, segments_max;
    uint64_t class_objects[SPOOL_CLASSES];
    uint64_t syncs;   /* since the start */
    uint64_t expired; /* shed for their deadline; since the start */
    struct spool_cursor counters;
};
void spool_status(struct spool *s, struct spool_status *out);

#endif
