#include "store/remotes/sites/site_rotation.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/tables/replication/meta_link.h"
#include "store/jobs/job.h"
#include "store/keys/remote.h"
#include "store/remotes/sites/site_group.h"
#include "store/store.h"

#define ANSWER_MS 10000
#define GENERATION_TEXT 48 /* two numbers */
#define OF_GROUP ""        /* in the place of a site's id */

/* ---- generations ---- */

static size_t count_former(const struct site_items *group)
{
    size_t former = 0;

    for (size_t i = 0; i < group->count; i++) {
        const struct site_item *item = &group->list[i];
        former += !site_exists(item) && site_kind_of(item->name) == SITE_SITE;
    }
    return former;
}

static const char *generation_of(const struct site_items *group,
                                 char out[GENERATION_TEXT])
{
    const struct site_item *order =
        site_find_note(group, SITE_ROTATION, OF_GROUP);

    snprintf(out, GENERATION_TEXT, "%zu\n%" PRIu64, count_former(group),
             order != NULL ? order->stamp : 0);
    return out;
}

void site_rotation_mark(const struct site_items *group, const char *id,
                        uint64_t now_ms, struct site_items *out)
{
    char generation[GENERATION_TEXT];

    site_make_note(
        SITE_ABLE, id, generation_of(group, generation),
        site_stamp_after(site_find_note(group, SITE_ABLE, id), now_ms), out);
}

bool site_rotation_is_due(const struct site_state *s, const struct site *site)
{
    const struct site_item *mark =
        site_find_note(&s->stored, SITE_ABLE, site->id);
    char generation[GENERATION_TEXT];

    return mark != NULL &&
           strcmp(site_text(mark), generation_of(&s->stored, generation)) != 0;
}

bool site_rotation_is_exposed(const struct site_state *s)
{
    for (size_t i = 0; i < s->site_count; i++) {
        const struct site_item *mark =
            site_find_note(&s->stored, SITE_ABLE, s->sites[i].id);
        if (s->sites[i].member &&
            strtoul(site_text(mark), NULL, 10) < count_former(&s->stored)) {
            return true;
        }
    }
    return false;
}

/* ---- this site's remotes ---- */

static int read_remote(struct store *store, const struct site *peer,
                       struct meta_remote *out, struct err *err)
{
    char *name = mem_printf(SITE_REMOTE_PREFIX "%s", peer->id);
    int rc = meta_remote_get(store->meta, name, out, err);

    free(name);
    return rc;
}

bool site_rotation_is_open(struct store *store, const struct site_state *s,
                           const struct site *peer)
{
    struct meta_remote remote = {.name = NULL};
    char secret[META_SECRET_KEY_MAX + 1];
    bool open = read_remote(store, peer, &remote, NULL) != 0;

    /* An operator may have given the remote a key of their own. */
    if (!open && site_owns_remote(&remote)) {
        open = remote_secret(store, &remote, secret, NULL) != 0 ||
               strcmp(secret, s->own->secret) != 0;
    }
    mem_wipe(secret, sizeof secret);
    meta_remote_free(&remote);
    return open;
}

static size_t count_open(struct store *store, const struct site_state *s)
{
    size_t count = 0;

    for (size_t i = 0; i < s->site_count; i++) {
        const struct site *site = &s->sites[i];
        count += site->member && site != s->own &&
                 site_rotation_is_open(store, s, site);
    }
    return count;
}

static bool is_unmarked(const struct site_state *s)
{
    return site_find_note(&s->stored, SITE_ABLE, s->own->id) == NULL;
}

size_t site_rotation_owed(struct store *store, const struct site_state *s)
{
    if (s->next == NULL) {
        return 0;
    }
    return count_open(store, s) +
           (is_unmarked(s) || site_rotation_is_due(s, s->own));
}

/* ---- the steps ---- */

int site_rotation_begin(struct store *store, const struct site_state *s,
                        struct err *err)
{
    const struct site_items first_generation = {.count = 0};
    struct site_items change = {.count = 0};
    uint64_t now_ms = store_date_ms(store);
    int rc;

    if (is_unmarked(s)) {
        site_rotation_mark(&first_generation, s->own->id, now_ms, &change);
    } else if (site_rotation_is_due(s, s->own) && store_may_send(store, NULL) &&
               count_open(store, s) == 0) {
        /* While a step 3 is open, a peer may accept only the present secret. */
        struct site renewed = *s->own;
        renewed.secret = NULL;
        renewed.stamp = site_stamp_after(
            site_find_note(&s->stored, SITE_SITE, renewed.id), now_ms);
        site_write(&renewed, &change);
        site_rotation_mark(&s->stored, renewed.id, now_ms, &change);
    }
    rc = site_store(store, &change, err);
    site_items_free(&change);
    return rc;
}

static int try_and_save(struct store *store, struct job *job,
                        const struct meta_remote *old,
                        const struct meta_remote *remote, struct err *err)
{
    struct buf answer = {0}, command = {0};
    struct s3_client *client = NULL;
    int rc = remote_client(store, remote, ANSWER_MS, &client, err);

    if (rc != 0) {
        return rc;
    }
    job_use_client(job, client);
    rc = s3_client_ask(client, "GET", "/", NULL, &answer, err);
    job_use_client(job, NULL);
    s3_client_free(client);
    buf_free(&answer);
    if (rc != 0) {
        return rc;
    }
    remote_put_command(old, remote, store_date_ms(store), &command);
    return site_propose(store, &command, err);
}

int site_rotation_end(struct store *store, struct job *job,
                      const struct site_state *s, const struct site *peer,
                      struct err *err)
{
    struct meta_remote remote = {.name = NULL};
    struct buf sealed = {0};
    int rc = read_remote(store, peer, &remote, err);

    if (rc == 0) {
        rc = remote_seal(store, remote.name, s->own->secret, &sealed, err);
    }
    if (rc == 0) {
        struct meta_remote renewed = remote;
        renewed.secret = sealed.data;
        renewed.secret_len = sealed.len;
        rc = try_and_save(store, job, &remote, &renewed, err);
    }
    buf_free(&sealed);
    meta_remote_free(&remote);
    return rc;
}

/* ---- for operators ---- */

static int order_rotation(struct store *store, const struct site_state *s,
                          struct err *err)
{
    char time[TEXT_TIME_MAX];

    if (s->next == NULL) {
        return err_set(err, ERR_PRECONDITION, SITE_NO_GROUP);
    }
    /* A new value makes the sites' digests differ until all have the order. */
    return site_set_note(store, SITE_ROTATION, OF_GROUP,
                         text_iso8601(store_date_ms(store), time), err);
}

int site_rotate(struct store *store, struct err *err)
{
    struct site_state s = {.own = NULL};
    int rc = site_state_read(store, false, &s, err);

    if (rc == 0) {
        rc = order_rotation(store, &s, err);
    }
    site_state_free(&s);
    return rc;
}

int site_guard_key(struct store *store, const char *access_key, struct err *err)
{
    struct site_state s = {.own = NULL};
    const char *id;
    int rc;

    if (!text_starts(access_key, SITE_KEY_PREFIX)) {
        return 0;
    }
    id = access_key + strlen(SITE_KEY_PREFIX);
    rc = site_state_read(store, false, &s, err);
    if (rc == 0 && s.next != NULL &&
        site_exists(site_find_note(&s.stored, SITE_SITE, id))) {
        rc = err_set(err, ERR_PRECONDITION,
                     "%s: this key belongs to a site of the site group; to "
                     "replace its secret, run godwit site rotate; to end it, "
                     "run godwit site leave %s --force",
                     access_key, id);
    }
    site_state_free(&s);
    return rc;
}
