#include "meta/restore/access_copy.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "meta/apply/apply_step.h"
#include "meta/db/meta_era.h"
#include "meta/meta_groups.h"
#include "meta/read/meta_internal.h"
#include "meta/restore/meta_rebuild.h"
#include "meta/restore/replay.h"
#include "meta/restore/survivor.h"
#include "meta/tables/history/command_doubt.h"
#include "meta/tables/keys/meta_retired.h"
#include "meta/tables/users/revocation.h"

/* Each enrolment has a new number, so an item's name has that too. */
static int read_devices(struct survivor *s, enum meta_device_state state,
                        struct site_items *out, struct err *err)
{
    struct query q = sql_open(&s->db, err,
                              SQL("SELECT number || '\n' || name FROM device"
                                  " WHERE state = ?1 ORDER BY 1",
                                  U64(state)));

    while (query_next(&q)) {
        site_items_add(out, (const char *)sqlite3_column_text(q.row, 0));
    }
    return query_close(&q);
}

static int read_rotation(struct survivor *s, struct access_copy *out,
                         struct err *err)
{
    struct query q =
        sql_open(&s->db, err, SQL("SELECT entry, changed FROM root_key"));
    int rc = QUERY_ROW(q, NULL, TO(out->rotation_entry), TO(out->rotation_ms));

    if (rc != 0) {
        return rc;
    }
    return meta_retired_read(&s->db, &out->retired_ms, err);
}

static struct revocation_name revival_name(void)
{
    return revocation_name(REVOCATION_OF_REVIVAL, "", "", "");
}

static int read_tentative(struct survivor *s, struct access_copy *out,
                          struct err *err)
{
    const struct revocation_name name = revival_name();
    const struct site_item *fact = site_find(&out->present, name.text);

    if (fact == NULL || revocation_revokes(fact)) {
        return 0;
    }
    return sql_has(&s->db, err, &out->is_tentative,
                   SQL("SELECT 1 FROM doubt WHERE drive = ?1 AND resolved = 0",
                       U64(DOUBT_OF_CATALOGUE)));
}

int access_copy_read(struct survivor *s, struct access_copy *out,
                     struct err *err)
{
    struct query q = sql_open(
        &s->db, err,
        SQL("SELECT * FROM master_key WHERE name = 's3' ORDER BY number"));
    int rc;

    *out =
        (struct access_copy){.era = s->era, .applied = s->apply.state.applied};
    while (query_next(&q)) {
        out->masters =
            array_grow(out->masters, out->master_count, sizeof *out->masters);
        meta_master_key_row(q.row, &out->masters[out->master_count++]);
    }
    rc = query_close(&q);
    if (rc == 0) {
        rc = sql_has(&s->db, err, &out->encrypts, SQL("SELECT 1 FROM secrets"));
    }
    if (rc == 0) {
        rc = read_rotation(s, out, err);
    }
    if (rc == 0) {
        rc = meta_site_read(&s->db, &out->stored, &out->present, err);
    }
    if (rc == 0) {
        rc = read_tentative(s, out, err);
    }
    if (rc == 0) {
        rc = read_devices(s, META_DEVICE_ENROLLED, &out->devices, err);
    }
    if (rc == 0) {
        rc = read_devices(s, META_DEVICE_REVOKED, &out->revoked_devices, err);
    }
    return rc;
}

void access_copy_free(struct access_copy *copy)
{
    site_items_free(&copy->present);
    site_items_free(&copy->stored);
    site_items_free(&copy->devices);
    site_items_free(&copy->revoked_devices);
    edits_free(&copy->edits);
    free(copy->masters);
}

/* Without a timeline, a higher index counts only within one era. */
static bool descends(struct survivor *s, struct meta_db *made)
{
    struct meta_state state = {0};
    uint64_t era = 0;

    return survivor_continues(s, made) &&
           meta_state_get(made, &state, NULL) == 0 &&
           meta_era_get(made->sqlite, &era, NULL) == 0 &&
           (state.timeline != 0 || era == s->era);
}

static void add_copy(struct survivors *r, const char *dir, bool is_in_use,
                     struct survivor *s, struct meta_db *made)
{
    struct access_copy copy;

    if (access_copy_read(s, &copy, NULL) != 0) {
        access_copy_free(&copy);
        return;
    }
    copy.dir = dir;
    copy.is_in_use = is_in_use;
    copy.descends = descends(s, made);
    edits_read(&copy.edits, 0, &s->db, made, r->rebuild->made_ms);
    r->copies = array_grow(r->copies, r->count, sizeof copy);
    r->copies[r->count++] = copy;
}

void survivors_add(struct survivors *r, const char *dir, bool is_in_use)
{
    char *first = meta_partition_dir(dir, 0);
    char *made_first = meta_partition_dir(r->made, 0);
    char *path = mem_printf("%s/" CATALOGUE_FILE, made_first);
    struct meta_db made = {0};
    struct err err = {{0}};
    struct survivor s;

    if (survivor_open(&s, first, 0, path, &err) == 0) {
        if (meta_db_open(&made, path, META_DB_READER, &err) == 0 &&
            survivor_is_related(&s, &made)) {
            add_copy(r, dir, is_in_use, &s, &made);
        }
        meta_db_close(&made);
        survivor_close(&s);
    }
    free(path);
    free(made_first);
    free(first);
}

bool access_copy_is_newer(const struct access_copy *a,
                          const struct access_copy *b)
{
    return a->era != b->era ? a->era > b->era : a->applied > b->applied;
}

const struct access_copy *survivors_heir(const struct survivors *r)
{
    const struct access_copy *heir = NULL;

    for (size_t i = 0; i < r->count; i++) {
        const struct access_copy *copy = &r->copies[i];
        if (copy->descends && !copy->is_tentative &&
            (heir == NULL || access_copy_is_newer(copy, heir))) {
            heir = copy;
        }
    }
    return heir;
}

bool survivors_is_latest(const struct survivors *r,
                         const struct access_copy *copy)
{
    const struct access_copy *heir = survivors_heir(r);

    return copy->descends &&
           (heir == NULL || copy == heir || access_copy_is_newer(copy, heir));
}

bool survivors_is_branch(const struct survivors *r,
                         const struct access_copy *copy)
{
    const struct access_copy *heir = survivors_heir(r);

    return !copy->descends &&
           (heir == NULL || access_copy_is_newer(copy, heir));
}

/* Returns true if @copy would have @enrolment, had that not ended. */
static bool is_witness(const struct survivors *r,
                       const struct access_copy *copy, const char *enrolment)
{
    const char *name = strchr(enrolment, '\n') + 1;

    return survivors_is_latest(r, copy) ||
           (survivors_is_branch(r, copy) &&
            edits_may_have(&copy->edits, EDIT_DEVICE_END, name));
}

bool survivors_end_device(const struct survivors *r, const char *enrolment)
{
    for (size_t i = 0; i < r->count; i++) {
        const struct access_copy *copy = &r->copies[i];
        if (site_find(&copy->revoked_devices, enrolment) != NULL ||
            (is_witness(r, copy, enrolment) &&
             site_find(&copy->devices, enrolment) == NULL)) {
            return true;
        }
    }
    return false;
}

/* A revival outdates a fact by the least step, and a change has its own time.
 */
static bool is_of_revival(const struct survivors *r,
                          const struct site_item *fact)
{
    if (!revocation_is_fact(fact) || revocation_revokes(fact)) {
        return false;
    }
    for (size_t i = 0; i < r->count; i++) {
        const struct site_item *earlier =
            site_find(&r->copies[i].present, fact->name);
        if (earlier != NULL && earlier->stamp + 1 == fact->stamp) {
            return true;
        }
    }
    return false;
}

/* Returns true if an earlier era has been put back in the place of @copy. */
static bool was_undone(const struct survivors *r,
                       const struct access_copy *copy)
{
    bool has_successor = false;

    for (size_t i = 0; i < r->count; i++) {
        if (r->copies[i].is_in_use && r->copies[i].era >= copy->era) {
            return false;
        }
        has_successor |= r->copies[i].is_in_use;
    }
    return has_successor;
}

void survivors_discount_revivals(struct survivors *r)
{
    for (size_t i = 0; i < r->count; i++) {
        struct access_copy *copy = &r->copies[i];
        copy->is_tentative |= was_undone(r, copy);
        for (size_t n = 0; n < copy->present.count && copy->is_tentative; n++) {
            if (is_of_revival(r, &copy->present.list[n])) {
                copy->present.list[n].stamp = 0;
            }
        }
    }
}

void survivors_note_revival(const struct survivors *r,
                            const struct access_copy *base,
                            struct site_items *facts)
{
    const struct revocation_name name = revival_name();
    const struct site_item *fact = site_find(&base->present, name.text);

    for (size_t i = 0; i < r->count; i++) {
        fact =
            revocation_later(fact, site_find(&r->copies[i].present, name.text));
    }
    if (fact != NULL || r->rebuild->revives_users) {
        revocation_make(name.text, revocation_stamp(fact) + 1,
                        !r->rebuild->revives_users, facts);
    }
}

/* A restore cannot keep a rotation, because it may lack the later key. Log
 * indexes grow across restores, so a higher one is a later rotation. */
int survivors_keep_root_retired(const struct survivors *r,
                                const struct access_copy *base,
                                struct meta_db *db, struct buf *report,
                                struct err *err)
{
    uint64_t retired_ms = base->retired_ms;

    for (size_t i = 0; i < r->count; i++) {
        const struct access_copy *copy = &r->copies[i];
        if (copy->rotation_entry > base->rotation_entry) {
            retired_ms = larger_u64(retired_ms, copy->rotation_ms);
        } else if (copy->rotation_entry == base->rotation_entry) {
            retired_ms = larger_u64(retired_ms, copy->retired_ms);
        }
    }
    if (retired_ms == 0) {
        return 0;
    }
    buf_str(report,
            "This brings back a root key that was replaced, and new backups "
            "will be encrypted with it. After you resume, run godwit kms root "
            "rotate again.\n");
    /* A time in the future would end new sessions too. */
    return meta_retired_write(db, smaller_u64(retired_ms, clock_real_ms()),
                              err);
}
