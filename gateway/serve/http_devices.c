/* Where devices' requests wait, and how many may.
 *
 * Backlogs wait for room in the catalogue's log (backlog_pace.h), so they have
 * workers of their own. Otherwise every live reading and report would wait
 * behind them. A device keeps a batch that is refused, and sends it again.
 */
#include <stdatomic.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/threads/lane.h"
#include "base/threads/nice.h"
#include "base/threads/pool.h"
#include "fleet/batch.h"
#include "gateway/access/edge_auth.h"
#include "gateway/edge/backlog_pace.h"
#include "gateway/edge/listeners.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/serve/gate.h"
#include "gateway/serve/http_internal.h"
#include "store/identity/access.h"
#include "store/store.h"

/* Such a batch is always admitted: it takes less than its connection does. */
#define SMALL_BATCH_BYTES 4096
/* One device may have an eighth of the batches' memory. */
#define DEVICE_SHARE 8

static struct metric *batches_refused;

void http_devices_register_metrics(void)
{
    batches_refused = metric_counter(
        "godwit_batches_refused_total", NULL,
        "Batches that devices must send again because the server was busy or "
        "stopping.");
}

static void refuse(struct request *r, const char *why)
{
    metric_add(batches_refused, 1);
    r->pace.refused = true; /* no fault of the server, and not logged */
    edge_error(r, 503, "%s", why);
}

/* ---- memory ---- */

struct held {
    atomic_ullong *of_all, *of_device;
    uint64_t bytes;
};

static void release(void *state)
{
    struct held *h = state;

    atomic_fetch_sub(h->of_all, h->bytes);
    atomic_fetch_sub(h->of_device, h->bytes);
    free(h);
}

/* A batch waits in memory, so all together may have only half of --memory. */
bool http_admit_batch(struct request *r)
{
    struct http *http = r->http->http;
    uint64_t most = pool_budget(r->store->pool) / 2, of_all, of_device;
    uint64_t device = r->user != NULL ? r->user->device : 0;
    struct held *h;

    if (r->op != S3_OP_EdgeBatch || r->content_length <= SMALL_BATCH_BYTES) {
        return true;
    }
    h = mem_alloc(sizeof *h);
    *h = (struct held){&http->batch_bytes,
                       &http->device_bytes[device % HTTP_DEVICE_SLOTS],
                       r->content_length};
    of_all = atomic_fetch_add(h->of_all, h->bytes) + h->bytes;
    of_device = atomic_fetch_add(h->of_device, h->bytes) + h->bytes;
    if (of_all > most || of_device > most / DEVICE_SHARE) {
        release(h);
        refuse(r, "the server is busy with other batches");
        return false;
    }
    r->state = h;
    r->state_free = release;
    return true;
}

/* ---- workers ---- */

static void handle(struct request *r)
{
    nice_thread();
    lane_take_background();
    http_handle_in_worker(r);
}

static void handle_backlog(struct request *r)
{
    const char *why = backlog_refusal(clock_mono_us() - r->queued_us,
                                      atomic_load(&r->store->leaving));

    if (why == NULL) {
        handle(r);
    } else {
        refuse(r, why);
        request_done(r);
    }
}

static bool is_backlog(const struct request *r)
{
    struct batch_reader batch;

    return r->op == S3_OP_EdgeBatch &&
           batch_open(&batch, r->document.data, r->document.len, NULL) == 0 &&
           batch.count >= BACKLOG_COMMANDS_MIN;
}

static void check_poll(struct request *r)
{
    nice_thread();
    lane_take_background();
    s3_operation(r->op)->handler(r);
}

void http_open_listeners(struct http *h)
{
    h->listeners = listeners_new(h->gateway, h->device_workers,
                                 gate_listeners_max(h->gate), check_poll);
}

void http_start_for_device(struct request *r)
{
    struct http *http = r->http->http;

    if ((r->op == S3_OP_EdgeListen || r->op == S3_OP_EdgeFollowed) &&
        edge_listen_wait_ms(r) > 0) {
        listeners_hold(http->listeners, r, edge_listen_wait_ms(r));
    } else if (is_backlog(r)) {
        r->queued_us = clock_mono_us();
        request_in_workers(r, http->backlog_workers, handle_backlog);
    } else {
        request_in_workers(r, http->device_workers, handle);
    }
}
