#include "cli/admin/erase_copies.h"

#include <stdio.h>

#include "cli/frame/answer.h"

#define KEPT                                                                \
    "data of %zu versions was kept, because copies of these objects still " \
    "used it"
#define THEN_ERASED \
    "%zu versions shared their data with a copy, which was erased too"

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

bool erase_copies_remain(const struct json_node *answer)
{
    if (answer_at(answer, "copies_remain?") != nullptr) {
        return answer_bool(answer, "copies_remain");
    }
    return of_erasure(answer_list(answer, "erasures")->first).kept > 0;
}

void erase_copies_warn(const struct json_node *answer)
{
    const struct copies c = of_erasure(answer_list(answer, "erasures")->first);

    if (erase_copies_remain(answer)) {
        fprintf(stderr, "The " KEPT "\n", c.kept);
    }
    if (c.then_erased > 0) {
        fprintf(stderr, THEN_ERASED "\n", c.then_erased);
    }
}

/* ---- receipts ---- */

/* Receipts from before release 0.8.0 have only the marks in their list. */
static void print_marks(const struct json_node *receipt)
{
    size_t count = 0;

    ANSWER_EACH (v, receipt, "erased") {
        count += answer_is(v, "how", ERASE_COPIES_MARK);
    }
    if (count > 0) {
        printf(
            "Versions that shared their data and encryption key with a copy, "
            "which may remain: %zu\n",
            count);
    }
}

void erase_copies_print_receipt(const struct json_node *receipt)
{
    const struct copies c = of_erasure(receipt);

    if (answer_at(receipt, "shared?") == NULL) {
        print_marks(receipt);
    }
    if (c.kept > 0) {
        printf(
            "Versions whose data and encryption key were kept, because a copy "
            "of the object still uses them, unless it was removed later: %zu\n",
            c.kept);
    }
    if (c.then_erased > 0) {
        printf("Copies: " THEN_ERASED "\n", c.then_erased);
    }
}
