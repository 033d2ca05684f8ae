#include "cli/files/copy_command.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "policy/metadata.h"

#define CACHE "cache-control"
#define CLASS "storage-class"
#define METADATA_MAX (HTTP_HEADERS_MAX / 2) /* other headers need room */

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

static bool holds_key_file(const struct copy_command *o, const char *path)
{
    for (size_t i = 0; i < o->identity.count; i++) {
        if (is_inside(o->identity.items[i], path)) {
            return true;
        }
    }
    return is_inside(o->names, path);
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
        if ((removed == COPY_REMOVES_TARGET) == (i + 1 == count) &&
            holds_key_file(o, names[i])) {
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

/* Adds a header, unless @value is NULL. */
static int add(struct s3_about *a, const char *option, const char *name,
               const char *value, struct err *err)
{
    if (value == NULL) {
        return 0;
    }
    if (value[0] == '\0' || !metadata_value_ok(value)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--%s: the value must be UTF-8 without control "
                       "characters, and not be empty",
                       option);
    }
    for (size_t i = 0; i < a->count; i++) {
        if (strcmp(a->headers[i].name, name) == 0) {
            return err_set(err, ERR_BAD_INPUT, "--%s: %s is given twice",
                           option, name);
        }
    }
    s3_about_add(a, name, mem_strdup(value));
    return 0;
}

static int add_metadata(struct s3_about *a, const char *pair, struct err *err)
{
    size_t len = strcspn(pair, "=");
    char *name = mem_printf(METADATA_HEADER "%.*s", (int)len, pair);
    int rc;

    text_lower(name);
    if (a->count == METADATA_MAX) {
        rc = err_set(err, ERR_BAD_INPUT, "--metadata: give at most %d names",
                     METADATA_MAX);
    } else if (pair[len] != '=' ||
               !metadata_name_ok(name + strlen(METADATA_HEADER))) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "--metadata %s: must be NAME=VALUE, with a NAME of "
                     "letters, digits, '-', '_' and '.' that does not begin "
                     "with " METADATA_OWN,
                     pair);
    } else {
        rc = add(a, "metadata", name, pair + len + 1, err);
    }
    free(name);
    return rc;
}

/* Makes the headers of uploads. The store judges tags and classes. */
static int read_about(struct copy_command *o, struct err *err)
{
    struct s3_about *a = &o->about;
    struct buf tags = {0};
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < o->metadata.count; i++) {
        const char *pair = o->metadata.items[i], *more = strpbrk(pair, ",;");
        rc = add_metadata(a, pair, err);
        if (rc == 0 &&
            strncasecmp(pair, METADATA_HEADER, strlen(METADATA_HEADER)) == 0) {
            outcome_warn(&o->outcome,
                         "--metadata %s: is stored with " METADATA_HEADER
                         " twice; leave that out of the name",
                         pair);
        }
        /* awscli and mc take lists, but a value may also look like one. */
        if (rc == 0 && more != NULL && strchr(more, '=') != NULL) {
            outcome_warn(&o->outcome,
                         "--metadata %s: is taken as one pair; give one "
                         "--metadata for each",
                         pair);
        }
    }
    for (size_t i = 0; rc == 0 && i < o->tags.count; i++) {
        const char *pair = o->tags.items[i], *equals = strchr(pair, '=');
        if (equals == NULL || equals == pair) {
            rc = err_set(err, ERR_BAD_INPUT, "--tag %s: must be NAME=VALUE",
                         pair);
        } else {
            buf_str(&tags, i > 0 ? "&" : "");
            text_uri_encode(&tags, pair, (size_t)(equals - pair), false);
            buf_char(&tags, '=');
            text_uri_encode(&tags, equals + 1, strlen(equals + 1), false);
        }
    }
    rc = rc != 0 ? rc : add(a, "tag", "x-amz-tagging", (char *)tags.data, err);
    rc = rc != 0 ? rc : add(a, CACHE, CACHE, o->cache_control, err);
    rc = rc != 0 ? rc : add(a, CLASS, "x-amz-" CLASS, o->storage_class, err);
    buf_free(&tags);
    return rc;
}

int copy_command_open(struct copy_command *o, char *const *names, int count,
                      struct err *err)
{
    bool from_store = false;
    int rc = read_wish(o->encryption, &o->target.wish, err);

    rc = rc != 0 ? rc : read_about(o, err);
    o->copy.about = &o->about;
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
    if (rc == 0 && o->identity.count > 0) {
        rc = unseal_read_identity_files(&o->identity, &o->identities, err);
        o->copy.identity_files = &o->identity;
        o->copy.identities = &o->identities;
    }
    if (rc == 0 && o->names != NULL) {
        rc = unseal_read_names(o->names, &o->names_key, err);
        o->copy.names = &o->names_key;
        o->copy.names_file = o->names;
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
    s3_about_free(&o->about);
    folder_strays_free(&o->strays);
    filter_free(&o->filter);
    config_free(command->table, o);
}

/* Do the options fit what is copied? */
static int check(const struct copy_command *o, const struct copy *c,
                 struct err *err)
{
    if (o->identity.count > 0 && c->direction != COPY_DOWN) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--identity works only when copying from a store to a file");
    }
    if (o->names != NULL && c->direction == COPY_ACROSS) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--names: works only when copying files to or from a store");
    }
    if (o->about.count > 0 && c->direction != COPY_UP) {
        return err_set(err, ERR_BAD_INPUT,
                       "--metadata, --tag, --cache-control and --storage-class "
                       "work only when copying files to a store");
    }
    if (o->copy.content_type != nullptr && c->direction == COPY_DOWN) {
        return err_set(err, ERR_BAD_INPUT,
                       "--content-type: works only when copying to a store");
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
        .strays = &o->strays,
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
    if (c.direction == COPY_DOWN &&
        (strncasecmp(to, "s3:", 3) == 0 ||
         text_starts(to + strcspn(to, ":/"), "://"))) {
        return err_set(
            err, ERR_BAD_INPUT,
            "%s: write s3:// for a bucket, or ./ before a local name", to);
    }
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
    c.given_len = strlen(to);
    rc = rc != 0 ? rc : check(o, &c, err);
    if (rc == 0 && fn != NULL) {
        rc = copy_init(&c, err);
        rc = rc != 0 ? rc : fn(arg, &c, from_name, to_name, err);
        copy_close(&c);
    }
    cli_target_free(&source);
    cli_target_free(&target);
    return rc;
}
