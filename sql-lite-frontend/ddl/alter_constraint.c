/* SPDX-License-Identifier: Apache-2.0 */
/*
 * alter_constraint.c: ALTER TABLE of a column's type or default, and of constraints.
 *
 * Idea: the table's CREATE TABLE text is edited token by token, with the spacing that SQLite 3.53
 *   produces. The words that begin constraints are reserved, so outside nested parentheses they are
 *   unambiguous. NOT NULL and CHECK change only that text. Defaults, foreign keys and libSQL's
 *   ALTER COLUMN ... TO follow the rules of redefine.c. Types and keys need a copy (rebuild.c).
 * Invariant: existing rows satisfy a constraint that is added, because plans rely on NOT NULL.
 * Cost: one scan of the table when a constraint is added, or that copy.
 */
#include "sql-lite-frontend/ddl/alter_constraint.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/column_types.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/rebuild.h"
#include "sql-lite-frontend/ddl/rename.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/schema/vector_column.h"

/* ---- reading the definition --------------------------------------------------------------- */

/* A position in the list of columns and constraints of a CREATE TABLE text. */
struct scanner {
    const char *at, *end; /* `at` is the end of the token that was read last */
    bool is_standard;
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
        token = sdb__next_term(&s->at, s->end, s->is_standard);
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
    const char *end = text + strlen(text);
    struct scanner s = {text, end, sdb__dialect_is_standard(text, end, false)};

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

static void skip_list(struct scanner *s)
{
    if (is_word(peek(*s), "(")) skip(s);
}

/* Reads a PRIMARY KEY or UNIQUE, of a column or of the table. */
static bool accept_key(struct scanner *s)
{
    if (!accept(s, "UNIQUE") && !(accept(s, "PRIMARY") && accept(s, "KEY"))) return false;
    skip_list(s);
    if (!accept(s, "ASC")) (void)accept(s, "DESC");
    skip_conflict_clause(s);
    (void)accept(s, "AUTOINCREMENT");
    return true;
}

static bool accept_foreign_key(struct scanner *s)
{
    struct scanner ahead;

    if (accept(s, "FOREIGN") && accept(s, "KEY")) skip_list(s);
    if (!accept(s, "REFERENCES")) return false;
    skip(s);
    skip_list(s);
    for (bool is_action; (is_action = accept(s, "ON")) || accept(s, "MATCH"); skip(s)) {
        if (is_action) skip(s); /* DELETE or UPDATE */
        if (is_action && !accept(s, "SET")) (void)accept(s, "NO");
    }
    ahead = *s;
    (void)accept(&ahead, "NOT");
    if (!accept(&ahead, "DEFERRABLE")) return true;
    if (accept(&ahead, "INITIALLY")) skip(&ahead);
    *s = ahead;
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
static const char *end_of_constraint(const char *at, const struct parse *p)
{
    const char *last = at, *end = p->at;
    uint32_t size;

    for (int code; (code = sdb__token_read(at, end, &size)) != TOKEN_END; at += size) {
        if (p->is_standard && *at == '[') size = 1;
        if (code == TOKEN_BLANK ? *at == '/' && size >= 4 && memcmp(at + size - 2, "*/", 2) == 0
                                : *at != ';')
            last = at + size;
    }
    return last;
}

/* The statement's constraint, default or type, and what follows it. */
static struct scanner scan_added(const struct sdb_stmt *stmt)
{
    const char *from = stmt->parse.text + stmt->parse.statement->definition->constraint_at;

    return (struct scanner){from, end_of_constraint(from, &stmt->parse), stmt->parse.is_standard};
}

/* Inserts that into *text, between `before` and `after`, and before the next token of `s`. */
static sdb_status insert(struct sdb_stmt *stmt, struct scanner s, const char *before,
                         const char *after, const char **text)
{
    const struct scanner added = scan_added(stmt);
    struct sql_text t = {.allocator = stmt->run.allocator};

    sdb__text_add_bytes(&t, *text, (size_t)(peek(s).text - *text));
    sdb__text_add(&t, before);
    sdb__text_add_bytes(&t, added.at, (size_t)(added.end - added.at));
    sdb__text_add(&t, after);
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

/* Removes every DEFAULT of a column. The parser knows where its expression ends. */
static sdb_status remove_default(struct sdb_stmt *stmt, int column, const char **text)
{
    for (;;) {
        struct scanner s = scan_from_column(*text, column);
        const struct column_definition *d;
        const struct constraint *c;
        const char *start = s.at;
        struct parse p;
        size_t size;

        TRY(sdb__parse_statement(&stmt->arena, *text, strlen(*text), &p, &size));
        d = p.statement->definition->columns;
        for (int i = 0; i < column; i++) d = d->next;
        for (c = d->constraints.first; c && c->kind != CONSTRAINT_DEFAULT;) c = c->next;
        if (!c) return SDB_OK;
        for (; s.at < *text + c->at; skip(&s)) {
            start = s.at;
            if (c->name && accept(&s, "CONSTRAINT")) skip(&s);
        }
        s.at = *text + c->at + c->size;
        TRY(cut(stmt, start, s, text));
    }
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
        TRY(insert(stmt, end, " ", "", &text));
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
    sdb__text_add_bytes(&t, from, (size_t)(end_of_constraint(from, &stmt->parse) - from));
    while (!at_item_end(s)) skip(&s);
    sdb__text_add(&t, s.at);
    TRY(sdb__text_keep(&t, &stmt->arena, &text));
    return sdb__redefine_table(stmt, table, text);
}

/* For a text that only new rows follow. redefine.c does not know how an engine stores its rows. */
static sdb_status replace_text(struct sdb_stmt *stmt, const struct table *table, const char *text)
{
    return table->spec ? sdb__rebuild_table(stmt, table, text, NULL)
                       : sdb__redefine_table(stmt, table, text);
}

static sdb_status alter_default(struct sdb_stmt *stmt, const struct table *table, const char *name,
                                bool is_set)
{
    const int column = sdb__table_column(table, name);
    const char *text = table->text;
    struct scanner end, value;
    bool is_one_term;

    if (column < 0) return FAIL(SDB_INVALID, "no such column: %s", name);
    TRY(remove_default(stmt, column, &text));
    if (!is_set) return text == table->text ? SDB_OK : replace_text(stmt, table, text);
    value = scan_added(stmt);
    (void)accept(&value, "-");
    skip(&value);
    is_one_term = at_list_end(value);
    for (end = scan_from_column(text, column); !at_item_end(end);) skip(&end);
    TRY(insert(stmt, end, is_one_term ? " DEFAULT " : " DEFAULT (", is_one_term ? "" : ")", &text));
    return replace_text(stmt, table, text);
}

static sdb_verdict deny_ignored(void *context, const sdb_access *access)
{
    const struct guard *guard = context;
    const sdb_verdict verdict = guard->fn(guard->context, access);

    return verdict == SDB_IGNORE ? SDB_DENY : verdict;
}

/* The copy runs without the authorizer, and an aggregate would reduce it to one row. */
static sdb_status check_conversion(struct sdb_stmt *stmt, const struct table *table)
{
    const struct guard strict = {deny_ignored, &stmt->sql->guard, stmt->sql->guard.is_sqlite};
    struct resolver r = {.p = &stmt->parse, .schema = stmt->sql->schema,
                         .guard = session_guard(stmt->sql) ? &strict : NULL};
    struct source source = {.schema = table->schema, .name = table->name};
    struct expr *x = sdb__expr_copy(r.p, stmt->parse.statement->definition->conversion);

    if (sdb__expr_has_select(x)) return FAIL(SDB_INVALID, "subqueries prohibited in USING");
    sdb__resolve_over(&r, x, sdb__resolve_table(&r, &source, NULL));
    return stmt->parse.status;
}

/* A cast would take the bytes of a vector for characters. */
static void add_vector_text(struct sql_text *t, const struct column *column)
{
    sdb__text_add(t, "CASE typeof(");
    sdb__text_name(t, column->name);
    sdb__text_add(t, ") WHEN 'blob' THEN vector_extract(");
    sdb__text_name(t, column->name);
    sdb__text_add(t, ") ELSE ");
    sdb__text_name(t, column->name);
    sdb__text_add(t, "::TEXT END");
}

/* A real gets its fewest digits. Inf, unlike 9e999, makes the cast to DECIMAL fail. */
static void add_shortest_text(struct sql_text *t, const struct column *column, bool is_decimal)
{
    const char *const parts[] = {"CASE typeof(@) WHEN 'real' THEN ",
                                 "replace(to_json(@), '9e999', 'Inf')",
                                 is_decimal ? "::DECIMAL::TEXT" : "", " ELSE @::TEXT END"};

    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        for (const char *at = parts[i]; *at; at++)
            if (*at == '@') sdb__text_name(t, column->name);
            else sdb__text_add_bytes(t, at, 1);
}

/*
 * The old value or that of USING, cast to the new type if sdb has one of that name. It is in the
 * dialect of the ALTER, unless it needs SQLite's typeof() to get the storage class.
 */
static sdb_status write_conversion(struct sdb_stmt *stmt, const struct column *column,
                                   struct scanner using, struct strict type, struct conversion *out)
{
    char *name = sdb__arena_alloc(&stmt->arena, STRICT_NAME_MAX);
    struct sql_text t = {.allocator = stmt->run.allocator};
    const bool has_using = accept(&using, "USING");

    if (!name) return SDB_NOMEM;
    sdb__text_add(&t, "(");
    if (has_using) {
        sdb__text_add_bytes(&t, using.at, (size_t)(using.end - using.at));
    } else if (strict_is_undecided(column->strict) &&
               (type.type == STRICT_TEXT || type.type == STRICT_DECIMAL)) {
        add_shortest_text(&t, column, type.type == STRICT_DECIMAL);
        out->is_standard = false;
    } else if (type.type == STRICT_TEXT && (column_is_vector(column, &(struct embedding){0}) ||
                                            column_checks_vectors(column))) {
        add_vector_text(&t, column);
        out->is_standard = false;
    } else {
        sdb__text_name(&t, column->name);
    }
    sdb__text_add(&t, ")");
    if (type.type != STRICT_NONE && type.type != STRICT_ANY && !strict_is_undecided_decimal(type)) {
        sdb__text_add(&t, "::");
        sdb__text_add(&t, sdb__strict_name(type, name));
        if (!has_using && !column->generated) out->exact_type = sdb__strict_name(type, name);
    }
    return sdb__text_keep(&t, &stmt->arena, &out->text);
}

/* The note that the statement has before the new type. */
static struct token find_type_note(const struct parse *p, const char *type)
{
    const char *at = p->text, *ahead = at;

    while (next_word(&ahead, type).size) at = ahead;
    return sdb__note_after(at, type);
}

static sdb_status alter_type(struct sdb_stmt *stmt, const struct table *table, const char *name)
{
    struct conversion conversion = {.column = sdb__table_column(table, name),
                                    .is_standard = stmt->parse.statement->definition->is_standard};
    const struct scanner added = scan_added(stmt);
    const struct scanner using = {sdb__column_type_end(added.at, added.end), added.end,
                                  added.is_standard};
    const char *text, *type_name =
        sdb__parse_type(&stmt->parse, (struct token){added.at, (uint32_t)(using.at - added.at)});
    const struct token note = find_type_note(&stmt->parse, added.at);
    struct scanner s = scan_from_column(table->text, conversion.column);
    struct sql_text t = {.allocator = stmt->run.allocator};
    struct strict type;
    struct parse p;
    size_t size;

    TRY(stmt->parse.status);
    if (conversion.column < 0) return FAIL(SDB_INVALID, "no such column: %s", name);
    if (!sdb__strict_find_alias(type_name, &type)) type = strict_of(STRICT_NONE);
    if (conversion.column == table->rowid && sdb__name_compare(type_name, "INTEGER") != 0 &&
        (strict_is_number(type) || sdb__affinity_of(type_name) == AFFINITY_INTEGER))
        return FAIL(SDB_INVALID, "%s is an INTEGER PRIMARY KEY, which has 64 bits; as %s it would "
                    "no longer number new rows", name, type_name);
    if (!at_list_end(using) && table->columns[conversion.column].generated)
        return FAIL(SDB_INVALID, "cannot use USING on a generated column");
    TRY(check_conversion(stmt, table));
    if (type.type == STRICT_DECIMAL) TRY(sdb__note_apply(&stmt->arena, note, &type));
    TRY(write_conversion(stmt, &table->columns[conversion.column], using, type, &conversion));
    skip(&s); /* the name */
    sdb__text_add_bytes(&t, table->text, (size_t)(s.at - table->text));
    sdb__text_add(&t, " ");
    sdb__text_add_bytes(&t, note.text, note.size);
    if (note.size) sdb__text_add(&t, " ");
    sdb__text_add_bytes(&t, added.at, (size_t)(using.at - added.at));
    s.at = sdb__column_type_end(s.at, s.end);
    if (peek(s).text == s.at && !at_item_end(s)) sdb__text_add(&t, " ");
    sdb__text_add(&t, s.at);
    TRY(sdb__text_keep(&t, &stmt->arena, &text));
    TRY(sdb__parse_statement(&stmt->arena, text, strlen(text), &p, &size));
    TRY(sdb__column_types_declare(&p, &text, (unsigned)conversion.column,
                                  (unsigned)conversion.column + 1, added.is_standard));
    return sdb__rebuild_table(stmt, table, text, &conversion);
}

static sdb_status add_constraint(struct sdb_stmt *stmt, const struct table *table, const char *name)
{
    const enum constraint_kind kind = stmt->parse.statement->definition->constraints.first->kind;
    const char *text = table->text;
    struct scanner s = scan_from_column(text, 0);
    const struct check *check;
    struct table *defined;

    if (name && find_name(stmt, &s, name))
        return FAIL(SDB_INVALID, "constraint %s already exists", name);
    TRY(stmt->parse.status);
    while (!at_list_end(s)) skip(&s);
    TRY(insert(stmt, s, ", ", "", &text));
    if (kind == CONSTRAINT_REFERENCES) {
        TRY(replace_text(stmt, table, text));
        return sdb__check_orphans(stmt, table, NULL, ORPHANS_OF_LAST_KEY);
    }
    if (kind != CONSTRAINT_CHECK) return sdb__rebuild_table(stmt, table, text, NULL);
    TRY(store(stmt, table, text, &defined));
    TRY(sdb__ddl_judge_rules(stmt, table->database, table->name));
    for (check = defined->checks; check->next;) check = check->next;
    return sdb__redefine_validate_rows(stmt, table, NULL, check);
}

static sdb_status drop_constraint(struct sdb_stmt *stmt, const struct table *table,
                                  const char *name)
{
    const char *text = table->text;
    struct scanner s = scan_from_column(text, 0);
    const char *start = find_name(stmt, &s, name);
    const struct schema *schema = stmt->sql->schema;
    struct table *defined;

    TRY(stmt->parse.status);
    if (!start && stmt->parse.statement->definition->lenient) return SDB_OK;
    if (!start) return FAIL(SDB_INVALID, "no such constraint: %s", name);
    if (accept_key(&s)) {
        TRY(cut(stmt, start, s, &text));
        TRY(sdb__rebuild_table(stmt, table, text, NULL));
        return sdb__check_children(stmt, schema, table, ORPHANS_NONE);
    }
    if (accept_foreign_key(&s)) {
        TRY(cut(stmt, start, s, &text));
        return replace_text(stmt, table, text);
    }
    if (!accept_check(&s)) (void)accept_not_null(&s); /* of anything else, only the name goes */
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
    case ALTER_ADD_CONSTRAINT: status = add_constraint(stmt, table, d->old); break;
    case ALTER_SET_DEFAULT: status = alter_default(stmt, table, d->old, true); break;
    case ALTER_DROP_DEFAULT: status = alter_default(stmt, table, d->old, false); break;
    case ALTER_TYPE: status = alter_type(stmt, table, d->old); break;
    case ALTER_DROP_CONSTRAINT: status = drop_constraint(stmt, table, d->old); break;
    case ALTER_REDEFINE_COLUMN: status = redefine_column(stmt, table, d->old); break;
    default: status = alter_column(stmt, table, d->old, d->alter == ALTER_SET_NOT_NULL);
    }
    sdb__schema_free(schema, stmt->sql->allocator);
    return status;
}
