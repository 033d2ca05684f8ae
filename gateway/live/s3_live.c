/* GET /BUCKET?live: gives a follower the live pieces below a prefix, and waits
 * for one if there is none (docs/internals/WIRE.md).
 *
 * Each request is authorized as a listing, and each piece as a GET of its key.
 * The follower keeps its own place, so a slow one only misses pieces.
 */
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/s3/key_scope.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/seal/seal.h"
#include "gateway/access/audit_request.h"
#include "gateway/access/s3_access.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/live/live_hub.h"
#include "gateway/live/live_pattern.h"
#include "gateway/s3/sealed/edge_open.h"
#include "meta/tables/users/meta_user.h"
#include "store/identity/access.h"

/* It is shorter than any proxy's patience, and than an interest's lease. */
constexpr uint64_t WAIT_MAX_MS = 10'000;
constexpr size_t ANSWER_ENOUGH_BYTES = 256 << 10;

struct poll {
    struct live_query query;
    struct live_answer answer;
    uint64_t until_ms;
    struct edge_opener *opener; /* nullptr until it is needed */
    struct buf given;
};

static void poll_free(void *state)
{
    struct poll *p = state;

    edge_opener_free(p->opener);
    buf_wipe(&p->given);
    free(p);
}

/* Returns ERR_DENIED without a reply, and any other error with one. */
static int authorize(struct request *r, const struct live_piece *piece)
{
    struct s3_reading reading = {.bucket = r->bucket, .key = piece->key};
    bool is_allowed = s3_require_read(r, false, &reading) &&
                      s3_object_allowed(r, &reading, &(struct meta_object){});

    access_bucket_free(reading.from);
    if (!is_allowed && r->status != 403) {
        return ERR_UNAVAILABLE;
    }
    audit_key(r, "GetObject", r->bucket, piece->key, 0, !is_allowed);
    if (!is_allowed) {
        reply_forget(r);
        return ERR_DENIED;
    }
    return 0;
}

/* What a device has sealed to the cluster is opened, as its objects are. If
 * that fails, the piece is left out. */
static void give(struct request *r, struct poll *p, struct live_piece piece)
{
    struct buf text = {};
    struct seal_head head;

    piece.site = piece.number = piece.outlived = 0;
    if (!seal_is_envelope(piece.bytes, piece.len) ||
        seal_head_parse(piece.bytes, piece.len, &head, nullptr) != 0 ||
        !edge_open_names_cluster(r->store, head.header, head.header_len)) {
        live_piece_write(&p->given, &piece);
        return;
    }
    if (p->opener == nullptr) {
        p->opener = edge_opener_new(r->store);
    }
    buf_append(&text, piece.bytes, piece.len);
    if (edge_open_bytes(p->opener, &text, nullptr) == 0) {
        piece.bytes = text.data;
        piece.len = text.len;
        live_piece_write(&p->given, &piece);
    }
    buf_wipe(&text);
}

/* Adds the new pieces to the answer. Returns false after an error reply. */
static bool collect(struct request *r, struct poll *p)
{
    const char *pattern = request_param(r, "pattern");
    struct buf found = {};
    struct err err = {};
    struct wire_reader in;
    struct live_piece piece;
    int rc = live_hub_read(r->gateway->live, &p->query, &found, &err);

    if (!request_ok(r, rc, &err)) {
        return false;
    }
    wire_init(&in, found.data, found.len);
    while (r->status == 0 && live_piece_read(&in, &piece)) {
        if (piece.kind == LIVE_DELETION) {
            piece.key = ""; /* It may be another follower's prefix. */
            give(r, p, piece);
            continue;
        }
        if (piece.site != r->target->site) {
            continue; /* It was for an earlier bucket of this name. */
        }
        if (pattern != nullptr &&
            !key_scope_has(key_pattern(pattern), piece.key)) {
            continue;
        }
        rc = authorize(r, &piece);
        p->answer.denied += rc == ERR_DENIED;
        if (rc == 0) {
            give(r, p, piece);
        }
    }
    buf_free(&found);
    return r->status == 0;
}

static void reply_pieces(struct request *r, struct poll *p)
{
    struct buf *body = reply_typed(r, 200, "application/octet-stream");

    reply_header_text(r, "Cache-Control", "no-store");
    p->answer.sequence = p->query.after;
    live_answer_write(body, &p->answer);
    buf_append(body, p->given.data, p->given.len);
    request_done(r);
}

static void look(struct request *r)
{
    struct poll *p = r->state;

    CHECK(r->status == 0);
    /* The follower asks again at once, and is then authorized anew. */
    if (r->revision != meta_access_revision(r->store->meta)) {
        reply_pieces(r, p);
        return;
    }
    if (!collect(r, p)) {
        request_done(r);
    } else if (p->given.len > 0 || p->answer.denied > 0 ||
               clock_mono_ms() >= p->until_ms ||
               atomic_load(&r->store->leaving)) {
        reply_pieces(r, p);
    } else {
        live_hub_await(r->gateway->live, &p->query, p->until_ms, r, look);
    }
}

/* The parameter has MEMORY-SEQUENCE for each server that the follower has met.
 */
static uint64_t sequence_of(const struct request *r, uint64_t memory)
{
    char *own = mem_printf("%016llx-", (unsigned long long)memory);
    const char *found = strstr(request_param_text(r, "after"), own);
    uint64_t sequence = 0;

    if (found != nullptr) {
        found += strlen(own);
        (void)text_u64_n(found, strcspn(found, ","), &sequence);
    }
    free(own);
    return sequence;
}

/* Returns false after an error reply. */
static bool read_poll(struct request *r, struct poll *p)
{
    struct live_hub *hub = r->gateway->live;
    struct err err = {};
    uint64_t wait_ms;

    p->answer.memory = live_hub_id(hub);
    p->query = (struct live_query){.bucket = r->bucket,
                                   .prefix = request_param_text(r, "prefix"),
                                   .after = sequence_of(r, p->answer.memory),
                                   .enough_bytes = ANSWER_ENOUGH_BYTES};
    if (r->user == nullptr) {
        return reply_refuse(r, S3_AccessDenied,
                            "following costs the devices traffic, so it needs "
                            "a signed request");
    }
    if (strlen(p->query.prefix) > META_KEY_MAX) {
        return reply_refuse(r, S3_InvalidArgument,
                            "prefix: must have at most %d bytes", META_KEY_MAX);
    }
    if (!live_pattern_validate(r) ||
        !request_param_u64(r, "wait", 0, 0, WAIT_MAX_MS, &wait_ms) ||
        !request_param_u64(r, "age", LIVE_JOIN_MS, 0, INT64_MAX,
                           &p->query.age_max_ms) ||
        !s3_target_wait(r)) {
        return false;
    }
    p->until_ms = clock_mono_ms() + wait_ms;
    return request_ok(r,
                      live_hub_follow(hub, r->bucket, p->query.prefix,
                                      &p->answer.has_begun, &err),
                      &err);
}

static void begin(struct request *r)
{
    CHECK(r->state == nullptr);
    r->state = mem_alloc(sizeof(struct poll));
    r->state_free = poll_free;
    if (read_poll(r, r->state)) {
        look(r);
    } else {
        request_done(r);
    }
}

void s3_live(struct request *r)
{
    request_in_worker(r, begin);
}
