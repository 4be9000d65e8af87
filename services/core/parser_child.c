/* SPDX-License-Identifier: Apache-2.0 */
/* parser_child.c: the child's side of parser_process.h: it limits itself, and answers requests. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/net/loop.h"
#include "engine/platform/linux/linux_calls.h"
#include "services/core/parser_process.h"

/* For the libraries that a parser loads, and for its stack. */
#define PARSER_BASE_MEMORY (UINT64_C(128) << 20)

/* The host program may have descriptors without FD_CLOEXEC. */
static void close_inherited_descriptors(void)
{
    enum { MAX_CLOSED = 65536 };

    if (sdb__linux_close_from(STDERR_FILENO + 1)) return;
    for (int fd = STDERR_FILENO + 1; fd < MAX_CLOSED; fd++) (void)close(fd);
}

/* If the system runs out of memory, it should end this process and not the server. */
static void volunteer_for_oom_killer(void)
{
    const int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

    if (fd < 0) return;
    (void)!write(fd, "1000", strlen("1000"));
    (void)close(fd);
}

static sdb_status restrict_parser_process(void)
{
    const struct rlimit none = {0, 0};

    close_inherited_descriptors();
    volunteer_for_oom_killer();
    if (setrlimit(RLIMIT_CORE, &none) == 0 && setrlimit(RLIMIT_FSIZE, &none) == 0 &&
        setrlimit(RLIMIT_NPROC, &none) == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0)
        return SDB_OK;
    return FAIL(SDB_IO, "cannot limit the parser: %s", strerror(errno));
}

/* The address space in use, which is terabytes under a sanitizer. It is 0 without /proc. */
static uint64_t mapped_bytes(void)
{
    const int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    char pages[32] = "";

    if (fd < 0) return 0;
    (void)!read(fd, pages, sizeof pages - 1);
    (void)close(fd);
    return strtoull(pages, NULL, 10) * (uint64_t)sysconf(_SC_PAGESIZE);
}

static bool limit_parser_memory(uint64_t bytes)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_AS, &limit) != 0) return false;
    limit.rlim_cur = bytes < limit.rlim_max ? bytes : limit.rlim_max;
    return setrlimit(RLIMIT_AS, &limit) == 0;
}

static sdb_status run_within_limits(const struct isolated_parser *parser,
                                    const struct parser_request *request, const char *input,
                                    struct text_writer *out)
{
    const struct itimerval cpu_time = {.it_value.tv_sec = PARSER_CPU_SECONDS};

    if (!parser) return FAIL(SDB_IO, "sdb-parser was built without this parser");
    if (!limit_parser_memory(mapped_bytes() + PARSER_BASE_MEMORY + request->max_memory) ||
        setitimer(ITIMER_PROF, &cpu_time, NULL) != 0)
        return FAIL(SDB_IO, "cannot limit the parser: %s", strerror(errno));
    TRY(parser->run((sdb_slice){input, request->size}, request->argument, out));
    return out->failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status send_parser_reply(sdb_status status, const struct text_writer *out)
{
    const sdb_slice body = status == SDB_OK ? (sdb_slice){out->buffer.data, out->buffer.size}
                                            : (sdb_slice){sdb_errmsg(), strlen(sdb_errmsg())};
    const struct parser_reply reply = {status, body.size};

    TRY(sdb__parser_send(STDIN_FILENO, &reply, sizeof reply, UINT64_MAX));
    return sdb__parser_send(STDIN_FILENO, body.data, body.size, UINT64_MAX);
}

static sdb_status answer_parser_request(const struct isolated_parser *parser,
                                        const struct parser_request *request)
{
    struct text_writer out = {.allocator = &sdb__mem_default};
    char *input = sdb__mem_zalloc(out.allocator, request->size + 1, 1);
    sdb_status status;

    if (!input) return SDB_NOMEM;
    status = sdb__parser_receive(STDIN_FILENO, input, request->size, UINT64_MAX);
    if (status == SDB_OK)
        status = send_parser_reply(run_within_limits(parser, request, input, &out), &out);
    sdb__mem_free(out.allocator, input);
    writer_done(&out);
    return status;
}

/* With `idle_ns`, it also returns when no request has come for so long. */
static sdb_status serve_parsers(const struct isolated_parser *const *parsers, size_t count,
                                uint64_t idle_ns)
{
    struct parser_request request;
    struct stat input;

    if (fstat(STDIN_FILENO, &input) != 0 || !S_ISSOCK(input.st_mode))
        return FAIL(SDB_INVALID, "only libsdb-server starts this program");
    TRY(restrict_parser_process());
    TRY(sdb__parser_send(STDIN_FILENO, PARSER_GREETING, strlen(PARSER_GREETING), UINT64_MAX));
    while (sdb__parser_receive(STDIN_FILENO, &request, sizeof request,
                               idle_ns ? sdb__clock_now_ns() + idle_ns : UINT64_MAX) == SDB_OK) {
        const struct isolated_parser *parser = NULL;

        for (size_t i = 0; i < count; i++)
            if (parsers[i] && strncmp(parsers[i]->name, request.name, sizeof request.name) == 0)
                parser = parsers[i];
        TRY(answer_parser_request(parser, &request));
    }
    return SDB_OK;
}

sdb_status sdb__parser_serve(const struct isolated_parser *const *parsers, size_t count)
{
    return serve_parsers(parsers, count, 0);
}

/* ---- a forked child ----------------------------------------------------------------------- */

/* A parser that runs wild must not change a file or another process through shared memory. */
static void unmap_shared_memory(void)
{
    FILE *maps = fopen("/proc/self/maps", "re");
    char line[2 * PATH_MAX], *rest;

    if (!maps) return;
    while (fgets(line, sizeof line, maps)) {
        const uintptr_t start = strtoull(line, &rest, 16);
        const uintptr_t end = *rest == '-' ? strtoull(rest + 1, &rest, 16) : 0;

        /* NOLINTNEXTLINE(performance-no-int-to-ptr): the kernel gives the address as text */
        if (end > start && strncmp(rest, " rw-s", 5) == 0) (void)munmap((void *)start, end - start);
    }
    (void)fclose(maps);
}

/* SIGPROF is blocked, so the hard limit ends the child. It includes the earlier inputs. */
static bool limit_forked_cpu_time(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_CPU, &limit) != 0) return false;
    if (limit.rlim_max > PARSER_CPU_SECONDS + PARSER_FORK_SECONDS)
        limit.rlim_max = PARSER_CPU_SECONDS + PARSER_FORK_SECONDS;
    limit.rlim_cur = limit.rlim_max;
    return setrlimit(RLIMIT_CPU, &limit) == 0;
}

/* As in sdb-parser, the socket is the standard input, and output goes nowhere. */
static bool replace_standard_files(int fd)
{
    if (dup2(fd, STDIN_FILENO) < 0) return false;
    for (int output = STDOUT_FILENO; output <= STDERR_FILENO; output++) {
        (void)close(output);
        (void)open("/dev/null", O_WRONLY);
    }
    return true;
}

void sdb__parser_serve_forked(const struct isolated_parser *parser, int fd)
{
    unmap_shared_memory();
    (void)prctl(PR_SET_NAME, "sdb-parser");
    if (replace_standard_files(fd) && limit_forked_cpu_time())
        ASIDE(serve_parsers(&parser, 1, PARSER_FORK_IDLE_SECONDS * NET_SECOND));
    /* It ends as if the parent had stopped it: no code of the host program may run. */
    for (;;) (void)kill(getpid(), SIGKILL);
}
