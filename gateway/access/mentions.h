/* mentions.h: makes the documents that name a user or role follow it.
 *
 * Bucket policies, trust policies, may_open lists, remotes and event targets
 * know a principal by its name. When it is removed, they must not serve the
 * next holder of that name.
 *
 * Threads: a worker that has the request.
 */
#ifndef GODWIT_GATEWAY_MENTIONS_H
#define GODWIT_GATEWAY_MENTIONS_H

struct err;
struct request;

/* A user or role by its row (iam_record.h) and its IAM path. */
struct mentioned {
    const char *row, *path;
};

/* @to is what @from has become, or NULL if @from is about to be removed. After
 * an error, some documents may have been changed. */
int mentions_follow(struct request *r, const struct mentioned *from,
                    const struct mentioned *to, struct err *err);

#endif
