#include "gateway/access/iam_role.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/s3_context.h"
#include "gateway/http/request.h"
#include "meta/read/meta_user.h"
#include "store/identity/access.h"
#include "store/identity/iam_record.h"
#include "store/identity/web_token.h"
#include "store/store.h"

/* Is @row the role that @arn names? */
static bool is_of_arn(const struct store *store, const struct meta_user *row,
                      const struct iam_record *record, const char *arn)
{
    const char *slash = strchr(row->name, '/');
    char *owner = mem_strndup(row->name, (size_t)(slash - row->name));
    char account[13], own[ACCESS_ARN_MAX];

    access_account(owner[0] != '\0' ? owner : access_root_name(store), account);
    access_arn(account, "role", record->path, slash + 1 + strlen(IAM_ROLE),
               own);
    free(owner);
    return strcmp(own, arn) == 0;
}

/* May a user whose own policies say @own be the role of @arn, which trusts it?
 * Where both are of one account, that is enough for whom the trust names. */
static bool may_be(const struct access_user *u, enum iam_effect own,
                   const char *arn)
{
    const char *account = arn + strlen("arn:aws:iam::");

    return u->policy == NULL || own == IAM_ALLOW ||
           (own == IAM_NOTHING && strcmp(u->name, u->owner) != 0 &&
            strncmp(account, u->account, strlen(u->account)) == 0);
}

static bool lets_user_in(struct request *r, const struct iam_policy *trust,
                         const char *arn)
{
    const struct iam_policy *policies[] = {r->user->policy, trust};
    enum iam_effect effects[2];

    s3_judge(r, "sts:AssumeRole", arn, policies, 2, effects);
    /* In the role, the key's own policy would no longer count. */
    return r->user->key_policy == NULL && effects[1] == IAM_ALLOW &&
           may_be(r->user, effects[0], arn);
}

static bool lets_token_in(struct request *r, const struct iam_policy *trust,
                          const char *arn)
{
    enum iam_effect one, two = IAM_ALLOW;

    s3_judge(r, "sts:AssumeRoleWithWebIdentity", arn, &trust, 1, &one);
    if (r->web->tag_count > 0) {
        s3_judge(r, "sts:TagSession", arn, &trust, 1, &two);
    }
    return one == IAM_ALLOW && two == IAM_ALLOW;
}

static bool refuse(struct request *r, const char *arn)
{
    if (r->web != NULL) {
        reply_error(r, S3_AccessDenied,
                    "Not authorized to perform sts:AssumeRoleWithWebIdentity");
    } else {
        reply_error(r, S3_AccessDenied,
                    "User: %.200s is not authorized to perform: "
                    "sts:AssumeRole on resource: %.200s",
                    r->user->arn, arn);
    }
    return false;
}

static bool judge(struct request *r, const struct iam_record *record,
                  const char *arn)
{
    const char *trust = iam_list_find(&record->about, "trust");
    struct iam_policy *policy = NULL;
    bool good = false;

    if (trust != NULL &&
        iam_read(IAM_TRUST, NULL, trust, strlen(trust), &policy, NULL) == 0) {
        good = r->web != NULL ? lets_token_in(r, policy, arn)
                              : lets_user_in(r, policy, arn);
        iam_free(policy);
    }
    return good || refuse(r, arn);
}

static bool lasts(struct request *r, const struct iam_record *record,
                  uint64_t duration_s)
{
    const char *text = iam_list_find(&record->about, IAM_SECONDS);
    uint64_t max = 0;

    if (text == NULL || !text_u64(text, &max)) {
        max = IAM_SECONDS_DEFAULT;
    }
    if (duration_s > max) {
        reply_error(r, S3_ValidationError,
                    "The requested DurationSeconds exceeds the "
                    "MaxSessionDuration set for this role.");
    }
    return duration_s <= max;
}

bool iam_role_take(struct request *r, const char *arn, uint64_t duration_s,
                   char row[META_USER_MAX + 1])
{
    struct meta_user *users = NULL;
    size_t count = 0;
    struct err err = {{0}};
    bool good = true;
    int rc = meta_users(r->store->meta, &users, &count, &err);

    row[0] = '\0';
    if (rc != 0) {
        reply_err(r, rc, &err);
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        struct iam_record record = {.path = ""};
        if (strstr(users[i].name, "/" IAM_ROLE) != NULL &&
            iam_record_read(users[i].policy, users[i].policy_len, &record,
                            NULL) == 0 &&
            is_of_arn(r->store, &users[i], &record, arn)) {
            strcpy(row, users[i].name);
            good = judge(r, &record, arn) && lasts(r, &record, duration_s);
        }
        iam_record_free(&record);
        meta_user_free(&users[i]);
    }
    free(users);
    return good && (row[0] != '\0' || r->web == NULL || refuse(r, arn));
}
