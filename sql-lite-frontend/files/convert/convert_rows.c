/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert_rows.c: inserts the records of a SQLite table.
 *
 * A record has the table's columns in order, with these exceptions:
 *   - VIRTUAL generated columns are absent. STORED ones are present, but sdb computes them again.
 *   - An INTEGER PRIMARY KEY is NULL, because its value is the rowid.
 *   - In a WITHOUT ROWID table the key comes first.
 *   - Columns that were added after the row was written are absent, and have their default.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/files/convert/conversion.h"

enum { COMMIT_BYTES = 8 << 20, ROW_OVERHEAD = 64, POLL_ROWS = 1024 };
enum { FROM_ROWID = -1 };

/* Where a parameter of the INSERT gets its value. */
struct parameter_source {
    int field;             /* of the record, or FROM_ROWID */
    struct value fallback; /* if the record is shorter */
};

struct table_copy {
    struct conversion *c;
    sdb_stmt *insert;
    struct parameter_source *sources;
    unsigned count;
    bool has_rowid;
};

sdb_status sdb__convert_prepare_insert(struct conversion *c, struct sql_text *text, unsigned count,
                                       sdb_stmt **out)
{
    for (unsigned i = 0; i < count; i++) sdb__text_add(text, i ? ",?" : " VALUES(?");
    sdb__text_add(text, ")");
    return sdb__convert_prepare(c, text, out);
}

sdb_status sdb__convert_bind(struct conversion *c, sdb_stmt *insert, unsigned number,
                             struct value value)
{
    if (value_is_bytes(&value)) TRY(run_judge_size(&insert->run, value.size));
    c->pending_bytes += value_is_bytes(&value) ? value.size : sizeof value.i;
    return sdb__stmt_bind(insert, number, value);
}

sdb_status sdb__convert_insert(struct conversion *c, sdb_stmt *insert)
{
    const sdb_status status = sdb_stmt_step(insert);

    if (status != SDB_END) return status;
    if (++c->rows % POLL_ROWS == 0) TRY(sdb__convert_poll(c));
    c->pending_bytes += ROW_OVERHEAD;
    if (c->pending_bytes < COMMIT_BYTES) return SDB_OK;
    c->pending_bytes = 0;
    TRY(sdb__convert_poll(c));
    return sdb_sql_exec(c->sql, "COMMIT; BEGIN", NULL, NULL);
}

/* Sets each column's position in a record; FROM_ROWID if it has none. */
static void find_fields(const struct table *table, int *fields)
{
    int next = 0;

    for (unsigned i = 0; i < table->column_count; i++) fields[i] = FROM_ROWID;
    for (unsigned i = 0; table->without_rowid && i < table->key_count; i++) {
        const struct part *part = &table->key[i];
        bool is_repeated = false;

        /* A column that the key repeats with another collation is stored again. */
        for (unsigned k = 0; k < i; k++) is_repeated |= parts_are_alike(&table->key[k], part);
        if (!is_repeated) fields[part->column] = next++;
    }
    for (unsigned i = 0; i < table->column_count; i++) {
        const struct column *column = &table->columns[i];

        if (fields[i] == FROM_ROWID && (!column->generated || column->stored)) fields[i] = next++;
    }
    if (!table->without_rowid && table->rowid >= 0) fields[table->rowid] = FROM_ROWID;
}

/* A name for the rowid of a table without an INTEGER PRIMARY KEY. NULL if columns hide all. */
static const char *rowid_name(const struct table *table)
{
    static const char *const names[] = {"rowid", "_rowid_", "oid"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (sdb__table_column(table, names[i]) < 0) return names[i];
    return NULL;
}

static void add_parameter(struct table_copy *copy, struct sql_text *text, const char *name,
                          struct parameter_source source)
{
    sdb__text_add(text, copy->count ? "," : "(");
    sdb__text_name(text, name);
    copy->sources[copy->count++] = source;
}

static sdb_status plan_copy(struct table_copy *copy, const struct table *table, struct arena *arena)
{
    const char *rowid = table->without_rowid || table->rowid >= 0 ? NULL : rowid_name(table);
    int *fields = sdb__arena_alloc(arena, (table->column_count + 1) * sizeof *fields);
    struct sql_text text;

    copy->has_rowid = !table->without_rowid;
    copy->sources = sdb__arena_alloc(arena, (table->column_count + 1) * sizeof *copy->sources);
    if (!fields || !copy->sources) return SDB_NOMEM;
    find_fields(table, fields);
    text = convert_insert_into(copy->c, table->name);
    for (unsigned i = 0; i < table->column_count; i++) {
        struct parameter_source source = {fields[i], table->columns[i].missing};

        if (table->columns[i].generated) continue;
        if (text.status == SDB_OK) text.status = sdb__value_keep(arena, &source.fallback);
        add_parameter(copy, &text, table->columns[i].name, source);
    }
    if (rowid) add_parameter(copy, &text, rowid, (struct parameter_source){.field = FROM_ROWID});
    sdb__text_add(&text, ")");
    return sdb__convert_prepare_insert(copy->c, &text, copy->count, &copy->insert);
}

static sdb_status copy_row(void *context, const struct sqlite_row *row)
{
    const struct table_copy *copy = context;

    for (unsigned i = 0; i < copy->count; i++) {
        const struct parameter_source *source = &copy->sources[i];
        const struct value value = source->field == FROM_ROWID ? value_int(row->rowid)
                                   : (unsigned)source->field < row->count
                                       ? row->values[source->field] : source->fallback;

        TRY(sdb__convert_bind(copy->c, copy->insert, i + 1, value));
    }
    return sdb__convert_insert(copy->c, copy->insert);
}

sdb_status sdb__convert_rows(struct conversion *c, const struct source_object *o)
{
    struct arena arena = {.allocator = c->file->allocator};
    struct table_copy copy = {.c = c};
    struct table *table = NULL;
    sdb_status status;

    TRY(sdb__session_look(c->sql));
    TRY(sdb__schema_use(c->sql->schema, DATABASE_MAIN, o->name, &table));
    if (!table || table->is_view || table->spec)
        return sdb__sqlite_damaged(0, "two objects have the same name");
    status = plan_copy(&copy, table, &arena);
    if (status == SDB_OK)
        status = sdb__sqlite_scan(c->file, o->root, copy.has_rowid, copy_row, &copy);
    sdb_stmt_free(copy.insert);
    sdb__arena_done(&arena);
    return status;
}
