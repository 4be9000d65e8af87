/* SPDX-License-Identifier: Apache-2.0 */
/*
 * redefine.c: UPDATE and DELETE of sqlite_schema, which PRAGMA writable_schema allows.
 *
 * Idea: sqlite_schema is no table here, so nothing is written to it. A query says which entries are
 *   meant, and what their texts are to be. Each text is then judged as CREATE would judge it, and
 *   held against the one before; an entry that is deleted is dropped with its keyspace.
 * Invariants: I1 the schema can be read afterwards. I2 rows and index entries mean what they did:
 *   columns, keys and what is computed stay, and rows that only have a DEFAULT because they are
 *   older than their column are given it before it changes. I3 all rows, also those of others,
 *   keep a NOT NULL or CHECK that is new: plans rely on that.
 *   ALTER COLUMN ... TO may also change an affinity, and then rewrites the rows and indexes.
 * Costs: I2 and I3 read the table, if a DEFAULT is another one or a rule is new.
 * Source: sqlite.org/lang_altertable.html, on other kinds of changes. There nothing is judged.
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/exec/blob_value.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/schema/vector_column.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/ddl/alter_constraint.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/ddl/rename.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/resolve/resolve.h"

/* ---- planning ----------------------------------------------------------------------------- */

bool sdb__redefine_is_asked(const struct sdb_stmt *stmt)
{
    const struct statement *s = stmt->parse.statement;

    return stmt->sql->pragmas.bears_mistakes && session_has(stmt->sql, SDB_FEATURE_SCHEMA_WRITES) &&
           (s->kind == STATEMENT_UPDATE || s->kind == STATEMENT_DELETE) &&
           sdb__catalog_of(sdb__schema_database(stmt->sql->schema, s->change->table->schema),
                           s->change->table->name) != DATABASE_ANY;
}

static int database_of(const struct sdb_stmt *stmt)
{
    const struct source *target = stmt->parse.statement->change->table;

    return sdb__catalog_of(sdb__schema_database(stmt->sql->schema, target->schema), target->name);
}

static void judge_change(struct parse *p, const struct change *change)
{
    for (const struct item *i = change->columns.first; i; i = i->next)
        if (sdb__name_compare(i->name, "sql") != 0 || i->next)
            sdb__parse_fail(p, SDB_INVALID, i->at, "only the sql column of %s can be updated; use "
                            "ALTER TABLE to rename an object", change->table->name);
    if (change->from.count || change->returning.count || change->conflict)
        sdb__parse_fail(p, SDB_INVALID, change->table->at,
                        "OR, FROM and RETURNING are not supported when modifying %s",
                        change->table->name);
}

/* SELECT text, number FROM sqlite_schema WHERE …; of a DELETE the number alone. */
struct op *sdb__redefine_plan(struct sdb_stmt *stmt, struct resolver *r)
{
    const struct change *change = stmt->parse.statement->change;
    struct select *core = sdb__parse_alloc(r->p, sizeof *core);
    struct names *names = sdb__parse_alloc(r->p, sizeof *names);
    struct expr *number = sdb__parse_alloc(r->p, sizeof *number);
    struct source *source = change->table;

    judge_change(r->p, change);
    if (r->p->status != SDB_OK) return NULL;
    if (!source->schema) source->schema = r->schema->names[database_of(stmt)]; /* no name of WITH */
    *core = (struct select){.from = {source, source, 1}, .where = change->where, .is_part = true,
                            .order = change->order, .limit = change->limit,
                            .offset = change->offset};
    if (change->columns.first)
        core->result = sdb__parse_add(r->p, core->result, change->columns.first->expr,
                                      (struct token){0});
    names->with = change->with;
    if (r->p->status == SDB_OK) sdb__resolve_select(r, core, NULL, names);
    if (core->aggregates || core->windowed)
        sdb__parse_fail(r->p, SDB_INVALID, source->at,
                        "misuse of aggregate or window function in SET");
    if (r->p->status != SDB_OK) return NULL;
    *number = (struct expr){.kind = EXPR_COLUMN, .source = source->number, .name = "",
                            .column = (int)source->column_count - 1};
    source->columns[number->column].used = true;
    core->result = sdb__parse_add(r->p, core->result, number, (struct token){0});
    if (r->p->status != SDB_OK) return NULL;
    stmt->planner.next_source = r->next_source + 1;
    return sdb__plan_select(&stmt->planner, core, NULL, r->next_source);
}

/* ---- entries ------------------------------------------------------------------------------ */

/* An entry, and what it was made into. */
struct defined {
    struct entry entry;
    enum statement_kind kind; /* that creates it */
    const struct table *table;
    sdb_keyspace *keyspace;
};

static struct defined defined(enum statement_kind kind, uint32_t id, const char *name,
                              const struct table *table, sdb_keyspace *keyspace, const char *text)
{
    static const char *const kinds[] = {"table", "index", "view", "trigger"};

    return (struct defined){{id, kinds[kind - STATEMENT_CREATE_TABLE], name, table->name,
                             keyspace ? sdb_keyspace_name(keyspace) : NULL, text, false},
                            kind, table, keyspace};
}

static sdb_status find_entry(const struct schema *schema, int database, int64_t id,
                             struct defined *out)
{
    out->table = NULL;
    for (const struct table *t = schema->tables; t && !out->table; t = t->next) {
        if (t->database == database && t->id == id)
            *out = defined(t->is_view ? STATEMENT_CREATE_VIEW : STATEMENT_CREATE_TABLE, t->id,
                           t->name, t, t->keyspace, t->text);
        for (const struct index *i = t->database == database ? t->indexes : NULL; i; i = i->next)
            if (i->id == id)
                *out = defined(STATEMENT_CREATE_INDEX, i->id, i->name, t, i->keyspace, i->text);
        for (const struct trigger *i = t->triggers; i; i = i->next)
            if (i->database == database && i->id == id)
                *out = defined(STATEMENT_CREATE_TRIGGER, i->id, i->name, t, NULL, i->text);
    }
    return out->table ? SDB_OK : FAIL(SDB_INVALID,
                                      "an SQL function dropped the object that was being modified");
}

static sdb_status put(struct sdb_stmt *stmt, int database, const struct entry *entry)
{
    return sdb__schema_put(stmt->sql->databases[database].db, stmt->run.txns[database], entry);
}

/* ---- what a table has to keep ------------------------------------------------------------- */

/* A table as its text alone has it. */
struct shape {
    struct parse parse;
    struct table *table;
    bool converts_rows; /* stored values will be converted to its affinities */
};

static sdb_status read_shape(struct sdb_stmt *stmt, const char *text, struct shape *out)
{
    size_t size;

    TRY(sdb__parse_statement(&stmt->arena, text, strlen(text), &out->parse, &size));
    return sdb__table_define(&out->parse, out->parse.statement->definition, &out->table);
}

/* Behind the AS of a column that is computed. */
static const char *formula_of(const struct shape *s, unsigned column)
{
    const struct column_definition *d = s->parse.statement->definition->columns;
    const char *at = NULL;

    while (column--) d = d->next;
    for (const struct constraint *c = d->constraints.first; c; c = c->next)
        if (c->kind == CONSTRAINT_GENERATED) at = s->parse.text + c->at + strlen("AS");
    return at;
}

/* Word for word, up to the bracket that ends it. */
static bool is_computed_alike(const struct shape *old, const struct shape *new, unsigned column)
{
    const char *a = formula_of(old, column), *b = formula_of(new, column);
    int depth = 0;

    if (!a || !b) return a == b;
    do {
        struct token x = sdb__next_word_in(&a, old->parse.end, old->parse.is_standard);
        struct token y = sdb__next_word_in(&b, new->parse.end, new->parse.is_standard);

        if (!x.size || x.size != y.size || memcmp(x.text, y.text, x.size) != 0) return false;
        depth += (*x.text == '(') - (*x.text == ')');
    } while (depth);
    return true;
}

static int stored_type_of(const struct column *column)
{
    return column->strict.type == STRICT_JSON ? STRICT_TEXT : column->strict.type;
}

/* What a column would no longer have in common with its values; NULL: nothing. */
static const char *column_differs(const struct shape *old, const struct shape *new, unsigned number)
{
    const struct column *a = &old->table->columns[number], *b = &new->table->columns[number];

    if (sdb__name_compare(a->name, b->name) != 0) return "name or position";
    if ((a->affinity != b->affinity && (!new->converts_rows || a->is_key)) ||
        stored_type_of(a) != stored_type_of(b) || a->strict.nested != b->strict.nested ||
        a->strict.precision != b->strict.precision || a->strict.places != b->strict.places)
        return "type";
    if (sdb__name_compare(column_collation(a), column_collation(b)) != 0) return "collation";
    return is_computed_alike(old, new, number) ? NULL : "generating expression";
}

static bool is_same_key(const struct index *a, const struct index *b)
{
    if (!a || !b) return a == b;
    for (unsigned i = 0; i < a->count && i < b->count; i++)
        if (!parts_are_alike(&a->parts[i], &b->parts[i]) ||
            a->parts[i].descending != b->parts[i].descending)
            return false;
    return a->count == b->count && a->origin == b->origin;
}

/* In the same order, too: their indexes go by numbers. */
static bool has_same_keys(struct table *old, struct table *new)
{
    const struct index old_key = table_key(old), new_key = table_key(new);
    const struct index *a = old->indexes, *b = new->indexes;

    for (; a && is_same_key(a, b); b = b->next) a = a->next;
    return !a && !b && old->rowid == new->rowid && is_same_key(&old_key, &new_key) &&
           old->key_number == new->key_number && is_same_key(old->twin, new->twin) &&
           old->twin_place == new->twin_place;
}

#define COPY_IT "create a new table and copy the rows"

static sdb_status judge_shape(struct sdb_sql *sql, const struct shape *old, const struct shape *new)
{
    struct table *a = old->table, *b = new->table;

    if (a->column_count != b->column_count)
        return FAIL(SDB_INVALID, "the stored rows have %u columns, not %u; use ALTER TABLE to add "
                    "or drop columns", a->column_count, b->column_count);
    if (a->is_typed != b->is_typed) return FAIL(SDB_INVALID, "TYPED cannot be changed; " COPY_IT);
    if ((a->policy == POLICY_KEEP) != (b->policy == POLICY_KEEP))
        return FAIL(SDB_INVALID, "UNCHECKED cannot be changed; " COPY_IT);
    if (a->without_rowid != b->without_rowid || a->strict != b->strict || a->engine != b->engine)
        return FAIL(SDB_INVALID, "WITHOUT ROWID, STRICT and ENGINE cannot be changed; "
                    COPY_IT);
    for (unsigned i = 0; i < a->column_count; i++) {
        const char *what = column_differs(old, new, i);

        if (what)
            return FAIL(SDB_INVALID, "column \"%s\" cannot change its %s; " COPY_IT,
                        a->columns[i].name, what);
        TRY(sdb__ddl_judge_column(sql, &b->columns[i]));
    }
    if (has_same_keys(a, b)) return SDB_OK;
    return FAIL(SDB_INVALID,
                "PRIMARY KEY and UNIQUE constraints cannot be changed or reordered; " COPY_IT);
}

/* ---- rows that are there ------------------------------------------------------------------ */

/* How many columns a row needs, so as to take none from a DEFAULT that changes. */
static unsigned columns_needed(const struct table *old, const struct table *new)
{
    unsigned count = old->column_count;

    for (; count; count--) {
        const struct value *a = &old->columns[count - 1].missing;
        const struct value *b = &new->columns[count - 1].missing;

        if (a->type != b->type || sdb__value_compare(a, b, ORDERED_BYTES) != 0) break;
    }
    return count;
}

/* OK: there is a row with fewer. END: there is none. */
static sdb_status find_short_row(struct sdb_stmt *stmt, const struct table *table, unsigned needed)
{
    sdb_slice key, record;
    sdb_cursor *cursor;
    sdb_status status;

    if (!needed) return SDB_END;
    TRY(sdb_cursor_open(stmt->run.txns[table->database], table->keyspace, NULL, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, &record)) == SDB_OK) {
        const uint8_t *at = record.data;
        uint64_t count;

        if (!record.size || !sdb__varint_get(at, at + record.size, &count) || count < needed) break;
    }
    sdb_cursor_close(cursor);
    return status;
}

/* I2. No CHECK is asked: it may be one that is about to go. */
static sdb_status keep_standards(struct sdb_stmt *stmt, const struct table *table,
                                 const struct table *new)
{
    const bool ignores = stmt->sql->pragmas.ignores_checks;
    sdb_status status = find_short_row(stmt, table, columns_needed(table, new));

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    stmt->sql->pragmas.ignores_checks = true;
    status = sdb__ddl_pass_apart(&stmt->run, stmt->sql->schema, STATEMENT_WIDEN, table);
    stmt->sql->pragmas.ignores_checks = ignores;
    return status;
}

/* I3, of a column or else of a CHECK. */
sdb_status sdb__redefine_validate_rows(struct sdb_stmt *stmt, const struct table *table,
                                       const char *column, const struct check *check)
{
    struct sql_text t = {.allocator = stmt->run.allocator};
    sdb_status status;

    sdb__text_add(&t, dialect_comment(table->is_standard));
    sdb__text_add(&t, "SELECT 1 FROM ");
    sdb__text_table(&t, table);
    sdb__text_add(&t, " WHERE NOT (");
    if (column) sdb__text_name(&t, column);
    sdb__text_add(&t, column ? " IS NOT NULL" : check->text);
    sdb__text_add(&t, "\n)");
    status = sdb__nested_run(stmt->sql, &t);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (column)
        return FAIL(SDB_CONSTRAINT, "NOT NULL constraint failed: %s.%s", table->name, column);
    return FAIL(SDB_CONSTRAINT, "CHECK constraint failed: %s",
                check->name ? check->name : check->text);
}

static sdb_status judge_checks(struct sdb_stmt *stmt, const struct table *table,
                               const struct table *new)
{
    for (const struct check *c = new->checks; c && !stmt->sql->pragmas.ignores_checks;
         c = c->next) {
        const struct check *was = table->checks;

        while (was && strcmp(was->text, c->text) != 0) was = was->next;
        if (!was) TRY(sdb__redefine_validate_rows(stmt, table, NULL, c));
    }
    return SDB_OK;
}

static bool has_same_affinities(const struct table *a, const struct table *b)
{
    for (unsigned i = 0; i < a->column_count && i < b->column_count; i++)
        if (a->columns[i].affinity != b->columns[i].affinity) return false;
    return true;
}

static bool is_parent_or_child(const struct schema *schema, const struct table *table)
{
    for (const struct table *t = schema->tables; t; t = t->next)
        for (const struct reference *f = t->references; f; f = f->next)
            if (t->database == table->database && sdb__name_compare(f->parent, table->name) == 0)
                return true;
    return table->references != NULL;
}

/* Rewrites the rows under the definition that has replaced `old`, and rebuilds the indexes. */
static sdb_status convert_stored_rows(struct sdb_stmt *stmt, const struct table *old)
{
    struct sdb_sql *sql = stmt->sql;
    const struct table *table;
    struct schema *schema;
    sdb_status status;

    TRY(sdb__session_schema(sql, stmt->run.txns));
    schema = sql->schema;
    TRY(sdb__schema_parse(schema, NULL));
    table = sdb__schema_table(schema, old->database, old->name);
    if (sql->pragmas.references && is_parent_or_child(schema, table))
        return FAIL(SDB_INVALID, "changing a column's type could break a foreign key from or to "
                    "%s; turn foreign keys off, and run PRAGMA foreign_key_check afterwards",
                    table->name);
    schema->uses++; /* each rebuilt index reloads the schema */
    status = sdb__ddl_pass_apart(&stmt->run, schema, STATEMENT_WIDEN, table);
    for (const struct index *i = table->indexes; i && status == SDB_OK; i = i->next)
        status = sdb__ddl_reindex(sql, i);
    sdb__schema_free(schema, sql->allocator);
    return status;
}

/* ---- UPDATE ------------------------------------------------------------------------------- */

static sdb_status set_table(struct sdb_stmt *stmt, const struct table *table,
                            const struct entry *entry)
{
    const int database = table->database;
    struct shape old, new;
    bool retypes_vectors;

    if (strncmp(table->name, "sqlite_", 7) == 0)
        return FAIL(SDB_INVALID, "it is a system table");
    TRY(read_shape(stmt, table->text, &old));
    TRY(read_shape(stmt, entry->text, &new));
    new.converts_rows = !sdb__redefine_is_asked(stmt) && !has_same_affinities(old.table, new.table);
    TRY(judge_shape(stmt->sql, &old, &new));
    TRY(sdb__vector_columns_compare(table, new.table, &retypes_vectors));
    if (retypes_vectors && !sdb__redefine_is_asked(stmt)) new.converts_rows = true;
    TRY(sdb__ddl_claim(stmt, table));
    for (unsigned i = 0; i < table->column_count; i++) /* while no plan relies on it */
        if (new.table->columns[i].not_null && !table->columns[i].not_null)
            TRY(sdb__redefine_validate_rows(stmt, table, table->columns[i].name, NULL));
    TRY(keep_standards(stmt, table, new.table));
    if (table->autoincrement && !new.table->autoincrement)
        TRY(sdb__ddl_forget(stmt->sql, database, "sqlite_sequence", "name", table->name));
    if (new.table->autoincrement) TRY(sdb__ddl_sequences(stmt, database));
    TRY(put(stmt, database, entry));
    if (new.converts_rows) TRY(convert_stored_rows(stmt, table));
    if (!new.table->checks) return SDB_OK;
    TRY(sdb__ddl_judge_rules(stmt, database, table->name));
    return judge_checks(stmt, table, new.table);
}

/* Is it one statement, which defines what the entry is? */
static sdb_status read_text(struct sdb_stmt *stmt, const struct defined *d, const struct value *v,
                            struct parse *p)
{
    const char *text, *end;
    const struct statement *s;
    size_t size;

    if (v->type != VALUE_TEXT || !v->size || memchr(v->data, 0, v->size))
        return FAIL(SDB_INVALID, "the definition must be non-empty text");
    text = sdb__string_keep(&stmt->arena, v->data, v->size);
    if (!text) return SDB_NOMEM;
    end = text + v->size;
    TRY(sdb__parse_within(&stmt->arena, text, v->size, stmt->run.limits[SDB_LIMIT_SQL_BYTES], false,
                          p, &size));
    sdb__limits_hold(p, stmt->run.limits);
    TRY(p->status);
    s = p->statement;
    text += size;
    if (s->kind != d->kind || s->explain || s->analyze || next_word(&text, end).size ||
        p->params || (s->kind == STATEMENT_CREATE_TABLE && s->definition->select))
        return FAIL(SDB_INVALID, "the definition must be one CREATE statement for the same type of "
                    "object, without parameters");
    if (s->definition->schema || s->definition->temporary ||
        strcmp(s->definition->name, d->entry.name) != 0)
        return FAIL(SDB_INVALID,
                    "the definition must keep the name, without TEMP or a schema prefix");
    return SDB_OK;
}

static sdb_status set_text(struct sdb_stmt *stmt, int database, const struct defined *d,
                           const struct value *text)
{
    const struct value before = d->entry.text ? value_text(d->entry.text, strlen(d->entry.text))
                                              : value_null();
    struct entry entry = d->entry;
    struct definition *new;
    struct parse p;

    if (sdb__value_compare(text, &before, ORDERED_BYTES) == 0) return SDB_OK;
    if (d->kind == STATEMENT_CREATE_INDEX)
        return FAIL(SDB_INVALID,
                    "an index definition cannot be edited; drop the index and recreate it");
    TRY(read_text(stmt, d, text, &p));
    new = p.statement->definition;
    if (d->kind == STATEMENT_CREATE_TABLE && (new->method || d->table->spec))
        return FAIL(SDB_INVALID, "%s cannot be edited; " COPY_IT,
                    (new->method ? new->method : d->table->spec)->is_engine
                        ? "a table with this ENGINE" : "a virtual table");
    if (d->kind == STATEMENT_CREATE_VIEW && (new->materialization || d->table->materialization))
        return FAIL(SDB_INVALID, "a materialized view cannot be edited; drop it and recreate it");
    new->database = database;
    TRY(sdb__ddl_text(&p, &entry.text));
    if (d->kind == STATEMENT_CREATE_TABLE) return set_table(stmt, d->table, &entry);
    if (d->kind == STATEMENT_CREATE_VIEW)
        TRY(sdb__ddl_judge_view(stmt->sql->schema, &p));
    else if (sdb__schema_fires(stmt->sql->schema, d->table->database, new) == d->table)
        TRY(sdb__ddl_judge_time(new, d->table));
    else
        return FAIL(SDB_INVALID, "the trigger must stay on \"%s\"", d->table->name);
    TRY(sdb__ddl_qualify_target(stmt, database, d->table->database, &entry.table));
    return put(stmt, database, &entry);
}

sdb_status sdb__redefine_table(struct sdb_stmt *stmt, const struct table *table, const char *text)
{
    const struct defined d = defined(STATEMENT_CREATE_TABLE, table->id, table->name, table,
                                     table->keyspace, table->text);
    const struct value value = value_text(text, strlen(text));

    return set_text(stmt, table->database, &d, &value);
}

static sdb_status update(struct sdb_stmt *stmt, int database, const struct value *row)
{
    struct schema *schema;
    struct defined d;
    sdb_status status;

    TRY(sdb__session_schema(stmt->sql, stmt->run.txns));
    schema = stmt->sql->schema;
    TRY(find_entry(schema, database, row[1].i, &d));
    if (d.kind == STATEMENT_CREATE_TABLE || d.kind == STATEMENT_CREATE_VIEW)
        TRY(sdb__matviews_allow(schema, d.table, NULL, "redefine"));
    schema->uses++; /* the connection reads it anew meanwhile */
    status = set_text(stmt, database, &d, &row[0]);
    if (status == SDB_INVALID)
        (void)sdb__status_add(status, "cannot redefine %s %s", d.entry.kind, d.entry.name);
    sdb__schema_free(schema, stmt->sql->allocator);
    return status;
}

/* ---- DELETE ------------------------------------------------------------------------------- */

static bool is_among(const struct rowset *rows, uint32_t id)
{
    for (size_t i = 0; i < rows->count; i++)
        if (rows->rows[i][0].i == id) return true;
    return false;
}

/* The name of something that stays, and needs the entry; NULL: there is nothing. */
static const char *needed_by(const struct schema *schema, int database, const struct defined *d,
                             const struct rowset *going)
{
    const struct table *table = d->table;

    if (table->id != d->entry.id || table->database != database) /* an index or a trigger */
        return d->entry.text || is_among(going, table->id) ? NULL : table->name;
    for (const struct index *i = table->indexes; i; i = i->next)
        if (!is_among(going, i->id)) return i->name;
    for (const struct trigger *i = table->triggers; i; i = i->next)
        if (i->database != database || !is_among(going, i->id)) return i->name;
    if (strcmp(table->name, "sqlite_sequence") != 0) return NULL;
    for (const struct table *t = schema->tables; t; t = t->next)
        if (t->database == database && t->autoincrement && !is_among(going, t->id)) return t->name;
    return NULL;
}

/* As in SQLite no foreign key is asked, and sqlite_sequence keeps what it has. */
static sdb_status delete_all(struct sdb_stmt *stmt, int database, const struct rowset *going)
{
    TRY(sdb__session_schema(stmt->sql, stmt->run.txns));
    for (size_t i = 0; i < going->count; i++) {
        struct defined d;
        const char *by;

        TRY(find_entry(stmt->sql->schema, database, going->rows[i][0].i, &d));
        by = needed_by(stmt->sql->schema, database, &d, going);
        if (by)
            return FAIL(SDB_INVALID, "cannot delete %s \"%s\": \"%s\" depends on it",
                        d.entry.kind, d.entry.name, by);
        if (d.kind == STATEMENT_CREATE_TABLE || d.kind == STATEMENT_CREATE_VIEW)
            TRY(sdb__matviews_allow(stmt->sql->schema, d.table, NULL, "delete"));
        TRY(sdb__ddl_drop_entry(stmt, database, d.entry.id, d.keyspace));
    }
    return SDB_OK;
}

/* ---- the whole ---------------------------------------------------------------------------- */

static sdb_status read_rows(struct sdb_stmt *stmt, struct rowset *rows)
{
    struct op *from = stmt->entries;
    sdb_status status;

    TRY(op_open(from));
    while ((status = op_next(from, ROWS)) == SDB_OK)
        for (unsigned row = 0; row < from->count; row++)
            TRY(sdb__rowset_add(rows, &stmt->run, from->bindings, row));
    op_close(from);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__redefine_run(struct sdb_stmt *stmt)
{
    const bool deletes = stmt->parse.statement->kind == STATEMENT_DELETE;
    const int database = database_of(stmt);
    const int64_t total = stmt->run.total_changes, last_rowid = stmt->run.last_rowid;
    struct rowset rows;
    sdb_status status;

    TRY(sdb__ddl_judge_callers(stmt));
    sdb__blobs_undo(stmt->sql);
    sdb__rowset_init(&rows, &stmt->run, stmt->entries->width);
    status = read_rows(stmt, &rows);
    if (status == SDB_OK && deletes) status = delete_all(stmt, database, &rows);
    for (size_t i = 0; status == SDB_OK && !deletes && i < rows.count; i++)
        status = update(stmt, database, rows.rows[i]);
    if (status == SDB_OK) status = sdb__session_schema(stmt->sql, stmt->run.txns); /* I1 */
    stmt->run.broken = CONFLICT_ABORT; /* and what it ran does not count */
    stmt->run.changes = (int64_t)rows.count;
    stmt->sql->total_changes = total;
    stmt->run.total_changes = total + stmt->run.changes;
    stmt->run.last_rowid = last_rowid;
    sdb__rowset_done(&rows, &stmt->run);
    return status;
}
