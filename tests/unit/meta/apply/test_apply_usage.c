/* test_apply_usage.c: counts of buckets, and the allowances of one partition.
 *
 * Method: commands to a catalogue in memory, by hand and from seeds. After each
 * history meta_verify_on recounts every row in SQL.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/files/fs.h"
#include "meta/format.h"
#include "meta/tables/usage/command_usage.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"
#include "tests/lib/random_command.h"

#define GOLDEN "tests/golden/commands/usage-v6.bin"
#define NONE META_UNLIMITED
#define KEEP META_LIMIT_KEEP

static const uint8_t upload[META_UPLOAD_ID] = "upload";
static const uint8_t bytes[META_INLINE_MAX];

static bool count(struct base *b, uint32_t rows)
{
    COMMAND(&b->command, USAGE_COUNT, .rows = rows);
    assert_int_equal(go(b), 0);
    return b->body != 0;
}

static void make(struct base *b, const char *bucket, const char *owner)
{
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of(bucket),
            .owner = bytes_of(owner), .time_ms = 1);
    assert_int_equal(go(b), 0);
}

/* A catalogue that is counted, with the bucket "b" of "me". */
static void begin(struct base *b)
{
    base_init(b);
    assert_true(count(b, 1));
    make(b, "b", "me");
}

static struct meta_content sized(uint64_t size)
{
    return (struct meta_content){.size_bytes = size,
                                 .inline_bytes = size > 0 ? bytes : NULL};
}

static void encode_put(struct buf *out, const char *bucket, const char *key,
                       uint64_t size)
{
    struct meta_content content = sized(size);

    COMMAND(out, OBJECT_PUT, .bucket = bytes_of(bucket), .key = bytes_of(key),
            .content = command_content(&content), .etag = bytes_of("e"),
            .time_ms = 2);
}

static int put(struct base *b, const char *bucket, const char *key,
               uint64_t size)
{
    encode_put(&b->command, bucket, key, size);
    return go(b);
}

static int drop(struct base *b, const char *key, uint64_t version)
{
    COMMAND(&b->command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of(key), .time_ms = 3);
    command_add_more(&b->command, 0,
                     &(struct command_more){.version = version});
    return go(b);
}

static int begin_upload(struct base *b)
{
    COMMAND(&b->command, UPLOAD_CREATE, .bucket = bytes_of("b"),
            .key = bytes_of("big"), .upload = upload, .time_ms = 4);
    return go(b);
}

static int put_part(struct base *b, uint32_t part, uint64_t size)
{
    struct meta_content content = sized(size);

    COMMAND(&b->command, PART_PUT, .upload = upload, .number = part,
            .content = command_content(&content), .etag = bytes_of("p"),
            .time_ms = 5);
    return go(b);
}

static int complete_with_first_part(struct base *b)
{
    static const struct command_part first = {1, BYTES("p")};

    COMMAND(&b->command, UPLOAD_COMPLETE, .bucket = bytes_of("b"),
            .key = bytes_of("big"), .upload = upload,
            .parts = COMMAND_LIST(&first, 1), .etag = bytes_of("e"),
            .time_ms = 6);
    return go(b);
}

static void keep_versions(struct base *b, uint8_t state)
{
    COMMAND(&b->command, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_VERSIONING, .value = bytes_at(&state, 1));
    assert_int_equal(go(b), 0);
}

static void allow(struct base *b, const char *subject, uint64_t most_bytes,
                  uint64_t objects)
{
    const uint64_t amount[META_QUOTAS] = {most_bytes, objects};
    uint64_t turn = b->next;

    COMMAND(&b->command, ALLOWANCE_LOWER, .subject = bytes_of(subject),
            .turn = turn, .amounts = bytes_at(amount, META_QUOTAS_BYTES));
    assert_int_equal(go(b), 0);
    COMMAND(&b->command, ALLOWANCE_SET, .subject = bytes_of(subject),
            .turn = turn, .amounts = bytes_at(amount, META_QUOTAS_BYTES));
    assert_int_equal(go(b), 0);
}

/* Bytes, objects, versions, markers, uploads and their bytes. */
static void assert_counts(struct base *b, const char *want)
{
    char *sql = mem_printf(
        "SELECT printf('%%d %%d %%d %%d %%d %%d', bytes, objects, versions,"
        " markers, uploads, upload_bytes) = '%s' FROM usage",
        want);

    if (number(b, sql) != 1) {
        fail_msg("the counts are not %s", want);
    }
    free(sql);
}

static void every_kind_of_row_is_counted(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    put(&b, "b", "k", 100);
    put(&b, "b", "k", 30);
    assert_counts(&b, "30 1 1 0 0 0");
    keep_versions(&b, META_VERSIONING_ENABLED);
    put(&b, "b", "k", 5);
    assert_counts(&b, "35 1 2 0 0 0");
    drop(&b, "k", META_VERSION_CURRENT);
    assert_counts(&b, "35 0 2 1 0 0");
    drop(&b, "k", b.version & ~META_VERSION_MARKER);
    assert_counts(&b, "35 1 2 0 0 0");
    begin_upload(&b);
    put_part(&b, 1, 1000);
    put_part(&b, 2, 700);
    put_part(&b, 1, 200);
    assert_counts(&b, "935 2 2 0 1 900");
    assert_int_equal(complete_with_first_part(&b), 0);
    assert_counts(&b, "235 2 3 0 0 0");
    base_close(&b);
}

static void older_programs_open_it_until_the_count_begins(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    make(&b, "b", "me");
    put(&b, "b", "k", 100);
    assert_int_equal(number(&b, "SELECT count(*) FROM usage"), 0);
    assert_true(count(&b, 10));
    assert_counts(&b, "100 1 1 0 0 0");
    base_close(&b);
}

static void a_step_of_the_count_reads_only_its_own_rows(void **state)
{
    struct base b;
    sqlite3_stmt *rows;

    (void)state;
    base_init(&b);
    make(&b, "b", "me");
    keep_versions(&b, META_VERSIONING_ENABLED);
    for (int i = 0; i < 600; i++) {
        char key[16];
        snprintf(key, sizeof key, "%03d", i / 2);
        put(&b, "b", key, 1);
    }
    rows = sqlite3_next_stmt(b.db.sqlite, NULL);
    while (strstr(sqlite3_sql(rows), "key, 0, size FROM version") == NULL) {
        rows = sqlite3_next_stmt(b.db.sqlite, rows);
        assert_non_null(rows);
    }
    for (int step = 0; step < 59; step++) {
        assert_false(count(&b, 10));
        assert_in_range(sqlite3_stmt_status(rows, SQLITE_STMTSTATUS_VM_STEP, 1),
                        1, 600);
    }
    assert_true(count(&b, 10));
    assert_counts(&b, "600 300 600 0 0 0");
    base_close(&b);
}

static void only_growth_is_refused(void **state)
{
    uint64_t need[META_QUOTAS];
    struct base b;

    (void)state;
    begin(&b);
    allow(&b, "b", 100, 2);
    assert_int_equal(put(&b, "b", "k", 60), 0);
    assert_int_equal(put(&b, "b", "l", 41), ERR_QUOTA);
    command_need_unpack(b.version, need);
    assert_int_equal(need[META_LIMIT_BYTES], 41);
    assert_int_equal(need[META_LIMIT_OBJECTS], 1);
    assert_int_equal(put(&b, "b", "k", 100), 0);
    COMMAND(&b.command, OBJECT_COPY, .src_bucket = bytes_of("b"),
            .src_key = bytes_of("k"), .body = b.body, .bucket = bytes_of("b"),
            .key = bytes_of("l"), .etag = bytes_of("e"), .time_ms = 3);
    assert_int_equal(go(&b), ERR_QUOTA);
    assert_int_equal(put(&b, "b", "l", 0), 0);
    assert_int_equal(put(&b, "b", "m", 0), ERR_QUOTA);
    assert_int_equal(begin_upload(&b), ERR_QUOTA);
    allow(&b, "b", 10, 1);
    assert_int_equal(put(&b, "b", "k", 90), 0);
    keep_versions(&b, META_VERSIONING_ENABLED);
    assert_int_equal(put(&b, "b", "k", 1), ERR_QUOTA);
    assert_int_equal(drop(&b, "k", META_VERSION_CURRENT), 0);
    keep_versions(&b, META_VERSIONING_SUSPENDED);
    allow(&b, "b", 90, NONE);
    assert_int_equal(put(&b, "b", "k", 91), ERR_QUOTA);
    assert_int_equal(put(&b, "b", "k", 90), 0); /* replaces the hidden one */
    base_close(&b);
}

static void an_upload_whose_parts_were_taken_can_be_ended(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    allow(&b, "b", 100, 1);
    assert_int_equal(begin_upload(&b), 0);
    assert_int_equal(put_part(&b, 1, 70), 0);
    assert_int_equal(put_part(&b, 2, 31), ERR_QUOTA);
    assert_int_equal(put_part(&b, 1, 100), 0);
    allow(&b, "b", 0, 0);
    assert_int_equal(complete_with_first_part(&b), 0);
    drop(&b, "big", META_VERSION_CURRENT);

    /* By a put, as when the store opens what a device has sealed. */
    allow(&b, "b", 100, 1);
    begin_upload(&b);
    put_part(&b, 1, 100);
    for (int again = 0; again < 2; again++) {
        encode_put(&b.command, "b", "big", 95);
        command_add_more(&b.command, 0,
                         &(struct command_more){.upload = upload});
        assert_int_equal(go(&b), again ? ERR_NO_UPLOAD : 0);
        assert_counts(&b, "95 1 1 0 0 0");
    }
    base_close(&b);
}

static void buckets_of_one_entry_share_their_accounts_room(void **state)
{
    enum { BUCKETS = USAGE_SLOTS + 8 };
    struct meta_result results[BUCKETS] = {{0}};
    uint8_t entry[BUCKETS * 128] = {0};
    uint8_t *at = command_batch_head(entry, BUCKETS);
    size_t len = 0;
    struct base b;

    (void)state;
    begin(&b);
    for (int i = 0; i < BUCKETS; i++) {
        char name[16];
        snprintf(name, sizeof name, "b%d", i);
        make(&b, name, i == BUCKETS - 1 ? "you" : "me");
        encode_put(&b.command, name, "k", 10);
        at = command_batch_put(at, b.command.data, b.command.len);
        len += b.command.len;
        buf_clear(&b.command);
    }
    allow(&b, "account/me", 10 * (BUCKETS - 3), NONE);
    assert_int_equal(meta_apply_begin(&b.apply, NULL), 0);
    apply(&b, b.next++, entry, command_batch_size(BUCKETS, len), results);
    assert_int_equal(meta_apply_commit(&b.apply, NULL), 0);
    for (int i = 0; i < BUCKETS; i++) {
        assert_int_equal(results[i].status,
                         i == BUCKETS - 3 || i == BUCKETS - 2 ? ERR_QUOTA : 0);
    }
    base_close(&b);
}

static void a_turn_that_was_overtaken_raises_nothing(void **state)
{
    static const uint64_t low[] = {10, 0}, high[] = {500, NONE};
    struct base b;

    (void)state;
    begin(&b);
    put(&b, "b", "k", 60);
    COMMAND(&b.command, ALLOWANCE_LOWER, .subject = bytes_of("b"), .turn = 1,
            .amounts = bytes_at(low, META_QUOTAS_BYTES));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, ALLOWANCE_LOWER, .subject = bytes_of("b"), .turn = 1,
            .amounts = bytes_at(low, META_QUOTAS_BYTES));
    assert_int_equal(go(&b), ERR_PRECONDITION);
    COMMAND(&b.command, ALLOWANCE_LOWER, .subject = bytes_of("b"), .turn = 2,
            .amounts = bytes_at(high, META_QUOTAS_BYTES));
    assert_int_equal(go(&b), 0);
    assert_int_equal(b.body, 60);
    assert_int_equal(b.version, 1);
    COMMAND(&b.command, ALLOWANCE_SET, .subject = bytes_of("b"), .turn = 1,
            .amounts = bytes_at(high, META_QUOTAS_BYTES));
    assert_int_equal(go(&b), ERR_PRECONDITION);
    assert_int_equal(put(&b, "b", "l", 1), ERR_QUOTA);
    COMMAND(&b.command, ALLOWANCE_SET, .subject = bytes_of("b"), .turn = 2,
            .amounts = bytes_at(high, META_QUOTAS_BYTES));
    assert_int_equal(go(&b), 0);
    assert_int_equal(put(&b, "b", "l", 1), 0);
    base_close(&b);
}

static int set(struct base *b, const char *subject, uint64_t most_bytes,
               uint64_t warn)
{
    const uint64_t value[] = {most_bytes, KEEP, warn, KEEP, KEEP, KEEP};

    COMMAND(&b->command, LIMIT_SET, .subject = bytes_of(subject),
            .values = bytes_at(value, META_LIMITS_BYTES), .time_ms = 7);
    return go(b);
}

static void limits_go_with_their_bucket_or_account(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    COMMAND(&b.command, USER_PUT, .name = bytes_of("me"),
            .mode = COMMAND_PUT_CREATE, .time_ms = 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(set(&b, "missing", 5, KEEP), ERR_NO_BUCKET);
    assert_int_equal(set(&b, "b", KEEP, 80), ERR_BAD_INPUT);
    assert_int_equal(set(&b, "b", 5, 101), ERR_BAD_INPUT);
    assert_int_equal(set(&b, "b", 5, KEEP), 0);
    assert_int_equal(set(&b, "b", KEEP, 80), 0);
    assert_int_equal(number(&b, "SELECT bytes + warn FROM limits"), 85);
    assert_int_equal(set(&b, "account/me", 5, KEEP), 0);
    allow(&b, "b", 5, NONE);
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, USER_REMOVE, .name = bytes_of("me"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM limits"), 0);
    make(&b, "b", "me");
    assert_int_equal(put(&b, "b", "k", 100), 0);
    base_close(&b);
}

/* ---- by seeds ---- */

#define SEEDS 6
#define ENTRIES 150
#define COUNT_FROM 40 /* the entry with which a history is upgraded */
#define LIMIT_FROM 90
#define MOST_BYTES ((uint64_t)120 << 20)

/* The next entry of a history: some commands, a step of the count, or a limit.
 */
static uint8_t *next_entry(struct random_command *r, size_t *len)
{
    static const uint64_t amount[] = {MOST_BYTES, 30};
    struct buf own = {0};
    uint8_t *p;

    if (r->index == LIMIT_FROM) {
        COMMAND(&own, ALLOWANCE_LOWER, .subject = bytes_of("account/owner"),
                .turn = 1, .amounts = bytes_at(amount, META_QUOTAS_BYTES));
    } else if (r->index >= COUNT_FROM && r->index % 4 == 1) {
        COMMAND(&own, USAGE_COUNT,
                .rows = r->index + 4 < LIMIT_FROM ? 3 : 10000);
    } else {
        return random_entry(r, 12, len);
    }
    r->index++;
    *len = command_batch_size(1, own.len);
    p = mem_alloc(*len);
    command_batch_put(command_batch_head(p, 1), own.data, own.len);
    buf_free(&own);
    return p;
}

/* Commits every @group entries; returns how many commands found no room. */
static unsigned run_history(uint64_t seed, unsigned group, struct buf *rows)
{
    struct random_command r;
    uint64_t most = UINT64_MAX;
    unsigned refused = 0;
    struct base b;

    base_init(&b);
    random_command_init(&r, seed);
    for (r.index = 1; r.index <= ENTRIES;) {
        assert_int_equal(meta_apply_begin(&b.apply, NULL), 0);
        for (unsigned i = 0; i < group; i++) {
            struct meta_result results[12] = {{0}};
            size_t len;
            uint8_t *p = next_entry(&r, &len);
            apply(&b, r.index - 1, p, len, results);
            for (int c = 0; c < 12; c++) {
                refused += results[c].status == ERR_QUOTA;
            }
            free(p);
        }
        assert_int_equal(meta_apply_commit(&b.apply, NULL), 0);
        if (r.index > LIMIT_FROM) {
            uint64_t used = number(&b, "SELECT sum(bytes) FROM usage");
            assert_true(used <= most);
            most = used > MOST_BYTES ? used : MOST_BYTES;
        }
        if (group > 1) { /* as after a restart */
            assert_int_equal(meta_verify_on(&b.db, report, NULL), 0);
            assert_int_equal(meta_apply_init(&b.apply, &b.db, NULL), 0);
        }
    }
    assert_int_equal(number(&b, "SELECT bucket FROM usage_reached"),
                     META_ALL_COUNTED);
    dump(&b, rows);
    base_close(&b);
    return refused;
}

static void counts_equal_a_recount_however_entries_are_grouped(void **state)
{
    struct buf single = {0}, grouped = {0};
    unsigned refused = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        refused += run_history(seed, 1, &single);
        run_history(seed, 15, &grouped);
        assert_string_equal((char *)single.data, (char *)grouped.data);
    }
    assert_true(refused > SEEDS);
    buf_free(&single);
    buf_free(&grouped);
}

static void keep_defect(void *arg, const char *what)
{
    buf_str(arg, what);
}

static void verify_finds_a_wrong_count(void **state)
{
    struct buf defects = {0};
    struct base b;

    (void)state;
    begin(&b);
    put(&b, "b", "k", 100);
    assert_int_equal(meta_db_exec(&b.db, "UPDATE usage SET bytes = 99", NULL),
                     0);
    assert_int_equal(meta_verify_on(&b.db, keep_defect, &defects), 1);
    assert_non_null(strstr((char *)defects.data, "wrong usage count"));
    assert_int_equal(meta_db_exec(&b.db, "UPDATE usage SET bytes = 100", NULL),
                     0);
    buf_free(&defects);
    base_close(&b);
}

/* ---- the encoding ---- */

/* Checks the command in @one, and moves it to @all. */
static void add_sample(struct buf *one, struct buf *all)
{
    struct command c;

    assert_int_equal(command_decode(one->data, one->len - 1, &c, NULL),
                     ERR_BAD_INPUT);
    assert_int_equal(command_decode(one->data, one->len, &c, NULL), 0);
    assert_int_equal(c.format, 6);
    put_blob(all, one->data, one->len);
    buf_clear(one);
}

static void the_commands_keep_their_bytes_and_wait_for_all_servers(void **state)
{
    static const uint64_t value[] = {1ull << 40, KEEP, 80, 500, 0, 1 << 20};
    static const uint64_t amount[] = {1ull << 39, NONE};
    struct buf one = {0}, all = {0}, golden = {0};

    (void)state;
    COMMAND(&one, USAGE_COUNT, .rows = META_COUNT_ROWS_MAX);
    add_sample(&one, &all);
    COMMAND(&one, LIMIT_SET, .subject = bytes_of("account/me"),
            .values = bytes_at(value, META_LIMITS_BYTES), .time_ms = 7);
    add_sample(&one, &all);
    COMMAND(&one, ALLOWANCE_LOWER, .subject = bytes_of("b"), .turn = 3,
            .amounts = bytes_at(amount, META_QUOTAS_BYTES));
    add_sample(&one, &all);
    COMMAND(&one, ALLOWANCE_SET, .subject = bytes_of("b"), .turn = 3,
            .amounts = bytes_at(amount, META_QUOTAS_BYTES));
    add_sample(&one, &all);
    encode_shadow(&one, &(struct command_bucket_shadow){.bucket = BYTES("b")},
                  &(struct command_more){.owner = BYTES("me")});
    add_sample(&one, &all);
    encode_put(&one, "b", "k", 1);
    command_add_more(&one, 0, &(struct command_more){.upload = upload});
    add_sample(&one, &all);
    if (getenv("GOLDEN_WRITE") != NULL) {
        assert_int_equal(fs_write(GOLDEN, all.data, all.len, 0644, NULL), 0);
    }
    assert_int_equal(fs_read(GOLDEN, 1 << 20, &golden, NULL), 0);
    assert_int_equal(golden.len, all.len);
    assert_memory_equal(golden.data, all.data, all.len);
    buf_free(&one);
    buf_free(&all);
    buf_free(&golden);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_of_row_is_counted),
        cmocka_unit_test(older_programs_open_it_until_the_count_begins),
        cmocka_unit_test(a_step_of_the_count_reads_only_its_own_rows),
        cmocka_unit_test(only_growth_is_refused),
        cmocka_unit_test(an_upload_whose_parts_were_taken_can_be_ended),
        cmocka_unit_test(buckets_of_one_entry_share_their_accounts_room),
        cmocka_unit_test(a_turn_that_was_overtaken_raises_nothing),
        cmocka_unit_test(limits_go_with_their_bucket_or_account),
        cmocka_unit_test(counts_equal_a_recount_however_entries_are_grouped),
        cmocka_unit_test(verify_finds_a_wrong_count),
        cmocka_unit_test(
            the_commands_keep_their_bytes_and_wait_for_all_servers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
