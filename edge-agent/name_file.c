#include "edge-agent/name_file.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/text_file.h"
#include "base/names.h"

constexpr size_t FILE_MAX = 4096; /* an attribute in sysfs has one page */

/* The device tree ends a string with NUL, and an EEPROM is filled with 0xff. */
static bool is_padding(char c)
{
    return c == '\0' || c == '\xff' || strchr(" \t\r\n", c) != nullptr;
}

int name_file_parse(const char *bytes, size_t len,
                    char out[NAME_FILE_NAME_MAX + 1], struct err *err)
{
    char name[NAME_FILE_NAME_MAX + 1] = "";

    while (len > 0 && is_padding(bytes[len - 1])) {
        len--;
    }
    bytes = text_file_trim(bytes, &len);
    if (len == 0) {
        return err_set(err, ERR_BAD_INPUT, "the file has no name in it");
    }
    for (size_t i = 0; i < len && i < NAME_FILE_NAME_MAX; i++) {
        name[i] = (char)(bytes[i] == ':' ? '-' : bytes[i]);
    }
    if (strlen(name) != len || name[0] == '.' ||
        !name_is_plain(name, "._-", NAME_FILE_NAME_MAX)) {
        return err_set(err, ERR_BAD_INPUT,
                       "the file must have one word of at most %zu letters, "
                       "digits, dots, colons, hyphens or underscores, which "
                       "does not begin with a dot",
                       NAME_FILE_NAME_MAX);
    }
    /* systemd writes that word into /etc/machine-id before the first boot. */
    if (strspn(name, "0-") == len || strcmp(name, "uninitialized") == 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s is a placeholder, which other devices have too",
                       name);
    }
    CHECK(len <= NAME_FILE_NAME_MAX);
    memcpy(out, name, len + 1);
    return 0;
}

int name_file_read(const char *path, char out[NAME_FILE_NAME_MAX + 1],
                   struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};
    int code = fs_read(path, FILE_MAX, &text, err);

    if (code != 0) {
        return err_wrap(err, code, "--name-file");
    }
    text_file_unmark(&text);
    code = name_file_parse((const char *)text.data, text.len, out, err);
    return err_wrap(err, code, "--name-file %s", path);
}
