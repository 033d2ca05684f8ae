/* page_file.h: reads the file of a database that no connection has open, such
 * as a copy for a backup or for another server, and verifies what it reads.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_PAGE_FILE_H
#define GODWIT_META_PAGE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;

struct page_file {
    int fd; /* -1: not open */
    uint64_t size;
    bool has_sums; /* page_sum.h */
};

int page_file_open(struct page_file *f, const char *path, struct err *err);
void page_file_close(struct page_file *f); /* safe if it is not open */

/* Reads exactly @n bytes at @at. Returns ERR_CORRUPT if the file ends before,
 * or if a page that has any of these bytes is damaged. */
int page_file_read(const struct page_file *f, void *p, size_t n, uint64_t at,
                   struct err *err);

#endif
