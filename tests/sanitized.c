/* sanitized.c: where a program that is built with sanitizers writes its reports
 * if its environment does not say.
 *
 * tests/run.py gives each test a folder for reports. A process that starts with
 * an empty environment does not learn of it, and its standard error may lead
 * nowhere. It writes to SANITIZER_REPORTS, where run.py looks too.
 */
#define OPTIONS "log_path=" SANITIZER_REPORTS "/report"

const char *__asan_default_options(void);
const char *__ubsan_default_options(void);
const char *__tsan_default_options(void);
const char *__tsan_default_suppressions(void);

const char *__asan_default_options(void)
{
    return OPTIONS;
}

const char *__ubsan_default_options(void)
{
    return OPTIONS ":print_stacktrace=1";
}

/* A server that is slow to stop exits by design without joining its threads. */
const char *__tsan_default_options(void)
{
    return OPTIONS ":second_deadlock_stack=1:report_thread_leaks=0";
}

/* When a connection breaks, the reading thread of libnats 3.4 uses it without
 * the lock that its writers hold. Only godwit-send-nats has such a thread. */
const char *__tsan_default_suppressions(void)
{
    return "race:natsThread_Create\n";
}
