/* SPDX-License-Identifier: Apache-2.0 */
/* old_time_keys.c: finds the old TIMESTAMP keys, and the spellings of an instant in them. */
#include "sql-lite-frontend/legacy/schema/old_time_keys.h"

#include <assert.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "sql-lite-frontend/legacy/schema/entry_semantics.h"

bool sdb__time_keys_are_possible(const char *table_text, bool is_index)
{
    return sdb__semantics_mentions(table_text, "timestamp") &&
           (sdb__semantics_mentions(table_text, "strict") ||
            sdb__semantics_mentions(table_text, "typed")) &&
           (is_index || sdb__semantics_mentions(table_text, "without"));
}

void sdb__time_keys_find_old(const struct made_list *list, struct made *made)
{
    const struct entry *entry = &made->entry;
    const bool is_table = strcmp(entry->kind, "table") == 0;
    const char *table_text = is_table ? entry->text : NULL;

    made->follows_time_table = (list->count && list->items[list->count - 1].follows_time_table) ||
                               sdb__time_keys_are_possible(table_text, true);
    if (entry->has_time_mark || !entry->keyspace || !made->follows_time_table) return;
    if (!is_table) table_text = sdb__semantics_table_text(list, entry);
    made->is_time_unchecked = sdb__time_keys_are_possible(table_text, !is_table);
}

bool sdb__key_has_current_time(const struct table *table, const struct index *index)
{
    const struct part *parts = index ? index->parts : table->key;
    const unsigned count = index ? index->count : table->key_count;

    for (unsigned i = 0; i < count && !(index ? index->spec : table->spec); i++)
        if (!parts[i].is_old_time && sdb__part_is_time(table, &parts[i])) return true;
    return false;
}

bool sdb__time_keys_may_be_old(const struct table *table)
{
    return sdb__time_keys_are_possible(table->text, true) && table->policy != POLICY_KEEP;
}

bool sdb__time_keys_are_all_old(const struct schema *schema, int database)
{
    bool has_old = false;

    assert(schema->is_whole);
    for (const struct table *t = schema->tables; t && schema->stale_entries; t = t->next) {
        if (t->database != database) continue;
        if (sdb__key_has_current_time(t, NULL)) return false;
        has_old |= table_has_old_time_key(t);
        for (const struct index *i = t->indexes; i; i = i->next) {
            if (sdb__key_has_current_time(t, i)) return false;
            has_old |= index_has_old_time_key(i);
        }
    }
    return has_old;
}

struct value sdb__time_spelling(const struct part *part, const struct value *value, bool is_last,
                                uint8_t room[TIME_SPELLING_MAX + 1])
{
    enum { POINT_AT = sizeof "2024-01-31 23:59:00" - 1 };
    const uint8_t *text = value->data;
    size_t size, time_size = POINT_AT;

    assert(part->is_old_time);
    if (value->type != VALUE_TEXT || value->size < POINT_AT) return *value;
    size = ordered_timestamp_size(text, value->size);
    if (size > POINT_AT && text[POINT_AT] == '.')
        do time_size++;
        while (time_size < size && time_size < TIME_SPELLING_MAX &&
               ascii_is_digit((char)text[time_size]));
    memset(room, '0', TIME_SPELLING_MAX + 1);
    room[POINT_AT] = '.';
    memcpy(room, text, time_size);
    if (time_size == size)
        return is_last == part->descending ? value_text(text, size)
                                           : value_text(room, TIME_SPELLING_MAX);
    /* Other text follows all spellings of the timestamp with which it begins. */
    return compare_bytes(text, size, room, TIME_SPELLING_MAX) > 0
               ? value_text(text, size) : value_text(room, TIME_SPELLING_MAX + 1);
}
