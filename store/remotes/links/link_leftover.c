#include "store/remotes/links/link_leftover.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/tables/erasures/meta_erase.h"
#include "policy/metadata.h"
#include "store/documents/s3_attrs.h"
#include "store/erase/erase_coverage.h"
#include "store/erase/erase_walk.h"
#include "store/remotes/links/link_destinations.h"
#include "store/remotes/links/link_internal.h"
#include "store/remotes/links/link_pairs.h"
#include "store/store.h"

/* ---- by its identity ---- */

/* An id that is only a number may be that of another version elsewhere. */
static bool is_listed_as(const struct meta_erased *e, uint64_t asked_ms,
                         const struct s3_version *v)
{
    struct meta_list_entry entry = {.size_bytes = e->size_bytes};
    bool unique = e->version >= META_VERSION_SHARED;

    if (v->is_marker) {
        return unique && e->how == META_ERASED_MARKER;
    }
    memcpy(entry.etag, e->etag, sizeof entry.etag);
    return (unique || v->time_ms <= asked_ms) &&
           link_same_content(&entry, v->size, v->etag);
}

/* Only a receipt knows what was erased before the ledger, and a null version
 * whose exact time the listing hides. */
static int find_in_receipts(const struct link_search *s,
                            const struct s3_version *v, struct link_leftover *l,
                            struct err *err)
{
    struct meta_erased e = {.key = v->key, .version = l->identity.version};
    struct meta_erase request = {.id = 0};
    int rc = meta_erased_find(s->store->meta, s->bucket, &e, &l->request, err);

    if (rc == 0) {
        rc = meta_erase_get(s->store->meta, l->request, &request, err);
    }
    if (rc == 0 && !is_listed_as(&e, request.created_ms, v)) {
        rc = ERR_NOT_FOUND;
    }
    meta_erase_free(&request);
    return rc;
}

/* Sets *@is_here if this store has the version, which then settles @l:
 *
 *   the version is                      its replica
 *   not erased                          stays
 *   returned, and erased for good       goes
 *   returned, unless that is cancelled  stays, and nothing is confirmed
 */
static int judge_own_version(const struct link_search *s,
                             struct link_leftover *l, bool *is_here,
                             struct err *err)
{
    const struct meta_identity *id = &l->identity;
    struct meta *m = s->store->meta;
    struct meta_object o = {0};
    int rc =
        meta_version_get(m, s->bucket, id->key, id->version, false, &o, err);

    *is_here = rc == 0 && o.modified_ms / LISTED_STEP_MS ==
                              id->modified_ms / LISTED_STEP_MS;
    if (*is_here && o.is_erased) {
        struct meta_identity exact = *id;
        exact.modified_ms = o.modified_ms;
        rc = meta_ledger_find_returned(m, &exact, &l->request, err);
        l->kind = rc == 0 ? LEFTOVER_ERASED : LEFTOVER_UNKNOWN;
    }
    meta_object_free(&o);
    return rc == ERR_NO_KEY || rc == ERR_NO_VERSION || rc == ERR_NOT_FOUND ? 0
                                                                           : rc;
}

/* Sets *@settled if this bucket has erased the version since @bound_ms, or
 * still has it. */
static int judge_identity(const struct link_search *s,
                          const struct s3_version *v, uint64_t bound_ms,
                          struct link_leftover *l, bool *settled,
                          struct err *err)
{
    struct meta_erase_date date;
    int rc;

    if (l->identity.version == 0) {
        return 0; /* no Godwit has given it that id */
    }
    rc = judge_own_version(s, l, settled, err);
    if (rc != 0 || *settled) {
        return rc;
    }
    rc = meta_ledger_find(s->store->meta, &l->identity, &l->request, err);
    if (rc == ERR_NOT_FOUND) {
        rc = find_in_receipts(s, v, l, err);
    }
    if (rc == 0) {
        rc = meta_erase_date(s->store->meta, l->request,
                             l->identity.modified_ms, &date, err);
    }
    if (rc != 0) {
        return rc == ERR_NOT_FOUND ? 0 : rc;
    }
    l->is_too_old = date.is_former || date.earliest_ms < bound_ms;
    if (!l->is_too_old) {
        l->kind = LEFTOVER_ERASED;
        *settled = true;
    }
    return 0;
}

/* ---- by the selectors ---- */

static const struct http_response no_metadata;

bool link_leftover_may_be(const struct meta_erase *e,
                          const struct s3_version *v)
{
    const struct erase_evidence listed = {
        .kind = EVIDENCE_LISTED, .key = v->key, .time_ms = v->time_ms};

    return !v->is_marker && erase_coverage(e, &listed) != ERASE_SPARES;
}

static bool names_its_bucket(const struct meta_identity *id)
{
    return id->version >= META_VERSION_SHARED &&
           !version_name_is_hashed(id->version);
}

/* Other sources may replicate to the same bucket. The id of a version from here
 * contains its place in this log, so no clock is needed. */
static bool precedes_in_log(const struct link_search *s,
                            const struct meta_erase *e,
                            const struct meta_identity *id)
{
    return names_its_bucket(id) &&
           version_name_number(s->own_site, id->version) <
               meta_erase_place(s->store->meta, e, id->key);
}

static bool is_subject_encoded(const struct meta_erase *e,
                               const struct buf *attrs)
{
    const struct meta_list_entry entry = {.attrs = attrs->data,
                                          .attrs_len = attrs->len};

    return e->selector == META_ERASE_SUBJECT &&
           erase_match(&entry, e->field, e->value) == ERASE_MATCH_ENCODED;
}

static enum erase_coverage coverage_of(const struct link_search *s,
                                       const struct meta_erase *e,
                                       const struct meta_identity *id,
                                       const struct http_response *head,
                                       enum erase_evidence_kind kind)
{
    const char *field =
        e->selector == META_ERASE_DEVICE ? METADATA_OWN "device" : e->field;
    char *name = mem_printf(METADATA_HEADER "%s", field);
    const char *value = http_response_header(head, name);
    struct erase_evidence evidence = {
        .kind = kind,
        .key = id->key,
        .version = id->version,
        .time_ms = id->modified_ms,
        .precedes_in_log = precedes_in_log(s, e, id)};
    struct buf attrs = {0};
    enum erase_coverage coverage;

    s3_attrs_begin(&attrs);
    if (value != NULL) {
        s3_attrs_add(&attrs, name, value);
    }
    /* S3 encodes a value that is not ASCII, so the version may have had it. */
    evidence.attrs_unknown = is_subject_encoded(e, &attrs);
    evidence.attrs = attrs.data;
    evidence.attrs_len = evidence.attrs_unknown ? 0 : attrs.len;
    coverage = erase_coverage(e, &evidence);
    buf_free(&attrs);
    free(name);
    return coverage;
}

/* Replaces @id by the version of this store that the metadata @head names, and
 * then returns true. An id from here counts more, because a client may have
 * copied that metadata from a replica. */
static bool read_source(const struct link_search *s,
                        const struct http_response *head,
                        struct meta_identity *id)
{
    for (size_t i = 0; i < s->request_count; i++) {
        if (precedes_in_log(s, &s->requests[i], id)) {
            return false;
        }
    }
    return link_plain_read_source(s->store,
                                  http_response_header(head, LINK_SOURCE),
                                  &id->version, &id->modified_ms);
}

/* The metadata names this store, but no bucket. That is evidence only for an id
 * that cannot show its bucket, and only if no other bucket may have sent it. */
static int weigh_source(const struct link_search *s,
                        const struct meta_identity *id,
                        enum erase_evidence_kind *kind, struct err *err)
{
    bool is_shared = false;
    int rc;

    if (names_its_bucket(id)) {
        return 0;
    }
    rc = link_destination_is_shared(s->store, s->bucket, s->remote_bucket,
                                    &is_shared, err);
    if (rc == 0 && !is_shared) {
        *kind = EVIDENCE_OWN_REPLICA;
    }
    return rc;
}

static int judge_metadata(const struct link_search *s,
                          const struct s3_version *v,
                          const struct http_response *head,
                          struct link_leftover *l, struct err *err)
{
    struct meta_identity *id = &l->identity;
    bool settled = false;
    enum erase_evidence_kind kind = EVIDENCE_ANY_REPLICA;
    bool signed_here = read_source(s, head, id);
    bool is_replica =
        signed_here ||
        strcmp(http_response_text(head, "x-amz-replication-status"),
               "REPLICA") == 0;
    int rc = is_replica
                 ? judge_identity(s, v, s->bounds.replicas_ms, l, &settled, err)
                 : 0;

    if (rc == 0 && signed_here && !settled) {
        rc = weigh_source(s, id, &kind, err);
    }
    for (size_t i = 0; i < s->request_count && rc == 0 && !settled; i++) {
        const struct meta_erase *e = &s->requests[i];
        enum erase_coverage coverage;
        if (!link_leftover_may_be(e, v)) {
            continue;
        }
        if (head == &no_metadata && l->kind == LEFTOVER_NONE &&
            coverage_of(s, e, id, head, EVIDENCE_UNREADABLE) != ERASE_SPARES) {
            l->kind = LEFTOVER_UNKNOWN;
        }
        coverage = coverage_of(s, e, id, head, kind);
        if (coverage != ERASE_SPARES) {
            settled = coverage == ERASE_COVERS;
            l->kind = settled ? LEFTOVER_SELECTED : LEFTOVER_FOREIGN;
            l->request = e->id;
        }
    }
    return rc;
}

static bool is_candidate(const struct link_search *s,
                         const struct s3_version *v)
{
    for (size_t i = 0; i < s->request_count; i++) {
        if (link_leftover_may_be(&s->requests[i], v)) {
            return true;
        }
    }
    return false;
}

int link_leftover_judge(const struct link_search *s, const struct s3_version *v,
                        struct link_leftover *out, struct err *err)
{
    const char *id = v->version != NULL ? v->version : "null";
    bool settled = false;
    struct s3_info info;
    int rc;

    *out = (struct link_leftover){
        .identity = {.bucket = s->bucket,
                     .key = v->key,
                     .version = version_name_of(id, strlen(id)),
                     .modified_ms = v->time_ms}};
    rc = judge_identity(s, v, s->bounds.all_ms, out, &settled, err);
    if (rc != 0 || settled || v->is_marker ||
        !(out->is_too_old || is_candidate(s, v))) {
        return rc;
    }
    rc = s3_client_head_version(s->client, s->remote_bucket, v->key, v->version,
                                &info, err);
    if (rc == ERR_DENIED || rc == ERR_BAD_INPUT) { /* as for SSE-C */
        return judge_metadata(s, v, &no_metadata, out, err);
    }
    if (rc != 0) {
        return rc == ERR_NO_KEY ? 0 : rc;
    }
    rc = judge_metadata(s, v, &info.response, out, err);
    s3_info_free(&info);
    return rc;
}

/* Those are the replicas that an erasure of the key would take now. */
int link_leftover_is_own(const struct link_search *s,
                         const struct s3_version *v, bool *is, struct err *err)
{
    uint64_t places[META_PARTITIONS_MAX];
    struct meta_erase e = {.bucket = (char *)s->bucket,
                           .selector = META_ERASE_KEY,
                           .key = v->key,
                           .field = (char *)"",
                           .created_ms = store_date_ms(s->store),
                           .places = places};
    struct link_search search = *s;
    struct link_leftover left = {};
    struct meta *m = s->store->meta;
    int rc = meta_position(
        meta_partition(m, meta_partition_of(m, s->bucket, v->key)), &e.version,
        err);

    for (size_t i = 0; i < META_PARTITIONS_MAX; i++) {
        places[i] = e.version;
    }
    search.requests = &e;
    search.request_count = 1;
    if (rc == 0) {
        rc = link_leftover_judge(&search, v, &left, err);
    }
    *is = rc == 0 && left.kind == LEFTOVER_SELECTED;
    return rc;
}
