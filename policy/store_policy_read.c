/* The document of a policy (store_policy.h), read strictly. */
#include "policy/store_policy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_take.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "crypto/seal/seal_key.h"
#include "policy/metadata.h"

#define VERSIONS_MAX 100000
#define PREFIXES_MIN 3 /* bytes of a bucket's name */
#define BUCKET_MAX 63

/* For the rows of members. */
#define RULE(field) offsetof(struct store_rule, field)
#define POLICY(field) offsetof(struct store_policy, field)

_Static_assert(OBJECT_RECIPIENT == SEAL_RECIPIENT_ID, "the same ids");

/* The name of a field of metadata. */
static int read_field(void *out, const struct json_node *n,
                      const struct json_place *at, struct err *err)
{
    if (n->kind != JSON_STRING || !metadata_name_ok(n->text)) {
        return json_refuse(err, at,
                           "must be a metadata name of at most %d bytes, using "
                           "only a-z, 0-9, '-', '_' and '.', and must not "
                           "begin with " METADATA_OWN,
                           METADATA_NAME_MAX);
    }
    *(char **)out = mem_strdup(n->text);
    return 0;
}

static int read_name(void *out, const struct json_node *n,
                     const struct json_place *at, struct err *err)
{
    return json_take_text(n, at, 1, STORE_POLICY_NAME_MAX, out, err);
}

/* ---- words ---- */

static const char *const modes[] = {"governance", "compliance", NULL};
static const char *const ends[] = {"delete", "erase", NULL};
static const char *const namings[] = {"sealed", NULL};
static const char *const tellings[] = {"denied", "writes", "all", NULL};
static const char *const sealings[] = {"none", "at-rest", "cluster",
                                       "end-to-end", NULL};

const char *store_mode_text(enum store_mode mode)
{
    return mode == STORE_MODE_NONE ? "none" : modes[mode - 1];
}

const char *store_end_text(enum store_end end)
{
    return ends[end];
}

const char *store_sealing_text(enum store_sealing what)
{
    return sealings[what];
}

/* ---- retention ---- */

static int read_mode(void *out, const struct json_node *n,
                     const struct json_place *at, struct err *err)
{
    struct store_rule *r = out;
    int i, rc = json_take_word(n, at, modes, &i, err);

    if (rc == 0) {
        r->mode = (enum store_mode)(STORE_MODE_GOVERNANCE + i);
    }
    return rc;
}

static int read_versions(void *out, const struct json_node *n,
                         const struct json_place *at, struct err *err)
{
    struct store_rule *r = out;
    uint64_t v;

    if (n->kind != JSON_NUMBER || !text_u64(n->text, &v) || v > VERSIONS_MAX) {
        return json_refuse(err, at, "must be a number from 0 to %d",
                           VERSIONS_MAX);
    }
    r->versions = (uint32_t)v;
    r->versions_said = true;
    return 0;
}

static int read_end(void *out, const struct json_node *n,
                    const struct json_place *at, struct err *err)
{
    struct store_rule *r = out;
    int i, rc = json_take_word(n, at, ends, &i, err);

    if (rc == 0) {
        r->at_end = (enum store_end)i;
    }
    return rc;
}

static bool has(const struct json_node *object, const char *name)
{
    return json_tree_member(object, name) != NULL;
}

static int read_retention(void *out, const struct json_node *n,
                          const struct json_place *at, struct err *err)
{
    static const struct json_member members[] = {
        {"minimum", json_take_time, RULE(minimum_ms)},
        {"maximum", json_take_time, RULE(maximum_ms)},
        {"mode", read_mode, 0},
        {"hold", json_take_bool, RULE(hold)},
        {"versions", read_versions, 0},
        {"at_end", read_end, 0},
        {NULL, NULL, 0}};
    struct store_rule *r = out;
    int rc = json_take_members(r, n, at, members, err);

    if (rc != 0) {
        return rc;
    }
    if (r->mode != STORE_MODE_NONE && r->minimum_ms == 0) {
        return json_refuse(err, at, "\"mode\" requires \"minimum\"");
    }
    if (has(n, "at_end") && r->maximum_ms == 0) {
        return json_refuse(err, at, "at_end requires a maximum");
    }
    if (r->maximum_ms != 0 && r->maximum_ms < r->minimum_ms) {
        return json_refuse(err, at, "the maximum is shorter than the minimum");
    }
    if (r->minimum_ms != 0 && r->mode == STORE_MODE_NONE) {
        r->mode = STORE_MODE_GOVERNANCE;
    }
    return 0;
}

/* ---- privacy ---- */

static int read_sealing(void *out, const struct json_node *n,
                        const struct json_place *at, struct err *err)
{
    struct store_rule *r = out;
    int i, rc = json_take_word(n, at, sealings, &i, err);

    if (rc == 0) {
        r->sealing = (enum store_sealing)i;
    }
    return rc;
}

static int read_recipients(void *out, const struct json_node *n,
                           const struct json_place *at, struct err *err)
{
    struct store_rule *r = out;
    struct seal_recipient recipient;

    if (n->kind != JSON_ARRAY || n->count == 0 ||
        n->count > STORE_POLICY_RECIPIENTS_MAX) {
        return json_refuse(
            err, at,
            "must be an array of 1 to %d public keys in age format (age1...)",
            STORE_POLICY_RECIPIENTS_MAX);
    }
    for (const struct json_node *i = n->first; i != NULL; i = i->next) {
        const struct json_place here = {at, NULL, r->recipient_count};
        if (i->kind != JSON_STRING ||
            seal_recipient_parse(i->text, &recipient, NULL) != 0) {
            return json_refuse(err, &here,
                               "must be a public key in age format (age1...)");
        }
        seal_recipient_id(&recipient, r->recipients[r->recipient_count++]);
    }
    return 0;
}

static int read_access_log(void *out, const struct json_node *n,
                           const struct json_place *at, struct err *err)
{
    struct store_rule *r = out;
    int i, rc = json_take_word(n, at, tellings, &i, err);

    if (rc == 0) {
        r->telling = (enum store_telling)(STORE_TELLING_DENIED + i);
    }
    return rc;
}

static int read_words(void *words, const struct json_node *n,
                      const struct json_place *at, struct err *err)
{
    struct store_words *out = words;
    int rc = 0;

    if (n->kind != JSON_ARRAY || n->count == 0 ||
        n->count > STORE_POLICY_WORDS_MAX) {
        return json_refuse(err, at, "must be an array of 1 to %d strings",
                           STORE_POLICY_WORDS_MAX);
    }
    out->items = mem_calloc(n->count, sizeof *out->items);
    for (const struct json_node *i = n->first; i != NULL && rc == 0;
         i = i->next) {
        const struct json_place here = {at, NULL, out->count};
        rc = json_take_text(i, &here, 1, STORE_POLICY_WORD_MAX,
                            &out->items[out->count], err);
        out->count += rc == 0;
    }
    return rc;
}

static int read_names(void *out, const struct json_node *n,
                      const struct json_place *at, struct err *err)
{
    struct store_rule *r = out;
    int i, rc = json_take_word(n, at, namings, &i, err);

    r->names_sealed = rc == 0;
    return rc;
}

static int read_privacy(void *out, const struct json_node *n,
                        const struct json_place *at, struct err *err)
{
    static const struct json_member members[] = {
        {"sealing", read_sealing, 0},
        {"key", read_name, RULE(key)},
        {"recipients", read_recipients, 0},
        {"may_open", read_words, RULE(openers)},
        {"purpose", read_words, RULE(purposes)},
        {"names", read_names, 0},
        {"access_log", read_access_log, 0},
        {NULL, NULL, 0}};
    struct store_rule *r = out;
    int rc = json_take_members(r, n, at, members, err);

    if (rc == 0 && r->key != NULL && r->sealing != STORE_SEALING_CLUSTER) {
        rc = json_refuse(
            err, at, "\"key\" is allowed only if \"sealing\" is \"cluster\"");
    }
    if (rc == 0 && r->openers.count > 0 &&
        r->sealing != STORE_SEALING_CLUSTER) {
        rc = json_refuse(
            err, at,
            "\"may_open\" is allowed only if \"sealing\" is \"cluster\"");
    }
    if (rc == 0 && r->recipient_count > 0 &&
        r->sealing != STORE_SEALING_END_TO_END) {
        rc = json_refuse(
            err, at,
            "\"recipients\" is allowed only if \"sealing\" is \"end-to-end\"");
    }
    return rc;
}

/* ---- recoding ---- */

static int read_code(void *out, const struct json_node *n,
                     const struct json_place *at, struct err *err)
{
    struct store_rule *r = out;
    struct err why = {{0}};

    if (n->kind != JSON_STRING) {
        return json_refuse(err, at,
                           "must be an erasure code, such as \"6+2+2\"");
    }
    return ec_policy_parse(n->text, &r->recode, &why) == 0
               ? 0
               : json_refuse(err, at, "%s", why.text);
}

static int read_recode(void *out, const struct json_node *n,
                       const struct json_place *at, struct err *err)
{
    static const struct json_member members[] = {
        {"after", json_take_time, RULE(recode_ms)},
        {"ec", read_code, 0},
        {NULL, NULL, 0}};
    int rc = json_take_members(out, n, at, members, err);

    return rc == 0 && (!has(n, "after") || !has(n, "ec"))
               ? json_refuse(err, at, "\"after\" and \"ec\" must both be given")
               : rc;
}

/* ---- rules ---- */

static int read_prefix(void *out, const struct json_node *n,
                       const struct json_place *at, struct err *err)
{
    struct key_scope *keys = out;
    char *text = nullptr;

    if (keys->text != nullptr) {
        return json_refuse(err, at,
                           "a rule has a prefix or a pattern, but not both");
    }
    int rc = json_take_text(n, at, 0, KEY_SCOPE_MAX, &text, err);

    *keys = key_prefix(text);
    return rc;
}

static int read_pattern(void *out, const struct json_node *n,
                        const struct json_place *at, struct err *err)
{
    struct key_scope *keys = out;
    struct err why = {};
    int rc = read_prefix(keys, n, at, err);

    if (rc != 0) {
        return rc;
    }
    keys->is_pattern = true;
    return key_pattern_validate(keys->text, &why) == 0
               ? 0
               : json_refuse(err, at, "%s", why.text);
}

static int read_about(void *out, const struct json_node *n,
                      const struct json_place *at, struct err *err)
{
    (void)out;
    return n->kind == JSON_STRING ? 0 : json_refuse(err, at, "a text");
}

static int read_rule(struct store_policy *p, const struct json_node *n,
                     const struct json_place *at, struct err *err)
{
    static const struct json_member members[] = {
        {"name", read_name, RULE(name)},
        {"about", read_about, 0},
        {"prefix", read_prefix, RULE(keys)},
        {"pattern", read_pattern, RULE(keys)},
        {"retention", read_retention, 0},
        {"privacy", read_privacy, 0},
        {"recode", read_recode, 0},
        {NULL, NULL, 0}};
    struct store_rule *r = &p->rules[p->count];
    int rc = json_take_members(r, n, at, members, err);

    p->count++; /* what was read is freed with the rest */
    if (rc != 0) {
        return rc;
    }
    if (r->name == NULL) {
        return json_refuse(err, at, "every rule needs a name");
    }
    if (r->keys.text == NULL) {
        r->keys = key_prefix(mem_strdup(""));
    }
    r->sample = key_scope_sample(r->keys, key_prefix(""));
    if (r->names_sealed && r->keys.text[0] != '\0' &&
        !text_ends(r->keys.text, "/")) {
        return json_refuse(
            err, at, "the prefix must end in / if \"names\" is \"sealed\"");
    }
    for (size_t i = 0; i + 1 < p->count; i++) {
        if (strcmp(p->rules[i].name, r->name) == 0) {
            return json_refuse(
                err, at,
                "the name of rules[%zu] is also %s; rule names must be unique",
                i, r->name);
        }
    }
    return 0;
}

static int read_rules(void *out, const struct json_node *n,
                      const struct json_place *at, struct err *err)
{
    struct store_policy *p = out;
    int rc = 0;

    if (n->kind != JSON_ARRAY || n->count > STORE_POLICY_RULES_MAX) {
        return json_refuse(err, at, "must be an array of at most %d rules",
                           STORE_POLICY_RULES_MAX);
    }
    p->rules = mem_calloc(n->count + 1, sizeof *p->rules);
    for (const struct json_node *i = n->first; i != NULL && rc == 0;
         i = i->next) {
        const struct json_place here = {at, NULL, p->count};
        rc = read_rule(p, i, &here, err);
    }
    return rc;
}

/* ---- the document ---- */

static int read_version(void *out, const struct json_node *n,
                        const struct json_place *at, struct err *err)
{
    (void)out;
    return n->kind == JSON_NUMBER && strcmp(n->text, "1") == 0
               ? 0
               : json_refuse(err, at, "only version 1 exists");
}

static int read_bucket(void *out, const struct json_node *n,
                       const struct json_place *at, struct err *err)
{
    return json_take_text(n, at, PREFIXES_MIN, BUCKET_MAX, out, err);
}

/* ---- redaction ---- */

static int read_json_name(void *out, const struct json_node *n,
                          const struct json_place *at, struct err *err)
{
    return json_take_text(n, at, 1, METADATA_NAME_MAX, out, err);
}

/* Append the member @name of @object, whose names @take judges; [] when it is
 * not there. */
static int put_names(struct json_writer *w, const struct json_node *object,
                     const char *name, json_member_reader *take,
                     const struct json_place *up, struct err *err)
{
    const struct json_node *list = json_tree_member(object, name);
    const struct json_node *n = list != NULL ? list->first : NULL;
    const struct json_place at = {up, name, 0};
    struct json_place here = {&at, NULL, 0};
    int rc = 0;

    if (list != NULL &&
        (list->kind != JSON_ARRAY || list->count > STORE_POLICY_REDACT_MAX)) {
        return json_refuse(err, &at, "must be an array of at most %d names",
                           STORE_POLICY_REDACT_MAX);
    }
    json_write_array(w, name);
    for (; n != NULL && rc == 0; n = n->next) {
        char *text = NULL;
        rc = take(&text, n, &here, err);
        if (rc == 0) {
            json_write_text(w, NULL, text);
            here.index++;
            free(text);
        }
    }
    json_write_end(w);
    return rc;
}

/* read_redact looks at it. */
static int pass(void *out, const struct json_node *n,
                const struct json_place *at, struct err *err)
{
    (void)out;
    (void)n;
    (void)at;
    (void)err;
    return 0;
}

static int read_redact(void *out, const struct json_node *n,
                       const struct json_place *at, struct err *err)
{
    static const struct json_member members[] = {
        {"metadata", pass, 0}, {"json", pass, 0}, {NULL, NULL, 0}};
    struct store_policy *p = out;
    struct buf b = {0};
    struct json_writer w = json_write_start(&b);
    int rc = json_take_members(p, n, at, members, err);

    if (rc == 0) {
        rc = put_names(&w, n, "metadata", read_field, at, err);
    }
    if (rc == 0) {
        rc = put_names(&w, n, "json", read_json_name, at, err);
    }
    json_write_finish(&w);
    if (rc == 0 && b.len > STORE_POLICY_REDACT_BYTES) {
        rc = json_refuse(
            err, at,
            "the list of names to redact may have at most %d bytes in total",
            STORE_POLICY_REDACT_BYTES);
    }
    if (rc == 0) {
        p->redact = mem_strndup((const char *)b.data, b.len);
    }
    buf_free(&b);
    return rc;
}

/* ---- hashes that stand for what is said ---- */

#define HASH_BEGIN 2166136261u /* FNV-1a */

static uint32_t hash(uint32_t h, const void *p, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        h = (h ^ ((const uint8_t *)p)[i]) * 16777619u;
    }
    return h;
}

static uint32_t recodes_of(const struct store_policy *p)
{
    uint32_t h = 0;

    for (size_t i = 0; i < p->count; i++) {
        const struct store_rule *r = &p->rules[i];
        char text[48 + EC_POLICY_TEXT_MAX], code[EC_POLICY_TEXT_MAX];
        if (r->recode_ms == 0) {
            continue;
        }
        snprintf(text, sizeof text, "%llu %s", (unsigned long long)r->recode_ms,
                 ec_policy_text(r->recode, code));
        h = hash(h != 0 ? h : HASH_BEGIN, r->sample, strlen(r->sample) + 1);
        h = hash(h, text, strlen(text) + 1);
        h = h != 0 ? h : 1;
    }
    return h;
}

/* ---- residency ---- */

/* Of the names, each with the NUL behind it. */
static uint32_t realm_of(const struct store_zones *z)
{
    uint32_t h = HASH_BEGIN;

    for (size_t i = 0; i < z->count; i++) {
        h = hash(h, z->names[i], strlen(z->names[i]) + 1);
    }
    return h != 0 ? h : 1;
}

static void free_zones(struct store_zones *z)
{
    names_free_each(z->names, z->count);
    z->count = 0;
}

static int take_zones(const struct json_node *n, const struct json_place *at,
                      struct store_zones *out, struct err *err)
{
    int rc = 0;

    if (n->kind != JSON_ARRAY || n->count == 0 ||
        n->count > STORE_POLICY_ZONES_MAX) {
        return json_refuse(err, at, "must be an array of 1 to %d zones",
                           STORE_POLICY_ZONES_MAX);
    }
    for (const struct json_node *i = n->first; i != NULL && rc == 0;
         i = i->next) {
        const struct json_place here = {at, NULL, out->count};
        rc = json_take_text(i, &here, 1, BUCKET_MAX, &out->names[out->count],
                            err);
        out->count += rc == 0;
    }
    qsort(out->names, out->count, sizeof out->names[0], text_order);
    for (size_t i = 1; i < out->count && rc == 0; i++) {
        if (strcmp(out->names[i - 1], out->names[i]) == 0) {
            rc = json_refuse(err, at, "%s is named twice", out->names[i]);
        }
    }
    return rc;
}

static int read_data_zones(void *out, const struct json_node *n,
                           const struct json_place *at, struct err *err)
{
    struct store_policy *p = out;
    int rc = take_zones(n, at, &p->data, err);

    p->realm = realm_of(&p->data);
    return rc;
}

/* Leave in @z what @other has, too. */
static void keep_common(struct store_zones *z, const struct store_zones *other)
{
    size_t n = 0;

    for (size_t i = 0; i < z->count; i++) {
        if (bsearch(&z->names[i], other->names, other->count,
                    sizeof other->names[0], text_order) != NULL) {
            z->names[n++] = z->names[i];
        } else {
            free(z->names[i]);
        }
    }
    z->count = n;
}

/* Of the catalogue, of keys and of repair: each is about all servers. */
static int read_server_zones(void *out, const struct json_node *n,
                             const struct json_place *at, struct err *err)
{
    struct store_policy *p = out;
    struct store_zones zones = {.count = 0};
    int rc = take_zones(n, at, &zones, err);

    if (rc == 0 && p->servers.count == 0) {
        p->servers = zones;
        return 0;
    }
    if (rc == 0) {
        keep_common(&p->servers, &zones);
        if (p->servers.count == 0) {
            rc = json_refuse(
                err, at,
                "the lists \"catalogue\", \"keys\" and \"repair\" must have at "
                "least one zone in common, because servers may run only in "
                "zones that are in all of these lists");
        }
    }
    free_zones(&zones);
    return rc;
}

/* Parity has the places of data: whoever names them is to know that. */
static int judge_parity(const struct store_policy *p, const struct json_node *n,
                        const struct json_place *up, struct err *err)
{
    const struct json_place at = {up, "parity", 0};
    struct store_zones zones = {.count = 0};
    int rc = take_zones(n, &at, &zones, err);

    if (rc == 0 && realm_of(&zones) != p->realm) {
        rc =
            json_refuse(err, &at, "must name the same zones as residency.data");
    }
    free_zones(&zones);
    return rc;
}

static int read_residency(void *out, const struct json_node *n,
                          const struct json_place *at, struct err *err)
{
    static const struct json_member members[] = {
        {"data", read_data_zones, 0},
        {"parity", pass, 0},
        {"catalogue", read_server_zones, 0},
        {"keys", read_server_zones, 0},
        {"repair", read_server_zones, 0},
        {"strict", json_take_bool, POLICY(strict)},
        {NULL, NULL, 0}};
    struct store_policy *p = out;
    const struct json_node *parity;
    int rc = json_take_members(out, n, at, members, err);

    if (rc == 0 && !has(n, "data")) {
        return json_refuse(err, at, "data: is missing");
    }
    if (rc != 0) {
        return rc;
    }
    p->catalogue_confined = has(n, "catalogue");
    p->keys_confined = has(n, "keys");
    if (has(n, "strict") &&
        !(p->strict && (p->catalogue_confined || p->keys_confined))) {
        return json_refuse(err, at,
                           "strict: true needs the list "
                           "\"catalogue\" or \"keys\"");
    }
    parity = json_tree_member(n, "parity");
    return parity != NULL ? judge_parity(out, parity, at, err) : rc;
}

static int read_document(struct store_policy *p, const struct json_node *root,
                         struct err *err)
{
    static const struct json_member members[] = {
        {"version", read_version, 0},
        {"about", read_about, 0},
        {"bucket", read_bucket, POLICY(bucket)},
        {"residency", read_residency, 0},
        {"subject", read_field, POLICY(subject)},
        {"redact", read_redact, 0},
        {"rules", read_rules, 0},
        {NULL, NULL, 0}};
    static const char *const wanted[] = {"version", "bucket"};
    static const struct json_place rules = {NULL, "rules", 0};
    int rc = json_take_members(p, root, NULL, members, err);

    for (size_t i = 0; i < sizeof wanted / sizeof wanted[0] && rc == 0; i++) {
        const struct json_place at = {NULL, wanted[i], 0};
        rc = has(root, wanted[i]) ? 0 : json_refuse(err, &at, "is missing");
    }
    if (rc == 0 && p->count == 0 && !has(root, "subject") &&
        !has(root, "redact") && !has(root, "residency")) {
        rc = json_refuse(err, &rules,
                         "is missing or empty, and the policy has no subject, "
                         "redact or residency");
    }
    return rc;
}

int store_policy_read(const void *doc, size_t len, struct store_policy **out,
                      struct err *err)
{
    struct store_policy *p;
    struct json_tree *tree;
    int rc;

    if (len > STORE_POLICY_BYTES_MAX) {
        return err_set(err, ERR_LIMIT, "longer than %d bytes",
                       STORE_POLICY_BYTES_MAX);
    }
    rc = json_tree_read(doc, len, &tree, err);
    if (rc != 0) {
        return rc;
    }
    p = mem_alloc(sizeof *p);
    rc = read_document(p, json_tree_root(tree), err);
    json_tree_free(tree);
    if (rc != 0) {
        store_policy_free(p);
        return rc;
    }
    p->recodes = recodes_of(p);
    *out = p;
    return 0;
}

void store_policy_free(struct store_policy *p)
{
    if (p == NULL) {
        return;
    }
    for (size_t i = 0; i < p->count; i++) {
        free(p->rules[i].name);
        free((char *)p->rules[i].keys.text);
        free(p->rules[i].sample);
        free(p->rules[i].key);
        names_free(p->rules[i].openers.items, p->rules[i].openers.count);
        names_free(p->rules[i].purposes.items, p->rules[i].purposes.count);
    }
    free_zones(&p->data);
    free_zones(&p->servers);
    free(p->rules);
    free(p->subject);
    free(p->redact);
    free(p->bucket);
    free(p);
}
