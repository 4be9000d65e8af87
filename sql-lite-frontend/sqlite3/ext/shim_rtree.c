/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_rtree.c: R*Tree geometry and query callbacks (sqlite.org/rtree.html).
 *
 * Each becomes an SQL function that returns a pointer to an sdb_region, which MATCH searches with.
 */
#include <sdb/region.h>
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/ext/abi_ext.h"
#include "sql-lite-frontend/sqlite3/shim.h"

struct rtree_callback {
    sqlite3_geometry_fn geometry; /* one of these two */
    sqlite3_query_fn query;
    void *context;
    sqlite3_free_fn done;
};

/* A callback with the arguments of one call of its function. */
struct rtree_operand {
    sdb_region region; /* first: the pointer value points to it */
    struct rtree_callback callback;
    sqlite3_rtree_query_info info;
    double parameters[];
};

static sdb_status test_box(void *context, sdb_region_box *box)
{
    struct rtree_operand *operand = context;
    sqlite3_rtree_query_info *info = &operand->info;
    int code, overlaps = 0;

    info->aCoord = (double *)box->coordinates;
    info->anQueue = (unsigned *)box->queued;
    info->nCoord = (int)box->coordinate_count;
    info->iLevel = (int)box->level;
    info->mxLevel = (int)box->max_level;
    info->iRowid = box->id;
    info->rScore = info->rParentScore = box->score;
    info->eWithin = info->eParentWithin = (int)box->within;
    if (operand->callback.query) {
        code = operand->callback.query(info);
        box->within = (sdb_within)info->eWithin;
        box->score = info->rScore;
    } else {
        code = operand->callback.geometry(&info->geometry, info->nCoord, info->aCoord, &overlaps);
        box->within = overlaps ? SDB_FULLY_WITHIN : SDB_NOT_WITHIN;
        box->score = 0;
    }
    return code == SQLITE_OK ? SDB_OK : shim_fail_callback(code, NULL);
}

static void free_operand(void *self)
{
    struct rtree_operand *operand = self;
    const sqlite3_rtree_geometry *geometry = &operand->info.geometry;

    if (geometry->xDelUser) geometry->xDelUser(geometry->pUser);
    for (int i = 0; i < geometry->nParam; i++) sqlite3_value_free(operand->info.apSqlParam[i]);
    free(operand);
}

static void make_operand(sqlite3_context *context, int count, sqlite3_value **args)
{
    struct rtree_operand *operand =
        shim_new(sizeof *operand + (size_t)count * (sizeof(double) + sizeof(sqlite3_value *)));
    bool is_complete = true;

    if (!operand) {
        sqlite3_result_error_nomem(context);
        return;
    }
    operand->region = (sdb_region){sizeof(sdb_region), test_box, operand};
    operand->callback = *(const struct rtree_callback *)sqlite3_user_data(context);
    operand->info.geometry = (sqlite3_rtree_geometry){
        .pContext = operand->callback.context, .nParam = count, .aParam = operand->parameters};
    operand->info.apSqlParam = (void *)(operand->parameters + count);
    for (int i = 0; i < count; i++) {
        operand->parameters[i] = sqlite3_value_double(args[i]);
        operand->info.apSqlParam[i] = sqlite3_value_dup(args[i]);
        is_complete = is_complete && operand->info.apSqlParam[i];
    }
    sqlite3_result_pointer(context, operand, SDB_REGION_TYPE, free_operand);
    if (!is_complete) sqlite3_result_error_nomem(context);
}

static void free_rtree_callback(void *self)
{
    struct rtree_callback *callback = self;

    if (callback->done) callback->done(callback->context);
    free(callback);
}

static int define_rtree_callback(sqlite3 *db, const char *name, struct rtree_callback callback)
{
    struct rtree_callback *copy = shim_new(sizeof *copy);

    if (!copy) {
        if (callback.done) callback.done(callback.context);
        return SQLITE_NOMEM;
    }
    *copy = callback;
    return sqlite3_create_function_v2(db, name, -1, SQLITE_UTF8, copy, make_operand, NULL, NULL,
                                      free_rtree_callback);
}

int sqlite3_rtree_geometry_callback(sqlite3 *db, const char *name, sqlite3_geometry_fn fn,
                                    void *context)
{
    return define_rtree_callback(db, name, (struct rtree_callback){fn, NULL, context, NULL});
}

int sqlite3_rtree_query_callback(sqlite3 *db, const char *name, sqlite3_query_fn fn, void *context,
                                 sqlite3_free_fn done)
{
    return define_rtree_callback(db, name, (struct rtree_callback){NULL, fn, context, done});
}
