#include "policy/holder.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "policy/iam_record.h"
#include "policy/narrow.h"

/* One state of a holder. */
struct side {
    struct holder holder;
    const struct holder_state *state;
    bool is_record;
    struct iam_record record;
    struct buf own; /* the set of the policies that only this side has */
};

static void side_open(struct side *s, struct holder h,
                      const struct holder_state *state)
{
    *s = (struct side){.holder = h, .state = state};
    s->is_record = iam_record_try(h.text, strlen(h.text), &s->record);
}

static void side_close(struct side *s)
{
    iam_record_free(&s->record);
    buf_free(&s->own);
}

/* Returns the record of the customer managed policy @arn, or "". */
static const char *find_attached(const struct side *s, const char *arn)
{
    char *row = iam_policy_row(s->holder.name, arn);
    const struct holder policy = s->state->find(s->state->arg, row, false);

    free(row);
    return policy.name != NULL && !iam_is_of_aws(arn) ? policy.text : "";
}

/* Returns false if the policy's document is not known. */
static bool add_attached(struct side *s, const char *arn)
{
    const char *text = find_attached(s, arn),
               *document = iam_managed_policy(arn);
    struct iam_record policy;
    bool is_known;

    if (iam_record_try(text, strlen(text), &policy)) {
        document = iam_record_document(&policy);
    }
    is_known = document != NULL;
    if (is_known) {
        narrow_add(&s->own, document);
    }
    iam_record_free(&policy);
    return is_known;
}

/* Adds the inline policies that are not among @others. */
static void add_inline(struct side *s, const struct iam_list *others)
{
    const struct iam_list *policies = &s->record.policies;

    for (size_t i = 0; i < policies->count; i++) {
        if (!iam_list_has(others, &policies->entries[i])) {
            narrow_add(&s->own, policies->entries[i].text);
        }
    }
}

/* Adds the attached policies that are not among @others. Returns false if one
 * of them is not known. */
static bool add_attachments(struct side *s, const struct iam_list *others)
{
    const struct iam_list *attached = &s->record.attached;

    for (size_t i = 0; i < attached->count; i++) {
        if (!iam_list_has(others, &attached->entries[i]) &&
            !add_attached(s, attached->entries[i].name)) {
            return false;
        }
    }
    return true;
}

bool holder_shuts_out(const struct iam_record *group)
{
    const char *mark = iam_list_find(&group->about, IAM_DISABLED);

    return mark != NULL && strcmp(mark, HOLDER_BY_IMPORT) != 0;
}

bool holder_may_deny(struct holder h, const struct holder_state *state)
{
    static const struct iam_list none;
    struct side s;
    bool may_deny;

    side_open(&s, h, state);
    if (!s.is_record && h.text[0] != '\0') {
        narrow_add(&s.own, h.text);
    }
    add_inline(&s, &none);
    /* An attached policy that is missing denies everything. */
    may_deny = !add_attachments(&s, &none) || narrow_may_deny(&s.own);
    side_close(&s);
    return may_deny;
}

/* A detached policy must be unchanged, or attaching it again could give rights
 * that the holder never had. */
static bool detached_are_unchanged(const struct side *then,
                                   const struct side *now)
{
    const struct iam_list *attached = &then->record.attached;

    for (size_t i = 0; i < attached->count; i++) {
        const char *arn = attached->entries[i].name;
        if (!iam_list_has(&now->record.attached, &attached->entries[i]) &&
            strcmp(find_attached(then, arn), find_attached(now, arn)) != 0) {
            return false;
        }
    }
    return true;
}

/* These three collect what each side has of its own. They return false if the
 * sides differ in more than can be compared. */
static bool collect_of_entity(struct side *then, struct side *now)
{
    const struct iam_record *old = &then->record, *new = &now->record;

    add_inline(then, &new->policies);
    add_inline(now, &old->policies);
    return detached_are_unchanged(then, now) &&
           add_attachments(then, &new->attached) &&
           add_attachments(now, &old->attached) &&
           iam_list_has_all(&old->inactive, &new->inactive) &&
           iam_list_has_all(&old->about, &new->about) &&
           iam_list_has_all(&new->about, &old->about);
}

static bool collect_documents(struct side *then, const char *old,
                              struct side *now, const char *new)
{
    /* An account without a policy has an owner's rights. */
    if (old == NULL || new == NULL || old[0] == '\0' || strcmp(old, new) == 0) {
        return false;
    }
    narrow_add(&then->own, old);
    if (new[0] != '\0') {
        narrow_add(&now->own, new);
    }
    return true;
}

static bool collect(struct side *then, struct side *now)
{
    if (!then->is_record) {
        return collect_documents(then, then->holder.text, now,
                                 now->holder.text);
    }
    if (!now->is_record || strcmp(then->record.path, now->record.path) != 0) {
        return false;
    }
    if (strstr(then->holder.name, "/" IAM_POLICY) == NULL) {
        return collect_of_entity(then, now);
    }
    return collect_documents(then, iam_record_document(&then->record), now,
                             iam_record_document(&now->record));
}

bool holder_only_grows(struct holder earlier, const struct holder_state *then,
                       struct holder later, const struct holder_state *now,
                       bool is_unrestricted)
{
    struct side old, new;
    bool grows;

    side_open(&old, earlier, then);
    side_open(&new, later, now);
    grows = collect(&old, &new) &&
            (is_unrestricted || narrow_is_within(&old.own, &new.own));
    side_close(&old);
    side_close(&new);
    return grows;
}
