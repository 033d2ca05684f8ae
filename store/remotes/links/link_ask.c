/* The requests with which a check finds out about the remote (link_compare.h).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_about.h"
#include "client/xml_walk.h"
#include "meta/tables/replication/meta_link.h"
#include "policy/metadata.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_replication.h"
#include "store/remotes/links/link_compare.h"
#include "store/remotes/links/link_fate.h"
#include "store/remotes/links/link_internal.h"
#include "store/remotes/links/link_parts.h"

/* Some stores say so with an empty document. Another document proves nothing.
 */
static bool says_no_rules(const char *document)
{
    return document[0] == '\0' || (strstr(document, "<Lifecycle") != NULL &&
                                   strstr(document, "<Rule") == NULL);
}

int link_ask_lifecycle(struct link_comparison *c, struct err *err)
{
    const struct link_transfer *t = &c->transfer;
    char *document = NULL;
    int rc = s3_client_get_document(t->client, t->rules->bucket, "lifecycle",
                                    &document, err);

    if (rc == 0 && !says_no_rules(document) &&
        s3_lifecycle_read(document, strlen(document), &c->lifecycle, err) !=
            S3_OK) {
        rc = ERR_BAD_INPUT;
    }
    free(document);
    c->lifecycle_unknown = rc == ERR_DENIED || rc == ERR_BAD_INPUT;
    if (c->lifecycle_unknown) {
        log_errf(LOG_WARN,
                 "the check of a link cannot read the remote's lifecycle rules",
                 "%s: %s", t->bucket, err->text);
    }
    return c->lifecycle_unknown || rc == ERR_NOT_FOUND || rc == ERR_UNSUPPORTED
               ? 0
               : rc;
}

/* ---- a plain store's replicas ---- */

int link_list_key(const struct link_transfer *t, struct s3_versions *all,
                  struct err *err)
{
    struct s3_versions page = {.count = 0};
    bool more = true;
    int rc = 0;

    while (rc == 0 && more &&
           (rc = link_next_versions(t, &page, &more, err)) == 0) {
        s3_versions_interleave(&page);
        all->items = mem_realloc(
            all->items, (all->count + page.count + 1) * sizeof *all->items);
        for (size_t i = 0; i < page.count; i++) {
            if (strcmp(page.items[i].key, t->owed->key) == 0) {
                all->items[all->count++] = page.items[i];
                page.items[i] = (struct s3_version){.key = NULL};
            }
        }
        if (all->count > LINK_PAIRS_MAX) {
            rc = err_set(err, ERR_LIMIT, "the key has more than %d versions",
                         LINK_PAIRS_MAX);
        }
    }
    s3_versions_free(&page);
    return rc;
}

static int pair_by_source(const struct link_transfer *t, struct link_pairs *p,
                          size_t j, struct err *err)
{
    struct s3_info info;
    const char *source;
    int rc = s3_client_head_version(t->client, t->rules->bucket, t->owed->key,
                                    p->there.items[j].version, &info, err);

    if (rc != 0) {
        return rc == ERR_NO_KEY ? 0 : rc;
    }
    source = http_response_text(&info.response, LINK_SOURCE);
    for (size_t i = 0; i < p->here.count; i++) {
        const struct meta_list_entry *e = &p->here.entries[i];
        if (p->replica[i] == NULL && !e->is_marker &&
            (link_plain_is_source(t, source, e->version, e->modified_ms) ||
             (e->is_replica &&
              link_plain_is_original(&info, p->there.items[j].version,
                                     e->version, e->modified_ms)))) {
            link_pairs_join(p, i, j);
            break;
        }
    }
    s3_info_free(&info);
    return 0;
}

int link_ask_sources(struct link_comparison *c, struct link_pairs *p,
                     struct err *err)
{
    int rc;

    s3_versions_free(&p->there);
    p->there = (struct s3_versions){.count = 0};
    rc = link_list_key(&c->transfer, &p->there, err);
    link_pairs_reset(p);
    for (size_t j = 0; j < p->there.count && rc == 0; j++) {
        if (!p->there.items[j].is_marker) {
            rc = pair_by_source(&c->transfer, p, j, err);
        }
    }
    return rc;
}

/* ---- a version that is not listed ---- */

static bool add_metadata(void *out, const char *name, const char *value)
{
    if (text_starts(name, METADATA_HEADER)) {
        s3_attrs_add(out, name, value);
    }
    return true;
}

/* The body has the version's metadata, by which erasures can select. */
static int ask_godwit(struct link_comparison *c, const struct meta_object *o,
                      const char *const *pairs, enum meta_fate *out,
                      struct err *err)
{
    struct buf body = {0}, answer = {0};
    int rc;

    s3_attrs_begin(&body);
    s3_attrs_each(o->attrs, o->attrs_len, add_metadata, &body);
    rc = link_site_ask(&c->transfer, o, pairs, &body, &answer, err);
    if (rc == 0 && !link_fate_parse(answer.data, answer.len, out)) {
        rc = err_set(err, ERR_CORRUPT,
                     "the remote does not answer like a Godwit server");
    }
    buf_free(&body);
    buf_free(&answer);
    return rc;
}

int link_ask_fate(struct link_comparison *c, const struct meta_object *o,
                  const struct link_place *place, enum meta_fate *out,
                  struct err *err)
{
    const char *pairs[] = {REPLICA_SUBRESOURCE,
                           "fate",
                           "proof",
                           "1",
                           "since",
                           DECIMAL(place != NULL ? place->since_ms : 0),
                           "newer",
                           DECIMAL(place != NULL ? place->newer : 0),
                           "newer-markers",
                           DECIMAL(place != NULL ? place->markers : 0),
                           "marker",
                           o->is_marker ? "1" : "0",
                           NULL};
    bool known = false;
    int rc = 0;

    if (c->remote.kind == REMOTE_GODWIT) {
        if (place == NULL) {
            pairs[4] = NULL; /* from "since" on */
        }
        return ask_godwit(c, o, pairs, out, err);
    }
    /* MinIO can have objects that it does not list. It would answer for another
     * key if this one is unusual. */
    if (c->remote.kind == REMOTE_MINIO &&
        !link_minio_lacks_key(c->transfer.owed->key)) {
        rc = link_minio_knows(&c->transfer, o, &known, err);
    }
    *out = known ? META_FATE_PRESENT : META_FATE_FORGOTTEN;
    return rc;
}

int link_ask_to_expect(struct link_comparison *c, const struct meta_object *o,
                       struct err *err)
{
    const char *const pairs[] = {REPLICA_SUBRESOURCE, "expect", NULL};
    enum meta_fate fate;

    return ask_godwit(c, o, pairs, &fate, err);
}

/* ---- a version that is listed ---- */

static int compare_content(const struct link_comparison *c,
                           const struct meta_list_entry *e,
                           const struct s3_info *info)
{
    const struct link_content content = {e->size_bytes, e->etag, e->attrs,
                                         e->attrs_len, e->is_replica};
    const char *source = http_response_text(&info->response, LINK_SOURCE);
    enum link_replica_origin origin =
        c->remote.kind == REMOTE_MINIO ? LINK_AT_MINIO : LINK_ORIGINAL;
    struct copy_result r;

    if (link_plain_is_source(&c->transfer, source, e->version,
                             e->modified_ms)) {
        origin = LINK_UPLOADED;
    }
    r = link_compare_content(&content, info, origin);
    if (r.differs != 0) {
        return ERR_MISMATCH;
    }
    return r.unknown != 0 ? ERR_UNSUPPORTED : 0;
}

int link_ask_content(struct link_comparison *c, const struct meta_list_entry *e,
                     const struct s3_version *v, struct err *err)
{
    const struct link_transfer *t = &c->transfer;
    struct s3_info info;
    int rc;

    if (link_same_content(e, v->size, v->etag)) {
        return 0;
    }
    if (c->remote.kind == REMOTE_GODWIT) {
        return ERR_MISMATCH;
    }
    /* Some stores list another ETag than they answer with. */
    rc = s3_client_head_version(t->client, t->rules->bucket, e->name,
                                v->version, &info, err);
    if (rc != 0) {
        return rc == ERR_NO_KEY ? ERR_MISMATCH : rc;
    }
    rc = compare_content(c, e, &info);
    s3_info_free(&info);
    return rc;
}

/* A bucket without Object Lock answers 400. */
static bool says_none(int rc)
{
    return rc == ERR_NOT_FOUND || rc == ERR_BAD_INPUT || rc == ERR_NO_KEY;
}

/* Takes an element of a <Retention> or of a <LegalHold>. */
static int take_lock(void *version, const struct xml_tag *tag, struct err *err)
{
    struct copy_version *v = version;

    (void)err;
    if (!tag->is_leaf) {
        return 0;
    }
    if (strcmp(tag->name, "Status") == 0) {
        v->hold = strcmp(tag->text, "ON") == 0;
    } else if (strcmp(tag->name, "Mode") == 0) {
        v->lock = strcmp(tag->text, "COMPLIANCE") == 0 ? COPY_COMPLIANCE
                                                       : COPY_GOVERNANCE;
    } else if (strcmp(tag->name, "RetainUntilDate") == 0) {
        text_parse_iso8601(tag->text, &v->retain_ms);
    }
    return 0;
}

static int read_lock(const struct link_transfer *t, const struct s3_version *v,
                     const char *subresource, struct copy_version *out,
                     struct err *err)
{
    const struct s3_put p = {
        .bucket = t->rules->bucket, .key = v->key, .version = v->version};
    const struct xml_walker walker = {.tag = take_lock, .arg = out};
    const char *const pairs[] = {subresource, NULL, NULL};
    struct http_response r = {0};
    int rc = s3_client_call(t->client, "GET", &p, pairs, &r, err);

    if (rc != 0) {
        return says_none(rc) ? 0 : rc;
    }
    if (r.body.len > 0) {
        rc = xml_walk_tags(r.body.data, r.body.len, &walker, err);
    }
    http_response_free(&r);
    return rc;
}

/* Reads the aspects @out->known of the replica @v. @out borrows from @tags. */
static int read_details(const struct link_transfer *t,
                        const struct s3_version *v, struct s3_about *tags,
                        struct copy_version *out, struct err *err)
{
    int rc;

    if ((out->known & COPY_TAGS) != 0) {
        rc = s3_client_take_tags(t->client, t->rules->bucket, v->key,
                                 v->version, tags, err);
        if (rc != 0 && !says_none(rc)) {
            return rc;
        }
        out->tags = tags->count > 0 ? tags->headers[0].value : NULL;
    }
    if ((out->known & COPY_RETENTION) != 0) {
        rc = read_lock(t, v, "retention", out, err);
        if (rc != 0) {
            return rc;
        }
    }
    if ((out->known & COPY_HOLD) == 0) {
        return 0;
    }
    return read_lock(t, v, "legal-hold", out, err);
}

/* Each aspect costs a request, so only those count that @o has, or has had. */
static unsigned aspects_of(const struct link_comparison *c,
                           const struct meta_object *o,
                           const struct meta_traits *traits)
{
    unsigned aspects = 0;

    if (traits->tagged || traits->stamped) {
        aspects |= COPY_TAGS;
    }
    if (link_retention(o) != NULL) {
        aspects |= COPY_RETENTION;
    }
    /* The other side may have lost the bypass in a restore. */
    if (traits->weakened && c->transfer.rules->options.both) {
        aspects |= COPY_RETENTION | COPY_STRICTER;
    }
    if (o->hold || o->hold_said) {
        aspects |= COPY_HOLD;
    }
    return aspects;
}

int link_ask_details(struct link_comparison *c, const struct meta_object *o,
                     const struct meta_traits *traits,
                     const struct s3_version *v, struct copy_result *out,
                     struct err *err)
{
    static const enum copy_lock locks[] = {
        [META_LOCK_GOVERNANCE] = COPY_GOVERNANCE,
        [META_LOCK_COMPLIANCE] = COPY_COMPLIANCE};
    struct copy_terms terms = {aspects_of(c, o, traits),
                               .target_lacks = c->lacks};
    struct copy_version there = {.known = terms.aspects};
    struct s3_about tags_there = {.count = 0};
    char *tags =
        mem_strndup(o->tags_len > 0 ? (char *)o->tags : "", o->tags_len);
    const struct copy_version here = {
        terms.aspects, .tags = tags, .lock = locks[o->lock],
        .retain_ms = o->retain_ms, .hold = o->hold};
    int rc;

    CHECK(!o->is_marker);
    CHECK(!v->is_marker);
    rc = read_details(&c->transfer, v, &tags_there, &there, err);
    if (rc == 0) {
        terms.now_ms = clock_real_ms();
        *out = copy_compare_version(&terms, &here, &there);
    }
    s3_about_free(&tags_there);
    free(tags);
    return rc;
}
