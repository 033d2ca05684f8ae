#include "policy/provider_narrow.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "policy/iam_record.h"
#include "policy/provider_record.h"

#define POLICY_ROWS "/" IAM_POLICY

struct merge {
    const struct rule_policies *policies;
    provider_needs_f *needs;
    void *arg;
};

/* ---- policies ---- */

/* What a name in a rule means in one state. A managed policy hides the built-in
 * policy of the same name. */
struct named {
    const char *document;     /* NULL if there is no such policy */
    const char *row;          /* NULL unless the policy is managed */
    struct iam_record record; /* empty unless the policy is managed */
};

static void look_up(const struct merge *m, const struct holder_state *state,
                    const char *name, struct named *out)
{
    char *row = mem_printf(POLICY_ROWS "%s", name);
    const struct holder managed = state->find(state->arg, row, true);

    free(row);
    *out = (struct named){.row = managed.name};
    if (managed.name == NULL) {
        out->document = m->policies->built_in(name);
        return;
    }
    iam_record_try(managed.text, strlen(managed.text), &out->record);
    out->document = iam_record_document(&out->record);
}

/* Returns true for the same policy, even if it was edited. */
static bool is_same_policy(const struct named *a, const struct named *b)
{
    return a->document != NULL && b->document != NULL &&
           (a->row == NULL) == (b->row == NULL) &&
           strcmp(a->record.id, b->record.id) == 0;
}

/* Writes the record of a managed policy with this @document, and names it in
 * the list @names. */
static void add_new_policy(const struct merge *m, const struct buf *document,
                           struct buf *names)
{
    const unsigned sum = crc32c(0, document->data, document->len);
    char *row = mem_printf(POLICY_ROWS "restored-%zu-%08x", document->len, sum);
    struct iam_record record = {.path = "/"};
    struct buf text = {0};

    snprintf(record.id, sizeof record.id, "ANPA%09zu%08X", document->len, sum);
    iam_list_put(&record.policies, "v1", (const char *)document->data);
    iam_list_put(&record.about, IAM_DEFAULT, "v1");
    iam_list_put(&record.about, IAM_NEWEST, "1");
    iam_list_put(&record.about, "v1", "0");
    iam_record_write(&record, &text);
    m->needs(m->arg, row, (const char *)text.data);
    provider_list_add(names, row + strlen(POLICY_ROWS));
    iam_record_free(&record);
    buf_free(&text);
    free(row);
}

/* ---- one rule ---- */

/* One state of a rule. */
struct side {
    const struct holder_state *state;
    const char *names;
    /* Two sets: all its policies, and those that cannot stay whole. */
    struct buf whole, rest;
};

static struct side open_side(const struct merge *m,
                             const struct holder_state *state,
                             const struct provider_rule *rule)
{
    struct side s = {.state = state,
                     .names = rule != NULL ? rule->policies : ""};
    const char *list = s.names;

    for (char *name; (name = provider_list_next(&list)) != NULL; free(name)) {
        struct named policy;
        look_up(m, state, name, &policy);
        if (policy.document != NULL) {
            narrow_add(&s.whole, policy.document);
        }
        iam_record_free(&policy.record);
    }
    return s;
}

enum fate {
    DROPPED, /* the restored rule has nothing of the policy */
    NAMED,   /* the restored rule names the policy */
    COPIED,  /* it does too, and the policy comes from the later state */
    MERGED,  /* the policy's statements are compared with the other side's */
};

/* Decides about the @policy that @name means in @own. The same name means @twin
 * in the state of @other. */
static enum fate fate_of(const struct merge *m, const struct side *own,
                         const struct side *other, const char *name,
                         const struct named *policy, const struct named *twin)
{
    const bool is_later = own->state == &m->policies->now;
    const bool is_in_both = provider_list_has(other->names, name);

    /* A missing policy denies everything. */
    if (policy->document == NULL) {
        return is_later || is_in_both ? NAMED : DROPPED;
    }
    if (is_in_both && twin->document == NULL) {
        return NAMED;
    }
    /* An edit of the policy is decided with the policy (holder.h). */
    if (is_in_both && is_same_policy(policy, twin)) {
        return NAMED;
    }
    if (!narrow_allows_no_more(policy->document, &other->whole)) {
        return MERGED;
    }
    if (twin->document == NULL) {
        return is_later ? COPIED : MERGED;
    }
    /* The name of an edited or replaced policy would mean something else. */
    return is_same_policy(policy, twin) &&
                   strcmp(policy->document, twin->document) == 0
               ? NAMED
               : MERGED;
}

/* Adds the policies of @own that stay whole to @names, and the others to its
 * rest. */
static void sort_policies(const struct merge *m, struct side *own,
                          const struct side *other, struct buf *names)
{
    const char *list = own->names;

    for (char *name; (name = provider_list_next(&list)) != NULL; free(name)) {
        struct named policy, twin;
        enum fate fate;
        look_up(m, own->state, name, &policy);
        look_up(m, other->state, name, &twin);
        fate = fate_of(m, own, other, name, &policy, &twin);
        if (fate == COPIED) {
            m->needs(m->arg, policy.row, NULL);
        }
        if (fate == NAMED || fate == COPIED) {
            provider_list_add(names, name);
        } else if (fate == MERGED) {
            narrow_add(&own->rest, policy.document);
        }
        iam_record_free(&policy.record);
        iam_record_free(&twin.record);
    }
}

/* Adds to @out what is left of a rule. One of @then and @now may be NULL.
 * Returns false if @out is full. */
static bool merge_rule(const struct merge *m, const struct provider_rule *then,
                       const struct provider_rule *now, struct iam_record *out)
{
    const struct provider_rule *latest = now != NULL ? now : then;
    struct side old = open_side(m, &m->policies->then, then);
    struct side new = open_side(m, &m->policies->now, now);
    struct buf names = {0}, shared = {0};
    bool fits;

    sort_policies(m, &old, &new, &names);
    sort_policies(m, &new, &old, &names);
    narrow_identity_policies(&old.rest, &new.rest, &shared);
    if (shared.len > 0) {
        add_new_policy(m, &shared, &names);
    }
    fits = names.len == 0 || provider_put_rule(out, latest->match, latest->id,
                                               (const char *)names.data);
    buf_free(&shared);
    buf_free(&names);
    buf_free(&old.whole);
    buf_free(&old.rest);
    buf_free(&new.whole);
    buf_free(&new.rest);
    return fits;
}

/* ---- the record ---- */

static bool admits(const char *setting)
{
    return text_starts(setting, WEB_CLIENT) ||
           strcmp(setting, PROVIDER_KEYS) == 0 ||
           strcmp(setting, PROVIDER_POLICY_CLAIM) == 0 ||
           strcmp(setting, PROVIDER_NESTED) == 0;
}

/* Fills the list "about" of @out. Returns false if it has too little room. */
static bool merge_settings(const struct merge *m, const struct iam_record *then,
                           const struct iam_record *now, struct iam_record *out)
{
    struct provider_rule old, new;
    bool fits = true;

    for (size_t i = 0; i < then->about.count; i++) {
        const struct iam_entry *e = &then->about.entries[i];
        if (provider_read_rule(e, &old)) {
            const bool is_left = provider_find_rule(now, old.match, &new);
            fits &= merge_rule(m, &old, is_left ? &new : NULL, out);
        } else if (!admits(e->name) || iam_list_has(&now->about, e)) {
            fits &= iam_list_put(&out->about, e->name, e->text);
        }
    }
    for (size_t at = 0; provider_next_rule(now, &at, &new);) {
        if (!provider_find_rule(then, new.match, &old)) {
            fits &= merge_rule(m, NULL, &new, out);
        }
    }
    return fits;
}

void provider_narrow(const struct rule_policies *policies,
                     const struct narrow_values *v, struct buf *out,
                     provider_needs_f *needs, void *arg)
{
    const struct merge m = {policies, needs, arg};
    struct iam_record then, now, both;
    bool stays = iam_record_try(v->then.p, v->then.len, &then);

    stays &= iam_record_try(v->now.p, v->now.len, &now);
    both = then; /* It borrows all lists but the one that is merged. */
    both.about = (struct iam_list){.count = 0};
    /* Leaving out a rule could grant, so a provider that is too long goes. */
    if (stays && strcmp(then.id, now.id) == 0 &&
        merge_settings(&m, &then, &now, &both)) {
        if (both.about.count == then.about.count &&
            iam_list_has_all(&both.about, &then.about)) {
            buf_append(out, v->then.p, v->then.len);
        } else {
            iam_record_write(&both, out);
        }
    }
    iam_list_free(&both.about);
    iam_record_free(&then);
    iam_record_free(&now);
}
