/* SPDX-License-Identifier: Apache-2.0 */
/* server_loop.c: sets up the event loop, its threads, and the log of callbacks that block it. */
#include <dlfcn.h>
#include <inttypes.h>
#include <sdb/share.h>
#include <stdio.h>

#include "engine/base/processors.h"
#include "engine/base/status.h"
#include "engine/net/loop_threads.h"
#include "index/kv/core/above.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

/*
 * Each further thread makes the batches of the others smaller, which costs CPU time. It pays only
 * with a processor that the writer and the workers do not need. Callbacks run one at a time,
 * so many threads mostly wait for each other.
 */
enum { PROCESSORS_PER_IO_THREAD = 2, MAX_DEFAULT_IO_THREADS = 8 };

/* The file and offset are what addr2line needs. */
static void log_slow_callback(void *context, const struct slow_callback *callback)
{
    sdb_server *server = context;
    char place[256];
    Dl_info found;

    /* NOLINTNEXTLINE(performance-no-int-to-ptr): ISO C has no cast from a function pointer */
    if (!dladdr((const void *)callback->function, &found)) found = (Dl_info){.dli_fname = ""};
    (void)snprintf(place, sizeof place, "%s+0x%" PRIxPTR, found.dli_fname,
                   callback->function - (uintptr_t)found.dli_fbase);
    SERVER_LOG(server, LEVEL_WARN, "a callback blocked the event loop",
               LOG_NUMBER("duration_ms", callback->duration_ns / NET_MS),
               LOG_TEXT("kind", callback->kind),
               LOG_TEXT("work", callback->label ? callback->label : ""),
               LOG_TEXT("function", place));
}

sdb_status sdb__server_loop_init(sdb_server *server)
{
    static const enum net_backend backends[] = {NET_BACKEND_AUTO, NET_BACKEND_URING,
                                                NET_BACKEND_EPOLL};
    enum net_backend backend = backends[sdb__setting_number(server, "event_loop")];
    const char *reason;

    if (backend == NET_BACKEND_AUTO && sdb__db_options(server->db)->backend == SDB_BACKEND_POSIX)
        backend = NET_BACKEND_EPOLL;
    TRY(sdb__loop_new(server->allocator, backend, &server->loop));
    reason = sdb__loop_fallback_reason(server->loop);
    if (reason)
        SERVER_LOG(server, LEVEL_INFO, "using epoll instead of io_uring",
                   LOG_TEXT("reason", reason));
    if (sdb_share_is_guest(server->db))
        sdb__log(server, LEVEL_WARN, "another process owns the database, and can delay every "
                 "read and write; start the server first, or with --become-owner", NULL);
    sdb__loop_limit_stalls(server->loop, sdb__setting_number(server, "max_stalled"));
    sdb__loop_watch_callbacks(server->loop,
                              sdb__setting_number(server, "log.slow_callback") * NET_MS,
                              log_slow_callback, server);
    sdb__metric_register(server, &server->parts->reads, METRIC_COUNTER,
                         "sdb_postponed_reads_total",
                         "Reads that the event loop passed to a reader thread.");
    return SDB_OK;
}

/* A Raft node tells the commits of its loop from those of workers by their thread. */
sdb_status sdb__server_prepare_io_threads(sdb_server *server)
{
    const unsigned given = (unsigned)sdb__setting_number(server, "io_threads");
    const unsigned fitting =
        (sdb__processor_count() + PROCESSORS_PER_IO_THREAD - 1) / PROCESSORS_PER_IO_THREAD;

    if (server->node && given > 1)
        return FAIL(SDB_INVALID, "io_threads must be 0 or 1 for a member of a cluster");
    if (server->node) return SDB_OK;
    if (given) return sdb__loop_prepare_threads(server->loop, given);
    return sdb__loop_prepare_threads(
        server->loop, fitting < MAX_DEFAULT_IO_THREADS ? fitting : MAX_DEFAULT_IO_THREADS);
}

void sdb__server_loop_metrics(const sdb_server *server, struct text_writer *out)
{
    write_text(out, "# HELP sdb_loop_turns_total Turns of the event loop, by thread.\n"
                    "# TYPE sdb_loop_turns_total counter\n");
    for (unsigned i = 0; i < sdb__loop_thread_count(server->loop); i++)
        sdb__write_format(out, "sdb_loop_turns_total{thread=\"%u\"} %" PRIu64 "\n", i,
                          sdb__loop_thread_turns(server->loop, i));
}
