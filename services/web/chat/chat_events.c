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

    if (size > CHAT_QUEUE_BYTES) return SDB_LIMIT;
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

struct event_task {
    struct chat_task task;
    struct chat_event event;
    struct chat_member *members;
    uint8_t frame[];
};

static sdb_status load_members(struct chat_task *task, struct chat_store *store)
{
    struct event_task *own = (struct event_task *)task;

    return sdb__chat_scan(store, KEY_MEMBER(own->event.conversation, ""), "", copy_member,
                          &(struct member_list){&store->arena, &own->members});
}

static void push_event(struct chat_task *task, sdb_status status)
{
    const struct event_task *own = (struct event_task *)task;
    const struct chat_event *event = &own->event;
    struct chat *chat = task->chat;

    if (chat->is_stopped) return;
    if (status != SDB_OK) check_outcome(chat, status);
    else if (event->kind == CHAT_TO_MEMBERS) push_to_members(chat, own->members, event);
    else if (event->kind == CHAT_TO_USER) sdb__chat_push_text(chat, event->user.text, event->frame);
    else sdb__chat_push_receipts(chat, own->members, event->conversation, event->seq);
}

/* An event for one user reads nothing, but must not overtake the others. */
static sdb_status queue_push(struct chat *chat, const struct chat_event *event)
{
    struct chat_task *task = NULL;
    struct event_task *own;

    TRY(sdb__chat_task_new(chat, sizeof *own + event->frame.size, &task));
    own = (struct event_task *)task;
    own->event = *event;
    own->event.frame.data = own->frame;
    if (event->frame.size) memcpy(own->frame, event->frame.data, event->frame.size);
    task->read = event->kind == CHAT_TO_USER ? NULL : load_members;
    task->done = push_event;
    sdb__chat_task_submit(task);
    return SDB_OK;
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
    sdb_table_walk walk = {0};
    sdb_slice key;
    void *lowest;

    while (sdb_table_next(chat->changed_receipts, &walk, &key, &lowest)) {
        struct chat_event event = {CHAT_RECEIPTS, .seq = *(const uint64_t *)lowest};

        memcpy(&event.conversation, key.data, sizeof event.conversation);
        if (status == SDB_OK) status = queue_push(chat, &event);
        (void)sdb_table_del(chat->changed_receipts,
                            (sdb_slice){&event.conversation, sizeof event.conversation});
        sdb__mem_free(chat->server->allocator, lowest);
    }
    check_outcome(chat, status);
}

static void apply(struct chat *chat, const struct chat_event *event)
{
    if (chat->is_stopped || !chat->sockets.value) return;
    switch (event->kind) {
    case CHAT_TO_MEMBERS:
    case CHAT_TO_USER: check_outcome(chat, queue_push(chat, event)); break;
    case CHAT_RECEIPTS: check_outcome(chat, note_receipt(chat, event)); break;
    case CHAT_CHECK_LOGINS: sdb__chat_check_logins(chat, event->user.text); break;
    case CHAT_RESYNC: resync(chat); break;
    default: break;
    }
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
