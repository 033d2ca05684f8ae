/* covered.c: keeps the counts of a program that `make coverage` has built, if
 * it does not end by exit(), which is when gcov writes them.
 *
 * The linker leads each call of _exit() here. A test that would send SIGKILL
 * sends SIGPWR first (tests/rig/counts.py).
 */
#include <signal.h>

void __gcov_dump(void);
void __real__exit(int status);
void __wrap__exit(int status);

void __wrap__exit(int status)
{
    __gcov_dump();
    __real__exit(status);
}

static void write_counts_and_die(int signal_number)
{
    (void)signal_number;
    __gcov_dump();
    raise(SIGKILL);
}

__attribute__((constructor)) static void catch_the_signal(void)
{
    signal(SIGPWR, write_counts_and_die);
}
