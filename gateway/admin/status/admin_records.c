/* The member "records" of /-/status: what each server has measured. */
#include <inttypes.h>

#include "base/json/json_write.h"
#include "gateway/admin/admin.h"
#include "store/health/measured.h"

/* A disk's identity is a string, because JavaScript cannot hold 64 bits. */
static void put_disk(struct json_writer *w, uint64_t disk, uint64_t size_bytes,
                     uint64_t free_bytes, uint64_t write_age_ms)
{
    json_write_textf(w, "disk", "%016" PRIx64, disk);
    json_write_u64(w, "size_bytes", size_bytes);
    json_write_u64(w, "free_bytes", free_bytes);
    json_write_u64(w, "write_age_ms", write_age_ms);
}

static void put_drive(struct json_writer *w, const struct measured_drive *d)
{
    static const char *const conditions[] = {
        [CONDITION_UP] = "up",
        [CONDITION_FULL] = "full",
        [CONDITION_UNWRITABLE] = "unwritable",
        [CONDITION_FAILED] = "failed",
        [CONDITION_UNREACHABLE] = "unreachable",
        [CONDITION_AWAITED] = "awaited"};
    const struct shard_store_stats *s = &d->stats;

    json_write_object(w, NULL);
    json_write_u64(w, "id", s->drive);
    json_write_text(w, "state", conditions[d->condition]);
    put_disk(w, s->disk, s->size_bytes, s->free_bytes, s->write_age_ms);
    json_write_u64(w, "scrub_percent", s->scrub_percent);
    json_write_u64(w, "scrub_age_ms", s->scrub_age_ms);
    json_write_end(w);
}

static void put_record(struct json_writer *w, const struct server_record *r)
{
    static const char *const sources[KEY_SOURCES] = {
        [KEY_SOURCE_NONE] = "none",
        [KEY_SOURCE_DATA_FOLDER] = "data-folder",
        [KEY_SOURCE_FILE] = "file",
        [KEY_SOURCE_PASSPHRASE] = "passphrase",
        [KEY_SOURCE_COMMAND] = "command"};
    const struct data_folder_record *d = &r->data_folder;

    json_write_bool(w, "starting", r->service.phase == PHASE_STARTING);
    json_write_u64(w, "clock_ms", r->time.own_ms);
    /* Scripts grep the status for its only "applied_index". */
    json_write_u64(w, "applied_entry", r->applied_index);
    json_write_u64(w, "certificate_until_ms", r->certificate_until_ms);
    json_write_text(w, "key_source", sources[r->key_source]);
    json_write_object(w, "data_folder");
    json_write_bool(w, "takes_writes", !d->refuses_writes);
    put_disk(w, d->disk, d->size_bytes, d->free_bytes, d->write_age_ms);
    json_write_end(w);
}

void admin_records_json(const struct measured *m, struct json_writer *w)
{
    static const char *const states[] = {[RECORD_FRESH] = "fresh",
                                         [RECORD_AWAITED] = "awaited",
                                         [RECORD_STALE] = "stale",
                                         [RECORD_SILENT] = "silent"};

    json_write_array(w, "records");
    for (size_t i = 0; i < m->server_count; i++) {
        const struct measured_server *s = &m->servers[i];
        json_write_object(w, NULL);
        json_write_u64(w, "server", s->id);
        json_write_text(w, "state", states[s->state]);
        if (s->state == RECORD_FRESH) {
            put_record(w, &s->record);
        }
        json_write_array(w, "drives");
        for (size_t n = 0; n < m->drive_count; n++) {
            if (m->drives[n].server == s->id) {
                put_drive(w, &m->drives[n]);
            }
        }
        json_write_end(w);
        json_write_end(w);
    }
    json_write_end(w);
}
