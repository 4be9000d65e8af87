/* SPDX-License-Identifier: Apache-2.0 */
/* client_shard.c: sdb/shard_client.h, as a call of POST /v1/shards/transaction. */
#include <inttypes.h>
#include <sdb/shard_client.h>

#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/client/failover_client.h"
#include "services/client/client_state.h"
#include "services/cluster/shard/shard_service.h"

static sdb_status write_op(struct text_writer *out, const sdb_shard_op *op)
{
    static const char *const verbs[] = {"get", "put", "delete", "add", "add"};

    if ((unsigned)op->type > SDB_SHARD_IF_ABSENT || !op->keyspace)
        return FAIL(SDB_INVALID, "an operation has an unknown type, or no keyspace");
    sdb__write_format(out, "{\"op\":\"%s\",\"keyspace\":",
                      op->type < SDB_SHARD_IF_EQUAL ? verbs[op->type] : "check");
    write_cstring(out, op->keyspace);
    write_text(out, ",");
    sdb__write_bytes_member(out, "key", op->key);
    if (op->type == SDB_SHARD_PUT || op->type == SDB_SHARD_IF_EQUAL) {
        write_text(out, ",");
        sdb__write_bytes_member(out, "value", op->value);
    }
    if (op->ttl_seconds) sdb__write_format(out, ",\"ttl\":%" PRIu64, op->ttl_seconds);
    if (op->type == SDB_SHARD_ADD || op->type == SDB_SHARD_ADD_AT_LEAST)
        sdb__write_format(out, ",\"by\":%" PRId64, op->by);
    if (op->type == SDB_SHARD_ADD_AT_LEAST) sdb__write_format(out, ",\"min\":%" PRId64, op->min);
    if (op->type >= SDB_SHARD_IF_PRESENT)
        sdb__write_format(out, ",\"exists\":%s",
                          op->type == SDB_SHARD_IF_PRESENT ? "true" : "false");
    write_text(out, "}");
    return SDB_OK;
}

static bool read_result(sdb_client *client, struct json object, sdb_slice *out_result)
{
    struct json_field fields[] = {{.name = "value"}, {.name = "value_base64"}};

    return sdb__fields_find(object, fields, 2) == SDB_OK &&
           ((!fields[0].value.from && !fields[1].value.from) ||
            sdb__shard_field_bytes(fields, &client->row_arena, out_result) == SDB_OK);
}

static sdb_status read_results(sdb_client *client, sdb_slice reply, sdb_shard_op *ops, size_t count)
{
    struct json_steps item = {0};
    struct json object;
    size_t read = 0;

    if (sdb__json_whole(reply.data, reply.size, &object) && *object.from == '{') {
        if (json_member(object, "replayed").from)
            return FAIL(SDB_EXISTS, "the transaction has already committed");
        item.of = json_member(object, "results");
    }
    while (read < count && item.of.from && *item.of.from == '[' && sdb__json_next(&item) &&
           read_result(client, item.value, &ops[read].result))
        read++;
    return read == count ? SDB_OK : FAIL(SDB_PEER, "the reply to a transaction is malformed");
}

sdb_status sdb_shard_transact(sdb_client *client, sdb_shard_op *ops, size_t count,
                              const char *idempotency_key, size_t *out_failed)
{
    struct text_writer body = {.allocator = &sdb__mem_default};
    sdb_status status = SDB_OK;
    sdb_slice reply = {NULL, 0};

    if (!client || !ops) return FAIL(SDB_INVALID, "sdb_shard_transact: an argument is NULL");
    write_text(&body, "{\"ops\":[");
    for (size_t i = 0; status == SDB_OK && i < count; i++) {
        if (i) write_text(&body, ",");
        status = write_op(&body, &ops[i]);
        ops[i].result = reply;
    }
    write_text(&body, "]}");
    if (body.failed) status = SDB_NOMEM;
    client->idempotency_key = idempotency_key;
    if (status == SDB_OK)
        status = sdb_client_call(client, "POST", "/v1/shards/transaction", written_bytes(&body),
                                 &reply);
    client->idempotency_key = NULL;
    writer_done(&body);
    if (status == SDB_CONSTRAINT && out_failed)
        *out_failed = client->error_statement < count ? client->error_statement : count;
    return status == SDB_OK ? read_results(client, reply, ops, count) : status;
}
