/* SPDX-License-Identifier: Apache-2.0 */
/* chat_service.c: the settings, metrics and life cycle of chat. */
#include "services/web/chat/chat_service.h"

#include "engine/base/clock.h"
#include "services/web/chat/chat.h"
#include "services/web/chat/thumbnail.h"
#include "services/core/settings.h"
#include "services/cluster/peer/fanout.h"

enum { REQUEST_BURST_SECONDS = 10 };

static const struct setting settings[] = {
    {"chat", SETTING_FLAG, "off", "Whether chat is served, at /chat and /v1/chat", 0, 0, NULL},
    {"chat.registration", SETTING_FLAG, "on", "Whether anyone may create an account", 0, 0, NULL},
    {"chat.login_ttl", SETTING_DURATION, "30d", "How long a login token is valid", 1,
     UINT64_C(3660) * 86400000, NULL},
    {"chat.login_rate", SETTING_COUNT, "10",
     "Password attempts a minute for one account; 0 is unlimited", 0, 1000000, NULL},
    {"chat.address_rate", SETTING_COUNT, "30",
     "Logins and registrations a minute from one address; 0 is unlimited", 0, 1000000, NULL},
    {"chat.request_rate", SETTING_COUNT, "50", "Requests a second for one account; 0 is unlimited",
     0, 1000000, NULL},
    {"chat.password_cost", SETTING_COUNT, "15",
     "The base-2 logarithm of scrypt's N for new passwords; lower it only in tests", 1, 18, NULL},
    {"chat.quota", SETTING_BYTES, "1GiB", "The total size of one account's attachments", 0,
     UINT64_C(1) << 50, NULL},
    {"chat.max_pixels", SETTING_COUNT, "26000000", "The largest image that gets a thumbnail", 0,
     250000000, NULL},
    {"chat.notify_provider", SETTING_TEXT, "", "The provider that notifies offline users", 0, 0,
     NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

static bool is_enabled(const sdb_server *server)
{
    return sdb__setting_number(server, "chat") != 0;
}

static void init_limiter(const sdb_server *server, struct chat_limiter *limiter,
                         const char *setting, uint64_t period_seconds, uint64_t burst_periods)
{
    const uint64_t count = sdb__setting_number(server, setting);

    limiter->setting = setting;
    limiter->rate =
        (sdb_rate){SDB_RATE_BUCKET, count, period_seconds * NET_SECOND, count * burst_periods};
}

static void read_settings(const sdb_server *server, struct chat *chat)
{
    chat->allows_registration = sdb__setting_number(server, "chat.registration") != 0;
    chat->notify_provider = sdb__setting_text(server, "chat.notify_provider");
    chat->password_cost = sdb__setting_number(server, "chat.password_cost");
    chat->login_ttl_ms = sdb__setting_number(server, "chat.login_ttl");
    chat->quota_bytes = sdb__setting_number(server, "chat.quota");
    chat->max_pixels = sdb__setting_number(server, "chat.max_pixels");
    init_limiter(server, &chat->requests, "chat.request_rate", 1, REQUEST_BURST_SECONDS);
    init_limiter(server, &chat->logins_by_name, "chat.login_rate", 60, 1);
    init_limiter(server, &chat->logins_by_address, "chat.address_rate", 60, 1);
}

static void free_service(void *state)
{
    struct chat *chat = state;

    sdb__chat_events_done(chat);
    sdb__chat_sockets_done(chat);
    sdb_table_free(chat->queues);
    (void)pthread_mutex_destroy(&chat->lock);
    sdb__mem_free(chat->server->allocator, chat);
}

static sdb_status start(sdb_server *server, void **out_state)
{
    struct chat *chat = sdb__mem_zalloc(server->allocator, 1, sizeof *chat);

    if (!chat) return FAIL(SDB_NOMEM, "out of memory for the chat service");
    chat->server = server;
    chat->limiter_seed = sdb__random_seed();
    (void)pthread_mutex_init(&chat->lock, NULL);
    read_settings(server, chat);
    if (sdb__chat_sockets_init(chat) != SDB_OK || sdb__chat_events_init(chat) != SDB_OK ||
        sdb_table_new(server->allocator, &chat->queues) != SDB_OK) {
        free_service(chat);
        return FAIL(SDB_NOMEM, "out of memory for the chat service");
    }
    sdb__metric_register(server, &chat->sockets, METRIC_GAUGE, "sdb_chat_sockets",
                         "Open WebSockets of chat users.");
    sdb__metric_register(server, &chat->messages, METRIC_COUNTER, "sdb_chat_messages_total",
                         "Chat messages that this node has committed.");
    sdb__metric_register(server, &chat->frames, METRIC_COUNTER, "sdb_chat_frames_total",
                         "Events sent to WebSockets.");
    sdb__metric_register(server, &chat->failed_logins, METRIC_COUNTER,
                         "sdb_chat_failed_logins_total", "Wrong user names or passwords.");
    sdb__metric_register(server, &chat->failed_notifications, METRIC_COUNTER,
                         "sdb_chat_failed_notifications_total",
                         "Notifications that could not be queued.");
    if (server->fanout) sdb__fanout_listen(server->fanout, FANOUT_CHAT, sdb__chat_receive, chat);
    *out_state = chat;
    return SDB_OK;
}

static void write_metrics(void *state, struct text_writer *out)
{
    const struct chat *chat = state;

    sdb__metric_write(out, METRIC_GAUGE, "sdb_chat_online_users", "Users with a WebSocket.",
                      sdb_table_count(chat->online));
}

static void write_stored_metrics(void *state, struct text_writer *out)
{
    const struct chat *chat = state;
    struct chat_store store = {.arena.allocator = chat->server->allocator};
    struct chat_record record;

    if (sdb__chat_store_begin(chat->server->db, &store) == SDB_OK &&
        sdb__chat_load_or_empty(&store, KEY_COUNTERS, &record) == SDB_OK)
        sdb__metric_write(out, METRIC_GAUGE, "sdb_chat_users", "Chat accounts.",
                          record.counters.users);
    sdb__chat_store_end(&store);
}

/* The previous leader may have committed messages that it never pushed. */
static void on_leadership(void *state, bool is_leader)
{
    struct chat *chat = state;

    if (is_leader && chat->server->fanout)
        sdb__chat_publish(chat, &(struct chat_event){.kind = CHAT_RESYNC});
    else if (!is_leader && !chat->is_stopped)
        sdb__chat_close_sockets(chat, WS_TRY_AGAIN_LATER, "the leader has changed; sync again");
}

static void on_stale(void *chat)
{
    sdb__chat_close_sockets(chat, WS_TRY_AGAIN_LATER, "this node is cut off; sync again");
}

static void drain(void *state)
{
    sdb__chat_close_sockets(state, WS_GOING_AWAY, "the server is shutting down");
}

static void stop(void *state)
{
    struct chat *chat = state;

    chat->is_stopped = true;
    if (chat->server->fanout) sdb__fanout_listen(chat->server->fanout, FANOUT_CHAT, NULL, NULL);
    sdb__timer_stop(chat->server->loop, &chat->sweep_timer);
    sdb__timer_stop(chat->server->loop, &chat->receipts_timer);
    sdb__chat_close_sockets(chat, WS_ABNORMAL, NULL);
}

const struct service sdb__service_chat = {
    .name = "chat", .settings = settings, .routes = sdb__chat_routes, .is_enabled = is_enabled,
    .start = start, .metrics = write_metrics, .stored_metrics = write_stored_metrics,
    .leadership = on_leadership, .drain = drain, .stop = stop, .free = free_service,
    .stale = on_stale, .parser = &sdb__parser_image};
