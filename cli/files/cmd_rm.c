/* godwit rm: remove objects and buckets. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/frame/outcome.h"
#include "cli/frame/slips.h"
#include "cli/frame/warnings.h"
#include "cli/transfer/buckets.h"
#include "cli/transfer/filter.h"
#include "cli/transfer/objects.h"

struct options {
    struct cli_options common;
    bool recursive;
    bool force;
    bool bucket;
    char *version;
    bool dry_run;
    struct filter filter;
    struct outcome outcome;
};

static const struct config_row table[] = {
    CLI_FLAG(
        "recursive", recursive,
        "Remove KEY and everything below KEY/, or all objects of a bucket; "
        "-r for short."),
    CLI_FLAG("bucket", bucket,
             "Remove the bucket too; without --recursive it must be empty."),
    CLI_FLAG(
        "force", force,
        "Do not ask for confirmation, and succeed even if there is nothing "
        "to remove."),
    CLI_ROW(struct options, "version-id", STRING, version, NULL, 0, 0, "ID",
            "Permanently remove this version of a single KEY."),
    FILTER_ROWS(struct options, filter),
    OUTCOME_ROWS(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* HEAD also fails for a delete marker, and without the right to read. Only
 * DELETE can tell then. */
static int check_version(const struct options *o, const struct objects *b,
                         const char *key, struct err *err)
{
    struct s3_info info;
    int rc = s3_client_head_version(b->client, b->bucket, key, o->version,
                                    &info, err);

    if (rc != 0) {
        return rc == ERR_NO_KEY && !o->force ? rc : 0;
    }
    rc = o->dry_run ? objects_check_unlocked(&info, err) : 0;
    s3_info_free(&info);
    return rc;
}

/* Removes the object @key, or its version. DELETE does not say whether it was
 * there, so this looks first if it @must_exist. */
static int remove_one(const struct options *o, const struct objects *b,
                      const char *key, bool must_exist, struct err *err)
{
    int rc = 0;

    if (!filter_selects(&o->filter, name_last(key)) ||
        filter_spares(&o->filter, name_last(key), b->outcome)) {
        return 0;
    }
    if (o->version != NULL) {
        rc = must_exist || o->dry_run ? check_version(o, b, key, err) : 0;
    } else if (must_exist) {
        rc = objects_find(b, key, err);
        if (rc == ERR_DENIED) {
            return err_wrap(err, rc,
                            "cannot tell whether it exists, which --force "
                            "does not ask");
        }
    }
    if (rc == 0 && !o->dry_run) {
        rc = s3_client_delete_version(b->client, b->bucket, key, o->version,
                                      err);
    }
    if (rc == 0) {
        outcome_deleted(b->outcome, b->bucket, key, o->version);
    }
    return rc;
}

/* Removes the object that has the very name of a folder, if there is one. A
 * user with a home folder may neither read nor list that name, which sets
 * *@hidden. */
static int remove_namesake(const struct options *o, const struct objects *b,
                           const char *key, bool *hidden, struct err *err)
{
    int rc;

    if (!filter_selects(&o->filter, name_last(key))) {
        return 0;
    }
    rc = objects_find(b, key, err);
    *hidden = rc == ERR_DENIED;
    if (rc == 0) {
        rc = remove_one(o, b, key, false, err);
    }
    return rc == ERR_NO_KEY || *hidden ? 0 : rc;
}

/* A name stands for itself and what is below it: log is neither logo nor
 * logs/1. */
static int remove_all(const struct options *o, const struct objects *b,
                      const char *key, struct err *err)
{
    bool hidden = false;
    char *folder;
    int rc;

    if (key[0] == '\0' || text_ends(key, "/")) {
        return objects_remove_below(b, key, &o->filter, err);
    }
    folder = mem_printf("%s/", key);
    rc = remove_namesake(o, b, key, &hidden, err);
    rc = rc != 0 ? rc : objects_remove_below(b, folder, &o->filter, err);
    if (rc == 0 && hidden) {
        warnings_print(
            "you may look only into the folder, so an object with "
            "the folder's own name would stay");
    }
    free(folder);
    return rc;
}

/* Adds to the error that there is no object @key what may have been meant. */
static void advise(const struct objects *b, const char *key, struct err *err)
{
    char *folder = mem_printf("%s%s", key, text_ends(key, "/") ? "" : "/");
    const struct err said = *err;
    bool any, itself;

    if (strchr(key, '*') != NULL) {
        err_set(err, ERR_NO_KEY,
                "%s; * stands for itself here, so name the folder, and use "
                "--recursive with --include PATTERN",
                said.text);
    } else if (objects_peek(b, folder, &any, &itself, &(struct err){{0}}) ==
                   0 &&
               any) {
        err_set(err, ERR_NO_KEY,
                "%s; it is a folder, which --recursive removes", said.text);
    }
    free(folder);
}

/* Without --recursive, the name of a folder stands only for its marker. */
static void warn_of_contents(const struct objects *b, const char *folder)
{
    struct s3_list l = {.bucket = b->bucket, .prefix = folder, .max_keys = 2};
    struct s3_page p = {0};

    if (s3_client_list_objects(b->client, &l, &p, &(struct err){{0}}) == 0 &&
        p.object_count > 0 &&
        strcmp(p.objects[p.object_count - 1].key, folder) != 0) {
        outcome_warn(b->outcome,
                     "s3://%s/%s: the objects in this folder stay; "
                     "--recursive removes them",
                     b->bucket, folder);
    }
    s3_page_free(&p);
}

/* Only a person at a terminal is asked. */
static bool may_remove(const struct options *o, const char *name)
{
    char *question;
    bool yes;

    if (!o->recursive || o->force || o->dry_run || isatty(STDIN_FILENO) != 1 ||
        isatty(STDERR_FILENO) != 1) {
        return true;
    }
    question = mem_printf("Remove %s and everything below it%s?", name,
                          o->bucket             ? " and the bucket"
                          : o->filter.count > 0 ? " that the filters select"
                                                : "");
    yes = cli_confirm(question);
    free(question);
    return yes;
}

static int check_asked(const struct options *o, const struct cli_target *t,
                       const char *name, struct err *err)
{
    if (t->bucket[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT, "%s: the bucket name is missing",
                       name);
    }
    if (t->key[0] == '\0' && !o->recursive && !o->bucket) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: is a bucket; use --recursive to remove its "
                       "objects, or --bucket to remove the bucket",
                       name);
    }
    if (o->version != NULL &&
        (t->key[0] == '\0' || o->recursive || o->bucket)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: --version-id requires exactly one key", name);
    }
    if (o->bucket && o->filter.count > 0) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--bucket: cannot be combined with --exclude or --include");
    }
    if (t->key[0] != '\0' && o->bucket) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: --bucket requires s3://BUCKET without a key", name);
    }
    return objects_check_version(o->version, true, err);
}

/* Returns ERR_BUCKET_NOT_EMPTY if the bucket could not be deleted afterwards.
 */
static int foresee(const struct options *o, const struct objects *b,
                   struct err *err)
{
    bool stays = true; /* what is in the bucket now */
    int rc = o->recursive
                 ? buckets_is_versioned(b->client, b->bucket, &stays, err)
                 : 0;

    return rc == 0 && stays ? buckets_check_empty(b->client, b->bucket, err)
                            : rc;
}

static int remove_target(struct options *o, struct s3_client *c,
                         const struct cli_target *t, const char *name,
                         struct err *err)
{
    struct objects b = {
        .client = c, .bucket = t->bucket, .outcome = &o->outcome};
    uint64_t before = o->outcome.deleted;
    int rc = 0;

    if (o->recursive && o->bucket &&
        foresee(o, &b, NULL) == ERR_BUCKET_NOT_EMPTY) {
        rc = ERR_BUCKET_NOT_EMPTY; /* before delete markers hide everything */
    } else if (o->recursive) {
        rc = remove_all(o, &b, t->key, err);
        if (rc == 0 && o->outcome.deleted == before && !o->force &&
            !o->bucket) {
            rc = err_set(err, ERR_NOT_FOUND, "nothing there%s",
                         o->filter.count > 0 ? " matches" : "");
        }
    } else if (t->key[0] != '\0') {
        rc = remove_one(o, &b, t->key, !o->force, err);
        if (rc == ERR_NO_KEY && o->version == NULL) {
            advise(&b, t->key, err);
        } else if (rc == 0 && o->version == NULL && text_ends(t->key, "/")) {
            warn_of_contents(&b, t->key);
        }
    }
    if (rc == 0 && o->bucket) {
        rc = o->dry_run ? foresee(o, &b, err)
                        : s3_client_delete_bucket(c, t->bucket, err);
        if (rc == 0) {
            outcome_deleted(&o->outcome, t->bucket, "", NULL);
        }
    }
    if (rc == ERR_BUCKET_NOT_EMPTY && o->recursive) {
        err_set(err, rc,
                "the bucket still has old versions; list them with `godwit "
                "ls --versions`, or remove them with `godwit rb --force "
                "--versions s3://%s`",
                t->bucket);
    }
    if (rc == ERR_NO_BUCKET && o->force) {
        rc = 0;
    }
    return rc != 0 ? err_wrap(err, rc, "%s", name) : 0;
}

static int remove_name(struct options *o, struct s3_client *c, const char *name,
                       struct err *err)
{
    struct cli_target t;
    int rc = cli_target(name, false, &t, err);

    if (rc != 0) {
        return rc;
    }
    if (!may_remove(o, name)) {
        rc = err_set(err, ERR_DENIED, "%s: not removed", name);
    } else {
        rc = remove_target(o, c, &t, name, err);
    }
    cli_target_free(&t);
    return rc;
}

static int check_name(const struct options *o, const char *name,
                      struct err *err)
{
    struct cli_target t;
    int rc = cli_target(name, false, &t, err);

    if (rc != 0) {
        return rc;
    }
    rc = check_asked(o, &t, name, err);
    cli_target_free(&t);
    if (rc != 0) {
        return rc;
    }
    return filter_check_below(&o->filter, name, err);
}

/* The whole line is checked before anything is removed. */
static int check_line(const struct options *o, char *const *names, int count,
                      struct err *err)
{
    int rc = slips_check_removed(names, count, err);

    if (rc != 0) {
        return rc;
    }
    /* Only the version "null" is one that several keys can have. */
    if (count > 1 && o->version != NULL && strcmp(o->version, "null") != 0) {
        return objects_check_version(o->version, false, err);
    }
    rc = filter_check(&o->filter, err);
    for (int i = 0; rc == 0 && i < count; i++) {
        rc = check_name(o, names[i], err);
    }
    return rc;
}

static int run(int argc, char **argv)
{
    struct options o;
    struct err err = {{0}};
    struct s3_client *c;
    int code = CLI_OK;
    int rest;
    int rc;

    if (!filter_args(&cli_rm, &o, &o.filter, argc, argv, 1, 1000000, &rest,
                     &code)) {
        return code;
    }
    o.outcome = (struct outcome){
        .command = &cli_rm, .json = o.common.json, .dry_run = o.dry_run};
    rc = check_line(&o, argv + 1, rest, &err);
    rc = rc != 0 ? rc : cli_open(&o.common, &c, &err);
    if (rc != 0) {
        code = outcome_failed(&o.outcome, rc, &err);
    } else {
        for (int i = 1; i <= rest; i++) {
            rc = remove_name(&o, c, argv[i], &err);
            if (rc != 0) {
                code = outcome_failed(&o.outcome, rc, &err);
            }
        }
        s3_client_free(c);
    }
    if (code == CLI_OK) {
        filter_warn_of_unused(&o.filter, &o.outcome);
    }
    filter_free(&o.filter);
    config_free(table, &o);
    return code;
}

const struct cli_command cli_rm = {
    "rm",
    "[options] s3://BUCKET[/KEY] ...",
    "remove objects or buckets",
    "Remove objects. --recursive also removes everything below KEY, and asks "
    "for confirmation if run on a terminal. --bucket removes the bucket "
    "itself. Exits with 1 if something did not exist or could not be removed.",
    table,
    .run = run,
    OUTCOME_OTHER_NAMES,
};
