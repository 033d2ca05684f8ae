#include "cli/readings/readings_run.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/wire.h"
#include "cli/frame/progress.h"
#include "cli/frame/result.h"
#include "cli/readings/readings_fetch.h"
#include "cli/readings/readings_text.h"
#include "cli/transfer/names_key.h"
#include "cli/transfer/objects.h"
#include "crypto/digest.h"
#include "crypto/seal/seal_key.h"

/* Raise it when the same objects give other rows, so that files are rebuilt. */
#define ROWS_VERSION 1
#define SKIPS_NAMED 10
/* Columns are final once the survey has seen so many readings, or so many hours
 * from the first with readings. */
#define SURVEY_READINGS 100
#define SURVEY_HOURS 24

/* What a file or a run lacks. */
struct omitted {
    uint64_t objects;  /* that are unreadable */
    uint64_t readings; /* that were too large for a line */
    /* Those of the @objects that no rule has gathered. They may be files, so
     * they fail the run, but cost no hour its file. */
    uint64_t singles;
};

static void add_omitted(struct omitted *sum, const struct omitted *more)
{
    sum->objects += more->objects;
    sum->readings += more->readings;
    sum->singles += more->singles;
}

struct run {
    struct readings_job *job;
    bool sealed; /* it has keys */
    struct readings_plan plan;
    struct readings_fetcher *fetcher;
    struct progress *progress;
    struct readings_survey *survey;
    struct readings_row row;
    /* Of the hour that is being read. */
    struct parquet *file;
    reading_sink_f sink;
    uint64_t hour_readings;
    struct omitted hour_omitted;
    bool hour_shrank;
    /* For standard output. */
    struct buf text;
    bool cannot_print;
    /* For the report. */
    bool has_wrong_names; /* the key of --names opens nothing in the bucket */
    uint64_t readings, untimed, written, current, removed, failed;
    struct omitted omitted;
    struct readings_count doubted, taken; /* see enum readings_outcome */
};

static const char *plural(uint64_t n)
{
    return n == 1 ? "" : "s";
}

/* ---- marks ---- */

static void digest_piece(struct digest *d, struct buf *piece)
{
    digest_update(d, piece->data, piece->len);
    buf_clear(piece);
}

/* Writes the ends of the period that may cut readings off the hour. */
static void put_cuts(const struct readings_source *s,
                     const struct readings_hour *hour, struct json_writer *w)
{
    bool cuts_start = false, cuts_end = false;

    for (size_t i = 0; i < hour->count; i++) {
        cuts_start |= hour->objects[i].reach.since_ms < s->period.since_ms;
        cuts_end |= hour->objects[i].reach.until_ms > s->period.until_ms;
    }
    if (cuts_start) {
        json_write_u64(w, "from", s->period.since_ms);
    }
    if (cuts_end) {
        json_write_u64(w, "to", s->period.until_ms);
    }
}

/* The mark of a file that omits objects also depends on the keys, so
 * that a new key gets its chance. What is not used is left out of the mark, so
 * that stored files stay current. */
static void make_mark(const struct readings_job *job,
                      const struct readings_hour *hour, bool sealed,
                      const struct omitted *omitted,
                      char mark[PARQUET_MARK_SIZE])
{
    uint8_t sum[DIGEST_MAX];
    struct buf b = {0};
    struct json_writer w = json_write_start(&b);
    struct digest d;

    digest_init(&d, DIGEST_SHA256);
    json_write_u64(&w, "version", ROWS_VERSION);
    json_write_bool(&w, "sealed", sealed);
    readings_table_write(&job->table, &w);
    put_cuts(&job->source, hour, &w);
    if (job->folder->shape[0] != '\0') {
        json_write_text(&w, "shape", job->folder->shape);
    }
    /* This and the two below tell the mark from those of files that lack rows
     * or values. */
    if (job->shape.senml) {
        json_write_bool(&w, "all_fields", true);
    }
    if (job->shape.time != NULL) {
        tzset();
        json_write_textf(&w, "time", "%s %s %ld", job->shape.time, tzname[1],
                         timezone);
        if (strchr(job->shape.time, '.') != NULL) {
            json_write_bool(&w, "dotted", true);
        }
    }
    json_write_array(&w, "where");
    for (size_t i = 0; i < job->where.count; i++) {
        json_write_text(&w, NULL, job->where.items[i]);
        if (reading_where_names_column(job->where.items[i])) {
            json_write_text(&w, NULL, "or member");
        }
    }
    json_write_finish(&w);
    for (size_t i = 0; omitted->objects > 0 && i < job->identities.count; i++) {
        put_bytes(&b, job->identities.items[i].public_key, PRIM_X25519);
    }
    digest_piece(&d, &b);
    for (size_t i = 0; i < hour->count; i++) {
        const struct readings_object *o = &hour->objects[i];
        put_text(&b, o->name);
        put_bytes(&b, o->etag, sizeof o->etag);
        put_u64(&b, o->size);
        put_u64(&b, o->received_ms);
        digest_piece(&d, &b);
    }
    text_hex(sum, digest_final(&d, sum), mark);
    buf_printf(&b, "%s skipped %" PRIu64, mark, omitted->objects);
    if (omitted->readings > 0 || omitted->singles > 0) {
        buf_printf(&b, " %" PRIu64, omitted->readings);
    }
    if (omitted->singles > 0) {
        buf_printf(&b, " %" PRIu64, omitted->singles);
    }
    snprintf(mark, PARQUET_MARK_SIZE, "%s", (const char *)b.data);
    buf_free(&b);
}

/* Returns true if a run with keys, or without as @sealed says, would keep the
 * hour's file. Sets *@omitted to what that file omits. */
static bool is_current(const struct readings_job *job,
                       const struct readings_hour *hour, bool sealed,
                       struct omitted *omitted)
{
    char has[PARQUET_MARK_SIZE], wanted[PARQUET_MARK_SIZE];

    *omitted = (struct omitted){0};
    if (job->folder == NULL ||
        !readings_folder_mark(job->folder, hour->start_ms, has) ||
        sscanf(has, "%*s skipped %19" SCNu64 " %19" SCNu64 " %19" SCNu64,
               &omitted->objects, &omitted->readings, &omitted->singles) < 1 ||
        ((omitted->objects > omitted->singles || omitted->readings > 0) &&
         !job->skip_unreadable)) {
        return false;
    }
    make_mark(job, hour, sealed, omitted, wanted);
    return strcmp(has, wanted) == 0;
}

/* ---- reading an hour ---- */

static int take_shaped(void *arg, const struct reading *r, struct err *err)
{
    struct run *run = arg;
    const struct readings_job *job = run->job;

    /* Nobody knows the own time of a reading that its line lacks. */
    if (!reading_matches(r, &job->where) ||
        !(readings_span_has(job->source.period, reading_period_ms(r)) ||
          (r->left_out && job->source.has_own_times))) {
        return 0;
    }
    if (!r->left_out) {
        run->hour_readings++;
        return run->sink(run, r, err);
    }
    if (run->survey == NULL &&
        run->omitted.readings + run->hour_omitted.readings++ < SKIPS_NAMED) {
        readings_say_left_out(r);
    }
    return 0;
}

/* Passes the rows of a wanted reading to the run's sink. */
static int take_reading(void *arg, const struct reading *r, struct err *err)
{
    struct run *run = arg;
    const struct readings_job *job = run->job;
    uint64_t before = run->hour_readings, untimed = 0;
    int rc =
        readings_shape_apply(&job->shape, r, &untimed, take_shaped, run, err);

    /* The period may have left it out just because it lacks its time. */
    if (run->hour_readings > before || reading_matches(r, &job->where)) {
        run->untimed += untimed;
    }
    return rc;
}

static bool stops_hour(const struct readings_job *job,
                       const struct readings_object *o,
                       enum readings_outcome outcome)
{
    if (o->kind != READINGS_LINES) {
        return outcome == READINGS_FAILED;
    }
    if (outcome != READINGS_UNREADABLE) {
        return outcome == READINGS_FAILED || outcome == READINGS_DENIED;
    }
    return !job->skip_unreadable;
}

/* Only an object with readings of the period may fail its hour. With
 * --skip-unreadable none does, and each is counted. */
static const struct readings_span *strict_period(const struct readings_job *job)
{
    return job->source.has_own_times || job->skip_unreadable
               ? nullptr
               : &job->source.period;
}

static int after_object(void *arg, const struct readings_object *o,
                        enum readings_outcome outcome, struct err *err)
{
    struct run *run = arg;
    const char *bucket = run->job->source.bucket;

    progress_add(run->progress, (int64_t)o->size);
    if (stops_hour(run->job, o, outcome)) {
        readings_say("s3://%s/%s: %s", bucket, o->name, err->text);
        return err_set(err, ERR_IO, "%s",
                       outcome != READINGS_UNREADABLE
                           ? "an object could not be fetched"
                           : "an object is unreadable; --skip-unreadable omits "
                             "such objects");
    }
    /* The next run may find it, or have the right to read it. */
    run->hour_shrank |= outcome == READINGS_GONE || outcome == READINGS_DENIED;
    if (outcome == READINGS_DOUBTED || outcome == READINGS_TAKEN) {
        readings_count_add(
            outcome == READINGS_DOUBTED ? &run->doubted : &run->taken, o->name);
        return 0;
    }
    if (outcome == READINGS_READ || outcome == READINGS_GONE) {
        return 0;
    }
    run->hour_omitted.singles += o->kind != READINGS_LINES;
    if (run->omitted.objects + run->hour_omitted.objects++ < SKIPS_NAMED) {
        readings_say("skipped s3://%s/%s: %s", bucket, o->name, err->text);
    }
    return 0;
}

static int read_hour(struct run *run, const struct readings_hour *hour,
                     reading_sink_f sink, struct err *err)
{
    const struct readings_visitor v = {.reading = take_reading,
                                       .object = after_object,
                                       .arg = run,
                                       .period = strict_period(run->job)};

    run->sink = sink;
    run->hour_readings = 0;
    run->hour_omitted = (struct omitted){0};
    run->hour_shrank = false;
    return readings_fetch(run->fetcher, hour, &v, err);
}

static void count_hour(struct run *run, const struct readings_hour *hour,
                       int rc, const struct err *err)
{
    char time[TEXT_TIME_MAX];

    if (rc != 0) {
        readings_say("the hour %.13s failed: %s",
                     text_iso8601(hour->start_ms, time), err->text);
        run->failed++;
        return;
    }
    run->written++;
    run->readings += run->hour_readings;
    add_omitted(&run->omitted, &run->hour_omitted);
}

static void begin_progress(struct run *run, const char *label, uint64_t bytes)
{
    progress_free(run->progress);
    run->progress = progress_new(label, bytes, run->job->quiet);
}

/* ---- choosing the columns ---- */

static int survey_reading(void *arg, const struct reading *r, struct err *err)
{
    struct run *run = arg;

    (void)err;
    readings_survey_add(run->survey, r);
    return 0;
}

static int survey_object(void *arg, const struct readings_object *o,
                         enum readings_outcome outcome, struct err *err)
{
    struct run *run = arg;

    (void)err;
    progress_add(run->progress, (int64_t)o->size);
    return stops_hour(run->job, o, outcome) ? ERR_IO : 0;
}

/* Surveys the first hours. Failures are reported when they are read again. */
static void choose_columns(struct run *run)
{
    const struct readings_visitor v = {.reading = take_reading,
                                       .object = survey_object,
                                       .arg = run,
                                       .period = strict_period(run->job)};
    struct readings_job *job = run->job;
    bool stale = false, enough = job->chosen && !job->table.is_open;
    struct omitted omitted;
    size_t hours = 0;

    for (size_t i = 0; i < run->plan.hour_count && !stale && !enough; i++) {
        stale = !is_current(job, &run->plan.hours[i], run->sealed, &omitted);
    }
    if (!stale) {
        return;
    }
    run->sink = survey_reading;
    run->survey = mem_alloc(sizeof *run->survey);
    readings_table_init(&run->survey->table);
    for (size_t i = 0; i < run->plan.hour_count && !enough; i++) {
        const struct readings_hour *hour = &run->plan.hours[i];
        struct err err = {{0}};
        if (!job->chosen && is_current(job, hour, run->sealed, &omitted)) {
            continue; /* it has no readings */
        }
        begin_progress(run, "choosing columns", hour->bytes);
        (void)readings_fetch(run->fetcher, hour, &v, &err);
        hours += run->survey->readings > 0;
        enough =
            run->survey->readings >= SURVEY_READINGS || hours >= SURVEY_HOURS;
    }
    if (run->survey->readings > 0) {
        readings_survey_apply(run->survey, &job->table);
        job->table.is_open = !enough;
        job->chosen = true;
    }
    readings_table_free(&run->survey->table);
    free(run->survey);
    run->survey = NULL;
    run->untimed = 0;
}

/* ---- to a folder ---- */

static int write_reading(void *arg, const struct reading *r, struct err *err)
{
    struct run *run = arg;

    readings_row_fill(&run->row, &run->job->table, r);
    return parquet_add(run->file, run->row.cells, err);
}

static int write_hour(struct run *run, const struct readings_hour *hour,
                      struct err *err)
{
    struct readings_job *job = run->job;
    char mark[PARQUET_MARK_SIZE] = "";
    struct omitted before;
    int fd, rc = readings_folder_begin(job->folder, &fd, err);

    if (rc != 0) {
        return rc;
    }
    run->file = parquet_new(job->table.columns, job->table.count, fd);
    rc = read_hour(run, hour, write_reading, err);
    if (rc == 0 && run->hour_omitted.objects > 0 &&
        is_current(job, hour, !run->sealed, &before) && before.objects == 0) {
        rc = err_set(err, ERR_DENIED,
                     "its file is kept, because an earlier run could read all: "
                     "check --identity");
    }
    /* An object that vanished may come back, and readings that came after the
     * survey still need columns. Without a mark, the next run looks again. */
    if (!run->hour_shrank && (job->chosen || run->hour_readings == 0)) {
        make_mark(job, hour, run->sealed, &run->hour_omitted, mark);
    }
    rc = rc != 0 ? rc : parquet_finish(run->file, mark, err);
    parquet_free(run->file);
    if (rc != 0) {
        readings_folder_abort(job->folder, fd);
        return rc;
    }
    return readings_folder_commit(job->folder, fd, hour->start_ms, err);
}

static int write_hours(struct run *run, struct err *err)
{
    bool *stale = mem_calloc(run->plan.hour_count + 1, sizeof *stale);
    uint64_t bytes = 0;
    int rc = 0;

    for (size_t i = 0; i < run->plan.hour_count; i++) {
        struct omitted omitted = {0};
        stale[i] =
            !is_current(run->job, &run->plan.hours[i], run->sealed, &omitted);
        bytes += stale[i] ? run->plan.hours[i].bytes : 0;
        if (!stale[i]) {
            add_omitted(&run->omitted, &omitted);
        }
        run->current += !stale[i];
    }
    begin_progress(run, "readings", bytes);
    for (size_t i = 0; i < run->plan.hour_count && rc == 0; i++) {
        const struct readings_hour *hour = &run->plan.hours[i];
        int failure = stale[i] ? write_hour(run, hour, err) : 0;
        if (stale[i]) {
            count_hour(run, hour, failure, err);
        }
        /* The old file may hold erased data, unless only --identity differs. */
        if (failure != 0 &&
            !is_current(run->job, hour, !run->sealed, &(struct omitted){0})) {
            rc = readings_folder_remove(run->job->folder, hour->start_ms,
                                        &run->removed, err);
        }
    }
    free(stale);
    return rc;
}

static int update_folder(struct run *run, struct err *err)
{
    struct readings_job *job = run->job;
    int rc;

    /* The folder may hold the readings of those objects. */
    if (run->plan.other_sealed > 0 &&
        (!job->skip_unreadable || run->plan.count == 0)) {
        return err_set(err, ERR_DENIED,
                       "%s is unchanged, because some names are sealed: give "
                       "their key with --names",
                       job->folder->path);
    }
    rc = readings_folder_prune(job->folder, &run->plan, &run->removed, err);
    /* A mistyped prefix leaves a new folder empty, and so free for another. */
    if (rc != 0 || (run->plan.count == 0 && !job->chosen)) {
        return rc;
    }
    choose_columns(run);
    rc = readings_folder_record(job->folder, job->chosen ? &job->table : NULL,
                                err);
    return rc != 0 ? rc : write_hours(run, err);
}

/* ---- to standard output ---- */

static int print_text(struct run *run, struct err *err)
{
    int rc = readings_print(&run->text, err);

    run->cannot_print = rc != 0;
    return rc;
}

static int print_reading(void *arg, const struct reading *r, struct err *err)
{
    struct run *run = arg;

    if (run->job->format == READINGS_CSV) {
        readings_row_fill(&run->row, &run->job->table, r);
        readings_csv_row(&run->job->table, &run->row, &run->text);
    } else {
        readings_json_line(r, &run->text);
    }
    return run->text.len >= READINGS_PRINT_BYTES ? print_text(run, err) : 0;
}

static int print_hours(struct run *run, struct err *err)
{
    uint64_t bytes = 0;

    if (run->job->format == READINGS_CSV) {
        choose_columns(run);
        readings_csv_header(&run->job->table, &run->text);
    }
    for (size_t i = 0; i < run->plan.hour_count; i++) {
        bytes += run->plan.hours[i].bytes;
    }
    progress_free(run->progress);
    run->progress = progress_new("readings", bytes,
                                 run->job->quiet || isatty(STDOUT_FILENO));
    for (size_t i = 0; i < run->plan.hour_count; i++) {
        int rc = read_hour(run, &run->plan.hours[i], print_reading, err);
        if (run->cannot_print) {
            return rc;
        }
        count_hour(run, &run->plan.hours[i], rc, err);
    }
    return print_text(run, err);
}

/* ---- the report ---- */

static void report_misfits(const struct readings_row *row)
{
    struct buf names = {0};

    for (char *const *name = row->misfit_names; *name != NULL; name++) {
        buf_printf(&names, "%s\"%.*s\"", names.len > 0 ? ", " : "",
                   READINGS_NAME_MAX, *name);
    }
    readings_say(
        "%" PRIu64
        " value%s went into the column rest, from %s%s; "
        "--column NAME:TYPE adds or changes a column, but converts no value, "
        "and --flatten makes "
        "columns of nested members",
        row->misfits, plural(row->misfits), names.data,
        row->misfit_names[READINGS_MISFITS_MAX - 1] != NULL
            ? " and perhaps others"
            : "");
    buf_free(&names);
}

/* A prefix such as dev4 also selects dev42. */
static void report_neighbour(const struct run *run)
{
    const char *prefix = run->job->source.prefix, *neighbour = NULL;
    size_t len = prefix != NULL ? strlen(prefix) : 0;
    bool is_folder = false;

    if (len == 0 || prefix[len - 1] == '/') {
        return;
    }
    for (size_t i = 0; i < run->plan.count; i++) {
        const char *key = run->plan.objects[i].key;
        if (text_starts(key, prefix) && key[len] == '/') {
            is_folder = true;
        } else {
            neighbour = key;
        }
    }
    if (is_folder && neighbour != NULL) {
        readings_say(
            "the prefix %s also selects objects such as %s; end it with a "
            "slash for that folder alone",
            prefix, neighbour);
    }
}

/* Says where the store's objects cannot show what the user has meant. */
static void report_doubts(const struct run *run)
{
    const struct readings_count *listed = &run->plan.doubted;
    uint64_t doubted = listed->count + run->doubted.count;

    if (doubted > 0) {
        readings_say(
            "passed over %" PRIu64
            " object%s below a gather rule's prefix, such as %s; if those are "
            "readings from a time without the rule, they are missing, and "
            "godwit cp fetches them",
            doubted, plural(doubted),
            listed->count > 0 ? listed->first : run->doubted.first);
    }
    if (run->taken.count > 0) {
        readings_say(
            "took %" PRIu64
            " object%s from before a gather rule as readings, such as %s; "
            "a watched file of that time looks the same",
            run->taken.count, plural(run->taken.count), run->taken.first);
    }
}

static void report(const struct run *run)
{
    const struct readings_job *job = run->job;
    const struct readings_plan *p = &run->plan;

    if (p->undone[0] != '\0') {
        readings_say("readings from %s may be missing because of a restore",
                     p->undone);
    }
    if (run->omitted.objects > 0) {
        readings_say("skipped %" PRIu64 " unreadable object%s",
                     run->omitted.objects, plural(run->omitted.objects));
    }
    if (run->omitted.readings > 0) {
        readings_say("left out %" PRIu64 " large reading%s",
                     run->omitted.readings, plural(run->omitted.readings));
    }
    if (p->other_sealed > 0) {
        readings_say(
            "left out %" PRIu64 " object%s whose name looks sealed: %s",
            p->other_sealed, plural(p->other_sealed),
            job->source.names != NULL
                ? "--names has another key, or it was moved to another folder"
                : "--names opens such names");
    }
    if (p->strays > 0) {
        readings_say(
            "left out %" PRIu64
            " object%s beside gathered ones, such as %s: agents up to 0.3.0 "
            "store readings over 4 KiB like that",
            p->strays, plural(p->strays), p->first_stray);
    }
    if (run->untimed > 0) {
        readings_say(
            "%" PRIu64
            " reading%s had no valid time in %s, and got that of the device",
            run->untimed, plural(run->untimed),
            job->shape.senml ? "bt and t" : job->shape.time);
    }
    if (job->quiet) {
        return;
    }
    if (run->plan.count == 0) {
        readings_say(
            "found no object named TIME-ID.jsonl for this prefix and period, "
            "and %" PRIu64 " with other names",
            run->plan.others);
    }
    if (p->ungathered > 0 && p->other_sealed == 0) {
        readings_say(
            "no gather rule seems to cover %" PRIu64
            " object%s, such as %s; if those are readings, add a rule with "
            "godwit edge enroll --gather or godwit edge policy",
            p->ungathered, plural(p->ungathered), p->first_ungathered);
    }
    report_doubts(run);
    report_neighbour(run);
    if (run->plan.count == 0 && job->source.names != NULL &&
        !run->has_wrong_names) {
        readings_say(
            "omit --names unless the devices seal their objects' names");
    }
    if (run->written > 0 && run->readings == 0 && run->current == 0 &&
        job->where.count > 0) {
        readings_say(
            "no reading matches --where; names and values must match exactly");
    }
    if (run->row.misfits > 0) {
        report_misfits(&run->row);
    }
    if (job->folder != NULL) {
        readings_say("%s: wrote %" PRIu64 " reading%s in %" PRIu64
                     " file%s; %" PRIu64 " unchanged, %" PRIu64 " removed",
                     job->folder->path, run->readings, plural(run->readings),
                     run->written, plural(run->written), run->current,
                     run->removed);
    }
}

static void print_counts(const struct run *run)
{
    struct result r;
    struct json_writer *w = result_start(&r, NULL);

    json_write_u64(w, "readings", run->readings);
    json_write_u64(w, "files_written", run->written);
    json_write_u64(w, "files_unchanged", run->current);
    json_write_u64(w, "files_removed", run->removed);
    json_write_u64(w, "hours_failed", run->failed);
    json_write_u64(w, "objects_skipped", run->omitted.objects);
    result_finish(&r, true);
    fflush(stdout);
}

/* Returns true if objects were unreadable, and none is known to have opened. */
static bool opened_nothing(const struct run *run)
{
    const struct omitted *omitted = &run->omitted;
    size_t gathered = 0;

    for (size_t i = 0; i < run->plan.count; i++) {
        gathered += run->plan.objects[i].kind == READINGS_LINES;
    }
    return omitted->objects > 0 && run->readings == 0 &&
           omitted->objects - omitted->singles >= gathered &&
           omitted->objects + run->plan.puts >= run->plan.count;
}

/* Returns true, with the reason in @why, if the prefix looks empty because of
 * the key. If it has plain names, the option itself is the mistake. */
static bool has_wrong_names(const struct run *run, struct s3_client *c,
                            struct err *why)
{
    const struct readings_source *s = &run->job->source;
    const struct objects b = {.client = c, .bucket = s->bucket};
    bool has_plain = false, itself;
    char *plain;

    if (s->names == NULL || run->plan.count + run->plan.others > 0) {
        return false;
    }
    plain = objects_plain_key(s->names, s->prefix);
    if (plain != NULL) {
        (void)objects_peek(&b, plain, &has_plain, &itself, why);
    }
    free(plain);
    return !has_plain &&
           names_key_check(c, s->bucket, s->names, why) == ERR_DENIED;
}

int readings_run(struct readings_job *job, struct s3_client *c, struct err *err)
{
    struct run run = {.job = job, .sealed = job->identities.count > 0};
    bool was_well = job->succeeded;
    struct err why = {{0}};
    int rc = readings_plan_make(c, &job->source, &run.plan, err);

    job->succeeded = false;
    if (rc != 0) {
        return rc;
    }
    run.fetcher = readings_fetcher_new(c, job->source.bucket, &job->identities);
    rc =
        job->folder != NULL ? update_folder(&run, err) : print_hours(&run, err);
    progress_free(run.progress);
    /* The folder comes first, so that an erasure of everything reaches it. */
    run.has_wrong_names = rc == 0 && has_wrong_names(&run, c, &why);
    if (rc == 0 && (!was_well || run.written > 0 || run.removed > 0)) {
        report(&run);
    }
    if (rc == 0 && job->json && job->folder != NULL) {
        print_counts(&run);
    }
    if (rc == 0 && run.failed > 0) {
        rc = err_set(err, ERR_IO, "%" PRIu64 " of %zu hours failed", run.failed,
                     run.plan.hour_count);
    } else if (run.has_wrong_names) {
        rc = err_set(err, ERR_DENIED, "%s", why.text);
    } else if (rc == 0 && opened_nothing(&run)) {
        rc = err_set(err, ERR_IO,
                     "no object could be opened: is this the right key?");
    } else if (rc == 0 && !job->skip_unreadable &&
               (run.plan.undone[0] != '\0' ||
                run.omitted.readings + run.omitted.objects > 0 ||
                run.plan.other_sealed + run.plan.strays > 0)) {
        rc = err_set(err, ERR_IO,
                     "readings were left out; --skip-unreadable accepts that");
    }
    job->succeeded = rc == 0;
    readings_fetcher_free(run.fetcher);
    readings_plan_free(&run.plan);
    readings_row_free(&run.row);
    free(run.doubted.first);
    free(run.taken.first);
    buf_free(&run.text);
    return rc;
}
