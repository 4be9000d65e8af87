/* SPDX-License-Identifier: Apache-2.0 */
/* test_geo_formats.c: WKT, WKB, GeoJSON and geohashes, through <sdb/geo.h>. */
#include <locale.h>
#include <math.h>
#include <sdb/geo.h>

#include "engine/base/clock.h"
#include "index/geo/geometry/geometry.h"
#include "tests/index/kv/kv_fixture.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))

static sdb_geometry *parse(const char *text)
{
    sdb_geometry *g = NULL;

    MUST(sdb_geometry_from_text(NULL, kv_slice(text), &g));
    return g;
}

static const char *text_of(sdb_geometry *g, sdb_geo_format format)
{
    const char *text = NULL;

    MUST(sdb_geometry_text(g, format, &text));
    return text;
}

static void expect_same_after(sdb_geometry *g, sdb_geo_format format)
{
    sdb_geometry *again = parse(text_of(g, format));
    sdb_slice a = sdb_geometry_wkb(g), b = sdb_geometry_wkb(again);

    ck_assert_msg(a.size == b.size && !memcmp(a.data, b.data, a.size), "%s", text_of(g, format));
    sdb_geometry_free(again);
}

static const char *const readings[][2] = {
    {" point ( 1 -2.50 ) ", "POINT(1 -2.5)"},
    {"\xEF\xBB\xBFPOINT(+.5\t1e3)\r\n", "POINT(0.5 1000)"},
    {"POINT(-0 1e-9)", "POINT(-0 1e-09)"},
    {"srid=3857; POINT Z (1 2 3)", "SRID=3857;POINT(1 2 3)"},
    {"POINT M (1 2 3)", "POINTM(1 2 3)"},
    {"POINTZM(1 2 3 4)", "POINT(1 2 3 4)"},
    {"POINT ZM EMPTY", "POINT ZM EMPTY"},
    {"MULTIPOINT(1 2,(3 4),EMPTY)", "MULTIPOINT(1 2,3 4,EMPTY)"},
    {"MULTILINESTRING((0 0,1 1),EMPTY)", "MULTILINESTRING((0 0,1 1),EMPTY)"},
    {"MULTIPOLYGON(((0 0,9 0,0 9,0 0),(1 1,2 1,1 2,1 1)),EMPTY)",
     "MULTIPOLYGON(((0 0,9 0,0 9,0 0),(1 1,2 1,1 2,1 1)),EMPTY)"},
    {"GEOMETRYCOLLECTION(POINT EMPTY,GEOMETRYCOLLECTION(LINESTRING(0 0 1,1 1 2)))",
     "GEOMETRYCOLLECTION(POINT EMPTY,GEOMETRYCOLLECTION(LINESTRING(0 0 1,1 1 2)))"},
    {"{\"coordinates\":[1,2,3],\"bbox\":[],\"type\":\"Point\"}", "SRID=4326;POINT(1 2 3)"},
    {"{\"type\":\"POINT\",\"coordinates\":[]}", "SRID=4326;POINT EMPTY"},
    {"{\"type\":\"Feature\",\"properties\":{\"type\":1},\"crs\":{\"type\":\"name\",\"properties\":"
     "{\"name\":\"urn:ogc:def:crs:EPSG::3857\"}},\"geometry\":{\"type\":\"GeometryCollection\","
     "\"geometries\":[{\"type\":\"MultiLineString\",\"coordinates\":[[[0,0],[1,1]],[]]}]}}",
     "SRID=3857;GEOMETRYCOLLECTION(MULTILINESTRING((0 0,1 1),EMPTY))"},
    /* Hexadecimal: EWKB; big-endian ISO with M; a big-endian member in a little-endian parent. */
    {"0101000020E6100000000000000000F03F0000000000000040", "SRID=4326;POINT(1 2)"},
    {"\\x00000007D13FF000000000000040000000000000004008000000000000", "POINTM(1 2 3)"},
    {"01040000000100000000000000013FF00000000000004000000000000000", "MULTIPOINT(1 2)"},
};

START_TEST(each_form_is_read_and_written_back)
{
    sdb_geometry *g = parse(readings[_i][0]);
    sdb_geometry_info info = {.size = sizeof info};

    ck_assert_str_eq(text_of(g, SDB_GEO_EWKT), readings[_i][1]);
    expect_same_after(g, SDB_GEO_EWKT);
    sdb_geometry_describe(g, &info);
    if (info.srid) expect_same_after(g, SDB_GEO_GEOJSON);
    else expect_same_after(g, SDB_GEO_WKT);
    sdb_geometry_free(g);
}
END_TEST

static const char *const mistakes[][2] = {
    {"", "WKT at position 1 (end of text): expected POINT"},
    {"CIRCLE(1 2)", "position 1, near 'CIRCLE(1 2)'"},
    {"POINT(1,2)", "position 8, near ',2)': expected a number"},
    {"POINT(1 2", "position 10 (end of text): expected ')'"},
    {"POINT(1-2 3)", "position 7, near '1-2 3)': expected a number"},
    {"POINT(nan 2)", "position 7"},
    {"POINT(1e999 2)", "too large"},
    {"POINT(1 2) x", "position 12, near 'x': unexpected text"},
    {"POINT Z (1 2)", "same ordinates"},
    {"LINESTRING(0 0,1 1 1)", "position 16, near '1 1 1)': all points must have the same"},
    {"LINESTRING(0 0)", "at least 2 points"},
    {"POLYGON((0 0,1 0,1 1,0 1))", "position 25, near '))': a ring must end at its first point"},
    {"POLYGON((0 0,1 0,0 0))", "at least 4 points"},
    {"POLYGON(EMPTY,(0 0,1 0,1 1,0 0))", "cannot have holes"},
    {"SRID=1000000;POINT(1 2)", "position 6"},
    {"{\"type\":\"Point\",\"coordinates\":[1,2}", "malformed JSON"},
    {"{\"type\":\"Point\",\"coordinates\":[1]}", "position 31, near '[1]}': expected a position"},
    {"{\"type\":\"Point\",\"coordinates\":[1,2,3,4]}", "2 or 3 numbers"},
    {"{\"type\":\"Point\",\"coordinates\":[\"1\",2]}", "position 32"},
    {"{\"type\":\"Point\"}", "no \"coordinates\""},
    {"{\"type\":\"Point\",\"type\":\"Point\"}", "duplicate member"},
    {"{\"type\":\"Polygon\",\"coordinates\":[[0,0],[1,1]]}", "expected a position"},
    {"{\"type\":\"Point\",\"crs\":{},\"coordinates\":[1,2]}", "EPSG"},
    {"{\"type\":\"FeatureCollection\",\"features\":[]}", "json_each"},
    {"{\"type\":\"Feature\",\"geometry\":null}", "null geometry"},
    {"0101000000000000000000F03F000000000000004", "two hexadecimal digits"},
    {"020100000000000000", "offset 0: the byte order"},
    {"010800000000000000", "offset 1: unknown or unsupported geometry type"},
    {"0102000000FFFFFFFF", "offset 9: the data ends too early"},
    {"01020000000000000000", "offset 9: unexpected data"},
    {"010400000001000000010200000000000000", "offset 9: a member has the wrong type"},
    {"010700000001000000010200008000000000", "different Z and M"},
    {"0101000000000000000000F07F0000000000000040", "offset 5: a coordinate is not a finite"},
};

START_TEST(a_mistake_is_reported_with_its_position)
{
    sdb_geometry *g = NULL;

    SAYS(sdb_geometry_from_text(NULL, kv_slice(mistakes[_i][0]), &g), SDB_INVALID, mistakes[_i][1]);
    ck_assert_ptr_null(g);
}
END_TEST

START_TEST(truncated_wkb_is_refused)
{
    sdb_geometry *g = parse("SRID=1;GEOMETRYCOLLECTION(POINT(1 2),POLYGON((0 0,1 0,1 1,0 0)))");
    sdb_slice wkb = sdb_geometry_wkb(g);

    for (size_t size = 0; size < wkb.size; size++) {
        void *copy = memcpy(malloc(size + 1), wkb.data, size);
        sdb_geometry *part;

        SAYS(sdb_geometry_from_wkb(NULL, (sdb_slice){copy, size}, &part), SDB_INVALID, "offset");
        free(copy);
    }
    sdb_geometry_free(g);
}
END_TEST

START_TEST(nesting_is_limited)
{
    static const char *const parts[][3] = {
        {"GEOMETRYCOLLECTION(", "POINT(1 2)", ")"},
        {"{\"type\":\"GeometryCollection\",\"geometries\":[",
         "{\"type\":\"Point\",\"coordinates\":[1,2]}", "]}"},
        {"010700000001000000", "010200000000000000", ""}};

    for (int depth = GEO_DEPTH_MAX; depth <= GEO_DEPTH_MAX + 1; depth++) {
        char text[2048], *at = text;
        sdb_geometry *g;

        for (int i = 0; i <= 2 * depth; i++) at = stpcpy(at, parts[_i][(i >= depth) + (i > depth)]);
        if (depth == GEO_DEPTH_MAX) sdb_geometry_free(parse(text));
        else SAYS(sdb_geometry_from_text(NULL, kv_slice(text), &g), SDB_LIMIT, "more than 32 deep");
    }
}
END_TEST

START_TEST(numbers_round_trip_exactly_in_any_locale)
{
    uint64_t random = suite_seed("numbers", 1);

    (void)setlocale(LC_ALL, "de_DE.UTF-8"); /* a decimal comma, where it is installed */
    for (unsigned i = 0; i < suite_count(2000, 500000); i++) {
        uint64_t bits = random_next(&random);
        double any, degrees = (double)(int64_t)random_next(&random) * 0x1p-63 * 180;
        sdb_geometry *g;

        memcpy(&any, &bits, sizeof any);
        if (!isfinite(any)) continue;
        if (i % 2) any = round(degrees * 1e5) / pow(10, i % 16);
        MUST(sdb_geometry_from_point(NULL, any, degrees, 4326, &g));
        expect_same_after(g, i % 3 ? SDB_GEO_EWKT : SDB_GEO_GEOJSON);
        sdb_geometry_free(g);
    }
    (void)setlocale(LC_ALL, "C");
}
END_TEST

START_TEST(geohashes_name_cells_and_their_neighbours)
{
    char hash[SDB_GEOHASH_MAX + 1], around[8][SDB_GEOHASH_MAX + 1];
    double box[4];

    OK(sdb_geohash_encode(10.40744, 57.64911, 11, hash));
    ck_assert_str_eq(hash, "u4pruydqqvj");
    OK(sdb_geohash_encode(180, 90, 3, hash));
    ck_assert_str_eq(hash, "zzz");
    OK(sdb_geohash_encode(0, -1e-300, 3, hash));
    ck_assert_str_eq(hash, "kpb");
    OK(sdb_geohash_decode("S", box));
    ck_assert(box[0] == 0 && box[1] == 0 && box[2] == 45 && box[3] == 45);
    OK(sdb_geohash_neighbors("z", around));
    ck_assert_str_eq(around[0], "");
    ck_assert_str_eq(around[2], "b");
    ck_assert_str_eq(around[5], "w");
    SAYS(sdb_geohash_decode("u4a", box), SDB_INVALID, "position 3");
    SAYS(sdb_geohash_encode(0, 91, 5, hash), SDB_INVALID, "swapped");
    SAYS(sdb_geohash_encode(0, 0, 21, hash), SDB_LIMIT, "20");
}
END_TEST

START_TEST(a_cell_holds_its_points_and_agrees_with_their_geohash)
{
    uint64_t random = suite_seed("cells", 2);

    for (unsigned i = 0; i < suite_count(5000, 500000); i++) {
        uint64_t cell = random_next(&random);
        struct geo_box box = sdb__geo_cell_box(cell, 64), coarse = sdb__geo_cell_box(cell, 60);
        char hash[SDB_GEOHASH_MAX + 1];
        double bounds[4];

        ck_assert(geo_cell(box.min_x, box.min_y) == cell);
        ck_assert(geo_cell(nextafter(box.max_x, -200), nextafter(box.max_y, -200)) == cell);
        MUST(sdb_geohash_encode(box.min_x, box.min_y, 12, hash));
        MUST(sdb_geohash_decode(hash, bounds));
        ck_assert(bounds[0] == coarse.min_x && bounds[1] == coarse.min_y &&
                  bounds[2] == coarse.max_x && bounds[3] == coarse.max_y);
    }
    ck_assert(geo_cell(-1e300, -91) == 0 && geo_cell(INFINITY, 90) == UINT64_MAX);
}
END_TEST

static sdb_status use_every_call(const sdb_allocator *allocator)
{
    sdb_geometry *a = NULL, *b = NULL, *projected = NULL;
    const char *text;
    double distance = 0;
    int holds = 0;
    sdb_status status = sdb_geometry_from_text(
        allocator, TEXT("{\"type\":\"Polygon\",\"coordinates\":[[[0,0],[4,0],[0,4],[0,0]]]}"), &a);

    if (status == SDB_OK) status = sdb_geometry_from_text(allocator, TEXT("POINT(3 3)"), &b);
    if (status == SDB_OK) status = sdb_geometry_distance(a, b, SDB_GEO_PLANAR, &distance);
    if (status == SDB_OK) status = sdb_geometry_test(a, SDB_GEO_DISJOINT, b, &holds);
    if (status == SDB_OK) status = sdb_geometry_transform(a, 3857, &projected);
    if (status == SDB_OK) status = sdb_geometry_text(projected, SDB_GEO_GEOJSON, &text);
    if (status == SDB_OK) ck_assert(holds && fabs(distance - sqrt(2)) < 1e-15);
    sdb_geometry_free(a);
    sdb_geometry_free(b);
    sdb_geometry_free(projected);
    return status;
}

START_TEST(running_out_of_memory_is_an_ordinary_error)
{
    sdb_status status = SDB_NOMEM;

    for (long granted = 0; status != SDB_OK; granted++) {
        struct kv_ledger ledger;
        sdb_allocator allocator = kv_ledger_allocator(&ledger);

        ledger.left = granted;
        status = use_every_call(&allocator);
        ck_assert_msg(status == SDB_NOMEM || (status == SDB_OK && granted), "%s", sdb_errmsg());
        ck_assert_int_eq(ledger.out, 0);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("geo formats");
    TCase *cases = tcase_create("formats");

    tcase_set_timeout(cases, 300);
    tcase_add_loop_test(cases, each_form_is_read_and_written_back, 0, COUNT(readings));
    tcase_add_loop_test(cases, a_mistake_is_reported_with_its_position, 0, COUNT(mistakes));
    tcase_add_test(cases, truncated_wkb_is_refused);
    tcase_add_loop_test(cases, nesting_is_limited, 0, 3);
    tcase_add_test(cases, numbers_round_trip_exactly_in_any_locale);
    tcase_add_test(cases, geohashes_name_cells_and_their_neighbours);
    tcase_add_test(cases, a_cell_holds_its_points_and_agrees_with_their_geohash);
    tcase_add_test(cases, running_out_of_memory_is_an_ordinary_error);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
