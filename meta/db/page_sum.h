/* page_sum.h: the checksum at the end of each page of a database.
 *
 * A database with checksums has pages of PAGE_SUM_PAGE bytes, whose last
 * PAGE_SUM_BYTES are reserved, so SQLite leaves them alone. They hold four
 * 32-bit words, in the byte order of the machine that wrote them:
 *
 *     a   CRC32C of the rest of the page, continued from the page's number
 *     b   a constant, which marks the database as one with checksums
 *     c   -(2a + b)
 *     d   -(a + b)
 *
 * SQLite computes the checksum of a WAL frame before the VFS sees the page. The
 * words c and d make the four count as zeros in that checksum. So pages in the
 * WAL have their checksums too, and any program with SQLite can recover the WAL
 * and copy it into the database without spoiling them.
 *
 * Source: SQLite, "Database File Format", 1.3.4, 1.4 and 4.2.
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_PAGE_SUM_H
#define GODWIT_META_PAGE_SUM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PAGE_SUM_PAGE 4096
#define PAGE_SUM_BYTES 16
#define PAGE_SUM_USABLE (PAGE_SUM_PAGE - PAGE_SUM_BYTES)

/* Writes the checksum into @page. Pages are numbered from 1. */
void page_sum_put(uint8_t *page, uint64_t number);
/* Returns true if @page is intact, and was written as page @number. */
bool page_sum_matches(const uint8_t *page, uint64_t number);

/* Returns true if the database that begins with @first must have checksums.
 * @first has PAGE_SUM_PAGE bytes, with zeros where the file is shorter. Only an
 * intact header of a database without checksums gives false, so that damage
 * cannot switch the checks off. */
bool page_sum_is_expected(const uint8_t *first);

#endif
