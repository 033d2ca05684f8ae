/* test_meta_groups.c: a catalogue in partitions.
 *
 * Goal: it answers as one of a single partition does, whatever is asked.
 * Method: two catalogues, of one partition and of five, are told the same and
 * must list the same, page by page; what all partitions do together is asked of
 * each.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "meta/tables/audit/meta_audit.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/events/meta_event.h"
#include "tests/lib/commands.h"
#include "tests/lib/partitions.h"

#define KEYS 240

static void upload(struct meta *m, const char *key, uint8_t number,
                   uint8_t id[META_UPLOAD_ID])
{
    struct buf b = {0};

    memset(id, number, META_UPLOAD_ID);
    meta_mark_upload(m, "b", key, id);
    COMMAND(&b, UPLOAD_CREATE, .bucket = bytes_of("b"), .key = bytes_of(key),
            .upload = id, .time_ms = 10 + number);
    assert_int_equal(ask(m, &b, NULL), 0);
    buf_free(&b);
}

/* ---- lists ---- */

typedef int (*list_fn)(struct meta *m, const struct meta_list_query *q,
                       struct meta_list *out, struct err *err);

static void same_page(const struct meta_list *a, const struct meta_list *b)
{
    assert_int_equal(a->count, b->count);
    assert_int_equal(a->truncated, b->truncated);
    for (size_t i = 0; i < a->count; i++) {
        assert_string_equal(a->entries[i].name, b->entries[i].name);
        assert_int_equal(a->entries[i].is_prefix, b->entries[i].is_prefix);
        assert_int_equal(a->entries[i].modified_ms, b->entries[i].modified_ms);
        assert_int_equal(a->entries[i].is_latest, b->entries[i].is_latest);
        assert_int_equal(a->entries[i].is_marker, b->entries[i].is_marker);
        assert_int_equal(a->entries[i].attrs_len, b->entries[i].attrs_len);
    }
}

/* Each goes on with its own marker: numbers of versions differ. */
static void go_on(struct meta_list_query *q, char *after, uint8_t *upload,
                  const struct meta_list *page)
{
    const struct meta_list_entry *last = &page->entries[page->count - 1];

    strcpy(after, last->name);
    memcpy(upload, last->upload, META_UPLOAD_ID);
    q->after = after;
    q->after_upload = last->is_prefix ? NULL : upload;
    q->after_version = last->is_prefix ? 0 : last->version;
}

static size_t same_list(struct store *s, list_fn list, const char *prefix,
                        const char *delimiter, size_t max)
{
    struct meta_list_query q[2];
    char after[2][META_KEY_MAX + 1];
    uint8_t uploads[2][META_UPLOAD_ID];
    size_t count = 0;
    bool more = true;

    q[0] = q[1] = (struct meta_list_query){.bucket = "b",
                                           .prefix = prefix,
                                           .delimiter = delimiter,
                                           .after = "",
                                           .max = max};
    while (more) {
        struct meta_list page[2];
        for (int i = 0; i < 2; i++) {
            assert_int_equal(list(s[i].m, &q[i], &page[i], NULL), 0);
        }
        same_page(&page[0], &page[1]);
        count += page[0].count;
        more = page[0].truncated;
        for (int i = 0; i < 2; i++) {
            if (more) {
                go_on(&q[i], after[i], uploads[i], &page[i]);
            }
            meta_list_free(&page[i]);
        }
    }
    return count;
}

static void fill(struct meta *m)
{
    struct buf b = {0};
    uint8_t id[META_UPLOAD_ID];
    char key[32];

    assert_int_equal(bucket_create(m, "b"), 0);
    for (int i = 0; i < KEYS; i++) {
        if (i == KEYS / 2) {
            assert_int_equal(keep_versions(m), 0);
        }
        snprintf(key, sizeof key, "%d/%d/%d", i % 7, i % 31, i % 160);
        assert_int_equal(put(m, key, "text"), 0);
        if (i % 10 == 9) {
            COMMAND(&b, OBJECT_DELETE, .bucket = bytes_of("b"),
                    .key = bytes_of(key), .time_ms = 5);
            assert_int_equal(ask(m, &b, NULL), 0);
        }
        if (i % 20 == 3) {
            upload(m, key, (uint8_t)(i / 20), id);
            upload(m, key, (uint8_t)(i / 20 + 100), id);
        }
    }
    buf_free(&b);
}

static void lists_are_those_of_one_partition(void **state)
{
    static const char *const prefixes[] = {"", "3", "3/", "5/2", "9"};
    static const char *const delimiters[] = {"", "/", "/1"};
    static const size_t sizes[] = {1, 2, 7, 100, 1000};
    static const list_fn lists[] = {meta_list_objects, meta_list_versions,
                                    meta_list_uploads};
    struct store s[2] = {store_new(1), store_new(PARTITIONS)};
    size_t count = 0;

    (void)state;
    fill(s[0].m);
    fill(s[1].m);
    for (size_t i = 0; i < 5 * 3 * 5 * 3; i++) {
        count += same_list(s, lists[i % 3], prefixes[i / 3 % 5],
                           delimiters[i / 15 % 3], sizes[i / 45]);
    }
    assert_true(count > KEYS);
    store_free(&s[0]);
    store_free(&s[1]);
}

/* ---- one thing, many partitions ---- */

static void what_was_put_is_read_also_after_a_start(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct meta_stats stats;
    char key[16];

    (void)state;
    assert_int_equal(put(s.m, "k", "early"), ERR_NO_BUCKET);
    assert_int_equal(bucket_create(s.m, "b"), 0);
    assert_int_equal(bucket_create(s.m, "b"), ERR_BUCKET_EXISTS);
    for (int i = 0; i < 100; i++) {
        snprintf(key, sizeof key, "k%d", i);
        assert_int_equal(put(s.m, key, key), 0);
    }
    meta_close(s.m);
    s.m = open_in(s.dir, PARTITIONS);
    for (int i = 0; i < 100; i++) {
        snprintf(key, sizeof key, "k%d", i);
        expect_text(s.m, key, key);
    }
    meta_stats(s.m, &stats);
    assert_int_equal(stats.objects, 100);
    assert_int_equal(stats.buckets, 1);
    for (unsigned i = 0; i < PARTITIONS; i++) {
        meta_stats(meta_partition(s.m, i), &stats);
        assert_in_range(stats.objects, 5, 50);
    }
    store_free(&s);
}

static void deletes_of_many_answer_in_order(void **state)
{
    struct store s = store_new(PARTITIONS);
    uint8_t codes[META_DELETE_MAX];
    uint64_t markers[META_DELETE_MAX];
    struct meta_proposal p = {.codes = codes, .markers = markers};
    const char *keys[40], *etags[40];
    char text[40][16];
    struct buf b = {0};

    (void)state;
    assert_int_equal(bucket_create(s.m, "b"), 0);
    assert_int_equal(keep_versions(s.m), 0);
    for (int i = 0; i < 40; i++) {
        snprintf(text[i], sizeof text[i], "k%d", i);
        keys[i] = text[i];
        etags[i] = i % 3 == 0 ? "other" : NULL;
        assert_int_equal(put(s.m, keys[i], "x"), 0);
    }
    encode_objects_delete(&b, "b", keys, etags, 40, 9);
    assert_int_equal(ask(s.m, &b, &p), 0);
    for (int i = 0; i < 40; i++) {
        struct meta_object o;
        assert_int_equal(codes[i],
                         i % 3 == 0 ? ERR_PRECONDITION : META_CODE_MADE_MARKER);
        assert_int_equal(
            meta_version_get(s.m, "b", keys[i], META_VERSION_CURRENT, false, &o,
                             NULL),
            0);
        assert_int_equal(o.is_marker, i % 3 != 0);
        if (o.is_marker) {
            assert_int_equal(o.version, markers[i]);
        }
        meta_object_free(&o);
    }
    buf_free(&b);
    store_free(&s);
}

static void garbage_and_uploads_are_found_by_their_ids(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct meta_garbage *garbage;
    struct meta_upload *uploads;
    struct meta_part part;
    uint8_t manifest[32] = {0}, id[META_UPLOAD_ID];
    struct meta_content content = {
        .size_bytes = 9, .manifest = manifest, .manifest_len = sizeof manifest};
    struct command_part parts[] = {{1, BYTES("p")}};
    struct meta_proposal p = {0};
    struct buf b = {0};
    uint64_t ids[100];
    size_t count;
    char key[16];

    (void)state;
    assert_int_equal(bucket_create(s.m, "b"), 0);
    for (uint8_t i = 0; i < 20; i++) {
        manifest[8] = i + 1;
        snprintf(key, sizeof key, "k%d", i);
        upload(s.m, key, i, id);
        COMMAND(&b, PART_PUT, .upload = id, .number = 1,
                .content = command_content(&content), .etag = bytes_of("p"),
                .time_ms = 3);
        assert_int_equal(ask(s.m, &b, NULL), 0);
        if (i % 2 == 0) {
            continue;
        }
        COMMAND(&b, UPLOAD_COMPLETE, .bucket = bytes_of("b"),
                .key = bytes_of(key), .upload = id,
                .parts = COMMAND_LIST(parts, 1), .part_min = 1,
                .etag = bytes_of("e"), .time_ms = 4);
        assert_int_equal(ask(s.m, &b, &p), 0);
        assert_int_equal(meta_part_at(s.m, p.body, 3, &part, NULL), 0);
        assert_memory_equal(part.manifest, manifest, sizeof manifest);
        meta_part_free(&part);
        assert_true(find_run(s.m, i + 1, 0).known);
        assert_int_equal(put(s.m, key, "instead"), 0);
    }
    assert_int_equal(meta_uploads_older(s.m, 1000, 100, &uploads, &count, NULL),
                     0);
    assert_int_equal(count, 10);
    for (size_t i = 0; i < count; i++) {
        COMMAND(&b, UPLOAD_ABORT, .bucket = bytes_of(uploads[i].bucket),
                .key = bytes_of(uploads[i].key), .upload = uploads[i].id,
                .time_ms = 5);
        assert_int_equal(ask(s.m, &b, NULL), 0);
        meta_upload_free(&uploads[i]);
    }
    free(uploads);
    assert_int_equal(meta_garbage_list(s.m, 1000, 100, &garbage, &count, NULL),
                     0);
    assert_int_equal(count, 20);
    for (size_t i = 0; i < count; i++) {
        ids[i] = garbage[i].id;
        meta_garbage_free(&garbage[i]);
    }
    free(garbage);
    COMMAND(&b, GARBAGE_DONE, .ids = COMMAND_LIST(ids, count));
    assert_int_equal(ask(s.m, &b, NULL), 0);
    assert_int_equal(meta_garbage_list(s.m, 1000, 100, &garbage, &count, NULL),
                     0);
    assert_int_equal(count, 0);
    free(garbage);
    buf_free(&b);
    store_free(&s);
}

static void the_time_is_that_of_the_first_partition(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct command_clock votes[] = {{1, 5000}, {2, 9000}};
    struct meta_stats stats;
    struct buf b = {0};

    (void)state;
    COMMAND(&b, CLOCK_VOTE, .votes = COMMAND_LIST(&votes[0], 1));
    assert_int_equal(ask(s.m, &b, NULL), 0);
    COMMAND(&b, CLOCK_VOTE,
            .votes = COMMAND_LIST(votes,
                                  2)); /* nobody of two, as it is one machine */
    assert_int_equal(ask(s.m, &b, NULL), ERR_PRECONDITION);
    for (unsigned i = 0; i < PARTITIONS; i++) {
        meta_stats(meta_partition(s.m, i), &stats);
        assert_int_equal(stats.clock_ms, 5000);
    }
    buf_free(&b);
    store_free(&s);
}

static void each_change_is_in_the_audit_log_once(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct command_more locked = {.locked = true}, held = {.hold = true};
    struct audit_settings set = {.level = AUDIT_LEVEL_DENIED};
    struct meta_audit_row *rows;
    unsigned seen = 0, hashed = 0, targets = 0;
    struct buf b = {0};
    char key[16];
    size_t count;

    (void)state;
    COMMAND(&b, BUCKET_CREATE, .bucket = bytes_of("b"), .owner = bytes_of("me"),
            .time_ms = 1);
    command_add_more(&b, 0, &locked);
    assert_int_equal(ask(s.m, &b, NULL), 0);
    /* All partitions are told of this. */
    COMMAND(&b, EVENT_TARGET, .name = bytes_of("t"),
            .url = bytes_of("http://a"), .secret = bytes_of("0123456789abcdef"),
            .room = 100, .time_ms = 5);
    assert_int_equal(ask(s.m, &b, NULL), 0);
    for (int i = 0; i < 30; i++) {
        if (i == 15) {
            assert_int_equal(meta_gather_audit(s.m, NULL), 0);
            set.hash_keys = true;
            COMMAND(&b, AUDIT_APPEND, .set = true, .settings = set);
            assert_int_equal(ask(s.m, &b, NULL), 0);
        }
        snprintf(key, sizeof key, "k%d", i);
        assert_int_equal(put(s.m, key, "x"), 0);
        command_object_set(&b, COMMAND_OBJECT_HOLD, "b", key, &held, 5);
        assert_int_equal(ask(s.m, &b, NULL), 0);
    }
    for (int i = 0; i < 3; i++) {
        assert_int_equal(meta_gather_audit(s.m, NULL), 0);
    }
    for (unsigned i = 1; i < PARTITIONS; i++) { /* they keep no names */
        rows = NULL;
        assert_int_equal(meta_audit_list(meta_partition(s.m, i), 0, 1000, &rows,
                                         &count, NULL),
                         0);
        assert_int_equal(count, 0);
        free(rows);
    }
    verify(s.m);
    assert_int_equal(meta_audit_list(s.m, 0, 1000, &rows, &count, NULL), 0);
    for (size_t i = 0; i < count; i++) {
        const struct audit_bytes *text;
        struct audit_entry e;
        assert_int_equal(
            audit_entry_read(rows[i].content, rows[i].len, &e, NULL), 0);
        text = e.text;
        if (text[AUDIT_TEXT_OPERATION].len == strlen("OBJECT_HOLD")) {
            bool sum = text[AUDIT_TEXT_KEY].p[0] != 'k';
            seen++;
            hashed += sum;
        }
        targets += text[AUDIT_TEXT_OPERATION].len == strlen("EVENT_TARGET");
        free(rows[i].content);
    }
    free(rows);
    assert_int_equal(seen, 30);
    assert_int_equal(hashed, 15);
    assert_int_equal(targets, 1);
    buf_free(&b);
    store_free(&s);
}

static void a_copy_to_another_partition_is_refused(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct buf b = {0};
    int apart = 0;

    (void)state;
    assert_int_equal(bucket_create(s.m, "b"), 0);
    assert_int_equal(put(s.m, "k", "x"), 0);
    for (int i = 0; i < 20; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%d", i);
        COMMAND(&b, OBJECT_COPY, .src_bucket = bytes_of("b"),
                .src_key = bytes_of("k"), .bucket = bytes_of("b"),
                .key = bytes_of(key), .etag = bytes_of("e"), .time_ms = 6);
        if (!meta_together(s.m, "b", "k", "b", key)) {
            assert_int_equal(ask(s.m, &b, NULL), ERR_UNSUPPORTED);
            apart++;
        }
        buf_clear(&b);
    }
    assert_in_range(apart, 5, 20);
    buf_free(&b);
    store_free(&s);
}

/* Events that wait, and targets, in all partitions together. */
static uint64_t waiting(struct meta *m, size_t *targets)
{
    struct meta_event_target *list;
    uint64_t sum = 0;
    size_t count;

    *targets = 0;
    for (unsigned i = 0; i < PARTITIONS; i++) {
        assert_int_equal(
            meta_event_targets(meta_partition(m, i), &list, &count, NULL), 0);
        sum += count > 0 ? list[0].waiting : 0;
        *targets += count;
        meta_event_targets_free(list, count);
    }
    return sum;
}

static void send_to(struct meta *m, const char *target)
{
    static const struct command_bytes none = {(const uint8_t *)"", 0};
    struct event_rule rule = {event_set("s3:ObjectCreated:*"), none, none, none,
                              none};
    struct buf rules = {0}, b = {0};

    if (target != NULL) {
        rule.target =
            (struct command_bytes){(const uint8_t *)target, strlen(target)};
        event_rules_begin(&rules, 1);
        event_rules_add(&rules, &rule);
    }
    COMMAND(&b, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_NOTIFICATION, .value = bytes_of_buf(&rules));
    assert_int_equal(ask(m, &b, NULL), 0);
    buf_free(&rules);
    buf_free(&b);
}

static void events_wait_where_their_objects_are(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct meta_event_target *list;
    struct buf b = {0};
    size_t count;
    char key[16];

    (void)state;
    assert_int_equal(bucket_create(s.m, "b"), 0);
    COMMAND(&b, EVENT_TARGET, .name = bytes_of("t"),
            .url = bytes_of("http://a"), .secret = bytes_of("0123456789abcdef"),
            .room = 100, .time_ms = 5);
    assert_int_equal(ask(s.m, &b, NULL), 0);
    send_to(s.m, "t");
    for (int i = 0; i < 20; i++) {
        snprintf(key, sizeof key, "k%d", i);
        assert_int_equal(put(s.m, key, "x"), 0);
    }
    assert_int_equal(waiting(s.m, &count), 21); /* one is a test */
    assert_int_equal(count, PARTITIONS);
    assert_int_equal(meta_event_targets(s.m, &list, &count, NULL), 0);
    assert_int_equal(count, 1);
    assert_int_equal(list[0].waiting, 21);
    meta_event_targets_free(list, count);

    COMMAND(&b, EVENT_TARGET_REMOVE, .name = bytes_of("t"));
    assert_int_equal(ask(s.m, &b, NULL), ERR_PRECONDITION);
    send_to(s.m, NULL);
    assert_int_equal(put(s.m, "k0", "x"), 0);
    assert_int_equal(waiting(s.m, &count), 21);
    COMMAND(&b, EVENT_TARGET_REMOVE, .name = bytes_of("t"));
    assert_int_equal(ask(s.m, &b, NULL), 0);
    assert_int_equal(waiting(s.m, &count), 0);
    assert_int_equal(count, 0);
    buf_free(&b);
    store_free(&s);
}

/* ---- devices ---- */

static uint64_t enroll(struct meta *m, uint8_t number)
{
    const uint8_t code[META_CODE_HASH] = {number};
    const uint8_t key[META_FINGERPRINT] = {number};
    struct meta_proposal p = {0};
    struct buf b = {0};

    COMMAND(&b, DEVICE_PUT, .device.name = bytes_of("dev"),
            .device.settings = bytes_of("{}"), .device.code_hash = code,
            .device.expires_ms = 1000, .time_ms = 1);
    assert_int_equal(ask(m, &b, NULL), 0);
    COMMAND(&b, DEVICE_ENROLL, .code_hash = code, .fingerprint = key,
            .time_ms = 2);
    assert_int_equal(ask(m, &b, &p), 0);
    buf_free(&b);
    return p.body;
}

/* Number i to key i, for 1 to DELIVERIES: each must end so. */
#define DELIVERIES 30

static void deliver_all(struct meta *m, uint64_t device, int status)
{
    struct command_more more = {.device = device, .floor = 1};
    struct meta_content none = {.size_bytes = 0};
    struct buf b = {0};
    bool yes;

    for (int i = 1; i <= DELIVERIES; i++) {
        char key[16];
        more.sequence = (uint64_t)i;
        snprintf(key, sizeof key, "%d", i);
        COMMAND(&b, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of(key),
                .content = command_content(&none), .etag = bytes_of("e"),
                .time_ms = 5);
        command_add_more(&b, 0, &more);
        assert_int_equal(ask(m, &b, NULL), status);
        assert_int_equal(meta_delivered(m, "b", key, &more, &yes, NULL), 0);
        assert_true(yes || status == ERR_DENIED);
    }
    buf_free(&b);
}

static void a_device_delivers_once_until_it_ends_everywhere(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct buf b = {0};
    uint64_t first, second;

    (void)state;
    assert_int_equal(bucket_create(s.m, "b"), 0);
    first = enroll(s.m, 1);
    deliver_all(s.m, first, 0);
    deliver_all(s.m, first, ERR_EXISTS);
    assert_int_equal(meta_device_floor(s.m, first, 0), 1);
    assert_int_equal(meta_device_floor(s.m, first, 7), 7);
    second = enroll(s.m, 2); /* counts anew */
    deliver_all(s.m, first, ERR_DENIED);
    deliver_all(s.m, second, 0);
    COMMAND(&b, DEVICE_REVOKE, .name = bytes_of("dev"), .time_ms = 6);
    assert_int_equal(ask(s.m, &b, NULL), 0);
    deliver_all(s.m, second, ERR_DENIED);
    COMMAND(&b, DEVICE_REMOVE, .name = bytes_of("dev"));
    assert_int_equal(ask(s.m, &b, NULL), 0);
    deliver_all(s.m, second, ERR_DENIED);
    buf_free(&b);
    store_free(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_put_is_read_also_after_a_start),
        cmocka_unit_test(lists_are_those_of_one_partition),
        cmocka_unit_test(deletes_of_many_answer_in_order),
        cmocka_unit_test(garbage_and_uploads_are_found_by_their_ids),
        cmocka_unit_test(the_time_is_that_of_the_first_partition),
        cmocka_unit_test(each_change_is_in_the_audit_log_once),
        cmocka_unit_test(events_wait_where_their_objects_are),
        cmocka_unit_test(a_device_delivers_once_until_it_ends_everywhere),
        cmocka_unit_test(a_copy_to_another_partition_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
