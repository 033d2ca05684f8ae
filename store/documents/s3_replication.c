#include "store/documents/s3_replication.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/units.h"
#include "crypto/digest.h"
#include "meta/tables/replication/command_link.h"
#include "store/documents/s3_names.h"
#include "store/documents/s3_tree.h"
#include "store/documents/s3_xml.h"

#define ROOT "ReplicationConfiguration"
#define KMS_KEY_MAX 2048 /* as in AWS */

static enum s3_error not_there(struct err *err, const char *what)
{
    err_set(err, ERR_UNSUPPORTED, "%s is not implemented", what);
    return S3_NotImplemented;
}

/* <Status>Enabled</Status>, or Disabled. */
static enum s3_error read_status(const struct s3_node *n, bool *out,
                                 struct err *err)
{
    char *word = NULL;
    bool good = s3_node_word(s3_node_child(n, "Status"), &word, err) == 0;

    *out = good && strcmp(word, "Enabled") == 0;
    good = *out || (good && strcmp(word, "Disabled") == 0);
    free(word);
    return good ? S3_OK : s3_config_malformed(err);
}

/* The same in an element @name; a missing one is @absent. */
static enum s3_error take_status(const struct s3_node *parent, const char *name,
                                 bool absent, bool *out, struct err *err)
{
    static const char *const names[] = {"!Status", NULL};
    const struct s3_node *n = s3_node_child(parent, name);

    *out = absent;
    if (n == NULL) {
        return S3_OK;
    }
    return s3_node_check(n, names, err) == 0 ? read_status(n, out, err)
                                             : s3_config_malformed(err);
}

/* ---- filters ---- */

static enum s3_error take_filter(const struct s3_node *n,
                                 struct s3_replication_rule *r, struct err *err)
{
    static const char *const in_filter[] = {"Prefix", "Tag", "And", NULL};
    static const char *const in_and[] = {"Prefix", "*Tag", NULL};
    const struct s3_node *both = s3_node_child(n, "And");
    enum s3_error e;

    if (s3_node_check(n, in_filter, err) != 0 || n->children > 1 ||
        (both != NULL && s3_node_check(both, in_and, err) != 0)) {
        return s3_config_malformed(err);
    }
    n = both != NULL ? both : n;
    e = s3_prefix_read(s3_node_child(n, "Prefix"), &r->prefix, err);
    return e == S3_OK ? s3_tags_take_among(n, S3_TAGS_OBJECT_MAX, &r->tags, err)
                      : e;
}

/* ---- where to ---- */

/* The part of @arn between its @n-th colon and the next, or its end. */
static char *part_of(const char *arn, int n)
{
    while (n > 0 && arn != NULL) {
        arn = strchr(arn, ':');
        arn = arn != NULL ? arn + 1 : NULL;
        n--;
    }
    return arn != NULL ? mem_strndup(arn, strcspn(arn, ":")) : mem_strdup("");
}

static enum s3_error take_arn(const char *arn, struct s3_replication *out,
                              struct err *err)
{
    bool minio = text_starts(arn, "arn:minio:replication:");
    char *remote = part_of(arn, minio ? 4 : 3);
    char *bucket = part_of(arn, 5);
    const char *why;
    enum s3_error e = S3_OK;

    if ((!minio && !text_starts(arn, "arn:aws:s3:")) || remote[0] == '\0' ||
        strlen(remote) > META_REMOTE_NAME_MAX ||
        !s3_bucket_name_valid(bucket, &why)) {
        err_set(err, ERR_BAD_INPUT,
                "Destination: expected arn:aws:s3:REMOTE::BUCKET, where REMOTE "
                "is listed by godwit remote ls, not %.200s",
                arn);
        e = S3_InvalidArgument;
    } else if (out->remote[0] != '\0' && (strcmp(out->remote, remote) != 0 ||
                                          strcmp(out->bucket, bucket) != 0)) {
        e = not_there(err,
                      "Replication of one bucket to more than one destination");
    } else {
        snprintf(out->remote, sizeof out->remote, "%s", remote);
        snprintf(out->bucket, sizeof out->bucket, "%s", bucket);
    }
    free(remote);
    free(bucket);
    return e;
}

static enum s3_error take_kms_key(const struct s3_node *n,
                                  struct s3_replication_rule *r,
                                  struct err *err)
{
    static const char *const names[] = {"!ReplicaKmsKeyID", NULL};
    size_t len;

    if (s3_node_check(n, names, err) != 0 ||
        s3_node_word(n->first, &r->kms_key, err) != 0) {
        return s3_config_malformed(err);
    }
    len = strlen(r->kms_key);
    return len == 0 || len > KMS_KEY_MAX || text_has_control(r->kms_key, len)
               ? s3_refuse(err, S3_InvalidArgument,
                           "ReplicaKmsKeyID: must have 1 to 2048 printable "
                           "characters")
               : S3_OK;
}

static enum s3_error take_destination(const struct s3_node *n,
                                      struct s3_replication_rule *r,
                                      struct s3_replication *out,
                                      struct err *err)
{
    static const char *const names[] = {"!Bucket",
                                        "Account",
                                        "StorageClass",
                                        "AccessControlTranslation",
                                        "EncryptionConfiguration",
                                        "ReplicationTime",
                                        "Metrics",
                                        NULL};
    const char *arn = "";

    if (s3_node_check(n, names, err) != 0 ||
        s3_node_text(s3_node_child(n, "Bucket"), &arn, err) != 0) {
        return s3_config_malformed(err);
    }
    for (const struct s3_node *c = n->first; c != NULL; c = c->next) {
        enum s3_error e = S3_OK;
        if (strcmp(c->name, "EncryptionConfiguration") == 0) {
            e = take_kms_key(c, r, err);
        } else if (strcmp(c->name, "Bucket") != 0) {
            e = not_there(err, c->name);
        }
        if (e != S3_OK) {
            return e;
        }
    }
    return take_arn(arn, out, err);
}

/* ---- options ---- */

bool s3_link_hours_parse(const char *text, struct s3_link_options *out)
{
    size_t len = strcspn(text, "-");
    uint64_t from, to;

    if (text[len] != '-' || !text_u64_n(text, len, &from) ||
        !text_u64(text + len + 1, &to) || from > 23 || to > 24 || from == to) {
        return false;
    }
    out->from_hour = (unsigned)from;
    out->to_hour = (unsigned)to % 24;
    return true;
}

bool s3_link_is_open(const struct s3_link_options *o, uint64_t now_ms)
{
    unsigned hour = (unsigned)(now_ms / HOUR_MS % 24);

    return o->from_hour < o->to_hour
               ? hour >= o->from_hour && hour < o->to_hour
               : hour >= o->from_hour || hour < o->to_hour;
}

static enum s3_error take_options(const struct s3_node *n,
                                  struct s3_link_options *o, struct err *err)
{
    static const char *const names[] = {"Both", "Group", "Previous",
                                        "Rate", "Hours", NULL};
    const struct s3_node *both = s3_node_child(n, "Both");
    const struct s3_node *group = s3_node_child(n, "Group");
    const struct s3_node *rate = s3_node_child(n, "Rate");
    const struct s3_node *hours = s3_node_child(n, "Hours");
    const struct s3_node *previous = s3_node_child(n, "Previous");
    const char *text = NULL, *remote = "";

    if (s3_node_check(n, names, err) != 0 ||
        (previous != NULL && s3_node_text(previous, &remote, err) != 0) ||
        (both != NULL && s3_node_bool(both, &o->both, err) != 0) ||
        (group != NULL && s3_node_bool(group, &o->group, err) != 0) ||
        (rate != NULL && s3_node_u64(rate, &o->rate, err) != 0) ||
        (hours != NULL && s3_node_text(hours, &text, err) != 0)) {
        return s3_config_malformed(err);
    }
    if (previous != NULL &&
        (!o->group || strlen(remote) >= sizeof o->previous)) {
        return s3_refuse(
            err, S3_InvalidArgument,
            "Previous: must be the name of a remote, and is allowed "
            "only in links that a site group manages");
    }
    snprintf(o->previous, sizeof o->previous, "%s", remote);
    if (rate != NULL && o->rate < S3_REPLICATION_RATE_MIN) {
        return s3_refuse(err, S3_InvalidArgument,
                         "Rate: must be at least 1024 bytes a second");
    }
    if (text != NULL && !s3_link_hours_parse(text, o)) {
        return s3_refuse(
            err, S3_InvalidArgument,
            "Hours: must be a start hour and a different end hour, "
            "such as 22-6");
    }
    return S3_OK;
}

/* ---- rules ---- */

/* Changes of replicas are always replicated, and so are objects with SSE-KMS
 * unless the rule plainly says otherwise. Earlier releases have stored any
 * SseKmsEncryptedObjects, so an invalid one is no error here. */
static enum s3_error take_criteria(const struct s3_node *rule,
                                   struct s3_replication_rule *r,
                                   struct err *err)
{
    static const char *const names[] = {"SseKmsEncryptedObjects",
                                        "ReplicaModifications", NULL};
    const struct s3_node *of = s3_node_child(rule, "SourceSelectionCriteria");
    struct err ignored = {{0}};
    bool on;

    if (of == NULL) {
        return S3_OK;
    }
    if (s3_node_check(of, names, err) != 0) {
        return s3_config_malformed(err);
    }
    r->skips_kms = take_status(of, "SseKmsEncryptedObjects", true, &on,
                               &ignored) == S3_OK &&
                   !on;
    return take_status(of, "ReplicaModifications", false, &on, err);
}

static enum s3_error take_rule(const struct s3_node *n,
                               struct s3_replication_rule *r,
                               struct s3_replication *out, struct err *err)
{
    static const char *const names[] = {"ID",
                                        "Priority",
                                        "Prefix",
                                        "Filter",
                                        "!Status",
                                        "SourceSelectionCriteria",
                                        "ExistingObjectReplication",
                                        "DeleteMarkerReplication",
                                        "DeleteReplication",
                                        "!Destination",
                                        NULL};
    const struct s3_node *filter = s3_node_child(n, "Filter");
    const struct s3_node *priority = s3_node_child(n, "Priority");
    enum s3_error e;

    if (s3_node_check(n, names, err) != 0 ||
        (priority != NULL && s3_node_u64(priority, &r->priority, err) != 0)) {
        return s3_config_malformed(err);
    }
    e = read_status(n, &r->enabled, err);
    if (e == S3_OK) {
        e = filter != NULL
                ? take_filter(filter, r, err)
                : s3_prefix_read(s3_node_child(n, "Prefix"), &r->prefix, err);
    }
    if (e == S3_OK) { /* rules without a filter are of the older schema */
        e = take_status(n, "DeleteMarkerReplication", filter == NULL,
                        &r->markers, err);
    }
    if (e == S3_OK && r->markers && r->tags.count > 0) {
        e = s3_refuse(err, S3_InvalidRequest,
                      "Delete marker replication is not supported if any Tag "
                      "filter is specified.");
    }
    if (e == S3_OK) {
        e = take_status(n, "ExistingObjectReplication", false, &r->existing,
                        err);
    }
    if (e == S3_OK) {
        e = take_status(n, "DeleteReplication", false, &r->removals, err);
    }
    if (e == S3_OK) {
        e = take_criteria(n, r, err);
    }
    return e == S3_OK
               ? take_destination(s3_node_child(n, "Destination"), r, out, err)
               : e;
}

/* What was read belongs to @out, on failure too. */
static enum s3_error take_rules(const struct s3_node *root,
                                struct s3_replication *out, struct err *err)
{
    static const char *const names[] = {"Role", "*Rule", "Godwit", NULL};
    const struct s3_node *options = s3_node_child(root, "Godwit");
    const struct s3_node *n = s3_node_child(root, "Rule");
    enum s3_error e = S3_OK;

    if (s3_node_check(root, names, err) != 0 || n == NULL) {
        return s3_config_malformed(err);
    }
    if (root->children > S3_REPLICATION_RULES_MAX + 1u + (options != NULL)) {
        return s3_refuse(err, S3_InvalidRequest, "at most 1,000 rules");
    }
    if (options != NULL) {
        e = take_options(options, &out->options, err);
    }
    out->rules = mem_calloc(root->children, sizeof out->rules[0]);
    for (; n != NULL && e == S3_OK; n = s3_node_again(n)) {
        e = take_rule(n, &out->rules[out->count++], out, err);
    }
    return e;
}

void s3_replication_free(struct s3_replication *r)
{
    for (size_t i = 0; i < r->count; i++) {
        free(r->rules[i].prefix);
        free(r->rules[i].kms_key);
        s3_tags_free(&r->rules[i].tags);
    }
    free(r->rules);
    free(r->author);
    *r = (struct s3_replication){.count = 0};
}

/* Refuses the valid rule @n, which was read as @r, if it excludes objects in a
 * way that a link does not obey. */
static enum s3_error judge_exclusions(const struct s3_node *n,
                                      const struct s3_replication_rule *r,
                                      struct err *err)
{
    const struct s3_node *prefix = s3_node_child(n, "Prefix");
    const struct s3_node *criteria =
        s3_node_child(n, "SourceSelectionCriteria");
    bool sends_kms;

    if (prefix != NULL && !text_starts(r->prefix, prefix->text)) {
        return s3_refuse(err, S3_MalformedXML,
                         "a Rule with a Filter must have its Prefix inside "
                         "that Filter");
    }
    return take_status(criteria, "SseKmsEncryptedObjects", true, &sends_kms,
                       err);
}

/* A disabled rule sends nothing, and any stored rule can still be disabled. */
static enum s3_error judge_new_rules(const struct s3_node *root,
                                     const struct s3_replication *r,
                                     struct err *err)
{
    const struct s3_node *n = s3_node_child(root, "Rule");
    enum s3_error e = S3_OK;

    for (size_t i = 0; i < r->count && e == S3_OK; i++, n = s3_node_again(n)) {
        if (r->rules[i].enabled) {
            e = judge_exclusions(n, &r->rules[i], err);
        }
    }
    return e;
}

static enum s3_error judge(const void *p, size_t len, bool is_new,
                           struct buf *out, struct err *err)
{
    struct s3_replication r = {.count = 0};
    struct s3_node *root;
    enum s3_error e;

    if (s3_tree_read(p, len, ROOT, &root, err) != 0) {
        return s3_config_unreadable(err);
    }
    e = take_rules(root, &r, err);
    if (e == S3_OK && is_new) {
        e = judge_new_rules(root, &r, err);
    }
    if (e == S3_OK) {
        command_link_begin(out, r.remote);
        s3_tree_write(root, out);
    }
    s3_replication_free(&r);
    s3_tree_free(root);
    return e;
}

enum s3_error s3_replication_judge(const void *p, size_t len, struct buf *out,
                                   struct err *err)
{
    return judge(p, len, false, out, err);
}

enum s3_error s3_replication_judge_new(const void *p, size_t len,
                                       struct buf *out, struct err *err)
{
    return judge(p, len, true, out, err);
}

/* Other rules are another walk, but other flags are not. */
static uint64_t walk_of(const uint8_t *value, size_t len)
{
    uint8_t head[sizeof(uint64_t)];
    uint64_t crc;

    memcpy(head, value, sizeof head);
    command_link_set_flags(head, 0);
    crc = crc64nvme(0, head, sizeof head);
    crc = crc64nvme(crc, value + sizeof head, len - sizeof head);
    return (crc & INT64_MAX) | 1;
}

bool s3_replication_read(const void *value, size_t len,
                         struct s3_replication *out)
{
    struct command_bytes remote;
    size_t begin = command_link_remote(value, len, &remote);
    struct command_bytes author;
    const uint8_t *document;
    struct s3_node *root;
    bool good;

    *out = (struct s3_replication){.count = 0};
    if (begin == 0) {
        return false;
    }
    document = (const uint8_t *)value + begin;
    author = config_author(document, len - begin);
    len = begin + config_document_len(document, len - begin);
    if (s3_tree_read(document, len - begin, ROOT, &root, NULL) != 0) {
        return false;
    }
    good = take_rules(root, out, NULL) == S3_OK;
    s3_tree_free(root);
    if (!good) {
        s3_replication_free(out);
        return false;
    }
    if (author.len > 0) {
        out->author = memcpy(mem_alloc(author.len), author.p, author.len);
        out->author_len = author.len;
    }
    out->ordered = command_link_is_ordered(value, len);
    out->since_ms = command_link_since(value);
    out->disabled = true;
    for (size_t i = 0; i < out->count; i++) {
        out->disabled = out->disabled && !out->rules[i].enabled;
        out->existing |= out->rules[i].enabled && out->rules[i].existing;
        out->skips_kms |= out->rules[i].skips_kms;
    }
    out->changed = command_link_edition(value) != 0;
    out->scanned = command_link_is_scanned(value);
    out->flags = command_link_flags(value);
    if (out->existing || out->changed) {
        out->walk = walk_of(value, len);
    }
    return true;
}

enum s3_link_kind s3_link_kind_of(const void *value, size_t len)
{
    struct s3_replication rules = {.count = 0};
    enum s3_link_kind kind = S3_LINK_NONE;

    if (s3_replication_read(value, len, &rules)) {
        kind = rules.options.group ? S3_LINK_OF_GROUP : S3_LINK_PLAIN;
    }
    s3_replication_free(&rules);
    return kind;
}

uint64_t s3_replication_walk(const struct s3_replication *r,
                             enum meta_queue_kind queue)
{
    return queue == META_QUEUE_FIRST || r->options.previous[0] != '\0' ? r->walk
                                                                       : 0;
}

/* ---- writing ---- */

static void write_status(struct buf *out, const char *name, bool is_enabled)
{
    buf_printf(out, "<%s><Status>%s</Status></%s>", name,
               is_enabled ? "Enabled" : "Disabled", name);
}

static void write_arn(const char *remote, const char *bucket, struct buf *out)
{
    char *arn = mem_printf("arn:aws:s3:%s::%s", remote, bucket);

    xml_text(out, "Bucket", arn);
    free(arn);
}

static void write_options(const struct s3_link_options *o, struct buf *out)
{
    bool hours = o->from_hour != o->to_hour;

    if (!o->both && o->rate == 0 && !hours) {
        return;
    }
    xml_open(out, "Godwit");
    if (o->both) {
        xml_bool(out, "Both", true);
    }
    if (o->group) {
        xml_bool(out, "Group", true);
    }
    if (o->previous[0] != '\0') {
        xml_text(out, "Previous", o->previous);
    }
    if (o->rate != 0) {
        xml_u64(out, "Rate", o->rate);
    }
    if (hours) {
        buf_printf(out, "<Hours>%u-%u</Hours>", o->from_hour, o->to_hour);
    }
    xml_close(out, "Godwit");
}

void s3_replication_write(const struct s3_link_plan *plan, struct buf *out)
{
    buf_str(out, "<" ROOT
                 "><Role></Role><Rule><ID>link</ID>"
                 "<Priority>1</Priority><Status>Enabled</Status><Filter>");
    xml_text(out, "Prefix", plan->prefix);
    buf_str(out, "</Filter>");
    write_status(out, "DeleteMarkerReplication", !plan->skips_markers);
    write_status(out, "ExistingObjectReplication", !plan->skips_existing);
    if (plan->removals) {
        write_status(out, "DeleteReplication", true);
    }
    xml_open(out, "Destination");
    write_arn(plan->remote, plan->bucket, out);
    buf_str(out, "</Destination></Rule>");
    write_options(&plan->options, out);
    xml_close(out, ROOT);
}

/* The stored document is as s3_tree_write wrote it, so a '<' is always markup.
 */
void s3_replication_redirect(const struct buf *value, const char *remote,
                             const char *bucket, struct buf *out)
{
    struct command_bytes name;
    size_t begin = command_link_remote(value->data, value->len, &name);
    char *document =
        mem_strndup((const char *)value->data + begin, value->len - begin);
    const char *at = document, *open, *close;

    while ((open = strstr(at, "<Bucket>")) != NULL &&
           (close = strstr(open, "</Bucket>")) != NULL) {
        buf_append(out, at, (size_t)(open - at));
        write_arn(remote, bucket, out);
        at = close + strlen("</Bucket>");
    }
    buf_str(out, at);
    free(document);
}

/* ---- what an SDK has dropped ---- */

static struct s3_node *tree_of(const void *value, size_t len)
{
    struct command_bytes remote;
    size_t begin = command_link_remote(value, len, &remote);
    const uint8_t *document = (const uint8_t *)value + begin;
    struct s3_node *root;

    CHECK(s3_tree_read(document, config_document_len(document, len - begin),
                       ROOT, &root, NULL) == 0);
    return root;
}

static bool has_extensions(const struct s3_node *root)
{
    bool has = s3_node_child(root, "Godwit") != NULL;

    for (const struct s3_node *n = root->first; n != NULL; n = n->next) {
        has = has || s3_node_child(n, "DeleteReplication") != NULL;
    }
    return has;
}

static const char *id_of(const struct s3_node *rule)
{
    const struct s3_node *id = s3_node_child(rule, "ID");

    return id != NULL ? id->text : "";
}

/* A rule without an ID is recognized only if it is the only rule. */
static const struct s3_node *same_rule(const struct s3_node *root,
                                       const struct s3_node *rule, bool alone)
{
    const struct s3_node *n = s3_node_child(root, "Rule");

    if (id_of(rule)[0] == '\0' && (!alone || s3_node_again(n) != NULL)) {
        return NULL;
    }
    while (n != NULL && strcmp(id_of(n), id_of(rule)) != 0) {
        n = s3_node_again(n);
    }
    return n;
}

/* Appends a copy of @n, unless that is NULL. */
static void append_copy(struct s3_node *parent, const struct s3_node *n)
{
    struct s3_node *copy;

    if (n == NULL) {
        return;
    }
    copy = mem_calloc(1, sizeof *copy);
    copy->name = mem_strdup(n->name);
    copy->text = mem_strdup(n->text);
    for (const struct s3_node *c = n->first; c != NULL; c = c->next) {
        append_copy(copy, c);
    }
    *(parent->last != NULL ? &parent->last->next : &parent->first) = copy;
    parent->last = copy;
    parent->children++;
}

void s3_replication_keep_extensions(struct buf *value, const void *before,
                                    size_t before_len)
{
    struct s3_node *root = tree_of(value->data, value->len);
    struct s3_node *old = tree_of(before, before_len);
    bool alone = s3_node_again(s3_node_child(root, "Rule")) == NULL;
    struct command_bytes remote;

    if (!has_extensions(root) && has_extensions(old)) {
        for (struct s3_node *n = root->first; n != NULL; n = n->next) {
            const struct s3_node *was =
                strcmp(n->name, "Rule") == 0 ? same_rule(old, n, alone) : NULL;
            append_copy(n, was != NULL ? s3_node_child(was, "DeleteReplication")
                                       : NULL);
        }
        append_copy(root, s3_node_child(old, "Godwit"));
        value->len = command_link_remote(value->data, value->len, &remote);
        s3_tree_write(root, value);
    }
    s3_tree_free(root);
    s3_tree_free(old);
}

/* ---- which ---- */

/* Returns the best of the enabled rules that match, or of the disabled ones. */
static const struct s3_replication_rule *best_rule(
    const struct s3_replication *r, bool enabled, const char *key,
    const void *tags, size_t tags_len)
{
    const struct s3_replication_rule *best = NULL;
    struct s3_tags has = {0};

    s3_tags_stored(tags, tags_len, &has, NULL);
    for (size_t i = 0; i < r->count; i++) {
        const struct s3_replication_rule *rule = &r->rules[i];
        if (rule->enabled == enabled && text_starts(key, rule->prefix) &&
            s3_tags_include(&has, &rule->tags) &&
            (best == NULL || rule->priority > best->priority)) {
            best = rule;
        }
    }
    s3_tags_free(&has);
    return best;
}

const struct s3_replication_rule *s3_replication_rule_of(
    const struct s3_replication *r, const char *key, const void *tags,
    size_t tags_len)
{
    return best_rule(r, true, key, tags, tags_len);
}

const struct s3_replication_rule *s3_replication_covering(
    const struct s3_replication *r, const char *key, const void *tags,
    size_t tags_len, bool is_marker, bool is_kms)
{
    const struct s3_replication_rule *rule =
        best_rule(r, true, key, tags, tags_len);

    rule = rule != NULL ? rule : best_rule(r, false, key, tags, tags_len);
    if (rule == NULL || (is_marker && !rule->markers) ||
        (is_kms && rule->skips_kms)) {
        return NULL;
    }
    return rule;
}

bool s3_replication_wants(const struct s3_replication *r,
                          const struct s3_replication_rule *rule,
                          uint64_t modified_ms)
{
    return rule != NULL && (rule->existing || modified_ms >= r->since_ms);
}

/* Of two rules with the same priority, best_rule takes the first. */
static bool outranks(const struct s3_replication_rule *a,
                     const struct s3_replication_rule *b)
{
    return a->priority != b->priority ? a->priority > b->priority : a < b;
}

/* Returns true if @rule deletes the replica of a version of @key, and no rule
 * that keeps replicas can apply in its place, whatever tags the version had. */
static bool decides_removal(const struct s3_replication *r,
                            const struct s3_replication_rule *rule,
                            const char *key)
{
    bool decides = rule->removals;

    for (size_t i = 0; i < r->count && decides; i++) {
        const struct s3_replication_rule *other = &r->rules[i];
        if (other->enabled && !other->removals &&
            text_starts(key, other->prefix)) {
            decides = outranks(rule, other) &&
                      s3_tags_include(&other->tags, &rule->tags);
        }
    }
    return decides;
}

enum s3_cover s3_replication_covered(const struct s3_replication *r,
                                     const char *key, bool removal)
{
    enum s3_cover cover = S3_COVER_NONE;

    for (size_t i = 0; i < r->count && cover != S3_COVER_ENABLED; i++) {
        const struct s3_replication_rule *rule = &r->rules[i];
        if (text_starts(key, rule->prefix) &&
            (!removal || decides_removal(r, rule, key))) {
            cover = rule->enabled ? S3_COVER_ENABLED : S3_COVER_PAUSED;
        }
    }
    return cover;
}

bool s3_replication_removes(const struct s3_replication *r, const char *key,
                            bool erased)
{
    return erased ? r->changed ||
                        s3_replication_covered(r, key, false) != S3_COVER_NONE
                  : s3_replication_covered(r, key, true) == S3_COVER_ENABLED;
}
