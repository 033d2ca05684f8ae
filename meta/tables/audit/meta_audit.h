/* meta_audit.h: reads the audit log.
 *
 * Threads: any. The *_local functions read the local, possibly stale copy and
 * do not wait for other servers.
 */
#ifndef GODWIT_META_META_AUDIT_H
#define GODWIT_META_META_AUDIT_H

#include <stddef.h>
#include <stdint.h>

#include "meta/tables/audit/audit_entry.h"

struct err;
struct meta;

struct meta_audit_state {
    uint64_t number; /* of the last entry */
    /* The audit entries up to this number have expired and were removed. */
    uint64_t base;
    uint8_t hash[AUDIT_HASH];
    struct audit_settings set;
    /* The entry number and the time of the latest checkpoint; 0 if there is
     * none. */
    uint64_t checkpoint, checkpoint_ms;
    /* The first checkpoint after @base. Its number is 0 if there is none. */
    struct audit_checkpoint oldest;
};
int meta_audit_state(struct meta *m, struct meta_audit_state *out,
                     struct err *err);
int meta_audit_state_local(struct meta *m, struct meta_audit_state *out,
                           struct err *err);

struct meta_audit_row {
    uint8_t hash[AUDIT_HASH];
    uint8_t *content; /* read with audit_entry_read */
    size_t len;
};
/* Lists up to @max audit entries after entry number @after. The caller frees
 * each row's @content, then the array. */
int meta_audit_list(struct meta *m, uint64_t after, size_t max,
                    struct meta_audit_row **out, size_t *count,
                    struct err *err);
/* Lists up to @max checkpoints, starting at entry number @from. Free the array
 * with free(). */
int meta_audit_checkpoints(struct meta *m, uint64_t from, size_t max,
                           struct audit_checkpoint **out, size_t *count,
                           struct err *err);
/* Gets the entry number of the last checkpoint before @since_ms, or 0 if there
 * is none. Every entry written at or after @since_ms has a higher number. */
int meta_audit_before(struct meta *m, uint64_t since_ms, uint64_t *number,
                      struct err *err);

#endif
