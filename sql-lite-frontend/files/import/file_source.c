/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_source.c: resolves calls of the table functions that read files.
 *
 * A call becomes an eponymous table with a name of its own, such as read_csv#12, and so gets its
 * own instance. Its arguments are the path, then a name and a value for each option. Once its
 * columns are known, a last argument records their digest, in case the instance is reopened.
 *
 * A statement that is only optimized again, as for other types of parameters, keeps its instances.
 * Its columns must not change then, and a pipe cannot be read a second time.
 */
#include "sql-lite-frontend/files/import/file_source.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/formats/tabular/import_config.h"
#include "engine/platform/os.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/api/source_input.h"
#include "sql-lite-frontend/files/import/file_rows.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/schema/file_access.h"
#include "sql-lite-frontend/schema/nested_type.h"
#include "sql-lite-frontend/types/type_nested.h"

enum { SERIAL_MARK = '#', DIGEST_BYTES = 17 };

/* ---- for the method ----------------------------------------------------------------------- */

sdb_status sdb__file_path(const struct instance *instance, const char **out_path)
{
    if (instance->keyspaces[0] || !instance->arg_count)
        return FAIL(SDB_INVALID, "%s() needs a file name, and can be used only in FROM",
                    instance->method->name);
    *out_path = instance->args[0];
    return SDB_OK;
}

bool sdb__file_option(const struct instance *instance, unsigned number, const char **out_name,
                      const char **out_value)
{
    if (2 * number + 2 >= instance->arg_count) return false;
    *out_name = instance->args[2 * number + 1];
    *out_value = instance->args[2 * number + 2];
    return true;
}

void sdb__file_begin_preparation(struct sdb_sql *sql, struct run *out_run)
{
    *out_run = (struct run){.sql = sql, .watch = &sql->watch};
    /* An interrupt stays set after the statement that it ended. */
    if (!sql->running && !sql->depth) atomic_store(&sql->watch.interrupted, false);
    if (sql->options.time_ms)
        out_run->deadline_ns = sdb__clock_now_ns() + sql->options.time_ms * 1000000;
}

static void write_digest(const char *declaration, char to[DIGEST_BYTES])
{
    (void)snprintf(to, DIGEST_BYTES, "%" PRIx64, sdb__digest(declaration, strlen(declaration), 0));
}

sdb_status sdb__file_declare(struct instance *instance, const char *text)
{
    char digest[DIGEST_BYTES];

    write_digest(text, digest);
    if (instance->arg_count % 2 || strcmp(instance->args[instance->arg_count - 1], digest) == 0)
        return sdb__method_declare(instance, text);
    session_expire_plans(instance->sql); /* the statement is planned again */
    return FAIL(SDB_INVALID, "the columns of %s have changed; try again", instance->args[0]);
}

/* ---- names -------------------------------------------------------------------------------- */

static bool reads_files(const struct method *method)
{
    return method && method->resolve_call == sdb__file_resolve;
}

bool sdb__file_is_function(const struct sdb_sql *sql, const char *name)
{
    return reads_files(sdb__method_find(sql, name, false));
}

static const char *function_for(const char *path)
{
    static const struct {
        const char *extension, *function;
    } formats[] = {{".csv", "read_csv"},    {".tsv", "read_csv"},     {".json", "read_json"},
                   {".jsonl", "read_json"}, {".ndjson", "read_json"}, {".parquet", "read_parquet"},
                   {".xlsx", "read_xlsx"},  {".xlsm", "read_xlsx"}};

    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++)
        if (sdb__path_has_extension(path, formats[i].extension)) return formats[i].function;
    return sdb__path_is_geojson(path) ? "read_geojson" : NULL;
}

/* A connection that is refused only because it does not write is told how to allow files. */
static bool may_name_files(const struct sdb_sql *sql)
{
    return sql->limits[SDB_LIMIT_ATTACHED] > 0 &&
           (session_has(sql, SDB_FEATURE_FILES) || sql->pragmas.file_access == FILES_CONFINED);
}

bool sdb__file_make_call(struct resolver *r, struct source *source)
{
    const char *path = source->name, *function = function_for(path);
    const char *stem = path + os_name_offset(path);
    struct expr *argument;

    if (!function || source->schema || source->indexed_by || !may_name_files(r->schema->sql) ||
        !sdb__file_is_function(r->schema->sql, function))
        return false;
    argument = sdb__parse_alloc(r->p, sizeof *argument);
    *argument = (struct expr){.kind = EXPR_VALUE, .value = value_text(path, strlen(path)),
                              .at = source->at};
    source->args = sdb__parse_add(r->p, (struct items){0}, argument, (struct token){0});
    source->name = function;
    /* 'data/sales.csv' is called sales. */
    if (!source->alias) source->alias = sdb__string_keep(r->p->arena, stem, strcspn(stem, "."));
    if (!source->alias) r->p->status = SDB_NOMEM;
    return true;
}

/* ---- arguments ---------------------------------------------------------------------------- */

/* The text of a literal; NULL if it is none, or r->p has failed. */
static const char *literal_text(struct resolver *r, const struct expr *x)
{
    struct value value, text;
    const char *kept = NULL;

    if (x->kind == EXPR_NAME && !x->table && sdb__name_compare(x->name, "true") == 0) return "1";
    if (x->kind == EXPR_NAME && !x->table && sdb__name_compare(x->name, "false") == 0) return "0";
    if (!sdb__expr_is_literal(x)) return NULL;
    value = sdb__expr_literal(x);
    if (value.type == VALUE_NULL || value.type == VALUE_BLOB) return NULL;
    if (sdb__value_to_text(r->p->arena, &value, &text) == SDB_OK)
        kept = sdb__string_keep(r->p->arena, text.data, text.size);
    if (!kept) r->p->status = SDB_NOMEM;
    return kept;
}

/* Returns room for one more argument, or NULL if r->p has failed. */
static const char **take_arguments(struct resolver *r, const struct source *source,
                                   unsigned *out_count)
{
    const struct item *first = source->args.first;
    const char **args = sdb__parse_array(r->p, 2 * source->args.count + 3, sizeof *args);
    unsigned count = 0;

    if (!args) return NULL;
    args[count++] = first ? literal_text(r, first->expr) : NULL;
    if (!args[0])
        sdb__parse_fail(r->p, SDB_INVALID, source->at, "the first argument of %s() must be a file "
                        "name in single quotes, because the file determines its columns",
                        source->name);
    if (r->p->is_standard) {
        args[count++] = "nested"; /* a later option overrides it */
        args[count++] = "true";
    }
    for (const struct item *i = first ? first->next : NULL; i && r->p->status == SDB_OK;
         i = i->next) {
        const struct expr *x = i->expr;
        const bool is_named =
            x->kind == EXPR_BINARY && x->op == OP_EQ && x->left->kind == EXPR_NAME;

        args[count++] = is_named ? sdb__method_lower_case(r->p, x->left->name) : NULL;
        args[count++] = is_named ? literal_text(r, x->right) : NULL;
        if (!args[count - 1])
            sdb__parse_fail(r->p, SDB_INVALID, x->at, "an option of %s() must be written as "
                            "name=literal, such as separator=';'", source->name);
    }
    *out_count = count;
    return r->p->status == SDB_OK ? args : NULL;
}

/* ---- the table ---------------------------------------------------------------------------- */

/* The authorizer is asked as for a function call, and for the path as for ATTACH. */
static bool may_read(struct resolver *r, const struct source *source, const char *path)
{
    const sdb_access questions[] = {{SDB_CALL, NULL, source->name, NULL, r->within},
                                    {SDB_ATTACH, path, NULL, NULL, r->within}};
    const struct sdb_sql *sql = r->schema->sql;
    const struct guard *guard = sql->guard.fn ? &sql->guard : NULL;
    const char *obstacle = sdb__file_access_obstacle(sql);
    /* A method's query and a table's definition may come from the file, too. */
    const bool is_stored = (resolver_is_stored(r) && r->only) || r->is_definition ||
                           sql->methods.depth || (r->p->is_untrusted && !obstacle);

    if (is_stored && !MUTANT(import_view_reads_files))
        sdb__parse_fail(r->p, SDB_INVALID, source->at, "unsafe use of %s(); stored views and "
                        "triggers cannot read files, but TEMP ones can", source->name);
    else if (obstacle)
        sdb__parse_fail(r->p, SDB_DENIED, source->at, "%s() is disabled, because %s", source->name,
                        obstacle);
    for (size_t i = 0; guard && r->p->status == SDB_OK && i < 2; i++)
        if (guard->fn(guard->context, &questions[i]) != SDB_ALLOW)
            sdb__parse_fail(r->p, SDB_DENIED, source->at, "not authorized to read %s", path);
    return r->p->status == SDB_OK;
}

/* The list has the newest instance first. */
static void retire_old_instances(struct sdb_sql *sql)
{
    unsigned count = 0;

    for (struct opened *o = sql->methods.instances; o; o = o->next)
        if (!o->text && reads_files(o->instance.method) && ++count >= FILE_INSTANCES_MAX)
            o->is_retired = true;
    if (count < FILE_INSTANCES_MAX) return;
    sql->methods.generation++;
    sdb__instances_collect(sql);
}

static struct table *new_table(struct resolver *r, const char *function, struct method_spec *spec)
{
    const size_t size = strlen(function) + sizeof "#4294967295";
    struct table *table = sdb__parse_array(r->p, 1, sizeof *table);
    char *name = sdb__parse_array(r->p, size, 1);

    if (r->p->status != SDB_OK) return NULL;
    /* Counting also keeps the plan out of the cache. */
    (void)snprintf(name, size, "%s%c%u", function, SERIAL_MARK, ++r->schema->sql->plans.heads);
    *table = (struct table){.name = name, .schema = r->schema->names[DATABASE_MAIN],
                            .rowid = ROWID, .spec = spec, .method = &sdb__virtual_tables};
    return table;
}

static const char *declaration_of(const struct sdb_sql *sql, const struct table *table)
{
    const struct opened *o = sql->methods.instances;

    while (o && (o->text || strcmp(o->instance.name, table->name) != 0)) o = o->next;
    return o ? o->declaration : "";
}

static bool is_read_once(const char *path)
{
    struct stat facts;

    return strcmp(path, "-") == 0 ||
           (stat(path, &facts) == 0 && !S_ISREG(facts.st_mode) && !S_ISDIR(facts.st_mode));
}

/* A call in the first plan of a statement. The last argument of its table is the digest. */
struct planned_call {
    struct source_input source;
    const struct table *table;
};

static const struct table *find_planned_call(const struct sdb_stmt *stmt,
                                             const struct method_spec *spec)
{
    for (const struct plan_input *input = stmt->inputs; input; input = input->next) {
        const struct table *table = input->has_changed == sdb__source_never_changes
                                        ? ((const struct planned_call *)input)->table : NULL;
        unsigned i = 0;

        if (!table || table->spec->arg_count != spec->arg_count + 1 ||
            strcmp(table->spec->name, spec->name) != 0)
            continue;
        while (i < spec->arg_count && strcmp(table->spec->args[i], spec->args[i]) == 0) i++;
        if (i == spec->arg_count) return table;
    }
    return NULL;
}

/* `args` are those of `spec`, with room for the digest. Returns NULL if r->p has failed. */
static struct table *connect_call(struct resolver *r, const struct source *source,
                                  struct method_spec *spec, const char **args)
{
    struct sdb_sql *sql = r->schema->sql;
    struct sdb_stmt *stmt = sql->planning && r->p->arena == &sql->planning->arena ? sql->planning
                                                                                  : NULL;
    const struct table *first =
        stmt && stmt->has_first_arena ? find_planned_call(stmt, spec) : NULL;
    struct planned_call *call = sdb__parse_array(r->p, 1, sizeof *call);
    char *digest = sdb__parse_array(r->p, DIGEST_BYTES, 1);
    struct table *table = new_table(r, source->name, spec);

    if (!table) return NULL;
    if (first) {
        table->name = first->name;
        table->spec = first->spec;
        return sdb__resolve_connect(r, source, table) ? table : NULL;
    }
    retire_old_instances(sql);
    if (!sdb__resolve_connect(r, source, table)) return NULL;
    write_digest(declaration_of(sql, table), digest);
    args[spec->arg_count++] = digest;
    if (!stmt || stmt->has_first_arena) return table;
    *call = (struct planned_call){{{stmt->inputs, sdb__source_never_changes}, args[0]}, table};
    stmt->inputs = &call->source.input;
    return table;
}

struct table *sdb__file_resolve(struct resolver *r, struct source *source)
{
    struct sdb_sql *sql = r->schema->sql;
    struct method_spec *spec = sdb__parse_array(r->p, 1, sizeof *spec);
    const char **args = r->p->status == SDB_OK ? take_arguments(r, source, &spec->arg_count) : NULL;
    struct table *table;

    if (!args || !args[0] || !may_read(r, source, args[0])) {
        sdb__watch_miss(r);
        return NULL;
    }
    if (is_read_once(args[0])) sql->effects++;
    spec->name = source->name;
    spec->args = args;
    table = connect_call(r, source, spec, args);
    if (!table) return NULL;
    /* A method that is registered would lose its STRICT types. */
    for (struct column *c = table->columns; c < table->columns + table->column_count; c++) {
        if (sdb__nested_column_define(r->p, c, true)) {
            if (sdb__name_compare(spec->name, "read_parquet") != 0)
                c->strict.flags = NESTED_OF_JSON;
        } else if (!sdb__strict_find(c->type, &c->strict)) {
            c->strict = strict_of(STRICT_BLOB); /* a vector or a geometry */
        } else if ((c->strict.type == STRICT_JSON || c->strict.type == STRICT_ANY) &&
                   r->p->status == SDB_OK) {
            const struct token note =
                sdb__column_note(declaration_of(sql, table), (unsigned)(c - table->columns));

            r->p->status = sdb__note_apply(r->p->arena, note, &c->strict);
        }
    }
    if (!source->alias) source->alias = source->name;
    source->is_call = false;
    source->args = (struct items){0};
    return table;
}
