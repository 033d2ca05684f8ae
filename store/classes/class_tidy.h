/* class_tidy.h: housekeeping for storage classes, which the job "transition"
 * does between its passes over the buckets.
 *
 * Threads: any that may block on the catalogue.
 */
#ifndef GODWIT_STORE_CLASS_TIDY_H
#define GODWIT_STORE_CLASS_TIDY_H

struct classes;
struct err;
struct job;
struct storage_class;
struct store;

/* Calls @fn for each bucket, until it returns an error other than
 * ERR_NO_BUCKET. */
int class_each_bucket(struct store *store,
                      int (*fn)(void *arg, const char *bucket, struct err *err),
                      void *arg, struct err *err);

/* Marks failed or interrupted uploads to remotes for deletion, if they began
 * more than --orphan-age ago. It also records which classes have become empty.
 * No upload to a remote may be running on this server. */
void class_tidy(struct store *store, struct job *job,
                const struct classes *all);

/* Records @trouble as the reason why moves of the class @c fail. An empty
 * string clears the reason. */
void class_note_trouble(struct store *store, const struct storage_class *c,
                        const char *trouble);

#endif
