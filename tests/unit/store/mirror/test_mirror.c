/* test_mirror.c: the pure parts of the catalogue's mirror.
 *
 * Goal: the bytes stay what they are; a journal amounts to the log that Raft
 * kept; nothing is destroyed that may still be needed.
 * Method: a golden stream, journals of changing leaders, and listings.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "crypto/prim.h"
#include "store/mirror/journal_frame.h"
#include "store/mirror/plan.h"

#define GOLDEN "tests/golden/mirror-v1.bin"
#define MIB ((uint64_t)1 << 20)

/* ---- the format ---- */

static const uint8_t root[ROOT_KEY] = {1, 2, 3}, secret[SHARE_BYTES] = {4, 5};
static const struct stream_head head = {
    .name = {STREAM_JOURNAL, 255, 0x123456789abc, {9, 8, 7}},
    .cluster = {6},
    .server = 3,
    .partitions = 256,
    .k = 4,
    .n = 6,
    .era = 11,
    .made_ms = 12,
    .index = 13,
    .bytes = 14,
    .applied = 15};

/* Six heads, and then the six parts of frame 5. */
static size_t make_stream(struct buf *frame, struct buf *out)
{
    const struct raft_log_entry entry = {2, 8, 1, "commands", 8};
    struct prim_aead *cipher = stream_cipher(&head, root, secret);
    size_t part;

    journal_frame_encode(frame, 99, (struct raft_point){7, 1}, &entry, 1);
    part = part_bytes(&head, frame->len);
    buf_reserve(out, 6 * (FRAGMENT_HEAD + part));
    for (uint16_t i = 1; i <= 6; i++, out->len += FRAGMENT_HEAD) {
        struct share share = share_of(secret, 0, 4, i);
        fragment_encode_head(&head, &share, out->data + out->len);
    }
    frame_split(&head, cipher, 5, frame->data, frame->len,
                out->data + out->len);
    out->len += 6 * part;
    prim_aead_free(cipher);
    return part;
}

static void the_golden_stream_is_written_and_read_the_same(void **state)
{
    struct buf frame = {0}, made = {0}, golden = {0};
    size_t part = make_stream(&frame, &made);
    const uint8_t *parts[6] = {NULL};
    struct share shares[4];
    struct stream_head read;
    struct prim_aead *cipher;
    uint8_t found[SHARE_BYTES], out[256];

    (void)state;
    if (getenv("GOLDEN_WRITE") != NULL) {
        assert_int_equal(fs_write(GOLDEN, made.data, made.len, 0644, NULL), 0);
    }
    assert_int_equal(fs_read(GOLDEN, MIB, &golden, NULL), 0);
    assert_int_equal(golden.len, made.len);
    assert_memory_equal(golden.data, made.data, made.len);
    for (size_t i = 2; i < 6; i++) {
        assert_int_equal(fragment_decode_head(golden.data + i * FRAGMENT_HEAD,
                                              &read, &shares[i - 2], NULL),
                         0);
        parts[i] = golden.data + (size_t)6 * FRAGMENT_HEAD + i * part;
        assert_true(part_is_intact(&read, (unsigned)i, 5, parts[i]));
        assert_false(part_is_intact(&read, (unsigned)i, 6, parts[i]));
    }
    shares_combine(shares, 4, found);
    cipher = stream_cipher(&read, root, found);
    assert_int_equal(frame_join(&read, cipher, 4, parts, frame.len, out, NULL),
                     ERR_MISMATCH);
    assert_int_equal(frame_join(&read, cipher, 5, parts, frame.len, out, NULL),
                     0);
    assert_memory_equal(out, frame.data, frame.len);
    prim_aead_free(cipher);
    buf_free(&frame);
    buf_free(&made);
    buf_free(&golden);
}

static void only_the_mirrors_own_names_are_taken(void **state)
{
    static const char *const others[] = {
        "",
        "-",
        "base-",
        "base-0-1-0000000000000000",
        "note-0-0000000000000001-0000000000000000",
        "base-256-0000000000000001-0000000000000000",
        "base-0-0000000000000001-0000000000000000.bak"};
    char text[FRAGMENT_NAME_MAX];
    struct stream_name name;
    bool unfinished = false;

    (void)state;
    fragment_name(&head.name, true, text);
    assert_string_equal(text,
                        "journal-255-0000123456789abc-0908070000000000.part");
    assert_true(fragment_parse_name(text, &name, &unfinished) && unfinished);
    assert_int_equal(stream_name_order(&name, &head.name), 0);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        assert_false(fragment_parse_name(others[i], &name, &unfinished));
    }
    assert_true(stream_sequence(5000 << 12 | 4095, 10, 0) >
                (5000 << 12 | 4095));
}

/* ---- journals ---- */

/* Adds a frame with an entry for each digit of @terms. */
static bool add(struct journal_terms *t, uint64_t index, uint64_t term,
                const char *terms)
{
    struct raft_log_entry entries[16] = {{0}};
    struct journal_frame f;
    struct buf frame = {0};
    bool continues;

    for (size_t i = 0; terms[i] != '\0'; i++) {
        entries[i] = (struct raft_log_entry){.term = (uint64_t)(terms[i] - '0'),
                                             .data = ""};
    }
    journal_frame_encode(&frame, 0, (struct raft_point){index, term}, entries,
                         strlen(terms));
    assert_true(journal_frame_open(&f, frame.data, frame.len));
    continues = journal_terms_add(t, &f);
    buf_free(&frame);
    return continues;
}

/* @terms are those from index 11 on. */
static void assert_log(const struct journal_terms *t, const char *terms)
{
    assert_int_equal(t->last.index, 10 + strlen(terms));
    for (size_t i = 0; i <= strlen(terms); i++) {
        assert_int_equal(journal_term_at(t, 11 + i),
                         terms[i] != '\0' ? terms[i] - '0' : 0);
    }
}

static void a_later_leader_replaces_entries_and_a_repeat_does_not(void **state)
{
    struct journal_terms t = {.last.index = 10};

    (void)state;
    assert_true(add(&t, 7, 1, "111122"));
    assert_log(&t, "122");
    assert_true(add(&t, 10, 1, "1")); /* the torn beginning of a new journal */
    assert_log(&t, "122");
    assert_true(add(&t, 11, 0, "3"));
    assert_log(&t, "13");
    assert_false(add(&t, 13, 3, "3"));
    assert_false(add(&t, 12, 2, "4"));
    assert_true(add(&t, 12, 3, "34"));
    assert_log(&t, "1334");
    journal_terms_free(&t);
}

static void entries_that_the_base_has_replaced_do_not_count(void **state)
{
    struct journal_terms t = {.last.index = 10};

    (void)state;
    assert_true(add(&t, 8, 1, "1111"));
    assert_true(add(&t, 8, 0, "2"));
    assert_true(add(&t, 9, 2, "2"));
    assert_log(&t, "");
    assert_int_equal(t.last.term, 2);
    journal_terms_free(&t);
}

/* ---- the plan ---- */

static void writes_wait_only_where_that_adds_safety(void **state)
{
    const struct disk flash = {.id = 1}, other = {.id = 2};
    const struct disk virtio = {.id = 5, .may_rotate = true};
    const struct disk rotating = {.id = 3, .rotates = true},
                      rotating_too = {.id = 4, .rotates = true};

    (void)state;
    assert_int_equal(plan_pace(MIRROR_AUTO, flash, &flash, 1).wait,
                     JOURNAL_WRITTEN);
    assert_int_equal(plan_pace(MIRROR_AUTO, flash, &other, 1).wait,
                     JOURNAL_SYNCED);
    assert_int_equal(plan_pace(MIRROR_AUTO, flash, &rotating, 1).wait,
                     JOURNAL_NO_WAIT);
    assert_int_equal(plan_pace(MIRROR_AUTO, rotating, &rotating_too, 1).wait,
                     JOURNAL_SYNCED);
    assert_int_equal(plan_pace(MIRROR_AUTO, flash, &virtio, 1).wait,
                     JOURNAL_SYNCED);
    assert_int_equal(plan_pace(MIRROR_AUTO, virtio, &rotating, 1).wait,
                     JOURNAL_SYNCED);
    assert_int_equal(plan_pace(MIRROR_WAIT, flash, &rotating, 1).wait,
                     JOURNAL_SYNCED);
    assert_int_equal(plan_pace(MIRROR_FOLLOW, flash, &other, 1).wait,
                     JOURNAL_NO_WAIT);
}

static void the_code_fits_the_drives_and_the_size_its_bound(void **state)
{
    static const unsigned k_of[] = {0, 1, 1, 1, 2, 3, 4, 4};
    const struct ec_policy policy = {4, 2, 0};
    const struct mirror_shape six = {4, 6};

    (void)state;
    for (unsigned drives = 1; drives <= 7; drives++) {
        struct mirror_shape shape = plan_shape(policy, drives);
        uint64_t fresh = 100 * MIB / shape.k * shape.n;
        assert_int_equal(shape.k, k_of[drives]);
        assert_int_equal(shape.n, drives < 6 ? drives : 6);
        assert_false(plan_is_too_large(shape, fresh, fresh / 5, 100 * MIB));
    }
    assert_false(plan_is_too_large(six, 150 * MIB, 100 * MIB, 100 * MIB));
    assert_true(plan_is_too_large(six, 150 * MIB, 107 * MIB, 100 * MIB));
    assert_true(plan_is_too_large(six, MIB, 1500 * MIB, 1000 * MIB));
}

static void the_root_key_takes_two_drives_and_outlasts_the_objects(void **state)
{
    (void)state;
    for (uint8_t k = 1; k <= GEOMETRY_K_MAX; k++) {
        for (uint8_t m = 0; m <= GEOMETRY_M_MAX; m++) {
            const struct ec_policy p = {k, m, 0};
            unsigned before = plan_threshold(p, 0);
            for (unsigned drives = 1; drives <= 30; drives++) {
                unsigned t = plan_threshold(p, drives);
                assert_in_range(t, 2, k > 2 ? k : 2);
                assert_true(t == 2 || t + m <= drives);
                assert_int_equal(
                    plan_round(p, 7, t) == plan_round(p, 7, before),
                    t == before);
                before = t;
            }
            /* With enough drives, the shares of earlier releases still fit. */
            assert_int_equal(before, k > 2 ? k : 2);
            assert_int_equal(plan_round(p, 7, before), 7);
        }
    }
}

static void the_missing_servers_must_be_no_majority_of_the_voters(void **state)
{
    static const unsigned rows[][3] = {
        /* servers, voters, mirrors needed */
        {1, 1, 1}, {2, 1, 2}, {3, 3, 2}, {4, 3, 3}, {5, 5, 3}, {9, 5, 7}};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const unsigned *r = rows[i];
        assert_true(plan_has_every_write(r[0], r[1], r[2]));
        assert_false(plan_has_every_write(r[0], r[1], r[2] - 1));
    }
    assert_false(plan_has_every_write(0, 0, 1));
}

/* @streams has a letter for each second: a base, an unfinished one, a journal,
 * the files, or a key. Capitals are of another root key. Returns the same text,
 * with a dot for each that is doomed. */
static char *survivors(const char *streams, const struct mirror_facts *facts)
{
    struct listing all = {0}, doomed = {0};
    char *left = mem_strdup(streams);

    for (size_t i = 0; streams[i] != '\0'; i++) {
        char kind = (char)(streams[i] | 0x20);
        struct listed s = {.name = {.kind = kind == 'j'   ? STREAM_JOURNAL
                                            : kind == 'f' ? STREAM_FILES
                                            : kind == 'k' ? STREAM_KEY
                                                          : STREAM_BASE,
                                    .sequence = (i + 1) * 1000 << 12,
                                    .mark = {kind != streams[i]}},
                           .finished = kind != 'u',
                           .unfinished = kind == 'u'};
        listing_merge(&all, &(struct listing){&s, 1});
    }
    plan_doomed(&all, facts, &doomed);
    for (size_t i = 0; i < doomed.count; i++) {
        left[stream_sequence_ms(doomed.items[i].name.sequence) / 1000 - 1] =
            '.';
    }
    listing_free(&all);
    listing_free(&doomed);
    return left;
}

static void assert_left(const char *streams, const struct mirror_facts *facts,
                        const char *expected)
{
    char *left = survivors(streams, facts);

    assert_string_equal(left, expected);
    free(left);
}

static uint64_t at(uint64_t second)
{
    return second * 1000 << 12;
}

static void a_base_goes_only_after_a_newer_one(void **state)
{
    struct mirror_line line = {.base = at(5), .own = at(3), .journal = at(8)};
    struct mirror_facts facts = {.partitions = &line,
                                 .partition_count = 1,
                                 .has_key = true,
                                 .now_ms = 9000};

    (void)state;
    assert_left("bjbjbjuj", &facts, "bj..bj.j");
    facts.may_delete = true;
    assert_left("bjbjbjuj", &facts, "....bj.j");
    facts.window_ms = 5000;
    assert_left("bjbjbjuj", &facts, "..bjbj.j");
    facts.now_ms = 0; /* the sequences are ahead */
    assert_left("bjbjbjuj", &facts, "bjbjbj.j");
    line.aged = at(3);
    assert_left("bjbjbjuj", &facts, "..bjbj.j");
    line.erasing = true;
    assert_left("bjbjbjuj", &facts, "....bj.j");
    line.base = 0;
    assert_left("bjujujuj", &facts, "bj.....j");
}

static void shares_go_only_when_nothing_needs_them(void **state)
{
    const struct stream_name shares = {STREAM_KEY, 0, at(3), {0}};
    struct mirror_line line = {.base = at(4)};
    struct mirror_facts facts = {.partitions = &line,
                                 .partition_count = 1,
                                 .has_key = true,
                                 .stores_key = true,
                                 .may_delete = true};

    (void)state;
    assert_left("Kkkb", &facts, "Kkkb");
    facts.shares = &shares;
    assert_left("KkkB", &facts, "K.kB");
    assert_left("Kkkb", &facts, "..kb");
    facts.stores_key = false;
    assert_left("Kkkb", &facts, "...b");
    facts.has_key = false;
    assert_left("Kkkb", &facts, "Kkkb");
    line.erasing = true;
    assert_left("Kkkbf", &facts, "Kkk.f");
    facts.option = MIRROR_OFF;
    assert_left("Kkkbf", &facts, ".....");
    facts.may_delete = false;
    assert_left("Kkkbf", &facts, "Kkkbf");
}

static void an_old_copy_stays_while_the_new_one_cannot_be_read(void **state)
{
    const struct mirror_line line = {.base = at(3), .k = 4};
    const struct mirror_facts facts = {.partitions = &line,
                                       .partition_count = 1,
                                       .files = {.base = at(6), .k = 4}};
    struct listed s[] = {
        {{.kind = STREAM_BASE, .sequence = at(1)}, .finished = 0x3f},
        {{.kind = STREAM_JOURNAL, .sequence = at(2)}, .finished = 0x3f},
        {{.kind = STREAM_BASE, .sequence = at(3)}, .finished = 0x0f},
        {{.kind = STREAM_BASE, .sequence = at(2)}, .unfinished = 0x3f},
        {{.kind = STREAM_FILES, .sequence = at(5)}, .finished = 0x3f},
    };
    const struct listing all = {s, sizeof s / sizeof s[0]};

    (void)state;
    for (size_t old = 0; old < 2; old++) {
        assert_false(plan_is_unreplaced(&all, &facts, 0x30, &s[old]));
        assert_true(plan_is_unreplaced(&all, &facts, 0x01, &s[old]));
    }
    assert_true(
        plan_is_unreplaced(&all, &facts, 0, &s[4])); /* none is listed */
    s[2].finished = 0x07;
    s[2].unfinished = 0x38;
    assert_true(plan_is_unreplaced(&all, &facts, 0, &s[0]));
    assert_false(plan_is_unreplaced(&all, &facts, 0, &s[3])); /* of no use */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_golden_stream_is_written_and_read_the_same),
        cmocka_unit_test(only_the_mirrors_own_names_are_taken),
        cmocka_unit_test(
            the_root_key_takes_two_drives_and_outlasts_the_objects),
        cmocka_unit_test(the_missing_servers_must_be_no_majority_of_the_voters),
        cmocka_unit_test(a_later_leader_replaces_entries_and_a_repeat_does_not),
        cmocka_unit_test(entries_that_the_base_has_replaced_do_not_count),
        cmocka_unit_test(writes_wait_only_where_that_adds_safety),
        cmocka_unit_test(the_code_fits_the_drives_and_the_size_its_bound),
        cmocka_unit_test(a_base_goes_only_after_a_newer_one),
        cmocka_unit_test(shares_go_only_when_nothing_needs_them),
        cmocka_unit_test(an_old_copy_stays_while_the_new_one_cannot_be_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
