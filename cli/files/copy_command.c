#include "cli/files/copy_command.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"

/* A store can be named for what is in one. */
static int check_named(const char *way, const char *what, bool in_store,
                       const char *profile, const char *endpoint,
                       struct err *err)
{
    if (in_store || (profile == NULL && endpoint == NULL)) {
        return 0;
    }
    return err_set(
        err, ERR_BAD_INPUT,
        "--%s-%s: cannot be used, because %s does not begin with s3://", way,
        profile != NULL ? "profile" : "endpoint", what);
}

static int open_stores(struct copy_command *o, bool from, bool to,
                       struct err *err)
{
    bool other_from = o->from_profile != NULL || o->from_endpoint != NULL;
    bool other_to = o->to_profile != NULL || o->to_endpoint != NULL;
    int rc = check_named("from", "SOURCE", from, o->from_profile,
                         o->from_endpoint, err);

    rc = rc != 0 ? rc
                 : check_named("to", "TARGET", to, o->to_profile,
                               o->to_endpoint, err);
    if (rc != 0) {
        return rc;
    }
    if ((from && !other_from) || (to && !other_to)) {
        rc = cli_store_open(&o->common, NULL, NULL, &o->own, err);
    }
    if (rc == 0 && other_from) {
        rc = cli_store_open(&o->common, o->from_profile, o->from_endpoint,
                            &o->from, err);
    }
    if (rc == 0 && other_to) {
        rc = cli_store_open(&o->common, o->to_profile, o->to_endpoint, &o->to,
                            err);
    }
    return rc;
}

/* Returns true if @file, which may be NULL, is @path or lies below it. */
static bool is_inside(const char *file, const char *path)
{
    char *inner = file != NULL ? realpath(file, NULL) : NULL;
    char *outer = realpath(path, NULL);
    bool inside =
        inner != NULL && outer != NULL && text_starts(inner, outer) &&
        (outer[1] == '\0' || strchr("/", inner[strlen(outer)]) != NULL);

    free(inner);
    free(outer);
    return inside;
}

int copy_command_check_removal(const struct copy_command *o, char *const *names,
                               int count, enum copy_removes removed,
                               struct err *err)
{
    for (int i = 0; i < count; i++) {
        if (filter_check_below(&o->filter, names[i], err) != 0) {
            return ERR_BAD_INPUT;
        }
        if (cli_is_remote(names[i])) {
            continue;
        }
        if (strncasecmp(names[i], "s3:", 3) == 0) {
            return err_set(
                err, ERR_BAD_INPUT,
                "%s: write s3:// for a bucket, or ./ before a local name",
                names[i]);
        }
        if ((removed == COPY_REMOVES_TARGET) == (i + 1 == count) &&
            (is_inside(o->identity, names[i]) ||
             is_inside(o->names, names[i]))) {
            return err_set(err, ERR_BAD_INPUT,
                           "%s holds the identity file, which could be "
                           "removed; keep that file elsewhere",
                           names[i]);
        }
    }
    return 0;
}

static int read_wish(const char *word, enum target_wish *wish, struct err *err)
{
    if (word == NULL) {
        *wish = TARGET_WISH_NONE;
    } else if (strcasecmp(word, "source") == 0) {
        *wish = TARGET_WISH_SOURCE;
    } else if (strcasecmp(word, "target") == 0) {
        *wish = TARGET_WISH_TARGET;
    } else {
        return err_set(err, ERR_BAD_INPUT,
                       "--encryption: %s: must be source or target", word);
    }
    return 0;
}

int copy_command_open(struct copy_command *o, char *const *names, int count,
                      struct err *err)
{
    bool from_store = false;
    int rc = read_wish(o->encryption, &o->target.wish, err);

    o->copy.filter = &o->filter;
    o->copy.quiet = o->copy.quiet || o->dry_run;
    for (int i = 0; i < count; i++) {
        if (names[i][0] == '\0') {
            return err_set(err, ERR_BAD_INPUT,
                           "%s is empty; write . for the current folder",
                           i + 1 < count ? "SOURCE" : "TARGET");
        }
        from_store = from_store || (i + 1 < count && cli_is_remote(names[i]));
    }
    if (rc == 0 && o->identity != NULL) {
        rc = unseal_read_identities(o->identity, &o->identities, err);
        o->copy.identities = &o->identities;
    }
    if (rc == 0 && o->names != NULL) {
        rc = unseal_read_names(o->names, &o->names_key, err);
        o->copy.names = &o->names_key;
        o->copy.secret_file = o->names;
    }
    return rc != 0 ? rc
                   : open_stores(o, from_store, cli_is_remote(names[count - 1]),
                                 err);
}

void copy_command_close(struct copy_command *o,
                        const struct cli_command *command)
{
    cli_store_close(&o->own);
    cli_store_close(&o->from);
    cli_store_close(&o->to);
    unseal_identities_free(&o->identities);
    mem_wipe(&o->names_key, sizeof o->names_key);
    filter_free(&o->filter);
    config_free(command->table, o);
}

/* Do the options fit what is copied? */
static int check(const struct copy_command *o, const struct copy *c,
                 struct err *err)
{
    if (o->identity != NULL && c->direction != COPY_DOWN) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--identity works only when copying from a store to a file");
    }
    if (o->names != NULL && c->direction == COPY_ACROSS) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--names: works only when copying files to or from a store");
    }
    if (o->encryption != NULL && c->direction != COPY_ACROSS) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--encryption: works only when copying objects to objects; uploads "
            "get the default that godwit bucket set --encryption gives");
    }
    if ((c->direction != COPY_UP && c->from.bucket[0] == '\0') ||
        (c->direction != COPY_DOWN && c->to.bucket[0] == '\0')) {
        return err_set(err, ERR_BAD_INPUT,
                       "s3:// must be followed by a bucket name");
    }
    return 0;
}

int copy_command_run(struct copy_command *o, const char *from, const char *to,
                     int (*fn)(void *arg, struct copy *c, const char *from,
                               const char *to, struct err *err),
                     void *arg, struct err *err)
{
    struct cli_target source = {0};
    struct cli_target target = {0};
    struct copy c = {
        .o = &o->copy,
        .outcome = &o->outcome,
        .target = &o->target,
        .from = {.store = o->from.client != NULL ? &o->from : &o->own},
        .to = {.store = o->to.client != NULL ? &o->to : &o->own}};
    const char *from_name = from;
    const char *to_name = to;
    int rc = 0;

    if (!cli_is_remote(from) && !cli_is_remote(to)) {
        return err_set(err, ERR_BAD_INPUT,
                       "neither %s nor %s begins with s3://", from, to);
    }
    c.direction = !cli_is_remote(from) ? COPY_UP
                  : cli_is_remote(to)  ? COPY_ACROSS
                                       : COPY_DOWN;
    if (c.direction != COPY_UP) {
        rc = cli_target(from, true, &source, err);
        from_name = source.key;
    }
    if (rc == 0 && c.direction != COPY_DOWN) {
        rc = cli_target(to, true, &target, err);
        to_name = target.key;
    }
    c.from.bucket = source.bucket;
    c.to.bucket = target.bucket;
    rc = rc != 0 ? rc : check(o, &c, err);
    if (rc == 0) {
        rc = copy_init(&c, err);
        rc = rc != 0 ? rc : fn(arg, &c, from_name, to_name, err);
        copy_close(&c);
    }
    cli_target_free(&source);
    cli_target_free(&target);
    return rc;
}
