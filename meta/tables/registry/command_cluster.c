#include "meta/tables/registry/command_cluster.h"

#include "base/text.h"

static bool is_name(unsigned c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
}

static bool is_zone(unsigned c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-';
}

static bool is_graph(unsigned c)
{
    return c > ' ' && c < 0x7f;
}

static bool all_good(const struct command_bytes *text, bool (*good)(unsigned c))
{
    for (size_t i = 0; i < text->len; i++) {
        if (!good(text->p[i])) {
            return false;
        }
    }
    return true;
}

bool command_is_server_name(const char *text)
{
    struct command_bytes b = bytes_of(text);

    return b.len > 0 && b.len <= META_NAME_MAX && all_good(&b, is_name);
}

bool command_is_zone(const char *text)
{
    struct command_bytes b = bytes_of(text);

    return b.len > 0 && b.len <= META_ZONE_MAX && all_good(&b, is_zone);
}

bool command_name_is_valid(const void *text)
{
    return all_good(text, is_name);
}

bool command_zone_is_valid(const void *text)
{
    return all_good(text, is_zone);
}

bool command_word_is_valid(const void *text)
{
    return all_good(text, is_graph);
}

bool command_note_is_valid(const void *text)
{
    const struct command_bytes *note = text;

    return text_utf8(note->p, note->len);
}

/* Only a node has drives, and no two of them are the same. */
bool command_drives_are_valid(const void *server)
{
    const struct command_server *s = server;
    struct command_drive seen[META_SERVER_DRIVES_MAX];
    struct command_list rest = s->drives;

    for (size_t i = 0; i < s->drives.count; i++) {
        COMMAND_NEXT(&rest, &seen[i]);
        for (size_t k = 0; k < i; k++) {
            if (memcmp(seen[k].uuid, seen[i].uuid, META_DRIVE_UUID) == 0) {
                return false;
            }
        }
    }
    return s->drives.count == 0 || (s->roles & META_SERVER_NODE) != 0;
}
