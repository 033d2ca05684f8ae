/* Goal: one wrong bit anywhere in the records of an index is corrected, and a
 * torn write is not. So a start after a kill keeps a recording that it
 * misreads.
 *
 * Method: an index in a buffer, with each of its bits flipped in turn.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/buf.h"
#include "base/wire.h"
#include "edge-agent/ring/ring_format.h"

static void put_frame(struct buf *index, const char *magic, uint32_t bytes)
{
    size_t at = ring_frame_begin(index, magic);

    for (uint32_t i = 1; i <= bytes; i++) {
        put_u8(index, (uint8_t)(i * 2654435761u >> 24));
    }
    ring_frame_end(index, at);
}

static void make_index(struct buf *index)
{
    buf_clear(index);
    while (index->len < RING_HEADS_BYTES) {
        put_u64(index, 0);
    }
    put_frame(index, "GWRR", 80);
    put_frame(index, "GWRP", 25);
    put_frame(index, "GWRR", 600);
}

static void every_single_bit_is_corrected(void **)
{
    [[gnu::cleanup(buf_free)]] struct buf sound = {0}, index = {0};

    make_index(&sound);
    make_index(&index);
    for (size_t bit = 8 * RING_HEADS_BYTES; bit < 8 * sound.len; bit++) {
        index.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        ring_index_correct(&index);
        assert_memory_equal(index.data + RING_HEADS_BYTES,
                            sound.data + RING_HEADS_BYTES,
                            sound.len - RING_HEADS_BYTES);
    }
}

static void a_torn_record_stays_as_it_is(void **)
{
    [[gnu::cleanup(buf_free)]] struct buf torn = {0}, index = {0};

    make_index(&torn);
    memset(torn.data + RING_HEADS_BYTES + 512, 0,
           torn.len - RING_HEADS_BYTES - 512);
    buf_append(&index, torn.data, torn.len);
    ring_index_correct(&index);
    assert_memory_equal(index.data, torn.data, torn.len);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_single_bit_is_corrected),
        cmocka_unit_test(a_torn_record_stays_as_it_is),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
