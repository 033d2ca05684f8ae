#include "store/erase/cleanness.h"

#include <stdlib.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "cluster/cluster.h"
#include "meta/meta.h"
#include "meta/restore/meta_rebuild.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/registry/meta_cluster.h"
#include "meta/tables/users/meta_user.h"
#include "store/store.h"

void cleanness_free(struct cleanness *c)
{
    free(c->said);
    free(c->aside);
    free(c->servers);
    meta_purge_free(&c->purge);
    meta_follows_free(&c->follows);
}

static int find_aside(const struct store *store, char **aside, struct err *err)
{
    char *dir = mem_printf("%s/meta", store->options->data);
    int rc = meta_find_aside(dir, aside, err);

    free(dir);
    return rc;
}

int cleanness_read(struct store *store, struct cleanness *c, struct err *err)
{
    struct meta_root_key root = {.entry = 0};
    struct meta_server *servers = NULL;
    struct meta_stats stats;
    size_t count = 0;
    int rc = meta_erase_cleaned(store->meta, &c->said, &c->count, err);

    if (rc == 0 && store->cluster != NULL) {
        rc = meta_servers(store->meta, &servers, &count, err);
    }
    if (rc == 0) {
        rc = meta_root_key(store->meta, &root, err);
        rc = rc == ERR_NOT_FOUND ? 0 : rc;
    }
    if (rc == 0) {
        rc = meta_purge_get(store->meta, &c->purge, err);
    }
    if (rc == 0) {
        rc = meta_follows_get(store->meta, &c->follows, err);
    }
    if (rc == 0) {
        rc = find_aside(store, &c->aside, err);
    }
    meta_stats(store->meta, &stats);
    c->has_own_traces = false;
    c->awaited = stats.awaited;
    c->awaited_ms = stats.awaited_ms;
    c->own = store->cluster != NULL ? cluster_server(store->cluster) : 1;
    /* Until then the old key stays in its file (root_change_end). */
    c->root_entry = store_may_delete(store, NULL) ? root.entry : 0;
    c->partitions = meta_partitions(store->meta);
    c->servers = mem_calloc(count + 1, sizeof *c->servers);
    for (size_t i = 0; i < count; i++) {
        if (servers[i].state != META_SERVER_REMOVED) { /* each has a copy */
            c->servers[c->server_count++] = servers[i].id;
        }
    }
    if (store->cluster == NULL) {
        c->servers[c->server_count++] = c->own;
    }
    free(servers);
    return rc;
}

static bool is_clean_of(const struct cleanness *c, uint32_t server,
                        unsigned partition, uint64_t entry)
{
    for (size_t i = 0; i < c->count; i++) {
        if (c->said[i].server == server && c->said[i].partition == partition) {
            return c->said[i].upto >= entry;
        }
    }
    return entry == 0;
}

static bool is_clean(const struct cleanness *c, uint32_t server, uint64_t entry,
                     const uint64_t *shares)
{
    bool clean = is_clean_of(c, server, 0, entry) &&
                 !(server == c->own && c->has_own_traces);

    for (unsigned i = 1; i < c->partitions && shares != NULL; i++) {
        clean = clean && is_clean_of(c, server, i, shares[i - 1]);
    }
    return clean;
}

bool cleanness_all(const struct cleanness *c, uint64_t entry,
                   const uint64_t *shares)
{
    for (size_t i = 0; i < c->server_count; i++) {
        if (!is_clean(c, c->servers[i], entry, shares)) {
            return false;
        }
    }
    return true;
}

void cleanness_json(struct json_writer *w, const struct cleanness *c,
                    uint64_t entry, const uint64_t *shares, bool done)
{
    const char *aside = "";

    json_write_bool(w, "clean", done && cleanness_all(c, entry, shares));
    json_write_array(w, "unclean");
    for (size_t i = 0; i < c->server_count; i++) {
        if (!is_clean(c, c->servers[i], entry, shares)) {
            json_write_u64(w, NULL, c->servers[i]);
            if (c->servers[i] == c->own && c->aside != NULL) {
                aside = c->aside;
            }
        }
    }
    json_write_end(w);
    json_write_text(w, "aside", aside);
}

enum cleanness_drives cleanness_drives(const struct cleanness *c,
                                       uint64_t entry)
{
    const struct meta_purge *p = &c->purge;

    if (p->since == 0) {
        return CLEANNESS_NOT_WIPED;
    }
    return entry <= p->upto   ? CLEANNESS_WIPED
           : entry > p->since ? CLEANNESS_PENDING
                              : CLEANNESS_NOT_WIPED;
}

static void put_purge_waiting(const struct cleanness *c, struct buf *out)
{
    static const char *const tasks[META_PURGE_TASKS] = {
        [META_PURGE_SETTLE] = "answered",
        [META_PURGE_CHECK] = "checked its drives",
        [META_PURGE_WIPE] = "wiped its drives",
    };
    const char *task = tasks[c->purge.task];
    size_t start = out->len;

    for (size_t i = 0; i < c->server_count && task != NULL; i++) {
        const char *waiting = meta_purge_waiting(&c->purge, c->servers[i]);
        const char *before = out->len > start ? "; " : "";
        if (waiting == NULL) {
            buf_printf(out, "%sserver %u has not yet %s", before, c->servers[i],
                       task);
        } else if (waiting[0] != '\0') {
            buf_printf(out, "%sserver %u: %s", before, c->servers[i], waiting);
        }
    }
    if (out->len == start) {
        buf_str(out, "the leader's job \"purge\" has not yet finished");
    }
}

bool cleanness_waits(const struct cleanness *c, uint64_t entry, struct buf *why)
{
    const struct meta_follow *at = c->follows.active;
    bool purging = cleanness_drives(c, entry) == CLEANNESS_PENDING;
    bool copied = at != NULL && at->wiped < entry;

    if (why != NULL && purging) {
        put_purge_waiting(c, why);
    } else if (why != NULL && copied) {
        buf_printf(why,
                   "the copy of the catalogue at %s/%s is not yet replaced",
                   at->remote, at->path);
    }
    return purging || copied;
}

void cleanness_put_awaited(const struct cleanness *c, struct buf *why)
{
    if (c->awaited != 0) {
        buf_printf(why,
                   "%sthe catalogue's log is kept until server %u has caught "
                   "up, for at most %llu more min",
                   why->len > 0 ? "; " : "", c->awaited,
                   (unsigned long long)(c->awaited_ms + 59999) / 60000);
    }
}

void cleanness_put_copies(const struct cleanness *c, uint64_t entry,
                          struct json_writer *w)
{
    for (size_t i = 0; i < c->follows.count; i++) {
        const struct meta_follow *at = &c->follows.items[i];
        if (at->whole < entry) {
            json_write_textf(w, NULL, "%s/%s", at->url, at->path);
        }
    }
}
