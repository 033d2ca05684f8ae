#include "edge-agent/sync/backlog_keys.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/seal/seal.h"
#include "edge-agent/link/edge_tls.h"
#include "edge-agent/ring/ring_format.h"
#include "edge-agent/spool/spool.h"
#include "edge-agent/spool/spool_index.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/sync/backlog.h"

static struct key_id first_of(const struct config_list *recipients)
{
    return key_id_of_recipient(recipients->count > 0 ? recipients->items[0]
                                                     : "");
}

/* Returns the key that the enrolment @id gave to the device. */
static struct held_key enrolled_key(const struct device_id *id)
{
    struct held_key k = {.kind = HELD_KEY_UNKNOWN};
    struct device_id_settings s = {0};
    struct edge_tls_cert ca;

    if (id->number == 0 ||
        device_id_settings_read(&id->settings, &s, NULL) != 0) {
        return k;
    }
    k.id = first_of(&s.recipients);
    k.kind = device_id_seals_to_cluster(&s) ? HELD_KEY_CLUSTER : HELD_KEY_OWNER;
    if (edge_tls_cert_read(&id->ca, &ca, NULL) == 0) {
        text_hex(ca.fingerprint, sizeof k.ca / 2, k.ca);
    }
    device_id_settings_free(&s);
    return k;
}

/* Returns keys->count if @id is not among them. */
static size_t index_of(const struct held_keys *keys, struct key_id id)
{
    size_t i = 0;

    while (i < keys->count && !key_id_is_in(id, keys->items[i].id.text)) {
        i++;
    }
    return i;
}

/* A key of unknown origin is the owner's once the owner names it as @own. */
static bool is_owners(const struct held_key *k, struct key_id own)
{
    return k->kind == HELD_KEY_OWNER ||
           (k->kind == HELD_KEY_UNKNOWN && key_id_is_in(own, k->id.text));
}

/* ---- objects ---- */

static struct key_id key_of_envelope(struct spool *s, uint64_t id)
{
    struct spool_stream *stream = NULL;
    struct key_id key = {""};
    struct buf bytes = {0};
    struct seal_head head;
    bool more = true;
    int code = spool_stream_open(s, id, &stream, NULL);

    while (code == 0 && more && bytes.len < SEAL_OPENING_MAX) {
        code = spool_stream_next(stream, &bytes, &more, NULL);
    }
    if (code == 0 && seal_head_parse(bytes.data, bytes.len, &head, NULL) == 0) {
        key = key_id_of_header(head.header, head.header_len);
    }
    spool_stream_close(stream);
    buf_free(&bytes);
    return key;
}

/* A deletion, an age file and a damaged object have no key. */
static struct key_id key_of_object(struct spool *s, uint64_t id)
{
    struct buf text = {0}, header = {0};
    struct key_id key = {""};
    struct spool_object o;
    uint64_t sequence;

    if (spool_get(s, id, &o, &text, NULL) == 0 && o.kind == SPOOL_OBJECT) {
        if ((o.flags & SPOOL_FLAG_ENVELOPE) != 0) {
            key = key_of_envelope(s, id);
        } else if (spool_segment_of(s, id, &sequence, &header, NULL) == 0) {
            key = key_id_of_header(header.data, header.len);
        }
    }
    buf_free(&text);
    buf_free(&header);
    return key;
}

static struct key_id key_of_kept(struct ring *r, uint64_t id)
{
    struct key_id key = {""};
    struct buf run = {0};
    struct seal_head head;
    uint64_t at = 0;
    bool more = false;

    if (ring_read(r, id, &at, &run, &more, NULL) == 0 &&
        seal_head_parse(run.data, run.len, &head, NULL) == 0) {
        key = key_id_of_header(head.header, head.header_len);
    }
    buf_free(&run);
    return key;
}

/* ---- an enrolment ---- */

struct survey {
    struct device_id present; /* zeroed if there is none */
    struct held_key enrolled;
    struct key_id own;
    struct held_keys *found;
};

static struct held_key classify(const struct survey *v, struct key_id id)
{
    const struct held_keys *known = &v->present.held;
    size_t i = index_of(known, id);
    struct held_key k = v->enrolled;

    if (key_id_is_in(id, k.id.text)) {
        return k;
    }
    if (i < known->count) {
        k = known->items[i];
    } else if (k.kind == HELD_KEY_CLUSTER) {
        k.kind = HELD_KEY_UNKNOWN;
    }
    k.id = id;
    if (is_owners(&k, v->own)) {
        k.kind = HELD_KEY_OWNER;
    }
    return k;
}

/* A key that finds no place in the list is left to the store's judgement. */
static bool count_key(const struct survey *v, struct key_id key)
{
    struct held_keys *keys = v->found;
    size_t i = index_of(keys, key);

    if (key.text[0] == '\0' || i == KEY_IDS_MAX) {
        return false;
    }
    if (i == keys->count) {
        keys->items[keys->count++] = classify(v, key);
    }
    keys->items[i].objects++;
    return true;
}

static void survey_spool(struct spool *s, void *arg)
{
    const struct survey *v = arg;

    for (uint64_t id = 0; (id = spool_next(s, id)) != 0;) {
        if (count_key(v, key_of_object(s, id))) {
            v->found->last_id = id;
        }
    }
}

/* A chunk is written under one enrolment, so its first key stands for all. */
static int survey_ring(struct ring *r, void *arg, struct err *err)
{
    struct ring_walk walk = {0};
    struct ring_entry e = {0};
    struct key_id key = {""};
    uint64_t chunk = 0;

    (void)err;
    for (enum ring_step step; (step = ring_next(r, &walk, &e)) != RING_END;) {
        if (step != RING_FOUND || e.state == RING_DELIVERED) {
            continue;
        }
        if (e.id / RING_SLOTS != chunk) {
            chunk = e.id / RING_SLOTS;
            key = key_of_kept(r, e.id);
        }
        (void)count_key(arg, key);
    }
    return 0;
}

int backlog_keys_survey(const char *data, const struct config_list *own,
                        struct held_keys *out, struct err *err)
{
    struct survey v = {.own = first_of(own), .found = out};
    struct sync_memory memory;
    int code;

    CHECK(out->count == 0);
    (void)device_id_load(data, &v.present, NULL);
    v.enrolled = enrolled_key(&v.present);
    sync_memory_load(data, &memory);
    if (v.present.number == 0 && memory.number == 0) {
        v.enrolled.kind = HELD_KEY_OWNER; /* It has never known a cluster. */
    }
    code = backlog_inspect(data, survey_spool, &v, err);
    if (code == 0) {
        code = ring_inspect(data, survey_ring, &v, err);
    }
    device_id_free(&v.present);
    return code;
}

static bool is_deliverable(const struct held_key *k,
                           const struct held_key *enrolled, const char *opens)
{
    if (k->kind == HELD_KEY_OWNER) {
        return true;
    }
    if (opens != NULL) {
        return key_id_is_in(k->id, opens);
    }
    /* A store of release 0.5.0 does not say, and would confirm anything. */
    return key_id_is_in(k->id, enrolled->id.text) ||
           strcmp(k->ca, enrolled->ca) == 0;
}

uint64_t backlog_keys_resolve(struct device_id *next, const char *opens)
{
    const struct held_key enrolled = enrolled_key(next);
    uint64_t stranded = 0;

    for (size_t i = 0; i < next->held.count; i++) {
        struct held_key *k = &next->held.items[i];

        if (enrolled.kind == HELD_KEY_OWNER && is_owners(k, enrolled.id)) {
            k->kind = HELD_KEY_OWNER;
        }
        k->stranded = !is_deliverable(k, &enrolled, opens);
        stranded += k->stranded ? k->objects : 0;
    }
    return stranded;
}

/* ---- a running agent ---- */

uint64_t backlog_keys_strand(const struct device_id *id,
                             const struct config_list *used, struct spool *s,
                             const char *why)
{
    struct buf keys = {0};
    uint64_t count = 0, at = 0;

    for (size_t i = 0; i < id->held.count; i++) {
        const struct held_key *k = &id->held.items[i];

        if (k->stranded && !is_owners(k, first_of(used))) {
            key_id_append(&keys, k->id);
        }
    }
    while (keys.len > 0 && (at = spool_next(s, at)) != 0 &&
           at <= id->held.last_id) {
        if (key_id_is_in(key_of_object(s, at), (char *)keys.data)) {
            struct index_entry *e = spool_index_get(spool_held(s), at);

            spool_refuse(s, at, why);
            e->stranded = true;
            e->unsure = false; /* or it could be released again */
            count++;
        }
    }
    buf_free(&keys);
    return count;
}

/* Takes @keys. */
static void put_header(struct buf *out, const char *name, struct buf *keys)
{
    if (keys->len > 0) {
        buf_printf(out, "%s: %s\r\n", name, (char *)keys->data);
    }
    buf_free(keys);
}

char *backlog_keys_headers(const struct device_id *id,
                           const struct config_list *used, bool has_backlog)
{
    const struct held_key enrolled = enrolled_key(id);
    const struct key_id own = first_of(used);
    struct buf cluster = {0}, owner = {0}, out = {0};

    if (enrolled.kind == HELD_KEY_CLUSTER &&
        !key_id_is_in(own, enrolled.id.text)) {
        key_id_append(&owner, own);
    }
    for (size_t i = 0; has_backlog && i < id->held.count; i++) {
        const struct held_key *k = &id->held.items[i];

        key_id_append(is_owners(k, own) ? &owner : &cluster, k->id);
    }
    put_header(&out, KEY_ID_CLUSTER_HEADER, &cluster);
    put_header(&out, KEY_ID_OWNER_HEADER, &owner);
    return out.len > 0 ? (char *)out.data : mem_strdup("");
}
