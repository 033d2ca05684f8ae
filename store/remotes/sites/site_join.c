/* How a cluster joins a site group, on both sides, and how a site gets another
 * address (site_group.h). */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "client/http_client.h"
#include "client/http_endpoint.h"
#include "client/s3_client.h"
#include "client/s3_trial.h"
#include "crypto/tls/ca_bundle.h"
#include "meta/meta.h"
#include "meta/tables/replication/command_site.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/users/revocation.h"
#include "store/identity/access.h"
#include "store/keys/remote.h"
#include "store/remotes/sites/site_erasures.h"
#include "store/remotes/sites/site_group.h"
#include "store/remotes/sites/site_ledger.h"
#include "store/remotes/sites/site_owners.h"
#include "store/remotes/sites/site_patterns.h"
#include "store/remotes/sites/site_renames.h"
#include "store/remotes/sites/site_rotation.h"
#include "store/remotes/sites/site_rules.h"
#include "store/remotes/sites/site_secret.h"
#include "store/remotes/sites/site_state.h"
#include "store/store.h"

#define ASK_MS 10000
#define LEAVING_MS (ASK_MS / 2) /* the asker must still get its answer */
#define LEAVING_LOOK_MS 50
#define JOIN_MS 30000 /* the other site asks this one meanwhile */

static int open_client(struct store *store, const struct site_join *j,
                       const char *how, uint64_t answer_ms,
                       struct s3_client **out, struct err *err)
{
    struct meta_remote remote = {.name = (char *)"site",
                                 .url = (char *)j->url,
                                 .region = (char *)j->region,
                                 .access_key = (char *)j->access_key,
                                 .ca = (char *)j->ca};
    struct buf sealed = {0};
    int rc = remote_seal(store, remote.name, j->secret, &sealed, err);

    remote.secret = sealed.data;
    remote.secret_len = sealed.len;
    if (rc == 0) {
        rc = remote_client_to_try(store, &remote, how, answer_ms, out, err);
    }
    buf_free(&sealed);
    return rc;
}

/* Sets *@cluster, which the caller frees, to the id of the one that answers. */
static int ask_cluster(struct s3_client *client, char **cluster,
                       struct err *err)
{
    struct json_tree *tree;
    int rc = site_ask_status(client, &tree, err);

    *cluster = mem_strdup(json_text_or(json_tree_root(tree), "cluster", ""));
    json_tree_free(tree);
    if (rc == 0 && (strlen(*cluster) != SITE_CLUSTER_TEXT - 1 ||
                    strchr(*cluster, '\n') != NULL)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "it does not answer like a Godwit server");
    }
    return rc;
}

static int expect_site(struct s3_client *client, const struct site *site,
                       struct err *err)
{
    char *cluster;
    int rc = ask_cluster(client, &cluster, err);

    if (rc == 0 && strcmp(cluster, site->cluster) != 0) {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "the cluster that answers at this URL is not the expected one");
    }
    free(cluster);
    return rc;
}

static bool is_leaving(const struct site_state *s)
{
    return s->next == NULL && s->stored.count > 0;
}

/* `site leave` returns before the job "sites" has removed the group's links and
 * keys, at either site. A join that follows at once waits for that. */
static int read_settled(struct store *store, struct site_state *s,
                        struct err *err)
{
    uint64_t end_ms = clock_mono_ms() + LEAVING_MS;

    for (;;) {
        int rc = site_state_read(store, true, s, err);
        if (rc != 0 || !is_leaving(s) || clock_mono_ms() >= end_ms) {
            return rc;
        }
        site_state_free(s);
        *s = (struct site_state){.own = NULL};
        clock_sleep_ms(LEAVING_LOOK_MS);
    }
}

/* Reads the state of a cluster that may join, or be joined. */
static int read_fit(struct store *store, struct site_state *s, struct err *err)
{
    int rc;

    access_keep_root(store);
    rc = read_settled(store, s, err);
    if (rc == 0 && s->locked) {
        rc = err_set(err, ERR_PRECONDITION, SITE_LOCKED);
    }
    if (rc == 0 && is_leaving(s)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "the cluster is still leaving a site group");
    }
    for (size_t i = 0; i < s->present.count && rc == 0; i++) {
        if (site_kind_of(s->present.list[i].name) == SITE_BUCKET) {
            struct site_fields name;
            site_split_name(s->present.list[i].name, &name);
            rc = site_judge_bucket(store, name.at[0], err);
            site_fields_free(&name);
        }
    }
    return rc;
}

/* ---- the site that is joined ---- */

int site_offer(struct store *store, struct buf *out, struct err *err)
{
    struct site_items record = {.count = 0}, wanted = {.count = 0};
    struct site_state s = {.own = NULL};
    int rc = read_fit(store, &s, err);

    if (rc == 0 && s.members >= SITES_MAX) {
        rc = err_set(err, ERR_PRECONDITION, "the group has %d sites already",
                     SITES_MAX);
    }
    /* So the offer has the rules, and even release 0.8.0 will share them. */
    if (s.stored.count == 0) {
        site_rules_note_sharing(&s.stored);
    }
    site_compare(&s, store_date_ms(store), &record, &wanted);
    site_sort(&record);
    for (size_t i = 0; i < record.count && rc == 0; i++) {
        record.list[i].local = false;
        site_item_encode(&record.list[i], out);
    }
    for (size_t i = 0; i < s.stored.count && rc == 0; i++) {
        if (site_find(&record, s.stored.list[i].name) == NULL) {
            site_item_encode(&s.stored.list[i], out);
        }
    }
    site_items_free(&record);
    site_items_free(&wanted);
    site_state_free(&s);
    return rc;
}

int site_connect_as_itself(struct store *store, const struct site *site,
                           const char *ca, struct s3_client **out,
                           struct err *err)
{
    char *key = mem_printf(SITE_KEY_PREFIX "%s", site->id);
    const struct site_join j = {.url = site->url,
                                .region = site->region,
                                .access_key = key,
                                .secret = site->secret,
                                .ca = ca};
    int rc = open_client(store, &j, "with --own-ca", ASK_MS, out, err);

    free(key);
    return rc;
}

static int reach(struct store *store, const struct site *site, const char *ca,
                 struct err *err)
{
    struct s3_client *client = NULL;
    int rc = site_connect_as_itself(store, site, ca, &client, err);

    if (rc == 0 && expect_site(client, site, err) == 0) {
        rc = site_patterns_validate_peer(store, client, site->url, err);
        s3_client_free(client);
        return rc;
    }
    s3_client_free(client);
    if (strstr(err->text, HTTP_BAD_CERTIFICATE) != NULL) {
        return ERR_PRECONDITION; /* the message has the URL already */
    }
    return err_wrap(err, ERR_PRECONDITION, "cannot reach the new site at %s",
                    site->url);
}

int site_invite(struct store *store, const void *p, size_t len, struct err *err)
{
    struct site_items items = {.count = 0};
    struct buf ca = {0};
    struct site site;
    int rc;

    if (!site_items_decode(p, len, &items) ||
        items.count != 1u + (items.count > 1 &&
                             site_kind_of(items.list[1].name) == SITE_CA) ||
        items.list[0].value.len == 0 || !site_read(&items.list[0], &site)) {
        rc =
            err_set(err, ERR_BAD_INPUT, "body: must describe exactly one site");
    } else {
        rc = remote_read_ca("own_ca",
                            site_text(items.count > 1 ? &items.list[1] : NULL),
                            site.url, &ca, err);
        rc = rc == 0 ? reach(store, &site, (const char *)ca.data, err) : rc;
        rc = rc == 0 ? site_set_key(store, &site, true, err) : rc;
        site_fields_free(&site.fields);
    }
    buf_free(&ca);
    site_items_free(&items);
    return rc;
}

static int judge_ca(const struct site_item *item, struct err *err)
{
    struct buf bundle = {0};
    int rc = ca_bundle_of_text(site_text(item), &bundle, err);

    if (rc == 0 && bundle.len != item->value.len - 1) {
        rc = err_set(err, ERR_BAD_INPUT, "contains more than certificates");
    }
    buf_free(&bundle);
    return rc == 0 ? 0 : err_wrap(err, rc, "the CA of a site");
}

/* A stamp in the future does no harm: later changes are stamped after it. */
int site_decode(const void *p, size_t len, struct site_items *out,
                struct err *err)
{
    if (!site_items_decode(p, len, out)) {
        return err_set(err, ERR_BAD_INPUT, "body: is not a list of items");
    }
    for (size_t i = 0; i < out->count; i++) {
        struct site_item *item = &out->list[i];
        item->local = false;
        if (site_kind_of(item->name) == SITE_CA && item->value.len > 0 &&
            judge_ca(item, err) != 0) {
            return ERR_BAD_INPUT;
        }
    }
    return 0;
}

/* The items are stored together, so that the job never sees half a change. */
static int store_at_once(struct store *store, const struct site_items *items,
                         struct err *err)
{
    struct buf encoded = {0}, command = {0};
    int rc =
        site_secrets_encode(store, items->list, items->count, &encoded, err);

    if (rc == 0) {
        COMMAND(&command, SITE_ITEMS, .encoded = bytes_of_buf(&encoded));
        rc = meta_propose_wait(store->meta, &command, NULL, err);
    }
    buf_wipe(&encoded);
    buf_wipe(&command);
    return rc;
}

int site_take(struct store *store, const void *p, size_t len, struct err *err)
{
    struct site_items items = {.count = 0};
    int rc = site_decode(p, len, &items, err);

    if (rc == 0) {
        rc = store_at_once(store, &items, err);
    }
    site_items_free(&items);
    return rc;
}

/* ---- the cluster that joins ---- */

struct joining {
    struct store *store;
    struct site_join asked;
    struct s3_client *client;
    char *cluster; /* the other one's id */
    char region[S3_REGION_SIZE];
    struct site_state here;
    struct site_items there;
    struct site_items first;   /* to be stored; plan ends it with this site */
    struct site_items renamed; /* site_renames_join has dealt with them */
    /* The two have been in one group, so their ledgers bind both. */
    bool returns;
    struct json_writer *answer;
};

/* The region that the other cluster names replaces the given one. */
static int connect_in_region(struct joining *j, struct err *err)
{
    struct s3_client *trial = nullptr;
    int rc =
        open_client(j->store, &j->asked, REMOTE_CA_OPTION, ASK_MS, &trial, err);

    if (rc == 0) {
        rc = s3_trial_region(trial, j->region, err);
    }
    s3_client_free(trial);
    if (rc != 0) {
        return rc;
    }
    if (j->region[0] != '\0') {
        j->asked.region = j->region;
    }
    return open_client(j->store, &j->asked, REMOTE_CA_OPTION, JOIN_MS,
                       &j->client, err);
}

static int fetch(struct joining *j, struct err *err)
{
    char own[SITE_CLUSTER_TEXT];
    struct buf body = {0};
    int rc = connect_in_region(j, err);

    site_own_cluster(j->store, own);
    if (rc == 0) {
        rc = ask_cluster(j->client, &j->cluster, err);
    }
    if (rc == 0 && strcmp(j->cluster, own) == 0) {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "the URL leads to this cluster; give the other cluster's URL");
    }
    if (rc == 0) {
        /* Release 0.8.0 wants "rules" if its group shares them. */
        rc = s3_client_ask(
            j->client, "GET", SITE_ITEMS_PATH,
            STRINGS(j->here.own != NULL ? "stored" : "rules", "true"), &body,
            err);
    }
    if (rc == 0) {
        rc = site_decode(body.data, body.len, &j->there, err);
        site_sort(&j->there);
    }
    buf_wipe(&body);
    return rc == 0 ? 0 : err_wrap(err, ERR_PRECONDITION, "%s", j->asked.url);
}

/* Returns true if the join will remove the item @name from this cluster. */
static bool ends_here(const struct joining *j, const char *name)
{
    const struct site_items *here = &j->here.present;

    return j->returns && site_ledger_revocation(site_find(here, name), here,
                                                &j->there) != NULL;
}

static bool ends_there(const struct joining *j, const struct site_item *item)
{
    return j->returns &&
           site_ledger_revocation(item, &j->there, &j->here.present) != NULL;
}

/* Returns true if the two clusters have made @own and @theirs independently.
 * Among former sites, only different ids show that. */
static bool are_namesakes(const struct joining *j, const struct site_item *own,
                          const struct site_item *theirs)
{
    if (!j->returns) {
        return true;
    }
    return site_same_id(own, own) && !site_same_id(own, theirs) &&
           !ends_here(j, own->name) && !ends_there(j, theirs);
}

/* Refuses an item that belongs to somebody else here, or grants other rights.
 */
static int judge_item(const struct joining *j, const struct site_item *item,
                      struct err *err)
{
    const struct site_item *own = site_find(&j->here.present, item->name);
    enum site_kind kind = site_kind_of(item->name);
    struct meta_bucket bucket = {0};
    struct site_fields name, value, own_value;
    int rc = 0;

    site_split_name(item->name, &name);
    if (kind == SITE_BUCKET && own == NULL &&
        meta_bucket_get(j->store->meta, name.at[0], &bucket, NULL) == 0) {
        rc = err_set(err, ERR_PRECONDITION,
                     "bucket %s has different owners in the two clusters",
                     name.at[0]);
    } else if (kind == SITE_KEY && own != NULL && !ends_here(j, item->name) &&
               !ends_there(j, item)) {
        site_split_value(&item->value, 3, &value);
        site_split_value(&own->value, 3, &own_value);
        if (strcmp(value.at[0], own_value.at[0]) != 0) {
            rc = err_set(
                err, ERR_PRECONDITION,
                "access key %s belongs to different users in the two clusters",
                name.at[0]);
        }
        site_fields_free(&value);
        site_fields_free(&own_value);
    }
    if (rc == 0 && own != NULL && are_namesakes(j, own, item)) {
        rc =
            site_validate_namesake(own, &j->here.present, item, &j->there, err);
    }
    meta_bucket_free(&bucket);
    site_fields_free(&name);
    return rc;
}

/* Returns words such as "member ann of staff", which the caller frees. */
static char *describe(const struct site_item *item)
{
    struct site_fields name;
    char *text;

    site_split_name(item->name, &name);
    text =
        mem_printf("%.*s %s%s%s", (int)strcspn(item->name, "\n"), item->name,
                   name.at[1], name.at[1][0] != '\0' ? " of " : "", name.at[0]);
    site_fields_free(&name);
    return text;
}

/* Names a revoked @item of the list @side in the answer. The owner of a bucket
 * cannot be removed. */
static int announce_removal(struct joining *j, const struct site_item *item,
                            const struct site_items *side, struct err *err)
{
    bool is_user = site_kind_of(item->name) == SITE_USER;
    char *text;

    if (site_find(&j->renamed, item->name) != NULL) {
        return 0;
    }
    text = describe(item);
    json_write_text(j->answer, NULL, text);
    free(text);
    for (size_t i = 0; is_user && i < side->count; i++) {
        const struct site_item *bucket = &side->list[i];
        if (site_kind_of(bucket->name) == SITE_BUCKET && site_exists(bucket) &&
            strcmp(strrchr(bucket->name, '\n') + 1, site_subject(item)) == 0) {
            return err_set(
                err, ERR_PRECONDITION,
                "the user %s was removed in one cluster, but owns the bucket "
                "%.*s in the other; save that bucket's objects, and delete it",
                site_subject(item), (int)strcspn(site_subject(bucket), "\n"),
                site_subject(bucket));
        }
    }
    return 0;
}

/* What the group has removed must not return. At a first join, an equal name
 * may be a coincidence, so the operator has to decide. */
static int judge_own(struct joining *j, const struct site_item *item,
                     struct err *err)
{
    const struct site_item *theirs = site_find(&j->there, item->name);
    bool deleted = theirs != NULL && !site_exists(theirs) &&
                   site_kind_of(item->name) <= SITE_KEY;
    char *text;

    if (ends_here(j, item->name)) {
        return announce_removal(j, item, &j->here.present, err);
    }
    if (!deleted &&
        site_ledger_revocation(item, &j->here.present, &j->there) == NULL) {
        return 0;
    }
    text = describe(item);
    err_set(err, ERR_PRECONDITION,
            "the site group has deleted the %s; delete it from this cluster "
            "too before joining",
            text);
    free(text);
    return ERR_PRECONDITION;
}

static bool is_planned(const struct joining *j, const char *name)
{
    for (size_t i = 0; i < j->first.count; i++) {
        if (strcmp(j->first.list[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* A key or a membership names its user only by name. So if that user is removed
 * or renamed, @item is deleted before a namesake can arrive and inherit it. It
 * stays if this cluster has it too, or if a rename has given it a new value. */
static void delete_with_user(struct joining *j, const struct site_item *item)
{
    const struct site_item *user =
        site_exists(item) ? revocation_user_of(item, &j->there) : nullptr;

    if (!ends_there(j, user) ||
        site_find(&j->here.present, item->name) != nullptr ||
        is_planned(j, item->name)) {
        return;
    }
    /* Without the fact, a cluster that is joined would keep its own value. */
    site_copy(site_ledger_revocation(user, &j->there, &j->here.present),
              &j->first);
    site_items_add(&j->first, item->name)->stamp = item->stamp + 1;
}

/* A first join removes nothing from the group. */
static int judge_theirs(struct joining *j, const struct site_item *item,
                        struct err *err)
{
    const struct site_item *fact =
        site_ledger_revocation(item, &j->there, &j->here.present);

    delete_with_user(j, item);
    if (ends_there(j, item)) {
        return announce_removal(j, item, &j->there, err);
    }
    if (fact != NULL && !revocation_revokes(site_find(&j->there, fact->name))) {
        revocation_make(fact->name, fact->stamp + 1, false, &j->first);
    }
    return 0;
}

/* The facts that revoke something here are stored with the list of sites, so
 * this cluster never sends it. The other facts follow with the group's items.
 */
static int merge_ledgers(struct joining *j, struct err *err)
{
    const struct site_items *here = &j->here.present;
    char own[SITE_CLUSTER_TEXT];
    int rc = 0;

    site_own_cluster(j->store, own);
    j->returns = site_ledger_knows(&j->there, own) ||
                 site_ledger_knows(here, j->cluster);
    if (j->returns) {
        site_renames_join(here, &j->there, &j->first, &j->renamed);
    }
    json_write_array(j->answer, "revoked");
    for (size_t i = 0; i < here->count && rc == 0; i++) {
        const struct site_item *fact =
            site_ledger_revocation(&here->list[i], here, &j->there);
        if (fact != NULL) {
            site_copy(fact, &j->first);
        }
        rc = judge_own(j, &here->list[i], err);
    }
    for (size_t i = 0; i < j->there.count && rc == 0; i++) {
        rc = judge_theirs(j, &j->there.list[i], err);
    }
    json_write_end(j->answer);
    return rc;
}

/* Where both have an item, the group's value wins, unless this cluster returns
 * with a later change. A bucket that the group has deleted and this cluster has
 * counts as new. The group sends all other items later. */
static void take_item(struct joining *j, const struct site_item *item)
{
    const struct site_items *here = &j->here.present;
    const struct site_item *own = site_find(here, item->name), *change;
    struct site_item *copy;

    if (site_kind_of(item->name) == SITE_ADDRESS ||
        site_kind_of(item->name) == SITE_ABLE ||
        site_kind_of(item->name) == SITE_ROTATION) {
        site_copy(item, &j->first);
    }
    if (own != NULL && site_digest(own) == site_digest(item)) {
        site_owners_take(item, &j->there, here, &j->first);
        return;
    }
    if (own == NULL || (site_kind_of(item->name) == SITE_KEY &&
                        site_find(&j->renamed, item->name) != NULL)) {
        return;
    }
    change = site_ledger_later_change(own, here, here, &j->there);
    if (j->returns && change != NULL && !ends_here(j, own->name) &&
        !site_secret_is_locked(own)) {
        site_copy(change, &j->first);
        copy = site_copy(own, &j->first);
        copy->stamp = item->stamp + 1;
    } else {
        copy = site_copy(item, &j->first);
    }
    copy->local = true;
    if (site_exists(copy)) {
        copy->seen = site_seen(site_digest(own), site_digest(own));
    }
}

/* The given CA is known to be right only for the given URL. A CA that the group
 * has for the site stays. */
static void take_ca(struct joining *j, const struct site *site, uint64_t now_ms)
{
    const struct site_item *known =
        site_find_note(&j->there, SITE_CA, site->id);

    if (site_text(known)[0] != '\0') {
        site_copy(known, &j->first);
    } else if (j->asked.ca[0] != '\0' &&
               strcmp(site->cluster, j->cluster) == 0 &&
               http_endpoint_same(site->url, j->asked.url)) {
        site_make_note(SITE_CA, site->id, j->asked.ca,
                       known != NULL ? known->stamp + 1 : now_ms, &j->first);
    }
}

static int plan(struct joining *j, struct err *err)
{
    uint64_t now_ms = store_date_ms(j->store);
    char own[SITE_CLUSTER_TEXT];
    size_t members = 0;
    int rc = merge_ledgers(j, err);

    if (rc == 0) {
        rc = site_rules_join(&j->here, j->client, &j->there, err);
    }
    if (rc == 0) {
        rc = site_patterns_validate_join(j->store, j->client, j->asked.url,
                                         &j->there, j->cluster, err);
    }
    site_rules_note_sharing(&j->first);
    site_own_cluster(j->store, own);
    for (size_t i = 0; i < j->there.count && rc == 0; i++) {
        const struct site_item *item = &j->there.list[i];
        struct site site;
        if (site_read(item, &site)) {
            members += site.member;
            if (strcmp(site.cluster, own) == 0) {
                rc = err_set(
                    err, ERR_PRECONDITION,
                    "the site group still lists this cluster; run godwit site "
                    "leave %s --force on a site of the group",
                    site.id);
            }
            site_copy(item, &j->first);
            take_ca(j, &site, now_ms);
            site_fields_free(&site.fields);
        } else {
            rc = site_exists(item) ? judge_item(j, item, err) : 0;
            take_item(j, item);
        }
    }
    if (rc == 0) {
        rc = site_judge_settings(&j->here.present, &j->there, err);
    }
    if (members == 0) {
        struct site site;
        site_make(j->cluster, j->asked.url, j->asked.region, now_ms, &j->first);
        if (site_read(&j->first.list[j->first.count - 1], &site)) {
            take_ca(j, &site, now_ms);
            site_fields_free(&site.fields);
        }
    }
    site_make(own, j->asked.own_url, j->store->region, now_ms, &j->first);
    return rc;
}

/* Posts the @count items from number @at on. */
static int tell(struct joining *j, const char *path, size_t at, size_t count,
                struct err *err)
{
    struct buf body = {0}, answer = {0};
    int rc;

    for (size_t i = 0; i < count; i++) {
        site_item_encode(&j->first.list[at + i], &body);
    }
    rc = s3_client_tell(j->client, path, NULL, body.data, body.len, &answer,
                        err);
    buf_wipe(&body);
    buf_free(&answer);
    return rc;
}

/* Has the other site reach this cluster, and adds the item of this cluster's CA
 * unless the system's CAs turn out to be the right ones. */
static int introduce(struct joining *j, const struct site *own, struct err *err)
{
    size_t at = j->first.count - 1;
    struct err plain = {{0}};
    int rc;

    if (j->asked.own_ca[0] == '\0') {
        return tell(j, SITE_INVITE_PATH, at, 1, err);
    }
    site_make_note(SITE_CA, own->id, j->asked.own_ca, j->first.list[at].stamp,
                   &j->first);
    rc = tell(j, SITE_INVITE_PATH, at, 2, err);
    if (rc == 0 || !j->asked.own_ca_guessed) {
        return rc;
    }
    rc = tell(j, SITE_INVITE_PATH, at, 1, &plain);
    if (rc == 0) {
        buf_free(&j->first.list[at + 1].value);
    }
    return rc;
}

static int enter(struct joining *j, struct err *err)
{
    const struct site_item *item = &j->first.list[j->first.count - 1];
    struct site own;
    int rc;

    if (!site_read(item, &own)) {
        return err_set(err, ERR_BAD_INPUT, "own_url: is not a valid URL");
    }
    rc = site_set_key(j->store, &own, true, err);
    if (rc == 0 && introduce(j, &own, err) != 0) {
        rc = err_wrap(err, ERR_PRECONDITION, "%s", j->asked.url);
        site_set_key(j->store, &own, false, NULL);
    }
    if (rc == 0 && j->returns) {
        const struct site_return r = {j->store,   &j->asked,        j->client,
                                      j->cluster, &j->here.present, &j->there};
        site_erasures_take(&r, j->asked.erasures_missed);
    }
    site_rotation_mark(&j->there, own.id, own.stamp, &j->first);
    if (rc == 0) {
        rc = store_at_once(j->store, &j->first, err);
    }
    site_fields_free(&own.fields);
    return rc;
}

static int join_group(struct joining *j, struct err *err)
{
    int rc = plan(j, err);

    return rc == 0 ? enter(j, err) : rc;
}

/* ---- a site that repeats its join ---- */

static int judge_repetition(const struct joining *j, struct err *err)
{
    const struct site *own = j->here.own;

    if (!site_exists(site_find_note(&j->there, SITE_SITE, own->id))) {
        return err_set(
            err, ERR_PRECONDITION,
            "this cluster is in a site group already; run the command "
            "on the cluster that you want to add, or first run godwit site "
            "leave here");
    }
    return 0;
}

/* Has the other site reach this one at its new address, and leaves the notes
 * that describe that address in @j->first. */
static int try_address(struct joining *j, struct err *err)
{
    const struct site_items *stored = &j->here.stored;
    uint64_t now_ms = store_date_ms(j->store);
    struct site own = *j->here.own;
    struct site_items tried;
    int rc;

    if (site_exists(own.ca) && text_starts(j->asked.own_url, "https:") &&
        (j->asked.own_ca[0] == '\0' || j->asked.own_ca_guessed)) {
        j->asked.own_ca = site_text(own.ca);
        j->asked.own_ca_guessed = true;
    }
    own.url = j->asked.own_url;
    site_write(&own, &j->first);
    rc = introduce(j, &own, err);
    tried = j->first;
    j->first = (struct site_items){.count = 0};
    site_sort(&tried);
    site_make_note(SITE_CA, own.id,
                   site_text(site_find_note(&tried, SITE_CA, own.id)),
                   site_stamp_after(own.ca, now_ms), &j->first);
    site_make_note(
        SITE_ADDRESS, own.id, own.url,
        site_stamp_after(site_find_note(stored, SITE_ADDRESS, own.id), now_ms),
        &j->first);
    site_items_free(&tried);
    return rc;
}

static int read_again(struct joining *j, struct err *err)
{
    int rc;

    site_state_free(&j->here);
    j->here = (struct site_state){.own = NULL};
    rc = site_state_read(j->store, false, &j->here, err);
    if (rc != 0) {
        return rc;
    }
    if (j->here.own == NULL) {
        return err_set(err, ERR_PRECONDITION, SITE_NO_GROUP);
    }
    return site_set_key(j->store, j->here.own, true, err);
}

/* The items go both ways with the operator's key and URL. So this also works if
 * both sites have moved, or if a restore has brought back old secrets. */
static int repeat_join(struct joining *j, struct err *err)
{
    int rc = judge_repetition(j, err);

    if (rc == 0) {
        rc = site_store(j->store, &j->there, err);
    }
    if (rc == 0) {
        rc = read_again(j, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (try_address(j, err) != 0 ||
        tell(j, SITE_ITEMS_PATH, 0, j->first.count, err) != 0) {
        return err_wrap(err, ERR_PRECONDITION, "%s", j->asked.url);
    }
    json_write_text(j->answer, "address", j->asked.own_url);
    return store_at_once(j->store, &j->first, err);
}

int site_join(struct store *store, const struct site_join *asked,
              struct json_writer *w, struct err *err)
{
    struct joining j = {.store = store, .asked = *asked, .answer = w};
    int rc = read_fit(store, &j.here, err);

    if (rc == 0) {
        rc = fetch(&j, err);
    }
    if (rc == 0) {
        rc = j.here.own != NULL ? repeat_join(&j, err) : join_group(&j, err);
    }
    s3_client_free(j.client);
    free(j.cluster);
    site_state_free(&j.here);
    site_items_free(&j.there);
    site_items_free(&j.first);
    site_items_free(&j.renamed);
    return rc;
}

/* ---- a new address, given at another site ---- */

static int move(struct store *store, const struct site *site,
                const struct meta_remote *remote, struct err *err)
{
    struct s3_client *client = NULL;
    int rc = remote_client_to_try(store, remote, REMOTE_CA_OPTION, ASK_MS,
                                  &client, err);

    if (rc == 0) {
        rc = expect_site(client, site, err);
    }
    s3_client_free(client);
    if (rc == 0) {
        rc = site_trust(store, site->id, remote->ca, err);
    }
    if (rc == 0) {
        rc = site_set_note(store, SITE_ADDRESS, site->id, remote->url, err);
    }
    return rc;
}

int site_move(struct store *store, const struct meta_remote *remote,
              struct err *err)
{
    const char *id = remote->name + strlen(SITE_REMOTE_PREFIX);
    struct site_state s = {.own = NULL};
    int rc = site_state_read(store, false, &s, err);

    for (size_t i = 0; i < s.site_count && rc == 0; i++) {
        if (s.sites[i].member && strcmp(s.sites[i].id, id) == 0) {
            rc = move(store, &s.sites[i], remote, err);
        }
    }
    site_state_free(&s);
    return rc;
}
