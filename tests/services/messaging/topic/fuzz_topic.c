/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_topic.c: the input as stored records, as JSON, and as Redis stream commands. */
#include <stdlib.h>

#include "engine/text/json_scan.h"
#include "services/messaging/topic/http/topic_service.h"
#include "services/protocols/resp/resp_stream.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition) abort();
}

static void try_records(sdb_slice input)
{
    static struct topic_group group = {.log.topic.partitions = 3};
    struct topic_entry entry;

    if (sdb__topic_decode_entry(0, input, &entry) == SDB_OK)
        require(sdb__topic_field(&entry, "key").size < input.size);
    if (sdb__topic_group_decode(&group, input) == SDB_OK)
        require(group.owners[2] <= group.member_count);
}

static void try_scanner(const uint8_t *data, size_t size, bool only_ascii)
{
    for (const uint8_t *end = json_skip_plain(data, data + size, only_ascii); data < end; data++)
        require(*data >= ' ' && *data != '"' && *data != '\\' && (!only_ascii || *data < 0x80));
}

static void try_json(sdb_db *db, sdb_txn *txn, sdb_slice input)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    struct text_writer out = {.allocator = &sdb__mem_default};
    struct message_page page = {&out, .limit = UINT64_MAX};
    sdb_topic_message *messages;
    sdb_topic_options options;
    struct json json;
    size_t count;

    if (sdb__fields_parse(input.data, input.size, &json) != SDB_OK) return;
    (void)sdb__topic_parse_options(json, &options);
    (void)sdb__topic_seek_json(db, txn, "t", "g", json);
    if (sdb__topic_parse_batch(json, &arena, &messages, &count) == SDB_OK &&
        sdb_topic_publish(db, txn, "t", NULL, messages, count) == SDB_OK) {
        write_text(&out, "[");
        require(sdb_topic_read(db, txn, "t", 0, 0, sdb__topic_write_message, &page) == SDB_OK);
        write_text(&out, "]");
        require(sdb__fields_parse(out.buffer.data, out.buffer.size, &json) == SDB_OK);
    }
    writer_done(&out);
    sdb__arena_done(&arena);
}

static void try_commands(struct resp_service *service, sdb_txn *txn, sdb_slice input)
{
    struct resp_call call = {service, &service->stand_in, &service->reply, .txn = txn,
                             .space = "redis"};
    sdb_status status = SDB_OK;

    for (size_t at = 0; status == SDB_OK && at < input.size; at += service->request.size) {
        if (sdb__resp_load_command(&call, input, at) != SDB_OK || *call.command->name != 'x') break;
        sdb__resp_truncate_reply(call.reply, 0);
        status = call.command->run(&call);
        require(status == SDB_LIMIT || (status == SDB_OK && call.reply->bytes.size));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static sdb_server server = {.allocator = &sdb__mem_default};
    static struct resp_service service = {&server, .request.allocator = &sdb__mem_default,
                                          .reply = {&sdb__mem_default, .max_size = 1 << 20}};
    const sdb_slice input = {data, size};
    sdb_txn *txn;

    if (!server.db) {
        require(sdb_open(":memory:", NULL, &server.db) == SDB_OK);
        require(sdb_topic_create(server.db, NULL, "t", NULL) == SDB_OK);
        sdb__resp_index_commands();
    }
    require(sdb_txn_begin(server.db, SDB_TXN_WRITE, &txn) == SDB_OK);
    try_records(input);
    if (size) try_scanner(data, size, size % 2);
    try_json(server.db, txn, input);
    try_commands(&service, txn, input);
    sdb_txn_abort(txn);
    return 0;
}
