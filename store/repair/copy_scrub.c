#include "store/repair/copy_scrub.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/wire.h"
#include "meta/damage/meta_compare.h"
#include "meta/meta.h"
#include "store/garbage/orphans.h"
#include "store/jobs/job.h"
#include "store/mirror/mirror.h"
#include "store/repair/copy_poll.h"
#include "store/repair/replace_turn.h"
#include "store/store.h"

/* A pass that waits is tried again after a time that doubles between these. */
#define RETRY_MIN_MS 1000
#define RETRY_MAX_MS 60000
/* Each attempt at a replacement costs another server a copy of its database. */
#define REPLACE_REST_TIMES 10
#define REPLACE_LOOK_MS 50
#define SAVE_BYTES \
    ((uint64_t)4 << 20) /* a shorter pass is not worth resuming */
#define PLACE_MAX (8 + ROW_SLICE_NAME_MAX)

static const struct alarm_kind differ = {
    ORPHANS_PAUSING_ALARM,
    "The servers' copies of the catalogue differ, so some answers may be "
    "wrong.",
    "Check the disks, and start the servers that are down. A copy that a "
    "majority contradicts is replaced by itself. If the alarm lasts, stop one "
    "server at a time and run godwit verify there. If most voters are sound, "
    "run godwit catalogue rejoin where the copy is wrong. Otherwise follow "
    "\"A lost write\" in the manual, which uses godwit catalogue recover."};

struct pass {
    struct copy_poll poll;
    struct buf cursor; /* empty if the pass has ended */
    /* The fetched copy whose slices have all been confirmed so far, or 0. */
    uint64_t confirms;
};

struct copy_scrub {
    struct store *store;
    struct job *job;
    uint64_t bytes_per_ms;
    char *path;             /* of the saved place */
    uint64_t unsaved_bytes; /* compared since the place was saved */
    uint64_t retry_ms, replace_rest_ms;
    struct metric *ended;
    struct pass passes[META_PARTITIONS_MAX];
};

static unsigned count_passes(const struct copy_scrub *c)
{
    return c->store->cluster != NULL ? meta_partitions(c->store->meta) : 0;
}

static bool waits(const struct pass *p)
{
    return p->cursor.len > 0;
}

static bool begins_tree(const struct pass *p)
{
    return waits(p) &&
           p->cursor.len == sizeof(uint32_t) + load_u32(p->cursor.data);
}

static void begin_at(struct pass *p, const char *tree)
{
    CHECK(!waits(p));
    put_text(&p->cursor, tree);
}

/* Returns the name of the table or index that @p is in. The caller frees it. */
static char *tree_of(const struct pass *p)
{
    struct wire_reader in;
    char *tree;

    wire_init(&in, p->cursor.data, p->cursor.len);
    tree = get_text(&in, ROW_SLICE_NAME_MAX);
    return tree != NULL ? tree : mem_strdup("");
}

/* ---- the place that a start resumes ---- */

/* The cursor's key stays out of the file, because an erasure may remove it. */
static void save_place(struct copy_scrub *c, const struct pass *p)
{
    struct buf bytes = {0};
    char *tree = tree_of(p);

    put_u32(&bytes, p->poll.partition);
    put_text(&bytes, tree);
    /* After a failure, more is compared again. */
    fs_write(c->path, bytes.data, bytes.len, 0600, NULL);
    c->unsaved_bytes = 0;
    buf_free(&bytes);
    free(tree);
}

/* A wrong place does no harm, because a whole pass follows. */
static void load_place(struct copy_scrub *c)
{
    struct buf bytes = {0};
    struct wire_reader in;
    uint32_t first;
    char *tree;

    if (fs_read(c->path, PLACE_MAX, &bytes, NULL) != 0) {
        return;
    }
    wire_init(&in, bytes.data, bytes.len);
    first = get_u32(&in);
    tree = get_text(&in, ROW_SLICE_NAME_MAX);
    for (unsigned i = first; tree != NULL && i < count_passes(c); i++) {
        begin_at(&c->passes[i], i == first ? tree : "");
    }
    free(tree);
    buf_free(&bytes);
}

/* ---- a copy that differs ---- */

static void raise_alarm(const struct pass *p, const struct copy_poll_result *r,
                        const char *outcome)
{
    char *tree = tree_of(p);

    alarm_raise(&differ, p->poll.partition,
                "In partition %u at the log index %llu, this server and server "
                "%u have different rows in \"%s\". %s.",
                p->poll.partition, (unsigned long long)r->index, r->rival, tree,
                outcome);
    free(tree);
}

static int await_replacement(struct copy_scrub *c, struct meta *partition,
                             struct err *err)
{
    uint64_t renewed_ms = clock_mono_ms();
    int rc;

    /* A pause of the job must not let the turn lapse, so this does not rest. */
    while (!meta_replace_ended(partition, &rc, err)) {
        clock_sleep_ms(REPLACE_LOOK_MS);
        if (clock_mono_ms() - renewed_ms >= REPLACE_TURN_RENEW_MS) {
            replace_turn_ask(c->store);
            renewed_ms = clock_mono_ms();
        }
    }
    return rc;
}

/* Returns true if this server's copy was replaced. */
static bool replace(struct copy_scrub *c, const struct pass *p,
                    const struct copy_poll_result *r)
{
    struct meta *partition = meta_partition(c->store->meta, p->poll.partition);
    uint64_t began_ms = clock_mono_ms();
    struct err err = {{0}};
    int rc;

    CHECK(r->verdict == COPY_OUTVOTED);
    raise_alarm(
        p, r,
        "A majority agrees with that server, and its copy is being fetched");
    if (replace_turn_ask(c->store)) {
        meta_replace_begin(partition, r->rival);
        rc = await_replacement(c, partition, &err);
        c->replace_rest_ms = (clock_mono_ms() - began_ms) * REPLACE_REST_TIMES;
    } else {
        rc = err_set(&err, ERR_BUSY, "it is not yet this server's turn");
    }
    replace_turn_end(c->store);
    if (rc != 0) {
        err_wrap(
            &err, rc,
            "A majority agrees with that server, but nothing was replaced");
        raise_alarm(p, r, err.text);
        return false;
    }
    /* The mirror's base may have been made from the wrong rows. */
    mirror_mend(c->store->mirror, p->poll.partition);
    return true;
}

/* ---- passes ---- */

static void advance(struct copy_scrub *c, struct pass *p,
                    const struct copy_poll_result *r)
{
    alarm_clear(&differ, p->poll.partition);
    buf_clear(&p->cursor);
    buf_append(&p->cursor, r->next.data, r->next.len);
    c->retry_ms = c->replace_rest_ms = 0;
    c->unsaved_bytes += r->bytes;
    if (c->unsaved_bytes >= SAVE_BYTES && begins_tree(p)) {
        save_place(c, p);
    }
    p->confirms = r->lacks_witness ? 0 : p->confirms;
    if (!waits(p) && p->confirms != 0) {
        meta_confirm_copy(meta_partition(c->store->meta, p->poll.partition),
                          p->confirms);
    }
    metric_add(c->ended, !waits(p));
    job_did(c->job, r->bytes);
    job_rest(c->job, r->bytes / c->bytes_per_ms);
}

/* Goes on until the pass ends, or must wait. If a new copy is outvoted too,
 * then something makes it differ, and another at once would not help. */
static void go_on(struct copy_scrub *c, struct pass *p)
{
    bool goes_on = true, was_replaced = false;

    while (goes_on && waits(p) && job_goes_on(c->job)) {
        struct copy_poll_result r = copy_poll_slice(&p->poll, &p->cursor);
        goes_on = r.verdict == COPY_AGREED;
        if (r.verdict == COPY_AGREED) {
            advance(c, p, &r);
        } else if (r.verdict == COPY_DISPUTED) {
            raise_alarm(p, &r, "No majority of the servers agrees on them");
        } else if (r.verdict == COPY_OUTVOTED && !was_replaced) {
            goes_on = was_replaced = replace(c, p, &r);
            p->confirms = 0;
        } else if (r.verdict == COPY_OUTVOTED) {
            raise_alarm(p, &r,
                        "This server's copy has only just been replaced");
        }
        buf_free(&r.next);
    }
}

static bool any_waits(const struct copy_scrub *c)
{
    for (unsigned i = 0; i < count_passes(c); i++) {
        if (waits(&c->passes[i])) {
            return true;
        }
    }
    return false;
}

static bool is_only_copy(struct meta *meta)
{
    struct meta_member members[META_MEMBERS_MAX];

    return meta_members(meta, members) == 1;
}

static void resume(struct copy_scrub *c, struct pass *p)
{
    struct meta *meta = c->store->meta;

    if (!waits(p)) {
        return;
    }
    if (is_only_copy(meta)) {
        alarm_clear(&differ, p->poll.partition);
        buf_free(&p->cursor);
        return;
    }
    job_begin(c->job, 0, "comparing the catalogue with the other servers'");
    go_on(c, p);
}

static void end_round(struct copy_scrub *c)
{
    if (!any_waits(c)) {
        unlink(c->path);
        c->unsaved_bytes = 0;
    }
    /* Chance keeps two servers from asking for the turn together each time. */
    c->retry_ms = smaller_u64(2 * c->retry_ms, RETRY_MAX_MS) + RETRY_MIN_MS +
                  rng_u64() % RETRY_MIN_MS;
}

struct copy_scrub *copy_scrub_new(struct store *store, struct job *job,
                                  uint64_t bytes_per_ms)
{
    struct copy_scrub *c = mem_alloc(sizeof *c);

    CHECK(bytes_per_ms > 0);
    c->store = store;
    c->job = job;
    c->bytes_per_ms = bytes_per_ms;
    c->path = mem_printf("%s/comparing", store->options->data);
    c->ended = metric_counter(
        "godwit_catalogue_comparisons_total", NULL,
        "Passes through a partition of the catalogue that have ended with this "
        "server's rows agreeing with the other servers'.");
    for (unsigned i = 0; i < count_passes(c); i++) {
        c->passes[i].poll = (struct copy_poll){.store = store, .partition = i};
    }
    load_place(c);
    return c;
}

void copy_scrub_free(struct copy_scrub *c)
{
    for (unsigned i = 0; i < count_passes(c); i++) {
        alarm_clear(&differ, i);
        buf_free(&c->passes[i].cursor);
    }
    free(c->path);
    free(c);
}

void copy_scrub_resume(struct copy_scrub *c)
{
    for (unsigned i = 0; i < count_passes(c); i++) {
        resume(c, &c->passes[i]);
    }
    end_round(c);
}

void copy_scrub_run(struct copy_scrub *c)
{
    bool has_ended[META_PARTITIONS_MAX] = {false};

    for (unsigned i = 0; i < count_passes(c); i++) {
        resume(c, &c->passes[i]);
        has_ended[i] = !waits(&c->passes[i]);
    }
    for (unsigned i = 0; i < count_passes(c); i++) {
        if (has_ended[i]) {
            begin_at(&c->passes[i], "");
            c->passes[i].confirms =
                meta_unconfirmed_copy(meta_partition(c->store->meta, i));
            resume(c, &c->passes[i]);
        }
    }
    end_round(c);
}

uint64_t copy_scrub_rest_ms(const struct copy_scrub *c)
{
    return any_waits(c) ? c->retry_ms + c->replace_rest_ms : UINT64_MAX;
}
