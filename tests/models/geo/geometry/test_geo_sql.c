/* SPDX-License-Identifier: Apache-2.0 */
/* test_geo_sql.c: the ST_ functions. */
#include <sdb/function.h>

#include "tests/sql/sql_memory.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))

#define SQUARE "'POLYGON((0 0,4 0,4 4,0 4,0 0))'"
#define RING "'POLYGON((0 0,4 0,4 4,0 4,0 0),(1 1,2 1,2 2,1 2,1 1))'"
#define BOWTIE "'POLYGON((0 0,2 2,2 0,0 2,0 0))'"
#define NUMBERS(n) "WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT " #n ") "

/* A select list, and its row. */
static const char *const results[][2] = {
    {"hex(ST_Point(1, 2))", "0101000000000000000000F03F0000000000000040"},
    {"hex(ST_AsBinary(ST_SetSRID(ST_MakePoint(1, 2, 3), 4326), 'xdr'))",
     "00000003E93FF000000000000040000000000000004008000000000000"},
    {"ST_AsEWKT(ST_GeomFromEWKB(ST_AsEWKB(ST_Point('1.5', 2, 4326), 'XDR')))",
     "SRID=4326;POINT(1.5 2)"},
    {"ST_AsText(ST_MakePoint(1, 2, 3, 4)), ST_Z('POINT(1 2 3)'), ST_M('POINTM(1 2 3)'), "
     "ST_Z('POINTM(1 2 3)'), ST_AsText(ST_Force2D('POINT(1 2 3)'))",
     "POINT ZM (1 2 3 4)|3.0|3.0|NULL|POINT(1 2)"},
    {"ST_AsText(ST_Point(0.1 + 0.2, -0.004)), ST_AsText(ST_Point(0.1 + 0.2, -0.004), 2)",
     "POINT(0.30000000000000004 -0.004)|POINT(0.3 0)"},
    {"json_array(ST_AsGeoJSON(ST_Point(1, 2)))", "[{\"type\":\"Point\",\"coordinates\":[1,2]}]"},
    {"ST_GeomFromGeoJSON('{\"type\":\"Feature\",\"geometry\":null}'), ST_Point(1, NULL), "
     "ST_Distance(NULL, 'junk'), ST_DWithin('POINT(0 0)', 'POINT(0 0)', 1, NULL)",
     "NULL|NULL|NULL|NULL"},
    {"ST_SRID(ST_GeomFromText('POINT(1 2)', 3857)), ST_SRID(ST_GeomFromEWKT('SRID=7;POINT(1 2)')), "
     "ST_SRID(ST_GeomFromWKB(ST_Point(1, 2), 5))", "3857|7|5"},
    {"ST_X('POINT(1 2)'), ST_Y('POINT EMPTY'), ST_XMin(" SQUARE "), ST_YMax(" SQUARE "), "
     "ST_XMax('POLYGON EMPTY')", "1.0|NULL|0.0|4.0|NULL"},
    {"ST_GeometryType(" RING "), ST_NPoints(" RING "), ST_NumGeometries(" RING "), "
     "ST_Dimension('MULTILINESTRING EMPTY'), ST_IsEmpty('MULTIPOINT(EMPTY)')",
     "ST_Polygon|10|1|1|1"},
    {"ST_AsEWKT(ST_GeometryN('SRID=4;MULTIPOINT(1 2,3 4)', 2)), ST_GeometryN('MULTIPOINT(1 2)', 2)",
     "SRID=4;POINT(3 4)|NULL"},
    {"ST_AsText(ST_Envelope('LINESTRING(3 1,1 2)')), ST_AsText(ST_Envelope('MULTIPOINT(1 2,1 5)'))",
     "POLYGON((1 1,1 2,3 2,3 1,1 1))|LINESTRING(1 2,1 5)"},
    {"ST_AsText(ST_Centroid(" RING "), 4), ST_AsText(ST_Centroid('LINESTRING(0 0,2 0,2 6)')), "
     "ST_AsText(ST_Centroid('POLYGON EMPTY'))",
     "POINT(2.0333 2.0333)|POINT(1.75 2.25)|POINT EMPTY"},
    {"ST_AsText(ST_MakeLine('LINESTRING(0 0,1 1)', 'LINESTRING(1 1,2 0)')), "
     "ST_AsText(ST_Collect('POINT(0 0)', 'LINESTRING EMPTY'))",
     "LINESTRING(0 0,1 1,2 0)|GEOMETRYCOLLECTION(POINT(0 0),LINESTRING EMPTY)"},
    {"ST_AsText(ST_MakeLine(column1 ORDER BY column1 DESC)), ST_AsText(ST_Collect(column1)), "
     "ST_Collect(NULL) FROM (VALUES ('POINT(1 1)'), (NULL), ('POINT(2 2)'))",
     "LINESTRING(2 2,1 1)|MULTIPOINT((1 1),(2 2))|NULL"},
    {"ST_MakeLine('POINT(1 1)'), ST_AsText(ST_MakeLine('POINT EMPTY'))", "NULL|LINESTRING EMPTY"},
    {"ST_Area(" RING "), ST_Perimeter(" RING "), ST_Length(" RING "), "
     "ST_Length('LINESTRING(0 0,3 4)')", "15.0|20.0|0.0|5.0"},
    {"ST_Contains(" RING ", 'POINT(1.5 1.5)'), ST_Contains(" RING ", 'POINT(4 1)'), "
     "ST_Covers(" RING ", 'POINT(4 1)'), ST_Within('POINT(3 3)', " RING "), "
     "ST_Touches('POINT(1 1)', " RING "), ST_Intersects(" RING ", 'LINESTRING(-1 3,5 3)'), "
     "ST_Disjoint('POINT EMPTY', " RING "), ST_Equals('POINT EMPTY', 'POLYGON EMPTY')",
     "0|0|1|1|1|1|1|1"},
    {"ST_Distance(" RING ", 'POINT(1.5 1.25)'), ST_Distance(" RING ", 'POINT EMPTY'), "
     "ST_DWithin(" RING ", 'POINT(7 8)', 5), ST_DWithin(" RING ", 'POINT(7 8)', 4.999)",
     "0.25|NULL|1|0"},
    {"round(ST_DistanceSphere('POINT(0 0)', 'POINT(1 0)'), 2), "
     "round(ST_Distance('POINT(179.5 0)', 'POINT(-179.5 0)', false), 2), "
     "round(ST_DistanceSpheroid('POINT(0 0)', 'POINT(1 0)'), 2), "
     "round(ST_Length('LINESTRING(0 0,1 0)', true), 2), "
     "ST_DWithin('POINT(0 0)', 'POINT(1 0)', 111200, true), "
     "ST_DWithin('POINT(0 0)', 'POINT(1 0)', 111200, false)",
     "111195.08|111195.08|111319.49|111319.49|0|1"},
    {"ST_AsEWKT(ST_Transform('SRID=4326;POINT(180 45 7)', 3857), 2), "
     "ST_AsText(ST_Transform(ST_Transform(ST_Point(-3.7, 80.1, 4326), 3857), 4326), 11)",
     "SRID=3857;POINT(20037508.34 5621521.49 7)|POINT(-3.7 80.1)"},
    {"ST_GeoHash('POINT(-126 48)'), ST_GeoHash('POINT(-126 48)', 5), "
     "ST_GeoHash(ST_GeomFromGeoHash('c0w3h')), ST_AsText(ST_PointFromGeoHash('s0', 1))",
     "c0w3hf1s70w3hf1s70w3|c0w3h|c0w3h|POINT(22.5 22.5)"},
    {"ST_GeoHashNeighbors('z')",
     "{\"e\":\"b\",\"se\":\"8\",\"s\":\"x\",\"sw\":\"w\",\"w\":\"y\"}"},
#ifdef HAVE_GEOS
    {"ST_Relate(" SQUARE ", 'LINESTRING(2 2,9 2)'), ST_Relate(" SQUARE ", " RING ", 't*****FF*'), "
     "ST_Crosses(" SQUARE ", 'LINESTRING M (2 2 0,9 2 0)')", "1020F1102|1|1"},
    {"ST_IsValid(" RING "), ST_IsValid(" BOWTIE "), ST_IsValidReason(" BOWTIE ")",
     "1|0|Self-intersection[1 1]"},
    {"ST_Area(ST_Intersection(a, b)), ST_Area(ST_Union(a, b)), ST_Area(ST_Difference(a, b)), "
     "ST_Area(ST_SymDifference(a, b)), ST_SRID(ST_Union(a, b)), ST_Overlaps(a, b) "
     "FROM (SELECT " SQUARE " a, ST_MakeEnvelope(3, 3, 5, 5, 3857) b)",
     "1.0|19.0|15.0|18.0|3857|1"},
    {"ST_Area(ST_Union(ST_MakeEnvelope(column1, 0, column1 + 2, 1))) FROM (VALUES (0), (1), (7))",
     "5.0"},
    {"ST_Area(ST_ConvexHull(" BOWTIE ")), ST_Length(ST_Boundary(" RING ")), "
     "ST_Z(ST_Intersection('POINT(1 1 9)', " SQUARE "))", "4.0|20.0|9.0"},
    {"ST_NPoints(ST_Buffer('POINT(0 0)', 1)), ST_NPoints(ST_Buffer('POINT(0 0)', 1, 2)), "
     "ST_Area(ST_Buffer('LINESTRING(0 0,3 0,3 3)', 1, 'endcap=flat  join=mitre'))", "33|9|12.0"},
#endif
};

START_TEST(functions_return_their_results)
{
    for (int i = 0; i < COUNT(results); i++) {
        char text[1024];

        (void)snprintf(text, sizeof text, "SELECT %s", results[i][0]);
        ck_assert_msg(!strcmp(sql_rows(sql, text), results[i][1]), "%s: %s", text,
                      sql_rows(sql, text));
    }
}
END_TEST

/* A select list, and part of its error message. */
static const char *const errors[][2] = {
    {"ST_GeomFromText('POINT(1 x)')", "st_geomfromtext(): invalid WKT at position 9"},
    {"ST_Area(x'0103')", "invalid WKB at offset 2"},
    {"ST_Area(5)", "expected a geometry"},
    {"ST_Point('1,5', 2)", "argument 1 must be a finite number"},
    {"ST_Point(1, 9e999)", "argument 2 must be a finite number"},
    {"ST_SetSRID('POINT(1 2)', 4326.5)", "the SRID must be an integer"},
    {"ST_X(" SQUARE ")", "expected a Point, got a Polygon"},
    {"ST_AsGeoJSON('POINTM(1 2 3)')", "cannot hold M"},
    {"ST_Collect('POINT(1 2)', 'POINT(1 2 3)')", "different Z and M"},
    {"ST_Intersects(ST_Point(1, 2, 4326), ST_Point(1, 2, 3857))", "SRIDs, 4326 and 3857"},
    {"ST_DistanceSphere('POINT(37.8 -122.4)', 'POINT(0 0)')", "latitude -122.4 is outside"},
    {"ST_DWithin('POINT(0 0)', 'POINT(0 91)', 1, true)", "swapped"},
    {"ST_Length('SRID=3857;LINESTRING(0 0,1 1)', true)", "SRID 3857"},
    {"ST_Length('LINESTRING(0 0,180 0)', true)", "opposite points"},
    {"ST_DWithin('POINT(0 0)', 'POINT(0 0)', -1)", "must not be negative"},
    {"ST_Distance('POINT(0 0)', 'POINT(0 0)', 5000)", "use_spheroid"},
    {"ST_Transform('POINT(0 0)', 3857)", "no SRID"},
    {"ST_Transform(ST_Point(0, 0, 4326), 999)", "PROJ"},
    {"ST_Transform(ST_Point(0, 90, 4326), 3857)", "pole"},
    {"ST_Buffer('POINT(0 0)', 1, 'join=round side=left')", "position 12"},
    {"ST_Buffer('POINT(0 0)', 1, 1e9)", "between 1 and 1000"},
#ifdef HAVE_GEOS
    {"ST_Union('POINTM(1 2 3)', 'POINTM(2 2 3)')", "cannot keep M"},
    {"ST_Intersection(" BOWTIE ", 'POLYGON((0 0,3 0,1 3,0 0))')", "ST_IsValidReason"},
    {"ST_Relate(" SQUARE ", " SQUARE ", 'T*')", "9 characters"},
#else
    {"ST_Buffer('POINT(0 0)', 1)", "libgeos-dev"},
#endif
};

START_TEST(bad_arguments_are_named)
{
    for (int i = 0; i < COUNT(errors); i++) {
        char text[256];

        (void)snprintf(text, sizeof text, "SELECT %s", errors[i][0]);
        BALKS(text, errors[i][1]);
    }
}
END_TEST

START_TEST(a_malformed_geometry_changes_nothing)
{
    DO("CREATE TABLE t(g BLOB CHECK (ST_Area(g) < 20), area AS (ST_Area(g)))");
    BALKS("INSERT INTO t SELECT ST_GeomFromText(column1) FROM (VALUES (" SQUARE "), ('POINT('))",
          "position 7");
    BALKS("INSERT INTO t VALUES (" SQUARE "), (ST_MakeEnvelope(0, 0, 9, 9))", "CHECK");
    DO("INSERT INTO t VALUES (" RING ")");
    GIVES("SELECT area FROM t", "15.0");
}
END_TEST

/*
 * Polygon i is 40 wide and i + 1 high, with 41 vertices along its base. The height is in just two
 * ordinates, so that the sampled hashes of the cache collide.
 */
#define ZONES(n)                                                                                   \
    "CREATE TABLE zone(id INTEGER PRIMARY KEY, g); CREATE TABLE base AS " NUMBERS(41)              \
    "SELECT group_concat(i || ' 0') AS list FROM n; " NUMBERS(n) "INSERT INTO zone SELECT i, "     \
    "ST_GeomFromText(format('POLYGON((%s,40 %d,0 %d,0 0,0 0,0 0,0 0))', list, i + 1, i + 1)) "     \
    "FROM n, base; CREATE TABLE spot(g); "

START_TEST(cached_polygons_give_the_same_answers_on_every_thread)
{
    sdb_sql_options options = {.size = sizeof options, .morsel_rows = 50,
                               .memory_bytes = _i ? 256 * KIB : 0};

    sdb_sql_close(sql);
    OK(sdb_sql_open(db, &options, &sql));
    DO(ZONES(20) NUMBERS(600) "INSERT INTO spot SELECT ST_Point(i % 30 + 1, i % 20 + 0.5) FROM n");
    GIVES("SELECT count(*) FROM zone CROSS JOIN spot ON ST_Contains(zone.g, spot.g)", "6300");
    GIVES("SELECT count(*) FROM spot CROSS JOIN zone ON ST_Within(spot.g, zone.g)", "6300");
    GIVES("SELECT count(*), sum(ST_Distance(a.g, b.g)) FROM zone a, zone b", "400|0.0");
#ifdef HAVE_GEOS
    GIVES("SELECT count(*) FROM zone a, zone b WHERE ST_Covers(a.g, b.g)", "210");
    GIVES("SELECT count(*) FROM spot WHERE ST_Contains((SELECT g FROM zone WHERE id = 9), "
          "ST_Buffer(g, 0.25, 1))", "300");
#endif
}
END_TEST

static int stop_late(void *calls) { return ++*(int *)calls > 5; }

/* With a handful of rows, only the polling inside a function calls the handler six times. */
START_TEST(a_long_call_can_be_cancelled)
{
    int calls = 0;

    DO("CREATE TABLE t AS " NUMBERS(3000) "SELECT ST_Collect(ST_Point(sin(i), cos(i))) AS a, "
       "ST_Collect(ST_Point(9 * sin(i), 9 * cos(i))) AS b FROM n");
    sdb_sql_on_progress(sql, stop_late, &calls);
    GIVES("SELECT ST_NPoints(a) FROM t", "3000");
    calls = 0;
    BALKS("SELECT ST_Distance(a, b) FROM t", "SDB_CANCELLED");
#ifdef HAVE_GEOS
    calls = 0;
    BALKS("SELECT ST_ShortestLine(a, b) FROM t", "SDB_CANCELLED");
    calls = 0;
    BALKS("SELECT ST_ClosestPoint(ST_MakeLine(a, a), ST_MakeLine(b, b)) FROM t", "SDB_CANCELLED");
    calls = 0;
    BALKS("SELECT ST_UnaryUnion(ST_MakeLine(a, b)) FROM t", "SDB_CANCELLED");
    sdb_sql_on_progress(sql, NULL, NULL);
    GIVES("SELECT ST_NPoints(ST_Buffer(ST_GeometryN(b, 1), 1)) FROM t", "33");
#endif
}
END_TEST

static sdb_status own_area(sdb_call *call)
{
    sdb_give_int(call, 42);
    return SDB_OK;
}

START_TEST(a_function_of_the_program_takes_precedence)
{
    sdb_function own = {.size = sizeof own, .name = "ST_Area", .args = 1, .each = own_area};

    OK(sdb_sql_define(sql, &own));
    GIVES("SELECT st_area('anything'), ST_Length('LINESTRING(0 0,0 2)')", "42|2.0");
}
END_TEST

START_TEST(running_out_of_memory_is_an_ordinary_error)
{
    struct kv_ledger ledger;
    sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = kv_options(4096);
    const char *rows = "";

    close_memory();
    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO(ZONES(3) NUMBERS(6) "INSERT INTO spot SELECT ST_AsGeoJSON(ST_Point(1, i + 0.5)) FROM n");
    for (long granted = 0; strcmp(rows, "equal") != 0; granted++) {
        ledger.left = granted;
        rows = sql_rows(sql, "SELECT iif(ST_NPoints(ST_Collect(spot.g)) = 6, 'equal', 'wrong') "
                             "FROM zone, spot WHERE ST_DWithin(zone.g, spot.g, 1, true)");
        ck_assert_msg(!strcmp(rows, "equal") || strstr(rows, "SDB_NOMEM"), "%s", rows);
    }
    ledger.left = -1;
    close_memory();
    ck_assert_int_eq(ledger.out, 0);
    open_memory();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("geo sql");
    TCase *cases = tcase_create("functions");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, functions_return_their_results);
    tcase_add_test(cases, bad_arguments_are_named);
    tcase_add_test(cases, a_malformed_geometry_changes_nothing);
    tcase_add_loop_test(cases, cached_polygons_give_the_same_answers_on_every_thread, 0, 2);
    tcase_add_test(cases, a_long_call_can_be_cancelled);
    tcase_add_test(cases, a_function_of_the_program_takes_precedence);
    tcase_add_test(cases, running_out_of_memory_is_an_ordinary_error);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
