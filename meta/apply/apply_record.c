/* Records of buckets (meta/command/command_record.h). */
#include <string.h>

#include "base/err.h"
#include "crypto/digest.h"
#include "meta/apply/apply_step.h"
#include "meta/command/command_record.h"

static int judge_unchanged(struct step *s, uint64_t bucket)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_CONFIG_GET);
    uint8_t digest[DIGEST_MAX];
    bool found;
    int rc;

    bind_u64(q, 1, bucket);
    bind_u64(q, 2, s->c->number);
    rc = step_find(s, q, &found);
    if (rc == 0) {
        digest_of(DIGEST_SHA256, found ? sqlite3_column_blob(q, 0) : "",
                  found ? (size_t)sqlite3_column_bytes(q, 0) : 0, digest);
        if (memcmp(digest, s->c->code, META_RECORD_DIGEST) != 0) {
            s->status = ERR_PRECONDITION;
        }
    }
    meta_db_done(s->db, STMT_CONFIG_GET);
    return rc;
}

int apply_bucket_record(struct step *s)
{
    const struct command *c = s->c;
    enum meta_statement name =
        c->content.len > 0 ? STMT_CONFIG_PUT : STMT_CONFIG_REMOVE;
    sqlite3_stmt *q;
    uint64_t bucket;
    int rc = step_bucket(s, &c->bucket, &bucket);

    if (rc == 0 && s->status == 0) {
        rc = judge_unchanged(s, bucket);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    /* Jobs watch this counter to notice what a user has changed. */
    s->a->access_changes += c->note.len > 0;
    q = meta_db_stmt(s->db, name);
    bind_u64(q, 1, bucket);
    bind_u64(q, 2, c->number);
    if (name == STMT_CONFIG_PUT) {
        bind_bytes(q, 3, c->content.p, c->content.len);
    }
    return step_run(s, name, q);
}
