#include "crypto/gzip.h"

#include <isa-l/igzip_lib.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"

void gzip_append(struct buf *out, const void *p, size_t len)
{
    /* Bytes that do not compress are stored, with 5 more for each 64 KiB. */
    size_t room = len + len / 1024 + 1024;
    struct isal_zstream *z = mem_alloc(sizeof *z);

    CHECK(len <= GZIP_INPUT_MAX);
    buf_reserve(out, room);
    isal_deflate_stateless_init(z);
    z->level = 1;
    z->gzip_flag = IGZIP_GZIP;
    z->end_of_stream = 1;
    z->next_in = (uint8_t *)p;
    z->avail_in = (uint32_t)len;
    z->next_out = out->data + out->len;
    z->avail_out = (uint32_t)room;
    CHECK(isal_deflate_stateless(z) == COMP_OK);
    out->len += z->total_out;
    out->data[out->len] = '\0';
    free(z);
}
