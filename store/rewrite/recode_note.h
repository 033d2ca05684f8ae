/* recode_note.h: a bucket's note (RECODED) of the rule by which its objects
 * were last rewritten (recode.h).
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

#endif
