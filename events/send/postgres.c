/* PostgreSQL, by libpq. Each event is a row with the columns event_time and
 * event_data, as in MinIO's "access" format, and the commit confirms it. A
 * missing table is created, with a column id that numbers the rows. */
#include <poll.h>
#include <postgresql/libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "events/send/broker.h"

struct broker {
    PGconn *db;
    char *insert; /* the statement, whose parameter is an array of events */
};

/* libpq reports every address that it tried, and the last one has the reason.
 * The main loop names the host. */
static int connection_error(const PGconn *db, struct err *err)
{
    const char *text = PQerrorMessage(db);
    const char *next, *reason;

    while ((next = strstr(text, "\nconnection to server")) != NULL) {
        text = next + 1;
    }
    reason = strstr(text, " failed: ");
    return err_set(err, ERR_UNAVAILABLE, "%s",
                   reason != NULL ? reason + strlen(" failed: ") : text);
}

static void on_notice(void *arg, const char *text)
{
    (void)arg;
    (void)text;
}

static int await_result(PGconn *db, uint64_t deadline_ms, struct err *err)
{
    int rc = 0;

    while (rc == 0 && PQisBusy(db)) {
        rc = broker_await(PQsocket(db), POLLIN, deadline_ms, err);
        if (rc == 0 && PQconsumeInput(db) == 0) {
            rc = connection_error(db, err);
        }
    }
    return rc;
}

/* Returns true if the error is caused by the content of a row. Source:
 * PostgreSQL's manual, "PostgreSQL Error Codes". */
static bool is_invalid(const PGresult *result)
{
    /* Too long, two errors of the encoding, and a duplicate. */
    static const char *const states[] = {"22001", "22021", "22P05", "23505"};
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);

    for (size_t i = 0; state != NULL && i < sizeof states / sizeof *states;
         i++) {
        if (strcmp(state, states[i]) == 0) {
            return true;
        }
    }
    /* A failed check. Without a constraint, the table lacks a partition. */
    return state != NULL && strcmp(state, "23514") == 0 &&
           PQresultErrorField(result, PG_DIAG_CONSTRAINT_NAME) != NULL;
}

/* Runs one statement, which may have a @parameter, and waits for its commit.
 * Sets *@rows, if given, to the number of rows that it returned. */
static int run(PGconn *db, const char *sql, const char *parameter,
               uint64_t deadline_ms, int *rows, struct err *err)
{
    PGresult *result;
    int rc = 0;

    if (PQsendQueryParams(db, sql, parameter != NULL, NULL, &parameter, NULL,
                          NULL, 0) == 0) {
        return connection_error(db, err);
    }
    /* An error of the commit follows the statement's own result. */
    while (rc == 0 && (rc = await_result(db, deadline_ms, err)) == 0 &&
           (result = PQgetResult(db)) != NULL) {
        ExecStatusType status = PQresultStatus(result);
        const char *why = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
        if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) {
            int code = is_invalid(result) ? ERR_BAD_INPUT : ERR_UNAVAILABLE;
            rc = why != NULL ? err_set(err, code, "%s", why)
                             : connection_error(db, err);
        } else if (rows != NULL) {
            *rows = PQntuples(result);
        }
        PQclear(result);
    }
    return rc;
}

/* Quotes NAME or SCHEMA.NAME for SQL. The caller frees the result. */
static char *quote_table(const char *table)
{
    struct buf sql = {0};
    size_t len;

    buf_char(&sql, '"');
    for (const char *p = table; *p != '\0'; p++) {
        if (*p == '"' || *p == '.') {
            buf_str(&sql, *p == '"' ? "\"\"" : "\".\"");
        } else {
            buf_char(&sql, *p);
        }
    }
    buf_char(&sql, '"');
    return (char *)buf_take(&sql, &len);
}

static int prepare(PGconn *db, const char *table, uint64_t deadline_ms,
                   struct err *err)
{
    char *create = mem_printf(
        "CREATE TABLE IF NOT EXISTS %s ("
        "id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, "
        "event_time timestamptz NOT NULL, event_data jsonb NOT NULL)",
        table);
    int found = 0;
    /* An asynchronous commit would confirm rows that a crash can lose. */
    int rc = run(db,
                 "SELECT set_config('synchronous_commit', 'on', false) "
                 "WHERE current_setting('synchronous_commit') = 'off'",
                 NULL, deadline_ms, NULL, err);

    /* Even IF NOT EXISTS needs the privilege to create tables. */
    if (rc == 0) {
        rc = run(db, "SELECT 1 WHERE to_regclass($1) IS NOT NULL", table,
                 deadline_ms, &found, err);
    }
    if (rc == 0 && found == 0) {
        rc = run(db, create, NULL, deadline_ms, NULL, err);
    }
    free(create);
    return rc;
}

static PGconn *open_database(const struct broker_target *t,
                             const struct broker_host *host,
                             uint64_t deadline_ms)
{
    char port[16], seconds[16];
    const char *const settings[][2] = {
        {"host", host->name},
        {"port", port},
        {"dbname", t->url.path},
        {"user", t->url.user},
        {"password", t->password},
        {"passfile", "/nonexistent"}, /* not the server's own ~/.pgpass */
        {"connect_timeout", seconds},
        {"application_name", "godwit"},
        {"client_encoding", "UTF8"},
        {"target_session_attrs", "read-write"},
        {"gssencmode", "disable"},
        {"sslmode", t->url.tls ? "verify-full" : "disable"},
        {"sslrootcert", t->ca},
        {"sslcert", t->url.options[BROKER_CERT]},
        {"sslkey", t->url.options[BROKER_KEY]},
    };
    enum { COUNT = sizeof settings / sizeof *settings };
    const char *names[COUNT + 1] = {NULL}, *values[COUNT + 1] = {NULL};

    snprintf(port, sizeof port, "%d", host->port);
    snprintf(seconds, sizeof seconds, "%d",
             (broker_left_ms(deadline_ms) + 999) / 1000);
    for (size_t i = 0; i < COUNT; i++) {
        names[i] = settings[i][0];
        values[i] = settings[i][1];
    }
    return PQconnectdbParams(names, values, 0);
}

int broker_connect(const struct broker_target *t,
                   const struct broker_host *host, uint64_t deadline_ms,
                   struct broker **out, struct err *err)
{
    PGconn *db = open_database(t, host, deadline_ms);
    char *table = quote_table(t->url.options[BROKER_TABLE]);
    int rc = PQstatus(db) == CONNECTION_OK ? 0 : connection_error(db, err);

    if (rc == 0) {
        PQsetNoticeProcessor(db, on_notice, NULL);
        rc = prepare(db, table, deadline_ms, err);
    }
    if (rc == 0) {
        *out = mem_alloc(sizeof **out);
        (*out)->db = db;
        (*out)->insert = mem_printf(
            "INSERT INTO %s (event_time, event_data) "
            "SELECT (e #>> '{Records,0,eventTime}')::timestamptz, e "
            "FROM jsonb_array_elements($1::jsonb) WITH ORDINALITY AS a (e, n) "
            "ORDER BY n",
            table);
    } else {
        PQfinish(db);
    }
    free(table);
    return rc;
}

int broker_publish(struct broker *b, const struct protocol_message *messages,
                   size_t count, uint64_t deadline_ms, struct err *err)
{
    struct buf events = {0};
    int rc;

    for (size_t i = 0; i < count; i++) {
        buf_char(&events, i == 0 ? '[' : ',');
        buf_str(&events, messages[i].body);
    }
    buf_char(&events, ']');
    rc = run(b->db, b->insert, (const char *)events.data, deadline_ms, NULL,
             err);
    buf_free(&events);
    return rc;
}

void broker_close(struct broker *b)
{
    PQfinish(b->db);
    free(b->insert);
    free(b);
}
