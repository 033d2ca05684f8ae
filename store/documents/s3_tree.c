#include "store/documents/s3_tree.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/xml_walk.h"
#include "store/documents/s3_xml.h"

#define TOO_DEEP "the document's elements are nested more than 8 deep"
_Static_assert(XML_WALK_DEPTH_MAX == 8, "TOO_DEEP names the limit");

/* ---- reading ---- */

struct reader {
    const char *root;
    struct s3_node *open[XML_WALK_DEPTH_MAX]; /* the first is the tree */
    size_t nodes;
};

static bool is_blank(const char *text)
{
    return text[strspn(text, " \t\r\n")] == '\0';
}

static void add_child(struct s3_node *parent, struct s3_node *n)
{
    if (parent->last != NULL) {
        parent->last->next = n;
    } else {
        parent->first = n;
    }
    parent->last = n;
    parent->children++;
}

/* Some SDKs name the root after its type in AWS's model of the API. */
static bool is_root(const char *name, const char *root)
{
    static const char *const types[][2] = {
        {"LegalHold", "ObjectLockLegalHold"},
        {"Retention", "ObjectLockRetention"},
        {"LifecycleConfiguration", "BucketLifecycleConfiguration"}};

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (strcmp(root, types[i][0]) == 0 && strcmp(name, types[i][1]) == 0) {
            return true;
        }
    }
    return strcmp(name, root) == 0;
}

static int take_tag(void *arg, const struct xml_tag *tag, struct err *err)
{
    struct reader *r = arg;
    struct s3_node *n;

    if (!tag->is_end && r->nodes == S3_TREE_NODES_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "the document has more than %d elements",
                       S3_TREE_NODES_MAX);
    }
    if (!tag->is_leaf && !is_blank(tag->text)) {
        return err_set(err, ERR_BAD_INPUT, "text is mixed with elements");
    }
    if (tag->is_end) {
        r->open[tag->depth]->text = mem_strdup(tag->is_leaf ? tag->text : "");
        return 0;
    }
    if (tag->depth == 0 && !is_root(tag->name, r->root)) {
        return err_set(err, ERR_BAD_INPUT,
                       "the document has the wrong root element");
    }
    n = mem_alloc(sizeof *n);
    n->name = mem_strdup(tag->name);
    if (tag->depth > 0) {
        add_child(r->open[tag->depth - 1], n);
    }
    r->open[tag->depth] = n;
    r->nodes++;
    return 0;
}

int s3_tree_read(const void *p, size_t len, const char *root,
                 struct s3_node **out, struct err *err)
{
    struct reader r = {.root = root};
    const struct xml_walker walker = {
        .tag = take_tag, .arg = &r, .too_deep = TOO_DEEP};
    int rc = xml_walk_tags(p, len, &walker, err);

    if (rc != 0) {
        s3_tree_free(r.open[0]);
        return rc;
    }
    *out = r.open[0];
    return 0;
}

/* At most XML_WALK_DEPTH_MAX deep. */
void s3_tree_free(struct s3_node *n)
{
    while (n != NULL) {
        struct s3_node *next = n->next;
        s3_tree_free(n->first);
        free(n->name);
        free(n->text);
        free(n);
        n = next;
    }
}

static void write_inside(const struct s3_node *n, struct buf *out)
{
    xml_escape(out, n->text, strlen(n->text));
    for (const struct s3_node *c = n->first; c != NULL; c = c->next) {
        xml_open(out, c->name);
        write_inside(c, out);
        xml_close(out, c->name);
    }
}

void s3_tree_write(const struct s3_node *root, struct buf *out)
{
    buf_printf(out, "<%s xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">",
               root->name);
    write_inside(root, out);
    xml_close(out, root->name);
}

/* ---- asking ---- */

static const struct s3_node *named(const struct s3_node *n, const char *name)
{
    while (n != NULL && strcmp(n->name, name) != 0) {
        n = n->next;
    }
    return n;
}

const struct s3_node *s3_node_child(const struct s3_node *n, const char *name)
{
    return n != NULL ? named(n->first, name) : NULL;
}

const struct s3_node *s3_node_again(const struct s3_node *n)
{
    return named(n->next, n->name);
}

/* The entry of @name; NULL for none. */
static const char *entry_of(const char *const *names, const char *name)
{
    for (; *names != NULL; names++) {
        if (strcmp(*names + strspn(*names, "*!"), name) == 0) {
            return *names;
        }
    }
    return NULL;
}

int s3_node_check(const struct s3_node *n, const char *const *names,
                  struct err *err)
{
    if (!is_blank(n->text)) {
        return err_set(err, ERR_BAD_INPUT, "%s may contain only elements",
                       n->name);
    }
    for (const struct s3_node *c = n->first; c != NULL; c = c->next) {
        const char *entry = entry_of(names, c->name);
        if (entry == NULL) {
            return err_set(err, ERR_BAD_INPUT,
                           "the element %s is not allowed in %s", c->name,
                           n->name);
        }
        if (strcspn(entry, "*") == strlen(entry) && s3_node_again(c) != NULL) {
            return err_set(err, ERR_BAD_INPUT, "%s in %s appears twice",
                           c->name, n->name);
        }
    }
    for (; *names != NULL; names++) {
        const char *bare = *names + strspn(*names, "*!");
        size_t marks = (size_t)(bare - *names);
        if (memchr(*names, '!', marks) != NULL &&
            s3_node_child(n, bare) == NULL) {
            return err_set(err, ERR_BAD_INPUT, "%s needs %s", n->name, bare);
        }
    }
    return 0;
}

int s3_node_text(const struct s3_node *n, const char **out, struct err *err)
{
    if (n->first != NULL) {
        return err_set(err, ERR_BAD_INPUT, "%s may contain only text", n->name);
    }
    *out = n->text;
    return 0;
}

int s3_node_word(const struct s3_node *n, char **out, struct err *err)
{
    const char *text = "";
    size_t len;
    int rc = s3_node_text(n, &text, err);

    if (rc != 0) {
        return rc;
    }
    text += strspn(text, " \t\r\n");
    len = strlen(text);
    while (len > 0 && strchr(" \t\r\n", text[len - 1]) != NULL) {
        len--;
    }
    *out = mem_strndup(text, len);
    return 0;
}

int s3_node_u64(const struct s3_node *n, uint64_t *out, struct err *err)
{
    char *word = NULL;
    int rc = s3_node_word(n, &word, err);

    if (rc != 0) {
        return rc;
    }
    if (!text_u64(word, out)) {
        rc = err_set(err, ERR_BAD_INPUT, "%s is not a number", n->name);
    }
    free(word);
    return rc;
}

int s3_node_bool(const struct s3_node *n, bool *out, struct err *err)
{
    char *word = NULL;
    int rc = s3_node_word(n, &word, err);

    if (rc != 0) {
        return rc;
    }
    if (text_ieq(word, "true") || text_ieq(word, "false")) {
        *out = text_ieq(word, "true");
    } else {
        rc = err_set(err, ERR_BAD_INPUT, "%s must be true or false", n->name);
    }
    free(word);
    return rc;
}
