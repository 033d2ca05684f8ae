/* godwit ls: buckets, or what is in one. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/transfer/buckets.h"
#include "cli/transfer/names_key.h"
#include "cli/transfer/objects.h"
#include "cli/transfer/unseal.h"
#include "client/s3_client.h"
#include "crypto/seal/seal_name.h"

struct options {
    struct cli_options common;
    bool recursive;
    bool human;
    bool summary;
    bool versions;
    char *names;
    struct seal_names names_key;
};

static const struct config_row table[] = {
    CLI_FLAG(
        "recursive", recursive,
        "List all keys instead of grouping them into folders; -r for short."),
    CLI_FLAG("human", human, "Sizes as 1.5 GiB."),
    CLI_FLAG("summary", summary,
             "Finish with the number of objects and their total size."),
    CLI_FLAG("versions", versions,
             "List all versions of all keys, newest first, with their ids; * "
             "marks the latest."),
    CLI_TEXT("names", names, "FILE",
             "Decrypt sealed object names with the first identity in FILE. A "
             "prefix must end in '/'."),
    CLI_ROW_JSON_AS(
        struct options,
        "Print one line of JSON for each bucket, folder, object or version."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

struct totals {
    const struct options *o;
    uint64_t objects;
    uint64_t bytes;
    uint64_t lines;
    size_t skip; /* bytes at the start of each name that are not shown */
};

/* Starts a line of JSON, in which @member is the whole @key. */
static struct json_writer *start_json(const struct options *o,
                                      const char *member, const char *key,
                                      struct result *r)
{
    struct buf plain = {0};
    bool opened =
        o->names != NULL &&
        seal_name_open(&o->names_key, key, strlen(key), &plain, NULL) == 0;
    struct json_writer *w = result_start(
        r, STRINGS(member, opened && plain.len > 0 ? (char *)plain.data : key));

    if (o->names != NULL) {
        json_write_bool(w, "name_opened", opened);
    }
    buf_free(&plain);
    return w;
}

static void put_facts(struct json_writer *w, uint64_t size, uint64_t time_ms,
                      const char *etag)
{
    char when[40];

    json_write_u64(w, "size", size);
    json_write_text(w, "modified", text_iso8601(time_ms, when));
    result_etag(w, etag);
}

/* @key without its first @skip bytes; opened first when names are sealed. What
 * is no name of ours is shown as it stands. */
static void print_key(const struct options *o, const char *key, size_t skip)
{
    struct buf plain = {0};

    if (o->names != NULL &&
        seal_name_open(&o->names_key, key, strlen(key), &plain, NULL) != 0) {
        printf("(not sealed by this identity) ");
        skip = 0;
    }
    /* A server may answer what was not asked for. */
    skip = plain.len > 0 && skip > plain.len ? 0 : skip;
    cli_print_line(
        "", plain.len > 0 ? (const char *)plain.data + skip : key + skip);
    buf_free(&plain);
}

static void print_object(const struct options *o, const struct s3_object *obj,
                         size_t skip)
{
    char when[40];
    char size[24];

    if (o->common.json) {
        struct result r;
        put_facts(start_json(o, "key", obj->key, &r), obj->size, obj->time_ms,
                  obj->etag);
        result_finish(&r, true);
        return;
    }
    printf("%s  %12s  ", cli_time(obj->time_ms, when),
           cli_size(obj->size, o->human, size));
    print_key(o, obj->key, skip);
}

/* Objects and folders of a page in the order of their names. */
static int print_page(void *arg, const struct s3_page *p, struct err *err)
{
    struct totals *t = arg;
    const struct options *o = t->o;
    size_t i = 0;
    size_t j = 0;

    (void)err;
    while (i < p->object_count || j < p->prefix_count) {
        bool folder = j < p->prefix_count &&
                      (i == p->object_count ||
                       strcmp(p->prefixes[j], p->objects[i].key) < 0);
        t->lines++;
        if (folder && o->common.json) {
            struct result r;
            start_json(o, "prefix", p->prefixes[j++], &r);
            result_finish(&r, true);
        } else if (folder) {
            printf("%19s  %12s  ", "", "DIR");
            print_key(o, p->prefixes[j++], t->skip);
        } else {
            print_object(o, &p->objects[i], t->skip);
            t->objects++;
            t->bytes += p->objects[i].size;
            i++;
        }
    }
    return 0;
}

/* Every page of what @prefix begins. Folder by folder, names are shown from the
 * last '/' of @prefix on. */
static int list_keys(const struct objects *b, const char *prefix,
                     struct totals *t, struct err *err)
{
    char *stored = NULL;
    int rc;

    /* Only whole components have a sealed form. */
    if (b->names != NULL && *name_last(prefix) != '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "--names: the prefix must end in '/'");
    }
    t->skip = t->o->recursive ? 0 : (size_t)(name_last(prefix) - prefix);
    rc = objects_stored_key(b->names, prefix, &stored, err);
    rc = rc != 0 ? rc : objects_each_page(b, stored, print_page, t, err);
    free(stored);
    return rc;
}

static void print_version(const struct options *o, const struct s3_version *v)
{
    char when[40];
    char size[24];

    if (o->common.json) {
        struct result r;
        struct json_writer *w = start_json(o, "key", v->key, &r);
        put_facts(w, v->size, v->time_ms, v->etag);
        json_write_text(w, "version_id", v->version);
        json_write_bool(w, "latest", v->is_latest);
        json_write_bool(w, "delete_marker", v->is_marker);
        result_finish(&r, true);
        return;
    }
    printf("%s  %12s  %c %-16s  ", cli_time(v->time_ms, when),
           v->is_marker ? "DELETED" : cli_size(v->size, o->human, size),
           v->is_latest ? '*' : ' ', v->version);
    print_key(o, v->key, 0);
}

static int print_versions(void *arg, const struct s3_versions *page,
                          struct err *err)
{
    struct totals *t = arg;

    (void)err;
    for (size_t i = 0; i < page->count; i++) {
        print_version(t->o, &page->items[i]);
        t->lines++;
        t->objects += !page->items[i].is_marker;
        t->bytes += page->items[i].size;
    }
    return 0;
}

/* With sealed names, @prefix may also be a whole key. */
static int list_versions(const struct objects *b, const char *prefix,
                         struct totals *t, struct err *err)
{
    char *stored = NULL;
    int rc = objects_stored_key(b->names, prefix, &stored, err);

    if (rc != 0) {
        return rc;
    }
    rc = objects_each_version_page(b, stored, print_versions, t, err);
    free(stored);
    return rc;
}

static int list_prefix(struct s3_client *c, const struct options *o,
                       struct cli_target target, struct totals *t,
                       struct err *err)
{
    const struct objects b = {.client = c,
                              .bucket = target.bucket,
                              .delimiter = o->recursive ? NULL : "/",
                              .names = o->names != NULL ? &o->names_key : NULL};
    int rc = o->versions ? list_versions(&b, target.key, t, err)
                         : list_keys(&b, target.key, t, err);
    char *folder =
        t->lines == 0 ? objects_folder_instead(target.key, rc) : NULL;

    if (folder != NULL) {
        target.key = folder;
        rc = list_prefix(c, o, target, t, err);
        free(folder);
    }
    return rc;
}

static void print_totals(const struct options *o, const struct totals *t)
{
    struct result r;
    struct json_writer *w = result_start(&r, NULL);
    char size[24];

    json_write_u64(w, "objects", t->objects);
    json_write_u64(w, "bytes", t->bytes);
    result_finish(&r, o->common.json);
    if (!o->common.json) {
        printf("%llu object%s, %s%s\n", (unsigned long long)t->objects,
               t->objects == 1 ? "" : "s", cli_size(t->bytes, o->human, size),
               o->human ? "" : " bytes");
    }
}

static int list(const struct options *o, const char *name, struct err *err)
{
    struct cli_target target = {0};
    struct totals t = {.o = o};
    struct s3_client *c;
    int rc = cli_target(name, false, &target, err);

    if (rc != 0 || (rc = cli_open(&o->common, &c, err)) != 0) {
        cli_target_free(&target);
        return rc;
    }
    if (target.bucket[0] == '\0') {
        rc = buckets_print(c, o->common.json, err);
    } else {
        rc = list_prefix(c, o, target, &t, err);
        if (rc == 0 && t.lines == 0 && target.key[0] != '\0') {
            rc = err_set(err, ERR_NOT_FOUND, "nothing there");
            if (o->names != NULL) {
                names_key_explain(c, target.bucket, &o->names_key, err);
            }
        }
    }
    if (rc == 0 && o->summary && target.bucket[0] != '\0') {
        print_totals(o, &t);
    }
    if (rc != 0 && *name != '\0') {
        err_wrap(err, rc, "%s", name);
    }
    s3_client_free(c);
    cli_target_free(&target);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    int rc =
        o->names == NULL ? 0 : unseal_read_names(o->names, &o->names_key, err);

    rc = rc != 0 ? rc : list(o, rest > 0 ? argv[1] : "", err);
    mem_wipe(&o->names_key, sizeof o->names_key);
    return rc;
}

const struct cli_command cli_ls = {
    "ls",
    "[options] [s3://BUCKET[/PREFIX]]",
    "list buckets or objects",
    "List the buckets, or the objects whose keys begin with PREFIX. Without "
    "--recursive or --versions, keys that contain a further '/' are grouped "
    "into folders. Times are UTC. Exits with 1 if nothing begins with PREFIX.",
    table,
    CLI_ACT(act, struct options, 0, 1),
};
