/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geo_nearest.c: finds the places nearest to a position, in metres, with a spatial index.
 *
 *     cc geo_nearest.c $(pkg-config --cflags --libs sdb) -o nearest && ./nearest
 *
 * Prints
 *
 *     Louvre, 1.2 km, geohash u09tvn
 *     Eiffel Tower, 4.1 km, geohash u09tun
 *     Versailles, 17.7 km, geohash u09t8k
 */
#include <stdio.h>
#include <stdlib.h>
#include <sdb/geo.h>
#include <sdb/sdb.h>
#include <sdb/sql.h>

static const char schema[] =
    "CREATE TABLE place(name TEXT, geom BLOB);"
    "CREATE INDEX place_geom ON place USING spatial(geom);"
    "INSERT INTO place VALUES ('Tower Bridge', ST_Point(-0.0754, 51.5055)),"
    "  ('Versailles', ST_Point(2.1204, 48.8049)), ('Louvre', ST_Point(2.3376, 48.8606)),"
    "  ('Eiffel Tower', ST_Point(2.2945, 48.8584))";

/* The last argument of ST_Distance asks for metres on the WGS84 ellipsoid. */
static const char query[] =
    "SELECT name, ST_Distance(geom, ?1, true) AS metres, ST_X(geom), ST_Y(geom) "
    "FROM place ORDER BY metres LIMIT 3";

static void must(sdb_status status)
{
    if (status >= SDB_OK) return;
    (void)fprintf(stderr, "%s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

int main(void)
{
    sdb_geometry *here;
    sdb_status status;
    sdb_stmt *stmt;
    sdb_slice wkb;
    sdb_sql *sql;
    sdb_db *db;

    must(sdb_open(":memory:", NULL, &db));
    must(sdb_sql_open(db, NULL, &sql));
    must(sdb_sql_exec(sql, schema, NULL, NULL));

    /* Longitude first. A geometry is bound as a blob. */
    must(sdb_geometry_from_point(NULL, 2.3499, 48.853, 4326, &here));
    wkb = sdb_geometry_wkb(here);
    must(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &stmt, NULL));
    must(sdb_stmt_bind_blob(stmt, 1, wkb.data, wkb.size));
    while ((status = sdb_stmt_step(stmt)) == SDB_OK) {
        sdb_slice name = sdb_stmt_text(stmt, 0);
        char hash[SDB_GEOHASH_MAX + 1];

        must(sdb_geohash_encode(sdb_stmt_real(stmt, 2), sdb_stmt_real(stmt, 3), 6, hash));
        printf("%.*s, %.1f km, geohash %s\n", (int)name.size, (const char *)name.data,
               sdb_stmt_real(stmt, 1) / 1000, hash);
    }
    must(status);

    sdb_stmt_free(stmt);
    sdb_geometry_free(here);
    sdb_sql_close(sql);
    must(sdb_close(db));
    return 0;
}
