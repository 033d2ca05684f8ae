#include "meta/tables/erasures/apply_ledger.h"

#include "base/check.h"
#include "meta/command/partition.h"
#include "meta/tables/objects/version_order.h"

/* ---- facts ---- */

static int add_fact(struct step *s, const struct command_fact *fact)
{
    return step_run(s, SQL("INSERT OR IGNORE INTO ledger VALUES (?1, ?2, ?3)",
                           BLOB_OF(fact->id, LEDGER_ID_BYTES),
                           U64(fact->request), U64(fact->reveals)));
}

int ledger_has_replica(struct step *s, bool *erased)
{
    const struct command_replica *r = &s->c->more.replica;
    const struct ledger_id id = ledger_id_of_version(s->bucket_name, s->c->key,
                                                     r->name, r->modified_ms);

    return step_has(s, erased,
                    SQL("SELECT 1 FROM ledger WHERE id = ?1",
                        BLOB_OF(id.bytes, sizeof id.bytes)));
}

/* A backup may have the data of a copy as another version: from before a
 * rename, or with the metadata that the copy has corrected. */
static int note_body(struct step *s, const struct version_row *v,
                     uint64_t request)
{
    const struct ledger_id id = ledger_id_of_body(bytes_of(""), v->body);
    uint64_t names = 0;
    int rc;

    if (!version_may_be_copy(v->seq, v->body)) {
        return 0;
    }
    rc = apply_body_names(s, v->body, &names);
    if (rc != 0 || names > 0) {
        return rc;
    }
    return add_fact(s, &(struct command_fact){id.bytes, request, false});
}

int ledger_note(struct step *s, uint64_t bucket,
                const struct command_doomed *item,
                const struct version_row *removed)
{
    const struct ledger_id id = ledger_id_of_version(
        s->bucket_name, item->key, item->version, item->modified_ms);
    struct command_fact fact = {id.bytes, item->request, false};
    struct version_row current;
    int rc = 0;

    /* An id without a bucket's name would stand for a body. */
    CHECK(s->bucket_name.len > 0);
    if (item->reveals) {
        rc = step_version(s, bucket, &item->key, &current);
        fact.reveals = rc == 0 && current.there &&
                       current.modified_ms <= item->modified_ms;
    }
    if (rc == 0) {
        rc = add_fact(s, &fact);
    }
    if (rc != 0 || removed == NULL) {
        return rc;
    }
    return note_body(s, removed, item->request);
}

int apply_ledger_add(struct step *s, const struct command_ledger_add *c)
{
    struct command_list rest = c->items;
    struct command_fact fact;
    int rc = 0;

    while (rc == 0 && COMMAND_NEXT(&rest, &fact)) {
        rc = add_fact(s, &fact);
    }
    return rc;
}

/* ---- versions ---- */

/* Sets *@would to whether the removal of @v makes another version current. */
static int would_reveal(struct step *s, uint64_t bucket,
                        const struct command_bytes *key,
                        const struct version_row *v, bool *would)
{
    return step_has(
        s, would,
        SQL("SELECT 1 FROM (SELECT seq, flags FROM history WHERE bucket = ?1"
            " AND key = ?2 AND seq <> ?3 ORDER BY seq DESC LIMIT 1)"
            " WHERE seq < ?3 AND NOT flags & ?4 AND NOT EXISTS (SELECT 1"
            " FROM version WHERE bucket = ?1 AND key = ?2 AND seq <> ?3)",
            U64(bucket), BLOB(*key), U64(v->seq), U64(VERSION_IS_MARKER)));
}

int ledger_hide_older(struct step *s, uint64_t bucket,
                      const struct command_bytes *key, struct version_row *v,
                      uint32_t i, bool *stays)
{
    bool would = false;
    int rc = would_reveal(s, bucket, key, v, &would);

    CHECK(v->there);
    *stays = would && v->in_history;
    if (rc != 0 || !would || *stays) {
        return rc;
    }
    return version_hide(s, bucket, key, v, i);
}

static bool is_named(const struct step *s, const struct version_row *v,
                     const struct command_doomed *item)
{
    struct ledger_id found, named;

    if (!v->there) {
        return false;
    }
    found = ledger_id_of_version(s->bucket_name, item->key, v->name,
                                 v->modified_ms);
    named = ledger_id_of_version(s->bucket_name, item->key, item->version,
                                 item->modified_ms);
    return ledger_id_compare(&found, &named) == 0;
}

static int erase_doomed(struct step *s, uint64_t bucket,
                        const struct command_doomed *item, uint32_t i)
{
    struct version_row v;
    uint64_t until_ms;
    bool stays = false;
    int rc = version_find(s, bucket, &item->key, item->version, &v);

    if (rc != 0) {
        return rc;
    }
    if (!is_named(s, &v, item)) {
        return ledger_note(s, bucket, item, NULL);
    }
    if (!item->unlocked &&
        version_kept(s, &v, false, &until_ms) != VERSION_FREE) {
        return 0;
    }
    if (!item->reveals) {
        rc = ledger_hide_older(s, bucket, &item->key, &v, i, &stays);
    }
    if (rc != 0 || stays) {
        return rc;
    }
    rc = version_remove(s, bucket, &item->key, &v);
    if (rc != 0) {
        return rc;
    }
    return ledger_note(s, bucket, item, &v);
}

int apply_ledger_erase(struct step *s, const struct command_ledger_erase *c)
{
    struct command_list rest = c->items;
    struct command_doomed item;
    uint64_t bucket;
    int rc = step_bucket(s, &c->bucket, &bucket);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->erases = true;
    for (uint32_t i = 0; rc == 0 && COMMAND_NEXT(&rest, &item); i++) {
        rc = erase_doomed(s, bucket, &item, i);
    }
    s->version = 0;
    return rc;
}
