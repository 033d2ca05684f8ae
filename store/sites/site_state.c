#include "store/sites/site_state.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/meta_site.h"
#include "store/sites/site_secret.h"
#include "store/store.h"

#define SECRET_BYTES 20

/* ---- names and values ---- */

enum site_kind site_kind_of(const char *name)
{
    static const char *const prefixes[SITE_KINDS] = {
        "account\n", "user\n",    "group\n", "member\n", "key\n",
        "bucket\n",  "setting\n", "site\n",  "ca\n"};
    int kind = 0;

    while (kind < SITE_KINDS && !text_starts(name, prefixes[kind])) {
        kind++;
    }
    return (enum site_kind)kind;
}

static void split(const char *text, size_t len, size_t count,
                  struct site_fields *out)
{
    char *at = out->copy = mem_strndup(text, len);

    out->len = strlen(at);
    for (size_t i = 0; i < SITE_FIELDS_MAX; i++) {
        out->at[i] = at;
        at += i + 1 < count ? strcspn(at, "\n") : strlen(at);
        if (*at != '\0') {
            *at++ = '\0';
        }
    }
}

void site_split_name(const char *name, struct site_fields *out)
{
    name += strcspn(name, "\n");
    name += *name != '\0';
    split(name, strlen(name), SITE_FIELDS_MAX, out);
}

void site_split_value(const struct buf *value, size_t count,
                      struct site_fields *out)
{
    split(value->len > 0 ? (const char *)value->data + 1 : "",
          value->len > 0 ? value->len - 1 : 0, count, out);
}

void site_fields_free(struct site_fields *f)
{
    if (f->copy != NULL) {
        mem_wipe(f->copy, f->len);
    }
    free(f->copy);
    f->copy = NULL;
}

/* ---- sites ---- */

static bool fits(const char *text, size_t min, size_t max)
{
    return strlen(text) >= min && strlen(text) <= max;
}

static bool is_id(const char *id)
{
    return strlen(id) == SITE_ID_TEXT - 1 &&
           strspn(id, "0123456789abcdef") == SITE_ID_TEXT - 1;
}

bool site_is_remote_name(const char *name)
{
    return text_starts(name, SITE_REMOTE_PREFIX) &&
           is_id(name + strlen(SITE_REMOTE_PREFIX));
}

bool site_read(const struct site_item *item, struct site *out)
{
    const char *id = item->name + strlen("site\n");

    if (site_kind_of(item->name) != SITE_SITE || !is_id(id)) {
        return false;
    }
    memcpy(out->id, id, SITE_ID_TEXT);
    site_split_value(&item->value, SITE_FIELDS_MAX, &out->fields);
    out->member = item->value.len > 0;
    out->cluster = out->fields.at[0];
    out->url = out->fields.at[1];
    out->region = out->fields.at[2];
    out->secret = out->fields.at[3];
    out->ca = NULL;
    if (out->member &&
        !(fits(out->url, 1, META_REMOTE_URL_MAX) &&
          fits(out->region, 1, META_REMOTE_REGION_MAX) &&
          fits(out->secret, META_SECRET_KEY_MIN, META_SECRET_KEY_MAX))) {
        site_fields_free(&out->fields);
        return false;
    }
    return true;
}

void site_make(const char *cluster, const char *url, const char *region,
               uint64_t stamp, struct site_items *out)
{
    uint8_t random[SECRET_BYTES];
    char text[2 * SECRET_BYTES + 1];
    struct site_item *item;
    char *name;

    rng_bytes(random, sizeof random);
    name =
        mem_printf("site\n%s", text_hex(random, (SITE_ID_TEXT - 1) / 2, text));
    item = site_items_add(out, name);
    item->stamp = stamp;
    rng_bytes(random, sizeof random);
    buf_printf(&item->value, "+%s\n%s\n%s\n%s", cluster, url, region,
               text_hex(random, sizeof random, text));
    mem_wipe(random, sizeof random);
    mem_wipe(text, sizeof text);
    free(name);
}

void site_make_ca(const char *id, const char *ca, uint64_t stamp,
                  struct site_items *out)
{
    char *name = mem_printf("ca\n%s", id);
    struct site_item *item = site_items_add(out, name);

    item->stamp = stamp;
    if (ca[0] != '\0') {
        buf_printf(&item->value, "+%s", ca);
    }
    free(name);
}

const struct site_item *site_find_ca(const struct site_items *items,
                                     const char *id)
{
    char *name = mem_printf("ca\n%s", id);
    const struct site_item *item = site_find(items, name);

    free(name);
    return item;
}

void site_own_cluster(const struct store *store, char out[SITE_CLUSTER_TEXT])
{
    text_hex(store->cluster_id, sizeof store->cluster_id, out);
}

static void read_sites(const struct store *store, struct site_state *s)
{
    char cluster[SITE_CLUSTER_TEXT];
    struct site site;

    site_own_cluster(store, cluster);
    for (size_t i = 0; i < s->stored.count; i++) {
        if (site_read(&s->stored.list[i], &site)) {
            site.ca = site_find_ca(&s->stored, site.id);
            s->sites =
                mem_realloc(s->sites, (s->site_count + 1) * sizeof *s->sites);
            s->sites[s->site_count++] = site;
            s->members += site.member;
        }
    }
    for (size_t i = 0; i < s->site_count && s->own == NULL; i++) {
        if (strcmp(s->sites[i].cluster, cluster) != 0) {
            continue;
        }
        s->own = &s->sites[i];
        for (size_t n = 1; n < s->site_count; n++) {
            const struct site *other = &s->sites[(i + n) % s->site_count];
            if (other->member) {
                *(s->next == NULL ? &s->next : &s->previous) = other;
            }
        }
    }
}

int site_state_read(struct store *store, bool always, struct site_state *out,
                    struct err *err)
{
    int rc = meta_site_items(store->meta, &out->stored, err);

    if (rc == 0 && (always || out->stored.count > 0)) {
        rc = meta_site_present(store->meta, &out->present, err);
    }
    site_secrets_unlock(store, out);
    read_sites(store, out);
    site_export(store, &out->present);
    site_secrets_recognize(store, out);
    return rc;
}

void site_state_free(struct site_state *s)
{
    for (size_t i = 0; i < s->site_count; i++) {
        site_fields_free(&s->sites[i].fields);
    }
    free(s->sites);
    site_items_free(&s->stored);
    site_items_free(&s->present);
}

/* ---- comparing ---- */

uint64_t site_digest(const struct site_item *present)
{
    return present != NULL && present->value.len > 0
               ? crc64nvme(0, present->value.data, present->value.len) | 1
               : 0;
}

uint64_t site_seen(uint64_t present, uint64_t applying)
{
    return present << 32 | (uint32_t)applying;
}

static bool was_seen(uint64_t seen, uint64_t digest)
{
    return seen >> 32 == (uint32_t)digest || (uint32_t)seen == (uint32_t)digest;
}

/* @present is NULL if the item was deleted here. */
static void record_change(const char *name, const struct site_item *present,
                          uint64_t stamp, struct site_items *record)
{
    struct site_item *change = present != NULL ? site_copy(present, record)
                                               : site_items_add(record, name);

    change->stamp = stamp;
    change->local = true;
    change->seen = site_seen(site_digest(present), site_digest(present));
}

void site_compare(const struct site_state *s, uint64_t now_ms,
                  struct site_items *record, struct site_items *wanted)
{
    for (size_t i = 0; i < s->stored.count; i++) {
        const struct site_item *item = &s->stored.list[i];
        const struct site_item *present = site_find(&s->present, item->name);
        uint64_t digest = site_digest(present);
        uint64_t seen = site_seen(digest, site_digest(item));
        if (site_kind_of(item->name) >= SITE_SITE) {
            continue;
        }
        if (digest == site_digest(item)) {
            if (seen != item->seen) {
                record_change(item->name, present, item->stamp, record);
            }
        } else if (!was_seen(item->seen, digest) &&
                   !site_secret_is_locked(present)) {
            /* It follows the stored change, even if this clock is slow. */
            record_change(item->name, present,
                          now_ms > item->stamp ? now_ms : item->stamp + 1,
                          record);
        } else {
            site_copy(item, wanted)->seen = seen;
            if (seen != item->seen) {
                record_change(item->name, item, item->stamp, record);
                record->list[record->count - 1].seen = seen;
            }
        }
    }
    for (size_t i = 0; i < s->present.count; i++) {
        const struct site_item *present = &s->present.list[i];
        if (site_find(&s->stored, present->name) == NULL &&
            !site_secret_is_locked(present)) {
            record_change(present->name, present, now_ms, record);
        }
    }
}
