#include "store/rewrite/recode_ages.h"

#include "base/units.h"
#include "meta/meta.h"
#include "store/jobs/walk_place.h"
#include "store/objects/bucket_rules.h"
#include "store/store.h"

static struct walk_site site_of(const struct store *store,
                                const struct meta_bucket *bucket)
{
    return (struct walk_site){meta_partition(store->meta, 0), bucket->name,
                              WALK_RECODE_AGED};
}

/* Returns 0 if the bucket has no code by age. */
static uint64_t tag_of(const struct store *store,
                       const struct meta_bucket *bucket)
{
    struct bucket_rule rule;

    bucket_rule_of(store, bucket, &rule);
    return rule.recodes;
}

int recode_ages_note(struct store *store, const struct meta_bucket *bucket,
                     bool has_ended, struct err *err)
{
    const struct walk_site site = site_of(store, bucket);
    uint64_t tag = tag_of(store, bucket);
    struct walk_place place;
    /* This removes the time of other rules, or of rules that are gone. */
    int rc = walk_place_open(&site, tag, &place, err);

    if (rc == 0 && tag != 0 && (has_ended || !place.is_stored)) {
        place.began_ms = meta_clock_ms(site.part);
        rc = walk_place_save(&site, &place, err);
    }
    walk_place_free(&place);
    return rc;
}

int recode_ages_due(struct store *store, const struct meta_bucket *bucket,
                    uint64_t *due_ms, struct err *err)
{
    const struct walk_site site = site_of(store, bucket);
    uint64_t tag = tag_of(store, bucket);
    struct walk_place place = {0};
    int rc = tag != 0 ? walk_place_get(&site, &place, err) : 0;

    *due_ms = rc == 0 && tag != 0 && place.tag == tag
                  ? (place.began_ms / DAY_MS + 1) * DAY_MS
                  : UINT64_MAX;
    walk_place_free(&place);
    return rc;
}
