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
                         const struct copy_vote *as, bool only_confirmed)
{
    size_t same = 0;

    for (size_t i = 0; i < count; i++) {
        same += is_same(&votes[i], as) &&
                !(only_confirmed && votes[i].is_unconfirmed);
    }
    return same;
}

enum copy_verdict copy_vote_decide(const struct copy_vote *votes, size_t count,
                                   const struct copy_vote *own, uint32_t *rival)
{
    size_t agreeing, rivals = 0, unlike = 0;
    bool any_differs = false;

    CHECK(own >= votes && own < votes + count);
    CHECK(own->answered);
    for (const struct copy_vote *v = votes; v < votes + count; v++) {
        bool differs = is_comparable(v, own) && !is_same(v, own);
        size_t group = differs ? count_same(votes, count, v, true) : 0;
        if (group > rivals || (differs && !any_differs)) {
            rivals = group;
            *rival = v->server;
        }
        any_differs = any_differs || differs;
        unlike += v->answered && v->shape != own->shape;
    }
    agreeing = count_same(votes, count, own, any_differs);
    CHECK(agreeing + rivals + unlike <= count);
    if (2 * agreeing > count) {
        return COPY_AGREED;
    }
    if (any_differs) {
        return 2 * rivals > count ? COPY_OUTVOTED : COPY_DISPUTED;
    }
    /* Waiting would not make a copy of another shape comparable. */
    return agreeing > COPY_VOTE_WITNESSES || 2 * agreeing > count - unlike
               ? COPY_AGREED
               : COPY_UNSURE;
}

bool copy_vote_confirms(const struct copy_vote *votes, size_t count,
                        const struct copy_vote *own)
{
    return count_same(votes, count, own, false) == count ||
           count_same(votes, count, own, true) >= COPY_VOTE_WITNESSES;
}
