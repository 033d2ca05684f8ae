#include "cli/move_versions.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "cli/transfer.h"
#include "cli/upload.h"
#include "client/s3_client.h"

/* ---- the versions of one store, key by key ---- */

struct walk {
    struct s3_client *client;
    const char *bucket;
    struct s3_versions page;
    size_t at; /* in the page */
    bool begun;
    bool may_lack; /* there may be no such bucket: it is as an empty one */
};

/* All versions of one key, the oldest last. */
struct key {
    struct s3_version *items;
    size_t count;
};

static void key_free(struct key *k)
{
    struct s3_versions v = {.items = k->items, .count = k->count};

    s3_versions_free(&v);
    memset(k, 0, sizeof *k);
}

/* The next version, which stays in the page; NULL: there is none. */
static int walk_peek(struct walk *w, struct s3_version **out, struct err *err)
{
    while (w->at == w->page.count && (!w->begun || w->page.next_key != NULL)) {
        struct s3_versions next = {0};
        const struct s3_list_versions l = {
            .bucket = w->bucket,
            .after_key = w->page.next_key,
            .after_version = w->page.next_version};
        int rc = s3_client_list_versions(w->client, &l, &next, err);
        if (rc == ERR_NO_BUCKET && w->may_lack) {
            rc = 0;
        }
        if (rc != 0) {
            return rc;
        }
        s3_versions_free(&w->page);
        w->page = next;
        w->at = 0;
        w->begun = true;
    }
    *out = w->at < w->page.count ? &w->page.items[w->at] : NULL;
    return 0;
}

/* Take the versions of the next key; none at the end. */
static int walk_key(struct walk *w, struct key *out, struct err *err)
{
    struct s3_version *v;
    int rc;

    memset(out, 0, sizeof *out);
    while ((rc = walk_peek(w, &v, err)) == 0 && v != NULL &&
           (out->count == 0 || strcmp(out->items[0].key, v->key) == 0)) {
        if ((out->count & (out->count - 1)) == 0) {
            size_t cap = out->count == 0 ? 1 : out->count * 2;
            out->items = mem_realloc(out->items, cap * sizeof *out->items);
        }
        out->items[out->count++] = *v;
        memset(v, 0, sizeof *v); /* it is ours now */
        w->at++;
    }
    return rc;
}

/* Take the versions of @key, and pass over what comes before. */
static int walk_to(struct walk *w, const char *key, struct key *out,
                   struct err *err)
{
    struct s3_version *v;
    int rc;

    memset(out, 0, sizeof *out);
    while ((rc = walk_peek(w, &v, err)) == 0 && v != NULL &&
           strcmp(v->key, key) < 0) {
        w->at++;
    }
    return rc == 0 && v != NULL && strcmp(v->key, key) == 0
               ? walk_key(w, out, err)
               : rc;
}

/* ---- one key ---- */

struct move {
    const struct move_source *from;
    const struct upload_options *to;
    pthread_mutex_t mutex;
    struct walk there, here;
    struct move_counts counts;
    int rc; /* of a listing */
    struct err err;
};

static char *mark_of(const struct s3_version *v)
{
    size_t len = strlen(v->etag);
    bool quoted = len >= 2 && v->etag[0] == '"';

    return mem_printf("%s/%llu/%.*s", v->version,
                      (unsigned long long)v->time_ms,
                      (int)(quoted ? len - 2 : len), v->etag + quoted);
}

/* The mark of a copy, or "" of what was put here; free(). */
static int read_mark(const struct move *m, const struct s3_version *copy,
                     char **out, struct err *err)
{
    struct s3_info info;
    const char *mark;
    int rc = s3_client_head_version(m->to->client, m->from->bucket, copy->key,
                                    copy->version, &info, err);

    if (rc == 0) {
        mark = http_response_header(&info.response, TRANSFER_MARK);
        *out = mem_strdup(mark != NULL ? mark : "");
        s3_info_free(&info);
    }
    return rc;
}

/* ETags differ also where an object was sent in other parts, or is encrypted:
 * then the mark tells. */
static int is_copy(const struct move *m, const struct s3_version *v,
                   const struct s3_version *copy, bool *out, struct err *err)
{
    char *expected, *mark;
    int rc;

    *out = v->is_marker == copy->is_marker && v->size == copy->size;
    if (!*out || v->is_marker || strcmp(v->etag, copy->etag) == 0) {
        return 0;
    }
    rc = read_mark(m, copy, &mark, err);
    if (rc == 0) {
        expected = mark_of(v);
        *out = strcmp(mark, expected) == 0;
        free(expected);
        free(mark);
    }
    return rc;
}

/* How many of the source's versions, from the oldest on, are here. */
static int count_copied(const struct move *m, const struct key *there,
                        const struct key *here, size_t *out, struct err *err)
{
    bool same = true;
    int rc = 0;

    for (*out = 0; *out < there->count && *out < here->count;) {
        rc = is_copy(m, &there->items[there->count - 1 - *out],
                     &here->items[here->count - 1 - *out], &same, err);
        if (rc != 0 || !same) {
            break;
        }
        ++*out;
    }
    return rc;
}

/* Without versions a copy may be replaced by what its source has become, but
 * nothing that was put here. */
static int may_replace(const struct move *m, const struct key *here, bool *out,
                       struct err *err)
{
    char *mark;
    int rc;

    *out = false;
    if (m->from->versioned || here->count != 1 || here->items[0].is_marker) {
        return 0;
    }
    rc = read_mark(m, &here->items[0], &mark, err);
    if (rc == 0) {
        *out = mark[0] != '\0';
        free(mark);
    }
    return rc;
}

static int copy_version(const struct move *m, const struct s3_version *v,
                        struct err *err)
{
    const struct move_source *f = m->from;
    char *mark;
    int rc;

    if (v->is_marker) {
        return s3_client_delete_object(m->to->client, f->bucket, v->key, err);
    }
    mark = mark_of(v);
    const struct transfer_source from = {
        .client = f->client,
        .bucket = f->bucket,
        .key = v->key,
        .version = f->versioned ? v->version : NULL,
        .with_lock = f->locked,
        .mark = mark};
    rc = transfer_object(m->to, &from, f->bucket, v->key, err);
    free(mark);
    return rc;
}

static int move_key(const struct move *m, const struct key *there,
                    const struct key *here, struct move_counts *out,
                    struct err *err)
{
    size_t done;
    bool replace = false;
    int rc = count_copied(m, there, here, &done, err);

    out->same += done;
    if (rc == 0 && done < there->count && done < here->count) {
        rc = may_replace(m, here, &replace, err);
        if (rc == 0 && !replace) {
            out->changed_here++;
            return err_set(
                err, ERR_EXISTS,
                "was changed in this store, so it was not overwritten");
        }
    }
    for (; rc == 0 && done < there->count; done++) {
        const struct s3_version *v = &there->items[there->count - 1 - done];
        rc = m->from->check ? 0 : copy_version(m, v, err);
        out->copied += rc == 0;
        out->bytes += rc == 0 ? v->size : 0;
    }
    out->failed += rc != 0;
    return rc;
}

/* ---- all ---- */

/* The next key of the source, and what is here of it. False: there is none. */
static bool next_key(struct move *m, struct key *there, struct key *here)
{
    pthread_mutex_lock(&m->mutex);
    memset(there, 0, sizeof *there);
    memset(here, 0, sizeof *here);
    if (m->rc == 0) {
        m->rc = walk_key(&m->there, there, &m->err);
    }
    if (m->rc == 0 && there->count > 0) {
        m->rc = walk_to(&m->here, there->items[0].key, here, &m->err);
    }
    pthread_mutex_unlock(&m->mutex);
    if (m->rc != 0) {
        key_free(there);
        key_free(here);
    }
    return there->count > 0;
}

static void add_counts(struct move_counts *sum, const struct move_counts *c)
{
    sum->same += c->same;
    sum->copied += c->copied;
    sum->bytes += c->bytes;
    sum->failed += c->failed;
    sum->changed_here += c->changed_here;
}

static void *move_keys(void *arg)
{
    struct move *m = arg;
    struct key there, here;

    while (next_key(m, &there, &here)) {
        struct move_counts counts = {0};
        struct err err = {{0}};
        int rc = move_key(m, &there, &here, &counts, &err);
        pthread_mutex_lock(&m->mutex);
        add_counts(&m->counts, &counts);
        if (rc != 0) {
            m->from->tell(m->from->bucket, there.items[0].key, rc, &err);
        }
        pthread_mutex_unlock(&m->mutex);
        key_free(&there);
        key_free(&here);
    }
    return NULL;
}

int move_versions(const struct move_source *from,
                  const struct upload_options *to, struct move_counts *out,
                  struct err *err)
{
    struct upload_options one = *to; /* keys are parallel, not their parts */
    struct move m = {.from = from,
                     .to = &one,
                     .there = {.client = from->client, .bucket = from->bucket},
                     .here = {.client = to->client,
                              .bucket = from->bucket,
                              .may_lack = from->check}};
    pthread_t threads[UPLOAD_PARALLEL_MAX];
    unsigned started = 0;

    one.parallel = 1;
    pthread_mutex_init(&m.mutex, NULL);
    while (started + 1 < to->parallel &&
           pthread_create(&threads[started], NULL, move_keys, &m) == 0) {
        started++;
    }
    move_keys(&m);
    for (unsigned i = 0; i < started; i++) {
        pthread_join(threads[i], NULL);
    }
    pthread_mutex_destroy(&m.mutex);
    s3_versions_free(&m.there.page);
    s3_versions_free(&m.here.page);
    *out = m.counts;
    if (m.rc != 0 && err != NULL) {
        *err = m.err;
    }
    return m.rc;
}
