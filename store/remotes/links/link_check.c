#include "store/remotes/links/link_check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/wire.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/command_mend.h"
#include "store/jobs/jobs.h"
#include "store/remotes/links/link_destinations.h"
#include "store/store.h"

#define RECORD_FORMAT 1

_Static_assert(LINK_COUNT_KINDS == LINK_LOST + 2, "the record has each count");

static void link_check_encode(const struct link_check *c, struct buf *out)
{
    const uint64_t numbers[] = {c->since_ms, c->number,      c->step,
                                c->token,    c->began_ms,    c->compared_ms,
                                c->era,      c->settled_era, c->ended_ms};

    CHECK(c->stage < LINK_STAGES);
    put_u8(out, RECORD_FORMAT);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        put_u64(out, numbers[i]);
    }
    put_u8(out, (uint8_t)c->stage);
    put_u8(out, c->force);
    put_u8(out, c->and_back);
    put_u8(out, c->kind);
    for (unsigned i = 0; i <= LINK_LOST; i++) {
        if (i == LINK_HEALED) { /* release 0.3.0 reads no further */
            put_text(out, c->trouble);
        }
        put_u64(out, c->counts[i]);
        put_u64(out, c->found[i]);
    }
    put_u64(out, c->resolved_ms);
    put_u64(out, c->doubted_ms);
    put_u64(out, c->required);
    put_u64(out, c->counts[LINK_SUPERSEDED]);
    put_u64(out, c->found[LINK_SUPERSEDED]);
}

static bool decode(const void *p, size_t len, struct link_check *c)
{
    uint64_t *const numbers[] = {&c->since_ms, &c->number,      &c->step,
                                 &c->token,    &c->began_ms,    &c->compared_ms,
                                 &c->era,      &c->settled_era, &c->ended_ms};
    struct wire_reader in;
    char *trouble = NULL;

    wire_init(&in, p, len);
    if (get_u8(&in) != RECORD_FORMAT) {
        return false;
    }
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        *numbers[i] = get_u64(&in);
    }
    c->stage = (enum link_stage)get_u8(&in);
    c->force = get_u8(&in) != 0;
    c->and_back = get_u8(&in) != 0;
    c->kind = get_u8(&in);
    for (unsigned i = 0; i <= LINK_LOST; i++) {
        if (i == LINK_HEALED) {
            trouble = get_text(&in, META_OWED_TROUBLE_MAX);
        }
        c->counts[i] = in.left > 0 ? get_u64(&in) : 0;
        c->found[i] = in.left > 0 ? get_u64(&in) : 0;
    }
    c->resolved_ms = in.left > 0 ? get_u64(&in) : 0;
    c->doubted_ms = in.left > 0 ? get_u64(&in) : 0;
    c->required = in.left > 0 ? get_u64(&in) : 0;
    c->counts[LINK_SUPERSEDED] = in.left > 0 ? get_u64(&in) : 0;
    c->found[LINK_SUPERSEDED] = in.left > 0 ? get_u64(&in) : 0;
    snprintf(c->trouble, sizeof c->trouble, "%s",
             trouble != NULL ? trouble : "");
    free(trouble);
    return wire_ok(&in) && c->stage < LINK_STAGES;
}

/* An era is the time of a restore, so one before the link does not count. */
void link_check_decode(const void *p, size_t len, uint64_t since_ms,
                       struct link_check *out)
{
    if (len == 0 || !decode(p, len, out) || out->since_ms != since_ms) {
        *out = (struct link_check){
            .since_ms = since_ms, .era = since_ms, .settled_era = since_ms};
    }
}

int link_check_get(struct store *store, const char *bucket, uint64_t since_ms,
                   struct link_check *out, struct err *err)
{
    struct buf value = {0};
    int rc =
        meta_record_get(store->meta, bucket, META_RECORD_CHECK, &value, err);

    if (rc == 0) {
        link_check_decode(value.data, value.len, since_ms, out);
    }
    buf_free(&value);
    return rc;
}

uint64_t link_check_unmended(const struct link_check *c)
{
    return c->found[LINK_DIFFERENT] + c->found[LINK_WITHHELD] +
           c->found[LINK_LOST];
}

static int change(struct store *store, const char *bucket,
                  int (*fn)(void *arg, const struct buf *old, struct buf *out,
                            struct err *err),
                  void *arg, struct err *err)
{
    const struct meta_record_change c = {
        .bucket = bucket, .kind = META_RECORD_CHECK, .change = fn, .arg = arg};

    return meta_record_change(store->meta, &c, err);
}

struct start {
    const struct link_check_order *order;
    uint64_t era;
    struct link_check state;
};

static int start(void *arg, const struct buf *old, struct buf *out,
                 struct err *err)
{
    struct start *s = arg;
    const struct link_check_order *o = s->order;
    struct link_check *c = &s->state;

    (void)err;
    link_check_decode(old->data, old->len, o->since_ms, c);
    if (o->token == 0 || o->token != c->token) {
        /* The other side's order adds to a check that is running. */
        bool joins = o->token != 0 && c->stage != LINK_IDLE;
        uint64_t sent = joins ? c->counts[LINK_SENT] : 0;
        c->force = o->force || (joins && c->force);
        c->and_back = o->and_back || (joins && c->and_back) || s->era > c->era;
        c->token = o->token != 0 ? o->token : c->token;
        c->began_ms = joins ? c->began_ms : clock_real_ms();
        c->era = s->era > c->era ? s->era : c->era;
        if (o->force) { /* it resolves all erasures again */
            c->resolved_ms = c->doubted_ms = 0;
        }
        c->number++;
        c->step++;
        c->stage = LINK_COMPARING;
        c->trouble[0] = '\0';
        memset(c->counts, 0, sizeof c->counts);
        c->counts[LINK_SENT] = sent;
    }
    link_check_encode(c, out);
    return 0;
}

int link_check_start(struct store *store, const struct link_check_order *o,
                     struct link_check *out, struct err *err)
{
    struct start s = {.order = o, .era = meta_point_now(store->meta, 0).era};
    int rc = o->token != 0
                 ? link_check_get(store, o->bucket, o->since_ms, &s.state, err)
                 : 0;

    if (rc == 0 && (o->token == 0 || o->token != s.state.token)) {
        rc = change(store, o->bucket, start, &s, err);
        job_wake(o->by_job ? NULL : jobs_find(store->jobs, "link_checks"));
    }
    if (rc == 0 && out != NULL) {
        *out = s.state;
    }
    return rc;
}

static int require(void *since_ms, const struct buf *old, struct buf *out,
                   struct err *err)
{
    struct link_check c;

    (void)err;
    link_check_decode(old->data, old->len, *(const uint64_t *)since_ms, &c);
    c.required = c.number + 1;
    c.step++;
    link_check_encode(&c, out);
    return 0;
}

int link_check_require(struct store *store, const char *bucket,
                       uint64_t since_ms, bool receives, struct err *err)
{
    bool empty = false;
    int rc = meta_bucket_is_empty(store->meta, bucket, &empty, err);

    if (rc != 0 || (empty && !receives)) {
        return rc;
    }
    return change(store, bucket, require, &since_ms, err);
}

int link_check_set_replaced(struct store *store, const char *bucket,
                            uint64_t since_ms, bool is_replaced,
                            struct err *err)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket b = {};
    [[gnu::cleanup(buf_free)]] struct buf value = {};
    const struct meta_config *c = &b.config[META_CONFIG_REPLICATION];
    struct buf command = {};
    int rc = meta_bucket_get(store->meta, bucket, &b, err);

    if (rc != 0 || c->len == 0 || command_link_since(c->value) != since_ms ||
        meta_format(store->meta) < LINK_FLAGS_FORMAT) {
        return rc;
    }
    buf_append(&value, c->value, c->len);
    command_link_set_flags(value.data,
                           (command_link_flags(c->value) & LINK_EXPIRY) |
                               (is_replaced ? LINK_REPLACED : 0));
    meta_config_rewrite(&command, &b, META_CONFIG_REPLICATION,
                        bytes_of_buf(&value));
    return propose_and_free(store->meta, &command, err);
}

int link_check_new_link(struct store *store, const char *bucket,
                        uint64_t since_ms, bool back, struct err *err)
{
    const struct link_check_order order = {
        .bucket = bucket, .since_ms = since_ms, .and_back = !back};
    bool needed = false;
    int rc = back ? 0 : link_was_linked(store, bucket, &needed, err);

    if (rc == 0 && !needed) {
        rc = meta_has_erasures(store->meta, bucket, &needed, err);
    }
    return needed ? link_check_start(store, &order, NULL, err) : rc;
}

static int save(void *arg, const struct buf *old, struct buf *out,
                struct err *err)
{
    struct link_check next = *(const struct link_check *)arg, stored;

    link_check_decode(old->data, old->len, next.since_ms, &stored);
    if (stored.step != next.step++) {
        return err_set(err, ERR_PRECONDITION, "another check was started");
    }
    link_check_encode(&next, out);
    return 0;
}

int link_check_save(struct store *store, const char *bucket,
                    struct link_check *c, struct err *err)
{
    int rc = change(store, bucket, save, c, err);

    c->step += rc == 0;
    return rc;
}
