/* SPDX-License-Identifier: Apache-2.0 */
/* row_functions.c: the built-in table functions, and their hidden columns. */
#include <sdb/prepared.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/schema/connection.h"

const struct row_function sdb__range_function = {
    "range", 1, 3, (const char *const[]){"range", "value"}, 2, NULL, ROW_FUNCTION_PLANNED, NULL};
const struct row_function sdb__time_series_function = {
    "generate_series", 1, 3, (const char *const[]){"generate_series", "value"}, 2, NULL,
    ROW_FUNCTION_PLANNED, NULL};
const struct row_function sdb__unnest_function = {
    "unnest", 1, ARGS_MOST, (const char *const[]){"unnest"}, 1, NULL, ROW_FUNCTION_PLANNED, NULL};

static sdb_status list_prepared(struct run *run, struct rowset *rows,
                                const struct value *const *args, unsigned count, int which)
{
    sdb_prepared_info info = {.size = sizeof info};
    sdb_db *db = run->sql->databases[DATABASE_MAIN].db;
    sdb_status status;

    (void)args;
    (void)count;
    (void)which;
    while ((status = sdb_prepared_next(db, info.id, &info)) == SDB_OK) {
        const struct value row[] = {
            value_text(info.id, strlen(info.id)), value_int((int64_t)info.prepared_ms),
            value_int((int64_t)info.changes), value_int((int64_t)info.bytes)};

        TRY(sdb__rowset_copy(rows, run, row));
    }
    return status == SDB_END ? SDB_OK : status;
}

const struct row_function *sdb__row_function_find(const char *name)
{
    static const char *const json[] = {"key", "value", "type", "atom", "id", "parent", "fullkey",
                                       "path", NULL};
    static const char *const series[] = {"value"};
    static const char *const prepared[] = {"id", "prepared_ms", "changes", "bytes"};
    static const struct row_function functions[] = {
        {"json_each", 1, 2, json, 9, sdb__json_each, 0, NULL},
        {"json_tree", 1, 2, json, 9, sdb__json_each, JSON_EACH_DEEP, NULL},
        {"jsonb_each", 1, 2, json, 9, sdb__json_each, JSON_EACH_BINARY, NULL},
        {"jsonb_tree", 1, 2, json, 9, sdb__json_each, JSON_EACH_DEEP | JSON_EACH_BINARY, NULL},
        {"generate_series", 1, 3, series, 1, NULL, 0, NULL},
        {"sdb_prepared_transactions", 0, 0, prepared, 4, list_prepared, 0, NULL},
    };

    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        if (sdb__name_compare(functions[i].name, name) == 0) return &functions[i];
    return NULL;
}

const struct argument *sdb__row_function_arguments(const struct row_function *f)
{
    static const struct argument json[] = {
        {"json", AFFINITY_TEXT, {.type = VALUE_NULL}},
        {"root", AFFINITY_TEXT, {.data = (const uint8_t *)"$", .size = 1, .type = VALUE_TEXT}}};
    static const struct argument series[] = {
        {"start", AFFINITY_INTEGER, {.type = VALUE_NULL}},
        {"stop", AFFINITY_INTEGER, {.i = INT64_MAX, .type = VALUE_INT}},
        {"step", AFFINITY_INTEGER, {.i = 1, .type = VALUE_INT}}};
    static const struct argument pragma[] = {{"arg", AFFINITY_TEXT, {.type = VALUE_NULL}},
                                             {"schema", AFFINITY_TEXT, {.type = VALUE_NULL}}};

    if (f->own || f->which == ROW_FUNCTION_PLANNED) return NULL;
    if (!f->list) return series;
    if (f->list == sdb__json_each) return json;
    return f->most ? &pragma[2 - f->most] : NULL; /* a setting takes only a schema */
}
