#include "store/objects/tiering/class_move.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "meta/tables/classes/away_slice.h"
#include "object/manifest.h"
#include "object/object_put.h"
#include "object/object_store.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/run_copy.h"
#include "store/objects/sse.h"
#include "store/objects/tiering/away_get.h"
#include "store/objects/tiering/away_loss.h"
#include "store/objects/tiering/away_put.h"
#include "store/objects/tiering/away_remote.h"
#include "store/store.h"

/* Parts below S3's minimum are joined at a remote. */
#define SMALL_PART_BYTES ((uint64_t)5 << 20)
#define JOINED_MAX 1024 /* parts whose manifests are in memory at once */

/* How far the runs of a version have got. */
struct sequence {
    uint32_t next, count;
    struct class_marks between; /* that it has until its last run is done */
    bool waits;                 /* a run could not be read yet */
    bool marked; /* the latest run was committed, with its marks */
    uint8_t thawing[META_AWAY_ID]; /* what the remote was last asked to thaw */
};

/* One run on its way. */
struct step {
    struct meta_part run;
    bool is_away;
    struct meta_away away;
    struct buf manifest;   /* the new one; empty if the run stays as it is */
    struct store_put *put; /* of new bytes on the drives, or NULL */
};

/* Proposes the marks, and the manifest of @s unless that is NULL. */
static int commit(const struct class_move *m, const struct step *s,
                  const struct class_marks *marks, struct err *err)
{
    struct meta_object *o = m->object;
    struct buf attrs = {0}, command = {0};
    struct meta_proposal answer = {0};
    struct command_version_place p = {
        .bucket = bytes_of(m->bucket),
        .key = bytes_of(m->key),
        .version = o->version != 0 ? o->version : META_VERSION_NULL,
        .body = o->body,
        .read_attrs = {o->attrs, o->attrs_len},
        .time_ms = clock_real_ms()};
    struct class_marks before;
    enum event_type type;
    int rc;

    class_marks_read(o->attrs, o->attrs_len, &before);
    if (class_marks_event(&before, marks, &type)) {
        p.flags = PLACE_HAS_EVENT;
        p.event = (struct command_place_event){type, bytes_of(marks->shown),
                                               marks->restored_ms};
    }
    class_marks_write(o->attrs, o->attrs_len, marks, &attrs);
    p.attrs = bytes_of_buf(&attrs);
    if (s != NULL) {
        p.part = s->run.number;
        command_place_swap(&p, bytes_at(s->run.manifest, s->run.manifest_len),
                           bytes_of_buf(&s->manifest));
    }
    command_encode(&command, COMMAND_VERSION_PLACE, &p);
    command_add_actor(&command, 0, m->actor);
    rc = meta_propose_wait(m->store->meta, &command, &answer, err);
    if (rc == 0) {
        o->body = answer.body;
        free(o->attrs);
        o->attrs = buf_take(&attrs, &o->attrs_len);
    }
    buf_free(&attrs);
    buf_wipe(&command);
    return rc == ERR_RETAINED || rc == ERR_POLICY || rc == ERR_NO_BUCKET
               ? ERR_PRECONDITION
               : rc;
}

int class_mark(struct store *store, const char *bucket, const char *key,
               struct meta_object *o, const struct class_marks *marks,
               const struct command_actor *actor, struct err *err)
{
    const struct class_move m = {.store = store,
                                 .bucket = bucket,
                                 .key = key,
                                 .object = o,
                                 .actor = actor};

    return commit(&m, NULL, marks, err);
}

/* ---- the new place of one run ---- */

/* Gets how to store bytes in the class @c, or by the bucket's own rules. */
static int how_for(const struct class_move *m, const struct storage_class *c,
                   struct object_put_how *out, struct err *err)
{
    struct bucket_rule rule;
    int rc = bucket_rules_get(m->store, m->bucket, &rule, err);

    if (rc != 0) {
        return rc;
    }
    *out = (struct object_put_how){
        .compress =
            rule.compress &&
            sse_kind_of(m->object->attrs, m->object->attrs_len) == SSE_NONE,
        .policy = c != NULL ? c->policy : rule.policy,
        .realm = c != NULL ? c->realm : rule.realm};
    return 0;
}

static bool is_stored_as(const struct class_move *m, const struct step *s,
                         const struct object_put_how *as)
{
    struct manifest is;
    bool same;

    if (s->is_away ||
        manifest_decode(s->run.manifest, s->run.manifest_len, &is, NULL) != 0) {
        return false;
    }
    same = ec_policy_same(is.policy, as->policy) &&
           object_store_realm(m->store->objects, is.group) == as->realm;
    manifest_free(&is);
    return same;
}

static int copy_to_drives(const struct class_move *m, struct step *s,
                          const struct object_put_how *as,
                          struct meta_content *content, struct err *err)
{
    if (!object_store_knows(m->store->objects, as->policy, as->realm)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "this server has not received the new data layout yet");
    }
    return run_copy(m->store, &s->run, (struct store_put_how){.as = as},
                    m->pace, &s->put, content, err);
}

static int move_run(const struct class_move *m, struct step *s, struct err *err)
{
    const struct storage_class *to = m->plan->to;
    struct meta_content content;
    struct object_put_how as;
    int rc;

    if (to != NULL && class_is_remote(to)) {
        return s->is_away && strcmp(s->away.place, to->name) == 0
                   ? 0
                   : away_put(
                         m->store, to,
                         meta_partition_of(m->store->meta, m->bucket, m->key),
                         &s->run, 1, m->pace, &s->manifest, err);
    }
    rc = how_for(m, to, &as, err);
    if (rc != 0 || is_stored_as(m, s, &as)) {
        return rc;
    }
    rc = copy_to_drives(m, s, &as, &content, err);
    if (rc == 0) {
        buf_append(&s->manifest, content.manifest, content.manifest_len);
    }
    return rc;
}

static int restore_run(const struct class_move *m, struct step *s,
                       struct err *err)
{
    struct object_put_how as;
    struct meta_content content;
    struct meta_away with = s->away;
    int rc = how_for(m, NULL, &as, err);

    if (rc != 0) {
        return rc;
    }
    rc = copy_to_drives(m, s, &as, &content, err);
    if (rc == 0) {
        away_spend(m->store, with.place, with.bytes);
        with.copy =
            (struct command_bytes){content.manifest, content.manifest_len};
        command_away_encode(&with, &s->manifest);
    }
    return rc;
}

/* Stores the run anew if the plan needs that, and sets its new manifest. */
static int convert(const struct class_move *m, struct step *s, struct err *err)
{
    bool has_copy = s->is_away && s->away.copy.len > 0;

    switch (m->plan->action) {
        case CLASS_MOVE:
            return s->run.manifest != NULL ? move_run(m, s, err) : 0;
        case CLASS_RESTORE:
            return s->is_away && !has_copy ? restore_run(m, s, err) : 0;
        default:
            if (has_copy) {
                s->away.copy = (struct command_bytes){0};
                command_away_encode(&s->away, &s->manifest);
            }
            return 0;
    }
}

static int convert_or_thaw(const struct class_move *m, struct sequence *q,
                           struct step *s, struct err *err)
{
    if (s->is_away && !s->away.sealed) {
        return err_set(
            err, ERR_LOCKED,
            "the object's data has not been fetched from the old store yet");
    }
    if (!s->is_away || memcmp(s->away.id, q->thawing, META_AWAY_ID) != 0) {
        int rc = convert(m, s, err);
        if (rc != ERR_LOCKED || !s->is_away) {
            return rc;
        }
        rc = away_thaw(m->store, &s->away, err);
        if (rc != 0) {
            return rc;
        }
        memcpy(q->thawing, s->away.id, META_AWAY_ID);
    }
    return err_set(err, ERR_LOCKED,
                   "the object is being restored from the remote's archive");
}

/* Commits the run before @q->next. The last one brings the planned marks. */
static int commit_run(const struct class_move *m, struct sequence *q,
                      const struct step *s, struct err *err)
{
    bool last = q->next == q->count && !q->waits;
    int rc = commit(m, s, last ? &m->plan->marks : &q->between, err);

    q->marked = rc == 0;
    return rc;
}

/* Handles the next run. ERR_LOCKED means that it cannot be read yet. */
static int do_run(const struct class_move *m, struct sequence *q,
                  struct err *err)
{
    struct step s = {.put = NULL};
    int rc = run_get(m->store, m->object, q->next++, &s.run, err);

    q->marked = false;
    if (rc != 0) {
        return rc == ERR_NOT_FOUND ? ERR_PRECONDITION : rc;
    }
    s.is_away =
        command_away_decode(s.run.manifest, s.run.manifest_len, &s.away);
    rc = convert_or_thaw(m, q, &s, err);
    if (rc == 0 && s.manifest.len > 0) {
        rc = commit_run(m, q, &s, err);
    }
    store_put_close(s.put, rc == 0 || rc == ERR_UNKNOWN);
    buf_wipe(&s.manifest);
    meta_part_free(&s.run);
    return rc;
}

/* ---- small parts together ---- */

struct batch {
    struct meta_part runs[JOINED_MAX];
    struct buf manifests[JOINED_MAX]; /* the new ones */
    size_t count;
};

static bool may_join(const struct class_move *m, const struct sequence *q)
{
    return m->plan->action == CLASS_MOVE && m->plan->to != NULL &&
           class_is_remote(m->plan->to) && q->count - q->next > 1 && !q->waits;
}

static bool is_joinable(const struct meta_part *run,
                        const struct storage_class *to)
{
    struct meta_away a;

    if (run->manifest == NULL || run->size_bytes >= SMALL_PART_BYTES) {
        return false;
    }
    return !command_away_decode(run->manifest, run->manifest_len, &a) ||
           (a.sealed && strcmp(a.place, to->name) != 0);
}

/* A run that cannot be read ends the batch, and do_run then reports why. */
static void fill_batch(const struct class_move *m, const struct sequence *q,
                       struct batch *b)
{
    uint64_t free_bytes = m->plan->to->piece_bytes;

    for (uint32_t i = q->next; i < q->count && b->count < JOINED_MAX; i++) {
        struct meta_part run = {0};
        uint64_t bytes = 0;
        if (run_get(m->store, m->object, i, &run, NULL) != 0 ||
            !is_joinable(&run, m->plan->to) ||
            run_stored_bytes(&run, &bytes, NULL) != 0 || bytes > free_bytes) {
            meta_part_free(&run);
            return;
        }
        free_bytes -= bytes;
        b->runs[b->count++] = run;
    }
}

/* After an interruption, the parts that were not committed form a new batch.
 * Their first copies stay unused until the committed parts are deleted. */
static int move_batch(const struct class_move *m, struct sequence *q,
                      struct batch *b, struct err *err)
{
    int rc = away_put(m->store, m->plan->to,
                      meta_partition_of(m->store->meta, m->bucket, m->key),
                      b->runs, b->count, m->pace, b->manifests, err);

    for (size_t i = 0; i < b->count && rc == 0; i++) {
        const struct step s = {.run = b->runs[i], .manifest = b->manifests[i]};
        q->next++;
        rc = commit_run(m, q, &s, err);
    }
    return rc;
}

/* Handles the next run, and those that can be joined with it. If one of them
 * is archived, none is handled, and the result is ERR_LOCKED. */
static int do_batch(const struct class_move *m, struct sequence *q,
                    struct err *err)
{
    struct batch *b = mem_alloc(sizeof *b);
    int rc;

    fill_batch(m, q, b);
    rc = b->count > 1 ? move_batch(m, q, b, err) : do_run(m, q, err);
    for (size_t i = 0; i < b->count; i++) {
        meta_part_free(&b->runs[i]);
        buf_wipe(&b->manifests[i]);
    }
    free(b);
    return rc;
}

/* ---- all runs ---- */

static bool may_restore(const struct class_move *m, const char *name)
{
    const struct storage_class *c = classes_find(m->classes, name);

    return c == NULL || c->read_max == 0 ||
           away_spend(m->store, name, 0) < c->read_max;
}

static int do_runs(const struct class_move *m, struct err *err)
{
    struct sequence q = {.count = run_count(m->object)};

    class_marks_read(m->object->attrs, m->object->attrs_len, &q.between);
    if (m->plan->action == CLASS_RESTORE && !may_restore(m, q.between.placed)) {
        return err_set(err, ERR_LOCKED,
                       "the storage class has reached its daily read limit");
    }
    if (m->plan->action == CLASS_MOVE) {
        memcpy(q.between.placed, CLASS_MIXED, sizeof CLASS_MIXED);
    }
    /* After a part that has to wait, the others are asked for as well. */
    while (q.next < q.count) {
        int rc = may_join(m, &q) ? do_batch(m, &q, err) : do_run(m, &q, err);
        if (rc != 0 && rc != ERR_LOCKED) {
            return rc;
        }
        q.waits = q.waits || rc == ERR_LOCKED;
    }
    if (q.waits) {
        return ERR_LOCKED;
    }
    return q.marked ? 0 : commit(m, NULL, &m->plan->marks, err);
}

/* Reads all that the restored copy of run @i holds from the remote. Returns
 * ERR_CORRUPT if the remote has lost any of it, and ERR_LOCKED if it must first
 * bring it back from its archive. */
static int confirm_run(const struct class_move *m, uint32_t i, struct err *err)
{
    enum meta_away_loss loss = META_AWAY_INTACT;
    struct meta_part run = {0};
    struct meta_away a;
    int rc = run_get(m->store, m->object, i, &run, err);

    if (rc == 0 && command_away_decode(run.manifest, run.manifest_len, &a) &&
        a.copy.len > 0) {
        rc = away_loss_get(m->store, &a, &loss, err);
        rc = loss != META_AWAY_INTACT ? ERR_CORRUPT : rc;
        if (rc == 0) {
            rc = away_get_check(m->store, &a, 0, a.bytes, m->pace, err);
        }
        if (rc == ERR_LOCKED && away_thaw(m->store, &a, err) != 0) {
            rc = ERR_UNAVAILABLE;
        }
    }
    meta_part_free(&run);
    return rc == ERR_NOT_FOUND ? ERR_PRECONDITION : rc;
}

int class_move(const struct class_move *m, struct err *err)
{
    struct class_plan home = {.action = CLASS_MOVE, .marks = m->plan->marks};
    struct class_move rescue = *m;
    uint32_t count = m->plan->action == CLASS_EXPIRE ? run_count(m->object) : 0;
    int rc = 0;

    /* After a run that has to wait, the others are asked for as well. */
    for (uint32_t i = 0; i < count && (rc == 0 || rc == ERR_LOCKED); i++) {
        int one = confirm_run(m, i, err);
        rc = one != 0 ? one : rc;
    }
    if (rc != ERR_CORRUPT) {
        return rc == 0 ? do_runs(m, err) : rc;
    }
    /* The restored copy is the last one. It becomes the version's data, and a
     * later plan moves that to the class again. */
    home.marks.placed[0] = '\0';
    rescue.plan = &home;
    return do_runs(&rescue, err);
}
