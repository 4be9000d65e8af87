/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_table.c: sdb_import_table: creates or finds the table, and loads it inside a savepoint.
 *
 * The first attempt uses the types of the first SAMPLE_ROWS rows, so most files are read once. If a
 * later row contradicts them, the attempt is rolled back and repeated with the types of the whole
 * file. The result is the same as if every row had been sampled.
 */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/ascii.h"
#include "engine/formats/tabular/memory_copy.h"
#include "engine/text/embedding.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/files/import/file_rows.h"
#include "sql-lite-frontend/files/import/table_load.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/api/text_export.h"
#include "sql-lite-frontend/method/kind_list.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/schema/strict.h"
#include "sql-lite-frontend/schema/vector_column.h"
#include "sql-lite-frontend/types/nested_value.h"
#include "sql-lite-frontend/types/written_time.h"

enum { SAMPLE_ROWS = 10000 };

/* ---- statements --------------------------------------------------------------------------- */

static struct sql_text new_text(const struct table_load *load, const char *start)
{
    struct sql_text text = {.allocator = load->options.allocator};

    sdb__text_add(&text, start);
    return text;
}

static sdb_status prepare(struct table_load *load, struct sql_text *text, sdb_stmt **out)
{
    sdb_status status = text->status;

    if (status == SDB_OK)
        status = sdb_stmt_prepare_sqlite(load->sql, (const char *)text->buffer.data,
                                         text->buffer.size, out, NULL);
    sdb__buffer_done(text->allocator, &text->buffer);
    return status;
}

sdb_status sdb__load_run(struct table_load *load, struct sql_text *text)
{
    sdb_stmt *stmt = NULL;
    sdb_status status = prepare(load, text, &stmt);

    while (status == SDB_OK) status = sdb_stmt_step(stmt);
    sdb_stmt_free(stmt);
    return status == SDB_END ? SDB_OK : status;
}

struct sql_text sdb__load_insert_text(const struct table_load *load)
{
    const bool skips = load->options.flags & SDB_IMPORT_KEEP_GOING && load->reader;
    struct sql_text text = new_text(load, skips ? "INSERT OR IGNORE INTO " : "INSERT INTO ");

    sdb__text_name(&text, load->table);
    for (unsigned i = 0; i < load->count; i++) {
        sdb__text_add(&text, i ? ", " : "(");
        sdb__text_name(&text, load->names[i]);
    }
    sdb__text_add(&text, ") SELECT * FROM ");
    return text;
}

/* ---- the table ---------------------------------------------------------------------------- */

static bool is_nested_column(const struct table *table, const char *name)
{
    const int number = table->columns ? sdb__table_column(table, name) : -1;

    return number >= 0 && strict_is_nested(type_or_shape(table->columns[number].strict));
}

static bool is_marked_column(const struct table *table, const char *name)
{
    const int number = table->columns ? sdb__table_column(table, name) : -1;

    return number >= 0 && table->columns[number].is_marked;
}

static struct target_column describe_column(const char *name, const char *declared, bool is_strict)
{
    const uint8_t type = sdb__reader_type_of(declared, is_strict);
    /* Only a STRICT table stores a DECIMAL as text. */
    const bool is_numeric = type == SDB_READER_DECIMAL && !is_strict;

    return (struct target_column){name, is_numeric ? SDB_READER_REAL : type, is_numeric,
                                  .refuses_blobs = is_strict && type != TYPE_INFERRED,
                                  .is_blob = ascii_casecmp(declared, "blob") == 0 ||
                                             ascii_casecmp(declared, "bytea") == 0,
                                  .is_json = ascii_ncasecmp(declared, "json", 4) == 0};
}

static bool is_embedding_column(const struct table *table, const char *name)
{
    const int column = table->is_view || !table->columns ? -1 : sdb__table_column(table, name);

    return column >= 0 && (column_checks_vectors(&table->columns[column]) ||
                           column_is_vector(&table->columns[column], &(struct embedding){0}));
}

static bool ignores_offset(const struct table_load *load, const struct table *table,
                           const char *name)
{
    const int number = table && table->columns ? sdb__table_column(table, name) : -1;

    return load->runs_in_standard && number >= 0 &&
           sdb__written_time_is_stored(&table->columns[number],
                                       sdb__kind_of_table(table)->has_exact_time);
}

static const char *keep_column(struct table_load *load, sdb_stmt *stmt, unsigned column)
{
    const sdb_slice text = sdb_stmt_text(stmt, column);

    return sdb__string_keep(&load->arena, text.size ? text.data : "", text.size);
}

static sdb_status find_target(struct table_load *load)
{
    struct sql_text text = new_text(load, "SELECT name, type, count(*) OVER () "
                                          "FROM pragma_table_info(");
    struct target_column *columns = NULL;
    struct table *table = NULL;
    sdb_stmt *stmt = NULL;
    sdb_status status;
    bool is_strict;

    sdb__text_quote(&text, load->table, '\'');
    sdb__text_add(&text, ")");
    status = prepare(load, &text, &stmt); /* which also reads the current schema */
    if (status == SDB_OK)
        status = sdb__schema_use(load->sql->schema, DATABASE_ANY, load->table, &table);
    if (status == SDB_OK && !table) status = SDB_END;
    load->is_view = table && table->is_view;
    load->is_standard = table ? table->is_standard : load->sql->is_standard;
    load->is_inferred = table && table->text && strstr(table->text, INFERRED_TYPES_COMMENT);
    is_strict = table && (table->strict || table->is_typed);
    load->uses_vectors = table ? table_has_engine(table)
                               : load->engine && sdb__engine_find(load->engine);
    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        const char *name = keep_column(load, stmt, 0), *type = keep_column(load, stmt, 1);

        if (!columns)
            columns = sdb__arena_alloc(&load->arena,
                                       (size_t)sdb_stmt_int(stmt, 2) * sizeof *columns);
        if (!columns || !name || !type) {
            status = SDB_NOMEM;
            break;
        }
        status = sdb__schema_use(load->sql->schema, DATABASE_ANY, load->table, &table);
        if (status == SDB_OK && table && is_embedding_column(table, name)) {
            columns[load->target.count++] =
                (struct target_column){.name = name, .type = SDB_READER_TEXT, .is_embedding = true};
            load->uses_vectors = false; /* add_source_rows must see the cells */
        } else if (status == SDB_OK && table && is_nested_column(table, name)) {
            columns[load->target.count++] =
                (struct target_column){name, SDB_READER_TEXT, .is_json = true, .is_nested = true};
            load->may_alter |= load->is_standard && (!load->copy || load->is_inferred);
        } else {
            columns[load->target.count] =
                describe_column(name, type, is_strict || (table && is_marked_column(table, name)));
            columns[load->target.count++].ignores_offset = ignores_offset(load, table, name);
        }
    }
    sdb_stmt_free(stmt);
    load->target.columns = columns;
    if (status != SDB_END) return status;
    for (unsigned i = 0; columns && i < load->target.count; i++)
        if (columns[i].type == TYPE_INFERRED || columns[i].type == SDB_READER_DECIMAL ||
            columns[i].is_numeric)
            TRY(sdb__load_mark_undecided(load, &columns[i]));
    return SDB_OK;
}

/* Narrows the target to the columns that COPY lists. */
static sdb_status apply_copy(struct table_load *load)
{
    const struct copy *copy = load->copy;
    struct target_column *columns =
        sdb__arena_alloc(&load->arena, (copy->columns.count + 1) * sizeof *columns);
    struct target listed = {columns, 0, true};
    struct table *table = NULL;

    if (!columns) return SDB_NOMEM;
    TRY(sdb__schema_use(load->sql->schema, DATABASE_ANY, load->table, &table));
    if (!table || !load->target.count) return FAIL(SDB_INVALID, "no such table: %s", load->table);
    if (copy->table->schema && sdb__name_compare(copy->table->schema, table->schema) != 0)
        return FAIL(SDB_INVALID, "COPY cannot load %s.%s while %s has a table of that name; use "
                    "INSERT INTO ... SELECT * FROM 'file'", copy->table->schema, load->table,
                    table->schema);
    for (const struct item *i = copy->columns.first; i; i = i->next) {
        const struct target_column *found =
            sdb__target_find(load->target, i->name, strlen(i->name));

        if (!found) return FAIL(SDB_INVALID, "table %s has no column %s", load->table, i->name);
        if (sdb__target_find(listed, i->name, strlen(i->name)))
            return FAIL(SDB_INVALID, "column %s is listed twice", i->name);
        columns[listed.count++] = *found;
    }
    if (listed.count) load->target = listed;
    load->target.is_positional = true;
    return SDB_OK;
}

static void report_missing_columns(const struct table_load *load)
{
    const char *first = NULL;
    unsigned missing = 0;

    for (unsigned i = 0; i < load->target.count; i++) {
        const char *name = load->target.columns[i].name;
        unsigned k = 0;

        while (k < load->count && ascii_casecmp(load->names[k], name) != 0) k++;
        if (k == load->count && !missing++) first = name;
    }
    if (first)
        IMPORT_DESCRIBE(&load->options, "the file lacks %u column%s of the table (%s%s); defaults "
                        "were used", missing, plural(missing), EXCERPT(first, strlen(first)),
                        missing > 1 ? ", ..." : "");
}

static sdb_status make_room(struct table_load *load, unsigned count)
{
    const uint64_t limit = sdb_sql_limit(load->sql, SDB_LIMIT_COLUMNS);

    if (count > limit)
        return IMPORT_FAIL(&load->options, SDB_LIMIT, "too many columns: %u; a table can have at "
                           "most %u", count, (unsigned)limit);
    load->count = count;
    load->names = sdb__arena_alloc(&load->arena, (count + 1) * sizeof *load->names);
    load->types = sdb__arena_alloc(&load->arena, (count + 1) * sizeof *load->types);
    load->columns = sdb__arena_alloc(&load->arena, (count + 1) * sizeof *load->columns);
    if (!load->names || !load->types || !load->columns) return SDB_NOMEM;
    memset(load->columns, 0, count * sizeof *load->columns);
    return SDB_OK;
}

static void release_hooks(struct table_load *load)
{
    if (load->hook_state) load->hooks->done(load->hook_state);
    load->hook_state = NULL;
}

static sdb_status prepare_table(struct table_load *load)
{
    EACH_FEATURE(feature) {
        const struct import_hooks *hooks = (*feature)->import;

        if (hooks && !load->target.count && load->engine &&
            ascii_casecmp(load->engine, hooks->engine) == 0)
            TRY(hooks->choose_types(&load->options, load->reader != NULL, load->types,
                                    load->count));
    }
    TRY(sdb__load_define(load));
    release_hooks(load);
    EACH_FEATURE(feature) {
        if (!(*feature)->import || load->hook_state) continue;
        load->hooks = (*feature)->import;
        TRY(load->hooks->begin(load->sql, load->table, &load->arena, &load->hook_state));
    }
    return SDB_OK;
}

static sdb_status count_stored_rows(struct table_load *load)
{
    uint64_t stored = 0;

    TRY(load->hooks->finish(load->hook_state, &load->options, load->reader && !load->target.count,
                            load->rows_inserted, &stored));
    load->rows_read -= load->rows_inserted - stored;
    load->rows_inserted = stored;
    return SDB_OK;
}

/* ---- CSV and JSON ------------------------------------------------------------------------- */

static sdb_status attempt(struct table_load *load)
{
    const sdb_reader *reader = load->reader;

    TRY(make_room(load, sdb_reader_columns(reader)));
    if (!load->count && load->target.count && !reader->total_rows) return SDB_OK;
    if (!load->count)
        return IMPORT_FAIL(&load->options, SDB_INVALID, "the file is empty, so it has no columns");
    for (unsigned i = 0; i < load->count; i++) {
        const struct reader_column *column = &reader->columns[reader->shown[i]];
        struct strict nested = {0};

        if (column->nested_type && (column->format.type == SDB_READER_JSON ||
                                    column->wanted != TYPE_INFERRED))
            TRY(sdb__nested_type_parse(&load->arena, column->nested_type, &nested));
        load->names[i] = column->name;
        load->columns[i].is_varied = nested.type && column->is_varied;
        load->types[i] = nested.type ? sdb__strict_base_name(nested)
                                     : reader_import_type_name(column);
    }
    load->is_positional = reader->layout.format == SDB_IMPORT_CSV &&
                          (!reader->layout.has_header || load->copy);
    TRY(prepare_table(load));
    return sdb__load_rows(load);
}

static sdb_status undo_attempt(struct table_load *load)
{
    struct sql_text text;

    release_hooks(load);
    TRY(sdb_sql_exec(load->sql, "ROLLBACK TO " LOAD_SAVEPOINT, NULL, NULL));
    if (!load->options.batch_rows || load->target.count) return SDB_OK;
    text = new_text(load, "DROP TABLE IF EXISTS main.");
    sdb__text_name(&text, load->table);
    return sdb__load_run(load, &text);
}

/*
 * The reader runs ahead, so a misleading sample may also be why a row was refused. A bulk insert
 * does not say which row it refused; inserting them one by one does.
 */
static bool must_retry(const struct table_load *load, sdb_status status)
{
    if (!sdb_sql_txn(load->sql)) return false; /* after ON CONFLICT ROLLBACK */
    if (status == SDB_CONSTRAINT) return load->reader->must_restart || load->uses_vectors;
    return status == SDB_OK && load->reader->must_restart;
}

static sdb_status load_text(struct table_load *load)
{
    sdb_status status;
    bool reads_all;

    load->options.flags &= ~(unsigned)(SDB_IMPORT_TEXT | SDB_IMPORT_DOCUMENTS);
    if (!load->target.count || load->options.flags & SDB_IMPORT_ADD_COLUMNS)
        load->options.flags |= SDB_IMPORT_TIME_TYPES;
    if (load->uses_vectors) load->options.batch_rows = 0;
    /* A bulk insert cannot skip the rows that a constraint refuses. */
    if (load->options.flags & SDB_IMPORT_KEEP_GOING) load->uses_vectors = false;
    TRY(sdb__reader_begin(load->path, &load->options, load->target, &load->reader));
    /* Committed batches are taken back only by dropping a new table, and ALTER is costly. */
    reads_all = load->target.count && (load->options.batch_rows || load->may_alter);
    TRY(sdb__reader_infer(load->reader, reads_all ? UINT64_MAX : SAMPLE_ROWS));
    status = attempt(load);
    for (int retries = 0; retries < 2 && must_retry(load, status); retries++) {
        if (status == SDB_CONSTRAINT) load->uses_vectors = false;
        TRY(undo_attempt(load));
        TRY(sdb__reader_infer(load->reader, UINT64_MAX));
        status = attempt(load);
    }
    return status;
}

/* ---- Parquet ------------------------------------------------------------------------------ */

static bool is_parquet(const struct table_load *load)
{
    char magic[5] = "";
    struct stat facts;
    int fd;

    if (load->options.format) return load->options.format == SDB_IMPORT_PARQUET;
    if (sdb__path_has_extension(load->path, ".parquet")) return true;
    if (!load->path || stat(load->path, &facts) != 0 || !S_ISREG(facts.st_mode)) return false;
    fd = open(load->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    if (read(fd, magic, sizeof magic) < 0) magic[0] = 0;
    (void)close(fd);
    return memcmp(magic, "PAR1\x15", sizeof magic) == 0;
}

/*
 * `sources`: the file's names for load->names; or NULL in the call that finds the types. The rows
 * have nested values as JSON text, which each kind of column converts or keeps.
 */
static void add_parquet_call(const struct table_load *load, const char *const *sources,
                             struct sql_text *text)
{
    struct table *table = NULL;

    if (sources && text->status == SDB_OK)
        text->status = sdb__schema_use(load->sql->schema, DATABASE_ANY, load->table, &table);
    sdb__text_add(text, "read_parquet(");
    sdb__text_quote(text, load->path, '\'');
    if (!sources && load->options.flags & SDB_IMPORT_NESTED) sdb__text_add(text, ", nested = true");
    if (load->options.flags & SDB_IMPORT_GEOMETRY) sdb__text_add(text, ", geometry = true");
    for (unsigned i = 0; table && table->columns && i < load->count; i++) {
        const int column = sdb__table_column(table, load->names[i]);
        struct embedding type;

        if (column >= 0 && sdb__nested_has_json(table->columns[column].strict)) {
            sdb__text_add(text, ", quote_json = ");
            sdb__text_quote(text, sources[i], '\'');
        }
        /* Only a STRICT table converts: another would keep the blob in place of the text. */
        if (column < 0 || !column_is_vector(&table->columns[column], &type) ||
            type.format == EMBEDDING_BIT)
            continue;
        sdb__text_add(text, ", vector = ");
        sdb__text_quote(text, sources[i], '\'');
    }
    sdb__text_add(text, ")");
}

static sdb_status take_parquet_columns(struct table_load *load, const sdb_stmt *stmt)
{
    load->is_positional = load->copy != NULL;
    TRY(make_room(load, sdb_stmt_columns(stmt)));
    load->sources = (const char **)sdb__arena_alloc(&load->arena, load->count * sizeof(char *));
    if (!load->sources) return SDB_NOMEM;
    for (unsigned i = 0; i < load->count; i++) {
        const char *name = sdb_stmt_name(stmt, i), *type = sdb_stmt_declared(stmt, i);

        load->sources[i] = sdb__string_keep(&load->arena, name, strlen(name));
        if (!load->sources[i]) return SDB_NOMEM;
        if (load->copy && i < load->target.count) name = load->target.columns[i].name;
        if (!type) type = "ANY";
        load->names[i] = sdb__string_keep(&load->arena, name, strlen(name));
        load->types[i] = sdb__string_keep(&load->arena, type, strlen(type));
        if (!load->names[i] || !load->types[i]) return SDB_NOMEM;
    }
    return SDB_OK;
}

static sdb_status load_parquet(struct table_load *load)
{
    const sdb_warning_fn warn = load->sql->warn;
    struct sql_text text;
    sdb_stmt *stmt = NULL;
    sdb_status status;

    if (!load->path)
        return FAIL(SDB_INVALID, "Parquet cannot be read from standard input; give a file name");
    text = new_text(load, "SELECT * FROM ");
    add_parquet_call(load, NULL, &text);
    /* The second call repeats this one's warnings, which only an enclosing statement merges. */
    if (!load->sql->running) load->sql->warn = NULL;
    status = prepare(load, &text, &stmt);
    load->sql->warn = warn;
    if (status == SDB_OK) status = take_parquet_columns(load, stmt);
    sdb_stmt_free(stmt);
    /* The leading name tells the caller that the input has failed, and not the database. */
    if (status == SDB_IO) return sdb__status_add(status, "%s", load->path);
    TRY(status);
    TRY(prepare_table(load));
    text = sdb__load_insert_text(load);
    add_parquet_call(load, load->sources, &text);
    TRY(sdb__load_run(load, &text));
    load->rows_read = load->rows_inserted = (uint64_t)sdb_sql_changes(load->sql);
    return SDB_OK;
}

/* ---- the whole load ----------------------------------------------------------------------- */

static sdb_status check_engine(const struct table_load *load)
{
    for (const char *at = load->engine; at && *at; at++)
        if (!ascii_is_alpha(*at) && *at != '_' && *at != '-')
            return FAIL(SDB_INVALID, "unknown table engine %s",
                        EXCERPT(load->engine, strlen(load->engine)));
    return *load->table ? SDB_OK : FAIL(SDB_INVALID, "the table name is empty");
}

static sdb_status load_file(struct table_load *load)
{
    unsigned *flags = &load->options.flags;

    load->may_alter = *flags & SDB_IMPORT_ADD_COLUMNS;
    TRY(find_target(load));
    *flags &= ~(unsigned)SDB_IMPORT_NESTED;
    if (load->is_standard && (!load->copy || load->is_inferred) && !(*flags & SDB_IMPORT_NO_NESTED))
        *flags |= SDB_IMPORT_NESTED;
    if (load->copy) TRY(apply_copy(load));
    if (load->engine && load->target.count)
        IMPORT_WARN(&load->options, "table %s exists, so it keeps its engine",
                    EXCERPT(load->table, strlen(load->table)));
    TRY(is_parquet(load) ? load_parquet(load) : load_text(load));
    if (load->hook_state) TRY(count_stored_rows(load));
    TRY(sdb__load_separate_codes(load));
    if (load->count) report_missing_columns(load);
    if (load->is_view) load->rows_inserted = load->rows_read;
    if (load->rows_inserted < load->rows_read)
        IMPORT_WARN(&load->options, "skipped %llu row%s because of the table's constraints",
                    (unsigned long long)(load->rows_read - load->rows_inserted),
                    plural(load->rows_read - load->rows_inserted));
    return sdb_sql_exec(load->sql, "RELEASE " LOAD_SAVEPOINT, NULL, NULL);
}

sdb_status sdb__load_table(struct table_load *load, const sdb_import_options *options,
                           sdb_import_result *out_result)
{
    sdb_sql *sql = load->sql;
    const bool owns_txn = !sdb_sql_txn(sql);
    sdb_import_result result;
    sdb_status status;

    TRY(sdb__import_configure(options, load->path, &load->options));
    if (!options || !options->allocator) load->options.allocator = sql->allocator;
    if (sdb__file_is_for_encrypted(sql)) load->options.temp_folder = MEMORY_COPY_FOLDER;
    load->arena.allocator = load->options.allocator;
    TRY(check_engine(load));
    TRY(sdb_sql_exec(sql, "SAVEPOINT " LOAD_SAVEPOINT, NULL, NULL));
    status = load_file(load);
    release_hooks(load);
    if (status != SDB_OK && sdb_sql_txn(sql))
        ASIDE(sdb_sql_exec(sql, owns_txn ? "ROLLBACK" : "ROLLBACK TO " LOAD_SAVEPOINT "; RELEASE "
                                                        LOAD_SAVEPOINT, NULL, NULL));
    result = (sdb_import_result){sizeof result, load->rows_inserted, 0, load->count,
                                 !load->target.count};
    if (load->reader)
        result.skipped = sdb_reader_skipped(load->reader) + load->rows_read - load->rows_inserted;
    if (status == SDB_OK && out_result) sdb__mem_give(out_result, &result, sizeof result);
    sdb_reader_close(load->reader);
    sdb__arena_done(&load->arena);
    return status;
}

/* Stands in for the context of options that have no `notice` callback. */
struct warning_route {
    sdb_sql *sql;
    sdb_import_options given;
};

static void warn_connection(void *route, sdb_import_notice kind, const char *text)
{
    if (kind == SDB_NOTICE_WARNING) sdb_sql_warn(((const struct warning_route *)route)->sql, text);
}

static int forward_progress(void *route, uint64_t done, uint64_t total)
{
    const sdb_import_options *given = &((const struct warning_route *)route)->given;

    return given->progress(given->context, done, total);
}

sdb_status sdb_import_table(sdb_sql *sql, const char *path, const char *table, const char *engine,
                            const sdb_import_options *options, sdb_import_result *out_result)
{
    struct table_load load = {.sql = sql, .path = path, .table = table, .engine = engine,
                              .runs_in_standard = sql->is_standard};
    struct warning_route route = {.sql = sql};
    sdb_import_options routed;

    TRY(sdb__import_configure(options, path, &route.given));
    if (route.given.notice) return sdb__load_table(&load, options, out_result);
    routed = route.given;
    routed.allocator = options ? options->allocator : NULL;
    routed.notice = warn_connection;
    routed.progress = routed.progress ? forward_progress : NULL;
    routed.context = &route;
    return sdb__load_table(&load, &routed, out_result);
}
