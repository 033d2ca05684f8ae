#include "meta/command/command_batch.h"

#include "base/check.h"
#include "base/err.h"

#define BATCH_MAGIC 0x31424d43u /* "CMB1" */
#define BATCH_HEAD 8

_Static_assert(COMMAND_BATCH_MAX < 1024, "ids are index * 1024 + position");

size_t command_batch_size(size_t count, size_t bytes)
{
    /* Entries of the log have lengths that are a multiple of 8. */
    return (BATCH_HEAD + count * sizeof(uint32_t) + bytes + 7) & ~(size_t)7;
}

uint8_t *command_batch_head(uint8_t *p, size_t count)
{
    CHECK(count > 0 && count <= COMMAND_BATCH_MAX);
    store_u32(p, BATCH_MAGIC);
    store_u32(p + 4, (uint32_t)count);
    return p + BATCH_HEAD;
}

uint8_t *command_batch_put(uint8_t *at, const void *command, size_t len)
{
    store_u32(at, (uint32_t)len);
    memcpy(at + sizeof(uint32_t), command, len);
    return at + sizeof(uint32_t) + len;
}

int command_batch_open(struct command_batch *b, const void *p, size_t len,
                       struct err *err)
{
    const uint8_t *at = p;
    size_t left = len;
    uint32_t count;

    if (len < BATCH_HEAD || load_u32(at) != BATCH_MAGIC) {
        return err_set(err, ERR_CORRUPT, "log entry: not a batch of commands");
    }
    count = load_u32(at + 4);
    if (count == 0 || count > COMMAND_BATCH_MAX) {
        return err_set(err, ERR_CORRUPT, "entry: %u commands", count);
    }
    at += BATCH_HEAD;
    left -= BATCH_HEAD;
    *b = (struct command_batch){.p = at, .left = left, .count = count};
    for (uint32_t i = 0; i < count; i++) {
        size_t n;
        if (left < sizeof(uint32_t)) {
            return err_set(err, ERR_CORRUPT,
                           "log entry: truncated before command %u", i);
        }
        n = load_u32(at);
        at += sizeof(uint32_t);
        left -= sizeof(uint32_t);
        if (n > left) {
            return err_set(err, ERR_CORRUPT,
                           "log entry: truncated in command %u", i);
        }
        at += n;
        left -= n;
    }
    if (left > 7) {
        return err_set(err, ERR_CORRUPT,
                       "log entry: %zu extra bytes after the last command",
                       left);
    }
    return 0;
}

bool command_batch_next(struct command_batch *b, struct command_bytes *out)
{
    if (b->count == 0) {
        return false;
    }
    out->len = load_u32(b->p);
    out->p = b->p + sizeof(uint32_t);
    b->p = out->p + out->len;
    b->left -= sizeof(uint32_t) + out->len;
    b->count--;
    return true;
}
