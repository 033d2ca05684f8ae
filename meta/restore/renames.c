#include "meta/restore/renames.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "meta/apply/apply_step.h"
#include "meta/command/values.h"
#include "meta/restore/old_names.h"
#include "meta/restore/survivor.h"
#include "meta/tables/users/command_user.h"

struct renaming {
    struct step *step;
    meta_arns_f arns_of;
    bool edits_trust; /* otherwise roles get their later trust policies */
};

static bool is_user(const struct site_item *item)
{
    return text_starts(item->name, "user\n");
}

/* Appends the record of @item to @out, under another @name. */
static void add_as(const struct site_item *item, const char *name,
                   struct site_items *out)
{
    struct site_item *copy = site_copy(item, out);

    free(copy->name);
    copy->name = mem_strdup(name);
}

/* The step gets a status if the new name is taken. */
static int rename_one(const struct renaming *r, const struct site_item *from,
                      const struct site_item *to)
{
    const struct command_user_rename names = {bytes_of(site_subject(from)),
                                              bytes_of(site_subject(to))};
    int rc;

    r->step->status = 0;
    if (!is_user(from)) {
        return apply_group_rename(r->step, &names);
    }
    rc = apply_user_rename(r->step, &names);
    if (rc != 0 || r->step->status != 0) {
        return rc;
    }
    rc = old_names_follow_in_lists(r->step, from, to);
    if (rc == 0 && r->edits_trust) {
        rc = old_names_follow_in_trust(r->step, r->arns_of, from, to);
    }
    if (rc != 0) {
        return rc;
    }
    return old_names_follow_in_buckets(r->step, r->arns_of, from, to);
}

/* All first move to names in their accounts that nobody can have. */
static int rename_all(const struct renaming *r, const struct renames *all)
{
    struct site_items parked = {.count = 0};
    int rc = 0;

    for (size_t i = 0; i < all->from.count && rc == 0; i++) {
        const struct site_item *from = &all->from.list[i];
        char *name = mem_printf("%.*s/(%zu)", (int)strcspn(from->name, "/"),
                                from->name, i);
        add_as(from, name, &parked);
        free(name);
        rc = rename_one(r, from, &parked.list[i]);
    }
    /* What still has one of the new names meant a user who is lost. */
    for (size_t i = 0; i < parked.count && r->edits_trust && rc == 0; i++) {
        rc = old_names_follow_in_trust(r->step, r->arns_of, &all->to.list[i],
                                       NULL);
    }
    for (size_t i = 0; i < parked.count && rc == 0; i++) {
        rc = rename_one(r, &parked.list[i], &all->to.list[i]);
        if (rc == 0 && r->step->status != 0) {
            rc = rename_one(r, &parked.list[i], &all->from.list[i]);
        }
    }
    site_items_free(&parked);
    return rc;
}

int renames_apply(struct step *s, meta_arns_f arns_of,
                  const struct renames *all)
{
    return rename_all(&(struct renaming){s, arns_of, false}, all);
}

/* ---- folders that go by a user's name ---- */

static int goes_by_names(struct step *s, bool *out)
{
    return step_has(
        s, out,
        SQL("SELECT 1 FROM (SELECT policy FROM user"
            " UNION ALL SELECT policy FROM user_group"
            " UNION ALL SELECT value FROM bucket_config)"
            " WHERE instr(lower(CAST(policy AS TEXT)), 'aws:username')"));
}

static bool has_name(const struct site_items *list,
                     const struct site_item *item)
{
    for (size_t i = 0; i < list->count; i++) {
        if (strcmp(list->list[i].name, item->name) == 0) {
            return true;
        }
    }
    return false;
}

static void print_names(const char *words, struct buf *names,
                        struct buf *report)
{
    if (names->len > 0) {
        name_make_printable((char *)names->data);
        buf_printf(report, "%s: %s\n", words, (const char *)names->data);
    }
    buf_free(names);
}

static int keep_folders(struct step *s, meta_arns_f arns_of,
                        const struct renames *all, struct buf *report)
{
    struct renames back = {.from.count = 0};
    struct buf undone = {0}, kept = {0};
    bool matters = false;
    int rc = goes_by_names(s, &matters);

    if (rc != 0 || !matters) {
        return rc;
    }
    for (size_t i = 0; i < all->from.count; i++) {
        const struct site_item *from = &all->from.list[i];
        const struct site_item *to = &all->to.list[i];
        bool passes = has_name(&all->to, from) || has_name(&all->from, to) ||
                      has_name(&all->removed, to);
        struct buf *names = passes ? &undone : &kept;
        if (!is_user(from)) {
            continue;
        }
        buf_printf(names, "%s%s to %s", names->len > 0 ? ", " : "",
                   site_subject(from), site_subject(to));
        if (passes) {
            site_copy(to, &back.from);
            add_as(to, from->name, &back.to);
        }
    }
    print_names(
        "Renames that are undone, because aws:username would give one "
        "user the objects of another",
        &undone, report);
    print_names(
        "Renames that are kept, while objects return to the folders of "
        "the old names, which you must move if they go by aws:username",
        &kept, report);
    rc = rename_all(&(struct renaming){s, arns_of, true}, &back);
    renames_free(&back);
    return rc;
}

int renames_keep_folders(const struct renames *all, const char *made,
                         meta_arns_f arns_of, struct buf *report,
                         struct err *err)
{
    /* The ledger learns of it, or it would go on revoking the old names. */
    const struct command command = {.type = COMMAND_USER_RENAME,
                                    .more.ledger_ms = clock_real_ms()};
    struct survivor s;
    struct step step = {.a = &s.apply, .db = &s.db, .c = &command, .err = err};
    int rc;

    if (all->from.count == 0) {
        return 0;
    }
    rc = survivor_edit(&s, made, err);
    if (rc != 0) {
        return rc;
    }
    rc = keep_folders(&step, arns_of, all, report);
    if (rc == 0) {
        rc = survivor_finish(&s, err);
    }
    survivor_close(&s);
    return rc;
}

void renames_free(struct renames *all)
{
    site_items_free(&all->from);
    site_items_free(&all->to);
    site_items_free(&all->removed);
}
