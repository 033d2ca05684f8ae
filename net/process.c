/* Which process speaks for each server. A copy of a server's folder has the
 * same certificate as the original, so only the process ids tell them apart.
 *
 * The process that has open links keeps its place. Another one is its rival,
 * and is turned away until those links have closed, which a restart does at
 * once. The rival is a clone if the first process answers a probe that was sent
 * after the rival had appeared. All lanes share this, under net->mutex.
 */
#include <netdb.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "net/net_internal.h"

/* A clone exits when it is refused, so the alarm outlasts it by this long. */
#define ALARM_MS 60000

static const struct alarm_kind cloned = {
    "server-cloned", "A second process was started with a server's identity.",
    "The second process was refused and exits. Find the copy of the server's "
    "folders that it used, and do not start it again. To add a server, join "
    "with an empty folder."};

struct process {
    uint32_t server;
    uint64_t id;
    unsigned links;      /* that are open to it, in either direction */
    uint64_t passed;     /* the last one that has passed the screening */
    uint64_t rival;      /* the last other process that appeared */
    uint64_t clone;      /* the last one that ran at the same time */
    uint64_t refused_ms; /* 0: no alarm is raised */
    struct list_node node;
};

struct probe {
    struct loop_call call;
    struct lane *lane;
    const struct process *process;
    uint64_t rival;
};

static struct process *process_of_locked(struct net *n, uint32_t server)
{
    struct process *p;

    LIST_EACH (node, &n->processes) {
        p = LIST_OF(node, struct process, node);
        if (p->server == server) {
            return p;
        }
    }
    p = mem_alloc(sizeof *p);
    p->server = server;
    list_push(&n->processes, &p->node);
    return p;
}

static void on_probe(struct loop_call *call)
{
    struct probe *probe = LIST_OF(call, struct probe, call);

    LIST_EACH_SAFE (node, &probe->lane->links) {
        struct link *l = LIST_OF(node, struct link, node);
        if (l->process == probe->process) {
            link_probe(l, probe->rival);
        }
    }
    free(probe);
}

static void probe_locked(struct net *n, const struct process *p)
{
    for (unsigned i = 0; i < n->lane_count; i++) {
        struct probe *probe = mem_alloc(sizeof *probe);
        *probe = (struct probe){.call.fn = on_probe,
                                .lane = &n->lanes[i],
                                .process = p,
                                .rival = p->rival};
        if (!lane_post(probe->lane, &probe->call)) {
            free(probe);
        }
    }
}

static void raise_alarm(const struct link *l)
{
    struct sockaddr_storage from;
    socklen_t len = sizeof from;
    char host[NI_MAXHOST] = "an unknown address";

    if (getpeername(l->fd.fd, (struct sockaddr *)&from, &len) == 0) {
        getnameinfo((struct sockaddr *)&from, len, host, sizeof host, NULL, 0,
                    NI_NUMERICHOST);
    }
    alarm_raise(&cloned, l->server,
                "server %u is running, and a process at %s also claims to be "
                "that server",
                l->server, host);
}

enum process_verdict process_admit(struct link *l, uint64_t id)
{
    struct net *n = l->net;
    enum process_verdict verdict = PROCESS_ADMITTED;
    struct process *p;

    pthread_mutex_lock(&n->mutex);
    p = process_of_locked(n, l->server);
    if (id == p->clone) {
        verdict = PROCESS_CLONE;
        p->refused_ms = clock_mono_ms();
        raise_alarm(l);
    } else if (id != p->id && p->links > 0) {
        verdict = PROCESS_RIVAL;
        p->rival = id;
        probe_locked(n, p);
    } else {
        p->rival = id != p->id ? 0 : p->rival;
        p->id = id;
        p->links++;
        l->process = p;
    }
    pthread_mutex_unlock(&n->mutex);
    return verdict;
}

void process_answered(const struct link *l, uint64_t rival)
{
    pthread_mutex_lock(&l->net->mutex);
    if (l->process != NULL && rival != 0 && rival == l->process->rival) {
        l->process->clone = rival;
    }
    pthread_mutex_unlock(&l->net->mutex);
}

void process_pass(const struct link *l)
{
    pthread_mutex_lock(&l->net->mutex);
    if (l->process != nullptr) {
        l->process->passed = l->process->id;
    }
    pthread_mutex_unlock(&l->net->mutex);
}

bool process_has_passed(const struct link *l)
{
    bool has;

    pthread_mutex_lock(&l->net->mutex);
    has = l->process != nullptr && l->process->passed == l->process->id;
    pthread_mutex_unlock(&l->net->mutex);
    return has;
}

void process_leave(struct link *l)
{
    if (l->process != NULL) {
        pthread_mutex_lock(&l->net->mutex);
        l->process->links--;
        pthread_mutex_unlock(&l->net->mutex);
        l->process = NULL;
    }
}

void process_end_alarms(struct net *n)
{
    pthread_mutex_lock(&n->mutex);
    LIST_EACH (node, &n->processes) {
        struct process *p = LIST_OF(node, struct process, node);
        if (p->refused_ms != 0 && clock_mono_ms() - p->refused_ms > ALARM_MS) {
            p->refused_ms = 0;
            alarm_clear(&cloned, p->server);
        }
    }
    pthread_mutex_unlock(&n->mutex);
}

void process_free_all(struct net *n)
{
    for (struct list_node *node; (node = list_pop(&n->processes)) != NULL;) {
        struct process *p = LIST_OF(node, struct process, node);
        if (p->refused_ms != 0) {
            alarm_clear(&cloned, p->server);
        }
        free(p);
    }
}
