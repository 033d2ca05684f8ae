#include "store/objects/bucket_rules.h"

#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "crypto/digest.h"
#include "meta/meta.h"
#include "meta/tables/users/meta_user.h"
#include "object/manifest.h"
#include "object/object_put.h"
#include "object/object_store.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/store.h"

/* Places; a bucket has one, and whoever else has it is read again. */
#define PLACES 256

struct place {
    char bucket[META_BUCKET_MAX + 1]; /* "": none */
    uint64_t until_ms;
    /* meta_access_revision before the rule was read. With a later one, the name
     * may belong to another bucket. */
    uint64_t revision;
    struct bucket_rule rule;
};

struct bucket_rules {
    pthread_mutex_t mutex; /* guards all below */
    struct place places[PLACES];
};

struct bucket_rules *bucket_rules_new(void)
{
    struct bucket_rules *rules = mem_alloc(sizeof *rules);

    CHECK(pthread_mutex_init(&rules->mutex, NULL) == 0);
    return rules;
}

void bucket_rules_free(struct bucket_rules *rules)
{
    if (rules != NULL) {
        pthread_mutex_destroy(&rules->mutex);
        free(rules);
    }
}

int bucket_compression_parse(const char *text, bool *out, struct err *err)
{
    if (strcmp(text, "zstd") != 0 && strcmp(text, "off") != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "compression: \"%s\" is not zstd or off", text);
    }
    *out = text[0] == 'z';
    return 0;
}

const char *bucket_compression_text(bool compress)
{
    return compress ? "zstd" : "off";
}

/* What cannot be read, of a newer version perhaps, is as never set. */
void bucket_rule_of(const struct store *store, const struct meta_bucket *bucket,
                    struct bucket_rule *out)
{
    const char *compression =
        (const char *)bucket->config[META_CONFIG_COMPRESSION].value;

    const char *policy =
        (const char *)bucket->config[META_CONFIG_ERASURE].value;
    struct store_policy *demands = policy_of_bucket(bucket);

    *out = (struct bucket_rule){.compress = RULES_COMPRESS,
                                .policy = store->policy};
    out->policy_set =
        policy != NULL && ec_policy_parse(policy, &out->policy, NULL) == 0;
    out->compress_set =
        compression != NULL &&
        bucket_compression_parse(compression, &out->compress, NULL) == 0;
    out->realm = demands != NULL ? demands->realm : 0;
    out->recodes = demands != NULL ? demands->recodes : 0;
    store_policy_free(demands);
}

bool bucket_rule_fits(const struct store *store, const struct bucket_rule *rule,
                      const struct manifest *m)
{
    return ec_policy_same(m->policy, rule->policy) &&
           (rule->realm == 0 ||
            object_store_realm(store->objects, m->group) == rule->realm);
}

static struct place *place_of(struct bucket_rules *rules, const char *bucket)
{
    return &rules->places[crc64nvme(0, bucket, strlen(bucket)) % PLACES];
}

bool bucket_rules_known(struct store *store, const char *bucket,
                        struct bucket_rule *out)
{
    struct place *place = place_of(store->rules, bucket);
    uint64_t now = clock_elapsed_ms();
    uint64_t revision = meta_access_revision(store->meta);
    bool known;

    pthread_mutex_lock(&store->rules->mutex);
    known = strcmp(place->bucket, bucket) == 0 && now < place->until_ms &&
            place->revision == revision;
    if (known) {
        *out = place->rule;
    }
    pthread_mutex_unlock(&store->rules->mutex);
    return known;
}

int bucket_rules_get(struct store *store, const char *bucket,
                     struct bucket_rule *out, struct err *err)
{
    struct place *place = place_of(store->rules, bucket);
    struct meta_bucket b = {0};
    uint64_t now = clock_elapsed_ms();
    uint64_t revision = meta_access_revision(store->meta);
    int rc;

    if (bucket_rules_known(store, bucket, out)) {
        return 0;
    }
    rc = meta_bucket_get(store->meta, bucket, &b, err);
    if (rc != 0 && rc != ERR_NO_BUCKET) {
        return err_wrap(err, rc, "reading where the bucket's data belongs");
    }
    bucket_rule_of(store, &b, out);
    meta_bucket_free(&b);
    if (rc == 0 && strlen(bucket) <= META_BUCKET_MAX) {
        pthread_mutex_lock(&store->rules->mutex);
        memcpy(place->bucket, bucket, strlen(bucket) + 1);
        place->until_ms = now + RULES_KEEP_MS; /* since before it was read */
        place->revision = revision;
        place->rule = *out;
        pthread_mutex_unlock(&store->rules->mutex);
    }
    return 0;
}

void bucket_rules_forget(struct store *store, const char *bucket)
{
    struct place *place = place_of(store->rules, bucket);

    pthread_mutex_lock(&store->rules->mutex);
    place->bucket[0] = '\0';
    pthread_mutex_unlock(&store->rules->mutex);
}

struct object_put *bucket_put_open(struct store *store, const char *bucket,
                                   bool sealed, struct bucket_rule *used)
{
    struct object_put_how how = {0};
    struct err err = {{0}};
    int rc = bucket_rules_get(store, bucket, used, &err);

    if (rc != 0) {
        return object_put_open_failed(store->objects, rc, &err);
    }
    how.compress = used->compress && !sealed;
    how.policy = used->policy;
    how.realm = used->realm;
    return object_put_open_as(store->objects, &how);
}

static bool is_same(const struct meta_config *a, const struct meta_config *b)
{
    return (a->value != NULL) == (b->value != NULL) && a->len == b->len &&
           (a->len == 0 || memcmp(a->value, b->value, a->len) == 0);
}

bool bucket_still_has(struct store *store, const struct meta_bucket *bucket,
                      const enum meta_config_kind *kinds, size_t count)
{
    struct meta_bucket now = {.owner = NULL};
    bool same = meta_bucket_get(store->meta, bucket->name, &now, NULL) == 0;

    for (size_t i = 0; i < count && same; i++) {
        same = is_same(&now.config[kinds[i]], &bucket->config[kinds[i]]);
    }
    meta_bucket_free(&now);
    return same;
}
