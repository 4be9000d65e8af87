/* SPDX-License-Identifier: Apache-2.0 */
/* outdated.c: see outdated.h. */
#include "sql-lite-frontend/legacy/schema/outdated.h"

#include <assert.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/legacy/schema/impure_dates.h"
#include "sql-lite-frontend/schema/time_keys.h"

static bool part_is_nocase(const struct table *table, const struct part *part)
{
    (void)table;
    return part->collation == ORDERED_NOCASE;
}

static bool key_has_part(const struct table *table, const struct index *index,
                         bool (*is_such)(const struct table *table, const struct part *part))
{
    const struct part *parts = index ? index->parts : table->key;
    const unsigned count = index ? index->count : table->key_count;

    if (table->is_view || (index ? index->spec : table->spec)) return false;
    for (unsigned i = 0; i < count; i++)
        if (is_such(table, &parts[i])) return true;
    return false;
}

bool sdb__key_has_time(const struct table *table, const struct index *index)
{
    return key_has_part(table, index, sdb__part_is_time);
}

bool sdb__key_has_nocase(const struct table *table, const struct index *index)
{
    return key_has_part(table, index, part_is_nocase);
}

static const char *text_of_table(const struct made_list *list, const char *name)
{
    for (size_t i = list->count; i--;) {
        const struct made *made = &list->items[i];

        if (made->state != DROPPED && strcmp(made->entry.kind, "table") == 0 &&
            sdb__name_compare(made->entry.name, name) == 0)
            return made->entry.text;
    }
    return NULL;
}

void sdb__outdated_find_time_keys(const struct made_list *list, struct made *made)
{
    const struct entry *entry = &made->entry;
    const bool is_table = strcmp(entry->kind, "table") == 0;

    made->follows_time_table = (list->count && list->items[list->count - 1].follows_time_table) ||
                               (is_table && sdb__time_keys_are_possible(entry->text, true));
    if (entry->has_time_mark || !entry->keyspace || !made->follows_time_table) return;
    made->is_time_unchecked = sdb__time_keys_are_possible(
        is_table ? entry->text : text_of_table(list, entry->table), !is_table);
}

sdb_status sdb__key_set_exact(struct arena *arena, struct table *table, bool times, bool nocase)
{
    struct part *copy = NULL;

    table->has_exact_key = false;
    for (unsigned i = 0; i < table->key_count && !table->spec; i++) {
        const struct part *part = &table->key[i];
        const bool is_exact =
            sdb__part_is_time(table, part) ? times : nocase && part_is_nocase(table, part);

        table->has_exact_key |= is_exact;
        if (part->is_exact == is_exact) continue;
        if (!copy) { /* an earlier schema may share the parts */
            copy = sdb__arena_alloc(arena, table->key_count * sizeof *copy);
            if (!copy) return SDB_NOMEM;
            table->key = memcpy(copy, table->key, table->key_count * sizeof *copy);
        }
        copy[i].is_exact = is_exact;
    }
    return SDB_OK;
}

static bool has_generated_column(const struct table *table)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (table->columns[i].generated) return true;
    return false;
}

static sdb_status set_table_state(struct arena *arena, struct made *made)
{
    struct table *table = made->table;

    if (table->is_view)
        made->has_old_results &= table->materialization == MATERIALIZED_CURRENT;
    else if (made->has_old_results && !has_generated_column(table))
        made->has_old_results = sdb__semantics_is_full_text(&made->entry);
    made->is_time_unchecked &= sdb__key_has_time(table, NULL);
    table->is_stale = made->has_old_results && !made_has_old_terms(made);
    table->has_failed_values = made->is_flagged;
    table->is_named = table->is_examined = false;
    return sdb__key_set_exact(arena, table, made->is_time_unchecked, made->is_nocase_unchecked);
}

static bool may_have_terms_of_reals(const struct made *made)
{
    const struct index *index = made->index;

    for (unsigned i = 0; index->spec && i < index->count; i++) {
        const int column = index->parts[i].column;

        if (column >= 0 && index->table->columns[column].affinity != AFFINITY_TEXT)
            return sdb__semantics_is_full_text(&made->entry);
    }
    return false;
}

static void set_index_state(const struct schema *schema, struct made *made)
{
    struct index *index = made->index;
    const struct table *table = index->table;
    const struct made *owner = sdb__lookup_entry(schema, table, NULL);

    assert(owner);
    /* The indexes of a view are filled with it. */
    made->has_old_results &=
        !table->is_view && (index->has_expressions || index->where ||
                            made->semantics == SEMANTICS_INVALID || may_have_terms_of_reals(made));
    made->is_time_unchecked &= sdb__key_has_time(table, index);
    made->is_nocase_unchecked &= sdb__key_has_nocase(table, index);
    index->reads_zone = !made->has_pure_dates && sdb__index_may_read_zone(index);
    const bool follows_table =
        (table->is_stale && !table->is_view && index_may_use_generated(index)) ||
        (owner->is_nocase_unchecked && !owner->has_equal_keys && sdb__key_has_nocase(table, index));

    if ((made_is_outdated(made) && !made_has_old_terms(made)) || follows_table)
        index->state = INDEX_STALE;
    else
        index->state = made->is_flagged ? INDEX_DUPLICATES : INDEX_READY;
}

sdb_status sdb__outdated_set_state(struct schema *schema, struct made *made)
{
    sdb_status status = SDB_OK;

    schema->outdated_entries -= made_is_outdated(made);
    if (made->index)
        set_index_state(schema, made);
    else
        status = set_table_state(&schema->parsed->arena, made);
    schema->outdated_entries += made_is_outdated(made);
    return status;
}
