/* Actions of the IAM API on tags of users, roles and managed policies. They
 * stand in the record, each as TAG and its key; of who asks policies know them
 * as aws:PrincipalTag/KEY (access.c). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "store/documents/s3_tags.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access_judge.h"

#define FIELD_SIZE 48
#define NAME_SIZE (sizeof IAM_TAG + 4 * S3_TAG_KEY_MAX)

static size_t count_tags(const struct iam_list *l)
{
    size_t count = 0;

    for (size_t i = 0; i < l->count; i++) {
        count += text_starts(l->entries[i].name, IAM_TAG);
    }
    return count;
}

/* @name: in the record. False: a reply was made. */
static bool judge(struct iam_call *c, const char *field, const char *key,
                  const char *value, char name[NAME_SIZE])
{
    struct s3_tag tag = {(char *)key, (char *)value};
    struct err err = {{0}};

    if (s3_tag_judge(&tag, &err) != S3_OK) {
        return iam_call_refuse_value(c, field, err.text);
    }
    snprintf(name, NAME_SIZE, IAM_TAG "%s", key);
    return true;
}

/* Returns the entry of the tag @key that policies see, or NULL. The tags of
 * users and roles ignore case, but earlier releases stored each spelling, and
 * then the last one counts. */
static const char *find_tag(const struct iam_call *c, const char *key)
{
    const struct iam_list *l = &c->record.about;
    bool ignores_case = c->kind == &iam_users || c->kind == &iam_roles;

    for (size_t i = l->count; i-- > 0;) {
        const char *name = l->entries[i].name;
        if (text_starts(name, IAM_TAG) &&
            (ignores_case ? text_ieq(name + strlen(IAM_TAG), key)
                          : strcmp(name + strlen(IAM_TAG), key) == 0)) {
            return name;
        }
    }
    return NULL;
}

static void remove_tag(struct iam_call *c, const char *key)
{
    const char *name;

    while ((name = find_tag(c, key)) != NULL) {
        iam_list_remove(&c->record.about, name);
    }
}

bool iam_respell_tags(const struct iam_call *c, struct iam_tags *tags)
{
    bool changed = false;

    for (size_t i = 0; i < tags->count; i++) {
        const char *name = find_tag(c, tags->keys[i]);
        if (name != NULL &&
            strcmp(name + strlen(IAM_TAG), tags->keys[i]) != 0) {
            tags->keys[i] = name + strlen(IAM_TAG);
            changed = true;
        }
    }
    return changed;
}

static bool take_tag(struct iam_call *c, const char *field, const char *key,
                     const char *value)
{
    char name[NAME_SIZE];

    if (!judge(c, field, key, value, name)) {
        return false;
    }
    remove_tag(c, key);
    if (count_tags(&c->record.about) >= IAM_TAGS_MAX) {
        return iam_call_refuse(c, S3_LimitExceeded, "%s: more than 50 tags",
                               c->name);
    }
    return iam_call_put_about(c, field, name, value);
}

/* Names the field with the key of the @i-th tag, which is set or removed. */
static const char *field_of(size_t i, bool removed, char out[FIELD_SIZE])
{
    snprintf(out, FIELD_SIZE,
             removed ? IAM_TAG_KEYS ".member.%zu" : IAM_TAGS ".member.%zu.Key",
             i + 1);
    return out;
}

void iam_read_tags(const struct iam_call *c, struct iam_tags *out)
{
    bool removed = c->action->run == iam_untag;
    char field[FIELD_SIZE];

    for (out->count = 0; out->count <= IAM_TAGS_MAX; out->count++) {
        size_t i = out->count;
        out->keys[i] = query_form_value(&c->form, field_of(i, removed, field));
        if (out->keys[i] == NULL) {
            break;
        }
        snprintf(field, sizeof field, IAM_TAGS ".member.%zu.Value", i + 1);
        out->values[i] = removed ? NULL : iam_call_arg(c, field);
    }
}

bool iam_take_tags(struct iam_call *c)
{
    char field[FIELD_SIZE];
    struct iam_tags t;

    iam_read_tags(c, &t);
    for (size_t i = 0; i < t.count; i++) {
        field_of(i, false, field);
        for (size_t k = 0; k < i; k++) { /* a policy would see only one value */
            if (text_ieq(t.keys[i], t.keys[k]) &&
                strcmp(t.values[i], t.values[k]) != 0) {
                return iam_call_refuse_value(c, field, "Member must be unique");
            }
        }
        if (!take_tag(c, field, t.keys[i], t.values[i])) {
            return false;
        }
    }
    return true;
}

bool iam_untag(struct iam_call *c)
{
    char field[FIELD_SIZE], name[NAME_SIZE];
    struct iam_tags t;

    iam_read_tags(c, &t);
    if (t.count > IAM_TAGS_MAX) {
        return iam_call_refuse_value(c, IAM_TAG_KEYS,
                                     "Member must have at most 50 keys");
    }
    for (size_t i = 0; i < t.count; i++) {
        if (!judge(c, field_of(i, true, field), t.keys[i], "", name)) {
            return false;
        }
        remove_tag(c, t.keys[i]);
    }
    return true;
}

void iam_show_tags(const struct iam_record *record, struct buf *b)
{
    const struct iam_list *l = &record->about;

    if (count_tags(l) == 0) {
        return;
    }
    xml_open(b, IAM_TAGS);
    for (size_t i = 0; i < l->count; i++) {
        if (text_starts(l->entries[i].name, IAM_TAG)) {
            xml_open(b, "member");
            xml_text(b, "Key", l->entries[i].name + strlen(IAM_TAG));
            xml_text(b, "Value", l->entries[i].text);
            xml_close(b, "member");
        }
    }
    xml_close(b, IAM_TAGS);
}

void iam_list_tags(struct iam_call *c, struct buf *b)
{
    if (count_tags(&c->record.about) == 0) {
        xml_open(b, IAM_TAGS);
        xml_close(b, IAM_TAGS);
    }
    iam_show_tags(&c->record, b);
    xml_bool(b, "IsTruncated", false);
}

/* ---- condition keys ---- */

void iam_add_key(struct access_keys *keys, const char *prefix, const char *name,
                 const char *value)
{
    if (value != NULL) {
        char *key = mem_printf("%s%s", prefix, name);
        text_lower(key);
        access_keys_add(keys, key, value);
    }
}

void iam_add_tag_keys(struct access_keys *keys, const char *name,
                      const char *value)
{
    iam_add_key(keys, "aws:ResourceTag/", name, value);
    iam_add_key(keys, "iam:ResourceTag/", name, value);
}

/* Of tags that differ only in case the last counts, as for aws:PrincipalTag. */
void iam_add_record_keys(struct access_keys *keys, const struct iam_list *about)
{
    for (size_t i = about->count; i-- > 0;) {
        const struct iam_entry *e = &about->entries[i];
        if (text_starts(e->name, IAM_TAG)) {
            iam_add_tag_keys(keys, e->name + strlen(IAM_TAG), e->text);
        }
    }
}

void iam_free_keys(struct access_keys *keys)
{
    while (keys->count > 0) {
        free((char *)keys->keys[--keys->count].name);
    }
}
