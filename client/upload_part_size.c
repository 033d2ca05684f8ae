#include "client/upload_part_size.h"

#include "client/s3_client.h"

#define PART_ROUND ((uint64_t)1 << 20)

uint64_t upload_part_size(uint64_t size, uint64_t part_bytes)
{
    uint64_t least = (size + S3_CLIENT_PARTS_MAX - 1) / S3_CLIENT_PARTS_MAX;

    if (part_bytes < least) {
        part_bytes = (least + PART_ROUND - 1) / PART_ROUND * PART_ROUND;
    }
    return part_bytes;
}
