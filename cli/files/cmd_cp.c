/* godwit cp and mv: copy or move between files and objects. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/files/special.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/files/copy_command.h"
#include "cli/files/copy_rule.h"
#include "cli/files/move_links.h"
#include "cli/frame/progress.h"
#include "gateway/s3/listing/find_expr.h"

struct options {
    struct copy_command c;
    bool recursive;
    bool among; /* there are several sources */
};

#define ROWS(verb)                                                             \
    CLI_FLAG("recursive", recursive,                                           \
             verb " everything below a folder or prefix; -r for short."),      \
        CLI_ROW(struct options, "clobber", BOOL, c.copy.clobber, "true", 0, 0, \
                NULL, "Replace existing files and objects."),                  \
        CLI_ROW(struct options, "where", STRING, c.copy.where, NULL, 0, 0,     \
                "EXPRESSION",                                                  \
                "With -r: take only the objects that this expression of "      \
                "godwit find selects."),                                       \
        CLI_FLAG("no-match-ok", c.copy.no_match_ok,                            \
                 "With -r: succeed if a prefix is empty, or nothing matches.")

static const struct config_row cp_table[] = {
    ROWS("Copy"),
    CLI_TEXT("version-id", c.copy.version, "ID",
             "Copy this version of a single object."),
    CLI_ROW(struct options, "subject", STRING, c.copy.subject, NULL, 0, 0,
            "[FIELD=]VALUE",
            "With -r: export every version that godwit erase --subject would "
            "erase into "
            "an empty folder, with its metadata in index.jsonl."),
    CLI_FLAG("skip-unsorted", c.copy.skip_unsorted,
             "With --subject: succeed although some gathered readings are not "
             "sorted by the field."),
    COPY_COMMAND_ROWS,
    CLI_ROWS_END,
};

static const struct config_row mv_table[] = {
    ROWS("Move"),
    COPY_COMMAND_ROWS,
    CLI_ROWS_END,
};

/* ---- names ---- */

static bool is_folder(const char *path)
{
    struct stat st;

    return text_ends(path, "/") ||
           (stat(path, &st) == 0 && S_ISDIR(st.st_mode));
}

/* The name that a single copy gets: @to, or below it. */
static char *single_name(const struct copy *c, const char *from, const char *to)
{
    size_t len = strlen(to);
    bool into = c->direction == COPY_DOWN
                    ? strcmp(to, "-") != 0 && is_folder(to)
                    : len == 0 || to[len - 1] == '/';

    if (!into) {
        return mem_strdup(to);
    }
    return mem_printf("%s%s%s", to, len == 0 || to[len - 1] == '/' ? "" : "/",
                      name_last(from));
}

static int examine_file(const struct copy *c, struct copy_pair *i,
                        struct err *err)
{
    struct stat st;

    if (strcmp(i->from, "-") == 0) {
        return 0;
    }
    if (stat(i->from, &st) != 0) {
        return err_errno(err, "%s", i->from);
    }
    if (S_ISDIR(st.st_mode)) {
        return err_set(err, ERR_BAD_INPUT, "%s: is a folder; use -r", i->from);
    }
    if (c->o->move && special_is(i->from)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: is not a regular file; use godwit cp", i->from);
    }
    if (S_ISREG(st.st_mode)) {
        i->size = (uint64_t)st.st_size;
        i->size_unknown = false;
    }
    return 0;
}

static int examine_object(const struct copy *c, struct copy_pair *i,
                          struct err *err)
{
    bool needed = c->o->move || c->outcome->dry_run || text_ends(i->from, "/");
    bool watched =
        c->outcome->json || (!c->o->quiet && isatty(STDERR_FILENO) == 1);
    struct s3_info info;
    int rc;

    if (!needed && !watched) {
        return 0;
    }
    rc = s3_client_head_version(c->from.store->client, c->from.bucket, i->from,
                                c->o->version, &info, err);
    if (rc != 0) {
        return needed ? err_wrap(err, rc, "s3://%s/%s", c->from.bucket, i->from)
                      : 0;
    }
    i->size = info.size;
    i->size_unknown = false;
    i->etag = mem_strdup(info.etag);
    i->time_ms = info.time_ms;
    s3_info_free(&info);
    return 0;
}

/* Refuses a folder's marker, or warns of it and may clear *@clobber. */
static int check_marker(const struct copy *c, const struct copy_pair *i,
                        const char *from, bool *clobber, struct err *err)
{
    const struct s3_object source = {.key = i->from, .size = i->size};
    enum marker_target target = MARKER_TO_OBJECT;
    enum presence key = PRESENCE_UNASKED;
    enum marker_step step;

    if (c->direction == COPY_UP || !objects_is_mark(&source)) {
        return 0;
    }
    if (c->direction == COPY_DOWN) {
        target = strcmp(i->to, "-") == 0 || special_is(i->to) ? MARKER_TO_STREAM
                                                              : MARKER_TO_FILE;
    } else {
        struct objects b = copy_objects(c, &c->to);
        int rc = objects_look(&b, i->to, &key, err);
        if (rc != 0) {
            return err_wrap(err, rc, "s3://%s/%s", b.bucket, i->to);
        }
    }
    step = copy_rule_marker(target, key);
    if (step == MARKER_COPY_IF_ABSENT) {
        *clobber = false;
    }
    if (step == MARKER_REFUSE) {
        return err_set(err, ERR_BAD_INPUT, "s3://%s/%s: is a folder; use -r",
                       c->from.bucket, from);
    }
    outcome_warn(c->outcome,
                 "s3://%s/%s: this is only the folder's empty marker; use -r "
                 "for what is below it",
                 c->from.bucket, from);
    return 0;
}

/* Replaces the object's key by its sealed form. */
static int seal_key_of(const struct copy *c, struct copy_pair *i,
                       struct err *err)
{
    char **key = c->direction == COPY_UP ? &i->to : &i->from;
    char *sealed;
    int rc = objects_stored_key(c->o->names, *key, &sealed, err);

    if (rc == 0) {
        free(*key);
        *key = sealed;
    }
    return rc;
}

static int copy_examined(struct copy *c, struct copy_pair *i, const char *from,
                         struct err *err)
{
    const struct copy_options *given = c->o;
    struct copy_options o = *given;
    int rc = check_marker(c, i, from, &o.clobber, err);

    if (rc != 0) {
        return rc;
    }
    c->progress = progress_new(name_last(from), i->size, o.quiet);
    c->o = &o;
    rc = copy_pair(c, i, (unsigned)o.parallel, err);
    c->o = given;
    return rc;
}

static int copy_single(struct copy *c, const char *from, const char *to,
                       struct err *err)
{
    struct copy_pair i = {.size_unknown = true, .is_named = true};
    int rc = 0;

    if (from[0] == '\0') {
        return err_set(
            err, ERR_BAD_INPUT,
            "s3://%s is not an object; use -r to %s the whole bucket",
            c->from.bucket, c->o->move ? "move" : "copy");
    }
    if (c->direction != COPY_DOWN && strcmp(name_last(to), ".") == 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "s3://%s/%s: the object would be called \".\"; leave "
                       "out the dot to keep the source's name",
                       c->to.bucket, to);
    }
    if (!filter_selects(c->o->filter, name_last(from))) {
        return 0;
    }
    i.from = mem_strdup(from);
    i.to = single_name(c, from, to);
    if (i.to[0] == '\0' || strcmp(name_last(i.to), "") == 0 ||
        (strcmp(from, "-") == 0 && strcmp(name_last(i.to), "-") == 0 &&
         c->direction == COPY_UP && strcmp(to, i.to) != 0)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s: cannot derive a name for the copy from this source; "
                     "%s",
                     from,
                     text_ends(from, "/") ? "use -r for a folder or prefix"
                                          : "give the target's full name");
    }
    if (rc == 0 && c->o->move) {
        rc = copy_check_apart(c, i.from, i.to, false, err);
    }
    rc = rc != 0 ? rc : seal_key_of(c, &i, err);
    if (rc == 0) {
        rc = c->direction == COPY_UP ? examine_file(c, &i, err)
                                     : examine_object(c, &i, err);
    }
    if (rc == 0) {
        rc = copy_examined(c, &i, from, err);
    }
    free(i.from);
    free(i.to);
    free(i.etag);
    return rc;
}

/* A plain file among folders. */
static bool is_file(const struct copy *c, const char *from)
{
    struct stat st;

    return c->direction == COPY_UP && stat(from, &st) == 0 &&
           S_ISREG(st.st_mode);
}

/* The last name of a path, without a '/' behind it; free(). */
static char *last_name(const char *path)
{
    size_t len = strlen(path);
    char *whole, *name;

    while (len > 0 && path[len - 1] == '/') {
        len--;
    }
    whole = mem_strndup(path, len);
    name = mem_strdup(name_last(whole));
    free(whole);
    return name;
}

/* Where one folder of several goes: below its own name, lest files of one name
 * replace each other. */
static char *place_among(const struct copy *c, const char *from, const char *to)
{
    bool all = c->direction != COPY_UP && from[strspn(from, "/")] == '\0';
    char *name = last_name(all ? c->from.bucket : from);
    char *folder = copy_as_folder(to);
    bool inside = strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
    char *place = mem_printf("%s%s", folder, inside ? "" : name);

    free(folder);
    free(name);
    return place;
}

/* The store tells what is wrong with an expression. */
static bool tests_key(const char *where)
{
    struct find_expr *e;
    bool tests;

    if (where == NULL ||
        find_expr_read(where, 0, &e, &(struct err){{0}}) != 0) {
        return false;
    }
    tests = find_expr_tests_key(e);
    find_expr_free(e);
    return tests;
}

/* Do the options fit what is copied? */
static int check(const struct options *o, const struct copy *c, struct err *err)
{
    if (c->o->where != NULL && (!o->recursive || c->direction == COPY_UP)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--where: works only with -r, from a store");
    }
    if (o->c.names != NULL && tests_key(c->o->where)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--where: the store cannot test the key of a sealed "
                       "name; choose names with --exclude and --include");
    }
    if (c->o->subject != NULL &&
        (!o->recursive || c->direction != COPY_DOWN || c->o->where != NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--subject: works only with -r, from a store to a "
                       "folder, and without --where");
    }
    if (c->o->skip_unsorted && c->o->subject == nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "--skip-unsorted: works only with --subject");
    }
    if (c->o->subject != NULL && (o->c.dry_run || o->c.filter.count > 0)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--subject: cannot be combined with --dry-run, "
                       "--exclude or --include");
    }
    return 0;
}

static int copy(void *arg, struct copy *c, const char *from, const char *to,
                struct err *err)
{
    const struct options *o = arg;
    char *place;
    int rc = check(o, c, err);

    if (rc != 0 || !o->recursive) {
        return rc != 0 ? rc : copy_single(c, from, to, err);
    }
    if (is_file(c, from)) {
        place = copy_as_folder(to);
        rc = copy_single(c, from, place, err);
    } else {
        place = o->among ? place_among(c, from, to) : mem_strdup(to);
        rc = copy_recursive(c, from, place, err);
    }
    if (rc == 0 && c->o->subject != NULL) {
        char *source = mem_printf("s3://%s/%s", c->from.bucket, from);
        outcome_copied(c->outcome, "export", source, place, NULL);
        free(source);
    }
    free(place);
    return rc;
}

/* With several sources the last name must be a place for many. */
static bool takes_many(const char *to)
{
    const char *key = cli_is_remote(to) ? strchr(to + 5, '/') : NULL;

    if (!cli_is_remote(to)) {
        return is_folder(to);
    }
    return key == NULL || key[1] == '\0' || to[strlen(to) - 1] == '/';
}

/* Several sources go below one place, each by its last name. */
static int check_names(char *const *sources, size_t count, struct err *err)
{
    char **names = mem_calloc(count, sizeof *names);
    int rc = 0;

    for (size_t i = 0; i < count; i++) {
        names[i] = last_name(sources[i]);
    }
    qsort(names, count, sizeof *names, text_order);
    for (size_t i = 1; i < count && rc == 0; i++) {
        if (strcmp(names[i - 1], names[i]) == 0) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "two sources are called %s: one would replace the "
                         "other",
                         names[i]);
        }
    }
    names_free(names, count);
    return rc;
}

/* Checks the @count names, of which the last is the target. */
static int check_words(const struct options *o, char *const *names, int count,
                       struct err *err)
{
    const char *target = names[count - 1];
    bool single = !o->among && !o->recursive && cli_is_remote(names[0]);
    int rc = objects_check_version(o->c.copy.version, single, err);

    rc = rc != 0 ? rc : filter_check(&o->c.filter, err);
    for (int i = 0; rc == 0 && o->c.copy.move && i < count; i++) {
        char *last = last_name(names[i]);
        if (strcmp(names[i], "-") == 0) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "cannot move from standard input or to standard "
                         "output; use godwit cp");
        } else if (o->among && i + 1 < count &&
                   (strcmp(last, ".") == 0 || strcmp(last, "..") == 0)) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "%s: its files might replace those of the other "
                         "sources; move it alone",
                         names[i]);
        }
        free(last);
    }
    if (rc == 0 && o->c.common.json && special_is_output(target)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "--json: cannot be used when TARGET is standard output");
    }
    if (rc == 0 && o->c.copy.subject != nullptr && strcmp(target, "-") == 0) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "--subject: an export needs a folder, and cannot go to "
                     "standard output");
    }
    if (rc == 0 && o->among && !takes_many(target)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s: with several sources, the target must be a folder "
                     "that ends in '/'",
                     target);
    }
    return rc != 0 ? rc : check_names(names, (size_t)count - 1, err);
}

/* Returns @source as a folder if it is a prefix that lies below the @target, so
 * that a copy may land in it. Returns NULL otherwise. The caller frees it. */
static char *inner_prefix(const char *source, const char *target)
{
    char *inner = copy_as_folder(source), *outer = copy_as_folder(target);

    if (!cli_is_remote(target) || !text_starts(inner, outer) ||
        strcmp(inner, outer) == 0) {
        free(inner);
        inner = NULL;
    }
    free(outer);
    return inner;
}

/* Copies each of the @count @names but the last. Returns the exit code. */
static int copy_in_turn(struct options *o, char *const *names, int count)
{
    struct copy_command *c = &o->c;
    const char *target = names[count - 1];
    char **inner = mem_calloc((size_t)count, sizeof *inner);
    bool *is_inner = mem_calloc((size_t)count, sizeof *is_inner);
    struct err err = {{0}};
    size_t found = 0;
    int code = CLI_OK;

    for (int i = 0; o->recursive && i + 1 < count; i++) {
        inner[found] = inner_prefix(names[i], target);
        is_inner[i] = inner[found] != NULL;
        found += is_inner[i];
    }
    c->copy.pending = inner;
    for (int i = 0; i + 1 < count; i++) {
        int rc = copy_command_run(c, names[i], target, copy, o, &err);
        if (rc != 0) {
            code = outcome_failed(&c->outcome, rc, &err);
        }
        c->copy.pending += is_inner[i];
    }
    c->copy.pending = NULL;
    names_free(inner, found);
    free(is_inner);
    return code;
}

/* Like copy_in_turn, with the steps that concern all sources together. */
static int copy_each(struct options *o, char *const *names, int count)
{
    struct copy_command *c = &o->c;
    struct move_links links = {.count = 0};
    const char *slip =
        c->copy.where != NULL ? find_expr_slip(c->copy.where) : NULL;
    int code;

    if (slip != NULL) {
        outcome_warn(&c->outcome, "--where: %s", slip);
    }
    c->copy.links = &links;
    for (int i = 0; c->copy.move && !c->dry_run && i + 1 < count; i++) {
        if (!cli_is_remote(names[i])) {
            move_links_survey(&links, names[i], o->recursive, &c->filter);
        }
    }
    code = copy_in_turn(o, names, count);
    if (!move_links_finish(&links, &c->outcome) && code == CLI_OK) {
        code = CLI_FAILED;
    }
    if (c->target.wrote_blindly) {
        outcome_warn(&c->outcome,
                     "--no-clobber: you may not look at %s, so it relies on "
                     "If-None-Match, which some stores ignore",
                     names[count - 1]);
    }
    c->copy.links = NULL;
    return code;
}

static int run(int argc, char **argv)
{
    const struct cli_command *command =
        strcmp(argv[0], "mv") == 0 ? &cli_mv : &cli_cp;
    struct options o = {.c.copy.move = command == &cli_mv};
    struct copy_command *c = &o.c;
    struct err err = {{0}};
    bool from_store = false;
    int code = CLI_OK;
    int rest;
    int rc;

    if (!filter_args(command, &o, &c->filter, argc, argv, 2, 1000000, &rest,
                     &code)) {
        return code;
    }
    o.among = rest > 2;
    c->copy.exact = c->copy.move;
    c->outcome = (struct outcome){.command = command,
                                  .json = c->common.json,
                                  .dry_run = c->dry_run,
                                  .verbose = c->copy.move && !c->copy.quiet};
    rc = check_words(&o, argv + 1, rest, &err);
    if (rc == 0 && c->copy.move) {
        rc = copy_command_check_removal(c, argv + 1, rest, COPY_REMOVES_SOURCES,
                                        &err);
    }
    rc = rc != 0 ? rc : copy_command_open(c, argv + 1, rest, &err);
    /* The whole line is checked before anything is replaced or removed. */
    for (int i = 1; rc == 0 && i < rest; i++) {
        rc = copy_command_run(c, argv[i], argv[rest], NULL, NULL, &err);
    }
    code = rc != 0 ? outcome_failed(&c->outcome, rc, &err)
                   : copy_each(&o, argv + 1, rest);
    for (int i = 1; i < rest; i++) {
        from_store = from_store || cli_is_remote(argv[i]);
    }
    if (code == CLI_OK && from_store && cli_is_remote(argv[rest]) &&
        !c->copy.quiet && (c->from.client != NULL || c->to.client != NULL)) {
        fprintf(stderr,
                "godwit %s: %s copied, but no older "
                "versions, retention, legal holds, ACLs or storage classes\n",
                command->name, copy_what_was_kept(&c->target));
    }
    if (code == CLI_OK) {
        filter_warn_of_unused(&c->filter, &c->outcome);
    }
    copy_command_close(c, command);
    return code;
}

const struct cli_command cli_cp = {
    "cp",
    "[options] SOURCE ... TARGET",
    "copy files to objects and back",
    "Copy files to objects, objects to files, or objects to objects. Objects "
    "are s3://BUCKET/KEY, and '-' is standard input or output. If TARGET is a "
    "folder or a bucket, or ends in '/', the source's name is appended. With "
    "--recursive and one SOURCE, its contents are copied directly into TARGET. "
    "With several sources, each is copied into TARGET under its own name.\n\n"
    "Large files are sent in parts. After an interruption, the same command "
    "resumes where it stopped; --no-clobber skips what exists, but exits with "
    "1 if you named that file. With "
    "--recursive, links to files are followed, links to folders are not, and "
    "keys that would leave the target folder, also through a link, are "
    "refused. With --identity, "
    "each object is decrypted, so it must have been sealed by Godwit or age; "
    "the file appears only when it is complete and authentic. Metadata and "
    "tags are kept in copies between buckets, but not in copies to files.\n\n"
    "To copy from another store, give it a profile with an endpoint_url in "
    "your AWS credentials file: godwit cp -r --from-profile old s3://photos "
    "s3://photos. Objects then pass through memory and keep their type, "
    "metadata and tags, but not older versions, retention, legal holds, ACLs, "
    "storage classes or dates.",
    cp_table,
    .run = run,
    OUTCOME_OTHER_NAMES,
};

const struct cli_command cli_mv = {
    "mv",
    "[options] SOURCE ... TARGET",
    "move files to objects and back, or rename objects",
    "Copy as godwit cp does, and remove each source once its copy is stored. A "
    "source "
    "that has changed meanwhile is kept, and so is one that --no-clobber or a "
    "filter skips. "
    "A move onto itself, or between prefixes of which one contains the other, "
    "is refused. "
    "In a bucket with versioning, the source's versions remain behind a delete "
    "marker.",
    mv_table,
    .run = run,
    OUTCOME_OTHER_NAMES,
};
