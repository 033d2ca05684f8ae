/* init_segment.h: recognizes the file without which no segment of a stream in
 * fragmented MP4 plays, such as the init.mp4 of HLS.
 *
 * Sources: RFC 8216, section 3.3; ISO/IEC 14496-12 for the boxes.
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_INIT_SEGMENT_H
#define GODWIT_FLEET_INIT_SEGMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Recorders write about a kilobyte for each track. */
#define INIT_SEGMENT_MAX (16U * 1024)

/* Returns true if the last part of the key contains "init". */
bool init_segment_is_named(const char *key, size_t len);
/* Returns true if "init" is a word of its own there, unlike in "trinity". */
bool init_segment_is_clearly_named(const char *key);
/* Returns true for MP4 that describes tracks and has no frames. So keeping it
 * keeps no recording. */
bool init_segment_is_content(const uint8_t *bytes, size_t len);
/* Returns true if an object that begins with @head is a segment of fragmented
 * MP4, which has frames but does not describe its tracks. */
constexpr size_t INIT_SEGMENT_HEAD = 8;
[[nodiscard]] bool init_segment_is_needed_by(
    const uint8_t head[INIT_SEGMENT_HEAD]);
/* Returns the length of the key's folder, with its slash. The objects in and
 * below that folder need it. */
size_t init_segment_folder_len(const char *key, size_t len);
/* Returns a hash that is the same for a restarted recorder's next one. A number
 * of more than two digits is a time or a counter, and does not count. */
uint32_t init_segment_stream(const char *key, size_t len);

#endif
