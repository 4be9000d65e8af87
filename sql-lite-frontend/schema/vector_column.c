/* SPDX-License-Identifier: Apache-2.0 */
/* vector_column.c: see vector_column.h. */
#include "sql-lite-frontend/schema/vector_column.h"

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"
#include "sql-lite-frontend/schema/schema_entry.h"

sdb_status sdb__vector_columns_mark(struct parse *p, const struct made *made)
{
    const struct table *table = made->table;

    if (table->strict ||
        (made->needs_program & NEW_NAMES_VECTOR_TYPE && !MUTANT(vector_check_covers_old_tables)))
        return SDB_OK;
    for (unsigned i = 0; table->columns && i < table->column_count; i++) {
        struct column *column = &table->columns[i];
        struct embedding type;

        /* Unless the text shows the type, the entry cannot tell an old table from a new one. */
        if (column_checks_vectors(column) ||
            !sdb__embedding_find_checked_type(column->type, &type) ||
            !sdb__embedding_mentions_checked_type(made->entry.text))
            continue;
        column->strict = (struct strict){.places = (uint8_t)type.format};
        if (type.format != EMBEDDING_BIT) continue;
        /* A numeric affinity would round a string of bits to a number. */
        column->affinity = (uint8_t)sdb__affinity_of("BLOB");
        if (column->standard) (void)sdb__expr_fold(p, column->standard, &column->missing);
    }
    return p->status;
}

bool sdb__vector_column_takes_numbers(const struct column *column)
{
    enum { PRECISION_MAX = 64 };
    struct embedding type;

    return column_checks_vectors(column) && sdb__embedding_find_type(column->type, &type) &&
           type.dimensions <= PRECISION_MAX && ascii_ncasecmp(column->type, "float", 5) == 0 &&
           type.format != EMBEDDING_BIT && type.format != EMBEDDING_BFLOAT16;
}

static bool is_blob_or_array(struct value value)
{
    if (value.type != VALUE_TEXT) return value.type == VALUE_BLOB;
    for (; value.size && ascii_is_space(*value.data); value.size--) value.data++;
    return value.size && *value.data == '[';
}

sdb_status sdb__vector_column_check(const struct column *column, struct arena *arena,
                                    struct value value)
{
    struct embedding type;
    sdb_status status;

    if (!sdb__embedding_find_checked_type(column->type, &type)) return SDB_OK;
    if (!is_blob_or_array(value) && sdb__vector_column_takes_numbers(column)) return SDB_OK;
    status = sdb__embedding_cast(&type, arena, &value);
    return status == SDB_INVALID ? SDB_END : status;
}

static const struct index *vector_index_on(const struct table *table, unsigned column)
{
    for (const struct index *i = table->indexes; i; i = i->next)
        if (i->spec && sdb__name_compare(i->spec->name, "vector") == 0 &&
            i->parts[0].column == (int)column)
            return i;
    return NULL;
}

sdb_status sdb__vector_columns_compare(const struct table *old, const struct table *new,
                                       bool *out_differ)
{
    *out_differ = false;
    for (unsigned i = 0; i < old->column_count; i++) {
        const struct index *index = vector_index_on(old, i);
        struct embedding before = {0}, after = {0};

        (void)sdb__embedding_find_type(old->columns[i].type, &before);
        (void)sdb__embedding_find_type(new->columns[i].type, &after);
        if (before.format == after.format && before.dimensions == after.dimensions) continue;
        if (old->strict)
            return FAIL(SDB_INVALID, "column \"%s\" cannot change its type; create a new table and "
                        "copy the rows", old->columns[i].name);
        if (index)
            return FAIL(SDB_INVALID, "column \"%s\" cannot change its type; drop index %s first",
                        old->columns[i].name, index->name);
        *out_differ = true;
    }
    return SDB_OK;
}
