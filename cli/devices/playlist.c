#include "cli/devices/playlist.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/number.h"
#include "base/text.h"
#include "fleet/init_segment.h"

#define GAP_MS 2000 /* after a longer pause, a player starts its clock anew */
/* Names have whole seconds, so neighbours overlap. */
#define NAME_ERROR_MS 1500
#define LENGTH_MIN_MS 100 /* stands for the length of a clip that has none */
/* A recorder begins all its streams within this time. */
#define TOGETHER_MS 10000
#define SUFFIX_LEN 9 /* of "~1a2b3c4d" */
#define DIGITS "0123456789"

enum kind { NO_VIDEO, TRANSPORT_STREAM, FRAGMENT, COMPLETE };

static enum kind kind_of(const struct playlist *p, const char *key)
{
    static const struct {
        const char *extension;
        enum kind kind;
    } kinds[] = {{".ts", TRANSPORT_STREAM}, {".m4s", FRAGMENT},
                 {".mp4", COMPLETE},        {".mkv", COMPLETE},
                 {".mov", COMPLETE},        {".avi", COMPLETE},
                 {".webm", COMPLETE},       {".flv", COMPLETE}};
    const char *extension = strrchr(key, '.');

    if (p->mp4_are_fragments && extension != NULL &&
        text_ieq(extension, ".mp4")) {
        return FRAGMENT;
    }
    for (size_t i = 0; extension != NULL && i < sizeof kinds / sizeof *kinds;
         i++) {
        if (text_ieq(extension, kinds[i].extension)) {
            return kinds[i].kind;
        }
    }
    return NO_VIDEO;
}

bool playlist_needs_init(const struct playlist *p, const char *key)
{
    return kind_of(p, key) == FRAGMENT;
}

bool playlist_is_fragment(const uint8_t *bytes, size_t len)
{
    /* The types of the first box: ISO/IEC 14496-12, sections 8.8 and 8.16. */
    static const char *const types[] = {"styp", "sidx", "prft", "emsg", "moof"};

    for (size_t i = 0; len >= 8 && i < sizeof types / sizeof *types; i++) {
        if (memcmp(bytes + 4, types[i], 4) == 0) {
            return true;
        }
    }
    return false;
}

const struct playlist_clip *playlist_find_init(const struct playlist *p,
                                               const char *key)
{
    for (size_t i = 0; i < p->init_count; i++) {
        if (strcmp(p->inits[i].key, key) == 0) {
            return &p->inits[i];
        }
    }
    return NULL;
}

/* Returns the length of @key without its extension, and without the suffix that
 * an object gets if its name is taken. */
static size_t stem_len(const char *key)
{
    const char *dot = strrchr(key, '.');
    size_t len = dot != NULL ? (size_t)(dot - key) : strlen(key);

    return len > SUFFIX_LEN && key[len - SUFFIX_LEN] == '~' ? len - SUFFIX_LEN
                                                            : len;
}

/* Returns true if the agent took @copy while @clip had stopped growing. */
static bool is_copy_of(const struct playlist_clip *copy,
                       const struct playlist_clip *clip)
{
    return stem_len(copy->key) == stem_len(clip->key) &&
           strncmp(copy->key, clip->key, stem_len(copy->key)) == 0 &&
           copy->begin_ms <= clip->begin_ms + NAME_ERROR_MS &&
           clip->begin_ms <= copy->begin_ms + NAME_ERROR_MS &&
           copy->end_ms + NAME_ERROR_MS < clip->end_ms;
}

static enum kind kind_in(const struct playlist *p, size_t clip)
{
    const struct playlist_clip *c = &p->clips[clip];

    if (playlist_find_init(p, c->key) != NULL ||
        (clip > 0 && is_copy_of(c, c - 1)) ||
        (clip + 1 < p->count && is_copy_of(c, c + 1))) {
        return NO_VIDEO;
    }
    return kind_of(p, c->key);
}

/* Returns how alike the names begin, or 0 unless @key is below the folder. */
static size_t likeness(const char *init, const char *key)
{
    size_t len = init_segment_folder_len(init, strlen(init));

    if (strncmp(init, key, len) != 0) {
        return 0;
    }
    while (init[len] != '\0' && init[len] == key[len]) {
        len++;
    }
    return len + 1;
}

static const char *name_of(const char *key)
{
    return key + init_segment_folder_len(key, strlen(key));
}

/* What follows "init" in a name, such as "stream0" in init-stream0.m4s. */
struct label {
    const char *text;
    size_t len;
};

/* It ends before a time or a counter, which has more than two digits. */
static struct label label_of(const struct playlist_clip *init)
{
    struct label l = {strstr(name_of(init->key), "init"), 0};

    l.text = l.text != NULL ? l.text + strlen("init") : "";
    l.text += strspn(l.text, "-_");
    while (strchr(".~", l.text[l.len]) == NULL &&
           strspn(l.text + l.len, DIGITS) <= 2) {
        l.len++;
    }
    while (l.len > 0 && strchr("-_", l.text[l.len - 1]) != NULL) {
        l.len--;
    }
    return l;
}

/* Returns true if they belong to two streams of one run of a recorder. */
static bool are_siblings(const struct playlist_clip *a,
                         const struct playlist_clip *b)
{
    struct label left, right;

    if (a->taken_ms > b->taken_ms + TOGETHER_MS ||
        b->taken_ms > a->taken_ms + TOGETHER_MS) {
        return false;
    }
    left = label_of(a);
    right = label_of(b);
    return left.len != right.len ||
           memcmp(left.text, right.text, left.len) != 0;
}

static bool has_sibling(const struct playlist *p,
                        const struct playlist_clip *init)
{
    for (size_t i = 0; i < p->init_count; i++) {
        if (are_siblings(init, &p->inits[i])) {
            return true;
        }
    }
    return false;
}

/* Returns 0 unless the name in @key has the label of @init. It is more for an
 * earlier place, because a segment's counter comes last, and then for a longer
 * label. A bare number may count a recorder's runs instead of its streams. */
static uint64_t label_fit(const struct playlist *p,
                          const struct playlist_clip *init, const char *key)
{
    const struct label l = label_of(init);
    const char *name = name_of(key), *end = strrchr(name, '.');

    for (const char *at = name; l.len > 0 && at < end; at++) {
        if (strncmp(at, l.text, l.len) == 0 &&
            (at == name || !isdigit((unsigned char)at[-1]))) {
            return strspn(l.text, DIGITS) < l.len || has_sibling(p, init)
                       ? (uint64_t)(end - at) << 16 | l.len
                       : 0;
        }
    }
    return 0;
}

/* Returns how well the names fit, or 0 if @init cannot be the one of @key. */
static uint64_t fit(const struct playlist *p, const struct playlist_clip *init,
                    const char *key)
{
    uint64_t like = likeness(init->key, key);

    return like > 0 ? like << 32 | label_fit(p, init, key) : 0;
}

/* Of two that fit equally, it is the last one before the clip. One that
 * was written together with its first segment may have been taken after it. */
static bool is_closer(const struct playlist_clip *init,
                      const struct playlist_clip *other, uint64_t clip_ms)
{
    if (init->taken_ms > clip_ms || other->taken_ms > clip_ms) {
        return init->taken_ms < other->taken_ms;
    }
    return init->taken_ms > other->taken_ms;
}

const struct playlist_clip *playlist_init_of(const struct playlist *p,
                                             const struct playlist_clip *clip)
{
    const struct playlist_clip *best = NULL;
    uint64_t most = 0;

    for (size_t i = 0; playlist_needs_init(p, clip->key) && i < p->init_count;
         i++) {
        const struct playlist_clip *init = &p->inits[i];
        uint64_t like = fit(p, init, clip->key);

        if (like > most || (like == most && best != NULL &&
                            is_closer(init, best, clip->taken_ms))) {
            best = init;
            most = like;
        }
    }
    return best;
}

/* Returns true if @init is for "stream1", say, and @key names another stream.
 */
static bool names_other_stream(const struct playlist_clip *init,
                               const char *key)
{
    const struct label l = label_of(init);
    size_t word_len = strcspn(l.text, DIGITS);
    const char *name = name_of(key);
    const char *at = word_len > 0 && word_len < l.len
                         ? memmem(name, strlen(name), l.text, word_len)
                         : NULL;
    size_t digits = at != NULL ? strspn(at + word_len, DIGITS) : 0;

    return digits > 0 && digits <= 2 && strncmp(at, l.text, l.len) != 0;
}

static bool is_init_in_doubt(const struct playlist *p,
                             const struct playlist_clip *c)
{
    const struct playlist_clip *init = playlist_init_of(p, c);

    for (size_t i = 0; init != NULL && i < p->init_count; i++) {
        if (are_siblings(init, &p->inits[i]) &&
            fit(p, &p->inits[i], c->key) == fit(p, init, c->key)) {
            return true;
        }
    }
    return init != NULL && names_other_stream(init, c->key);
}

static uint64_t length_ms(const struct playlist_clip *c)
{
    return larger_u64(c->end_ms, c->begin_ms + LENGTH_MIN_MS) - c->begin_ms;
}

const char *playlist_warning(const struct playlist *p)
{
    const struct playlist_clip *last = NULL;

    for (size_t i = 0; i < p->count; i++) {
        const struct playlist_clip *c = &p->clips[i];

        if (kind_in(p, i) == NO_VIDEO) {
            continue;
        }
        if (is_init_in_doubt(p, c)) {
            return "the initialization segment may be that of another stream. "
                   "If the right one was deleted, fetch with --again; "
                   "otherwise give each stream a folder of its own";
        }
        if (last != NULL &&
            c->begin_ms + larger_u64(length_ms(c) / 2, NAME_ERROR_MS) <
                last->end_ms) {
            return "some clips cover the same time; if they are of several "
                   "cameras, choose one with --prefix, and if a name with ~ is "
                   "a copy, delete it";
        }
        if (last != NULL &&
            playlist_init_of(p, c) != playlist_init_of(p, last)) {
            return "the recorder was restarted in this period. If its settings "
                   "changed, ffmpeg garbles the rest, so fetch each run by "
                   "itself";
        }
        last = c;
    }
    return NULL;
}

static void put_link(const struct playlist *p, const char *before,
                     const char *key, const char *after, struct buf *out)
{
    char *url = p->link(p->arg, key);

    buf_printf(out, "%s%s%s\n", before, url, after);
    free(url);
}

/* A player seeks by the sum of the lengths, so an overlap must count once. */
static uint64_t playing_ms(const struct playlist *p, size_t clip)
{
    const struct playlist_clip *c = &p->clips[clip];
    size_t next = clip + 1;

    while (next < p->count && kind_in(p, next) == NO_VIDEO) {
        next++;
    }
    if (next == p->count ||
        p->clips[next].begin_ms < c->begin_ms + length_ms(c) / 2) {
        return length_ms(c);
    }
    return smaller_u64(length_ms(c), p->clips[next].begin_ms - c->begin_ms);
}

static int write_segments(const struct playlist *p, struct buf *out,
                          struct err *err)
{
    const struct playlist_clip *last = NULL, *last_init = NULL;
    uint64_t longest_ms = 0;

    for (size_t i = 0; i < p->count; i++) {
        longest_ms = larger_u64(longest_ms, length_ms(&p->clips[i]));
    }
    buf_printf(out,
               "#EXTM3U\n#EXT-X-VERSION:6\n#EXT-X-PLAYLIST-TYPE:VOD\n"
               "#EXT-X-TARGETDURATION:%llu\n",
               (unsigned long long)(longest_ms + 999) / 1000);
    for (const struct playlist_clip *c = p->clips; c < p->clips + p->count;
         c++) {
        const struct playlist_clip *init = playlist_init_of(p, c);
        enum kind kind = kind_in(p, (size_t)(c - p->clips));
        uint64_t ms = playing_ms(p, (size_t)(c - p->clips));

        if (kind == NO_VIDEO) {
            continue;
        }
        if (init == NULL && playlist_needs_init(p, c->key)) {
            return err_set(err, ERR_NOT_FOUND,
                           "the segments do not play without their init.mp4, "
                           "which is not in the bucket; if it was deleted "
                           "there, fetch with --again");
        }
        if (last != NULL && (kind == TRANSPORT_STREAM || init != last_init ||
                             c->begin_ms > last->end_ms + GAP_MS)) {
            buf_str(out, "#EXT-X-DISCONTINUITY\n");
        }
        if (init != NULL && init != last_init) {
            put_link(p, "#EXT-X-MAP:URI=\"", init->key, "\"", out);
        }
        buf_printf(out, "#EXTINF:%llu.%03u,\n", (unsigned long long)ms / 1000,
                   (unsigned)(ms % 1000));
        put_link(p, "", c->key, "", out);
        last = c;
        last_init = init;
    }
    buf_str(out, "#EXT-X-ENDLIST\n");
    return 0;
}

int playlist_write(const struct playlist *p, struct buf *out, struct err *err)
{
    enum kind kind = NO_VIDEO;

    for (size_t i = 0; i < p->count; i++) {
        enum kind own = kind_in(p, i);

        if (own != NO_VIDEO && kind != NO_VIDEO && own != kind) {
            return err_set(err, ERR_BAD_INPUT,
                           "the clips have different formats; choose one "
                           "camera with --prefix");
        }
        kind = own != NO_VIDEO ? own : kind;
    }
    if (kind == NO_VIDEO) {
        return err_set(err, ERR_NOT_FOUND,
                       "no video of the period is delivered; --objects lists "
                       "what is");
    }
    if (kind != COMPLETE) {
        return write_segments(p, out, err);
    }
    buf_str(out, "ffconcat version 1.0\n");
    for (size_t i = 0; i < p->count; i++) {
        if (kind_in(p, i) == COMPLETE) {
            put_link(p, "file '", p->clips[i].key, "'", out);
        }
    }
    return 0;
}
