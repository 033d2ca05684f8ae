#include "gateway/signin/directory.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/wire.h"
#include "gateway/signin/dn.h"
#include "gateway/signin/ldap_link.h"
#include "store/health/frontend.h"
#include "store/identity/provider.h"

#define USER_FILTER "(|(uid=%s)(sAMAccountName=%s)(userPrincipalName=%s))"
#define GROUPS_AT_ONCE 50 /* whose parents one search asks for */

/* Active Directory. */
#define AD_FILTER "(supportedCapabilities=1.2.840.113556.1.4.800)"
#define AD_IN_CHAIN "member:1.2.840.113556.1.4.1941:"
#define AD_DISABLED 2                 /* a bit of userAccountControl */
#define AD_EPOCH_MS 11644473600000ull /* from 1601 to 1970 */
#define AD_TICKS_PER_MS 10000

struct directory {
    const struct record_row *provider;
    struct ldap_link *link;
    char password[PROVIDER_SECRET_MAX + 1]; /* the reader's */
    bool follows_chains;                    /* it knows AD_IN_CHAIN */
};

void directory_person_free(struct directory_person *who)
{
    names_free(who->groups, who->group_count);
    free(who->dn);
    free(who->entry);
    free(who->name);
    *who = (struct directory_person){.dn = NULL};
}

void directory_context(const struct directory_person *who, struct buf *out)
{
    put_text(out, "ldap:user");
    put_text(out, who->dn);
    put_text(out, "ldap:username");
    put_text(out, who->name);
}

/* ---- filters ---- */

static void put_escaped(struct buf *b, const char *value)
{
    for (const char *p = value; *p != '\0'; p++) {
        if (strchr("*()\\", *p) != NULL) {
            buf_printf(b, "\\%02x", (unsigned)*p);
        } else {
            buf_char(b, *p);
        }
    }
}

static void put_test(struct buf *b, const char *attribute, const char *value)
{
    buf_printf(b, "(%s=", attribute);
    put_escaped(b, value);
    buf_char(b, ')');
}

static void put_user_filter(struct buf *b, const struct record_row *p,
                            const char *login)
{
    const char *filter = record_row_has(p, PROVIDER_USER_FILTER)
                             ? record_row_text(p, PROVIDER_USER_FILTER)
                             : USER_FILTER;
    const char *mark;

    while ((mark = strstr(filter, "%s")) != NULL) {
        buf_append(b, filter, (size_t)(mark - filter));
        put_escaped(b, login);
        filter = mark + 2;
    }
    buf_str(b, filter);
}

/* ---- settings ---- */

static int check_dn(const struct record_row *p, const char *key, bool needed,
                    struct err *err)
{
    char *dn = dn_canonical(record_row_text(p, key));
    bool good = dn != NULL || (!needed && !record_row_has(p, key));

    free(dn);
    return good ? 0
                : err_set(err, ERR_BAD_INPUT,
                          "%s: must be a DN, such as dc=example,dc=org", key);
}

static int check_user_filter(const struct record_row *p, struct err *err)
{
    const char *typed = record_row_text(p, PROVIDER_USER_FILTER);
    struct buf filter = {0};
    bool good;

    put_user_filter(&filter, p, "ann");
    good =
        typed[0] == '\0' || (typed[0] == '(' && strstr(typed, "%s") != NULL &&
                             ldap_link_is_filter((char *)filter.data));
    buf_free(&filter);
    return good ? 0
                : err_set(err, ERR_BAD_INPUT,
                          PROVIDER_USER_FILTER
                          ": must be a search filter with %%s for the login "
                          "name, such as (uid=%%s)");
}

int directory_check(const struct record_row *p, struct err *err)
{
    int rc = ldap_link_check_url(provider_url(p),
                                 record_row_has(p, PROVIDER_STARTTLS), err);

    if (rc != 0) {
        return err_wrap(err, rc, "url");
    }
    if (record_row_has(p, PROVIDER_BIND_DN) !=
        record_row_has(p, PROVIDER_SECRET)) {
        return err_set(err, ERR_BAD_INPUT,
                       "bind_dn and bind_password must be given together");
    }
    rc = check_dn(p, PROVIDER_BASE, true, err);
    if (rc == 0) {
        rc = check_dn(p, PROVIDER_GROUP_BASE, false, err);
    }
    return rc == 0 ? check_user_filter(p, err) : rc;
}

/* ---- connecting ---- */

static int bind_reader(struct directory *d, struct err *err)
{
    const char *dn = record_row_text(d->provider, PROVIDER_BIND_DN);
    int rc = ldap_link_bind(d->link, dn, d->password, err);

    return rc != ERR_DENIED
               ? rc
               : err_wrap(err, ERR_UNAVAILABLE,
                          "the directory refuses the bind DN or its password");
}

static void note_chains(void *arg, const char *dn, const char *const *values)
{
    (void)dn;
    (void)values;
    ((struct directory *)arg)->follows_chains = true;
}

static int look_for_chains(struct directory *d, struct err *err)
{
    int rc = ldap_link_search(d->link,
                              &(struct ldap_link_search){.base = "",
                                                         .base_only = true,
                                                         .filter = AD_FILTER,
                                                         .max = 1,
                                                         .found = note_chains,
                                                         .arg = d},
                              err);

    return rc == ERR_UNAVAILABLE ? rc : 0; /* it may hide its root entry */
}

static void report_outage(const struct record_row *p, const struct err *err)
{
    struct err why;

    err_set(&why, ERR_UNAVAILABLE, "%.64s: %s", provider_label(p), err->text);
    frontend_set_outage(p->stored.name, &why);
}

int directory_open(struct store *store, const struct record_row *p,
                   const atomic_bool *stop, struct directory **out,
                   struct err *err)
{
    struct directory *d = mem_alloc(sizeof *d);
    uint64_t timeout_ms = record_row_u64(p, PROVIDER_TIMEOUT);
    struct provider_ca ca;
    int rc = provider_ca_open(p, &ca, err);

    d->provider = p;
    if (rc == 0) {
        rc = provider_open_secret(store, p, d->password, err);
    }
    if (rc == 0) {
        rc = ldap_link_open(
            &(struct ldap_link_options){
                .url = provider_url(p),
                .starttls = record_row_has(p, PROVIDER_STARTTLS),
                .ca_file = ca.path,
                .ca_revokes = strstr(record_row_text(p, PROVIDER_CA),
                                     "-BEGIN X509 CRL-") != NULL,
                .timeout_ms =
                    timeout_ms > 0 ? timeout_ms : DIRECTORY_TIMEOUT_MS,
                .stop = stop},
            &d->link, err);
    }
    provider_ca_close(&ca);
    if (rc == 0) {
        rc = bind_reader(d, err);
    }
    if (rc == 0 && record_row_has(p, PROVIDER_NESTED)) {
        rc = look_for_chains(d, err);
    }
    if (rc != 0) {
        report_outage(p, err);
        directory_close(d);
        return rc;
    }
    frontend_set_outage(p->stored.name, NULL);
    *out = d;
    return 0;
}

void directory_close(struct directory *d)
{
    if (d != NULL) {
        ldap_link_close(d->link);
        mem_wipe(d, sizeof *d);
        free(d);
    }
}

/* ---- the person ---- */

enum { ACCOUNT_NAME, UID, CONTROL, EXPIRES, LOCK, LOCKED_SINCE, END };

#define PERSON_ATTRIBUTES                                                  \
    {                                                                      \
        [ACCOUNT_NAME] = "sAMAccountName", [UID] = "uid",                  \
        [CONTROL] = "userAccountControl", [EXPIRES] = "accountExpires",    \
        [LOCK] = "nsAccountLock", [LOCKED_SINCE] = "pwdAccountLockedTime", \
        [END] = "pwdEndTime"                                               \
    }

/* OpenLDAP marks an entry that an administrator has locked with a time on this
 * day, which has several spellings. */
#define LOCKED_FOR_EVER "00000101"

struct user_search {
    struct directory_person *who;
    char *uid; /* as the entry has it, because memberUid heeds case */
};

/* @when is a Generalized Time (RFC 4517), such as 20300601120000Z. It may lack
 * the seconds and the minutes, and may have a fraction and an offset. */
static bool has_passed(const char *when)
{
    char t[] = "00000000000000", text[TEXT_TIME_MAX];
    const size_t digits = strspn(when, "0123456789");
    const char *zone = when + strcspn(when, "Z+-");
    uint64_t ms;

    memcpy(t, when, digits < strlen(t) ? digits : strlen(t));
    snprintf(text, sizeof text, "%.4s-%.2s-%.2sT%.2s:%.2s:%.2s%.5s%s", t, t + 4,
             t + 6, t + 8, t + 10, t + 12, zone,
             strlen(zone) == strlen("+01") ? "00" : "");
    if (text_parse_rfc3339(text, &ms)) {
        return ms < clock_real_ms();
    }
    return digits >= strlen("YYYYMMDDHH") && strcmp(t, "1971") < 0;
}

static bool is_disabled(const char *const *values)
{
    uint64_t control = 0, expires = 0;

    return (values[CONTROL] != NULL && text_u64(values[CONTROL], &control) &&
            (control & AD_DISABLED) != 0) ||
           (values[EXPIRES] != NULL && text_u64(values[EXPIRES], &expires) &&
            expires != 0 &&
            expires / AD_TICKS_PER_MS < clock_real_ms() + AD_EPOCH_MS) ||
           (values[LOCK] != NULL && text_ieq(values[LOCK], "true")) ||
           (values[LOCKED_SINCE] != NULL &&
            text_starts(values[LOCKED_SINCE], LOCKED_FOR_EVER)) ||
           (values[END] != NULL && has_passed(values[END]));
}

static void take_user(void *arg, const char *dn, const char *const *values)
{
    struct user_search *s = arg;
    struct directory_person *who = s->who;
    const char *name =
        values[ACCOUNT_NAME] != NULL ? values[ACCOUNT_NAME] : values[UID];

    who->entry = mem_strdup(dn);
    who->dn = dn_canonical(dn);
    who->name = name != NULL ? dn_fold(name, strlen(name)) : NULL;
    if (who->name == NULL && who->dn != NULL) {
        who->name = mem_strdup(who->dn);
    }
    s->uid = values[UID] != NULL ? mem_strdup(values[UID]) : NULL;
    who->disabled = who->dn != NULL && is_disabled(values);
}

static int find_user(struct directory *d, const char *login,
                     struct user_search *s, struct err *err)
{
    struct buf filter = {0};
    int rc;

    put_user_filter(&filter, d->provider, login);
    rc = ldap_link_search(
        d->link,
        &(struct ldap_link_search){
            .base = record_row_text(d->provider, PROVIDER_BASE),
            .filter = (const char *)filter.data,
            .attributes = PERSON_ATTRIBUTES,
            .max = 1,
            .found = take_user,
            .arg = s},
        err);
    if (rc == ERR_LIMIT || (rc == 0 && s->who->dn == NULL)) {
        rc = err_set(err, ERR_NOT_FOUND, "%s entry matches %s",
                     rc == 0 ? "no" : "more than one", (char *)filter.data);
    } else if (rc == 0 && s->who->disabled) {
        rc = err_set(err, ERR_NOT_FOUND, "%s is disabled or has expired",
                     s->who->entry);
    }
    buf_free(&filter);
    return rc;
}

static void take_nothing(void *arg, const char *dn, const char *const *values)
{
    (void)arg;
    (void)dn;
    (void)values;
}

/* Policies and the audit log know a person by name, which need not be the login
 * that was typed. So nobody else may have that name. */
static int check_name(struct directory *d, const char *login, const char *name,
                      struct err *err)
{
    struct buf filter = {0};
    int rc;

    if (text_ieq(login, name)) {
        return 0;
    }
    buf_str(&filter, "(|");
    put_test(&filter, "sAMAccountName", name);
    put_test(&filter, "uid", name);
    buf_str(&filter, ")");
    rc = ldap_link_search(
        d->link,
        &(struct ldap_link_search){
            .base = record_row_text(d->provider, PROVIDER_BASE),
            .filter = (const char *)filter.data,
            .max = 1,
            .found = take_nothing},
        err);
    buf_free(&filter);
    return rc == ERR_LIMIT
               ? err_set(err, ERR_NOT_FOUND,
                         "more than one entry has the name %.128s", name)
               : rc;
}

/* ---- groups ---- */

struct group_search {
    struct directory_person *who;
    char *entries[DIRECTORY_GROUPS_MAX]; /* as the directory spells them */
};

static void take_group(void *arg, const char *dn, const char *const *values)
{
    struct group_search *s = arg;
    struct directory_person *who = s->who;
    char *group = dn_canonical(dn);

    (void)values;
    /* Groups may form a circle. */
    if (group == NULL || names_include(who->groups, who->group_count, group)) {
        free(group);
    } else if (who->group_count == DIRECTORY_GROUPS_MAX) {
        who->groups_cut = true;
        free(group);
    } else {
        s->entries[who->group_count] = mem_strdup(dn);
        who->groups[who->group_count++] = group;
    }
}

/* Searches for the groups that match any of @tests, and frees that. */
static int search_groups(struct directory *d, struct group_search *s,
                         struct buf *tests, struct err *err)
{
    const struct record_row *p = d->provider;
    char *filter = mem_printf("(|%s)", (const char *)tests->data);
    int rc = ldap_link_search(
        d->link,
        &(struct ldap_link_search){
            .base = record_row_text(p, record_row_has(p, PROVIDER_GROUP_BASE)
                                           ? PROVIDER_GROUP_BASE
                                           : PROVIDER_BASE),
            .filter = filter,
            .max = DIRECTORY_GROUPS_MAX,
            .found = take_group,
            .arg = s},
        err);

    free(filter);
    buf_free(tests);
    if (rc == ERR_LIMIT) {
        s->who->groups_cut = true;
        return 0;
    }
    return rc == 0 ? 0 : ERR_UNAVAILABLE;
}

static void put_member(struct buf *tests, const char *dn)
{
    put_test(tests, "member", dn);
    put_test(tests, "uniqueMember", dn);
}

static int walk_up(struct directory *d, struct group_search *s, struct err *err)
{
    size_t next = 0;
    int rc = 0;

    for (int level = 1; level < DIRECTORY_LEVELS_MAX; level++) {
        size_t end = s->who->group_count;
        while (rc == 0 && next < end && !s->who->groups_cut) {
            struct buf tests = {0};
            for (int i = 0; i < GROUPS_AT_ONCE && next < end; i++) {
                put_member(&tests, s->entries[next++]);
            }
            rc = search_groups(d, s, &tests, err);
        }
    }
    return rc;
}

static int find_groups(struct directory *d, const struct user_search *user,
                       struct err *err)
{
    struct directory_person *who = user->who;
    struct group_search *s = mem_alloc(sizeof *s);
    struct buf tests = {0};
    int rc;

    s->who = who;
    who->groups = mem_calloc(DIRECTORY_GROUPS_MAX, sizeof *who->groups);
    if (d->follows_chains) {
        put_test(&tests, AD_IN_CHAIN, who->entry);
    } else {
        put_member(&tests, who->entry);
    }
    if (user->uid != NULL) {
        put_test(&tests, "memberUid", user->uid);
    }
    rc = search_groups(d, s, &tests, err);
    if (rc == 0 && !d->follows_chains &&
        record_row_has(d->provider, PROVIDER_NESTED)) {
        rc = walk_up(d, s, err);
    }
    names_free_each(s->entries, who->group_count);
    free(s);
    return rc;
}

/* ---- both ---- */

int directory_find(struct directory *d, const char *login, const char *password,
                   struct directory_person *out, struct err *err)
{
    struct user_search user = {.who = out};
    int rc;

    *out = (struct directory_person){.dn = NULL};
    ldap_link_renew(d->link);
    rc = find_user(d, login, &user, err);
    if (rc == 0) {
        rc = check_name(d, login, out->name, err);
    }
    if (rc == 0 && password != NULL) {
        rc = ldap_link_bind(d->link, out->entry, password, err);
        if (rc == 0) {
            rc = bind_reader(d, err);
        }
    }
    if (rc == 0) {
        rc = find_groups(d, &user, err);
    }
    free(user.uid);
    return rc;
}

enum entry_state {
    ENTRY_UNKNOWN, /* the search failed, or the reader may not see the entry */
    ENTRY_ABSENT,  /* or hidden so well that the directory denies it */
    ENTRY_ENABLED,
    ENTRY_DISABLED,
};

static void take_state(void *state, const char *dn, const char *const *values)
{
    (void)dn;
    *(enum entry_state *)state =
        is_disabled(values) ? ENTRY_DISABLED : ENTRY_ENABLED;
}

static enum entry_state read_state(struct directory *d, const char *dn)
{
    enum entry_state state = ENTRY_UNKNOWN;
    int rc = ldap_link_search(
        d->link,
        &(struct ldap_link_search){.base = dn,
                                   .base_only = true,
                                   .filter = "(objectClass=*)",
                                   .attributes = PERSON_ATTRIBUTES,
                                   .max = 1,
                                   .found = take_state,
                                   .arg = &state},
        NULL);

    return rc == ERR_NOT_FOUND ? ENTRY_ABSENT : state;
}

bool directory_has_dropped(struct directory *d, const char *dn,
                           const char *entry)
{
    /* In a canonical DN, every comma separates two parts. */
    const char *comma = strchr(dn, ',');
    const enum entry_state state = read_state(d, entry);

    if (state != ENTRY_ABSENT) {
        return state == ENTRY_DISABLED;
    }
    return comma != NULL && read_state(d, comma + 1) == ENTRY_ENABLED;
}

int directory_fit(const struct record_row *p,
                  const struct directory_person *who, struct buf *grant,
                  struct err *err)
{
    struct provider_rule rule;
    size_t at = 0;

    while (provider_next_rule(&p->record, &at, &rule)) {
        bool of_group = strcmp(rule.claim, "group") == 0;
        char *dn;
        if (of_group && who->groups_cut) {
            return err_set(
                err, ERR_DENIED,
                "%.128s is in so many groups that the directory did not list "
                "them all, so the sign-in rules for groups cannot be checked",
                who->name);
        }
        dn = dn_canonical(rule.value);
        if (dn != NULL &&
            (of_group ? names_include(who->groups, who->group_count, dn)
                      : strcmp(who->dn, dn) == 0)) {
            provider_list_add(grant, rule.id);
        }
        free(dn);
    }
    return 0;
}
