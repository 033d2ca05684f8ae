#include "store/objects/away.h"

#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/wire.h"
#include "object/object_put.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/run_copy.h"
#include "store/objects/sse.h"
#include "store/store.h"

void away_choose_id(struct meta_away *a)
{
    rng_bytes(a->id, sizeof a->id);
    memset(a->id + 8, 0, 3);
}

void away_plain_manifest(struct meta_away *a, struct buf *out)
{
    a->sealed = false;
    away_choose_id(a);
    command_away_encode(a, out);
}

/* Prepares to encrypt @run of @o with the key that its readers will use. *@out
 * stays NULL if @o is not encrypted. */
static int make_sealer(struct store *store, const struct meta_object *o,
                       const struct meta_part *run, struct sse **out,
                       struct err *err)
{
    uint8_t key[AEAD_KEY], part_key[AEAD_KEY];
    struct sse_how how;
    int rc;

    sse_how_of(o->attrs, o->attrs_len, &how);
    if (how.kind == SSE_NONE) {
        return 0;
    }
    rc = sse_unwrap(store, o->attrs, o->attrs_len, NULL, true, key, err);
    if (rc == 0 && run->number > 0 &&
        !sse_part_key(key, run->check, part_key)) {
        rc = err_set(err, ERR_CORRUPT,
                     "the salt of an encrypted part is missing");
    }
    if (rc == 0) {
        rc = sse_make(store, &how, true, run->number > 0 ? part_key : key, out,
                      err);
    }
    mem_wipe(key, sizeof key);
    mem_wipe(part_key, sizeof part_key);
    return rc;
}

int away_copy(struct store *store, const char *bucket,
              const struct meta_part *run, struct sse *sse,
              const struct away_pace *pace, struct store_put **put,
              struct meta_content *content, struct err *err)
{
    struct object_put_how as;
    const struct store_put_how how = {.bucket = bucket, .sse = sse, .as = &as};
    struct bucket_rule rule;

    bucket_rules_get(store, bucket, &rule);
    as = (struct object_put_how){.compress = rule.compress && sse == NULL,
                                 .policy = rule.policy,
                                 .realm = rule.realm};
    return run_copy(store, run, how, pace, put, content, err);
}

static int bring_run(struct store *store, const char *bucket,
                     const struct meta_object *o, const struct meta_part *run,
                     const struct away_pace *pace, struct err *err)
{
    struct store_put *put = NULL;
    struct meta_content content;
    struct buf command = {0};
    struct sse *sse = NULL;
    int rc = make_sealer(store, o, run, &sse, err);

    if (rc == 0) {
        rc = away_copy(store, bucket, run, sse, pace, &put, &content, err);
    }
    if (rc == 0) {
        command_body_recode(
            &command, o->body, run->number, load_u64(run->manifest + 8),
            load_u64(run->manifest + 16), &content, clock_real_ms());
        rc = meta_propose_wait(store->meta, &command, NULL, err);
        store_put_close(put, rc == 0 || rc == ERR_UNKNOWN);
        /* It was deleted, or another server has brought it back. */
        rc = rc == ERR_PRECONDITION ? 0 : rc;
    }
    buf_free(&command);
    sse_free(sse);
    return rc;
}

int away_bring_back(struct store *store, const char *bucket,
                    const struct meta_object *o, const struct away_pace *pace,
                    struct err *err)
{
    int rc = 0;

    for (uint32_t i = 0; i < run_count(o) && rc == 0; i++) {
        struct meta_part run = {0};
        struct meta_away a;
        rc = run_get(store, o, i, &run, err);
        if (rc == ERR_NOT_FOUND) {
            return 0;
        }
        if (rc == 0 &&
            command_away_decode(run.manifest, run.manifest_len, &a) &&
            !a.sealed) {
            rc = bring_run(store, bucket, o, &run, pace, err);
        }
        meta_part_free(&run);
    }
    return rc;
}
