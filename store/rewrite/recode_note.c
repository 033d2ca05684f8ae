#include "store/rewrite/recode_note.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/text.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/buckets/command_bucket.h"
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

int recode_note_set(struct store *store, const char *bucket, const char *text,
                    struct err *err)
{
    return PROPOSE(store->meta, err, BUCKET_CONFIG, .bucket = bytes_of(bucket),
                   .kind = META_CONFIG_RECODED, .value = bytes_of(text));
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

int recode_again(struct store *store, const struct meta_bucket *bucket,
                 struct err *err)
{
    struct bucket_rule rule;
    char text[RECODE_NOTE_MAX];

    bucket_rule_of(store, bucket, &rule);
    /* The time tells a running walk that the note is not the one it began with.
     * A walk that was to change the compression may have left both forms. */
    snprintf(text, sizeof text, "?%llu %s", (unsigned long long)clock_real_ms(),
             recode_note_has_compression(store, bucket, &rule)
                 ? bucket_compression_text(rule.compress)
                 : "?");
    return recode_note_set(store, bucket->name, text, err);
}

int recode_keep_wanted(struct store *store, const char *bucket, struct err *err)
{
    struct meta_bucket b = {0};
    struct bucket_rule rule;
    int rc = meta_bucket_get(store->meta, bucket, &b, err);

    bucket_rule_of(store, &b, &rule);
    if (rc == 0 && recode_wanted(store, &b, &rule)) {
        rc = recode_again(store, &b, err);
    }
    meta_bucket_free(&b);
    return rc;
}
