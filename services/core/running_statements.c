/* SPDX-License-Identifier: Apache-2.0 */
/* running_statements.c: the list of statements.h. Its lock also guards their text and times. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/text/utf8.h"
#include "services/core/server_parts.h"
#include "services/core/statements.h"

void sdb__statements_init(sdb_server *server)
{
    struct statement_list *list = &server->parts->statements;

    link_init(&list->running);
    /* An id from another node, or from before a restart, must not name a statement here. */
    list->last_id = sdb__random_seed() >> 28;
    sdb__metric_register(server, &list->slow, METRIC_COUNTER, "sdb_slow_queries_total",
                         "Statements that took longer than log.slow_queries.");
}

static void restart_statement(struct running_statement *statement, sdb_slice text)
{
    const size_t room = sizeof statement->text - sizeof "...";
    const size_t size = utf8_valid_size(text.data, text.size < room ? text.size : room);

    if (size) memcpy(statement->text, text.data, size);
    (void)stpcpy(statement->text + size, size < text.size ? "..." : "");
    statement->start_ns = sdb__clock_now_ns();
    statement->paused_ns = statement->pause_start_ns = 0;
}

static uint64_t active_ms(const struct running_statement *statement)
{
    const uint64_t end_ns =
        statement->pause_start_ns ? statement->pause_start_ns : sdb__clock_now_ns();

    return (end_ns - statement->start_ns - statement->paused_ns) / NET_MS;
}

struct statement_client {
    char peer[NET_ADDRESS_TEXT_MAX], token_id[SDB_TOKEN_ID_TEXT];
};

static struct statement_client client_of_statement(const struct running_statement *statement)
{
    struct statement_client client = {"", ""};

    if (statement->peer) (void)sdb__address_format(statement->peer, client.peer);
    if (statement->token_id)
        (void)snprintf(client.token_id, sizeof client.token_id, "%016" PRIx64, statement->token_id);
    return client;
}

static void log_if_slow(const struct running_statement *statement, sdb_status status)
{
    struct statement_list *list = &statement->server->parts->statements;
    const uint64_t slow_ms = list->slow_ms;
    struct statement_client client;

    if (!slow_ms || active_ms(statement) < slow_ms) return;
    client = client_of_statement(statement);
    metric_add(&list->slow, 1);
    SERVER_LOG(statement->server, LEVEL_INFO, "slow query", LOG_NUMBER("id", statement->id),
               LOG_NUMBER("duration_ms", active_ms(statement)),
               LOG_TEXT("status", sdb_status_name(status == SDB_END ? SDB_OK : status)),
               LOG_TEXT("service", statement->service), LOG_TEXT("peer", client.peer),
               LOG_TEXT("token_id", client.token_id), LOG_TEXT("text", statement->text));
}

void sdb__statement_begin(sdb_server *server, struct running_statement *statement, sdb_slice text)
{
    struct statement_list *list = &server->parts->statements;

    assert(statement->service && !statement->server);
    statement->server = server;
    atomic_init(&statement->is_cancelled, false);
    restart_statement(statement, text);
    (void)pthread_mutex_lock(&list->lock);
    statement->id = ++list->last_id;
    link_append(&list->running, &statement->link);
    (void)pthread_mutex_unlock(&list->lock);
}

void sdb__statement_next(struct running_statement *statement, sdb_slice text)
{
    struct statement_list *list = &statement->server->parts->statements;

    log_if_slow(statement, SDB_OK);
    (void)pthread_mutex_lock(&list->lock);
    restart_statement(statement, text);
    (void)pthread_mutex_unlock(&list->lock);
}

sdb_status sdb__statement_check(const struct running_statement *statement)
{
    if (statement->server) sdb__job_yield(statement->server);
    if (!atomic_load_explicit(&statement->is_cancelled, memory_order_relaxed)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "the statement was cancelled on request");
}

void sdb__statement_end(struct running_statement *statement, sdb_status status)
{
    struct statement_list *list;

    if (!statement->server) return;
    list = &statement->server->parts->statements;
    (void)pthread_mutex_lock(&list->lock);
    link_remove(&statement->link);
    (void)pthread_mutex_unlock(&list->lock);
    log_if_slow(statement, status);
    statement->server = NULL;
}

void sdb__statement_pause(struct running_statement *statement, bool is_paused)
{
    const uint64_t now_ns = sdb__clock_now_ns();

    if (statement->pause_start_ns) statement->paused_ns += now_ns - statement->pause_start_ns;
    statement->pause_start_ns = is_paused ? now_ns : 0;
}

static bool may_see_statement(struct credential client, const struct running_statement *statement)
{
    return client.role >= SDB_ROLE_ADMIN ||
           (client.token_id && client.token_id == statement->token_id);
}

static void write_running_statement(const struct running_statement *statement,
                                    struct text_writer *out)
{
    const struct statement_client client = client_of_statement(statement);
    const char *state = statement->is_cancelled     ? "cancelling"
                        : statement->pause_start_ns ? "sending"
                                                    : "running";

    sdb__write_format(out, "{\"id\":%" PRIu64 ",\"state\":\"%s\",\"duration_ms\":%" PRIu64
                      ",\"service\":\"%s\",\"peer\":\"%s\",\"token_id\":\"%s\",\"text\":",
                      statement->id, state, (sdb__clock_now_ns() - statement->start_ns) / NET_MS,
                      statement->service, client.peer, client.token_id);
    write_cstring(out, statement->text);
    write_text(out, "}");
}

void sdb__statements_write(sdb_server *server, struct credential client, struct text_writer *out)
{
    struct statement_list *list = &server->parts->statements;
    size_t count = 0;

    write_text(out, "[");
    (void)pthread_mutex_lock(&list->lock);
    for (struct list_link *at = list->running.next; at != &list->running; at = at->next) {
        const struct running_statement *each = CONTAINER_OF(at, struct running_statement, link);

        if (!may_see_statement(client, each)) continue;
        write_text(out, count++ ? ",\n" : "\n");
        write_running_statement(each, out);
    }
    (void)pthread_mutex_unlock(&list->lock);
    write_text(out, count ? "\n]" : "]");
}

sdb_status sdb__statements_cancel(sdb_server *server, struct credential client, uint64_t id)
{
    struct statement_list *list = &server->parts->statements;
    const struct running_statement *paused = NULL;
    bool is_found = false;

    (void)pthread_mutex_lock(&list->lock);
    for (struct list_link *at = list->running.next; at != &list->running; at = at->next) {
        struct running_statement *each = CONTAINER_OF(at, struct running_statement, link);

        if (each->id != id || !may_see_statement(client, each)) continue;
        each->is_cancelled = is_found = true;
        if (each->pause_start_ns) paused = each; /* it stays, because only this thread resumes it */
    }
    (void)pthread_mutex_unlock(&list->lock);
    if (!is_found) return FAIL(SDB_NOTFOUND, "statement %" PRIu64 " is not running here", id);
    SERVER_LOG(server, LEVEL_INFO, "cancelled a statement", LOG_NUMBER("id", id));
    if (paused && paused->wake) paused->wake(paused->context);
    return SDB_OK;
}
