/* SPDX-License-Identifier: Apache-2.0 */
/*
 * standardize_rows.c: finds the rows that a converted table would refuse or change.
 *
 * It holds one row at a time. Equal keys are found by a query, which spills like any.
 */
#include <stdio.h>

#include "sql-lite-frontend/ddl/standardize_job.h"
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/parse/dialect.h"

enum { KEY_TEXT_SIZE = 4 * EXCERPT_SIZE };

/* ---- the key of a row --------------------------------------------------------------------- */

/* NULL if columns have taken every name of the rowid. */
static const char *visible_rowid(const struct table *table)
{
    static const char *const names[] = {"rowid", "_rowid_", "oid"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (sdb__table_column(table, names[i]) < 0) return names[i];
    return table->rowid >= 0 ? table->columns[table->rowid].name : NULL;
}

static unsigned key_width(const struct table *table)
{
    return table->without_rowid ? table->key_count : 1;
}

static void add_key_name(struct sql_text *t, unsigned part)
{
    char name[32];

    (void)snprintf(name, sizeof name, "sdb key %u", part);
    sdb__text_name(t, name);
}

/* Writes the result columns that identify a row, each followed by a comma. */
static void add_row_key(struct sql_text *t, const struct table *table)
{
    for (unsigned i = 0; i < key_width(table); i++) {
        const char *name = table->without_rowid ? table->columns[table->key[i].column].name
                                                : visible_rowid(table);

        if (name) sdb__text_name(t, name);
        sdb__text_add(t, name ? " AS " : "NULL AS ");
        add_key_name(t, i);
        sdb__text_add(t, ", ");
    }
}

/* The first `width` columns of the current row. */
static const char *key_text(const sdb_stmt *rows, unsigned width, char out[KEY_TEXT_SIZE])
{
    size_t size = 0;

    *out = '\0';
    for (unsigned i = 0; i < width && size < KEY_TEXT_SIZE; i++) {
        char part[EXCERPT_SIZE];

        size += (size_t)snprintf(out + size, KEY_TEXT_SIZE - size, "%s%s", i ? ", " : "",
                                 sdb__standardize_excerpt(sdb__method_column(rows, i), part));
    }
    return out;
}

/* Reports a finding for each row of a query that begins with `width` key columns. */
static sdb_status report_rows(struct standardizer *z, const struct subject *s, struct sql_text *t,
                              unsigned width, struct finding finding)
{
    char key[KEY_TEXT_SIZE], value[EXCERPT_SIZE];
    sdb_stmt *rows = NULL;
    sdb_status status = sdb__nested_prepare(z->sql, t, &rows);

    while (status == SDB_OK && (status = nested_next(rows)) == SDB_OK) {
        finding.key = key_text(rows, width, key);
        finding.value = sdb__standardize_excerpt(sdb__method_column(rows, width), value);
        status = sdb__standardize_report(z, s, finding);
    }
    nested_free(rows);
    return status == SDB_END ? SDB_OK : sdb__standardize_report_status(z, s, NULL, status);
}

/* ---- columns that others rely on ---------------------------------------------------------- */

/* The column of `parent` that a part of a foreign key refers to; negative if there is none. */
static int referenced_column(const struct table *parent, const struct reference *r, unsigned part)
{
    const struct item *target = r->target.first;

    for (unsigned i = 0; target && i < part; i++) target = target->next;
    if (target) return sdb__table_column(parent, target->name);
    if (parent->without_rowid) return part < parent->key_count ? parent->key[part].column : ROWID;
    for (const struct index *i = parent->indexes; i; i = i->next)
        if (i->origin == ORIGIN_PRIMARY && part < i->count) return i->parts[part].column;
    return parent->rowid;
}

static bool converts_alike(const struct standardizer *z, const struct column *column,
                           const struct table *other, int other_column)
{
    const struct subject *s = sdb__standardize_subject(z, other);
    const struct strict type = (s->new ? s->new : other)->columns[other_column].strict;

    return type.type == column->strict.type && type.places == column->strict.places;
}

/* A table that has copies of a column's values, and would keep their old spelling; or NULL. */
static const struct table *holder_of_copies(const struct standardizer *z, const struct subject *s,
                                            int column)
{
    const struct column *new = &s->new->columns[column];

    for (const struct reference *r = s->table->references; r; r = r->next) {
        const struct table *parent = sdb__schema_table(z->schema, z->database, r->parent);

        for (unsigned i = 0; parent && parent->columns && i < r->count; i++) {
            const int other = referenced_column(parent, r, i);

            if (r->columns[i] == column && other >= 0 && !converts_alike(z, new, parent, other))
                return parent;
        }
    }
    for (struct child_key k = {0}; sdb__schema_next_child(z->schema, s->table, &k);)
        for (unsigned i = 0; i < k.reference->count; i++)
            if (referenced_column(s->table, k.reference, i) == column &&
                !converts_alike(z, new, k.table, k.reference->columns[i]))
                return k.table;
    for (const struct subject *v = z->subjects; v; v = v->next)
        if (v->kind == SUBJECT_TABLE && table_is_virtual(v->table) &&
            sdb__standardize_mentions(v, s->name) && sdb__standardize_mentions(v, new->name))
            return v->table;
    return NULL;
}

/* ---- values, CHECK constraints and generated columns -------------------------------------- */

struct row_check {
    struct standardizer *z;
    struct subject *subject;
    sdb_stmt *rows;   /* the key, and then all columns */
    sdb_stmt *insert; /* into the trial's table, returning all columns; NULL: it has no rules */
    struct arena arena; /* of the current row */
    struct column_tally {
        uint64_t respelled;
        const struct table *holder;
        char example[2 * EXCERPT_SIZE + 16];
    } *tallies;
    int64_t count;
    bool has_rowid_gap;
};

static struct value old_value(const struct row_check *c, unsigned column)
{
    return *sdb__method_column(c->rows, key_width(c->subject->table) + column);
}

static sdb_status report_value(const struct row_check *c, unsigned column, enum severity severity,
                               const char *reason)
{
    const struct value value = old_value(c, column);
    char key[KEY_TEXT_SIZE], excerpt[EXCERPT_SIZE];

    return sdb__standardize_report(
        c->z, c->subject,
        (struct finding){.severity = severity, .column = c->subject->table->columns[column].name,
                         .key = key_text(c->rows, key_width(c->subject->table), key),
                         .value = sdb__standardize_excerpt(&value, excerpt), .reason = reason});
}

static sdb_status note_spelling(struct row_check *c, unsigned column, const struct value *new)
{
    const struct value old = old_value(c, column);
    struct column_tally *tally = &c->tallies[column];
    char before[EXCERPT_SIZE], after[EXCERPT_SIZE];

    /* A number equals the decimal that it becomes, also in a foreign key. */
    if (sdb__value_compare(&old, new, ORDERED_BYTES) == 0 ||
        (value_is_number(&old) && c->subject->new->columns[column].strict.type == STRICT_DECIMAL))
        return SDB_OK;
    c->subject->may_collide = true;
    if (!tally->respelled++) {
        tally->holder = holder_of_copies(c->z, c->subject, (int)column);
        (void)snprintf(tally->example, sizeof tally->example, "%s becomes %s",
                       sdb__standardize_excerpt(&old, before),
                       sdb__standardize_excerpt(new, after));
    }
    if (!tally->holder) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "it would become %s, and no longer match its copy in table %s",
                sdb__standardize_excerpt(new, after), tally->holder->name);
}

static sdb_status check_value(struct row_check *c, unsigned column)
{
    const struct column *new = &c->subject->new->columns[column];
    struct value value = old_value(c, column);

    if (value.type == VALUE_NULL && new->not_null)
        return FAIL(SDB_CONSTRAINT, "NOT NULL constraint failed: %s.%s", c->subject->name,
                    new->name);
    TRY(sdb__standardize_value(c->subject, column, &c->arena, &value));
    return note_spelling(c, column, &value);
}

static sdb_status compare_generated(struct row_check *c, unsigned column)
{
    const struct value *new = sdb__method_column(c->insert, column);
    struct value old = old_value(c, column);
    char excerpt[EXCERPT_SIZE], reason[2 * EXCERPT_SIZE];

    TRY(sdb__standardize_value(c->subject, column, &c->arena, &old));
    if (sdb__value_compare(&old, new, sdb__strict_collation(
                                          c->subject->new->columns[column].strict)) == 0)
        return SDB_OK;
    (void)snprintf(reason, sizeof reason, "the generated value would be %s",
                   sdb__standardize_excerpt(new, excerpt));
    return report_value(c, column, SEVERITY_CHANGE, reason);
}

static sdb_status try_insert(void *context)
{
    struct row_check *c = context;
    const struct table *table = c->subject->table;
    unsigned number = 0;
    sdb_status status;

    for (unsigned i = 0; i < table->column_count; i++)
        if (!table->columns[i].generated)
            TRY(nested_bind(c->insert, ++number, old_value(c, i)));
    status = nested_next(c->insert);
    for (unsigned i = 0; status == SDB_OK && i < table->column_count; i++)
        if (table->columns[i].generated) status = compare_generated(c, i);
    nested_reset(c->insert);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status check_row(struct row_check *c)
{
    char key[KEY_TEXT_SIZE];
    bool fits = true;
    sdb_status status;

    sdb__arena_reset(&c->arena);
    c->has_rowid_gap |= sdb__value_integer(stmt_value_at(c->rows, 0)) != ++c->count;
    for (unsigned i = 0; i < c->subject->table->column_count; i++) {
        status = check_value(c, i);
        fits &= status == SDB_OK;
        TRY(status == SDB_CONSTRAINT ? report_value(c, i, SEVERITY_ERROR, sdb_errmsg()) : status);
    }
    if (!fits || !c->insert) return SDB_OK;
    status = sdb__standardize_undone(c->z, false, try_insert, c);
    if (status == SDB_OK) return SDB_OK;
    return sdb__standardize_report_status(
        c->z, c->subject, key_text(c->rows, key_width(c->subject->table), key), status);
}

static sdb_status prepare_insert(struct row_check *c)
{
    const struct table *table = c->subject->table;
    bool has_rules = table->checks != NULL;
    const char *separator = "";
    struct sql_text t;

    for (unsigned i = 0; i < table->column_count; i++)
        has_rules |= table->columns[i].generated != NULL;
    if (!has_rules) return SDB_OK;
    t = standardizer_text(c->z, "INSERT OR ABORT INTO temp.");
    sdb__text_name(&t, table->name);
    sdb__text_add(&t, " VALUES (");
    for (unsigned i = 0; i < table->column_count; i++) {
        if (table->columns[i].generated) continue;
        sdb__text_add(&t, separator);
        sdb__text_add(&t, "?");
        separator = ", ";
    }
    sdb__text_add(&t, ") RETURNING *");
    return sdb__nested_prepare(c->z->sql, &t, &c->insert);
}

/* Whether a view or trigger may read a column, by its name or through `*`. */
static bool may_read_column(const struct subject *reader, const struct table *table,
                            const char *column)
{
    if (reader->table != table && !sdb__standardize_mentions(reader, table->name)) return false;
    for (const struct edited_token *t = reader->edits.tokens; t->token.size; t++)
        if (sdb__edits_is(t + 1, "*") && sdb__edits_is(t, "SELECT DISTINCT ALL , .")) return true;
    return sdb__standardize_mentions(reader, column);
}

/* Values that get another form may also compare, sort and group differently. */
static sdb_status report_readers(const struct row_check *c, unsigned column)
{
    const struct table *table = c->subject->table;
    const char *name = table->columns[column].name;
    char reason[4 * EXCERPT_SIZE];

    (void)snprintf(reason, sizeof reason, "it reads values of table %.40s that change, and may "
                   "compare differently: %s", table->name, c->tallies[column].example);
    for (const struct subject *s = c->z->subjects; s; s = s->next)
        if (s->is_selected && s->kind >= SUBJECT_VIEW && may_read_column(s, table, name))
            TRY(sdb__standardize_report(c->z, s, (struct finding){.severity = SEVERITY_CHANGE,
                                                                  .column = name,
                                                                  .reason = reason}));
    return SDB_OK;
}

static sdb_status report_tallies(const struct row_check *c)
{
    const struct table *table = c->subject->table;
    char reason[3 * EXCERPT_SIZE];

    for (unsigned i = 0; i < table->column_count; i++) {
        if (!c->tallies[i].respelled) continue;
        (void)snprintf(reason, sizeof reason, "values that get the form of their type: %llu; %s",
                       (unsigned long long)c->tallies[i].respelled, c->tallies[i].example);
        TRY(sdb__standardize_report(c->z, c->subject,
                                    (struct finding){.column = table->columns[i].name,
                                                     .reason = reason}));
        TRY(report_readers(c, i));
    }
    if (!table->spec || table->without_rowid || !c->has_rowid_gap ||
        sdb__standardize_keeps_rows(c->subject))
        return SDB_OK;
    return sdb__standardize_report(
        c->z, c->subject,
        (struct finding){.severity = SEVERITY_CHANGE,
                         .reason = "its rows get new rowids, which its engine cannot set"});
}

sdb_status sdb__standardize_check_rows(struct standardizer *z, struct subject *s)
{
    struct row_check c = {.z = z, .subject = s, .arena = {.allocator = z->stmt->run.allocator}};
    struct sql_text t;
    sdb_status status;

    c.tallies = sdb__parse_array(&z->stmt->parse, s->table->column_count, sizeof *c.tallies);
    if (!c.tallies) return SDB_NOMEM;
    t = standardizer_text(z, "SELECT ");
    add_row_key(&t, s->table);
    sdb__text_add(&t, "* FROM ");
    sdb__text_table(&t, s->table);
    status = sdb__nested_prepare(z->sql, &t, &c.rows);
    if (status == SDB_OK) status = prepare_insert(&c);
    while (status == SDB_OK && (status = nested_next(c.rows)) == SDB_OK) status = check_row(&c);
    nested_free(c.insert);
    nested_free(c.rows);
    sdb__arena_done(&c.arena);
    if (status == SDB_END) return report_tallies(&c);
    return sdb__standardize_report_status(z, s, NULL, status);
}

/* ---- keys --------------------------------------------------------------------------------- */

/* A subquery with the key of each row, and its values as they will be. */
static void add_converted_rows(struct sql_text *t, const struct subject *owner)
{
    const struct table *table = owner->table;

    sdb__text_add(t, "(SELECT ");
    add_row_key(t, table);
    for (unsigned i = 0; i < table->column_count; i++) {
        const struct column *column = &(owner->new ? owner->new : table)->columns[i];
        const bool is_cast = owner->new && (strict_is_own(column->strict) ||
                                            column->strict.type == STRICT_TEXT);

        sdb__text_add(t, i ? ", " : "");
        sdb__text_add(t, is_cast ? "TRY_CAST(" : "(");
        sdb__text_name(t, column->name);
        sdb__text_add(t, is_cast ? " AS " : "");
        if (is_cast) sdb__text_add(t, column->strict.type == STRICT_TEXT ? "TEXT" : column->type);
        sdb__text_add(t, ")");
        if (column->collation_text) sdb__text_add(t, " COLLATE ");
        if (column->collation_text) sdb__text_name(t, column->collation_text);
        sdb__text_add(t, " AS ");
        sdb__text_name(t, column->name);
    }
    sdb__text_add(t, " FROM ");
    sdb__text_table(t, table);
    sdb__text_add(t, ") AS ");
    sdb__text_name(t, table->name);
}

/* Writes the parts of a key. The text of an expression comes from the CREATE INDEX of `s`. */
static void add_parts(struct sql_text *t, const struct subject *s, const struct index *index,
                      unsigned count, const char *separator)
{
    struct edited_token *first = index->text ? sdb__edits_seek(s->edits.tokens, "(") + 1 : NULL;

    for (unsigned i = 0; i < count; i++) {
        const struct part *part = &index->parts[i];
        struct edited_token *end = first ? sdb__edits_seek(first, ",") : NULL;

        sdb__text_add(t, i ? separator : "");
        sdb__text_add(t, "(");
        if (part->column >= 0) {
            sdb__text_name(t, s->table->columns[part->column].name);
            if (part->collation_text) sdb__text_add(t, " COLLATE ");
            if (part->collation_text) sdb__text_name(t, part->collation_text);
        } else if (first) {
            sdb__edits_write(first, sdb__edits_seek(first, ", ASC DESC"), t);
        }
        sdb__text_add(t, ")");
        if (end) first = end + 1;
    }
}

static sdb_status check_key(struct standardizer *z, const struct subject *s,
                            const struct index *index)
{
    const struct table *table = s->table;
    struct sql_text t = standardizer_text(z, DIALECT_STANDARD " SELECT ");
    const int first = index->parts->column;

    for (unsigned i = 0; i < key_width(table); i++) {
        add_key_name(&t, i);
        sdb__text_add(&t, ", ");
    }
    add_parts(&t, s, index, 1, "");
    sdb__text_add(&t, " FROM ");
    add_converted_rows(&t, sdb__standardize_subject(z, table));
    sdb__text_add(&t, " WHERE ");
    add_parts(&t, s, index, index->count, " IS NOT NULL AND ");
    sdb__text_add(&t, " IS NOT NULL");
    if (index->where) {
        sdb__text_add(&t, " AND (");
        sdb__edits_write(sdb__edits_seek(s->edits.tokens, "WHERE") + 1,
                         s->edits.tokens + s->edits.count - 1, &t);
        sdb__text_add(&t, ")");
    }
    sdb__text_add(&t, " QUALIFY count(*) OVER (PARTITION BY ");
    add_parts(&t, s, index, index->count, ", ");
    sdb__text_add(&t, index->unique ? ") > 1" : ") < 0"); /* the latter only computes the keys */
    return report_rows(z, s, &t, key_width(table),
                       (struct finding){.severity = SEVERITY_ERROR,
                                        .column = first >= 0 ? table->columns[first].name : NULL,
                                        .reason = "another row would have the same unique key"});
}

sdb_status sdb__standardize_check_keys(struct standardizer *z, struct subject *s)
{
    const struct index *index = s->index;

    if (index) {
        const bool computes = index->has_expressions || index->where;
        const bool may_collide =
            index->unique && sdb__standardize_subject(z, s->table)->may_collide;

        return !index->spec && (computes || may_collide) ? check_key(z, s, index) : SDB_OK;
    }
    if (!s->may_collide) return SDB_OK;
    if (s->table->without_rowid) {
        const struct index key = table_key(s->new);

        TRY(check_key(z, s, &key));
    }
    for (index = s->new->indexes; index; index = index->next) TRY(check_key(z, s, index));
    return SDB_OK;
}

sdb_status sdb__standardize_check_orphans(struct standardizer *z, const struct subject *s)
{
    struct sql_text t = standardizer_text(z, "SELECT rowid, parent FROM pragma_foreign_key_check(");

    sdb__text_quote(&t, s->name, '\'');
    sdb__text_add(&t, ", ");
    sdb__text_quote(&t, s->table->schema, '\'');
    sdb__text_add(&t, ")");
    return report_rows(z, s, &t, 1,
                       (struct finding){.severity = SEVERITY_CHANGE,
                                        .reason = "the row has no parent in that table, and the "
                                                  "standard dialect enforces foreign keys"});
}
