#include "edge-agent/update/update_state.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "edge-agent/link/edge_tls.h"
#include "edge-agent/link/small_file.h"

#define STATE_MAX 4096 /* two lines and an error */
#define NAME_HASH 8    /* bytes of the digest in a program's name */
#define NAME_SIZE (sizeof "godwit-edge-" + 2 * NAME_HASH)

static const char *const phases[] = {"none", "downloading", "trial", "failed"};

const char *update_phase_name(enum update_phase phase)
{
    return phases[phase];
}

enum update_phase update_phase_named(const char *name)
{
    enum update_phase phase = UPDATE_FAILED;

    while (phase > UPDATE_NONE && strcmp(name, phases[phase]) != 0) {
        phase--;
    }
    return phase;
}

/* ---- programs ---- */

static const char *program_name(const struct release *r, char out[NAME_SIZE])
{
    char hex[2 * NAME_HASH + 1];

    snprintf(out, NAME_SIZE, "godwit-edge-%s",
             text_hex(r->sha256, NAME_HASH, hex));
    return out;
}

char *update_program_path(const char *data, const struct release *r)
{
    char name[NAME_SIZE];

    return mem_printf("%s/update/%s", data, program_name(r, name));
}

int update_program_write(const char *data, const struct release *r,
                         uint64_t offset, const void *p, size_t len,
                         struct err *err)
{
    char *path = update_program_path(data, r);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0700);
    size_t done = 0;
    ssize_t n = 1;
    int code = 0;

    while (fd >= 0 && done < len && n > 0) {
        n = pwrite(fd, (const char *)p + done, len - done,
                   (off_t)(offset + done));
        done += n > 0 ? (size_t)n : 0;
    }
    if (fd < 0 || done < len || fdatasync(fd) != 0) {
        code = err_errno(err, "%s", path);
    }
    if (fd >= 0) {
        close(fd);
    }
    free(path);
    return code;
}

int update_program_check(const char *data, const struct release *r,
                         struct err *err)
{
    char *path = update_program_path(data, r);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    uint8_t block[4096], sum[PRIM_HASH_MAX];
    struct prim_hash hash;
    ssize_t n;

    prim_hash_init(&hash, PRIM_HASH_SHA256);
    while (fd >= 0 && (n = read(fd, block, sizeof block)) > 0) {
        prim_hash_update(&hash, block, (size_t)n);
    }
    prim_hash_final(&hash, sum);
    if (fd >= 0) {
        (void)fdatasync(fd); /* its writer may have been killed before that */
        close(fd);
    }
    free(path);
    return memcmp(sum, r->sha256, sizeof r->sha256) == 0
               ? 0
               : err_set(err, ERR_MISMATCH,
                         "the program does not match its signed digest");
}

/* Also removes the temporary files that a power cut has left. */
static void remove_others(const char *data, const struct update_state *s)
{
    char *path = mem_printf("%s/update", data);
    DIR *dir = opendir(path);
    char current[NAME_SIZE], next[NAME_SIZE];

    program_name(&s->current, current);
    program_name(&s->next, next);
    for (struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;) {
        if ((text_starts(e->d_name, "godwit-edge-") ||
             text_starts(e->d_name, "state.json.")) &&
            strcmp(e->d_name, current) != 0 && strcmp(e->d_name, next) != 0) {
            (void)unlinkat(dirfd(dir), e->d_name, 0);
        }
    }
    if (dir != NULL) {
        closedir(dir);
    }
    free(path);
}

/* ---- the state ---- */

void update_state_load(const char *data, struct update_state *out)
{
    char *path = mem_printf("%s/update/state.json", data);
    struct json_tree *tree = small_file_load_json(path, STATE_MAX);
    const struct json_node *root = json_tree_root(tree);

    *out = (struct update_state){.phase = UPDATE_NONE};
    (void)release_parse(json_text_or(root, "current", ""), &out->current, NULL);
    (void)release_parse(json_text_or(root, "next", ""), &out->next, NULL);
    if (out->next.size > 0) {
        out->phase = update_phase_named(json_text_or(root, "phase", ""));
    }
    out->given_up = json_is_true(root, "given_up");
    out->offer = json_u64_or(root, "offer", 0);
    out->starts = json_u64_or(root, "starts", 0);
    json_copy_text(root, "error", out->error, sizeof out->error);
    json_tree_free(tree);
    free(path);
}

static void put_release(struct json_writer *w, const char *name,
                        const struct release *r)
{
    struct buf line = {0};

    if (r->size > 0) {
        release_format(r, &line);
        json_write_text(w, name, (const char *)line.data);
    }
    buf_free(&line);
}

int update_state_save(const char *data, const struct update_state *s,
                      struct err *err)
{
    char *path = mem_printf("%s/update/state.json", data);
    struct buf b = {0};
    struct json_writer w = json_write_start(&b);
    int code;

    put_release(&w, "current", &s->current);
    if (s->given_up) {
        json_write_bool(&w, "given_up", true);
    }
    put_release(&w, "next", &s->next);
    json_write_text(&w, "phase", phases[s->phase]);
    json_write_u64(&w, "offer", s->offer);
    json_write_u64(&w, "starts", s->starts);
    json_write_text(&w, "error", s->phase == UPDATE_FAILED ? s->error : "");
    /* It can span sectors. Torn, it would read as no update at all, and the
     * next save would remove the programs that it named. */
    code = small_file_save_json(path, SMALL_JSON_REPLACED | SMALL_JSON_COPIED,
                                &w, err);
    if (code == 0) {
        remove_others(data, s);
    }
    free(path);
    return code;
}

void update_state_fail(const char *data, struct update_state *s,
                       const char *why)
{
    struct err err = {{0}};

    s->phase = UPDATE_FAILED;
    snprintf(s->error, sizeof s->error, "%s", why);
    log_line(LOG_ERROR, "an update failed", "version", s->next.version, "err",
             why, NULL);
    if (update_state_save(data, s, &err) != 0) {
        log_line(LOG_ERROR, "could not save the state of updates", "err",
                 err.text, NULL);
    }
}

/* ---- decisions ---- */

bool update_is_signed(const struct config_list *keys, const void *p, size_t len,
                      const void *signature, size_t signature_len)
{
    uint8_t point[PKI_POINT];
    bool good = false;

    for (size_t i = 0; i < keys->count && !good; i++) {
        good = release_key_parse(keys->items[i], point) &&
               edge_tls_is_signed(point, p, len, signature, signature_len);
    }
    return good;
}

static bool is_signed(const struct config_list *keys, const struct release *r)
{
    struct buf statement = {0};
    bool good;

    release_statement(r, &statement);
    good = update_is_signed(keys, statement.data, statement.len, r->signature,
                            r->signature_len);
    buf_free(&statement);
    return good;
}

int update_judge(const struct update_options *o, const struct release *r,
                 const char *running, struct err *err)
{
    if (!is_signed(o->keys, r)) {
        return err_set(
            err, ERR_DENIED,
            "the release is not signed by any key given with --update-key");
    }
    if (r->arch != release_own_arch()) {
        return err_set(err, ERR_DENIED, "the release is for %s processors",
                       r->arch);
    }
    if (!release_is_newer(r->version, running)) {
        return err_set(err, ERR_DENIED, "the release is not newer than %s",
                       running);
    }
    return 0;
}

bool update_is_proven(const struct update_evidence *e, uint64_t trial_ms)
{
    return e->reported &&
           (e->delivered || (!e->waiting && e->elapsed_ms >= trial_ms / 2));
}
