#include "edge-agent/update/parcel_state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "edge-agent/link/device_id.h"
#include "edge-agent/link/reserve.h"
#include "edge-agent/link/state_file.h"
#include "edge-agent/update/update_state.h"

#define HEAD_MAX 128 /* a number and a digest */

_Static_assert(PARCEL_TEXT_MAX <= DEVICE_ID_JSON_MAX,
               "an identity holds parcels");

static int take_file(char *text, uint64_t number, struct parcel *out)
{
    const char *own = strsep(&text, " "), *sha256 = strsep(&text, "\n");
    struct parcel p;
    uint64_t saved;

    if (text == NULL || !text_u64(own, &saved)) {
        return ERR_CORRUPT;
    }
    if (saved != number) {
        return 0;
    }
    if (parcel_parse(text, strlen(text), &p, NULL) != 0) {
        return ERR_CORRUPT;
    }
    if (strcmp(p.sha256, sha256) != 0) {
        parcel_free(&p);
        return ERR_CORRUPT;
    }
    *out = p;
    return 0;
}

static bool is_sound(const void *number, const struct buf *file)
{
    char *text = mem_strdup((const char *)file->data);
    struct parcel p = {.serial = 0};
    /* No digest covers the number, so the copy decides if that differs. */
    bool sound =
        take_file(text, *(const uint64_t *)number, &p) == 0 && p.serial != 0;

    parcel_free(&p);
    free(text);
    return sound;
}

static int load_held(const char *data, uint64_t number, struct parcel *out,
                     struct err *err)
{
    char *path = mem_printf("%s/parcel", data);
    struct buf b = {0};
    int code = state_file_read(path, HEAD_MAX + PARCEL_TEXT_MAX, is_sound,
                               &number, &b, err);

    if (code == 0 && take_file((char *)b.data, number, out) != 0) {
        code = err_set(err, ERR_CORRUPT,
                       "%s is damaged; without this file, the device seals to "
                       "its first recipients until it has fetched the parcel "
                       "again",
                       path);
    }
    buf_free(&b);
    free(path);
    return code == ERR_NOT_FOUND ? 0 : code;
}

/* The sync reports a parcel that is refused, when it is offered it again. */
static void accept_offered(const char *data, const struct device_id *id,
                           const struct config_list *keys, struct parcel *held)
{
    struct device_id_settings enrolled = {0};
    struct parcel p = {.serial = 0};

    if (parcel_parse(id->offered_parcel.data, id->offered_parcel.len, &p,
                     NULL) == 0 &&
        p.serial > held->serial &&
        device_id_settings_read(&id->settings, &enrolled, NULL) == 0 &&
        parcel_state_judge(&p, held, keys, id->device, &enrolled, NULL) == 0) {
        /* If this fails, the next start accepts it again. */
        (void)parcel_state_save(data, id->number, &p, NULL);
        parcel_free(held);
        *held = p;
    } else {
        parcel_free(&p);
    }
    device_id_settings_free(&enrolled);
}

int parcel_state_load(const char *data, const struct device_id *id,
                      const struct config_list *keys, struct parcel_state *out,
                      struct err *err)
{
    const struct buf *kept = &id->kept_parcel;
    int code = load_held(data, id->number, &out->held, err);

    if (code != 0) {
        return code;
    }
    if (kept->len > 0 &&
        parcel_parse(kept->data, kept->len, &out->kept, err) != 0) {
        return err_wrap(err, ERR_CORRUPT, "identity/parcel.kept");
    }
    if (keys != NULL && id->offered_parcel.len > 0) {
        accept_offered(data, id, keys, &out->held);
    }
    return 0;
}

void parcel_state_free(struct parcel_state *s)
{
    parcel_free(&s->held);
    parcel_free(&s->kept);
}

struct parcel *parcel_state_in_force(struct parcel_state *s)
{
    /* A restored store may offer an older parcel of the same group. */
    if (s->held.recipient_count == 0 ||
        (s->kept.serial > s->held.serial &&
         strcmp(s->kept.place, s->held.place) == 0)) {
        return &s->kept;
    }
    return &s->held;
}

/* Returns true if @next names a key that the device has not had, and none of
 * the
 * @former ones that @p has retired. That is a choice, such as a new owner's. */
static bool chooses_new_keys(const struct config_list *next,
                             const struct config_list *former, struct parcel *p)
{
    bool has_new = false;

    for (size_t i = 0; i < next->count; i++) {
        if (names_include(p->recipients, p->recipient_count, next->items[i])) {
            continue;
        }
        if (names_include(former->items, former->count, next->items[i])) {
            return false;
        }
        has_new = true;
    }
    return has_new;
}

void parcel_state_carry_over(const char *data, struct device_id *next)
{
    struct device_id_settings before = {0}, after = {0};
    struct parcel_state state = {.held.serial = 0};
    struct device_id present = {0};

    if (device_id_load(data, &present, NULL) == 0 &&
        parcel_state_load(data, &present, NULL, &state, NULL) == 0 &&
        device_id_settings_read(&present.settings, &before, NULL) == 0 &&
        device_id_settings_read(&next->settings, &after, NULL) == 0) {
        struct parcel *p = parcel_state_in_force(&state);

        if (p->recipient_count > 0 && !device_id_seals_to_cluster(&after) &&
            !chooses_new_keys(&after.recipients, &before.recipients, p)) {
            buf_append(&next->kept_parcel, p->text, p->len);
        }
    }
    device_id_settings_free(&before);
    device_id_settings_free(&after);
    parcel_state_free(&state);
    device_id_free(&present);
}

int parcel_state_remove(const char *data, struct err *err)
{
    char *path = mem_printf("%s/parcel", data);
    int code = 0;

    if (unlink(path) == 0) {
        code = fs_sync_dir(data, err);
    } else if (errno != ENOENT) {
        code = err_errno(err, "remove %s", path);
    }
    free(path);
    return code;
}

int parcel_state_retire(const char *data, struct device_id *id, struct err *err)
{
    [[gnu::cleanup(parcel_state_free)]] struct parcel_state state = {};
    int code = parcel_state_load(data, id, nullptr, &state, err);

    if (code == 0 && parcel_state_in_force(&state) == &state.held) {
        buf_clear(&id->kept_parcel);
        buf_append(&id->kept_parcel, state.held.text, state.held.len);
        code = device_id_save(data, id, err);
    }
    return code == 0 ? parcel_state_remove(data, err) : code;
}

/* Nothing checks the signature of a kept parcel. This one outranks the former
 * owner's, which a server could offer again if the device stays below its
 * place, and gives way to all others. */
void parcel_state_impose(const struct parcel *keys, struct device_id *id)
{
    [[gnu::cleanup(parcel_free)]] struct parcel former = {};
    struct parcel p = *keys;

    (void)parcel_parse(id->kept_parcel.data, id->kept_parcel.len, &former,
                       nullptr);
    buf_free(&id->offered_parcel);
    buf_free(&id->kept_parcel);
    if (p.recipient_count > 0) {
        p.serial = former.serial + (former.serial < PARCEL_SERIAL_MAX);
        p.place = former.serial != 0 ? former.place : "/";
        parcel_statement(&p, &id->kept_parcel);
        buf_str(&id->kept_parcel, "signature 00\n");
    }
}

int parcel_state_save(const char *data, uint64_t number, const struct parcel *p,
                      struct err *err)
{
    char *path = mem_printf("%s/parcel", data);
    struct buf b = {0};
    int code;

    buf_printf(&b, "%llu %s\n%s", (unsigned long long)number, p->sha256,
               p->text);
    /* A full disk must not keep a retired key in use. */
    code = reserve_write(data, path, &b, 0600, err);
    if (code == 0) {
        state_file_copy(path, &b);
    }
    buf_free(&b);
    free(path);
    return code;
}

int parcel_state_judge(const struct parcel *next, const struct parcel *held,
                       const struct config_list *keys, const char *device,
                       const struct device_id_settings *enrolled,
                       struct err *err)
{
    char *place;
    int code;

    if (!update_is_signed(keys, next->text, next->signed_len, next->signature,
                          next->signature_len)) {
        return err_set(
            err, ERR_DENIED,
            "the parcel is not signed by any key given with --update-key");
    }
    if (next->recipient_count > 0 && device_id_seals_to_cluster(enrolled)) {
        return err_set(err, ERR_DENIED,
                       "the parcel has recipients, but this device seals to "
                       "the cluster");
    }
    place = mem_printf("%s/%s", enrolled->bucket,
                       enrolled->prefix != NULL ? enrolled->prefix : "");
    code = parcel_check_follows(next, held, place, device, err);
    free(place);
    return code == 0 ? parcel_check_recipients(next, err) : code;
}
