/* sync_upload.h: the upload in parts that is under way (sync_large.c), and its
 * record in DATA/upload.json.
 *
 * A file that bypasses the spool takes one of the spool's ids as its sequence,
 * just before its upload is completed. The cluster calls every sequence below
 * the floor a repeat, so the floor does not pass it while the record exists.
 *
 * The record has the device's "number", the object's "id", the "upload" and its
 * "path". A watched file that bypasses the spool has the id 2^63 - 1. Before
 * its upload is completed, it gets a "sequence", a "mark", and its identity as
 * "file". An older agent aborts such an upload. Kept objects have the same
 * records in upload-1.json to upload-4.json. When a higher priority interrupts
 * an upload, its record moves to one of upload-5.json to upload-14.json, by its
 * class, so that the upload can go on later. "was_lost" says that the store has
 * lost an earlier upload of the object.
 *
 * A part's ETag need not be its MD5, for example with SSE-KMS. For such parts,
 * a file beside the record, such as upload.parts, has a digest of both values.
 * A missing or damaged digest only makes its part go again.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SYNC_UPLOAD_H
#define GODWIT_EDGE_SYNC_UPLOAD_H

#include "edge-agent/sync/sync_internal.h"

struct sealed_to;

#define FILE_ID INT64_MAX /* stands for a file; no held object has it */

#define PARTS_PAGE 1000
#define PARTS_MAX 10000 /* of S3 */

enum step { ASK, CREATE, LIST, PART, COMPLETE, ABORT };

struct part {
    char *etag;    /* without its quotes */
    uint32_t size; /* 0: this number is left out, and has no ETag */
};

/* Slot 0 is upload.json. References have the others, so that they can wait for
 * their limits while other uploads go. There is one for each of their queues.
 */
#define UPLOAD_REFERENCE_SLOTS 4
#define UPLOAD_SLOTS (UPLOAD_REFERENCE_SLOTS + SPOOL_CLASSES) /* beside 0 */

struct large {
    uint64_t id;
    uint64_t sequence; /* the number of its delivery, or 0 */
    uint64_t mark;     /* batch_mark */
    uint8_t class_id;
    size_t part_max; /* bytes */
    char *path;      /* "/BUCKET/KEY", escaped */
    char *upload;
    enum step step;
    bool is_reference;
    bool is_conditional; /* sync_own_key.h */
    unsigned slot; /* of its record */
    bool flying;
    bool advanced; /* a part has arrived since it began or went on */
    bool fresh;    /* its end is told for the first time */
    bool must_wait;   /* sync_note_sending has set its object aside */
    bool was_lost;    /* an earlier upload of its object */
    unsigned strikes; /* refusals of its step, in a row */
    struct intake_envelope *envelope;
    bool more; /* of the envelope */
    uint64_t size;
    struct buf bytes;   /* the part, and what was read beyond it */
    struct part *parts; /* 1, 2, ... */
    size_t part_count;
    size_t done; /* parts that the cluster has, from the first */
    uint64_t done_bytes;
    size_t listed;            /* it said so of these */
    size_t want;              /* bytes of the part at hand */
    size_t unconfirmed;       /* bytes that were sent under its number, or 0 */
    struct spool_object file; /* with FILE_ID, until the file is closed */
    char *identity;           /* of that file */
    bool in_doubt; /* an earlier process may have delivered that file */
};

/* sync_large.c: gives the idle upload's object back to the plan. A file cannot
 * be sealed twice with one key, so its upload waits in s->suspended. */
void sync_large_interrupt(struct sync *s);

/* sync_large_refused.c: acts on the store's refusal of a step. */
void sync_large_refused(struct sync *s, const struct uplink_answer *a,
                        const struct s3_outcome *o);
/* sync_large.c: aborts the upload, because nobody wants it any more. */
void sync_large_abandon(struct sync *s);
/* Forgets the upload, which is complete or does not exist. */
void sync_large_end(struct sync *s);
/* Leaves the place to other objects. The upload goes on later. */
void sync_large_put_off(struct sync *s);
/* Gives a file back to its source. Its upload cannot go on later, because the
 * file is then sealed with another key. */
void sync_large_close_file(struct sync *s, int code, const char *why);

/* Records s->large. A failure is logged. */
void sync_upload_keep(struct sync *s);
/* Removes the record, and frees s->large->upload. */
void sync_upload_forget(struct sync *s);
/* Gives the upload that is recorded, or NULL. */
struct large *sync_upload_find(const struct sync *s, unsigned slot);
/* Returns the slot that has the record of @id, or that is best replaced. */
unsigned sync_upload_slot(const struct sync *s, uint64_t id);
bool sync_upload_is_of_reference(unsigned slot);
/* Moves the record of s->large out of slot 0, where the next upload would abort
 * it. Returns false if it has none there, or the slot of its class is taken. */
bool sync_upload_park(struct sync *s);
/* Makes s->suspended the upload under way. */
void sync_upload_unpark(struct sync *s);
/* Returns an ETag without its quotes, which may be escaped; free(). Returns
 * NULL if it cannot be sent back in XML. */
char *sync_upload_etag(const char *at, size_t len);
/* Takes the parts that are listed. A gap is a number that was left out. */
void sync_upload_read_list(struct large *l, const struct uplink_answer *a);
void sync_upload_free(struct large *l); /* NULL is nothing */
/* Sets the part with the number @i + 1, which is at most one more than @l has.
 * Takes @etag. */
void sync_upload_set_part(struct large *l, size_t i, char *etag, uint64_t size);
/* Notes that the store has given the next part of s->large, which has @md5, its
 * ETag. */
void sync_upload_note_part(const struct sync *s, const uint8_t md5[PRIM_MD5]);
/* Returns true if the store has listed the next part, with the bytes of @md5.
 */
[[nodiscard]] bool sync_upload_has_part(const struct sync *s,
                                        const uint8_t md5[PRIM_MD5]);
/* Passes the numbers that the next part, of @size bytes, must not get. A part
 * that was given up may still arrive, and would replace a later one of its
 * number. So a number is used again only for the same bytes. */
void sync_upload_pass_numbers(struct large *l, size_t size);
/* Gives the file of s->large a sequence, and records it. If the disk takes no
 * writes, the file goes without one: its delivery matters more. */
void sync_upload_number(struct sync *s);
/* Appends the fields that give the cluster the sequence of s->large, if any. */
void sync_upload_put_number(struct sync *s, struct buf *fields);
/* Returns the floor that the cluster may be told. */
uint64_t sync_upload_floor(struct sync *s);
/* Returns the highest floor that this spool can have told. */
uint64_t sync_upload_floor_max(const struct sync *s);
/* Reads to whom the object of s->large is sealed, before its first part. */
int sync_upload_recipients(struct sync *s, struct sealed_to *out,
                           struct err *err);

#endif
