/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recover_reload.c: rebuilds a table with an access method from the rows that it still returns.
 *
 * The rows are inserted into a new table with the same definition. The old one takes its keyspace,
 * which keeps views and triggers intact. The old entries stay available under lost+found/.
 */
#include <inttypes.h>
#include <stdio.h>

#include "index/column/column_store.h"
#include "sql-lite-frontend/api/nested.h"
#include "sql-lite-frontend/api/recover_schema.h"

#define STAGING_TABLE "sdb_recovered"
#define STAGED_NODES "(SELECT id FROM " STAGING_TABLE " WHERE kind = 'node')"

struct table_reload {
    struct salvage *s;
    sdb_db *db;
    sdb_sql *sql;
    const struct saved_entry *saved;
    struct entry staging;
    sdb_keyspace *damaged;
    const char *columns;
    int64_t last_rowid; /* of the row groups that have been copied */
};

static bool has_method(const struct table_reload *r, const char *name)
{
    return sdb__name_compare(r->saved->table->spec->name, name) == 0;
}

static sdb_status run_text(struct table_reload *r, struct sql_text *text)
{
    const char *statement;

    TRY(sdb__text_keep(text, &r->s->arena, &statement));
    TRY(sdb__salvage_progress(r->s, 0));
    return sdb_sql_exec(r->sql, statement, NULL, NULL);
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
    const char *head =
        r->saved->table->spec->is_engine ? "CREATE TABLE " : "CREATE VIRTUAL TABLE ";
    struct sql_text text = {.allocator = r->s->options.allocator};

    if (strncmp(r->saved->entry.text, head, strlen(head)) != 0) return SDB_INVALID;
    sdb__text_add(&text, head);
    sdb__text_add(&text, STAGING_TABLE " ");
    sdb__text_add(&text, skip_table_name(r->saved->entry.text + strlen(head)));
    TRY(sdb__text_keep(&text, &r->s->arena, &r->staging.text));
    return sdb_sql_exec(r->sql, r->staging.text, NULL, NULL);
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

static sdb_status stage_rows(struct table_reload *r, const char *where)
{
    const char *const parts[] = {"(", r->columns, ") SELECT ", r->columns, " FROM "};
    struct sql_text text = {.allocator = r->s->options.allocator};

    sdb__text_add(&text, "INSERT INTO " STAGING_TABLE);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) sdb__text_add(&text, parts[i]);
    sdb__text_name(&text, r->saved->entry.name);
    sdb__text_add(&text, where);
    return run_text(r, &text);
}

static sdb_status stage_rows_until(struct table_reload *r, int64_t last)
{
    const int64_t after = r->last_rowid;
    char text[128];
    sdb_status status;

    r->last_rowid = last;
    (void)snprintf(text, sizeof text, " WHERE _rowid_ > %" PRId64 " AND _rowid_ <= %" PRId64, after,
                   last);
    status = stage_rows(r, text);
    if (status != SDB_CORRUPT) return status;
    (void)snprintf(text, sizeof text, "the row group with rowids above %" PRId64 ", up to %" PRId64,
                   after, last);
    return sdb__salvage_report(r->s, (sdb_finding){SDB_FINDING_LOST, text,
                                                   .table = r->saved->entry.name});
}

/* A scan of a column table ends at a missing segment, so each row group is read by itself. */
static sdb_status stage_group(void *context, sdb_slice key, sdb_slice value)
{
    (void)value;
    if (key.size != ROWID_KEY_SIZE || *(const uint8_t *)key.data != KEY_GROUP) return SDB_OK;
    return stage_rows_until(context, (int64_t)key_number(key, 1));
}

static sdb_status stage_document_indexes(struct table_reload *r)
{
    struct sql_text text = {.allocator = r->s->options.allocator};

    sdb__text_add(&text, "INSERT INTO " STAGING_TABLE "(command, doc) "
                         "SELECT 'create_index', definition FROM doc_indexes(");
    sdb__text_quote(&text, r->saved->entry.name, '\'');
    sdb__text_add(&text, ")");
    return run_text(r, &text);
}

static sdb_status fill_staging(struct table_reload *r)
{
    const struct table *table;

    TRY(sdb_sql_exec(r->sql, "SELECT group_concat(printf('\"%w\"', name)) "
                     "FROM pragma_table_info('" STAGING_TABLE "')", keep_columns, r));
    if (has_method(r, "collection")) r->columns = "doc, version, created, updated";
    TRY(sdb__schema_parse(r->sql->schema, NULL));
    table = sdb__schema_table(r->sql->schema, DATABASE_MAIN, STAGING_TABLE);
    if (!r->columns) return SDB_NOMEM;
    r->staging.id = table->id;
    r->staging.keyspace = sdb_keyspace_name(table->keyspace);
    TRY(sdb__recover_scan(r->db, table->keyspace, restore_header, r));
    if (has_method(r, "collection")) TRY(stage_document_indexes(r));
    if (has_method(r, "graph")) {
        TRY(stage_rows(r, " WHERE kind <> 'edge'"));
        return stage_rows(r, " WHERE kind = 'edge' AND +source IN " STAGED_NODES
                             " AND +target IN " STAGED_NODES);
    }
    if (!has_method(r, "column")) return stage_rows(r, "");
    TRY(sdb__recover_scan(r->db, r->damaged, stage_group, r));
    return stage_rows_until(r, COLUMN_ROWID_MAX);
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
    sdb_status status;

    TRY(sdb_keyspace_open(r.db, saved->entry.keyspace, SDB_KEYSPACE_MUST_EXIST, &r.damaged));
    TRY(create_staging(&r));
    status = fill_staging(&r);
    if (status == SDB_OK)
        status = sdb__recover_set_aside(s, r.db, r.damaged, "it holds the old data of a table that "
            "was reloaded from its readable rows");
    if (status == SDB_OK) status = sdb_txn_run(r.db, SDB_TXN_WRITE, take_staged_keyspace, &r, 0);
    if (status == SDB_OK) return sdb_keyspace_drop(r.damaged);
    ASIDE(sdb_sql_exec(sql, "DROP TABLE " STAGING_TABLE, NULL, NULL));
    return status;
}
