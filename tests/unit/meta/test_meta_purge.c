/* Goal: a purge finds every shared chunk that has bytes of no body, even if no
 * command has recorded them, and counts only answers to its present step.
 *
 * Method: a catalogue in a folder of its own.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "meta/tables/erasures/command_purge.h"
#include "meta/tables/erasures/meta_purge.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/meta_bundle.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/random_command.h"
#include "tests/lib/temp_dir.h"

static uint64_t propose(struct meta *m, struct buf *command)
{
    struct meta_proposal p = {0};

    assert_int_equal(meta_propose_wait(m, command, &p, NULL), 0);
    buf_free(command);
    return p.body;
}

/* Names @count of the ten slices of a chunk, and returns half of its id. */
static uint64_t put_slices(struct meta *m, unsigned chunk, unsigned count)
{
    uint8_t manifest[RANDOM_SLICE_SIZE];
    const struct meta_content content = {.size_bytes = 100,
                                         .manifest = manifest,
                                         .manifest_len = sizeof manifest};

    for (unsigned i = 0; i < count; i++) {
        struct buf command = {0};
        char key[32];
        snprintf(key, sizeof key, "%u-%u", chunk, i);
        random_slice(RANDOM_SHARED + chunk, i, manifest);
        COMMAND(&command, OBJECT_PUT, .bucket = bytes_of("b"),
                .key = bytes_of(key), .content = command_content(&content),
                .etag = bytes_of("e"), .attrs = bytes_of("a"), .time_ms = 2);
        propose(m, &command);
    }
    return load_u64(manifest + 8);
}

static void chunks_with_bytes_of_no_body_are_found(void **state)
{
    char *dir = temp_dir_new();
    struct meta *m = must_open(dir);
    struct meta_gap_search search = {0};
    struct meta_hollow found[3];
    uint64_t first, last;
    size_t total = 0, count = 0;

    (void)state;
    assert_int_equal(bucket_create(m, "b"), 0);
    first = put_slices(m, 1, 9);
    put_slices(m, 2, 10);
    last = put_slices(m, 3, 1);
    while (!search.ended && total < 3) {
        assert_int_equal(
            meta_gaps_find(m, &search, found + total, 1, &count, NULL), 0);
        total += count;
    }
    assert_int_equal(total, 2);
    assert_int_equal(found[0].hi, first);
    assert_int_equal(found[1].hi, last);
    meta_close(m);
    temp_dir_free(dir);
}

static void a_late_answer_does_not_count_for_the_next_step(void **state)
{
    char *dir = temp_dir_new();
    struct meta *m = must_open(dir);
    struct buf command = {0};
    struct meta_purge p;
    uint64_t first, second;

    (void)state;
    COMMAND(&command, PURGE_ASK, .task = META_PURGE_CHECK);
    first = propose(m, &command);
    COMMAND(&command, PURGE_TELL, .server = 1, .step = first,
            .waiting = bytes_of(""));
    propose(m, &command);
    COMMAND(&command, PURGE_ASK, .task = META_PURGE_WIPE);
    second = propose(m, &command);
    COMMAND(&command, PURGE_TELL, .server = 2, .step = second,
            .waiting = bytes_of("a drive is down"));
    propose(m, &command);
    COMMAND(&command, PURGE_TELL, .server = 2, .step = first,
            .waiting = bytes_of(""));
    propose(m, &command);
    assert_int_equal(meta_purge_get(m, &p, NULL), 0);
    assert_int_equal(p.task, META_PURGE_WIPE);
    assert_null(meta_purge_waiting(&p, 1));
    assert_string_equal(meta_purge_waiting(&p, 2), "a drive is down");
    meta_purge_free(&p);
    meta_close(m);
    temp_dir_free(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(chunks_with_bytes_of_no_body_are_found),
        cmocka_unit_test(a_late_answer_does_not_count_for_the_next_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
