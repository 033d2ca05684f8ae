#include "store/documents/copy_compare.h"

#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/text.h"

#define MD5_BYTES 16
#define OF_AN_OBJECT                                                         \
    (COPY_BYTES | COPY_ENCRYPTION | COPY_METADATA | COPY_TAGS | COPY_LOCKS | \
     COPY_TIME)

enum answer { EQUAL, DIFFERS, UNKNOWN };

static enum answer equal_if(bool same)
{
    return same ? EQUAL : DIFFERS;
}

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

/* ---- bytes ---- */

struct etag {
    const char *text; /* without quotes */
    size_t len;
    bool is_md5;
};

static struct etag etag_of(const struct copy_version *v)
{
    struct etag e = {.text = or_empty(v->etag)};
    uint8_t md5[MD5_BYTES];

    e.text += e.text[0] == '"';
    e.len = strcspn(e.text, "\"");
    e.is_md5 = !v->etag_is_opaque && text_unhex(e.text, e.len, md5, sizeof md5);
    return e;
}

static enum answer compare_bytes(const struct copy_terms *terms,
                                 const struct copy_version *source,
                                 const struct copy_version *copy)
{
    const struct etag a = etag_of(source), b = etag_of(copy);
    bool has_etags = a.len > 0 && b.len > 0;

    if (source->size_bytes != copy->size_bytes) {
        return DIFFERS;
    }
    if (source->digest != NULL && copy->digest != NULL &&
        text_ieq(source->digest_name, copy->digest_name)) {
        return equal_if(strcmp(source->digest, copy->digest) == 0);
    }
    if (source->size_bytes == 0 || (has_etags && a.len == b.len &&
                                    strncasecmp(a.text, b.text, a.len) == 0)) {
        return EQUAL;
    }
    if ((has_etags && terms->keeps_etags) || (a.is_md5 && b.is_md5)) {
        return DIFFERS;
    }
    return copy->is_confirmed ? EQUAL : UNKNOWN;
}

/* ---- tags ---- */

/* Another store's tags need not be valid in S3, so s3_tags.h cannot read them.
 * Returns the next byte of a key or value, or -1 at the end of either. */
static int next_byte(const char **at, const char *ends)
{
    const char *p = *at;
    uint8_t byte;

    if (*p == '\0' || strchr(ends, *p) != NULL) {
        return -1;
    }
    if (*p == '%' && p[1] != '\0' && text_unhex(p + 1, 2, &byte, 1)) {
        *at += 3;
        return byte;
    }
    *at += 1;
    return *p == '+' ? ' ' : (uint8_t)*p;
}

static bool skip_same(const char **a, const char **b, const char *ends)
{
    int byte;

    do {
        byte = next_byte(a, ends);
        if (byte != next_byte(b, ends)) {
            return false;
        }
    } while (byte >= 0);
    return true;
}

static bool is_same_tag(const char *a, const char *b)
{
    if (!skip_same(&a, &b, "=&")) {
        return false;
    }
    a += *a == '=';
    b += *b == '=';
    return skip_same(&a, &b, "&");
}

/* AWS adds such tags itself, and lets no client write them. */
static bool is_system_tag(const char *tag)
{
    for (const char *p = "aws:"; *p != '\0'; p++) {
        if (next_byte(&tag, "=&") != *p) {
            return false;
        }
    }
    return true;
}

static const char *next_tag(const char *tag)
{
    tag += strcspn(tag, "&");
    return tag + strspn(tag, "&");
}

static bool includes_tags(const char *all, const char *wanted)
{
    for (const char *w = or_empty(wanted); *w != '\0'; w = next_tag(w)) {
        const char *tag = or_empty(all);
        while (*tag != '\0' && !is_same_tag(tag, w)) {
            tag = next_tag(tag);
        }
        if (*tag == '\0' && !is_system_tag(w)) {
            return false;
        }
    }
    return true;
}

/* ---- one version ---- */

/* Some stores keep only whole seconds, here and in the times of versions. */
static bool is_weaker(const struct copy_version *a,
                      const struct copy_version *b)
{
    return a->lock < b->lock || a->retain_ms / 1000 < b->retain_ms / 1000;
}

static unsigned aspects_lacked(unsigned lacks)
{
    return ((lacks & S3_LACKS_TAGS) != 0 ? COPY_TAGS : 0) |
           ((lacks & S3_LACKS_LOCKS) != 0 ? COPY_LOCKS : 0);
}

/* What was read counts for more than a recorded lack, which may be outdated. */
static struct copy_version normalize(struct copy_version v, unsigned lacks,
                                     uint64_t now_ms)
{
    CHECK(v.digest == NULL || v.digest_name != NULL);
    if ((v.known & COPY_TAGS) == 0) {
        v.tags = NULL;
    }
    if ((v.known & COPY_HOLD) == 0) {
        v.hold = false;
    }
    if ((v.known & COPY_RETENTION) == 0 || v.lock == COPY_UNLOCKED ||
        v.retain_ms / 1000 <= now_ms / 1000) {
        v.lock = COPY_UNLOCKED;
        v.retain_ms = 0;
    }
    v.known |= (v.known & COPY_RETENTION) != 0 ? COPY_STRICTER : 0;
    v.known |= aspects_lacked(lacks);
    return v;
}

/* Returns true if no copy of @source can fall short in @aspect. */
static bool demands_nothing(const struct copy_version *source, unsigned aspect)
{
    return (aspect == COPY_ENCRYPTION && !source->is_encrypted) ||
           (aspect == COPY_RETENTION && source->lock == COPY_UNLOCKED);
}

static enum answer compare_aspect(const struct copy_terms *terms,
                                  const struct copy_version *source,
                                  const struct copy_version *copy,
                                  unsigned aspect)
{
    if ((source->known & aspect) != 0 && demands_nothing(source, aspect)) {
        return EQUAL;
    }
    if ((source->known & copy->known & aspect) == 0) {
        return UNKNOWN;
    }
    switch (aspect) {
        case COPY_BYTES:
            return compare_bytes(terms, source, copy);
        case COPY_ENCRYPTION:
            return equal_if(copy->is_encrypted);
        case COPY_METADATA:
            return equal_if(strcmp(or_empty(source->metadata),
                                   or_empty(copy->metadata)) == 0);
        case COPY_TAGS:
            return equal_if(includes_tags(copy->tags, source->tags) &&
                            includes_tags(source->tags, copy->tags));
        case COPY_RETENTION:
            return equal_if(!is_weaker(copy, source));
        case COPY_STRICTER:
            return equal_if(is_weaker(copy, source) ||
                            !is_weaker(source, copy));
        case COPY_HOLD:
            return equal_if(source->hold == copy->hold);
        default:
            CHECK(aspect == COPY_TIME);
            return equal_if(source->time_ms / 1000 == copy->time_ms / 1000);
    }
}

struct copy_result copy_compare_version(const struct copy_terms *terms,
                                        const struct copy_version *source,
                                        const struct copy_version *copy)
{
    unsigned aspects =
        terms->aspects & (source->is_marker ? COPY_TIME : OF_AN_OBJECT);
    struct copy_result r = {0};
    struct copy_version a, b;

    if (copy == NULL) {
        return (struct copy_result){.differs = terms->aspects & COPY_MISSING};
    }
    if (copy->is_marker != source->is_marker) {
        return (struct copy_result){.differs = terms->aspects & COPY_BYTES};
    }
    a = normalize(*source, terms->source_lacks, terms->now_ms);
    b = normalize(*copy, terms->target_lacks, terms->now_ms);
    for (unsigned aspect = 1; aspect <= aspects; aspect <<= 1) {
        if ((aspects & aspect) != 0) {
            enum answer answer = compare_aspect(terms, &a, &b, aspect);
            r.differs |= answer == DIFFERS ? aspect : 0;
            r.unknown |= answer == UNKNOWN ? aspect : 0;
        }
    }
    r.unsupported = r.differs & aspects_lacked(terms->target_lacks);
    return r;
}

/* ---- one key ---- */

/* Returns the version that a GET of the key gets, or NULL. */
static const struct copy_version *served(struct copy_key key)
{
    return key.count > 0 && !key.versions[0].is_marker ? key.versions : NULL;
}

static bool serve_the_same(struct copy_key source, struct copy_key target)
{
    const struct copy_version *a = served(source), *b = served(target);

    return a != NULL && b != NULL ? a->copy == b : a == b;
}

struct copy_result copy_compare(const struct copy_terms *terms,
                                struct copy_key source, struct copy_key target,
                                struct copy_result *each)
{
    const struct copy_version *older = NULL;
    struct copy_result all = {0};
    unsigned avoidable = 0;
    size_t copies = 0;

    for (size_t i = source.count; i-- > 0;) {
        const struct copy_version *v = &source.versions[i];
        struct copy_result r = copy_compare_version(terms, v, v->copy);
        if (v->copy != NULL) {
            CHECK(v->copy >= target.versions);
            CHECK(v->copy < target.versions + target.count);
            if (older != NULL && older < v->copy) {
                r.differs |= terms->aspects & COPY_ORDER;
            }
            older = v->copy;
            copies++;
        } else if ((terms->target_lacks & S3_LACKS_VERSIONS) != 0 &&
                   v != served(source)) {
            r.unsupported = r.differs;
        }
        all.differs |= r.differs;
        all.unknown |= r.unknown;
        avoidable |= r.differs & ~r.unsupported;
        if (each != NULL) {
            each[i] = r;
        }
    }
    all.unsupported = all.differs & ~avoidable;
    if (!serve_the_same(source, target)) {
        all.differs |= terms->aspects & COPY_CURRENT;
    }
    if (copies < target.count) {
        all.differs |= terms->aspects & COPY_EXTRA;
    }
    return all;
}

/* ---- words ---- */

static const struct wording {
    enum copy_aspect aspect;
    const char *name, *difference;
} wordings[] = {
    {COPY_MISSING, "versions", "a version is missing"},
    {COPY_BYTES, "bytes", "its size, ETag or checksum differs"},
    {COPY_CURRENT, "current version", "another version is current"},
    {COPY_ENCRYPTION, "encryption", "its copy is not encrypted"},
    {COPY_METADATA, "metadata", "its metadata differs"},
    {COPY_RETENTION, "retention", "its copy has a weaker retention"},
    {COPY_TAGS, "tags", "its tags differ"},
    {COPY_HOLD, "legal hold", "its legal hold differs"},
    {COPY_ORDER, "order", "the versions are in a different order"},
    {COPY_TIME, "time", "its time differs"},
    {COPY_STRICTER, "retention", "its copy has a stricter retention"},
    {COPY_EXTRA, "versions", "the other store has more versions"},
};

static const struct wording *gravest(unsigned aspects)
{
    const struct wording *w = wordings;

    CHECK(aspects != 0);
    CHECK(aspects < 2 * COPY_EXTRA);
    while ((aspects & w->aspect) == 0) {
        w++;
    }
    return w;
}

const char *copy_aspect_name(unsigned aspects)
{
    return gravest(aspects)->name;
}

const char *copy_difference_text(unsigned aspects)
{
    return gravest(aspects)->difference;
}
