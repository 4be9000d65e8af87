/* SPDX-License-Identifier: Apache-2.0 */
/* resp_stream_read.c: one attempt of XREAD or XREADGROUP. resp_blocking.c repeats it for BLOCK. */
#include "services/protocols/resp/resp_stream.h"

/* A read of one stream ends early at this size, so that a backlog cannot exceed resp.max_reply. */
enum { GROUP_READ_BYTES = 8 * 1024 * 1024 };

struct stream_read {
    struct resp_call *call;
    const sdb_slice *names; /* of the group and the consumer; NULL for XREAD */
    size_t keys_at, ids_at;
    uint64_t limit, timeout_ms;
    bool blocks, skips_ack;

    /* The stream that is being read. */
    struct stream_group *group; /* XREAD uses only its log */
    struct entry_id after;
    bool wants_new;
    size_t count, start;
};

static sdb_status read_option(struct stream_read *read, size_t *at)
{
    struct resp_call *call = read->call;
    const sdb_slice word = call->args[*at];
    const size_t left = call->count - *at - 1;
    const bool is_group = left > 1 && sdb__resp_is_word(word, "group");

    if (left && sdb__resp_is_word(word, "count"))
        return sdb__xstream_count_arg(call, ++*at, RESP_NOT_INTEGER, &read->limit);
    if (left && sdb__resp_is_word(word, "block")) {
        TRY(sdb__xstream_count_arg(call, ++*at, "ERR timeout is not an integer or out of range",
                                   &read->timeout_ms));
        read->blocks = *(const char *)call->args[*at].data != '-';
        return read->blocks ? SDB_OK : REFUSE(call, "ERR timeout is negative");
    }
    if (!is_group && !sdb__resp_is_word(word, "noack")) return REFUSE(call, RESP_SYNTAX_ERROR);
    if (!(call->command->flags & RESP_WRITE))
        return REFUSE(call, "ERR The %s option is only supported by XREADGROUP. You called XREAD "
                            "instead.", is_group ? "GROUP" : "NOACK");
    if (is_group) {
        read->names = call->args + *at + 1;
        *at += 2;
    } else {
        read->skips_ack = true;
    }
    return SDB_OK;
}

static sdb_status parse_read(struct resp_call *call, struct stream_group *group,
                             struct stream_read *read)
{
    size_t at = 1;

    *read = (struct stream_read){call, .group = group};
    for (; at < call->count && !sdb__resp_is_word(call->args[at], "streams"); at++)
        TRY(read_option(read, &at));
    if (++at >= call->count) return REFUSE(call, RESP_SYNTAX_ERROR);
    if ((call->count - at) % 2)
        return REFUSE(call, "ERR Unbalanced XREAD list of streams: for each stream key an ID or "
                            "'$' must be specified.");
    if (call->command->flags & RESP_WRITE && !read->names)
        return REFUSE(call, "ERR Missing GROUP option for XREADGROUP");
    read->keys_at = at;
    read->ids_at = at + (call->count - at) / 2;
    if (!read->limit) read->limit = UINT64_MAX;
    return SDB_OK;
}

/* Opens the stream whose key is the argument at this index, and reads its id. */
static sdb_status select_stream(struct stream_read *read, size_t at)
{
    struct resp_call *call = read->call;
    const size_t id_at = at + read->ids_at - read->keys_at;
    const sdb_slice key = call->args[at];
    const bool is_last = topic_text_is(call->args[id_at], "$");

    TRY(read->names ? sdb__xgroup_open(call, key, read->names[0], read->group)
                    : sdb__xstream_open(call, key, &read->group->log));
    if (read->names && !read->group->exists)
        return REFUSE(call, STREAM_NO_GROUP " in XREADGROUP with GROUP option", QUOTE(key),
                      QUOTE(read->names[0]));
    read->wants_new = topic_text_is(call->args[id_at], ">");
    read->after = read->group->log.head.last_id;
    if (is_last && read->names)
        return REFUSE(call, "ERR The $ ID is meaningless in the context of XREADGROUP: use > for "
                            "new messages, or an ID for this consumer's history");
    if (read->wants_new && !read->names)
        return REFUSE(call, "ERR The > ID can be specified only when calling XREADGROUP using the "
                            "GROUP <group> <consumer> option.");
    return is_last || read->wants_new ? SDB_OK : sdb__xstream_id_arg(call, id_at, &read->after);
}

static sdb_status deliver_new(void *context, const struct topic_entry *entry)
{
    struct stream_read *read = context;
    struct stream_group *group = read->group;
    struct resp_reply *reply = read->call->reply;
    struct pending_entry pending;

    TRY(sdb__reply_entry(reply, entry));
    /* After a gap, and at the end of the stream, only the offsets give the right count. */
    if (entry->offset != group->record.offset || !entry_id_less(entry->id, group->log.head.last_id))
        group->record.next_read = 0;
    if (group->record.next_read) group->record.next_read++;
    group->record.last_id = entry->id;
    group->record.offset = entry->offset + 1;
    if (!read->skips_ack) {
        TRY(sdb__xgroup_get_pending(group, entry->id, &pending));
        pending.record.offset = entry->offset;
        pending.record.delivered_ms = group->log.store->now_ms;
        pending.record.deliveries = 1;
        TRY(sdb__xgroup_assign(group, &pending, read->names[1]));
    }
    if (++read->count == read->limit) return SDB_END;
    return reply->bytes.size - read->start < GROUP_READ_BYTES ? SDB_OK : SDB_END;
}

static sdb_status deliver_again(void *context, struct pending_entry *pending)
{
    struct stream_read *read = context;
    struct resp_reply *reply = read->call->reply;
    struct topic_entry entry;
    const sdb_status status =
        sdb__topic_get_entry(&read->group->log, pending->record.offset, &entry);

    read->count++;
    if (status == SDB_NOTFOUND) {
        TRY(sdb__reply_begin(reply, RESP_ARRAY, 2));
        TRY(sdb__reply_entry_id(reply, pending->id));
        return sdb__reply_null_array(reply);
    }
    TRY(status);
    TRY(sdb__reply_entry(reply, &entry));
    pending->record.delivered_ms = read->group->log.store->now_ms;
    pending->record.deliveries++;
    pending->consumer = read->names[1];
    return sdb__xgroup_assign(read->group, pending, read->names[1]);
}

/* Returns SDB_END if the stream has no place in the reply. */
static sdb_status write_entries(struct stream_read *read)
{
    struct entry_range range = {read->after, LAST_ENTRY_ID, read->limit, false};
    struct stream_group *group = read->group;
    const bool has_range = entry_id_increment(&range.first);

    read->count = 0;
    read->start = read->call->reply->bytes.size;
    if (!read->names) {
        if (has_range)
            TRY(sdb__xstream_write_range(read->call->reply, &group->log, range, &read->count));
        return read->count ? SDB_OK : SDB_END;
    }
    if (read->wants_new) TRY(sdb__xgroup_find_new(group));
    TRY(sdb__xgroup_see_consumer(group, read->names[1]));
    if (read->wants_new) {
        TRY(sdb__topic_walk_writing(&group->log, group->record.offset, deliver_new, read));
    } else if (has_range) {
        TRY(sdb__xgroup_walk_pending(group, range, &read->names[1], deliver_again, read));
    }
    return sdb__xgroup_save(group);
}

static sdb_status xread(struct resp_call *call)
{
    struct resp_reply *reply = call->reply;
    const size_t start = reply->bytes.size;
    struct stream_group group;
    struct stream_read read;
    size_t streams = 0;

    TRY(parse_read(call, &group, &read));
    for (size_t i = read.keys_at; i < read.ids_at; i++) TRY(select_stream(&read, i));
    for (size_t i = read.keys_at; i < read.ids_at; i++) {
        const size_t stream_start = reply->bytes.size;
        sdb_status status;

        if (read.ids_at - read.keys_at > 1) TRY(select_stream(&read, i));
        if (!reply->is_resp3) TRY(sdb__reply_begin(reply, RESP_ARRAY, 2));
        TRY(sdb__reply_bulk(reply, call->args[i]));
        status = write_entries(&read);
        if (status == SDB_END) {
            sdb__resp_truncate_reply(reply, stream_start);
            continue;
        }
        TRY(status);
        TRY(sdb__reply_end(reply, RESP_ARRAY, read.count, read.start));
        streams++;
    }
    if (!streams) return sdb__reply_null_array(reply);
    return sdb__reply_end(reply, reply->is_resp3 ? RESP_MAP : RESP_ARRAY, streams, start);
}

/* ---- for scopes and blocking -------------------------------------------------------------- */

static bool parse_read_quietly(struct resp_call *call, struct stream_read *read)
{
    const size_t start = call->reply->bytes.size;

    if (parse_read(call, NULL, read) == SDB_OK) return true;
    sdb__resp_truncate_reply(call->reply, start);
    return false;
}

bool sdb__xread_find_keys(struct resp_call *call, size_t *out_first, size_t *out_end)
{
    struct stream_read read;

    if (!parse_read_quietly(call, &read)) return false;
    *out_first = read.keys_at;
    *out_end = read.ids_at;
    return true;
}

bool sdb__xread_blocks(struct resp_call *call, uint64_t *out_timeout_ms)
{
    struct stream_read read;

    if (!parse_read_quietly(call, &read)) return false;
    *out_timeout_ms = read.timeout_ms;
    return read.blocks;
}

sdb_status sdb__xread_pin_ids(struct resp_call *call)
{
    struct stream_read read;

    TRY(parse_read(call, NULL, &read));
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, call->count));
    for (size_t i = 0; i < call->count; i++) {
        const size_t start = call->reply->bytes.size;
        sdb_status status = SDB_END;
        struct topic_log log;

        if (i >= read.ids_at && !read.names && topic_text_is(call->args[i], "$"))
            status = sdb__xstream_open(call, call->args[i - read.ids_at + read.keys_at], &log);
        if (status < SDB_OK) return status;
        sdb__resp_truncate_reply(call->reply, start); /* the first attempt repeats a refusal */
        TRY(status == SDB_OK ? sdb__reply_entry_id(call->reply, log.head.last_id)
                             : sdb__reply_bulk(call->reply, call->args[i]));
    }
    return SDB_OK;
}

sdb_status sdb__xread_predict(struct resp_call *call)
{
    struct stream_group group;
    struct stream_read read;

    TRY(parse_read(call, &group, &read));
    for (size_t i = read.keys_at; i < read.ids_at; i++) {
        sdb_status status = select_stream(&read, i);

        if (status == RESP_REFUSED && !read.names) { /* XREAD waits until it is a stream again */
            sdb__resp_truncate_reply(call->reply, 0);
            continue;
        }
        if (status == SDB_OK && read.names) status = sdb__xgroup_find_new(&group);
        else if (status == SDB_OK && !entry_id_less(read.after, group.log.head.last_id))
            status = SDB_END;
        if (status != SDB_END) return topic_errors_only(status);
    }
    return sdb__reply_null_array(call->reply);
}

RESP_COMMAND(xread)

const struct resp_command sdb__resp_xread_commands[] = {
    {"xread", run_xread, -4, RESP_READ | RESP_MAY_BLOCK, 0, 0, 0, 0},
    {"xreadgroup", run_xread, -7, RESP_WRITE | RESP_MAY_BLOCK, 0, 0, 0, 0},
    {0}};
