/* answer.h: sends requests to the admin API, and reads its JSON answers.
 *
 * A @path names a member, as in base/json/json_tree.h. If the member is missing
 * or has another type, the program names it on standard error and exits with 1,
 * so that no command goes on with a value that the server did not give. A path
 * that ends in '?' names an optional member, which then reads as "", 0, false
 * or an empty list. A member is optional if the server writes it only
 * sometimes, or if a released server lacks it.
 *
 * Threads: the main thread, but any may ask, and read its own answer.
 */
#ifndef GODWIT_CLI_ANSWER_H
#define GODWIT_CLI_ANSWER_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/names.h"

struct cli_options;
struct err;
struct json_writer;
struct s3_client;

/* It must begin as all zeroes. Nodes and their strings belong to it. */
struct answer {
    struct buf text;
    struct json_tree *tree;
    const struct json_node *root; /* NULL if the text is not JSON */
};

typedef void answer_printer(const struct json_node *root);

/* Sets the tree and the root from the text. */
void answer_parse(struct answer *a);
/* Wipes @a, which may hold secrets, and leaves it empty. */
void answer_free(struct answer *a);

/* ---- requests ----
 *
 * @pairs is the query, as for s3_client_ask. A success replaces *@out, so
 * @pairs may point into the previous answer. @out may be NULL. */

int answer_ask(struct s3_client *c, const char *method, const char *path,
               const char *const *pairs, struct answer *out, struct err *err);
int answer_post(struct s3_client *c, const char *path, const char *const *pairs,
                const struct buf *body, struct answer *out, struct err *err);
/* Returns true if the result @rc of a request says that this caller has no
 * admin API here: the user lacks the right, the address serves only S3, or
 * another store takes the path for an invalid bucket name. A command that needs
 * only S3 then goes on without the answer. */
bool answer_is_out_of_reach(int rc);
/* The same on a connection of their own. */
int cli_ask(const struct cli_options *o, const char *method, const char *path,
            const char *const *pairs, struct answer *out, struct err *err);
int cli_post(const struct cli_options *o, const char *path,
             const char *const *pairs, const struct buf *body,
             struct answer *out, struct err *err);
/* Asks, and shows the answer with answer_show. */
int cli_show(const struct cli_options *o, const char *method, const char *path,
             const char *const *pairs, answer_printer *print, struct err *err);

/* The same for a POST of @body. */
int cli_show_post(const struct cli_options *o, const char *path,
                  const char *const *pairs, const struct buf *body,
                  answer_printer *print, struct err *err);

/* Writes the strings in @pairs as members of a request's body. As in a query,
 * it leaves out those whose value is NULL. */
void cli_write_texts(struct json_writer *w, const char *const *pairs);

/* ---- members ---- */

/* Returns the member, which may have any type, or NULL if an optional one is
 * missing. */
const struct json_node *answer_at(const struct json_node *n, const char *path);
const char *answer_text(const struct json_node *n, const char *path);
unsigned long long answer_u64(const struct json_node *n, const char *path);
bool answer_bool(const struct json_node *n, const char *path);
const struct json_node *answer_list(const struct json_node *n,
                                    const char *path);
/* Returns true if the string at @path is @text. */
bool answer_is(const struct json_node *n, const char *path, const char *text);
/* Returns the first item of @list whose string @member is @text, or NULL. */
const struct json_node *answer_find(const struct json_node *n, const char *list,
                                    const char *member, const char *text);

#define ANSWER_EACH(item, n, path) JSON_EACH (item, answer_list(n, path), "")

/* ---- printing ----
 *
 * A template is a constant text with members in braces:
 *
 *     {path}        a string, which is escaped as by cli_print_name
 *     {path:n}      a number
 *     {path:size}   a number of bytes, such as "1.5 GiB"
 *     {path:time}   a time in milliseconds, as cli_time writes it
 *     {path:s}      the "s" of a plural, or nothing if the number is 1
 *     {path|-}      "-" instead of an empty string; {path:time|never} for 0
 */

void answer_print(const struct json_node *n, const char *template);
/* Prints @template unless the member at @path is missing, "", 0 or false. */
void answer_print_if(const struct json_node *n, const char *path,
                     const char *template);
/* The same for the first member that @template names. */
void answer_print_set(const struct json_node *n, const char *template);
/* Prints @template for each item of the list @path. */
void answer_print_each(const struct json_node *n, const char *path,
                       const char *template);
/* Appends the text to @out instead, and escapes nothing. */
void answer_format(const struct json_node *n, const char *template,
                   struct buf *out);
/* Prints the strings of the list @path, with @between them, and a newline. */
void answer_print_list(const struct json_node *n, const char *path,
                       const char *between);
/* Prints @n as the server wrote it, and a newline. */
void answer_print_raw(const struct json_node *n);
/* Prints the member "warning" on standard error, if there is one. */
void answer_warn(const struct answer *a);

/* With --json, prints the text of @a. Otherwise it calls @print, unless that is
 * NULL, and returns true. */
bool answer_show(const struct cli_options *o, const struct answer *a,
                 answer_printer *print);

/* Shows @a if @rc is 0, and frees it. Returns @rc. */
int answer_end(const struct cli_options *o, struct answer *a,
               answer_printer *print, int rc);

#endif
