#include "gateway/admin/root_loss.h"

#include <string.h>

#include "base/buf.h"
#include "meta/tables/classes/meta_away.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/events/meta_event.h"
#include "meta/tables/replication/meta_link.h"
#include "store/events/event_password.h"
#include "store/identity/provider.h"
#include "store/objects/sse.h"
#include "store/secrets/secrets.h"
#include "store/store.h"

static int count_away(struct store *store, uint64_t *count, struct err *err)
{
    struct meta_away_count away = {0};
    int rc = meta_away_count(store->meta, NULL, false, &away, err);

    *count = away.runs;
    return rc;
}

static int count_stored(struct store *store, enum meta_secret_kind kind,
                        uint64_t *count, struct err *err)
{
    struct secrets_census census = {.plaintext = 0};
    int rc = secrets_count(store, &census, err);

    *count = census.unreadable_of[kind];
    return rc;
}

static int count_keys(struct store *store, uint64_t *count, struct err *err)
{
    return count_stored(store, META_SECRET_OF_KEY, count, err);
}

static int count_hooks(struct store *store, uint64_t *count, struct err *err)
{
    return count_stored(store, META_SECRET_OF_TARGET, count, err);
}

static int count_remotes(struct store *store, uint64_t *count, struct err *err)
{
    struct meta_remote *list = NULL;
    size_t n = 0;
    int rc = meta_remotes(store->meta, &list, &n, err);

    *count = n;
    meta_remotes_free(list, n);
    return rc;
}

static int count_targets(struct store *store, uint64_t *count, struct err *err)
{
    struct meta_event_target *list = NULL;
    size_t n = 0;
    int rc = meta_event_targets(store->meta, &list, &n, err);

    for (size_t i = 0; i < n; i++) {
        *count += broker_url_is_broker(list[i].url) &&
                  strcmp(list[i].secret, EVENT_PASSWORD_NONE) != 0;
    }
    meta_event_targets_free(list, n);
    return rc;
}

static int count_providers(struct store *store, uint64_t *count,
                           struct err *err)
{
    struct record_row *rows = NULL;
    size_t n = 0;
    int rc = record_rows_read(store, PROVIDER_ROWS, &rows, &n, err);

    for (size_t i = 0; i < n; i++) {
        *count += record_row_has(&rows[i], PROVIDER_SECRET);
    }
    record_rows_free(rows, n);
    return rc;
}

static int count_devices(struct store *store, uint64_t *count, struct err *err)
{
    struct meta_fleet fleet = {0};
    int rc = meta_fleet_local(store->meta, 0, &fleet, err);

    *count = fleet.devices;
    return rc;
}

/* Every user of master_keys_wrap and master_keys_derive needs a row. */
static const struct {
    int (*count)(struct store *store, uint64_t *count, struct err *err);
    const char *what;
} users[] = {
    {sse_count_wrapped, "encrypted objects"},
    {count_away, "objects in remote stores"},
    {count_keys, "secrets of access keys"},
    {count_hooks, "secrets of event targets"},
    {count_remotes, "secrets of remotes"},
    {count_targets, "passwords of event targets"},
    {count_providers, "secrets of identity providers"},
    {count_devices, "devices' undelivered queues"},
};

int root_loss_describe(struct store *store, struct buf *out, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < sizeof users / sizeof *users && rc == 0; i++) {
        uint64_t count = 0;
        rc = users[i].count(store, &count, err);
        if (rc == 0 && count > 0) {
            buf_printf(out, "%s%s: %llu", out->len > 0 ? ", " : "",
                       users[i].what, (unsigned long long)count);
        }
    }
    return rc;
}
