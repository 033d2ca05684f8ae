#include "meta/restore/lost_erasures.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"

#define MAGIC 0x32414547u          /* "GEA2" */
#define MAGIC_REQUESTS 0x31414547u /* "GEA1", up to release 0.4.0 */
#define FILE_MAX (SIZE_MAX / 2)    /* it was in memory when it was written */

#define APPEND(items, count)                              \
    ((items) = array_grow(items, count, sizeof *(items)), \
     memset(&(items)[(count)++], 0, sizeof *(items)))

struct lost_catalogue *lost_add_catalogue(struct lost_erasures *l)
{
    return APPEND(l->items, l->count);
}

struct lost_erasure *lost_add_request(struct lost_catalogue *c)
{
    return APPEND(c->requests, c->request_count);
}

struct meta_erased *lost_add_erased(struct lost_erasure *e)
{
    return APPEND(e->erased, e->erased_count);
}

struct lost_fact *lost_add_fact(struct lost_catalogue *c)
{
    return APPEND(c->facts, c->fact_count);
}

struct ledger_id *lost_add_kept(struct lost_catalogue *c)
{
    return APPEND(c->kept, c->kept_count);
}

static void free_catalogue(struct lost_catalogue *c)
{
    for (size_t i = 0; i < c->request_count; i++) {
        meta_erase_free(&c->requests[i].request);
        meta_erased_free(c->requests[i].erased, c->requests[i].erased_count);
        buf_free(&c->requests[i].receipt);
    }
    free(c->requests);
    free(c->facts);
    free(c->kept);
}

void lost_erasures_free(struct lost_erasures *l)
{
    for (size_t i = 0; i < l->count; i++) {
        free_catalogue(&l->items[i]);
    }
    free(l->items);
    *l = (struct lost_erasures){0};
}

/* ---- questions ---- */

bool lost_erasures_any(const struct lost_erasures *l)
{
    for (size_t i = 0; i < l->count; i++) {
        if (l->items[i].request_count + l->items[i].fact_count > 0) {
            return true;
        }
    }
    return false;
}

bool lost_erasure_selects(const struct lost_erasure *e)
{
    return e->request.state != META_ERASE_CANCELLED &&
           (e->request.selector == META_ERASE_PATTERN ||
            (e->request.selector >= META_ERASE_KEY &&
             e->request.selector <= META_ERASE_DEVICE));
}

static const void *search(struct ledger_id id, const void *items, size_t count,
                          size_t size)
{
    return count > 0 ? bsearch(&id, items, count, size, ledger_id_compare)
                     : NULL;
}

const struct lost_fact *lost_fact_of(const struct lost_catalogue *c,
                                     const struct meta_identity *v)
{
    const struct lost_fact *fact =
        search(meta_identity_id(v), c->facts, c->fact_count, sizeof *fact);

    if (fact != NULL || v->body == 0) {
        return fact;
    }
    /* A version that lives on with another body was not erased with its copy.
     */
    if (search(meta_identity_id(v), c->kept, c->kept_count, sizeof *c->kept) !=
        NULL) {
        return NULL;
    }
    return search(ledger_id_of_body(bytes_of(""), v->body), c->facts,
                  c->fact_count, sizeof *fact);
}

bool lost_has_returned(const struct lost_catalogue *c,
                       const struct meta_identity *v)
{
    return search(ledger_id_of_returned(meta_identity_id(v)), c->facts,
                  c->fact_count, sizeof *c->facts) != NULL;
}

bool lost_has_unseen(const struct lost_catalogue *c,
                     const struct meta_identity *v)
{
    return search(ledger_id_of_unseen(meta_identity_id(v)), c->facts,
                  c->fact_count, sizeof *c->facts) != NULL;
}

/* Only a null version is replaced by its copy. */
bool lost_keeps(const struct lost_catalogue *c, const struct meta_identity *v)
{
    return search(meta_identity_id(v), c->kept, c->kept_count,
                  sizeof *c->kept) != NULL ||
           (v->version == META_VERSION_NULL &&
            search(ledger_id_of_body(bytes_of(v->key), v->body), c->kept,
                   c->kept_count, sizeof *c->kept) != NULL);
}

/* ---- the file ---- */

static void encode_request(struct buf *out, const struct lost_erasure *e)
{
    const struct meta_erase *r = &e->request;
    const char *texts[] = {r->bucket, r->key,    r->field,
                           r->value,  r->reason, r->by};

    put_u64(out, r->id);
    put_u64(out, r->created_ms);
    put_u8(out, (uint8_t)r->state);
    put_u8(out, (uint8_t)r->selector);
    put_u64(out, r->version);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        put_text(out, texts[i]);
    }
    put_u32(out, (uint32_t)e->erased_count);
    for (size_t i = 0; i < e->erased_count; i++) {
        put_text(out, e->erased[i].key);
        put_u64(out, e->erased[i].version);
        put_u64(out, e->erased[i].size_bytes);
        put_text(out, e->erased[i].etag);
        put_u8(out, (uint8_t)e->erased[i].how);
    }
}

static void encode_catalogue(struct buf *out, const struct lost_catalogue *c)
{
    put_u64(out, c->era);
    put_u8(out, (uint8_t)c->evidence);
    put_u64(out, c->request_count);
    for (size_t i = 0; i < c->request_count; i++) {
        const struct lost_erasure *e = &c->requests[i];
        encode_request(out, e);
        put_u64(out, e->request.versions);
        put_blob(out, e->receipt.data, e->receipt.len);
    }
    put_u64(out, c->fact_count);
    for (size_t i = 0; i < c->fact_count; i++) {
        buf_append(out, c->facts[i].id.bytes, LEDGER_ID_BYTES);
        put_u64(out, c->facts[i].request);
        put_u16(out, c->facts[i].partition);
        put_u8(out, c->facts[i].reveals);
    }
    put_u64(out, c->kept_count);
    buf_append(out, c->kept, c->kept_count * sizeof *c->kept);
}

static char *take_text(struct wire_reader *in, size_t max)
{
    char *text = get_text(in, max);

    if (text == NULL) {
        wire_fail(in);
    }
    return text;
}

static void decode_request(struct wire_reader *in, struct lost_erasure *e)
{
    struct meta_erase *r = &e->request;
    char **texts[] = {&r->bucket, &r->key,    &r->field,
                      &r->value,  &r->reason, &r->by};

    r->id = get_u64(in);
    r->created_ms = get_u64(in);
    r->state = (enum meta_erase_state)get_u8(in);
    r->selector = (enum meta_erase_selector)get_u8(in);
    r->version = get_u64(in);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        *texts[i] = take_text(in, META_KEY_MAX);
    }
    for (uint32_t left = get_u32(in); left > 0 && wire_ok(in); left--) {
        struct meta_erased *v = lost_add_erased(e);
        char *etag;
        v->key = take_text(in, META_KEY_MAX);
        v->version = get_u64(in);
        v->size_bytes = get_u64(in);
        etag = take_text(in, META_ETAG_MAX);
        strcpy(v->etag, etag != NULL ? etag : "");
        free(etag);
        v->how = (enum meta_erased_how)get_u8(in);
    }
}

static void decode_id(struct wire_reader *in, struct ledger_id *id)
{
    for (size_t i = 0; i < sizeof id->bytes; i++) {
        id->bytes[i] = get_u8(in);
    }
}

static void sort_ids(void *items, size_t count, size_t size)
{
    if (count > 0) {
        qsort(items, count, size, ledger_id_compare);
    }
}

static void decode_catalogue(struct wire_reader *in, uint32_t magic,
                             struct lost_catalogue *c)
{
    c->era = get_u64(in);
    if (magic == MAGIC_REQUESTS) {
        decode_request(in, lost_add_request(c));
        return;
    }
    c->evidence = (enum lost_evidence)get_u8(in);
    for (uint64_t left = get_u64(in); left > 0 && wire_ok(in); left--) {
        struct lost_erasure *e = lost_add_request(c);
        const uint8_t *commands;
        size_t len = 0;
        decode_request(in, e);
        e->request.versions = get_u64(in);
        commands = get_blob(in, UINT32_MAX, &len);
        buf_append(&e->receipt, commands, len);
    }
    for (uint64_t left = get_u64(in); left > 0 && wire_ok(in); left--) {
        struct lost_fact *fact = lost_add_fact(c);
        decode_id(in, &fact->id);
        fact->request = get_u64(in);
        fact->partition = get_u16(in);
        fact->reveals = get_u8(in) != 0;
    }
    for (uint64_t left = get_u64(in); left > 0 && wire_ok(in); left--) {
        decode_id(in, lost_add_kept(c));
    }
    sort_ids(c->facts, c->fact_count, sizeof *c->facts);
    sort_ids(c->kept, c->kept_count, sizeof *c->kept);
}

static char *path_of(const char *data)
{
    return mem_printf("%s/erase-again", data);
}

int lost_erasures_load(const char *data, struct lost_erasures *l,
                       struct err *err)
{
    char *path = path_of(data);
    struct buf file = {0};
    struct wire_reader in;
    int rc = fs_read(path, FILE_MAX, &file, err);
    size_t len = file.len >= 4 ? file.len - 4 : 0;
    uint32_t magic;

    wire_init(&in, file.data, len);
    magic = get_u32(&in);
    if ((magic != MAGIC && magic != MAGIC_REQUESTS) ||
        load_u32(file.data + len) != crc32c(0, file.data, len)) {
        wire_fail(&in);
    }
    while (wire_ok(&in) && in.left > 0) {
        decode_catalogue(&in, magic, lost_add_catalogue(l));
    }
    if (rc == 0 && !wire_ok(&in)) {
        rc = err_set(
            err, ERR_CORRUPT,
            "%s: this list of erasures to repeat is damaged: remove it, "
            "and restore again or request the erasures again",
            path);
    }
    buf_free(&file);
    free(path);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int lost_erasures_save(const char *data, const struct lost_erasures *l,
                       struct err *err)
{
    char *path = path_of(data);
    struct buf file = {0};
    int rc;

    put_u32(&file, MAGIC);
    for (size_t i = 0; i < l->count; i++) {
        encode_catalogue(&file, &l->items[i]);
    }
    put_u32(&file, crc32c(0, file.data, file.len));
    rc = l->count > 0 ? fs_write(path, file.data, file.len, 0600, err)
                      : fs_wipe(path, err);
    buf_free(&file);
    free(path);
    return rc;
}
