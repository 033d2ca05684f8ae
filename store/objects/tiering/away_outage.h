/* away_outage.h: remembers and reports that this server cannot read object data
 * from a remote, because the remote is unreachable or refuses, or because a key
 * for the read cannot be used.
 *
 * An outage belongs to a place: a storage class, or a bucket that is being
 * moved in. It begins with a read that fails. It ends when the remote answers
 * a read of that place, or when the place has no data left. Each outage has an
 * alarm, and like alarms they live in the memory of the process.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_AWAY_OUTAGE_H
#define GODWIT_STORE_AWAY_OUTAGE_H

#include "base/err.h"
#include "base/monitor/alarm.h"

struct meta_away;
struct s3_get;
struct store;

/* The alarm of moves. No outage uses its subject 0. */
extern const struct alarm_kind away_move_alarm;

/* Notes that the request @get for the bytes @a has had the result @rc. */
void away_outage_note(struct store *store, const struct meta_away *a,
                      const struct s3_get *get, int rc, const struct err *err);

/* Sets @why to the first error of the outage of @place, in printable ASCII, or
 * to "" if there is no outage. */
void away_outage_why(const char *place, char why[ERR_TEXT_SIZE]);

/* Asks again for one byte of the object that began each outage, so that an
 * outage ends even if no client reads. Only one thread may call it. */
void away_outage_retry(struct store *store);

#endif
