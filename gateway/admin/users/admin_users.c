/* Users and their access keys below /-/: GET, POST and DELETE of /-/users and
 * /-/keys. POST takes a JSON object as its body, so that no secret stands in a
 * path.
 */
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "gateway/access/policy_door.h"
#include "gateway/access/users/account_life.h"
#include "gateway/access/users/identities.h"
#include "gateway/access/users/own_keys.h"
#include "gateway/access/users/user_keys.h"
#include "gateway/access/users/user_policies.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/usage_report.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "gateway/import/import.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/user_row.h"
#include "policy/iam_check.h"
#include "store/identity/accounts.h"
#include "store/identity/iam_merge.h"
#include "store/identity/person_keys.h"
#include "store/identity/principals.h"
#include "store/identity/user_names.h"
#include "store/remotes/sites/site_group.h"
#include "store/store.h"

#define OLD_FOR "7d" /* how long a rotated key lasts by default */
#define LIFETIME_MAX_MS ((uint64_t)36500 * 86400 * 1000) /* stays a date */

/* ---- showing ---- */

/* Writes the members "name", "account" and "canonical_id" of the user @row. */
static void put_names(struct request *r, const char *row, struct json_writer *w)
{
    char *account = mem_strndup(row, strcspn(row, "/"));
    char owner[OWNER_NAME_SIZE], id[65] = "";

    if (accounts_owner(r->store, row, owner, NULL) == 0) {
        owner_id(owner, id);
    }
    json_write_text(w, "name", row);
    json_write_text(w, "account",
                    account[0] == '\0'                 ? USAGE_ROOT
                    : strcmp(account, USAGE_ROOT) == 0 ? USAGE_USER_ROOT
                                                       : account);
    json_write_text(w, "canonical_id", id);
    free(account);
}

/* Writes the members "kind" and "state". */
static void put_standing(struct request *r, const struct meta_user *u,
                         struct json_writer *w)
{
    struct iam_record record = {.path = ""};
    const char *within = user_row_within(u->name);
    struct meta_account terms;

    if (within == NULL) {
        accounts_read(r->store, u->name, &terms, NULL);
    } else {
        iam_record_read(u->policy, u->policy_len, &record, NULL);
    }
    json_write_text(w, "kind",
                    within == NULL ? accounts_kind_name(terms.kind)
                    : text_starts(within, IAM_ROLE)   ? "role"
                    : text_starts(within, IAM_POLICY) ? "policy"
                                                      : "user");
    json_write_text(w, "state",
                    iam_record_is_disabled(&record) ? "disabled" : "active");
    iam_record_free(&record);
}

/* All users, or with ?name the one that a person means by it. */
int admin_users(struct request *r, struct err *err)
{
    const char *name = admin_param(r, "name");
    struct json_writer *w = r->json;
    struct meta_user *users = NULL;
    char row[META_USER_MAX + 1] = "", arn[ACCESS_ARN_MAX];
    const struct meta_span span = {row, "", name != NULL};
    size_t count = 0;
    int rc = name != NULL ? identities_find_user(r, name, row, err) : 0;

    rc =
        rc == 0 ? meta_users_in(r->store->meta, span, &users, &count, err) : rc;
    json_write_array(w, "users");
    for (size_t i = 0; i < count; i++) {
        const struct meta_user *u = &users[i];
        if (name == NULL ? !provider_is_internal(u->name)
                         : strcmp(row, u->name) == 0) {
            json_write_object(w, NULL);
            put_names(r, u->name, w);
            put_standing(r, u, w);
            if (name != NULL && principals_arn(r->store, row, arn, NULL) == 0) {
                json_write_text(w, "arn", arn);
            }
            json_write_bool(w, "imported", user_names_is_imported(u));
            json_write_u64(w, "created_ms", u->created_ms);
            iam_merge_show(u->policy, w);
            json_write_end(w);
        }
    }
    iam_call_free_rows(users, count);
    return admin_identity_error(r, rc, err);
}

static void put_key(const struct request *r, const struct user_key *k,
                    struct json_writer *w)
{
    const struct key_terms *t = &k->terms;

    json_write_object(w, NULL);
    json_write_text(w, "access_key", k->row.access_key);
    json_write_text(w, "user", k->shown);
    json_write_text(w, "state",
                    key_has_expired(t->expires_ms, r->time_ms) ? "expired"
                    : k->inactive || k->user_disabled          ? "disabled"
                    : k->unreadable                            ? "unreadable"
                                                               : "active");
    json_write_text(w, "key_policy", t->policy != NULL ? t->policy : "");
    json_write_u64(w, "expires_ms", t->expires_ms);
    json_write_bool(w, "imported", import_owns_key(k));
    json_write_u64(w, "used_ms", k->row.used_ms);
    json_write_u64(w, "created_ms", k->row.created_ms);
    json_write_end(w);
}

static int put_keys(struct request *r, const char *user, struct json_writer *w,
                    struct err *err)
{
    struct user_key *keys = NULL;
    size_t count = 0;
    int rc = user_keys_list(r, user, &keys, &count, err);

    for (size_t i = 0; i < count; i++) {
        put_key(r, &keys[i], w);
    }
    user_keys_free(keys, count);
    return rc;
}

static int put_all_keys(struct request *r, struct json_writer *w,
                        struct err *err)
{
    struct meta_user *users = NULL;
    size_t count = 0;
    int rc = put_keys(r, META_ROOT_USER, w, err);

    if (rc == 0) {
        rc = meta_users(r->store->meta, &users, &count, err);
    }
    for (size_t i = 0; i < count && rc == 0; i++) {
        if (strchr(users[i].name, ':') == NULL || /* roles have no keys */
            person_keys_is_row(users[i].name)) {
            rc = put_keys(r, users[i].name, w, err);
            rc = rc == ERR_NOT_FOUND ? 0 : rc; /* it was removed meanwhile */
        }
    }
    iam_call_free_rows(users, count);
    return rc;
}

/* Lists the keys of ?user=NAME, of everybody with ?all, or of the caller with
 * ?own; never the secrets. */
int admin_keys(struct request *r, struct err *err)
{
    const char *user = admin_param(r, "user");
    char row[META_USER_MAX + 1];
    bool own = own_keys_are_asked(r);
    int rc = user != NULL && !own ? identities_find_user(r, user, row, err) : 0;

    if (rc != 0) {
        return admin_identity_error(r, rc, err);
    }
    json_write_array(r->json, "keys");
    if (own) {
        rc = put_keys(r, user_keys_caller(r, row), r->json, err);
    } else if (user != NULL) {
        rc = put_keys(r, row, r->json, err);
    } else if (admin_boolean(r, "all")) {
        rc = put_all_keys(r, r->json, err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT, "user: is missing");
    }
    return admin_identity_error(r, rc, err);
}

/* The secret is shown only this once. @old is the key that it replaces. */
static void put_new_key(struct request *r, const struct user_key *key,
                        const struct user_key *old)
{
    struct json_writer *w = r->json;

    put_names(r, key->shown, w);
    if (key->terms.expires_ms != 0) {
        json_write_u64(w, "expires_ms", key->terms.expires_ms);
    }
    if (old != NULL) {
        json_write_u64(w, "old_expires_ms", old->terms.expires_ms);
    }
    json_write_text(w, "access_key", key->row.access_key);
    json_write_text(w, "secret_key", key->secret_key);
}

/* ---- the body of a POST ---- */

/* Texts of the body's members; "" for none. */
/* A request has only the members of a user, or only those of a key. */
struct asked {
    const char *name, *access_key, *secret_key, *policy, *account, *attach;
    const char *key_policy, *expires, *rotate, *old_for, *kind, *detach;
};

static int check_policy(struct request *r, const char *text, struct err *err)
{
    int rc = 0;

    if (strlen(text) > META_USER_POLICY_MAX) {
        rc = err_set(err, ERR_LIMIT, "is longer than %d bytes",
                     META_USER_POLICY_MAX);
    } else if (text[0] != '\0') {
        rc = iam_check_arns(text, strlen(text), err);
    }
    if (rc == 0 && text[0] != '\0') {
        rc = policy_door_validate_text(r, text, err);
    }
    if (rc == 0) {
        policy_door_warn(r, text, strlen(text));
    }
    return rc == 0
               ? 0
               : admin_refuse(r, S3_MalformedPolicy, "policy: %s", err->text);
}

static int read_user(struct request *r, struct asked *a, struct err *err)
{
    *a = (struct asked){.name = admin_member_text(r, "name", ""),
                        .access_key = admin_member_text(r, "access_key", ""),
                        .secret_key = admin_member_text(r, "secret_key", ""),
                        .policy = admin_member_text(r, "policy", ""),
                        .account = admin_member_text(r, "account", ""),
                        .attach = admin_member_text(r, "attach", ""),
                        .detach = admin_member_text(r, "detach", ""),
                        .kind = admin_member_text(r, "kind", "")};
    if (a->kind[0] != '\0' &&
        (accounts_kind_of(a->kind) == META_ACCOUNT_UNKNOWN ||
         a->account[0] != '\0')) {
        return err_set(err, ERR_BAD_INPUT,
                       "kind: must be tenant or colleague, and applies only to "
                       "an account");
    }
    return check_policy(r, a->policy, err);
}

static int read_key(struct request *r, struct asked *a, struct err *err)
{
    *a = (struct asked){.name = admin_member_text(r, "name", ""),
                        .access_key = admin_member_text(r, "access_key", ""),
                        .secret_key = admin_member_text(r, "secret_key", ""),
                        .key_policy = admin_member_text(r, "key_policy", ""),
                        .expires = admin_member_text(r, "expires", ""),
                        .rotate = admin_member_text(r, "rotate", ""),
                        .old_for = admin_member_text(r, "old_for", "")};
    return check_policy(r, a->key_policy, err);
}

/* ---- users ---- */

bool admin_is_user_name(const char *s)
{
    return name_is_plain(s, "+=,.@_-$", ACCESS_NAME_MAX);
}

/* Checks the name of an account, or a name that may also be ACCOUNT/NAME. */
static int check_name(struct request *r, const char *name, bool or_member,
                      struct err *err)
{
    const char *within = or_member ? user_row_within(name) : NULL;

    if (!admin_is_user_name(within != NULL ? within : name)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "name: must have 1 to %d letters, digits and any of +=,.@_-$",
            ACCESS_NAME_MAX);
    }
    return access_is_root(r->store, name)
               ? err_set(err, ERR_BAD_INPUT, "name: is reserved for root")
               : 0;
}

/* `godwit user add` of release 0.8.0 sends no kind for a colleague. */
static int add_account(struct request *r, const struct asked *a,
                       char row[META_USER_MAX + 1], struct err *err)
{
    enum meta_account_kind kind =
        a->kind[0] != '\0' ? accounts_kind_of(a->kind) : META_ACCOUNT_COLLEAGUE;
    int rc = check_name(r, a->name, false, err);

    if (strcmp(a->name, USER_NAMES_ROOT) == 0) {
        rc = err_set(err, ERR_BAD_INPUT, "name: is reserved for root");
    }
    if (rc == 0 && a->attach[0] != '\0') {
        rc = err_set(err, ERR_BAD_INPUT,
                     "attach: applies only to a user within an account; "
                     "specify the account");
    }
    if (rc == 0 && import_owns_user(r, a->name)) { /* it would lose its alias */
        rc = err_set(err, ERR_EXISTS, "%s: already exists", a->name);
    }
    if (rc != 0) {
        return rc;
    }
    strcpy(row, a->name);
    rc = account_life_create(r, row, kind, a->policy, err);
    return rc == ERR_EXISTS
               ? err_set(err, rc,
                         "%s: already exists (names are not case-sensitive)",
                         row)
               : rc;
}

int admin_find_account(struct request *r, const char *shown,
                       const char **account, struct err *err)
{
    struct meta_user user = {.policy = NULL};
    int rc;

    if (strcmp(shown, USAGE_ROOT) == 0) {
        *account = "";
        return 0;
    }
    *account = strcmp(shown, USAGE_USER_ROOT) == 0 ? USAGE_ROOT : shown;
    rc = admin_is_user_name(*account)
             ? meta_user_get(r->store->meta, *account, &user, err)
             : ERR_NOT_FOUND;
    meta_user_free(&user);
    return rc == ERR_NOT_FOUND
               ? err_set(err, rc, "account: there is no account \"%.64s\"",
                         shown)
               : rc;
}

static bool changes_attached(const struct asked *a)
{
    return a->attach[0] != '\0' || a->detach[0] != '\0';
}

struct policy_change {
    struct request *request;
    struct asked *asked;
    const char *row;
};

/* Without attach and detach, a body that lacks "policy" removes the policy. */
static int change_policies(struct iam_record *record, void *change,
                           struct err *err)
{
    const struct policy_change *c = change;
    struct asked *a = c->asked;
    char *account = mem_strndup(c->row, strcspn(c->row, "/"));
    int rc = user_policies_detach(a->detach, record, err);

    if (rc == 0) {
        rc = user_policies_attach(c->request, account, a->attach, record, err);
    }
    if (rc == 0 && (!changes_attached(a) ||
                    json_tree_member(c->request->body, "policy") != NULL)) {
        rc = user_policies_set_own(record, (void *)a->policy, err);
    }
    free(account);
    return rc;
}

static int add_member(struct request *r, struct asked *a,
                      char row[META_USER_MAX + 1], struct err *err)
{
    struct iam_record record = {.path = ""};
    const char *account;
    int rc = admin_find_account(r, a->account, &account, err);

    if (rc == 0) {
        rc = identities_row(&iam_users, account, a->name, row, err);
    }
    if (rc == 0) {
        rc = user_policies_attach(r, account, a->attach, &record, err);
    }
    if (rc == 0) {
        rc = user_policies_set_own(&record, (void *)a->policy, err);
    }
    if (rc == 0) {
        rc = identities_create(r, &iam_users, row, &record, err);
    }
    iam_record_free(&record);
    return rc;
}

/* The key is checked first, so that a refusal leaves no user behind. */
static int add_user(struct request *r, struct asked *a, struct err *err)
{
    struct user_key key = {.inactive = false};
    char row[META_USER_MAX + 1];
    int rc = user_keys_check(r, a->access_key, a->secret_key, err);

    if (rc == 0) {
        rc = a->account[0] != '\0' ? add_member(r, a, row, err)
                                   : add_account(r, a, row, err);
    }
    if (rc == 0) {
        rc = user_keys_add(r, row, a->access_key, a->secret_key, &key, err);
    }
    if (rc == 0) {
        identities_warn_of_namesake(r, row);
        put_new_key(r, &key, NULL);
    }
    user_key_free(&key);
    return rc;
}

static int set_policy(struct request *r, struct asked *a,
                      char row[META_USER_MAX + 1], struct err *err)
{
    struct policy_change change = {r, a, row};
    int rc = check_name(r, a->name, true, err);

    if (rc == 0) {
        rc = identities_find_user(r, a->name, row, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (strcmp(row, META_ROOT_USER) == 0) {
        return err_set(err, ERR_NOT_FOUND, "name: root cannot have a policy");
    }
    if (changes_attached(a) && user_row_is_account(row)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: applies only to a user within an account",
                       a->attach[0] != '\0' ? "attach" : "detach");
    }
    if (a->kind[0] != '\0') {
        return user_row_is_account(row) && a->policy[0] == '\0'
                   ? account_life_set_kind(r, row, accounts_kind_of(a->kind),
                                           err)
                   : err_set(err, ERR_BAD_INPUT,
                             "kind: applies only to an account, and cannot be "
                             "changed together with the policy");
    }
    if (!user_row_is_account(row)) {
        return identities_change(r, &iam_users, row, change_policies, &change,
                                 err);
    }
    COMMAND(&r->command, USER_PUT, .name = bytes_of(row),
            .mode = COMMAND_PUT_CHANGE, .policy = bytes_of(a->policy),
            .time_ms = r->time_ms);
    return identities_propose(r, err);
}

static int update_user(struct request *r, struct asked *a, struct err *err)
{
    char row[META_USER_MAX + 1];
    struct buf others = {0};
    int rc = set_policy(r, a, row, err);

    if (rc == 0 && a->kind[0] == '\0' &&
        (a->attach[0] == '\0' || a->detach[0] != '\0' ||
         a->policy[0] != '\0')) {
        user_policies_put_others(r, row, &others);
    }
    if (others.len > 0) {
        json_write_textf(r->json, "warning", "%s also has %.*s", row,
                         (int)others.len, (char *)others.data);
    } else if (rc == 0 && a->kind[0] == '\0' && a->policy[0] == '\0' &&
               user_row_is_account(row)) {
        json_write_textf(r->json, "warning",
                         "without a policy, %s can create buckets and has full "
                         "access to them",
                         row);
    }
    buf_free(&others);
    return rc;
}

/* A new user with a key; or, with ?update, another policy or kind. For ?import
 * see import.h. */
int admin_user_put(struct request *r, struct err *err)
{
    bool update = admin_boolean(r, "update");
    struct asked a;
    int rc;

    if (admin_param(r, "import") != NULL) {
        return admin_identity_error(r, import_request(r, err), err);
    }
    rc = read_user(r, &a, err);
    if (rc == 0) {
        rc = update ? update_user(r, &a, err) : add_user(r, &a, err);
    }
    return admin_identity_error(r, rc, err);
}

/* Also of a user or role of an account (iam_record.h): ACCOUNT/NAME. */
int admin_user_remove(struct request *r, struct err *err)
{
    const char *name = admin_param_text(r, "name");
    char row[META_USER_MAX + 1];
    int rc;

    if (name[0] == '\0' || strlen(name) > META_USER_MAX) {
        return err_set(err, ERR_BAD_INPUT, "name: the user's name is missing");
    }
    rc = identities_find_user(r, name, row, err);
    /* Removing the account ann twice must not remove the user /ann. Imported
     * users have always been removed by their bare names. */
    if (rc == 0 && row[0] == '/' && user_row_is_account(name) &&
        !import_owns_user(r, name)) {
        rc = err_set(err, ERR_NOT_FOUND,
                     "%s: there is no such account; root's account has a user "
                     "with this name, which you can remove by specifying %s",
                     name, row);
    } else if (rc == 0 && provider_is_internal(row)) {
        rc = err_set(err, ERR_NOT_FOUND, "%s: there is no such user", name);
    }
    rc = rc == 0 ? account_life_remove(r, row, err) : rc;
    return admin_identity_error(r, rc, err);
}

/* ---- keys ---- */

/* With ?own, another user's key gets the same answer as one that does not
 * exist.
 * @rc is the result of reading @key. */
static int hide_others(const struct request *r, const char *access_key,
                       const struct user_key *key, int rc, struct err *err)
{
    return own_keys_are_asked(r) &&
                   (rc == 0 || rc == ERR_NOT_FOUND || rc == ERR_CORRUPT) &&
                   !user_keys_is_caller(r, key->row.user)
               ? err_set(err, ERR_NOT_FOUND,
                         "%.128s: you have no such access key", access_key)
               : rc;
}

/* Parses a lifetime such as "90d", a day, or a time such as
 * "2027-06-01T00:00:00Z". */
static int read_end(const struct request *r, const char *field,
                    const char *text, uint64_t *end_ms, struct err *err)
{
    char midnight[TEXT_TIME_MAX];
    const char *cause;
    uint64_t ms;

    snprintf(midnight, sizeof midnight, "%.9sT000000Z", text);
    if (text_starts(text, "20") && text_parse_basic8601(midnight, &ms)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: %s could be a day or a number of seconds; write "
                       "%.4s-%.2s-%.2s or %ss",
                       field, text, text, text + 4, text + 6, text);
    }
    cause = typed_lifetime_ms(text, &ms);
    if (cause == NULL && ms <= LIFETIME_MAX_MS) {
        *end_ms = r->time_ms + ms;
        return 0;
    }
    return text_parse_day_or_time(text, end_ms) && *end_ms > 0
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "%s: \"%.64s\" is neither a lifetime of up to 100 "
                         "years, such as 90d, nor a day or time such as "
                         "2030-06-01T00:00:00Z%s%s",
                         field, text, typed_colon(cause),
                         cause != NULL ? cause : "");
}

static int add_key(struct request *r, const struct asked *a, const char *user,
                   struct user_key *key, struct err *err)
{
    uint64_t *end_ms = &key->terms.expires_ms;

    if (a->expires[0] != '\0' &&
        read_end(r, "expires", a->expires, end_ms, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (key_has_expired(*end_ms, r->time_ms)) {
        return err_set(err, ERR_BAD_INPUT, "expires: must be in the future");
    }
    return user_keys_add(r, user, a->access_key, a->secret_key, key, err);
}

static uint64_t lifetime_of(const struct user_key *key)
{
    uint64_t end_ms = key->terms.expires_ms, made_ms = key->row.created_ms;

    if (key->terms.lifetime_ms != 0) {
        return key->terms.lifetime_ms;
    }
    return end_ms == 0        ? KEY_ENDLESS_MS
           : end_ms > made_ms ? end_ms - made_ms
                              : 1;
}

/* The new key comes first, so that one of the two is valid at all times. It has
 * the terms of the old one, and the same lifetime. */
static int rotate_key(struct request *r, const struct asked *a,
                      struct user_key *key, struct user_key *old,
                      struct err *err)
{
    uint64_t end_ms = 0, *old_ms = &old->terms.expires_ms;
    int rc =
        read_end(r, "old_for", a->old_for[0] != '\0' ? a->old_for : OLD_FOR,
                 &end_ms, err);

    if (rc == 0) {
        rc = user_keys_get_any(r, a->rotate, old, err);
        rc = hide_others(r, a->rotate, old, rc, err);
    }
    if (rc == 0) {
        rc = site_guard_key(r->store, a->rotate, err);
    }
    if (rc == 0 && old->inactive) {
        rc = err_set(err, ERR_PRECONDITION, "%s: is disabled", a->rotate);
    }
    if (rc == 0) {
        rc = key_terms_read(old->row.terms, &key->terms, err);
    }
    if (rc == 0) {
        uint64_t ms = lifetime_of(old);
        old->terms.lifetime_ms = ms;
        key->terms.lifetime_ms = 0;
        key->terms.configured = false;
        key->terms.expires_ms = ms < KEY_ENDLESS_MS ? r->time_ms + ms : 0;
        rc = add_key(r, a, old->row.user, key, err);
    }
    if (rc != 0 || key_has_expired(*old_ms, end_ms)) {
        return rc;
    }
    *old_ms = end_ms;
    rc = user_keys_change(r, old, "", err);
    if (rc != 0) { /* nobody has seen the new key's secret */
        user_keys_remove(r, key, NULL);
    }
    return rc;
}

static int find_key_user(struct request *r, const char *name,
                         char row[META_USER_MAX + 1], struct err *err)
{
    int rc = 0;

    if (own_keys_are_asked(r)) {
        user_keys_caller(r, row);
        return 0;
    }
    if (strcmp(name, META_ROOT_USER) != 0) {
        rc = check_name(r, name, true, err);
    }
    return rc == 0 ? identities_find_user(r, name, row, err) : rc;
}

int admin_key_put(struct request *r, struct err *err)
{
    struct user_key key = {.inactive = false}, old = {.inactive = false};
    char row[META_USER_MAX + 1];
    struct asked a;
    int rc = read_key(r, &a, err);

    if (rc == 0 && a.rotate[0] != '\0') {
        rc = rotate_key(r, &a, &key, &old, err);
    } else if (rc == 0) {
        key_terms_set(&key.terms.policy, a.key_policy);
        rc = find_key_user(r, a.name, row, err);
        rc = rc == 0 ? add_key(r, &a, row, &key, err) : rc;
    }
    if (rc == 0) {
        put_new_key(r, &key, a.rotate[0] != '\0' ? &old : NULL);
    }
    user_key_free(&key);
    user_key_free(&old);
    return admin_identity_error(r, rc, err);
}

int admin_key_remove(struct request *r, struct err *err)
{
    const char *access_key = admin_param_text(r, "access_key");
    struct user_key key;
    int rc;

    if (strlen(access_key) < META_ACCESS_KEY_MIN ||
        strlen(access_key) > META_ACCESS_KEY_MAX) {
        return err_set(err, ERR_BAD_INPUT, "access_key: is missing");
    }
    rc = user_keys_get(r, access_key, &key, err);
    rc = hide_others(r, access_key, &key, rc, err);
    if (rc == 0 || rc == ERR_CORRUPT) { /* unreadable terms do not keep it */
        rc = user_keys_remove(r, &key, err);
    }
    user_key_free(&key);
    return admin_identity_error(r, rc, err);
}
