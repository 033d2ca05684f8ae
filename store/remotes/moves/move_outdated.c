#include "store/remotes/moves/move_outdated.h"

#include "store/objects/tiering/away_remote.h"
#include "store/remotes/moves/move_page.h"

/* A pass counts the versions that it had to keep, such as locked ones. */
static bool will_follow_deletion(const struct move_page *p)
{
    const struct move_state *s = p->state;

    return move_state_follows_deletions(s) && move_why_keep(p) == NULL &&
           s->last.tally.count[MOVE_ONLY_HERE] == 0 &&
           s->pass.tally.count[MOVE_ONLY_HERE] == 0;
}

/* Like a pass, this does not rely on the listing's ETag. */
static bool is_replaced(const struct move_page *p, const struct move_pair *pair)
{
    struct move_version now = {0};
    struct err err = {{0}};
    bool replaced;
    int rc;

    if (pair->standing != MOVE_IS_STALE || pair->there->is_marker) {
        return pair->standing == MOVE_IS_STALE;
    }
    rc = move_source_describe(&p->source, pair->there, false, &now, &err);
    replaced = rc == 0 && !move_is_described(&now, pair->here);
    move_facts_free(&now.facts);
    return replaced || (rc == ERR_NO_KEY && will_follow_deletion(p));
}

static bool is_outdated(const struct move_key *k,
                        const struct meta_list_entry *e)
{
    bool is_here = false;

    for (size_t i = 0; i < k->here.count; i++) {
        is_here |= k->here.entries[i].version == e->version &&
                   k->here.entries[i].modified_ms == e->modified_ms;
    }
    if (!is_here) {
        return true; /* a pass has just come by */
    }
    for (size_t i = 0; i < k->count; i++) {
        const struct move_pair *pair = &k->pairs[i];
        if (pair->here != NULL && pair->here->version == e->version) {
            return is_replaced(k->page, pair);
        }
    }
    return will_follow_deletion(k->page);
}

bool move_is_outdated(struct move_job *j, const char *bucket,
                      const struct move_state *s,
                      const struct meta_list_entry *e)
{
    struct move_page p = {
        .job = j,
        .bucket = bucket,
        .state = s,
        .store = j->store,
        .source = {.bucket = bucket,
                   .kind = REMOTE_PLAIN,
                   .lacks_tags = &p.lacks_tags},
        .lacks_tags = true, /* they do not matter here */
    };
    struct s3_versions there = {0};
    struct move_key k = {.page = &p};
    struct err err = {{0}};
    bool outdated;

    if (s->switched_ms != 0 ||
        away_client_get(j->store, s->remote, &p.source.client, &err) != 0) {
        return false;
    }
    outdated =
        move_source_key(&p.source, e->name, &there, &err) == 0 &&
        move_key_pair(&p, e->name, there.items, there.count, &k, &err) == 0 &&
        is_outdated(&k, e);
    move_key_free(&k);
    s3_versions_free(&there);
    away_client_put(j->store, p.source.client);
    return outdated;
}
