/* godwit seal, godwit open: files that only their recipients read. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/special.h"
#include "base/files/whole_file.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"
#include "cli/sealed/armor.h"
#include "cli/transfer/squeeze.h"
#include "cli/transfer/unseal.h"
#include "crypto/seal/age.h"
#include "crypto/seal/seal.h"

#define STEP ((size_t)128 << 10)
#define SUFFIX ".sealed"
#define SUFFIX_AGE ".age"

struct seal_options {
    struct cli_options common; /* only json */
    struct config_list recipients;
    char *output;
    char *algorithm;
    bool age;
    bool compress;
};

static const struct config_row seal_table[] = {
    CLI_ROW(struct seal_options, "recipient", LIST, recipients, NULL, 0, 0,
            "AGE1...", "A public key that can open the file; -r for short."),
    CLI_ROW(struct seal_options, "output", STRING, output, NULL, 0, 0, "FILE",
            "The file to write. Default: the input file's name plus " SUFFIX
            " or " SUFFIX_AGE "."),
    CLI_ROW(struct seal_options, "algorithm", STRING, algorithm, "aes-256-gcm",
            0, 0, "NAME", "aes-256-gcm, or chacha20-poly1305."),
    CLI_ROW(struct seal_options, "age", BOOL, age, NULL, 0, 0, NULL,
            "Write a standard age file, which any age tool can decrypt."),
    CLI_ROW(struct seal_options, "compress", BOOL, compress, NULL, 0, 0, NULL,
            "Compress with zstd first; the sealed file's size then reveals "
            "something about the content."),
    CLI_ROW_JSON(struct seal_options),
    CLI_ROWS_END,
};

struct open_options {
    struct cli_options common; /* only json */
    struct config_list identity;
    char *output;
    bool armor, clobber;
};

static const struct config_row open_table[] = {
    CLI_ROW(
        struct open_options, "identity", LIST, identity, NULL, 0, 0, "FILE",
        "File with the identities to decrypt with, from godwit identity add."),
    CLI_ROW(struct open_options, "output", STRING, output, NULL, 0, 0, "FILE",
            "The file to write. Default: the input file's name without " SUFFIX
            " or " SUFFIX_AGE "."),
    CLI_ROW(struct open_options, "armor", BOOL, armor, NULL, 0, 0, NULL,
            "Read ASCII armor, which age -a writes."),
    CLI_ROW(struct open_options, "clobber", BOOL, clobber, NULL, 0, 0, NULL,
            "Replace an existing file that has other content."),
    CLI_ROW_JSON(struct open_options),
    CLI_ROWS_END,
};

/* ---- both ---- */

static int open_input(const char *path, int *fd, struct err *err)
{
    *fd = strcmp(path, "-") == 0 ? STDIN_FILENO
                                 : open(path, O_RDONLY | O_CLOEXEC);
    return *fd < 0 ? err_errno(err, "%s", path) : 0;
}

static int check_json(bool json, const char *to, struct err *err)
{
    return json && special_is_output(to)
               ? err_set(err, ERR_BAD_INPUT,
                         "--json: the bytes would go to standard output too; "
                         "give --output FILE")
               : 0;
}

/* A person is asked before a sealed file is replaced that @output does not
 * name. Sets *@unasked if nobody has named @to or agreed to it. */
static int check_output(bool json, const char *output, const char *to,
                        bool *unasked, struct err *err)
{
    bool asks = output == NULL && strcmp(to, "-") != 0 && !fs_lacks(to) &&
                cli_is_typed();

    *unasked = output == NULL && strcmp(to, "-") != 0 && !asks;
    if (asks && !cli_confirm("The output file exists. Replace it?")) {
        return err_set(err, ERR_EXISTS,
                       "%s: not replaced; name another file with --output", to);
    }
    return check_json(json, to, err);
}

/* Returns true if replacing @path would destroy bytes. */
static bool has_content(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_size > 0;
}

static char unfinished[PATH_MAX];

static void remove_unfinished(int number)
{
    unlink(unfinished);
    raise(number); /* Its default action is back. */
}

/* Nothing resumes the part file, so a signal must not leave it behind. */
static int open_output(const char *path, struct whole_file *out,
                       struct err *err)
{
    static const int signals[] = {SIGHUP, SIGINT, SIGTERM};
    const struct sigaction once = {.sa_handler = remove_unfinished,
                                   .sa_flags = (int)SA_RESETHAND};
    struct stat st;
    int rc = whole_file_open(path, out, err);

    if (rc != 0 || out->part == NULL) {
        return rc;
    }
    if (lstat(path, &st) == 0 && S_ISLNK(st.st_mode)) {
        warnings_print(
            "the output is a link; a file replaces it, and its target "
            "stays as it is");
    }
    snprintf(unfinished, sizeof unfinished, "%s", out->part);
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++) {
        struct sigaction now;
        if (sigaction(signals[i], NULL, &now) == 0 &&
            now.sa_handler == SIG_DFL) {
            sigaction(signals[i], &once, NULL);
        }
    }
    return 0;
}

/* Up to STEP bytes; 0 at the end. */
static int read_step(int fd, uint8_t *p, size_t *len, struct err *err)
{
    ssize_t n;

    do {
        n = read(fd, p, STEP);
    } while (n < 0 && errno == EINTR);
    if (n < 0) {
        return err_errno(err, "read");
    }
    *len = (size_t)n;
    return 0;
}

/* ---- seal ---- */

/* One of two writers. */
struct sealing {
    struct seal_writer *seal;
    struct age_writer *age;
    struct squeeze *pack; /* NULL: as it is */
    struct whole_file *to;
    size_t opening_len; /* head and header: owed before the body */
    uint8_t opening[SEAL_OPENING_MAX];
    uint8_t in[STEP];
    uint8_t out[AGE_UPDATE_MAX(STEP)];
};

_Static_assert(AGE_OPENING_MAX >= SEAL_SALT, "out is large enough for both");

static int algorithm_of(const char *name, enum prim_algorithm *out,
                        struct err *err)
{
    if (text_ieq(name, "aes-256-gcm")) {
        *out = PRIM_AES_256_GCM;
    } else if (text_ieq(name, "chacha20-poly1305")) {
        *out = PRIM_CHACHA20_POLY1305;
    } else {
        return err_set(
            err, ERR_BAD_INPUT,
            "--algorithm %s: expected aes-256-gcm or chacha20-poly1305", name);
    }
    return 0;
}

/* A segment of its own for each file: its link 0. */
static int begin_envelope(struct sealing *s, const struct seal_recipient *to,
                          size_t count, enum prim_algorithm algorithm,
                          uint8_t flags, struct err *err)
{
    struct seal_segment *segment;
    const uint8_t *header;
    struct seal_key key;
    size_t len = 0;
    int rc = seal_segment_new(to, count, algorithm, &segment, err);

    if (rc != 0) {
        return rc;
    }
    rc = seal_segment_next(segment, &key, err);
    if (rc == 0) {
        header = seal_segment_header(segment, &len);
        s->opening_len =
            seal_head_write(flags, key.link, header, len, s->opening);
        s->seal = seal_writer_new();
        seal_writer_init(s->seal, &key, flags);
    }
    seal_segment_free(segment);
    return rc;
}

static int begin(struct sealing *s, const struct seal_options *o,
                 struct err *err)
{
    struct seal_recipient to[SEAL_RECIPIENTS_MAX];
    enum prim_algorithm algorithm = PRIM_AES_256_GCM;
    int rc = unseal_read_recipients(&o->recipients, to, err);

    if (rc == 0) {
        rc = algorithm_of(o->algorithm, &algorithm, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (o->age && cli_is_given("algorithm") &&
        algorithm != PRIM_CHACHA20_POLY1305) {
        return err_set(err, ERR_BAD_INPUT,
                       "--algorithm: an age file always has chacha20-poly1305");
    }
    if (o->age && o->compress) {
        return err_set(err, ERR_BAD_INPUT,
                       "--age cannot be combined with --compress: age tools do "
                       "not decompress");
    }
    return o->age ? age_writer_new(to, o->recipients.count, &s->age, err)
                  : begin_envelope(s, to, o->recipients.count, algorithm,
                                   o->compress ? SEAL_FLAG_ZSTD : 0, err);
}

/* At most STEP bytes; a sink. */
static int seal_step(void *arg, const void *p, size_t len, struct err *err)
{
    struct sealing *s = arg;
    size_t made = 0;
    int rc = s->age != NULL
                 ? age_writer_update(s->age, p, len, s->out, &made, err)
                 : seal_writer_update(s->seal, p, len, s->out, &made, err);

    return rc == 0 ? whole_file_write(s->to, s->out, made, err) : rc;
}

static int seal_bytes(struct sealing *s, int in, struct err *err)
{
    size_t len = 0, made = 0;
    int rc = whole_file_write(s->to, s->opening, s->opening_len, err);

    while (rc == 0 && (rc = read_step(in, s->in, &len, err)) == 0 && len > 0) {
        rc = s->pack != NULL ? squeeze_update(s->pack, s->in, len, err)
                             : seal_step(s, s->in, len, err);
    }
    if (rc == 0 && s->pack != NULL) {
        rc = squeeze_final(s->pack, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (s->age != NULL) {
        age_writer_final(s->age, s->out, &made);
    } else {
        seal_writer_final(s->seal, s->out, &made);
    }
    return whole_file_write(s->to, s->out, made, err);
}

/* Whatever is sealed to an identity would be lost with it. */
static int check_no_identity(const char *to, struct err *err)
{
    struct unseal_identities there;
    int rc;

    if (strcmp(to, "-") == 0 || special_is(to)) {
        return 0;
    }
    rc = unseal_read_identities(to, &there, err);
    if (rc == ERR_IO) {
        return err_wrap(err, rc, "not replaced: it may be an identity file");
    }
    if (rc != 0) {
        return 0;
    }
    unseal_identities_free(&there);
    return err_set(err, ERR_DENIED, "%s: not replaced: it is an identity file",
                   to);
}

static int act_seal(void *options, int rest, char **argv, struct err *err)
{
    const struct seal_options *o = options;
    const char *path = argv[rest];
    struct sealing *s = mem_alloc(sizeof *s);
    char *to = o->output != NULL ? mem_strdup(o->output)
               : strcmp(path, "-") == 0
                   ? mem_strdup("-")
                   : mem_printf("%s%s", path, o->age ? SUFFIX_AGE : SUFFIX);
    struct whole_file out;
    bool unasked;
    int rc = check_output(o->common.json, o->output, to, &unasked, err);
    bool replaces = unasked && has_content(to);
    int in = -1;

    rc = rc == 0 ? begin(s, o, err) : rc;
    rc = rc == 0 ? check_no_identity(to, err) : rc;
    if (rc == 0) {
        rc = open_input(path, &in, err);
    }
    if (rc == 0) {
        rc = open_output(to, &out, err);
        if (rc == 0) {
            s->to = &out;
            s->pack = o->compress ? squeeze_new(false, seal_step, s) : NULL;
            rc = whole_file_end(&out, seal_bytes(s, in, err), err);
        }
        close(in);
    }
    /* Scripts seal again after each edit, and the old file cannot be compared
     * without an identity. */
    if (rc == 0 && replaces) {
        warnings_print("the output file existed, and was replaced");
    }
    if (rc == 0) {
        result_texts(o->common.json, STRINGS("input", path, "file", to));
    }
    seal_writer_free(s->seal);
    age_writer_free(s->age);
    squeeze_free(s->pack);
    mem_wipe(s, sizeof *s);
    free(s);
    free(to);
    return rc;
}

/* ---- open ---- */

static int open_bytes(struct unseal *u, int in, bool armored, struct err *err)
{
    uint8_t *p = mem_realloc(NULL, STEP);
    struct armor armor = {0};
    struct buf decoded = {0};
    size_t len = 0;
    int rc = 0;

    while (rc == 0 && (rc = read_step(in, p, &len, err)) == 0 && len > 0) {
        buf_clear(&decoded);
        rc = armored ? armor_update(&armor, p, len, &decoded, err)
                     : unseal_update(u, p, len, err);
        if (rc == 0 && decoded.len > 0) {
            rc = unseal_update(u, decoded.data, decoded.len, err);
        }
    }
    buf_free(&decoded);
    free(p);
    rc = rc == 0 && armored ? armor_final(&armor, err) : rc;
    return rc == 0 ? unseal_final(u, err) : rc;
}

static bool ends_in(const char *s, const char *end)
{
    size_t a = strlen(s), b = strlen(end);

    return a > b && strcmp(s + a - b, end) == 0;
}

/* The name of what is opened; NULL when @path does not tell. */
static char *opened_name(const struct open_options *o, const char *path)
{
    const char *suffix = ends_in(path, SUFFIX)       ? SUFFIX
                         : ends_in(path, SUFFIX_AGE) ? SUFFIX_AGE
                                                     : NULL;

    if (o->output != NULL) {
        return mem_strdup(o->output);
    }
    if (strcmp(path, "-") == 0) {
        return mem_strdup("-");
    }
    return suffix != NULL ? mem_strndup(path, strlen(path) - strlen(suffix))
                          : NULL;
}

/* Returns false also if a file cannot be read. */
static bool have_same_bytes(int a, int b)
{
    uint8_t *p = mem_realloc(NULL, 2 * STEP);
    off_t at = 0;
    ssize_t n;
    bool same;

    do {
        n = pread(a, p, STEP, at);
        same = n >= 0 && pread(b, p + STEP, STEP, at) == n &&
               memcmp(p, p + STEP, (size_t)n) == 0;
        at += n;
    } while (same && n > 0);
    mem_wipe(p, 2 * STEP);
    free(p);
    return same;
}

/* A file that differs may have edits that exist nowhere else. One that cannot
 * be read may too. */
static bool would_lose_content(const struct whole_file *out)
{
    bool same;
    int old;

    if (out->part == NULL || !has_content(out->path)) {
        return false;
    }
    old = open(out->path, O_RDONLY | O_CLOEXEC);
    if (old < 0) {
        return true;
    }
    same = have_same_bytes(old, out->fd);
    close(old);
    return !same;
}

static int check_replaced(const struct open_options *o, struct whole_file *out,
                          struct err *err)
{
    if (o->clobber) {
        return 0;
    }
    /* This also keeps a file that appears meanwhile, or cannot be examined. */
    out->only_new = lstat(out->path, &(struct stat){}) != 0;
    if (would_lose_content(out)) {
        return err_set(err, ERR_EXISTS,
                       "%s: not replaced, because it has other content; "
                       "--clobber replaces it",
                       out->path);
    }
    return 0;
}

static int open_file(const struct open_options *o,
                     const struct unseal_identities *identities,
                     const char *path, const char *to, struct err *err)
{
    struct whole_file out;
    struct unseal *u;
    int in;
    int rc = open_input(path, &in, err);

    if (rc != 0) {
        return rc;
    }
    rc = open_output(to, &out, err);
    if (rc == 0) {
        u = unseal_new(identities, whole_file_write, &out);
        rc = open_bytes(u, in, o->armor, err);
        unseal_free(u);
        if (rc != 0) {
            err_wrap(err, rc, "%s", path);
        } else {
            rc = check_replaced(o, &out, err);
        }
        rc = whole_file_end(&out, rc, err);
    }
    close(in);
    return rc;
}

static int act_open(void *options, int rest, char **argv, struct err *err)
{
    const struct open_options *o = options;
    struct unseal_identities identities = {NULL, 0};
    char *to = opened_name(o, argv[rest]);
    int rc;

    if (o->identity.count == 0) {
        rc = err_set(err, ERR_BAD_INPUT, "--identity FILE is required");
    } else if (to == NULL) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s does not end in " SUFFIX " or " SUFFIX_AGE
                     ": give --output FILE",
                     argv[rest]);
    } else if ((rc = check_json(o->common.json, to, err)) == 0 &&
               (rc = unseal_check_target_of_all(&o->identity, to, err)) == 0) {
        rc = unseal_read_identity_files(&o->identity, &identities, err);
    }
    if (rc == 0) {
        rc = open_file(o, &identities, argv[rest], to, err);
    }
    if (rc == 0) {
        result_texts(o->common.json, STRINGS("input", argv[rest], "file", to));
    }
    unseal_identities_free(&identities);
    free(to);
    return rc;
}

const struct cli_command cli_seal = {
    "seal",
    "-r AGE1... [options] FILE",
    "seal a file so that only its recipients can open it",
    "Encrypt FILE ('-' is standard input) to recipients created by godwit "
    "identity or age-keygen. The sealed file can be stored anywhere: it "
    "reveals only its length and its recipients' ids. docs/internals/SEAL.md "
    "describes the format; with --age it is a standard age file.",
    seal_table,
    CLI_ACT(act_seal, struct seal_options, 1, 1),
};

const struct cli_command cli_open_command = {
    "open",
    "--identity FILE [options] FILE",
    "open a sealed file",
    "Decrypt a file that was sealed by godwit seal, by a device or by age ('-' "
    "is standard input). It replaces a file that has other content only "
    "with --clobber. The output file appears only when it is authentic and "
    "complete. Bytes written to standard output are authentic, but complete "
    "only if the command succeeds. A new file's mode follows the umask.",
    open_table,
    CLI_ACT(act_open, struct open_options, 1, 1),
};
