/* find_expr.h: parses a search expression, and evaluates it for an object.
 *
 *     size > 1MiB and tag.project = "apollo" and not meta.camera like "nikon*"
 *
 *     expression  all { "or" all }
 *     all         one { "and" one }
 *     one         "not" one | "(" expression ")" | field [ operator value ]
 *     operator    = != < <= > >= like
 *     value       a word, or anything in " or ' (a \ keeps what follows)
 *
 * Which fields there are, and what they are compared with, stands in
 * docs/reference/S3.md. A comparison with what an object does not have is
 * false, also !=.
 *
 * Threads: an expression is never changed once read; any may judge by it.
 */
#ifndef GODWIT_GATEWAY_FIND_EXPR_H
#define GODWIT_GATEWAY_FIND_EXPR_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct find_expr;

#define FIND_EXPR_BYTES_MAX 4096
#define FIND_EXPR_NODES_MAX 256 /* comparisons, and what joins them */
#define FIND_EXPR_DEPTH_MAX 32  /* of parentheses and "not" */

enum find_field {
    FIND_KEY,
    FIND_ETAG,
    FIND_SIZE,
    FIND_MODIFIED,
    FIND_TYPE, /* Content-Type */
    FIND_TAG,  /* by name */
    FIND_META, /* by name, in lower case */
};

/* ERR_BAD_INPUT: "column 8: ..." tells what is wrong where, counted from 1 in
 * characters. @now_ms: what "age" is counted from. find_expr_free. */
int find_expr_read(const char *text, uint64_t now_ms, struct find_expr **out,
                   struct err *err);
void find_expr_free(struct find_expr *e);

/* Every key that it can hold for begins so; "" for any. Borrowed from @e. */
const char *find_expr_prefix(const struct find_expr *e);
bool find_expr_tests_key(const struct find_expr *e);
/* Returns a constant warning if the expression @text is valid, but probably
 * does not mean what it seems to. Otherwise it returns NULL. */
const char *find_expr_slip(const char *text);

struct find_object {
    const char *key;
    const char *etag;
    uint64_t size_bytes;
    uint64_t modified_ms;
    /* What it has of FIND_TYPE, FIND_TAG or FIND_META; NULL: nothing. Asked
     * only when it decides. */
    const char *(*text)(void *arg, enum find_field field, const char *name);
    void *arg;
};
bool find_expr_holds(const struct find_expr *e, const struct find_object *o);

/* Gets the @arg of the object, and FIND_TYPE, FIND_TAG or FIND_META. */
typedef bool find_hidden_fn(void *arg, enum find_field field);
/* Returns true if @e holds for @o whatever its hidden fields may contain. */
bool find_expr_surely_holds(const struct find_expr *e,
                            const struct find_object *o,
                            find_hidden_fn *is_hidden);
/* Likewise, but if it does not hold. */
bool find_expr_surely_fails(const struct find_expr *e,
                            const struct find_object *o,
                            find_hidden_fn *is_hidden);

#endif
