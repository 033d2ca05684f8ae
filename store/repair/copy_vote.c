#include "store/repair/copy_vote.h"

#include <string.h>

#include "base/check.h"

static bool is_comparable(const struct copy_vote *a, const struct copy_vote *b)
{
    return a->answered && b->answered && a->index == b->index &&
           a->shape == b->shape;
}

static bool is_same(const struct copy_vote *a, const struct copy_vote *b)
{
    return is_comparable(a, b) &&
           memcmp(a->digest, b->digest, sizeof a->digest) == 0;
}

static size_t count_same(const struct copy_vote *votes, size_t count,
                         const struct copy_vote *as)
{
    size_t same = 0;

    for (size_t i = 0; i < count; i++) {
        same += is_same(&votes[i], as);
    }
    return same;
}

enum copy_verdict copy_vote_decide(const struct copy_vote *votes, size_t count,
                                   const struct copy_vote *own, uint32_t *rival)
{
    size_t agreeing = count_same(votes, count, own), rivals = 0, unlike = 0;

    CHECK(own >= votes && own < votes + count);
    CHECK(own->answered);
    for (const struct copy_vote *v = votes; v < votes + count; v++) {
        bool differs = is_comparable(v, own) && !is_same(v, own);
        size_t group = differs ? count_same(votes, count, v) : 0;
        if (group > rivals) {
            rivals = group;
            *rival = v->server;
        }
        unlike += v->answered && v->shape != own->shape;
    }
    CHECK(agreeing >= 1 && agreeing + rivals + unlike <= count);
    if (2 * agreeing > count) {
        return COPY_AGREED;
    }
    if (rivals > 0) {
        return 2 * rivals > count ? COPY_OUTVOTED : COPY_DISPUTED;
    }
    /* Waiting would not make a copy of another shape comparable. */
    return agreeing > COPY_VOTE_WITNESSES || 2 * agreeing > count - unlike
               ? COPY_AGREED
               : COPY_UNSURE;
}
