/* copy_rule.h: decides what cp and mv may write, and what mv may remove.
 *
 * A store may take two keys for one, as a disk may take two names for one file.
 * No list covers all such pairs, so a move relies only on what it sees:
 *
 * 1. Before a copy, it looks whether the name leads to another key's object.
 *    That protects what was moved earlier.
 * 2. It writes a batch of copies, which may replace each other.
 * 3. It then looks for each copy in the listing, under exactly its name.
 * 4. It compares each copy with its source.
 * 5. It removes the source only with proof that the copy is another object.
 *
 * docs/reference/SYNC.md states the rules for users.
 *
 * Threads: any; the functions are pure.
 */
#ifndef GODWIT_CLI_COPY_RULE_H
#define GODWIT_CLI_COPY_RULE_H

#include "cli/transfer/folder.h"
#include "cli/transfer/transfer_rule.h"
#include "store/documents/copy_compare.h"

struct http_header;

/* ---- a folder's marker that is named without -r ---- */

enum marker_target { MARKER_TO_FILE, MARKER_TO_STREAM, MARKER_TO_OBJECT };

enum marker_step {
    MARKER_COPY,
    MARKER_COPY_IF_ABSENT, /* as with --no-clobber */
    MARKER_REFUSE
};

/* @key matters only for an object. */
enum marker_step copy_rule_marker(enum marker_target target, enum presence key);

/* ---- two names, which may lead to one object ---- */

/* What a store has answered to a HEAD. */
struct copy_answer {
    enum presence presence;
    uint64_t size, time_ms; /* the time is 0 if the answer has none */
    const char *etag;
    bool is_echo; /* it repeats an upload, and so describes only the name */
};

/* Returns true if the answers cannot be about one object. @written_ms is 0, or
 * a time of the target's clock after which the target has been written. */
bool copy_rule_proves_apart(struct copy_answer source,
                            struct copy_answer target, uint64_t written_ms);

/* ---- after all copies of its batch ---- */

struct move_evidence {
    enum spelling name; /* of the copy */
    /* The batch has a copy of the same size that is not listed under its name,
     * and so may have replaced this one. */
    bool has_rival;
    struct copy_result compared;
};

enum move_verdict {
    MOVE_REMOVE,
    MOVE_KEEP_MISSING,
    MOVE_KEEP_UNLISTED,
    MOVE_KEEP_BYTES,
    MOVE_KEEP_RIVAL,
    MOVE_KEEP_ENCRYPTION,
    MOVE_KEEP_METADATA,
    MOVE_KEEP_TAGS
};

enum move_verdict copy_rule_remove(struct move_evidence e);

/* ---- metadata ---- */

enum header_verdict {
    HEADER_KEPT,
    HEADER_UNKNOWN, /* the stores may show one value in two ways */
    HEADER_LOST
};

/* Compares a header of a source with the value of its copy, which is NULL if
 * the copy lacks it. */
enum header_verdict copy_rule_header(const struct http_header *source,
                                     const char *copy);

#endif
