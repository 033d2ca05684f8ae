/* ring_manifest.c: the rules of a ring, and the file that remembers them. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/wire.h"
#include "edge-agent/ring/ring_state.h"

#define NAME "state"
#define NEW_NAME "state.new"
#define MANIFEST_MAX (256U * 1024) /* both copies, with all epochs */
#define CHUNKS_AHEAD 1024 /* numbers that one write of the manifest allows */

/* ---- the file ---- */

static void encode(const struct ring *r, uint64_t chunk_limit, struct buf *out)
{
    size_t at = ring_frame_begin(out, "GWRM");

    put_u64(out, chunk_limit);
    put_u64(out, r->counters.damaged_objects);
    put_u64(out, r->counters.flash_bytes);
    put_u64(out, r->issuer);
    put_u64(out, r->version);
    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        const struct ring_space *s = &r->spaces[i];
        put_text(out, s->prefix);
        put_u64(out, s->usage.rule.size);
        put_u64(out, s->usage.rule.age_ms);
        put_u8(out, s->usage.ended);
    }
    timebase_encode(r->timebase, out);
    ring_frame_end(out, at);
    ring_pad(out);
}

static void decode(struct ring *r, struct wire_reader *in)
{
    r->next_chunk = get_u64(in) % RING_CHUNK_END;
    r->counters.damaged_objects = get_u64(in);
    r->counters.flash_bytes = r->saved_flash_bytes = get_u64(in);
    r->issuer = get_u64(in);
    r->version = get_u64(in);
    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        struct ring_space *s = &r->spaces[i];
        s->prefix = get_text(in, RING_BLOCK);
        s->usage.rule.size = smaller_u64(get_u64(in), RING_SIZE_MAX);
        s->usage.rule.age_ms = get_u64(in);
        s->usage.ended = get_u8(in) != 0;
    }
    timebase_decode(r->timebase, in);
}

int ring_manifest_load(struct ring *r, struct err *err)
{
    struct wire_reader in = {0};
    struct buf file = {0};
    int found = ERR_CORRUPT;
    unsigned bad;
    int code = ring_file_salvage(r, NAME, MANIFEST_MAX, &file, &bad, err);

    /* A ring that was deleted must not give the ids of its objects to others.
     */
    r->next_chunk = RING_ID_MIN / RING_SLOTS + (rng_u64() >> 24);
    for (size_t at = 0; at < file.len && found == ERR_CORRUPT;
         at += RING_BLOCK) {
        found = ring_frame_open(file.data + at, file.len - at, "GWRM", &in);
        r->manifest_dirty = at > 0;
    }
    if (found == 0) {
        decode(r, &in);
    } else if (found == ERR_VERSION) {
        code = err_set(err, found, "a newer agent has written the ring");
    } else if (bad > 0 && !r->options.gives_up_state) {
        /* Without it, the recordings lose their dates and their rules. */
        code =
            err_set(err, ERR_IO, "neither copy in ring/" NAME " can be read");
    }
    buf_free(&file);
    return code;
}

static int replace(struct ring *r, const struct buf *bytes, struct err *err)
{
    int code = r->disk.make_dir(r->data, RING_INCOMING, err);

    if (code == 0 && r->chunk_limit == 0) {
        code = r->disk.sync_dir(r->data, "..", err);
    }
    if (code != 0) {
        return code;
    }
    code = ring_file_store(r, NEW_NAME, 0, bytes, err);
    if (code != 0) {
        return code;
    }
    code = r->disk.rename(r->data, NEW_NAME, NAME, err);
    if (code != 0) {
        return code;
    }
    return r->disk.sync_dir(r->data, "", err);
}

int ring_manifest_save(struct ring *r, struct err *err)
{
    uint64_t times = timebase_version(r->timebase);
    uint64_t limit = r->next_chunk + CHUNKS_AHEAD;
    struct buf bytes = {0};
    int code;

    r->manifest_dirty |= times != r->saved_times && ring_in_use(r);
    if (!r->manifest_dirty || r->options.look_only) {
        return 0;
    }
    encode(r, limit, &bytes);
    encode(r, limit, &bytes);
    code = replace(r, &bytes, err);
    buf_free(&bytes);
    if (code != 0) {
        return code;
    }
    r->manifest_dirty = false;
    r->chunk_limit = limit;
    r->saved_times = times;
    r->saved_flash_bytes = r->counters.flash_bytes;
    return 0;
}

/* ---- rules ---- */

static bool is_active(const struct ring_space *s)
{
    return s->prefix != NULL && !s->usage.ended;
}

static bool is_listed(const struct ring_policy *p, const char *prefix)
{
    for (size_t i = 0; prefix != NULL && i < p->count; i++) {
        if (strcmp(p->rules[i].prefix, prefix) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns the prefix's own space, or else the emptiest that no rule needs. */
static struct ring_space *space_for(struct ring *r, const struct ring_policy *p,
                                    const char *prefix)
{
    struct ring_space *spare = NULL;

    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        struct ring_space *s = &r->spaces[i];
        if (s->prefix != NULL && strcmp(s->prefix, prefix) == 0) {
            return s;
        }
        if (!is_active(s) && !is_listed(p, s->prefix) &&
            (spare == NULL || s->usage.bytes < spare->usage.bytes)) {
            spare = s;
        }
    }
    return spare;
}

static void set_rule(struct ring *r, struct ring_space *s,
                     const struct ring_rule *rule)
{
    r->manifest_dirty |= !is_active(s) || s->usage.rule.size != rule->size ||
                         s->usage.rule.age_ms != rule->age_ms;
    free(s->prefix);
    s->prefix = mem_strdup(rule->prefix);
    s->usage.rule = (struct ring_rule){NULL, rule->size, rule->age_ms};
    s->usage.ended = false;
}

void ring_set_rules(struct ring *r, const struct ring_policy *p)
{
    if (p->issuer == r->issuer && p->version < r->version) {
        return;
    }
    for (size_t i = 0; p->ends_others && i < RING_RULES_MAX; i++) {
        struct ring_space *s = &r->spaces[i];
        if (is_active(s) && !is_listed(p, s->prefix)) {
            s->usage.ended = r->manifest_dirty = true;
        }
    }
    for (size_t i = 0; i < p->count; i++) {
        struct ring_space *s = space_for(r, p, p->rules[i].prefix);
        if (s != NULL) {
            set_rule(r, s, &p->rules[i]);
        } else {
            log_line(
                LOG_ERROR,
                "cannot apply a keep rule: too many earlier ones may not end",
                "prefix", p->rules[i].prefix, NULL);
        }
    }
    r->manifest_dirty |=
        ring_in_use(r) && (r->issuer != p->issuer || r->version != p->version);
    r->issuer = p->issuer;
    r->version = p->version;
    r->tick_ms = 0; /* The tick tries again, and logs a failure. */
    (void)ring_manifest_save(r, NULL);
}

int ring_match(const struct ring *r, const char *name, size_t len)
{
    size_t longest = 0;
    int rule = -1;

    for (int i = 0; i < RING_RULES_MAX; i++) {
        const struct ring_space *s = &r->spaces[i];
        size_t own = is_active(s) ? strlen(s->prefix) : SIZE_MAX;
        if (own <= len && own >= longest && memcmp(name, s->prefix, own) == 0) {
            longest = own;
            rule = i;
        }
    }
    return rule;
}

bool ring_in_use(const struct ring *r)
{
    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        if (is_active(&r->spaces[i])) {
            return true;
        }
    }
    return r->chunk_count > 0;
}

bool ring_usage(const struct ring *r, unsigned rule, struct ring_usage *out)
{
    const struct ring_space *s = &r->spaces[rule];

    if (!is_active(s) && s->chunks == 0) {
        return false;
    }
    *out = s->usage;
    out->rule.prefix = s->prefix != NULL ? s->prefix : "";
    out->ended = !is_active(s);
    out->capacity = ring_capacity(r, rule);
    return true;
}
