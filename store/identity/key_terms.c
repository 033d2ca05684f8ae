#include "store/identity/key_terms.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"

void key_terms_set(char **member, const char *text)
{
    char *copy = text != NULL && text[0] != '\0' ? mem_strdup(text) : NULL;

    free(*member);
    *member = copy;
}

static bool read_member(const struct json_node *m, struct key_terms *t)
{
    char **text = strcmp(m->name, "policy") == 0        ? &t->policy
                  : strcmp(m->name, "name") == 0        ? &t->name
                  : strcmp(m->name, "description") == 0 ? &t->description
                  : strcmp(m->name, "original") == 0    ? &t->original
                                                        : NULL;

    if (text != NULL) {
        key_terms_set(text, m->text);
        return m->kind == JSON_STRING;
    }
    if (strcmp(m->name, "disabled") == 0) {
        t->disabled = true;
        return m->kind == JSON_TRUE;
    }
    if (strcmp(m->name, "configured") == 0) {
        t->configured = true;
        return m->kind == JSON_TRUE;
    }
    if (strcmp(m->name, "lifetime_ms") == 0) {
        return m->kind == JSON_NUMBER && text_u64(m->text, &t->lifetime_ms);
    }
    return strcmp(m->name, "expires_ms") == 0 && m->kind == JSON_NUMBER &&
           text_u64(m->text, &t->expires_ms);
}

/* Returns true if the first line of @text, which may be NULL, is a mark. */
static bool begins_with_mark(const char *text)
{
    const char *mark = text != NULL ? strstr(text, KEY_IMPORT_MARK) : NULL;

    return mark != NULL && mark < text + strcspn(text, "\n");
}

static void split_mark(struct key_terms *t)
{
    size_t len;

    if (!begins_with_mark(t->description)) {
        return;
    }
    len = strcspn(t->description, "\n");
    t->imported = mem_strndup(t->description, len);
    key_terms_set(&t->description,
                  t->description + len + (t->description[len] == '\n'));
}

int key_terms_read(const char *text, struct key_terms *out, struct err *err)
{
    struct json_tree *tree = NULL;
    int rc = 0;

    *out = (struct key_terms){.policy = NULL};
    if (text == NULL) {
        return 0;
    }
    if (json_tree_read(text, strlen(text), &tree, NULL) != 0 ||
        json_tree_root(tree)->kind != JSON_OBJECT) {
        json_tree_free(tree);
        return err_set(err, ERR_CORRUPT,
                       "an access key's settings are not a JSON object");
    }
    for (const struct json_node *m = json_tree_root(tree)->first;
         m != NULL && rc == 0; m = m->next) {
        if (!read_member(m, out)) {
            rc = err_set(err, ERR_CORRUPT,
                         "an access key has the unknown setting %s", m->name);
        }
    }
    split_mark(out);
    json_tree_free(tree);
    return rc;
}

static void write_text(struct json_writer *w, const char *name,
                       const char *text)
{
    if (text != NULL) {
        json_write_text(w, name, text);
    }
}

/* A label that looks like a mark is put behind a mark that names no key. */
static void write_description(struct json_writer *w, const struct key_terms *t)
{
    const char *mark = t->imported;

    if (mark == NULL && begins_with_mark(t->description)) {
        mark = KEY_IMPORT_MARK;
    }
    if (mark != NULL && t->description != NULL) {
        json_write_textf(w, "description", "%s\n%s", mark, t->description);
    } else {
        write_text(w, "description", mark != NULL ? mark : t->description);
    }
}

void key_terms_write(const struct key_terms *t, struct buf *out)
{
    struct buf text = {0};
    struct json_writer w = json_write_start(&text);

    write_text(&w, "policy", t->policy);
    write_text(&w, "name", t->name);
    write_description(&w, t);
    write_text(&w, "original", t->original);
    if (t->expires_ms != 0) {
        json_write_u64(&w, "expires_ms", t->expires_ms);
    }
    if (t->lifetime_ms != 0) {
        json_write_u64(&w, "lifetime_ms", t->lifetime_ms);
    }
    if (t->disabled) {
        json_write_bool(&w, "disabled", true);
    }
    if (t->configured) {
        json_write_bool(&w, "configured", true);
    }
    json_write_finish(&w);
    if (text.len > strlen("{}")) { /* a key without terms stores nothing */
        buf_append(out, text.data, text.len);
    }
    buf_free(&text);
}

void key_terms_free(struct key_terms *t)
{
    free(t->policy);
    free(t->name);
    free(t->description);
    free(t->original);
    free(t->imported);
    *t = (struct key_terms){.policy = NULL};
}
