#include "cli/sealed/reseal_stream.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/sealed/armor.h"
#include "crypto/digest.h"
#include "crypto/seal/age.h"
#include "crypto/seal/seal.h"
#include "policy/object_facts.h"

#define STEP ((size_t)64 << 10)
/* The most output of each stage for one step of input. */
#define TEXT_MAX SEAL_OPEN_UPDATE_MAX(STEP)
#define SEALED_MAX AGE_UPDATE_MAX(TEXT_MAX)
#define AGAIN_MAX SEAL_OPEN_UPDATE_MAX(SEALED_MAX)
#define AGE_LAST_LINE 49 /* bytes of "\n--- MAC\n" */
#define MARKED_BYTES 128 /* of an age file; they include a random key */

_Static_assert(RESEAL_HEAD >= AGE_HEADER_MAX + AGE_NONCE && RESEAL_HEAD < CHUNK,
               "a head has the header and no chunk");

/* ---- keys ---- */

static int compare_recipients(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct seal_recipient));
}

bool reseal_keys_finish(struct reseal_keys *k)
{
    size_t given = k->count;

    qsort(k->to, given, sizeof *k->to, compare_recipients);
    k->count = k->held_count = 0;
    for (size_t i = 0; i < given; i++) {
        if (k->count == 0 ||
            compare_recipients(&k->to[k->count - 1], &k->to[i]) != 0) {
            k->to[k->count++] = k->to[i];
        }
    }
    for (size_t i = 0; i < k->count; i++) {
        for (size_t j = 0; j < k->all.count; j++) {
            if (memcmp(k->all.items[j].public_key, k->to[i].public_key,
                       PRIM_X25519) == 0) {
                k->held[k->held_count++] = &k->all.items[j];
                break;
            }
        }
    }
    return k->held_count > 0;
}

/* ---- looking at a head ---- */

static bool is_age(const struct buf *head)
{
    return age_is_file(head->data, head->len);
}

static int read_envelope(const struct buf *head, struct seal_head *start,
                         struct seal_header *header, struct err *err)
{
    int rc = seal_head_parse(head->data, head->len, start, err);

    return rc == 0 ? seal_header_parse(start->header, start->header_len, header,
                                       err)
                   : rc;
}

static int open_header(const struct seal_identity *identity,
                       const struct buf *head, struct err *err)
{
    struct seal_head start;
    struct seal_root root;
    int rc;

    if (is_age(head)) {
        struct age_reader *r = age_reader_new(identity, 1);
        uint8_t *text = mem_realloc(NULL, SEAL_OPEN_UPDATE_MAX(head->len));
        size_t len;
        rc = age_reader_update(r, head->data, head->len, text, &len, err);
        age_reader_free(r);
        free(text); /* a head gives none */
        return rc;
    }
    rc = seal_head_parse(head->data, head->len, &start, err);
    if (rc == 0) {
        rc = seal_open_root(identity, start.header, start.header_len, &root,
                            err);
    }
    mem_wipe(&root, sizeof root);
    return rc;
}

bool reseal_opens(const struct seal_identity *identity, const struct buf *head)
{
    return open_header(identity, head, nullptr) == 0;
}

bool reseal_mark(const struct reseal_keys *k, const struct buf *head,
                 char out[RESEAL_MARK_TEXT])
{
    struct digest d = {0};
    uint8_t sum[DIGEST_MAX];

    if (!is_age(head) || head->len < MARKED_BYTES) {
        return false;
    }
    digest_init(&d, DIGEST_SHA256);
    digest_update(&d, head->data, MARKED_BYTES);
    digest_update(&d, k->to, k->count * sizeof *k->to);
    digest_final(&d, sum);
    digest_free(&d);
    text_hex(sum, RESEAL_MARK_TEXT / 2, out);
    return true;
}

/* Without a mark, an age file shows only how many recipients it has. */
static bool age_has_recipients(const struct reseal_keys *k,
                               const struct buf *head, const char *mark)
{
    size_t last_line = AGE_OPENING(k->count) - AGE_NONCE - AGE_LAST_LINE;
    char expected[RESEAL_MARK_TEXT];

    if (head->len < AGE_OPENING(k->count) ||
        memcmp(head->data + last_line, "\n--- ", strlen("\n--- ")) != 0) {
        return false;
    }
    return k->held_count == k->count ||
           (mark != NULL && reseal_mark(k, head, expected) &&
            strcmp(mark, expected) == 0);
}

static bool has_recipients(const struct reseal_keys *k, const struct buf *head,
                           const char *mark)
{
    struct seal_header header;
    struct seal_head start;
    bool same;

    if (is_age(head)) {
        same = age_has_recipients(k, head, mark);
    } else {
        same = read_envelope(head, &start, &header, NULL) == 0 &&
               header.count == k->count;
        for (size_t i = 0; same && i < k->count; i++) {
            same = seal_header_names(&header, &k->to[i]);
        }
    }
    for (size_t i = 0; same && i < k->held_count; i++) {
        same = reseal_opens(k->held[i], head);
    }
    return same;
}

/* Of what is in neither format, only an age file in armor needs a key. */
static int look_for_armor(const struct reseal_keys *k, const struct buf *head,
                          enum reseal_need *out, struct err *err)
{
    struct armor armor = {0};
    struct buf decoded = {0};
    int rc = 0;

    (void)armor_update(&armor, head->data, head->len, &decoded, NULL);
    if (decoded.len == 0 || !is_age(&decoded)) {
        *out = RESEAL_NOT_SEALED;
    } else if (has_recipients(k, &decoded, NULL)) {
        *out = RESEAL_NOT_NEEDED;
    } else {
        rc = err_set(err, ERR_UNSUPPORTED,
                     "it is an age file in ASCII armor: open it with godwit "
                     "open --armor, and seal it anew");
    }
    buf_free(&decoded);
    return rc;
}

int reseal_look(const struct reseal_keys *k, const struct buf *head,
                const char *mark, enum reseal_need *out, struct err *err)
{
    int rc = ERR_DENIED;

    if (!is_age(head) && !seal_is_envelope(head->data, head->len)) {
        return look_for_armor(k, head, out, err);
    }
    if (has_recipients(k, head, mark)) {
        *out = RESEAL_NOT_NEEDED;
        return 0;
    }
    for (size_t i = 0; i < k->all.count && rc == ERR_DENIED; i++) {
        rc = open_header(&k->all.items[i], head, err);
    }
    if (rc == 0) {
        *out = RESEAL_NEEDED;
    }
    return rc == ERR_DENIED
               ? err_set(err, rc, "it is sealed to none of the identities")
               : rc;
}

void reseal_describe(const struct reseal_keys *k, const struct buf *head,
                     struct buf *out)
{
    if (is_age(head)) {
        buf_str(out, OBJECT_ENVELOPE_AGE);
        return;
    }
    for (size_t i = 0; i < k->count; i++) {
        char hex[2 * SEAL_RECIPIENT_ID + 1];
        uint8_t id[SEAL_RECIPIENT_ID];
        seal_recipient_id(&k->to[i], id);
        buf_printf(out, "%s%s", i > 0 ? "," : "", text_hex(id, sizeof id, hex));
    }
}

/* ---- the stream ---- */

/* Opens one of the two formats, and hashes the text. Unlike
 * cli/transfer/unseal.h, it leaves a zstd frame as it is. */
struct opening {
    struct seal_opener *envelope;
    struct age_reader *age;
    struct digest digest;
};

struct reseal_stream {
    struct opening old, check;
    struct seal_writer *envelope;
    struct age_writer *age;
    struct buf *to;
    uint8_t text[TEXT_MAX], sealed[SEALED_MAX], again[AGAIN_MAX];
};

static void opening_init(struct opening *o, bool age,
                         const struct seal_identity *identities, size_t count)
{
    o->age = age ? age_reader_new(identities, count) : NULL;
    o->envelope = age ? NULL : seal_opener_new(identities, count);
    digest_init(&o->digest, DIGEST_SHA256);
}

static void opening_free(struct opening *o)
{
    age_reader_free(o->age);
    seal_opener_free(o->envelope);
    digest_free(&o->digest);
}

/* @in is NULL at the end. */
static int opening_step(struct opening *o, const void *in, size_t len,
                        uint8_t *out, size_t *made, struct err *err)
{
    int rc;

    if (o->age != NULL) {
        rc = in != NULL ? age_reader_update(o->age, in, len, out, made, err)
                        : age_reader_final(o->age, out, made, err);
    } else {
        rc = in != NULL
                 ? seal_opener_update(o->envelope, in, len, out, made, err)
                 : seal_opener_final(o->envelope, out, made, err);
    }
    if (rc == 0) {
        digest_update(&o->digest, out, *made);
    }
    return rc;
}

/* Opens @len new bytes of @s->sealed again, or ends that if @last. */
static int check(struct reseal_stream *s, size_t len, bool last,
                 struct err *err)
{
    size_t made = 0;
    int rc = opening_step(&s->check, last ? NULL : s->sealed, len, s->again,
                          &made, err);

    mem_wipe(s->again, rc == 0 ? made : sizeof s->again);
    return rc == 0 ? 0 : err_wrap(err, rc, "the resealed bytes do not open");
}

static int give(struct reseal_stream *s, size_t len, struct err *err)
{
    buf_append(s->to, s->sealed, len);
    return len > 0 ? check(s, len, false, err) : 0;
}

/* Each object gets a segment of its own. */
static int begin_envelope(struct reseal_stream *s, const struct reseal_keys *k,
                          const struct buf *head, struct err *err)
{
    struct seal_segment *segment = NULL;
    struct seal_header header;
    struct seal_head start;
    struct seal_key key;
    int rc = read_envelope(head, &start, &header, err);

    if (rc == 0) {
        rc = seal_segment_new(k->to, k->count, header.algorithm, &segment, err);
    }
    if (rc == 0) {
        rc = seal_segment_next(segment, &key, err);
    }
    if (rc == 0) {
        size_t len;
        const uint8_t *bytes = seal_segment_header(segment, &len);
        len = seal_head_write(start.flags, key.link, bytes, len, s->sealed);
        s->envelope = seal_writer_new();
        seal_writer_init(s->envelope, &key, start.flags);
        rc = give(s, len, err);
    }
    seal_segment_free(segment);
    return rc;
}

int reseal_begin(const struct reseal_keys *k, const struct buf *head,
                 struct buf *to, struct reseal_stream **out, struct err *err)
{
    struct reseal_stream *s = mem_alloc(sizeof *s);
    int rc;

    s->to = to;
    opening_init(&s->old, is_age(head), k->all.items, k->all.count);
    opening_init(&s->check, is_age(head), k->held[0], 1);
    rc = is_age(head) ? age_writer_new(k->to, k->count, &s->age, err)
                      : begin_envelope(s, k, head, err);
    if (rc != 0) {
        reseal_free(s);
        return rc;
    }
    *out = s;
    return 0;
}

void reseal_free(struct reseal_stream *s)
{
    if (s != NULL) {
        opening_free(&s->old);
        opening_free(&s->check);
        seal_writer_free(s->envelope);
        age_writer_free(s->age);
        free(s);
    }
}

/* Takes at most STEP bytes. @in is NULL at the end. */
static int step(struct reseal_stream *s, const void *in, size_t len,
                struct err *err)
{
    size_t text = 0, made = 0;
    int rc = opening_step(&s->old, in, len, s->text, &text, err);

    if (rc == 0 && text > 0) {
        rc = s->age != NULL ? age_writer_update(s->age, s->text, text,
                                                s->sealed, &made, err)
                            : seal_writer_update(s->envelope, s->text, text,
                                                 s->sealed, &made, err);
    }
    mem_wipe(s->text, rc == 0 ? text : sizeof s->text);
    return rc == 0 ? give(s, made, err) : rc;
}

int reseal_update(struct reseal_stream *s, const void *p, size_t len,
                  struct err *err)
{
    int rc = 0;

    for (size_t at = 0; at < len && rc == 0; at += STEP) {
        rc = step(s, (const uint8_t *)p + at, len - at < STEP ? len - at : STEP,
                  err);
    }
    return rc;
}

int reseal_final(struct reseal_stream *s, struct err *err)
{
    uint8_t was[DIGEST_MAX], is[DIGEST_MAX];
    size_t len = 0;
    int rc = step(s, NULL, 0, err);

    if (rc != 0) {
        return rc;
    }
    if (s->age != NULL) {
        age_writer_final(s->age, s->sealed, &len);
    } else {
        seal_writer_final(s->envelope, s->sealed, &len);
    }
    rc = give(s, len, err);
    if (rc == 0) {
        rc = check(s, 0, true, err);
    }
    if (rc != 0) {
        return rc;
    }
    len = digest_final(&s->old.digest, was);
    digest_final(&s->check.digest, is);
    return memcmp(was, is, len) == 0
               ? 0
               : err_set(err, ERR_MISMATCH,
                         "the resealed bytes open to another text");
}
