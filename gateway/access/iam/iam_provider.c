/* Actions of the IAM API on identity providers, by whose tokens programs become
 * a role (sts_web.h). A provider is a row of root's account (web_token.h): the
 * server asks it for its keys, and whom a server asks is for root to say. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "gateway/http/request.h"
#include "meta/tables/users/command_user.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/identity/issuer.h"
#include "store/identity/web_token.h"
#include "store/store.h"

#define CLIENTS "ClientIDList"
#define THUMBPRINTS "ThumbprintList"
#define THUMBPRINT 40 /* hex digits of SHA-1 */

static void arn_of(const struct iam_call *c, const char *address,
                   char out[ACCESS_ARN_MAX])
{
    access_arn(c->r->user->account, iam_providers.type, "/", address, out);
}

/* ---- which one ---- */

/* The address, without https://; NULL: a reply was made. */
static const char *address_of(struct iam_call *c)
{
    const char *url = iam_call_arg(c, "Url");
    const char *arn = iam_call_arg(c, iam_providers.name_field);
    char begin[ACCESS_ARN_MAX];
    struct err err = {{0}};

    if (url[0] != '\0') {
        if (strlen(url) <= iam_providers.name_max &&
            issuer_check_url(url, &err) == 0) {
            return web_address(url);
        }
        iam_call_refuse_value(c, "Url",
                              err.text[0] != '\0'
                                  ? err.text
                                  : "Member must have at most 255 characters");
        return NULL;
    }
    arn_of(c, "", begin);
    if (text_starts(arn, begin) &&
        strlen(arn) - strlen(begin) <= iam_providers.name_max) {
        return arn + strlen(begin);
    }
    iam_call_refuse(c, S3_NoSuchEntity,
                    "OpenIDConnect Provider not found for arn %.400s", arn);
    return NULL;
}

bool iam_take_provider(struct iam_call *c)
{
    if (strcmp(c->r->user->owner, access_root_name(c->r->store)) != 0) {
        return iam_call_refuse(
            c, S3_AccessDenied,
            "%s: identity providers are available only in root's account",
            c->action->name);
    }
    c->name = address_of(c);
    if (c->name != NULL) {
        web_provider_row(c->name, c->row);
    }
    return c->name != NULL;
}

/* ---- what it has ---- */

static bool is_client(const char *s)
{
    return s[0] != '\0' && strlen(s) <= WEB_CLIENT_MAX;
}

static bool is_thumbprint(const char *s)
{
    return strlen(s) == THUMBPRINT &&
           strspn(s, "0123456789abcdefABCDEF") == THUMBPRINT;
}

/* @prefix: of its name in the record. */
static bool take_one(struct iam_call *c, const char *field, const char *prefix,
                     const char *value)
{
    char name[sizeof WEB_THUMBPRINT + WEB_CLIENT_MAX];

    if (!(strcmp(prefix, WEB_CLIENT) == 0 ? is_client(value)
                                          : is_thumbprint(value))) {
        return iam_call_refuse_value(c, field,
                                     "Member is too long or malformed");
    }
    snprintf(name, sizeof name, "%s%s", prefix, value);
    return iam_call_put_about(c, field, name, "");
}

static bool take_list(struct iam_call *c, const char *list, const char *prefix)
{
    char field[48];

    for (size_t i = 1;; i++) {
        const char *value;
        snprintf(field, sizeof field, "%s.member.%zu", list, i);
        value = query_form_value(&c->form, field);
        if (value == NULL || !take_one(c, field, prefix, value)) {
            return value == NULL;
        }
    }
}

bool iam_take_clients(struct iam_call *c)
{
    return take_list(c, CLIENTS, WEB_CLIENT) &&
           take_list(c, THUMBPRINTS, WEB_THUMBPRINT) &&
           iam_call_put_about(c, "Url", WEB_URL, iam_call_arg(c, "Url"));
}

bool iam_add_client(struct iam_call *c)
{
    return take_one(c, "ClientID", WEB_CLIENT, iam_call_arg(c, "ClientID"));
}

bool iam_remove_client(struct iam_call *c)
{
    char name[sizeof WEB_CLIENT + WEB_CLIENT_MAX];

    snprintf(name, sizeof name, WEB_CLIENT "%.255s",
             iam_call_arg(c, "ClientID"));
    iam_list_remove(&c->record.about, name); /* or it was not there */
    return true;
}

bool iam_update_thumbprints(struct iam_call *c)
{
    struct iam_list *l = &c->record.about;

    for (size_t i = l->count; i > 0; i--) {
        if (text_starts(l->entries[i - 1].name, WEB_THUMBPRINT)) {
            iam_list_remove(l, l->entries[i - 1].name);
        }
    }
    return take_list(c, THUMBPRINTS, WEB_THUMBPRINT);
}

bool iam_delete_provider(struct iam_call *c)
{
    struct err err = {{0}};
    int rc;

    command_encode(&c->r->command, c->kind->remove,
                   &(struct command_user_remove){bytes_of(c->row)});
    rc = request_propose_wait(c->r, NULL, &err);
    return rc == ERR_NOT_FOUND /* as AWS does */ || request_ok(c->r, rc, &err);
}

/* ---- showing ---- */

static void show_arn(const struct iam_call *c, struct buf *b, const char *name,
                     const char *address)
{
    char arn[ACCESS_ARN_MAX];

    arn_of(c, address, arn);
    xml_text(b, name, arn);
}

void iam_show_new_provider(struct iam_call *c, struct buf *b)
{
    show_arn(c, b, c->kind->name_field, c->name);
    iam_show_tags(&c->record, b);
}

static void show_list(const struct iam_call *c, struct buf *b, const char *name,
                      const char *prefix)
{
    const struct iam_list *l = &c->record.about;

    xml_open(b, name);
    for (size_t i = 0; i < l->count; i++) {
        if (text_starts(l->entries[i].name, prefix)) {
            xml_text(b, "member", l->entries[i].name + strlen(prefix));
        }
    }
    xml_close(b, name);
}

void iam_show_provider(struct iam_call *c, struct buf *b)
{
    xml_text(b, "Url", c->name); /* AWS leaves https:// out, too */
    show_list(c, b, CLIENTS, WEB_CLIENT);
    show_list(c, b, THUMBPRINTS, WEB_THUMBPRINT);
    xml_time(b, "CreateDate", c->found.created_ms);
    iam_show_tags(&c->record, b);
}

static void show_row(const struct iam_call *c, struct buf *b,
                     const struct meta_user *row)
{
    struct iam_record record = {.path = ""};
    const char *url = NULL;

    if (iam_record_read(row->policy, row->policy_len, &record, NULL) == 0) {
        url = iam_list_find(&record.about, WEB_URL);
    }
    if (url != NULL) {
        xml_open(b, "member");
        show_arn(c, b, "Arn", web_address(url));
        xml_close(b, "member");
    }
    iam_record_free(&record);
}

bool iam_list_providers(struct iam_call *c)
{
    struct meta_user *rows = NULL;
    size_t count = 0;
    struct buf *b = &c->result;

    if (!iam_call_rows(c, c->kind, &rows, &count)) {
        return false;
    }
    xml_open(b, "OpenIDConnectProviderList");
    for (size_t i = 0; i < count; i++) {
        show_row(c, b, &rows[i]);
    }
    xml_close(b, "OpenIDConnectProviderList");
    iam_call_free_rows(rows, count);
    return true;
}
