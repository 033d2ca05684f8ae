#include "store/health/record.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/wire.h"

#define FLAGS(X)                  \
    X(service.clock_outvoted)     \
    X(has_leader)                 \
    X(time.alone)                 \
    X(data_folder.refuses_writes) \
    X(data_folder.refuses_deletes)

#define NUMBERS(X)              \
    X(service.leaderless_ms)    \
    X(applied_index)            \
    X(time.own_ms)              \
    X(time.agreed_ms)           \
    X(time.latest_ms)           \
    X(data_folder.disk)         \
    X(data_folder.size_bytes)   \
    X(data_folder.free_bytes)   \
    X(data_folder.write_age_ms) \
    X(certificate_until_ms)     \
    X(pool_percent)             \
    X(gc_delay_ms)              \
    X(scrub_interval_ms)        \
    X(outage_chunks)            \
    X(unmirrored_drives)        \
    X(slots_homeless)           \
    X(targets_failing)          \
    X(events_lost)

/* These follow the text. */
#define LATER_NUMBERS(X)                            \
    X(data_folder.stalled_ms)                       \
    X(hung_drives)                                  \
    X(drives_given)                                 \
    X(frontend.requests[KIND_READS].failing_ms)     \
    X(frontend.requests[KIND_READS].waiting_ms)     \
    X(frontend.requests[KIND_UPLOADS].failing_ms)   \
    X(frontend.requests[KIND_UPLOADS].waiting_ms)   \
    X(frontend.requests[KIND_DELETIONS].failing_ms) \
    X(frontend.requests[KIND_DELETIONS].waiting_ms) \
    X(frontend.certificate.from_ms)                 \
    X(frontend.certificate.until_ms)

#define PUT_FLAG(field) put_u8(out, r->field);
#define PUT_NUMBER(field) put_u64(out, r->field);
#define GET_FLAG(field) r.field = get_u8(&in) != 0;
#define GET_NUMBER(field) r.field = get_u64(&in);

void record_encode(const struct server_record *r, struct buf *out)
{
    put_u8(out, (uint8_t)r->service.phase);
    put_u8(out, (uint8_t)r->key_source);
    FLAGS(PUT_FLAG)
    NUMBERS(PUT_NUMBER)
    put_text(out, r->data_folder.why.text);
    put_u8(out, (uint8_t)r->service.fitness);
    LATER_NUMBERS(PUT_NUMBER)
    put_text(out, r->frontend.certificate.refusal.text);
    put_text(out, r->frontend.directory_outage.text);
    put_u64(out, r->root_keys_mark);
    put_text(out, r->paused_jobs.text);
    put_text(out, r->late_jobs.text);
}

static bool get_reason(struct wire_reader *in, struct err *out)
{
    char *text = get_text(in, ERR_TEXT_SIZE);

    if (text == NULL) {
        return false;
    }
    snprintf(out->text, sizeof out->text, "%s", text);
    free(text);
    return true;
}

bool record_decode(const void *p, size_t len, struct server_record *out)
{
    struct server_record r = {0};
    struct wire_reader in;
    bool valid;

    wire_init(&in, p, len);
    r.service.phase = get_u8(&in);
    r.key_source = get_u8(&in);
    FLAGS(GET_FLAG)
    NUMBERS(GET_NUMBER)
    valid = get_reason(&in, &r.data_folder.why);
    r.service.fitness = get_u8(&in);
    LATER_NUMBERS(GET_NUMBER)
    valid = valid && get_reason(&in, &r.frontend.certificate.refusal) &&
            get_reason(&in, &r.frontend.directory_outage);
    r.root_keys_mark = get_u64(&in);
    valid = valid && get_reason(&in, &r.paused_jobs) &&
            get_reason(&in, &r.late_jobs) && wire_ok(&in) &&
            r.service.phase < PHASES && r.key_source < KEY_SOURCES;
    if (valid) {
        *out = r;
    }
    return valid;
}
