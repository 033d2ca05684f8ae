#include "gateway/admin/privacy/subject_gaps.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "fleet/edge_policy.h"
#include "fleet/readings_name.h"
#include "gateway/admin/privacy/kept_census.h"
#include "gateway/admin/privacy/successors.h"
#include "gateway/edge/device_handover.h"
#include "gateway/edge/device_terms.h"
#include "meta/meta.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/meta_link.h"
#include "policy/metadata.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_replication.h"
#include "store/erase/erase_walk.h"
#include "store/keys/remote.h"
#include "store/remotes/moves/move.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

#define NAMES_MAX 10       /* of devices, for one line of a terminal */
#define FOLDER_SAMPLE 1000 /* entries; a folder can have millions */
#define ASK_MS 5000        /* for the answer of another site */
#define SCAN_MS 20000      /* a client waits a minute for its answer */

/* ---- the folder of a key's name ---- */

/* Sets *@found if @c has an entry, and closes it. */
static int find_any(struct meta_cursor *c, bool *found, struct err *err)
{
    if (meta_cursor_next(c) != NULL) {
        *found = true;
        meta_cursor_skip_rest(c);
    }
    return meta_cursor_close(c, 0, err);
}

int subject_put_folder(struct store *store, const struct meta_erase *e,
                       struct json_writer *w, struct err *err)
{
    struct meta_cursor c;
    bool found = false;
    char *folder;
    int rc;

    if (e->selector != META_ERASE_KEY) {
        return 0;
    }
    folder = mem_printf("%s%s", e->key, text_ends(e->key, "/") ? "" : "/");
    if (strlen(folder) > META_KEY_MAX) {
        free(folder);
        return 0;
    }
    c = meta_cursor_versions(store->meta, e->bucket, folder);
    c.query.after = e->key;
    rc = find_any(&c, &found, err);
    if (rc == 0 && !found) {
        c = meta_cursor_uploads(store->meta, e->bucket, folder);
        c.query.after = e->key;
        rc = find_any(&c, &found, err);
    }
    if (found) {
        json_write_bool(w, "folder_remains", true);
    }
    free(folder);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

/* ---- versions ---- */

static char *metadata(const struct meta_list_entry *e, const char *field)
{
    char *name = mem_printf(METADATA_HEADER "%s", field);
    char *value = s3_attrs_get(e->attrs, e->attrs_len, name);

    free(name);
    return value;
}

static bool has(const struct meta_list_entry *e, const char *field)
{
    char *value = metadata(e, field);
    bool there = value != NULL && *value != '\0';

    free(value);
    return there;
}

static bool names(const struct meta_list_entry *e, const char *mark,
                  const char *field)
{
    char *value = metadata(e, mark);
    bool same = value != NULL && text_ieq(value, field);

    free(value);
    return same;
}

bool subject_is_unsorted(const struct meta_list_entry *e, const char *field)
{
    return !has(e, field) && (has(e, EDGE_READINGS) && has(e, EDGE_FIRST)
                                  ? !names(e, EDGE_SORTED_BY, field)
                                  : names(e, EDGE_UNSORTED_BY, field));
}

void subject_near_see(struct subject_near *n, const struct meta_erase *subject,
                      const struct meta_list_entry *e)
{
    enum erase_match match = erase_match(e, subject->field, subject->value);

    if (match == ERASE_MATCH_AMONG_OTHERS && n->joint++ == 0) {
        n->joint_key = mem_strdup(e->name);
    }
    if (match == ERASE_MATCH_ENCODED && n->encoded++ == 0) {
        n->encoded_key = mem_strdup(e->name);
    }
}

void subject_near_finish(struct subject_near *n, bool named,
                         struct json_writer *w)
{
    if (n->joint > 0) {
        json_write_u64(w, "joint_versions", n->joint);
    }
    if (n->joint > 0 && named) {
        json_write_text(w, "joint_key", n->joint_key);
    }
    if (n->encoded > 0) {
        json_write_u64(w, "encoded_versions", n->encoded);
    }
    if (n->encoded > 0 && named) {
        json_write_text(w, "encoded_key", n->encoded_key);
    }
    free(n->joint_key);
    free(n->encoded_key);
}

struct scan {
    const struct meta_erase *erase;
    uint64_t until_ms, later, unsorted, unmarked;
    struct subject_near near;
    char *example, *unmarked_example;
    char *prefix; /* of the device that is erased, or NULL */
};

static bool scan_stops(void *arg)
{
    return clock_mono_ms() >= ((const struct scan *)arg)->until_ms;
}

static void see_other(void *arg, const struct meta_list_entry *e, bool selected)
{
    struct scan *s = arg;

    /* Below a prefix, anybody may write again. */
    s->later += selected && (!meta_erase_is_of_scope(s->erase) ||
                             has(e, METADATA_OWN "device"));
    if (s->prefix != NULL && !e->is_marker && text_starts(e->name, s->prefix) &&
        !has(e, METADATA_OWN "device") && s->unmarked++ == 0) {
        s->unmarked_example = mem_strdup(e->name);
    }
    if (selected || s->erase->selector != META_ERASE_SUBJECT) {
        return;
    }
    if (subject_is_unsorted(e, s->erase->field) && s->unsorted++ == 0) {
        s->example = mem_strdup(e->name);
    }
    subject_near_see(&s->near, s->erase, e);
}

/* Returns NULL unless @e erases a device that still delivers to its bucket. */
static char *prefix_of_device(struct store *store, const struct meta_erase *e)
{
    struct meta_device d = {.number = 0};
    char *prefix = NULL;

    if (e->selector == META_ERASE_DEVICE &&
        meta_device_get(store->meta, e->value, &d, NULL) == 0 &&
        device_setting_is(&d, "bucket", e->bucket)) {
        prefix = device_setting(&d, "prefix");
    }
    meta_device_free(&d);
    return prefix;
}

int subject_put_versions(struct store *store, const struct meta_erase *e,
                         bool named, struct json_writer *w, struct err *err)
{
    struct scan s = {.erase = e,
                     .until_ms = clock_mono_ms() + SCAN_MS,
                     .prefix = prefix_of_device(store, e)};
    int rc = erase_walk(&(struct erase_walk){.store = store,
                                             .erase = e,
                                             .stopping = scan_stops,
                                             .other = see_other,
                                             .arg = &s},
                        err);

    json_write_u64(w, "later_versions", s.later);
    json_write_u64(w, "unsorted_versions", s.unsorted);
    if (named && s.example != NULL) {
        json_write_text(w, "unsorted_key", s.example);
    }
    subject_near_finish(&s.near, named, w);
    if (s.unmarked > 0) {
        json_write_u64(w, "unmarked_versions", s.unmarked);
    }
    if (named && s.unmarked_example != NULL) {
        json_write_text(w, "unmarked_key", s.unmarked_example);
    }
    json_write_bool(w, "scan_cut_short", rc == ERR_BUSY);
    free(s.prefix);
    free(s.unmarked_example);
    free(s.example);
    return rc == ERR_BUSY ? 0 : rc;
}

/* ---- devices ---- */

bool subject_read_policy(const char *settings, struct edge_policy *out)
{
    struct json_tree *tree = json_tree_of(settings);
    struct json_tree *document =
        json_tree_of(json_text_or(json_tree_root(tree), "policy.document", ""));
    const struct json_node *n = json_at(json_tree_root(document), "policy");
    bool found =
        n != NULL && edge_policy_read(n->raw, n->raw_len, out, NULL) == 0;

    json_tree_free(document);
    json_tree_free(tree);
    return found;
}

/* Finds the longest `wait` and `commit_delay` of a device's gather rules. */
static void read_delays(const char *settings, uint64_t *wait_ms,
                        uint64_t *commit_ms)
{
    struct edge_policy p;

    *wait_ms = *commit_ms = 0;
    if (subject_read_policy(settings, &p)) {
        for (size_t i = 0; i < p.gather_count; i++) {
            const struct edge_gather *g = &p.gather[i];
            *wait_ms = g->wait_ms > *wait_ms ? g->wait_ms : *wait_ms;
            *commit_ms = g->commit_delay_ms > *commit_ms ? g->commit_delay_ms
                                                         : *commit_ms;
        }
        edge_policy_free(&p);
    }
}

/* An object of gathered readings is younger than its first reading by up to
 * `wait`. A reading is in no backlog during its `commit_delay`. */
uint64_t subject_delivered_until(const char *settings, const char *report,
                                 uint64_t seen_ms)
{
    struct json_tree *tree = json_tree_of(report);
    const struct json_node *root = json_tree_root(tree);
    uint64_t now_ms = json_u64_or(root, "time_ms", 0);
    uint64_t oldest_ms = json_u64_or(root, "oldest_ms", 0);
    uint64_t wait_ms, commit_ms, age_ms = UINT64_MAX;

    read_delays(settings, &wait_ms, &commit_ms);
    if (json_u64_or(root, "backlog_objects", 1) == 0) {
        age_ms = commit_ms;
    } else if (oldest_ms != 0 && oldest_ms <= now_ms &&
               now_ms - oldest_ms < seen_ms) {
        age_ms = now_ms - oldest_ms + wait_ms;
    }
    json_tree_free(tree);
    return age_ms < seen_ms ? seen_ms - age_ms : 0;
}

/* The devices that may hold data from before an erasure. */
struct census {
    struct store *store;
    const struct meta_erase *erase;
    struct kept_census kept;
    struct successors successors;
    struct json_writer *names; /* an open array, or NULL */
    uint64_t enrolled, pending, revoked, named;
    char *uncounted[2 * SITES_MAX]; /* URLs; two joins at once exceed a group */
    size_t uncounted_count;
    uint64_t unreachable;
    bool in_transit;
};

/* Returns NULL unless @e is about one device. */
static const char *device_of(const struct meta_erase *e)
{
    return e->selector == META_ERASE_DEVICE ? e->value : NULL;
}

static bool is_of_keys(const struct meta_erase *e)
{
    return e->selector != META_ERASE_SUBJECT &&
           e->selector != META_ERASE_DEVICE;
}

bool subject_counts_devices(const struct meta_erase *e)
{
    return meta_erase_is_of_scope(e) || !is_of_keys(e);
}

static bool meets(const void *erase, const char *bucket, const char *prefix)
{
    const struct meta_erase *e = erase;

    return strcmp(bucket, e->bucket) == 0 &&
           key_scope_overlaps(meta_erase_scope(e), key_prefix(prefix));
}

/* Returns true if @d may deliver objects that @e selects. */
static bool delivers_to(const struct meta_device *d, const struct meta_erase *e)
{
    char *bucket = device_setting(d, "bucket");
    char *prefix = device_setting(d, "prefix");
    bool reaches =
        meets(e, bucket, prefix) || device_handover_any_former(d, meets, e);

    free(bucket);
    free(prefix);
    return reaches &&
           (device_of(e) == nullptr || strcmp(d->name, device_of(e)) == 0);
}

static void add_name(struct census *c, const char *name)
{
    if (c->names != NULL && c->named++ < NAMES_MAX) {
        json_write_text(c->names, NULL, name);
    }
}

static int count_own(struct census *c, struct err *err)
{
    struct device_walk walk = device_walk(c->store->meta, err);
    const struct meta_device *d;

    while ((d = device_walk_next(&walk)) != NULL) {
        if (d->state == META_DEVICE_NEW || !delivers_to(d, c->erase)) {
            continue;
        }
        c->enrolled++;
        if (subject_delivered_until(d->settings, d->report, d->seen_ms) >
                c->erase->created_ms &&
            !kept_census_awaits(&c->kept, d->name)) {
            continue;
        }
        if (d->state == META_DEVICE_REVOKED) {
            c->revoked++;
        } else if (!successors_have(&c->successors, c->store, d)) {
            c->pending++;
            add_name(c, d->name);
        }
    }
    return device_walk_close(&walk);
}

static void add_uncounted(struct census *c, const struct meta_remote *site)
{
    if (c->uncounted_count < sizeof c->uncounted / sizeof c->uncounted[0]) {
        c->uncounted[c->uncounted_count++] = mem_strdup(site->url);
    }
}

static void add_answer(struct census *c, const struct meta_remote *site,
                       const struct json_node *answer)
{
    kept_census_add(&c->kept, answer, site->url);
    /* Release 0.8.0 counts none for a prefix. */
    if (meta_erase_is_of_scope(c->erase) &&
        !json_is_true(answer, "counts_prefix")) {
        add_uncounted(c, site);
    }
    c->pending += json_u64_or(answer, "devices", 0);
    c->revoked += json_u64_or(answer, "revoked_devices", 0);
    c->in_transit = c->in_transit || json_is_true(answer, "in_transit");
    JSON_EACH (name, answer, "device_names") {
        char *text = mem_printf("%s at %s", name->text, site->url);
        add_name(c, text);
        free(text);
    }
}

/* The site is told the erasure's age, because its clock may differ. */
static void count_site(struct census *c, const struct meta_remote *site)
{
    uint64_t now_ms = store_date_ms(c->store);
    uint64_t age_ms =
        now_ms > c->erase->created_ms ? now_ms - c->erase->created_ms : 0;
    const struct meta_erase *e = c->erase;
    bool is_pattern = e->selector == META_ERASE_PATTERN;
    /* A server of release 0.8.0 ignores the pattern, and takes its head. */
    char *head = key_scope_head(meta_erase_scope(e));
    char selection[KEPT_SELECTION_TEXT];
    const char *const *pairs = STRINGS(
        "bucket", e->bucket, "age", DECIMAL(age_ms), "device", device_of(e),
        "selector", DECIMAL(is_pattern ? META_ERASE_PREFIX : e->selector),
        "key", is_of_keys(e) ? head : NULL, "pattern",
        is_pattern ? e->key : NULL, "selection",
        e->id != 0 ? kept_census_selection(e, selection) : NULL);
    struct s3_client *client = NULL;
    struct json_tree *answer;
    struct err err = {{0}};
    struct buf text = {0};
    int rc = remote_client(c->store, site, ASK_MS, &client, &err);

    if (rc == 0) {
        rc =
            s3_client_ask(client, "GET", "/-/site/devices", pairs, &text, &err);
    }
    answer = json_tree_of(rc == 0 ? (const char *)text.data : "");
    if (json_at(json_tree_root(answer), "devices") != NULL) {
        add_answer(c, site, json_tree_root(answer));
    } else {
        add_uncounted(c, site);
        c->unreachable++;
    }
    json_tree_free(answer);
    buf_free(&text);
    s3_client_free(client);
    free(head);
}

/* The other side of a two-way link may have devices too, but the link's key has
 * no right to ask for them. */
static int count_other_sites(struct census *c, struct err *err)
{
    struct meta_bucket bucket = {0};
    const struct meta_config *link = &bucket.config[META_CONFIG_REPLICATION];
    struct meta_remote *remotes = NULL;
    struct s3_replication rules;
    size_t count = 0;
    int rc = meta_bucket_get(c->store->meta, c->erase->bucket, &bucket, err);
    bool two_way = s3_replication_read(link->value, link->len, &rules) &&
                   rules.options.both;

    if (rc == 0 || rc == ERR_NO_BUCKET) {
        rc = meta_remotes(c->store->meta, &remotes, &count, err);
    }
    for (size_t i = 0; i < count; i++) {
        if (site_owns_remote(&remotes[i])) {
            count_site(c, &remotes[i]);
        } else if (two_way && strcmp(remotes[i].name, rules.remote) == 0) {
            add_uncounted(c, &remotes[i]);
        }
    }
    meta_remotes_free(remotes, count);
    s3_replication_free(&rules);
    meta_bucket_free(&bucket);
    return rc;
}

/* What devices deliver to the old store of a migration arrives here later. */
static int note_old_store(struct census *c, struct err *err)
{
    struct move_state *move = mem_alloc(sizeof *move);
    struct meta_remote old = {.name = NULL};
    int rc = move_get(c->store, c->erase->bucket, move, err);

    if (rc == 0) {
        rc = meta_remote_get(c->store->meta, move->remote, &old, err);
    }
    if (rc == 0) {
        add_uncounted(c, &old);
    }
    meta_remote_free(&old);
    free(move);
    return rc == ERR_NOT_FOUND || rc == ERR_NO_BUCKET ? 0 : rc;
}

static void census_free(struct census *c)
{
    for (size_t i = 0; i < c->uncounted_count; i++) {
        free(c->uncounted[i]);
    }
    successors_free(&c->successors);
    kept_census_free(&c->kept);
}

static void end_census(struct census *c, struct json_writer *w)
{
    if (c->names != NULL) {
        json_write_end(w);
    }
    json_write_u64(w, "devices", c->pending);
    json_write_u64(w, "revoked_devices", c->revoked);
    kept_census_write(&c->kept, w);
    if (c->in_transit) {
        json_write_bool(w, "in_transit", true);
    }
    if (c->uncounted_count == 0) {
        return;
    }
    json_write_u64(w, "unreachable_sites", c->unreachable);
    json_write_array(w, "devices_not_counted_at");
    for (size_t i = 0; i < c->uncounted_count; i++) {
        json_write_text(w, NULL, c->uncounted[i]);
    }
    json_write_end(w);
}

int subject_put_devices(struct store *store, const struct meta_erase *e,
                        bool named, struct json_writer *w, struct err *err)
{
    struct census c = {store, e, .names = named ? w : NULL};
    int rc;

    CHECK(subject_counts_devices(e));
    if (named) {
        json_write_array(w, "device_names");
    }
    rc = kept_census_count(&c.kept, store, e, err);
    if (rc == 0) {
        rc = count_own(&c, err);
    }
    if (rc == 0) {
        rc = count_other_sites(&c, err);
    }
    if (rc == 0) {
        rc = note_old_store(&c, err);
    }
    end_census(&c, w);
    census_free(&c);
    return rc;
}

/* Data is looked for in the order of its way: on a device, in the backlog, and
 * then at the site that asks. */
int subject_answer_site(struct store *store, const struct meta_erase *e,
                        const char *selection, struct json_writer *w,
                        struct err *err)
{
    struct census c = {store, e, .names = w};
    int rc = kept_census_count_for_site(&c.kept, store, e, selection, err);

    json_write_bool(w, "counts_prefix", true);
    json_write_array(w, "device_names");
    if (rc == 0 && subject_counts_devices(e)) {
        rc = count_own(&c, err);
    }
    if (rc == 0 && c.enrolled > 0) {
        rc = meta_owes_versions(store->meta, e->bucket, INT64_MAX, 0,
                                &c.in_transit, err);
    }
    end_census(&c, w);
    census_free(&c);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

/* ---- the lines of erased keys ---- */

/* Gathered objects have a name that begins with their rule's prefix, the @len
 * bytes of @stem. Returns true if @e selects keys of that rule, but not all. */
static bool spares_lines(const struct meta_erase *e, const char *stem,
                         size_t len)
{
    if (!meta_erase_is_of_scope(e)) {
        return strncmp(e->key, stem, len) == 0;
    }
    char *prefix = mem_strndup(stem, len);
    bool spares = key_scope_overlaps(meta_erase_scope(e), key_prefix(prefix)) &&
                  !key_scope_has(meta_erase_scope(e), prefix);

    free(prefix);
    return spares;
}

static bool device_gathers(const struct meta_device *d,
                           const struct meta_erase *e)
{
    char *prefix = device_setting(d, "prefix");
    struct edge_policy p;
    bool found = false;

    if (spares_lines(e, prefix, strlen(prefix)) &&
        device_setting_is(d, "bucket", e->bucket) &&
        subject_read_policy(d->settings, &p)) {
        /* A sealed name does not show which rule it has matched. */
        struct json_tree *settings = json_tree_of(d->settings);
        bool sealed = json_is_true(json_tree_root(settings), "names");
        for (size_t i = 0; i < p.gather_count && !found; i++) {
            char *stem =
                mem_printf("%s%s", prefix, sealed ? "" : p.gather[i].prefix);
            found = spares_lines(e, stem, strlen(stem));
            free(stem);
        }
        json_tree_free(settings);
        edge_policy_free(&p);
    }
    free(prefix);
    return found;
}

/* Looks for gathered objects in @folder. Names that begin with a time are
 * usually listed first. While *@below lasts, it also looks in the subfolders
 * that lie on the way to the erased keys. */
static int folder_gathers(struct store *store, const struct meta_erase *e,
                          const char *folder, size_t *below, bool *found,
                          struct err *err)
{
    size_t len = strlen(folder);
    const struct meta_list_query q = {e->bucket, folder, .delimiter = "/",
                                      .after = "", .max = FOLDER_SAMPLE};
    struct meta_list page = {0};
    int rc = meta_list_versions(store->meta, &q, &page, err);

    for (size_t i = 0; i < page.count && rc == 0 && !*found; i++) {
        const struct meta_list_entry *entry = &page.entries[i];
        struct readings_name name = {.stem_len = len}; /* if it is sealed */
        if (!entry->is_prefix && has(entry, EDGE_READINGS) &&
            has(entry, EDGE_FIRST)) {
            readings_name_parse(entry->name, &name);
            *found = spares_lines(e, entry->name, name.stem_len);
        } else if (entry->is_prefix && *below > 0 &&
                   spares_lines(e, entry->name, strlen(entry->name))) {
            --*below;
            rc = folder_gathers(store, e, entry->name, below, found, err);
        }
    }
    meta_list_free(&page);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

static int folders_gather(struct store *store, const struct meta_erase *e,
                          bool *found, struct err *err)
{
    char *head = key_scope_head(meta_erase_scope(e));
    size_t head_len = strlen(head);
    int rc = 0;

    free(head);
    for (size_t len = 0;
         len <= head_len && e->key[len] != '\0' && rc == 0 && !*found; len++) {
        if (len == 0 || e->key[len - 1] == '/') {
            char *folder = mem_strndup(e->key, len);
            size_t below = len == head_len ? FOLDER_SAMPLE : 0; /* at a star */

            rc = folder_gathers(store, e, folder, &below, found, err);
            free(folder);
        }
    }
    return rc;
}

/* The rules show lines that are still on a device. The objects show those of a
 * rule or a device that is gone. */
int subject_put_lines(struct store *store, const struct meta_erase *e,
                      struct json_writer *w, struct err *err)
{
    struct readings_name name;
    struct device_walk walk;
    const struct meta_device *d;
    bool found = false;
    int rc;

    if (!is_of_keys(e) || readings_name_parse(e->key, &name)) {
        return 0;
    }
    walk = device_walk(store->meta, err);
    while ((d = device_walk_next(&walk)) != NULL) {
        found = found || device_gathers(d, e);
    }
    rc = device_walk_close(&walk);
    if (rc == 0) {
        rc = folders_gather(store, e, &found, err);
    }
    if (found) {
        json_write_bool(w, "gathered_lines_may_remain", true);
    }
    return rc;
}

int subject_put_keepers(struct store *store, const struct meta_erase *e,
                        bool sites, struct json_writer *w, struct err *err)
{
    struct census c = {.store = store, .erase = e};
    int rc;

    if (subject_counts_devices(e) || e->selector == META_ERASE_POLICY) {
        return 0;
    }
    rc = kept_census_count(&c.kept, store, e, err);
    if (rc == 0 && sites) {
        rc = count_other_sites(&c, err);
    }
    if (!kept_census_is_empty(&c.kept)) {
        json_write_object(w, "left");
        json_write_u64(w, "devices", 0);
        json_write_array(w, "device_names");
        json_write_end(w);
        kept_census_write(&c.kept, w);
        json_write_end(w);
    }
    census_free(&c);
    return rc;
}

int subject_put_keeper_count(struct store *store, const struct meta_erase *e,
                             struct json_writer *w, struct err *err)
{
    struct kept_census c = {0};
    int rc;

    if (e->selector == META_ERASE_VERSION) {
        return 0; /* It takes nothing that only a device has. */
    }
    rc = kept_census_count(&c, store, e, err);
    if (c.gaps[KEPT_UNFETCHED].count > 0) {
        json_write_u64(w, "keeping_devices", c.gaps[KEPT_UNFETCHED].count);
    }
    kept_census_free(&c);
    return rc;
}
