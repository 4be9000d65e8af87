/* SPDX-License-Identifier: Apache-2.0 */
/*
 * semantics.h: what the text of a schema entry says about its stored data.
 *
 * Opening a file parses no definition, so these functions only tokenize. They can have false
 * positives, which outdated.h rules out when the definition is parsed.
 */
#ifndef SDB_SQL_LEGACY_SCHEMA_SEMANTICS_H
#define SDB_SQL_LEGACY_SCHEMA_SEMANTICS_H

#include <stdbool.h>
#include <stdint.h>

struct entry;
struct schema;

/* Whether it is an FTS table or a full-text index, which store the terms of a value's text. */
bool sdb__semantics_is_full_text(const struct entry *entry);
/* Whether it is that, an expression or partial index, a maintained view, or generates a column. */
bool sdb__semantics_may_store_results(const struct entry *entry);
/* Whether the keys of a table, or of its indexes, can have been stored with trailing zeros. */
bool sdb__time_keys_are_possible(const char *table_text, bool is_index);
/* Whether a text, which may be NULL, contains a lowercase word in any case. */
bool sdb__semantics_mentions(const char *text, const char *word);

/* The groups of names that were not built in in version 0.2.0. These bits are stored. */
enum { NEW_NAMES_ANALYTIC = 1, NEW_NAMES_VECTOR = 2, NEW_NAMES_VECTOR_TYPE = 4,
       NEW_NAMES_NESTED = 8 };
/* The groups whose names its stored expressions call, or its columns have as types. */
uint8_t sdb__semantics_calls_new_name(const struct entry *entry);
/*
 * The name of a table or index that stored the results of a program's `function` before there was
 * a built-in one of that name, or NULL. The built-in one must not compute further results for it.
 */
const char *sdb__semantics_find_caller(const struct schema *schema, const char *function);
bool sdb__semantics_is_vector_name(const char *function);

#endif
