/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_sharding.c: keeps a keyspace that has Redis keys from being sharded.
 *
 * Only plain strings create the keyspace itself, so the sharding looks for the other types here.
 * A command that creates such a key first looks it up in the private keyspace, and reads the name's
 * row among the sharded ones as it opens that. Both run in the writer's serializable transactions,
 * so the later one either sees the earlier one or conflicts with it.
 */
#include "services/protocols/resp/resp_sharding.h"

#include "services/core/sharded.h"
#include "services/protocols/resp/resp_store.h"

/* A walk also visits expired keys, and topics that are not Redis keys. */
static sdb_status refuse_live_key(struct resp_call *call, sdb_slice key, sdb_slice value,
                                  void *context)
{
    struct resp_entry entry;

    (void)value, (void)context;
    TRY(sdb__resp_find(call, key, &entry));
    if (entry.type == RESP_NONE) return SDB_OK;
    return FAIL(SDB_EXISTS, "the keyspace %s has Redis keys, and only a new one can be sharded",
                call->space);
}

static sdb_status check_no_keys(void *service, sdb_txn *txn, const char *name)
{
    const struct resp_walk walk = {.visit = refuse_live_key};
    struct resp_service *context;
    struct resp_call call;
    sdb_status status;

    if (strlen(name) > RESP_SPACE_NAME_MAX) return SDB_OK;
    context = sdb__resp_new_context(service);
    if (!context) return FAIL(SDB_NOMEM, "out of memory for a search of Redis keys");
    call = sdb__resp_begin_call(context, txn);
    call.txn_flags = SDB_TXN_READ;
    memcpy(call.space, name, strlen(name) + 1);
    status = sdb__resp_walk_keys(&call, RESP_HASH, &walk); /* all types that have a header */
    if (status == SDB_OK) status = sdb__resp_walk_keys(&call, RESP_STREAM, &walk);
    sdb__resp_free_context(context);
    return status;
}

void sdb__resp_set_sharding_check(struct resp_service *service)
{
    const struct sharding_hooks *sharding = service->server->sharding;

    if (sharding)
        sharding->set_check(sharding->context, (struct sharding_check){check_no_keys, service});
}
