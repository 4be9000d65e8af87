/* SPDX-License-Identifier: Apache-2.0 */
/* schema_entry.h: the loaded entries of a schema, for the files that read, index and update it. */
#ifndef SDB_SQL_SCHEMA_SCHEMA_ENTRY_H
#define SDB_SQL_SCHEMA_SCHEMA_ENTRY_H

#include "sql-lite-frontend/schema/schema.h"

enum { SEMANTICS_INVALID = -1 };

/* An entry and the object that it defines. A DROPPED one keeps only its id and its position. */
struct made {
    struct entry entry;
    sdb_keyspace *keyspace;
    enum { UNPARSED, PARSING, PARSED, DROPPED } state;
    const struct definition *definition; /* NULL: it has no text */
    struct table *table;                 /* one of these three */
    struct index *index;
    struct trigger *trigger;
    struct name_node *names;             /* its nodes in schema->lookup */
    int semantics;                       /* its stored version, 0, or SEMANTICS_INVALID */
    bool is_flagged;                     /* an index has duplicates, or a table failed values */
    bool has_equal_keys;                 /* its primary key stays exact, to hold them */
    bool has_pure_dates;                 /* its date functions are guarded (impure_dates.h) */
    bool has_old_results;                /* these three make it outdated (outdated.h) */
    bool is_nocase_unchecked, is_time_unchecked;
    uint8_t needs_program;               /* NEW_NAMES that it calls, and is older than */
    uint32_t stack_bytes;                /* what a pass over its definition takes */
    bool follows_time_table;             /* this or an earlier table may have a TIMESTAMP column */
};

/* Whether it counts among schema->outdated_entries. */
static inline bool made_is_outdated(const struct made *made)
{
    return made->has_old_results ||
           ((made->is_nocase_unchecked || made->is_time_unchecked) && !made->has_equal_keys);
}

/* ---- schema.c ----------------------------------------------------------------------------- */

/* Reads and parses entry `id`, which is higher than all loaded ones, into a whole schema. */
SDB_MUST_USE sdb_status sdb__schema_append(sdb_db *db, sdb_txn *txn, struct schema *schema,
                                           int database, uint32_t id);
SDB_MUST_USE sdb_status sdb__entry_decode(sdb_slice key, sdb_slice value, struct arena *arena,
                                          struct entry *out);
/* Stores an entry with the state and marks that `made` has. */
SDB_MUST_USE sdb_status sdb__schema_write(sdb_db *db, sdb_txn *txn, const struct made *made);

/* Notes the stack that the definition of a table or index needs. Fails if this thread lacks it. */
static inline sdb_status made_need_stack(struct made *made, struct parsed *parsed, uint32_t bytes)
{
    made->stack_bytes = bytes;
    if (bytes > parsed->stack_bytes) parsed->stack_bytes = bytes;
    return stack_check(bytes, STACK_FOR_STORAGE);
}

/* ---- schema_features.c -------------------------------------------------------------------- */

/* Adds the bits for a definition that an earlier release cannot read. `builtins`: NEW_NAMES. */
SDB_MUST_USE sdb_status sdb__schema_syntax_features(const struct entry *entry, int builtins,
                                                    uint32_t *features);
/* The feature bits that results of a semantics version need. */
uint32_t sdb__schema_semantics_features(int version);

/* ---- schema_header.c ---------------------------------------------------------------------- */

/* Reads the schema's version and the dialect. Without a schema they are 0 and false. */
SDB_MUST_USE sdb_status sdb__schema_header(sdb_db *db, sdb_txn *txn, uint64_t *out_version,
                                           bool *out_is_standard);
SDB_MUST_USE sdb_status sdb__schema_raise_version(sdb_db *db, sdb_txn *txn);
/* Whether a record is the header, and selects the standard dialect. */
bool sdb__schema_header_is_standard(sdb_slice key, sdb_slice value);

/* ---- schema_update.c ---------------------------------------------------------------------- */

/* Appends a table to those of its database. */
void sdb__schema_link_table(struct schema *schema, struct table *table);

/* ---- time_keys.c -------------------------------------------------------------------------- */

/* Gives the TIMESTAMP parts of a parsed table or index their collation. */
SDB_MUST_USE sdb_status sdb__time_keys_collate(struct arena *arena, const struct made *made);

/* ---- vector_column.c ---------------------------------------------------------------------- */

/* Marks the columns of a parsed table whose values are checked as vectors. */
SDB_MUST_USE sdb_status sdb__vector_columns_mark(struct parse *p, const struct made *made);

/* ---- schema_lookup.c ---------------------------------------------------------------------- */

enum name_kind { NAME_TABLE, NAME_INDEX, NAME_TRIGGER, NAME_KEYSPACE, NAME_PARENT };

/* The entry of an index, or of the table if that is NULL. NULL: it is not stored. */
struct made *sdb__lookup_entry(const struct schema *schema, const struct table *table,
                               const struct index *index);
/* Adds the names of the parsed entry at `position`. Entries are added in their order. */
SDB_MUST_USE sdb_status sdb__lookup_add(struct schema *schema, int database, size_t position);
void sdb__lookup_remove(struct schema *schema, struct made *made);
/* The entry with a name, or NULL. DATABASE_ANY searches temp, main, then attached databases. */
struct made *sdb__lookup_find(const struct schema *schema, int database, enum name_kind kind,
                              const char *name);
/* Removes all names. */
void sdb__lookup_clear(struct schema *schema);

#endif
