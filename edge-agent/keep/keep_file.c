/* keep_file.c: saves and loads DATA/requests.
 *
 * The file is replaced as a whole, after the ring's states are durable. It
 * holds "GWRQ", the version 1 (u32), these parts, and the CRC32C of everything
 * before it. A number is a u64, a flag a byte, and a text a u32 length and its
 * bytes. Periods are a count and pairs of dates.
 *
 *   counters    refused triggers; for --fetch-limit the used bytes, the day,
 *               and the ms that the agent has run in it
 *   era         that of the last orders; the highest id whose delivery a new
 *               era has undone; a flag while that goes on
 *   requests    a count; for each its id, eight flags (trigger, urgent,
 *               uncertain, cancelled, closed, announced, overflowed, has yet to
 *               undo deliveries), prefix, delivered objects, bytes and periods.
 *               One of the cluster then has since and until. A trigger has its
 *               reason; epoch, beginning and end; and epoch and end after a
 *               reboot. 2^50 is added to these times. With the flag uncertain,
 *               it is the extra time of a trigger that has waited.
 *   deliveries  a count; for each a prefix and periods
 *   references  up to the checksum: id in the spool, id in the ring, size,
 *               beginning, end, hash of the key, class, three flags (dated, in
 *               doubt, renamed)
 *
 * If the file is damaged, the marked objects are still delivered, but one that
 * was under way may arrive twice.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wire.h"
#include "edge-agent/keep/keep_internal.h"
#include "edge-agent/link/small_file.h"

static const struct small_format format = {
    .damage =
        "the requests for recordings are damaged; what they have marked is "
        "still delivered",
    .bytes_max = 1U << 20, /* Full tables take a fifth of this. */
    .has_copy = true,
    .magic = 0x51525747u, /* "GWRQ" */
    .sum = SMALL_FILE_SUM_LAST,
    .reserve_bytes_max = SIZE_MAX};

static void code_u64(struct small_codec *c, uint64_t *value)
{
    *value = small_file_number(c, *value, UINT64_MAX);
}

static void code_time(struct small_codec *c, int64_t *ms)
{
    *ms = (int64_t)small_file_number(c, (uint64_t)(*ms + TIMEBASE_MS_MAX),
                                     2 * TIMEBASE_MS_MAX) -
          TIMEBASE_MS_MAX;
}

static void code_flag(struct small_codec *c, bool *flag)
{
    if (c->out != NULL) {
        put_u8(c->out, *flag);
    } else {
        *flag = get_u8(&c->in) != 0;
    }
}

static void code_text(struct small_codec *c, char *text, size_t size)
{
    char *found;

    if (c->out != NULL) {
        put_text(c->out, text);
        return;
    }
    found = get_text(&c->in, size - 1);
    snprintf(text, size, "%s", found != NULL ? found : "");
    free(found);
}

static void code_periods(struct small_codec *c, struct periods *s)
{
    s->count = (size_t)small_file_number(c, s->count, PERIODS_MAX);
    for (size_t i = 0; i < s->count; i++) {
        code_u64(c, &s->at[i].from_ms);
        code_u64(c, &s->at[i].to_ms);
    }
}

static void code_request(struct small_codec *c, struct keep_request *r)
{
    bool closed = keep_is_closed(r);
    bool *flags[] = {&r->trigger,         &r->order.urgent, &r->order.uncertain,
                     &r->order.cancelled, &closed,          &r->announced,
                     &r->overflowed,      &r->order.again};

    code_u64(c, &r->order.id);
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        code_flag(c, flags[i]);
    }
    if (c->out == NULL && closed) {
        keep_advance(r, KEEP_CLOSE);
    }
    code_text(c, r->order.prefix, sizeof r->order.prefix);
    code_u64(c, &r->delivered_objects);
    code_u64(c, &r->delivered_bytes);
    code_periods(c, &r->delivered);
    if (!r->trigger) {
        code_u64(c, &r->order.since_ms);
        code_u64(c, &r->order.until_ms);
        return;
    }
    code_text(c, r->reason, sizeof r->reason);
    r->period.epoch =
        (uint32_t)small_file_number(c, r->period.epoch, UINT32_MAX);
    code_time(c, &r->period.begin_ms);
    code_time(c, &r->lease_ms);
    r->sequel.epoch =
        (uint32_t)small_file_number(c, r->sequel.epoch, UINT32_MAX);
    code_time(c, &r->sequel.end_ms);
    if (c->out == NULL) {
        r->period.end_ms = r->lease_ms;
    }
}

static void code_reference(struct small_codec *c, struct spool_reference *r)
{
    code_u64(c, &r->id);
    code_u64(c, &r->object);
    code_u64(c, &r->stored_size);
    code_u64(c, &r->begin_ms);
    code_u64(c, &r->end_ms);
    r->hash = (uint32_t)small_file_number(c, r->hash, UINT32_MAX);
    r->class_id = (uint8_t)small_file_number(c, r->class_id, SPOOL_CLASSES - 1);
    code_flag(c, &r->dated);
    code_flag(c, &r->in_doubt);
    code_flag(c, &r->renamed);
}

/* Codes everything between the version and the references. */
static void code_tables(struct small_codec *c, struct keep *k)
{
    size_t count;

    code_u64(c, &k->triggers_refused);
    code_u64(c, &k->prepaid_bytes);
    code_u64(c, &k->quota.day);
    code_u64(c, &k->quota.run_ms);
    code_u64(c, &k->era.id);
    code_u64(c, &k->era.reverted_max);
    code_flag(c, &k->era.reverting);
    count = (size_t)small_file_number(c, k->count, KEEP_TRACKED_MAX);
    for (size_t i = 0; i < count; i++) {
        code_request(c, c->out != NULL ? k->requests[i] : keep_add_request(k));
    }
    k->history_count =
        (size_t)small_file_number(c, k->history_count, KEEP_HISTORIES_MAX);
    if (c->out == NULL) {
        k->histories = mem_calloc(k->history_count + 1, sizeof k->histories[0]);
    }
    for (size_t i = 0; i < k->history_count; i++) {
        code_text(c, k->histories[i].prefix, sizeof k->histories[i].prefix);
        code_periods(c, &k->histories[i].periods);
    }
}

static int write_file(struct keep *k, struct err *err)
{
    char *path = mem_printf("%s/requests", k->data);
    struct buf b = {0};
    struct small_codec c = {.out = &b};
    int code;

    code_tables(&c, k);
    for (size_t i = 0; i < k->references.count; i++) {
        if (!k->references.items[i].withdrawn) {
            code_reference(&c, &k->references.items[i]);
        }
    }
    code = small_file_save(&format, k->data, path, &b, err);
    buf_free(&b);
    free(path);
    return code;
}

int keep_file_save(struct keep *k, struct err *err)
{
    struct err why = {{0}};
    int code = ring_sync(k->ring, &why);

    if (code == 0) {
        code = write_file(k, &why);
    }
    if (code != 0 && !k->save_failed) {
        log_line(LOG_ERROR, "could not save the requests for recordings", "err",
                 why.text, NULL);
    }
    k->saved_ms = clock_elapsed_ms();
    k->dirty = k->save_failed = code != 0;
    if (code != 0) {
        return err_set(err, code, "%s", why.text);
    }
    k->must_save = false;
    k->saves++;
    return 0;
}

static int decode(struct keep *k, const struct buf *b)
{
    struct spool_references *list = &k->references;
    struct small_codec c = {0};
    uint64_t last = 0;

    wire_init(&c.in, b->data, b->len);
    code_tables(&c, k);
    k->quota.used_bytes = k->prepaid_bytes;
    list->items = mem_calloc(KEEP_REFERENCES_MAX, sizeof list->items[0]);
    while (c.in.left > 0 && list->count < KEEP_REFERENCES_MAX) {
        struct spool_reference r = {.limited = true};

        code_reference(&c, &r);
        if (!wire_ok(&c.in) || r.id <= last) {
            return ERR_CORRUPT;
        }
        last = r.id;
        list->items[list->count++] = r;
    }
    return wire_done(&c.in) ? 0 : ERR_CORRUPT;
}

int keep_file_load(struct keep *k, struct err *err)
{
    char *path = mem_printf("%s/requests", k->data);
    struct buf b = {0};
    int code = small_file_load(&format, path, &b, err);

    if (code == ERR_IO || (code == 0 && decode(k, &b) != 0)) {
        code = small_file_damaged(&format, path);
    }
    if (code == ERR_CORRUPT) {
        while (k->count > 0) {
            keep_remove_request(k, 0);
        }
        k->dirty = true;
        code = 0;
    }
    buf_free(&b);
    free(path);
    return code == ERR_NOT_FOUND ? 0 : code;
}
