/* SPDX-License-Identifier: Apache-2.0 */
/*
 * load_schema.c: creates the table of an import, or fits an existing one to the file.
 *
 * A list or struct column that was created from one file must take the next, whose records may
 * have further fields. So it is widened where that loses nothing. Columns are added only on
 * request, because an unknown name is more often a mistake.
 */
#include "engine/base/ascii.h"
#include "sql-lite-frontend/files/import/member_merge.h"
#include "sql-lite-frontend/files/import/table_load.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/schema/connection.h"

static sdb_status create_loaded_table(struct table_load *load)
{
    const bool is_standard = load->sql->is_standard;
    struct sql_text text = {.allocator = load->options.allocator};

    sdb__text_add(&text, "CREATE TABLE ");
    sdb__text_add(&text, dialect_comment(is_standard));
    sdb__text_word(&text, load->table);
    for (unsigned i = 0; i < load->count; i++) {
        sdb__text_add(&text, i ? ", " : "(");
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
        (member->type.type == STRICT_ANY && strict_is_nested(other)))
        member->type = other;
    else if (is_integer && other.type == STRICT_DECIMAL)
        member->type = strict_of(STRICT_DECIMAL);
    return true;
}

static sdb_status fit_column(struct table_load *load, unsigned column)
{
    const char *name = load->names[column], *declared = load->types[column];
    struct strict own, other = {0}, both;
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
    if (!other.type || own.type != other.type) return SDB_OK;
    TRY(sdb__members_merge(&load->arena, own, other, widen_member, &both));
    return both.nested == own.nested
               ? SDB_OK : alter_loaded_table(load, column, false, sdb__strict_base_name(both));
}

sdb_status sdb__load_define(struct table_load *load)
{
    if (!load->target.count) return create_loaded_table(load);
    TRY(match_columns(load));
    for (unsigned i = 0; !load->copy && i < load->count; i++) TRY(fit_column(load, i));
    return SDB_OK;
}
