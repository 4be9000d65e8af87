/* SPDX-License-Identifier: Apache-2.0 */
/* crafted_file.h: builds Parquet files in forms that sdb's writer does not produce. */
#ifndef SDB_TESTS_FILES_PARQUET_CRAFTED_FILE_H
#define SDB_TESTS_FILES_PARQUET_CRAFTED_FILE_H

#include "engine/formats/parquet/parquet_format.h"
#include "tests/files/parquet/parquet_test.h"

#define BYTES(s) {(s), sizeof(s) - 1}
#define ANNOTATED(converted) ((converted) + 1)

/* A schema element and, if it has no children, its one page. Zero means the default. */
struct crafted_field {
    const char *name;
    int repetition, children;
    int converted;                         /* ANNOTATED(CONVERTED_*) */
    const char *repetitions, *definitions; /* a digit for each entry */
    int logical;                           /* LOGICAL_*, without parameters */
    int physical, length;                  /* default: INT32 */
    int precision, scale;
    sdb_slice values;                      /* default: 1, 2, 3 and so on */
    sdb_slice dictionary, old_min, old_max;
    sdb_slice body;                        /* replaces the levels and values */
    int encoding, codec, dictionary_count;
    int64_t entries, uncompressed_size;    /* as the page header claims */
    bool has_bit_packed_levels, is_encrypted;
};

/* Writes f.parquet with one row group. The fields are in depth-first order and end with no name. */
void craft_file(const struct crafted_field *fields, int64_t rows);
#define CRAFT(rows, ...) craft_file((const struct crafted_field[]){__VA_ARGS__, {0}}, rows)

#define READ_CRAFTED "SELECT * FROM read_parquet('f.parquet')"

#endif
