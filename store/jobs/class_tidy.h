/* class_tidy.h: what the transition job does between its passes.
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

/* Has the uploads deleted that failed or were cut off, once they began longer
 * ago than --orphan-age, and records which classes have become empty. No upload
 * may be under way on this server. */
void class_tidy(struct store *store, struct job *job,
                const struct classes *all);

/* Records why moves of the class @c fail. An empty reason clears that. */
void class_note_trouble(struct store *store, const struct storage_class *c,
                        const char *trouble);

#endif
