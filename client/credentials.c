#include "client/credentials.h"

#include <ini.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/text.h"

#define BASE64_DIGITS \
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/="

void credentials_free(struct credentials *c)
{
    if (c->secret_key != NULL) {
        mem_wipe(c->secret_key, strlen(c->secret_key));
    }
    free(c->access_key);
    free(c->secret_key);
    free(c->session_token);
    free(c->region);
    free(c->endpoint);
    free(c->ca_file);
    free(c->pinned_key);
    free(c->services);
    free(c->source);
    memset(c, 0, sizeof *c);
}

/* ---- values ---- */

/* No key has a blank, so a '#' or ';' behind one begins a comment. */
static size_t until_comment(const char *s, size_t len)
{
    for (size_t i = 1; i < len; i++) {
        if ((s[i] == '#' || s[i] == ';') && strchr(" \t", s[i - 1]) != NULL) {
            return i;
        }
    }
    return len;
}

static bool is_key(const char *s, size_t len, const char *key)
{
    return len == strlen(key) && strncasecmp(s, key, len) == 0;
}

/* Returns the member of @c that the key names, or NULL. */
static char **field_of(struct credentials *c, const char *key, size_t len)
{
    const struct {
        const char *key;
        char **field;
    } fields[] = {
        {"aws_access_key_id", &c->access_key},
        {"aws_secret_access_key", &c->secret_key},
        {"aws_session_token", &c->session_token},
        {"region", &c->region},
        {"endpoint_url", &c->endpoint},
        {"ca_bundle", &c->ca_file},
        {"pinned_key", &c->pinned_key},
        {"services", &c->services},
    };

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        if (is_key(key, len, fields[i].key)) {
            return fields[i].field;
        }
    }
    return nullptr;
}

/* Other keys than ours are ignored, and an empty value is as none. */
static void take_pair(struct credentials *c, const char *key, const char *value)
{
    size_t key_len = strlen(key), len = strlen(value);
    char **field;

    key = text_file_trim(key, &key_len);
    field = field_of(c, key, key_len);
    value = text_file_trim(value, &len);
    if (field != &c->ca_file) { /* the name of a file may have anything */
        len = until_comment(value, len);
        value = text_file_trim(value, &len);
    }
    if (is_key(key, key_len, "ignore_configured_endpoint_urls")) {
        c->ignores_endpoints = is_key(value, len, "true");
    } else if (field != nullptr) {
        if (*field != nullptr) {
            mem_wipe(*field, strlen(*field));
            free(*field);
        }
        *field = len > 0 ? mem_strndup(value, len) : nullptr;
    }
}

/* Returns the length of the straight or curly quote at @s, or 0. */
static size_t quote_len(const char *s)
{
    if (s != nullptr && text_starts(s, "\xe2\x80")) {
        return ((unsigned char)s[2] & 0xf8) == 0x98 ? 3 : 0;
    }
    return s != nullptr && (*s == '"' || *s == '\'');
}

/* Quotes may be a part of a secret that a person chose, but not of a generated
 * one, which has 40 digits of base64. */
static bool has_quotes(const struct credentials *c)
{
    size_t n = quote_len(c->secret_key);

    return quote_len(c->access_key) || quote_len(c->session_token) ||
           quote_len(c->region) || quote_len(c->endpoint) ||
           quote_len(c->ca_file) ||
           (n > 0 && strlen(c->secret_key) == 40 + 2 * n &&
            strspn(c->secret_key + n, BASE64_DIGITS) == 40 &&
            quote_len(c->secret_key + n + 40) == n);
}

/* ---- lines ---- */

struct reading {
    const char *rest, *end; /* of the text */
    const char *profile;
    struct credentials *out;
    size_t line_len, indent; /* of the line that inih has */
    bool inside, found;      /* the profile's section */
    /* A key without a value (as s3) has settings of its own below it: those
     * that are indented more. SIZE_MAX: there is no such key. */
    size_t above;
    bool for_s3; /* that key is s3, in a section of services */
};

/* "[profile name]" is how ~/.aws/config writes "[name]". */
static bool names_section(const char *s, size_t len, const char *profile)
{
    s = text_file_trim(s, &len);
    if (len > 8 && strncmp(s, "profile ", 8) == 0) {
        s += 8;
        len -= 8;
        s = text_file_trim(s, &len);
    }
    return len == strlen(profile) && memcmp(s, profile, len) == 0;
}

/* Gives inih the next line. It also notes what inih does not tell: the indent,
 * and a section's whole name, which inih cuts to 49 bytes. */
static char *next_line(char *line, int room, void *arg)
{
    struct reading *r = arg;
    const char *begin = r->rest, *stop, *text;

    mem_wipe(line, r->line_len);
    if (begin == r->end) {
        return nullptr;
    }
    stop = memchr(begin, '\n', (size_t)(r->end - begin));
    r->rest = stop != nullptr ? stop + 1 : r->end;
    r->line_len = (size_t)(r->rest - begin);
    text = text_file_trim(begin, &r->line_len);
    r->indent = (size_t)(text - begin);
    CHECK(r->line_len < (size_t)room);
    memcpy(line, text, r->line_len);
    line[r->line_len] = '\0';
    if (*line == '[') {
        r->inside = names_section(line + 1, strcspn(line + 1, "]"), r->profile);
        r->found = r->found || r->inside;
        r->above = SIZE_MAX;
    }
    return line;
}

static int on_pair(void *arg, const char *, const char *key, const char *value)
{
    struct reading *r = arg;

    if (r->indent <= r->above) {
        r->above = *value == '\0' ? r->indent : SIZE_MAX;
        r->for_s3 = text_starts(r->profile, "services ") && text_ieq(key, "s3");
    }
    if (r->inside && (r->indent <= r->above || r->for_s3)) {
        take_pair(r->out, key, value);
    }
    return 1;
}

/* A session token is longer than inih's usual line, and a secret may begin like
 * a comment. */
static void set_up_inih(void)
{
    ini_use_stack = false;
    ini_max_line = ini_initial_alloc = CREDENTIALS_FILE_MAX + 3;
    ini_allow_inline_comments = false;
}

/* Adds a section's values to @c. Returns ERR_NOT_FOUND if there is no such
 * section. */
static int take_section(const char *text, size_t len, const char *profile,
                        struct credentials *c, struct err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct reading r = {.rest = text,
                        .end = text + len,
                        .profile = profile,
                        .out = c,
                        .above = SIZE_MAX};
    int bad_line;

    if (len > CREDENTIALS_FILE_MAX) {
        return err_set(err, ERR_BAD_INPUT, "larger than %zu bytes",
                       CREDENTIALS_FILE_MAX);
    }
    pthread_once(&once, set_up_inih);
    bad_line = ini_parse_stream(next_line, &r, on_pair, &r);
    CHECK(bad_line >= 0); /* or memory has run out */
    if (bad_line > 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "line %d: expected a [section] or \"key = value\"",
                       bad_line);
    }
    if (!r.found) {
        return err_set(err, ERR_NOT_FOUND, "has no section [%s]", profile);
    }
    if (has_quotes(c)) {
        return err_set(err, ERR_BAD_INPUT,
                       "section [%s] has a value in quotes; remove them",
                       profile);
    }
    return 0;
}

int credentials_parse(const char *text, size_t len, const char *profile,
                      struct credentials *out, struct err *err)
{
    struct credentials c = {0};
    int rc = take_section(text, len, profile, &c, err);

    if (rc == 0 && (c.access_key == NULL || c.secret_key == NULL)) {
        rc = err_set(err, ERR_BAD_INPUT, "section [%s] has no %s", profile,
                     c.access_key == NULL ? "aws_access_key_id"
                                          : "aws_secret_access_key");
    }
    if (rc != 0) {
        credentials_free(&c);
        return rc;
    }
    *out = c;
    return 0;
}

/* A variable that is set and not empty. */
static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && *value != '\0' ? value : NULL;
}

int credentials_of_variables(const char *access_name, const char *secret_name,
                             struct credentials *out, struct err *err)
{
    const char *access = variable(access_name);
    const char *secret = variable(secret_name);

    if (access == NULL && secret == NULL) {
        return ERR_NOT_FOUND;
    }
    if (access == NULL || secret == NULL) {
        return err_set(err, ERR_BAD_INPUT, "%s is set, but %s is not",
                       access != NULL ? access_name : secret_name,
                       access != NULL ? secret_name : access_name);
    }
    out->access_key = mem_strdup(access);
    out->secret_key = mem_strdup(secret);
    out->source = mem_strdup(access_name);
    return 0;
}

static int from_file(const char *path, const char *profile,
                     struct credentials *out, struct err *err)
{
    struct buf text = {0};
    int rc = text_file_read(path, CREDENTIALS_FILE_MAX, &text, err);

    if (rc == 0) {
        rc = credentials_parse((char *)text.data, text.len, profile, out, err);
        if (rc != 0) {
            err_wrap(err, rc, "%s", path);
        } else {
            out->source = mem_printf("%s [%s]", path, profile);
        }
    }
    buf_wipe(&text);
    return rc;
}

/* Returns the file that the variable @name gives, or else ~/.aws/@file; free().
 */
static char *aws_file(const char *name, const char *file)
{
    const char *path = variable(name);
    const char *home = variable("HOME");

    if (path != NULL) {
        return home != NULL && text_starts(path, "~/")
                   ? mem_printf("%s%s", home, path + 1)
                   : mem_strdup(path);
    }
    return home != NULL ? mem_printf("%s/.aws/%s", home, file) : NULL;
}

static char *shared_file(void)
{
    return aws_file("AWS_SHARED_CREDENTIALS_FILE", "credentials");
}

/* Like take_section, but a missing file or section is no error. */
static int add_settings(const char *path, const char *section,
                        struct credentials *c, struct err *err)
{
    struct buf text = {0};
    int rc = path != NULL
                 ? text_file_read(path, CREDENTIALS_FILE_MAX, &text, err)
                 : ERR_NOT_FOUND;

    if (rc == 0) {
        rc = take_section((char *)text.data, text.len, section, c, err);
        rc = rc != 0 ? err_wrap(err, rc, "%s", path) : 0;
    }
    buf_wipe(&text);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int credentials_settings(const char *profile, struct credentials *out,
                         struct err *err)
{
    const char *named = profile != NULL ? profile : variable("AWS_PROFILE");
    char *config = aws_file("AWS_CONFIG_FILE", "config");
    char *shared = shared_file();
    struct credentials c = {0};
    int rc = 0;

    if (profile != NULL || variable("AWS_ACCESS_KEY_ID") != NULL ||
        variable("GODWIT_ACCESS_KEY_ID") == NULL) {
        named = named != NULL ? named : "default";
        rc = add_settings(config, named, &c, err);
        rc = rc != 0 ? rc : add_settings(shared, named, &c, err);
    }
    if (rc == 0 && c.services != NULL) {
        char *section = mem_printf("services %s", c.services);

        rc = add_settings(config, section, &c, err);
        free(section);
    }
    if (rc == 0) {
        *out = (struct credentials){.region = c.region,
                                    .endpoint = c.endpoint,
                                    .ca_file = c.ca_file,
                                    .ignores_endpoints = c.ignores_endpoints};
        c.region = c.endpoint = c.ca_file = NULL;
    }
    credentials_free(&c);
    free(config);
    free(shared);
    return rc;
}

int credentials_find(const char *profile, bool loopback,
                     struct credentials *out, struct err *err)
{
    const char *named = profile != NULL ? profile : variable("AWS_PROFILE");
    struct credentials c = {0};
    char *path = shared_file();
    int rc = ERR_NOT_FOUND;

    if (profile == NULL) {
        rc = credentials_of_variables("AWS_ACCESS_KEY_ID",
                                      "AWS_SECRET_ACCESS_KEY", &c, err);
        if (rc == 0 && variable("AWS_SESSION_TOKEN") != NULL) {
            c.session_token = mem_strdup(variable("AWS_SESSION_TOKEN"));
        }
    }
    if (rc == ERR_NOT_FOUND && profile == NULL) {
        rc = credentials_of_variables("GODWIT_ACCESS_KEY_ID",
                                      "GODWIT_SECRET_ACCESS_KEY", &c, err);
    }
    if (rc == ERR_NOT_FOUND && path != NULL) {
        rc = from_file(path, named != NULL ? named : "default", &c, err);
        /* A name that was asked for and is not there is a mistake. */
        if (rc == ERR_NOT_FOUND && named != NULL) {
            err_wrap(err, rc, "profile %s", named);
            goto done;
        }
    }
    if (rc == ERR_NOT_FOUND && loopback && named == NULL) {
        rc = from_file(CREDENTIALS_LOCAL, "default", &c, err);
    }
    if (rc == ERR_NOT_FOUND) {
        rc = err_set(err, rc,
                     "no credentials: set AWS_ACCESS_KEY_ID and "
                     "AWS_SECRET_ACCESS_KEY, or write them to %s%s",
                     path != NULL ? path : "a credentials file",
                     loopback ? ", or run the command in the folder that "
                                "contains ./" CREDENTIALS_LOCAL
                              : "");
    }
done:
    free(path);
    if (rc == 0) {
        *out = c;
    }
    return rc;
}

int credentials_of_file(const char *path, struct credentials *out,
                        struct err *err)
{
    return from_file(path, "default", out, err);
}
