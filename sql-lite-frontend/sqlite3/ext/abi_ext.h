/* SPDX-License-Identifier: Apache-2.0 */
/* abi_ext.h: SQLite's pre-update hook and R*Tree callbacks. The layouts never change. */
#ifndef SDB_SQLITE3_EXT_ABI_EXT_H
#define SDB_SQLITE3_EXT_ABI_EXT_H

#include "sql-lite-frontend/sqlite3/abi.h"

enum { SQLITE_DELETE = 9, SQLITE_INSERT = 18, SQLITE_UPDATE = 23 };

typedef void (*sqlite3_preupdate_fn)(void *context, sqlite3 *db, int op, const char *schema,
                                     const char *table, sqlite3_int64 old_rowid,
                                     sqlite3_int64 new_rowid);
ABI void *sqlite3_preupdate_hook(sqlite3 *db, sqlite3_preupdate_fn fn, void *context);
ABI int sqlite3_preupdate_old(sqlite3 *db, int column, sqlite3_value **out);
ABI int sqlite3_preupdate_new(sqlite3 *db, int column, sqlite3_value **out);
ABI int sqlite3_preupdate_count(sqlite3 *db);
ABI int sqlite3_preupdate_depth(sqlite3 *db);
ABI int sqlite3_preupdate_blobwrite(sqlite3 *db);

typedef struct sqlite3_rtree_geometry {
    void *pContext;
    int nParam;
    double *aParam;
    void *pUser;
    sqlite3_free_fn xDelUser;
} sqlite3_rtree_geometry;

typedef struct sqlite3_rtree_query_info {
    sqlite3_rtree_geometry geometry; /* sqlite3.h repeats its fields here */
    double *aCoord;
    unsigned *anQueue;
    int nCoord, iLevel, mxLevel;
    sqlite3_int64 iRowid;
    double rParentScore;
    int eParentWithin, eWithin;
    double rScore;
    sqlite3_value **apSqlParam;
} sqlite3_rtree_query_info;

typedef int (*sqlite3_geometry_fn)(sqlite3_rtree_geometry *, int count, double *box, int *out);
typedef int (*sqlite3_query_fn)(sqlite3_rtree_query_info *);
ABI int sqlite3_rtree_geometry_callback(sqlite3 *db, const char *name, sqlite3_geometry_fn fn,
                                        void *context);
ABI int sqlite3_rtree_query_callback(sqlite3 *db, const char *name, sqlite3_query_fn fn,
                                     void *context, sqlite3_free_fn done);

#endif
