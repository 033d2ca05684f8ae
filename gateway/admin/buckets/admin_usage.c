/* Usage and limits of buckets and accounts: /-/usage, /-/limits, and their part
 * of /-/status and /-/metrics. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json/json_write.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/usage_report.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/tables/usage/command_usage.h"
#include "meta/tables/usage/meta_limit.h"
#include "meta/tables/usage/meta_usage.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/s3_names.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

#define WARNINGS_MAX 100 /* in /-/status; /-/usage has all */

static const char *const count_names[META_COUNTS] = {
    "bytes",          "objects", "versions",
    "delete_markers", "uploads", "upload_bytes"};

/* ---- JSON ---- */

static void put_line(struct json_writer *w, const struct usage_line *line)
{
    json_write_object(w, NULL);
    if (line->bucket[0] != '\0') {
        json_write_text(w, "bucket", line->bucket);
    }
    json_write_text(w, "account", line->account);
    json_write_bool(w, "counted", line->counted);
    for (int c = 0; c < META_COUNTS; c++) {
        json_write_u64(w, count_names[c], line->count[c]);
    }
    if (usage_has_quota(line)) {
        json_write_u64(w, "percent", usage_percent(line));
    }
    json_write_bool(w, "warning", usage_warns(line));
    json_write_object(w, "limits");
    for (int k = 0; k < META_LIMIT_KINDS; k++) {
        if (line->limit[k] > 0) {
            json_write_u64(w, meta_limit_names[k], line->limit[k]);
        }
    }
    json_write_end(w);
    json_write_end(w);
}

static void put_lines(struct json_writer *w, const char *name,
                      const struct usage_line *lines, size_t count)
{
    json_write_array(w, name);
    for (size_t i = 0; i < count; i++) {
        put_line(w, &lines[i]);
    }
    json_write_end(w);
}

int admin_usage(struct request *r, struct err *err)
{
    struct usage_report report;
    int rc = usage_report_read(r->store, false, &report, err);

    if (rc == 0) {
        put_lines(r->json, "buckets", report.buckets, report.bucket_count);
        put_lines(r->json, "accounts", report.accounts, report.account_count);
        usage_report_free(&report);
    }
    return rc;
}

/* Copies up to @max lines that warn to @out; returns how many warn. */
static size_t find_warnings(const struct usage_report *report,
                            struct usage_line *out, size_t max)
{
    size_t count = 0;

    for (size_t i = 0; i < report->account_count + report->bucket_count; i++) {
        const struct usage_line *line =
            i < report->account_count
                ? &report->accounts[i]
                : &report->buckets[i - report->account_count];
        if (usage_warns(line) && count++ < max) {
            out[count - 1] = *line;
        }
    }
    return count;
}

void admin_limits_json(struct store *store, struct json_writer *w)
{
    struct usage_line warnings[WARNINGS_MAX];
    struct usage_report report = {.buckets = NULL};
    struct meta_limit *limits = NULL;
    size_t count = 0;

    if (atomic_load(&store->ready) &&
        meta_limits(store->meta, true, &limits, &count, NULL) == 0 &&
        count > 0) {
        (void)usage_report_read(store, true, &report, NULL);
    }
    count = find_warnings(&report, warnings, WARNINGS_MAX);
    if (count > WARNINGS_MAX) {
        json_write_u64(w, "limit_warnings_omitted", count - WARNINGS_MAX);
    }
    put_lines(w, "limit_warnings", warnings,
              count < WARNINGS_MAX ? count : WARNINGS_MAX);
    usage_report_free(&report);
    free(limits);
}

/* ---- metrics ---- */

static int largest_first(const void *a, const void *b)
{
    const struct usage_line *x = a, *y = b;

    if (x->count[META_COUNT_BYTES] != y->count[META_COUNT_BYTES]) {
        return x->count[META_COUNT_BYTES] < y->count[META_COUNT_BYTES] ? 1 : -1;
    }
    return strcmp(x->bucket, y->bucket);
}

/* The first @named buckets have a line each. Their names need no escapes. */
static void put_gauge(struct buf *b, const struct usage_report *report,
                      size_t named, enum meta_count which, const char *name,
                      const char *help)
{
    uint64_t rest = 0;

    admin_gauge_head(b, name, help);
    for (size_t i = 0; i < report->bucket_count; i++) {
        const struct usage_line *line = &report->buckets[i];
        if (i < named) {
            buf_printf(b, "%s{bucket=\"%s\"} %llu\n", name, line->bucket,
                       (unsigned long long)line->count[which]);
        } else {
            rest += line->count[which];
        }
    }
    buf_printf(b, "%s{bucket=\"(others)\"} %llu\n", name,
               (unsigned long long)rest);
}

void admin_usage_metrics(struct store *store, struct buf *b)
{
    size_t named = (size_t)store->options->bucket_metrics, counting = 0;
    struct usage_report report;

    if (!atomic_load(&store->ready) ||
        usage_report_read(store, true, &report, NULL) != 0) {
        return;
    }
    qsort(report.buckets, report.bucket_count, sizeof *report.buckets,
          largest_first);
    put_gauge(b, &report, named, META_COUNT_BYTES, "godwit_bucket_bytes",
              "Bytes in all object versions and in unfinished uploads.");
    put_gauge(b, &report, named, META_COUNT_OBJECTS, "godwit_bucket_objects",
              "Number of current objects plus unfinished uploads.");
    put_gauge(b, &report, named, META_COUNT_VERSIONS, "godwit_bucket_versions",
              "Versions, without delete markers.");
    for (size_t i = 0; i < report.bucket_count; i++) {
        counting += !report.buckets[i].counted;
    }
    admin_gauge_head(b, "godwit_buckets_counting",
                     "Buckets whose usage is not fully counted yet.");
    buf_printf(b, "godwit_buckets_counting %zu\n", counting);
    admin_gauge_head(b, "godwit_limit_warnings",
                     "Number of buckets and accounts that have reached their "
                     "warning level or their limit.");
    buf_printf(b, "godwit_limit_warnings %zu\n",
               find_warnings(&report, NULL, 0));
    usage_report_free(&report);
}

/* ---- setting limits ---- */

static int read_subject(struct request *r, char subject[META_SUBJECT_MAX + 1],
                        struct err *err)
{
    const char *bucket = admin_param(r, "bucket");
    const char *account = admin_param(r, "account");
    const char *why = NULL, *owner;

    if ((bucket == NULL) == (account == NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "bucket, account: give exactly one of them");
    }
    if (account != NULL) {
        int rc = admin_find_account(r, account, &owner, err);
        snprintf(subject, META_SUBJECT_MAX + 1, META_ACCOUNT_PREFIX "%s",
                 owner[0] != '\0' ? owner : access_root_name(r->store));
        return admin_show_error(r, rc, err);
    }
    if (!s3_bucket_name_valid(bucket, &why)) {
        return admin_refuse(r, S3_InvalidBucketName, "bucket: %s", why);
    }
    snprintf(subject, META_SUBJECT_MAX + 1, "%s", bucket);
    return 0;
}

/* Returns false if an error reply was sent. */
static bool read_values(struct request *r, uint64_t value[META_LIMIT_KINDS])
{
    bool any = false;

    for (int k = 0; k < META_LIMIT_KINDS; k++) {
        value[k] = admin_number_or(r, meta_limit_names[k], META_LIMIT_KEEP);
        any = any || value[k] != META_LIMIT_KEEP;
    }
    return any ||
           reply_refuse(r, S3_InvalidArgument,
                        "give at least one of the parameters bytes, objects, "
                        "warn_at, requests, upload and download");
}

int admin_set_limits(struct request *r, const char *subject,
                     const uint64_t *value, bool *counted, struct err *err)
{
    /* A small store that has just started need not wait for the job. */
    int rc =
        meta_count_usage(r->store->meta, META_COUNT_ROWS_MAX, counted, err);

    if (rc == 0) {
        COMMAND(&r->command, LIMIT_SET, .subject = bytes_of(subject),
                .values = bytes_at(value, META_LIMITS_BYTES),
                .time_ms = r->time_ms);
        rc = request_propose_wait(r, NULL, err);
    }
    if (rc == 0) {
        rc = meta_limit_enforce(r->store->meta, subject, err);
        job_wake(jobs_find(r->store->jobs, rates_job.name));
    }
    return rc == ERR_BAD_INPUT
               ? err_set(err, rc,
                         "warn_at: requires a limit on bytes or objects, "
                         "because it is a percentage of that limit")
               : rc;
}

int admin_limit_set(struct request *r, struct err *err)
{
    char subject[META_SUBJECT_MAX + 1];
    uint64_t value[META_LIMIT_KINDS];
    bool counted = false;
    int rc = read_subject(r, subject, err);

    if (rc == 0) {
        rc = read_values(r, value)
                 ? admin_set_limits(r, subject, value, &counted, err)
                 : ADMIN_REPLIED;
    }
    json_write_bool(r->json, "counted", counted);
    return rc;
}
