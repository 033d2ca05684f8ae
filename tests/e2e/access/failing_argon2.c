/* A library for LD_PRELOAD: the second Argon2id of a process finds no memory.
 */
#include <dlfcn.h>
#include <stdatomic.h>

#define MEMORY_ALLOCATION_ERROR (-22)

int argon2id_ctx(void *context);

int argon2id_ctx(void *context)
{
    static atomic_uint calls;
    int (*real)(void *);

    *(void **)&real = dlsym(RTLD_NEXT, "argon2id_ctx");
    return atomic_fetch_add(&calls, 1) == 1 ? MEMORY_ALLOCATION_ERROR
                                            : real(context);
}
