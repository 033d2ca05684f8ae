/* The cluster, its join tokens and its servers. */
#include <string.h>

#include "base/err.h"
#include "meta/tables/registry/apply_registry.h"

#define FORMAT_ZONE_CHANGE 10

/* ---- zones ---- */

/* The zone's id, or 0 when it is to be made. Status ERR_LIMIT when no more can
 * be. */
static int zone_find(struct step *s, const struct command_bytes *name,
                     const struct registry *r, uint64_t *id)
{
    int rc = step_number(
        s, id, SQL("SELECT id FROM zone WHERE name = ?1", TEXT(*name)));

    if (rc == 0 && *id == 0 && r->next_zone > META_ZONE_ID_MAX) {
        step_refuse(s, ERR_LIMIT, COMMAND_REFUSED_ZONES_MAX);
    }
    return rc;
}

static int zone_make(struct step *s, const struct command_bytes *zone,
                     struct registry *r, uint64_t *id)
{
    if (*id != 0) {
        return 0;
    }
    *id = r->next_zone++;
    return step_run(
        s, SQL("INSERT INTO zone VALUES (?1, ?2)", U64(*id), TEXT(*zone)));
}

/* ---- servers ---- */

/* No living server but @self may have the command's address. */
static int judge_address(struct step *s, const struct command_bytes *address,
                         uint64_t self)
{
    uint64_t id;
    int rc = step_number(
        s, &id,
        SQL("SELECT id FROM server WHERE address = ?1 AND state <> 2",
            TEXT(*address)));

    if (rc == 0 && id != 0 && id != self) {
        step_refuse(s, ERR_EXISTS, COMMAND_REFUSED_ADDRESS_TAKEN);
    }
    return rc;
}

static int judge_name(struct step *s, const struct command_server_join *c)
{
    bool found;
    int rc =
        step_has(s, &found,
                 SQL("SELECT id FROM server WHERE name = ?1 AND state <> 2",
                     TEXT(c->server.name)));

    if (rc == 0 && found) {
        step_refuse(s, ERR_EXISTS, COMMAND_REFUSED_NAME_TAKEN);
    }
    return rc;
}

/* Another living server keeps the catalogue. */
static int judge_other_meta(struct step *s, const struct server_row *v)
{
    bool other;
    int rc;

    if ((v->roles & META_SERVER_META) == 0) {
        return 0;
    }
    rc = step_has(
        s, &other,
        SQL("SELECT 1 FROM server WHERE id <> ?1 AND " SERVER_KEEPS_CATALOGUE,
            U64(v->id)));
    if (rc == 0 && !other) {
        step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_LAST_META);
    }
    return rc;
}

/* Is there a place for one more server? */
static int judge_servers(struct step *s, const struct registry *r)
{
    uint64_t living;
    int rc = step_number(s, &living,
                         SQL("SELECT count(*) FROM server WHERE state <> 2"));

    if (rc == 0 &&
        (living >= META_SERVERS_MAX || r->next_server > META_SERVER_ID_MAX)) {
        step_refuse(s, ERR_LIMIT, COMMAND_REFUSED_SERVERS_MAX);
    }
    return rc;
}

/* None of the command's drives is known. */
static int judge_uuids(struct step *s, const struct command_server_join *c)
{
    struct command_list rest = c->server.drives;
    int rc = 0;

    for (uint32_t i = 0;
         i < c->server.drives.count && rc == 0 && s->status == 0; i++) {
        struct command_drive item;
        bool found;
        COMMAND_NEXT(&rest, &item);
        rc = step_has(s, &found,
                      SQL("SELECT 1 FROM drive WHERE uuid = ?1",
                          BLOB_OF(item.uuid, META_DRIVE_UUID)));
        if (rc == 0 && found) {
            step_refuse(s, ERR_EXISTS, COMMAND_REFUSED_DRIVE_TAKEN);
        }
    }
    return rc;
}

/* What the cluster has come to write, the command's server must know. */
static int judge_format(struct step *s, uint32_t format)
{
    uint64_t lowest;
    int rc = lookup_lowest_format(s->db, s->err, &lowest);

    if (rc == 0 && format != 0 && format < lowest) {
        step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_OLDER);
    }
    return rc;
}

/* May the command's server be new, apart from what lets it in? */
static int judge_server(struct step *s, const struct command_server_join *c,
                        const struct registry *r, uint64_t *zone)
{
    int rc = judge_format(s, c->server.format);

    if (rc == 0 && s->status == 0) {
        rc = judge_name(s, c);
    }
    if (rc == 0 && s->status == 0) {
        rc = judge_address(s, &c->server.address, 0);
    }
    if (rc == 0 && s->status == 0) {
        rc = judge_uuids(s, c);
    }
    if (rc == 0 && s->status == 0) {
        rc = judge_servers(s, r);
    }
    if (rc == 0 && s->status == 0) {
        rc = registry_judge_drives(s, r, c->server.drives.count);
    }
    if (rc == 0 && s->status == 0) {
        rc = policy_judge_zone(s, &c->server.zone, NULL);
    }
    if (rc == 0 && s->status == 0) {
        rc = zone_find(s, &c->server.zone, r, zone);
    }
    return rc;
}

/* The command's server and its drives; then the registry. */
static int server_insert(struct step *s, const struct command_server *c,
                         const uint8_t *token, struct registry *r,
                         uint64_t zone)
{
    struct command_list rest = c->drives;
    struct command_drive item;
    int rc = zone_make(s, &c->zone, r, &zone);

    if (rc != 0) {
        return rc;
    }
    s->body = r->next_server++;
    rc = step_run(
        s, SQL("INSERT INTO server VALUES (?1, ?2, ?3, ?4, ?5, ?6, 0, ?7, ?8,"
               " ?9, ?10)",
               U64(s->body), TEXT(c->name), TEXT(c->address), TEXT(c->endpoint),
               U64(zone), U64(c->roles), U64(s->c->time_ms),
               BLOB_OF(c->fingerprint, META_FINGERPRINT),
               BLOB_OF(token, token != NULL ? META_TOKEN_HASH : 0),
               U64(c->format)));
    while (rc == 0 && COMMAND_NEXT(&rest, &item)) {
        rc = registry_drive_insert(s, r, s->body, item.weight, item.uuid);
    }
    return rc == 0 ? registry_write(s, r) : rc;
}

/* ---- a cluster ---- */

/* A server that has joined with the command's fingerprint. */
struct known {
    struct server_row v;
    bool by_token; /* ... and with the command's token */
};

static int known_find(struct step *s, const uint8_t *fingerprint,
                      const uint8_t *token, struct known *k)
{
    struct query q = step_query(
        s,
        SQL("SELECT id, state, token = ?2 FROM server WHERE fingerprint = ?1",
            BLOB_OF(fingerprint, META_FINGERPRINT),
            NULL_UNLESS(token != NULL, BLOB_OF(token, META_TOKEN_HASH))));

    *k = (struct known){.by_token = false};
    return QUERY_ROW(q, &k->v.there, TO(k->v.id), TO(k->v.state),
                     TO(k->by_token));
}

int apply_cluster_init(struct step *s, const struct command_cluster_init *c)
{
    struct registry r;
    struct known known;
    int rc = registry_read(s, &r);

    if (rc == 0 && r.there) {
        rc = known_find(s, c->server.fingerprint, NULL, &known);
        s->body = 1;
        if (rc == 0 && (!known.v.there || known.v.id != 1 ||
                        memcmp(r.id, c->cluster, sizeof r.id) != 0)) {
            step_refuse(s, ERR_EXISTS, COMMAND_REFUSED_CLUSTER_DIFFERS);
        }
        return rc;
    }
    if (rc != 0) {
        return rc;
    }
    rc =
        step_run(s, SQL("INSERT INTO cluster VALUES (1, ?1, ?2, 0, 1, 0, 1)",
                        BLOB_OF(c->cluster, META_CLUSTER_ID), U64(c->time_ms)));
    if (rc == 0) {
        rc = registry_read(s, &r);
    }
    return rc == 0 ? server_insert(s, &c->server, NULL, &r, 0) : rc;
}

/* ---- tokens ---- */

struct token_row {
    bool there;
    uint64_t expires, uses;
};

static int token_find(struct step *s, const uint8_t *token, struct token_row *t)
{
    struct query q =
        step_query(s, SQL("SELECT expires, uses FROM token WHERE hash = ?1",
                          BLOB_OF(token, META_TOKEN_HASH)));

    return QUERY_ROW(q, &t->there, TO(t->expires), TO(t->uses));
}

static int token_use(struct step *s, const uint8_t *token)
{
    return step_run(s, SQL("UPDATE token SET uses = uses - 1 WHERE hash = ?1",
                           BLOB_OF(token, META_TOKEN_HASH)));
}

/* Tokens that can not be used any more go when there is no room; until then
 * they tell who comes with one what is wrong with it. */
static int token_room(struct step *s)
{
    const struct sql count = SQL("SELECT count(*) FROM token");
    uint64_t n;
    int rc = step_number(s, &n, count);

    if (rc != 0 || n < META_TOKENS_MAX) {
        return rc;
    }
    rc = step_run(s, SQL("DELETE FROM token WHERE expires < ?1 OR uses = 0",
                         U64(s->c->time_ms)));
    if (rc == 0) {
        rc = step_number(s, &n, count);
    }
    if (rc == 0 && n >= META_TOKENS_MAX) {
        step_refuse(s, ERR_LIMIT, COMMAND_REFUSED_TOKENS_MAX);
    }
    return rc;
}

int apply_token_create(struct step *s, const struct command_token_create *c)
{
    struct registry r;
    struct token_row t;
    int rc = registry_open(s, &r);

    if (rc == 0 && s->status == 0) {
        rc = token_find(s, c->token, &t);
        if (rc == 0 && t.there) {
            step_refuse(s, ERR_EXISTS, COMMAND_REFUSED_TOKEN_EXISTS);
        }
    }
    if (rc == 0 && s->status == 0) {
        rc = token_room(s);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    return step_run(s, SQL("INSERT INTO token VALUES (?1, ?2, ?3, ?4, ?5)",
                           BLOB_OF(c->token, META_TOKEN_HASH), U64(c->time_ms),
                           U64(c->expires_ms), U64(c->uses), TEXT(c->note)));
}

int apply_token_revoke(struct step *s, const struct command_token_revoke *c)
{
    struct registry r;
    struct token_row t;
    int rc = registry_open(s, &r);

    if (rc == 0 && s->status == 0) {
        rc = token_find(s, c->token, &t);
        if (rc == 0 && !t.there) {
            step_refuse(s, ERR_NOT_FOUND, COMMAND_REFUSED_TOKEN_UNKNOWN);
        }
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    return step_run(s, SQL("DELETE FROM token WHERE hash = ?1",
                           BLOB_OF(c->token, META_TOKEN_HASH)));
}

/* ---- a server comes ---- */

/* Does the token let this server in? One that repeats its join needs no use:
 * the answer to the first may have been lost. */
static int judge_token(struct step *s, const uint8_t *token,
                       const struct known *k)
{
    struct token_row t;
    int rc = token_find(s, token, &t);

    if (rc != 0) {
        return rc;
    }
    if (!t.there) {
        return step_refuse(s, ERR_DENIED, COMMAND_REFUSED_TOKEN_UNKNOWN);
    }
    if (s->c->time_ms > t.expires) {
        return step_refuse(s, ERR_DENIED, COMMAND_REFUSED_TOKEN_EXPIRED);
    }
    if (t.uses == 0 && !k->by_token) {
        return step_refuse(s, ERR_DENIED, COMMAND_REFUSED_TOKEN_USED_UP);
    }
    if (k->v.there && k->v.state == META_SERVER_REMOVED) {
        return step_refuse(s, ERR_DENIED, COMMAND_REFUSED_IDENTITY_REMOVED);
    }
    return 0;
}

int apply_server_join(struct step *s, const struct command_server_join *c)
{
    struct registry r;
    struct known known;
    uint64_t zone = 0;
    int rc = registry_open(s, &r);

    if (rc == 0 && s->status == 0) {
        rc = known_find(s, c->server.fingerprint, c->token, &known);
    }
    if (rc == 0 && s->status == 0) {
        rc = judge_token(s, c->token, &known);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (known.v.there) {
        s->body = known.v.id;
        return 0;
    }
    rc = judge_server(s, c, &r, &zone);
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = token_use(s, c->token);
    return rc == 0 ? server_insert(s, &c->server, c->token, &r, zone) : rc;
}

/* ---- a server changes, or goes ---- */

static int judge_roles(struct step *s, const struct command_server_update *c,
                       const struct server_row *v)
{
    uint64_t drives;
    int rc = 0;

    if (c->roles == 0) {
        return 0;
    }
    if ((c->roles & META_SERVER_NODE) == 0) {
        rc = registry_drives_of(s, v->id, &drives);
        if (rc == 0 && drives > 0) {
            step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_SERVER_HAS_DRIVES);
        }
    }
    if (rc == 0 && s->status == 0 && (c->roles & META_SERVER_META) == 0) {
        rc = judge_other_meta(s, v);
    }
    return rc;
}

static int server_change(struct step *s, const struct command_server_update *c,
                         uint64_t zone)
{
    /* What is NULL stays as it is. */
    return step_run(
        s,
        SQL("UPDATE server SET address = ifnull(?2, address),"
            " endpoint = ifnull(?3, endpoint), zone = ifnull(?4, zone),"
            " roles = ifnull(?5, roles), format = ifnull(?6, format)"
            " WHERE id = ?1",
            U64(c->server), NULL_UNLESS(c->address.p != NULL, TEXT(c->address)),
            NULL_UNLESS(c->endpoint.p != NULL, TEXT(c->endpoint)),
            NULL_UNLESS(c->zone.p != NULL, U64(zone)),
            NULL_UNLESS(c->roles != 0, U64(c->roles)),
            NULL_UNLESS(c->format != 0, U64(c->format))));
}

/* A server takes its shards along. Programs of earlier formats allow that. */
static int judge_new_zone(struct step *s, const struct command_server_update *c)
{
    uint64_t lowest;
    int rc = lookup_lowest_format(s->db, s->err, &lowest);
    struct query q = step_query(
        s, SQL("SELECT z.name FROM server s JOIN zone z ON z.id = s.zone"
               " WHERE s.id = ?1",
               U64(c->server)));

    if (rc == 0 && query_next(&q)) {
        struct command_bytes from = column_bytes(q.row, 0);
        q.status = policy_judge_zone(
            s, &c->zone, lowest >= FORMAT_ZONE_CHANGE ? &from : NULL);
    }
    return query_close(&q) != 0 ? q.status : rc;
}

int apply_server_update(struct step *s, const struct command_server_update *c)
{
    struct registry r;
    struct server_row v;
    uint64_t zone = 0;
    int rc = registry_server_open(s, c->server, &r, &v);

    if (rc == 0 && s->status == 0) {
        rc = judge_format(s, c->format);
    }
    if (rc == 0 && s->status == 0) {
        rc = judge_roles(s, c, &v);
    }
    if (rc == 0 && s->status == 0 && c->address.p != NULL) {
        rc = judge_address(s, &c->address, v.id);
    }
    if (rc == 0 && s->status == 0 && c->zone.p != NULL) {
        rc = judge_new_zone(s, c);
    }
    if (rc == 0 && s->status == 0 && c->zone.p != NULL) {
        rc = zone_find(s, &c->zone, &r, &zone);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (c->zone.p != NULL) {
        rc = zone_make(s, &c->zone, &r, &zone);
    }
    if (rc == 0) {
        rc = server_change(s, c, zone);
    }
    return rc == 0 ? registry_write(s, &r) : rc;
}

/* Sets the step's answer to the generation of the server's key. */
static int answer_generation(struct step *s,
                             const struct command_server_return *c)
{
    return step_number(
        s, &s->body,
        SQL("SELECT generation FROM server_key WHERE server = ?1",
            U64(c->server)));
}

static int server_rekey(struct step *s, const struct command_server_return *c)
{
    int rc = step_run(
        s, SQL("UPDATE server SET fingerprint = ?2, token = ?3 WHERE id = ?1",
               U64(c->server), BLOB_OF(c->fingerprint, META_FINGERPRINT),
               BLOB_OF(c->token, META_TOKEN_HASH)));

    if (rc != 0) {
        return rc;
    }
    return step_run(s, SQL("INSERT INTO server_key VALUES (?1, max(?2, 1))"
                           " ON CONFLICT (server) DO UPDATE"
                           " SET generation = max(generation + 1, ?2)",
                           U64(c->server), U64(c->time_ms)));
}

static int judge_return(struct step *s, const struct command_server_return *c,
                        const struct known *k)
{
    int rc = judge_token(s, c->token, k);

    if (rc == 0 && s->status == 0 && k->v.there && k->v.id != c->server) {
        step_refuse(s, ERR_EXISTS, COMMAND_REFUSED_KEY_TAKEN);
    }
    if (rc == 0 && s->status == 0) {
        rc = judge_format(s, c->format);
    }
    return rc == 0 && s->status == 0 ? judge_address(s, &c->address, c->server)
                                     : rc;
}

int apply_server_return(struct step *s, const struct command_server_return *c)
{
    struct registry r;
    struct server_row v;
    struct known known;
    int rc = registry_server_open(s, c->server, &r, &v);

    audit_detail(s, "server=%u", c->server);
    if (rc == 0 && s->status == 0) {
        rc = known_find(s, c->fingerprint, c->token, &known);
    }
    if (rc == 0 && s->status == 0) {
        rc = judge_return(s, c, &known);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (!known.v.there &&
        ((rc = token_use(s, c->token)) != 0 ||
         (rc = server_change(
              s,
              &(struct command_server_update){.server = c->server,
                                              .address = c->address,
                                              .format = c->format},
              0)) != 0 ||
         (rc = server_rekey(s, c)) != 0 || (rc = registry_write(s, &r)) != 0)) {
        return rc;
    }
    return answer_generation(s, c);
}

static int set_state(struct step *s, const struct registry *r, uint64_t server,
                     unsigned state)
{
    int rc = step_run(s, SQL("UPDATE server SET state = ?2 WHERE id = ?1",
                             U64(server), U64(state)));

    return rc == 0 ? registry_write(s, r) : rc;
}

int apply_server_state(struct step *s, const struct command_server_state *c)
{
    struct registry r;
    struct server_row v;
    int rc = registry_server_open(s, c->server, &r, &v);

    audit_detail(s, "server=%u state=%s", c->server,
                 c->state == META_SERVER_JOINED ? "up" : "draining");
    if (rc != 0 || s->status != 0 || v.state == c->state) {
        return rc;
    }
    return set_state(s, &r, v.id, c->state);
}

int apply_server_remove(struct step *s, const struct command_server_remove *c)
{
    struct registry r;
    struct server_row v = {.there = false};
    uint64_t drives = 0;
    int rc = registry_open(s, &r);

    audit_detail(s, "server=%u", c->server);
    if (rc == 0 && s->status == 0) {
        rc = registry_server(s, c->server, &v);
    }
    if (rc != 0 || s->status != 0 || v.state == META_SERVER_REMOVED) {
        return rc;
    }
    rc = registry_drives_of(s, v.id, &drives);
    if (rc == 0 && drives > 0 && !c->force) {
        step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_SERVER_HAS_DRIVES);
    }
    if (rc == 0 && s->status == 0) {
        rc = judge_other_meta(s, &v);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = step_run(
        s, SQL("UPDATE drive SET state = 2 WHERE server = ?1 AND state <> 2",
               U64(v.id)));
    return rc == 0 ? set_state(s, &r, v.id, META_SERVER_REMOVED) : rc;
}
