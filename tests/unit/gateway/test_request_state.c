/* test_request_state.c: the states of a request.
 *
 * Goal: a request takes the steps of request.h's table and no other.
 * Method: the table once more, by hand; every pair of states against it.
 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/threads/loop.h"
#include "gateway/http/http_loop.h"
#include "gateway/http/request.h"

static const struct {
    enum request_state from, to;
} steps[] = {
    /* what comes */
    {REQUEST_LINE, REQUEST_CATCHING_UP},
    {REQUEST_CATCHING_UP, REQUEST_LINE},
    {REQUEST_LINE, REQUEST_RECEIVING},
    {REQUEST_LINE, REQUEST_DISCARDING},
    {REQUEST_RECEIVING, REQUEST_STALLED},
    {REQUEST_RECEIVING, REQUEST_HANDLING},
    {REQUEST_RECEIVING, REQUEST_DISCARDING},
    {REQUEST_STALLED, REQUEST_RECEIVING},
    {REQUEST_STALLED, REQUEST_DISCARDING},
    {REQUEST_DISCARDING, REQUEST_ENDING},
    /* what is done */
    {REQUEST_HANDLING, REQUEST_AWAY},
    {REQUEST_HANDLING, REQUEST_ANSWERED},
    {REQUEST_AWAY, REQUEST_ANSWERED},
    {REQUEST_DISCARDING, REQUEST_ANSWERED},
    /* who guesses at keys waits */
    {REQUEST_HANDLING, REQUEST_HELD_BACK},
    {REQUEST_AWAY, REQUEST_HELD_BACK},
    {REQUEST_DISCARDING, REQUEST_HELD_BACK},
    {REQUEST_HELD_BACK, REQUEST_ANSWERED},
    /* what goes out */
    {REQUEST_ANSWERED, REQUEST_SENDING},
    {REQUEST_SENDING, REQUEST_STARVED},
    {REQUEST_STARVED, REQUEST_SENDING},
    /* the client goes, or has its answer */
    {REQUEST_LINE, REQUEST_GONE},
    {REQUEST_RECEIVING, REQUEST_GONE},
    {REQUEST_DISCARDING, REQUEST_GONE},
    {REQUEST_ANSWERED, REQUEST_GONE},
    {REQUEST_SENDING, REQUEST_GONE},
    {REQUEST_ENDING, REQUEST_GONE},
};

static bool is_step(enum request_state from, enum request_state to)
{
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        if (steps[i].from == from && steps[i].to == to) {
            return true;
        }
    }
    return false;
}

static void only_the_steps_of_the_table_are_taken(void **state)
{
    (void)state;
    for (unsigned from = 0; from < REQUEST_STATES; from++) {
        for (unsigned to = 0; to < REQUEST_STATES; to++) {
            if (request_may_move(from, to) != is_step(from, to)) {
                fail_msg("from %u to %u", from, to);
            }
        }
    }
}

/* libmicrohttpd tells nothing of a connection that is suspended. */
static void nobody_goes_while_the_connection_is_suspended(void **state)
{
    (void)state;
    for (unsigned at = 0; at < REQUEST_STATES; at++) {
        struct request r = {.at = at};
        if (request_is_still(&r)) {
            assert_false(request_may_move(at, REQUEST_GONE));
            assert_false(request_is_read(&r));
        }
    }
}

static void another_step_stops_the_process(void **state)
{
    struct http_loop http = {.loop = loop_new()};
    struct request r = {.http = &http};
    int status;
    pid_t child;

    (void)state;
    request_move(&r, REQUEST_RECEIVING);
    assert_int_equal(r.at, REQUEST_RECEIVING);
    child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        struct rlimit none = {0, 0};
        setrlimit(RLIMIT_CORE, &none);
        signal(SIGABRT, SIG_DFL);
        close(STDERR_FILENO);
        request_move(&r, REQUEST_SENDING);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status));
    loop_free(http.loop);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_steps_of_the_table_are_taken),
        cmocka_unit_test(nobody_goes_while_the_connection_is_suspended),
        cmocka_unit_test(another_step_stops_the_process),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
