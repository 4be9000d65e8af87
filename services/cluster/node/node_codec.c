/* SPDX-License-Identifier: Apache-2.0 */
/* node_codec.c: encodes and decodes member tables, log metadata and messages. */
#include "services/cluster/node/node_codec.h"

#include "engine/base/bytes.h"
#include "engine/base/status.h"

enum { PROTOCOL_VERSION = 1 };
enum { TABLE_HEADER_BYTES = 9, RECORD_BYTES = 28, METADATA_BYTES = 17 };
enum { MESSAGE_HEADER_BYTES = 6, MESSAGE_FIELD_BYTES = 17 };
enum { FLAG_IPV6 = 1, FLAG_PERMANENT_LEARNER = 2 };

/* Consumes `size` bytes and returns them, or returns NULL if there are fewer. */
static const uint8_t *take(sdb_slice *bytes, size_t size)
{
    const uint8_t *start = bytes->data;

    if (bytes->size < size) return NULL;
    *bytes = (sdb_slice){start + size, bytes->size - size};
    return start;
}

/* ---- Member tables ---- */

size_t sdb__member_table_find(const struct member_table *table, uint64_t id)
{
    size_t i = 0;

    while (i < table->count && table->records[i].peer.id != id) i++;
    return i;
}

sdb_status sdb__member_table_encode(const sdb_allocator *allocator,
                                    const struct member_table *table, struct buffer *out)
{
    uint8_t bytes[RECORD_BYTES];

    put_u64(bytes, table->index);
    bytes[8] = (uint8_t)table->count;
    TRY(sdb__buffer_append(allocator, out, bytes, TABLE_HEADER_BYTES));
    for (size_t i = 0; i < table->count; i++) {
        const struct member_record *record = &table->records[i];

        put_u64(bytes, record->peer.id);
        memcpy(bytes + 8, record->peer.address.ip, sizeof record->peer.address.ip);
        put_u16(bytes + 24, record->peer.address.port);
        bytes[26] = (uint8_t)((record->peer.address.is_v6 ? FLAG_IPV6 : 0) |
                              (record->is_permanent_learner ? FLAG_PERMANENT_LEARNER : 0));
        bytes[27] = (uint8_t)strlen(record->client_address);
        TRY(sdb__buffer_append(allocator, out, bytes, RECORD_BYTES));
        TRY(sdb__buffer_append(allocator, out, record->client_address, bytes[27]));
    }
    return SDB_OK;
}

static bool decode_record(sdb_slice *bytes, struct member_record *out)
{
    const uint8_t *fixed = take(bytes, RECORD_BYTES);
    const uint8_t *text = fixed ? take(bytes, fixed[27]) : NULL;

    if (!text || fixed[26] > (FLAG_IPV6 | FLAG_PERMANENT_LEARNER) || memchr(text, 0, fixed[27]))
        return false;
    *out = (struct member_record){.peer.id = get_u64(fixed),
                                  .is_permanent_learner = fixed[26] & FLAG_PERMANENT_LEARNER};
    memcpy(out->peer.address.ip, fixed + 8, sizeof out->peer.address.ip);
    out->peer.address.port = get_u16(fixed + 24);
    out->peer.address.is_v6 = fixed[26] & FLAG_IPV6;
    memcpy(out->client_address, text, fixed[27]);
    return out->peer.id != 0;
}

static bool decode_table(sdb_slice *bytes, struct member_table *out)
{
    const uint8_t *header = take(bytes, TABLE_HEADER_BYTES);

    if (!header || header[8] > NODE_MAX_MEMBERS) return false;
    out->index = get_u64(header);
    for (out->count = 0; out->count < header[8]; out->count++) {
        struct member_record *record = &out->records[out->count];

        if (!decode_record(bytes, record) ||
            sdb__member_table_find(out, record->peer.id) < out->count)
            return false;
    }
    return true;
}

sdb_status sdb__membership_decode(const sdb_raft_entry *entry, sdb_raft_config *out_config,
                                  struct member_table *out_table)
{
    sdb_slice context;

    TRY(sdb_raft_config_decode(entry->data, out_config, &context));
    if (!decode_table(&context, out_table) || context.size)
        return FAIL(SDB_CORRUPT, "the member table of a Raft entry is malformed");
    out_table->index = entry->index;
    return SDB_OK;
}

/* ---- The metadata of the log ---- */

sdb_status sdb__node_metadata_encode(const sdb_allocator *allocator,
                                     const struct node_metadata *metadata, struct buffer *out)
{
    uint8_t bytes[SDB_RAFT_MAX_CONFIG_BYTES];

    put_u64(bytes, metadata->id);
    put_u64(bytes + 8, metadata->cluster_id);
    bytes[16] = metadata->is_removed;
    TRY(sdb__buffer_append(allocator, out, bytes, METADATA_BYTES));
    TRY(sdb__member_table_encode(allocator, &metadata->table, out));
    if (!metadata->config.count) return SDB_OK;
    return sdb__buffer_append(allocator, out, bytes,
                              sdb_raft_config_encode(&metadata->config, bytes));
}

sdb_status sdb__node_metadata_decode(sdb_slice bytes, struct node_metadata *out_metadata)
{
    const uint8_t *fixed = take(&bytes, METADATA_BYTES);

    if (!fixed || !get_u64(fixed) || !get_u64(fixed + 8) || fixed[16] > 1 ||
        !decode_table(&bytes, &out_metadata->table))
        return FAIL(SDB_CORRUPT, "the membership in the Raft manifest is malformed");
    out_metadata->id = get_u64(fixed);
    out_metadata->cluster_id = get_u64(fixed + 8);
    out_metadata->is_removed = fixed[16];
    out_metadata->config = (sdb_raft_config){0};
    return bytes.size ? sdb_raft_config_decode(bytes, &out_metadata->config, NULL) : SDB_OK;
}

/* ---- Messages ---- */

bool sdb__level_list_decode(sdb_slice bytes, struct level_list *out_list)
{
    const uint8_t *count = take(&bytes, 1);

    if (!count || *count > NODE_MAX_MEMBERS) return false;
    *out_list = (struct level_list){*count, take(&bytes, (size_t)*count * LEVEL_ITEM_BYTES), ""};
    if (!out_list->items || bytes.size > LEVELS_NAME_MAX) return false;
    for (size_t i = 0; i < bytes.size; i++) {
        const char letter = ((const char *)bytes.data)[i];

        if (letter < ' ' || letter > '~') return false;
        out_list->replica[i] = letter;
    }
    return true;
}

static bool has_table(enum node_message_type type)
{
    return type == MESSAGE_JOIN || type == MESSAGE_JOIN_REPLY || type == MESSAGE_ANNOUNCE ||
           type == MESSAGE_SNAPSHOT_OFFER || type == MESSAGE_DUPLICATE;
}

sdb_status sdb__node_message_encode(const sdb_allocator *allocator,
                                    const struct node_message *message, struct buffer *out)
{
    uint8_t bytes[MESSAGE_HEADER_BYTES + MESSAGE_FIELD_BYTES];

    bytes[0] = PROTOCOL_VERSION;
    bytes[1] = (uint8_t)message->type;
    put_u32(bytes + 2, message->group);
    bytes[6] = message->code;
    put_u64(bytes + 7, message->id);
    put_u64(bytes + 15, message->offset);
    TRY(sdb__buffer_append(allocator, out, bytes,
                           message->type == MESSAGE_RAFT ? MESSAGE_HEADER_BYTES : sizeof bytes));
    if (!has_table(message->type)) return SDB_OK;
    return sdb__member_table_encode(allocator, message->table, out);
}

static bool is_well_formed(const struct node_message *message, const struct member_table *table)
{
    switch (message->type) {
    case MESSAGE_JOIN:
    case MESSAGE_ANNOUNCE:
    case MESSAGE_DUPLICATE:
        return message->code <= ANNOUNCE_HINT && table->count == 1 && !message->data.size;
    case MESSAGE_JOIN_REPLY:
        return message->code <= JOIN_TOO_OLD && message->id && !message->data.size &&
               (message->code != JOIN_REDIRECT || table->count == 1);
    case MESSAGE_PROGRESS:
        return message->data.size % PROGRESS_ITEM_BYTES == 0 &&
               message->data.size / PROGRESS_ITEM_BYTES <= NODE_MAX_MEMBERS;
    case MESSAGE_FEATURES:
        return message->id <= UINT8_MAX && message->offset <= message->id &&
               (!message->data.size ||
                sdb__level_list_decode(message->data, &(struct level_list){0}));
    case MESSAGE_SNAPSHOT_OFFER:
    case MESSAGE_SNAPSHOT_CHUNK:
        return message->id && message->data.size;
    case MESSAGE_SNAPSHOT_REPLY:
        return message->code <= SNAPSHOT_FAILED && !message->data.size;
    default:
        return !message->data.size;
    }
}

static sdb_status malformed_message(void)
{
    return FAIL(SDB_CORRUPT, "a message from another member is malformed");
}

sdb_status sdb__node_message_decode(sdb_slice bytes, struct member_table *table_room,
                                    struct node_message *out_message)
{
    const uint8_t *header = take(&bytes, MESSAGE_HEADER_BYTES), *fields;

    if (!header) return malformed_message();
    if (header[0] != PROTOCOL_VERSION)
        return FAIL(SDB_INVALID, "another member uses cluster protocol %d, but this one uses %d",
                    header[0], PROTOCOL_VERSION);
    if (header[1] < MESSAGE_RAFT || header[1] >= MESSAGE_TYPE_END) return malformed_message();
    *out_message = (struct node_message){.type = (enum node_message_type)header[1],
                                         .group = get_u32(header + 2), .data = bytes};
    if (header[1] == MESSAGE_RAFT) return SDB_OK;
    fields = take(&bytes, MESSAGE_FIELD_BYTES);
    if (!fields) return malformed_message();
    out_message->code = fields[0];
    out_message->id = get_u64(fields + 1);
    out_message->offset = get_u64(fields + 9);
    if (has_table(out_message->type)) {
        if (!decode_table(&bytes, table_room)) return malformed_message();
        out_message->table = table_room;
    }
    out_message->data = bytes;
    return is_well_formed(out_message, table_room) ? SDB_OK : malformed_message();
}
