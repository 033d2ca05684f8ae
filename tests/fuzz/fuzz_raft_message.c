/* Raft messages from other members: decoded, they encode to as many bytes, and
 * those to the same. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "meta/raft/raft_message.h"

#define NEWER_FIELDS 24 /* bytes at a note's end that release 0.3.0 omits */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct raft_message m;
    struct raft_note note;
    struct raft_terms terms;
    struct buf once = {0}, again = {0};

    if (size > 0 && raft_note_decode(data, size, &note, &terms, NULL) == 0) {
        raft_note_encode(&note, &once);
        CHECK(once.len <= size || once.len == size + NEWER_FIELDS);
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
