#include "store/remotes/sites/site_ledger.h"

#include "meta/tables/users/revocation.h"

const struct site_item *site_ledger_revocation(const struct site_item *thing,
                                               const struct site_items *own,
                                               const struct site_items *other)
{
    const struct revocation_name name =
        revocation_name_in(REVOCATION_OF_THING, thing, own);
    const struct site_item *fact = revocation_later(
        site_find(own, name.text), site_find(other, name.text));
    const struct revocation_name id =
        revocation_name_in(REVOCATION_OF_ID, thing, own);
    const struct site_item *by_id =
        revocation_later(site_find(own, id.text), site_find(other, id.text));

    /* It may have been removed under another name. */
    if (revocation_revokes(by_id)) {
        fact = revocation_later(fact, by_id);
    }
    return revocation_revokes(fact) ? fact : NULL;
}

const struct site_item *site_ledger_later_change(
    const struct site_item *thing, const struct site_items *own,
    const struct site_items *ledger, const struct site_items *other)
{
    const struct revocation_name name =
        revocation_name_in(REVOCATION_OF_VALUE, thing, own);
    const struct site_item *fact = site_find(ledger, name.text);
    uint64_t other_ms = revocation_stamp(site_find(other, name.text));

    return revocation_stamp(fact) > other_ms ? fact : NULL;
}

/* ---- judging ---- */

/* Keys and memberships go with their user, or a new user of the same name would
 * inherit them. */
static const struct site_item *against_present(const struct site_state *s,
                                               const struct site_item *item)
{
    const struct site_item *fact =
        site_ledger_revocation(item, &s->present, &s->stored);

    if (fact != NULL || item == NULL) {
        return fact;
    }
    return site_ledger_revocation(revocation_user_of(item, &s->present),
                                  &s->present, &s->stored);
}

static const struct site_item *against_stored(const struct site_state *s,
                                              const struct site_item *item)
{
    const struct site_item *fact =
        site_ledger_revocation(item, &s->stored, &s->present);

    /* The item may belong to a new user of that name, who has yet to arrive.
     * Otherwise it goes with its user. */
    if (fact == NULL ||
        site_ledger_revocation(revocation_user_of(item, &s->stored), &s->stored,
                               &s->present) != NULL) {
        return NULL;
    }
    return fact;
}

enum site_verdict site_ledger_judge(const struct site_state *s,
                                    const struct site_item *stored,
                                    const struct site_item *present,
                                    uint64_t *revoked_ms)
{
    const struct site_item *here = against_present(s, present);
    const struct site_item *there = against_stored(s, stored);
    bool present_holds = present != NULL && here == NULL;
    bool stored_holds = site_exists(stored) && there == NULL;

    if (here == NULL && there == NULL) {
        /* A cluster that is joined has yet to record what it has. */
        bool outdated = stored_holds && stored->seen == 0 &&
                        site_ledger_later_change(present, &s->present,
                                                 &s->stored, &s->present);
        return outdated ? SITE_STORED_WINS : SITE_NO_VERDICT;
    }
    if (stored_holds) {
        return SITE_STORED_WINS;
    }
    if (present_holds) {
        return SITE_PRESENT_WINS;
    }
    *revoked_ms = revocation_stamp(revocation_later(here, there));
    return SITE_REVOKED;
}

/* ---- merging ---- */

void site_ledger_news(const struct site_items *from,
                      const struct site_items *to, struct site_items *out)
{
    for (size_t i = 0; i < from->count; i++) {
        const struct site_item *fact = &from->list[i];
        if (revocation_is_fact(fact) &&
            revocation_later(site_find(to, fact->name), fact) == fact) {
            site_copy(fact, out);
        }
    }
}

static struct revocation_name name_of_cluster(const char *cluster)
{
    return revocation_name(REVOCATION_OF_CLUSTER, cluster, "", "");
}

bool site_ledger_knows(const struct site_items *items, const char *cluster)
{
    const struct revocation_name name = name_of_cluster(cluster);

    return site_find(items, name.text) != NULL;
}

void site_ledger_unmerged(const struct site_state *s, struct site_items *out)
{
    site_ledger_news(&s->stored, &s->present, out);
    for (size_t i = 0; i < s->site_count; i++) {
        const struct site *site = &s->sites[i];
        if (site->member && !site_ledger_knows(&s->present, site->cluster)) {
            const struct revocation_name name = name_of_cluster(site->cluster);
            revocation_make(name.text, site->stamp, false, out);
        }
    }
}
