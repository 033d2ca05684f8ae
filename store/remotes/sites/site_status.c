/* How far the sites of a group agree, and how one leaves it (site_group.h). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/wire.h"
#include "client/s3_client.h"
#include "crypto/digest.h"
#include "meta/meta.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/replication/command_link.h"
#include "policy/store_policy.h"
#include "store/keys/remote.h"
#include "store/remotes/sites/site_group.h"
#include "store/remotes/sites/site_ledger.h"
#include "store/remotes/sites/site_patterns.h"
#include "store/remotes/sites/site_rotation.h"
#include "store/remotes/sites/site_rules.h"
#include "store/remotes/sites/site_secret.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

#define ANSWER_MS 10000
#define ERASURES_NAMED_MAX 100 /* more would not be read */

/* What a site says of itself. */
struct report {
    bool reached;
    uint64_t digest; /* of its stored items */
    struct site_backlog backlog;
};

int site_client(struct store *store, const struct site *site,
                struct s3_client **out, struct err *err)
{
    char *name = mem_printf(SITE_REMOTE_PREFIX "%s", site->id);
    int rc = remote_connect(store, name, ANSWER_MS, out, err);

    free(name);
    return rc;
}

static uint64_t digest_of_items(const struct site_items *items)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < items->count; i++) {
        uint8_t value[sizeof sum];
        store_u64(value, site_digest(&items->list[i]));
        sum = crc64nvme(sum, items->list[i].name, strlen(items->list[i].name));
        sum = crc64nvme(sum, value, sizeof value);
    }
    return sum >> 11; /* JSON's numbers are exact up to 2^53 */
}

static void note_trouble(const struct site_item *item, struct report *out)
{
    struct site_fields name;

    site_split_name(item->name, &name);
    snprintf(out->backlog.trouble, sizeof out->backlog.trouble,
             "%.*s %.128s: %.170s", (int)strcspn(item->name, "\n") % 16,
             item->name, name.at[0], item->trouble);
    site_fields_free(&name);
}

static int report_own(struct store *store, const struct site_state *s,
                      struct report *out, struct err *err)
{
    struct site_items record = {.count = 0}, wanted = {.count = 0};
    int rc = site_backlog(store, s, &out->backlog, err);

    site_compare(s, 0, &record, &wanted);
    site_ledger_unmerged(s, &record);
    out->reached = true;
    out->digest = digest_of_items(&s->stored);
    out->backlog.owed += record.count + wanted.count +
                         site_rotation_owed(store, s) +
                         !site_rules_are_shared(&s->stored);
    /* A bucket comes first, and its trouble explains that of its settings. */
    for (size_t i = wanted.count; i-- > 0;) {
        const struct site_item *item =
            site_find(&s->stored, wanted.list[i].name);
        if (item->trouble != NULL) {
            note_trouble(item, out);
        }
    }
    if (s->locked) {
        snprintf(out->backlog.trouble, sizeof out->backlog.trouble,
                 SITE_LOCKED);
    }
    site_items_free(&record);
    site_items_free(&wanted);
    return rc;
}

int site_ask_status(struct s3_client *client, struct json_tree **out,
                    struct err *err)
{
    const char *const pairs[] = {"alone", "true", NULL};
    struct buf json = {0};
    int rc = s3_client_ask(client, "GET", SITE_PATH, pairs, &json, err);

    *out = json_tree_of((const char *)json.data);
    buf_free(&json);
    return rc;
}

static void report_other(struct store *store, const struct site *site,
                         struct report *out)
{
    struct s3_client *client = NULL;
    struct err err = {{0}};
    struct json_tree *status = NULL;
    int rc = site_client(store, site, &client, &err);

    if (rc == 0) {
        rc = site_ask_status(client, &status, &err);
    }
    *out = (struct report){
        .reached = rc == 0,
        .digest = json_u64_or(json_tree_root(status), "digest", 0),
        .backlog.unchecked =
            json_u64_or(json_tree_root(status), "unchecked", 0),
        .backlog.owed = json_u64_or(json_tree_root(status), "owed", 0)};
    snprintf(out->backlog.trouble, sizeof out->backlog.trouble, "%.300s",
             rc == 0 ? json_text_or(json_tree_root(status), "trouble", "")
                     : err.text);
    json_tree_free(status);
    s3_client_free(client);
}

/* The check of a site's buckets runs at another site, so @unchecked is the
 * sum over all sites. */
static const char *state_of(const struct report *r, const struct report *own,
                            uint64_t unchecked)
{
    if (!r->reached) {
        return "unreachable";
    }
    if (r->backlog.trouble[0] != '\0') {
        return "failing";
    }
    if (r->backlog.owed > 0 || r->digest != own->digest || unchecked > 0) {
        return "syncing";
    }
    return "synced";
}

static void put_backlog(struct json_writer *w, const struct report *r)
{
    json_write_u64(w, "owed", r->backlog.owed);
    json_write_text(w, "trouble", r->backlog.trouble);
}

/* Writes the sites into the open array. Returns true if all are synced. */
static bool put_sites(struct store *store, const struct site_state *s,
                      const struct report *own, struct json_writer *w)
{
    struct report *reports = mem_calloc(s->site_count, sizeof *reports);
    uint64_t unchecked = 0;
    bool synced = true;

    for (size_t i = 0; i < s->site_count; i++) {
        if (&s->sites[i] == s->own) {
            reports[i] = *own;
        } else if (s->sites[i].member) {
            report_other(store, &s->sites[i], &reports[i]);
        }
        unchecked += reports[i].backlog.unchecked;
    }
    for (size_t i = 0; i < s->site_count; i++) {
        const struct site *site = &s->sites[i];
        const char *state;
        if (!site->member) {
            continue;
        }
        state = state_of(&reports[i], own, unchecked);
        synced = synced && strcmp(state, "synced") == 0;
        json_write_object(w, NULL);
        json_write_text(w, "id", site->id);
        json_write_text(w, "url", site->url);
        json_write_bool(w, "own", site == s->own);
        json_write_text(w, "state", state);
        put_backlog(w, &reports[i]);
        json_write_end(w);
    }
    free(reports);
    return synced;
}

int site_status(struct store *store, bool alone, struct json_writer *w,
                struct err *err)
{
    struct site_state s = {.own = NULL};
    struct report own = {.reached = true};
    char cluster[SITE_CLUSTER_TEXT];
    int rc = site_state_read(store, false, &s, err);

    if (rc == 0 && s.stored.count > 0) {
        rc = report_own(store, &s, &own, err);
    }
    site_own_cluster(store, cluster);
    json_write_text(w, "cluster", cluster);
    json_write_u64(w, "digest", own.digest);
    /* Without this, a site of release 0.8.0 would report a failure. */
    json_write_bool(w, "can_block_sse_c", true);
    json_write_bool(w, "shares_rules", site_rules_are_shared(&s.stored));
    json_write_bool(w, SITE_TAKES_PATTERNS,
                    meta_format(store->meta) >= STORE_PATTERNS_FORMAT);
    json_write_u64(w, "unchecked", own.backlog.unchecked);
    put_backlog(w, &own);
    json_write_array(w, "sites");
    if (rc == 0 && !alone && s.own != NULL) {
        put_sites(store, &s, &own, w);
    }
    json_write_end(w);
    site_state_free(&s);
    return rc;
}

int site_set_note(struct store *store, enum site_kind kind, const char *id,
                  const char *text, struct err *err)
{
    struct site_items change = {.count = 0};
    struct site_state s = {.own = NULL};
    int rc = site_state_read(store, false, &s, err);

    if (rc == 0 && s.own != NULL) {
        const struct site_item *old = site_find_note(&s.stored, kind, id);
        site_make_note(kind, id, text,
                       site_stamp_after(old, store_date_ms(store)), &change);
        rc = site_store(store, &change, err);
    }
    site_items_free(&change);
    site_state_free(&s);
    return rc;
}

void site_record_setting(struct store *store, const char *bucket,
                         enum meta_config_kind kind)
{
    struct site_items record = {.count = 0};
    struct site_state s = {.own = NULL};
    struct err err = {{0}};
    uint64_t now_ms = store_date_ms(store);

    if (kind != META_CONFIG_STORE_POLICY && !site_shares_setting(kind)) {
        return;
    }
    if (site_state_read(store, false, &s, &err) == 0 && s.next != NULL &&
        !s.locked) {
        site_compare_setting(&s, bucket, kind, now_ms, &record);
        (void)site_store(store, &record, &err);
    }
    site_items_free(&record);
    site_state_free(&s);
}

int site_trust(struct store *store, const char *id, const char *ca,
               struct err *err)
{
    return site_set_note(store, SITE_CA, id, ca, err);
}

/* ---- catching up ---- */

int site_offer_stored(struct store *store, struct buf *out, struct err *err)
{
    struct site_state s = {.own = NULL};
    int rc = site_state_read(store, false, &s, err);

    if (rc == 0 && s.locked) {
        rc = err_set(err, ERR_PRECONDITION, SITE_LOCKED);
    }
    for (size_t i = 0; i < s.stored.count && rc == 0; i++) {
        site_item_encode(&s.stored.list[i], out);
    }
    site_state_free(&s);
    return rc;
}

static int fetch_items(struct store *store, struct s3_client *client,
                       struct err *err)
{
    const char *const pairs[] = {"stored", "true", NULL};
    struct site_items items = {.count = 0};
    struct buf body = {0};
    int rc = s3_client_ask(client, "GET", SITE_ITEMS_PATH, pairs, &body, err);

    rc = rc == 0 ? site_decode(body.data, body.len, &items, err) : rc;
    site_sort(&items);
    rc = rc == 0 ? site_store(store, &items, err) : rc;
    site_items_free(&items);
    buf_wipe(&body);
    return rc;
}

int site_catch_up(struct store *store, const struct site_state *s,
                  struct s3_client *client, struct err *err)
{
    struct json_tree *status;
    int rc = site_ask_status(client, &status, err);
    uint64_t digest = json_u64_or(json_tree_root(status), "digest", 0);

    json_tree_free(status);
    return rc != 0 || digest == digest_of_items(&s->stored)
               ? rc
               : fetch_items(store, client, err);
}

/* ---- leaving ---- */

static int judge_synced(struct store *store, const struct site_state *s,
                        struct err *err)
{
    struct report own = {.reached = true};
    struct buf unused = {0};
    struct json_writer w = {.out = &unused};
    int rc = report_own(store, s, &own, err);

    json_write_array(&w, NULL);
    if (rc == 0 && !put_sites(store, s, &own, &w)) {
        rc = err_set(
            err, ERR_PRECONDITION,
            "not all sites are synced (see godwit site ls); you can use "
            "--force, but unsent changes may then never reach the other sites");
    }
    buf_free(&unused);
    return rc;
}

static void name_waiting(uint64_t id, const char *bucket, const char *url,
                         struct buf *lines)
{
    buf_printf(lines,
               "erasure %llu of bucket %.*s is unfinished at %s, and will not "
               "reach the sites that it parts from; repeat it there\n",
               (unsigned long long)id, (int)strcspn(bucket, "\n"), bucket, url);
}

static int name_own_erasures(struct store *store, const char *url,
                             struct buf *lines, struct err *err)
{
    struct meta_erase *list = NULL;
    size_t count = 0;
    int rc = meta_erase_pending(store->meta, 0, ERASURES_NAMED_MAX, &list,
                                &count, err);

    for (size_t i = 0; i < count; i++) {
        if (list[i].selector != META_ERASE_POLICY) {
            name_waiting(list[i].id, list[i].bucket, url, lines);
        }
    }
    if (count == ERASURES_NAMED_MAX) {
        buf_str(lines, "godwit erase ls may list more unfinished erasures\n");
    }
    meta_erase_free_all(list, count);
    return rc;
}

int site_leave(struct store *store, const char *id, bool force,
               struct buf *lines, struct err *err)
{
    struct site_items gone = {.count = 0};
    struct site_state s = {.own = NULL};
    const struct site_item *item = NULL;
    int rc = site_state_read(store, false, &s, err);

    if (rc == 0 && s.own == NULL) {
        rc = err_set(err, ERR_PRECONDITION, SITE_NO_GROUP);
    }
    if (rc == 0) {
        char *name = mem_printf("site\n%s", id != NULL ? id : s.own->id);
        item = site_find(&s.stored, name);
        free(name);
        if (item == NULL || item->value.len == 0) {
            rc = err_set(err, ERR_BAD_INPUT, "id: the group has no such site");
        }
    }
    if (rc == 0 && !force) {
        rc = judge_synced(store, &s, err);
    }
    if (rc == 0) {
        rc = name_own_erasures(store, s.own->url, lines, err);
    }
    if (rc == 0 && id != NULL && strcmp(id, s.own->id) != 0) {
        buf_str(
            lines,
            "erasures that are unfinished at the removed site will not "
            "reach this one; repeat any that godwit erase ls lists there\n");
    }
    if (rc == 0 && item != NULL) {
        /* No new secret of that site may undo this. */
        site_items_add(&gone, item->name)->stamp = REPLICA_TIME_MAX;
        rc = site_store(store, &gone, err);
    }
    site_items_free(&gone);
    site_state_free(&s);
    return rc;
}
