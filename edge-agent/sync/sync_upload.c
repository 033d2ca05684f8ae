#include "edge-agent/sync/sync_upload.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "crypto/seal/seal.h"
#include "edge-agent/link/reserve.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/spool/spool_reference.h"
#include "fleet/sealed_to.h"

#define ETAG_MAX 128 /* AWS's have 34 bytes */

static char *file_path(const struct sync *s, unsigned slot)
{
    if (slot > 0) {
        return mem_printf("%s/upload-%u.json", s->data, slot);
    }
    return mem_printf("%s/upload.json", s->data);
}

static char *digests_path(const struct sync *s, unsigned slot)
{
    if (slot > 0) {
        return mem_printf("%s/upload-%u.parts", s->data, slot);
    }
    return mem_printf("%s/upload.parts", s->data);
}

static bool is_numbered_file(const struct large *l)
{
    return l != NULL && l->id == FILE_ID && l->sequence != 0;
}

void sync_upload_keep(struct sync *s)
{
    const struct large *l = s->large;
    char *path = file_path(s, l->slot);
    struct buf b = {0};
    struct json_writer w = json_write_start(&b);
    struct err err = {{0}};

    json_write_u64(&w, "number", s->id.number);
    json_write_u64(&w, "id", l->id);
    json_write_text(&w, "upload", l->upload);
    json_write_text(&w, "path", l->path);
    if (l->was_lost) {
        json_write_bool(&w, "was_lost", true);
    }
    if (is_numbered_file(l)) {
        json_write_u64(&w, "sequence", l->sequence);
        json_write_u64(&w, "mark", l->mark);
        json_write_text(&w, "file", l->identity);
    }
    json_write_finish(&w);
    if (reserve_write(s->data, path, &b, 0600, &err) != 0) {
        log_line(LOG_WARN, "could not write upload.json", "err", err.text,
                 NULL);
    }
    buf_free(&b);
    free(path);
}

void sync_upload_forget(struct sync *s)
{
    char *path = file_path(s, s->large->slot);
    char *digests = digests_path(s, s->large->slot);

    unlink(digests);
    free(digests);
    unlink(path);
    if (is_numbered_file(s->large)) {
        (void)fs_sync_dir(s->data, NULL); /* before the floor passes it */
        reserve_fill(s->data); /* or a recorder takes the record's space */
    }
    free(path);
    free(s->large->upload);
    s->large->upload = NULL;
}

struct large *sync_upload_find(const struct sync *s, unsigned slot)
{
    char *path = file_path(s, slot);
    struct json_tree *tree = small_file_load_json(path, DEVICE_ID_JSON_MAX);
    const struct json_node *root = json_tree_root(tree);
    struct large *l = NULL;

    if (json_u64_or(root, "id", 0) != 0 &&
        json_u64_or(root, "number", 0) == s->id.number) {
        l = mem_alloc(sizeof *l);
        l->slot = slot;
        l->is_reference = sync_upload_is_of_reference(slot);
        l->id = json_u64_or(root, "id", 0);
        l->upload = mem_strdup(json_text_or(root, "upload", ""));
        l->path = mem_strdup(json_text_or(root, "path", ""));
        l->sequence = json_u64_or(root, "sequence", 0);
        l->was_lost = json_is_true(root, "was_lost");
        l->mark = json_u64_or(root, "mark", 0);
        l->identity = mem_strdup(json_text_or(root, "file", ""));
    }
    json_tree_free(tree);
    free(path);
    return l;
}

bool sync_upload_is_of_reference(unsigned slot)
{
    return slot > 0 && slot <= UPLOAD_REFERENCE_SLOTS;
}

/* Returns the id in the record of @slot, or 0. */
static uint64_t holder_of(const struct sync *s, unsigned slot)
{
    struct large *l = sync_upload_find(s, slot);
    uint64_t id = l != NULL ? l->id : 0;

    sync_upload_free(l);
    return id;
}

static unsigned parking_slot(uint8_t class_id)
{
    return UPLOAD_REFERENCE_SLOTS + 1u + class_id;
}

static bool move_record(struct sync *s, unsigned slot)
{
    char *from = file_path(s, s->large->slot), *to = file_path(s, slot);
    bool moved = rename(from, to) == 0;

    if (moved) {
        free(from);
        free(to);
        from = digests_path(s, s->large->slot);
        to = digests_path(s, slot);
        (void)rename(from, to); /* Most uploads have none. */
        s->large->slot = slot;
    }
    free(from);
    free(to);
    return moved;
}

bool sync_upload_park(struct sync *s)
{
    unsigned slot = parking_slot(s->large->class_id);

    return s->large->slot == 0 && s->large->upload != NULL &&
           holder_of(s, slot) == 0 && move_record(s, slot);
}

void sync_upload_unpark(struct sync *s)
{
    CHECK(s->large == NULL && s->suspended != NULL);
    s->large = s->suspended;
    s->suspended = NULL;
    s->large->advanced = false;
    (void)move_record(s, 0);
    s->large->slot = 0; /* only there does a start look for a file in doubt */
}

unsigned sync_upload_slot(const struct sync *s, uint64_t id)
{
    const struct index_entry *e = spool_index_get(spool_held(s->spool), id);
    unsigned best = UPLOAD_REFERENCE_SLOTS;

    if (spool_reference_find(s->spool, id) == NULL) {
        return e != NULL && holder_of(s, parking_slot(e->class_id)) == id
                   ? parking_slot(e->class_id)
                   : 0;
    }
    for (unsigned slot = UPLOAD_REFERENCE_SLOTS; slot > 0; slot--) {
        uint64_t holder = holder_of(s, slot);

        if (holder == id) {
            return slot;
        }
        if (spool_reference_find(s->spool, holder) == NULL) {
            best = slot;
        }
    }
    return best;
}

void sync_upload_free(struct large *l)
{
    if (l == NULL) {
        return;
    }
    intake_envelope_close(l->envelope);
    buf_free(&l->bytes);
    for (size_t i = 0; i < l->part_count; i++) {
        free(l->parts[i].etag);
    }
    free(l->parts);
    free(l->upload);
    free(l->path);
    free(l->identity);
    free(l);
}

void sync_upload_number(struct sync *s)
{
    struct large *l = s->large;
    struct err err = {{0}};

    CHECK(l->id == FILE_ID && l->sequence == 0);
    if (spool_take_id(s->spool, &l->sequence, &err) != 0) {
        log_line(LOG_WARN,
                 "a watched file has no sequence number, and may arrive twice",
                 "err", err.text, NULL);
        return;
    }
    sync_upload_keep(s);
    sync_used(s, l->sequence);
}

/* The spool's floor cannot pass a stranded object, and the cluster takes no id
 * that is far above the floor. So the floor that it is told trails the oldest
 * @id that may still be sent. It keeps a distance, because a start holds the
 * latest deliveries again, and the cluster compares marks only above the floor.
 */
static uint64_t trailing_floor(const struct sync *s, uint64_t id)
{
    const uint64_t distance = SYNC_WINDOW / 2;
    bool has_stranded = spool_stays_unsure(s->spool);

    for (size_t i = 0; i < s->id.held.count; i++) {
        has_stranded |= s->id.held.items[i].stranded;
    }
    return has_stranded && id > distance ? id - distance : 0;
}

uint64_t sync_upload_floor_max(const struct sync *s)
{
    return larger_u64(spool_floor_max(s->spool),
                      trailing_floor(s, spool_coming_id(s->spool)));
}

void sync_upload_put_number(struct sync *s, struct buf *fields)
{
    const struct large *l = s->large;

    if (s->store == nullptr && l->sequence != 0) {
        buf_printf(fields,
                   "x-godwit-sequence: %llu\r\n"
                   "x-godwit-floor: %llu\r\n"
                   "x-godwit-mark: %llu\r\n",
                   (unsigned long long)l->sequence,
                   (unsigned long long)sync_upload_floor(s),
                   (unsigned long long)l->mark);
    }
}

uint64_t sync_upload_floor(struct sync *s)
{
    const struct index_entry *oldest =
        sync_plan_oldest(&s->plan, spool_held(s->spool));
    uint64_t id = oldest != NULL ? oldest->id : s->memory.sequence;
    uint64_t floor = larger_u64(
        spool_floor(s->spool),
        trailing_floor(s, smaller_u64(id, spool_coming_id(s->spool))));

    return is_numbered_file(s->large) ? smaller_u64(floor, s->large->sequence)
                                      : floor;
}

const char *sync_file_in_doubt(const struct sync *s)
{
    return s->large != NULL && s->large->in_doubt ? s->large->identity : NULL;
}

/* A file can be sealed only once, so its bytes are kept for the first part. */
int sync_upload_recipients(struct sync *s, struct sealed_to *out,
                           struct err *err)
{
    struct large *l = s->large;
    struct intake_envelope *e = NULL;
    struct buf start = {0};
    bool more = true;
    uint64_t size;
    int code = 0;

    if (l->id == FILE_ID) {
        while (code == 0 && l->more && l->bytes.len < SEAL_OPENING_MAX) {
            code = s->files.read(s->files.arg, &l->bytes, &l->more, err);
        }
        *out = sealed_to_read(l->bytes.data, l->bytes.len);
        return code;
    }
    code = intake_envelope_open(s->intake, l->id, &e, &size, err);
    while (code == 0 && more && start.len < SEAL_OPENING_MAX) {
        code = intake_envelope_next(e, &start, &more, err);
    }
    *out = sealed_to_read(start.data, start.len);
    intake_envelope_close(e);
    buf_free(&start);
    return code;
}

void sync_upload_set_part(struct large *l, size_t i, char *etag, uint64_t size)
{
    if (i < l->part_count) {
        free(l->parts[i].etag);
    } else if (l->part_count++ % PARTS_PAGE == 0) {
        l->parts = mem_realloc(l->parts, (i + PARTS_PAGE) * sizeof l->parts[0]);
    }
    l->parts[i] = (struct part){etag, (uint32_t)size};
}

static bool etag_is_md5(const struct large *l, const uint8_t md5[PRIM_MD5])
{
    char hex[2 * PRIM_MD5 + 1];

    return text_ieq(l->parts[l->done].etag, text_hex(md5, PRIM_MD5, hex));
}

/* Gives the digest of the next part, and opens the file of digests, or gives
 * -1.
 */
static int open_digests(const struct sync *s, const uint8_t md5[PRIM_MD5],
                        int flags, uint8_t digest[PRIM_MD5])
{
    const struct large *l = s->large;
    [[gnu::cleanup(buf_free)]] struct buf facts = {};
    char *path = digests_path(s, l->slot);
    int fd = open(path, flags | O_CLOEXEC, 0600);

    buf_append(&facts, md5, PRIM_MD5);
    buf_printf(&facts, "%s %s", l->parts[l->done].etag, l->upload);
    prim_md5(facts.data, facts.len, digest);
    free(path);
    return fd;
}

void sync_upload_note_part(const struct sync *s, const uint8_t md5[PRIM_MD5])
{
    const struct large *l = s->large;
    uint8_t digest[PRIM_MD5];
    int fd;

    CHECK(l->done < l->part_count); /* The part has its ETag by now. */
    if (l->id == FILE_ID || etag_is_md5(l, md5)) {
        return;
    }
    fd = open_digests(s, md5, O_WRONLY | O_CREAT, digest);
    if (fd < 0) {
        return;
    }
    if (pwrite(fd, digest, PRIM_MD5, (off_t)(l->done * PRIM_MD5)) == PRIM_MD5) {
        (void)fdatasync(fd); /* A vehicle's power may end after any part. */
    }
    close(fd);
}

bool sync_upload_has_part(const struct sync *s, const uint8_t md5[PRIM_MD5])
{
    const struct large *l = s->large;
    uint8_t digest[PRIM_MD5], noted[PRIM_MD5];
    bool has;
    int fd;

    if (l->done >= l->listed || etag_is_md5(l, md5)) {
        return l->done < l->listed;
    }
    fd = open_digests(s, md5, O_RDONLY, digest);
    if (fd < 0) {
        return false;
    }
    has = pread(fd, noted, PRIM_MD5, (off_t)(l->done * PRIM_MD5)) == PRIM_MD5 &&
          memcmp(noted, digest, PRIM_MD5) == 0;
    close(fd);
    return has;
}

/* The numbers that are left must be enough for the rest, with room to spare. */
static bool can_spare_number(const struct large *l)
{
    return l->done + 2 < PARTS_MAX &&
           (l->size - l->done_bytes) / (PARTS_MAX - l->done - 1) <
               l->part_max / 2;
}

void sync_upload_pass_numbers(struct large *l, size_t size)
{
    while (l->done < l->listed && l->parts[l->done].size == 0) {
        l->done++;
    }
    if (l->done >= l->listed && l->unconfirmed != 0 && l->unconfirmed != size &&
        can_spare_number(l)) {
        sync_upload_set_part(l, l->done++, NULL, 0);
        l->unconfirmed = 0;
    }
}

/* ---- answers ---- */

static bool number_in(const char *from, const char *end, const char *tag,
                      uint64_t *out)
{
    size_t len;
    const char *at = s3_answer_element(from, end, tag, &len);

    return at != NULL && text_u64_n(at, len, out);
}

char *sync_upload_etag(const char *at, size_t len)
{
    size_t quote = len > 12 && memcmp(at, "&quot;", 6) == 0 ? 6
                   : len > 10 && memcmp(at, "&#34;", 5) == 0
                       ? 5
                       : len > 2 && *at == '"';
    char *etag = mem_strndup(at + quote, len - 2 * quote);

    if (len == 0 || len > ETAG_MAX || strpbrk(etag, "<&") != NULL) {
        free(etag);
        return NULL;
    }
    return etag;
}

void sync_upload_read_list(struct large *l, const struct uplink_answer *a)
{
    const char *at = (const char *)a->body;
    const char *end = at + a->body_len;
    const char *part, *etag;
    size_t len = 0, etag_len = 0;

    while ((part = s3_answer_element(at, end, "Part", &len)) != NULL) {
        uint64_t number = 0, size = 0;
        char *text;
        at = part + len;
        etag = s3_answer_element(part, at, "ETag", &etag_len);
        if (number_in(part, at, "PartNumber", &number) &&
            number_in(part, at, "Size", &size) && size > 0 &&
            size <= l->part_max && number > l->listed && number <= PARTS_MAX &&
            etag != NULL && (text = sync_upload_etag(etag, etag_len)) != NULL) {
            while (l->listed + 1 < number) {
                sync_upload_set_part(l, l->listed++, NULL, 0);
            }
            sync_upload_set_part(l, l->listed++, text, size);
        }
    }
}
