#include "store/keys/root_change.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rng.h"
#include "cluster/cluster.h"
#include "crypto/root_key.h"
#include "meta/meta.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_source.h"
#include "store/store.h"

#define TRIES 10 /* servers that come and go meanwhile */

/* Keys are read, written down and used as one; and none is let go of while a
 * change goes on, which may not yet have wrapped what it is for. */
static pthread_mutex_t keys_mutex = PTHREAD_MUTEX_INITIALIZER;
static atomic_uint changing;

static bool has(const struct root_keys *keys, const uint8_t *key)
{
    for (size_t i = 0; i < keys->count; i++) {
        if (mem_diff(keys->key[i], key, ROOT_KEY) == 0) {
            return true;
        }
    }
    return false;
}

/* ---- at each server ---- */

void root_change_give(void *arg, struct buf *out)
{
    struct root_keys keys;
    size_t wraps;

    master_keys_roots(arg, &keys, &wraps);
    buf_append(out, keys.key, keys.count * ROOT_KEY);
    mem_wipe(&keys, sizeof keys);
}

/* What the operator says, read again. */
static int take_theirs(struct store *store, const uint8_t *keys,
                       struct err *err)
{
    struct root_keys theirs = {.count = 0};
    char *source = root_source_text(store);
    int rc =
        root_source_is_none(store) ? 0 : root_source_read(store, &theirs, err);

    if (rc == 0 && (!has(&theirs, keys) || !has(&theirs, keys + ROOT_KEY))) {
        rc = err_set(err, ERR_PRECONDITION,
                     "%s: must have the new key on its first line and the "
                     "current key on the second",
                     source);
    }
    if (rc == 0) {
        master_keys_use(store, &theirs);
    }
    mem_wipe(&theirs, sizeof theirs);
    free(source);
    return rc;
}

/* Others that stand in the file may be of a change that goes on beside this. */
static int take_ours(struct store *store, const char *path, const uint8_t *keys,
                     struct err *err)
{
    struct root_keys old, all = {.count = 0};
    size_t wraps;
    int rc;

    master_keys_roots(store, &old, &wraps);
    if (old.count > 0 && !has(&old, keys + ROOT_KEY)) {
        mem_wipe(&old, sizeof old);
        return err_set(
            err, ERR_DENIED,
            "a new root key must be sent together with the current one");
    }
    root_keys_add(&all, keys);
    root_keys_add(&all, keys + ROOT_KEY);
    if (old.count > 0) {
        root_keys_add(&all, old.key[wraps]);
    }
    for (size_t i = 0; i < old.count; i++) {
        root_keys_add(&all, old.key[i]);
    }
    rc = root_keys_save(path, &all, err);
    if (rc == 0) {
        master_keys_use(store, &all);
    }
    mem_wipe(&old, sizeof old);
    mem_wipe(&all, sizeof all);
    return rc;
}

int root_change_take(void *arg, const uint8_t *keys, struct err *err)
{
    struct store *store = arg;
    char *own = root_source_own(store);
    int rc;

    pthread_mutex_lock(&keys_mutex);
    rc = own != NULL ? take_ours(store, own, keys, err)
                     : take_theirs(store, keys, err);
    pthread_mutex_unlock(&keys_mutex);
    free(own);
    return rc;
}

void root_change_end(struct store *store)
{
    char *own = root_source_own(store);
    struct root_keys keys;
    struct err err = {{0}};
    size_t wraps;

    pthread_mutex_lock(&keys_mutex);
    master_keys_roots(store, &keys, &wraps);
    if (own != NULL && wraps + 1 < keys.count && atomic_load(&changing) == 0) {
        keys.count = wraps + 1;
        if (root_keys_save(own, &keys, &err) == 0) {
            master_keys_use(store, &keys);
            log_errf(LOG_INFO, "the old root key was removed", "%s", own);
        } else {
            log_errf(LOG_WARN, "could not remove the old root key", "%s",
                     err.text);
        }
    }
    pthread_mutex_unlock(&keys_mutex);
    mem_wipe(&keys, sizeof keys);
    free(own);
}

/* ---- where it is asked for ---- */

/* The new key and the present one. */
static int choose(struct store *store, uint8_t keys[2 * ROOT_KEY],
                  struct err *err)
{
    char *own = root_source_own(store), *source = root_source_text(store);
    struct root_keys have, first;
    size_t wraps;
    int rc = 0;

    master_keys_roots(store, &have, &wraps);
    first = have;
    if (have.count == 0) {
        rc = err_set(err, ERR_PRECONDITION, "this server has no root key");
    } else if (own == NULL) {
        rc = root_source_read(store, &first, err);
    } else if (wraps == 0) {
        rng_bytes(first.key[0], ROOT_KEY);
    } /* else it is left from a change that was cut off */
    if (rc == 0) {
        memcpy(keys, first.key[0], ROOT_KEY);
        memcpy(keys + ROOT_KEY, have.key[wraps], ROOT_KEY);
        if (mem_diff(keys, keys + ROOT_KEY, ROOT_KEY) == 0) {
            rc = err_set(err, ERR_PRECONDITION,
                         "%s: the first line still holds the current key; on "
                         "every server, put the new key on a line above it",
                         source);
        }
    }
    mem_wipe(&have, sizeof have);
    mem_wipe(&first, sizeof first);
    free(source);
    free(own);
    return rc;
}

/* *@moved: what it went by has changed meanwhile. */
static int wrap_anew(struct store *store, const uint8_t keys[2 * ROOT_KEY],
                     bool *moved, struct err *err)
{
    uint64_t revision = 0;
    struct buf command = {0};
    int rc = store->cluster != NULL
                 ? cluster_share_root_keys(store->cluster, keys, &revision, err)
                 : 0;

    if (rc == 0) {
        rc = master_keys_rewrap(store, keys, revision, &command, err);
    }
    if (rc == 0) {
        rc = meta_propose_wait(store->meta, &command, NULL, err);
        *moved = rc == ERR_PRECONDITION;
    }
    buf_free(&command);
    return rc;
}

int root_change(struct store *store, struct err *err)
{
    uint8_t keys[2 * ROOT_KEY];
    bool moved = true;
    int rc;

    atomic_fetch_add(&changing, 1);
    rc = choose(store, keys, err);
    if (rc == 0) {
        rc = root_change_take(store, keys, err);
    }
    for (int i = 0; i < TRIES && moved && (rc == 0 || i > 0); i++) {
        moved = false;
        rc = wrap_anew(store, keys, &moved, err);
    }
    mem_wipe(keys, sizeof keys);
    atomic_fetch_sub(&changing, 1);
    if (rc == 0) {
        root_change_end(store);
    }
    return rc;
}
