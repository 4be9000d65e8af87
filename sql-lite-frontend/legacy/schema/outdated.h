/* SPDX-License-Identifier: Apache-2.0 */
/*
 * outdated.h: finds the schema entries whose data an earlier release may have computed differently.
 *
 * An entry is *outdated* if it stores results of expressions and its semantics version is below
 * SQL_SEMANTICS_VERSION (engine/pager/superblock.h), or if its keys may follow an old rule: with
 * the trailing zeros of a TIMESTAMP, or the bytes after a NUL in NOCASE. An *invalid* entry has not
 * been maintained, and so is outdated too. legacy/api/migrate.h brings them up to date.
 *
 * Until then, the rest of the front end sees only these states, none of which gives old results:
 *
 *   an index            INDEX_STALE      it is neither read nor maintained
 *   a maintained view   is_stale         its query runs instead
 *   generated columns   is_stale         they are computed when read (resolve/current_values.h)
 *   a primary key       exact parts      it is scanned, and neither searched nor taken as ordered
 *
 * An FTS table, and a full-text index on plain columns, stay in use (models/text/fts_old_reals.c).
 */
#ifndef SDB_SQL_LEGACY_SCHEMA_OUTDATED_H
#define SDB_SQL_LEGACY_SCHEMA_OUTDATED_H

#include "sql-lite-frontend/legacy/schema/semantics.h"
#include "sql-lite-frontend/schema/schema_entry.h"

static inline bool entry_names_nocase(const struct entry *entry)
{
    return entry->keyspace && sdb__semantics_mentions(entry->text, "nocase");
}

/* Whether a parsed entry is outdated only by its full-text terms, which its method migrates. */
static inline bool made_has_old_terms(const struct made *made)
{
    const struct index *index = made->index;

    return made->has_old_results && made->semantics != SEMANTICS_INVALID &&
           (index ? !index->has_expressions && !index->where : table_is_virtual(made->table));
}

/* Whether the key of an index, or the primary key if that is NULL, has such a part. */
bool sdb__key_has_time(const struct table *table, const struct index *index);
bool sdb__key_has_nocase(const struct table *table, const struct index *index);

/* Sets `is_time_unchecked` and `follows_time_table` of the entry that is to follow `list`. */
void sdb__outdated_find_time_keys(const struct made_list *list, struct made *made);
/* Gives the table, view or index that has just been parsed its state. */
SDB_MUST_USE sdb_status sdb__outdated_set_state(struct schema *schema, struct made *made);
/* Chooses which parts of the loaded primary key are exact. It changes no stored key. */
SDB_MUST_USE sdb_status sdb__key_set_exact(struct arena *arena, struct table *table, bool times,
                                           bool nocase);

#endif
