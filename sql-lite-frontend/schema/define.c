/* SPDX-License-Identifier: Apache-2.0 */
/*
 * define.c: what CREATE TABLE and CREATE INDEX say, as the rest of the front end needs it.
 *
 * Each PRIMARY KEY and UNIQUE is an index, made when the table is: but for one INTEGER column,
 * which is the row's own number, and for a table WITHOUT ROWID, whose rows are in the order of
 * their key. That counts among the indexes, and does for a UNIQUE of the same columns.
 */
#include <stdio.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/schema/nested_type.h"
#include "sql-lite-frontend/schema/schema.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/schema/vector_column.h"

static void name_own_collation(const struct table *table, struct part *part)
{
    if (part->collation != COLLATION_OWN) return;
    part->own_collation = part->collation_text ? part->collation_text
                                               : table->columns[part->column].collation_text;
}

/* The parts of a key: columns by name, perhaps with a collation; of an index, expressions, too. */
static struct part *parts_of(struct parse *p, const struct table *table, const struct items *list,
                             bool is_index, unsigned *out_count)
{
    struct part *parts = sdb__parse_array(p, list->count + table->key_count + 1, sizeof *parts);
    unsigned count = 0;

    for (const struct item *item = list->first; parts && item; item = item->next) {
        const struct expr *x = item->expr;
        const struct expr *name = x && x->kind == EXPR_COLLATE ? x->left : x;
        const char *word = NULL;
        int column;

        if (name && name->kind == EXPR_NAME && !name->table) word = name->name;
        if (name && name->kind == EXPR_VALUE && name->value.type == VALUE_TEXT)
            word = (const char *)name->value.data;
        if (table->is_view && !word)
            sdb__parse_fail(p, SDB_INVALID, name ? name->at : 0, "an index of a materialized view "
                            "cannot have an expression; make it a column of the view");
        if (table->is_view) word = NULL; /* see view_part_name */
        if (word && is_index && name->quoted && sdb__table_column(table, word) < ROWID &&
            !sdb__name_is_rowid(word))
            word = NULL; /* a text, as in any expression */
        if (!word && is_index && name) {
            const struct strict type = sdb__key_type(table, name);
            const uint8_t own = (uint8_t)sdb__strict_collation(type);

            parts[count++] = (struct part){
                .column = EXPRESSION, .expr = item->expr, .descending = item->descending,
                .collation_text = x->kind == EXPR_COLLATE ? x->name : NULL,
                .collation = x->kind == EXPR_COLLATE ? x->collation : own,
                .is_typed_text = own || (name->kind == EXPR_CAST &&
                                         sdb__strict_affinity(type) == AFFINITY_TEXT)};
            continue;
        }
        if (!word) {
            sdb__parse_fail(p, SDB_INVALID, name ? name->at : 0,
                            "expressions prohibited in PRIMARY KEY and UNIQUE constraints");
            return NULL;
        }
        column = sdb__table_column(table, word);
        if (column < ROWID) {
            sdb__parse_fail(p, SDB_INVALID, name->at, "no such column: %s", word);
            return NULL;
        }
        parts[count++] = (struct part){
            .column = column, .descending = item->descending,
            .collation_text = x->kind == EXPR_COLLATE ? x->name : NULL,
            .collation = x->kind == EXPR_COLLATE ? x->collation : table->columns[column].collation};
    }
    for (unsigned i = 0; i < count; i++) name_own_collation(table, &parts[i]);
    *out_count = count;
    return parts;
}

/* ---- columns ------------------------------------------------------------------------------ */

static bool is_blank(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

static const char *text_at(struct parse *p, uint32_t at, uint32_t size)
{
    char *text;

    for (; size && is_blank(p->text[at]); size--) at++;
    while (size && is_blank(p->text[at + size - 1])) size--;
    text = sdb__parse_array(p, size + 1, 1);

    if (text) memcpy(text, p->text + at, size);
    return text;
}

/* What belongs to a row can be seen from the row alone. */
static void judge_rule(struct parse *p, struct expr *x, const char *where)
{
    if (sdb__expr_has_select(x))
        sdb__parse_fail(p, SDB_INVALID, x->at, "subqueries prohibited in %s", where);
}

static void add_check(struct parse *p, struct table *table, const struct constraint *c)
{
    struct check *check = sdb__parse_array(p, 1, sizeof *check), **last = &table->checks;

    judge_rule(p, c->expr, "CHECK constraints");
    if (!check) return;
    *check = (struct check){NULL, c->name, text_at(p, c->at, c->size), c->expr};
    while (*last) last = &(*last)->next;
    *last = check;
}

static void constrain_column(struct parse *p, struct table *table, struct column *column,
                             const struct constraint *c)
{
    enum ordered_text how;

    switch (c->kind) {
    case CONSTRAINT_NOT_NULL:
        column->not_null = true;
        column->null_conflict = c->conflict;
        break;
    case CONSTRAINT_DEFAULT:
        judge_rule(p, c->expr, "DEFAULT values");
        column->standard = c->expr;
        column->standard_text = text_at(p, c->at, c->size);
        if (!c->expr || !sdb__expr_fold(p, c->expr, &column->missing)) break;
        if (sdb__value_apply(p->arena, (enum affinity)column->affinity, &column->missing) !=
            SDB_OK)
            p->status = SDB_NOMEM;
        break;
    case CONSTRAINT_CHECK: add_check(p, table, c); break;
    case CONSTRAINT_GENERATED:
        judge_rule(p, c->expr, "generated columns");
        column->generated = c->expr;
        column->stored = c->stored;
        break;
    case CONSTRAINT_COLLATE:
        column->collation_text = c->text;
        column->collation = sdb__collation_of(c->text, &how) ? (uint8_t)how : COLLATION_OWN;
        break;
    default: break;
    }
}

#define STRICT_TYPES                                                                               \
    "; a STRICT table allows " STRICT_TYPE_NAMES ", lists, structs, geometry, geography and "      \
    "VECTOR(1 to 16000)"

/* The type that a column of a STRICT table has. */
static void take_type(struct parse *p, const char *table, const struct column_definition *c,
                      struct column *column)
{
    const bool is_vector = sdb__embedding_find_type(c->type, &(struct embedding){0});
    const char *name = is_vector ? "BLOB" : c->type;
    bool known;

    /* A geometry is stored as given. A series marks it, because it needs one storage class. */
    column->is_spatial = sdb__type_name_is_spatial(c->type);
    if (column->is_spatial) name = column->is_marked ? "BLOB" : "ANY";
    known = sdb__strict_find(name, &column->strict);
    column->affinity = (uint8_t)sdb__strict_affinity(column->strict);
    column->collation = (uint8_t)sdb__strict_collation(column->strict);
    if (known) return;
    if (*c->type)
        sdb__parse_fail(p, SDB_INVALID, c->at, "unknown datatype for %s.%s: \"%s\"" STRICT_TYPES,
                        table, c->name, c->type);
    else
        sdb__parse_fail(p, SDB_INVALID, c->at, "missing datatype for %s.%s" STRICT_TYPES, table,
                        c->name);
}

static bool names_own_type(const char *name)
{
    struct strict type;

    return sdb__strict_find(name, &type) && strict_is_own(type);
}

/* The one place where the options of a table become the type and the policy of a column. */
static void define_type(struct parse *p, const struct table *table,
                        const struct column_definition *c, struct column *column)
{
    const bool is_standard = table->is_standard || column->is_marked;
    const bool is_strict = table->strict || is_standard;

    column->affinity = (uint8_t)sdb__affinity_of(c->type);
    if ((is_strict || !c->has_quoted_type) && sdb__nested_column_define(p, column, is_strict)) {
        column->policy = POLICY_ROUND;
        return;
    }
    if (is_standard ? !sdb__standard_column_define(column)
                    : is_strict || (table->is_typed && names_own_type(c->type)))
        take_type(p, table->name, c, column);
    column->policy = !column->strict.type ? POLICY_KEEP
                     : is_standard        ? POLICY_ROUND : table->policy;
}

static void take_note(struct parse *p, const struct column_definition *c, struct column *column)
{
    const unsigned type = column->strict.type;
    const char *at = p->text + c->at, *end;

    if (type != STRICT_JSON && type != STRICT_ANY && type != STRICT_DECIMAL) return;
    end = p->end ? p->end : strchr(at, 0);
    (void)next_word(&at, end); /* the column's name */
    if (p->status == SDB_OK)
        p->status = sdb__note_apply(p->arena, sdb__note_after(at, end), &column->strict);
}

static void add_columns(struct parse *p, struct table *table, const struct definition *d)
{
    const bool has_marks = p->end || strstr(p->text, DIALECT_STANDARD);
    unsigned count = 0, own = 0;

    for (const struct column_definition *c = d->columns; c; c = c->next) count++;
    if (count > COLUMNS_MOST)
        sdb__parse_fail(p, SDB_LIMIT, d->at, "too many columns on %s; the limit is %d", table->name,
                        COLUMNS_MOST);
    if (d->is_unchecked && (!d->is_typed || table->strict))
        sdb__parse_fail(p, SDB_INVALID, d->at, "UNCHECKED needs TYPED, and excludes STRICT");
    table->columns = sdb__parse_array(p, count, sizeof *table->columns);
    for (const struct column_definition *c = d->columns; c && p->status == SDB_OK; c = c->next) {
        struct column *column = &table->columns[table->column_count];

        if (sdb__table_column(table, c->name) >= 0)
            sdb__parse_fail(p, SDB_INVALID, c->at, "duplicate column name: %s", c->name);
        column->name = c->name;
        column->type = c->type;
        column->is_marked = has_marks && sdb__column_has_mark(p, c);
        define_type(p, table, c, column);
        take_note(p, c, column);
        for (const struct constraint *k = c->constraints.first; k; k = k->next)
            constrain_column(p, table, column, k);
        if (column->generated && column->standard)
            sdb__parse_fail(p, SDB_INVALID, c->at, "cannot use DEFAULT on a generated column");
        own += !column->generated;
        table->column_count++;
    }
    if (!own)
        sdb__parse_fail(p, SDB_INVALID, d->at, "must have at least one non-generated column");
}

/* ---- keys --------------------------------------------------------------------------------- */

static void add_index(struct table *table, struct index *index)
{
    struct index **last = &table->indexes;

    while (*last) last = &(*last)->next;
    index->table = table;
    *last = index;
}

/* The same columns, in the same order: one index does for both. */
static struct index *find_same(const struct table *table, const struct part *parts, unsigned count)
{
    for (struct index *index = table->indexes; index; index = index->next) {
        unsigned i = 0;

        while (i < count && i < index->count && parts_are_alike(&parts[i], &index->parts[i])) i++;
        if (i == count && i == index->count) return index;
    }
    return NULL;
}

/* What a second constraint says of a key that is there. */
static void merge_unique(struct parse *p, struct index *index, const struct constraint *c)
{
    if (c->conflict && index->conflict && c->conflict != index->conflict)
        sdb__parse_fail(p, SDB_INVALID, c->at, "conflicting ON CONFLICT clauses specified");
    if (c->conflict) index->conflict = c->conflict;
    if (c->kind == CONSTRAINT_PRIMARY) index->origin = ORIGIN_PRIMARY;
}

const char *sdb__constraint_name(struct parse *p, const struct table *table, unsigned number)
{
    const size_t size = strlen(table->name) + sizeof "sqlite_autoindex__4294967295";
    char *name = sdb__parse_array(p, size, 1);

    if (name) (void)snprintf(name, size, "sqlite_autoindex_%s_%u", table->name, number);
    return name;
}

static void add_unique(struct parse *p, struct table *table, struct part *parts, unsigned count,
                       const struct constraint *c)
{
    struct index *index = find_same(table, parts, count);
    unsigned number = 1;

    if (index) merge_unique(p, index, c);
    if (p->status != SDB_OK || index) return;
    for (index = table->indexes; index; index = index->next) number++;
    index = sdb__parse_array(p, 1, sizeof *index);
    if (!index) return;
    index->name = sdb__constraint_name(p, table, number);
    if (!index->name) return;
    index->parts = parts;
    index->count = count;
    index->unique = true;
    index->conflict = c->conflict;
    index->origin = c->kind == CONSTRAINT_PRIMARY ? ORIGIN_PRIMARY : ORIGIN_UNIQUE;
    add_index(table, index);
}

static void add_primary(struct parse *p, struct table *table, struct part *parts, unsigned count,
                        const struct constraint *c)
{
    struct column *first = &table->columns[parts[0].column];
    bool has_one = table->key_count || (table->rowid >= 0 && table->columns[table->rowid].is_key);

    for (const struct index *i = table->indexes; i; i = i->next)
        has_one = has_one || i->origin == ORIGIN_PRIMARY;
    if (has_one)
        sdb__parse_fail(p, SDB_INVALID, c->at, "table \"%s\" has more than one primary key",
                        table->name);
    for (unsigned i = 0; i < count; i++) {
        if (table->columns[parts[i].column].generated)
            sdb__parse_fail(p, SDB_INVALID, c->at,
                            "generated columns cannot be part of the PRIMARY KEY");
        table->columns[parts[i].column].is_key = true;
        if (table->without_rowid) table->columns[parts[i].column].not_null = true;
    }
    if (table->without_rowid) {
        table->key = parts;
        table->key_count = count;
        table->key_number = 1;
        for (const struct index *i = table->indexes; i; i = i->next) table->key_number++;
        table->rowid_conflict = c->conflict;
    } else if (count == 1 && parts[0].column == table->rowid) { /* a numbered column */
        table->rowid_conflict = c->conflict;
    } else if (count == 1 && table->rowid < 0 && (!parts[0].descending || c->columns.count) &&
               !(table->is_standard && first->standard) && /* a rowid ignores its DEFAULT */
               sdb__name_compare(first->type, "INTEGER") == 0) {
        table->rowid = parts[0].column;
        table->rowid_conflict = c->conflict;
        table->autoincrement = c->autoincrement;
    } else {
        for (unsigned i = 0; i < count && table->strict; i++)
            table->columns[parts[i].column].not_null = true;
        if (c->autoincrement)
            sdb__parse_fail(p, SDB_INVALID, c->at,
                            "AUTOINCREMENT is only allowed on an INTEGER PRIMARY KEY");
        add_unique(p, table, parts, count, c);
    }
}

/* Calls the indexes of constraints by their numbers, of which the primary key's is left out. */
static void name_indexes(struct parse *p, struct table *table)
{
    unsigned number = 1;

    for (struct index *i = table->indexes; i; i = i->next, number++) {
        if (number == table->key_number) number++;
        i->name = sdb__constraint_name(p, table, number);
    }
}

/* WITHOUT ROWID: the rows are an index of their key already. */
static void spare_twin(struct parse *p, struct table *table)
{
    struct index *twin = find_same(table, table->key, table->key_count), **at = &table->indexes;

    if (twin) {
        for (; *at != twin; at = &(*at)->next) table->twin_place++;
        *at = twin->next;
        table->twin = twin;
        if (table->twin_place < table->key_number) table->key_number = table->twin_place + 1;
        if (!table->rowid_conflict) table->rowid_conflict = twin->conflict;
    }
    name_indexes(p, table);
}

sdb_status sdb__table_key_last(struct parse *p, struct table *table)
{
    struct index **at = &table->indexes;

    if (table->twin) {
        for (unsigned i = 0; i < table->twin_place; i++) at = &(*at)->next;
        table->twin->table = table;
        table->twin->next = *at;
        *at = table->twin;
        table->twin = NULL;
    }
    table->key_number = 1;
    for (const struct index *i = table->indexes; i; i = i->next) table->key_number++;
    name_indexes(p, table);
    return p->status;
}

static void add_key(struct parse *p, struct table *table, struct part *parts, unsigned count,
                    const struct constraint *c)
{
    if (!parts || p->status != SDB_OK) return;
    if (c->kind == CONSTRAINT_PRIMARY)
        add_primary(p, table, parts, count, c);
    else
        add_unique(p, table, parts, count, c);
}

static void add_reference(struct parse *p, struct table *table, const struct constraint *c,
                          int own)
{
    struct reference *r = sdb__parse_array(p, 1, sizeof *r), **last = &table->references;
    unsigned count = 0;

    if (!r) return;
    r->columns = sdb__parse_array(p, c->columns.count + 1, sizeof *r->columns);
    if (!r->columns) return;
    r->count = c->columns.count ? c->columns.count : 1;
    r->columns[0] = own;
    for (const struct item *i = c->columns.first; i; i = i->next) {
        r->columns[count] = sdb__table_column(table, i->name);
        if (r->columns[count++] < 0)
            sdb__parse_fail(p, SDB_INVALID, i->at,
                            "unknown column \"%s\" in foreign key definition", i->name);
    }
    if (r->count > REFERENCE_MOST)
        sdb__parse_fail(p, SDB_LIMIT, c->at, "too many columns in a foreign key; the limit is %d",
                        REFERENCE_MOST);
    r->parent = c->text;
    r->target = c->target;
    r->actions = c->actions;
    if (r->target.count && r->target.count != r->count)
        sdb__parse_fail(p, SDB_INVALID, c->at, "number of columns in foreign key does not match "
                        "the number of columns in the referenced table");
    while (*last) last = &(*last)->next;
    *last = r;
}

/* What a column's constraints say of other tables. */
static void add_references(struct parse *p, struct table *table, const struct constraint *c,
                           int column)
{
    for (; c; c = c->next) {
        struct reference *last = table->references;

        if (c->kind == CONSTRAINT_REFERENCES) add_reference(p, table, c, column);
        while (last && last->next) last = last->next;
        if (c->kind == CONSTRAINT_DEFERRABLE && last) last->actions.deferred = c->actions.deferred;
    }
}

/* Those of the columns, and then those of the table. */
static void add_keys(struct parse *p, struct table *table, const struct definition *d)
{
    struct part *parts;
    int number = 0;
    unsigned count = 0;

    for (const struct column_definition *c = d->columns; c; c = c->next)
        add_references(p, table, c->constraints.first, number++);
    number = 0;
    for (const struct column_definition *c = d->columns; c; c = c->next, number++)
        for (const struct constraint *k = c->constraints.first; k; k = k->next) {
            struct part *part;

            if (k->kind != CONSTRAINT_PRIMARY && k->kind != CONSTRAINT_UNIQUE) continue;
            part = sdb__parse_array(p, 1, sizeof *part);
            if (!part) return;
            *part = (struct part){.column = number, .descending = k->descending,
                                  .collation = table->columns[number].collation};
            name_own_collation(table, part);
            add_key(p, table, part, 1, k);
        }
    for (const struct constraint *k = d->constraints.first; k; k = k->next) {
        if (k->kind == CONSTRAINT_NULL) continue; /* a name alone */
        if (k->kind == CONSTRAINT_CHECK) {
            add_check(p, table, k);
            continue;
        }
        if (k->kind == CONSTRAINT_REFERENCES) {
            add_reference(p, table, k, 0);
            continue;
        }
        parts = parts_of(p, table, &k->columns, false, &count);
        add_key(p, table, parts, count, k);
    }
    if (table->without_rowid && !table->key_count)
        sdb__parse_fail(p, SDB_INVALID, d->at, "PRIMARY KEY missing on table %s", table->name);
    if (table->without_rowid && p->status == SDB_OK) spare_twin(p, table);
}

/* A table engine has no indexes. One that gives the table a key may take it from PRIMARY KEY. */
static void take_engine(struct parse *p, struct table *table, const struct definition *d)
{
    const char *refused = table->without_rowid ? "WITHOUT ROWID"
                          : table->rowid >= 0  ? "PRIMARY KEY" : NULL;

    for (const struct index *i = table->indexes; i && !refused; i = i->next)
        if (i->origin != ORIGIN_PRIMARY) refused = "UNIQUE";
    if (!refused) {
        const bool has_key = table->indexes != NULL;

        table->indexes = NULL;
        sdb__engine_tables.define(p, table, d->at);
        if (has_key && !table->without_rowid) refused = "PRIMARY KEY";
    }
    if (refused)
        sdb__parse_fail(p, SDB_INVALID, d->at, "ENGINE = %.100s does not support %s",
                        table->spec->name, refused);
}

sdb_status sdb__table_define(struct parse *p, const struct definition *definition,
                             struct table **out)
{
    struct table *table = sdb__parse_array(p, 1, sizeof *table);

    if (!table) return SDB_NOMEM;
    table->name = definition->name;
    table->rowid = ROWID;
    table->without_rowid = definition->without_rowid;
    table->is_standard = definition->is_standard;
    table->strict = definition->strict || (definition->is_standard && definition->columns);
    table->is_typed = definition->is_typed;
    table->policy = table->is_standard         ? POLICY_ROUND
                    : definition->is_unchecked ? POLICY_KEEP : POLICY_REFUSE;
    table->engine = definition->engine;
    table->spec = definition->method;
    table->method = table->spec ? &sdb__virtual_tables : &sdb__row_tables;
    if (definition->select && !definition->columns) {
        table->is_view = true;
        table->materialization = definition->materialization;
        table->names = definition->keys;
    } else if (!table_is_virtual(table)) {
        add_columns(p, table, definition);
        if (p->status == SDB_OK && table->is_standard)
            sdb__standard_table_number(p, table, definition);
        if (p->status == SDB_OK) add_keys(p, table, definition);
        if (p->status == SDB_OK && table->spec) take_engine(p, table, definition);
    }
    TRY(p->status);
    *out = table;
    return SDB_OK;
}

static void check_method_index(struct parse *p, const struct definition *d,
                               const struct table *table)
{
    if (d->unique)
        sdb__parse_fail(p, SDB_INVALID, d->at, "a %s index cannot be UNIQUE", d->method->name);
    if (table->without_rowid)
        sdb__parse_fail(p, SDB_INVALID, d->at, "a %s index needs rowids, and %s is a WITHOUT ROWID "
                        "table", d->method->name, table->name);
    for (const struct item *key = d->keys.first; key; key = key->next)
        if (key->expr->kind == EXPR_VALUE || key->expr->kind == EXPR_COLLATE)
            sdb__parse_fail(p, SDB_INVALID, key->expr->at, "a key of a %s index cannot be a "
                            "literal or have COLLATE", d->method->name);
}

sdb_status sdb__index_define(struct parse *p, const struct definition *definition,
                             struct table *table, struct index **out)
{
    struct index *index = sdb__parse_array(p, 1, sizeof *index);

    if (!index) return SDB_NOMEM;
    index->name = definition->name;
    index->unique = definition->unique;
    judge_rule(p, definition->where, "partial index WHERE clauses");
    index->where = definition->where;
    index->text = p->text;
    index->spec = definition->method;
    if (index->spec) check_method_index(p, definition, table);
    if (table->is_view && (index->spec || index->where))
        sdb__parse_fail(p, SDB_INVALID, definition->at, "an index of a materialized view cannot "
                        "have %s", index->spec ? "USING" : "WHERE");
    index->parts = parts_of(p, table, &definition->keys, true, &index->count);
    TRY(p->status);
    for (unsigned i = 0; i < index->count && !table->is_view; i++) {
        judge_rule(p, index->parts[i].expr, "index expressions");
        index->has_expressions = index->has_expressions || index->parts[i].expr;
    }
    TRY(p->status);
    add_index(table, index);
    *out = index;
    return SDB_OK;
}
