/* intake_internal.h: the inside of an intake, for intake*.c alone. */
#ifndef GODWIT_EDGE_INTAKE_INTERNAL_H
#define GODWIT_EDGE_INTAKE_INTERNAL_H

#include "base/list.h"
#include "edge-agent/intake/accounts.h"
#include "edge-agent/intake/budget.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/intake/keeping.h"
#include "edge-agent/intake/redact_stream.h"
#include "edge-agent/intake/shrink.h"
#include "edge-agent/intake/tally.h"

#define INTAKE_SECRET 32
#define INTAKE_HEADER_MARK ':' /* begins a header's name among the metadata */

/* Events that are logged as summaries. */
enum intake_event {
    INTAKE_UNREDACTED,
    INTAKE_UNSORTED,
    INTAKE_REJECTED,
    INTAKE_SHED,
    INTAKE_EXPIRED,
    INTAKE_EVENTS
};

/* What the keys of objects are derived from (docs/internals/SEAL.md). */
struct intake_root {
    struct seal_segment *segment; /* NULL: none yet */
    uint64_t made_ms;             /* clock_elapsed_ms */
};

struct intake {
    struct spool *spool;
    struct keeping keeping;
    uint64_t last_id; /* in the spool or the ring */
    struct seal_recipient recipients[SEAL_RECIPIENTS_MAX];
    size_t recipient_count;
    enum prim_algorithm algorithm;
    bool age, no_zstd, names;
    bool local_read;
    struct seal_identity local; /* of this process alone */
    struct intake_root shared;  /* by the small objects of the spool */
    struct intake_root apart;   /* for large and kept ones */
    uint8_t mask[INTAKE_SECRET];
    uint64_t first_id;        /* of this process */
    struct list_node waiting; /* for the round */
    size_t waiting_count;
    struct list_node settled; /* to be called back */
    struct gather *gather;
    bool news; /* objects became deliverable, and nobody waits for them */
    unsigned large;
    struct intake_rules rules;
    void (*changed)(void *arg, const char *key, size_t len); /* or NULL */
    void *changed_arg;
    struct budget budget;
    struct tally tallies[INTAKE_EVENTS];
    struct accounts accounts;
    void (*settle_origins)(void *arg); /* or NULL */
    void *settle_arg;
    uint64_t settled_number;         /* intake_next_number at its last call */
    uint64_t discarded, overwritten; /* since the start */
    uint64_t counted_ms; /* when counters were last saved for their own sake */
    struct shrink *shrink;  /* for small texts; NULL: none yet */
    unsigned streams;       /* large texts that are shrunk now */
    size_t unpacking_bytes; /* see redact_stream_new */
};

/* Both ignore case. @names may be NULL. */
bool intake_is_listed(const struct config_list *names, const char *name);
bool intake_is_dropped(const struct intake_rules *r, const char *metadata_name);
/* Appends what intake_meta_read reads. ERR_LIMIT, ERR_BAD_INPUT. */
int intake_meta_write(struct buf *b, const struct intake_what *what,
                      const struct intake_rules *rules, struct err *err);
/* Returns the content type that @what declares or its key implies, or NULL. */
const char *intake_meta_type(const struct intake_what *what);
/* Returns a new stream for the content of @what, or NULL if the rules remove no
 * JSON members. */
struct redact_stream *intake_redaction(struct intake *in,
                                       const struct intake_what *what);
/* Counts and logs the object if @r, which may be NULL, passed it unchecked. */
void intake_note_unredacted(struct intake *in, const struct redact_stream *r,
                            const char *key, size_t key_len);
/* Returns ERR_BAD_INPUT if a value of the metadata has a redacted member. */
[[nodiscard]] int intake_validate_metadata(const struct intake *in,
                                           const struct intake_what *what,
                                           struct err *err);
/* Replaces @root if it is too old, or has given too many keys. */
int intake_renew_root(struct intake *in, struct intake_root *root,
                      struct err *err);
/* Returns ERR_UNAVAILABLE for any key while the rules have a barrier. */
int intake_judge_key(const struct intake *in, const char *key, size_t len,
                     struct err *err);
/* The same for a put. A key with a nonce must leave room for its renaming. */
[[nodiscard]] int intake_validate_key(const struct intake *in,
                                      const struct intake_what *what,
                                      struct err *err);
/* Both return ERR_BUSY: if today's flash is used up for this class; if no more
 * large objects may arrive at once. */
int intake_judge_budget(struct intake *in, uint8_t class_id, struct err *err);
int intake_judge_large(const struct intake *in, struct err *err);
/* Turn an MD5 into what the spool may hold of it, and back. */
void intake_mask_md5(const struct intake *in, uint64_t id,
                     const uint8_t from[PRIM_MD5], uint8_t to[PRIM_MD5]);
/* @done will be called when the round is on the disk; may be NULL. */
void intake_wait(struct intake *in, const char *key, size_t key_len,
                 intake_done done, void *arg);
/* Adds a waiter to a list of the caller's. */
void intake_wait_in(struct list_node *list, intake_done done, void *arg);
void intake_forget_in(struct list_node *list, const void *arg);
/* The waiters of @list now wait for the last object, or with @code, have
 * failed. */
void intake_join(struct intake *in, struct list_node *list, int code,
                 const char *why);
/* Answers those who wait for the kept object @id. */
void intake_settle_kept(struct intake *in, uint64_t id, int code,
                        const char *why);
/* Puts what->size bytes that are redacted already. Nobody is called back. */
int intake_put_gathered(struct intake *in, const struct intake_what *what,
                        const void *text, struct intake_route route,
                        const struct buf *marks, struct err *err);
/* Sets the empty @out to such a text in its sealed form, and stores nothing. */
[[nodiscard]] int intake_seal_text(struct intake *in, const void *text,
                                   size_t len, struct buf *out,
                                   struct err *err);

#endif
