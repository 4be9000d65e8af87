/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_json.h: writes Parquet's values, and variants, as JSON text. */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_JSON_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_JSON_H

#include "engine/formats/parquet/parquet_file.h"
#include "engine/text/text_writer.h"

struct json_writer {
    struct text_writer out; /* limited to the size of a value */
    struct arena scratch;
};

static inline void json_writer_init(struct json_writer *w, const struct parquet_env *env)
{
    *w = (struct json_writer){
        .out = {.allocator = &env->allocator, .has_max_size = true, .max_size = env->value_max},
        .scratch = {.allocator = &env->allocator}};
}

SDB_MUST_USE sdb_status sdb__parquet_json_add(struct json_writer *w, const void *text, size_t size);
SDB_MUST_USE static inline sdb_status json_add_char(struct json_writer *w, char c)
{
    return sdb__parquet_json_add(w, &c, 1);
}
SDB_MUST_USE sdb_status sdb__parquet_json_string(struct json_writer *w, const void *text,
                                                 size_t size);
/* Converts and appends a raw value (parquet_convert.h). */
SDB_MUST_USE sdb_status sdb__parquet_json_value(struct json_writer *w,
                                                const struct parquet_type *type, struct value raw);
/* Turns the text from offset `start` into a string, unless it is one. */
SDB_MUST_USE sdb_status sdb__parquet_json_make_key(struct json_writer *w, size_t start);

/* Appends a value in the variant binary encoding (parquet_variant.c). */
SDB_MUST_USE sdb_status sdb__parquet_json_variant(struct json_writer *w, sdb_slice metadata,
                                                  sdb_slice value);

#endif
