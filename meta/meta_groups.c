/* A catalogue in partitions: each a struct meta of its own, in DATA/meta (the
 * first) and DATA/meta/partition-N; what stands above them routes.
 *
 * A command never spans partitions. One that names several keys is proposed in
 * pieces, at once, and its answer put together.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "meta/command/partition.h"
#include "meta/meta_core.h"
#include "meta/meta_groups.h"
#include "meta/raft/raft_log.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/erasures/meta_erase.h"

#define SEGMENT_STEP (1u << 20)

/* ---- which ---- */

unsigned meta_partitions(const struct meta *m)
{
    return m->groups != NULL ? m->groups->count : 1;
}

struct meta *meta_partition(struct meta *m, unsigned i)
{
    CHECK(i < meta_partitions(m));
    return m->groups != NULL ? m->groups->group[i] : m;
}

unsigned meta_partition_number(const struct meta *m)
{
    return m->partition;
}

struct meta *meta_first(struct meta *m)
{
    return m->groups != NULL ? m->groups->group[0] : m;
}

static unsigned number_of_key(const struct meta *m, const char *bucket,
                              const char *key)
{
    return partition_of_key(bucket, strlen(bucket), key, strlen(key),
                            meta_partitions(m));
}

unsigned meta_partition_of(const struct meta *m, const char *bucket,
                           const char *key)
{
    return m->groups != NULL ? number_of_key(m, bucket, key) : 0;
}

struct meta *meta_at_key(struct meta *m, const char *bucket, const char *key)
{
    return m->groups != NULL ? m->groups->group[number_of_key(m, bucket, key)]
                             : m;
}

/* A number that somebody else may have made up. */
static struct meta *at(struct meta *m, unsigned number)
{
    return m->groups != NULL ? m->groups->group[number % m->groups->count] : m;
}

struct meta *meta_at_id(struct meta *m, uint64_t id)
{
    return at(m, partition_of_id(id));
}

struct meta *meta_at_upload(struct meta *m, const uint8_t id[META_UPLOAD_ID])
{
    return at(m, id[0]);
}

void meta_mark_upload(const struct meta *m, const char *bucket, const char *key,
                      uint8_t id[META_UPLOAD_ID])
{
    if (m->groups != NULL) {
        id[0] = (uint8_t)number_of_key(m, bucket, key);
    }
}

bool meta_together(const struct meta *m, const char *bucket, const char *key,
                   const char *other_bucket, const char *other_key)
{
    return number_of_key(m, bucket, key) ==
           number_of_key(m, other_bucket, other_key);
}

/* ---- opening and closing ---- */

char *meta_partition_dir(const char *dir, unsigned partition)
{
    return partition == 0 ? mem_strdup(dir)
                          : mem_printf("%s/partition-%u", dir, partition);
}

void meta_groups_close(struct meta *m)
{
    struct meta_groups *g = m->groups;

    for (unsigned i = 0; i < g->count; i++) {
        meta_close(g->group[i]);
    }
    CHECK(pthread_mutex_destroy(&g->shadows) == 0);
    free(g);
    m->magic = 0;
    free(m);
}

int meta_groups_open(const struct meta_options *options, struct meta **out,
                     struct err *err)
{
    unsigned count = options->partitions;
    struct meta *m = mem_alloc(sizeof *m);
    int rc = 0;

    CHECK(count <= META_PARTITIONS_MAX);
    m->magic = META_MAGIC;
    m->groups =
        mem_alloc(sizeof *m->groups + count * sizeof m->groups->group[0]);
    CHECK(pthread_mutex_init(&m->groups->shadows, NULL) == 0);
    m->groups->settled = UINT64_MAX;
    while (m->groups->count < count && rc == 0) {
        unsigned i = m->groups->count;
        struct meta_options o = *options;
        char *dir = meta_partition_dir(options->dir, i);
        o.dir = dir;
        if (o.log_segment_bytes == 0) { /* all together as one alone has */
            o.log_segment_bytes = RAFT_LOG_SEGMENT_DEFAULT / count;
            o.log_segment_bytes &= ~(uint64_t)(SEGMENT_STEP - 1);
            if (o.log_segment_bytes < SEGMENT_STEP) {
                o.log_segment_bytes = SEGMENT_STEP;
            }
        }
        rc = meta_open_group(&o, i, m->groups, &m->groups->group[i], err);
        free(dir);
        if (rc == 0) {
            m->groups->count++;
        } else {
            err_wrap(err, rc, "partition %u", i);
        }
    }
    if (rc != 0) {
        meta_groups_close(m);
        return rc;
    }
    for (unsigned i = 0; i < count; i++) {
        meta_wait_ready(m->groups->group[i]);
    }
    *out = m;
    return 0;
}

/* ---- one command, one partition ---- */

static unsigned number_of(const struct meta *m,
                          const struct command_bytes *bucket,
                          const struct command_bytes *key)
{
    return partition_of_key(bucket->p, bucket->len, key->p, key->len,
                            m->groups->count);
}

static int find(struct meta *m, const struct command *c, struct meta **out,
                struct err *err)
{
    enum command_route route = command_row((int)c->type)->route;
    const struct command_object_copy *copy = &c->as_OBJECT_COPY;
    const struct command_list *items = command_field(c, AS_ITEMS);
    const uint8_t *const *upload = command_field(c, AS_UPLOAD);
    const uint64_t *body = command_field(c, AS_BODY);

    if (route == COMMAND_TO_COPY &&
        number_of(m, &copy->src_bucket, &copy->src_key) !=
            number_of(m, &c->bucket, &c->key)) {
        return err_set(err, ERR_UNSUPPORTED,
                       "the source and the destination of the copy are "
                       "in different catalogue partitions");
    }
    if (route == COMMAND_TO_BUNDLE) {
        *out = meta_at_id(m, command_u64(&items->encoded, 0));
    } else if (c->key.p != NULL) {
        *out = at(m, number_of(m, &c->bucket, &c->key));
    } else if (upload != NULL) {
        *out = meta_at_upload(m, *upload);
    } else if (body != NULL) {
        *out = meta_at_id(m, *body);
    }
    return 0;
}

struct meta *meta_groups_route(struct meta *m, struct meta_proposal *p)
{
    struct meta *to = meta_first(m);
    struct command c;

    p->status = command_decode(p->command, p->command_len, &c, &p->err);
    if (p->status == 0) {
        p->status = find(m, &c, &to, &p->err);
    }
    if (p->status != 0) {
        meta_refuse(to, p);
        return NULL;
    }
    return to;
}

/* ---- one for each ---- */

static void piece_done(struct meta_proposal *p)
{
    latch_signal(p->owner);
}

int meta_pieces_propose(struct meta *m, struct meta_piece *pieces,
                        struct err *err)
{
    struct latch latch;
    uint64_t asked = 0;

    latch_init(&latch);
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct meta_proposal *p = &pieces[i].proposal;
        if (pieces[i].command.len > 0) {
            p->command = pieces[i].command.data;
            p->command_len = pieces[i].command.len;
            p->done = piece_done;
            p->owner = &latch;
            asked++;
            meta_propose(meta_partition(m, i), p);
        }
    }
    meta_await(&latch, asked); /* the log answers or the process ends */
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        const struct meta_proposal *p = &pieces[i].proposal;
        if (pieces[i].command.len > 0 && p->status != 0) {
            return err_set(err, p->status, "%s", p->err.text);
        }
    }
    return 0;
}

struct meta_piece *meta_pieces_new(const struct meta *m)
{
    return mem_calloc(meta_partitions(m), sizeof(struct meta_piece));
}

void meta_pieces_free(const struct meta *m, struct meta_piece *pieces)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        buf_free(&pieces[i].command);
        free(pieces[i].proposal.codes);
    }
    free(pieces);
}

int meta_pieces_finish(struct meta *m, struct meta_piece *pieces,
                       struct err *err)
{
    int rc = meta_pieces_propose(m, pieces, err);

    meta_pieces_free(m, pieces);
    return rc;
}

/* ---- many keys ---- */

/* Of OBJECTS_DELETE: what became of each key. A partition that did not answer
 * is told of with each of its keys. */
static void join_codes(const struct meta *m, size_t count, const uint16_t *of,
                       const struct meta_piece *pieces,
                       struct meta_proposal *out)
{
    uint32_t *next = mem_calloc(m->groups->count, sizeof *next);

    for (size_t i = 0; i < count; i++) {
        const struct meta_proposal *p = &pieces[of[i]].proposal;
        uint32_t n = next[of[i]]++;
        out->codes[i] = p->status != 0 ? (uint8_t)p->status : p->codes[n];
        if (out->markers != NULL) {
            out->markers[i] =
                p->version == META_VERSION_NULL ? p->version : p->version + n;
        }
    }
    free(next);
}

static int propose_items(struct meta *m, const struct command *c,
                         struct meta_proposal *p, struct err *err)
{
    struct meta_piece *pieces = meta_pieces_new(m);
    const struct command_list *items = command_field(c, AS_ITEMS);
    uint16_t *of = command_place_items(
        items, c->bucket.p != NULL ? &c->bucket : NULL, m->groups->count);
    bool codes = p != NULL && p->codes != NULL;
    bool any = false;
    int rc;

    for (size_t i = 0; i < items->count; i++) {
        struct meta_piece *piece = &pieces[of[i]];
        if (piece->command.len == 0) {
            command_select(&piece->command, c, of, of[i]);
            piece->proposal.codes = codes ? mem_alloc(META_DELETE_MAX) : NULL;
        }
    }
    rc = meta_pieces_propose(m, pieces, err);
    for (size_t i = 0; i < items->count; i++) {
        any = any || pieces[of[i]].proposal.status == 0;
    }
    if (codes && any) {
        join_codes(m, items->count, of, pieces, p);
        rc = 0;
    }
    free(of);
    meta_pieces_free(m, pieces);
    return rc;
}

/* ---- the time ---- */

/* It is decided in the first partition; the others, which know of no servers,
 * take what they are told, so none is ahead of it. */
static int propose_time(struct meta *m, const struct buf *command,
                        const struct command *c, struct err *err)
{
    struct meta_piece *pieces;
    struct command_clock time = {0};
    struct meta_stats stats;
    int rc = meta_propose_wait(meta_first(m), command, NULL, err);

    if (rc != 0) {
        return rc;
    }
    meta_stats(meta_first(m), &stats);
    time.time_ms = stats.clock_ms;
    pieces = meta_pieces_new(m);
    for (unsigned i = 1; i < m->groups->count; i++) {
        command_encode(&pieces[i].command, c->type,
                       &(struct command_clock_vote){COMMAND_LIST(&time, 1)});
        if (c->more.keeps_ages) {
            command_add_more(&pieces[i].command, 0,
                             &(struct command_more){.keeps_ages = true});
        }
    }
    return meta_pieces_finish(m, pieces, err);
}

/* ---- what all are told, too ---- */

static int propose_others(struct meta *m, const struct buf *command,
                          struct err *err)
{
    struct meta_piece *pieces = meta_pieces_new(m);

    for (unsigned i = 1; i < m->groups->count; i++) {
        buf_append(&pieces[i].command, command->data, command->len);
    }
    return meta_pieces_finish(m, pieces, err);
}

/* To all partitions, the first one (@first_first) before or after the others.
 * INVARIANT: an event's target that the first partition has is in all. */
static int propose_to_all(struct meta *m, const struct buf *command,
                          bool first_first, struct meta_proposal *p,
                          struct err *err)
{
    int rc = first_first ? 0 : propose_others(m, command, err);

    if (rc == 0) {
        rc = meta_propose_wait(meta_first(m), command, p, err);
    }
    return rc == 0 && first_first ? propose_others(m, command, err) : rc;
}

/* A device is what the first partition says. The answer waits until the others
 * take nothing more from the number that it had. If who asks dies in between,
 * the gateways refuse it all the same, but what they had let in may still land.
 */
static int propose_device(struct meta *m, const struct buf *command,
                          struct meta_proposal *p, struct err *err)
{
    struct meta_proposal own = {0};
    struct buf end = {0};
    int rc = meta_propose_wait(meta_first(m), command, &own, err);

    if (rc == 0 && own.version != 0) {
        COMMAND(&end, DEVICE_END, .number = own.version);
        rc = propose_others(m, &end, err);
        buf_free(&end);
    }
    if (p != NULL) {
        p->body = own.body;
        p->version = own.version;
    }
    return rc;
}

/* ---- erasures ---- */

/* The answer waits until each partition has said what was there. If who asks
 * dies in between, the eraser has them say it. */
static int propose_begin(struct meta *m, const struct buf *command,
                         const struct command_erase *e, struct meta_proposal *p,
                         struct err *err)
{
    struct meta_proposal own = {0};
    int rc = meta_propose_wait(meta_first(m), command, &own, err);

    if (rc == 0 && e->version != 0) {
        struct buf place = {0};
        COMMAND(&place, ERASE_PLACE, .bucket = e->bucket, .request = own.body);
        rc = propose_others(m, &place, err);
        buf_free(&place);
    }
    if (p != NULL) {
        p->body = own.body;
    }
    return rc;
}

/* A pass: the first partition is asked last, since it ends the request when
 * nothing stayed in any. */
static int propose_pass(struct meta *m, const struct command_erase_some *c,
                        struct err *err)
{
    struct meta_piece *pieces;
    struct meta_erase e = {.id = 0};
    struct buf own = {0};
    struct command_bytes bucket;
    uint16_t *of;
    bool kept = false;
    int rc = meta_erase_get(meta_first(m), c->request, &e, err);

    if (rc != 0) {
        return rc;
    }
    bucket = bytes_of(e.bucket);
    of = command_place_items(&c->items, &bucket, m->groups->count);
    pieces = meta_pieces_new(m);
    if (e.state != META_ERASE_RUNNING && e.state != META_ERASE_BLOCKED) {
        rc = err_set(err, ERR_PRECONDITION,
                     "the erasure has already finished or was cancelled");
    }
    for (unsigned i = 1; i < m->groups->count && rc == 0; i++) {
        command_erase_share(&pieces[i].command, c, e.bucket, of, i, false);
    }
    if (rc == 0) {
        rc = meta_pieces_propose(m, pieces, err);
    }
    for (unsigned i = 1; i < m->groups->count; i++) {
        kept = kept || pieces[i].proposal.body > 0;
    }
    if (rc == 0) {
        command_erase_share(&own, c, e.bucket, of, 0, kept);
        rc = meta_propose_wait(meta_first(m), &own, NULL, err);
    }
    buf_free(&own);
    meta_pieces_free(m, pieces);
    meta_erase_free(&e);
    free(of);
    return rc;
}

/* ---- commands for several ---- */

bool meta_groups_span(const void *command, size_t len)
{
    return command_row(command_peek(command, len))->route >= COMMAND_TO_SPLIT;
}

static int propose_as(struct meta *m, const struct buf *command,
                      const struct command *c, struct meta_proposal *p,
                      struct err *err)
{
    switch (command_row((int)c->type)->route) {
        case COMMAND_TO_ALL:
            return propose_to_all(m, command, true, p, err);
        case COMMAND_TO_FIRST_LAST:
            return propose_to_all(m, command, false, p, err);
        case COMMAND_TO_OTHERS:
            return propose_others(m, command, err);
        case COMMAND_TO_SHADOWS:
            return meta_shadow_propose(m, command, p, err);
        case COMMAND_TO_CLOCK:
            return propose_time(m, command, c, err);
        case COMMAND_TO_DEVICE:
            return propose_device(m, command, p, err);
        case COMMAND_TO_ERASURE:
            return propose_begin(m, command, &c->as_ERASE_BEGIN.erase, p, err);
        case COMMAND_TO_PASS:
            return propose_pass(m, &c->as_ERASE_SOME, err);
        default:
            return propose_items(m, c, p, err);
    }
}

int meta_groups_propose(struct meta *m, const struct buf *command,
                        struct meta_proposal *p, struct err *err)
{
    struct command c;
    struct err own = {{0}};
    int rc = command_decode(command->data, command->len, &c, &own);

    if (rc == 0) {
        rc = propose_as(m, command, &c, p, &own);
    }
    if (p != NULL) {
        p->status = rc;
        p->err = own;
    }
    return rc == 0 ? 0 : err_set(err, rc, "%s", own.text);
}
