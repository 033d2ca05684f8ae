#include "edge-agent/intake/account_file.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/prim.h"
#include "edge-agent/intake/account.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/link/reserve.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/ring/timebase.h"

#define FOLDER "%s/accounts"

static const struct small_format format = {
    .damage = "the account of a source is damaged; its counts begin anew",
    .bytes_max = 512,
    .magic = 0x43415747u, /* "GWAC" */
    .sum = SMALL_FILE_SUM_LAST,
    .reserve_bytes_max = SIZE_MAX};

static_assert(ENTRY_KINDS == 10, "the files on devices have ten counts");

static uint64_t number(struct small_codec *c, uint64_t value)
{
    return small_file_number(c, value, UINT64_MAX);
}

static void code_state(struct small_codec *c, struct account_state *s)
{
    uint64_t *numbers[] = {
        &s->waiting,       &s->held.fleeting,  &s->held.object_id,
        &s->held.offset,   &s->held.check,     &s->mount,
        &s->written_ms,    &s->doubt_after_ms, &s->doubt_before_ms,
        &s->untold_doubts, &s->untold_repeats, &s->untold_absent};

    for (size_t i = 0; i < ENTRY_KINDS; i++) {
        s->count[i] = number(c, s->count[i]);
    }
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        *numbers[i] = number(c, *numbers[i]);
    }
    s->running = number(c, s->running) != 0;
    s->exposed = number(c, s->exposed) != 0;
    s->volume = (uint32_t)number(c, s->volume);
    for (size_t i = 0; i < ACCOUNT_VOLUMES_MAX; i++) {
        struct account_volume *v = &s->others[i];
        uint64_t word = number(c, (uint64_t)v->is_mounted << 32 | v->id);

        *v = (struct account_volume){(uint32_t)word, word >> 32 != 0,
                                     number(c, v->files)};
    }
}

char *account_file_path(const char *data, const char *kind, const char *name)
{
    uint8_t digest[PRIM_SHA256];

    prim_sha256(name, strlen(name), digest);
    return mem_printf(FOLDER "/%s-%016" PRIx64, data, kind, load_u64(digest));
}

int account_file_load(const char *path, struct account_state *out)
{
    struct buf body = {0};
    struct small_codec c = {0};
    int code = small_file_load(&format, path, &body, NULL);

    *out = (struct account_state){0};
    if (code != 0) {
        return code;
    }
    wire_init(&c.in, body.data, body.len);
    code_state(&c, out);
    if (!wire_done(&c.in)) {
        *out = (struct account_state){0};
        code = small_file_damaged(&format, path);
    }
    buf_free(&body);
    return code;
}

static int create(const char *data, const char *path, const struct buf *body,
                  struct err *err)
{
    char *folder = mem_printf(FOLDER, data);
    int code = reserve_mkdirs(data, folder, err);

    free(folder);
    return code == 0 ? small_file_save(&format, data, path, body, err) : code;
}

int account_file_save(const char *data, const char *path,
                      const struct account_state *s, bool durably,
                      struct err *err)
{
    struct account_state copy = *s;
    struct buf body = {0};
    int code = 0;

    code_state(&(struct small_codec){.out = &body}, &copy);
    if (!small_file_overwrite(&format, path, &body, durably)) {
        code = create(data, path, &body, err);
    }
    buf_free(&body);
    return code;
}

uint64_t account_file_mount(const char *data)
{
    return timebase_boot() + file_mount_id(data);
}
