#include "cli/proxy/plain_list.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/err.h"
#include "base/names.h"
#include "cli/transfer/names_key.h"
#include "cli/transfer/objects.h"
#include "crypto/digest.h"
#include "meta/meta.h"

_Static_assert(PLAIN_ETAG_TEXT <= META_ETAG_MAX + 1, "an entry holds it");

void plain_list_etag(const char *bucket, const struct s3_object *stored,
                     char out[PLAIN_ETAG_TEXT])
{
    const char *etag = stored->etag != NULL ? stored->etag : "";
    uint8_t sum[DIGEST_MAX];
    struct buf facts = {0};

    etag += *etag == '"';
    buf_printf(&facts, "%llu %.*s\"%s/%s", (unsigned long long)stored->size,
               (int)strcspn(etag, "\""), etag, bucket, stored->key);
    digest_of(DIGEST_SHA256, facts.data, facts.len, sum);
    strcat(text_hex(sum, PLAIN_ETAG_BYTES, out), "-1");
    buf_free(&facts);
}

/* ---- the first entries of any number of pages ---- */

struct selection {
    const struct seal_names *names;
    struct meta_list_query query;
    /* Also selects the folder that holds query.after, to look into it. */
    bool resumes;
    struct meta_list list;
};

static void append(struct meta_list *l, const struct meta_list_entry *e)
{
    l->entries = array_grow(l->entries, l->count, sizeof *e);
    l->entries[l->count++] = *e;
}

static bool is_selected(const struct selection *s,
                        const struct meta_list_entry *e)
{
    if (e->name == NULL || !text_starts(e->name, s->query.prefix)) {
        return false;
    }
    return strcmp(e->name, s->query.after) > 0 ||
           (s->resumes && e->is_prefix && text_starts(s->query.after, e->name));
}

/* @stored is NULL for a folder. */
static void consider(struct selection *s, const char *key,
                     const struct s3_object *stored)
{
    struct meta_list_entry e = {.name = objects_plain_key(s->names, key),
                                .is_prefix = stored == NULL};

    if (!is_selected(s, &e)) {
        free(e.name);
        return;
    }
    if (stored != NULL) {
        e.size_bytes = stored->size;
        e.modified_ms = stored->time_ms;
        plain_list_etag(s->query.bucket, stored, e.etag);
    }
    append(&s->list, &e);
}

static int by_name(const void *a, const void *b)
{
    const struct meta_list_entry *x = a, *y = b;

    return strcmp(x->name, y->name);
}

static int select_from(void *arg, const struct s3_page *p, struct err *err)
{
    struct selection *s = arg;
    struct meta_list *l = &s->list;

    (void)err;
    for (size_t i = 0; i < p->object_count; i++) {
        consider(s, p->objects[i].key, &p->objects[i]);
    }
    for (size_t i = 0; i < p->prefix_count; i++) {
        consider(s, p->prefixes[i], NULL);
    }
    if (l->count > 0) {
        qsort(l->entries, l->count, sizeof *l->entries, by_name);
    }
    while (l->count > s->query.max) {
        free(l->entries[--l->count].name);
        l->truncated = true;
    }
    return 0;
}

/* ---- plain names ---- */

/* A store may repeat the folder after which it is to start, so one page of its
 * listing may not be enough. */
static int list_in_order(struct s3_client *client, struct selection *s,
                         struct err *err)
{
    const struct meta_list_query *q = &s->query;
    struct s3_list l = {
        .bucket = q->bucket,
        .prefix = q->prefix,
        .delimiter = *q->delimiter != '\0' ? q->delimiter : NULL,
        .after = *q->after != '\0' ? q->after : NULL,
        .max_keys = (unsigned)q->max};
    struct s3_page last = {0};
    int rc;

    do {
        struct s3_page page = {0};

        l.token = last.next;
        rc = s3_client_list_objects(client, &l, &page, err);
        s3_page_free(&last);
        last = page;
        if (rc == 0) {
            rc = select_from(s, &last, err);
        }
    } while (rc == 0 && last.next != NULL && s->list.count < q->max);
    s->list.truncated |= last.next != NULL;
    s3_page_free(&last);
    return rc;
}

/* ---- sealed names ---- */

/* Selects among the objects and folders of the folder that holds the prefix. */
static int list_folder(struct s3_client *client, struct selection *s,
                       struct err *err)
{
    const struct objects b = {
        .client = client, .bucket = s->query.bucket, .delimiter = "/"};
    const char *prefix = s->query.prefix;
    char *folder = mem_strndup(prefix, (size_t)(name_last(prefix) - prefix));
    char *stored = NULL;
    int rc = 0;

    /* A folder whose name is too long to seal holds nothing. */
    if (objects_stored_key(s->names, folder, &stored, NULL) == 0) {
        rc = objects_each_page(&b, stored, select_from, s, err);
    }
    free(stored);
    free(folder);
    return rc;
}

static int list_tree(struct s3_client *client, struct selection *all,
                     const char *prefix, struct err *err);

/* Adds the objects among the entries of @part, and those below its folders. */
static int descend(struct s3_client *client, struct selection *all,
                   const struct selection *part, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < part->list.count && rc == 0 && !all->list.truncated;
         i++) {
        struct meta_list_entry e = part->list.entries[i];

        if (e.is_prefix && strcmp(e.name, part->query.prefix) == 0) {
            rc = err_set(err, ERR_CORRUPT,
                         "the store lists a folder within itself");
        } else if (e.is_prefix) {
            rc = list_tree(client, all, e.name, err);
        } else if (all->list.count == all->query.max) {
            all->list.truncated = true;
        } else {
            e.name = mem_strdup(e.name);
            append(&all->list, &e);
        }
    }
    return rc;
}

/* The length of a key bounds the depth. */
static int list_tree(struct s3_client *client, struct selection *all,
                     const char *prefix, struct err *err)
{
    struct selection part = {
        .names = all->names, .query = all->query, .resumes = true};
    struct meta_list last = {0};
    int rc;

    part.query.prefix = prefix;
    part.query.max++; /* to see whether more follow */
    for (;;) {
        rc = list_folder(client, &part, err);
        if (rc == 0) {
            rc = descend(client, all, &part, err);
        }
        meta_list_free(&last);
        last = part.list;
        if (rc != 0 || !last.truncated || all->list.truncated) {
            break;
        }
        /* Some of its folders had nothing to add. */
        part.query.after = last.entries[last.count - 1].name;
        part.resumes = false;
        part.list = (struct meta_list){0};
    }
    meta_list_free(&last);
    return rc;
}

int plain_list(struct s3_client *client, const struct seal_names *names,
               const struct meta_list_query *q, struct meta_list *out,
               struct err *err)
{
    struct selection s = {.names = names, .query = *q};
    int rc;

    CHECK(q->max > 0);
    if (names == NULL) {
        rc = list_in_order(client, &s, err);
    } else if (strcmp(q->delimiter, "/") == 0) {
        rc = list_folder(client, &s, err);
    } else if (*q->delimiter == '\0') {
        rc = list_tree(client, &s, q->prefix, err);
    } else {
        rc = err_set(err, ERR_UNSUPPORTED,
                     "delimiter: with sealed names, it must be '/'");
    }
    if (rc == 0 && names != NULL && s.list.count == 0) {
        rc = names_key_check(client, q->bucket, names, err);
    }
    if (rc != 0) {
        meta_list_free(&s.list);
        return rc;
    }
    *out = s.list;
    return 0;
}
