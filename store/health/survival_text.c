#include "store/health/survival_text.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_write.h"
#include "store/health/survival_advice.h"

static const char *plural(unsigned count)
{
    return count == 1 ? "" : "s";
}

/* Lists the numbers above 0, as in "2 drives or 1 disk". */
static void put_tolerance(struct tolerance t, const char *suffix,
                          struct buf *out)
{
    static const char *const names[] = {"drive", "disk", "server", "zone"};
    const unsigned counts[] = {t.drives, t.disks, t.servers, t.zones};

    CHECK(t.drives > 0);
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        if (counts[i] > 0) {
            buf_printf(out, "%s%u %s%s%s", i > 0 ? " or " : "", counts[i],
                       names[i], suffix, plural(counts[i]));
        }
    }
}

/* Writes "while NAME is away", or returns false if all have answered. */
static bool put_absence(const struct survival_facts *f, struct buf *out)
{
    const struct survival_server *first = nullptr;
    unsigned count = 0;

    for (size_t i = 0; i < f->server_count; i++) {
        if (!f->servers[i].answered && count++ == 0) {
            first = &f->servers[i];
        }
    }
    if (count == 0) {
        return false;
    }
    buf_printf(out, "while %s",
               first->name != nullptr ? first->name : "a server");
    if (count > 1) {
        buf_printf(out, " and %u more", count - 1);
    }
    buf_str(out, count > 1 ? " are away" : " is away");
    return true;
}

static void put_doubt(const struct survival_facts *f, const struct survival *s,
                      struct buf *out)
{
    [[gnu::cleanup(buf_free)]] struct buf absence = {};
    const bool is_absent = put_absence(f, &absence);

    CHECK(s->is_uncertain);
    if (is_absent && s->layout_spares_a_drive) {
        buf_printf(out,
                   "a further drive failure only if no shard is missing, which "
                   "is unknown %s",
                   (const char *)absence.data);
    } else if (is_absent) {
        buf_printf(out,
                   "no further failure %s: the next drive that fails may lose "
                   "data",
                   (const char *)absence.data);
    } else if (s->layout_spares_a_drive) {
        buf_str(
            out,
            "nothing for certain until all shards are checked and repaired");
    } else {
        buf_str(out,
                "nothing for certain: the next drive that fails may lose data");
    }
}

void survival_text_summary(const struct survival_facts *f,
                           const struct survival *s, struct buf *out)
{
    bool needs_all_servers = s->is_distributed && s->store.servers == 0;

    if (s->has_lost_data) {
        buf_str(out, "nothing more: some objects are unreadable already");
        return;
    }
    if (s->is_uncertain) {
        put_doubt(f, s, out);
        return;
    }
    if (s->store.drives == 0) {
        buf_str(out, "nothing: the next drive that fails can lose data");
        return;
    }
    put_tolerance(s->store, " failure", out);
    if (s->store.disks == 0) {
        buf_printf(out, ", but no disk%s failure",
                   needs_all_servers ? " or server" : "");
    } else if (needs_all_servers) {
        buf_str(out, ", but no server failure");
    }
}

void survival_text_restore(const struct survival *s, struct buf *out)
{
    static const char *const reasons[] = {
        [OBSTACLE_SHARDS] = "too many shards are missing",
        [OBSTACLE_NESTED_DRIVES] = "drives inside a data folder go with it",
        [OBSTACLE_MIRROR] = "they lack a complete mirror of the catalogue"};
    unsigned drives = s->drives_with_data_folders;

    buf_str(out, "If all data folders are lost, the drives ");
    if (s->obstacle == OBSTACLE_UNKNOWN) {
        buf_str(out, "cannot be relied on to restore the store.");
    } else if (s->obstacle == OBSTACLE_ROOT_KEY) {
        buf_str(out,
                "do not yield the root key, so they can restore the store only "
                "with a copy of it.");
    } else if (s->obstacle != OBSTACLE_NONE) {
        buf_printf(out, "cannot restore the store: %s.", reasons[s->obstacle]);
    } else if (drives == 0) {
        buf_str(out, "can restore the store, unless one of them fails too.");
    } else {
        buf_printf(out,
                   "can restore the store, and tolerate %u drive failure%s.",
                   drives, plural(drives));
    }
}

void survival_text_layout(const struct survival *s, struct buf *out)
{
    char text[MAP_SURVIVES_MAX];

    if (s->is_uncertain && s->objects.groups_lost == 0) {
        buf_str(out,
                "may not survive the loss of a drive until its shards are "
                "checked and rebuilt");
        return;
    }
    buf_str(out, map_survives_text(&s->objects, text));
}

void survival_text_forecast(const struct map_survival *objects, struct buf *out)
{
    const struct tolerance t = {.drives = objects->drives,
                                .servers = objects->nodes,
                                .zones = objects->zones};

    if (objects->groups_lost > 0) {
        buf_str(out, "Some objects cannot be read.");
        return;
    }
    if (t.drives == 0) {
        buf_str(out,
                "All objects can be read, but one more failed drive can lose "
                "data.");
        return;
    }
    buf_str(out, "The data survives the loss of any ");
    put_tolerance(t, "", out);
    buf_str(out, t.servers == 0 ? ", but not of a whole server." : ".");
}

/* ---- the member "survives" ---- */

static bool lacks_parity(const struct map_list *maps)
{
    return maps->count > 0 && ec_policy_tolerates(maps->maps[0].policy) == 0;
}

static void put_title(const struct survival_facts *f, const struct survival *s,
                      struct json_writer *w)
{
    const char *title = "One failed disk can lose data.";

    if (s->store.disks > 0) {
        json_write_textf(w, "title",
                         "The store survives the failure of any %u disk%s.",
                         s->store.disks, plural(s->store.disks));
        return;
    }
    if (lacks_parity(f->maps)) {
        title = "The store has no redundancy.";
    } else if (s->drives_down > 0 || s->has_lost_data ||
               f->shards.chunks_queued > 0) {
        title = "Redundancy is reduced.";
    } else if (s->is_uncertain) {
        title = "Redundancy is being checked.";
    }
    json_write_text(w, "title", title);
}

static bool is_first_with_its_code(const struct map_list *maps, unsigned index)
{
    for (unsigned i = 0; i < index; i++) {
        if (ec_policy_same(maps->maps[i].policy, maps->maps[index].policy)) {
            return false;
        }
    }
    return true;
}

/* The layout keeps each code that was ever chosen, so no object is read. */
static void put_weaker_codes(const struct map_list *maps, struct json_writer *w)
{
    char code[EC_POLICY_TEXT_MAX];

    for (unsigned i = 1; i < maps->count; i++) {
        struct ec_policy p = maps->maps[i].policy;
        if (is_first_with_its_code(maps, i) &&
            ec_policy_tolerates(p) <
                ec_policy_tolerates(maps->maps[0].policy)) {
            json_write_textf(w, NULL,
                             "Objects may have the code %s, which is weaker "
                             "than the store's.",
                             ec_policy_text(p, code));
        }
    }
}

static void put_drives(const struct survival_facts *f, const struct survival *s,
                       struct json_writer *w)
{
    if (s->drives_down > 0) {
        json_write_textf(w, NULL, "%u %s out of service.", s->drives_down,
                         s->drives_down == 1 ? "drive is" : "drives are");
    }
    for (size_t i = 0; i < f->drive_count; i++) {
        const struct survival_drive *d = &f->drives[i];
        if (d->flags & (SURVIVAL_HANGS | SURVIVAL_READ_ONLY)) {
            json_write_textf(
                w, NULL, "Drive %u %s.", d->id,
                d->flags & SURVIVAL_HANGS ? "hangs" : "is read-only");
        }
    }
    if (s->drives_per_disk > 1) {
        json_write_textf(
            w, NULL,
            "%u drives share one disk, or their disks cannot be told apart.",
            s->drives_per_disk);
    }
}

/* These sentences say what keeps the numbers below those of the code. */
static void put_limits(const struct survival_facts *f, const struct survival *s,
                       struct json_writer *w)
{
    const struct {
        bool applies;
        const char *sentence;
    } limits[] = {
        {s->is_uncertain,
         "No more is promised until all servers have checked and repaired "
         "their shards."},
        {f->doubts_global_parity,
         "An earlier release may have written wrong global parity. Until the "
         "job prover has checked it, only the local groups of K+L+G codes "
         "count."},
        {s->shards_share_drives,
         "Some drives hold several shards of the same chunk."},
        {s->shards_share_servers,
         "One server holds more shards of a chunk than its code can spare."},
        {s->catalogue_limits_disks,
         "The catalogue or the root key would survive fewer failed disks than "
         "the objects."},
        {s->quorum_has_no_spare,
         "If a voting server stops now, the cluster loses its quorum."},
        {s->key_needs_copy,
         "The root key cannot be recovered from the drives. Keep a copy of it "
         "elsewhere, and then run: godwit kms root confirm"}};

    put_drives(f, s, w);
    put_weaker_codes(f->maps, w);
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        if (limits[i].applies) {
            json_write_text(w, NULL, limits[i].sentence);
        }
    }
}

static void put_code(struct ec_policy p, struct json_writer *w)
{
    unsigned tolerated = ec_policy_tolerates(p);
    char code[EC_POLICY_TEXT_MAX];

    ec_policy_text(p, code);
    if (tolerated == 0) {
        json_write_textf(
            w, NULL, "Objects have no parity (%s), so keep a backup.", code);
        return;
    }
    json_write_textf(w, NULL,
                     "The erasure code %s can spare %u shard%s of each chunk.",
                     code, tolerated, plural(tolerated));
}

static struct tolerance as_tolerance(const unsigned away[SCOPES])
{
    return (struct tolerance){.drives = away[SCOPE_DRIVE],
                              .servers = away[SCOPE_SERVER],
                              .zones = away[SCOPE_ZONE]};
}

static void put_absences(const char *name, const unsigned away[SCOPES],
                         struct json_writer *w)
{
    json_write_object(w, name);
    json_write_u64(w, "drives", away[SCOPE_DRIVE]);
    json_write_u64(w, "servers", away[SCOPE_SERVER]);
    json_write_u64(w, "zones", away[SCOPE_ZONE]);
    json_write_end(w);
}

static void put_service_sentence(const char *requests,
                                 const unsigned away[SCOPES],
                                 struct json_writer *w)
{
    struct buf list = {0};

    if (away[SCOPE_DRIVE] == 0) {
        json_write_textf(w, NULL, "%s need every drive.", requests);
        return;
    }
    put_tolerance(as_tolerance(away), "", &list);
    json_write_textf(w, NULL, "%s go on without any %s.", requests,
                     (const char *)list.data);
    buf_free(&list);
}

static void put_service(const struct survival_facts *f,
                        const struct survival *s, struct json_writer *w)
{
    put_absences("keeps_reading", s->keeps_reading, w);
    put_absences("keeps_writing", s->keeps_writing, w);
    json_write_array(w, "service");
    if (s->keeps_reading[SCOPE_DRIVE] == 0) {
        /* The summary says that nothing is promised. */
    } else if (memcmp(s->keeps_reading, s->keeps_writing,
                      sizeof s->keeps_reading) == 0) {
        put_service_sentence("Reads and writes", s->keeps_reading, w);
    } else {
        put_service_sentence("Reads", s->keeps_reading, w);
        put_service_sentence("Writes", s->keeps_writing, w);
    }
    survival_advice_json(f, s, w);
    json_write_end(w);
}

static void put_quorum_needs(const struct survival_facts *f,
                             struct json_writer *w)
{
    json_write_array(w, "quorum_needs");
    for (size_t i = 0; i < f->server_count; i++) {
        if (f->servers[i].id != 0 && !survival_keeps_quorum(f, i)) {
            json_write_u64(w, NULL, f->servers[i].id);
        }
    }
    json_write_end(w);
}

void survival_text_json(const struct survival_facts *f,
                        const struct survival *s, struct json_writer *w)
{
    struct buf summary = {0}, restore = {0};

    survival_text_summary(f, s, &summary);
    survival_text_restore(s, &restore);
    json_write_object(w, "survives");
    json_write_u64(w, "drives", s->store.drives);
    json_write_u64(w, "disks", s->store.disks);
    json_write_u64(w, "servers", s->store.servers);
    json_write_u64(w, "zones", s->store.zones);
    put_quorum_needs(f, w);
    if (s->obstacle == OBSTACLE_NONE) {
        json_write_u64(w, "drives_with_data_folders",
                       s->drives_with_data_folders);
    } else {
        json_write_raw(w, "drives_with_data_folders", "null");
    }
    json_write_array(w, "says");
    put_limits(f, s, w);
    json_write_end(w);
    put_title(f, s, w);
    json_write_text(w, "summary", (const char *)summary.data);
    json_write_array(w, "details");
    put_limits(f, s, w);
    if (f->maps->count > 0 &&
        !(f->doubts_global_parity && f->maps->maps[0].policy.l > 0)) {
        put_code(f->maps->maps[0].policy, w);
    }
    json_write_text(w, NULL, (const char *)restore.data);
    json_write_end(w);
    put_service(f, s, w);
    json_write_end(w);
    buf_free(&summary);
    buf_free(&restore);
}
