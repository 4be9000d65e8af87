/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chat_messages.c: the log of a conversation: sending, deleting, history and sync.
 *
 * Sequence numbers have no gaps, so a client can tell a missed or repeated message from its number.
 * A message is stored once, as the JSON that clients receive.
 */
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "services/web/chat/chat.h"

#define FRAME_START "{\"type\":\"message\",\"message\":"

enum { DEFAULT_HISTORY = 50 };

/* ---- writing ------------------------------------------------------------------------------ */

static void write_optional(struct text_writer *out, const char *name, sdb_slice text)
{
    if (!text.size) return;
    sdb__write_format(out, ",\"%s\":", name);
    sdb__write_string(out, text.data, text.size);
}

/* The content starts at "kind". Deleting a message keeps what precedes it. */
static void write_frame(const struct chat_call *call, const struct chat_draft *draft,
                        struct text_writer *out)
{
    sdb__write_format(out, FRAME_START "{\"conversation\":%" PRIu64 ",\"seq\":%" PRIu64
                      ",\"time_ms\":%" PRIu64 ",\"from\":\"%s\"", call->id,
                      call->conversation.conversation.last_seq, sdb__clock_unix_ms(),
                      call->user.text);
    write_optional(out, "display_name", call->account.text);
    write_optional(out, "client_id", draft->client_id);
    sdb__write_format(out, ",\"kind\":\"%s\"", draft->kind);
    write_optional(out, "text", draft->text);
    if (draft->details) write_text(out, draft->details);
    write_text(out, "}}");
}

static sdb_status store_frame(struct chat_call *call, struct chat_record *message,
                              const struct text_writer *frame)
{
    const struct chat_event event = {CHAT_TO_MEMBERS, call->id,
                                     call->conversation.conversation.last_seq,
                                     .frame = {frame->buffer.data, frame->buffer.size}};
    const size_t start = strlen(FRAME_START);

    if (frame->failed) return SDB_NOMEM;
    message->text = (sdb_slice){frame->buffer.data + start, frame->buffer.size - start - 1};
    TRY(sdb__chat_save(&call->store, KEY_MESSAGE(call->id, event.seq), message));
    return sdb__chat_emit(call, event);
}

sdb_status sdb__chat_append(struct chat_call *call, const struct chat_draft *draft)
{
    const uint64_t seq = ++call->conversation.conversation.last_seq;
    struct chat_record message = {.message = {.has_attachment = draft->file_name.size != 0,
                                              .attachment_bytes = draft->attachment_bytes}};
    struct chat_record *sender = &call->member;
    struct text_writer frame = {.allocator = call->out.allocator};
    sdb_status status;

    /* The sender has seen this message, but not necessarily those before it. */
    if (sender->member.delivered == seq - 1) sender->member.delivered = seq;
    if (sender->member.read == seq - 1) sender->member.read = seq;
    if (call->sends_message) {
        sender->member.last_sent = seq;
        TRY(sdb__chat_index(call, draft, &message.message.document));
    }
    TRY(sdb__chat_save(&call->store, KEY_MEMBER(call->id, call->user.text), sender));
    TRY(sdb__chat_save(&call->store, KEY_CONVERSATION(call->id), &call->conversation));
    write_frame(call, draft, &frame);
    status = store_frame(call, &message, &frame);
    writer_done(&frame);
    return status;
}

/* Gives the client id to the message *seq, or replaces *seq with the message that has it. */
static sdb_status claim_client_id(struct chat_call *call, sdb_slice client_id, uint64_t *seq)
{
    struct chat_record known;
    struct chat_key key;

    TRY(sdb__chat_check_label("client_id", client_id, CHAT_CLIENT_ID_MAX));
    key = KEY_CLIENT_ID(call->id, call->user.text, (const char *)client_id.data);
    TRY(sdb__chat_load_or_empty(&call->store, key, &known));
    if (!known.link.seq || MUTANT(chat_repeats_resent_message))
        return sdb__chat_save(&call->store, key, &(struct chat_record){.link = {call->id, *seq}});
    *seq = known.link.seq;
    return SDB_OK;
}

sdb_status sdb__chat_post(struct chat_call *call, const struct chat_draft *draft)
{
    uint64_t seq = call->conversation.conversation.last_seq + 1;

    if (draft->text.size > CHAT_TEXT_MAX)
        return FAIL(SDB_LIMIT, "a message can have at most %d bytes", CHAT_TEXT_MAX);
    if (draft->client_id.data) TRY(claim_client_id(call, draft->client_id, &seq));
    if (seq <= call->conversation.conversation.last_seq) {
        call->http_status = 200;
        return sdb__chat_write_message(call, seq);
    }
    TRY(sdb__chat_check_may_send(call));
    TRY(sdb__chat_restore_peer(call));
    call->sends_message = true;
    TRY(sdb__chat_append(call, draft));
    TRY(sdb__chat_notify_offline(call));
    return sdb__chat_write_message(call, seq);
}

sdb_status sdb__chat_send(struct chat_call *call)
{
    struct json_field fields[] = {{.name = "text"}, {.name = "client_id"}};
    struct chat_draft draft = {.kind = "text"};
    const char *text = "";

    TRY(CHAT_BODY(call, fields));
    TRY(sdb__field_text(&fields[0], &call->store.arena, &text));
    TRY(sdb__chat_field_label(call, &fields[1], &draft.client_id));
    if (!*text) return FAIL(SDB_INVALID, "\"text\" must not be empty");
    draft.text = chat_slice(text);
    return sdb__chat_post(call, &draft);
}

static sdb_status erase_content(struct chat_call *call, uint64_t seq, const char *json)
{
    static const char ending[] = ",\"kind\":\"text\",\"deleted\":true}";
    const char *content = strstr(json, ",\"kind\":\"");
    const size_t kept = content ? (size_t)(content - json) : 0;
    char *text = sdb__arena_alloc(&call->store.arena, kept + sizeof ending);

    if (!content) return FAIL(SDB_CORRUPT, "a stored message is damaged");
    if (!text) return SDB_NOMEM;
    memcpy(text, json, kept);
    memcpy(text + kept, ending, sizeof ending);
    return sdb__chat_save(&call->store, KEY_MESSAGE(call->id, seq),
                          &(struct chat_record){.text = chat_slice(text)});
}

sdb_status sdb__chat_delete(struct chat_call *call)
{
    struct chat_record record, document;
    const char *sender;
    char details[40];
    uint64_t seq;

    TRY(sdb__chat_parse_id(call->request->captures[1], &seq));
    TRY(sdb__chat_load_message(call, seq, &record));
    if (!record.message.document)
        return FAIL(SDB_CONSTRAINT, "that message is already deleted, or is not a text message");
    TRY(sdb__chat_load(&call->store, KEY_DOCUMENT(record.message.document), &document));
    sender = document.text.data;
    if (!call->member.member.is_admin && strcmp(sender, call->user.text) != 0)
        return FAIL(SDB_DENIED, "only its sender or an admin of the group can delete a message");
    if (record.message.has_attachment)
        TRY(sdb__chat_remove_attachment(call, seq, sender, record.message.attachment_bytes));
    TRY(sdb__chat_unindex(call, record.message.document));
    TRY(erase_content(call, seq, record.text.data));
    (void)snprintf(details, sizeof details, ",\"target\":%" PRIu64, seq);
    return sdb__chat_append(call, &(struct chat_draft){"deleted", .details = details});
}

/* ---- reading ------------------------------------------------------------------------------ */

sdb_status sdb__chat_load_message(struct chat_call *call, uint64_t seq,
                                  struct chat_record *out_message)
{
    if ((seq < call->member.member.first_seq && !MUTANT(chat_shows_earlier_messages)) ||
        seq > call->conversation.conversation.last_seq)
        return FAIL(SDB_NOTFOUND, "no such message");
    return sdb__chat_load(&call->store, KEY_MESSAGE(call->id, seq), out_message);
}

sdb_status sdb__chat_write_message(struct chat_call *call, uint64_t seq)
{
    struct chat_record message;

    TRY(sdb__chat_load_message(call, seq, &message));
    sdb__chat_separate(&call->out);
    sdb__write_bytes(&call->out, message.text.data, message.text.size);
    return SDB_OK;
}

sdb_status sdb__chat_history(struct chat_call *call)
{
    const uint64_t first = call->member.member.first_seq;
    const uint64_t end = call->conversation.conversation.last_seq + 1;
    uint64_t before = end, limit = DEFAULT_HISTORY;

    TRY(sdb__api_query_number(call->request, "before", 1, CHAT_ID_MAX, &before));
    TRY(sdb__api_query_number(call->request, "limit", 1, CHAT_PAGE_MAX, &limit));
    if (before > end) before = end;
    write_text(&call->out, "{\"messages\":[");
    for (; before > first && limit && call->out.buffer.size < CHAT_PAGE_BYTES; limit--)
        TRY(sdb__chat_write_message(call, --before));
    sdb__write_format(&call->out, "],\"more\":%s}", chat_flag(before > first));
    return SDB_OK;
}

struct sync {
    struct chat_call *call;
    sdb_table *cursors; /* uint64_t in the arena, by conversation */
    uint64_t tail;      /* 0: a conversation without a cursor starts after its delivery receipt */
    uint64_t messages_left;
    size_t message_bytes;
    bool has_more;
};

static sdb_status read_cursors(struct sync *sync, struct json object)
{
    if (!object.from) return SDB_OK;
    if (*object.from != '{')
        return FAIL(SDB_INVALID, "\"after\" must map conversation ids to sequence numbers");
    for (struct json_steps each = {.of = object}; sdb__json_next(&each);) {
        uint64_t id, *seq = sdb__arena_alloc(&sync->call->store.arena, sizeof *seq);

        if (!seq) return SDB_NOMEM;
        TRY(sdb__chat_parse_id((sdb_slice){each.key.from + 1, json_size(each.key) - 2}, &id));
        TRY(sdb__chat_parse_id((sdb_slice){each.value.from, json_size(each.value)}, seq));
        TRY(sdb_table_put(sync->cursors, (sdb_slice){&id, sizeof id}, seq, NULL));
    }
    return SDB_OK;
}

static uint64_t starting_cursor(const struct sync *sync)
{
    const struct chat_call *call = sync->call;
    const uint64_t *given = sdb_table_get(sync->cursors, (sdb_slice){&call->id, sizeof call->id});
    const uint64_t first = call->member.member.first_seq;
    const uint64_t last = call->conversation.conversation.last_seq;
    uint64_t cursor = call->member.member.delivered;

    if (given) cursor = *given < last ? *given : last;
    else if (sync->tail) cursor = last > sync->tail ? last - sync->tail : 0;
    return cursor < first ? first - 1 : cursor;
}

static sdb_status sync_conversation(void *context, const char *name,
                                    const struct chat_record *membership)
{
    struct sync *sync = context;
    struct chat_call *call = sync->call;
    uint64_t cursor;

    (void)name;
    TRY(sdb__chat_enter(call, membership->link.conversation));
    sdb__chat_separate(&call->out);
    TRY(sdb__chat_begin_conversation(call));
    write_text(&call->out, ",\"messages\":[");
    for (cursor = starting_cursor(sync); cursor < call->conversation.conversation.last_seq;) {
        const size_t start = call->out.buffer.size;

        sync->has_more = !sync->messages_left || sync->message_bytes >= CHAT_PAGE_BYTES;
        if (sync->has_more) break;
        TRY(sdb__chat_write_message(call, ++cursor));
        sync->messages_left--;
        sync->message_bytes += call->out.buffer.size - start;
    }
    sdb__write_format(&call->out, "],\"cursor\":%" PRIu64 "}", cursor);
    return SDB_OK;
}

sdb_status sdb__chat_sync(struct chat_call *call)
{
    struct json_field fields[] = {{.name = "after"}, {.name = "tail"}, {.name = "limit"}};
    struct sync sync = {call, .messages_left = CHAT_PAGE_MAX};
    sdb_status status;

    TRY(CHAT_BODY(call, fields));
    TRY(sdb__field_number(&fields[1], 1, CHAT_ID_MAX, &sync.tail));
    TRY(sdb__field_number(&fields[2], 1, CHAT_PAGE_MAX, &sync.messages_left));
    TRY(sdb_table_new(call->out.allocator, &sync.cursors));
    write_text(&call->out, "{\"conversations\":[");
    status = read_cursors(&sync, fields[0].value);
    if (status == SDB_OK)
        status = sdb__chat_scan(&call->store, KEY_MEMBERSHIPS(call->user.text), "",
                                sync_conversation, &sync);
    sdb__write_format(&call->out, "],\"more\":%s}", chat_flag(sync.has_more));
    sdb_table_free(sync.cursors);
    return status;
}
