#include "store/keys/master_keys.h"

#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rng.h"
#include "cluster/cluster.h"
#include "crypto/aead.h"
#include "crypto/prim.h"
#include "crypto/root_key.h"
#include "meta/meta.h"
#include "meta/read/meta_user.h"
#include "store/keys/root_source.h"
#include "store/store.h"

#define MASTER_AD "godwit master key 1"
#define OBJECT_INFO "godwit object key 1"
#define ROW_SEALED (AEAD_NONCE + MASTER_KEY + AEAD_TAG)
#define ROW_WRAPPED (ROOT_MARK + ROW_SEALED)
#define AD_MAX (sizeof MASTER_AD + META_MASTER_NAME_MAX + 1 + 4)

_Static_assert(MASTER_KEY == AEAD_KEY && MASTER_KEY == ROOT_KEY, "one size");
_Static_assert(ROOT_MARK == META_ROOT_MARK, "apply compares them");

struct opened {
    char name[META_MASTER_NAME_MAX + 1];
    uint32_t number;
    bool disabled;
    bool good; /* a root key opened it */
    uint8_t key[MASTER_KEY];
};

struct master_keys {
    pthread_mutex_t mutex; /* guards all below */
    struct root_keys roots;
    size_t wraps; /* the one of them that the list is wrapped by */
    bool known;
    uint64_t revision; /* of the catalogue that the list is of */
    struct opened *list;
    size_t count;
};

struct master_keys *master_keys_new(void)
{
    struct master_keys *k = mem_alloc(sizeof *k);

    CHECK(pthread_mutex_init(&k->mutex, NULL) == 0);
    return k;
}

static void drop_list(struct master_keys *k)
{
    if (k->list != NULL) {
        mem_wipe(k->list, k->count * sizeof *k->list);
        free(k->list);
    }
    k->list = NULL;
    k->count = 0;
}

void master_keys_free(struct master_keys *k)
{
    if (k != NULL) {
        drop_list(k);
        pthread_mutex_destroy(&k->mutex);
        mem_wipe(k, sizeof *k);
        free(k);
    }
}

/* ---- the root key ---- */

void master_keys_use(struct store *store, const struct root_keys *roots)
{
    struct master_keys *k = store->master;

    pthread_mutex_lock(&k->mutex);
    k->roots = *roots;
    k->wraps = 0;
    k->known = false; /* whoever looks opens them anew, and finds what wraps */
    pthread_mutex_unlock(&k->mutex);
}

int master_keys_load(struct store *store, bool make, struct err *err)
{
    struct root_keys roots = {.count = 0};
    char *own = root_source_own(store);
    int rc =
        root_source_is_none(store) ? 0 : root_source_read(store, &roots, err);

    if (rc == ERR_NOT_FOUND && own != NULL) {
        rc = 0;
        if (make) {
            roots.count = 1;
            rng_bytes(roots.key[0], ROOT_KEY);
            rc = root_keys_save(own, &roots, err);
        }
    }
    if (rc == 0) {
        master_keys_use(store, &roots);
    }
    mem_wipe(&roots, sizeof roots);
    free(own);
    return rc == 0 ? 0 : err_wrap(err, rc, "master key");
}

bool master_keys_has_root(const struct store *store)
{
    struct master_keys *k = store->master;
    bool has;

    pthread_mutex_lock(&k->mutex);
    has = k->roots.count > 0;
    pthread_mutex_unlock(&k->mutex);
    return has;
}

static int no_root(struct err *err)
{
    return err_set(
        err, ERR_UNAVAILABLE,
        "this server has no root key; give it one with --master-key");
}

/* ---- wrapping ---- */

bool master_key_name_valid(const char *name)
{
    size_t len = strlen(name);

    for (const char *p = name; *p != '\0'; p++) {
        if (!isalnum((unsigned char)*p) && strchr("-_./", *p) == NULL) {
            return false;
        }
    }
    return len > 0 && len <= META_MASTER_NAME_MAX;
}

/* What a wrapped key is bound to: its name and number, after @label. */
static size_t bind_to(const char *label, const char *name, uint32_t number,
                      uint8_t out[AD_MAX])
{
    size_t label_len = strlen(label), name_len = strlen(name) + 1;

    memcpy(out, label, label_len);
    memcpy(out + label_len, name, name_len);
    for (unsigned i = 0; i < 4; i++) {
        out[label_len + name_len + i] = (uint8_t)(number >> (24 - 8 * i));
    }
    return label_len + name_len + 4;
}

/* By the root key @which. */
static bool open_row(const struct master_keys *k, size_t which,
                     const struct meta_master_key *row, uint8_t key[MASTER_KEY])
{
    uint8_t ad[AD_MAX];
    size_t len = bind_to(MASTER_AD, row->name, row->number, ad);

    const uint8_t *sealed = row->wrapped;

    if (row->wrapped_len == ROW_WRAPPED) {
        sealed += ROOT_MARK;
    } else if (row->wrapped_len != ROW_SEALED) {
        return false;
    }
    return aead_open(k->roots.key[which], sealed, ad, len, sealed + AEAD_NONCE,
                     MASTER_KEY + AEAD_TAG, key, NULL) == 0;
}

static void seal_row(const uint8_t root[ROOT_KEY], const char *name,
                     uint32_t number, const uint8_t key[MASTER_KEY],
                     uint8_t out[ROW_WRAPPED])
{
    uint8_t ad[AD_MAX];
    size_t len = bind_to(MASTER_AD, name, number, ad);

    root_key_mark(root, out);
    out += ROOT_MARK;
    rng_bytes(out, AEAD_NONCE);
    aead_seal(root, out, ad, len, key, MASTER_KEY, out + AEAD_NONCE);
}

static void derive(const uint8_t master[MASTER_KEY], const uint8_t *id,
                   uint8_t out[AEAD_KEY])
{
    prim_hkdf_extract(id, MASTER_ID, master, MASTER_KEY, out);
    prim_hkdf_expand(out, OBJECT_INFO, strlen(OBJECT_INFO), out, AEAD_KEY);
}

/* ---- what is kept ---- */

/* Rows as they were read, and when. */
struct rows {
    uint64_t revision;
    struct meta_master_key *items;
    size_t count;
};

/* Not @local: waits for others, so not with the mutex. */
static int fetch(const struct store *store, bool local, struct rows *out,
                 struct err *err)
{
    out->revision = meta_access_revision(store->meta); /* of what is read */
    return meta_master_keys(store->meta, local, &out->items, &out->count, err);
}

/* Make them the list, opened; frees them. The mutex is held. */
static void install(struct master_keys *k, struct rows *rows)
{
    drop_list(k);
    k->list = mem_calloc(rows->count > 0 ? rows->count : 1, sizeof *k->list);
    for (size_t i = 0; i < rows->count; i++) {
        const struct meta_master_key *row = &rows->items[i];
        struct opened *o = &k->list[k->count++];
        memcpy(o->name, row->name, sizeof o->name);
        o->number = row->number;
        o->disabled = row->disabled;
        for (size_t j = 0; j < k->roots.count && !o->good; j++) {
            o->good = open_row(k, j, row, o->key);
            k->wraps = o->good ? j : k->wraps;
        }
    }
    free(rows->items);
    k->revision = rows->revision;
    k->known = true;
}

/* The one of @number, or (0) the newest of @name; NULL: there is none. */
static const struct opened *search(const struct master_keys *k,
                                   const char *name, uint32_t number)
{
    const struct opened *found = NULL;

    for (size_t i = 0; i < k->count; i++) {
        if (strcmp(k->list[i].name, name) == 0 &&
            (number == 0 || k->list[i].number == number)) {
            found = &k->list[i];
        }
    }
    return found;
}

static bool copy_one(const struct master_keys *k, const char *name,
                     uint32_t number, struct opened *out)
{
    const struct opened *o = search(k, name, number);

    if (o != NULL) {
        *out = *o;
    }
    return o != NULL;
}

/* Let the list be what this copy of the catalogue has. The mutex is held. */
static int refresh(const struct store *store, struct err *err)
{
    struct master_keys *k = store->master;
    struct rows rows;
    int rc = 0;

    if (!k->known || k->revision != meta_access_revision(store->meta)) {
        rc = fetch(store, true, &rows, err);
        if (rc == 0) {
            install(k, &rows);
        }
    }
    return rc;
}

void master_keys_roots(const struct store *store, struct root_keys *out,
                       size_t *wraps)
{
    struct master_keys *k = store->master;

    pthread_mutex_lock(&k->mutex);
    refresh(store, NULL); /* fails: as it was */
    *out = k->roots;
    *wraps = k->wraps;
    pthread_mutex_unlock(&k->mutex);
}

bool master_keys_root(const struct store *store, uint8_t out[ROOT_KEY])
{
    struct root_keys roots;
    size_t wraps;
    bool there;

    master_keys_roots(store, &roots, &wraps);
    there = roots.count > 0;
    if (there) {
        memcpy(out, roots.key[wraps], ROOT_KEY);
    }
    mem_wipe(&roots, sizeof roots);
    return there;
}

/* What this copy of the catalogue has. */
static int find_here(struct store *store, const char *name, uint32_t number,
                     bool *found, struct opened *out, struct err *err)
{
    struct master_keys *k = store->master;
    int rc;

    pthread_mutex_lock(&k->mutex);
    rc = refresh(store, err);
    *found = rc == 0 && copy_one(k, name, number, out);
    pthread_mutex_unlock(&k->mutex);
    return rc;
}

static int find_anywhere(struct store *store, const char *name, uint32_t number,
                         bool *found, struct opened *out, struct err *err)
{
    struct master_keys *k = store->master;
    struct rows rows;
    int rc = fetch(store, false, &rows, err);

    if (rc == 0) {
        pthread_mutex_lock(&k->mutex);
        install(k, &rows);
        *found = copy_one(k, name, number, out);
        pthread_mutex_unlock(&k->mutex);
    }
    return rc;
}

/* A copy of one; wipe it. Waits for others only when it @may. */
static int find(struct store *store, const char *name, uint32_t number,
                bool may, struct opened *out, struct err *err)
{
    bool found = false;
    int rc = find_here(store, name, number, &found, out, err);

    if (rc == 0 && !found && may && store->cluster != NULL) {
        rc = find_anywhere(store, name, number, &found, out, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (!found) {
        return err_set(err, ERR_NOT_FOUND, "there is no key %s", name);
    }
    if (out->disabled) {
        rc = err_set(err, ERR_DENIED, "the key %s is disabled", name);
    } else if (!master_keys_has_root(store)) {
        rc = no_root(err);
    } else if (!out->good) {
        rc = err_set(err, ERR_UNAVAILABLE,
                     "the key %s was encrypted with a root key that this "
                     "server does not have",
                     name);
    }
    if (rc != 0) {
        mem_wipe(out, sizeof *out);
    }
    return rc;
}

int master_keys_check(struct store *store, const char *name, bool wait,
                      struct err *err)
{
    struct opened o;
    int rc = find(store, name, 0, wait, &o, err);

    if (rc == 0) {
        mem_wipe(&o, sizeof o);
    }
    return rc;
}

int master_keys_wrap(struct store *store, const char *name, bool wait,
                     const uint8_t key[MASTER_KEY], uint32_t *number,
                     uint8_t out[MASTER_WRAPPED], struct err *err)
{
    static const uint8_t nonce[AEAD_NONCE] = {0}; /* the key seals once */
    uint8_t wrapping[AEAD_KEY], ad[AD_MAX];
    struct opened o;
    size_t ad_len;
    int rc = find(store, name, 0, wait, &o, err);

    if (rc == ERR_NOT_FOUND && wait && strcmp(name, MASTER_S3) == 0) {
        rc = master_keys_add(store, name, false, number, err);
        if (rc == 0 || rc == ERR_EXISTS) {
            rc = find(store, name, 0, wait, &o, err);
        }
    }
    if (rc != 0) {
        return rc;
    }
    *number = o.number;
    rng_bytes(out, MASTER_ID);
    derive(o.key, out, wrapping);
    ad_len = bind_to("", name, o.number, ad);
    aead_seal(wrapping, nonce, ad, ad_len, key, MASTER_KEY, out + MASTER_ID);
    mem_wipe(wrapping, sizeof wrapping);
    mem_wipe(&o, sizeof o);
    return 0;
}

int master_keys_open(struct store *store, const char *name, uint32_t number,
                     bool wait, const uint8_t wrapped[MASTER_WRAPPED],
                     uint8_t key[MASTER_KEY], struct err *err)
{
    static const uint8_t nonce[AEAD_NONCE] = {0};
    uint8_t wrapping[AEAD_KEY], ad[AD_MAX];
    struct opened o;
    size_t ad_len;
    int rc = find(store, name, number, wait, &o, err);

    if (rc != 0) {
        return rc;
    }
    derive(o.key, wrapped, wrapping);
    ad_len = bind_to("", name, number, ad);
    rc = aead_open(wrapping, nonce, ad, ad_len, wrapped + MASTER_ID,
                   MASTER_KEY + AEAD_TAG, key, err);
    mem_wipe(wrapping, sizeof wrapping);
    mem_wipe(&o, sizeof o);
    return rc;
}

int master_keys_derive(struct store *store, const char *name, uint32_t *number,
                       bool wait, const char *info, uint8_t out[MASTER_KEY],
                       struct err *err)
{
    struct opened o;
    int rc = find(store, name, *number, wait, &o, err);

    if (rc != 0) {
        return rc;
    }
    prim_hkdf_extract(NULL, 0, o.key, MASTER_KEY, out);
    prim_hkdf_expand(out, info, strlen(info), out, MASTER_KEY);
    *number = o.number;
    mem_wipe(&o, sizeof o);
    return 0;
}

/* ---- administration ---- */

/* The number that comes next, when all that is there can be opened: with a
 * wrong root key nothing is added. */
static int next_number(struct store *store, const char *name, bool rotate,
                       uint32_t *number, struct err *err)
{
    struct master_keys *k = store->master;
    const struct opened *o;
    struct rows rows;
    int rc;

    rc = fetch(store, false, &rows, err);
    if (rc != 0) {
        return rc;
    }
    pthread_mutex_lock(&k->mutex);
    install(k, &rows);
    o = search(k, name, 0);
    *number = o != NULL ? o->number + 1 : 1;
    for (size_t i = 0; i < k->count && rc == 0; i++) {
        if (!k->list[i].good) {
            rc = err_set(err, ERR_UNAVAILABLE,
                         "this server's root key cannot decrypt the key %s",
                         k->list[i].name);
        }
    }
    if (rc == 0 && rotate == (o == NULL)) {
        rc = err_set(
            err, rotate ? ERR_NOT_FOUND : ERR_EXISTS,
            rotate ? "there is no key %s" : "the key %s already exists", name);
    } else if (rc == 0 && o != NULL && o->disabled) {
        rc = err_set(err, ERR_DENIED, "the key %s is disabled", name);
    }
    pthread_mutex_unlock(&k->mutex);
    return rc;
}

int master_keys_add(struct store *store, const char *name, bool rotate,
                    uint32_t *number, struct err *err)
{
    uint8_t root[ROOT_KEY], key[MASTER_KEY], wrapped[ROW_WRAPPED];
    struct buf command = {0};
    int rc = next_number(store, name, rotate, number, err);

    if (rc != 0) {
        return rc;
    }
    if (!master_keys_root(store, root)) {
        return no_root(err);
    }
    rng_bytes(key, sizeof key);
    seal_row(root, name, *number, key, wrapped);
    mem_wipe(root, sizeof root);
    mem_wipe(key, sizeof key);
    command_master_key_put(&command, name, *number, wrapped, sizeof wrapped,
                           clock_real_ms());
    rc = meta_propose_wait(store->meta, &command, NULL, err);
    buf_free(&command);
    if (rc == ERR_PRECONDITION) {
        return err_set(err, ERR_DENIED, "the key %s is disabled", name);
    }
    return rc == ERR_MISMATCH
               ? err_set(err, ERR_UNAVAILABLE,
                         "the root key has just been changed; try again")
               : rc;
}

/* The list, sealed by @root, as rows; free(). NULL: a key cannot be opened. */
static struct meta_master_key *seal_all(const struct master_keys *k,
                                        const uint8_t root[ROOT_KEY],
                                        struct err *err)
{
    struct meta_master_key *rows = mem_calloc(k->count + 1, sizeof *rows);

    for (size_t i = 0; i < k->count; i++) {
        const struct opened *o = &k->list[i];
        if (!o->good) {
            err_set(err, ERR_UNAVAILABLE,
                    "this server's root key cannot decrypt the key %s",
                    o->name);
            free(rows);
            return NULL;
        }
        memcpy(rows[i].name, o->name, sizeof o->name);
        rows[i].number = o->number;
        rows[i].wrapped_len = ROW_WRAPPED;
        seal_row(root, o->name, o->number, o->key, rows[i].wrapped);
    }
    return rows;
}

int master_keys_rewrap(struct store *store, const uint8_t root[ROOT_KEY],
                       uint64_t revision, struct buf *command, struct err *err)
{
    struct master_keys *k = store->master;
    uint8_t from[ROOT_MARK], to[ROOT_MARK];
    struct meta_master_key *sealed;
    struct rows rows;
    int rc = fetch(store, false, &rows, err);

    if (rc != 0) {
        return rc;
    }
    pthread_mutex_lock(&k->mutex);
    install(k, &rows);
    sealed = seal_all(k, root, err);
    if (sealed != NULL) {
        root_key_mark(k->roots.key[k->wraps], from);
        root_key_mark(root, to);
        command_root_key(command, from, to, revision, sealed, k->count,
                         clock_real_ms());
    }
    pthread_mutex_unlock(&k->mutex);
    free(sealed);
    return sealed != NULL ? 0 : ERR_UNAVAILABLE;
}

int master_keys_disable(struct store *store, const char *name, bool disabled,
                        struct err *err)
{
    struct buf command = {0};
    int rc;

    command_master_key_state(&command, name, disabled);
    rc = meta_propose_wait(store->meta, &command, NULL, err);
    buf_free(&command);
    return rc;
}

/* Do the root keys open all that is there? */
static int judge_roots(const struct store *store, size_t roots, size_t keys,
                       const char *shut, struct err *err)
{
    char *source = root_source_text(store);
    int rc = 0;

    if (keys > 0 && roots == 0) {
        rc = err_set(err, ERR_NOT_FOUND,
                     "%s: the root key is missing, but the master keys are "
                     "encrypted with it. Restore it, or serve only unencrypted "
                     "objects with --master-key none",
                     source);
    } else if (shut[0] != '\0') {
        rc = err_set(
            err, ERR_MISMATCH,
            "%s: this root key cannot decrypt the master key %s, so the root "
            "key is outdated or belongs to another store. Provide the right "
            "root key, or serve only unencrypted objects with --master-key "
            "none",
            source, shut);
    }
    free(source);
    return rc;
}

int master_keys_begin(struct store *store, struct err *err)
{
    struct master_keys *k = store->master;
    char shut[META_MASTER_NAME_MAX + 1] = "";
    struct err why = {{0}};
    struct rows rows;
    uint32_t number;
    size_t roots, keys;
    int rc;

    if (root_source_is_none(store) ||
        (store->roles & (CLUSTER_ROLE_GATEWAY | CLUSTER_ROLE_META)) == 0) {
        return 0;
    }
    rc = fetch(store, false, &rows, &why);
    if (rc == 0) {
        pthread_mutex_lock(&k->mutex);
        install(k, &rows);
        roots = k->roots.count;
        keys = k->count;
        for (size_t i = 0; i < keys && shut[0] == '\0'; i++) {
            if (!k->list[i].good) {
                memcpy(shut, k->list[i].name, sizeof shut);
            }
        }
        pthread_mutex_unlock(&k->mutex);
        rc = judge_roots(store, roots, keys, shut, err);
        if (rc != 0 || keys > 0) {
            return rc;
        }
        if (roots == 0 && store->cluster == NULL) {
            rc = master_keys_load(store, true, &why);
        }
    }
    if (rc == 0) {
        rc = master_keys_add(store, MASTER_S3, false, &number, &why);
    }
    if (rc != 0 && rc != ERR_EXISTS) {
        log_errf(LOG_WARN, "could not create the default master key", "%s",
                 why.text);
    }
    return 0;
}
