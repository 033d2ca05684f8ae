/* recode_note.h: a bucket's note (RECODED) of the rule by which its objects
 * were last rewritten (store/rewrite/recode.h).
 *
 * A note has the code and the compression, such as "4+2 zstd". The realm and
 * the rules for recoding by age follow, each behind a blank, if there are any.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_RECODE_NOTE_H
#define GODWIT_STORE_RECODE_NOTE_H

#include <stdbool.h>

struct bucket_rule;
struct err;
struct meta_bucket;
struct store;

#define RECODE_NOTE_MAX 48 /* the size of each @out below */

/* Returns the note of a bucket whose objects all follow @rule. */
const char *recode_note_of(const struct bucket_rule *rule, char *out);
/* Returns the note of @bucket, or that of the default rule if it has none. */
const char *recode_note_at(const struct store *store,
                           const struct meta_bucket *bucket, char *out);
/* Returns true if the last whole walk used the compression of @rule. */
bool recode_note_has_compression(const struct store *store,
                                 const struct meta_bucket *b,
                                 const struct bucket_rule *rule);
/* Returns ERR_PRECONDITION if the note is no longer the one that @bucket has.
 */
int recode_note_set(struct store *store, const struct meta_bucket *bucket,
                    const char *text, struct err *err);

/* Returns true if the job still has to walk the bucket to recode its
 * objects. */
bool recode_wanted(const struct store *store, const struct meta_bucket *bucket,
                   const struct bucket_rule *rule);

/* Makes the job check the code of every object in @bucket once more. */
int recode_again(struct store *store, const struct meta_bucket *bucket,
                 struct err *err);

/* If a walk is due or running, makes sure that a whole one follows, even if the
 * bucket's rule then returns to that of the last whole walk. */
int recode_keep_wanted(struct store *store, const char *bucket,
                       struct err *err);

/* Calls recode_again unless @bucket still has the rule @used, by which bytes
 * have just been committed. It never blocks, and logs a failure. */
void recode_again_if_changed(struct store *store, const char *bucket,
                             const struct bucket_rule *used);

#endif
