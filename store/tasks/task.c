#include "store/tasks/task.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "meta/meta.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/events/meta_event.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_inventory.h"
#include "store/documents/s3_replication.h"
#include "store/identity/access.h"
#include "store/objects/tiering/storage_class.h"
#include "store/store.h"
#include "store/tasks/author.h"
#include "store/tasks/grantees.h"
#include "store/tasks/residency.h"

#define ADD_REMOTE "godwit:AdminRemotePut"
#define ADD_TARGET "godwit:AdminEventTarget"

/* What is asked about a task. */
enum part {
    BUCKETS = 1,  /* the rights on buckets that it needs */
    LISTS = 2,    /* the lists of its remote or targets */
    UNLISTED = 4, /* a target that has no list is for administrators only */
};

struct question {
    struct store *store;
    const struct task *task;
    const struct author *author;
    unsigned parts;
};

struct command_bytes task_author(const struct task *t)
{
    struct command_bytes remote;
    size_t head = t->kind == TASK_LINK
                      ? command_link_remote(t->value, t->len, &remote)
                  : t->kind == TASK_EVENTS ? event_rules_end(t->value, t->len)
                                           : 0;

    return config_author(t->value + head, t->len - head);
}

static int may_list(const struct question *q, const char *action,
                    const char *prefix, struct err *err)
{
    const char *const keys[] = {"s3:prefix", prefix, NULL};
    const struct author_deed deed = {
        .action = action, .bucket = q->task->bucket, .keys = keys};

    return author_may(q->store, q->author, &deed, err);
}

static int may_do_all(struct store *store, const struct author *a,
                      const char *action, const char *bucket,
                      const char *prefix, struct err *err)
{
    const struct author_deed deed = {
        .action = action, .bucket = bucket, .key = prefix, .all_keys = true};

    return author_may(store, a, &deed, err);
}

/* ---- links ---- */

bool task_may_use_remote(struct store *store, const struct author *a,
                         const struct meta_remote *remote)
{
    return grantees_cover(remote->users, a->user) ||
           author_may_administer(store, a, ADD_REMOTE);
}

static int may_change_by(struct store *store, const struct author *a,
                         const struct s3_replication_rule *rule,
                         const char *bucket, struct err *err)
{
    const char *const actions[] = {
        "s3:PutObject", rule->markers ? "s3:DeleteObject" : NULL,
        rule->removals ? "s3:DeleteObjectVersion" : NULL};
    int rc = 0;

    for (size_t i = 0; i < 3 && rc == 0 && rule->enabled; i++) {
        if (actions[i] != NULL) {
            rc = may_do_all(store, a, actions[i], bucket, rule->prefix, err);
        }
    }
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

/* The author may not be allowed to know the other bucket's name. */
static int hide_bucket(const struct author *a, int rc, struct err *err)
{
    return rc == ERR_DENIED
               ? err_set(err, rc,
                         "the destination holds the objects of another bucket, "
                         "which %s is not allowed to change",
                         author_name(a))
               : rc;
}

static int may_change(struct store *store, const struct author *a,
                      const struct s3_replication *rules, const char *bucket,
                      struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < rules->count && rc == 0; i++) {
        rc = may_change_by(store, a, &rules->rules[i], bucket, err);
    }
    return rc;
}

static int find_loop(struct store *store, const struct s3_replication *rules,
                     uint64_t site, bool *loops, struct err *err)
{
    struct meta_bucket here = {0};
    int rc = meta_bucket_local(store->meta, rules->bucket, &here, err);

    *loops = rc == 0 && replica_site(store->cluster_id, &here) == site;
    meta_bucket_free(&here);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

int task_may_loop(struct store *store, const struct author *a,
                  const struct s3_replication *rules, uint64_t site,
                  bool *loops, struct err *err)
{
    int rc = find_loop(store, rules, site, loops, err);

    return *loops ? may_change(store, a, rules, rules->bucket, err) : rc;
}

int task_check_site(struct store *store, const struct s3_replication *rules,
                    uint64_t site, struct err *err)
{
    const struct command_bytes stored = {rules->author, rules->author_len};
    struct author author;
    bool loops = false;
    int rc = stored.len > 0 ? find_loop(store, rules, site, &loops, err) : 0;

    if (loops) {
        rc = author_load(store, stored, &author, err);
        if (rc == 0) {
            rc = may_change(store, &author, rules, rules->bucket, err);
        }
        author_free(&author);
    }
    return rc;
}

static bool overlaps(const char *prefix, const struct s3_replication *other)
{
    for (size_t i = 0; i < other->count; i++) {
        if (text_starts(prefix, other->rules[i].prefix) ||
            text_starts(other->rules[i].prefix, prefix)) {
            return true;
        }
    }
    return false;
}

static int check_other_link(const struct question *q,
                            const struct s3_replication *rules,
                            const struct meta_record *link, struct err *err)
{
    struct s3_replication other = {.count = 0};
    int rc = 0;

    /* The search spares most links the parser. */
    if (memmem(link->value, link->len, rules->bucket, strlen(rules->bucket)) &&
        s3_replication_read(link->value, link->len, &other) &&
        strcmp(other.bucket, rules->bucket) == 0) {
        for (size_t i = 0; i < rules->count && rc == 0; i++) {
            if (overlaps(rules->rules[i].prefix, &other)) {
                rc = may_change_by(q->store, q->author, &rules->rules[i],
                                   link->bucket, err);
            }
        }
    }
    s3_replication_free(&other);
    return rc;
}

/* A remote bucket that another bucket is linked to, or is moved in from, counts
 * as that bucket. @kind is the configuration or record that names a remote. */
static int check_sharers(const struct question *q,
                         const struct s3_replication *rules, int kind,
                         struct err *err)
{
    struct meta_record *list = NULL;
    size_t count = 0;
    int rc = meta_records(q->store->meta, (enum meta_record_kind)kind, &list,
                          &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        const struct meta_record *other = &list[i];
        struct command_bytes remote;
        if (strcmp(other->bucket, q->task->bucket) == 0 ||
            command_link_remote(other->value, other->len, &remote) == 0 ||
            remote.len != strlen(rules->remote) ||
            memcmp(remote.p, rules->remote, remote.len) != 0) {
            continue;
        }
        if (kind == META_CONFIG_REPLICATION) {
            rc = check_other_link(q, rules, other, err);
        } else if (strcmp(other->bucket, rules->bucket) == 0) {
            rc = may_change(q->store, q->author, rules, other->bucket, err);
        }
    }
    meta_records_free(list, count);
    return hide_bucket(q->author, rc, err);
}

static int check_classes(const struct question *q,
                         const struct s3_replication *rules, struct err *err)
{
    struct classes all = {0};
    int rc = classes_read(q->store, true, &all, err);

    for (size_t i = 0; i < all.count && rc == 0; i++) {
        if (strcmp(all.items[i].remote, rules->remote) == 0 &&
            strcmp(all.items[i].bucket, rules->bucket) == 0) {
            rc = err_set(err, ERR_DENIED,
                         "the destination belongs to a storage class, so %s is "
                         "not allowed to replicate to it",
                         author_name(q->author));
        }
    }
    classes_free(&all);
    return rc;
}

static int check_destination(const struct question *q,
                             const struct s3_replication *rules,
                             struct err *err)
{
    struct meta_remote remote = {0};
    int rc = meta_remote_get(q->store->meta, rules->remote, &remote, err);

    if (rc == 0 && (q->parts & LISTS) != 0 &&
        !grantees_cover(remote.users, q->author->user)) {
        rc = err_set(err, ERR_DENIED,
                     "%s is not among the users of the remote %s (godwit "
                     "remote add --users)",
                     author_name(q->author), rules->remote);
    }
    meta_remote_free(&remote);
    rc = rc == 0 ? check_sharers(q, rules, META_CONFIG_REPLICATION, err) : rc;
    rc = rc == 0 ? check_sharers(q, rules, META_RECORD_MOVE, err) : rc;
    rc = rc == 0 ? check_classes(q, rules, err) : rc;
    return rc == ERR_NOT_FOUND && q->task->is_new ? 0 : rc;
}

static int check_link(const struct question *q, struct err *err)
{
    struct s3_replication rules;
    int rc = 0;

    if (s3_replication_read(q->task->value, q->task->len, &rules) &&
        !rules.options.group) {
        for (size_t i = 0; i < rules.count && rc == 0; i++) {
            if (rules.rules[i].enabled) {
                rc = may_do_all(q->store, q->author, "s3:GetObjectVersion",
                                q->task->bucket, rules.rules[i].prefix, err);
            }
        }
        if (rc == 0 && q->author->loops) {
            rc = may_change(q->store, q->author, &rules, rules.bucket, err);
        }
        if (rc == 0 &&
            !author_may_administer(q->store, q->author, ADD_REMOTE)) {
            rc = check_destination(q, &rules, err);
        }
    }
    s3_replication_free(&rules);
    return rc;
}

int task_check_link(struct store *store, const char *bucket, uint64_t *until_ms,
                    struct err *err)
{
    struct meta_bucket row = {0};
    const struct meta_config *c = &row.config[META_CONFIG_REPLICATION];
    int rc = meta_bucket_local(store->meta, bucket, &row, err);

    if (rc == 0 && c->len > 0) {
        const struct task t = {.kind = TASK_LINK,
                               .bucket = bucket,
                               .value = c->value,
                               .len = c->len,
                               .until_ms = until_ms};
        rc = task_check(store, &t, err);
    }
    meta_bucket_free(&row);
    return rc;
}

int task_check_replica(struct store *store, const char *bucket,
                       const struct s3_replication *rules, const char *key,
                       const struct meta_object *o, struct err *err)
{
    const struct command_bytes stored = {rules->author, rules->author_len};
    struct author_deed deed = {.action = "s3:GetObjectVersion",
                               .bucket = bucket,
                               .key = key,
                               .object = o};
    struct author author;
    int rc;

    if (stored.len == 0 || o->is_marker) {
        return 0;
    }
    rc = author_load(store, stored, &author, err);
    if (rc == 0) {
        rc = author_may(store, &author, &deed, err);
    }
    if (rc == 0 && o->tags_len > 0) {
        deed.action = "s3:GetObjectVersionTagging";
        rc = author_may(store, &author, &deed, err);
    }
    author_free(&author);
    return rc;
}

/* ---- events ---- */

static bool is_for(const struct event_rule *rule, const char *target)
{
    return rule->target.len == strlen(target) &&
           memcmp(rule->target.p, target, rule->target.len) == 0;
}

/* A target of an older release stays open to the buckets that use it. */
static bool keeps_target(const struct question *q, const char *target)
{
    struct meta_bucket row = {0};
    const struct meta_config *c = &row.config[META_CONFIG_NOTIFICATION];
    bool keeps =
        meta_bucket_local(q->store->meta, q->task->bucket, &row, NULL) == 0 &&
        event_rules_name(c->value, c->len, target);

    meta_bucket_free(&row);
    return keeps;
}

static int check_target(const struct question *q,
                        const struct meta_event_target *t, struct err *err)
{
    if (t->users != NULL) {
        return grantees_cover(t->users, q->author->user)
                   ? 0
                   : err_set(err, ERR_DENIED,
                             "%s is not among the users of the event target %s "
                             "(godwit event target add --users)",
                             author_name(q->author), t->name);
    }
    return (q->parts & UNLISTED) != 0 ||
                   (q->task->is_new && !keeps_target(q, t->name))
               ? err_set(err, ERR_DENIED,
                         "the event target %s does not say who may use it "
                         "(godwit event target add --users)",
                         t->name)
               : 0;
}

static int check_targets(const struct question *q, struct err *err)
{
    const struct task *task = q->task;
    struct meta_event_target *list = NULL;
    size_t count = 0;
    int rc = meta_event_targets(meta_partition(q->store->meta, 0), &list,
                                &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        if ((task->target == NULL || strcmp(task->target, list[i].name) == 0) &&
            event_rules_name(task->value, task->len, list[i].name)) {
            rc = check_target(q, &list[i], err);
        }
    }
    meta_event_targets_free(list, count);
    return rc;
}

static int check_events(const struct question *q, struct err *err)
{
    const struct task *t = q->task;
    struct event_rules rules = {0};
    struct event_rule rule;
    int rc = 0;

    if ((q->parts & BUCKETS) != 0 &&
        event_rules_open(t->value, t->len, &rules)) {
        while (rc == 0 && event_rules_next(&rules, &rule)) {
            char *prefix =
                mem_strndup((const char *)rule.prefix.p, rule.prefix.len);
            if (t->target == NULL || is_for(&rule, t->target)) {
                rc = may_list(q, "s3:ListBucket", prefix, err);
            }
            free(prefix);
        }
    }
    return rc == 0 && (q->parts & LISTS) != 0 &&
                   !author_may_administer(q->store, q->author, ADD_TARGET)
               ? check_targets(q, err)
               : rc;
}

/* ---- access logs and inventories ---- */

/* A log goes only to a bucket of the same owner, whoever its author is. */
static int check_log_target(struct store *store, const struct task *t,
                            struct err *err)
{
    struct s3_logging *to = s3_logging_read(t->value, t->len);
    struct access_bucket *source = NULL, *target = NULL;
    int rc = to != NULL ? access_bucket(store, to->target, &target, err) : 0;

    if (rc == ERR_NO_BUCKET) {
        err_set(err, rc, "there is no bucket %s", to->target);
    } else if (target != NULL &&
               access_bucket(store, t->bucket, &source, err) == 0 &&
               strcmp(source->owner, target->owner) != 0) {
        rc = err_set(err, ERR_DENIED, "the bucket %s has a different owner",
                     to->target);
    }
    access_bucket_free(source);
    access_bucket_free(target);
    free(to);
    return rc;
}

/* The last lines of a bucket's log are delivered after its deletion. */
static int check_log(const struct question *q, struct err *err)
{
    struct s3_logging *to = s3_logging_read(q->task->value, q->task->len);
    int rc = to == NULL ? 0
                        : may_do_all(q->store, q->author, "s3:PutObject",
                                     to->target, to->prefix, err);

    if (rc == 0 && to != NULL) {
        rc = may_list(q, "s3:ListBucket", "", err);
        rc = rc == ERR_NO_BUCKET ? 0 : rc;
    }
    free(to);
    return rc;
}

/* Reports come from the account that owns @from, so that account must be
 * allowed to write them. Its own policies do not bind the store's job. */
static int check_account(struct store *store, const struct access_bucket *from,
                         const struct author_deed *deed, struct err *err)
{
    struct access_user account = {.root = access_is_root(store, from->owner),
                                  .confined = true};
    const struct author a = {.user = &account};

    snprintf(account.name, sizeof account.name, "%s", from->account_name);
    snprintf(account.owner, sizeof account.owner, "%s", from->owner);
    memcpy(account.account, from->account, sizeof account.account);
    owner_id(from->owner, account.canonical_id);
    snprintf(account.arn, sizeof account.arn, "arn:aws:iam::%s:root",
             from->account);
    return author_may(store, &a, deed, err);
}

static int check_reports(const struct question *q, const struct s3_inventory *c,
                         const struct access_bucket *from, struct err *err)
{
    char *prefix = s3_inventory_key(q->task->bucket, c, "");
    char *source = mem_printf("arn:aws:s3:::%s", q->task->bucket);
    const char *const keys[] = {"aws:sourcearn",
                                source,
                                "aws:sourceaccount",
                                from->account,
                                "aws:securetransport",
                                "true",
                                "s3:x-amz-server-side-encryption",
                                c->encryption.kind == SSE_NONE  ? NULL
                                : c->encryption.kind == SSE_KMS ? "aws:kms"
                                                                : "AES256",
                                NULL};
    const struct author_deed deed = {.action = "s3:PutObject",
                                     .bucket = c->bucket,
                                     .key = prefix,
                                     .all_keys = true,
                                     .keys = keys};
    int rc = check_account(q->store, from, &deed, err);

    if (rc == 0 && (q->parts & BUCKETS) != 0) {
        rc = author_may(q->store, q->author, &deed, err);
    }
    if (rc == 0 && (q->parts & BUCKETS) != 0) {
        rc = may_list(
            q, c->all_versions ? "s3:ListBucketVersions" : "s3:ListBucket",
            c->filter, err);
    }
    free(source);
    free(prefix);
    return rc;
}

static int check_inventory(const struct question *q, struct err *err)
{
    struct access_bucket *from = NULL, *to = NULL;
    struct s3_inventory c;
    int rc;

    if (s3_inventory_read(q->task->value, q->task->len, &c, NULL, err) !=
            S3_OK ||
        (!c.enabled && !q->task->is_new)) {
        return 0;
    }
    rc = access_bucket(q->store, q->task->bucket, &from, err);
    rc = rc == 0 ? check_reports(q, &c, from, err) : rc;
    rc = rc == 0 ? access_bucket(q->store, c.bucket, &to, err) : rc;
    if (rc == 0 && c.account[0] != '\0' &&
        strcmp(c.account, to->account) != 0) {
        rc = err_set(err, ERR_DENIED, "the account %s does not own %s",
                     c.account, c.bucket);
    }
    access_bucket_free(from);
    access_bucket_free(to);
    return rc;
}

/* ---- any task ---- */

static const struct {
    int (*check)(const struct question *q, struct err *err);
    const char *action; /* that stores such a task */
} kinds[TASK_KINDS] = {
    [TASK_LINK] = {check_link, "s3:PutReplicationConfiguration"},
    [TASK_EVENTS] = {check_events, "s3:PutBucketNotification"},
    [TASK_LOG] = {check_log, "s3:PutBucketLogging"},
    [TASK_INVENTORY] = {check_inventory, "s3:PutInventoryConfiguration"}};

static int suppose_owner(struct store *store, const char *bucket,
                         struct author *out, struct err *err)
{
    struct access_bucket *b = NULL;
    int rc = access_bucket(store, bucket, &b, err);

    *out = (struct author){.supposed = true};
    if (rc == 0 && access_is_root(store, b->account_name)) {
        out->user = access_root(store);
    } else if (rc == 0) {
        rc = access_named(store, b->account_name, &out->user, err);
    }
    access_bucket_free(b);
    return rc == ERR_NOT_FOUND ? 0 : rc; /* it then has anybody's rights */
}

static void note_expiry(const struct author *a, uint64_t *until_ms)
{
    uint64_t mono_ms = clock_mono_ms(), now_ms = clock_real_ms();
    uint64_t end_ms =
        mono_ms + (a->expires_ms > now_ms ? a->expires_ms - now_ms : 0);

    if (until_ms != NULL && a->expires_ms != 0 && end_ms < *until_ms) {
        *until_ms = end_ms;
    }
}

/* The bucket's owner stands in for an unknown author. */
static int ask(struct store *store, const struct task *t, unsigned parts,
               struct err *err)
{
    struct command_bytes stored = task_author(t);
    struct author author;
    const struct question q = {store, t, &author, parts};
    int rc = stored.len > 0 ? author_load(store, stored, &author, err)
                            : suppose_owner(store, t->bucket, &author, err);

    if (rc == 0) {
        note_expiry(&author, t->until_ms);
        rc = kinds[t->kind].check(&q, err);
    }
    author_free(&author);
    return rc;
}

/* A task without an author needs what it needed when it was stored. Only a
 * target's list, which is newer than the task, binds it too. */
int task_check(struct store *store, const struct task *t, struct err *err)
{
    int rc = t->kind == TASK_LOG ? check_log_target(store, t, err) : 0;

    if (rc == 0) {
        rc = residency_check_task(store, t, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (task_author(t).len > 0) {
        return ask(store, t, BUCKETS | LISTS, err);
    }
    return t->kind == TASK_EVENTS || t->kind == TASK_INVENTORY
               ? ask(store, t, LISTS, err)
               : 0;
}

int task_doubt(struct store *store, const struct task *t,
               struct access_user *const *users, size_t count, struct err *err)
{
    const struct author_deed put = {.action = kinds[t->kind].action,
                                    .bucket = t->bucket};
    bool known = task_author(t).len > 0;
    int rc = !known || t->kind == TASK_EVENTS
                 ? ask(store, t, BUCKETS | LISTS | UNLISTED, err)
                 : 0;

    for (size_t i = 0; i < count && rc == 0 && !known; i++) {
        const struct author a = {.user = users[i], .supposed = true};
        const struct question q = {store, t, &a, BUCKETS};
        if (author_may(store, &a, &put, err) == 0) {
            rc = kinds[t->kind].check(&q, err);
        }
    }
    return rc;
}
