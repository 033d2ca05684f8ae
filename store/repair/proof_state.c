#include "store/repair/proof_state.h"

#include <sys/param.h>

#include "base/buf.h"
#include "base/clock.h"
#include "erasure/map_list.h"
#include "meta/meta.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/objects/meta_proof.h"
#include "store/repair/proof_pass.h"

int proof_state_load(struct meta *m, unsigned partition, enum proof_kind kind,
                     bool current, struct proof_pass *out, struct err *err)
{
    struct buf bytes = {0};
    int rc = meta_proof_get(meta_partition(m, partition), (uint8_t)kind,
                            current, &bytes, err);

    if (rc == 0) {
        *out = proof_pass_decode(bytes.data, bytes.len,
                                 meta_point_now(m, partition).era);
    }
    buf_free(&bytes);
    return rc;
}

int proof_state_save(struct meta *m, unsigned partition, enum proof_kind kind,
                     const struct proof_pass *pass, struct err *err)
{
    struct buf bytes = {0};
    int rc;

    proof_pass_encode(pass, &bytes);
    rc = meta_proof_set(meta_partition(m, partition), (uint8_t)kind, &bytes,
                        err);
    buf_free(&bytes);
    return rc;
}

bool proof_state_has_global_parity(const struct map_list *maps)
{
    for (unsigned i = 0; i < maps->count; i++) {
        if (maps->maps[i].policy.l > 0) {
            return true;
        }
    }
    return false;
}

static struct proof_pass look_at(struct meta *m, unsigned partition,
                                 enum proof_kind kind)
{
    struct proof_pass pass = {0};

    proof_state_load(m, partition, kind, false, &pass, NULL);
    return pass;
}

static bool is_global_parity_checked(struct meta *m)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        const struct proof_pass pass = look_at(m, i, PROOF_OF_GLOBAL_PARITY);
        if (pass.is_unaffected) {
            return true;
        }
        if (pass.proved_ms == 0) {
            return false;
        }
    }
    return true;
}

struct proof_state proof_state_look(struct meta *m, const struct map_list *maps)
{
    struct proof_state all = {.proved_ms = UINT64_MAX};

    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct proof_pass pass = look_at(m, i, PROOF_OF_SHARDS);
        proof_pass_drop_future(&pass, clock_real_ms());
        all.proved_ms = MIN(all.proved_ms, pass.proved_ms);
        all.has_misses = all.has_misses || pass.missed.count > 0 ||
                         (proof_pass_is_walking(&pass) && pass.lap > 0);
        if (pass.first_ms != 0 &&
            (all.first_ms == 0 || pass.first_ms < all.first_ms)) {
            all.first_ms = pass.first_ms;
        }
    }
    all.doubts_global_parity =
        proof_state_has_global_parity(maps) && !is_global_parity_checked(m);
    return all;
}
