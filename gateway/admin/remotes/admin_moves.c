/* Buckets that are moved in (store/remotes/moves/move.h): GET and POST of
 * /-/moves, the signed result of a proof, and the settings that the old store
 * has. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/decimal.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "client/credentials.h"
#include "gateway/access/users/removed_imports.h"
#include "gateway/access/users/user_keys.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/dialect.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/s3_names.h"
#include "store/identity/access.h"
#include "store/keys/remote.h"
#include "store/keys/secret.h"
#include "store/remotes/moves/migration.h"
#include "store/remotes/moves/move.h"
#include "store/remotes/moves/move_trouble.h"
#include "store/store.h"

static int put_move(struct request *r, const char *bucket, const void *record,
                    size_t len, struct err *err)
{
    struct json_writer *w = r->json;
    struct meta_away_count away;
    struct move_state s;
    int rc = move_away(r->store, bucket, &away, err);

    if (rc == 0 && move_state_read(record, len, &s)) {
        if (s.read_trouble[0] == '\0') {
            move_read_trouble(bucket, s.read_trouble);
        }
        json_write_object(w, NULL);
        json_write_text(w, "bucket", bucket);
        json_write_text(w, "state", move_state_name(&s));
        json_write_u64(w, "away_bytes", away.bytes);
        json_write_bool(w, "conflicts_open", move_state_has_open_conflicts(&s));
        json_write_bool(w, "proved", move_state_is_proved(&s));
        move_state_members(&s, w);
        json_write_end(w);
    }
    return rc;
}

/* A bucket that does not exist has no move. */
static int put_move_of(struct request *r, const char *bucket, struct err *err)
{
    struct buf value = {0};
    int rc =
        meta_record_get(r->store->meta, bucket, META_RECORD_MOVE, &value, err);

    if (rc == 0) {
        rc = put_move(r, bucket, value.data, value.len, err);
    }
    buf_free(&value);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

static int put_migration(struct request *r, const char *remote, struct err *err)
{
    int rc;

    json_write_object(r->json, "migration");
    rc = migration_describe(r->store, remote, r->json, err);
    json_write_end(r->json);
    return admin_show_error(r, rc, err);
}

int admin_moves(struct request *r, struct err *err)
{
    struct meta_record *list = NULL;
    size_t count = 0;
    const char *bucket = admin_param(r, "bucket");
    const char *remote = admin_param(r, "migration");
    int rc = remote != NULL ? put_migration(r, remote, err) : 0;

    if (rc != 0) {
        return rc;
    }
    json_write_array(r->json, "moves");
    if (bucket != NULL) {
        return put_move_of(r, bucket, err);
    }
    rc = meta_records(r->store->meta, META_RECORD_MOVE, &list, &count, err);
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = put_move(r, list[i].bucket, list[i].value, list[i].len, err);
    }
    meta_records_free(list, count);
    return rc;
}

/* ---- parameters: these functions return false or NULL after an error reply */

static const char *bucket_of(struct request *r)
{
    const char *bucket = admin_param(r, "bucket");
    const char *why = "is required";

    if (bucket == NULL || !s3_bucket_name_valid(bucket, &why)) {
        reply_error(r, S3_InvalidBucketName, "bucket: %s", why);
        return NULL;
    }
    return bucket;
}

/* Returns the place in @words of the parameter @name. */
static size_t place_of(const struct request *r, const char *name,
                       const char *const *words, size_t count)
{
    size_t i = 0;

    while (i < count && strcmp(admin_param_text(r, name), words[i]) != 0) {
        i++;
    }
    CHECK(i < count); /* the route's row allows no other word */
    return i;
}

/* ---- requests ---- */

/* Returns true if clients can already sign with this pair. */
static bool works_here(struct request *r, const char *access_key,
                       const char *secret)
{
    struct credentials roots[ACCESS_ROOT_KEYS];
    size_t count = access_root_keys(r->store->access, roots);
    struct user_key key = {.inactive = false};
    int rc = user_keys_get(r, access_key, &key, &(struct err){{0}});
    struct secret here;
    bool works = rc == 0 && !key.inactive &&
                 !key_has_expired(key.terms.expires_ms, r->time_ms) &&
                 secret_read(r->store, META_SECRET_OF_KEY, access_key,
                             key.row.stored_secret, &here, NULL) == 0 &&
                 strcmp(here.text, secret) == 0;

    for (size_t i = 0; i < count; i++) {
        works = works || (rc == ERR_NOT_FOUND &&
                          strcmp(roots[i].access_key, access_key) == 0 &&
                          strcmp(roots[i].secret_key, secret) == 0);
        credentials_free(&roots[i]);
    }
    mem_wipe(&here, sizeof here);
    user_key_free(&key);
    return works;
}

/* Makes the key of @remote a further key of root, which only root may do. A key
 * that is here already keeps its user. */
static int add_key_of(struct request *r, const struct meta_remote *remote,
                      bool *added, struct err *err)
{
    char secret[META_SECRET_KEY_MAX + 1];
    struct user_key key = {.inactive = false};
    bool was_removed = false;
    int rc = removed_imports_has_key(r, META_ROOT_USER, remote->access_key,
                                     &was_removed, err);

    if (rc == 0 && was_removed) {
        return err_set(err, ERR_PRECONDITION,
                       "the access key %s was removed here; leave out this "
                       "option, or add the key with godwit key add",
                       remote->access_key);
    }
    if (rc == 0) {
        rc = remote_secret(r->store, remote, secret, err);
    }
    if (rc == 0) {
        rc = user_keys_add(r, META_ROOT_USER, remote->access_key, secret, &key,
                           err);
    }
    *added = rc == 0;
    if (rc == ERR_EXISTS) {
        rc = works_here(r, remote->access_key, secret)
                 ? 0
                 : err_set(err, rc,
                           "the access key %s already exists in this store, "
                           "but has a different secret or is not active",
                           remote->access_key);
    }
    user_key_free(&key);
    mem_wipe(secret, sizeof secret);
    return rc;
}

static int keep_key(struct request *r, struct err *err)
{
    const char *name = admin_param(r, "remote");
    struct meta_remote remote = {0};
    bool added = false;
    int rc;

    rc = move_get_remote(r->store, name, &remote, err);
    rc = rc == 0 ? add_key_of(r, &remote, &added, err) : rc;
    if (rc == 0) {
        json_write_text(r->json, "access_key", remote.access_key);
        json_write_bool(r->json, "added", added);
    }
    meta_remote_free(&remote);
    return admin_identity_error(r, rc, err);
}

/* MinIO ignores the ACL of an upload, so its applications may send a public one
 * unawares. A bucket that is in use here may rely on such ACLs. The notice
 * names no bucket, so that a command shows it once. */
static int ignore_public_acls(struct request *r, const struct move_request *m,
                              struct err *err)
{
    struct access_bucket *b = NULL;
    bool is_empty = false;
    int rc = access_bucket_read(r->store, m->bucket, &b, err);

    if (rc == 0) {
        rc = meta_bucket_is_empty(r->store->meta, m->bucket, &is_empty, err);
    }
    if (rc != 0 || (b->block & (ACCESS_IGNORE_ACLS | ACCESS_BLOCK_ACLS)) != 0) {
        access_bucket_free(b);
        return rc;
    }
    const bool refuses = b->ownership == ACCESS_OWNER_ENFORCED;
    if (!refuses && is_empty && !acl_is_public(&b->acl)) {
        rc = move_add_block(r->store, m->bucket, ACCESS_IGNORE_ACLS, err);
    } else {
        notices_add(
            r,
            "MinIO ignores the ACL public-read of an upload, but %s; if "
            "your applications send that ACL, run the server under the "
            "name minio",
            refuses
                ? "a bucket that has MinIO's policy refuses such an upload here"
                : "a bucket that was in use here before obeys it");
    }
    access_bucket_free(b);
    return rc;
}

static bool begins_move_from_minio(struct request *r,
                                   const struct move_request *m)
{
    struct move_state s;

    return m->verb == MOVE_DO_START &&
           move_get(r->store, m->bucket, &s, &(struct err){}) ==
               ERR_NOT_FOUND &&
           move_is_from_minio(r->store, m->remote, m->bucket);
}

static int order_move(struct request *r, struct err *err)
{
    struct command_actor actor;
    struct move_request m = {.force = admin_boolean(r, "force"),
                             .bytes = admin_boolean(r, "bytes"),
                             .sets_rate = admin_has(r, "rate"),
                             .left_out = admin_param(r, "left_out"),
                             .all_buckets = admin_boolean(r, "all"),
                             .copies_rules = admin_boolean(r, "rules"),
                             .remote = admin_param(r, "remote"),
                             .rate = admin_number(r, "rate"),
                             .actor = &actor};
    int rc;

    if ((m.bucket = bucket_of(r)) == NULL) {
        return ADMIN_REPLIED;
    }
    m.verb = (enum move_verb)place_of(r, "action", move_verbs, MOVE_VERBS);
    request_who(r, &actor);
    rc = !dialect_is_minio(r) && begins_move_from_minio(r, &m)
             ? ignore_public_acls(r, &m, err)
             : 0;
    if (rc == 0) {
        rc = move_request(r->store, &m, err);
    }
    return admin_show_error(r, rc, err);
}

static int record_stage(struct request *r, struct err *err)
{
    const char *remote = admin_param(r, "remote");

    if (!admin_has(r, "stage")) {
        return err_set(err, ERR_BAD_INPUT, "stage: is missing");
    }
    size_t stage =
        place_of(r, "stage", migration_stages, META_MIGRATION_STAGES);

    return admin_show_error(
        r,
        migration_advance(r->store, remote, (enum meta_migration_stage)stage,
                          err),
        err);
}

int admin_move(struct request *r, struct err *err)
{
    const char *action = admin_param_text(r, "action");

    if (strcmp(action, "keep-key") == 0) {
        return keep_key(r, err);
    }
    if (strcmp(action, "record") == 0) {
        return record_stage(r, err);
    }
    return order_move(r, err);
}

int admin_move_proof(struct request *r, struct err *err)
{
    const char *bucket = bucket_of(r);
    int rc;

    if (bucket == NULL) {
        return ADMIN_REPLIED;
    }
    rc = move_signed_proof(r->store, bucket, &r->reply_body, err);
    buf_char(&r->reply_body, '\n');
    return rc == 0 ? admin_reply_raw(r, "application/jose")
                   : admin_show_error(r, rc, err);
}

/* Relays one of the few lists that a move needs of another Godwit. */
static int relay_list(struct request *r, const char *remote, struct err *err)
{
    uint64_t id = admin_number(r, "id");
    const char *const *pairs =
        STRINGS("after", admin_param(r, "after"), "id",
                id > 0 ? DECIMAL(id) : NULL, "left", id > 0 ? "devices" : NULL);
    char *path = mem_printf("/-/%s", admin_param_text(r, "list"));
    int rc = move_ask_godwit(r->store, remote, path, pairs, r->json, err);

    free(path);
    return admin_show_error(r, rc, err);
}

static int put_size(struct request *r, const char *remote, struct err *err)
{
    const char *bucket = bucket_of(r);
    struct move_size size;
    int rc;

    if (bucket == NULL) {
        return ADMIN_REPLIED;
    }
    rc = move_measure(r->store, remote, bucket, &size, err);
    if (rc != 0) {
        return admin_show_error(r, rc, err);
    }
    json_write_u64(r->json, "needed_bytes", size.needed_bytes);
    if (size.spare_bytes != UINT64_MAX) {
        json_write_u64(r->json, "spare_bytes", size.spare_bytes);
    }
    return 0;
}

static int put_count(struct request *r, struct err *err)
{
    const char *bucket = bucket_of(r);

    if (bucket == NULL) {
        return ADMIN_REPLIED;
    }
    return admin_show_error(
        r, migration_describe_count(r->store, bucket, r->json, err), err);
}

int admin_move_source(struct request *r, struct err *err)
{
    const char *bucket = admin_param(r, "bucket");
    const char *remote = admin_param(r, "remote");

    if (admin_boolean(r, "count")) {
        return put_count(r, err);
    }
    if (remote == NULL) {
        return err_set(err, ERR_BAD_INPUT, "remote: is missing");
    }
    if (admin_boolean(r, "space")) {
        return put_size(r, remote, err);
    }
    if (admin_has(r, "list")) {
        return relay_list(r, remote, err);
    }
    if (bucket != NULL && bucket_of(r) == NULL) {
        return ADMIN_REPLIED;
    }
    int rc = move_ask_remote(r->store, remote, bucket,
                             admin_param_text(r, "setting"), r->json, err);

    return admin_show_error(r, rc, err);
}
