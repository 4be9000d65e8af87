/* SPDX-License-Identifier: Apache-2.0 */
/*
 * queue_worker.c: `sdb queue work`, which runs a command for each message of a queue.
 *
 * The body reaches the command as a file in memory, so a command that does not read it cannot block
 * the worker, and the worker is free to renew the lease. No shell sees any part of a message.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <sdb/message_queue.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include "tools/commands/messaging/queue/queue_tool.h"
#include "tools/commands/server/remote.h"
#include "tools/common/encode.h"

enum { LOCAL_WAIT_MS = 200, REMOTE_WAIT_MS = 1000, SERVER_RETRIES = 60, MAX_PAUSE_US = 50000 };

enum settlement { SETTLE_ACK, SETTLE_NACK, SETTLE_REJECT, SETTLE_EXTEND };

struct queue_worker {
    const char *queue;
    sdb_db *db; /* or `client` */
    sdb_client *client;
    uint64_t visibility_ms;
    bool drains;

    /* The current message; `id` is 0 without one. */
    uint64_t id, attempts;
    char receipt[SDB_MQ_RECEIPT_SIZE];
    struct bytebuf body;
};

/* ---- the queue, in a file or on a server -------------------------------------------------- */

static void pause_for(long microseconds)
{
    (void)nanosleep(&(struct timespec){microseconds / 1000000, microseconds % 1000000 * 1000},
                    NULL);
}

/* A worker outlasts a restart or a failover of its server. */
static sdb_status call_queue(const struct queue_worker *w, const char *method, const char *action,
                             const char *body, sdb_slice *out_reply)
{
    struct bytebuf target = {0};
    sdb_status status = SDB_NOMEM;

    bytebuf_add_text(&target, "/v1/queues/");
    encode_percent(&target, w->queue, strlen(w->queue), "-_.");
    bytebuf_add_text(&target, action);
    for (unsigned tries = 0; !target.failed; tries++) {
        status = sdb_client_call(w->client, method, bytebuf_text(&target),
                                 (sdb_slice){body, strlen(body)}, out_reply);
        if ((status != SDB_IO && status != SDB_PEER && status != SDB_BUSY &&
             status != SDB_TIMEOUT && status != SDB_IN_DOUBT) ||
            tries == SERVER_RETRIES || tool_interrupted())
            break;
        if (!tries) tool_note("%s; trying again for up to a minute", sdb_errmsg());
        pause_for(1000000);
    }
    bytebuf_done(&target);
    return status;
}

static sdb_status keep_local_lease(void *worker, const sdb_mq_info *info)
{
    ((struct queue_worker *)worker)->visibility_ms = info->options->visibility_ms;
    return SDB_OK;
}

static int keep_remote_lease(void *worker, sdb_stmt *row)
{
    ((struct queue_worker *)worker)->visibility_ms = (uint64_t)sdb_stmt_int(row, 0);
    return 0;
}

static sdb_status read_lease_length(struct queue_worker *w)
{
    sdb_status status;
    sdb_slice reply;

    if (w->db) return sdb_mq_list(w->db, NULL, w->queue, keep_local_lease, w);
    status = call_queue(w, "GET", "", "", &reply);
    if (status != SDB_OK) return status;
    return remote_query_reply(reply, "SELECT ?1 ->> '$.options.visibility_ms'", keep_remote_lease,
                              w);
}

static int keep_remote_message(void *worker, sdb_stmt *row)
{
    struct queue_worker *w = worker;
    const sdb_slice text = sdb_stmt_text(row, 3), encoded = sdb_stmt_text(row, 4);

    w->id = (uint64_t)sdb_stmt_int(row, 0);
    w->attempts = (uint64_t)sdb_stmt_int(row, 1);
    remote_copy_column(w->receipt, sizeof w->receipt, row, 2);
    if (text.size) bytebuf_add(&w->body, text.data, text.size);
    if (encoded.size && !encode_from_base64(&w->body, encoded.data, encoded.size))
        w->body.failed = true;
    return 0;
}

static sdb_status receive_remote(struct queue_worker *w)
{
    static const char columns[] =
        "SELECT value ->> 'id', value ->> 'attempts', value ->> 'receipt', value ->> 'body', "
        "value ->> 'body_base64' FROM json_each(?1, '$.messages')";
    char request[96];
    sdb_status status;
    sdb_slice reply;

    (void)snprintf(request, sizeof request, "{\"wait_ms\":%d,\"visibility_ms\":%" PRIu64 "}",
                   w->drains ? 0 : REMOTE_WAIT_MS, w->visibility_ms);
    status = call_queue(w, "POST", "/receive", request, &reply);
    return status == SDB_OK ? remote_query_reply(reply, columns, keep_remote_message, w) : status;
}

static sdb_status receive_local(struct queue_worker *w)
{
    const sdb_mq_message *message;
    sdb_mq_batch *batch;
    sdb_status status = w->drains ? SDB_OK : sdb_mq_wait(w->db, w->queue, LOCAL_WAIT_MS);

    if (status == SDB_OK)
        status = sdb_mq_receive(w->db, NULL, w->queue, 1, w->visibility_ms, &batch);
    if (status != SDB_OK) return status == SDB_TIMEOUT ? SDB_OK : status;
    message = sdb_mq_batch_at(batch, 0);
    if (message) {
        w->id = message->id;
        w->attempts = message->attempts;
        memcpy(w->receipt, message->receipt, sizeof w->receipt);
        bytebuf_add(&w->body, message->body.data, message->body.size);
    }
    sdb_mq_batch_free(batch);
    return SDB_OK;
}

/* Returns SDB_NOTFOUND or SDB_CONSTRAINT for a stale receipt. `error` is plain ASCII. */
static sdb_status settle(const struct queue_worker *w, enum settlement how, const char *error)
{
    static const char *const actions[] = {"/ack", "/nack", "/reject", "/extend"};
    char request[256], more[128] = "";

    if (!*w->receipt) return SDB_OK; /* an at_most_once queue has deleted the message */
    if (w->db && how == SETTLE_ACK) return sdb_mq_ack(w->db, NULL, w->queue, w->receipt);
    if (w->db && how == SETTLE_NACK)
        return sdb_mq_nack(w->db, NULL, w->queue, w->receipt, SDB_MQ_BACKOFF, error);
    if (w->db && how == SETTLE_REJECT)
        return sdb_mq_reject(w->db, NULL, w->queue, w->receipt, error);
    if (w->db) return sdb_mq_extend(w->db, NULL, w->queue, w->receipt, w->visibility_ms);
    if (how == SETTLE_EXTEND)
        (void)snprintf(more, sizeof more, ",\"visibility_ms\":%" PRIu64, w->visibility_ms);
    else if (how != SETTLE_ACK) (void)snprintf(more, sizeof more, ",\"error\":\"%s\"", error);
    (void)snprintf(request, sizeof request, "{\"receipt\":\"%s\"%s}", w->receipt, more);
    return call_queue(w, "POST", actions[how], request, NULL);
}

static bool is_lease_lost(sdb_status status)
{
    return status == SDB_NOTFOUND || status == SDB_CONSTRAINT;
}

/* ---- the command -------------------------------------------------------------------------- */

/* Returns an errno. */
static int spawn_with_input(int input, char *const *command, pid_t *out_child)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t ignored;
    int error = posix_spawn_file_actions_init(&actions);

    if (error) return error;
    (void)sigemptyset(&ignored);
    (void)sigaddset(&ignored, SIGPIPE);
    (void)sigaddset(&ignored, SIGXFSZ);
    error = posix_spawnattr_init(&attributes);
    if (!error) {
        (void)posix_spawnattr_setsigdefault(&attributes, &ignored);
        (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
        error = posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
        if (!error)
            error = posix_spawnp(out_child, *command, &actions, &attributes, command, environ);
        (void)posix_spawnattr_destroy(&attributes);
    }
    (void)posix_spawn_file_actions_destroy(&actions);
    return error;
}

/* Returns an errno. */
static int start_command(const struct queue_worker *w, char *const *command, pid_t *out_child)
{
    char id[24], attempt[24];
    int input, error;

    (void)snprintf(id, sizeof id, "%" PRIu64, w->id);
    (void)snprintf(attempt, sizeof attempt, "%" PRIu64, w->attempts);
    if (w->body.failed || setenv("SDB_QUEUE", w->queue, 1) || setenv("SDB_MESSAGE_ID", id, 1) ||
        setenv("SDB_ATTEMPT", attempt, 1) || setenv("SDB_RECEIPT", w->receipt, 1))
        return ENOMEM;
    input = memfd_create("message", MFD_CLOEXEC);
    if (input < 0) return errno;
    error = pwrite(input, bytebuf_text(&w->body), w->body.size, 0) == (ssize_t)w->body.size
                ? spawn_with_input(input, command, out_child) : ENOSPC;
    (void)close(input);
    return error;
}

/* Renews the lease three times in its length, until it is lost. Returns a wait status, or -1. */
static int await_command(const struct queue_worker *w, pid_t child)
{
    const double period_s = (double)w->visibility_ms / 3000;
    double renewal_s = tool_seconds() + period_s;
    bool is_leased = true;
    int status = -1;

    for (long pause_us = 200; waitpid(child, &status, WNOHANG) == 0;) {
        sdb_status renewal;

        pause_for(pause_us);
        if (pause_us < MAX_PAUSE_US) pause_us += pause_us / 4;
        if (!is_leased || tool_seconds() < renewal_s) continue;
        renewal_s = tool_seconds() + period_s;
        renewal = settle(w, SETTLE_EXTEND, "");
        is_leased = !is_lease_lost(renewal);
        if (renewal != SDB_OK) tool_note("message %" PRIu64 ": %s", w->id, sdb_errmsg());
    }
    return status;
}

static int handle_message(const struct tool *tool, const struct queue_worker *w,
                          char *const *command)
{
    enum settlement how = SETTLE_NACK;
    char error[64] = "the command did not start";
    sdb_status status;
    pid_t child = 0;
    const int failure = start_command(w, command, &child);
    const int result = failure ? -1 : await_command(w, child);

    if (result >= 0 && WIFEXITED(result)) {
        (void)snprintf(error, sizeof error, "exit status %d", WEXITSTATUS(result));
        if (WEXITSTATUS(result) == 0) how = SETTLE_ACK;
        if (WEXITSTATUS(result) == EX_DATAERR) how = SETTLE_REJECT;
    } else if (result >= 0) {
        (void)snprintf(error, sizeof error, "signal %d", WTERMSIG(result));
    }
    if (how != SETTLE_ACK && !failure) tool_note("message %" PRIu64 ": %s", w->id, error);
    status = settle(w, how, error);
    if (failure) return tool_fail(tool, "cannot run %s: %s", *command, strerror(failure));
    if (!is_lease_lost(status))
        return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
    tool_note("message %" PRIu64 " was settled by the command, or has lost its lease and may be "
              "handled again", w->id);
    return STATUS_DONE;
}

static int work(const struct tool *tool, struct queue_worker *w, char *const *command,
                uint64_t limit)
{
    sdb_status status = read_lease_length(w);
    int done = STATUS_DONE;

    while (status == SDB_OK && !done && limit && !tool_interrupted()) {
        w->id = 0;
        bytebuf_clear(&w->body);
        status = w->db ? receive_local(w) : receive_remote(w);
        if (status != SDB_OK || (!w->id && w->drains)) break;
        if (!w->id) continue;
        done = handle_message(tool, w, command);
        limit--;
    }
    return status == SDB_OK || tool_interrupted() ? done : tool_fail_status(tool, status);
}

int cmd_queue_work(struct tool *tool, const struct args *args)
{
    struct queue_worker w = {args->operand[1].text, .drains = args_given(args, "drain")};
    char text[REMOTE_TOKEN_BYTES], *command[ARGS_MAX] = {0};
    sdb_client_options options;
    uint64_t limit = UINT64_MAX;
    int done = args_number(tool, args, OPTION_LIMIT, 1, &limit);

    for (size_t i = 2; i < args->count; i++) /* posix_spawnp lacks const */
        memcpy((void *)&command[i - 2], (const void *)&args->operand[i].text, sizeof *command);
    assert(*command);
    if (!done && !tool_is_url(args->operand[0].text)) {
        done = tool_open(tool, args->operand[0].text, TOOL_WRITE, &w.db);
    } else if (!done) {
        done = remote_options(tool, args, text, &options);
        options.is_cancelled = NULL; /* after a signal, the last message must still be settled */
        if (!done) done = remote_connect_with(tool, args, &options, &w.client);
    }
    if (done) return done;
    (void)signal(SIGCHLD, SIG_DFL); /* if a parent left it ignored, exit statuses would be lost */
    done = work(tool, &w, command, limit);
    bytebuf_done(&w.body);
    sdb_client_close(w.client);
    return tool_close(tool, w.db, done);
}
