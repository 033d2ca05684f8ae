#include "store/keys/root_file.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "cluster/cluster.h"
#include "crypto/prim.h"
#include "meta/tables/users/meta_user.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_source.h"
#include "store/store.h"

#define PASSPHRASE_FILE_MAX 4096

static const struct alarm_kind file_alarm = {
    "root-key-file",
    "The root key is no longer in its file, so this server could not start "
    "again.",
    "Do not stop the server. For DATA/master.key, move any other file at that "
    "path away, and run `godwit kms root save`. If you provide the key "
    "yourself, put it back, or put a new key there and run `godwit kms root "
    "rotate`."};

static const struct alarm_kind none_alarm = {
    "root-key-none", "This server was started with --master-key none.",
    "If the root key exists, restart the server without that option. If the "
    "key is lost, run `godwit kms root rotate` to get a new one."};

/* ---- writing ---- */

int root_file_may_write(struct store *store, struct err *err)
{
    char *path = root_source_file(store);
    struct root_keys found = {.count = 0};
    struct master_roots own;
    struct stat file;
    int rc = root_keys_load(path, NULL, &found, err);

    master_keys_roots(store, &own);
    if (rc == ERR_NOT_FOUND || (stat(path, &file) == 0 && file.st_size == 0)) {
        rc = 0;
    } else if (rc != 0) {
        rc = err_wrap(err, ERR_PRECONDITION,
                      "the root key's file cannot be read, so it is not "
                      "replaced; move it away first");
    }
    for (size_t i = 0; i < found.count && rc == 0; i++) {
        if (!root_keys_has(&own.keys, found.key[i])) {
            rc = err_set(err, ERR_PRECONDITION,
                         "%s holds a key that this server does not use, so it "
                         "is not replaced; %smove the file away first",
                         path,
                         root_source_is_none(store)
                             ? "try a start without --master-key none, or "
                             : "");
        }
    }
    mem_wipe(&found, sizeof found);
    mem_wipe(&own, sizeof own);
    free(path);
    return rc;
}

int root_file_write(struct store *store, const struct root_keys *keys,
                    struct err *err)
{
    char *path = root_source_file(store);
    int rc = root_file_may_write(store, err);

    if (rc == 0) {
        rc = root_keys_save(path, keys, err);
    }
    if (rc == 0) {
        master_keys_use(store, keys);
        store_keys_changed(store);
    }
    free(path);
    return rc;
}

/* ---- watching ---- */

/* Returns true unless it is certain that none of @keys wraps a master key. */
static bool may_be_needed(struct store *store, const struct root_keys *keys)
{
    struct meta_master_key *rows = NULL;
    uint8_t key[MASTER_KEY];
    size_t count = 0;
    bool needed = meta_master_keys(store->meta, true, &rows, &count, NULL) != 0;

    for (size_t i = 0; i < count && !needed; i++) {
        needed = master_key_derive_row(keys, &rows[i], "", key);
    }
    mem_wipe(key, sizeof key);
    free(rows);
    return needed;
}

bool root_file_is_stale(struct store *store)
{
    char *path = root_source_file(store);
    struct root_keys found = {.count = 0};
    bool is_stale = root_source_is_provided(store) &&
                    root_keys_load(path, NULL, &found, NULL) == 0 &&
                    !may_be_needed(store, &found);

    mem_wipe(&found, sizeof found);
    free(path);
    return is_stale;
}

static int check_source(struct store *store, const uint8_t root[ROOT_KEY],
                        struct err *err)
{
    struct root_keys found = {.count = 0};
    bool none = root_source_is_none(store); /* a new key is in the own file */
    char *source = none ? root_source_file(store) : root_source_text(store);
    int rc = none ? root_keys_load(source, NULL, &found, err)
                  : root_source_read_again(store, &found, err);

    if (rc == 0 && !root_keys_has(&found, root)) {
        rc = err_set(err, ERR_MISMATCH, "%s: holds another key", source);
    }
    mem_wipe(&found, sizeof found);
    free(source);
    return rc;
}

/* Deriving a key takes 128 MiB and a good part of a second, so it is done only
 * if the file or the root key has changed. The caller holds the mutex. */
static int check_passphrase(struct store *store, const uint8_t root[ROOT_KEY],
                            struct err *err)
{
    static uint8_t last[PRIM_SHA256];
    static struct err last_err;
    static int last_rc;
    uint8_t now[PRIM_SHA256];
    struct buf text = {0};
    int rc = fs_read(store->options->master_key_passphrase, PASSPHRASE_FILE_MAX,
                     &text, err);

    if (rc == 0) {
        prim_hkdf_extract(root, ROOT_KEY, text.data, text.len, now);
        if (memcmp(now, last, sizeof now) != 0 || last_rc == ERR_BUSY) {
            last_rc = check_source(store, root, &last_err);
            memcpy(last, now, sizeof now);
        }
        rc = last_rc;
        *err = last_err;
    }
    buf_wipe(&text);
    return rc;
}

static bool watch_source(struct store *store)
{
    const struct server_options *o = store->options;
    uint8_t root[ROOT_KEY];
    struct err err = {{0}};
    int rc = 0;

    if (o->master_key_command == NULL && !root_source_is_stream(store) &&
        master_keys_root(store, root)) {
        rc = o->master_key_passphrase != NULL
                 ? check_passphrase(store, root, &err)
                 : check_source(store, root, &err);
        mem_wipe(root, sizeof root);
    }
    if (rc == 0) {
        alarm_clear(&file_alarm, 0);
    } else if (rc != ERR_BUSY) { /* which says nothing about the file */
        alarm_raise(&file_alarm, 0, "%s", err.text);
    }
    return rc == 0;
}

/* A store that never had a key needs none, and a cluster may have some servers
 * without the key. */
static void watch_none(struct store *store)
{
    struct master_roots own;
    uint32_t holder = 0;

    master_keys_roots(store, &own);
    if (own.has_current) {
        alarm_raise(&none_alarm, 0,
                    "The new root key is in %s/master.key, but a start with "
                    "--master-key none would not read it.",
                    store->options->data);
    } else if (own.is_needed &&
               (store->cluster == NULL ||
                (cluster_find_root_key(store->cluster, &holder, NULL) == 0 &&
                 holder == 0))) {
        alarm_raise(&none_alarm, 0,
                    "No server has the root key. Encrypted objects cannot be "
                    "read, and the catalogue cannot be backed up online.");
    } else {
        alarm_clear(&none_alarm, 0);
    }
    mem_wipe(&own, sizeof own);
}

bool root_file_watch(struct store *store)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    bool kept;

    pthread_mutex_lock(&mutex);
    kept = watch_source(store);
    pthread_mutex_unlock(&mutex);
    if (root_source_is_none(store)) {
        watch_none(store);
    }
    return kept;
}

int root_file_confirmation(struct store *store, bool confirms, struct err *err)
{
    uint8_t root[ROOT_KEY], mark[ROOT_MARK];
    struct buf note = {0};
    char *path;
    int rc;

    if (!master_keys_root(store, root)) {
        return err_set(err, ERR_PRECONDITION, "this server has no root key");
    }
    root_key_mark(root, mark);
    mem_wipe(root, sizeof root);
    path = mem_printf("%s/key-confirmed", store->options->data);
    rc = confirms ? fs_write(path, mark, ROOT_MARK, 0600, err)
         : fs_read(path, ROOT_MARK, &note, err) == 0 && note.len == ROOT_MARK &&
                 memcmp(note.data, mark, ROOT_MARK) == 0
             ? 0
             : ERR_NOT_FOUND;
    buf_free(&note);
    free(path);
    return rc;
}
