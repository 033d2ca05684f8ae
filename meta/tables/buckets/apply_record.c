/* Records of buckets (meta/tables/buckets/command_record.h). */
#include <string.h>

#include "base/err.h"
#include "crypto/digest.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/buckets/command_record.h"

int record_judge_unchanged(struct step *s, uint64_t bucket, int kind,
                           const uint8_t *read)
{
    struct query q = lookup_config(s->db, s->err, bucket, kind);
    struct command_bytes value = {(const uint8_t *)"", 0};
    uint8_t digest[DIGEST_MAX];

    if (query_next(&q)) {
        value = column_bytes(q.row, 0);
    }
    digest_of(DIGEST_SHA256, value.p, value.len, digest);
    if (memcmp(digest, read, META_RECORD_DIGEST) != 0) {
        s->status = ERR_PRECONDITION;
    }
    return query_close(&q);
}

int apply_bucket_record(struct step *s, const struct command_bucket_record *c)
{
    uint64_t bucket;
    int rc = step_bucket(s, &c->bucket, &bucket);

    s->audit.skip = c->note.len == 0;
    if (rc == 0 && s->status == 0) {
        rc = record_judge_unchanged(s, bucket, c->kind, c->read);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    /* Jobs watch this counter to notice what a user has changed. */
    s->a->access_changes += c->note.len > 0;
    return version_config_put(s, bucket, (enum meta_config_kind)c->kind,
                              c->value.p, c->value.len);
}
