/* godwit cp: copy between files and objects. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cli.h"
#include "cli/copy.h"
#include "cli/download.h"
#include "cli/progress.h"
#include "cli/stores.h"
#include "cli/unseal.h"
#include "cli/upload.h"
#include "client/s3_client.h"
#include "crypto/seal_name.h"

#define MIB ((uint64_t)1 << 20)

struct options {
    struct cli_options common;
    struct copy_options copy;
    bool recursive;
    char *identity;
    char *names;
    char *from_profile, *from_endpoint;
    char *to_profile, *to_endpoint;
    struct seal_names names_key;
    struct unseal_identities identities; /* of the file; none: as stored */
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "recursive", BOOL, recursive, NULL, 0, 0, NULL,
            "Copy everything below a folder or prefix; -r for short."),
    CLI_ROW(struct options, "parallel", UINT, copy.parallel, "4", 1,
            UPLOAD_PARALLEL_MAX, "N",
            "Number of parts or files to transfer in parallel."),
    CLI_ROW(struct options, "part-size", SIZE, copy.part_bytes, "16MiB",
            5 * MIB, 5120 * MIB, "BYTES", "Size of the parts of large files."),
    CLI_ROW(struct options, "multipart-min", SIZE, copy.multipart_min, "32MiB",
            5 * MIB, 5120 * MIB, "BYTES",
            "Files of at least this size are sent in parts."),
    CLI_ROW(struct options, "content-type", STRING, copy.content_type, NULL, 0,
            0, "TYPE",
            "Content type of the objects. Default: guessed from the key's "
            "extension."),
    CLI_ROW(struct options, "clobber", BOOL, copy.clobber, "true", 0, 0, NULL,
            "Replace existing files and objects."),
    CLI_ROW(struct options, "identity", STRING, identity, NULL, 0, 0, "FILE",
            "Open sealed objects with the identities in FILE."),
    CLI_ROW(
        struct options, "names", STRING, names, NULL, 0, 0, "FILE",
        "Seal (encrypt) the objects' names with the first identity in FILE."),
    CLI_ROW(struct options, "where", STRING, copy.where, NULL, 0, 0,
            "EXPRESSION",
            "With -r: copy only the objects that this expression of godwit "
            "find selects."),
    CLI_ROW(struct options, "subject", STRING, copy.subject, NULL, 0, 0,
            "[FIELD=]VALUE",
            "With -r: export every version that godwit erase --subject would "
            "erase into "
            "an empty folder, with its metadata in index.jsonl."),
    CLI_ROW(struct options, "skip-unsorted", BOOL, copy.skip_unsorted, NULL, 0,
            0, NULL,
            "With --subject: succeed although some gathered readings are not "
            "sorted by the field."),
    CLI_ROW(struct options, "from-profile", STRING, from_profile, NULL, 0, 0,
            "NAME",
            "Read SOURCE from another store, with the endpoint_url and keys of "
            "this profile in the credentials file."),
    CLI_ROW(struct options, "from-endpoint", STRING, from_endpoint, NULL, 0, 0,
            "URL", "Read SOURCE from the store at URL."),
    CLI_ROW(struct options, "to-profile", STRING, to_profile, NULL, 0, 0,
            "NAME", "Like --from-profile, but for TARGET."),
    CLI_ROW(struct options, "to-endpoint", STRING, to_endpoint, NULL, 0, 0,
            "URL", "Like --from-endpoint, but for TARGET."),
    CLI_ROW(struct options, "quiet", BOOL, copy.quiet, NULL, 0, 0, NULL,
            "Show no progress."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* ---- names ---- */

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

static bool is_folder(const char *path)
{
    struct stat st;
    size_t len = strlen(path);

    return (len > 0 && path[len - 1] == '/') ||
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
                      base_name(from));
}

static uint64_t size_of_source(const struct copy *c, const char *from)
{
    struct s3_info info;
    struct stat st;
    uint64_t size = 0;

    if (c->direction == COPY_UP) {
        return stat(from, &st) == 0 && S_ISREG(st.st_mode)
                   ? (uint64_t)st.st_size
                   : 0;
    }
    /* Only for who watches. */
    if (!c->o->quiet && isatty(STDERR_FILENO) == 1 &&
        s3_client_head_object(c->from.store->client, c->from.bucket, from,
                              &info, NULL) == 0) {
        size = info.size;
        s3_info_free(&info);
    }
    return size;
}

/* The object's key becomes its sealed form. */
static int seal_key_of(const struct seal_names *names, const struct copy *c,
                       struct copy_pair *i, struct err *err)
{
    char *sealed;
    int rc = unseal_name(names, c->direction == COPY_UP ? i->to : i->from,
                         &sealed, err);

    if (rc != 0) {
        return rc;
    }
    if (c->direction == COPY_UP) {
        free(i->to);
        i->to = sealed;
    } else {
        i->from = sealed;
    }
    return 0;
}

static int copy_single(const struct options *o, struct copy *c,
                       const char *from, const char *to, struct err *err)
{
    struct copy_pair i = {.from = (char *)from};
    int rc = 0;

    if (from[0] == '\0') {
        return err_set(
            err, ERR_BAD_INPUT,
            "s3://%s is not an object; use -r to copy the whole bucket",
            c->from.bucket);
    }
    i.to = single_name(c, from, to);
    i.size = size_of_source(c, from);
    c->progress = progress_new(base_name(from), i.size, c->o->quiet);
    if (i.to[0] == '\0' || strcmp(base_name(i.to), "") == 0 ||
        (strcmp(from, "-") == 0 && strcmp(base_name(i.to), "-") == 0 &&
         c->direction == COPY_UP && strcmp(to, i.to) != 0)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s: cannot derive a name for the copy from this source; "
                     "give the target's full name",
                     from);
    }
    if (rc == 0 && c->direction == COPY_DOWN && strcmp(i.to, "-") != 0) {
        rc = download_make_folders(i.to, err);
    }
    if (rc == 0 && o->names != NULL) {
        rc = seal_key_of(&o->names_key, c, &i, err);
    }
    if (rc == 0) {
        rc = copy_pair(c, &i, (unsigned)c->o->parallel, err);
    }
    if (i.from != from) {
        free(i.from);
    }
    free(i.to);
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
    name = mem_strdup(base_name(whole));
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

static int copy_below(const struct options *o, struct copy *c, const char *from,
                      const char *from_name, const char *to, bool among,
                      struct err *err)
{
    char *place;
    int rc;

    if (is_file(c, from)) {
        place = copy_as_folder(to);
        rc = copy_single(o, c, from_name, place, err);
    } else {
        place = among ? place_among(c, from_name, to) : mem_strdup(to);
        rc = copy_recursive(c, from, from_name, place, err);
    }
    free(place);
    return rc;
}

/* The stores that are copied between: the one that the command asks, unless
 * others are named. */
struct stores {
    struct cli_store own, from, to;
};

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

static int open_stores(const struct options *o, bool from, bool to,
                       struct stores *s, struct err *err)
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
        rc = cli_store_open(&o->common, NULL, NULL, &s->own, err);
    }
    if (rc == 0 && other_from) {
        rc = cli_store_open(&o->common, o->from_profile, o->from_endpoint,
                            &s->from, err);
    }
    if (rc == 0 && other_to) {
        rc = cli_store_open(&o->common, o->to_profile, o->to_endpoint, &s->to,
                            err);
    }
    return rc;
}

/* Do the options fit what is copied? */
static int check(const struct options *o, const struct copy *c, struct err *err)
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
    if (o->copy.where != NULL && (!o->recursive || c->direction == COPY_UP)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--where: works only with -r, from a store");
    }
    if (o->copy.subject != NULL &&
        (!o->recursive || c->direction != COPY_DOWN || o->copy.where != NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--subject: works only with -r, from a store to a "
                       "folder, and without --where");
    }
    if ((c->direction != COPY_UP && c->from.bucket[0] == '\0') ||
        (c->direction != COPY_DOWN && c->to.bucket[0] == '\0')) {
        return err_set(err, ERR_BAD_INPUT,
                       "s3:// must be followed by a bucket name");
    }
    return 0;
}

/* From a name to a name. @among: it is one of several sources. */
static int copy(const struct options *o, const struct stores *s,
                const char *from, const char *to, bool among, struct err *err)
{
    struct cli_target source = {0};
    struct cli_target target = {0};
    struct copy c = {
        .o = &o->copy,
        .from = {.store = s->from.client != NULL ? &s->from : &s->own},
        .to = {.store = s->to.client != NULL ? &s->to : &s->own}};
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
        copy_init(&c);
        rc = o->recursive
                 ? copy_below(o, &c, from, from_name, to_name, among, err)
                 : copy_single(o, &c, from_name, to_name, err);
        copy_close(&c);
    }
    cli_target_free(&source);
    cli_target_free(&target);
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

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Several sources go below one place, each by its last name. */
static int check_names(char *const *sources, size_t count, struct err *err)
{
    char **names = mem_calloc(count, sizeof *names);
    int rc = 0;

    for (size_t i = 0; i < count; i++) {
        names[i] = last_name(sources[i]);
    }
    qsort(names, count, sizeof *names, compare_names);
    for (size_t i = 1; i < count && rc == 0; i++) {
        if (strcmp(names[i - 1], names[i]) == 0) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "two sources are called %s: one would replace the "
                         "other",
                         names[i]);
        }
    }
    for (size_t i = 0; i < count; i++) {
        free(names[i]);
    }
    free(names);
    return rc;
}

static int run(int argc, char **argv)
{
    struct options o;
    struct err err = {{0}};
    struct stores stores = {.own = {NULL, NULL}};
    bool from_store = false, to_store, ready;
    int code = CLI_OK;
    int rest;
    int rc = 0;

    if (!cli_args(&cli_cp, &o, argc, argv, 2, 1000000, &rest, &code)) {
        return code;
    }
    if (rest > 2 && !takes_many(argv[rest])) {
        rc = err_set(&err, ERR_BAD_INPUT,
                     "%s: with several sources, the target must be a folder "
                     "that ends in '/'",
                     argv[rest]);
    }
    if (rc == 0 && rest > 2) {
        rc = check_names(argv + 1, (size_t)rest - 1, &err);
    }
    o.identities = (struct unseal_identities){NULL, 0};
    o.copy.identities = NULL;
    o.copy.names = o.names != NULL ? &o.names_key : NULL;
    if (rc == 0 && o.identity != NULL) {
        rc = unseal_read_identities(o.identity, &o.identities, &err);
        o.copy.identities = &o.identities;
    }
    if (rc == 0 && o.names != NULL) {
        rc = unseal_read_names(o.names, &o.names_key, &err);
    }
    for (int i = 1; i < rest; i++) {
        from_store = from_store || cli_is_remote(argv[i]);
    }
    to_store = cli_is_remote(argv[rest]);
    rc = rc != 0 ? rc : open_stores(&o, from_store, to_store, &stores, &err);
    if (rc != 0) {
        code = cli_fail(&cli_cp, rc, &err);
    }
    ready = rc == 0;
    for (int i = 1; ready && i < rest; i++) {
        rc = copy(&o, &stores, argv[i], argv[rest], rest > 2, &err);
        if (rc != 0) {
            code = cli_fail(&cli_cp, rc, &err);
        }
    }
    if (code == CLI_OK && from_store && to_store && !o.copy.quiet &&
        (stores.from.client != NULL || stores.to.client != NULL)) {
        fprintf(stderr,
                "godwit cp: metadata and tags were copied, but no older "
                "versions, retention, legal holds or ACLs\n");
    }
    cli_store_close(&stores.own);
    cli_store_close(&stores.from);
    cli_store_close(&stores.to);
    unseal_identities_free(&o.identities);
    mem_wipe(&o.names_key, sizeof o.names_key);
    config_free(table, &o);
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
    "resumes where it stopped; --no-clobber skips what exists. With "
    "--recursive, links to files are followed, links to folders are not, and "
    "keys that would leave the target folder are refused. With --identity, "
    "each object is decrypted, so it must have been sealed by Godwit or age; "
    "the file appears only when it is complete and authentic. Metadata and "
    "tags are kept in copies between buckets, but not in copies to files.\n\n"
    "To copy from another store, give it a profile with an endpoint_url in "
    "your AWS credentials file: godwit cp -r --from-profile old s3://photos "
    "s3://photos. Objects then pass through memory and keep their type, "
    "metadata and tags, but not older versions, retention, legal holds, ACLs "
    "or dates.",
    table,
    .run = run,
};
