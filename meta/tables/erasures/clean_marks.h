/* clean_marks.h: the rows of the table erase_clean that belong to no server. */
#ifndef GODWIT_META_CLEAN_MARKS_H
#define GODWIT_META_CLEAN_MARKS_H

#include <stdint.h>

/* A number for ERASE_CLEAN that no server has. Its @upto says that the erasures
 * up to that index are wanted at once. */
#define META_ERASE_HURRIED UINT32_MAX
/* Two more of them, for objects that have moved into the zones of a residency
 * rule. The first has the log index up to which a partition's files may hold
 * the bytes of the smallest ones. The second has a mark (meta_garbage_last)
 * that covers the old chunks of the others. */
#define META_ERASE_MOVED (UINT32_MAX - 1)
#define META_ERASE_MOVED_GARBAGE (UINT32_MAX - 2)

#endif
