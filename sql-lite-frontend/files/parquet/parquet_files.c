/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_files.c: merges the schemas of Parquet files into the columns of one table. */
#include "sql-lite-frontend/files/parquet/parquet_files.h"

#include <stdio.h>
#include <stdlib.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/formats/tabular/hive_path.h"
#include "sql-lite-frontend/files/parquet/file_nested_type.h"
#include "sql-lite-frontend/files/parquet/type_hint.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/schema/strict.h"

sdb_status sdb__file_set_blame(struct file_set *set, const char *path, sdb_status status)
{
    enum { PATH_SHOWN = 200 };
    const size_t size = strlen(path), cut = size > PATH_SHOWN ? size - PATH_SHOWN : 0;

    if (status >= SDB_OK || status == SDB_CANCELLED || status == SDB_TIMEOUT) return status;
    if (set->store && status != SDB_NOMEM && strstr(sdb_errmsg(), path))
        return sdb__parquet_env_explain(&set->env, status);
    return sdb__status_add(sdb__parquet_env_explain(&set->env, status), "%s%s", cut ? "..." : "",
                           path + cut);
}

/* ---- files -------------------------------------------------------------------------------- */

sdb_status sdb__file_set_add(struct file_set *set, const char *path)
{
    const char *copy = sdb__string_keep(&set->arena, path, strlen(path));

    if (!copy) return SDB_NOMEM;
    if (set->file_count == GLOB_FILES_MAX)
        return FAIL(SDB_LIMIT, "the pattern matches more than %d files", GLOB_FILES_MAX);
    TRY(sdb__mem_reserve(&set->env.allocator, (void *)&set->files, &set->file_capacity,
                         set->file_count + 1, sizeof *set->files));
    set->files[set->file_count++] = (struct set_file){.path = copy};
    return SDB_OK;
}

static sdb_status add_file(void *context, const char *path)
{
    return sdb__file_set_add(context, path);
}

static int compare_paths(const void *a, const void *b)
{
    return strcmp(((const struct set_file *)a)->path, ((const struct set_file *)b)->path);
}

static sdb_status find_files(struct file_set *set, const char *path)
{
    const struct object_cancel cancel = {set->env.check, set->env.context};

    if (!sdb__glob_is_pattern(path)) return add_file(set, path);
    TRY(sdb__glob_expand(&cancel, path, add_file, set));
    if (!set->file_count) return FAIL(SDB_INVALID, "no file matches the pattern");
    qsort(set->files, set->file_count, sizeof *set->files, compare_paths);
    return SDB_OK;
}

sdb_status sdb__file_set_source(struct file_set *set, const struct set_file *file,
                                struct parquet_source **out)
{
    if (!set->store) return sdb__parquet_source_open(&set->env.allocator, file->path, out);
    return sdb__parquet_object_open(&set->env, set->store,
                                    file->path + strlen(set->store->url) + 1, file->object, out);
}

sdb_status sdb__file_set_read_footer(struct file_set *set, struct set_file *file)
{
    struct parquet_source *source;
    sdb_status status = parquet_env_check(&set->env);

    if (status == SDB_OK) status = sdb__file_set_source(set, file, &source);
    if (status == SDB_OK) {
        file->size = source->size;
        file->version = source->version;
        status = sdb__parquet_file_open(&set->env, source, &file->footer);
        source->close(source);
    }
    return sdb__file_set_blame(set, file->path, status);
}

/* ---- columns ------------------------------------------------------------------------------ */

/* Returns the number of columns if there is none of that name. `guess` is tried first. */
static unsigned find_column(const struct file_set *set, const char *name, unsigned guess)
{
    unsigned i = 0;

    if (guess < set->column_count && ascii_casecmp(set->columns[guess].name, name) == 0)
        return guess;
    while (i < set->column_count && ascii_casecmp(set->columns[i].name, name) != 0) i++;
    return i;
}

static bool has_column(const struct set_file *file, unsigned column)
{
    return file_column_at(file, column).node != NULL;
}

static struct strict type_named(const char *name)
{
    struct strict type;

    (void)sdb__strict_find(name, &type);
    assert(type.type);
    return type;
}

/* Gives the file column number `number`, which is new if it is the number of columns. */
static sdb_status put_column(struct file_set *set, struct set_file *file, unsigned number,
                             const char *name, struct file_column where)
{
    if (number == set->column_max)
        return FAIL(SDB_LIMIT, "too many columns: the limit is %u", set->column_max);
    if (number == set->column_count)
        set->columns[set->column_count++] = (struct set_column){.name = name};
    if (number >= file->column_count) {
        const unsigned count = 2 * set->column_count;
        struct file_column *larger = sdb__arena_alloc(&set->arena, count * sizeof *larger);

        if (!larger) return SDB_NOMEM;
        for (unsigned i = 0; i < count; i++) larger[i] = file_column_at(file, i);
        file->columns = larger;
        file->column_count = count;
    }
    file->columns[number] = where;
    return SDB_OK;
}

static bool is_named_by_option(const struct parquet_call *call, const char *option,
                               const struct parquet_node *node)
{
    for (size_t i = 0; i < call->option_count; i++)
        if (strcmp(call->options[2 * i], option) == 0 &&
            ascii_casecmp(call->options[2 * i + 1], node->name) == 0)
            return true;
    return false;
}

static bool has_vector_hint(const struct parquet_node *list)
{
    return sdb__type_hint_read_vector(list->children->type_hint, &list->children->type,
                                      &(struct embedding){0});
}

static bool is_read_as_vector(const struct parquet_call *call, const struct parquet_node *node)
{
    return node->shape == SHAPE_LIST && node->children->shape == SHAPE_LEAF &&
           node->children->type.kind == KIND_REAL &&
           (has_vector_hint(node) || is_named_by_option(call, "vector", node));
}

static sdb_status type_file_column(struct arena *arena, const struct parquet_call *call,
                                   struct file_column *column)
{
    struct parquet_node *node = column->node;

    if (node->is_typed) {
        TRY(sdb__parquet_nested_type(arena, node, false, &column->type));
        node->quotes_json |= strict_is_nested(column->type);
        return sdb__parquet_nested_type(arena, node, true, &column->hinted);
    }
    if (node->is_vector && has_vector_hint(node)) {
        node->type_hint = node->children->type_hint;
        column->hinted = strict_of(STRICT_BLOB);
    }
    if (node->shape != SHAPE_LEAF) return SDB_OK;
    if (node->has_null_type) column->type = strict_of(STRICT_ANY);
    if (call->nested && node->type.kind == KIND_JSON) column->hinted = strict_of(STRICT_JSON);
    if (!sdb__type_hint_read(node->type_hint, &node->type, &column->hinted)) node->type_hint = NULL;
    if (call->decimal_as_real && column->hinted.type == STRICT_DECIMAL)
        column->hinted = strict_of(STRICT_REAL);
    return SDB_OK;
}

/* SQL compares names without case, so a name that the file has used before gets a suffix. */
static sdb_status add_file_columns(struct file_set *set, struct set_file *file,
                                   const struct parquet_call *call)
{
    enum { SUFFIX_SIZE = 12 };
    unsigned suffix = 0;

    for (uint32_t i = 0; i < file->footer.column_count; i++) {
        struct parquet_node *node = file->footer.columns[i];
        const char *base = *node->name ? node->name : "column";
        const size_t size = strlen(base) + SUFFIX_SIZE;
        unsigned number = find_column(set, base, i);
        char *renamed = NULL, type[PARQUET_TYPE_NAME_SIZE];

        for (; has_column(file, number); number = find_column(set, renamed, i)) {
            if (!renamed) renamed = sdb__arena_alloc(&set->arena, size);
            if (!renamed) return SDB_NOMEM;
            (void)snprintf(renamed, size, "%s_%u", base, ++suffix);
        }
        sdb__parquet_type_name(node->shape == SHAPE_LEAF ? &node->type : NULL, type);
        node->quotes_json = !renamed && is_named_by_option(call, "quote_json", node);
        node->is_vector = !renamed && is_read_as_vector(call, node);
        TRY(put_column(set, file, number, renamed ? renamed : base,
                       (struct file_column){.node = node,
                                            .type = type_named(node->is_vector ? "BLOB" : type)}));
        node->is_typed = call->nested && !node->is_vector &&
                         (node->shape == SHAPE_LIST || node->shape == SHAPE_STRUCT);
        TRY(type_file_column(&set->arena, call, &file->columns[number]));
    }
    return SDB_OK;
}

/* ---- columns from the path ---------------------------------------------------------------- */

/* A value is text until all files are known. A folder's name wins over a column of the file. */
static sdb_status add_partitions(struct file_set *set, struct set_file *file)
{
    const char *at = file->path;
    struct hive_key key;
    sdb_status status;

    while ((status = sdb__hive_next(&set->arena, &at, &key)) == SDB_OK) {
        const unsigned number = find_column(set, key.name, 0);
        struct file_column where = {.type = strict_of(STRICT_TEXT)};

        if (key.value) where.constant = value_text(key.value, strlen(key.value));
        TRY(put_column(set, file, number, key.name, where));
        set->columns[number].is_partition = true;
    }
    return status == SDB_END ? SDB_OK : status;
}

static void type_partition(struct file_set *set, unsigned number)
{
    uint8_t inferred = TYPE_INFERRED;
    struct strict type;

    for (size_t i = 0; i < set->file_count; i++) {
        const struct value text = file_column_at(&set->files[i], number).constant;

        if (text.type == VALUE_TEXT) inferred = sdb__hive_widen(inferred, (const char *)text.data);
    }
    if (inferred == TYPE_INFERRED) return;
    type = type_named(sdb_reader_type_name((sdb_reader_type)inferred));
    for (size_t i = 0; i < set->file_count; i++) {
        const struct value text = file_column_at(&set->files[i], number).constant;

        if (text.type != VALUE_TEXT) continue;
        set->files[i].columns[number].type = type;
        if (inferred == SDB_READER_INTEGER)
            set->files[i].columns[number].constant = sdb__value_number(&text);
    }
}

static sdb_status add_path_columns(struct file_set *set, const struct parquet_call *call)
{
    unsigned number = 0;

    for (size_t i = 0; call->hive_partitioning && i < set->file_count; i++)
        TRY(add_partitions(set, &set->files[i]));
    for (; number < set->column_count; number++)
        if (set->columns[number].is_partition) type_partition(set, number);
    if (call->filename && find_column(set, "filename", 0) < number)
        return FAIL(SDB_INVALID, "filename=true cannot be used: there is a column of that name");
    for (size_t i = 0; call->filename && i < set->file_count; i++) {
        struct set_file *file = &set->files[i];

        TRY(put_column(set, file, number, "filename",
                       (struct file_column){.constant = value_text(file->path, strlen(file->path)),
                                            .type = strict_of(STRICT_TEXT)}));
    }
    return SDB_OK;
}

/* ---- the set ------------------------------------------------------------------------------ */

static bool is_padded_partition(const struct file_set *set, unsigned number)
{
    if (set->columns[number].type.type != STRICT_TEXT) return false;
    for (size_t i = 0; i < set->file_count; i++) {
        const struct file_column where = file_column_at(&set->files[i], number);

        if (where.node || (where.constant.type == VALUE_TEXT &&
                           !sdb__hive_is_two_digits((const char *)where.constant.data)))
            return false;
    }
    return set->columns[number].is_partition;
}

static const char *declared_type(const struct set_column *column,
                                 char buffer[PARQUET_TYPE_NAME_SIZE])
{
    const struct strict type = column->type;

    if (column->model_type) return column->model_type;
    if (column->is_empty && type.type == STRICT_ANY) return UNDECIDED_NOTE " ANY";
    if (!type.precision) return sdb__strict_base_name(type);
    sdb__parquet_type_name(&(struct parquet_type){.kind = KIND_DECIMAL, .precision = type.precision,
                                                  .scale = type.places}, buffer);
    return buffer;
}

static sdb_status declare(struct file_set *set)
{
    struct sql_text text = {.allocator = &set->env.allocator};
    char type[PARQUET_TYPE_NAME_SIZE];

    if (!set->column_count) return FAIL(SDB_INVALID, "the file has no columns");
    for (unsigned i = 0; i < set->column_count; i++) {
        sdb__text_add(&text, i ? ", " : "CREATE TABLE x(");
        sdb__text_name(&text, set->columns[i].name);
        sdb__text_add(&text, " ");
        sdb__text_add(&text, declared_type(&set->columns[i], type));
        if (is_padded_partition(set, i)) sdb__text_add(&text, " COLLATE DECIMAL");
    }
    sdb__text_add(&text, ") STRICT");
    return sdb__text_keep(&text, &set->arena, &set->declaration);
}

static sdb_status check_vector_names(const struct file_set *set, const struct parquet_call *call)
{
    for (size_t i = 0; i < call->option_count; i++) {
        const char *name = call->options[2 * i + 1];

        if (strcmp(call->options[2 * i], "vector") == 0 &&
            find_column(set, name, 0) == set->column_count)
            return FAIL(SDB_INVALID, "the option vector names no column: %.100s", name);
    }
    return SDB_OK;
}

sdb_status sdb__file_set_open(struct file_set *set, const struct parquet_call *call)
{
    sdb_status status;

    set->env.skips_checksums = !call->verify_checksums;
    set->env.reads_binary_as_text = call->binary_as_string;
    set->env.reads_decimals_as_real = call->decimal_as_real;
    set->arena.allocator = &set->env.allocator;
    set->columns = sdb__arena_alloc(&set->arena, (set->column_max + 1u) * sizeof *set->columns);
    if (set->columns && sdb_s3_is_url(call->path)) {
        TRY(sdb__file_set_find_objects(set, call->path));
        TRY(sdb__file_set_fetch_footers(set));
    } else {
        TRY(sdb__file_set_blame(set, call->path,
                                set->columns ? find_files(set, call->path) : SDB_NOMEM));
    }
    for (size_t i = 0; i < set->file_count; i++) {
        if (!set->store) TRY(sdb__file_set_read_footer(set, &set->files[i]));
        TRY(sdb__file_set_blame(set, set->files[i].path,
                                add_file_columns(set, &set->files[i], call)));
    }
    status = check_vector_names(set, call);
    if (status == SDB_OK) status = add_path_columns(set, call);
    for (unsigned i = 0; status == SDB_OK && i < set->column_count; i++)
        status = sdb__file_set_type_column(set, i, call->mixed_types);
    return sdb__file_set_blame(set, call->path, status == SDB_OK ? declare(set) : status);
}

void sdb__file_set_close(struct file_set *set)
{
    for (size_t i = 0; i < set->file_count; i++) sdb__parquet_file_close(&set->files[i].footer);
    sdb__mem_free(&set->env.allocator, set->files);
    sdb__arena_done(&set->arena);
    if (set->store) set->store->ops->close(set->store);
}
