/* SPDX-License-Identifier: Apache-2.0 */
/* sharded_names.c: looks up the names of sharded keyspaces, without the catalog. */
#include <stdio.h>

#include "engine/base/status.h"
#include "services/core/sharded.h"

enum { PREFIX_BYTES = sizeof SHARDED_NAME_PREFIX - 1 };

/* Returns NULL if no keyspace was ever sharded. */
static sdb_keyspace *open_names(const sdb_server *server)
{
    sdb_keyspace *names = NULL;

    if (server->sharding)
        ASIDE(sdb_keyspace_open(server->db, SHARDS_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &names));
    return names;
}

sdb_slice sdb__sharded_name_row(const char *name, char out_row[SHARDED_ROW_MAX])
{
    (void)snprintf(out_row, SHARDED_ROW_MAX, SHARDED_NAME_PREFIX "%s", name);
    return (sdb_slice){out_row, strlen(out_row)};
}

/* `status` is that of the read of the name's row. */
static sdb_status refuse_listed_name(sdb_status status, const char *name)
{
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    return FAIL(SDB_INVALID, "the keyspace %s is sharded; use the HTTP routes /v1/kv and "
                "/v1/shards/transaction", name);
}

sdb_status sdb__keyspace_check_local(const sdb_server *server, const char *name)
{
    sdb_keyspace *names = open_names(server);
    char row[SHARDED_ROW_MAX], value[1];
    sdb_status status;
    size_t size;

    if (!names) return SDB_OK;
    status = sdb_get_copy(names, sdb__sharded_name_row(name, row), value, sizeof value, &size);
    return refuse_listed_name(status, name);
}

sdb_status sdb__keyspace_check_local_in(const sdb_server *server, sdb_txn *txn, const char *name)
{
    sdb_keyspace *names = open_names(server);
    char row[SHARDED_ROW_MAX];
    sdb_slice value;

    if (!names) return SDB_OK;
    return refuse_listed_name(sdb_get(txn, names, sdb__sharded_name_row(name, row), &value), name);
}

/* Leaves `out_name` unchanged after the last. */
static sdb_status next_sharded(sdb_txn *txn, sdb_keyspace *names, const char *after,
                               char out_name[SDB_KEYSPACE_NAME_MAX + 1])
{
    char bytes[SHARDED_ROW_MAX];
    sdb_slice lower = sdb__sharded_name_row(after, bytes), row;
    const sdb_range range = {.prefix = {bytes, PREFIX_BYTES}, .lower = &lower};
    sdb_cursor *cursor = NULL;
    sdb_status status;

    lower.size++; /* with its NUL, it is the next possible key */
    TRY(sdb_cursor_open(txn, names, &range, &cursor));
    status = sdb_cursor_next(cursor, &row, NULL);
    if (status == SDB_OK)
        (void)snprintf(out_name, SDB_KEYSPACE_NAME_MAX + 1, "%.*s", (int)row.size - PREFIX_BYTES,
                       (const char *)row.data + PREFIX_BYTES);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status read_next_sharded(const sdb_server *server, const char *after,
                                    char out_name[SDB_KEYSPACE_NAME_MAX + 1])
{
    sdb_keyspace *names = open_names(server);
    sdb_txn *txn = NULL;
    sdb_status status;

    if (!names) return SDB_OK;
    TRY(sdb_txn_begin(server->db, SDB_TXN_READ, &txn));
    status = next_sharded(txn, names, after, out_name);
    sdb_txn_abort(txn);
    return status;
}

sdb_status sdb__has_sharded_keyspace(const sdb_server *server, bool *out_has_one)
{
    char first[SDB_KEYSPACE_NAME_MAX + 1] = "";

    TRY(read_next_sharded(server, "", first));
    *out_has_one = *first;
    return SDB_OK;
}

sdb_status sdb__keyspace_next_with_sharded(const sdb_server *server,
                                           char name[SDB_KEYSPACE_NAME_MAX + 1])
{
    char sharded[SDB_KEYSPACE_NAME_MAX + 1] = "";
    sdb_status status;

    TRY(read_next_sharded(server, name, sharded));
    status = sdb_keyspace_next(server->db, *name ? name : NULL, name);
    if (!*sharded || status < 0 || (status == SDB_OK && strcmp(name, sharded) < 0)) return status;
    memcpy(name, sharded, sizeof sharded);
    return SDB_OK;
}
