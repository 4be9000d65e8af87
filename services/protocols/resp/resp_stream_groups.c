/* SPDX-License-Identifier: Apache-2.0 */
/* resp_stream_groups.c: XGROUP and XINFO. */
#include "services/protocols/resp/resp_stream.h"

#define NO_SUCH_KEY "ERR no such key"
#define KEY_REQUIRED                                                                               \
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "   \
    "use the MKSTREAM option to create an empty stream automatically."

static bool is_subcommand(const struct resp_call *call, const char *name, size_t min_count,
                          size_t max_count)
{
    return sdb__resp_is_word(call->args[1], name) && call->count >= min_count &&
           call->count <= max_count;
}

static sdb_status open_existing(struct resp_call *call, const char *without_key,
                                struct stream_group *out_group)
{
    TRY(sdb__xgroup_open(call, call->args[2], call->args[3], out_group));
    if (!out_group->log.topic.id) return REFUSE(call, "%s", without_key);
    if (out_group->exists) return SDB_OK;
    return REFUSE(call, "NOGROUP No such consumer group '%.*s' for key name '%.*s'",
                  QUOTE(call->args[3]), QUOTE(call->args[2]));
}

/* ---- XGROUP ------------------------------------------------------------------------------- */

/* CREATE and SETID. ENTRIESREAD is only checked, because offsets give the exact number. */
static sdb_status position_group(struct resp_call *call, struct stream_group *group, bool creates)
{
    bool makes_stream = false;
    uint64_t entries_read;

    for (size_t i = 5; i < call->count; i++) {
        if (creates && sdb__resp_is_word(call->args[i], "mkstream")) makes_stream = true;
        else if (i + 1 < call->count && sdb__resp_is_word(call->args[i], "entriesread"))
            TRY(sdb__xstream_count_arg(call, ++i, RESP_NOT_INTEGER, &entries_read));
        else return sdb__resp_unknown_subcommand(call);
    }
    TRY(creates ? sdb__xgroup_open(call, call->args[2], call->args[3], group)
                : open_existing(call, KEY_REQUIRED, group));
    if (!group->log.topic.id && !makes_stream) return REFUSE(call, KEY_REQUIRED);
    group->record.last_id = group->log.head.last_id;
    group->record.offset = 0;
    if (!topic_text_is(call->args[4], "$"))
        TRY(creates ? sdb__xstream_id_arg(call, 4, &group->record.last_id)
                    : sdb__xstream_bound_arg(call, 4, false, &group->record.last_id));
    if (creates && group->exists)
        return REFUSE(call, "BUSYGROUP Consumer Group name already exists");
    if (!group->log.topic.id) TRY(sdb__xstream_create(call, call->args[2], &group->log));
    TRY(sdb__xgroup_save(group));
    TRY(sdb__resp_notify(call, 't', creates ? "xgroup-create" : "xgroup-setid", call->args[2]));
    return sdb__reply_simple(call->reply, "OK");
}

static sdb_status drop_pending(void *group, struct pending_entry *pending)
{
    return sdb__xgroup_acknowledge(group, pending);
}

static sdb_status change_consumer(struct resp_call *call, struct stream_group *group, bool creates)
{
    const struct entry_range all = {{0, 0}, LAST_ENTRY_ID, UINT64_MAX, false};
    int64_t result;

    TRY(open_existing(call, KEY_REQUIRED, group));
    TRY(sdb__xgroup_use_consumer(group, call->args[4]));
    if (creates == (group->consumer.seen_ms != 0)) return sdb__reply_integer(call->reply, 0);
    result = creates ? 1 : (int64_t)group->consumer.pending;
    if (!creates) TRY(sdb__xgroup_walk_pending(group, all, &call->args[4], drop_pending, group));
    group->consumer.seen_ms = creates ? call->topics.now_ms : 0;
    group->is_consumer_changed = true;
    TRY(sdb__xgroup_save(group));
    TRY(sdb__resp_notify(call, 't', creates ? "xgroup-createconsumer" : "xgroup-delconsumer",
                         call->args[2]));
    return sdb__reply_integer(call->reply, result);
}

static sdb_status xgroup(struct resp_call *call)
{
    struct stream_group group;

    if (is_subcommand(call, "create", 5, 8)) return position_group(call, &group, true);
    if (is_subcommand(call, "setid", 5, 7)) return position_group(call, &group, false);
    if (is_subcommand(call, "createconsumer", 5, 5)) return change_consumer(call, &group, true);
    if (is_subcommand(call, "delconsumer", 5, 5)) return change_consumer(call, &group, false);
    if (!is_subcommand(call, "destroy", 4, 4)) return sdb__resp_unknown_subcommand(call);
    TRY(sdb__xgroup_open(call, call->args[2], call->args[3], &group));
    if (!group.log.topic.id) return REFUSE(call, KEY_REQUIRED);
    if (group.exists) TRY(sdb__xgroup_destroy(&group));
    if (group.exists) TRY(sdb__resp_notify(call, 't', "xgroup-destroy", call->args[2]));
    return sdb__reply_integer(call->reply, group.exists);
}

/* ---- XINFO -------------------------------------------------------------------------------- */

struct info_list {
    struct resp_call *call; /* NULL only counts */
    uint64_t count, pending;
};

static sdb_status write_number(struct resp_reply *reply, const char *name, uint64_t number)
{
    TRY(sdb__reply_text(reply, name));
    return sdb__reply_integer(reply, (int64_t)number);
}

static sdb_status write_id(struct resp_reply *reply, const char *name, struct entry_id id)
{
    TRY(sdb__reply_text(reply, name));
    return sdb__reply_entry_id(reply, id);
}

static sdb_status begin_named(struct resp_reply *reply, size_t pairs, sdb_slice name)
{
    TRY(sdb__reply_begin(reply, RESP_MAP, pairs));
    TRY(sdb__reply_text(reply, "name"));
    return sdb__reply_bulk(reply, name);
}

static sdb_status list_consumer(void *context, sdb_slice name, sdb_slice value)
{
    struct info_list *list = context;
    struct stream_consumer_record consumer;
    uint64_t now_ms;

    TRY(sdb__topic_decode(&value, &consumer, sizeof consumer));
    list->count++;
    list->pending += consumer.pending;
    if (!list->call) return SDB_OK;
    now_ms = list->call->topics.now_ms;
    TRY(begin_named(list->call->reply, 3, name));
    TRY(write_number(list->call->reply, "pending", consumer.pending));
    return write_number(list->call->reply, "idle",
                        now_ms > consumer.seen_ms ? now_ms - consumer.seen_ms : 0);
}

static sdb_status list_consumers(const struct stream_group *group, struct info_list *list)
{
    struct topic_key key;

    return sdb__topic_scan(group->log.store, sdb__xgroup_key(&key, group, TOPIC_REDIS_CONSUMERS),
                           topic_text(""), list_consumer, list);
}

/* The lag is unknown while a deleted entry lies between the group's next one and the end. */
static sdb_status write_progress(struct resp_reply *reply, struct stream_group *group)
{
    const struct partition_head *head = &group->log.head;
    struct topic_entry next;
    sdb_status status = sdb__xgroup_find_new(group);

    if (status == SDB_OK) status = sdb__topic_peek(&group->log, group->record.offset, false, &next);
    if (status < SDB_OK) return status;
    TRY(write_number(reply, "entries-read", group->record.offset));
    TRY(sdb__reply_text(reply, "lag"));
    if (status != SDB_OK) return sdb__reply_integer(reply, 0);
    if (entry_id_less(next.id, head->max_deleted_id)) return sdb__reply_null(reply);
    return sdb__reply_integer(reply, (int64_t)(head->next_offset - next.offset));
}

static sdb_status list_group(void *context, sdb_slice name, sdb_slice value)
{
    struct info_list *list = context, consumers = {0};
    struct resp_call *call = list->call;
    struct stream_group group;

    (void)value;
    list->count++;
    if (!call) return SDB_OK;
    TRY(sdb__xgroup_open(call, call->args[2], name, &group));
    TRY(list_consumers(&group, &consumers));
    TRY(begin_named(call->reply, 6, name));
    TRY(write_number(call->reply, "consumers", consumers.count));
    TRY(write_number(call->reply, "pending", consumers.pending));
    TRY(write_id(call->reply, "last-delivered-id", group.record.last_id));
    return write_progress(call->reply, &group);
}

/* There is no radix tree, but some clients read the fields by position. */
static sdb_status describe_stream(struct resp_reply *reply, const struct topic_log *log,
                                  uint64_t groups)
{
    struct topic_entry first;

    TRY(topic_errors_only(sdb__topic_peek(log, 0, false, &first)));
    TRY(sdb__reply_begin(reply, RESP_MAP, 10));
    TRY(write_number(reply, "length", log->head.messages));
    TRY(write_number(reply, "radix-tree-keys", 0));
    TRY(write_number(reply, "radix-tree-nodes", 0));
    TRY(write_id(reply, "last-generated-id", log->head.last_id));
    TRY(write_id(reply, "max-deleted-entry-id", log->head.max_deleted_id));
    TRY(write_number(reply, "entries-added", log->head.next_offset));
    TRY(write_id(reply, "recorded-first-entry-id", first.id));
    TRY(write_number(reply, "groups", groups));
    for (int i = 0; i < 2; i++) {
        const struct entry_range end = {{0, 0}, LAST_ENTRY_ID, 1, i == 1};
        size_t count;

        TRY(sdb__reply_text(reply, end.is_reverse ? "last-entry" : "first-entry"));
        TRY(sdb__xstream_write_range(reply, log, end, &count));
        if (!count) TRY(sdb__reply_null(reply));
    }
    return SDB_OK;
}

static sdb_status xinfo(struct resp_call *call)
{
    const size_t start = call->reply->bytes.size;
    const bool is_stream = is_subcommand(call, "stream", 3, 3);
    struct info_list list = {.call = is_stream ? NULL : call};
    struct stream_group group;
    struct topic_key key;

    if (is_subcommand(call, "consumers", 4, 4)) {
        TRY(open_existing(call, NO_SUCH_KEY, &group));
        TRY(list_consumers(&group, &list));
    } else if (is_stream || is_subcommand(call, "groups", 3, 3)) {
        TRY(sdb__xstream_open(call, call->args[2], &group.log));
        if (!group.log.topic.id) return REFUSE(call, NO_SUCH_KEY);
        TRY(sdb__topic_scan(&call->topics, sdb__topic_log_key(&key, &group.log, TOPIC_REDIS_GROUPS),
                            topic_text(""), list_group, &list));
    } else {
        return sdb__resp_unknown_subcommand(call);
    }
    if (is_stream) return describe_stream(call->reply, &group.log, list.count);
    return sdb__reply_end(call->reply, RESP_ARRAY, list.count, start);
}

RESP_COMMAND(xgroup)
RESP_COMMAND(xinfo)

const struct resp_command sdb__resp_group_commands[] = {
    {"xgroup", run_xgroup, -2, RESP_WRITE | RESP_CONTAINER, 0, 0, 0, 0},
    {"xinfo", run_xinfo, -2, RESP_READ | RESP_CONTAINER, 0, 0, 0, 0},
    {0}};
