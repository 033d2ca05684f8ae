#include "cli/copy.h"

#include <dirent.h>
#include <errno.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/answer.h"
#include "cli/cli.h"
#include "cli/download.h"
#include "cli/export.h"
#include "cli/progress.h"
#include "cli/stores.h"
#include "cli/transfer.h"
#include "cli/unseal.h"
#include "cli/upload.h"
#include "client/s3_client.h"

#define DEPTH_MAX 256 /* of folders */

static bool between_stores(const struct copy *c)
{
    return c->direction == COPY_ACROSS && c->from.store != c->to.store;
}

/* Whatever the stores are called. */
static bool within_bucket(const struct copy *c)
{
    return c->direction == COPY_ACROSS &&
           strcmp(c->from.store->endpoint, c->to.store->endpoint) == 0 &&
           strcmp(c->from.bucket, c->to.bucket) == 0;
}

/* Returns @key as the store has it; the caller frees *@out. */
static int stored_key(const struct copy *c, const char *key, char **out,
                      struct err *err)
{
    if (c->o->names != NULL) {
        return unseal_name(c->o->names, key, out, err);
    }
    *out = mem_strdup(key);
    return 0;
}

char *copy_plain_key(const struct copy *c, const char *key)
{
    struct buf b = {0};
    char *plain = NULL;

    if (c->o->names == NULL) {
        return mem_strdup(key);
    }
    if (seal_name_open(c->o->names, key, strlen(key), &b, NULL) == 0) {
        plain = mem_strndup(b.len > 0 ? (const char *)b.data : "", b.len);
    }
    buf_free(&b);
    return plain;
}

/* ---- one ---- */

static struct upload_options upload_options(const struct copy *c,
                                            unsigned parallel)
{
    return (struct upload_options){.client = c->to.store->client,
                                   .endpoint = c->to.store->endpoint,
                                   .parallel = parallel,
                                   .part_bytes = c->o->part_bytes,
                                   .multipart_min = c->o->multipart_min,
                                   .content_type = c->o->content_type,
                                   .no_clobber = !c->o->clobber,
                                   .progress = c->progress};
}

static struct download_options download_options(const struct copy *c)
{
    return (struct download_options){.client = c->from.store->client,
                                     .endpoint = c->from.store->endpoint,
                                     .no_clobber = !c->o->clobber,
                                     .progress = c->progress,
                                     .identities = c->o->identities};
}

static int copy_across(const struct copy *c, const struct copy_pair *i,
                       struct err *err)
{
    struct s3_client *client = c->to.store->client;
    struct s3_info info;
    int rc = 0;

    if (!c->o->clobber) {
        rc = s3_client_head_object(client, c->to.bucket, i->to, &info, err);
        if (rc == 0) {
            s3_info_free(&info);
            return ERR_PRECONDITION;
        }
        rc = rc == ERR_NO_KEY ? 0 : rc;
    }
    if (rc == 0) {
        rc = s3_client_copy_object(client, c->from.bucket, i->from,
                                   c->to.bucket, i->to, !c->o->clobber, err);
    }
    if (rc == 0 && c->progress != NULL) {
        progress_add(c->progress, (int64_t)i->size);
    }
    return rc;
}

static int copy_up(const struct copy *c, const struct copy_pair *i,
                   unsigned parallel, struct err *err)
{
    struct upload_options o = upload_options(c, parallel);

    return strcmp(i->from, "-") == 0
               ? upload_stream(&o, STDIN_FILENO, c->to.bucket, i->to, err)
               : upload_file(&o, i->from, c->to.bucket, i->to, err);
}

static int copy_down(const struct copy *c, const struct copy_pair *i,
                     struct err *err)
{
    struct download_options o = download_options(c);

    return strcmp(i->to, "-") == 0
               ? download_stream(&o, c->from.bucket, i->from, STDOUT_FILENO,
                                 err)
               : download_file(&o, c->from.bucket, i->from, i->to, err);
}

static int transfer(const struct copy *c, const struct copy_pair *i,
                    unsigned parallel, struct err *err)
{
    struct upload_options o = upload_options(c, parallel);
    const struct transfer_source from = {.client = c->from.store->client,
                                         .bucket = c->from.bucket,
                                         .key = i->from};

    return transfer_object(&o, &from, c->to.bucket, i->to, err);
}

static int copy_one(const struct copy *c, const struct copy_pair *i,
                    unsigned parallel, struct err *err)
{
    int rc = c->direction == COPY_UP     ? copy_up(c, i, parallel, err)
             : c->direction == COPY_DOWN ? copy_down(c, i, err)
             : between_stores(c)         ? transfer(c, i, parallel, err)
                                         : copy_across(c, i, err);

    return rc != 0 && c->direction != COPY_UP
               ? err_wrap(err, rc, "s3://%s/%s", c->from.bucket, i->from)
               : rc;
}

/* ERR_EXISTS: it is there, and is not to be replaced. */
int copy_pair(const struct copy *c, const struct copy_pair *i,
              unsigned parallel, struct err *err)
{
    int rc = copy_one(c, i, parallel, err);

    if (c->direction == COPY_DOWN) {
        return rc; /* a condition of a GET speaks of the source */
    }
    if (rc == ERR_PRECONDITION && !c->o->clobber) {
        return err_set(err, ERR_EXISTS, "%s: already exists", i->to);
    }
    return rc == ERR_EXISTS ? ERR_IO : rc; /* some other conflict */
}

/* ---- many ---- */

/* Of many what is there already is passed over. */
static int copy_missing(const struct copy *c, const struct copy_pair *i,
                        unsigned parallel, struct err *err)
{
    int rc = copy_pair(c, i, parallel, err);

    return rc == ERR_EXISTS && !c->o->clobber ? 0 : rc;
}

static void add_item(struct copy *c, char *from, char *to, uint64_t size,
                     char *plain)
{
    if ((c->count & (c->count - 1)) == 0) {
        size_t cap = c->count == 0 ? 1 : c->count * 2;
        c->items = mem_realloc(c->items, cap * sizeof *c->items);
    }
    c->items[c->count++] = (struct copy_pair){from, to, size, plain};
}

static void free_items(struct copy *c)
{
    for (size_t i = 0; i < c->count; i++) {
        free(c->items[i].from);
        free(c->items[i].to);
        free(c->items[i].plain);
    }
    free(c->items);
    c->items = NULL;
    c->count = 0;
}

static void report(struct copy *c, int rc, const struct err *err)
{
    pthread_mutex_lock(&c->mutex);
    cli_fail(&cli_cp, rc, err);
    c->failed++;
    pthread_mutex_unlock(&c->mutex);
}

/* Large uploads are parallel in themselves and go one at a time, after the
 * small ones. */
static bool is_large(const struct copy *c, const struct copy_pair *i)
{
    return (c->direction == COPY_UP || between_stores(c)) &&
           i->size >= c->o->multipart_min;
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* "a//b" and "a/b" are one file: it gets the bytes of the key that is called
 * so, and else of one of the others. */
static int check_file(struct copy *c, const struct copy_pair *i,
                      struct err *err)
{
    struct s3_info info;
    char *name;
    bool taken;
    int rc;

    if (i->plain == NULL) {
        return 0;
    }
    rc = s3_client_head_object(c->from.store->client, c->from.bucket, i->plain,
                               &info, err);
    if (rc == 0) {
        s3_info_free(&info);
    } else if (rc == ERR_NO_KEY) {
        name = mem_strdup(i->to);
        pthread_mutex_lock(&c->mutex);
        taken = *(char **)tsearch(name, &c->files, compare_texts) != name;
        pthread_mutex_unlock(&c->mutex);
        if (!taken) {
            return 0;
        }
        free(name);
    } else {
        return err_wrap(err, rc, "s3://%s/%s", c->from.bucket, i->plain);
    }
    return err_set(
        err, ERR_EXISTS,
        "s3://%s/%s: not copied: another key maps to the same file, %s",
        c->from.bucket, i->from, i->to);
}

static int copy_to_file(struct copy *c, const struct copy_pair *i,
                        struct err *err)
{
    int rc = check_file(c, i, err);

    rc = rc != 0 ? rc : download_make_folders(i->to, err);
    return rc != 0 ? rc : copy_missing(c, i, 1, err);
}

static void *copy_small(void *arg)
{
    struct copy *c = arg;

    for (;;) {
        const struct copy_pair *i = NULL;
        struct err err = {{0}};
        int rc;
        pthread_mutex_lock(&c->mutex);
        while (c->next < c->count && is_large(c, &c->items[c->next])) {
            c->next++;
        }
        if (c->next < c->count) {
            i = &c->items[c->next++];
        }
        pthread_mutex_unlock(&c->mutex);
        if (i == NULL) {
            return NULL;
        }
        rc = c->direction == COPY_DOWN ? copy_to_file(c, i, &err)
                                       : copy_missing(c, i, 1, &err);
        if (rc != 0) {
            report(c, rc, &err);
        }
    }
}

static void copy_all(struct copy *c)
{
    pthread_t threads[UPLOAD_PARALLEL_MAX];
    unsigned started = 0;

    c->next = 0;
    while (started + 1 < c->o->parallel && started + 1 < c->count &&
           pthread_create(&threads[started], NULL, copy_small, c) == 0) {
        started++;
    }
    copy_small(c);
    for (unsigned i = 0; i < started; i++) {
        pthread_join(threads[i], NULL);
    }
    for (size_t i = 0; i < c->count; i++) {
        struct err err = {{0}};
        int rc = 0;
        if (is_large(c, &c->items[i])) {
            rc = copy_missing(c, &c->items[i], (unsigned)c->o->parallel, &err);
        }
        if (rc != 0) {
            report(c, rc, &err);
        }
    }
}

/* The next entry but "." and ".."; NULL at the end, and *@rc when there was an
 * error. */
static struct dirent *next_entry(DIR *d, const char *folder, int *rc,
                                 struct err *err)
{
    struct dirent *e;

    do {
        errno = 0;
        e = readdir(d);
    } while (e != NULL &&
             (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0));
    if (e == NULL && errno != 0) {
        *rc = err_errno(err, "%s", folder);
    }
    return e;
}

/* All regular files below @folder; links to files are followed, links to
 * folders are not. What cannot be looked at is told, and the rest goes on. */
static int walk_folder(struct copy *c, const char *folder, const char *prefix,
                       unsigned depth, struct err *err)
{
    DIR *d = depth < DEPTH_MAX ? opendir(folder) : NULL;
    struct dirent *e;
    int rc = 0;

    if (depth == DEPTH_MAX) {
        return err_set(err, ERR_LIMIT, "%s: folders are nested too deeply",
                       folder);
    }
    if (d == NULL) {
        return err_errno(err, "%s", folder);
    }
    while (rc == 0 && (e = next_entry(d, folder, &rc, err)) != NULL) {
        struct stat st, link;
        char *path;
        char *key;
        path = mem_printf("%s/%s", folder, e->d_name);
        key = mem_printf("%s%s", prefix, e->d_name);
        if (stat(path, &st) != 0 || lstat(path, &link) != 0) {
            struct err own;
            report(c, err_errno(&own, "%s", path), &own);
        } else if (S_ISDIR(st.st_mode) && !S_ISLNK(link.st_mode)) {
            char *below = mem_printf("%s/", key);
            rc = walk_folder(c, path, below, depth + 1, err);
            free(below);
        } else if (S_ISREG(st.st_mode)) {
            struct err own;
            char *stored;
            int code = stored_key(c, key, &stored, &own);
            if (code == 0) {
                add_item(c, mem_strdup(path), stored, (uint64_t)st.st_size,
                         NULL);
            } else {
                report(c, err_wrap(&own, code, "%s", path), &own);
            }
        }
        free(path);
        free(key);
    }
    closedir(d);
    return rc;
}

/* Add the object @o, whose plain @key begins with @prefix, as what is below
 * @to. Gives why that cannot be, or NULL. */
static const char *add_object(struct copy *c, const struct s3_object *o,
                              const char *key, const char *prefix,
                              const char *to)
{
    const char *relative = key + strlen(prefix);
    const char *why;
    char *path, *plain = NULL;

    if (c->direction == COPY_DOWN) {
        why = download_name(relative, &path);
        if (why != NULL) {
            return why;
        }
        if (strcmp(path, relative) != 0) {
            char *tidy = mem_printf("%s%s", prefix, path);
            (void)stored_key(c, tidy, &plain,
                             NULL); /* it is shorter than @key */
            free(tidy);
        }
        add_item(c, mem_strdup(o->key), mem_printf("%s%s", to, path), o->size,
                 plain);
        free(path);
        return NULL;
    }
    path = mem_printf("%s%s", to, relative);
    /* What is copied later would be the copy. */
    if (within_bucket(c) && text_starts(path, prefix)) {
        free(path);
        return "the copy would overwrite another source object";
    }
    add_item(c, mem_strdup(o->key), path, o->size, NULL);
    return NULL;
}

/* Of a folder that a tool made: an empty object "folder/". */
static bool is_mark(const struct s3_object *o)
{
    size_t len = strlen(o->key);

    return o->size == 0 && len > 0 && o->key[len - 1] == '/';
}

static void add_listed(struct copy *c, const struct s3_object *o,
                       const char *prefix, const char *to)
{
    char *key = copy_plain_key(c, o->key);
    const char *why = NULL;
    struct err err = {{0}};

    if (key == NULL) {
        why = "its name is not sealed by this identity";
    } else if (!text_starts(key, prefix)) {
        why = "it is not below the prefix";
    } else if (!(c->direction == COPY_DOWN && is_mark(o)) &&
               (to[0] != '\0' || key[strlen(prefix)] != '\0')) {
        why = add_object(c, o, key, prefix, to);
    }
    if (why != NULL) {
        report(c,
               err_set(&err, ERR_DENIED, "s3://%s/%s: not copied: %s",
                       c->from.bucket, key != NULL ? key : o->key, why),
               &err);
    }
    free(key);
}

/* Like s3_client_list_objects, for the objects that match --where. */
static int find_objects(const struct copy *c, const struct s3_list *l,
                        struct s3_page *out, struct err *err)
{
    char *path = mem_printf("/%s", l->bucket);
    struct answer a = {0};
    int rc = answer_ask(c->from.store->client, "GET", path,
                        STRINGS("query", c->o->where, "prefix", l->prefix,
                                "continuation-token", l->token),
                        &a, err);

    if (rc == 0 && a.root == NULL) {
        rc = err_set(err, ERR_UNSUPPORTED,
                     "--where: this store cannot find objects");
    }
    if (rc == 0) {
        const char *next = answer_text(a.root, "next?");
        *out = (struct s3_page){
            .objects = mem_calloc(answer_list(a.root, "objects")->count + 1,
                                  sizeof *out->objects),
            .next = *next != '\0' ? mem_strdup(next) : NULL};
        ANSWER_EACH (o, a.root, "objects") {
            out->objects[out->object_count++] =
                (struct s3_object){.key = mem_strdup(answer_text(o, "key")),
                                   .size = answer_u64(o, "size")};
        }
    }
    answer_free(&a);
    free(path);
    return rc;
}

/* Page by page, so that memory is bounded. @stored is @prefix as the store has
 * it. */
static int copy_prefix(struct copy *c, const char *prefix, const char *stored,
                       const char *to, struct err *err)
{
    char *token = NULL;
    uint64_t total = 0;
    int rc = 0;

    do {
        struct s3_list l = {
            .bucket = c->from.bucket, .prefix = stored, .token = token};
        struct s3_page p;
        rc = c->o->where != NULL
                 ? find_objects(c, &l, &p, err)
                 : s3_client_list_objects(c->from.store->client, &l, &p, err);
        free(token);
        token = NULL;
        if (rc != 0) {
            return err_wrap(err, rc, "s3://%s/%s", c->from.bucket, prefix);
        }
        total += p.object_count;
        for (size_t i = 0; i < p.object_count; i++) {
            add_listed(c, &p.objects[i], prefix, to);
        }
        token = p.next;
        p.next = NULL;
        s3_page_free(&p);
        copy_all(c);
        free_items(c);
    } while (token != NULL);
    if (total == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "s3://%s/%s: nothing there%s",
                     c->from.bucket, prefix,
                     c->o->where != NULL ? " matches" : "");
    }
    return rc;
}

/* @s with a '/' at its end, unless it is empty. */
char *copy_as_folder(const char *s)
{
    size_t len = strlen(s);

    return mem_printf("%s%s", s, len == 0 || s[len - 1] == '/' ? "" : "/");
}

int copy_recursive(struct copy *c, const char *from, const char *from_key,
                   const char *to, struct err *err)
{
    char *target = copy_as_folder(to);
    char *source = copy_as_folder(from_key);
    uint64_t total = 0;
    int rc;

    if (within_bucket(c) && text_starts(target, source)) {
        /* Copies would be listed and copied again, for ever. */
        rc = err_set(err, ERR_BAD_INPUT, "%s: would be copied into itself",
                     from);
    } else if (c->direction == COPY_UP) {
        char *folder = mem_strdup(from);
        size_t len = strlen(folder);
        while (len > 1 && folder[len - 1] == '/') {
            folder[--len] = '\0';
        }
        rc = walk_folder(c, folder, target, 0, err);
        free(folder);
        for (size_t i = 0; i < c->count; i++) {
            total += c->items[i].size;
        }
        c->progress = progress_new(from, total, c->o->quiet);
        if (rc == 0) {
            copy_all(c);
        }
    } else {
        char *stored = NULL;
        rc = stored_key(c, source, &stored, err);
        if (rc == 0 && c->o->subject != NULL) {
            rc = export_subject(c, stored, to, err);
        } else if (rc == 0) {
            c->progress = progress_new(from, 0, c->o->quiet);
            rc = copy_prefix(c, source, stored, target, err);
        }
        free(stored);
    }
    free_items(c);
    free(source);
    free(target);
    if (rc == 0 && c->failed > 0) {
        rc = err_set(err, ERR_IO, "%llu not copied",
                     (unsigned long long)c->failed);
    }
    return rc;
}

void copy_init(struct copy *c)
{
    pthread_mutex_init(&c->mutex, NULL);
}

void copy_close(struct copy *c)
{
    pthread_mutex_destroy(&c->mutex);
    progress_free(c->progress);
    tdestroy(c->files, free);
}
