/* SPDX-License-Identifier: Apache-2.0 */
/*
 * load_undecided.c: chooses the type of a column that was empty in the first file.
 *
 * Its cells may be numbers or codes, and a file that has only digits does not tell which. So the
 * column takes the first of these types that keeps the digits of all its cells, and never goes
 * back:
 *
 *     ANY      10115, 9.5     numbers that are written as SQL writes them, and dates
 *     DECIMAL  1.10           numbers with trailing zeros, or more digits than a REAL has
 *     TEXT     007, SW1A      anything else. The numbers that are stored become text.
 *
 * Text without digits, such as n/a, stands for a missing value. After other values it is stored as
 * it is, and decides nothing.
 *
 * Release 0.5.0 declared such a column ANY, without a note. A user may have declared that too, so
 * it is altered only while it has no values. Otherwise its first value says how cells are read.
 */
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/files/import/table_load.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/schema/column_note.h"

/* These clauses find values that make a column TEXT. */
#define CODE_IN_ANY                                                                                \
    "WHERE typeof(v) = 'text' AND v GLOB '*[0-9]*' AND "                                           \
    "v NOT GLOB '[0-9][0-9][0-9][0-9]-[01][0-9]-[0-3][0-9]*'"
#define CODE_IN_DECIMAL                                                                            \
    "WHERE v::TEXT GLOB '*[0-9]*' AND TRY_CAST(v::TEXT AS DECIMAL)::TEXT IS NOT v::TEXT"
#define CODES_OF_ONE_VALUE                                                                         \
    "WHERE instr(v::TEXT, '.') GROUP BY v HAVING min(length(v::TEXT)) < max(length(v::TEXT))"

/* Applies two levels of clauses to the values of a column, named v. SDB_END: no row is left. */
static sdb_status probe_stored_values(const struct table_load *load, const char *column,
                                      const char *inner, const char *outer)
{
    struct sql_text text = {.allocator = load->options.allocator};

    sdb__text_add(&text, DIALECT_SQLITE " SELECT 1 FROM (SELECT v FROM (SELECT ");
    sdb__text_name(&text, column);
    sdb__text_add(&text, " AS v FROM ");
    sdb__text_name(&text, load->table);
    sdb__text_add(&text, ")");
    sdb__text_add(&text, inner);
    sdb__text_add(&text, ") ");
    sdb__text_add(&text, outer);
    return sdb__nested_run(load->sql, &text);
}

static bool has_only_imported_clauses(const struct table *table)
{
    const struct column *column = table->columns, *const end = column + table->column_count;

    while (column < end && !column->not_null && !column->is_key && !column->standard &&
           !column->generated)
        column++;
    return column == end && !table->checks && (table->strict || table->is_standard);
}

static bool has_undecided_note(const struct table *table, int number)
{
    const struct strict type = table->columns[number].strict;

    return strict_is_undecided(type) || strict_is_undecided_decimal(type);
}

sdb_status sdb__load_mark_undecided(struct table_load *load, struct target_column *target)
{
    struct table *table = NULL;
    sdb_status status = SDB_OK;
    int number;

    TRY(sdb__load_find_column(load, target->name, &table, &number));
    if (number < 0) return SDB_OK;
    if (!has_undecided_note(table, number)) {
        if (strcmp(table->columns[number].type, "ANY") != 0 || !has_only_imported_clauses(table))
            return SDB_OK;
        status = probe_stored_values(load, target->name, " LIMIT 1", "WHERE v IS NULL");
    }
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    *target = (struct target_column){target->name, TYPE_INFERRED, .is_undecided = true};
    return SDB_OK;
}

enum first_value { NO_VALUE, FIRST_IS_NUMBER, FIRST_IS_TEXT };

static sdb_status find_first_value(const struct table_load *load, const char *column,
                                   enum first_value *out)
{
    static const char first[] = " WHERE v IS NOT NULL LIMIT 1";
    sdb_status status = probe_stored_values(load, column, first, "");

    *out = NO_VALUE;
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    status = probe_stored_values(load, column, first, "WHERE typeof(v) = 'text'");
    *out = status == SDB_OK ? FIRST_IS_TEXT : FIRST_IS_NUMBER;
    return status == SDB_END ? SDB_OK : status;
}

static void read_cells_as(struct reader_column *cells, sdb_reader_type type)
{
    if (!cells || cells->format.type == type) return;
    cells->format.type = cells->wanted = (uint8_t)type;
}

/* For a column that stays ANY. A DECIMAL would be text there. */
static sdb_status read_like_stored_values(const struct table_load *load,
                                          struct reader_column *cells, enum first_value first)
{
    const sdb_import_options *o = &load->options;

    if (!cells) return SDB_OK;
    if (first == FIRST_IS_TEXT) read_cells_as(cells, SDB_READER_TEXT);
    if (cells->format.type != SDB_READER_DECIMAL) return SDB_OK;
    return IMPORT_FAIL(o, SDB_INVALID, "column %s cannot become DECIMAL, which would keep the "
                       "digits of its numbers; give it a type with ALTER TABLE, or use %s or %s",
                       EXCERPT(cells->name, strlen(cells->name)), OPTION(o, "types", "NAME:real"),
                       OPTION(o, "types", "NAME:text"));
}

/* Returns SDB_END if a view, a stored value or the authorizer prevents the change. */
static sdb_status try_type(struct table_load *load, unsigned column, const char *type)
{
    const char *name = load->names[column];
    sdb_status status = probe_stored_values(load, name, "", "WHERE typeof(v) = 'blob'");

    if (status != SDB_END) return status == SDB_OK ? SDB_END : status;
    status =
        sdb__load_alter(load, column, strcmp(type, "TEXT") == 0 ? "" : UNDECIDED_NOTE " ", type);
    if (status != SDB_INVALID && status != SDB_CONSTRAINT && status != SDB_DENIED) return status;
    if (!sdb_sql_txn(load->sql)) return status;
    sdb__import_notify(&load->options, SDB_NOTICE_DETECTED, "column %s keeps its type: %.200s",
                       EXCERPT(name, strlen(name)), sdb_errmsg());
    return SDB_END;
}

/* `cells` is NULL for Parquet, whose values keep their own types, except for decimals. */
static sdb_status decide_any_column(struct table_load *load, unsigned column,
                                    struct reader_column *cells, struct strict type, bool has_note)
{
    sdb_status status = SDB_END;
    enum first_value first;

    if (cells ? !strict_is_number(type) && type.type != STRICT_TEXT : type.type != STRICT_DECIMAL)
        return SDB_OK;
    TRY(find_first_value(load, load->names[column], &first));
    if (!has_note && first != NO_VALUE) return read_like_stored_values(load, cells, first);
    if (type.type == STRICT_TEXT && first != NO_VALUE) {
        load->columns[column].code_test = CODE_IN_ANY;
        return SDB_OK;
    }
    if (type.type == STRICT_TEXT || first == FIRST_IS_TEXT) {
        read_cells_as(cells, SDB_READER_TEXT);
        status = try_type(load, column, "TEXT");
    } else if (type.type == STRICT_DECIMAL) {
        status = try_type(load, column, "DECIMAL");
        if (status == SDB_OK && cells && first == NO_VALUE)
            load->columns[column].code_test = CODES_OF_ONE_VALUE;
    } else if (!has_note) {
        status = try_type(load, column, "ANY");
    }
    return status == SDB_END ? read_like_stored_values(load, cells, first) : status;
}

sdb_status sdb__load_decide_column(struct table_load *load, unsigned column)
{
    struct reader_column *cells =
        load->reader ? &load->reader->columns[load->reader->shown[column]] : NULL;
    struct table *table = NULL;
    struct strict type = {0};
    int number;

    if (cells && (cells->is_requested || sdb__profile_is_empty(&cells->profile))) return SDB_OK;
    (void)sdb__strict_find(load->types[column], &type);
    TRY(sdb__load_find_column(load, load->names[column], &table, &number));
    assert(number >= 0);
    if (table->columns[number].strict.type != STRICT_DECIMAL)
        return decide_any_column(load, column, cells, type, has_undecided_note(table, number));
    if (type.type == STRICT_ANY) return SDB_OK;
    if (strict_is_number(type) && type.type != STRICT_BOOLEAN &&
        !(cells && cells->profile.number_traits & NUMBER_INFINITE)) {
        read_cells_as(cells, SDB_READER_DECIMAL);
        return SDB_OK;
    }
    read_cells_as(cells, SDB_READER_TEXT);
    load->columns[column].code_test = CODE_IN_DECIMAL;
    return SDB_OK;
}

sdb_status sdb__load_separate_codes(struct table_load *load)
{
    for (unsigned i = 0; i < load->count; i++) {
        sdb_status status;

        if (!load->columns[i].code_test) continue;
        status = probe_stored_values(load, load->names[i], "", load->columns[i].code_test);
        if (status == SDB_OK) status = try_type(load, i, "TEXT");
        if (status != SDB_END) TRY(status);
    }
    return SDB_OK;
}
