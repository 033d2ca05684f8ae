/* unit_main.h: lets the test files of a folder share one program.
 *
 * The Makefile includes this before each file of tests/unit, whose main thus
 * becomes static. The program runs the file by whose name it was started, so
 * each file still has a process of its own.
 */
#ifndef GODWIT_TESTS_LIB_UNIT_MAIN_H
#define GODWIT_TESTS_LIB_UNIT_MAIN_H

/* Makes @run the program's main, if the program has the name of @source. */
void unit_main_offer(const char *source, int (*run)(void));

#ifdef UNIT_FILE
static int unit_file_main(void);

[[gnu::constructor]] static void unit_file_offer(void)
{
    unit_main_offer(__BASE_FILE__, unit_file_main);
}

#define main unit_file_main
#endif

#endif
