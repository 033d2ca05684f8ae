#include "gateway/access/untrusted_proxy.h"

#include <stdatomic.h>

#include "base/monitor/alarm.h"
#include "base/units.h"
#include "gateway/http/request.h"

#define RENEW_MS 60000 /* so that few requests take the lock of the alarms */

static const struct alarm_kind untrusted ALARM_IS_ADVICE = {
    "proxy-untrusted",
    "A policy tests the client's address, but is given that of a proxy.",
    "If that address is your reverse proxy's, start every server with "
    "--trusted-proxy and the address, and let the proxy send X-Forwarded-For, "
    "because Godwit reads no other such header. Until then, whoever reaches "
    "the proxy counts as coming from there. If it is not yours, do not trust "
    "it, because any client can send such a header. This advice ends a day "
    "after the last such request."};

static atomic_ullong raised_ms; /* 0: it is not raised */

/* Returns a header with the client's address, if that address was not taken. */
static const char *unread_header(const struct request *r)
{
    static const char *const names[] = {"x-forwarded-for", "x-real-ip",
                                        "forwarded"};

    if (r->by_trusted_proxy && request_header(r, "x-forwarded-for") != NULL) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (request_header(r, names[i]) != NULL) {
            return names[i];
        }
    }
    return NULL;
}

void untrusted_proxy_note(const struct request *r, uint64_t now_ms)
{
    const char *header = unread_header(r);
    uint64_t last_ms;

    if (header == NULL) {
        return;
    }
    last_ms = atomic_load(&raised_ms);
    if (last_ms != 0 && now_ms < last_ms + RENEW_MS) {
        return;
    }
    atomic_store(&raised_ms, now_ms);
    alarm_raise(&untrusted, 0,
                "A request came from %s with the header %s. A policy tests "
                "aws:SourceIp, and was given that address instead of the one "
                "in the header.",
                r->peer, header);
}

void untrusted_proxy_tick(uint64_t now_ms)
{
    uint64_t last_ms = atomic_load(&raised_ms);

    if (last_ms != 0 && now_ms > last_ms + DAY_MS) {
        alarm_clear(&untrusted, 0);
        atomic_store(&raised_ms, 0);
    }
}
