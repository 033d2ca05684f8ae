#include "edge-agent/sync/backlog.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "crypto/seal/seal_name.h"
#include "edge-agent/link/device_id.h"
#include "edge-agent/ring/ring_format.h"
#include "edge-agent/spool/spool.h"

#define KEY_MAX 1024 /* S3: without the bucket */

struct strays {
    const char *from, *to;
    bool sealed_names, were_sealed;
    unsigned long long held, count, too_long;
    const struct json_node *keep_rules; /* of the new enrolment, or NULL */
    uint64_t unkept,
        unkept_bytes; /* queued, although such a rule covers them */
    bool drops, moves;
    const struct device_handover *handover;
    const char *place;         /* the device's present one */
    unsigned long long former; /* of another owner than that of either place */
};

static bool is_below(const char *place, const char *key, size_t len)
{
    size_t n = strlen(place);

    return n > 0 && len > n && memcmp(key, place, n) == 0;
}

bool backlog_is_relative(const char *place, const char *key, size_t len)
{
    size_t n = strlen(BACKLOG_OWN_PLACE);

    return len >= n && memcmp(key, BACKLOG_OWN_PLACE, n) == 0 &&
           strncmp(place, BACKLOG_OWN_PLACE, n) != 0;
}

bool backlog_is_outside(const char *place, const char *key, size_t len)
{
    return place != NULL && !is_below(place, key, len) &&
           !backlog_is_relative(place, key, len);
}

const char *backlog_former_place(const struct device_id *id, const char *key,
                                 size_t len)
{
    const struct config_list *places = &id->handover.places;
    const char *found = nullptr;

    for (size_t i = 0; i < places->count; i++) {
        if (is_below(places->items[i], key, len) &&
            (found == nullptr || strlen(places->items[i]) > strlen(found))) {
            found = places->items[i];
        }
    }
    return found;
}

char *backlog_own_prefix(const struct device_id *id, const char *prefix,
                         const char *given)
{
    const struct config_list *places = &id->handover.places;

    if (*given == '\0' || text_starts(given, prefix)) {
        return mem_strdup(*given == '\0' ? prefix : given);
    }
    for (size_t i = 0; i < places->count; i++) {
        const char *slash = strchr(places->items[i], '/');

        if (slash != nullptr && text_starts(given, slash + 1)) {
            return mem_printf("%s%s", prefix, given + strlen(slash + 1));
        }
    }
    return nullptr;
}

/* Returns how many bytes a move takes from the start of @key. */
static size_t origin_len(const char *from, const char *key, size_t len)
{
    const char *slash = memchr(key, '/', len);

    if (slash == NULL || strcmp(from, BACKLOG_WHOLE_NAMES) == 0) {
        return 0;
    }
    return is_below(from, key, len) ? strlen(from) : (size_t)(slash - key) + 1;
}

bool backlog_rename(const char *from, const char *to, const char *key,
                    size_t len, struct buf *out)
{
    const char *slash = memchr(key, '/', len);
    size_t skip;

    if (to == NULL || slash == NULL || is_below(to, key, len)) {
        return false;
    }
    skip = origin_len(from, key, len);
    buf_str(out, to);
    buf_append(out, key + skip, len - skip);
    return true;
}

/* Returns true if @s holds the key of @o under another of the @origins, to
 * which it adds that of @o. */
static bool has_namesake(struct spool *s, const struct spool_object *o,
                         const char *from, struct config_list *origins)
{
    size_t skip = origin_len(from, o->key, o->key_len);
    char *own = mem_strndup(o->key, skip);
    bool is_new = true;
    uint64_t id = 0;

    for (size_t i = 0; i < origins->count && id == 0; i++) {
        struct buf name = {0};

        if (strcmp(origins->items[i], own) == 0) {
            is_new = false;
            continue;
        }
        buf_str(&name, origins->items[i]);
        buf_append(&name, o->key + skip, o->key_len - skip);
        (void)spool_find(s, (char *)name.data, name.len, &id, NULL);
        buf_free(&name);
    }
    if (is_new) {
        config_list_add(origins, own);
    } else {
        free(own);
    }
    return id != 0;
}

bool backlog_would_collide(struct spool *s, const char *from, const char *to)
{
    struct config_list origins = {0};
    struct buf text = {0};
    struct spool_object o;
    bool found = false;

    for (uint64_t id = 0; !found && (id = spool_next(s, id)) != 0;) {
        found = spool_get(s, id, &o, &text, NULL) == 0 &&
                backlog_is_outside(to, o.key, o.key_len) &&
                has_namesake(s, &o, from, &origins);
    }
    if (found) {
        log_line(LOG_WARN,
                 "objects of different buckets have the same key, so the "
                 "moved keys begin with their old bucket",
                 NULL);
    }
    names_free(origins.items, origins.count);
    buf_free(&text);
    return found;
}

/* Returns the place of an identity, or "" if it cannot be told. free() it. */
static char *place_of(const struct device_id *id, bool *sealed_names)
{
    struct device_id_settings settings = {0};
    struct seal_names names;
    char *place;

    if (device_id_settings_read(&id->settings, &settings, NULL) == 0 &&
        device_id_open_prefix(id, &settings, &names, NULL) == 0) {
        place = mem_printf("%s/%s", settings.bucket,
                           settings.prefix != NULL ? settings.prefix : "");
    } else {
        place = mem_strdup("");
    }
    *sealed_names = settings.names;
    mem_wipe(&names, sizeof names);
    device_id_settings_free(&settings);
    return place;
}

static void count_key(struct strays *out, const char *key, size_t key_len)
{
    size_t bucket = strcspn(out->to, "/") + 1;
    struct buf name = {0};

    if (backlog_rename(out->from, out->to, key, key_len, &name)) {
        size_t len = name.len - bucket;
        out->count += backlog_is_outside(out->to, key, key_len);
        out->too_long +=
            len > KEY_MAX ||
            (out->sealed_names &&
             seal_name_size((char *)name.data + bucket, len) > SEAL_NAME_MAX);
    }
    buf_free(&name);
}

/* Returns true if the objects with relative names are a former owner's. */
static bool has_former_origin(const struct strays *s)
{
    const char *origin = s->handover->origin;

    return origin != nullptr && !text_starts(origin, s->place) &&
           !text_starts(origin, s->to);
}

static bool is_formers(const struct strays *s, const char *key, size_t len)
{
    if (backlog_is_relative(s->place, key, len)) {
        return has_former_origin(s);
    }
    return backlog_is_outside(s->place, key, len) && !is_below(s->to, key, len);
}

static void count_unkept(struct strays *out, const struct spool_object *o)
{
    struct buf name = {0};
    bool covered = false;

    if (o->kind != SPOOL_OBJECT ||
        (out->drops && backlog_is_outside(out->to, o->key, o->key_len))) {
        return;
    }
    if (!backlog_rename(out->from, out->to, o->key, o->key_len, &name)) {
        buf_append(&name, o->key, o->key_len);
    }
    JSON_EACH (rule, out->keep_rules, "") {
        char *kept =
            mem_printf("%s%s", out->to, json_text_or(rule, "prefix", ""));

        covered = covered || is_below(kept, (const char *)name.data, name.len);
        free(kept);
    }
    if (covered) {
        out->unkept++;
        out->unkept_bytes += o->stored_size;
    }
    buf_free(&name);
}

static void count_in(struct spool *s, void *arg)
{
    struct strays *out = arg;
    struct buf text = {0};

    if (out->moves && backlog_would_collide(s, out->from, out->to)) {
        out->from = BACKLOG_WHOLE_NAMES;
    }
    for (uint64_t id = 0; (id = spool_next(s, id)) != 0;) {
        struct spool_object o;
        out->held++;
        if (spool_get(s, id, &o, &text, NULL) == 0) {
            count_key(out, o.key, o.key_len);
            count_unkept(out, &o);
            out->former += id < out->handover->spool_end &&
                           is_formers(out, o.key, o.key_len);
        }
    }
    buf_free(&text);
}

/* A chunk is written under one enrolment, so its first key stands for all. */
static int count_kept(struct ring *r, void *arg, struct err *err)
{
    struct strays *out = arg;
    struct ring_object first = {0};
    struct ring_walk walk = {0};
    struct ring_entry e = {0};
    struct buf text = {0};

    (void)err;
    for (enum ring_step step; (step = ring_next(r, &walk, &e)) != RING_END;) {
        if (step != RING_FOUND ||
            (e.id / RING_SLOTS != first.entry.id / RING_SLOTS &&
             ring_get(r, e.id, &first, &text, NULL) != 0)) {
            continue;
        }
        /* A delivered recording can be fetched again. */
        out->former += e.id < out->handover->ring_end &&
                       is_formers(out, first.key, first.key_len);
        if (e.state != RING_DELIVERED) {
            out->held++;
            count_key(out, first.key, first.key_len);
        }
    }
    buf_free(&text);
    return 0;
}

int backlog_inspect(const char *data, void (*visit)(struct spool *s, void *arg),
                    void *arg, struct err *err)
{
    const struct spool_options options = {.max_bytes = SPOOL_BYTES_MAX,
                                          .max_objects = UINT64_MAX,
                                          .look_only = true};
    char *path = mem_printf("%s/spool", data);
    struct spool_disk disk = {0};
    struct spool *s = NULL;
    int code = 0;

    if (access(path, F_OK) == 0) {
        code = spool_disk_open(path, &disk, err);
        code = code == 0 ? spool_open(&disk, &options, &s, err) : code;
    }
    if (s != NULL) {
        visit(s, arg);
    }
    spool_close(s);
    spool_disk_close(&disk);
    free(path);
    return code;
}

static int decide(const struct strays *s, enum backlog_fate fate,
                  struct err *err)
{
    unsigned long long kept = s->held - (fate == BACKLOG_DROP ? s->count : 0);

    if (s->former > 0 && fate != BACKLOG_DROP) {
        return err_set(
            err, ERR_PRECONDITION,
            "this device holds %llu objects of a former owner, which must not "
            "move. Deliver its backlog first (godwit-edge flush), or repeat "
            "the command with "
            "--backlog drop to discard all that is outside %.80s",
            s->former, s->to);
    }
    if (s->were_sealed && !s->sealed_names && kept > 0 &&
        fate != BACKLOG_MOVE) {
        return err_set(err, ERR_PRECONDITION,
                       "this code would reveal the names of %llu objects that "
                       "the device holds. Ask for a code with --names, or "
                       "repeat the command with --backlog move to deliver them "
                       "under plain names",
                       kept);
    }
    if (s->count > 0 && fate == BACKLOG_ASK) {
        return err_set(err, ERR_PRECONDITION,
                       "this device holds %llu objects outside %.80s, and the "
                       "cluster would refuse them. Repeat the command with the "
                       "same code, which no other device can use now. Add "
                       "--backlog move to deliver them to the "
                       "new prefix, or --backlog drop to discard them",
                       s->count, s->to);
    }
    return s->too_long == 0 || fate == BACKLOG_DROP
               ? 0
               : err_set(err, ERR_PRECONDITION,
                         "--backlog move: the keys of %llu "
                         "objects would be too long below %.80s",
                         s->too_long, s->to);
}

/* Returns the policy document that came with @id, or NULL. Its signature is not
 * checked, so it serves only for a warning. */
static struct json_tree *offered_policy(const struct device_id *id)
{
    struct json_tree *settings =
        device_id_parse((const char *)id->settings.data);
    struct json_tree *document = device_id_parse(
        json_text_or(json_tree_root(settings), "policy.document", ""));

    json_tree_free(settings);
    return document;
}

int backlog_judge(const char *data, enum backlog_fate fate,
                  struct device_id *next, struct err *err)
{
    struct device_id present = {0};
    struct json_tree *policy = offered_policy(next);
    struct strays strays = {
        .keep_rules = json_at(json_tree_root(policy), "policy.keep"),
        .handover = &present.handover,
        .drops = fate == BACKLOG_DROP,
        .moves = fate == BACKLOG_MOVE};
    char *from, *to;
    int code = 0;

    from = device_id_load(data, &present, NULL) == 0
               ? place_of(&present, &strays.were_sealed)
               : mem_strdup("");
    strays.from = strays.place = from;
    strays.to = to = place_of(next, &strays.sealed_names);
    /* An earlier move to the same place may not be finished. */
    if (present.moved_to != NULL && strcmp(present.moved_to, to) == 0) {
        strays.from = present.moved_from;
    }
    if ((fate != BACKLOG_DROP || strays.were_sealed) && *to != '\0') {
        code = backlog_inspect(data, count_in, &strays, err);
        if (code == 0) {
            code = ring_inspect(data, count_kept, &strays, err);
        }
        code = code == 0 ? decide(&strays, fate, err) : code;
    }
    if (fate == BACKLOG_DROP && *to != '\0') {
        next->drop_outside = mem_strdup(to);
    } else if (code == 0 && strays.count > 0) {
        next->moved_from = mem_strdup(strays.from);
        next->moved_to = mem_strdup(to);
    }
    /* The device still knows which periods it has delivered before then. */
    next->handover.serial = present.handover.serial;
    next->handover.time_ms = present.handover.time_ms;
    if (has_former_origin(&strays)) {
        next->handover.origin = mem_strdup(present.handover.origin);
    }
    /* They were acknowledged for delivery, and a ring could overwrite them. */
    if (code == 0 && strays.unkept > 0) {
        log_line(LOG_WARN,
                 "objects that were queued before their keep rule will be "
                 "delivered without a request",
                 "objects", DECIMAL(strays.unkept), "bytes",
                 DECIMAL(strays.unkept_bytes), NULL);
    }
    json_tree_free(policy);
    device_id_free(&present);
    free(from);
    free(to);
    return code;
}
