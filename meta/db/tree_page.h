/* tree_page.h: is a page of an SQLite database a B-tree page, and where is its
 * unused middle?
 *
 * No page says of what kind it is. The first byte of a B-tree page is 2, 5, 10
 * or 13, but the other kinds begin with bytes that can be the same:
 *
 *     overflow, freelist trunk: the number of the next page, which begins so
 *         from 0x02000000 on
 *     pointer map: the type of an entry, 2 or 5
 *     freelist leaf, lock byte: anything, as SQLite does not read them
 *
 * So a page counts as a B-tree page only if all of it adds up, as PRAGMA
 * integrity_check demands it: every byte from the beginning of the cells to the
 * end of the page belongs to exactly one cell, to one free block, or to the
 * fragments that the header counts. Only who chooses all bytes of an overflow
 * page could make one that does, and no row lets a user do that: what users
 * choose beyond META_INLINE_MAX bytes is text.
 *
 * Source: SQLite, "Database File Format", 1.2 to 1.8.
 * Threads: any.
 */
#ifndef GODWIT_META_TREE_PAGE_H
#define GODWIT_META_TREE_PAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TREE_PAGE_MIN 512 /* bytes of a page, a power of two */
#define TREE_PAGE_MAX 65536

/* The bytes of page @number from *@start up to *@end stand between the cell
 * pointers and the cells, and SQLite reads none of them. False: this is no
 * B-tree page. @size does not count the reserved bytes at the page's end. */
bool tree_page_middle(const uint8_t *page, size_t size, uint64_t number,
                      size_t *start, size_t *end);

#endif
