/* Recognizes a remote's bucket by what its uses have left there
 * (remote_identity.h). */
#include <string.h>

#include "base/err.h"
#include "client/s3_client.h"
#include "client/s3_trial.h"
#include "meta/meta.h"
#include "meta/tables/classes/meta_away.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/history/meta_follow.h"
#include "store/documents/s3_replication.h"
#include "store/objects/link_status.h"
#include "store/remotes/guard/remote_identity.h"
#include "store/store.h"

#define SAMPLE_PAGE 1000 /* objects that are looked at, here or there */
#define SAMPLES 32       /* objects that are asked for one by one */
#define SECOND_MS 1000   /* stores may cut their times to seconds */

struct search {
    struct store *store;
    struct s3_client *client;
    struct remote_use use;
    unsigned found, missing;       /* samples */
    uint64_t oldest_ms, newest_ms; /* of the samples */
};

/* Returns true if the remote has confirmed such an object, or is its origin. */
static bool was_there(const struct search *s, const char *key,
                      uint64_t size_bytes)
{
    const struct remote_use *u = &s->use;
    struct meta_object o = {0};
    bool was =
        meta_object_get(s->store->meta, u->name, key, false, &o, NULL) == 0 &&
        o.size_bytes == size_bytes;

    if (was && u->kind == USE_MOVE) {
        was = o.is_moved;
    } else if (was) {
        struct s3_replication rules = *u->rules;
        rules.flags = 0; /* the store that is being replaced had it */
        was = strcmp(link_status(s->store, &rules, u->name, key, &o),
                     "COMPLETED") == 0;
    }
    meta_object_free(&o);
    return was;
}

/* Encryption may change an ETag or prevent a HEAD, so the object is listed. */
static int look_for(struct search *s, const struct meta_list_entry *e,
                    struct err *err)
{
    const struct s3_list l = {s->use.bucket, e->name, .max_keys = 1};
    struct s3_page p = {0};
    int rc = s3_client_list_objects(s->client, &l, &p, err);

    if (s->oldest_ms == 0 || e->modified_ms < s->oldest_ms) {
        s->oldest_ms = e->modified_ms;
    }
    if (e->modified_ms > s->newest_ms) {
        s->newest_ms = e->modified_ms;
    }
    if (p.object_count > 0 && strcmp(p.objects[0].key, e->name) == 0 &&
        p.objects[0].size == e->size_bytes) {
        s->found++;
    } else {
        s->missing++;
    }
    s3_page_free(&p);
    return rc;
}

/* Looks for objects that the remote should have, until @enough are found. */
static int take_samples(struct search *s, unsigned enough, struct err *err)
{
    const struct meta_list_query q = {s->use.name, s->use.prefix,
                                      .delimiter = "", .after = "",
                                      .max = SAMPLE_PAGE};
    struct meta_list page = {0};
    int rc = meta_list_objects(s->store->meta, &q, &page, err);

    for (size_t i = page.count; i-- > 0 && rc == 0 && s->found < enough &&
                                s->found + s->missing < SAMPLES;) {
        const struct meta_list_entry *e = &page.entries[i];
        if (was_there(s, e->name, e->size_bytes)) {
            rc = look_for(s, e, err);
        }
    }
    meta_list_free(&page);
    return rc;
}

/* Returns ERR_MISMATCH if nothing is below the use's prefix. */
static int find_any(const struct search *s, struct err *err)
{
    const struct s3_list l = {s->use.bucket, s->use.prefix, .max_keys = 1};
    struct s3_page page = {0};
    int rc = s3_client_list_objects(s->client, &l, &page, err);

    if (rc == 0 && page.object_count == 0) {
        rc = ERR_MISMATCH;
    }
    s3_page_free(&page);
    return rc;
}

/* A class has a random prefix, so any object there is its own. */
static int find_class(const struct search *s, struct err *err)
{
    struct meta_away_count count = {0};
    int rc = meta_away_count(s->store->meta, s->use.name, false, &count, err);

    return rc == 0 && count.runs > count.missing ? find_any(s, err) : rc;
}

static int find_followed_copy(const struct search *s, struct err *err)
{
    struct meta_follows all = {.count = 0};
    int rc = meta_follows_get(s->store->meta, &all, err);
    bool written = all.active != NULL && all.active->copied_ms != 0;

    meta_follows_free(&all);
    return rc == 0 && written ? find_any(s, err) : rc;
}

/* One object is enough, because the remote may have let others expire. */
int remote_use_agrees(struct store *store, struct s3_client *client,
                      struct remote_use u, struct err *err)
{
    struct search s = {store, client, .use = u};
    int rc;

    if (u.kind == USE_FOLLOW) {
        return find_followed_copy(&s, err);
    }
    if (u.kind == USE_CLASS) {
        return find_class(&s, err);
    }
    rc = take_samples(&s, 1, err);
    return rc == 0 && s.found == 0 && s.missing > 0 ? ERR_MISMATCH : rc;
}

/* A bucket that had one of the use's objects before @date_ms is not that new.
 */
static int find_older(const struct search *s, uint64_t date_ms, bool *found,
                      struct err *err)
{
    const struct s3_list l = {s->use.bucket, s->use.prefix,
                              .max_keys = SAMPLE_PAGE};
    struct s3_page page = {0};
    int rc = s3_client_list_objects(s->client, &l, &page, err);

    for (size_t i = 0; i < page.object_count && !*found; i++) {
        const struct s3_object *o = &page.objects[i];
        *found =
            o->time_ms + SECOND_MS <= date_ms && was_there(s, o->key, o->size);
    }
    s3_page_free(&page);
    return rc;
}

/* Finds out whether the recorded date was that of a change, and not of the
 * bucket's creation: it followed a moved object, or no such object followed it.
 * rclone's date moves too, but may lag behind its objects for minutes. */
static int ask_date_moves(const struct search *s,
                          const struct remote_marks *known, bool *moves,
                          struct err *err)
{
    uint64_t date_ms = known->of[MARK_CREATED];

    *moves = false;
    if (known->of[MARK_PROTOCOL] != MARK_OF(REMOTE_PLAIN)) {
        return 0;
    }
    *moves = known->of[MARK_REDATED] != 0 ||
             s->oldest_ms + SECOND_MS <= date_ms ||
             s->newest_ms <= date_ms + SECOND_MS;
    return *moves ? 0 : s3_trial_rclone(s->client, s->use.bucket, moves, err);
}

/* Returns ERR_MISMATCH unless deletions can explain the missing samples. With
 * versioning they leave older versions. Without it, the move itself keeps its
 * copies while in doubt (move_witness.h). */
static int explain_missing(const struct search *s,
                           const struct remote_marks *known, struct err *err)
{
    const struct s3_list_versions l = {.bucket = s->use.bucket};
    struct s3_versions page = {0};
    bool found = false;
    int rc;

    if (s->missing > SAMPLES / 2) {
        return ERR_MISMATCH;
    }
    if (s->found > 0 || known->of[MARK_VERSIONING] != MARK_OF(true)) {
        return 0;
    }
    rc = s3_client_list_versions(s->client, &l, &page, err);
    for (size_t i = 0; i < page.count && !found; i++) {
        found = page.items[i].time_ms <= s->newest_ms &&
                was_there(s, page.items[i].key, page.items[i].size);
    }
    s3_versions_free(&page);
    return rc == 0 && !found ? ERR_MISMATCH : rc;
}

int remote_use_survives(struct store *store, struct s3_client *client,
                        struct remote_use u, uint64_t date_ms,
                        const struct remote_marks *known, struct err *err)
{
    struct search s = {store, client, .use = u};
    bool has_older = false, has_erasures = false, date_moves = false;
    int rc;

    if (u.kind == USE_FOLLOW) {
        return find_followed_copy(&s, err);
    }
    if (u.kind == USE_CLASS) {
        return find_class(&s, err);
    }
    rc = find_older(&s, date_ms, &has_older, err);
    if (rc != 0 || has_older) {
        return rc;
    }
    /* The latest uploads may have reached a new bucket, so all must be there.
     */
    rc = take_samples(&s, SAMPLES, err);
    /* Clients go on deleting in an old store. If its date moves by itself, only
     * the loss of many objects at once is a sign of another bucket. */
    if (rc == 0 && u.kind == USE_MOVE && s.missing > 0) {
        rc = ask_date_moves(&s, known, &date_moves, err);
    }
    if (rc == 0 && date_moves) {
        return explain_missing(&s, known, err);
    }
    /* With nothing to compare, an erasure must not count at a new bucket. */
    if (rc == 0 && s.found == 0 && known->of[MARK_REDATED] == 0) {
        rc = meta_has_erasures(store->meta, u.name, &has_erasures, err);
    }
    return rc == 0 && (s.missing > 0 || has_erasures) ? ERR_MISMATCH : rc;
}
