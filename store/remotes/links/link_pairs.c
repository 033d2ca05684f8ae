#include "store/remotes/links/link_pairs.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "crypto/digest.h"
#include "store/documents/copy_compare.h"
#include "store/documents/s3_lifecycle.h"
#include "store/documents/version_id.h"

void link_pairs_free(struct link_pairs *p)
{
    meta_list_free(&p->here);
    s3_versions_free(&p->there);
    free(p->replica);
    free(p->taken);
    *p = (struct link_pairs){.taken = NULL};
}

void link_pairs_reset(struct link_pairs *p)
{
    free(p->replica);
    free(p->taken);
    p->replica =
        mem_calloc(p->here.count + 1, sizeof(const struct s3_version *));
    p->taken = mem_calloc(p->there.count + 1, sizeof *p->taken);
}

void link_pairs_join(struct link_pairs *p, size_t here, size_t there)
{
    CHECK(here < p->here.count && p->replica[here] == NULL);
    CHECK(there < p->there.count && !p->taken[there]);
    p->replica[here] = &p->there.items[there];
    p->taken[there] = true;
}

void link_pairs_part_erased(struct link_pairs *p)
{
    for (size_t i = 0; p->replica != NULL && i < p->here.count; i++) {
        if (p->here.entries[i].is_erased && p->replica[i] != NULL) {
            p->taken[p->replica[i] - p->there.items] = false;
            p->replica[i] = NULL;
        }
    }
}

bool link_same_content(const struct meta_list_entry *e, uint64_t size,
                       const char *etag)
{
    static const struct copy_terms terms = {COPY_BYTES, .keeps_etags = true};
    const struct copy_version here = {COPY_BYTES, .size_bytes = e->size_bytes,
                                      .etag = e->etag};
    const struct copy_version there = {COPY_BYTES, .size_bytes = size,
                                       .etag = etag};
    const struct copy_result r = copy_compare_version(&terms, &here, &there);

    return etag != NULL && (r.differs | r.unknown) == 0;
}

/* Godwit lists whole seconds. */
static bool has_time(const struct meta_list_entry *e,
                     const struct s3_version *v)
{
    return v->time_ms == e->modified_ms ||
           v->time_ms == e->modified_ms - e->modified_ms % 1000;
}

static bool has_id(const struct meta_list_entry *e, const char *id,
                   const struct s3_version *v)
{
    return v->version != NULL && strcmp(id, v->version) == 0 &&
           (e->version >= META_VERSION_SHARED || has_time(e, v));
}

/* A version whose id is not unique across stores may get another one there. */
static bool is_twin(const struct meta_list_entry *e, const char *id,
                    const struct s3_version *v)
{
    (void)id;
    return (e->version < META_VERSION_SHARED || e->id != NULL) &&
           has_time(e, v) &&
           (e->is_marker || link_same_content(e, v->size, v->etag));
}

/* The remote's own version can have such an id, and be of the same second. */
static bool has_id_surely(const struct meta_list_entry *e, const char *id,
                          const struct s3_version *v)
{
    return has_id(e, id, v) &&
           (e->version >= META_VERSION_SHARED || is_twin(e, id, v));
}

static bool has_content(const struct meta_list_entry *e, const char *id,
                        const struct s3_version *v)
{
    (void)id;
    return link_same_content(e, v->size, v->etag);
}

/* ---- searching by an index, since a key can have thousands of versions ----
 */

enum index_kind { BY_ID, BY_SECOND, BY_CONTENT };

struct index_entry {
    uint64_t hash;
    size_t there;
};

struct search {
    struct link_pairs *pairs;
    bool (*fits)(const struct meta_list_entry *e, const char *id,
                 const struct s3_version *v);
    struct index_entry *index; /* sorted; versions that fit have equal hashes */
    size_t next;               /* the remote's version behind the last pair */
};

static uint64_t hash_of(enum index_kind kind, const char *id, uint64_t time_ms,
                        uint64_t size_bytes, const char *etag)
{
    uint64_t hash = size_bytes;

    if (kind == BY_ID) {
        return id != NULL ? crc64nvme(0, id, strlen(id)) : 0;
    }
    if (kind == BY_SECOND) {
        return time_ms / 1000;
    }
    /* The digits are the same in each spelling of an ETag. */
    for (; size_bytes > 0 && etag != NULL && *etag != '\0'; etag++) {
        if (*etag >= '0' && *etag <= '9') {
            hash = crc64nvme(hash, etag, 1);
        }
    }
    return hash;
}

static int order_of_entries(const void *left, const void *right)
{
    const struct index_entry *a = left, *b = right;

    if (a->hash != b->hash) {
        return a->hash < b->hash ? -1 : 1;
    }
    return (a->there > b->there) - (a->there < b->there);
}

/* Pairs version @i with the first fitting one at or behind @from. */
static bool pair_from(struct search *s, size_t i, const char *id,
                      struct index_entry from)
{
    struct link_pairs *p = s->pairs;
    const struct meta_list_entry *e = &p->here.entries[i];
    size_t at = 0;

    for (size_t end = p->there.count; at < end;) {
        size_t middle = at + (end - at) / 2;
        if (order_of_entries(&s->index[middle], &from) < 0) {
            at = middle + 1;
        } else {
            end = middle;
        }
    }
    for (; at < p->there.count && s->index[at].hash == from.hash; at++) {
        size_t j = s->index[at].there;
        const struct s3_version *v = &p->there.items[j];
        if (!p->taken[j] && v->is_marker == e->is_marker && s->fits(e, id, v)) {
            link_pairs_join(p, i, j);
            s->next = j + 1;
            return true;
        }
    }
    return false;
}

/* Both lists are in nearly the same order, so each search begins behind the
 * last pair. Equal contents count only in exactly that order. */
static void pair_by(struct link_pairs *p, enum index_kind kind,
                    bool (*fits)(const struct meta_list_entry *e,
                                 const char *id, const struct s3_version *v))
{
    struct search s = {p, fits, mem_calloc(p->there.count + 1, sizeof *s.index),
                       0};

    for (size_t j = 0; j < p->there.count; j++) {
        const struct s3_version *v = &p->there.items[j];
        s.index[j] = (struct index_entry){
            hash_of(kind, v->version, v->time_ms, v->size, v->etag), j};
    }
    qsort(s.index, p->there.count, sizeof *s.index, order_of_entries);
    for (size_t i = 0; i < p->here.count; i++) {
        const struct meta_list_entry *e = &p->here.entries[i];
        char text[VERSION_ID_TEXT];
        const char *id;
        uint64_t hash;
        if (p->replica[i] != NULL || (e->is_marker && kind == BY_CONTENT)) {
            continue;
        }
        id = version_id_shown(e->version, e->id, text);
        hash = hash_of(kind, id, e->modified_ms, e->size_bytes, e->etag);
        if (!pair_from(&s, i, id, (struct index_entry){hash, s.next}) &&
            kind != BY_CONTENT) {
            pair_from(&s, i, id, (struct index_entry){hash, 0});
        }
    }
    free(s.index);
}

void link_pairs_by_id(struct link_pairs *p)
{
    link_pairs_reset(p);
    pair_by(p, BY_ID, has_id_surely);
    pair_by(p, BY_SECOND, is_twin);
    pair_by(p, BY_ID, has_id);
}

void link_pairs_join_twin(struct link_pairs *p, size_t i)
{
    const struct meta_list_entry *e = &p->here.entries[i];

    for (size_t j = 0; j < p->there.count && p->replica[i] == NULL; j++) {
        const struct s3_version *v = &p->there.items[j];
        if (!p->taken[j] && v->is_marker == e->is_marker && has_time(e, v) &&
            (e->is_marker || link_same_content(e, v->size, v->etag))) {
            link_pairs_join(p, i, j);
        }
    }
}

void link_pairs_by_content(struct link_pairs *p)
{
    link_pairs_reset(p);
    pair_by(p, BY_CONTENT, has_content);
}

/* ---- what the pairs show ---- */

size_t link_pairs_current(const struct link_pairs *p)
{
    size_t j = 0;

    while (j < p->there.count && !p->there.items[j].is_latest) {
        j++;
    }
    return j;
}

bool link_pairs_serves_older(const struct link_pairs *p)
{
    static const struct copy_terms terms = {.aspects = COPY_CURRENT};
    const struct meta_list_entry *e = p->here.entries;
    struct copy_version here = {0}, there = {0};
    const struct copy_key source = {&here, 1}, target = {&there, 1};
    size_t j = link_pairs_current(p);
    const struct s3_version *v;

    CHECK(p->here.count > 0);
    if (p->replica[0] == NULL || j == p->there.count || !p->taken[j]) {
        return false;
    }
    v = &p->there.items[j];
    here.is_marker = e->is_marker;
    there.is_marker = v->is_marker;
    /* Versions with equal contents may have been paired crosswise. */
    if (p->replica[0] == v || link_same_content(e, v->size, v->etag)) {
        here.copy = &there;
    }
    return copy_compare(&terms, source, target, NULL).differs != 0;
}

struct link_place link_pairs_place(const struct link_pairs *p, size_t i)
{
    const struct meta_list_entry *e = &p->here.entries[i];
    struct link_place place = {.since_ms = i > 0 ? e[-1].modified_ms : 0,
                               .newer = i};
    uint64_t newest_ms = i > 0 ? p->here.entries[0].modified_ms : 0;
    bool newest_is_marker = i > 0 && p->here.entries[0].is_marker;

    for (size_t j = 0; j < i; j++) {
        place.markers += p->here.entries[j].is_marker;
    }
    for (size_t j = 0; j < p->there.count; j++) {
        uint64_t time_ms = p->there.items[j].time_ms;
        if (!p->taken[j] && time_ms > e->modified_ms) {
            place.newer++;
            place.markers += p->there.items[j].is_marker;
            if (time_ms > newest_ms) {
                newest_ms = time_ms;
                newest_is_marker = p->there.items[j].is_marker;
            }
            if (place.since_ms == 0 || time_ms < place.since_ms) {
                place.since_ms = time_ms;
            }
        }
    }
    place.markers -= newest_is_marker;
    return place;
}

bool link_may_have_expired(const struct s3_lifecycle *rules,
                           const struct meta_list_entry *e,
                           const struct s3_tags *tags, struct link_place place,
                           bool alone, uint64_t now_ms)
{
    const struct s3_lifecycle_object o = {e->name, e->size_bytes,
                                          e->modified_ms, tags};
    uint64_t since_ms = place.since_ms != 0 ? place.since_ms : UINT64_MAX;
    uint64_t hidden_ms =
        e->is_marker ? UINT64_MAX : s3_lifecycle_current(rules, &o, NULL);

    if (e->is_marker && alone &&
        s3_lifecycle_marker(rules, e->name, e->modified_ms, NULL) <= now_ms) {
        return true;
    }
    /* The rules may have made it noncurrent with a delete marker of theirs. */
    if (hidden_ms < since_ms) {
        since_ms = hidden_ms > e->modified_ms ? hidden_ms : e->modified_ms;
    }
    return since_ms <= now_ms &&
           s3_lifecycle_noncurrent(
               rules, &o, since_ms,
               place.newer - (place.newer > 0 && hidden_ms > now_ms),
               NULL) <= now_ms;
}

enum link_count link_decide(const struct link_absence *a)
{
    if (a->is_new && a->fate != META_FATE_PRESENT) {
        return LINK_SENT;
    }
    switch (a->fate) {
        case META_FATE_PRESENT:
            return LINK_COMPARED;
        case META_FATE_ERASED:
        case META_FATE_EXPIRED:
            return LINK_ENDED;
        case META_FATE_REMOVING:
            return LINK_PENDING;
        case META_FATE_MISSING:
            return LINK_SENT;
        default:
            break;
    }
    if (a->force) {
        return LINK_SENT;
    }
    if (a->peer) {
        return a->removals ? LINK_WITHHELD : LINK_ENDED;
    }
    return a->doubtful ? LINK_WITHHELD : LINK_SENT;
}
