/* remote_marks.h: compares what is recorded of a remote with what it shows.
 *
 * Threads: any; the functions are pure.
 */
#ifndef GODWIT_STORE_REMOTE_MARKS_H
#define GODWIT_STORE_REMOTE_MARKS_H

#include "store/keys/remote.h"

/* Returns true if some release has recorded @m after a contact. */
bool remote_marks_exist(const struct remote_marks *m);
/* Returns MARK_PROTOCOL, or what a row of 0.4.0 implies for it, or 0. */
uint64_t remote_marks_protocol(const struct remote_marks *m);

enum remote_likeness {
    REMOTE_SAME,
    /* Only the bucket's date differs. Many stores change that as they go, so
     * the bucket's contents must decide. */
    REMOTE_REDATED,
    REMOTE_OTHER
};
enum remote_likeness remote_marks_compare(const struct remote_marks *known,
                                          const struct remote_marks *seen);

/* What decides how a bucket's replicas are named. */
struct remote_naming {
    enum remote_kind protocol;
    bool offered;     /* it was known without a trial, as 0.4.0 needed it */
    uint64_t product; /* the bucket's MARK_PRODUCT, or 0 */
    bool old_sender;  /* an earlier release has linked to it */
};
/* A replica is found only by the protocol with which it was sent. So a bucket
 * that an earlier release has taken for plain S3 stays that. */
enum remote_kind remote_marks_naming(struct remote_naming n);

#endif
