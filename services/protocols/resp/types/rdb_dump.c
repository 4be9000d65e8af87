/* SPDX-License-Identifier: Apache-2.0 */
/* rdb_dump.c: DUMP, which serializes a key in the oldest RDB version that holds all of it. */
#include "services/protocols/resp/resp_field_expiry.h"
#include "services/protocols/resp/resp_stream.h"
#include "services/protocols/resp/types/rdb.h"

enum { VERSION_OF_REDIS_5 = 9, VERSION_OF_REDIS_7_0 = 10, VERSION_OF_REDIS_7_4 = 12 };
enum { NODE_ENTRIES = 100, NODE_BYTES = 4096 };

struct dump {
    struct resp_call *call;
    struct resp_entry entry;
    enum rdb_type type;
    struct buffer bytes;
    sdb_status status; /* the first failure; later writes are ignored */
};

static void emit_bytes(struct dump *dump, const void *data, size_t size)
{
    const struct resp_reply *reply = dump->call->reply;

    if (dump->status != SDB_OK || !size) return;
    if (size > reply->max_size - dump->bytes.size)
        dump->status =
            FAIL(SDB_LIMIT, "the dump is larger than resp.max_reply (%zu bytes)", reply->max_size);
    else if (sdb__buffer_append(reply->allocator, &dump->bytes, data, size) != SDB_OK)
        dump->status = FAIL(SDB_NOMEM, "out of memory for a dump");
}

static void emit_fixed(struct dump *dump, uint64_t number, size_t size)
{
    uint8_t bytes[8];

    put_u64(bytes, number);
    emit_bytes(dump, bytes, size);
}

static void emit_length(struct dump *dump, uint64_t length)
{
    const size_t size = length > UINT32_MAX ? 8 : 4;

    if (length < 0x40) {
        emit_fixed(dump, length, 1);
        return;
    }
    emit_fixed(dump, size == 8 ? RDB_LENGTH_64 : RDB_LENGTH_32, 1);
    emit_fixed(dump, __builtin_bswap64(length) >> (64 - 8 * size), size);
}

static void emit_string(struct dump *dump, sdb_slice text)
{
    emit_length(dump, text.size);
    emit_bytes(dump, text.data, text.size);
}

/* ---- streams ------------------------------------------------------------------------------ */

/* A list whose length is filled in at its end. */
struct dump_list {
    struct dump *dump;
    struct stream_group *group;
    size_t start;
    uint32_t length;
};

static struct dump_list begin_dump_list(struct dump *dump, struct stream_group *group)
{
    emit_length(dump, UINT32_MAX);
    return (struct dump_list){dump, group, dump->bytes.size, 0};
}

static sdb_status end_dump_list(const struct dump_list *list)
{
    TRY(list->dump->status);
    put_u32(list->dump->bytes.data + list->start - 4, __builtin_bswap32(list->length));
    return SDB_OK;
}

static void emit_id(struct dump *dump, struct entry_id id)
{
    emit_length(dump, id.ms);
    emit_length(dump, id.sequence);
}

static void emit_raw_id(struct dump *dump, struct entry_id id)
{
    emit_fixed(dump, __builtin_bswap64(id.ms), 8);
    emit_fixed(dump, __builtin_bswap64(id.sequence), 8);
}

static void pack_number(struct dump *dump, uint64_t number)
{
    const bool is_small = number < 0x80;

    if (!is_small) emit_fixed(dump, LISTPACK_INT_64, 1);
    emit_fixed(dump, number, is_small ? 1 : 8);
    emit_fixed(dump, is_small ? 1 : 9, 1);
}

static void pack_text(struct dump *dump, sdb_slice text)
{
    const size_t head = text.size < 0x40 ? 1 : 5, size = head + text.size;
    const unsigned trailer = listpack_trailer_size(size);

    emit_fixed(dump, head == 1 ? 0x80 | text.size : LISTPACK_STRING_32 | text.size << 8, head);
    emit_bytes(dump, text.data, text.size);
    for (unsigned i = 0; i < trailer; i++)
        emit_fixed(dump, (size >> 7 * (trailer - 1 - i) & 0x7f) | (i ? 0x80 : 0), 1);
}

/* A node is an id and a listpack of entries, whose ids are relative to it. */
struct dump_nodes {
    struct dump_list nodes, pack;
    struct entry_id base;
    uint8_t entries; /* in the open node */
};

static sdb_status end_dump_node(struct dump_nodes *nodes)
{
    struct dump *dump = nodes->nodes.dump;
    struct dump_list *pack = &nodes->pack;

    emit_fixed(dump, PACK_END, 1);
    pack->length = (uint32_t)(dump->bytes.size - pack->start);
    TRY(end_dump_list(pack));
    put_u32(dump->bytes.data + pack->start, pack->length);
    dump->bytes.data[pack->start + LISTPACK_HEAD] = nodes->entries;
    nodes->entries = 0;
    nodes->nodes.length++;
    return SDB_OK;
}

static sdb_status dump_stream_entry(void *context, const struct topic_entry *entry)
{
    struct dump_nodes *nodes = context;
    struct dump *dump = nodes->nodes.dump;
    sdb_slice rest = entry->fields, text;

    if (!nodes->entries++) {
        nodes->base = entry->id;
        emit_length(dump, RDB_ID_SIZE);
        emit_raw_id(dump, entry->id);
        nodes->pack = begin_dump_list(dump, NULL);
        emit_fixed(dump, UINT64_MAX, LISTPACK_HEAD); /* its element count stays "unknown" */
        /* The entries, the deleted ones, the shared field names, and their terminator. */
        for (int i = 0; i < 4; i++) pack_number(dump, 0);
    }
    pack_number(dump, 0); /* flags */
    pack_number(dump, entry->id.ms - nodes->base.ms);
    pack_number(dump, entry->id.sequence - nodes->base.sequence);
    pack_number(dump, entry->field_count);
    while (topic_next_text(&rest, &text)) pack_text(dump, text);
    pack_number(dump, 4 + 2 * entry->field_count);
    if (nodes->entries < NODE_ENTRIES && dump->bytes.size - nodes->pack.start < NODE_BYTES)
        return dump->status;
    return end_dump_node(nodes);
}

static sdb_status dump_pending_id(void *context, struct pending_entry *pending)
{
    struct dump_list *list = context;

    list->length++;
    emit_raw_id(list->dump, pending->id);
    return list->dump->status;
}

static sdb_status dump_delivery(void *context, struct pending_entry *pending)
{
    struct dump_list *list = context;

    TRY(dump_pending_id(list, pending));
    emit_fixed(list->dump, pending->record.delivered_ms, 8);
    emit_length(list->dump, pending->record.deliveries);
    return SDB_OK;
}

static sdb_status dump_pending(struct dump *dump, struct stream_group *group,
                               const sdb_slice *consumer)
{
    const struct entry_range all = {{0, 0}, LAST_ENTRY_ID, UINT64_MAX, false};
    struct dump_list list = begin_dump_list(dump, group);

    TRY(sdb__xgroup_walk_pending(group, all, consumer, consumer ? dump_pending_id : dump_delivery,
                                 &list));
    return end_dump_list(&list);
}

static sdb_status dump_consumer(void *context, sdb_slice name, sdb_slice value)
{
    struct dump_list *list = context;
    struct stream_consumer_record consumer;

    TRY(sdb__topic_decode(&value, &consumer, sizeof consumer));
    list->length++;
    emit_string(list->dump, name);
    emit_fixed(list->dump, consumer.seen_ms, 8);
    return dump_pending(list->dump, list->group, &name);
}

static sdb_status dump_group(void *context, sdb_slice name, sdb_slice value)
{
    struct dump_list *groups = context, consumers;
    struct dump *dump = groups->dump;
    struct stream_group group;
    struct topic_key key;
    uint64_t entries_read;
    int64_t lag;

    (void)value;
    groups->length++;
    TRY(sdb__xgroup_open(dump->call, dump->entry.key, name, &group));
    TRY(sdb__xgroup_progress(&group, &entries_read, &lag));
    emit_string(dump, name);
    emit_id(dump, group.record.last_id);
    emit_length(dump, entries_read ? entries_read : UINT64_MAX); /* Redis then computes it */
    TRY(dump_pending(dump, &group, NULL));
    consumers = begin_dump_list(dump, &group);
    TRY(sdb__topic_scan(group.log.store, sdb__xgroup_key(&key, &group, TOPIC_REDIS_CONSUMERS),
                        RESP_EMPTY, dump_consumer, &consumers));
    return end_dump_list(&consumers);
}

static sdb_status dump_stream(struct dump *dump)
{
    struct dump_nodes nodes = {.nodes = begin_dump_list(dump, NULL)};
    struct topic_entry first;
    struct dump_list groups;
    struct topic_log log;
    struct topic_key key;
    uint64_t added;

    TRY(sdb__resp_require_stream(dump->call, dump->entry.key, false));
    TRY(sdb__xstream_open(dump->call, dump->entry.key, &log));
    TRY(sdb__topic_walk(&log, 0, false, dump_stream_entry, &nodes));
    if (nodes.entries) TRY(end_dump_node(&nodes));
    TRY(end_dump_list(&nodes.nodes));
    TRY(topic_errors_only(sdb__topic_peek(&log, 0, false, &first)));
    TRY(sdb__xstream_get_added(&log, &added));
    emit_length(dump, log.head.messages);
    emit_id(dump, log.head.last_id);
    emit_id(dump, first.id);
    emit_id(dump, log.head.max_deleted_id);
    emit_length(dump, added);
    groups = begin_dump_list(dump, NULL);
    TRY(sdb__topic_scan(log.store, sdb__topic_log_key(&key, &log, TOPIC_REDIS_GROUPS), RESP_EMPTY,
                        dump_group, &groups));
    return end_dump_list(&groups);
}

/* ---- the other types ---------------------------------------------------------------------- */

static sdb_status dump_member(struct resp_call *call, sdb_slice name, sdb_slice value,
                              void *context)
{
    struct dump *dump = context;
    const struct resp_entry *entry = &dump->entry;
    uint64_t expiry_ms, bits;
    double score;

    TRY(sdb__field_get_expiry(call, entry, name, &expiry_ms));
    if (dump->type == RDB_EXPIRING_HASH)
        emit_length(dump, expiry_ms ? expiry_ms - entry->first_field_ms + 1 : 0);
    if (entry->type != RESP_LIST) emit_string(dump, name);
    if (entry->type == RESP_LIST || entry->type == RESP_HASH) emit_string(dump, value);
    if (dump->type == RDB_VALKEY_EXPIRING_HASH)
        emit_fixed(dump, expiry_ms ? expiry_ms : VALKEY_NO_EXPIRY, 8);
    if (entry->type != RESP_SORTED_SET) return dump->status;
    if (value.size != RESP_SCORE_SIZE) return FAIL(SDB_CORRUPT, "a stored score is damaged");
    score = resp_get_score(value.data);
    memcpy(&bits, &score, sizeof bits);
    emit_fixed(dump, bits, sizeof bits);
    return dump->status;
}

/* Redis and Valkey each refuse the other's form of a hash with expiring fields. */
static enum rdb_type choose_type(const struct dump *dump)
{
    static const uint8_t types[RESP_TYPE_COUNT] = {
        [RESP_STRING] = RDB_STRING, [RESP_HASH] = RDB_HASH, [RESP_STREAM] = RDB_STREAM_2,
        [RESP_LIST] = RDB_LIST, [RESP_UNSORTED_SET] = RDB_SET, [RESP_SORTED_SET] = RDB_ZSET};

    if (!dump->entry.expiring_fields) return (enum rdb_type)types[dump->entry.type];
    return dump->call->service->dumps_for_valkey ? RDB_VALKEY_EXPIRING_HASH : RDB_EXPIRING_HASH;
}

static sdb_status dump_value(struct dump *dump)
{
    const struct resp_walk walk = {.needs_values = true, .visit = dump_member, .context = dump};
    const struct resp_entry *entry = &dump->entry;
    uint64_t count;
    sdb_slice text;

    emit_fixed(dump, dump->type, 1);
    if (entry->type == RESP_STREAM) return dump_stream(dump);
    if (entry->type == RESP_STRING) {
        TRY(sdb__string_read(dump->call, entry, 0, entry->count, &text));
        emit_string(dump, text);
        return dump->status;
    }
    if (dump->type == RDB_EXPIRING_HASH) emit_fixed(dump, entry->first_field_ms, 8);
    TRY(sdb__field_count_live(dump->call, entry, &count));
    emit_length(dump, count);
    return sdb__resp_walk_names(dump->call, entry, &walk);
}

static sdb_status reply_payload(struct dump *dump)
{
    unsigned version = VERSION_OF_REDIS_5;

    dump->type = choose_type(dump);
    if (dump->type == RDB_STREAM_2) version = VERSION_OF_REDIS_7_0;
    if (dump->type == RDB_EXPIRING_HASH) version = VERSION_OF_REDIS_7_4;
    if (dump->type == RDB_VALKEY_EXPIRING_HASH) version = VERSION_OF_VALKEY_9;
    TRY(dump_value(dump));
    emit_fixed(dump, version, 2);
    emit_fixed(dump, sdb__rdb_checksum(resp_bytes_of(&dump->bytes)), 8);
    TRY(dump->status);
    return sdb__reply_bulk(dump->call->reply, resp_bytes_of(&dump->bytes));
}

sdb_status sdb__resp_dump(struct resp_call *call)
{
    struct dump dump = {.call = call};
    sdb_status status;

    TRY(sdb__resp_find(call, call->args[1], &dump.entry));
    if (dump.entry.type == RESP_NONE) return sdb__reply_null(call->reply);
    status = reply_payload(&dump);
    sdb__buffer_done(call->reply->allocator, &dump.bytes);
    return status == RESP_REFUSED ? call->reply->status : status;
}
