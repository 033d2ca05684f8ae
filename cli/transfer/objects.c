#include "cli/transfer/objects.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/outcome.h"
#include "cli/transfer/filter.h"
#include "cli/transfer/unseal.h"
#include "crypto/seal/seal_name.h"

int objects_stored_key(const struct seal_names *names, const char *key,
                       char **out, struct err *err)
{
    if (names != NULL) {
        return unseal_name(names, key, out, err);
    }
    *out = mem_strdup(key);
    return 0;
}

char *objects_plain_key(const struct seal_names *names, const char *key)
{
    struct buf b = {0};
    char *plain = NULL;

    if (names == NULL) {
        return mem_strdup(key);
    }
    if (seal_name_open(names, key, strlen(key), &b, NULL) == 0) {
        plain = mem_strndup(b.len > 0 ? (const char *)b.data : "", b.len);
    }
    buf_free(&b);
    return plain;
}

int objects_check_version(const char *version, bool single, struct err *err)
{
    /* MinIO takes an empty id for none. */
    return version == NULL || (single && version[0] != '\0')
               ? 0
               : err_set(err, ERR_BAD_INPUT, "--version-id: %s",
                         single ? "is empty" : "requires exactly one object");
}

bool objects_is_mark(const struct s3_object *o)
{
    return o->size == 0 && text_ends(o->key, "/");
}

/* ---- listing ---- */

/* A move must not remove an object that --where may have meant to spare. */
static int check_certain(const struct json_node *page, struct err *err)
{
    ANSWER_EACH (item, page, "objects") {
        if (answer_bool(item, "uncertain?")) {
            return err_set(err, ERR_DENIED,
                           "%s: not moved, and the move stops: --where asks "
                           "for tags or metadata that you may not read",
                           answer_text(item, "key"));
        }
    }
    return 0;
}

/* Like s3_client_list_objects, for the objects that match --where. */
static int find_objects(const struct objects *b, const struct s3_list *l,
                        struct s3_page *out, struct err *err)
{
    char *path = mem_printf("/%s", l->bucket);
    struct answer a = {0};
    int rc = answer_ask(
        b->client, "GET", path,
        STRINGS("query", b->where, "prefix", l->prefix, "continuation-token",
                l->token, "max-keys", l->max_keys == 1 ? "1" : NULL),
        &a, err);

    if (rc == 0 && a.root == NULL) {
        rc = err_set(err, ERR_UNSUPPORTED,
                     "--where: this store cannot find objects");
    } else if (rc == 0 && b->moves) {
        rc = check_certain(a.root, err);
    }
    if (rc == 0) {
        const char *next = answer_text(a.root, "next?");
        *out = (struct s3_page){
            .objects = mem_calloc(answer_list(a.root, "objects")->count + 1,
                                  sizeof *out->objects),
            .next = *next != '\0' ? mem_strdup(next) : NULL};
        ANSWER_EACH (item, a.root, "objects") {
            struct s3_object *o = &out->objects[out->object_count++];
            o->key = mem_strdup(answer_text(item, "key"));
            o->etag = mem_printf("\"%s\"", answer_text(item, "etag"));
            o->size = answer_u64(item, "size");
            text_parse_iso8601(answer_text(item, "modified"), &o->time_ms);
        }
    }
    answer_free(&a);
    free(path);
    return rc;
}

int objects_match_again(const struct objects *b, const char *key,
                        struct s3_page *out, struct err *err)
{
    const struct s3_list l = {
        .bucket = b->bucket, .prefix = key, .max_keys = 1};
    int rc = find_objects(b, &l, out, err);

    if (rc == 0 &&
        (out->object_count == 0 || strcmp(out->objects[0].key, key) != 0)) {
        return err_set(err, ERR_NO_KEY, "it no longer matches --where");
    }
    return rc;
}

int objects_each_page(const struct objects *b, const char *prefix,
                      int (*fn)(void *arg, const struct s3_page *p,
                                struct err *err),
                      void *arg, struct err *err)
{
    struct s3_page last = {0};
    int rc;

    do {
        struct s3_list l = {.bucket = b->bucket,
                            .prefix = prefix,
                            .delimiter = b->delimiter,
                            .token = last.next};
        struct s3_page p = {0};
        rc = b->where != NULL ? find_objects(b, &l, &p, err)
                              : s3_client_list_objects(b->client, &l, &p, err);
        s3_page_free(&last);
        last = p;
        rc = rc != 0 ? rc : fn(arg, &last, err);
    } while (rc == 0 && last.next != NULL);
    s3_page_free(&last);
    return rc;
}

int objects_each_version_page(const struct objects *b, const char *prefix,
                              int (*fn)(void *arg, const struct s3_versions *v,
                                        struct err *err),
                              void *arg, struct err *err)
{
    struct s3_versions last = {0};
    int rc;

    do {
        struct s3_list_versions l = {.bucket = b->bucket,
                                     .prefix = prefix,
                                     .after_key = last.next_key,
                                     .after_version = last.next_version};
        struct s3_versions v = {0};
        rc = s3_client_list_versions(b->client, &l, &v, err);
        s3_versions_free(&last);
        last = v;
        rc = rc != 0 ? rc : fn(arg, &last, err);
    } while (rc == 0 && last.next_key != NULL);
    s3_versions_free(&last);
    return rc;
}

char *objects_folder_instead(const char *prefix, int rc)
{
    return rc == ERR_DENIED && prefix[0] != '\0' && !text_ends(prefix, "/")
               ? mem_printf("%s/", prefix)
               : NULL;
}

int objects_peek(const struct objects *b, const char *prefix, bool *any,
                 bool *itself, struct err *err)
{
    struct s3_list l = {.bucket = b->bucket, .prefix = prefix, .max_keys = 1};
    struct s3_page p = {0};
    int rc = s3_client_list_objects(b->client, &l, &p, err);

    if (rc == 0) {
        *any = p.object_count > 0;
        *itself = *any && strcmp(p.objects[0].key, prefix) == 0;
    }
    s3_page_free(&p);
    return rc;
}

int objects_find(const struct objects *b, const char *key, struct err *err)
{
    int refusal = s3_client_head_object(b->client, b->bucket, key, NULL, err);
    struct err why = {{0}};
    bool any, itself;
    int rc;

    if (refusal != ERR_DENIED && refusal != ERR_BAD_INPUT) {
        return refusal;
    }
    rc = objects_peek(b, key, &any, &itself, &why);
    if (rc == ERR_DENIED || rc == ERR_BAD_INPUT) {
        return refusal;
    }
    if (rc != 0) {
        return err_set(err, rc, "%s", why.text);
    }
    return itself ? 0 : err_set(err, ERR_NO_KEY, "no such key");
}

int objects_look(const struct objects *b, const char *key, enum presence *out,
                 struct err *err)
{
    int rc = objects_find(b, key, err);

    switch (rc) {
        case 0:
            *out = PRESENCE_PRESENT;
            return 0;
        case ERR_NO_KEY:
            *out = PRESENCE_ABSENT;
            return 0;
        case ERR_DENIED:
            *out = PRESENCE_DENIED;
            return 0;
        default:
            return rc;
    }
}

/* ---- removing ---- */

/* The keys of one DeleteObjects request. */
struct batch {
    const struct objects *b;
    const char *keys[S3_CLIENT_DELETE_MAX];
    bool refused[S3_CLIENT_DELETE_MAX];
    size_t count;
};

/* @why is NULL if the object was removed. */
static void tell(const struct objects *b, const char *key, const char *why)
{
    char *plain = objects_plain_key(b->names, key);
    const char *name = plain != NULL ? plain : key;
    struct err err;

    if (why == NULL) {
        outcome_deleted(b->outcome, b->bucket, name, NULL);
    } else {
        outcome_failed(b->outcome,
                       err_set(&err, ERR_DENIED, "%s: %s", name, why), &err);
    }
    free(plain);
}

static void on_refused(void *arg, const char *key, const char *why)
{
    struct batch *batch = arg;

    for (size_t i = 0; i < batch->count; i++) {
        batch->refused[i] |= strcmp(batch->keys[i], key) == 0;
    }
    tell(batch->b, key, why);
}

/* Returns an error only if it is not one of this key alone. */
static int remove_alone(const struct objects *b, const char *key,
                        struct err *err)
{
    struct err why = {{0}};
    int rc = s3_client_delete_object(b->client, b->bucket, key, &why);

    if (rc != 0 && rc != ERR_DENIED && rc != ERR_RETAINED &&
        rc != ERR_BAD_INPUT && rc != ERR_LIMIT) {
        return err_set(err, rc, "%s", why.text);
    }
    tell(b, key, rc != 0 ? why.text : NULL);
    return 0;
}

static int send_batch(struct batch *batch, struct err *err)
{
    const struct objects *b = batch->b;
    size_t failures;
    bool alone;
    int rc = 0;

    if (batch->count > 0 && !b->outcome->dry_run) {
        rc = s3_client_delete_objects(b->client, b->bucket, batch->keys,
                                      batch->count, on_refused, batch,
                                      &failures, err);
    }
    /* A store may refuse the whole request because of one key. */
    alone = rc == ERR_BAD_INPUT;
    rc = alone ? 0 : rc;
    for (size_t i = 0; rc == 0 && i < batch->count; i++) {
        if (alone) {
            rc = remove_alone(b, batch->keys[i], err);
        } else if (!batch->refused[i]) {
            tell(b, batch->keys[i], NULL);
        }
    }
    *batch = (struct batch){.b = b};
    return rc;
}

/* XML 1.0 cannot write most control bytes, U+FFFE and U+FFFF. */
static bool fits_xml(const char *key)
{
    if (!text_utf8(key, strlen(key)) || strstr(key, "\xef\xbf\xbe") != NULL ||
        strstr(key, "\xef\xbf\xbf") != NULL) {
        return false;
    }
    for (; *key != '\0'; key++) {
        if ((unsigned char)*key < ' ' && strchr("\t\n\r", *key) == NULL) {
            return false;
        }
    }
    return true;
}

int objects_remove(const struct objects *b, const char *const *keys,
                   size_t count, struct err *err)
{
    struct batch batch = {.b = b};
    int rc = 0;

    for (size_t i = 0; i < count && rc == 0; i++) {
        if (fits_xml(keys[i]) || b->outcome->dry_run) {
            batch.keys[batch.count++] = keys[i];
        } else {
            rc = remove_alone(b, keys[i], err);
        }
        if (rc == 0 && batch.count == S3_CLIENT_DELETE_MAX) {
            rc = send_batch(&batch, err);
        }
    }
    return rc != 0 ? rc : send_batch(&batch, err);
}

bool objects_remove_versions_at_once(const struct objects *b,
                                     const struct s3_versions *v)
{
    if (b->outcome->dry_run || v->count == 0 ||
        v->count > S3_CLIENT_DELETE_MAX) {
        return false;
    }
    for (size_t i = 0; i < v->count; i++) {
        if (!fits_xml(v->items[i].key)) {
            return false;
        }
    }
    if (s3_client_delete_versions(b->client, b->bucket, v, nullptr) != 0) {
        return false;
    }
    for (size_t i = 0; i < v->count; i++) {
        outcome_deleted(b->outcome, b->bucket, v->items[i].key,
                        v->items[i].version);
    }
    return true;
}

struct removal {
    const struct objects *b;
    const char *prefix;
    const struct filter *filter;
};

/* Hashes and UUIDs have the form of sealed names too, but only one case. */
static bool looks_sealed(const char *name)
{
    return seal_name_formed(name, strlen(name)) &&
           strpbrk(name, "abcdefghijklmnopqrstuvwxyz") != NULL &&
           strpbrk(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != NULL;
}

static bool is_to_remove(const struct removal *r, const char *key)
{
    const char *name = key + strlen(r->prefix);
    struct err why;

    if (!filter_selects(r->filter, name) ||
        filter_spares(r->filter, name, r->b->outcome)) {
        return false;
    }
    if (!filter_only_excludes(r->filter) || !looks_sealed(name)) {
        return true;
    }
    err_set(&why, ERR_DENIED,
            "s3://%s/%s: not removed: its name looks sealed, so --exclude "
            "cannot tell whether to keep it",
            r->b->bucket, key);
    outcome_failed(r->b->outcome, ERR_DENIED, &why);
    return false;
}

static int remove_page(void *arg, const struct s3_page *p, struct err *err)
{
    const struct removal *r = arg;
    const char **keys = mem_calloc(p->object_count + 1, sizeof *keys);
    size_t count = 0;
    int rc;

    for (size_t i = 0; i < p->object_count; i++) {
        const char *key = p->objects[i].key;
        if (text_starts(key, r->prefix) && is_to_remove(r, key)) {
            keys[count++] = key;
        }
    }
    rc = objects_remove(r->b, keys, count, err);
    free(keys);
    return rc;
}

int objects_remove_below(const struct objects *b, const char *prefix,
                         const struct filter *filter, struct err *err)
{
    struct removal r = {b, prefix, filter};
    uint64_t before = b->outcome->failed;
    int rc = objects_each_page(b, prefix, remove_page, &r, err);

    if (rc == 0 && b->outcome->failed > before) {
        rc = err_set(err, ERR_DENIED, "%llu objects were not removed",
                     (unsigned long long)(b->outcome->failed - before));
    }
    return rc;
}

int objects_remove_unchanged(const struct objects *b,
                             const struct s3_object *seen, struct err *err)
{
    struct s3_info now;
    /* Some stores ignore If-Match on a DELETE, and an ETag does not cover the
     * metadata. */
    int rc = s3_client_head_object(b->client, b->bucket, seen->key, &now, err);

    if (rc != 0) {
        return rc;
    }
    if (seen->etag == NULL || seen->etag[0] == '\0') {
        rc = err_set(err, ERR_UNSUPPORTED, "the store gave no ETag for it");
    } else if (strcmp(now.etag, seen->etag) != 0 ||
               now.time_ms / 1000 != seen->time_ms / 1000) {
        rc = ERR_PRECONDITION;
    } else {
        rc = s3_client_delete_matching(b->client, b->bucket, seen->key,
                                       seen->etag, err);
    }
    s3_info_free(&now);
    return rc == ERR_PRECONDITION ? err_set(err, rc, "has changed meanwhile")
                                  : rc;
}

int objects_check_unlocked(const struct s3_info *info, struct err *err)
{
    uint64_t until_ms = 0;
    char until[40];

    if (strcmp(
            http_response_text(&info->response, "x-amz-object-lock-legal-hold"),
            "ON") == 0) {
        return err_set(err, ERR_RETAINED, "is under a legal hold");
    }
    text_parse_iso8601(
        http_response_text(&info->response,
                           "x-amz-object-lock-retain-until-date"),
        &until_ms);
    return until_ms <= clock_real_ms()
               ? 0
               : err_set(err, ERR_RETAINED,
                         "is under %s retention until %s UTC",
                         http_response_text(&info->response,
                                            "x-amz-object-lock-mode"),
                         cli_time(until_ms, until));
}
