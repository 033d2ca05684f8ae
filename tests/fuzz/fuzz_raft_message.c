/* Raft messages from other members: decoded, they encode to as many bytes, and
 * those to the same. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "meta/raft/raft_message.h"

/* The two groups of fields at a note's end, which older members omit. */
#define NEED_BYTES 24
#define HEALTH_BYTES 10

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct raft_message m;
    struct raft_note note;
    struct raft_terms terms;
    struct buf once = {0}, again = {0};

    if (size > 0 && raft_note_decode(data, size, &note, &terms, NULL) == 0) {
        raft_note_encode(&note, &once);
        CHECK(once.len <= size || once.len == size + HEALTH_BYTES ||
              once.len == size + NEED_BYTES + HEALTH_BYTES);
        if (note.health.is_unheard) { /* Any byte but 0 means so. */
            size_t flag = once.len - HEALTH_BYTES + 1;
            CHECK(flag < size && data[flag] != 0 && once.data[flag] == 1);
            once.data[flag] = data[flag];
        }
        CHECK(memcmp(once.data, data, once.len < size ? once.len : size) == 0);
        for (size_t i = size; i < once.len; i++) {
            CHECK(once.data[i] == 0);
        }
        buf_clear(&once);
    }
    if (raft_message_decode(data, size, &m, NULL) == 0) {
        raft_message_encode(&m, &once);
        raft_message_free(&m);
        CHECK(once.len == size);
        CHECK(raft_message_decode(once.data, once.len, &m, NULL) == 0);
        raft_message_encode(&m, &again);
        raft_message_free(&m);
        CHECK(again.len == size);
        CHECK(memcmp(again.data, once.data, size) == 0);
    }
    buf_free(&once);
    buf_free(&again);
    return 0;
}
