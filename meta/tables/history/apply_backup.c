#include "meta/tables/history/apply_backup.h"

#include <string.h>

#include "meta/db/meta_sql.h"
#include "meta/tables/classes/command_away.h"

#define SPOIL "INSERT OR REPLACE INTO spoiled SELECT ?1, ?2 FROM backup"

int apply_backup_made(struct step *s, const struct command_backup_made *c)
{
    uint64_t entry = step_entry(s);

    return step_run(
        s, SQL("INSERT INTO backup VALUES (1, ?1, ?2) ON CONFLICT DO UPDATE"
               " SET entry = ?1, made = ?2 WHERE ?1 >= entry AND ?2 > 0",
               U64(c->entry < entry ? c->entry : entry), U64(s->c->time_ms)));
}

int backup_spoil(struct step *s, enum meta_spoiled cause)
{
    return step_run(s, SQL(SPOIL, U64(cause), U64(step_entry(s))));
}

/* Another store's bytes are never deleted, and a restored copy only comes and
 * goes beside the bytes at a remote. */
static bool bytes_stay(const struct command_bytes *to, const uint8_t *old,
                       size_t old_len)
{
    struct meta_away a;

    return command_is_away(old, old_len) &&
           command_away_decode(old, old_len, &a) &&
           (!a.sealed || (command_is_away(to->p, to->len) &&
                          memcmp(old + 8, to->p + 8, META_AWAY_ID) == 0));
}

int backup_see_replaced(struct step *s, const struct command_bytes *to,
                        const uint8_t *old, size_t old_len)
{
    if (bytes_stay(to, old, old_len)) {
        return 0;
    }
    return backup_spoil(s, s->c->type == COMMAND_BODY_RECODE ||
                                   s->c->type == COMMAND_MOVE_REPAIR
                               ? META_SPOILED_RECODE
                               : META_SPOILED_CLASS);
}

/* A backup that is newer than the chunk's end does not name the chunk. */
int backup_see_deleted(struct step *s, uint64_t hi, uint64_t lo)
{
    return step_run(
        s, SQL(SPOIL " WHERE EXISTS (SELECT 1 FROM bundle_left"
                     "  WHERE hi = ?3 AND lo = ?4 AND needed)"
                     " AND made <= (SELECT since % " META_SQL_KEPT
                     "  FROM run JOIN garbage ON id = run.garbage"
                     "  WHERE hi = ?3 AND lo = ?4)",
               U64(META_SPOILED_CHUNK), U64(step_entry(s)), U64(hi), U64(lo)));
}
