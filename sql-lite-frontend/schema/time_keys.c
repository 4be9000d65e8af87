/* SPDX-License-Identifier: Apache-2.0 */
/* time_keys.c: finds the TIMESTAMP parts of keys and gives them their collation (time_keys.h). */
#include "sql-lite-frontend/schema/time_keys.h"

#include <assert.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/schema/schema_entry.h"

static bool is_time_column(const struct table *table, int column)
{
    return column >= 0 && table->columns[column].strict.type == STRICT_TIMESTAMP;
}

static bool is_null_result(const struct expr *x)
{
    return !x || (x->kind == EXPR_VALUE && x->value.type == VALUE_NULL);
}

static bool calls_one_of(const struct expr *x, const char *const *names)
{
    for (; x->kind == EXPR_CALL && *names; names++)
        if (sdb__name_compare(x->name, *names) == 0) return true;
    return false;
}

/*
 * Whether an unresolved expression returns only TIMESTAMP columns as they are stored, or NULL.
 * Any other timestamp is computed, and has no trailing zeros. This is part of the file format.
 */
/* NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth of an expression */
static bool returns_stored_time(const struct table *table, const struct expr *x)
{
    static const char *const choices[] = {"coalesce", "greatest", "ifnull", "least",
                                          "max",      "min",      "nullif", NULL};
    static const char *const branches[] = {"if", "iif", NULL};
    const bool has_tests = (x->kind == EXPR_CASE && x->op != OP_AND) || calls_one_of(x, branches);
    bool has_time = false;
    unsigned position = 0;

    if (x->kind == EXPR_COLLATE) return returns_stored_time(table, x->left);
    if (x->kind == EXPR_NAME) return is_time_column(table, sdb__table_column(table, x->name));
    if (!has_tests && !calls_one_of(x, choices)) return false;
    for (const struct item *i = x->list.first; i; i = i->next, position++) {
        if ((has_tests && position % 2 == 0 && i->next) || is_null_result(i->expr)) continue;
        if (!returns_stored_time(table, i->expr)) return false;
        has_time = true;
    }
    return is_null_result(x->right) ? has_time : returns_stored_time(table, x->right);
}

bool sdb__part_is_time(const struct table *table, const struct part *part)
{
    if (time_collation(part->collation) != ORDERED_TIMESTAMP) return false;
    return part->expr ? returns_stored_time(table, part->expr)
                      : is_time_column(table, part->column);
}

sdb_status sdb__time_keys_need_feature(sdb_db *db, const struct table *table,
                                       const struct index *index)
{
    const struct part *parts = index ? index->parts : table->key;
    const unsigned count = index ? index->count : table->key_count;

    for (unsigned i = 0; i < count && !(index ? index->spec : table->spec); i++)
        if (sdb__part_is_time(table, &parts[i]))
            return sdb__db_need_feature(db, FEATURE_SQL_TIME_KEYS);
    return SDB_OK;
}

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

sdb_status sdb__time_keys_collate(struct arena *arena, const struct made *made)
{
    struct index *index = made->index;
    struct table *table = index ? index->table : made->table;
    struct part **parts = index ? &index->parts : &table->key, *copy = NULL;
    const unsigned count = index ? index->count : table->key_count;
    const uint8_t collation = made->is_time_unchecked ? ORDERED_BYTES : ORDERED_TIMESTAMP;

    for (unsigned i = 0; i < count && !(index ? index->spec : table->spec); i++) {
        const struct part *part = &(*parts)[i];

        if ((part->collation == collation && part->is_old_time == made->is_time_unchecked) ||
            !sdb__part_is_time(table, part))
            continue;
        if (!copy) { /* an earlier schema may share the parts */
            copy = sdb__arena_alloc(arena, count * sizeof *copy);
            if (!copy) return SDB_NOMEM;
            *parts = memcpy(copy, *parts, count * sizeof *copy);
        }
        copy[i].collation = collation;
        copy[i].is_old_time = made->is_time_unchecked;
    }
    return SDB_OK;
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
