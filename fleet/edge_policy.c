#include "fleet/edge_policy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "base/units.h"
#include "policy/metadata.h"

#define BYTES_MIN ((uint64_t)4 << 20) /* four segments of the spool */
#define BYTES_MAX ((uint64_t)60 << 30)
#define KEEP_BYTES_MAX ((uint64_t)16 << 40) /* 16 million clips of 1 MiB */
#define OBJECTS_MAX 10000000
#define BUDGET_MIN ((uint64_t)1 << 20)

/* A member of an object in a policy, and the field that it fills. */
struct member {
    const char *name; /* NULL ends a table */
    int (*read)(const struct member *m, void *field, const struct json_node *n,
                struct err *err);
    size_t offset; /* of the field; 0 also for the whole */
    uint64_t min, max;
    const char *rule; /* what is said about another value */
};

#define POLICY(field) .offset = offsetof(struct edge_policy, field)
#define CLASS(field) .offset = offsetof(struct edge_policy_class, field)
#define BUDGET(field) .offset = offsetof(struct edge_data_budget, field)
#define GATHER(field) .offset = offsetof(struct edge_gather, field)
#define KEEP(field) .offset = offsetof(struct edge_keep, field)
#define A_PRIORITY 0, EDGE_CLASSES - 1, "must be a number from 0 to 9"
#define AN_INTERVAL \
    EDGE_REPORT_MIN_MS, EDGE_REPORT_MAX_MS, "must be a duration from 1s to 30d"
#define A_DATA_SIZE EDGE_DATA_MIN, INT64_MAX, "must be a size of at least 64KiB"

static int bad(struct err *err, const char *name, const char *what)
{
    return err_set(err, ERR_BAD_INPUT, "%s: %s", name, what);
}

/* Fields with a dot between, as the operator would name them. */
static int under(struct err *err, int code, const char *name)
{
    char *colon = err != NULL ? strstr(err->text, ": ") : NULL;
    char text[ERR_TEXT_SIZE];

    if (colon == NULL) {
        return code;
    }
    snprintf(text, sizeof text, "%s", err->text);
    return err_set(err, code, "%s.%s", name, text);
}

/* ---- kinds of values ---- */

/* Bytes, as a number or as "64MiB". */
static int read_size(const struct member *m, void *field,
                     const struct json_node *n, struct err *err)
{
    uint64_t v;
    bool ok = (n->kind == JSON_NUMBER && text_u64(n->text, &v)) ||
              (n->kind == JSON_STRING && typed_short_size(n->text, &v));

    if (!ok || v < m->min || v > m->max) {
        return bad(err, m->name, m->rule);
    }
    *(uint64_t *)field = v;
    return 0;
}

static int read_number(const struct member *m, void *field,
                       const struct json_node *n, struct err *err)
{
    return n->kind == JSON_NUMBER ? read_size(m, field, n, err)
                                  : bad(err, m->name, m->rule);
}

/* A number for a uint8_t. */
static int read_small(const struct member *m, void *field,
                      const struct json_node *n, struct err *err)
{
    uint64_t v = 0;
    int code = read_number(m, &v, n, err);

    *(uint8_t *)field = (uint8_t)v;
    return code;
}

static int read_time(const struct member *m, void *field,
                     const struct json_node *n, struct err *err)
{
    uint64_t *ms = field;

    if (n->kind == JSON_NUMBER) {
        char rule[160];

        snprintf(rule, sizeof rule,
                 "%s; the number lacks a unit, as in \"7s\", \"7h\" or \"7d\"",
                 m->rule);
        return bad(err, m->name, rule);
    }
    return n->kind == JSON_STRING && typed_short_duration_ms(n->text, ms) &&
                   *ms >= m->min && *ms <= m->max
               ? 0
               : bad(err, m->name, m->rule);
}

static int read_order(const struct member *m, void *field,
                      const struct json_node *n, struct err *err)
{
    bool oldest = json_is_text(n, "", "oldest");

    *(enum edge_order *)field = oldest ? EDGE_ORDER_OLDEST : EDGE_ORDER_NEWEST;
    return oldest || json_is_text(n, "", "newest")
               ? 0
               : bad(err, m->name, "must be oldest or newest");
}

static int read_bool(const struct member *m, void *field,
                     const struct json_node *n, struct err *err)
{
    *(bool *)field = n->kind == JSON_TRUE;
    return n->kind == JSON_TRUE || n->kind == JSON_FALSE
               ? 0
               : bad(err, m->name, "must be true or false");
}

/* Returns ERR_NOT_FOUND for a name that is not among @members. */
static int take_members(const struct json_node *object,
                        const struct member *members, void *out,
                        struct err *err)
{
    for (const struct json_node *n = object->first; n != NULL; n = n->next) {
        const struct member *m = members;
        int code;

        while (m->name != NULL && strcmp(m->name, n->name) != 0) {
            m++;
        }
        if (m->name == NULL) {
            return err_set(err, ERR_NOT_FOUND, "%.64s: not known", n->name);
        }
        code = m->read(m, (char *)out + m->offset, n, err);
        if (code != 0) {
            return code;
        }
    }
    return 0;
}

/* Its errors name the object as @name. */
static int take_object(const struct json_node *n, const char *name,
                       const struct member *members, void *out, struct err *err)
{
    int code;

    if (n->kind != JSON_OBJECT) {
        return bad(err, name, "not an object");
    }
    code = take_members(n, members, out, err);
    return code != 0 ? under(err, code, name) : 0;
}

/* ---- the spool and its classes ---- */

static int read_full(const struct member *m, void *field,
                     const struct json_node *n, struct err *err)
{
    int i = names_find(STRINGS("refuse", "oldest", "class"), n->text);

    *(enum edge_full *)field = (enum edge_full)(EDGE_FULL_REFUSE + i);
    return i >= 0 ? 0 : bad(err, m->name, "must be refuse, oldest or class");
}

static int read_class(struct edge_policy *p, const struct json_node *n,
                      struct err *err)
{
    static const struct member members[] = {
        {"priority", read_small, CLASS(priority), A_PRIORITY},
        {"reserved", read_small, CLASS(reserved), 0, EDGE_RESERVED_MAX,
         "must be a percentage of the spool, from 0 to 90"},
        {"order", read_order, CLASS(order)},
        {"deadline", read_time, CLASS(deadline_ms), 1, UINT64_MAX,
         "must be a duration, such as 30s, 10min, 24h or 7d"},
        {.name = NULL}};
    uint64_t number;

    if (!text_u64(n->name, &number) || number >= EDGE_CLASSES ||
        strlen(n->name) != 1) {
        return err_set(err, ERR_NOT_FOUND,
                       "%.64s: a class must be a number from 0 to 9", n->name);
    }
    return take_object(n, n->name, members, &p->classes[number], err);
}

static int read_classes(const struct member *m, void *field,
                        const struct json_node *n, struct err *err)
{
    struct edge_policy *p = field;
    unsigned reserved = 0;

    if (n->kind != JSON_OBJECT) {
        return bad(err, m->name, "not an object");
    }
    for (const struct json_node *c = n->first; c != NULL; c = c->next) {
        int code = read_class(p, c, err);

        if (code != 0) {
            return under(err, code, m->name);
        }
    }
    for (size_t i = 0; i < EDGE_CLASSES; i++) {
        reserved += p->classes[i].reserved;
    }
    return reserved <= EDGE_RESERVED_MAX
               ? 0
               : bad(err, m->name,
                     "the reservations add up to more than 90 percent");
}

/* ---- delivery ---- */

/* The order of each class that has none of its own. */
static int read_common_order(const struct member *m, void *field,
                             const struct json_node *n, struct err *err)
{
    struct edge_policy *p = field;
    enum edge_order order;
    int code = read_order(m, &order, n, err);

    for (size_t i = 0; i < EDGE_CLASSES; i++) {
        if (p->classes[i].order == EDGE_ORDER_UNSAID) {
            p->classes[i].order = order;
        }
    }
    return code;
}

bool edge_hours(const char *text, unsigned *from, unsigned *to)
{
    const char *dash = strchr(text, '-');
    uint64_t a, b;

    if (dash == NULL || !text_u64_n(text, (size_t)(dash - text), &a) ||
        !text_u64(dash + 1, &b) || a > 23 || b > 24 || a == b % 24) {
        return false;
    }
    *from = (unsigned)a;
    *to = (unsigned)(b % 24);
    return true;
}

static int read_hours(const struct member *m, void *field,
                      const struct json_node *n, struct err *err)
{
    unsigned from, to;

    if (n->kind != JSON_STRING ||
        (n->text[0] != '\0' && !edge_hours(n->text, &from, &to))) {
        return bad(err, m->name,
                   "must be a range of hours (UTC), such as \"22-6\"");
    }
    *(char **)field = mem_strdup(n->text);
    return 0;
}

static int read_metered_file(const struct member *m, void *field,
                             const struct json_node *n, struct err *err)
{
    if (n->kind != JSON_STRING || n->text[0] != '/' ||
        strlen(n->text) > EDGE_PATH_MAX) {
        return bad(err, m->name, "must be an absolute path");
    }
    *(char **)field = mem_strdup(n->text);
    return 0;
}

static int read_metered(const struct member *m, void *field,
                        const struct json_node *n, struct err *err)
{
    static const struct member members[] = {
        {"file", read_metered_file, POLICY(metered_file)},
        {"priority", read_small, POLICY(metered_class), A_PRIORITY},
        {.name = NULL}};
    struct edge_policy *p = field;
    int code;

    p->metered_class = EDGE_CLASSES - 1;
    code = take_object(n, m->name, members, p, err);
    return code != 0 || p->metered_file != NULL
               ? code
               : bad(err, "metered.file", "is required");
}

static int read_data_budget(const struct member *m, void *field,
                            const struct json_node *n, struct err *err)
{
    static const struct member members[] = {
        {"day", read_size, BUDGET(day), A_DATA_SIZE},
        {"month", read_size, BUDGET(month), A_DATA_SIZE},
        {"reserved", read_small, BUDGET(reserved), 0, EDGE_RESERVED_MAX,
         "must be a percentage from 0 to 90"},
        {"priority", read_small, BUDGET(priority), A_PRIORITY},
        {.name = NULL}};

    *(struct edge_data_budget *)field = (struct edge_data_budget){
        .reserved = EDGE_DATA_RESERVED, .priority = EDGE_CLASSES - 1};
    return take_object(n, m->name, members, field, err);
}

/* ---- gathering ---- */

bool edge_gather_owns(const char *name)
{
    return names_have_any_case(
        STRINGS(EDGE_READINGS, EDGE_FIRST, EDGE_LAST, EDGE_INDEX,
                EDGE_FIRST_LINE, EDGE_SORTED_BY),
        name);
}

/* A JSON member may have capitals; the metadata field has none. */
static int read_subject(const struct member *m, void *field,
                        const struct json_node *n, struct err *err)
{
    char lower[EDGE_GATHER_SUBJECT_MAX + 1];

    snprintf(lower, sizeof lower, "%s", n->text);
    strcpy(field, lower);
    text_lower(lower);
    if (n->kind != JSON_STRING || strlen(n->text) >= sizeof lower ||
        !metadata_name_ok(lower)) {
        return bad(err, m->name, "must be a metadata name of at most 64 bytes");
    }
    return edge_gather_owns(lower)
               ? bad(err, m->name, "the agent uses this name itself")
               : 0;
}

static int read_prefix(const struct member *m, void *field,
                       const struct json_node *n, struct err *err)
{
    if (n->kind != JSON_STRING || strlen(n->text) > EDGE_GATHER_PREFIX_MAX) {
        return bad(err, m->name, "must be a string of at most 128 bytes");
    }
    strcpy(field, n->text);
    return 0;
}

static int read_gather(const struct member *m, void *field,
                       const struct json_node *n, struct err *err)
{
    static const struct member members[] = {
        {"prefix", read_prefix, GATHER(prefix)},
        {"subject", read_subject, GATHER(subject)},
        {"wait", read_time, GATHER(wait_ms), 1000, DAY_MS,
         "must be a time from 1s to 24h"},
        {"commit_delay", read_time, GATHER(commit_delay_ms), 0, HOUR_MS,
         "must be a time from 0s to 1h"},
        {"count", read_number, GATHER(count), 1, 10000,
         "must be a number from 1 to 10000"},
        {"size", read_size, GATHER(size), KIB, 256 * KIB,
         "must be a size from 1KiB to 256KiB"},
        {.name = NULL}};
    struct edge_policy *p = field;
    int code = 0;

    if (n->kind != JSON_ARRAY || n->count > EDGE_GATHER_MAX) {
        return bad(err, m->name, "must be a list of at most 8 rules");
    }
    for (const struct json_node *r = n->first; r != NULL && code == 0;
         r = r->next) {
        struct edge_gather *g = &p->gather[p->gather_count];
        char name[32];

        snprintf(name, sizeof name, "gather.%zu", p->gather_count++);
        *g = (struct edge_gather){
            .wait_ms = MINUTE_MS, .count = 1000, .size = 64 * KIB};
        code = take_object(r, name, members, g, err);
    }
    return code;
}

/* ---- keeping ---- */

static int read_start(const struct member *m, void *field,
                      const struct json_node *n, struct err *err)
{
    const char *why =
        n->kind == JSON_STRING ? name_time_check(n->text) : "must be a string";

    if (why != NULL) {
        return bad(err, m->name, why);
    }
    strcpy(field, n->text);
    return 0;
}

static int read_zone(const struct member *m, void *field,
                     const struct json_node *n, struct err *err)
{
    return n->kind == JSON_STRING && name_zone_parse(n->text, field)
               ? 0
               : bad(err, m->name,
                     "must be \"UTC\", an offset such as \"+02:00\", or "
                     "\"local\" "
                     "for the zone of the agent, which TZ sets");
}

static int read_clock(const struct member *m, void *field,
                      const struct json_node *n, struct err *err)
{
    if (n->kind != JSON_STRING ||
        !names_have(STRINGS("device", "recorder"), n->text)) {
        return bad(err, m->name, "must be \"device\" or \"recorder\"");
    }
    *(bool *)field = strcmp(n->text, "recorder") == 0;
    return 0;
}

static int read_keep_rule(struct edge_policy *p, const struct json_node *n,
                          struct err *err)
{
    static const struct member members[] = {
        {"prefix", read_prefix, KEEP(prefix)},
        {"size", read_size, KEEP(size), BYTES_MIN, KEEP_BYTES_MAX,
         "must be a size from 4MiB to 16TiB"},
        {"age", read_time, KEEP(age_ms), 1000, (uint64_t)3650 * DAY_MS,
         "must be a time from 1s to 3650d"},
        {"start", read_start, KEEP(start)},
        {"zone", read_zone, KEEP(zone)},
        {"clock", read_clock, KEEP(has_other_clock)},
        {"length", read_time, KEEP(length_ms), 1, DAY_MS,
         "must be a time from 1ms to 1d"},
        {.name = NULL}};
    struct edge_keep *rule = &p->keep[p->keep_count];
    char name[32];
    int code;

    snprintf(name, sizeof name, "keep.%zu", p->keep_count++);
    code = take_object(n, name, members, rule, err);
    if (code != 0) {
        return code;
    }
    if (rule->size == 0) {
        return under(err, bad(err, "size", "is required"), name);
    }
    for (const struct edge_keep *other = p->keep; other < rule; other++) {
        if (strcmp(other->prefix, rule->prefix) == 0) {
            return under(err, bad(err, "prefix", "an earlier rule has it too"),
                         name);
        }
    }
    return 0;
}

static int read_keep(const struct member *m, void *field,
                     const struct json_node *n, struct err *err)
{
    int code = 0;

    if (n->kind != JSON_ARRAY || n->count > EDGE_KEEP_MAX) {
        return bad(err, m->name, "must be a list of at most 8 rules");
    }
    for (const struct json_node *r = n->first; r != NULL && code == 0;
         r = r->next) {
        code = read_keep_rule(field, r, err);
    }
    return code;
}

/* ---- redaction ---- */

/* Adds to those that are there. */
static int read_names(const struct member *m, void *field,
                      const struct json_node *n, struct err *err)
{
    if (n->kind != JSON_ARRAY || n->count > EDGE_REDACT_MAX) {
        return bad(err, m->name, "must be a list of at most 32 names");
    }
    for (const struct json_node *i = n->first; i != NULL; i = i->next) {
        size_t len = strlen(i->text);

        if (i->kind != JSON_STRING || len == 0 || len > EDGE_REDACT_NAME_MAX) {
            return bad(err, m->name, "each name must have 1 to 128 bytes");
        }
        config_list_add(field, mem_strdup(i->text));
    }
    return 0;
}

static int read_lower_names(const struct member *m, void *field,
                            const struct json_node *n, struct err *err)
{
    struct config_list *names = field;
    int code = read_names(m, names, n, err);

    for (size_t i = 0; i < names->count; i++) {
        text_lower(names->items[i]);
    }
    return code;
}

static int read_unreadable(const struct member *m, void *field,
                           const struct json_node *n, struct err *err)
{
    bool refuse = json_is_text(n, "", "refuse");

    *(enum edge_unreadable *)field =
        refuse ? EDGE_UNREADABLE_REFUSE : EDGE_UNREADABLE_SEAL;
    return refuse || json_is_text(n, "", "seal")
               ? 0
               : bad(err, m->name, "must be refuse or seal");
}

static const struct member redact_members[] = {
    {"metadata", read_lower_names, POLICY(drop_metadata)},
    {"json", read_names, POLICY(drop_json)},
    {"unreadable", read_unreadable, POLICY(unreadable)},
    {.name = NULL}};

static int read_redact(const struct member *m, void *field,
                       const struct json_node *n, struct err *err)
{
    return take_object(n, m->name, redact_members, field, err);
}

bool edge_policy_is_nested(const struct edge_policy *p)
{
    for (size_t i = 0; i < p->drop_json.count; i++) {
        if (strchr(p->drop_json.items[i], '.') != NULL) {
            return true;
        }
    }
    return false;
}

/* ---- the whole ---- */

void edge_policy_init(struct edge_policy *p)
{
    *p = (struct edge_policy){.when_full = EDGE_FULL_UNSAID};
    for (size_t i = 0; i < EDGE_CLASSES; i++) {
        p->classes[i].priority = (uint8_t)i;
    }
}

void edge_policy_free(struct edge_policy *p)
{
    free(p->hours);
    free(p->metered_file);
    names_free(p->drop_metadata.items, p->drop_metadata.count);
    names_free(p->drop_json.items, p->drop_json.count);
    edge_policy_init(p);
}

static const struct member policy_members[] = {
    {"when_full", read_full, POLICY(when_full)},
    {"max_bytes", read_size, POLICY(max_bytes), BYTES_MIN, BYTES_MAX,
     "must be from 4MiB to 60GiB"},
    {"max_objects", read_number, POLICY(max_objects), 1, OBJECTS_MAX,
     "must be a number from 1 to 10000000"},
    {"flash_budget", read_size, POLICY(flash_budget), BUDGET_MIN, INT64_MAX,
     "must be at least 1MiB (bytes per day)"},
    {"classes", .read = read_classes},
    {"order", .read = read_common_order},
    {"rate", read_size, POLICY(rate), 0, INT64_MAX,
     "must be a number of bytes per second, such as 64K, or 0 for no limit"},
    {"hours", read_hours, POLICY(hours)},
    {"metered", .read = read_metered},
    {"data_budget", read_data_budget, POLICY(data_budget)},
    {"report", read_time, POLICY(report_ms), AN_INTERVAL},
    {"idle_report", read_time, POLICY(idle_report_ms), AN_INTERVAL},
    {"redact", .read = read_redact},
    {"gather", .read = read_gather},
    {"keep", .read = read_keep},
    {"zstd", read_bool, POLICY(zstd)},
    {"local_read", read_bool, POLICY(local_read)},
    {.name = NULL}};

static int read_policy(const struct json_node *root, struct edge_policy *out,
                       struct err *err)
{
    struct edge_policy p;
    int code;

    edge_policy_init(&p);
    code = root->kind == JSON_OBJECT
               ? take_members(root, policy_members, &p, err)
               : bad(err, "policy", "not an object");
    if (code != 0) {
        edge_policy_free(&p);
        return code;
    }
    p.rate_said = json_tree_member(root, "rate") != NULL;
    p.data_budget_said = json_tree_member(root, "data_budget") != NULL;
    p.zstd_said = json_tree_member(root, "zstd") != NULL;
    p.local_read_said = json_tree_member(root, "local_read") != NULL;
    *out = p;
    return 0;
}

static int read_text(const void *json, size_t len, struct edge_policy *out,
                     struct err *err)
{
    struct json_tree *tree = NULL;
    int code;

    if (len > EDGE_POLICY_MAX) {
        return err_set(err, ERR_LIMIT, "a policy may have at most %u bytes",
                       EDGE_POLICY_MAX);
    }
    code = json_tree_read(json, len, &tree, err);
    if (code == 0) {
        code = read_policy(json_tree_root(tree), out, err);
        json_tree_free(tree);
    }
    return code;
}

static int as_bad_input(int code)
{
    return code == ERR_NOT_FOUND ? ERR_BAD_INPUT : code;
}

int edge_policy_read(const void *json, size_t len, struct edge_policy *out,
                     struct err *err)
{
    return as_bad_input(read_text(json, len, out, err));
}

int edge_policy_validate_name(const void *json, size_t len, struct err *err)
{
    struct edge_policy policy;
    struct err why = {};
    int code = read_text(json, len, &policy, &why);

    if (code == 0) {
        edge_policy_free(&policy);
    }
    return code == ERR_NOT_FOUND ? err_set(err, ERR_BAD_INPUT, "%s", why.text)
                                 : 0;
}

void edge_policy_document(const char *device, uint64_t version,
                          const void *policy, size_t policy_len,
                          const struct buf *redact, struct buf *out)
{
    struct json_writer w = json_write_start(out);

    json_write_text(&w, "device", device);
    json_write_u64(&w, "version", version);
    buf_append(json_write_value(&w, "policy"), policy, policy_len);
    if (redact->len > 0) {
        buf_append(json_write_value(&w, "redact"), redact->data, redact->len);
    }
    json_write_finish(&w);
}

static int open_root(const struct json_node *root, const char *device,
                     uint64_t *version, struct edge_policy *out,
                     struct err *err)
{
    const struct json_node *name = json_tree_member(root, "device");
    uint64_t number = json_u64_or(root, "version", 0);
    const struct json_node *policy = json_tree_member(root, "policy");
    const struct json_node *redact = json_tree_member(root, "redact");
    int code;

    if (number == 0 || number > INT64_MAX) {
        return bad(err, "version", "must be a positive number");
    }
    *version = number;
    if (name == NULL || strcmp(name->text, device) != 0) {
        return err_set(err, ERR_DENIED,
                       "device: the policy is for another device");
    }
    if (policy == NULL) {
        return err_set(err, ERR_BAD_INPUT, "policy: is missing");
    }
    code = read_policy(policy, out, err);
    if (code == 0 && redact != NULL) {
        code = take_object(redact, "redact", redact_members, out, err);
        if (code != 0) {
            edge_policy_free(out);
        }
    }
    return as_bad_input(code);
}

int edge_policy_open(const void *document, size_t len, const char *device,
                     uint64_t *version, struct edge_policy *out,
                     struct err *err)
{
    struct json_tree *tree = NULL;
    int code;

    *version = 0;
    if (len > EDGE_POLICY_DOCUMENT_MAX) {
        return err_set(err, ERR_LIMIT, "a document may have at most %u bytes",
                       EDGE_POLICY_DOCUMENT_MAX);
    }
    code = json_tree_read(document, len, &tree, err);
    if (code == 0) {
        code = open_root(json_tree_root(tree), device, version, out, err);
        json_tree_free(tree);
    }
    return code;
}
