#include "meta/tables/audit/audit_check.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/sign.h"

_Static_assert(SIGN_PUBLIC == AUDIT_KEY && SIGN_SIZE == AUDIT_SIGNATURE,
               "one kind of key");

void audit_check_begin(struct audit_check *c)
{
    c->named = c->key_count > 0;
}

static bool is_trusted(struct audit_check *c, const uint8_t key[AUDIT_KEY])
{
    for (size_t i = 0; i < c->key_count; i++) {
        if (memcmp(c->keys[i], key, AUDIT_KEY) == 0) {
            return true;
        }
    }
    if (c->named || c->key_count >= (c->rotated ? AUDIT_CHECK_KEYS_MAX : 1)) {
        return false;
    }
    memcpy(c->keys[c->key_count++], key, AUDIT_KEY);
    return true;
}

/* Another root key brings another key that signs. */
static int refuse_key(const struct audit_check *c,
                      const struct audit_checkpoint *p, struct err *err)
{
    char hex[2 * AUDIT_KEY + 1], before[2 * AUDIT_KEY + 1];

    text_hex(p->key, AUDIT_KEY, hex);
    if (c->named) {
        return err_set(err, ERR_CORRUPT,
                       "checkpoint %llu is signed by the key %s, which is not "
                       "trusted; after kms root rotate, pass both the old and "
                       "the new key with --key",
                       (unsigned long long)p->number, hex);
    }
    return err_set(
        err, ERR_CORRUPT,
        "checkpoint %llu is signed by %s, but earlier ones by %s: if the root "
        "key was replaced (kms root rotate), pass both signing keys with "
        "--key",
        (unsigned long long)p->number, hex,
        text_hex(c->keys[0], AUDIT_KEY, before));
}

static int check_signature(struct audit_check *c,
                           const struct audit_checkpoint *p, struct err *err)
{
    uint8_t text[AUDIT_SIGNED];

    if (!is_trusted(c, p->key)) {
        return refuse_key(c, p, err);
    }
    audit_checkpoint_text(p, c->cluster, text);
    if (!sign_verify(p->key, text, sizeof text, p->signature)) {
        return err_set(err, ERR_CORRUPT,
                       "checkpoint %llu: its signature is invalid",
                       (unsigned long long)p->number);
    }
    return 0;
}

static int check_checkpoint(struct audit_check *c,
                            const struct audit_checkpoint *p, struct err *err)
{
    static const uint8_t nobody[AUDIT_KEY];
    bool is_signed = memcmp(p->key, nobody, AUDIT_KEY) != 0;
    int rc = is_signed && !c->skips_signatures ? check_signature(c, p, err) : 0;

    if (rc != 0) {
        return rc;
    }
    if (c->lines == 1) { /* right after the head */
        c->base = c->last = p->number;
        memcpy(c->hash, p->hash, AUDIT_HASH);
    } else if (p->number != c->last) {
        return err_set(err, ERR_CORRUPT,
                       "the checkpoint for entry %llu is misplaced: it comes "
                       "after entry %llu",
                       (unsigned long long)p->number,
                       (unsigned long long)c->last);
    } else if (memcmp(p->hash, c->hash, AUDIT_HASH) != 0) {
        return err_set(err, ERR_CORRUPT,
                       "checkpoint %llu was signed for a different log",
                       (unsigned long long)p->number);
    }
    if (is_signed) {
        c->checkpoints++;
        c->signed_ms = p->clock_ms;
    }
    c->at_checkpoint = is_signed;
    return 0;
}

static int check_entry(struct audit_check *c, const struct audit_line *l,
                       struct err *err)
{
    const struct audit_entry *e = &l->entry;

    if (!audit_entry_follows(e, c->last)) {
        return err_set(err, ERR_CORRUPT,
                       "found entry %llu where %llu was expected: entries were "
                       "removed, added or moved",
                       (unsigned long long)e->number,
                       (unsigned long long)c->last + 1);
    }
    audit_chain(c->hash, l->bytes->data, l->bytes->len);
    if (memcmp(c->hash, l->hash, AUDIT_HASH) != 0) {
        return err_set(err, ERR_CORRUPT,
                       "entry %llu or one before it was changed: its hash does "
                       "not match the chain",
                       (unsigned long long)e->number);
    }
    /* Only after this change may the cluster's time be earlier than before. */
    if (e->clock_ms < c->clock_ms && !audit_entry_is(e, "CLOCK_SET_BACK")) {
        return err_set(err, ERR_CORRUPT,
                       "entry %llu: its cluster time is earlier than that of "
                       "the previous entry",
                       (unsigned long long)e->number);
    }
    if (c->entries == 0) {
        c->first = e->number;
    }
    if (e->kind == AUDIT_CUT) {
        c->cut = e->count;
    } else if (e->kind == AUDIT_LOST) {
        c->lost += e->count;
    }
    c->clock_ms = e->clock_ms;
    c->last = e->number;
    c->entries++;
    c->at_checkpoint = false;
    return 0;
}

int audit_check_line(struct audit_check *c, const char *line, size_t len,
                     struct err *err)
{
    struct buf bytes = {0};
    struct audit_line l = {.bytes = &bytes};
    int rc = audit_line_read(line, len, &l, err);

    if (rc == 0 && (l.kind == AUDIT_LINE_HEAD) != (c->lines == 0)) {
        rc = err_set(err, ERR_CORRUPT,
                     c->lines == 0 ? "the first line is not an audit log header"
                                   : "unexpected second header");
    }
    if (rc == 0) {
        switch (l.kind) {
            case AUDIT_LINE_HEAD:
                memcpy(c->cluster, l.cluster, sizeof c->cluster);
                break;
            case AUDIT_LINE_ENTRY:
                rc = check_entry(c, &l, err);
                break;
            case AUDIT_LINE_CHECKPOINT:
                rc = check_checkpoint(c, &l.checkpoint, err);
                break;
        }
    }
    buf_free(&bytes);
    if (rc != 0) {
        return err_wrap(err, rc, "line %llu", (unsigned long long)c->lines + 1);
    }
    c->lines++;
    return 0;
}

int audit_check_end(struct audit_check *c, struct err *err)
{
    if (!c->at_checkpoint || c->entries == 0) {
        return err_set(err, ERR_CORRUPT,
                       "the log does not end with a checkpoint: lines were "
                       "removed, or the export is incomplete");
    }
    if (c->base != c->cut) {
        return err_set(err, ERR_CORRUPT,
                       "entries were removed: the log begins after entry %llu, "
                       "but only entries up to %llu are recorded as expired",
                       (unsigned long long)c->base, (unsigned long long)c->cut);
    }
    return 0;
}

void audit_check_verdict(const struct audit_check *c, struct buf *lines)
{
    char hex[2 * AUDIT_KEY + 1];

    buf_printf(
        lines,
        "entries %llu to %llu are intact; their %llu checkpoints are signed by",
        (unsigned long long)c->first, (unsigned long long)c->last,
        (unsigned long long)c->checkpoints);
    for (size_t i = 0; i < c->key_count; i++) {
        buf_printf(lines, " %s", text_hex(c->keys[i], AUDIT_KEY, hex));
    }
    buf_char(lines, '\n');
    if (c->lost > 0) {
        buf_printf(lines,
                   "%llu requests are missing from the log, because the "
                   "servers dropped their entries; the log records only how "
                   "many were dropped\n",
                   (unsigned long long)c->lost);
    }
}

/* clang-format off */
#define SAVED_NUMBERS(X) \
    X(lines) X(entries) X(checkpoints) X(first) X(last) X(lost) X(base) X(cut) \
    X(clock_ms)
/* clang-format on */

/* The encoding has room for one key even if there is none. */
static size_t saved_key_bytes(const struct audit_check *c)
{
    return (c->key_count > 0 ? c->key_count : 1) * AUDIT_KEY;
}

void audit_check_save(const struct audit_check *c, struct buf *out)
{
    CHECK(!c->named);
#define X(member) put_u64(out, c->member);
    SAVED_NUMBERS(X)
#undef X
    put_u8(out, (uint8_t)c->key_count);
    put_bytes(out, c->keys, saved_key_bytes(c));
    put_bytes(out, c->cluster, sizeof c->cluster);
    put_bytes(out, c->hash, AUDIT_HASH);
}

bool audit_check_load(const void *p, size_t len, struct audit_check *out)
{
    struct audit_check c = {.named = false};
    const uint8_t *key, *cluster, *hash;
    struct wire_reader r;

    wire_init(&r, p, len);
#define X(member) c.member = get_u64(&r);
    SAVED_NUMBERS(X)
#undef X
    c.key_count = get_u8(&r);
    key = get_bytes(&r, saved_key_bytes(&c));
    cluster = get_bytes(&r, sizeof c.cluster);
    hash = get_bytes(&r, AUDIT_HASH);
    if (!wire_done(&r) || c.last >= INT64_MAX ||
        c.key_count > AUDIT_CHECK_KEYS_MAX) {
        return false;
    }
    memcpy(c.keys, key, saved_key_bytes(&c));
    memcpy(c.cluster, cluster, sizeof c.cluster);
    memcpy(c.hash, hash, AUDIT_HASH);
    *out = c;
    return true;
}
