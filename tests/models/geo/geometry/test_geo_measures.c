/* SPDX-License-Identifier: Apache-2.0 */
/* test_geo_measures.c: distances, areas, predicates and index bounds, against simple models. */
#include "engine/base/clock.h"
#include "index/geo/geometry/geos_bridge.h"
#include "index/geo/geometry/measure.h"
#include "tests/index/kv/kv_fixture.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))

static struct geo_env env = {.allocator = &sdb__mem_default};
static struct buffer buffers[2];
static uint64_t state;

static void free_all(void)
{
    sdb__geo_env_done(&env);
    sdb__buffer_done(env.allocator, &buffers[0]);
    sdb__buffer_done(env.allocator, &buffers[1]);
}

static double uniform(double min, double max)
{
    return min + (max - min) * (double)(random_next(&state) >> 11) * 0x1p-53;
}

static unsigned below(unsigned limit) { return (unsigned)random_below(&state, limit); }

/* Valid until buffer `index` is used again. */
static struct geometry parse(const char *text, unsigned index)
{
    struct value value = value_text(text, strlen(text));
    struct geometry g;

    MUST(sdb__geo_from_value(env.allocator, &value, &buffers[index], &g));
    return g;
}

static double distance(const struct geometry *a, const struct geometry *b, enum geo_metric metric)
{
    double result;

    MUST(sdb__geo_distance(&env, a, b, metric, &result));
    return result;
}

/* ---- the plane ---------------------------------------------------------------------------- */

START_TEST(orientation_is_exact_next_to_a_line)
{
    static const double scales[] = {1, 0x1p-1000, 0x1p1000};
    double s = scales[_i];

    for (int i = 0; i < 64; i++) {
        for (int k = 0; k < 64; k++) {
            struct geo_xy p = {(0.5 + i * 0x1p-53) * s, (0.5 + k * 0x1p-53) * s};
            struct geo_xy a = {12 * s, 12 * s}, b = {24 * s, 24 * s};

            ck_assert_int_eq(sdb__planar_orientation(a, b, p), (k > i) - (k < i));
            ck_assert_int_eq(sdb__planar_orientation(p, b, a), (k < i) - (k > i));
        }
    }
}
END_TEST

#ifdef HAVE_GEOS
/* A valid shape on a small integer grid, where touching and collinear cases are common. */
static struct geometry grid_shape(unsigned index, char text[1024])
{
    enum { PIECE_MAX = 64 };

    for (;;) {
        unsigned x = below(8), y = below(8), w = 1 + below(8), h = 1 + below(8), kind = below(6);
        unsigned count = kind == 0 ? 1 : 2 + below(kind == 2 ? 30 : 4);
        char *at = text, reason[GEO_REASON_MAX];
        struct geometry g;
        bool valid;

        if (kind < 4) {
            at = stpcpy(at, kind < 2 ? "MULTIPOINT(" : kind == 2 ? "LINESTRING(" : "POLYGON((");
            at += snprintf(at, PIECE_MAX, "%u %u", x, y);
            for (unsigned i = kind != 3; i < count; i++)
                at += snprintf(at, PIECE_MAX, ",%u %u", below(12), below(12));
            (void)snprintf(at, PIECE_MAX, kind == 3 ? ",%u %u))" : ")", x, y);
        } else {
            at += snprintf(at, PIECE_MAX, "POLYGON((%u %u,%u %u,%u %u,%u %u,%u %u)", x, y, x + w, y,
                           x + w, y + h, x, y + h, x, y);
            (void)stpcpy(at, kind == 4 ? ")" : ",(4 4,8 4,6 7,4 4))");
        }
        g = parse(text, index);
        MUST(sdb__geos_validate(&env, &g, &valid, reason));
        if (valid) return g;
    }
}

/* What a DE-9IM matrix says about a predicate. */
static bool implied(const char *m, enum geo_predicate predicate, int a, int b)
{
    bool meets = m[0] != 'F' || m[1] != 'F' || m[3] != 'F' || m[4] != 'F';
    bool a_in_b = m[2] == 'F' && m[5] == 'F', b_in_a = m[6] == 'F' && m[7] == 'F';

    switch (predicate) {
    case GEO_INTERSECTS: return meets;
    case GEO_DISJOINT: return !meets;
    case GEO_CONTAINS: return b_in_a && m[0] != 'F';
    case GEO_WITHIN: return a_in_b && m[0] != 'F';
    case GEO_COVERS: return b_in_a;
    case GEO_COVERED_BY: return a_in_b;
    case GEO_TOUCHES: return meets && m[0] == 'F';
    case GEO_CROSSES:
        return a == b ? a == 1 && m[0] == '0' : m[0] != 'F' && m[a < b ? 2 : 6] != 'F';
    case GEO_OVERLAPS: return a == b && m[0] == '0' + a && m[2] != 'F' && m[6] != 'F';
    default: return a_in_b && b_in_a;
    }
}

START_TEST(predicates_agree_with_the_matrix_of_geos)
{
    state = suite_seed("predicates", 1);
    for (unsigned i = 0; i < suite_count(1000, 10000); i++) {
        char texts[2][1024], matrix[10];
        struct geometry a = grid_shape(0, texts[0]), b = grid_shape(1, texts[1]);

        MUST(sdb__geos_relate(&env, &a, &b, matrix));
        if (i % 2) MUST(sdb__geo_prepare(&env, &a));
        for (enum geo_predicate p = GEO_INTERSECTS; p <= GEO_EQUALS; p++) {
            bool holds;

            MUST(sdb__geo_test(&env, p, &a, &b, &holds));
            ck_assert_msg(holds == implied(matrix, p, a.dimension, b.dimension), "%d of %s, %s: %s",
                          p, texts[0], texts[1], matrix);
        }
        ck_assert((distance(&a, &b, GEO_PLANAR) == 0) == implied(matrix, GEO_INTERSECTS, 0, 0));
        sdb__geo_unprepare(&env, &a);
    }
}
END_TEST
#endif

/* ---- the globe ---------------------------------------------------------------------------- */

/* Longitude, latitude, longitude, latitude, metres; from GeographicLib 2.1's GeodSolve. */
static const double geodesics[][5] = {
    {0, 0, 179.5, 0, 19980861.9088910},        {0, 0, 179.7, 0.5, 19944127.4207505},
    {0, -30, 179.8, 29.9, 19989832.8276095},   {0, 0, 180, 0, 20003931.4586254},
    {0, 90, 0, -90, 20003931.4586254},         {-0.12, 51.5, -74, 40.7, 5586501.4730621},
    {0, 1e-10, 170, -1e-10, 18924313.4348565}, {179.9, 10, -179.9, 10, 21927.8724779},
    {180, 10, -180, 10, 0},                    {10, 90, 70, 90, 0}};

START_TEST(geodesics_match_reference_values)
{
    for (int i = 0; i < COUNT(geodesics); i++) {
        struct geo_xy a = {geodesics[i][0], geodesics[i][1]};
        struct geo_xy b = {geodesics[i][2], geodesics[i][3]};

        ck_assert_double_eq_tol(sdb__geodesic_distance(a, b), geodesics[i][4], 2e-7);
        ck_assert_double_eq_tol(sdb__geodesic_distance(b, a), geodesics[i][4], 2e-7);
    }
}
END_TEST

/* Moving one end changes the distance by no more than that move, which a wrong root would. */
START_TEST(geodesics_converge_near_the_antipode)
{
    state = suite_seed("antipodes", 2);
    for (unsigned i = 0; i < suite_counts(600, 3000, 60000); i++) {
        double near = pow(10, uniform(-12, 0));
        struct geo_xy a = {0, i % 4 ? uniform(-88, 88) : uniform(-near, near)};
        struct geo_xy antipode = {180, -a.y}, b = {180 - uniform(0, near), -a.y + uniform(0, near)};
        double shortfall = geodesics[3][4] - sdb__geodesic_distance(a, b);

        ck_assert(shortfall > -1e-6 && shortfall < sdb__geodesic_distance(antipode, b) + 1e-6);
    }
}
END_TEST

/* Square metres from GeographicLib 2.1's Planimeter. */
static const struct {
    const char *text;
    double area;
} areas[] = {{"POLYGON((0 0,1 0,1 1,0 1,0 0))", 12308778361.469},
             {"POLYGON((0 70,120 70,-120 70,0 70))", 6713754694841.5},
             {"POLYGON((0 -70,120 -70,-120 -70,0 -70))", 6713754694841.5},
             {"POLYGON((170 -10,-170 -10,-175 20,170 -10))", 3753247225168.71},
             {"POLYGON((13 52,13.0001 52,13 52.0001,13 52))", 38.208}};

START_TEST(areas_match_reference_values)
{
    struct geometry g = parse("POLYGON((0 0,90 0,0 90,0 0))", 0);
    double area;

    OK(sdb__geo_measure(&env, &g, GEO_AREA, GEO_SPHERE, &area));
    ck_assert_double_eq_tol(area / (SPHERE_RADIUS * SPHERE_RADIUS), GEO_PI / 2, 1e-14);
    for (int i = 0; i < COUNT(areas); i++) {
        g = parse(areas[i].text, 0);
        OK(sdb__geo_measure(&env, &g, GEO_AREA, GEO_SPHEROID, &area));
        ck_assert_double_eq_tol(area, areas[i].area, 1e-3 + 1e-13 * area);
        OK(sdb__geo_measure(&env, &g, GEO_AREA, GEO_SPHERE, &area));
        ck_assert_double_eq_tol(area, areas[i].area, 0.01 * area);
    }
}
END_TEST

/* Often at a pole or on the antimeridian. */
static struct geo_xy any_position(void)
{
    return (struct geo_xy){below(4) ? uniform(-180, 180) : below(2) ? 180 : -180,
                           below(8) ? uniform(-90, 90) : below(2) ? 90 : -90};
}

/* The position `angle` radians from `centre`, in the direction `bearing`. */
static struct geo_xy offset(struct geo_xy centre, double angle, double bearing)
{
    double north = cos(bearing) * sin(angle), east = sin(bearing) * sin(angle);
    double x = centre.x * GEO_DEGREE, y = centre.y * GEO_DEGREE;
    double out = cos(angle) * cos(y) - north * sin(y);

    return sdb__sphere_position((struct geo_vector){out * cos(x) - east * sin(x),
                                                    out * sin(x) + east * cos(x),
                                                    cos(angle) * sin(y) + north * cos(y)});
}

/* Vertices in a circle round `centre`, 0.9 to 1 times `radius` radians from it. */
static struct geometry circle(unsigned index, unsigned type, struct geo_xy centre, double radius)
{
    struct geo_writer w = geo_writer_begin(env.allocator, &buffers[index]);
    unsigned count = type == GEO_POINT ? 1 : 4 + below(below(2) ? 3 : 40);
    double start = uniform(0, 7), direction = below(2) ? 2 * GEO_PI : -2 * GEO_PI;
    struct geo_xy first = type == GEO_POINT ? centre : offset(centre, radius, start);
    struct geometry g;

    sdb__wkb_write_header(&w, type, 0, 0);
    if (type == GEO_POLYGON) sdb__wkb_write_u32(&w, 1);
    if (type != GEO_POINT) sdb__wkb_write_u32(&w, count + (type == GEO_POLYGON));
    for (unsigned i = 0; i < count + (type == GEO_POLYGON); i++) {
        struct geo_xy p = i % count ? offset(centre, radius * uniform(0.9, 1),
                                             start + direction * i / count)
                                    : first;

        sdb__wkb_write_double(&w, p.x);
        sdb__wkb_write_double(&w, p.y);
    }
    MUST(sdb__geo_view(buffers[index].data, buffers[index].size, &g));
    return g;
}

START_TEST(a_polygon_on_the_globe_has_an_inside_and_an_outside)
{
    state = suite_seed("inside", 3);
    for (unsigned i = 0; i < suite_count(2000, 60000); i++) {
        struct geo_xy centre = any_position();
        double radius = pow(10, uniform(-6, 0.1)), away = uniform(1.01 * radius, GEO_PI);
        struct geometry polygon = circle(0, GEO_POLYGON, centre, radius), point;
        double found;

        if (i % 2) MUST(sdb__geo_prepare(&env, &polygon));
        point = circle(1, GEO_POINT, offset(centre, below(2) * radius / 2, uniform(0, 7)), 0);
        ck_assert(distance(&polygon, &point, GEO_SPHEROID) == 0);
        point = circle(1, GEO_POINT, offset(centre, away, uniform(0, 7)), 0);
        found = distance(&point, &polygon, GEO_SPHERE) / SPHERE_RADIUS;
        ck_assert(found >= away - radius - 1e-7 && found <= away - radius / 2 + 1e-7);
        sdb__geo_unprepare(&env, &polygon);
    }
}
END_TEST

/* The position a share `t` of the way along an edge. */
static struct geo_xy along(const struct geo_path *line, unsigned edge, double t, bool planar)
{
    struct geo_xy p = path_xy(line, edge), q = path_xy(line, edge + 1);
    struct geo_vector a = sdb__sphere_vector(p), b = sdb__sphere_vector(q);

    if (planar) return (struct geo_xy){p.x + t * (q.x - p.x), p.y + t * (q.y - p.y)};
    return sdb__sphere_position((struct geo_vector){a.x + t * (b.x - a.x), a.y + t * (b.y - a.y),
                                                    a.z + t * (b.z - a.z)});
}

START_TEST(the_distance_between_lines_matches_sampling)
{
    enum { SAMPLES = 100 };
    enum geo_metric metric = _i ? GEO_SPHERE : GEO_PLANAR;

    state = suite_seed("sampling", 4);
    for (unsigned i = 0; i < suite_count(40, 1000); i++) {
        struct geo_xy centre = _i ? any_position() : (struct geo_xy){0, 0}, ends[2][SAMPLES];
        double radius = pow(10, uniform(-5, -0.5)), sampled = INFINITY, found;
        double unit = radius * (_i ? SPHERE_RADIUS : 1 / GEO_DEGREE);
        struct geometry lines[2];

        for (unsigned n = 0; n < 2; n++) {
            struct geo_walk walk;

            lines[n] = circle(n, GEO_LINESTRING, offset(centre, n * uniform(0, 4) * radius, i),
                              radius);
            walk = geo_walk_begin(&lines[n]);
            ck_assert(sdb__geo_walk_next(&walk));
            for (unsigned k = 0; k < SAMPLES; k++) {
                double at = (walk.path.count - 1.000001) * k / (SAMPLES - 1);

                ends[n][k] = along(&walk.path, (unsigned)at, at - floor(at), !_i);
            }
        }
        for (unsigned k = 0; k < SAMPLES * SAMPLES; k++) {
            struct geo_xy p = ends[0][k / SAMPLES], q = ends[1][k % SAMPLES];

            sampled = fmin(sampled, _i ? SPHERE_RADIUS * sdb__sphere_angle(p, q)
                                       : hypot(p.x - q.x, p.y - q.y));
        }
        found = distance(&lines[0], &lines[1], metric);
        ck_assert(found <= sampled + 1e-9 * unit && found >= sampled - 0.1 * unit);
    }
}
END_TEST

START_TEST(index_bounds_never_exclude_a_match)
{
    enum geo_metric metric = (enum geo_metric)_i;

    state = suite_seed("bounds", 5);
    for (unsigned i = 0; i < suite_counts(600, 3000, 60000); i++) {
        struct geo_xy centre = any_position();
        double radius = pow(10, uniform(-7, 0)), away = below(4) ? uniform(0, 3) * radius : 3;
        struct geometry a = circle(0, 1 + below(3), centre, radius);
        struct geometry b = circle(1, 1 + below(3), offset(centre, away, uniform(0, 7)), radius);
        struct geo_box stored = sdb__geo_index_box(&b), boxes[2];
        double found = distance(&a, &b, metric);
        struct geo_origin origin;
        unsigned count;
        bool within;

        MUST(sdb__geo_origin(&a, metric, &origin));
        ck_assert_double_le(sdb__geo_origin_bound(&origin, &stored), found);
        count = sdb__geo_origin_boxes(&origin, found, boxes);
        ck_assert(geo_box_intersects(&boxes[0], &stored) ||
                  geo_box_intersects(&boxes[count - 1], &stored));
        ck_assert(count == 1 || !geo_box_intersects(&boxes[0], &boxes[1]));
        if (geo_is_point(&a) && geo_is_point(&b) && radius > 1e-5 && away < 1)
            ck_assert_double_ge(sdb__geo_origin_bound(&origin, &stored), 0.98 * found - 0.01);
        MUST(sdb__geo_within_distance(&env, &a, &b, metric, found, &within));
        ck_assert(within);
        MUST(sdb__geo_within_distance(&env, &a, &b, metric, found * (1 - 1e-9), &within));
        ck_assert(within == (found == 0));
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("geo measures");
    TCase *cases = tcase_create("measures");

    tcase_set_timeout(cases, 300);
    tcase_add_checked_fixture(cases, NULL, free_all);
    tcase_add_loop_test(cases, orientation_is_exact_next_to_a_line, 0, 3);
#ifdef HAVE_GEOS
    tcase_add_test(cases, predicates_agree_with_the_matrix_of_geos);
#endif
    tcase_add_test(cases, geodesics_match_reference_values);
    tcase_add_test(cases, geodesics_converge_near_the_antipode);
    tcase_add_test(cases, areas_match_reference_values);
    tcase_add_test(cases, a_polygon_on_the_globe_has_an_inside_and_an_outside);
    tcase_add_loop_test(cases, the_distance_between_lines_matches_sampling, 0, 2);
    tcase_add_loop_test(cases, index_bounds_never_exclude_a_match, 0, 3);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
