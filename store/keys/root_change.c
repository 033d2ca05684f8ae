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
#include "store/keys/root_file.h"
#include "store/keys/root_source.h"
#include "store/store.h"

#define TRIES 10 /* servers that come and go meanwhile */

/* Keys are read, written down and used as one; and none is let go of while a
 * change goes on, which may not yet have wrapped what it is for. */
static pthread_mutex_t keys_mutex = PTHREAD_MUTEX_INITIALIZER;
static atomic_uint changing;

static int not_stored(const struct store *store, struct err *err)
{
    char *source = root_source_text(store);

    err_set(err, ERR_PRECONDITION,
            "the root key comes from %s, so Godwit does not store it; if it is "
            "lost, put a new key there and run `godwit kms root rotate`",
            source);
    free(source);
    return ERR_PRECONDITION;
}

/* ---- at each server ---- */

static bool has(void *arg)
{
    uint8_t root[ROOT_KEY];
    bool there = master_keys_root(arg, root);

    mem_wipe(root, sizeof root);
    return there;
}

static void give(void *arg, struct buf *out)
{
    struct master_roots own;

    master_keys_roots(arg, &own);
    buf_append(out, own.keys.key, own.keys.count * ROOT_KEY);
    mem_wipe(&own, sizeof own);
}

static bool knows_master_keys(struct store *store)
{
    struct master_roots own;
    bool knows;

    master_keys_roots(store, &own);
    knows = own.is_needed;
    mem_wipe(&own, sizeof own);
    return knows;
}

static int give_stored(void *arg, struct buf *out, struct err *err)
{
    if (root_source_is_provided(arg)) {
        return err_set(err, ERR_PRECONDITION,
                       "the operator provides its root key, so provide it here "
                       "in the same way");
    }
    /* After a rejoin, this server's key may be as wrong as the asker's. */
    if (!knows_master_keys(arg)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "it has no copy of the catalogue yet");
    }
    if (has(arg)) {
        give(arg, out);
    }
    return 0;
}

/* Does nothing on a server that has no key to store, or has stored it. */
static int save(void *arg, struct err *err)
{
    struct master_roots own;
    int rc = 0;

    pthread_mutex_lock(&keys_mutex);
    master_keys_roots(arg, &own);
    if (own.has_current && !root_source_is_provided(arg) &&
        !root_file_watch(arg)) {
        rc = root_file_write(arg, &own.keys, err);
        root_file_watch(arg);
    }
    pthread_mutex_unlock(&keys_mutex);
    mem_wipe(&own, sizeof own);
    return rc;
}

/* Reads the operator's source again. It may have lost the current key, and then
 * the rotation is the only way to keep the master keys. */
static int take_theirs(struct store *store, const struct master_roots *old,
                       const uint8_t *keys, struct err *err)
{
    struct root_keys theirs = {.count = 0};
    char *source = root_source_text(store);
    int rc = root_source_read_again(store, &theirs, err);

    for (size_t i = 0; i < old->keys.count; i++) {
        if (old->in_use >> i & 1) {
            root_keys_add(&theirs, old->keys.key[i]);
        }
    }
    if (rc == ERR_NOT_FOUND ||
        (rc == 0 && (!root_keys_has(&theirs, keys) ||
                     !root_keys_has(&theirs, keys + ROOT_KEY)))) {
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

/* Others that stand in the file may be of a change that goes on beside this. In
 * place of a lost current key, @keys has the new key a second time. */
static int take_ours(struct store *store, const struct master_roots *old,
                     const uint8_t *keys, struct err *err)
{
    bool replaces_lost = mem_diff(keys, keys + ROOT_KEY, ROOT_KEY) == 0;
    struct root_keys all = {.count = 0};
    int rc;

    if (old->has_current && !root_keys_has(&old->keys, keys + ROOT_KEY)) {
        return err_set(
            err, ERR_DENIED,
            "a new root key must be sent together with the current one");
    }
    if (!old->has_current && root_source_is_none(store) && !replaces_lost) {
        return err_set(err, ERR_PRECONDITION,
                       "restart this server without --master-key none first");
    }
    root_keys_add(&all, keys);
    root_keys_add(&all, keys + ROOT_KEY);
    for (size_t i = 0; i < old->keys.count; i++) {
        if (old->in_use >> i & 1) {
            root_keys_add(&all, old->keys.key[i]);
        }
    }
    for (size_t i = 0; i < old->keys.count; i++) {
        root_keys_add(&all, old->keys.key[i]);
    }
    rc = root_file_write(store, &all, err);
    mem_wipe(&all, sizeof all);
    return rc;
}

int root_change_take(void *arg, const uint8_t *keys, struct err *err)
{
    struct master_roots old;
    int rc;

    pthread_mutex_lock(&keys_mutex);
    master_keys_roots(arg, &old);
    rc = root_source_is_provided(arg) ? take_theirs(arg, &old, keys, err)
                                      : take_ours(arg, &old, keys, err);
    pthread_mutex_unlock(&keys_mutex);
    mem_wipe(&old, sizeof old);
    return rc;
}

void root_change_serve(struct store *store,
                       void (*list_shares)(void *store, struct buf *list))
{
    cluster_use_root_keys(store->cluster, &(struct cluster_root_keys){
                                              .arg = store,
                                              .give = give,
                                              .take = root_change_take,
                                              .has = has,
                                              .give_stored = give_stored,
                                              .save = save,
                                              .list_shares = list_shares});
}

/* A file that cannot be replaced has an alarm, or holds the operator's keys.
 * While deletion is paused, a catalogue that was set aside may need the key. */
void root_change_end(struct store *store)
{
    struct master_roots own;
    struct err err = {{0}};
    size_t count;

    pthread_mutex_lock(&keys_mutex);
    master_keys_roots(store, &own);
    count = own.keys.count;
    while (own.has_current && !(own.in_use >> (own.keys.count - 1) & 1)) {
        own.keys.count--;
    }
    if (own.keys.count < count && !root_source_is_provided(store) &&
        atomic_load(&changing) == 0 && root_file_may_write(store, NULL) == 0 &&
        (store->witness == NULL || store_may_delete(store, NULL))) {
        if (root_file_write(store, &own.keys, &err) == 0) {
            log_line(LOG_INFO, "the old root key was removed", NULL);
        } else {
            log_errf(LOG_WARN, "could not remove the old root key", "%s",
                     err.text);
        }
    }
    pthread_mutex_unlock(&keys_mutex);
    mem_wipe(&own, sizeof own);
}

/* ---- where it is asked for ---- */

int root_save(struct store *store, struct err *err)
{
    int rc;

    if (root_source_is_provided(store)) {
        return not_stored(store, err);
    }
    if (!has(store)) {
        return err_set(err, ERR_PRECONDITION,
                       "this server has no root key to save; if no server has "
                       "it, run `godwit kms root rotate`");
    }
    rc = save(store, err);
    if (rc == 0 && store->cluster != NULL) {
        rc = cluster_save_root_keys(store->cluster, err);
        rc = rc == 0 ? 0
                     : err_wrap(err, ERR_PRECONDITION,
                                "the key was saved here, but not everywhere");
    }
    return rc;
}

/* The new key and the present one. */
static int choose(struct store *store, uint8_t keys[2 * ROOT_KEY],
                  struct err *err)
{
    char *source = root_source_text(store);
    struct root_keys theirs = {.count = 0};
    struct master_roots own;
    int rc = 0;

    master_keys_roots(store, &own);
    memcpy(keys + ROOT_KEY, own.keys.key[own.current], ROOT_KEY);
    if (!own.has_current) {
        rc = err_set(err, ERR_PRECONDITION, "this server has no root key");
    } else if (!root_source_is_provided(store)) {
        rng_bytes(keys, ROOT_KEY);
    } else if ((rc = root_source_read_again(store, &theirs, err)) == 0) {
        memcpy(keys, theirs.key[0], ROOT_KEY);
    } else {
        rc = err_wrap(err, ERR_PRECONDITION, "cannot read the new root key");
    }
    if (rc == 0 && mem_diff(keys, keys + ROOT_KEY, ROOT_KEY) == 0) {
        rc = err_set(err, ERR_PRECONDITION,
                     "%s: the first line still holds the current key; on "
                     "every server, put the new key on a line above it",
                     source);
    }
    mem_wipe(&own, sizeof own);
    mem_wipe(&theirs, sizeof theirs);
    free(source);
    return rc;
}

/* *@moved: what it went by has changed meanwhile. */
static int wrap_anew(struct store *store, const uint8_t keys[2 * ROOT_KEY],
                     bool *moved, const struct command_actor *by,
                     struct err *err)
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
        command_add_actor(&command, 0, by);
        rc = meta_propose_wait(store->meta, &command, NULL, err);
        *moved = rc == ERR_PRECONDITION;
    }
    buf_free(&command);
    return rc;
}

/* Steps 1 and 2. */
static int change_to(struct store *store, const uint8_t keys[2 * ROOT_KEY],
                     const struct command_actor *by, struct err *err)
{
    bool moved = true;
    int rc = root_change_take(store, keys, err);

    for (int i = 0; i < TRIES && moved && (rc == 0 || i > 0); i++) {
        moved = false;
        rc = wrap_anew(store, keys, &moved, by, err);
    }
    return rc;
}

int root_change(struct store *store, const struct command_actor *by,
                struct err *err)
{
    uint8_t keys[2 * ROOT_KEY];
    int rc;

    atomic_fetch_add(&changing, 1);
    rc = choose(store, keys, err);
    if (rc == 0) {
        rc = change_to(store, keys, by, err);
    }
    mem_wipe(keys, sizeof keys);
    atomic_fetch_sub(&changing, 1);
    if (rc == 0) {
        root_change_end(store);
        root_file_watch(store);
    }
    return rc;
}

int root_may_replace_lost(struct store *store, struct err *err)
{
    uint32_t holder = 0;
    int rc = 0;

    if (store->cluster != NULL) {
        rc = cluster_find_root_key(store->cluster, &holder, err);
    }
    if (rc != 0) {
        return err_wrap(err, ERR_PRECONDITION,
                        "another server may still have the root key");
    }
    if (holder != 0) {
        return err_set(err, ERR_PRECONDITION,
                       "this server has no root key, but server %u has it; "
                       "start this server without --master-key none, or with "
                       "that server's option",
                       holder);
    }
    if (root_source_is_provided(store) ||
        (store->roles & (CLUSTER_ROLE_GATEWAY | CLUSTER_ROLE_META)) == 0) {
        return err_set(err, ERR_PRECONDITION,
                       "this server cannot store a root key; ask another one");
    }
    if (master_keys_check(store, MASTER_S3, true, NULL) == ERR_DENIED) {
        return err_set(err, ERR_PRECONDITION,
                       "the master key s3 is disabled; enable it first");
    }
    return root_file_may_write(store, err);
}

int root_replace_lost(struct store *store, const struct command_actor *by,
                      struct err *err)
{
    uint8_t keys[2 * ROOT_KEY];
    int rc;

    atomic_fetch_add(&changing, 1);
    rng_bytes(keys, ROOT_KEY);
    memcpy(keys + ROOT_KEY, keys, ROOT_KEY);
    rc = change_to(store, keys, by, err);
    if (rc == 0) {
        rc = master_keys_renew(store, keys, by, err);
    }
    mem_wipe(keys, sizeof keys);
    atomic_fetch_sub(&changing, 1);
    root_file_watch(store);
    return rc;
}
