#include "store/upkeep/revoke_again.h"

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
#include "meta/tables/users/revocation.h"
#include "store/options.h"
#include "store/store.h"

static int remove_thing(struct meta *m, const struct site_item *thing,
                        struct err *err)
{
    const char *name = site_subject(thing);
    size_t len = strcspn(name, "\n");

    if (text_starts(thing->name, "user\n")) {
        return PROPOSE(m, err, USER_REMOVE, .name = bytes_of(name));
    }
    if (text_starts(thing->name, "group\n")) {
        return PROPOSE(m, err, GROUP_REMOVE, .name = bytes_of(name));
    }
    if (text_starts(thing->name, "key\n")) {
        return PROPOSE(m, err, KEY_REMOVE, .access_key = bytes_of(name));
    }
    CHECK(text_starts(thing->name, "member\n"));
    return PROPOSE(m, err, GROUP_MEMBER, .group = bytes_at(name, len),
                   .user = bytes_of(name + len + 1));
}

/* As in a restore, the owner of a bucket stays, without its keys. @kept gets a
 * fact that says so. */
static int remove_if_revoked(struct meta *m, const struct site_item *thing,
                             const struct site_items *present,
                             const struct site_items *facts,
                             struct site_items *kept, struct err *err)
{
    const struct revocation_name name =
        revocation_name_in(REVOCATION_OF_THING, thing, present);
    const struct site_item *fact = revocation_later(
        site_find(present, name.text), site_find(facts, name.text));
    int rc = revocation_revokes(fact) ? remove_thing(m, thing, err) : 0;

    if (rc == ERR_PRECONDITION) {
        revocation_make(name.text, revocation_stamp(fact) + 1, false, kept);
        return 0;
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int merge(struct meta *m, const struct site_items *facts,
                 struct err *err)
{
    struct site_items present = {.count = 0}, kept = {.count = 0};
    bool has_ledger = meta_format(m) >= META_FORMAT_REVOCATIONS;
    int rc = meta_site_present(m, &present, err);

    /* Backwards, an account comes after its users. */
    for (size_t i = present.count; i-- > 0 && rc == 0;) {
        rc =
            remove_if_revoked(m, &present.list[i], &present, facts, &kept, err);
    }
    if (rc == 0 && has_ledger) {
        rc = meta_site_merge_facts(m, &kept, err);
    }
    if (rc == 0 && has_ledger) {
        rc = meta_site_merge_facts(m, facts, err);
    }
    site_items_free(&present);
    site_items_free(&kept);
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
        rc = merge(store->meta, &facts, err);
    }
    if (rc == 0 && facts.count > 0) {
        rc = lost_revocations_forget(data, err);
    }
    site_items_free(&facts);
    return rc == 0 ? 0
                   : err_wrap(err, rc, "revocations from before the restore");
}
