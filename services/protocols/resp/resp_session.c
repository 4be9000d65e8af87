/* SPDX-License-Identifier: Apache-2.0 */
/* resp_session.c: the commands that concern the connection: AUTH, HELLO, SELECT and the like. */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "services/protocols/resp/resp_tracking.h"

void sdb__resp_clear_session(struct resp_connection *connection)
{
    struct resp_service *service = connection->service;

    sdb__resp_discard(connection);
    sdb__tracking_end(connection);
    sdb__resp_unsubscribe_all(connection);
    sdb__mem_free(service->server->allocator, connection->name);
    sdb__mem_free(service->server->allocator, connection->space);
    connection->name = connection->space = NULL;
}

/* Whether all bytes are printable ASCII other than a space. */
static bool is_plain(sdb_slice text)
{
    const uint8_t *bytes = text.data;

    for (size_t i = 0; i < text.size; i++)
        if (bytes[i] == ' ' || !ascii_is_print(bytes[i])) return false;
    return true;
}

bool sdb__resp_is_space_name(sdb_slice name)
{
    char text[RESP_SPACE_NAME_MAX + 1];

    if (!name.size || name.size >= sizeof text || !is_plain(name)) return false;
    memcpy(text, name.data, name.size);
    text[name.size] = '\0';
    return sdb__keyspace_is_public(text);
}

sdb_status sdb__resp_select(struct resp_connection *connection, sdb_slice name)
{
    const sdb_allocator *allocator = connection->service->server->allocator;
    char *copy;

    if (!sdb__resp_is_space_name(name)) return FAIL(SDB_INVALID, "the keyspace cannot be selected");
    copy = sdb__mem_zalloc(allocator, 1, name.size + 1);
    if (!copy) return FAIL(SDB_NOMEM, "out of memory for a keyspace name");
    memcpy(copy, name.data, name.size);
    sdb__mem_free(allocator, connection->space);
    connection->space = copy;
    return SDB_OK;
}

void sdb__resp_use_space(struct resp_call *call, const char *name)
{
    memcpy(call->space, name, strlen(name) + 1);
    call->has_selected = true;
    call->is_open[0] = call->is_open[1] = call->has_topics = false;
}

void sdb__resp_use_database(struct resp_call *call, int number)
{
    char name[RESP_SPACE_NAME_MAX + 1];

    sdb__resp_database_name(call->service, number, name);
    sdb__resp_use_space(call, name);
}

void sdb__resp_restore_selection(struct resp_call *call, const struct resp_selection *selection)
{
    if (strcmp(call->space, selection->space) != 0) sdb__resp_use_space(call, selection->space);
    call->has_selected = selection->has_selected;
}

int sdb__resp_database_number(const struct resp_service *service, const char *name)
{
    const size_t size = strlen(service->keyspace);
    int64_t number;

    if (strncmp(name, service->keyspace, size) != 0) return -1;
    if (!name[size]) return 0;
    if (name[size] != '-' || !sdb__resp_parse_integer(topic_text(name + size + 1), &number))
        return -1;
    return number > 0 && number < RESP_DATABASES ? (int)number : -1;
}

void sdb__resp_database_name(const struct resp_service *service, int number,
                             char out_name[RESP_SPACE_NAME_MAX + 1])
{
    size_t size = RESP_SPACE_NAME_MAX + 1;

    if (number) (void)snprintf(out_name, size, "%s-%d", service->keyspace, number);
    else (void)snprintf(out_name, size, "%s", service->keyspace);
}

static sdb_status run_select(struct resp_call *call)
{
    char name[RESP_SPACE_NAME_MAX + 1];
    sdb_slice given = call->args[1];
    int64_t number;

    if (sdb__resp_parse_integer(given, &number)) {
        if (number < 0 || number >= RESP_DATABASES)
            return sdb__reply_error(call->reply, "ERR DB index is out of range");
        sdb__resp_database_name(call->service, (int)number, name);
    } else if (sdb__resp_is_space_name(given)) {
        memcpy(name, given.data, given.size);
        name[given.size] = '\0';
    } else {
        return sdb__reply_error(call->reply, "ERR SELECT takes a number below %d, or the name of a "
                                "public keyspace in up to %d ASCII characters", RESP_DATABASES,
                                RESP_SPACE_NAME_MAX);
    }
    sdb__resp_use_space(call, name);
    return sdb__reply_simple(call->reply, "OK");
}

static sdb_status run_ping(struct resp_call *call)
{
    const struct resp_connection *c = call->connection;

    if (call->count > 2) return sdb__resp_wrong_arity(call);
    if (!c->is_resp3 && resp_subscription_count(c)) {
        TRY(sdb__reply_begin(call->reply, RESP_ARRAY, 2));
        TRY(sdb__reply_text(call->reply, "pong"));
        if (call->count == 1) return sdb__reply_text(call->reply, "");
    }
    if (call->count == 1) return sdb__reply_simple(call->reply, "PONG");
    return sdb__reply_bulk(call->reply, call->args[1]);
}

static sdb_status run_echo(struct resp_call *call)
{
    return sdb__reply_bulk(call->reply, call->args[1]);
}

static sdb_status run_quit(struct resp_call *call)
{
    call->connection->is_quitting = true;
    return sdb__reply_simple(call->reply, "OK");
}

static sdb_status run_reset(struct resp_call *call)
{
    struct resp_connection *c = call->connection;

    sdb__resp_clear_session(c);
    c->credential = auth_anonymous(call->service->server);
    c->is_resp3 = c->reads_stale = c->is_muted = false;
    c->reply_mode = RESP_REPLY_ON;
    return sdb__reply_simple(call->reply, "RESET");
}

/* READONLY and READWRITE. As in Redis Cluster, the first allows stale reads on this connection. */
static sdb_status run_read_mode(struct resp_call *call)
{
    call->connection->reads_stale = call->command->variant;
    return sdb__reply_simple(call->reply, "OK");
}

/* SDB_END: the name was refused, and the reply says so. */
static sdb_status set_name(struct resp_call *call, sdb_slice name)
{
    const sdb_allocator *allocator = call->service->server->allocator;
    char *copy = NULL;

    if (name.size > RESP_NAME_MAX)
        return FAIL(SDB_LIMIT, "client name is longer than %d bytes", RESP_NAME_MAX);
    if (!is_plain(name)) {
        TRY(sdb__reply_error(call->reply, "ERR Client names cannot contain spaces, newlines or "
                                          "special characters."));
        return SDB_END;
    }
    if (name.size) {
        copy = sdb__mem_zalloc(allocator, 1, name.size + 1);
        if (!copy) return FAIL(SDB_NOMEM, "out of memory for a client name");
        memcpy(copy, name.data, name.size);
    }
    sdb__mem_free(allocator, call->connection->name);
    call->connection->name = copy;
    return SDB_OK;
}

static sdb_status reply_hello(struct resp_call *call)
{
    static const char *const facts[] = {"server", "sdb",        "version", RESP_REDIS_VERSION,
                                        "mode",   "standalone", "role"};
    struct resp_reply *reply = call->reply;

    (void)sdb__reply_begin(reply, RESP_MAP, 7);
    for (size_t i = 0; i < 4; i++) (void)sdb__reply_text(reply, facts[i]);
    (void)sdb__reply_text(reply, "proto");
    (void)sdb__reply_integer(reply, reply->is_resp3 ? 3 : 2);
    (void)sdb__reply_text(reply, "id");
    (void)sdb__reply_integer(reply, (int64_t)call->connection->id);
    for (size_t i = 4; i < 7; i++) (void)sdb__reply_text(reply, facts[i]);
    (void)sdb__reply_text(reply, sdb__resp_is_master(call->service->server) ? "master" : "replica");
    (void)sdb__reply_text(reply, "modules");
    return sdb__reply_begin(reply, RESP_ARRAY, 0);
}

/* An AUTH or HELLO, which may have to wait until its token has been checked. */
struct resp_login {
    struct durable_wait wait;
    struct resp_connection *connection;
    int64_t version; /* 0 for AUTH */
    bool has_name;
    size_t name_size;
    char name[RESP_NAME_MAX + 1]; /* a longer one is cut, and still refused */
};

/* `status` is that of the token's check. */
static sdb_status reply_login(struct resp_call *call, const struct resp_login *login,
                              sdb_status status)
{
    struct resp_connection *c = call->connection;

    if (status == SDB_DENIED)
        return sdb__reply_error(call->reply,
                                "WRONGPASS invalid username-password pair or user is disabled.");
    TRY(status);
    if (!login->version) return sdb__reply_simple(call->reply, "OK");
    if (c->credential.role == SDB_ROLE_NONE)
        return sdb__reply_error(call->reply, "NOAUTH HELLO must be called with the client already "
                                "authenticated, or with AUTH <user> <token>");
    if (login->has_name) status = set_name(call, (sdb_slice){login->name, login->name_size});
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    call->reply->is_resp3 = c->is_resp3 = login->version == 3;
    return reply_hello(call);
}

static void after_token_check(void *context, sdb_status status)
{
    struct resp_login *login = context;
    struct resp_connection *c = login->connection;
    struct resp_service *service = c->service;
    struct resp_call call = {.service = service, .connection = c, .reply = &service->reply};

    if (c->stream) {
        if (status == SDB_OK) sdb__timer_stop(service->server->loop, &c->timer);
        sdb__resp_truncate_reply(call.reply, 0);
        call.reply->is_resp3 = c->is_resp3;
        status = reply_login(&call, login, status);
        if (status != SDB_OK) (void)sdb__resp_reply_failure(service, status);
        sdb__resp_send_reply(c, call.reply);
    }
    sdb__mem_free(service->server->allocator, login);
    sdb__resp_wake(c);
}

/* `token` and `name` may be NULL. */
static sdb_status log_in(struct resp_call *call, int64_t version, const sdb_slice *token,
                         const sdb_slice *name)
{
    sdb_server *server = call->service->server;
    struct resp_connection *c = call->connection;
    struct resp_login *login = sdb__mem_alloc(server->allocator, sizeof *login);
    sdb_status status = SDB_OK;

    if (!login) return FAIL(SDB_NOMEM, "out of memory for a command");
    *login = (struct resp_login){.wait = {.done = after_token_check, .context = login},
                                 .connection = c, .version = version, .has_name = name != NULL};
    if (name && name->size) {
        login->name_size = name->size < sizeof login->name ? name->size : sizeof login->name;
        memcpy(login->name, name->data, login->name_size);
    }
    if (token)
        status = sdb__auth_check(server, *token, sdb__stream_peer(c->stream), &c->credential,
                                 &login->wait);
    c->is_waiting = status == AUTH_PENDING;
    if (c->is_waiting) return SDB_OK;
    status = reply_login(call, login, status);
    sdb__mem_free(server->allocator, login);
    return status;
}

/* The password is a token. A user name is ignored. */
static sdb_status run_auth(struct resp_call *call)
{
    if (call->count > 3) return sdb__reply_error(call->reply, RESP_SYNTAX_ERROR);
    return log_in(call, 0, &call->args[call->count - 1], NULL);
}

static sdb_status run_hello(struct resp_call *call)
{
    const sdb_slice *token = NULL, *name = NULL;
    int64_t version = call->connection->is_resp3 ? 3 : 2;

    if (call->count > 1 && !sdb__resp_parse_integer(call->args[1], &version))
        return sdb__reply_error(call->reply,
                                "ERR Protocol version is not an integer or out of range");
    if (version != 2 && version != 3)
        return sdb__reply_error(call->reply, "NOPROTO unsupported protocol version");
    for (size_t i = 2; i < call->count; i++) {
        if (sdb__resp_is_word(call->args[i], "auth") && i + 2 < call->count)
            token = &call->args[i += 2];
        else if (sdb__resp_is_word(call->args[i], "setname") && i + 1 < call->count)
            name = &call->args[++i];
        else return sdb__reply_error(call->reply, "ERR Syntax error in HELLO option");
    }
    return log_in(call, version, token, name);
}

static bool is_subcommand(const struct resp_call *call, const char *name, size_t count)
{
    return call->count == count && sdb__resp_is_word(call->args[1], name);
}

static sdb_status run_client(struct resp_call *call)
{
    const struct resp_connection *c = call->connection;
    sdb_status status;

    if (is_subcommand(call, "id", 2)) return sdb__reply_integer(call->reply, (int64_t)c->id);
    if (is_subcommand(call, "getname", 2))
        return c->name ? sdb__reply_text(call->reply, c->name) : sdb__reply_null(call->reply);
    if (!is_subcommand(call, "setname", 3)) return sdb__resp_unknown_subcommand(call);
    status = set_name(call, call->args[2]);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    return sdb__reply_simple(call->reply, "OK");
}

enum { ALWAYS = RESP_SESSION | RESP_NO_AUTH | RESP_IMMEDIATE | RESP_SUBSCRIBED };

const struct resp_command sdb__resp_session_commands[] = {
    {"auth", run_auth, -2, RESP_SESSION | RESP_NO_AUTH, 0, 0, 0, 0},
    {"client", run_client, -2, RESP_SESSION | RESP_SUBCOMMANDS, 0, 0, 0, 0},
    {"echo", run_echo, 2, 0, 0, 0, 0, 0},
    {"hello", run_hello, -1, RESP_SESSION | RESP_NO_AUTH, 0, 0, 0, 0},
    {"ping", run_ping, -1, RESP_SUBSCRIBED, 0, 0, 0, 0},
    {"quit", run_quit, -1, ALWAYS, 0, 0, 0, 0},
    {"readonly", run_read_mode, 1, RESP_SESSION, 0, 0, 0, true},
    {"readwrite", run_read_mode, 1, RESP_SESSION, 0, 0, 0, false},
    {"reset", run_reset, 1, ALWAYS, 0, 0, 0, 0},
    {"select", run_select, 2, 0, 0, 0, 0, 0},
    {0}};
