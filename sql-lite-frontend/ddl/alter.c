/* SPDX-License-Identifier: Apache-2.0 */
/*
 * alter.c: ALTER TABLE: RENAME TO, RENAME COLUMN, ADD COLUMN, DROP COLUMN.
 *
 * Idea: a definition is its text, so it is the text that is changed, at the places where the parser
 *   saw the name: in the table itself, its indexes, and the foreign keys of others. No row is
 *   touched, but by DROP COLUMN, and see needs_writing: a row from before a column was added has
 *   the column's DEFAULT.
 * Not here: names within views and triggers (rename.c); constraints (alter_constraint.c).
 */
#include <stdlib.h>
#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/ddl/alter_constraint.h"
#include "sql-lite-frontend/ddl/column_types.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/method_ddl.h"
#include "sql-lite-frontend/ddl/rebuild.h"
#include "sql-lite-frontend/ddl/rename.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/resolve/failed_values.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/dml/checked_column.h"
#include "sql-lite-frontend/types/stored_value.h"

/* ---- words -------------------------------------------------------------------------------- */

/* How often a text has a name. */
static unsigned count_name(struct sdb_stmt *stmt, const char *text, const char *name)
{
    const char *end = text + strlen(text);
    const bool has_lists = sdb__dialect_is_standard(text, end, false);
    unsigned count = 0;

    for (struct token word; (word = sdb__next_word_in(&text, end, has_lists)).size;)
        count += sdb__name_compare(sdb__parse_name(&stmt->parse, word), name) == 0;
    return count;
}

/* ---- places ------------------------------------------------------------------------------- */

sdb_status sdb__rename_note(struct renaming *r, uint32_t at)
{
    TRY(sdb__mem_reserve(r->stmt->run.allocator, &r->places, &r->capacity, r->count + 1,
                         sizeof *r->places));
    r->places[r->count++] = at;
    return SDB_OK;
}

static bool is_struct_column(const struct table *table, const char *name)
{
    const int column = name ? sdb__table_column(table, name) : -1;

    return column >= 0 && table->columns[column].strict.type == STRICT_STRUCT &&
           sdb__name_compare(name, table->name) != 0;
}

/* Whether `x` is a string in double quotes that would mean the column under its new name. */
static bool is_captured_string(const struct renaming *r, const struct expr *x)
{
    return !r->of_table && x->kind == EXPR_NAME && x->quoted && !x->table &&
           sdb__name_compare(x->name, r->new) == 0 && sdb__table_column(r->table, r->new) < 0;
}

static bool visit(void *context, struct expr *x)
{
    struct renaming *r = context;
    const char *name = x->kind == EXPR_NAME ? r->of_table ? x->table : x->name : NULL;

    if (x->kind == EXPR_VALUE && x->value.type == VALUE_TEXT && !r->of_table) return true;
    if (is_captured_string(r, x)) return (r->status = sdb__rename_note(r, x->at)) == SDB_OK;
    if (name && !r->of_table && is_struct_column(r->table, x->table)) name = x->table;
    if (name && is_struct_column(r->table, x->schema)) { /* x->at is that of the first field */
        if (!r->of_table && sdb__name_compare(x->schema, r->old) == 0)
            r->status = sdb__rename_refuse("a constraint or index of", r->table->name, r->old);
        return r->status == SDB_OK;
    }
    if (!name || sdb__name_compare(name, r->old) != 0) return true;
    r->status = r->is_alone ? FAIL(SDB_INVALID, "a CHECK constraint or index refers to %s.%s; set "
                                   "PRAGMA legacy_alter_table = OFF to rename that reference",
                                   x->table, x->name)
                            : sdb__rename_note(r, x->at);
    return r->status == SDB_OK;
}

static sdb_status visit_items(struct renaming *r, const struct items *items)
{
    for (const struct item *i = items->first; i; i = i->next) {
        const struct expr *x = i->expr && i->expr->kind == EXPR_COLLATE ? i->expr->left : i->expr;

        /* a key may be made of 'a', which is a column's name there */
        if (x && !r->of_table && x->kind == EXPR_VALUE && x->value.type == VALUE_TEXT &&
            sdb__name_compare((const char *)x->value.data, r->old) == 0)
            TRY(sdb__rename_note(r, x->at));
        if (i->expr && !sdb__expr_walk(i->expr, visit, r)) return r->status;
        if (!i->expr && !r->of_table && i->name && sdb__name_compare(i->name, r->old) == 0)
            TRY(sdb__rename_note(r, i->at));
    }
    return SDB_OK;
}

/* `own`: they are the table's own, whose columns they name. */
static sdb_status visit_constraints(struct renaming *r, const char *text,
                                    const struct constraint *c, bool own)
{
    for (; c; c = c->next) {
        bool refers = c->kind == CONSTRAINT_REFERENCES &&
                      sdb__name_compare(c->text, r->table->name) == 0;
        const char *at = text + c->at, *end = text + strlen(text);

        if (refers && r->of_table && (!r->is_alone || r->stmt->sql->pragmas.references)) {
            struct token word = next_word(&at, end);

            while (word.size && !is_word(word, "REFERENCES")) word = next_word(&at, end);
            TRY(sdb__rename_note(r, (uint32_t)(next_word(&at, end).text - text)));
        }
        if (refers && !r->of_table) TRY(visit_items(r, &c->target));
        if (!own) continue;
        TRY(visit_items(r, &c->columns));
        if (c->expr && !sdb__expr_walk(c->expr, visit, r)) return r->status;
    }
    return SDB_OK;
}

static int compare_places(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

static sdb_status check_nested_names(const struct renaming *r, const char *text, const char *end)
{
    struct parse p;

    parse_init(&p, &r->stmt->arena, text);
    p.end = end;
    p.is_standard = sdb__dialect_is_standard(text, end, false);
    if (sdb__has_lambda_parameter(&p, r->old) || sdb__has_lambda_parameter(&p, r->new))
        return FAIL(SDB_INVALID, "cannot rename %s to %s: a lambda parameter has one of these "
                    "names in %.200s", r->old, r->new, text);
    if (!r->of_table && sdb__has_implicit_field(&p, r->old))
        return FAIL(SDB_INVALID, "cannot rename %s: it names a struct field; write name := value "
                    "in %.200s", r->old, text);
    return p.status;
}

/* The text with the new name at all places. Of t.a a column is the last word, a table the first. */
sdb_status sdb__rename_write(struct renaming *r, const char *text, const char **out)
{
    struct sql_text to = {.allocator = r->stmt->run.allocator};
    const char *from = text, *end = text + strlen(text);

    if (r->count) TRY(check_nested_names(r, text, end));
    if (r->count) qsort(r->places, r->count, sizeof *r->places, compare_places);
    for (size_t i = 0; i < r->count; i++) {
        const char *at = text + r->places[i], *more, *name;
        struct token word = next_word(&at, end);

        if (i && r->places[i] == r->places[i - 1]) continue;
        for (more = at; !r->of_table && is_word(next_word(&more, end), "."); more = at) {
            const struct token next = next_word(&more, end);

            at = more;
            if (sdb__name_compare(sdb__parse_name(&r->stmt->parse, next), r->old) == 0)
                word = next; /* a field of the column may follow */
        }
        sdb__text_add_bytes(&to, from, (size_t)(word.text - from));
        name = sdb__parse_name(&r->stmt->parse, word);
        if (!r->of_table && *word.text == '"' && sdb__name_compare(name, r->old) != 0)
            sdb__text_quote(&to, name, '\''); /* a string, which has to stay one */
        else if (r->of_table || r->quoted || strchr("\"'`[", *word.text))
            sdb__text_name(&to, r->new);
        else
            sdb__text_add(&to, r->new);
        from = word.text + word.size;
        if (*from == '"' || (*from == '\'' && *word.text == '"'))
            sdb__text_add(&to, " "); /* two quotes would be one, within the name */
    }
    sdb__text_add_bytes(&to, from, (size_t)(end - from));
    if (to.status == SDB_OK) to.status = r->stmt->parse.status;
    r->count = 0;
    return sdb__text_keep(&to, &r->stmt->arena, out);
}

/* ---- entries ------------------------------------------------------------------------------ */

static sdb_status parse(struct sdb_stmt *stmt, const char *text, const struct definition **out)
{
    struct parse *p = sdb__arena_alloc(&stmt->arena, sizeof *p);
    size_t size;

    if (!p) return SDB_NOMEM;
    TRY(sdb__parse_statement(&stmt->arena, text, strlen(text), p, &size));
    *out = p->statement->definition;
    return SDB_OK;
}

/* All that ALTER changes but triggers is in the database of its table. */
static sdb_status put(struct sdb_stmt *stmt, int database, uint32_t id, const char *kind,
                      const char *name, const char *table, sdb_keyspace *keyspace, const char *text)
{
    const struct entry entry = {id, kind, name, table,
                                keyspace ? sdb_keyspace_name(keyspace) : NULL, text, false};

    return sdb__schema_put(stmt->sql->databases[database].db, stmt->run.txns[database], &entry);
}

/* A name that stands behind a word, as ON t. */
sdb_status sdb__rename_note_behind(struct renaming *r, const char *text, const char *word)
{
    const char *at = text, *end = text + strlen(text), *more;
    struct token name = next_word(&at, end);

    while (name.size && !is_word(name, word)) name = next_word(&at, end);
    name = next_word(&at, end);
    if (is_word(name, "IF")) /* NOT EXISTS */
        for (int i = 0; i < 3; i++) name = next_word(&at, end);
    for (more = at; is_word(next_word(&more, end), "."); more = at) {
        at = more;
        name = next_word(&at, end);
    }
    return sdb__rename_note(r, (uint32_t)(name.text - text));
}

static sdb_status rename_in_table(struct renaming *r, const struct table *table)
{
    bool own = table == r->table;
    const struct definition *d;
    const char *text, *name;

    TRY(parse(r->stmt, table->text, &d));
    if (own && r->of_table) TRY(sdb__rename_note_behind(r, table->text, "TABLE"));
    for (const struct column_definition *c = d->columns; c; c = c->next) {
        if (own && !r->of_table && sdb__name_compare(c->name, r->old) == 0)
            TRY(sdb__rename_note(r, c->at));
        TRY(visit_constraints(r, table->text, c->constraints.first, own));
    }
    TRY(visit_constraints(r, table->text, d->constraints.first, own));
    if (!r->count) return SDB_OK;
    TRY(sdb__rename_write(r, table->text, &text));
    name = own && r->of_table ? r->new : table->name;
    return put(r->stmt, table->database, table->id, "table", name, name, table->keyspace, text);
}

/* The index of a constraint has the table's name in its own. */
static sdb_status name_of(struct renaming *r, const struct index *index, const char **out)
{
    const char *number = strrchr(index->name, '_');
    size_t size = strlen("sqlite_autoindex_") + strlen(r->new) + strlen(number ? number : "") + 1;
    char *name;

    *out = index->name;
    if (index->text || !r->of_table || !number) return SDB_OK;
    name = sdb__arena_alloc(&r->stmt->arena, size);
    if (!name) return SDB_NOMEM;
    memcpy(name, "sqlite_autoindex_", 17);
    memcpy(name + 17, r->new, strlen(r->new));
    memcpy(name + 17 + strlen(r->new), number, strlen(number) + 1);
    *out = name;
    return SDB_OK;
}

static sdb_status rename_in_index(struct renaming *r, const struct index *index)
{
    const char *text = index->text, *name;
    const struct definition *d;

    TRY(name_of(r, index, &name));
    if (text) {
        TRY(parse(r->stmt, text, &d));
        if (r->of_table) TRY(sdb__rename_note_behind(r, text, "ON"));
        TRY(visit_items(r, &d->keys));
        if (d->where && !sdb__expr_walk(d->where, visit, r)) return r->status;
        TRY(sdb__rename_write(r, text, &text));
    }
    return put(r->stmt, r->table->database, index->id, "index", name,
               r->of_table ? r->new : r->table->name, index->keyspace, text);
}

/* ---- what cannot follow ------------------------------------------------------------------- */

sdb_status sdb__rename_refuse(const char *kind, const char *name, const char *old)
{
    return FAIL(SDB_INVALID,
                "%s \"%s\" uses the name \"%s\"; drop it first and recreate it afterwards",
                kind, name, old);
}

unsigned sdb__rename_count(struct renaming *r, const char *text, const char *name)
{
    return count_name(r->stmt, text, name);
}

/* What AUTOINCREMENT and ANALYZE remember goes by the table's name. */
static sdb_status rename_in_system_tables(struct renaming *r)
{
    struct sql_text t = {.allocator = r->stmt->run.allocator};
    sdb_status status;

    if (!r->of_table) return SDB_OK;
    TRY(sdb__ddl_forget(r->stmt->sql, r->table->database, "sqlite_stat1", "tbl", r->table->name));
    if (!r->table->autoincrement) return SDB_OK;
    sdb__text_add(&t, "UPDATE ");
    sdb__text_place(&t, r->table->schema, "sqlite_sequence");
    sdb__text_add(&t, " SET name = ");
    sdb__text_quote(&t, r->new, '\'');
    sdb__text_add(&t, " WHERE name = ");
    sdb__text_quote(&t, r->table->name, '\'');
    status = sdb__nested_run(r->stmt->sql, &t);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status rename_all(struct renaming *r)
{
    struct renamed *users;

    TRY(rename_in_system_tables(r));
    TRY(sdb__rename_users(r, &users));
    for (const struct table *t = r->stmt->sql->schema->tables; t; t = t->next)
        if (!t->is_view && t->database == r->table->database) TRY(rename_in_table(r, t));
    for (const struct index *i = r->table->indexes; i; i = i->next) TRY(rename_in_index(r, i));
    return sdb__rename_users_write(r, users);
}

/* ---- ADD COLUMN --------------------------------------------------------------------------- */

/* Where a new column belongs: behind the last one, before what is said of the table. */
static const char *end_of_columns(const char *text)
{
    static const char *const words[] = {"CONSTRAINT", "PRIMARY", "UNIQUE", "CHECK", "FOREIGN"};
    const char *at = text, *end = text + strlen(text), *comma = NULL;
    const bool has_lists = sdb__dialect_is_standard(text, end, false);
    int depth = 0;

    for (struct token word; (word = sdb__next_term(&at, end, has_lists)).size;) {
        if (comma)
            for (size_t i = 0; i < sizeof words / sizeof *words; i++)
                if (is_word(word, words[i])) return comma;
        comma = depth == 1 && is_word(word, ",") ? word.text : NULL;
        depth += is_word(word, "(") - is_word(word, ")");
        if (!depth && is_word(word, ")")) return word.text;
    }
    return end;
}

/* Is there a row for which this does not hold? `condition` is NULL: is there a row? */
static sdb_status find_row(struct sdb_stmt *stmt, int database, const char *table,
                           const char *condition, size_t size, bool *out)
{
    struct sql_text t = {.allocator = stmt->run.allocator};
    sdb_status status;

    sdb__text_add(&t, dialect_comment(stmt->parse.is_standard));
    sdb__text_add(&t, "SELECT 1 FROM ");
    sdb__text_place(&t, stmt->sql->schema->names[database], table);
    if (condition) {
        sdb__text_add(&t, " WHERE NOT (");
        sdb__text_add_bytes(&t, condition, size);
        sdb__text_add(&t, ")");
    }
    status = sdb__nested_run(stmt->sql, &t);
    *out = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

/* What rows that are there cannot have. *out_varies: each needs its own value of the DEFAULT. */
static sdb_status judge_column(struct sdb_stmt *stmt, const struct table *table,
                               const struct column_definition *column, bool *out_varies)
{
    bool has_rows, needs_value = false, refers = false, is_computed = false;
    const enum affinity affinity = sdb__affinity_of(column->type);
    const struct expr *standard = NULL;
    struct value value = value_null();

    for (const struct constraint *c = column->constraints.first; c; c = c->next) {
        if (c->kind == CONSTRAINT_PRIMARY || c->kind == CONSTRAINT_UNIQUE)
            return FAIL(SDB_INVALID, "Cannot add a %s column", c->kind == CONSTRAINT_UNIQUE
                        ? "UNIQUE" : "PRIMARY KEY");
        needs_value = needs_value || c->kind == CONSTRAINT_NOT_NULL;
        refers = refers || (c->kind == CONSTRAINT_REFERENCES && stmt->sql->pragmas.references);
        if (c->kind == CONSTRAINT_DEFAULT) standard = c->expr;
        is_computed = is_computed || c->kind == CONSTRAINT_GENERATED;
    }
    if (is_computed) return SDB_OK; /* rows that are there get what is computed */
    TRY(find_row(stmt, table->database, table->name, NULL, 0, &has_rows));
    if (!has_rows) return SDB_OK;
    *out_varies = standard && !sdb__expr_fold(&stmt->parse, standard, &value);
    TRY(stmt->parse.status);
    /* Only an INSERT casts the literal as it was written. */
    *out_varies |= table->is_standard && value.type != VALUE_NULL &&
                   (value.type == VALUE_REAL   ? affinity != AFFINITY_REAL
                    : value.type == VALUE_TEXT ? affinity != AFFINITY_TEXT
                                               : affinity == AFFINITY_TEXT);
    if (*out_varies) return SDB_OK;
    if (needs_value && value.type == VALUE_NULL)
        return FAIL(SDB_INVALID, "Cannot add a NOT NULL column with default value NULL");
    if (refers && value.type != VALUE_NULL)
        return FAIL(SDB_INVALID, "Cannot add a REFERENCES column with non-NULL default value");
    return SDB_OK;
}

/* Where a text ends without what is no part of it: blanks, comments, the semicolon. */
static const char *end_of_words(const char *text, const char *end, bool has_lists)
{
    const char *last = text;

    for (struct token word; (word = sdb__next_term(&text, end, has_lists)).size;)
        if (!is_word(word, ";")) last = word.text + word.size;
    return last;
}

/*
 * Rows from before a column read its DEFAULT as it stands. If a STRICT table would store it in
 * another form, or not at all, they have to be written anew, and judged, as for what is computed.
 */
static bool needs_writing(struct arena *arena, const struct column *c)
{
    struct value v = c->missing;

    return c->generated || column_convert(c, arena, &v) != SDB_OK ||
           sdb__vector_column_check(c, arena, v) != SDB_OK ||
           sdb__value_compare(&v, &c->missing, ORDERED_BYTES) != 0;
}

/* The rows of `table` would read the default of a column that `made` adds. */
static sdb_status check_added_default(struct sdb_stmt *stmt, const struct table *table,
                                      const struct table *made, unsigned column)
{
    const struct column *c = &made->columns[column];
    const enum column_check check = sdb__column_declared_check(made, column);
    bool has_rows;

    /* needs_writing() sees to vectors. */
    if (!check || check == COLUMN_CHECK_VECTOR || c->generated || stmt->sql->pragmas.ignores_checks)
        return SDB_OK;
    TRY(find_row(stmt, table->database, table->name, NULL, 0, &has_rows));
    return has_rows ? sdb__column_check_default(check, table, c, &stmt->arena) : SDB_OK;
}

/* Copies the definitions of several columns, without the ADD COLUMN before each later one. */
static sdb_status write_columns(struct sdb_stmt *stmt, const struct table *table,
                                const struct column_definition *column, struct sql_text *t)
{
    for (const struct column_definition *c = column; c; c = c->next) {
        const char *from = stmt->parse.text + c->at, *at = from;
        const char *end = c->next ? stmt->parse.text + c->next->at : stmt->parse.at, *comma = end;

        if (column->next && !table->spec)
            return FAIL(SDB_INVALID, "several columns cannot be added at once to a row table");
        if (column->next && c->constraints.first)
            return FAIL(SDB_INVALID, "several columns can be added at once only without "
                        "constraints or defaults");
        for (struct token word; c->next && (word = next_word(&at, end)).size;)
            if (is_word(word, ",")) comma = word.text;
        sdb__text_add(t, ", ");
        sdb__text_add_bytes(t, from,
                            (size_t)(end_of_words(from, comma, stmt->parse.is_standard) - from));
    }
    return SDB_OK;
}

/* Rewrites the rows of a table that has a new last column. The schema is reloaded. */
static sdb_status widen_rows(struct sdb_stmt *stmt, int database, const char *name,
                             const char *column)
{
    struct sdb_sql *sql = stmt->sql;
    const struct table *table;
    sdb_status status;

    TRY(sdb__session_schema(sql, stmt->run.txns));
    status = sdb__ddl_pass(stmt, STATEMENT_WIDEN, column, database, name);
    if (!status_is_failed_value(status) || stmt->parse.status != SDB_OK) return status;
    table = sdb__schema_table(sql->schema, database, name);
    if (table->has_failed_values || table->is_stale ||
        !column_may_fail(table, &table->columns[table->column_count - 1]))
        return status;
    TRY(sdb__txn_need_feature(stmt->run.txns[database], FEATURE_SQL_3_54));
    TRY(sdb__schema_mark(sql->databases[database].db, stmt->run.txns[database], sql->schema,
                         database, table->id, TABLE_HAS_FAILED_VALUES));
    TRY(sdb__session_schema(sql, stmt->run.txns));
    return sdb__ddl_pass(stmt, STATEMENT_WIDEN, column, database, name);
}

static sdb_status add_column(struct sdb_stmt *stmt, const struct table *table,
                             const struct column_definition *column)
{
    struct sql_text t = {.allocator = stmt->run.allocator};
    const char *old = table->text, *at = end_of_columns(old), *name = table->name;
    struct sql_text kept = {.allocator = stmt->run.allocator};
    struct parse own = {.arena = &stmt->arena};
    struct table *made;
    const char *text;
    size_t size;
    int database = table->database;
    unsigned count = table->column_count;
    sdb_status status;
    bool broken, varies = false;

    if (sdb__table_column(table, column->name) >= 0)
        return FAIL(SDB_INVALID, "duplicate column name: %s", column->name);
    for (const struct column_definition *c = column; c; c = c->next) count++;
    TRY(limit_judge(stmt->run.limits, SDB_LIMIT_COLUMNS, count));
    TRY(judge_column(stmt, table, column, &varies));
    sdb__text_add_bytes(&t, old, (size_t)(at - old));
    status = write_columns(stmt, table, column, &t);
    sdb__text_add(&t, at);
    TRY(sdb__text_keep(&t, &stmt->arena, &text));
    TRY(status);
    TRY(sdb__parse_statement(&stmt->arena, text, strlen(text), &own, &size));
    TRY(sdb__column_types_declare(&own, &text, table->column_count, count,
                                  stmt->parse.is_standard));
    if (varies || (table->is_standard && sdb__column_is_numbered(column)))
        return sdb__rebuild_table(stmt, table, text, NULL);
    TRY(sdb__table_define(&own, own.statement->definition, &made)); /* will the schema take it? */
    for (unsigned i = table->column_count; i < count; i++) {
        TRY(sdb__ddl_judge_column(stmt->sql, &made->columns[i]));
        TRY(sdb__collate_judge(stmt->sql->schema, &made->columns[i]));
        TRY(check_added_default(stmt, table, made, i));
    }
    sdb__text_add(&kept, name); /* the schema is read anew */
    TRY(sdb__text_keep(&kept, &stmt->arena, &name));
    if (made->spec) TRY(sdb__engine_alter(stmt, table, made, table->column_count));
    status = put(stmt, database, table->id, "table", name, name, table->keyspace, text);
    if (status == SDB_OK && needs_writing(&stmt->arena, &made->columns[made->column_count - 1]))
        TRY(widen_rows(stmt, database, name, column->name));
    for (const struct constraint *c = column->constraints.first; c && status == SDB_OK;
         c = c->next) {
        if (c->kind != CONSTRAINT_CHECK || stmt->sql->pragmas.ignores_checks) continue;
        status = find_row(stmt, database, name, stmt->parse.text + c->at, c->size, &broken);
        if (status == SDB_OK && broken)
            status = FAIL(SDB_CONSTRAINT, "CHECK constraint failed: %.*s", (int)c->size,
                          stmt->parse.text + c->at);
    }
    return status;
}

/* ---- DROP COLUMN -------------------------------------------------------------------------- */

static bool is_another(void *renaming, struct expr *x)
{
    const struct renaming *r = renaming;
    const char *column = x->kind != EXPR_NAME                   ? NULL
                         : is_struct_column(r->table, x->schema) ? x->schema
                         : is_struct_column(r->table, x->table)  ? x->table
                                                                 : x->name;

    return !column || sdb__name_compare(column, r->old) != 0;
}

/* Does anything but the column itself need it? */
static sdb_status judge_drop(struct renaming *r, int column)
{
    const struct table *table = r->table;

    if (table->columns[column].is_key || column == table->rowid)
        return FAIL(SDB_INVALID, "cannot drop PRIMARY KEY column: \"%s\"", r->old);
    if (table->column_count == 1)
        return FAIL(SDB_INVALID, "cannot drop column \"%s\": no other columns exist", r->old);
    for (const struct index *i = table->indexes; i; i = i->next)
        for (unsigned k = 0; k < i->count; k++)
            if (i->parts[k].column == column ||
                (i->where && !sdb__expr_walk(i->where, is_another, r)) ||
                !sdb__expr_walk(i->parts[k].expr, is_another, r))
                return sdb__rename_refuse("index", i->name, r->old);
    return r->stmt->parse.status;
}

/* The text without the column: from its name to the next one, or the last one with its comma. */
static sdb_status write_shorter(struct renaming *r, const char **out)
{
    const char *text = r->table->text, *at = text, *end = text + strlen(text), *comma = text;
    const struct column_definition *c;
    const struct definition *d;
    struct token word;
    char *copy;

    TRY(parse(r->stmt, text, &d));
    for (c = d->columns; sdb__name_compare(c->name, r->old) != 0;) c = c->next;
    while ((word = sdb__next_term(&at, end, r->table->is_standard)).size &&
           word.text < text + c->at)
        if (is_word(word, ",")) comma = word.text;
    at = c->next ? text + c->next->at : end_of_columns(text);
    copy = sdb__arena_alloc(&r->stmt->arena, (size_t)(end - text) + 1);
    if (!copy) return SDB_NOMEM;
    *out = copy;
    if (c->next) comma = text + c->at;
    memcpy(copy, text, (size_t)(comma - text));
    memcpy(copy + (comma - text), at, (size_t)(end - at) + 1);
    return SDB_OK;
}

/* Whether the text without the column still defines a table: a foreign key may name it. */
static sdb_status check_shorter(const struct renaming *r, const char *text)
{
    struct parse own;
    struct table *table;
    size_t size;
    sdb_status status = sdb__parse_statement(&r->stmt->arena, text, strlen(text), &own, &size);

    if (status == SDB_OK) status = sdb__table_define(&own, own.statement->definition, &table);
    if (status != SDB_INVALID) return status;
    return sdb__status_add(status, "error in table %s after drop column", r->table->name);
}

static sdb_status drop_column(struct renaming *r)
{
    const struct table *table = r->table;
    const char *text, *name;
    uint32_t id = table->id;
    int database = table->database;
    sdb_keyspace *keyspace = table->keyspace;
    struct renamed *users;
    sdb_status status;

    TRY(judge_drop(r, sdb__table_column(table, r->old)));
    TRY(sdb__rename_users(r, &users));
    TRY(write_shorter(r, &text));
    TRY(check_shorter(r, text));
    name = sdb__parse_name(&r->stmt->parse, (struct token){table->name,
                                                           (uint32_t)strlen(table->name)});
    TRY(table->spec ? sdb__engine_alter(r->stmt, table, NULL,
                                        (unsigned)sdb__table_column(table, r->old))
                    : sdb__ddl_pass(r->stmt, STATEMENT_SHORTEN, r->old, database, name));
    TRY(put(r->stmt, database, id, "table", name, name, keyspace, text));
    status = sdb__ddl_judge_rules(r->stmt, database, name);
    if (status == SDB_OK) return sdb__rename_users_write(r, users);
    return status == SDB_INVALID
               ? FAIL(SDB_INVALID, "cannot drop column \"%s\": a CHECK constraint, an index or a "
                      "generated column uses it", r->old) : status;
}

/* ---- the whole ---------------------------------------------------------------------------- */

static sdb_status judge_table(const struct sdb_sql *sql, const struct definition *d,
                              const struct table **out)
{
    *out = sdb__schema_table(sql->schema, d->database, d->name);
    if (*out && !(*out)->is_view) return SDB_OK;
    return FAIL(SDB_INVALID, *out ? "view %s may not be altered" : "no such table: %s", d->name);
}

/* Constraints and defaults leave the rows as they are, unless the table is rebuilt (rebuild.c). */
static sdb_status check_materialized_views(const struct schema *schema, const struct table *table,
                                           const struct definition *d)
{
    const int retyped = d->alter == ALTER_TYPE ? sdb__table_column(table, d->old) : -1;

    if (retyped >= 0 && strict_has_note(table->columns[retyped].strict)) return SDB_OK;
    if (d->alter != ALTER_LAYOUT && d->alter != ALTER_TYPE && d->alter != ALTER_REDEFINE_COLUMN)
        return SDB_OK;
    if (d->old && d->to) TRY(sdb__matviews_allow(schema, table, d->to, "alter"));
    return sdb__matviews_allow(schema, table, d->old || !d->columns ? d->old : d->columns->name,
                               "alter");
}

sdb_status sdb__alter_run(struct sdb_stmt *stmt)
{
    const struct definition *d = stmt->parse.statement->definition;
    struct renaming r = {.stmt = stmt, .old = d->old ? d->old : d->name, .new = d->to,
                         .of_table = !d->old, .quoted = d->quoted,
                         .is_alone = !d->old && stmt->sql->renames_alone};
    sdb_status status;

    TRY(judge_table(stmt->sql, d, &r.table));
    if (r.table->spec && (d->old || !d->to)) TRY(sdb__method_allows(r.table, ALLOW_ALTER));
    TRY(sdb__standard_table_may_alter(r.table, d));
    TRY(sdb__ddl_claim(stmt, r.table));
    if (d->alter == ALTER_LAYOUT && d->lenient &&
        (d->columns ? sdb__table_column(r.table, d->columns->name) >= 0
                    : sdb__table_column(r.table, d->old) < 0))
        return SDB_OK;
    TRY(check_materialized_views(stmt->sql->schema, r.table, d));
    if (d->alter != ALTER_LAYOUT) return sdb__alter_constraint(stmt, r.table);
    if (d->columns || (d->old && d->to)) {
        TRY(sdb__rename_texts(stmt, r.table, d->columns ? d->columns->name : d->to));
        TRY(judge_table(stmt->sql, d, &r.table)); /* the schema may have been read anew */
    }
    if (d->columns) return add_column(stmt, r.table, d->columns);
    if (r.of_table) {
        TRY(sdb__ddl_judge_name(stmt->sql, &(struct definition){.name = d->to, .to = d->to,
                                                                .database = r.table->database}));
    } else if (sdb__table_column(r.table, d->old) < 0) {
        return FAIL(SDB_INVALID, "no such column: \"%s\"", d->old);
    } else if (d->to) {
        if (sdb__table_column(r.table, d->to) >= 0 && sdb__name_compare(d->old, d->to) != 0)
            return FAIL(SDB_INVALID, "duplicate column name: %s", d->to);
    }
    status = d->to ? rename_all(&r) : drop_column(&r);
    sdb__mem_free(stmt->run.allocator, r.places);
    return status;
}
