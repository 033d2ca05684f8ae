#include "fleet/keep_orders.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/text.h"
#include "crypto/prim.h"
#include "fleet/periods.h"

const char *keep_id_format(uint64_t id, char out[KEEP_ID_TEXT])
{
    snprintf(out, KEEP_ID_TEXT, "%016llx", (unsigned long long)id);
    return out;
}

bool keep_id_parse(const char *text, uint64_t *id)
{
    const size_t digits = KEEP_ID_TEXT - 1;

    if (strspn(text, "0123456789abcdef") != digits || text[digits] != '\0' ||
        strspn(text, "0") == digits) {
        return false;
    }
    *id = strtoull(text, NULL, 16);
    return true;
}

const char *keep_orders_message(const void *document, size_t len,
                                char out[KEEP_ORDERS_MESSAGE])
{
    uint8_t digest[PRIM_SHA256];

    prim_sha256(document, len, digest);
    strcpy(out, KEEP_ORDERS_DOMAIN);
    text_hex(digest, sizeof digest, out + strlen(out));
    return out;
}

void keep_orders_write(struct json_writer *w, const char *device,
                       const struct keep_orders *orders)
{
    CHECK(orders->count <= KEEP_ORDERS_MAX);
    json_write_text(w, "device", device);
    json_write_u64(w, "number", orders->number);
    json_write_u64(w, "era", orders->era);
    json_write_array(w, "requests");
    for (size_t i = 0; i < orders->count; i++) {
        const struct keep_order *o = &orders->requests[i];
        char id[KEEP_ID_TEXT];

        json_write_object(w, NULL);
        json_write_text(w, "id", keep_id_format(o->id, id));
        json_write_u64(w, "since", o->since_ms);
        json_write_u64(w, "until", o->until_ms);
        json_write_text(w, "prefix", o->prefix);
        json_write_bool(w, "urgent", o->urgent);
        json_write_bool(w, "uncertain", o->uncertain);
        json_write_bool(w, "cancelled", o->cancelled);
        if (o->again) {
            json_write_bool(w, "again", true);
        }
        json_write_end(w);
    }
    json_write_end(w);
}

/* Returns what is wrong with the request, or NULL. */
static const char *read_order(const struct json_node *n, struct keep_order *o)
{
    *o = (struct keep_order){.since_ms = json_u64_or(n, "since", UINT64_MAX),
                             .until_ms = json_u64_or(n, "until", 0),
                             .urgent = json_is_true(n, "urgent"),
                             .uncertain = json_is_true(n, "uncertain"),
                             .cancelled = json_is_true(n, "cancelled"),
                             .again = json_is_true(n, "again")};
    if (!keep_id_parse(json_text_or(n, "id", ""), &o->id)) {
        return "id: must be 16 hexadecimal digits";
    }
    if (o->since_ms >= o->until_ms || o->until_ms > PERIODS_TIME_MAX) {
        return "until: must be a time after since";
    }
    if (strlen(json_text_or(n, "prefix", "")) > KEEP_PREFIX_MAX) {
        return "prefix: is too long";
    }
    json_copy_text(n, "prefix", o->prefix, sizeof o->prefix);
    return NULL;
}

int keep_orders_read(const struct json_node *document, const char *device,
                     struct keep_orders *out, struct err *err)
{
    const struct json_node *list = json_at(document, "requests");
    size_t count = 0;

    out->count = 0;
    if (!json_is_text(document, "device", device)) {
        return err_set(err, ERR_DENIED,
                       "device: the orders are for another device");
    }
    if (list == NULL || list->kind != JSON_ARRAY ||
        list->count > KEEP_ORDERS_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "requests: must be a list of at most %d requests",
                       KEEP_ORDERS_MAX);
    }
    for (const struct json_node *n = list->first; n != NULL; n = n->next) {
        const char *wrong = read_order(n, &out->requests[count]);

        if (wrong != NULL) {
            return err_set(err, ERR_BAD_INPUT, "requests[%zu].%s", count,
                           wrong);
        }
        count++;
    }
    out->number = json_u64_or(document, "number", 0);
    out->era = json_u64_or(document, "era", 0);
    out->count = count;
    return 0;
}

bool keep_is_wanted(const char *settings)
{
    struct json_tree *tree = json_tree_of(settings);
    bool wanted = json_is_true(json_tree_root(tree), "policy.keeps");

    json_tree_free(tree);
    return wanted;
}
