#include "store/remotes/sites/site_owners.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "meta/command/command_decode.h"
#include "meta/meta.h"
#include "meta/tables/replication/meta_site.h"
#include "meta/tables/users/revocation.h"
#include "policy/iam_record.h"
#include "store/identity/accounts.h"
#include "store/identity/iam_merge.h"
#include "store/remotes/sites/site_ledger.h"
#include "store/remotes/sites/site_renames.h"
#include "store/store.h"

constexpr size_t OWNERS_MAX = 2;

uint64_t site_epoch(const struct site_item *account)
{
    const char *text = strchr(site_text(account), '\n');
    uint64_t epoch = 0;

    if (text != nullptr) {
        text_u64(text + 1, &epoch);
    }
    return epoch;
}

/* ---- identities ---- */

/* Returns the item with the identity of the user or account in the first @len
 * bytes of @name. */
static const struct site_item *find_user(const struct site_items *items,
                                         const char *name, size_t len)
{
    char *row = mem_strndup(name, len);
    const struct site_item *item = site_find_note(
        items, strchr(row, '/') != nullptr ? SITE_USER : SITE_ACCOUNT, row);

    free(row);
    return item;
}

static void find_owners(const struct site_item *thing,
                        const struct site_items *items,
                        const struct site_item *out[OWNERS_MAX])
{
    const char *text = site_subject(thing);

    out[0] = out[1] = nullptr;
    switch (site_kind_of(thing->name)) {
        case SITE_KEY:
            text = site_text(thing);
            out[0] = find_user(items, text, strcspn(text, "\n"));
            break;
        case SITE_MEMBER:
            text = strrchr(thing->name, '\n') + 1;
            out[0] = find_user(items, text, strlen(text));
            out[1] = revocation_group_of(thing, items);
            break;
        case SITE_USER:
        case SITE_GROUP:
            if (strchr(text, '/') != nullptr) {
                out[0] = find_user(items, text, strcspn(text, "/"));
            }
            break;
        default:
            break;
    }
}

/* Appends a line with the identity of @owner, which is empty if it has none. */
static void add_identity(const struct site_item *owner, struct buf *out)
{
    if (site_exists(owner) && site_kind_of(owner->name) == SITE_ACCOUNT) {
        buf_printf(out, "%" PRIu64, site_epoch(owner));
    } else if (site_exists(owner)) {
        const struct command_bytes id =
            revocation_id(site_subject(owner), site_text(owner));
        buf_append(out, id.p, id.len);
    }
    buf_char(out, '\n');
}

/* Returns true if a line is in both texts, and is not the same. */
static bool contradict(const char *a, const char *b)
{
    while (*a != '\0' && *b != '\0') {
        size_t first = strcspn(a, "\n"), second = strcspn(b, "\n");
        if (first > 0 && second > 0 &&
            (first != second || memcmp(a, b, first) != 0)) {
            return true;
        }
        a += first + (a[first] != '\0');
        b += second + (b[second] != '\0');
    }
    return false;
}

void site_owners_take(const struct site_item *item,
                      const struct site_items *there,
                      const struct site_items *here, struct site_items *out)
{
    const struct site_item *theirs[OWNERS_MAX], *own[OWNERS_MAX];
    const struct site_item *note =
        site_find_note(there, SITE_OWNERS, item->name);
    [[gnu::cleanup(buf_free)]] struct buf first = {}, second = {};

    find_owners(item, there, theirs);
    find_owners(item, here, own);
    for (size_t i = 0; i < OWNERS_MAX; i++) {
        add_identity(theirs[i], &first);
        add_identity(own[i], &second);
    }
    if (!contradict((const char *)first.data, (const char *)second.data)) {
        return;
    }
    site_copy(item, out);
    if (note != nullptr) {
        site_copy(note, out);
    }
}

/* Returns true if @next is a namesake of the present @owner, which has been
 * removed, or had other rights. */
static bool supplants(const struct site_state *s, const struct site_item *owner,
                      const struct site_item *next)
{
    if (site_kind_of(next->name) == SITE_ACCOUNT) {
        return site_epoch(next) > site_epoch(owner);
    }
    return site_same_id(owner, owner) && !site_same_id(owner, next) &&
           (site_ledger_revocation(owner, &s->present, &s->stored) != nullptr ||
            site_gains_rights(owner, &s->present, next, &s->stored));
}

/* ---- correcting a comparison ---- */

/* What the wanted items will make of the owners of one thing. */
struct outlook {
    struct buf identities;
    bool changes; /* an owner gets another identity, or is going */
    bool ends;    /* an owner is supplanted */
};

static void outlook_free(struct outlook *o)
{
    buf_free(&o->identities);
}

static struct outlook foresee(const struct site_state *s,
                              const struct site_items *wanted,
                              const struct site_item *thing)
{
    const struct site_item *now[OWNERS_MAX], *next[OWNERS_MAX];
    [[gnu::cleanup(buf_free)]] struct buf present = {};
    struct outlook o = {};

    find_owners(thing, &s->present, now);
    find_owners(thing, wanted, next);
    for (size_t i = 0; i < OWNERS_MAX; i++) {
        add_identity(now[i], &present);
        add_identity(next[i] != nullptr ? next[i] : now[i], &o.identities);
        o.changes = o.changes || site_ledger_revocation(now[i], &s->present,
                                                        &s->stored) != nullptr;
        o.ends = o.ends || (now[i] != nullptr && site_exists(next[i]) &&
                            supplants(s, now[i], next[i]));
    }
    o.changes = o.changes || strcmp((const char *)present.data,
                                    (const char *)o.identities.data) != 0;
    return o;
}

/* Returns the note about the stored @item, or nullptr if none counts. */
static const struct site_item *find_note(const struct site_state *s,
                                         const struct site_item *item)
{
    const struct site_item *note =
        site_find_note(&s->stored, SITE_OWNERS, item->name);

    return site_exists(note) && note->stamp >= item->stamp ? note : nullptr;
}

static bool is_of_others(const struct site_state *s,
                         const struct site_item *item, const struct outlook *o)
{
    return contradict(site_text(find_note(s, item)),
                      (const char *)o->identities.data);
}

/* @item is the latest value of a present thing, and @is_new if it was made here
 * just now. A value that has come without a note may mean the next owner. */
static bool is_orphaned(const struct site_state *s,
                        const struct site_item *item, bool is_new,
                        const struct outlook *o)
{
    if (o->ends) {
        return is_new || is_of_others(s, item, o);
    }
    /* A namesake with the same rights takes over the keys, but must not get
     * further groups. */
    return o->changes && site_kind_of(item->name) == SITE_MEMBER &&
           is_of_others(s, item, o);
}

/* Appends to @out the deletion of the present @thing, its note, or nothing. */
static void correct_present(const struct site_state *s,
                            const struct site_items *record,
                            const struct site_items *wanted,
                            const struct site_item *thing,
                            struct site_items *out)
{
    const struct site_item *stored = site_find(&s->stored, thing->name);
    const struct site_item *change = site_find(record, thing->name);
    const struct site_item *item = change != nullptr ? change : stored, *old;

    if (item == nullptr || !site_exists(item)) {
        return;
    }
    /* After a rename, @item names other owners than @thing. */
    [[gnu::cleanup(outlook_free)]] struct outlook o = foresee(s, wanted, item);
    const char *identities = (const char *)o.identities.data;

    if (strlen(identities) == OWNERS_MAX) { /* Each line is empty. */
        return;
    }
    if (is_orphaned(s, item, stored == nullptr || item->stamp > stored->stamp,
                    &o)) {
        struct site_item *end = site_items_add(out, thing->name);
        end->stamp = item->stamp + 1;
        end->local = true;
        end->seen = site_seen(site_digest(thing), 0);
        return;
    }
    if (o.changes || site_digest(item) != site_digest(thing) ||
        strcmp(site_text(find_note(s, item)), identities) == 0) {
        return;
    }
    old = site_find_note(&s->stored, SITE_OWNERS, thing->name);
    site_make_note(SITE_OWNERS, thing->name, identities,
                   site_stamp_after(old, item->stamp), out);
}

/* Puts a copy of @item into @items, in the place of any with its name. The
 * first @sorted of them are in name order. */
static void put(const struct site_item *item, struct site_items *items,
                size_t sorted)
{
    const struct site_items first = {.list = items->list, .count = sorted};
    struct site_item *place = site_find(&first, item->name);

    if (place == nullptr) {
        place = site_copy(item, items);
    } else {
        CHECK(!site_exists(item));
        buf_wipe(&place->value);
    }
    place->stamp = item->stamp;
    place->local = item->local;
    place->seen = item->seen;
}

void site_owners_correct(const struct site_state *s, struct site_items *record,
                         struct site_items *wanted)
{
    [[gnu::cleanup(site_items_free)]] struct site_items made = {};
    struct site_items kept = {};
    size_t recorded = record->count, sorted;

    site_sort(record);
    site_sort(wanted);
    for (size_t i = 0; i < s->present.count; i++) {
        if (site_kind_of(s->present.list[i].name) <= SITE_KEY) {
            correct_present(s, record, wanted, &s->present.list[i], &made);
        }
    }
    for (size_t i = 0; i < wanted->count; i++) {
        const struct site_item *item = &wanted->list[i];
        struct outlook o = foresee(s, wanted, item);
        if (!site_exists(item) || !is_of_others(s, item, &o)) {
            put(item, &kept, 0);
        }
        outlook_free(&o);
    }
    sorted = kept.count;
    for (size_t i = 0; i < made.count; i++) {
        put(&made.list[i], record, recorded);
        if (!site_exists(&made.list[i])) {
            put(&made.list[i], &kept, sorted);
        }
    }
    site_items_free(wanted);
    *wanted = kept;
    site_owners_note_holdings(s, record);
    site_sort(wanted);
}

/* ---- holdings ---- */

struct account {
    char name[META_USER_MAX + 1]; /* "" for root's, or for none */
    bool holds;                   /* the item is one of its holdings */
};

static struct account account_of(const struct site_item *item)
{
    enum site_kind kind = site_kind_of(item->name);
    const char *text = kind == SITE_KEY ? site_text(item) : site_subject(item);
    struct account a = {};

    if (kind == SITE_ACCOUNT || kind > SITE_RULES ||
        (kind == SITE_GROUP && strchr(text, '/') == nullptr)) {
        return a;
    }
    if (kind == SITE_MEMBER || kind >= SITE_BUCKET) {
        text += strcspn(text, "\n");
        text += *text != '\0';
    }
    snprintf(a.name, sizeof a.name, "%.*s", (int)strcspn(text, "/\n"), text);
    a.holds = a.name[0] != '\0' &&
              (kind >= SITE_BUCKET ||
               (kind == SITE_USER && strchr(text, '/') == nullptr));
    return a;
}

static uint64_t epoch_in(const struct site_items *items, const char *account)
{
    return site_epoch(site_find_note(items, SITE_ACCOUNT, account));
}

/* Returns true, and sets *@epoch, if @item is a holding whose note counts. */
static bool read_holder(const struct site_state *s,
                        const struct site_item *item, uint64_t *epoch)
{
    return account_of(item).holds &&
           text_u64(site_text(find_note(s, item)), epoch);
}

void site_owners_note_holdings(const struct site_state *s,
                               struct site_items *record)
{
    for (size_t i = record->count; i-- > 0;) {
        const struct site_item item = record->list[i]; /* The list may move. */
        const struct site_item *stored = site_find(&s->stored, item.name);
        const struct account a = account_of(&item);
        if (a.holds && (stored == nullptr || item.stamp > stored->stamp)) {
            const struct site_item *old =
                site_find_note(&s->stored, SITE_OWNERS, item.name);
            site_make_note(SITE_OWNERS, item.name,
                           DECIMAL(epoch_in(&s->present, a.name)),
                           site_stamp_after(old, item.stamp), record);
        }
    }
    site_sort(record); /* A note is stored before its item. */
}

bool site_owners_is_foreign(const struct site_state *s,
                            const struct site_item *item)
{
    const struct account a = account_of(item);
    uint64_t epoch;

    return read_holder(s, item, &epoch) &&
           epoch != epoch_in(&s->present, a.name);
}

bool site_owners_prevails(const struct site_state *s,
                          const struct site_item *item,
                          const struct site_item *present)
{
    const struct account a = account_of(item);
    uint64_t epoch;

    return present != nullptr && read_holder(s, item, &epoch) &&
           epoch < epoch_in(&s->present, a.name);
}

static int keep_bucket(const char *bucket, struct err *err)
{
    return err_set(err, ERR_PRECONDITION,
                   "another site has a later account of this name; as root, "
                   "save the objects in bucket %s here, then delete it",
                   bucket);
}

/* A bucket may stay if it is empty, or if it has only the objects of the later
 * account. Release 0.8.0 sends those without naming the epoch. */
static int validate_bucket(struct store *store, const char *bucket,
                           bool may_have_objects, struct err *err)
{
    const struct meta_list_query q = {
        .bucket = bucket, .prefix = "", .delimiter = "", .after = "", .max = 1};
    struct meta_list versions = {};
    int rc = meta_list_versions(store->meta, &q, &versions, err);

    if (rc == 0 && versions.count > 0 && !may_have_objects) {
        rc = keep_bucket(bucket, err);
    }
    meta_list_free(&versions);
    return rc;
}

/* The present @holding may pass to the account with the later @epoch only if
 * that account has such a holding too. An epoch is a time. */
static int validate_holding(struct store *store, const struct site_state *s,
                            const struct site_item *holding, uint64_t epoch,
                            struct err *err)
{
    const struct site_item *stored = site_find(&s->stored, holding->name);
    enum site_kind kind = site_kind_of(holding->name);
    uint64_t holder = epoch;
    bool is_noted = stored != nullptr && read_holder(s, stored, &holder);
    bool is_later = stored != nullptr && stored->stamp >= epoch;
    [[gnu::cleanup(site_fields_free)]] struct site_fields name;

    site_split_name(holding->name, &name);
    if (kind == SITE_USER) {
        return holder < epoch && is_later
                   ? err_set(err, ERR_PRECONDITION,
                             "a later account of this name is at another "
                             "site, which has yet to send its policy; if that "
                             "runs release 0.8.0, upgrade it")
                   : 0;
    }
    if (holder < epoch || (kind == SITE_BUCKET && !site_exists(stored))) {
        return keep_bucket(name.at[0], err);
    }
    return kind == SITE_BUCKET
               ? validate_bucket(store, name.at[0], !is_noted && is_later, err)
               : 0;
}

/* It reads the state again, which has the notes of this round, and whatever the
 * earlier account has made before it lost its keys. */
static int validate_successor(struct store *store,
                              const struct site_item *account, struct err *err)
{
    [[gnu::cleanup(site_state_free)]] struct site_state s = {};
    int rc = site_state_read(store, false, &s, err);

    for (size_t i = 0; i < s.present.count && rc == 0; i++) {
        const struct account a = account_of(&s.present.list[i]);
        if (a.holds && strcmp(a.name, site_subject(account)) == 0) {
            rc = validate_holding(store, &s, &s.present.list[i],
                                  site_epoch(account), err);
        }
    }
    return rc;
}

int site_owners_validate(struct store *store, const struct site_state *s,
                         const struct site_item *item, struct err *err)
{
    enum site_kind kind = site_kind_of(item->name);
    const struct account a = account_of(item);
    struct meta_account own;
    uint64_t epoch;

    if (kind == SITE_ACCOUNT) {
        const char *name = site_subject(item);
        return site_epoch(item) > epoch_in(&s->present, name) &&
                       site_find_note(&s->present, SITE_USER, name) != nullptr
                   ? validate_successor(store, item, err)
                   : 0;
    }
    /* Of all deletions, only that of a setting or of rules can grant rights. */
    if (a.name[0] == '\0' || (!site_exists(item) && kind <= SITE_BUCKET)) {
        return 0;
    }
    int rc = accounts_read(store, a.name, &own, err);

    if (rc != 0) {
        return rc;
    }
    if (read_holder(s, item, &epoch)
            ? epoch == own.epoch
            : epoch_in(&s->stored, a.name) <= own.epoch) {
        return 0;
    }
    return err_set(err, ERR_BUSY,
                   "it belongs to another account named %s than this site has",
                   a.name);
}

int site_owners_need_epochs(struct store *store, bool *need, struct err *err)
{
    [[gnu::cleanup(site_items_free)]] struct site_items facts = {};
    char cluster[SITE_CLUSTER_TEXT];

    site_own_cluster(store, cluster);
    const struct revocation_name name =
        revocation_name(REVOCATION_OF_CLUSTER, cluster, "", "");
    int rc = meta_site_fact(store->meta, name.text, &facts, err);

    *need = facts.count > 0;
    return rc != 0 || *need
               ? rc
               : meta_site_has(store->meta, SITE_SHARING_NAME, need, err);
}

/* ---- attached policies ---- */

bool site_owners_ends_policy(const struct site_state *s,
                             const struct site_item *item)
{
    const struct site_item *present = site_find(&s->present, item->name);

    return present != nullptr && site_kind_of(item->name) == SITE_USER &&
           strstr(item->name, "/" IAM_POLICY) != nullptr &&
           (!site_exists(item) || supplants(s, present, item));
}

/* The change is dated just after the attachment, so that it does not undo a
 * later attachment of the namesake at another site. */
static int detach(struct store *store, const struct site_item *holder,
                  const char *policy, struct err *err)
{
    [[gnu::cleanup(iam_record_free)]] struct iam_record record = {};
    [[gnu::cleanup(buf_free)]] struct buf text = {};
    const char *name = site_subject(holder), *before = site_text(holder);
    struct buf command = {};
    bool changed = false;

    iam_record_try(before, strlen(before), &record);
    for (size_t i = record.attached.count; i-- > 0;) {
        const char *arn = record.attached.entries[i].name;
        char *row = iam_policy_row(name, arn);
        if (!iam_is_of_aws(arn) && strcmp(row, policy) == 0) {
            changed = iam_list_remove(&record.attached, arn);
        }
        free(row);
    }
    if (!changed) {
        return 0;
    }
    iam_merge_write(&record, before, 0, &text);
    command_encode(&command,
                   site_kind_of(holder->name) == SITE_USER ? COMMAND_USER_PUT
                                                           : COMMAND_GROUP_PUT,
                   &(struct command_user_put){.name = bytes_of(name),
                                              .mode = COMMAND_PUT_REPLACE,
                                              .policy = bytes_of_buf(&text),
                                              .read = bytes_of(before),
                                              .time_ms = store_date_ms(store)});
    return site_propose(store, &command, err);
}

int site_owners_detach(struct store *store, const char *policy, struct err *err)
{
    [[gnu::cleanup(site_items_free)]] struct site_items rows = {};
    int rc = meta_site_present(store->meta, &rows, err);

    for (size_t i = 0; i < rows.count && rc == 0; i++) {
        enum site_kind kind = site_kind_of(rows.list[i].name);
        if (kind == SITE_USER || kind == SITE_GROUP) {
            rc = detach(store, &rows.list[i], policy, err);
        }
    }
    return rc;
}
