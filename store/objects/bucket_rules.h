/* bucket_rules.h: how the bytes of a bucket are to be stored.
 *
 * The rules come from three parts of the bucket's configuration: ERASURE and
 * COMPRESSION, which hold the same text as the command line, and STORE_POLICY,
 * which may name zones. They are cached for RULES_KEEP_MS, so on other servers
 * a change takes effect up to that much later.
 *
 * Threads: any; asking may read the catalogue and block.
 */
#ifndef GODWIT_STORE_BUCKET_RULES_H
#define GODWIT_STORE_BUCKET_RULES_H

#include <stdbool.h>

#include "erasure/geometry.h"
#include "meta/command/command.h"

#define RULES_KEEP_MS 1000
/* The default for new buckets; see docs/DECISIONS.md, "Compression". */
#define RULES_COMPRESS false

struct bucket_rules;
struct err;
struct store;
struct meta_bucket;
struct object_put;

struct bucket_rule {
    bool compress;
    struct ec_policy policy;
    uint32_t realm;                /* allowed zones (erasure/map.h); 0: any */
    uint32_t recodes;              /* hash of the recode rules; 0: none */
    bool compress_set, policy_set; /* set explicitly for the bucket */
};

struct bucket_rules *bucket_rules_new(void);
void bucket_rules_free(struct bucket_rules *rules); /* accepts NULL */

/* Computes the rule from the configuration of a loaded bucket. */
void bucket_rule_of(const struct store *store, const struct meta_bucket *bucket,
                    struct bucket_rule *out);
/* Gets a bucket's rule. A missing bucket gets the defaults, because the
 * catalogue will refuse the put anyway. */
void bucket_rules_get(struct store *store, const char *bucket,
                      struct bucket_rule *out);
/* Like bucket_rules_get, but returns false instead of reading the catalogue. */
bool bucket_rules_known(struct store *store, const char *bucket,
                        struct bucket_rule *out);
/* Drops the cached rule after the bucket's configuration has changed. */
void bucket_rules_forget(struct store *store, const char *bucket);

/* Returns true if these kinds of configuration are unchanged since @bucket was
 * loaded. Long jobs call it before each step, so that they stop when their rule
 * is removed. */
bool bucket_still_has(struct store *store, const struct meta_bucket *bucket,
                      const enum meta_config_kind *kinds, size_t count);

/* Opens a put with the rules of @bucket. Data that is @sealed is not
 * compressed, because it would not shrink. */
struct object_put *bucket_put_open(struct store *store, const char *bucket,
                                   bool sealed);

/* Parses "zstd" or "off", or returns ERR_BAD_INPUT. */
int bucket_compression_parse(const char *text, bool *out, struct err *err);
const char *bucket_compression_text(bool compress);

#endif
