/* <NotificationConfiguration>: which events of a bucket go where.
 *
 * A destination is a target of events (meta/tables/events/meta_event.h), named
 * by the end of an ARN of SQS, SNS or Lambda, whatever its region and account,
 * or by the account of one of MinIO's, arn:minio:sqs:REGION:NAME:TYPE. What is
 * kept is the rules, as apply obeys them, and behind them the document.
 *
 * Source: AWS S3 API Reference, PutBucketNotificationConfiguration; S3 User
 * Guide, "Configuring event notifications using object key name filtering".
 */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "meta/tables/events/event.h"
#include "store/documents/config_judge.h"
#include "store/documents/s3_tree.h"
#include "store/documents/s3_xml.h"

#define UNSUPPORTED "The event '%.80s' is not supported for notifications"
#define FOR_MC UNSUPPORTED "; with mc, give --event put,delete"
#define MINIO_ARN "arn:minio:sqs:"
#define REPEAT_CHILDREN_MAX 40 /* bounds the work of comparing events */

static const struct service {
    const char *element, *destination; /* of the document */
    const char *arn;                   /* begins so */
    unsigned colons;                   /* before the name */
} services[] = {
    {"QueueConfiguration", "Queue", "arn:aws:sqs:", 5},
    {"TopicConfiguration", "Topic", "arn:aws:sns:", 5},
    {"CloudFunctionConfiguration", "CloudFunction", "arn:aws:lambda:", 6},
};

static const struct service *service_of(const struct s3_node *n)
{
    for (size_t i = 0; i < sizeof services / sizeof services[0]; i++) {
        if (strcmp(n->name, services[i].element) == 0) {
            return &services[i];
        }
    }
    return NULL;
}

static enum s3_error refuse(struct err *err, const char *fmt, const char *what)
{
    err_set(err, ERR_BAD_INPUT, fmt, what);
    return S3_InvalidArgument;
}

/* Finds the target's name in @arn. Returns false if @arn is not an ARN of the
 * service. */
static bool find_target(const struct service *s, const char *arn,
                        struct command_bytes *name)
{
    bool minio = s == &services[0] && text_starts(arn, MINIO_ARN);
    const char *p = arn, *last = strrchr(arn, ':');
    size_t len;

    if (!minio && !text_starts(arn, s->arn)) {
        return false;
    }
    for (unsigned i = 0; i < s->colons - minio && p != NULL; i++) {
        p = strchr(p, ':');
        p = p != NULL ? p + 1 : NULL;
    }
    len = p != NULL ? strcspn(p, ":") : 0;
    if (len == 0 || len > META_EVENT_NAME_MAX || last[1] == '\0' ||
        last != (minio ? p + len : p - 1)) {
        return false;
    }
    *name = (struct command_bytes){(const uint8_t *)p, len};
    return true;
}

/* ---- one configuration: read, and written again ---- */

static bool is_of_reads(const char *event)
{
    return text_starts(event, S3_EVENTS_OF_READS) &&
           names_have(STRINGS("*", "Get", "Head", "Attributes", "GetRetention",
                              "GetLegalHold"),
                      event + strlen(S3_EVENTS_OF_READS));
}

static enum s3_error take_events(const struct s3_node *n, bool takes_reads,
                                 struct buf *doc, struct event_rule *rule,
                                 struct err *err)
{
    const struct s3_node *e = s3_node_child(n, "Event");

    for (; e != NULL; e = s3_node_again(e)) {
        const char *name = "";
        uint32_t set;
        if (s3_node_text(e, &name, err) != 0) {
            return s3_config_malformed(err);
        }
        set = event_set(name);
        if (set == 0 && !(takes_reads && is_of_reads(name))) {
            return refuse(err, is_of_reads(name) ? FOR_MC : UNSUPPORTED, name);
        }
        rule->events |= set;
        xml_text(doc, "Event", name);
    }
    return S3_OK;
}

static enum s3_error take_filter_rule(const struct s3_node *n, struct buf *doc,
                                      struct event_rule *rule, struct err *err)
{
    static const char *const names[] = {"!Name", "!Value", NULL};
    const char *name = "", *value = "";
    struct command_bytes *place;

    if (s3_node_check(n, names, err) != 0 ||
        s3_node_text(s3_node_child(n, "Name"), &name, err) != 0 ||
        s3_node_text(s3_node_child(n, "Value"), &value, err) != 0) {
        return s3_config_malformed(err);
    }
    if (!text_ieq(name, "prefix") && !text_ieq(name, "suffix")) {
        return refuse(err, "%s",
                      "filter rule name must be either prefix or suffix");
    }
    place = text_ieq(name, "prefix") ? &rule->prefix : &rule->suffix;
    if (place->p != NULL) {
        return refuse(
            err, "Cannot specify more than one %.6s rule in a filter.", name);
    }
    if (strlen(value) > META_KEY_MAX) {
        return refuse(err, "The %.6s of a filter has over 1024 bytes", name);
    }
    *place = bytes_of(value);
    xml_open(doc, "FilterRule");
    xml_text(doc, "Name", name);
    xml_text(doc, "Value", value);
    xml_close(doc, "FilterRule");
    return S3_OK;
}

static enum s3_error take_filter(const struct s3_node *n, struct buf *doc,
                                 struct event_rule *rule, struct err *err)
{
    static const char *const filters[] = {"S3Key", NULL};
    static const char *const rules[] = {"*FilterRule", NULL};
    const struct s3_node *key, *r;
    enum s3_error e = S3_OK;

    if (n == NULL) {
        return S3_OK;
    }
    key = s3_node_child(n, "S3Key");
    if (s3_node_check(n, filters, err) != 0 ||
        (key != NULL && s3_node_check(key, rules, err) != 0)) {
        return s3_config_malformed(err);
    }
    xml_open(doc, "Filter");
    xml_open(doc, "S3Key");
    r = s3_node_child(key, "FilterRule");
    for (; r != NULL && e == S3_OK; r = s3_node_again(r)) {
        e = take_filter_rule(r, doc, rule, err);
    }
    xml_close(doc, "S3Key");
    xml_close(doc, "Filter");
    return e;
}

/* The encoded rules, without their head. */
struct rules {
    struct buf bytes;
    size_t count;
    bool takes_reads; /* see s3_notification_judge_minio */
};

/* Points @filter to its decoded form in @out. Returns false if it has none that
 * differs. */
static bool decode_filter(struct command_bytes *filter, struct buf *out)
{
    if (filter->len == 0 ||
        !text_query_decode(out, (const char *)filter->p, filter->len) ||
        memchr(out->data, '\0', out->len) != NULL ||
        (out->len == filter->len &&
         memcmp(out->data, filter->p, out->len) == 0)) {
        return false;
    }
    *filter = (struct command_bytes){out->data, out->len};
    return true;
}

/* AWS expects a filter to be form-encoded, and MinIO takes it as it is. So a
 * filter that can be read both ways becomes two rules. */
static void add_rule(struct rules *rules, struct event_rule rule)
{
    struct buf prefix = {0}, suffix = {0};
    bool differs;

    event_rules_add(&rules->bytes, &rule);
    rules->count++;
    differs = decode_filter(&rule.prefix, &prefix);
    if (decode_filter(&rule.suffix, &suffix) || differs) {
        event_rules_add(&rules->bytes, &rule);
        rules->count++;
    }
    buf_free(&prefix);
    buf_free(&suffix);
}

/* The @n-th; one without an id has its place for that. */
static enum s3_error take_one(const struct s3_node *node, size_t n,
                              struct rules *rules, struct buf *doc,
                              struct err *err)
{
    const struct service *s = service_of(node);
    const char *const names[] = {"Id", s->destination, "*Event", "Filter",
                                 NULL};
    const struct s3_node *id = s3_node_child(node, "Id");
    const struct s3_node *to = s3_node_child(node, s->destination);
    struct event_rule rule = {.events = 0};
    const char *text = "", *arn = "";
    char *made = mem_printf("rule-%zu", n + 1);
    enum s3_error e = S3_OK;

    if (s3_node_check(node, names, err) != 0 || to == NULL ||
        s3_node_child(node, "Event") == NULL ||
        (id != NULL && s3_node_text(id, &text, err) != 0) ||
        s3_node_text(to, &arn, err) != 0) {
        e = s3_config_malformed(err);
    }
    text = text[0] != '\0' ? text : made;
    if (e == S3_OK && !find_target(s, arn, &rule.target)) {
        e = refuse(err, "The ARN is not well formed: %.300s", arn);
    } else if (e == S3_OK && strlen(text) > EVENT_ID_MAX) {
        e = refuse(err, "%s", "Id has over 255 characters");
    }
    if (e == S3_OK) {
        rule.id = bytes_of(text);
        xml_open(doc, s->element);
        xml_text(doc, "Id", text);
        xml_text(doc, s->destination, arn);
        e = take_events(node, rules->takes_reads, doc, &rule, err);
    }
    if (e == S3_OK) {
        e = take_filter(s3_node_child(node, "Filter"), doc, &rule, err);
        xml_close(doc, s->element);
    }
    if (e == S3_OK) {
        add_rule(rules, rule);
    }
    free(made);
    return e;
}

/* ---- repeats ---- */

static const char *text_of(const struct s3_node *n, const char *child)
{
    const struct s3_node *c = s3_node_child(n, child);

    return c != NULL ? c->text : "";
}

static const char *filter_of(const struct s3_node *n, const char *name)
{
    const struct s3_node *key =
        s3_node_child(s3_node_child(n, "Filter"), "S3Key");
    const struct s3_node *r = s3_node_child(key, "FilterRule");

    while (r != NULL && !text_ieq(text_of(r, "Name"), name)) {
        r = s3_node_again(r);
    }
    return text_of(r, "Value");
}

/* Returns true if @a names every event that @b names. */
static bool has_events_of(const struct s3_node *a, const struct s3_node *b)
{
    const struct s3_node *wanted = s3_node_child(b, "Event");

    for (; wanted != NULL; wanted = s3_node_again(wanted)) {
        const struct s3_node *e = s3_node_child(a, "Event");
        while (e != NULL && strcmp(e->text, wanted->text) != 0) {
            e = s3_node_again(e);
        }
        if (e == NULL) {
            return false;
        }
    }
    return true;
}

/* A repeat is not kept, but it must be valid too. */
static enum s3_error check_one(const struct s3_node *node, struct err *err)
{
    struct rules rules = {.takes_reads = true};
    struct buf doc = {0};
    enum s3_error e = take_one(node, 0, &rules, &doc, err);

    buf_free(&rules.bytes);
    buf_free(&doc);
    return e;
}

/* mc appends its rule without an id, and relies on the server to notice that it
 * is there already. It removes only the first of equal rules. */
static bool is_repeat(const struct s3_node *root, const struct s3_node *n)
{
    const char *to = service_of(n)->destination;

    if (text_of(n, "Id")[0] != '\0' || n->children > REPEAT_CHILDREN_MAX) {
        return false;
    }
    for (const struct s3_node *c = root->first; c != n; c = c->next) {
        if (c->children <= REPEAT_CHILDREN_MAX &&
            strcmp(text_of(c, to), text_of(n, to)) == 0 &&
            strcmp(filter_of(c, "prefix"), filter_of(n, "prefix")) == 0 &&
            strcmp(filter_of(c, "suffix"), filter_of(n, "suffix")) == 0 &&
            has_events_of(c, n) && has_events_of(n, c)) {
            return true;
        }
    }
    return false;
}

static enum s3_error judge(const void *p, size_t len, bool as_minio,
                           struct buf *out, struct err *err)
{
    static const char *const names[] = {
        "*TopicConfiguration", "*QueueConfiguration",
        "*CloudFunctionConfiguration", "EventBridgeConfiguration", NULL};
    struct rules rules = {.takes_reads = as_minio};
    struct buf doc = {0};
    struct s3_node *root;
    enum s3_error e = S3_OK;
    size_t n = 0;

    if (s3_tree_read(p, len, "NotificationConfiguration", &root, err) != 0) {
        return s3_config_unreadable(err);
    }
    if (s3_node_check(root, names, err) != 0) {
        e = s3_config_malformed(err);
    } else if (s3_node_child(root, "EventBridgeConfiguration") != NULL) {
        err_set(err, ERR_UNSUPPORTED, "EventBridge is not implemented");
        e = S3_NotImplemented;
    } else if (root->children > EVENT_RULES_MAX) {
        e = refuse(err, "%s", "at most 100 configurations");
    }
    for (const struct s3_node *c = root->first; c != NULL && e == S3_OK;
         c = c->next) {
        e = as_minio && is_repeat(root, c)
                ? check_one(c, err)
                : take_one(c, n++, &rules, &doc, err);
    }
    if (e == S3_OK && rules.count > EVENT_RULES_MAX) {
        e = refuse(err, "%s",
                   "at most 100 configurations, of which those with + or %XX "
                   "in a filter count twice");
    }
    if (e == S3_OK && n > 0) {
        event_rules_begin(out, rules.count);
        buf_append(out, rules.bytes.data, rules.bytes.len);
        buf_printf(out,
                   "<%s xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">",
                   root->name);
        buf_append(out, doc.data, doc.len);
        xml_close(out, root->name);
    }
    buf_free(&rules.bytes);
    buf_free(&doc);
    s3_tree_free(root);
    return e;
}

enum s3_error s3_notification_judge(const void *p, size_t len, struct buf *out,
                                    struct err *err)
{
    return judge(p, len, false, out, err);
}

enum s3_error s3_notification_judge_minio(const void *p, size_t len,
                                          struct buf *out, struct err *err)
{
    return judge(p, len, true, out, err);
}
