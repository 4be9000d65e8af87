/* SPDX-License-Identifier: Apache-2.0 */
/*
 * load_schema.c: creates the table of an import, or fits an existing one to the file.
 *
 * A list or struct column that was created from one file must take the next, whose records may
 * have further fields. So it is widened where that loses nothing. If a member has values of another
 * type, a declared type converts or refuses them, but an inferred one gives way. Columns are added
 * only on request, because an unknown name is more often a mistake.
 */
#include "engine/base/ascii.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/files/import/member_merge.h"
#include "sql-lite-frontend/files/import/table_load.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/strict.h"

static bool loads_nested_type(const struct table_load *load)
{
    unsigned i = 0;

    while (i < load->count && !sdb__type_name_is_nested(load->types[i], true)) i++;
    return i < load->count;
}

static sdb_status create_loaded_table(struct table_load *load)
{
    const bool is_standard = load->sql->is_standard;
    struct sql_text text = {.allocator = load->options.allocator};

    sdb__text_add(&text, "CREATE TABLE ");
    sdb__text_add(&text, dialect_comment(is_standard));
    sdb__text_word(&text, load->table);
    sdb__text_add(&text, loads_nested_type(load) ? "(" INFERRED_TYPES_COMMENT " " : "(");
    for (unsigned i = 0; i < load->count; i++) {
        if (i) sdb__text_add(&text, ", ");
        sdb__text_word(&text, load->names[i]);
        sdb__text_add(&text, " ");
        sdb__text_add(&text, load->types[i]);
    }
    sdb__text_add(&text, is_standard ? ")" : ") STRICT");
    if (load->engine) sdb__text_add(&text, is_standard ? " ENGINE = " : ", ENGINE = ");
    for (const char *at = load->engine; at && *at; at++)
        sdb__text_add_bytes(&text, &(char){(char)(*at == '-' ? '_' : ascii_to_upper(*at))}, 1);
    return sdb__load_run(load, &text);
}

/* ---- an existing table -------------------------------------------------------------------- */

static sdb_status match_columns(const struct table_load *load)
{
    const sdb_import_options *o = &load->options;
    const struct phrase table = sdb__import_excerpt(load->table, strlen(load->table));
    const char *unknown = NULL;
    unsigned known = 0;

    if (load->copy && load->is_positional && load->count != load->target.count)
        return IMPORT_FAIL(o, SDB_INVALID, "the file has %u column%s, but COPY expects %u",
                           load->count, plural(load->count), load->target.count);
    if (load->is_positional && load->count != load->target.count)
        return IMPORT_FAIL(o, SDB_INVALID,
                           "the file has no header and %u column%s, but table %s has %u",
                           load->count, plural(load->count), table.text, load->target.count);
    for (unsigned i = 0; i < load->count; i++) {
        if (sdb__target_find(load->target, load->names[i], strlen(load->names[i])))
            known++;
        else if (!unknown)
            unknown = load->names[i];
    }
    if (unknown && !known && load->reader && load->reader->layout.has_header)
        return IMPORT_FAIL(o, SDB_INVALID,
                           "table %s has none of the columns that the first row names, such as %s; "
                           "to load by position, use %s, and %s if that row is a header",
                           table.text, EXCERPT(unknown, strlen(unknown)),
                           OPTION(o, "no-header", NULL), OPTION(o, "skip", "1"));
    if (unknown && !(o->flags & SDB_IMPORT_ADD_COLUMNS))
        return IMPORT_FAIL(o, SDB_INVALID,
                           "table %s has no column %s; add it with ALTER TABLE%s%s, or "
                           "import into a new table",
                           table.text, EXCERPT(unknown, strlen(unknown)), load->copy ? "" : " or ",
                           load->copy ? "" : OPTION(o, "add-columns", NULL));
    return SDB_OK;
}

static sdb_status alter_loaded_table(struct table_load *load, unsigned column, bool is_new,
                                     const char *type)
{
    struct sql_text text = {.allocator = load->options.allocator};

    sdb__text_add(&text, dialect_comment(load->is_standard));
    sdb__text_add(&text, "ALTER TABLE ");
    sdb__text_name(&text, load->table);
    sdb__text_add(&text, is_new ? " ADD COLUMN " : " ALTER COLUMN ");
    sdb__text_word(&text, load->names[column]);
    sdb__text_add(&text, is_new ? " " : " TYPE ");
    sdb__text_add(&text, type);
    TRY(sdb__load_run(load, &text));
    IMPORT_WARN(&load->options, "%s the column %s %s %.200s", is_new ? "added" : "widened",
                EXCERPT(load->names[column], strlen(load->names[column])), is_new ? "as" : "to",
                *type ? type : "ANY");
    return SDB_OK;
}

/* A member keeps its type, unless the file's values would be rounded or turned into text. */
static bool widen_member(struct nested_field *member, struct strict other)
{
    const bool is_integer = member->type.type == STRICT_INTEGER && !member->range;

    if ((is_integer && other.type == STRICT_REAL) ||
        (member->type.type == STRICT_DATE && strict_is_datetime(other)) ||
        (member->type.type == STRICT_ANY && strict_is_nested(other)))
        member->type = other;
    else if (is_integer && other.type == STRICT_DECIMAL)
        member->type = strict_of(STRICT_DECIMAL);
    return true;
}

static bool is_inferred_from_string(struct strict type)
{
    return type.type == STRICT_TEXT || type.type == STRICT_DATE || type.type == STRICT_TIMESTAMP;
}

static bool fits_any_member(struct strict type)
{
    return type.type == STRICT_ANY || type.type == STRICT_INTEGER || type.type == STRICT_REAL ||
           is_inferred_from_string(type);
}

/* Gives a member a type that keeps the values of both. Here, ANY stands for numbers and strings. */
static bool widen_mixed_member(struct nested_field *member, struct strict other)
{
    const struct strict own = member->type;
    const bool are_numbers = strict_is_number(own) && strict_is_number(other) &&
                             own.type != STRICT_BOOLEAN && other.type != STRICT_BOOLEAN;

    if (strict_to_code(own) == strict_to_code(other) || own.type == STRICT_JSON) return true;
    if (own.type == STRICT_ANY || (are_numbers && own.type == STRICT_INTEGER))
        return widen_member(member, other);
    if (are_numbers && other.type == STRICT_DECIMAL)
        member->type = strict_of(STRICT_DECIMAL);
    else if (is_inferred_from_string(own) && is_inferred_from_string(other))
        member->type = strict_of(STRICT_TEXT);
    else if (!are_numbers && fits_any_member(own) && fits_any_member(other))
        member->type = strict_of(STRICT_ANY);
    else
        return are_numbers;
    return true;
}

/* The same for a file without mixed members, in which ANY stands for only NULLs. */
static bool widen_inferred_member(struct nested_field *member, struct strict other)
{
    return other.type == STRICT_ANY || widen_mixed_member(member, other);
}

/* False: a cast to the member's type may succeed, and yet drop a part of a value. */
static bool keeps_values(struct nested_field *member, struct strict other)
{
    switch (member->type.type) {
    case STRICT_BOOLEAN: return !strict_is_number(other) || other.type == STRICT_BOOLEAN;
    case STRICT_INT:
    case STRICT_INTEGER: return other.type != STRICT_REAL && other.type != STRICT_DECIMAL;
    case STRICT_REAL: return other.type != STRICT_DECIMAL;
    case STRICT_DATE: return other.type != STRICT_TEXT;
    default: return true;
    }
}

/* Returns SDB_END if every stored value of a column returns unchanged from the type `wide`. */
static sdb_status find_rounded_value(const struct table_load *load, const char *column,
                                     struct strict own, struct strict wide)
{
    struct sql_text text = {.allocator = load->options.allocator};

    sdb__text_add(&text, DIALECT_STANDARD " SELECT 1 FROM (SELECT ");
    sdb__text_name(&text, column);
    sdb__text_add(&text, " AS v FROM ");
    sdb__text_name(&text, load->table);
    sdb__text_add(&text, ") WHERE v IS DISTINCT FROM TRY_CAST(TRY_CAST(v AS ");
    sdb__text_add(&text, sdb__strict_base_name(wide));
    sdb__text_add(&text, ") AS ");
    sdb__text_add(&text, sdb__strict_base_name(own));
    sdb__text_add(&text, ")");
    return sdb__nested_run(load->sql, &text);
}

static bool keep_member_exact(struct nested_field *member, struct strict before)
{
    if (member->type.type == STRICT_REAL && before.type == STRICT_INTEGER)
        member->type = strict_of(STRICT_DECIMAL);
    return true;
}

/* Changes a column from `own` to `wide`, with DECIMAL for REAL if a stored integer needs it. */
static sdb_status alter_without_rounding(struct table_load *load, unsigned column,
                                         struct strict own, struct strict *wide)
{
    struct strict exact;
    sdb_status status = SDB_END;

    TRY(sdb__members_merge(&load->arena, *wide, own, keep_member_exact, &exact));
    if (exact.nested != wide->nested)
        status = find_rounded_value(load, load->names[column], own, *wide);
    if (status == SDB_OK) *wide = exact;
    else if (status != SDB_END) return status;
    return alter_loaded_table(load, column, false, sdb__strict_base_name(*wide));
}

static sdb_status warn_of_narrow_member(struct table_load *load, const char *name,
                                        struct strict own, struct strict other)
{
    struct strict unused;
    const sdb_status status = sdb__members_merge(&load->arena, own, other, keeps_values, &unused);

    if (status != SDB_END) return status;
    if (!load->reader && sdb__type_may_round(other, own)) return SDB_OK; /* see warn_of_rounding */
    IMPORT_WARN(&load->options, "values of column %s may be rounded, because it is %.200s and the "
                "file has %.200s", EXCERPT(name, strlen(name)), sdb__strict_base_name(own),
                sdb__strict_base_name(other));
    return SDB_OK;
}

static sdb_status widen_column(struct table_load *load, unsigned column, bool is_inferred,
                               struct strict own, struct strict other)
{
    const sdb_reader *reader = load->reader;
    const bool is_mixed =
        reader && sdb__shape_is_mixed(&reader->columns[reader->shown[column]].shape);
    const member_merge_fn merge = !is_inferred ? widen_member
                                  : is_mixed   ? widen_mixed_member : widen_inferred_member;
    struct strict both = own;
    sdb_status status = SDB_OK;

    assert(strict_is_nested(own));
    if (own.type == other.type)
        status = sdb__members_merge(&load->arena, own, other, merge, &both);
    else if (is_inferred && (other.type || is_mixed))
        status = SDB_END;
    if (status == SDB_END) return alter_loaded_table(load, column, false, "JSON");
    TRY(status);
    if (both.nested != own.nested) TRY(alter_without_rounding(load, column, own, &both));
    return own.type == other.type ? warn_of_narrow_member(load, load->names[column], both, other)
                                  : SDB_OK;
}

static sdb_status fit_column(struct table_load *load, unsigned column)
{
    const char *name = load->names[column], *declared = load->types[column];
    struct strict own, other = {0};
    struct table *table = NULL;
    int number;

    TRY(sdb__schema_use(load->sql->schema, DATABASE_ANY, load->table, &table));
    number = table && table->columns ? sdb__table_column(table, name) : -1;
    if (!table || table->is_view) return SDB_OK;
    if (!sdb__target_find(load->target, name, strlen(name)))
        return alter_loaded_table(load, column, true,
                                  table->strict || strcmp(declared, "ANY") != 0 ? declared : "");
    if (number < 0) return SDB_OK;
    own = table->columns[number].strict;
    if (sdb__type_name_is_nested(declared, true))
        TRY(sdb__nested_type_parse(&load->arena, declared, &other));
    if (own.type == STRICT_ANY && other.type)
        IMPORT_WARN(&load->options, "column %s has no type, so it stores JSON text; ALTER TABLE "
                    "can give it the type %.200s", EXCERPT(name, strlen(name)), declared);
    if (!strict_is_nested(own)) return SDB_OK;
    return widen_column(load, column, strstr(table->text, INFERRED_TYPES_COMMENT) != NULL, own,
                        other);
}

/* The column may have the type of an earlier file. Only Parquet declares that of its values. */
static sdb_status warn_of_rounding(struct table_load *load, unsigned column)
{
    const char *name = load->names[column], *declared = load->types[column];
    const struct column *target;
    struct table *table = NULL;
    struct strict from;
    int number;

    TRY(sdb__schema_use(load->sql->schema, DATABASE_ANY, load->table, &table));
    number = table && table->columns ? sdb__table_column(table, name) : -1;
    target = number < 0 ? NULL : &table->columns[number];
    if (!target || target->policy != POLICY_ROUND) return SDB_OK;
    if (sdb__type_name_is_nested(declared, true))
        TRY(sdb__nested_type_parse(&load->arena, declared, &from));
    else if (!sdb__strict_find(declared, &from))
        return SDB_OK;
    if (sdb__type_may_round(from, target->strict))
        IMPORT_WARN(&load->options, "column %s is %.200s in the file, and is rounded to %.200s",
                    EXCERPT(name, strlen(name)), declared, target->type);
    return SDB_OK;
}

sdb_status sdb__load_define(struct table_load *load)
{
    if (!load->target.count) return create_loaded_table(load);
    TRY(match_columns(load));
    for (unsigned i = 0; !load->copy && i < load->count; i++) {
        TRY(fit_column(load, i));
        if (!load->reader) TRY(warn_of_rounding(load, i));
    }
    return SDB_OK;
}
