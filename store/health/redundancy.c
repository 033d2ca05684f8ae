#include "store/health/redundancy.h"

#include <stdarg.h>
#include <stdio.h>

#include "store/health/measured.h"

constexpr size_t SERVERS_TEXT_MAX =
    MEASURED_SERVER_TEXT + sizeof " and 4294967295 more";

/* @text stays as it is if the words name no server. */
static const char *servers_text(struct survey_servers s,
                                const struct measured *m,
                                char text[SERVERS_TEXT_MAX])
{
    char first[MEASURED_SERVER_TEXT];

    if (s.first == 0) {
        return "this server";
    }
    if (s.count == 1) {
        return measured_server_text(m, s.first, text);
    }
    snprintf(text, SERVERS_TEXT_MAX, "%s and %u more",
             measured_server_text(m, s.first, first), s.count - 1);
    return text;
}

static void say(struct redundancy *out, enum redundancy_state state,
                const char *todo, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));

static void say(struct redundancy *out, enum redundancy_state state,
                const char *todo, const char *fmt, ...)
{
    static const char *const names[] = {"complete", "checking", "repairing",
                                        "degraded", "lost"};
    va_list ap;

    out->state = state;
    out->name = names[state];
    out->todo = todo;
    va_start(ap, fmt);
    vsnprintf(out->says, sizeof out->says, fmt, ap);
    va_end(ap);
}

void redundancy_judge(const struct survey *s, const struct measured *m,
                      struct redundancy *out)
{
    static const char bring_back[] =
        "bring back the missing drives and servers";
    char text[SERVERS_TEXT_MAX] = "";

    if (s->chunks_lost > 0) {
        say(out, REDUNDANCY_LOST,
            s->silent.count + s->cut_off.count > 0
                ? bring_back
                : "all drives answer, so the shards are damaged or gone; if "
                  "you replaced a disk, put it back. After a restore, these "
                  "may be objects that were deleted since the backup",
            "%llu chunk%s cannot be read", (unsigned long long)s->chunks_lost,
            s->chunks_lost == 1 ? "" : "s");
    } else if (s->silent.count > 0) {
        say(out, REDUNDANCY_DEGRADED, bring_back,
            "shards may be missing, because %s did not answer",
            servers_text(s->silent, m, text));
    } else if (s->cut_off.count > 0) {
        say(out, REDUNDANCY_DEGRADED, bring_back,
            "shards are missing, because a drive has failed or is out of "
            "reach, so %s cannot use every drive",
            servers_text(s->cut_off, m, text));
    } else if (s->paused.count > 0) {
        say(out, REDUNDANCY_CHECKING,
            "if the job was paused, run `godwit job resume mender` there",
            "the check for missing shards is not running on %s",
            servers_text(s->paused, m, text));
    } else if (s->chunks_queued > 0) {
        say(out, REDUNDANCY_REPAIRING,
            "wait before you stop a server; if a drive is full, free some "
            "space",
            "shards are waiting to be rebuilt (chunks: %s%llu)",
            s->unchecked.count > 0 ? "at least " : "",
            (unsigned long long)s->chunks_queued);
    } else if (s->unchecked.count > 0) {
        say(out, REDUNDANCY_CHECKING, "wait before you stop a server",
            "the check for missing shards has not finished on %s",
            servers_text(s->unchecked, m, text));
    } else {
        say(out, REDUNDANCY_COMPLETE, "", "every object has all its shards");
    }
    out->names_server = text[0] != '\0';
}
