/* SPDX-License-Identifier: Apache-2.0 */
/*
 * exported_type.h: whether a column keeps its type when it is written to CSV, JSON or xlsx, and the
 * file is imported into a new table. These formats have no schema, so the import infers the type.
 */
#ifndef SDB_SQL_TYPES_EXPORTED_TYPE_H
#define SDB_SQL_TYPES_EXPORTED_TYPE_H

#include "engine/formats/tabular/column_type.h"
#include "sql-lite-frontend/parse/sql_type.h"

struct export_medium {
    enum cell_kind text_kind; /* how text is read again: CELL_QUOTED, CELL_STRING or CELL_LITERAL */
    bool marks_blobs;         /* a blob is \x and hexadecimal digits */
    bool infers_nested;       /* JSON arrays and objects become lists and structs */
};

struct exported_type {
    struct strict type;
    bool has_values;
    struct reader_column inferred; /* of text and JSON, whose type depends on the values */
};

void sdb__exported_type_begin(struct exported_type *column, struct strict type);
/* Takes each value of the column. The arena must last as long as `column`. */
SDB_MUST_USE sdb_status sdb__exported_type_add(struct exported_type *column,
                                               struct export_medium medium, struct arena *arena,
                                               const struct value *value);
/* After the last value. SDB_END: an import would give the column another type. */
SDB_MUST_USE sdb_status sdb__exported_type_check(struct exported_type *column,
                                                 struct export_medium medium, struct arena *arena);

#endif
