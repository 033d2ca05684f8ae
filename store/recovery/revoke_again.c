#include "store/recovery/revoke_again.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/restore/lost_revocations.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/replication/meta_site.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/meta_group.h"
#include "meta/tables/users/revocation.h"
#include "store/identity/accounts.h"
#include "store/options.h"
#include "store/store.h"
#include "store/tasks/grantees.h"

struct merging {
    struct store *store;
    const struct site_items *lost; /* the facts of the old catalogue */
    struct site_items present;
    struct site_items news; /* for the ledger */
};

/* ---- namesakes ---- */

/* Sets *@is if @thing was made after @fact, which then concerns a namesake. A
 * fact about something with an id concerns only that. */
static int is_namesake(const struct merging *m, const struct site_item *thing,
                       const struct site_item *fact, bool *is, struct err *err)
{
    const char *name = site_subject(thing);
    struct meta_user holder = {.policy = NULL};
    struct meta_key key = {.terms = NULL};
    int rc;

    if (text_starts(thing->name, "key\n")) {
        rc = meta_key_get(m->store->meta, name, &key, err);
    } else if (revocation_id(name, site_text(thing)).len > 0) {
        rc = 0;
    } else if (text_starts(thing->name, "user\n")) {
        rc = meta_user_get(m->store->meta, name, &holder, err);
    } else {
        rc = meta_group_get(m->store->meta, name, &holder, err);
    }
    *is = key.created_ms > fact->stamp || holder.created_ms > fact->stamp;
    meta_key_free(&key);
    meta_user_free(&holder);
    return rc;
}

/* A membership has no time, but is no older than its user and its group. */
static int is_spared(const struct merging *m, const struct site_item *thing,
                     const struct site_item *fact, bool *is, struct err *err)
{
    const struct site_item *group = revocation_group_of(thing, &m->present);
    int rc;

    *is = lost_revocations_spare(m->lost, thing, &m->present);
    if (*is) {
        return 0;
    }
    if (group == NULL) {
        return is_namesake(m, thing, fact, is, err);
    }
    rc = is_namesake(m, group, fact, is, err);
    if (rc != 0 || *is) {
        return rc;
    }
    return is_namesake(m, revocation_user_of(thing, &m->present), fact, is,
                       err);
}

/* ---- removing ---- */

static int keep_restricted(const struct merging *m,
                           const struct site_item *member, struct err *err)
{
    const struct site_item *user = revocation_user_of(member, &m->present);
    const struct site_item *group = revocation_group_of(member, &m->present);
    int rc;

    if (user == NULL || site_text(user)[0] != '\0' ||
        site_text(group)[0] == '\0') {
        return 0;
    }
    rc = PROPOSE(m->store->meta, err, USER_PUT,
                 .name = bytes_of(site_subject(user)),
                 .mode = COMMAND_PUT_REPLACE, .read = bytes_of(""),
                 .policy = bytes_of(ACCOUNTS_NO_RIGHTS),
                 .time_ms = store_date_ms(m->store));
    return rc == ERR_PRECONDITION || rc == ERR_NOT_FOUND ? 0 : rc;
}

static int remove_member(const struct merging *m,
                         const struct site_item *member, struct err *err)
{
    const char *name = site_subject(member);
    size_t len = strcspn(name, "\n");
    int rc = keep_restricted(m, member, err);

    if (rc != 0) {
        return rc;
    }
    return PROPOSE(m->store->meta, err, GROUP_MEMBER,
                   .group = bytes_at(name, len),
                   .user = bytes_of(name + len + 1));
}

static int remove_group(const struct merging *m, const struct site_item *group,
                        struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < m->present.count && rc == 0; i++) {
        if (revocation_group_of(&m->present.list[i], &m->present) == group) {
            rc = keep_restricted(m, &m->present.list[i], err);
        }
    }
    if (rc != 0) {
        return rc;
    }
    return PROPOSE(m->store->meta, err, GROUP_REMOVE,
                   .name = bytes_of(site_subject(group)));
}

static int remove_user(const struct merging *m, const char *name,
                       struct err *err)
{
    int rc = grantees_follow(m->store, name, NULL, err);

    if (rc != 0) {
        return rc;
    }
    return PROPOSE(m->store->meta, err, USER_REMOVE, .name = bytes_of(name));
}

static int remove_thing(const struct merging *m, const struct site_item *thing,
                        struct err *err)
{
    if (text_starts(thing->name, "user\n")) {
        return remove_user(m, site_subject(thing), err);
    }
    if (text_starts(thing->name, "group\n")) {
        return remove_group(m, thing, err);
    }
    if (text_starts(thing->name, "member\n")) {
        return remove_member(m, thing, err);
    }
    CHECK(text_starts(thing->name, "key\n"));
    return PROPOSE(m->store->meta, err, KEY_REMOVE,
                   .access_key = bytes_of(site_subject(thing)));
}

/* As in a restore, the owner of a bucket stays, without its keys. Whatever
 * stays gets a fact that says so. */
static int remove_if_revoked(struct merging *m, const struct site_item *thing,
                             struct err *err)
{
    const struct revocation_name name =
        revocation_name_in(REVOCATION_OF_THING, thing, &m->present);
    const struct site_item *fact = revocation_later(
        site_find(&m->present, name.text), site_find(m->lost, name.text));
    bool spared;
    int rc;

    if (!revocation_revokes(fact)) {
        return 0;
    }
    rc = is_spared(m, thing, fact, &spared, err);
    if (rc == 0 && !spared) {
        rc = remove_thing(m, thing, err);
    }
    if (spared || rc == ERR_PRECONDITION) {
        revocation_make(name.text, fact->stamp + 1, false, &m->news);
        return 0;
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int merge(struct store *store, const struct site_items *lost,
                 struct err *err)
{
    struct merging m = {.store = store, .lost = lost};
    int rc = meta_site_present(store->meta, &m.present, err);

    /* Backwards, an account comes after its users. */
    for (size_t i = m.present.count; i-- > 0 && rc == 0;) {
        rc = remove_if_revoked(&m, &m.present.list[i], err);
    }
    for (size_t i = 0; i < lost->count; i++) {
        if (revocation_revokes(&lost->list[i])) {
            site_copy(&lost->list[i], &m.news);
        }
    }
    if (rc == 0) {
        rc = meta_site_merge_facts(store->meta, &m.news, err);
    }
    site_items_free(&m.present);
    site_items_free(&m.news);
    return rc;
}

int revoke_again(struct store *store, struct err *err)
{
    const char *data = store->options->data;
    struct site_items facts = {.count = 0};
    uint64_t era = 0;
    int rc = lost_revocations_load(data, &era, &facts, err);

    /* In the same era, the catalogue has lost nothing. */
    if (rc == 0 && facts.count > 0 &&
        era != meta_point_now(store->meta, 0).era) {
        site_sort(&facts);
        rc = merge(store, &facts, err);
    }
    if (rc == 0 && facts.count > 0) {
        rc = lost_revocations_forget(data, err);
    }
    site_items_free(&facts);
    return rc == 0 ? 0
                   : err_wrap(err, rc, "revocations from before the restore");
}
