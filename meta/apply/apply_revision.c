/* The records whose revisions commands name (meta/command/revision.h). */
#include "base/check.h"
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/command/revision.h"

static constexpr int VALUES_MAX = 6; /* those of a remote */

/* The log has the revisions of remotes, their marks and the audit log's
 * settings in encodings of their own. */
static struct revision revision_of_row(const struct command *c,
                                       sqlite3_stmt *row, bool found)
{
    const int count = sqlite3_column_count(row);
    struct command_bytes v[VALUES_MAX] = {};
    struct audit_settings set = {};
    struct revision out;

    CHECK(count <= VALUES_MAX);
    for (int i = 0; found && i < count; i++) {
        v[i] = column_bytes(row, i);
    }
    if (c->type == COMMAND_REMOTE_IDENTITY) {
        command_marks_basis(v[0], v[1], v[2], c->as_REMOTE_IDENTITY.marks.len,
                            out.bytes);
    } else if (c->more.basis != nullptr) {
        const struct command_remote r = {{}, v[0], v[1], v[2], v[3], v[4]};
        command_remote_basis(&r, v[5], out.bytes);
    } else if (c->type == COMMAND_AUDIT_APPEND) {
        READ_ROW(row, TO(set.level), TO(set.hash_keys), TO(set.keep_ms));
        command_audit_digest(&set, out.bytes);
    } else {
        out = revision_of(v, (size_t)count);
    }
    return out;
}

/* Compares @read, unless it is NULL, with the columns of @record. Without a
 * row, the status is
 * @if_absent, unless that is 0. */
static int compare(struct step *s, const uint8_t *read, int if_absent,
                   struct sql record)
{
    if (read == nullptr) {
        return 0;
    }
    struct query q = step_query(s, record);
    const bool found = query_next(&q);

    if (!found && if_absent != 0) {
        s->status = if_absent;
    } else if (q.status == 0) {
        const struct revision stored = revision_of_row(s->c, q.row, found);
        s->status = memcmp(&stored, read, sizeof stored) ? ERR_PRECONDITION : 0;
    }
    return query_close(&q);
}

#define NAME TEXT(*(const struct command_bytes *)command_field(c, AS_NAME))
#define ROW(columns, table) \
    SQL("SELECT " columns " FROM " table " WHERE name = ?1", NAME)
#define SETTING(number)                                                   \
    SQL("SELECT value FROM bucket LEFT JOIN bucket_config ON bucket = id" \
        " AND kind = ?2 WHERE name = ?1",                                 \
        TEXT(c->bucket), U64(number))
/* For a field that has the value itself. */
#define OF(value) ((value).p != nullptr ? REVISION_OF(value).bytes : nullptr)

/* The commands that name the revision in a field. */
static int compare_field(struct step *s, const struct command *c)
{
    switch (c->type) {
        case COMMAND_BUCKET_RECORD:
            return compare(s, c->as_BUCKET_RECORD.read, ERR_NO_BUCKET,
                           SETTING(c->as_BUCKET_RECORD.kind));
        case COMMAND_USER_PUT:
            return compare(s, OF(c->as_USER_PUT.read), ERR_NOT_FOUND,
                           ROW("policy", "user"));
        case COMMAND_USER_REMOVE_IF:
            return compare(s, OF(c->as_USER_REMOVE_IF.read), ERR_NOT_FOUND,
                           ROW("policy", "user"));
        case COMMAND_GROUP_PUT:
            return compare(s, OF(c->as_GROUP_PUT.read), ERR_NOT_FOUND,
                           ROW("policy", "user_group"));
        case COMMAND_KEY_SET:
            return compare(
                s, OF(c->as_KEY_SET.read), ERR_NOT_FOUND,
                SQL("SELECT terms FROM access_key LEFT JOIN key_terms"
                    " USING (id) WHERE id = ?1 AND user = ?2",
                    TEXT(c->as_KEY_SET.access_key), NAME));
        case COMMAND_CLASS_PUT:
            return compare(s, OF(c->as_CLASS_PUT.read), 0,
                           ROW("document", "class"));
        case COMMAND_DEVICE_PUT_IF:
            return compare(s, c->as_DEVICE_PUT_IF.read, ERR_NOT_FOUND,
                           ROW("policy, settings", "device"));
        case COMMAND_DEVICE_GROUP_IF:
            return compare(s, c->as_DEVICE_GROUP_IF.read, ERR_NOT_FOUND,
                           ROW("defaults, ''", "device_group"));
        case COMMAND_DEVICE_GROUP_POLICY_IF:
            return compare(s, c->as_DEVICE_GROUP_POLICY_IF.read, ERR_NOT_FOUND,
                           ROW("policy, ''", "device_group"));
        case COMMAND_DEVICE_GROUP_BOTH_IF:
            return compare(s, c->as_DEVICE_GROUP_BOTH_IF.read, ERR_NOT_FOUND,
                           ROW("defaults, policy", "device_group"));
        default:
            return 0;
    }
}

int revision_validate(struct step *s)
{
    const struct command *c = s->c;
    const uint8_t *read =
        c->more.revision != nullptr ? c->more.revision : c->more.replaces;

    switch (c->type) {
        case COMMAND_BUCKET_CONFIG:
            return compare(s, read, ERR_NO_BUCKET,
                           SETTING(c->as_BUCKET_CONFIG.kind));
        case COMMAND_PART_PUT:
            return compare(
                s, read, ERR_NO_UPLOAD,
                SQL("SELECT etag FROM upload LEFT JOIN part"
                    " ON part.body = upload.body AND number = ?2 WHERE id = ?1",
                    BLOB_OF(c->as_PART_PUT.upload, META_UPLOAD_ID),
                    U64(c->as_PART_PUT.number)));
        case COMMAND_AUDIT_APPEND:
            return compare(
                s, read, ERR_PRECONDITION,
                SQL("SELECT level, hash_keys, keep FROM audit_state"));
        case COMMAND_ACCOUNT_TERMS:
            return compare(s, read, 0, ROW("epoch", "account_terms"));
        case COMMAND_DEVICE_PUT:
            return compare(s, read, 0, ROW("policy, settings", "device"));
        case COMMAND_DEVICE_GROUP_PUT:
            return compare(s, read, 0, ROW("defaults, ''", "device_group"));
        case COMMAND_EVENT_TARGET: /* the proposer reads the first partition */
            return compare(s, s->a->partition == 0 ? read : nullptr, 0,
                           ROW("url, secret, room", "event_target"));
        case COMMAND_FOLLOW_SET:
            return compare(
                s, read, 0,
                SQL("SELECT url, path, author FROM follow WHERE remote = ?1",
                    NAME));
        case COMMAND_REMOTE_PUT:
        case COMMAND_REMOTE_PUT_CA:
            return compare(s, c->more.basis, 0,
                           ROW("url, region, access_key, secret, users, ca",
                               "remote LEFT JOIN remote_ca ON remote = name"));
        case COMMAND_REMOTE_IDENTITY:
            return compare(
                s, c->more.basis, 0,
                SQL("SELECT (SELECT url FROM remote WHERE name = ?1),"
                    " (SELECT marks FROM remote_marks"
                    " WHERE remote = ?1 AND bucket = ''),"
                    " (SELECT marks FROM remote_marks"
                    " WHERE remote = ?1 AND bucket = ?2)",
                    NAME, TEXT(c->as_REMOTE_IDENTITY.bucket)));
        default:
            return compare_field(s, c);
    }
}
