/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recover_reload.c: rebuilds a table with an access method from the rows that it still returns.
 *
 * The rows are inserted into a new table with the same definition. The old one takes its keyspace,
 * which keeps views and triggers intact. The old entries stay available under lost+found/.
 */
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/api/recover_schema.h"
#include "sql-lite-frontend/method/kind_list.h"
#include "sql-lite-frontend/parse/dialect.h"

sdb_status sdb__reload_run(struct table_reload *r, struct sql_text *text)
{
    const char *statement;

    TRY(sdb__text_keep(text, &r->s->arena, &statement));
    TRY(sdb__salvage_progress(r->s, 0));
    return sdb_sql_exec_sqlite(r->sql, statement, NULL, NULL);
}

/* Returns the text after the name, quoted or not, that starts at `at`. */
static const char *skip_table_name(const char *at)
{
    const int quote = *at == '[' ? ']' : *at;

    if (!quote || !strchr("\"'`]", quote)) return at + strcspn(at, " \t\r\n(/-");
    for (at++; *at; at++)
        if (*at == quote && *++at != quote) break;
    return at;
}

static sdb_status create_staging(struct table_reload *r)
{
    const struct table *table = r->saved->table;
    const char *head = !table->spec->is_engine ? "CREATE VIRTUAL TABLE "
                       : table->is_standard    ? "CREATE TABLE " DIALECT_STANDARD " "
                                               : "CREATE TABLE ";
    struct sql_text text = {.allocator = r->s->options.allocator};

    if (strncmp(r->saved->entry.text, head, strlen(head)) != 0) return SDB_INVALID;
    sdb__text_add(&text, head);
    sdb__text_add(&text, STAGING_TABLE " ");
    sdb__text_add(&text, skip_table_name(r->saved->entry.text + strlen(head)));
    TRY(sdb__text_keep(&text, &r->s->arena, &r->staging.text));
    if (!table->spec->is_engine) return sdb_sql_exec_sqlite(r->sql, r->staging.text, NULL, NULL);
    /* Like a dump, the copy must take a definition that only an earlier release accepted. */
    TRY(sdb_sql_exec_sqlite(r->sql, "PRAGMA loading_dump = ON; BEGIN", NULL, NULL));
    const sdb_status status = sdb_sql_exec_sqlite(r->sql, r->staging.text, NULL, NULL);

    if (status == SDB_OK) return sdb_sql_exec_sqlite(r->sql, "COMMIT", NULL, NULL);
    ASIDE(sdb_sql_exec_sqlite(r->sql, "ROLLBACK", NULL, NULL));
    return status;
}

/* An empty table has only its header, without which the damaged one does not open. */
static sdb_status restore_header(void *context, sdb_slice key, sdb_slice value)
{
    const struct table_reload *r = context;
    size_t size;
    char byte;
    const sdb_status status = sdb_get_copy(r->damaged, key, &byte, sizeof byte, &size);

    if (status == SDB_NOTFOUND) return sdb_put(NULL, r->damaged, key, value);
    return status == SDB_LIMIT ? SDB_OK : status;
}

static int keep_columns(void *context, sdb_stmt *row)
{
    struct table_reload *r = context;
    const sdb_slice list = sdb_stmt_text(row, 0);

    r->columns = sdb__salvage_keep(r->s, list.data, list.size);
    return 0;
}

sdb_status sdb__reload_rows(struct table_reload *r, const char *where)
{
    const char *const parts[] = {"(", r->columns, ") SELECT ", r->columns, " FROM "};
    struct sql_text text = {.allocator = r->s->options.allocator};

    sdb__text_add(&text, "INSERT INTO " STAGING_TABLE);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) sdb__text_add(&text, parts[i]);
    sdb__text_name(&text, r->saved->entry.name);
    sdb__text_add(&text, where);
    return sdb__reload_run(r, &text);
}

static sdb_status fill_staging(struct table_reload *r)
{
    const struct data_kind *kind = sdb__kind_of_table(r->saved->table);
    const struct table *table;

    TRY(sdb_sql_exec_sqlite(r->sql, "SELECT group_concat(printf('\"%w\"', name)) "
                            "FROM pragma_table_info('" STAGING_TABLE "')", keep_columns, r));
    TRY(sdb__schema_parse(r->sql->schema, NULL));
    table = sdb__schema_table(r->sql->schema, DATABASE_MAIN, STAGING_TABLE);
    if (!r->columns) return SDB_NOMEM;
    r->staging.id = table->id;
    r->staging.keyspace = sdb_keyspace_name(table->keyspace);
    TRY(sdb__recover_scan(r->db, table->keyspace, restore_header, r));
    return kind->reload ? kind->reload(r) : sdb__reload_rows(r, "");
}

static sdb_status take_staged_keyspace(sdb_txn *txn, void *context)
{
    const struct table_reload *r = context;
    struct entry table = r->saved->entry;

    table.keyspace = r->staging.keyspace;
    TRY(sdb__schema_put(r->db, txn, &table));
    return sdb__schema_del(r->db, txn, r->staging.id);
}

sdb_status sdb__recover_reload(struct salvage *s, sdb_sql *sql, const struct saved_entry *saved)
{
    struct table_reload r = {.s = s, .db = sql->databases[DATABASE_MAIN].db, .sql = sql,
                             .saved = saved};
    const bool ignored_checks = sql->pragmas.ignores_checks;
    sdb_status status;

    TRY(sdb_keyspace_open(r.db, saved->entry.keyspace, SDB_KEYSPACE_MUST_EXIST, &r.damaged));
    TRY(create_staging(&r));
    /* an old table may hold vectors that a new one would refuse */
    sql->pragmas.ignores_checks = true;
    status = fill_staging(&r);
    sql->pragmas.ignores_checks = ignored_checks;
    if (status == SDB_OK)
        status = sdb__recover_set_aside(s, r.db, r.damaged, "it holds the old data of a table that "
            "was reloaded from its readable rows");
    if (status == SDB_OK) status = sdb_txn_run(r.db, SDB_TXN_WRITE, take_staged_keyspace, &r, 0);
    if (status == SDB_OK) return sdb_keyspace_drop(r.damaged);
    ASIDE(sdb_sql_exec(sql, "DROP TABLE " STAGING_TABLE, NULL, NULL));
    return status;
}
