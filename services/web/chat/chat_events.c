/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chat_events.c: takes committed changes to the sockets of this node and of the others.
 *
 * No subscriptions are kept. The recipients of each event are read from the database, on another
 * node after a read barrier, so a lost event can never leave a removed member listening. The scan
 * costs far less than the sends. After any failure the sockets are closed, and the clients sync.
 */
#include "engine/base/bytes.h"
#include "services/web/chat/chat.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/cluster/peer/fanout.h"

#define RECEIPTS_DELAY_NS (100 * NET_MS)

/* The header of an event between nodes; see docs/format/chat.md. */
enum { AT_CONVERSATION = 1, AT_SEQ = 9, AT_USER = 17 };
enum { MAX_ARRIVED_BYTES = 64 << 20 };

static void resync(struct chat *chat)
{
    sdb__chat_close_sockets(chat, WS_TRY_AGAIN_LATER, "events may have been lost; sync again");
}

static void check_outcome(struct chat *chat, sdb_status status)
{
    if (status == SDB_OK) return;
    SERVER_LOG(chat->server, LEVEL_WARN, "cannot push a chat event",
               LOG_TEXT("status", sdb_status_name(status)));
    resync(chat);
}

/* ---- this node ---------------------------------------------------------------------------- */

struct delivery {
    struct chat *chat;
    uint64_t seq;
    struct ws_broadcast *frame;
};

static sdb_status push_to_member(void *context, const char *name, const struct chat_record *record)
{
    const struct delivery *delivery = context;

    if (record->member.first_seq <= delivery->seq)
        sdb__chat_push(delivery->chat, name, delivery->frame);
    return SDB_OK;
}

static sdb_status push_to_members(struct chat *chat, struct chat_store *store,
                                  const struct chat_event *event)
{
    struct delivery delivery = {
        chat, event->seq,
        sdb__ws_broadcast_new(chat->server->loop, WS_TEXT, event->frame.data, event->frame.size)};
    const sdb_status status =
        sdb__chat_scan(store, KEY_MEMBER(event->conversation, ""), "", push_to_member, &delivery);

    sdb__ws_broadcast_free(delivery.frame);
    return status;
}

static sdb_status note_receipt(struct chat *chat, const struct chat_event *event)
{
    const sdb_slice key = {&event->conversation, sizeof event->conversation};
    uint64_t *lowest = sdb_table_get(chat->changed_receipts, key);

    if (!chat->receipts_timer.active)
        sdb__timer_start(chat->server->loop, &chat->receipts_timer, RECEIPTS_DELAY_NS);
    if (lowest) {
        if (event->seq < *lowest) *lowest = event->seq;
        return SDB_OK;
    }
    lowest = sdb__mem_alloc(chat->server->allocator, sizeof *lowest);
    if (!lowest) return SDB_NOMEM;
    *lowest = event->seq;
    if (sdb_table_put(chat->changed_receipts, key, lowest, NULL) == SDB_OK) return SDB_OK;
    sdb__mem_free(chat->server->allocator, lowest);
    return SDB_NOMEM;
}

static void flush_receipts(void *context)
{
    struct chat *chat = context;
    struct chat_store store = {.arena.allocator = chat->server->allocator};
    sdb_status status = sdb__chat_store_begin(chat->server->db, &store);
    sdb_slice key;
    void *lowest;

    for (sdb_table_walk walk = {0}; sdb_table_next(chat->changed_receipts, &walk, &key, &lowest);) {
        uint64_t id;

        memcpy(&id, key.data, sizeof id);
        if (status == SDB_OK)
            status = sdb__chat_push_receipts(chat, &store, id, *(const uint64_t *)lowest);
        (void)sdb_table_del(chat->changed_receipts, (sdb_slice){&id, sizeof id});
        sdb__mem_free(chat->server->allocator, lowest);
    }
    sdb__chat_store_end(&store);
    check_outcome(chat, status);
}

static sdb_status dispatch(struct chat *chat, struct chat_store *store,
                           const struct chat_event *event)
{
    switch (event->kind) {
    case CHAT_TO_MEMBERS:
        TRY(sdb__chat_store_begin(chat->server->db, store));
        return push_to_members(chat, store, event);
    case CHAT_CHECK_LOGINS:
        TRY(sdb__chat_store_begin(chat->server->db, store));
        sdb__chat_check_logins(chat, store, event->user.text);
        break;
    case CHAT_RECEIPTS: return note_receipt(chat, event);
    case CHAT_TO_USER: sdb__chat_push_text(chat, event->user.text, event->frame); break;
    case CHAT_RESYNC: resync(chat); break;
    default: break;
    }
    return SDB_OK;
}

static void apply(struct chat *chat, const struct chat_event *event)
{
    struct chat_store store = {.arena.allocator = chat->server->allocator};

    if (chat->is_stopped || !chat->sockets.value) return;
    check_outcome(chat, dispatch(chat, &store, event));
    sdb__chat_store_end(&store);
}

void sdb__chat_publish(struct chat *chat, const struct chat_event *event)
{
    sdb__chat_relay(chat, event);
    apply(chat, event);
}

/* ---- other nodes -------------------------------------------------------------------------- */

void sdb__chat_relay(struct chat *chat, const struct chat_event *event)
{
    uint8_t bytes[AT_USER + sizeof event->user] = {(uint8_t)event->kind};
    const sdb_slice header = {bytes, AT_USER + strlen(event->user.text)};

    if (chat->is_stopped || !chat->server->fanout) return;
    put_u64(bytes + AT_CONVERSATION, event->conversation);
    put_u64(bytes + AT_SEQ, event->seq);
    memcpy(bytes + AT_USER, &event->user, sizeof event->user);
    if (sdb__fanout_publish(chat->server->fanout, FANOUT_CHAT, header, event->frame) != SDB_OK)
        SERVER_LOG(chat->server, LEVEL_WARN, "cannot relay a chat event",
                   LOG_TEXT("error", sdb_errmsg()));
}

static void start_barrier(struct chat *chat)
{
    if (chat->confirming.size || !chat->arrived.size || chat->is_stopped) return;
    chat->confirming = chat->arrived;
    chat->arrived = (struct buffer){0};
    sdb__read_barrier(chat->server, &chat->barrier);
}

/* In the buffers, each event is followed by its frame. */
static void after_barrier(void *context, sdb_status status)
{
    struct chat *chat = context;

    for (size_t at = 0; status == SDB_OK && at < chat->confirming.size;) {
        struct chat_event event;

        memcpy(&event, chat->confirming.data + at, sizeof event);
        event.frame.data = chat->confirming.data + at + sizeof event;
        at += sizeof event + event.frame.size;
        apply(chat, &event);
    }
    if (!chat->is_stopped) check_outcome(chat, status);
    sdb__buffer_done(chat->server->allocator, &chat->confirming);
    start_barrier(chat);
}

static sdb_status enqueue(struct chat *chat, const struct chat_event *event)
{
    const sdb_allocator *allocator = chat->server->allocator;
    const size_t size = chat->arrived.size + sizeof *event + event->frame.size;

    if (size > MAX_ARRIVED_BYTES) return SDB_LIMIT;
    TRY(sdb__buffer_reserve(allocator, &chat->arrived, size));
    TRY(sdb__buffer_append(allocator, &chat->arrived, event, sizeof *event));
    TRY(sdb__buffer_append(allocator, &chat->arrived, event->frame.data, event->frame.size));
    start_barrier(chat);
    return SDB_OK;
}

void sdb__chat_receive(void *state, sdb_slice header, sdb_slice frame)
{
    const uint8_t *bytes = header.data;
    struct chat *chat = state;
    struct chat_event event;

    if (header.size < AT_USER || header.size > AT_USER + CHAT_NAME_MAX || bytes[0] > CHAT_OFFLINE)
        return;
    event = (struct chat_event){(enum chat_event_kind)bytes[0], get_u64(bytes + AT_CONVERSATION),
                                get_u64(bytes + AT_SEQ), .frame = frame};
    memcpy(event.user.text, bytes + AT_USER, header.size - AT_USER);
    if (event.kind == CHAT_ONLINE || event.kind == CHAT_OFFLINE)
        sdb__chat_set_remote_presence(chat, event.user, event.kind == CHAT_ONLINE);
    else if (chat->sockets.value)
        check_outcome(chat, enqueue(chat, &event));
}

sdb_status sdb__chat_events_init(struct chat *chat)
{
    chat->receipts_timer = (struct net_timer){.run = flush_receipts, .context = chat};
    chat->barrier = (struct durable_wait){.done = after_barrier, .context = chat};
    return sdb_table_new(chat->server->allocator, &chat->changed_receipts);
}

void sdb__chat_events_done(struct chat *chat)
{
    const sdb_allocator *allocator = chat->server->allocator;
    sdb_table_walk walk = {0};
    void *lowest;

    while (chat->changed_receipts && sdb_table_next(chat->changed_receipts, &walk, NULL, &lowest))
        sdb__mem_free(allocator, lowest);
    sdb_table_free(chat->changed_receipts);
    sdb__buffer_done(allocator, &chat->confirming);
    sdb__buffer_done(allocator, &chat->arrived);
}
