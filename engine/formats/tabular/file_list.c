/* SPDX-License-Identifier: Apache-2.0 */
/* file_list.c: lists local files or S3 objects, and collects the partition keys of their paths. */
#include "engine/formats/tabular/file_list.h"

#include <stdio.h>
#include <stdlib.h>

#include "engine/base/ascii.h"
#include "engine/formats/tabular/path_pattern.h"

struct bucket_search {
    struct file_list *list;
    struct object_store *store;
    const char *key;
};

/* ---- paths -------------------------------------------------------------------------------- */

static sdb_status add_listed_path(void *context, const char *path)
{
    struct file_list *list = context;
    const char *copy = sdb__string_keep(&list->arena, path, strlen(path));

    if (!copy) return SDB_NOMEM;
    if (list->count == GLOB_FILES_MAX)
        return FAIL(SDB_LIMIT, "the pattern matches more than %d files", GLOB_FILES_MAX);
    TRY(sdb__mem_reserve(list->arena.allocator, (void *)&list->paths, &list->capacity,
                         list->count + 1, sizeof *list->paths));
    list->paths[list->count++] = copy;
    return SDB_OK;
}

static sdb_status add_matching_object(void *context, const char *key,
                                      const struct object_info *info)
{
    const struct bucket_search *search = context;
    char url[2 * OBJECT_KEY_MAX];

    (void)info;
    if (!sdb__glob_matches_key(search->key, key)) return SDB_OK;
    (void)snprintf(url, sizeof url, "%s/%s", search->store->url, key);
    return add_listed_path(search->list, url);
}

/* SDB_END: an object has the pattern as its key. */
static sdb_status search_bucket(struct file_list *list, const struct object_cancel *cancel)
{
    sdb_s3_options options = SDB_S3_OPTIONS_INIT;
    struct bucket_search search = {.list = list};
    const struct object_list request = {.visit = add_matching_object, .context = &search};
    struct object_info info;
    sdb_status status;

    options.allocator = list->arena.allocator;
    TRY(sdb__s3_open_bucket(list->pattern, &options, &search.store, &search.key));
    status = search.store->ops->head(search.store, search.key, &info, cancel);
    if (status == SDB_OK)
        status = SDB_END;
    else if (status == SDB_NOTFOUND || status == SDB_DENIED)
        status = sdb__glob_list_candidates(search.store, search.key, request, cancel);
    search.store->ops->close(search.store);
    return status == SDB_NOTFOUND ? SDB_IO : status;
}

static sdb_status poll_progress(void *options)
{
    const sdb_import_options *o = options;

    if (!o->progress || !o->progress(o->context, 0, 0)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "reading was cancelled");
}

static int compare_listed_paths(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* SDB_END: it is not a pattern. */
static sdb_status expand_pattern(struct file_list *list, sdb_import_options *o)
{
    const struct object_cancel cancel = {poll_progress, o};

    if (!sdb__glob_is_pattern(list->pattern)) return SDB_END;
    TRY(sdb_s3_is_url(list->pattern)
            ? search_bucket(list, &cancel)
            : sdb__glob_expand(&cancel, list->pattern, add_listed_path, list));
    if (!list->count) return FAIL(SDB_IO, "no file matches the pattern");
    qsort((void *)list->paths, list->count, sizeof *list->paths, compare_listed_paths);
    return SDB_OK;
}

/* ---- columns ------------------------------------------------------------------------------ */

/* Returns the number of columns if the key has none. */
static unsigned find_key_column(const struct file_list *list, const char *name)
{
    unsigned i = 0;

    while (i < list->column_count &&
           (list->columns[i].is_filename || ascii_casecmp(list->columns[i].name, name) != 0))
        i++;
    return i;
}

static sdb_status add_path_column(struct file_list *list, struct path_column column)
{
    if (list->column_count == PATH_COLUMNS_MAX)
        return FAIL(SDB_LIMIT, "the paths give more than %d columns", PATH_COLUMNS_MAX);
    list->columns[list->column_count++] = column;
    return SDB_OK;
}

static sdb_status add_key_columns(struct file_list *list, const char *path)
{
    struct hive_key key;
    sdb_status status;

    while ((status = sdb__hive_next(&list->arena, &path, &key)) == SDB_OK) {
        const unsigned i = find_key_column(list, key.name);

        if (i == list->column_count)
            TRY(add_path_column(list, (struct path_column){key.name, TYPE_INFERRED, false, 0}));
        list->columns[i].type = sdb__hive_widen(list->columns[i].type, key.value);
        list->columns[i].two_digit_count += !key.value || sdb__hive_is_two_digits(key.value);
    }
    return status == SDB_END ? SDB_OK : status;
}

bool sdb__file_list_is_padded(const struct file_list *list, const char *column)
{
    const unsigned i = find_key_column(list, column);

    return i < list->column_count && list->columns[i].type == SDB_READER_TEXT &&
           list->columns[i].two_digit_count == list->count;
}

static struct text_cell path_cell(const char *text)
{
    if (!text) return (struct text_cell){.text = "", .kind = CELL_NULL};
    return (struct text_cell){text, (uint32_t)strlen(text), CELL_STRING, false};
}

sdb_status sdb__file_list_cells(const struct file_list *list, size_t file, struct arena *arena,
                                struct text_cell out[PATH_COLUMNS_MAX])
{
    const char *at = list->paths[file];
    struct hive_key key;
    sdb_status status;

    for (unsigned i = 0; i < list->column_count; i++)
        out[i] = list->columns[i].is_filename ? path_cell(at) : (struct text_cell){0};
    while ((status = sdb__hive_next(arena, &at, &key)) == SDB_OK) {
        const unsigned i = find_key_column(list, key.name);

        if (i < list->column_count) out[i] = path_cell(key.value);
    }
    return status == SDB_END ? SDB_OK : status;
}

/* ---- the list ----------------------------------------------------------------------------- */

/* SDB_END: no list is needed. */
static sdb_status fill_list(struct file_list *list, sdb_import_options *o)
{
    const sdb_status status = list->pattern ? expand_pattern(list, o) : SDB_NOMEM;
    const bool has_keys =
        o->flags & SDB_IMPORT_HIVE || (status == SDB_OK && !(o->flags & SDB_IMPORT_NO_HIVE));

    if (status == SDB_END && o->flags & (SDB_IMPORT_HIVE | SDB_IMPORT_FILENAME))
        TRY(add_listed_path(list, list->pattern));
    else
        TRY(status);
    for (size_t i = 0; has_keys && i < list->count; i++) TRY(add_key_columns(list, list->paths[i]));
    if (!(o->flags & SDB_IMPORT_FILENAME)) return SDB_OK;
    return add_path_column(list, (struct path_column){"filename", SDB_READER_TEXT, true, 0});
}

sdb_status sdb__file_list_open(const char *path, sdb_import_options *options,
                               struct file_list **out_list)
{
    struct file_list *list = sdb__mem_zalloc(options->allocator, 1, sizeof *list);
    sdb_status status;

    *out_list = list;
    if (!list) return SDB_NOMEM;
    list->arena.allocator = options->allocator;
    list->pattern = sdb__string_keep(&list->arena, path, strlen(path));
    status = fill_list(list, options);
    if (status == SDB_OK || status == SDB_NOMEM) return status;
    if (status != SDB_END) return sdb__status_add(status, "%s", options->name);
    sdb__file_list_free(list);
    *out_list = NULL;
    return SDB_OK;
}

void sdb__file_list_free(struct file_list *list)
{
    const sdb_allocator *allocator = list ? list->arena.allocator : NULL;

    if (!list) return;
    sdb__mem_free(allocator, (void *)list->paths);
    sdb__arena_done(&list->arena);
    sdb__mem_free(allocator, list);
}
