#include "store/rewrite/recode_copy.h"

#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "meta/meta.h"
#include "object/manifest.h"
#include "store/objects/run_copy.h"
#include "store/rewrite/recode.h"
#include "store/store.h"

/* Bytes without a manifest are in the catalogue, and so in every zone. */
static bool fits(const struct recode_copy *c, const struct meta_part *run)
{
    struct manifest m;
    bool fits;

    if (run->manifest == NULL) {
        return c->rule.realm == 0 || run->size_bytes == 0;
    }
    if (manifest_decode(run->manifest, run->manifest_len, &m, NULL) != 0) {
        return false;
    }
    fits = bucket_rule_fits(c->store, &c->rule, &m);
    manifest_free(&m);
    return fits;
}

void recode_copy_add(struct recode_copy *c, const struct meta_part *run)
{
    c->is_misfit = c->is_misfit || !fits(c, run);
}

struct recode_copy recode_copy_judge(struct store *store, const char *bucket,
                                     const struct meta_object *source)
{
    struct recode_copy c = {.store = store, .bucket = bucket};

    c.is_misfit = bucket_rules_get(store, bucket, &c.rule, NULL) != 0;
    for (uint32_t i = 0; i < run_count(source) && !c.is_misfit; i++) {
        struct meta_part run = {0};
        c.is_misfit =
            run_get(store, source, i, &run, NULL) != 0 || !fits(&c, &run);
        meta_part_free(&run);
    }
    return c;
}

int recode_copy_begin(struct recode_copy *c, const char *source_bucket,
                      struct err *err)
{
    struct meta_bucket b = {0};
    struct bucket_rule rule;
    int rc;

    if (!c->is_misfit) {
        return 0;
    }
    rc = meta_bucket_get(c->store->meta, c->bucket, &b, err);
    bucket_rule_of(c->store, &b, &rule);
    /* In a bucket that needs no walk, the source has the code for its age. */
    c->has_asked = rc == 0 && (strcmp(source_bucket, c->bucket) != 0 ||
                               recode_wanted(c->store, &b, &rule));
    if (c->has_asked) {
        rc = recode_again(c->store, &b, err);
    }
    meta_bucket_free(&b);
    return rc;
}

/* The cached rule will do, because a walk waits until that has expired. */
static bool has_same_rule(const struct recode_copy *c)
{
    struct bucket_rule now;

    return bucket_rules_get(c->store, c->bucket, &now, NULL) == 0 &&
           ec_policy_same(now.policy, c->rule.policy) &&
           now.realm == c->rule.realm;
}

void recode_copy_end(const struct recode_copy *c)
{
    struct meta_bucket b = {0};
    struct err err = {{0}};
    int rc;

    if (!c->has_asked && has_same_rule(c)) {
        return;
    }
    rc = meta_bucket_get(c->store->meta, c->bucket, &b, &err);
    if (rc == 0) {
        rc = recode_again(c->store, &b, &err);
    }
    if (rc != 0) {
        log_errf(LOG_WARN, "could not ask for the recoding of a copy", "%s: %s",
                 c->bucket, err.text);
    }
    meta_bucket_free(&b);
}
