/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_resp_commands.c: any commands on keys, scripts included, give exactly one well-formed reply
 * each, and never find the stored data damaged. The input is also parsed as a reply, and given
 * to RESTORE with a valid checksum.
 */
#include <stdlib.h>

#include "services/protocols/resp/resp_store.h"
#include "services/protocols/resp/resp_value.h"
#include "services/protocols/resp/types/rdb.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition) abort();
}

static bool is_one_value(sdb_slice text)
{
    struct resp_value value;

    for (uint64_t missing = 1; missing; missing += value.children - 1)
        if (sdb__resp_take_value(&text, &value) != SDB_OK) return false;
    return !text.size;
}

static void run_in_txn(struct resp_service *service, const sdb_slice *args, size_t count)
{
    const struct resp_command *command = sdb__resp_resolve(args, count);
    sdb_status status = SDB_CONFLICT;

    for (int attempt = 0; attempt < 8 && status == SDB_CONFLICT; attempt++) {
        struct resp_call call = {.service = service, .connection = &service->stand_in,
                                 .reply = &service->reply, .command = command,
                                 .args = args, .count = count, .txn_flags = SDB_TXN_WRITE};

        sdb__resp_truncate_reply(call.reply, 0);
        sdb__resp_use_database(&call, 0);
        require(sdb_txn_begin(service->server->db, SDB_TXN_WRITE, &call.txn) == SDB_OK);
        status = command->run(&call);
        if (status == SDB_OK) status = call.reply->status;
        require(status != SDB_CORRUPT);
        if (status != SDB_OK) sdb_txn_abort(call.txn);
        else require(sdb_txn_commit(call.txn) == SDB_OK);
    }
    require(status != SDB_OK ||
            is_one_value((sdb_slice){service->reply.bytes.data, service->reply.bytes.size}));
}

static void restore_and_dump(struct resp_service *service, const uint8_t *data, size_t size)
{
    const size_t total = size + RDB_FOOTER_SIZE;
    uint8_t *payload = calloc(1, total);

    require(payload);
    if (size) memcpy(payload, data, size);
    if (payload[0] == RDB_VALKEY_EXPIRING_HASH) put_u16(payload + size, VERSION_OF_VALKEY_9);
    put_u64(payload + total - 8, sdb__rdb_checksum((sdb_slice){payload, total - 8}));
    run_in_txn(service, (sdb_slice[]){{"restore", 7}, {"k", 1}, {"0", 1}, {payload, total}}, 4);
    run_in_txn(service, (sdb_slice[]){{"dump", 4}, {"k", 1}}, 2);
    free(payload);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct resp_service service;
    sdb_server server = {.allocator = &sdb__mem_default};
    struct resp_progress progress = {0};

    (void)is_one_value((sdb_slice){data, size});
    /* redis.log would need a running server. */
    if (size && memmem(data, size, "log", 3)) return 0;
    require(sdb_open(":memory:", NULL, &server.db) == SDB_OK);
    service = (struct resp_service){.server = &server, .keyspace = "redis", .max_request = 1 << 16,
                                    .script_timeout_ns = 25 * NET_MS, .script_memory = 1 << 22,
                                    .reply = {.max_size = 1 << 20}};
    sdb__resp_init_scratch(&service);
    restore_and_dump(&service, data, size);
    while (sdb__resp_parse(&service.request, &progress, data, size, size) == SDB_OK) {
        const struct resp_request *request = &service.request;
        const struct resp_command *command =
            request->count ? sdb__resp_resolve(request->args, request->count) : NULL;

        service.reply.is_resp3 = size % 2;
        if (command && command->flags & (RESP_READ | RESP_WRITE) &&
            strncmp(command->name, "config", 6) != 0 && resp_arity_fits(command, request->count))
            run_in_txn(&service, request->args, request->count);
        data += request->size;
        size -= request->size;
    }
    sdb__resp_trim_scratch(&service, 0);
    require(sdb_close(server.db) == SDB_OK);
    return 0;
}
