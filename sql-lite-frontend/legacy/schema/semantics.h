/* SPDX-License-Identifier: Apache-2.0 */
/*
 * semantics.h: which definitions store results that an earlier release computed differently.
 *
 * Indexes, generated columns and maintained views store the results of expressions. The semantics
 * version counts the releases in which a built-in function changed a result. A schema entry that
 * uses such a function records the version that computed its data (docs/format/sql.md), and
 * legacy/api/migrate.h says when it is brought up to date.
 *
 * To change a function's result: add a version below, list the function in semantics.c with
 * that version, and add a feature bit so that earlier releases stop writing to migrated files.
 */
#ifndef SDB_SQL_LEGACY_SCHEMA_SEMANTICS_H
#define SDB_SQL_LEGACY_SCHEMA_SEMANTICS_H

#include <stdbool.h>

struct entry;
struct schema;

enum {
    SEMANTICS_FUNCTIONS = 1,
    SEMANTICS_TYPES,
    SEMANTICS_GEOGRAPHY,
    SEMANTICS_COMPARISONS,
    SEMANTICS_MODIFIERS, /* date modifiers and format() as in SQLite 3.54; conversions of text */
    SEMANTICS_SHAPES     /* JSON with a shape is read as a list or struct */
};

/*
 * Returns the last version that changed a function which a definition stores, or 0. `kind` and
 * `text` are those of a schema entry; `text` may be NULL. The text is tokenized, not parsed, so a
 * false positive is possible. It costs one needless rebuild.
 */
int sdb__semantics_needed(const char *kind, const char *text);
/* The version that release 0.3.0 gives an entry which now needs SEMANTICS_COMPARISONS. */
int sdb__semantics_before_comparisons(const struct entry *entry, const char *table_text);

/*
 * The name of a table or index that stored the results of a program's `function` before there was
 * a built-in one of that name, or NULL. The built-in one must not compute further results for it.
 */
const char *sdb__semantics_find_caller(const struct schema *schema, const char *function);
bool sdb__semantics_is_vector_name(const char *function);

#endif
