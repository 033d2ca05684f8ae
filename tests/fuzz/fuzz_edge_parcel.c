/* fuzz_edge_parcel.c: a parcel, as a gateway sends it.
 *
 * Any text is refused, or is a parcel within the limits whose paths stay in
 * their folder, and which reads the same after it was written again.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "fleet/parcel.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf text = {0};
    struct parcel p, again;

    if (parcel_parse(data, size, &p, NULL) != 0) {
        return 0;
    }
    CHECK(p.serial > 0 && p.bytes <= PARCEL_BYTES_MAX && p.signed_len < size);
    CHECK(memcmp(data + p.signed_len, "signature ", 10) == 0);
    for (size_t i = 0; i < p.file_count; i++) {
        char *path = mem_printf("/%s/", p.files[i].path);
        CHECK(strstr(path, "/../") == NULL && strstr(path, "//") == NULL);
        free(path);
    }
    parcel_statement(&p, &text);
    buf_str(&text, "signature 00\n");
    CHECK(parcel_parse(text.data, text.len, &again, NULL) == 0);
    CHECK(again.serial == p.serial && again.bytes == p.bytes &&
          again.file_count == p.file_count &&
          again.recipient_count == p.recipient_count);
    parcel_free(&again);
    parcel_free(&p);
    buf_free(&text);
    return 0;
}
