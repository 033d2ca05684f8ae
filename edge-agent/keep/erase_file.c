#include "edge-agent/keep/erase_file.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "edge-agent/keep/erase_list.h"
#include "edge-agent/link/small_file.h"

#define NAME "erasures"
#define DAMAGED_NAME NAME ".damaged"

static const struct small_format format = {
    .damage =
        "the erasures and retention rules are damaged; the cluster will send "
        "them again, except for erasures from before the last enrolment",
    .bytes_max = 1U << 20, /* A full list takes a fifth of this. */
    .magic = 0x52455747u,  /* "GWER" */
    .sum = SMALL_FILE_SUM_LAST,
    .reserve_bytes_max = SIZE_MAX,
    .has_copy = true};

/* The next save syncs the folder. Until then, the damage would be found again.
 */
static void set_aside(const char *data, const char *path)
{
    char *aside = mem_printf("%s/" DAMAGED_NAME, data);
    struct err err = {{0}};

    if (rename(path, aside) != 0) {
        (void)err_errno(&err, "rename %s", path);
        log_line(LOG_ERROR, "could not set the damaged erasures aside", "err",
                 err.text, NULL);
    }
    free(aside);
}

int erase_file_load(const char *data, bool has_recordings,
                    struct erase_list *list, struct err *err)
{
    char *path = mem_printf("%s/" NAME, data);
    struct buf body = {0};
    int code = small_file_load(&format, path, &body, err);

    if (code == ERR_IO || (code == 0 && erase_list_decode(list, &body) != 0)) {
        code = small_file_damaged(&format, path);
    }
    if (code == ERR_CORRUPT && has_recordings) {
        set_aside(data, path);
    }
    list->dirty = code == ERR_CORRUPT;
    buf_free(&body);
    free(path);
    return code == ERR_NOT_FOUND || code == ERR_CORRUPT ? 0 : code;
}

int erase_file_save(const char *data, const struct erase_list *list,
                    struct err *err)
{
    char *path = mem_printf("%s/" NAME, data);
    struct buf body = {0};
    int code;

    erase_list_encode(list, &body);
    code = small_file_save(&format, data, path, &body, err);
    buf_free(&body);
    free(path);
    return code;
}

void erase_file_status(const char *data, struct json_writer *w)
{
    if (fs_has(data, DAMAGED_NAME)) {
        json_write_u64(w, "erasures_damaged", 1);
    }
}
