#include "erasure/spread.h"

#include "base/check.h"
#include "base/number.h"
#include "erasure/lrc.h"

bool spread_decodes(const struct chunk_shape *shape, uint32_t slots)
{
    /* A short chunk leaves the slots between its pieces and parity empty. */
    uint32_t pieces = slots & ((1u << shape->pieces) - 1);
    uint32_t parity = slots >> shape->k;

    return lrc_decodes(shape->pieces, shape->l, (unsigned)shape->m - shape->l,
                       pieces | parity << shape->pieces);
}

uint32_t spread_slots(const struct chunk_spread *s, uint16_t without)
{
    uint32_t slots = 0;

    for (unsigned i = 0; i < s->count; i++) {
        slots |= (uint32_t)(s->copies[i].drive != without) << s->copies[i].slot;
    }
    return slots;
}

uint32_t spread_slots_at_home(const struct chunk_spread *s)
{
    uint32_t slots = 0;

    for (unsigned i = 0; i < s->count; i++) {
        slots |= (uint32_t)s->copies[i].at_home << s->copies[i].slot;
    }
    return slots;
}

static unsigned promised_losses(const struct chunk_shape *shape)
{
    return geometry_write_quorum(shape) - shape->pieces;
}

/* With local groups it matters which shards are lost, so each needs a drive of
 * its own. */
unsigned spread_substitute_max(const struct chunk_shape *shape)
{
    unsigned losses = promised_losses(shape);

    return shape->l > 0 || losses == 0 ? 1 : shape->m / losses;
}

static unsigned first_copy_on(const struct chunk_spread *s, uint16_t drive)
{
    unsigned first = 0;

    while (s->copies[first].drive != drive) {
        first++;
    }
    return first;
}

/* Empties the @drives fullest of the @count entries of @held, and returns how
 * many shards they had. */
static unsigned lose_fullest(unsigned *held, unsigned count, unsigned drives)
{
    unsigned lost = 0;

    for (; drives > 0; drives--) {
        unsigned fullest = 0;
        for (unsigned i = 1; i < count; i++) {
            fullest = held[i] > held[fullest] ? i : fullest;
        }
        lost += held[fullest];
        held[fullest] = 0;
    }
    return lost;
}

bool spread_has_quorum(const struct chunk_spread *s)
{
    unsigned held[SPREAD_COPIES_MAX] = {0}; /* by a drive, at its first copy */
    unsigned quorum = geometry_write_quorum(&s->shape), shards = 0;
    uint32_t counted = 0;
    bool shared = false;

    if (count_bits(spread_slots_at_home(s)) >= quorum) {
        return true;
    }
    for (unsigned i = 0; i < s->count; i++) {
        const struct spread_copy *copy = &s->copies[i];
        if (counted >> copy->slot & 1) {
            continue;
        }
        counted |= 1u << copy->slot;
        shared |= held[first_copy_on(s, copy->drive)]++ > 0;
        shards++;
    }
    if (shards < quorum || !shared) {
        return shards >= quorum;
    }
    shards -= lose_fullest(held, s->count, promised_losses(&s->shape));
    return s->shape.l == 0 && shards >= s->shape.pieces;
}

uint16_t spread_vital_drive(const struct chunk_spread *s)
{
    CHECK(s->count > 0);
    for (unsigned i = 0; i < s->count; i++) {
        uint16_t drive = s->copies[i].drive;
        if (!spread_decodes(&s->shape, spread_slots(s, drive))) {
            return drive;
        }
    }
    return PLACEMENT_NO_DRIVE;
}

bool spread_survives_a_drive(const struct chunk_spread *s)
{
    return s->count > 0 && spread_vital_drive(s) == PLACEMENT_NO_DRIVE;
}
