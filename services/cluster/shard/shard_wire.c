/* SPDX-License-Identifier: Apache-2.0 */
/* shard_wire.c: encodes and decodes operations and messages. */
#include "services/cluster/shard/shard_wire.h"

#include "engine/base/status.h"

enum { PROTOCOL_VERSION = 1, MAX_BOUND = SHARD_MAX_KEY + 64, MAX_ERROR = 511 };

uint64_t sdb__shard_read_number(struct field_reader *in, uint64_t max)
{
    const uint8_t *at = in->rest.data;
    uint64_t number = 0;
    const size_t size = in->rest.size ? sdb__varint_get(at, at + in->rest.size, &number) : 0;

    if (!size || number > max) in->failed = true;
    if (in->failed) return 0;
    in->rest = (sdb_slice){at + size, in->rest.size - size};
    return number;
}

sdb_slice sdb__shard_read_bytes(struct field_reader *in, size_t max)
{
    const size_t size = (size_t)sdb__shard_read_number(in, max);
    const uint8_t *at = in->rest.data;

    if (size > in->rest.size) in->failed = true;
    if (in->failed) return (sdb_slice){"", 0};
    in->rest = (sdb_slice){at + size, in->rest.size - size};
    return (sdb_slice){at, size};
}

void sdb__shard_write_number(struct text_writer *out, uint64_t number)
{
    uint8_t bytes[VARINT_MAX];

    sdb__write_bytes(out, bytes, sdb__varint_put(bytes, number));
}

void sdb__shard_write_bytes(struct text_writer *out, sdb_slice bytes)
{
    sdb__shard_write_number(out, bytes.size);
    sdb__write_bytes(out, bytes.data, bytes.size);
}

void sdb__shard_write_op(struct text_writer *out, const struct shard_op *op)
{
    sdb__shard_write_number(out, op->type);
    sdb__shard_write_number(out, op->keyspace);
    sdb__shard_write_bytes(out, op->key);
    sdb__shard_write_bytes(out, op->value);
    sdb__shard_write_number(out, (uint64_t)op->number);
    if (op->type == SHARD_ADD) sdb__shard_write_number(out, (uint64_t)op->min);
}

bool sdb__shard_read_op(struct field_reader *in, struct shard_op *out_op)
{
    if (!in->rest.size) return false;
    out_op->type = (enum shard_op_type)sdb__shard_read_number(in, SHARD_IF_NO_RECEIPT);
    out_op->keyspace = (uint32_t)sdb__shard_read_number(in, UINT32_MAX);
    out_op->key = sdb__shard_read_bytes(in, SHARD_MAX_KEY);
    out_op->value = sdb__shard_read_bytes(in, SHARD_MAX_VALUE);
    out_op->number = (int64_t)sdb__shard_read_number(in, UINT64_MAX);
    out_op->min = out_op->type == SHARD_ADD ? (int64_t)sdb__shard_read_number(in, UINT64_MAX) : 0;
    if (out_op->type >= SHARD_PUT_RECEIPT && out_op->value.size != RECEIPT_BYTES) in->failed = true;
    return !in->failed;
}

void sdb__shard_write_message(struct text_writer *out, const struct shard_message *message)
{
    const uint64_t numbers[] = {
        PROTOCOL_VERSION, message->type,    (uint64_t)(SDB_EXISTS - message->status),
        message->flags,   message->group,   message->keyspace,
        message->epoch,   message->node,    message->version,
        message->number,  message->txn.time, message->txn.random};
    uint8_t call[sizeof message->call];

    put_u64(call, message->call); /* of fixed size, so that a repeated call can replace it */
    sdb__write_bytes(out, call, sizeof call);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        sdb__shard_write_number(out, numbers[i]);
    sdb__shard_write_bytes(out, message->groups);
    sdb__shard_write_bytes(out, message->lower);
    sdb__shard_write_bytes(out, message->upper);
    sdb__shard_write_bytes(out, message->ops);
}

static void read_fields(struct field_reader *in, struct shard_message *out)
{
    if (sdb__shard_read_number(in, PROTOCOL_VERSION) != PROTOCOL_VERSION) in->failed = true;
    out->type = (enum shard_message_type)sdb__shard_read_number(in, SHARD_LOG);
    out->status =
        (sdb_status)(SDB_EXISTS - (int)sdb__shard_read_number(in, SDB_EXISTS - SDB_IN_DOUBT));
    out->flags = (unsigned)sdb__shard_read_number(in, UINT8_MAX);
    out->group = (uint32_t)sdb__shard_read_number(in, SDB_SHARD_MAX_GROUPS);
    out->keyspace = (uint32_t)sdb__shard_read_number(in, UINT32_MAX);
    out->epoch = sdb__shard_read_number(in, UINT64_MAX);
    out->node = sdb__shard_read_number(in, UINT64_MAX);
    out->version = sdb__shard_read_number(in, UINT64_MAX);
    out->number = sdb__shard_read_number(in, UINT64_MAX);
    out->txn.time = sdb__shard_read_number(in, INT64_MAX);
    out->txn.random = sdb__shard_read_number(in, UINT64_MAX);
    out->groups = sdb__shard_read_bytes(in, SDB_SHARD_MAX_GROUPS);
    out->lower = sdb__shard_read_bytes(in, MAX_BOUND);
    out->upper = sdb__shard_read_bytes(in, MAX_BOUND);
    out->ops = sdb__shard_read_bytes(in, SHARD_MAX_MESSAGE);
}

sdb_status sdb__shard_read_message(sdb_slice bytes, struct shard_message *out_message)
{
    struct field_reader in = {.failed = true}, ops;
    const size_t fixed = sizeof out_message->call;
    struct shard_op op;

    if (bytes.size > fixed) {
        out_message->call = get_u64(bytes.data);
        in = (struct field_reader){.rest = {(const char *)bytes.data + fixed, bytes.size - fixed}};
    }
    read_fields(&in, out_message);
    ops = (struct field_reader){.rest = out_message->ops};
    while (sdb__shard_read_op(&ops, &op)) continue;
    if ((out_message->type == SHARD_PREPARE || out_message->type == SHARD_DECIDE) &&
        out_message->groups.size < 2)
        in.failed = true;
    if (!in.failed && !in.rest.size && !ops.failed) return SDB_OK;
    return FAIL(SDB_CORRUPT, "a shard message is malformed, or of another protocol version");
}

sdb_status sdb__shard_reply_status(const struct shard_message *reply)
{
    char text[MAX_ERROR]; /* the reply may borrow the thread's message */
    const size_t size = reply->lower.size < sizeof text ? reply->lower.size : sizeof text;

    if (reply->status == SDB_OK) return SDB_OK;
    memcpy(text, reply->lower.data, size);
    return FAIL(reply->status, "%.*s", (int)size, text);
}

struct shard_message sdb__shard_failure(sdb_status status)
{
    const char *text = status == SDB_NOMEM ? "out of memory" : sdb_errmsg();

    return (struct shard_message){.status = status, .lower = {text, strlen(text)}};
}
