#include "client/credentials.h"

#include <ctype.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/text.h"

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

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

/* ---- values ----
 * No key has a blank, so a '#' or ';' behind one begins a comment. Names of
 * files have both. */

static size_t until_comment(const char *s, size_t len)
{
    for (size_t i = 1; i < len; i++) {
        if ((s[i] == '#' || s[i] == ';') && is_blank(s[i - 1])) {
            return i;
        }
    }
    return len;
}

/* The value between its quotes, those of text programs too; NULL: it has none.
 */
static const char *between_quotes(const char *s, size_t *len)
{
    static const char *const pairs[][2] = {
        {"\"", "\""},
        {"'", "'"},
        {"\xe2\x80\x9c", "\xe2\x80\x9d"}, /* U+201C, U+201D */
        {"\xe2\x80\x9e", "\xe2\x80\x9c"}, /* U+201E, U+201C */
        {"\xe2\x80\x98", "\xe2\x80\x99"}, /* U+2018, U+2019 */
    };

    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        size_t n = strlen(pairs[i][0]);
        if (*len > 2 * n && memcmp(s, pairs[i][0], n) == 0 &&
            memcmp(s + *len - n, pairs[i][1], n) == 0) {
            *len -= 2 * n;
            return s + n;
        }
    }
    return NULL;
}

/* A secret that a program drew, as AWS's and Godwit's: nobody's own secret is
 * such a one in quotes. */
static bool is_drawn(const char *s, size_t len)
{
    size_t good = 0;

    while (good < len && (isalnum((unsigned char)s[good]) ||
                          strchr("+/=", s[good]) != NULL)) {
        good++;
    }
    return len == 40 && good == len;
}

/* Take the quotes off @field; false: it has none. */
static bool unquote(char **field)
{
    size_t len = *field != NULL ? strlen(*field) : 0;
    const char *inner = len > 0 ? between_quotes(*field, &len) : NULL;

    if (inner != NULL) {
        memmove(*field, inner, len);
        memset(*field + len, 0, strlen(*field + len));
    }
    return inner != NULL;
}

/* Quotes may be a part of a secret that a person chose. They are none where the
 * file has its other keys in quotes, too. */
static void unquote_all(struct credentials *c)
{
    bool quotes = unquote(&c->access_key);
    size_t len = c->secret_key != NULL ? strlen(c->secret_key) : 0;
    const char *inner = len > 0 ? between_quotes(c->secret_key, &len) : NULL;

    if (inner != NULL && (quotes || is_drawn(inner, len))) {
        unquote(&c->secret_key);
    }
    unquote(&c->session_token);
    unquote(&c->region);
    unquote(&c->endpoint);
    unquote(&c->ca_file);
}

/* ---- lines ---- */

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

/* An empty value is as none. */
static void set_value(char **field, const char *value, size_t len)
{
    if (*field != NULL) {
        mem_wipe(*field, strlen(*field));
        free(*field);
    }
    *field = len > 0 ? mem_strndup(value, len) : NULL;
}

static bool is_key(const char *s, size_t len, const char *key)
{
    return len == strlen(key) && strncasecmp(s, key, len) == 0;
}

/* "key = value" within the section; others than ours are ignored. */
static void take_pair(struct credentials *c, const char *line, size_t len,
                      const char *equals)
{
    size_t key_len = (size_t)(equals - line);
    size_t value_len = len - key_len - 1;
    const char *value = text_file_trim(equals + 1, &value_len);

    line = text_file_trim(line, &key_len);
    if (!is_key(line, key_len, "ca_bundle")) {
        value_len = until_comment(value, value_len);
        value = text_file_trim(value, &value_len);
    }
    if (is_key(line, key_len, "aws_access_key_id")) {
        set_value(&c->access_key, value, value_len);
    } else if (is_key(line, key_len, "aws_secret_access_key")) {
        set_value(&c->secret_key, value, value_len);
    } else if (is_key(line, key_len, "aws_session_token")) {
        set_value(&c->session_token, value, value_len);
    } else if (is_key(line, key_len, "region")) {
        set_value(&c->region, value, value_len);
    } else if (is_key(line, key_len, "endpoint_url")) {
        set_value(&c->endpoint, value, value_len);
    } else if (is_key(line, key_len, "ca_bundle")) {
        set_value(&c->ca_file, value, value_len);
    } else if (is_key(line, key_len, "pinned_key")) {
        set_value(&c->pinned_key, value, value_len);
    } else if (is_key(line, key_len, "services")) {
        set_value(&c->services, value, value_len);
    } else if (is_key(line, key_len, "ignore_configured_endpoint_urls")) {
        c->ignores_endpoints = is_key(value, value_len, "true");
    }
}

/* Where in a text a line stands. */
struct place {
    bool inside; /* the section */
    bool found;  /* it was there */
    /* A key without a value (as s3) has settings of its own below it: those
     * that are indented more. SIZE_MAX: there is no such key. */
    size_t above;
    bool for_s3; /* that key is s3, in a section of services */
};

static int take_line(struct credentials *c, const char *line, size_t len,
                     const char *profile, struct place *at, struct err *err)
{
    const char *begin = line;
    const char *equals;
    size_t indent;

    line = text_file_trim(line, &len);
    if (len == 0 || *line == '#' || *line == ';') {
        return 0;
    }
    if (*line == '[') {
        len = until_comment(line, len);
        line = text_file_trim(line, &len);
        if (line[len - 1] != ']') {
            return err_set(err, ERR_BAD_INPUT, "a section has no ']'");
        }
        at->inside = names_section(line + 1, len - 2, profile);
        at->found = at->found || at->inside;
        at->above = SIZE_MAX;
        return 0;
    }
    equals = memchr(line, '=', len);
    if (equals == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "expected a [section] or \"key = value\"");
    }
    indent = (size_t)(line - begin);
    if (indent <= at->above) {
        size_t key_len = (size_t)(equals - line);
        const char *key = text_file_trim(line, &key_len);

        at->above = equals + 1 == line + len ? indent : SIZE_MAX;
        at->for_s3 =
            text_starts(profile, "services ") && is_key(key, key_len, "s3");
    }
    if (at->inside && (indent <= at->above || at->for_s3)) {
        take_pair(c, line, len, equals);
    }
    return 0;
}

/* Adds a section's values to @c. Returns ERR_NOT_FOUND if there is no such
 * section. */
static int take_section(const char *text, size_t len, const char *profile,
                        struct credentials *c, struct err *err)
{
    const char *end = text + len;
    unsigned number = 1;
    struct place at = {.above = SIZE_MAX};

    for (const char *line = text; line < end; number++) {
        const char *stop = memchr(line, '\n', (size_t)(end - line));
        int rc;

        stop = stop != NULL ? stop : end;
        rc = take_line(c, line, (size_t)(stop - line), profile, &at, err);
        if (rc != 0) {
            return err_wrap(err, rc, "line %u", number);
        }
        line = stop + 1;
    }
    unquote_all(c);
    return at.found
               ? 0
               : err_set(err, ERR_NOT_FOUND, "has no section [%s]", profile);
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
