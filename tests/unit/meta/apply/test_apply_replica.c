/* test_apply_replica.c: versions that several sites share.
 *
 * Goal: sites that are linked to each other end with the same versions in the
 * same order, with the same tags, whatever their clocks say and however often
 * and late a request arrives. What was removed never returns.
 * Method: a database in memory for each site. A small sender turns owed rows
 * into the commands that the gateway would propose.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "meta/format.h"
#include "meta/tables/moves/command_move.h"
#include "meta/tables/replication/command_link.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"
#include "tests/lib/sweep.h"

#define SITES_MAX 3
#define DAY_MS ((uint64_t)86400000)
#define COLUMNS "key, seq, modified, etag, flags, tags"
#define ALL                                                      \
    "(SELECT " COLUMNS " FROM version UNION ALL SELECT " COLUMNS \
    " FROM history)"
#define VERSIONS "SELECT count(*) FROM " ALL

static uint64_t site_id(unsigned i)
{
    return 10 + i;
}

static void begin(struct base *b)
{
    const struct command_remote r = {BYTES("dr"),   BYTES("https://x"),
                                     BYTES("r"),    BYTES("key"),
                                     bytes_of("s"), BYTES("")};
    struct command_more locked = {.locked = true};
    struct buf value = {0};

    base_init(b);
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    command_add_more(&b->command, 0, &locked);
    assert_int_equal(go(b), 0);
    command_remote_put(&b->command, &r, NULL, 1);
    assert_int_equal(go(b), 0);
    command_link_begin(&value, "dr");
    buf_str(&value, "<x/>");
    COMMAND(&b->command, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_REPLICATION, .value = bytes_of_buf(&value));
    assert_int_equal(go(b), 0);
    buf_free(&value);
}

static void encode_put(struct buf *out, const char *key, const char *etag,
                       uint64_t time_ms, const struct command_more *more)
{
    struct meta_content c = {.size_bytes = 3, .inline_bytes = "abc"};

    COMMAND(out, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of(key),
            .content = command_content(&c), .etag = bytes_of(etag),
            .attrs = bytes_of("at"), .time_ms = time_ms);
    if (more != NULL) {
        command_add_more(out, 0, more);
    }
}

static void encode_delete(struct buf *out, const char *key, uint64_t time_ms,
                          const struct command_more *more)
{
    COMMAND(out, OBJECT_DELETE, .bucket = bytes_of("b"), .key = bytes_of(key),
            .time_ms = time_ms);
    if (more != NULL) {
        command_add_more(out, 0, more);
    }
}

/* The version @origin of site 1, as site 0 gets it. */
static struct command_more of_other(uint64_t origin, uint64_t ms, uint8_t how)
{
    return (struct command_more){.replica = {.site = site_id(1),
                                             .origin = origin,
                                             .modified_ms = ms,
                                             .here = site_id(0),
                                             .how = how}};
}

static int arrive(struct base *b, const char *etag, uint64_t origin,
                  uint64_t ms)
{
    struct command_more more = of_other(origin, ms, 0);

    encode_put(&b->command, "k", etag, 1, &more);
    return go(b);
}

static int remove_there(struct base *b, uint64_t origin, uint64_t ms)
{
    struct command_more more = of_other(origin, ms, REPLICA_REMOVE);

    encode_delete(&b->command, "k", 1, &more);
    return go(b);
}

static void put_here(struct base *b, const char *etag, uint64_t ms)
{
    encode_put(&b->command, "k", etag, ms, NULL);
    assert_int_equal(go(b), 0);
}

/* Returns the first column of the first row, or "". Free it. */
static char *text(struct base *b, const char *sql)
{
    sqlite3_stmt *s;
    char *out;

    assert_int_equal(sqlite3_prepare_v2(b->db.sqlite, sql, -1, &s, NULL),
                     SQLITE_OK);
    out = mem_strdup(sqlite3_step(s) == SQLITE_ROW &&
                             sqlite3_column_text(s, 0) != NULL
                         ? (const char *)sqlite3_column_text(s, 0)
                         : "");
    sqlite3_finalize(s);
    return out;
}

static void assert_order(struct base *b, const char *etags)
{
    char *found =
        text(b, "SELECT group_concat(etag, '') FROM (SELECT etag FROM " ALL
                " ORDER BY seq)");

    assert_string_equal(found, etags);
    free(found);
}

/* ---- one site ---- */

static void a_replica_goes_where_its_time_belongs(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    put_here(&b, "b", 200);
    put_here(&b, "d", 400);
    assert_int_equal(arrive(&b, "c", 7, 300), 0);
    assert_int_equal(arrive(&b, "a", 6, 100), 0);
    assert_order(&b, "abcd");
    assert_int_equal(number(&b, "SELECT modified FROM version"), 400);
    assert_int_equal(arrive(&b, "e", 8, 400), 0); /* its site is the higher */
    put_here(&b, "f", 50);                        /* by a slow clock */
    assert_order(&b, "abcdef");
    assert_int_equal(number(&b, "SELECT modified FROM version"), 401);
    base_close(&b);
}

static void no_replica_is_refused_for_lack_of_a_number(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    put_here(&b, "a", 1000);
    put_here(&b, "z", 9000);
    for (uint64_t i = 0; i < 100; i++) { /* each goes before the last */
        assert_int_equal(arrive(&b, "m", 500 - i, 5000 - i), 0);
    }
    assert_int_equal(number(&b, VERSIONS), 102);
    assert_int_equal(number(&b, "SELECT modified FROM version"), 9000);
    base_close(&b);
}

static void what_was_removed_never_arrives_again(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    assert_int_equal(arrive(&b, "a", 6, 100), 0);
    assert_int_equal(arrive(&b, "a", 6, 100), ERR_EXISTS);
    assert_int_equal(remove_there(&b, 6, 100), 0);
    assert_int_equal(b.body, 1);
    assert_int_equal(arrive(&b, "a", 6, 100), ERR_EXISTS);
    assert_int_equal(remove_there(&b, 7, 200), 0); /* overtook its version */
    assert_int_equal(b.body, 0);
    assert_int_equal(arrive(&b, "b", 7, 200), ERR_EXISTS);
    assert_int_equal(number(&b, VERSIONS), 0);
    base_close(&b);
}

static void removals_are_forgotten_after_a_week(void **state)
{
    struct command_clock vote = {1, 9 * DAY_MS};
    struct base b;

    (void)state;
    begin(&b);
    assert_int_equal(remove_there(&b, 6, 100), 0);
    assert_int_equal(arrive(&b, "a", 7, 200), 0);
    COMMAND(&b.command, CLOCK_VOTE, .votes = COMMAND_LIST(&vote, 1));
    assert_int_equal(go(&b), 0);
    assert_int_equal(remove_there(&b, 8, 300), 0);
    assert_int_equal(number(&b, "SELECT sum(origin) FROM replica"), 7 + 8);
    base_close(&b);
}

static void an_expiry_hides_no_later_write_of_another_site(void **state)
{
    struct command_expiry expiry = {BYTES("k"), META_VERSION_CURRENT, 200, 3,
                                    0};
    struct base b;

    (void)state;
    begin(&b);
    put_here(&b, "b", 200);
    COMMAND(&b.command, EXPIRE, .bucket = bytes_of("b"),
            .items = COMMAND_LIST(&expiry, 1), .time_ms = 900);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM owed"), 1);
    assert_int_equal(arrive(&b, "a", 6, 100), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM version"), 0);
    assert_int_equal(arrive(&b, "c", 7, 300), 0);
    assert_int_equal(number(&b, "SELECT modified FROM version"), 300);
    base_close(&b);
}

static void only_an_expiry_with_replicas_queues_a_removal(void **state)
{
    (void)state;
    for (int with_replicas = 0; with_replicas < 2; with_replicas++) {
        struct command_expiry items[] = {
            {BYTES("k"), META_VERSION_CURRENT, 200, 3, 0},
            {BYTES("k"), 0, 200, 3, 0}};
        struct base b;

        begin(&b);
        put_here(&b, "b", 200);
        items[1].version = number(&b, "SELECT seq FROM version");
        COMMAND(&b.command, EXPIRE, .bucket = bytes_of("b"),
                .items = COMMAND_LIST(items, 2), .time_ms = 900);
        command_add_more(
            &b.command, 0,
            &(struct command_more){.with_replicas = with_replicas});
        assert_int_equal(go(&b), 0);
        assert_int_equal(number(&b, "SELECT count(*) FROM owed"),
                         with_replicas);
        assert_int_equal(number(&b, "SELECT total(what >> 60) FROM owed"),
                         with_replicas);
        base_close(&b);
    }
}

static int retain(struct base *b, enum meta_lock_mode lock, uint64_t until_ms)
{
    struct command_more more = of_other(6, 100, 0);

    more.lock = lock;
    more.retain_ms = until_ms;
    command_object_set(&b->command, COMMAND_OBJECT_RETAIN, "b", "k", &more, 1);
    return go(b);
}

static void another_site_cannot_weaken_a_retention(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    assert_int_equal(arrive(&b, "a", 6, 100), 0);
    assert_int_equal(retain(&b, META_LOCK_GOVERNANCE, 5000), 0);
    assert_int_equal(retain(&b, META_LOCK_GOVERNANCE, 4000), 0);
    assert_int_equal(number(&b, "SELECT retain FROM version"), 5000);
    assert_int_equal(retain(&b, META_LOCK_COMPLIANCE, 3000), 0);
    assert_int_equal(number(&b, "SELECT flags >> 16 FROM version"), 5000);
    assert_int_equal(retain(&b, META_LOCK_GOVERNANCE, 6000), 0);
    assert_int_equal(number(&b, "SELECT flags >> 16 FROM version"), 6000);
    assert_int_equal(number(&b, "SELECT retain + lock FROM version"),
                     3000 + META_LOCK_COMPLIANCE);
    assert_int_equal(remove_there(&b, 6, 100), ERR_RETAINED);
    base_close(&b);
}

static void a_bucket_without_versions_takes_no_replica(void **state)
{
    struct command_more marker = of_other(7, 200, REPLICA_MARKER);
    struct base b;

    (void)state;
    base_init(&b);
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    put_here(&b, "a", 50);
    assert_int_equal(arrive(&b, "b", 6, 100), ERR_BUCKET_STATE);
    encode_delete(&b.command, "k", 1, &marker);
    assert_int_equal(go(&b), ERR_BUCKET_STATE);
    assert_order(&b, "a");
    base_close(&b);
}

static void it_waits_for_all_servers_to_know_it(void **state)
{
    struct command_more more = of_other(6, 100, 0);
    struct buf bytes = {0};
    struct command c;

    (void)state;
    encode_put(&bytes, "k", "a", 1, &more);
    assert_int_equal(command_decode(bytes.data, bytes.len, &c, NULL), 0);
    assert_int_equal(c.format, 7);
    buf_free(&bytes);
}

/* ---- ids ---- */

#define UUID "3f1c9a52-07be-4d6a-9c41-5d2e8b7a6f10"
#define OPAQUE "3/L4kqtJlcpXroDTDmJ+rmSpXd3dIbrHY"

static uint64_t name_of(const char *id)
{
    return version_name_of(id, strlen(id));
}

static int arrive_as(struct base *b, uint64_t site, const char *id,
                     const char *etag, uint64_t ms)
{
    struct command_more more = of_other(name_of(id), ms, 0);

    more.replica.site = site;
    more.replica.id = id;
    more.replica.id_len = strlen(id);
    encode_put(&b->command, "k", etag, 1, &more);
    return go(b);
}

static int move_in(struct base *b, const char *id, const char *etag,
                   uint64_t ms)
{
    return arrive_as(b, REPLICA_SITE_FOREIGN, id, etag, ms);
}

static void remove_here(struct base *b, uint64_t name)
{
    struct command_more more = {.version = name};

    encode_delete(&b->command, "k", 1, &more);
    assert_int_equal(go(b), 0);
}

static void set_versioning(struct base *b, uint8_t state)
{
    COMMAND(&b->command, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_VERSIONING, .value = bytes_at(&state, 1));
    assert_int_equal(go(b), 0);
}

static void foreign_versions_keep_ids_times_and_order(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    put_here(&b, "d", 900);
    assert_int_equal(move_in(&b, UUID, "a", 100), 0);
    assert_int_equal(b.version, name_of(UUID));
    assert_int_equal(move_in(&b, OPAQUE, "b", 100), 0);
    assert_int_equal(move_in(&b, "null", "c", 100), 0);
    assert_order(&b, "abcd");
    assert_int_equal(move_in(&b, UUID, "x", 101), ERR_EXISTS);
    assert_int_equal(
        number(&b, "SELECT modified FROM history WHERE id = '" UUID "'"), 100);
    remove_here(&b, name_of(OPAQUE));
    assert_int_equal(move_in(&b, OPAQUE, "b", 100), ERR_EXISTS);
    remove_here(&b, number(&b, "SELECT min(seq) FROM history")); /* no id */
    assert_order(&b, "acd");
    base_close(&b);
}

static void a_foreign_null_version_replaces_only_an_older_one(void **state)
{
    (void)state;
    for (uint8_t versioning = 0; versioning < 3; versioning++) {
        struct base b;
        base_init(&b);
        COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("b"),
                .owner = bytes_of("me"), .time_ms = 1);
        assert_int_equal(go(&b), 0);
        put_here(&b, "a", 200);
        if (versioning != 0) {
            set_versioning(&b, versioning);
        }
        assert_int_equal(move_in(&b, "null", "x", 100), ERR_EXISTS);
        assert_int_equal(move_in(&b, "null", "b", 300), 0);
        assert_order(&b, "b");
        assert_int_equal(move_in(&b, UUID, "d", 500),
                         versioning != 0 ? 0 : ERR_BUCKET_STATE);
        assert_int_equal(move_in(&b, "null", "c", 400), 0);
        assert_order(&b, versioning != 0 ? "cd" : "c");
        base_close(&b);
    }
}

static void no_two_versions_of_a_key_get_one_id(void **state)
{
    char id[META_VERSION_ID_MAX + 1];
    uint64_t first, future;
    struct base b;

    (void)state;
    begin(&b);
    put_here(&b, "a", 100);
    first = b.version;
    future = (b.next + 2) << 20; /* the number of "d" */
    assert_int_equal(
        arrive_as(&b, site_id(1), version_name_text(first, id), "b", 200), 0);
    assert_true(b.version >= META_VERSION_SHARED);
    assert_int_equal(
        arrive_as(&b, site_id(1), version_name_text(future, id), "c", 300), 0);
    assert_int_equal(b.version, future);
    put_here(&b, "d", 400);
    assert_int_equal(number(&b, "SELECT seq FROM version"), future);
    assert_int_equal(b.version, version_name_shared(site_id(0), future));
    remove_here(&b, future);
    remove_here(&b, first);
    assert_order(&b, "bd");
    base_close(&b);
}

/* ---- moves ---- */

static void watch(struct base *b, bool on)
{
    COMMAND(&b->command, MOVE_WATCH, .bucket = bytes_of("b"), .on = on);
    assert_int_equal(go(b), 0);
}

/* Brings or removes a version as the pass of a move does. */
static int by_move(struct base *b, const char *id, uint64_t ms, uint8_t how)
{
    struct command_more more = of_other(name_of(id), ms, how);

    more.replica.site = REPLICA_SITE_FOREIGN;
    more.replica.id = id;
    more.replica.id_len = strlen(id);
    more.replica.moved = true;
    if (how == REPLICA_REMOVE) {
        encode_delete(&b->command, "k", 1, &more);
    } else {
        encode_put(&b->command, "k", "m", 1, &more);
    }
    return go(b);
}

static void forget_removals(struct base *b)
{
    assert_int_equal(
        sqlite3_exec(b->db.sqlite, "DELETE FROM replica WHERE removed > 0",
                     NULL, NULL, NULL),
        SQLITE_OK);
}

static void a_move_brings_no_renamed_version_back(void **state)
{
    char id[META_VERSION_ID_MAX + 1];
    struct base b;

    (void)state;
    begin(&b);
    put_here(&b, "a", 100);
    version_name_text(b.version, id);
    watch(&b, true);
    assert_int_equal(by_move(&b, id, 200, 0), 0);
    assert_true(b.version != name_of(id));
    remove_here(&b, b.version);
    assert_int_equal(by_move(&b, id, 200, 0), ERR_EXISTS);
    forget_removals(&b); /* as after a week */
    assert_int_equal(by_move(&b, id, 200, 0), ERR_EXISTS);
    assert_order(&b, "a");
    base_close(&b);
}

static void a_second_move_brings_back_only_what_a_move_removed(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    watch(&b, true);
    assert_int_equal(by_move(&b, UUID, 100, 0), 0);
    assert_int_equal(by_move(&b, OPAQUE, 200, 0), 0);
    remove_here(&b, name_of(UUID));
    assert_int_equal(by_move(&b, OPAQUE, 200, REPLICA_REMOVE), 0);
    assert_order(&b, "");
    watch(&b, false);
    watch(&b, true);
    assert_int_equal(by_move(&b, UUID, 100, 0), ERR_EXISTS);
    assert_int_equal(by_move(&b, OPAQUE, 200, 0), 0);
    assert_order(&b, "m");
    base_close(&b);
}

static void a_move_brings_no_overwritten_null_version_back(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    watch(&b, true);
    /* The old store may write a key several times within one second. */
    assert_int_equal(by_move(&b, "null", 9000, 0), 0);
    assert_int_equal(by_move(&b, "null", 9001, 0), 0);
    assert_int_equal(by_move(&b, "null", 9001, REPLICA_REMOVE), 0);
    assert_int_equal(by_move(&b, "null", 9000, 0), 0);
    put_here(&b, "a", 100);
    put_here(&b, "b", 101); /* it is dated by this store's slower clock */
    encode_delete(&b.command, "k", 102, NULL);
    assert_int_equal(go(&b), 0);
    assert_int_equal(by_move(&b, "null", 9000, 0), ERR_EXISTS);
    assert_int_equal(by_move(&b, "null", 9500, 0), 0);
    base_close(&b);
}

/* ---- listings ---- */

static void a_listing_goes_on_behind_a_version_that_was_removed(void **state)
{
    struct meta_list_query q = {
        .bucket = "b", .prefix = "", .delimiter = "", .after = "k", .max = 9};
    char id[META_VERSION_ID_MAX + 1];
    uint64_t names[3];
    struct base b;

    (void)state;
    begin(&b);
    put_here(&b, "a", 100);
    assert_int_equal(move_in(&b, UUID, "b", 200), 0);
    names[0] = b.version;
    put_here(&b, "c", 300);
    names[1] = b.version;
    names[2] = version_name_shared(site_id(1), 77);
    version_name_text(names[2], id);
    {
        struct command_more more = of_other(77, 400, 0);
        more.replica.id = id;
        more.replica.id_len = strlen(id);
        encode_put(&b.command, "k", "d", 1, &more);
        assert_int_equal(go(&b), 0);
    }
    put_here(&b, "e", 500);
    for (size_t i = 3; i-- > 0;) {
        struct meta_list page;
        remove_here(&b, names[i]);
        q.after_version = names[i];
        assert_int_equal(meta_list_versions_on(&b.db, &q, &page, NULL), 0);
        assert_int_equal(page.count, i + 1);
        assert_false(page.entries[0].is_latest);
        meta_list_free(&page);
    }
    base_close(&b);
}

static void a_listing_takes_no_origin_for_a_name(void **state)
{
    struct meta_list_query q = {
        .bucket = "b", .prefix = "", .delimiter = "", .after = "k", .max = 9};
    struct meta_list page;
    struct base b;

    (void)state;
    begin(&b);
    put_here(&b, "a", 100);
    q.after_version = b.version;
    assert_int_equal(arrive(&b, "b", q.after_version, 200), 0);
    assert_int_equal(meta_list_versions_on(&b.db, &q, &page, NULL), 0);
    assert_int_equal(page.count, 0);
    meta_list_free(&page);
    base_close(&b);
}

/* ---- a ring of sites, by seeds ---- */

#define SEEDS 24
#define STEPS 160
#define KEPT 8 /* requests that may arrive again, late */

struct ring {
    struct base sites[SITES_MAX];
    unsigned count;
    uint64_t seed, now_ms, serial;
    struct {
        unsigned to;
        struct buf command;
    } kept[KEPT];
    struct buf removed; /* ,ETAG, of each version that a client removed */
};

static uint64_t draw(struct ring *r, uint64_t below)
{
    r->seed = r->seed * 6364136223846793005u + 1442695040888963407u;
    return (r->seed >> 33) % below;
}

static void deliver(struct ring *r, unsigned to)
{
    struct base *b = &r->sites[to];
    uint64_t slot = draw(r, KEPT);
    int rc;

    r->kept[slot].to = to;
    buf_clear(&r->kept[slot].command);
    buf_append(&r->kept[slot].command, b->command.data, b->command.len);
    rc = go(b);
    assert_true(rc == 0 || rc == ERR_EXISTS);
}

static uint64_t of_replica(struct base *b, const char *what, const char *key,
                           uint64_t version)
{
    char *sql = mem_printf(
        "SELECT ifnull(max(%s), 0) FROM replica WHERE key = %llu AND version = "
        "%llu",
        what, (unsigned long long)command_replica_key(key, strlen(key)),
        (unsigned long long)version);
    uint64_t value = number(b, sql);

    free(sql);
    return value;
}

static char *of_version(struct base *b, const char *what, const char *key,
                        uint64_t version)
{
    char *sql = mem_printf("SELECT %s FROM " ALL
                           " WHERE key = CAST('%s' AS BLOB) AND seq = %llu",
                           what, key, (unsigned long long)version);
    char *value = text(b, sql);

    free(sql);
    return value;
}

static void send_version(struct ring *r, unsigned from, const char *key,
                         uint64_t version, bool is_new, struct command_more *m)
{
    unsigned to = (from + 1) % r->count;
    struct base *b = &r->sites[from];
    struct buf *out = &r->sites[to].command;
    char *ms = of_version(b, "modified", key, version);
    char *etag = of_version(b, "etag", key, version);
    char *tags = of_version(b, "tags", key, version);

    m->replica.modified_ms = strtoull(ms, NULL, 10);
    m->tags = bytes_of(tags);
    if (is_new && etag[0] == '\0') {
        m->replica.how = REPLICA_MARKER;
        encode_delete(out, key, r->now_ms, m);
        deliver(r, to);
    } else if (is_new) {
        encode_put(out, key, etag, r->now_ms, m);
        deliver(r, to);
    }
    m->replica.stamp = of_replica(b, "tags", key, version);
    if (m->replica.stamp != 0) {
        command_object_set(out, COMMAND_OBJECT_TAGS, "b", key, m, r->now_ms);
        deliver(r, to);
    }
    free(ms);
    free(etag);
    free(tags);
}

/* Sends the first owed change of a site. Returns false if it has none. */
static bool send_one(struct ring *r, unsigned from, bool answered)
{
    unsigned to = (from + 1) % r->count;
    struct base *b = &r->sites[from];
    const struct sql_value values[] = {U64(number(b, "SELECT id FROM bucket")),
                                       U64(INT64_MAX - 1), U64(1)};
    struct query q = base_query(b, "ORDER BY next, number LIMIT ?3", values);
    struct command_more m = {.replica.here = site_id(to)};
    char key[2] = "";
    struct command_owed o = {.key = {(const uint8_t *)key, 1},
                             .trouble = BYTES("")};
    uint64_t what = 0, version, site;

    if (query_next(&q)) {
        column_text(q.row, 0, key, 1);
        o.version = column_u64(q.row, 1);
        o.number = column_u64(q.row, 2);
        what = column_u64(q.row, 3);
    }
    assert_int_equal(query_close(&q), 0);
    if (key[0] == '\0') {
        return false;
    }
    version = o.version & ~META_OWED_REMOVAL;
    site = of_replica(b, "site", key, version);
    m.replica.site = site != 0 ? site : site_id(from);
    m.replica.origin =
        site != 0 ? of_replica(b, "origin", key, version) : version;
    if (o.version != version) {
        m.replica.modified_ms = what >> META_OWED_TIME_SHIFT;
        m.replica.how = REPLICA_REMOVE;
        encode_delete(&r->sites[to].command, key, r->now_ms, &m);
        deliver(r, to);
    } else {
        send_version(r, from, key, version, (what & META_OWED_NEW) != 0, &m);
    }
    if (answered) {
        COMMAND(&b->command, OWED_TOLD, .bucket = bytes_of("b"), .owed = o);
        assert_int_equal(go(b), 0);
    }
    return true;
}

/* Returns the number of one of the key's versions, or 0. */
static uint64_t some_version(struct ring *r, struct base *b, const char *key)
{
    char *sql = mem_printf("SELECT ifnull((SELECT seq FROM " ALL
                           " WHERE key = CAST('%s' AS BLOB)"
                           " ORDER BY seq DESC LIMIT 1 OFFSET %u), 0)",
                           key, (unsigned)draw(r, 4));
    uint64_t version = number(b, sql);

    free(sql);
    return version;
}

static void client_step(struct ring *r, unsigned at)
{
    struct base *b = &r->sites[at];
    char key[2] = {(char)('a' + draw(r, 2))}, word[32];
    struct command_more m = {.version = some_version(r, b, key)};
    uint64_t ms = r->now_ms + at * (r->serial % 2 ? 7 : 0), kind = draw(r, 6);

    snprintf(word, sizeof word, "v=%llu", (unsigned long long)++r->serial);
    if (kind < 3 || m.version == 0) {
        encode_put(&b->command, key, word, ms, NULL);
    } else if (kind == 3) {
        encode_delete(&b->command, key, ms, NULL);
    } else if (kind == 4) {
        char *etag = of_version(b, "etag", key, m.version);
        buf_printf(&r->removed, ",%s,", etag);
        free(etag);
        encode_delete(&b->command, key, ms, &m);
    } else {
        m.tags = bytes_of(word);
        command_object_set(&b->command, COMMAND_OBJECT_TAGS, "b", key, &m, ms);
    }
    kind = (uint64_t)go(b);
    assert_true(kind == 0 || kind == ERR_IS_MARKER);
}

static void ring_step(struct ring *r)
{
    unsigned at = (unsigned)draw(r, r->count);
    uint64_t kind = draw(r, 10), slot = draw(r, KEPT);

    r->now_ms += draw(r, 3); /* so that times are often equal */
    if (kind < 4) {
        client_step(r, at);
    } else if (kind < 9) {
        send_one(r, at, kind != 4);
    } else if (r->kept[slot].command.len > 0) {
        struct base *b = &r->sites[r->kept[slot].to];
        buf_append(&b->command, r->kept[slot].command.data,
                   r->kept[slot].command.len);
        go(b);
    }
}

static void drain(struct ring *r)
{
    bool any = true;

    for (int rounds = 0; any; rounds++) {
        assert_true(rounds < 10 * STEPS); /* nothing goes in circles */
        any = false;
        for (unsigned i = 0; i < r->count; i++) {
            any = send_one(r, i, true) || any;
        }
    }
}

static void assert_equal_sites(struct ring *r)
{
    static const char listing[] =
        "SELECT group_concat(line, ' ') FROM (SELECT CAST(key AS TEXT) || '@' "
        "|| modified || ',' || etag || ',' || CAST(tags AS TEXT) AS line "
        "FROM " ALL " ORDER BY key, seq)";
    char *first = text(&r->sites[0], listing);
    char *sql;

    assert_true(number(&r->sites[0], VERSIONS) > 5);
    for (unsigned i = 1; i < r->count; i++) {
        char *other = text(&r->sites[i], listing);
        assert_string_equal(first, other);
        free(other);
    }
    sql = mem_printf(VERSIONS
                     " WHERE etag <> '' AND instr('%.*s', ',' || etag || ',')",
                     (int)r->removed.len, (const char *)r->removed.data);
    assert_int_equal(number(&r->sites[0], sql), 0);
    free(sql);
    free(first);
}

static void sites_end_equal(void **state)
{
    (void)state;
    for (uint64_t n = 1; n <= SEEDS; n += sweep_step(5)) {
        struct ring *r = mem_alloc(sizeof *r);
        *r = (struct ring){.count = 2 + n % 2, .seed = n, .now_ms = 1000};
        buf_char(&r->removed, ' ');
        for (unsigned i = 0; i < r->count; i++) {
            begin(&r->sites[i]);
        }
        for (int i = 0; i < STEPS; i++) {
            ring_step(r);
        }
        drain(r);
        assert_equal_sites(r);
        for (unsigned i = 0; i < r->count; i++) {
            base_close(&r->sites[i]);
        }
        for (int i = 0; i < KEPT; i++) {
            buf_free(&r->kept[i].command);
        }
        buf_free(&r->removed);
        free(r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replica_goes_where_its_time_belongs),
        cmocka_unit_test(no_replica_is_refused_for_lack_of_a_number),
        cmocka_unit_test(what_was_removed_never_arrives_again),
        cmocka_unit_test(removals_are_forgotten_after_a_week),
        cmocka_unit_test(an_expiry_hides_no_later_write_of_another_site),
        cmocka_unit_test(only_an_expiry_with_replicas_queues_a_removal),
        cmocka_unit_test(another_site_cannot_weaken_a_retention),
        cmocka_unit_test(a_bucket_without_versions_takes_no_replica),
        cmocka_unit_test(it_waits_for_all_servers_to_know_it),
        cmocka_unit_test(foreign_versions_keep_ids_times_and_order),
        cmocka_unit_test(a_foreign_null_version_replaces_only_an_older_one),
        cmocka_unit_test(no_two_versions_of_a_key_get_one_id),
        cmocka_unit_test(a_move_brings_no_renamed_version_back),
        cmocka_unit_test(a_second_move_brings_back_only_what_a_move_removed),
        cmocka_unit_test(a_move_brings_no_overwritten_null_version_back),
        cmocka_unit_test(a_listing_goes_on_behind_a_version_that_was_removed),
        cmocka_unit_test(a_listing_takes_no_origin_for_a_name),
        cmocka_unit_test(sites_end_equal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
