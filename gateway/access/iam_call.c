#include "gateway/access/iam_call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_context.h"
#include "gateway/http/request.h"
#include "meta/tables/users/meta_group.h"
#include "policy/decision.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/identity/person.h"
#include "store/store.h"

#define PAGE 100
#define PAGE_MAX 1000

_Static_assert(ACCESS_ARN_MAX <= IAM_MARKER_SIZE,
               "a cut marker repeats a page");

/* ---- kinds ---- */

#define OF_USERS                                                         \
    meta_user_get, meta_users_in, COMMAND_USER_PUT, COMMAND_USER_RENAME, \
        COMMAND_USER_REMOVE

const struct iam_sort iam_users = {
    "User",   "user", "Users", "UserName",      "NewUserName",
    "UserId", "AIDA", "",      ACCESS_NAME_MAX, OF_USERS};
const struct iam_sort iam_roles = {
    "Role",   "role", "Roles",  "RoleName",      "",
    "RoleId", "AROA", IAM_ROLE, ACCESS_NAME_MAX, OF_USERS};
const struct iam_sort iam_policies = {
    "Policy",   "policy", "Policies", "PolicyName",        "",
    "PolicyId", "ANPA",   IAM_POLICY, IAM_POLICY_NAME_MAX, OF_USERS};
const struct iam_sort iam_providers = {"OpenIDConnectProvider",
                                       "oidc-provider",
                                       "Providers",
                                       "OpenIDConnectProviderArn",
                                       "",
                                       "",
                                       "OIDC",
                                       IAM_PROVIDER,
                                       255,
                                       OF_USERS};
const struct iam_sort iam_groups = {"Group",
                                    "group",
                                    "Groups",
                                    "GroupName",
                                    "NewGroupName",
                                    "GroupId",
                                    "AGPA",
                                    "",
                                    ACCESS_GROUP_MAX,
                                    meta_group_get,
                                    meta_groups_in,
                                    COMMAND_GROUP_PUT,
                                    COMMAND_GROUP_RENAME,
                                    COMMAND_GROUP_REMOVE};

const struct iam_sort *iam_call_sort(const char *action)
{
    static const struct iam_sort *const kinds[] = {&iam_roles, &iam_groups};
    const char *last = strstr(action, iam_users.name);
    const struct iam_sort *found =
        last == NULL && strstr(action, "Polic") != NULL ? &iam_policies
                                                        : &iam_users;

    if (strstr(action, iam_providers.name) != NULL) {
        return &iam_providers;
    }
    for (size_t i = 0; i < 2; i++) {
        const char *at = strstr(action, kinds[i]->name);
        if (at != NULL && (last == NULL || at > last)) {
            last = at;
            found = kinds[i];
        }
    }
    return found;
}

/* ---- fields ---- */

const char *iam_call_arg(const struct iam_call *c, const char *name)
{
    const char *value = query_form_value(&c->form, name);

    return value != NULL ? value : "";
}

static const char *arg_or(const struct iam_call *c, const char *field,
                          const char *otherwise)
{
    const char *value = iam_call_arg(c, field);

    return value[0] != '\0' ? value : otherwise;
}

/* A refusal spells the end of @arn as @asked, because the stored spelling would
 * tell that the name exists. */
static bool require(struct iam_call *c, struct access_keys *keys,
                    const char *action, const char *arn, const char *asked)
{
    struct access_question q = {
        .kind = DECISION_ACCOUNT, .arn = arn, .keys = keys};

    q.action.name = action;
    if (s3_judge(c->r, &q).allow) {
        return true;
    }
    return reply_refuse(c->r, S3_AccessDenied,
                        "User %.128s is not authorized to perform %s on %.*s%s",
                        c->r->user->arn, action,
                        (int)(strlen(arn) - strlen(asked)), arn, asked);
}

static bool require_all(struct iam_call *c, const char *action,
                        const char *resource)
{
    const char *account = c->of_aws ? "aws" : c->r->user->account;
    const char *path =
        arg_or(c, "Path", c->record.path[0] != '\0' ? c->record.path : "/");
    char arn[ACCESS_ARN_MAX], tagging[64];
    struct access_keys keys = {.count = 0};
    struct iam_tags tags;
    bool creates = c->action->run == iam_create, good;

    iam_read_tags(c, &tags);
    iam_add_record_keys(&keys, &c->record.about);
    for (size_t i = 0; i < tags.count; i++) {
        iam_add_key(&keys, "aws:RequestTag/", tags.keys[i], tags.values[i]);
        iam_add_tag_keys(&keys, tags.keys[i], creates ? tags.values[i] : NULL);
    }
    keys.keys[keys.count++] =
        (struct iam_key){mem_strdup("aws:tagkeys"), tags.keys, tags.count};
    iam_add_key(&keys, "iam:PolicyARN", "", arg_or(c, "PolicyArn", NULL));
    access_arn(account, c->kind->type, path, c->name, arn);
    good =
        require(c, &keys, action, resource != NULL ? resource : arn, c->asked);
    /* Another spelling must not get around a condition that guards a tag. */
    if (good && iam_respell_tags(c, &tags)) {
        good = require(c, &keys, action, arn, c->asked);
    }
    if (good && creates && tags.count > 0) {
        snprintf(tagging, sizeof tagging, "iam:Tag%s", c->kind->name);
        good = require(c, &keys, tagging, arn, "");
    }
    if (good && c->action->run == iam_update) {
        access_arn(account, c->kind->type, arg_or(c, "NewPath", path),
                   arg_or(c, c->kind->new_name_field, c->name), arn);
        good = require(c, &keys, action, arn, "");
    }
    iam_free_keys(&keys);
    return good;
}

bool iam_call_authorize(struct iam_call *c, const char *resource)
{
    char action[64];

    if (c->r->session != NULL) {
        return iam_call_refuse(c, S3_AccessDenied,
                               "Cannot call %s with session credentials",
                               c->action->name);
    }
    if (person_is(c->r->user)) { /* whose sessions cannot call it either */
        return iam_call_refuse(c, S3_AccessDenied,
                               "Cannot call %s with the access key of a user "
                               "from an identity provider",
                               c->action->name);
    }
    snprintf(action, sizeof action, "iam:%s", c->action->name);
    if (decision_gives_rights(action) && !s3_require_full_key(c->r)) {
        return false;
    }
    c->authorized = require_all(c, action, resource);
    return c->authorized;
}

bool iam_call_refuse(struct iam_call *c, enum s3_error e, const char *fmt,
                     const char *what)
{
    if (e == S3_NoSuchEntity && !c->authorized &&
        !iam_call_authorize(c, c->kind == &iam_policies
                                   ? query_form_value(&c->form, "PolicyArn")
                                   : NULL)) {
        return false;
    }
    return reply_refuse(c->r, e, fmt, what);
}

bool iam_call_refuse_value(struct iam_call *c, const char *field,
                           const char *why)
{
    struct err err = {{0}};
    enum s3_error e = query_form_invalid(&err, field, why);

    return iam_call_refuse(c, e, "%s", err.text);
}

/* XML has no way to write the other control characters. */
static bool fits_xml(const char *s)
{
    while ((uint8_t)*s >= ' ' || *s == '\t' || *s == '\n' || *s == '\r') {
        s++;
    }
    return *s == '\0';
}

bool iam_call_put_about(struct iam_call *c, const char *field, const char *name,
                        const char *text)
{
    if (!fits_xml(name) || !fits_xml(text)) {
        return iam_call_refuse_value(c, field,
                                     "Member must not have control characters");
    }
    return iam_list_put(&c->record.about, name, text) ||
           reply_refuse(c->r, S3_LimitExceeded,
                        "%s: %s can have at most %d tags and other settings",
                        field, c->name, IAM_LIST_MAX);
}

/* ---- pages ---- */

bool iam_call_take_page(struct iam_call *c)
{
    const char *max = iam_call_arg(c, "MaxItems");

    c->page =
        (struct iam_page){.marker = iam_call_arg(c, "Marker"), .max = PAGE};
    return max[0] == '\0' ||
           (text_u64(max, &c->page.max) && c->page.max > 0 &&
            c->page.max <= PAGE_MAX) ||
           iam_call_refuse_value(c, "MaxItems",
                                 "Member must be from 1 to 1000");
}

bool iam_call_is_on_page(struct iam_page *p, const char *name)
{
    if (strcmp(name, p->marker) <= 0) {
        return false;
    }
    p->more = p->shown == p->max;
    if (!p->more) {
        snprintf(p->last, sizeof p->last, "%s", name);
        p->shown++;
    }
    return !p->more;
}

void iam_call_end_page(const struct iam_page *p, struct buf *b)
{
    xml_bool(b, "IsTruncated", p->more);
    if (p->more) {
        xml_text(b, "Marker", p->last);
    }
}

/* ---- names ---- */

bool iam_call_is_name(const char *s, size_t max)
{
    return name_is_plain(s, "_+=,.@-", max);
}

void iam_call_prefix(const struct request *r, char out[META_USER_MAX + 2])
{
    const struct access_user *u = r->user;
    bool of_root = strcmp(u->owner, access_root_name(r->store)) == 0;

    snprintf(out, META_USER_MAX + 2, "%.*s/",
             of_root ? 0 : (int)owner_account_len(u->owner), u->owner);
}

const char *iam_call_name_of(const struct iam_sort *kind, const char *prefix,
                             const struct meta_user *row)
{
    const char *name = row->name + strlen(prefix);

    if (!text_starts(row->name, prefix) || !text_starts(name, kind->row) ||
        (kind->row[0] == '\0' && strchr(name, ':') != NULL)) {
        return NULL;
    }
    return name + strlen(kind->row);
}

bool iam_call_rows(struct iam_call *c, const struct iam_sort *kind,
                   struct meta_user **rows, size_t *count)
{
    char prefix[META_USER_MAX + 2], first[2 * META_USER_MAX];
    size_t all = 0;
    struct err err = {{0}};
    int rc;

    iam_call_prefix(c->r, prefix);
    snprintf(first, sizeof first, "%s%s", prefix, kind->row);
    rc = kind->list(c->r->store->meta, (struct meta_span){first, "", 0}, rows,
                    &all, &err);
    if (!request_ok(c->r, rc, &err)) {
        return false;
    }
    *count = 0;
    for (size_t i = 0; i < all; i++) {
        if (iam_call_name_of(kind, prefix, &(*rows)[i]) != NULL) {
            (*rows)[(*count)++] = (*rows)[i];
        } else {
            meta_user_free(&(*rows)[i]);
        }
    }
    return true;
}

void iam_call_free_rows(struct meta_user *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        meta_user_free(&rows[i]);
    }
    free(rows);
}

bool iam_call_row(struct iam_call *c, const struct iam_sort *kind,
                  const char *field, const char *name,
                  char row[META_USER_MAX + 1])
{
    char prefix[META_USER_MAX + 2 + sizeof IAM_POLICY];

    iam_call_prefix(c->r, prefix);
    strcat(prefix, kind->row);
    if (!iam_call_is_name(name, kind->name_max)) {
        return iam_call_refuse_value(
            c, field,
            kind->name_max == 128
                ? "Member must be 1 to 128 letters, digits "
                  "and any of _+=,.@-"
                : "Member must be 1 to 64 letters, digits and "
                  "any of _+=,.@-");
    }
    if (strlen(prefix) + strlen(name) > META_USER_MAX) {
        struct err why;

        err_set(&why, 0,
                "Member is too long when combined with the account name: the "
                "limit is %zu characters",
                META_USER_MAX - strlen(prefix));
        return iam_call_refuse_value(c, field, why.text);
    }
    strcpy(row, prefix);
    strcat(row, name);
    return true;
}

/* Changes @name in place. An invalid name is left for iam_call_row to refuse.
 */
static bool respell(struct iam_call *c, const struct iam_sort *kind, char *name)
{
    char prefix[META_USER_MAX + 2], row[META_USER_MAX + 1];
    struct err err = {{0}};
    int len, rc;

    iam_call_prefix(c->r, prefix);
    len = snprintf(row, sizeof row, "%s%s%s", prefix, kind->row, name);
    if (len > META_USER_MAX || !iam_call_is_name(name, kind->name_max)) {
        return true;
    }
    rc = meta_user_spelling(c->r->store->meta, kind == &iam_groups, row, &err);
    if (!request_ok(c->r, rc, &err)) {
        return false;
    }
    if (kind == c->kind) {
        snprintf(c->asked, sizeof c->asked, "%s", name);
    }
    strcpy(name, row + len - strlen(name));
    return true;
}

bool iam_call_respell(struct iam_call *c)
{
    static const struct iam_sort *const kinds[] = {&iam_users, &iam_roles,
                                                   &iam_groups};
    bool good = true;

    for (size_t i = 0; i < c->form.count && c->action->on != ON_NEW; i++) {
        struct query_field *f = &c->form.fields[i];
        char *slash = strrchr(f->value, '/');
        for (size_t k = 0; k < sizeof kinds / sizeof *kinds && good; k++) {
            good = strcmp(f->name, kinds[k]->name_field) != 0 ||
                   respell(c, kinds[k], f->value);
        }
        if (good && strcmp(f->name, "PolicyArn") == 0 && slash != NULL &&
            !text_starts(f->value, "arn:aws:iam::aws:")) {
            good = respell(c, &iam_policies, slash + 1);
        }
    }
    return good;
}

/* ---- showing ---- */

void iam_call_show_document(struct buf *b, const char *name, const char *text)
{
    struct buf escaped = {0};

    text_uri_encode(&escaped, text, strlen(text), false);
    buf_char(&escaped, '\0');
    xml_text(b, name, (const char *)escaped.data);
    buf_free(&escaped);
}

void iam_call_show_one(struct iam_call *c, struct buf *b,
                       const struct iam_sort *kind, const char *name,
                       const struct iam_record *record, uint64_t created_ms)
{
    const char *seconds = iam_list_find(&record->about, SECONDS);
    const char *description = iam_list_find(&record->about, DESCRIPTION);
    char arn[ACCESS_ARN_MAX];

    if (!c->r->user->member && strcmp(c->row, c->r->user->name) == 0) {
        access_arn(c->r->user->account, "root", "", "", arn); /* itself */
    } else {
        access_arn(c->r->user->account, kind->type, record->path, name, arn);
    }
    xml_text(b, "Path", record->path);
    xml_text(b, kind->name_field, name);
    xml_text(b, kind->id_field, record->id);
    xml_text(b, "Arn", arn);
    xml_time(b, "CreateDate", created_ms);
    if (kind == &iam_roles) {
        iam_call_show_document(b, TRUST,
                               iam_list_find(&record->about, IAM_TRUST_POLICY));
        xml_text(b, SECONDS, seconds != NULL ? seconds : "3600");
    }
    if (description != NULL) {
        xml_text(b, DESCRIPTION, description);
    }
}

void iam_show_found(struct iam_call *c, struct buf *b)
{
    xml_open(b, c->kind->name);
    iam_call_show_one(c, b, c->kind, c->name, &c->record, c->found.created_ms);
    iam_show_tags(&c->record, b);
    xml_close(b, c->kind->name);
}
