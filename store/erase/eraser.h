/* eraser.h: the job that carries out erasure requests.
 *
 * The job runs on the leader. It finds the versions that each unfinished
 * request covers, and proposes commands that erase them. If a legal hold or a
 * retention period blocks a request, the job watches the locked versions, and
 * erases each when it is free. meta/tables/erasures/apply_erase.c decides what
 * may be erased.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_ERASER_H
#define GODWIT_STORE_ERASER_H

struct eraser;
struct err;
struct store;

/* Wakes the job for a new request. @e may be NULL. */
void eraser_wake(struct eraser *e);
/* A rule in a bucket's policy can demand that versions are erased when they
 * expire ("at_end": "erase"). This function creates the erasure request for
 * such expired versions in @bucket, unless that request already exists. */
int eraser_ask_ended(struct store *store, const char *bucket, struct err *err);

#endif
