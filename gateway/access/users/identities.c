#include "gateway/access/users/identities.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/rng.h"
#include "base/text.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/user_row.h"
#include "store/identity/accounts.h"
#include "store/identity/iam_merge.h"
#include "store/identity/provider.h"
#include "store/identity/ready_policies.h"
#include "store/identity/user_names.h"
#include "store/store.h"

#define NUMBER_SIZE 24 /* of a u64 as text */

int identities_propose(struct request *r, struct err *err)
{
    int rc = request_propose_wait(r, NULL, err);

    buf_wipe(&r->command); /* it may hold a secret key */
    return rc;
}

int identities_propose_name(struct request *r, struct err *err)
{
    command_add_more(&r->command, 0, &(struct command_more){.alone = true});
    return identities_propose(r, err);
}

/* ---- records ---- */

static const char *short_name(const struct iam_sort *kind, const char *row)
{
    const char *within = user_row_within(row);

    return within != NULL ? within + strlen(kind->row) : row;
}

static int check_size(const struct buf *text, struct err *err)
{
    return text->len <= META_USER_POLICY_MAX
               ? 0
               : err_set(err, ERR_LIMIT,
                         "policy: the stored policies and settings would "
                         "exceed %d bytes",
                         META_USER_POLICY_MAX);
}

int identities_create(struct request *r, const struct iam_sort *kind,
                      const char *row, struct iam_record *record,
                      struct err *err)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    uint8_t draw[IAM_ID];
    struct buf text = {0};
    int rc;

    if (record->path[0] == '\0') {
        strcpy(record->path, "/");
    }
    rng_bytes(draw, sizeof draw);
    for (size_t i = 0; i < IAM_ID; i++) {
        record->id[i] = i >= 4 ? letters[draw[i] % 32] : kind->id[i];
    }
    iam_record_write(record, &text);
    rc = check_size(&text, err);
    if (rc == 0) {
        command_encode(&r->command, kind->put,
                       &(struct command_user_put){.name = bytes_of(row),
                                                  .mode = COMMAND_PUT_CREATE,
                                                  .policy = bytes_of_buf(&text),
                                                  .time_ms = r->time_ms});
        /* MinIO's names may differ only in case. */
        rc = iam_list_find(&record->about, IAM_IMPORTED) != NULL
                 ? identities_propose(r, err)
                 : identities_propose_name(r, err);
    }
    if (rc == ERR_EXISTS) {
        err_set(err, rc,
                "%s: a %s with this name already exists (names are not "
                "case-sensitive)",
                short_name(kind, row), kind->type);
    }
    buf_free(&text);
    return rc;
}

int identities_read(struct request *r, const struct iam_sort *kind,
                    const char *row, struct meta_user *found,
                    struct iam_record *record, struct err *err)
{
    int rc;

    *found = (struct meta_user){.policy = NULL};
    *record = (struct iam_record){.path = ""};
    rc = kind->get(r->store->meta, row, found, err);
    if (rc == ERR_NOT_FOUND) {
        return err_set(err, rc, "%s: there is no such %s",
                       short_name(kind, row), kind->type);
    }
    return rc == 0
               ? iam_record_read(found->policy, found->policy_len, record, err)
               : rc;
}

int identities_change(struct request *r, const struct iam_sort *kind,
                      const char *row,
                      int (*change)(struct iam_record *record, void *arg,
                                    struct err *err),
                      void *arg, struct err *err)
{
    bool overtaken = false;
    int rc = 0;

    for (unsigned i = 0; revision_retry_if(i, overtaken, &rc, err); i++) {
        struct meta_user found;
        struct iam_record record;
        struct buf text = {0};
        overtaken = false;
        rc = identities_read(r, kind, row, &found, &record, err);
        if (rc == 0) {
            rc = change(&record, arg, err);
        }
        if (rc == 0) {
            iam_merge_write(&record, found.policy, r->time_ms, &text);
            rc = check_size(&text, err);
        }
        if (rc == 0) {
            command_encode(&r->command, kind->put,
                           &(struct command_user_put){
                               .name = bytes_of(row),
                               .mode = COMMAND_PUT_REPLACE,
                               .read = bytes_at(found.policy, found.policy_len),
                               .policy = bytes_of_buf(&text),
                               .time_ms = r->time_ms});
            rc = identities_propose(r, err);
            overtaken = rc == ERR_PRECONDITION;
        }
        buf_free(&text);
        iam_record_free(&record);
        meta_user_free(&found);
    }
    return rc;
}

/* ---- names ---- */

int identities_row(const struct iam_sort *kind, const char *account,
                   const char *name, char row[META_USER_MAX + 1],
                   struct err *err)
{
    if (!iam_call_is_name(name, kind->name_max)) {
        return err_set(err, ERR_BAD_INPUT,
                       "name: a %s needs 1 to %zu letters, digits and any of "
                       "_+=,.@-",
                       kind->type, kind->name_max);
    }
    if (snprintf(row, META_USER_MAX + 1, "%s/%s%s", account, kind->row, name) >
        META_USER_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "name: is too long when combined with the account name: "
                       "the limit for both is %zu characters",
                       META_USER_MAX - 1 - strlen(kind->row));
    }
    return 0;
}

int identities_find_user(struct request *r, const char *name,
                         char row[META_USER_MAX + 1], struct err *err)
{
    struct user_name found;
    int rc = user_names_resolve(r->store, name, USER_NAMES_ACCOUNT_FIRST,
                                &found, err);

    CHECK(r->json != NULL);
    if (rc != 0) {
        return rc;
    }
    if (found.namesake[0] != '\0') {
        char *meant = user_names_describe(found.row);
        char *other = user_names_describe(found.namesake);
        json_write_textf(r->json, IDENTITIES_NAME_WARNING,
                         "%s is ambiguous: here it means %s, and not %s", name,
                         meant, other);
        free(meant);
        free(other);
    }
    strcpy(row, found.row);
    return 0;
}

/* Frees @text, which is NULL if there is no namesake. */
static void warn_of_clash(struct request *r, char *text)
{
    if (text == NULL) {
        return;
    }
    log_errf(LOG_WARN, "a name is now ambiguous", "%s", text);
    if (r->json != NULL) {
        json_write_text(r->json, IDENTITIES_NAME_WARNING, text);
    } else {
        struct buf encoded = {0};
        text_uri_encode(&encoded, text, strlen(text), true);
        reply_header_text(r, "x-godwit-warning", (const char *)encoded.data);
        buf_free(&encoded);
    }
    free(text);
}

void identities_warn_of_namesake(struct request *r, const char *row)
{
    warn_of_clash(r, user_names_clash(r->store, row));
}

void identities_warn_of_group(struct request *r, const char *row)
{
    warn_of_clash(r, user_names_group_clash(r->store, row));
}

/* ---- managed policies ---- */

const char *identities_add_version(struct iam_record *record,
                                   const char *document, bool is_default,
                                   uint64_t time_ms)
{
    const char *newest = iam_list_find(&record->about, IAM_NEWEST);
    char number[NUMBER_SIZE], name[NUMBER_SIZE + 1], time[NUMBER_SIZE];
    uint64_t n = 0;
    size_t i = 0;

    if (newest != NULL) {
        text_u64(newest, &n);
    }
    snprintf(number, sizeof number, "%" PRIu64, n + 1);
    snprintf(name, sizeof name, "v%s", number);
    snprintf(time, sizeof time, "%" PRIu64, time_ms);
    iam_list_put(&record->policies, name, document);
    iam_list_put(&record->about, IAM_NEWEST, number);
    iam_list_put(&record->about, name, time);
    if (is_default) {
        iam_list_put(&record->about, IAM_DEFAULT, name);
    }
    while (strcmp(record->policies.entries[i].name, name) != 0) {
        i++;
    }
    return record->policies.entries[i].name;
}

int identities_set_only_version(struct iam_record *record, const char *text,
                                const char *translation, uint64_t time_ms,
                                struct err *err)
{
    char original[IDENTITIES_ORIGINAL_SIZE];

    for (size_t i = 0; i < record->policies.count; i++) {
        const char *name = record->policies.entries[i].name;
        snprintf(original, sizeof original, IAM_ORIGINAL "%s", name);
        iam_list_remove(&record->about, original);
        iam_list_remove(&record->about, name);
    }
    iam_list_free(&record->policies);
    snprintf(original, sizeof original, IAM_ORIGINAL "%s",
             identities_add_version(record, translation, true, time_ms));
    return iam_list_put(&record->about, original, text)
               ? 0
               : err_set(err, ERR_LIMIT,
                         "the policy has too many versions and tags to store "
                         "another version: the limit is %d",
                         IAM_LIST_MAX);
}

int identities_policy_arn(struct request *r, const char *account,
                          const char *name, char arn[ACCESS_ARN_MAX],
                          struct err *err)
{
    const bool as_minio = dialect_is_minio(r);
    const char *ready = ready_policies_find_as(as_minio, name);
    const char *original = as_minio ? ready_policies_of_minio(name) : nullptr;
    char row[META_USER_MAX + 1], owner[OWNER_NAME_SIZE], id[13];
    struct meta_user found;
    struct iam_record record;
    int rc = identities_row(&iam_policies, account, name, row, err);

    if (rc != 0) {
        return rc;
    }
    rc = identities_read(r, &iam_policies, row, &found, &record, err);
    if (rc == ERR_NOT_FOUND && ready != NULL) {
        if (original != nullptr) {
            /* An empty record has room for one version. */
            CHECK(identities_set_only_version(&record, original, ready,
                                              r->time_ms, err) == 0);
        } else {
            identities_add_version(&record, ready, true, r->time_ms);
        }
        rc = identities_create(r, &iam_policies, row, &record, err);
        if (rc == ERR_EXISTS) { /* another request was faster */
            iam_record_free(&record);
            rc = identities_read(r, &iam_policies, row, &found, &record, err);
        }
        if (rc == ERR_NOT_FOUND) {
            err_set(err, rc, "%s: a policy has this name in another case",
                    name);
        }
    }
    if (rc == 0) {
        rc = accounts_owner(r->store, account, owner, err);
    }
    if (rc == 0) {
        access_account(owner, id);
        access_arn(id, iam_policies.type, record.path, name, arn);
    }
    iam_record_free(&record);
    meta_user_free(&found);
    return rc;
}

static bool is_granted(const struct record_row *provider, const char *policy)
{
    struct provider_rule rule;

    for (size_t at = 0; provider_next_rule(&provider->record, &at, &rule);) {
        if (provider_list_has(rule.policies, policy)) {
            return true;
        }
    }
    return false;
}

static int check_not_granted(struct request *r, const char *policy,
                             struct err *err)
{
    struct record_row *rows = NULL;
    size_t count = 0;
    int rc = record_rows_read(r->store, PROVIDER_ROWS, &rows, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        if (is_granted(&rows[i], policy)) {
            rc =
                err_set(err, ERR_PRECONDITION,
                        "%s: a rule of the provider %.100s grants this policy, "
                        "and would grant the built-in one instead; change the "
                        "rule first",
                        policy, provider_label(&rows[i]));
        } else if (record_row_has(&rows[i], PROVIDER_POLICY_CLAIM)) {
            rc = err_set(err, ERR_PRECONDITION,
                         "%s: the tokens of the provider %.100s can name this "
                         "policy, and would get the built-in one instead; "
                         "change the policy, or end the provider's "
                         "--policy-claim first",
                         policy, provider_label(&rows[i]));
        }
    }
    record_rows_free(rows, count);
    return rc;
}

int identities_check_policy_removal(struct request *r, const char *row,
                                    struct err *err)
{
    const char *built_in, *own;
    struct meta_user found;
    struct iam_record record;
    int rc;

    if (!text_starts(row, "/" IAM_POLICY)) {
        return 0;
    }
    built_in = ready_policies_built_in_as(dialect_is_minio(r),
                                          short_name(&iam_policies, row));
    if (built_in == NULL) {
        return 0;
    }
    rc = identities_read(r, &iam_policies, row, &found, &record, err);
    own = rc == 0 ? iam_record_document(&record) : NULL;
    if (own != NULL && strcmp(own, built_in) != 0) {
        rc = check_not_granted(r, short_name(&iam_policies, row), err);
    }
    iam_record_free(&record);
    meta_user_free(&found);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

void identities_reply_err(struct request *r, int rc, const struct err *err)
{
    enum s3_error e = rc == ERR_DENIED         ? S3_AccessDenied
                      : rc == ERR_NOT_FOUND    ? S3_NotFound
                      : rc == ERR_EXISTS       ? S3_PreconditionFailed
                      : rc == ERR_PRECONDITION ? S3_PreconditionFailed
                      : rc == ERR_LIMIT        ? S3_LimitExceeded
                      : rc == ERR_BAD_INPUT    ? S3_InvalidArgument
                                               : S3_OK;

    if (e != S3_OK) {
        reply_error(r, e, "%s", err->text);
    } else {
        reply_err(r, rc, err);
    }
}
