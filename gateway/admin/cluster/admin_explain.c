/* /-/explain?bucket=B&key=K: where every shard of an object lies. */

#include "base/err.h"
#include "base/json/json_write.h"
#include "cluster/cluster.h"
#include "gateway/admin/admin.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/registry/meta_cluster.h"
#include "object/object_explain.h"
#include "store/documents/version_id.h"
#include "store/store.h"

#define CHUNKS_MAX 64 /* of the object that are told about */

struct explain {
    struct request *r;
    struct meta_registry registry;
    uint32_t part;
    uint32_t chunks; /* told about so far */
    bool in_chunk;   /* the chunk's array is open */
    uint32_t chunk;
    unsigned lost;
    struct json_writer
        away; /* of the member "away", which follows the chunks */
    uint32_t away_count;
};

static const char *state_text(enum object_shard_state s)
{
    return s == OBJECT_SHARD_HERE   ? "here"
           : s == OBJECT_SHARD_LOST ? "missing"
                                    : "silent";
}

/* The server and zone of a drive; alone there is neither. */
static void place_json(const struct explain *x, struct json_writer *w,
                       uint16_t drive)
{
    const struct meta_drive *d = meta_registry_drive(&x->registry, drive);
    const struct meta_server *s =
        d != NULL ? meta_registry_server(&x->registry, d->server) : NULL;

    if (s != NULL) {
        json_write_u64(w, "server", s->id);
        json_write_text(w, "name", s->name);
        json_write_text(w, "zone", s->zone);
    }
}

static void end_chunk(struct explain *x)
{
    if (x->in_chunk) {
        json_write_end(x->r->json);
        json_write_end(x->r->json);
        x->in_chunk = false;
    }
}

static void begin_chunk(struct explain *x, const struct object_shard *s)
{
    struct json_writer *w = x->r->json;
    char policy[EC_POLICY_TEXT_MAX];

    end_chunk(x);
    x->chunks++;
    json_write_object(w, NULL);
    if (x->part > 0) {
        json_write_u64(w, "part", x->part);
    }
    json_write_u64(w, "chunk", s->chunk);
    json_write_textf(w, "id", "%016llx%016llx", (unsigned long long)s->id_hi,
                     (unsigned long long)s->id_lo);
    json_write_u64(w, "bytes", s->chunk_bytes);
    json_write_u64(w, "plain_bytes",
                   s->plain_bytes > 0 ? s->plain_bytes : s->chunk_bytes);
    if (s->slice_bytes > 0) { /* others have the rest */
        json_write_u64(w, "slice_at", s->slice_at);
        json_write_u64(w, "slice_bytes", s->slice_bytes);
    }
    json_write_u64(w, "group", s->group);
    json_write_text(w, "ec", ec_policy_text(s->policy, policy));
    json_write_array(w, "shards");
    x->in_chunk = true;
    x->chunk = s->chunk;
}

static void on_shard(void *arg, const struct object_shard *s)
{
    struct explain *x = arg;
    struct json_writer *w = x->r->json;

    if (!x->in_chunk || x->chunk != s->chunk) {
        begin_chunk(x, s);
    }
    json_write_object(w, NULL);
    json_write_u64(w, "slot", s->slot);
    json_write_text(w, "kind", s->parity ? "parity" : "data");
    json_write_u64(w, "drive", s->drive);
    place_json(x, w, s->drive);
    json_write_u64(w, "bytes", s->bytes);
    json_write_text(w, "state", state_text(s->state));
    json_write_end(w);
    x->lost += s->state != OBJECT_SHARD_HERE;
}

static void note_away(struct explain *x, const struct meta_away *a)
{
    struct json_writer *w = &x->away;

    x->away_count++;
    json_write_object(w, NULL);
    json_write_u64(w, "part", x->part);
    json_write_u64(w, "bytes", a->bytes);
    json_write_text(w, "class", a->sealed ? a->place : "");
    json_write_text(w, "remote", a->remote);
    json_write_text(w, "bucket", a->bucket);
    json_write_end(w);
}

static bool is_full(const struct explain *x)
{
    return x->chunks >= CHUNKS_MAX || x->away_count >= CHUNKS_MAX;
}

static int explain_run(struct explain *x, const uint8_t *manifest, size_t len,
                       struct err *err)
{
    struct meta_away a;
    int rc = 0;

    if (command_away_decode(manifest, len, &a)) {
        note_away(x, &a);
    }
    if (manifest != NULL && x->chunks < CHUNKS_MAX) {
        rc = object_explain(x->r->store->objects, manifest, len, 0,
                            CHUNKS_MAX - x->chunks, on_shard, x, err);
        end_chunk(x);
    }
    return rc;
}

static int explain_parts(struct explain *x, const struct meta_object *o,
                         struct err *err)
{
    int rc = 0;

    for (uint32_t n = 1; n <= o->parts && !is_full(x) && rc == 0; n++) {
        struct meta_part part = {0};
        rc = meta_part_get(x->r->store->meta, o->body, n, &part, err);
        if (rc == 0) {
            x->part = part.number;
            rc = explain_run(x, part.manifest, part.manifest_len, err);
        }
        meta_part_free(&part);
    }
    return rc;
}

static const char *kept_where(const struct meta_object *o)
{
    return o->parts > 0                                    ? "parts"
           : command_is_away(o->manifest, o->manifest_len) ? "remote"
           : o->manifest != NULL                           ? "shards"
                                                           : "catalogue";
}

static int find_version(struct request *r, struct meta_object *o,
                        struct err *err)
{
    struct meta *m = r->store->meta;
    const char *bucket = admin_param(r, "bucket"), *key = admin_param(r, "key");
    const char *id = admin_param(r, "version"), *why;
    uint64_t which;

    if (id == nullptr) {
        return meta_object_get(m, bucket, key, true, o, err);
    }
    if (!version_id_parse(id, &which, &why)) {
        return err_set(err, ERR_BAD_INPUT, "version: %s", why);
    }
    const int rc = meta_version_get(m, bucket, key, which, true, o, err);

    if (rc == 0 && o->is_marker) {
        return err_set(err, ERR_BAD_INPUT, "version: is a delete marker");
    }
    return rc;
}

int admin_explain(struct request *r, struct err *err)
{
    struct store *store = r->store;
    const char *bucket = admin_param(r, "bucket");
    const char *key = admin_param(r, "key");
    struct buf away = {0};
    struct explain x = {.r = r, .away.out = &away};
    struct json_writer *w = r->json;
    struct meta_object o = {0};
    int rc = find_version(r, &o, err);

    if (rc == 0 && store->cluster != NULL) {
        rc = cluster_follow_now(store->cluster, err);
    }
    if (rc != 0) {
        meta_object_free(&o);
        return rc;
    }
    meta_registry_local(store->meta, &x.registry, NULL);
    json_write_text(w, "bucket", bucket);
    json_write_text(w, "key", key);
    json_write_u64(w, "bytes", o.size_bytes);
    json_write_text(w, "kept", kept_where(&o));
    json_write_u64(w, "parts", o.parts);
    json_write_array(w, "chunks");
    json_write_array(&x.away, NULL);
    rc = o.parts > 0 ? explain_parts(&x, &o, err)
                     : explain_run(&x, o.manifest, o.manifest_len, err);
    json_write_end(w);
    json_write_end(&x.away);
    json_write_raw(w, "away", "%s", (char *)away.data);
    json_write_u64(w, "shards_lost", x.lost);
    json_write_bool(w, "truncated", is_full(&x));
    buf_free(&away);
    meta_registry_free(&x.registry);
    meta_object_free(&o);
    return rc;
}
