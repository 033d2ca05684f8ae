/* Buckets of a catalogue in partitions. The first has the truth; the others
 * have shadows, which say what apply must know there: that the bucket is there,
 * whether versions are kept, how long what comes is retained, what its policy
 * demands.
 *
 * A change is made in the first partition and then told to the others, as the
 * whole state of the bucket at a revision (the first one's applied index). A
 * message with an older revision is refused, and its sender reads the state
 * again. So messages may be late, repeated or out of order. The change is
 * acknowledged only when all shadows have it.
 *
 * To delete a bucket:
 *
 *     1. take its ticket                       first partition
 *     2. close the shadows: each that is empty takes nothing from now on
 *     3. all were empty: delete it, if nothing is in it there and the ticket
 *        still counts                          first partition
 *     4. remove the shadows; or let go of the ticket, and open them
 *
 * INVARIANT: a shadow is opened again only after its ticket was let go of. So
 * at 3. all shadows are closed and empty, and no put that was acknowledged is
 * lost. Who dies between is followed by meta_settle_buckets, which lets go of
 * tickets that are older than its last walk.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/wire.h"
#include "meta/apply/apply_step.h"
#include "meta/format.h"
#include "meta/meta_core.h"
#include "meta/meta_groups.h"
#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/events/event.h"
#include "meta/tables/users/meta_user.h"

#define TRIES 100 /* each time another change has come between */
#define PAGE 1000

/* What one partition has of a bucket. */
struct row {
    bool there;
    char owner[META_USER_MAX + 1];
    uint64_t flags;
    uint64_t ticket;
    uint64_t revision; /* applied when it was read */
    uint8_t lock[META_LOCK_CONFIG];
    size_t lock_len;
    struct buf rules;  /* for events */
    struct buf policy; /* STORE_POLICY */
};

static void row_free(struct row *r)
{
    buf_free(&r->rules);
    buf_free(&r->policy);
}

int meta_config_on(struct meta_db *db, uint64_t bucket, unsigned kind,
                   uint8_t *out, size_t max, size_t *len, struct err *err)
{
    struct buf value = {0};
    int rc = meta_config_append(db, bucket, kind, &value, err);

    *len = value.len <= max ? value.len : 0;
    if (*len > 0) {
        memcpy(out, value.data, *len);
    }
    buf_free(&value);
    return rc;
}

static int read_owner(struct meta_db *db, const char *bucket, struct row *out,
                      struct err *err)
{
    struct query q = sql_open(
        db, err,
        SQL("SELECT owner FROM bucket WHERE name = ?1", STRING(bucket)));

    return QUERY_ROW(q, NULL, TO(out->owner));
}

/* Gives a row for row_free, also when it fails. */
static int row_on(struct meta_db *db, const char *bucket, struct row *out,
                  struct err *err)
{
    struct query q = lookup_bucket(db, err, bucket, strlen(bucket));
    struct meta_state state;
    uint8_t ticket[sizeof out->ticket];
    uint64_t id = 0;
    size_t len = 0;
    int rc;

    *out = (struct row){.there = false};
    rc = QUERY_ROW(q, &out->there, TO(id), TO(out->flags));
    if (rc == 0 && out->there) {
        rc = meta_config_on(db, id, 0, ticket, sizeof ticket, &len, err);
        out->ticket = len == sizeof ticket ? load_u64(ticket) : 0;
    }
    if (rc == 0 && out->there) {
        rc = meta_config_on(db, id, META_CONFIG_OBJECT_LOCK, out->lock,
                            sizeof out->lock, &out->lock_len, err);
    }
    if (rc == 0 && out->there && (out->flags & BUCKET_TELLS) != 0) {
        rc = meta_config_append(db, id, META_CONFIG_NOTIFICATION, &out->rules,
                                err);
        /* Before the document, which only the first has. */
        out->rules.len = event_rules_end(out->rules.data, out->rules.len);
    }
    if (rc == 0 && out->there && (out->flags & BUCKET_RULED) != 0) {
        rc = meta_config_append(db, id, META_CONFIG_STORE_POLICY, &out->policy,
                                err);
    }
    if (rc == 0 && out->there) {
        rc = read_owner(db, bucket, out, err);
    }
    if (rc == 0) {
        rc = meta_state_get(db, &state, err);
        out->revision = state.applied;
    }
    return rc;
}

/* @latest: with all that was acknowledged; else as it is here. */
static int read_row(struct meta *one, const char *bucket, bool latest,
                    struct row *out, struct err *err)
{
    struct meta_db *db;
    int rc = meta_read_begin_as(one, !latest, &db, err);

    *out = (struct row){.there = false};
    if (rc == 0) {
        rc = row_on(db, bucket, out, err);
        meta_read_end(one, db);
    }
    return rc;
}

/* ---- telling the shadows ---- */

static int tell_once(struct meta *m, const char *bucket, bool *any,
                     struct err *err)
{
    struct meta_piece *pieces;
    struct command_bucket_shadow shadow = {.bucket = bytes_of(bucket)};
    struct command_more more = {0};
    struct row row;
    int rc = read_row(meta_first(m), bucket, true, &row, err);

    if (rc != 0) {
        row_free(&row);
        return rc;
    }
    more.rules = bytes_of_buf(&row.rules);
    more.policy = bytes_of_buf(&row.policy);
    more.owner = bytes_of(row.owner);
    shadow.revision = row.revision;
    shadow.flags = (uint8_t)row.flags;
    shadow.lock = row.lock_len > 0 ? row.lock : NULL;
    shadow.state = !row.there        ? META_SHADOW_GONE
                   : row.ticket != 0 ? META_SHADOW_CLOSED
                                     : META_SHADOW_OPEN;
    pieces = meta_pieces_new(m);
    for (unsigned i = 1; i < meta_partitions(m); i++) {
        command_encode(&pieces[i].command, COMMAND_BUCKET_SHADOW, &shadow);
        if (more.rules.len > 0 || more.policy.len > 0 || more.owner.p != NULL) {
            command_add_more(&pieces[i].command, 0, &more);
        }
    }
    row_free(&row);
    rc = meta_pieces_propose(m, pieces, err);
    for (unsigned i = 1; i < meta_partitions(m) && rc == 0; i++) {
        *any = *any || pieces[i].proposal.body != 0;
    }
    meta_pieces_free(m, pieces);
    return rc;
}

/* Let all shadows of the bucket be as the truth is. *@any: it is closed, and
 * one of them has something in it. */
static int tell(struct meta *m, const char *bucket, bool *any, struct err *err)
{
    int rc = ERR_PRECONDITION;

    *any = false;
    pthread_mutex_lock(&m->groups->shadows);
    for (int i = 0; i < TRIES && rc == ERR_PRECONDITION; i++) {
        rc = tell_once(m, bucket, any, err);
    }
    pthread_mutex_unlock(&m->groups->shadows);
    if (rc == ERR_PRECONDITION) {
        rc = ERR_BUSY;
    }
    return rc == 0 ? 0 : err_wrap(err, rc, "other partitions");
}

/* ---- deleting ---- */

/* Without a ticket: so that a bucket with something in it is not closed. */
static int look_empty(struct meta *m, const char *bucket, struct err *err)
{
    struct meta_list_query q = {
        .bucket = bucket, .prefix = "", .delimiter = "", .after = "", .max = 1};
    struct meta_list versions = {0}, uploads = {0};
    int rc = meta_list_versions(m, &q, &versions, err);

    if (rc == 0) {
        rc = meta_list_uploads(m, &q, &uploads, err);
    }
    if (rc == 0 && versions.count + uploads.count > 0) {
        rc = err_set(err, ERR_BUCKET_NOT_EMPTY, "%s",
                     err_text(ERR_BUCKET_NOT_EMPTY));
    }
    meta_list_free(&versions);
    meta_list_free(&uploads);
    return rc;
}

static int propose_close(struct meta *m, const char *bucket, uint64_t *ticket,
                         struct err *err)
{
    struct meta_proposal p = {0};
    struct buf command = {0};
    int rc;

    COMMAND(&command, BUCKET_CLOSE, .bucket = bytes_of(bucket),
            .ticket = *ticket);
    rc = meta_propose_wait(meta_first(m), &command, &p, err);
    *ticket = p.body;
    buf_free(&command);
    return rc;
}

static int delete_closed(struct meta *m, struct command *c, uint64_t ticket,
                         struct err *err)
{
    struct buf with = {0};

    c->has_options = true;
    c->more.ticket = ticket;
    command_encode_again(&with, c);
    return propose_and_free(meta_first(m), &with, err);
}

static int delete_bucket(struct meta *m, const char *bucket, struct command *c,
                         struct err *err)
{
    uint64_t ticket = 0;
    bool any;
    int rc = look_empty(m, bucket, err);

    if (rc == 0) {
        rc = propose_close(m, bucket, &ticket, err);
    }
    if (rc != 0) {
        return rc;
    }
    rc = tell(m, bucket, &any, err);
    if (rc == 0 && any) {
        rc = err_set(err, ERR_BUCKET_NOT_EMPTY, "%s",
                     err_text(ERR_BUCKET_NOT_EMPTY));
    }
    if (rc == 0) {
        rc = delete_closed(m, c, ticket, err);
    }
    if (rc != 0) {
        propose_close(m, bucket, &ticket, NULL);
    }
    tell(m, bucket, &any, NULL); /* if it fails: meta_settle_buckets */
    return rc;
}

/* ---- creating ---- */

/* After a restore, a shadow can hold the objects of a bucket that the first
 * partition lacks. A new bucket of that name gets them, so the name is taken
 * for everybody but their owner. */
static int check_name_free(struct meta *m, const char *bucket,
                           struct command_bytes owner, struct err *err)
{
    int rc = meta_barrier(m, err);

    for (unsigned i = 1; i < meta_partitions(m) && rc == 0; i++) {
        struct meta *one = meta_partition(m, i);
        struct row shadow;

        rc = read_row(one, bucket, false, &shadow, err);
        if (rc == 0 && shadow.owner[0] != '\0' &&
            !bytes_same(bytes_of(shadow.owner), owner)) {
            rc = look_empty(one, bucket, err);
            rc = rc == ERR_NO_BUCKET ? 0 : rc; /* It has just been removed. */
        }
        row_free(&shadow);
    }
    if (rc == ERR_BUCKET_NOT_EMPTY) {
        return err_set(err, ERR_BUCKET_EXISTS, "%s",
                       err_text(ERR_BUCKET_EXISTS));
    }
    return rc;
}

int meta_shadow_propose(struct meta *m, const struct buf *command,
                        struct meta_proposal *p, struct err *err)
{
    char bucket[META_BUCKET_MAX + 1] = "";
    struct command c;
    bool any;
    int rc;

    CHECK(command_decode(command->data, command->len, &c, NULL) == 0);
    memcpy(bucket, c.bucket.p, c.bucket.len);
    if (c.type == COMMAND_BUCKET_DELETE) {
        return delete_bucket(m, bucket, &c, err);
    }
    if (c.type == COMMAND_BUCKET_CREATE) {
        rc = check_name_free(m, bucket, c.as_BUCKET_CREATE.owner, err);
        if (rc != 0) {
            return rc;
        }
    }
    rc = meta_propose_wait(meta_first(m), command, p, err);
    /* One that is there may be so by somebody who has not told yet. */
    if (rc == ERR_BUCKET_EXISTS) {
        int told = tell(m, bucket, &any, NULL);
        return told == 0 ? rc : err_set(err, told, "other partitions");
    }
    return rc == 0 ? tell(m, bucket, &any, err) : rc;
}

/* ---- what others left ---- */

static bool agrees(const struct row *truth, const struct row *shadow)
{
    return truth->there == shadow->there &&
           (!truth->there ||
            (truth->ticket == 0 && truth->flags == shadow->flags &&
             truth->lock_len == shadow->lock_len &&
             memcmp(truth->lock, shadow->lock, truth->lock_len) == 0 &&
             bytes_same(bytes_of_buf(&truth->rules),
                        bytes_of_buf(&shadow->rules)) &&
             bytes_same(bytes_of_buf(&truth->policy),
                        bytes_of_buf(&shadow->policy))));
}

/* One bucket that any partition knows. Tickets below @stale are let go of.
 * *@busy: it is being deleted. */
static int settle(struct meta *m, const char *bucket, uint64_t stale,
                  bool *busy, struct err *err)
{
    struct row truth, shadow;
    bool any, same = true;
    int rc = read_row(meta_first(m), bucket, false, &truth, err);

    if (rc == 0 && truth.ticket != 0) {
        if (truth.ticket >= stale) {
            *busy = true;
            row_free(&truth);
            return 0;
        }
        rc = propose_close(m, bucket, &truth.ticket, err);
        same = false;
    }
    for (unsigned i = 1; i < meta_partitions(m) && rc == 0 && same; i++) {
        rc = read_row(meta_partition(m, i), bucket, false, &shadow, err);
        same = rc == 0 && agrees(&truth, &shadow) &&
               strcmp(truth.owner, shadow.owner) == 0;
        row_free(&shadow);
    }
    row_free(&truth);
    if (rc == 0 && !same) {
        rc = tell(m, bucket, &any, err);
    }
    /* Of a backup that was made while the bucket came or went: its objects are
     * there again when it is. */
    return rc == ERR_BUCKET_NOT_EMPTY ? 0 : rc;
}

static int settle_known_to(struct meta *m, struct meta *one, uint64_t stale,
                           bool *busy, struct err *err)
{
    char after[META_BUCKET_MAX + 1] = "";
    size_t count = PAGE;
    int rc = 0;

    while (rc == 0 && count == PAGE) {
        struct meta_bucket *list = NULL;
        rc = meta_buckets(one, after, PAGE, &list, &count, err);
        for (size_t i = 0; rc == 0 && i < count; i++) {
            rc = settle(m, list[i].name, stale, busy, err);
        }
        if (rc == 0 && count > 0) {
            memcpy(after, list[count - 1].name, sizeof after);
        }
        for (size_t i = 0; list != NULL && i < count; i++) {
            meta_bucket_free(&list[i]);
        }
        free(list);
    }
    return rc;
}

int meta_tell_shadows(struct meta *m, struct err *err)
{
    bool busy = false;

    return m->groups != NULL ? settle_known_to(m, meta_first(m), 0, &busy, err)
                             : 0;
}

int meta_settle_buckets(struct meta *m, struct err *err)
{
    uint64_t revision;
    struct row now;
    bool busy = false;
    int rc;

    if (m->groups == NULL) {
        return 0;
    }
    revision = meta_access_revision(m);
    if (revision == m->groups->settled) {
        return 0;
    }
    rc = read_row(meta_first(m), "", true, &now, err);
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        rc = settle_known_to(m, meta_partition(m, i), m->groups->settled_id,
                             &busy, err);
    }
    if (rc == 0) {
        m->groups->settled_id = now.revision * META_IDS_PER_ENTRY;
        m->groups->settled = busy ? UINT64_MAX : revision;
    }
    return rc;
}
