/* POST /-/edge/v1/kept: stores a device's state (fleet/keep_state.h). The
 * catalogue gets what was understood of it, and never the device's own bytes.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "fleet/keep_state.h"
#include "gateway/access/edge_auth.h"
#include "gateway/edge/device_handover.h"
#include "gateway/http/request.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_kept.h"
#include "store/identity/access.h"
#include "store/store.h"

_Static_assert(KEEP_REASON_MAX <= META_FETCH_TEXT_MAX, "a reason fits");
_Static_assert(KEEP_MARK_MAX <= META_FETCH_TEXT_MAX, "a mark fits");
_Static_assert(KEEP_COUNT_MAX <= META_FETCH_COUNT_MAX, "a count fits");
_Static_assert(KEEP_STATE_REQUESTS_MAX <= META_FETCH_ITEMS_MAX,
               "all items fit");

/* The command, and the memory to which it points. */
struct draft {
    struct command_device_kept command;
    struct command_fetch_trigger triggers[KEEP_STATE_REQUESTS_MAX];
    struct command_fetch_progress progress[KEEP_STATE_REQUESTS_MAX];
    char *texts[3 * KEEP_STATE_REQUESTS_MAX + 1];
    size_t trigger_count, progress_count, text_count;
    struct meta_device device;
    struct meta_order *orders; /* as they were asked */
    size_t order_count;
};

/* Takes @text. */
static struct command_bytes hold(struct draft *d, char *text)
{
    d->texts[d->text_count++] = text;
    return bytes_of(text);
}

static int take_holdings(struct draft *d, const struct json_node *state,
                         struct err *err)
{
    struct keep_holdings h = {.count = 0};
    struct buf json = {0};
    struct json_writer w;

    if (json_at(state, "rules") == NULL) {
        return 0;
    }
    if (keep_holdings_read(state, &h, err) != 0) {
        return ERR_BAD_INPUT;
    }
    w = json_write_start(&json);
    keep_holdings_write(&w, &h);
    json_write_finish(&w);
    d->command.holdings = hold(d, (char *)json.data);
    d->command.triggers_refused = h.triggers_refused;
    d->command.damaged_objects = h.damaged_objects;
    for (size_t i = 0; i < h.count; i++) {
        d->command.objects += h.rules[i].objects;
    }
    return 0;
}

static int take_mark(struct draft *d, const struct json_node *mark,
                     struct err *err)
{
    size_t len;

    if (mark == NULL) {
        return 0;
    }
    len = strlen(mark->text);
    if (mark->kind != JSON_STRING || len > KEEP_MARK_MAX ||
        !text_utf8(mark->text, len) || text_has_control(mark->text, len)) {
        return err_set(err, ERR_BAD_INPUT,
                       "erasures_mark: must be a text of at most %d bytes",
                       KEEP_MARK_MAX);
    }
    d->command.mark = bytes_of(mark->text);
    return 0;
}

static void add_progress(struct draft *d, const struct keep_progress *p)
{
    struct buf json = {0};
    struct json_writer w = json_write_start(&json);

    keep_progress_write_outcome(&w, p);
    json_write_finish(&w);
    d->progress[d->progress_count++] = (struct command_fetch_progress){
        .id = p->id,
        .delivered_objects = p->delivered_objects,
        .delivered_bytes = p->delivered_bytes,
        .pending_objects = p->pending_objects,
        .pending_bytes = p->pending_bytes,
        .uncertain_objects =
            (uint32_t)smaller_u64(p->uncertain_objects, UINT32_MAX),
        .finished = p->finished,
        .incomplete =
            p->missing.count > 0 || p->gaps_under[0] != '\0' || p->lacks_init,
        .json = hold(d, (char *)json.data)};
    if (p->trigger) {
        d->triggers[d->trigger_count++] = (struct command_fetch_trigger){
            .id = p->id,
            .since_ms = p->since_ms,
            .until_ms = p->until_ms,
            .prefix = hold(d, mem_strdup(p->prefix)),
            .reason = hold(d, mem_strdup(p->reason)),
            .urgent = p->urgent};
    }
}

/* The device is not asked for another owner's time, so that is missing. */
static void add_unasked(const struct draft *d, struct keep_progress *p)
{
    for (size_t i = 0; i < d->order_count; i++) {
        const struct meta_order *asked = &d->orders[i];
        struct meta_order sent = *asked;

        if (asked->id != p->id || !device_handover_narrow(&d->device, &sent)) {
            continue;
        }
        const struct periods exact = {};
        const struct periods estimated = p->estimated;

        /* An earlier order may have been wider. */
        p->since_ms = sent.since_ms;
        p->until_ms = sent.until_ms;
        keep_progress_partition(p, &exact);
        p->since_ms = asked->since_ms;
        p->until_ms = asked->until_ms;
        keep_progress_partition(p, &exact);
        p->estimated = estimated;
        periods_remove(&p->estimated, sent.until_ms, UINT64_MAX,
                       PERIODS_INWARD);
    }
}

static int read_orders(struct request *r, struct draft *d, struct err *err)
{
    struct meta *m = r->store->meta;
    int rc = meta_device_local(m, r->user->device, &d->device, err);

    if (rc != 0) {
        return rc == ERR_NOT_FOUND ? ERR_DENIED : rc;
    }
    return meta_orders_local(m, d->device.name, KEEP_ORDERS_MAX, &d->orders,
                             &d->order_count, err);
}

static int take_requests(struct draft *d, const struct json_node *list,
                         struct err *err)
{
    if (list != NULL &&
        (list->kind != JSON_ARRAY || list->count > KEEP_STATE_REQUESTS_MAX)) {
        return err_set(err, ERR_BAD_INPUT,
                       "requests: must be a list of at most %d items",
                       KEEP_STATE_REQUESTS_MAX);
    }
    JSON_EACH (item, list, "") {
        struct keep_progress p = {.id = 0};

        if (keep_progress_read(item, &p, err) != 0) {
            return err_wrap(err, ERR_BAD_INPUT, "requests[%zu]",
                            d->progress_count);
        }
        add_unasked(d, &p);
        add_progress(d, &p);
    }
    return 0;
}

static int store_state(struct request *r, const struct json_node *state,
                       struct draft *d, struct err *err)
{
    const struct command_device_kept *c = &d->command;
    int rc;

    if (state->kind != JSON_OBJECT) {
        return err_set(err, ERR_BAD_INPUT, "body: must be a JSON object");
    }
    rc = json_first(state, "requests") != nullptr ? read_orders(r, d, err) : 0;
    if (rc != 0) {
        return rc;
    }
    if (take_holdings(d, state, err) != 0 ||
        take_mark(d, json_at(state, "erasures_mark"), err) != 0 ||
        take_requests(d, json_at(state, "requests"), err) != 0) {
        return ERR_BAD_INPUT;
    }
    COMMAND(&r->command, DEVICE_KEPT, .number = r->user->device,
            .holdings = c->holdings, .mark = c->mark, .objects = c->objects,
            .triggers_refused = c->triggers_refused,
            .damaged_objects = c->damaged_objects,
            .triggers = COMMAND_LIST(d->triggers, d->trigger_count),
            .progress = COMMAND_LIST(d->progress, d->progress_count),
            .time_ms = r->time_ms);
    rc = meta_propose_wait(r->store->meta, &r->command, NULL, err);
    buf_clear(&r->command);
    return rc;
}

void edge_kept(struct request *r)
{
    struct json_tree *tree = NULL;
    struct err err = {{0}};
    struct draft *d;
    int rc;

    if (r->document.len > KEEP_STATE_MAX) {
        edge_error(r, 413, "a state may have at most %u bytes", KEEP_STATE_MAX);
        return;
    }
    /* One odd byte in a trigger's reason must not hold up all progress. */
    if (json_tree_read_lax(r->document.data, r->document.len,
                           JSON_TREE_NODES_MAX, &tree, &err) != 0) {
        edge_error(r, 400, "body: %s", err.text);
        return;
    }
    d = mem_calloc(1, sizeof *d);
    rc = store_state(r, json_tree_root(tree), d, &err);
    if (rc == 0) {
        reply(r, 204);
    } else if (rc == ERR_DENIED) {
        edge_error(r, 403, "the device is not enrolled, or was revoked");
    } else {
        edge_error(r, rc == ERR_BAD_INPUT ? 400 : 503, "%s", err.text);
    }
    for (size_t i = 0; i < d->text_count; i++) {
        free(d->texts[i]);
    }
    meta_device_free(&d->device);
    free(d->orders);
    free(d);
    json_tree_free(tree);
}
