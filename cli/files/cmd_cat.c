/* godwit cat: objects to standard output. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/transfer/names_key.h"
#include "cli/transfer/objects.h"
#include "cli/transfer/unseal.h"
#include "client/s3_client.h"
#include "crypto/base64.h"
#include "crypto/seal/seal_name.h"

struct options {
    struct cli_options common;
    uint64_t offset;
    uint64_t length;
    char *version;
    bool raw;
    struct config_list identity;
    char *names;
    struct seal_names names_key;
    struct unseal_identities identities; /* of the file; none: as stored */
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "offset", SIZE, offset, NULL, 0, 0, "BYTES",
            "Begin at this byte."),
    CLI_ROW(struct options, "length", SIZE, length, NULL, 0, 0, "BYTES",
            "Number of bytes to write; 0 means to the end."),
    CLI_TEXT("version-id", version, "ID",
             "Write this version of a single object."),
    CLI_LIST("identity", identity, "FILE",
             "Open sealed objects with the identities in FILE."),
    CLI_FLAG("raw", raw, "Write sealed objects as they are stored."),
    CLI_TEXT("names", names, "FILE",
             "Read objects whose names are sealed (encrypted). Give the names "
             "in plain text; the command seals them with the first identity "
             "(private key) in FILE to find the objects."),
    CLI_ROW_JSON_AS(
        struct options,
        "Print one line of JSON for each object, with its bytes in base64."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static int to_stdout(void *arg, const void *p, size_t len, struct err *err)
{
    (void)arg;
    return fs_write_all(STDOUT_FILENO, p, len) == 0
               ? 0
               : err_errno(err, "could not write to standard output");
}

static int to_unseal(void *arg, const void *p, size_t len, struct err *err)
{
    return unseal_update(arg, p, len, err);
}

[[nodiscard]] static int refuse_sealed(const struct buf *first, struct err *err)
{
    if (unseal_is_sealed(first->data, first->len)) {
        return err_set(err, ERR_DENIED,
                       "the object is sealed; --identity FILE opens it, and "
                       "--raw writes its ciphertext");
    }
    return 0;
}

/* It holds the first bytes back until they show that the object is plain. */
struct sniffer {
    const struct s3_get *to;
    struct buf first;
    bool is_plain;
};

[[nodiscard]] static int pass_first(struct sniffer *s, struct err *err)
{
    if (refuse_sealed(&s->first, err) != 0) {
        return ERR_DENIED;
    }
    s->is_plain = true;
    return s->first.len > 0
               ? s->to->sink(s->to->arg, s->first.data, s->first.len, err)
               : 0;
}

static int to_sniffer(void *arg, const void *p, size_t len, struct err *err)
{
    struct sniffer *s = arg;

    if (s->is_plain) {
        return s->to->sink(s->to->arg, p, len, err);
    }
    buf_append(&s->first, p, len);
    return s->first.len >= UNSEAL_SNIFF ? pass_first(s, err) : 0;
}

[[nodiscard]] static int get_plain(struct s3_client *c, const struct s3_get *g,
                                   struct err *err)
{
    struct sniffer s = {.to = g};
    struct s3_get sniffed = *g;
    int rc;

    CHECK(g->offset == 0); /* only the start tells */
    sniffed.sink = to_sniffer;
    sniffed.arg = &s;
    rc = s3_client_get_object(c, &sniffed, err);
    if (rc == 0 && !s.is_plain) {
        rc = pass_first(&s, err);
    }
    buf_free(&s.first);
    return rc;
}

/* This is for a range that leaves out some of the first bytes. */
[[nodiscard]] static int get_plain_range(struct s3_client *c,
                                         const struct s3_get *g,
                                         struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf first = {};
    const struct s3_get start = {.bucket = g->bucket,
                                 .key = g->key,
                                 .version = g->version,
                                 .length = UNSEAL_SNIFF,
                                 .into = &first};
    int rc = s3_client_get_object(c, &start, err);

    if (rc != 0) {
        return rc;
    }
    return refuse_sealed(&first, err) != 0 ? ERR_DENIED
                                           : s3_client_get_object(c, g, err);
}

static int get(const struct options *o, struct s3_client *c, struct s3_get *g,
               struct err *err)
{
    bool has_start =
        o->offset == 0 && (o->length == 0 || o->length >= UNSEAL_SNIFF);
    int rc;

    if (o->identity.count == 0) {
        rc = o->raw      ? s3_client_get_object(c, g, err)
             : has_start ? get_plain(c, g, err)
                         : get_plain_range(c, g, err);
        /* An empty object satisfies no range, but is only shorter than asked.
         */
        return rc == ERR_RANGE && o->offset == 0 ? 0 : rc;
    }
    g->arg = unseal_new(&o->identities, g->sink, g->arg);
    g->sink = to_unseal;
    rc = s3_client_get_object(c, g, err);
    if (rc == 0) {
        rc = unseal_final(g->arg, err);
    }
    unseal_free(g->arg);
    return rc;
}

struct encoder {
    struct buf text; /* not yet written */
    struct buf held; /* the last bytes, which do not fill a group of three */
};

/* Writes the text so far, the first @len held bytes, and @end. */
static int encode(struct encoder *e, size_t len, const char *end,
                  struct err *err)
{
    char *digits = mem_alloc(len / 3 * 4 + 5);
    int rc;

    buf_str(&e->text, base64_write(e->held.data, len, digits));
    buf_str(&e->text, end);
    rc = to_stdout(NULL, e->text.data, e->text.len, err);
    buf_clear(&e->text);
    e->held.len -= len;
    memmove(e->held.data, e->held.data + len, e->held.len);
    free(digits);
    return rc;
}

static int to_base64(void *arg, const void *p, size_t len, struct err *err)
{
    struct encoder *e = arg;

    buf_append(&e->held, p, len);
    return encode(e, e->held.len / 3 * 3, "", err);
}

/* After a failure the line stays unfinished, so that no parser accepts it. */
static int get_as_json(const struct options *o, struct s3_client *c,
                       struct s3_get g, const char *key, struct err *err)
{
    struct encoder e = {{0}, {0}};
    struct json_writer w = json_write_start(&e.text);
    int rc;

    cli_write_texts(&w, STRINGS("bucket", g.bucket, "key", key));
    buf_char(json_write_value(&w, "base64"), '"');
    buf_reserve(&e.held, 3);
    g.sink = to_base64;
    g.arg = &e;
    rc = get(o, c, &g, err);
    rc = rc == 0 ? encode(&e, e.held.len, "\"}\n", err) : rc;
    buf_free(&e.text);
    buf_free(&e.held);
    return rc;
}

static int cat(const struct options *o, struct s3_client *c, const char *name,
               struct err *err)
{
    struct cli_target t;
    char *sealed = NULL;
    struct s3_get g = {.version = o->version,
                       .offset = o->offset,
                       .length = o->length,
                       .sink = to_stdout};
    int rc = cli_object(name, false, &t, err);

    if (rc != 0) {
        return rc;
    }
    if (o->names != NULL) {
        rc = unseal_name(&o->names_key, t.key, &sealed, err);
    }
    g.bucket = t.bucket;
    g.key = sealed != NULL ? sealed : t.key;
    if (rc == 0) {
        rc = o->common.json ? get_as_json(o, c, g, t.key, err)
                            : get(o, c, &g, err);
    }
    free(sealed);
    if (rc == ERR_NO_KEY && o->names != NULL) {
        names_key_explain(c, t.bucket, &o->names_key, err);
    }
    if (rc == ERR_RANGE) {
        err_wrap(err, rc, "the object has no byte at offset %llu",
                 (unsigned long long)o->offset);
    }
    if (rc != 0) {
        err_wrap(err, rc, "%s", name);
    }
    cli_target_free(&t);
    return rc;
}

static int read_identities(struct options *o, struct err *err)
{
    int rc =
        o->names == NULL ? 0 : unseal_read_names(o->names, &o->names_key, err);

    if (rc != 0 || o->identity.count == 0) {
        return rc;
    }
    if (o->raw) {
        return err_set(err, ERR_BAD_INPUT,
                       "--raw and --identity exclude each other");
    }
    if (o->offset > 0 || o->length > 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "--offset and --length refer to the stored bytes, and "
                       "cannot be combined with --identity");
    }
    return unseal_read_identity_files(&o->identity, &o->identities, err);
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    struct s3_client *c = NULL;
    int rc = objects_check_version(o->version, rest == 1, err);

    rc = rc != 0 ? rc : read_identities(o, err);
    rc = rc != 0 ? rc : cli_open(&o->common, &c, err);
    for (int i = 1; i <= rest && rc == 0; i++) {
        rc = cat(o, c, argv[i], err);
    }
    s3_client_free(c);
    unseal_identities_free(&o->identities);
    mem_wipe(&o->names_key, sizeof o->names_key);
    return rc;
}

const struct cli_command cli_cat = {
    "cat",
    "[options] s3://BUCKET/KEY ...",
    "write objects to standard output",
    "Write objects to standard output, one after the other. A whole object is "
    "checked against its stored checksum; if it does not match, the command "
    "fails after the last byte. With --identity, each object is decrypted, so "
    "it must have been sealed by Godwit or age. Without it, a sealed object is "
    "refused, unless you give --raw.",
    table,
    CLI_ACT(act, struct options, 1, 1000000),
};
