/* The program under the name `minio`: translates MinIO's command line and
 * variables into those of `godwit server`. It runs once, so it frees little.
 * Source: MinIO's cmd/server-main.go and cmd/common-main.go. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/text_file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/syntax.h"
#include "client/http_client.h"
#include "meta/command/command.h"
#include "meta/format.h"
#include "store/events/minio_hooks.h"
#include "store/options.h"

#define KEY_FILE_MAX 4096
#define ENV_FILE "MINIO_CONFIG_ENV_FILE"
#define ENV_FILE_MAX ((size_t)1 << 20)
#define VOLUMES_MAX 64 /* as DRIVES_MAX */
#define STRIPE_MAX 16  /* as MinIO's erasure sets */
#define CLASS "MINIO_STORAGE_CLASS_STANDARD"
#define SECRETS "/run/secrets/"
#define MORE "; see docs/start/DROPIN.md"
#define IGNORE(...) log_errf(LOG_WARN, "this setting is ignored", __VA_ARGS__)
#define REFUSE(...) (err_set(err, ERR_BAD_INPUT, __VA_ARGS__), ERR_BAD_INPUT)
#define ADD(list, ...) config_list_add(&s.list, mem_printf(__VA_ARGS__))
#define FLAG(name, f)                                            \
    {                                                            \
        name, CONFIG_STRING, .offset = offsetof(struct setup, f) \
    }

static struct setup {
    char *address, *console, *certs, *config;
    struct minio_habits minio;
    struct config_list given, words; /* MinIO's arguments, and the server's */
} s;

static const struct config_row flags[] = {FLAG("address", address),
                                          FLAG("console-address", console),
                                          FLAG("certs-dir", certs),
                                          FLAG("S", certs),
                                          FLAG("config-dir", config),
                                          FLAG("C", config),
                                          {.key = NULL}};

/* Variables that begin like this encrypt, restrict or record, or say where and
 * how data is kept. Each is harmless only with the value beside it. */
static const char guards[] =
    "KMS_=off SSE_=off IDENTITY_=off POLICY_=off IAM_=off AUDIT_=off WORM=off "
    "API_ROOT_ACCESS=on API_CORS_ALLOW_ORIGIN=* "
    "STORAGE_CLASS_STANDARD=EC:0 ETCD_= CONFIG= INTERFACE= USERNAME= UID= "
    "VOLUMES= ARGS= ENDPOINTS= ";

/* Removes the variable, so that only those remain which nothing honours. */
static const char *take(const char *name, const char *otherwise)
{
    const char *value = getenv(name);

    unsetenv(name);
    return value != NULL && value[0] != '\0' ? value : otherwise;
}

/* The file that @name_FILE names has priority over the variable @name. If it
 * does not exist, *@lacking becomes @name. */
static int take_key(const char *name, const char *ours, const char **lacking,
                    struct err *err)
{
    char *file_name = mem_printf("%s_FILE", name);
    const char *value = take(name, NULL), *file = take(file_name, NULL);
    char *secret = mem_printf(SECRETS "%s", file != NULL ? file : "");
    struct buf text = {0};
    int rc = 0;

    file = file != NULL && access(secret, F_OK) == 0 ? secret : file;
    if (file != NULL && fs_lacks(file)) {
        *lacking = name;
    } else if (file != NULL) {
        rc = text_file_value(file, KEY_FILE_MAX, &text, err);
        value = (const char *)text.data;
    }
    if (rc == 0 && value != NULL) {
        setenv(ours, value, 1);
    }
    buf_wipe(&text);
    free(secret);
    free(file_name);
    return rc == 0 ? 0 : err_wrap(err, rc, "%s_FILE", name);
}

/* MinIO's image names files that need not exist. One is missed only if nothing
 * else gives the key. */
static int take_either(const char *older, const char *newer, const char *ours,
                       struct err *err)
{
    const char *lacking = NULL;

    if (take_key(older, ours, &lacking, err) != 0 ||
        take_key(newer, ours, &lacking, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (lacking != NULL && getenv(ours) == NULL) {
        return REFUSE("%s_FILE: the file does not exist, and %s is not set",
                      lacking, newer);
    }
    return 0;
}

/* MinIO's image sets these too, and a container that is made again keeps them.
 */
static void drop_image_default(const char *name, const char *file)
{
    const char *value = getenv(name);
    char *secret = mem_printf(SECRETS "%s", file);

    if (value != NULL && strcmp(value, file) == 0 && fs_lacks(file) &&
        fs_lacks(secret)) {
        unsetenv(name);
    }
    free(secret);
}

/* Sets the variable of a trimmed line, which is NAME=VALUE after an optional
 * "export". Returns false if it has another form. */
static bool set_variable(char *line)
{
    char *name = text_starts(line, "export ")
                     ? text_file_trim_line(line + strlen("export "))
                     : line;
    char *value = strchr(name, '=');
    size_t len;

    if (value == NULL || value == name ||
        strcspn(name, " \t") < (size_t)(value - name)) {
        return false;
    }
    *value++ = '\0';
    len = strlen(value);
    if (len >= 2 && strchr("\"'", value[0]) != NULL &&
        value[len - 1] == value[0]) {
        value[len - 1] = '\0';
        value++;
    }
    if (text_starts(name, "MINIO_ROOT_")) { /* MinIO reads this file last */
        char *file = mem_printf("%s_FILE", name);
        unsetenv(file);
        free(file);
    }
    return setenv(name, value, 1) == 0;
}

/* MinIO starts without a file that is missing. But it may have had root's keys,
 * or settings that protect the data. */
static int take_env_file(struct err *err)
{
    const char *path = take(ENV_FILE, NULL);
    struct buf text = {0};
    char *rest;
    int rc;

    if (path == NULL) {
        return 0;
    }
    if (fs_lacks(path)) {
        return REFUSE(
            ENV_FILE
            " cannot be honoured, because its file does not exist" MORE);
    }
    rc = text_file_read(path, ENV_FILE_MAX, &text, err);
    rest = (char *)text.data;
    for (unsigned number = 1; rc == 0 && rest != NULL; number++) {
        char *line = text_file_trim_line(strsep(&rest, "\n"));
        if (line[0] != '\0' && line[0] != '#' && !set_variable(line)) {
            rc = REFUSE("line %u is not NAME=VALUE", number);
        }
    }
    buf_wipe(&text);
    return rc == 0 ? 0 : err_wrap(err, rc, ENV_FILE);
}

/* The server would refuse them too, but under its own names. */
static int check_keys(const char *id, const char *key, struct err *err)
{
    return (id == NULL && key == NULL) ||
                   (id != NULL && strlen(id) >= META_ACCESS_KEY_MIN &&
                    strchr(id, ' ') == NULL && key != NULL &&
                    strlen(key) >= META_SECRET_KEY_MIN)
               ? 0
               : REFUSE(
                     "MINIO_ROOT_USER must have %d characters or more and no "
                     "space, and "
                     "MINIO_ROOT_PASSWORD at least %d",
                     META_ACCESS_KEY_MIN, META_SECRET_KEY_MIN);
}

/* {1...4}, {01...12}, or in hexadecimal, {a...d}. */
struct range {
    unsigned from, to;
    bool hex;
    int width, len; /* of each number, and of the range's text */
};

static bool read_range(const char *text, struct range *out)
{
    struct range r = {.len = 0};

    if (sscanf(text, "{%6u...%6u}%n", &r.from, &r.to, &r.len) != 2 ||
        r.len == 0) {
        r.hex = sscanf(text, "{%6x...%6x}%n", &r.from, &r.to, &r.len) == 2;
    }
    r.width = text[1] == '0' ? (int)strcspn(text + 1, ".") : 0;
    *out = r;
    return r.len > 0 && r.from <= r.to;
}

/* Expands ranges. Each volume is a drive. */
static int take_volume(const char *path, struct err *err)
{
    const char *range = strchr(path, '{');
    struct range r;
    int rc = 0;

    if (path[0] == '\0' || strstr(path, "://") != NULL ||
        s.minio.volumes.count == VOLUMES_MAX) {
        return REFUSE(
            "\"%s\": name at most %d local folders; for several servers, use "
            "Godwit's Helm chart" MORE,
            path, VOLUMES_MAX);
    }
    if (range == NULL || !read_range(range, &r)) {
        ADD(minio.volumes, "%s", path);
        ADD(words, "--drive=%s/.godwit-drive", path);
        return 0;
    }
    for (unsigned n = r.from; rc == 0 && n <= r.to; n++) {
        char *one =
            mem_printf(r.hex ? "%.*s%0*x%s" : "%.*s%0*u%s", (int)(range - path),
                       path, r.width, n, range + r.len);
        rc = take_volume(one, err);
        free(one);
    }
    return rc;
}

/* MinIO accepts a URL, which then matches no request. */
static void take_domain(void)
{
    const char *domain = take("MINIO_DOMAIN", "");
    size_t len = strcspn(domain, ",");

    if (memchr(domain, '/', len) != NULL) {
        IGNORE("MINIO_DOMAIN, which is a URL instead of a name");
        len = 0;
    } else if (domain[len] != '\0') {
        IGNORE("MINIO_DOMAIN, except its first name");
    }
    ADD(words, "--domain=%.*s", (int)len, domain);
}

/* Returns how many files it has taken. Like MinIO, it skips subfolders, such as
 * those of a secret that Kubernetes has mounted. */
static unsigned take_authorities(const char *certs)
{
    char *folder = mem_printf("%s/CAs", certs);
    DIR *dir = opendir(folder);
    unsigned count = 0;

    if (dir == NULL && access(folder, F_OK) == 0) {
        IGNORE("the folder %s, which cannot be read", folder);
    }
    for (struct dirent *e;
         dir != NULL && (errno = 0, e = readdir(dir)) != NULL;) {
        char *path = mem_printf("%s/%s", folder, e->d_name);
        struct err err = {{0}};
        struct stat st;
        if (stat(path, &st) == 0 && !S_ISREG(st.st_mode)) {
            /* skipped */
        } else if (http_client_trust_also(path, &err) == 0) {
            count++;
        } else {
            IGNORE("%s", err.text);
        }
        free(path);
    }
    if (dir != NULL && errno != 0) {
        IGNORE("the rest of the folder %s, which cannot be read", folder);
    }
    if (dir != NULL) {
        closedir(dir);
    }
    free(folder);
    return count;
}

/* MinIO does so too, and so services beside it often share its certificate. */
static void trust_own_certificate(const char *certs)
{
    char *path = mem_printf("%s/public.crt", certs);

    /* The server reports a file that is not valid when it loads it. */
    http_client_trust_also(path, &(struct err){{0}});
    free(path);
}

static void take_network(void)
{
    const char *listen = take("MINIO_ADDRESS", ":9000");
    const char *console = take("MINIO_CONSOLE_ADDRESS", NULL);
    const char *region =
        take("MINIO_SITE_REGION",
             take("MINIO_REGION", take("MINIO_REGION_NAME", NULL)));
    const char *home = getenv("HOME") != NULL ? getenv("HOME") : "/root";
    char *dir = s.certs != NULL    ? mem_strdup(s.certs)
                : s.config != NULL ? mem_printf("%s/certs", s.config)
                                   : mem_printf("%s/.minio/certs", home);
    bool has_authorities = take_authorities(dir) > 0;

    listen = s.address != NULL ? s.address : listen;
    s.minio.console = s.console != NULL ? s.console : console;
    ADD(words, "--listen=%s%s", listen[0] == ':' ? "0.0.0.0" : "", listen);
    take_domain();
    if (region != NULL) {
        ADD(words, "--region=%s", region);
    }
    /* A chosen user may be unable to enter the default folder. */
    if ((s.certs != NULL || access(dir, F_OK) == 0) &&
        fs_has(dir, "public.crt")) {
        ADD(words, "--tls-cert=%s/public.crt", dir);
        ADD(words, "--tls-key=%s/private.key", dir);
        trust_own_certificate(dir);
        s.minio.key_password = take("MINIO_CERT_PASSWD", NULL);
    } else if (((s.certs != NULL || s.config != NULL) && !has_authorities) ||
               (access(dir, F_OK) == 0 && fs_has(dir, "private.key"))) {
        IGNORE("the folder %s, which has no public.crt", dir);
    }
    free(dir);
}

/* MinIO's systemd unit puts MINIO_VOLUMES on the command line too, and then the
 * variable is honoured. */
static void take_repeated_volumes(int count, char *const *folders)
{
    const char *rest = getenv("MINIO_VOLUMES");

    for (int i = 0; rest != NULL && i < count; i++) {
        size_t len = strlen(folders[i]);
        rest += strspn(rest, " ");
        if (strcspn(rest, " ") != len || strncmp(rest, folders[i], len) != 0) {
            return;
        }
        rest += len;
    }
    if (rest != NULL && rest[strspn(rest, " ")] == '\0') {
        unsetenv("MINIO_VOLUMES");
    }
}

static int take_listed_volumes(struct err *err)
{
    char *list = mem_strdup(take("MINIO_VOLUMES", "")), *rest = list;
    int rc = 0;

    for (char *word; rc == 0 && (word = strsep(&rest, " \t\n")) != NULL;) {
        rc = word[0] != '\0' ? take_volume(word, err) : 0;
    }
    free(list);
    return rc;
}

static int take_arguments(int argc, char **argv, struct err *err)
{
    const struct config_list *v = &s.minio.volumes;
    const char *class = getenv(CLASS);
    unsigned width, parity;
    uint64_t asked;
    size_t home = 0;
    int rest = 0, rc;

    for (const char *const *f = STRINGS("--quiet", "--compat", "--no-compat",
                                        "--json", "--anonymous");
         *f != NULL; f++) {
        if (cli_take_flag(&argc, argv, *f)) {
            IGNORE("%s", *f);
        }
    }
    for (int i = 0; i < argc; i++) { /* MinIO takes one dash or two */
        ADD(given, "%s%s", argv[i][0] == '-' && argv[i][1] != '-' ? "-" : "",
            argv[i]);
        argv[i] = s.given.items[i];
    }
    rc = config_args_with(flags, &s, CONFIG_REPEAT_WARNS, argc, argv, &rest,
                          err);
    if (rc == 0 && rest == 2) {
        rc = take_listed_volumes(err);
    }
    if (rc == 0 &&
        ((rest < 3 && v->count == 0) || strcmp(argv[1], "server") != 0)) {
        return REFUSE("usage: minio server [options] FOLDER..." MORE);
    }
    for (int i = 2; rc == 0 && i < rest; i++) {
        rc = take_volume(argv[i], err);
    }
    take_repeated_volumes(rest - 2, argv + 2);
    while (home < v->count && !fs_has(v->items[home], ".godwit/cluster")) {
        home++; /* the order of the volumes may have changed */
    }
    width = v->count < STRIPE_MAX ? (unsigned)v->count : STRIPE_MAX;
    parity = width < 8 ? width / 2 : 4; /* as MinIO */
    ADD(words, "--ec=%u+%u", width - parity, parity);
    if (class != NULL && text_starts(class, "EC:") &&
        text_u64(class + 3, &asked) && asked == parity) {
        unsetenv(CLASS); /* it is honoured */
    }
    ADD(words, "--data=%s/.godwit", rc == 0 ? v->items[home % v->count] : "");
    take_network();
    return rc;
}

/* Values are never shown, because many are secrets. */
static int judge_others(struct err *err)
{
    for (char **v = environ; *v != NULL; v++) {
        int len = (int)strcspn(*v, "=");
        if (!text_starts(*v, "MINIO_") || strlen(*v + len) < 2) {
            continue;
        }
        for (const char *g = guards; *g != '\0'; g = strchr(g, ' ') + 1) {
            size_t name = strcspn(g, "="), value = strcspn(g + name, " ");
            if (strncmp(*v + strlen("MINIO_"), g, name) == 0 &&
                (strlen(*v + len) != value ||
                 strncasecmp(*v + len, g + name, value) != 0)) {
                return REFUSE(
                    "%.*s cannot be honoured, and ignoring it would weaken the "
                    "protection of your data" MORE,
                    len, *v);
            }
        }
        IGNORE("%.*s", len, *v);
    }
    return 0;
}

/* Returns the row that @word sets, if that takes only one value. */
static const struct config_row *single_option(const char *word)
{
    const struct config_row *row = text_starts(word, "--")
                                       ? syntax_option(&cli_server, word + 2)
                                       : nullptr;

    return row != nullptr && row->type != CONFIG_LIST ? row : nullptr;
}

/* Removes the options among the first @derived words that GODWIT_OPTIONS sets
 * anew, because its author has repeated nothing. */
static void drop_overridden(size_t derived)
{
    struct config_list *w = &s.words;
    size_t kept = 0;

    for (size_t i = 0; i < w->count; i++) {
        const struct config_row *row = single_option(w->items[i]);
        bool overridden = false;

        for (size_t k = derived; i < derived && k < w->count; k++) {
            overridden = overridden || single_option(w->items[k]) == row;
        }
        if (overridden && row != nullptr) {
            free(w->items[i]);
        } else {
            w->items[kept++] = w->items[i];
        }
    }
    w->count = kept;
}

static int take_settings(int argc, char **argv, struct err *err)
{
    const char *id = "GODWIT_ACCESS_KEY_ID", *key = "GODWIT_SECRET_ACCESS_KEY";

    drop_image_default(ENV_FILE, "config.env");
    if (take_env_file(err) != 0) {
        return ERR_BAD_INPUT;
    }
    drop_image_default("MINIO_KMS_SECRET_KEY_FILE", "kms_master_key");
    minio_hooks_take(&s.minio);
    s.minio.has_public_metrics =
        text_ieq(take("MINIO_PROMETHEUS_AUTH_TYPE", "jwt"), "public");
    if (take_arguments(argc, argv, err) != 0 ||
        take_either("MINIO_ACCESS_KEY", "MINIO_ROOT_USER", id, err) != 0 ||
        take_either("MINIO_SECRET_KEY", "MINIO_ROOT_PASSWORD", key, err) != 0 ||
        check_keys(getenv(id), getenv(key), err) != 0) {
        return ERR_BAD_INPUT;
    }
    return judge_others(err);
}

int cli_as_minio(int argc, char **argv)
{
    const char *more;
    size_t derived;
    struct err err = {{0}};

    program_invocation_name = (char *)"godwit"; /* for the commands it prints */
    printf("This is Godwit %s in MinIO's place" MORE "\n", format_program());
    fflush(stdout);
    if (cli_wants_help(argc, argv) || cli_take_flag(&argc, argv, "--version")) {
        return CLI_OK;
    }
    ADD(words, "server");
    ADD(words, "--minio-admin");
    ADD(words, "--reserve=32MiB"); /* a volume is often small */
    if (take_settings(argc, argv, &err) != 0) {
        fprintf(stderr, "godwit: %s\n", err.text);
        return CLI_USAGE;
    }
    derived = s.words.count;
    more = take("GODWIT_OPTIONS", "");
    for (; *(more += strspn(more, " \n")) != '\0';
         more += strcspn(more, " \n")) {
        ADD(words, "%.*s", (int)strcspn(more, " \n"), more);
    }
    drop_overridden(derived);
    return cli_serve((int)s.words.count, s.words.items, &s.minio);
}
