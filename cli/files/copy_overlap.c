/* Refuses a move or a sync whose source and target are the same objects, or
 * replicas of each other, and a copy that would land in a source. It also
 * looks for proof that a copy and its source are two objects. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "cli/files/copy.h"
#include "cli/files/copy_rule.h"
#include "cli/frame/stores.h"
#include "cli/transfer/filter.h"
#include "cli/transfer/replication.h"
#include "client/s3_head.h"

#define REPLICATION_STATUS "x-amz-replication-status"
#define IF_YOU_KNOW "; if you know that, remove the source with godwit rm"

static bool begin_alike(const struct s3_page *a, const struct s3_page *b)
{
    const struct s3_object *x = a->objects, *y = b->objects;

    if (a->object_count == 0 || b->object_count == 0) {
        return a->object_count == b->object_count;
    }
    return strcmp(x->key, y->key) == 0 && x->time_ms == y->time_ms &&
           (x->etag == NULL || y->etag == NULL ||
            strcmp(x->etag, y->etag) == 0);
}

/* Sets *@same if both stores list the same first object, written at the same
 * moment. They are then one store, or replicas that pass deletions on. */
static int list_alike(const struct copy *c, const char *prefix, bool *same,
                      struct err *err)
{
    struct s3_list l = {
        .bucket = c->from.bucket, .prefix = prefix, .max_keys = 1};
    struct s3_page before = {0}, there = {0}, after = {0};
    int rc = s3_client_list_objects(c->from.store->client, &l, &before, err);

    rc = rc != 0 ? rc
                 : s3_client_list_objects(c->to.store->client, &l, &there, err);
    rc = rc != 0
             ? rc
             : s3_client_list_objects(c->from.store->client, &l, &after, err);
    if (rc == 0 && !begin_alike(&before, &after)) {
        rc =
            err_set(err, ERR_BUSY,
                    "changed while it was compared with the target; try again");
    }
    *same = before.object_count > 0 && begin_alike(&before, &there);
    s3_page_free(&before);
    s3_page_free(&there);
    s3_page_free(&after);
    return rc != 0 ? err_wrap(err, rc, "s3://%s/%s", l.bucket, prefix) : 0;
}

/* The delete marker that a move leaves would hide the copy. */
static int check_source_links(struct copy *c, struct err *err)
{
    struct s3_client *source = c->from.store->client;
    struct replication r;

    c->link_unknown =
        replication_read(source, c->from.bucket, c->to.bucket, &r, NULL) != 0;
    c->link_elsewhere = r.markers_elsewhere;
    return !r.markers
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "s3://%s replicates its deletions to a bucket %s, so "
                         "the copies would be deleted too; remove that link "
                         "first, or move to another prefix",
                         c->from.bucket, c->to.bucket);
}

/* What the source of a sync lacks may only be on its way there. The markers of
 * a move would hide what the link sends back. */
static int check_target_links(const struct copy *c, struct err *err)
{
    struct replication r;

    replication_read(c->to.store->client, c->to.bucket, c->from.bucket, &r,
                     NULL);
    if (!r.markers) {
        return 0;
    }
    return c->o->move
               ? err_set(err, ERR_BAD_INPUT,
                         "the target s3://%s replicates to a bucket %s, so its "
                         "replica would look empty; use godwit sync, or remove "
                         "that link first",
                         c->to.bucket, c->from.bucket)
               : err_set(err, ERR_BAD_INPUT,
                         "the target s3://%s replicates its deletions to a "
                         "bucket %s, so "
                         "the source would lose objects too; leave out "
                         "--delete, or "
                         "remove that link first",
                         c->to.bucket, c->from.bucket);
}

/* Replication needs versioning. An object that is older than its link may have
 * no status, but its delete marker is replicated. */
static int check_not_replicated(const struct copy *c, const char *key,
                                struct err *err)
{
    struct s3_info info;
    int rc = s3_client_head_object(c->from.store->client, c->from.bucket, key,
                                   &info, err);

    if (rc != 0) {
        return rc;
    }
    if (http_response_header(&info.response, "x-amz-version-id") != NULL ||
        http_response_header(&info.response, REPLICATION_STATUS) != NULL) {
        rc = err_set(err, ERR_DENIED,
                     "its bucket's replication rules could not be read, so the "
                     "deletion might reach the copy; allow "
                     "s3:GetReplicationConfiguration");
    }
    s3_info_free(&info);
    return rc;
}

/* A replica may have come along a chain of links. */
static int check_no_replica(const struct copy *c, const char *key,
                            struct err *err)
{
    struct s3_info info;
    const char *status;
    int rc = s3_client_head_object(c->to.store->client, c->to.bucket, key,
                                   &info, err);

    if (rc != 0) {
        return rc == ERR_NO_KEY || rc == ERR_DENIED ? 0 : rc;
    }
    status = http_response_header(&info.response, REPLICATION_STATUS);
    if (status != NULL && strcmp(status, "REPLICA") == 0) {
        rc = err_set(
            err, ERR_DENIED,
            "s3://%s has a replica of this name, so the deletion might reach "
            "the copy through other links; move to another prefix",
            c->to.bucket);
    }
    s3_info_free(&info);
    return rc;
}

int copy_check_move(const struct copy *c, const struct copy_pair *i,
                    struct err *err)
{
    int rc = c->link_unknown     ? check_not_replicated(c, i->from, err)
             : c->link_elsewhere ? check_no_replica(c, i->to, err)
                                 : 0;

    return rc != 0 ? err_wrap(err, rc, "s3://%s/%s: not moved", c->from.bucket,
                              i->from)
                   : 0;
}

int copy_check_apart(struct copy *c, const char *from, const char *to,
                     bool prefixes, struct err *err)
{
    bool equal = strcmp(from, to) == 0;
    bool same = copy_within_bucket(c);
    int rc = 0;

    if (c->direction != COPY_ACROSS ||
        !(equal ||
          (prefixes && (text_starts(from, to) || text_starts(to, from))))) {
        return 0;
    }
    if (!same && c->o->move) {
        rc = check_source_links(c, err);
    }
    if (rc == 0 && !same && (c->o->move || c->o->deletes)) {
        rc = check_target_links(c, err);
    }
    if (rc != 0 || strcmp(c->from.bucket, c->to.bucket) != 0) {
        return rc;
    }
    /* To sync a prefix with itself or with its replica does no harm. */
    if (!same && (c->o->move || !equal)) {
        rc = list_alike(c, from, &same, err);
    }
    if (rc == 0 && same) {
        rc =
            err_set(err, ERR_BAD_INPUT, "s3://%s/%s and s3://%s/%s %s%s",
                    c->from.bucket, from, c->to.bucket, to,
                    equal ? "are the same" : "overlap",
                    copy_within_bucket(c)
                        ? ""
                        : ": both addresses lead to one store, or to replicas");
    }
    return rc;
}

/* ---- copies that land in a source ---- */

static bool is_in_pending(const struct copy *c, const char *key)
{
    char *name = mem_printf("s3://%s/%s", c->to.bucket, key);
    bool found = false;

    for (char *const *p = c->o->pending; *p != NULL && !found; p++) {
        found = text_starts(name, *p) &&
                filter_selects(c->o->filter, name + strlen(*p));
    }
    free(name);
    return found;
}

/* Returns ERR_EXISTS if both stores serve one object by @key. Two addresses may
 * lead to one store. */
static int check_unshared(const struct copy *c, const char *key,
                          struct err *err)
{
    struct s3_info here = {.size = 0}, there = {.size = 0};
    int rc = s3_client_head_object(c->from.store->client, c->to.bucket, key,
                                   &here, err);

    if (rc == 0) {
        rc = s3_client_head_object(c->to.store->client, c->to.bucket, key,
                                   &there, err);
    }
    if (rc == 0 && here.time_ms == there.time_ms &&
        strcmp(here.etag, there.etag) == 0) {
        rc = ERR_EXISTS;
    } else if (s3_trial_is_refusal(rc)) {
        rc = 0;
    }
    s3_info_free(&here);
    s3_info_free(&there);
    return rc;
}

int copy_check_pending(const struct copy *c, const struct copy_pair *i,
                       struct err *err)
{
    bool keeps_name = c->direction == COPY_ACROSS &&
                      strcmp(c->from.bucket, c->to.bucket) == 0 &&
                      strcmp(i->from, i->to) == 0;
    int rc;

    if (c->direction == COPY_DOWN || c->o->pending == NULL || keeps_name ||
        !is_in_pending(c, i->to)) {
        return 0;
    }
    rc = strcmp(c->from.store->endpoint, c->to.store->endpoint) == 0
             ? ERR_EXISTS
             : check_unshared(c, i->to, err);
    if (rc == ERR_EXISTS) {
        rc = err_set(err, ERR_DENIED,
                     "the copy would overwrite another source object, or be "
                     "taken for one; choose another target");
    }
    return rc != 0 ? err_wrap(err, rc, "s3://%s/%s: not written", c->to.bucket,
                              i->to)
                   : 0;
}

/* ---- two names of one object ---- */

/* A trial that fails is no evidence of another kind of store. */
static bool may_be_rclone(const struct copy_place *place)
{
    bool is = false;

    return s3_trial_rclone(place->store->client, place->bucket, &is,
                           &(struct err){}) != 0 ||
           is;
}

enum copy_naming copy_find_naming(const struct copy *c)
{
    struct s3_peer source = {};

    if (c->direction == COPY_DOWN) {
        return may_be_rclone(&c->from) ? NAMING_OPAQUE : NAMING_UNIQUE;
    }
    CHECK(c->target->greeted);
    if (target_keeps_keys(c->target)) {
        return NAMING_UNIQUE;
    }
    if (c->direction == COPY_UP) {
        return c->target->kind == REMOTE_PLAIN && may_be_rclone(&c->to)
                   ? NAMING_OPAQUE
                   : NAMING_UNIQUE;
    }
    if (copy_between_stores(c)) {
        (void)s3_client_greet(c->from.store->client, c->from.bucket, &source,
                              &(struct err){});
    }
    if (source.offer == REMOTE_GODWIT || source.is_device) {
        return NAMING_UNIQUE;
    }
    return c->target->kind == REMOTE_PLAIN && may_be_rclone(&c->to) &&
                   (!copy_between_stores(c) || may_be_rclone(&c->from))
               ? NAMING_OPAQUE
               : NAMING_VISIBLE;
}

/* *@out points into *@info, which the caller frees. The copy itself tells best
 * what is wrong with a key or a right, so a refusal is no error here. */
static int look(const struct copy_place *place, const char *key,
                struct s3_info *info, struct copy_answer *out, struct err *err)
{
    int rc = s3_client_head_object(place->store->client, place->bucket, key,
                                   info, err);

    if (s3_trial_is_refusal(rc)) {
        out->presence = rc == ERR_NO_KEY ? PRESENCE_ABSENT : PRESENCE_DENIED;
        return 0;
    }
    if (rc != 0) {
        return err_wrap(err, rc, "s3://%s/%s", place->bucket, key);
    }
    *out = (struct copy_answer){PRESENCE_PRESENT, info->size, info->time_ms,
                                info->etag,
                                s3_head_echoes_upload(&info->response)};
    return 0;
}

/* It reads the source anew, because a listing may have an older ETag. */
static int seek_proof(const struct copy *c, struct copy_pair *i,
                      struct copy_answer target, uint64_t written_ms,
                      struct err *err)
{
    [[gnu::cleanup(s3_info_free)]] struct s3_info info = {};
    struct copy_answer source = {.presence = PRESENCE_UNASKED};
    int rc = 0;

    if (!i->may_be_source || c->naming == NAMING_OPAQUE) {
        return 0;
    }
    if (target.presence != PRESENCE_ABSENT) {
        rc = look(&c->from, i->from, &info, &source, err);
    }
    i->may_be_source = !copy_rule_proves_apart(source, target, written_ms);
    return rc;
}

/* A folder's marker has no bytes to lose. A copy that keeps its source is in
 * danger only where the store may write it in place, which MinIO does not. */
static bool needs_proof(const struct copy *c, const struct copy_pair *i)
{
    const struct s3_object copy = {.key = i->to, .size = i->size};

    if (c->naming == NAMING_UNIQUE || objects_is_mark(&copy)) {
        return false;
    }
    /* An upload onto its own file changes that, and no changed file goes. */
    if (c->direction != COPY_ACROSS) {
        return c->direction == COPY_DOWN && i->spelling != SPELLING_ABSENT;
    }
    if (c->o->move || c->naming == NAMING_OPAQUE) {
        return true;
    }
    return !copy_between_stores(c) && c->target->kind != REMOTE_MINIO &&
           !(copy_within_bucket(c) && strcmp(i->from, i->to) == 0);
}

static int refuse_taken_name(struct copy *c, const struct copy_pair *i,
                             uint64_t size, struct err *err)
{
    const struct objects b = copy_objects(c, &c->to);
    enum spelling spelling;
    int rc = key_spelling(&b, &c->listed, i->to, size, &spelling, err);

    if (rc != 0) {
        return err_wrap(err, rc, "s3://%s/%s", c->to.bucket, i->to);
    }
    return spelling != SPELLING_OTHER
               ? 0
               : err_set(err, ERR_DENIED,
                         "%s: not moved: s3://%s does not list %s, but serves "
                         "an object by that name, which may be another key's; "
                         "choose another name",
                         i->from, c->to.bucket, i->to);
}

int copy_check_names(struct copy *c, struct copy_pair *i, struct err *err)
{
    [[gnu::cleanup(s3_info_free)]] struct s3_info info = {};
    struct copy_answer target = {};
    const bool needs_own_name =
        c->o->move && c->o->clobber && !target_keeps_keys(c->target);

    i->may_be_source = needs_proof(c, i);
    if (c->direction == COPY_DOWN || (!needs_own_name && !i->may_be_source)) {
        return 0;
    }
    int rc = look(&c->to, i->to, &info, &target, err);
    if (rc == 0 && needs_own_name && target.presence == PRESENCE_PRESENT) {
        rc = refuse_taken_name(c, i, target.size, err);
    }
    return rc == 0 ? seek_proof(c, i, target, 0, err) : rc;
}

int copy_check_distinct(const struct copy *c, struct copy_pair *i,
                        struct err *err)
{
    [[gnu::cleanup(s3_info_free)]] struct s3_info info = {};
    struct copy_answer target = {};

    if (!i->may_be_source) {
        return 0;
    }
    if (c->direction == COPY_DOWN) {
        return err_set(err, ERR_PRECONDITION,
                       "nothing proves that the store does not serve the file "
                       "%s itself" IF_YOU_KNOW,
                       i->to);
    }
    int rc = look(&c->to, i->to, &info, &target, err);
    if (rc == 0) {
        rc =
            seek_proof(c, i, target, larger_u64(c->target->greeted_ms, 1), err);
    }
    if (rc != 0 || !i->may_be_source) {
        return rc;
    }
    return err_set(
        err, ERR_PRECONDITION,
        "nothing proves that s3://%s/%s is another object" IF_YOU_KNOW,
        c->to.bucket, i->to);
}
