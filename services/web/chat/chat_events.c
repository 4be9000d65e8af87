/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chat_events.c: takes committed changes to the sockets of this node and of the others.
 *
 * No subscriptions are kept. The recipients of each event are read from the database, on another
 * node after a read barrier, so a lost event can never leave a removed member listening. The scan
 * costs far less than the sends. After any failure the sockets are closed, and the clients sync.
 *
 * A push cannot be repeated, so an attempt (loop_reads.h) first copies the recipients to memory.
 */
#include "engine/base/bytes.h"
#include "services/web/chat/chat.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/loop_reads.h"
#include "services/cluster/peer/fanout.h"

#define RECEIPTS_DELAY_NS (100 * NET_MS)

/* The header of an event between nodes; see docs/format/chat.md. */
enum { AT_CONVERSATION = 1, AT_SEQ = 9, AT_USER = 17 };
enum { MAX_QUEUED_BYTES = 64 << 20 };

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

/* In a queue, each event is followed by its frame. */
static sdb_status queue_event(const struct chat *chat, struct buffer *queue,
                              const struct chat_event *event)
{
    const sdb_allocator *allocator = chat->server->allocator;
    const size_t size = queue->size + sizeof *event + event->frame.size;

    if (size > MAX_QUEUED_BYTES) return SDB_LIMIT;
    TRY(sdb__buffer_reserve(allocator, queue, size));
    TRY(sdb__buffer_append(allocator, queue, event, sizeof *event));
    return sdb__buffer_append(allocator, queue, event->frame.data, event->frame.size);
}

/* Returns the offset of the next one. */
static size_t read_queued_event(const struct buffer *queue, size_t at, struct chat_event *out_event)
{
    memcpy(out_event, queue->data + at, sizeof *out_event);
    out_event->frame.data = queue->data + at + sizeof *out_event;
    return at + sizeof *out_event + out_event->frame.size;
}

/* ---- this node ---------------------------------------------------------------------------- */

static void push_to_members(struct chat *chat, const struct chat_member *members,
                            const struct chat_event *event)
{
    struct ws_broadcast *frame =
        sdb__ws_broadcast_new(chat->server->loop, WS_TEXT, event->frame.data, event->frame.size);

    for (const struct chat_member *each = members; each; each = each->next)
        if (each->record.member.first_seq <= event->seq) sdb__chat_push(chat, each->name, frame);
    sdb__ws_broadcast_free(frame);
}

struct member_list {
    struct arena *arena;
    struct chat_member **end;
};

static sdb_status copy_member(void *context, const char *name, const struct chat_record *record)
{
    struct member_list *list = context;
    const size_t name_size = strlen(name) + 1;
    struct chat_member *member = sdb__arena_alloc(list->arena, sizeof *member + name_size);

    if (!member) return SDB_NOMEM;
    *member = (struct chat_member){.record.member = record->member};
    memcpy(member->name, name, name_size);
    *list->end = member;
    list->end = &member->next;
    return SDB_OK;
}

/* Begins the store's transaction, and copies the conversation's members to its arena. */
static sdb_status load_members(struct chat *chat, struct chat_store *store, uint64_t id,
                               struct chat_member **out_members)
{
    *out_members = NULL;
    TRY(sdb__chat_store_begin(chat->server->db, store));
    return sdb__chat_scan(store, KEY_MEMBER(id, ""), "", copy_member,
                          &(struct member_list){&store->arena, out_members});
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
    sdb_status status = SDB_OK;
    bool is_postponed = false;
    sdb_table_walk walk = {0};
    sdb_slice key;
    void *lowest;

    while (!is_postponed && sdb_table_next(chat->changed_receipts, &walk, &key, &lowest)) {
        struct chat_store store = {.arena.allocator = chat->server->allocator};
        struct chat_member *members;
        uint64_t id;

        memcpy(&id, key.data, sizeof id);
        sdb__reads_try(chat->server, &chat->receipts_timer);
        const sdb_status loaded = load_members(chat, &store, id, &members);

        is_postponed = sdb__reads_postpone_timer(chat->server, &chat->receipts_timer);
        if (!is_postponed) {
            if (status == SDB_OK) status = loaded;
            if (status == SDB_OK)
                sdb__chat_push_receipts(chat, members, id, *(const uint64_t *)lowest);
            (void)sdb_table_del(chat->changed_receipts, (sdb_slice){&id, sizeof id});
            sdb__mem_free(chat->server->allocator, lowest);
        }
        sdb__chat_store_end(&store);
    }
    check_outcome(chat, status);
}

/* The part of an event that reads, and can be repeated. */
static sdb_status prepare_event(struct chat *chat, struct chat_store *store,
                                const struct chat_event *event, struct chat_member **out_members)
{
    if (event->kind == CHAT_TO_MEMBERS)
        return load_members(chat, store, event->conversation, out_members);
    if (event->kind != CHAT_CHECK_LOGINS) return SDB_OK;
    TRY(sdb__chat_store_begin(chat->server->db, store));
    sdb__chat_check_logins(chat, store, event->user.text);
    return SDB_OK;
}

static sdb_status dispatch(struct chat *chat, const struct chat_member *members,
                           const struct chat_event *event)
{
    switch (event->kind) {
    case CHAT_TO_MEMBERS: push_to_members(chat, members, event); break;
    case CHAT_RECEIPTS: return note_receipt(chat, event);
    case CHAT_TO_USER: sdb__chat_push_text(chat, event->user.text, event->frame); break;
    case CHAT_RESYNC: resync(chat); break;
    default: break;
    }
    return SDB_OK;
}

/* Returns false if the event has to wait for postponed_timer. */
static bool try_event(struct chat *chat, const struct chat_event *event)
{
    struct chat_store store = {.arena.allocator = chat->server->allocator};
    struct chat_member *members = NULL;
    sdb_status status;
    bool is_postponed;

    sdb__reads_try(chat->server, &chat->postponed);
    status = prepare_event(chat, &store, event, &members);
    is_postponed = sdb__reads_postpone_timer(chat->server, &chat->postponed_timer);
    if (!is_postponed)
        check_outcome(chat, status == SDB_OK ? dispatch(chat, members, event) : status);
    sdb__chat_store_end(&store);
    return !is_postponed;
}

static void retry_events(void *context)
{
    struct chat *chat = context;
    struct buffer *queue = &chat->postponed;
    size_t at = 0;

    while (at < queue->size) {
        struct chat_event event;
        const size_t next = read_queued_event(queue, at, &event);

        if (!try_event(chat, &event)) break;
        at = next;
    }
    queue->size -= at;
    if (queue->size) memmove(queue->data, queue->data + at, queue->size);
    else sdb__buffer_done(chat->server->allocator, queue);
}

static void apply(struct chat *chat, const struct chat_event *event)
{
    if (chat->is_stopped || !chat->sockets.value) return;
    if (chat->postponed.size || !try_event(chat, event))
        check_outcome(chat, queue_event(chat, &chat->postponed, event));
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

static void after_barrier(void *context, sdb_status status)
{
    struct chat *chat = context;

    for (size_t at = 0; status == SDB_OK && at < chat->confirming.size;) {
        struct chat_event event;

        at = read_queued_event(&chat->confirming, at, &event);
        apply(chat, &event);
    }
    if (!chat->is_stopped) check_outcome(chat, status);
    sdb__buffer_done(chat->server->allocator, &chat->confirming);
    start_barrier(chat);
}

static sdb_status enqueue(struct chat *chat, const struct chat_event *event)
{
    TRY(queue_event(chat, &chat->arrived, event));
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
    chat->postponed_timer = (struct net_timer){.run = retry_events, .context = chat};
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
    sdb__buffer_done(allocator, &chat->postponed);
}
