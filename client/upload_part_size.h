/* upload_part_size.h: chooses the size of the parts of a multipart upload.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLIENT_UPLOAD_PART_SIZE_H
#define GODWIT_CLIENT_UPLOAD_PART_SIZE_H

#include <stdint.h>

/* Returns @part_bytes, or more if an object of @size would otherwise have over
 * S3_CLIENT_PARTS_MAX parts. */
uint64_t upload_part_size(uint64_t size, uint64_t part_bytes);

#endif
