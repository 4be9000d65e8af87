/* SPDX-License-Identifier: Apache-2.0 */
/* ddl_keyspace.c: names and creates the keyspace of a new table or index. */
#include <stdio.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/ddl/method_ddl.h"
#include "sql-lite-frontend/method/default_option.h"
#include "sql-lite-frontend/method/instance.h"

enum { NAME_MOST = 200 }; /* bytes of an object's name that its keyspace's name repeats */

sdb_status sdb__ddl_named_keyspace(struct sdb_sql *sql, int database, const sdb_txn *txn,
                                   const char *name, const sdb_keyspace_options *options,
                                   sdb_keyspace **out)
{
    sdb_status status;

    if (sdb__keyspace_find_seen(txn, name)) return SDB_EXISTS;
    /* No sync: commits survive in order, so the commit of its entry makes it durable. */
    TRY(sdb__keyspace_make_held(sql->databases[database].db, name, options, SDB_DURABILITY_NONE,
                                out));
    status = sdb__session_loosen(sql, database, *out);
    sdb__keyspace_release(*out);
    TRY(status);
    /* Another one with this name may have come and gone meanwhile. */
    return sdb__keyspace_find_seen(txn, name) == *out ? SDB_OK : SDB_EXISTS;
}

void sdb__ddl_keyspace_name(const char *name, uint32_t id, unsigned serial,
                            char out[SDB_KEYSPACE_NAME_MAX + 1])
{
    char stem[NAME_MOST + 1];
    const bool is_cut = snprintf(stem, sizeof stem, "%s", name) > NAME_MOST;

    for (char *at = stem; *at; at++) /* a keyspace name is whole UTF-8, without control bytes */
        if (*at & 0x80 ? is_cut : *at < ' ' || *at == 0x7f) *at = '_';
    (void)snprintf(out, SDB_KEYSPACE_NAME_MAX + 1, "sql/%s/%u%s%.0u", stem, id, serial ? "." : "",
                   serial);
}

/* A keyspace for entry number `id`; its name says whose it is. */
sdb_status sdb__ddl_keyspace(struct sdb_stmt *stmt, int database, const char *name, uint32_t id,
                             int engine, sdb_keyspace **out)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    char full[SDB_KEYSPACE_NAME_MAX + 1];
    unsigned serial = 0;
    sdb_status status;

    how.engine = (sdb_engine)engine;
    how.compression = sdb__method_compression(stmt->sql, stmt->parse.statement->definition);
    do {
        sdb__ddl_keyspace_name(name, id, serial, full);
        status = sdb__ddl_named_keyspace(stmt->sql, database, stmt->run.txns[database], full, &how,
                                         out);
        /* A name may be created and dropped thousands of times in one transaction. */
        if (serial++ == 2) serial += sdb__keyspaces_mark(stmt->sql->databases[database].db);
    } while (status == SDB_EXISTS);
    return status;
}
