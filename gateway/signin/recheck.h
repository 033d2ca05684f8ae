/* recheck.h: the leader's job that ends the sessions of people whom their
 * directory has dropped.
 *
 * It asks each directory about everybody who has a session (person.h). Sessions
 * end if the entry is gone or disabled, or no longer fits a rule that it did.
 * While a directory does not answer, its sessions go on until they expire.
 *
 * It also asks about everybody who has a record (person_keys.h). That follows
 * the rules that fit, and is removed if the entry is gone or disabled.
 * Finally, it removes the rows of people and of sign-outs that have expired.
 *
 * Threads: start and stop from one thread.
 */
#ifndef GODWIT_GATEWAY_RECHECK_H
#define GODWIT_GATEWAY_RECHECK_H

struct job;
struct store;

/* Starts the job, which waits until the store is ready. End it with job_stop.
 */
struct job *recheck_start(struct store *store);

#endif
