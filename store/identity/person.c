#include "store/identity/person.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/units.h"
#include "meta/command/revision.h"
#include "policy/iam.h"
#include "store/identity/access.h"
#include "store/identity/person_keys.h"
#include "store/identity/ready_policies.h"
#include "store/store.h"

#define NAME_PREFIX "/person:"
#define NAME_HASH 16 /* hex digits that keep shortened names apart */

_Static_assert(SESSION_PERSON_ID == RECORD_ROW_HASH, "a person is a hash");

/* ---- policies ---- */

static int managed_policy(const struct store *store, const char *name,
                          char **out, struct err *err)
{
    char *row_name = mem_printf("/" IAM_POLICY "%s", name);
    struct record_row row;
    int rc = record_row_read(store, row_name, true, &row, err);
    const char *text = rc == 0 ? iam_record_document(&row.record) : NULL;

    if (text != NULL) {
        *out = mem_strdup(text);
    }
    record_row_free(&row);
    free(row_name);
    return rc == 0 && text == NULL ? ERR_NOT_FOUND : rc;
}

int person_policy(const struct store *store, const char *name, char **out,
                  struct err *err)
{
    int rc = managed_policy(store, name, out, err);
    const char *text;

    if (rc != ERR_NOT_FOUND) {
        return rc;
    }
    text = ready_policies_built_in_as(server_is_minio(store->options), name);
    if (text == NULL) {
        return err_set(err, ERR_NOT_FOUND, "there is no policy %.128s", name);
    }
    *out = mem_strdup(text);
    return 0;
}

static bool has_deny(const char *document)
{
    struct json_tree *tree = json_tree_of(document);
    const struct json_node *all = json_at(json_tree_root(tree), "Statement");
    bool found = all == nullptr; /* what cannot be read may deny */

    for (const struct json_node *n = found ? nullptr : json_tree_first(all);
         n != nullptr && !found; n = json_tree_next(all, n)) {
        found = json_is_text(n, "Effect", "Deny");
    }
    json_tree_free(tree);
    return found;
}

int person_policies_deny(const struct store *store, const char *names,
                         bool *out, struct err *err)
{
    bool found = false;

    for (char *name; (name = provider_list_next(&names)) != nullptr;) {
        char *document = nullptr;
        int rc = person_policy(store, name, &document, err);
        free(name);
        if (rc != 0) {
            return rc;
        }
        found = found || has_deny(document);
        free(document);
    }
    *out = found;
    return 0;
}

/* A policy that is gone is an error, because it may have denied something. */
static int compile(const struct store *store, const char *names,
                   struct iam_policy **out, struct err *err)
{
    struct iam_text texts[IAM_TEXTS_MAX];
    size_t count = 0;
    char *name;
    int rc = 0;

    while (rc == 0 && (name = provider_list_next(&names)) != NULL) {
        char *text = NULL;
        rc = count == IAM_TEXTS_MAX
                 ? err_set(err, ERR_NOT_FOUND,
                           "the sign-in rules grant more than %d policies",
                           IAM_TEXTS_MAX)
                 : person_policy(store, name, &text, err);
        if (rc == 0) {
            texts[count++] = (struct iam_text){text, strlen(text), name};
        } else {
            free(name);
        }
    }
    if (rc == 0 && count == 0) {
        rc = err_set(err, ERR_NOT_FOUND,
                     "none of the provider's sign-in rules grants this person "
                     "a policy any more");
    }
    if (rc == 0 && iam_read_all(IAM_IDENTITY, NULL, texts, count, out, err)) {
        rc = ERR_NOT_FOUND;
    }
    for (size_t i = 0; i < count; i++) {
        free((void *)texts[i].p);
        free((void *)texts[i].name);
    }
    return rc;
}

/* ---- who it is ---- */

bool person_is(const struct access_user *u)
{
    return text_starts(u->name, NAME_PREFIX);
}

/* A name that is too long or has a control character is cut, and ends in a part
 * of the person's hash. */
static void write_name(const char *label, const char *login,
                       struct session_claims *c)
{
    char *name = mem_printf(NAME_PREFIX "%s:%s", label, login);
    size_t len = 0;

    while ((uint8_t)name[len] >= ' ' && name[len] != 0x7f) {
        len++;
    }
    if (len < sizeof c->user && name[len] == '\0') {
        memcpy(c->user, name, len + 1);
    } else {
        if (len > sizeof c->user - NAME_HASH - 2) {
            len = sizeof c->user - NAME_HASH - 2;
        }
        while (((uint8_t)name[len] & 0xc0) == 0x80) { /* inside a character */
            len--;
        }
        memcpy(c->user, name, len);
        c->user[len] = '~';
        memcpy(c->user + len + 1, c->grant.person, NAME_HASH);
        c->user[len + 1 + NAME_HASH] = '\0';
    }
    free(name);
}

const char *person_login_in(const struct record_row *p, const char *name)
{
    char *start = mem_printf(NAME_PREFIX "%s:", provider_label(p));
    const char *login = text_starts(name, start) ? name + strlen(start) : name;

    free(start);
    return login[0] != '\0' ? login : name;
}

int person_claims(const struct record_row *p, const char *subject,
                  const char *login, const char *grant,
                  struct session_claims *out, struct err *err)
{
    struct session_grant *g = &out->grant;

    if (grant == NULL || grant[0] == '\0') {
        return err_set(err, ERR_DENIED,
                       "the provider %.64s has no sign-in rule that grants a "
                       "policy to %.128s",
                       provider_label(p), login);
    }
    if (strlen(grant) >= sizeof g->items) {
        return err_set(err, ERR_DENIED,
                       "too many rules and policies apply to %.128s: their "
                       "names exceed %zu bytes",
                       login, sizeof g->items - 1);
    }
    out->kind = SESSION_PERSON;
    strcpy(g->items, grant);
    strcpy(g->provider, p->stored.name);
    record_row_hash(p->stored.name, subject, g->person);
    write_name(provider_label(p), login, out);
    return 0;
}

static void id_of(const struct record_row *p, const struct session_claims *c,
                  char out[RECORD_ROW_HASH + 1])
{
    record_row_hash(p->record.id, c->grant.person, out);
}

struct access_user *person_with_policy(const struct store *store,
                                       const struct record_row *p,
                                       const struct session_claims *c,
                                       struct iam_policy *policy)
{
    struct access_user *u = mem_alloc(sizeof *u), *root;

    atomic_store(&u->counted.refs, 1);
    u->member = true;
    u->policy = policy;
    u->secret_key = mem_strdup("");
    strcpy(u->name, c->user);
    u->short_name =
        u->name + (text_starts(u->name, NAME_PREFIX) ? strlen(NAME_PREFIX) : 0);
    id_of(p, c, u->id);
    root = access_root(store);
    strcpy(u->owner, root->owner);
    strcpy(u->canonical_id, root->canonical_id);
    strcpy(u->account, root->account);
    snprintf(u->arn, sizeof u->arn, "arn:aws:sts::%s:federated-user/%s",
             root->account, c->user + (u->short_name - u->name));
    access_user_free(root);
    return u;
}

int person_user(const struct store *store, const struct record_row *p,
                const struct session_claims *c, struct access_user **out,
                struct err *err)
{
    struct iam_policy *policy = NULL;
    struct buf names = {0};
    int rc;

    provider_policies(p, c->grant.items, &names);
    rc = compile(store, (const char *)names.data, &policy, err);
    buf_free(&names);
    if (rc == 0) {
        *out = person_with_policy(store, p, c, policy);
    }
    return rc;
}

int person_by_record(const struct store *store, const struct record_row *p,
                     const struct session_claims *c, struct access_user **out,
                     struct err *err)
{
    struct session_claims now = *c;
    int rc = person_keys_take_grant(store, p, &now, err);

    return rc != 0 ? rc : person_user(store, p, &now, out, err);
}

/* ---- people of a directory ---- */

static int read_person(const struct store *store, const struct record_row *p,
                       const struct session_claims *c, bool local,
                       struct record_row *out, struct err *err)
{
    char name[sizeof PERSON_ROWS + RECORD_ROW_HASH] = PERSON_ROWS;
    int rc;

    id_of(p, c, name + strlen(PERSON_ROWS));
    rc = record_row_read(store, name, local, out, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* This server may not yet have the row that another wrote at the sign-in. */
static int check_generation(const struct store *store,
                            const struct record_row *p,
                            const struct session_claims *c, uint64_t now_ms,
                            bool *lasting, struct err *err)
{
    struct record_row person;
    int rc = read_person(store, p, c, true, &person, err);
    uint64_t generation = record_row_u64(&person, PERSON_GENERATION);

    record_row_free(&person);
    *lasting = generation >= c->grant.generation;
    if (rc == 0 && (*lasting ? generation > c->grant.generation
                             : now_ms > c->made_ms + PERSON_UNCONFIRMED_MS)) {
        rc = err_set(err, ERR_NOT_FOUND,
                     "this person's access could not be reconfirmed with the "
                     "directory service");
    }
    return rc;
}

int person_of_session(const struct store *store, const struct session_claims *c,
                      uint64_t now_ms, struct access_user **out, bool *lasting,
                      struct err *err)
{
    struct record_row p;
    int rc = record_row_read(store, c->grant.provider, true, &p, err);

    *lasting = true;
    if (rc == 0 && provider_is_directory(&p)) {
        rc = check_generation(store, &p, c, now_ms, lasting, err);
    }
    if (rc == 0) {
        rc = person_by_record(store, &p, c, out, err);
    }
    record_row_free(&p);
    return rc;
}

bool person_revise(const struct record_row *p, struct record_row *person,
                   const char *grant)
{
    struct provider_rule rule;
    size_t at = 0;

    while (provider_next_rule(&p->record, &at, &rule)) {
        if (provider_list_has(record_row_text(person, PERSON_GRANT), rule.id) &&
            !provider_list_has(grant, rule.id)) {
            record_row_set_u64(person, PERSON_GENERATION,
                               record_row_u64(person, PERSON_GENERATION) + 1);
            record_row_set(person, PERSON_GRANT, "");
            return true;
        }
    }
    return false;
}

/* Returns false if @person covers the session already. The row lasts until a
 * full hour, so that most sign-ins write nothing. */
static bool add_session(const struct record_row *p, struct record_row *person,
                        const char *login, const struct session_claims *c)
{
    bool changed = person_revise(p, person, c->grant.items);
    struct buf grant = {0};

    buf_str(&grant, record_row_text(person, PERSON_GRANT));
    provider_list_add_all(&grant, c->grant.items);
    changed = changed ||
              grant.len != strlen(record_row_text(person, PERSON_GRANT)) ||
              strcmp(record_row_text(person, PERSON_LOGIN), login) != 0;
    record_row_set(person, PERSON_GRANT, (const char *)grant.data);
    record_row_set(person, PERSON_LOGIN, login);
    buf_free(&grant);
    if (record_row_u64(person, PERSON_UNTIL) < c->expires_ms) {
        record_row_set_u64(person, PERSON_UNTIL,
                           (c->expires_ms / HOUR_MS + 1) * HOUR_MS);
        changed = true;
    }
    return changed;
}

static int record_once(struct store *store, const struct record_row *p,
                       const char *dn, const char *login,
                       struct session_claims *c, struct err *err)
{
    struct record_row person;
    int rc = read_person(store, p, c, false, &person, err);

    if (person.stored.policy == NULL) {
        /* The time is above the generation of any row that was removed. */
        record_row_set_u64(&person, PERSON_GENERATION, c->made_ms);
        record_row_set(&person, PERSON_DIRECTORY, p->record.id);
        record_row_set(&person, PERSON_DN, dn);
    }
    if (rc == 0 && add_session(p, &person, login, c)) {
        rc = record_row_store(store, &person, c->made_ms, err);
    }
    c->grant.generation = record_row_u64(&person, PERSON_GENERATION);
    record_row_free(&person);
    return rc;
}

int person_record(struct store *store, const struct record_row *p,
                  const char *dn, const char *login, struct session_claims *c,
                  struct err *err)
{
    int rc = 0;

    for (unsigned i = 0;
         revision_retry_if(i, record_row_is_conflict(rc), &rc, err); i++) {
        rc = record_once(store, p, dn, login, c, err);
    }
    return rc;
}
