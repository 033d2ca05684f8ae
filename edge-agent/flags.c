#include "edge-agent/flags.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/stored_text.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/names.h"
#include "edge-agent/agent.h"

#define TOKEN_MAX 256
#define TOKEN_MIN 16

static int read_settings(struct agent_config *c, const char *path,
                         struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};
    int code = stored_text_read(path, CONFIG_FILE_MAX, &text, err);

    if (code != 0) {
        return code;
    }
    return config_text(agent_table, c, CONFIG_REPEAT_WARNS, path,
                       (char *)text.data, err);
}

/* A flag adds to the recipients of the file, but looks as if it replaced them.
 * Either guess could be wrong: a withdrawn key would go on opening objects, or
 * an owner would be locked out. */
static int validate_recipients(const struct config_list *of_flags,
                               const struct config_list *of_file,
                               struct err *err)
{
    for (size_t i = 0; of_flags->count > 0 && i < of_file->count; i++) {
        if (!names_include(of_flags->items, of_flags->count,
                           of_file->items[i])) {
            return err_set(err, ERR_BAD_INPUT,
                           "--recipient leaves out a recipient of the file of "
                           "--config; name the recipients in one place");
        }
    }
    return 0;
}

/* Flags win over the file that one of them names, so they are read twice. */
int flags_read(struct agent_config *c, int argc, char **argv, int *rest,
               struct err *err)
{
    static constexpr uint8_t UNSET = 2; /* neither false nor true */
    char **copy = mem_dup(argv, (size_t)(argc + 1) * sizeof argv[0]);
    struct agent_config first = {0};
    int code;

    config_init(agent_table, &first);
    config_init(agent_table, c);
    c->watch_leave_byte = UNSET;
    code = config_args_with(agent_table, &first, CONFIG_REPEAT_PASSES, argc,
                            copy, rest, err);
    free(copy);
    if (code == 0 && first.config != NULL && *first.config != '\0') {
        code = read_settings(c, first.config, err);
    }
    if (code == 0) {
        code = validate_recipients(&first.recipient, &c->recipient, err);
    }
    config_free(agent_table, &first);
    if (code == 0) {
        code = config_args_with(agent_table, c, CONFIG_REPEAT_WARNS, argc, argv,
                                rest, err);
    }
    c->watch_leave_is_stated = c->watch_leave_byte != UNSET;
    c->watch_leave = c->watch_leave_byte == true;
    return code;
}

int flags_when_full(const char *text, enum spool_full *out, struct err *err)
{
    static const char *const names[] = {[SPOOL_REFUSE] = "refuse",
                                        [SPOOL_OLDEST] = "oldest",
                                        [SPOOL_LOWEST] = "class",
                                        NULL};

    if (!names_have(names, text)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--when-full \"%s\": must be refuse, oldest or class",
                       text);
    }
    *out = (enum spool_full)names_find(names, text);
    return 0;
}

/* By mbedtls ChaCha20 is the faster one even where the processor has AES. */
int flags_cipher(const char *text, enum prim_algorithm *out, struct err *err)
{
    if (strcmp(text, "aes") == 0) {
        *out = PRIM_AES_256_GCM;
    } else if (strcmp(text, "chacha") == 0 || strcmp(text, "auto") == 0) {
        *out = PRIM_CHACHA20_POLY1305;
    } else {
        return err_set(err, ERR_BAD_INPUT,
                       "--cipher \"%s\": must be aes, chacha or auto", text);
    }
    return 0;
}

/* "cluster" is what the settings say when the cluster opens what it gets: it
 * unfolds nothing. */
static int parse_format(const struct agent_config *c, struct intake_options *o,
                        struct err *err)
{
    o->age = strcmp(c->format, "age") == 0;
    o->no_zstd = o->age || strcmp(c->format, "cluster") == 0;
    if (!o->no_zstd && strcmp(c->format, "godwit") != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "--format \"%s\": must be godwit or age", c->format);
    }
    if (c->zstd && o->no_zstd) {
        return err_set(err, ERR_BAD_INPUT, "--zstd requires --format godwit");
    }
    if (o->age && c->local_read) {
        return err_set(err, ERR_BAD_INPUT,
                       "--local-read requires --format godwit");
    }
    return 0;
}

int flags_intake(const struct agent_config *c, bool names,
                 struct seal_recipient *recipients, struct intake_options *out,
                 struct err *err)
{
    struct intake_options o = {
        .names = names,
        .recipients = recipients,
        .recipient_count = c->recipient.count,
        .local_read = c->local_read,
        .max_bytes = c->max_bytes,
        .max_objects = c->max_objects,
        .stores_repeats = c->s3_endpoint != NULL,
    };
    int code = flags_when_full(c->when_full, &o.when_full, err);

    if (code == 0) {
        code = flags_cipher(c->cipher, &o.algorithm, err);
    }
    if (code == 0) {
        code = parse_format(c, &o, err);
    }
    if (code == 0 && (c->recipient.count == 0 ||
                      c->recipient.count > INTAKE_RECIPIENTS_MAX)) {
        code = err_set(err, ERR_BAD_INPUT,
                       "--recipient: give 1 to %d public keys (godwit identity "
                       "add makes one), or enrol the device",
                       INTAKE_RECIPIENTS_MAX);
    }
    for (size_t i = 0; code == 0 && i < c->recipient.count; i++) {
        code = seal_recipient_parse(c->recipient.items[i], &recipients[i], err);
        if (code != 0) {
            return err_wrap(err, code, "--recipient");
        }
    }
    *out = o;
    return code;
}

int flags_token(const char *path, char **out, struct err *err)
{
    [[gnu::cleanup(buf_wipe)]] struct buf text = {};
    const char *token;
    int code;

    if (path == NULL) {
        return 0;
    }
    code = stored_text_read(path, TOKEN_MAX, &text, err);
    if (code != 0) {
        return code;
    }
    token = text_file_trim_line((char *)text.data);
    if (strlen(token) < TOKEN_MIN) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: the token must have at least %d bytes", path,
                       TOKEN_MIN);
    }
    *out = mem_strdup(token);
    return 0;
}
