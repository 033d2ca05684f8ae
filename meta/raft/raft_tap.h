/* raft_tap.h: lets another module see every entry that the Raft log stores.
 *
 * The entries are not committed yet. As in Raft itself, an entry replaces an
 * earlier one that has its index but another term, and all that followed it.
 *
 * Threads: the one that writes the log, unless a callback says otherwise.
 */
#ifndef GODWIT_META_RAFT_TAP_H
#define GODWIT_META_RAFT_TAP_H

#include <stddef.h>
#include <stdint.h>

struct raft_log_entry;

struct raft_point {
    uint64_t index, term;
};

struct raft_tap {
    /* The next entry that append gets is the one that follows @after. */
    void (*restart)(struct raft_tap *t, struct raft_point after);
    /* Called before the log writes @entries, which are borrowed. */
    void (*append)(struct raft_tap *t, const struct raft_log_entry *entries,
                   size_t count);
    /* Called once the log has stored them. They do not count as stored before
     * this returns. */
    void (*wait)(struct raft_tap *t);
    /* A snapshot that ends at @to replaces the log. The tap does not get its
     * entries, and those that it has got may differ from them. */
    void (*jump)(struct raft_tap *t, struct raft_point to);
    /* The entry at @index counts as applied, although none of its commands was
     * carried out (meta_repair.h). Called on the thread that applies. */
    void (*pass_over)(struct raft_tap *t, uint64_t index);
};

#endif
