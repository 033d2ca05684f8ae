#include "cli/readings/readings_follow.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli.h"
#include "cli/readings/readings_feed.h"
#include "cli/readings/readings_output.h"
#include "cli/transfer/upload.h"
#include "crypto/digest.h"

constexpr size_t NAME_BYTES = 12;

struct printer {
    enum readings_format format;
    struct buf text;
};

static atomic_bool must_stop;

static void on_signal(int)
{
    atomic_store(&must_stop, true);
}

const atomic_bool *readings_stop_on_signal(void)
{
    const struct sigaction action = {
        .sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND | SA_RESTART};

    CHECK(sigaction(SIGINT, &action, nullptr) == 0);
    CHECK(sigaction(SIGTERM, &action, nullptr) == 0);
    return &must_stop;
}

static int print_reading(void *arg, const struct reading *r, struct err *err)
{
    struct printer *p = arg;

    readings_line(p->format, r, &p->text);
    return p->text.len >= READINGS_PRINT_BYTES ? readings_print(&p->text, err)
                                               : 0;
}

static int flush(void *arg, bool is_durable, struct err *err)
{
    struct printer *p = arg;
    int rc = readings_print(&p->text, err);

    /* A pipe or a terminal cannot be synced. */
    if (rc == 0 && is_durable && fdatasync(STDOUT_FILENO) != 0 &&
        errno != EINVAL && errno != EROFS) {
        return err_errno(err, "could not sync standard output");
    }
    return rc;
}

static int choose_path(const struct readings_job *job,
                       const struct cli_options *o, const char *choices,
                       char **out, struct err *err)
{
    char *folder = upload_state_folder("follow");
    char *endpoint, *all, name[2 * NAME_BYTES + 1];
    uint8_t sum[DIGEST_MAX];
    int rc;

    if (folder == nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "--follow needs --place FILE, because HOME is not set");
    }
    endpoint = cli_endpoint(o);
    all = mem_printf("%s\n%s/%s\n%s", endpoint, job->source.bucket,
                     readings_scope(&job->source).text, choices);
    digest_of(DIGEST_SHA256, all, strlen(all), sum);
    text_hex(sum, NAME_BYTES, name);
    rc = fs_mkdirs(folder, err);
    if (rc == 0) {
        *out = mem_printf("%s/%s", folder, name);
    }
    free(all);
    free(endpoint);
    free(folder);
    return rc;
}

/* Two followers with one place would each skip what the other has printed. */
static int run_locked(const struct readings_feed *feed, struct err *err)
{
    char *lock = mem_printf("%s.lock", feed->path);
    int fd, rc = fs_lock(lock, &fd, err);

    free(lock);
    if (rc == ERR_LOCKED) {
        return err_set(err, rc,
                       "another follower keeps its place in %s: give this one "
                       "its own with --place FILE",
                       feed->path);
    }
    if (rc != 0) {
        return err_wrap(err, rc, "--place");
    }
    if (!feed->job->quiet) {
        readings_say(fs_lacks(feed->path) ? "following, with the place in %s"
                                          : "going on from the place in %s",
                     feed->path);
    }
    rc = readings_feed_run(feed, err);
    close(fd);
    return rc;
}

int readings_follow(const struct readings_job *job, const struct cli_options *o,
                    const char *path, const char *choices, struct err *err)
{
    struct printer printer = {.format = job->format};
    struct readings_feed feed = {.job = job,
                                 .options = o,
                                 .path = path,
                                 .must_stop = readings_stop_on_signal(),
                                 .reading = print_reading,
                                 .flush = flush,
                                 .arg = &printer};
    char *chosen = nullptr;
    int rc = path == nullptr ? choose_path(job, o, choices, &chosen, err) : 0;

    if (rc != 0) {
        return rc;
    }
    if (chosen != nullptr) {
        feed.path = chosen;
    }
    rc = run_locked(&feed, err);
    buf_wipe(&printer.text);
    free(chosen);
    return rc;
}
