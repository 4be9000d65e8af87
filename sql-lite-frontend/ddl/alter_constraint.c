/* SPDX-License-Identifier: Apache-2.0 */
/*
 * alter_constraint.c: ALTER TABLE with SET NOT NULL, DROP NOT NULL, ADD CHECK and DROP CONSTRAINT.
 *
 * Idea: these constraints do not affect how rows are stored, so only the table's CREATE TABLE text
 *   changes. It is edited token by token, with the spacing that SQLite 3.53 produces. CONSTRAINT,
 *   CHECK, NOT and NULL are reserved words, so outside nested parentheses they are unambiguous.
 *   libSQL's ALTER COLUMN ... TO replaces a column's text, under the rules of redefine.c.
 * Invariant: existing rows satisfy a constraint that is added, because plans rely on NOT NULL.
 * Cost: one scan of the table when a constraint is added.
 */
#include "sql-lite-frontend/ddl/alter_constraint.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/rename.h"

/* ---- reading the definition --------------------------------------------------------------- */

/* A position in the list of columns and constraints of a CREATE TABLE text. */
struct scanner {
    const char *at, *end; /* `at` is the end of the token that was read last */
};

static struct token peek(struct scanner s)
{
    return next_word(&s.at, s.end);
}

/* Reads one token, or a whole parenthesized group. */
static void skip(struct scanner *s)
{
    struct token token;
    int depth = 0;

    do {
        token = next_word(&s->at, s->end);
        depth += is_word(token, "(") - is_word(token, ")");
    } while (depth > 0 && token.size);
}

/* Reads the next token if it is `word`. */
static bool accept(struct scanner *s, const char *word)
{
    if (!is_word(peek(*s), word)) return false;
    (void)next_word(&s->at, s->end);
    return true;
}

static bool at_list_end(struct scanner s)
{
    return !peek(s).size || is_word(peek(s), ")");
}

static bool at_item_end(struct scanner s)
{
    return at_list_end(s) || is_word(peek(s), ",");
}

/* Returns a scanner before the name of the column with that index. */
static struct scanner scan_from_column(const char *text, int column)
{
    struct scanner s = {text, text + strlen(text)};

    while (peek(s).size && !accept(&s, "(")) skip(&s);
    for (; column > 0; column--) {
        while (!at_item_end(s)) skip(&s);
        (void)accept(&s, ",");
    }
    return s;
}

static void skip_conflict_clause(struct scanner *s)
{
    if (accept(s, "ON") && accept(s, "CONFLICT")) skip(s);
}

/* Reads a NOT NULL constraint, without its name, if one comes next. */
static bool accept_not_null(struct scanner *s)
{
    struct scanner ahead = *s;

    if (!accept(&ahead, "NOT") || !accept(&ahead, "NULL")) return false;
    skip_conflict_clause(&ahead);
    *s = ahead;
    return true;
}

static bool accept_check(struct scanner *s)
{
    if (!accept(s, "CHECK")) return false;
    skip(s);
    skip_conflict_clause(s);
    return true;
}

/* Finds the first CONSTRAINT `name`. Returns where it starts, or NULL; `s` ends up after it. */
static const char *find_name(struct sdb_stmt *stmt, struct scanner *s, const char *name)
{
    while (!at_list_end(*s)) {
        const char *start = s->at;

        if (!accept(s, "CONSTRAINT")) {
            skip(s);
        } else {
            const char *found = sdb__parse_name(&stmt->parse, next_word(&s->at, s->end));

            if (found && sdb__name_compare(found, name) == 0) return start;
        }
    }
    return NULL;
}

/* ---- editing it --------------------------------------------------------------------------- */

/* Removes from *text what lies between `start` and the next token of `rest`. */
static sdb_status cut(struct sdb_stmt *stmt, const char *start, struct scanner rest,
                      const char **text)
{
    struct sql_text t = {.allocator = stmt->run.allocator};

    if (at_item_end(rest) && start[-1] == ',') start--;
    sdb__text_add_bytes(&t, *text, (size_t)(start - *text));
    if (!at_item_end(rest)) sdb__text_add(&t, " ");
    sdb__text_add(&t, peek(rest).text);
    return sdb__text_keep(&t, &stmt->arena, text);
}

/* The end of the statement's last token or complete block comment, ignoring the semicolon. */
static const char *end_of_constraint(const char *at, const char *end)
{
    const char *last = at;
    uint32_t size;

    for (int code; (code = sdb__token_read(at, end, &size)) != TOKEN_END; at += size)
        if (code == TOKEN_BLANK ? *at == '/' && size >= 4 && memcmp(at + size - 2, "*/", 2) == 0
                                : *at != ';')
            last = at + size;
    return last;
}

/* Inserts `separator` and the statement's constraint into *text, before the next token of `s`. */
static sdb_status insert(struct sdb_stmt *stmt, struct scanner s, const char *separator,
                         const char **text)
{
    const char *from = stmt->parse.text + stmt->parse.statement->definition->constraint_at;
    struct sql_text t = {.allocator = stmt->run.allocator};

    sdb__text_add_bytes(&t, *text, (size_t)(peek(s).text - *text));
    sdb__text_add(&t, separator);
    sdb__text_add_bytes(&t, from, (size_t)(end_of_constraint(from, stmt->parse.at) - from));
    sdb__text_add(&t, peek(s).text);
    return sdb__text_keep(&t, &stmt->arena, text);
}

/* Removes every NOT NULL of a column. *out_end is a scanner at the end of its new definition. */
static sdb_status remove_not_null(struct sdb_stmt *stmt, int column, const char **text,
                                  struct scanner *out_end)
{
    struct scanner s = scan_from_column(*text, column);

    while (!at_item_end(s)) {
        struct scanner ahead = s;

        if (accept(&ahead, "CONSTRAINT")) skip(&ahead);
        if (accept_not_null(&ahead)) {
            TRY(cut(stmt, s.at, ahead, text));
            s = scan_from_column(*text, column);
        } else {
            skip(&s);
        }
    }
    *out_end = s;
    return SDB_OK;
}

/* ---- the statements ----------------------------------------------------------------------- */

/* Parses the new definition, so that no unreadable one is stored, and writes it to the schema. */
static sdb_status store(struct sdb_stmt *stmt, const struct table *table, const char *text,
                        struct table **out_defined)
{
    const struct entry entry = {.id = table->id, .kind = "table", .name = table->name,
                                .table = table->name, .text = text,
                                .keyspace = sdb_keyspace_name(table->keyspace)};
    struct parse p;
    size_t size;

    TRY(sdb__parse_statement(&stmt->arena, text, strlen(text), &p, &size));
    TRY(sdb__table_define(&p, p.statement->definition, out_defined));
    return sdb__schema_put(stmt->sql->databases[table->database].db,
                           stmt->run.txns[table->database], &entry);
}

static sdb_status alter_column(struct sdb_stmt *stmt, const struct table *table, const char *name,
                               bool not_null)
{
    const int column = sdb__table_column(table, name);
    const char *text = table->text;
    struct table *defined;
    struct scanner end;

    if (column < 0)
        return FAIL(SDB_INVALID, "no such column: %s", name);
    TRY(remove_not_null(stmt, column, &text, &end));
    if (not_null) {
        /* First, while the planner does not yet assume that the column has no NULL. */
        TRY(sdb__redefine_validate_rows(stmt, table, table->columns[column].name, NULL));
        TRY(insert(stmt, end, " ", &text));
    }
    return store(stmt, table, text, &defined);
}

static sdb_status redefine_column(struct sdb_stmt *stmt, const struct table *table,
                                  const char *name)
{
    const int column = sdb__table_column(table, name);
    const char *from = stmt->parse.text + stmt->parse.statement->definition->constraint_at, *text;
    struct sql_text t = {.allocator = stmt->run.allocator};
    struct scanner s = scan_from_column(table->text, column);

    if (column < 0) return FAIL(SDB_INVALID, "no such column: %s", name);
    sdb__text_add_bytes(&t, table->text, (size_t)(peek(s).text - table->text));
    sdb__text_add_bytes(&t, from, (size_t)(end_of_constraint(from, stmt->parse.at) - from));
    while (!at_item_end(s)) skip(&s);
    sdb__text_add(&t, s.at);
    TRY(sdb__text_keep(&t, &stmt->arena, &text));
    return sdb__redefine_table(stmt, table, text);
}

static sdb_status add_check(struct sdb_stmt *stmt, const struct table *table, const char *name)
{
    const char *text = table->text;
    struct scanner s = scan_from_column(text, 0);
    const struct check *check;
    struct table *defined;

    if (name && find_name(stmt, &s, name))
        return FAIL(SDB_INVALID, "constraint %s already exists", name);
    TRY(stmt->parse.status);
    while (!at_list_end(s)) skip(&s);
    TRY(insert(stmt, s, ", ", &text));
    TRY(store(stmt, table, text, &defined));
    TRY(sdb__ddl_judge_rules(stmt, table->database, table->name));
    for (check = defined->checks; check->next;) check = check->next;
    return sdb__redefine_validate_rows(stmt, table, NULL, check);
}

/* Does the name before `s` label nothing, or a clause that is no constraint on rows? */
static bool is_label_only(struct scanner s)
{
    return at_item_end(s) || accept(&s, "CONSTRAINT") || accept(&s, "DEFAULT") ||
           accept(&s, "COLLATE") || accept(&s, "AS");
}

static sdb_status drop_constraint(struct sdb_stmt *stmt, const struct table *table,
                                  const char *name)
{
    const char *text = table->text;
    struct scanner s = scan_from_column(text, 0);
    const char *start = find_name(stmt, &s, name);
    struct table *defined;

    TRY(stmt->parse.status);
    if (!start) return FAIL(SDB_INVALID, "no such constraint: %s", name);
    if (!is_label_only(s) && !accept_check(&s) && !accept_not_null(&s))
        return FAIL(SDB_INVALID, "constraint may not be dropped: %s; only CHECK and NOT NULL "
                    "constraints can be dropped",
                    name);
    TRY(cut(stmt, start, s, &text));
    return store(stmt, table, text, &defined);
}

sdb_status sdb__alter_constraint(struct sdb_stmt *stmt, const struct table *table)
{
    const struct definition *d = stmt->parse.statement->definition;
    struct schema *schema = stmt->sql->schema;
    sdb_status status;

    if (strncmp(table->name, "sqlite_", 7) == 0)
        return FAIL(SDB_INVALID, "table %s may not be altered", table->name);
    schema->uses++; /* keeps `table` valid while nested statements reload the schema */
    switch (d->alter) {
    case ALTER_ADD_CHECK: status = add_check(stmt, table, d->old); break;
    case ALTER_DROP_CONSTRAINT: status = drop_constraint(stmt, table, d->old); break;
    case ALTER_REDEFINE_COLUMN: status = redefine_column(stmt, table, d->old); break;
    default: status = alter_column(stmt, table, d->old, d->alter == ALTER_SET_NOT_NULL);
    }
    sdb__schema_free(schema, stmt->sql->allocator);
    return status;
}
