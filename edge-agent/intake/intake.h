/* intake.h: what comes in is sealed, then spooled, then acknowledged.
 *
 * Every source puts its objects here. Bytes are sealed in memory to the
 * recipients before the spool sees them; small ones (up to INTAKE_SMALL) become
 * one record with a body, larger ones parts of an envelope. An object is done
 * when the round that holds its last record is on the disk: intake_commit, once
 * in each turn of the loop, does that for all that wait, and only then calls
 * back. So a callback never comes while another put is under way.
 *
 * What is on the disk beside sealed bytes: key, size, time, class, content type
 * and metadata. The MD5 of a text would confirm a guess at it, so it is masked
 * by a key that only this process has; after a restart it is not known.
 *
 * With local reads on, each segment is also sealed to an identity that only
 * this process has, and which is wiped when they are off.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_INTAKE_H
#define GODWIT_EDGE_INTAKE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/seal/seal.h"
#include "edge-agent/intake/redact.h"
#include "edge-agent/intake/series.h"
#include "edge-agent/ring/timebase.h"
#include "edge-agent/spool/spool.h"

struct account;
struct buf;
struct config_list;
struct edge_gather;
struct err;
struct intake;
struct json_writer;
struct redact_line;

#define INTAKE_SMALL (64U * 1024)
#define INTAKE_LARGE_MAX 16 /* large puts at a time: 200 KiB of memory each */
#define INTAKE_OBJECT_MAX (5ull << 30)                  /* S3: one PUT */
#define INTAKE_RECIPIENTS_MAX (SEAL_RECIPIENTS_MAX - 1) /* one is local */
#define INTAKE_CLASS 5 /* unless said otherwise */
#define INTAKE_META_MAX 32
#define INTAKE_OWN_KEY_BYTES 26 /* that a key with a nonce may grow by */
#define INTAKE_HEADERS_MAX 5
#define INTAKE_HEADER_BYTES_MAX 1024 /* of a value */
#define INTAKE_UNSETTLED_MAX 1024    /* see intake_on_settling */
#define INTAKE_MARKS_MAX 1024 /* the latest are kept with their readings */

struct intake_options {
    const struct seal_recipient *recipients; /* copied */
    size_t recipient_count;
    enum prim_algorithm algorithm;
    bool age; /* files of age v1 (crypto/seal/age.h), one each, not envelopes */
    bool no_zstd; /* whatever the rules say: who opens it cannot unfold */
    bool names;   /* the cluster gets keys sealed (crypto/seal/seal_name.h) */
    bool local_read; /* not with age; until the rules say otherwise */
    uint64_t max_bytes, max_objects;
    enum spool_full when_full;
    bool stores_repeats; /* see struct spool_options */
};

/* What may change while it runs; at first as the options have it. */
struct intake_rules {
    struct spool_rules spool;
    const char *barrier;     /* why nothing is taken now; or NULL */
    uint64_t flash_budget;   /* bytes a day; 0: no bound */
    const char *budget_path; /* keeps what was written today; NULL: nothing */
    bool local_read; /* sealed from now on also to a key of this process */
    bool zstd;       /* before sealing, where it pays; not with no_zstd */
    /* Left out before sealing: metadata (in small letters), and members of JSON
     * objects. Kept until the next; may be NULL. */
    const struct config_list *drop_metadata, *drop_json;
    /* More metadata to leave out, which no policy can bring back; or NULL. */
    const struct config_list *never_metadata;
    /* The JSON members that may become metadata (subject.h); or NULL. */
    const struct config_list *revealed;
    enum redact_unreadable unreadable; /* with drop_json */
    /* Rules for gathering readings, and the "BUCKET/PREFIX" that their prefixes
     * follow. Kept until the next. */
    const struct edge_gather *gather;
    size_t gather_count;
    const char *gather_below;
};

/* Tests the cipher (known_answer.h), and only then opens the spool in @disk,
 * which is kept but not owned. */
int intake_new(const struct spool_disk *disk, const struct intake_options *o,
               struct intake **out, struct err *err);
/* Commits nothing; saves the cursor if it can. */
void intake_free(struct intake *in);
struct spool *intake_spool(struct intake *in);
void intake_set_rules(struct intake *in, const struct intake_rules *r);
/* Closes the gathered objects, and seals later ones to @keys, which it copies.
 * A large object that has begun to arrive keeps the old recipients. */
void intake_set_recipients(struct intake *in, const struct seal_recipient *keys,
                           size_t count);
/* Writes members of the status. */
void intake_status(struct intake *in, struct json_writer *w);

/* ---- putting ---- */

#define INTAKE_DURATION_MAX_MS ((uint64_t)7 * 86400 * 1000)

/* How long before its time a kept object began (series.h). */
struct intake_duration {
    enum duration_kind kind;
    uint64_t ms;
    struct stamp observed; /* Unless its epoch is 0, this is the period. */
    uint64_t start_ms;     /* the date that the source declares, or 0 */
    bool
        has_paused; /* The file was not seen to grow all through that period. */
};

/* Says from which file an object was made (edge-agent/watch/watch_origin.h). */
struct intake_origin {
    uint64_t identity, size, changed_ns;
};

struct intake_what {
    const char *key; /* "BUCKET/KEY" */
    size_t key_len;
    uint8_t class_id;
    const char *content_type;   /* may be NULL */
    const char *const *meta;    /* name, value, name, value ... */
    size_t meta_count;          /* pairs */
    const char *const *headers; /* Cache-Control and the like, as meta */
    size_t header_count;        /* at most INTAKE_HEADERS_MAX */
    uint64_t size;              /* 0: not known yet */
    /* If not 0, the object is a reading, which the rules may gather with others
     * (gather.h). So many bytes of the key then name it in its line. */
    size_t name_len;
    /* If not 0, it is kept with a gathered reading, for intake_marks: a number
     * of 16 bits that mostly counts up, above a checksum of 32 bits. */
    uint64_t mark;
    const struct intake_origin *origin; /* kept with it; may be NULL */
    /* An object with an origin that must not replace another has a random
     * number here, and any other has 0 (edge-agent/sync/sync_own_key.h). */
    uint64_t nonce;
    uint64_t time_ms;                   /* when it was made; 0: now */
    struct intake_duration duration;
    /* Its key's extension gives its content type, unless names are sealed. */
    bool typed_by_key;
    bool has_wrapped_lines; /* each redacted before (edge-agent/source/lines.h)
                             */
    bool has_room; /* the caller has reserved it in the spool */
    bool direct;   /* it bypasses the spool: see intake_put_drain */
};

struct intake_put;
typedef void (*intake_done)(void *arg, int code, const char *why);

/* ERR_LIMIT: key or metadata too long; ERR_FULL: it fits in no case; ERR_BUSY:
 * the flash was written enough today, but for classes with reserved room;
 * ERR_BAD_INPUT: class, or a key or metadata that a cluster would not take.
 * Their names become small letters. */
int intake_put_open(struct intake *in, const struct intake_what *what,
                    struct intake_put **out, struct err *err);
/* ERR_FULL, ERR_BUSY (INTAKE_LARGE_MAX), ERR_LIMIT, ERR_IO, and ERR_BAD_INPUT
 * as for intake_put_finish. After a failure only abort. */
int intake_put_update(struct intake_put *p, const void *bytes, size_t len,
                      struct err *err);
/* The MD5 of what came; no update after it. */
void intake_put_md5(struct intake_put *p, uint8_t out[PRIM_MD5]);
/* The object is whole: @done will tell that it is durable, or why not. The put
 * is released by then; on failure only abort. ERR_BAD_INPUT: fields are to be
 * left out of it, and it may still have one (redact_stream.h). */
int intake_put_finish(struct intake_put *p, intake_done done, void *arg,
                      struct err *err);
/* Whoever waited for a finished put no longer does: @done will not come. */
void intake_forget(struct intake *in, void *arg);
void intake_put_abort(struct intake_put *p); /* NULL is nothing */
/* Opens, updates and finishes a put of the @what->size bytes at @bytes. */
int intake_put_whole(struct intake *in, const struct intake_what *what,
                     const void *bytes, intake_done done, void *arg,
                     struct err *err);

/* Returns the most bytes that @size bytes take when they are sealed. */
uint64_t intake_sealed_max(uint64_t size);

/* A direct put writes nothing to the disk. This appends the bytes that it has
 * sealed so far to @out, and with @last ends them. It fails as
 * intake_put_finish does. Release the put with intake_put_abort. */
int intake_put_drain(struct intake_put *p, bool last, struct buf *out,
                     struct err *err);
/* Returns its key, time and metadata, which are borrowed from @p. */
struct spool_object intake_put_object(const struct intake_put *p);

/* Redacts a line that will be a part of an object, as redact_line does. A line
 * that passes unchecked is counted and logged under @name. */
[[nodiscard]] int intake_redact_line(struct intake *in, const char *name,
                                     const struct redact_line *line,
                                     struct buf *out, struct err *err);
/* Returns true if the rules refuse a line that is a piece of a value. */
[[nodiscard]] bool intake_refuses_pieces(const struct intake *in);

/* The key is to go, here and where it was delivered. */
int intake_delete(struct intake *in, const char *key, size_t key_len,
                  intake_done done, void *arg, struct err *err);

/* @changed is told of each key that is put or deleted, before it is durable. */
void intake_watch_keys(struct intake *in,
                       void (*changed)(void *arg, const char *key, size_t len),
                       void *arg);

/* @fn, which may be NULL, is called before a start could miss an object
 * among the latest INTAKE_UNSETTLED_MAX. It must not call the intake. */
void intake_on_settling(struct intake *in, void (*fn)(void *arg), void *arg);

size_t intake_waiting(const struct intake *in); /* for the next commit */
/* Returns true if intake_commit has somebody to call back without a write. */
bool intake_answers_due(const struct intake *in);
/* Make durable what waits and call back; true when there was something. */
bool intake_commit(struct intake *in);
/* Makes objects of all gathered readings now. Call intake_commit afterwards. */
void intake_flush(struct intake *in);

/* Counts and logs an object that a source turned away, and that will not be
 * offered again unless its sender repeats it. */
void intake_rejected(struct intake *in, const char *key, size_t key_len,
                     const char *why);
/* The same for an object that is lost, because its sender is not told. This and
 * the next functions enter it in the account @a of its source. */
void intake_discarded(struct intake *in, struct account *a, const char *key,
                      size_t key_len, const char *why);
/* Counts and logs a file that was dropped by the rule for a full spool. */
void intake_shed_file(struct intake *in, struct account *a, const char *name,
                      uint64_t bytes);
/* The same for a file that was overwritten or deleted while it waited. */
void intake_overwritten_file(struct intake *in, struct account *a,
                             const char *name, uint64_t bytes);
void intake_deleted_file(struct intake *in, struct account *a, const char *name,
                         uint64_t bytes);
/* Counts and logs one file of the log @path that is gone with @bytes unread (0:
 * an unknown number). */
void intake_lost_log(struct intake *in, struct account *a, const char *path,
                     uint64_t bytes);

/* Call before the loop waits and before intake_commit. Logs the summaries and
 * stores the gathered readings that are due, and shortens *@timeout_ms (-1:
 * none) to the time of the next. */
void intake_tick(struct intake *in, int *timeout_ms);

/* ---- looking ---- */

/* The MD5 of a held object, if this process took it. */
bool intake_md5(struct intake *in, const struct spool_object *o,
                uint8_t out[PRIM_MD5]);

struct intake_meta {
    char *content_type;                     /* may be NULL */
    size_t count;                           /* pairs */
    char *pairs[2 * (INTAKE_META_MAX + 1)]; /* A kept object gets one more. */
    size_t header_count;
    char *headers[2 * INTAKE_HEADERS_MAX];
    const uint8_t *marks; /* in the object's metadata */
    size_t marks_len;
};
/* Read what an object's metadata say; intake_meta_free releases it. */
int intake_meta_read(const struct spool_object *o, struct intake_meta *out,
                     struct err *err);
/* Appends its metadata and headers, but not the content type, as HTTP fields.
 */
void intake_meta_fields(const struct intake_meta *m, struct buf *out);
void intake_meta_free(struct intake_meta *m);
/* Calls @fn with each mark that was kept with an object of gathered readings,
 * oldest first. */
void intake_marks(const struct spool_object *o,
                  void (*fn)(void *arg, uint64_t mark), void *arg);

/* Returns false if the object was made of no watched file. */
bool intake_origin_read(const struct spool_object *o,
                        struct intake_origin *out);
/* Returns the nonce that the object was put with, or 0. */
[[nodiscard]] uint64_t intake_nonce(const struct spool_object *o);

/* Give the object as a self-contained envelope, run by run. */
struct intake_envelope;
int intake_envelope_open(struct intake *in, uint64_t id,
                         struct intake_envelope **out, uint64_t *size,
                         struct err *err);
int intake_envelope_next(struct intake_envelope *e, struct buf *out, bool *more,
                         struct err *err);
void intake_envelope_close(struct intake_envelope *e);

/* Open what is held: only with local reads on, and only what came since.
 * ERR_DENIED says why not. */
struct intake_read;
int intake_read_open(struct intake *in, uint64_t id, struct intake_read **out,
                     struct err *err);
int intake_read_next(struct intake_read *r, struct buf *out, bool *more,
                     struct err *err);
void intake_read_close(struct intake_read *r);

#endif
