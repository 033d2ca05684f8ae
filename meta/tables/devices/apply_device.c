/* Devices, and what each has delivered: the numbers at and above its floor in
 * table delivered, and all below.
 *
 * Only the first partition of a catalogue has devices; each has what was
 * delivered to its own keys. So the others take what comes from a number until
 * they are told that it has ended. */
#include "meta/tables/devices/apply_device.h"

#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/command/values.h"
#include "meta/tables/audit/audit_stamp.h"
#include "meta/tables/devices/apply_fetch.h"
#include "meta/tables/devices/command_device.h"

/* Finds the device of the command's name. Its number is 0 until it enrols. */
static int find_name(struct step *s, const struct command_bytes *name,
                     bool *found, uint64_t *number)
{
    struct query q = step_query(
        s, SQL("SELECT number FROM device WHERE name = ?1", TEXT(*name)));

    *number = 0;
    return QUERY_ROW(q, found, TO(*number));
}

/* Removes the rows of a device's deliveries below @floor. */
static int forget_below(struct step *s, uint64_t number, uint64_t floor)
{
    return step_run_all(
        s,
        SQL("DELETE FROM delivered WHERE device = ?1 AND sequence < ?2",
            U64(number), U64(floor)),
        SQL("DELETE FROM delivered_mark WHERE device = ?1 AND sequence < ?2",
            U64(number), U64(floor)));
}

/* Removes what is known of a number that no device has any more. */
static int forget(struct step *s, uint64_t number)
{
    int rc;

    if (number == 0) {
        return 0;
    }
    rc = step_run_all(
        s, SQL("DELETE FROM device_floor WHERE number = ?1", U64(number)),
        SQL("DELETE FROM device_kept WHERE number = ?1", U64(number)),
        SQL("DELETE FROM device_report WHERE number = ?1", U64(number)));
    return rc == 0 ? forget_below(s, number, INT64_MAX) : rc;
}

/* ---- deliveries ---- */

/* The same in another partition than the first. */
static int find_floor(struct step *s, uint64_t device, uint64_t *floor)
{
    int rc = step_number(
        s, floor,
        SQL("SELECT floor FROM device_floor WHERE number = ?1", U64(device)));

    if (*floor == META_FLOOR_ENDED) {
        s->status = ERR_DENIED;
    }
    return rc;
}

/* Does the command's device deliver now, and from where on? */
static int find_state(struct step *s, uint64_t device, uint64_t *floor)
{
    struct query q;
    bool found;

    if (s->a->partition != 0) {
        return find_floor(s, device, floor);
    }
    q = step_query(
        s, SQL("SELECT d.state, f.floor FROM device d"
               " LEFT JOIN device_floor f USING (number) WHERE d.number = ?1"
               " AND d.number <> 0",
               U64(device)));
    found = query_next(&q);
    if (!found || column_u64(q.row, 0) != META_DEVICE_ENROLLED) {
        s->status = ERR_DENIED;
    }
    *floor = found ? column_u64(q.row, 1) : 0; /* NULL gives 0 */
    return query_close(&q);
}

static int set_floor(struct step *s, uint64_t device, uint64_t floor)
{
    return step_run(
        s, SQL("INSERT INTO device_floor VALUES (?1, ?2) ON CONFLICT (number)"
               " DO UPDATE SET floor = ?2",
               U64(device), U64(floor)));
}

static int raise_floor(struct step *s, uint64_t device, uint64_t floor)
{
    int rc = set_floor(s, device, floor);

    return rc == 0 ? forget_below(s, device, floor) : rc;
}

/* The sequence was delivered before: was that the same object? */
static int judge_repeat(struct step *s)
{
    struct query q =
        step_query(s, SQL("SELECT mark FROM delivered_mark WHERE device = ?1"
                          " AND sequence = ?2",
                          U64(s->c->more.device), U64(s->c->more.sequence)));
    bool differs = query_next(&q) && s->c->more.mark != 0 &&
                   column_u64(q.row, 0) != s->c->more.mark;

    s->status = differs ? ERR_MISMATCH : ERR_EXISTS;
    return query_close(&q);
}

int device_judge(struct step *s)
{
    uint64_t floor;
    bool found = false;
    int rc = find_state(s, s->c->more.device, &floor);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    floor = s->c->more.floor > floor ? s->c->more.floor : floor;
    if (s->c->more.sequence >= floor) {
        rc = step_has(
            s, &found,
            SQL("SELECT 1 FROM delivered WHERE device = ?1 AND sequence = ?2",
                U64(s->c->more.device), U64(s->c->more.sequence)));
    }
    if (rc != 0) {
        return rc;
    }
    if (found) {
        return judge_repeat(s);
    }
    if (s->c->more.sequence < floor) {
        s->status = ERR_EXISTS;
    } else if (s->c->more.sequence - floor >= META_DELIVERED_MAX) {
        s->status = ERR_LIMIT;
    }
    return 0;
}

int device_delivered(struct step *s)
{
    uint64_t floor;
    int rc = find_state(s, s->c->more.device, &floor);

    if (rc == 0 && s->c->more.floor > floor) {
        rc = raise_floor(s, s->c->more.device, s->c->more.floor);
    }
    if (rc == 0 && s->c->more.mark != 0) {
        rc = step_run(s, SQL("INSERT INTO delivered_mark VALUES (?1, ?2, ?3)",
                             U64(s->c->more.device), U64(s->c->more.sequence),
                             U64(s->c->more.mark)));
    }
    if (rc != 0) {
        return rc;
    }
    return step_run(s, SQL("INSERT INTO delivered VALUES (?1, ?2)",
                           U64(s->c->more.device), U64(s->c->more.sequence)));
}

/* ---- commands ---- */

/* @code may be NULL. */
static int insert(struct step *s, const struct command_device *d)
{
    return step_run(
        s, SQL("INSERT INTO device VALUES (?1, 0, 0, ?2, 0, ?3, ?4, ?5, ?6,"
               " NULL)",
               TEXT(d->name), U64(s->c->time_ms), BLOB(d->policy),
               BLOB(d->settings),
               NULL_UNLESS(d->code_hash != NULL,
                           BLOB_OF(d->code_hash, META_CODE_HASH)),
               U64(d->code_hash != NULL ? d->expires_ms : 0)));
}

static int change(struct step *s, const struct command_device *d)
{
    int rc = step_run(
        s, SQL("UPDATE device SET policy = ?2, settings = ?3 WHERE name = ?1",
               TEXT(d->name), BLOB(d->policy), BLOB(d->settings)));

    if (rc == 0) {
        rc = fetch_wake_device(s, d->name);
    }
    if (rc != 0 || d->code_hash == NULL) {
        return rc;
    }
    return step_run(
        s, SQL("UPDATE device SET code = ?2, expires = ?3 WHERE name = ?1",
               TEXT(d->name), BLOB_OF(d->code_hash, META_CODE_HASH),
               U64(d->expires_ms)));
}

int apply_device_put(struct step *s, const struct command_device_put *c)
{
    bool found, taken = false;
    uint64_t number;
    int rc = 0;

    if (c->device.code_hash != NULL) {
        rc = step_has(
            s, &taken,
            SQL("SELECT 1 FROM device WHERE code = ?1 AND code IS NOT NULL",
                BLOB_OF(c->device.code_hash, META_CODE_HASH)));
    }
    if (rc == 0) {
        rc = find_name(s, &c->device.name, &found, &number);
    }
    if (rc != 0) {
        return rc;
    }
    if (taken) {
        s->status = ERR_EXISTS;
        return 0;
    }
    s->a->access_changes++;
    return found ? change(s, &c->device) : insert(s, &c->device);
}

int apply_device_put_if(struct step *s, const struct command_device_put_if *c)
{
    s->audit.as = COMMAND_DEVICE_PUT;
    return apply_device_put(
        s, &(struct command_device_put){c->device, c->time_ms});
}

/* Status ERR_EXISTS: another device has the command's key. */
static int judge_key(struct step *s, const uint8_t *fingerprint)
{
    bool taken;
    int rc = step_has(s, &taken,
                      SQL("SELECT 1 FROM device"
                          " WHERE fingerprint = ?1 AND fingerprint IS NOT NULL",
                          BLOB_OF(fingerprint, META_FINGERPRINT)));

    if (rc == 0 && taken) {
        s->status = ERR_EXISTS;
    }
    return rc;
}

/* Enrols the device under a new number, which is the answer's body. */
static int give_number(struct step *s, const uint8_t *fingerprint,
                       struct command_bytes name)
{
    s->a->access_changes++;
    s->body = s->id;
    return step_run(
        s, SQL("UPDATE device SET number = ?2, state = ?3, enrolled = ?4,"
               " fingerprint = ?5, code = NULL, expires = 0 WHERE name = ?1",
               TEXT(name), U64(s->id), U64(META_DEVICE_ENROLLED),
               U64(s->c->time_ms), BLOB_OF(fingerprint, META_FINGERPRINT)));
}

int device_enrol_anew(struct step *s, struct command_bytes name, uint64_t old,
                      const uint8_t *fingerprint)
{
    int rc = forget(s, old);

    if (rc == 0) {
        rc = fetch_fail_device(s, name, FETCH_ENROLLED_ANEW);
    }
    if (rc != 0) {
        return rc;
    }
    s->version = old;
    return give_number(s, fingerprint, name);
}

int apply_device_enroll(struct step *s, const struct command_device_enroll *c)
{
    struct query q = step_query(
        s, SQL("SELECT name, number, expires FROM device WHERE code = ?1"
               " AND code IS NOT NULL",
               BLOB_OF(c->code_hash, META_CODE_HASH)));
    char name[META_DEVICE_MAX + 1];
    uint64_t old, expires_ms;
    bool found;
    int rc = QUERY_ROW(q, &found, TO(name), TO(old), TO(expires_ms));

    if (!found || expires_ms <= c->time_ms) {
        s->status = found ? ERR_TIMEOUT : ERR_NOT_FOUND;
    }
    if (rc == 0 && s->status == 0) {
        rc = judge_key(s, c->fingerprint);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (audit_stamp_of(s->c).names_result) {
        audit_detail(s, "name=%s", name);
    }
    return device_enrol_anew(s, bytes_of(name), old, c->fingerprint);
}

int apply_device_key(struct step *s, const struct command_device_key *c)
{
    uint64_t floor;
    int rc = find_state(s, c->number, &floor);

    if (rc == 0 && s->status == 0) {
        rc = judge_key(s, c->fingerprint);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->a->access_changes++;
    return step_run(
        s, SQL("UPDATE device SET fingerprint = ?2 WHERE number = ?1"
               " AND number <> 0",
               U64(c->number), BLOB_OF(c->fingerprint, META_FINGERPRINT)));
}

int apply_device_revoke(struct step *s, const struct command_device_revoke *c)
{
    bool found;
    int rc = find_name(s, &c->name, &found, &s->version);

    if (rc != 0 || !found) {
        s->status = found || rc != 0 ? 0 : ERR_NOT_FOUND;
        return rc;
    }
    s->a->access_changes++;
    rc = fetch_fail_device(s, c->name, FETCH_REVOKED);
    if (rc != 0) {
        return rc;
    }
    return step_run(s,
                    SQL("UPDATE device SET state = ?2, code = NULL, expires = 0"
                        " WHERE name = ?1",
                        TEXT(c->name), U64(META_DEVICE_REVOKED)));
}

int apply_device_remove(struct step *s, const struct command_device_remove *c)
{
    bool found;
    int rc = find_name(s, &c->name, &found, &s->version);

    if (rc != 0 || !found) {
        s->status = found || rc != 0 ? 0 : ERR_NOT_FOUND;
        return rc;
    }
    s->a->access_changes++;
    rc = forget(s, s->version);
    if (rc == 0) {
        rc = fetch_fail_device(s, c->name, FETCH_REMOVED);
    }
    if (rc != 0) {
        return rc;
    }
    return step_run(s,
                    SQL("DELETE FROM device WHERE name = ?1", TEXT(c->name)));
}

int apply_device_report(struct step *s, const struct command_device_report *c)
{
    uint64_t floor;
    int rc = find_state(s, c->number, &floor);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    return step_run(
        s, SQL("INSERT INTO device_report VALUES (?1, ?2, ?3)"
               " ON CONFLICT (number) DO UPDATE SET seen = ?2, report = ?3",
               U64(c->number), U64(c->time_ms), BLOB(c->report)));
}

int apply_device_end(struct step *s, const struct command_device_end *c)
{
    int rc =
        raise_floor(s, c->number, INT64_MAX); /* forgets what was delivered */

    return rc == 0 ? set_floor(s, c->number, META_FLOOR_ENDED) : rc;
}

/* ---- groups ---- */

static int find_group(struct step *s, const struct command_bytes *name,
                      bool *found)
{
    return step_has(
        s, found,
        SQL("SELECT 1 FROM device_group WHERE name = ?1", TEXT(*name)));
}

int apply_device_group_put(struct step *s,
                           const struct command_device_group_put *c)
{
    bool found, taken = false;
    int rc = find_group(s, &c->group.name, &found);

    if (rc == 0 && c->group.code_hash != NULL) {
        rc = step_has(s, &taken,
                      SQL("SELECT 1 FROM device_group WHERE code = ?1",
                          BLOB_OF(c->group.code_hash, META_CODE_HASH)));
    }
    if (rc != 0) {
        return rc;
    }
    if (taken || (!found && c->group.defaults.len == 0)) {
        s->status = taken ? ERR_EXISTS : ERR_NOT_FOUND;
        return 0;
    }
    rc = step_run(s,
                  SQL("INSERT INTO device_group VALUES (?1, ?2, ?3, NULL, 0, 0)"
                      " ON CONFLICT (name) DO UPDATE"
                      " SET defaults = iif(length(?2) > 0, ?2, defaults),"
                      " policy = iif(length(?3) > 0, ?3, policy)",
                      TEXT(c->group.name), BLOB(c->group.defaults),
                      BLOB(c->group.policy)));
    if (rc != 0 || c->group.code_hash == NULL) {
        return rc;
    }
    return step_run(
        s, SQL("UPDATE device_group SET code = ?2, expires = ?3, uses = ?4"
               " WHERE name = ?1",
               TEXT(c->group.name), BLOB_OF(c->group.code_hash, META_CODE_HASH),
               U64(c->group.expires_ms), U64(c->group.uses)));
}

int apply_device_group_if(struct step *s,
                          const struct command_device_group_if *c)
{
    s->audit.as = COMMAND_DEVICE_GROUP_PUT;
    return apply_device_group_put(
        s, &(struct command_device_group_put){c->group, c->time_ms});
}

int apply_device_group_policy_if(struct step *s,
                                 const struct command_device_group_if *c)
{
    return apply_device_group_if(s, c);
}

int apply_device_group_both_if(struct step *s,
                               const struct command_device_group_if *c)
{
    return apply_device_group_if(s, c);
}

int apply_device_group_remove(struct step *s,
                              const struct command_device_group_remove *c)
{
    bool found;
    int rc = find_group(s, &c->name, &found);

    if (rc != 0 || !found) {
        s->status = rc != 0 ? 0 : ERR_NOT_FOUND;
        return rc;
    }
    return step_run(
        s, SQL("DELETE FROM device_group WHERE name = ?1", TEXT(c->name)));
}

/* Sets the status if the command's code cannot enrol another device. */
static int judge_group_code(struct step *s, const struct command_device_join *c)
{
    struct query q = step_query(
        s, SQL("SELECT expires, uses FROM device_group WHERE code = ?1",
               BLOB_OF(c->code_hash, META_CODE_HASH)));

    s->status = !query_next(&q)                      ? ERR_NOT_FOUND
                : column_u64(q.row, 0) <= c->time_ms ? ERR_TIMEOUT
                : column_u64(q.row, 1) == 0          ? ERR_LIMIT
                                                     : 0;
    return query_close(&q);
}

int apply_device_join(struct step *s, const struct command_device_join *c)
{
    bool taken = false;
    int rc = judge_group_code(s, c);

    if (rc == 0 && s->status == 0) {
        rc = judge_key(s, c->fingerprint);
    }
    if (rc == 0 && s->status == 0) {
        uint64_t number;
        rc = find_name(s, &c->name, &taken, &number);
        s->status = rc == 0 && taken ? ERR_PRECONDITION : 0;
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = step_run(s,
                  SQL("UPDATE device_group SET uses = uses - 1 WHERE code = ?1",
                      BLOB_OF(c->code_hash, META_CODE_HASH)));
    if (rc == 0) {
        rc = insert(s, &(struct command_device){.name = c->name,
                                                .policy = c->policy,
                                                .settings = c->settings});
    }
    return rc == 0 ? give_number(s, c->fingerprint, c->name) : rc;
}
