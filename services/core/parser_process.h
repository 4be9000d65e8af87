/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parser_process.h: runs a third-party parser of untrusted input in a child process.
 *
 * The child is the program sdb-parser, started with posix_spawn(). A plain fork() would inherit the
 * database's memory and the locks of other threads, and would run the host program's fork handlers.
 * It is used only where sdb-parser is not installed, as for a statically linked program.
 *
 * Its standard input is a socket. It first sends PARSER_GREETING, and then answers each
 * parser_request and its input with a parser_reply and its output, or an error message. Both ends
 * are of one release and machine, so the structs are sent as they are.
 */
#ifndef SDB_SERVICES_CORE_PARSER_PROCESS_H
#define SDB_SERVICES_CORE_PARSER_PROCESS_H

#include <sys/types.h>

#include "engine/text/text_writer.h"

#define PARSER_GREETING "sdb-parser " PACKAGE_VERSION "\n"

enum { PARSER_CPU_SECONDS = 30, PARSER_WAIT_SECONDS = 120, PARSER_MAX_OUTPUT = 128 << 20 };
/* A forked child keeps the old copy of each page that its parent changes, so it is replaced. */
enum { PARSER_FORK_SECONDS = 2, PARSER_FORK_IDLE_SECONDS = 10 /* then it ends by itself */ };

/* A service names its own in `struct service`. */
struct isolated_parser {
    const char *name; /* for messages too: "HTML" */
    /* Runs in the child. The input is followed by a NUL. */
    sdb_status (*run)(sdb_slice input, uint64_t argument, struct text_writer *out);
};

struct parser_request {
    char name[16];
    uint64_t argument, max_memory, size;
};

struct parser_reply {
    int64_t status;
    uint64_t size;
};

/* Zero it. The child starts at the first call, and again after a crash. One thread at a time. */
struct parser_process {
    pid_t pid;
    int fd;
    const struct isolated_parser *forked_for; /* NULL if the child is sdb-parser */
    uint64_t start_ns;
    /*
     * Optional: the caller's own work, called repeatedly while the child parses. It returns SDB_END
     * if none is left. An error ends the child, and sdb__parser_call() returns it.
     */
    sdb_status (*work)(void *context, size_t input_size);
    void *work_context;
};

struct parser_call {
    const struct isolated_parser *parser;
    sdb_slice input;
    uint64_t argument;
    uint64_t max_memory; /* bytes that the child may map for this call */
};

/*
 * Blocks until the reply, which it allocates in the arena. Check it like any outside input.
 * Returns the parser's status, or SDB_INVALID if that crashed, SDB_LIMIT if it ran out of time or
 * memory, or SDB_IO if the child could not be started.
 */
sdb_status sdb__parser_call(struct parser_process *process, const struct parser_call *call,
                            struct arena *arena, sdb_slice *out_reply);
/* Ends the child, if there is one. */
void sdb__parser_stop(struct parser_process *process);

/* The child's side. It returns when the parent is gone. Items of `parsers` may be NULL. */
sdb_status sdb__parser_serve(const struct isolated_parser *const *parsers, size_t count);
/* The same in the child of a fork() that has all signals blocked. `fd` is the child's socket. */
_Noreturn void sdb__parser_serve_forked(const struct isolated_parser *parser, int fd);

/* For both sides. They fail with SDB_TIMEOUT, or SDB_IO if the other is gone, without a message. */
sdb_status sdb__parser_send(int fd, const void *data, size_t size, uint64_t deadline_ns);
sdb_status sdb__parser_receive(int fd, void *data, size_t size, uint64_t deadline_ns);

#endif
