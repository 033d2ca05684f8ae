#include "store/health/proof_report.h"

#include <sys/param.h>

#include "base/json/json_write.h"
#include "base/text.h"
#include "store/health/measured.h"

/* A punctual pass ends two intervals after the previous one began. */
#define LATE_INTERVALS 3
/* A shorter interval may be more than the drives can do. */
#define INTERVAL_MIN_MS ((uint64_t)24 * 3600 * 1000)

bool scrub_is_late(uint64_t age_ms, uint64_t interval_ms)
{
    return interval_ms > 0 &&
           age_ms > LATE_INTERVALS * MAX(interval_ms, INTERVAL_MIN_MS);
}

/* The leader's option counts, and any server may lead. So this returns the most
 * lenient one, which is 0 if a server does not scrub. */
static uint64_t interval_of(const struct measured *m)
{
    uint64_t longest_ms = 0;

    for (size_t i = 0; i < m->server_count; i++) {
        const struct measured_server *s = &m->servers[i];
        if (s->state != RECORD_FRESH) {
            continue;
        }
        if (s->record.scrub_interval_ms == 0) {
            return 0;
        }
        longest_ms = MAX(longest_ms, s->record.scrub_interval_ms);
    }
    return longest_ms;
}

static const char *obstacle_of(const struct proof_state *p,
                               uint64_t interval_ms)
{
    if (p->has_misses) {
        return "Some chunks had a shard that was out of reach, missing or "
               "wrong, and are still to be proved.";
    }
    if (interval_ms == 0) {
        return "With --scrub-interval 0, only `godwit job run prover` makes a "
               "proof.";
    }
    return NULL;
}

struct proof_report proof_report_of(const struct measured *m)
{
    const struct proof_state *p = &m->proof;
    uint64_t interval_ms = interval_of(m);
    uint64_t since_ms = p->proved_ms != 0 ? p->proved_ms : p->first_ms;
    struct proof_report report = {
        .proved_ms = p->proved_ms,
        .obstacle = obstacle_of(p, interval_ms),
        .doubts_global_parity = p->doubts_global_parity};

    if (since_ms != 0 && since_ms < m->now_ms &&
        scrub_is_late(m->now_ms - since_ms, interval_ms)) {
        report.late_ms = m->now_ms - since_ms;
    }
    return report;
}

void proof_report_json(const struct proof_report *r, struct json_writer *w)
{
    char when[TEXT_TIME_MAX];

    json_write_object(w, "proof");
    json_write_u64(w, "proved_ms", r->proved_ms);
    json_write_bool(w, "global_parity_unchecked", r->doubts_global_parity);
    json_write_array(w, "details");
    if (r->proved_ms == 0) {
        json_write_text(
            w, NULL, "The redundancy of the chunks has not been proved yet.");
    } else {
        text_iso8601(r->proved_ms, when);
        json_write_textf(
            w, NULL,
            "The redundancy of every chunk stored by %s has been proved.",
            when);
    }
    if (r->obstacle != NULL) {
        json_write_text(w, NULL, r->obstacle);
    }
    json_write_end(w);
    json_write_end(w);
}
