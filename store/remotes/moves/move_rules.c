#include "store/remotes/moves/move_rules.h"

#include <string.h>

#include "base/clock.h"
#include "base/json/json_tree.h"
#include "base/names.h"
#include "policy/store_policy.h"
#include "store/documents/move_state.h"
#include "store/remotes/moves/move_digest.h"
#include "store/remotes/moves/move_source.h"

#define POLICY_PATH "/-/policy"

uint64_t move_rules_digest(const struct meta_bucket *bucket)
{
    const struct meta_config *c = &bucket->config[META_CONFIG_STORE_POLICY];

    return c->len > 0 ? move_digest_compact((const char *)c->value, c->len)
                      : MOVE_SETTING_ABSENT;
}

const struct json_node *move_rules_in(const struct json_node *answer)
{
    const struct json_node *rules = json_at(answer, "policy");

    return rules != NULL && rules->kind == JSON_OBJECT ? rules : NULL;
}

uint64_t move_rules_digest_in(const struct json_node *answer)
{
    const struct json_node *rules = move_rules_in(answer);

    return rules != NULL ? move_digest_compact(rules->raw, rules->raw_len)
                         : MOVE_SETTING_ABSENT;
}

bool move_rules_are_copied(const struct move_state *s,
                           const struct meta_bucket *bucket)
{
    return s->copies_rules && (s->rules == MOVE_SETTING_UNKNOWN ||
                               s->rules == move_rules_digest(bucket));
}

int move_rules_ask(struct s3_client *client, const char *bucket,
                   uint64_t *digest, struct store_policy **policy,
                   struct err *err)
{
    struct buf json = {0};
    struct json_tree *answer;
    const struct json_node *root, *rules;
    int rc = s3_client_ask(client, "GET", POLICY_PATH,
                           STRINGS("bucket", bucket), &json, err);

    answer = json_tree_of((const char *)json.data);
    root = json_tree_root(answer);
    rules = move_rules_in(root);
    if (rc == 0 && json_at(root, "policy") == NULL) {
        rc = err_set(err, ERR_UNSUPPORTED, "the answer has no rules");
    }
    if (rc == 0) {
        *digest = move_rules_digest_in(root);
    }
    if (rc == 0 && rules != NULL && policy != NULL) {
        (void)store_policy_read(rules->raw, rules->raw_len, policy, NULL);
    }
    json_tree_free(answer);
    buf_free(&json);
    return rc;
}

/* ---- who has set a lock ---- */

/* As in S3's headers, compliance mode is shown while it lasts. */
static void take_own_lock(const struct json_node *own, struct move_facts *f)
{
    uint64_t compliance_ms = json_u64_or(own, "compliance_ms", 0);
    uint64_t governance_ms = json_u64_or(own, "governance_ms", 0);

    f->hold = json_is_true(own, "hold");
    if (governance_ms > compliance_ms && compliance_ms <= clock_real_ms()) {
        f->lock = META_LOCK_GOVERNANCE;
        f->retain_ms = governance_ms;
    } else {
        f->lock = compliance_ms != 0 ? META_LOCK_COMPLIANCE : META_LOCK_NONE;
        f->retain_ms = compliance_ms;
    }
}

int move_rules_hide_locks(const struct move_source *s,
                          const struct s3_version *v, struct move_facts *facts,
                          struct err *err)
{
    static const struct version_lock none;
    struct json_tree *answer = NULL;
    struct buf json = {0};
    int rc;

    if (!version_lock_exceeds(
            store_policy_lock(s->rules, v->key, strlen(v->key), v->time_ms),
            none, 0)) {
        return 0;
    }
    rc = s3_client_ask(s->client, "GET", POLICY_PATH,
                       STRINGS("bucket", s->bucket, "key", v->key), &json, err);
    if (rc == 0) {
        (void)json_tree_read_large(json.data, json.len, JSON_TREE_LAX_NODES_MAX,
                                   &answer, NULL);
    }
    JSON_EACH (version, json_tree_root(answer), "listed") {
        if (json_is_text(version, "version",
                         move_source_has_id(v) ? v->version : "null") &&
            json_at(version, "own_lock") != NULL) {
            take_own_lock(json_at(version, "own_lock"), facts);
        }
    }
    json_tree_free(answer);
    buf_free(&json);
    return rc == ERR_LIMIT ? 0 : rc; /* The key has too many versions. */
}
