/* bucket_rules.h: how the bytes of a bucket are to be stored.
 *
 * The rules come from three parts of the bucket's configuration. ERASURE and
 * COMPRESSION hold the erasure code and the compression, written as on the
 * command line. STORE_POLICY may restrict the bucket to some zones. Each server
 * caches the rules for RULES_KEEP_MS, so a change can take that long to reach
 * other servers.
 *
 * Threads: any. Getting a rule may read the catalogue and block.
 */
#ifndef GODWIT_STORE_BUCKET_RULES_H
#define GODWIT_STORE_BUCKET_RULES_H

#include <stdbool.h>

#include "erasure/geometry.h"
#include "meta/command/command.h"

#define RULES_KEEP_MS 1000
/* Whether new buckets compress their objects by default. See
 * docs/internals/DECISIONS.md, "Compression". */
#define RULES_COMPRESS false

struct bucket_rules;
struct err;
struct store;
struct manifest;
struct meta_bucket;
struct object_put;

struct bucket_rule {
    bool compress;
    struct ec_policy policy;
    /* Identifies the set of zones that may store the data (erasure/map.h). 0
     * allows all zones. */
    uint32_t realm;
    /* A hash of the rules in the bucket's policy that change a version's
     * erasure code when the version reaches a certain age. It is 0 if the
     * policy has no such rules. */
    uint32_t recodes;
    /* @compress_set is true if the bucket's configuration explicitly sets the
     * compression. @policy_set is true if it explicitly sets the erasure code.
     * Otherwise the field @compress or @policy holds the default. */
    bool compress_set, policy_set;
};

struct bucket_rules *bucket_rules_new(void);
void bucket_rules_free(struct bucket_rules *rules); /* accepts NULL */

/* Computes a bucket's storage rule (erasure code, compression and zones) from
 * its configuration, which the caller has loaded into @bucket. */
void bucket_rule_of(const struct store *store, const struct meta_bucket *bucket,
                    struct bucket_rule *out);
/* Gets the storage rule of @bucket. If the bucket does not exist, the result is
 * the default rule. That is harmless, because the catalogue will refuse any put
 * to that bucket. Fails if the catalogue cannot be read, because the default
 * rule would then put shards outside the bucket's zones. */
int bucket_rules_get(struct store *store, const char *bucket,
                     struct bucket_rule *out, struct err *err);
/* Like bucket_rules_get, but never reads the catalogue. Returns false if the
 * rule is not in the cache. */
bool bucket_rules_known(struct store *store, const char *bucket,
                        struct bucket_rule *out);
/* Removes the storage rule of @bucket from the cache. Call it after the
 * bucket's configuration has changed. */
void bucket_rules_forget(struct store *store, const char *bucket);

/* Returns true if @m has the code of @rule, and lies in its zones. */
bool bucket_rule_fits(const struct store *store, const struct bucket_rule *rule,
                      const struct manifest *m);

/* Returns true if the bucket settings listed in @kinds have not changed since
 * @bucket was loaded. A long job calls this function before each step, so that
 * the job stops when the rule that it is applying is removed. */
bool bucket_still_has(struct store *store, const struct meta_bucket *bucket,
                      const enum meta_config_kind *kinds, size_t count);

/* Starts a write that uses the storage rule of @bucket. Pass true for @sealed
 * if the data is encrypted. Such data is not compressed, because it would not
 * shrink. The rule goes to @used. If it cannot be read, the first write returns
 * that error. */
struct object_put *bucket_put_open(struct store *store, const char *bucket,
                                   bool sealed, struct bucket_rule *used);

/* Parses "zstd" or "off", or returns ERR_BAD_INPUT. */
int bucket_compression_parse(const char *text, bool *out, struct err *err);
const char *bucket_compression_text(bool compress);

#endif
