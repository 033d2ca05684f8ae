#include "store/keys/master_keys.h"

#include <limits.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/rng.h"
#include "cluster/cluster.h"
#include "crypto/aead.h"
#include "crypto/prim.h"
#include "crypto/root_key.h"
#include "meta/propose.h"
#include "meta/restore/meta_rebuild.h"
#include "meta/tables/keys/command_master_key.h"
#include "meta/tables/users/meta_user.h"
#include "store/keys/root_source.h"
#include "store/store.h"

#define MASTER_AD "godwit master key 1"
#define OBJECT_INFO "godwit object key 1"
#define ROW_SEALED (AEAD_NONCE + MASTER_KEY + AEAD_TAG)
#define ROW_WRAPPED (ROOT_MARK + ROW_SEALED)
#define FETCH_AGAIN_MS 200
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
    size_t wraps;    /* the current one of them, unless @lost */
    bool lost;       /* none of them is the current root key */
    unsigned in_use; /* see struct master_roots */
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
    k->lost = false;
    k->in_use = UINT_MAX;
    k->known = false; /* whoever looks opens them anew, and finds what wraps */
    pthread_mutex_unlock(&k->mutex);
}

static int load(struct store *store, bool make, struct err *err)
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

/* A new key would not open the master keys of an existing catalogue, and would
 * be in the way of the right one. */
int master_keys_load(struct store *store, bool make, struct err *err)
{
    return load(store, make && !fs_has(store->options->data, "meta"), err);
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
    return err_set(err, ERR_UNAVAILABLE,
                   "this server has no root key; start it with that key or, if "
                   "the key is lost, run `godwit kms root rotate`");
}

/* ---- wrapping ---- */

bool master_key_name_valid(const char *name)
{
    return name_is_plain(name, "-_./", META_MASTER_NAME_MAX);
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

static bool open_row(const uint8_t root[ROOT_KEY],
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
    return aead_open(root, sealed, ad, len, sealed + AEAD_NONCE,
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

/* Returns the index of the root key that opens @row, or the number of keys. */
static size_t open_by_any(const struct root_keys *roots,
                          const struct meta_master_key *row, struct opened *o)
{
    size_t root = 0;

    while (root < roots->count && !open_row(roots->key[root], row, o->key)) {
        root++;
    }
    memcpy(o->name, row->name, sizeof o->name);
    o->number = row->number;
    o->disabled = row->disabled;
    o->good = root < roots->count;
    return root;
}

/* Makes the rows the list, opened. The mutex is held. */
static void install(struct master_keys *k, const struct rows *rows)
{
    size_t current = 0;
    bool has_s3 = false;

    drop_list(k);
    k->list = mem_calloc(rows->count > 0 ? rows->count : 1, sizeof *k->list);
    k->in_use = rows->count == 0;
    for (size_t i = 0; i < rows->count; i++) {
        struct opened *o = &k->list[k->count++];
        size_t root = open_by_any(&k->roots, &rows->items[i], o);
        bool is_s3 = strcmp(o->name, MASTER_S3) == 0;
        current = is_s3 || !has_s3 ? root : current;
        has_s3 = has_s3 || is_s3;
        k->in_use |= (unsigned)o->good << root;
    }
    k->lost = current == k->roots.count;
    k->wraps = k->lost ? 0 : current;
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
            free(rows.items);
        }
    }
    return rc;
}

/* Reads the newest rows, and returns with the mutex held unless it fails. Free
 * @rows->items. */
static int lock_newest(struct store *store, struct rows *rows, struct err *err)
{
    int rc = fetch(store, false, rows, err);

    if (rc == 0) {
        pthread_mutex_lock(&store->master->mutex);
        install(store->master, rows);
    }
    return rc;
}

static void unlock(struct store *store, struct rows *rows)
{
    pthread_mutex_unlock(&store->master->mutex);
    free(rows->items);
}

void master_keys_roots(const struct store *store, struct master_roots *out)
{
    struct master_keys *k = store->master;

    pthread_mutex_lock(&k->mutex);
    refresh(store, NULL); /* fails: as it was */
    *out = (struct master_roots){.keys = k->roots,
                                 .is_needed = k->count > 0,
                                 .has_current = k->roots.count > 0 && !k->lost,
                                 .current = k->wraps,
                                 .in_use = k->in_use};
    pthread_mutex_unlock(&k->mutex);
}

bool master_keys_root(const struct store *store, uint8_t out[ROOT_KEY])
{
    struct master_roots roots;
    bool there;

    master_keys_roots(store, &roots);
    there = roots.has_current;
    if (there) {
        memcpy(out, roots.keys.key[roots.current], ROOT_KEY);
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
    struct rows rows;
    int rc = lock_newest(store, &rows, err);

    if (rc == 0) {
        *found = copy_one(store->master, name, number, out);
        unlock(store, &rows);
    }
    return rc;
}

bool master_keys_is_readable(struct store *store, const char *name,
                             uint32_t number)
{
    struct opened o;
    bool found = false;

    find_here(store, name, number, &found, &o, NULL);
    found = found && o.good;
    mem_wipe(&o, sizeof o);
    return found;
}

/* A copy of one, even if it is disabled; wipe it. Waits for others only when it
 * @may. */
static int find_any(struct store *store, const char *name, uint32_t number,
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
    if (out->good) {
        return 0;
    }
    return !master_keys_has_root(store)
               ? no_root(err)
               : err_set(err, ERR_UNAVAILABLE,
                         "version %u of the key %s was encrypted with a root "
                         "key that this server does not have",
                         out->number, name);
}

static int find(struct store *store, const char *name, uint32_t number,
                bool may, struct opened *out, struct err *err)
{
    int rc;

    out->disabled = false;
    rc = find_any(store, name, number, may, out, err);
    if (out->disabled) {
        rc = err_set(err, ERR_DENIED, "the key %s is disabled", name);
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
        rc = master_keys_add(store, name, false, number, NULL, err);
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

/* Wipes @o, and returns its version. */
static uint32_t derive_for(struct opened *o, const char *info,
                           uint8_t out[MASTER_KEY])
{
    uint32_t number = o->number;

    prim_hkdf_extract(NULL, 0, o->key, MASTER_KEY, out);
    prim_hkdf_expand(out, info, strlen(info), out, MASTER_KEY);
    mem_wipe(o, sizeof *o);
    return number;
}

int master_keys_derive(struct store *store, const char *name, uint32_t *number,
                       bool wait, const char *info, uint8_t out[MASTER_KEY],
                       struct err *err)
{
    struct opened o;
    int rc = find(store, name, *number, wait, &o, err);

    if (rc == 0) {
        *number = derive_for(&o, info, out);
    }
    return rc;
}

int master_keys_derive_own(struct store *store, uint32_t *number, bool wait,
                           const char *info, uint8_t out[MASTER_KEY],
                           struct err *err)
{
    struct opened o;
    int rc = find_any(store, MASTER_S3, *number, wait, &o, err);

    if (rc == 0) {
        *number = derive_for(&o, info, out);
    }
    return rc;
}

bool master_key_derive_row(const struct root_keys *roots,
                           const struct meta_master_key *row, const char *info,
                           uint8_t out[MASTER_KEY])
{
    struct opened o;

    return open_by_any(roots, row, &o) < roots->count &&
           derive_for(&o, info, out) != 0;
}

/* ---- administration ---- */

/* Gets the number that comes next. With a wrong root key nothing is added. */
static int next_number(struct store *store, const char *name, bool rotate,
                       uint32_t *number, struct err *err)
{
    const struct opened *o;
    struct rows rows;
    int rc = lock_newest(store, &rows, err);

    if (rc != 0) {
        return rc;
    }
    o = search(store->master, name, 0);
    *number = o != NULL ? o->number + 1 : 1;
    if (store->master->lost) {
        rc = no_root(err);
    } else if (rotate == (o == NULL)) {
        rc = err_set(
            err, rotate ? ERR_NOT_FOUND : ERR_EXISTS,
            rotate ? "there is no key %s" : "the key %s already exists", name);
    } else if (o != NULL && o->disabled) {
        rc = err_set(err, ERR_DENIED, "the key %s is disabled", name);
    }
    unlock(store, &rows);
    return rc;
}

static int add_version(struct store *store, const uint8_t root[ROOT_KEY],
                       const char *name, uint32_t number,
                       const struct command_actor *by, struct err *err)
{
    uint8_t key[MASTER_KEY], wrapped[ROW_WRAPPED];
    struct buf command = {0};
    int rc;

    rng_bytes(key, sizeof key);
    seal_row(root, name, number, key, wrapped);
    mem_wipe(key, sizeof key);
    COMMAND(&command, MASTER_KEY_PUT, .name = bytes_of(name), .number = number,
            .wrapped = bytes_at(wrapped, sizeof wrapped),
            .time_ms = clock_real_ms());
    command_add_actor(&command, 0, by);
    rc = propose_and_free(store->meta, &command, err);
    if (rc == ERR_PRECONDITION) {
        return err_set(err, ERR_DENIED, "the key %s is disabled", name);
    }
    return rc == ERR_MISMATCH
               ? err_set(err, ERR_UNAVAILABLE,
                         "the root key has just been changed; try again")
               : rc;
}

int master_keys_add(struct store *store, const char *name, bool rotate,
                    uint32_t *number, const struct command_actor *by,
                    struct err *err)
{
    uint8_t root[ROOT_KEY];
    int rc = next_number(store, name, rotate, number, err);

    if (rc != 0) {
        return rc;
    }
    if (!master_keys_root(store, root)) {
        return no_root(err);
    }
    rc = add_version(store, root, name, *number, by, err);
    mem_wipe(root, sizeof root);
    return rc;
}

/* "s3" comes first, so that nothing else depends on a root key that has not
 * become the current one. */
int master_keys_renew(struct store *store, const uint8_t root[ROOT_KEY],
                      const struct command_actor *by, struct err *err)
{
    const struct opened *s3;
    uint32_t number;
    struct rows rows;
    int rc = lock_newest(store, &rows, err);

    if (rc != 0) {
        return rc;
    }
    s3 = search(store->master, MASTER_S3, 0);
    number = s3 != NULL ? s3->number + 1 : 1;
    pthread_mutex_unlock(&store->master->mutex);
    rc = add_version(store, root, MASTER_S3, number, by, err);
    for (size_t i = 0; i < rows.count && rc == 0; i++) {
        const struct meta_master_key *row = &rows.items[i];
        bool newest =
            i + 1 == rows.count || strcmp(row->name, row[1].name) != 0;
        if (newest && !row->disabled &&
            !master_keys_is_readable(store, row->name, 0)) {
            rc = add_version(store, root, row->name, row->number + 1, by, err);
        }
    }
    free(rows.items);
    return rc;
}

static void encode_root_key(struct buf *out, const uint8_t *from,
                            const uint8_t *to, uint64_t revision,
                            const struct rows *rows)
{
    struct command_rewrapped *keys = mem_calloc(rows->count + 1, sizeof *keys);

    for (size_t i = 0; i < rows->count; i++) {
        const struct meta_master_key *k = &rows->items[i];
        keys[i] = (struct command_rewrapped){
            .name = bytes_of(k->name),
            .number = k->number,
            .wrapped = bytes_at(k->wrapped, k->wrapped_len)};
    }
    COMMAND(out, ROOT_KEY, .from = from, .to = to, .revision = revision,
            .time_ms = clock_real_ms(),
            .keys = COMMAND_LIST(keys, rows->count));
    free(keys);
}

int master_keys_rewrap(struct store *store, const uint8_t root[ROOT_KEY],
                       uint64_t revision, struct buf *command, struct err *err)
{
    struct master_keys *k = store->master;
    struct meta_root_key last = {.entry = 0};
    uint8_t to[ROOT_MARK];
    struct rows rows;
    int rc = meta_root_key(store->meta, &last, err);

    if (rc == 0 || rc == ERR_NOT_FOUND) {
        rc = lock_newest(store, &rows, err);
    }
    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < k->count; i++) {
        const struct opened *o = &k->list[i];
        if (o->good) {
            rows.items[i].wrapped_len = ROW_WRAPPED;
            seal_row(root, o->name, o->number, o->key, rows.items[i].wrapped);
        }
    }
    if (!k->lost) { /* so that a rotation beside this one is noticed */
        root_key_mark(k->roots.key[k->wraps], last.mark);
    }
    root_key_mark(root, to);
    encode_root_key(command, last.mark, to, revision, &rows);
    unlock(store, &rows);
    return 0;
}

int master_keys_disable(struct store *store, const char *name, bool disabled,
                        const struct command_actor *by, struct err *err)
{
    struct buf command = {0};

    COMMAND(&command, MASTER_KEY_STATE, .name = bytes_of(name),
            .disabled = disabled);
    command_add_actor(&command, 0, by);
    return propose_and_free(store->meta, &command, err);
}

/* ---- at the start ---- */

/* Returns true if @row says that the current root key wraps it. The mutex is
 * held. */
static bool has_current_mark(const struct master_keys *k,
                             const struct meta_master_key *row)
{
    uint8_t mark[ROOT_MARK];

    root_key_mark(k->roots.key[k->wraps], mark);
    return row->wrapped_len == ROW_WRAPPED &&
           memcmp(row->wrapped, mark, ROOT_MARK) == 0;
}

/* Do the root keys open all that they should? The mutex is held. */
static int judge_roots(const struct store *store, const struct rows *rows,
                       struct err *err)
{
    static const char if_lost[] =
        "If it is lost, start with --master-key none and run `godwit kms root "
        "rotate`";
    const struct master_keys *k = store->master;
    char *source = root_source_text(store), *own = root_source_own(store);
    int rc = 0;

    for (size_t i = 0; i < k->count && rc == 0; i++) {
        if (k->roots.count == 0) {
            rc = err_set(err, ERR_NOT_FOUND,
                         "%s: the root key is missing. Restore it, or pass the "
                         "option that provides it%s. %s",
                         source,
                         store->cluster != NULL
                             ? ", or first start a server that has this file"
                             : "",
                         if_lost);
        } else if (!k->list[i].good &&
                   (k->lost || has_current_mark(k, &rows->items[i]))) {
            rc = err_set(err, ERR_MISMATCH,
                         "%s: this root key cannot decrypt the master key %s. "
                         "%s. %s",
                         source, k->list[i].name,
                         store->cluster != NULL && own != NULL
                             ? "Move it away to get the other servers' key"
                             : "Provide the right one",
                         if_lost);
        }
    }
    free(source);
    free(own);
    return rc;
}

static int judge_start(struct store *store, struct err *err)
{
    struct rows rows;
    struct err why = {{0}};
    int rc = lock_newest(store, &rows, &why);

    if (rc != 0) {
        log_errf(LOG_WARN, "could not read the master keys", "%s", why.text);
        return 0;
    }
    rc = judge_roots(store, &rows, err);
    unlock(store, &rows);
    return rc;
}

/* The other servers may be starting, too. */
static void fetch_roots(struct store *store, struct root_keys *out)
{
    struct buf keys = {0};
    struct err why = {{0}};
    int rc;

    while ((rc = cluster_fetch_root_keys(store->cluster, &keys, &why)) != 0 &&
           rc != ERR_PRECONDITION && cluster_is_starting(store->cluster)) {
        clock_sleep_ms(FETCH_AGAIN_MS);
    }
    if (rc != 0) {
        log_errf(LOG_WARN, "no other server gave the root key", "%s", why.text);
    }
    for (size_t at = 0; at + ROOT_KEY <= keys.len; at += ROOT_KEY) {
        root_keys_add(out, keys.data + at);
    }
    buf_wipe(&keys);
}

/* The keys are stored only if they open the master keys. Those in the file stay
 * in front, so that a restore can be undone until the next rotation. */
static int get_from_others(struct store *store, const char *path,
                           struct err *err)
{
    struct root_keys roots = {.count = 0};
    int rc = root_keys_load(path, NULL, &roots, err);
    size_t had = roots.count;

    if (rc != 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    fetch_roots(store, &roots);
    master_keys_use(store, &roots);
    rc = judge_start(store, err);
    if (rc == 0 && roots.count > had && (had > 0 || fs_lacks(path))) {
        rc = root_keys_save(path, &roots, err);
        log_line(LOG_WARN, "the root key was missing; another server gave it",
                 "path", path, NULL);
    }
    mem_wipe(&roots, sizeof roots);
    return rc;
}

/* A catalogue that was set aside explains a key that does not fit. Without one,
 * the key may be another store's, which a rotation here would destroy. */
static bool has_rejoined(const struct store *store)
{
    char *dir = mem_printf("%s/meta", store->options->data), *aside = NULL;
    bool found = meta_find_aside(dir, &aside, NULL) == 0 && aside != NULL;

    free(aside);
    free(dir);
    return found;
}

/* Does nothing unless the catalogue certainly has no master key. */
static void make_first_keys(struct store *store)
{
    size_t others = 0, silent;
    struct err why = {{0}};
    struct rows rows;
    uint32_t number;
    int rc = lock_newest(store, &rows, &why);

    if (rc == 0) {
        unlock(store, &rows);
    }
    if (rc != 0 || rows.count > 0) {
        return;
    }
    if (store->cluster != NULL) {
        cluster_count(store->cluster, &others, &silent);
    }
    if (!master_keys_has_root(store) && others == 0) {
        rc = load(store, true, &why);
    }
    if (rc == 0) {
        rc = master_keys_add(store, MASTER_S3, false, &number, NULL, &why);
    }
    if (rc != 0 && rc != ERR_EXISTS) {
        log_errf(LOG_WARN, "could not create the default master key", "%s",
                 why.text);
    }
}

int master_keys_begin(struct store *store, struct err *err)
{
    char *own;
    int rc;

    if (root_source_is_none(store) ||
        (store->roles & (CLUSTER_ROLE_GATEWAY | CLUSTER_ROLE_META)) == 0) {
        return 0;
    }
    own = root_source_own(store);
    rc = judge_start(store, err);
    if (store->cluster != NULL && own != NULL &&
        (rc == ERR_NOT_FOUND || (rc == ERR_MISMATCH && has_rejoined(store)))) {
        rc = get_from_others(store, own, err);
    }
    if (rc == 0) {
        make_first_keys(store);
    }
    free(own);
    return rc;
}
