#include "store/remotes/sites/site_renames.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"
#include "meta/tables/users/revocation.h"
#include "policy/iam_record.h"
#include "store/identity/iam_merge.h"
#include "store/remotes/sites/site_ledger.h"
#include "store/remotes/sites/site_secret.h"

struct sides {
    const struct site_items *old, *new;
    struct site_items *out;
};

static bool is_holder(const struct site_item *item)
{
    return site_exists(item) && (site_kind_of(item->name) == SITE_USER ||
                                 site_kind_of(item->name) == SITE_GROUP);
}

bool site_same_id(const struct site_item *a, const struct site_item *b)
{
    struct command_bytes id, other;

    if (!is_holder(a) || !is_holder(b)) {
        return false;
    }
    id = revocation_id(site_subject(a), site_text(a));
    other = revocation_id(site_subject(b), site_text(b));
    return id.len > 0 && id.len == other.len &&
           memcmp(id.p, other.p, id.len) == 0;
}

/* Returns the later of the two sides' facts with this name, or NULL. */
static const struct site_item *find_fact(const struct sides *s,
                                         struct revocation_name name)
{
    return revocation_later(site_find(s->old, name.text),
                            site_find(s->new, name.text));
}

static const struct site_item *old_fact(const struct sides *s,
                                        enum revocation_topic topic,
                                        const struct site_item *thing)
{
    return find_fact(s, revocation_name_in(topic, thing, s->old));
}

const struct site_item *site_successor(const struct site_item *holder,
                                       const struct site_items *old,
                                       const struct site_items *new)
{
    const struct sides s = {old, new, NULL};

    if (!is_holder(holder) ||
        !revocation_revokes(old_fact(&s, REVOCATION_OF_THING, holder)) ||
        revocation_revokes(old_fact(&s, REVOCATION_OF_ID, holder))) {
        return NULL;
    }
    for (size_t i = 0; i < new->count; i++) {
        const struct site_item *item = &new->list[i];
        if (site_same_id(holder, item) &&
            site_ledger_revocation(item, new, old) == NULL) {
            return item;
        }
    }
    return NULL;
}

/* ---- one item ---- */

static const struct site_item *cite(const struct sides *s,
                                    const struct site_item *fact)
{
    if (fact != NULL) {
        site_copy(fact, s->out);
    }
    return fact;
}

/* Returns the empty value of a new item, which beats those of both sides. */
static struct buf *add_item(const struct sides *s, const char *name)
{
    struct site_item *item = site_items_add(s->out, name);

    item->stamp = larger_u64(site_stamp_after(site_find(s->old, name), 0),
                             site_stamp_after(site_find(s->new, name), 1));
    return &item->value;
}

/* A cluster that is joined keeps its own value of @thing, unless a fact says
 * that there is a later one. */
static void outdate(const struct sides *s, const struct site_item *thing)
{
    const struct revocation_name name =
        revocation_name_in(REVOCATION_OF_VALUE, thing, s->new);

    revocation_make(name.text, revocation_stamp(find_fact(s, name)) + 1, false,
                    s->out);
}

/* A record gets times with its first change, unless it is too large for them.
 */
static bool was_changed(const char *text)
{
    struct iam_record record = {.path = ""};
    bool has_times = iam_record_read(text, strlen(text), &record, NULL) == 0 &&
                     record.changed.count > 0;

    iam_record_free(&record);
    return has_times || strlen(text) > META_USER_POLICY_MAX / 2;
}

static void merge_records(const struct site_item *holder,
                          const struct site_item *successor, struct buf *value)
{
    struct buf old = {0}, new = {0}, merged = {0};
    const char *before = site_record_import(holder, &old);
    const char *after = site_record_import(successor, &new);

    if (iam_merge(before, after, &merged)) {
        after = (const char *)merged.data;
    } else if (was_changed(before) && !was_changed(after)) {
        after = before;
    }
    site_record_export(after, value);
    buf_free(&old);
    buf_free(&new);
    buf_free(&merged);
}

static bool rename_holder(const struct sides *s, const struct site_item *holder)
{
    const struct site_item *successor = site_successor(holder, s->old, s->new);

    if (successor == NULL) {
        return false;
    }
    cite(s, old_fact(s, REVOCATION_OF_THING, holder));
    cite(s, find_fact(
                s, revocation_name_in(REVOCATION_OF_THING, successor, s->new)));
    merge_records(holder, successor, add_item(s, successor->name));
    outdate(s, successor);
    return true;
}

/* Returns true if the last change of @key was made under the former name. */
static bool has_last_change(const struct sides *s, const struct site_item *key,
                            const struct site_item *moved)
{
    const struct revocation_name name =
        revocation_name_in(REVOCATION_OF_VALUE, key, s->old);
    const struct site_item *before = cite(s, find_fact(s, name));
    const struct site_item *after = cite(
        s,
        find_fact(s, revocation_name_in(REVOCATION_OF_VALUE, moved, s->new)));

    return before == site_find(s->old, name.text) &&
           revocation_stamp(before) > revocation_stamp(after);
}

static bool rename_key(const struct sides *s, const struct site_item *key)
{
    const struct site_item *user = revocation_user_of(key, s->old);
    const struct site_item *successor = site_successor(user, s->old, s->new);
    const struct site_item *other = site_find(s->new, key->name), *fact;
    bool moved, ours;
    const char *text;

    if (successor == NULL ||
        revocation_revokes(cite(s, old_fact(s, REVOCATION_OF_ID, key)))) {
        return false;
    }
    fact = cite(s, old_fact(s, REVOCATION_OF_THING, key));
    moved =
        site_exists(other) && revocation_user_of(other, s->new) == successor;
    if (!moved && other != NULL && site_digest(other) != site_digest(key)) {
        return false;
    }
    /* A later change here may have replaced the moved key. The rename itself
     * has then revoked it, together with its user. */
    if (!moved && revocation_revokes(fact) &&
        (other == NULL ||
         revocation_stamp(fact) !=
             revocation_stamp(old_fact(s, REVOCATION_OF_THING, user)))) {
        return false;
    }
    ours = !moved || has_last_change(s, key, other);
    if (moved && ours) {
        outdate(s, other);
    }
    text = site_text(ours ? key : other);
    buf_printf(add_item(s, key->name), "+%s%s", site_subject(successor),
               text + strcspn(text, "\n"));
    return true;
}

static bool rename_member(const struct sides *s, const struct site_item *member)
{
    const struct site_item *user = revocation_user_of(member, s->old);
    const struct site_item *group = revocation_group_of(member, s->old);
    const struct site_item *new_user = site_successor(user, s->old, s->new);
    const struct site_item *new_group = site_successor(group, s->old, s->new);
    const struct site_item *other;
    bool goes_on;
    char *name;

    if (user == NULL || group == NULL ||
        (new_user == NULL && new_group == NULL)) {
        return false;
    }
    name = mem_printf("member\n%s\n%s",
                      site_subject(new_group != NULL ? new_group : group),
                      site_subject(new_user != NULL ? new_user : user));
    other = site_find(s->new, name);
    /* The rename has revoked, and made anew, each membership that it knew. */
    goes_on =
        !revocation_revokes(cite(s, old_fact(s, REVOCATION_OF_THING, member)));
    if (other != NULL) {
        goes_on = site_exists(other);
    }
    if (goes_on) {
        buf_char(add_item(s, name), '+');
    }
    free(name);
    return goes_on;
}

/* Returns true if @thing goes on under another name. Appends what it becomes,
 * with the changes that were made under the former name, and the facts on which
 * that rests. */
static bool rename_item(const struct site_item *thing,
                        const struct site_items *old,
                        const struct site_items *new, struct site_items *out)
{
    const struct sides s = {old, new, out};

    if (!site_exists(thing)) {
        return false;
    }
    switch (site_kind_of(thing->name)) {
        case SITE_KEY:
            return !site_secret_is_locked(thing) && rename_key(&s, thing);
        case SITE_MEMBER:
            return rename_member(&s, thing);
        default:
            return rename_holder(&s, thing);
    }
}

/* ---- all items ---- */

/* Once the job has seen a successor, it merges the ledgers. They then no longer
 * show which side has made a change. */
static bool has_unseen_successor(const struct site_state *s)
{
    for (size_t i = 0; i < s->present.count; i++) {
        const struct site_item *successor =
            site_successor(&s->present.list[i], &s->present, &s->stored);
        if (successor != NULL &&
            (uint32_t)successor->seen != (uint32_t)site_digest(successor)) {
            return true;
        }
    }
    return false;
}

void site_renames_pending(const struct site_state *s, struct site_items *out)
{
    struct site_items renamed = {.count = 0};

    if (!has_unseen_successor(s)) {
        return;
    }
    for (size_t i = 0; i < s->present.count; i++) {
        rename_item(&s->present.list[i], &s->present, &s->stored, &renamed);
    }
    for (size_t i = 0; i < renamed.count; i++) {
        const struct site_item *item = &renamed.list[i];
        if (!revocation_is_fact(item) &&
            site_digest(item) !=
                site_digest(site_find(&s->stored, item->name))) {
            site_copy(item, out);
        }
    }
    site_items_free(&renamed);
}

static void rename_all(const struct sides *s, struct site_items *former)
{
    for (size_t i = 0; i < s->old->count; i++) {
        if (rename_item(&s->old->list[i], s->old, s->new, s->out)) {
            site_items_add(former, s->old->list[i].name);
        }
    }
}

void site_renames_join(const struct site_items *here,
                       const struct site_items *there, struct site_items *first,
                       struct site_items *former)
{
    size_t begin = first->count;

    rename_all(&(struct sides){here, there, first}, former);
    rename_all(&(struct sides){there, here, first}, former);
    site_sort(former);
    for (size_t i = begin; i < first->count; i++) {
        struct site_item *item = &first->list[i];
        uint64_t own = site_digest(site_find(here, item->name));
        item->local = true;
        item->seen = site_seen(own, own);
    }
}
