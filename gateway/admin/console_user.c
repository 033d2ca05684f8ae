#include "gateway/admin/console_user.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/users/identities.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/setting_warnings.h"
#include "gateway/admin/buckets/usage_report.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "store/identity/access.h"
#include "store/identity/principals.h"
#include "store/identity/user_names.h"
#include "store/store.h"

#define BUCKETS_AT_ONCE 1000 /* read from the catalogue in one query */

/* ---- buckets ---- */

static bool is_public_by_policy(const struct access_bucket *b)
{
    return b->policy_public && (b->block & ACCESS_RESTRICT) == 0;
}

static bool is_public_by_acl(const struct access_bucket *b)
{
    return acl_is_public(&b->acl) && b->ownership != ACCESS_OWNER_ENFORCED &&
           (b->block & ACCESS_IGNORE_ACLS) == 0;
}

/* Another account's public bucket is shown only if the user's own policy names
 * it. Otherwise every user would learn the names of all public buckets. */
static bool may_list(struct request *r, const char *name,
                     const struct access_bucket *b)
{
    return s3_may(r, "s3:ListBucket", name, NULL) &&
           (s3_is_owner(r, b->owner) || r->rule == AUDIT_BY_USER_POLICY ||
            !(is_public_by_policy(b) || is_public_by_acl(b)));
}

/* Owners also see a bucket whose policy locks them out, so they can mend it. */
static bool owns_visibly(struct request *r, const char *name,
                         const struct access_bucket *b)
{
    return s3_is_owner(r, b->owner) &&
           (s3_may(r, "s3:ListAllMyBuckets", name, NULL) ||
            s3_may(r, "s3:GetBucketPolicy", name, NULL));
}

struct bucket_list {
    struct usage_report usage;
    struct json_writer json;
};

static int by_bucket(const void *name, const void *line)
{
    return strcmp(name, ((const struct usage_line *)line)->bucket);
}

/* A bucket that was created after the report was read has no line in it. */
static const struct usage_line *find_usage(const struct usage_report *u,
                                           const char *name)
{
    return u->bucket_count == 0 ? NULL
                                : bsearch(name, u->buckets, u->bucket_count,
                                          sizeof *u->buckets, by_bucket);
}

static bool has_versions(const struct usage_line *line)
{
    return line != nullptr && line->counted &&
           line->count[META_COUNT_VERSIONS] + line->count[META_COUNT_MARKERS] >
               0;
}

static void put_usage(struct json_writer *w, const struct usage_line *line)
{
    if (line != NULL) {
        json_write_object(w, "usage");
        json_write_bool(w, "counted", line->counted);
        json_write_u64(w, "bytes", line->count[META_COUNT_BYTES]);
        json_write_u64(w, "objects", line->count[META_COUNT_OBJECTS]);
        json_write_u64(w, "max_bytes", line->limit[META_LIMIT_BYTES]);
        json_write_u64(w, "max_objects", line->limit[META_LIMIT_OBJECTS]);
        json_write_bool(w, "warning", usage_warns(line));
        json_write_end(w);
    }
}

/* Appends @bucket to @list if the user may see it. */
static int put_bucket(struct request *r, const struct meta_bucket *bucket,
                      struct bucket_list *list, struct err *err)
{
    struct access_bucket *b = NULL;
    struct json_writer *w = &list->json;
    const struct usage_line *line = find_usage(&list->usage, bucket->name);
    bool lists;
    int rc = access_bucket(r->store, bucket->name, &b, err);

    if (rc != 0) {
        return rc == ERR_NO_BUCKET ? 0 : rc; /* it was deleted meanwhile */
    }
    lists = may_list(r, bucket->name, b);
    if (lists || owns_visibly(r, bucket->name, b)) {
        json_write_object(w, NULL);
        json_write_text(w, "name", bucket->name);
        json_write_u64(w, "created_ms", bucket->created_ms);
        if (lists) { /* a listing would tell as much */
            put_usage(w, line);
        }
        json_write_bool(w, "public_policy", is_public_by_policy(b));
        json_write_bool(w, "public_acl", is_public_by_acl(b));
        json_write_bool(w, "deletable",
                        !has_versions(line) && s3_may(r, "s3:DeleteBucket",
                                                      bucket->name, nullptr));
        json_write_end(w);
    }
    access_bucket_free(b);
    return 0;
}

static int put_all(struct request *r, struct bucket_list *out, struct err *err)
{
    char after[META_BUCKET_MAX + 1] = "";
    size_t count = BUCKETS_AT_ONCE;
    int rc = 0;

    while (rc == 0 && count == BUCKETS_AT_ONCE) {
        struct meta_bucket *page = NULL;
        count = 0;
        rc = meta_buckets(r->store->meta, after[0] != '\0' ? after : NULL,
                          BUCKETS_AT_ONCE, &page, &count, err);
        for (size_t i = 0; i < count; i++) {
            rc = rc == 0 ? put_bucket(r, &page[i], out, err) : rc;
            memcpy(after, page[i].name, sizeof after);
            meta_bucket_free(&page[i]);
        }
        free(page);
    }
    return rc;
}

/* A bucket that does not exist and one that is hidden give the same answer. */
static int put_one(struct request *r, const char *name, struct bucket_list *out,
                   struct err *err)
{
    struct meta_bucket bucket = {0};
    int rc = strlen(name) > META_BUCKET_MAX
                 ? ERR_NO_BUCKET
                 : meta_bucket_get(r->store->meta, name, &bucket, err);

    if (rc == 0) {
        rc = put_bucket(r, &bucket, out, err);
    }
    meta_bucket_free(&bucket);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

void console_show_buckets(struct request *r)
{
    const char *name = request_param(r, "bucket");
    struct bucket_list list = {.json = json_write_start(&r->reply_body)};
    struct err err = {{0}};

    if (admin_is_ready(r)) {
        int rc = usage_report_read(r->store, false, &list.usage, &err);
        json_write_array(&list.json, "buckets");
        if (rc == 0) {
            rc = name != NULL ? put_one(r, name, &list, &err)
                              : put_all(r, &list, &err);
        }
        if (request_ok(r, rc, &err)) {
            reply_json_finish(r, 200, &list.json);
        }
    }
    usage_report_free(&list.usage);
    request_done(r);
}

/* ---- principals ---- */

/* A tenant finds only its own users, and learns nothing of anybody else. */
static int resolve_in_account(struct request *r, const char *name,
                              struct user_name *out, struct err *err)
{
    char *account =
        mem_printf("%.*s/", (int)strcspn(r->user->name, "/"), r->user->name);
    char *full =
        mem_printf("%s%s", text_starts(name, account) ? "" : account, name);
    int rc =
        user_names_resolve(r->store, full, USER_NAMES_ACCOUNT_FIRST, out, err);

    if (rc == ERR_NOT_FOUND || (rc == 0 && strcmp(out->row, full) != 0)) {
        rc = err_set(err, ERR_NOT_FOUND,
                     "%.64s: your account has no such user; for an account, "
                     "write " PRINCIPALS_SHORT_ARN "NAME",
                     name);
    }
    free(full);
    free(account);
    return rc;
}

static int find_principal(struct request *r, const char *name,
                          char arn[ACCESS_ARN_MAX], struct err *err)
{
    struct user_name found;
    int rc;

    if (text_starts(name,
                    ACCESS_DEVICE_PREFIX)) { /* it may be enrolled later */
        access_arn("", "user", "/", name, arn);
        return 0;
    }
    rc = r->user->confined
             ? resolve_in_account(r, name, &found, err)
             : user_names_resolve(r->store, name, USER_NAMES_ACCOUNT_FIRST,
                                  &found, err);
    if (rc != 0) {
        return rc;
    }
    /* That ARN holds root's access key. */
    if (strcmp(found.row, META_ROOT_USER) == 0 && !r->user->root) {
        return err_set(err, ERR_DENIED, "only root can name root");
    }
    rc = principals_arn(r->store, found.row, arn, err);
    if (rc == 0 && found.namesake[0] != '\0') {
        return err_set(
            err, ERR_BAD_INPUT,
            "%s is ambiguous: write %s for the user, or %s for the account",
            name, found.namesake, arn);
    }
    return rc;
}

static void reply_principal(struct request *r)
{
    char arn[ACCESS_ARN_MAX];
    struct err err = {{0}};
    struct json_writer w;
    int rc = find_principal(r, request_param_text(r, "name"), arn, &err);

    if (rc != 0) {
        identities_reply_err(r, rc, &err);
        return;
    }
    w = json_write_start(&r->reply_body);
    json_write_text(&w, "arn", arn);
    reply_json_finish(r, 200, &w);
}

void console_show_principal(struct request *r)
{
    const char *bucket = request_param_text(r, "bucket");

    if (!admin_is_ready(r)) {
        /* replied */
    } else if (r->user != NULL && bucket[0] != '\0' &&
               strlen(bucket) <= META_BUCKET_MAX &&
               s3_may(r, "s3:PutBucketPolicy", bucket, NULL)) {
        reply_principal(r);
    } else {
        reply_error(r, S3_AccessDenied,
                    "you may not change this bucket's policy");
    }
    request_done(r);
}

/* ---- warnings ---- */

static void reply_warnings(struct request *r, uint64_t compliance)
{
    static const struct {
        const char *setting, *line;
    } fixed[] = {{"versioning", SETTING_WARNING_VERSIONING},
                 {"object-lock", SETTING_WARNING_OBJECT_LOCK},
                 {"public-read", SETTING_WARNING_PUBLIC_READ},
                 {"public", SETTING_WARNING_PUBLIC}};
    struct json_writer w = json_write_start(&r->reply_body);
    struct buf lines = {0};

    for (size_t i = 0; i < sizeof fixed / sizeof fixed[0]; i++) {
        if (request_param(r, fixed[i].setting) != NULL) {
            buf_str(&lines, fixed[i].line);
        }
    }
    if (compliance > 0) {
        bool years = strcmp(request_param_text(r, "unit"), "Years") == 0;
        setting_warnings_compliance(compliance, years, &lines);
    }
    json_write_array(&w, "notices");
    for (char *rest = (char *)lines.data; rest != NULL && *rest != '\0';) {
        json_write_text(&w, NULL, strsep(&rest, "\n"));
    }
    reply_json_finish(r, 200, &w);
    buf_free(&lines);
}

void console_show_warnings(struct request *r)
{
    uint64_t compliance = 0;

    if (request_param_u64(r, "compliance", 0, 0, UINT32_MAX, &compliance)) {
        reply_warnings(r, compliance);
    }
    request_done(r);
}
