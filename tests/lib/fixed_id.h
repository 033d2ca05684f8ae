/* fixed_id.h: ids of 16 bytes, as the golden files have them. */
#ifndef GODWIT_TESTS_FIXED_ID_H
#define GODWIT_TESTS_FIXED_ID_H

/* Initializes an array with the 16 letters of the literal @s. Compilers warn of
 * the literal itself, because its NUL does not fit. */
#define FIXED_ID(s)                                                        \
    {                                                                      \
        s[0], s[1], s[2], s[3], s[4], s[5], s[6], s[7], s[8], s[9], s[10], \
            s[11], s[12], s[13], s[14], s[15]                              \
    }

#endif
