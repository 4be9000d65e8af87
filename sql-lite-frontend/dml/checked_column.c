/* SPDX-License-Identifier: Apache-2.0 */
/* checked_column.c: see checked_column.h. */
#include "sql-lite-frontend/dml/checked_column.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/resolve/generated_value.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/schema/vector_column.h"

enum column_check sdb__column_declared_check(const struct table *table, unsigned column)
{
    const struct column *c = &table->columns[column];

    assert(column < table->column_count);
    if (column_checks_vectors(c)) return COLUMN_CHECK_VECTOR;
    if (c->strict.type || !c->type || table_is_virtual(table)) return COLUMN_UNCHECKED;
    if (sdb__type_is_serial(c->type)) return COLUMN_CHECK_SERIAL;
    /* SQLite's spatial extensions keep formats of their own in a geometry column. */
    if (table->is_standard ? sdb__type_name_is_spatial(c->type)
                           : sdb__type_name_is_geography(c->type))
        return COLUMN_CHECK_SPATIAL;
    return COLUMN_UNCHECKED;
}

sdb_status sdb__column_find_check(struct arena *arena, const struct schema *schema,
                                  const struct table *table, unsigned column,
                                  enum column_check *out)
{
    const struct column *c = &table->columns[column];
    struct source source = {.schema = table->schema, .name = table->name};
    struct parse p;
    struct resolver r = {.p = &p, .schema = schema};
    const struct expr *value = NULL;
    struct select *over;

    *out = sdb__column_declared_check(table, column);
    if (*out || !c->generated || !table->is_standard || c->affinity > AFFINITY_BLOB ||
        !strict_is_dynamic(c->strict))
        return SDB_OK;
    parse_init(&p, arena, table->text);
    over = sdb__resolve_table(&r, &source, NULL);
    if (p.status == SDB_OK) value = sdb__resolve_generated(&r, over, c);
    if (value && value->strict.type == STRICT_INTERVAL) *out = COLUMN_CHECK_INTERVAL;
    return p.status;
}

static sdb_status check_spatial_value(const struct column *column, struct arena *arena,
                                      struct value value)
{
    sdb_status status = SDB_OK;

    EACH_FEATURE(feature)
        if ((*feature)->check_geometry)
            status = (*feature)->check_geometry(column->type, value, arena, NULL);
    return status == SDB_INVALID ? SDB_END : status;
}

static sdb_status refuse_new_value(const char *cause)
{
    (void)FAIL(SDB_INVALID, "%s", cause);
    return SDB_END;
}

sdb_status sdb__column_run_check(enum column_check check, const struct column *column,
                                 struct arena *arena, struct value value)
{
    if (value.type == VALUE_NULL && check == COLUMN_CHECK_SERIAL)
        return refuse_new_value("the value is NULL, and SQLite's dialect does not number such a "
                                "column; declare it INTEGER PRIMARY KEY, or create the table after "
                                "PRAGMA dialect = standard");
    if (value.type == VALUE_NULL) return SDB_OK;
    switch (check) {
    case COLUMN_CHECK_VECTOR: return sdb__vector_column_check(column, arena, value);
    case COLUMN_CHECK_SPATIAL: return check_spatial_value(column, arena, value);
    case COLUMN_CHECK_INTERVAL: return refuse_new_value(UNTYPED_INTERVAL_PROBLEM);
    default: return SDB_OK;
    }
}

sdb_status sdb__column_check_default(enum column_check check, const struct table *table,
                                     const struct column *column, struct arena *arena)
{
    const sdb_status status = sdb__column_run_check(check, column, arena, column->missing);

    if (status != SDB_END) return status;
    return sdb__status_add(SDB_CONSTRAINT, "%s column %s.%s", column->type, table->name,
                           column->name);
}
