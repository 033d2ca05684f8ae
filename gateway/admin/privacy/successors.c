#include "gateway/admin/privacy/successors.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "gateway/edge/device_terms.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "meta/tables/replication/meta_link.h"
#include "store/keys/remote.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

/* A site may itself be waiting five seconds for this one's answer. */
#define ASK_MS 2000
#define LISTED_MAX 20000 /* about 2 MB; further devices are waited for */

struct successor {
    char *place;          /* first, for text_order; "NAME PREFIX" */
    uint64_t enrolled_ms; /* by this site's clock, and never too late */
};

static char *place_of(const struct meta_device *d)
{
    char *prefix = device_setting(d, "prefix");
    char *place = mem_printf("%s %s", d->name, prefix);

    free(prefix);
    return place;
}

int successors_answer(struct store *store, const char *bucket,
                      struct json_writer *w, struct err *err)
{
    struct device_walk walk = device_walk(store->meta, err);
    const struct meta_device *d;
    size_t count = 0;

    json_write_array(w, "enrolled");
    while ((d = device_walk_next(&walk)) != NULL && count < LISTED_MAX) {
        uint64_t now_ms = store_date_ms(store);
        char *place;

        if (d->state == META_DEVICE_NEW || d->seen_ms < d->enrolled_ms ||
            !device_setting_is(d, "bucket", bucket)) {
            continue;
        }
        place = place_of(d);
        json_write_object(w, NULL);
        json_write_text(w, "place", place);
        json_write_u64(w, "age_ms",
                       now_ms - smaller_u64(now_ms, d->enrolled_ms));
        json_write_end(w);
        free(place);
        count++;
    }
    json_write_end(w);
    return device_walk_close(&walk);
}

static void ask_site(struct successors *s, struct store *store,
                     const struct meta_remote *site, const char *bucket)
{
    uint64_t asked_ms = store_date_ms(store);
    struct s3_client *client = NULL;
    struct json_tree *answer;
    struct err err = {{0}};
    struct buf text = {0};
    int rc = remote_client(store, site, ASK_MS, &client, &err);

    if (rc == 0) {
        rc = s3_client_ask(client, "GET", "/-/site/devices",
                           STRINGS("bucket", bucket, "enrolled", ""), &text,
                           &err);
    }
    answer = json_tree_of(rc == 0 ? (const char *)text.data : "");
    JSON_EACH (device, json_tree_root(answer), "enrolled") {
        uint64_t age_ms = json_u64_or(device, "age_ms", asked_ms);

        s->items = array_grow(s->items, s->count, sizeof *s->items);
        s->items[s->count++] =
            (struct successor){mem_strdup(json_text_or(device, "place", "")),
                               asked_ms - smaller_u64(asked_ms, age_ms)};
    }
    json_tree_free(answer);
    buf_free(&text);
    s3_client_free(client);
}

/* Of the entries for one place, the newest comes first. */
static int by_place(const void *a, const void *b)
{
    const struct successor *x = a, *y = b;
    int order = text_order(a, b);

    return order != 0 ? order : order_u64(&y->enrolled_ms, &x->enrolled_ms);
}

static void ask_sites(struct successors *s, struct store *store,
                      const struct meta_device *d)
{
    char *bucket = device_setting(d, "bucket");
    struct meta_remote *remotes = NULL;
    size_t count = 0;

    (void)meta_remotes(store->meta, &remotes, &count, NULL);
    for (size_t i = 0; i < count; i++) {
        if (site_owns_remote(&remotes[i])) {
            ask_site(s, store, &remotes[i], bucket);
        }
    }
    if (s->count > 0) {
        qsort(s->items, s->count, sizeof *s->items, by_place);
    }
    s->is_known = true;
    meta_remotes_free(remotes, count);
    free(bucket);
}

bool successors_have(struct successors *s, struct store *store,
                     const struct meta_device *d)
{
    const struct successor *found;
    char *place;

    if (!s->is_known) {
        ask_sites(s, store, d);
    }
    if (s->count == 0) {
        return false;
    }
    place = place_of(d);
    found = bsearch(&place, s->items, s->count, sizeof *found, text_order);
    while (found != NULL && found > s->items &&
           strcmp(found[-1].place, place) == 0) {
        found--;
    }
    free(place);
    return found != NULL &&
           found->enrolled_ms > larger_u64(d->seen_ms, d->enrolled_ms);
}

void successors_free(struct successors *s)
{
    for (size_t i = 0; i < s->count; i++) {
        free(s->items[i].place);
    }
    free(s->items);
}
