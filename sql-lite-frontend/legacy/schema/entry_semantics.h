/* SPDX-License-Identifier: Apache-2.0 */
/* entry_semantics.h: the semantics versions of schema entries (semantics.h). */
#ifndef SDB_SQL_LEGACY_SCHEMA_ENTRY_SEMANTICS_H
#define SDB_SQL_LEGACY_SCHEMA_ENTRY_SEMANTICS_H

#include "sql-lite-frontend/schema/schema_entry.h"

/* ---- entry_semantics.c ------------------------------------------------------------------ */

/*
 * The semantics version that an entry needs. An index's table is found in `txn`, or in `list`.
 * `is_to_store`: the version that 0.4.0 expects, if the file already excludes earlier releases.
 */
SDB_MUST_USE sdb_status sdb__semantics_stored(sdb_db *db, sdb_txn *txn, const struct entry *entry,
                                              bool is_to_store, int *out);
/* The same for a file with FEATURE_SQL_3_54. */
int sdb__semantics_loaded(const struct made_list *list, const struct entry *entry);
/* Sets `semantics_needed` of the entry that is to follow `list`. `before` is equal, or NULL. */
void sdb__semantics_load(sdb_db *db, const struct made_list *list, const struct made *before,
                         struct made *made);
/* Whether the file lacks FEATURE_SQL_3_54, so that corrections.h applies. In doubt, false. */
bool sdb__semantics_may_be_exact(sdb_db *db);

/* ---- semantics.c -------------------------------------------------------------------------- */

/* Whether it is an index with an expression or WHERE, or a table with a generated column. */
bool sdb__semantics_stores_expressions(const char *kind, const char *text);
/* Release 0.4.0 requires SEMANTICS_COMPARISONS of all such entries. */
bool sdb__semantics_compares_typed_column(const struct entry *entry, const char *table_text);
/* The corrections of SEMANTICS_MODIFIERS that an index or table may have: enum correction. */
unsigned sdb__semantics_corrections(const struct entry *entry, const char *table_text,
                                    bool is_exact);
/* The version that it needs without those and SEMANTICS_SHAPES. */
int sdb__semantics_before_corrections(const struct entry *entry, const char *table_text);
/* The groups of names that were not built in in version 0.2.0. These bits are stored. */
enum { NEW_NAMES_ANALYTIC = 1, NEW_NAMES_VECTOR = 2, NEW_NAMES_VECTOR_TYPE = 4,
       NEW_NAMES_NESTED = 8 };
/* The groups whose names its stored expressions call, or its columns have as types. */
uint8_t sdb__semantics_calls_new_name(const struct entry *entry);
/* Whether a text, which may be NULL, contains a lowercase word in any case. */
bool sdb__semantics_mentions(const char *text, const char *word);
/* A hash of a name that ignores its case and quotes. It is less than NAME_SLOTS. */
enum { NAME_SLOTS = 4093 };
uint16_t sdb__semantics_name_slot(struct token name);
/* The corrections that the text of a maintained view may have if it reads `table`. */
unsigned sdb__semantics_of_view(const char *text, const struct entry *table, bool is_exact);
/* Whether an index, a table or a maintained view may store a result that a shape decides. */
bool sdb__semantics_reads_shape(const char *kind, const char *text, const char *table_text);

static inline bool entry_names_nocase(const struct entry *entry)
{
    return entry->keyspace && sdb__semantics_mentions(entry->text, "nocase");
}

/* ---- semantics_views.c -------------------------------------------------------------------- */

/* sdb__semantics_stored for a view. */
SDB_MUST_USE sdb_status sdb__semantics_stored_view(sdb_db *db, sdb_txn *txn,
                                                   const struct entry *entry, int *out);
/* Sets the state of the stale views, once all entries of a database are loaded. */
void sdb__semantics_find_stale_views(sdb_db *db, struct schema *schema, int database);

#endif
