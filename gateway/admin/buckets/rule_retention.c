#include "gateway/admin/buckets/rule_retention.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "base/units.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/objects/command_object.h"
#include "store/jobs/key_slice.h"
#include "store/jobs/policy_walk.h"
#include "store/store.h"

/* So many changes are proposed at once, and share the syncs of the log. */
#define BATCH_MAX 128

struct change {
    struct meta_proposal proposal;
    struct buf command;
    char *key;
};

struct scan {
    struct request *request;
    const struct store_policy *present, *next;
    struct key_slice *slice;
    struct latch committed;
    uint64_t proposed;
    struct change batch[BATCH_MAX];
    size_t count;
};

static void on_commit(struct meta_proposal *p)
{
    latch_signal(p->owner);
}

static int result_of(const struct change *c, struct err *err)
{
    int rc = c->proposal.status;

    if (rc == 0 || rc == ERR_NO_KEY || rc == ERR_NO_VERSION) {
        return 0;
    }
    if (rc == ERR_RETAINED) {
        return err_set(
            err, ERR_PRECONDITION,
            "%.100s has another retention, so it cannot keep that of the rule; "
            "lower the minimum with godwit policy apply",
            c->key);
    }
    return err_set(err, rc, "retain %.100s: %s", c->key, err_text(rc));
}

static int finish_batch(struct scan *s, struct err *err)
{
    int rc = 0;

    while (!latch_wait(&s->committed, s->proposed, MINUTE_MS)) {
        /* The catalogue owns each proposal until it has answered it. */
    }
    for (size_t i = 0; i < s->count; i++) {
        if (rc == 0) {
            rc = result_of(&s->batch[i], err);
        }
        buf_free(&s->batch[i].command);
        free(s->batch[i].key);
    }
    s->count = 0;
    return rc;
}

static void propose_retention(struct scan *s, const struct meta_list_entry *e,
                              uint64_t until_ms)
{
    struct request *r = s->request;
    const struct command_more more = {.version = e->version,
                                      .lock = META_LOCK_GOVERNANCE,
                                      .retain_ms = until_ms,
                                      .ordered = true};
    struct command_actor who;
    struct change *c;

    CHECK(s->count < BATCH_MAX);
    c = &s->batch[s->count++];
    *c =
        (struct change){.proposal = {.done = on_commit, .owner = &s->committed},
                        .key = mem_strdup(e->name)};
    command_object_set(&c->command, COMMAND_OBJECT_RETAIN, s->present->bucket,
                       e->name, &more, r->time_ms);
    request_who(r, &who);
    command_add_actor(&c->command, 0, &who);
    c->proposal.command = c->command.data;
    c->proposal.command_len = c->command.len;
    s->proposed++;
    meta_propose(r->store->meta, &c->proposal);
}

static struct version_lock lock_by(const struct store_policy *p,
                                   const struct store_version *v)
{
    return store_policy_lock(p, v->key, strlen(v->key), v->modified_ms);
}

static int visit(void *arg, const struct policy_seen *seen, struct err *err)
{
    struct scan *s = arg;
    const struct store_version *v = seen->version;
    struct version_lock lost = version_lock_beyond(
        lock_by(s->present, v), version_lock_union(v->own, lock_by(s->next, v)),
        s->request->time_ms);

    if (!key_slice_takes(s->slice, v->key)) {
        return ERR_LIMIT;
    }
    if (v->is_marker || lost.governance_ms == 0) {
        return 0;
    }
    propose_retention(s, seen->entry, lost.governance_ms);
    return s->count == BATCH_MAX ? finish_batch(s, err) : 0;
}

int rule_retention_preserve(struct request *r,
                            const struct store_policy *present,
                            const struct store_policy *next,
                            struct key_slice *slice, struct err *err)
{
    struct scan *s = mem_calloc(1, sizeof *s);
    struct policy_place place = {
        .key = slice->after != NULL ? mem_strdup(slice->after) : NULL};
    const struct policy_walk walk = {.store = r->store,
                                     .bucket = present->bucket,
                                     .prefix = "",
                                     .now_ms = r->time_ms,
                                     .place = &place,
                                     .see = visit,
                                     .arg = s};
    int rc;

    s->request = r;
    s->present = present;
    s->next = next;
    s->slice = slice;
    latch_init(&s->committed);
    rc = policy_walk(&walk, err);
    if (rc == 0 || key_slice_next(slice)[0] != '\0') {
        rc = finish_batch(s, err);
    } else {
        (void)finish_batch(s, NULL); /* the first error is reported */
    }
    latch_close(&s->committed);
    free(place.key);
    free(s);
    return rc;
}
