#include "cli/frame/slices.h"

#include <string.h>

#include "base/check.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/progress.h"
#include "client/s3_client.h"

/* Slices begin small and double, so that progress shows at once. */
#define FIRST_VERSIONS 1000
#define PAIRS_MAX 32
#define COUNTS_MAX 12

struct sums {
    const char *const *names;
    uint64_t values[COUNTS_MAX];
};

static void add(struct sums *s, const struct json_node *slice)
{
    for (size_t i = 0; s->names[i] != NULL; i++) {
        CHECK(i < COUNTS_MAX);
        s->values[i] += json_u64_or(slice, s->names[i], 0);
    }
}

static void write_whole(const struct sums *s, const struct json_node *slice,
                        struct answer *out)
{
    struct json_writer w;

    answer_free(out);
    w = json_write_start(&out->text);
    for (const struct json_node *n = slice->first; n != NULL; n = n->next) {
        if (!names_have(s->names, n->name) &&
            strcmp(n->name, "slice_next") != 0) {
            buf_append(json_write_value(&w, n->name), n->raw, n->raw_len);
        }
    }
    for (size_t i = 0; s->names[i] != NULL; i++) {
        if (s->values[i] > 0 || json_at(slice, s->names[i]) != NULL) {
            json_write_u64(&w, s->names[i], s->values[i]);
        }
    }
    json_write_finish(&w);
    buf_char(&out->text, '\n');
    answer_parse(out);
}

static int ask(struct s3_client *c, const char *path, const char *const *pairs,
               const struct buf *body, uint64_t versions, const char *after,
               struct answer *out, struct err *err)
{
    const char *all[PAIRS_MAX] = {"slice", DECIMAL(versions), "slice-after",
                                  after};

    for (size_t i = 0; pairs[i] != NULL; i += 2) {
        CHECK(i + 6 < PAIRS_MAX);
        memcpy(&all[i + 4], &pairs[i], 2 * sizeof *pairs);
    }
    return body != NULL ? answer_post(c, path, all, body, out, err)
                        : answer_ask(c, "POST", path, all, out, err);
}

static bool has_any(const struct answer *a, const char *name)
{
    const struct json_node *list = json_at(a->root, name);

    return list != NULL && list->count > 0;
}

int slices_post(const struct cli_options *o, const char *path,
                const char *const *pairs, const struct buf *body,
                const char *enough, const char *const *counts,
                struct answer *out, struct err *err)
{
    struct answer kept = {0}, later = {0};
    struct sums sums = {.names = counts};
    uint64_t versions = FIRST_VERSIONS, done = 0;
    struct s3_client *c = NULL;
    const char *after = NULL;
    int rc = cli_open_admin(o, &c, err);

    while (rc == 0) {
        struct answer *a = has_any(&kept, "listed") || has_any(&kept, "names")
                               ? &later
                               : &kept;
        rc = ask(c, path, pairs, body, versions, after, a, err);
        if (rc == 0 && (a->root == NULL || a->root->kind != JSON_OBJECT)) {
            rc = err_set(err, ERR_CORRUPT, "the answer is not a JSON object");
        }
        if (rc != 0) {
            break;
        }
        add(&sums, a->root);
        /* A caller who may not list the bucket gets no counts, and no slices.
         */
        after = answer_text(a->root, "slice_next?");
        if (after[0] == '\0' ||
            (enough != NULL && json_u64_or(a->root, enough, 0) > 0)) {
            write_whole(&sums, kept.root, out);
            break;
        }
        done += versions;
        progress_looked(done);
        versions *= versions < SLICES_VERSIONS_MAX ? 2 : 1;
    }
    progress_wipe();
    answer_free(&later);
    answer_free(&kept);
    s3_client_free(c);
    return rc;
}
