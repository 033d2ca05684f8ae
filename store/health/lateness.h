/* lateness.h: the job that measures how late the other jobs are.
 *
 * The leader finds the oldest due items (oldest_due.h), and judges them
 * (late_rule.h). The other servers report none.
 *
 * Threads: any, once the store is ready.
 */
#ifndef GODWIT_STORE_LATENESS_H
#define GODWIT_STORE_LATENESS_H

struct err;
struct json_writer;
struct lateness;

/* Writes the member "oldest_due". @l may be NULL. */
void lateness_json(struct lateness *l, struct json_writer *w);
/* Names the jobs that are late, with their buckets, or leaves @out as it is. */
void lateness_name_jobs(struct lateness *l, struct err *out);

#endif
