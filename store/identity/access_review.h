/* access_review.h: who may read, write, delete or list at a place, and why.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_ACCESS_REVIEW_H
#define GODWIT_STORE_ACCESS_REVIEW_H

#include "store/identity/access_judge.h"

struct err;

enum review_deed {
    REVIEW_READ,
    REVIEW_WRITE,
    REVIEW_DELETE,
    REVIEW_LIST,
    REVIEW_DEEDS
};

struct review_right {
    const char *action; /* NULL: no action of this deed is allowed */
    bool some_keys;     /* it is not allowed for all keys of the prefix */
    bool conditional;   /* it depends on the request, session or version */
    struct decision decision;
};

/* It is valid only during the call of review_fn. */
struct review_line {
    const char *principal; /* as `godwit user ls` names it */
    const char *kind;      /* such as "tenant", "role" or "device" */
    struct review_right rights[REVIEW_DEEDS];
};
typedef void review_fn(void *arg, const struct review_line *line);

/* Calls @fn for each principal that has any right at @place, which is a
 * question without a caller and an action. If its @any_key is set, its key is a
 * prefix. Its keys apply only to reading. Only a whole bucket has the right to
 * list. Returns ERR_LIMIT if the
 * versions of an object have too many different ACLs. */
int access_review(struct store *store, const struct access_question *place,
                  review_fn *fn, void *arg, struct err *err);

/* Returns true if another request could get another answer to @q, through the
 * conditions of a policy. */
bool access_review_is_conditional(const struct store *store,
                                  const struct access_question *q);

/* The condition keys whose values a caller can choose, as open_keys. */
extern const char *const access_review_request_keys[];

#endif
