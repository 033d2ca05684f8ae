#include "meta/db/stored_lock.h"

#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "meta/db/lookup.h"
#include "meta/db/meta_db.h"
#include "meta/tables/replication/command_link.h"
#include "policy/store_policy.h"

struct version_lock stored_lock_of_row(uint64_t flags, unsigned mode,
                                       uint64_t retain_ms)
{
    return (struct version_lock){
        .hold = (flags & VERSION_HELD) != 0,
        .compliance_ms = mode == META_LOCK_COMPLIANCE ? retain_ms : 0,
        .governance_ms =
            larger_u64(flags >> VERSION_GOVERNED_SHIFT,
                       mode == META_LOCK_GOVERNANCE ? retain_ms : 0)};
}

/* What was read last, kept with its bytes: as long as they are the same, it is
 * what they say. */
struct meta_policy {
    struct store_policy *policy;
    uint8_t *bytes;
    size_t len;
};

void meta_policy_free(struct meta_policy *p)
{
    if (p != NULL) {
        store_policy_free(p->policy);
        free(p->bytes);
        free(p);
    }
}

static int keep(struct meta_db *db, struct command_bytes text, struct err *err)
{
    struct meta_policy *m = db->policy;
    struct store_policy *p;
    int rc;

    if (m != NULL && bytes_same(bytes_at(m->bytes, m->len), text)) {
        return 0;
    }
    rc = store_policy_read(text.p, text.len, &p, err);
    if (rc != 0) {
        return err_wrap(err, ERR_CORRUPT, "stored bucket policy");
    }
    meta_policy_free(m);
    m = mem_alloc(sizeof *m);
    m->policy = p;
    m->bytes = mem_dup(text.p, text.len);
    m->len = text.len;
    db->policy = m;
    return 0;
}

int stored_lock_policy(struct meta_db *db, uint64_t bucket,
                       const struct store_policy **out, struct err *err)
{
    struct query q = lookup_config(db, err, bucket, META_CONFIG_STORE_POLICY);

    *out = NULL;
    if (query_next(&q) &&
        (q.status = keep(db, column_bytes(q.row, 0), err)) == 0) {
        *out = db->policy->policy;
    }
    return query_close(&q);
}

const struct store_policy *stored_lock_last_policy(const struct meta_db *db)
{
    return db->policy->policy;
}

int stored_lock_queued(struct meta_db *db, uint64_t bucket,
                       const struct command_bytes *key, uint64_t number,
                       struct version_lock *out, struct err *err)
{
    struct query q =
        sql_open(db, err,
                 SQL("SELECT hold, compliance, governance FROM rule_lock"
                     " WHERE bucket = ?1 AND key = ?2 AND version = ?3",
                     U64(bucket), U64(command_replica_key(key->p, key->len)),
                     U64(number)));

    *out = (struct version_lock){.hold = false};
    return QUERY_ROW(q, NULL, TO(out->hold), TO(out->compliance_ms),
                     TO(out->governance_ms));
}
