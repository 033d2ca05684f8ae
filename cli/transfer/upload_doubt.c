#include "cli/transfer/upload_doubt.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/fs.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/transfer/folder.h"
#include "crypto/digest.h"

#define FOLDER "doubts"
#define HASH_BYTES 16

char *upload_state_folder(const char *name)
{
    const char *base = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");

    if (base != NULL && *base == '/') {
        return mem_printf("%s/godwit/%s", base, name);
    }
    if (home != NULL && *home != '\0') {
        return mem_printf("%s/.local/state/godwit/%s", home, name);
    }
    return NULL;
}

static const char *name_of(struct upload_doubt d, char out[2 * HASH_BYTES + 1])
{
    char *text = mem_printf("%s\n%s\n%s", d.endpoint, d.bucket, d.key);
    uint8_t sum[DIGEST_MAX];

    digest_of(DIGEST_SHA256, text, strlen(text), sum);
    free(text);
    return text_hex(sum, HASH_BYTES, out);
}

static enum doubt_noted create_note(const char *folder, struct upload_doubt d)
{
    char name[2 * HASH_BYTES + 1];
    char *path = mem_printf("%s/%s", folder, name_of(d, name));
    int fd =
        open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
    bool existed = fd < 0 && errno == EEXIST;

    free(path);
    if (fd < 0) {
        return existed ? DOUBT_OLD : DOUBT_NOT_NOTED;
    }
    close(fd);
    return DOUBT_NEW;
}

enum doubt_noted upload_doubt_note(struct upload_doubt d)
{
    char *folder = upload_state_folder(FOLDER);
    enum doubt_noted noted = DOUBT_NOT_NOTED;

    if (folder != NULL && fs_mkdirs(folder, NULL) == 0) {
        noted = create_note(folder, d);
    }
    free(folder);
    return noted;
}

void upload_doubt_clear(struct upload_doubt d)
{
    char *folder = upload_state_folder(FOLDER);
    char name[2 * HASH_BYTES + 1];

    if (folder != NULL) {
        char *path = mem_printf("%s/%s", folder, name_of(d, name));
        unlink(path);
        free(path);
    }
    free(folder);
}

void *upload_doubts_read(void)
{
    char *folder = upload_state_folder(FOLDER);
    DIR *dir = folder != NULL ? opendir(folder) : NULL;
    void *doubts = NULL;

    free(folder);
    if (dir == NULL) {
        return NULL;
    }
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        if (e->d_name[0] != '.') {
            folder_set_add(&doubts, mem_strdup(e->d_name));
        }
    }
    closedir(dir);
    return doubts;
}

bool upload_doubts_have(void *const *doubts, struct upload_doubt d)
{
    char name[2 * HASH_BYTES + 1];

    return *doubts != NULL && folder_set_has(doubts, name_of(d, name));
}
