/* Devices, and what each has delivered: the numbers at and above its floor in
 * table delivered, and all below.
 *
 * Only the first partition of a catalogue has devices; each has what was
 * delivered to its own keys. So the others take what comes from a number until
 * they are told that it has ended. */
#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/command/command_device.h"
#include "meta/command/values.h"

/* Is there a row with these bytes in its first parameter? It stays readable
 * until meta_db_done. */
static int find_bytes(struct step *s, enum meta_statement name, const void *p,
                      size_t len, bool *found)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);

    bind_bytes(q, 1, p, len);
    return step_find(s, q, found);
}

static int find_name(struct step *s, bool *found)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_DEVICE_GET);

    bind_text(q, 1, s->c->name.p, s->c->name.len);
    return step_find(s, q, found);
}

static int run_number(struct step *s, enum meta_statement name, uint64_t number)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);

    bind_u64(q, 1, number);
    return step_run(s, name, q);
}

/* Removes the rows of a device's deliveries below @floor. */
static int forget_below(struct step *s, uint64_t number, uint64_t floor)
{
    static const enum meta_statement names[] = {STMT_DELIVERED_BELOW,
                                                STMT_MARK_BELOW};
    int rc = 0;

    for (size_t i = 0; i < 2 && rc == 0; i++) {
        sqlite3_stmt *q = meta_db_stmt(s->db, names[i]);
        bind_u64(q, 1, number);
        bind_u64(q, 2, floor);
        rc = step_run(s, names[i], q);
    }
    return rc;
}

/* Removes what is known of a number that no device has any more. */
static int forget(struct step *s, uint64_t number)
{
    int rc;

    if (number == 0) {
        return 0;
    }
    rc = run_number(s, STMT_FLOOR_REMOVE, number);
    if (rc == 0) {
        rc = run_number(s, STMT_REPORT_REMOVE, number);
    }
    return rc == 0 ? forget_below(s, number, INT64_MAX) : rc;
}

/* ---- deliveries ---- */

/* The same in another partition than the first. */
static int find_floor(struct step *s, uint64_t *floor)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_FLOOR_GET);
    bool found;
    int rc;

    bind_u64(q, 1, s->c->device);
    rc = step_find(s, q, &found);
    *floor = rc == 0 && found ? column_u64(q, 0) : 0;
    meta_db_done(s->db, STMT_FLOOR_GET);
    if (*floor == META_FLOOR_ENDED) {
        s->status = ERR_DENIED;
    }
    return rc;
}

/* Does the command's device deliver now, and from where on? */
static int find_state(struct step *s, uint64_t *floor)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_DEVICE_STATE);
    bool found;
    int rc;

    if (s->a->partition != 0) {
        return find_floor(s, floor);
    }
    bind_u64(q, 1, s->c->device);
    rc = step_find(s, q, &found);
    if (rc != 0) {
        return rc;
    }
    if (!found || column_u64(q, 0) != META_DEVICE_ENROLLED) {
        s->status = ERR_DENIED;
    }
    *floor = found ? column_u64(q, 1) : 0; /* NULL gives 0 */
    meta_db_done(s->db, STMT_DEVICE_STATE);
    return 0;
}

static sqlite3_stmt *of_delivery(struct step *s, enum meta_statement name,
                                 uint64_t sequence)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);

    bind_u64(q, 1, s->c->device);
    bind_u64(q, 2, sequence);
    return q;
}

static int raise_floor(struct step *s, uint64_t floor)
{
    sqlite3_stmt *q = of_delivery(s, STMT_FLOOR_SET, floor);
    int rc = step_run(s, STMT_FLOOR_SET, q);

    return rc == 0 ? forget_below(s, s->c->device, floor) : rc;
}

/* The sequence was delivered before: was that the same object? */
static int judge_repeat(struct step *s)
{
    sqlite3_stmt *q = of_delivery(s, STMT_MARK_GET, s->c->sequence);
    bool found;
    int rc = step_find(s, q, &found);

    if (rc == 0) {
        s->status = found && s->c->mark != 0 && column_u64(q, 0) != s->c->mark
                        ? ERR_MISMATCH
                        : ERR_EXISTS;
    }
    meta_db_done(s->db, STMT_MARK_GET);
    return rc;
}

int device_judge(struct step *s)
{
    const struct command *c = s->c;
    uint64_t floor;
    bool found = false;
    int rc = find_state(s, &floor);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    floor = c->floor > floor ? c->floor : floor;
    if (c->sequence >= floor) {
        sqlite3_stmt *q = of_delivery(s, STMT_DELIVERED_GET, c->sequence);
        rc = step_find(s, q, &found);
        meta_db_done(s->db, STMT_DELIVERED_GET);
    }
    if (rc != 0) {
        return rc;
    }
    if (found) {
        return judge_repeat(s);
    }
    if (c->sequence < floor) {
        s->status = ERR_EXISTS;
    } else if (c->sequence - floor >= META_DELIVERED_MAX) {
        s->status = ERR_LIMIT;
    }
    return 0;
}

int device_delivered(struct step *s)
{
    uint64_t floor;
    int rc = find_state(s, &floor);

    if (rc == 0 && s->c->floor > floor) {
        rc = raise_floor(s, s->c->floor);
    }
    if (rc == 0 && s->c->mark != 0) {
        sqlite3_stmt *q = of_delivery(s, STMT_MARK_INSERT, s->c->sequence);
        bind_u64(q, 3, s->c->mark);
        rc = step_run(s, STMT_MARK_INSERT, q);
    }
    if (rc != 0) {
        return rc;
    }
    return step_run(s, STMT_DELIVERED_INSERT,
                    of_delivery(s, STMT_DELIVERED_INSERT, s->c->sequence));
}

/* ---- commands ---- */

/* @code may be NULL. */
static int insert(struct step *s, const uint8_t *code)
{
    const struct command *c = s->c;
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_DEVICE_INSERT);

    bind_text(q, 1, c->name.p, c->name.len);
    bind_u64(q, 2, c->time_ms);
    bind_bytes(q, 3, c->content.p, c->content.len);
    bind_bytes(q, 4, c->settings.p, c->settings.len);
    if (code != NULL) {
        bind_bytes(q, 5, code, META_CODE_HASH);
    }
    bind_u64(q, 6, code != NULL ? c->expires_ms : 0);
    return step_run(s, STMT_DEVICE_INSERT, q);
}

static int change(struct step *s)
{
    const struct command *c = s->c;
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_DEVICE_SET);
    int rc;

    bind_text(q, 1, c->name.p, c->name.len);
    bind_bytes(q, 2, c->content.p, c->content.len);
    bind_bytes(q, 3, c->settings.p, c->settings.len);
    rc = step_run(s, STMT_DEVICE_SET, q);
    if (rc != 0 || c->code == NULL) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_DEVICE_CODE);
    bind_text(q, 1, c->name.p, c->name.len);
    bind_bytes(q, 2, c->code, META_CODE_HASH);
    bind_u64(q, 3, c->expires_ms);
    return step_run(s, STMT_DEVICE_CODE, q);
}

int apply_device_put(struct step *s)
{
    const struct command *c = s->c;
    bool found, taken = false;
    int rc = 0;

    if (c->code != NULL) {
        rc =
            find_bytes(s, STMT_DEVICE_BY_CODE, c->code, META_CODE_HASH, &taken);
        meta_db_done(s->db, STMT_DEVICE_BY_CODE);
    }
    if (rc == 0) {
        rc = find_name(s, &found);
        meta_db_done(s->db, STMT_DEVICE_GET);
    }
    if (rc != 0) {
        return rc;
    }
    if (taken) {
        s->status = ERR_EXISTS;
        return 0;
    }
    s->a->access_changes++;
    return found ? change(s) : insert(s, c->code);
}

/* Sets the status unless the row of the command's name has the texts whose
 * digest the command carries. They are in the columns @first and @second; a
 * negative @second stands for an empty text. */
static int judge_seen(struct step *s, enum meta_statement name, int first,
                      int second)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);
    uint8_t digest[META_FINGERPRINT];
    bool found;
    int rc;

    bind_text(q, 1, s->c->name.p, s->c->name.len);
    rc = step_find(s, q, &found);
    if (rc == 0 && !found) {
        s->status = ERR_NOT_FOUND;
    } else if (rc == 0) {
        command_device_digest(
            sqlite3_column_blob(q, first),
            (size_t)sqlite3_column_bytes(q, first),
            second >= 0 ? sqlite3_column_blob(q, second) : "",
            second >= 0 ? (size_t)sqlite3_column_bytes(q, second) : 0, digest);
        if (memcmp(digest, s->c->fingerprint, sizeof digest) != 0) {
            s->status = ERR_PRECONDITION;
        }
    }
    meta_db_done(s->db, name);
    return rc;
}

int apply_device_put_if(struct step *s)
{
    int rc = judge_seen(s, STMT_DEVICE_GET, 5, 6); /* policy, settings */

    return rc == 0 && s->status == 0 ? apply_device_put(s) : rc;
}

/* Status ERR_EXISTS: another device has the command's key. */
static int judge_key(struct step *s)
{
    bool taken;
    int rc = find_bytes(s, STMT_DEVICE_BY_KEY, s->c->fingerprint,
                        META_FINGERPRINT, &taken);

    meta_db_done(s->db, STMT_DEVICE_BY_KEY);
    if (rc == 0 && taken) {
        s->status = ERR_EXISTS;
    }
    return rc;
}

/* Enrols the device under a new number, which is the answer's body. */
static int give_number(struct step *s, const uint8_t *name, size_t name_len)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_DEVICE_ENROLL);

    s->a->access_changes++;
    s->body = s->id;
    bind_text(q, 1, name, name_len);
    bind_u64(q, 2, s->id);
    bind_u64(q, 3, META_DEVICE_ENROLLED);
    bind_u64(q, 4, s->c->time_ms);
    bind_bytes(q, 5, s->c->fingerprint, META_FINGERPRINT);
    return step_run(s, STMT_DEVICE_ENROLL, q);
}

int apply_device_enroll(struct step *s)
{
    const struct command *c = s->c;
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_DEVICE_BY_CODE);
    char name[META_DEVICE_MAX];
    size_t name_len = 0;
    uint64_t old = 0;
    bool found;
    int rc =
        find_bytes(s, STMT_DEVICE_BY_CODE, c->code, META_CODE_HASH, &found);

    if (rc == 0 && found) {
        name_len = (size_t)sqlite3_column_bytes(q, 0);
        name_len = name_len < sizeof name ? name_len : sizeof name;
        memcpy(name, sqlite3_column_text(q, 0), name_len);
        old = column_u64(q, 1);
        s->status = column_u64(q, 2) <= c->time_ms ? ERR_TIMEOUT : 0;
    } else {
        s->status = ERR_NOT_FOUND;
    }
    meta_db_done(s->db, STMT_DEVICE_BY_CODE);
    if (rc == 0 && s->status == 0) {
        rc = judge_key(s);
    }
    if (rc == 0 && s->status == 0) {
        rc = forget(s, old);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->version = old;
    return give_number(s, (const uint8_t *)name, name_len);
}

int apply_device_key(struct step *s)
{
    sqlite3_stmt *q;
    uint64_t floor;
    int rc = find_state(s, &floor);

    if (rc == 0 && s->status == 0) {
        rc = judge_key(s);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->a->access_changes++;
    q = meta_db_stmt(s->db, STMT_DEVICE_KEY);
    bind_u64(q, 1, s->c->device);
    bind_bytes(q, 2, s->c->fingerprint, META_FINGERPRINT);
    return step_run(s, STMT_DEVICE_KEY, q);
}

int apply_device_revoke(struct step *s)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_DEVICE_GET);
    bool found;
    int rc = find_name(s, &found);

    if (rc == 0 && found) {
        s->version = column_u64(q, 1);
    }
    meta_db_done(s->db, STMT_DEVICE_GET);
    if (rc != 0 || !found) {
        s->status = found || rc != 0 ? 0 : ERR_NOT_FOUND;
        return rc;
    }
    s->a->access_changes++;
    q = meta_db_stmt(s->db, STMT_DEVICE_REVOKE);
    bind_text(q, 1, s->c->name.p, s->c->name.len);
    bind_u64(q, 2, META_DEVICE_REVOKED);
    return step_run(s, STMT_DEVICE_REVOKE, q);
}

int apply_device_remove(struct step *s)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_DEVICE_GET);
    bool found;
    int rc = find_name(s, &found);

    if (rc == 0 && found) {
        s->version = column_u64(q, 1);
    }
    meta_db_done(s->db, STMT_DEVICE_GET);
    if (rc != 0 || !found) {
        s->status = found || rc != 0 ? 0 : ERR_NOT_FOUND;
        return rc;
    }
    s->a->access_changes++;
    rc = forget(s, s->version);
    if (rc != 0) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_DEVICE_REMOVE);
    bind_text(q, 1, s->c->name.p, s->c->name.len);
    return step_run(s, STMT_DEVICE_REMOVE, q);
}

int apply_device_report(struct step *s)
{
    sqlite3_stmt *q;
    uint64_t floor;
    int rc = find_state(s, &floor);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_REPORT_SET);
    bind_u64(q, 1, s->c->device);
    bind_u64(q, 2, s->c->time_ms);
    bind_bytes(q, 3, s->c->content.p, s->c->content.len);
    return step_run(s, STMT_REPORT_SET, q);
}

int apply_device_end(struct step *s)
{
    int rc = raise_floor(s, INT64_MAX); /* forgets what was delivered */

    return rc == 0 ? step_run(s, STMT_FLOOR_SET,
                              of_delivery(s, STMT_FLOOR_SET, META_FLOOR_ENDED))
                   : rc;
}

/* ---- groups ---- */

static sqlite3_stmt *of_group(struct step *s, enum meta_statement name)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);

    bind_text(q, 1, s->c->name.p, s->c->name.len);
    return q;
}

static int find_group(struct step *s, bool *found)
{
    int rc = step_find(s, of_group(s, STMT_DEVICE_GROUP_GET), found);

    meta_db_done(s->db, STMT_DEVICE_GROUP_GET);
    return rc;
}

int apply_device_group_put(struct step *s)
{
    const struct command *c = s->c;
    bool found, taken = false;
    sqlite3_stmt *q;
    int rc = find_group(s, &found);

    if (rc == 0 && c->code != NULL) {
        rc = find_bytes(s, STMT_DEVICE_GROUP_BY_CODE, c->code, META_CODE_HASH,
                        &taken);
        meta_db_done(s->db, STMT_DEVICE_GROUP_BY_CODE);
    }
    if (rc != 0) {
        return rc;
    }
    if (taken || (!found && c->settings.len == 0)) {
        s->status = taken ? ERR_EXISTS : ERR_NOT_FOUND;
        return 0;
    }
    q = of_group(s, STMT_DEVICE_GROUP_PUT);
    bind_bytes(q, 2, c->settings.p, c->settings.len);
    bind_bytes(q, 3, c->content.p, c->content.len);
    rc = step_run(s, STMT_DEVICE_GROUP_PUT, q);
    if (rc != 0 || c->code == NULL) {
        return rc;
    }
    q = of_group(s, STMT_DEVICE_GROUP_CODE);
    bind_bytes(q, 2, c->code, META_CODE_HASH);
    bind_u64(q, 3, c->expires_ms);
    bind_u64(q, 4, c->uses);
    return step_run(s, STMT_DEVICE_GROUP_CODE, q);
}

int apply_device_group_if(struct step *s)
{
    int rc = judge_seen(s, STMT_DEVICE_GROUP_GET, 1, -1); /* defaults */

    return rc == 0 && s->status == 0 ? apply_device_group_put(s) : rc;
}

int apply_device_group_drop(struct step *s)
{
    bool found;
    int rc = find_group(s, &found);

    if (rc != 0 || !found) {
        s->status = rc != 0 ? 0 : ERR_NOT_FOUND;
        return rc;
    }
    return step_run(s, STMT_DEVICE_GROUP_REMOVE,
                    of_group(s, STMT_DEVICE_GROUP_REMOVE));
}

/* Sets the status if the command's code cannot enrol another device. */
static int judge_group_code(struct step *s)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_DEVICE_GROUP_BY_CODE);
    bool found;
    int rc;

    bind_bytes(q, 1, s->c->code, META_CODE_HASH);
    rc = step_find(s, q, &found);
    if (rc == 0) {
        s->status = !found                              ? ERR_NOT_FOUND
                    : column_u64(q, 3) <= s->c->time_ms ? ERR_TIMEOUT
                    : column_u64(q, 4) == 0             ? ERR_LIMIT
                                                        : 0;
    }
    meta_db_done(s->db, STMT_DEVICE_GROUP_BY_CODE);
    return rc;
}

int apply_device_join(struct step *s)
{
    sqlite3_stmt *q;
    bool taken = false;
    int rc = judge_group_code(s);

    if (rc == 0 && s->status == 0) {
        rc = judge_key(s);
    }
    if (rc == 0 && s->status == 0) {
        rc = find_name(s, &taken);
        meta_db_done(s->db, STMT_DEVICE_GET);
        s->status = rc == 0 && taken ? ERR_PRECONDITION : 0;
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_DEVICE_GROUP_USE);
    bind_bytes(q, 1, s->c->code, META_CODE_HASH);
    rc = step_run(s, STMT_DEVICE_GROUP_USE, q);
    if (rc == 0) {
        rc = insert(s, NULL);
    }
    return rc == 0 ? give_number(s, s->c->name.p, s->c->name.len) : rc;
}
