/* name_mentions.h: makes the documents that name a user or role follow it.
 *
 * Bucket policies, trust policies, may_open lists, remotes and event targets
 * know a principal by its name. When it is removed, they must not serve the
 * next holder of that name.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_NAME_MENTIONS_H
#define GODWIT_STORE_NAME_MENTIONS_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct err;
struct store;

/* A user or role by its row (iam_record.h) and its IAM path. */
struct mentioned {
    const char *row, *path;
};

struct mention_editor {
    struct store *store;
    uint64_t time_ms;
    bool skips_policies; /* of buckets and of trust */
    bool skips_rules;
    /* Proposes and frees @command, in the name of whoever causes the change. */
    int (*propose)(const struct mention_editor *e, struct buf *command,
                   struct err *err);
    void *arg;
};

/* @to is what @from has become, or NULL if @from is about to be removed. After
 * an error, some documents may have been changed. */
int name_mentions_follow(const struct mention_editor *e,
                         const struct mentioned *from,
                         const struct mentioned *to, struct err *err);

#endif
