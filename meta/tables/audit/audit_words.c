/* What a command changes, in words for its audit entry (audit_stamp.h). */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/decimal.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/wire.h"
#include "meta/command/command_decode.h"
#include "meta/tables/audit/audit_stamp.h"
#include "policy/iam_record.h"
#include "policy/iam_statement.h"
#include "policy/provider_record.h"

#define MORE " more=true"
#define VALUE_MAX 128 /* the longest name of a policy or an access key */

/* Nothing in @value can pose as another word. */
static void say(struct buf *out, const char *name, const char *value)
{
    size_t len = strnlen(value, VALUE_MAX);

    if (len == 0 || (out->len > 0 && text_ends((char *)out->data, MORE))) {
        return;
    }
    if (out->len + strlen(" =" MORE) + strlen(name) + len > AUDIT_WORDS_MAX) {
        buf_str(out, MORE);
        return;
    }
    buf_printf(out, "%s%s=", out->len > 0 ? " " : "", name);
    for (size_t i = 0; i < len; i++) {
        unsigned char byte = (unsigned char)value[i];
        buf_char(out,
                 byte > ' ' && byte <= '~' && byte != '=' ? value[i] : '?');
    }
}

/* Returns NULL unless @text is JSON. */
static struct json_tree *parse(struct command_bytes text)
{
    struct json_tree *tree = NULL;

    if (text.len > 0) {
        json_tree_read_lax(text.p, text.len, JSON_TREE_NODES_MAX, &tree, NULL);
    }
    return tree;
}

/* ---- access policies ---- */

static void say_each(struct buf *out, const char *name,
                     const struct json_node *list)
{
    for (const struct json_node *n = json_tree_first(list); n != NULL;
         n = json_tree_next(list, n)) {
        say(out, name, n->text);
    }
}

static void say_actions(struct buf *out, struct command_bytes policy)
{
    struct json_tree *tree = parse(policy);

    IAM_EACH_STATEMENT (s, json_tree_root(tree)) {
        bool denies = iam_statement_denies(s);
        const char *allows =
            iam_statement_names_everyone(s) ? "allows_anyone" : "allows";
        say_each(out, denies ? "denies" : allows, json_at(s, "Action"));
        say_each(out, denies ? "denies_all_but" : "allows_all_but",
                 json_at(s, "NotAction"));
    }
    json_tree_free(tree);
}

/* ---- users, groups, roles and providers (policy/iam_record.h) ---- */

/* Says that @entry of a record's list was @set, or else that it was removed. */
typedef void say_entry_f(struct buf *out, const struct iam_entry *entry,
                         bool set);

static void say_setting(struct buf *out, const struct iam_entry *entry,
                        bool set)
{
    /* What follows a colon, as in a tag or a sign-in rule, can name people. */
    char *name = mem_strndup(entry->name, strcspn(entry->name, ":"));
    struct provider_rule rule;

    if (strcmp(name, IAM_DISABLED) == 0) {
        say(out, "state", set ? "disabled" : "enabled");
    } else {
        say(out, set ? "set" : "unset", name);
    }
    if (set && provider_read_rule(entry, &rule)) {
        say(out, "attached", rule.policies);
    }
    free(name);
}

static void say_attachment(struct buf *out, const struct iam_entry *entry,
                           bool set)
{
    say(out, set ? "attached" : "detached", name_last(entry->name));
}

static void say_inactive_key(struct buf *out, const struct iam_entry *entry,
                             bool set)
{
    say(out, set ? "disabled_key" : "enabled_key", entry->name);
}

static void say_inline_policy(struct buf *out, const struct iam_entry *entry,
                              bool set)
{
    say(out, set ? "put_policy" : "removed_policy", entry->name);
    if (set) {
        say_actions(out, bytes_of(entry->text));
    }
}

static void compare_lists(struct buf *out, const struct iam_list *old,
                          const struct iam_list *new, say_entry_f *say_entry)
{
    for (size_t i = 0; i < old->count; i++) {
        if (iam_list_find(new, old->entries[i].name) == NULL) {
            say_entry(out, &old->entries[i], false);
        }
    }
    for (size_t i = 0; i < new->count; i++) {
        if (!iam_list_has(old, &new->entries[i])) {
            say_entry(out, &new->entries[i], true);
        }
    }
}

/* Without the record that it replaces, all of the new one is named. An account
 * has a plain policy instead. */
static void say_user(struct buf *out, const struct command_user_put *c)
{
    struct iam_record old, new;

    iam_record_try(c->read.p, c->read.len, &old);
    iam_record_try(c->policy.p, c->policy.len, &new);
    if (c->mode != COMMAND_PUT_REPLACE) {
        say(out, c->mode == COMMAND_PUT_CREATE ? "created" : "replaced",
            "true");
    }
    if (c->policy.len == 0) {
        say(out, "policy", "none");
    }
    compare_lists(out, &old.attached, &new.attached, say_attachment);
    compare_lists(out, &old.inactive, &new.inactive, say_inactive_key);
    compare_lists(out, &old.about, &new.about, say_setting);
    compare_lists(out, &old.policies, &new.policies, say_inline_policy);
    say_actions(out, c->policy);
    iam_record_free(&old);
    iam_record_free(&new);
}

static void say_account(struct buf *out, const struct command_account_terms *c)
{
    static const char *const kinds[META_ACCOUNT_KINDS] = {
        [META_ACCOUNT_UNKNOWN] = "",
        [META_ACCOUNT_TENANT] = "tenant",
        [META_ACCOUNT_COLLEAGUE] = "colleague",
    };

    say(out, "account_kind", kinds[c->kind]);
}

/* ---- access keys (store/identity/key_terms.h) ---- */

static void say_key(struct buf *out, const struct command_key_set *c)
{
    struct json_tree *read = parse(c->read), *terms = parse(c->terms);
    const struct json_node *old = json_tree_root(read),
                           *new = json_tree_root(terms);
    const char *policy = json_text_or(new, "policy", "");
    uint64_t expires_ms = json_u64_or(new, "expires_ms", 0);

    if (c->secret.len > 0) {
        say(out, c->create ? "created" : "new_secret", "true");
    }
    if (json_is_true(new, "disabled") != json_is_true(old, "disabled")) {
        say(out, "state",
            json_is_true(new, "disabled") ? "disabled" : "enabled");
    }
    if (expires_ms != json_u64_or(old, "expires_ms", 0)) {
        say(out, "expires_ms", expires_ms != 0 ? DECIMAL(expires_ms) : "never");
    }
    if (!json_is_text(old, "policy", policy)) {
        say(out, "policy", policy[0] != '\0' ? "own" : "none");
        say_actions(out, bytes_of(policy));
    }
    json_tree_free(read);
    json_tree_free(terms);
}

/* ---- buckets ---- */

/* Rules go by their numbers, because a name may be that of a court case. */
static void say_rules(struct buf *out, struct command_bytes policy)
{
    struct json_tree *tree = parse(policy);
    uint64_t number = 0;

    JSON_EACH (rule, json_tree_root(tree), "rules") {
        const struct json_node *openers = json_at(rule, "privacy.may_open");
        number++;
        say(out, "rule", DECIMAL(number));
        say(out, "hold", json_is_true(rule, "retention.hold") ? "on" : "");
        say(out, "minimum", json_text_or(rule, "retention.minimum", ""));
        say(out, "mode", json_text_or(rule, "retention.mode", ""));
        say(out, "maximum", json_text_or(rule, "retention.maximum", ""));
        say(out, "sealing", json_text_or(rule, "privacy.sealing", ""));
        say(out, "may_open_users",
            openers != NULL ? DECIMAL(openers->count) : "");
    }
    json_tree_free(tree);
}

static void say_lock(struct buf *out, const uint8_t lock[META_LOCK_CONFIG])
{
    if (lock[0] == 0) {
        say(out, "mode", "none");
        return;
    }
    say(out, "mode",
        lock[0] == META_LOCK_COMPLIANCE ? "compliance" : "governance");
    say(out, lock[1] == META_LOCK_YEARS ? "years" : "days",
        DECIMAL(load_u32(lock + 4)));
}

static void say_bucket(struct buf *out, const struct command_bucket_config *c)
{
    if (c->kind == META_CONFIG_VERSIONING && c->value.len == 1) {
        say(out, "state",
            c->value.p[0] == META_VERSIONING_ENABLED ? "enabled" : "suspended");
    } else if (c->kind == META_CONFIG_OBJECT_LOCK &&
               c->value.len == META_LOCK_CONFIG) {
        say_lock(out, c->value.p);
    } else if (c->kind == META_CONFIG_POLICY) {
        say_actions(out, c->value);
    } else if (c->kind == META_CONFIG_STORE_POLICY) {
        say_rules(out, c->value);
    }
}

const char *audit_words_selector(unsigned selector)
{
    static const char *const selectors[META_ERASE_SELECTORS] = {
        [META_ERASE_VERSION] = "version", [META_ERASE_KEY] = "key",
        [META_ERASE_PREFIX] = "prefix",   [META_ERASE_SUBJECT] = "subject",
        [META_ERASE_DEVICE] = "device",   [META_ERASE_POLICY] = "policy",
        [META_ERASE_PATTERN] = "pattern",
    };

    CHECK(selector > 0 && selector < META_ERASE_SELECTORS);
    CHECK(selector != META_ERASE_INTERIM);
    return selectors[selector];
}

/* The values of the other selectors can name people. */
static void say_erasure(struct buf *out, const struct command_erase *e)
{
    say(out, "selector", audit_words_selector(e->selector));
    if (e->selector == META_ERASE_DEVICE) {
        char *device = mem_strndup((const char *)e->value.p, e->value.len);

        say(out, "device", device);
        free(device);
    }
}

void audit_words(const struct command *c, struct buf *out)
{
    CHECK(out->len == 0);
    switch (c->type) {
        case COMMAND_USER_PUT:
        case COMMAND_GROUP_PUT:
            say_user(out, &c->as_USER_PUT);
            break;
        case COMMAND_ACCOUNT_TERMS:
            say_account(out, &c->as_ACCOUNT_TERMS);
            break;
        case COMMAND_KEY_SET:
            say_key(out, &c->as_KEY_SET);
            break;
        case COMMAND_BUCKET_CONFIG:
            say_bucket(out, &c->as_BUCKET_CONFIG);
            break;
        case COMMAND_ERASE_BEGIN:
        case COMMAND_ERASE_REQUEST:
            say_erasure(out, &c->as_ERASE_BEGIN.erase);
            break;
        case COMMAND_ERASE_AGAIN:
            say(out, "erasure", DECIMAL(c->as_ERASE_AGAIN.request));
            break;
        case COMMAND_ERASE_CANCEL:
            say(out, "erasure", DECIMAL(c->as_ERASE_CANCEL.request));
            break;
        default:
            break;
    }
    CHECK(out->len <= AUDIT_WORDS_MAX);
}
