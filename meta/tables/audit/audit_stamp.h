/* audit_stamp.h: gives a change the time and the words of its audit entry.
 *
 * Every server must write the same entry, so neither can be made when the
 * command is applied. The proposer puts them at the end of the command's actor,
 * as a u64 time and a text. Later programs are thus free to choose other words.
 * A last byte of 1 asks for the words that only applying the command can give.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_AUDIT_STAMP_H
#define GODWIT_META_AUDIT_STAMP_H

#include "meta/command/command.h"

struct command;

/* An entry's detail has 512 bytes, of which names and digests need half. */
#define AUDIT_WORDS_MAX 256
constexpr uint32_t AUDIT_RESULT_FORMAT = 15; /* the first with @names_result */

struct audit_stamp {
    uint64_t time_ms; /* 0: the command has no stamp */
    struct command_bytes words;
    /* The entry has the number of the new erasure, or the name of the device
     * whose code was used. */
    bool names_result;
};

/* Writes @command with a stamp to the empty @out, which the caller wipes.
 * @format is the cluster's. Returns false if the command needs none. */
bool audit_stamp_add(const struct buf *command, uint64_t time_ms,
                     uint32_t format, struct buf *out);
/* The result borrows from @c. It is in command_options.c, with the actor. */
struct audit_stamp audit_stamp_of(const struct command *c);

/* ---- audit_words.c ---- */

/* Says what @c changes, in words such as "attached=readonly state=disabled".
 * They have no secrets, and no resources, principals, conditions, prefixes or
 * tags, which may name people. If they do not all fit, the last is "more=true".
 */
void audit_words(const struct command *c, struct buf *out);
/* Returns the name of an erasure's selector, which its receipt has too. */
const char *audit_words_selector(unsigned selector);

#endif
