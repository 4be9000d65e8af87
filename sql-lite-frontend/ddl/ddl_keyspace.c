/* SPDX-License-Identifier: Apache-2.0 */
/* ddl_keyspace.c: names and creates the keyspace of a new table or index. */
#include <stdio.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/method/default_option.h"
#include "sql-lite-frontend/method/instance.h"

enum { NAME_MOST = 200 }; /* bytes of an object's name that its keyspace's name repeats */

/*
 * SDB_EXISTS: the name means another one, now or for the snapshot: one that was rolled back or
 * dropped. Such a one may also come and go while this is made.
 */
static sdb_status make_named(struct sdb_stmt *stmt, int database, const char *name,
                             const sdb_keyspace_options *how, sdb_keyspace **out)
{
    const sdb_txn *txn = stmt->run.txns[database];
    sdb_keyspace *seen;
    sdb_status status;

    if (sdb__keyspace_seen_held(txn, name, &seen) == SDB_OK) {
        sdb__keyspace_release(seen);
        return SDB_EXISTS;
    }
    /* No sync: commits survive in order, so the commit of its entry makes it durable. */
    TRY(sdb__keyspace_make_held(stmt->sql->databases[database].db, name, how, SDB_DURABILITY_NONE,
                                out));
    status = sdb__session_loosen(stmt->sql, database, *out);
    sdb__keyspace_release(*out);
    TRY(status);
    TRY(sdb__keyspace_seen_held(txn, name, &seen));
    sdb__keyspace_release(seen);
    return seen == *out ? SDB_OK : SDB_EXISTS;
}

/* A keyspace for entry number `id`; its name says whose it is. */
sdb_status sdb__ddl_keyspace(struct sdb_stmt *stmt, int database, const char *name, uint32_t id,
                             int engine, sdb_keyspace **out)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    char full[SDB_KEYSPACE_NAME_MAX + 1], stem[NAME_MOST + 1];
    const bool is_cut = snprintf(stem, sizeof stem, "%s", name) > NAME_MOST;
    unsigned serial = 0;
    sdb_status status;

    for (char *at = stem; *at; at++) /* a keyspace name is whole UTF-8, without control bytes */
        if (*at & 0x80 ? is_cut : *at < ' ' || *at == 0x7f) *at = '_';
    how.engine = (sdb_engine)engine;
    how.compression = sdb__method_compression(stmt->sql, stmt->parse.statement->definition);
    do {
        (void)snprintf(full, sizeof full, "sql/%s/%u%s%.0u", stem, id, serial ? "." : "", serial);
        status = make_named(stmt, database, full, &how, out);
        /* A name may be created and dropped thousands of times in one transaction. */
        if (serial++ == 2) serial += sdb__keyspaces_mark(stmt->sql->databases[database].db);
    } while (status == SDB_EXISTS);
    return status;
}
