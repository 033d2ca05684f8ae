/* Compares a new object with its source (store/documents/copy_compare.h).
 *
 * Many stores accept tags or a request for encryption, and ignore them. A move
 * checks each copy, because its source may be the only one that has them. Other
 * commands check only the tags, of one copy.
 */
#include <stdatomic.h>
#include <string.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/err.h"
#include "cli/files/copy.h"
#include "cli/frame/outcome.h"
#include "cli/frame/stores.h"
#include "client/s3_about.h"
#include "client/s3_head.h"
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
    if (rc != 0 ||
        strcmp(http_response_text(r, "server"), "godwit-edge") == 0) {
        return rc;
    }
    s->seen.known = COPY_BYTES | COPY_ENCRYPTION;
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
        s->seen.known = COPY_TAGS;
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
    int rc = (aspects & COPY_BYTES) != 0 ? read_head(s) : 0;

    s->seen.is_confirmed = true;
    if (rc == ERR_DENIED && (aspects & COPY_ENCRYPTION) != 0 &&
        target_try_encrypting(c->target, s->key, &s->seen.is_encrypted, NULL) ==
            0) {
        s->seen.known |= COPY_ENCRYPTION;
    }
    if ((aspects & COPY_TAGS) != 0) {
        read_tags(s);
    }
    return rc != ERR_NO_KEY;
}

static struct copy_result compare(const struct copy *c,
                                  const struct copy_pair *i, unsigned aspects)
{
    struct side source = {&c->from, i->from, .version = c->o->version};
    struct side copy = {&c->to, .key = i->to};
    struct copy_terms terms = {.aspects = aspects};
    struct copy_result result;
    bool exists;

    read_source(c, &source);
    if ((source.seen.known & COPY_TAGS) != 0 && source.seen.tags == NULL) {
        terms.aspects &= ~COPY_TAGS;
    }
    exists = read_copy(c, terms.aspects, &copy);
    result =
        copy_compare_version(&terms, &source.seen, exists ? &copy.seen : NULL);
    s3_info_free(&source.head);
    s3_info_free(&copy.head);
    s3_about_free(&source.tags);
    s3_about_free(&copy.tags);
    return result;
}

/* A Godwit refuses what it cannot keep. It can only lack tags that the source's
 * store did not show. */
static unsigned aspects_to_check(const struct copy *c, struct copy_sent sent)
{
    bool is_upload = c->direction == COPY_UP;
    bool has_tags = is_upload ? tags_of(c->o->about) != NULL : sent.tags;

    if (c->target->kind == REMOTE_GODWIT) {
        return c->o->move && !is_upload && !c->target->same_store && !has_tags
                   ? COPY_TAGS
                   : 0;
    }
    if (c->o->move) {
        return COPY_MISSING | COPY_BYTES | COPY_TAGS |
               (sent.encryption ? COPY_ENCRYPTION : 0);
    }
    return has_tags && !atomic_exchange(&c->target->checked_tags, true)
               ? COPY_TAGS
               : 0;
}

static int keep_source(const struct copy *c, unsigned aspects, struct err *err)
{
    if ((aspects & COPY_MISSING) != 0) {
        return err_set(
            err, ERR_IO,
            "copied, but not removed: s3://%s does not have the copy",
            c->to.bucket);
    }
    if ((aspects & COPY_BYTES) != 0) {
        return err_set(err, ERR_IO,
                       "copied, but not removed: it has changed meanwhile, or "
                       "its copy in s3://%s has other bytes",
                       c->to.bucket);
    }
    if ((aspects & COPY_ENCRYPTION) != 0) {
        return err_set(
            err, ERR_IO,
            "copied, but not removed: s3://%s may store the copy in the "
            "clear; --encryption target accepts that",
            c->to.bucket);
    }
    CHECK(aspects == COPY_TAGS);
    return err_set(err, ERR_IO,
                   "copied, but not removed: the copy in s3://%s lacks its "
                   "tags; to do without them, remove the source yourself",
                   c->to.bucket);
}

/* Each aspect gets one warning, however many objects it concerns. */
static void warn(const struct copy *c, struct copy_result r)
{
    unsigned fresh = r.differs | r.unknown;

    fresh &= ~atomic_fetch_or(&c->target->unconfirmed, fresh);
    for (unsigned aspect = 1; aspect <= fresh; aspect <<= 1) {
        if ((fresh & r.differs & aspect) != 0) {
            outcome_warn(c->outcome, "the copies in s3://%s lack their %s",
                         c->to.bucket, copy_aspect_name(aspect));
        } else if ((fresh & aspect) != 0 && c->o->move) {
            outcome_warn(
                c->outcome,
                "the %s of the copies in s3://%s could not be verified",
                copy_aspect_name(aspect), c->to.bucket);
        }
    }
}

int copy_confirm(const struct copy *c, const struct copy_pair *i,
                 struct copy_sent sent, struct err *err)
{
    unsigned aspects = aspects_to_check(c, sent), lost;
    struct copy_result result;

    CHECK(c->direction != COPY_DOWN);
    if (aspects == 0) {
        return 0;
    }
    result = compare(c, i, aspects);
    /* A copy that may be in the clear does not replace an encrypted source. */
    lost = result.differs | (result.unknown & COPY_ENCRYPTION);
    if (c->o->move && lost != 0) {
        return keep_source(c, lost, err);
    }
    warn(c, result);
    return 0;
}

bool copy_has_kept_tags(const struct target *t)
{
    return (atomic_load(&t->unconfirmed) & COPY_TAGS) == 0;
}
