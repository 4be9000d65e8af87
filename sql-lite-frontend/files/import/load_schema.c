/* SPDX-License-Identifier: Apache-2.0 */
/*
 * load_schema.c: creates the table of an import, or fits an existing one to the file.
 *
 * A list or struct column that was created from one file must take the next, whose records may
 * have further fields. So it is widened where that loses nothing. If a member has values of another
 * type, a declared type converts or refuses them, but an inferred one gives way. Columns are added
 * only on request, because an unknown name is more often a mistake.
 *
 * A struct would add nulls to objects that lack some of its fields. So once the fields vary, an
 * inferred column is JSON, and the struct type is its shape (schema/column_note.h).
 */
#include "engine/base/ascii.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/files/import/table_load.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/member_merge.h"
#include "sql-lite-frontend/schema/strict.h"
#include "sql-lite-frontend/method/instance.h"

/* Whether a later file may need other types. A standard table would round those of Parquet. */
static bool has_provisional_types(const struct table_load *load)
{
    unsigned i = 0;

    while (i < load->count && !sdb__type_name_is_nested(load->types[i], true)) i++;
    return i < load->count || (!load->reader && load->sql->is_standard);
}

/* Writes the type of a new column. */
static void add_loaded_type(struct table_load *load, unsigned column, struct sql_text *text)
{
    const char *type = load->types[column];
    struct strict shape;

    if (strcmp(type, "ANY") == 0) sdb__text_add(text, UNDECIDED_NOTE " ");
    if (load->columns[column].is_varied && text->status == SDB_OK &&
        sdb__type_name_is_nested(type, true)) {
        text->status = sdb__nested_type_parse(&load->arena, type, &shape);
        if (text->status == SDB_OK) sdb__note_write(text, json_with_shape(shape));
        type = "JSON";
    }
    sdb__text_add(text, type);
}

static sdb_status create_loaded_table(struct table_load *load)
{
    const bool is_standard = load->sql->is_standard;
    struct sql_text text = {.allocator = load->options.allocator};

    sdb__text_add(&text, "CREATE TABLE ");
    sdb__text_add(&text, dialect_comment(is_standard));
    sdb__text_word(&text, load->table);
    sdb__text_add(&text, has_provisional_types(load) ? "(" INFERRED_TYPES_COMMENT " " : "(");
    for (unsigned i = 0; i < load->count; i++) {
        if (i) sdb__text_add(&text, ", ");
        sdb__text_word(&text, load->names[i]);
        sdb__text_add(&text, " ");
        add_loaded_type(load, i, &text);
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

sdb_status sdb__load_find_column(const struct table_load *load, const char *name,
                                 struct table **out_table, int *out_number)
{
    const struct table *table;

    TRY(sdb__schema_use(load->sql->schema, DATABASE_ANY, load->table, out_table));
    table = *out_table;
    *out_number = table && table->columns && !table->is_view && !table_is_virtual(table)
                      ? sdb__table_column(table, name) : -1;
    return SDB_OK;
}

/* Whether a column can get another type, which a materialized view or an engine may prevent. */
static sdb_status may_rebuild(const struct table_load *load, const struct table *table, int number,
                              bool *out)
{
    sdb_status status = SDB_OK;

    if (table->spec) ASIDE(status = sdb__method_allows(table, ALLOW_ALTER));
    if (status == SDB_OK)
        ASIDE(status = sdb__matviews_allow_type(load->sql->schema, table, number, "rebuild"));
    *out = status == SDB_OK;
    return status == SDB_NOMEM ? SDB_NOMEM : SDB_OK;
}

static struct sql_text start_alteration(const struct table_load *load, const char *verb,
                                        unsigned column)
{
    struct sql_text text = {.allocator = load->options.allocator};

    sdb__text_add(&text, load->is_standard ? DIALECT_STANDARD : DIALECT_SQLITE);
    sdb__text_add(&text, " ALTER TABLE ");
    sdb__text_name(&text, load->table);
    sdb__text_add(&text, verb);
    sdb__text_word(&text, load->names[column]);
    return text;
}

static sdb_status add_loaded_column(struct table_load *load, unsigned column, bool is_strict)
{
    const char *name = load->names[column], *type = load->types[column];
    struct sql_text text = start_alteration(load, " ADD COLUMN ", column);

    sdb__text_add(&text, " ");
    if (is_strict || strcmp(type, "ANY") != 0) add_loaded_type(load, column, &text);
    TRY(sdb__load_run(load, &text));
    IMPORT_WARN(&load->options, "added the column %s as %.200s", EXCERPT(name, strlen(name)),
                load->columns[column].is_varied ? "JSON" : type);
    return SDB_OK;
}

static sdb_status run_widening(struct table_load *load, unsigned column, struct sql_text *text,
                               const char *type)
{
    const char *name = load->names[column];

    TRY(sdb__load_run(load, text));
    if (strcmp(type, "ANY") != 0)
        IMPORT_DESCRIBE(&load->options, "widened the column %s to %.200s",
                        EXCERPT(name, strlen(name)), type);
    return SDB_OK;
}

sdb_status sdb__load_alter(struct table_load *load, unsigned column, const char *note,
                           const char *type)
{
    struct sql_text text = start_alteration(load, " ALTER COLUMN ", column);

    sdb__text_add(&text, " TYPE ");
    sdb__text_add(&text, note);
    sdb__text_add(&text, type);
    return run_widening(load, column, &text, type);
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

    sdb__text_add(&text, DIALECT_STANDARD " SELECT 1 FROM (SELECT TRY_CAST(");
    sdb__text_name(&text, column);
    sdb__text_add(&text, " AS ");
    sdb__text_add(&text, sdb__strict_base_name(own));
    sdb__text_add(&text, ") AS v FROM ");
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

/* A cast of a REAL member to DECIMAL would keep at most 17 digits, unlike one of its JSON text. */
static sdb_status alter_through_json(struct table_load *load, unsigned column, const char *type)
{
    struct sql_text text = start_alteration(load, " ALTER COLUMN ", column);

    sdb__text_add(&text, " TYPE ");
    sdb__text_add(&text, type);
    sdb__text_add(&text, " USING ");
    sdb__text_name(&text, load->names[column]);
    sdb__text_add(&text, "::JSON::");
    sdb__text_add(&text, type);
    return run_widening(load, column, &text, type);
}

static bool keeps_real_member(struct nested_field *member, struct strict before)
{
    return member->type.type != STRICT_DECIMAL || before.type != STRICT_REAL;
}

/* Changes a column from `own` to `wide`, with DECIMAL for REAL if a stored integer needs it. */
static sdb_status alter_without_rounding(struct table_load *load, unsigned column,
                                         struct strict own, struct strict *wide, bool is_json)
{
    struct sql_text note = {.allocator = load->options.allocator};
    struct strict exact;
    sdb_status status = SDB_END;
    const char *kept;

    TRY(sdb__members_merge(&load->arena, *wide, own, keep_member_exact, &exact));
    if (exact.nested != wide->nested)
        status = find_rounded_value(load, load->names[column], own, *wide);
    if (status == SDB_OK) *wide = exact;
    else if (status != SDB_END) return status;
    if (!is_json) {
        status = sdb__members_merge(&load->arena, *wide, own, keeps_real_member, &exact);
        if (status == SDB_END)
            return alter_through_json(load, column, sdb__strict_base_name(*wide));
        TRY(status);
        return sdb__load_alter(load, column, "", sdb__strict_base_name(*wide));
    }
    sdb__note_write(&note, json_with_shape(*wide));
    TRY(sdb__text_keep(&note, &load->arena, &kept));
    return sdb__load_alter(load, column, kept, "JSON");
}

static sdb_status fail_narrow_column(const struct table_load *load, const char *name,
                                     const char *own, const char *other)
{
    return IMPORT_FAIL(&load->options, SDB_INVALID, "column %s is %.120s, which cannot keep the "
                       "file's values of type %.120s; change it with ALTER TABLE, or convert them "
                       "with INSERT ... SELECT", EXCERPT(name, strlen(name)), own, other);
}

static sdb_status check_narrow_member(struct table_load *load, const char *name, struct strict own,
                                      struct strict other)
{
    struct strict unused;
    const sdb_status status = sdb__members_merge(&load->arena, own, other, keeps_values, &unused);

    if (status != SDB_END) return status;
    if (!load->reader && sdb__type_may_round(other, own)) return SDB_OK; /* see avoid_rounding */
    return fail_narrow_column(load, name, sdb__strict_base_name(own), sdb__strict_base_name(other));
}

/* `declared` is a list, a struct or JSON with such a shape. */
static sdb_status widen_column(struct table_load *load, unsigned column, struct strict declared,
                               struct strict other, bool may_alter)
{
    const sdb_reader *reader = load->reader;
    const bool was_json = strict_has_shape(declared), is_inferred = load->is_inferred || was_json;
    const struct json_shape *cells = reader ? &reader->columns[reader->shown[column]].shape : NULL;
    const bool is_mixed = cells && sdb__shape_is_mixed(cells);
    const member_merge_fn merge = !is_inferred ? widen_member
                                  : is_mixed   ? widen_mixed_member : widen_inferred_member;
    const struct strict own = type_or_shape(declared);
    const bool varies = reader && own.type == other.type &&
                        (load->columns[column].is_varied || sdb__fields_differ(own, other));
    const bool is_json = was_json || (is_inferred && varies && may_alter);
    struct strict both = own;
    sdb_status status = SDB_OK;

    assert(strict_is_nested(own));
    if (own.type == other.type)
        status = sdb__members_merge(&load->arena, own, other, merge, &both);
    else if (is_inferred && (other.type || is_mixed))
        status = SDB_END;
    if (status == SDB_END) return sdb__load_alter(load, column, "", "JSON");
    TRY(status);
    if (is_inferred && own.type == other.type && cells && sdb__shape_has_wide_integer(cells))
        TRY(sdb__members_merge(&load->arena, both, other, keep_member_exact, &both));
    if (both.nested != own.nested || is_json != was_json)
        status = alter_without_rounding(load, column, own, &both, is_json);
    /* A member of type ANY had numbers or strings, and the file has lists or objects there. */
    if (status == SDB_INVALID && is_inferred && may_alter && sdb_sql_txn(load->sql))
        return sdb__load_alter(load, column, "", "JSON");
    TRY(status);
    return own.type == other.type && !is_json
               ? check_narrow_member(load, load->names[column], both, other) : SDB_OK;
}

static sdb_status fit_column(struct table_load *load, unsigned column)
{
    const char *name = load->names[column], *declared = load->types[column];
    const struct target_column *target = sdb__target_find(load->target, name, strlen(name));
    struct strict own, other = {0};
    struct table *table = NULL;
    bool may_alter;
    int number;

    TRY(sdb__load_find_column(load, name, &table, &number));
    if (!table || table->is_view) return SDB_OK;
    if (!target)
        return load->copy ? SDB_OK
                          : add_loaded_column(load, column, table->strict || table->is_standard);
    if (number < 0) return SDB_OK;
    own = table->columns[number].strict;
    if (sdb__type_name_is_nested(declared, true))
        TRY(sdb__nested_type_parse(&load->arena, declared, &other));
    if (target->is_undecided) return sdb__load_decide_column(load, column);
    if (!strict_is_nested(type_or_shape(own)) || (load->copy && !load->is_inferred)) return SDB_OK;
    TRY(may_rebuild(load, table, number, &may_alter));
    if (!may_alter && strict_has_shape(own)) return SDB_OK;
    return widen_column(load, column, own, other, may_alter);
}

/* Returns SDB_END if every value that the Parquet file has for a column fits the type `own`. */
static sdb_status find_unfit_value(const struct table_load *load, unsigned column, const char *own)
{
    struct sql_text text = {.allocator = load->options.allocator};

    sdb__text_add(&text, DIALECT_STANDARD " SELECT 1 FROM (SELECT ");
    sdb__text_name(&text, load->sources[column]);
    sdb__text_add(&text, " AS v FROM read_parquet(");
    sdb__text_quote(&text, load->path, '\'');
    sdb__text_add(&text, ", geometry = false)) WHERE v IS DISTINCT FROM TRY_CAST(v AS ");
    sdb__text_add(&text, own);
    sdb__text_add(&text, ")");
    return sdb__nested_run(load->sql, &text);
}

/* The column may have the type of an earlier file. Only Parquet declares that of its values. */
static sdb_status avoid_rounding(struct table_load *load, unsigned column)
{
    const char *name = load->names[column], *declared = load->types[column];
    const struct column *target;
    struct table *table = NULL;
    struct strict from, own;
    sdb_status status;
    int number;

    TRY(sdb__load_find_column(load, name, &table, &number));
    target = number < 0 ? NULL : &table->columns[number];
    if (!target || target->policy != POLICY_ROUND) return SDB_OK;
    own = target->strict;
    if (sdb__type_name_is_nested(declared, true))
        TRY(sdb__nested_type_parse(&load->arena, declared, &from));
    else if (!sdb__strict_find(declared, &from))
        return SDB_OK;
    if (!sdb__type_may_round(from, own)) return SDB_OK;
    if (load->copy && (!load->is_inferred || strict_is_nested(own))) return SDB_OK;
    status = find_unfit_value(load, column, target->type);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (!load->is_inferred || strict_is_nested(own))
        return fail_narrow_column(load, name, target->type, declared);
    if (own.type == STRICT_DECIMAL || from.type == STRICT_DECIMAL) declared = "DECIMAL";
    return sdb__load_alter(load, column, "", declared);
}

sdb_status sdb__load_define(struct table_load *load)
{
    if (!load->target.count) return create_loaded_table(load);
    TRY(match_columns(load));
    for (unsigned i = 0; i < load->count; i++) {
        TRY(fit_column(load, i));
        if (!load->reader) TRY(avoid_rounding(load, i));
    }
    return SDB_OK;
}
