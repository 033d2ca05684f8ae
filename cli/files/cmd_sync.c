/* godwit sync: make a folder or prefix equal to another. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/files/copy_command.h"
#include "cli/files/sync_bytes.h"
#include "cli/files/sync_mark.h"
#include "cli/files/sync_record.h"
#include "cli/files/sync_side.h"
#include "cli/frame/progress.h"
#include "cli/transfer/download.h"

struct options {
    struct copy_command c;
    bool delete, allow_empty;
    bool size_only, checksum;
};

static const struct config_row table[] = {
    CLI_FLAG("delete", delete,
             "Afterwards, delete what TARGET has and SOURCE does not."),
    CLI_FLAG("allow-empty", allow_empty,
             "Accept an empty SOURCE, although --delete then empties TARGET."),
    CLI_FLAG(
        "checksum", checksum,
        "Compare checksums even of what has not changed since the last run."),
    CLI_FLAG("size-only", size_only,
             "Take everything of the same size as unchanged."),
    COPY_COMMAND_ROWS,
    CLI_ROWS_END,
};

struct sync {
    const struct options *o;
    struct copy *c;
    struct sync_rule rule;
    struct sync_side source, target;
    bool *changed; /* for each entry of the source */
    struct sync_record *record; /* NULL for a download */
    uint64_t listed_ms;         /* just before the listings */
    uint64_t unchanged;
    _Atomic uint64_t listed;
};

static void show_step(const struct sync *s, const char *step)
{
    if (!s->c->o->quiet) {
        progress_if_slow("%s", step);
    }
}

/* ---- comparing ---- */

/* The ETag of a multipart upload is no MD5, and the store may have no checksum.
 */
static void mark_download(void *arg, const struct copy_pair *i)
{
    (void)arg;
    if (strchr(i->etag, '-') != NULL) {
        sync_mark_fingerprint(i->to, i->time_ms, i->etag, false);
    } else {
        sync_mark_stamp(i->to, i->time_ms, i->etag, false);
    }
}

static void mark_opened(void *arg, const struct copy_pair *i)
{
    (void)arg;
    sync_mark_fingerprint(i->to, i->time_ms, i->etag, true);
}

static void record_upload(void *record, const struct copy_pair *i)
{
    const char *etag = i->copy_etag;

    if (etag != nullptr && etag[strspn(etag, "\"")] != '\0' &&
        !i->is_replaced) {
        sync_record_note(record, i->number,
                         &(struct sync_entry){.etag = i->copy_etag});
    }
}

static void save_record(const struct sync *s)
{
    if (s->record != nullptr && !s->c->outcome->dry_run) {
        sync_record_save(s->record, s->c->o->filter->count > 0);
    }
}

/* Marks an equal file again, so that the next run need not read it. */
static bool download_equals(const struct sync *s,
                            const struct sync_entry *object,
                            const struct folder_file *listed)
{
    char *path = mem_printf("%s%s", s->target.root, object->name);
    enum sync_mark mark =
        sync_mark_check(path, object->time_ms, object->etag, s->rule.opens);
    bool same = mark != SYNC_MARK_UNFIT ||
                (!s->rule.opens &&
                 sync_bytes_file_equals(path, s->source.place, object, false));
    struct folder_file now;

    if (same && mark != SYNC_MARK_IN_TIME && !s->c->outcome->dry_run &&
        folder_stat(path, &now, NULL) == 0 &&
        now.ctime_ns == listed->ctime_ns) {
        sync_mark_stamp(path, object->time_ms, object->etag, s->rule.opens);
    }
    free(path);
    return same;
}

static bool contents_equal(struct sync *s, const struct sync_entry *from,
                           const struct sync_entry *to)
{
    char *path;
    bool same;

    if (s->c->direction == COPY_ACROSS) {
        return sync_bytes_objects_equal(s->c, from, to);
    }
    if (s->c->direction == COPY_DOWN) {
        return download_equals(s, from, &to->file);
    }
    path = mem_printf("%s%s", s->source.root, from->name);
    same = sync_bytes_file_equals(path, s->target.place, to, true);
    free(path);
    return same;
}

/* Returns true if the folder @side has a file for @name, although it does not
 * list that name. Its disk then takes two spellings for one name. */
static bool find_alias(const struct sync_side *side, const char *name,
                       struct folder_file *out)
{
    char *path = mem_printf("%s%s", side->root, name), *tidy = NULL;
    bool found = side->place->bucket == NULL &&
                 download_name(name, &tidy) == NULL &&
                 strcmp(tidy, name) == 0 &&
                 download_check_inside(path, strlen(side->root), NULL) == 0 &&
                 folder_stat(path, out, NULL) == 0 && out->regular;

    free(tidy);
    free(path);
    return found;
}

static bool is_changed(struct sync *s, size_t index,
                       const struct sync_entry *to)
{
    const struct sync_entry *from = &s->source.entries[index];
    bool is_proven =
        s->record != nullptr && sync_record_has(s->record, index, to);
    enum sync_verdict verdict = sync_rule_judge(&s->rule, from, to, is_proven);

    if (verdict == SYNC_COPY ||
        (verdict == SYNC_COMPARE && !contents_equal(s, from, to))) {
        return true;
    }
    if (s->record != nullptr && (is_proven || verdict == SYNC_COMPARE)) {
        sync_record_note(s->record, index, to);
    }
    return false;
}

static void compare(void *arg, size_t index)
{
    struct sync *s = arg;
    const struct sync_entry *from = &s->source.entries[index];
    const struct sync_entry *to = sync_side_find(&s->target, from->name);
    struct sync_entry alias = {.name = NULL};

    if (!s->c->o->quiet) {
        progress_if_slow("comparing %zu of %zu", index + 1, s->source.count);
    }
    /* --delete would remove an alias under the name that is listed. */
    if (to == NULL && !s->c->o->deletes && !s->rule.size_only &&
        find_alias(&s->target, from->name, &alias.file)) {
        to = &alias;
    }
    if (from->file.regular) {
        s->changed[index] = to == NULL || is_changed(s, index, to);
    }
}

/* ---- acting ---- */

static void add_copy(const struct sync *s, const struct sync_entry *e)
{
    struct copy *c = s->c;
    struct copy_pair i = {.size = e->file.size,
                          .time_ms = e->time_ms,
                          .number = (size_t)(e - s->source.entries)};
    char *to = mem_printf("%s%s", s->target.root, e->name);
    struct err err = {{0}};
    int rc = objects_stored_key(c->direction == COPY_UP ? c->o->names : NULL,
                                to, &i.to, &err);

    if (rc != 0) {
        outcome_failed(c->outcome, err_wrap(&err, rc, "%s", to), &err);
    } else {
        i.from = e->key != NULL ? mem_strdup(e->key)
                                : mem_printf("%s%s", s->source.root, e->name);
        i.etag = e->etag != NULL ? mem_strdup(e->etag) : NULL;
        copy_add(c, i);
    }
    free(to);
}

static void copy_changed(struct sync *s)
{
    struct copy *c = s->c;
    uint64_t bytes = 0;

    s->changed = mem_calloc(s->source.count + 1, sizeof *s->changed);
    if (c->direction != COPY_DOWN) {
        s->record = sync_record_open(&s->source, &s->target, s->listed_ms);
    }
    parallel_each(s->source.count, (size_t)c->o->parallel, compare, s);
    save_record(s); /* the copies may be interrupted */
    for (size_t i = 0; i < s->source.count; i++) {
        const struct sync_entry *e = &s->source.entries[i];
        if (s->changed[i]) {
            add_copy(s, e);
            bytes += e->file.size;
        } else {
            s->unchanged += e->file.regular;
        }
    }
    free(s->changed);
    c->root_len = strlen(s->target.root);
    if (c->direction == COPY_DOWN) {
        c->copied = s->rule.opens ? mark_opened : mark_download;
    } else {
        c->copied = record_upload;
        c->copied_arg = s->record;
    }
    progress_wipe();
    if (c->outcome->dry_run) {
        show_step(s, "listing what would be copied");
    }
    c->progress = progress_new("sync", bytes, c->o->quiet);
    copy_all(c);
    save_record(s);
}

/* MinIO does not list "a/b" while there is an "a". */
static bool is_unlisted(const struct sync *s, const char *name)
{
    const struct copy_place *from = s->source.place;
    char *plain, *key = NULL;
    struct err err = {{0}};
    int rc;

    if (from->bucket == NULL || !sync_side_has_above(&s->source, name, true)) {
        return false;
    }
    plain = mem_printf("%s%s", s->source.root, name);
    rc = objects_stored_key(s->c->o->names, plain, &key, &err);
    rc = rc != 0 ? rc
                 : s3_client_head_object(from->store->client, from->bucket, key,
                                         NULL, &err);
    if (rc != 0 && rc != ERR_NO_KEY) {
        err_wrap(&err, rc,
                 "%s: not deleted, because s3://%s may have it unlisted", name,
                 from->bucket);
        outcome_failed(s->c->outcome, rc, &err);
    }
    free(plain);
    free(key);
    return rc != ERR_NO_KEY;
}

/* A disk that takes the name of the object @e for that of another file could
 * not have had both. So the object goes only if that file is its copy. */
static bool is_shadowed(const struct sync *s, const struct sync_entry *e)
{
    struct folder_file f;
    struct err err;
    char *path;
    bool copied;

    if (!find_alias(&s->source, e->name, &f)) {
        return false;
    }
    path = mem_printf("%s%s", s->source.root, e->name);
    copied = f.size == e->file.size &&
             sync_bytes_file_equals(path, s->target.place, e, true);
    if (!copied) {
        err_set(&err, ERR_DENIED,
                "s3://%s/%s%s: not deleted: a file of this name has appeared "
                "meanwhile, or the disk takes this name for that "
                "of a different file; if the object is obsolete, use godwit rm",
                s->target.place->bucket, s->target.root, e->name);
        outcome_failed(s->c->outcome, ERR_DENIED, &err);
    }
    free(path);
    return !copied;
}

static bool is_extra(struct sync *s, const struct sync_entry *e)
{
    const struct sync_entry *from = sync_side_find(&s->source, e->name);

    if (from != NULL && (from->file.regular || e->key == NULL)) {
        return false;
    }
    /* No store could bring a link or a special file back. */
    if (!e->file.regular || e->file.is_link) {
        if (filter_selects(s->c->o->filter, e->name)) {
            sync_side_leave(&s->target, SYNC_LEFT_SPECIAL, e->name);
        }
        return false;
    }
    if (sync_side_has_above(&s->source, e->name, false)) {
        sync_side_leave(&s->target, SYNC_LEFT_BELOW_LINK, e->name);
        return false;
    }
    return !filter_spares(s->c->o->filter, e->name, s->c->outcome) &&
           !is_unlisted(s, e->name) && !is_shadowed(s, e);
}

static void delete_file(const struct sync *s, const struct sync_entry *e)
{
    struct outcome *outcome = s->c->outcome;
    char *path = mem_printf("%s%s", s->target.root, e->name);
    size_t root_len = strlen(s->target.root);
    struct err err = {{0}};
    int rc = download_check_inside(path, root_len, &err);

    if (rc == 0 && !outcome->dry_run) {
        rc = folder_remove(path, &e->file, &err);
        folder_prune(path, root_len);
    }
    if (rc == 0) {
        outcome_deleted(outcome, NULL, path, NULL);
    } else if (rc != ERR_NOT_FOUND) { /* such as a part file that was resumed */
        outcome_failed(outcome, err_wrap(&err, rc, "not deleted"), &err);
    }
    free(path);
}

static void look_at_extra(const struct sync *s, const struct sync_entry *e,
                          struct extra_facts *facts, struct err *err)
{
    struct s3_info now;
    int rc = s3_client_head_object(s->c->to.store->client, s->c->to.bucket,
                                   e->key, &now, err);

    if (rc != 0) {
        facts->key = rc == ERR_NO_KEY ? PRESENCE_ABSENT : PRESENCE_DENIED;
        return;
    }
    facts->key = PRESENCE_PRESENT;
    facts->is_same = strcmp(now.etag, e->etag) == 0 &&
                     now.time_ms / 1000 == e->time_ms / 1000;
    s3_info_free(&now);
}

/* Returns true if the object @e is still as it was. @now is a later listing. */
static bool is_as_listed(const struct sync *s, const struct sync_side *now,
                         const struct sync_entry *e)
{
    const struct sync_entry *again = sync_side_find(now, e->name);
    struct extra_facts facts = {.is_listed = again != NULL};
    struct err err = {{0}};
    enum extra_step step;

    if (again != NULL) {
        facts.is_same =
            strcmp(again->etag, e->etag) == 0 && again->time_ms == e->time_ms;
    } else if (target_keeps_keys(s->c->target)) {
        facts.key = PRESENCE_ABSENT;
    }
    if (sync_rule_extra(facts) == EXTRA_LOOK) {
        look_at_extra(s, e, &facts, &err);
    }
    step = sync_rule_extra(facts);
    if (step == EXTRA_KEEP_CHANGED) {
        outcome_warn(s->c->outcome,
                     "s3://%s/%s%s: not deleted: it has changed meanwhile",
                     now->place->bucket, now->root, e->name);
    } else if (step == EXTRA_KEEP_UNSEEN) {
        outcome_warn(s->c->outcome,
                     "s3://%s/%s%s: not deleted: it has left the listing, but "
                     "may still be served: %s",
                     now->place->bucket, now->root, e->name, err.text);
    }
    return step == EXTRA_DELETE;
}

/* Comparing and copying may have taken hours, so the target is listed again.
 * This removes from the *@count @extras those that somebody has written
 * meanwhile. */
static int spare_rewritten(const struct sync *s,
                           const struct sync_entry **extras, size_t *count,
                           struct err *err)
{
    _Atomic uint64_t listed = 0;
    struct sync_side now = {
        .c = s->c, .place = s->target.place, .listed = &listed};
    size_t kept = 0;

    if (*count == 0 || s->c->outcome->dry_run) {
        return 0;
    }
    now.root = mem_strdup(s->target.root);
    sync_side_list(&now);
    for (size_t i = 0; now.rc == 0 && i < *count; i++) {
        if (is_as_listed(s, &now, extras[i])) {
            extras[kept++] = extras[i];
        }
    }
    *count = kept;
    sync_side_free(&now);
    return now.rc != 0 ? err_set(err, now.rc, "%s", now.err.text) : 0;
}

static int delete_extras(struct sync *s, struct err *err)
{
    const struct sync_entry **extras =
        mem_calloc(s->target.count + 1, sizeof *extras);
    const char **keys = mem_calloc(s->target.count + 1, sizeof *keys);
    struct objects b = copy_objects(s->c, &s->c->to);
    size_t count = 0;
    int rc;

    for (size_t i = 0; i < s->target.count; i++) {
        const struct sync_entry *e = &s->target.entries[i];
        if (!is_extra(s, e)) {
            continue;
        }
        if (e->key != NULL) {
            extras[count++] = e;
        } else {
            delete_file(s, e);
        }
    }
    rc = spare_rewritten(s, extras, &count, err);
    for (size_t i = 0; i < count; i++) {
        keys[i] = extras[i]->key;
    }
    if (rc == 0) {
        rc = objects_remove(&b, keys, count, err);
    }
    free(extras);
    free(keys);
    if (s->c->outcome->verbose) {
        sync_side_tell_left(&s->target);
    }
    return rc;
}

/* After a run that could not delete: the next run will not find an object that
 * a new copy hides from the listing, so this is the last chance to name it. */
static void tell_hidden(const struct sync *s)
{
    struct objects b;

    if (s->c->direction == COPY_DOWN || s->c->outcome->dry_run ||
        target_keeps_keys(s->c->target)) {
        return;
    }
    b = copy_objects(s->c, &s->c->to);
    for (size_t i = 0; i < s->target.count; i++) {
        const struct sync_entry *e = &s->target.entries[i];
        enum spelling spelling;

        if (sync_side_find(&s->source, e->name) == NULL &&
            sync_side_has_above(&s->source, e->name, true) &&
            key_spelling(&b, NULL, e->key, e->file.size, &spelling,
                         &(struct err){{0}}) == 0 &&
            spelling == SPELLING_OTHER) {
            outcome_warn(s->c->outcome,
                         "s3://%s/%s%s: not deleted, and the store has stopped "
                         "listing it, so remove it with godwit rm",
                         b.bucket, s->target.root, e->name);
        }
    }
}

static void print_summary(const struct sync *s)
{
    const struct outcome *o = s->c->outcome;

    if (o->json) {
        struct buf line = {0};
        struct json_writer w = outcome_json_start(o, "summary", &line);
        json_write_u64(&w, "copied", o->copied);
        json_write_u64(&w, "deleted", o->deleted);
        json_write_u64(&w, "unchanged", s->unchanged);
        json_write_u64(&w, "failed", o->failed);
        outcome_json_print(&w);
    } else if (o->verbose && isatty(STDERR_FILENO) == 1) {
        fprintf(stderr, "%llu copied, %llu deleted, %llu unchanged%s\n",
                (unsigned long long)o->copied, (unsigned long long)o->deleted,
                (unsigned long long)s->unchanged,
                o->dry_run ? " (dry run)" : "");
    }
}

/* ---- the command ---- */

static void list_side(void *arg, size_t index)
{
    struct sync *s = arg;

    sync_side_list(index == 0 ? &s->source : &s->target);
}

/* A side also lists what is never copied, such as links to folders. */
static bool has_any_to_copy(const struct sync_side *side)
{
    for (size_t i = 0; i < side->count; i++) {
        if (side->entries[i].file.regular) {
            return true;
        }
    }
    return false;
}

/* A mistyped prefix and a disk that is not mounted both look empty. */
static int check_source(const struct sync *s, struct err *err)
{
    const struct sync_side *from = &s->source;
    const char *bucket = from->place->bucket;
    bool would_delete = s->o->delete &&s->target.count > 0;

    if ((would_delete ? has_any_to_copy(from) : from->has_files) ||
        s->o->allow_empty ||
        (!would_delete && (bucket == NULL || from->root[0] == '\0'))) {
        return 0;
    }
    err_set(err, ERR_NOT_FOUND,
            "nothing there%s; %sif it is meant to be empty, add --allow-empty",
            would_delete ? ", so nothing was deleted" : "",
            bucket != NULL ? "for a single object, use cp; " : "");
    return bucket != NULL
               ? err_wrap(err, ERR_NOT_FOUND, "s3://%s/%s", bucket, from->root)
               : err_wrap(err, ERR_NOT_FOUND, "%s", from->root);
}

static int list_both(struct sync *s, struct err *err)
{
    int rc = copy_check_apart(s->c, s->source.root, s->target.root, true, err);
    const struct sync_side *failed;

    if (rc != 0) {
        return rc;
    }
    s->source.listed = s->target.listed = &s->listed;
    s->listed_ms = clock_real_ms();
    show_step(s, "listing the source and the target");
    parallel_each(2, 2, list_side, s);
    progress_wipe();
    failed = s->source.rc != 0 ? &s->source : &s->target;
    if (failed->rc != 0) {
        *err = failed->err;
        return failed->rc;
    }
    return check_source(s, err);
}

static int copy_and_delete(struct sync *s, struct err *err)
{
    struct copy *c = s->c;
    bool complete;
    int rc = 0;

    copy_changed(s);
    progress_free(c->progress);
    c->progress = NULL;
    complete = c->outcome->failed == 0;
    if (s->o->delete &&complete) {
        show_step(s, "going through what only the target has");
        rc = delete_extras(s, err);
    } else if (s->o->delete) {
        tell_hidden(s);
    }
    progress_wipe();
    /* An edit after this command must fall into a later tick than any stamp. */
    if (c->direction == COPY_DOWN && !c->outcome->dry_run) {
        clock_sleep_ms(2 * SYNC_TICK_MS);
    }
    print_summary(s);
    if (rc == 0 && c->outcome->failed > 0) {
        rc =
            err_set(err, ERR_IO, "%llu failed%s",
                    (unsigned long long)c->outcome->failed,
                    s->o->delete &&!complete ? ", so nothing was deleted" : "");
    }
    return rc;
}

static int synchronize(void *arg, struct copy *c, const char *from,
                       const char *to, struct err *err)
{
    const struct options *o = arg;
    struct sync s = {
        .o = o,
        .c = c,
        .rule = {.direction = c->direction,
                 .opens = c->o->identities != NULL,
                 .size_only = o->size_only,
                 .checksum = o->checksum},
        .source = {.c = c, .place = &c->from, .root = copy_as_folder(from)},
        .target = {.c = c, .place = &c->to, .root = copy_as_folder(to)}};
    int rc;

    s.target.source_root = o->delete ? s.source.root : NULL;
    rc = list_both(&s, err);
    rc = rc != 0 ? rc : copy_and_delete(&s, err);
    sync_record_free(s.record);
    sync_side_free(&s.source);
    sync_side_free(&s.target);
    return rc;
}

static int check(const struct options *o, char *const *names, struct err *err)
{
    if (strcmp(names[0], "-") == 0 || strcmp(names[1], "-") == 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "-: is not a folder; use godwit cp for standard input "
                       "and output");
    }
    if (o->size_only && o->checksum) {
        return err_set(err, ERR_BAD_INPUT,
                       "--size-only: cannot be combined with --checksum");
    }
    if (o->c.identity.count > 0 && (o->size_only || o->checksum)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--%s: cannot be combined with --identity, because a "
                       "sealed object differs from its file",
                       o->checksum ? "checksum" : "size-only");
    }
    return filter_check(&o->c.filter, err);
}

static int run(int argc, char **argv)
{
    struct options o = {.c.copy = {.clobber = true, .exact = true}};
    struct copy_command *c = &o.c;
    struct err err = {{0}};
    int code = CLI_OK;
    int rest;
    int rc;

    if (!filter_args(&cli_sync, &o, &c->filter, argc, argv, 2, 2, &rest,
                     &code)) {
        return code;
    }
    c->outcome = (struct outcome){.command = &cli_sync,
                                  .json = c->common.json,
                                  .dry_run = c->dry_run,
                                  .verbose = !c->copy.quiet};
    c->copy.deletes = o.delete;
    rc = check(&o, argv + 1, &err);
    if (rc == 0 && o.delete) {
        rc = copy_command_check_removal(c, argv + 1, rest, COPY_REMOVES_TARGET,
                                        &err);
    }
    rc = rc != 0 ? rc : copy_command_open(c, argv + 1, rest, &err);
    rc = rc != 0 ? rc
                 : copy_command_run(c, argv[1], argv[2], synchronize, &o, &err);
    if (rc != 0) {
        code = outcome_failed(&c->outcome, rc, &err);
    }
    if (code == CLI_OK) {
        filter_warn_of_unused(&c->filter, &c->outcome);
    }
    copy_command_close(c, &cli_sync);
    return code;
}

const struct cli_command cli_sync = {
    "sync",
    "[options] SOURCE TARGET",
    "copy what is new or changed",
    "Copy what is new or changed from a folder to a prefix, from a prefix to a "
    "folder, or between prefixes, as godwit cp -r would copy it.\n\n"
    "What differs in size is copied. For files of the same size, checksums "
    "decide, unless neither side has changed since the last run "
    "(docs/reference/SYNC.md).\n\n"
    "--delete deletes nothing if anything could not be listed or copied, or if "
    "SOURCE is empty. It never deletes what a filter excludes.",
    table,
    .run = run,
    CLI_OTHER_NAMES("dryrun", "dry-run", "remove", "delete"),
};
