#include "store/objects/recode_note.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/threads/workers.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/buckets/meta_residency.h"
#include "store/objects/bucket_rules.h"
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

    meta_config_rewrite(&command, bucket, META_CONFIG_RECODED, bytes_of(text));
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

struct late_write {
    struct work work;
    struct store *store;
    char bucket[META_BUCKET_MAX + 1];
    struct bucket_rule used;
};

static bool is_same_place(const struct bucket_rule *a,
                          const struct bucket_rule *b)
{
    return ec_policy_same(a->policy, b->policy) && a->realm == b->realm;
}

static void warn_of_late_write(const char *bucket, const char *why)
{
    log_errf(LOG_WARN, "an object may keep an earlier code or zone", "%s: %s",
             bucket, why);
}

static void see_late_write(struct work *work)
{
    struct late_write *w = LIST_OF(work, struct late_write, work);
    struct bucket_rule now;
    struct err err = {};
    int rc = bucket_rules_get(w->store, w->bucket, &now, &err);

    if (rc != 0 || !is_same_place(&now, &w->used)) {
        rc = REVISION_RETRY(&err, renew(w->store, w->bucket, false, &err));
    }
    if (rc != 0 && rc != ERR_NO_BUCKET) {
        warn_of_late_write(w->bucket, err.text);
    }
    free(w);
}

/* The cached rule will do, because a walk waits until that has expired. */
void recode_again_if_changed(struct store *store, const char *bucket,
                             const struct bucket_rule *used)
{
    struct bucket_rule now;

    if (bucket_rules_known(store, bucket, &now) && is_same_place(&now, used)) {
        return;
    }
    struct late_write *w = mem_alloc(sizeof *w);

    *w = (struct late_write){
        .work.fn = see_late_write, .store = store, .used = *used};
    snprintf(w->bucket, sizeof w->bucket, "%s", bucket);
    if (!workers_run(store->workers, &w->work)) {
        warn_of_late_write(bucket, "the server is overloaded");
        free(w);
    }
}
