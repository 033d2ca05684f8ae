/* state_file.h: reads and writes the agent's small JSON files. */
#ifndef GODWIT_EDGE_STATE_FILE_H
#define GODWIT_EDGE_STATE_FILE_H

#include "base/buf.h"
#include "base/fs.h"
#include "base/json_tree.h"
#include "base/json_write.h"

/* Returns NULL if the file cannot be read, has more than @size_max bytes or is
 * not JSON. The member `raw` of the tree's nodes must not be used. */
static inline struct json_tree *state_file_read(const char *path,
                                                size_t size_max)
{
    struct buf b = {0};
    struct json_tree *tree = fs_read(path, size_max, &b, NULL) == 0
                                 ? json_tree_of((const char *)b.data)
                                 : NULL;

    buf_free(&b);
    return tree;
}

/* Finishes the document of @w, replaces @path by it, and frees its buffer. */
static inline int state_file_write(const char *path, struct json_writer *w,
                                   struct err *err)
{
    int code;

    json_write_finish(w);
    buf_char(w->out, '\n');
    code = fs_write(path, w->out->data, w->out->len, 0600, err);
    buf_free(w->out);
    return code;
}

#endif
