#include "store/rewrite/recode_note.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/text.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/command_record.h"
#include "meta/tables/buckets/meta_residency.h"
#include "store/objects/bucket_rules.h"
#include "store/rewrite/recode.h"
#include "store/store.h"

const char *recode_note_of(const struct bucket_rule *rule, char *out)
{
    char policy[EC_POLICY_TEXT_MAX], realm[16] = "", ages[16] = "";

    if (rule->realm != 0) {
        snprintf(realm, sizeof realm, META_NOTE_REALM, rule->realm);
    }
    if (rule->recodes != 0) {
        snprintf(ages, sizeof ages, " a%08x", rule->recodes);
    }
    snprintf(out, RECODE_NOTE_MAX, "%s %s%s%s",
             ec_policy_text(rule->policy, policy),
             bucket_compression_text(rule->compress), realm, ages);
    return out;
}

const char *recode_note_at(const struct store *store,
                           const struct meta_bucket *bucket, char *out)
{
    const struct meta_config *c = &bucket->config[META_CONFIG_RECODED];
    struct bucket_rule rule = {.policy = store->policy,
                               .compress = RULES_COMPRESS};

    return c->value != NULL ? (const char *)c->value
                            : recode_note_of(&rule, out);
}

bool recode_wanted(const struct store *store, const struct meta_bucket *bucket,
                   const struct bucket_rule *rule)
{
    char is[RECODE_NOTE_MAX], should[RECODE_NOTE_MAX];

    return strcmp(recode_note_at(store, bucket, is),
                  recode_note_of(rule, should)) != 0;
}

int recode_note_set(struct store *store, const struct meta_bucket *bucket,
                    const char *text, struct err *err)
{
    struct buf command = {};

    command_config_rewrite(&command, bucket, META_CONFIG_RECODED,
                           bytes_of(text));
    return propose_and_free(store->meta, &command, err);
}

bool recode_note_has_compression(const struct store *store,
                                 const struct meta_bucket *b,
                                 const struct bucket_rule *rule)
{
    char text[RECODE_NOTE_MAX];
    const char *blank = strchr(recode_note_at(store, b, text), ' ');
    const char *is = bucket_compression_text(rule->compress);

    return blank != NULL && text_starts(blank + 1, is) &&
           strchr(" ", blank[1 + strlen(is)]) != NULL;
}

static int renew(struct store *store, const char *name, bool only_if_wanted,
                 struct err *err)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket b = {};
    struct bucket_rule rule;
    char text[RECODE_NOTE_MAX];
    int rc = meta_bucket_get(store->meta, name, &b, err);

    bucket_rule_of(store, &b, &rule);
    if (rc != 0 || (only_if_wanted && !recode_wanted(store, &b, &rule))) {
        return rc;
    }
    /* The time tells a running walk that the note is not the one it began with.
     * A walk that was to change the compression may have left both forms. */
    snprintf(text, sizeof text, "?%llu %s", (unsigned long long)clock_real_ms(),
             recode_note_has_compression(store, &b, &rule)
                 ? bucket_compression_text(rule.compress)
                 : "?");
    return recode_note_set(store, &b, text, err);
}

int recode_again(struct store *store, const struct meta_bucket *bucket,
                 struct err *err)
{
    return REVISION_RETRY(err, renew(store, bucket->name, false, err));
}

int recode_keep_wanted(struct store *store, const char *bucket, struct err *err)
{
    return REVISION_RETRY(err, renew(store, bucket, true, err));
}
