/* SPDX-License-Identifier: Apache-2.0 */
/*
 * arrow_field.h: reads another program's Arrow arrays as typed vectors.
 *
 * Arrow's types convert as their Parquet counterparts do. The interface does not give the sizes of
 * buffers, so those are trusted; counts, lengths, offsets and dictionary indexes are checked.
 */
#ifndef SDB_SQL_FILES_PARQUET_ARROW_FIELD_H
#define SDB_SQL_FILES_PARQUET_ARROW_FIELD_H

#include <sdb/arrow.h>

#include "engine/formats/parquet/parquet_json.h"
#include "sql-lite-frontend/parse/sql_type.h"

enum { ARROW_DEPTH_MAX = 64 };

enum arrow_layout {
    LAYOUT_NULL, LAYOUT_BITS, LAYOUT_SIGNED, LAYOUT_UNSIGNED, LAYOUT_DECIMAL, LAYOUT_FIXED,
    LAYOUT_STRING, LAYOUT_VIEW, LAYOUT_LIST, LAYOUT_FIXED_LIST, LAYOUT_MAP, LAYOUT_STRUCT
};

struct arrow_field {
    const char *name; /* in the schema */
    uint8_t layout;   /* enum arrow_layout; of the indexes, if there is a dictionary */
    uint32_t size;    /* bytes of a value or an offset; items of a fixed-size list */
    struct parquet_type type;
    bool is_duration; /* `type.scale` is its unit */
    struct arrow_field *children, *dictionary;
    unsigned child_count;
    const char *type_hint; /* unchecked; NULL unless sdb__arrow_field_read_hints has found one */
    uint8_t vector_format; /* the hint makes this list of floats a vector of that format; or 0 */
    struct strict nested; /* if the caller sets it, values have that list or struct type */
};

/* SDB_INVALID: the type is not supported. */
SDB_MUST_USE sdb_status sdb__arrow_field_parse(struct arena *arena,
                                               const struct ArrowSchema *schema, unsigned depth,
                                               struct arrow_field *out);
/* Sets `type_hint` at every depth, from the schema that the field was parsed from. */
SDB_MUST_USE sdb_status sdb__arrow_field_read_hints(struct arena *arena,
                                                    const struct ArrowSchema *schema,
                                                    struct arrow_field *field);
/* Makes the durations in a field, at any depth, read as intervals instead of integers. */
void sdb__arrow_field_use_intervals(struct arrow_field *field);
/* The type of the field's values; NULL if they are nested. */
const struct parquet_type *sdb__arrow_field_type(const struct arrow_field *field);

/* Checks that an array, and all below it, has the shape of the field and at least `length` rows. */
SDB_MUST_USE sdb_status sdb__arrow_field_check(const struct arrow_field *field,
                                               const struct ArrowArray *array, int64_t length);

struct arrow_reading {
    struct json_writer json;
    struct arena texts; /* of the vectors; the caller resets it */
};

/* Reads `count` rows from row `first` of a checked array. *out may point into the array. */
SDB_MUST_USE sdb_status sdb__arrow_field_read(struct arrow_reading *reading,
                                              const struct arrow_field *field,
                                              const struct ArrowArray *array, int64_t first,
                                              unsigned count, struct vector_buffer *buffer,
                                              struct vector *out);

#endif
