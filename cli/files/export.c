#include "cli/files/export.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/whole_file.h"
#include "base/json/json_mend.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/files/copy.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/pager.h"
#include "cli/frame/progress.h"
#include "cli/frame/stores.h"
#include "cli/transfer/unseal.h"
#include "client/s3_about.h"

#define NAME_BYTES_MAX 96 /* of a key's end, in its file's name */

struct export_run {
    const struct copy *copy;
    const char *folder;
    struct whole_file index;
    unsigned long long found, failed, sealed, unsorted;
    bool moving;
};

/* One version on its way into a file. */
struct fetch {
    const struct unseal_identities *identities;
    struct whole_file file;
    struct unseal *unseal; /* NULL: it is written as it is stored */
    struct buf first;
    bool sniffed, sealed, tagged;
    struct json_writer line;
};

/* The member "headers" cannot tell these values from their twins in UTF-8. */
static void put_raw_headers(struct json_writer *line,
                            const struct http_response *r)
{
    struct buf encoded = {0};
    bool is_open = false;

    for (size_t i = 0; i < r->header_count; i++) {
        const char *name = r->headers[i].name, *value = r->headers[i].value;

        if (!s3_about_is_header(name) || text_utf8(value, strlen(value))) {
            continue;
        }
        if (!is_open) {
            json_write_object(line, "raw_headers");
            is_open = true;
        }
        buf_clear(&encoded);
        text_uri_encode(&encoded, value, strlen(value), true);
        json_write_text(line, name, (const char *)encoded.data);
    }
    if (is_open) {
        json_write_end(line);
    }
    buf_free(&encoded);
}

static int on_begin(void *arg, const struct s3_info *info, struct err *err)
{
    struct fetch *f = arg;
    const struct http_response *r = &info->response;

    (void)err;
    f->tagged = http_response_header(r, "x-amz-tagging-count") != NULL;
    json_write_text(&f->line, "type", info->content_type);
    json_write_object(&f->line, "headers");
    for (size_t i = 0; i < r->header_count; i++) {
        if (s3_about_is_header(r->headers[i].name)) {
            json_write_text(&f->line, r->headers[i].name, r->headers[i].value);
        }
    }
    json_write_end(&f->line);
    put_raw_headers(&f->line, r);
    return 0;
}

static int pass_on(struct fetch *f, const void *p, size_t len, struct err *err)
{
    return f->unseal != NULL ? unseal_update(f->unseal, p, len, err)
                             : whole_file_write(&f->file, p, len, err);
}

static int sniff(struct fetch *f, struct err *err)
{
    f->sniffed = true;
    f->sealed = unseal_is_sealed(f->first.data, f->first.len);
    if (f->sealed && f->identities != NULL) {
        f->unseal = unseal_new(f->identities, whole_file_write, &f->file);
    }
    return pass_on(f, f->first.data, f->first.len, err);
}

static int on_bytes(void *arg, const void *p, size_t len, struct err *err)
{
    struct fetch *f = arg;

    if (f->sniffed) {
        return pass_on(f, p, len, err);
    }
    buf_append(&f->first, p, len);
    return f->first.len >= UNSEAL_SNIFF ? sniff(f, err) : 0;
}

static int put_tags(const struct copy *c, const struct s3_get *g,
                    struct json_writer *line, struct err *err)
{
    struct s3_about about = {.count = 0};
    int rc = s3_client_take_tags(c->from.store->client, g->bucket, g->key,
                                 g->version, &about, err);

    if (about.count > 0) {
        json_write_text(line, "tags", about.headers[0].value);
    }
    s3_about_free(&about);
    return rc;
}

/* The ETag guards a version without an id, which a PUT replaces. */
static int fetch(const struct copy *c, const struct json_node *v,
                 struct fetch *f, struct err *err)
{
    char *etag = mem_printf("\"%s\"", answer_text(v, "etag"));
    const struct s3_get g = {.bucket = c->from.bucket,
                             .key = answer_text(v, "key"),
                             .version = answer_text(v, "version"),
                             .if_match = etag,
                             .begin = on_begin,
                             .sink = on_bytes,
                             .arg = f};
    int rc = s3_client_get_object(c->from.store->client, &g, err);

    rc = rc == 0 && !f->sniffed ? sniff(f, err) : rc;
    rc = rc == 0 && f->unseal != NULL ? unseal_final(f->unseal, err) : rc;
    rc = rc == 0 && f->tagged ? put_tags(c, &g, &f->line, err) : rc;
    free(etag);
    return whole_file_end(&f->file, rc, err);
}

static char *file_name(unsigned long long number, const char *key)
{
    const char *last = name_last(key);
    size_t len = strlen(last);
    char *name =
        mem_printf("%06llu-%s", number,
                   last + (len > NAME_BYTES_MAX ? len - NAME_BYTES_MAX : 0));

    for (char *p = name; *p != '\0'; p++) {
        if (*p <= ' ' || *p > '~' || strchr("\\:*?\"<>|", *p) != NULL) {
            *p = '_';
        }
    }
    return name;
}

/* A version that fails is reported and counted; an error is the index's. */
static int export_version(struct export_run *x, const struct json_node *v,
                          struct err *err)
{
    char *key = objects_plain_key(x->copy->o->names, answer_text(v, "key"));
    const char *shown = key != NULL ? key : answer_text(v, "key");
    char *name = file_name(++x->found, shown);
    char *path = mem_printf("%s/%s", x->folder, name);
    struct buf line = {0};
    struct fetch f = {.identities = x->copy->o->identities,
                      .line = json_write_start(&line)};
    struct err why = {{0}};
    int rc = whole_file_open(path, &f.file, &why);

    cli_write_texts(&f.line,
                    STRINGS("key", shown, "version", answer_text(v, "version"),
                            "modified", answer_text(v, "modified")));
    json_write_bool(&f.line, "latest", answer_bool(v, "latest"));
    rc = rc == 0 ? fetch(x->copy, v, &f, &why) : rc;
    if (rc == 0) {
        json_write_text(&f.line, "file", name);
        json_write_bool(&f.line, "sealed", f.sealed);
        json_write_bool(&f.line, "opened", f.unseal != NULL);
        x->sealed += f.sealed;
    } else {
        json_write_text(&f.line, "error", why.text);
        cli_fail(
            &cli_cp,
            err_wrap(&why, rc, "s3://%s/%s, version %s", x->copy->from.bucket,
                     shown, answer_text(v, "version")),
            &why);
        x->failed++;
    }
    json_write_finish(&f.line);
    json_mend(&line);
    buf_char(&line, '\n');
    rc = whole_file_write(&x->index, line.data, line.len, err);
    unseal_free(f.unseal);
    buf_free(&f.first);
    buf_free(&line);
    free(path);
    free(name);
    free(key);
    return rc;
}

static int export_pages(struct export_run *x, const char *prefix,
                        struct err *err)
{
    const char *subject = x->copy->o->subject;
    const char *equals = strchr(subject, '=');
    char *field = equals != NULL
                      ? mem_strndup(subject, (size_t)(equals - subject))
                      : NULL;
    struct pager p = {
        .list = &pager_subject,
        .client = x->copy->from.store->client,
        .query =
            STRINGS("bucket", x->copy->from.bucket, "prefix", prefix, "value",
                    equals != NULL ? equals + 1 : subject, "field", field)};

    progress_note("searching page 1 of the bucket");
    while (pager_next(&p, err)) {
        progress_wipe();
        ANSWER_EACH (v, p.page.root, "versions") {
            p.rc = export_version(x, v, err);
            if (p.rc != 0) {
                break;
            }
        }
        x->unsorted += answer_u64(p.page.root, "unsorted_versions");
        x->moving = x->moving || answer_bool(p.page.root, "moving");
        if (pager_has_more(&p)) {
            progress_note("searching page %zu of the bucket", p.pages + 1);
        }
    }
    progress_wipe();
    free(field);
    return pager_close(&p);
}

/* Returns why the export is not complete, or 0. */
static int judge(const struct export_run *x, struct err *err)
{
    if (x->failed > 0) {
        return err_set(err, ERR_IO, "%llu of %llu versions were not exported",
                       x->failed, x->found);
    }
    if (x->moving) {
        return err_set(err, ERR_BUSY,
                       "the bucket is still being moved in, so the old store "
                       "may have more");
    }
    if (x->unsorted > 0 && !x->copy->o->skip_unsorted) {
        return err_set(
            err, ERR_PRECONDITION,
            "%llu objects of gathered readings are not sorted by this field, "
            "and may hold readings of this person; --skip-unsorted accepts "
            "that",
            x->unsorted);
    }
    return x->found > 0
               ? 0
               : err_set(err, ERR_NOT_FOUND, "no object has this subject");
}

/* Files of an earlier export could be another person's. */
static int make_folder(const char *folder, struct err *err)
{
    int rc = fs_mkdirs(folder, err);
    DIR *d = rc == 0 ? opendir(folder) : NULL;

    if (d == NULL) {
        return rc != 0 ? rc : err_errno(err, "%s", folder);
    }
    for (const struct dirent *e;
         rc == 0 && (errno = 0, e = readdir(d)) != NULL;) {
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0) {
            rc =
                err_set(err, ERR_EXISTS, "%s: the folder is not empty", folder);
        }
    }
    if (rc == 0 && errno != 0) {
        rc = err_errno(err, "%s", folder);
    }
    closedir(d);
    return rc;
}

int export_subject(const struct copy *c, const char *prefix, const char *folder,
                   struct err *err)
{
    struct export_run x = {.copy = c, .folder = folder};
    char *partial = mem_printf("%s/incomplete.jsonl", folder);
    char *whole = mem_printf("%s/index.jsonl", folder);
    int rc = make_folder(folder, err);

    if (rc == 0 && (rc = whole_file_open(partial, &x.index, err)) == 0) {
        rc = export_pages(&x, prefix, err);
        rc = rc == 0 ? judge(&x, err) : rc;
        if (x.found == 0) {
            whole_file_abort(&x.index);
        } else if (rc != 0) {
            (void)whole_file_commit(&x.index, NULL);
            err_wrap(err, rc, "the export is incomplete");
        } else {
            rc = whole_file_commit(&x.index, err);
        }
    }
    if (rc == 0) {
        rc = whole_file_rename(partial, whole, false, err);
    }
    if (rc == 0 && !c->o->quiet) {
        fprintf(stderr, "exported %llu versions; %llu of them %s\n", x.found,
                x.sealed,
                c->o->identities != NULL ? "were sealed, and are opened"
                                         : "are still sealed");
    }
    free(partial);
    free(whole);
    return rc;
}
