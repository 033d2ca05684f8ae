/* Erasures: requests, and the versions that their passes remove.
 *
 * Who proposes a pass looked some time ago; here it is judged whether each
 * version is still what was seen, and whether something keeps it. Hold beats
 * retention, and retention of either mode beats erasure.
 *
 * Of a catalogue in partitions the first has the requests, and each of the
 * others a row, by the same number, of what was there when it was asked for and
 * of what was done.
 */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/command/values.h"
#include "meta/tables/audit/audit_stamp.h"
#include "meta/tables/devices/apply_fetch.h"
#include "meta/tables/erasures/apply_ledger.h"
#include "meta/tables/erasures/clean_marks.h"
#include "policy/store_policy.h"

struct row {
    uint64_t id;
    enum meta_erase_state state;
    uint64_t versions, keys, bytes, held, retained, until, done, entry;
    uint8_t digest[META_ERASE_DIGEST];
    char bucket[META_BUCKET_MAX + 1];
};

/* ---- rows ---- */

/* A partition that has done its share may be asked again: by a pass that
 * begins. */
static bool is_open(const struct step *s, bool begin,
                    enum meta_erase_state state)
{
    return state == META_ERASE_RUNNING || state == META_ERASE_BLOCKED ||
           (s->a->partition != 0 && state == META_ERASE_DONE &&
            (begin || s->c->type == COMMAND_ERASE_CANCEL));
}

int erase_make_share(struct step *s, uint64_t request, uint64_t place)
{
    return step_run(
        s, SQL("INSERT OR IGNORE INTO erasure (id, bucket, selector, key,"
               " version, field, value, reason, who, created, state, versions,"
               " keys, bytes, held, retained, until, digest, done, entry)"
               " VALUES (?1, ?2, 0, x'', ?3, '', '', '', '', 0, 1, 0, 0, 0, 0,"
               " 0, 0, zeroblob(32), 0, 0)",
               U64(request), TEXT(s->c->bucket), U64(place)));
}

int apply_erase_place(struct step *s, const struct command_erase_place *c)
{
    return erase_make_share(s, c->request, version_number(s, 0));
}

/* The command's request, which is open; or a status. */
static int open_row(struct step *s, bool begin, uint64_t request, struct row *r)
{
    struct query q;
    int rc = s->a->partition != 0 ? erase_make_share(s, request, 0) : 0;

    if (rc != 0) {
        return rc;
    }
    *r = (struct row){.id = request};
    q = step_query(
        s, SQL("SELECT bucket, state, versions, keys, bytes, held, retained,"
               " until, digest, done, entry FROM erasure WHERE id = ?1",
               U64(r->id)));
    if (query_next(&q)) {
        READ_ROW(q.row, TO(r->bucket), TO(r->state), TO(r->versions),
                 TO(r->keys), TO(r->bytes), TO(r->held), TO(r->retained),
                 TO(r->until), TO(r->digest), TO(r->done), TO(r->entry));
        if (!is_open(s, begin, r->state)) {
            s->status = ERR_PRECONDITION;
        }
    } else {
        s->status = ERR_NOT_FOUND;
    }
    return query_close(&q);
}

static int set_row(struct step *s, const struct row *r)
{
    return step_run(
        s, SQL("UPDATE erasure SET state = ?2, versions = ?3, keys = ?4,"
               " bytes = ?5, held = ?6, retained = ?7, until = ?8,"
               " digest = ?9, done = ?10, entry = ?11 WHERE id = ?1",
               U64(r->id), U64(r->state), U64(r->versions), U64(r->keys),
               U64(r->bytes), U64(r->held), U64(r->retained), U64(r->until),
               BLOB_OF(r->digest, META_ERASE_DIGEST), U64(r->done),
               U64(r->entry)));
}

/* ---- requests ---- */

bool command_erase_is_valid(const void *command)
{
    const struct command_erase *c = command;

    if (c->selector != META_ERASE_PATTERN) {
        return c->selector != META_ERASE_INTERIM;
    }
    char *pattern = mem_strndup((const char *)c->key.p, c->key.len);
    bool is_valid = key_pattern_validate(pattern, nullptr) == 0;

    free(pattern);
    return is_valid;
}

uint32_t command_erase_format(const void *command)
{
    const struct command_erase *c = command;

    return c->selector == META_ERASE_PATTERN ? STORE_PATTERNS_FORMAT : 0;
}

static int judge_begin(struct step *s)
{
    uint64_t bucket, pending;
    int rc = step_number(
        s, &pending,
        s->c->type == COMMAND_ERASE_REQUEST
            ? SQL("SELECT count(*) FROM erasure WHERE state = 1")
            : SQL("SELECT count(*) FROM erasure WHERE state IN (1, 2)"));

    if (pending >= META_ERASE_OPEN_MAX) {
        s->status = ERR_LIMIT;
    }
    return rc == 0 && s->status == 0 ? step_bucket(s, &s->c->bucket, &bucket)
                                     : rc;
}

int apply_erase_begin(struct step *s, const struct command_erase_begin *c)
{
    static const uint8_t zeros[META_ERASE_DIGEST];
    int rc = judge_begin(s);

    s->audit.as = COMMAND_ERASE_BEGIN;
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = step_number(
        s, &s->body,
        SQL("INSERT INTO erasure (id, bucket, selector, key, version,"
            " field, value, reason, who, created, state, versions, keys,"
            " bytes, held, retained, until, digest, done, entry)"
            " VALUES (" SQL_NEXT_ERASURE
            ", ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, 1, 0, 0,"
            " 0, 0, 0, 0, ?10, 0, 0) RETURNING id",
            TEXT(s->c->bucket), U64(c->erase.selector), BLOB(s->c->key),
            U64(c->erase.version), TEXT(c->erase.field), TEXT(c->erase.value),
            TEXT(c->erase.reason), TEXT(c->erase.by), U64(c->time_ms),
            BLOB_OF(zeros, sizeof zeros)));
    if (rc == 0 && audit_stamp_of(s->c).names_result) {
        audit_detail(s, "erasure=%llu", (unsigned long long)s->body);
    }
    return rc;
}

static int stop_waiting(struct step *s, uint64_t request)
{
    return step_run(
        s, SQL("DELETE FROM erase_waiting WHERE request = ?1", U64(request)));
}

int apply_erase_cancel(struct step *s, const struct command_erase_cancel *c)
{
    struct row r;
    int rc = open_row(s, false, c->request, &r);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = stop_waiting(s, r.id);
    if (rc == 0) {
        rc = fetch_wake_bucket(s, bytes_of(r.bucket));
    }
    if (rc != 0) {
        return rc;
    }
    r.state = META_ERASE_CANCELLED;
    return set_row(s, &r);
}

int apply_erase_clean(struct step *s, const struct command_erase_clean *c)
{
    if (c->server == META_ERASE_MOVED && c->upto > s->a->moved) {
        s->a->moved = c->upto;
    }
    return step_run(
        s, SQL("INSERT INTO erase_clean VALUES (?1, ?2) ON CONFLICT (server)"
               " DO UPDATE SET upto = max(upto, excluded.upto)",
               U64(c->server), U64(c->upto)));
}

/* ---- a pass ---- */

static bool has_flag(const struct command_erase_share *c, unsigned flag)
{
    return (c->some.flags & flag) != 0;
}

/* A version that was resealed since the walk saw it is still the same one. */
int erase_find(struct step *s, uint64_t bucket,
               const struct command_erased *item, struct version_row *v)
{
    int rc = version_find(s, bucket, &item->key, item->version, v);

    v->there = rc == 0 && v->there && v->modified_ms == item->modified_ms &&
               (v->size_bytes == item->size_bytes ||
                (v->flags & VERSION_IS_RESEALED) != 0);
    return rc;
}

/* Does something keep it? Counts what does. */
static bool is_kept(const struct step *s, const struct version_row *v,
                    struct row *r)
{
    uint64_t until;
    enum version_kept kept = version_kept(s, v, false, &until);

    r->held += kept == VERSION_ON_HOLD;
    if (kept == VERSION_RETAINED) {
        r->retained++;
        r->until = r->until == 0 || until < r->until ? until : r->until;
    }
    return kept != VERSION_FREE;
}

void erase_link(uint8_t digest[META_ERASE_DIGEST],
                const struct command_erased *item, uint64_t size_bytes,
                const void *etag, size_t etag_len)
{
    uint8_t out[DIGEST_MAX];
    struct buf b = {0};

    buf_append(&b, digest, META_ERASE_DIGEST);
    put_u16(&b, (uint16_t)item->key.len);
    buf_append(&b, item->key.p, item->key.len);
    put_u64(&b, item->version);
    put_u64(&b, size_bytes);
    put_u16(&b, (uint16_t)etag_len);
    buf_append(&b, etag, etag_len);
    put_u8(&b, (uint8_t)item->how);
    digest_of(DIGEST_SHA256, b.data, b.len, out);
    memcpy(digest, out, META_ERASE_DIGEST);
    buf_free(&b);
}

static int list_it(struct step *s, const struct row *r,
                   const struct command_erased *item,
                   const struct version_row *v)
{
    return step_run(
        s,
        SQL("INSERT INTO erased VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
            U64(r->id), U64(r->versions), BLOB(item->key), U64(item->version),
            U64(v->size_bytes), TEXT_OF(v->etag, v->etag_len), U64(item->how)));
}

/* Removes the version, and corrects @item->how to what really happened. */
static int remove_erased(struct step *s, const struct command_erase_share *c,
                         uint64_t bucket, struct command_erased *item,
                         const struct version_row *v)
{
    bool sees = ((c->some.flags & ERASE_SEES_COPIES) != 0) &&
                item->how != META_ERASED_MARKER;
    bool away = false, twin = false;
    uint64_t names = 0;
    int rc = 0;

    CHECK(v->there);
    CHECK(v->modified_ms == item->modified_ms);
    /* The version's key does not protect bytes that are in another store. */
    if (item->how == META_ERASED_KEY) {
        rc = lookup_is_away(s->db, s->err, v->body, &away);
    }
    /* A copy that moved to another class has its own bytes, but the same key.
     */
    if (rc == 0 && sees) {
        rc = step_has(
            s, &twin,
            SQL("SELECT 1 FROM twin WHERE body <> ?1"
                " AND family = (SELECT family FROM twin WHERE body = ?1)"
                " LIMIT 1",
                U64(v->body)));
    }
    if (rc != 0) {
        return rc;
    }
    /* A key that is destroyed makes bytes unreadable wherever they lie. */
    s->erases = item->how != META_ERASED_KEY || away || twin;
    rc = version_remove(s, bucket, &item->key, v);
    s->erases = false;
    /* If the body is still there, a copy has its bytes and their key. */
    if (rc == 0 && sees) {
        rc = apply_body_names(s, v->body, &names);
    }
    item->how = names > 0 || twin ? META_ERASED_SHARED
                : away            ? META_ERASED_BYTES
                                  : item->how;
    return rc;
}

/* Gets the number that @body has in common with all copies of its data. */
static int family_of(struct step *s, uint64_t body, uint64_t *family)
{
    return step_number(
        s, family,
        SQL("SELECT coalesce((SELECT family FROM twin WHERE body = ?1), ?1)",
            U64(body)));
}

/* Records that the version which @r erases now leaves the data of @family to a
 * copy, or that it was the last copy of that data. */
static int record_copy(struct step *s, const struct command_erase_share *c,
                       const struct row *r, enum meta_erased_how how,
                       uint64_t family)
{
    if (how != META_ERASED_SHARED) {
        return step_run(s, SQL("UPDATE erased_copy SET last = ?3"
                               " WHERE request = ?1 AND family = ?2",
                               U64(r->id), U64(family), U64(r->versions)));
    }
    if (r->versions >= META_ERASE_LISTED_MAX &&
        !has_flag(c, ERASE_COUNTS_COPIES)) {
        return 0;
    }
    return step_run(
        s, SQL("INSERT OR REPLACE INTO erased_copy VALUES (?1, ?2, ?3, NULL)",
               U64(r->id), U64(family), U64(r->versions)));
}

/* Removes @v, and adds it to the request's receipt. */
static int erase_and_count(struct step *s, const struct command_erase_share *c,
                           uint64_t bucket, struct command_erased *item,
                           const struct version_row *v, struct row *r)
{
    bool records =
        has_flag(c, ERASE_RECORDS_COPIES) && item->how != META_ERASED_MARKER;
    uint64_t family = 0;
    int rc = records ? family_of(s, v->body, &family) : 0;

    if (rc == 0) {
        rc = remove_erased(s, c, bucket, item, v);
    }
    if (rc == 0 && records) {
        rc = record_copy(s, c, r, item->how, family);
    }
    if (rc == 0 && r->versions < META_ERASE_LISTED_MAX) {
        rc = list_it(s, r, item, v);
    }
    erase_link(r->digest, item, v->size_bytes, v->etag, v->etag_len);
    r->versions++;
    r->keys += item->how == META_ERASED_KEY;
    r->bytes += v->size_bytes;
    r->entry = step_entry(s);
    return rc;
}

/* ---- with ERASE_KEEPS_LEDGER ---- */

int erase_wait_for(struct step *s, uint64_t request,
                   const struct command_waiting *w)
{
    return step_run(
        s, SQL("INSERT OR REPLACE INTO erase_waiting"
               " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)",
               U64(request), BLOB(w->key), U64(w->number), U64(w->version),
               U64(w->modified_ms), U64(w->size_bytes), U64(w->until_ms),
               U64(w->how), U64(w->held)));
}

#define FLAGS_OF_KEY "SELECT flags FROM history WHERE bucket = ?1 AND key = ?2"

/* Searches outward from @seq, where the next version to be erased is near. A
 * search from either end would pass the same delete markers for each version.
 */
static int has_noncurrent_object(struct step *s, uint64_t bucket,
                                 const struct command_bytes *key, uint64_t seq,
                                 bool *has)
{
    struct query ways[] = {
        step_query(s, SQL(FLAGS_OF_KEY " AND seq < ?3 ORDER BY seq DESC",
                          U64(bucket), BLOB(*key), U64(seq))),
        step_query(s, SQL(FLAGS_OF_KEY " AND seq >= ?3 ORDER BY seq",
                          U64(bucket), BLOB(*key), U64(seq)))};
    bool more[] = {true, true};
    int below, above;

    *has = false;
    for (unsigned i = 0; !*has && (more[0] || more[1]); i = 1 - i) {
        more[i] = more[i] && query_next(&ways[i]);
        *has = more[i] && (column_u64(ways[i].row, 0) & VERSION_IS_MARKER) == 0;
    }
    below = query_close(&ways[0]);
    above = query_close(&ways[1]);
    return below != 0 ? below : above;
}

/* Delete markers that hide nothing would only keep the name in listings. They
 * may be too many for this command. */
static int take_lone_markers(struct step *s, uint64_t bucket,
                             const struct command_bytes *key,
                             uint64_t erased_seq, uint64_t request)
{
    bool has_object = false;
    int rc =
        step_has(s, &has_object,
                 SQL("SELECT 1 FROM version WHERE bucket = ?1 AND key = ?2",
                     U64(bucket), BLOB(*key)));

    if (rc == 0 && !has_object) {
        rc = has_noncurrent_object(s, bucket, key, erased_seq, &has_object);
    }
    if (rc != 0 || has_object) {
        return rc;
    }
    return step_run(
        s, SQL("INSERT OR IGNORE INTO erase_waiting SELECT ?3, key, seq,"
               " CASE WHEN flags & ?4 THEN ?5 WHEN name <> 0 THEN name"
               " ELSE seq END, modified, 0, 0, ?6, 0 FROM history"
               " WHERE bucket = ?1 AND key = ?2",
               U64(bucket), BLOB(*key), U64(request), U64(VERSION_IS_NULL),
               U64(META_VERSION_NULL), U64(META_ERASED_MARKER)));
}

/* @v is not locked. If it has gone in another way, it is erased all the same.
 */
static int erase_into_ledger(struct step *s,
                             const struct command_erase_share *c,
                             uint64_t bucket, struct command_erased *item,
                             struct version_row *v, uint32_t i, struct row *r)
{
    const struct command_doomed doomed = {
        .key = item->key,
        .version = item->version,
        .modified_ms = item->modified_ms,
        .request = r->id,
        .reveals = has_flag(c, ERASE_REVEALS)};
    bool stays = false;
    int rc = 0;

    CHECK(r->state != META_ERASE_CANCELLED);
    if (v->there && !doomed.reveals) {
        rc = ledger_hide_older(s, bucket, &item->key, v, i, &stays);
    }
    if (rc != 0 || stays) {
        return rc;
    }
    if (v->there) {
        rc = erase_and_count(s, c, bucket, item, v, r);
    }
    if (rc == 0) {
        rc = ledger_note(s, bucket, &doomed, v->there ? v : NULL);
    }
    if (rc != 0 || doomed.reveals || item->how == META_ERASED_MARKER) {
        return rc;
    }
    return take_lone_markers(s, bucket, &item->key, v->there ? v->seq : 0,
                             r->id);
}

static int erase_or_wait(struct step *s, const struct command_erase_share *c,
                         uint64_t bucket, struct command_erased *item,
                         struct version_row *v, uint32_t i, struct row *r)
{
    enum version_kept kept = VERSION_FREE;
    uint64_t until_ms = 0;
    int rc =
        step_run(s, SQL("DELETE FROM erase_waiting INDEXED BY waiting_by_name"
                        " WHERE request = ?1 AND key = ?2 AND version = ?3",
                        U64(r->id), BLOB(item->key), U64(item->version)));

    if (rc != 0) {
        return rc;
    }
    if (v->there) {
        kept = version_kept(s, v, false, &until_ms);
    }
    if (kept == VERSION_FREE) {
        return erase_into_ledger(s, c, bucket, item, v, i, r);
    }
    return erase_wait_for(
        s, r->id,
        &(struct command_waiting){item->key, v->seq, item->version,
                                  v->modified_ms, v->size_bytes, until_ms,
                                  item->how, kept == VERSION_ON_HOLD});
}

/* Sets the counts of @r, and @s->body to the number of all that are left. */
static int count_waiting(struct step *s, struct row *r)
{
    struct query q = step_query(
        s, SQL("SELECT count(*), sum(held), sum(until > 0 AND NOT held),"
               " min(CASE WHEN until > 0 AND NOT held THEN until END)"
               " FROM erase_waiting WHERE request = ?1",
               U64(r->id)));

    return QUERY_ROW(q, NULL, TO(s->body), TO(r->held), TO(r->retained),
                     TO(r->until));
}

/* ---- the command ---- */

static int erase_one(struct step *s, const struct command_erase_share *c,
                     uint64_t bucket, struct command_erased *item, uint32_t i,
                     struct row *r)
{
    struct version_row v;
    int rc = erase_find(s, bucket, item, &v);

    if (rc != 0) {
        return rc;
    }
    if (has_flag(c, ERASE_KEEPS_LEDGER)) {
        return erase_or_wait(s, c, bucket, item, &v, i, r);
    }
    if (!v.there || is_kept(s, &v, r)) {
        return 0;
    }
    return erase_and_count(s, c, bucket, item, &v, r);
}

static int erase_all(struct step *s, const struct command_erase_share *c,
                     struct row *r)
{
    const struct command_bytes name = bytes_of(r->bucket);
    uint64_t bucket;
    struct command_list rest = c->some.items;
    struct command_erased item;
    int rc = step_bucket(s, &name, &bucket);

    if (rc != 0) {
        return rc;
    }
    if (s->status != 0) {
        s->status = 0; /* the bucket is gone, with all that it had */
        return stop_waiting(s, r->id);
    }
    for (uint32_t i = 0; rc == 0 && COMMAND_NEXT(&rest, &item); i++) {
        rc = erase_one(s, c, bucket, &item, i, r);
    }
    s->version = 0;
    return rc;
}

static int end_pass(struct step *s, const struct command_erase_share *c,
                    struct row *r)
{
    uint64_t clock_ms = s->a->state.clock_ms;
    int rc = has_flag(c, ERASE_KEEPS_LEDGER) ? count_waiting(s, r) : 0;

    r->state = s->body > 0 || c->kept ? META_ERASE_BLOCKED : META_ERASE_DONE;
    if (r->state == META_ERASE_DONE) {
        r->done = clock_ms > s->c->time_ms ? clock_ms : s->c->time_ms;
    }
    /* Even without a version: uploads were aborted by commands of their own,
     * and other partitions have had their share. */
    r->entry = s->a->erased = step_entry(s);
    return rc;
}

int apply_erase_share(struct step *s, const struct command_erase_share *c)
{
    bool reopens = has_flag(c, ERASE_BEGINS | ERASE_KEEPS_LEDGER);
    struct row r;
    int rc = open_row(s, reopens, c->some.request, &r);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (has_flag(c, ERASE_BEGINS)) {
        r.state = META_ERASE_RUNNING;
        r.held = r.retained = r.until = 0;
    }
    rc = erase_all(s, c, &r);
    s->body = r.held + r.retained;
    if (rc == 0 && has_flag(c, ERASE_ENDS)) {
        rc = end_pass(s, c, &r);
    }
    if (rc != 0) {
        return rc;
    }
    return set_row(s, &r);
}

int apply_erase_some(struct step *s, const struct command_erase_some *c)
{
    return apply_erase_share(s, &(struct command_erase_share){.some = *c});
}
