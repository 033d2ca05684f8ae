#include "store/remotes/links/link_rights.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "client/s3_trial_tags.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/keys/remote.h"
#include "store/keys/remote_abilities.h"
#include "store/remotes/links/link_remote.h"

#define ANSWER_MS 5000 /* that somebody waits for an answer */

struct trials {
    struct s3_client *client;
    const char *bucket, *prefix;
    struct buf denied; /* the names of the rights */
    bool is_failing;   /* so nobody should wait for further trials */
};

typedef int trial_fn(const struct trials *t, const char *key, struct err *err);

static int try_upload(const struct trials *t, const char *key, struct err *err)
{
    (void)key;
    return s3_trial_write(t->client, t->bucket, t->prefix, err);
}

/* Without a version id, the request would leave a delete marker. */
static int try_deletion(const struct trials *t, const char *key,
                        struct err *err)
{
    return s3_client_delete_version(t->client, t->bucket, key, "null", err);
}

/* A Godwit checks the rights first, and then finds that no version is named. */
static int send_change(const struct trials *t, const char *key,
                       const char *change, struct err *err)
{
    const char *const pairs[] = {REPLICA_SUBRESOURCE, change, NULL};
    const struct s3_put p = {.bucket = t->bucket, .key = key};
    struct buf answer = {0};
    int rc = s3_client_post(t->client, &p, pairs, &answer, err);

    buf_free(&answer);
    return rc;
}

static int try_replica(const struct trials *t, const char *key, struct err *err)
{
    return send_change(t, key, "ask", err);
}

static int try_marker(const struct trials *t, const char *key, struct err *err)
{
    return send_change(t, key, "marker", err);
}

/* Returns true if the store knows the access key, but denies it @right. */
static bool note_denial(struct trials *t, trial_fn *trial, const char *right)
{
    struct err why = {{0}};
    char *key;
    int rc;

    if (t->is_failing) {
        return false;
    }
    key = mem_printf("%s" S3_TRIAL_NAME, t->prefix);
    rc = trial(t, key, &why);
    free(key);
    t->is_failing =
        rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT || rc == ERR_CLOSED;
    if (!text_starts(why.text, "AccessDenied")) {
        return false;
    }
    buf_printf(&t->denied, "%s%s", t->denied.len > 0 ? ", " : "", right);
    return true;
}

/* Returns what cannot reach the destination, or NULL. */
static const char *try_all(struct trials *t, enum remote_kind kind)
{
    bool lacks_upload = note_denial(t, try_upload, "s3:PutObject");
    bool lacks_replica = false, lacks_marker = false, lacks_deletion;

    if (kind == REMOTE_GODWIT) {
        lacks_replica = note_denial(t, try_replica, "s3:ReplicateObject");
    }
    if (kind == REMOTE_GODWIT && !lacks_replica) { /* which it needs too */
        lacks_marker = note_denial(t, try_marker, "s3:ReplicateDelete");
    }
    lacks_deletion = note_denial(
        t, try_deletion,
        kind == REMOTE_MINIO ? "s3:DeleteObject" : "s3:DeleteObjectVersion");
    if (lacks_upload || lacks_replica) {
        return "objects";
    }
    return lacks_marker || lacks_deletion ? "deletions and erasures" : NULL;
}

static const char *first_enabled_prefix(const struct s3_replication *rules)
{
    for (size_t i = 0; i < rules->count; i++) {
        if (rules->rules[i].enabled) {
            return rules->rules[i].prefix;
        }
    }
    return NULL;
}

static void try_abilities(struct store *store, const char *remote,
                          const struct trials *t, struct buf *warning)
{
    struct err ignored = {{0}}; /* the first tagged object finds it out too */
    bool lacks = false;

    if (s3_trial_tags(t->client, t->bucket, t->prefix, &lacks, &ignored) == 0) {
        remote_record_lacks(store, remote, t->bucket, S3_LACKS_TAGS,
                            lacks ? S3_LACKS_TAGS : 0, &ignored);
    }
    if (lacks) {
        buf_printf(warning,
                   "%s%s/%s cannot keep tags, so the replicas will have none",
                   warning->len > 0 ? "; " : "", remote, t->bucket);
    }
}

static void try_destination(struct store *store,
                            const struct meta_remote *remote,
                            const struct s3_replication *rules,
                            bool with_abilities, struct buf *warning)
{
    struct trials t = {.bucket = rules->bucket,
                       .prefix = first_enabled_prefix(rules)};
    struct remote_bucket there;
    struct err err = {{0}}; /* the link itself reports an outage */
    const char *blocked = NULL;
    bool is_plain = false;

    if (t.prefix != NULL &&
        remote_client(store, remote, ANSWER_MS, &t.client, &err) == 0 &&
        remote_ask_bucket(t.client, t.bucket, &there, &err) == 0) {
        blocked = try_all(&t, there.kind);
        is_plain = there.kind == REMOTE_PLAIN;
    }
    if (blocked != NULL) {
        buf_printf(warning,
                   "in a trial, %s/%s denied %s; %s cannot reach it until the "
                   "remote's key is allowed that",
                   rules->remote, t.bucket, (const char *)t.denied.data,
                   blocked);
    }
    if (with_abilities && is_plain && !t.is_failing) {
        try_abilities(store, rules->remote, &t, warning);
    }
    buf_free(&t.denied);
    s3_client_free(t.client);
}

void link_rights_try_key(struct store *store, const struct meta_remote *remote,
                         const struct s3_replication *rules,
                         struct buf *warning)
{
    try_destination(store, remote, rules, false, warning);
}

void link_rights_try(struct store *store, const struct meta_remote *remote,
                     const struct s3_replication *rules, struct buf *warning)
{
    try_destination(store, remote, rules, true, warning);
}
