/* meta_aside.h: keeps track of the catalogue's folders that were set aside.
 *
 * If the folder DIR is a link, only the link is set aside, and removing that
 * removes no data. So a second link, DIR-former-N, remembers where the files
 * are, and meta_find_aside (meta_rebuild.h) reports them until they are gone.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_META_ASIDE_H
#define GODWIT_META_ASIDE_H

#include <stddef.h>

struct err;

/* The caller frees it with names_free, also after an error. */
struct asides {
    char **paths;
    size_t count;
};

/* Lists what is named like @dir, a dot and more. */
int meta_aside_list(const char *dir, struct asides *out, struct err *err);
/* Call this before @dir is set aside. It does nothing unless @dir is a link. */
int meta_aside_remember_link(const char *dir, struct err *err);
/* Removes the links DIR-former-N that lead to no old catalogue, so that their
 * targets can be put to another use. */
void meta_aside_forget_links(const char *dir);

/* Returns ERR_PRECONDITION if @dir is a mount point, which cannot be renamed.
 */
int meta_aside_check_movable(const char *dir, struct err *err);
/* Renames @from to a new DIR.aside-N. The caller frees that path, *@aside. */
int meta_aside_move(const char *from, const char *dir, char **aside,
                    struct err *err);
/* Puts @made in the place of @dir at once, so that no power cut leaves neither.
 * If @dir existed, it is set aside as by meta_aside_move. */
int meta_aside_exchange(const char *made, const char *dir, char **aside,
                        struct err *err);

#endif
