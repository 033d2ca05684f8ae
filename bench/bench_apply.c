/* What a put costs the catalogue's apply: COUNT objects of 100 bytes into one
 * bucket, 100 in an entry, on a database in DIR; then what it took.
 * usage: bench_apply DIR COUNT [SQL]
 *
 * SQL is run on the new database first: an index, say, whose price is asked
 * for. Keys are in no order. `valgrind --tool=cachegrind --cache-sim=no` counts
 * instructions.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/apply/meta_apply.h"
#include "meta/command/command.h"
#include "meta/command/command_batch.h"
#include "meta/db/meta_db.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/objects/command_object.h"

#define BATCH 100

static void apply(struct meta_apply *a, uint64_t index, const struct buf *each,
                  size_t count)
{
    struct meta_result results[BATCH] = {{0}};
    size_t bytes = 0;
    uint8_t *p, *at;

    for (size_t i = 0; i < count; i++) {
        bytes += each[i].len;
    }
    bytes = command_batch_size(count, bytes);
    p = mem_alloc(bytes);
    at = command_batch_head(p, count);
    for (size_t i = 0; i < count; i++) {
        at = command_batch_put(at, each[i].data, each[i].len);
    }
    CHECK(meta_apply_begin(a, NULL) == 0);
    CHECK(meta_apply_entry(a, index, p, bytes, results, NULL) == 0);
    CHECK(meta_apply_commit(a, NULL) == 0);
    CHECK(results[0].status == 0);
    free(p);
}

int main(int argc, char **argv)
{
    struct meta_content content = {.size_bytes = 100};
    char inline_bytes[100] = "", key[40], *path;
    struct buf each[BATCH] = {{0}};
    struct meta_apply a;
    struct meta_db db;
    struct err err = {{0}};
    uint64_t count;
    clock_t start;

    if (argc < 3) {
        fprintf(stderr, "usage: bench_apply DIR COUNT [SQL]\n");
        return 2;
    }
    count = strtoull(argv[2], NULL, 10);
    path = mem_printf("%s/catalogue.db", argv[1]);
    if (meta_db_open(&db, path, META_DB_WRITER, &err) != 0 ||
        (argc > 3 && meta_db_exec(&db, argv[3], &err) != 0) ||
        meta_apply_init(&a, &db, &err) != 0) {
        fprintf(stderr, "%s\n", err.text);
        return 1;
    }
    content.inline_bytes = inline_bytes;
    COMMAND(&each[0], BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    apply(&a, 1, each, 1);
    start = clock();
    for (uint64_t i = 0; i < count; i += BATCH) {
        for (size_t j = 0; j < BATCH; j++) {
            snprintf(key, sizeof key, "%08llx/%llu",
                     (unsigned long long)((i + j) * 2654435761u & 0xffffffff),
                     (unsigned long long)(i + j));
            buf_clear(&each[j]);
            COMMAND(&each[j], OBJECT_PUT, .bucket = bytes_of("b"),
                    .key = bytes_of(key), .content = command_content(&content),
                    .etag = bytes_of("e"), .time_ms = i + j);
        }
        apply(&a, 2 + i / BATCH, each, BATCH);
    }
    printf("%.1f us of processor a put\n",
           (double)(clock() - start) * 1e6 / CLOCKS_PER_SEC / (double)count);
    for (size_t j = 0; j < BATCH; j++) {
        buf_free(&each[j]);
    }
    meta_db_close(&db);
    free(path);
    return 0;
}
