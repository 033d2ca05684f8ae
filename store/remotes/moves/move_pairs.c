/* Finds what has become of each version that the old store has of a key. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "meta/tables/moves/meta_move.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/meta_link.h"
#include "store/remotes/moves/move_page.h"
#include "store/store.h"

#define PAGE_FIRST 16 /* entries; most keys have fewer versions */
#define OWN_ID_LEN 16 /* of a version that a Godwit has made */
/* A pass stamps with the bare time, and a client with that time shifted. */
#define CLIENT_STAMP_MIN ((uint64_t)REPLICA_TIME_MAX)

static int read_here(const struct move_page *p, const char *name,
                     struct meta_list *all, struct err *err)
{
    struct meta_cursor c =
        meta_cursor_versions(p->store->meta, p->bucket, name);

    c.query.exact = c.query.whole = true;
    c.query.max = PAGE_FIRST;
    while (meta_cursor_move_to(&c, all)) {
    }
    return meta_cursor_close(&c, 0, err);
}

/* An id that this store cannot show is replaced by its hash. */
static void name_pair(struct move_pair *pair)
{
    const char *id = pair->there->version, *why;
    uint8_t hash[DIGEST_MAX];

    if (id[0] == '\0' || version_id_valid(id)) {
        strcpy(pair->id, id[0] != '\0' ? id : "null");
    } else {
        text_hex(hash, digest_of(DIGEST_SHA256, id, strlen(id), hash),
                 pair->id);
    }
    version_id_parse(pair->id, &pair->name, &why);
}

struct copy_version move_shown_there(const struct s3_version *there)
{
    return (struct copy_version){.known = COPY_BYTES,
                                 .is_marker = there->is_marker,
                                 .size_bytes = there->size,
                                 .etag = there->etag};
}

struct copy_version move_shown_here(const struct meta_list_entry *here)
{
    return (struct copy_version){.known = COPY_BYTES | COPY_TIME,
                                 .is_marker = here->is_marker,
                                 .size_bytes = here->size_bytes,
                                 .etag = here->etag,
                                 .time_ms = here->modified_ms};
}

bool move_is_alike(const struct s3_version *there,
                   const struct meta_list_entry *here)
{
    const struct copy_terms terms = {.aspects = COPY_BYTES,
                                     .keeps_etags = true};
    const struct copy_version source = move_shown_there(there);
    const struct copy_version copy = move_shown_here(here);

    return copy_compare_version(&terms, &source, &copy).differs == 0;
}

bool move_is_described(const struct move_version *there,
                       const struct meta_list_entry *here)
{
    const struct s3_version described = {.size = there->size_bytes,
                                         .etag = (char *)there->etag};

    return move_is_alike(&described, here);
}

/* A copy may be dated later than its source, but never earlier. */
static bool is_copy(const struct move_pair *pair,
                    const struct meta_list_entry *e)
{
    return e->is_replica && move_is_alike(pair->there, e) &&
           e->modified_ms >= pair->there->time_ms;
}

/* An entry of an index of the versions here. A key may have a million. */
struct named {
    uint64_t name;
    size_t at; /* in the key's list */
};

static int by_name(const void *a, const void *b)
{
    const struct named *x = a, *y = b;

    return (x->name > y->name) - (x->name < y->name);
}

/* The caller frees the index. */
static struct named *index_names(const struct meta_list *here)
{
    struct named *index = mem_calloc(here->count + 1, sizeof *index);

    for (size_t i = 0; i < here->count; i++) {
        index[i] = (struct named){here->entries[i].version, i};
    }
    qsort(index, here->count, sizeof *index, by_name);
    return index;
}

static void pair_by_name(struct move_key *k, struct move_pair *pair,
                         const struct named *index)
{
    const struct named wanted = {.name = pair->name};
    const struct named *found =
        bsearch(&wanted, index, k->here.count, sizeof *index, by_name);
    const struct meta_list_entry *e;

    CHECK(pair->here == NULL);
    if (found == NULL) {
        return;
    }
    e = &k->here.entries[found->at];
    if (pair->name == META_VERSION_NULL) {
        /* In a bucket that was in use, it may be from yet another store. */
        bool replaced =
            pair->there->time_ms / 1000 >= e->modified_ms / 1000 ||
            (k->page->state->mirrors && move_why_keep(k->page) == NULL);
        pair->standing = is_copy(pair, e)            ? MOVE_IS_HERE
                         : e->is_replica && replaced ? MOVE_IS_STALE
                                                     : MOVE_IS_CHANGED;
    } else if (e->is_replica ||
               (move_is_alike(pair->there, e) &&
                e->modified_ms / 1000 == pair->time_ms / 1000)) {
        pair->standing = MOVE_IS_HERE;
    } else {
        return; /* a version that was written here has the same id */
    }
    pair->here = e;
    k->paired[found->at] = true;
}

/* Two Godwit stores can give the same id. The version that came second then has
 * a new one. */
static void pair_renamed(struct move_key *k, struct move_pair *pair)
{
    for (size_t i = 0; i < k->here.count && pair->here == NULL; i++) {
        const struct meta_list_entry *e = &k->here.entries[i];
        if (!k->paired[i] && e->version >= META_VERSION_SHARED &&
            e->modified_ms == pair->time_ms && is_copy(pair, e)) {
            pair->standing = MOVE_IS_HERE;
            pair->here = e;
            k->paired[i] = true;
        }
    }
}

int move_is_erased(const struct move_key *k, const struct move_pair *pair,
                   const struct move_version *v, bool *erased, struct err *err)
{
    const struct move_facts *f = v != NULL ? &v->facts : NULL;
    uint64_t id = move_erasures_find(&k->page->erasures, k->name, pair->name,
                                     pair->there->time_ms, f);

    if (id != 0 && f != NULL && (f->hold || f->retain_ms > clock_real_ms())) {
        return err_set(
            err, ERR_DENIED,
            "erasure request %llu covers this version, but the version is "
            "under retention or legal hold in the old store",
            (unsigned long long)id);
    }
    *erased = id != 0 &&
              (f != NULL || pair->there->is_marker || !k->page->source.locked);
    return 0;
}

int move_ask_erased(const struct move_key *k, const struct move_pair *pair,
                    bool *erased, struct err *err)
{
    const struct move_page *p = k->page;
    bool deleted = pair->standing == MOVE_IS_DELETED;
    struct move_version v = {0};
    int rc;

    *erased = false;
    if (pair->there->is_marker) {
        return move_is_erased(k, pair, NULL, erased, err);
    }
    if ((deleted && !p->source.locked) ||
        !move_erasures_may_cover(&p->erasures, k->name, pair->name,
                                 pair->there->time_ms)) {
        return 0;
    }
    rc = move_source_describe(&p->source, pair->there, false, &v, err);
    if (rc == 0) {
        rc = move_is_erased(k, pair, &v, erased, err);
    }
    move_facts_free(&v.facts);
    /* Deleting a version here is the way out if the old store has lost it. */
    return deleted && (rc == ERR_NO_KEY || rc == ERR_BAD_INPUT) ? 0 : rc;
}

/* Returns true if @o is from before the move, and the same visit brings an
 * object that supersedes both it and the marker of @pair. */
static bool is_superseded(const struct move_key *k,
                          const struct move_pair *pair,
                          const struct meta_object *o)
{
    if (o->modified_ms >= k->page->state->started_ms) {
        return false;
    }
    for (const struct move_pair *later = pair + 1; later < k->pairs + k->count;
         later++) {
        if (!later->there->is_marker && later->standing == MOVE_IS_ABSENT) {
            return true;
        }
    }
    return false;
}

int move_judge_marker(const struct move_key *k, const struct move_pair *pair,
                      char current[META_ETAG_MAX + 1], struct err *err)
{
    struct meta_object o = {0};
    int rc = meta_object_get(k->page->store->meta, k->page->bucket, k->name,
                             false, &o, err);

    CHECK(pair >= k->pairs && pair < k->pairs + k->count);
    CHECK(pair->there->is_marker);
    strcpy(current, rc == 0 ? o.etag : "");
    if (rc == 0 && !o.is_marker && !o.is_moved &&
        o.modified_ms <= pair->time_ms && !is_superseded(k, pair, &o)) {
        rc = ERR_EXISTS;
    }
    meta_object_free(&o);
    return rc == ERR_NO_KEY ? 0 : rc;
}

static int judge_absent(struct move_key *k, struct move_pair *pair,
                        bool may_be_renamed, struct err *err)
{
    bool gone = false;
    int rc = 0;

    if (may_be_renamed && strlen(pair->id) == OWN_ID_LEN) {
        pair_renamed(k, pair);
    }
    if (pair->here == NULL) {
        rc = meta_move_is_gone(k->page->store->meta, k->page->bucket, k->name,
                               pair->name, pair->time_ms, &gone, err);
    }
    if (rc == 0 && pair->here == NULL && !gone) {
        rc = move_is_erased(k, pair, NULL, &gone, err);
    }
    if (gone) {
        pair->standing = MOVE_IS_DELETED;
    }
    return rc;
}

int move_key_pair(const struct move_page *p, const char *name,
                  const struct s3_version *there, size_t count,
                  struct move_key *out, struct err *err)
{
    size_t len = strlen(name);
    struct named *index;
    bool may_be_renamed = false;
    uint64_t time_ms = 1;
    int rc;

    *out = (struct move_key){.page = p, .name = name, .count = count};
    if (len == 0 || len > META_KEY_MAX || !text_utf8(name, len)) {
        return err_set(err, ERR_BAD_INPUT,
                       "a key must be 1 to %d bytes of UTF-8", META_KEY_MAX);
    }
    rc = read_here(p, name, &out->here, err);
    out->unread = rc != 0;
    out->pairs = mem_calloc(count + 1, sizeof *out->pairs);
    out->paired = mem_calloc(out->here.count + 1, sizeof *out->paired);
    index = index_names(&out->here);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        struct move_pair *pair = &out->pairs[i];
        pair->there = &there[count - 1 - i];
        if (pair->there->time_ms > time_ms) {
            time_ms = pair->there->time_ms;
        }
        pair->time_ms = time_ms;
        name_pair(pair);
        pair_by_name(out, pair, index);
    }
    free(index);
    for (size_t i = 0; i < out->here.count; i++) {
        may_be_renamed |= !out->paired[i] && out->here.entries[i].is_replica &&
                          out->here.entries[i].version >= META_VERSION_SHARED;
    }
    for (size_t i = 0; rc == 0 && i < count; i++) {
        if (out->pairs[i].here == NULL) {
            rc = judge_absent(out, &out->pairs[i], may_be_renamed, err);
        }
    }
    return rc;
}

void move_key_free(struct move_key *k)
{
    meta_list_free(&k->here);
    free(k->pairs);
    free(k->paired);
}

int move_key_read(const struct move_key *k, const struct meta_list_entry *e,
                  bool with_content, struct meta_object *out, struct err *err)
{
    int rc =
        meta_version_get_whole(k->page->store->meta, k->page->bucket, k->name,
                               e->version, with_content, out, err);

    if (rc == 0 && out->modified_ms != e->modified_ms) {
        meta_object_free(out); /* a null version that has been replaced */
        rc = ERR_NO_VERSION;
    }
    return rc == ERR_NO_VERSION ? ERR_NO_KEY : rc;
}

int move_key_changed(const struct move_key *k, const struct meta_object *o,
                     unsigned *set, struct err *err)
{
    struct meta_replica r = {0};
    int rc = meta_replica_of(k->page->store->meta, k->page->bucket, k->name,
                             o->number, o->modified_ms, &r, err);

    *set = (r.tags_stamp >= CLIENT_STAMP_MIN ? COPY_TAGS : 0) |
           (r.hold_stamp >= CLIENT_STAMP_MIN ? COPY_HOLD : 0);
    return rc;
}
