/* command_batch.h: packs several commands into one entry of the Raft log.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_BATCH_H
#define GODWIT_META_COMMAND_BATCH_H

#include "meta/command/field.h"

struct err;

#define COMMAND_BATCH_MAX 1000
#define COMMAND_BATCH_BYTES_MAX (4 << 20)

/* Returns the size of a log entry that holds @count commands, whose sizes add
 * up to @bytes. */
size_t command_batch_size(size_t count, size_t bytes);

struct command_batch {
    const uint8_t *p;
    size_t left;
    uint32_t count; /* commands not yet read */
};
/* Writes an entry's header at @p, and returns where the first command goes. */
uint8_t *command_batch_head(uint8_t *p, size_t count);
/* Writes one command at @at, and returns where the next one goes. */
uint8_t *command_batch_put(uint8_t *at, const void *command, size_t len);
/* Starts reading an entry. Returns ERR_CORRUPT if it is not a valid batch. */
int command_batch_open(struct command_batch *b, const void *p, size_t len,
                       struct err *err);
/* Gets the bytes of the next command. Returns false at the end. */
bool command_batch_next(struct command_batch *b, struct command_bytes *out);

#endif
