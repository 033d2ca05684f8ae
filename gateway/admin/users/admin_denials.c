/* What `godwit status` says about the Denies in stored policies
 * (policy_lint.h, deny_gaps.h), and its advice on access.
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "gateway/access/policy_door.h"
#include "gateway/access/policy_lint.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/rule_slips.h"
#include "gateway/http/request.h"
#include "meta/tables/users/meta_account.h"
#include "meta/tables/users/meta_user.h"
#include "meta/tables/users/user_row.h"
#include "policy/deny_gaps.h"
#include "policy/iam_record.h"
#include "store/documents/public_read.h"
#include "store/identity/key_terms.h"
#include "store/identity/minio_parts.h"
#include "store/identity/principals.h"
#include "store/store.h"

#define IDLE_BYTES 2048      /* about 20 lines, which are shown each time */
#define GAP_BYTES 8192       /* about 40 lines */
#define STEP_MS 100          /* For each of these that a search took, */
#define REST_MS 2000         /* the next one waits this long. */

struct report {
    size_t bytes_max, left_out;
    struct buf lines; /* each ends with '\n' */
};

struct findings {
    struct report report;
    const char *holder, *name, *policy; /* that is being read */
    /* A translation splits statements, so their parts need not fit together. */
    bool is_translation;
    struct principals *everybody;
    struct buf half_public; /* names of buckets, each with its NUL */
    struct buf repeating;   /* pairs of a bucket's name and a line, likewise */
    size_t unnamed; /* imported users and groups with MINIO_PARTS_UNNAMED */
    char first_unnamed[META_USER_MAX + 1];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards: */
static struct findings idle = {.report.bytes_max = IDLE_BYTES};
static struct report slips = {.bytes_max = IDLE_BYTES}; /* of bucket rules */
static uint64_t searched, rest_until_ms; /* the revision of @idle, plus 1 */
static struct buf advice;                /* lines, as old as @idle */
static struct report gaps = {.bytes_max = GAP_BYTES};

static void report_begin(struct report *report)
{
    buf_clear(&report->lines);
    report->left_out = 0;
}

static void report_add(struct report *report, const char *line)
{
    if (report->lines.len < report->bytes_max) {
        buf_printf(&report->lines, "%s\n", line);
    } else {
        report->left_out++;
    }
}

static void report_end(struct report *report)
{
    if (report->left_out > 0) {
        buf_printf(&report->lines, "and %zu more\n", report->left_out);
    }
}

/* Puts the place of the policy before @text. The caller frees the result. */
static char *line_of(const struct findings *f, const char *text)
{
    return mem_printf("%s %s%s%s, %s", f->holder, f->name,
                      f->policy[0] != '\0' ? ", policy " : "", f->policy, text);
}

static void add_line(struct report *report, const struct findings *f,
                     const char *text)
{
    char *line = line_of(f, text);

    report_add(report, line);
    free(line);
}

static void note(void *findings, const struct policy_finding *finding)
{
    struct findings *f = findings;

    if (finding->repeated != nullptr) {
        char *line = line_of(f, finding->text);
        buf_printf(&f->repeating, "%s%c%s%c", finding->repeated, '\0', line,
                   '\0');
        free(line);
    } else if (finding->kind == LINT_GRAVE_NAME ||
               (finding->kind == LINT_GRAVE_CLAUSE && !f->is_translation)) {
        add_line(&f->report, f, finding->text);
    }
}

static void note_gap(void *findings, const char *text)
{
    add_line(&gaps, findings, text);
}

static void note_unknown(void *findings,
                         const struct principal_unknown *unknown)
{
    struct findings *f = findings;

    if (unknown->denied) {
        add_line(&f->report, f, unknown->warning);
    }
}

static void note_public(struct findings *f, const char *bucket,
                        const char *policy)
{
    struct public_read read;

    if (f->everybody->account_count > 0 &&
        public_read_of(bucket, policy, &read, &(struct err){{0}}) == 0 &&
        read.on && !read.any_owner) {
        buf_append(&f->half_public, bucket, strlen(bucket) + 1);
    }
}

static void note_unnamed(struct findings *f, const struct iam_record *record)
{
    if (!iam_record_is_disabled(record) &&
        minio_parts_of(record, NULL) == MINIO_PARTS_UNNAMED &&
        f->unnamed++ == 0) {
        snprintf(f->first_unnamed, sizeof f->first_unnamed, "%s", f->name);
    }
}

static void read_policy(struct findings *f, const char *name, const char *text)
{
    f->policy = name;
    policy_lint(text, text != NULL ? strlen(text) : 0, note, f);
    if (text != NULL) {
        principals_check(f->everybody, text, strlen(text), note_unknown, f,
                         nullptr); /* they are loaded */
        deny_gaps_find(text, note_gap, f);
    }
}

static void read_row(void *findings, const char *holder, const char *name,
                     const char *stored)
{
    struct findings *f = findings;
    struct iam_record r = {.path = ""};
    struct key_terms terms = {.policy = NULL};
    struct err unused = {{0}}; /* what cannot be read allows nothing */

    f->holder = holder;
    f->is_translation = false;
    f->name = strcmp(name, META_ROOT_USER) == 0 ? "root" : name;
    if (strcmp(holder, META_HELD_BY_KEY) == 0) {
        key_terms_read(stored, &terms, &unused);
        read_policy(f, "", terms.policy);
    } else if (strcmp(holder, "bucket") == 0) {
        read_policy(f, "", stored);
        note_public(f, name, stored);
    } else if (user_row_is_account(name)) {
        read_policy(f, "", stored);
    } else if (iam_record_read(stored, strlen(stored), &r, &unused) == 0) {
        const char *managed = iam_record_document(&r);
        f->is_translation = iam_record_original(&r) != nullptr ||
                            iam_list_find(&r.about, IAM_IMPORTED) != nullptr;
        read_policy(f, "",
                    managed != NULL
                        ? managed
                        : iam_list_find(&r.about, IAM_TRUST_POLICY));
        for (size_t i = 0; i < r.policies.count && managed == NULL; i++) {
            read_policy(f, r.policies.entries[i].name,
                        r.policies.entries[i].text);
        }
        note_unnamed(f, &r);
    }
    key_terms_free(&terms);
    iam_record_free(&r);
}

static void advise_on_bucket(struct store *store, const char *name)
{
    struct access_bucket *b = NULL;

    if (access_bucket(store, name, &b, NULL) == 0 &&
        b->ownership != ACCESS_OWNER_ENFORCED &&
        (b->block & ACCESS_RESTRICT) == 0) {
        buf_printf(
            &advice,
            "bucket %s is public, except for what other accounts upload; to "
            "publish that too, run godwit bucket set %s --public-read on\n",
            name, name);
    }
    access_bucket_free(b);
}

/* A bucket may have a folder of its own name. Returns false after an error. */
static bool report_repeating(struct store *store, const struct buf *pairs)
{
    for (size_t at = 0; at < pairs->len;) {
        const char *bucket = (const char *)pairs->data + at;
        const char *line = bucket + strlen(bucket) + 1;
        bool is_meant;
        if (policy_door_has_folder(store, bucket, &is_meant,
                                   &(struct err){{0}}) != 0) {
            return false;
        }
        if (!is_meant) {
            report_add(&idle.report, line);
        }
        at += strlen(bucket) + strlen(line) + 2;
    }
    return true;
}

/* Nothing else is read while the search holds a connection to the catalogue. */
static bool search_idle(struct store *store)
{
    struct principals everybody = {.store = store};
    struct buf *buckets = &idle.half_public;
    bool done;

    report_begin(&gaps);
    idle.everybody = &everybody;
    idle.unnamed = 0;
    done = principals_load(&everybody, NULL) == 0;
    if (done) {
        report_begin(&idle.report);
        done = meta_account_denials(store->meta, read_row, &idle, NULL) == 0 &&
               report_repeating(store, &idle.repeating);
        report_end(&idle.report);
    }
    idle.everybody = NULL;
    buf_free(&idle.repeating);
    report_end(&gaps);
    buf_clear(&advice);
    if (idle.unnamed > 0 && store->options->minio_admin) {
        buf_printf(&advice,
                   "mc cannot detach the imported policies of %s and %zu other "
                   "users and groups; repeat godwit move --users, or attach "
                   "new policies and clear the inline one with godwit user "
                   "policy NAME --clear\n",
                   idle.first_unnamed, idle.unnamed - 1);
    }
    for (size_t at = 0; at < buckets->len;) {
        const char *name = (const char *)buckets->data + at;
        if (advice.len >= IDLE_BYTES) {
            buf_printf(&advice, "and perhaps more, from the bucket %s on\n",
                       name);
            break;
        }
        advise_on_bucket(store, name);
        at += strlen(name) + 1;
    }
    buf_free(buckets);
    principals_free(&everybody);
    return done;
}

static void note_slip(void *report, const char *line)
{
    report_add(report, line);
}

static bool search_slips(struct store *store)
{
    struct err err = {};

    report_begin(&slips);
    int rc = rule_slips_each_stored(store, note_slip, &slips, &err);

    report_end(&slips);
    return rc == 0;
}

static void put_lines(struct json_writer *w, const char *name,
                      const struct buf *lines)
{
    json_write_array(w, name);
    for (size_t at = 0, len; at < lines->len; at += len + 1) {
        len = strcspn((const char *)lines->data + at, "\n");
        json_write_textf(w, NULL, "%.*s", (int)len,
                         (const char *)lines->data + at);
    }
    json_write_end(w);
}

void admin_denials_json(struct request *r)
{
    uint64_t revision = meta_access_revision(r->store->meta) + 1, now_ms;

    pthread_mutex_lock(&mutex);
    now_ms = clock_mono_ms();
    if (revision != searched && now_ms >= rest_until_ms &&
        atomic_load(&r->store->ready)) {
        searched =
            search_idle(r->store) && search_slips(r->store) ? revision : 0;
        rest_until_ms = now_ms + (clock_mono_ms() - now_ms) / STEP_MS * REST_MS;
    }
    put_lines(r->json, "idle_denials", &idle.report.lines);
    put_lines(r->json, "bad_rules", &slips.lines);
    put_lines(r->json, "access_advice", &advice);
    json_write_object(r->json, "deny_gaps");
    put_lines(r->json, "versions", &gaps.lines);
    json_write_end(r->json);
    pthread_mutex_unlock(&mutex);
}
