/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chat_sockets.c: the WebSockets of chat users, and presence.
 *
 * A user is online while a socket is open on any node. A change goes only to the sockets that watch
 * that user, and a socket watches a bounded number, so the size of a group does not matter. Nodes
 * repeat who is online with them, and the entries of a failed node expire.
 */
#include <stdio.h>

#include "services/web/chat/chat.h"
#include "services/core/leadership.h"
#include "services/core/settings.h"

#define SWEEP_NS (10 * NET_SECOND)
#define REMOTE_PRESENCE_NS (25 * NET_SECOND)

enum { MAX_SOCKETS = 16, MAX_WATCHED = 256, MAX_TYPING_MEMBERS = 50, MAX_FRAME_BYTES = 16384 };
enum { SWEEPS_PER_SIGHTING = 30 }; /* bounds how far a crash sets last-seen times back */

struct chat_socket {
    struct chat *chat;
    struct chat_presence *user;
    struct websocket *ws; /* NULL once it has closed */
    struct subscriber watched;
    bool is_confirmed;     /* by a check of its login; it gets no event that was queued earlier */
    uint64_t typing_id;    /* the conversation of its last typing notice */
    size_t tasks;          /* it is freed after the last */
    struct chat_name name; /* these two are constant, so a reader may use them */
    struct chat_key login;
};

struct socket_task {
    struct chat_task task;
    struct chat_socket *socket;
    void (*done)(const struct socket_task *own, sdb_status status); /* unless it has closed */
    uint64_t conversation;
    bool is_announced; /* for a typing notice */
};

/* It exists while the user is online. */
struct chat_presence {
    size_t count;
    struct chat_socket *sockets[MAX_SOCKETS];
    uint64_t remote_until_ns;
    struct chat_name name;
};

static struct chat_presence *find_user(const struct chat *chat, const char *name)
{
    return sdb_table_get(chat->online, chat_slice(name));
}

static struct chat_presence *next_user(const struct chat *chat, sdb_table_walk *walk)
{
    void *user;

    return chat->online && sdb_table_next(chat->online, walk, NULL, &user) ? user : NULL;
}

/* ---- output ------------------------------------------------------------------------------- */

static void send_text(const struct chat_socket *socket, sdb_slice text)
{
    metric_add(&socket->chat->frames, sdb__ws_send(socket->ws, WS_TEXT, text.data, text.size));
}

void sdb__chat_push(struct chat *chat, const char *name, struct ws_broadcast *frame)
{
    const struct chat_presence *user = find_user(chat, name);

    for (size_t i = 0; user && i < user->count; i++) {
        if (!user->sockets[i]->is_confirmed) continue;
        if (frame) metric_add(&chat->frames, sdb__ws_broadcast_send(frame, user->sockets[i]->ws));
        else sdb__ws_abort(user->sockets[i]->ws);
    }
}

void sdb__chat_push_text(struct chat *chat, const char *name, sdb_slice text)
{
    const struct chat_presence *user = find_user(chat, name);

    for (size_t i = 0; user && i < user->count; i++)
        if (user->sockets[i]->is_confirmed) send_text(user->sockets[i], text);
}

void sdb__chat_close_sockets(struct chat *chat, int code, const char *reason)
{
    const struct chat_presence *user;

    for (sdb_table_walk walk = {0}; (user = next_user(chat, &walk)) != NULL;) {
        /* The server may stop before the client has answered the close. */
        if (code == WS_GOING_AWAY && user->count) sdb__chat_note_seen(chat, user->name);
        for (size_t i = 0; i < user->count; i++) {
            if (code == WS_ABNORMAL) sdb__ws_abort(user->sockets[i]->ws);
            else sdb__ws_close(user->sockets[i]->ws, code, reason);
        }
    }
}

/* ---- tasks -------------------------------------------------------------------------------- */

static void finish_socket_task(struct chat_task *task, sdb_status status)
{
    const struct socket_task *own = (struct socket_task *)task;
    struct chat_socket *socket = own->socket;

    if (socket->ws) own->done(own, status);
    if (!--socket->tasks && !socket->ws) sdb__mem_free(task->chat->server->allocator, socket);
}

static sdb_status queue_for_socket(struct chat_socket *socket, uint64_t conversation,
                                   sdb_status (*read)(struct chat_task *, struct chat_store *),
                                   void (*done)(const struct socket_task *, sdb_status))
{
    struct chat_task *task = NULL;
    struct socket_task *own;

    TRY(sdb__chat_task_new(socket->chat, sizeof *own, &task));
    own = (struct socket_task *)task;
    own->socket = socket;
    own->done = done;
    own->conversation = conversation;
    task->read = read;
    task->done = finish_socket_task;
    socket->tasks++;
    sdb__chat_task_submit(task);
    return SDB_OK;
}

static sdb_status read_socket_login(struct chat_task *task, struct chat_store *store)
{
    struct chat_record account;
    struct chat_name owner;

    return sdb__chat_check_login(store, ((struct socket_task *)task)->socket->login, &owner,
                                 &account);
}

static void close_unless_logged_in(const struct chat_socket *socket, sdb_status status)
{
    if (status == SDB_DENIED || status == SDB_NOTFOUND)
        sdb__ws_close(socket->ws, WS_POLICY_VIOLATION, "the login has ended");
    else if (status != SDB_OK)
        sdb__ws_close(socket->ws, WS_TRY_AGAIN_LATER, "cannot check the login");
}

static void after_socket_login(const struct socket_task *own, sdb_status status)
{
    own->socket->is_confirmed = status == SDB_OK;
    close_unless_logged_in(own->socket, status);
}

static void check_socket_login(struct chat_socket *socket)
{
    close_unless_logged_in(socket,
                           queue_for_socket(socket, 0, read_socket_login, after_socket_login));
}

void sdb__chat_check_logins(struct chat *chat, const char *name)
{
    const struct chat_presence *user = find_user(chat, name);

    for (size_t i = 0; user && i < user->count; i++) check_socket_login(user->sockets[i]);
}

/* ---- presence ----------------------------------------------------------------------------- */

bool sdb__chat_is_online(struct chat *chat, const char *name)
{
    bool is_online;

    pthread_mutex_lock(&chat->lock);
    is_online = find_user(chat, name) != NULL;
    pthread_mutex_unlock(&chat->lock);
    return is_online;
}

static void send_presence(const struct chat_socket *socket, const struct chat_name *name)
{
    char frame[64 + CHAT_NAME_MAX];

    (void)snprintf(frame, sizeof frame, "{\"type\":\"presence\",\"user\":\"%s\",\"online\":%s}",
                   name->text, chat_flag(find_user(socket->chat, name->text) != NULL));
    send_text(socket, chat_slice(frame));
}

static void tell_watchers(const struct chat *chat, const struct chat_name *name)
{
    const struct topic *topic = sdb__topics_find(&chat->watchers, chat_slice(name->text));

    for (const struct subscription *s = topic ? topic->first : NULL; s; s = s->next_in_topic)
        send_presence(s->subscriber->context, name);
}

static void tell_nodes(struct chat *chat, const struct chat_presence *user)
{
    sdb__chat_relay(chat, &(struct chat_event){user->count ? CHAT_ONLINE : CHAT_OFFLINE,
                                               .user = user->name});
}

/* Returns NULL without memory. */
static struct chat_presence *set_online(struct chat *chat, struct chat_name name)
{
    struct chat_presence *user = find_user(chat, name.text);
    sdb_status status;

    if (user) return user;
    user = sdb__mem_zalloc(chat->server->allocator, 1, sizeof *user);
    if (!user) return NULL;
    user->name = name;
    pthread_mutex_lock(&chat->lock);
    status = sdb_table_put(chat->online, chat_slice(name.text), user, NULL);
    pthread_mutex_unlock(&chat->lock);
    if (status != SDB_OK) {
        sdb__mem_free(chat->server->allocator, user);
        return NULL;
    }
    tell_watchers(chat, &name);
    sdb__chat_note_seen(chat, name);
    if (!chat->sweep_timer.active)
        sdb__timer_start(chat->server->loop, &chat->sweep_timer, SWEEP_NS);
    return user;
}

static void remove_if_offline(struct chat *chat, struct chat_presence *user)
{
    if (user->count || user->remote_until_ns > sdb__loop_now_ns(chat->server->loop)) return;
    pthread_mutex_lock(&chat->lock);
    (void)sdb_table_del(chat->online, chat_slice(user->name.text));
    pthread_mutex_unlock(&chat->lock);
    tell_watchers(chat, &user->name);
    sdb__chat_note_seen(chat, user->name);
    sdb__mem_free(chat->server->allocator, user);
}

void sdb__chat_set_remote_presence(struct chat *chat, struct chat_name name, bool is_online)
{
    struct chat_presence *user = is_online ? set_online(chat, name) : find_user(chat, name.text);

    if (!user) return;
    user->remote_until_ns =
        is_online ? sdb__loop_now_ns(chat->server->loop) + REMOTE_PRESENCE_NS : 0;
    if (!is_online && user->count) tell_nodes(chat, user); /* the user has left only that node */
    remove_if_offline(chat, user);
}

/* Ends expired logins, repeats this node's presence, and expires that of the other nodes. */
static void sweep(void *context)
{
    struct chat *chat = context;
    const bool notes_all = ++chat->sweeps % SWEEPS_PER_SIGHTING == 0;
    struct chat_presence *user;

    for (sdb_table_walk walk = {0}; (user = next_user(chat, &walk)) != NULL;) {
        sdb__chat_check_logins(chat, user->name.text);
        if (user->count) tell_nodes(chat, user);
        if (notes_all) sdb__chat_note_seen(chat, user->name);
        remove_if_offline(chat, user);
    }
    if (sdb_table_count(chat->online))
        sdb__timer_start(chat->server->loop, &chat->sweep_timer, SWEEP_NS);
}

/* ---- input -------------------------------------------------------------------------------- */

static sdb_status watch(struct chat_socket *socket, struct arena *arena, struct json names)
{
    struct topics *watchers = &socket->chat->watchers;
    size_t count = 0;

    if (!names.from || *names.from != '[')
        return FAIL(SDB_INVALID, "\"users\" must be an array of user names");
    sdb__topics_unsubscribe_all(watchers, &socket->watched);
    for (struct json_steps each = {.of = names}; sdb__json_next(&each);) {
        struct chat_name name;

        if (++count > MAX_WATCHED)
            return FAIL(SDB_LIMIT, "a socket can watch at most %d users", MAX_WATCHED);
        TRY(sdb__chat_json_name(each.value, arena, &name));
        TRY(sdb__topics_subscribe(watchers, chat_slice(name.text), &socket->watched));
        send_presence(socket, &name);
    }
    return SDB_OK;
}

static void send_frame_error(const struct chat_socket *socket, sdb_status status)
{
    struct text_writer out = {.allocator = socket->chat->server->allocator};

    write_text(&out, "{\"type\":\"error\",");
    sdb__api_write_error(&out, status, sdb_errmsg());
    write_text(&out, "}");
    if (out.failed) sdb__ws_abort(socket->ws);
    else send_text(socket, (sdb_slice){out.buffer.data, out.buffer.size});
    writer_done(&out);
}

static sdb_status check_may_type(struct chat_task *task, struct chat_store *store)
{
    struct socket_task *own = (struct socket_task *)task;
    struct chat_call call = {task->chat, .store = *store, .user = own->socket->name};
    sdb_status status = sdb__chat_enter(&call, own->conversation);

    if (status == SDB_OK) status = sdb__chat_check_may_send(&call);
    own->is_announced =
        status == SDB_OK && call.conversation.conversation.members <= MAX_TYPING_MEMBERS;
    *store = call.store;
    return status;
}

static void announce_typing(const struct socket_task *own, sdb_status status)
{
    const struct chat_socket *socket = own->socket;
    char frame[80 + CHAT_NAME_MAX];

    if (status != SDB_OK) send_frame_error(socket, status);
    if (own->is_announced) {
        (void)snprintf(frame, sizeof frame, "{\"type\":\"typing\",\"conversation\":%" PRIu64
                       ",\"user\":\"%s\"}", own->conversation, socket->name.text);
        sdb__chat_publish(socket->chat,
                          &(struct chat_event){CHAT_TO_MEMBERS, own->conversation, CHAT_ID_MAX,
                                               .frame = chat_slice(frame)});
    }
    sdb__ws_pause(socket->ws, false);
}

/* It is a task, so that it follows the events from before its ping. */
static void answer_ping(const struct socket_task *own, sdb_status status)
{
    (void)status;
    send_text(own->socket, chat_slice("{\"type\":\"pong\"}"));
    sdb__ws_pause(own->socket->ws, false);
}

/* A frame that becomes a task pauses its socket, which bounds them and keeps replies in order. */
static sdb_status run_frame(struct chat_socket *socket, struct arena *arena, sdb_slice frame)
{
    struct json_field fields[] = {{.name = "op"}, {.name = "users"}, {.name = "conversation"}};
    const char *op = "";

    TRY(sdb__chat_throttle(socket->chat, &socket->chat->requests, chat_slice(socket->name.text)));
    TRY(sdb__fields_of_body(frame.data, frame.size, fields, sizeof fields / sizeof *fields));
    TRY(sdb__field_text(&fields[0], arena, &op));
    if (!strcmp(op, "watch")) return watch(socket, arena, fields[1].value);
    if (!strcmp(op, "typing")) {
        TRY(sdb__field_number(&fields[2], 1, CHAT_ID_MAX, &socket->typing_id));
        TRY(queue_for_socket(socket, socket->typing_id, check_may_type, announce_typing));
    } else if (!strcmp(op, "ping")) {
        TRY(queue_for_socket(socket, 0, NULL, answer_ping));
    } else {
        return FAIL(SDB_INVALID, "\"op\" must be watch, typing or ping");
    }
    sdb__ws_pause(socket->ws, true);
    return SDB_OK;
}

static void on_message(void *context, enum ws_type type, const uint8_t *data, size_t size)
{
    struct chat_socket *socket = context;
    struct arena arena = {.allocator = socket->chat->server->allocator};
    const sdb_status status = type == WS_TEXT ? run_frame(socket, &arena, (sdb_slice){data, size})
                                              : FAIL(SDB_INVALID, "frames must be JSON text");

    if (status != SDB_OK) send_frame_error(socket, status);
    sdb__arena_done(&arena);
}

/* ---- opening and closing ------------------------------------------------------------------ */

static void on_closed(void *context, int code, const char *reason)
{
    struct chat_socket *socket = context;
    struct chat_presence *user = socket->user;
    struct chat *chat = socket->chat;
    size_t at = 0;

    (void)code;
    (void)reason;
    sdb__topics_unsubscribe_all(&chat->watchers, &socket->watched);
    while (user->sockets[at] != socket) at++;
    user->sockets[at] = user->sockets[--user->count];
    if (!user->count) tell_nodes(chat, user);
    remove_if_offline(chat, user);
    metric_add(&chat->sockets, -1);
    socket->ws = NULL;
    if (!socket->tasks) sdb__mem_free(chat->server->allocator, socket);
    sdb__server_release(chat->server);
}

static sdb_status admit_socket(struct chat_call *call, struct chat_presence **out_user)
{
    const sdb_server *server = call->chat->server;

    if (!sdb__ws_is_upgrade(call->request->http))
        return FAIL(SDB_INVALID, "this route needs a WebSocket client");
    if (server->is_draining || call->chat->is_stopped)
        return FAIL(SDB_BUSY, "the server is shutting down");
    if (!server->fanout && !sdb__server_is_leader(server))
        return FAIL(SDB_BUSY, "a read replica has no chat events; connect to the primary");
    if ((size_t)call->chat->sockets.value >= server->max_connections)
        return FAIL(SDB_BUSY, "too many WebSocket clients (max_connections)");
    *out_user = set_online(call->chat, call->user);
    if (!*out_user) return SDB_NOMEM;
    if ((*out_user)->count < MAX_SOCKETS) return SDB_OK;
    return FAIL(SDB_BUSY, "a user can have at most %d sockets on a node", MAX_SOCKETS);
}

static void accept_socket(struct chat_call *call, sdb_status status)
{
    static const struct ws_handler handler = {.message = on_message, .closed = on_closed};
    struct api_request *request = call->request;
    const sdb_allocator *allocator = request->server->allocator;
    struct chat *chat = call->chat;
    struct chat_socket *socket = sdb__mem_alloc(allocator, sizeof *socket);
    struct chat_presence *user = NULL;

    if (status == SDB_OK) status = socket ? admit_socket(call, &user) : SDB_NOMEM;
    if (status == SDB_OK) {
        *socket = (struct chat_socket){chat, user, .watched.context = socket, .name = call->user,
                                       .login = sdb__chat_login_key(request)};
        status = sdb__ws_accept(request->http, &chat->socket_options, &handler, socket,
                                &socket->ws);
    } else {
        sdb__api_fail(request, status);
    }
    if (status != SDB_OK) {
        if (user) remove_if_offline(chat, user);
        sdb__mem_free(allocator, socket);
        return;
    }
    user->sockets[user->count++] = socket;
    tell_nodes(chat, user);
    metric_add(&chat->sockets, 1);
    sdb__server_hold(chat->server);
    check_socket_login(socket); /* it may have ended since the read, with no socket to close */
}

void sdb__chat_open_socket(struct api_request *request)
{
    sdb__chat_read(request, NULL, accept_socket);
}

sdb_status sdb__chat_sockets_init(struct chat *chat)
{
    chat->socket_options = (struct ws_options){
        .max_message_bytes = MAX_FRAME_BYTES,
        .max_queue_bytes = sdb__setting_number(chat->server, "ws.max_backlog"),
        .heartbeat_ns = sdb__setting_number(chat->server, "ws.heartbeat") * NET_MS,
        .no_deflate = true,
        .protocol = "sdb-chat"};
    chat->sweep_timer = (struct net_timer){.run = sweep, .context = chat};
    TRY(sdb_table_new(chat->server->allocator, &chat->online));
    return sdb__topics_init(&chat->watchers, chat->server->allocator);
}

void sdb__chat_sockets_done(struct chat *chat)
{
    struct chat_presence *user;

    for (sdb_table_walk walk = {0}; (user = next_user(chat, &walk)) != NULL;)
        sdb__mem_free(chat->server->allocator, user);
    sdb_table_free(chat->online);
    sdb__buffer_done(chat->server->allocator, &chat->seen.waiting);
    sdb__buffer_done(chat->server->allocator, &chat->seen.storing);
    sdb__topics_done(&chat->watchers);
}
