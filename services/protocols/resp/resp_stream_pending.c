/* SPDX-License-Identifier: Apache-2.0 */
/* resp_stream_pending.c: XACK, XPENDING, XCLAIM and XAUTOCLAIM. */
#include "services/protocols/resp/resp_stream.h"

enum { DEFAULT_CLAIM_COUNT = 100, VISITS_PER_CLAIM = 10 };

/* The state of a command that goes through pending entries. */
struct pending_pass {
    struct resp_call *call;
    struct stream_group *group;
    uint64_t min_idle_ms, limit, total;
    size_t count; /* of the items in the reply */

    uint64_t delivered_ms, deliveries, visits;
    bool sets_deliveries, only_ids, forces;
    struct entry_id next_id;
};

static sdb_status require_group(struct resp_call *call, struct stream_group *out_group)
{
    TRY(sdb__xgroup_open(call, call->args[1], call->args[2], out_group));
    if (out_group->exists) return SDB_OK;
    return REFUSE(call, STREAM_NO_GROUP, QUOTE(call->args[1]), QUOTE(call->args[2]));
}

static uint64_t idle_ms(const struct pending_pass *pass, const struct pending_entry *pending)
{
    const uint64_t now_ms = pass->call->topics.now_ms;

    return now_ms > pending->record.delivered_ms ? now_ms - pending->record.delivered_ms : 0;
}

static sdb_status xack(struct resp_call *call)
{
    struct stream_group group;
    struct entry_id id;
    int64_t count = 0;

    TRY(sdb__xgroup_open(call, call->args[1], call->args[2], &group));
    if (!group.exists) return sdb__reply_integer(call->reply, 0);
    for (size_t i = 3; i < call->count; i++) TRY(sdb__xstream_id_arg(call, i, &id));
    for (size_t i = 3; i < call->count; i++) {
        struct pending_entry pending;

        TRY(sdb__xstream_id_arg(call, i, &id));
        TRY(sdb__xgroup_get_pending(&group, id, &pending));
        if (!pending.consumer.data) continue;
        TRY(sdb__xgroup_acknowledge(&group, &pending));
        count++;
    }
    TRY(sdb__xgroup_save(&group));
    return sdb__reply_integer(call->reply, count);
}

/* ---- XPENDING ----------------------------------------------------------------------------- */

static sdb_status write_pending_count(void *context, sdb_slice name, sdb_slice value)
{
    struct pending_pass *pass = context;
    struct stream_consumer_record consumer;

    TRY(sdb__topic_decode(&value, &consumer, sizeof consumer));
    if (!consumer.pending) return SDB_OK;
    pass->total += consumer.pending;
    pass->count++;
    TRY(sdb__reply_begin(pass->call->reply, RESP_ARRAY, 2));
    TRY(sdb__reply_bulk(pass->call->reply, name));
    return sdb__reply_decimal(pass->call->reply, consumer.pending);
}

static sdb_status write_pending_id(void *reply, struct pending_entry *pending)
{
    return sdb__reply_entry_id(reply, pending->id);
}

static sdb_status summarize_pending(struct pending_pass *pass)
{
    struct resp_reply *reply = pass->call->reply;
    const size_t start = reply->bytes.size;
    struct topic_key key;
    size_t tail;

    TRY(require_group(pass->call, pass->group));
    TRY(sdb__topic_scan(&pass->call->topics,
                        sdb__xgroup_key(&key, pass->group, TOPIC_REDIS_CONSUMERS), topic_text(""),
                        write_pending_count, pass));
    tail = reply->bytes.size;
    TRY(sdb__reply_begin(reply, RESP_ARRAY, 4));
    TRY(sdb__reply_integer(reply, (int64_t)pass->total));
    for (int i = 0; i < 2; i++) {
        const struct entry_range end = {{0, 0}, LAST_ENTRY_ID, 1, i == 1};

        TRY(pass->total ? sdb__xgroup_walk_pending(pass->group, end, NULL, write_pending_id, reply)
                        : sdb__reply_null(reply));
    }
    if (!pass->total) return sdb__reply_null_array(reply);
    TRY(sdb__reply_begin(reply, RESP_ARRAY, pass->count));
    return sdb__reply_move_tail(reply, tail, start);
}

static sdb_status write_pending(void *context, struct pending_entry *pending)
{
    struct pending_pass *pass = context;
    struct resp_reply *reply = pass->call->reply;

    if (pass->count == pass->limit) return SDB_END;
    if (idle_ms(pass, pending) < pass->min_idle_ms) return SDB_OK;
    pass->count++;
    TRY(sdb__reply_begin(reply, RESP_ARRAY, 4));
    TRY(sdb__reply_entry_id(reply, pending->id));
    TRY(sdb__reply_bulk(reply, pending->consumer));
    TRY(sdb__reply_integer(reply, (int64_t)idle_ms(pass, pending)));
    return sdb__reply_integer(reply, (int64_t)pending->record.deliveries);
}

static sdb_status xpending(struct resp_call *call)
{
    const size_t start = call->reply->bytes.size;
    struct entry_range range = {.limit = UINT64_MAX};
    struct stream_group group;
    struct pending_pass pass = {call, .group = &group};
    size_t at = 3;

    if (call->count == 3) return summarize_pending(&pass);
    if (call->count < 6 || call->count > 9) return REFUSE(call, RESP_SYNTAX_ERROR);
    if (sdb__resp_is_word(call->args[at], "idle")) {
        TRY(sdb__xstream_count_arg(call, at + 1, RESP_NOT_INTEGER, &pass.min_idle_ms));
        at += 2;
    }
    if (at + 3 > call->count) return REFUSE(call, RESP_SYNTAX_ERROR);
    TRY(sdb__xstream_count_arg(call, at + 2, RESP_NOT_INTEGER, &pass.limit));
    TRY(sdb__xstream_bound_arg(call, at, false, &range.first));
    TRY(sdb__xstream_bound_arg(call, at + 1, true, &range.last));
    TRY(require_group(call, &group));
    TRY(sdb__xgroup_walk_pending(&group, range, at + 3 < call->count ? &call->args[at + 3] : NULL,
                                 write_pending, &pass));
    return sdb__reply_end(call->reply, RESP_ARRAY, pass.count, start);
}

/* ---- claiming ----------------------------------------------------------------------------- */

/* Claims an entry that is idle. One that was deleted is dropped, and listed in service->value. */
static sdb_status claim_entry(struct pending_pass *pass, struct pending_entry *pending)
{
    struct resp_call *call = pass->call;
    struct pending_entry claimed = *pending;
    struct topic_entry entry;
    struct topic_key owner;
    sdb_status status;

    owner.size = 0;
    if (claimed.consumer.data) claimed.consumer = sdb__topic_key_add(&owner, claimed.consumer);
    status = sdb__topic_get_entry(&pass->group->log, claimed.record.offset, &entry);
    if (status == SDB_NOTFOUND) {
        pass->total++;
        TRY(sdb__xgroup_acknowledge(pass->group, &claimed));
        return sdb__buffer_append(call->reply->allocator, &call->service->value, &claimed.id,
                                  sizeof claimed.id);
    }
    TRY(status);
    if (claimed.consumer.data && idle_ms(pass, &claimed) < pass->min_idle_ms) return SDB_OK;
    pass->total++;
    pass->count++;
    TRY(pass->only_ids ? sdb__reply_entry_id(call->reply, entry.id)
                       : sdb__reply_entry(call->reply, &entry));
    claimed.record.delivered_ms = pass->delivered_ms;
    claimed.record.deliveries =
        pass->sets_deliveries ? pass->deliveries : claimed.record.deliveries + !pass->only_ids;
    return sdb__xgroup_assign(pass->group, &claimed, call->args[3]);
}

#define BAD_CLAIM_OPTION(name) "ERR Invalid " name " option argument for XCLAIM"

static sdb_status read_claim_option(struct pending_pass *pass, size_t *at)
{
    struct resp_call *call = pass->call;
    const sdb_slice word = call->args[*at];
    const uint64_t now_ms = call->topics.now_ms;
    const bool has_value = *at + 1 < call->count;
    uint64_t ms;

    if (sdb__resp_is_word(word, "force")) {
        pass->forces = true;
    } else if (sdb__resp_is_word(word, "justid")) {
        pass->only_ids = true;
    } else if (has_value && sdb__resp_is_word(word, "idle")) {
        TRY(sdb__xstream_count_arg(call, ++*at, BAD_CLAIM_OPTION("IDLE"), &ms));
        pass->delivered_ms = ms <= now_ms ? now_ms - ms : now_ms;
    } else if (has_value && sdb__resp_is_word(word, "time")) {
        TRY(sdb__xstream_count_arg(call, ++*at, BAD_CLAIM_OPTION("TIME"), &ms));
        pass->delivered_ms = ms <= now_ms ? ms : now_ms;
    } else if (has_value && sdb__resp_is_word(word, "retrycount")) {
        TRY(sdb__xstream_count_arg(call, ++*at, BAD_CLAIM_OPTION("RETRYCOUNT"), &pass->deliveries));
        pass->sets_deliveries = *(const char *)call->args[*at].data != '-';
    } else if (has_value && sdb__resp_is_word(word, "lastid")) {
        return sdb__xstream_id_arg(call, ++*at, &pass->next_id);
    } else {
        return REFUSE(call, "ERR Unrecognized XCLAIM option '%.*s'", QUOTE(word));
    }
    return SDB_OK;
}

static sdb_status claim_id(struct pending_pass *pass, struct entry_id id)
{
    struct pending_entry pending;
    struct topic_entry entry;

    TRY(sdb__xgroup_get_pending(pass->group, id, &pending));
    if (!pending.consumer.data) {
        const sdb_status status =
            pass->forces ? sdb__xstream_find_entry(&pass->group->log, id, &entry) : SDB_END;

        if (status != SDB_OK) return topic_errors_only(status);
        pending.record.offset = entry.offset;
        pending.record.deliveries = 1;
    }
    return claim_entry(pass, &pending);
}

static sdb_status xclaim(struct resp_call *call)
{
    const size_t start = call->reply->bytes.size;
    struct stream_group group;
    struct pending_pass pass = {call, .group = &group};
    struct entry_id id;
    size_t ids_end = 5;

    TRY(require_group(call, &group));
    TRY(sdb__xstream_count_arg(call, 4, "ERR Invalid min-idle-time argument for XCLAIM",
                               &pass.min_idle_ms));
    pass.delivered_ms = call->topics.now_ms;
    while (ids_end < call->count && sdb__xstream_parse_id(call->args[ids_end], 0, &id)) ids_end++;
    for (size_t i = ids_end; i < call->count; i++) TRY(read_claim_option(&pass, &i));
    if (entry_id_less(group.record.last_id, pass.next_id)) group.record.last_id = pass.next_id;
    call->service->value.size = 0;
    for (size_t i = 5; i < ids_end; i++) {
        TRY(sdb__xstream_id_arg(call, i, &id));
        TRY(claim_id(&pass, id));
    }
    TRY(sdb__xgroup_save(&group));
    return sdb__reply_end(call->reply, RESP_ARRAY, pass.count, start);
}

static sdb_status claim_next(void *context, struct pending_entry *pending)
{
    struct pending_pass *pass = context;

    if (pass->total < pass->limit && pass->visits++ / VISITS_PER_CLAIM < pass->limit)
        return claim_entry(pass, pending);
    pass->next_id = pending->id;
    return SDB_END;
}

static sdb_status xautoclaim(struct resp_call *call)
{
    static const char bad_count[] = "ERR COUNT must be > 0";
    struct resp_reply *reply = call->reply;
    struct buffer *deleted = &call->service->value;
    struct entry_range range = {.last = LAST_ENTRY_ID, .limit = UINT64_MAX};
    struct stream_group group;
    struct pending_pass pass = {call, &group, .limit = DEFAULT_CLAIM_COUNT};
    size_t start = reply->bytes.size, tail;

    TRY(sdb__xstream_count_arg(call, 4, "ERR Invalid min-idle-time argument for XAUTOCLAIM",
                               &pass.min_idle_ms));
    TRY(sdb__xstream_bound_arg(call, 5, false, &range.first));
    for (size_t i = 6; i < call->count; i++) {
        if (sdb__resp_is_word(call->args[i], "justid")) pass.only_ids = true;
        else if (i + 1 < call->count && sdb__resp_is_word(call->args[i], "count"))
            TRY(sdb__xstream_count_arg(call, ++i, bad_count, &pass.limit));
        else return REFUSE(call, RESP_SYNTAX_ERROR);
        if (!pass.limit) return REFUSE(call, bad_count);
    }
    TRY(require_group(call, &group));
    pass.delivered_ms = call->topics.now_ms;
    deleted->size = 0;
    TRY(sdb__xgroup_walk_pending(&group, range, NULL, claim_next, &pass));
    TRY(sdb__xgroup_save(&group));
    tail = reply->bytes.size;
    TRY(sdb__reply_begin(reply, RESP_ARRAY, 3));
    TRY(sdb__reply_entry_id(reply, pass.next_id));
    TRY(sdb__reply_begin(reply, RESP_ARRAY, pass.count));
    TRY(sdb__reply_move_tail(reply, tail, start));
    TRY(sdb__reply_begin(reply, RESP_ARRAY, pass.total - pass.count));
    for (size_t at = 0; at < deleted->size; at += sizeof pass.next_id) {
        memcpy(&pass.next_id, deleted->data + at, sizeof pass.next_id);
        TRY(sdb__reply_entry_id(reply, pass.next_id));
    }
    return SDB_OK;
}

RESP_COMMAND(xack)
RESP_COMMAND(xautoclaim)
RESP_COMMAND(xclaim)
RESP_COMMAND(xpending)

const struct resp_command sdb__resp_pending_commands[] = {
    {"xack", run_xack, -4, RESP_WRITE, 1, 1, 1, 0},
    {"xautoclaim", run_xautoclaim, -6, RESP_WRITE, 1, 1, 1, 0},
    {"xclaim", run_xclaim, -6, RESP_WRITE, 1, 1, 1, 0},
    {"xpending", run_xpending, -3, RESP_READ, 1, 1, 1, 0},
    {0}};
