#include "meta/restore/revoked.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "meta/apply/apply_step.h"
#include "meta/command/values.h"
#include "meta/meta_groups.h"
#include "meta/read/meta_internal.h"
#include "meta/restore/access_copy.h"
#include "meta/restore/meta_aside.h"
#include "meta/restore/meta_rebuild.h"
#include "meta/restore/old_names.h"
#include "meta/restore/renames.h"
#include "meta/restore/replay.h"
#include "meta/restore/rights.h"
#include "meta/restore/survivor.h"
#include "meta/restore/withdrawn.h"
#include "meta/tables/replication/meta_site.h"
#include "meta/tables/users/revocation.h"
#include "policy/provider_narrow.h"

#define NAMES_MAX 20 /* in a line of the report */

#define USER "user\n"
#define GROUP "group\n"
#define MEMBER "member\n"
#define KEY "key\n"

enum outcome {
    REMOVED,
    KEY_REMOVED,
    KEY_LOST,
    DEVICE_REVOKED,
    OWNER_KEPT,
    UPDATED,
    LIFTED,
    OUTCOMES
};

static const char *const outcome_words[OUTCOMES] = {
    [REMOVED] = "Users, groups and memberships that stay removed",
    [KEY_REMOVED] = "Access keys that stay removed",
    [KEY_LOST] = "Access keys that end, because their later secret is lost",
    [DEVICE_REVOKED] = "Devices that stay revoked",
    [OWNER_KEPT] =
        "Removed accounts that return without keys, to own their buckets",
    [UPDATED] = "Users, groups and keys that keep their later settings",
    [LIFTED] = "Users that stay without a Deny or restriction of the backup"};

struct carrying {
    const struct survivors *from;
    const struct access_copy *heir;   /* the newest that descends, or NULL */
    struct access_copy base;          /* the new catalogue, as it was */
    const struct access_copy *newest; /* of all, which may be @base */
    struct step step;
    struct site_items facts; /* that no ledger has yet */
    uint64_t counts[OUTCOMES];
    struct buf names[OUTCOMES];
};

/* ---- evidence ---- */

static void rank_survivors(struct carrying *c)
{
    c->heir = survivors_heir(c->from);
    c->newest = &c->base;
    for (size_t i = 0; i < c->from->count; i++) {
        const struct access_copy *copy = &c->from->copies[i];
        if (!copy->is_tentative && access_copy_is_newer(copy, c->newest)) {
            c->newest = copy;
        }
    }
}

static struct revocation_name name_of(const struct carrying *c,
                                      enum revocation_topic topic,
                                      const struct site_item *thing)
{
    return revocation_name_in(topic, thing, &c->base.present);
}

static uint64_t stamp_in(const struct access_copy *copy,
                         const struct revocation_name *name)
{
    return revocation_stamp(site_find(&copy->present, name->text));
}

static const struct site_item *latest_fact(const struct carrying *c,
                                           const struct revocation_name *name)
{
    const struct site_item *fact = site_find(&c->base.present, name->text);

    for (size_t i = 0; i < c->from->count; i++) {
        fact = revocation_later(
            fact, site_find(&c->from->copies[i].present, name->text));
    }
    return fact;
}

/* Returns true if @copy has @thing itself, and not just its name. */
static bool has_thing(const struct carrying *c, const struct access_copy *copy,
                      const struct site_item *thing)
{
    const struct revocation_name own = name_of(c, REVOCATION_OF_THING, thing);
    const struct revocation_name other = revocation_name_in(
        REVOCATION_OF_THING, site_find(&copy->present, thing->name),
        &copy->present);

    return own.text[0] != '\0' && strcmp(own.text, other.text) == 0;
}

static bool ledger_revokes(const struct carrying *c,
                           const struct site_item *thing)
{
    const struct revocation_name name = name_of(c, REVOCATION_OF_THING, thing);

    return revocation_revokes(latest_fact(c, &name));
}

/* @thing is one of the new catalogue's, or NULL. */
static bool is_revoked(const struct carrying *c, const struct site_item *thing)
{
    const struct revocation_name name = name_of(c, REVOCATION_OF_THING, thing);
    const struct site_item *fact = latest_fact(c, &name);

    if (name.text[0] == '\0') {
        return false;
    }
    if (revocation_revokes(fact) ||
        is_revoked(c, revocation_user_of(thing, &c->base.present))) {
        return true;
    }
    return c->heir != NULL && !has_thing(c, c->heir, thing) &&
           stamp_in(c->heir, &name) == revocation_stamp(fact);
}

/* Returns the catalogue with the latest value of @thing. */
static const struct access_copy *find_source(const struct carrying *c,
                                             const struct site_item *thing)
{
    const struct revocation_name name = name_of(c, REVOCATION_OF_VALUE, thing);
    const struct access_copy *source = &c->base;

    if (c->heir != NULL && has_thing(c, c->heir, thing)) {
        source = c->heir;
    }
    for (size_t i = 0; i < c->from->count; i++) {
        const struct access_copy *copy = &c->from->copies[i];
        if (stamp_in(copy, &name) > stamp_in(source, &name) &&
            has_thing(c, copy, thing)) {
            source = copy;
        }
    }
    return source;
}

/* ---- secrets ---- */

/* Returns true if the new catalogue can decrypt the secrets of @copy. */
static bool can_take_secrets(const struct carrying *c,
                             const struct access_copy *copy)
{
    const struct access_copy *base = &c->base;
    bool can = base->encrypts && copy->master_count <= base->master_count;

    for (size_t i = 0; i < copy->master_count && can; i++) {
        can = copy->masters[i].created_ms == base->masters[i].created_ms;
    }
    return can || !copy->encrypts;
}

/* The fields of a key's item. Its holder wipes it. */
struct key_value {
    char stored[META_STORED_SECRET_MAX + 1], plain[META_STORED_SECRET_MAX + 1];
    bool readable;
    const char *terms;
};

/* The root keys may open the master key in only one of the catalogues. */
static void read_key(const struct carrying *c, const struct access_copy *source,
                     const struct site_item *key, struct key_value *out)
{
    const struct meta_rebuild_keys *keys = &c->from->rebuild->keys;
    const struct access_copy *const both[] = {&c->base, source};
    const char *secret = strchr(site_text(key), '\n') + 1;
    size_t len = strcspn(secret, "\n");

    CHECK(secret[len] == '\n');
    snprintf(out->stored, sizeof out->stored, "%.*s", (int)len, secret);
    strcpy(out->plain, out->stored);
    out->terms = secret + len + 1;
    out->readable = !command_secret_is_encrypted(secret, len);
    for (size_t n = 0; n < sizeof both / sizeof both[0] && keys->roots != NULL;
         n++) {
        for (size_t i = 0; i < both[n]->master_count && !out->readable; i++) {
            out->readable =
                keys->read(keys->roots, &both[n]->masters[i], site_subject(key),
                           out->stored, out->plain);
        }
    }
}

/* ---- writing ---- */

static bool is_a(const struct site_item *item, const char *kind)
{
    return text_starts(item->name, kind);
}

static struct command_bytes group_of(const struct site_item *member)
{
    return bytes_at(site_subject(member), strcspn(site_subject(member), "\n"));
}

static const char *last_name(const struct site_item *item)
{
    return strrchr(item->name, '\n') + 1;
}

static void count(struct carrying *c, enum outcome outcome,
                  const struct site_item *item)
{
    struct buf *names = &c->names[outcome];

    if (c->counts[outcome] < NAMES_MAX) {
        buf_printf(names, "%s%s", names->len > 0 ? ", " : "", last_name(item));
        if (is_a(item, MEMBER)) {
            buf_printf(names, " in %.*s", (int)group_of(item).len,
                       site_subject(item));
        }
    } else if (c->counts[outcome] == NAMES_MAX) {
        buf_str(names, " and more");
    }
    c->counts[outcome]++;
}

static bool has_changed_row(const struct carrying *c)
{
    return sqlite3_changes(c->step.db->sqlite) > 0;
}

/* A site group must not take what is carried over for a new change, which would
 * beat the later changes of other sites. So these two keep its items in step.
 */
static int copy_site_item(struct carrying *c, const struct access_copy *source,
                          const char *name)
{
    const struct site_item *item = site_find(&source->stored, name);

    if (item == NULL || c->base.stored.count == 0) {
        return 0;
    }
    return step_run(
        &c->step,
        SQL("INSERT OR REPLACE INTO site_item VALUES (?1, ?2, ?3, ?4, ?5, '')",
            STRING(name), U64(item->stamp),
            BLOB_OF(item->value.data, item->value.len), U64(item->number),
            U64(item->seen)));
}

static int delete_site_item(struct carrying *c, const char *name, bool for_all)
{
    return step_run(&c->step, SQL("UPDATE site_item SET value = x'', seen = 0, "
                                  "stamp = stamp + ?2 WHERE name = ?1",
                                  STRING(name), U64(for_all)));
}

/* A site gets new names, and the policies that have them, from its group. */
static bool is_site(const struct carrying *c)
{
    return c->base.stored.count > 0 && c->newest->stored.count > 0;
}

/* @later is what @thing has become, or NULL if it is removed. */
static int follow_name(struct carrying *c, const struct site_item *thing,
                       const struct site_item *later)
{
    int rc;

    if (!is_a(thing, USER)) {
        return 0;
    }
    rc = old_names_follow_in_lists(&c->step, thing, later);
    if (rc != 0 || is_site(c)) {
        return rc;
    }
    return old_names_follow_in_buckets(&c->step, c->from->rebuild->arns_of,
                                       thing, later);
}

/* The step gets a status if an account still owns something. */
static int delete_rows(struct step *s, const struct site_item *thing)
{
    const struct command_bytes name = bytes_of(last_name(thing));

    s->status = 0;
    if (is_a(thing, USER)) {
        return apply_user_remove(s, &(struct command_user_remove){name});
    }
    if (is_a(thing, GROUP)) {
        return apply_group_remove(s, &(struct command_user_remove){name});
    }
    if (is_a(thing, KEY)) {
        return apply_key_remove(s, &(struct command_key_remove){name});
    }
    CHECK(is_a(thing, MEMBER));
    return step_run(
        s, SQL("DELETE FROM group_member WHERE user_group = ?1 AND user = ?2",
               TEXT(group_of(thing)), TEXT(name)));
}

static int remove_revoked(struct carrying *c, const struct site_item *thing)
{
    const struct revocation_name name = name_of(c, REVOCATION_OF_THING, thing);
    const struct site_item *fact = latest_fact(c, &name);
    int rc = delete_rows(&c->step, thing);
    bool removed = c->step.status != ERR_PRECONDITION;

    if (rc != 0) {
        return rc;
    }
    if (removed != revocation_revokes(fact)) {
        revocation_make(name.text, revocation_stamp(fact) + 1, removed,
                        &c->facts);
    }
    if (!removed) {
        count(c, OWNER_KEPT, thing);
        return 0;
    }
    count(c, is_a(thing, KEY) ? KEY_REMOVED : REMOVED, thing);
    rc = follow_name(c, thing, NULL);
    return rc == 0 ? delete_site_item(c, thing->name, true) : rc;
}

static int write_key(struct carrying *c, const struct access_copy *source,
                     const struct site_item *key, const struct key_value *then,
                     const struct key_value *now)
{
    const struct sql_value id = STRING(site_subject(key));
    bool portable = can_take_secrets(c, source);
    bool comparable = then->readable && now->readable;
    bool new_secret = comparable
                          ? strcmp(then->plain, now->plain) != 0
                          : portable && strcmp(then->stored, now->stored) != 0;
    int rc;

    if (new_secret && !portable) {
        count(c, KEY_LOST, key);
        rc = delete_rows(&c->step, key);
        return rc == 0 ? delete_site_item(c, key->name, false) : rc;
    }
    if (!new_secret && strcmp(then->terms, now->terms) == 0) {
        return 0;
    }
    count(c, UPDATED, key);
    rc = step_run_all(
        &c->step,
        SQL("UPDATE access_key SET secret = ?2 WHERE id = ?1 AND ?3", id,
            STRING(now->stored), U64(new_secret)),
        SQL("INSERT INTO key_terms VALUES (?1, ?2, 0, '') ON CONFLICT DO "
            "UPDATE SET terms = ?2",
            id, STRING_BLOB(now->terms)));
    return rc == 0 && portable ? copy_site_item(c, source, key->name) : rc;
}

static int update_key(struct carrying *c, const struct site_item *key)
{
    const struct access_copy *source = find_source(c, key);
    struct key_value then = {.stored = ""}, now = {.stored = ""};
    int rc;

    read_key(c, source, key, &then);
    read_key(c, source, site_find(&source->present, key->name), &now);
    rc = write_key(c, source, key, &then, &now);
    mem_wipe(&then, sizeof then);
    mem_wipe(&now, sizeof now);
    return rc;
}

#define PUT(table, ...)                                                      \
    SQL("INSERT INTO " table                                                 \
        " VALUES (?1, ?2, ?3) ON CONFLICT (name) DO UPDATE SET policy = ?3 " \
        "WHERE ?4",                                                          \
        __VA_ARGS__)

/* Writes a user, managed policy or group of @source. */
static int put_row(struct carrying *c, const struct access_copy *source,
                   const struct site_item *item, bool replace)
{
    const struct sql_value name = STRING(site_subject(item));
    const struct sql_value policy = STRING_BLOB(site_text(item));
    const struct sql_value time = U64(c->from->rebuild->made_ms);
    int rc = step_run(
        &c->step, is_a(item, USER)
                      ? PUT("user", name, time, policy, U64(replace))
                      : PUT("user_group", name, time, policy, U64(replace)));

    if (rc != 0 || !has_changed_row(c)) {
        return rc;
    }
    count(c, UPDATED, item);
    return copy_site_item(c, source, item->name);
}

/* A missing policy would deny everything to those who have it attached. */
static int add_policies(struct carrying *c, const struct access_copy *source,
                        const struct site_item *holder)
{
    struct site_items policies = {.count = 0};
    int rc = 0;

    rights_attached(holder, &source->present, &policies);
    for (size_t i = 0; i < policies.count && rc == 0; i++) {
        if (!ledger_revokes(c, &policies.list[i])) {
            rc = put_row(c, source, &policies.list[i], false);
        }
    }
    site_items_free(&policies);
    return rc;
}

static int update_holder(struct carrying *c, const struct site_item *holder)
{
    const struct access_copy *source = find_source(c, holder);
    const struct site_item *later = site_find(&source->present, holder->name);
    int rc;

    if (strcmp(site_text(holder), site_text(later)) == 0 ||
        rights_only_grow(holder, &c->base.present, later, &source->present)) {
        return add_policies(c, source, holder);
    }
    rc = put_row(c, source, later, true);
    if (rc == 0) {
        rc = follow_name(c, holder, later);
    }
    return rc == 0 ? add_policies(c, source, later) : rc;
}

/* ---- restrictions that were added later ---- */

static const struct site_item *find_in_newest(const struct carrying *c,
                                              const char *kind,
                                              struct command_bytes name)
{
    char *text =
        mem_printf("%s%.*s", kind, (int)name.len, (const char *)name.p);
    const struct site_item *item = site_find(&c->newest->present, text);

    free(text);
    return item;
}

/* Any policy restricts a tenant, and also an account that would otherwise have
 * none, and so an owner's rights. */
static bool restricts(const struct carrying *c, const struct site_item *group,
                      struct command_bytes user)
{
    bool relies_on_groups = site_text(find_in_newest(c, USER, user))[0] == '\0';

    return rights_may_deny(group, &c->newest->present) ||
           rights_is_tenant(find_in_newest(c, "account\n", user)) ||
           (relies_on_groups && site_text(group)[0] != '\0');
}

static int add_restricting_group(struct carrying *c,
                                 const struct site_item *member)
{
    const struct site_item *user = revocation_user_of(member, &c->base.present);
    const struct site_item *group = find_in_newest(c, GROUP, group_of(member));
    const struct command_bytes name = bytes_of(last_name(member));
    int rc;

    if (user == NULL || group == NULL || is_revoked(c, user) ||
        ledger_revokes(c, member) || !restricts(c, group, name)) {
        return 0;
    }
    rc = step_run(&c->step,
                  SQL("INSERT OR IGNORE INTO group_member VALUES (?1, ?2)",
                      TEXT(name), TEXT(group_of(member))));
    if (rc != 0 || !has_changed_row(c)) {
        return rc;
    }
    count(c, UPDATED, member);
    rc = copy_site_item(c, c->newest, member->name);
    if (rc == 0) {
        rc = put_row(c, c->newest, group, false);
    }
    return rc == 0 ? add_policies(c, c->newest, group) : rc;
}

static int keep_tenant(struct carrying *c, const struct site_item *account)
{
    int rc = step_run(
        &c->step, SQL("INSERT INTO account_terms SELECT name, ?2, 0 FROM user "
                      "WHERE name = ?1"
                      " ON CONFLICT DO UPDATE SET kind = ?2 WHERE kind <> ?2",
                      STRING(site_subject(account)), U64(META_ACCOUNT_TENANT)));

    if (rc != 0 || !has_changed_row(c)) {
        return rc;
    }
    count(c, UPDATED, account);
    return copy_site_item(c, c->newest, account->name);
}

/* A site that has left stays out, and a replaced secret stays replaced. */
static int update_site(struct carrying *c, const struct site_item *site)
{
    const struct meta_rebuild *r = c->from->rebuild;
    const struct site_item *later = site_find(&c->newest->stored, site->name);
    char own[2 * sizeof r->cluster + 1];

    text_hex(r->cluster, sizeof r->cluster, own);
    if (later == NULL && c->newest->descends &&
        text_starts(site_text(site), own)) {
        return delete_site_item(c, site->name, true);
    }
    if (later == NULL || later->stamp <= site->stamp ||
        (site_exists(later) && !can_take_secrets(c, c->newest))) {
        return 0;
    }
    return copy_site_item(c, c->newest, site->name);
}

static int follow_newest(struct carrying *c)
{
    int rc = 0;

    for (size_t i = 0; i < c->newest->present.count && rc == 0; i++) {
        const struct site_item *item = &c->newest->present.list[i];
        if (is_a(item, MEMBER)) {
            rc = add_restricting_group(c, item);
        } else if (is_a(item, "account\n") && rights_is_tenant(item)) {
            rc = keep_tenant(c, item);
        }
    }
    for (size_t i = 0; i < c->base.stored.count && rc == 0; i++) {
        if (is_a(&c->base.stored.list[i], "site\n")) {
            rc = update_site(c, &c->base.stored.list[i]);
        }
    }
    return rc;
}

/* ---- renaming ---- */

static struct command_bytes id_of(const struct site_item *item)
{
    if (!is_a(item, USER) && !is_a(item, GROUP)) {
        return bytes_of("");
    }
    return revocation_id(site_subject(item), site_text(item));
}

static const struct site_item *renamed_in(const struct access_copy *copy,
                                          const struct site_item *holder)
{
    const struct command_bytes id = id_of(holder);

    for (size_t i = 0; i < copy->present.count; i++) {
        const struct site_item *later = &copy->present.list[i];
        if (bytes_same(id, id_of(later)) &&
            strcmp(later->name, holder->name) != 0) {
            return later;
        }
    }
    return NULL;
}

/* The ledger has the old name as revoked, which must not remove its holder.
 * Returns what @holder has become under another name, or NULL. */
static const struct site_item *find_renamed(const struct carrying *c,
                                            const struct site_item *holder)
{
    const struct revocation_name id = name_of(c, REVOCATION_OF_ID, holder);
    const struct site_item *later;

    if (id_of(holder).len == 0 || !is_revoked(c, holder)) {
        return NULL;
    }
    later = renamed_in(c->newest, holder);
    if (revocation_revokes(latest_fact(c, &id))) {
        return later;
    }
    /* The newest may be of another history, which never had @holder. */
    for (size_t i = 0; i < c->from->count && later == NULL; i++) {
        if (survivors_is_latest(c->from, &c->from->copies[i])) {
            later = renamed_in(&c->from->copies[i], holder);
        }
    }
    return later;
}

/* Removes @holder early if it is removed anyway, and another needs its name. */
static int vacate(struct carrying *c, const struct site_item *holder,
                  struct renames *all)
{
    for (size_t i = 0; i < all->to.count; i++) {
        if (strcasecmp(all->to.list[i].name, holder->name) == 0 &&
            is_revoked(c, holder) && find_renamed(c, holder) == NULL) {
            site_copy(holder, &all->removed);
            return remove_revoked(c, holder);
        }
    }
    return 0;
}

static int read_base(struct carrying *c, struct survivor *made,
                     struct renames *all)
{
    const struct site_items *things = &c->base.present;
    int rc = access_copy_read(made, &c->base, c->step.err);

    rank_survivors(c);
    if (rc != 0 || c->from->rebuild->revives_users || is_site(c)) {
        return rc;
    }
    for (size_t i = 0; i < things->count; i++) {
        const struct site_item *later = find_renamed(c, &things->list[i]);
        if (later != NULL) {
            site_copy(&things->list[i], &all->from);
            site_copy(later, &all->to);
            count(c, UPDATED, later);
        }
    }
    for (size_t i = 0; i < things->count && rc == 0; i++) {
        rc = vacate(c, &things->list[i], all);
    }
    if (rc == 0) {
        rc = renames_apply(&c->step, c->from->rebuild->arns_of, all);
    }
    if (rc != 0) {
        return rc;
    }
    access_copy_free(&c->base);
    return access_copy_read(made, &c->base, c->step.err);
}

/* ---- devices ---- */

static int revoke_devices(struct carrying *c)
{
    int rc = 0;

    for (size_t i = 0; i < c->base.devices.count && rc == 0; i++) {
        const struct site_item *device = &c->base.devices.list[i];
        if (survivors_end_device(c->from, device->name)) {
            const struct command_device_revoke revoke = {
                .name = bytes_of(last_name(device))};
            count(c, DEVICE_REVOKED, device);
            rc = apply_device_revoke(&c->step, &revoke);
        }
    }
    return rc;
}

/* ---- all of it ---- */

static int merge_ledgers(struct carrying *c)
{
    int rc = 0;

    survivors_note_revival(c->from, &c->base, &c->facts);
    for (size_t i = 0; i < c->from->count && rc == 0; i++) {
        rc = revocation_merge(c->step.db, &c->from->copies[i].present,
                              c->step.err);
    }
    return rc == 0 ? revocation_merge(c->step.db, &c->facts, c->step.err) : rc;
}

static enum restore_mode mode_of(const struct survivors *r)
{
    return r->rebuild->revives_users ? RESTORE_REVIVING : RESTORE_PLAIN;
}

static int carry_all(struct carrying *c)
{
    const struct site_items *things = &c->base.present;
    const struct access_copy *newest = c->newest;
    int rc = 0;

    /* A rename is the removal of a name too, so these go together. */
    CHECK(restore_keeps(mode_of(c->from), CHANGE_USER_TERMS));
    /* Backwards, an account comes after its users. */
    for (size_t i = things->count; i-- > 0 && rc == 0;) {
        if (is_revoked(c, &things->list[i])) {
            rc = remove_revoked(c, &things->list[i]);
        }
    }
    for (size_t i = 0; i < things->count && rc == 0; i++) {
        const struct site_item *thing = &things->list[i];
        if (is_revoked(c, thing) || find_source(c, thing) == &c->base) {
            continue;
        }
        if (is_a(thing, KEY)) {
            rc = update_key(c, thing);
        } else if (is_a(thing, USER) || is_a(thing, GROUP)) {
            rc = update_holder(c, thing);
        }
    }
    /* The newest may be of another history, which lacks users of the heir. */
    if (rc == 0 && c->heir != NULL && c->heir != newest) {
        c->newest = c->heir;
        rc = follow_newest(c);
        c->newest = newest;
    }
    if (rc == 0 && c->newest != &c->base) {
        rc = follow_newest(c);
    }
    for (size_t i = 0; i < c->from->count && rc == 0; i++) {
        const struct access_copy *copy = &c->from->copies[i];
        if (copy->is_tentative && access_copy_is_newer(copy, c->newest)) {
            c->newest = copy;
            rc = follow_newest(c);
        }
    }
    return rc == 0 ? merge_ledgers(c) : rc;
}

static void outdate_fact(struct carrying *c, enum revocation_topic topic,
                         const struct site_item *thing)
{
    const struct revocation_name name = name_of(c, topic, thing);
    const struct site_item *fact = latest_fact(c, &name);

    if (fact != NULL) {
        revocation_make(name.text, revocation_stamp(fact) + 1, false,
                        &c->facts);
    }
}

static int revive_all(struct carrying *c)
{
    if (c->base.stored.count > 0) {
        return err_set(
            c->step.err, ERR_PRECONDITION,
            "--revive-users: a site takes its users from its site group");
    }
    for (size_t i = 0; i < c->base.present.count; i++) {
        outdate_fact(c, REVOCATION_OF_THING, &c->base.present.list[i]);
        outdate_fact(c, REVOCATION_OF_VALUE, &c->base.present.list[i]);
    }
    return merge_ledgers(c);
}

/* A removal or an edit that is kept can leave more rights than the backup gave.
 */
static int count_lifted(struct carrying *c, struct survivor *made)
{
    const struct site_items *then = &c->base.present;
    struct access_copy now = {0};
    int rc = access_copy_read(made, &now, c->step.err);

    for (size_t i = 0; i < then->count && rc == 0; i++) {
        if (rights_lifted(&then->list[i], then, &now.present)) {
            count(c, LIFTED, &then->list[i]);
        }
    }
    access_copy_free(&now);
    return rc;
}

/* Gives the users and policies of the new catalogue, as they were, in @then. */
static int carry_into(const struct survivors *r, struct survivor *made,
                      struct renames *renames, struct site_items *then,
                      struct buf *report, struct err *err)
{
    static const struct command none;
    struct carrying c = {
        .from = r,
        .step = {.a = &made->apply, .db = &made->db, .c = &none, .err = err}};
    int rc = read_base(&c, made, renames);

    if (rc == 0 && restore_keeps(mode_of(r), CHANGE_DEVICE_REVOKED)) {
        rc = revoke_devices(&c);
    }
    if (rc == 0) {
        rc = restore_keeps(mode_of(r), CHANGE_REVOCATION) ? carry_all(&c)
                                                          : revive_all(&c);
    }
    if (rc == 0) {
        rc = count_lifted(&c, made);
    }
    if (rc == 0) {
        rc = survivors_keep_root_retired(r, &c.base, &made->db, report, err);
    }
    if (rc == 0) {
        rc = survivor_finish(made, err);
    }
    for (size_t i = 0; i < OUTCOMES; i++) {
        if (c.counts[i] > 0) {
            name_make_printable((char *)c.names[i].data);
            buf_printf(report, "%s: %llu (%s)\n", outcome_words[i],
                       (unsigned long long)c.counts[i],
                       (const char *)c.names[i].data);
        }
        buf_free(&c.names[i]);
    }
    if (c.counts[REMOVED] + c.counts[KEY_REMOVED] > 0 &&
        r->rebuild->from != NULL && c.base.stored.count == 0) {
        buf_str(report,
                "To undo those removals too, restore with --revive-users.\n");
    }
    *then = c.base.present;
    c.base.present = (struct site_items){.count = 0};
    site_items_free(&c.facts);
    access_copy_free(&c.base);
    return rc;
}

static int carry(const struct survivors *r, struct renames *renames,
                 struct edits *kept, struct buf *report, struct err *err)
{
    struct site_items then;
    struct survivor made;
    int rc;

    if (r->count == 0) {
        return 0;
    }
    rc = survivor_edit(&made, r->made, err);
    if (rc != 0) {
        return rc;
    }
    rc = carry_into(r, &made, renames, &then, report, err);
    survivor_close(&made);
    for (size_t i = 0; i < r->count && rc == 0; i++) {
        struct access_copy *copy = &r->copies[i];
        if (survivors_is_latest(r, copy) || survivors_is_branch(r, copy)) {
            const struct rule_policies policies = {rights_state(&then),
                                                   rights_state(&copy->present),
                                                   r->rebuild->built_in_policy};
            const struct withdrawn_task task = {.mode = mode_of(r),
                                                .heir = copy->dir,
                                                .made = r->made,
                                                .made_ms = r->rebuild->made_ms,
                                                .policies = &policies,
                                                .edits = &copy->edits,
                                                .kept = kept};
            rc = withdrawn_carry(&task, report, err);
        }
    }
    site_items_free(&then);
    return rc;
}

int revoked_carry(const struct meta_rebuild *rebuild, const char *made,
                  const char *newest, struct renames *renames,
                  struct edits *kept, struct buf *report, struct err *err)
{
    struct survivors r = {.rebuild = rebuild, .made = made};
    struct asides found = {0};
    int rc = meta_aside_list(rebuild->dir, &found, err);

    if (rebuild->from != NULL && !fs_lacks(rebuild->dir)) {
        survivors_add(&r, rebuild->dir, true);
    }
    for (size_t i = 0; i < found.count; i++) {
        if (strcmp(found.paths[i], made) != 0) {
            survivors_add(
                &r, found.paths[i],
                newest != NULL && strcmp(found.paths[i], newest) == 0);
        }
    }
    survivors_discount_revivals(&r);
    if (rc == 0) {
        rc = carry(&r, renames, kept, report, err);
    }
    for (size_t i = 0; i < r.count; i++) {
        access_copy_free(&r.copies[i]);
    }
    free(r.copies);
    names_free(found.paths, found.count);
    return rc;
}
