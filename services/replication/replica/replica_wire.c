/* SPDX-License-Identifier: Apache-2.0 */
/* replica_wire.c: see replica_wire.h. */
#include "services/replication/replica/replica_wire.h"

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/status.h"

/* A request and a reply have the same layout up to HEAD_BYTES. */
enum { MAGIC_BYTES = 5, ID_AT = 8, NUMBERS_AT = 24, HEAD_BYTES = 56, FRAME_BYTES = 28 };

static const char pull_magic[] = "sdbp\1", batch_magic[] = "sdbr\1";

bool sdb__replica_name_is_valid(const char *name)
{
    size_t size = 0;

    while (name[size] && (ascii_is_alnum(name[size]) || strchr("._:@-", name[size]))) size++;
    return size && !name[size] && size <= SDB_REPLICA_NAME_MAX;
}

bool sdb__database_id_is_set(const uint8_t id[DATABASE_ID_BYTES])
{
    return (get_u64(id) | get_u64(id + 8)) != 0;
}

static void put_numbers(uint8_t *to, const uint64_t *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++) put_u64(to + 8 * i, numbers[i]);
}

static uint64_t number_at(const uint8_t *head, size_t index)
{
    return get_u64(head + NUMBERS_AT + 8 * index);
}

static void skip(sdb_slice *rest, size_t size)
{
    *rest = (sdb_slice){(const uint8_t *)rest->data + size, rest->size - size};
}

void sdb__pull_write(struct text_writer *out, const struct pull *pull)
{
    uint8_t head[HEAD_BYTES];

    memcpy(head, pull_magic, MAGIC_BYTES);
    head[MAGIC_BYTES] = (uint8_t)pull->flags;
    put_u16(head + MAGIC_BYTES + 1, (uint16_t)pull->wait_ms);
    memcpy(head + ID_AT, pull->database_id, DATABASE_ID_BYTES);
    put_numbers(head + NUMBERS_AT,
                (const uint64_t[]){pull->term, pull->sequence, pull->checksum, pull->part}, 4);
    sdb__write_bytes(out, head, sizeof head);
    write_text(out, pull->name);
}

sdb_status sdb__pull_read(sdb_slice message, struct pull *out_pull)
{
    const uint8_t *head = message.data;
    const size_t name_size = message.size - HEAD_BYTES;

    if (message.size <= HEAD_BYTES || name_size > SDB_REPLICA_NAME_MAX ||
        memcmp(head, pull_magic, MAGIC_BYTES) != 0)
        return FAIL(SDB_INVALID, "the body is not a replica's request of this version of sdb");
    *out_pull = (struct pull){.flags = head[MAGIC_BYTES],
                              .wait_ms = get_u16(head + MAGIC_BYTES + 1),
                              .term = number_at(head, 0), .sequence = number_at(head, 1),
                              .checksum = number_at(head, 2), .part = number_at(head, 3)};
    memcpy(out_pull->database_id, head + ID_AT, DATABASE_ID_BYTES);
    memcpy(out_pull->name, head + HEAD_BYTES, name_size);
    if (strlen(out_pull->name) != name_size || !sdb__replica_name_is_valid(out_pull->name))
        return FAIL(SDB_INVALID, "the replica's name is invalid");
    return SDB_OK;
}

void sdb__batch_head_write(struct text_writer *out, const struct batch_head *batch)
{
    uint8_t head[HEAD_BYTES] = {0};

    memcpy(head, batch_magic, MAGIC_BYTES);
    head[MAGIC_BYTES] = (uint8_t)batch->flags;
    head[MAGIC_BYTES + 1] = (uint8_t)batch->kind;
    memcpy(head + ID_AT, batch->database_id, DATABASE_ID_BYTES);
    put_numbers(head + NUMBERS_AT,
                (const uint64_t[]){batch->term, batch->sequence, batch->snapshot_id,
                                   batch->snapshot_bytes}, 4);
    sdb__write_bytes(out, head, sizeof head);
}

sdb_status sdb__batch_head_read(sdb_slice *rest, struct batch_head *out_head)
{
    const uint8_t *head = rest->data;

    if (rest->size < HEAD_BYTES || memcmp(head, batch_magic, MAGIC_BYTES) != 0 ||
        head[MAGIC_BYTES + 1] > BATCH_OTHER_DATABASE)
        return FAIL(SDB_PEER, "the reply is not from a primary of this version of sdb");
    *out_head = (struct batch_head){
        .flags = head[MAGIC_BYTES], .kind = (enum batch_kind)head[MAGIC_BYTES + 1],
        .term = number_at(head, 0), .sequence = number_at(head, 1),
        .snapshot_id = number_at(head, 2), .snapshot_bytes = number_at(head, 3)};
    memcpy(out_head->database_id, head + ID_AT, DATABASE_ID_BYTES);
    skip(rest, HEAD_BYTES);
    return SDB_OK;
}

void sdb__entry_frame_write(struct text_writer *out, const struct entry_frame *frame)
{
    uint8_t head[FRAME_BYTES];

    put_numbers(head, (const uint64_t[]){frame->position.term, frame->position.index,
                                         frame->checksum}, 3);
    put_u32(head + 24, (uint32_t)frame->entry.size);
    sdb__write_bytes(out, head, sizeof head);
    sdb__write_bytes(out, frame->entry.data, frame->entry.size);
}

sdb_status sdb__entry_frame_read(sdb_slice *rest, struct entry_frame *out_frame)
{
    const uint8_t *head = rest->data;

    if (rest->size == 0) return SDB_END;
    if (rest->size < FRAME_BYTES || get_u32(head + 24) > rest->size - FRAME_BYTES)
        return FAIL(SDB_PEER, "the primary's reply ends within an entry");
    *out_frame = (struct entry_frame){{get_u64(head), get_u64(head + 8)}, get_u64(head + 16),
                                      {head + FRAME_BYTES, get_u32(head + 24)}};
    skip(rest, FRAME_BYTES + out_frame->entry.size);
    return SDB_OK;
}
