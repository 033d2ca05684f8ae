#include "cli/admin/erase_copies.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "cli/frame/answer.h"

#define KEPT                                                                \
    "data of %zu versions was kept, because copies of these objects still " \
    "used it"
#define THEN_ERASED                                                      \
    "%zu versions shared their data with a copy, which was erased too, " \
    "unless the same content was stored twice"

struct copies {
    size_t kept, then_erased;
};

static struct copies of_erasure(const struct json_node *e)
{
    size_t all = answer_u64(e, "shared?");
    size_t erased = answer_u64(e, "shared_then_erased?");

    return (struct copies){all > erased ? all - erased : 0, erased};
}

void erase_copies_print(const struct json_node *e)
{
    const struct copies c = of_erasure(e);

    if (c.kept > 0) {
        printf(", but the " KEPT, c.kept);
    }
    if (c.then_erased > 0) {
        printf("; " THEN_ERASED, c.then_erased);
    }
}

void erase_copies_warn(const struct json_node *e)
{
    const struct copies c = of_erasure(e);

    if (c.kept > 0) {
        fprintf(stderr, "The " KEPT "; erase the copies too\n", c.kept);
    }
    if (c.then_erased > 0) {
        fprintf(stderr, THEN_ERASED "\n", c.then_erased);
    }
}

/* ---- receipts ---- */

struct content {
    uint64_t size_bytes;
    const char *etag;
};

static struct content content_of(const struct json_node *version)
{
    return (struct content){answer_u64(version, "size"),
                            answer_text(version, "etag")};
}

static int content_order(const void *a, const void *b)
{
    const struct content *x = a, *y = b;

    if (x->size_bytes != y->size_bytes) {
        return x->size_bytes < y->size_bytes ? -1 : 1;
    }
    return strcmp(x->etag, y->etag);
}

/* Counts like meta_erased_shared, but from the signed list alone. */
static struct copies of_receipt(const struct json_node *receipt)
{
    struct content *gone =
        mem_calloc(answer_list(receipt, "erased")->count + 1, sizeof *gone);
    struct copies c = {0};
    size_t count = 0;

    ANSWER_EACH (v, receipt, "erased") {
        if (answer_is(v, "how", "key destroyed") ||
            answer_is(v, "how", "bytes released")) {
            gone[count++] = content_of(v);
        }
    }
    qsort(gone, count, sizeof *gone, content_order);
    ANSWER_EACH (v, receipt, "erased") {
        if (answer_is(v, "how", ERASE_COPIES_MARK)) {
            const struct content own = content_of(v);
            bool erased =
                bsearch(&own, gone, count, sizeof *gone, content_order) != NULL;
            c.then_erased += erased;
            c.kept += !erased;
        }
    }
    free(gone);
    return c;
}

void erase_copies_print_receipt(const struct json_node *receipt)
{
    const struct copies c = of_receipt(receipt);

    if (c.kept > 0) {
        printf(
            "Versions whose data and encryption key were kept, because a copy "
            "of the object still uses them: %zu\n",
            c.kept);
    }
    if (c.then_erased > 0) {
        printf("Copies: " THEN_ERASED "\n", c.then_erased);
    }
}
