/* sync.h: what the agent holds goes to the cluster, exactly once.
 *
 * Up to SYNC_FLIGHTS requests are under way, each on a connection of its own:
 * batches of small objects (edge-agent/sync/sync_batch.c), one upload in parts
 * of a large one (sync_large.c), and now and then a report, new settings or a
 * new certificate (sync_care.c). What goes next says
 * edge-agent/sync/sync_plan.h.
 *
 * An object is held until a valid answer says that it was stored, or that it
 * had been before; all else is a failure, after which the agent waits and tries
 * again. The cluster knows an object by the device's number and the object's
 * id, and is told below which id nothing comes any more, so what is sent again
 * after a cut link, a kill or a power cut is stored once.
 *
 * An object that the cluster denies or calls invalid is set aside: it stays in
 * the spool, lets other keys pass, and is tried again now and then
 * (sync_refused.c). If the cluster refuses the device itself, all objects wait.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SYNC_H
#define GODWIT_EDGE_SYNC_H

#include <stdbool.h>
#include <stdint.h>

#include "edge-agent/intake/unspooled.h"
#include "edge-agent/link/uplink.h"
#include "edge-agent/sync/sync_plan.h"
#include "fleet/edge_policy.h"

struct agent_config;
struct buf;
struct device_id;
struct err;
struct intake;
struct json_writer;
struct loop;
struct parcel;
struct s3_keys;
struct seal_names;
struct spool_object;
struct sync;

#define SYNC_FLIGHTS 2
#define SYNC_BATCH_BYTES \
    (256U * 1024) /* more gains nothing, and costs memory */
#define SYNC_PART (1024U * 1024)
#define SYNC_STORE_PART (5U * 1024 * 1024) /* S3: the least that a part has */

struct sync_options {
    /* Kept. With --s3-endpoint, objects go to any S3 store (sync_s3.c) instead
     * of the cluster. With --update-key, updates are on (sync_update.h). */
    const struct agent_config *config;
    const char *below;              /* kept; the device's "BUCKET/PREFIX" */
    const struct s3_keys *keys;     /* kept; for --s3-endpoint */
    const struct proxy *proxy;      /* kept; NULL: none */
    const struct seal_names *names; /* by which keys are sealed; NULL. Copied */
    /* With updates, the sync replaces *@parcel by each one that it accepts, and
     * calls @parcel_taken (sync_parcel.h). */
    struct parcel *parcel;
    void (*parcel_taken)(void *arg);
    /* The cluster's settings came, with a NUL at their end; what else to
     * report, as JSON members. */
    void (*settings)(void *arg, const struct buf *json);
    void (*report)(void *arg, struct json_writer *w);
    /* Returns true if @report has something new to tell. */
    bool (*has_news)(void *arg);
    /* Returns what the sources have seen, and the spool does not hold. */
    struct unspooled (*unspooled)(void *arg);
    /* Lets the sources go on with a flush, and returns what they still owe. */
    struct unspooled_debt (*collect)(void *arg);
    /* The same for a flush into the spool alone, which it first @begins. */
    struct unspooled_debt (*drain)(void *arg, bool begins);
    void *arg;
};

/* What may change while it runs. */
struct sync_rules {
    /* Why no object may go until the settings have come; or NULL. */
    const char *barrier;
    struct sync_order order;
    uint64_t rate;
    struct sync_hours hours;
    uint64_t report_ms, idle_report_ms; /* edge-agent/sync/report_plan.h */
    const char *metered_file;           /* copied; NULL: none */
    uint8_t metered_priority;           /* at least, while it says so */
    struct edge_data_budget budget;
};

/* Call sync_set_rules before the loop runs. Takes @id, on success.
 * ERR_BAD_INPUT: the gateway's URL; ERR_CORRUPT: the spool is not the one that
 * this identity delivered from. */
int sync_new(struct loop *loop, struct intake *in, struct device_id *id,
             const struct sync_options *o, struct sync **out, struct err *err);
void sync_free(struct sync *s); /* NULL is nothing */
void sync_set_rules(struct sync *s, const struct sync_rules *r);
/* Objects became durable. */
void sync_kick(struct sync *s);

/* Files for which the spool has no room go straight to the store, one at a
 * time, as uploads in parts. */
struct sync_files {
    /* Opens the oldest such file, or returns false. @rival_ms is the time of
     * the held object that would go instead, or SYNC_NO_RIVAL. *@out is valid
     * until @close, and its stored_size is an estimate. It gives
     * *@identity, by which it knows the file after a restart. */
    bool (*open)(void *arg, uint64_t rival_ms, struct spool_object *out,
                 char **identity);
    /* Appends some sealed bytes, perhaps none. *@more is false at their end. */
    int (*read)(void *arg, struct buf *out, bool *more, struct err *err);
    /* @code is 0 if the store has the file, ERR_UNAVAILABLE if it is to be
     * offered again, or else why it failed. */
    void (*close)(void *arg, int code, const char *why);
    /* The cluster has told whether the file in doubt has arrived. */
    void (*settle)(void *arg, bool arrived);
    void *arg;
};
#define SYNC_NO_RIVAL UINT64_MAX
/* Copies @files. sync_free calls none of them. */
void sync_set_files(struct sync *s, const struct sync_files *files);
/* Returns the identity of a file that may have arrived just before the start,
 * or NULL. That file must not be spooled until the doubt is settled. */
const char *sync_file_in_doubt(const struct sync *s);
/* Returns true if the spool may have a version of @key that is yet to be sent.
 */
bool sync_is_pending(struct sync *s, const char *key, size_t len);
/* Returns true if files may go now, and the last delivery has not failed. */
bool sync_is_delivering(const struct sync *s);
bool sync_is_flushing(const struct sync *s);
/* Makes the sync look for work in the loop's next turn. */
void sync_wake(struct sync *s);

/* Drops the refused object @id, REFUSED_ALL or REFUSED_BACKLOG, and sets
 * *@count to their number. Returns ERR_NOT_FOUND, or the error of the spool's
 * disk. */
int sync_drop_refused(struct sync *s, uint64_t id, uint64_t *count,
                      struct err *err);

/* Deliver all that is held now or that the sources owe, even what was refused,
 * at any hour and without waiting longer. @done comes once, with 0 or why not,
 * after this has returned. After a success it has waited up to
 * SYNC_FLUSH_REPORT_MS to report and to get its policy; @why is "" unless that
 * failed.
 */
#define SYNC_FLUSH_REPORT_MS 5000
typedef void (*sync_done)(void *arg, int code, const char *why);
void sync_flush(struct sync *s, sync_done done, void *arg);
void sync_forget(struct sync *s, const void *arg); /* @done will not come */

/* Returns "BUCKET/PREFIX", to which relative names belong (backlog.h). */
const char *sync_place(const struct sync *s);
/* Returns the place of a former owner that @key is below, or NULL. */
[[nodiscard]] const char *sync_former_place(const struct sync *s,
                                            const char *key, size_t len);
/* Append "BUCKET/KEY" as the cluster has it: its names may be sealed. */
int sync_cloud_name(const struct sync *s, const char *name, size_t len,
                    struct buf *out, struct err *err);

/* Ask the cluster, as the device, for something beside deliveries: by a
 * connection of its own, one after the other. Not of a store. As uplink_send.
 */
void sync_ask(struct sync *s, const struct uplink_request *r, uplink_done done,
              void *arg);

/* Writes members of the status. */
void sync_status(struct sync *s, struct json_writer *w);

#endif
