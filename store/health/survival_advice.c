#include "store/health/survival_advice.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/buf.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "cluster/cluster.h"
#include "cluster/members.h"

/* A domain is one server or one zone, as the scope says. */

static const char *noun_of(enum failure_scope scope)
{
    return scope == SCOPE_ZONE ? "zone" : "server";
}

static const char *name_of(const struct survival_facts *f,
                           enum failure_scope scope, size_t domain)
{
    const struct survival_server *s = &f->servers[domain];
    const char *name = scope == SCOPE_ZONE ? s->zone_name : s->name;

    return name != NULL ? name : "";
}

static const char *plural(unsigned count)
{
    return count == 1 ? "" : "s";
}

/* ---- the shards ---- */

struct storage {
    unsigned lacking;      /* domains with drives, for the widest code */
    bool is_confined;      /* that map may not use every drive */
    bool leaves_one_drive; /* without the domain that has the most */
    /* A second drive in this domain would end that; SIZE_MAX if none would. */
    size_t needs_drive;
    size_t needs_server; /* a zone, or SIZE_MAX */
};

/* Zones share a chunk evenly before servers do. Returns a zone whose servers
 * are too few for its share, or SIZE_MAX. */
static size_t zone_short_of_servers(const struct survival_facts *f,
                                    const struct placement_map *map)
{
    size_t count, short_zone = SIZE_MAX;
    unsigned *drives = survival_drives_by_domain(f, map, SCOPE_SERVER, &count);
    unsigned *servers = mem_calloc(count + 1, sizeof *servers); /* by zone */
    unsigned zones = 0;

    for (size_t i = 0; i < count; i++) {
        size_t zone = survival_domain_of(f, SCOPE_ZONE, i);
        zones += drives[i] > 0 && servers[zone]++ == 0;
    }
    for (size_t zone = 0; zone < count && zones > 1; zone++) {
        unsigned bearable = servers[zone] * ec_policy_tolerates(map->policy);
        if (servers[zone] > 0 && bearable * zones < map_slots(map)) {
            short_zone = zone;
        }
    }
    free(servers);
    free(drives);
    return short_zone;
}

static void judge_map(const struct survival_facts *f,
                      const struct placement_map *map, enum failure_scope scope,
                      struct storage *out)
{
    unsigned spare = ec_policy_tolerates(map->policy);
    unsigned needed = (map_slots(map) + spare - 1) / spare;
    unsigned domains = 0, total = 0, most = 0;
    size_t count, smallest = SIZE_MAX;
    unsigned *drives = survival_drives_by_domain(f, map, scope, &count);

    for (size_t i = 0; i < count; i++) {
        domains += drives[i] > 0;
        total += drives[i];
        most = MAX(most, drives[i]);
        smallest = drives[i] == 1 ? i : smallest;
    }
    free(drives);
    if (needed > domains + out->lacking) {
        out->lacking = needed - domains;
        out->is_confined = map->zones.realm != 0;
    }
    if (scope == SCOPE_SERVER && out->needs_server == SIZE_MAX) {
        out->needs_server = zone_short_of_servers(f, map);
    }
    if (total - most == 1) {
        out->leaves_one_drive = true;
        out->needs_drive = most > 1 ? smallest : SIZE_MAX;
    }
}

static void advise_on_shards(const struct survival_facts *f,
                             const struct storage *s, enum failure_scope scope,
                             struct json_writer *w)
{
    const char *noun = noun_of(scope);
    struct buf remedy = {0};

    if (s->lacking == 0 && s->needs_server != SIZE_MAX) {
        buf_printf(&remedy, "Add a server with drives to zone %s.",
                   name_of(f, SCOPE_ZONE, s->needs_server));
    } else if (s->lacking == 0) {
        buf_printf(&remedy, "Add drives to the smaller %ss.", noun);
    } else {
        buf_printf(
            &remedy, "%s %u more %s%s with drives.",
            s->is_confined ? "Give each residency rule and class" : "Add",
            s->lacking, noun, plural(s->lacking));
    }
    json_write_textf(w, NULL,
                     "Reads would fail without one %s, which has too many "
                     "shards of a chunk. %s",
                     noun, (const char *)remedy.data);
    buf_free(&remedy);
}

static void advise_on_last_drive(const struct survival_facts *f,
                                 const struct storage *s,
                                 enum failure_scope scope,
                                 struct json_writer *w)
{
    const char *noun = noun_of(scope);
    struct buf remedy = {0};

    if (s->needs_drive != SIZE_MAX) {
        buf_printf(&remedy, "Add a drive to %s %s.", noun,
                   name_of(f, scope, s->needs_drive));
    } else {
        buf_printf(&remedy, "Add a third %s with a drive.", noun);
    }
    json_write_textf(w, NULL,
                     "Uploads would fail without one %s, because a single "
                     "drive would be left. %s",
                     noun, (const char *)remedy.data);
    buf_free(&remedy);
}

/* ---- the votes ---- */

struct votes {
    unsigned voters;
    size_t strongest; /* the domain with the most votes */
    unsigned most;
    unsigned domains; /* that have a server with the role meta */
    unsigned lacking; /* such servers, until the votes can be spread */
};

/* Returns true if no domain need have a majority of the votes, once @added more
 * servers with the role meta are in domains of their own. */
static bool can_spread(const unsigned *able, size_t count, unsigned added)
{
    unsigned total = added, voters, placed;

    for (size_t i = 0; i < count; i++) {
        total += able[i];
    }
    voters = members_voters_among(total, CLUSTER_VOTERS);
    placed = voters > 1 ? added : 0;
    for (size_t i = 0; i < count; i++) {
        placed += MIN(able[i], voters / 2);
    }
    return voters > 0 && placed >= voters;
}

static struct votes count_votes(const struct survival_facts *f,
                                enum failure_scope scope)
{
    unsigned *able = mem_calloc(f->server_count, sizeof *able);
    unsigned *voting = mem_calloc(f->server_count, sizeof *voting);
    struct votes v = {0};

    for (size_t i = 0; i < f->server_count; i++) {
        size_t domain = survival_domain_of(f, scope, i);
        v.domains += !f->servers[i].lacks_meta_role && able[domain]++ == 0;
        v.voters += f->servers[i].votes;
        voting[domain] += f->servers[i].votes;
        if (voting[domain] > v.most) {
            v.most = voting[domain];
            v.strongest = domain;
        }
    }
    while (!can_spread(able, f->server_count, v.lacking)) {
        v.lacking++;
    }
    free(voting);
    free(able);
    return v;
}

static void advise_on_votes(const struct survival_facts *f,
                            const struct votes *v, enum failure_scope scope,
                            struct json_writer *w)
{
    const char *name = name_of(f, scope, v->strongest);
    struct buf remedy = {0};

    if (v->lacking == 0) {
        buf_str(&remedy,
                "The votes spread by themselves once all voters are well, and "
                "all servers run one version");
    } else {
        buf_printf(&remedy, "Add %u server%s with the role meta", v->lacking,
                   plural(v->lacking));
    }
    if (v->lacking > 0 && scope == SCOPE_ZONE) {
        buf_printf(&remedy, " outside that zone%s",
                   v->domains < 3 ? ", so that three zones have one" : "");
    }
    json_write_textf(w, NULL,
                     "All requests would fail without %s %s, which has %u of "
                     "%u vote%s in the catalogue. %s.",
                     noun_of(scope), name, v->most, v->voters,
                     plural(v->voters), (const char *)remedy.data);
    buf_free(&remedy);
}

/* ---- all together ---- */

static void advise(const struct survival_facts *f, const struct survival *s,
                   enum failure_scope scope, struct json_writer *w)
{
    unsigned survived =
        scope == SCOPE_ZONE ? s->objects.zones : s->objects.nodes;
    const struct votes votes = count_votes(f, scope);
    struct storage storage = {.needs_drive = SIZE_MAX,
                              .needs_server = SIZE_MAX};

    for (unsigned i = 0; i < f->maps->count; i++) {
        judge_map(f, &f->maps->maps[i], scope, &storage);
    }
    if (survived == 0) {
        advise_on_shards(f, &storage, scope, w);
    } else if (storage.leaves_one_drive) {
        advise_on_last_drive(f, &storage, scope, w);
    }
    if (2 * votes.most >= votes.voters) {
        advise_on_votes(f, &votes, scope, w);
    }
    if (survival_gateway_domains(f, scope) < 2) {
        json_write_textf(w, NULL,
                         "Only one %s takes requests. Add a server with the "
                         "role gateway%s.",
                         noun_of(scope),
                         scope == SCOPE_ZONE ? " in another zone" : "");
    }
}

static bool is_well(const struct survival_facts *f, const struct survival *s)
{
    for (size_t i = 0; i < f->drive_count; i++) {
        if (f->drives[i].flags & (SURVIVAL_READ_ONLY | SURVIVAL_FULL)) {
            return false;
        }
    }
    return !s->is_uncertain && !f->slots_are_moving &&
           !f->doubts_global_parity && s->drives_down == 0 &&
           s->objects.groups_degraded + s->objects.groups_lost == 0;
}

/* No shape helps objects without parity, and status says so already. */
static bool all_have_parity(const struct map_list *maps)
{
    for (unsigned i = 0; i < maps->count; i++) {
        if (ec_policy_tolerates(maps->maps[i].policy) == 0) {
            return false;
        }
    }
    return true;
}

static unsigned count_zones(const struct survival_facts *f)
{
    unsigned zones = 0;

    for (size_t i = 0; i < f->server_count; i++) {
        zones += survival_domain_of(f, SCOPE_ZONE, i) == i;
    }
    return zones;
}

void survival_advice_json(const struct survival_facts *f,
                          const struct survival *s, struct json_writer *w)
{
    unsigned zones = count_zones(f);

    if (!s->is_distributed || !is_well(f, s) || !all_have_parity(f->maps)) {
        return;
    }
    if (s->keeps_writing[SCOPE_SERVER] == 0) {
        advise(f, s, SCOPE_SERVER, w);
    }
    /* Zones of one server each would only repeat the advice on servers. */
    if (s->keeps_writing[SCOPE_ZONE] == 0 && zones > 1 &&
        (zones < f->server_count || s->keeps_writing[SCOPE_SERVER] > 0)) {
        advise(f, s, SCOPE_ZONE, w);
    }
}
