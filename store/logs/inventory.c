/* inventory.c: the job that writes the inventory reports of buckets.
 *
 * The leader writes a report as soon as a configuration is stored, and then
 * every day or every Sunday, in UTC. A report that fails is tried again after
 * an hour. One that lacks a right (store/tasks/task.h) stays due.
 * A report consists of these objects; the checksum is written last:
 *
 *     PREFIX/BUCKET/ID/data/RANDOM.csv.gz
 *     PREFIX/BUCKET/ID/hive/dt=YYYY-MM-DD-HH-MM/symlink.txt
 *     PREFIX/BUCKET/ID/YYYY-MM-DDTHH-MMZ/manifest.json
 *     PREFIX/BUCKET/ID/YYYY-MM-DDTHH-MMZ/manifest.checksum
 *
 * Source: AWS S3 User Guide, "Locating your inventory list".
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/monitor/metrics.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/units.h"
#include "crypto/gzip.h"
#include "meta/meta.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/inventory_csv.h"
#include "store/documents/s3_inventory.h"
#include "store/documents/version_id.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/keys/master_keys.h"
#include "store/objects/link_status.h"
#include "store/objects/sse.h"
#include "store/objects/store_write.h"
#include "store/store.h"
#include "store/tasks/task.h"

#define LOOK_MS 500
#define READ_MS 60000   /* between two reads of records that did not change */
#define UNREAD_MS 10000 /* after a read of them that has failed */
#define RETRY_MS 3600000
#define FILE_BYTES ((size_t)16 << 20) /* of CSV, which is held in memory */

struct inventory {
    struct store *store;
    struct job *job;
    uint64_t revision, read_ms; /* when the records were last read */
    struct metric *reports, *failures;
};

struct report {
    struct store *store;
    const char *bucket;
    const struct task *task;
    const struct s3_inventory *config;
    struct access_bucket *source;
    uint64_t began_ms;
    struct buf csv;              /* lines that are not yet in a file */
    struct json_writer manifest; /* its list of files is open */
    struct buf links;            /* for symlink.txt */
};

/* ---- the destination ---- */

static int write_object(struct report *r, const char *name, const char *type,
                        const struct buf *bytes, struct err *err)
{
    const struct s3_inventory *c = r->config;
    char *key = s3_inventory_key(r->bucket, c, name);
    struct sse_how sse = {.kind = c->encryption.kind};
    const struct store_write w = {.bucket = c->bucket,
                                  .key = key,
                                  .content_type = type,
                                  .sse = sse.kind != SSE_NONE ? &sse : NULL,
                                  .bytes = bytes};
    int rc = task_check(r->store, r->task, err);

    strcpy(sse.name, sse.kind == SSE_KMS ? c->encryption.name : MASTER_S3);
    if (rc == 0) {
        rc = store_write(r->store, &w, err);
    }
    free(key);
    return rc;
}

/* ---- one report ---- */

static char *md5_of(const struct buf *b, char out[2 * DIGEST_MAX + 1])
{
    uint8_t md5[DIGEST_MAX];

    return text_hex(md5, digest_of(DIGEST_MD5, b->data, b->len, md5), out);
}

/* Writes the lines that have gathered as one data file. */
static int write_file(struct report *r, struct err *err)
{
    char name[64], md5[2 * DIGEST_MAX + 1], *key;
    struct buf packed = {0};
    int rc;

    snprintf(name, sizeof name, "data/%016llx%016llx.csv.gz",
             (unsigned long long)rng_u64(), (unsigned long long)rng_u64());
    gzip_append(&packed, r->csv.data, r->csv.len);
    buf_clear(&r->csv);
    rc = write_object(r, name, "application/gzip", &packed, err);
    key = s3_inventory_key(r->bucket, r->config, name);
    json_write_object(&r->manifest, NULL);
    json_write_text(&r->manifest, "key", key);
    json_write_u64(&r->manifest, "size", packed.len);
    json_write_text(&r->manifest, "MD5checksum", md5_of(&packed, md5));
    json_write_end(&r->manifest);
    buf_printf(&r->links, "s3://%s/%s\n", r->config->bucket, key);
    buf_free(&packed);
    free(key);
    return rc;
}

static int add_line(struct report *r, const struct meta_list_entry *e,
                    struct err *err)
{
    struct meta_object o = {0};
    char id[VERSION_ID_TEXT];
    struct inventory_line line = {
        .bucket = r->bucket,
        .entry = e,
        .version_id = e->version > META_VERSION_NULL
                          ? version_id_shown(e->version, e->id, id)
                          : "",
        .replication = "",
        .object = &o};

    if (!e->is_marker && inventory_csv_needs_object(r->config)) {
        int rc = meta_listed_get(r->store->meta, r->bucket, e, false, &o, err);
        if (rc != 0) { /* it may have been deleted since it was listed */
            return rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0 : rc;
        }
        line.replication =
            link_status(r->store, r->source->links, r->bucket, e->name, &o);
    }
    inventory_csv_line(r->config, &line, &r->csv);
    meta_object_free(&o);
    return r->csv.len >= FILE_BYTES ? write_file(r, err) : 0;
}

static int write_files(struct report *r, struct job *job, struct err *err)
{
    struct meta *m = r->store->meta;
    struct meta_cursor c =
        r->config->all_versions
            ? meta_cursor_versions(m, r->bucket, r->config->filter)
            : meta_cursor_objects(m, r->bucket, r->config->filter);
    const struct meta_list_entry *e;
    int rc = 0;

    while (rc == 0 && (e = meta_cursor_next(&c)) != NULL) {
        rc = job_goes_on(job) ? add_line(r, e, err)
                              : err_set(err, ERR_CLOSED, "the server stops");
        job_did(job, 1);
    }
    rc = meta_cursor_close(&c, rc, err);
    return rc == 0 && r->csv.len > 0 ? write_file(r, err) : rc;
}

static void begin_manifest(struct report *r, struct buf *out)
{
    struct json_writer *w = &r->manifest;
    struct buf schema = {0};

    inventory_csv_schema(r->config, &schema);
    *w = json_write_start(out);
    json_write_text(w, "sourceBucket", r->bucket);
    json_write_textf(w, "destinationBucket", "arn:aws:s3:::%s",
                     r->config->bucket);
    json_write_text(w, "version", "2016-11-30");
    json_write_textf(w, "creationTimestamp", "%llu",
                     (unsigned long long)r->began_ms);
    json_write_text(w, "fileFormat", "CSV");
    json_write_text(w, "fileSchema", (const char *)schema.data);
    json_write_array(w, "files");
    buf_free(&schema);
}

static int write_manifest(struct report *r, struct err *err)
{
    time_t seconds = (time_t)(r->began_ms / 1000);
    char name[64], md5[2 * DIGEST_MAX + 1];
    struct buf *manifest = r->manifest.out, checksum = {0};
    struct tm tm;
    int rc = 0;

    gmtime_r(&seconds, &tm);
    json_write_finish(&r->manifest);
    buf_char(manifest, '\n');
    buf_printf(&checksum, "%s\n", md5_of(manifest, md5));
    if (r->links.len > 0) {
        strftime(name, sizeof name, "hive/dt=%Y-%m-%d-%H-%M/symlink.txt", &tm);
        rc = write_object(r, name, "text/plain", &r->links, err);
    }
    if (rc == 0) {
        strftime(name, sizeof name, "%Y-%m-%dT%H-%MZ/manifest.json", &tm);
        rc = write_object(r, name, "application/json", manifest, err);
    }
    if (rc == 0) {
        strftime(name, sizeof name, "%Y-%m-%dT%H-%MZ/manifest.checksum", &tm);
        rc = write_object(r, name, "text/plain", &checksum, err);
    }
    buf_free(&checksum);
    return rc;
}

static int write_report(struct inventory *v, const struct task *t,
                        const struct s3_inventory *c, struct err *err)
{
    const char *bucket = t->bucket;
    struct report r = {.store = v->store,
                       .bucket = bucket,
                       .task = t,
                       .config = c,
                       .began_ms = store_date_ms(v->store)};
    struct buf manifest = {0};
    int rc = task_check(v->store, t, err);

    job_begin(v->job, 0, "listing %s", bucket);
    if (rc == 0) {
        rc = access_bucket(v->store, bucket, &r.source, err);
    }
    if (rc == 0) {
        begin_manifest(&r, &manifest);
        rc = write_files(&r, v->job, err);
    }
    if (rc == 0) {
        rc = write_manifest(&r, err);
    }
    access_bucket_free(r.source);
    buf_free(&r.csv);
    buf_free(&manifest);
    buf_free(&r.links);
    return rc;
}

/* ---- the schedule ---- */

struct postponed {
    const struct s3_inventory_entry *entry;
    uint64_t due_ms;
};

/* A configuration that was replaced in the meantime stays due. */
static int postpone(void *arg, const struct buf *old, struct buf *out,
                    struct err *err)
{
    const struct postponed *p = arg;
    struct s3_inventory_entry e;

    if (!s3_inventory_find(old, p->entry->id, &e) ||
        e.due_ms != p->entry->due_ms || e.len != p->entry->len ||
        memcmp(e.document, p->entry->document, e.len) != 0) {
        return err_set(err, ERR_NOT_FOUND,
                       "the inventory configuration has changed");
    }
    e.due_ms = p->due_ms;
    s3_inventory_set(old, &e, out);
    return 0;
}

static void report_if_due(struct inventory *v, const char *bucket,
                          const struct s3_inventory_entry *e)
{
    uint64_t now_ms = store_date_ms(v->store);
    const struct task t = {.kind = TASK_INVENTORY,
                           .bucket = bucket,
                           .value = e->document,
                           .len = e->len};
    struct postponed p = {.entry = e};
    const struct meta_record_change change = {.bucket = bucket,
                                              .kind = META_RECORD_INVENTORY,
                                              .change = postpone,
                                              .arg = &p};
    struct err err = {{0}};
    struct s3_inventory c;
    int rc, saved;

    /* A time that is over a week ahead comes from a wrong clock. */
    if ((e->due_ms > now_ms && e->due_ms <= now_ms + WEEK_MS) ||
        s3_inventory_read(e->document, e->len, &c, NULL, &err) != S3_OK ||
        !c.enabled) {
        return;
    }
    rc = write_report(v, &t, &c, &err);
    if (!job_goes_on(v->job)) {
        return;
    }
    metric_add(v->failures, rc == ERR_DENIED);
    if (rc == ERR_DENIED) { /* the job "tasks" raises an alarm */
        return;
    }
    if (rc != 0) {
        log_line(LOG_WARN, "could not write an inventory report", "bucket",
                 bucket, "id", c.id, "reason", err.text, NULL);
    }
    p.due_ms = rc == 0 ? s3_inventory_next_ms(c.weekly, now_ms)
                       : store_date_ms(v->store) + RETRY_MS;
    saved = meta_record_change(v->store->meta, &change, &err);
    if (saved != ERR_NOT_FOUND && saved != ERR_NO_BUCKET) {
        job_fails(v->job, "record when a report is due next", saved, &err);
    }
    metric_add(rc == 0 ? v->reports : v->failures, 1);
}

static uint64_t inventory_round(void *state)
{
    struct inventory *v = state;
    uint64_t revision = meta_access_revision(v->store->meta);
    struct meta_record *list = NULL;
    struct err err = {{0}};
    size_t count = 0;
    int rc;

    if (revision == v->revision && !job_is_due(v->job, v->read_ms + READ_MS)) {
        return LOOK_MS;
    }
    rc = meta_records(v->store->meta, META_RECORD_INVENTORY, &list, &count,
                      &err);
    if (job_fails(v->job, "list the configurations", rc, &err)) {
        return UNREAD_MS;
    }
    v->revision = revision;
    v->read_ms = job_clock_ms();
    for (size_t i = 0; i < count; i++) {
        struct s3_inventory_entry e;
        struct wire_reader r;
        wire_init(&r, list[i].value, list[i].len);
        while (job_goes_on(v->job) && store_leads(v->store) &&
               s3_inventory_next(&r, &e)) {
            report_if_due(v, list[i].bucket, &e);
        }
    }
    meta_records_free(list, count);
    return LOOK_MS;
}

static void inventory_begin(void *state)
{
    struct inventory *v = state;

    v->revision = UINT64_MAX;
    v->reports = metric_counter("godwit_inventory_reports_total", NULL,
                                "Inventory reports written.");
    v->failures =
        metric_counter("godwit_inventory_failures_total", NULL,
                       "Inventory reports that could not be written.");
}

const struct job_kind inventory_job = {
    JOB_NAME("inventory"),
    .purpose = "writes the inventory reports of buckets",
    .place = JOB_LEADER,
    JOB_STATE(struct inventory),
    .begin = inventory_begin,
    .round = inventory_round,
};
