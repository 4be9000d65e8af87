/* SPDX-License-Identifier: Apache-2.0 */
/* dump_mode.c: see dump_mode.h. */
#include "sql-lite-frontend/legacy/exec/dump_mode.h"

#include <sdb/hook.h>
#include <stdio.h>

#include "engine/text/warning_list.h"

void sdb__dump_note_foreign_keys(struct sdb_sql *sql)
{
    struct dump_state *dump = &sql->dump;

    if (dump->mode != DUMP_DECLARED)
        *dump = (struct dump_state){.mode = sql->pragmas.references ? DUMP_NONE : DUMP_POSSIBLE};
}

void sdb__dump_note_dialect(struct sdb_sql *sql, bool is_standard)
{
    if (sql->dump.mode == DUMP_NONE || !sql->is_explicit) return;
    /* A dump of a standard database turns foreign keys off only for its own rows. */
    if (is_standard && sql->dump.names_dialect) sql->pragmas.has_set_references = false;
    sql->dump.names_dialect = !is_standard;
}

void sdb__dump_declare(struct sdb_sql *sql, bool is_dump)
{
    sql->dump.mode = is_dump ? DUMP_DECLARED : DUMP_NONE;
}

bool sdb__table_is_new(const struct sdb_sql *sql, const struct table *table)
{
    for (const struct loose *created = sql->loose; created; created = created->next)
        if (created->keyspace == table->keyspace) return true;
    return false;
}

bool sdb__dump_grants(struct sdb_sql *sql, const struct table *table)
{
    if (sql->dump.mode == DUMP_NONE || !sql->is_explicit ||
        (table && !sdb__table_is_new(sql, table)))
        return false;
    sql->dump.lacks_exception = !dump_is_loading(sql);
    return dump_is_loading(sql);
}

void sdb__dump_warn(struct sdb_sql *sql, const char *name, const char *what)
{
    char message[WARNING_BYTES];

    (void)snprintf(message, sizeof message,
                   "\"%.100s\" is loaded as part of a dump, although %.700s", name, what);
    sdb_sql_warn(sql, message);
}
