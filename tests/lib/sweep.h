/* sweep.h: repeats one check for many seeds, or for every place of a fault.
 *
 * `make test` and CI set GODWIT_SAMPLE, and then a sweep takes only every few
 * cases, always the same ones. Every other way to run a test, such as the
 * release check, takes all.
 */
#ifndef GODWIT_TESTS_SWEEP_H
#define GODWIT_TESTS_SWEEP_H

#include <stdlib.h>

/* Returns the step of a sweep's loop: 1, or @sampled. A prime keeps a sample
 * from meeting only one bit of each byte, or one kind of call. */
static inline int sweep_step(int sampled)
{
    return getenv("GODWIT_SAMPLE") != NULL ? sampled : 1;
}

#endif
