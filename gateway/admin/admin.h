/* admin.h: what the files of the admin API share.
 *
 * The handler of an admin route (gateway/http/admin_routes.h) runs on a worker,
 * and reads its request with gateway/http/admin_input.h.
 * It writes the members of its answer to r->json, and returns 0. What it leaves
 * open is closed for it. If it returns an ERR_* code, the client gets the reply
 * of reply_err instead, and nothing of what was written.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_ADMIN_H
#define GODWIT_GATEWAY_ADMIN_H

#include <stdbool.h>
#include <stdint.h>

#include "cluster/survey.h"
#include "store/documents/s3_error.h"

struct buf;
struct err;
struct findings;
struct gateway;
struct health;
struct key_slice;
struct json_node;
struct json_writer;
struct measured;
struct meta_bucket;
struct map_list;
struct meta_registry;
struct request;
struct store;
struct survival;
struct topic_answer;

/* ---- admin_dispatch.c ---- */

/* What a handler returns if an error reply was sent. It is no ERR_* code. */
#define ADMIN_REPLIED (-1)

/* Replies with the error @e, and returns ADMIN_REPLIED. */
int admin_refuse(struct request *r, enum s3_error e, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* reply_err keeps the messages of ERR_NOT_FOUND and ERR_PRECONDITION from the
 * client. This replies with them, and returns any other @rc as it is. */
int admin_show_error(struct request *r, int rc, const struct err *err);
/* The same for the errors of gateway/access/users/identities.h. */
int admin_identity_error(struct request *r, int rc, const struct err *err);
/* Proposes r->command, and replies to an error with a message about @what. */
int admin_propose(struct request *r, const char *what);
/* Writes the member "warning", unless @text is empty. */
void admin_warn(struct request *r, const char *text);

/* Opens an object with the "id" and "name" of the server that was asked. If it
 * gave no answer, it adds the "error" and returns false. */
bool admin_begin_server(struct json_writer *w, const struct topic_answer *a);

/* Replies with r->reply_body, which is not JSON, and returns 0. */
int admin_reply_raw(struct request *r, const char *content_type);

/* Reads the parameters of slice_inputs.h. */
struct key_slice admin_read_slice(const struct request *r);
/* Tells a request that asked for a slice where the next one begins. */
void admin_write_slice(struct request *r, const struct key_slice *s);

/* The checks behind the flags of a route, for a handler that needs one only for
 * some requests. They return false if an error reply was sent. */
bool admin_is_ready(struct request *r);
bool admin_is_in_cluster(struct request *r);
bool admin_may_manage_sites(struct request *r);

/* ---- admin.c ---- */

/* Writes the members of /-/status. It asks all servers, and blocks. Each
 * admin_*_json below writes a part. */
void admin_status_json(struct store *store, const struct health *health,
                       struct json_writer *w);
/* Appends the text of /-/metrics. */
void admin_metrics_text(struct store *store, const struct findings *found,
                        struct buf *out);
/* admin_traffic.c: writes the member "traffic"; and writes the cluster's
 * history of the span @name, for which it blocks. ERR_BAD_INPUT. */
void admin_traffic_json(struct json_writer *w);
int admin_history_json(struct store *store, const char *name,
                       struct json_writer *w, struct err *err);
/* Of users and groups: admin_users.c. */
bool admin_is_user_name(const char *s);
/* Finds what the rows of the account @shown begin with, which is "" for root's.
 * Returns ERR_NOT_FOUND if there is no such account. */
int admin_find_account(struct request *r, const char *shown,
                       const char **account, struct err *err);

/* ---- admin_health.c ---- */

/* Writes the members of /-/health. Returns false if a check fails. */
bool admin_health_json(struct store *store, const struct findings *found,
                       bool detail, struct json_writer *w);
/* Writes the members "redundancy", "checks", "alarms" and "findings". */
void admin_findings_json(struct store *store, const struct health *health,
                         struct json_writer *w);
void admin_findings_metrics(struct store *store, const struct findings *found,
                            struct buf *out);

/* ---- admin_records.c ---- */

/* Writes the member "records". */
void admin_records_json(const struct measured *m, struct json_writer *w);

/* ---- admin_index.c ---- */

/* Answers other servers' questions about the index of shards. */
extern const struct topic admin_index_topic;
/* Writes the member "index" of /-/status. It asks all servers, and blocks. */
void admin_index_json(struct store *store, struct json_writer *w);

/* ---- admin_trace.c ---- */

/* Call the first before store_begin, and the second after the last request and
 * topics_close. */
void admin_trace_open(struct gateway *g);
void admin_trace_close(struct gateway *g);

/* ---- admin_support.c ---- */

/* Lets other servers ask for this one's report. Serve it before store_begin. */
extern const struct topic admin_support_topic;

/* ---- admin_metrics.c ---- */

/* What Prometheus is told beside counts of requests: memory, drives, repair. */
void admin_register_metrics(struct store *store);
/* Appends the lines that precede the values of a gauge that is not registered.
 */
void admin_gauge_head(struct buf *b, const char *name, const char *help);

/* ---- admin_bucket.c ---- */

/* Writes the member "recoding". */
void admin_recode_json(struct store *store, struct json_writer *w);

/* ---- admin_follow.c ---- */

/* Writes the member "follow". */
void admin_follow_json(struct store *store, struct json_writer *w);
/* Writes the member "window", unless the window is not known. */
struct recovery_window;
void admin_window_json(const struct recovery_window *window,
                       struct json_writer *w);

/* ---- admin_jobs.c ---- */

/* Writes the member "jobs". */
void admin_jobs_json(struct store *store, struct json_writer *w);

/* ---- admin_access.c ---- */

/* Writes the member "undecided_accounts". */
void admin_access_json(struct store *store, struct json_writer *w);

/* ---- admin_denials.c ---- */

/* Writes the members "idle_denials", "bad_rules", "access_advice" and
 * "deny_gaps". */
void admin_denials_json(struct request *r);

/* ---- admin_subject.c ---- */

/* Copies the subject's field from the policy of the bucket @name into the
 * META_ERASE_FIELD_MAX + 1 bytes at @field. Returns ERR_BAD_INPUT if the policy
 * names none. */
int admin_subject_field(struct request *r, const char *name, char *field,
                        struct err *err);

/* ---- admin_usage.c ---- */

/* Sets the META_LIMIT_KINDS limits in @value for @subject, as LIMIT_SET
 * describes them. *@counted tells whether they are enforced yet. */
int admin_set_limits(struct request *r, const char *subject,
                     const uint64_t *value, bool *counted, struct err *err);
/* Writes the member "limit_warnings". */
void admin_limits_json(struct store *store, struct json_writer *w);
/* Appends the metrics of buckets, whose labels change from one time to the
 * next. */
void admin_usage_metrics(struct store *store, struct buf *b);

/* ---- admin_cluster.c ---- */

/* Writes the member "cluster". */
void admin_cluster_json(struct store *store, const struct health *health,
                        const struct survival *survival, struct json_writer *w);

/* ---- admin_labels.c ---- */

/* Writes the member "labels". @r is empty on a single server. */
void admin_labels_json(const struct map_list *maps,
                       const struct meta_registry *r, struct json_writer *w);
/* Labels the drives that the request names, as labels_set does. */
int admin_label_drives(struct request *r, struct err *err);

/* ---- admin_policy.c ---- */

/* Finds why the bucket @b, which is all zeroes if it is still to be created,
 * could not get the erasure code @ec and then the policy @document. Both may be
 * NULL. It puts @ec into @b, and changes nothing in the store. */
int admin_policy_judge(struct request *r, struct meta_bucket *b, const char *ec,
                       const struct json_node *document, struct err *err);

/* ---- control.c ---- */

/* Write DATA/control, and keep it there as it is: when there is no room for it
 * now, or somebody removes it, it is written as soon as it can be. */
int control_write(struct gateway *g, struct err *err);
void control_remove(struct gateway *g);

#endif
