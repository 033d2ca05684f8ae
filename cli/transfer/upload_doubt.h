/* upload_doubt.h: remembers the objects whose file changed during the upload.
 *
 * Such an object is newer than its file, so by their times it looks like a good
 * copy. Each is noted by an empty file in godwit/doubts, in the user's state
 * folder. The file's name is a hash of the endpoint, the bucket and the key.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_UPLOAD_DOUBT_H
#define GODWIT_CLI_UPLOAD_DOUBT_H

#include <stdbool.h>

struct upload_doubt {
    const char *endpoint, *bucket, *key;
};

enum doubt_noted { DOUBT_NOT_NOTED, DOUBT_NEW, DOUBT_OLD };

/* Returns DOUBT_OLD if the note was there already. */
enum doubt_noted upload_doubt_note(struct upload_doubt d);
void upload_doubt_clear(struct upload_doubt d);

/* Returns all notes as a set (folder.h), which is NULL if there are none. */
void *upload_doubts_read(void);
bool upload_doubts_have(void *const *doubts, struct upload_doubt d);

/* Returns the path of @name in Godwit's part of the user's state folder, or
 * NULL if the user has none. The caller frees it. */
char *upload_state_folder(const char *name);

#endif
