#include "store/remotes/moves/move_facts.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_about.h"
#include "crypto/base64.h"
#include "meta/tables/objects/meta_lock.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_tags.h"

#define LOCK "x-amz-object-lock-"
#define CHECKSUM "x-amz-checksum-"
#define NO_TYPE "binary/octet-stream" /* what S3 shows if none was given */
#define COMPARED (COPY_METADATA | COPY_TAGS | COPY_LOCKS)
#define ATTRS_ROOM 1024 /* for the checksum and the data key */

/* A header that is repeated becomes one with commas. */
static void add_header(struct move_facts *f, const char *name,
                       const char *value)
{
    struct move_header *h;

    for (h = f->headers; h != NULL && h < f->headers + f->header_count; h++) {
        if (strcmp(h->name, name) == 0) {
            char *both = mem_printf("%s,%s", h->value, value);
            free(h->value);
            h->value = both;
            return;
        }
    }
    f->headers = mem_realloc(f->headers, (f->header_count + 1) * sizeof *h);
    f->headers[f->header_count++] =
        (struct move_header){mem_strdup(name), mem_strdup(value)};
}

static void add_lower(struct move_facts *f, const char *name, const char *value)
{
    enum digest_kind kind;

    if (s3_about_is_header(name) ||
        (strcmp(name, "content-type") == 0 && value[0] != '\0' &&
         strcmp(value, NO_TYPE) != 0)) {
        add_header(f, name, value);
    } else if (strcmp(name, "x-amz-tagging") == 0) {
        buf_clear(&f->tags);
        buf_str(&f->tags, value);
    } else if (strcmp(name, LOCK "mode") == 0) {
        f->lock = text_ieq(value, "COMPLIANCE")   ? META_LOCK_COMPLIANCE
                  : text_ieq(value, "GOVERNANCE") ? META_LOCK_GOVERNANCE
                                                  : META_LOCK_NONE;
    } else if (strcmp(name, LOCK "retain-until-date") == 0) {
        text_parse_iso8601(value, &f->retain_ms);
    } else if (strcmp(name, LOCK "legal-hold") == 0) {
        f->hold = text_ieq(value, "ON");
    } else if (strcmp(name, LOCK "event-hold") == 0) {
        f->has_event_hold = text_ieq(value, "ON");
    } else if (strcmp(name, "x-amz-server-side-encryption") == 0) {
        f->encrypted = true;
        f->etag_is_odd = strcmp(value, "AES256") != 0;
    } else if (strcmp(name, "x-amz-server-side-encryption-aws-kms-key-id") ==
                   0 &&
               f->kms_key == NULL) {
        f->kms_key = mem_strdup(value);
    } else if (strcmp(name, "x-amz-storage-class") == 0 && f->class == NULL &&
               strcmp(value, S3_CLASS_STANDARD) != 0) {
        f->class = mem_strdup(value);
    } else if (s3_checksum_kind(name, &kind) && f->checksum == NULL &&
               strlen(value) == BASE64_MAX(digest_size(kind)) - 1) {
        /* A checksum of the parts' checksums is longer, by "-N". */
        f->checksum_name = mem_strdup(name);
        f->checksum = mem_strdup(value);
    }
}

void move_facts_add(struct move_facts *f, const char *name, const char *value)
{
    char *lower = mem_strdup(name);

    text_lower(lower);
    add_lower(f, lower, value);
    free(lower);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct move_header *)a)->name,
                  ((const struct move_header *)b)->name);
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct s3_tag *)a)->key,
                  ((const struct s3_tag *)b)->key);
}

static int order_tags(struct buf *query, struct err *err)
{
    struct s3_tags tags = {0};

    if (query->len == 0) {
        return 0;
    }
    if (s3_tags_query((char *)query->data, S3_TAGS_OBJECT_MAX, &tags, err) !=
        S3_OK) {
        return err_wrap(err, ERR_BAD_INPUT, "its tags are not valid in S3");
    }
    if (tags.count > 1) {
        qsort(tags.list, tags.count, sizeof *tags.list, by_key);
    }
    buf_clear(query);
    s3_tags_write_query(&tags, query);
    s3_tags_free(&tags);
    return 0;
}

int move_facts_finish(struct move_facts *f, struct err *err)
{
    struct buf attrs = {0};
    size_t len;

    for (size_t i = 0; i < f->header_count; i++) {
        const struct move_header *h = &f->headers[i];
        if (text_has_control(h->value, strlen(h->value))) {
            return err_set(err, ERR_BAD_INPUT, "%.64s has a control character",
                           h->name);
        }
    }
    if (f->header_count > 1) {
        qsort(f->headers, f->header_count, sizeof *f->headers, by_name);
    }
    move_facts_attrs(f, &attrs);
    len = attrs.len;
    buf_free(&attrs);
    if (len > META_ATTRS_MAX - ATTRS_ROOM) {
        return err_set(err, ERR_BAD_INPUT, "its metadata has over %d bytes",
                       META_ATTRS_MAX - ATTRS_ROOM);
    }
    if (f->lock != META_LOCK_NONE && f->retain_ms == 0) {
        return err_set(err, ERR_BAD_INPUT, "its retention has no valid date");
    }
    f->retain_ms = f->lock != META_LOCK_NONE ? f->retain_ms : 0;
    f->had_system_tags = s3_about_drop_system_tags(&f->tags);
    return order_tags(&f->tags, err);
}

static bool add_attr(void *facts, const char *name, const char *value)
{
    add_lower(facts, name, value);
    return true;
}

int move_facts_of(const struct meta_object *o, struct move_facts *out,
                  struct err *err)
{
    struct meta_object own = *o;

    meta_lock_hide_rules(&own); /* the old store knows nothing of them */
    s3_attrs_each(o->attrs, o->attrs_len, add_attr, out);
    buf_append(&out->tags, o->tags, o->tags_len);
    out->lock = own.lock;
    out->retain_ms = own.retain_ms;
    out->hold = own.hold;
    return move_facts_finish(out, err);
}

void move_facts_free(struct move_facts *f)
{
    for (size_t i = 0; i < f->header_count; i++) {
        free(f->headers[i].name);
        free(f->headers[i].value);
    }
    free(f->headers);
    free(f->kms_key);
    free(f->class);
    free(f->checksum_name);
    free(f->checksum);
    buf_free(&f->tags);
    memset(f, 0, sizeof *f);
}

static void add_attrs(const struct move_facts *f, struct buf *out)
{
    for (size_t i = 0; i < f->header_count; i++) {
        s3_attrs_add(out, f->headers[i].name, f->headers[i].value);
    }
    if (f->checksum != NULL) {
        s3_attrs_add(out, f->checksum_name, f->checksum);
        s3_attrs_add(out, CHECKSUM "type", "FULL_OBJECT");
    }
}

void move_facts_attrs(const struct move_facts *f, struct buf *out)
{
    s3_attrs_begin(out);
    add_attrs(f, out);
}

static bool keep_own(void *out, const char *name, const char *value)
{
    if (!s3_about_is_header(name) && strcmp(name, "content-type") != 0 &&
        !text_starts(name, CHECKSUM)) {
        s3_attrs_add(out, name, value);
    }
    return true;
}

void move_facts_amend(const struct move_facts *f, const struct meta_object *o,
                      struct buf *out)
{
    s3_attrs_begin(out);
    s3_attrs_each(o->attrs, o->attrs_len, keep_own, out);
    add_attrs(f, out);
}

/* SeaweedFS 4.18 forgets an object's Content-Type when it locks the object, and
 * then shows this default. The copy keeps the type that the client has sent. */
static bool may_have_lost_type(const struct move_facts *f)
{
    for (size_t i = 0; i < f->header_count; i++) {
        if (strcmp(f->headers[i].name, "content-type") == 0) {
            return (f->hold || f->lock != META_LOCK_NONE) &&
                   strcmp(f->headers[i].value, "application/octet-stream") == 0;
        }
    }
    return false;
}

/* Gives what of @f can be compared with @there. The result borrows from @f and
 * from @metadata, which the caller frees. */
static struct copy_version as_version(const struct move_facts *f,
                                      const struct move_facts *there,
                                      struct buf *metadata)
{
    static const enum copy_lock locks[] = {
        [META_LOCK_NONE] = COPY_UNLOCKED,
        [META_LOCK_GOVERNANCE] = COPY_GOVERNANCE,
        [META_LOCK_COMPLIANCE] = COPY_COMPLIANCE};
    bool with_type = !may_have_lost_type(there);

    CHECK(f->lock < sizeof locks / sizeof *locks);
    for (size_t i = 0; i < f->header_count; i++) {
        if (with_type || strcmp(f->headers[i].name, "content-type") != 0) {
            buf_printf(metadata, "%s:%s\n", f->headers[i].name,
                       f->headers[i].value);
        }
    }
    if (there->checksum != NULL && f->checksum != NULL) {
        buf_printf(metadata, "%s:%s\n", f->checksum_name, f->checksum);
    }
    return (struct copy_version){.known = COMPARED,
                                 .metadata = (const char *)metadata->data,
                                 .tags = (const char *)f->tags.data,
                                 .lock = locks[f->lock],
                                 .retain_ms = f->retain_ms,
                                 .hold = f->hold};
}

unsigned move_facts_differ(const struct move_facts *there,
                           const struct move_facts *here)
{
    const struct copy_terms terms = {.aspects = COMPARED};
    struct buf text_there = {0}, text_here = {0};
    const struct copy_version source = as_version(there, there, &text_there);
    const struct copy_version copy = as_version(here, there, &text_here);
    const struct copy_result result =
        copy_compare_version(&terms, &source, &copy);

    CHECK(result.unknown == 0);
    buf_free(&text_there);
    buf_free(&text_here);
    return result.differs;
}
