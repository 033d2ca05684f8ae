#include "cli/sealed/readings_plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/sealed/readings_single.h"
#include "client/s3_client.h"
#include "crypto/digest.h"
#include "crypto/seal/seal_name.h"
#include "fleet/readings_name.h"

#define HOUR_LEN 11 /* 20261226T09 */
#define YEAR_LEN 4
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

struct listing {
    struct s3_client *client;
    char *asked_stem; /* the latest for which shows_rule has asked the store */
    bool asked_is_rule; /* the answer */
    struct readings_plan plan;
    struct readings_plan singles; /* only its objects, which are candidates */
    struct readings_stems stems;
    struct sighting *seen;
    size_t count;
};

static uint64_t hour_of(uint64_t time_ms)
{
    return time_ms - time_ms % READINGS_HOUR_MS;
}

/* If the name does not say, the object's arrival does, unless the device's
 * clock is ahead. An hour's error of that clock is allowed for. */
static uint64_t reach_end(const struct readings_name *n, uint64_t received_ms)
{
    uint64_t end_ms = n->time_ms + READINGS_SPAN_MAX_MS;
    uint64_t next_ms = hour_of(n->time_ms) + READINGS_HOUR_MS;

    if (n->end_ms != 0) {
        end_ms = n->end_ms;
    } else if (received_ms >= n->time_ms &&
               received_ms + READINGS_HOUR_MS < end_ms) {
        end_ms = received_ms + READINGS_HOUR_MS;
    }
    return end_ms > next_ms ? end_ms : next_ms;
}

bool readings_object_ends_before(const struct readings_object *o,
                                 uint64_t time_ms)
{
    struct readings_name n;

    return readings_name_parse(o->name, &n) && n.end_ms != 0 &&
           n.end_ms <= time_ms;
}

/* Returns the key after which a listing that has reached @key should continue,
 * or NULL if it has nothing to skip. The caller frees it. A skip stays within
 * one year's months. A longer one could pass over a folder with a name such as
 * "2/" or "2026/". */
static char *readings_skip(const struct readings_source *s, const char *key)
{
    char since[TEXT_TIME_MAX];
    uint64_t from_ms = s->since_ms > READINGS_SPAN_MAX_MS
                           ? hour_of(s->since_ms - READINGS_SPAN_MAX_MS - 1)
                           : 0;
    struct readings_name n;

    if (s->names != NULL || !readings_name_parse(key, &n) ||
        (n.time_ms >= from_ms && hour_of(n.time_ms) < s->until_ms)) {
        return NULL;
    }
    text_basic8601(from_ms, since);
    if (n.time_ms < from_ms && memcmp(key + n.stem_len, since, YEAR_LEN) == 0) {
        return mem_printf("%.*s%.*s", (int)n.stem_len, key, HOUR_LEN, since);
    }
    return mem_printf("%.*s1232", (int)n.stem_len + YEAR_LEN, key);
}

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

static void add(struct readings_plan *p, const struct s3_object *listed,
                const char *name, const struct readings_name *n,
                enum readings_kind kind)
{
    const char *etag = listed->etag != NULL ? listed->etag : "";
    struct readings_object o = {.key = mem_strdup(listed->key),
                                .time_ms = n->time_ms,
                                .end_ms = reach_end(n, listed->time_ms),
                                .received_ms = listed->time_ms,
                                .size = listed->size,
                                .tag = n->tag,
                                .kind = kind};

    o.name = name == listed->key ? o.key : mem_strdup(name);
    digest_of(DIGEST_XXHASH128, etag, strlen(etag), o.etag);
    p->objects = array_grow(p->objects, p->count, sizeof o);
    p->objects[p->count++] = o;
}

static bool is_selected(const struct readings_source *s,
                        const struct readings_name *n, uint64_t received_ms)
{
    uint64_t hour_ms = hour_of(n->time_ms);
    uint64_t end_ms =
        s->whole_hours ? hour_ms + READINGS_HOUR_MS : reach_end(n, received_ms);

    return hour_ms < s->until_ms && end_ms > s->since_ms;
}

static void take_single(struct listing *l, const struct readings_source *s,
                        const struct s3_object *listed, const char *name)
{
    struct readings_name n = {.time_ms = listed->time_ms,
                              .end_ms = listed->time_ms + 1};
    bool is_message = readings_name_parse_message(name, &n);

    if ((is_message || readings_single_may_have(listed->size)) &&
        is_selected(s, &n, listed->time_ms) &&
        l->singles.count < SIGHTINGS_MAX) {
        add(&l->singles, listed, name, &n,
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

/* Returns false if a device has delivered @key without gathering it. Another
 * store may have lost all metadata, so an object without any may be gathered.
 */
static bool may_be_gathered(struct s3_client *c, const char *bucket,
                            const char *key)
{
    struct s3_info info;
    struct err err = {{0}};
    bool may_be;

    if (s3_client_head_object(c, bucket, key, &info, &err) != 0) {
        return true;
    }
    may_be =
        http_response_header(&info.response, "x-amz-meta-godwit-device") ==
            NULL ||
        http_response_header(&info.response, "x-amz-meta-readings") != NULL;
    s3_info_free(&info);
    return may_be;
}

/* Returns true if the object shows that a gather rule covers its stem. Other
 * programs name their files as release 0.3.0 did, so the store is asked about
 * one such object of each stem. */
static bool shows_rule(struct listing *l, const char *bucket, const char *key,
                       const char *name, const struct readings_name *n)
{
    if (n->end_ms != 0) {
        return true;
    }
    if (!readings_name_has_agent_id(name)) {
        return false;
    }
    if (l->asked_stem == NULL || strlen(l->asked_stem) != n->stem_len ||
        !text_starts(name, l->asked_stem)) {
        free(l->asked_stem);
        l->asked_stem = mem_strndup(name, n->stem_len);
        l->asked_is_rule = may_be_gathered(l->client, bucket, key);
    }
    return l->asked_is_rule;
}

static void take(struct listing *l, const struct readings_source *s,
                 const struct s3_object *listed)
{
    size_t len = strlen(listed->key);
    const char *name = listed->key;
    struct readings_plan *p = &l->plan;
    struct buf plain = {0};
    struct readings_name n;

    if (s->names != NULL &&
        seal_name_open(s->names, listed->key, len, &plain, NULL) == 0 &&
        plain.len > 0) {
        name = (const char *)plain.data;
    }
    if (readings_name_parse(name, &n)) {
        bool old = n.end_ms == 0;
        if (shows_rule(l, s->bucket, listed->key, name, &n)) {
            see(l, (struct sighting){mem_strndup(name, n.stem_len),
                                     old ? UINT64_MAX : n.time_ms, true, old});
            readings_stems_add(&l->stems, name, &n, listed->time_ms);
        }
        if (is_selected(s, &n, listed->time_ms)) {
            add(p, listed, name, &n, READINGS_LINES);
        }
    } else {
        take_single(l, s, listed, name);
        p->others++;
        p->other_sealed += name == listed->key && is_sealed(s, name);
        if (listed->size > 0 && listed->time_ms >= s->since_ms &&
            listed->time_ms < s->until_ms) {
            see(l,
                (struct sighting){.name = mem_strdup(name), listed->time_ms});
        }
    }
    buf_free(&plain);
}

static int list_page(struct s3_client *c, const struct s3_list *l,
                     struct s3_page *out, struct err *err)
{
    int rc = s3_client_list_objects(c, l, out, err);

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
    int rc;

    snprintf(span, sizeof span, "%" PRIu64 " %" PRIu64, s->since_ms,
             s->until_ms - 1);
    do {
        struct s3_list l = {.bucket = s->bucket,
                            .prefix = s->prefix,
                            .token = token,
                            .after = after,
                            .period = period,
                            .max_keys = after != NULL ? KEYS_AFTER_SKIP : 0};
        struct s3_page page;
        rc = list_page(c, &l, &page, err);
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
            take(found, s, &page.objects[i]);
        }
        if (found->plan.count > READINGS_OBJECTS_MAX) {
            rc = err_set(err, ERR_LIMIT,
                         "more than %d objects are selected: choose a shorter "
                         "period or a longer prefix",
                         READINGS_OBJECTS_MAX);
        } else if (page.next != NULL) {
            if (page.object_count > 0) {
                after =
                    readings_skip(s, page.objects[page.object_count - 1].key);
            }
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
    uint64_t first = hour_of(x->time_ms), second = hour_of(y->time_ms);

    if (first != second) {
        return first < second ? -1 : 1;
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
        if (o->tag != 0 && o->time_ms >= k->time_ms && o->time_ms < k->end_ms &&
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
        if (readings_stems_admit(&l->stems, o)) {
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
        if (hour == NULL || hour->start_ms != hour_of(o->time_ms)) {
            p->hours = array_grow(p->hours, p->hour_count, sizeof *hour);
            hour = &p->hours[p->hour_count++];
            *hour = (struct readings_hour){hour_of(o->time_ms), o, 0, 0};
        }
        hour->count++;
        hour->bytes += o->size;
    }
}

int readings_plan_make(struct s3_client *c, const struct readings_source *s,
                       struct readings_plan *out, struct err *err)
{
    struct listing l = {.client = c};
    int rc = list(c, s, &l, err);

    free(l.asked_stem);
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
