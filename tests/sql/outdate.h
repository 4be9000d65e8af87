/* SPDX-License-Identifier: Apache-2.0 */
/* outdate.h: makes stored results look as they do once the semantics version has been raised. */
#ifndef SDB_TESTS_SQL_OUTDATE_H
#define SDB_TESTS_SQL_OUTDATE_H

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/schema_entry.h"

/* In the open transaction, lowers the version of each current entry of the main database. */
static inline sdb_status outdate_entries(sdb_sql *session)
{
    TRY(sdb__session_look(session));
    const struct made_list *list = &session->schema->made[DATABASE_MAIN];

    for (size_t i = 0; i < list->count; i++) {
        struct made made = list->items[i];

        if (made.state == DROPPED || made.semantics != SQL_SEMANTICS_VERSION) continue;
        made.semantics--;
        made.has_old_results = true;
        TRY(sdb__schema_write(session->databases[DATABASE_MAIN].db, sdb_sql_txn(session), &made));
    }
    return SDB_OK;
}

#endif
