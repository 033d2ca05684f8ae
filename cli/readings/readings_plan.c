#include "cli/readings/readings_plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "cli/readings/readings_single.h"
#include "client/s3_client.h"
#include "crypto/digest.h"
#include "crypto/seal/seal_name.h"
#include "fleet/edge_policy.h"
#include "fleet/readings_name.h"
#include "policy/metadata.h"

#define HASH_LEN_MAX 64 /* SHA-256 in hexadecimal */
/* A page after a skip usually runs on into the next folder's old objects. */
#define KEYS_AFTER_SKIP 200
#define SIGHTINGS_MAX 2000000 /* about 200 MiB */

/* An object with another name, and its arrival; or a stem, and the time from
 * which its agent gives every reading a line. */
struct sighting {
    char *name; /* first, for text_order */
    uint64_t time_ms;
    bool is_stem, was_old; /* it has names of release 0.3.0 or earlier */
};

/* What made an object that is named TIME-ID.jsonl, as its metadata shows. */
enum maker : uint8_t {
    MAKER_UNKNOWN, /* Another store may have lost the metadata. */
    MAKER_RULE,
    MAKER_OTHER, /* A device has delivered it without gathering it. */
};

struct listing {
    struct s3_client *client;
    const struct readings_source *source;
    char *asked_stem;       /* the latest about which the store was asked */
    enum maker asked_maker; /* the answer */
    char *skip_to;          /* what the latest key allows, or nullptr */
    struct readings_plan plan;
    struct readings_plan singles; /* only its objects, which are candidates */
    struct readings_stems stems;
    struct sighting *seen;
    size_t count;
};

/* ---- readings that earlier agents left out ---- */

/* Returns true if @s is the same stem as @into, which then stands for both. */
static bool merge(struct sighting *into, const struct sighting *s)
{
    if (!into->is_stem || !s->is_stem || strcmp(into->name, s->name) != 0) {
        return false;
    }
    into->was_old |= s->was_old;
    into->time_ms = s->time_ms < into->time_ms ? s->time_ms : into->time_ms;
    return true;
}

static void see(struct listing *l, struct sighting s)
{
    if ((l->count > 0 && merge(&l->seen[l->count - 1], &s)) ||
        l->count == SIGHTINGS_MAX) {
        free(s.name);
    } else {
        l->seen = array_grow(l->seen, l->count, sizeof s);
        l->seen[l->count++] = s;
    }
}

/* Also frees the sightings. A stem is sorted before the names below it. */
static void find_strays(struct listing *l)
{
    struct sighting stem = {.name = mem_strdup("")};

    if (l->count > 0) {
        qsort(l->seen, l->count, sizeof *l->seen, text_order);
    }
    for (size_t i = 0; i < l->count; i++) {
        struct sighting s = l->seen[i];
        bool below = stem.was_old && text_starts(s.name, stem.name);
        if (s.is_stem && !merge(&stem, &s) && !below) {
            free(stem.name);
            stem = s;
        } else if (!s.is_stem && below && s.time_ms < stem.time_ms &&
                   l->plan.strays++ == 0) {
            l->plan.first_stray = s.name;
        } else {
            free(s.name);
        }
    }
    free(stem.name);
    free(l->seen);
}

/* ---- listing ---- */

/* Returns nullptr if the listing does not show that header of the object. */
static const char *listed_header(const struct s3_object *o, const char *wanted)
{
    for (size_t at = 0; at < o->headers.len;) {
        const char *name = (const char *)o->headers.data + at;
        const char *value = name + strlen(name) + 1;
        if (text_ieq(name, wanted)) {
            return value;
        }
        at += strlen(name) + strlen(value) + 2;
    }
    return nullptr;
}

/* Takes the bounds of the object's times from two fields of its metadata. */
static struct readings_clue bounds_in(const struct listing *l,
                                      const struct s3_object *listed,
                                      const char *first_field,
                                      const char *last_field)
{
    const char *first = listed_header(listed, first_field);
    const char *last = listed_header(listed, last_field);
    struct readings_clue clue = {};

    clue.has_bounds = !l->source->has_own_times && first != nullptr &&
                      last != nullptr &&
                      text_parse_rfc3339(first, &clue.first_ms) &&
                      text_parse_rfc3339(last, &clue.last_ms);
    return clue;
}

static uint64_t hour_for(const struct readings_source *s, uint64_t time_ms)
{
    CHECK(s->period.since_ms < s->period.until_ms);
    if (s->is_for_folder) {
        time_ms = larger_u64(time_ms, s->period.since_ms);
        time_ms = smaller_u64(time_ms, s->period.until_ms - 1);
    }
    return readings_hour_of(time_ms);
}

/* Adds the object to @p if it reaches into the period. */
static void add(const struct listing *l, struct readings_plan *p,
                const struct s3_object *listed, const char *name,
                const struct readings_name *n, const struct readings_clue *clue,
                enum readings_kind kind)
{
    const char *etag = listed->etag != NULL ? listed->etag : "";
    struct readings_object o = {
        .time_ms = n->time_ms,
        .taken_by_ms = readings_taken_by(n, listed->time_ms),
        .hour_ms = hour_for(l->source, n->time_ms),
        .reach = readings_reach(n, listed->time_ms, clue),
        .received_ms = listed->time_ms,
        .size = listed->size,
        .tag = n->tag,
        .kind = kind};

    if (!readings_spans_overlap(o.reach, l->source->period)) {
        return;
    }
    o.key = mem_strdup(listed->key);
    o.name = name == listed->key ? o.key : mem_strdup(name);
    digest_of(DIGEST_XXHASH128, etag, strlen(etag), o.etag);
    p->objects = array_grow(p->objects, p->count, sizeof o);
    p->objects[p->count++] = o;
}

static void take_single(struct listing *l, const struct s3_object *listed,
                        const char *name)
{
    static const char field[] = METADATA_HEADER METADATA_OWN "device-time";
    struct readings_name n = {.time_ms = listed->time_ms,
                              .end_ms = listed->time_ms + 1};
    bool is_message = readings_name_parse_message(name, &n);
    struct readings_clue clue = bounds_in(l, listed, field, field);
    /* An object whose metadata has no device's time is no reading. */
    bool has_no_time = listed->headers.len > 0 && !clue.has_bounds;

    clue.is_gathered = !l->source->has_own_times && (is_message || has_no_time);
    /* Without a rule, a device may have millions of messages. */
    if (l->source->needs_no_rule && is_message && clue.is_gathered &&
        !readings_span_has(l->source->period, n.time_ms)) {
        n.stem_len++; /* Its time follows the slash. */
        if (l->source->names == nullptr) {
            l->skip_to = readings_skip(l->source->period, name, &n, true);
        }
        return;
    }
    if ((is_message || readings_single_may_have(listed->size)) &&
        l->singles.count < SIGHTINGS_MAX) {
        add(l, &l->singles, listed, name, &n, &clue,
            is_message ? READINGS_MESSAGE : READINGS_PUT);
    }
}

/* A device's prefix and a name of gathered readings give at least two parts, of
 * which the last is longer than the usual hashes. */
static bool is_formed_path(const char *path)
{
    const char *last = strrchr(path, '/');

    return last != NULL && strlen(last + 1) > HASH_LEN_MAX &&
           seal_name_formed(path, strlen(path));
}

/* A sealed name that was moved below a plain folder opens only from that folder
 * on. Without the key, only its form tells. */
static bool is_sealed(const struct readings_source *s, const char *key)
{
    bool sealed = seal_name_formed(key, strlen(key));

    for (const char *rest = strchr(key, '/'); rest != NULL && !sealed;
         rest = strchr(rest, '/')) {
        struct buf plain = {0};

        rest++;
        sealed = s->names != NULL ? seal_name_open(s->names, rest, strlen(rest),
                                                   &plain, NULL) == 0 &&
                                        plain.len > 0
                                  : is_formed_path(rest);
        buf_wipe(&plain);
    }
    return sealed;
}

static enum maker maker_from(const char *count, const char *device)
{
    if (count != nullptr) {
        return MAKER_RULE;
    }
    return device != nullptr ? MAKER_OTHER : MAKER_UNKNOWN;
}

/* If the listing has no metadata, the store is asked about one object of each
 * stem. Should that fail, the objects are fetched, and their errors count. */
static enum maker maker_of(struct listing *l, const struct s3_object *listed,
                           const char *name, size_t stem_len)
{
    static const char count[] = METADATA_HEADER EDGE_READINGS;
    static const char device[] = METADATA_HEADER METADATA_OWN "device";
    struct s3_info info;
    struct err err = {};

    if (listed->headers.len > 0) {
        return maker_from(listed_header(listed, count),
                          listed_header(listed, device));
    }
    if (l->asked_stem != nullptr && strlen(l->asked_stem) == stem_len &&
        text_starts(name, l->asked_stem)) {
        return l->asked_maker;
    }
    free(l->asked_stem);
    l->asked_stem = mem_strndup(name, stem_len);
    l->asked_maker = MAKER_UNKNOWN;
    if (s3_client_head_object(l->client, l->source->bucket, listed->key, &info,
                              &err) == 0) {
        l->asked_maker =
            maker_from(http_response_header(&info.response, count),
                       http_response_header(&info.response, device));
        s3_info_free(&info);
    }
    return l->asked_maker;
}

/* Returns true if metadata can spare the command some objects. */
static bool wants_clues(const struct readings_source *s)
{
    return !s->has_own_times &&
           (s->period.since_ms > 0 || s->period.until_ms < UINT64_MAX);
}

static void take_lines(struct listing *l, const struct s3_object *listed,
                       const char *name, const struct readings_name *n)
{
    const struct readings_source *s = l->source;
    bool old = n->end_ms == 0;
    struct readings_clue clue = {};

    /* Other programs name their files as release 0.3.0 did. */
    if (!old || (readings_name_has_agent_id(name) &&
                 maker_of(l, listed, name, n->stem_len) != MAKER_OTHER)) {
        see(l, (struct sighting){mem_strndup(name, n->stem_len),
                                 old ? UINT64_MAX : n->time_ms, true, old});
        readings_stems_add(&l->stems, name, n, listed->time_ms);
    }
    if (wants_clues(s) && !old) {
        clue = bounds_in(l, listed, METADATA_HEADER EDGE_FIRST,
                         METADATA_HEADER EDGE_LAST);
        clue.is_gathered = maker_of(l, listed, name, n->stem_len) == MAKER_RULE;
    }
    add(l, &l->plan, listed, name, n, &clue, READINGS_LINES);
    if (s->names == nullptr) {
        l->skip_to = readings_skip(s->period, name, n, clue.is_gathered);
    }
}

static void take(struct listing *l, const struct s3_object *listed)
{
    const struct readings_source *s = l->source;
    size_t len = strlen(listed->key);
    const char *name = listed->key;
    struct readings_plan *p = &l->plan;
    struct buf plain = {0};
    struct readings_name n;

    free(l->skip_to);
    l->skip_to = nullptr;
    if (s->pattern != nullptr && !key_scope_has(readings_scope(s), name)) {
        p->other_sealed += seal_name_formed(name, len);
        l->skip_to = key_scope_skip(readings_scope(s), name);
        return;
    }
    if (s->names != NULL &&
        seal_name_open(s->names, listed->key, len, &plain, NULL) == 0 &&
        plain.len > 0) {
        name = (const char *)plain.data;
    }
    if (readings_name_parse(name, &n)) {
        take_lines(l, listed, name, &n);
    } else {
        take_single(l, listed, name);
        p->others++;
        p->other_sealed += name == listed->key && is_sealed(s, name);
        if (listed->size > 0 && readings_span_has(s->period, listed->time_ms)) {
            see(l,
                (struct sighting){.name = mem_strdup(name), listed->time_ms});
        }
    }
    buf_free(&plain);
}

static int list_page(struct s3_client *c, struct s3_list *l,
                     struct s3_page *out, struct err *err)
{
    int rc = s3_client_list_objects(c, l, out, err);

    /* Some stores refuse every parameter that they do not know. */
    if (l->with_metadata && (rc == ERR_UNSUPPORTED || rc == ERR_BAD_INPUT)) {
        l->with_metadata = false;
        rc = s3_client_list_objects(c, l, out, err);
    }
    if (rc == 0 && l->after != NULL && out->object_count > 0 &&
        strcmp(out->objects[0].key, l->after) <= 0) {
        s3_page_free(out);
        return err_set(err, ERR_UNSUPPORTED, "the store ignored start-after");
    }
    return rc;
}

static int list(struct s3_client *c, const struct readings_source *s,
                struct listing *found, struct err *err)
{
    char *token = NULL, *after = NULL, span[48], *period = span;
    struct readings_span taken = s->period;
    bool with_metadata = wants_clues(s);
    size_t max = s->objects_max > 0 ? s->objects_max : READINGS_OBJECTS_MAX;
    int rc;

    /* The store knows when a device took what a restore has undone. */
    if (s->has_own_times) {
        taken.since_ms -= smaller_u64(taken.since_ms, READINGS_AHEAD_MAX_MS);
        taken.until_ms = UINT64_MAX;
    }
    snprintf(span, sizeof span, "%" PRIu64 " %" PRIu64, taken.since_ms,
             taken.until_ms - 1);
    do {
        struct s3_list l = {.bucket = s->bucket,
                            .prefix = s->prefix,
                            .token = token,
                            .after = after,
                            .period = period,
                            .with_metadata = with_metadata,
                            .max_keys = after != NULL ? KEYS_AFTER_SKIP : 0};
        struct s3_page page;
        rc = list_page(c, &l, &page, err);
        with_metadata = l.with_metadata;
        free(token);
        free(after);
        token = after = period = NULL;
        if (rc != 0) {
            break;
        }
        if (l.period != NULL) { /* only the first page is asked */
            memcpy(found->plan.undone, page.undone, sizeof page.undone);
        }
        for (size_t i = 0; i < page.object_count; i++) {
            take(found, &page.objects[i]);
        }
        if (found->plan.count + (s->needs_no_rule ? found->singles.count : 0) >
            max) {
            rc = err_set(err, ERR_LIMIT,
                         "more than %zu objects are selected: choose a shorter "
                         "period or a longer prefix",
                         max);
        } else if (page.next != NULL) {
            after = found->skip_to;
            found->skip_to = nullptr;
            token = after == NULL ? mem_strdup(page.next) : NULL;
        }
        s3_page_free(&page);
    } while (token != NULL || after != NULL);
    return rc;
}

static void free_object(const struct readings_object *o)
{
    free(o->name != o->key ? o->name : NULL);
    free(o->key);
}

static int by_hour_and_name(const void *a, const void *b)
{
    const struct readings_object *x = a, *y = b;

    if (x->hour_ms != y->hour_ms) {
        return x->hour_ms < y->hour_ms ? -1 : 1;
    }
    return strcmp(x->name, y->name);
}

static int by_tag(const void *a, const void *b)
{
    const struct readings_object *x = a, *y = b;
    int order = strcmp(strrchr(x->name, '-'), strrchr(y->name, '-'));

    order = order != 0 ? order : strcmp(x->name, y->name);
    return x->tag == y->tag ? order : x->tag < y->tag ? -1 : 1;
}

/* A cloned card delivers objects again under its own prefix, and pieces that
 * the original has replaced by one object. */
static void drop_repeats(struct readings_plan *p)
{
    size_t kept = 1;

    qsort(p->objects, p->count, sizeof *p->objects, by_tag);
    for (size_t i = 1; i < p->count; i++) {
        struct readings_object *o = &p->objects[i], *k = &p->objects[kept - 1];
        if (o->tag != 0 && o->time_ms >= k->time_ms &&
            o->time_ms < k->taken_by_ms &&
            ((o->tag % 2 == 1 && k->tag == o->tag - 1) ||
             !strcmp(strrchr(o->name, '-'), strrchr(k->name, '-')))) {
            free_object(o);
        } else {
            p->objects[kept++] = *o;
        }
    }
    p->count = kept;
}

void readings_count_add(struct readings_count *c, const char *name)
{
    if (c->count++ == 0) {
        c->first = mem_strdup(name);
    }
}

/* Moves the candidates that may be readings to the plan, and frees the rest. */
static void add_singles(struct listing *l)
{
    struct readings_plan *p = &l->plan;

    readings_stems_sort(&l->stems);
    for (size_t i = 0; i < l->singles.count; i++) {
        struct readings_object *o = &l->singles.objects[i];
        o->needs_no_rule =
            l->source->needs_no_rule && readings_single_is_small(o->size);
        if (o->needs_no_rule || readings_stems_admit(&l->stems, o)) {
            p->objects = array_grow(p->objects, p->count, sizeof *o);
            p->objects[p->count++] = *o;
            p->puts += o->kind == READINGS_PUT;
        } else {
            if (!readings_stems_cover(&l->stems, o->name) &&
                p->ungathered++ == 0) {
                p->first_ungathered = mem_strdup(o->name);
            }
            if (readings_stems_doubt(&l->stems, o)) {
                readings_count_add(&p->doubted, o->name);
            }
            free_object(o);
        }
    }
    free(l->singles.objects);
    readings_stems_free(&l->stems);
}

static void group(struct readings_plan *p)
{
    struct readings_hour *hour = NULL;

    if (p->count > 0) {
        qsort(p->objects, p->count, sizeof *p->objects, by_hour_and_name);
    }
    for (size_t i = 0; i < p->count; i++) {
        const struct readings_object *o = &p->objects[i];
        if (hour == NULL || hour->start_ms != o->hour_ms) {
            p->hours = array_grow(p->hours, p->hour_count, sizeof *hour);
            hour = &p->hours[p->hour_count++];
            *hour = (struct readings_hour){o->hour_ms, o, 0, 0};
        }
        hour->count++;
        hour->bytes += o->size;
    }
}

int readings_plan_make(struct s3_client *c, const struct readings_source *s,
                       struct readings_plan *out, struct err *err)
{
    struct listing l = {.client = c, .source = s};
    int rc = list(c, s, &l, err);

    free(l.asked_stem);
    free(l.skip_to);
    find_strays(&l);
    if (l.plan.count > 0) {
        drop_repeats(&l.plan);
    }
    add_singles(&l);
    if (rc != 0) {
        readings_plan_free(&l.plan);
        return err_wrap(err, rc, "list s3://%s", s->bucket);
    }
    group(&l.plan);
    *out = l.plan;
    return 0;
}

void readings_plan_free(struct readings_plan *p)
{
    for (size_t i = 0; i < p->count; i++) {
        free_object(&p->objects[i]);
    }
    free(p->first_stray);
    free(p->first_ungathered);
    free(p->doubted.first);
    free(p->objects);
    free(p->hours);
}

static int by_start(const void *start_ms, const void *item)
{
    uint64_t wanted = *(const uint64_t *)start_ms;
    const struct readings_hour *hour = item;

    return (wanted > hour->start_ms) - (wanted < hour->start_ms);
}

bool readings_plan_has(const struct readings_plan *p, uint64_t hour_ms)
{
    return p->hour_count > 0 && bsearch(&hour_ms, p->hours, p->hour_count,
                                        sizeof *p->hours, by_start) != NULL;
}
