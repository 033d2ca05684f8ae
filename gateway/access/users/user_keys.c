#include "gateway/access/users/user_keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/users/identities.h"
#include "gateway/access/users/own_keys.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "meta/tables/keys/command_secret.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/user_row.h"
#include "store/identity/credentials.h"
#include "store/identity/person.h"
#include "store/identity/person_keys.h"
#include "store/identity/session.h"
#include "store/keys/secret.h"
#include "store/remotes/sites/site_group.h"

const char *user_keys_caller(const struct request *r,
                             char out[META_USER_MAX + 1])
{
    if (person_is(r->user)) {
        person_keys_row_of(r->user, out);
    } else {
        snprintf(out, META_USER_MAX + 1, "%s",
                 r->user->root ? META_ROOT_USER : r->user->name);
    }
    return out;
}

bool user_keys_is_caller(const struct request *r, const char *user)
{
    char caller[META_USER_MAX + 1];

    return strcmp(user, user_keys_caller(r, caller)) == 0;
}

/* ---- checks ---- */

static bool is_key(const char *s, size_t min, size_t max)
{
    size_t len = strlen(s);

    for (const char *p = s; *p != '\0'; p++) {
        if (*p <= ' ' || *p > '~') {
            return false;
        }
    }
    return len >= min && len <= max;
}

/* MinIO also takes spaces, and letters beyond ASCII. */
static int check_passphrase(const char *secret_key, struct err *err)
{
    size_t len = strlen(secret_key);
    bool good = len >= META_SECRET_KEY_MIN && len <= META_SECRET_KEY_MAX;

    if (text_starts(secret_key, META_SECRET_PREFIX)) {
        return err_set(err, ERR_BAD_INPUT,
                       "secret key: must not begin with \"" META_SECRET_PREFIX
                       "\", which marks stored secrets");
    }
    for (size_t i = 0; i < len; i++) {
        good = good && (unsigned char)secret_key[i] >= ' ' &&
               secret_key[i] != 0x7f;
    }
    return good ? 0
                : err_set(err, ERR_BAD_INPUT,
                          "secret key: must have %d to %d bytes, without "
                          "control characters",
                          META_SECRET_KEY_MIN, META_SECRET_KEY_MAX);
}

static int check_secret(const struct request *r, const char *secret_key,
                        struct err *err)
{
    if (secret_key[0] != '\0' && dialect_is_minio(r)) {
        return check_passphrase(secret_key, err);
    }
    return secret_key[0] == '\0' ||
                   is_key(secret_key, META_SECRET_KEY_MIN, META_SECRET_KEY_MAX)
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "secret key: must have %d to %d characters, without "
                         "spaces",
                         META_SECRET_KEY_MIN, META_SECRET_KEY_MAX);
}

int user_keys_check(struct request *r, const char *access_key,
                    const char *secret_key, struct err *err)
{
    struct meta_key row = {.terms = NULL};
    int rc;

    if ((access_key[0] != '\0') != (secret_key[0] != '\0')) {
        return err_set(err, ERR_BAD_INPUT,
                       "access key and secret key must be given together");
    }
    if (access_key[0] == '\0') {
        return 0;
    }
    if (!is_key(access_key, META_ACCESS_KEY_MIN, META_ACCESS_KEY_MAX) ||
        strchr(access_key, '/') != NULL) {
        return err_set(
            err, ERR_BAD_INPUT,
            "access key: must have %d to %d characters, without spaces or '/'",
            META_ACCESS_KEY_MIN, META_ACCESS_KEY_MAX);
    }
    if (session_key_is(access_key)) {
        return err_set(err, ERR_BAD_INPUT,
                       "access key: " SESSION_KEY_PREFIX
                       " is reserved as the prefix of temporary access keys");
    }
    if (check_secret(r, secret_key, err) != 0) {
        return ERR_BAD_INPUT;
    }
    rc = meta_key_get(r->store->meta, access_key, &row, err);
    meta_key_free(&row);
    if (rc == 0 || access_is_root(r->store, access_key) ||
        strcmp(access_key, CONTROL_KEY) == 0) {
        return err_set(err, ERR_EXISTS, "access key: is taken");
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int check_owner(const struct request *r, const char *user,
                       struct err *err)
{
    bool is_root =
        r->user->root && (r->session == NULL || r->session->policy == NULL);

    return is_root || strcmp(user, META_ROOT_USER) != 0
               ? 0
               : err_set(err, ERR_DENIED,
                         "only root may manage the root user's access keys");
}

/* Checks the terms that a key of @user is to get, and appends them to @text. */
static int check_terms(const struct request *r, const char *user,
                       const struct key_terms *terms, struct buf *text,
                       struct err *err)
{
    uint64_t own_ms = r->user->key_expires_ms;

    if (check_owner(r, user, err) != 0) {
        return ERR_DENIED;
    }
    if (own_ms != 0 && user_keys_is_caller(r, user) &&
        (terms->expires_ms == 0 || terms->expires_ms > own_ms)) {
        return err_set(err, ERR_DENIED,
                       "a key for your own user must expire no later than the "
                       "access key that signed this request");
    }
    key_terms_write(terms, text);
    return text->len <= META_KEY_TERMS_MAX
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "policy: the key's policy and labels exceed %d bytes",
                         META_KEY_TERMS_MAX);
}

/* ---- reading ---- */

/* Reads the record of @user, which is empty unless that is within an account.
 */
static int read_record(struct request *r, const char *user,
                       struct iam_record *record, struct err *err)
{
    struct meta_user found;
    int rc;

    *record = (struct iam_record){.path = ""};
    if (user_row_is_account(user) || strcmp(user, META_ROOT_USER) == 0) {
        return 0;
    }
    rc = identities_read(r, &iam_users, user, &found, record, err);
    meta_user_free(&found);
    /* A session of release 0.8.0 gets its record with the first key. */
    return rc == ERR_NOT_FOUND && person_keys_is_row(user) ? 0 : rc;
}

static bool is_suspended(const struct request *r, const char *user)
{
    struct access_user *u = NULL;
    bool suspended = person_keys_is_row(user) &&
                     (person_keys_user(r->store, user, &u, NULL) != 0 ||
                      key_has_expired(u->key_expires_ms, r->time_ms));

    access_user_free(u);
    return suspended;
}

static int parse(const struct request *r, struct user_key *key,
                 const struct iam_record *record, struct err *err)
{
    const char *person = person_keys_is_row(key->row.user)
                             ? iam_list_find(&record->about, PERSON_KEYS_USER)
                             : NULL;
    int rc = key_terms_read(key->row.terms, &key->terms, err);

    snprintf(key->shown, sizeof key->shown, "%s",
             person != NULL ? person : key->row.user);
    key->unreadable = !key->terms.configured &&
                      !secret_is_readable(r->store, key->row.stored_secret);
    key->user_disabled = iam_record_is_disabled(record);
    key->inactive =
        key->terms.disabled || is_suspended(r, key->row.user) ||
        iam_list_find(&record->inactive, key->row.access_key) != NULL;
    return rc;
}

int user_keys_get(struct request *r, const char *access_key,
                  struct user_key *out, struct err *err)
{
    struct iam_record record = {.path = ""};
    int rc;

    *out = (struct user_key){.inactive = false};
    rc = meta_key_get(r->store->meta, access_key, &out->row, err);
    if (rc == ERR_NOT_FOUND) {
        return err_set(err, rc,
                       access_is_configured(r->store, access_key)
                           ? "%.128s: this access key belongs to root and is "
                             "configured on the server, in the file "
                             "DATA/credentials or in environment variables"
                           : "%.128s: there is no such access key",
                       access_key);
    }
    if (rc == 0) {
        rc = read_record(r, out->row.user, &record, err);
    }
    if (rc == 0) {
        rc = parse(r, out, &record, err);
    }
    iam_record_free(&record);
    return rc;
}

int user_keys_get_any(struct request *r, const char *access_key,
                      struct user_key *out, struct err *err)
{
    struct meta_key *row = &out->row;
    int rc = user_keys_get(r, access_key, out, err);

    if (rc != ERR_NOT_FOUND || !access_is_configured(r->store, access_key)) {
        return rc;
    }
    if (strlen(access_key) < META_ACCESS_KEY_MIN) {
        return err_set(
            err, ERR_BAD_INPUT,
            "%s: this access key is too short to be rotated; replace it in the "
            "file DATA/credentials or in the server's environment variables",
            access_key);
    }
    credentials_draw(row->access_key, out->secret_key); /* nobody learns it */
    snprintf(row->access_key, sizeof row->access_key, "%s", access_key);
    strcpy(row->user, META_ROOT_USER);
    out->terms.configured = out->unstored = true;
    return 0;
}

void user_key_free(struct user_key *key)
{
    meta_key_free(&key->row);
    mem_wipe(key->secret_key, sizeof key->secret_key);
    key_terms_free(&key->terms);
}

int user_keys_list(struct request *r, const char *user, struct user_key **out,
                   size_t *count, struct err *err)
{
    struct meta_key *rows = NULL;
    struct iam_record record;
    struct user_key *keys;
    size_t n = 0;
    int rc = read_record(r, user, &record, err);

    if (rc == 0) {
        rc = meta_keys(r->store->meta, user, &rows, &n, err);
    }
    keys = mem_calloc(n + 1, sizeof *keys);
    for (size_t i = 0; i < n; i++) {
        keys[i].row = rows[i];
        rows[i].terms = NULL;
        rc = rc == 0 ? parse(r, &keys[i], &record, err) : rc;
    }
    meta_keys_free(rows, n);
    iam_record_free(&record);
    if (rc != 0) {
        user_keys_free(keys, n);
        return rc;
    }
    *out = keys;
    *count = n;
    return 0;
}

void user_keys_free(struct user_key *keys, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        user_key_free(&keys[i]);
    }
    free(keys);
}

/* ---- changing ---- */

int user_keys_check_room(struct request *r, const char *user, struct err *err)
{
    struct meta_key *keys = NULL;
    size_t count = 0;
    int rc = meta_keys(r->store->meta, user, &keys, &count, err);

    meta_keys_free(keys, count);
    return rc == 0 && count >= IAM_LIST_MAX
               ? err_set(
                     err, ERR_LIMIT,
                     "a user can create at most %d access keys for themselves",
                     IAM_LIST_MAX)
               : rc;
}

/* Whoever knows the secret of a person's key can act as that person. */
static int check_person(struct request *r, const char *user, struct err *err)
{
    return user_keys_is_caller(r, user)
               ? own_keys_check(r, err)
               : err_set(err, ERR_DENIED,
                         "users from an identity provider must create and "
                         "rotate their access keys themselves");
}

static int prepare_person(struct request *r, const char *user, struct err *err)
{
    int rc = check_person(r, user, err);

    rc = rc == 0 ? user_keys_check_room(r, user, err) : rc;
    return rc == 0 ? person_keys_begin(r->store, &r->session->claims, err) : rc;
}

/* Proposes the new @key. */
static int create(struct request *r, const struct user_key *key,
                  const struct buf *terms, struct err *err)
{
    const char *user = key->row.user, *id = key->row.access_key;
    struct secret stored;
    int rc = secret_store(r->store, META_SECRET_OF_KEY, id, key->secret_key,
                          &stored, err);

    if (rc != 0) {
        return rc;
    }
    if (terms->len == 0 && !person_keys_is_row(user) &&
        strcmp(user, META_ROOT_USER) != 0) {
        COMMAND(&r->command, KEY_PUT, .user = bytes_of(user),
                .access_key = bytes_of(id), .secret = bytes_of(stored.text),
                .time_ms = r->time_ms); /* which every version knows */
    } else {
        COMMAND(&r->command, KEY_SET, .user = bytes_of(user),
                .access_key = bytes_of(id), .create = true,
                .secret = bytes_of(stored.text), .terms = bytes_of_buf(terms),
                .time_ms = r->time_ms);
    }
    mem_wipe(&stored, sizeof stored);
    return identities_propose(r, err);
}

int user_keys_add(struct request *r, const char *user, const char *access_key,
                  const char *secret_key, struct user_key *key, struct err *err)
{
    struct meta_key *row = &key->row;
    struct buf terms = {0};
    bool of_person = person_keys_is_row(user);
    int rc = check_terms(r, user, &key->terms, &terms, err);

    if (rc == 0) {
        rc = user_keys_check(r, access_key, secret_key, err);
    }
    if (rc == 0 && of_person) {
        rc = prepare_person(r, user, err);
    }
    if (rc != 0) {
        buf_free(&terms);
        return rc;
    }
    snprintf(key->shown, sizeof key->shown, "%s",
             of_person ? r->user->name : user);
    snprintf(row->user, sizeof row->user, "%s", user);
    snprintf(row->access_key, sizeof row->access_key, "%s", access_key);
    snprintf(key->secret_key, sizeof key->secret_key, "%s", secret_key);
    if (access_key[0] == '\0') {
        credentials_draw(row->access_key, key->secret_key);
    }
    rc = create(r, key, &terms, err);
    buf_free(&terms);
    return rc == ERR_EXISTS ? err_set(err, rc, "access key: is taken")
           : rc == ERR_NOT_FOUND
               ? err_set(err, rc, "%s: there is no such user", user)
               : rc;
}

int user_keys_change(struct request *r, const struct user_key *key,
                     const char *secret_key, struct err *err)
{
    const struct meta_key *row = &key->row;
    struct secret stored = {""};
    struct buf terms = {0};
    int rc = check_terms(r, row->user, &key->terms, &terms, err);

    if (rc == 0) {
        rc = check_secret(r, secret_key, err);
    }
    if (rc == 0 && secret_key[0] != '\0' &&
        (rc = site_guard_key(r->store, row->access_key, err)) != 0) {
        buf_free(&terms);
        return rc;
    }
    if (rc == 0 && secret_key[0] != '\0' && person_keys_is_row(row->user)) {
        rc = check_person(r, row->user, err);
    }
    if (rc == 0 && secret_key[0] != '\0') {
        rc = secret_store(r->store, META_SECRET_OF_KEY, row->access_key,
                          secret_key, &stored, err);
    }
    if (rc == 0 && key->unstored) {
        rc = create(r, key, &terms, err);
    } else if (rc == 0) {
        COMMAND(&r->command, KEY_SET, .user = bytes_of(row->user),
                .access_key = bytes_of(row->access_key),
                .secret = bytes_of(stored.text), .terms = bytes_of_buf(&terms),
                .read = bytes_of(row->terms), .time_ms = r->time_ms);
        rc = identities_propose(r, err);
    }
    mem_wipe(&stored, sizeof stored);
    buf_free(&terms);
    return rc == ERR_PRECONDITION || rc == ERR_NOT_FOUND || rc == ERR_EXISTS
               ? err_set(
                     err, rc,
                     "%s: another request has just changed this key; try again",
                     row->access_key)
               : rc;
}

static int forget_key(struct iam_record *record, void *access_key,
                      struct err *err)
{
    (void)err;
    iam_list_remove(&record->inactive, access_key);
    return 0;
}

int user_keys_activate(struct request *r, const struct user_key *key,
                       struct err *err)
{
    struct iam_record record;
    int rc = read_record(r, key->row.user, &record, err);

    if (rc == 0 && iam_list_remove(&record.inactive, key->row.access_key)) {
        rc = identities_change(r, &iam_users, key->row.user, forget_key,
                               (void *)key->row.access_key, err);
    }
    iam_record_free(&record);
    return rc;
}

int user_keys_remove(struct request *r, const struct user_key *key,
                     struct err *err)
{
    int rc = check_owner(r, key->row.user, err);

    if (rc == 0 && strcmp(key->row.user, META_ROOT_USER) == 0 &&
        access_is_configured(r->store, key->row.access_key)) {
        rc = err_set(
            err, ERR_PRECONDITION,
            "%s: this access key stays valid while it is configured on any "
            "server; first remove it from the file DATA/credentials and the "
            "environment variables of every server",
            key->row.access_key);
    }
    if (rc == 0) {
        rc = site_guard_key(r->store, key->row.access_key, err);
    }
    if (rc == 0) {
        COMMAND(&r->command, KEY_REMOVE,
                .access_key = bytes_of(key->row.access_key));
        rc = identities_propose(r, err);
    }
    if (rc == 0 && key->inactive) { /* a later key of this name starts active */
        user_keys_activate(r, key, NULL);
    }
    return rc;
}
