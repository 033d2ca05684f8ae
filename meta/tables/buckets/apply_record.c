/* Records of buckets (meta/tables/buckets/command_record.h). */
#include "meta/apply/apply_step.h"
#include "meta/tables/buckets/command_record.h"

int apply_bucket_record(struct step *s, const struct command_bucket_record *c)
{
    uint64_t bucket;
    int rc = step_bucket(s, &c->bucket, &bucket);

    s->audit.skip = c->note.len == 0;

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    /* Jobs watch this counter to notice what a user has changed. */
    s->a->access_changes += c->note.len > 0;
    return version_config_put(s, bucket, (enum meta_config_kind)c->kind,
                              c->value.p, c->value.len);
}
