#include "cluster/plan_drives.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "erasure/map_label.h"
#include "erasure/map_plan.h"
#include "node/peers.h"
#include "object/object_space.h"

static struct plan_silence *silence_of(struct plan_drives *p, uint16_t drive)
{
    if (drive >= p->silent_count) {
        size_t count = (size_t)drive + 1;
        p->silent = mem_realloc(p->silent, count * sizeof *p->silent);
        memset(&p->silent[p->silent_count], 0,
               (count - p->silent_count) * sizeof *p->silent);
        p->silent_count = count;
    }
    return &p->silent[drive];
}

static bool is_silent(const struct plan_drives *p, uint16_t id)
{
    return id < p->silent_count && p->silent[id].since_ms != 0;
}

uint64_t plan_drives_absent_ms(const struct plan_drives *p, uint16_t id,
                               uint64_t now_ms)
{
    if (!is_silent(p, id)) {
        return 0;
    }
    return p->silent[id].before_ms + (now_ms - p->silent[id].since_ms);
}

void plan_drives_was_absent(struct plan_drives *p, uint16_t id, uint64_t ms)
{
    if (is_silent(p, id)) {
        p->silent[id].before_ms = ms;
    }
}

static bool is_removed(const struct meta_drive *d)
{
    return d->state == META_DRIVE_REMOVED ||
           d->server_state == META_SERVER_REMOVED;
}

static struct map_drive judge(struct plan_drives *p, const struct meta_drive *d,
                              struct peers *peers, uint64_t grace_ms,
                              uint64_t now_ms)
{
    enum peer_state state = peers != NULL ? peers_state(peers, d->id) : PEER_UP;
    struct plan_silence *silent = silence_of(p, d->id);
    struct map_drive out = {.id = d->id,
                            .node = (uint16_t)d->server,
                            .zone = d->zone_id,
                            .state = MAP_DRIVE_UP,
                            .weight = d->weight,
                            .free_bytes = state == PEER_UP};

    object_space_measure(peers, &out);
    if (state == PEER_UP || state == PEER_FULL) {
        *silent = (struct plan_silence){0};
    } else if (silent->since_ms == 0) {
        silent->since_ms = now_ms;
    }
    if (is_silent(p, d->id) &&
        plan_drives_absent_ms(p, d->id, now_ms) >= grace_ms) {
        out.state = MAP_DRIVE_GONE;
    } else if (d->state == META_DRIVE_DRAINING ||
               d->server_state == META_SERVER_DRAINING) {
        out.state = MAP_DRIVE_DRAINING;
    }
    return out;
}

static void mark_reserved(const struct buf *layout, struct map_drive *list,
                          size_t count)
{
    struct map_list maps = {0};

    if (map_list_has_labels(layout->data, layout->len) &&
        map_list_decode(layout->data, layout->len, &maps, NULL) == 0) {
        map_label_mark(&maps, list, count);
        map_list_free(&maps);
    }
}

static bool differ_but_for_room(const struct map_drive *a,
                                const struct map_drive *b, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (a[i].id != b[i].id || a[i].state != b[i].state ||
            a[i].weight != b[i].weight ||
            a[i].reserved_for != b[i].reserved_for) {
            return true;
        }
    }
    return false;
}

void plan_drives_look(struct plan_drives *p, const struct meta_registry *r,
                      struct peers *peers, uint64_t grace_ms, uint64_t now_ms)
{
    struct map_drive *list = mem_calloc(r->drive_count + 1, sizeof *list);
    size_t count = 0;

    for (size_t i = 0; i < r->drive_count; i++) {
        if (!is_removed(&r->drives[i])) {
            list[count++] = judge(p, &r->drives[i], peers, grace_ms, now_ms);
        }
    }
    mark_reserved(&r->layout, list, count);
    p->upset = count != p->count || p->list == NULL ||
               differ_but_for_room(list, p->list, count);
    p->changed = p->upset;
    for (size_t i = 0; i < count && !p->changed; i++) {
        p->changed = list[i].zone != p->list[i].zone ||
                     (list[i].free_bytes > 0) != (p->list[i].free_bytes > 0);
    }
    free(p->list);
    p->list = list;
    p->count = count;
}

void plan_drives_forget(struct plan_drives *p)
{
    if (p->silent_count > 0) {
        memset(p->silent, 0, p->silent_count * sizeof *p->silent);
    }
}

void plan_drives_free(struct plan_drives *p)
{
    free(p->list);
    free(p->silent);
    *p = (struct plan_drives){0};
}

unsigned plan_drives_list_lost(const struct plan_drives *p,
                               const struct map_list *maps, struct buf *out)
{
    buf_clear(out);
    for (unsigned i = 0; i < maps->count; i++) {
        struct placement_map one = maps->maps[i];
        if (map_survives(&one, p->list, p->count).groups_lost == 0) {
            continue;
        }
        one.count = 1;
        for (uint32_t g = 0; g < maps->maps[i].count; g++) {
            uint32_t number = map_list_first(maps, i) + g;
            one.groups = &maps->maps[i].groups[g];
            if (map_survives(&one, p->list, p->count).groups_lost > 0) {
                buf_append(out, &number, sizeof number);
            }
        }
    }
    return (unsigned)(out->len / sizeof(uint32_t));
}

bool plan_drives_is_gone(const struct plan_drives *p, uint16_t id)
{
    for (size_t i = 0; i < p->count; i++) {
        if (p->list[i].id == id) {
            return p->list[i].state == MAP_DRIVE_GONE;
        }
    }
    return true;
}

/* They are the first moves of a plan. */
static size_t count_lost_slots(const struct plan_drives *p,
                               const struct map_plan *plan)
{
    size_t n = 0;

    while (n < plan->count && plan_drives_is_gone(p, plan->moves[n].from)) {
        n++;
    }
    return n;
}

unsigned plan_drives_choose(const struct plan_drives *p, struct map_plan *plans,
                            unsigned count)
{
    unsigned moves = count, rebuilds = count;

    for (unsigned i = 0; i < count; i++) {
        if (moves == count && plans[i].count > 0) {
            moves = i;
        }
        if (count_lost_slots(p, &plans[i]) == 0) {
            continue;
        }
        if (rebuilds < count) { /* Its copies would hold this map up. */
            plans[rebuilds].count = count_lost_slots(p, &plans[rebuilds]);
            break;
        }
        rebuilds = i;
    }
    return rebuilds < count ? rebuilds : moves;
}

void plan_drives_warn_of_drain(const char *name,
                               const struct map_survival *before,
                               const struct map_survival *after,
                               size_t homeless, char *out, size_t size)
{
    char text[MAP_SURVIVES_MAX];

    out[0] = '\0';
    if (homeless > 0) {
        snprintf(
            out, size,
            "%zu placement group slots have no other drive to move to, so %s "
            "cannot be drained completely: add a drive or a server",
            homeless, name);
    } else if ((after->nodes == 0 && before->nodes > 0) ||
               (after->drives == 0 && before->drives > 0)) {
        snprintf(out, size, "without %s, the data %s%s", name,
                 map_survives_text(after, text),
                 after->drives > 0 && after->nodes == 0
                     ? ", but not the loss of a server"
                     : "");
    } else if (after->zones == 0 && before->zones > 0) {
        snprintf(out, size,
                 "without %s, the data %s, but not the loss of a zone", name,
                 map_survives_text(after, text));
    } else if (after->drives < before->drives) {
        snprintf(out, size,
                 "without %s, the data survives the loss of only %u drive%s "
                 "instead of %u",
                 name, after->drives, after->drives == 1 ? "" : "s",
                 before->drives);
    }
}

void plan_drives_warn_of_space(const char *name, uint64_t bytes, char *out,
                               size_t size)
{
    char text[TEXT_SIZE_MAX];
    size_t at = strlen(out);

    if (bytes > 0) {
        snprintf(out + at, size - at,
                 "%sthe other drives lack about %s, so the drain of %s will "
                 "stop short until you add or free space",
                 at > 0 ? "; " : "", text_size_human(bytes, text), name);
    }
}
