/* member_world.h: three members of one catalogue, in one process, over real
 * TLS on loopback.
 *
 * Include cmocka.h first. Threads: one, but any may propose and read.
 */
#ifndef GODWIT_TESTS_MEMBER_WORLD_H
#define GODWIT_TESTS_MEMBER_WORLD_H

#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "meta/meta.h"
#include "meta/tables/erasures/meta_erase.h"
#include "tests/lib/commands.h"
#include "tests/lib/held_address.h"
#include "tests/lib/net_world.h"
#include "tests/lib/temp_dir.h"

#define MEMBERS 3
#define MIB (1u << 20)

struct member {
    char *dir, *address;
    struct net *net;
    struct meta *meta;
    struct meta_witness witnessed;
    bool joins; /* even if it is the first */
};

struct world {
    struct net_world w;
    char *dir;
    struct meta_options bounds;         /* of the members' logs */
    struct member members[MEMBERS + 1]; /* from 1 */
};

static void start(struct world *w, uint32_t id)
{
    struct member *mb = &w->members[id];
    struct meta_options o = w->bounds;
    struct err err = {{0}};

    if (mb->address == NULL) {
        mb->address = mem_strdup(held_address());
    }
    mb->net = net_world_net(&w->w, id, mb->address);
    o.dir = mb->dir;
    o.server = id;
    o.join = id != 1 || mb->joins;
    o.log_segment_bytes = o.log_segment_bytes != 0 ? o.log_segment_bytes : MIB;
    o.witnessed[0] = mb->witnessed;
    o.net = mb->net;
    o.address = mb->address;
    if (meta_open(&o, &mb->meta, &err) != 0) {
        fail_msg("open %u: %s", id, err.text);
    }
    net_start(mb->net);
    for (uint32_t i = 1; i <= MEMBERS; i++) {
        if (w->members[i].address != NULL && i != id) {
            net_peer(mb->net, i, w->members[i].address);
            if (w->members[i].net != NULL) {
                net_peer(w->members[i].net, id, mb->address);
            }
        }
    }
}

static void stop(struct world *w, uint32_t id)
{
    struct member *mb = &w->members[id];

    if (mb->net != NULL) {
        net_stop(mb->net);
        meta_close(mb->meta);
        net_close(mb->net);
        mb->net = NULL;
        mb->meta = NULL;
    }
}

static void quiet(const char *line, void *arg)
{
    (void)arg;
    if (getenv("GODWIT_TEST_LOG") != NULL) {
        fputs(line, stderr);
    }
}

/* The member that leads now; 0: none. */
static uint32_t leader(struct world *w)
{
    for (uint32_t i = 1; i <= MEMBERS; i++) {
        struct meta_stats s;
        if (w->members[i].meta != NULL) {
            meta_stats(w->members[i].meta, &s);
            if (s.leader && meta_barrier(w->members[i].meta, NULL) == 0) {
                return i;
            }
        }
    }
    return 0;
}

static uint32_t await_leader(struct world *w)
{
    uint32_t id;

    for (int i = 0; i < 3000; i++) {
        if ((id = leader(w)) != 0) {
            return id;
        }
        clock_sleep_ms(10);
    }
    fail_msg("no leader");
    return 0;
}

static void change(struct world *w, uint32_t server, enum meta_role role)
{
    struct err err = {{0}};
    int rc = ERR_UNAVAILABLE;

    for (int i = 0; i < 500 && rc != 0; i++) {
        uint32_t l = await_leader(w);
        rc = meta_member_change(w->members[l].meta, server,
                                w->members[server].address, role, false, &err);
        if (rc != 0) {
            clock_sleep_ms(20);
        }
    }
    if (rc != 0) {
        fail_msg("server %u to role %d: %s", server, role, err.text);
    }
}

static int make_world(void **state, struct meta_options bounds)
{
    struct world *w = mem_alloc(sizeof *w);

    w->bounds = bounds;
    log_capture(quiet, NULL);
    net_world_make(&w->w, 3);
    w->dir = temp_dir_new();
    for (uint32_t i = 1; i <= MEMBERS; i++) {
        w->members[i].dir = mem_printf("%s/%u", w->dir, i);
        start(w, i);
    }
    for (uint32_t i = 2; i <= MEMBERS; i++) {
        change(w, i, META_SPARE);
        change(w, i, META_VOTER);
    }
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;

    for (uint32_t i = 1; i <= MEMBERS; i++) {
        stop(w, i);
        free(w->members[i].dir);
        free(w->members[i].address);
    }
    temp_dir_free(w->dir);
    net_world_free(&w->w);
    free(w);
    return 0;
}

static int make_bucket(struct world *w, uint32_t by, const char *name,
                       struct err *err)
{
    struct buf command = {0};
    int rc;

    COMMAND(&command, BUCKET_CREATE, .bucket = bytes_of(name),
            .owner = bytes_of("root"), .time_ms = 1000);
    rc = meta_propose_wait(w->members[by].meta, &command, NULL, err);
    buf_free(&command);
    return rc;
}

static int see_bucket(struct world *w, uint32_t on, const char *name)
{
    struct meta_bucket b = {.owner = NULL};
    int rc = meta_bucket_get(w->members[on].meta, name, &b, NULL);

    if (rc == 0) {
        meta_bucket_free(&b);
    }
    return rc;
}

/* A write, again while there is no leader. */
static void must_make(struct world *w, uint32_t by, const char *name)
{
    struct err err = {{0}};
    int rc = ERR_UNAVAILABLE;

    for (int i = 0; i < 100 && rc != 0 && rc != ERR_BUCKET_EXISTS; i++) {
        rc = make_bucket(w, by, name, &err);
    }
    if (rc != 0 && rc != ERR_BUCKET_EXISTS) {
        fail_msg("bucket %s by %u: %s", name, by, err.text);
    }
}

/* Through @by; must go well. */
static void ask(struct world *w, uint32_t by, struct buf *command,
                struct meta_proposal *p)
{
    struct err err = {{0}};
    int rc = ERR_UNAVAILABLE;

    for (int i = 0; i < 100 && rc == ERR_UNAVAILABLE; i++) {
        rc = meta_propose_wait(w->members[by].meta, command, p, &err);
    }
    if (rc != 0) {
        fail_msg("by %u: %s", by, err.text);
    }
    buf_clear(command);
}

/* Wait until @on shows the bucket. */
static void must_see(struct world *w, uint32_t on, const char *name)
{
    uint64_t end_ms = clock_mono_ms() + 300000;
    int rc = ERR_UNAVAILABLE;

    while (rc == ERR_UNAVAILABLE && clock_mono_ms() < end_ms) {
        rc = see_bucket(w, on, name);
    }
    assert_int_equal(rc, 0);
}

static void put_secret(struct world *w, uint32_t by, const char *secret)
{
    struct meta_content three = {.size_bytes = 3, .inline_bytes = "abc"};
    struct buf command = {0};

    must_make(w, by, "b");
    COMMAND(&command, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of("k"),
            .content = command_content(&three), .etag = bytes_of("e"),
            .attrs = bytes_of(secret), .time_ms = 100);
    ask(w, by, &command, NULL);
    buf_free(&command);
}

static void erase_it(struct world *w, uint32_t by)
{
    struct command_erase e = {BYTES("b"), META_ERASE_KEY, BYTES("k"),
                              0,          BYTES(""),      BYTES(""),
                              BYTES(""),  BYTES("")};
    struct command_erased item = {BYTES("k"), META_VERSION_NULL, 100, 3,
                                  META_ERASED_KEY};
    struct buf command = {0};

    COMMAND(&command, ERASE_BEGIN, .erase = e, .time_ms = 1);
    ask(w, by, &command, NULL);
    COMMAND(&command, ERASE_SOME, .request = 1,
            .flags = command_erase_flags(true, true),
            .items = COMMAND_LIST(&item, 1), .time_ms = 2);
    ask(w, by, &command, NULL);
    buf_free(&command);
}

static void await_clean(struct meta *m)
{
    uint64_t clean = 0, wanted = 0;

    for (int i = 0; i < 3000 && (wanted == 0 || clean < wanted); i++) {
        clock_sleep_ms(10);
        meta_erase_own(m, &clean, &wanted);
    }
    assert_true(wanted > 0 && clean >= wanted);
}

#endif
