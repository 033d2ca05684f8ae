#include "store/identity/access.h"

#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/threads/lane.h"
#include "client/credentials.h"
#include "fleet/agent_needs.h"
#include "fleet/handover.h"
#include "meta/propose.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/history/meta_access_origin.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/meta_user.h"
#include "meta/tables/users/user_row.h"
#include "policy/iam_record.h"
#include "store/documents/owner_id.h"
#include "store/identity/accounts.h"
#include "store/identity/key_terms.h"
#include "store/identity/person_keys.h"
#include "store/identity/user_names.h"
#include "store/identity/user_policy.h"
#include "store/keys/secret.h"
#include "store/store.h"

_Static_assert(META_ACCESS_KEY_MAX <= ACL_NAME_MAX, "whoever asks can own");

/* Each name has one place; another name that has it too is read again. */
#define PLACES 512
#define DEVICE_PLACES 8192 /* fleets are larger than what people use */

struct place {
    char name[META_ACCESS_KEY_MAX + 1]; /* "": none */
    uint64_t revision;
    int rc;             /* 0, or why there is none of that name */
    struct counted *it; /* NULL unless rc is 0 */
};

struct root_key {
    char access_key[META_ACCESS_KEY_MAX + 1];
    struct access_user *user;
};

struct root_keys {
    uint64_t version;
    struct root_key keys[ACCESS_ROOT_KEYS];
    size_t count;
};

/* What one I/O loop knows, or all other threads (base/threads/lane.h): each
 * reads it by itself, so that they do not even share a count of references. */
struct lane {
    pthread_mutex_t mutex; /* guards all */
    struct root_keys root; /* a copy of that of struct access */
    /* A client chooses the name that is looked up in @users, and a role has
     * no secret. So roles must never be found there. */
    struct place users[PLACES], roles[PLACES], buckets[PLACES];
};

struct access {
    char first_name[META_ACCESS_KEY_MAX + 1]; /* of root, until ... */
    char root_name[META_USER_MAX + 1];        /* ... the catalogue has one */
    atomic_bool root_named;                   /* it has, and root has it */
    atomic_ullong looked;  /* 1 + the revision of a catalogue without one */
    atomic_ullong open_at; /* 1 + a revision that is known to admit everybody */
    atomic_bool root_has_terms; /* a configured key of root has a row */
    atomic_ullong root_version; /* that of @root */
    pthread_mutex_t mutex;      /* guards: */
    struct root_keys root;
    struct place devices[DEVICE_PLACES];
    struct lane lanes[LANES];
};

static struct lane *lane_of(const struct store *store)
{
    return &store->access->lanes[lane_of_thread()];
}

static struct place *place_of(struct place *places, size_t count,
                              const char *name)
{
    uint64_t h = 1469598103934665603u; /* FNV-1a */

    for (const char *p = name; *p != '\0'; p++) {
        h = (h ^ (uint8_t)*p) * 1099511628211u;
    }
    return &places[(h ^ h >> 32) % count];
}

static struct counted *share(struct counted *it)
{
    if (it != NULL) {
        atomic_fetch_add(&it->refs, 1);
    }
    return it;
}

/* What is kept under @name, or is by @read; what it is not told is not kept.
 * @absent: the failure that says that there is none. */
static int look_up(struct store *store, pthread_mutex_t *mutex,
                   struct place *places, size_t count, const char *name,
                   int (*read)(struct store *store, const char *name,
                               struct counted **out, struct err *err),
                   void (*drop)(struct counted *it), int absent,
                   struct counted **out, struct err *err)
{
    /* Both only grow, so their sum changes whenever either does. */
    uint64_t revision = meta_access_revision(store->meta) +
                        atomic_load(&store->access->root_version);
    struct place *p = place_of(places, count, name);
    struct counted *it = NULL;
    bool known;
    int rc;

    pthread_mutex_lock(mutex);
    known = p->revision == revision && strcmp(p->name, name) == 0;
    rc = p->rc;
    *out = known ? share(p->it) : NULL;
    pthread_mutex_unlock(mutex);
    if (known) {
        return rc == 0 ? 0 : err_set(err, rc, "%s", err_text(rc));
    }
    rc = read(store, name, &it, err);
    if (rc != 0 && rc != absent) {
        return rc;
    }
    *out = share(it);
    pthread_mutex_lock(mutex);
    if (p->it != NULL) {
        drop(p->it);
    }
    snprintf(p->name, sizeof p->name, "%s", name);
    p->revision = revision;
    p->rc = rc;
    p->it = it;
    pthread_mutex_unlock(mutex);
    return rc;
}

static void user_drop(struct counted *it)
{
    struct access_user *u = LIST_OF(it, struct access_user, counted);

    if (atomic_fetch_sub(&it->refs, 1) == 1) {
        iam_free(u->policy);
        iam_free(u->account_policy);
        iam_free(u->key_policy);
        iam_list_free(&u->tags);
        json_tree_free(u->handed_over);
        mem_wipe(u->secret_key, strlen(u->secret_key));
        free(u->secret_key);
        free(u);
    }
}

void access_user_free(struct access_user *u)
{
    if (u != NULL) {
        user_drop(&u->counted);
    }
}

bool access_only_adds(const struct access_user *u, const char *bucket,
                      const char *key)
{
    return u != nullptr && u->handed_over != nullptr && key != nullptr &&
           handover_is_former(json_tree_root(u->handed_over), bucket, key);
}

static void bucket_drop(struct counted *it)
{
    access_bucket_free(LIST_OF(it, struct access_bucket, counted));
}

struct access *access_new(void)
{
    struct access *a = mem_alloc(sizeof *a);

    CHECK(pthread_mutex_init(&a->mutex, NULL) == 0);
    for (unsigned i = 0; i < LANES; i++) {
        CHECK(pthread_mutex_init(&a->lanes[i].mutex, NULL) == 0);
    }
    return a;
}

static void root_keys_free(struct root_keys *root)
{
    for (size_t i = 0; i < root->count; i++) {
        access_user_free(root->keys[i].user);
        root->keys[i].user = NULL;
    }
    root->count = 0;
}

static void places_free(struct place *places, size_t count,
                        void (*drop)(struct counted *it))
{
    for (size_t i = 0; i < count; i++) {
        if (places[i].it != NULL) {
            drop(places[i].it);
        }
    }
}

void access_free(struct access *a)
{
    if (a == NULL) {
        return;
    }
    for (unsigned i = 0; i < LANES; i++) {
        struct lane *l = &a->lanes[i];
        places_free(l->users, PLACES, user_drop);
        places_free(l->roles, PLACES, user_drop);
        places_free(l->buckets, PLACES, bucket_drop);
        root_keys_free(&l->root);
        pthread_mutex_destroy(&l->mutex);
    }
    places_free(a->devices, DEVICE_PLACES, user_drop);
    root_keys_free(&a->root);
    pthread_mutex_destroy(&a->mutex);
    free(a);
}

/* ---- users ---- */

void access_account(const char *name, char out[13])
{
    char id[65], digits[11]; /* of the id, as a number */

    owner_id(name, id);
    snprintf(digits, sizeof digits, "%.10s", id);
    snprintf(out, 13, "%012llu", strtoull(digits, NULL, 16) % 1000000000000ull);
}

void access_arn(const char *account, const char *type, const char *path,
                const char *name, char out[ACCESS_ARN_MAX])
{
    snprintf(out, ACCESS_ARN_MAX, "arn:aws:iam::%.12s:%.13s%.512s%.255s",
             account, type, path, name);
}

static void set_short_arn(struct access_user *u, const char *name)
{
    snprintf(u->short_arn, sizeof u->short_arn, "arn:aws:iam:::user/%.80s",
             name);
}

static struct access_user *user_new(const char *name, const char *secret_key,
                                    bool root)
{
    struct access_user *u = mem_alloc(sizeof *u);

    atomic_store(&u->counted.refs, 1);
    u->root = root;
    snprintf(u->name, sizeof u->name, "%s", name);
    snprintf(u->owner, sizeof u->owner, "%s", name);
    u->short_name = u->name;
    u->secret_key = mem_strdup(secret_key);
    owner_id(name, u->canonical_id);
    access_account(name, u->account);
    memcpy(u->id, u->canonical_id, sizeof u->id);
    access_arn(u->account, "user", "/", name, u->arn);
    set_short_arn(u, name);
    return u;
}

/* ---- root ---- */

static struct access_user *root_new(const char *name, const char *secret_key)
{
    struct access_user *u = user_new(name, secret_key, true);

    strcpy(u->id, u->account);
    snprintf(u->arn, sizeof u->arn, "arn:aws:iam::%s:root", u->account);
    return u;
}

/* Let the key @k have this secret, and root's present name. The mutex is held.
 */
static void renew_root(const struct access *a, struct root_key *k,
                       const char *secret_key)
{
    const char *name =
        atomic_load(&a->root_named) ? a->root_name : a->first_name;
    struct access_user *old = k->user;

    k->user = root_new(name, secret_key);
    access_user_free(old);
}

void access_set_root(struct access *a, const struct credentials *keys,
                     size_t count)
{
    CHECK(count > 0 && count <= ACCESS_ROOT_KEYS);
    pthread_mutex_lock(&a->mutex);
    if (a->root.count == 0) {
        snprintf(a->first_name, sizeof a->first_name, "%s",
                 keys[count - 1].access_key); /* others take its place */
    }
    for (size_t i = 0; i < count; i++) {
        struct root_key *k = &a->root.keys[i];
        snprintf(k->access_key, sizeof k->access_key, "%s", keys[i].access_key);
        renew_root(a, k, keys[i].secret_key);
    }
    for (size_t i = count; i < a->root.count; i++) {
        access_user_free(a->root.keys[i].user);
        a->root.keys[i].user = NULL;
    }
    a->root.count = count;
    atomic_store(&a->root_version, ++a->root.version);
    pthread_mutex_unlock(&a->mutex);
}

/* Root has the name that the catalogue says, once it says one. */
static void learn_root_name(const struct store *store)
{
    struct access *a = store->access;
    uint64_t revision;

    if (atomic_load(&a->root_named) || !atomic_load(&store->ready)) {
        return;
    }
    revision = meta_access_revision(store->meta);
    if (atomic_load(&a->looked) == revision + 1) {
        return;
    }
    pthread_mutex_lock(&a->mutex);
    if (!atomic_load(&a->root_named) &&
        meta_root_account_local(store->meta, a->root_name, NULL) == 0) {
        atomic_store(&a->root_named, true);
        for (size_t i = 0; i < a->root.count; i++) {
            struct root_key *k = &a->root.keys[i];
            renew_root(a, k, k->user->secret_key);
        }
        atomic_store(&a->root_version, ++a->root.version);
    }
    pthread_mutex_unlock(&a->mutex);
    atomic_store(&a->looked, revision + 1);
}

const char *access_root_name(const struct store *store)
{
    const struct access *a = store->access;

    learn_root_name(store);
    return atomic_load(&a->root_named) ? a->root_name : a->first_name;
}

/* The lane's copy is that of now. Its mutex is held. */
static void copy_root(struct access *a, struct root_keys *copy)
{
    if (copy->version == atomic_load(&a->root_version)) {
        return;
    }
    root_keys_free(copy);
    pthread_mutex_lock(&a->mutex);
    *copy = a->root;
    for (size_t i = 0; i < copy->count; i++) {
        copy->keys[i].user = NULL;
        renew_root(a, &copy->keys[i], a->root.keys[i].user->secret_key);
    }
    pthread_mutex_unlock(&a->mutex);
}

/* @access_key NULL: the newest. NULL: it is not root's. */
static struct access_user *find_root(const struct store *store,
                                     const char *access_key)
{
    struct lane *l = lane_of(store);
    struct counted *it = NULL;

    learn_root_name(store);
    pthread_mutex_lock(&l->mutex);
    copy_root(store->access, &l->root);
    for (size_t i = 0; i < l->root.count && it == NULL; i++) {
        if (access_key == NULL ||
            strcmp(l->root.keys[i].access_key, access_key) == 0) {
            it = share(&l->root.keys[i].user->counted);
        }
    }
    pthread_mutex_unlock(&l->mutex);
    return it != NULL ? LIST_OF(it, struct access_user, counted) : NULL;
}

size_t access_root_keys(struct access *a, struct credentials *out)
{
    size_t count;

    pthread_mutex_lock(&a->mutex);
    count = a->root.count;
    for (size_t i = 0; i < count; i++) {
        out[i] = (struct credentials){
            .access_key = mem_strdup(a->root.keys[i].access_key),
            .secret_key = mem_strdup(a->root.keys[i].user->secret_key)};
    }
    pthread_mutex_unlock(&a->mutex);
    return count;
}

struct access_user *access_root(const struct store *store)
{
    return find_root(store, NULL);
}

bool access_is_configured(const struct store *store, const char *access_key)
{
    struct access_user *u = find_root(store, access_key);

    access_user_free(u);
    return u != NULL;
}

bool access_is_root(const struct store *store, const char *text)
{
    return access_is_configured(store, text) ||
           strcmp(access_root_name(store), text) == 0;
}

void access_keep_root(const struct store *store)
{
    const char *name = access_root_name(store);

    if (!atomic_load(&store->access->root_named)) {
        /* This is refused if another server was faster. */
        PROPOSE(store->meta, NULL, ROOT_ACCOUNT, .name = bytes_of(name),
                .time_ms = clock_real_ms());
    }
}

/* ---- who is no root ---- */

int access_admit_others(const struct store *store, struct err *err)
{
    const uint64_t revision = meta_access_revision(store->meta);
    enum access_origin origin;

    if (atomic_load(&store->access->open_at) == revision + 1) {
        return 0;
    }
    if (!atomic_load(&store->ready)) {
        return err_set(err, ERR_UNAVAILABLE, "the server is starting");
    }
    const int rc = meta_access_origin(store->meta, &origin, err);
    if (rc != 0) {
        return rc;
    }
    if (access_origin_admits_only_root(origin)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "the store was restored, and admits only root until an "
                       "operator runs godwit catalogue resume");
    }
    atomic_store(&store->access->open_at, revision + 1);
    return 0;
}

/* What policies know as aws:PrincipalTag/KEY, whatever the case of KEY. */
static void take_tags(const struct iam_record *record, struct access_user *u)
{
    const struct iam_list *l = &record->about;

    for (size_t i = 0; i < l->count; i++) {
        if (text_starts(l->entries[i].name, IAM_TAG)) {
            struct buf name = {0};
            buf_printf(&name, "aws:principaltag/%s%c",
                       l->entries[i].name + strlen(IAM_TAG), '\0');
            text_lower((char *)name.data);
            iam_list_put(&u->tags, (char *)name.data, l->entries[i].text);
            buf_free(&name);
        }
    }
}

/* Makes @u belong to the account that its name begins with. */
static int take_owner(const struct store *store, struct access_user *u,
                      struct err *err)
{
    int rc = accounts_owner(store, u->name, u->owner, err);

    owner_id(u->owner, u->canonical_id);
    access_account(u->owner, u->account);
    return rc;
}

/* @u is the account @row itself. */
static int take_account(const struct store *store, const struct meta_user *row,
                        struct access_user *u, struct err *err)
{
    struct meta_account terms;
    int rc = accounts_read(store, row->name, &terms, err);

    if (rc == 0) {
        rc = take_owner(store, u, err);
    }
    memcpy(u->id, u->canonical_id, sizeof u->id);
    access_arn(u->account, "user", "/", row->name, u->arn);
    u->confined = terms.kind == META_ACCOUNT_TENANT;
    return rc == 0 ? user_policy_read(
                         store, row, NULL,
                         u->confined ? &u->account_policy : &u->policy, err)
                   : rc;
}

/* The policy of an account binds its members, whatever its kind. */
static int take_account_policy(const struct store *store, struct access_user *u,
                               struct err *err)
{
    char *name = mem_strndup(u->owner, owner_account_len(u->owner));
    struct meta_user row = {.policy = NULL};
    int rc = meta_user_local(store->meta, name, &row, err);

    if (rc == 0) {
        rc = user_policy_read(store, &row, NULL, &u->account_policy, err);
    }
    meta_user_free(&row);
    free(name);
    return rc;
}

/* @u, called @row->name, is a user of an account. ERR_NOT_FOUND: its key is not
 * active. */
static int take_member(const struct store *store, const struct meta_user *row,
                       const char *access_key, struct access_user *u,
                       struct err *err)
{
    const char *slash = strchr(row->name, '/');
    struct iam_record record;
    int rc = iam_record_read(row->policy, row->policy_len, &record, err);

    if (rc == 0 && iam_record_is_disabled(&record)) {
        rc = err_set(err, ERR_NOT_FOUND, "the user is disabled");
    } else if (rc == 0 && iam_list_find(&record.inactive, access_key) != NULL) {
        rc = err_set(err, ERR_NOT_FOUND, "the access key is not active");
    }
    if (rc == 0) {
        rc = user_policy_read(store, row, &record, &u->policy, err);
    }
    const char *renamed = iam_list_find(&record.about, USER_NAMES_RENAMED);
    uint64_t renamed_ms = 0;
    if (renamed != NULL && text_u64(renamed, &renamed_ms)) {
        u->created_ms = larger_u64(u->created_ms, renamed_ms);
    }
    u->member = true;
    u->confined = slash != row->name;
    u->imported = iam_list_find(&record.about, IAM_IMPORTED) != NULL;
    if (rc == 0) {
        rc = take_owner(store, u, err);
    }
    if (rc == 0 && u->confined) {
        rc = take_account_policy(store, u, err);
    }
    if (rc == 0) {
        u->short_name = u->name + (slash + 1 - row->name);
        snprintf(u->id, sizeof u->id, "%s", record.id);
        take_tags(&record, u);
        if (text_starts(u->short_name, IAM_ROLE)) {
            u->short_name += strlen(IAM_ROLE);
            u->role = true;
        }
        access_arn(u->account, u->role ? "role" : "user", record.path,
                   u->short_name, u->arn);
        u->short_arn[0] = '\0';
    }
    if (rc == 0 && u->imported) {
        rc = user_names_has_alias(store, row->name, &u->has_alias, err);
    }
    if (u->has_alias) {
        set_short_arn(u, u->short_name);
    }
    iam_record_free(&record);
    return rc;
}

/* Returns ERR_NOT_FOUND if the key is disabled, or needs a configured secret
 * that this server does not have. */
static int take_terms(const struct meta_key *key, bool configured,
                      struct access_user *u, struct err *err)
{
    struct key_terms terms;
    int rc = key_terms_read(key->terms, &terms, err);

    if (rc == 0 && (terms.disabled || (terms.configured && !configured))) {
        rc = err_set(err, ERR_NOT_FOUND, "the access key is not active");
    }
    if (rc == 0 && terms.policy != NULL) {
        rc = iam_read(IAM_IDENTITY, NULL, terms.policy, strlen(terms.policy),
                      &u->key_policy, err);
    }
    u->key_is_stored = true;
    u->created_ms = configured ? 0 : larger_u64(u->created_ms, key->created_ms);
    if (u->key_expires_ms == 0 ||
        key_has_expired(terms.expires_ms, u->key_expires_ms)) {
        u->key_expires_ms = terms.expires_ms; /* the earlier of the two */
    }
    atomic_store(&u->key_used_ms, key->used_ms);
    key_terms_free(&terms);
    return rc;
}

static int take_secret(struct store *store, const struct meta_key *key,
                       struct access_user *u, struct err *err)
{
    struct secret secret;
    int rc = secret_read(store, META_SECRET_OF_KEY, key->access_key,
                         key->stored_secret, &secret, err);

    if (rc == 0) {
        free(u->secret_key);
        u->secret_key = mem_strdup(secret.text);
    }
    mem_wipe(&secret, sizeof secret);
    return rc;
}

/* @configured is root, if this server's configuration has the key; or NULL. */
static int user_of_key(struct store *store, const struct meta_key *key,
                       const struct meta_user *row,
                       const struct access_user *configured,
                       struct counted **out, struct err *err)
{
    struct access_user *u;
    int rc = 0;

    if (strcmp(key->user, META_ROOT_USER) == 0) {
        u = root_new(access_root_name(store),
                     configured != NULL ? configured->secret_key : "");
    } else if (person_keys_is_row(key->user)) {
        rc = person_keys_user(store, key->user, &u, err);
        if (rc != 0) {
            return rc;
        }
    } else {
        u = user_new(row->name, "", false);
        rc = user_row_is_account(row->name)
                 ? take_account(store, row, u, err)
                 : take_member(store, row, key->access_key, u, err);
    }
    if (rc == 0) {
        rc = take_terms(key, configured != NULL, u, err);
    }
    if (rc == 0 && configured == NULL && take_secret(store, key, u, err) != 0) {
        access_user_free(u); /* the job "secrets" raises an alarm */
        return ERR_UNAVAILABLE;
    }
    if (rc == 0) {
        *out = &u->counted;
        return 0;
    }
    if (rc != ERR_NOT_FOUND) { /* not as if it had none, which allows more */
        log_errf(LOG_ERROR, "could not load a user's policy", "%s: %s", u->name,
                 err->text);
    }
    access_user_free(u);
    return rc == ERR_IO ? rc : ERR_NOT_FOUND;
}

/* A configured key of root needs no row, but obeys the terms of one. */
static int user_read(struct store *store, const char *access_key,
                     struct counted **out, struct err *err)
{
    struct access_user *configured = find_root(store, access_key);
    struct meta_user row = {.policy = NULL};
    struct meta_key key = {.terms = NULL};
    int rc = meta_key_local(store->meta, access_key, &key, &row, err);

    if (configured != NULL &&
        (rc == ERR_NOT_FOUND ||
         (rc == 0 && strcmp(key.user, META_ROOT_USER) != 0))) {
        *out = share(&configured->counted);
        rc = 0;
    } else if (rc == 0) {
        if (configured != NULL) {
            atomic_store(&store->access->root_has_terms, true);
        }
        rc = user_of_key(store, &key, &row, configured, out, err);
    }
    meta_key_free(&key);
    meta_user_free(&row);
    access_user_free(configured);
    return rc;
}

int access_user(struct store *store, const char *access_key,
                struct access_user **out, struct err *err)
{
    struct lane *l = lane_of(store);
    struct counted *it = NULL;
    int rc;

    if (!atomic_load(&store->ready)) {
        rc = err_set(err, ERR_UNAVAILABLE, "the server is starting");
    } else if (strlen(access_key) > META_ACCESS_KEY_MAX) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no such access key");
    } else {
        rc = look_up(store, &l->mutex, l->users, PLACES, access_key, user_read,
                     user_drop, ERR_NOT_FOUND, &it, err);
    }
    if (rc != 0) { /* root must get in while the catalogue is unreadable */
        *out =
            rc != ERR_NOT_FOUND && !atomic_load(&store->access->root_has_terms)
                ? find_root(store, access_key)
                : NULL;
        return *out != NULL ? 0 : rc;
    }
    *out = LIST_OF(it, struct access_user, counted);
    if ((*out)->key_expires_ms != 0 && /* spares most the clock */
        key_has_expired((*out)->key_expires_ms, clock_real_ms())) {
        access_user_free(*out);
        *out = NULL;
        rc = err_set(err, ERR_NOT_FOUND, "the access key has expired");
    }
    return rc;
}

/* Is @row that of an account, a user or a role? */
static bool is_principal(const char *row)
{
    return strchr(row, ':') == NULL ||
           text_starts(row + strcspn(row, "/:"), "/" IAM_ROLE);
}

int access_named(const struct store *store, const char *name,
                 struct access_user **out, struct err *err)
{
    struct meta_user row = {.policy = NULL};
    struct access_user *u;
    int rc = is_principal(name)
                 ? meta_user_local(store->meta, name, &row, err)
                 : err_set(err, ERR_NOT_FOUND, "this is not a user or role");

    if (rc != 0) {
        return rc;
    }
    u = user_new(row.name, "", false);
    u->created_ms = row.created_ms;
    rc = user_row_is_account(name) ? take_account(store, &row, u, err)
                                   : take_member(store, &row, "", u, err);
    meta_user_free(&row);
    if (rc == 0) {
        *out = u;
        return 0;
    }
    if (rc != ERR_NOT_FOUND) {
        log_errf(LOG_ERROR, "could not load a policy", "%s: %s", name,
                 err != NULL ? err->text : err_text(rc));
    }
    access_user_free(u);
    return rc == ERR_IO ? rc : ERR_NOT_FOUND;
}

static int role_read(struct store *store, const char *name,
                     struct counted **out, struct err *err)
{
    struct access_user *u = NULL;
    int rc = access_named(store, name, &u, err);

    *out = rc == 0 ? &u->counted : NULL;
    return rc;
}

int access_role(struct store *store, const char *row, struct access_user **out,
                struct err *err)
{
    struct lane *l = lane_of(store);
    struct counted *it = NULL;
    int rc = look_up(store, &l->mutex, l->roles, PLACES, row, role_read,
                     user_drop, ERR_NOT_FOUND, &it, err);

    *out = rc == 0 ? LIST_OF(it, struct access_user, counted) : NULL;
    return rc;
}

/* ---- devices ---- */

static int device_read(struct store *store, const char *number,
                       struct counted **out, struct err *err)
{
    struct meta_device row = {.policy = NULL};
    char name[sizeof ACCESS_DEVICE_PREFIX + META_DEVICE_MAX];
    struct access_user *u;
    struct err why;
    int rc =
        meta_device_local(store->meta, strtoull(number, NULL, 10), &row, err);

    if (rc != 0) {
        return rc;
    }
    if (row.state != META_DEVICE_ENROLLED) {
        meta_device_free(&row);
        return err_set(err, ERR_NOT_FOUND, "the device was revoked");
    }
    snprintf(name, sizeof name, ACCESS_DEVICE_PREFIX "%s", row.name);
    u = user_new(name, "", false);
    u->device = row.number;
    u->least_agent = agent_least_to_deliver(row.settings);
    u->handed_over = json_tree_of(row.settings);
    if (json_first(json_tree_root(u->handed_over), HANDOVER_FORMER) ==
        nullptr) {
        json_tree_free(u->handed_over); /* A fleet has many thousands. */
        u->handed_over = nullptr;
    }
    memcpy(u->key, row.fingerprint, sizeof u->key);
    rc = iam_read(IAM_IDENTITY, NULL, row.policy, row.policy_len, &u->policy,
                  &why);
    if (rc != 0) {
        log_errf(LOG_ERROR, "could not load a device's policy", "%s: %s", name,
                 why.text);
        access_user_free(u);
        rc = err_set(err, ERR_NOT_FOUND, "the device's policy cannot be read");
    } else {
        *out = &u->counted;
    }
    meta_device_free(&row);
    return rc;
}

int access_device(struct store *store, uint64_t number,
                  struct access_user **out, struct err *err)
{
    struct counted *it = NULL;
    int rc;

    *out = NULL;
    if (!atomic_load(&store->ready)) {
        return err_set(err, ERR_UNAVAILABLE, "the server is starting");
    }
    rc = look_up(store, &store->access->mutex, store->access->devices,
                 DEVICE_PLACES, DECIMAL(number), device_read, user_drop,
                 ERR_NOT_FOUND, &it, err);
    *out = rc == 0 ? LIST_OF(it, struct access_user, counted) : NULL;
    return rc;
}

/* ---- buckets ---- */

static int bucket_read(struct store *store, const char *bucket,
                       struct counted **out, struct err *err)
{
    struct access_bucket *b = NULL;
    int rc = access_bucket_read(store, bucket, &b, err);

    *out = rc == 0 ? &b->counted : NULL;
    return rc;
}

int access_bucket(struct store *store, const char *bucket,
                  struct access_bucket **out, struct err *err)
{
    struct lane *l = lane_of(store);
    struct counted *it = NULL;
    int rc = look_up(store, &l->mutex, l->buckets, PLACES, bucket, bucket_read,
                     bucket_drop, ERR_NO_BUCKET, &it, err);

    *out = rc == 0 ? LIST_OF(it, struct access_bucket, counted) : NULL;
    return rc;
}
