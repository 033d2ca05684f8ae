#include <microhttpd.h>

#include "base/check.h"
#include "base/clock.h"
#include "gateway/http/http_loop.h"
#include "gateway/http/request.h"

#define TO(state) (1u << REQUEST_##state)

/* The table of request.h. */
static const struct {
    bool is_read;  /* the loop reads from the connection meanwhile */
    bool is_still; /* the connection is suspended meanwhile */
    unsigned next; /* TO each state that may follow */
} states[REQUEST_STATES] = {
    [REQUEST_LINE] = {.is_read = true,
                      .next = TO(CATCHING_UP) | TO(RECEIVING) | TO(DISCARDING) |
                              TO(GONE)},
    [REQUEST_CATCHING_UP] = {.is_still = true, .next = TO(LINE)},
    [REQUEST_RECEIVING] = {.is_read = true,
                           .next = TO(STALLED) | TO(HANDLING) | TO(DISCARDING) |
                                   TO(GONE)},
    [REQUEST_STALLED] = {.is_still = true,
                         .next = TO(RECEIVING) | TO(DISCARDING)},
    [REQUEST_HANDLING] = {.next = TO(AWAY) | TO(HELD_BACK) | TO(ANSWERED)},
    [REQUEST_AWAY] = {.is_still = true, .next = TO(HELD_BACK) | TO(ANSWERED)},
    [REQUEST_DISCARDING] = {.is_read = true,
                            .next = TO(HELD_BACK) | TO(ANSWERED) | TO(ENDING) |
                                    TO(GONE)},
    [REQUEST_HELD_BACK] = {.is_still = true, .next = TO(ANSWERED)},
    [REQUEST_ANSWERED] = {.next = TO(SENDING) | TO(GONE)},
    [REQUEST_SENDING] = {.next = TO(STARVED) | TO(GONE)},
    [REQUEST_STARVED] = {.is_still = true, .next = TO(SENDING)},
    [REQUEST_ENDING] = {.is_read = true, .next = TO(GONE)},
};

bool request_may_move(enum request_state from, enum request_state to)
{
    return (states[from].next & 1u << to) != 0;
}

bool request_is_read(const struct request *r)
{
    return states[r->at].is_read;
}

bool request_is_still(const struct request *r)
{
    return states[r->at].is_still;
}

bool request_on_loop(const struct request *r)
{
    return r->http != NULL && loop_is_owner(r->http->loop);
}

void request_move(struct request *r, enum request_state to)
{
    bool was_still = request_is_still(r);

    CHECK_ON_LOOP(r->http->loop);
    CHECK(request_may_move(r->at, to));
    r->at = to;
    if (!was_still && request_is_still(r)) {
        MHD_suspend_connection(r->connection);
    } else if (was_still && !request_is_still(r)) {
        r->rate_mark_us = clock_mono_us();
        r->rate_bytes = r->rate_taken = 0;
        MHD_resume_connection(r->connection);
        r->http->run_owed = true;
    }
}
