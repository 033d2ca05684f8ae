#include "store/repair/group_use.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/wire.h"
#include "cluster/operate.h"
#include "cluster/topics.h"
#include "object/manifest.h"
#include "object/object_gc.h"
#include "store/garbage/unknown_shards.h"
#include "store/jobs/needed_runs.h"
#include "store/store.h"

#define ANSWER_MS 5000
/* The scan looks at the drives again after so many manifests. */
#define LOOK_EVERY 1024

static bool reaches_any(struct store *store, const uint8_t *drives, size_t len)
{
    struct wire_reader in;

    wire_init(&in, drives, len);
    while (in.left >= sizeof(uint16_t)) {
        if (object_put_may_reach(store->objects, get_u16(&in))) {
            return true;
        }
    }
    return false;
}

static int answer_use(void *arg, const uint8_t *question, size_t len,
                      struct buf *answer, struct err *err)
{
    struct store *store = arg;

    if (!atomic_load(&store->ready)) {
        return err_set(err, ERR_UNAVAILABLE, "it is not ready");
    }
    put_u8(answer, reaches_any(store, question, len));
    object_put_list_groups(store->objects, answer);
    return 0;
}

const struct topic group_use_topic = {TOPIC_GROUP_USE, ANSWER_MS, answer_use};

static int group_order(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

static size_t count_groups(const struct cluster_stakes *s)
{
    return s->groups.len / sizeof(uint32_t);
}

static bool is_at_stake(const struct cluster_stakes *s, uint32_t group)
{
    return bsearch(&group, s->groups.data, count_groups(s), sizeof group,
                   group_order) != NULL;
}

/* ---- uploads ---- */

static int refuse(const struct cluster_stakes *s, const char *doubt,
                  struct err *err)
{
    return err_set(err, ERR_PRECONDITION,
                   "this removal would make %zu placement groups unreadable. "
                   "They hold no object, but %s, or use --accept-loss",
                   count_groups(s), doubt);
}

static int refuse_as_reached(const struct cluster_stakes *s, struct err *err)
{
    return refuse(s,
                  "uploads can still reach the server or drive to be removed: "
                  "stop or disconnect it first",
                  err);
}

static int judge_answer(const struct cluster_stakes *s,
                        const struct topic_answer *a, struct err *err)
{
    struct wire_reader in;
    struct err doubt;

    if (a->status == ERR_UNAVAILABLE && s->server != 0 &&
        a->server == s->server) {
        return 0;
    }
    if (a->status != 0 || a->bytes.len % sizeof(uint32_t) != 1) {
        err_set(&doubt, 0,
                "server %u did not report its uploads (%.60s): try again when "
                "it does",
                a->server, a->status != 0 ? a->why.text : "invalid response");
        return refuse(s, doubt.text, err);
    }
    wire_init(&in, a->bytes.data, a->bytes.len);
    if (get_u8(&in) != 0) {
        return refuse_as_reached(s, err);
    }
    while (in.left > 0) {
        if (is_at_stake(s, get_u32(&in))) {
            return refuse(s,
                          "an upload to them is under way: try again when it "
                          "has ended",
                          err);
        }
    }
    return 0;
}

static int check_uploads(struct store *store, const struct cluster_stakes *s,
                         struct err *err)
{
    struct topic_answers answers;
    int rc = 0;

    topic_ask(store->cluster, &group_use_topic, store, &s->drives, &answers);
    for (size_t i = 0; i < answers.count && rc == 0; i++) {
        rc = judge_answer(s, &answers.items[i], err);
    }
    topic_answers_free(&answers);
    return rc;
}

/* ---- the catalogue ---- */

struct scan {
    struct store *store;
    const struct cluster_stakes *stakes;
    uint64_t manifests;
    bool was_reached;
};

static bool is_elsewhere(void *arg, const void *manifest, size_t len)
{
    struct scan *scan = arg;
    const struct buf *drives = &scan->stakes->drives;
    struct manifest m;
    bool is_here;

    if (scan->manifests++ % LOOK_EVERY == 0 &&
        reaches_any(scan->store, drives->data, drives->len)) {
        scan->was_reached = true;
    }
    if (manifest_decode(manifest, len, &m, NULL) != 0) {
        return false; /* it may name any group */
    }
    is_here = m.count > 0 && is_at_stake(scan->stakes, m.group);
    manifest_free(&m);
    return !is_here;
}

static int scan_catalogue(struct scan *scan, struct err *err)
{
    struct meta *meta = scan->store->meta;
    int rc = unknown_shards_flush_proposals(meta, err);

    if (rc != 0) {
        return rc;
    }
    rc = needed_runs_scan_live(scan->store, is_elsewhere, scan, err);
    return rc == ERR_CLOSED
               ? err_set(err, ERR_PRECONDITION, "%s", scan->stakes->why.text)
               : rc;
}

int group_use_disprove(void *store, const struct cluster_stakes *stakes,
                       struct err *err)
{
    struct scan scan = {.store = store, .stakes = stakes};
    struct err doubt = {{0}};
    int uploads, rc;

    CHECK(stakes->groups.len > 0);
    uploads = check_uploads(store, stakes, &doubt);
    /* Objects in the groups are the graver reason, so they are named first. */
    rc = scan_catalogue(&scan, err);
    if (rc != 0) {
        return rc;
    }
    if (uploads != 0) {
        return err_set(err, uploads, "%s", doubt.text);
    }
    return scan.was_reached ? refuse_as_reached(stakes, err)
                            : check_uploads(store, stakes, err);
}
