/* godwit du: count objects and their bytes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/outcome.h"
#include "cli/frame/progress.h"
#include "cli/transfer/objects.h"
#include "cli/transfer/unseal.h"

struct options {
    struct cli_options common;
    bool human, versions;
    char *names;
    struct seal_names names_key;
};

static const struct config_row table[] = {
    CLI_FLAG("human", human, "Sizes as 1.5 GiB; -h for short."),
    CLI_FLAG("versions", versions, "Count older versions too."),
    CLI_TEXT("names", names, "FILE",
             "Seal PREFIX with the first identity in FILE, as cp does."),
    OUTCOME_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

struct total {
    char *prefix; /* as the store has it */
    uint64_t objects, bytes;
};

/* A name stands for itself and what is below it, as in rm. */
static void count(struct total *t, const char *key, uint64_t size)
{
    size_t len = strlen(t->prefix);

    if (text_starts(key, t->prefix) && (len == 0 || key[len - 1] == '/' ||
                                        key[len] == '/' || key[len] == '\0')) {
        t->objects++;
        t->bytes += size;
    }
}

static int count_objects(void *arg, const struct s3_page *p, struct err *err)
{
    struct total *t = arg;

    (void)err;
    for (size_t i = 0; i < p->object_count; i++) {
        count(t, p->objects[i].key, p->objects[i].size);
    }
    if (p->next != NULL) {
        progress_looked(t->objects);
    }
    return 0;
}

static int count_versions(void *arg, const struct s3_versions *v,
                          struct err *err)
{
    struct total *t = arg;

    (void)err;
    for (size_t i = 0; i < v->count; i++) {
        if (!v->items[i].is_marker) {
            count(t, v->items[i].key, v->items[i].size);
        }
    }
    if (v->next_key != NULL) {
        progress_looked(t->objects);
    }
    return 0;
}

static void print_total(const struct options *o, const char *name,
                        const struct total *t)
{
    char size[24];

    if (o->common.json) {
        struct buf line = {0};
        struct json_writer w = json_write_start(&line);
        json_write_text(&w, "target", name);
        json_write_u64(&w, "objects", t->objects);
        json_write_u64(&w, "bytes", t->bytes);
        outcome_json_print(&w);
        return;
    }
    printf("%s\t%llu %s%s\t", cli_size(t->bytes, o->human, size),
           (unsigned long long)t->objects, o->versions ? "version" : "object",
           t->objects == 1 ? "" : "s");
    cli_print_line("", name);
}

static int count_all(const struct options *o, const struct objects *b,
                     const char *prefix, struct total *t, struct err *err)
{
    int rc = o->versions
                 ? objects_each_version_page(b, prefix, count_versions, t, err)
                 : objects_each_page(b, prefix, count_objects, t, err);
    char *folder = t->objects == 0 ? objects_folder_instead(prefix, rc) : NULL;

    if (folder != NULL) {
        rc = count_all(o, b, folder, t, err);
        free(folder);
    }
    return rc;
}

static int measure(const struct options *o, struct s3_client *c,
                   const char *bucket, const char *key, struct err *err)
{
    struct objects b = {.client = c, .bucket = bucket};
    char *name =
        mem_printf("s3://%s%s%s", bucket, *key != '\0' ? "/" : "", key);
    struct total t = {.prefix = NULL};
    int rc = objects_stored_key(o->names != NULL ? &o->names_key : NULL, key,
                                &t.prefix, err);

    rc = rc != 0 ? rc : count_all(o, &b, t.prefix, &t, err);
    progress_wipe();
    if (rc == 0) {
        print_total(o, name, &t);
    } else {
        err_wrap(err, rc, "%s", name);
    }
    free(t.prefix);
    free(name);
    return rc;
}

static int measure_name(const struct options *o, struct s3_client *c,
                        const char *name, struct err *err)
{
    struct s3_buckets all = {0};
    struct cli_target t = {0};
    int rc = cli_target(name, false, &t, err);

    if (rc == 0) {
        rc = t.bucket[0] != '\0' ? measure(o, c, t.bucket, t.key, err)
                                 : s3_client_list_buckets(c, &all, err);
    }
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = measure(o, c, all.items[i].name, "", err);
    }
    s3_buckets_free(&all);
    cli_target_free(&t);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    struct s3_client *c = NULL;
    int rc =
        o->names != NULL ? unseal_read_names(o->names, &o->names_key, err) : 0;

    rc = rc != 0 ? rc : cli_open(&o->common, &c, err);
    if (rc == 0 && rest == 0) {
        rc = measure_name(o, c, "", err);
    }
    for (int i = 1; rc == 0 && i <= rest; i++) {
        rc = measure_name(o, c, argv[i], err);
    }
    s3_client_free(c);
    mem_wipe(&o->names_key, sizeof o->names_key);
    return outcome_json_error(o->common.json, rc, err);
}

/* Beside a name, -h means what it does to du(1). */
static int run(int argc, char **argv)
{
    for (int i = 1; argc > 2 && i < argc && strcmp(argv[i], "--") != 0; i++) {
        argv[i] = strcmp(argv[i], "-h") == 0 ? (char *)"--human" : argv[i];
    }
    return cli_do(&cli_du, argc, argv);
}

const struct cli_command cli_du = {
    "du",
    "[options] [s3://BUCKET[/PREFIX] ...]",
    "count objects and their bytes",
    "Print the total size and the number of the objects in each bucket or "
    "prefix, or in every bucket if none is given. PREFIX stands for that key "
    "and everything below PREFIX/. The sizes are those that godwit ls shows, "
    "not the space on the drives.",
    table,
    .run = run,
    CLI_ACT(act, struct options, 0, 1000000),
};
