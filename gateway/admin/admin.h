/* admin.h: what the files of the admin API share.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_ADMIN_H
#define GODWIT_GATEWAY_ADMIN_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct err;
struct gateway;
struct meta_registry;
struct request;
struct store;
struct survey;

/* ---- admin.c ---- */

/* Returns false if the server is still starting: an error reply was sent. */
bool admin_is_ready(struct request *r);
/* Like admin_is_ready, but also requires a permanent access key of root,
 * because a site of a site group learns every secret key. */
bool admin_may_manage_sites(struct request *r);
/* Returns true if the request has the parameter @name with the value "true". */
bool admin_param_is_true(const struct request *r, const char *name);
/* Why S3 is not served here, as load balancers, people and monitors are told;
 * NULL: it is. */
const char *admin_unready(struct store *store);
/* Asks all servers whether shards are missing (cluster/survey.h). Blocks. */
void admin_survey(struct store *store, struct survey *out);
/* Propose r->command, which is about @what. Returns false if an error reply was
 * sent. */
bool admin_propose(struct request *r, const char *what);
/* Of users and groups: admin_users.c. */
bool admin_is_user_name(const char *s);

/* ---- admin_metrics.c ---- */

/* What Prometheus is told beside counts of requests: memory, drives, repair. */
void admin_register_metrics(struct store *store);

/* ---- admin_bucket.c ---- */

/* The member "recoding" of /-/status, with a comma behind. */
void admin_recode_json(struct store *store, struct buf *b);

/* ---- admin_follow.c ---- */

/* Appends the status member "follow", and a comma. */
void admin_follow_json(struct store *store, struct buf *b);

/* ---- admin_jobs.c ---- */

/* The member "jobs" of /-/status, with a comma behind. */
void admin_jobs_json(struct store *store, struct buf *b);

/* ---- admin_access.c ---- */

/* Appends the status member "undecided_accounts", and a comma. */
void admin_access_json(struct store *store, struct buf *b);

/* ---- admin_usage.c ---- */

/* Sets the META_LIMIT_KINDS limits in @value for @subject, as LIMIT_SET
 * describes them. *@counted tells whether they are enforced yet. */
int admin_set_limits(struct request *r, const char *subject,
                     const uint64_t *value, bool *counted, struct err *err);
/* Appends the member "limit_warnings" of /-/status, with a comma behind. */
void admin_limits_json(struct store *store, struct buf *b);
/* Appends the metrics of buckets, whose labels change from one time to the
 * next. */
void admin_usage_metrics(struct store *store, struct buf *b);

/* ---- admin_cluster.c ---- */

/* The member "cluster" of /-/status, with a comma behind. @r is empty while no
 * cluster was made. */
void admin_cluster_json(struct store *store, const struct meta_registry *r,
                        struct buf *b);
/* Replies 200 with a JSON object that has @warning, unless that is empty. */
void admin_reply_warning(struct request *r, const char *warning);

/* ---- admin_labels.c ---- */

/* Appends the member "labels" of /-/status and, on a single server,
 * "moves_left", each with a comma. @r is as above. */
void admin_labels_json(struct store *store, const struct meta_registry *r,
                       struct buf *b);
/* Labels the drives that the request names, as labels_set does. The caller
 * replies. */
int admin_label_drives(struct request *r, char *warning, struct err *err);

/* ---- control.c ---- */

/* Write DATA/control, and keep it there as it is: when there is no room for it
 * now, or somebody removes it, it is written as soon as it can be. */
int control_write(struct gateway *g, struct err *err);
void control_remove(struct gateway *g);

#endif
