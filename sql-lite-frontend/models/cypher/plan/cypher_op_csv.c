/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_op_csv.c: LOAD CSV, which streams a file through the reader of <sdb/import.h>.
 *
 * A header can reveal another separator. As in Neo4j, the header is the first row, every cell
 * is a string, an empty cell without quotes is null, and file:/// begins a relative path.
 */
#include <sdb/import.h>

#include "engine/base/ascii.h"
#include "engine/formats/tabular/memory_copy.h"
#include "engine/formats/tabular/row_reader.h"
#include "engine/text/percent.h"
#include "sql-lite-frontend/files/import/file_rows.h"
#include "sql-lite-frontend/files/import/file_source.h"
#include "sql-lite-frontend/models/cypher/plan/cypher_generator.h"
#include "sql-lite-frontend/schema/file_access.h"

struct csv_load {
    struct cy_generator generator;
    const struct cy_clause *clause;
    const struct cy_expr *source;
    sdb_reader *reader;
    struct value names; /* the header, as a list; null without one */
};

static void csv_close(struct cy_generator *g)
{
    struct csv_load *load = (struct csv_load *)g;

    sdb_reader_close(load->reader);
    load->reader = NULL;
}

static sdb_status csv_locate(const struct cy_eval *e, sdb_status status)
{
    if (status != SDB_INVALID && status != SDB_CONSTRAINT && status != SDB_IO) return status;
    return CY_FAIL(e, CY_E_UNSUPPORTED, "LOAD CSV: %s", sdb_errmsg());
}

static sdb_status csv_path(struct cy_eval *e, const struct value *source, char **out)
{
    static const char scheme[] = "file:///";
    const size_t skipped = sizeof scheme - 1;
    size_t size = source->size;
    char *path;

    if (!cy_is(source, T_STRING) || !size)
        return CY_FAIL(e, CY_E_TYPE, "LOAD CSV needs a string with a path or a file:/// URL");
    TRY(sdb__cy_alloc(e, size + 1, 1, out));
    path = *out;
    if (size >= skipped && ascii_ncasecmp((const char *)source->data, scheme, skipped) == 0) {
        if (!sdb__percent_decode((const char *)source->data + skipped, size - skipped, false, path,
                                 &size))
            return CY_FAIL(e, CY_E_VALUE, "the URL has a %% without two hexadecimal digits");
    } else {
        memcpy(path, source->data, size);
    }
    path[size] = '\0';
    if (strlen(path) != size) return CY_FAIL(e, CY_E_VALUE, "a path cannot contain NUL");
    if (strstr(path, "://"))
        return CY_FAIL(e, CY_E_UNSUPPORTED, "LOAD CSV from a remote URL is not supported; "
                       "download the file, and give its path or a file:/// URL");
    return SDB_OK;
}

/* The rules are those of read_csv() in SQL. */
static sdb_status csv_authorize(const struct cy_eval *e, const char *path)
{
    const struct sdb_sql *sql = e->context->run->sql;
    const sdb_access questions[] = {{SDB_CALL, NULL, "read_csv", NULL, NULL},
                                    {SDB_ATTACH, path, NULL, NULL, NULL}};
    const char *obstacle = sdb__file_access_obstacle(sql);

    if (obstacle) return CY_FAIL(e, CY_E_DENIED, "LOAD CSV is disabled, because %s", obstacle);
    for (size_t i = 0; sql->guard.fn && i < 2; i++)
        if (sql->guard.fn(sql->guard.context, &questions[i]) != SDB_ALLOW)
            return CY_FAIL(e, CY_E_DENIED, "not authorized to read %.200s", path);
    return SDB_OK;
}

static struct value csv_cell(const struct text_cell *cell)
{
    return cell->size || cell->kind == CELL_QUOTED ? value_text(cell->text, cell->size)
                                                   : value_null();
}

/* A map has no name for such a cell. */
static sdb_status csv_check_row(const struct csv_load *load, const struct cy_eval *e,
                                const sdb_reader_row *row)
{
    if (cy_is_null(&load->names)) return SDB_OK;
    for (size_t i = cy_count(&load->names); i < row->count; i++)
        if (row->values[i].size)
            return CY_FAIL(e, CY_E_VALUE, "LOAD CSV: line %llu has more cells than the header; "
                           "remove any lines above the header, or leave out WITH HEADERS",
                           (unsigned long long)row->line);
    return SDB_OK;
}

/* With a header, a cell without a name is left out, and a missing cell is null. */
static sdb_status csv_read(struct csv_load *load, struct cy_eval *e, struct value *out)
{
    const bool is_map = !cy_is_null(&load->names);
    struct cy_array items = {0};
    sdb_reader_row row;

    TRY(cy_tick(e->context));
    TRY(csv_locate(e, sdb_reader_next(load->reader, &row)));
    TRY(csv_check_row(load, e, &row));
    for (size_t i = 0; i < (is_map ? cy_count(&load->names) : row.count); i++) {
        if (is_map) {
            const struct value name = cy_item(&load->names, i);

            if (cy_is_null(&name)) continue;
            TRY(sdb__cy_array_add(e, &items, name));
        }
        TRY(sdb__cy_array_add(e, &items,
                              i < row.count ? csv_cell(&load->reader->cells[i]) : value_null()));
    }
    return sdb__cy_pack(e, is_map ? CY_MAP : CY_LIST, items.items, items.count, out);
}

/* A header of one column with a semicolon or tab shows that the comma is not the separator. */
static bool csv_has_other_separator(const sdb_reader *reader)
{
    const struct text_cell *cell = reader->cells;

    return reader->cell_count == 1 && cell->kind != CELL_QUOTED &&
           (memchr(cell->text, ';', cell->size) || memchr(cell->text, '\t', cell->size));
}

/* The header is read as a row, because the reader would rename its cells for SQL. */
static sdb_status csv_open(struct csv_load *load, struct cy_eval *e, const char *path,
                           char separator)
{
    const struct run *run = e->context->run;
    sdb_import_options options = {
        .size = sizeof options, .format = SDB_IMPORT_CSV, .allocator = run->allocator,
        .separator = separator,
        .flags = SDB_IMPORT_TEXT | SDB_IMPORT_NO_HEADER | SDB_IMPORT_RAGGED | SDB_IMPORT_RAW |
                 SDB_IMPORT_NO_TRIM | SDB_IMPORT_SKIP_IS_EXACT};

    csv_close(&load->generator);
    load->names = value_null();
    if (sdb__file_is_for_encrypted(run->sql)) options.temp_folder = MEMORY_COPY_FOLDER;
    sdb__file_route_notices(run->sql, &options);
    TRY(csv_locate(e, sdb_reader_open(path, &options, &load->reader)));
    return load->clause->has_headers ? csv_read(load, e, &load->names) : SDB_OK;
}

static sdb_status csv_start(struct cy_generator *g, struct cy_eval *e)
{
    struct csv_load *load = (struct csv_load *)g;
    const struct cy_clause *clause = load->clause;
    struct value source;
    char *path = NULL;

    TRY(cy_eval(e, load->source, &source));
    e->at = load->source->at;
    TRY(csv_path(e, &source, &path));
    TRY(csv_authorize(e, path));
    TRY(csv_open(load, e, path, (char)(clause->separator ? clause->separator : ',')));
    if (clause->separator || !clause->has_headers || !csv_has_other_separator(load->reader))
        return SDB_OK;
    if (load->reader->input.stream.is_pipe)
        return CY_FAIL(e, CY_E_VALUE, "LOAD CSV: the header has semicolons or tabs, and no comma; "
                       "add FIELDTERMINATOR ';' or '\\t'");
    return csv_open(load, e, path, 0);
}

static sdb_status csv_next(struct cy_generator *g, struct cy_eval *e, struct value out[CY_OUTPUTS])
{
    return csv_read((struct csv_load *)g, e, &out[0]);
}

void sdb__cy_plan_csv(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause)
{
    static const struct cy_generator_kind kind = {sizeof(struct csv_load), csv_start, csv_next,
                                                  csv_close};
    const struct cy_item *item = clause->items.at[0];
    const struct scope scope = cy_scope_of(s);
    const struct cy_expr *source = sdb__cy_bind(p, item->expr, &scope);
    struct csv_load *load = sdb__cy_generator(p, s, &kind, clause, clause->last + 1,
                                              item->variable, NULL);

    load->clause = clause;
    load->source = source;
    load->generator.description = sdb__cy_describe(p, "LOAD CSV AS %.80s", item->name);
}
