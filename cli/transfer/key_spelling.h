/* key_spelling.h: finds out whether a store lists a key under exactly its name.
 *
 * A store that keeps objects as files may take two keys for one, or may hide
 * "a/b" while there is an "a". It then answers by either name, and even a
 * listing of the key's folder may repeat the spelling of the request. So each
 * name in the key must be found in the listing of the folder above it, as
 * folder.h demands of a disk.
 *
 * Threads: any; it blocks its caller.
 */
#ifndef GODWIT_CLI_KEY_SPELLING_H
#define GODWIT_CLI_KEY_SPELLING_H

#include <pthread.h>

#include "cli/transfer/folder.h"

struct objects;

/* The folders of one bucket that need not be looked up again. */
struct listed_folders {
    pthread_mutex_t mutex;
    void *set;
};

/* No other thread may use @l meanwhile. */
void listed_folders_forget(struct listed_folders *l);

/* Examines @key, which leads to an object of @size bytes. *@out is SPELLING_ANY
 * if the user may not list it. @listed may be NULL. */
int key_spelling(const struct objects *b, struct listed_folders *listed,
                 const char *key, uint64_t size, enum spelling *out,
                 struct err *err);

#endif
