/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_postgis.c: geography, PROJ, vector tiles and the functions that reshape geometries.
 *
 * The results in the tables are those of PostGIS 3.3 or 3.6.
 */
#ifdef HAVE_GEOS
#include <geos_c.h>
#endif

#include "tests/sql/sql_memory.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))

#define RING "'POLYGON((0 0,4 0,4 4,0 4,0 0),(1 1,2 1,2 2,1 2,1 1))'::geometry"
#define LINE "'LINESTRING(0 0,2 0.1,4 0,4 3)'::geometry"
#define OSLO "'POINT(10.75 59.91)'::geography"
#define PARIS "'POINT(2.35 48.85)'::geography"
#define FIJI "'POLYGON((170 -10,-170 -10,-170 10,170 10,170 -10))'::geography"
#define TILE "ST_MakeEnvelope(0, 0, 100, 100), 10, 1"

/* A select list, and its row. */
static const char *const results[][2] = {
    {"round(ST_Distance(" OSLO ", " PARIS ")), round(" OSLO " <-> " PARIS "), "
     "round(ST_Distance(" OSLO "::geometry, " PARIS "::geometry)), ST_SRID(" OSLO ")",
     "1344174.0|1342283.0|14.0|4326"},
    {"ST_Intersects(" FIJI ", 'POINT(179 0)'), ST_Covers(" FIJI ", 'POINT(0 0)'), "
     "ST_CoveredBy('POINT(180 10.1)', " FIJI "), round(ST_Area(" FIJI ") / 1e9)", "1|0|1|4948.0"},
    {"ST_AsText(ST_Centroid('LINESTRING(170 10,-160 30)'::geography), 4), "
     "ST_AsText(ST_ClosestPoint('LINESTRING(-10 60,10 60)'::geography, 'POINT(0 70)'), 4)",
     "POINT(-175.9852 20.6441)|POINT(0 60.3783)"},
    {"ST_AsEWKT('POINT(1 2)'::geometry(Point, 3857)), " LINE " && 'POINT(1 2)'::geometry, "
     "'POINT(0 0)'::geometry <-> 'POINT(3 4)'::geometry", "SRID=3857;POINT(1 2)|1|5.0"},
    {LINE " ~= ST_Envelope(" LINE "), " LINE " ~= " RING ", " LINE " &&& ST_MakePoint(1, 1, 9), "
     "ST_MakePoint(1, 1, 8) &&& ST_MakePoint(1, 1, 9), "
     "ST_3DDistance(ST_MakePoint(0, 0, 0), ST_MakePoint(3, 4, 12))", "1|0|1|0|13.0"},
    {"encode(ST_AsBinary(ST_Point(1, 0)), 'hex'), encode(x'00ff', 'base64'), encode(NULL, 'hex'), "
     "instr(encode(zeroblob(60), 'base64'), char(10))",
     "0101000000000000000000f03f0000000000000000|AP8=|NULL|77"},
    {"ST_AsText(ST_Simplify(" LINE ", 0.5)), ST_Simplify(" RING ", 9), "
     "ST_AsText(ST_Simplify(" RING ", 9, true))",
     "LINESTRING(0 0,4 0,4 3)|NULL|POLYGON((0 0,4 0,4 4,0 0))"},
    {"ST_AsText(ST_Segmentize('LINESTRING(0 0,0 6)'::geometry, 2.5)), "
     "ST_AsText(ST_SnapToGrid(" LINE ", 4)), ST_AsText(ST_SnapToGrid(" LINE ", 40))",
     "LINESTRING(0 0,0 2,0 4,0 6)|LINESTRING(0 0,4 0,4 4)|LINESTRING EMPTY"},
    {"ST_AsText(ST_StartPoint(" LINE ")), ST_AsText(ST_PointN(" LINE ", -2)), "
     "ST_PointN(" LINE ", 5), ST_NumPoints(" LINE "), ST_IsClosed(" LINE ")",
     "POINT(0 0)|POINT(4 0)|NULL|4|0"},
    {"ST_AsText(ST_MakePolygon(ST_InteriorRingN(" RING ", 1))), ST_NRings(" RING "), "
     "ST_NumInteriorRings(" RING "), GeometryType(ST_Multi(" RING "))",
     "POLYGON((1 1,2 1,2 2,1 2,1 1))|2|1|MULTIPOLYGON"},
    {"ST_AsText(ST_ForcePolygonCW(" RING ")), ST_AsText(ST_Reverse(ST_FlipCoordinates(" LINE ")))",
     "POLYGON((0 0,0 4,4 4,4 0,0 0),(1 1,2 1,2 2,1 2,1 1))|LINESTRING(3 4,0 4,0.1 2,0 0)"},
    {"ST_AsText(ST_Rotate(ST_Scale(ST_Translate(ST_Point(1, 2), 1, 1), 2, 1), pi() / 2), 9)",
     "POINT(-3 4)"},
    {"ST_AsText(ST_LineSubstring('LINESTRING(0 0,4 0,4 4)'::geometry, 0.25, 0.75)), "
     "ST_AsText(ST_LineInterpolatePoint('LINESTRING(0 0 0,4 0 8)'::geometry, 0.25))",
     "LINESTRING(2 0,4 0,4 2)|POINT Z (1 0 2)"},
    {"ST_AsText(ST_CollectionExtract('GEOMETRYCOLLECTION(POINT(1 1),MULTILINESTRING((0 0,1 1)))'))",
     "MULTILINESTRING((0 0,1 1))"},
    {"ST_Extent(g), ST_XMax(ST_Extent(g)) FROM (SELECT " LINE " AS g UNION ALL "
     "SELECT ST_Point(-1.5, 9) UNION ALL SELECT NULL) AS t", "BOX(-1.5 0,4 9)|4.0"},
    {"ST_AsEWKT(ST_TileEnvelope(1, 1, 0), 0)",
     "SRID=3857;POLYGON((0 0,0 20037508,20037508 20037508,20037508 0,0 0))"},
    {"ST_AsText(ST_AsMVTGeom('MULTIPOINT(31 20,500 0)'::geometry, " TILE ")), "
     "ST_AsMVTGeom('LINESTRING(1 1,2 2)'::geometry, " TILE ")", "POINT(3 8)|NULL"},
#ifdef HAVE_GEOS
    {"ST_Covers(" FIJI ", 'LINESTRING(175 0,-175 5)'), "
     "ST_Covers(" FIJI ", 'LINESTRING(175 0,160 0)')", "1|0"},
    {"ST_Area(ST_MakeValid('POLYGON((0 0,2 2,2 0,0 2,0 0))'::geometry)), "
     "ST_AsText(ST_ClosestPoint(" RING ", 'POINT(9 3)'::geometry)), ST_IsSimple(" LINE ")",
     "2.0|POINT(4 3)|1"},
    {"ST_AsText(ST_LineMerge('MULTILINESTRING((0 0,1 1),(1 1,2 0))'::geometry)), "
     "ST_LineLocatePoint('LINESTRING(0 0,4 0)'::geometry, 'POINT(1 5)'::geometry), "
     "ST_HausdorffDistance('LINESTRING(0 0,4 0)'::geometry, 'LINESTRING(0 1,4 2)'::geometry)",
     "LINESTRING(0 0,1 1,2 0)|0.25|2.0"},
    {"ST_AsText(ST_AsMVTGeom('LINESTRING(50 50,500 50)'::geometry, " TILE ")), "
     "ST_Area(ST_AsMVTGeom(ST_MakeEnvelope(50, 50, 900, 900), " TILE "))",
     "LINESTRING(5 5,11 5)|36.0"},
    {"ST_NumGeometries(g), ST_Area(g) FROM (SELECT ST_Split(" RING ", "
     "'LINESTRING(1.5 -1,1.5 5)'::geometry) AS g) AS t", "2|15.0"},
    {"ST_AsEWKT(ST_Split('SRID=3857;LINESTRING(0 0,4 0)'::geometry, "
     "ST_MakeEnvelope(1, -1, 9, 1, 3857)))",
     "SRID=3857;GEOMETRYCOLLECTION(LINESTRING(0 0,1 0),LINESTRING(1 0,4 0))"},
    {"ST_AsText(ST_MinimumBoundingCircle(" RING ", 1), 9), "
     "ST_NPoints(ST_MinimumBoundingCircle(" LINE ")), "
     "ST_AsText(ST_MinimumBoundingCircle('MULTIPOINT(1 2,1 2)'::geometry))",
     "POLYGON((2 6,6 2,2 -2,-2 2,2 6))|193|POINT(1 2)"},
    /* Of equally near pairs, the first counts, and lines come before points. */
    {"ST_AsText(ST_ShortestLine('LINESTRING(9 0,5 0,0 0)', 'LINESTRING(0 1,9 1)'))",
     "LINESTRING(9 0,9 1)"},
    {"ST_AsText(ST_ShortestLine('POINT(0 0)', "
     "'GEOMETRYCOLLECTION(POINT(1 0),LINESTRING(0 1,0 2))'))", "LINESTRING(0 0,0 1)"},
    {"ST_AsText(ST_ShortestLine('POLYGON((0 0,4 0,0 4,0 0))', 'LINESTRING(1 1,9 9)'))",
     "LINESTRING(1 1,1 1)"},
    {"ST_MinimumClearance(" RING "), ST_Length(ST_MinimumClearanceLine(" RING ")), "
     "ST_MinimumClearance(ST_Point(1, 2)) > 1e308, "
     "ST_Length(ST_VoronoiLines('MULTIPOINT(0 0,2 0)'::geometry))", "1.0|1.0|1|4.0"},
    {"ST_Area(ST_ClipByBox2D(" RING ", ST_MakeEnvelope(-1, -1, 3, 3))), "
     "ST_AsText(ST_ClipByBox2D(ST_Point(4, 4), " RING ")), "
     "ST_AsText(ST_ClipByBox2D(ST_Point(5, 4), " RING "))", "8.0|POINT(4 4)|POINT EMPTY"},
#if GEOS_VERSION_MAJOR > 3 || GEOS_VERSION_MINOR >= 11
    {"ST_Area(ST_ConcaveHull(ST_Points(g), 0)), ST_Area(ST_ConcaveHull(g, 0)), "
     "ST_Area(ST_ConcaveHull(g, 1)) FROM "
     "(SELECT 'POLYGON((0 0,4 1,8 0,6 4,2 4,0 0))'::geometry AS g) AS t", "20.0|20.0|24.0"},
#endif
#endif
#ifdef HAVE_PROJ
    {"ST_AsText(ST_Transform('SRID=4979;POINT(-1 52)', 9518)), "
     "ST_Z(ST_Transform('SRID=7405;POINT(400000 200000 9)', 4326))", "POINT(-1 52)|9.0"},
    {"ST_AsEWKT(ST_Transform(" OSLO "::geometry, 25832), 1), "
     "ST_AsText(ST_Transform(ST_Point(583571, 4506714, 26918), 4326), 5)",
     "SRID=25832;POINT(597868.4 6642681.5)|POINT(-74.01068 40.7071)"},
    {"round(degrees(ST_Azimuth(" OSLO ", " PARIS ")) * 100), "
     "ST_AsText(ST_Project(" OSLO ", 1000, 0), 5)", "20741.0|POINT(10.75 59.91898)"},
#endif
#if defined HAVE_PROJ && defined HAVE_GEOS
    {"round(ST_Area(ST_Buffer(" OSLO ", 1000))), round(ST_Length(ST_Intersection("
     "'LINESTRING(0 40,9 40)'::geography, 'POLYGON((1 39,2 39,2 41,1 41,1 39))'::geography)))",
     "3123210.0|85377.0"},
#endif
};

START_TEST(functions_return_what_postgis_does)
{
    char text[1024];

    (void)snprintf(text, sizeof text, "SELECT %s", results[_i][0]);
    GIVES(text, results[_i][1]);
}
END_TEST

/* A select list, and part of its error message. */
static const char *const errors[][2] = {
    {"'POINT(200 0)'::geography", "longitude 200 is outside"},
    {"ST_Point(1, 2, 3857)::geography", "SRID 3857"},
    {"'POINT(1 2)'::geometry(Polygon)", "expected a Polygon, got a Point"},
    {"ST_Point(1, 2, 4326)::geometry(Point, 3857)", "has SRID 4326, not 3857"},
    {"ST_Segmentize(" OSLO ", 1)", "ST_Segmentize is not supported for a geography"},
    {OSLO " && " PARIS, "&& is not supported for a geography"},
    {"ST_3DDistance('POINT(0 0 0)', 'LINESTRING(1 1 1,2 2 2)')", "only between two points"},
    {"encode(x'00', 'escape')", "must be 'hex' or 'base64'"},
    {"(ST_Dump(" RING ")).geom", "does not support ST_Dump"},
    {"ST_Dump(" RING ")", "no such function: ST_Dump"},
    {"ST_Segmentize(" LINE ", 1e-9)", "more than 10000000 vertices"},
    {"ST_Scale(" LINE ", 1e308, 1)", "not finite"},
    {"ST_LineSubstring(" LINE ", 0.5, 2)", "between 0 and 1"},
    {"ST_TileEnvelope(1, 2, 0)", "the column must be an integer between 0 and 1"},
    {"ST_Area('BOX(1 2,3)')", "invalid WKT at position 10"},
    {"ST_AsMVT(1)", "the name of a table or subquery"},
    {"ST_AsMVT(q) FROM (SELECT 1 AS a) AS q", "the row has no geometry"},
    {"ST_AsMVT(q, 'a', 1, 'g') FROM (SELECT 1 AS a) AS q", "no column g"},
    {"ST_AsMVT(q) FROM (SELECT ST_Point(1e10, 0)) AS q", "too large for a tile"},
    {"ST_ConcaveHull(" LINE ", 2)", "between 0 and 1"},
    {"ST_ConcaveHull(ST_Segmentize(" RING ", 0.001), 0)", "at most 10000 vertices"},
    {"ST_Split(" LINE ", ST_Point(4, 0))", "a Point is not supported as the blade"},
#ifdef HAVE_GEOS
    {"ST_ConcaveHull('POLYGON((0 0,2 2,2 0,0 2,0 0))', 0)", "Self-intersection"},
    {"ST_Split(" LINE ", " LINE ")", "runs along"},
    {"ST_Split(" RING ", " RING ")", "only lines can split a polygon"},
#endif
#ifdef HAVE_PROJ
    {"ST_Transform(ST_Point(0, 95, 4326), 25832)", "outside the range"},
    {"ST_Transform('SRID=4979;POINT(-100 40 9)', 5703)", "vertical system"},
    {"ST_Transform('SRID=4979;POINT(20 40 9)', 7405)", "geoid grid"},
#endif
};

START_TEST(what_is_wrong_or_unsupported_is_named)
{
    for (int i = 0; i < COUNT(errors); i++) {
        char text[256];

        (void)snprintf(text, sizeof text, "SELECT %s", errors[i][0]);
        BALKS(text, errors[i][1]);
    }
}
END_TEST

#define PLACES                                                                                     \
    "CREATE TABLE t(name, g geography(Point, 4326)); INSERT INTO t VALUES "                        \
    "('Oslo', 'POINT(10.75 59.91)'), ('Paris', " PARIS "), ('Suva', ST_Point(178.4, -8))"
#define KM(of) "round(ST_Distance(" of ", 'POINT(2.35 48.85)') / 1000)"

START_TEST(a_geography_keeps_its_type_through_a_query)
{
    static const char *const queries[] = {
        "SELECT " KM("g") " FROM t",
        "SELECT " KM("g") " FROM (SELECT * FROM t LIMIT 9)",
        "SELECT " KM("g") " FROM v",
        "SELECT " KM("g") " FROM copy",
        "WITH c AS MATERIALIZED (SELECT g FROM t) SELECT " KM("g") " FROM c",
        "SELECT " KM("g") " FROM (SELECT g FROM t UNION ALL SELECT NULL)",
        "SELECT " KM("g") " FROM (SELECT NULL AS g WHERE 0 UNION ALL SELECT g FROM t)",
        "SELECT " KM("column1") " FROM (VALUES (" OSLO "), ('POINT(0 0)'))",
        "SELECT " KM("coalesce(NULL, g)") " FROM t",
        "SELECT " KM("CASE WHEN name THEN NULL ELSE g END") " FROM t",
        "SELECT " KM("(SELECT g FROM t)"),
        "SELECT " KM("first_value(g) OVER ()") " FROM t",
        "SELECT " KM("CAST(ST_Point(10.75, 59.91) AS geography)"),
        "SELECT 1344.0 FROM t WHERE " KM("g") " BETWEEN 1344 AND 1344"};
    char text[256];

    DO(PLACES "; CREATE VIEW v AS SELECT g FROM t; CREATE TABLE copy AS SELECT g FROM t");
    for (int i = 0; i < COUNT(queries); i++) {
        (void)snprintf(text, sizeof text, "%s LIMIT 1", queries[i]);
        ck_assert_msg(!strcmp(sql_rows(sql, text), "1344.0"), "%s: %s", text, sql_rows(sql, text));
    }
    DO("CREATE TABLE log(km); CREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO log VALUES ("
       KM("new.g") "); END; ALTER TABLE t ADD km AS (" KM("g") "); "
       "CREATE INDEX by_km ON t(" KM("g") "); INSERT INTO t VALUES ('again', " OSLO ")");
    GIVES("SELECT log.km, t.km FROM log, t WHERE name = 'again'", "1344.0|1344.0");
    GIVES("SELECT count(*) FROM t INDEXED BY by_km WHERE " KM("g") " = 1344", "2");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

/* PostGIS refuses most of these calls; the results follow from the shapes. */
START_TEST(a_geography_is_not_mistaken_for_a_plane)
{
    GIVES("SELECT ST_Contains(" FIJI ", 'POINT(179 0)'), ST_Within('POINT(0 0)', " FIJI "), "
          "ST_Contains(" FIJI ", 'POINT(170 0)'), ST_Touches('POINT(170 0)', " FIJI "), "
          "ST_Touches(" FIJI ", 'POINT(179 0)'), ST_Disjoint(" FIJI ", 'POINT(0 0)'), "
          "ST_Contains('POINT(179 0)'::geography, " FIJI ")", "1|0|0|1|0|1|0");
    GIVES("SELECT ST_Within(" OSLO ", ST_MakeEnvelope(-170, -80, 170, 80))", "1");
    BALKS("SELECT ST_Project(ST_Point(1, 2, 4326), 1000, 0)", "::geography for metres");
    GIVES("SELECT ST_AsText(ST_Project(ST_Point(1, 2, 3857), 1000, 0))", "POINT(1 1002)");
#ifdef HAVE_GEOS
    GIVES("SELECT ST_Crosses(" FIJI ", 'LINESTRING(175 0,160 0)'), "
          "ST_Crosses(" FIJI ", 'LINESTRING(175 0,-175 0)'), "
          "ST_Overlaps(" FIJI ", 'POLYGON((175 0,-160 0,-160 5,175 0))')", "1|0|1");
    GIVES("SELECT round(ST_Length(ST_Union(g)) / 1000) FROM "
          "(SELECT 'LINESTRING(0 0,1 0)'::geography AS g)", "111.0");
#endif
    DO(PLACES);
    GIVES("SELECT round(ST_Length(ST_MakeLine(g ORDER BY name)) / 1000) FROM t WHERE name < 'S'",
          "1344.0");
    GIVES("SELECT ST_Length(ST_MakeLine(ST_Point(rowid, 0) ORDER BY rowid, g)) FROM t", "2.0");
    GIVES("SELECT " KM("ST_SetSRID(g, 4326)") " FROM t LIMIT 1", "1344.0");
    BALKS("SELECT ST_Simplify(g, 100) FROM t", "ST_Simplify is not supported for a geography");
    BALKS("SELECT ST_ConvexHull(" FIJI ")", "crosses the antimeridian");
    BALKS("SELECT ST_Extent(" FIJI ")", "crosses the antimeridian");
}
END_TEST

START_TEST(a_geography_column_in_another_system_can_be_read_and_converted)
{
    DO("CREATE TABLE t(g geography, code geography_code); PRAGMA ignore_check_constraints = ON; "
       "INSERT INTO t VALUES (ST_Point(260220, 6251241, 3857), ST_Point(3, 4))");
    GIVES("SELECT ST_AsText(ST_Transform(g, 4326), 4), ST_SRID(g), ST_X(g::geometry), "
          "ST_Distance(code, 'POINT(0 0)') FROM t", "POINT(2.3376 48.8606)|3857|260220.0|5.0");
    BALKS("SELECT ST_Distance(g, g) FROM t", "SRID 3857");
}
END_TEST

START_TEST(an_index_serves_geography_and_the_operators)
{
    static const char *const queries[][2] = {
        {"WHERE ST_DWithin(g, ST_Point(10.7, 59.9, 4326), 5000)", "Oslo"},
        {"WHERE ST_Intersects(g::geography, " FIJI ")", "Suva"},
        {"WHERE ST_Covers(" FIJI ", g)", "Suva"},
        {"WHERE ST_Within(g, " FIJI ")", "Suva"},
        {"WHERE ST_Within(g, ST_MakeEnvelope(0, 40, 5, 50))", "Paris"},
        {"ORDER BY g <-> 'POINT(-179 0)' LIMIT 2", "Suva;Oslo"},
        {"WHERE g::geometry && ST_MakeEnvelope(0, 40, 5, 50)", "Paris"}};
    char text[256];

    DO(PLACES "; CREATE INDEX i ON t USING GIST (g); CREATE INDEX j ON t USING gist(g::geometry)");
    for (int i = 0; i < COUNT(queries); i++) {
        (void)snprintf(text, sizeof text, "EXPLAIN QUERY PLAN SELECT name FROM t %s",
                       queries[i][0]);
        ck_assert_msg(strstr(sql_rows(sql, text), "GIST"), "%s: %s", text, sql_rows(sql, text));
        GIVES(text + strlen("EXPLAIN QUERY PLAN "), queries[i][1]);
    }
}
END_TEST

START_TEST(a_tile_shares_keys_and_values_between_features)
{
    DO("CREATE TABLE t(id, k, geom); INSERT INTO t VALUES (7, 'v', ST_Point(25, 17)), "
       "(8, 'v', ST_GeomFromText('POLYGON((0 0,0 2,2 0,0 0))')), (9, 'w', NULL)");
    GIVES("SELECT hex(ST_AsMVT(t.*, 'L', 16, 'geom', 'id')) FROM t",
          "1A33" "7802" "0A014C" "2810"
          "120D" "0807" "12020000" "1801" "2203093222"
          "1213" "0808" "12020000" "1803" "2209" "090000" "1204000304" "0F"
          "1A016B" "22030A0176");
    GIVES("SELECT length(ST_AsMVT(t)) FROM t WHERE id = 9", "0");
    DO("CREATE VIEW v AS SELECT ST_AsMVT(t ORDER BY id DESC) AS tile FROM t; "
       "ALTER TABLE t RENAME k TO kind");
    GIVES("SELECT instr(tile, CAST('kind' AS BLOB)) > 0 FROM v", "1");
}
END_TEST

START_TEST(boxes_have_single_precision_with_and_without_an_index)
{
    DO("CREATE TABLE t(g geometry); "
       "INSERT INTO t VALUES ('POINT(0 4500000.9)'), ('POINT(0 4500001.1)')");
    for (int i = 0; i < 2; i++) {
        GIVES("SELECT rowid FROM t WHERE g && ST_Point(0, 4500000.1)", "1");
        GIVES("SELECT rowid FROM t WHERE g &&& ST_Point(0, 4500000.1)", "1");
        DO("CREATE INDEX IF NOT EXISTS i ON t USING gist(g)");
    }
    DO("DROP INDEX i; CREATE INDEX i ON t USING GIST (g gist_geometry_ops_nd); "
       "INSERT INTO t VALUES ('POINT(1 1 1)'), ('POINT(1 1 2)')");
    GIVES("SELECT rowid FROM t WHERE g &&& ST_MakePoint(1, 1, 2)", "4");
}
END_TEST

START_TEST(a_serial_key_numbers_the_rows_of_a_spatial_table)
{
    DO("CREATE TABLE a(id serial PRIMARY KEY, g geometry(Point)); "
       "CREATE TABLE b(g GEOGRAPHY( Point, 4326), \"id\" BIGSERIAL, PRIMARY KEY(id)); "
       "CREATE TABLE c(id serial PRIMARY KEY, g geometry, h geometry(4326)); "
       "INSERT INTO a(g) VALUES (NULL), (NULL); "
       "INSERT INTO b(g) VALUES (NULL)");
    GIVES("SELECT a.id, b.id FROM a, b ORDER BY 1", "1|1;2|1");
    BALKS("INSERT INTO c(g) VALUES (NULL)", "does not number");
    GIVES("INSERT INTO c(id) VALUES ('A-1') RETURNING id", "A-1");
}
END_TEST

START_TEST(a_row_without_a_location_is_not_the_nearest)
{
    DO("CREATE TABLE t(g geography); INSERT INTO t VALUES (NULL), ('POINT(10 60)')");
    for (int i = 0; i < 2; i++) {
        GIVES("SELECT rowid FROM t ORDER BY g <-> 'POINT(11 60)' LIMIT 1", "2");
        GIVES("SELECT rowid, g <-> 'POINT(10 60)' AS d FROM t ORDER BY d", "2|0.0;1|NULL");
        GIVES("SELECT rowid FROM t ORDER BY g <-> 'POINT(11 60)' DESC", "2;1");
        GIVES("SELECT rowid FROM t ORDER BY g <-> 'POINT(11 60)' NULLS FIRST", "1;2");
        GIVES("SELECT rowid FROM t ORDER BY ST_Distance(g, 'POINT(11 60)')", "2;1");
        DO("CREATE INDEX IF NOT EXISTS i ON t USING gist(g)");
    }
}
END_TEST

START_TEST(a_column_of_text_equals_a_cast)
{
    DO("CREATE TABLE t(g geography, h geometry); "
       "INSERT INTO t VALUES ('POINT(1 2)', 'POINT(1 2)'), (ST_Point(1, 2), 'POINT(1 3)')");
    GIVES("SELECT g = 'POINT(1 2)'::geography, 'POINT(1 2)'::geometry <> h FROM t", "1|0;1|1");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("postgis");
    TCase *cases = tcase_create("postgis");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, functions_return_what_postgis_does, 0, COUNT(results));
    tcase_add_test(cases, what_is_wrong_or_unsupported_is_named);
    tcase_add_test(cases, a_geography_keeps_its_type_through_a_query);
    tcase_add_test(cases, a_geography_is_not_mistaken_for_a_plane);
    tcase_add_test(cases, a_geography_column_in_another_system_can_be_read_and_converted);
    tcase_add_test(cases, an_index_serves_geography_and_the_operators);
    tcase_add_test(cases, a_tile_shares_keys_and_values_between_features);
    tcase_add_test(cases, boxes_have_single_precision_with_and_without_an_index);
    tcase_add_test(cases, a_serial_key_numbers_the_rows_of_a_spatial_table);
    tcase_add_test(cases, a_row_without_a_location_is_not_the_nearest);
    tcase_add_test(cases, a_column_of_text_equals_a_cast);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
