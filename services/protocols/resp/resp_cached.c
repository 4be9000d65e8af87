/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_cached.c: the only read on the loop, a GET whose answer lies in cached pages.
 *
 * A plain string hides all other types, and a sharded keyspace has no local keys, so a hit is one
 * point read. A miss also needs the lack of a header and of a stream, all as of one commit.
 */
#include "index/kv/core/database.h"
#include "index/kv/read/cached_read.h"
#include "services/protocols/resp/resp_store.h"
#include "services/protocols/resp/resp_stream.h"

static bool is_known_missing(sdb_db *db, const char *name, sdb_slice key)
{
    sdb_keyspace *keyspace = NULL;
    sdb_status status = sdb__keyspace_cached(db, name, &keyspace);
    size_t size;
    char byte;

    if (status == SDB_OK) status = sdb__get_cached(keyspace, key, &byte, sizeof byte, &size);
    return status == SDB_NOTFOUND;
}

static bool lacks_other_types(struct resp_call *call, sdb_slice key)
{
    static const char prefix[] = RESP_PRIVATE_PREFIX;
    sdb_db *db = call->service->server->db;
    char name[sizeof prefix + RESP_SPACE_NAME_MAX];
    struct topic_key stream;
    sdb_slice header;

    memcpy(mempcpy(name, prefix, sizeof prefix - 1), call->space, strlen(call->space) + 1);
    return key.size <= TOPIC_PART_MAX &&
           sdb__resp_private_key(call, RESP_TAG_HEADER, key, RESP_EMPTY, &header) == SDB_OK &&
           is_known_missing(db, name, header) &&
           is_known_missing(db, TOPIC_KEYSPACE, sdb__xstream_name_key(&stream, call, key));
}

sdb_status sdb__resp_get_cached(struct resp_call *call, char value[RESP_CACHED_VALUE_MAX],
                                size_t *out_size)
{
    const sdb_server *server = call->service->server;
    sdb_keyspace **strings = &call->keyspaces[RESP_STRINGS];
    sdb_status status = SDB_OK;
    uint64_t commit;

    if (call->count != 2 || !call->command || strcmp(call->command->name, "get") != 0 ||
        call->args[1].size > SDB_KEY_MAX)
        return SDB_BUSY;
    commit = sdb__snapshot_visible(server->db);
    if (!*strings) status = sdb__keyspace_cached(server->db, call->space, strings);
    if (status == SDB_OK)
        status = sdb__get_cached(*strings, call->args[1], value, RESP_CACHED_VALUE_MAX, out_size);
    if (status == SDB_OK) return SDB_OK;
    if (status != SDB_NOTFOUND || server->sharding || !lacks_other_types(call, call->args[1]))
        return SDB_BUSY;
    return sdb__snapshot_visible(server->db) == commit ? SDB_NOTFOUND : SDB_BUSY;
}
