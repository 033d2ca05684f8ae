/* Claims to the names of devices (command_claim.h). Closed claims stay in the
 * table until the next claim. */
#include "base/err.h"
#include "base/text.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/devices/apply_device.h"
#include "meta/tables/devices/command_claim.h"

static int validate_claim(struct step *s, const struct command_device_claim *c)
{
    struct query q =
        step_query(s, SQL("SELECT expires, EXISTS (SELECT 1 FROM device"
                          " WHERE fingerprint = ?3 AND fingerprint IS NOT NULL)"
                          " FROM device_group WHERE code = ?1"
                          " AND EXISTS (SELECT 1 FROM device WHERE name = ?2)",
                          BLOB_OF(c->code_hash, META_CODE_HASH), TEXT(c->name),
                          BLOB_OF(c->fingerprint, META_FINGERPRINT)));
    uint64_t expires_ms = 0;
    bool found = false, has_key = false;
    int rc = QUERY_ROW(q, &found, TO(expires_ms), TO(has_key));

    if (!found) {
        s->status = ERR_NOT_FOUND;
    } else if (expires_ms <= c->time_ms) {
        s->status = ERR_TIMEOUT;
    } else if (has_key) {
        s->status = ERR_EXISTS;
    }
    return rc;
}

static int validate_room(struct step *s, const struct command_device_claim *c)
{
    struct query q =
        step_query(s, SQL("SELECT count(*), ifnull(sum(c.name = ?4), 0)"
                          " FROM " SQL_OPEN_CLAIMS " AND c.code = ?3"
                          " AND NOT (c.name = ?4 AND c.fingerprint = ?5)",
                          U64(c->time_ms), U64(META_CLAIM_LAPSE_MS),
                          BLOB_OF(c->code_hash, META_CODE_HASH), TEXT(c->name),
                          BLOB_OF(c->fingerprint, META_FINGERPRINT)));
    uint64_t of_code = 0, of_name = 0;
    int rc = QUERY_ROW(q, nullptr, TO(of_code), TO(of_name));

    if (of_code >= META_CLAIMS_PER_CODE_MAX ||
        of_name >= META_CLAIMS_PER_NAME_MAX) {
        s->status = ERR_LIMIT;
    }
    return rc;
}

int apply_device_claim(struct step *s, const struct command_device_claim *c)
{
    int rc = validate_claim(s, c);

    if (rc == 0 && s->status == 0) {
        rc = validate_room(s, c);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    return step_run_all(
        s,
        SQL("DELETE FROM device_claim WHERE (name, fingerprint, code) NOT IN"
            " (SELECT c.name, c.fingerprint, c.code FROM " SQL_OPEN_CLAIMS ")",
            U64(c->time_ms), U64(META_CLAIM_LAPSE_MS)),
        SQL("INSERT INTO device_claim SELECT name, ?2, ?3, number, created,"
            " ifnull(seen, 0), ?4, ?4, ?5 FROM device"
            " LEFT JOIN device_report USING (number) WHERE name = ?1"
            " ON CONFLICT DO UPDATE SET code = ?3, asked = ?4, address = ?5",
            TEXT(c->name), BLOB_OF(c->fingerprint, META_FINGERPRINT),
            BLOB_OF(c->code_hash, META_CODE_HASH), U64(c->time_ms),
            TEXT(c->address)));
}

int apply_device_approve(struct step *s, const struct command_device_approve *c)
{
    struct query q = step_query(
        s,
        SQL("SELECT d.number, " SQL_CLAIM_IS_CONTESTED " FROM " SQL_OPEN_CLAIMS
            " AND c.name = ?3 AND c.fingerprint = ?4",
            U64(c->time_ms), U64(META_CLAIM_LAPSE_MS), TEXT(c->name),
            BLOB_OF(c->fingerprint, META_FINGERPRINT)));
    char hex[2 * META_FINGERPRINT + 1];
    bool found = false, is_contested = false;
    uint64_t old = 0;
    int rc = QUERY_ROW(q, &found, TO(old), TO(is_contested));

    if (rc != 0) {
        return rc;
    }
    if (!found || is_contested) {
        s->status = found ? ERR_PRECONDITION : ERR_NOT_FOUND;
        return 0;
    }
    audit_detail(s, "fingerprint=%s",
                 text_hex(c->fingerprint, META_FINGERPRINT, hex));
    return device_enrol_anew(s, c->name, old, c->fingerprint);
}
