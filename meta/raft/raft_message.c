#include "meta/raft/raft_message.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/raft/raft_entry.h"

#define VERSION 1
#define ADDRESS_MAX 255
#define FLAG_DISRUPT 1
#define FLAG_PRE_VOTE 2

void raft_base_copy(struct raft_base *to, const struct raft_base *from)
{
    *to = *from;
    raft_servers_copy(&to->servers, &from->servers);
}

void raft_base_close(struct raft_base *b)
{
    raft_servers_close(&b->servers);
}

void raft_base_encode(const struct raft_base *b, struct buf *out)
{
    put_u64(out, b->index);
    put_u64(out, b->term);
    put_u64(out, b->servers_index);
    put_blob(out, b->data, sizeof b->data);
    put_u32(out, b->servers.count);
    for (unsigned i = 0; i < b->servers.count; i++) {
        put_u64(out, b->servers.list[i].id);
        put_u8(out, (uint8_t)b->servers.list[i].role);
        put_text(out, b->servers.list[i].address);
    }
}

void raft_base_decode(struct wire_reader *r, struct raft_base *b)
{
    const uint8_t *data;
    size_t len = 0;
    uint32_t count;

    *b = (struct raft_base){0};
    b->index = get_u64(r);
    b->term = get_u64(r);
    b->servers_index = get_u64(r);
    data = get_blob(r, sizeof b->data, &len);
    count = get_u32(r);
    if (len != sizeof b->data || b->index == 0 || count > RAFT_SERVERS_MAX) {
        wire_fail(r);
        return;
    }
    memcpy(b->data, data, len);
    for (uint32_t i = 0; i < count && wire_ok(r); i++) {
        uint64_t id = get_u64(r);
        uint8_t role = get_u8(r);
        char *address = get_text(r, ADDRESS_MAX);

        if (address == NULL || role > RAFT_SPARE || id == 0) {
            wire_fail(r);
        } else {
            raft_servers_add(&b->servers, id, address, (enum raft_role)role);
        }
        free(address);
    }
}

/* ---- encoding ---- */

static void put_entries(struct buf *out, const struct raft_message *m)
{
    put_u64(out, m->commit);
    put_u32(out, (uint32_t)m->count);
    for (size_t i = 0; i < m->count; i++) {
        put_u64(out, m->entries[i]->term);
        put_u16(out, m->entries[i]->type);
        put_blob(out, m->entries[i]->data, m->entries[i]->len);
    }
}

void raft_message_encode(const struct raft_message *m, struct buf *out)
{
    CHECK(m->type >= RAFT_APPEND && m->type <= RAFT_STAND);
    put_u8(out, VERSION);
    put_u8(out, (uint8_t)m->type);
    put_u64(out, m->term);
    switch (m->type) {
        case RAFT_APPENDED:
            put_u64(out, m->rejected);
            put_u64(out, m->index);
            break;
        case RAFT_VOTE:
            put_u8(out, m->granted);
            put_u8(out, m->pre_vote ? 2 : 1);
            break;
        case RAFT_SNAPSHOT:
            raft_base_encode(m->base, out);
            break;
        case RAFT_ASK_VOTE:
            put_u64(out, m->candidate);
            put_u64(out, m->index);
            put_u64(out, m->index_term);
            put_u8(out, (uint8_t)((m->disrupt ? FLAG_DISRUPT : 0) |
                                  (m->pre_vote ? FLAG_PRE_VOTE : 0)));
            break;
        default: /* APPEND, STAND */
            put_u64(out, m->index);
            put_u64(out, m->index_term);
            if (m->type == RAFT_APPEND) {
                put_entries(out, m);
            }
    }
}

/* ---- decoding ---- */

static void get_entries(struct wire_reader *r, struct raft_message *m)
{
    struct raft_entry **entries;
    uint32_t count;

    m->commit = get_u64(r);
    count = get_u32(r);
    if (!wire_ok(r) || count > RAFT_MESSAGE_ENTRIES_MAX || count > r->left) {
        wire_fail(r);
        return;
    }
    entries = mem_calloc(count + 1, sizeof(struct raft_entry *));
    m->entries = entries;
    while (m->count < count && wire_ok(r)) {
        uint64_t term = get_u64(r);
        uint16_t type = get_u16(r);
        size_t len = 0;
        const uint8_t *data = get_blob(r, r->left, &len);

        if (len % RAFT_ENTRY_UNIT != 0 || type < RAFT_ENTRY_COMMAND ||
            type > RAFT_ENTRY_MEMBERS) {
            wire_fail(r);
        }
        if (wire_ok(r)) {
            struct raft_entry *e = raft_entry_new(type, data, len);
            e->term = term;
            entries[m->count++] = e;
            e->index = m->index + m->count;
        }
    }
}

static void get_ask_vote(struct wire_reader *r, struct raft_message *m)
{
    uint8_t flags;

    m->candidate = get_u64(r);
    m->index = get_u64(r);
    m->index_term = get_u64(r);
    flags = get_u8(r);
    m->disrupt = flags & FLAG_DISRUPT;
    m->pre_vote = flags & FLAG_PRE_VOTE;
    if (flags > (FLAG_DISRUPT | FLAG_PRE_VOTE)) {
        wire_fail(r);
    }
}

static void get_vote(struct wire_reader *r, struct raft_message *m)
{
    uint8_t granted = get_u8(r);
    uint8_t pre_vote = get_u8(r);

    m->granted = granted == 1;
    m->pre_vote = pre_vote == 2;
    if (granted > 1 || pre_vote > 2) {
        wire_fail(r);
    }
}

int raft_message_decode(const void *p, size_t len, struct raft_message *out,
                        struct err *err)
{
    struct raft_message m = {0};
    struct raft_base *base;
    struct wire_reader r;
    uint8_t version, type;

    wire_init(&r, p, len);
    version = get_u8(&r);
    type = get_u8(&r);
    if (version != VERSION || type < RAFT_APPEND || type > RAFT_STAND) {
        return err_set(err, ERR_BAD_INPUT,
                       "raft message: unknown version %u or type %u", version,
                       type);
    }
    m.type = type;
    m.term = get_u64(&r);
    switch (m.type) {
        case RAFT_APPENDED:
            m.rejected = get_u64(&r);
            m.index = get_u64(&r);
            break;
        case RAFT_VOTE:
            get_vote(&r, &m);
            break;
        case RAFT_SNAPSHOT:
            m.base = base = mem_alloc(sizeof *base);
            raft_base_decode(&r, base);
            break;
        case RAFT_ASK_VOTE:
            get_ask_vote(&r, &m);
            break;
        default: /* APPEND, STAND */
            m.index = get_u64(&r);
            m.index_term = get_u64(&r);
            if (m.type == RAFT_APPEND) {
                get_entries(&r, &m);
            }
    }
    if (!wire_done(&r)) {
        raft_message_free(&m);
        return err_set(err, ERR_BAD_INPUT, "raft message of type %u: malformed",
                       type);
    }
    *out = m;
    return 0;
}

void raft_message_free(struct raft_message *m)
{
    for (size_t i = 0; i < m->count; i++) {
        raft_entry_free(m->entries[i]);
    }
    free((void *)m->entries);
    if (m->base != NULL) {
        raft_base_close((struct raft_base *)m->base);
        free((void *)m->base);
    }
    *m = (struct raft_message){0};
}

/* ---- notes ---- */

void raft_note_encode(const struct raft_note *n, struct buf *out)
{
    if (!n->present) {
        return;
    }
    put_u64(out, n->forgot);
    put_u64(out, n->admitted);
    put_u64(out, n->target);
    put_u64(out, n->held.term);
    put_u64(out, n->held.index);
    put_u64(out, n->held.index_term);
    raft_terms_encode(n->terms, n->term_count, out);
    put_u64(out, n->need.server);
    put_u64(out, n->need.index);
    put_u64(out, n->commit);
    put_u8(out, (uint8_t)n->health.fitness);
    put_u8(out, n->health.is_unheard);
    put_u64(out, n->health.delay_ms);
}

int raft_note_decode(const void *p, size_t len, struct raft_note *out,
                     struct raft_terms *terms, struct err *err)
{
    struct raft_note n = {.present = true, .terms = terms->list};
    struct wire_reader r;

    if (len == 0) {
        *out = (struct raft_note){0};
        return 0;
    }
    wire_init(&r, p, len);
    n.forgot = get_u64(&r);
    n.admitted = get_u64(&r);
    n.target = get_u64(&r);
    n.held.term = get_u64(&r);
    n.held.index = get_u64(&r);
    n.held.index_term = get_u64(&r);
    raft_terms_decode(&r, terms);
    n.need.server = get_u64(&r);
    n.need.index = get_u64(&r);
    n.commit = get_u64(&r);
    n.health.fitness = get_u8(&r);
    n.health.is_unheard = get_u8(&r) != 0;
    n.health.delay_ms = get_u64(&r);
    if (!wire_ok(&r)) {
        return err_set(err, ERR_BAD_INPUT,
                       "raft message: its note is malformed");
    }
    n.term_count = terms->count;
    *out = n;
    return 0;
}
