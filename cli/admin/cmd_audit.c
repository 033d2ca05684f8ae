/* godwit audit: the log of who was let in, and of what that goes by. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"
#include "meta/tables/audit/audit_check.h"
#include "meta/tables/users/user_row.h"
#include "store/documents/version_id.h"

#define PATH "/-/audit"
#define FOLLOW_US 1000000

struct options {
    struct cli_options common;
    char *since, *bucket, *user, *keys, *keep;
    struct config_list key;
    bool follow;
};

static const struct config_row table[] = {
    CLI_TEXT("since", since, "TIME",
             "ls: only entries since this time (2026-11-23T01:02:03Z) or this "
             "long ago (30m, 24h, 7d)."),
    CLI_TEXT("bucket", bucket, "NAME", "ls: only entries about this bucket."),
    CLI_TEXT("user", user, "NAME", "ls: only entries of this user."),
    CLI_FLAG("follow", follow,
             "ls: keep printing new entries until interrupted."),
    CLI_ROW_JSON(struct options),
    CLI_LIST(
        "key", key, "HEX",
        "verify: trust only checkpoints signed by this public key. `godwit "
        "audit level` shows the store's key."),
    CLI_TEXT("keys", keys, "plain|hashed",
             "level: whether to log object keys in plain text or as hashes."),
    CLI_TEXT(
        "keep", keep, "TIME",
        "level: how long to keep entries, such as 365d; 0 means for ever."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* ---- pages ---- */

/* The numbers of a log's lines are found in it without reading all. */
struct pages {
    const struct options *o;
    struct answer page;
    const char *at; /* NULL: no page was read */
    uint64_t after; /* the last entry that was given */
    uint64_t since;
    const char *containing; /* the server may leave out entries without it */
    bool whole;             /* begin with the head */
    bool begun;
};

static int next_page(struct pages *p, struct err *err)
{
    bool by_time = !p->begun && !p->whole && p->since != 0;
    bool from_start = !p->begun && p->whole;
    char number[24];
    int rc;

    cli_size(by_time ? p->since : p->after, false, number);
    rc =
        cli_ask(&p->o->common, "GET", PATH,
                STRINGS(by_time ? "since" : "after", from_start ? NULL : number,
                        "max", "1000", "containing", p->containing),
                &p->page, err);
    p->begun = true;
    p->at = rc == 0 ? (const char *)p->page.text.data : NULL;
    return rc;
}

/* The next line, its newline not among *@len; NULL: the page is at its end. */
static const char *next_line(struct pages *p, size_t *len)
{
    const char *line = p->at;

    if (line == NULL || *line == '\0') {
        return NULL;
    }
    *len = strcspn(line, "\n");
    p->at = line + *len + (line[*len] == '\n');
    return line;
}

/* Replaces @a by one line of the log, and returns its root. */
static const struct json_node *parse_line(struct answer *a, const char *line,
                                          size_t len)
{
    buf_clear(&a->text);
    buf_append(&a->text, line, len);
    answer_parse(a);
    return a->root;
}

/* ---- ls ---- */

static int read_since(const struct options *o, uint64_t *out, struct err *err)
{
    const char *cause;
    uint64_t ago;

    *out = 0;
    if (o->since == NULL) {
        return 0;
    }
    if ((cause = typed_duration_ms(o->since, &ago)) == NULL) {
        uint64_t now = clock_real_ms();
        *out = now > ago ? now - ago : 1;
        return 0;
    }
    if (!text_parse_day_or_time(o->since, out)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--since %s: expected a time such as "
                       "2026-11-23T01:02:03Z or a duration such as 24h%s%s",
                       o->since, typed_colon(cause), cause);
    }
    if (*out > clock_real_ms()) {
        warnings_show("--since is in the future by this computer's clock");
    }
    return 0;
}

/* The log calls root by its access key, and a user in root's account /NAME, so
 * --user also means those, unless an account has the name. Returns "" if it
 * means no other name. The caller frees the result. */
static char *other_name(const struct options *o)
{
    struct answer a = {0};
    bool answered =
        user_row_is_account(o->user) &&
        cli_ask(&o->common, "GET", PATH,
                STRINGS("state", "", "account", o->user), &a, NULL) == 0;
    char *name;

    if (answered && strcmp(o->user, "root") == 0) {
        name = mem_strdup(answer_text(a.root, "root?"));
    } else if (answered && json_is_true(a.root, "is_account")) {
        name = mem_strdup("");
    } else {
        name = mem_printf("/%s", o->user);
    }
    answer_free(&a);
    return name;
}

/* The cluster's clock moves in steps, so it serves only for older entries that
 * have no time. */
static uint64_t time_of(const struct json_node *json)
{
    uint64_t clock_ms = answer_u64(json, "clock_ms");
    uint64_t time_ms = answer_u64(json, "time_ms");

    return time_ms != 0 ? time_ms : clock_ms;
}

/* What a user does in a role is the user's too, and so is an attempt with
 * a key of theirs that no longer works. */
static bool is_of_user(const struct json_node *json, const char *name)
{
    char *words = mem_printf("assumed_by=%s ", name);
    char *holder = mem_printf("key_of=%s ", name);
    bool is = answer_is(json, "user", name) ||
              text_starts(answer_text(json, "detail"), holder) ||
              text_starts(answer_text(json, "detail"), words);

    free(holder);
    free(words);
    return is;
}

static bool is_asked(const struct options *o, const struct json_node *json,
                     const char *bucket, const char *other, uint64_t since)
{
    return (bucket == NULL || answer_is(json, "bucket", bucket)) &&
           (o->user == NULL || is_of_user(json, o->user) ||
            (other[0] != '\0' && is_of_user(json, other))) &&
           time_of(json) >= since;
}

/* Root is named by its first access key, whichever one has signed. */
static void put_particulars(const struct json_node *json, struct buf *line)
{
    uint64_t version = answer_u64(json, "version");
    char id[VERSION_ID_TEXT];

    /* The entry of an erasure may have a place in the log there. */
    if (version != 0 && !answer_is(json, "operation", "ERASE_BEGIN")) {
        buf_printf(line, "  version=%s", version_id_text(version, id));
    }
    if (answer_u64(json, "status") >= 300) {
        answer_format(json, "  status={status:n}", line);
    }
    if (!answer_is(json, "access_key", "") &&
        !answer_is(json, "access_key", answer_text(json, "user"))) {
        answer_format(json, "  with_key={access_key}", line);
    }
}

static void show(const struct json_node *json)
{
    struct buf line = {0};
    char when[40];

    buf_printf(&line, "%8llu  %-19s  %-8s", answer_u64(json, "number"),
               time_of(json) != 0 ? cli_time(time_of(json), when) : "-",
               !answer_is(json, "kind", "decision") ? answer_text(json, "kind")
               : answer_bool(json, "denied")        ? "denied"
                                                    : "allowed");
    answer_format(json, "  {user|-}  {address|-}  {operation|-}", &line);
    if (!answer_is(json, "bucket", "")) {
        answer_format(
            json,
            answer_is(json, "key", "") ? "  {bucket}" : "  {bucket}/{key}",
            &line);
    }
    answer_format(json, answer_u64(json, "count") > 0 ? "  {count:n}" : "",
                  &line);
    answer_format(json, answer_is(json, "rule", "") ? "" : "  ({rule})", &line);
    answer_format(json, answer_is(json, "detail", "") ? "" : "  {detail}",
                  &line);
    put_particulars(json, &line);
    result_log_line(stdout, &line);
}

/* Returns a text that every entry has for which is_asked holds, or NULL. The
 * log has root under another name. */
static const char *common_text(const struct options *o, const char *bucket)
{
    return o->user != nullptr && strcmp(o->user, "root") != 0 ? o->user
                                                              : bucket;
}

static int list(const struct options *o, struct err *err)
{
    struct pages p = {.o = o};
    struct answer text = {0};
    int rc = read_since(o, &p.since, err);
    char *other = o->user != NULL ? other_name(o) : NULL;
    struct cli_target t = {NULL, NULL};

    if (rc == 0 && o->bucket != NULL) {
        rc = cli_target(o->bucket, false, &t, err);
    }
    if (rc == 0 && t.key != NULL && t.key[0] != '\0') {
        rc = err_set(err, ERR_BAD_INPUT,
                     "--bucket: takes a bucket, without a key");
    }
    p.containing = common_text(o, t.bucket);
    while (rc == 0) {
        const char *line;
        bool some = false;
        size_t len;
        rc = next_page(&p, err);
        while (rc == 0 && (line = next_line(&p, &len)) != NULL) {
            const struct json_node *json = parse_line(&text, line, len);
            if (answer_at(json, "kind?") == NULL) {
                continue; /* a checkpoint */
            }
            some = true;
            p.after = answer_u64(json, "number");
            if (!is_asked(o, json, t.bucket, other, p.since)) {
                continue;
            }
            if (o->common.json) {
                answer_print_raw(json);
            } else {
                show(json);
            }
        }
        fflush(stdout);
        if (!some && o->follow && rc == 0) {
            usleep(FOLLOW_US);
        } else if (!some) {
            break;
        }
    }
    cli_target_free(&t);
    free(other);
    answer_free(&text);
    answer_free(&p.page);
    return rc;
}

/* ---- export and verify ---- */

/* Gets the number up to which the entries have expired. Unless @signed_number
 * is NULL, the last entry is signed first. */
static int ask_base(const struct options *o, uint64_t *base,
                    uint64_t *signed_number, struct err *err)
{
    struct answer a = {0};
    int rc =
        cli_ask(&o->common, "GET", PATH,
                STRINGS("state", "", "sign", signed_number != NULL ? "" : NULL),
                &a, err);

    if (rc == 0) {
        *base = answer_u64(a.root, "base");
    }
    if (rc == 0 && signed_number != NULL) {
        *signed_number = answer_u64(a.root, "signed");
    }
    answer_free(&a);
    return rc;
}

/* Checks the store's log up to the checkpoint @end, and writes its lines to
 * @out, unless that is NULL. */
static int check_pages(const struct options *o, struct audit_check *c,
                       uint64_t end, FILE *out, struct err *err)
{
    struct pages p = {.o = o, .whole = true};
    bool done = false;
    int rc = 0;

    while (rc == 0 && !done) {
        const char *line;
        size_t len;
        rc = next_page(&p, err);
        while (rc == 0 && !done && (line = next_line(&p, &len)) != NULL) {
            rc = audit_check_line(c, line, len, err);
            if (rc == 0 && out != NULL &&
                (fwrite(line, 1, len, out) != len || putc('\n', out) == EOF)) {
                rc = err_errno(err, "write");
            }
            done = c->at_checkpoint && c->last >= end;
        }
        if (rc == 0 && !done && c->last == p.after) {
            rc = err_set(err, ERR_CORRUPT,
                         "the audit log ends before it reaches checkpoint %llu",
                         (unsigned long long)end);
        }
        p.after = c->last;
    }
    answer_free(&p.page);
    return rc == 0 ? audit_check_end(c, err) : rc;
}

/* Does that with a checkpoint that is made for it. A gap that an expiry has
 * made meanwhile is no sign of tampering. */
static int check_store(const struct options *o, struct audit_check *c,
                       FILE *out, struct err *err)
{
    uint64_t end = 0, base = 0, base_now = 0;
    int rc = ask_base(o, &base, &end, err);

    rc = rc == 0 ? check_pages(o, c, end, out, err) : rc;
    if (rc == ERR_CORRUPT &&
        ask_base(o, &base_now, NULL, &(struct err){{0}}) == 0 &&
        base_now > base && (base_now > c->last || c->base > base)) {
        return err_set(err, ERR_BUSY,
                       "the oldest entries expired before they were read: "
                       "repeat the command, and write an export to a file "
                       "rather than to a slow pipe");
    }
    return rc;
}

static int export(const struct options *o, const char *path, struct err *err)
{
    struct audit_check c = {.skips_signatures = true};
    FILE *f;
    int rc;

    if (strcmp(path, "-") == 0) {
        return check_store(o, &c, stdout, err);
    }
    f = fopen(path, "wx");
    if (f == NULL) {
        return err_set(err, ERR_IO, "%s: %s%s", path, strerror(errno),
                       errno == EEXIST
                           ? "; an export replaces nothing, so name a new "
                             "file, or use - to write to a pipe"
                           : "");
    }
    rc = check_store(o, &c, f, err);
    if (rc == 0 && (fflush(f) != 0 || fsync(fileno(f)) != 0)) {
        rc = err_set(err, ERR_IO, "%s: %s", path, strerror(errno));
    }
    fclose(f);
    if (rc != 0) {
        unlink(path);
    } else {
        result_texts(o->common.json, STRINGS("file", path));
    }
    return rc;
}

static int check_file(struct audit_check *c, const char *path, struct err *err)
{
    bool is_input = strcmp(path, "-") == 0 && access(path, F_OK) != 0;
    FILE *f = is_input ? stdin : fopen(path, "r");
    char *line = NULL;
    size_t room = 0;
    ssize_t n;
    int rc = 0;

    if (f == NULL) {
        return err_set(err, ERR_IO, "%s: %s", path, strerror(errno));
    }
    while (rc == 0 && (n = getline(&line, &room, f)) > 0 && !ferror(f)) {
        size_t len = (size_t)n;
        const char *plain = text_file_trim(line, &len);
        rc = text_file_is_utf16(line, (size_t)n) /* PowerShell's '>' */
                 ? err_set(err, ERR_BAD_INPUT, TEXT_FILE_NOT_UTF8)
                 : audit_check_line(c, plain, len, err);
    }
    if (rc == 0 && (ferror(f) || !feof(f))) {
        rc = err_set(err, ERR_IO, "%s", strerror(errno));
    }
    free(line);
    fclose(f);
    return rc == 0 ? audit_check_end(c, err) : err_wrap(err, rc, "%s", path);
}

static int take_keys(const struct options *o, struct audit_check *c,
                     struct err *err)
{
    for (size_t i = 0; i < o->key.count; i++) {
        const char *hex = o->key.items[i];
        if (c->key_count == AUDIT_CHECK_KEYS_MAX) {
            return err_set(err, ERR_BAD_INPUT,
                           "--key: at most %d keys can be given",
                           AUDIT_CHECK_KEYS_MAX);
        }
        if (!text_unhex(hex, strlen(hex), c->keys[c->key_count++], AUDIT_KEY)) {
            return err_set(err, ERR_BAD_INPUT,
                           "--key %s: expected %d hex digits", hex,
                           2 * AUDIT_KEY);
        }
    }
    return 0;
}

static void print_check_json(const struct audit_check *c)
{
    char hex[2 * AUDIT_KEY + 1];
    struct result r;
    struct json_writer *w = result_start(&r, NULL);

    json_write_u64(w, "first", c->first);
    json_write_u64(w, "last", c->last);
    json_write_u64(w, "checkpoints", c->checkpoints);
    json_write_u64(w, "lost", c->lost);
    json_write_u64(w, "signed_ms", c->signed_ms);
    json_write_array(w, "keys");
    for (size_t i = 0; i < c->key_count; i++) {
        json_write_text(w, NULL, text_hex(c->keys[i], AUDIT_KEY, hex));
    }
    result_finish(&r, true);
}

static int verify(const struct options *o, const char *path, struct err *err)
{
    struct audit_check c = {.lines = 0};
    struct buf verdict = {0};
    int rc = take_keys(o, &c, err);

    audit_check_begin(&c);
    if (rc == 0) {
        rc = path != NULL ? check_file(&c, path, err)
                          : check_store(o, &c, NULL, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (o->common.json) {
        result_only(true);
        print_check_json(&c);
    }
    audit_check_verdict(&c, &verdict);
    fputs((const char *)verdict.data, stdout);
    buf_free(&verdict);
    if (path != NULL) {
        char time[TEXT_TIME_MAX];

        printf(
            "the file reaches up to the checkpoint of %s; later entries may be "
            "missing, because a file that was cut back to a checkpoint passes "
            "too\n",
            text_iso8601(c.signed_ms, time));
    }
    if (o->key.count == 0) {
        printf(
            "no --key was given, so compare the signing key above with the "
            "store's key, which `godwit audit level` shows\n");
    }
    return 0;
}

/* ---- level ---- */

static void print_level(const struct json_node *json)
{
    uint64_t keep_ms = answer_u64(json, "keep_ms");
    char words[TYPED_WORDS_MAX];

    answer_print(json, "level       {level}\nkeys        {keys}\n");
    if (keep_ms % 86400000 == 0) {
        printf("keep        %llud\n", (unsigned long long)keep_ms / 86400000);
    } else {
        printf("keep        %s\n", typed_duration_words(keep_ms, words));
    }
    printf("entries     %llu to %llu\n", answer_u64(json, "base") + 1,
           answer_u64(json, "number"));
    answer_print(json, "checkpoint  {checkpoint:n}\nsigned by   {key|-}\n");
}

/* Only a person at a terminal is asked, and only about a shorter period. */
static int confirm_keep(const struct options *o, uint64_t keep_ms,
                        struct err *err)
{
    char words[TYPED_WORDS_MAX], question[TYPED_WORDS_MAX + 64];
    struct answer now = {0};
    bool ask = keep_ms != 0 && cli_is_typed();

    if (ask && cli_ask(&o->common, "GET", PATH, STRINGS("state", ""), &now,
                       err) == 0) {
        uint64_t old_ms = answer_u64(now.root, "keep_ms");
        ask = old_ms == 0 || keep_ms < old_ms;
    }
    answer_free(&now);
    snprintf(question, sizeof question,
             "Delete all audit entries that are older than %s?",
             typed_duration_words(keep_ms, words));
    return !ask || cli_confirm(question)
               ? 0
               : err_set(err, ERR_PRECONDITION, "nothing was changed");
}

static int set_level(const struct options *o, const char *level,
                     struct err *err)
{
    uint64_t keep = 0;
    const char *cause;
    char ms[24], words[TYPED_WORDS_MAX];
    int rc;

    if (o->keep != NULL &&
        (cause = typed_lifetime_ms(o->keep, &keep)) != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--keep %s: expected a duration such as 365d%s%s",
                       o->keep, typed_colon(cause), cause);
    }
    rc = confirm_keep(o, keep, err);
    if (rc != 0) {
        return rc;
    }
    cli_size(keep, false, ms);
    rc = cli_show(&o->common, "POST", PATH,
                  STRINGS("level", level, "keys", o->keys, "keep_ms",
                          o->keep != NULL ? ms : NULL),
                  NULL, err);
    if (rc == 0 && keep != 0) {
        fprintf(stderr,
                "Entries that are older than %s are deleted from now on.\n",
                typed_duration_words(keep, words));
    }
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    const char *word = rest == 2 ? argv[2] : NULL;
    int rc;

    if (strcmp(argv[1], "ls") == 0 && rest == 1) {
        rc = list(o, err);
    } else if (strcmp(argv[1], "export") == 0 && rest == 2) {
        rc = export(o, word, err);
    } else if (strcmp(argv[1], "verify") == 0) {
        free(o->keys); /* it shows no keys */
        o->keys = NULL;
        rc = verify(o, word, err);
    } else if (strcmp(argv[1], "level") == 0) {
        rc = rest == 1 && o->keys == NULL && o->keep == NULL
                 ? cli_show(&o->common, "GET", PATH, STRINGS("state", ""),
                            print_level, err)
                 : set_level(o, word, err);
    } else {
        rc =
            err_set(err, ERR_BAD_INPUT,
                    "expected ls, export FILE, verify [FILE] or level [LEVEL]");
    }
    return rc;
}

static const struct cli_verb verbs[] = {
    {"ls", "Print the log's entries."},
    {"export FILE",
     "Write the log to a new FILE, or with - to standard output."},
    {"verify [FILE]",
     "Detect entries that were removed, changed or moved. It reads the log in "
     "the store, or a FILE made by export (- is standard input). Anyone with "
     "the root key could sign "
     "a different log, so keep exports elsewhere and compare them."},
    {"level [none|denied|writes|all]",
     "Show or set which requests the log records. \"none\" records no "
     "requests, and \"denied\" (the default) records denied requests. "
     "\"writes\" also records allowed requests that change something, and "
     "\"all\" records every request."},
    {NULL, NULL},
};

const struct cli_command cli_audit = {
    "audit",
    NULL,
    "read and verify the audit log",
    "The audit log records all configuration changes, and the requests that "
    "its level selects.",
    table,
    CLI_ACT(act, struct options, 1, 2),
    .verbs = verbs,
};
