#include "cli/admin/diagnosis.h"

#include "base/check.h"
#include "base/json/json_tree.h"
#include "store/mirror/plan.h"

enum fact {
    /* The server: */
    RUNS = 1 << 0,
    ANSWERS = 1 << 1,
    UNREADABLE = 1 << 2,
    WRONG_FOLDERS = 1 << 3,
    DRIVE_UNSEEN = 1 << 4,
    NO_TRACE = 1 << 5, /* nothing shows that it has ever held a store */
    DAMAGED = 1 << 6,
    DIVERGED = 1 << 7,
    OUTDATED = 1 << 8,
    /* Its cluster: */
    QUORUM = 1 << 9, /* enough voters may have an intact catalogue */
    LACKS_IDENTITY = 1 << 10,
    HAS_PEERS = 1 << 11,
    OTHERS_NAMED = 1 << 12,
    OTHERS_RUN = 1 << 13,
    OTHERS_LED = 1 << 14,
    /* The copies of its catalogue: */
    BACKUP_NEWEST = 1 << 15,
    BACKUP_LOCKED = 1 << 16,
    MIRROR_READS = 1 << 17,
    MIRROR_REFUSED = 1 << 18,
    MIRROR_NEWER = 1 << 19, /* than every catalogue that is left */
    MIRROR_WHOLE = 1 << 20,
    MIRRORS_UNNAMED = 1 << 21,
    CATALOGUE_LEFT = 1 << 22,
    BEST_ELSEWHERE = 1 << 23,
    /* Its status: */
    RESTORED = 1 << 24,
    RESUMABLE = 1 << 25, /* it can be accepted without loss */
    UNWRITABLE = 1 << 26,
    /* One finding: */
    HERE = 1 << 27, /* it concerns this server, or the whole store */
    ALARM = 1 << 28,
    /* Each catalogue that is left lacks writes of another, and nobody has named
     * the drives, whose mirrors may have them all. */
    NONE_NEWEST = 1 << 29,
};

/* This matches every finding that is more than advice. */
static const char any_finding[] = "";
/* This stands for the state that the server's own catalogue is in. */
#define OF_CATALOGUE NULL

/* The first row that matches decides, so causes come before their effects, and
 * a remedy comes before those that lose more. */
static const struct rule {
    const char *finding; /* NULL if the row needs none */
    unsigned all_of, none_of;
    const char *state;
    enum remedy remedy;
} rules[] = {
    /* The server is running. */
    {"server-removed", HERE, 0, "not-ready", REMEDY_OF_FINDING},
    {"catalogue-rolled-back", 0, 0, "rolled-back", REMEDY_STOP},
    {"catalogue-damaged", 0, 0, "catalogue-damaged", REMEDY_STOP},
    {"catalogue-all-damaged", 0, 0, "catalogue-damaged", REMEDY_STOP},
    {"no-quorum", OTHERS_NAMED, QUORUM, "majority-lost", REMEDY_STOP},
    {"no-quorum", 0, 0, "no-leader", REMEDY_START_VOTERS},
    {"no-leader-yet", HERE | OTHERS_NAMED, QUORUM, "majority-lost",
     REMEDY_STOP},
    {"no-leader-yet", HERE, 0, "no-leader", REMEDY_START_VOTERS},
    {"drive-failed", HERE, 0, "drive-down", REMEDY_FIX_DRIVE},
    {"data-unreadable", RESTORED, 0, "lost", REMEDY_UNDO_RESTORE},
    {"data-unreadable", 0, 0, "lost", REMEDY_HEAL},
    {"rebuild-lacks-space", 0, 0, "degraded", REMEDY_OF_FINDING},
    {"server-down", 0, 0, "degraded", REMEDY_OF_FINDING},
    {"drive-failed", 0, 0, "degraded", REMEDY_OF_FINDING},
    {"shards-missing", 0, 0, "degraded", REMEDY_OF_FINDING},
    {"shards-unchecked", 0, 0, "checking", REMEDY_OF_FINDING},
    {"shards-rebuilding", 0, UNWRITABLE, "repairing", REMEDY_OF_FINDING},
    {any_finding, RESUMABLE, 0, "paused", REMEDY_RESUME},
    {"drive-full", 0, 0, "drive-full", REMEDY_OF_FINDING},
    {"drive-unwritable", 0, 0, "drive-full", REMEDY_OF_FINDING},
    {"data-folder-full", 0, 0, "drive-full", REMEDY_OF_FINDING},
    {any_finding, ALARM, 0, "alarm", REMEDY_OF_FINDING},
    {"server-not-ready", HERE, 0, "not-ready", REMEDY_OF_FINDING},
    {"clock-wrong", 0, 0, "clock", REMEDY_OF_FINDING},
    {"data-moving", 0, 0, "repairing", REMEDY_OF_FINDING},
    {any_finding, 0, 0, "degraded", REMEDY_OF_FINDING},
    {NULL, ANSWERS, 0, "well", REMEDY_NONE},
    {NULL, RUNS, 0, "not-ready", REMEDY_WAIT},

    /* It is stopped, and nothing is known to be lost. */
    {NULL, UNREADABLE, 0, "unreadable", REMEDY_FIX_ACCESS},
    {NULL, WRONG_FOLDERS, 0, "wrong-folders", REMEDY_FIX_OPTIONS},
    {NULL, NO_TRACE, OTHERS_LED, OF_CATALOGUE, REMEDY_FIRST_START},

    /* Its own catalogue is intact, or its cluster can give it one. */
    {NULL, OUTDATED, 0, "outdated", REMEDY_REJOIN},
    {NULL, DIVERGED, 0, "diverged", REMEDY_CHOOSE_HISTORY},
    {NULL, QUORUM | DAMAGED, LACKS_IDENTITY, OF_CATALOGUE, REMEDY_REJOIN},
    {NULL, QUORUM | LACKS_IDENTITY, OTHERS_LED, OF_CATALOGUE,
     REMEDY_START_OTHERS},
    {NULL, QUORUM | LACKS_IDENTITY, HAS_PEERS, OF_CATALOGUE, REMEDY_JOIN},
    {NULL, QUORUM, 0, OF_CATALOGUE, REMEDY_START},

    /* The catalogue must be rebuilt, from the newest copy. */
    {NULL, OTHERS_RUN, 0, OF_CATALOGUE, REMEDY_STOP_OTHERS},
    {NULL, DRIVE_UNSEEN, MIRROR_READS, OF_CATALOGUE, REMEDY_MOUNT_DRIVE},
    {NULL, MIRROR_REFUSED, 0, OF_CATALOGUE, REMEDY_FIX_MIRROR},
    {NULL, BACKUP_NEWEST | BACKUP_LOCKED, 0, OF_CATALOGUE,
     REMEDY_PASS_BACKUP_KEY},
    {NULL, BACKUP_NEWEST, 0, OF_CATALOGUE, REMEDY_RESTORE_BACKUP},
    {NULL, NONE_NEWEST, 0, OF_CATALOGUE, REMEDY_COMBINE_MIRRORS},
    {NULL, BEST_ELSEWHERE, 0, OF_CATALOGUE, REMEDY_USE_OTHER_SERVER},
    {NULL, MIRROR_NEWER | MIRROR_WHOLE, 0, OF_CATALOGUE, REMEDY_RESTORE_MIRROR},
    {NULL, MIRROR_NEWER | MIRRORS_UNNAMED, 0, OF_CATALOGUE, REMEDY_NAME_DRIVES},
    {NULL, MIRROR_NEWER, 0, OF_CATALOGUE, REMEDY_RESTORE_PARTIAL_MIRROR},
    {NULL, CATALOGUE_LEFT, 0, OF_CATALOGUE, REMEDY_RECOVER},
    {NULL, 0, 0, OF_CATALOGUE, REMEDY_FIND_COPY},
};

static unsigned when(bool holds, enum fact fact)
{
    return holds ? (unsigned)fact : 0;
}

/* Returns true if an item of the list at @path has this @text as @member. */
static bool lists(const struct json_node *n, const char *path,
                  const char *member, const char *text)
{
    JSON_EACH (item, n, path) {
        if (json_is_text(item, member, text)) {
            return true;
        }
    }
    return false;
}

/* ---- the cluster ---- */

struct census {
    const struct inspected_server *led; /* as in struct diagnosis */
    const struct sight *best; /* the newest sound catalogue of a stopped one */
    bool others_run;
};

static bool is_candidate(const struct inspected_server *server)
{
    const struct sight *s = &server->sight;

    return !server->is_ignored && s->state == SIGHT_SOUND &&
           s->own.voters > 0 && !s->diverged;
}

/* Returns true if another catalogue has writes that @best lacks. */
static bool is_contested(const struct evidence *e, const struct sight *best)
{
    for (size_t i = 0; i < e->server_count; i++) {
        if (is_candidate(&e->servers[i]) &&
            (store_sight_order(&e->servers[i].sight, best) & COPY_IS_NEWER)) {
            return true;
        }
    }
    return false;
}

static struct census take_census(const struct evidence *e)
{
    struct census c = {.others_run = e->servers->sight.others_run};

    for (size_t i = 0; i < e->server_count; i++) {
        const struct inspected_server *server = &e->servers[i];
        const struct sight *s = &server->sight;
        if (server->is_ignored) {
            continue;
        }
        c.others_run |= i > 0 && s->state == SIGHT_RUNNING;
        if (i > 0 && json_u64_or(server->status, "catalogue.leader", 0) != 0) {
            c.led = server;
        }
        if (is_candidate(server) &&
            (c.best == NULL || store_sight_order(s, c.best) == COPY_IS_NEWER)) {
            c.best = s;
        }
    }
    return c;
}

static bool may_vote(const struct census *c, const struct inspected_server *s,
                     uint64_t era)
{
    const struct survivor_end *own = &s->sight.own;
    bool listed = s->sight.server == 0;

    if (s->status != NULL) {
        JSON_EACH (row, s->status, "cluster.servers") {
            if (json_u64_or(row, "id", 0) == s->sight.server &&
                json_is_text(row, "catalogue", "stands by")) {
                return false;
            }
        }
        return !lists(s->status, "alarms", "name", "catalogue-needs-voter") ||
               c->best != NULL;
    }
    if (s->sight.state != SIGHT_SOUND) {
        return s->sight.state <= SIGHT_UNREADABLE;
    }
    for (size_t i = 0; i < SURVIVOR_VOTERS_MAX; i++) {
        listed |= own->voter[i] == s->sight.server;
    }
    return own->voters > 0 && listed && own->era == era;
}

/* A server that is not named, or not seen, may have a sound catalogue. */
static bool has_majority(const struct evidence *e, const struct census *c)
{
    const struct sight *own = &e->servers->sight;
    const struct survivor_end *best =
        c->best != NULL ? &c->best->own : &own->own;
    uint64_t named = 0, able = 0;
    uint64_t servers =
        best->voters > 0 ? best->servers : own->mirror.server.index;
    uint64_t voters =
        best->voters > 0 ? best->voters : own->mirror.server.applied;

    for (size_t i = 0; i < e->server_count; i++) {
        if (!e->servers[i].is_ignored) {
            named++;
            able += may_vote(c, &e->servers[i], best->era);
        }
    }
    /* Who names only the others' drives has no better catalogue either. */
    if (servers > named && (named > 1 || e->other_drive_count == 0 ||
                            c->others_run || own->state == SIGHT_SOUND)) {
        able += servers - named;
    }
    if (voters == 1 && best->voter[0] == own->mirror.server.server) {
        able = own->state == SIGHT_SOUND;
    }
    return c->led != NULL || able > (voters > 0 ? voters : named) / 2;
}

static bool is_outdated(const struct evidence *e, const struct census *c)
{
    const struct sight *s = &e->servers->sight;

    return s->member && s->state >= SIGHT_BEHIND &&
           ((c->best != NULL && c->best->own.era > s->own.era) ||
            (c->others_run && s->mirror.era > s->own.era) ||
            (s->outdated && (c->others_run || e->server_count == 1)));
}

static unsigned cluster_facts(const struct evidence *e, const struct census *c)
{
    const struct sight *s = &e->servers->sight;
    bool in_cluster =
        s->member || s->mirror.server.server != 0 || e->server_count > 1;

    return when(in_cluster ? has_majority(e, c) : s->state == SIGHT_SOUND,
                QUORUM) |
           when(in_cluster && !s->member, LACKS_IDENTITY) |
           when(is_outdated(e, c), OUTDATED) | when(e->has_peers, HAS_PEERS) |
           when(e->server_count > 1, OTHERS_NAMED) |
           when(c->others_run, OTHERS_RUN) | when(c->led != NULL, OTHERS_LED);
}

/* ---- the server's folders ---- */

static bool is_blank(const struct inspected_server *server)
{
    const struct sight *s = &server->sight;

    return s->state == SIGHT_MISSING && !server->has_files && !s->member &&
           !s->has_drives && s->unseen.text[0] == '\0';
}

/* A store is called lost only if something shows that it has existed. */
static bool has_trace(const struct evidence *e, const struct census *c)
{
    const struct sight *s = &e->servers->sight;

    if (!is_blank(e->servers) || e->backup != NULL) {
        return true;
    }
    if (c->led != NULL) {
        return e->address == NULL ||
               lists(c->led->status, "cluster.servers", "address", e->address);
    }
    for (size_t i = 1; i < e->server_count; i++) {
        if (!is_blank(&e->servers[i])) {
            return true;
        }
    }
    return s->others_empty < e->other_drive_count;
}

/* An obstacle matters only if a start would be the next step. */
static unsigned folder_facts(const struct evidence *e, unsigned of_cluster)
{
    const struct sight *s = &e->servers->sight;
    int obstacle =
        (of_cluster & (QUORUM | OUTDATED)) == QUORUM ? e->obstacle : 0;

    if (s->foreign.text[0] != '\0') {
        obstacle = ERR_MISMATCH;
    }
    return when(s->state == SIGHT_RUNNING, RUNS) |
           when(s->state == SIGHT_UNREADABLE || obstacle == ERR_IO,
                UNREADABLE) |
           when(obstacle == ERR_MISMATCH, WRONG_FOLDERS) |
           when(s->unseen.text[0] != '\0', DRIVE_UNSEEN) |
           when(s->state == SIGHT_DAMAGED, DAMAGED) |
           when(s->diverged, DIVERGED);
}

/* ---- the copies of the catalogue ---- */

/* Compares the backup with a rival copy, whose first partition ends at @era and
 * @entry, and whose other partitions end at @others. */
static unsigned backup_facts(const struct evidence *e, uint64_t era,
                             uint64_t entry, const struct copy_reach *others)
{
    const struct meta_backup_info *b = e->backup;
    const struct copy_reach rival = {.era = era, .index = entry};
    struct copy_reach reach;
    enum copy_order order;

    if (b == NULL || e->backup_status == ERR_MISMATCH) {
        return 0;
    }
    reach = (struct copy_reach){.era = b->era, .index = b->applied};
    order = copy_order_join(
        copy_order_of(&reach, &rival, 1),
        copy_order_of(e->backup_others, others, META_PARTITIONS_MAX - 1));
    return when(order == COPY_IS_NEWER, BACKUP_NEWEST) |
           when(e->backup_status != 0, BACKUP_LOCKED);
}

static unsigned mirror_facts(const struct sight *s, const struct census *c)
{
    const struct prospect *p = &s->mirror;
    bool whole =
        p->server.server == 0 ||
        plan_has_every_write(p->server.index, p->server.applied, p->current);
    bool refused = p->status == ERR_MISMATCH ||
                   (p->status == ERR_DENIED && c->best == NULL);

    return when(p->status == 0, MIRROR_READS) | when(refused, MIRROR_REFUSED) |
           when(whole, MIRROR_WHOLE) |
           when(p->mirrors + s->others_empty < p->server.index,
                MIRRORS_UNNAMED);
}

static unsigned newest_copy_facts(const struct evidence *e,
                                  const struct census *c)
{
    static const struct copy_reach nothing[META_PARTITIONS_MAX - 1];
    const struct sight *s = &e->servers->sight, *left = c->best;

    /* A copy without entries is what a start after a rejoin has left. */
    if (left == NULL && s->state == SIGHT_BEHIND && s->own.last.index > 0) {
        left = s;
    }
    if (s->mirror.status == 0 && (left == NULL || left->mirror.newer)) {
        return MIRROR_NEWER | when(!s->has_mirror, BEST_ELSEWHERE) |
               backup_facts(e, s->mirror.era, s->mirror.entry,
                            s->mirror.others);
    }
    if (left != NULL) {
        return CATALOGUE_LEFT | when(left != s, BEST_ELSEWHERE) |
               when(e->other_drive_count == 0 && is_contested(e, left),
                    NONE_NEWEST) |
               backup_facts(e, left->own.era, left->own.last.index,
                            left->others);
    }
    return backup_facts(e, 0, 0, nothing);
}

/* ---- a running server ---- */

static bool has_finding(const struct evidence *e, const char *name)
{
    return lists(e->findings, "", "name", name);
}

static unsigned status_facts(const struct evidence *e)
{
    const struct json_node *status = e->servers->status;
    bool restored = has_finding(e, "catalogue-restored");
    bool paused = restored || json_is_text(status, "standing", "copied");

    return when(status != NULL, ANSWERS) | when(restored, RESTORED) |
           when(paused && !has_finding(e, "small-objects-not-found-yet"),
                RESUMABLE) |
           when(has_finding(e, "drive-full") ||
                    has_finding(e, "drive-unwritable"),
                UNWRITABLE);
}

static unsigned finding_facts(const struct evidence *e,
                              const struct json_node *finding)
{
    uint64_t server = json_u64_or(finding, "server", 0);
    uint64_t asked = json_u64_or(e->servers->status, "cluster.server", 0);

    return when(server == 0 || server == asked, HERE) |
           when(json_is_true(finding, "alarm"), ALARM);
}

/* ---- the decision ---- */

static bool holds(const struct rule *r, unsigned facts)
{
    return (facts & r->all_of) == r->all_of && (facts & r->none_of) == 0;
}

static bool names(const struct rule *r, const struct json_node *finding)
{
    if (r->finding == any_finding) {
        return !json_is_text(finding, "severity", "advice");
    }
    return json_is_text(finding, "name", r->finding);
}

static bool matches(const struct rule *r, const struct evidence *e,
                    unsigned facts, const struct json_node **finding)
{
    if (r->finding == NULL) {
        return holds(r, facts);
    }
    JSON_EACH (f, e->findings, "") {
        if (names(r, f) && holds(r, facts | finding_facts(e, f))) {
            *finding = f;
            return true;
        }
    }
    return false;
}

static const char *catalogue_state(const struct sight *s, unsigned facts)
{
    switch (s->state) {
        case SIGHT_MISSING:
            return (facts & NO_TRACE) != 0 ? "no-store" : "catalogue-lost";
        case SIGHT_DAMAGED:
            return "catalogue-damaged";
        case SIGHT_BEHIND:
            return "rolled-back";
        default:
            CHECK(s->state == SIGHT_SOUND);
            return (facts & QUORUM) != 0 ? "stopped" : "majority-lost";
    }
}

struct diagnosis diagnosis_of(const struct evidence *e)
{
    const struct sight *own = &e->servers->sight;
    const struct census c = take_census(e);
    const struct rule *r = rules;
    struct diagnosis d = {.led = c.led};
    unsigned facts = cluster_facts(e, &c);

    facts |= folder_facts(e, facts) | when(!has_trace(e, &c), NO_TRACE) |
             mirror_facts(own, &c) | newest_copy_facts(e, &c) | status_facts(e);
    while (!matches(r, e, facts, &d.finding)) {
        r++;
        CHECK(r < rules + sizeof rules / sizeof rules[0]);
    }
    d.state = r->state != OF_CATALOGUE ? r->state : catalogue_state(own, facts);
    d.remedy = r->remedy;
    return d;
}

bool diagnosis_needs_ending(const struct diagnosis *d)
{
    switch (d->remedy) {
        case REMEDY_RESTORE_BACKUP:
        case REMEDY_RESTORE_MIRROR:
        case REMEDY_RESTORE_PARTIAL_MIRROR:
        case REMEDY_RECOVER:
        case REMEDY_UNDO_RESTORE:
        case REMEDY_RESUME:
            return true;
        default:
            return false;
    }
}
