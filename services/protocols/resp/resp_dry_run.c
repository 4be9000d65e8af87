/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_dry_run.c: dry runs (engine/pager/held_reads.h) of reads that have to stay on the loop.
 *
 * The worker gets copies of all that it needs, because the connection may close meanwhile.
 */
#include "services/protocols/resp/resp_slow_read.h"

struct dry_commands {
    struct resp_service *scratch;
    char space[RESP_SPACE_NAME_MAX + 1];
    size_t watches_size, commands_size;
    uint8_t bytes[]; /* the watches, then the commands */
};

static sdb_status run_only_reads(struct resp_call *call, sdb_slice commands)
{
    for (size_t at = 0; at < commands.size;) {
        TRY(sdb__resp_load_command(call, commands, at));
        at += call->service->request.size;
        if (call->command->flags & RESP_READ) TRY(call->command->run(call));
    }
    return SDB_OK;
}

static void run_dry_commands(void *context)
{
    const struct dry_commands *dry = context;
    struct resp_call call = {.service = dry->scratch, .connection = &dry->scratch->stand_in,
                             .reply = &dry->scratch->reply, .txn_flags = SDB_TXN_READ};

    sdb__resp_use_space(&call, dry->space);
    if (sdb__resp_check_watches(&call, (sdb_slice){dry->bytes, dry->watches_size}) == SDB_OK)
        (void)run_only_reads(&call,
                             (sdb_slice){dry->bytes + dry->watches_size, dry->commands_size});
    sdb_txn_abort(call.txn);
}

/* Unlike sdb__resp_rejoin, it passes nothing to the service, which may have closed. */
static void free_dry_commands(void *context)
{
    struct dry_commands *dry = context;
    const sdb_allocator *allocator = dry->scratch->server->allocator;

    sdb__resp_trim_scratch(dry->scratch, 0);
    sdb__mem_free(allocator, dry->scratch);
    sdb__mem_free(allocator, dry);
}

void sdb__resp_offer_dry_run(const struct resp_connection *connection, sdb_slice watches,
                             sdb_slice commands)
{
    struct resp_service *service = connection->service;
    const char *space = connection->space ? connection->space : service->keyspace;
    struct dry_commands *dry;

    if (!sdb__dry_run_is_due()) return;
    dry = sdb__mem_alloc(service->server->allocator, sizeof *dry + watches.size + commands.size);
    if (!dry) return;
    *dry = (struct dry_commands){sdb__resp_detach(service), "", watches.size, commands.size};
    if (!dry->scratch) {
        sdb__mem_free(service->server->allocator, dry);
        return;
    }
    dry->scratch->stand_in.credential = connection->credential;
    memcpy(dry->space, space, strnlen(space, RESP_SPACE_NAME_MAX));
    if (watches.size) memcpy(dry->bytes, watches.data, watches.size);
    if (commands.size) memcpy(dry->bytes + watches.size, commands.data, commands.size);
    sdb__dry_run_offer((struct dry_run){run_dry_commands, free_dry_commands, dry});
}
