/* copy.h: files to objects, objects to files, and objects to objects.
 *
 * One by one, or all that is below a folder or prefix: then several at a time,
 * and what cannot be copied is told by its name and reason while the rest goes
 * on. Objects go from store to store by CopyObject when it is one store, and
 * else through memory (transfer.h).
 *
 * Threads: a recursive copy runs threads of its own and blocks its caller.
 */
#ifndef GODWIT_CLI_COPY_H
#define GODWIT_CLI_COPY_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct cli_store;
struct err;
struct progress;
struct seal_names;
struct unseal_identities;

struct copy_options {
    bool clobber; /* replace what is there */
    bool quiet;
    uint64_t parallel;
    uint64_t part_bytes;
    uint64_t multipart_min;
    char *content_type; /* NULL: that of the source, or by the key's ending */
    const struct unseal_identities *identities; /* NULL: as stored */
    const struct seal_names *names;             /* NULL: keys are not sealed */
    /* These select what a recursive copy takes from a store; or NULL. */
    char *where, *subject;
    bool skip_unsorted; /* for export.h */
};

enum copy_direction { COPY_UP, COPY_DOWN, COPY_ACROSS };

/* One file or object to copy. */
struct copy_pair {
    char *from; /* path or key */
    char *to;   /* key or path */
    uint64_t size;
    char *plain; /* a file's name is that of this key, too; NULL: of no other */
};

/* Where objects are. */
struct copy_place {
    const struct cli_store *store;
    const char *bucket;
};

struct copy {
    const struct copy_options *o;
    struct copy_place from, to; /* if it is objects that are there */
    struct progress *progress;
    enum copy_direction direction;
    /* of a recursive copy */
    struct copy_pair *items;
    size_t count;
    pthread_mutex_t mutex;
    size_t next;     /* under mutex */
    uint64_t failed; /* under mutex */
    void *files;     /* under mutex; names that are those of other keys, too */
};

/* Before the first copy, when options, places and direction are set. */
void copy_init(struct copy *c);
void copy_close(struct copy *c);

/* ERR_EXISTS: it is there, and is not to be replaced. */
int copy_pair(const struct copy *c, const struct copy_pair *i,
              unsigned parallel, struct err *err);

/* All below @from, as @from_key in its store, to below @to. */
int copy_recursive(struct copy *c, const char *from, const char *from_key,
                   const char *to, struct err *err);

/* Returns @key, opened if names are sealed, or NULL if it does not open. The
 * caller frees it. */
char *copy_plain_key(const struct copy *c, const char *key);

/* @s with a '/' at its end, unless it is empty; free(). */
char *copy_as_folder(const char *s);

#endif
