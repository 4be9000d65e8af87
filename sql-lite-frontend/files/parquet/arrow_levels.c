/* SPDX-License-Identifier: Apache-2.0 */
/* arrow_levels.c: the record shredding of Dremel, for a schema in which every field is optional. */
#include "sql-lite-frontend/files/parquet/arrow_levels.h"

#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_writer.h"

struct shredder {
    const sdb_allocator *allocator;
    const struct arrow_path *path;
    struct buffer *levels;
};

/* `lists` counts the lists above array number `depth`. */
static sdb_status shred_row(const struct shredder *s, unsigned depth, uint8_t lists, int64_t row,
                            struct parquet_level level)
{
    const struct ArrowArray *array = s->path->arrays[depth];
    const bool is_valid = ((const uint8_t *)array->buffers[0])[row / 8] >> row % 8 & 1;
    const bool is_list = array->n_children && array->n_buffers == 2;
    const int32_t *ends = is_list ? array->buffers[1] : NULL;

    if (is_valid) level.definition++;
    if (!is_valid || !array->n_children || (is_list && ends[row] == ends[row + 1]))
        return sdb__buffer_append(s->allocator, s->levels, &level, sizeof level);
    if (!is_list) return shred_row(s, depth + 1, lists, row, level);
    level.definition++;
    lists++;
    for (int64_t i = ends[row]; i < ends[row + 1]; i++, level.repetition = lists)
        TRY(shred_row(s, depth + 1, lists, i, level));
    return SDB_OK;
}

sdb_status sdb__arrow_levels(const sdb_allocator *allocator, const struct arrow_path *path,
                             struct buffer *out)
{
    const struct shredder s = {allocator, path, out};

    assert(path->count && !path->arrays[path->count - 1]->n_children);
    out->size = 0;
    for (int64_t row = 0; row < path->arrays[0]->length; row++)
        TRY(shred_row(&s, 0, 0, row, (struct parquet_level){0, 0}));
    return SDB_OK;
}
