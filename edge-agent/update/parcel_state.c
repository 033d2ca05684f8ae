#include "edge-agent/update/parcel_state.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/fs.h"
#include "base/mem.h"
#include "base/text.h"
#include "edge-agent/link/device_id.h"
#include "edge-agent/link/reserve.h"
#include "edge-agent/update/update_state.h"

#define HEAD_MAX 128 /* a number and a digest */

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

int parcel_state_load(const char *data, uint64_t number, struct parcel *out,
                      struct err *err)
{
    char *path = mem_printf("%s/parcel", data);
    struct buf b = {0};
    int code = fs_read(path, HEAD_MAX + PARCEL_TEXT_MAX, &b, err);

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
    buf_free(&b);
    free(path);
    return code;
}

int parcel_state_judge(const struct parcel *next, const struct parcel *held,
                       const struct config_list *keys,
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
    code = parcel_check_follows(next, held, place, err);
    free(place);
    return code == 0 ? parcel_check_recipients(next, err) : code;
}
