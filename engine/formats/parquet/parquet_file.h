/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_file.h: the footer of a Parquet file: its schema, row groups and column chunks.
 *
 * A column is a top-level field of the schema. A leaf is a field of a primitive type, and has one
 * chunk in each row group. A flat column is a leaf; a nested column is a tree of lists, maps and
 * structs, in which all legacy forms of lists and maps have been normalized.
 *
 * An open file is immutable, so threads may share it. It holds no source.
 */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_FILE_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_FILE_H

#include "engine/formats/parquet/parquet_format.h"
#include "engine/formats/parquet/parquet_source.h"
#include "engine/formats/parquet/thrift.h"
#include "engine/batch/vector.h"

enum { PARQUET_DEPTH_MAX = 200, PARQUET_PRECISION_MAX = 100, PARQUET_DECIMAL_BYTES_MAX = 64 };

/*
 * The metadata key of an SQL type that the format lacks. In Parquet, a colon and the leaf's path
 * follow: the column's name, then .NAME for each field and [] for each list.
 */
#define TYPE_HINT_KEY "sdb:type"
#define PARQUET_CREATOR "sdb version "
enum { TYPE_HINT_SIZE = 32 };

/* What the values of a leaf mean. */
enum parquet_kind {
    KIND_BOOLEAN, KIND_INTEGER, KIND_UINT32, KIND_UINT64, KIND_REAL, KIND_DECIMAL, KIND_DATE,
    KIND_TIME, KIND_TIMESTAMP, KIND_INTERVAL, KIND_UUID, KIND_TEXT, KIND_JSON, KIND_BLOB,
    KIND_INSTANT /* a timestamp that is adjusted to UTC */
};

struct parquet_type {
    uint8_t physical;         /* enum parquet_physical */
    uint8_t kind;             /* enum parquet_kind */
    uint8_t precision, scale; /* of a decimal; `scale` also counts the digits of a time's unit */
    uint32_t width;           /* bytes of a PLAIN value; 0 for booleans and byte arrays */
};

/* Whether the raw values of a type are byte strings. The others are 64-bit integers. */
static inline bool parquet_is_bytes(const struct parquet_type *type)
{
    return type->physical == PHYSICAL_INT96 || type->physical >= PHYSICAL_BYTE_ARRAY;
}

enum parquet_spatial { SPATIAL_NONE, SPATIAL_GEOMETRY, SPATIAL_GEOGRAPHY };

/* How the values of a leaf become geometries (parquet_geometry.h). */
struct parquet_geometry {
    const char *crs;           /* as the logical type has it, or NULL */
    const char *problem;       /* static text that says why no value can be converted, or NULL */
    uint64_t converted_groups; /* the values of so many leading row groups are converted */
    uint32_t srid;             /* that those get */
    uint8_t kind;              /* enum parquet_spatial */
    bool has_foreign_crs;      /* the file states a CRS that has no SRID */
};

enum parquet_shape { SHAPE_LEAF, SHAPE_STRUCT, SHAPE_LIST, SHAPE_MAP, SHAPE_VARIANT };

struct parquet_node {
    const char *name;
    struct parquet_node *parent, *next;
    struct parquet_node *children; /* a list has its element; a map has its key and its value */
    struct parquet_type type;      /* of a leaf */
    const char *type_hint;         /* of a leaf: unchecked text from the metadata, or NULL */
    struct parquet_geometry geometry;
    uint8_t shape;                 /* enum parquet_shape */
    uint8_t definition;            /* the level from which it is not NULL */
    uint8_t repetition;            /* a leaf's maximum; of a list or map, that of its later items */
    uint8_t item_definition;       /* the level from which a list or map is not empty */
    bool has_type_order;           /* a leaf's statistics use the order of its logical type */
    bool has_null_type;            /* a leaf is annotated as always NULL */
    bool is_plain_binary;          /* a leaf is a byte array without an annotation */
    bool is_vector;                /* set by a reader: this list of reals is returned as a blob */
    bool is_typed;                 /* set by a reader: wants a list or struct, and refuses NaN */
    bool quotes_json;              /* set by a reader: wants its JSON leaves as strings */
    uint32_t first_leaf, leaf_count;
};

enum chunk_state { CHUNK_READABLE, CHUNK_IS_ENCRYPTED, CHUNK_IS_EXTERNAL, CHUNK_IS_DAMAGED };

struct parquet_chunk {
    uint64_t offset, size, uncompressed_size, value_count;
    int64_t null_count;   /* negative: unknown */
    sdb_slice min, max;   /* PLAIN, without a length; data is NULL if unknown */
    int32_t codec;
    uint8_t state;        /* enum chunk_state */
};

struct parquet_group {
    uint64_t rows;
    struct parquet_chunk *chunks; /* by leaf */
};

struct parquet_file {
    struct arena arena;
    uint64_t rows;
    uint64_t data_end; /* the offset of the footer */
    struct parquet_node **columns, **leaves;
    uint32_t column_count, leaf_count;
    struct parquet_group *groups;
    size_t group_count;
};

/*
 * Reads the footer. SDB_INVALID: not Parquet, damaged or unsupported. SDB_LIMIT, SDB_IO.
 * Damage that concerns one chunk is reported when that chunk is read.
 */
SDB_MUST_USE sdb_status sdb__parquet_file_open(struct parquet_env *env,
                                               struct parquet_source *source,
                                               struct parquet_file *out);
void sdb__parquet_file_close(struct parquet_file *file);

/* False if the statistics show that a column has only NULLs in a row group. */
bool sdb__parquet_may_have_values(const struct parquet_file *file, size_t group,
                                  const struct parquet_node *column);
/*
 * The statistics of a flat column in a row group, with their text in `texts`. Decimals are bounds
 * in numeric order, all others by sdb__value_compare. False: there are none.
 */
bool sdb__parquet_bounds(const struct parquet_file *file, size_t group,
                         const struct parquet_node *column, struct arena *texts,
                         struct vector_bounds *out);

/* ---- parquet_schema.c --------------------------------------------------------------------- */

/* Sets the columns and leaves of a file from the list of schema elements. */
SDB_MUST_USE sdb_status sdb__parquet_schema_read(const struct parquet_env *env,
                                                 struct thrift_list elements,
                                                 struct parquet_file *file);
/* Prefixes the current error message with the column's dotted path. Returns `status`. */
sdb_status sdb__parquet_blame(const struct parquet_node *node, sdb_status status);

#endif
