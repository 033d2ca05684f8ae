#include "edge-agent/source/sources.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "edge-agent/agent.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/intake/unspooled.h"
#include "edge-agent/link/state_file.h"
#include "edge-agent/source/line_stream.h"
#include "edge-agent/source/lines.h"
#include "edge-agent/source/outage.h"
#include "edge-agent/source/program.h"
#include "edge-agent/source/syslog_server.h"
#include "edge-agent/source/tail.h"
#include "edge-agent/source/tail_place.h"

#define SYSLOG "syslog"
#define DRAIN_POLL_MS 10
#define INTERVAL_MIN_MS 100
#define INTERVAL_MAX_MS ((uint64_t)30 * 86400 * 1000)

/* One of the three kinds is set, unless a log waits for its saved state. */
struct source {
    char name[SOURCE_NAME_MAX + 1];
    struct lines *lines; /* NULL for the second and later syslog servers */
    bool owes;           /* lines, to a flush */
    struct tail *tail;
    struct program *program;
    struct syslog_server *syslog;
    const char *path; /* of a log */
    struct state_wait state;
};

struct sources {
    struct lines_options options; /* without their place */
    const char *data;
    size_t count;
    struct source items[];
};

/* Adds a source with the name that @option begins with, and returns what
 * follows the name. Returns NULL with ERR_BAD_INPUT in @err. */
static const char *add_named(struct sources *s, const struct lines_options *o,
                             enum source_kind kind, const char *option,
                             struct err *err)
{
    struct source *source = &s->items[s->count];
    size_t len = 0;

    while (isalnum((unsigned char)option[len]) || option[len] == '_' ||
           option[len] == '-') {
        len++;
    }
    if (len == 0 || len > SOURCE_NAME_MAX) {
        err_set(err, ERR_BAD_INPUT,
                "must begin with a name of 1 to %d letters, digits, hyphens or "
                "underscores",
                SOURCE_NAME_MAX);
        return NULL;
    }
    memcpy(source->name, option, len);
    for (size_t i = 0; i < s->count; i++) {
        if (strcmp(s->items[i].name, source->name) == 0) {
            err_set(err, ERR_BAD_INPUT, "another source is named %s",
                    source->name);
            return NULL;
        }
    }
    source->lines = lines_new(o, kind, source->name);
    s->count++;
    return option + len;
}

static void open_tail(const struct sources *s, struct source *it)
{
    char *folder = mem_printf("%s/tail", s->data);

    if (state_files_wait(&it->state, folder, it->name, '.')) {
        lines_account(it->lines)->is_recovering = true;
    } else {
        it->tail =
            tail_new(&s->options, it->lines, s->data, it->name, it->path);
    }
    free(folder);
}

static int add_tail(struct sources *s, const struct lines_options *o,
                    const char *option, struct err *err)
{
    struct source *source = &s->items[s->count];
    const char *rest = add_named(s, o, SOURCE_TAIL, option, err);

    if (rest == NULL) {
        return ERR_BAD_INPUT;
    }
    if (!text_starts(rest, "=/")) {
        return err_set(err, ERR_BAD_INPUT,
                       "expected NAME=PATH, with an absolute path, and only "
                       "letters, digits, hyphens or underscores in the name");
    }
    if (text_ends(rest, ".gz")) {
        log_line(LOG_WARN,
                 "a followed file is not decompressed; name the log itself",
                 "path", rest + 1, NULL);
    }
    source->path = rest + 1;
    open_tail(s, source);
    return 0;
}

/* Reads "@INTERVAL" from @from up to @end. */
static bool read_interval(const char *from, const char *end, uint64_t *ms)
{
    char *text = mem_strndup(from, (size_t)(end - from));
    bool good = *text == '@' && typed_duration_ms(text + 1, ms) == nullptr &&
                *ms >= INTERVAL_MIN_MS && *ms <= INTERVAL_MAX_MS;

    free(text);
    return good;
}

static int add_command(struct sources *s, const struct lines_options *o,
                       const char *option, struct err *err)
{
    struct source *source = &s->items[s->count];
    const char *rest = add_named(s, o, SOURCE_COMMAND, option, err);
    const char *equals = rest != NULL ? strchr(rest, '=') : NULL;
    uint64_t every_ms = 0;

    if (rest == NULL) {
        return ERR_BAD_INPUT;
    }
    if (equals == NULL || equals[1] == '\0' ||
        (equals != rest && !read_interval(rest, equals, &every_ms))) {
        return err_set(err, ERR_BAD_INPUT,
                       "expected NAME=COMMAND, or NAME@INTERVAL=COMMAND with "
                       "an interval from 100ms to 30d");
    }
    source->program =
        program_new(o->loop, source->lines, source->name, equals + 1, every_ms);
    return 0;
}

/* A name has one position, so it keeps its file while the agent may go back to
 * that. The other file is later read from its beginning. */
static const char *log_to_follow(const struct agent_config *fallback,
                                 const char *option)
{
    const size_t name_len = strcspn(option, "=");

    for (size_t i = 0; fallback != nullptr && i < fallback->sources.tail.count;
         i++) {
        const char *former = fallback->sources.tail.items[i];

        if (strncmp(former, option, name_len + 1) == 0) {
            return former;
        }
    }
    return option;
}

static int add_all(struct sources *s, const struct lines_options *o,
                   const struct agent_config *config, struct err *err)
{
    const struct sources_config *c = &config->sources;
    int code;

    for (size_t i = 0; i < c->syslog.count; i++) {
        if (i == 0) {
            (void)add_named(s, o, SOURCE_SYSLOG, SYSLOG,
                            err); /* the first name is free */
        }
        s->count = i + 1;
        code = syslog_server_new(o->loop, s->items[0].lines, s->data,
                                 c->syslog.items[i], c->syslog_remote,
                                 &s->items[i].syslog, err);
        if (code != 0) {
            return err_wrap(err, code, "--syslog %.100s", c->syslog.items[i]);
        }
    }
    for (size_t i = 0; i < c->tail.count; i++) {
        code = add_tail(s, o, log_to_follow(config->fallback, c->tail.items[i]),
                        err);
        if (code != 0) {
            return err_wrap(err, code, "--tail %.100s", c->tail.items[i]);
        }
    }
    for (size_t i = 0; i < c->command.count; i++) {
        code = add_command(s, o, c->command.items[i], err);
        if (code != 0) { /* the command itself may hold a password */
            return err_wrap(err, code, "--command %.*s",
                            (int)strcspn(c->command.items[i], "= "),
                            c->command.items[i]);
        }
    }
    return 0;
}

int sources_new(struct loop *loop, struct intake *in, const char *place,
                const struct agent_config *config, struct sources **out,
                struct err *err)
{
    const struct sources_config *c = &config->sources;
    const struct lines_options o = {.loop = loop,
                                    .intake = in,
                                    .place = place,
                                    .class_id = (uint8_t)c->class_id,
                                    .wait_ms = c->wait_ms,
                                    .count_max = c->count,
                                    .bytes_max = c->size};
    size_t count = c->tail.count + c->command.count + c->syslog.count;
    struct sources *s;
    int code;

    if (count > SOURCES_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "--tail, --command and --syslog can be given at most %d "
                       "times in all",
                       SOURCES_MAX);
    }
    tail_places_settle(config->data, in);
    s = mem_alloc(sizeof *s + count * sizeof s->items[0]);
    s->options = o;
    s->options.place = NULL;
    s->data = config->data;
    code = add_all(s, &o, config, err);
    if (code != 0) {
        sources_free(s);
        return code;
    }
    *out = s;
    return 0;
}

bool sources_open_waiting(struct sources *s)
{
    bool waits = false;

    for (size_t i = 0; i < s->count; i++) {
        if (s->items[i].state.waits) {
            open_tail(s, &s->items[i]);
        }
        waits |= s->items[i].state.waits;
    }
    return waits;
}

/* Returns false once every command has closed its output, and no socket has
 * anything more. */
static bool drain_some(struct sources *s)
{
    bool came = false, open = false;

    for (size_t i = 0; i < s->count; i++) {
        struct source *it = &s->items[i];
        if (it->program != NULL) {
            came |= line_stream_drain(program_output(it->program));
            open |= program_output(it->program)->open;
        } else if (it->syslog != NULL) {
            came |= syslog_server_drain(it->syslog);
        }
    }
    if (open && !came) {
        clock_sleep_ms(DRAIN_POLL_MS);
    }
    return open || came;
}

/* A command may print what it has buffered only when it is told to end. */
static void drain(struct sources *s)
{
    uint64_t until_ms = clock_mono_ms() + PROGRAM_GRACE_MS;

    for (size_t i = 0; i < s->count; i++) {
        if (s->items[i].program != NULL) {
            program_stop(s->items[i].program);
        }
    }
    while (drain_some(s) && clock_mono_ms() < until_ms) {
    }
}

void sources_free(struct sources *s)
{
    if (s == NULL) {
        return;
    }
    drain(s);
    /* Backwards, because the syslog servers share the lines of the first. */
    for (size_t i = s->count; i-- > 0;) {
        tail_free(s->items[i].tail);
        program_free(s->items[i].program);
        syslog_server_free(s->items[i].syslog);
        lines_free(s->items[i].lines);
    }
    free(s);
}

void sources_flush(struct sources *s)
{
    for (size_t i = 0; i < s->count; i++) {
        struct source *it = &s->items[i];
        it->owes = it->lines != NULL && !it->state.waits;
        if (it->tail != NULL) {
            tail_flush(it->tail);
        } else if (it->program != NULL) {
            line_stream_flush(program_output(it->program));
        } else if (it->syslog != NULL) {
            syslog_server_flush(it->syslog);
        }
    }
}

/* The first syslog server answers for all, because it has their lines. */
static bool is_behind(const struct sources *s, const struct source *it)
{
    if (it->tail != NULL) {
        return tail_is_behind(it->tail);
    }
    if (it->program != NULL) {
        return line_stream_is_behind(program_output(it->program));
    }
    for (size_t i = 0; i < s->count && s->items[i].syslog != NULL; i++) {
        if (syslog_server_is_behind(s->items[i].syslog)) {
            return true;
        }
    }
    return false;
}

static void collect(struct source *it, bool behind, struct unspooled_debt *debt)
{
    if (!behind || lines_blocked(it->lines)) {
        lines_flush(it->lines);
    }
    if (lines_blocked(it->lines)) {
        debt->blocked = true;
    } else if (behind) {
        debt->coming = true;
    } else {
        it->owes = false;
    }
}

void sources_collect(struct sources *s, struct unspooled_debt *debt)
{
    for (size_t i = 0; i < s->count; i++) {
        struct source *it = &s->items[i];
        if (it->owes) {
            collect(it, is_behind(s, it), debt);
        }
        if (it->state.waits) {
            debt->stuck = STATE_UNREADABLE;
        }
        if (it->tail != NULL && tail_hides_lines(it->tail)) {
            debt->stuck =
                "a followed file cannot be read, and lines may wait there; see "
                "the agent's log";
        }
    }
}

void sources_backlog(const struct sources *s, struct unspooled *sum)
{
    for (size_t i = 0; i < s->count; i++) {
        const struct source *it = &s->items[i];
        if (it->lines != NULL) {
            lines_backlog(it->lines, sum);
        }
        /* Otherwise the rest of a log is at most an unfinished line. */
        if (it->tail != NULL && lines_waiting(it->lines) > 0) {
            sum->bytes += tail_unread(it->tail);
        }
    }
}

uint64_t sources_waiting(const struct sources *s)
{
    uint64_t count = 0;

    for (size_t i = 0; i < s->count; i++) {
        count +=
            s->items[i].lines != NULL ? lines_waiting(s->items[i].lines) : 0;
    }
    return count;
}

void sources_outages(const struct sources *s, struct outages *out)
{
    for (size_t i = 0; i < s->count; i++) {
        const struct source *it = &s->items[i];
        if (it->state.waits) {
            outages_add(out, "tail", it->name, STATE_UNREADABLE);
        } else if (it->tail != NULL) {
            outages_add(out, "tail", it->name, tail_outage(it->tail));
        } else if (it->program != NULL) {
            outages_add(out, "command", it->name, program_outage(it->program));
        } else {
            syslog_server_outages(it->syslog, out);
        }
    }
}
