/* objects.h: lists and removes many objects of a bucket.
 *
 * Threads: any; each function blocks its caller.
 */
#ifndef GODWIT_CLI_OBJECTS_H
#define GODWIT_CLI_OBJECTS_H

#include "cli/transfer/transfer_rule.h"
#include "client/s3_client.h"

struct filter;
struct outcome;
struct seal_names;

struct objects {
    struct s3_client *client;
    const char *bucket;
    const char *where;     /* an expression of godwit find, or NULL for all */
    bool moves;            /* a listing fails at an uncertain match of @where */
    const char *delimiter; /* "/" lists folder by folder; or NULL */
    const struct seal_names *names; /* NULL: keys are not sealed */
    struct outcome *outcome;        /* for the functions that remove */
};

/* Return @key as the store has it, and the reverse. The caller frees the
 * result. objects_plain_key returns NULL if @key does not open. */
int objects_stored_key(const struct seal_names *names, const char *key,
                       char **out, struct err *err);
char *objects_plain_key(const struct seal_names *names, const char *key);

/* Call @fn for each page of the listing of @prefix, until it returns an error.
 */
int objects_each_page(const struct objects *b, const char *prefix,
                      int (*fn)(void *arg, const struct s3_page *p,
                                struct err *err),
                      void *arg, struct err *err);
int objects_each_version_page(const struct objects *b, const char *prefix,
                              int (*fn)(void *arg, const struct s3_versions *v,
                                        struct err *err),
                              void *arg, struct err *err);

/* Asks again whether @key matches @b->where, and returns ERR_NO_KEY if not.
 * Otherwise @out has it as it is now, as its first object. */
int objects_match_again(const struct objects *b, const char *key,
                        struct s3_page *out, struct err *err);

/* A policy for home folders lets a user list "home/ann/", but not "home/ann".
 * Returns the folder to list instead if the listing of @prefix has failed with
 * such an @rc, and otherwise NULL. The caller frees it. */
char *objects_folder_instead(const char *prefix, int rc);
/* Sets *@any if the listing of @prefix is not empty, and *@itself if it begins
 * with the key @prefix. */
int objects_peek(const struct objects *b, const char *prefix, bool *any,
                 bool *itself, struct err *err);
/* Returns 0 if there is an object @key, and ERR_NO_KEY if there is none. If the
 * object may not be read, or needs an SSE-C key, the listing tells. */
int objects_find(const struct objects *b, const char *key, struct err *err);
/* Does the same, but takes an absence and a denial as results. After a denial,
 * @err has its reason. */
int objects_look(const struct objects *b, const char *key, enum presence *out,
                 struct err *err);

/* Checks the value of --version-id, which may be NULL. @single says whether the
 * command reads exactly one object. */
int objects_check_version(const char *version, bool single, struct err *err);

/* Returns true for an empty object "folder/", as some tools make them. */
bool objects_is_mark(const struct s3_object *o);

/* These remove objects, except in a dry run, and tell the outcome of each. They
 * return an error only if a whole request fails. */
int objects_remove(const struct objects *b, const char *const *keys,
                   size_t count, struct err *err);
int objects_remove_below(const struct objects *b, const char *prefix,
                         const struct filter *filter, struct err *err);

/* Tries to remove a page of versions by one request. Returns true, and tells
 * the outcomes, only if all are gone. */
[[nodiscard]] bool objects_remove_versions_at_once(const struct objects *b,
                                                   const struct s3_versions *v);

/* Returns ERR_RETAINED if the headers in @info show a legal hold or a
 * retention. */
int objects_check_unlocked(const struct s3_info *info, struct err *err);

/* Removes the object if a HEAD still shows the ETag and the time of @seen, and
 * else returns ERR_PRECONDITION. */
int objects_remove_unchanged(const struct objects *b,
                             const struct s3_object *seen, struct err *err);

#endif
