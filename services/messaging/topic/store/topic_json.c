/* SPDX-License-Identifier: Apache-2.0 */
/* topic_json.c: reads options, parts of messages and seek targets from JSON. */
#include "services/messaging/topic/store/topic_json.h"

#include "engine/base/status.h"

sdb_status sdb__topic_parse_options(struct json object, sdb_topic_options *out_options)
{
    struct json_field fields[] = {{.name = "partitions"},      {.name = "max_message_bytes"},
                                  {.name = "retention_ms"},    {.name = "retention_messages"},
                                  {.name = "retention_bytes"}, {.name = "compact_after_ms"},
                                  {.name = "tombstone_ms"}};
    uint64_t *const numbers[] = {&out_options->partitions,      &out_options->max_message_bytes,
                                 &out_options->retention_ms,    &out_options->retention_messages,
                                 &out_options->retention_bytes, &out_options->compact_after_ms,
                                 &out_options->tombstone_ms};
    const size_t count = sizeof fields / sizeof *fields;

    *out_options = (sdb_topic_options){.size = sizeof *out_options};
    TRY(sdb__fields_find(object, fields, count));
    for (size_t i = 0; i < count; i++) TRY(sdb__field_number(&fields[i], 0, INT64_MAX, numbers[i]));
    return SDB_OK;
}

sdb_status sdb__topic_parse_bytes(struct json value, struct arena *arena, sdb_slice *out_bytes)
{
    if (!value.from) return SDB_OK;
    *out_bytes = (sdb_slice){value.from, json_size(value)};
    if (*value.from != '"') return SDB_OK;
    if (memchr(value.from, '\\', json_size(value)))
        return sdb__fields_decode_string(value, arena, out_bytes);
    *out_bytes = (sdb_slice){value.from + 1, json_size(value) - 2};
    return SDB_OK;
}

sdb_status sdb__topic_parse_extras(const struct json_field fields[2], struct arena *arena,
                                   sdb_topic_message *message)
{
    struct json_steps members = {.of = fields[1].value}, counter = members;
    sdb_topic_header *header;
    uint64_t partition = 0;

    TRY(sdb__field_number(&fields[0], 0, SDB_TOPIC_PARTITIONS_MAX - 1, &partition));
    message->partition = (unsigned)partition;
    message->has_partition = fields[0].value.from != NULL;
    if (!members.of.from) return SDB_OK;
    if (*members.of.from != '{') return FAIL(SDB_INVALID, "\"headers\" must be an object");
    for (message->header_count = 0; sdb__json_next(&counter);)
        if (++message->header_count > SDB_TOPIC_HEADERS_MAX)
            return FAIL(SDB_LIMIT, "a message may have at most %d headers", SDB_TOPIC_HEADERS_MAX);
    if (!message->header_count) return SDB_OK;
    message->headers = header = sdb__arena_alloc(arena, message->header_count * sizeof *header);
    if (!header) return SDB_NOMEM;
    for (; sdb__json_next(&members); header++) {
        TRY(sdb__topic_parse_bytes(members.key, arena, &header->name));
        TRY(sdb__topic_parse_bytes(members.value, arena, &header->value));
    }
    return SDB_OK;
}

sdb_status sdb__topic_parse_producer(const struct json_field fields[2], struct arena *arena,
                                     sdb_topic_producer *out_producer)
{
    *out_producer = (sdb_topic_producer){NULL, 0};
    if (!fields[0].value.from != !fields[1].value.from)
        return FAIL(SDB_INVALID, "\"producer\" and \"sequence\" must be given together");
    TRY(sdb__field_text(&fields[0], arena, &out_producer->name));
    return sdb__field_number(&fields[1], 0, INT64_MAX, &out_producer->sequence);
}

sdb_status sdb__topic_seek_json(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                                struct json target)
{
    enum { PARTITION, OFFSET, TIME, END, FIELDS };
    struct json_field fields[] = {
        {.name = "partition"}, {.name = "offset"}, {.name = "time_ms"}, {.name = "end"}};
    sdb_topic_options options = {.size = sizeof options};
    uint64_t first = 0, end, offset = UINT64_MAX, time_ms = UINT64_MAX;
    bool is_end = false;

    TRY(sdb__fields_find(target, fields, FIELDS));
    TRY(sdb_topic_get_options(db, txn, topic, &options));
    TRY(sdb__field_number(&fields[PARTITION], 0, options.partitions - 1, &first));
    TRY(sdb__field_number(&fields[OFFSET], 0, INT64_MAX, &offset));
    TRY(sdb__field_number(&fields[TIME], 0, INT64_MAX, &time_ms));
    TRY(sdb__field_flag(&fields[END], &is_end));
    if ((offset != UINT64_MAX) + (time_ms != UINT64_MAX) + is_end != 1)
        return FAIL(SDB_INVALID, "a seek needs exactly one of \"offset\", \"time_ms\" and \"end\"");
    end = fields[PARTITION].value.from ? first + 1 : options.partitions;
    for (unsigned i = (unsigned)first; i < end; i++) {
        if (time_ms != UINT64_MAX) TRY(sdb_topic_offset_at(db, txn, topic, i, time_ms, &offset));
        TRY(sdb_topic_seek(db, txn, topic, group, i, offset));
    }
    return SDB_OK;
}
