/* Opens the store of a server that belongs to a cluster (store/open/open.h). */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/text_file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/threads/latch.h"
#include "base/threads/patience.h"
#include "base/threads/workers.h"
#include "client/credentials.h"
#include "cluster/cluster.h"
#include "cluster/gather.h"
#include "cluster/rival.h"
#include "meta/format.h"
#include "meta/members/meta_contest.h"
#include "meta/meta.h"
#include "meta/tables/registry/meta_cluster.h"
#include "object/drives.h"
#include "store/identity/access.h"
#include "store/identity/credentials.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_change.h"
#include "store/keys/root_source.h"
#include "store/open/drive_order.h"
#include "store/open/drive_set.h"
#include "store/open/from_drives.h"
#include "store/open/layout.h"
#include "store/open/lost_files.h"
#include "store/open/mounts.h"
#include "store/open/open.h"
#include "store/open/parts.h"
#include "store/store.h"

#define TOKEN_FILE_MAX 4096
/* Joins and support reports wait for other servers. Some workers must be left
 * meanwhile, or this server's record would count as stale. */
#define CLUSTER_WORKERS 4
#define JOIN_QUEUE_MAX 64
#define RETRY_MS 200
#define SAY_AGAIN_MS 30000

static int make_folder(const char *path, void *data, struct buf *out,
                       struct err *err)
{
    int rc = mounts_judge(data, path, NULL, err);

    (void)out;
    if (rc != 0) {
        return rc;
    }
    return fs_mkdirs(path, err);
}

static void weigh_drives(const char *data, const struct drive_paths *p,
                         uint32_t *weights)
{
    char *copy = mem_strdup(data); /* a call may write to its state */

    for (size_t i = 0; i < p->count; i++) {
        patience_call(p->items[i], make_folder, copy, strlen(copy) + 1, NULL,
                      NULL);
    }
    free(copy);
    for (size_t i = 0; i < p->count; i++) {
        weights[i] = drives_weigh((const char *const *)p->items, p->count, i);
    }
}

/* The root credentials of a cluster, unless the environment says others. */
static int keep_credentials(void *arg,
                            const struct cluster_keys keys[CLUSTER_KEYS],
                            struct err *err)
{
    const struct store *store = arg;
    const char *said = getenv("GODWIT_ACCESS_KEY_ID");
    struct credentials c[CLUSTER_KEYS] = {{.access_key = NULL}};
    size_t count = 0;

    for (; count < CLUSTER_KEYS && keys[count].access_key != NULL; count++) {
        c[count].access_key = keys[count].access_key;
        c[count].secret_key = keys[count].secret_key;
    }
    return said == NULL || *said == '\0'
               ? credentials_save(store->options->data, c, count, err)
               : 0;
}

static void give_credentials(void *arg, struct cluster_keys out[CLUSTER_KEYS])
{
    const struct store *store = arg;
    struct credentials c[ACCESS_ROOT_KEYS];
    size_t count = access_root_keys(store->access, c);

    _Static_assert(ACCESS_ROOT_KEYS == CLUSTER_KEYS, "all of them are given");
    for (size_t i = 0; i < count; i++) {
        out[i] = (struct cluster_keys){c[i].access_key, c[i].secret_key};
    }
}

/* The token to join with, if one was said. A member needs none any more, and
 * its file may be gone. */
static int read_token(const struct server_options *o, struct buf *out,
                      struct err *err)
{
    int rc;

    if (o->token != NULL) {
        buf_str(out, o->token);
    }
    if (o->token_file == NULL) {
        return 0;
    }
    rc = text_file_value(o->token_file, TOKEN_FILE_MAX, out, err);
    return rc == 0 || !store_is_member(o) ? rc : 0;
}

/* Returns true if a join could bring back the server that the drives had. */
static bool may_return(const struct store *store)
{
    const struct server_options *o = store->options;

    return (o->join != NULL || o->peer.count > 0) && drive_set_is_bare(store);
}

/* Checks that a server which does not join may use its drives. */
static int check_founding(const struct store *store, struct err *err)
{
    int rc = drive_set_check_catalogue(store, err);
    struct err why;

    if (rc == ERR_PRECONDITION && err != NULL && drive_set_is_bare(store)) {
        why = *err;
        err_set(err, rc,
                "if other servers of the cluster still run, add --join "
                "ADDR:PORT --token TOKEN. Otherwise: %s",
                why.text);
    }
    return rc;
}

static int enter_cluster(void *arg, const char *join, const char *token,
                         struct err *err)
{
    struct store *store = arg;
    const struct server_options *o = store->options;
    struct drive_paths p = drive_paths(store);
    struct cluster_options co = {
        .data = o->data,
        .listen = o->cluster,
        .advertise = o->advertise,
        .join = join,
        .token = token,
        .hints = o->join != NULL ? &o->join : o->peer.items,
        .hint_count = o->join != NULL ? 1 : o->peer.count,
        .join_secret_path = o->join_secret_file,
        .name = o->name,
        .zone = o->zone,
        .roles = store->roles,
        .policy = store->policy,
        .repair_after_ms = o->repair_after_ms,
        .drive_count = p.count,
        .places = store_is_member(o) ? store->drive_order->places : NULL,
        .keep_credentials = keep_credentials,
        .give_credentials = give_credentials,
        .arg = store};
    char *master_key = root_source_own(store);
    bool own = store_read_cluster(store, NULL) == 0;
    int rc = 0;

    if (own && join != NULL && !store_is_member(o)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "join: %s already holds a standalone store; join with an "
                     "empty folder",
                     o->data);
    } else if (may_return(store)) {
        drive_set_held(store, &co.held);
        rc = join == NULL ? check_founding(store, err) : 0;
    }
    if (rc == 0) {
        weigh_drives(o->data, &p, co.weights);
        store->partitions = own ? store->partitions : (unsigned)o->partitions;
        rc = own || join != NULL || store_is_member(o)
                 ? 0
                 : parts_load_cluster(store, err);
    }
    if (rc == 0) {
        memcpy(co.cluster_id, store->cluster_id, sizeof co.cluster_id);
        co.partitions = store->partitions;
        co.master_key_path = master_key;
        rc = cluster_open(&co, &store->cluster, err);
    }
    if (rc == 0 && cluster_founds(store->cluster)) { /* nobody has a copy */
        rc = drive_set_check_catalogue(store, err);
    }
    if (rc == 0 && !own) {
        memcpy(store->cluster_id, cluster_id(store->cluster),
               sizeof store->cluster_id);
        store->partitions = cluster_partitions(store->cluster);
        rc = store_write_cluster(store, err);
    } else if (rc == 0 && memcmp(store->cluster_id, cluster_id(store->cluster),
                                 sizeof store->cluster_id) != 0) {
        rc = err_set(err, ERR_MISMATCH,
                     "%s: its entries \"cluster\" and \"identity\" belong to "
                     "different clusters",
                     o->data);
    }
    if (rc == 0) {
        rc = parts_check_partitions(store, err);
    }
    free(master_key);
    drive_paths_free(&p);
    return rc;
}

static int open_cluster(struct store *store, struct err *err)
{
    const struct server_options *o = store->options;
    struct buf token = {0};
    struct cluster_held held;
    int rc;

    drive_set_held(store, &held);
    if (o->peer.count > 0 && !store_is_member(o)) {
        struct gather_options go = {
            .secret_path = o->join_secret_file,
            .peers = o->peer.items,
            .peer_count = o->peer.count,
            .listen = o->cluster,
            .address = o->advertise != NULL ? o->advertise : o->cluster,
            .has_store = store_read_cluster(store, NULL) != ERR_NOT_FOUND,
            .has_drives = held.any,
            .enter = enter_cluster,
            .arg = store};
        return gather(&go, err);
    }
    rc = read_token(o, &token, err);
    if (rc == 0) {
        rc = enter_cluster(store, o->join, (const char *)token.data, err);
    }
    buf_wipe(&token);
    return rc;
}

/* Without those at the end that were removed, which need not be named. */
static size_t drives_in_use(const struct meta_registry *r,
                            const struct drive_order *order)
{
    const uint16_t *ids = order->ids;
    size_t count = order->count;

    for (; count > 0; count--) {
        size_t i = 0;
        while (i < r->drive_count && r->drives[i].id != ids[count - 1]) {
            i++;
        }
        if (i < r->drive_count && r->drives[i].state != META_DRIVE_REMOVED) {
            break;
        }
    }
    return count;
}

/* Other servers rebuild what this one's drives have lost. But if it has no
 * record of its drives, empty ones more likely mean forgotten options. */
static int check_member_drives(struct store *store,
                               const struct meta_registry *r, struct err *err)
{
    const struct server_options *o = store->options;
    struct drive_paths given = drive_paths(store), recorded = {0};
    size_t had = drives_in_use(r, store->drive_order);
    int rc = drive_paths_recorded(o->data, &recorded, err);

    if (rc == 0 && given.count < had && !o->accept_new_drives) {
        rc = err_set(
            err, ERR_PRECONDITION,
            "drive: this server has %zu drives, not %zu: pass its usual "
            "--drive or --drives options. To run without the others, "
            "add --accept-new-drives",
            had, given.count);
    } else if (rc == 0 && cluster_founds(store->cluster)) {
        rc = layout_check_empty(store, had, err);
    } else if (rc == 0 && recorded.count == 0 && had > 1) {
        rc = drive_set_check_empty(store, had, had - 1, err);
    }
    drive_paths_free(&recorded);
    drive_paths_free(&given);
    return rc;
}

/* Checks the server against its own copy of the registry, if it has one. That
 * may be too old to know the cluster's format; then the others will tell
 * (cluster/keeper.c). */
static int check_registry(struct store *store, struct err *err)
{
    struct meta_registry r = {0};
    int rc = meta_registry_local(store->meta, &r, NULL);

    if (rc != 0) {
        rc = 0;
    } else if (memcmp(r.cluster.id, store->cluster_id, sizeof r.cluster.id) !=
               0) {
        rc = err_set(err, ERR_MISMATCH,
                     "%s/meta: this catalogue belongs to a different cluster",
                     store->options->data);
    } else if (format_of_cluster(&r) > format_own()) {
        rc = err_set(err, ERR_VERSION, "godwit %s: %s", format_program(),
                     command_refusal_text(COMMAND_REFUSED_OLDER));
    } else {
        rc = check_member_drives(store, &r, err);
    }
    meta_registry_free(&r);
    if (rc == 0 && cluster_founds(store->cluster)) {
        rc = layout_check_new(store, err);
    }
    return rc;
}

/* Ends a server that was recovered by mistake before it takes a write. */
static void check_recovery(struct store *store)
{
    uint32_t rival = meta_contest_is_open(store->meta)
                         ? rival_find(store->options->data)
                         : 0;

    if (rival != 0) {
        meta_contest_yield(store->meta, rival);
    }
}

static int parse_roles(struct store *store, struct err *err)
{
    uint32_t roles;
    int rc = cluster_roles_parse(store->options->roles, &roles, err);

    if (rc == 0) {
        store->roles = roles;
    }
    return rc;
}

int store_open_member(struct store *store, struct err *err)
{
    const struct server_options *o = store->options;
    uint16_t ids[CLUSTER_DRIVES_MAX];
    struct shard_store_stats *found;
    int rc = parse_roles(store, err);
    bool again;

    rc = rc == 0 ? from_drives_at_start(store, err) : rc;
    again = store_is_member(o);
    if (rc != 0 || (rc = parts_choose_policy(store, err)) != 0 ||
        (!again && !may_return(store) &&
         (rc = check_founding(store, err)) != 0) ||
        (rc = store_lock(store, err)) != 0 ||
        (rc = drive_set_arrange(store, err)) != 0 ||
        (rc = open_cluster(store, err)) != 0) {
        return rc;
    }
    parts_start_workers(store);
    cluster_drive_ids(store->cluster, ids, NULL); /* others: open_late_drives */
    /* A drive may have been removed since, and a new disk be in its place. */
    rc = parts_open_drives(store, ids, again, err);
    if (rc != 0) {
        return rc;
    }
    rc = master_keys_load(store, cluster_founds(store->cluster), err);
    rc = rc != 0 ? lost_files_root_key(store, rc, err) : 0;
    rc = rc == 0 ? lost_files_credentials(store, err) : rc;
    if (rc != 0) {
        return rc;
    }
    root_change_serve(store, lost_files_list_shares);
    found = parts_look_at_drives(store);
    drives_serve(store->drives, cluster_net(store->cluster));
    cluster_use_drives(store->cluster, store->drives);
    store->cluster_workers =
        workers_new("join", CLUSTER_WORKERS, JOIN_QUEUE_MAX);
    rc = parts_open_meta(store, err);
    if (rc == 0) {
        check_recovery(store);
        parts_warn_of_empty_drives(store, found);
    }
    free(found);
    if (rc == 0) {
        rc = check_registry(store, err);
    }
    if (rc == 0) {
        rc = cluster_keep_places(store->cluster, err);
    }
    return rc == 0 ? drive_paths_record(store, err) : rc;
}

static int open_own_drives(struct store *store, struct err *err)
{
    const struct server_options *o = store->options;
    uint16_t ids[CLUSTER_DRIVES_MAX];
    struct drive_paths p = drive_paths(store);
    struct meta_registry r = {0};
    size_t count = 0, given = p.count;
    int rc = cluster_stopped_drives(o->data, ids, &count, err);

    drive_paths_free(&p);
    if (rc == 0) {
        rc = meta_registry_local(store->meta, &r, err);
    }
    if (rc == 0 &&
        (given > count || given < drives_in_use(&r, store->drive_order))) {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "drive: this server has %zu drives, not %zu: pass the same --drive "
            "or --drives options that the server is started with",
            count, given);
    }
    meta_registry_free(&r);
    return rc == 0
               ? parts_open_drives(store, store->drive_order->ids, false, err)
               : rc;
}

int store_open_stopped(struct store *store, struct err *err)
{
    struct map_list maps = {0};
    uint32_t epoch;
    int rc = parse_roles(store, err);

    if (rc != 0 || (rc = parts_choose_policy(store, err)) != 0 ||
        (rc = store_lock(store, err)) != 0 ||
        (rc = drive_set_arrange(store, err)) != 0 ||
        (rc = store_read_cluster(store, err)) != 0) {
        return rc;
    }
    store->look_only = true;
    parts_start_workers(store);
    if ((rc = parts_open_meta(store, err)) != 0 ||
        (rc = open_own_drives(store, err)) != 0) {
        return rc;
    }
    rc = layout_read(store, &epoch, &maps, err);
    if (rc == 0) {
        rc = parts_open_objects(store, &maps, err);
        map_list_free(&maps);
    }
    return rc;
}

void store_start_member(struct store *store, const char *endpoint)
{
    cluster_start(store->cluster, store->meta, store->cluster_workers,
                  endpoint);
}

/* Drives that this server did not have when it joined have no id before the
 * catalogue has given them one. */
static int open_late_drives(struct store *store, struct err *err)
{
    struct drive_paths p = drive_paths(store);
    struct shard_store_options shared = parts_drive_options(store);
    uint16_t ids[CLUSTER_DRIVES_MAX];
    int rc = cluster_drive_ids(store->cluster, ids, err);

    for (size_t i = 0; i < p.count && rc == 0; i++) {
        if (!drives_has(store->drives, p.items[i])) {
            rc = drives_add(store->drives, p.items[i], ids[i], &shared, err);
        }
    }
    drive_paths_free(&p);
    return rc;
}

/* The objects can be opened once the catalogue answers and somebody who leads
 * has made a layout. */
static int open_when_led(struct store *store,
                         int (*check)(struct store *store, struct err *err),
                         struct err *err)
{
    struct map_list maps = {0};
    struct meta_registry r = {0};
    int rc = meta_registry_get(store->meta, &r, err);

    if (rc == 0 && store->partitions > 1) {
        rc = meta_barrier(store->meta, err);
    }
    if (rc == 0) {
        rc = open_late_drives(store, err);
    }
    if (rc != 0) {
        meta_registry_free(&r);
        return rc;
    }
    cluster_learn_drives(store->cluster, &r);
    if (r.epoch == 0) {
        rc =
            err_set(err, ERR_UNAVAILABLE, "the cluster has no data layout yet");
    } else if ((rc = check(store, err)) == 0) {
        rc = map_list_decode(r.layout.data, r.layout.len, &maps, err);
    }
    meta_registry_free(&r);
    if (rc == 0) {
        rc = layout_check_policy(store, maps.maps[0].policy, NULL);
        if (rc != 0) {
            char text[EC_POLICY_TEXT_MAX];
            log_errf(
                LOG_WARN, "ec", "the cluster uses the erasure code %s, not %s",
                ec_policy_text(maps.maps[0].policy, text), store->options->ec);
        }
        rc = parts_open_objects(store, &maps, err);
        map_list_free(&maps);
    }
    return rc;
}

bool store_pause_opening(struct store *store, uint64_t ms)
{
    bool goes_on;

    pthread_mutex_lock(&store->opener_mutex);
    if (!store->stopping) {
        latch_cond_wait(&store->opener_cond, &store->opener_mutex, ms);
    }
    goes_on = !store->stopping;
    pthread_mutex_unlock(&store->opener_mutex);
    return goes_on;
}

/* A server that is catching up cannot read the catalogue either, but not for
 * want of a leader. */
static void say_why_not_ready(struct store *store, const struct err *err)
{
    struct meta_stats stats;

    meta_stats(store->meta, &stats);
    log_errf(LOG_INFO, "not ready yet", "%s",
             stats.copying[0] != '\0' ? stats.copying : err->text);
}

/* ---- options that differ from what the cluster knows ---- */

static const struct alarm_kind roles_not_granted = {
    "roles-not-granted",
    "A server was started with roles that it did not join with.",
    "Restart it with --roles node. To give it other roles, drain and remove "
    "it, and let it join again with empty folders."};

/* The others do not take its word for new roles. Otherwise a forgotten option
 * would put the root key on a machine that was meant to have none. */
bool store_keep_keyless(struct store *store)
{
    struct meta_registry r = {0};
    const struct meta_server *own =
        meta_registry_local(store->meta, &r, NULL) == 0
            ? meta_registry_server(&r, cluster_server(store->cluster))
            : NULL;
    bool is_keyless = own != NULL && own->roles == META_SERVER_NODE;

    meta_registry_free(&r);
    if (is_keyless) {
        store->roles &= CLUSTER_ROLE_NODE;
        alarm_raise(&roles_not_granted, 0,
                    "it joined with only the role node, so it gets no root "
                    "key, and cannot serve requests that need one");
    }
    return is_keyless;
}

static bool any_other_has_https(const struct meta_registry *r, uint32_t own)
{
    for (size_t i = 0; i < r->server_count; i++) {
        const struct meta_server *s = &r->servers[i];
        if (s->id != own && s->state != META_SERVER_REMOVED &&
            strncmp(s->endpoint, "https:", strlen("https:")) == 0) {
            return true;
        }
    }
    return false;
}

static void warn_of_options(const struct store *store,
                            const struct meta_registry *r)
{
    const struct server_options *o = store->options;
    const struct meta_server *own =
        meta_registry_server(r, cluster_server(store->cluster));
    bool has_https =
        o->tls_cert != NULL || (o->tls != NULL && strcmp(o->tls, "auto") == 0);

    if (own == NULL) {
        return;
    }
    if (o->name != NULL && o->name[0] != '\0' &&
        strcmp(o->name, own->name) != 0) {
        log_errf(LOG_WARN, "--name is ignored",
                 "a server keeps the name that it joined with, here %s",
                 own->name);
    }
    if (store->roles != own->roles) {
        log_errf(LOG_WARN, "--roles has changed",
                 "the cluster keeps the roles that this server joined with");
    }
    if (!has_https && any_other_has_https(r, own->id)) {
        log_errf(LOG_WARN, "this server serves plain HTTP",
                 "other servers use HTTPS: add --tls auto or --tls-cert");
    }
}

static void compare_options(const struct store *store)
{
    struct meta_registry r = {0};

    if (meta_registry_local(store->meta, &r, NULL) == 0) {
        warn_of_options(store, &r);
    }
    meta_registry_free(&r);
}

bool store_wait_member(struct store *store,
                       int (*check)(struct store *store, struct err *err))
{
    uint64_t said_ms = 0;
    struct err err = {{0}};

    for (;;) {
        uint64_t now = clock_mono_ms();
        int rc = open_when_led(store, check, &err);
        if (rc == 0) {
            cluster_use_objects(store->cluster, store->objects);
            compare_options(store);
            return true;
        }
        if (now - said_ms > SAY_AGAIN_MS) {
            say_why_not_ready(store, &err);
            said_ms = now;
        }
        if (!store_pause_opening(store, RETRY_MS)) {
            return false;
        }
    }
}
