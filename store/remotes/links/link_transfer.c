#include "store/remotes/links/link_transfer.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "meta/meta.h"
#include "meta/propose_lock.h"
#include "meta/tables/objects/meta_lock.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/replication/meta_site.h"
#include "meta/tables/users/command_user.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/identity/access.h"
#include "store/keys/remote.h"
#include "store/objects/sse.h"
#include "store/remotes/links/link_cache.h"
#include "store/remotes/links/link_internal.h"
#include "store/remotes/links/link_locks.h"
#include "store/remotes/links/link_remote.h"
#include "store/remotes/links/link_result.h"
#include "store/store.h"
#include "store/tasks/task.h"

void link_shared_init(struct link_shared *s)
{
    CHECK(pthread_mutex_init(&s->mutex, NULL) == 0);
    CHECK(pthread_mutex_init(&s->probing, NULL) == 0);
    s->replicas = link_cache_new();
}

void link_shared_reset(struct link_shared *s)
{
    atomic_store(&s->site, LINK_SITE_UNKNOWN);
    atomic_store(&s->silent_until_ms, 0);
    atomic_store(&s->refused_parts, 0);
    link_locks_clear_alarm(s);
    link_cache_clear(s->replicas);
    s->forms = (struct s3_key_trials){.tried = 0};
    for (unsigned i = 0; i < LINK_UPLOADS; i++) {
        free(s->uploads[i].id);
        s->uploads[i].id = NULL;
    }
}

void link_shared_close(struct link_shared *s)
{
    link_shared_reset(s);
    link_cache_free(s->replicas);
    pthread_mutex_destroy(&s->mutex);
    pthread_mutex_destroy(&s->probing);
}

const char *link_header_value(const struct store *store,
                              const struct meta_bucket *bucket,
                              const struct s3_replication *rules)
{
    if (!rules->options.group) {
        return REPLICA_BOTH;
    }
    return access_is_root(store, bucket->owner) ? META_ROOT_USER
                                                : bucket->owner;
}

uint64_t link_removed_name(const struct link_transfer *t,
                           const struct meta_replica *r)
{
    bool brought = (t->owed->what & META_OWED_BROUGHT) != 0;
    uint64_t number =
        brought ? r->origin : t->owed->version & ~META_OWED_REMOVAL;

    if ((t->owed->what & META_OWED_SHARED) == 0 ||
        number >= META_VERSION_SHARED) {
        return number;
    }
    return version_name_shared(brought ? r->site : t->shared->own_site, number);
}

int link_read_replica(const struct link_transfer *t, uint64_t modified_ms,
                      struct meta_replica *out, struct err *err)
{
    return meta_replica_of(t->store->meta, t->bucket, t->owed->key,
                           t->owed->version & ~META_OWED_REMOVAL, modified_ms,
                           out, err);
}

static int read_version(const struct link_transfer *t, bool with_content,
                        struct meta_object *out, struct err *err)
{
    uint64_t which = t->owed->version;

    which |= which != META_VERSION_NULL ? META_VERSION_NUMBER : 0;
    return meta_version_get(t->store->meta, t->bucket, t->owed->key, which,
                            with_content, out, err);
}

/* A rule's lock is recorded before it is sent, or its end could be missed. */
static int read_queued(const struct link_transfer *t, bool with_content,
                       struct meta_object *out, struct err *err)
{
    struct buf command = {0};
    int rc = read_version(t, with_content, out, err);

    if (rc != 0 || !out->has_unqueued_lock) {
        return rc;
    }
    meta_object_free(out);
    COMMAND(&command, OWED_LOCK, .bucket = bytes_of(t->bucket),
            .key = bytes_of(t->owed->key), .number = t->owed->version,
            .time_ms = clock_real_ms());
    rc = lock_setter_propose_for_rule(t->store->meta, &command, err);
    if (rc == 0) {
        rc = read_version(t, with_content, out, err);
    }
    if (rc == 0 && out->has_unqueued_lock) { /* it has changed again */
        meta_object_free(out);
        return LINK_LATER;
    }
    return rc;
}

/* Another site has the rule itself. A lock that it got from here would last
 * until this site is there to end it. */
int link_read_version(const struct link_transfer *t, bool with_content,
                      struct meta_object *out, struct err *err)
{
    bool shared = false;
    int rc = read_queued(t, with_content, out, err);

    if (rc != 0 || !t->rules->options.group ||
        !version_lock_exceeds(out->whole_lock, out->own_lock, 0)) {
        return rc;
    }
    rc = meta_site_has(t->store->meta, SITE_SHARING_NAME, &shared, err);
    if (rc != 0) {
        meta_object_free(out);
    } else if (shared) {
        meta_lock_hide_rules(out);
    }
    return rc;
}

static int find_site(const struct link_transfer *t, uint64_t *site,
                     struct err *err)
{
    struct remote_bucket there;
    int rc;

    *site = t->rules->ordered ? atomic_load(&t->shared->site) : LINK_SITE_PLAIN;
    if (*site != LINK_SITE_UNKNOWN) {
        return 0;
    }
    rc = remote_ask_bucket(t->client, t->rules->bucket, &there, err);
    if (rc != 0) {
        return rc;
    }
    if (t->rules->options.both && there.kind != REMOTE_GODWIT) {
        return err_set(err, ERR_UNAVAILABLE,
                       "the remote does not answer like a Godwit server");
    }
    *site = there.site;
    if (there.naming != REMOTE_GODWIT) {
        *site =
            there.naming == REMOTE_MINIO ? LINK_SITE_MINIO : LINK_SITE_PLAIN;
    }
    atomic_store(&t->shared->site, *site);
    return 0;
}

/* A lock or a policy can deny one object, which must not slow down the others.
 * A wrong access key is noticed by find_site, at the next attempt. */
static int of_one_key(int rc)
{
    return rc == ERR_DENIED ? ERR_PRECONDITION : rc;
}

/* After any failure the remote is asked about its bucket again. If even that
 * fails, it takes nothing, however the failure looks. */
static int find_allowed_site(const struct link_transfer *t, uint64_t *site,
                             struct err *err)
{
    int rc = find_site(t, site, err);

    if (rc != 0) {
        return rc == ERR_NO_BUCKET ? rc : ERR_UNAVAILABLE;
    }
    return of_one_key(task_check_site(t->store, t->rules, *site, err));
}

/* Earlier releases changed the protocol when a proxy came or went, so a bucket
 * with plain replicas may also have some that MinIO's protocol has named. */
static int remove_there(const struct link_transfer *t, uint64_t site,
                        const struct link_removal *what, struct err *err)
{
    struct remote_marks known;
    int rc;

    CHECK(site != LINK_SITE_UNKNOWN);
    CHECK((t->owed->version & META_OWED_REMOVAL) != 0);
    CHECK(what->remove || what->lift);
    if (site == LINK_SITE_MINIO) {
        return link_minio_remove(t, what, err);
    }
    if (site != LINK_SITE_PLAIN) {
        return link_site_remove(t, what, err);
    }
    rc = remote_guard_marks(t->client, t->rules->bucket, &known, err);
    if (rc == 0 && known.of[MARK_PROTOCOL] == MARK_OF(REMOTE_MINIO)) {
        rc = link_minio_remove(t, what, err);
    }
    return rc != 0 ? rc : link_plain_remove(t, what, err);
}

/* Returns true if a change has failed with @rc at a bucket without Object Lock.
 */
static bool is_refused_for_locks(const struct link_transfer *t, int rc,
                                 const struct err *err)
{
    return rc > 0 && !link_result_is_outage(rc) &&
           link_locks_unsupported(t, err);
}

/* An expiry needs no rule for deletions, but the operator may have changed the
 * link since it was queued. */
static enum s3_cover cover_of_removal(const struct link_transfer *t)
{
    if (t->owed->is_expired && (t->rules->flags & LINK_DELETES_EXPIRED) == 0) {
        return S3_COVER_NONE;
    }
    return s3_replication_covered(t->rules, t->owed->key, !t->owed->is_expired);
}

static int send_removal(const struct link_transfer *t, struct err *err)
{
    const char *key = t->owed->key;
    unsigned owed = t->owed->what;
    enum s3_cover hold = (owed & META_OWED_LIFTED) != 0
                             ? s3_replication_covered(t->rules, key, false)
                             : S3_COVER_NONE;
    enum s3_cover cover = cover_of_removal(t);
    const struct link_removal what = {
        .lift = hold != S3_COVER_NONE,
        .remove = (owed & META_OWED_ERASED) != 0
                      ? s3_replication_removes(t->rules, key, true)
                      : cover == S3_COVER_ENABLED,
        .bypass = (owed & META_OWED_BYPASSED) != 0};
    uint64_t site;
    int rc;

    if (!what.remove && (hold == S3_COVER_PAUSED || cover == S3_COVER_PAUSED)) {
        return LINK_PAUSED;
    }
    if (!what.remove && !what.lift) {
        return 0;
    }
    rc = find_allowed_site(t, &site, err);
    if (rc == 0) {
        rc = of_one_key(remove_there(t, site, &what, err));
    }
    if (!what.remove && is_refused_for_locks(t, rc, err)) {
        return 0; /* there is no hold to lift */
    }
    /* In a site group, a bucket's deletion can overtake its last removals. */
    return rc == ERR_NO_BUCKET && t->rules->options.group ? 0 : rc;
}

/* Returns 0 if the rules want @o sent now. What a walk has queued is never
 * parked, because that would stop the walk, and the next one finds it again. */
static int judge_version(const struct link_transfer *t,
                         const struct meta_object *o)
{
    const struct s3_replication_rule *rule = s3_replication_covering(
        t->rules, t->owed->key, o->tags, o->tags_len, o->is_marker,
        sse_kind_of(o->attrs, o->attrs_len) == SSE_KMS);

    if (rule == NULL || o->is_erased) {
        return LINK_SKIPPED;
    }
    if (!rule->enabled) {
        return (t->owed->what & META_OWED_WALK) == 0 ? LINK_PAUSED
                                                     : LINK_SKIPPED;
    }
    return o->is_unsent && !o->is_replica &&
                   !s3_replication_wants(t->rules, rule, o->modified_ms)
               ? LINK_SKIPPED
               : 0;
}

static int send_version(const struct link_transfer *t,
                        const struct meta_object *o, struct err *err)
{
    uint64_t site;
    int rc = judge_version(t, o);

    if (rc == 0) {
        rc = of_one_key(task_check_replica(t->store, t->bucket, t->rules,
                                           t->owed->key, o, err));
    }
    if (rc == 0) {
        rc = find_allowed_site(t, &site, err);
    }
    if (rc != 0) {
        return rc;
    }
    rc = link_judge_key(t, site, o->size_bytes, err);
    rc = rc != 0                   ? rc
         : site == LINK_SITE_PLAIN ? link_plain_send(t, o, err)
         : site == LINK_SITE_MINIO ? link_minio_send(t, o, err)
                                   : link_site_send(t, site, o, err);
    /* Only a Godwit can give a replica other bytes. */
    if (rc == 0 && (t->owed->what & META_OWED_RESEALED) != 0 &&
        (site == LINK_SITE_PLAIN || site == LINK_SITE_MINIO)) {
        return LINK_SKIPPED;
    }
    return of_one_key(rc);
}

/* Sends @o with its locks if the destination can have them. One
 * that has refused them before is asked first, so that no object is uploaded
 * twice. */
static int send_with_optional_locks(const struct link_transfer *t,
                                    struct meta_object *o, struct err *err)
{
    struct link_transfer unlocked = *t;
    int rc;

    if (!atomic_load(&t->shared->omits_locks) ||
        !link_locks_unsupported(t, NULL)) {
        rc = send_version(t, o, err);
        if (rc == 0) {
            link_locks_clear_alarm(t->shared);
        }
        if (!is_refused_for_locks(t, rc, err)) {
            return rc;
        }
        link_abort_upload(t); /* it was begun with the locks */
        unlocked.tried = true;
    }
    if (o->hold || link_retention(o) != NULL) {
        link_locks_raise_alarm(t);
    } else { /* the rule has ended */
        link_locks_clear_alarm(t->shared);
    }
    link_locks_strip(o);
    unlocked.without_locks = true;
    return send_version(&unlocked, o, err);
}

static int send_change(const struct link_transfer *t, struct err *err)
{
    struct meta_object o = {0};
    int rc = link_read_version(t, true, &o, err);

    if (rc == ERR_NO_VERSION || rc == ERR_NO_KEY || rc == ERR_NO_BUCKET) {
        return 0; /* it was removed meanwhile */
    }
    if (rc == 0) {
        rc = link_locks_are_optional(t, &o)
                 ? send_with_optional_locks(t, &o, err)
                 : send_version(t, &o, err);
    }
    meta_object_free(&o);
    return rc;
}

int link_transfer(const struct link_transfer *t, struct err *err)
{
    int rc = (t->owed->version & META_OWED_REMOVAL) != 0 ? send_removal(t, err)
                                                         : send_change(t, err);

    if (rc == 0) { /* one may be left whose completion was not answered */
        link_abort_upload(t);
    } else if (rc > 0) { /* the remote may have been upgraded or replaced */
        atomic_store(&t->shared->site, LINK_SITE_UNKNOWN);
    }
    if (rc == ERR_NO_BUCKET || rc == ERR_UNAVAILABLE) {
        link_cache_clear(t->shared->replicas); /* another store may follow */
    }
    return rc == ERR_NO_BUCKET ? ERR_UNAVAILABLE : rc;
}
