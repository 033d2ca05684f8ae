#include "gateway/s3/listing/find_expr.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "policy/metadata.h"
#include "policy/pattern.h"

enum kind { AND, OR, NOT, COMPARE };
enum relation { HAS, EQ, NE, LT, LE, GT, GE, LIKE };

struct node {
    enum kind kind;
    const struct node *a, *b; /* AND, OR; NOT: @a */
    /* COMPARE: */
    enum find_field field;
    enum relation op;
    char *name;     /* of a tag or of metadata */
    char *text;     /* EQ and NE of texts */
    uint64_t count; /* bytes or milliseconds */
    double number;  /* LT to GE of texts */
    bool is_time;   /* LT to GE of texts: @count, instead of @number */
    struct pattern pattern;
};

struct find_expr {
    struct node nodes[FIND_EXPR_NODES_MAX];
    size_t count;
    const struct node *root;
    const char *prefix; /* of a node */
};

/* ---- words ---- */

struct reader {
    struct find_expr *e;
    const char *text;
    const char *at;    /* behind the token */
    const char *token; /* where it begins */
    size_t len;        /* of the token; 0: the end */
    unsigned depth;
    uint64_t now_ms;
    struct err *err;
};

#define BLANKS " \t\r\n"
#define STOPS BLANKS "()\"'=<>!"

static bool is_quote(char c)
{
    return c == '"' || c == '\'';
}

static size_t quoted_len(const char *p)
{
    size_t n = 1;

    while (p[n] != '\0' && p[n] != p[0]) {
        n += p[n] == '\\' && p[n + 1] != '\0' ? 2 : 1;
    }
    return p[n] != '\0' ? n + 1 : n;
}

/* Look at the next token. */
static void next(struct reader *r)
{
    const char *p = r->at + strspn(r->at, BLANKS);
    size_t len = strcspn(p, STOPS);

    if (len == 0 && is_quote(*p)) {
        len = quoted_len(p);
    } else if (len == 0 && strchr("<>!", *p) != NULL && p[0] != '\0') {
        len = p[1] == '=' ? 2 : 1;
    } else if (len == 0 && *p != '\0') {
        len = 1;
    }
    r->token = p;
    r->len = len;
    r->at = p + len;
}

static bool is(const struct reader *r, const char *word)
{
    return r->len == strlen(word) && strncasecmp(r->token, word, r->len) == 0;
}

static unsigned token_column(const struct reader *r)
{
    unsigned column = 1;

    for (const char *p = r->text; p < r->token; p++) {
        column += ((unsigned char)*p & 0xc0) != 0x80; /* not within a letter */
    }
    return column;
}

static int complain(const struct reader *r, const char *what)
{
    unsigned column = token_column(r);

    if (r->len == 0) {
        return err_set(r->err, ERR_BAD_INPUT, "column %u: %s is missing",
                       column, what);
    }
    return err_set(r->err, ERR_BAD_INPUT, "column %u: %s expected, not %.*s",
                   column, what, (int)(r->len < 40 ? r->len : 40), r->token);
}

/* The text of a quoted token or of a word; NULL: its quote does not end. */
static char *token_text(const struct reader *r)
{
    struct buf b = {0};
    size_t len;

    if (!is_quote(r->token[0])) {
        return mem_strndup(r->token, r->len);
    }
    if (r->len < 2 || r->token[r->len - 1] != r->token[0]) {
        return NULL;
    }
    for (size_t i = 1; i + 1 < r->len; i++) {
        i += r->token[i] == '\\';
        buf_char(&b, r->token[i]);
    }
    buf_char(&b, '\0');
    return (char *)buf_take(&b, &len);
}

static bool is_value(const struct reader *r)
{
    return r->len > 0 &&
           (is_quote(r->token[0]) || strcspn(r->token, STOPS) > 0);
}

/* ---- comparisons ---- */

static int take_field(struct reader *r, struct node *n, bool *age)
{
    static const struct {
        const char *name;
        enum find_field field;
    } fields[] = {
        {"key", FIND_KEY},   {"etag", FIND_ETAG},
        {"size", FIND_SIZE}, {"modified", FIND_MODIFIED},
        {"type", FIND_TYPE}, {"age", FIND_MODIFIED},
    };
    size_t dot;

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        if (is(r, fields[i].name)) {
            n->field = fields[i].field;
            *age = tolower((unsigned char)r->token[0]) == 'a';
            next(r);
            return 0;
        }
    }
    n->field = strncasecmp(r->token, "tag.", 4) == 0 ? FIND_TAG : FIND_META;
    dot = n->field == FIND_TAG ? 4 : 5;
    if (r->len < dot ||
        (n->field == FIND_META && strncasecmp(r->token, "meta.", 5) != 0)) {
        return complain(r,
                        "key, size, modified, age, type, etag, tag.NAME or "
                        "meta.NAME");
    }
    if (r->len == dot && is_quote(*r->at)) {
        next(r); /* tag."cost centre" */
        n->name = token_text(r);
    } else {
        n->name = mem_strndup(r->token + dot, r->len - dot);
    }
    if (n->name == NULL || n->name[0] == '\0') {
        return complain(r, "the name of a tag or of metadata");
    }
    if (n->field == FIND_META) {
        text_lower(n->name);
    }
    next(r);
    return 0;
}

static bool take_operator(struct reader *r, struct node *n)
{
    static const struct {
        const char *text;
        enum relation op;
    } operators[] = {{"=", EQ}, {"!=", NE}, {"<", LT},     {"<=", LE},
                     {">", GT}, {">=", GE}, {"like", LIKE}};

    for (size_t i = 0; i < sizeof operators / sizeof operators[0]; i++) {
        if (is(r, operators[i].text)) {
            n->op = operators[i].op;
            return true;
        }
    }
    return false;
}

static bool parse_number(const char *s, double *out)
{
    char *end;

    if (*s == '\0' || s[strspn(s, "0123456789+-.eE")] != '\0') {
        return false;
    }
    *out = strtod(s, &end);
    return *end == '\0';
}

/* What was modified before a time is older than that. */
static int take_age(struct reader *r, struct node *n, const char *value)
{
    static const enum relation turned[] = {
        [LT] = GT, [LE] = GE, [GT] = LT, [GE] = LE};
    uint64_t ms;

    if (typed_duration_ms(value, &ms) != NULL) {
        return complain(r, "a duration such as 90m, 24h or 7d");
    }
    n->op = turned[n->op];
    n->count = ms < r->now_ms ? r->now_ms - ms : 0;
    return 0;
}

static int take_text(struct reader *r, struct node *n, const char *value)
{
    if (n->op == LIKE) {
        return pattern_make(&n->pattern, value, PATTERN_WILD, r->err) == 0
                   ? 0
                   : complain(r, "a shorter pattern");
    }
    if (n->op == EQ || n->op == NE) {
        n->text = mem_strdup(value);
        return 0;
    }
    n->is_time = text_parse_day_or_time(value, &n->count);
    return n->is_time || parse_number(value, &n->number)
               ? 0
               : complain(r, "a number or a time such as 2026-01-31T08:00:00Z");
}

/* The operator is the token: does the field go by it? */
static int judge_operator(struct reader *r, const struct node *n)
{
    bool orders = n->op >= LT && n->op <= GE;

    if (n->field == FIND_MODIFIED && !orders) {
        return complain(r, "one of < <= > >= for a time");
    }
    if (n->field == FIND_SIZE && n->op == LIKE) {
        return complain(r, "one of = != < <= > >= for a size");
    }
    if (n->field != FIND_TAG && n->field != FIND_META &&
        n->field != FIND_SIZE && n->field != FIND_MODIFIED && orders) {
        return complain(r, "=, != or like for text");
    }
    return 0;
}

static int take_value(struct reader *r, struct node *n, bool age)
{
    char *value;
    int rc;

    next(r);
    value = is_value(r) ? token_text(r) : NULL;
    if (value == NULL) {
        return complain(r, "a value");
    }
    if (n->field == FIND_SIZE) {
        rc = typed_size(value, &n->count) == NULL
                 ? 0
                 : complain(r, "a size such as 4096 or 1MiB");
    } else if (age) {
        rc = take_age(r, n, value);
    } else if (n->field == FIND_MODIFIED) {
        rc = text_parse_day_or_time(value, &n->count)
                 ? 0
                 : complain(
                       r, "a time such as 2026-01-31 or 2026-01-31T08:00:00Z");
    } else {
        rc = take_text(r, n, value);
    }
    free(value);
    if (rc == 0) {
        next(r);
    }
    return rc;
}

/* Sets the error and returns NULL if there are too many nodes. */
static struct node *add(struct reader *r, enum kind kind)
{
    struct node *n = NULL;

    if (r->e->count == FIND_EXPR_NODES_MAX) {
        err_set(r->err, ERR_BAD_INPUT,
                "column %u: the expression has more than %d comparisons and "
                "operators",
                token_column(r), FIND_EXPR_NODES_MAX);
    } else {
        n = &r->e->nodes[r->e->count++];
        n->kind = kind;
    }
    return n;
}

static int take_comparison(struct reader *r, const struct node **out)
{
    struct node *n = add(r, COMPARE);
    bool age = false;
    int rc = n != NULL ? take_field(r, n, &age) : ERR_BAD_INPUT;

    if (rc != 0) {
        return rc;
    }
    *out = n;
    if (!take_operator(r, n)) { /* a name alone: it has one */
        return n->field >= FIND_TYPE ? 0 : complain(r, "a comparison");
    }
    rc = judge_operator(r, n);
    return rc == 0 ? take_value(r, n, age) : rc;
}

/* ---- what joins them ---- */

static int take_any(struct reader *r, const struct node **out);

static int take_one(struct reader *r, const struct node **out)
{
    struct node *n;
    int rc;

    if (!is(r, "not") && !is(r, "(")) {
        return take_comparison(r, out);
    }
    if (r->depth == FIND_EXPR_DEPTH_MAX) {
        return err_set(
            r->err, ERR_BAD_INPUT,
            "column %u: the expression is nested more than %d levels deep",
            token_column(r), FIND_EXPR_DEPTH_MAX);
    }
    r->depth++;
    if (is(r, "not")) {
        n = add(r, NOT);
        next(r);
        rc = n != NULL ? take_one(r, &n->a) : ERR_BAD_INPUT;
        *out = n;
    } else {
        next(r);
        rc = take_any(r, out);
        if (rc == 0 && !is(r, ")")) {
            rc = complain(r, "'and', 'or' or ')'");
        }
        if (rc == 0) {
            next(r);
        }
    }
    r->depth--;
    return rc;
}

/* One or more, with @word between. */
static int take_chain(struct reader *r, const char *word, enum kind kind,
                      int (*take)(struct reader *r, const struct node **out),
                      const struct node **out)
{
    int rc = take(r, out);

    while (rc == 0 && is(r, word)) {
        struct node *n = add(r, kind);
        if (n == NULL) {
            return ERR_BAD_INPUT;
        }
        next(r);
        n->a = *out;
        rc = take(r, &n->b);
        *out = n;
    }
    return rc;
}

static int take_all(struct reader *r, const struct node **out)
{
    return take_chain(r, "and", AND, take_one, out);
}

static int take_any(struct reader *r, const struct node **out)
{
    return take_chain(r, "or", OR, take_all, out);
}

/* ---- the whole ---- */

/* What a key must begin with, by all that must hold: the longest. */
static void find_prefix(struct find_expr *e, const struct node *n)
{
    const char *text = NULL;

    if (n->kind == AND) {
        find_prefix(e, n->a);
        find_prefix(e, n->b);
    } else if (n->kind == COMPARE && n->field == FIND_KEY) {
        text = n->op == EQ     ? n->text
               : n->op == LIKE ? n->pattern.literal
                               : NULL;
    }
    if (text != NULL && strlen(text) > strlen(e->prefix)) {
        e->prefix = text;
    }
}

int find_expr_read(const char *text, uint64_t now_ms, struct find_expr **out,
                   struct err *err)
{
    struct reader r = {.text = text, .at = text, .now_ms = now_ms, .err = err};
    int rc;

    if (strlen(text) > FIND_EXPR_BYTES_MAX || !text_utf8(text, strlen(text))) {
        return err_set(err, ERR_BAD_INPUT,
                       "the expression must be at most %d bytes of UTF-8",
                       FIND_EXPR_BYTES_MAX);
    }
    r.e = mem_calloc(1, sizeof *r.e);
    r.e->prefix = "";
    next(&r);
    rc = take_any(&r, &r.e->root);
    if (rc == 0 && r.len > 0) {
        rc = complain(&r, "'and', 'or' or the end");
    }
    if (rc != 0) {
        find_expr_free(r.e);
        return rc;
    }
    find_prefix(r.e, r.e->root);
    *out = r.e;
    return 0;
}

void find_expr_free(struct find_expr *e)
{
    for (size_t i = 0; e != NULL && i < e->count; i++) {
        free(e->nodes[i].name);
        free(e->nodes[i].text);
        pattern_free(&e->nodes[i].pattern);
    }
    free(e);
}

const char *find_expr_prefix(const struct find_expr *e)
{
    return e->prefix;
}

/* ---- judging ---- */

static bool in_order(enum relation op, int sign)
{
    switch (op) {
        case EQ:
            return sign == 0;
        case NE:
            return sign != 0;
        case LT:
            return sign < 0;
        case LE:
            return sign <= 0;
        case GT:
            return sign > 0;
        default:
            return sign >= 0;
    }
}

static bool text_holds(const struct node *n, const char *text)
{
    uint64_t ms;
    double v;

    if (text == NULL) {
        return false;
    }
    switch (n->op) {
        case HAS:
            return true;
        case EQ:
        case NE:
            return in_order(n->op, strcmp(text, n->text));
        case LIKE:
            return pattern_match(&n->pattern, text, strlen(text), NULL, NULL,
                                 NULL);
        default:
            if (n->is_time) {
                return text_parse_day_or_time(text, &ms) &&
                       in_order(n->op, (ms > n->count) - (ms < n->count));
            }
            return parse_number(text, &v) &&
                   in_order(n->op, (v > n->number) - (v < n->number));
    }
}

static bool compare(const struct node *n, const struct find_object *o)
{
    uint64_t v = n->field == FIND_SIZE ? o->size_bytes : o->modified_ms;

    switch (n->field) {
        case FIND_SIZE:
        case FIND_MODIFIED:
            return in_order(n->op, (v > n->count) - (v < n->count));
        case FIND_KEY:
            return text_holds(n, o->key);
        case FIND_ETAG:
            return text_holds(n, o->etag);
        default:
            return text_holds(n, o->text(o->arg, n->field, n->name));
    }
}

static bool holds(const struct node *n, const struct find_object *o)
{
    switch (n->kind) {
        case AND:
            return holds(n->a, o) && holds(n->b, o);
        case OR:
            return holds(n->a, o) || holds(n->b, o);
        case NOT:
            return !holds(n->a, o);
        default:
            return compare(n, o);
    }
}

bool find_expr_holds(const struct find_expr *e, const struct find_object *o)
{
    CHECK(e->root != NULL);
    return holds(e->root, o);
}

/* A comparison with a hidden field is neither surely true nor surely false. */
static bool surely_is(bool value, const struct node *n,
                      const struct find_object *o, find_hidden_fn *is_hidden)
{
    if (n->kind == COMPARE) {
        return (n->field < FIND_TYPE || !is_hidden(o->arg, n->field)) &&
               compare(n, o) == value;
    }
    if (n->kind == NOT) {
        return surely_is(!value, n->a, o, is_hidden);
    }
    if ((n->kind == AND) == value) {
        return surely_is(value, n->a, o, is_hidden) &&
               surely_is(value, n->b, o, is_hidden);
    }
    return surely_is(value, n->a, o, is_hidden) ||
           surely_is(value, n->b, o, is_hidden);
}

bool find_expr_surely_holds(const struct find_expr *e,
                            const struct find_object *o,
                            find_hidden_fn *is_hidden)
{
    CHECK(e->root != NULL);
    return surely_is(true, e->root, o, is_hidden);
}

bool find_expr_surely_fails(const struct find_expr *e,
                            const struct find_object *o,
                            find_hidden_fn *is_hidden)
{
    CHECK(e->root != NULL);
    return surely_is(false, e->root, o, is_hidden);
}

bool find_expr_tests_key(const struct find_expr *e)
{
    for (size_t i = 0; i < e->count; i++) {
        if (e->nodes[i].kind == COMPARE && e->nodes[i].field == FIND_KEY) {
            return true;
        }
    }
    return false;
}

static const char *slip_of(const struct node *n)
{
    if (n->kind != COMPARE) {
        return NULL;
    }
    if (n->field == FIND_META && text_starts(n->name, METADATA_HEADER)) {
        return "meta.NAME takes the name without " METADATA_HEADER;
    }
    /* Beside a real wildcard, a percent sign is likely to be meant. */
    if (n->op == LIKE && n->pattern.rest_len == 0 &&
        strchr(n->pattern.literal, '%') != NULL) {
        return "% stands for itself; the wildcards of like are * and ?";
    }
    return NULL;
}

const char *find_expr_slip(const char *text)
{
    struct find_expr *e;
    const char *slip = NULL;

    if (find_expr_read(text, 0, &e, &(struct err){{0}}) != 0) {
        return NULL;
    }
    for (size_t i = 0; slip == NULL && i < e->count; i++) {
        slip = slip_of(&e->nodes[i]);
    }
    find_expr_free(e);
    return slip;
}
