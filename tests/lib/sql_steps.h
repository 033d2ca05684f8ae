/* sql_steps.h: counts the work that other threads do in the catalogue. */
#ifndef GODWIT_TESTS_SQL_STEPS_H
#define GODWIT_TESTS_SQL_STEPS_H

#include "meta/db/query.h"

static _Atomic uint64_t sql_steps;
static _Thread_local bool is_observer;

static inline int count_steps(unsigned event, void *arg, void *statement,
                              void *time)
{
    int made = sqlite3_stmt_status(statement, SQLITE_STMTSTATUS_VM_STEP, true);

    (void)event;
    (void)arg;
    (void)time;
    sql_steps += is_observer ? 0 : made;
    return 0;
}

static inline int watch(sqlite3 *db, char **error,
                        const sqlite3_api_routines *api)
{
    (void)error;
    (void)api;
    return sqlite3_trace_v2(db, SQLITE_TRACE_PROFILE, count_steps, NULL);
}

/* Call it before a catalogue is opened. */
static inline void sql_steps_watch(void)
{
    is_observer = true;
    sqlite3_auto_extension((void (*)(void))watch);
}

#endif
