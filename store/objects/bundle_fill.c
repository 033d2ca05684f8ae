#include "store/objects/bundle_fill.h"

#include "meta/tables/objects/command_bundle.h"

bool bundle_kind_same(const struct bundle_kind *a, const struct bundle_kind *b)
{
    return ec_policy_same(a->policy, b->policy) && a->realm == b->realm &&
           a->partition == b->partition && a->compress == b->compress;
}

bool bundle_fill_add(struct bundle_fill *f, const struct bundle_kind *kind,
                     uint32_t bytes)
{
    if (f->count > 0 && (!bundle_kind_same(&f->kind, kind) ||
                         f->count == META_BUNDLE_BODIES_MAX ||
                         bytes > BUNDLE_BYTES_MAX - f->bytes)) {
        return false;
    }
    f->kind = *kind;
    f->bytes += bytes;
    f->count++;
    return true;
}

bool bundle_starts(unsigned writing, uint64_t waiting_bytes)
{
    /* One write keeps the drives busy, and a second is ready when they are
     * done. Waiting cannot make a full chunk any fuller. */
    return writing < 2 || waiting_bytes >= BUNDLE_BYTES_MAX;
}

uint64_t bundle_saving(uint64_t bytes)
{
    return bytes > BUNDLE_BODY_MIN ? bytes - BUNDLE_BODY_MIN : 0;
}

bool bundle_pays(bool cluster, uint64_t saving_bytes)
{
    return cluster && saving_bytes >= BUNDLE_PAYS_BYTES;
}
