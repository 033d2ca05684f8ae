/* Compares a new object with its source (store/documents/copy_compare.h).
 *
 * Many stores accept metadata, tags or a request for encryption, and ignore
 * them. A move checks each copy, because its source may be the only one that
 * has them. Other commands check only the first copy with tags, and the first
 * with each kind of metadata.
 */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/files/copy.h"
#include "cli/files/copy_rule.h"
#include "cli/frame/outcome.h"
#include "cli/frame/stores.h"
#include "client/s3_about.h"
#include "client/s3_head.h"
#include "policy/metadata.h"
#include "store/documents/copy_compare.h"

#define CRC64NVME "x-amz-checksum-crc64nvme"

/* The source or the copy. */
struct side {
    const struct copy_place *place;
    const char *key, *version;
    struct s3_info head;
    struct s3_about tags;
    struct copy_version seen; /* it points into the two fields above */
};

struct finding {
    struct copy_result result;
    char header[METADATA_NAME_MAX]; /* if COPY_METADATA differs */
};

static const char *tags_of(const struct s3_about *about)
{
    for (size_t i = 0; i < about->count; i++) {
        if (strcmp(about->headers[i].name, "x-amz-tagging") == 0) {
            return about->headers[i].value;
        }
    }
    return NULL;
}

static int read_head(struct side *s)
{
    const struct http_response *r = &s->head.response;
    int rc = s3_client_head_version(s->place->store->client, s->place->bucket,
                                    s->key, s->version, &s->head, NULL);

    /* A device's agent seals and redacts what it takes, as its rules say. */
    if (rc != 0 || s3_head_is_device(r)) {
        return rc;
    }
    s->seen.known = COPY_BYTES | COPY_ENCRYPTION | COPY_METADATA;
    s->seen.size_bytes = s->head.size;
    s->seen.etag = s->head.etag;
    if (!s3_head_echoes_upload(r)) {
        s->seen.is_encrypted =
            http_response_header(r, "x-amz-server-side-encryption") != NULL;
        s->seen.etag_is_opaque = s->seen.is_encrypted;
        s->seen.digest_name = CRC64NVME;
        s->seen.digest = s3_head_checksum(r, CRC64NVME);
    }
    return 0;
}

static void read_tags(struct side *s)
{
    struct err ignored = {{0}};
    int rc = s3_client_take_tags(s->place->store->client, s->place->bucket,
                                 s->key, s->version, &s->tags, &ignored);

    if (rc == 0 || rc == ERR_UNSUPPORTED) {
        s->seen.known |= COPY_TAGS;
        s->seen.tags = tags_of(&s->tags);
    }
}

/* Other stores count the tags only for a GET, or for those who may read them.
 */
static bool shows_no_tags(const struct http_response *head)
{
    return s3_head_echoes_upload(head) ||
           (s3_trial_offer(head) == REMOTE_GODWIT &&
            http_response_header(head, "x-amz-tagging-count") == NULL);
}

static void read_source(const struct copy *c, struct side *s)
{
    struct stat st;

    if (c->direction == COPY_UP) {
        s->seen.known = COPY_TAGS | COPY_METADATA;
        s->seen.tags = tags_of(c->o->about);
        if (stat(s->key, &st) == 0) {
            s->seen.known |= COPY_BYTES;
            s->seen.size_bytes = (uint64_t)st.st_size;
        }
    } else if (read_head(s) == 0 && shows_no_tags(&s->head.response)) {
        s->seen.known |= COPY_TAGS;
    } else {
        read_tags(s);
    }
}

/* Returns false if the target says that it has no such object. */
static bool read_copy(const struct copy *c, unsigned aspects, struct side *s)
{
    int rc = (aspects & (COPY_BYTES | COPY_METADATA)) != 0 ? read_head(s) : 0;

    if (rc == ERR_DENIED && (aspects & COPY_ENCRYPTION) != 0 &&
        target_try_encrypting(c->target, s->key, &s->seen.is_encrypted, NULL) ==
            0) {
        s->seen.known |= COPY_ENCRYPTION;
    }
    /* rclone has no tags, and would send the whole object in their place. */
    if (s3_head_echoes_upload(&s->head.response)) {
        s->seen.known |= COPY_TAGS;
    } else if ((aspects & COPY_TAGS) != 0) {
        read_tags(s);
    }
    return rc != ERR_NO_KEY;
}

/* Collects the metadata that the copy of @source is to have. */
static void collect_metadata(const struct copy *c, const struct side *source,
                             const char *key, struct s3_about *out)
{
    const char *type = c->o->content_type;

    if (c->direction == COPY_UP) {
        for (size_t n = 0; n < c->o->about->count; n++) {
            const struct http_header *h = &c->o->about->headers[n];
            if (s3_about_is_header(h->name)) {
                s3_about_add(out, h->name, mem_strdup(h->value));
            }
        }
    } else {
        s3_about_take(&source->head.response, out);
        type = type != NULL ? type : source->head.content_type;
    }
    /* A store may give the marker of a folder a type of its own. */
    if (type != NULL && !text_ends(key, "/")) {
        s3_about_add(out, "content-type", mem_strdup(type));
    }
}

static const char *value_in_copy(const struct side *copy, const char *name)
{
    char *escaped = metadata_escape(name);
    const char *value = http_response_header(&copy->head.response, escaped);

    free(escaped);
    return value != NULL ? value
                         : http_response_header(&copy->head.response, name);
}

/* The copy may have more metadata than its source, but no less. The name of a
 * header that it lacks goes into @out. */
static void compare_metadata(const struct copy *c, const struct side *source,
                             const struct side *copy, struct finding *out)
{
    bool is_read = (copy->seen.known & COPY_METADATA) != 0;
    struct s3_about wanted = {.count = 0};

    if ((source->seen.known & COPY_METADATA) == 0) {
        out->result.unknown |= COPY_METADATA;
        return;
    }
    collect_metadata(c, source, copy->key, &wanted);
    for (size_t n = 0; n < wanted.count; n++) {
        const struct http_header *h = &wanted.headers[n];
        enum header_verdict verdict =
            copy_rule_header(h, value_in_copy(copy, h->name));

        if (verdict == HEADER_LOST && is_read) {
            out->result.differs |= COPY_METADATA;
            snprintf(out->header, sizeof out->header, "%s", h->name);
        } else if (verdict != HEADER_KEPT) {
            out->result.unknown |= COPY_METADATA;
        }
    }
    s3_about_free(&wanted);
}

static struct finding compare(const struct copy *c, const struct copy_pair *i,
                              unsigned aspects)
{
    struct side source = {&c->from, i->from, .version = c->o->version};
    struct side copy = {&c->to, .key = i->to};
    struct copy_terms terms = {.aspects = aspects};
    struct finding found = {.header = ""};
    bool exists;

    read_source(c, &source);
    if ((source.seen.known & COPY_TAGS) != 0 && source.seen.tags == NULL) {
        terms.aspects &= ~COPY_TAGS;
    }
    exists = read_copy(c, terms.aspects, &copy);
    /* The store has confirmed the upload, but a rival may have come after it.
     */
    copy.seen.is_confirmed = !i->has_rival;
    terms.aspects &= ~COPY_METADATA;
    found.result =
        copy_compare_version(&terms, &source.seen, exists ? &copy.seen : NULL);
    if (exists && (aspects & COPY_METADATA) != 0) {
        compare_metadata(c, &source, &copy, &found);
    }
    s3_info_free(&source.head);
    s3_info_free(&copy.head);
    s3_about_free(&source.tags);
    s3_about_free(&copy.tags);
    return found;
}

/* A Godwit refuses what it cannot keep. It can only lack tags that the source's
 * store did not show, or that the source has got during the transfer. */
static unsigned aspects_to_check(const struct copy *c, struct copy_sent sent)
{
    bool is_upload = c->direction == COPY_UP;
    bool has_tags = is_upload ? tags_of(c->o->about) != NULL : sent.tags;
    unsigned aspects = 0;

    if (c->target->kind == REMOTE_GODWIT) {
        return c->o->move && !is_upload && !c->target->same_store ? COPY_TAGS
                                                                  : 0;
    }
    if (c->o->move) {
        return COPY_MISSING | COPY_BYTES | COPY_METADATA | COPY_TAGS |
               (sent.encryption ? COPY_ENCRYPTION : 0);
    }
    if (has_tags && !atomic_exchange(&c->target->checked_tags, true)) {
        aspects |= COPY_TAGS;
    }
    if ((sent.header_kinds & ~atomic_fetch_or(&c->target->checked_headers,
                                              sent.header_kinds)) != 0) {
        aspects |= COPY_METADATA;
    }
    return aspects;
}

static int keep_source(const struct copy *c, const struct copy_pair *i,
                       enum move_verdict verdict, const char *header,
                       struct err *err)
{
    const char *bucket = c->to.bucket;

    switch (verdict) {
        case MOVE_KEEP_MISSING:
            return err_set(err, ERR_IO, "s3://%s does not have the copy",
                           bucket);
        case MOVE_KEEP_UNLISTED:
            return err_set(err, ERR_IO, "s3://%s does not list %s", bucket,
                           i->to);
        case MOVE_KEEP_BYTES:
            return err_set(err, ERR_IO,
                           "it has changed meanwhile, or its copy in s3://%s "
                           "has other bytes",
                           bucket);
        case MOVE_KEEP_RIVAL:
            return err_set(
                err, ERR_IO,
                "a copy that s3://%s does not list may have replaced "
                "this one; repeat the command",
                bucket);
        case MOVE_KEEP_ENCRYPTION:
            return err_set(err, ERR_IO,
                           "s3://%s may store the copy in the clear; "
                           "--encryption target accepts that",
                           bucket);
        case MOVE_KEEP_METADATA:
            return err_set(err, ERR_IO,
                           "the copy in s3://%s lacks its %s; to do without "
                           "that, remove the source yourself",
                           bucket, header);
        default:
            CHECK(verdict == MOVE_KEEP_TAGS);
            return err_set(err, ERR_IO,
                           "the copy in s3://%s lacks its tags; to do without "
                           "them, remove the source yourself",
                           bucket);
    }
}

/* Each aspect gets one warning, however many objects it concerns. */
static void warn(const struct copy *c, const struct finding *found)
{
    const struct copy_result r = found->result;
    unsigned fresh = r.differs | r.unknown;

    fresh &= ~atomic_fetch_or(&c->target->unconfirmed, fresh);
    for (unsigned aspect = 1; aspect <= fresh; aspect <<= 1) {
        if ((fresh & r.differs & aspect) != 0) {
            outcome_warn(c->outcome, "the copies in s3://%s lack their %s",
                         c->to.bucket,
                         aspect == COPY_METADATA ? found->header
                                                 : copy_aspect_name(aspect));
        } else if ((fresh & aspect) != 0 && c->o->move) {
            outcome_warn(
                c->outcome,
                "the %s of the copies in s3://%s could not be verified",
                copy_aspect_name(aspect), c->to.bucket);
        }
    }
}

int copy_confirm(const struct copy *c, const struct copy_pair *i,
                 struct err *err)
{
    unsigned aspects = aspects_to_check(c, i->sent);
    enum move_verdict verdict;
    struct finding found;

    CHECK(c->direction != COPY_DOWN);
    if (aspects == 0) {
        return 0;
    }
    found = compare(c, i, aspects);
    verdict =
        copy_rule_remove((struct move_evidence){.name = i->spelling,
                                                .has_rival = i->has_rival,
                                                .compared = found.result});
    if (c->o->move && verdict != MOVE_REMOVE) {
        keep_source(c, i, verdict, found.header, err);
        return err_wrap(err, ERR_IO, "copied, but not removed");
    }
    warn(c, &found);
    return 0;
}

const char *copy_what_was_kept(const struct target *t)
{
    switch (atomic_load(&t->unconfirmed) & (COPY_METADATA | COPY_TAGS)) {
        case 0:
            return "metadata and tags were";
        case COPY_TAGS:
            return "metadata was";
        case COPY_METADATA:
            return "tags were";
        default:
            return "the bytes were";
    }
}
