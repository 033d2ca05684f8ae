/* sync_internal.h: the inside of a sync, for sync*.c alone. */
#ifndef GODWIT_EDGE_SYNC_INTERNAL_H
#define GODWIT_EDGE_SYNC_INTERNAL_H

#include "base/buf.h"
#include "base/list.h"
#include "base/s3/s3_answer.h"
#include "base/threads/loop.h"
#include "crypto/prim.h"
#include "crypto/seal/seal_name.h"
#include "edge-agent/agent.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/intake/tally.h"
#include "edge-agent/link/device_id.h"
#include "edge-agent/link/metered.h"
#include "edge-agent/link/rate.h"
#include "edge-agent/link/uplink.h"
#include "edge-agent/spool/spool.h"
#include "edge-agent/sync/blame.h"
#include "edge-agent/sync/data_budget.h"
#include "edge-agent/sync/report_plan.h"
#include "edge-agent/sync/sync.h"
#include "edge-agent/sync/sync_download.h"
#include "edge-agent/sync/sync_own_key.h"

struct edge_tls_trust;
struct json_writer;

#define SYNC_BATCH_OBJECTS 1000
#define SYNC_ERROR_MAX 256
#define SYNC_UNREADABLE \
    "the device cannot read some objects from its disk, and will try again"

enum flight_kind { FLIGHT_NONE, FLIGHT_BATCH, FLIGHT_LARGE, FLIGHT_CARE };

struct flight {
    struct sync *sync;
    struct uplink *uplink;
    enum flight_kind kind;
    struct buf body;   /* of the request */
    struct buf fields; /* of it, when it is signed */
    uint64_t *ids;     /* of the batch, as sent */
    size_t count;
    uint64_t fresh; /* of those, ids from here on went out for the first time */
    uint64_t number; /* of the exchange, from 1 */
    size_t gateway;
    uint64_t begun_ms;
    uint64_t sent_before;                       /* bytes of its uplink */
    size_t bytes;                               /* of its body */
    enum { S3_PUT, S3_TAR, S3_DELETE } request; /* to a store */
    bool without_port;  /* in its field Host; see sync_s3_change_host */
    bool has_condition; /* or, in a batch, a renamed object (sync_own_key.h) */
    uint64_t nonce;     /* of the object whose key it looks at */
    uint8_t md5[PRIM_MD5];        /* of its body, if that is an upload to S3 */
    uint8_t member_md5[PRIM_MD5]; /* of the object in a tar on trial */
    bool is_trial; /* Its tar is to show whether the store unpacks. */
};

struct large; /* sync_large.c */

struct flush_waiter {
    struct list_node node;
    uint64_t through; /* all ids up to this */
    uint64_t rested;  /* the held ids up to this were seen resting */
    uint64_t after;   /* what an earlier exchange says does not count */
    uint64_t refused; /* by then */
    sync_done done;
    void *arg;
    bool collected;   /* the sources owe it nothing more */
    const char *left; /* why they keep something, or NULL */
    bool settled;
    /* After a success: the last exchange by then, and the end of the wait for
     * the report. */
    uint64_t settled_after, report_until_ms;
    int code;
    char why[SYNC_ERROR_MAX];
};

/* The probes of refused objects (sync_refused.c). */
struct sync_aside {
    uint64_t due_ms, pause_ms; /* of the next probe; 0 while nothing rests */
    uint64_t probed;           /* the last id that a probe took */
    uint64_t strays; /* see sync_drop_stray; a flush does not fail for them */
    uint64_t put_off,
        put_off_ms;           /* an object that is told to wait; since when */
    bool probing;             /* a probe has begun since all were tried */
    bool accepted;            /* a refused object, since the last refusal */
    uint64_t events;          /* objects that were refused, each counted once */
    char why[SYNC_ERROR_MAX]; /* of the last refusal */
};

/* Why deliveries fail although the cluster can be reached (sync_refused.c). */
struct sync_stuck {
    unsigned failures; /* since the last success */
    bool final;        /* only a new enrolment helps, so the reason stays */
    bool reported;     /* a report got through while deliveries failed */
    uint64_t since_ms; /* each attempt since then was refused; or 0 */
    uint64_t after_ms; /* so much later, the backlog counts as refused */
    char why[SYNC_ERROR_MAX];
};

/* Sums of counters, which grow with everything that is worth a report. */
struct sync_events {
    uint64_t objects, troubles;
    uint64_t unspooled; /* objects; it also falls */
};

struct sync {
    struct loop *loop;
    struct intake *intake;
    struct spool *spool;
    const char *data;
    char *place;                 /* "BUCKET/PREFIX" */
    const char *below;           /* as in struct sync_options */
    const struct s3_keys *store; /* its keys; NULL: the cluster */
    bool snowball;         /* the store takes many small objects in one tar */
    bool unpacks;          /* the store has shown that it does */
    bool without_port;     /* see sync_s3_change_host */
    struct device_id id;   /* empty with a store */
    struct uplink_url url; /* of the last request */
    struct uplink_url gateways[UPLINK_URLS_MAX];
    size_t gateway_count, gateway; /* the one in use */
    uint64_t gateway_ms;           /* since when */
    size_t gateways_down;          /* one after the other */
    bool other_gateway; /* is to be tried for the exchange that is judged */
    bool sealed_names;  /* by: */
    struct seal_names names;
    struct edge_tls_trust *trust; /* NULL for http */
    struct edge_tls_trust *next;  /* once no flight is under way */
    const char *barrier;          /* see struct sync_rules */
    struct rate rate;
    struct sync_hours hours;
    struct metered metered;
    uint8_t metered_priority, metered_min; /* when it costs; now */
    struct edge_data_budget budget;
    struct data_allowance allowance;
    uint64_t wanted_bytes; /* of the request that waits for more budget, or 0 */
    uint64_t traffic, traffic_saved; /* since the start; at the last save */
    uint64_t report_ms; /* between reports, while the budget lasts */
    void (*on_settings)(void *arg, const struct buf *json);
    void (*on_report)(void *arg, struct json_writer *w);
    bool (*has_news)(void *arg);
    struct unspooled (*unspooled)(void *arg);
    struct unspooled_debt (*collect)(void *arg);
    void *arg;
    struct sync_files files;
    uint8_t priority_min; /* of what may go now */
    struct sync_plan plan;
    struct flight flights[SYNC_FLIGHTS];
    struct uplink *reader; /* of sync_ask */
    struct sync_listen *listen;
    struct sync_live *live;
    struct large *large;     /* NULL: none under way */
    struct large *suspended; /* of a file that was interrupted; or NULL */
    unsigned slots_to_check; /* for uploads of objects that are gone */
    unsigned file_strikes;   /* of a file whose upload could not be created */
    bool file_was_lost;      /* its upload, since a file was last completed */
    /* Both are NULL without an update key (sync_update.h, sync_parcel.h). */
    struct sync_update *update;
    struct sync_parcel *parcel;
    struct sync_handover *handover;
    struct sync_download download;
    struct loop_timer wake;
    struct list_node waiters;

    /* The headers of a delivery, while objects from before the enrolment may be
     * sent, and afterwards (backlog_keys.h). */
    char *backlog_headers, *usual_headers;
    struct own_keys own_keys;
    struct sync_aside aside;
    struct sync_stuck stuck;
    struct tally refusals, misreads, damages;
    uint64_t first_id;        /* that this process took */
    uint64_t sent, completed; /* highest id of a batch; of a large one */
    uint64_t went;  /* highest id of a batch of which a byte left the device */
    bool overtaken; /* the cluster has a floor that this spool never told */
    size_t request_max; /* bytes: sync_request_size */
    struct sync_breaks breaks;
    uint64_t resized;  /* ids up to this may have gone both ways, in a batch and
                        * in parts, for what is large depends on the link */
    bool is_comparing; /* The upload has more listed parts to compare. */
    bool large_went;   /* the last step was one of the large object */
    bool copied;       /* see sync_copied */
    uint64_t unsaved_bytes; /* delivered since the cursor was saved */
    bool save_failed;       /* and was logged */
    uint64_t saved_ms;      /* the cursor; due at save_ms; 0: it did not move */
    uint64_t save_ms;

    uint64_t exchanges; /* begun */
    uint64_t landed;    /* number of the one that is judged; or UINT64_MAX */
    enum flight_kind landed_kind, failed_kind;
    bool answered;     /* that exchange, if only by a refused handshake */
    unsigned failures; /* one after the other */
    unsigned repeats;  /* of the last error */
    uint64_t pause_until_ms;
    char error[SYNC_ERROR_MAX]; /* of the last exchange; "" */
    struct report_plan reports;
    struct sync_events reported; /* as of the last report */
    /* Exchanges: the last report that arrived, and the last report or question
     * for settings that failed. */
    uint64_t reported_by, care_failed_by;
    bool telling; /* one of those two is under way */
    bool settings_due;
    uint64_t settings_ms,
        renew_ms;     /* last asked; next look. clock_elapsed_ms */
    bool renew_again; /* look at the next answer, whatever renew_ms says */
    bool renewing;

    struct sync_memory memory, stored;
    bool heard; /* the cluster's time, since the start */
    uint64_t heard_at_ms, heard_ms;
    uint64_t counted_at_ms; /* of memory.counted_ms; 0 before the first time */
    uint64_t memory_saved_ms;
    uint64_t batches, repeated;
    uint64_t untarred; /* ids up to this go into no tar: one was refused */
};

/* The cluster's time, as well as it is known. */
uint64_t sync_now(const struct sync *s, bool *known);
/* Learns it from an answer's Date, which is at most @took_ms old. */
void sync_learn(struct sync *s, const struct http_head *head, uint64_t took_ms);
/* Sets the time by which the next handshake checks certificates. */
void sync_set_trust_time(struct sync *s);
/* Brings memory.counted_ms up to date. */
void sync_count_time(struct sync *s);
void sync_remember(struct sync *s, bool now);
/* Appends the name under which a held object is delivered. */
int sync_object_name(const struct sync *s, const struct spool_object *o,
                     struct buf *out, struct err *err);
/* The same, as if it had not been renamed (sync_own_key.h). */
[[nodiscard]] int sync_first_name(const struct sync *s,
                                  const struct spool_object *o, struct buf *out,
                                  struct err *err);
/* Gives the batch_mark of @o, which has @size bytes. No renaming changes it. */
[[nodiscard]] int sync_object_mark(const struct sync *s,
                                   const struct spool_object *o, uint64_t size,
                                   uint64_t *out, struct err *err);
/* Returns the headers that tell the cluster whose keys the objects have. */
const char *sync_key_headers(struct sync *s);
/* @id goes out. */
void sync_used(struct sync *s, uint64_t id);

/* The link is so slow that requests are smaller than usual. */
bool sync_is_slow(const struct sync *s);

/* Send the flight's request; the answer comes to @done, which begins with
 * sync_landed. */
void sync_send(struct flight *f, enum flight_kind kind,
               const struct uplink_request *r, uplink_done done);
/* Gives the objects of @f back to the plan, which sends them later. */
void sync_all_again(struct flight *f);
/* The exchange is over: the flight is free. False when there is no answer of
 * the gateway (@a may be NULL): the failure is noted. */
bool sync_landed(struct flight *f, int code, const struct uplink_answer *a,
                 const char *why);
/* The same, but an answer with another @status is a failure, too. */
bool sync_landed_as(struct flight *f, int code, const struct uplink_answer *a,
                    const char *why, int status);
/* What came means a failure: wait, then try again. Of what is asked and told
 * beside the objects (FLIGHT_CARE), objects do not wait for it. */
void sync_failed(struct sync *s, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* As "the gateway says: ... (403)". */
void sync_failed_answer(struct sync *s, const struct uplink_answer *a);
void sync_succeeded(struct sync *s);
/* Go on: see what each free flight may do. */
void sync_pump(struct sync *s);

/* The object is stored. */
void sync_delivered(struct sync *s, uint64_t id);
/* The cluster has had @id before, though this spool never sent it:
 * DATA is a copy of one that did. Nothing goes out any more, now and after a
 * start, until the device is enrolled anew. */
void sync_copied(struct sync *s, uint64_t id);
/* Returns the id under which the cluster has another object, or 0. */
uint64_t sync_conflict(const struct uplink_answer *a);

/* Returns true if no request is under way. */
bool sync_is_idle(const struct sync *s);

/* sync_flush.c: fails the flushes that began before the exchange that is
 * judged. Returns true if there are later ones. */
bool sync_flush_fail(struct sync *s, int code, const char *why);
/* Calls back those that have what they waited for. */
void sync_flush_tell(struct sync *s);

/* sync_refused.c: sets an object aside. @why is reported to the cluster, so it
 * must not name the object. */
void sync_refused(struct sync *s, uint64_t id, const char *why);
/* The same, if the store has found fault with the object itself. */
void sync_rejected(struct sync *s, uint64_t id, const char *why);
/* Decides whose fault it is that the store refuses @id, which may be FILE_ID.
 * Lets the object step back if that is the consequence. */
[[nodiscard]] enum blame sync_blame(struct sync *s, uint64_t id,
                                    enum s3_verdict verdict, const char *code);
/* Reading @id has failed, for whatever reason. Sets it aside, or gives it up,
 * by the rule of spool_doubt.h. */
void sync_unreadable(struct sync *s, uint64_t id, const struct err *why);
/* The request of a flight is about to leave: see spool_note_sending. If it may
 * not, this fails, and sets the objects aside that must wait. */
[[nodiscard]] int sync_note_sending(void *flight, struct err *err);
/* At the start, sets aside the objects that this store cannot open. */
void sync_strand(struct sync *s, const struct config_list *recipients);
/* Drops @id, and returns true, if `enroll --backlog drop` gave it up. */
bool sync_drop_stray(struct sync *s, uint64_t id);
/* Notes that the store has put @id off with s->error, while others may pass. */
void sync_put_off(struct sync *s, uint64_t id);
/* Notes that a delivery has failed with s->error; or that none fails now. */
void sync_note_stuck(struct sync *s);
void sync_clear_stuck(struct sync *s);
/* Returns true if there is such a failure to report. */
bool sync_is_stuck(const struct sync *s);
/* Returns true if @e is to go as an upload in parts whatever its size, because
 * the store will probably refuse it again, and can then do so at the start. */
bool sync_must_announce(const struct sync *s, const struct index_entry *e);
/* Lets all refused objects be sent again; or a few, if that is due. */
void sync_retry_refused(struct sync *s);
void sync_probe_refused(struct sync *s);
/* Writes members of the status. */
void sync_refused_put(const struct sync *s, struct json_writer *w);

/* sync_waiting.c: returns why objects wait, or "" if none does. */
const char *sync_waiting_reason(const struct sync *s);

/* sync_gateway.c: point @l at the gateway in use, and return its number. */
size_t sync_gateway_aim(struct sync *s, struct uplink *l);
void sync_gateway_choose(struct sync *s, size_t gateway);
/* Notes how an exchange went. Returns true if the gateway was @down and another
 * is to be tried at once. */
bool sync_gateway_judge(struct sync *s, size_t gateway, bool down);

/* sync_traffic.c: counts the traffic since the last call, and updates
 * s->allowance. */
void sync_traffic_note(struct sync *s);
/* Returns @max, or less if the data budget has less room for a request. */
size_t sync_request_max(const struct sync *s, size_t max);
/* Returns true if a request of @bytes that ends with the object @id would spend
 * a reserve that is not meant for it. */
bool sync_traffic_invades(const struct sync *s, uint64_t id, uint64_t bytes);
/* Call for such a request. Returns true if it is to wait for a new budget, and
 * false if even that would be too small. */
bool sync_traffic_defer(struct sync *s, uint64_t bytes);
/* Writes members of the status. */
void sync_traffic_put(const struct sync *s, struct json_writer *w);

/* sync_batch.c: begin one; false when there is nothing to send, or when the
 * next one is a large object, which is busy now: *@large is its id. */
bool sync_batch_start(struct flight *f, uint8_t priority_min, uint64_t *large);

/* sync_batch.c: append an object's whole envelope. */
int sync_read_envelope(struct sync *s, uint64_t id, struct buf *out,
                       struct err *err);

/* sync_s3.c: instead of sync_batch_start, where a store is. */
bool sync_s3_start(struct flight *f, uint8_t priority_min, uint64_t *large);
/* Classifies the answer to an S3 request, whether a store or the cluster gave
 * it. */
struct s3_outcome sync_s3_classify(const struct uplink_answer *a,
                                   const struct s3_expected *e);
/* Notes the failure, as "the store answered 403 AccessDenied". */
void sync_s3_failed(struct sync *s, const struct uplink_answer *a,
                    const struct s3_outcome *o);
/* Sets @id aside, with the answer as the reason. */
void sync_s3_set_aside(struct sync *s, uint64_t id, enum blame blame,
                       const struct uplink_answer *a,
                       const struct s3_outcome *o);
/* Append an object's content type and metadata, as fields of a PUT. */
void sync_put_meta(struct sync *s, const struct spool_object *o,
                   struct buf *out);
/* Sign the request; its fields are then those in f->fields. */
void sync_s3_sign(struct flight *f, struct uplink_request *r);
/* A proxy may drop the default port from the field Host, or add it, and so
 * spoil the signature. If @a may mean that, the next request has the other
 * form. Returns true if that is to be tried at once, without a failure. */
bool sync_s3_change_host(const struct flight *f, const struct uplink_answer *a);

/* sync_large.c: one upload at a time, a request after the other. */
void sync_large_start(struct flight *f, uint64_t id);
/* The same for a file (struct sync_files); false if there is none. */
bool sync_large_start_file(struct flight *f, uint64_t rival_ms);
void sync_large_step(struct flight *f);
uint8_t sync_large_class(const struct sync *s); /* of the one under way */
bool sync_large_idle(
    const struct sync *s); /* under way, and waits for a step */
void sync_large_free(struct sync *s);
/* At the start: abort what an earlier process began for an object that went. */
void sync_large_resume(struct sync *s);

/* sync_care.c: begin what is due; false when nothing is. @busy: objects are
 * under way, or may be waiting. */
bool sync_care_start(struct flight *f, bool busy);
/* Returns the version of the policy in the latest settings. */
uint64_t sync_care_policy_version(const struct sync *s);
/* Returns true while a renewal, or the look whether one is due, is pending. */
bool sync_care_renews(const struct sync *s);
/* Milliseconds until something may be due; at most a minute. */
uint64_t sync_care_wait(const struct sync *s, bool busy);

#endif
