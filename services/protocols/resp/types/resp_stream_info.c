/* SPDX-License-Identifier: Apache-2.0 */
/* resp_stream_info.c: XINFO, which describes a stream, its groups and their consumers. */
#include "services/protocols/resp/resp_stream.h"

#define NO_SUCH_KEY "ERR no such key"

enum { DEFAULT_FULL_COUNT = 10 };

struct info_list {
    struct resp_call *call; /* NULL only counts */
    struct stream_group *group;
    uint64_t limit; /* of each list of entries; 0 without FULL */
    uint64_t count, pending;
    bool is_of_consumer;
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

static sdb_status list_pending(void *context, struct pending_entry *pending)
{
    struct info_list *list = context;
    struct resp_reply *reply = list->call->reply;

    list->count++;
    TRY(sdb__reply_begin(reply, RESP_ARRAY, list->is_of_consumer ? 3 : 4));
    TRY(sdb__reply_entry_id(reply, pending->id));
    if (!list->is_of_consumer) TRY(sdb__reply_bulk(reply, pending->consumer));
    TRY(sdb__reply_integer(reply, (int64_t)pending->record.delivered_ms));
    return sdb__reply_integer(reply, (int64_t)pending->record.deliveries);
}

/* The pending entries of one consumer, or of the group (NULL). */
static sdb_status write_pending_list(const struct info_list *owner, const sdb_slice *consumer,
                                     uint64_t total)
{
    const struct entry_range range = {{0, 0}, LAST_ENTRY_ID, owner->limit, false};
    struct info_list list = {.call = owner->call, .is_of_consumer = consumer != NULL};
    struct resp_reply *reply = owner->call->reply;
    size_t start;

    TRY(write_number(reply, "pel-count", total));
    TRY(sdb__reply_text(reply, "pending"));
    start = reply->bytes.size;
    TRY(sdb__xgroup_walk_pending(owner->group, range, consumer, list_pending, &list));
    return sdb__reply_end(reply, RESP_ARRAY, list.count, start);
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
    if (list->limit) {
        TRY(begin_named(list->call->reply, 4, name));
        TRY(write_number(list->call->reply, "seen-time", consumer.seen_ms));
        return write_pending_list(list, &name, consumer.pending);
    }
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
sdb_status sdb__xgroup_progress(struct stream_group *group, uint64_t *out_read, int64_t *out_lag)
{
    const struct partition_head *head = &group->log.head;
    struct topic_entry next;
    sdb_status status = sdb__xgroup_find_new(group);
    const uint64_t unread = head->next_offset - group->record.offset;
    uint64_t added;

    *out_read = 0;
    *out_lag = 0;
    if (status == SDB_OK) status = sdb__topic_peek(&group->log, group->record.offset, false, &next);
    if (status < SDB_OK) return status;
    TRY(sdb__xstream_get_added(&group->log, &added));
    if (group->record.next_read) *out_read = group->record.next_read - 1;
    else if (group->record.offset && added > unread) *out_read = added - unread;
    if (status != SDB_OK) return SDB_OK;
    if (entry_id_less(next.id, head->max_deleted_id)) *out_lag = -1;
    else *out_lag = (int64_t)(head->next_offset - next.offset);
    return SDB_OK;
}

static sdb_status write_progress(struct resp_reply *reply, struct stream_group *group)
{
    uint64_t entries_read;
    int64_t lag;

    TRY(sdb__xgroup_progress(group, &entries_read, &lag));
    TRY(write_id(reply, "last-delivered-id", group->record.last_id));
    TRY(write_number(reply, "entries-read", entries_read));
    TRY(sdb__reply_text(reply, "lag"));
    return lag < 0 ? sdb__reply_null(reply) : sdb__reply_integer(reply, lag);
}

static sdb_status list_group(void *context, sdb_slice name, sdb_slice value)
{
    struct info_list *list = context, totals = {0};
    struct resp_call *call = list->call;
    struct stream_group group;
    struct info_list consumers = {call, &group, .limit = list->limit};

    (void)value;
    list->count++;
    if (!call) return SDB_OK;
    TRY(sdb__xgroup_open(call, call->args[2], name, &group));
    TRY(list_consumers(&group, &totals));
    TRY(begin_named(call->reply, list->limit ? 7 : 6, name));
    if (!list->limit) {
        TRY(write_number(call->reply, "consumers", totals.count));
        TRY(write_number(call->reply, "pending", totals.pending));
        return write_progress(call->reply, &group);
    }
    TRY(write_progress(call->reply, &group));
    TRY(write_pending_list(&consumers, NULL, totals.pending));
    TRY(sdb__reply_text(call->reply, "consumers"));
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, totals.count));
    return list_consumers(&group, &consumers);
}

static sdb_status list_groups(const struct topic_log *log, struct info_list *list)
{
    struct topic_key key;

    return sdb__topic_scan(log->store, sdb__topic_log_key(&key, log, TOPIC_REDIS_GROUPS),
                           topic_text(""), list_group, list);
}

static sdb_status write_groups(struct resp_call *call, const struct topic_log *log, uint64_t limit)
{
    const size_t start = call->reply->bytes.size;
    struct info_list list = {.call = call, .limit = limit};

    TRY(list_groups(log, &list));
    return sdb__reply_end(call->reply, RESP_ARRAY, list.count, start);
}

/* There is no radix tree, but some clients read the fields by position. */
static sdb_status begin_stream_facts(struct resp_reply *reply, const struct topic_log *log,
                                     size_t pairs)
{
    struct topic_entry first;
    uint64_t added;

    TRY(topic_errors_only(sdb__topic_peek(log, 0, false, &first)));
    TRY(sdb__xstream_get_added(log, &added));
    TRY(sdb__reply_begin(reply, RESP_MAP, pairs));
    TRY(write_number(reply, "length", log->head.messages));
    TRY(write_number(reply, "radix-tree-keys", 0));
    TRY(write_number(reply, "radix-tree-nodes", 0));
    TRY(write_id(reply, "last-generated-id", log->head.last_id));
    TRY(write_id(reply, "max-deleted-entry-id", log->head.max_deleted_id));
    TRY(write_number(reply, "entries-added", added));
    return write_id(reply, "recorded-first-entry-id", first.id);
}

static sdb_status describe_stream(struct resp_reply *reply, const struct topic_log *log)
{
    struct info_list groups = {0};

    TRY(list_groups(log, &groups));
    TRY(begin_stream_facts(reply, log, 10));
    TRY(write_number(reply, "groups", groups.count));
    for (int i = 0; i < 2; i++) {
        const struct entry_range end = {{0, 0}, LAST_ENTRY_ID, 1, i == 1};
        size_t count;

        TRY(sdb__reply_text(reply, end.is_reverse ? "last-entry" : "first-entry"));
        TRY(sdb__xstream_write_range(reply, log, end, &count));
        if (!count) TRY(sdb__reply_null(reply));
    }
    return SDB_OK;
}

static sdb_status describe_stream_fully(struct resp_call *call, const struct topic_log *log)
{
    struct entry_range range = {{0, 0}, LAST_ENTRY_ID, DEFAULT_FULL_COUNT, false};
    const bool has_count = call->count == 6 && resp_arg_is(call, 4, "count");
    size_t start, count;
    int64_t limit = -1;

    if (!resp_arg_is(call, 3, "full") || (call->count > 4 && !has_count))
        return sdb__resp_unknown_subcommand(call);
    if (has_count) TRY(sdb__resp_integer_arg(call, 5, &limit));
    if (limit >= 0) range.limit = limit ? (uint64_t)limit : UINT64_MAX;
    TRY(begin_stream_facts(call->reply, log, 9));
    TRY(sdb__reply_text(call->reply, "entries"));
    start = call->reply->bytes.size;
    TRY(sdb__xstream_write_range(call->reply, log, range, &count));
    TRY(sdb__reply_end(call->reply, RESP_ARRAY, count, start));
    TRY(sdb__reply_text(call->reply, "groups"));
    return write_groups(call, log, range.limit);
}

static sdb_status xinfo(struct resp_call *call)
{
    const size_t start = call->reply->bytes.size;
    const bool is_stream = call->count >= 3 && resp_arg_is(call, 1, "stream");
    struct info_list list = {.call = call};
    struct stream_group group;

    if (call->count == 4 && resp_arg_is(call, 1, "consumers")) {
        TRY(sdb__xgroup_open_existing(call, NO_SUCH_KEY, &group));
        TRY(list_consumers(&group, &list));
        return sdb__reply_end(call->reply, RESP_ARRAY, list.count, start);
    }
    if (!is_stream && (call->count != 3 || !resp_arg_is(call, 1, "groups")))
        return sdb__resp_unknown_subcommand(call);
    TRY(sdb__xstream_open(call, call->args[2], &group.log));
    if (!group.log.topic.id) return REFUSE(call, NO_SUCH_KEY);
    if (!is_stream) return write_groups(call, &group.log, 0);
    return call->count == 3 ? describe_stream(call->reply, &group.log)
                            : describe_stream_fully(call, &group.log);
}

RESP_COMMAND(xinfo)

const struct resp_command sdb__resp_xinfo_commands[] = {
    {"xinfo", run_xinfo, -2, RESP_READ | RESP_CONTAINER, 0, 0, 0, 0}, {0}};
