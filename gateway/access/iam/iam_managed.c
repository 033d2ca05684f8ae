/* Actions of the IAM API on managed policies: those that an account makes, and
 * AWS's that are known here, which nobody changes.
 *
 * What is attached is looked for where it could be, in all users, roles and
 * groups of the account: it stands in their records alone.
 */
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/users/identities.h"
#include "gateway/http/request.h"
#include "meta/tables/users/command_user.h"
#include "store/documents/owner_id.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/store.h"

#define VERSION_NAME 24
#define AWS_MARKER \
    '~' /* in a Marker, before names of AWS's: behind all others */

static const struct iam_sort *const holders[] = {&iam_groups, &iam_users,
                                                 &iam_roles};
#define HOLDERS (sizeof holders / sizeof holders[0])

/* ---- which one ---- */

static void arn_of(const struct iam_call *c, const char *path, const char *name,
                   char out[ACCESS_ARN_MAX])
{
    access_arn(c->r->user->account, iam_policies.type, path, name, out);
}

bool iam_take_arn(struct iam_call *c)
{
    const char *arn = iam_call_arg(c, "PolicyArn");

    c->name = name_last(arn);
    c->of_aws = iam_managed_policy(arn) != NULL;
    if (c->of_aws && (c->action->on == CHANGE ||
                      strcmp(c->action->name, "DeletePolicy") == 0)) {
        return iam_call_refuse(c, S3_AccessDenied, "%s is managed by AWS", arn);
    }
    return c->of_aws ||
           iam_call_row(c, &iam_policies, "PolicyArn", c->name, c->row);
}

/* One of AWS's as if an account had made it. */
static void fill_of_aws(struct iam_record *out, const char *arn)
{
    char id[65];

    owner_id(arn, id);
    strcpy(out->path, "/");
    snprintf(out->id, sizeof out->id, "%s%.17s", iam_policies.id, id);
    iam_list_put(&out->about, IAM_DEFAULT, "v1");
    iam_list_put(&out->policies, "v1", iam_managed_policy(arn));
}

/* The policy of this account that @arn names. False: a reply was made. */
static bool read_own(struct iam_call *c, const char *arn,
                     struct meta_user *found, struct iam_record *record)
{
    const char *name = name_last(arn);
    char row[META_USER_MAX + 1], own[ACCESS_ARN_MAX];
    struct err err = {{0}};
    int rc;

    if (!iam_call_row(c, &iam_policies, "PolicyArn", name, row)) {
        return false;
    }
    rc = meta_user_get(c->r->store->meta, row, found, &err);
    if (rc == 0) {
        rc = iam_record_read(found->policy, found->policy_len, record, &err);
    }
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        reply_err(c->r, rc, &err);
        return false;
    }
    arn_of(c, record->path, name, own);
    return (rc == 0 && strcmp(own, arn) == 0) ||
           iam_call_refuse(c, S3_NoSuchEntity,
                           "Policy %s does not exist or is not attachable.",
                           arn);
}

bool iam_read_managed(struct iam_call *c)
{
    const char *arn = iam_call_arg(c, "PolicyArn");

    if (c->of_aws) {
        fill_of_aws(&c->record, arn);
    }
    return c->of_aws || read_own(c, arn, &c->found, &c->record);
}

bool iam_is_policy(struct iam_call *c, const char *arn)
{
    struct meta_user found = {.policy = NULL};
    struct iam_record record = {.path = ""};
    bool is =
        iam_managed_policy(arn) != NULL || read_own(c, arn, &found, &record);

    iam_record_free(&record);
    meta_user_free(&found);
    return is;
}

/* ---- what it is attached to ---- */

/* All rows of the @kind in this account that have @arn attached, or of any
 * (NULL), are given to @found. False: a reply was made. */
static bool each_holder(struct iam_call *c, const struct iam_sort *kind,
                        const char *arn,
                        void (*found)(void *arg, const struct iam_sort *kind,
                                      const char *name,
                                      const struct iam_record *record),
                        void *arg)
{
    char prefix[META_USER_MAX + 2];
    struct meta_user *rows = NULL;
    size_t count = 0;

    if (!iam_call_rows(c, kind, &rows, &count)) {
        return false;
    }
    iam_call_prefix(c->r, prefix);
    for (size_t i = 0; i < count; i++) {
        struct iam_record record = {.path = ""};
        if (iam_record_read(rows[i].policy, rows[i].policy_len, &record,
                            NULL) == 0 &&
            (arn == NULL || iam_list_find(&record.attached, arn) != NULL)) {
            found(arg, kind, iam_call_name_of(kind, prefix, &rows[i]), &record);
        }
        iam_record_free(&record);
    }
    iam_call_free_rows(rows, count);
    return true;
}

static void note_attached(void *arg, const struct iam_sort *kind,
                          const char *name, const struct iam_record *record)
{
    (void)kind;
    (void)name;
    for (size_t i = 0; i < record->attached.count; i++) {
        buf_printf(arg, "%s\n", record->attached.entries[i].name);
    }
}

/* What is attached in this account, a line for each time; no ARN has a line
 * break. buf_free. False: a reply was made. */
static bool all_attached(struct iam_call *c, struct buf *lines)
{
    bool good = true;

    buf_char(lines, '\n');
    for (size_t i = 0; i < HOLDERS && good; i++) {
        good = each_holder(c, holders[i], NULL, note_attached, lines);
    }
    buf_char(lines, '\0');
    return good;
}

static uint64_t count_lines(const struct buf *lines, const char *arn)
{
    const char *p = (const char *)lines->data;
    char line[ACCESS_ARN_MAX + 2];
    uint64_t count = 0;

    snprintf(line, sizeof line, "\n%s\n", arn);
    while ((p = strstr(p, line)) != NULL) {
        p += strlen(line) - 1;
        count++;
    }
    return count;
}

bool iam_count_attached(struct iam_call *c)
{
    struct buf lines = {0};
    bool good = all_attached(c, &lines);

    c->attachments =
        good ? count_lines(&lines, iam_call_arg(c, "PolicyArn")) : 0;
    buf_free(&lines);
    return good;
}

static void show_holder(void *arg, const struct iam_sort *kind,
                        const char *name, const struct iam_record *record)
{
    struct iam_call *c = arg;
    struct buf *b = &c->result;

    if (text_starts(record->path, iam_call_arg(c, "PathPrefix"))) {
        xml_open(b, "member");
        xml_text(b, kind->name_field, name);
        xml_text(b, kind->id_field, record->id);
        xml_close(b, "member");
    }
}

bool iam_list_entities(struct iam_call *c)
{
    const char *filter = iam_call_arg(c, "EntityFilter");
    bool good = true;
    char list[32];

    for (size_t i = 0; i < HOLDERS && good; i++) {
        snprintf(list, sizeof list, "Policy%s", holders[i]->plural);
        xml_open(&c->result, list);
        if (filter[0] == '\0' || strcmp(filter, holders[i]->name) == 0) {
            good = each_holder(c, holders[i], iam_call_arg(c, "PolicyArn"),
                               show_holder, c);
        }
        xml_close(&c->result, list);
    }
    xml_bool(&c->result, "IsTruncated", false);
    return good;
}

bool iam_delete_managed(struct iam_call *c)
{
    struct err err = {{0}};
    int rc;

    if (!iam_count_attached(c)) {
        return false;
    }
    if (c->attachments > 0 || c->record.policies.count > 1) {
        return iam_call_refuse(
            c, S3_DeleteConflict, "Cannot delete a policy %s.",
            c->attachments > 0 ? "attached to entities"
                               : "that has more than one version");
    }
    rc = identities_check_policy_removal(c->r, c->row, &err);
    if (rc == ERR_PRECONDITION) {
        return iam_call_refuse(c, S3_DeleteConflict, "%s", err.text);
    }
    if (rc == 0) {
        command_encode(&c->r->command, c->kind->remove,
                       &(struct command_user_remove){bytes_of(c->row)});
        rc = request_propose_wait(c->r, NULL, &err);
    }
    return request_ok(c->r, rc, &err);
}

/* ---- versions ---- */

static bool add_version(struct iam_call *c, bool counts)
{
    const char *text = iam_call_arg(c, "PolicyDocument");

    if (!iam_check_document(c, text)) {
        return false;
    }
    if (c->record.policies.count == IAM_VERSIONS_MAX) {
        return iam_call_refuse(c, S3_LimitExceeded,
                               "A managed policy can have up to %s versions.",
                               "5");
    }
    identities_add_version(&c->record, text, counts, c->r->time_ms);
    return true;
}

bool iam_first_version(struct iam_call *c)
{
    const char *description = iam_call_arg(c, DESCRIPTION);

    if (description[0] != '\0' &&
        !iam_call_put_about(c, DESCRIPTION, DESCRIPTION, description)) {
        return false;
    }
    return add_version(c, true);
}

bool iam_create_version(struct iam_call *c)
{
    return add_version(c, strcmp(iam_call_arg(c, "SetAsDefault"), "true") == 0);
}

bool iam_find_version(struct iam_call *c)
{
    const char *name = iam_call_arg(c, "VersionId");

    return iam_list_find(&c->record.policies, name) != NULL ||
           iam_call_refuse(c, S3_NoSuchEntity,
                           "Policy version %s does not exist.", name);
}

bool iam_default_version(struct iam_call *c)
{
    return iam_find_version(c) && iam_list_put(&c->record.about, IAM_DEFAULT,
                                               iam_call_arg(c, "VersionId"));
}

bool iam_delete_version(struct iam_call *c)
{
    const char *name = iam_call_arg(c, "VersionId");
    char original[sizeof IAM_ORIGINAL + VERSION_NAME];

    if (!iam_find_version(c)) {
        return false;
    }
    if (strcmp(iam_list_find(&c->record.about, IAM_DEFAULT), name) == 0) {
        return iam_call_refuse(
            c, S3_DeleteConflict, "%s",
            "Cannot delete the default version of a policy.");
    }
    snprintf(original, sizeof original, IAM_ORIGINAL "%s", name);
    iam_list_remove(&c->record.about, original);
    iam_list_remove(&c->record.about, name);
    return iam_list_remove(&c->record.policies, name);
}

/* ---- showing ---- */

static uint64_t made_ms(const struct iam_record *record, const char *version)
{
    const char *text = iam_list_find(&record->about, version);
    uint64_t ms = 0;

    if (text != NULL) {
        text_u64(text, &ms);
    }
    return ms;
}

static void show_version(struct buf *b, const struct iam_record *record,
                         const char *name)
{
    xml_text(b, "VersionId", name);
    xml_bool(b, "IsDefaultVersion",
             strcmp(iam_list_find(&record->about, IAM_DEFAULT), name) == 0);
    xml_time(b, "CreateDate", made_ms(record, name));
}

/* The one that is named, with its document, or the one that was just made. */
void iam_show_version(struct iam_call *c, struct buf *b)
{
    const char *name = iam_call_arg(c, "VersionId");
    char newest[VERSION_NAME + 1];

    xml_open(b, "PolicyVersion");
    if (name[0] == '\0') {
        snprintf(newest, sizeof newest, "v%s",
                 iam_list_find(&c->record.about, IAM_NEWEST));
        name = newest;
    } else {
        iam_call_show_document(b, "Document",
                               iam_list_find(&c->record.policies, name));
    }
    show_version(b, &c->record, name);
    xml_close(b, "PolicyVersion");
}

void iam_show_versions(struct iam_call *c, struct buf *b)
{
    const struct iam_list *l = &c->record.policies;

    xml_open(b, "Versions");
    for (size_t i = 0; i < l->count; i++) {
        if (iam_call_is_on_page(&c->page, l->entries[i].name)) {
            xml_open(b, "member");
            show_version(b, &c->record, l->entries[i].name);
            xml_close(b, "member");
        }
    }
    xml_close(b, "Versions");
    iam_call_end_page(&c->page, b);
}

static void show_policy(struct buf *b, const struct iam_record *record,
                        const char *arn, uint64_t created_ms,
                        uint64_t attachments)
{
    const char *version = iam_list_find(&record->about, IAM_DEFAULT);
    const char *description = iam_list_find(&record->about, DESCRIPTION);

    xml_text(b, "PolicyName", strrchr(arn, '/') + 1);
    xml_text(b, "PolicyId", record->id);
    xml_text(b, "Arn", arn);
    xml_text(b, "Path", record->path);
    xml_text(b, "DefaultVersionId", version);
    xml_u64(b, "AttachmentCount", attachments);
    xml_u64(b, "PermissionsBoundaryUsageCount", 0);
    xml_bool(b, "IsAttachable", true);
    if (description != NULL) {
        xml_text(b, DESCRIPTION, description);
    }
    xml_time(b, "CreateDate", created_ms);
    xml_time(b, "UpdateDate", made_ms(record, version));
}

void iam_show_managed(struct iam_call *c, struct buf *b)
{
    char arn[ACCESS_ARN_MAX];

    arn_of(c, c->record.path, c->name, arn);
    xml_open(b, "Policy");
    show_policy(b, &c->record, c->of_aws ? iam_call_arg(c, "PolicyArn") : arn,
                c->found.created_ms, c->attachments);
    iam_show_tags(&c->record, b);
    xml_close(b, "Policy");
}

/* ---- all of them ---- */

static void list_one(struct iam_call *c, const struct buf *lines,
                     const struct iam_record *record, const char *arn,
                     const char *marker, uint64_t created_ms)
{
    bool attached = strcmp(iam_call_arg(c, "OnlyAttached"), "true") == 0;
    uint64_t count = count_lines(lines, arn);
    struct buf *b = &c->result;

    if (text_starts(record->path, iam_call_arg(c, "PathPrefix")) &&
        (count > 0 || !attached) && iam_call_is_on_page(&c->page, marker)) {
        xml_open(b, "member");
        show_policy(b, record, arn, created_ms, count);
        xml_close(b, "member");
    }
}

static void list_of_aws(struct iam_call *c, const struct buf *lines)
{
    const char *arn;

    for (size_t i = 0; (arn = iam_managed_arn(i)) != NULL; i++) {
        struct iam_record record = {.path = ""};
        char marker[64];
        fill_of_aws(&record, arn);
        snprintf(marker, sizeof marker, "%c%s", AWS_MARKER,
                 strrchr(arn, '/') + 1);
        list_one(c, lines, &record, arn, marker, 0);
        iam_record_free(&record);
    }
}

static void list_own(struct iam_call *c, const struct buf *lines,
                     struct meta_user *rows, size_t count)
{
    char prefix[META_USER_MAX + 2], arn[ACCESS_ARN_MAX];

    iam_call_prefix(c->r, prefix);
    for (size_t i = 0; i < count && !c->page.more; i++) {
        const char *name = iam_call_name_of(&iam_policies, prefix, &rows[i]);
        struct iam_record record = {.path = ""};
        if (strcmp(name, c->page.marker) > 0 &&
            iam_record_read(rows[i].policy, rows[i].policy_len, &record,
                            NULL) == 0) {
            arn_of(c, record.path, name, arn);
            list_one(c, lines, &record, arn, name, rows[i].created_ms);
        }
        iam_record_free(&record);
    }
}

bool iam_list_managed(struct iam_call *c)
{
    const char *scope = iam_call_arg(c, "Scope");
    struct meta_user *rows = NULL;
    size_t count = 0;
    struct buf *b = &c->result, lines = {0};

    if (!all_attached(c, &lines) ||
        !iam_call_rows(c, &iam_policies, &rows, &count)) {
        buf_free(&lines);
        return false;
    }
    xml_open(b, iam_policies.plural);
    if (strcmp(scope, "AWS") != 0) {
        list_own(c, &lines, rows, count);
    }
    if (strcmp(scope, "Local") != 0) {
        list_of_aws(c, &lines);
    }
    xml_close(b, iam_policies.plural);
    iam_call_end_page(&c->page, b);
    buf_free(&lines);
    iam_call_free_rows(rows, count);
    return true;
}
