#include "store/remotes/sites/site_state.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "meta/meta.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/meta_site.h"
#include "meta/tables/users/revocation.h"
#include "store/remotes/sites/site_ledger.h"
#include "store/remotes/sites/site_owners.h"
#include "store/remotes/sites/site_rules.h"
#include "store/remotes/sites/site_secret.h"
#include "store/store.h"

#define SECRET_BYTES 20

/* ---- names and values ---- */

static const char *const prefixes[SITE_KINDS] = {
    "account\n", "user\n", "group\n", "member\n", "key\n", "bucket\n",
    "setting\n", "rules\n", "site\n", "ca\n", "address\n", "able\n",
    "rotation\n", SITE_SHARING_NAME, "replaced\n",
    /* It sorts before the items that it concerns, so it arrives first. */
    "for\n"};

enum site_kind site_kind_of(const char *name)
{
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
    *out = (struct site){.stamp = item->stamp};
    memcpy(out->id, id, SITE_ID_TEXT);
    site_split_value(&item->value, SITE_FIELDS_MAX, &out->fields);
    out->member = item->value.len > 0;
    out->cluster = out->fields.at[0];
    out->url = out->fields.at[1];
    out->region = out->fields.at[2];
    out->secret = out->fields.at[3];
    if (out->member &&
        !(fits(out->url, 1, META_REMOTE_URL_MAX) &&
          fits(out->region, 1, META_REMOTE_REGION_MAX) &&
          fits(out->secret, META_SECRET_KEY_MIN, META_SECRET_KEY_MAX))) {
        site_fields_free(&out->fields);
        return false;
    }
    return true;
}

static struct site_item *add_item(enum site_kind kind, const char *id,
                                  uint64_t stamp, struct site_items *out)
{
    char *name = mem_printf("%s%s", prefixes[kind], id);
    struct site_item *item = site_items_add(out, name);

    item->stamp = stamp;
    free(name);
    return item;
}

void site_write(const struct site *site, struct site_items *out)
{
    struct site_item *item = add_item(SITE_SITE, site->id, site->stamp, out);
    const char *secret = site->secret;
    uint8_t random[SECRET_BYTES];
    char text[2 * SECRET_BYTES + 1];

    if (secret == NULL) {
        rng_bytes(random, sizeof random);
        secret = text_hex(random, sizeof random, text);
    }
    buf_printf(&item->value, "+%s\n%s\n%s\n%s", site->cluster, site->url,
               site->region, secret);
    mem_wipe(random, sizeof random);
    mem_wipe(text, sizeof text);
}

void site_make(const char *cluster, const char *url, const char *region,
               uint64_t stamp, struct site_items *out)
{
    struct site site = {
        .cluster = cluster, .url = url, .region = region, .stamp = stamp};
    uint8_t id[(SITE_ID_TEXT - 1) / 2];

    rng_bytes(id, sizeof id);
    text_hex(id, sizeof id, site.id);
    site_write(&site, out);
}

void site_make_note(enum site_kind kind, const char *id, const char *text,
                    uint64_t stamp, struct site_items *out)
{
    struct site_item *item = add_item(kind, id, stamp, out);

    if (text[0] != '\0') {
        buf_printf(&item->value, "+%s", text);
    }
}

const struct site_item *site_find_note(const struct site_items *items,
                                       enum site_kind kind, const char *id)
{
    char *name = mem_printf("%s%s", prefixes[kind], id);
    const struct site_item *item = site_find(items, name);

    free(name);
    return item;
}

uint64_t site_stamp_after(const struct site_item *old, uint64_t now_ms)
{
    return old != NULL && old->stamp >= now_ms ? old->stamp + 1 : now_ms;
}

void site_own_cluster(const struct store *store, char out[SITE_CLUSTER_TEXT])
{
    text_hex(store->cluster_id, sizeof store->cluster_id, out);
}

static void read_notes(const struct site_items *items, struct site *site)
{
    const char *address =
        site_text(site_find_note(items, SITE_ADDRESS, site->id));

    site->ca = site_find_note(items, SITE_CA, site->id);
    site->moved = site->member && fits(address, 1, META_REMOTE_URL_MAX) &&
                  !text_has_control(address, strlen(address));
    if (site->moved) {
        site->url = address;
    }
}

static void read_sites(const struct store *store, struct site_state *s)
{
    char cluster[SITE_CLUSTER_TEXT];
    struct site site;

    site_own_cluster(store, cluster);
    for (size_t i = 0; i < s->stored.count; i++) {
        if (site_read(&s->stored.list[i], &site)) {
            read_notes(&s->stored, &site);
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
    site_export(store, &out->stored, &out->present);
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

/* The next comparison finds that @present is to be removed. */
static void record_revocation(const char *name, const struct site_item *present,
                              uint64_t stamp, struct site_items *record)
{
    record_change(name, NULL, stamp, record);
    record->list[record->count - 1].seen = site_seen(site_digest(present), 0);
}

/* Requests give these their time themselves (site_record_setting). */
static bool has_lost_its_time(const struct site_state *s, const char *name)
{
    enum site_kind kind = site_kind_of(name);

    return kind == SITE_RULES ? s->is_first_for_rules
                              : kind == SITE_SETTING && s->is_first;
}

static bool is_local_change(const struct site_state *s,
                            const struct site_item *stored,
                            const struct site_item *present,
                            enum site_verdict verdict)
{
    if (site_secret_is_locked(present)) {
        return false;
    }
    if (verdict != SITE_NO_VERDICT) {
        return verdict == SITE_PRESENT_WINS;
    }
    /* No account gives way to an earlier one of its name. */
    if (site_kind_of(stored->name) == SITE_ACCOUNT &&
        site_epoch(stored) != site_epoch(present) &&
        site_find_note(&s->present, SITE_USER, site_subject(stored)) != NULL) {
        return site_epoch(present) > site_epoch(stored);
    }
    /* A site may be restored to a time before the group shared its rules. */
    if (site_kind_of(stored->name) == SITE_RULES && stored->seen == 0 &&
        (site_exists(stored) || s->is_first_for_rules)) {
        return false;
    }
    /* A value has arrived since the last comparison, and it has a time. */
    if (has_lost_its_time(s, stored->name) &&
        (uint32_t)stored->seen != (uint32_t)site_digest(stored)) {
        return false;
    }
    return !was_seen(stored->seen, site_digest(present));
}

/* @stored or @present may be NULL. */
static void record_local(const struct site_state *s,
                         const struct site_item *stored,
                         const struct site_item *present, uint64_t now_ms,
                         struct site_items *record)
{
    const char *name = stored != NULL ? stored->name : present->name;

    if (has_lost_its_time(s, name)) {
        record_change(name, present, stored != NULL ? stored->stamp + 1 : 1,
                      record);
        return;
    }
    if (stored != NULL && site_kind_of(name) == SITE_RULES) {
        site_rules_note_change(s, stored->seen >> 32, present, now_ms, record);
    }
    record_change(name, present, site_stamp_after(stored, now_ms), record);
}

/* Returns true if the arriving @rules need locks of this site. Nobody has made
 * the merged rules, so they must not beat a later change. */
static bool merge_rules(const struct site_state *s,
                        const struct site_item *rules, uint64_t now_ms,
                        struct site_items *record, struct site_items *wanted)
{
    struct site_item merged = {.name = rules->name, .stamp = rules->stamp + 1};
    uint64_t seen;

    if (!site_rules_merge_locks(s, rules, &merged.value)) {
        return false;
    }
    seen = site_seen(site_digest(site_find(&s->present, rules->name)),
                     site_digest(&merged));
    site_rules_note_change(s, site_digest(rules), &merged, now_ms, record);
    record_change(rules->name, &merged, merged.stamp, record);
    record->list[record->count - 1].seen = seen;
    site_copy(&merged, wanted)->seen = seen;
    buf_free(&merged.value);
    return true;
}

static void compare_stored(const struct site_state *s,
                           const struct site_item *item, uint64_t now_ms,
                           struct site_items *record, struct site_items *wanted)
{
    const struct site_item *present = site_find(&s->present, item->name);
    uint64_t digest = site_digest(present), revoked_ms = 0;
    uint64_t seen = site_seen(digest, site_digest(item));
    enum site_verdict verdict =
        site_ledger_judge(s, item, present, &revoked_ms);

    if (verdict == SITE_REVOKED && site_exists(item)) {
        record_revocation(item->name, present,
                          site_stamp_after(item, revoked_ms), record);
    } else if (verdict == SITE_NO_VERDICT &&
               site_owners_prevails(s, item, present)) {
        record_change(item->name, present, item->stamp + 1, record);
    } else if (digest == site_digest(item)) {
        if (seen != item->seen) {
            record_change(item->name, present, item->stamp, record);
        }
    } else if (is_local_change(s, item, present, verdict)) {
        record_local(s, item, present, now_ms, record);
    } else if (site_kind_of(item->name) != SITE_RULES ||
               site_owners_is_foreign(s, item) ||
               !merge_rules(s, item, now_ms, record, wanted)) {
        /* A key is absent while it passes to a renamed user. */
        if (verdict == SITE_STORED_WINS &&
            site_kind_of(item->name) == SITE_KEY &&
            site_ledger_revocation(present, &s->present, &s->stored) != NULL) {
            seen = site_seen(0, site_digest(item));
        }
        site_copy(item, wanted)->seen = seen;
        if (seen != item->seen) {
            record_change(item->name, item, item->stamp, record);
            record->list[record->count - 1].seen = seen;
        }
    }
}

static void compare_new(const struct site_state *s,
                        const struct site_item *present, uint64_t now_ms,
                        struct site_items *record)
{
    uint64_t revoked_ms = 0;

    if (site_ledger_judge(s, NULL, present, &revoked_ms) == SITE_REVOKED) {
        record_revocation(present->name, present, revoked_ms, record);
    } else if (!site_secret_is_locked(present)) {
        record_local(s, NULL, present, now_ms, record);
    }
}

/* The group has deleted this setting with its bucket. A site that keeps the
 * bucket for its objects must keep their protection too. */
static bool ends_with_bucket(const struct site_state *s,
                             const struct site_item *item)
{
    const enum site_kind kind = site_kind_of(item->name);
    struct site_fields name;

    if ((kind != SITE_SETTING && kind != SITE_RULES) || site_exists(item) ||
        site_find(&s->present, item->name) == nullptr) {
        return false;
    }
    site_split_name(item->name, &name);
    char *id = mem_printf("%s\n%s", name.at[0], name.at[1]);
    const struct site_item *bucket =
        site_find_note(&s->stored, SITE_BUCKET, id);

    free(id);
    site_fields_free(&name);
    return bucket != nullptr && !site_exists(bucket);
}

static bool is_compared(const struct site_state *s,
                        const struct site_item *item)
{
    enum site_kind kind = site_kind_of(item->name);

    return kind == SITE_RULES ? site_rules_are_shared(&s->stored)
                              : kind < SITE_SITE;
}

void site_compare(const struct site_state *s, uint64_t now_ms,
                  struct site_items *record, struct site_items *wanted)
{
    site_ledger_news(&s->present, &s->stored, record);
    for (size_t i = 0; i < s->stored.count; i++) {
        if (is_compared(s, &s->stored.list[i]) &&
            !ends_with_bucket(s, &s->stored.list[i])) {
            compare_stored(s, &s->stored.list[i], now_ms, record, wanted);
        }
    }
    for (size_t i = 0; i < s->present.count; i++) {
        const struct site_item *present = &s->present.list[i];
        if (is_compared(s, present) &&
            site_find(&s->stored, present->name) == NULL) {
            compare_new(s, present, now_ms, record);
        }
    }
    site_owners_correct(s, record, wanted);
}

/* Returns the name of the item for a setting of @bucket, or NULL. Free it. */
static char *name_setting(const struct site_state *s, const char *bucket,
                          enum meta_config_kind kind)
{
    char *start = mem_printf("%s%s\n", prefixes[SITE_BUCKET], bucket);
    const char *id = NULL; /* the bucket and its owner */

    for (size_t i = 0; i < s->present.count && id == NULL; i++) {
        if (text_starts(s->present.list[i].name, start)) {
            id = site_subject(&s->present.list[i]);
        }
    }
    free(start);
    if (id == NULL) {
        return NULL;
    }
    if (kind != META_CONFIG_STORE_POLICY) {
        return mem_printf("%s%s\n%d", prefixes[SITE_SETTING], id, (int)kind);
    }
    return site_rules_are_shared(&s->stored)
               ? mem_printf("%s%s", prefixes[SITE_RULES], id)
               : NULL;
}

void site_compare_setting(const struct site_state *s, const char *bucket,
                          enum meta_config_kind kind, uint64_t time_ms,
                          struct site_items *record)
{
    char *name = name_setting(s, bucket, kind);
    const struct site_item *stored, *present;

    CHECK(!s->is_first && !s->is_first_for_rules);
    if (name == NULL) {
        return;
    }
    stored = site_find(&s->stored, name);
    present = site_find(&s->present, name);
    if (kind != META_CONFIG_STORE_POLICY) {
        /* Even the same value must beat an earlier one that has yet to arrive.
         */
        record_change(name, present, site_stamp_after(stored, time_ms), record);
    } else if (site_digest(stored) != site_digest(present)) {
        record_local(s, stored, present, time_ms, record);
    }
    site_owners_note_holdings(s, record);
    free(name);
}
