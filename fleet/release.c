#include "fleet/release.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"

#define MAGIC "godwit-edge-release-1"
#define KEY_PREFIX "gwu1."
#define VERSION_PARTS 4

enum { X86_64, ARM64, ARMHF };
const char *const release_archs[] = {"x86_64", "arm64", "armhf", NULL};

/* ---- the line ---- */

static void put_hex(struct buf *out, const uint8_t *p, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        buf_printf(out, "%02x", p[i]);
    }
}

void release_statement(const struct release *r, struct buf *out)
{
    buf_printf(out, MAGIC " %s %s %llu ", r->version, r->arch,
               (unsigned long long)r->size);
    put_hex(out, r->sha256, sizeof r->sha256);
}

void release_format(const struct release *r, struct buf *out)
{
    release_statement(r, out);
    buf_char(out, ' ');
    put_hex(out, r->signature, r->signature_len);
}

/* Cuts the next word off *@rest. Returns "" after the last. */
static const char *next_word(char **rest)
{
    return *rest != NULL ? strsep(rest, " ") : "";
}

static bool take_words(char *rest, struct release *r)
{
    const char *magic = next_word(&rest), *version = next_word(&rest);
    const char *arch = next_word(&rest), *size = next_word(&rest);
    const char *sha256 = next_word(&rest), *signature = next_word(&rest);

    r->arch = release_arch(arch);
    r->signature_len = strlen(signature) / 2;
    if (strcmp(magic, MAGIC) != 0 || !release_version_ok(version) ||
        r->arch == NULL || r->signature_len == 0 ||
        r->signature_len > sizeof r->signature) {
        return false;
    }
    memcpy(r->version, version, strlen(version) + 1);
    return text_u64(size, &r->size) && r->size > 0 &&
           r->size <= RELEASE_SIZE_MAX &&
           text_unhex(sha256, strlen(sha256), r->sha256, sizeof r->sha256) &&
           text_unhex(signature, strlen(signature), r->signature,
                      r->signature_len);
}

int release_parse(const char *line, struct release *out, struct err *err)
{
    struct release r = {.arch = NULL};
    char *copy = mem_strdup(line);
    struct buf again = {0};
    bool ok = take_words(copy, &r);

    if (ok) {
        release_format(&r, &again);
        ok = strcmp((char *)again.data, line) == 0;
    }
    buf_free(&again);
    free(copy);
    if (!ok) {
        return err_set(err, ERR_BAD_INPUT,
                       "this is not a release file made by godwit edge sign");
    }
    *out = r;
    return 0;
}

/* ---- versions ---- */

static bool read_version(const char *text, uint64_t parts[VERSION_PARTS])
{
    memset(parts, 0, VERSION_PARTS * sizeof parts[0]);
    if (strlen(text) > RELEASE_VERSION_MAX) {
        return false;
    }
    for (int i = 0; i < VERSION_PARTS; i++) {
        size_t len = strcspn(text, ".");
        if (!text_u64_n(text, len, &parts[i])) {
            return false;
        }
        if (text[len] == '\0') {
            return true;
        }
        text += len + 1;
    }
    return false;
}

bool release_version_ok(const char *version)
{
    uint64_t parts[VERSION_PARTS];

    return read_version(version, parts);
}

bool release_is_newer(const char *a, const char *b)
{
    uint64_t x[VERSION_PARTS], y[VERSION_PARTS];

    if (!read_version(a, x)) {
        return false;
    }
    if (!read_version(b, y)) {
        return true;
    }
    for (int i = 0; i < VERSION_PARTS; i++) {
        if (x[i] != y[i]) {
            return x[i] > y[i];
        }
    }
    return false;
}

/* ---- processors ---- */

const char *release_arch(const char *name)
{
    int i = names_find(release_archs, name);

    return i >= 0 ? release_archs[i] : NULL;
}

/* Source: System V ABI, "ELF Header". Byte 4 is 1 for 32 bits and 2 for 64,
 * byte 5 is 1 for little-endian, and the machine is at byte 18. */
const char *release_arch_of(const void *program, size_t len)
{
    static const uint8_t kinds[][2] = {
        [X86_64] = {2, 62}, [ARM64] = {2, 183}, [ARMHF] = {1, 40}};
    const uint8_t *p = program;

    if (len < 20 || memcmp(p, "\177ELF", 4) != 0 || p[5] != 1 || p[19] != 0) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (p[4] == kinds[i][0] && p[18] == kinds[i][1]) {
            return release_archs[i];
        }
    }
    return NULL;
}

const char *release_own_arch(void)
{
#if defined(__x86_64__)
    return release_archs[X86_64];
#elif defined(__AARCH64EL__)
    return release_archs[ARM64];
#elif defined(__ARMEL__) && defined(__ARM_PCS_VFP)
    return release_archs[ARMHF];
#else
    return NULL;
#endif
}

/* ---- shares and keys ---- */

bool release_is_in_share(const char *device, uint64_t percent)
{
    uint8_t sum[PRIM_SHA256];

    prim_sha256(device, strlen(device), sum);
    return ((uint64_t)sum[0] << 8 | sum[1]) * 100 / 65536 < percent;
}

void release_key_format(const uint8_t point[PKI_POINT], struct buf *out)
{
    buf_str(out, KEY_PREFIX);
    put_hex(out, point, PKI_POINT);
}

bool release_key_parse(const char *text, uint8_t point[PKI_POINT])
{
    return text_starts(text, KEY_PREFIX) &&
           text_unhex(text + strlen(KEY_PREFIX),
                      strlen(text) - strlen(KEY_PREFIX), point, PKI_POINT);
}
