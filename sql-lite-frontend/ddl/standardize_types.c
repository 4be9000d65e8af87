/* SPDX-License-Identifier: Apache-2.0 */
/* standardize_types.c: the standard type of each column, and which values it keeps exactly. */
#include <stdio.h>

#include "engine/text/timestamp.h"
#include "sql-lite-frontend/ddl/column_types.h"
#include "sql-lite-frontend/ddl/standardize_job.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/types/stored_value.h"
#include "sql-lite-frontend/types/typed_value.h"

static sdb_status define_from(struct arena *arena, struct sql_text *t, struct table **out)
{
    const char *text;
    struct parse p;
    size_t size;

    TRY(sdb__text_keep(t, arena, &text));
    TRY(sdb__parse_statement(arena, text, strlen(text), &p, &size));
    return sdb__table_define(&p, p.statement->definition, out);
}

/* *out is a standard table with one column of a type, or NULL if there is no such type. */
static sdb_status probe_type(const struct standardizer *z, const char *type, size_t size,
                             struct table **out)
{
    struct sql_text t = standardizer_text(z, "CREATE TABLE " DIALECT_STANDARD " t(c ");
    sdb_status status;

    sdb__text_add_bytes(&t, type, size);
    sdb__text_add(&t, ")");
    status = define_from(&z->stmt->arena, &t, out);
    if (status != SDB_OK) *out = NULL;
    return status_is_finding(status) ? SDB_OK : status;
}

static bool is_same_type(struct strict a, struct strict b)
{
    return (a.type == STRICT_INT ? STRICT_INTEGER : a.type) ==
               (b.type == STRICT_INT ? STRICT_INTEGER : b.type) &&
           a.precision == b.precision && a.nested == b.nested;
}

/* *out is the name that a column's type needs, "" for no type, or NULL if its own will do. */
static sdb_status choose_type(const struct standardizer *z, const struct column *old,
                              const char **out)
{
    static const char *const by_affinity[] = {[AFFINITY_BLOB] = "BLOB", [AFFINITY_TEXT] = "TEXT",
                                              [AFFINITY_INTEGER] = "BIGINT",
                                              [AFFINITY_REAL] = "DOUBLE"};
    const size_t stem = strcspn(old->type, "(");
    char buffer[STRICT_NAME_MAX];
    const char *name = old->type;
    size_t size = stem;
    struct table *probe;

    TRY(probe_type(z, old->type, strlen(old->type), &probe));
    *out = NULL;
    if (old->strict.type) { /* a table engine may have its own reading of the name */
        if (probe && !probe->first_number &&
            (!probe->columns->strict.type || is_same_type(probe->columns->strict, old->strict)))
            return SDB_OK;
        name = old->strict.type == STRICT_INTEGER ? "BIGINT"
                                                  : sdb__strict_name(old->strict, buffer);
        size = strlen(name);
    } else if (probe) {
        if (probe->first_number) *out = "BIGINT"; /* SERIAL has not numbered its rows */
        return SDB_OK;
    } else if (old->affinity != AFFINITY_NUMERIC) {
        *out = by_affinity[old->affinity];
        return SDB_OK;
    } else {
        TRY(probe_type(z, old->type, stem, &probe)); /* DATETIME(6) */
        if (!probe || probe->first_number) size = 0;
    }
    *out = sdb__string_keep(&z->stmt->arena, name, size);
    return *out ? SDB_OK : SDB_NOMEM;
}

static sdb_status edit_type(struct standardizer *z, struct subject *s,
                            const struct column_definition *c, const struct column *old)
{
    struct edited_token *first = sdb__edits_at(&s->edits, c->at) + 1;
    const char *text = s->edits.text, *name;
    const char *end = sdb__column_type_end(first->token.text, text + strlen(text));
    char reason[160];

    TRY(choose_type(z, old, &name));
    if (!name && !c->has_quoted_type) return SDB_OK;
    if (end <= first->token.text) return SDB_OK;
    sdb__edits_remove(first, sdb__edits_at(&s->edits, (size_t)(end - text)));
    first->replacement = name ? name : old->type;
    if (!name) return SDB_OK;
    (void)snprintf(reason, sizeof reason, *name ? "the type becomes %s"
                                                : "the type is unknown, so the column will have "
                                                  "none, and convert no value%s", name);
    return sdb__standardize_report(z, s, (struct finding){.column = old->name, .value = old->type,
                                                          .reason = reason});
}

/* A standard table has its own rules in place of these options. */
static void remove_typing_options(const struct subject *s)
{
    struct edited_token *open = sdb__edits_seek(s->edits.tokens, "(");
    struct edited_token *option = sdb__edits_seek(open + 1, "") + 1;
    bool has_kept = false;

    for (struct edited_token *comma = NULL; option->token.size; option = comma + 1) {
        struct edited_token *end = sdb__edits_seek(option, ",");
        const bool goes = sdb__edits_is(option, "STRICT TYPED UNCHECKED");

        if (comma && (goes || !has_kept)) sdb__edits_remove(comma, option);
        if (goes) sdb__edits_remove(option, end);
        has_kept |= !goes;
        comma = end;
        if (!end->token.size) break;
    }
}

/* SQLite ignores the default of an INTEGER PRIMARY KEY, where the standard dialect would use it. */
static sdb_status remove_rowid_default(struct standardizer *z, const struct subject *s,
                                       const struct column_definition *column)
{
    for (const struct constraint *c = column->constraints.first; c; c = c->next) {
        if (c->kind != CONSTRAINT_DEFAULT) continue;
        sdb__edits_remove(sdb__edits_at(&s->edits, c->at) - 1,
                          sdb__edits_at(&s->edits, c->at + c->size));
        TRY(sdb__standardize_report(
            z, s, (struct finding){.column = column->name,
                                   .reason = "the default of the rowid had no effect, and goes"}));
    }
    return SDB_OK;
}

sdb_status sdb__standardize_types(struct standardizer *z, struct subject *s)
{
    const struct table *old = s->table;
    struct sql_text t;
    sdb_status status;
    int i = 0;

    for (const struct column_definition *c = s->definition->columns; c; c = c->next, i++) {
        TRY(edit_type(z, s, c, &old->columns[i]));
        if (i == old->rowid) TRY(remove_rowid_default(z, s, c));
    }
    remove_typing_options(s);
    t = standardizer_text(z, "");
    sdb__edits_write(s->edits.tokens, s->edits.tokens + s->edits.count, &t);
    status = define_from(&z->stmt->arena, &t, &s->new);
    if (status == SDB_OK && (s->new->rowid != old->rowid ||
                             s->new->column_count != old->column_count))
        status = FAIL(SDB_INVALID, "the table would have other columns, or another rowid");
    if (status != SDB_OK) s->new = NULL;
    return sdb__standardize_report_status(z, s, NULL, status);
}

bool sdb__standardize_keeps_rows(const struct subject *s)
{
    for (unsigned i = 0; i < s->table->column_count; i++) {
        const struct column *old = &s->table->columns[i], *new = &s->new->columns[i];

        if (old->generated || !is_same_type(old->strict, new->strict)) return false;
    }
    return table_has_engine(s->table) && s->table->strict;
}

/* ---- values ------------------------------------------------------------------------------- */

static bool is_same_number(struct arena *arena, struct value old, struct value new)
{
    if (old.type == VALUE_TEXT && new.type == VALUE_TEXT)
        return sdb__value_compare(&old, &new, ORDERED_DECIMAL) == 0;
    if (sdb__value_apply(arena, AFFINITY_NUMERIC, &old) != SDB_OK ||
        sdb__value_apply(arena, AFFINITY_NUMERIC, &new) != SDB_OK)
        return false;
    return sdb__value_compare(&old, &new, ORDERED_BYTES) == 0;
}

static const char *time_loss(struct strict type, const struct value *old, const struct value *new)
{
    struct datetime before, after;
    struct timestamp time;

    if (old->type == VALUE_TEXT &&
        sdb__timestamp_parse(old->data, old->size, TIMESTAMP_LENIENT, &time)) {
        if (time.fraction_digits > 9) return "would lose digits of its fraction";
        if (time.offset_s && type.type != STRICT_TIMESTAMPTZ) return "would lose its UTC offset";
    }
    if (!sdb__time_literal_read(old, &before)) return NULL; /* it is a time of day */
    if (type.type == STRICT_TIME) return "would lose its date";
    if (sdb__time_literal_read(new, &after) && before.seconds == after.seconds &&
        before.nanos == after.nanos)
        return NULL;
    return "would lose its time of day";
}

/* What a value has lost in a conversion that succeeded; NULL: at most its spelling. */
static const char *loss_of(const struct column *column, struct arena *arena, struct value old,
                           struct value new)
{
    const struct strict type = column->strict;

    if (sdb__value_compare(&old, &new, ORDERED_BYTES) == 0) return NULL;
    if (strict_is_datetime(type) || type.type == STRICT_TIME) return time_loss(type, &old, &new);
    if (type.type == STRICT_BOOLEAN && old.type == VALUE_TEXT) return NULL;
    if (strict_is_number(type) || value_is_number(&old))
        return is_same_number(arena, old, new) ? NULL : "would be rounded";
    if (type.type != STRICT_BLOB || column_is_vector(column, &(struct embedding){0}) ||
        sdb__type_name_is_spatial(column->type))
        return NULL;
    return "would no longer be text";
}

sdb_status sdb__standardize_value(const struct subject *s, unsigned column, struct arena *arena,
                                  struct value *value)
{
    const struct column *new = &s->new->columns[column];
    const struct value old = *value;
    char before[EXCERPT_SIZE], after[EXCERPT_SIZE];
    const char *loss;
    sdb_status status;

    if (value->type == VALUE_NULL) return SDB_OK;
    status = column_convert(new, arena, value);
    if (status == SDB_END) return sdb__column_refuse(s->new, new, value);
    TRY(status);
    loss = loss_of(new, arena, old, *value);
    if (!loss) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "%s %s: %s column %s.%s would store %s",
                sdb__standardize_excerpt(&old, before), loss, new->type, s->name, new->name,
                sdb__standardize_excerpt(value, after));
}
