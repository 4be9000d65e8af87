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
    if (!dump_is_loading(sql)) return;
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

bool sdb__dump_has_table(const struct sdb_sql *sql, const struct table *table)
{
    return dump_is_loading(sql) && sdb__table_is_new(sql, table);
}

void sdb__dump_warn(struct sdb_sql *sql, const char *name, const char *what)
{
    static const char advice[] = "; if this is no dump, run PRAGMA loading_dump = OFF after "
                                 "PRAGMA foreign_keys = OFF to get an error instead";
    char message[WARNING_BYTES];

    (void)snprintf(message, sizeof message,
                   "\"%.100s\" is loaded as part of a dump, although %.700s%s", name, what,
                   sql->dump.mode == DUMP_POSSIBLE ? advice : "");
    sdb_sql_warn(sql, message);
}
