#include "edge-agent/update/sent_sources.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "edge-agent/link/small_file.h"

#define PATH "%s/sources.json"
/* Two texts, in which an escape takes up to six bytes, and an error. */
constexpr size_t STATE_MAX = 14 * PARCEL_SOURCES_MAX;

void sent_sources_load(struct sent_sources *s)
{
    char *path = mem_printf(PATH, s->data);
    struct json_tree *tree = small_file_load_json(path, STATE_MAX);
    const struct json_node *root = json_tree_root(tree);

    json_copy_text(root, "current", s->current, sizeof s->current);
    json_copy_text(root, "next", s->next, sizeof s->next);
    s->phase = update_phase_named(json_text_or(root, "phase", ""));
    s->offer = json_u64_or(root, "offer", 0);
    s->starts = json_u64_or(root, "starts", 0);
    json_copy_text(root, "error", s->error, sizeof s->error);
    json_tree_free(tree);
    free(path);
}

static int save(const struct sent_sources *s, const char *current,
                enum update_phase phase, struct err *err)
{
    char *path = mem_printf(PATH, s->data);
    struct buf b = {};
    struct json_writer w = json_write_start(&b);

    json_write_text(&w, "current", current);
    json_write_text(&w, "next", s->next);
    json_write_text(&w, "phase", update_phase_name(phase));
    json_write_u64(&w, "offer", s->offer);
    json_write_u64(&w, "starts", s->starts);
    json_write_text(&w, "error", phase == UPDATE_FAILED ? s->error : "");
    int code = small_file_save_json(
        path, SMALL_JSON_REPLACED | SMALL_JSON_COPIED, &w, err);

    free(path);
    return code;
}

int sent_sources_save(const struct sent_sources *s, struct err *err)
{
    return save(s, s->current, s->phase, err);
}

int sent_sources_try(struct sent_sources *s, const char *text, uint64_t offer,
                     struct err *err)
{
    CHECK(s->phase != UPDATE_TRIAL);
    snprintf(s->next, sizeof s->next, "%s", text);
    s->offer = offer;
    s->starts = 0;
    int code = save(s, s->current, UPDATE_TRIAL, err);

    s->phase = code == 0 ? UPDATE_TRIAL : UPDATE_NONE;
    return code;
}

int sent_sources_pass(const struct sent_sources *s, struct err *err)
{
    CHECK(s->phase == UPDATE_TRIAL);
    return save(s, s->next, UPDATE_NONE, err);
}

void sent_sources_fail(struct sent_sources *s, const char *why)
{
    struct err err;

    s->phase = UPDATE_FAILED;
    snprintf(s->error, sizeof s->error, "%s", why);
    log_line(LOG_ERROR, "the sources of a parcel failed", "err", why, nullptr);
    if (sent_sources_save(s, &err) != 0) {
        log_line(LOG_ERROR, "could not save the sources", "err", err.text,
                 nullptr);
    }
}
