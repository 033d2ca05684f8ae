/* Imports MinIO's service accounts as access keys (import.h). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/users/removed_imports.h"
#include "gateway/access/users/user_keys.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "gateway/import/import_item.h"
#include "meta/tables/users/command_user.h"
#include "store/identity/access.h"
#include "store/identity/user_names.h"
#include "store/keys/secret.h"

/* A key's mark (key_terms.h) begins with the access key, because a rotation
 * copies the terms, and ends with the digest. A key of root has no user that
 * could say which MinIO it came from, so the source and a space precede its
 * digest. So does EXPIRY, if MinIO's key has one. */
#define MARK KEY_IMPORT_MARK
#define EXPIRY_IS "expires:"
#define EXPIRY EXPIRY_IS "%llu "

bool import_owns_key(const struct user_key *key)
{
    char mark[sizeof MARK + META_ACCESS_KEY_MAX];

    snprintf(mark, sizeof mark, "%s" MARK, key->row.access_key);
    return key->terms.imported != NULL &&
           text_starts(key->terms.imported, mark);
}

int import_compare_secret(const struct import_item *item,
                          const struct user_key *key, bool *same,
                          struct err *err)
{
    struct secret here;
    int rc =
        secret_read(item->r->store, META_SECRET_OF_KEY, key->row.access_key,
                    key->row.stored_secret, &here, err);

    *same = rc == 0 && strcmp(here.text, item->secret_key) == 0;
    mem_wipe(&here, sizeof here);
    return rc;
}

static int set_terms(const struct import_item *item, struct key_terms *terms,
                     struct err *err)
{
    bool is_rotated_out = terms->lifetime_ms != 0;
    struct buf mark = {0};
    uint64_t end_ms = 0;

    if (item->expires[0] != '\0' &&
        !text_parse_day_or_time(item->expires, &end_ms)) {
        return err_set(err, ERR_BAD_INPUT,
                       "expires: must be a time such as 2030-06-01T00:00:00Z");
    }
    if (!is_rotated_out || key_has_expired(end_ms, terms->expires_ms)) {
        terms->expires_ms = end_ms;
    }
    buf_printf(&mark, "%s" MARK, item->name);
    if (item->of_root) {
        buf_printf(&mark, "%s ", item->source);
    }
    if (end_ms != 0) {
        buf_printf(&mark, EXPIRY, (unsigned long long)end_ms);
    }
    buf_str(&mark, item->digest);
    key_terms_set(&terms->imported, (const char *)mark.data);
    buf_free(&mark);
    key_terms_set(&terms->policy, item->policy);
    key_terms_set(&terms->original, NULL);
    return 0;
}

/* The key's user may be /NAME, or the account NAME. */
static bool is_of_user(const struct import_item *item,
                       const struct user_key *key)
{
    const char *row = key->row.user;

    if (item->of_root) {
        return strcmp(row, META_ROOT_USER) == 0;
    }
    return item->user[0] != '\0' &&
           strcmp(row + (row[0] == '/'), item->user) == 0;
}

static int find_user(const struct import_item *item, struct user_name *out,
                     struct err *err)
{
    int rc;

    if (item->of_root) {
        strcpy(out->row, META_ROOT_USER);
        return 0;
    }
    rc = user_names_resolve(item->r->store, item->user, USER_NAMES_USER_FIRST,
                            out, err);
    return rc == 0 && strcmp(out->row, META_ROOT_USER) == 0
               ? err_set(err, ERR_BAD_INPUT,
                         "user: root's keys are not imported")
               : rc;
}

/* Labels that were set here stay. Returns true if it has added one. */
static bool add_label(char **label, const char *text)
{
    if (*label != NULL || text == NULL || text[0] == '\0') {
        return false;
    }
    key_terms_set(label, text);
    return true;
}

static bool add_labels(const struct import_item *item, struct key_terms *terms)
{
    bool named = add_label(&terms->name, admin_param(item->r, "label"));
    bool described =
        add_label(&terms->description, admin_param(item->r, "description"));

    return named || described;
}

static int create(struct import_item *item, struct err *err)
{
    struct user_key key = {.inactive = false};
    struct user_name user;
    int rc = find_user(item, &user, err);

    if (rc == 0) {
        rc = removed_imports_has_key(item->r, user.row, item->name,
                                     &item->was_removed, err);
    }
    if (item->was_removed) {
        return rc;
    }
    item->change = IMPORT_CREATED;
    if (item->check) { /* its user may have yet to be imported */
        return rc == ERR_NOT_FOUND || rc == ERR_BAD_INPUT ? 0 : rc;
    }
    if (rc == 0) {
        add_labels(item, &key.terms);
        rc = set_terms(item, &key.terms, err);
    }
    if (rc == 0) {
        rc = user_keys_add(item->r, user.row, item->name, item->secret_key,
                           &key, err);
    }
    user_key_free(&key);
    return rc;
}

static int update(struct import_item *item, struct user_key *key,
                  struct err *err)
{
    bool same_terms = text_ends(key->terms.imported, item->digest);
    bool gains_labels = add_labels(item, &key->terms);
    bool same_secret;
    int rc = import_compare_secret(item, key, &same_secret, err);

    same_secret |= !item->has_new_secret;
    if (rc != 0 || (same_secret && same_terms && !gains_labels)) {
        return rc;
    }
    if (!same_secret || !same_terms) { /* labels are no change of rights */
        item->change = IMPORT_UPDATED;
    }
    if (!same_terms) {
        rc = set_terms(item, &key->terms, err);
    }
    if (rc != 0 || item->check) {
        return rc;
    }
    return user_keys_change(item->r, key, same_secret ? "" : item->secret_key,
                            err);
}

/* Returns true if an imported key has an expiry that was set here. The marks of
 * earlier releases lack EXPIRY, so only the digest shows that there was none.
 */
static bool has_own_expiry(const struct key_terms *terms)
{
    const char *given = strstr(terms->imported, " " EXPIRY_IS);
    struct import_item endless = {
        .policy = terms->policy != NULL ? terms->policy : "", .expires = ""};

    if (terms->expires_ms == 0) {
        return false;
    }
    if (given != NULL) {
        return strtoull(given + strlen(" " EXPIRY_IS), NULL, 10) !=
               terms->expires_ms;
    }
    import_digest(&endless);
    return text_ends(terms->imported, endless.digest);
}

/* A key that was restricted here is only disabled. Otherwise a later import
 * would create it again without that restriction. */
static int revoke_key(struct import_item *item, struct user_key *key,
                      struct err *err)
{
    int rc;

    CHECK(import_owns_key(key) && is_of_user(item, key));
    if (key->inactive) {
        return 0;
    }
    item->change = IMPORT_REVOKED;
    if (item->check) {
        return 0;
    }
    if (key->terms.original != NULL || has_own_expiry(&key->terms)) {
        key->terms.disabled = true;
        return user_keys_change(item->r, key, "", err);
    }
    rc = user_keys_remove(item->r, key, err);
    return rc == 0 ? removed_imports_excuse_key(item->r, key->row.user,
                                                item->name, err)
                   : rc;
}

static bool is_same_policy(const char *a, const char *b)
{
    return a != NULL && b != NULL ? strcmp(a, b) == 0 : a == b;
}

static int compare_unmarked(const struct import_item *item,
                            const struct user_key *key, struct err *err)
{
    struct key_terms wanted = {.policy = NULL};
    bool same = false;
    int rc = set_terms(item, &wanted, err);

    if (item->revoked) {
        same = key->inactive || key->user_disabled ||
               key_has_expired(key->terms.expires_ms, item->r->time_ms);
    } else if (rc == 0 && wanted.expires_ms == key->terms.expires_ms &&
               is_same_policy(wanted.policy, key->terms.policy)) {
        rc = import_compare_secret(item, key, &same, err);
    }
    key_terms_free(&wanted);
    if (rc != 0 || same) {
        return rc;
    }
    return err_set(err, ERR_EXISTS,
                   "the key here differs from MinIO's, and is not marked as "
                   "imported; make both equal, or remove one of them");
}

/* @key is an imported key of root. */
static bool is_of_source(const struct import_item *item,
                         const struct user_key *key)
{
    char *mark = mem_printf("%s" MARK "%s ", item->name, item->source);
    bool is = text_starts(key->terms.imported, mark);

    free(mark);
    return is;
}

/* Two MinIOs may have given one name to different keys. */
static int import_over_foreign(struct import_item *item, struct user_key *key,
                               struct err *err)
{
    bool same_secret = false;
    int rc;

    if (item->revoked) {
        return 0;
    }
    rc = import_compare_secret(item, key, &same_secret, err);
    if (rc == 0 && !same_secret) {
        return err_set(err, ERR_EXISTS,
                       "the key came from another MinIO, with another secret");
    }
    return rc == 0 ? update(item, key, err) : rc;
}

static int import_over(struct import_item *item, struct user_key *key,
                       struct err *err)
{
    if (!is_of_user(item, key)) {
        return item->revoked ? 0
                             : err_set(err, ERR_EXISTS, "access key: is taken");
    }
    if (!import_owns_key(key)) {
        return compare_unmarked(item, key, err);
    }
    if (item->of_root && !is_of_source(item, key)) {
        return import_over_foreign(item, key, err);
    }
    return item->revoked ? revoke_key(item, key, err) : update(item, key, err);
}

int import_key(struct import_item *item, struct err *err)
{
    struct user_key key;
    int rc = user_keys_get(item->r, item->name, &key, err);

    if (rc == 0) {
        rc = import_over(item, &key, err);
    } else if (rc == ERR_NOT_FOUND) {
        rc = item->revoked ? 0 : create(item, err);
    }
    user_key_free(&key);
    return rc;
}

/* An export does not name MinIO's root, and its users from an identity provider
 * are missing there too. Only a name that is root's here tells them apart. */
static int check_root_name(const struct import_item *item, struct err *err)
{
    struct user_key key;
    int rc;
    bool is_root;

    if (access_is_configured(item->r->store, item->user)) {
        return 0;
    }
    rc = user_keys_get(item->r, item->user, &key, err);
    is_root = rc == 0 && strcmp(key.row.user, META_ROOT_USER) == 0 &&
              key.terms.policy == NULL;
    user_key_free(&key);
    if (is_root || (rc != 0 && rc != ERR_NOT_FOUND)) {
        return rc;
    }
    return err_set(err, ERR_PRECONDITION,
                   "its user %.128s is no access key of root here; if that is "
                   "MinIO's root, run godwit move start --keep-key first",
                   item->user);
}

int import_root_key(struct import_item *item, struct err *err)
{
    int rc = 0;

    item->of_root = true;
    if (!item->r->user->root) {
        return err_set(err, ERR_DENIED, "only root may import root's keys");
    }
    if (!item->revoked && item->policy[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "policy: is missing, so the key could do everything");
    }
    if (!item->revoked) {
        rc = check_root_name(item, err);
    }
    return rc == 0 ? import_key(item, err) : rc;
}
