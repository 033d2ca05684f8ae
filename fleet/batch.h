/* batch.h: the request that carries many small objects from a device.
 *
 * A batch is the body of POST /-/edge/v1/batch. All integers are little-endian.
 * The body starts with these fields:
 *
 *     offset  size  field
 *          0     4  magic "GWEB"
 *          4     1  version, 1
 *          5     1  S, count of segment headers, at most BATCH_SEGMENTS_MAX
 *          6     2  N, count of objects, 1 to BATCH_OBJECTS_MAX
 *          8     8  floor: the lowest sequence number that the device
 *                   may still send
 *         16     8  device time when the batch was sent, ms since 1970
 *         24     4  CRC32C of bytes 0 to 23
 *
 * The S segment headers (explained below) come next. Each is stored as:
 *
 *     u16 length (1 to BATCH_SEGMENT_MAX), the header's bytes,
 *     u32 CRC32C of the length and the bytes
 *
 * The N objects follow. Each is stored as:
 *
 *     u32 length of the head, the head, u32 CRC32C of the length and the head,
 *     the object's bytes, u32 CRC32C of the object's bytes
 *
 * The head describes the object, and has these fields:
 *
 *     u64   sequence number (at least 1, and not below the floor)
 *     u64   device time, ms since 1970
 *     u32   length of the object's bytes
 *     u8    flags
 *     u8    class
 *     u8    index of the segment header, from 0 (used only with BATCH_SEALED)
 *     u8    M, count of metadata pairs, at most BATCH_META_MAX
 *     text  bucket (if absent, the bucket that the device was enrolled for)
 *     text  key
 *     text  content type (may be absent)
 *     M pairs of texts, each a metadata name and its value
 *     u64   mark, from 1 to 2^63 - 1 (only with BATCH_RENAMED)
 *
 * A text is a u16 length, the bytes and a NUL. The length includes the NUL, and
 * a length of 0 means that the text is absent.
 *
 * A sealed (encrypted) object is an envelope as in crypto/seal/seal.h. Several
 * envelopes can have the same segment header, so the batch lists these headers
 * once and omits them from the objects' bytes. Objects may come in any order.
 * The body ends with the last object.
 *
 * The response body is:
 *
 *     offset  size  field
 *          0     4  magic "GWBA"
 *          4     4  N, count of objects
 *          8    9N  for each object, in the order of the request:
 *                   u64 sequence number, u8 status (enum batch_status)
 *       8+9N     4  CRC32C of all preceding bytes
 *
 * Threads: only one thread at a time may use a writer or a reader.
 */
#ifndef GODWIT_FLEET_BATCH_H
#define GODWIT_FLEET_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

#define BATCH_VERSION 1
#define BATCH_HEAD 28
#define BATCH_BYTES_MAX ((size_t)1 << 20)
/* The maximum number of objects in a batch. This limit ensures that a batch
 * fits in one Raft log entry. */
#define BATCH_OBJECTS_MAX 1000
#define BATCH_SEGMENTS_MAX 64
#define BATCH_SEGMENT_MAX 1024 /* crypto/seal/seal_key.h needs 712 */
/* The maximum size of an object in a batch. Larger objects are uploaded
 * separately. */
#define BATCH_OBJECT_MAX (256U * 1024)
#define BATCH_OBJECT_HEAD_MAX (16U * 1024)
#define BATCH_META_MAX 64

enum batch_flag {
    BATCH_DELETE = 1, /* deletes the key; the object has no bytes */
    /* The object is encrypted, and its bytes have the envelope format that
     * crypto/seal/seal.h describes. */
    BATCH_SEALED = 2,
    /* A store before 0.9.0 refuses a batch that has one of the next two. With
     * this one, the object gets BATCH_NAME_TAKEN if it would replace another,
     * and the bucket's versioning would not keep that. */
    BATCH_IF_FREE = 4,
    /* It has had that answer, and brings the batch_mark of its first key. */
    BATCH_RENAMED = 8,
};
#define BATCH_FLAGS_KNOWN \
    (BATCH_DELETE | BATCH_SEALED | BATCH_IF_FREE | BATCH_RENAMED)

struct batch_pair {
    const char *name, *value;
};

struct batch_object {
    uint64_t sequence;
    uint64_t time_ms; /* by the device's clock */
    uint64_t mark;    /* only with BATCH_RENAMED */
    uint8_t flags;    /* enum batch_flag */
    uint8_t class_id;
    uint8_t pair_count;
    const char *bucket; /* NULL means the device's own bucket */
    const char *key;
    const char *content_type; /* may be NULL */
    struct batch_pair pairs[BATCH_META_MAX];
    /* The object's bytes. For a sealed (encrypted) object, pass the whole
     * envelope to batch_add. batch_next returns the envelope without its
     * segment header, and puts that header in @segment. */
    const void *data;
    size_t len;
    /* The segment header of a sealed (encrypted) object, as set by batch_next.
     * It is NULL if the object is not sealed. */
    const void *segment;
    size_t segment_len;
};

/* ---- writing ---- */

struct batch_writer;

struct batch_writer *batch_writer_new(void);
void batch_writer_free(struct batch_writer *w); /* accepts NULL */
/* Adds an object to the batch. Returns ERR_FULL if it does not fit; the caller
 * must then send this batch and add the object to the next. Returns ERR_LIMIT
 * if the object is too large for any batch, and ERR_BAD_INPUT if it has the
 * flag BATCH_SEALED but is not a valid envelope (crypto/seal/seal.h). */
int batch_add(struct batch_writer *w, const struct batch_object *o,
              struct err *err);
/* Appends the request body to @out and resets the writer. At least one object
 * must have been added. */
void batch_finish(struct batch_writer *w, uint64_t floor, uint64_t now_ms,
                  struct buf *out);

/* ---- reading ---- */

struct batch_reader {
    uint64_t floor, sent_ms;
    size_t count; /* of objects */
    /* The remaining fields are private to the reader. */
    const uint8_t *p, *end, *start;
    size_t left;
    const uint8_t *segments[BATCH_SEGMENTS_MAX];
    size_t segment_lens[BATCH_SEGMENTS_MAX];
    size_t segment_count;
};

/* Starts reading a complete body, which the caller continues to own. For a
 * malformed body, batch_open and batch_next return ERR_BAD_INPUT with the
 * reason and the approximate offset. They return ERR_MISMATCH for a wrong
 * checksum, and ERR_VERSION for an unknown version. */
int batch_open(struct batch_reader *r, const void *p, size_t len,
               struct err *err);
/* Reads the next object of the batch into @out. The pointers in @out point into
 * the request body. If no objects are left, the function sets *@more to false
 * and leaves @out unchanged. */
int batch_next(struct batch_reader *r, struct batch_object *out, bool *more,
               struct err *err);
/* Appends to @out the bytes that the cluster must store for @o. For a sealed
 * object these are the whole envelope, including its segment header. */
void batch_content(const struct batch_object *o, struct buf *out);

/* Returns a fingerprint of an object, from 1 to 2^63 - 1. The fingerprint is
 * the same whether the object is delivered in a batch or in parts. If a
 * sequence number arrives a second time, the cluster uses the fingerprint to
 * tell whether the device is retrying, or whether a clone of the device has
 * sent a different object. @size is the number of bytes to store. */
uint64_t batch_mark(const char *key, uint64_t time_ms, uint64_t size);

/* ---- the answer ---- */

enum batch_status {                       /* sent on the wire */
                    BATCH_STORED = 0,     /* stored by this request */
                    BATCH_REPEATED = 1,   /* stored by an earlier request */
                    BATCH_DENIED = 2,     /* not permitted; never retry */
                    BATCH_BAD = 3,        /* invalid; never retry */
                    BATCH_RETRY = 4,      /* not stored; send it again later */
                    BATCH_NAME_TAKEN = 5, /* by another object */
                    BATCH_STATUS_END = 6  /* not a status */
};

/* Headers of the answer. The first says why an object has BATCH_RETRY. The
 * second is present if each such object is refused for its own sake, so that
 * others may pass. BATCH_DENIED cannot say that: old agents drop the object. */
#define BATCH_REASON "x-godwit-reason"
#define BATCH_SET_ASIDE "x-godwit-set-aside"
/* This stands for BATCH_NAME_TAKEN in the refusal of an upload in parts. */
#define BATCH_NAME_TAKEN_HEADER "x-godwit-name-taken"
/* This stands for BATCH_IF_FREE when an upload in parts begins and ends. Its
 * completion also has If-None-Match, which every release obeys. */
#define BATCH_IF_FREE_HEADER "x-godwit-if-free"

void batch_answer_begin(struct buf *out, size_t count);
void batch_answer_add(struct buf *out, uint64_t sequence,
                      enum batch_status status);
void batch_answer_end(struct buf *out);

struct batch_answer {
    size_t count;
    const uint8_t *p; /* the first row */
};
/* Starts reading the response body at @p. @a then points into that body.
 * Returns ERR_BAD_INPUT if the answer is malformed, and ERR_MISMATCH for a
 * wrong checksum. */
int batch_answer_open(struct batch_answer *a, const void *p, size_t len,
                      struct err *err);
/* Reads row @i, which must be less than a->count. */
void batch_answer_row(const struct batch_answer *a, size_t i,
                      uint64_t *sequence, enum batch_status *status);

#endif
