/* Makes a cluster have the items of its site group, by the commands that its
 * own administrators would cause. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "meta/command/command_decode.h"
#include "meta/meta.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/replication/meta_site.h"
#include "meta/tables/users/command_account.h"
#include "meta/tables/users/meta_user.h"
#include "meta/tables/users/revocation.h"
#include "policy/iam_record.h"
#include "store/documents/replica_name.h"
#include "store/identity/access.h"
#include "store/identity/iam_merge.h"
#include "store/keys/remote.h"
#include "store/remotes/sites/site_ledger.h"
#include "store/remotes/sites/site_owners.h"
#include "store/remotes/sites/site_renames.h"
#include "store/remotes/sites/site_rules.h"
#include "store/remotes/sites/site_secret.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"
#include "store/tasks/name_mentions.h"

#define BATCH_BYTES                                           \
    (512 << 10) /* of items in one command, and one more item \
                 */
#define UPLOADS_AT_ONCE 1000

/* One item on its way into the catalogue. */
struct change {
    struct store *store;
    const struct site_state *state;
    const struct site_item *item;
    struct site_fields name;
    struct buf value;  /* with its '+' */
    const void *bytes; /* without it */
    size_t len;
    bool wanted;
    const struct site_item *present; /* or NULL */
    uint64_t now_ms;
    struct buf command;
    struct err *err;
};

int site_propose(struct store *store, struct buf *command, struct err *err)
{
    const struct command_actor actor = {.user = "site group"};
    struct command decoded;
    int rc = command_decode(command->data, command->len, &decoded, err);

    if (rc == 0) {
        command_add_actor(command, 0, &actor);
        rc = meta_propose_wait(store->meta, command, NULL, err);
    }
    buf_wipe(command);
    return rc;
}

static int run(struct change *c)
{
    int rc = site_propose(c->store, &c->command, c->err);

    return !c->wanted && (rc == ERR_NOT_FOUND || rc == ERR_NO_BUCKET) ? 0 : rc;
}

int site_store(struct store *store, const struct site_items *items,
               struct err *err)
{
    struct buf encoded = {0}, command = {0};
    size_t first = 0, bytes = 0;
    int rc = 0;

    for (size_t i = 0; i < items->count && rc == 0; i++) {
        bytes += SITE_NAME_MAX + items->list[i].value.len;
        if (bytes < BATCH_BYTES && i + 1 < items->count) {
            continue;
        }
        rc = site_secrets_encode(store, items->list + first, i + 1 - first,
                                 &encoded, err);
        if (rc == 0) {
            COMMAND(&command, SITE_ITEMS, .encoded = bytes_of_buf(&encoded));
            rc = site_propose(store, &command, err);
        }
        buf_wipe(&encoded);
        first = i + 1;
        bytes = 0;
    }
    return rc;
}

/* ---- users, groups and keys ---- */

static int propose_mention(const struct mention_editor *e, struct buf *command,
                           struct err *err)
{
    return site_propose(e->store, command, err);
}

static struct mentioned read_mentioned(const struct site_item *user,
                                       struct iam_record *record)
{
    if (strchr(site_subject(user), '/') != NULL) {
        struct buf json = {0};
        const char *text = site_record_import(user, &json);
        iam_record_read(text, strlen(text), record, NULL);
        buf_free(&json);
    }
    return (struct mentioned){site_subject(user), record->path};
}

/* The present @user is about to lose its name, so its grants follow it or end.
 * If a namesake arrives, the shared documents may already mean that one. */
static int follow_mentions(struct change *c, const struct site_item *user)
{
    const struct site_state *s = c->state;
    const struct site_item *successor =
        site_successor(user, &s->present, &s->stored);
    const struct mention_editor editor = {
        .store = c->store,
        .time_ms = c->now_ms,
        .skips_policies = c->wanted,
        .skips_rules = c->wanted && site_rules_are_shared(&s->stored),
        .propose = propose_mention};
    struct iam_record before = {.path = "/"}, after = {.path = "/"};
    struct mentioned from, to = {.row = NULL};
    int rc;

    if (user == NULL || strstr(user->name, "/" IAM_POLICY) != NULL) {
        return 0;
    }
    from = read_mentioned(user, &before);
    if (successor != NULL) {
        /* Users that swap their names must not get each other's grants. */
        const struct site_item *holder =
            site_find(&s->present, successor->name);
        if (!c->wanted || holder == NULL || site_same_id(holder, user)) {
            to = read_mentioned(successor, &after);
        }
    }
    rc = name_mentions_follow(&editor, &from, to.row != NULL ? &to : NULL,
                              c->err);
    iam_record_free(&before);
    iam_record_free(&after);
    return rc;
}

/* An account that is created again has a later epoch. */
static int end_earlier_account(struct change *c, uint64_t epoch)
{
    if (epoch <= site_epoch(c->present)) {
        return 0;
    }
    return follow_mentions(
        c, site_find_note(&c->state->present, SITE_USER, c->name.at[0]));
}

/* The record of a name is never removed. */
static int apply_account(struct change *c)
{
    struct meta_account account = {.epoch = 0};
    struct site_fields value;
    uint64_t kind = 0;
    bool valid;
    int rc;

    site_split_value(&c->value, 2, &value);
    valid = text_u64(value.at[0], &kind) && kind < META_ACCOUNT_KINDS &&
            text_u64(value.at[1], &account.epoch);
    site_fields_free(&value);
    if (!valid) {
        return err_set(c->err, ERR_UNSUPPORTED,
                       "another site sent a kind of account that this version "
                       "of Godwit does not support");
    }
    rc = end_earlier_account(c, account.epoch);
    if (rc != 0) {
        return rc;
    }
    account.kind = (enum meta_account_kind)kind;
    COMMAND(&c->command, ACCOUNT_TERMS, .name = bytes_of(c->name.at[0]),
            .kind = account.kind, .epoch = account.epoch,
            .mode = COMMAND_ACCOUNT_SET);
    return run(c);
}

static bool is_revoked(const struct change *c)
{
    return site_ledger_revocation(c->present, &c->state->present,
                                  &c->state->stored) != NULL;
}

/* Fields that have changed later here stay, and so does what blocks the keys
 * that a namesake inherits. The next comparison then finds a local change,
 * which goes to the other sites. */
static int put_principal(struct change *c, enum command_type type)
{
    struct command_user_put put = {.name = bytes_of(c->name.at[0]),
                                   .mode = command_put_mode(c->present == NULL),
                                   .policy = bytes_at(c->bytes, c->len),
                                   .time_ms = c->now_ms};
    struct buf own = {0}, merged = {0};

    if (c->present != NULL) {
        site_import(c->store, c->present, &own);
        put.mode = COMMAND_PUT_REPLACE;
        put.read = bytes_at(own.data + 1, own.len - 1);
        if (iam_merge((const char *)put.read.p, c->bytes, &merged) ||
            (!is_revoked(c) &&
             site_keep_blocks((const char *)put.read.p, c->bytes, c->now_ms,
                              &merged))) {
            put.policy = bytes_of_buf(&merged);
        }
    }
    command_encode(&c->command, type, &put);
    buf_free(&own);
    buf_free(&merged);
    return run(c);
}

static int apply_user(struct change *c)
{
    if (site_owners_ends_policy(c->state, c->item)) {
        int rc = site_owners_detach(c->store, c->name.at[0], c->err);
        if (rc != 0) {
            return rc;
        }
    }
    if (!c->wanted || is_revoked(c)) {
        int rc = follow_mentions(c, c->present);
        if (rc != 0) {
            return rc;
        }
    }
    if (c->wanted) {
        return put_principal(c, COMMAND_USER_PUT);
    }
    COMMAND(&c->command, USER_REMOVE, .name = bytes_of(c->name.at[0]));
    return run(c);
}

static int apply_group(struct change *c)
{
    if (c->wanted) {
        return put_principal(c, COMMAND_GROUP_PUT);
    }
    COMMAND(&c->command, GROUP_REMOVE, .name = bytes_of(c->name.at[0]));
    return run(c);
}

static int apply_member(struct change *c)
{
    COMMAND(&c->command, GROUP_MEMBER, .group = bytes_of(c->name.at[0]),
            .user = bytes_of(c->name.at[1]), .in = c->wanted);
    return run(c);
}

/* A key changes its user when that user is renamed. */
static int move_key(struct change *c, const char *user)
{
    struct meta_user row = {.policy = NULL};
    int rc = strcmp(user, META_ROOT_USER) == 0
                 ? 0
                 : meta_user_get(c->store->meta, user, &row, c->err);

    meta_user_free(&row);
    if (rc == 0) {
        COMMAND(&c->command, KEY_REMOVE, .access_key = bytes_of(c->name.at[0]));
        rc = run(c);
    }
    return rc;
}

static int put_key(struct change *c, const struct site_fields *value)
{
    const char *id = c->name.at[0], *user = value->at[0];
    struct meta_key old = {.terms = NULL};
    struct secret secret;
    struct buf terms = {0};
    int rc = c->present ? meta_key_get(c->store->meta, id, &old, c->err) : 0;
    bool changes = c->present && strcmp(old.user, user) == 0;

    if (rc == 0) {
        rc = secret_store(c->store, META_SECRET_OF_KEY, id, value->at[1],
                          &secret, c->err);
    }
    if (rc == 0 && c->present && !changes) {
        rc = move_key(c, user);
    }
    buf_str(&terms, value->at[2]);
    if (rc == 0) {
        COMMAND(&c->command, KEY_SET, .user = bytes_of(user),
                .access_key = bytes_of(id), .create = !changes,
                .secret = bytes_of(secret.text), .terms = bytes_of_buf(&terms),
                .read = bytes_of(changes ? old.terms : NULL),
                .time_ms = c->now_ms);
    }
    buf_free(&terms);
    mem_wipe(&secret, sizeof secret);
    meta_key_free(&old);
    return rc == 0 ? run(c) : rc;
}

static int apply_key(struct change *c)
{
    struct site_fields value;
    int rc;

    if (!c->wanted) {
        COMMAND(&c->command, KEY_REMOVE, .access_key = bytes_of(c->name.at[0]));
        return run(c);
    }
    site_split_value(&c->value, 3, &value);
    rc = put_key(c, &value);
    site_fields_free(&value);
    return rc;
}

/* ---- buckets ---- */

/* Reads the bucket that the item names. ERR_EXISTS if it has another owner. */
static int read_bucket(struct change *c, struct meta_bucket *out)
{
    const char *owner = c->name.at[1];
    int rc = meta_bucket_get(c->store->meta, c->name.at[0], out, c->err);

    if (rc == 0 && (access_is_root(c->store, out->owner)
                        ? strcmp(owner, META_ROOT_USER)
                        : strcmp(owner, out->owner)) != 0) {
        rc = err_set(c->err, ERR_EXISTS,
                     "the bucket has a different owner at this site");
    }
    return rc;
}

static int create_bucket(struct change *c)
{
    const char *owner = c->name.at[1];
    struct meta_user row = {.policy = NULL};
    int rc = 0;

    if (strcmp(owner, META_ROOT_USER) == 0) {
        access_keep_root(c->store);
        owner = access_root_name(c->store);
    } else {
        rc = meta_user_get(c->store->meta, owner, &row, c->err);
        meta_user_free(&row);
    }
    if (rc == 0) {
        COMMAND(&c->command, BUCKET_CREATE, .bucket = bytes_of(c->name.at[0]),
                .owner = bytes_of(owner), .time_ms = c->now_ms);
        if (site_versions_new_buckets(c->state)) {
            command_add_more(&c->command, 0,
                             &(struct command_more){.versioned = true});
        }
        rc = run(c);
    }
    return rc;
}

/* As with DeleteBucket, unfinished uploads do not keep an empty bucket. */
static int abort_uploads(struct change *c)
{
    const struct meta_list_query q = {.bucket = c->name.at[0],
                                      .prefix = "",
                                      .delimiter = "",
                                      .after = "",
                                      .max = UPLOADS_AT_ONCE};
    struct meta_list versions = {0}, uploads = {0};
    int rc = meta_list_versions(c->store->meta, &q, &versions, c->err);

    if (rc == 0 && versions.count > 0) {
        rc = err_set(
            c->err, ERR_BUCKET_NOT_EMPTY,
            "the bucket was deleted at another site, but is not empty here");
    }
    if (rc == 0) {
        rc = meta_list_uploads(c->store->meta, &q, &uploads, c->err);
    }
    for (size_t i = 0; i < uploads.count && rc == 0; i++) {
        COMMAND(&c->command, UPLOAD_ABORT, .bucket = bytes_of(q.bucket),
                .key = bytes_of(uploads.entries[i].name),
                .upload = uploads.entries[i].upload, .time_ms = c->now_ms);
        rc = run(c);
    }
    meta_list_free(&versions);
    meta_list_free(&uploads);
    return rc;
}

/* The next site must first have heard of the removals that emptied it. */
static int delete_bucket(struct change *c)
{
    uint64_t owed = 0, failed;
    int rc = abort_uploads(c);

    if (rc == 0) {
        rc = site_bucket_owes(c->store, c->name.at[0], &owed, &failed, c->err);
    }
    if (rc == 0 && owed > 0) {
        rc = err_set(c->err, ERR_BUSY,
                     "the bucket still has changes to send to another site");
    }
    if (rc == 0) {
        COMMAND(&c->command, BUCKET_DELETE, .bucket = bytes_of(c->name.at[0]));
        rc = run(c);
    }
    return rc;
}

static int apply_bucket(struct change *c)
{
    struct meta_bucket bucket = {0};
    int rc = read_bucket(c, &bucket);

    meta_bucket_free(&bucket);
    if (c->wanted) {
        return rc == ERR_NO_BUCKET ? create_bucket(c) : rc;
    }
    return rc == 0 ? delete_bucket(c) : rc;
}

/* A bucket keeps its policy and its other settings until it is really gone. */
static int check_bucket_stays(struct change *c)
{
    char *name = mem_printf("bucket\n%s\n%s", c->name.at[0], c->name.at[1]);
    const struct site_item *bucket = site_find(&c->state->stored, name);

    free(name);
    if (bucket != NULL && !site_exists(bucket)) {
        return err_set(
            c->err, ERR_BUSY,
            "the bucket that this setting belongs to is about to be deleted");
    }
    return 0;
}

static int judge_setting(struct change *c, uint64_t *kind)
{
    if (!text_u64(c->name.at[2], kind) || !site_shares_setting(*kind) ||
        c->len > META_CONFIG_MAX) {
        return err_set(c->err, ERR_UNSUPPORTED,
                       "another site sent a kind of setting that this version "
                       "of Godwit does not support");
    }
    return check_bucket_stays(c);
}

/* Returns true if @now is still the value that the comparison has found. Both
 * are imported, because an export may change the spelling of a value. */
static bool is_as_compared(const struct change *c,
                           const struct meta_config *now)
{
    struct site_item item = {.name = c->item->name};
    struct buf fresh = {0}, compared = {0};
    bool same;

    if (now->len == 0 || c->present == NULL) {
        return now->len == 0 && c->present == NULL;
    }
    buf_char(&item.value, '+');
    buf_append(&item.value, now->value, now->len);
    site_import(c->store, &item, &fresh);
    site_import(c->store, c->present, &compared);
    same = fresh.len == compared.len &&
           memcmp(fresh.data, compared.data, fresh.len) == 0;
    buf_free(&item.value);
    buf_free(&fresh);
    buf_free(&compared);
    return same;
}

/* A request that has come since the comparison is later than the item, even if
 * it has changed only the stamp. */
static int refuse_outdated(struct change *c, const struct meta_config *now)
{
    bool is_outdated;
    int rc = meta_site_is_later(c->store->meta, c->item, &is_outdated, c->err);

    if (rc != 0) {
        return rc;
    }
    if (is_outdated || !is_as_compared(c, now)) {
        return err_set(c->err, ERR_BUSY,
                       "the setting has just been changed again");
    }
    return 0;
}

static int apply_setting(struct change *c)
{
    struct meta_bucket bucket = {0};
    uint64_t kind = 0;
    int rc = judge_setting(c, &kind);

    if (rc == 0) {
        rc = read_bucket(c, &bucket);
    }
    if (rc == 0 && kind == META_CONFIG_OBJECT_LOCK && !c->wanted) {
        rc = err_set(c->err, ERR_BUCKET_STATE,
                     "another site has made the bucket anew without Object "
                     "Lock, which cannot end here; set it there too, or "
                     "delete the bucket");
    }
    if (rc == 0 && kind == META_CONFIG_OBJECT_LOCK) {
        rc = site_keep_versions(c->store, &bucket, c->err);
    }
    if (rc == 0) {
        rc = refuse_outdated(c, &bucket.config[kind]);
    }
    if (rc == 0) {
        meta_config_rewrite(&c->command, &bucket, (enum meta_config_kind)kind,
                            bytes_at(c->bytes, c->len));
        rc = run(c);
    }
    meta_bucket_free(&bucket);
    return rc;
}

static int apply_rules(struct change *c)
{
    struct meta_bucket bucket = {0};
    int rc = check_bucket_stays(c);

    if (rc == 0) {
        rc = read_bucket(c, &bucket);
    }
    if (rc == 0) {
        rc = refuse_outdated(c, &bucket.config[META_CONFIG_STORE_POLICY]);
    }
    if (rc == 0) {
        rc = site_rules_apply(c->store, &bucket, c->item, c->err);
    }
    meta_bucket_free(&bucket);
    return rc;
}

int site_apply(struct store *store, const struct site_state *s,
               const struct site_item *item, struct err *err)
{
    static int (*const apply[SITE_SITE])(struct change *c) = {
        [SITE_ACCOUNT] = apply_account, [SITE_USER] = apply_user,
        [SITE_GROUP] = apply_group,     [SITE_MEMBER] = apply_member,
        [SITE_KEY] = apply_key,         [SITE_BUCKET] = apply_bucket,
        [SITE_SETTING] = apply_setting, [SITE_RULES] = apply_rules};
    struct change c = {.store = store,
                       .state = s,
                       .item = item,
                       .bytes = "",
                       .wanted = item->value.len > 0,
                       .present = site_find(&s->present, item->name),
                       .now_ms = store_date_ms(store),
                       .err = err};
    int rc;

    site_split_name(item->name, &c.name);
    site_import(store, item, &c.value);
    if (c.wanted) {
        c.bytes = c.value.data + 1;
        c.len = c.value.len - 1;
    }
    rc = site_owners_validate(store, s, item, err);
    if (rc == 0) {
        rc = apply[site_kind_of(item->name)](&c);
    }
    buf_wipe(&c.value);
    site_fields_free(&c.name);
    return rc;
}

/* ---- the other sites ---- */

static bool has_secret(struct store *store, const struct meta_key *key,
                       const char *secret)
{
    struct secret plain;
    bool same = secret_read(store, META_SECRET_OF_KEY, key->access_key,
                            key->stored_secret, &plain, NULL) == 0 &&
                strcmp(plain.text, secret) == 0;

    mem_wipe(&plain, sizeof plain);
    return same;
}

/* A key keeps the terms of its @old row, which is NULL for a new one. */
static int put_site_key(struct store *store, const char *id, const char *secret,
                        const struct meta_key *old, struct err *err)
{
    const char *terms = old != NULL
                            ? old->terms
                            : "{\"description\":\"a site of the site group\"}";
    struct buf command = {0};
    struct secret stored;
    int rc = secret_store(store, META_SECRET_OF_KEY, id, secret, &stored, err);

    if (rc != 0) {
        return rc;
    }
    COMMAND(&command, KEY_SET, .user = bytes_of(META_ROOT_USER),
            .access_key = bytes_of(id), .create = old == NULL,
            .secret = bytes_of(stored.text), .terms = bytes_of(terms),
            .read = bytes_of(terms), .time_ms = store_date_ms(store));
    mem_wipe(&stored, sizeof stored);
    return site_propose(store, &command, err);
}

int site_set_key(struct store *store, const struct site *site, bool valid,
                 struct err *err)
{
    char *id = mem_printf(SITE_KEY_PREFIX "%s", site->id);
    struct meta_key key = {.terms = NULL};
    int rc = meta_key_get(store->meta, id, &key, err);

    if (rc == ERR_NOT_FOUND && valid) {
        rc = put_site_key(store, id, site->secret, NULL, err);
    } else if (rc == 0 && !valid) {
        struct buf command = {0};
        COMMAND(&command, KEY_REMOVE, .access_key = bytes_of(id));
        revocation_add_option(&command, store_date_ms(store));
        rc = site_propose(store, &command, err);
    } else if (rc == 0 && !has_secret(store, &key, site->secret)) {
        rc = put_site_key(store, id, site->secret, &key, err);
    }
    meta_key_free(&key);
    free(id);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

bool site_owns_remote(const struct meta_remote *r)
{
    return site_is_remote_name(r->name) &&
           text_starts(r->access_key, SITE_KEY_PREFIX);
}

static int put_new_remote(struct store *store, const struct site *own,
                          const struct site *site, const char *name,
                          const char *ca, struct buf *command, struct err *err)
{
    char *key = mem_printf(SITE_KEY_PREFIX "%s", own->id);
    struct buf sealed = {0};
    int rc = remote_seal(store, name, own->secret, &sealed, err);

    if (rc == 0) {
        const struct meta_remote none = {0};
        const struct meta_remote r = {.name = (char *)name,
                                      .url = (char *)site->url,
                                      .region = (char *)site->region,
                                      .access_key = key,
                                      .secret = sealed.data,
                                      .secret_len = sealed.len,
                                      .users = (char *)"",
                                      .ca = (char *)ca};
        remote_put_command(&none, &r, store_date_ms(store), command);
    }
    buf_free(&sealed);
    free(key);
    return rc;
}

/* Without a note, a remote keeps what an operator may have given it. */
static void update_remote(struct store *store, const struct meta_remote *old,
                          const struct site *site, struct buf *command)
{
    struct meta_remote remote = *old;

    if (site->moved) {
        remote.url = (char *)site->url;
    }
    if (site->ca != NULL) {
        remote.ca = (char *)site_text(site->ca);
    }
    if (strcmp(remote.url, old->url) != 0 || strcmp(remote.ca, old->ca) != 0) {
        remote_put_command(old, &remote, store_date_ms(store), command);
    }
}

static int record_site(struct store *store, const char *name,
                       const struct site *site, struct err *err)
{
    struct meta_remote remote = {.name = NULL};
    uint8_t id[sizeof store->cluster_id];
    int rc;

    if (!text_unhex(site->cluster, strlen(site->cluster), id, sizeof id)) {
        return 0;
    }
    rc = meta_remote_get(store->meta, name, &remote, err);
    if (rc == 0) {
        const struct remote_marks marks = {{[MARK_GODWIT] = replica_store(id)}};
        rc = remote_change_marks(store, &remote, "", remote_replace_marks,
                                 &marks, NULL, err);
    }
    meta_remote_free(&remote);
    return rc;
}

int site_set_remote(struct store *store, const struct site *own,
                    const struct site *site, struct err *err)
{
    char *name = mem_printf(SITE_REMOTE_PREFIX "%s", site->id);
    struct meta_remote remote = {.name = NULL};
    struct buf command = {0};
    int rc = meta_remote_get(store->meta, name, &remote, err);

    if (rc == ERR_NOT_FOUND && own != NULL) {
        rc = put_new_remote(store, own, site, name, site_text(site->ca),
                            &command, err);
    } else if (rc == 0 && own == NULL) {
        COMMAND(&command, REMOTE_REMOVE, .name = bytes_of(name));
    } else if (rc == 0) {
        update_remote(store, &remote, site, &command);
    }
    if (command.len > 0) {
        rc = site_propose(store, &command, err);
    }
    if (rc == 0 && own != NULL) {
        rc = record_site(store, name, site, err);
    }
    meta_remote_free(&remote);
    free(name);
    /* If an operator's change came first, the job's next round starts from it.
     */
    return rc == ERR_NOT_FOUND || (rc == ERR_PRECONDITION && own != NULL) ? 0
                                                                          : rc;
}
