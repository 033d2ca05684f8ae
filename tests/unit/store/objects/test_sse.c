/* test_sse.c: encrypted objects, as a job of the store writes and reads them.
 *
 * Goal: whoever has the store and no request of a client can write an object
 * that the store encrypts, and read it back whole or in part; without the right
 * key nothing is read.
 * Method: a catalogue, master keys and an object store on fake disks. Objects
 * take two chunks, and ranges cross the boundary between them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/threads/workers.h"
#include "cluster/cluster.h"
#include "meta/db/meta_db.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/objects/command_object.h"
#include "store/documents/s3_attrs.h"
#include "store/keys/master_keys.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/sse.h"
#include "store/objects/store_get.h"
#include "store/objects/store_put.h"
#include "store/store.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/object_world.h"
#include "tests/lib/temp_dir.h"

#define SEED 7
#define WRAPPED_KEY "godwit-sse-key"

struct place {
    struct world *w;
    char *dir, *data;
    struct server_options options;
    struct store store;
    uint64_t chunk; /* plain bytes of the first chunk */
    uint64_t size;  /* of each object */
};

static int setup(void **state)
{
    struct place *p = mem_alloc(sizeof *p);
    struct ec_policy policy;
    uint32_t number;

    assert_int_equal(ec_policy_parse("4+2", &policy, NULL), 0);
    p->w = world_new(policy);
    world_open(p->w, 0);
    p->dir = temp_dir_new();
    p->data = temp_dir_new();
    p->options.data = p->data;
    p->store = (struct store){.options = &p->options,
                              .roles = CLUSTER_ROLES_ALL,
                              .policy = policy,
                              .pool = p->w->pool,
                              .objects = p->w->objects,
                              .meta = must_open(p->dir),
                              .rules = bucket_rules_new(),
                              .workers = workers_new("test", 1, 16),
                              .master = master_keys_new()};
    p->chunk = sse_room(GEOMETRY_CHUNK_MAX);
    p->size = p->chunk + 3 * AEAD_SEGMENT + 1234;
    assert_int_equal(master_keys_load(&p->store, true, NULL), 0);
    assert_int_equal(master_keys_begin(&p->store, NULL), 0);
    assert_int_equal(
        master_keys_add(&p->store, "other", false, &number, NULL, NULL), 0);
    assert_int_equal(bucket_create(p->store.meta, "b"), 0);
    *state = p;
    return 0;
}

static int teardown(void **state)
{
    struct place *p = *state;

    workers_free(p->store.workers);
    master_keys_free(p->store.master);
    bucket_rules_free(p->store.rules);
    meta_close(p->store.meta);
    world_close(p->w);
    world_free(p->w);
    temp_dir_free(p->dir);
    temp_dir_free(p->data);
    free(p);
    return 0;
}

/* Write an object of p->size bytes, encrypted as @how says, and name it in the
 * catalogue. */
static void write_object(struct place *p, const char *key,
                         const struct sse_how *how)
{
    struct store_put_how put_how = {.bucket = "b", .size_bytes = p->size};
    struct meta_content content;
    struct store_put *put;
    struct buf attrs = {0}, command = {0};
    uint8_t *bytes = mem_alloc(p->size);

    assert_int_equal(sse_make(&p->store, how, true, NULL, &put_how.sse, NULL),
                     0);
    put = store_put_open(&p->store, &put_how);
    world_fill(SEED, 0, bytes, p->size);
    assert_int_equal(store_put_write(put, bytes, p->size, NULL), 0);
    assert_int_equal(store_put_commit(put, p->size, &content, NULL), 0);
    s3_attrs_begin(&attrs);
    sse_attrs(put_how.sse, &attrs);
    COMMAND(&command, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of(key),
            .content = command_content(&content), .etag = bytes_of("etag"),
            .attrs = bytes_of_buf(&attrs), .time_ms = 2);
    assert_int_equal(meta_propose_wait(p->store.meta, &command, NULL, NULL), 0);
    store_put_close(put, true);
    sse_free(put_how.sse);
    buf_free(&command);
    buf_free(&attrs);
    free(bytes);
}

static void find(struct place *p, const char *key, struct meta_object *out)
{
    assert_int_equal(meta_object_get(p->store.meta, "b", key, true, out, NULL),
                     0);
}

/* Read a range by the data key and compare it with what was written. */
static int read_range(struct place *p, const struct meta_object *o,
                      const uint8_t key[AEAD_KEY], uint64_t offset,
                      uint64_t length)
{
    struct store_get reader = {.store = &p->store,
                               .object = o,
                               .offset = offset,
                               .left = length,
                               .key = key};
    struct object_bytes b;
    int rc = 0;

    while (reader.left > 0 && rc == 0) {
        uint64_t at = reader.offset;
        rc = store_get_take(&reader, 1 * MIB, &b, NULL);
        if (rc == 0) {
            assert_int_equal(world_compare(SEED, at, b.p, b.len), b.len);
            object_bytes_free(p->store.objects, &b);
        }
    }
    assert_true(rc != 0 || reader.offset == offset + length);
    store_get_close(&reader);
    return rc;
}

static void what_the_store_encrypts_a_job_reads(void **state)
{
    static const struct sse_how hows[] = {{.kind = SSE_S3, .name = MASTER_S3},
                                          {.kind = SSE_KMS, .name = "other"}};
    struct place *p = *state;
    const struct {
        uint64_t offset, length;
    } ranges[] = {
        {0, p->size},
        {p->chunk - 1, 2},
        {p->chunk - AEAD_SEGMENT - 5, 2 * AEAD_SEGMENT + 10},
        {p->size / 2 + 3, 100},
        {p->size - 1, 1},
    };

    for (size_t h = 0; h < 2; h++) {
        struct meta_object o;
        uint8_t key[AEAD_KEY];
        write_object(p, "k", &hows[h]);
        find(p, "k", &o);
        assert_int_equal(
            sse_unwrap(&p->store, o.attrs, o.attrs_len, NULL, true, key, NULL),
            0);
        for (size_t i = 0; i < sizeof ranges / sizeof ranges[0]; i++) {
            assert_int_equal(
                read_range(p, &o, key, ranges[i].offset, ranges[i].length), 0);
        }
        meta_object_free(&o);
    }
}

static void another_key_reads_nothing(void **state)
{
    const struct sse_how how = {.kind = SSE_S3, .name = MASTER_S3};
    struct place *p = *state;
    struct meta_object one, two;
    uint8_t key[AEAD_KEY];

    write_object(p, "one", &how);
    write_object(p, "two", &how);
    find(p, "one", &one);
    find(p, "two", &two);
    assert_int_equal(
        sse_unwrap(&p->store, two.attrs, two.attrs_len, NULL, true, key, NULL),
        0);
    assert_int_equal(read_range(p, &two, key, 0, 10), 0);
    assert_int_equal(read_range(p, &one, key, 0, 10), ERR_CORRUPT);
    meta_object_free(&one);
    meta_object_free(&two);
}

/* A data key opens by the name and number only that it was wrapped by. */
static void another_master_key_opens_no_data_key(void **state)
{
    static const struct {
        const char *master;
        int rc;
    } rows[] = {{"s3 1", 0},
                {"other 1", ERR_MISMATCH},
                {"s3 2", ERR_NOT_FOUND},
                {"none 1", ERR_NOT_FOUND}};
    const struct sse_how how = {.kind = SSE_S3, .name = MASTER_S3};
    struct place *p = *state;
    struct meta_object o;
    uint8_t key[AEAD_KEY];
    char *wrapped;

    write_object(p, "k", &how);
    find(p, "k", &o);
    wrapped = s3_attrs_get(o.attrs, o.attrs_len, WRAPPED_KEY);
    assert_non_null(wrapped);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buf attrs = {0};
        char *value = mem_printf("%s%s", rows[i].master, strrchr(wrapped, ' '));
        s3_attrs_begin(&attrs);
        s3_attrs_add(&attrs, WRAPPED_KEY, value);
        assert_int_equal(
            sse_unwrap(&p->store, attrs.data, attrs.len, NULL, true, key, NULL),
            rows[i].rc);
        buf_free(&attrs);
        free(value);
    }
    free(wrapped);
    meta_object_free(&o);
}

static void a_client_s_key_is_not_the_store_s(void **state)
{
    struct sse_how how = {.kind = SSE_C, .client = {1, 2, 3}};
    struct place *p = *state;
    struct meta_object o;
    uint8_t key[AEAD_KEY];

    write_object(p, "k", &how);
    find(p, "k", &o);
    assert_int_equal(
        sse_unwrap(&p->store, o.attrs, o.attrs_len, NULL, true, key, NULL),
        ERR_MISMATCH);
    assert_int_equal(
        sse_unwrap(&p->store, o.attrs, o.attrs_len, &how, true, key, NULL), 0);
    assert_int_equal(read_range(p, &o, key, p->chunk - 1, 2), 0);
    how.client[0]++;
    assert_int_equal(
        sse_unwrap(&p->store, o.attrs, o.attrs_len, &how, true, key, NULL),
        ERR_MISMATCH);
    meta_object_free(&o);
}

static int hide_settings(void *arg, int action, const char *table,
                         const char *column, const char *database,
                         const char *trigger)
{
    (void)arg, (void)column, (void)database, (void)trigger;
    return action == SQLITE_READ && strcmp(table, "bucket_config") == 0
               ? SQLITE_DENY
               : SQLITE_OK;
}

/* This thread always gets the same connection. */
static void let_reads_fail(const struct place *p, bool fails)
{
    struct meta_db *db;

    assert_int_equal(meta_read_begin(p->store.meta, &db, NULL), 0);
    sqlite3_set_authorizer(db->sqlite, fails ? hide_settings : NULL, NULL);
    meta_read_end(p->store.meta, db);
}

/* The bucket might be confined to some zones, so no default will do. */
static void nothing_is_written_while_the_rules_are_unknown(void **state)
{
    static const uint8_t bytes[2 * META_INLINE_MAX];
    const struct store_put_how how = {.bucket = "b",
                                      .size_bytes = sizeof bytes};
    struct place *p = *state;
    struct meta_content content;
    struct err err = {{0}};
    struct store_put *put;
    int rc;

    bucket_rules_forget(&p->store, "b");
    let_reads_fail(p, true);
    put = store_put_open(&p->store, &how);
    let_reads_fail(p, false);
    rc = store_put_write(put, bytes, sizeof bytes, &err);
    if (rc == 0) {
        rc = store_put_commit(put, sizeof bytes, &content, &err);
    }
    store_put_close(put, false);
    assert_int_not_equal(rc, 0);
    assert_non_null(strstr(err.text, "where the bucket's data belongs"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_the_store_encrypts_a_job_reads),
        cmocka_unit_test(another_key_reads_nothing),
        cmocka_unit_test(another_master_key_opens_no_data_key),
        cmocka_unit_test(a_client_s_key_is_not_the_store_s),
        cmocka_unit_test(nothing_is_written_while_the_rules_are_unknown),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
