/* SPDX-License-Identifier: Apache-2.0 */
/* time_keys.c: finds the TIMESTAMP parts of keys and gives them their collation (time_keys.h). */
#include "sql-lite-frontend/schema/time_keys.h"

#include <string.h>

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

sdb_status sdb__time_keys_collate(struct arena *arena, const struct made *made)
{
    struct index *index = made->index;
    struct table *table = index ? index->table : made->table;
    struct part **parts = index ? &index->parts : &table->key, *copy = NULL;
    const unsigned count = index ? index->count : table->key_count;

    for (unsigned i = 0; i < count && !(index ? index->spec : table->spec); i++) {
        const struct part *part = &(*parts)[i];

        if (part->collation == ORDERED_TIMESTAMP || !sdb__part_is_time(table, part)) continue;
        if (!copy) { /* an earlier schema may share the parts */
            copy = sdb__arena_alloc(arena, count * sizeof *copy);
            if (!copy) return SDB_NOMEM;
            *parts = memcpy(copy, *parts, count * sizeof *copy);
        }
        copy[i].collation = ORDERED_TIMESTAMP;
    }
    return SDB_OK;
}
